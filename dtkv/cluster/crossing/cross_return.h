// cross_return - starts the moves that a removal or a rename has to wait for (dtkv_return.h).

#ifndef CROSS_RETURN_H
#define CROSS_RETURN_H

#include "dtkv/cluster/crossing/cross_port.h"
#include "dtkv/cluster/crossing/cross_transaction.h"

// A mounted directory of a part that has to move back, so that a rename keeps its place in an ordered map;
// or an empty path. It points into the part.
msgpack_slice_t cross_return_for_order (const cross_transaction_t *transaction, size_t at);

// Follow the verdict RETURNS, and return the client's answer. The client's next try repeats what is lost.
net_answer_t cross_return_start (const cross_port_t *port, const cross_heard_t *heard);

#endif // CROSS_RETURN_H
