#include "dtkv/cli/files/dtctl_walk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_buffer.h"
#include "base/dt_memory.h"
#include "dtkv/cli/files/dtctl_name.h"

// A directory that is being read.
typedef struct {
    int fd;
    char **names; // sorted; owned, as are the strings
    size_t count;
    size_t next;
    size_t path_bytes; // how much of the path is this directory's
    size_t key_bytes;  // and of the key
    char *parts;       // of a longer name that goes on here; NULL: none. Owned
    int data_fd;       // a ConfigMap's version; -1: it is an ordinary directory
    dev_t device;
    ino_t inode;
} s_level_t;

// A directory to go into with the next call.
typedef struct {
    int folder_fd;
    const char *name; // NULL: none; as long as its entry
    char *parts;      // as in its level
} s_enter_t;

struct dtctl_walk {
    bool follow;
    s_level_t *levels;
    size_t depth;
    size_t capacity;
    s_enter_t enter;
    dt_buffer_t path;     // of the current entry, ends with NUL
    dt_buffer_t folder;   // of its directory, ends with NUL
    dt_buffer_t key;      // of the current entry
    char links[PATH_MAX]; // what the current entry leads to in a ConfigMap
};

static const char s_data[] = "..data";

static int s_compare (const void *one, const void *other)
{
    return strcmp (*(char *const *) one, *(char *const *) other);
}

static void s_level_close (s_level_t *level)
{
    for (size_t i = 0; i < level->count; i++) {
        free (level->names[i]);
    }
    free (level->names);
    free (level->parts);
    close (level->fd);
    if (level->data_fd >= 0) {
        close (level->data_fd);
    }
}

// Read the names of an open directory, which the level owns from here on. errno or 0.
static int s_level_read (s_level_t *level)
{
    int fd = fcntl (level->fd, F_DUPFD_CLOEXEC, 0);
    DIR *folder = fd >= 0 ? fdopendir (fd) : NULL;
    if (!folder) {
        int error = errno;
        if (fd >= 0) {
            close (fd);
        }
        return error;
    }
    size_t capacity = 0;
    struct dirent *entry;
    errno = 0;
    while ((entry = readdir (folder))) {
        if (strcmp (entry->d_name, ".") == 0 || strcmp (entry->d_name, "..") == 0) {
            continue;
        }
        if (level->count == capacity) {
            capacity = capacity ? 2 * capacity : 32;
            level->names = dt_realloc (level->names, capacity * sizeof *level->names);
        }
        level->names[level->count++] = dt_strdup (entry->d_name);
        errno = 0;
    }
    int error = errno;
    closedir (folder);
    if (level->count > 0) {
        qsort (level->names, level->count, sizeof *level->names, s_compare);
    }
    return error;
}

// Open the version of a ConfigMap that holds; -1: this is none. Copies have directories for links.
static int s_open_data (const s_level_t *level)
{
    struct stat st;
    char target[NAME_MAX + 1];
    if (fstatat (level->fd, s_data, &st, AT_SYMLINK_NOFOLLOW) != 0) {
        return -1;
    }
    bool is_link = S_ISLNK (st.st_mode);
    bool versions = false;
    for (size_t i = 0; i < level->count; i++) {
        versions |= strncmp (level->names[i], "..2", 3) == 0;
    }
    ssize_t bytes = is_link ? readlinkat (level->fd, s_data, target, sizeof target - 1) : 0;
    if (is_link ? bytes < 3 || memcmp (target, "..", 2) != 0 || memchr (target, '/', (size_t) bytes)
                : !versions) {
        return -1;
    }
    return openat (level->fd, s_data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

// Open a directory as the next level, which takes over `parts`. errno or 0.
static int s_push (dtctl_walk_t *self, const s_enter_t *enter, bool follow)
{
    s_level_t level = {.parts = enter->parts, .data_fd = -1};
    struct stat st;
    level.fd = openat (enter->folder_fd, enter->name,
                       O_RDONLY | O_DIRECTORY | O_CLOEXEC | (follow ? 0 : O_NOFOLLOW));
    if (level.fd < 0) {
        int missing = errno;
        free (level.parts);
        return missing;
    }
    int error = fstat (level.fd, &st) == 0 ? s_level_read (&level) : errno;
    if (error) {
        s_level_close (&level);
        return error;
    }
    level.device = st.st_dev;
    level.inode = st.st_ino;
    level.path_bytes = self->path.bytes ? self->path.bytes - 1 : 0;
    level.key_bytes = self->key.bytes;
    level.data_fd = s_open_data (&level);
    if (self->depth == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 16;
        self->levels = dt_realloc (self->levels, self->capacity * sizeof *self->levels);
    }
    self->levels[self->depth++] = level;
    return 0;
}

dtctl_walk_t *dtctl_walk_new (const char *root, bool follow)
{
    dtctl_walk_t *self = dt_zalloc (1, sizeof *self);
    self->follow = follow;
    int error = s_push (self, &(s_enter_t){AT_FDCWD, root, NULL}, true);
    if (error) {
        dtctl_walk_destroy (&self);
        errno = error;
    }
    return self;
}

void dtctl_walk_destroy (dtctl_walk_t **self_p)
{
    dtctl_walk_t *self = *self_p;
    if (!self) {
        return;
    }
    while (self->depth > 0) {
        s_level_close (&self->levels[--self->depth]);
    }
    free (self->levels);
    dt_buffer_deinit (&self->path);
    dt_buffer_deinit (&self->folder);
    dt_buffer_deinit (&self->key);
    free (self->enter.parts);
    free (self);
    *self_p = NULL;
}

// Set path and folder for a name in the current level.
static void s_set_path (dtctl_walk_t *self, const char *name)
{
    size_t bytes = self->levels[self->depth - 1].path_bytes;
    dt_buffer_clear (&self->folder);
    if (bytes > 0) {
        dt_buffer_append (&self->folder, self->path.data, bytes);
    }
    dt_buffer_append (&self->folder, "", 1);
    self->path.bytes = bytes;
    if (bytes > 0) {
        dt_buffer_append (&self->path, "/", 1);
    }
    dt_buffer_append (&self->path, name, strlen (name) + 1);
}

// Set the key for a name in the current level. False: it stands for none.
static bool s_set_key (dtctl_walk_t *self, const char *name, bool is_link)
{
    const s_level_t *level = &self->levels[self->depth - 1];
    self->key.bytes = level->key_bytes;
    if (level->key_bytes > 0) {
        dt_buffer_append (&self->key, ".", 1);
    }
    return dtctl_name_read (&self->key, level->parts ? level->parts : "", name, is_link);
}

static bool s_is_loop (const dtctl_walk_t *self, const struct stat *st)
{
    for (size_t i = 0; i < self->depth; i++) {
        if (self->levels[i].device == st->st_dev && self->levels[i].inode == st->st_ino) {
            return true;
        }
    }
    return false;
}

// Find out what an entry is.
static void s_look (dtctl_walk_t *self, dtctl_walk_entry_t *entry)
{
    struct stat st;
    if (fstatat (entry->folder_fd, entry->name, &st, self->follow ? 0 : AT_SYMLINK_NOFOLLOW) != 0) {
        entry->kind = DTCTL_WALK_FAILED;
        entry->error = errno;
        return;
    }
    entry->bytes = (uint64_t) st.st_size;
    entry->kind = S_ISREG (st.st_mode)   ? DTCTL_WALK_FILE
                  : S_ISDIR (st.st_mode) ? DTCTL_WALK_DIRECTORY
                  : S_ISLNK (st.st_mode) ? DTCTL_WALK_LINK
                                         : DTCTL_WALK_OTHER;
    if (entry->kind == DTCTL_WALK_DIRECTORY && self->follow && s_is_loop (self, &st)) {
        entry->kind = DTCTL_WALK_LOOP;
    }
}

// Go into a directory. A part of a longer name keeps the key of the directory that it stands in.
static void s_enter_later (dtctl_walk_t *self, const dtctl_walk_entry_t *entry, bool is_part)
{
    const s_level_t *level = &self->levels[self->depth - 1];
    self->enter = (s_enter_t){entry->folder_fd, entry->name, NULL};
    if (is_part) {
        dt_buffer_t parts = {0};
        size_t bytes;
        dt_buffer_printf (&parts, "%s%.*s%c", level->parts ? level->parts : "",
                          DTCTL_NAME_PART_BYTES, entry->name, 0);
        self->enter.parts = (char *) dt_buffer_detach (&parts, &bytes);
        self->key.bytes = level->key_bytes;
    }
}

// Go into the directory that was given last. False, with an entry that says so, if that cannot be.
static bool s_enter_now (dtctl_walk_t *self, dtctl_walk_entry_t *entry)
{
    s_enter_t enter = self->enter;
    self->enter = (s_enter_t){0};
    int error = enter.name ? s_push (self, &enter, self->follow) : 0;
    if (error) {
        *entry = (dtctl_walk_entry_t){.kind = DTCTL_WALK_FAILED,
                                      .folder_fd = enter.folder_fd,
                                      .name = enter.name,
                                      .path = (char *) self->path.data,
                                      .folder = (char *) self->folder.data,
                                      .key = self->key.data,
                                      .key_bytes = self->key.bytes,
                                      .error = error};
    }
    return error == 0;
}

// In a ConfigMap: is the name one of its own? If it is one of its links, find what it leads to.
static bool s_is_of_config_map (dtctl_walk_t *self, const s_level_t *level,
                                dtctl_walk_entry_t *entry)
{
    static const size_t skip = sizeof s_data; // with the slash
    if (level->data_fd < 0) {
        return false;
    }
    ssize_t bytes = readlinkat (level->fd, entry->name, self->links, sizeof self->links - 1);
    self->links[bytes > 0 ? bytes : 0] = 0;
    if ((size_t) (bytes > 0 ? bytes : 0) > skip && memcmp (self->links, "..data/", skip) == 0) {
        entry->folder_fd = level->data_fd;
        entry->name = self->links + skip;
    }
    return strncmp (level->names[level->next - 1], "..", 2) == 0;
}

void dtctl_walk_skip (dtctl_walk_t *self)
{
    self->enter.name = NULL;
}

bool dtctl_walk_next (dtctl_walk_t *self, dtctl_walk_entry_t *entry)
{
    for (;;) {
        if (!s_enter_now (self, entry)) {
            return true;
        }
        while (self->levels[self->depth - 1].next == self->levels[self->depth - 1].count) {
            if (self->depth == 1) {
                return false;
            }
            s_level_close (&self->levels[--self->depth]);
        }
        s_level_t *level = &self->levels[self->depth - 1];
        const char *name = level->names[level->next++];
        *entry = (dtctl_walk_entry_t){.folder_fd = level->fd, .name = name};
        if (s_is_of_config_map (self, level, entry)) {
            continue;
        }
        s_set_path (self, name);
        entry->path = (char *) self->path.data;
        entry->folder = (char *) self->folder.data;
        s_look (self, entry);
        bool is_part = entry->kind == DTCTL_WALK_DIRECTORY && dtctl_name_is_part (name);
        if (!is_part && !s_set_key (self, name, entry->kind == DTCTL_WALK_LINK)) {
            entry->kind = DTCTL_WALK_STRAY;
        }
        if (entry->kind == DTCTL_WALK_DIRECTORY) {
            s_enter_later (self, entry, is_part);
        }
        if (!is_part) {
            entry->key = self->key.data;
            entry->key_bytes = self->key.bytes;
            return true;
        }
    }
}
