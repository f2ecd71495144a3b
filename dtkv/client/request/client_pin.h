// client_pin - sends requests to one node, for our own tools. It is not part of the public interface.

#ifndef CLIENT_PIN_H
#define CLIENT_PIN_H

#include "dtkv/client/dt_client.h"

// Do for all other requests what dt_client_read_at does for reads of the store. 0 ends that.
void client_pin (dt_client_t *self, uint32_t node_id);

#endif // CLIENT_PIN_H
