#include "dtkv/core/machine/machine_removals.h"

#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "raft/core/raft_room.h"
#include "transport/protocol/protocol_operation.h"

enum { IS_OVER = 1 };

#define ADVICE                                                                                     \
    ", and a removal there keeps a version of a large %types key; free space with dtctl forget "   \
    "--versions, or turn versions off"

static uint64_t s_hash (const uint8_t *path, size_t bytes)
{
    return dt_hash64 (path, bytes, 0) << 1;
}

// The margin lets a team that has just filled its quota still clean up.
static bool s_is_far_over_quota (const dtkv_tree_t *tree, msgpack_slice_t path)
{
    const dtkv_quota_t *quota = dtkv_quotas_above (tree->quotas, path.data, path.bytes);
    while (quota && dtkv_quota_used (quota, tree).bytes / 3 <= quota->limits.bytes_max / 2) {
        quota = quota->above;
    }
    return quota != NULL;
}

void machine_removals_follow (machine_removals_t *self, const dtkv_tree_t *tree)
{
    static const dtkv_versions_t none;
    const dtkv_versions_t *versions = tree->versions ? tree->versions : &none;
    if (self->may_be_slow != tree->had_large_types) {
        self->may_be_slow = tree->had_large_types;
    }
    if (!self->is_any_over && self->versions_seen == versions->costly_versions &&
        self->count == versions->costly.order.nodes) {
        return;
    }
    unsigned count = 0;
    bool is_any_over = false;
    msgpack_slice_t path = {0};
    for (const dtkv_row_t *row;
         count < DTKV_SCOPES_MAX && (row = dtkv_rows_after (&versions->costly, path, 0));) {
        path = dtkv_row_key (row);
        const bool is_over = s_is_far_over_quota (tree, path);
        self->scopes[count++] = s_hash (path.data, path.bytes) | (is_over ? IS_OVER : 0);
        is_any_over |= is_over;
    }
    self->count = count;
    self->is_any_over = is_any_over;
    self->versions_seen = versions->costly_versions;
}

static bool s_removes (uint16_t operation)
{
    return operation == PROTOCOL_REMOVE || operation == PROTOCOL_BATCH_REMOVE ||
           operation == PROTOCOL_RANGE_REMOVE || operation == PROTOCOL_COMPARE_AND_SET ||
           operation == PROTOCOL_PATCH || operation == PROTOCOL_MOVE;
}

typedef struct {
    const machine_removals_t *removals;
    bool removes;   // The write removes a key,
    bool is_costly; // in a costly scope,
    bool is_over;   // which is far over a quota.
} s_search_t;

static void s_on_place (void *context, const dtkv_place_t *place)
{
    s_search_t *self = context;
    const dtkv_path_t *path = &place->path;
    if (!s_removes (place->operation) ||
        (place->operation == PROTOCOL_COMPARE_AND_SET && !place->request->only_removes)) {
        return;
    }
    self->removes = true;
    const unsigned count = self->removals ? self->removals->count : 0;
    const bool is_parent = place->operation == PROTOCOL_RANGE_REMOVE;
    for (size_t bytes = 1;
         count > 0 && bytes <= dtkv_least (path->bytes, DTKV_SCOPE_PATH_BYTES_MAX); bytes++) {
        if (bytes == path->bytes ? !is_parent : path->data[bytes] != '.') {
            continue;
        }
        const uint64_t hash = s_hash (path->data, bytes);
        for (unsigned i = 0; i < count; i++) {
            const uint64_t difference = self->removals->scopes[i] ^ hash;
            self->is_costly |= difference <= IS_OVER;
            self->is_over |= difference == IS_OVER;
        }
    }
    if (place->operation == PROTOCOL_PATCH && count > 0) {
        dtkv_definition (PROTOCOL_PATCH)->list_changes (*place->request, s_on_place, self);
    }
}

// Without `removals`, only `removes` is found out.
static s_search_t s_search (const machine_removals_t *removals, uint16_t operation,
                            msgpack_slice_t body)
{
    s_search_t search = {.removals = removals};
    dtkv_request_t request;
    if ((s_removes (operation) || operation == PROTOCOL_TRANSACTION ||
         operation == PROTOCOL_GUARDED) &&
        dtkv_request_decode (&request, operation, body.data, body.bytes, &DTKV_LIMITS_WIDEST) ==
            0) {
        dtkv_visit (operation, &request, &DTKV_LIMITS_WIDEST, s_on_place, &search);
    }
    return search;
}

bool machine_removals_may_be_slow (const machine_removals_t *self, uint16_t operation,
                                   msgpack_slice_t body)
{
    return self->may_be_slow && s_search (NULL, operation, body).removes;
}

int machine_removals_judge (const machine_removals_t *self, uint16_t operation,
                            msgpack_slice_t body, bool is_memory_full, const char **text)
{
    if (self->count == 0 || !(is_memory_full || self->is_any_over)) {
        return 0;
    }
    dtkv_cross_step_t step;
    if (operation == DTKV_CROSS && dtkv_cross_step_read (&step, body) &&
        step.needs != RAFT_ROOM_NONE) {
        operation = (uint16_t) step.operation;
        body = step.body;
    }
    const s_search_t found = s_search (self, operation, body);
    if (found.is_over) {
        *text = "the subtree is more than 50 % over its quota" ADVICE;
        return DTKV_OVER_QUOTA;
    }
    if (found.is_costly && is_memory_full) {
        *text = "the subtree's group has reached memory-max" ADVICE;
        return DT_ERR_NO_MEMORY;
    }
    return 0;
}
