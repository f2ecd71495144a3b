// dtctl_resume - the named producer of `publish`, which continues an input that it has seen before.
//
// A checkpoint is "dtctl:" and the 128-bit BLAKE2b of all messages so far, in hexadecimal. The hash
// covers each message's value, key, number of headers, and headers. A number has 8 bytes, the lowest
// first. Bytes follow their length plus 1, and nil is the number 0. Stored checkpoints depend on this.
//
// An int result is 0, or an exit code after complaining.

#ifndef DTCTL_RESUME_H
#define DTCTL_RESUME_H

#include "dtkv/cli/queue/dtctl_partitions.h"

typedef struct dtctl_resume dtctl_resume_t;

// Open the producer, which fences its previous process. Destroy *self_p in any case.
int dtctl_resume_open (dtctl_resume_t **self_p, dtctl_t *dtctl, const dtctl_partitions_t *topics,
                       dt_bytes_t name);
void dtctl_resume_destroy (dtctl_resume_t **self_p);

// Whether the input has been found to begin with all earlier messages. Until then, publish nothing,
// and pass each message to dtctl_resume_check.
bool dtctl_resume_is_verified (const dtctl_resume_t *self);

// *is_published: the message must be skipped. Otherwise, keep it for dtctl_resume_publish.
int dtctl_resume_check (dtctl_resume_t *self, const dt_message_t *message, bool *is_published);

// The input has ended. Fails if that was too early.
int dtctl_resume_end (const dtctl_resume_t *self);

// Publish the next messages, and set the outcome and offset of those that were sent. One that its
// partition already had is DT_OUTCOME_DONE with DT_NO_OFFSET.
int dtctl_resume_publish (dtctl_resume_t *self, const dt_message_t *messages, size_t count,
                          dt_published_t *published);

#endif // DTCTL_RESUME_H
