#include "storage/log/log_aside.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_buffer.h"
#include "storage/log/log_segment.h"

#define INFIX ".aside-"

enum { PATH_BYTES = LOG_PATH_BYTES + 256 };

int log_aside_put (vfs_t *vfs, const char *directory, uint64_t seq, uint64_t current_seq)
{
    char from[LOG_PATH_BYTES];
    char to[PATH_BYTES];
    log_segment_path (from, directory, seq);
    (void) snprintf (to, sizeof to, "%s" INFIX "%" PRIu64, from, current_seq);
    return vfs->ops->rename (vfs, from, to);
}

bool log_aside_is_name (const char *name)
{
    return strstr (name, ".log" INFIX) != NULL;
}

// Append the name, with its zero, to a buffer.
static void s_note (void *argument, const char *name, bool is_directory)
{
    if (!is_directory && log_aside_is_name (name)) {
        dt_buffer_append (argument, name, strlen (name) + 1);
    }
}

int log_aside_delete (vfs_t *vfs, const char *directory)
{
    dt_buffer_t names = {0};
    int rc = vfs->ops->list (vfs, directory, s_note, &names);
    for (size_t at = 0; rc == 0 && at < names.bytes;) {
        const char *name = (const char *) names.data + at;
        char path[PATH_BYTES];
        (void) snprintf (path, sizeof path, "%s/%s", directory, name);
        rc = vfs->ops->unlink (vfs, path);
        at += strlen (name) + 1;
    }
    dt_buffer_deinit (&names);
    return rc;
}
