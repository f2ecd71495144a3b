// document_revert_moves - takes keys back to where a write moved them from, outside the undo's path.

#include "base/dt_escape.h"
#include "dtkv/service/tree/document_revert_parts.h"
#include "raft/session/dtkv_path.h"

static bool s_is_hidden (const dt_version_t *version)
{
    return *(const char *) version->moved_from.data == '.';
}

static int s_refuse (service_caller_t *caller, const dt_version_t *version, const char *cause)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "was moved here from ");
    const dt_bytes_t source = s_is_hidden (version) ? dt_text ("a path") : version->moved_from;
    dt_escape (&text, source.data, source.bytes, "\\");
    dt_buffer_printf (&text,
                      ", which %s, so nothing was done. Rename it instead. To remove it without "
                      "moving it back, use dtctl revert --undo --remove-moved (HTTP: remove_moved)",
                      cause);
    dt_buffer_append (&text, "", 1);
    const int rc =
        service_refuse_at (caller, SERVICE_MOVED_HERE, version->path, (const char *) text.data);
    dt_buffer_deinit (&text);
    return rc;
}

static bool s_is_outermost (const document_revert_t *self, dt_bytes_t source)
{
    const dt_bytes_t prefix = document_prefix (source);
    return prefix.bytes == 0 || !document_map_get (self->sources, document_directory (prefix));
}

static int s_check_source (const document_revert_t *self, const dt_version_t *version)
{
    service_caller_t *caller = self->caller;
    if (version->after.kind != DT_STATE_KEY && version->after.kind != DT_STATE_DIRECTORY) {
        return s_refuse (caller, version, "cannot get a value that is no longer kept");
    }
    if (s_is_hidden (version)) {
        return s_refuse (caller, version, "you may not read");
    }
    if (!s_is_outermost (self, version->moved_from)) {
        return 0; // Its directory comes back too, and was checked.
    }
    const dt_call_options_t options = caller->options (caller, 0);
    dt_result_t *result;
    const int code = dt_client_get (caller->client, version->moved_from, &options, &result);
    const int rc = code == DT_NOT_FOUND ? 0
                   : code == DT_SUCCESS || code == DT_PARENT_NOT_DIR
                       ? s_refuse (caller, version, "is in use again")
                   : code == DT_DENIED ? s_refuse (caller, version, "you may not read")
                                       : caller->fail (caller, version->moved_from, code, result);
    dt_result_free (&result);
    return rc;
}

// The `%types` of a directory that stays are merged, so they are not among the `kinds`.
static bool s_goes_back (const document_revert_t *self, dt_bytes_t path)
{
    return document_map_get (self->kinds, path) ||
           (document_is_types (path) &&
            json_is_true (document_map_get (self->directories, document_prefix (path))));
}

// Whether the period has removed a path that it moved a key to, or has moved that key on.
static bool s_has_left (const document_revert_t *self, dt_bytes_t path)
{
    return document_revert_unpack (document_map_get (self->undo.states, path)).kind ==
           DT_STATE_ABSENT;
}

static int s_move_back (document_revert_t *self, const dt_version_t *version)
{
    const dt_bytes_t source = version->moved_from, top = self->options.path;
    if (dtkv_path_is_below (source.data, source.bytes, top.data, top.bytes)) {
        document_map_set (&self->sources, source, json_true ()); // It is among the differences.
        return 0;
    }
    if (self->options.removes_moved ||
        !(s_goes_back (self, version->path) || s_has_left (self, version->path))) {
        return 0;
    }
    int rc = s_check_source (self, version);
    if (rc == 0 && s_is_outermost (self, source) && !document_is_types (source)) {
        rc = document_revert_types_move_back (self, source, version->path);
    }
    if (rc == 0) {
        dt_diff_item_t item = {.kind = DT_DIFF_REMOVED, .path = source, .has_before = true};
        item.before.flags = version->after.kind == DT_STATE_DIRECTORY ? DT_NODE_DIRECTORY : 0;
        item.before.value = version->after.value;
        document_map_set (&self->sources, source, json_true ());
        document_revert_add (self, &item);
    }
    return rc;
}

// The map has the newest write first, and in each write a directory before what it holds.
int document_revert_moves_restore (document_revert_t *self)
{
    json_t *moves = self->undo.moves;
    int rc = 0;
    for (void *at = json_object_iter (moves); at && !rc; at = json_object_iter_next (moves, at)) {
        const json_t *move = json_object_iter_value (at);
        const dt_version_t version = {.path =
                                          document_revert_unpack (json_array_get (move, 0)).value,
                                      .after = document_revert_unpack (json_array_get (move, 1)),
                                      .moved_from = document_map_name (at)};
        rc = s_move_back (self, &version);
    }
    return rc;
}
