// raft_measures - how long the groups of a node wait for disks and for other nodes. All of them add;
// any thread reads meanwhile.

#ifndef RAFT_MEASURES_H
#define RAFT_MEASURES_H

#include <stdatomic.h>

#include "base/dt_histogram.h"
#include "raft/group/raft_wall_watch.h"
#include "transport/security/plain_access.h"

enum { RAFT_MEASURES_PEERS = 32 }; // other nodes that are told apart; those that come later are not

typedef struct {
    uint32_t node;
    dt_histogram_t trips;
} raft_trips_t;

enum { RAFT_SETTING_ALARMS_MAX = 8 };

enum { RAFT_ALARMED_MAX = 16 };

// The ids of groups with a snapshot alarm, as far as they fit. A free place holds 0.
typedef struct {
    atomic_uint ids[RAFT_ALARMED_MAX];
} raft_alarmed_t;

typedef struct {
    dt_histogram_t log_writes; // durable writes of logs
    dt_histogram_t commits;    // from the begin of a batch of writes until a quorum's disks had it
    _Atomic (raft_trips_t *) peers[RAFT_MEASURES_PEERS]; // owned; how long leaders here waited for
                                                         // a node's answer to a heartbeat
    // The keeper sets this while no node answers its questions about the access rules.
    atomic_bool rules_stale;
    atomic_uint snapshot_alarms; // Groups, hidden ones too, whose last snapshot was rejected.
    raft_alarmed_t alarmed;      // Which groups these are.
    raft_wall_watch_t *wall;     // Borrowed from the node.
    // The static names of the node's settings that it cannot follow at present. Other places are NULL.
    _Atomic (const char *) setting_alarms[RAFT_SETTING_ALARMS_MAX];
    _Atomic (const char *) api_endpoint; // Borrowed; NULL until the port of zmq-api is open.
    const plain_access_t *plain;         // Borrowed; NULL unless the node started with allow-plain.
} raft_measures_t;                       // all zero: empty

void raft_measures_deinit (raft_measures_t *self);

// Put `id` into the first place that holds `old_id`, if there is one.
void raft_alarmed_replace (raft_alarmed_t *self, uint32_t old_id, uint32_t id);

// A node answered.
void raft_measures_add_trip (raft_measures_t *self, uint32_t node, uint64_t took_ns);

#endif // RAFT_MEASURES_H
