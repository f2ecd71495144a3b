// document_clocks - measures how far the wall clocks of two groups differ.
//
// A write has the time of the node that led its group then. That may have been any voter, so each is
// asked for its clock. A clock that has been corrected since goes unnoticed.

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

#endif // DOCUMENT_CLOCKS_H
