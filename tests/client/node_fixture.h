// node_fixture - a node inside the test, in a directory of its own that goes with it.

#ifndef NODE_FIXTURE_H
#define NODE_FIXTURE_H

#include "dtkv/client/dt_client.h"
#include "raft/engine/dt_server.h"

enum { NODE_FIXTURE_WAIT_MS = 20000 };

// Start the node and wait until it serves, with one setting more (value NULL: none). After a stop
// without clean-up it goes on from what it had.
dt_server_t *node_fixture_start (const char *name, const char *value);

// Options for a client of the node, patient ones.
dt_client_options_t node_fixture_options (const dt_server_t *node);

// Stop it and remove its directory.
void node_fixture_end (dt_server_t **node_p);

#endif // NODE_FIXTURE_H
