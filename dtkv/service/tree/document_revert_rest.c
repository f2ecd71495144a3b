// document_revert_rest - says what a revert leaves out.

#include "base/dt_escape.h"
#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/service/tree/document_log.h"
#include "dtkv/service/tree/document_past.h"
#include "dtkv/service/tree/document_revert_parts.h"
#include "dtkv/service/tree/document_stored.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/protocol_past.h"

enum { NAMES_MAX = 10 };

void document_skipped_add (document_skipped_t *self, dt_bytes_t path)
{
    if (self->count++ < NAMES_MAX) {
        dt_buffer_printf (&self->names, "%s", self->count > 1 ? ", " : "");
        dt_escape (&self->names, path.data, path.bytes, "\\");
    }
}

void document_skipped_print (const document_skipped_t *self, dt_buffer_t *text)
{
    dt_buffer_append (text, self->names.data, self->names.bytes);
    dt_buffer_printf (text, "%s", self->count > NAMES_MAX ? ", ..." : "");
}

bool document_skipped_say (const document_skipped_t *self, service_caller_t *caller,
                           const char *reason)
{
    if (self->count > 0) {
        service_note (caller, "%s (%zu skipped): %.*s%s", reason, self->count,
                      (int) self->names.bytes, (const char *) self->names.data,
                      self->count > NAMES_MAX ? ", ..." : "");
    }
    return self->count > 0;
}

static bool s_say (const document_revert_t *self, const document_skipped_t *skipped,
                   const char *reason)
{
    return document_skipped_say (skipped, self->caller, reason);
}

bool document_revert_say_topics (const document_revert_t *self)
{
    return s_say (self, &self->topics,
                  "topics, consumers, timers and producers are not rolled back");
}

void document_revert_say_temporary (const document_revert_t *self)
{
    (void) s_say (self, &self->left, "locks and temporary keys stay unchanged");
    (void) s_say (self, &self->revoked,
                  "revoked client keys and tokens stay revoked; give these principals new ones");
    (void) s_say (self, &self->rotated,
                  "these principals keep their present client keys and tokens, because all their "
                  "earlier ones stay revoked");
    if (self->skips_rules) {
        self->caller->note (self->caller, "access rules, quotas and etcd's users stay unchanged");
    }
}

bool document_revert_say_lost (const document_revert_t *self)
{
    return s_say (self, &self->lost, "keys whose version is no longer kept stay unchanged");
}

int document_revert_check_newcomers (const document_revert_t *self)
{
    service_caller_t *caller = self->caller;
    const document_skipped_t *keys = &self->newcomers;
    if (!self->reach.left_out || keys->count == 0) {
        return 0;
    }
    void *first = json_object_iter (self->reach.left_out);
    dt_buffer_t path = {0};
    dt_escape (&path, document_map_name (first).data, document_map_name (first).bytes, "\\");
    const int rc = service_refuse (
        caller, SERVICE_IN_THE_WAY,
        "nothing was written, because %.*s %s. The revert would discard keys that may have been "
        "moved out of it: %.*s%s. Check them, and revert the other paths one by one",
        (int) path.bytes, (const char *) path.data,
        json_string_value (json_object_iter_value (first)), (int) keys->names.bytes,
        (const char *) keys->names.data, keys->count > NAMES_MAX ? ", ..." : "");
    dt_buffer_deinit (&path);
    return rc;
}

// A directory that becomes a key again must be emptied. Kept versions do not show what stays in it.
static void s_find_in_directory (document_revert_t *self, dt_bytes_t path)
{
    const dt_call_options_t options = self->caller->options (self->caller, DT_RECURSIVE);
    dt_list_t *list = client_list_open (self->caller->client, path, 0, &options);
    dt_buffer_t whole = {0};
    for (dt_list_item_t item; dt_list_next (list, &item) == DT_SUCCESS;) {
        if (item.node.flags & DOCUMENT_REVERT_STAYS) {
            document_skipped_add (&self->obstacles, document_whole_path (&whole, path, item.name));
        }
    }
    dt_list_close (&list);
    dt_buffer_deinit (&whole);
}

int document_revert_refuse_orphan (const document_revert_t *self)
{
    return service_refuse_at (self->caller, SERVICE_NOT_FOUND, self->options.path,
                              "has no parent directory now; revert the directory above it");
}

// The path itself comes back. If a directory above it cannot be read, the write will tell.
static int s_check_parents (document_revert_t *self)
{
    service_caller_t *caller = self->caller;
    dt_bytes_t above = self->options.path;
    dt_node_t node = {.flags = DT_NODE_DIRECTORY};
    size_t missing = 0;
    while ((above = document_directory (document_prefix (above))).bytes > 0) {
        const dt_call_options_t options = caller->options (caller, 0);
        dt_result_t *result = NULL;
        const int code = dt_client_get (caller->client, above, &options, &result);
        (void) (code == DT_SUCCESS && dt_result_node (result, &node));
        dt_result_free (&result);
        if (code != DT_NOT_FOUND && code != DT_PARENT_NOT_DIR) {
            break;
        }
        missing++;
    }
    if (!(node.flags & DT_NODE_DIRECTORY) || node.flags & (DT_NODE_LOCK | DT_NODE_TOPIC)) {
        return service_refuse_at (caller, SERVICE_IN_THE_WAY, above,
                                  "is no longer an ordinary directory, so nothing was written; "
                                  "remove it, and then revert that path");
    }
    // Only a revert's transaction from the history does not create them.
    return missing > 0 && !self->is_kept && !self->options.is_undo && !self->patch.if_unchanged
               ? document_revert_refuse_orphan (self)
               : 0;
}

int document_revert_check_obstacles (document_revert_t *self)
{
    bool creates_top = false;
    for (size_t i = 0; i < self->count; i++) {
        const document_revert_change_t *change = &self->changes[i];
        if (change->present.kind == DT_STATE_DIRECTORY && change->earlier.kind == DT_STATE_KEY) {
            s_find_in_directory (self, change->path);
        }
        creates_top |= i == 0 && change->present.kind == DT_STATE_ABSENT &&
                       change->path.bytes == self->options.path.bytes;
    }
    const document_skipped_t *found = &self->obstacles;
    if (found->count == 0) {
        return creates_top ? s_check_parents (self) : 0;
    }
    return service_refuse (
        self->caller, SERVICE_IN_THE_WAY,
        "nothing was written, because temporary keys, locks or topics are in "
        "the way of permanent keys: %.*s%s. Remove them and try again, or revert "
        "the other paths one by one",
        (int) found->names.bytes, (const char *) found->names.data,
        found->count > NAMES_MAX ? ", ..." : "");
}

static bool s_stop_at_first (void *user, const dt_version_t *version)
{
    (void) version;
    *(bool *) user = true;
    return false;
}

int document_revert_check_path (const document_revert_t *self)
{
    service_caller_t *caller = self->caller;
    const dt_bytes_t path = self->options.path;
    const dt_call_options_t options = caller->options (caller, 0);
    const int code = dt_client_get (caller->client, path, &options, NULL);
    if (code != DT_NOT_FOUND && code != DT_PARENT_NOT_DIR) {
        return 0;
    }
    bool has_versions = false;
    document_log_t log = {caller, path, s_stop_at_first, &has_versions,
                          .has_more = self->keeps_versions};
    int rc = 0;
    while (rc == 0 && log.has_more) {
        rc = document_log_page (&log);
    }
    dt_result_free (&log.result);
    const uint64_t since = self->period.from;
    const bool is_by_time = protocol_past_time_ms (since) != 0;
    if (rc == 0 && !has_versions &&
        (self->keeps_versions || (is_by_time && document_past_is_unused (caller, path, since)))) {
        return caller->fail (caller, path, DT_NOT_FOUND, NULL);
    }
    if (rc == 0) {
        service_note_at (caller, path, "does not exist, and there is nothing to bring back");
    }
    return rc;
}

static bool s_overlap (dt_bytes_t one, dt_bytes_t other)
{
    return dtkv_path_is_below (one.data, one.bytes, other.data, other.bytes) ||
           dtkv_path_is_below (other.data, other.bytes, one.data, one.bytes);
}

static bool s_is_outside (const document_revert_t *self, dt_bytes_t path)
{
    return !s_overlap (path, self->options.path) && !document_is_types (path) &&
           !document_map_get (self->sources, path);
}

typedef struct {
    const document_revert_t *revert;
    document_skipped_t outside;
} s_sifting_t;

static bool s_take_own (void *user, const dt_version_t *change, const client_past_write_t *write)
{
    s_sifting_t *self = user;
    if ((change->index == self->revert->period.index || write->home != 0) &&
        s_is_outside (self->revert, change->path)) {
        document_skipped_add (&self->outside, change->path);
    }
    return true;
}

// A diff also has what mounted groups wrote at about the time of the write. The log tells them apart.
static void s_sift (const document_revert_t *self, document_skipped_t *outside)
{
    const uint64_t index = self->period.index;
    const document_period_t period = {DT_AT_INDEX (index - 1), .to = DT_AT_INDEX (index)};
    s_sifting_t sifting = {.revert = self};
    dt_result_t *result = nullptr;
    if (document_period_each (&period, self->caller, dt_text (""), DT_KEYS_ONLY, s_take_own,
                              &sifting, &result) == DT_SUCCESS) {
        dt_buffer_deinit (&outside->names);
        *outside = sifting.outside;
    } else {
        dt_buffer_deinit (&sifting.outside.names);
    }
    dt_result_free (&result);
}

// Find what the write to undo changed outside the path, and does not go back. False if there may be more.
static bool s_find_outside (const document_revert_t *self, document_skipped_t *outside)
{
    service_caller_t *caller = self->caller;
    const dt_bytes_t path = self->options.path;
    dt_call_options_t options = caller->options (caller, DT_KEYS_ONLY);
    const document_period_t *write = &self->period;
    dt_diff_range_t range = {.from_index = write->index - 1, .to_index = write->index};
    dt_result_t *result = NULL;
    // No history has all of a write that may have been in several groups. If the first group has given out
    // its index, that one has at least its own share.
    bool is_known =
        (write->stamp == 0
             ? dt_client_diff (caller->client, path, &range, &options, &result)
             : dt_client_get (caller->client, dt_text (""), &options, &result)) == DT_SUCCESS;
    options.group = is_known ? result->group : 0;
    for (bool more = is_known; more; more = is_known && range.after.bytes > 0) {
        dt_result_t *previous = result;
        dt_iterator_t items;
        is_known = dt_client_diff (caller->client, dt_text (""), &range, &options, &result) ==
                       DT_SUCCESS &&
                   result->group == options.group && dt_result_diff (result, &items, &range.after);
        dt_result_free (&previous);
        for (dt_diff_item_t item; is_known && dt_diff_item_next (&items, &item);) {
            if (s_is_outside (self, item.path)) {
                document_skipped_add (outside, item.path);
            }
        }
    }
    dt_result_free (&result);
    if (outside->count > 0 && !write->is_spread) {
        s_sift (self, outside);
    }
    return is_known && !write->is_spread;
}

// Whether something comes back that is not known to have been moved to a place in the path.
static bool s_may_be_move (const document_revert_t *self)
{
    bool may_be = false;
    for (size_t i = 0; !may_be && i < self->count; i++) {
        const document_revert_change_t *change = &self->changes[i];
        may_be = change->present.kind == DT_STATE_ABSENT && !document_is_types (change->path) &&
                 !document_map_get (self->sources, change->path);
    }
    return may_be;
}

// Without kept versions, only the time says which writes in a mounted subtree came after the index.
static bool s_goes_by_time (const document_revert_t *self)
{
    for (size_t i = 0; self->mounts && !self->is_kept && i < self->count; i++) {
        for (dt_bytes_t at = self->changes[i].path; at.bytes > self->options.path.bytes;
             at = document_directory (document_prefix (at))) {
            if (document_map_get (self->mounts, at)) {
                return true;
            }
        }
    }
    return false;
}

bool document_revert_say_rest (const document_revert_t *self)
{
    service_caller_t *caller = self->caller;
    if (self->has_lost_type) {
        service_note_at (
            caller, self->options.path,
            "keeps its present type, because its type at that index is no longer kept; "
            "check it, and set it with apply");
    }
    if (self->untyped) {
        caller->note (caller, "where %types was skipped, keys keep their present types; "
                              "check them, and set them with apply");
    }
    if (self->recreated.count > 0) { // Only a warning, because most keys are text.
        service_note (
            caller,
            "the earlier %%types cannot be read, so keys that come back may have lost their "
            "type; check them, and set them with apply: %.*s%s",
            (int) self->recreated.names.bytes, (const char *) self->recreated.names.data,
            self->recreated.count > NAMES_MAX ? ", ..." : "");
    }
    if (!self->period.index && !protocol_past_time_ms (self->period.from) &&
        s_goes_by_time (self)) {
        caller->note (caller, "mounted subtrees go back to the time of the last write up to that "
                              "index; if it is from a read or a watch, that may be before what "
                              "it showed");
    }
    const bool has_types = !self->has_lost_type && !self->untyped;
    (void) s_say (self, &self->mounted, "mount points stay, although they did not exist then");
    const bool has_irreversible = s_say (self, &self->irreversible,
                                         "paths that were mounted or unmounted since are left out");
    document_skipped_t outside = {};
    if (self->period.index != 0) {
        if (!s_find_outside (self, &outside) && s_may_be_move (self)) {
            caller->note (caller, DOCUMENT_MOVE_NOTE);
        }
        (void) s_say (self, &outside, "what that write changed outside this path is not undone");
    } else if (self->options.is_undo && s_may_be_move (self)) {
        document_revert_renames_find_outside (self, &outside);
        (void) s_say (self, &outside,
                      "keys that were moved out of this path also stay at their new path");
    }
    dt_buffer_deinit (&outside.names);
    return document_reach_say (&self->reach, caller) && has_types && !has_irreversible;
}
