// document_revert - takes a subtree back to an earlier state, or undoes the writes of a period.

#ifndef DOCUMENT_REVERT_H
#define DOCUMENT_REVERT_H

#include "dtkv/client/dt_client_patch.h"
#include "dtkv/service/tree/document_types.h"

typedef struct document_revert document_revert_t;

typedef struct {
    dt_bytes_t path;    // Borrowed for the life of the revert.
    dt_bytes_t message; // Likewise. It may be empty.
    uint64_t index;     // Or DT_AT_TIME, unless one write is undone.
    bool
        is_in_parts; // Make as many writes as it takes. Only an undo checks that their keys are unchanged.
    bool is_undo;       // Take back only the write at the index; or with `has_end`,
    bool has_end;       // the writes after that moment
    uint64_t end;       // and up to this one.
    bool skips_lost;    // Leave keys as they are if their versions are gone, instead of refusing.
    bool removes_moved; // An undo removes what the write moved in, instead of moving it back.
    // Keep the present values for document_step_t, and refuse differences that exceed the caller's room.
    bool keeps_values;
    bool is_confirmed; // The user has seen the operations, so an undo must not go on with others.
} document_revert_options_t;

// One operation. A key that becomes a directory, or the reverse, is a removal and a creation.
typedef struct {
    dt_bytes_t path;
    dt_state_t before,
        after; // Now, and after the revert. The value of `before` needs `keeps_values`.
    document_retype_t retype;
    bool is_type_only; // Not an operation: it says what that on a `%types` key means for this key.
} document_step_t;

document_revert_t *document_revert_new (service_caller_t *caller,
                                        document_revert_options_t options);

// Accepts NULL.
void document_revert_destroy (document_revert_t **self_p);

// Find the operations. The functions below may be called once this has succeeded.
int document_revert_plan (document_revert_t *self);

// A number that stands for the operations, and for the present state of their keys.
uint64_t document_revert_fingerprint (const document_revert_t *self);

// Call `each` for the operations, in their order. With `keeps_values`, secret values are masked.
void document_revert_each (const document_revert_t *self,
                           void (*each) (void *user, const document_step_t *step), void *user);

// Note the topics that differ and stay. Returns false if there are none.
bool document_revert_say_topics (const document_revert_t *self);

// Note the locks, temporary keys and revoked credentials that differ and stay.
void document_revert_say_temporary (const document_revert_t *self);

// Note the keys that stay because of `skips_lost`. Returns false if there are none.
bool document_revert_say_lost (const document_revert_t *self);

// An undo that another write disturbs is planned and sent again, until the caller's timeout.
// Check that the operations fit one write, and make it unless this is a dry run. *index is set to the index of the write, or to 0 if there was none.
int document_revert_send (document_revert_t *self, bool is_dry_run, uint64_t *index);

// One of the notes of document_revert_say_rest, which does not apply if the undo has both ends.
#define DOCUMENT_MOVE_NOTE                                                                         \
    "if that write moved keys out of this path, the other end of the move is not undone"

// Note what lies outside the revert. Returns false if a subtree in another group was left out, or
// if the earlier type of a key is lost.
bool document_revert_say_rest (const document_revert_t *self);

#endif // DOCUMENT_REVERT_H
