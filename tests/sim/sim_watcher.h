// sim_watcher - simulated applications that watch: any path, depth, mode, start and filter, at any
// node. They lose connections and single pushes, are slow, go on elsewhere where they were, and
// judge everything they are told (tests/watch/watch_judge.h).

#ifndef SIM_WATCHER_H
#define SIM_WATCHER_H

#include "base/dt_random.h"
#include "tests/sim/sim_check.h"
#include "tests/sim/sim_port.h"

typedef struct sim_watchers sim_watchers_t;

enum { SIM_WATCHERS_MAX = 6, SIM_WATCHERS_NUMBERS = 40 };

typedef struct {
    uint64_t seed;
    sim_check_t *check;    // borrowed; its stores have a history
    uint32_t group;        // whom all requests are for
    uint32_t first_number; // SIM_WATCHERS_NUMBERS for each watcher: one for a connection
    uint32_t count;        // 0: nobody watches
    uint32_t names;        // different ones they watch
    bool mounts;           // Mount points come and go.
    int64_t pause_ns;      // at most, between what one does
} sim_watchers_options_t;

typedef struct {
    uint64_t streams;
    uint64_t watches; // added, again too
    uint64_t resumed; // of them, where an older stream had been
    uint64_t told;    // changes and nodes
    uint64_t lagged;  // watches that ended, or that could not go on where they were
    uint64_t lost;    // pushes
    uint64_t pieces;  // pushes that ended within an entry
} sim_watchers_counters_t;

// Whether anybody watches in a run, how many, and how long the nodes' history is: from a stream of
// random numbers of its own. Sets the store's history_bytes_max.
sim_watchers_options_t sim_watchers_draw (uint64_t seed, dtkv_store_options_t *store);

sim_watchers_t *sim_watchers_new (const sim_watchers_options_t *options);
void sim_watchers_destroy (sim_watchers_t **self_p);

// When one wants to act next.
int64_t sim_watchers_next_ns (const sim_watchers_t *self);

// Let those that are due act. ports: of the nodes 1, 2 ..; NULL: the node is down.
void sim_watchers_act (sim_watchers_t *self, int64_t now_ns, sim_port_t *const *ports,
                       uint32_t ports_count);

// A frame of replies to a client; those of strangers are ignored.
void sim_watchers_take (sim_watchers_t *self, int64_t now_ns, uint32_t client, const uint8_t *data,
                        size_t bytes);

// From now on they are prompt and lose nothing.
void sim_watchers_finish (sim_watchers_t *self);

// Everybody was told of every change there was.
bool sim_watchers_finished (const sim_watchers_t *self);

void sim_watchers_add_counters (const sim_watchers_t *self, sim_watchers_counters_t *totals);
void sim_watchers_print (const sim_watchers_counters_t *totals);

#endif // SIM_WATCHER_H
