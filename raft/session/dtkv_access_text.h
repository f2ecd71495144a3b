// dtkv_access_text - what the values below `@access` say, read line by line.
//
//     @access.roles.NAME    grants
//     @access.who.NAME      of a principal: keys, roles, grants of his own
//
//     list app.jobs         a verb, and the subtree in which it is granted
//     read .                everywhere
//     role billing          all that @access.roles.billing grants
//     key 5f0c...           64 hex digits: who proves that he has it, is this principal
//
// The verbs are list (names and what is known of nodes), read (values too, and their history),
// watch (the same while it changes), write, lock, all (of these), admin (whatever there is), and
// operate, which is about nodes and groups and has no path. Each has what stands before it in
// `list, read, watch`. The narrow verbs publish and create (docs/design/access.md) allow parts of write and admin.
//
// The last lines say when each permission began (dtkv_access_since.h).
//
// Empty lines say nothing. Whoever puts another line there is told which one it is.

#ifndef DTKV_ACCESS_TEXT_H
#define DTKV_ACCESS_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "raft/session/dtkv_limits.h"
#include "transport/protocol/msgpack_cursor.h"

typedef enum {
    DTKV_ACCESS_GRANT,
    DTKV_ACCESS_ROLE,
    DTKV_ACCESS_KEY,
    DTKV_ACCESS_NUMBER, // of a principal, in a copy of another group's rules (dtkv_rules.h)
    DTKV_ACCESS_ALL,
} dtkv_access_kind_t;

typedef struct {
    dtkv_access_kind_t kind;
    uint32_t rights;      // of a grant: protocol_right_t, with all that they include
    msgpack_slice_t text; // path or name; points into what is read
    uint64_t number;      // of the principal, or the key's: curve_key_number
    uint8_t key[32];      // the whole key
    bool is_since; // It only gives the time of a grant or role, or with DTKV_ACCESS_ALL of all.
    uint64_t since_ms;
} dtkv_access_line_t;

// A value being read.
typedef struct {
    msgpack_slice_t left; // at first the whole value
    bool of_role;         // it takes grants only
    bool of_copy;         // it may say the principal's number
    bool has_since;       // It may have lines that begin with `since`.
    uint32_t line;        // number of the last one read, from 1
    const char *why;      // what is wrong with it; NULL: nothing
} dtkv_access_text_t;

// Read the next line that says something. False: there is none, or it is wrong, and then `why` is
// set.
bool dtkv_access_text_next (dtkv_access_text_t *self, const dtkv_limits_t *limits,
                            dtkv_access_line_t *line);

// The part of a value before its first line that begins with `since`.
msgpack_slice_t dtkv_access_text_head (msgpack_slice_t value);

// Append a value with the lines of narrow verbs moved to the end of that part, as the state machine
// has always done for its copy of the rules. Replicas must agree on that copy. Its size stays the same.
void dtkv_access_text_order (msgpack_slice_t value, dt_buffer_t *out);

// The verb for a right, as people write it.
const char *dtkv_access_verb (uint32_t right);

#endif // DTKV_ACCESS_TEXT_H
