#include "dtkv/service/tree/document_revert_moves.h"

#include "base/dt_escape.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/service/tree/document_log.h"

typedef struct {
    document_revert_types_t *filter;
    json_t **sources;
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

static bool s_is_outermost (const s_moves_t *self, dt_bytes_t source)
{
    const dt_bytes_t prefix = document_prefix (source);
    return prefix.bytes == 0 || !json_object_getn (*self->sources, prefix.data, prefix.bytes - 1);
}

static int s_check_source (const s_moves_t *self, const dt_version_t *version)
{
    service_caller_t *caller = self->filter->caller;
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

// The `%types` of a directory that stays are merged, so they are not among the filter's changes.
static bool s_goes_back (const document_revert_types_t *filter, dt_bytes_t path)
{
    const dt_bytes_t prefix = document_prefix (path);
    return json_object_getn (filter->changes, path.data, path.bytes) ||
           (document_is_types (path) &&
            json_is_true (json_object_getn (filter->directories, prefix.data, prefix.bytes)));
}

static bool s_take (void *user, const dt_version_t *version)
{
    s_moves_t *self = user;
    const document_revert_types_t *filter = self->filter;
    const dt_bytes_t source = version->moved_from;
    if (version->index != filter->index) {
        return false;
    }
    if (source.bytes == 0 || !s_goes_back (filter, version->path) ||
        dtkv_path_is_below (source.data, source.bytes, filter->path.data, filter->path.bytes)) {
        return true;
    }
    self->rc = s_check_source (self, version);
    if (self->rc == 0) {
        dt_diff_item_t item = {.kind = DT_DIFF_REMOVED, .path = source, .has_before = true};
        item.before.flags = version->after.kind == DT_STATE_DIRECTORY ? DT_NODE_DIRECTORY : 0;
        item.before.value = version->after.value;
        document_revert_map_set (self->sources, source, json_true ());
        self->rc = document_revert_types_move_back (self->filter, &item, version->path,
                                                    s_is_outermost (self, source));
    }
    return self->rc == 0;
}

int document_revert_moves_restore (document_revert_types_t *filter, json_t **sources)
{
    s_moves_t self = {.filter = filter, .sources = sources};
    document_log_t log = {filter->caller, filter->path, s_take, &self,
                          .cursor = {.index = filter->index}};
    int rc;
    do {
        rc = document_log_page (&log);
    } while (rc == 0 && log.has_more && log.cursor.index == filter->index);
    dt_result_free (&log.result);
    return rc ? rc : self.rc;
}
