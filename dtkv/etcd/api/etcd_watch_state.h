// etcd_watch_state - the watches of one Watch stream: which answers follow from what its client asks for and
// from what happens to keys. Pure: revisions and changes are given to it, answers go out through a function.
//
//     create --> created --> events | progress ... --> canceled: by the client, or because history is gone
//
// - A watch's first answer is `created`: whoever makes it gives it changes only afterwards.
// - `next` is what makes that nothing is missed and nothing comes twice: a watch takes changes of that
//   revision and later, whatever source they come from, and whichever source takes over goes on there.
// - The changes of a revision are one answer, but for clients that take fragments.

#ifndef ETCD_WATCH_STATE_H
#define ETCD_WATCH_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"

// Stands for no watch: one that was not made, or all of the stream.
#define ETCD_WATCH_NONE (-1)

typedef struct {
    int64_t id;      // on its stream
    int64_t next;    // changes of this revision and later are to come
    int64_t awaited; // its first revision, if that lay in the future; else 0
    int64_t told;    // The client may resume after this revision, so no progress is below it.
    bool fragment;   // answers that would be too large are divided
    bool notify;     // says how far it is while nothing happens
    bool quiet;      // nothing was sent since it was last looked at for that
    void *user;      // the owner's
} etcd_watch_t;

// Send an answer, whose header gets this revision. It is borrowed, and may be changed.
typedef void (etcd_watch_answer_fn) (void *context, int64_t revision,
                                     Etcdserverpb__WatchResponse *answer);

typedef struct {
    etcd_watch_answer_fn *answer;
    void *context;        // of answer
    size_t bytes_max;     // of an answer, for those that take fragments
    etcd_watch_t **items; // by id
    size_t count, capacity;
    int64_t next_id; // for watches whose client chose no ID
} etcd_watch_state_t;

void etcd_watch_state_init (etcd_watch_state_t *self, size_t bytes_max,
                            etcd_watch_answer_fn *answer, void *context);

// Frees the watches. What `user` points to is the owner's.
void etcd_watch_state_deinit (etcd_watch_state_t *self);

// Make a watch, as the store is at `revision`, and say so; NULL: it cannot be, which was said.
etcd_watch_t *etcd_watch_state_create (etcd_watch_state_t *self, int64_t revision,
                                       const Etcdserverpb__WatchCreateRequest *request);

// Answer a request to create a watch with a refusal.
void etcd_watch_state_refuse (etcd_watch_state_t *self, int64_t revision, const char *reason);

// The watch of this id, or NULL.
etcd_watch_t *etcd_watch_state_find (const etcd_watch_state_t *self, int64_t id);

// All that one revision did to what is watched. The events are borrowed.
void etcd_watch_state_events (etcd_watch_state_t *self, etcd_watch_t *watch, int64_t revision,
                              Mvccpb__Event **events, size_t count);

// Nothing more happened up to `revision`: its next changes come later. Says nothing.
void etcd_watch_state_passed (etcd_watch_t *watch, int64_t revision);

// Time has passed, and everything up to `revision` was sent: say so if the watch wants to hear it and heard
// nothing since the last time.
void etcd_watch_state_notify (etcd_watch_state_t *self, etcd_watch_t *watch, int64_t revision);

// Answer a progress request: everything up to `revision` was sent to every watch. Clients resume
// after the revision of such an answer, so no watch gets one from before its start or its last
// event. If no single revision is right for all watches, each watch gets an answer of its own. A
// watch that starts in the future gets none.
void etcd_watch_state_progress (etcd_watch_state_t *self, int64_t revision);

// End a watch and free it. `compacted`: what it needs is gone, and this is the oldest revision from which
// one can watch; or 0. `reason`: for people; or NULL.
void etcd_watch_state_cancel (etcd_watch_state_t *self, etcd_watch_t *watch, int64_t revision,
                              int64_t compacted, const char *reason);

// Assert the whole invariant.
void etcd_watch_state_check (const etcd_watch_state_t *self);

#endif // ETCD_WATCH_STATE_H
