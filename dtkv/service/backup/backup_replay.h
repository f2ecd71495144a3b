// backup_replay - brings one group of a backup forward by its shipped log, and writes it into a new backup.
//
// The calls return 0 or a DT_ERR_* code, and log their failures. DT_ERR_UNSUPPORTED, which is not logged:
// the group runs the state machine of an application.

#ifndef BACKUP_REPLAY_H
#define BACKUP_REPLAY_H

#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_log.h"
#include "dtkv/service/backup/backup_reader.h"

// All of this is borrowed.
typedef struct {
    backup_reader_t *base;
    const backup_log_t *log; // Unlocked, and narrowed to the moment.
    backup_moment_t *moment;
    const dt_env_t *env;
    bool (*is_interrupted) (void); // May be NULL.
} backup_replay_t;

// Show the moment all that the log has of a group.
int backup_replay_study (const backup_replay_t *self, const backup_log_group_t *group);

// Takes a group's state, and the wall time of its last entry.
typedef void (backup_visit_fn) (void *context, const dtkv_store_t *store, uint64_t wall_ms);

// Show `visit` the group at the end of the log, which need not be narrowed. If the log is damaged, that
// is the state before the damage.
int backup_replay_visit (const backup_replay_t *self, const backup_log_group_t *group,
                         backup_visit_fn *visit, void *context);

// Write the group's files into a draft, as the group was at the moment. Unless the moment has studied the
// group, the group must be the only one. `key` may be NULL. *written stays empty if the group had no
// entries yet; the caller deinits it in any case.
int backup_replay_write (const backup_replay_t *self, const backup_log_group_t *group,
                         const backup_dir_t *dir, const backup_key_t *key, backup_group_t *written);

#endif // BACKUP_REPLAY_H
