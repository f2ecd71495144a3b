#include "raft/engine/node_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

#include "base/dt_error.h"

enum { PATH_BYTES = PATH_MAX + 32 };

int node_file_write (const char *directory, const char *name, const dt_buffer_t *text)
{
    char path[PATH_BYTES], draft[PATH_BYTES];
    snprintf (path, sizeof path, "%s/%s", directory, name);
    snprintf (draft, sizeof draft, "%s/%s.new", directory, name);
    int fd = open (draft, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int folder = open (directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool whole = fd >= 0 && folder >= 0 &&
                 write (fd, text->data, text->bytes) == (ssize_t) text->bytes && fsync (fd) == 0 &&
                 rename (draft, path) == 0 && fsync (folder) == 0;
    int error = errno;
    if (fd >= 0) {
        close (fd);
    }
    if (folder >= 0) {
        close (folder);
    }
    errno = error;
    return whole ? 0 : DT_ERR_IO;
}
