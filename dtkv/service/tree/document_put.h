// document_put - what a write of a value has to do with the key's type and marks.
//
// Every front end passes a new value through here, so `False` turns a boolean off wherever it is typed.

#ifndef DOCUMENT_PUT_H
#define DOCUMENT_PUT_H

#include "dtkv/service/tree/document_lookup.h"

#define DOCUMENT_TYPE_NAMES "text, number, boolean, null or datetime"

// Find one of DOCUMENT_TYPE_NAMES. False if the name is none of them.
bool document_type_named (dt_bytes_t name, protocol_type_t *type);

// Announce a put. All puts of one lookup are announced before the first value is asked for.
void document_put_announce (document_lookup_t *lookup, dt_bytes_t path);

// The bytes to store: the value, or its plain form (protocol_scalar.h) in `buffer`. There is a note if
// they differ from the value.
dt_bytes_t document_put_value (document_lookup_t *lookup, dt_bytes_t path, dt_bytes_t value,
                               dt_buffer_t *buffer);

// The bytes that a condition must compare with an announced key to find what a put of `value` has
// stored, from any client. They may be in `buffer`.
dt_bytes_t document_put_expected (document_lookup_t *lookup, dt_bytes_t path, dt_bytes_t value,
                                  dt_buffer_t *buffer);

// What the user has chosen for a path. A zeroed struct changes nothing.
typedef struct {
    bool sets_type;
    protocol_type_t type;
    unsigned sets_marks, clears_marks; // PROTOCOL_MARK_ bits.
    bool is_directory;
} document_choice_t;

// For a single put. The value is converted to a chosen type, or else read as the key's type. It is refused
// if it does not fit.
int document_choice_value (const document_choice_t *self, service_caller_t *caller, dt_bytes_t path,
                           dt_bytes_t *value, dt_buffer_t *buffer);

// Add the choice to a transaction, after the write that creates the path. One of its conditions is
// false if another write changes the directory's types first.
int document_choice_plan (const document_choice_t *self, service_caller_t *caller, dt_bytes_t path,
                          dt_txn_t *txn);

// Commit the choice together with what `plan` adds, which returns as the functions of a caller do and
// may set `is_directory`. Starts again while a condition is false. The caller frees *result_p.
int document_choice_commit (document_choice_t *self, service_caller_t *caller, dt_bytes_t path,
                            int (*plan) (void *user, dt_txn_t *txn), void *user,
                            dt_result_t **result_p);

// Mark a key or a directory as secret, or remove its own mark. The caller frees *result_p.
int document_mark_secret (service_caller_t *caller, dt_bytes_t path, bool is_secret,
                          dt_result_t **result_p);

#endif // DOCUMENT_PUT_H
