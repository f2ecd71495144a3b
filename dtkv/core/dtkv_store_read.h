// dtkv_store_read - what the store's reads share with its writes. dtkv_store.h declares the reads.

#ifndef DTKV_STORE_READ_H
#define DTKV_STORE_READ_H

#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/ops/dtkv_route.h"
#include "dtkv/core/ops/dtkv_work.h"

// The history does not rest for so long after a move or a long page.
enum { DTKV_HISTORY_AWAKE_MS = 5000 };

static inline dtkv_permit_t dtkv_store_permit (const dtkv_store_t *self,
                                               const dtkv_access_t *access,
                                               const dtkv_principal_t *who)
{
    return (dtkv_permit_t) {
        .tree = &self->tree,
        .access = access,
        .limits = &self->limits,
        .who = who,
        .why = self->why,
        .takes_large_rules = self->agreed.has_level_11,
        .takes_limits = self->agreed.reply_shares, // Both came with the same level.
    };
}

// `who` may be NULL. Below feature level 11, some replicas may not know a principal's work-ms.
static inline uint64_t dtkv_store_work_ms_max (const dtkv_store_t *self,
                                               const dtkv_principal_t *who)
{
    const bool has_own = who && who->limits && self->agreed.has_level_11;
    return dtkv_work_limit (self->limits.transaction_ms_max,
                            has_own ? who->limits->values[PROTOCOL_POOL_WORK_MS] : 0);
}

// As dtkv_route. From feature level 11 on, the node takes over a request that spans groups.
static inline int dtkv_store_route (dtkv_store_t *self, uint16_t operation,
                                    const dtkv_request_t *request, dt_buffer_t *reply)
{
    if (__builtin_expect ((self->tree.mounts.count | self->tree.mounts.border_bytes) == 0, 1)) {
        return 0;
    }
    const size_t start = reply->bytes;
    int code = dtkv_route (&self->tree, operation, request, &self->limits, reply);
    if (code == DTKV_MOVED) {
        code = dtkv_route_topic_removal (
            &self->tree, self->who, dtkv_route_removed_topic (operation, request), reply, start);
    }
    if (code == DTKV_SPANS_GROUPS) {
        self->obstacle = self->agreed.has_level_11 ? RAFT_OBSTACLE_SPANS : RAFT_OBSTACLE_NONE;
    }
    return code;
}

// Whether the modules allow a write that belongs to this group: 0, or the code of the refusal.
static inline int dtkv_store_admit (dtkv_store_t *self, const dt_entry_t *entry,
                                    const dtkv_request_t *request)
{
    return DTKV_FIRST_OF_HOT (admit, self, entry, request);
}

// What the write of an entry works on.
static inline dtkv_context_t dtkv_store_context (dtkv_store_t *self, const dt_entry_t *entry,
                                                 dt_buffer_t *body)
{
    return (dtkv_context_t) {
        .tree = &self->tree,
        .limits = &self->limits,
        .change = {entry->index, entry->wall_ms, entry->principal},
        .body = body,
        .why = self->why,
        .body_bytes_max = SIZE_MAX,
        .parents_left = self->limits.batch_items_max,
        .removals_left = self->limits.batch_items_max,
        .ranged_left = self->limits.range_items_max,
        .work_ms_max = dtkv_store_work_ms_max (self, self->who),
        .removes_any_number = self->agreed.large_removals,
        .has_wall_timers = self->agreed.wall_timers,
        .has_level_11 = self->agreed.has_level_11,
        .types = dtkv_store_types (self),
        .session = entry->session_id,
        .now_ms = self->cluster_time_ms,
        .sessions = &self->sessions,
        .who = self->who,
        .access = &self->access,
    };
}

// What a read outside a transaction works on. `permit` is NULL without access rules.
static inline dtkv_view_t dtkv_store_view (const dtkv_store_t *self, uint64_t now_ms,
                                           const dtkv_permit_t *permit)
{
    return (dtkv_view_t) {
        .tree = &self->tree,
        .limits = &self->limits,
        .sessions = &self->sessions,
        .history = &self->history,
        .pasts = self->pasts,
        .applied_index = self->applied_index,
        // A clock entry is behind the group's time, or ahead of what this node heard.
        .now_ms = now_ms > self->cluster_time_ms ? now_ms : self->cluster_time_ms,
        .wall_ms = self->read_wall_ms,
        .dates = &self->dates,
        .decisions = &self->decisions,
        .setbacks = &self->setbacks,
        .switches = &self->switches,
        .shows_left = now_ms > 0,
        .permit = permit,
        .own_access = &self->access,
        .why = self->why,
        .rules_index = self->rules_index,
    };
}

// A client that gets a long page of a range is likely to ask for the next one at the same index.
// Returns the code.
int dtkv_store_expect_page (const dtkv_store_t *self, const dt_buffer_t *reply, int code);

#endif // DTKV_STORE_READ_H
