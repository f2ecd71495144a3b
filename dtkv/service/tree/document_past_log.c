#include "dtkv/service/tree/document_past_log.h"

#include "dtkv/client/calls/client_past_log.h"
#include "dtkv/service/tree/document_past.h"

typedef struct {
    document_secrets_t secrets;
    document_retypes_t retypes; // Those of the write that is being shown.
    document_typed_fn *each;
    void *user;
} s_page_t;

static bool s_is_same_write (const dt_version_t *one, const dt_version_t *other)
{
    return one->index == other->index && one->time_ms == other->time_ms;
}

// Collect the types that a write changes. Returns whether all of its `%types` keys could be read.
static bool s_find_retypes (s_page_t *self, dt_iterator_t items, const dt_version_t *write)
{
    bool is_readable = !document_is_types (self->secrets.top);
    for (dt_version_t change;
         is_readable && dt_version_next (&items, &change) && s_is_same_write (&change, write);) {
        is_readable = !document_is_types (change.path) ||
                      document_retypes_add (&self->retypes, self->secrets.lookup.caller->room,
                                            change.path, change.before, change.after);
    }
    return is_readable;
}

// Show the write at which *items is, and move behind it. Returns false to stop.
static bool s_show_write (s_page_t *self, dt_iterator_t *items, dt_version_t write)
{
    const bool hides_types = s_find_retypes (self, *items, &write);
    bool goes_on = true;
    dt_iterator_t rest = *items;
    for (dt_version_t change;
         goes_on && dt_version_next (&rest, &change) && s_is_same_write (&change, &write);
         *items = rest) {
        document_retype_t retype = document_retypes_take (&self->retypes, change.path);
        if (change.before.kind != DT_STATE_KEY || change.after.kind != DT_STATE_KEY) {
            retype = (document_retype_t){0};
        }
        retype.is_shown_on_keys = hides_types && document_is_types (change.path);
        document_secrets_mask_states (&self->secrets, change.path, &change.before, &change.after);
        goes_on = self->each (self->user, &change, retype);
    }
    // The other keys have kept their values, which the log therefore lacks.
    write.before = write.after = (dt_state_t){.kind = DT_STATE_UNKNOWN};
    write.moved_from = dt_bytes (NULL, 0);
    while (goes_on && document_retypes_next (&self->retypes, &write.path)) {
        goes_on =
            self->each (self->user, &write, document_retypes_take (&self->retypes, write.path));
    }
    document_retypes_deinit (&self->retypes);
    return goes_on;
}

int document_past_log_page (service_caller_t *caller, dt_bytes_t path, dt_diff_range_t *range,
                            uint64_t *before, document_typed_fn *each, void *user)
{
    const int rc = service_reserve (caller, CLIENT_PAST_LOG_BYTES_MAX);
    if (rc != 0) {
        return rc;
    }
    const dt_call_options_t options = caller->options (caller, 0);
    dt_result_t *result = NULL;
    dt_iterator_t items;
    dt_versions_cursor_t next;
    const int code = dt_client_past_log (caller->client, path, range, &options, &result);
    if (code != DT_SUCCESS && code != DT_CLIENT_REQ_ERROR) {
        return service_fail_free (caller, path, code, &result);
    }
    if (code != DT_SUCCESS || !dt_result_versions_log (result, &items, &next)) {
        dt_result_free (&result);
        return code ? document_past_refuse (caller) : service_refuse_reply (caller);
    }
    s_page_t self = {{.lookup.caller = caller, .top = path}, .each = each, .user = user};
    document_secrets_recall (&self.secrets, range->from_index);
    bool goes_on = true;
    dt_version_t write;
    client_past_write_t place;
    for (dt_iterator_t ahead = items; goes_on && client_past_log_next (&ahead, &write, &place);
         ahead = items) {
        *before = place.before;
        goes_on = s_show_write (&self, &items, write);
    }
    range->to_index = goes_on ? next.index : 0;
    document_secrets_deinit (&self.secrets);
    dt_result_free (&result);
    return 0;
}
