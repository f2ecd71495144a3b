// Refuses a value that does not fit its key's type (docs/design/store.md).

#include <stdlib.h>
#include <string.h>

#include "base/dt_hash.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_types_private.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "transport/protocol/protocol_scalar.h"

static void s_see_change (void *directories, const dtkv_place_t *place)
{
    if (protocol_types_is_path (place->path.data, place->path.bytes)) {
        const uint8_t *dot = memrchr (place->path.data, '.', place->path.bytes);
        const uint64_t hash =
            dt_hash64 (place->path.data, dot ? (size_t) (dot - place->path.data) : 0, 0);
        dt_buffer_append (directories, &hash, sizeof hash);
    }
}

static void s_see_place (void *directories, const dtkv_place_t *place)
{
    if (place->operation == PROTOCOL_PATCH && place->request) {
        dtkv_definition (PROTOCOL_PATCH)->list_changes (*place->request, s_see_change, directories);
    } else if (place->creates) {
        s_see_change (directories, place);
    }
}

static int s_by_hash (const void *one, const void *other)
{
    return memcmp (one, other, sizeof (uint64_t));
}

// Whether the request writes a `%types` key in the directory of a key.
static bool s_writes_types (dtkv_types_t *self, const dtkv_path_t *path)
{
    const uint64_t hash = dt_hash64 (path->data, path->parent_bytes, 0);
    dt_buffer_t *found = &self->written;
    if (!self->is_searched) {
        dtkv_visit (self->operation, self->request, self->limits, s_see_place, found);
        if (found->bytes > 0) {
            qsort (found->data, found->bytes / sizeof hash, sizeof hash, s_by_hash);
        }
        self->is_searched = true;
    }
    return found->bytes > 0 &&
           bsearch (&hash, found->data, found->bytes / sizeof hash, sizeof hash, s_by_hash);
}

static bool s_would_break (protocol_type_t type, const dtkv_node_t *node, msgpack_slice_t value)
{
    return protocol_scalar_read (type, dtkv_node_value (node), node->value_bytes).data &&
           !protocol_scalar_read (type, value.data, value.bytes).data;
}

// Reading `%types` is slow, so the directory's first name and the two values are looked at first.
int dtkv_types_judge_value (dtkv_context_t *context, const dtkv_node_t *node,
                            const dtkv_path_t *path, msgpack_slice_t value)
{
    dtkv_types_t *self = context->types;
    if (!self || !self->request ||
        *dtkv_node_name (dtkv_order_at (&node->parent->children, (dtkv_position_t){0})) > '%') {
        return 0;
    }
    bool may_break = false;
    for (protocol_type_t type = PROTOCOL_TYPE_NUMBER; type <= PROTOCOL_TYPE_DATETIME; type++) {
        may_break = may_break || s_would_break (type, node, value);
    }
    if (!may_break || s_writes_types (self, path)) {
        return 0;
    }
    if (dtkv_types_is_exhausted (self)) {
        return DTKV_BATCH_TOO_LARGE;
    }
    const protocol_type_t type = protocol_traits_type (dtkv_types_traits_in (
        self, path->data, path->parent_bytes, dtkv_node_name (node), node->name_bytes));
    if (type > PROTOCOL_TYPE_DATETIME || !s_would_break (type, node, value)) {
        return 0;
    }
    return dtkv_refuse (context->why, DTKV_INVALID_VALUE,
                        "the key has the type %s, and the new value does not fit it; to change the "
                        "type, use dtctl put --type (HTTP: type), or remove the key first",
                        protocol_type_name (type));
}
