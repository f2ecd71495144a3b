// document_revert_lost - the keys that a revert leaves as they are, because their versions are gone.

#ifndef DOCUMENT_REVERT_LOST_H
#define DOCUMENT_REVERT_LOST_H

#include <jansson.h>

#include "dtkv/service/tree/document_diff.h"
#include "dtkv/service/tree/document_revert_rest.h"

// A zeroed struct has no keys.
typedef struct {
    json_t *paths;   // Those that stay. True if what is below one stays too.
    json_t *parents; // Their directories, with a final dot. True if one must stay for their sake.
    json_t *untyped; // The directories whose `%types` are lost, likewise.
    document_skipped_t names;
} document_revert_lost_t;

void document_revert_lost_deinit (document_revert_lost_t *self);

// Find the lost keys among the differences of a path.
int document_revert_lost_find (document_revert_lost_t *self, service_caller_t *caller,
                               dt_bytes_t path, dt_versions_diff_t diff);

// Whether a path is lost, or is below a lost path that is not a directory now.
bool document_revert_lost_covers (const document_revert_lost_t *self, dt_bytes_t path);

// Whether a difference must not be taken back: it is covered, it would remove a directory that has a
// lost key, or it is a part of lost types.
bool document_revert_lost_skips (document_revert_lost_t *self, const dt_diff_item_t *item);

// Whether a directory, given with its final dot, has lost keys in or below it.
bool document_revert_lost_is_in (const document_revert_lost_t *self, dt_bytes_t prefix);

// Whether the earlier types of a directory, given with its final dot, are lost.
bool document_revert_lost_is_untyped (const document_revert_lost_t *self, dt_bytes_t prefix);

#endif // DOCUMENT_REVERT_LOST_H
