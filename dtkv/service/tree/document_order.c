#include "dtkv/service/tree/document_order.h"

#include <inttypes.h>
#include <time.h>

#include "dtkv/client/calls/client_versions_parts.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/service/tree/document_clocks.h"
#include "transport/protocol/protocol_index.h"
#include "transport/protocol/protocol_stamp.h"

enum { FUTURE_S = 60 }; // A write that is so far ahead of the clock here has a wrong time.

// How far the clocks of the groups at and below a path differ, also from those of the client's group.
static uint64_t s_measure_ms (service_caller_t *caller, dt_bytes_t path, uint32_t first_group)
{
    document_clocks_t clocks = {caller, first_group, .readings = {0}};
    client_walk_t walk = client_walk (caller->client, path, caller->options (caller, 0), 0);
    uint64_t most_ms = 0;
    (void) document_clocks_apart (&clocks, caller->group, &most_ms);
    while (client_walk_next (&walk)) {
        uint64_t apart_ms = 0;
        (void) document_clocks_apart (&clocks, walk.group, &apart_ms);
        most_ms = apart_ms > most_ms ? apart_ms : most_ms;
        client_walk_enter (&walk, walk.group);
    }
    (void) client_walk_end (&walk);
    document_clocks_deinit (&clocks);
    return most_ms;
}

typedef struct {
    service_caller_t *caller;
    dt_bytes_t path;
    uint64_t index;
    uint64_t margin_ms;
    dt_result_t *result; // Owned: the latest page, or the failure.
} s_check_t;

// Have the nodes place the changes of each path. Returns a code of the client.
static int s_place (s_check_t *self, bool reads_all)
{
    service_caller_t *caller = self->caller;
    dt_versions_diff_t diff = {.index = self->index, .reports_lost = true};
    dt_iterator_t items;
    int code;
    do {
        const dt_call_options_t options = caller->options (caller, 0);
        dt_result_t *previous = self->result;
        self->result = NULL;
        code = client_versions_diff (caller->client, self->path, diff, self->margin_ms, &options,
                                     &self->result);
        dt_result_free (&previous);
    } while (reads_all && code == DT_SUCCESS &&
             dt_result_diff (self->result, &items, &diff.after) && diff.after.bytes > 0);
    return code;
}

int document_order_check (service_caller_t *caller, dt_bytes_t path, uint64_t index)
{
    s_check_t self = {caller, path, .index = index};
    if (s_place (&self, false) == DT_SUCCESS) { // The subtree has been divided.
        self.margin_ms = s_measure_ms (caller, path, self.result->group);
    }
    const int code = self.margin_ms > 0 ? s_place (&self, true) : DT_SUCCESS;
    const int rc =
        code ? document_clocks_fail (caller, path, code, self.result, self.margin_ms) : 0;
    dt_result_free (&self.result);
    return rc;
}

void document_order_note_start (const document_log_t *log)
{
    s_check_t self = {log->caller, log->path, .index = log->cursor.index};
    if (self.index == 0 || self.index & PROTOCOL_STAMP_GIVEN) {
        return;
    }
    const int code = s_place (&self, true);
    // An index of another group may also be refused as one in this group's future.
    const bool is_ahead = code == DT_CLIENT_REQ_ERROR && self.result &&
                          protocol_index_is_far (self.index, self.result->index);
    if (is_ahead ||
        (code == DT_COMPACTED && dt_result_reason (self.result) == DT_REASON_FOREIGN_INDEX)) {
        service_note (log->caller,
                      "it is not known which writes of other groups came before index %" PRIu64
                      ", so the log may begin too early or too late",
                      self.index);
    }
    dt_result_free (&self.result);
}

static bool s_is_older (document_order_t *self, const document_log_t *log,
                        const dt_version_t *version)
{
    const protocol_period_t newer = protocol_stamp_period (self->stamp, self->time_ms);
    const protocol_period_t older = protocol_stamp_period (log->stamp, version->time_ms);
    if (older.latest_ms == 0 || protocol_stamps_share_group (self->stamp, log->stamp) ||
        (version->index <= self->index && self->index - version->index < PROTOCOL_INDEX_DISTANCE)) {
        return true;
    }
    if (!self->has_margin) {
        self->margin_ms = s_measure_ms (log->caller, log->path, log->result->group);
        self->has_margin = true;
    }
    return older.latest_ms + self->margin_ms < newer.earliest_ms &&
           newer.earliest_ms / 1000 < (uint64_t) time (NULL) + FUTURE_S;
}

void document_order_follow (document_order_t *self, const document_log_t *log,
                            const dt_version_t *version)
{
    if (self->stamp != 0 && !self->has_noted && !s_is_older (self, log, version)) {
        self->has_noted = true;
        service_note (
            log->caller,
            "the order of this log is not certain: the clocks cannot show whether index %" PRIu64
            " came before index %" PRIu64 ", which belongs to another group",
            version->index, self->index);
    }
    self->index = version->index;
    self->stamp = log->stamp;
    self->time_ms = version->time_ms;
}
