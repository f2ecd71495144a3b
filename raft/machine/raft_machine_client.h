// raft_machine_client - how the client of a stream is named to a machine.
//
// The name is the client's `who` and its route (transport_message_t), followed by three bytes: the number
// of the socket that it came through, the size of the route's envelope, and whether it sends a delimiter.

#ifndef RAFT_MACHINE_CLIENT_H
#define RAFT_MACHINE_CLIENT_H

enum { RAFT_MACHINE_CLIENT_TAIL = 3 };

#endif // RAFT_MACHINE_CLIENT_H
