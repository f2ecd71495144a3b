// backup_cut - makes a backup contain each transaction across groups wholly or not at all (docs/design/backups.md).
//
// A *cut* is an instant at which no such transaction is half applied. The nodes hold back new ones, the
// busy groups begin their snapshots, and the nodes resume. The snapshots are fetched afterwards.
//
// The pause only makes success likely. The proof is a question to each group, after the cut and after its
// snapshot has begun: it must hold no promised write, and must not have carried out a part since the earlier
// of the two. A transaction that was half applied at the cut would show as one or the other. If no group is
// busy, there is no pause, and the cut is the moment of the first question.

#ifndef BACKUP_CUT_H
#define BACKUP_CUT_H

#include "dtkv/service/backup/backup_manifest.h"
#include "dtkv/service/backup/backup_queue.h"

typedef struct {
    uint32_t id;          // First, for dt_sorted.h.
    bool is_busy;         // It has recently had such transactions.
    bool is_proven;       // The snapshot at `position` belongs to the cut.
    uint64_t position;    // In its log. The group had reached it at the cut.
    backup_begun_t begun; // In this round; all zero if there is none.
} backup_cut_group_t;

// The cuts of one backup. The caller sets the first two fields, and leaves the others zero.
typedef struct {
    const backup_source_t *source;
    const cluster_catalog_t *catalog; // Names the groups and their members.

    backup_cut_group_t *groups; // Owned, and ordered by id.
    size_t groups_count;
    bool is_made;
    uint32_t failures;    // Of attempts at a cut.
    uint32_t doubt_group; // One that had a transaction in doubt at the cut; or 0.
    backup_why_t cause;   // Of the last failure.
    backup_why_t why;     // Why the last check found no proof; otherwise empty.
} backup_cut_t;

void backup_cut_deinit (backup_cut_t *self);

// Call this before each round of saving. If a busy group is due, it tries to make a cut, and then makes all
// busy groups due. DT_ERR_DENIED, DT_ERR_INTERRUPTED; the check finds other failures.
int backup_cut_make (backup_cut_t *self, backup_queue_t *due, uint64_t wall_ms);

// The snapshot that this round has begun for a group; NULL if there is none, or it was discarded.
const backup_begun_t *backup_cut_snapshot (const backup_cut_t *self, uint32_t group);
void backup_cut_discard (backup_cut_t *self, uint32_t group);

// Look for the proof, and set `why` if there is none. If another round may help, add groups to `due`,
// unless that is NULL. Errors as above.
int backup_cut_check (backup_cut_t *self, const backup_manifest_t *saved, backup_queue_t *due);

#endif // BACKUP_CUT_H
