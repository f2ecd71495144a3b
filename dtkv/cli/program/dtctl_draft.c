#include "dtkv/cli/program/dtctl_draft.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/dt_hash.h"

#define S_ATTRIBUTE "user.dongting.secrecy"
#define S_SECRET    "secret"

enum { S_CHUNK_BYTES = 65536, S_LABEL_BYTES = 32 };

const char *dtctl_draft_read (int fd, size_t bytes_max, dt_buffer_t *content)
{
    dt_buffer_clear (content);
    if (fd < 0) {
        return strerror (errno);
    }
    int error = 0;
    for (ssize_t bytes = 1; bytes != 0 && !error;) {
        bytes = read (fd, dt_buffer_reserve (content, S_CHUNK_BYTES), S_CHUNK_BYTES);
        content->bytes += bytes > 0 ? (size_t) bytes : 0;
        error = bytes < 0 ? errno : content->bytes > bytes_max ? EFBIG : 0;
    }
    close (fd);
    return error ? strerror (error) : NULL;
}

const char *dtctl_draft_init (dtctl_draft_t *self, const char *path)
{
    struct stat status;
    char copy[PATH_MAX], folder[PATH_MAX];
    *self->temporary = 0;
    if (stat (path, &status) == 0) {
        return !S_ISREG (status.st_mode)       ? "it is not a regular file"
               : realpath (path, self->target) ? NULL
                                               : strerror (errno);
    }
    const char *slash = strrchr (path, '/');
    const char *name = slash ? slash + 1 : path;
    if (errno != ENOENT || !*name) {
        return strerror (errno);
    }
    if (lstat (path, &status) == 0 && S_ISLNK (status.st_mode)) {
        return "it is a symbolic link to a file that does not exist";
    }
    snprintf (copy, sizeof copy, "%s", path);
    if (!realpath (dirname (copy), folder)) {
        return errno == ENOENT ? "its directory does not exist" : strerror (errno);
    }
    return snprintf (self->target, PATH_MAX, "%s/%s", folder, name) < PATH_MAX
               ? NULL
               : strerror (ENAMETOOLONG);
}

const char *dtctl_draft_sibling (const dtctl_draft_t *self, const char *suffix, char path[PATH_MAX])
{
    const char *name = strrchr (self->target, '/') + 1;
    int bytes = snprintf (path, PATH_MAX, "%.*s.%.200s.%s", (int) (name - self->target),
                          self->target, name, suffix);
    return bytes < PATH_MAX ? NULL : strerror (ENAMETOOLONG);
}

bool dtctl_draft_is_public (const dtctl_draft_t *self)
{
    struct stat status;
    return stat (self->target, &status) == 0 && (status.st_mode & S_IROTH);
}

static bool s_has_content (const char *path, const dt_buffer_t *content)
{
    dt_buffer_t present = {0};
    bool same = !dtctl_draft_read (open (path, O_RDONLY | O_CLOEXEC), content->bytes, &present) &&
                dtctl_draft_equals (&present, content);
    dt_buffer_deinit (&present);
    return same;
}

static bool s_copy_attribute (const char *from, int to, const char *name)
{
    char wanted[8192], present[sizeof wanted];
    ssize_t present_bytes = fgetxattr (to, name, present, sizeof present);
    ssize_t bytes = getxattr (from, name, wanted, sizeof wanted);
    if (bytes < 0) {
        // The draft may have inherited an ACL from the directory that the target does not have.
        return errno != ERANGE && (present_bytes < 0 || fremovexattr (to, name) == 0);
    }
    return (bytes == present_bytes && memcmp (wanted, present, (size_t) bytes) == 0) ||
           fsetxattr (to, name, wanted, (size_t) bytes, 0) == 0;
}

static const char *s_fill (int fd, const dt_buffer_t *content, const char *target,
                           const struct stat *old)
{
    for (size_t done = 0; done < content->bytes;) {
        ssize_t bytes = write (fd, content->data + done, content->bytes - done);
        if (bytes < 0) {
            return strerror (errno);
        }
        done += (size_t) bytes;
    }
    if (old && fchown (fd, old->st_uid, old->st_gid) != 0) {
        return "its owner and group cannot be kept; run dtctl as that user or as root";
    }
    if (old && !(s_copy_attribute (target, fd, "system.posix_acl_access") &&
                 s_copy_attribute (target, fd, "security.selinux") &&
                 fchmod (fd, old->st_mode & 07777) == 0)) {
        return "its permissions cannot be kept";
    }
    return fsync (fd) == 0 ? NULL : strerror (errno);
}

const char *dtctl_draft_write (dtctl_draft_t *self, const dt_buffer_t *content, mode_t mode)
{
    struct stat old;
    char suffix[32], path[PATH_MAX];
    bool exists = stat (self->target, &old) == 0;
    if (exists && s_has_content (self->target, content)) {
        return NULL;
    }
    snprintf (suffix, sizeof suffix, "dtctl-%08x", randombytes_random ());
    const char *why = dtctl_draft_sibling (self, suffix, path);
    if (why) {
        return why;
    }
    int fd = open (path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, exists ? 0600 : mode);
    if (fd < 0) {
        return errno == EACCES ? "its directory is not writable" : strerror (errno);
    }
    strcpy (self->temporary, path);
    why = s_fill (fd, content, self->target, exists ? &old : NULL);
    close (fd);
    return why;
}

// A public file's label has a hash, because the attribute stays when another program overwrites the file.
static void s_format_public (const dt_buffer_t *content, char label[S_LABEL_BYTES])
{
    (void) snprintf (label, S_LABEL_BYTES, "public %016" PRIx64,
                     dt_hash64 (content->data, content->bytes, 0));
}

static bool s_has_label (const char *path, const char *label)
{
    char found[S_LABEL_BYTES] = {0};
    return getxattr (path, S_ATTRIBUTE, found, sizeof found - 1) > 0 && strcmp (found, label) == 0;
}

void dtctl_draft_label (const dtctl_draft_t *self, const dt_buffer_t *content, bool is_public)
{
    const char *path = *self->temporary ? self->temporary : self->target;
    char label[S_LABEL_BYTES] = S_SECRET;
    if (is_public) {
        s_format_public (content, label);
    } else if (*self->temporary) { // The target stays if a check refuses the draft.
        (void) setxattr (self->target, S_ATTRIBUTE, label, strlen (label), XATTR_REPLACE);
    }
    if (!s_has_label (path, label)) {
        (void) setxattr (path, S_ATTRIBUTE, label, strlen (label), 0);
    }
}

dtctl_label_t dtctl_draft_target_label (const dtctl_draft_t *self, const dt_buffer_t *content)
{
    char label[S_LABEL_BYTES];
    s_format_public (content, label);
    return s_has_label (self->target, label)      ? DTCTL_LABEL_PUBLIC
           : s_has_label (self->target, S_SECRET) ? DTCTL_LABEL_SECRET
                                                  : DTCTL_LABEL_NONE;
}

const char *dtctl_draft_commit (dtctl_draft_t *self)
{
    if (!*self->temporary) {
        return NULL;
    }
    if (rename (self->temporary, self->target) != 0) {
        return errno == EBUSY ? "it is mounted as a single file; mount its directory instead"
                              : strerror (errno);
    }
    int folder = open (dirname (self->temporary), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    *self->temporary = 0;
    if (folder >= 0) {
        fsync (folder); // If this fails, a crash can only bring back the complete old file.
        close (folder);
    }
    return NULL;
}

void dtctl_draft_discard (dtctl_draft_t *self)
{
    if (*self->temporary) {
        unlink (self->temporary);
        *self->temporary = 0;
    }
}

const char *dtctl_draft_replace (const char *path, const dt_buffer_t *content, mode_t mode)
{
    dtctl_draft_t draft;
    const char *why = dtctl_draft_init (&draft, path);
    why = why ? why : dtctl_draft_write (&draft, content, mode);
    why = why ? why : dtctl_draft_commit (&draft);
    dtctl_draft_discard (&draft);
    return why;
}
