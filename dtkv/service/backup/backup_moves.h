// backup_moves - finds the saved groups that a moving subtree has made inconsistent.
//
// A move switches a subtree over with one entry in the source, one in the target, and perhaps one in
// a third group that mounts the subtree. Snapshots from both sides of these entries lose or double
// the subtree. So each group is asked after all snapshots have been taken. If none has applied such
// an entry since its snapshot, the snapshots all show the mount points of one instant: the time of
// the first question. If none of them shows a switch in progress, each subtree is in one group.
//
// A move that is only copying needs no care. The source has the data, and the target hides its copy.

#ifndef BACKUP_MOVES_H
#define BACKUP_MOVES_H

#include "dtkv/service/backup/backup_manifest.h"
#include "dtkv/service/backup/backup_queue.h"
#include "transport/protocol/msgpack_cursor.h"

// The checks of one backup. The caller sets the first two fields, and leaves the others zero.
typedef struct {
    const backup_source_t *source;
    const cluster_catalog_t *catalog; // Names the members of the groups.

    uint32_t waited_ms; // For switches to end, in all checks together.
    backup_why_t why;   // Why the last check found a group due or failed; otherwise empty.
} backup_moves_t;

// Add the groups of `saved` that must be saved again to `due`. Those that cannot be asked are among
// them. The call waits while a switch is in progress, because a new snapshot would be no better.
// DT_ERR_CHANGE_BUSY: a switch did not end in time. DT_ERR_DENIED, DT_ERR_INTERRUPTED.
int backup_moves_check (backup_moves_t *self, backup_manifest_t *saved, backup_queue_t *due);

// Replies count indexes with the group's index offset, but snapshots count log positions. Returns a
// log position at which the group has certainly reached `index`. `status` is the body of a reply to
// subtree_status from any member, and `status_index` is the index of that reply.
uint64_t backup_moves_position (uint64_t index, msgpack_slice_t status, uint64_t status_index);

#endif // BACKUP_MOVES_H
