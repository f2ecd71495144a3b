// The driver of scripts/bench-features for the C library. That script describes its lines.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "dtkv/client/dt_client_lock_object.h"
#include "dtkv/client/dt_client_mirror.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/client/dt_client_typed.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/client/dt_client_work.h"

enum { VALUE_BYTES = 256, BATCH = 1000, JOBS = 100, WAIT_MS = 60000 };

typedef struct {
    dt_client_t *client;
    dt_watch_t *watch;
    dt_result_t *result;
    char path[128];
    uint64_t size, index;
} s_task_t;

static char s_bytes[VALUE_BYTES];
#define VALUE dt_bytes (s_bytes, VALUE_BYTES)

static void s_require (bool holds)
{
    if (!holds) {
        (void) fprintf (stderr, "a reply is wrong: %s\n", dt_client_why ());
        exit (1);
    }
}

static bool s_is_value (dt_bytes_t value)
{
    return value.bytes == VALUE_BYTES && memcmp (value.data, s_bytes, VALUE_BYTES) == 0;
}

static void s_get (s_task_t *self)
{
    dt_node_t node;
    const dt_bytes_t path = dt_text (self->path);
    const int code = self->index
                         ? dt_client_get_at (self->client, path, self->index, NULL, &self->result)
                         : dt_client_get (self->client, path, NULL, &self->result);
    s_require (code == 0 && dt_result_node (self->result, &node) && s_is_value (node.value));
}

static void s_put (s_task_t *self)
{
    s_require (
        dt_code_is_success (dt_client_put (self->client, dt_text (self->path), VALUE, NULL, NULL)));
}

static void s_typed (s_task_t *self)
{
    s_require (dt_client_put_typed (self->client, dt_text (self->path), dt_text ("7"),
                                    DT_VALUE_NUMBER, false, NULL, NULL) == 0);
}

static void s_transaction (s_task_t *self)
{
    dt_txn_t *txn = dt_txn_new ();
    dt_iterator_t results;
    bool holds;
    dt_txn_if_exists (txn, dt_text (self->path));
    dt_txn_increment (txn, dt_text (self->path), 1, 0);
    s_require (dt_client_transaction (self->client, txn, NULL, &self->result) == 0 &&
               dt_result_txn (self->result, &holds, &results) && holds);
    dt_txn_destroy (&txn);
}

static void s_lock (s_task_t *self)
{
    dt_lock_t *lock;
    const dt_lock_options_t options = {.path = dt_text (self->path), .lease_ms = 15000};
    s_require (dt_lock_new (&lock, self->client, &options) == 0 &&
               dt_lock_acquire (lock, WAIT_MS) == 0 && dt_lock_release (lock) == 0);
    dt_lock_destroy (&lock);
}

static void s_watch (s_task_t *self)
{
    if (!self->watch) {
        const dt_watch_options_t options = {.path = dt_text (self->path)};
        s_require (dt_watch_new (&self->watch, self->client, &options) == 0);
    }
    s_put (self);
    dt_watch_event_t event;
    do {
        s_require (dt_watch_next (self->watch, WAIT_MS, &event) == 0);
    } while (event.count == 0);
}

static void s_list (s_task_t *self)
{
    dt_list_t *list = dt_list_open (self->client, dt_text (self->path), 0, NULL);
    uint64_t count = 0;
    for (dt_list_item_t item; dt_list_next (list, &item) == 0;) {
        count += s_is_value (item.node.value);
    }
    dt_list_close (&list);
    s_require (count == self->size);
}

static void s_publish_many (s_task_t *self, uint32_t count)
{
    static dt_message_t messages[BATCH];
    for (size_t i = 0; i < count; i++) {
        messages[i].value = VALUE;
    }
    uint64_t offset;
    s_require (dt_client_publish_many (self->client, dt_text (self->path), messages, count, NULL,
                                       &offset, NULL) == 0);
}

static void s_publish (s_task_t *self)
{
    for (uint64_t done = 0; done < self->size; done += BATCH) {
        s_publish_many (self, BATCH);
    }
}

static void s_jobs (s_task_t *self)
{
    s_publish_many (self, JOBS);
    const dt_queue_name_t queue = {.topic = dt_text (self->path), .consumer = dt_text ("q")};
    dt_worker_t *worker = dt_worker_open (self->client, &queue, NULL, NULL);
    for (int i = 0; i < JOBS; i++) {
        const dt_job_t *job;
        s_require (dt_worker_next (worker, &job) == 0 && s_is_value (job->message.value) &&
                   dt_job_ack (job, NULL, NULL) == 0);
    }
    dt_worker_close (&worker);
}

// The mirror of each of the two sizes stays, so that its start is not measured.
static void s_mirror (s_task_t *self)
{
    static dt_mirror_t *mirrors[2];
    static uint64_t first_size, count;
    first_size = first_size ? first_size : self->size;
    dt_mirror_t **mirror = &mirrors[self->size != first_size];
    const dt_mirror_options_t options = {.path = dt_text (self->path)};
    s_require (*mirror || dt_mirror_new (mirror, self->client, &options) == 0);
    char key[sizeof self->path + 16], text[24];
    (void) snprintf (key, sizeof key, "%s.k0000002", self->path);
    (void) snprintf (text, sizeof text, "c%" PRIu64, ++count);
    s_require (dt_code_is_success (dt_client_put (self->client, dt_text (key), dt_text (text), NULL,
                                                  &self->result)) &&
               dt_mirror_wait (*mirror, self->result->index, WAIT_MS) == 0);
    dt_view_t *view = dt_mirror_view (*mirror);
    s_require (strcmp (dt_value_text (dt_view_get (view, dt_text ("k0000002"))), text) == 0);
    dt_view_release (&view);
}

static void s_read (s_task_t *self)
{
    dt_reader_t *reader = dt_reader_open (self->client, dt_text (self->path), NULL, NULL);
    for (uint64_t i = 0; i < self->size; i++) {
        dt_message_t message;
        s_require (dt_reader_next (reader, &message) == 0 && s_is_value (message.value));
    }
    dt_reader_close (&reader);
}

static const struct {
    const char *name;
    void (*step) (s_task_t *self);
} s_works[] = {
    {"get", s_get},     {"past", s_get},  {"put", s_put},     {"transaction", s_transaction},
    {"typed", s_typed}, {"lock", s_lock}, {"watch", s_watch}, {"publish", s_publish},
    {"list", s_list},   {"read", s_read}, {"jobs", s_jobs},   {"mirror", s_mirror}};

static double s_now (void)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    return (double) now.tv_sec + (double) now.tv_nsec / 1e9;
}

static double s_measure (s_task_t *task, const char *work, double seconds)
{
    size_t at = 0;
    while (strcmp (s_works[at].name, work) != 0) {
        s_require (++at < sizeof s_works / sizeof *s_works);
    }
    const double start = s_now ();
    double count = 0;
    do {
        s_works[at].step (task);
        dt_result_free (&task->result);
        count++;
    } while (s_now () < start + seconds);
    return (s_now () - start) / count;
}

int main (void)
{
    dt_client_options_t options;
    dt_client_t *client;
    dt_client_options_init (&options);
    options.endpoints = getenv ("BENCH_ENDPOINTS");
    options.session = true;
    const char *key = getenv ("BENCH_KEY");
    s_require ((key && *key ? dt_client_open_with_key_file (&client, &options, key, NULL, 0)
                            : dt_client_open (&client, &options, NULL, 0)) == 0);
    memset (s_bytes, 'v', sizeof s_bytes);
    for (char work[16], size[24], index[24], seconds[24];;) {
        s_task_t task = {.client = client};
        if (scanf ("%15s %127s %23s %23s %23s", work, task.path, size, index, seconds) != 5) {
            break;
        }
        task.size = strtoull (size, NULL, 10);
        task.index = strtoull (index, NULL, 10);
        printf ("%.9f\n", s_measure (&task, work, strtod (seconds, NULL)));
        (void) fflush (stdout);
        dt_watch_destroy (&task.watch);
    }
    dt_client_close (&client);
    return 0;
}
