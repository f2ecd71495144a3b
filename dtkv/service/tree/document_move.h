// document_move - moves or copies a key or a directory with its types, in one write that never overwrites.
//
// The node moves a key's type (docs/design/store.md). For a copy, and to keep an inherited secret mark, the write also
// changes the `%types` keys. One that the caller may not read is left alone.

#ifndef DOCUMENT_MOVE_H
#define DOCUMENT_MOVE_H

#include "dtkv/service/service_caller.h"

// Set the first members, and leave the rest zero.
typedef struct {
    service_caller_t *caller;
    dt_bytes_t from, to;
    uint32_t flags; // DT_PARENTS or 0.
    bool copies;
    // Called with the source before each attempt; false gives up. It must refuse a destination that
    // exists, and a copy must have it. Without it, a move whose types cannot be written goes without them.
    bool (*check) (void *user, const dt_node_t *source);
    void *user;
    uint64_t known; // `check` may set it: nothing below the source may have a later index. 0: any.
    dt_result_t *result; // Of the last request, or NULL. The caller frees it.
    char why[256];       // Why this code has refused; empty if the node or `check` has.
} document_move_t;

// Returns a code of the client, and reports nothing, because a front end has its own words for these.
int document_move (document_move_t *self);

#endif // DOCUMENT_MOVE_H
