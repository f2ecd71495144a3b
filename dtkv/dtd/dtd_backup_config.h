// dtd_backup_config - checks the settings of scheduled backups against the keys and the file system.

#ifndef DTD_BACKUP_CONFIG_H
#define DTD_BACKUP_CONFIG_H

#include "dtkv/backup/backup_cipher.h"
#include "dtkv/node/node_config.h"

// The public keys that backups are encrypted to.
typedef struct {
    curve_key_t keys[BACKUP_RECIPIENTS_MAX];
    size_t count; // 0: backups are not encrypted.
} dtd_backup_recipients_t;

// Both functions do nothing if backup-dir is not set, and explain a failure in *why.

// DT_ERR_USAGE: a key is not valid.
int dtd_backup_config_read_keys (const node_config_t *config, dtd_backup_recipients_t *recipients,
                                 node_complaint_t *why);

// Check that backups could be written. This changes no file, but may wait for the file system.
// DT_ERR_USAGE: the directory is inside data-dir. DT_ERR_IO: it cannot be used now.
int dtd_backup_config_check_directory (const node_config_t *config, node_complaint_t *why);

#endif // DTD_BACKUP_CONFIG_H
