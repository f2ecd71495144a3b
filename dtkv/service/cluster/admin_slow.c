#include "dtkv/service/cluster/admin_slow.h"

#include <stdlib.h>

#include "base/dt_memory.h"

static int s_compare (const void *one, const void *other)
{
    const uint64_t one_us = ((const admin_slow_item_t *) one)->slow.stages.answered_us;
    const uint64_t other_us = ((const admin_slow_item_t *) other)->slow.stages.answered_us;
    return (one_us < other_us) - (one_us > other_us);
}

static int s_take (admin_slow_t *self, const dt_result_t *result, uint32_t group)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    uint32_t left = msgpack_cursor_array (&cursor);
    self->items = dt_realloc (self->items, (self->count + left + 1) * sizeof *self->items);
    for (; left > 0 && cursor.rc == 0; left--) {
        admin_slow_item_t *item = &self->items[self->count];
        item->node = result->node_id;
        protocol_slow_read (&cursor, &item->slow);
        self->count += cursor.rc == 0 && (group == 0 || item->slow.group == group);
    }
    qsort (self->items, self->count, sizeof *self->items, s_compare);
    return cursor.rc == 0 ? DT_SUCCESS : DT_MALFORMED;
}

int admin_slow_ask (admin_slow_t *self, const admin_cluster_source_t *source,
                    const dt_group_node_t *node)
{
    const dt_call_options_t options = {.timeout_ms = admin_link_brief_ms (source)};
    // A node that runs alone has never said where it is.
    const char *endpoint = node->service[0] ? node->service : source->endpoints;
    admin_link_t link;
    int code = admin_link_open (&link, source, (admin_address_t){.endpoint = endpoint});
    code = code ? DT_TIMEOUT : admin_link_ask (&link, DT_ADMIN_SLOW, dt_bytes (NULL, 0), options);
    if (code == DT_SUCCESS) { // A client that has lost its node turns to others.
        code = link.result.node_id == node->id ? s_take (self, &link.result, source->group)
                                               : DT_TIMEOUT;
    }
    admin_link_close (&link);
    return code;
}
