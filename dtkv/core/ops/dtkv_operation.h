// dtkv_operation - the operations of the store and what they take (docs/internals/PROTOCOL.md section 4).

#ifndef DTKV_OPERATION_H
#define DTKV_OPERATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft/session/dtkv_limits.h"
#include "transport/protocol/protocol.h"

// The request flags that every operation takes. Its row may allow more.
enum { DTKV_FLAGS_ALL = PROTOCOL_FLAG_ABSENT_OK - 1 };

// compare_and_set: what is compared.
typedef enum {
    DTKV_CONDITION_VALUE = 0,
    DTKV_CONDITION_VERSION = 1,
    DTKV_CONDITION_MODIFY_INDEX = 2,
} dtkv_condition_t;

// transaction: what a condition asks of the node at its path.
typedef enum {
    DTKV_IF_EXISTS = 0,
    DTKV_IF_ABSENT = 1,
    DTKV_IF_VERSION = 2,       // equal to a number
    DTKV_IF_MODIFY_INDEX = 3,  // "
    DTKV_IF_VALUE = 4,         // equal to bytes
    DTKV_IF_LOCK_TOKEN = 5,    // the number is the token of a current grant of the lock
    DTKV_IF_CHILD_VERSION = 6, // of a directory, equal to a number
    DTKV_IF_CREATE_INDEX = 7,  // equal to a number
    DTKV_IF_COMPARE = 8,       // something of it stands so to a number or value
    DTKV_IF_ALL_COMPARE = 9,   // the same of all its children in a range
    DTKV_IF_TOPIC_END = 10,    // It is a topic whose next message gets this offset.
    DTKV_IF_POSITION = 11,     // It is a consumer at this offset.
} dtkv_if_t;

// What of a node is compared, and how.
typedef enum {
    DTKV_WHAT_VERSION = 0,
    DTKV_WHAT_MODIFY_INDEX = 1,
    DTKV_WHAT_CREATE_INDEX = 2,
    DTKV_WHAT_VALUE = 3,
    DTKV_WHAT_OWNER = 4, // session
} dtkv_what_t;

typedef enum {
    DTKV_RELATION_EQUAL = 0,
    DTKV_RELATION_NOT_EQUAL = 1,
    DTKV_RELATION_LESS = 2,
    DTKV_RELATION_GREATER = 3,
} dtkv_relation_t;

// diff: what became of a node.
typedef enum {
    DTKV_DIFF_CREATED = 1,
    DTKV_DIFF_REMOVED = 2,
    DTKV_DIFF_CHANGED = 3,
} dtkv_diff_t;

// Does the store have that operation?
bool dtkv_operation_known (uint32_t operation);

// True if the operation goes through the log. False for reads and unknown numbers. The body matters
// for a transaction only: it is a read if all its operations are.
bool dtkv_operation_writes (uint16_t operation, const void *body, size_t bytes);

// Check a request of the store as cheaply as can be, before it is proposed or read: its form, its
// path, its sizes. 0, or the code the store would answer whatever its state is; an unknown
// operation is DTKV_CLIENT_REQ_ERROR. Items of a batch carry their own codes and are not looked
// into, except for their form and number.
int dtkv_operation_validate (uint16_t operation, const void *body, size_t bytes,
                             const dtkv_limits_t *limits);

// The same for what a client sends, but PROTOCOL_HAS_UNKNOWN instead of 0 if the body has elements
// that this version does not know. Strict checking ends here: every version ignores such elements
// when it applies a log entry.
int dtkv_operation_admit (uint16_t operation, const void *body, size_t bytes,
                          const dtkv_limits_t *limits);

#endif // DTKV_OPERATION_H
