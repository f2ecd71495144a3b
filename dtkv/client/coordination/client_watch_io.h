// client_watch_io - the half of dt_watch_t that runs on the I/O thread, with one stream for each group.
//
// The I/O thread alone sends, receives and moves the state on. A user's thread (client_watch_object.c)
// takes events under the watch's mutex, and pokes the I/O thread when that gives it something to do.

#ifndef CLIENT_WATCH_IO_H
#define CLIENT_WATCH_IO_H

#include "dtkv/client/coordination/client_objects.h"
#include "dtkv/client/coordination/client_watch_events.h"
#include "dtkv/client/coordination/client_watch_flow.h"

#define CLIENT_WATCH_NO_NUMBER UINT32_MAX

struct dt_watch {
    // Constant.
    dt_watch_callback_t *callback;
    void *user;
    uint32_t process;

    // Under mutex.
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    client_watch_events_t events;
    uint64_t generation; // of the lanes that have their streams
    dt_client_t *client; // NULL: closed
    int64_t due_ms;      // when the I/O thread looks at it
    bool mute;           // its callback must not run any more
    bool telling;        // a callback runs
    bool is_awaited;     // The call that makes it has not returned, so its callback must wait.
    bool has_first;      // That call has taken this event, which the user has yet to get.
    dt_watch_event_t first;

    // Under the client's lock.
    dt_watch_t *next_poked;
    bool poked;
    bool destroyed; // by its user; the I/O thread frees it

    // The I/O thread's.
    struct client_watch_stream *streams; // owned
    dt_by_id_t by_tag;                   // Those that have a tag.
    uint32_t group;                      // that its first stream asks
    uint32_t number;                     // in the client's table
    bool given_up;                       // to be freed once its streams can be ended
    bool is_paused;
    bool resumes; // the node has yet to hear that the event before the pause was taken
    client_watch_weigh_fn *weigh; // NULL: none
};

// Under mutex: the user's next event. False: there is none yet.
bool client_watch_take (dt_watch_t *self, dt_watch_event_t *event);

// Have the I/O thread look at the watch.
void client_watch_poke (dt_client_t *client, dt_watch_t *watch, bool destroyed);

// Under mutex, which is given back for a while: have the I/O thread look at the watch if there is
// something to send earlier than it means to. False: there is not.
bool client_watch_hasten (dt_watch_t *self);

// Only for a watch that the I/O thread does not know, or whose client is closed.
void client_watch_free (dt_watch_t *self);

#endif // CLIENT_WATCH_IO_H
