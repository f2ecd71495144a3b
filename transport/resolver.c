#include "transport/resolver.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

// A thread that asks. Until it says that it is done it owns what it reads and writes.
typedef struct {
    bool used;             // there is a thread, to be joined
    resolver_name_t *name; // that the answer is for; NULL: nobody any more
    pthread_t thread;
    resolver_t *resolver; //
    char host[PROTOCOL_HOST_BYTES];
    bool both; // IPv6 addresses, too, if there are others
    resolver_answer_t answer;
    _Atomic (bool) done;
} s_lookup_t;

struct resolver {
    void (*notify) (void *argument);
    void *argument;
    resolver_name_t **names; // owned, each too
    size_t count, capacity;
    s_lookup_t lookups[RESOLVER_LOOKUPS_MAX];
};

// --- on the threads that ask ---------------------------------------------------------------------

// libzmq takes the zone of an address as a number, too; names of interfaces may begin with one.
static void s_print (const struct sockaddr *address, char text[RESOLVER_ADDRESS_BYTES])
{
    char number[INET6_ADDRSTRLEN];
    if (address->sa_family == AF_INET) {
        const struct sockaddr_in *ipv4 = (const struct sockaddr_in *) address;
        inet_ntop (AF_INET, &ipv4->sin_addr, number, sizeof number);
        snprintf (text, RESOLVER_ADDRESS_BYTES, "%s", number);
        return;
    }
    const struct sockaddr_in6 *ipv6 = (const struct sockaddr_in6 *) address;
    inet_ntop (AF_INET6, &ipv6->sin6_addr, number, sizeof number);
    char zone[12] = "";
    if (ipv6->sin6_scope_id != 0) {
        snprintf (zone, sizeof zone, "%%%u", ipv6->sin6_scope_id);
    }
    snprintf (text, RESOLVER_ADDRESS_BYTES, "[%s%s]", number, zone);
}

static void s_ask (s_lookup_t *self, int family)
{
    const struct addrinfo hints = {.ai_family = family, .ai_socktype = SOCK_STREAM};
    struct addrinfo *list = NULL;
    int state;
    pthread_setcancelstate (PTHREAD_CANCEL_ENABLE, &state);
    int rc = getaddrinfo (self->host, NULL, &hints, &list);
    int cause = errno;
    pthread_setcancelstate (PTHREAD_CANCEL_DISABLE, &state);
    resolver_answer_t *answer = &self->answer;
    // Small containers have no file of hosts, and no name server need know this one [RFC 6761 6.3].
    if (rc != 0 && strcasecmp (self->host, "localhost") == 0) {
        snprintf (answer->addresses[answer->count++], RESOLVER_ADDRESS_BYTES, "%s",
                  family == AF_INET ? "127.0.0.1" : "[::1]");
        return;
    }
    if (rc != 0) {
        snprintf (answer->why, sizeof answer->why, "%s",
                  rc == EAI_SYSTEM ? strerror (cause) : gai_strerror (rc));
        return;
    }
    for (const struct addrinfo *item = list; item; item = item->ai_next) {
        if (answer->count < RESOLVER_ADDRESSES_MAX && item->ai_family == family) {
            s_print (item->ai_addr, answer->addresses[answer->count++]);
        }
    }
    freeaddrinfo (list);
}

static void *s_run (void *argument)
{
    s_lookup_t *self = argument;
    int state;
    pthread_setcancelstate (PTHREAD_CANCEL_DISABLE, &state);
    s_ask (self, AF_INET);
    if (self->answer.count == 0 || self->both) {
        s_ask (self, AF_INET6);
    }
    if (self->answer.count > 0) {
        self->answer.why[0] = 0;
    }
    const resolver_t *resolver = self->resolver;
    atomic_store (&self->done, true);
    if (resolver->notify) {
        resolver->notify (resolver->argument);
    }
    return NULL;
}

// --- on the thread that owns the resolver --------------------------------------------------------

static void s_begin (resolver_t *self, s_lookup_t *lookup, resolver_name_t *name, int64_t now_ns)
{
    *lookup = (s_lookup_t){.name = name, .resolver = self, .both = resolver_name_begin (name)};
    memcpy (lookup->host, name->host, sizeof lookup->host);
    atomic_init (&lookup->done, false);
    sigset_t all, before; // signals are the program's
    sigfillset (&all);
    pthread_sigmask (SIG_SETMASK, &all, &before);
    int rc = pthread_create (&lookup->thread, NULL, s_run, lookup);
    pthread_sigmask (SIG_SETMASK, &before, NULL);
    lookup->used = rc == 0;
    if (rc != 0) {
        snprintf (lookup->answer.why, sizeof lookup->answer.why, "cannot start a thread: %s",
                  strerror (rc));
        resolver_name_answered (name, &lookup->answer, now_ns);
    }
}

// Take the answer of a look-up that is done. True: there is none in this place any more.
static bool s_end (s_lookup_t *lookup, int64_t now_ns)
{
    if (!lookup->used) {
        return true;
    }
    if (!atomic_load (&lookup->done)) {
        return false;
    }
    if (lookup->name) {
        resolver_name_answered (lookup->name, &lookup->answer, now_ns);
        lookup->name = NULL;
    }
    // It is about to end: whoever cannot wait for that looks again later.
    lookup->used = pthread_tryjoin_np (lookup->thread, NULL) != 0;
    return !lookup->used;
}

// The name that has been due for longest; NULL: none is.
static resolver_name_t *s_next (const resolver_t *self, int64_t now_ns)
{
    resolver_name_t *next = NULL;
    for (size_t i = 0; i < self->count; i++) {
        resolver_name_t *name = self->names[i];
        if (resolver_name_is_due (name, now_ns) && (!next || name->due_ns < next->due_ns)) {
            next = name;
        }
    }
    return next;
}

void resolver_round (resolver_t *self, int64_t now_ns)
{
    resolver_name_t *next = s_next (self, now_ns);
    for (size_t i = 0; i < RESOLVER_LOOKUPS_MAX; i++) {
        if (s_end (&self->lookups[i], now_ns) && next) {
            s_begin (self, &self->lookups[i], next, now_ns);
            next = s_next (self, now_ns);
        }
    }
}

resolver_t *resolver_new (void (*notify) (void *argument), void *argument)
{
    resolver_t *self = dt_zalloc (1, sizeof *self);
    self->notify = notify;
    self->argument = argument;
    return self;
}

// Whoever waits for a name server does so where a thread may be cancelled. What the system's
// libraries had allocated for it is lost.
void resolver_destroy (resolver_t **self_p)
{
    resolver_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    dt_assert (self->count == 0);
    for (size_t i = 0; i < RESOLVER_LOOKUPS_MAX; i++) {
        if (self->lookups[i].used) {
            pthread_cancel (self->lookups[i].thread);
        }
    }
    for (size_t i = 0; i < RESOLVER_LOOKUPS_MAX; i++) {
        if (self->lookups[i].used) {
            pthread_join (self->lookups[i].thread, NULL);
        }
    }
    free (self->names);
    free (self);
}

resolver_name_t *resolver_open (resolver_t *self, const char *endpoint)
{
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 8;
        self->names = dt_realloc (self->names, self->capacity * sizeof *self->names);
    }
    resolver_name_t *name = dt_malloc (sizeof *name);
    resolver_name_init (name, endpoint);
    self->names[self->count++] = name;
    return name;
}

void resolver_close (resolver_t *self, resolver_name_t **name_p)
{
    resolver_name_t *name = *name_p;
    *name_p = NULL;
    for (size_t i = 0; i < RESOLVER_LOOKUPS_MAX; i++) {
        if (self->lookups[i].name == name) {
            self->lookups[i].name = NULL;
        }
    }
    size_t place = 0;
    while (self->names[place] != name) {
        place++;
        dt_assert (place < self->count);
    }
    self->names[place] = self->names[--self->count];
    free (name);
}
