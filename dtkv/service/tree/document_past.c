#include "dtkv/service/tree/document_past.h"

#include <inttypes.h>

#include "dtkv/client/calls/client_diff.h"
#include "dtkv/client/calls/client_past.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/tree/document_log.h"

typedef struct {
    service_caller_t *caller;
    dt_bytes_t path;
    document_past_use_t use;
    dt_result_t *result; // Owned: the reply to the last probe.
} s_choice_t;

int document_past_refuse (service_caller_t *caller)
{
    return service_refuse (caller, SERVICE_INVALID,
                           "the node cannot read that moment: it is ahead of the node's clock or "
                           "log, or the node still runs 0.6.0 and must be upgraded first");
}

static void s_ignore_reply (void *user, const dt_result_t *reply)
{
    (void) user, (void) reply;
}

// Make the shortest request that needs the same past. Returns a code of the client.
static int s_probe (s_choice_t *self, uint64_t index)
{
    service_caller_t *caller = self->caller;
    dt_call_options_t options = caller->options (caller, 0);
    if (!protocol_past_is_marked (index)) { // An outage is left to the request that follows.
        options.timeout_ms = caller->timeout_ms / 4 + 1;
    }
    dt_result_free (&self->result);
    if (self->use == DOCUMENT_PAST_VALUE || self->use == DOCUMENT_PAST_NODE) {
        options.flags = self->use == DOCUMENT_PAST_NODE ? DT_META : 0;
        return dt_client_get_at (caller->client, self->path, index, &options, &self->result);
    }
    if (self->use == DOCUMENT_PAST_CHILDREN) {
        const dt_range_t range = {.to_end = true, .index = index};
        options.flags = DT_COUNT_ONLY;
        return dt_client_range_list (caller->client, self->path, &range, &options, &self->result);
    }
    // The secret marks are few, so one page reaches all groups. But only a log needs a replay in any case.
    const bool is_log = self->use == DOCUMENT_PAST_LOG;
    const dt_diff_range_t range = {.from_index = index, .items_max = is_log};
    options.flags = DT_PREVIOUS | (is_log ? DT_KEYS_ONLY : DT_NO_VALUES);
    return client_diff (caller->client, self->path, &range, &options,
                        &(client_diff_hooks_t){.take_reply = s_ignore_reply}, &self->result);
}

// Returns a code of the client: DT_NOT_FOUND if no versions are kept, or if they are of no use.
static int s_probe_versions (const s_choice_t *self, dt_versions_diff_t diff)
{
    const dt_call_options_t options = self->caller->options (self->caller, 0);
    return self->use != DOCUMENT_PAST_DIFF && self->use != DOCUMENT_PAST_LOG
               ? DT_NOT_FOUND
               : dt_client_versions_diff (self->caller->client, self->path, diff, &options, NULL);
}

typedef struct {
    uint64_t time_ms;
    uint64_t index; // Of the newest kept write up to that time; 0 if there is none.
} s_search_t;

static bool s_is_later (void *user, const dt_version_t *version)
{
    s_search_t *self = user;
    self->index = version->time_ms <= self->time_ms ? version->index : 0;
    return self->index == 0;
}

// The plain index at which the kept versions have the state of a marked one; 0 if there is none.
static uint64_t s_find_kept (const s_choice_t *self, uint64_t marked)
{
    s_search_t search = {protocol_past_time_ms (marked), .index = 0};
    document_log_t log = {self->caller, self->path,        s_is_later,
                          &search,      .is_silent = true, .has_more = search.time_ms != 0};
    while (log.has_more) {
        (void) document_log_page (&log);
    }
    dt_result_free (&log.result);
    const uint64_t index = search.time_ms ? search.index : marked - PROTOCOL_PAST_INDEX;
    return index && s_probe_versions (self, (dt_versions_diff_t){.index = index}) == DT_SUCCESS
               ? index
               : 0;
}

static bool s_choose_kept (const s_choice_t *self, uint64_t *index, uint64_t *end)
{
    const uint64_t kept = s_find_kept (self, *index);
    const uint64_t kept_end = kept && *end ? s_find_kept (self, *end) : 0;
    if (kept == 0 || (*end && kept_end == 0)) {
        return false;
    }
    service_note (self->caller,
                  "the retained past does not reach that far, so this reads the kept versions as "
                  "of index %" PRIu64,
                  kept);
    *index = kept;
    *end = kept_end;
    return true;
}

static int s_choose_marked (s_choice_t *self, uint64_t *index, uint64_t *end)
{
    *index = client_past_mark (*index);
    *end = *end ? client_past_mark (*end) : 0;
    const int code = s_probe (self, *index);
    if (code == DT_CLIENT_REQ_ERROR) {
        return document_past_refuse (self->caller);
    }
    if (code == DT_COMPACTED && s_choose_kept (self, index, end)) {
        return 0;
    }
    return service_may_pass (code) || dt_result_reason (self->result) == DT_REASON_BEFORE_PAST
               ? self->caller->fail (self->caller, self->path, code, self->result)
               : 0;
}

// If nothing reaches the index, it stays plain: kept versions or other groups may give a part of the answer.
static int s_choose_plain (s_choice_t *self, uint64_t *index, uint64_t *end)
{
    if (s_probe (self, *index) != DT_COMPACTED ||
        dt_result_reason (self->result) == DT_REASON_FOREIGN_INDEX) {
        return 0;
    }
    const int kept = s_probe_versions (self, (dt_versions_diff_t){.index = *index});
    if (kept == DT_SUCCESS) {
        return 0;
    }
    const int code = s_probe (self, client_past_mark (*index));
    const int reason = dt_result_reason (self->result);
    if (code == DT_SUCCESS || code == DT_NOT_FOUND || code == DT_PARENT_NOT_DIR) {
        *index = client_past_mark (*index);
        *end = *end ? client_past_mark (*end) : 0;
    } else if (reason == DT_REASON_REPLAYING) {
        return self->caller->fail (self->caller, self->path, code, self->result);
    } else if (reason == DT_REASON_BEFORE_PAST && kept == DT_NOT_FOUND) {
        service_note (self->caller, "%.*s", (int) self->result->message.bytes,
                      (const char *) self->result->message.data);
    }
    return 0;
}

int document_past_choose (service_caller_t *caller, dt_bytes_t path, document_past_use_t use,
                          uint64_t *index, uint64_t *end)
{
    s_choice_t self = {caller, path, .use = use};
    uint64_t none = 0;
    end = end ? end : &none;
    const bool needs_mark = use == DOCUMENT_PAST_SUBTREE || use == DOCUMENT_PAST_LOG ||
                            protocol_past_is_marked (*index) || protocol_past_is_marked (*end);
    const int rc =
        needs_mark ? s_choose_marked (&self, index, end) : s_choose_plain (&self, index, end);
    dt_result_free (&self.result);
    return rc;
}
