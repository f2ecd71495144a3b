// dtd_backup - runs the schedule of backups for a node, with the node's settings and node calls,
// and restores what a schedule has written.

#ifndef DTD_BACKUP_H
#define DTD_BACKUP_H

#include "dtkv/service/backup/backup_schedule.h"
#include "raft/engine/node.h"

typedef struct dtd_backup dtd_backup_t;

// The public keys that backups are encrypted to.
typedef struct {
    curve_key_t keys[BACKUP_RECIPIENTS_MAX];
    size_t count; // 0: backups are not encrypted.
} dtd_backup_recipients_t;

// These two do nothing if backup-dir is not set. DT_ERR_USAGE: *why says what is wrong.
int dtd_backup_config_read_keys (const node_config_t *config, dtd_backup_recipients_t *recipients,
                                 node_complaint_t *why);
int dtd_backup_config_check_directory (const node_config_t *config, node_complaint_t *why);

// Start the schedule, whose keys have been read. The node, config and env are borrowed until
// dtd_backup_stop succeeds. DT_ERR_BUSY, which is logged: there is no thread for it.
int dtd_backup_start (dtd_backup_t **self_p, const node_config_t *config,
                      const dtd_backup_recipients_t *recipients, node_t *node, const dt_env_t *env);

// Any thread. It waits for no disk.
backup_schedule_state_t dtd_backup_state (const dtd_backup_t *self);

// Give up a backup that is in progress, ship the last writes, and end the thread. Accepts NULL. The
// node must be stopped next, and is not used afterwards. DT_ERR_TIMEOUT: the thread is stuck in the file system and still has the
// config and the env, so the process must end without freeing them.
int dtd_backup_stop (dtd_backup_t **self_p);

// As node_restore, but `backup` may also be a backup-dir, and config->restore_until_ms counts.
int dtd_backup_restore (const node_config_t *config, const char *backup, bool salvage,
                        const dt_env_t *env);

#endif // DTD_BACKUP_H
