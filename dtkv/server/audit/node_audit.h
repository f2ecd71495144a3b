// node_audit - the file that says who changed what, for all groups of a node (setting audit-file).
//
// State machines hand their lines over (dtkv/core/ops/dtkv_audit.h), a thread writes them. Whatever the
// file lacks when the node ends is written at the next start, when the log is replayed; so a
// snapshot stands for a part of the log only once the lines of that part are on the disk.
//
// Machines wait for a disk that is slow, but not for one that fails or hangs: then lines are kept
// in memory up to a bound. The file says which ones are missing as soon as it takes some again.
//
// A file that is deleted, replaced or moved is created again without a signal.

#ifndef NODE_AUDIT_H
#define NODE_AUDIT_H

#include "base/dt_env.h"
#include "dtkv/core/ops/dtkv_audit.h"
#include "raft/engine/node.h"
#include "raft/machine/raft_side_effects.h"

typedef struct node_audit node_audit_t;

typedef struct {
    const char *path;
    const dt_env_t *env;   // borrowed
    uint32_t node_id;      //
    uint64_t directory_id; // of the data directory
} node_audit_options_t;

// Go on in the file, behind its last whole line, or begin one. Errors are logged with the remedy:
// DT_ERR_IO, DT_ERR_IN_USE, DT_ERR_FOREIGN (it is no audit file), DT_ERR_NEWER_FORMAT.
int node_audit_open (node_audit_t **self_p, const node_audit_options_t *options);

// Where the lines of a group go. It lives as long as this. Any thread.
dtkv_audit_t *node_audit_of_group (node_audit_t *self, uint32_t group_id);

// Take the line of an act that is not a log entry. It is synced at once, because no replay can write
// it again. False: the file fails at present, so the line may never reach it. Any thread.
bool node_audit_take_act (node_audit_t *self, const dtkv_act_t *act);

// What raft asks before it applies more, and before a snapshot counts.
raft_side_effects_t node_audit_side_effects (node_audit_t *self);

// Somebody has moved the file away: go on in a new one. Any thread.
void node_audit_reopen (node_audit_t *self);

// How things are. Any thread. Accepts NULL: nothing is amiss.
node_audit_state_t node_audit_state (node_audit_t *self);

// Write what is left and end. What a disk does not take in five seconds the next start writes.
// Machines do not exist any more. Accepts NULL.
void node_audit_close (node_audit_t **self_p);

#endif // NODE_AUDIT_H
