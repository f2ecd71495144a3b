// node_listen - where a node listens, as people write it. Pure.

#ifndef NODE_LISTEN_H
#define NODE_LISTEN_H

#include <stdbool.h>

enum { NODE_LISTEN_BYTES = 256 }; // with its zero

// Copy a text as an endpoint to listen on: HOST:PORT may stand without tcp://, localhost for
// 127.0.0.1, since libzmq listens on no names. With `near`, a port alone is one of 127.0.0.1. NULL,
// or why it is none, in static words.
const char *node_listen_read (const char *text, bool near, char endpoint[NODE_LISTEN_BYTES]);

// Whether only this machine reaches an endpoint as above: 127.0.0.0/8, ::1, and what is no TCP.
bool node_listen_is_near (const char *endpoint);

#endif // NODE_LISTEN_H
