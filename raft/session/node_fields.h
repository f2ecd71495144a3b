// node_fields - the metadata of a key or directory, as snapshots and digests have it.

#ifndef NODE_FIELDS_H
#define NODE_FIELDS_H

#include <stdint.h>

enum {
    DTKV_NODE_DIRECTORY = 1,
    DTKV_NODE_LOCK = 2,
    DTKV_NODE_TEMPORARY = 4,
    DTKV_NODE_MOUNT = 8,     // a value that says where the subtree lives (dtkv_mounts.h)
    DTKV_NODE_ATTACHED = 16, // a temporary value that others than its owner may change, too
    DTKV_NODE_TOPIC =
        32, // A topic, a node inside one, or a count of partitions (dtkv_topic_nodes.h).
};

// How long a node lives. All 0: for ever.
typedef struct {
    uint64_t owner;       // session whose end is the node's; 0: none
    uint64_t ttl_ms;      // 0: as long as the owner
    uint64_t deadline_ms; // cluster time at which it expires; UINT64_MAX with ttl 0
    bool attached;        // a value that ends with its owner, but is everybody's to change
} dtkv_lifetime_t;

// The fixed part of a node's record.
typedef struct {
    bool sound;          // the bytes that hold nothing are 0
    bool is_wall_marked; // They hold the mark of dtkv_record_mark_wall instead.
    uint8_t flags;
    uint16_t depth; // 0: the root
    uint16_t name_bytes;
    uint32_t value_bytes;
    uint64_t create_index;
    uint64_t modify_index;
    uint64_t version;
    uint64_t child_version;
    uint64_t create_ms;
    uint64_t modify_ms;
    uint64_t writer;
    dtkv_lifetime_t lifetime;
} dtkv_node_record_t;

#endif // NODE_FIELDS_H
