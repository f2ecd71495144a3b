#include "dtkv/etcd/store/etcd_head.h"

#include "transport/protocol/protocol_operation.h"

enum { STORE_CODES = 64 }; // Higher codes are refusals by a node, which has not asked the store.

static uint64_t s_min (uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

// The index of any other reply is a position in the log, or 0.
static bool s_comes_from_store (const dt_result_t *result)
{
    return result->index > 0 && result->code >= 0 && result->code < STORE_CODES &&
           (protocol_is (result->operation, PROTOCOL_KIND_READ) ||
            protocol_is (result->operation, PROTOCOL_KIND_WRITE));
}

bool etcd_head_hear (etcd_head_t *self, const dt_result_t *result,
                     const protocol_changed_t *changed)
{
    if (changed->index > 0) {
        self->is_tracked = true;
        etcd_head_hear_change (self, changed->index);
    }
    if (!s_comes_from_store (result)) {
        return false;
    }
    self->index = result->index;
    self->changed = *changed;
    if (changed->index == 0 && (result->group == 0 || !self->is_tracked)) {
        self->is_tracked = false;
        etcd_head_hear_change (self, result->index);
    }
    if (result->group == 0 && result->index > self->latest[0].index) {
        self->latest[1] = self->latest[0];
        self->latest[0] =
            (etcd_head_point_t){result->index, etcd_head_revision (self, result->index)};
    }
    return true;
}

void etcd_head_hear_change (etcd_head_t *self, uint64_t index)
{
    if (index > self->revision) {
        self->revision = index;
    }
}

uint64_t etcd_head_revision (const etcd_head_t *self, uint64_t index)
{
    if (index == 0) {
        return self->revision;
    }
    // The reply to a repeated write has the index of the first attempt, and so may be below the change.
    if (index == self->index) {
        return self->changed.index > 0 ? s_min (index, self->changed.index) : index;
    }
    return self->is_tracked ? s_min (index, self->revision) : index;
}

uint64_t etcd_head_before (const etcd_head_t *self, uint64_t index)
{
    const etcd_head_point_t *point = &self->latest[self->latest[0].index >= index];
    return point->index == index - 1 ? point->revision : index - 1;
}

uint64_t etcd_head_same_until (const etcd_head_t *self, uint64_t revision)
{
    return protocol_changed_same_until (&self->changed, revision, self->index);
}
