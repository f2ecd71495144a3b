// dtkv_audit - who changed what: a line of JSON for each write that a store applied.
//
// The lines follow from the log alone, refused writes among them, so every replica has the same:
//
//     {"time":"2026-01-31T23:59:59.999Z","group":1,"index":17,"principal":"0","name":null,
//      "session":0,"operation":"put","paths":["app.url"],"code":0}
//
//     time        the leader's wall clock, as in a node's meta data
//     principal   number of who asked; text, since readers of JSON round large numbers
//     name        his name then; null: none is known, or nobody asked
//     session     0: none
//     paths       of what was changed, or was to be; dt_escape.h says how bytes become text. Values
//                 are nowhere. Of a range that was removed each value that went; its directory only
//                 if that failed
//     operations  only of a transaction or a patch, or behind guards: for each path what was done there
//     codes       only if some of it failed though the whole did not: for each path how it ended
//     message     only of a patch that has one
//     repeats     only if an earlier entry carried this out: which; it was not done again
//     code        the answer's (docs/internals/PROTOCOL.md); 0 and 3: done
//
// What ended by itself stands there as the operation `expire`, the rules that a group takes over from
// another one as `rules_copy`. What goes with a session stands in
// its `session_close`. Whatever only keeps a session or a lock alive has no line.
//
// An administrative entry has a second line directly before its own: see dtkv_act.h.
//
// Two kinds of lines differ from node to node. With `missing_from` one stands for entries that have
// no lines here: this is the first and `index` the last. With `complete` it says that none is
// missing up to `index`, though the last ones may have had nothing to tell.

#ifndef DTKV_AUDIT_H
#define DTKV_AUDIT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "base/dt_calendar.h"
#include "dtkv/core/ops/dtkv_act.h"
#include "dtkv/core/tree/dtkv_range.h"
#include "raft/machine/dt_machine.h"
#include "raft/session/dtkv_limits.h"
#include "raft/session/dtkv_path.h"
#include "raft/session/session_ops.h"
#include "transport/protocol/msgpack_cursor.h"

// An entry that was applied.
typedef struct {
    const dt_entry_t *entry; // with its position in the log
    uint64_t index;          // As clients see it; 0: that position.
    int code;                // of the answer
    uint64_t first_index;    // if it was carried out before: the entry that did; else 0
    msgpack_slice_t reply;   // body of the answer
    msgpack_slice_t name;    // of the principal; no bytes: none is known
} dtkv_applied_t;

typedef struct dtkv_audit dtkv_audit_t;

// Who keeps the lines of a group. What begins with this is its own.
struct dtkv_audit {
    uint32_t group_id;
    uint64_t known; // entries up to this one have their lines, or nobody can say what they did
    // Take the line of an entry, after that of its act if it has one. `known` is that entry.
    void (*take) (dtkv_audit_t *self, const uint8_t *line, size_t bytes);
    // The state is that of a snapshot: there will be no lines behind `known` up to this entry.
    void (*skip) (dtkv_audit_t *self, uint64_t index);
    struct raft_pacer *pacer; // Borrowed from the store: long lines are charged to it. May be NULL.
    // Of dtkv_audit.c:
    dt_buffer_t gone;   // paths of what ended while an entry was applied: length (4 bytes), path
    dt_buffer_t ranges; // the same of what went with ranges; an empty path ends each of them
    size_t ranges_told; // bytes of that
    dt_buffer_t act;    // the line of the entry as an administrative act; empty: it is none
    dt_buffer_t line;   // being written
    dt_buffer_t operations;
    dt_buffer_t codes;
    uint64_t second; // whose text `time` is
    char time[DT_CALENDAR_BYTES];
};

// Free what dtkv_audit.c keeps.
void dtkv_audit_deinit (dtkv_audit_t *self);

// Something ended by itself, or with its session.
void dtkv_audit_note_gone (dtkv_audit_t *self, const uint8_t *path, uint32_t bytes);

// The values in `count` spans of a directory's children are being removed. The line lists the directory
// instead of them without `names_values`, or if the paths of the entry's ranges would
// exceed DTKV_AUDIT_RANGE_BYTES_MAX.
enum { DTKV_AUDIT_RANGE_BYTES_MAX = 128 * 1024 * 1024 };
void dtkv_audit_note_range (dtkv_audit_t *self, const dtkv_path_t *directory,
                            const dtkv_order_t *children, const dtkv_range_span_t *spans,
                            size_t count, bool names_values);

// The entry that is being applied is an administrative act.
void dtkv_audit_note_act (dtkv_audit_t *self, const dtkv_act_t *act);

// An entry was applied: have its line taken, if it has one and is not known.
void dtkv_audit_tell (dtkv_audit_t *self, const dtkv_applied_t *applied,
                      const dtkv_limits_t *limits);

// The same, from what a group's state says about the entry.
void dtkv_audit_tell_applied (dtkv_audit_t *self, const session_applied_t *applied);

// Append a line of the other two kinds.
void dtkv_audit_write_missing (dt_buffer_t *out, uint32_t group_id, uint64_t from, uint64_t to,
                               uint64_t wall_ms);
void dtkv_audit_write_complete (dt_buffer_t *out, uint32_t group_id, uint64_t index,
                                uint64_t wall_ms);

// Read which entry a whole line is about, without its newline. False: it is no such line.
bool dtkv_audit_read_place (const uint8_t *line, size_t bytes, uint32_t *group_id, uint64_t *index);

#endif // DTKV_AUDIT_H
