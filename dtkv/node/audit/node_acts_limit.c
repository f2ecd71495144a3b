#include "dtkv/node/audit/node_acts_limit.h"

bool node_acts_limit_take (node_acts_limit_t *self, uint64_t key, int64_t now_ns)
{
    if (self->count == 0) {
        self->from_ns = now_ns;
    }
    uint32_t at = 0;
    while (at < self->count && at < NODE_ACTS_KEYS_MAX && self->allowances[at].key != key) {
        at++;
    }
    if (at == self->count) {
        self->allowances[self->count++] = (node_acts_allowance_t){.key = key};
    }
    return ++self->allowances[at].refused <= NODE_ACTS_LINES_MAX;
}

bool node_acts_limit_is_over (const node_acts_limit_t *self, int64_t now_ns)
{
    return self->count > 0 && now_ns - self->from_ns >= NODE_ACTS_PERIOD_NS;
}

uint64_t node_acts_limit_left_out (const node_acts_limit_t *self, uint32_t at)
{
    uint64_t refused = self->allowances[at].refused;
    return refused > NODE_ACTS_LINES_MAX ? refused - NODE_ACTS_LINES_MAX : 0;
}
