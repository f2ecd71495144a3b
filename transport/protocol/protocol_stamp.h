// protocol_stamp - orders the kept writes of a subtree that is, or has been, in several groups (docs/design/sharding.md).
//
// Indexes of two groups cannot be compared, so such a subtree files each write under a *stamp*:
//
//     42 bits: the time in ms, plus 2^33 | 8 bits: a counter | 1 bit: it spans groups | 12 bits: a group
//
// A write from before the subtree was divided has its index as its stamp, which is lower than all others.
// Stamps are stored, so these numbers must never change.

#ifndef PROTOCOL_STAMP_H
#define PROTOCOL_STAMP_H

#include <stdbool.h>
#include <stdint.h>

#define PROTOCOL_STAMP_LEAST (UINT64_C (1) << 54)

// In place of an index, a request may have a stamp with this bit.
#define PROTOCOL_STAMP_GIVEN (UINT64_C (1) << 63)

enum {
    PROTOCOL_STAMP_SPANS = 1 << 12,
    PROTOCOL_STAMP_TICK = 1 << 13,
    PROTOCOL_STAMP_MS = 1 << 21,
};

// The lowest stamp of a millisecond. Times after the year 2100 are cut off.
static inline uint64_t protocol_stamp_of (uint64_t wall_ms)
{
    const uint64_t last_ms = UINT64_C (4102444800000);
    return PROTOCOL_STAMP_LEAST + (wall_ms < last_ms ? wall_ms : last_ms) * PROTOCOL_STAMP_MS;
}

// The millisecond of a stamp; 0 if the stamp is an index.
static inline uint64_t protocol_stamp_ms (uint64_t stamp)
{
    stamp &= ~PROTOCOL_STAMP_GIVEN;
    return stamp < PROTOCOL_STAMP_LEAST ? 0 : (stamp - PROTOCOL_STAMP_LEAST) / PROTOCOL_STAMP_MS;
}

// The stamps of one group have the order of its log, whatever its clock has shown.
static inline bool protocol_stamps_share_group (uint64_t one, uint64_t other)
{
    return (one ^ other) % PROTOCOL_STAMP_SPANS == 0;
}

// If two clocks disagree by more than this, one of them was wrong by an unknown amount.
enum { PROTOCOL_SKEW_MS = 1000 };

#define PROTOCOL_NEVER_MS (UINT64_C (1) << 48)

// The milliseconds in which something may have happened. Both ends belong to it.
typedef struct {
    uint64_t earliest_ms, latest_ms;
} protocol_period_t;

// When a write was made. Stamps never go back, so they run ahead of a clock that has been set back.
static inline protocol_period_t protocol_stamp_period (uint64_t stamp, uint64_t wall_ms)
{
    const uint64_t stamp_ms = protocol_stamp_ms (stamp);
    const bool is_ahead = stamp_ms > wall_ms + PROTOCOL_SKEW_MS;
    return (protocol_period_t) {wall_ms < stamp_ms ? wall_ms : stamp_ms,
                                is_ahead ? PROTOCOL_NEVER_MS : stamp_ms};
}

// The last element of versions_list and versions_log, and the one after `after` in versions_diff.
typedef enum {
    PROTOCOL_PARTS_NONE,
    PROTOCOL_PARTS_PAGE,   // Answer for this group alone, and name the mount points below the path.
    PROTOCOL_PARTS_MOMENT, // versions_log: tell only what this group knows about the index.
    PROTOCOL_PARTS_RENAMES, // versions_log: list only the renames, in all of this group's subtrees.
} protocol_parts_t;

// How a group knows when an index was current. A higher number overrides a lower one.
typedef enum {
    PROTOCOL_MOMENT_UNKNOWN,
    PROTOCOL_MOMENT_BETWEEN, // From the kept writes with nearby indexes.
    PROTOCOL_MOMENT_DATED,   // The history has the time of the last write before it.
    PROTOCOL_MOMENT_BEFORE,  // The next index is a kept write, so "just before that" may be meant.
    PROTOCOL_MOMENT_TIMED,   // The history has the time of this very entry.
    PROTOCOL_MOMENT_EXACT,   // Its stamp is known, but it is not a kept write.
    PROTOCOL_MOMENT_WRITE,   // It is a kept write,
    PROTOCOL_MOMENT_TRIMMED, // of which some changes are no longer kept.
    PROTOCOL_MOMENT_AMBIGUOUS, // It stands for two different stamps.
} protocol_moment_kind_t;

// The writes up to the stamp `least` came before the index, and those above `most` after it.
typedef struct {
    uint64_t kind; // A protocol_moment_kind_t.
    uint64_t least, most;
    uint64_t early_ms, late_ms; // It may have been so much earlier or later than those stamps say.
} protocol_moment_t;

// Combine what two sources know. If neither knows anything, the result is the first.
static inline protocol_moment_t protocol_moment_join (protocol_moment_t one,
                                                      protocol_moment_t other)
{
    protocol_moment_t joined = other.kind > one.kind ? other : one;
    if (one.kind == PROTOCOL_MOMENT_UNKNOWN || other.kind == PROTOCOL_MOMENT_UNKNOWN) {
        return joined;
    }
    if (joined.kind < PROTOCOL_MOMENT_EXACT) {
        joined.least = one.least > other.least ? one.least : other.least;
        joined.most = one.most < other.most ? one.most : other.most;
        joined.early_ms = one.early_ms > other.early_ms ? one.early_ms : other.early_ms;
        joined.late_ms = one.late_ms > other.late_ms ? one.late_ms : other.late_ms;
    } else if (one.kind >= PROTOCOL_MOMENT_WRITE && other.kind >= PROTOCOL_MOMENT_WRITE &&
               one.least != other.least) {
        joined.kind = PROTOCOL_MOMENT_AMBIGUOUS;
    }
    return joined;
}

// The highest stamp that may have come before the index, once all sources have been joined.
static inline uint64_t protocol_moment_latest (protocol_moment_t self)
{
    const bool has_time = self.kind == PROTOCOL_MOMENT_DATED || self.kind == PROTOCOL_MOMENT_TIMED;
    const uint64_t end_of_ms = (self.least + 1) | (PROTOCOL_STAMP_MS - 1);
    return has_time && end_of_ms < self.most ? end_of_ms : self.most;
}

// The message of a page of versions_log that ends at the time of the reader's grant.
#define PROTOCOL_LOG_IS_CUT                                                                        \
    "the changes from before you got your permission are not shown, because it was not granted "   \
    "--with-past"

#endif // PROTOCOL_STAMP_H
