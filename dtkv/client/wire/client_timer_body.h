// client_timer_body - the encoding of timers (docs/PROTOCOL.md, "Timers").

#ifndef CLIENT_TIMER_BODY_H
#define CLIENT_TIMER_BODY_H

#include "dtkv/client/dt_client_timer.h"
#include "dtkv/client/wire/client_topic_body.h"

enum { CLIENT_TIMER_ELEMENTS = 5 };

// Append the elements of timer_set that follow the path. If it `moves` a timer, the messages are not
// used. Returns NULL, or why the timer is invalid.
const char *client_write_timer (dt_buffer_t *body, const dt_timer_set_t *timer, bool moves);

#endif // CLIENT_TIMER_BODY_H
