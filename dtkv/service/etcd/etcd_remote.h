// etcd_remote - a client of etcd's v3 API: gRPC over libcurl, for one thread.
//
// Calls wait for their answer; a watch is asked for its next answer when there is time. A call goes to one
// of the endpoints until that does not answer, then to the next one.

#ifndef ETCD_REMOTE_H
#define ETCD_REMOTE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <protobuf-c/protobuf-c.h>

#include "dtkv/service/service_caller.h"

typedef struct etcd_remote etcd_remote_t;
typedef struct etcd_remote_watch etcd_remote_watch_t;

// Codes of gRPC that callers tell apart.
typedef enum {
    ETCD_REMOTE_OK = 0,
    ETCD_REMOTE_INVALID = 3,
    ETCD_REMOTE_NOT_FOUND = 5,
    ETCD_REMOTE_DENIED = 7,
    ETCD_REMOTE_EXHAUSTED = 8,
    ETCD_REMOTE_PRECONDITION = 9,
    ETCD_REMOTE_ABORTED = 10,      // the work is to be done again at once
    ETCD_REMOTE_OUT_OF_RANGE = 11, // a revision that was compacted
    ETCD_REMOTE_UNIMPLEMENTED = 12,
    ETCD_REMOTE_UNAVAILABLE = 14, // nobody answers, or nobody who can serve: it may be so later
    ETCD_REMOTE_UNAUTHENTICATED = 16,
} etcd_remote_code_t;

// What the pointers refer to must outlive the client.
typedef struct {
    service_caller_t *caller;         // Only `note` and `is_interrupted` are used.
    const char *endpoints;            // [http[s]://][USER:PASSWORD@]HOST:PORT, several by comma
    const char *ca, *cert, *cert_key; // files for https; NULL: the system's, none
    uint32_t timeout_ms;              // of a call
} etcd_remote_options_t;

// A client, which connects with its first call. NULL: libcurl is not installed.
etcd_remote_t *etcd_remote_new (const etcd_remote_options_t *options);
void etcd_remote_destroy (etcd_remote_t **self_p);

// False, after a note with the file and the cause, if a file for TLS cannot be used. libcurl itself does
// not say what is wrong. The contents are checked only if libcurl uses OpenSSL.
bool etcd_remote_check_tls (const etcd_remote_options_t *options);

// Call the method that takes this type of request. Returns gRPC's code, and etcd_remote_error says why it
// is not 0.
int etcd_remote_call (etcd_remote_t *self, const ProtobufCMessage *request);

// The answer to the last call, which has succeeded. It is valid until the next call.
const void *etcd_remote_answer (const etcd_remote_t *self);

// Take over that answer, for protobuf_c_message_free_unpacked to free. NULL if the call has failed.
void *etcd_remote_take_answer (etcd_remote_t *self);

// Send one or more requests of one type in one stream, and lend each answer to a function.
typedef void (etcd_remote_answer_fn) (void *context, const ProtobufCMessage *answer);
int etcd_remote_call_many (etcd_remote_t *self, const ProtobufCMessage *const *requests,
                           size_t count, etcd_remote_answer_fn *each, void *context);

// Make up to so many calls at once, and drop their answers. Each must be safe to repeat. `codes` gets 0 or
// `harmless` for each; any other code is returned.
enum { ETCD_REMOTE_CALLS_MAX = 64 };
int etcd_remote_call_together (etcd_remote_t *self, const ProtobufCMessage *const *requests,
                               size_t count, int *codes, etcd_remote_code_t harmless);

// An endpoint that is reached without TLS; NULL if there is none.
const char *etcd_remote_plain_url (const etcd_remote_t *self);

// Whether any endpoint is reached with TLS.
bool etcd_remote_uses_tls (const etcd_remote_t *self);

// Why the last call failed, and where; empty if it did not.
const char *etcd_remote_error (const etcd_remote_t *self);

// Begin a stream of answers to one request. It must end before the client does.
etcd_remote_watch_t *etcd_remote_watch_new (etcd_remote_t *self, const ProtobufCMessage *request);
void etcd_remote_watch_destroy (etcd_remote_watch_t **self_p);

// Wait at most so long for the next answer, which the caller frees. Returns gRPC's code. With 0 and a NULL
// *answer, there is none yet.
int etcd_remote_watch_next (etcd_remote_watch_t *self, uint32_t wait_ms, ProtobufCMessage **answer);

#endif // ETCD_REMOTE_H
