// dtkv_stays - the periods in which a group has served a path, as far as its history shows.
//
// A path has one group at a time. A stay lasts from one turn to the next, and each turn says where the
// neighbouring stay is. So the stays of a path form a chain through the groups.

#ifndef DTKV_STAYS_H
#define DTKV_STAYS_H

#include "dtkv/core/tree/dtkv_history_moments.h"
#include "dtkv/core/tree/dtkv_switches.h"

typedef enum {
    DTKV_TURN_ARRIVED,   // A move has brought the path.
    DTKV_TURN_INHERITED, // The mounted directory that had it was removed.
    DTKV_TURN_UNMOUNTED,
    DTKV_TURN_DEPARTED, // With this kind and the following ones, the group loses the path.
    DTKV_TURN_REMOVED,  // The group's own mounted directory was removed.
    DTKV_TURN_PASSED,   // The same, while the path was behind another mount point in it.
    DTKV_TURN_MOUNTED,
} dtkv_turn_kind_t;

typedef struct {
    dtkv_turn_kind_t kind;
    uint64_t index;
    uint64_t link; // The other groups know the turn by this index: for a removal, that of the vote.
    uint32_t peer; // The group of the neighbouring stay; 0 if it was removed from this group.
    uint64_t peer_link;         // If that stay came first: the link of its end.
    const dtkv_switch_t *moved; // Either this is set,
    const dtkv_event_t *event;  // or the event of the mount point.
} dtkv_turn_t;

// `begin` is NULL if the history does not show it, and `end` if the stay goes on. A path that is created
// in order to be mounted has no turn, so `begin` may be the end of an earlier stay.
typedef struct {
    const dtkv_turn_t *begin, *end;
} dtkv_stay_t;

// It borrows from the history and the switches.
typedef struct {
    dtkv_turn_t *turns; // Owned, oldest first.
    size_t count;
} dtkv_stays_t;

// Find the turns of `moments->path`.
void dtkv_stays_init (dtkv_stays_t *self, const dtkv_moments_t *moments,
                      const dtkv_switches_t *switches);
void dtkv_stays_deinit (dtkv_stays_t *self);

// The last turn up to an index, and the first one after it.
dtkv_stay_t dtkv_stays_at (const dtkv_stays_t *self, uint64_t index);

static inline bool dtkv_turn_is_loss (const dtkv_turn_t *self)
{
    return self->kind >= DTKV_TURN_DEPARTED;
}

// Whether an event is that of a plain `mount`, or of an `unmount`, and not of a move or a removal.
bool dtkv_event_mounts (const dtkv_event_t *event);
bool dtkv_event_unmounts (const dtkv_history_t *history, const dtkv_event_t *event);

#endif // DTKV_STAYS_H
