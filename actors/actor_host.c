#include "actors/actor_host.h"

#include <czmq.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/syscall.h>

#include "actors/actor_sockets.h"
#include "actors/fiber/fiber_backend_real.h"
#include "actors/fiber/fiber_condition.h"
#include "actors/fiber/fiber_sanitizer.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"

#define TRANSIT_NS    INT64_C (1000000) // of mail without threads, at most
#define TRIM_EVERY_NS (5 * INT64_C (1000000000))
#define TRIM_IDLE_NS  (1 * INT64_C (1000000000))

typedef struct {
    actor_host_t *to;       // the other host; NULL: not connected
    void *socket;           // PUSH to its PULL; NULL: both share a dispatcher
    actor_message_t *head;  // mail of this round
    actor_message_t **tail; // where the next message goes
} s_outbox_t;

struct actor_host {
    char *name;                     // owned
    unsigned number;                // index in the others' outboxes
    const dt_env_t *env;            // borrowed
    fiber_dispatcher_t *dispatcher; // owned unless `borrowed`
    bool borrowed;                  // runs on somebody else's dispatcher
    fiber_backend_real_t *backend;  // owned; NULL when borrowed
    zactor_t *thread;               // running thread; NULL before start and after join
    sem_t may_run; // Posted once, for that thread.
    sem_t has_run; // Posted once, by that thread.
    zsock_t *pipe;                  // the thread's end of its command pipe; borrowed
    void *inbox;                    // PULL: one pointer a message, the head of a list
    s_outbox_t outbox[ACTOR_HOSTS_MAX];
    unsigned outbox_end;             // none from here on is connected
    fiber_group_t *postman;          // group of the fiber that sends the outboxes; NULL: no thread
                                     // and no other host
    fiber_condition_t *mail_waiting; // some outbox is not empty
    bool mail_signalled;             // the postman knows
    actor_t **actors;                // owned, in order of creation
    size_t actors_count;
    bool running;            // actor_host_start was called
    atomic_int failure;      // what the dispatcher returned
    _Atomic int64_t ping_ns; // when the open question was asked; 0: none
};

// Named by its address: a process may have several systems, in one context.
static const char *s_inbox_endpoint (const actor_host_t *self, char text[static 64])
{
    snprintf (text, 64, "inproc://dongting-host-%p", (const void *) self);
    return text;
}

static void s_new_postman (actor_host_t *self)
{
    for (unsigned i = 0; i < ACTOR_HOSTS_MAX; i++) {
        self->outbox[i].tail = &self->outbox[i].head;
    }
    self->postman = fiber_group_new (self->dispatcher, "postman");
    self->mail_waiting = fiber_condition_new ("mail to other hosts");
}

actor_host_t *actor_host_new_on (const dt_env_t *env, fiber_dispatcher_t *dispatcher,
                                 unsigned number)
{
    dt_assert (number < ACTOR_HOSTS_MAX);
    actor_host_t *self = dt_zalloc (1, sizeof *self);
    self->name = dt_strdup ("local");
    self->number = number;
    self->env = env;
    self->dispatcher = dispatcher;
    self->borrowed = true;
    return self;
}

actor_host_t *actor_host_new (const dt_env_t *env, const char *name, unsigned number,
                              bool use_uring)
{
    dt_assert (number < ACTOR_HOSTS_MAX);
    actor_host_t *self = dt_zalloc (1, sizeof *self);
    self->name = dt_strdup (name);
    self->number = number;
    self->env = env;
    self->backend = fiber_backend_real_new (use_uring);
    self->dispatcher = fiber_dispatcher_new (&(fiber_dispatcher_options_t){
        .name = name,
        .backend = fiber_backend_real_base (self->backend),
        .env = env,
    });
    s_new_postman (self);
    self->inbox = actor_socket_new (ZMQ_PULL);
    char endpoint[64];
    int rc = zmq_bind (self->inbox, s_inbox_endpoint (self, endpoint));
    dt_assert (rc == 0);
    return self;
}

void actor_host_connect (actor_host_t *self, actor_host_t *other)
{
    s_outbox_t *outbox = &self->outbox[other->number];
    dt_assert (!outbox->to && self != other);
    dt_assert (self->borrowed == other->borrowed);
    outbox->to = other;
    self->outbox_end = other->number < self->outbox_end ? self->outbox_end : other->number + 1;
    if (self->borrowed) {
        if (!self->postman) {
            s_new_postman (self);
        }
        return;
    }
    // Unbounded here: the mailboxes bound the requests, and every answer belongs to one.
    outbox->socket = actor_socket_new (ZMQ_PUSH);
    char endpoint[64];
    int rc = zmq_connect (outbox->socket, s_inbox_endpoint (other, endpoint));
    dt_assert (rc == 0);
}

static void s_free_mail (actor_message_t *list)
{
    while (list) {
        actor_message_t *message = list;
        list = list->next;
        actor_message_free (&message);
    }
}

// libzmq hands the pointer on with all the order that is needed; ThreadSanitizer, which does not
// see into libzmq, has to be told.
static void s_note_sent (actor_message_t *list)
{
#if FIBER_TSAN
    __tsan_release (list);
#else
    (void) list;
#endif
}

static bool s_note_received (actor_message_t *list)
{
#if FIBER_TSAN
    __tsan_acquire (list);
#else
    (void) list;
#endif
    return true;
}

static bool s_receive_list (actor_host_t *self, actor_message_t **list)
{
    return zmq_recv (self->inbox, list, sizeof *list, ZMQ_DONTWAIT) ==
               (int) sizeof *list &&
           s_note_received (*list);
}

void actor_host_destroy (actor_host_t **self_p)
{
    actor_host_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    dt_assert (!self->thread);
    for (size_t i = self->actors_count; i-- > 0;) {
        actor_destroy (&self->actors[i]);
    }
    free (self->actors);
    for (unsigned i = 0; i < self->outbox_end; i++) {
        s_free_mail (self->outbox[i].head);
        actor_socket_destroy (&self->outbox[i].socket);
    }
    fiber_condition_destroy (&self->mail_waiting);
    if (!self->borrowed) {
        actor_message_t *list;
        while (s_receive_list (self, &list)) {
            s_free_mail (list);
        }
        if (self->inbox) {
            // A closed socket keeps its name until the reaper comes by, and the next host may
            // stand at this address.
            char endpoint[64];
            (void) zmq_unbind (self->inbox, s_inbox_endpoint (self, endpoint));
        }
        actor_socket_destroy (&self->inbox);
        fiber_dispatcher_destroy (&self->dispatcher);
        fiber_backend_real_destroy (&self->backend);
    }
    free (self->name);
    free (self);
}

void actor_host_mail (actor_host_t *self, actor_host_t *to, actor_message_t *message)
{
    s_outbox_t *outbox = &self->outbox[to->number];
    dt_assert (outbox->to);
    actor_expect (message);
    message->next = NULL;
    *outbox->tail = message;
    outbox->tail = &message->next;
    if (!self->mail_signalled) {
        self->mail_signalled = true;
        // At the tail: whatever is ready now may still add to this round's mail.
        fiber_condition_signal_later (self->mail_waiting);
    }
}

static void s_deliver (actor_message_t *list)
{
    while (list) {
        actor_message_t *message = list;
        list = list->next;
        actor_deliver (message);
    }
}

static void s_send_list (const s_outbox_t *outbox, actor_message_t *list)
{
    if (!outbox->socket) {
        s_deliver (list);
        return;
    }
    s_note_sent (list);
    int sent = zmq_send (outbox->socket, &list, sizeof list, ZMQ_DONTWAIT);
    dt_assert (sent == (int) sizeof list);
}

static void s_send_mail (actor_host_t *self)
{
    self->mail_signalled = false;
    for (unsigned i = 0; i < self->outbox_end; i++) {
        s_outbox_t *outbox = &self->outbox[i];
        if (outbox->head) {
            actor_message_t *list = outbox->head;
            outbox->head = NULL;
            outbox->tail = &outbox->head;
            s_send_list (outbox, list);
        }
    }
}

// What passes between threads may be overtaken by what takes another way.
static void s_transit (const actor_host_t *self)
{
    uint64_t chance = self->env->entropy (self->env);
    if (chance % 4 == 0) {
        (void) fiber_sleep_until (fiber_now_ns () + (int64_t) (chance / 4 % TRANSIT_NS));
    }
}

static void s_postman (void *argument)
{
    actor_host_t *self = argument;
    do {
        if (self->borrowed) {
            s_transit (self);
        }
        s_send_mail (self); // what was posted to this host may have written before the first wait
    } while (fiber_condition_wait (self->mail_waiting, FIBER_FOREVER) == 0);
    s_send_mail (self);
}

// Thousands of actors that wait keep a page of stack each, not what their start once took.
static void s_trimmer (void *argument)
{
    actor_host_t *self = argument;
    while (fiber_sleep_until (fiber_now_ns () + TRIM_EVERY_NS) == 0) {
        fiber_dispatcher_trim (self->dispatcher, TRIM_IDLE_NS);
    }
}

static void s_on_inbox (void *argument)
{
    actor_host_t *self = argument;
    actor_message_t *list;
    while (s_receive_list (self, &list)) {
        s_deliver (list);
    }
}

static void s_on_pipe (void *argument)
{
    actor_host_t *self = argument;
    // The only command is $TERM; the groups were asked to stop before, in their order.
    zmsg_t *command = zmsg_recv_nowait (self->pipe);
    zmsg_destroy (&command);
    fiber_dispatcher_request_stop (self->dispatcher);
}

static void s_host_thread (zsock_t *pipe, void *argument)
{
    actor_host_t *self = argument;
    self->pipe = pipe;
    (void) pthread_setname_np (pthread_self (), self->name); // for top and others
    fiber_backend_real_watch_inbox (self->backend, self->inbox, s_on_inbox, self);
    fiber_backend_real_watch_inbox (self->backend, zsock_resolve (pipe), s_on_pipe, self);
    zsock_signal (pipe, 0);
    while (sem_wait (&self->may_run) != 0) {
    }
    int rc = fiber_dispatcher_run (self->dispatcher);
    atomic_store (&self->failure, rc);
    fiber_backend_real_unwatch_socket (self->backend, zsock_resolve (pipe));
    fiber_backend_real_unwatch_socket (self->backend, self->inbox);
    sem_post (&self->has_run);
}

void actor_host_start (actor_host_t *self)
{
    self->running = true;
    fiber_options_t options = {.daemon = true, .budget = 64};
    if (self->postman) {
        fiber_start (self->postman, "postman", s_postman, self, &options);
    }
    if (!self->borrowed) {
        fiber_start (self->postman, "trimmer", s_trimmer, self, &options);
    }
    for (size_t i = 0; i < self->actors_count; i++) {
        actor_start (self->actors[i]);
    }
}

static void *s_tell_thread_id (void *id)
{
    *(pid_t *) id = gettid ();
    return NULL;
}

// czmq's first socket starts threads too. A closed socket counts against czmq's limit until one of
// them has freed it, so only a system's first host does this.
static void s_start_czmq_threads (void)
{
    zsock_t *first = zsock_new (ZMQ_PAIR);
    zsock_destroy (&first);
}

// zactor_new does not notice that its thread cannot start, and waits for it for ever. So try one first.
static void s_require_thread (void)
{
    pthread_t thread;
    pid_t id;
    if (pthread_create (&thread, NULL, s_tell_thread_id, &id) != 0) {
        dt_assert_fail ("cannot start a thread; raise the limit (ulimit -u, TasksMax=)", __FILE__,
                        __LINE__, __func__);
    }
    pthread_join (thread, NULL);
    while (syscall (SYS_tgkill, getpid (), id, 0) == 0) { // It counts a little longer.
        sched_yield ();
    }
}

void actor_host_make_thread (actor_host_t *self)
{
    if (!self->borrowed && !self->thread) {
        if (self->number == 0) {
            s_start_czmq_threads ();
        }
        s_require_thread ();
        sem_init (&self->may_run, 0, 0);
        sem_init (&self->has_run, 0, 0);
        self->thread = zactor_new (s_host_thread, self);
        dt_assert (self->thread);
    }
}

void actor_host_run (actor_host_t *self)
{
    actor_host_make_thread (self);
    if (!self->borrowed) {
        sem_post (&self->may_run);
    }
}

void actor_host_join (actor_host_t *self)
{
    if (self->thread) {
        zactor_destroy (&self->thread);
        // czmq's threads are detached, and it does not wait for one whose pipe is closed already.
        while (sem_wait (&self->has_run) != 0) {
        }
    }
}

bool actor_host_running (const actor_host_t *self)
{
    return self->running;
}

// --- while it runs -------------------------------------------------------------------------------

typedef struct {
    fiber_fn *fn;
    void *argument;
    fiber_group_t *caller;   // of the fiber that waits
    fiber_condition_t *back; // signalled on its thread
    bool done;               // written there
    fiber_group_t *callee;   // On the other thread.
} s_call_t;

static void s_return (void *argument)
{
    s_call_t *call = argument;
    call->done = true;
    fiber_condition_signal (call->back);
}

static void s_run_call (void *argument)
{
    s_call_t *call = argument;
    call->fn (call->argument);
    int rc = fiber_group_post (call->caller, s_return, call);
    dt_assert (rc == 0); // a fiber of it waits
}

static void s_start_call (void *argument)
{
    s_call_t *call = argument;
    if (!fiber_start (call->callee, "call", s_run_call, call, NULL)) {
        s_run_call (call);
    }
}

static void s_call (actor_host_t *self, fiber_fn *run, fiber_fn *fn, void *argument)
{
    fiber_group_t *caller = fiber_group_of (fiber_self ());
    if (fiber_group_dispatcher (caller) == self->dispatcher) {
        fn (argument);
        return;
    }
    s_call_t call = {fn, argument, caller, fiber_condition_new ("call on another host"), false,
                     self->postman};
    int rc = fiber_group_post (self->postman, run, &call);
    dt_assert (rc == 0);
    while (!call.done) {
        rc = fiber_condition_wait (call.back, FIBER_FOREVER);
        dt_assert (rc != DT_ERR_CANCELLED); // daemons do not call
    }
    fiber_condition_destroy (&call.back);
}

void actor_host_call (actor_host_t *self, fiber_fn *fn, void *argument)
{
    s_call (self, s_run_call, fn, argument);
}

void actor_host_call_in_fiber (actor_host_t *self, fiber_fn *fn, void *argument)
{
    s_call (self, s_start_call, fn, argument);
}

static void s_admit (void *argument)
{
    actor_t *actor = argument;
    actor_host_adopt (actor_host_of (actor), actor);
    actor_start (actor);
}

void actor_host_admit (actor_t *actor)
{
    actor_host_call (actor_host_of (actor), s_admit, actor);
}

static void s_dismiss (void *argument)
{
    actor_t *actor = argument;
    actor_host_t *self = actor_host_of (actor);
    dt_assert (actor_ended (actor));
    size_t place = 0;
    while (self->actors[place] != actor) {
        place++;
    }
    self->actors_count--;
    memmove (&self->actors[place], &self->actors[place + 1],
             (self->actors_count - place) * sizeof *self->actors);
    fiber_group_t *group = actor_group (actor);
    actor_destroy (&actor);
    fiber_group_free (&group);
}

void actor_host_dismiss (actor_t **actor_p)
{
    actor_t *actor = *actor_p;
    *actor_p = NULL;
    actor_host_call (actor_host_of (actor), s_dismiss, actor);
}

int actor_host_failure (const actor_host_t *self)
{
    return atomic_load (&self->failure);
}

fiber_dispatcher_t *actor_host_dispatcher (actor_host_t *self)
{
    return self->dispatcher;
}

fiber_backend_real_t *actor_host_backend (actor_host_t *self)
{
    return self->backend;
}

const dt_env_t *actor_host_env (const actor_host_t *self)
{
    return self->env;
}

const char *actor_host_name (const actor_host_t *self)
{
    return self->name;
}

static void s_pong (void *argument)
{
    actor_host_t *self = argument;
    atomic_store (&self->ping_ns, 0);
}

void actor_host_ping (actor_host_t *self)
{
    int64_t none = 0;
    int64_t now_ns = self->env->now_ns (self->env);
    if (atomic_compare_exchange_strong (&self->ping_ns, &none, now_ns) &&
        fiber_group_post (self->postman, s_pong, self) != 0) {
        atomic_store (&self->ping_ns, 0);
    }
}

int64_t actor_host_silent_ns (const actor_host_t *self)
{
    int64_t asked_ns = atomic_load (&self->ping_ns);
    return asked_ns ? self->env->now_ns (self->env) - asked_ns : 0;
}

static void s_report (void *argument)
{
    actor_host_t *self = argument;
    dt_buffer_t text = {0};
    fiber_dispatcher_census (self->dispatcher, &text);
    dt_buffer_append (&text, "", 1);
    char *rest = (char *) text.data;
    for (char *line; (line = strsep (&rest, "\n")) && *line;) {
        dt_log_info (self->env, "fiber", "%s: %s", self->name, line);
    }
    dt_buffer_deinit (&text);
}

void actor_host_report (actor_host_t *self)
{
    (void) fiber_group_post (self->postman, s_report, self); // refused: no fiber is left
}

void actor_host_post (actor_host_t *self, void (*function) (void *), void *argument)
{
    (void) fiber_group_post (self->postman, function, argument);
}

void actor_host_adopt (actor_host_t *self, actor_t *actor)
{
    self->actors = dt_realloc (self->actors, (self->actors_count + 1) * sizeof *self->actors);
    self->actors[self->actors_count++] = actor;
}
