#include "dtkv/dtd/dtd_backup_config.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/security/curve_key_read.h"

// The complaint does not repeat the text, which could be a secret key with a typing error.
static int s_add_recipient (dtd_backup_recipients_t *self, const char *text, node_complaint_t *why)
{
    if (self->count == BACKUP_RECIPIENTS_MAX) {
        return node_complain (why, "backup-encrypt-to: give at most %d keys",
                              BACKUP_RECIPIENTS_MAX);
    }
    curve_key_t *key = &self->keys[self->count++];
    backup_recipient_t trial;
    if (curve_key_read (key, text) || backup_key_seal (&(backup_key_t){0}, key, &trial) != 0) {
        return node_complain (why,
                              "backup-encrypt-to: key %zu is not a valid public key; give the 64 "
                              "hex digits that `dtctl key show FILE` prints",
                              self->count);
    }
    return 0;
}

static int s_read_recipients (dtd_backup_recipients_t *self, const char *text,
                              node_complaint_t *why)
{
    backup_cipher_init ();
    char *list = dt_strdup (text);
    int rc = 0;
    for (char *rest = *text ? list : NULL; rc == 0 && rest;) {
        rc = s_add_recipient (self, strsep (&rest, ","), why);
        rest = rest ? rest + strspn (rest, " ") : NULL;
    }
    free (list);
    return rc;
}

// Append the absolute form of a path whose last part may be missing, with a slash and a NUL.
// Returns 0 or an errno value.
static int s_resolve (const char *path, dt_buffer_t *resolved)
{
    char found[PATH_MAX];
    char *parent = dt_strdup (path), *name = dt_strdup (path);
    int error = 0;
    if (realpath (path, found)) {
        dt_buffer_printf (resolved, "%s/", found);
    } else if (errno == ENOENT && realpath (dirname (parent), found)) {
        dt_buffer_printf (resolved, "%s/%s/", strcmp (found, "/") ? found : "", basename (name));
    } else {
        error = errno;
    }
    dt_buffer_append (resolved, "", 1);
    free (parent);
    free (name);
    return error;
}

// Whether the directory, or else its parent, can be written to. Returns 0 or an errno value.
static int s_check_access (char *resolved)
{
    const bool is_writable = access (resolved, R_OK | W_OK | X_OK) == 0 ||
                             (errno == ENOENT && access (dirname (resolved), W_OK | X_OK) == 0);
    return is_writable ? 0 : errno;
}

int dtd_backup_config_check_directory (const node_config_t *config, node_complaint_t *why)
{
    if (!*config->backup_dir) {
        return 0;
    }
    dt_buffer_t backups = {0}, data = {0};
    int rc = 0;
    int error = s_resolve (config->backup_dir, &backups);
    if (error == 0 && s_resolve (config->data_dir, &data) == 0 &&
        strncmp ((char *) backups.data, (char *) data.data, data.bytes - 1) == 0) {
        rc = node_complain (why,
                            "backup-dir: %.200s is inside data-dir, so the backups would be lost "
                            "with the data; choose a directory on another disk",
                            config->backup_dir);
    }
    error = error ? error : s_check_access ((char *) backups.data);
    if (rc == 0 && error != 0) {
        (void) node_complain (why,
                              "backup-dir: cannot write to %.200s: %s; create the directory, and "
                              "let the node's user write to it",
                              config->backup_dir, strerror (error));
        rc = DT_ERR_IO;
    }
    dt_buffer_deinit (&backups);
    dt_buffer_deinit (&data);
    return rc;
}

int dtd_backup_config_read_keys (const node_config_t *config, dtd_backup_recipients_t *recipients,
                                 node_complaint_t *why)
{
    *recipients = (dtd_backup_recipients_t){0};
    return *config->backup_dir ? s_read_recipients (recipients, config->backup_encrypt_to, why) : 0;
}
