// dtkv_schedule_ops - how a timer that repeats is set, fired, and given the offsets of its time zone.
//
// Only the leader's zone data counts. A schedule that is not in UTC notes its path when it is set, when
// it fires, and at each full hour. The leader compares these schedules with its own data, and proposes
// what differs as the entry DTKV_ZONE_SET: path, zone and offsets, back to back for each. The paths are
// not replicated state. If one is lost, its schedule notes it again later. A schedule that waits for space
// notes its path too, so that the leader can say why.
//
// A schedule that has fired by a clock that was far ahead has a deadline that is far ahead too. So when
// the clock may have come back, the leader proposes DTKV_REWIND, whose payload is nil.

#ifndef DTKV_SCHEDULE_OPS_H
#define DTKV_SCHEDULE_OPS_H

#include "dtkv/core/modules/topics/dtkv_schedule.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "raft/session/dtkv_internal.h"

// For a timer_set with `cron`: begin the timer's value with its schedule, and give its lifetime.
// `old` is the timer that is replaced, or NULL. Returns 0, or why the request is refused.
int dtkv_schedule_begin (dtkv_context_t *context, const dtkv_request_t *request,
                         const dtkv_node_t *old, dt_buffer_t *value, dtkv_lifetime_t *lifetime);

// Whether the tree has a schedule. If it has had one, this looks at timers until it finds one.
bool dtkv_schedule_is_any (const dtkv_tree_t *tree);

// Note the path of a schedule for the leader.
void dtkv_schedule_note (dtkv_tree_t *tree, const dtkv_path_t *path);

// Its deadline has come: publish an occurrence if one is due, and give it a new deadline. Returns the
// work, counted in removed keys.
uint64_t dtkv_schedule_wake (dtkv_tree_t *tree, dtkv_node_t *timer, const dtkv_change_t *change,
                             uint64_t now_ms);

// The first zone in a valid write that this node does not know. Its data is NULL if there is none.
msgpack_slice_t dtkv_schedule_unknown_zone (const dtkv_zones_t *zones, uint16_t operation,
                                            msgpack_slice_t body);

// Check some of the noted schedules, and append the payload of DTKV_ZONE_SET if any needs it. If one
// lacks its zone or waits for space, `warning` gets a text for the log, without a zero at its end.
// The payload also gets the noted pauses (dtkv_schedule_limit.h).
void dtkv_schedule_plan_zones (const dtkv_tree_t *tree, dt_buffer_t *payload, dt_buffer_t *warning);

// Apply that entry. Schedules that are gone, or cannot be changed now, are left out. False if it is
// malformed.
bool dtkv_schedule_set_zones (dtkv_tree_t *tree, msgpack_slice_t payload,
                              const dtkv_change_t *change, uint64_t now_ms);

// Apply DTKV_REWIND: make the schedules due that are ahead of the clock. False if it is malformed.
bool dtkv_schedule_rewind_all (dtkv_tree_t *tree, msgpack_slice_t payload,
                               const dtkv_change_t *change, uint64_t now_ms);

#endif // DTKV_SCHEDULE_OPS_H
