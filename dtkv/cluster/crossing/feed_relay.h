// feed_relay - what a group's leader does for one tap: it delivers parcels, and runs errands (docs/design/topics.md).
//
// A task is copied out of the store first, and is then carried out with steps alone. It keeps nothing that
// matters, so it can be cut short, repeated, or run by two leaders at once.

#ifndef FEED_RELAY_H
#define FEED_RELAY_H

#include "dtkv/core/modules/topics/dtkv_tap_step.h"

typedef struct {
    void *argument;
    // Have a group apply the payload of a DTKV_STEP, and wait. Returns a code of the protocol, and
    // replaces `reply` by the body.
    int (*call) (void *argument, uint32_t group, const dt_buffer_t *payload, dt_buffer_t *reply);
    // Whether a group that does not answer has been removed.
    bool (*is_gone) (void *argument, uint32_t group);
} feed_port_t;

// Start with `port` and `group`, and the rest zero.
typedef struct {
    feed_port_t port;
    uint32_t group;       // The leader's own.
    uint32_t waits_for;   // The group that the last call went to.
    size_t shrinks;       // How often a delivery was too large for the topic's log.
    uint64_t last_errand; // Errands take turns.

    // The task.
    dt_buffer_t task;     // A dtkv_tap_step_t.
    dt_buffer_t result;   // Of an OPEN errand.
    uint32_t errand;      // Its kind; 0 for a delivery.
    size_t announcements; // Among the tap's errands, with this one.
    bool has_ended;       // Of the tap.
    bool is_one_parcel;
    bool has_lost_topic; // The topic's group is gone.
    bool must_search;    // A tap has rested, so parts of the source may have none.
    bool has_found_part; // One had none, and no errand has reported that yet.
} feed_relay_t;

void feed_relay_deinit (feed_relay_t *self);

// Copy the next task. False if there is none.
bool feed_relay_take_parcels (feed_relay_t *self, const dtkv_tap_t *tap);
bool feed_relay_take_errand (feed_relay_t *self, const dtkv_tap_t *tap, uint64_t cluster_ms);

// Carry it out. Returns 0, or the code for which it has to be tried again.
int feed_relay_run (feed_relay_t *self);

#endif // FEED_RELAY_H
