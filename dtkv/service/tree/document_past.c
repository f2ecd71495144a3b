#include "dtkv/service/tree/document_past.h"

#include <inttypes.h>

#include "base/dt_calendar.h"
#include "base/dt_pause_posix.h"
#include "dtkv/client/calls/client_diff.h"
#include "dtkv/client/calls/client_past.h"
#include "dtkv/client/calls/client_seek.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/service_past.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/tree/document_log.h"
#include "dtkv/service/tree/document_types.h"
#include "transport/protocol/protocol_stamp.h"

typedef struct {
    service_caller_t *caller;
    dt_bytes_t path;
    document_past_use_t use;
    dt_result_t *result; // Owned: the reply to the last probe.
    bool lacks_subtree;  // An exact probe has left one out.
    size_t replies;      // That the probes have got from groups.
} s_choice_t;

int document_past_refuse (service_caller_t *caller)
{
    return service_refuse (
        caller, SERVICE_INVALID,
        "the node cannot read that moment: it is ahead of the node's clock or log");
}

static void s_count_reply (void *user, const dt_result_t *reply)
{
    (void) reply;
    ((s_choice_t *) user)->replies++;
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
                        &(client_diff_hooks_t){.user = self, .take_reply = s_count_reply},
                        &self->result);
}

// --- times that cannot be ordered against a write ------------------------------------------------

static void s_note_left_out (void *user, dt_bytes_t path, int code, dt_bytes_t why)
{
    (void) path, (void) why;
    ((s_choice_t *) user)->lacks_subtree |= code == DT_COMPACTED;
}

// Unlike the probe for a subtree, this has each group place the times. A page may not reach all groups.
static int s_probe_exactly (s_choice_t *self, uint64_t index, uint64_t end)
{
    if (self->use != DOCUMENT_PAST_SUBTREE && self->use != DOCUMENT_PAST_DIFF) {
        return s_probe (self, index);
    }
    const client_diff_hooks_t hooks = {.left_out = s_note_left_out, .user = self, .is_exact = true};
    const bool is_one_group = self->replies == 1;
    dt_diff_range_t range = {index, end, .items_max = is_one_group};
    dt_iterator_t items;
    int code;
    do {
        const dt_call_options_t options = self->caller->options (self->caller, DT_KEYS_ONLY);
        dt_result_t *previous = self->result;
        code =
            client_diff (self->caller->client, self->path, &range, &options, &hooks, &self->result);
        dt_result_free (&previous);
    } while (code == DT_SUCCESS && !is_one_group &&
             dt_result_diff (self->result, &items, &range.after) && range.after.bytes > 0);
    return code;
}

static bool s_is_uncertain (const s_choice_t *self)
{
    return dt_result_reason (self->result) == DT_REASON_FOREIGN_INDEX;
}

static bool s_is_answer (int code)
{
    return code == DT_SUCCESS || code == DT_NOT_FOUND || code == DT_PARENT_NOT_DIR;
}

// The last probe was uncertain. Report that, with a slightly earlier time that is not.
static int s_refuse_uncertain (s_choice_t *self, uint64_t index, uint64_t end)
{
    static const uint16_t steps_ms[] = {1,  2,  3,  4,   6,   8,   12,  16,  24,  32,
                                        48, 64, 96, 128, 192, 256, 384, 512, 768, 1024};
    dt_result_t refusal = *self->result;
    dt_buffer_t text = {0};
    dt_buffer_append (&text, refusal.message.data, refusal.message.bytes);
    dt_result_t *first = self->result;
    self->result = NULL;
    uint64_t tried[2] = {0};
    int code = DT_COMPACTED;
    for (size_t i = 0; i < sizeof steps_ms / sizeof *steps_ms && (i == 0 || s_is_uncertain (self));
         i++) {
        tried[0] = protocol_past_time_ms (index) > steps_ms[i] ? index - steps_ms[i] : index;
        tried[1] = protocol_past_time_ms (end) > steps_ms[i] ? end - steps_ms[i] : end;
        code = s_probe_exactly (self, tried[0], tried[1]);
    }
    const char *lead = ", such as";
    for (size_t i = 0; i < 2 && s_is_answer (code); i++) {
        if (protocol_past_time_ms (tried[i])) {
            char time[DT_CALENDAR_BYTES];
            dt_calendar_write (protocol_past_time_ms (tried[i]), time);
            dt_buffer_printf (&text, "%s %.*s", lead, DT_CALENDAR_BYTES, time);
            lead = " to";
        }
    }
    refusal.message = dt_bytes (text.data, text.bytes);
    const int rc = self->caller->fail (self->caller, self->path, DT_COMPACTED, &refusal);
    dt_buffer_deinit (&text);
    dt_result_free (&first);
    return rc;
}

// --- the earliest time ---------------------------------------------------------------------------

static bool s_reaches (s_choice_t *self, uint64_t time_ms)
{
    self->replies = 0;
    self->lacks_subtree = false;
    const int code = s_probe_exactly (self, DT_AT_TIME (time_ms), 0);
    return (code != DT_COMPACTED && !self->lacks_subtree) || s_is_uncertain (self);
}

// A group knows only where its own past begins, and the refusal for an erased path or a removed group has
// no time at all. Returns 0 unless the past of the path begins after `time_ms`.
static uint64_t s_search_earliest (const s_choice_t *refused, uint64_t time_ms)
{
    s_choice_t self = {refused->caller, refused->path, .use = refused->use};
    const uint64_t named_ms = service_past_earliest_ms (refused->result);
    // Right after an erasure, the group allows for a leader whose clock is ahead. Name no time before it has come.
    const int64_t ahead_ms = (int64_t) (named_ms - service_wall_ms ());
    if (ahead_ms > 0 && ahead_ms <= PROTOCOL_SKEW_MS) {
        dt_pause_ms ((uint32_t) ahead_ms);
    }
    uint64_t low = named_ms, team_ms;
    if (service_past_of_team (self.caller, self.path, &team_ms) == DT_SUCCESS && team_ms < low) {
        low = team_ms;
    }
    low = low > time_ms ? low : time_ms;
    uint64_t high = service_wall_ms ();
    if (s_reaches (&self, low)) {
        high = low;
    } else if (!s_reaches (&self, high)) {
        high = low = 0;
    }
    while (low + 1 < high) {
        const uint64_t middle = low + (high - low) / 2;
        *(s_reaches (&self, middle) ? &high : &low) = middle;
    }
    dt_result_free (&self.result);
    return high > time_ms ? high : 0;
}

// Report that the last probe was refused, with the earliest time that works.
static int s_refuse_early (const s_choice_t *self, uint64_t earliest_ms)
{
    char time[DT_CALENDAR_BYTES];
    dt_calendar_write (earliest_ms, time);
    dt_result_t refusal = *self->result;
    const bool has_time = service_past_earliest_ms (&refusal) != 0;
    dt_buffer_t text = {0};
    dt_buffer_append (&text, refusal.message.data,
                      refusal.message.bytes - (has_time ? DT_CALENDAR_BYTES : 0));
    dt_buffer_printf (&text, "%s%.*s", has_time ? "" : "; the earliest time is ", DT_CALENDAR_BYTES,
                      time);
    refusal.message = dt_bytes (text.data, text.bytes);
    const int rc = self->caller->fail (self->caller, self->path, DT_COMPACTED, &refusal);
    dt_buffer_deinit (&text);
    return rc;
}

// --- choosing ------------------------------------------------------------------------------------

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
    const uint64_t time_ms = protocol_past_time_ms (*index);
    const uint64_t earliest_ms = code == DT_COMPACTED && time_ms && !s_is_uncertain (self)
                                     ? s_search_earliest (self, time_ms)
                                     : 0;
    if (earliest_ms != 0) {
        return s_refuse_early (self, earliest_ms);
    }
    if (service_may_pass (code) || dt_result_reason (self->result) == DT_REASON_BEFORE_PAST) {
        return self->caller->fail (self->caller, self->path, code, self->result);
    }
    if (!protocol_past_time_ms (*index) && !protocol_past_time_ms (*end)) {
        return 0;
    }
    if (self->use == DOCUMENT_PAST_SUBTREE || self->use == DOCUMENT_PAST_DIFF) {
        (void) s_probe_exactly (self, *index, *end);
    }
    if (time_ms &&
        dt_result_reason (self->result) == DT_REASON_BEFORE_PAST) { // Values were erased.
        const uint64_t later_ms = s_search_earliest (self, time_ms);
        return later_ms ? s_refuse_early (self, later_ms) : 0;
    }
    return s_is_uncertain (self) ? s_refuse_uncertain (self, *index, *end) : 0;
}

// If nothing reaches the index, it stays plain: kept versions or other groups may give a part of the answer.
static int s_choose_plain (s_choice_t *self, uint64_t *index, uint64_t *end)
{
    if (s_probe (self, *index) != DT_COMPACTED ||
        dt_result_reason (self->result) == DT_REASON_FOREIGN_INDEX) {
        return 0;
    }
    const bool has_reason = dt_result_reason (self->result) == DT_REASON_BEFORE_PAST;
    const int kept = s_probe_versions (self, (dt_versions_diff_t){.index = *index});
    if (kept == DT_SUCCESS && *end == 0) { // Versions are compared only with the present.
        return 0;
    }
    const int code = s_probe (self, client_past_mark (*index));
    const int reason = dt_result_reason (self->result);
    if (s_is_answer (code)) {
        *index = client_past_mark (*index);
        *end = *end ? client_past_mark (*end) : 0;
    } else if (reason == DT_REASON_REPLAYING) {
        return self->caller->fail (self->caller, self->path, code, self->result);
    } else if (reason == DT_REASON_BEFORE_PAST && kept == DT_NOT_FOUND && !has_reason) {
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

// --- paths that nobody has used ------------------------------------------------------------------

static int s_seek (service_caller_t *caller, dt_bytes_t path, const client_seek_t *seek,
                   dt_result_t **result_p)
{
    const dt_call_options_t options = caller->options (caller, 0);
    dt_result_free (result_p);
    WAIT_FOR (caller->client, result_p, client_seek_async, path, seek, &options);
}

// The history needs no replay, and may reach further back than the retained past.
static bool s_is_in_history (service_caller_t *caller, dt_bytes_t path)
{
    client_seek_t seek = {0};
    dt_result_t *result = NULL;
    for (bool more = true; more && !seek.is_found;) {
        more = s_seek (caller, path, &seek, &result) == DT_SUCCESS &&
               client_seek_advance (&seek, result);
    }
    dt_result_free (&result);
    return seek.is_found;
}

bool document_past_is_unused (service_caller_t *caller, dt_bytes_t path, uint64_t since)
{
    enum { TRIES_MAX = 8 }; // Each group that has had the path may name a later time.
    dt_call_options_t options = caller->options (caller, 0);
    int code = dt_client_get (caller->client, path, &options, NULL);
    if ((code != DT_NOT_FOUND && code != DT_PARENT_NOT_DIR) || s_is_in_history (caller, path)) {
        return false;
    }
    dt_diff_range_t range = {.from_index = since, .items_max = 1};
    dt_result_t *result = NULL;
    for (int i = 0; i < TRIES_MAX && (i == 0 || protocol_past_time_ms (range.from_index)); i++) {
        options = caller->options (caller, DT_KEYS_ONLY);
        dt_result_free (&result);
        code = dt_client_past_log (caller->client, path, &range, &options, &result);
        range.from_index = DT_AT_TIME (service_past_earliest_ms (result));
    }
    dt_iterator_t items;
    dt_versions_cursor_t next;
    dt_version_t write;
    const bool is_unused = code == DT_SUCCESS && dt_result_versions_log (result, &items, &next) &&
                           !dt_version_next (&items, &write);
    dt_result_free (&result);
    return is_unused;
}
