// document_clocks - measures how far the wall clocks of two groups differ.
//
// A write has the time of the node that led its group then. That may have been any voter, so each is
// asked for its clock. A clock that has jumped lately may have been wrong by that much.

#ifndef DOCUMENT_CLOCKS_H
#define DOCUMENT_CLOCKS_H

#include "dtkv/service/service_caller.h"

typedef struct {
    service_caller_t *caller; // Borrowed.
    uint32_t group;           // Other groups are compared with this one; 0: the client's own.
    dt_buffer_t readings;     // What each node has answered. No node is asked twice.
} document_clocks_t;

void document_clocks_deinit (document_clocks_t *self);

// The most by which a voter of `other` may differ from a voter of the first group. It is 0 if the clocks
// agree as closely as a quick round trip can show. Clocks that cannot be read are left out, and make it
// return false.
bool document_clocks_apart (document_clocks_t *self, uint32_t other, uint64_t *apart_ms);

// Append a sentence that says how far the clocks differ, if they do.
void document_clocks_explain (uint64_t apart_ms, dt_buffer_t *text);

// Report the failure of a read of the past, with that sentence.
int document_clocks_fail (service_caller_t *caller, dt_bytes_t path, int code,
                          const dt_result_t *result, uint64_t apart_ms);

#endif // DOCUMENT_CLOCKS_H
