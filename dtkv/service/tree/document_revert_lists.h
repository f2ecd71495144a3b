// document_revert_lists - keeps a revert of a part of a directory from changing its kind, or from
// breaking a list.

#ifndef DOCUMENT_REVERT_LISTS_H
#define DOCUMENT_REVERT_LISTS_H

#include <jansson.h>

#include "dtkv/service/service_caller.h"

// What a revert does to one directory.
typedef struct {
    dt_bytes_t prefix; // Its path, with a final dot; empty for the root.
    json_t *children;  // For each segment that is written, whether it exists afterwards; or NULL.
    bool is_known;     // It existed at the target index, and `was_list` could be read.
    bool was_list;     // At the target index.
    bool is_list;      // Now.
    bool will_be_list; // After the revert.
} document_revert_directory_t;

// Refuse unless the directory ends up with the kind that it had, and as a valid list if it is one.
// A list that is not valid now may still have its values changed.
int document_revert_lists_check (service_caller_t *caller,
                                 const document_revert_directory_t *directory);

#endif // DOCUMENT_REVERT_LISTS_H
