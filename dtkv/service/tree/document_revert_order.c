// document_revert_order - warns if the clocks cannot show on which side of a revert's index a write lies.
//
// The writes of different groups are ordered by their leaders' clocks, and a revert follows that order.

#include <inttypes.h>

#include "dtkv/client/calls/client_walk.h"
#include "dtkv/service/tree/document_clocks.h"
#include "dtkv/service/tree/document_log.h"
#include "dtkv/service/tree/document_revert_parts.h"
#include "transport/protocol/protocol_stamp.h"

typedef struct {
    document_log_t log;
    uint64_t stamp;  // Of the write at the index.
    uint64_t margin; // The same unit.
    uint64_t index;  // Of the write that was found; or 0.
} s_search_t;

static bool s_take_first (void *user, const dt_version_t *version)
{
    s_search_t *self = user;
    self->index = version->index;
    return false;
}

static bool s_take_near (void *user, const dt_version_t *version)
{
    s_search_t *self = user;
    const uint64_t stamp = self->log.stamp;
    if ((stamp | (PROTOCOL_STAMP_MS - 1)) + self->margin < self->stamp) {
        return false;
    }
    self->index = (stamp ^ self->stamp) % PROTOCOL_STAMP_SPANS != 0 ? version->index : 0;
    return self->index == 0;
}

static uint64_t s_measure_ms (const document_revert_t *revert, uint32_t first_group)
{
    service_caller_t *caller = revert->caller;
    document_clocks_t clocks = {caller, first_group, .readings = {0}};
    client_walk_t walk =
        client_walk (caller->client, revert->options.path, caller->options (caller, 0), 0);
    uint64_t most_ms = 0;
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

int document_revert_check_order (const document_revert_t *revert)
{
    const uint64_t index = revert->options.index;
    s_search_t self = {.log = {revert->caller, revert->options.path, s_take_first, &self,
                               .may_be_hidden = true, .cursor.index = index}};
    int rc = document_log_page (&self.log);
    self.stamp = self.log.stamp;
    const bool has_stamp =
        rc == 0 && self.index == index && self.stamp >= PROTOCOL_STAMP_GIVEN + PROTOCOL_STAMP_LEAST;
    self.index = 0;
    if (has_stamp) {
        self.margin = s_measure_ms (revert, self.log.result->group) * PROTOCOL_STAMP_MS;
        self.log.each = s_take_near;
        self.log.cursor =
            (dt_versions_cursor_t){.index = (self.stamp | (PROTOCOL_STAMP_MS - 1)) + self.margin};
        do {
            rc = document_log_page (&self.log);
        } while (rc == 0 && self.log.has_more);
    }
    if (self.index != 0) {
        service_note (revert->caller,
                      "the clocks cannot show whether index %" PRIu64
                      ", in another group, came before "
                      "or after index %" PRIu64 "; the order in dtctl log applies",
                      self.index, index);
    }
    dt_result_free (&self.log.result);
    return rc;
}
