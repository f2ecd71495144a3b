#include "dtkv/etcd/auth/etcd_password.h"

#include <crypt.h>
#include <pthread.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "transport/protocol/protocol_ledger.h"
#include "transport/tcp/tcp_loop_run.h"

enum {
    S_THREADS = 2,
    S_COST = 10, // etcd's default
    S_COST_MIN = 4,
    S_COST_MAX = 14,
    S_HASH_BYTES = 60,
    S_SALT_AT = 7, // after "$2a$10$"
};

struct etcd_password_job {
    etcd_password_job_t *next;
    etcd_password_done_t *done;
    void *user;
    uint64_t owner; // a hash of the name
    uint64_t round; // Jobs wait in the order of this number. An owner has one job in each round.
    atomic_bool is_cancelled;
    bool is_good; // `hash` is the result
    char password[ETCD_PASSWORD_BYTES_MAX + 1];
    char hash[S_HASH_BYTES + 1]; // empty: a new one is wanted
};

typedef struct {
    etcd_password_job_t *first, **end;
} s_queue_t;

struct etcd_passwords {
    tcp_source_t source; // first; an eventfd that the workers signal, or -1 before the first job
    tcp_loop_t *loop;
    pthread_t threads[S_THREADS];
    size_t threads_count;
    size_t jobs;           // that have not been freed
    pthread_mutex_t mutex; // protects the fields below
    pthread_cond_t wake;
    s_queue_t waiting, finished;
    bool stops;
};

static void s_push (s_queue_t *queue, etcd_password_job_t *job)
{
    job->next = NULL;
    *(queue->first ? queue->end : &queue->first) = job;
    queue->end = &job->next;
}

static etcd_password_job_t *s_pop (s_queue_t *queue)
{
    etcd_password_job_t *job = queue->first;
    queue->first = job ? job->next : NULL;
    return job;
}

static void s_free_job (etcd_password_job_t *job)
{
    sodium_memzero (job->password, sizeof job->password);
    free (job);
}

bool etcd_password_is_hash (const char *text)
{
    static const char letters[] =
        "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    if (strlen (text) != S_HASH_BYTES || strncmp (text, "$2", 2) != 0 || !strchr ("aby", text[2]) ||
        text[3] != '$' || strspn (text + 4, "0123456789") != 2 || text[6] != '$') {
        return false;
    }
    int cost = 10 * (text[4] - '0') + (text[5] - '0');
    return cost >= S_COST_MIN && cost <= S_COST_MAX &&
           strspn (text + S_SALT_AT, letters) == S_HASH_BYTES - S_SALT_AT;
}

// --- the workers ---------------------------------------------------------------------------------

static void s_compute (etcd_password_job_t *job)
{
    char salt[CRYPT_GENSALT_OUTPUT_SIZE];
    const bool is_new = !*job->hash;
    const char *setting =
        is_new ? crypt_gensalt_rn ("$2b$", S_COST, NULL, 0, salt, sizeof salt) : job->hash;
    struct crypt_data *data = dt_zalloc (1, sizeof *data);
    const char *hash = setting ? crypt_rn (job->password, setting, data, sizeof *data) : NULL;
    job->is_good = hash && strlen (hash) == S_HASH_BYTES &&
                   (is_new || sodium_memcmp (hash, job->hash, S_HASH_BYTES) == 0);
    if (job->is_good) {
        memcpy (job->hash, hash, S_HASH_BYTES);
    }
    sodium_memzero (data, sizeof *data);
    free (data);
}

static void *s_work (void *argument)
{
    etcd_passwords_t *self = argument;
    pthread_mutex_lock (&self->mutex);
    while (!self->stops) {
        etcd_password_job_t *job = s_pop (&self->waiting);
        if (!job) {
            pthread_cond_wait (&self->wake, &self->mutex);
            continue;
        }
        pthread_mutex_unlock (&self->mutex);
        if (!atomic_load (&job->is_cancelled)) {
            s_compute (job);
        }
        pthread_mutex_lock (&self->mutex);
        s_push (&self->finished, job);
        (void) eventfd_write (self->source.fd, 1); // it fails only if the counter is already full
    }
    pthread_mutex_unlock (&self->mutex);
    return NULL;
}

// --- the loop's thread ---------------------------------------------------------------------------

static void s_on_finished (tcp_source_t *source, uint32_t events)
{
    (void) events;
    etcd_passwords_t *self = (etcd_passwords_t *) source;
    eventfd_t count;
    (void) eventfd_read (source->fd, &count);
    pthread_mutex_lock (&self->mutex);
    s_queue_t finished = self->finished;
    self->finished.first = NULL;
    pthread_mutex_unlock (&self->mutex);
    for (etcd_password_job_t *job; (job = s_pop (&finished));) {
        self->jobs--;
        if (!atomic_load (&job->is_cancelled)) {
            job->done (job->user, job->is_good ? job->hash : NULL);
        }
        s_free_job (job);
    }
}

static bool s_start (etcd_passwords_t *self)
{
    if (self->source.fd < 0) {
        self->source.fd = eventfd (0, EFD_CLOEXEC | EFD_NONBLOCK);
        if (self->source.fd >= 0 && tcp_loop_watch (self->loop, &self->source, EPOLLIN) != 0) {
            close (self->source.fd);
            self->source.fd = -1;
        }
    }
    while (self->source.fd >= 0 && self->threads_count < S_THREADS &&
           pthread_create (&self->threads[self->threads_count], NULL, s_work, self) == 0) {
        self->threads_count++;
    }
    return self->threads_count > 0;
}

// Queue a job after its owner's last one. False: the owner has used up its share. The mutex is held.
static bool s_enqueue (etcd_passwords_t *self, etcd_password_job_t *job)
{
    uint64_t own = 0;
    job->round = self->waiting.first ? self->waiting.first->round : 0;
    for (const etcd_password_job_t *each = self->waiting.first; each; each = each->next) {
        own += each->owner == job->owner;
        job->round = each->owner == job->owner ? each->round + 1 : job->round;
    }
    if (own >= protocol_ledger_share (PROTOCOL_POOL_GATEWAY_LOGINS, ETCD_PASSWORD_JOBS_MAX,
                                      self->jobs, own)) {
        return false;
    }
    etcd_password_job_t **at = &self->waiting.first;
    while (*at && (*at)->round <= job->round) {
        at = &(*at)->next;
    }
    job->next = *at;
    *at = job;
    return true;
}

size_t etcd_passwords_jobs (const etcd_passwords_t *self)
{
    return self->jobs;
}

etcd_password_job_t *etcd_password_hash (etcd_passwords_t *self, const char *name,
                                         const char *password, const char *hash,
                                         etcd_password_done_t *done, void *user)
{
    if (!s_start (self)) {
        return NULL;
    }
    etcd_password_job_t *job = dt_zalloc (1, sizeof *job);
    job->done = done;
    job->user = user;
    job->owner = dt_hash64 (name, strlen (name), 0);
    memcpy (job->password, password, strnlen (password, ETCD_PASSWORD_BYTES_MAX));
    if (hash) { // libxcrypt refuses "*", so no password matches a text that is not a hash
        const char *setting = etcd_password_is_hash (hash) ? hash : "*";
        memcpy (job->hash, setting, strlen (setting) + 1);
    }
    pthread_mutex_lock (&self->mutex);
    const bool is_queued = s_enqueue (self, job);
    pthread_cond_signal (&self->wake);
    pthread_mutex_unlock (&self->mutex);
    if (!is_queued) {
        s_free_job (job);
        return NULL;
    }
    self->jobs++;
    return job;
}

void etcd_password_cancel (etcd_password_job_t *job)
{
    atomic_store (&job->is_cancelled, true);
}

etcd_passwords_t *etcd_passwords_new (tcp_loop_t *loop)
{
    etcd_passwords_t *self = dt_zalloc (1, sizeof *self);
    self->source = (tcp_source_t){.fd = -1, .on_ready = s_on_finished};
    self->loop = loop;
    pthread_mutex_init (&self->mutex, NULL);
    pthread_cond_init (&self->wake, NULL);
    return self;
}

void etcd_passwords_destroy (etcd_passwords_t **self_p)
{
    etcd_passwords_t *self = *self_p;
    if (!self) {
        return;
    }
    pthread_mutex_lock (&self->mutex);
    self->stops = true;
    pthread_cond_broadcast (&self->wake);
    pthread_mutex_unlock (&self->mutex);
    for (size_t i = 0; i < self->threads_count; i++) {
        pthread_join (self->threads[i], NULL);
    }
    for (etcd_password_job_t *job;
         (job = s_pop (self->waiting.first ? &self->waiting : &self->finished));) {
        s_free_job (job);
    }
    if (self->source.fd >= 0) {
        tcp_loop_close (self->loop, &self->source);
    }
    pthread_cond_destroy (&self->wake);
    pthread_mutex_destroy (&self->mutex);
    tcp_loop_finish (self->loop, free, self);
    *self_p = NULL;
}
