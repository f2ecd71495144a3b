// client_work - the requests that only the library's own worker and the console send.

#ifndef CLIENT_WORK_H
#define CLIENT_WORK_H

#include "dtkv/client/dt_client_work.h"

// Like dt_client_take_async, but the reply may include the job's message: see client_narrow_to_page.
// With a name other than 0, it gets the token and the jobs of an earlier take of that name, if there is one.
int client_take_and_read (dt_client_t *self, const dt_queue_name_t *queue, const dt_take_t *take,
                          uint64_t name, const dt_call_options_t *options, dt_callback_t *callback,
                          void *user);

// Like dt_client_take_end_async, but the jobs stay held if the take has been repeated.
int client_take_give_up (dt_client_t *self, const dt_queue_name_t *queue, uint64_t token,
                         const dt_call_options_t *options, dt_callback_t *callback, void *user);

#endif // CLIENT_WORK_H
