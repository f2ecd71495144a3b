// client_named - the requests that topics, timers and producers have in common.

#ifndef CLIENT_NAMED_H
#define CLIENT_NAMED_H

#include "dtkv/client/dt_client.h"

// Send [ path, name ].
int client_named_send (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                       dt_bytes_t name, const dt_call_options_t *options, dt_callback_t *callback,
                       void *user);

// Ask for one page of a listing.
int client_named_page (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                       dt_bytes_t after, uint32_t items_max, const dt_call_options_t *options,
                       dt_callback_t *callback, void *user);

// Read the next item, and set *name. False if it is malformed, or if the listing is to stop.
typedef bool (client_named_visit_t) (void *user, dt_iterator_t *items, dt_bytes_t *name);

// Visit the items of all pages. DT_INVALID if `visit` is NULL. On success, *result_p is NULL.
int client_named_list (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                       client_named_visit_t *visit, void *user, const dt_call_options_t *options,
                       dt_result_t **result_p);

#endif // CLIENT_NAMED_H
