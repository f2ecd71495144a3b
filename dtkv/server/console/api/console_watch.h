// console_watch - what the two forms of a watch share: a stream of events, and a long poll.

#ifndef CONSOLE_WATCH_H
#define CONSOLE_WATCH_H

#include "dtkv/client/dt_client_watch.h"
#include "dtkv/server/console/api/console_wait.h"

// The kind of the jobs that turn changes into JSON. They need no quorum.
extern const http_kind_t console_encoding;

// A request that has been read.
typedef struct {
    dt_watch_options_t options; // Without a callback.
    dt_buffer_t cursor;         // Where to resume, with a terminating zero; or empty.
    uint64_t index;             // Of the watched path in that cursor,
    uint32_t group;             // and its group, or 0.
    bool is_lost;               // The cursor is that of another group or cluster.
    char cluster[18];           // This cluster's name in replies.
} console_watching_t;

// Whether a request for a watch is a long poll.
bool console_watch_is_poll (const console_call_t *call);

// A cursor of 0.3.0 leaves out the mounted subtrees. Add them, on a thread, and return whether there are any.
bool console_watch_complete_cursor (console_call_t *call, console_watching_t *watching);

// Continue the handler in either form. They take the cursor unless they answer at once.
void console_stream (console_call_t *call, console_watching_t *watching);
void console_poll (console_call_t *call, console_watching_t *watching);

json_t *console_watch_change (const dt_watch_change_t *change, bool has_values);

// What a change counts as.
size_t console_watch_change_bytes (const dt_watch_change_t *change);

// Whether changes can be turned into JSON on the loop.
bool console_watch_are_short (dt_iterator_t changes);

// The error object for the code of an event.
json_t *console_watch_error (const console_call_t *call, dt_watch_t *watch, int code,
                             bool has_values);

#endif // CONSOLE_WATCH_H
