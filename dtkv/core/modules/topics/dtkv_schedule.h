// dtkv_schedule - the part of a timer's value that makes it repeat (docs/design/topics.md).
//
// It is a bin in front of the messages, and holds
// [ cron, zone, after-s, left-s, gap-from-s, gap-to-s, [ from-s, offset-s ... ] ].
// Only this decides what fires. The timer's deadline merely says when to look at it again.

#ifndef DTKV_SCHEDULE_H
#define DTKV_SCHEDULE_H

#include "dtkv/core/modules/topics/dtkv_cron.h"
#include "dtkv/core/tree/dtkv_node.h"

enum {
    DTKV_SCHEDULE_BYTES_MAX = 2048, // As it is stored.
    // What it may add to each message.
    DTKV_SCHEDULE_HEADERS = 3,
    DTKV_SCHEDULE_HEADER_BYTES = 512,
    // It waits for a clock that is back by up to so much. Vixie cron has the same limit.
    DTKV_SCHEDULE_WAIT_S = 3 * 3600,
};

typedef struct {
    msgpack_slice_t text, zone_name; // Borrowed.
    dtkv_cron_t cron;
    int64_t after_s; // The occurrences up to this time are done with.
    int64_t left_s;  // What after_s was before the last rewind; or 0.
    // The last long span in which it published nothing. At first, that is all time before it was set.
    int64_t gap_from_s, gap_to_s;
    dtkv_zone_t zone; // Not known until a leader has put the offsets into the log.
} dtkv_schedule_t;

// What to publish, in seconds since 1970.
typedef struct {
    int64_t time_s;
    int64_t missed_since_s; // The first of the earlier occurrences that it also stands for; or 0.
} dtkv_occurrence_t;

// Make a schedule that starts now. An empty zone is UTC. Returns 0, or why it is refused.
int dtkv_schedule_init (dtkv_schedule_t *self, msgpack_slice_t text, msgpack_slice_t zone_name,
                        uint64_t wall_ms, dt_buffer_t *why);

// Let a new schedule continue where the one that it replaces has stopped.
void dtkv_schedule_succeed (dtkv_schedule_t *self, const dtkv_schedule_t *old);

// False if the timer does not repeat, or its schedule is damaged.
bool dtkv_schedule_read (dtkv_schedule_t *self, const dtkv_node_t *timer);
void dtkv_schedule_write (const dtkv_schedule_t *self, dt_buffer_t *out);

// The next occurrence, in ms since 1970; 0 while the zone's offsets are not known.
uint64_t dtkv_schedule_next_ms (const dtkv_schedule_t *self);

// Whether it has reached a time that is too far ahead of the clock to wait for, and the clock is back in
// the span that it jumped over. Any other clock would repeat occurrences, so it is taken to be wrong.
bool dtkv_schedule_is_ahead (const dtkv_schedule_t *self, uint64_t wall_ms);

// Take the next occurrence to publish. False if none is due. A schedule that is ahead is rewound to
// the clock, so it may change even then.
bool dtkv_schedule_advance (dtkv_schedule_t *self, uint64_t wall_ms, dtkv_occurrence_t *occurrence);

// Whether a timer's message leaves room for the headers of an occurrence, and has none of their names.
bool dtkv_schedule_takes_message (msgpack_cursor_t *messages);

// Append the timer's next message, with the headers of an occurrence.
void dtkv_schedule_stamp (const dtkv_node_t *timer, dtkv_occurrence_t occurrence,
                          msgpack_cursor_t *messages, dt_buffer_t *out);

bool dtkv_zone_is_utc (msgpack_slice_t name);

// Read a zone from this node's own data, for the years around a time. False if it is not there.
bool dtkv_zone_look_up (dtkv_zone_t *self, const dtkv_zones_t *zones, msgpack_slice_t name,
                        uint64_t wall_ms);

// What is not a valid list of periods fails the cursor.
void dtkv_zone_read (dtkv_zone_t *self, msgpack_cursor_t *cursor);
void dtkv_zone_write (const dtkv_zone_t *self, dt_buffer_t *out);

// Replace the zone's offsets. A fixed time that has fired by the old ones does not fire again.
void dtkv_schedule_set_zone (dtkv_schedule_t *self, const dtkv_zone_t *zone);

#endif // DTKV_SCHEDULE_H
