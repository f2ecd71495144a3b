// node_threads - how many threads of which kind a node has: by its settings, processors and groups.
// Pure.

#ifndef NODE_THREADS_H
#define NODE_THREADS_H

#include <stddef.h>
#include <stdint.h>

#include "raft/engine/node_config.h"

typedef struct {
    bool spread;   // a thread for each of network, raft, disk and state machines; else:
    size_t lanes;  // threads with all actors of their groups. If these are several, one more talks
                   // with other nodes
    size_t fronts; // net actors, each with its clients. Several have a thread each
    bool own;      // they may carry plain connections of clients themselves
    int clients;   // of libzmq, for clients' connections,
    int nodes; // and for those with other nodes: a thousand clients that connect keep theirs busy
               // for seconds, and heartbeats must not wait behind them
    bool has_apps; // Each lane has one more thread, for the application's state machines.
    uint64_t spare_descriptors; // For files and connections; 0 if not known.
} node_threads_t;

// Whether the application's state machines get threads of their own.
bool node_threads_has_apps (const node_config_t *config);

// groups: that the node begins with.
node_threads_t node_threads (const node_config_t *config, size_t processors, size_t groups);

// The same for a process that can open only so many more descriptors. If the threads would take more
// than half of them, the node acts as if it had fewer processors. What the settings demand stays.
node_threads_t node_threads_within (const node_config_t *config, size_t processors, size_t groups,
                                    uint64_t descriptors);

// The descriptors that the threads hold from start to stop. Without them, libzmq and czmq abort.
uint64_t node_threads_descriptors_least (const node_threads_t *self);

// The threads of libzmq for clients and for nodes, a bit for each.
uint64_t node_threads_of_clients (const node_threads_t *self);
uint64_t node_threads_of_nodes (const node_threads_t *self);

// Files that each lane may have open at a time on one disk, in the usual case.
unsigned node_threads_files (size_t lanes);

// Files that each lane keeps open although they are idle.
unsigned node_threads_idle_files (const node_threads_t *self);

// Descriptors that several lanes may need more than one does.
uint64_t node_threads_descriptors (const node_threads_t *self);

#endif // NODE_THREADS_H
