// dtkv_tie - connects the entries in which several groups carry out one transaction (docs/design/sharding.md).
//
// The home writes the tie when it decides, and each group keeps it in its history. It is a run of members:
// first the home, and then each other group that changes something. A ticket is the index of the group's
// hold, or for the home that of the decision.
//
// In the history of a group that has voted, one more member follows. It has the group 0 and no paths, and
// its ticket is the wall time at which the hold began. Release 0.4.0 does not write it, and ignores it.

#ifndef DTKV_TIE_H
#define DTKV_TIE_H

#include "dtkv/core/tree/dtkv_undo.h"
#include "transport/protocol/msgpack_cursor.h"

enum {
    DTKV_TIE_PATHS_BYTES_MAX = 2048
}; // Of one member. The home's record has them, so it is FROZEN.

typedef struct {
    uint32_t group;
    uint64_t ticket;
    msgpack_slice_t paths; // A run. The group changes nothing that is not at or below one of them.
} dtkv_tie_member_t;

// Fill an empty buffer with the paths that an undo log has changes for. If they are too many or too long, a
// directory above all of them takes their place.
void dtkv_tie_write_paths (const dtkv_undo_t *undo, dt_buffer_t *paths);

void dtkv_tie_add (dt_buffer_t *tie, dtkv_tie_member_t member);

// False at the end of the run, or if it is malformed.
bool dtkv_tie_next (msgpack_cursor_t *tie, dtkv_tie_member_t *member);

#endif // DTKV_TIE_H
