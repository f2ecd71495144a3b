// dtkv_tap_step - the log entries by which leaders run the change feeds that span groups (docs/design/topics.md).
//
// Each is the `data` of a DTKV_STEP_FEED, as one msgpack array of the fields below. A reply with the code
// 0 has the same form. Every step is safe to repeat.

#ifndef DTKV_TAP_STEP_H
#define DTKV_TAP_STEP_H

#include "dtkv/core/modules/topics/dtkv_taps.h"

// The numbers are stored. Each step has the feed's name. The comments begin with its other fields.
typedef enum {
    // In the topic's group. The replies have the feed's id, stamp, writer and topic_group.

    // writer, code (an operation), data (its body), stamp: carry out a client's request. With an id, only
    // find that feed. The reply has the request's code, its body as `data`, and its message as `path`.
    // If `stamp` is not what the topic gives now, the reply has only that stamp, and the code DTKV_BUSY.
    DTKV_TAP_OPEN = 1,
    // group, data (parcels): append what is new. The reply's number is that of the group's last parcel.
    // DTKV_NOT_FOUND: the feed has ended.
    DTKV_TAP_DELIVER = 2,

    // In a group that has or needs a tap.

    DTKV_TAP_INSTALL = 3, // stamp, writer, topic_group, above, path (a part; or empty).
    // The same. The reply's `data` is a run of the paths and groups to go on with.
    DTKV_TAP_EXPLORE = 4,
    // stamp, code: the feed has ended, unless the tap has another stamp than one that is given. With the
    // code 1, the topic's group is gone instead. It may have passed the topic on, so the tap only rests.
    DTKV_TAP_END = 5,
    // path, code (1 if the sender has waited long): DTKV_BUSY until the changes at a path that the group
    // has given up are delivered. The reply's code is 1 if it has not given the path up.
    DTKV_TAP_CONFIRM = 6,
    // number: DTKV_BUSY until the parcels up to this one are delivered. The reply has the latest number,
    // and the code 1 if a transaction is about to add a parcel.
    DTKV_TAP_DRAIN = 11,
    // path: the reply's code is 1 if the group has this part, but does not collect its changes. Without a
    // path, the code is 1 if the tap rests. Its `data` is a run of the paths and groups to which its parts
    // lead, and the topic's group has a run of all groups of the feed in `path`. This step changes nothing,
    // so it does no harm that nodes up to 0.4.0 refuse it.
    DTKV_TAP_INSPECT = 12,

    // In the leader's own group. With the code 1, changes were lost.

    DTKV_TAP_DELIVERED = 7, // number, code: drop the parcels up to this one.
    DTKV_TAP_OPENED = 8,    // number, data: keep the reply to an errand's DTKV_TAP_OPEN.
    // number, code, data (as before, or empty): finish an errand. For VERIFY, `stamp` is the number of the
    // last parcel that the topic has.
    DTKV_TAP_DONE = 9,
    DTKV_TAP_FAILED = 10, // number: drop an errand if nobody waits for it any more.
} dtkv_tap_step_kind_t;

typedef struct {
    uint32_t kind;
    dtkv_feed_name_t name;
    uint64_t stamp;
    uint64_t writer;
    uint64_t number;
    uint32_t topic_group;
    uint32_t group;
    uint32_t above; // A dtkv_above_t.
    uint32_t code;
    msgpack_slice_t path;
    msgpack_slice_t data;
} dtkv_tap_step_t;

void dtkv_tap_step_write (const dtkv_tap_step_t *self, dt_buffer_t *out);

// False if it is malformed. The slices point into `encoded`.
bool dtkv_tap_step_read (dtkv_tap_step_t *self, msgpack_slice_t encoded);

// A step with what a tap knows about its feed. It points into the tap.
dtkv_tap_step_t dtkv_tap_describe (const dtkv_tap_t *tap);

#endif // DTKV_TAP_STEP_H
