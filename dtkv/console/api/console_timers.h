// console_timers - lists, shows, sets, moves and cancels the timers of a topic.

#ifndef CONSOLE_TIMERS_H
#define CONSOLE_TIMERS_H

#include "dtkv/client/dt_client_timer.h"
#include "dtkv/console/api/console_batch.h"

// Read the fields delay_ms, at_ms and messages into `timer`, whose name and keep_existing are set.
// Its count stays 0 if it is only to be moved. Its messages belong to `batch`, which must be zeroed.
// Returns false after answering the request.
bool console_timer_read (const console_fields_t *fields, console_batch_t *batch,
                         dt_timer_set_t *timer);

#endif // CONSOLE_TIMERS_H
