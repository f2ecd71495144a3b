// dtctl_etcd - a client of etcd's v3 API: gRPC over libcurl, for one thread.
//
// Calls wait for their answer; a watch is asked for its next answer when there is time. A call goes to one
// of the endpoints until that does not answer, then to the next one.

#ifndef DTCTL_ETCD_H
#define DTCTL_ETCD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <protobuf-c/protobuf-c.h>

typedef struct dtctl_etcd dtctl_etcd_t;
typedef struct dtctl_etcd_watch dtctl_etcd_watch_t;

// Codes of gRPC that callers tell apart.
typedef enum {
    DTCTL_ETCD_OK = 0,
    DTCTL_ETCD_INVALID = 3,
    DTCTL_ETCD_NOT_FOUND = 5,
    DTCTL_ETCD_DENIED = 7,
    DTCTL_ETCD_EXHAUSTED = 8,
    DTCTL_ETCD_PRECONDITION = 9,
    DTCTL_ETCD_OUT_OF_RANGE = 11, // a revision that was compacted
    DTCTL_ETCD_UNIMPLEMENTED = 12,
    DTCTL_ETCD_UNAVAILABLE = 14, // nobody answers, or nobody who can serve: it may be so later
    DTCTL_ETCD_UNAUTHENTICATED = 16,
} dtctl_etcd_code_t;

typedef struct {
    const char *endpoints;            // [http[s]://][USER:PASSWORD@]HOST:PORT, several by comma
    const char *ca, *cert, *cert_key; // files for https; NULL: the system's, none
    uint32_t timeout_ms;              // of a call
} dtctl_etcd_options_t;

// A client, which connects with its first call. NULL: libcurl is not installed.
dtctl_etcd_t *dtctl_etcd_new (const dtctl_etcd_options_t *options);
void dtctl_etcd_destroy (dtctl_etcd_t **self_p);

// Carry out a method ("etcdserverpb.KV/Range"). Returns gRPC's code; 0: *answer is there, and the caller's to
// free by protobuf_c_message_free_unpacked. Else dtctl_etcd_error says why.
int dtctl_etcd_call (dtctl_etcd_t *self, const char *method, const ProtobufCMessage *request,
                     const ProtobufCMessageDescriptor *type, ProtobufCMessage **answer);

// Like dtctl_etcd_call, for a caller that does not need the answer.
int dtctl_etcd_do (dtctl_etcd_t *self, const char *method, const ProtobufCMessage *request,
                   const ProtobufCMessageDescriptor *type);

// Send many requests in one stream and give each answer, which is borrowed, to a function.
typedef void (dtctl_etcd_answer_fn) (void *context, const ProtobufCMessage *answer);
int dtctl_etcd_call_many (dtctl_etcd_t *self, const char *method,
                          const ProtobufCMessage *const *requests, size_t count,
                          const ProtobufCMessageDescriptor *type, dtctl_etcd_answer_fn *each,
                          void *context);

// An endpoint that is reached without TLS; NULL if there is none.
const char *dtctl_etcd_plain_url (const dtctl_etcd_t *self);

// Whether any endpoint is reached with TLS.
bool dtctl_etcd_uses_tls (const dtctl_etcd_t *self);

// Why the last call failed, and where; empty if it did not.
const char *dtctl_etcd_error (const dtctl_etcd_t *self);

// Begin a stream of answers to one request. It must end before the client does.
dtctl_etcd_watch_t *dtctl_etcd_watch_new (dtctl_etcd_t *self, const char *method,
                                          const ProtobufCMessage *request);
void dtctl_etcd_watch_destroy (dtctl_etcd_watch_t **self_p);

// The next answer, waited for at most so long; as dtctl_etcd_call. With 0 and *answer NULL there is none yet.
int dtctl_etcd_watch_next (dtctl_etcd_watch_t *self, uint32_t wait_ms,
                           const ProtobufCMessageDescriptor *type, ProtobufCMessage **answer);

#endif // DTCTL_ETCD_H
