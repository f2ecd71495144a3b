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

// Read the keys, and check that backups could be written. This changes no file, and does nothing if
// backup-dir is not set. *why explains a failure. DT_ERR_USAGE: a setting is wrong. DT_ERR_IO: the
// directory cannot be used now.
int dtd_backup_config_check (const node_config_t *config, dtd_backup_recipients_t *recipients,
                             node_complaint_t *why);

#endif // DTD_BACKUP_CONFIG_H
