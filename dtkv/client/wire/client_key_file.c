#include "dtkv/client/wire/client_key_file.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "transport/security/key_file_posix.h"

void client_key_file_init (client_key_file_t *self, const char *path, bool cluster_keys_only)
{
    char directory[PATH_MAX];
    self->cluster_keys_only = cluster_keys_only;
    int bytes = *path && *path != '/' && getcwd (directory, sizeof directory)
                    ? snprintf (self->path, sizeof self->path, "%s/%s", directory, path)
                    : -1;
    if (bytes < 0 || bytes >= (int) sizeof self->path) {
        (void) snprintf (self->path, sizeof self->path, "%s", path);
    }
}

static client_key_change_t s_compare (const client_secret_t *before, const client_secret_t *now)
{
    if (curve_key_compare (&before->own.public_key, &now->own.public_key) != 0) {
        return CLIENT_KEY_NEW_CLIENT;
    }
    bool is_same = before->count == now->count;
    for (size_t i = 0; is_same && i < now->count; i++) {
        is_same = curve_key_compare (&before->cluster_keys[i], &now->cluster_keys[i]) == 0;
    }
    return is_same ? CLIENT_KEY_SAME : CLIENT_KEY_NEW_CLUSTER;
}

client_key_change_t client_key_file_read (const client_key_file_t *self, client_secret_t *secret,
                                          key_file_complaint_t *why)
{
    // A pipe gives its content once, and opening it again could block for ever.
    struct stat status;
    if (!*self->path || (stat (self->path, &status) == 0 && !S_ISREG (status.st_mode))) {
        return CLIENT_KEY_SAME;
    }
    key_file_t file;
    if (key_file_load (&file, self->path, KEY_FILE_CLIENT, why) != 0) {
        return CLIENT_KEY_UNUSABLE;
    }
    client_secret_t now;
    client_secret_take (&now, &file);
    if (self->cluster_keys_only) {
        now.own = secret->own;
    }
    client_key_change_t change = s_compare (secret, &now);
    *secret = now;
    curve_wipe (&now, sizeof now);
    key_file_wipe (&file);
    return change;
}
