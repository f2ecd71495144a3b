// pending_handshakes_linux - measures and closes TCP connections whose descriptors libzmq owns.

#ifndef PENDING_HANDSHAKES_LINUX_H
#define PENDING_HANDSHAKES_LINUX_H

#include "transport/security/pending_handshakes.h"

// Measures with the kernel's byte counters. Closes with a reset, after which libzmq frees the
// connection as if the other side had left. Any thread.
extern const pending_handshake_ops_t pending_handshakes_linux;

#endif // PENDING_HANDSHAKES_LINUX_H
