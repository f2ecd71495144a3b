// port_zmtp - a transport_port that speaks ZeroMQ's protocol itself, on the thread that uses it.
//
// Clients notice no difference to port_zmq.h, whose options it takes. Where a client asks one thing at a
// time, libzmq spends most of a node's processor time on passing messages between its thread and
// ours. Here a request costs one call to read and one to write.
//
// What is bounded:
// - Connections: as the accounts allow (client_accounts.h). A further one is closed at once.
// - Handshakes: 5 seconds in all, and one command of ZMTP_COMMAND_BYTES_MAX.
// - Input: one unfinished frame of frame_bytes_max for each connection. Frames over 8 KiB share a
//   budget (zmtp_budget.h) of total_bytes_max, or of four of the largest frames if that is more.
//   Outside the budget a connection holds at most 32 KiB. A message with too large an envelope is
//   dropped as it comes.
// - Output: client_bytes_max for each connection (one body over the limit is let through when nothing
//   is waiting) and total_bytes_max for all, see transport_backlog_bytes_max. Beyond them send refuses
//   with DT_ERR_BUSY, but very short bodies may exceed the total a little. A client may stop reading for
//   any length of time; its connection is closed only if its machine stops answering (silence_ms).
//
// What a client calls itself (ZMQ_ROUTING_ID) is not looked at: all are heard.

#ifndef PORT_ZMTP_H
#define PORT_ZMTP_H

#include "transport/port_zmq.h"

enum { PORT_ZMTP_CONNECTION_BYTES = 16 * 1024 }; // What a connection counts as, with its buffers.

// Whether it can take the place of port_zmq: all listeners are plain, at addresses or paths, and judge
// nobody but the users of a unix socket.
bool port_zmtp_can (const port_zmq_options_t *options);

// As port_zmq_new, without a context.
int port_zmtp_new (transport_port_t **self_p, const dt_env_t *env,
                   const port_zmq_options_t *options);

// As port_zmq_endpoint.
const char *port_zmtp_endpoint (const transport_port_t *self, size_t listener);

#endif // PORT_ZMTP_H
