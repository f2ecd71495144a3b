// dt_file_watch - notices that a file which is kept open for appending has lost its name.

#ifndef DT_FILE_WATCH_POSIX_H
#define DT_FILE_WATCH_POSIX_H

#include <stdbool.h>
#include <stdint.h>

typedef enum {
    DT_FILE_IN_PLACE, // keep writing to it
    DT_FILE_DELETED,  // it has no name any more: whatever is written to it is lost
    DT_FILE_MOVED,    // it still exists, but its path names another file or none
} dt_file_fate_t;

// A zeroed one has seen nothing wrong.
typedef struct {
    bool is_away;         // at the last look, the path did not name the open file
    int64_t away_from_ns; // when that was first seen
} dt_file_watch_t;

// Look at an open file and its path. A deleted file is reported at once. A moved file is reported
// only after a second, so that logrotate can create the next file and send its signal first.
// Anything but a regular file is always in place. May block on the disk.
dt_file_fate_t dt_file_watch (dt_file_watch_t *self, int fd, const char *path, int64_t now_ns);

// Words that follow "the file was".
const char *dt_file_fate_text (dt_file_fate_t fate);

#endif // DT_FILE_WATCH_POSIX_H
