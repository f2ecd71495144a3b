// dt_client_path - paths from names that may contain any byte, and the names of a path.
//
// In a path, a name's `.` is written `%2E`, its `%` is written `%25`, and the empty name is `%-`.
// All calls of the library take and return paths in this form. These functions need no client.

#ifndef DT_CLIENT_PATH_H
#define DT_CLIENT_PATH_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

// A path in both forms. It owns all its bytes. Each string is followed by a 0 that is not counted.
typedef struct {
    dt_bytes_t path;         // What the other calls take. It is empty for the root.
    size_t count;            // The number of names, which is 0 for the root.
    const dt_bytes_t *names; // Without escapes.
} dt_path_t;

// Make the path of `count` names below the path `parent`, which is used as it is and may be empty.
// On an error *path_p is NULL. DT_INVALID: a pointer is missing, or parent has an empty segment.
DT_PUBLIC int dt_path_join (dt_bytes_t parent, const dt_bytes_t *names, size_t count,
                            dt_path_t **path_p);

// Find the names of a path. A `%` that begins no escape stands for itself. Errors are as above.
DT_PUBLIC int dt_path_split (dt_bytes_t path, dt_path_t **path_p);

// Free a path and set *path_p to NULL. Accepts a NULL path.
DT_PUBLIC void dt_path_free (dt_path_t **path_p);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_PATH_H
