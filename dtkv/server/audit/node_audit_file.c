#include "dtkv/server/audit/node_audit_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"

enum {
    PIECE_BYTES = 256 * 1024,
    FIRST_LINE_BYTES_MAX = 16 * 1024 * 1024, // bounds what is read of a file that is not ours
};

int node_audit_file_open (const char *path, const char **why)
{
    int fd = open (path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600);
    struct stat file;
    if (fd < 0 || fstat (fd, &file) != 0) {
        *why = strerror (errno);
    } else if (!S_ISREG (file.st_mode)) {
        *why = "it is not a regular file; the node needs a regular file so that it can read the "
               "last line after a restart";
    } else if (flock (fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        *why = "another node is writing to it";
        close (fd);
        return DT_ERR_IN_USE;
    } else {
        return fd;
    }
    if (fd >= 0) {
        close (fd);
    }
    return DT_ERR_IO;
}

bool node_audit_file_is_at (int fd, const char *path)
{
    struct stat open_file, named;
    return fstat (fd, &open_file) == 0 && stat (path, &named) == 0 &&
           open_file.st_dev == named.st_dev && open_file.st_ino == named.st_ino;
}

// Read a file from its beginning to its end, or to where it is damaged. What is not zipped is read
// as it is. Takes the descriptor over.
static int s_read (int fd, node_audit_progress_t *progress)
{
    gzFile file = gzdopen (fd, "rb");
    if (!file) {
        close (fd);
        return DT_ERR_IO;
    }
    uint8_t *piece = dt_malloc (PIECE_BYTES);
    int bytes;
    (void) gzbuffer (file, PIECE_BYTES);
    while ((bytes = gzread (file, piece, PIECE_BYTES)) > 0) {
        node_audit_progress_feed (progress, piece, (size_t) bytes);
    }
    free (piece);
    (void) gzclose_r (file);
    return bytes < 0 ? DT_ERR_IO : 0;
}

// --- rotated files -------------------------------------------------------------------------------

typedef struct {
    char *name; // owned; NULL: none
    struct timespec changed;
} s_rotated_t;

static bool s_is_later (struct timespec one, struct timespec other)
{
    return one.tv_sec != other.tv_sec ? one.tv_sec > other.tv_sec : one.tv_nsec > other.tv_nsec;
}

// audit.log.1, audit.log.2.gz, audit.log-20260131
static bool s_is_rotated (const char *name, const char *base)
{
    size_t bytes = strlen (base);
    return strncmp (name, base, bytes) == 0 && (name[bytes] == '.' || name[bytes] == '-');
}

// Another node's file may have a name that looks like it.
static bool s_is_of (int folder, const char *name, uint64_t directory_id)
{
    int fd = openat (folder, name, O_RDONLY | O_CLOEXEC);
    gzFile file = fd >= 0 ? gzdopen (fd, "rb") : NULL;
    node_audit_progress_t first = {0};
    char piece[4096];
    for (size_t read = 0; file && first.sound == 0 && read < FIRST_LINE_BYTES_MAX &&
                          gzgets (file, piece, sizeof piece);
         read += sizeof piece) {
        node_audit_progress_feed (&first, (const uint8_t *) piece, strlen (piece));
    }
    if (file) {
        (void) gzclose_r (file);
    }
    bool ours = first.directory_id == directory_id;
    node_audit_progress_deinit (&first);
    return ours;
}

static void s_find_newest (DIR *folder, const char *base, uint64_t directory_id,
                           s_rotated_t *newest)
{
    const struct dirent *entry;
    while ((entry = readdir (folder))) {
        struct stat file;
        if (s_is_rotated (entry->d_name, base) &&
            fstatat (dirfd (folder), entry->d_name, &file, 0) == 0 && S_ISREG (file.st_mode) &&
            (!newest->name || s_is_later (file.st_mtim, newest->changed)) &&
            s_is_of (dirfd (folder), entry->d_name, directory_id)) {
            free (newest->name);
            *newest = (s_rotated_t){dt_strdup (entry->d_name), file.st_mtim};
        }
    }
}

static void s_read_rotated (const char *path, uint64_t directory_id, const dt_env_t *env,
                            node_audit_progress_t *progress)
{
    const char *slash = strrchr (path, '/');
    char *name = dt_strdup (slash ? path : ".");
    name[slash ? slash - path + 1 : 1] = 0;
    DIR *folder = opendir (name);
    s_rotated_t newest = {0};
    if (folder) {
        s_find_newest (folder, slash ? slash + 1 : path, directory_id, &newest);
    }
    int fd = newest.name ? openat (dirfd (folder), newest.name, O_RDONLY | O_CLOEXEC) : -1;
    if (fd >= 0 && s_read (fd, progress) == 0) {
        dt_log_info (env, "audit", "%s continues where %s ends", path, newest.name);
    }
    if (folder) {
        closedir (folder);
    }
    free (newest.name);
    free (name);
}

// --- the whole -----------------------------------------------------------------------------------

// Somebody who names the wrong file must not lose it. What has no line of ours is the beginning of
// the first one, or what a power cut leaves of that: zeros.
static bool s_may_be_cut (int fd, uint64_t bytes)
{
    static const char first[] = NODE_AUDIT_FIRST;
    bool ours = true;
    bool zeros = true;
    for (uint64_t at = 0; at < bytes && (ours || zeros); at++) {
        char byte = 1;
        bool read = pread (fd, &byte, 1, (off_t) at) == 1;
        zeros = zeros && read && byte == 0;
        ours = ours && read && (at >= strlen (first) || byte == first[at]);
    }
    return ours || zeros;
}

static int s_cut (int fd, const char *path, const dt_env_t *env, uint64_t bytes, uint64_t sound)
{
    if (bytes > sound) {
        dt_log_info (env, "audit", "%s: removed %llu bytes after the last complete line", path,
                     (unsigned long long) (bytes - sound));
    }
    return bytes > sound ? ftruncate (fd, (off_t) sound) : 0;
}

int node_audit_file_read (int fd, const char *path, uint64_t directory_id, const dt_env_t *env,
                          node_audit_progress_t *progress, const char **why)
{
    struct stat file;
    int copy = fcntl (fd, F_DUPFD_CLOEXEC, 3);
    if (copy < 0 || fstat (fd, &file) != 0 || s_read (copy, progress) != 0) {
        *why = "it cannot be read";
        return DT_ERR_IO;
    }
    if (progress->newer) {
        *why = "a later version of this program wrote it; run that version, or choose another file";
        return DT_ERR_NEWER_FORMAT;
    }
    uint64_t bytes = (uint64_t) file.st_size;
    if (progress->lines == 0 && (progress->sound > 0 || !s_may_be_cut (fd, bytes))) {
        *why = "its content is not an audit log; choose another file";
        return DT_ERR_FOREIGN;
    }
    if (s_cut (fd, path, env, bytes, progress->sound) != 0) {
        *why = "its last line is incomplete and cannot be removed";
        return DT_ERR_IO;
    }
    if (progress->lines == 0) {
        node_audit_progress_drop_partial (progress);
        s_read_rotated (path, directory_id, env, progress);
    }
    node_audit_progress_drop_partial (progress);
    return 0;
}
