#include "base/dt_file_watch_posix.h"

#include <errno.h>
#include <sys/stat.h>

#define GRACE_NS INT64_C (1000000000)

static bool s_is_away (const struct stat *file, const char *path)
{
    struct stat named;
    if (stat (path, &named) != 0) {
        return errno == ENOENT || errno == ENOTDIR; // other errors say nothing about the file
    }
    return named.st_dev != file->st_dev || named.st_ino != file->st_ino;
}

dt_file_fate_t dt_file_watch (dt_file_watch_t *self, int fd, const char *path, int64_t now_ns)
{
    struct stat file;
    if (fstat (fd, &file) != 0 || !S_ISREG (file.st_mode) || !s_is_away (&file, path)) {
        self->is_away = false;
        return DT_FILE_IN_PLACE;
    }
    if (!self->is_away) {
        *self = (dt_file_watch_t){true, now_ns};
    }
    // Ask again: the file may have been deleted between the two calls above.
    if (fstat (fd, &file) == 0 && file.st_nlink == 0) {
        return DT_FILE_DELETED;
    }
    return now_ns - self->away_from_ns >= GRACE_NS ? DT_FILE_MOVED : DT_FILE_IN_PLACE;
}

const char *dt_file_fate_text (dt_file_fate_t fate)
{
    return fate == DT_FILE_DELETED ? "deleted or replaced"
           : fate == DT_FILE_MOVED ? "moved away"
                                   : "left in place";
}
