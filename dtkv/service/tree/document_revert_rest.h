// document_revert_rest - says what a revert leaves out.

#ifndef DOCUMENT_REVERT_REST_H
#define DOCUMENT_REVERT_REST_H

#include <jansson.h>

#include "dtkv/service/service_caller.h"

// Some paths, of which the first few are named. Start with all zero.
typedef struct {
    size_t count;
    dt_buffer_t names;
} document_skipped_t;

void document_skipped_add (document_skipped_t *self, dt_bytes_t path);

// Note the reason and the names, unless there are none.
void document_skipped_say (const document_skipped_t *self, service_caller_t *caller,
                           const char *reason);

// Call this if nothing differs. A path that does not exist is noted, as it may be misspelt. It is a
// failure, DT_NOT_FOUND, if its subtree keeps versions and has none of it.
int document_revert_check_path (service_caller_t *caller, dt_bytes_t path, bool keeps_versions);

// Name what the write at an index changed outside a path, apart from the paths in the map `undone`. If
// the history cannot tell, warn if `may_be_move`.
void document_revert_say_outside (service_caller_t *caller, dt_bytes_t path, uint64_t index,
                                  const json_t *undone, bool may_be_move);

#endif // DOCUMENT_REVERT_REST_H
