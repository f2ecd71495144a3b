#include "base/dt_path_posix.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_buffer.h"
#include "base/dt_memory.h"

char *dt_path_resolve (const char *path)
{
    char found[PATH_MAX];
    if (realpath (path, found)) {
        return dt_strdup (found);
    }
    if (errno != ENOENT) {
        return NULL;
    }
    dt_buffer_t resolved = {0};
    char *parent = dt_strdup (path), *name = dt_strdup (path);
    if (realpath (dirname (parent), found)) {
        dt_buffer_printf (&resolved, "%s/%s%c", strcmp (found, "/") ? found : "", basename (name),
                          0);
    }
    free (parent);
    free (name);
    return (char *) resolved.data;
}

const char *dt_path_follow (const char *path, char **resolved_p)
{
    char *resolved = dt_path_resolve (path);
    if (!resolved) {
        return *resolved_p ? *resolved_p : path;
    }
    free (*resolved_p);
    *resolved_p = resolved;
    return path;
}
