// bare_dialect - what bare_bench says to a server, and how it knows the answers: Dongting's protocol in
// ZeroMQ's frames, or Redis'. Pure.

#ifndef BARE_DIALECT_H
#define BARE_DIALECT_H

#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

enum { BARE_VALUE_BYTES = 256 };

typedef enum {
    BARE_GREET, // the first thing on each connection
    BARE_PUT,
    BARE_GET,
    BARE_WATCH,   // changes of a key are told from the answer on
    BARE_UNWATCH, // A node would otherwise keep the stream for 30 s, and slow down the next run.
} bare_ask_t;

typedef enum {
    BARE_NOTHING, // that concerns the load
    BARE_ANSWER,  // the right one, to what was asked
    BARE_CHANGE,  // of the key that is watched
    BARE_WRONG,
} bare_heard_t;

// One connection's side of the talk.
typedef struct {
    bare_ask_t asked;     // last
    const char *key;      // of that
    const uint8_t *value; // that is put, or that a get must give
    uint64_t stream;      // The id of the watch's stream at a node.
    dt_buffer_t out;      // to be sent
} bare_talk_t;

typedef struct {
    const char *name;
    // Append the request to `out`.
    void (*ask) (bare_talk_t *talk);
    // Read one message, and return its length; 0: it is not whole. May append to `out`.
    size_t (*hear) (bare_talk_t *talk, const uint8_t *data, size_t bytes, bare_heard_t *heard);
} bare_dialect_t;

extern const bare_dialect_t bare_dongting, bare_redis;

#endif // BARE_DIALECT_H
