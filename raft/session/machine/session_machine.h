// session_machine - gives a state machine of an application what clients rely on in every group.
//
// It stands between raft and a machine that does not speak the protocol: it unpacks the operations
// `command` and `query`, keeps sessions, so that a command sent twice is carried out once, and
// packs snapshots of both.

#ifndef SESSION_MACHINE_H
#define SESSION_MACHINE_H

#include "base/dt_env.h"
#include "raft/session/machine/rules_board.h"
#include "raft/session/session_state.h"
#include "raft/machine/dt_machine_disk.h"
#include "raft/machine/raft_disk.h"
#include "storage/snapshot/snapshot_check.h"
#include "storage/storage_identity.h"
#include "storage/vfs/vfs.h"

enum { SESSION_MACHINE_NAME_BYTES_MAX = 63 };

// Wrap a machine; both belong to the caller as one. Its name stands in snapshots: another machine
// does not restore them. It sets the options' `command` itself.
dt_machine_t *session_machine_new (dt_machine_t *inner, const char *name,
                                   const session_options_t *options);

// Where a machine on disk has its directory, and whose it is.
typedef struct {
    vfs_t *vfs;          // Borrowed. It is used on the machine's thread.
    const char *root;    // The absolute path of the vfs. Copied.
    const char *parent;  // The directory is made in this one, relative to the root. Copied.
    const dt_env_t *env; // Borrowed.
    storage_identity_t identity;
} session_location_t;

// The wrapped machine is on disk. It must then be located, and opened by session_machine_disk_ops.
void session_machine_use_disk (dt_machine_t *machine, const dt_machine_disk_t *hooks);
void session_machine_locate (dt_machine_t *machine, const session_location_t *location);
extern const raft_disk_ops_t session_machine_disk_ops;

// Whether a machine was made by session_machine_new.
bool session_machine_is (const dt_machine_t *machine);

// The name that it was made with. NULL for another kind of machine.
const char *session_machine_name (const dt_machine_t *machine);

// Checks the frames and the sessions of such a machine's snapshot. It skips the application's own bytes
// and the digest, because dt_machine_ops_t can read a snapshot only into the machine's state.
snapshot_check_new_fn session_machine_check_new;

// By how much revivals have raised the index. 0 for another kind of machine.
uint64_t session_machine_index_offset (const dt_machine_t *machine);

// Tell it the group's time, for the reads to come. False: it is another kind of machine.
bool session_machine_tell_time (dt_machine_t *machine, uint64_t cluster_ms);

// Follow the access rules of the node, and tell it of those that the group has.
void session_machine_heed (dt_machine_t *machine, rules_board_t *board);

// Tell it who asks the next query (transport_message_t.who). False: it is another kind of machine.
bool session_machine_tell_who (dt_machine_t *machine, uint64_t who);

// As session_state_tell_level. It does nothing to another kind of machine.
void session_machine_tell_level (dt_machine_t *machine, uint32_t level);

// The same for session_state_tell_sessions_max.
void session_machine_tell_sessions_max (dt_machine_t *machine, uint32_t sessions_max);

// As session_state_orphans. 0 for another kind of machine.
uint32_t session_machine_orphans (dt_machine_t *machine, uint64_t *session_ids, uint32_t count_max);

// Why the request answered last was refused, as session_state_refusal says it. NULL: as above.
const dt_buffer_t *session_machine_why (const dt_machine_t *machine);

#endif // SESSION_MACHINE_H
