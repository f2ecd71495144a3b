#include "dtkv/core/tree/dtkv_node_record.h"

// Without the depth and the lengths.
static inline dtkv_node_record_t s_fields (const dtkv_node_t *node)
{
    return (dtkv_node_record_t){.flags = (uint8_t) node->flags,
                                .create_index = node->create_index,
                                .modify_index = node->modify_index,
                                .version = node->version,
                                .child_version = dtkv_node_child_version (node),
                                .create_ms = node->create_ms,
                                .modify_ms = node->modify_ms,
                                .writer = node->writer,
                                .lifetime = dtkv_node_lifetime (node)};
}

static uint64_t s_value_hash (const dtkv_node_t *node)
{
    return dtkv_digest_value (dtkv_node_value (node), node->value_bytes);
}

uint64_t dtkv_digest_node (const uint8_t *path, size_t path_bytes, const dtkv_node_t *node)
{
    const dtkv_node_record_t fields = s_fields (node);
    return dtkv_digest_record (path, path_bytes, &fields, s_value_hash (node));
}

uint64_t dtkv_digest_node_cached (const uint8_t *path, size_t path_bytes, dtkv_node_t *node)
{
    if (!dtkv_node_is_large (node)) {
        return dtkv_digest_node (path, path_bytes, node);
    }
    dtkv_large_t *large = dtkv_node_large (node);
    if (large->hash == 0) {
        large->hash = s_value_hash (node);
    }
    const dtkv_node_record_t fields = s_fields (node);
    return dtkv_digest_record (path, path_bytes, &fields, large->hash);
}

void dtkv_record_write_node (const dtkv_node_t *node, uint32_t depth, const uint8_t *name,
                             size_t name_bytes, dt_buffer_t *out)
{
    dtkv_record_write_copy (node, node, depth, name, name_bytes, out);
}

void dtkv_record_write_copy (const dtkv_node_t *node, const dtkv_node_t *original, uint32_t depth,
                             const uint8_t *name, size_t name_bytes, dt_buffer_t *out)
{
    dtkv_node_record_t fields = s_fields (node);
    fields.depth = (uint16_t) depth;
    fields.name_bytes = (uint16_t) name_bytes;
    fields.value_bytes = original->value_bytes;
    dtkv_record_write_fields (&fields, name, dtkv_node_value (original), out);
}

static bool s_sound_lifetime (const dtkv_node_record_t *record)
{
    const dtkv_lifetime_t *lifetime = &record->lifetime;
    bool temporary = record->flags & DTKV_NODE_TEMPORARY;
    if (dtkv_lifetime_ends (lifetime) != temporary || lifetime->ttl_ms > DTKV_TTL_MS_MAX) {
        return false;
    }
    if (!temporary) {
        return lifetime->deadline_ms == 0 && !lifetime->attached;
    }
    if (lifetime->attached && !lifetime->owner) {
        return false;
    }
    return record->depth > 0 && (lifetime->ttl_ms || lifetime->deadline_ms == UINT64_MAX);
}

// Of locks only the contenders end.
static bool s_sound_flags (const dtkv_node_record_t *record)
{
    const uint32_t all = DTKV_NODE_DIRECTORY | DTKV_NODE_LOCK | DTKV_NODE_TEMPORARY;
    if ((record->flags & ~DTKV_NODE_DIRECTORY) == DTKV_NODE_TOPIC ||
        record->flags == (DTKV_NODE_TOPIC | DTKV_NODE_TEMPORARY)) {
        return record->depth > 0;
    }
    if (record->flags == DTKV_NODE_MOUNT ||
        record->flags == (DTKV_NODE_TEMPORARY | DTKV_NODE_ATTACHED)) {
        return true;
    }
    bool temporary = record->flags & DTKV_NODE_TEMPORARY;
    bool directory = record->flags & DTKV_NODE_DIRECTORY;
    bool lock = record->flags & DTKV_NODE_LOCK;
    return (record->flags & ~all) == 0 && (!lock || (temporary != directory && record->depth > 0));
}

bool dtkv_record_node_is_sound (const dtkv_node_record_t *record, uint64_t index_max)
{
    const bool directory = record->flags & DTKV_NODE_DIRECTORY;
    return record->sound && s_sound_flags (record) && s_sound_lifetime (record) &&
           record->value_bytes <= DTKV_VALUE_BYTES_CEILING &&
           (directory ? record->value_bytes == 0 : record->child_version == 0) &&
           record->create_index <= record->modify_index && record->modify_index <= index_max;
}

void dtkv_record_set_metadata (const dtkv_node_record_t *record, dtkv_node_t *node)
{
    node->create_index = record->create_index;
    node->modify_index = record->modify_index;
    node->version = record->version;
    node->create_ms = record->create_ms;
    node->modify_ms = record->modify_ms;
    node->writer = record->writer;
    if (record->flags & DTKV_NODE_DIRECTORY) {
        dtkv_node_directory (node)->child_version = record->child_version;
        dtkv_node_directory (node)->changed_index = record->modify_index;
    }
}

dtkv_node_t *dtkv_record_new_node (const dtkv_node_record_t *record, const uint8_t *name,
                                   size_t name_bytes, const uint8_t *value)
{
    const dtkv_lifetime_t *lifetime = &record->lifetime;
    dtkv_node_t *node =
        record->flags & DTKV_NODE_DIRECTORY
            ? dtkv_node_new_directory_for (name, name_bytes, lifetime)
            : dtkv_node_new_value_for (name, name_bytes, value, record->value_bytes, lifetime);
    node->flags |= record->flags & (DTKV_NODE_LOCK | DTKV_NODE_MOUNT | DTKV_NODE_TOPIC);
    dtkv_record_set_metadata (record, node);
    return node;
}
