// client_list - a listing that continues past a mount point that leads to a key. It is not exported from the shared library.

#ifndef CLIENT_LIST_H
#define CLIENT_LIST_H

#include "dtkv/client/dt_client.h"

// Like dt_list_open, but such a mount point is listed as an empty directory instead of failing with
// DT_PARENT_NOT_DIR. The caller must read the key itself, name it, or need nothing behind mount points.
dt_list_t *client_list_open (dt_client_t *client, dt_bytes_t path, uint32_t page_items_max,
                             const dt_call_options_t *options);

// Returns the name of one such mount point after the other, and then no bytes.
// *at is 0 at first. The names are valid until the next use of the list.
dt_bytes_t client_list_next_key_mount (const dt_list_t *self, size_t *at);

#endif // CLIENT_LIST_H
