#include "dtkv/core/tree/dtkv_range.h"

#include "dtkv/core/tree/dtkv_node.h"

uint64_t dtkv_range_find (const dtkv_range_t *self, const dtkv_order_t *children,
                          dtkv_position_t *begin, dtkv_position_t *end)
{
    *end = (dtkv_position_t){.leaf = children->count};
    if (!self->to_end) {
        if (dtkv_bytes_compare (self->from.data, self->from.bytes, self->to.data, self->to.bytes) >=
            0) {
            return 0;
        }
        dtkv_order_find (children, self->to.data, self->to.bytes, end);
    }
    dtkv_order_find (children, self->from.data, self->from.bytes, begin);
    return dtkv_order_between (children, *begin, *end);
}

dtkv_node_t *dtkv_range_span_take (dtkv_range_span_t *self, const dtkv_order_t *children)
{
    dtkv_node_t *node;
    do {
        dtkv_order_prefetch (children, self->begin);
        node = dtkv_order_at (children, self->begin);
        self->begin = dtkv_order_next (children, self->begin);
    } while (dtkv_node_stays_in_range (node));
    self->values--;
    return node;
}
