// mirror_revision - keeps the destination's revisions above all that the source has given out.
//
// A client that switches over resumes its watches at a revision of the source. Unless the destination
// answers that this revision is compacted, the client misses changes without noticing (docs/design/etcd.md).

#ifndef MIRROR_REVISION_H
#define MIRROR_REVISION_H

#include "dtkv/service/etcd/etcd_remote.h"

enum {
    MIRROR_MARGIN = 1000000000,            // A raise puts the destination this far ahead,
    MIRROR_MARGIN_MIN = MIRROR_MARGIN / 4, // and is repeated before less than this is left.
};

typedef struct {
    int64_t floor;  // The destination has compacted all revisions below this one.
    bool has_move;  // The destination has the service Move. The caller sets this.
    bool renumbers; // The user accepts lower revisions and versions. The caller sets this too.
    bool is_unable; // The destination cannot raise its revision, and `renumbers` is set.
} mirror_revisions_t;

// Whether mirror_revisions_secure has work to do for this revision of the source.
static inline bool mirror_revisions_are_due (const mirror_revisions_t *self, int64_t source)
{
    return !self->is_unable && source > self->floor - MIRROR_MARGIN_MIN;
}

// Whether a key of the destination must be written again, only to give it a higher revision.
static inline bool mirror_revisions_is_low (const mirror_revisions_t *self, int64_t source,
                                            int64_t mod_revision)
{
    return !self->is_unable && mod_revision - MIRROR_MARGIN_MIN < source;
}

// Raise the destination's revision, unless it is far enough ahead already. Returns gRPC's code. That is
// ETCD_REMOTE_PRECONDITION if the destination cannot do so and `renumbers` is not set; `refusal` says why.
int mirror_revisions_secure (mirror_revisions_t *self, etcd_remote_t *to, int64_t source,
                             char *refusal, size_t refusal_bytes);

#endif // MIRROR_REVISION_H
