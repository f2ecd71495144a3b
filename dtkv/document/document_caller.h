// document_caller - the program for which this library works: dtctl, or a request to the console.
//
// A function that takes a caller and returns an int returns 0 on success. Otherwise it has reported
// one failure through `fail` or `refuse`, and returns what that call returned.

#ifndef DOCUMENT_CALLER_H
#define DOCUMENT_CALLER_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/document/document_entries.h"

// Why the library gives up, if no request has failed.
typedef enum {
    DOCUMENT_INVALID,          // The path, the index or the document cannot be used for this.
    DOCUMENT_BAD_RANGE,        // The end of a range of indexes is in the future.
    DOCUMENT_IN_THE_WAY,       // Something in the subtree prevents the change.
    DOCUMENT_CHANGED,          // Another write came between the reading and the writing.
    DOCUMENT_TOO_BIG,          // A limit is exceeded.
    DOCUMENT_UNSTEADY,         // The subtree changed during each attempt to read it.
    DOCUMENT_BAD_TYPES,        // A `%types` key is malformed.
    DOCUMENT_BAD_REPLY,        // A reply is malformed, and nothing was written.
    DOCUMENT_BAD_CONFIRMATION, // The reply to a successful write is malformed.
} document_fault_t;

// A program makes this the first member of a struct of its own.
typedef struct document_caller document_caller_t;
struct document_caller {
    dt_client_t *client;         // Borrowed and connected.
    dt_limits_t limits;          // The node's limits.
    const document_room_t *room; // How much of a subtree may be held in memory.
    // The options for the next read, and for the next write.
    dt_call_options_t (*options) (document_caller_t *self, uint32_t flags);
    dt_call_options_t (*write_options) (document_caller_t *self);
    // Report a failed request, whose result may be NULL. Returns a positive number.
    int (*fail) (document_caller_t *self, dt_bytes_t path, int code, const dt_result_t *result);
    // Report any other failure. Returns a positive number.
    int (*refuse) (document_caller_t *self, document_fault_t fault, const char *why);
    // Tell the user something that does not stop the work.
    void (*note) (document_caller_t *self, const char *text);
    // Connect to one node with the same permissions, for `close` to end. NULL if that fails.
    dt_client_t *(*open) (document_caller_t *self, const char *endpoint);
    void (*close) (document_caller_t *self, dt_client_t *client);
};

// Call `fail`, and free the result.
int document_fail_free (document_caller_t *self, dt_bytes_t path, int code, dt_result_t **result_p);

// Call `refuse` with a formatted text.
int document_refuse (document_caller_t *self, document_fault_t fault, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

// Call `refuse` for a malformed reply to a read.
int document_refuse_reply (document_caller_t *self);

// Call `refuse` or `note` with a sentence that begins with a path.
int document_refuse_at (document_caller_t *self, document_fault_t fault, dt_bytes_t path,
                        const char *rest);
void document_note_at (document_caller_t *self, dt_bytes_t path, const char *rest);

#endif // DOCUMENT_CALLER_H
