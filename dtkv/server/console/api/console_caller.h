// console_caller - lets dtkv/service work for a request. A failure answers the request.

#ifndef CONSOLE_CALLER_H
#define CONSOLE_CALLER_H

#include "dtkv/server/console/api/console_call.h"
#include "dtkv/service/service_caller.h"

// It must not be copied.
typedef struct {
    service_caller_t base;
    console_call_t *call;
    console_asker_t asker;
    json_t *notes;         // Owned: the library's notes, or NULL while there are none.
    size_t charged;        // The memory that the request has been charged for so far.
    size_t document_bytes; // The memory for a document that stays beside the stored keys.
    bool is_refused;       // A charge has failed, and has answered the request.
} console_caller_t;

// Set up the caller, and wait for a turn unless the request has one. Returns false after answering.
bool console_caller_init (console_caller_t *self, console_call_t *call);

// The same for work that reads no subtree.
bool console_caller_init_without_turn (console_caller_t *self, console_call_t *call);

// The same for single reads, which need neither the limits nor other nodes. It sends no request.
void console_caller_init_for_lookups (console_caller_t *self, console_call_t *call);

// The work is about to hold so much memory in all. Returns false after answering.
bool console_caller_reserve (console_caller_t *self, size_t bytes);

// Also accepts a zeroed struct.
void console_caller_deinit (console_caller_t *self);

// Send the first few notes as `Dongting-Warning` headers.
void console_caller_warn (console_caller_t *self);

#endif // CONSOLE_CALLER_H
