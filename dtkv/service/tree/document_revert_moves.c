// document_revert_moves - takes keys back to where a write moved them from, outside the undo's path.

#include "base/dt_escape.h"
#include "dtkv/service/tree/document_log.h"
#include "dtkv/service/tree/document_revert_parts.h"
#include "raft/session/dtkv_path.h"

typedef struct {
    document_revert_t *revert;
    int rc; // The first failure.
} s_moves_t;

static int s_refuse (service_caller_t *caller, const dt_version_t *version, const char *cause)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "was moved here from ");
    dt_escape (&text, version->moved_from.data, version->moved_from.bytes, "\\");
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

static int s_move_back (document_revert_t *self, const dt_version_t *version)
{
    const dt_bytes_t source = version->moved_from, top = self->options.path;
    if (source.bytes > 0 && dtkv_path_is_below (source.data, source.bytes, top.data, top.bytes)) {
        document_map_set (&self->sources, source, json_true ()); // It is among the differences.
        return 0;
    }
    if (source.bytes == 0 || self->options.removes_moved || !s_goes_back (self, version->path)) {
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

static bool s_take (void *user, const dt_version_t *version)
{
    s_moves_t *self = user;
    const bool is_of_write = version->index == self->revert->options.index;
    self->rc = is_of_write ? s_move_back (self->revert, version) : 0;
    return is_of_write && self->rc == 0;
}

int document_revert_moves_restore (document_revert_t *self)
{
    const uint64_t index = self->options.index;
    s_moves_t moves = {.revert = self};
    document_log_t log = {self->caller, self->options.path, s_take, &moves, .cursor.index = index};
    int rc;
    do {
        rc = document_log_page (&log);
    } while (rc == 0 && log.has_more && log.cursor.index == (self->stamp ? self->stamp : index));
    dt_result_free (&log.result);
    return rc ? rc : moves.rc;
}
