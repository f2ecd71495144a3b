// node_machine - the state machine of a group: the application's, if it named one, else DtKV.

#ifndef NODE_MACHINE_H
#define NODE_MACHINE_H

#include "raft/machine/dtkv_watch_pool.h"
#include "raft/session/machine/rules_board.h"
#include "raft/session/machine/session_machine.h"
#include "raft/engine/node_config.h"
#include "raft/group/raft_memory.h"
#include "raft/machine/raft_machine_actor.h"
#include "transport/protocol/protocol_hello.h"

// What machines of a node have together, and its own part of that.
typedef struct {
    raft_memory_t *memory; // what states take is counted there
    rules_board_t *rules;  // of who may do what
    dtkv_watch_pool_t *watches; // The memory for watches; may be NULL.
    struct node_store *store;   // It hears what the machine does; may be NULL.
} node_machine_shares_t;

// Are the application's machines sound? DT_ERR_USAGE: *why says what is wrong.
int node_machines_check (const dt_server_machine_t *machines, size_t count, node_complaint_t *why);

// Make the machine of a group, empty: that which its settings (NULL: none) name, or if there is none
// of this name, or they name none, that of its id. Belongs to the caller. The shares are for all
// that are to serve; NULL: this one is not. Returns NULL, and logs why, if the application's is incomplete.
dt_machine_t *node_machine_new (const node_config_t *config, uint32_t group_id,
                                const group_settings_t *settings, const dt_env_t *env,
                                const node_machine_shares_t *shares);

// Tell a new machine where its files are; the root may be relative. False if it is NULL or not on disk.
bool node_machine_locate (dt_machine_t *machine, session_location_t location);

// What raft has to say to machines made here. One of the application's that speaks the protocol
// itself has no use for it.
extern const raft_machine_talk_t node_machine_talk;

// Why there is no machine for such settings (static text); NULL: there is one.
const char *node_machine_lack (const node_config_t *config, const group_settings_t *settings);

// Whether the group gets none of the application's machines. `settings` may be NULL.
bool node_machine_is_tree (const node_config_t *config, uint32_t group_id,
                           const group_settings_t *settings);

// Why a group cannot be hosted, if it needs a tree and the library has none (static text); or NULL.
// `settings` may be NULL. node_machine_new must not be called for such a group.
const char *node_machine_lack_tree (const node_config_t *config, uint32_t group_id,
                                    const group_settings_t *settings);

// The limits that machines of the node have, for hello.
void node_machine_limits (const node_config_t *config, protocol_limits_t *told);

#endif // NODE_MACHINE_H
