// snapshot_check - asks a state machine's own reader whether it would load a snapshot's content.
//
// Checksums only show that a file is what was written. This interface lets the code that handles
// files ask the other question, without knowing the state machine. An implementation begins with
// this struct. It does not build the state, and shares nothing with a running machine.

#ifndef SNAPSHOT_CHECK_H
#define SNAPSHOT_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct snapshot_check snapshot_check_t;

typedef struct {
    // Take the next bytes of the content. An error is remembered for `finish`.
    void (*feed) (snapshot_check_t *self, const uint8_t *data, size_t bytes);
    // The verdict, as for snapshot_check_finish. Sets `why` unless it is 0.
    int (*finish) (snapshot_check_t *self, uint64_t state_digest);
    // Free a part of the check, in little time. Returns false once it has freed `self`.
    bool (*free_some) (snapshot_check_t *self);
} snapshot_check_ops_t;

struct snapshot_check {
    const snapshot_check_ops_t *ops;
    // The user of the check may set these three.
    void (*pause) (void); // Called between two steps of work, each well below a millisecond.
    bool passes_foreign;  // The content of another state machine is not an error.
    bool passes_newer;    // Content in a newer format is not an error.
    char why[160];        // Why the content was rejected. Empty unless it was.
};

// Begin a check. The seed is for hash tables, and must not be known to those who chose the keys.
typedef snapshot_check_t *(snapshot_check_new_fn) (uint64_t seed);

// Free the check. Accepts NULL.
void snapshot_check_destroy (snapshot_check_t **self_p);

// Give it the next bytes of the content, in pieces of any size.
void snapshot_check_feed (snapshot_check_t *self, const void *data, size_t bytes);

// Call this once, after the last byte, with the digest from the file's trailer. DT_ERR_CORRUPT: the
// reader rejects the content, or arrives at another digest. DT_ERR_FOREIGN: the content belongs to
// another state machine. DT_ERR_NEWER_FORMAT.
int snapshot_check_finish (snapshot_check_t *self, uint64_t state_digest);

#endif // SNAPSHOT_CHECK_H
