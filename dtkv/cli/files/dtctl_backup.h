// dtctl_backup - the commands that read a backup, which `backup` and `snapshot` share.
//
// `action` names the command in messages. `name` is a directory, or with `is_file` a snapshot file.
// The calls return 0, or an exit code after complaining.

#ifndef DTCTL_BACKUP_H
#define DTCTL_BACKUP_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/service/backup/backup_reader.h"

// Make an env whose errors and warnings are printed as the messages of a command.
void dtctl_backup_env (dt_env_t *env, const char *action);

// The exit code for a result of dtkv/service/backup. An exit code stays as it is.
int dtctl_backup_exit_of (int rc);

// Open a backup with the key that --decrypt-with names. `env` must outlive the reader.
int dtctl_backup_open (dtctl_t *self, const char *name, bool is_file, const dt_env_t *env,
                       backup_reader_t **reader_p);

int dtctl_backup_verify (dtctl_t *self, const char *action, const char *name, bool is_file);

// `path` NULL: restore the tree of every group.
int dtctl_backup_restore (dtctl_t *self, const char *action, const char *name, bool is_file,
                          const char *path);

#endif // DTCTL_BACKUP_H
