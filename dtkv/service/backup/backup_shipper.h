// backup_shipper - when a node's schedule ships the log of its newest backup.
//
// It has no thread of its own. The schedule's thread calls it whenever that would wait.

#ifndef BACKUP_SHIPPER_H
#define BACKUP_SHIPPER_H

#include "dtkv/service/backup/backup_disk.h"
#include "dtkv/service/backup/backup_schedule.h"
#include "dtkv/service/backup/backup_ship.h"
#include "dtkv/service/backup/backup_space.h"
#include "dtkv/service/backup/backup_uploader.h"

// Times are in ms on the monotonic clock, unless they say otherwise.
// NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): the fields are grouped by topic.
typedef struct {
    const backup_schedule_options_t *options; // Borrowed.
    const backup_store_t *store;              // Borrowed.
    backup_disk_t *disk;                      // Borrowed.
    backup_uploader_t *uploader;              // Borrowed.
    backup_ship_t ship;
    char base[BACKUP_STORE_NAME_BYTES + 8]; // The backup that is followed; empty before the first.
    bool is_in_round;
    int64_t due_ms;    // Of the next round.
    uint32_t failures; // Of the latest rounds,
    uint32_t gaps;     // and how many of those in a row have found a gap.
    bool has_logged;   // Why they fail.

    backup_space_t space;
    bool has_measured;                      // Since the last removal: the logs took this much,
    uint64_t measured_bytes, written_bytes; // when the ship had written so much.

    bool needs_base;       // The log cannot be continued.
    int64_t base_ms;       // A backup is not taken early before this time,
    int64_t base_pause_ms; // and the next one not for so long.

    // Any thread may read these.
    _Atomic int64_t behind_ms; // From this time on, the log counts as behind; INT64_MAX: never.
    _Atomic uint64_t reach_ms; // The wall time up to which it has all writes; 0 if not known.
} backup_shipper_t;

void backup_shipper_init (backup_shipper_t *self, const backup_schedule_options_t *options,
                          backup_disk_t *disk, backup_uploader_t *uploader);
void backup_shipper_deinit (backup_shipper_t *self);

// Turn to the store's newest backup. The log of the one before is first brought up to the present.
void backup_shipper_follow (backup_shipper_t *self);

// Do a round if one is due. Returns when the next round is due.
int64_t backup_shipper_tend (backup_shipper_t *self);

// The same for backup_upload_t. The context is the shipper.
void backup_shipper_keep_up (void *shipper);

// Do a last round, after which the log has all writes. DT_ERR_GAP: only a new backup can have them.
int backup_shipper_finish (backup_shipper_t *self, backup_why_t *why);

// Whether a backup should be taken now, because the log has a gap.
bool backup_shipper_wants_base (const backup_shipper_t *self);

// Any thread.
bool backup_shipper_is_behind (const backup_shipper_t *self);

#endif // BACKUP_SHIPPER_H
