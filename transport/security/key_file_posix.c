#include "transport/security/key_file_posix.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "transport/security/curve_zmq.h"

// Read to the end, or to one byte more than a file may have. 0 or an errno value.
static int s_read (int fd, uint8_t *data, size_t room, size_t *bytes)
{
    *bytes = 0;
    while (*bytes < room) {
        ssize_t got = read (fd, data + *bytes, room - *bytes);
        if (got < 0 && errno != EINTR) {
            return errno;
        }
        if (got == 0) {
            return 0;
        }
        *bytes += got > 0 ? (size_t) got : 0;
    }
    return 0;
}

// Who owns a file answers for its group, too: a key that belongs to root and a node's group is
// read by that node, and is well kept.
static bool s_is_open_to_others (const struct stat *file)
{
    mode_t others = S_IRWXO | (file->st_uid == geteuid () ? S_IRWXG : 0);
    return S_ISREG (file->st_mode) && (file->st_mode & others) != 0;
}

static int s_load (key_file_t *self, int fd, key_file_kind_t wanted, const char *path,
                   key_file_complaint_t *why)
{
    struct stat file;
    uint8_t data[KEY_FILE_BYTES_MAX + 1];
    size_t bytes = 0;
    int failed = fstat (fd, &file) == 0 ? s_read (fd, data, sizeof data, &bytes) : errno;
    key_file_complaint_t reason;
    int rc = failed ? 0 : key_file_parse (self, data, bytes, &reason);
    curve_wipe (data, sizeof data);
    if (failed) {
        (void) key_file_complain (why, "cannot read the key in %s: %s", path, strerror (failed));
        return DT_ERR_PERMISSION;
    }
    rc = rc ? rc : key_file_check (self, wanted, &reason);
    for (size_t i = 0; rc == 0 && !self->is_public && i < self->own.count; i++) {
        if (!curve_zmq_is_pair (&self->own.pairs[i])) {
            rc = key_file_complain (&reason, "its public-key does not match its secret-key");
        }
    }
    if (rc != 0) {
        return key_file_complain (why, "the key in %s cannot be used: %s", path, reason.text);
    }
    if (!self->is_public && s_is_open_to_others (&file)) {
        (void) key_file_complain (
            why, "others can read the secret key in this file; run: chmod 600 %s", path);
        return DT_ERR_PERMISSION;
    }
    return 0;
}

int key_file_load (key_file_t *self, const char *path, key_file_kind_t wanted,
                   key_file_complaint_t *why)
{
    memset (self, 0, sizeof *self);
    int fd = open (path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        int rc = errno == ENOENT || errno == ENOTDIR ? DT_ERR_NOT_FOUND : DT_ERR_PERMISSION;
        (void) key_file_complain (why, "cannot read the key in %s: %s", path, strerror (errno));
        return rc;
    }
    int rc = s_load (self, fd, wanted, path, why);
    close (fd);
    if (rc != 0) {
        key_file_wipe (self);
    }
    return rc;
}
