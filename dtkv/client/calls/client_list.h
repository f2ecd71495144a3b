// client_list - what a listing has passed over. It is not exported from the shared library.

#ifndef CLIENT_LIST_H
#define CLIENT_LIST_H

#include "dtkv/client/dt_client.h"

// A mount point that leads to a key is listed as an empty directory. This returns the name of one after
// the other, and then no bytes. *at is 0 at first. The names are valid until the next use of the list.
dt_bytes_t client_list_next_key_mount (const dt_list_t *self, size_t *at);

#endif // CLIENT_LIST_H
