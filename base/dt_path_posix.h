// dt_path_posix - finds a file again after the working directory or a link on its path is removed.

#ifndef DT_PATH_POSIX_H
#define DT_PATH_POSIX_H

// The absolute form, without links, of a path whose last part may be missing. The caller frees it.
// NULL: errno says why.
char *dt_path_resolve (const char *path);

// The name to use for `path` now: `path` itself while its directory can be found, and otherwise where
// it led at an earlier call. That is kept in *resolved_p, which starts as NULL and which the caller
// frees. The result is valid until the next call.
const char *dt_path_follow (const char *path, char **resolved_p);

#endif // DT_PATH_POSIX_H
