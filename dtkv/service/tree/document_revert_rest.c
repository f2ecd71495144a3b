#include "dtkv/service/tree/document_revert_rest.h"

#include "base/dt_escape.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/service/tree/document_log.h"
#include "dtkv/service/tree/document_types.h"

enum { NAMES_MAX = 10 };

void document_skipped_add (document_skipped_t *self, dt_bytes_t path)
{
    if (self->count++ < NAMES_MAX) {
        dt_buffer_printf (&self->names, "%s", self->count > 1 ? ", " : ": ");
        dt_escape (&self->names, path.data, path.bytes, "\\");
    }
}

void document_skipped_say (const document_skipped_t *self, service_caller_t *caller,
                           const char *reason)
{
    if (self->count > 0) {
        dt_buffer_t text = {0};
        dt_buffer_printf (&text, "%s (%zu skipped)%.*s%s", reason, self->count,
                          (int) self->names.bytes, (const char *) self->names.data,
                          self->count > NAMES_MAX ? ", ..." : "");
        dt_buffer_append (&text, "", 1);
        caller->note (caller, (const char *) text.data);
        dt_buffer_deinit (&text);
    }
}

static bool s_stop_at_first (void *user, const dt_version_t *version)
{
    (void) version;
    *(bool *) user = true;
    return false;
}

int document_revert_check_path (service_caller_t *caller, dt_bytes_t path, bool keeps_versions)
{
    const dt_call_options_t options = caller->options (caller, 0);
    const int code = dt_client_get (caller->client, path, &options, NULL);
    if (code != DT_NOT_FOUND && code != DT_PARENT_NOT_DIR) {
        return 0;
    }
    bool has_versions = false;
    document_log_t log = {.caller = caller,
                          .path = path,
                          .each = s_stop_at_first,
                          .user = &has_versions,
                          .has_more = keeps_versions};
    int rc = 0;
    while (rc == 0 && log.has_more) {
        rc = document_log_page (&log);
    }
    dt_result_free (&log.result);
    if (rc == 0 && keeps_versions && !has_versions) {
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

// False if the history of the path's group cannot be read.
static bool s_find_outside (service_caller_t *caller, dt_bytes_t path, uint64_t index,
                            const json_t *undone, document_skipped_t *outside)
{
    dt_call_options_t options = caller->options (caller, DT_KEYS_ONLY);
    dt_diff_range_t range = {.from_index = index - 1, .to_index = index};
    dt_result_t *result = NULL;
    bool is_known = dt_client_diff (caller->client, path, &range, &options, &result) == DT_SUCCESS;
    options.group = is_known ? result->group : 0;
    for (bool more = is_known; more; more = is_known && range.after.bytes > 0) {
        dt_result_t *previous = result;
        dt_iterator_t items;
        is_known = dt_client_diff (caller->client, dt_text (""), &range, &options, &result) ==
                       DT_SUCCESS &&
                   result->group == options.group && dt_result_diff (result, &items, &range.after);
        dt_result_free (&previous);
        for (dt_diff_item_t item; is_known && dt_diff_item_next (&items, &item);) {
            if (!s_overlap (item.path, path) && !document_is_types (item.path) &&
                !json_object_getn (undone, item.path.data, item.path.bytes)) {
                document_skipped_add (outside, item.path);
            }
        }
    }
    dt_result_free (&result);
    return is_known;
}

void document_revert_say_outside (service_caller_t *caller, dt_bytes_t path, uint64_t index,
                                  const json_t *undone, bool may_be_move)
{
    document_skipped_t outside = {0};
    if (!s_find_outside (caller, path, index, undone, &outside) && may_be_move) {
        caller->note (caller, "if that write moved keys out of this path, the other end "
                              "of the move is not undone");
    }
    document_skipped_say (&outside, caller,
                          "what that write changed outside this path is not undone");
    dt_buffer_deinit (&outside.names);
}
