#include "dtkv/server/zones/node_zones.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/dt_archive.h"
#include "base/dt_memory.h"
#include "dtkv/server/zones/node_tzif.h"

enum { FILE_BYTES_MAX = 64 * 1024 };

typedef struct s_file {
    struct s_file *next;
    char name[DTKV_ZONE_NAME_BYTES_MAX + 1];
    struct stat status; // Of the version that was loaded.
    dt_buffer_t content;
} s_file_t;

// The files that the process has read. They are never freed, because an application may exit while its
// node still runs.
static pthread_mutex_t s_lock = PTHREAD_MUTEX_INITIALIZER;
static s_file_t *s_files;

// A name cannot lead out of the directory, and `localtime` differs from node to node.
static bool s_is_name (const char *name)
{
    const char *allowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_+-/";
    return name[strspn (name, allowed)] == 0 && *name != '/' && !strstr (name, "//") &&
           strcmp (name, "localtime") != 0;
}

static s_file_t *s_file (const char *name)
{
    s_file_t *file = s_files;
    while (file && strcmp (file->name, name) != 0) {
        file = file->next;
    }
    if (!file) {
        file = s_files = dt_memdup (&(s_file_t){.next = s_files}, sizeof *file);
        snprintf (file->name, sizeof file->name, "%s", name);
    }
    return file;
}

// A lack of file descriptors leaves the old content, and the next call tries again.
static void s_refresh (s_file_t *file, const char *path, const struct stat *status)
{
    const struct stat *old = &file->status;
    const bool is_same = old->st_ino == status->st_ino && old->st_size == status->st_size &&
                         old->st_ctim.tv_sec == status->st_ctim.tv_sec &&
                         old->st_ctim.tv_nsec == status->st_ctim.tv_nsec;
    FILE *stream = is_same ? NULL : fopen (path, "re");
    if (!stream) {
        return;
    }
    uint8_t *data = dt_malloc (FILE_BYTES_MAX);
    const size_t bytes = fread (data, 1, FILE_BYTES_MAX, stream);
    if (!ferror (stream)) {
        dt_buffer_clear (&file->content);
        dt_buffer_append (&file->content, data, bytes);
        file->status = *status;
    }
    free (data);
    (void) fclose (stream);
}

static bool s_find_in (const char *directory, const char *name, char *path, struct stat *status)
{
    return snprintf (path, PATH_MAX, "%s/%s", directory, name) < PATH_MAX &&
           stat (path, status) == 0 && S_ISREG (status->st_mode);
}

static bool s_find (const char *name, char *path, struct stat *status)
{
    const char *given = getenv ("TZDIR");
    if (given && *given == '/') {
        return s_find_in (given, name, path, status);
    }
    return s_find_in ("/usr/share/zoneinfo", name, path, status) ||
           (dt_archive_zones && s_find_in (dt_archive_zones (), name, path, status));
}

bool node_zones_read (void *argument, const char *name, int64_t from_s, int64_t to_s,
                      dtkv_zone_t *zone)
{
    (void) argument;
    char path[PATH_MAX];
    struct stat status;
    if (!s_is_name (name) || !s_find (name, path, &status)) {
        return false;
    }
    pthread_mutex_lock (&s_lock);
    s_file_t *file = s_file (name);
    s_refresh (file, path, &status);
    const bool is_zone = node_tzif_read (&file->content, from_s, to_s, zone);
    pthread_mutex_unlock (&s_lock);
    return is_zone;
}
