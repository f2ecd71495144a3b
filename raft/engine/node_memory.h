// node_memory - how much memory a node has, and how it is divided (docs/reference/NODES.md,
// "Memory").

#ifndef NODE_MEMORY_H
#define NODE_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

// How much of the memory states may take when nobody says so: half of what histories leave. A node that
// is sent a whole state holds two for a moment, and what changes under a snapshot is there twice.
uint64_t node_memory_for_states (uint64_t found, uint64_t histories);

// How much the states and the snapshots that are held for backups may take together; 0 if `found` is.
uint64_t node_memory_ceiling (uint64_t found, uint64_t histories);

typedef enum { NODE_CONSOLE_NONE, NODE_CONSOLE_PLAIN, NODE_CONSOLE_TLS } node_console_t;

typedef struct {
    uint64_t found_bytes;   // From dt_resources_memory.
    uint64_t states_bytes;  // The setting memory-max; 0 if it is to be derived.
    uint64_t history_bytes; // The setting history-bytes-total.
    bool has_peers;         // The node has an endpoint for other nodes.
    node_console_t console; // Whether and how it serves the console.
    uint64_t clients_bytes; // What max-clients connections take.
} node_memory_options_t;

enum { NODE_HTTP_CONNECTIONS_MAX = 32768 };

// The sizes of the HTTP port's pools; all zeros without a console.
typedef struct {
    uint64_t connections;
    uint64_t waits;
    uint64_t keys;
    uint64_t body_bytes;
    uint64_t work_bytes;
    uint64_t answer_bytes;
    uint64_t extra_bytes; // What they take together, beyond their smallest sizes.
} node_http_pools_t;

// The sizes of the pools for the traffic of clients.
typedef struct {
    uint64_t connection_bytes;
    uint64_t request_bytes;
    uint64_t reply_bytes;
    uint64_t unfinished_bytes;
    node_http_pools_t http;
} node_pools_t;

typedef struct {
    uint64_t states_bytes; // The memory-max in force; 0 if there is no limit.
    node_pools_t pools;
    uint64_t total_bytes;   // What the process needs when all of its limits are reached at once.
    uint64_t fitting_bytes; // The highest memory-max with which that would fit; 0 if none would.
    uint64_t advised_bytes; // That, or the default if it is less than half of the default.
} node_memory_plan_t;

// Divide the memory. The pools shrink to fit, but memory-max never does, because a node may already
// hold that much data.
node_memory_plan_t node_memory_plan (const node_memory_options_t *options);

#endif // NODE_MEMORY_H
