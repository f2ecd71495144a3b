// cross_world - stores and coordinators, between which a test delivers, drops and repeats the steps.
//
// Group 1 has the root. It mounts group 2 at `b` and group 3 at `c`, and group 2 mounts group 3 at `b.n`.

#ifndef CROSS_WORLD_H
#define CROSS_WORLD_H

#include "base/dt_by_id.h"
#include "dtkv/cluster/crossing/cross_coordinator.h"
#include "tests/dtkv/kv_request.h"

enum { CROSS_GROUPS = 3, CROSS_NODES = 2, CROSS_CALLS_MAX = 1000 };

typedef struct cross_world cross_world_t;

// A client's request. Each write has a sequence number in the session of its home.
typedef struct {
    uint16_t operation;
    dt_buffer_t body;
    uint32_t home;      // It follows MOVED,
    uint64_t sequence;  // and then gets a new number. 0: it has none yet.
    uint64_t client_id; // 0: each call has its own.
    uint64_t named;     // The session under which it is sent without a number; or 0.
    bool sessions_here; // It has that option. So has every call with `named`.
    uint64_t key;       // That its connection has proved; or 0. With one, only `named` counts.
    bool is_pending;
    uint64_t index; // Of the latest answer that a coordinator has given.
    int code;       // Of the latest answer, without its sign.
    dt_buffer_t reply;
    char text[256];
} cross_call_t;

// A step on its way to a group, or the reply on its way back.
typedef struct {
    uint32_t node, group;
    cross_heard_fn *fn; // NULL if nobody waits for the reply.
    void *argument;
    dt_buffer_t payload, reply;
    dtkv_cross_step_t step;
    protocol_reply_t head;
    bool is_applied;
} cross_message_t;

typedef struct {
    cross_world_t *world;
    uint32_t id;
    cross_port_t port;
    cross_routes_t routes;
    cross_coordinator_t *coordinator;
} cross_node_t;

struct cross_world {
    kv_fixture_t groups[CROSS_GROUPS + 1]; // By id.
    uint64_t sessions[CROSS_GROUPS + 1];
    cross_node_t nodes[CROSS_NODES + 1]; // By id. Node 0 looks for orphans, and never dies.
    cross_call_t calls[CROSS_CALLS_MAX];
    size_t calls_count;
    cross_message_t **messages;
    size_t count;
    uint64_t entries;   // How many steps have been applied.
    uint64_t postponed; // How many requests have had to be admitted as long ones.
    uint64_t lives;
    // Two leaders of each group take turns in the search for orphans, so that their steps can overlap.
    dt_by_id_t orphans[2];
    uint64_t searches;
    uint64_t sequence; // The latest of a call.
    int64_t now_ns;
    uint32_t silent;                     // The group of which the coordinators think so; or 0.
    bool renews;                         // Groups renew their figures when a coordinator asks.
    uint64_t renewing[CROSS_GROUPS + 1]; // The transaction that waits for that; or 0.
    // Told when a request takes effect, or is answered from the state. May be NULL.
    void (*on_effect) (cross_world_t *self, cross_call_t *call);
};

cross_world_t *cross_world_new (void);

// Checks the stores first.
void cross_world_destroy (cross_world_t **self_p);

// Make a request for group 1 from the text of kv_pack, and send it, or an old one, to a node.
cross_call_t *cross_world_call (cross_world_t *self, uint16_t operation, const char *body);
void cross_world_send (cross_world_t *self, uint32_t node, cross_call_t *call);

// The position of the oldest message with a step of this kind; `count` if there is none.
size_t cross_world_find (const cross_world_t *self, dtkv_cross_kind_t kind);

// Apply the step of a message, or hand its reply over.
void cross_world_deliver (cross_world_t *self, size_t at);

// The sender hears that the outcome is unknown. If `comes_later`, the step is still on its way.
void cross_world_lose (cross_world_t *self, size_t at, bool comes_later);

// Deliver messages, the oldest first, until a step of this kind is about to be applied; 0: until none is left.
void cross_world_run (cross_world_t *self, dtkv_cross_kind_t until);

// All three for a new request at node 1. Returns the code, and leaves the reply in group 1's fixture.
int cross_world_do (cross_world_t *self, uint16_t operation, const char *body);

// The node forgets everything, and starts again.
void cross_world_kill (cross_world_t *self, uint32_t node);

// A tick of the coordinators; and a round of the search for orphans.
void cross_world_tick (cross_world_t *self);
void cross_world_search (cross_world_t *self);

// Replace a group's store by one that is restored from its snapshot.
void cross_world_reload (cross_world_t *self, uint32_t group);

// Run, tick and search until no group has a hold.
void cross_world_settle (cross_world_t *self);

#endif // CROSS_WORLD_H
