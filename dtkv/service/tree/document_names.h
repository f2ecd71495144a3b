// document_names - the other names that a key has had, as far as the past and the kept versions know them.

#ifndef DOCUMENT_NAMES_H
#define DOCUMENT_NAMES_H

#include <jansson.h>

#include "dtkv/service/service_caller.h"

typedef struct {
    dt_bytes_t from;
    dt_bytes_t to; // Empty if the caller may not read it.
    bool is_there; // The group that had `from` has `to` now.
} document_rename_t;

typedef void (document_rename_fn) (void *user, const document_rename_t *rename);

// Keep renames in a JSON array. What is read from it is borrowed.
document_rename_fn document_renames_add;
document_rename_t document_renames_at (const json_t *list, size_t at);

// Visit the kept renames from or to a path at or below `top`, in all groups. Some may come twice. Returns a code
// of the client, and reports nothing.
int document_names_each_kept (service_caller_t *caller, dt_bytes_t top, document_rename_fn *each,
                              void *user);

// Maps of paths, which the caller frees. They begin as NULL.
typedef struct {
    json_t *others; // From which keys came to a path or below it, and to which they went.
    json_t *reused; // Those former names that another key seems to have now.
    json_t *lost;   // Whose keys have left kept versions and then vanished, perhaps to that path.
} document_names_t;

// False if there may be other names, which the nodes cannot tell. This reports nothing.
bool document_names_find (service_caller_t *caller, dt_bytes_t path, document_names_t *found);

#endif // DOCUMENT_NAMES_H
