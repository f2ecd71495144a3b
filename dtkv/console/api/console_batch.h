// console_batch - reads the messages and other byte strings of a JSON body.
//
// They point into the JSON. Decoded base64 replaces its text there, so read each part only once.
// A function that returns false has answered the request.

#ifndef CONSOLE_BATCH_H
#define CONSOLE_BATCH_H

#include "dtkv/console/api/console_fields.h"

typedef struct {
    dt_message_t *messages; // Owned, with their arrays of headers.
    size_t count;
} console_batch_t;

// Read one message, or an array of at least one, into a zeroed batch.
bool console_batch_read (console_batch_t *self, console_call_t *call, json_t *json);

// Free a batch, also after a failure to read it.
void console_batch_deinit (console_batch_t *self);

// Read a field that is a byte string, and not null. A missing field leaves *bytes as it is.
bool console_batch_bytes (const console_fields_t *fields, const char *name, dt_bytes_t *bytes);

#endif // CONSOLE_BATCH_H
