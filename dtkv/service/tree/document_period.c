#include "dtkv/service/tree/document_period.h"

#include <inttypes.h>

#include "dtkv/client/calls/client_past.h"
#include "dtkv/service/service_past.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/tree/document_order.h"
#include "dtkv/service/tree/document_past.h"
#include "dtkv/service/tree/document_types.h"
#include "transport/protocol/protocol_index.h"

typedef struct {
    document_period_fn *each;
    void *user;
    document_log_t log;
    uint64_t floor; // The stamp of the newest write before the period; or 0.
} s_reading_t;

// The newest kept write at a path up to an index.
typedef struct {
    bool is_kept; // The path keeps versions. The rest is zero if it has no such write.
    uint64_t index, stamp;
    bool is_complete;
} s_newest_t;

static bool s_take_newest (void *user, const dt_version_t *change)
{
    *(s_newest_t *) user = (s_newest_t){.index = change->index, .is_complete = change->is_complete};
    return false;
}

static int s_read_kept (document_log_t *log, dt_result_t **result_p)
{
    int code;
    do {
        code = document_log_page (log);
    } while (code == DT_SUCCESS && log->has_more);
    dt_result_free (result_p);
    *result_p = log->result;
    return code;
}

static int s_find_newest (service_caller_t *caller, dt_bytes_t path, uint64_t index,
                          s_newest_t *newest, dt_result_t **result_p)
{
    *newest = (s_newest_t){};
    document_log_t log = {
        caller, path, s_take_newest, newest, .is_silent = true, .cursor.index = index};
    const int code = index ? s_read_kept (&log, result_p) : DT_SUCCESS;
    newest->is_kept = log.is_kept;
    newest->stamp = log.stamp;
    return code;
}

static bool s_pass_kept (void *user, const dt_version_t *change)
{
    const s_reading_t *self = user;
    return self->log.stamp > self->floor &&
           self->each (self->user, change, &(client_past_write_t){});
}

static int s_each_kept (const document_period_t *self, s_reading_t *reading, dt_result_t **result_p)
{
    document_log_t *log = &reading->log;
    s_newest_t before = {.stamp = document_period_kept (self, self->from)};
    int code = self->index ? DT_SUCCESS
                           : s_find_newest (log->caller, log->path, self->from, &before, result_p);
    reading->floor = before.stamp;
    log->cursor.index = document_period_kept (self, self->to);
    code = code ? code : s_read_kept (log, result_p);
    // The last page says so if writes are missing, as those before the reader's grant are.
    const bool has_gap = code == DT_SUCCESS && !self->index && log->cursor.index == 0 &&
                         log->stamp > reading->floor && (*result_p)->message.bytes > 0;
    return has_gap ? DT_COMPACTED : code;
}

int document_period_each (const document_period_t *self, service_caller_t *caller, dt_bytes_t path,
                          uint32_t flags, document_period_fn *each, void *user,
                          dt_result_t **result_p)
{
    if (self->is_kept) {
        s_reading_t reading = {each, user,
                               .log = {caller, path, s_pass_kept, &reading, .is_silent = true}};
        return s_each_kept (self, &reading, result_p);
    }
    // A time ends the period in all groups, whichever of them has given out the write's index.
    dt_diff_range_t range = {self->from,
                             .to_index = self->end_ms ? DT_AT_TIME (self->end_ms) : self->to};
    for (bool goes_on = true; goes_on;) {
        const dt_call_options_t options = caller->options (caller, flags);
        dt_result_free (result_p);
        const int code = dt_client_past_log (caller->client, path, &range, &options, result_p);
        dt_iterator_t items;
        dt_versions_cursor_t next;
        if (code != DT_SUCCESS || !dt_result_versions_log (*result_p, &items, &next)) {
            return code ? code : DT_MALFORMED;
        }
        client_past_write_t write;
        for (dt_version_t change; goes_on && client_past_log_next (&items, &change, &write);) {
            goes_on = (self->index && change.index != self->index) || each (user, &change, &write);
        }
        range.to_index = next.index;
        goes_on &= next.index != 0;
    }
    return DT_SUCCESS;
}

int document_period_between (document_period_t *self, service_caller_t *caller, dt_bytes_t path,
                             uint64_t from, uint64_t to)
{
    *self = (document_period_t){client_past_mark (from), .to = client_past_mark (to)};
    const bool are_alike = !protocol_past_time_ms (from) == !protocol_past_time_ms (to);
    if (to == 0 || (protocol_past_time_ms (from) && are_alike && to < from)) {
        return service_refuse (caller, SERVICE_BAD_RANGE, "the second moment is before the first");
    }
    int rc = document_past_choose (caller, path, DOCUMENT_PAST_DIFF, &self->from, &self->to);
    self->is_kept = !protocol_past_is_marked (self->from);
    if (rc == 0 && self->is_kept) {
        rc = document_order_check (caller, path, self->from);
        return rc ? rc : document_order_check (caller, path, self->to);
    }
    return rc == 0 && are_alike && to < from
               ? service_refuse (caller, SERVICE_BAD_RANGE, "the second moment is before the first")
               : rc;
}

// --- one write -----------------------------------------------------------------------------------

// A write that spans groups also goes by the index of its decision, which its client was told.
static bool s_take_write (void *user, const dt_version_t *change, const client_past_write_t *write)
{
    document_period_t *self = user;
    if (change->index != self->index && write->decision != self->index) {
        return true;
    }
    // Another group's index cannot be placed within the millisecond, and its write has changed other keys.
    const bool follows_other_group = !write->home && !protocol_past_time_ms (write->before) &&
                                     protocol_index_is_far (write->before, change->index);
    *self = (document_period_t){
        follows_other_group ? DT_AT_TIME (change->time_ms - 1) : client_past_mark (write->before),
        write->home ? DT_AT_TIME (write->end_ms) : DT_AT_INDEX (change->index),
        .index = change->index, .end_ms = write->end_ms, .is_spread = write->home != 0};
    return false;
}

// Only a group's own index leads straight to its write. For that of a mounted subtree, or beside one, all
// that the nodes have is searched. Returns a code of the client, and DT_NOT_FOUND if that has found nothing.
static int s_find_in_past (document_period_t *self, service_caller_t *caller, dt_bytes_t path,
                           dt_result_t **result_p)
{
    constexpr int TRIES_MAX = 8; // Each group that has had the path may name a later time.
    const document_period_t own = {self->from, .to = self->to};
    const int code =
        document_period_each (&own, caller, path, DT_KEYS_ONLY, s_take_write, self, result_p);
    if (code != DT_COMPACTED && code != DT_CLIENT_REQ_ERROR) {
        return code;
    }
    dt_result_t *result = nullptr;
    int wider = DT_COMPACTED;
    uint64_t since_ms = 1;
    for (int i = 0; i < TRIES_MAX && since_ms != 0; i++) {
        const document_period_t all = {.from = DT_AT_TIME (since_ms)};
        wider =
            document_period_each (&all, caller, path, DT_KEYS_ONLY, s_take_write, self, &result);
        since_ms = service_past_earliest_ms (result);
    }
    // A team's own past may reach further back than the time that the refusals have named.
    if (!self->end_ms && !service_may_pass (wider) &&
        service_past_of_team (caller, path, &since_ms) == DT_SUCCESS) {
        const document_period_t all = {.from = DT_AT_TIME (since_ms)};
        dt_result_t *unused = nullptr;
        (void) document_period_each (&all, caller, path, DT_KEYS_ONLY, s_take_write, self, &unused);
        dt_result_free (&unused);
        wider = self->end_ms ? DT_SUCCESS : wider;
    }
    if (wider != DT_SUCCESS) {
        dt_result_free (result_p);
        *result_p = result;
        return wider;
    }
    dt_result_free (&result);
    return self->end_ms                                            ? DT_SUCCESS
           : dt_result_reason (*result_p) == DT_REASON_BEFORE_PAST ? code
                                                                   : DT_NOT_FOUND;
}

static document_period_t s_kept_write (uint64_t index, const s_newest_t *newest)
{
    const uint64_t stamp = newest->index == index && newest->stamp != index ? newest->stamp : 0;
    return (document_period_t){index - 1,      index,          .is_kept = true,
                               .index = index, .stamp = stamp, .is_spread = stamp != 0};
}

// Kept versions that have all of the write need no replay. Others are the last resort.
static int s_place_write (document_period_t *self, service_caller_t *caller, dt_bytes_t path,
                          s_newest_t *newest, dt_result_t **result_p)
{
    const uint64_t index = self->index;
    int code = s_find_newest (caller, path, index, newest, result_p);
    if (service_may_pass (code) || code == DT_DENIED) {
        return code;
    }
    if (newest->index != index || !newest->is_complete) {
        code = s_find_in_past (self, caller, path, result_p);
        if (code == DT_SUCCESS || service_may_pass (code) || !newest->is_kept) {
            return code;
        }
    }
    s_newest_t found = *newest;
    if (found.index != index) { // It may have changed only the path's type, in the directory above.
        (void) s_find_newest (caller, document_directory (document_prefix (path)), index, &found,
                              result_p);
    }
    *self = s_kept_write (index, &found);
    return DT_SUCCESS;
}

int document_period_of_write (document_period_t *self, service_caller_t *caller, dt_bytes_t path,
                              uint64_t index, bool *keeps_versions)
{
    if (index == 0 || index >= PROTOCOL_PAST_INDEX) {
        return service_refuse (caller, SERVICE_BAD_RANGE, "no write has the index %" PRIu64, index);
    }
    *self = (document_period_t){DT_AT_INDEX (index - 1), DT_AT_INDEX (index), .index = index};
    s_newest_t newest;
    dt_result_t *result = nullptr;
    const int code = s_place_write (self, caller, path, &newest, &result);
    *keeps_versions = newest.is_kept;
    int rc = 0;
    if (code == DT_NOT_FOUND) {
        rc = service_refuse (caller, SERVICE_INVALID,
                             "index %" PRIu64 " is in the future, or the nodes know no such write "
                             "at this path; use an index that dtctl log --since shows",
                             index);
    } else if (code != DT_SUCCESS) {
        rc = caller->fail (caller, path, code, result);
    }
    dt_result_free (&result);
    return rc;
}
