// raft_change - a configuration as administrators write it (transport/protocol/protocol_admin.h),
// and as they are told of it.

#ifndef RAFT_CHANGE_H
#define RAFT_CHANGE_H

#include "raft/core/raft_core.h"
#include "transport/peer/peer_book.h"
#include "transport/protocol/protocol_admin.h"

// The body of prepare or group_add.
typedef struct {
    raft_config_t config;     // voters, observers and where they are
    uint32_t flags;           // PROTOCOL_CHANGE_*, PROTOCOL_GROUP_CHECK
    msgpack_slice_t settings; // group_add: for protocol_settings_read; borrowed; may be empty
    uint64_t index;           // prepare: of the configuration it was made from; 0: whichever.
                              // group_add with RETURN: the term of the group's leader; 0: none
    raft_node_id_t successor; // prepare: an observer that is to take the place of another one,
    raft_node_id_t succeeds;  // this; 0: none is
} raft_plan_t;

// Read such a body. NULL, or why it cannot be one (static text).
const char *raft_change_read (msgpack_slice_t body, raft_plan_t *plan);

// Append one that names the voters, observers, places and settings of a configuration.
void raft_change_write (dt_buffer_t *body, const raft_config_t *config, uint32_t flags,
                        uint64_t index);

// Whether each of its nodes can be reached by the others: NULL, or what is wrong (static text).
// now: the one in force, whose addresses may stay as they are; NULL: there is none.
const char *raft_change_judge (const raft_config_t *config, const raft_config_t *now);

// Whether a node that is new, or moves, has an address of its own: NULL, or what is wrong (static
// text). core: of the leader, which knows who lives; elsewhere nobody is found to live.
// A member that stays where the book has it does not move.
const char *raft_change_judge_places (const raft_config_t *config, const raft_core_t *core,
                                      peer_book_t *book);

// Append config_get's reply: the configuration in force, what the core knows of its members, and
// its settings where these are a node's presets.
// The members' addresses are resolved through the book, which may be NULL.
void raft_change_tell (dt_buffer_t *body, const raft_core_t *core, const group_settings_t *presets,
                       peer_book_t *book);

#endif // RAFT_CHANGE_H
