// sim_generator - draws requests of every operation of the protocol.
//
// It is pure: it knows only its seed and the replies that it is shown. From these it learns facts, such
// as a key that exists or the token of a lock, so that most requests succeed. Each seed turns a random
// subset of the features and of their operations on. sim_generator_rules.c says what a request of each
// operation looks like.

#ifndef SIM_GENERATOR_H
#define SIM_GENERATOR_H

#include "raft/session/dtkv_limits.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/protocol/protocol_request.h"

enum { SIM_USERS_MAX = 8, SIM_GROUPS_MAX = 8 };

// The directory that is mounted and unmounted, and the group that has it as well.
#define SIM_MOUNT_PATH "tenants.acme"
enum { SIM_MOUNT_GROUP = 2 };

typedef enum {
    SIM_FEATURE_KEYS,
    SIM_FEATURE_TEMPORARY,
    SIM_FEATURE_LOCKS,
    SIM_FEATURE_TRANSACTIONS,
    SIM_FEATURE_HISTORY,
    SIM_FEATURE_VERSIONS,
    SIM_FEATURE_QUOTAS,
    SIM_FEATURE_RULES,
    SIM_FEATURE_TOPICS,
    SIM_FEATURE_QUEUES,
    SIM_FEATURE_TIMERS,
    SIM_FEATURE_PRODUCERS,
    SIM_FEATURE_FEEDS,
    SIM_FEATURE_MOUNTS,
    SIM_FEATURE_MOVES, // This and the following features need whole nodes.
    SIM_FEATURE_WATCHES,
    SIM_FEATURE_NODES,
    SIM_FEATURE_UNSERVED, // Simulated nodes lack what serves these operations, and refuse them.
    SIM_FEATURE_OPERATOR, // The operator of the cluster sends these, not the generator.
} sim_feature_t;

// What a request is about, and what its success teaches. The generator owns the texts.
typedef struct {
    const char *path; // NULL if there is none.
    const char *name; // Of a timer or a producer; NULL if there is none.
    uint32_t user;    // Who sends the request.
    uint32_t group;   // Where it goes. The sender changes this when it follows MOVED.
    uint32_t holder;  // The group whose mount point at exactly `path` has led there; or 0.
    uint32_t node;    // The node that it must go to, or that has answered; 0: any.
    uint64_t index;   // Of the reply.
    uint64_t a, b;    // Tokens, offsets and ids.
} sim_fact_t;

// Start with all zero, and free `body` in the end.
typedef struct {
    uint32_t operation;
    dt_buffer_t body;
    sim_fact_t about;
    const char *first_path; // A request with several paths has the last one in `about`.
    bool is_pinned;         // It is meant for its group, and does not follow MOVED.
    const char *lesson;     // Private: the end of its rule.
    sim_fact_t *source;     // Private: the fact that it was made from; or NULL.
} sim_request_t;

typedef struct {
    uint64_t seed;
    dtkv_limits_t limits;
    uint32_t groups;    // They have the ids from 1 on.
    bool is_store_only; // Draw only what a store answers by itself.
} sim_generator_options_t;

typedef struct sim_generator sim_generator_t;

sim_generator_t *sim_generator_new (const sim_generator_options_t *options);
void sim_generator_destroy (sim_generator_t **self_p);

// Whether this seed has turned the feature on.
bool sim_generator_has (const sim_generator_t *self, sim_feature_t feature);

// The feature to which an operation belongs.
sim_feature_t sim_generator_feature (uint32_t operation);

// What a user's connection proves. User 0 and those from 4 on are the local administrator.
uint64_t sim_generator_who (uint32_t user);

// Replace a request by the next one of a user.
void sim_generator_draw (sim_generator_t *self, uint32_t user, sim_request_t *request);

// Replace a request by one that follows the given rule. The texts of `about` are copied.
void sim_generator_compose (sim_generator_t *self, uint32_t operation, sim_fact_t about,
                            const char *rule, sim_request_t *request);

// The request as it is sent to its present group. A write gets the next number of the user's session
// there, so call this once for each group, and repeat the result.
protocol_request_t sim_generator_address (sim_generator_t *self, const sim_request_t *request);

// Learn from the final reply. Returns whether the request has succeeded.
bool sim_generator_learn (sim_generator_t *self, const sim_request_t *request,
                          const protocol_reply_t *reply);

// A directory or a topic that was seen lately; NULL if there is none.
const sim_fact_t *sim_generator_subtree (sim_generator_t *self);

#endif // SIM_GENERATOR_H
