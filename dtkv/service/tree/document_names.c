#include "dtkv/service/tree/document_names.h"

#include "dtkv/client/calls/client_diff.h"
#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_versions.h"
#include "dtkv/client/wire/client_cursor.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/service_past.h"
#include "dtkv/service/tree/document_types.h"
#include "transport/protocol/protocol_past.h"
#include "transport/protocol/protocol_stamp.h"

void document_renames_add (void *list, const document_rename_t *rename)
{
    json_array_append_new (
        list,
        json_pack ("[o, o, b]", json_stringn_nocheck (rename->from.data, rename->from.bytes),
                   json_stringn_nocheck (rename->to.bytes ? rename->to.data : "", rename->to.bytes),
                   rename->is_there));
}

static dt_bytes_t s_name (const json_t *rename, size_t which)
{
    const json_t *name = json_array_get (rename, which);
    return dt_bytes (json_string_value (name), json_string_length (name));
}

document_rename_t document_renames_at (const json_t *list, size_t at)
{
    const json_t *rename = json_array_get (list, at);
    return (document_rename_t){s_name (rename, 0), s_name (rename, 1),
                               json_is_true (json_array_get (rename, 2))};
}

// --- kept versions -------------------------------------------------------------------------------

static int s_ask_kept (service_caller_t *caller, dt_bytes_t top, dt_versions_cursor_t cursor,
                       dt_result_t **result_p)
{
    const dt_call_options_t options = caller->options (caller, 0);
    const client_element_t body[] = {
        client_as_path (top), client_as_number (cursor.index),
        client_nil_if (cursor.path.bytes == 0, client_as_bytes (cursor.path)),
        client_as_number (PROTOCOL_PARTS_RENAMES)};
    WAIT_FOR (caller->client, result_p, client_send, DT_OPERATION_VERSIONS_LOG, body, 4, &options);
}

// Visit the renames of one page, and add its mount points to a map.
static int s_take_kept (const dt_result_t *page, dt_versions_cursor_t *next, json_t **tops,
                        document_rename_fn *each, void *user)
{
    msgpack_cursor_t cursor = client_cursor_of (page);
    const bool is_expected = client_cursor_enter (&cursor, 4) == 0;
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        const uint32_t more = client_cursor_enter (&cursor, 3);
        document_rename_t rename = {.from = client_cursor_bytes (&cursor)};
        rename.to = client_cursor_bytes (&cursor);
        rename.is_there = msgpack_cursor_bool (&cursor);
        client_cursor_skip (&cursor, more);
        if (cursor.rc == 0 && !document_is_types (rename.from)) {
            each (user, &rename);
        }
    }
    next->index = msgpack_cursor_uint (&cursor);
    next->path = client_cursor_bytes (&cursor);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        document_map_set (tops, client_cursor_bytes (&cursor), json_true ());
    }
    return is_expected && cursor.rc == 0 ? DT_SUCCESS : DT_MALFORMED;
}

// A map is iterated in the order of insertion, so a loop reaches the names that it adds.
int document_names_each_kept (service_caller_t *caller, dt_bytes_t top, document_rename_fn *each,
                              void *user)
{
    json_t *tops = nullptr;
    dt_result_t *page = nullptr;
    int code = DT_SUCCESS;
    document_map_set (&tops, top, json_true ());
    for (void *at = json_object_iter (tops); at && code == DT_SUCCESS;
         at = caller->group ? nullptr : json_object_iter_next (tops, at)) {
        dt_versions_cursor_t cursor = {};
        do {
            dt_result_t *previous = page; // The cursor points into it.
            code = s_ask_kept (caller, document_map_name (at), cursor, &page);
            dt_result_free (&previous);
            code = code ? code : s_take_kept (page, &cursor, &tops, each, user);
        } while (code == DT_SUCCESS && cursor.index != 0);
    }
    dt_result_free (&page);
    json_decref (tops);
    return code;
}

// --- the retained past ---------------------------------------------------------------------------

static void s_take_renames (void *renames, const dt_result_t *reply)
{
    dt_iterator_t items = {};
    (void) dt_result_diff (reply, &items, nullptr);
    for (dt_diff_item_t item; dt_diff_item_next (&items, &item);) {
        if (!document_is_types (item.path)) {
            document_renames_add (renames,
                                  &(document_rename_t){item.path, item.before.value, false});
        }
    }
}

// The highest directory above a path that the caller may read, or else the path.
static dt_bytes_t s_readable_top (service_caller_t *caller, dt_bytes_t path)
{
    for (dt_bytes_t above = path; above.bytes > 0; path = above) {
        above = document_directory (document_prefix (above));
        const dt_call_options_t options = caller->options (caller, 0);
        if (dt_client_get (caller->client, above, &options, NULL) == DT_DENIED) {
            break;
        }
    }
    return path;
}

// Append the old and the new name of each key that was renamed below `top` since a time, or else since the
// earliest one. Returns a code of the client.
static int s_list_renames (service_caller_t *caller, dt_bytes_t top, uint64_t time_ms,
                           json_t *renames)
{
    const client_diff_hooks_t hooks = {.user = renames, .take_reply = s_take_renames};
    dt_diff_range_t range = {.from_index = DT_AT_TIME (time_ms)};
    dt_result_t *result = NULL;
    int code;
    for (bool more = true; more;) {
        const dt_call_options_t options = caller->options (caller, DT_PREVIOUS | DT_NO_VALUES);
        dt_result_t *previous = result;
        code = client_diff (caller->client, top, &range, &options, &hooks, &result);
        const uint64_t earliest_ms = service_past_earliest_ms (result);
        more = earliest_ms > protocol_past_time_ms (range.from_index);
        range = (dt_diff_range_t){.from_index = more ? DT_AT_TIME (earliest_ms) : range.from_index};
        more |= code == DT_SUCCESS && dt_result_diff (result, &(dt_iterator_t){0}, &range.after) &&
                range.after.bytes > 0;
        dt_result_free (&previous);
    }
    dt_result_free (&result);
    return code;
}

// A team's own past may reach further back than that of the directories above it.
static int s_list_team_renames (service_caller_t *caller, dt_bytes_t path, json_t *renames)
{
    dt_bytes_t top = path;
    uint64_t from_ms = 0;
    for (uint64_t ms; path.bytes > 0 && service_past_of_team (caller, path, &ms) == DT_SUCCESS;
         path = document_directory (document_prefix (path))) {
        top = path;
        from_ms = ms;
    }
    return from_ms ? s_list_renames (caller, top, from_ms, renames) : DT_SUCCESS;
}

// --- following them ------------------------------------------------------------------------------

// If one end of a rename is `path`, or above or below it, set what that is called at the other end. `end` is 0
// for the old name and 1 for the new one. The name is empty if the caller may not read it.
static bool s_other_name (const json_t *rename, size_t end, dt_bytes_t path, dt_buffer_t *name)
{
    const dt_bytes_t own = s_name (rename, end), other = s_name (rename, 1 - end);
    const bool is_inside = own.bytes > 0 && client_path_is_within (path, own);
    dt_buffer_clear (name);
    dt_buffer_append (name, other.data, other.bytes);
    if (is_inside && other.bytes > 0) {
        dt_buffer_append (name, (const char *) path.data + own.bytes, path.bytes - own.bytes);
    }
    return is_inside || (own.bytes > 0 && client_path_is_within (own, path));
}

static bool s_is_covered (const json_t *names, dt_bytes_t path)
{
    while (path.bytes > 0 && !document_map_get (names, path)) {
        path = document_directory (document_prefix (path));
    }
    return path.bytes > 0;
}

// Follow renames in one direction. Those in a circle can make the names longer without end.
static bool s_follow (const json_t *renames, size_t end, dt_bytes_t path, json_t **names)
{
    enum { NAMES_MAX = 1000 };
    dt_buffer_t buffer = {};
    bool is_whole = true;
    document_map_set (names, path, json_true ());
    for (void *at = json_object_iter (*names); at; at = json_object_iter_next (*names, at)) {
        for (size_t i = 0; i < json_array_size (renames); i++) {
            if (!s_other_name (json_array_get (renames, i), end, document_map_name (at), &buffer)) {
                continue;
            }
            const dt_bytes_t name = dt_bytes (buffer.data, buffer.bytes);
            if (s_is_covered (*names, name)) {
                continue;
            }
            if (name.bytes > 0 && json_object_size (*names) <= NAMES_MAX) {
                document_map_set (names, name, json_true ());
            } else {
                is_whole = false;
            }
        }
    }
    dt_buffer_deinit (&buffer);
    (void) json_object_deln (*names, path.data, path.bytes);
    return is_whole;
}

// Whether the path is gone, and no kept versions would show where to.
static bool s_has_vanished (service_caller_t *caller, dt_bytes_t path)
{
    const dt_call_options_t options = caller->options (caller, 0);
    return dt_client_get (caller->client, path, &options, nullptr) == DT_NOT_FOUND &&
           dt_client_versions_log (caller->client, path, (dt_versions_cursor_t){}, &options,
                                   nullptr) == DT_NOT_FOUND;
}

static bool s_may_be_there (service_caller_t *caller, dt_bytes_t path)
{
    const dt_call_options_t options = caller->options (caller, DT_NO_VALUES);
    const int code = dt_client_get (caller->client, path, &options, nullptr);
    return code != DT_NOT_FOUND && code != DT_PARENT_NOT_DIR;
}

static bool s_is_any_there (service_caller_t *caller, json_t *names)
{
    void *at = json_object_iter (names);
    while (at && !s_may_be_there (caller, document_map_name (at))) {
        at = json_object_iter_next (names, at);
    }
    return at != nullptr;
}

// A revert takes a rename back by a removal and a put. So if a key has left a former name and is gone, it may
// be this one, which has returned and was renamed again.
static bool s_follow_returns (service_caller_t *caller, const json_t *renames, dt_bytes_t path,
                              json_t **names)
{
    json_t *former = json_copy (*names);
    dt_buffer_t buffer = {};
    bool is_whole = true;
    for (void *at = json_object_iter (former); at; at = json_object_iter_next (former, at)) {
        for (size_t i = 0; i < json_array_size (renames); i++) {
            const bool has_left =
                s_other_name (json_array_get (renames, i), 0, document_map_name (at), &buffer);
            const dt_bytes_t name = dt_bytes (buffer.data, buffer.bytes);
            if (!has_left || name.bytes == 0 || s_is_covered (*names, name) ||
                client_path_is_within (name, path)) {
                continue;
            }
            json_t *later = nullptr;
            is_whole &= s_follow (renames, 0, name, &later);
            document_map_set (&later, name, json_true ());
            if (!s_is_any_there (caller, later)) {
                (void) json_object_update (*names, later);
            }
            json_decref (later);
        }
    }
    dt_buffer_deinit (&buffer);
    json_decref (former);
    return is_whole;
}

// The renames from `first` on are those of kept versions, which outlast the knowledge of later ones.
static void s_find_lost (service_caller_t *caller, const json_t *renames, size_t first,
                         document_names_t *self)
{
    enum { LOOKUPS_MAX = 100 };
    json_t *sources = nullptr;
    for (size_t i = 0; i < json_array_size (renames); i++) {
        document_map_set (&sources, document_renames_at (renames, i).from, json_true ());
    }
    for (size_t i = first, lookups = 0; i < json_array_size (renames); i++) {
        const document_rename_t rename = document_renames_at (renames, i);
        if (rename.to.bytes > 0 && !rename.is_there && !s_is_covered (sources, rename.to) &&
            !s_is_covered (self->others, rename.from) && lookups++ < LOOKUPS_MAX &&
            s_has_vanished (caller, rename.to)) {
            document_map_set (&self->lost, rename.from, json_true ());
        }
    }
    json_decref (sources);
}

bool document_names_find (service_caller_t *caller, dt_bytes_t path, document_names_t *found)
{
    json_t **names = &found->others;
    const dt_bytes_t top = s_readable_top (caller, path);
    json_t *renames = json_array (), *later = nullptr;
    bool is_whole = s_list_renames (caller, top, 1, renames) == DT_SUCCESS;
    is_whole &= s_list_team_renames (caller, path, renames) == DT_SUCCESS;
    const size_t first_kept = json_array_size (renames);
    is_whole &= document_names_each_kept (caller, top, document_renames_add, renames) == DT_SUCCESS;
    is_whole &= s_follow (renames, 1, path, names);
    is_whole &= s_follow_returns (caller, renames, path, names);
    is_whole &= s_follow (renames, 0, path, &later);
    for (void *at = json_object_iter (*names); at; at = json_object_iter_next (*names, at)) {
        const dt_bytes_t name = document_map_name (at);
        if (!s_is_covered (later, name) && s_may_be_there (caller, name)) {
            document_map_set (&found->reused, name, json_true ());
        }
    }
    (void) json_object_update (*names, later);
    s_find_lost (caller, renames, first_kept, found);
    (void) json_object_deln (found->lost, path.data, path.bytes);
    json_decref (later);
    json_decref (renames);
    return is_whole;
}
