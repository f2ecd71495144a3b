// sim_topics - one run of a cluster whose clients use topics.
//
// The nodes, the faults and the checks of Raft are those of sim_cluster. Each message has a serial
// number, from which its bytes follow. Clients repeat a write under their session until they know
// its outcome, so in the end every offset is accounted for. docs/SIMULATOR.md lists the checks.

#ifndef SIM_TOPICS_H
#define SIM_TOPICS_H

#include "tests/sim/sim_cluster_internal.h"
#include "tests/sim/sim_topic_disk.h"
#include "transport/protocol/protocol_operation.h"

// The paths of the topics.
typedef enum {
    SIM_TOPICS_TRIMMED, // Only a trim deletes its messages.
    SIM_TOPICS_LIMITED, // Its retention changes.
    SIM_TOPICS_REMOVED, // Likewise, and it is removed and added again.
    SIM_TOPICS_PATHS,
} sim_topics_path_t;

enum { SIM_TOPICS_CLIENTS = 5, SIM_TOPICS_MAX = 256, SIM_TOPICS_MESSAGES_MAX = 32768 };

typedef struct {
    sim_cluster_totals_t cluster;
    uint64_t acknowledged, refused, read; // Messages.
    uint64_t damages;                     // Done to message files.
    uint64_t pieces;                      // Of message files, sent between nodes.
    uint64_t inspections;                 // Of disks after a power cut.
} sim_topics_totals_t;

// One topic, from its creation to its removal.
typedef struct {
    uint64_t id;
    uint64_t end;        // The highest one that a client was told.
    uint64_t trimmed;    // The highest offset that a trim has asked for.
    uint64_t kept_from;  // Some replica has dropped the files before this offset.
    dt_buffer_t serials; // A uint32_t for each offset; 0 if it is not known yet.
    uint64_t positions[SIM_TOPICS_CLIENTS]; // Each client's, as it was acknowledged last.
} sim_topic_t;

typedef struct {
    const sim_topic_t *topic; // Where it was acknowledged or read; NULL if it was not.
    uint64_t time_ms;         // 0 until it has been read.
    bool is_refused;
} sim_message_t;

typedef struct {
    protocol_request_t request; // Its operation is 0 if the client is idle.
    uint32_t node;              // The only node to ask, or 0.
    sim_topics_path_t path;
    sim_topic_t *topic;     // The newest that was known at the path when the call began.
    uint64_t end;           // Its end at that time.
    uint32_t serial, count; // The messages that it publishes.
    bool must_fail;         // It is a transaction with a false condition or a failing operation.
    protocol_start_t start; // Of a read.
    uint64_t number;        // Likewise; or the position that a transaction sets.
} sim_topics_call_t;

typedef struct {
    sim_topics_call_t call;
    dt_buffer_t body; // Of the call.
    uint64_t session, seq;
    uint64_t read_to; // The offset after its last read.
    int64_t next_ns;  // Of its next attempt or call.
} sim_topics_client_t;

typedef struct {
    sim_cluster_t *cluster;
    sim_cluster_director_t director;
    sim_topics_totals_t *totals;
    dt_random_t random;
    sim_topics_client_t clients[SIM_TOPICS_CLIENTS];
    int64_t pause_ns;      // Between a client's calls, at most.
    uint64_t attempts;     // So far.
    uint64_t transactions; // That have succeeded. Each increments one key.
    sim_topic_t topics[SIM_TOPICS_MAX];
    size_t topics_count;
    sim_topic_t *newest[SIM_TOPICS_PATHS];
    sim_message_t messages[SIM_TOPICS_MESSAGES_MAX]; // By serial number, from 1.
    uint32_t serial;                                 // The last one in use.

    uint32_t victim;                            // The node whose files get damaged, or 0.
    int64_t damage_ns;                          // When that happens next.
    dt_buffer_t damaged;                        // The topic_file_id_t of those files.
    uint64_t inspect_at[SIM_CLUSTER_NODES_MAX]; // A disk is next inspected after so many changes.
    bool was_full[SIM_CLUSTER_NODES_MAX];
} sim_topics_t;

#define sim_topics_fail(self, ...) sim_check_fail ((self)->cluster->groups[0].check, __VA_ARGS__)

static inline uint64_t sim_topics_below (sim_topics_t *self, uint64_t limit)
{
    return dt_random_below (&self->random, limit);
}

static inline const char *sim_topics_name (sim_topics_path_t path)
{
    static const char *const names[] = {"trimmed", "limited", "removed"};
    return names[path];
}

// Run a seed: see sim_program_t. `totals` is a sim_topics_totals_t.
void sim_topics_run (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                     sim_result_t *result);

// --- sim_topics_client.c

// Give an idle client a call. The caller sets its operation and path, and what a read needs.
void sim_topics_begin (sim_topics_t *self, sim_topics_client_t *client, sim_topics_call_t call);

// Send the client's call again, or a new one while there are faults.
void sim_topics_act (sim_topics_t *self, sim_topics_client_t *client);
void sim_topics_take (sim_topics_t *self, const protocol_reply_t *reply);

// --- sim_topics_judge.c

// Find a topic, or add it.
sim_topic_t *sim_topics_get (sim_topics_t *self, uint64_t id);
void sim_topics_write_message (uint32_t serial, dt_buffer_t *out);

// Check the final reply to a client's call.
void sim_topics_judge (sim_topics_t *self, sim_topics_client_t *client,
                       const protocol_reply_t *reply);

// When all clients are idle: each offset has an acknowledged message.
void sim_topics_judge_gaps (sim_topics_t *self);

#endif // SIM_TOPICS_H
