// dt_client_poll - a client for a program that has its own event loop. The program waits on one
// file descriptor and calls one function. Callbacks run on the program's thread.
//
//     struct pollfd wait = {.fd = dt_client_fd (client), .events = POLLIN};
//     while (poll (&wait, 1, -1) >= 0) {
//         dt_client_run (client);
//     }
//
// A polled client differs from other clients in these ways:
// - Nothing happens between two calls of dt_client_run: nothing is sent or received, and no session
//   or lock is renewed. Do not pause for seconds: a node drops replies that a client does not read.
// - Where the other headers say "I/O thread", they mean the thread that is in dt_client_run or
//   dt_client_close.
// - The thread that opened the client, or ran it last, cannot wait for it. On that thread,
//   synchronous calls, dt_watch_next and dt_lock_acquire return DT_INVALID, dt_lock_release does
//   not wait, and batches are unnecessary and have no effect. Other threads may make any call.
// - When too many requests are in flight, calls return DT_BUSY, as with `nonblocking`.
// - It does not share its connections with other clients. Without a client key it has no thread at
//   all, except while a host name is looked up. With a client key, libzmq's threads encrypt.

#ifndef DT_CLIENT_POLL_H
#define DT_CLIENT_POLL_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

// A client key: set `file` as for dt_client_open_with_key_file, or `text` as for
// dt_client_open_with_key.
typedef struct {
    const char *file; // the path of the key file; NULL: `text` holds its content
    dt_bytes_t text;
} dt_client_key_t;

// Open a client as dt_client_open does. With key NULL, connections are not encrypted. Blocks for at
// most connect_timeout_ms. If that is 0, it returns at once, and each call waits for the connection
// within its own timeout.
DT_PUBLIC int dt_client_open_polled (dt_client_t **client_p, const dt_client_options_t *options,
                                     const dt_client_key_t *key, char *error, size_t error_bytes);

// A file descriptor that is readable whenever the client has work: a reply has arrived, a call was
// made, or a timer is due. The client owns it, and it stays the same until dt_client_close. Only
// wait on it, with poll, epoll, libuv or the like. -1: the client is not polled.
DT_PUBLIC int dt_client_fd (const dt_client_t *self);

// Do the pending work, including callbacks, without blocking. If there is a lot of work, some is
// left for the next call, and the descriptor is readable again. You may call this at any time, from
// one thread at a time. A call right after a request sends that request one iteration of your event
// loop earlier. DT_INVALID: the client is not polled, or the call was made in one of its callbacks
// or in a batch. DT_CLOSED: the call was made in a forked child.
DT_PUBLIC int dt_client_run (dt_client_t *self);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_POLL_H
