// dt_client_poll - a client for a program with a loop of events of its own: one descriptor to wait on, one
// function to call, callbacks on the program's thread.
//
//     struct pollfd wait = {.fd = dt_client_fd (client), .events = POLLIN};
//     while (poll (&wait, 1, -1) >= 0) {
//         dt_client_run (client);
//     }
//
// Such a client is like any other, but for this:
// - Nothing happens between two calls of dt_client_run: nothing is sent or read, no session or lock is
//   renewed. Do not leave it waiting for seconds; a node drops the replies that a client does not take.
// - Where the other headers say I/O thread, it is the thread that is in dt_client_run or dt_client_close.
// - The thread that opened it, or ran it last, cannot wait for it: synchronous calls, dt_watch_next and
//   dt_lock_acquire answer DT_INVALID there, dt_lock_release does not wait, and a batch is not needed and
//   has no effect. Other threads may make all calls.
// - When it is full it answers DT_BUSY, as with `nonblocking`.
// - It shares its connections with no other client. Without a key it has no thread at all, except while a
//   host is looked up; with one libzmq's threads encrypt.

#ifndef DT_CLIENT_POLL_H
#define DT_CLIENT_POLL_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

// One of both, as for dt_client_open_with_key_file and dt_client_open_with_key.
typedef struct {
    const char *file; // NULL: `text` is what stands in it
    dt_bytes_t text;
} dt_client_key_t;

// As dt_client_open; key NULL: connections are plain. It blocks for connect_timeout_ms at most: with 0 it
// returns at once, and calls wait for the connection within their own time limits.
DT_PUBLIC int dt_client_open_polled (dt_client_t **client_p, const dt_client_options_t *options,
                                     const dt_client_key_t *key, char *error, size_t error_bytes);

// The descriptor that is readable whenever the client has something to do, whether a reply has come, a call
// was made or a time is up. It is the client's, and the same until dt_client_close: only wait on it, with
// poll, epoll, libuv or the like. -1: the client is not polled.
DT_PUBLIC int dt_client_fd (const dt_client_t *self);

// Do what there is to do, callbacks included, without waiting. If that is much, some is left, and the
// descriptor is readable again. It may be called at any time, by one thread at a time: called right after
// a request, it sends it a turn of the program's loop earlier.
// DT_INVALID: the client is not polled, or this is one of its callbacks, or a batch. DT_CLOSED: in a forked
// child.
DT_PUBLIC int dt_client_run (dt_client_t *self);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_POLL_H
