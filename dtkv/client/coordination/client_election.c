// dt_election_t: a lock asked for again and again.

#include "dtkv/client/dt_client_election.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/connection/client_fork.h"
#include "dtkv/client/request/client_refuse.h"

struct dt_election {
    uint32_t process;
    dt_lock_t *lock;
    dt_election_callback_t *callback;
    void *user;
    pthread_mutex_t mutex; // orders campaigns and resignations; the lock's own comes after
    bool campaigns;
};

// Ask for the lock, unless the candidate has resigned. 0, or why it cannot.
static int s_ask (dt_election_t *self)
{
    pthread_mutex_lock (&self->mutex);
    int code = self->campaigns ? dt_lock_acquire_async (self->lock, DT_WAIT_FOREVER) : 0;
    pthread_mutex_unlock (&self->mutex);
    return code == DT_BUSY ? 0 : code;
}

// Whether the candidate campaigned until now, and does not any more.
static bool s_stop (dt_election_t *self)
{
    pthread_mutex_lock (&self->mutex);
    bool campaigned = self->campaigns;
    self->campaigns = false;
    pthread_mutex_unlock (&self->mutex);
    return campaigned;
}

static void s_on_lock (void *user, dt_lock_t *lock, const dt_lock_event_t *event)
{
    dt_election_t *self = user;
    dt_election_event_t heard = {
        .code = event->code, .token = event->token, .remaining_ns = event->remaining_ns};
    (void) lock;
    switch (event->kind) {
    case DT_LOCK_EVENT_GRANTED:
        heard.kind = DT_ELECTION_LEADS;
        break;
    case DT_LOCK_EVENT_LOST:
        heard.kind = DT_ELECTION_LOST;
        (void) s_ask (self); // the client is closed: there is nothing to campaign for
        break;
    case DT_LOCK_EVENT_REFUSED:
        heard.kind = DT_ELECTION_FAILED;
        if (event->code == DT_CLOSED ? s_ask (self) == 0 : !s_stop (self)) {
            return; // it resigned, and perhaps stands again
        }
        break;
    case DT_LOCK_EVENT_RENEWAL_FAILING:
        heard.kind = DT_ELECTION_RENEWAL_FAILING;
        break;
    case DT_LOCK_EVENT_RELEASED:
        return;
    }
    if (self->callback) {
        self->callback (self->user, self, &heard); // may destroy self
    }
}

int dt_election_new (dt_election_t **election_p, dt_client_t *client,
                     const dt_election_options_t *options)
{
    *election_p = NULL;
    dt_election_t *self = dt_zalloc (1, sizeof *self);
    dt_lock_options_t lock = {.path = options->path,
                              .lease_ms = options->lease_ms,
                              .value = options->value,
                              .parents = options->parents,
                              .callback = s_on_lock,
                              .user = self};
    int code = dt_lock_new (&self->lock, client, &lock);
    if (code) {
        free (self);
        return code;
    }
    self->process = client_process ();
    self->callback = options->callback;
    self->user = options->user;
    pthread_mutex_init (&self->mutex, NULL);
    *election_p = self;
    return DT_SUCCESS;
}

void dt_election_destroy (dt_election_t **election_p)
{
    dt_election_t *self = *election_p;
    if (!self) {
        return;
    }
    *election_p = NULL;
    if (client_is_inherited (self->process)) {
        return;
    }
    s_stop (self);
    dt_lock_destroy (&self->lock);
    pthread_mutex_destroy (&self->mutex);
    free (self);
}

int dt_election_campaign (dt_election_t *self)
{
    if (client_is_inherited (self->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    pthread_mutex_lock (&self->mutex);
    self->campaigns = true;
    pthread_mutex_unlock (&self->mutex);
    return s_ask (self);
}

void dt_election_resign (dt_election_t *self)
{
    if (client_is_inherited (self->process)) {
        return;
    }
    pthread_mutex_lock (&self->mutex);
    self->campaigns = false;
    dt_lock_release_async (self->lock);
    pthread_mutex_unlock (&self->mutex);
}

bool dt_election_leads (dt_election_t *self)
{
    return dt_lock_held (self->lock);
}

uint64_t dt_election_token (dt_election_t *self)
{
    return dt_lock_token (self->lock);
}

bool dt_election_guard (dt_election_t *self, dt_guard_t *guard)
{
    return dt_lock_guard (self->lock, guard);
}

static const dt_page_t s_first = {.items_max = 1};

int dt_election_leader_async (dt_client_t *client, dt_bytes_t path,
                              const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    return dt_client_list_async (client, path, &s_first, options, callback, user);
}

int dt_election_leader (dt_client_t *client, dt_bytes_t path, const dt_call_options_t *options,
                        dt_result_t **result_p)
{
    return dt_client_list (client, path, &s_first, options, result_p);
}

bool dt_result_leader (const dt_result_t *result, dt_contender_t *leader)
{
    dt_iterator_t iterator;
    dt_list_item_t item;
    return result->code == DT_SUCCESS && dt_result_list (result, &iterator, NULL, NULL) &&
           dt_list_item_next (&iterator, &item) && (item.node.flags & DT_NODE_LOCK) &&
           dt_contender_read (item.node.value, leader) && leader->holding;
}
