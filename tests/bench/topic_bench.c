// The workloads of scripts/bench-topics. Each one prints a line of JSON.

#include "tests/bench/topic_bench.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_histogram.h"
#include "base/dt_memory.h"
#include "base/dt_quantity.h"
#include "dtkv/cli/bench/dtbench_process.h"

enum { NODES_MAX = 9, WORKERS_MAX = 2, BATCH = 1000, HEAD_BYTES = sizeof (uint64_t) };

static const char s_usage[] =
    "usage: topic_bench ADDRESS PID[,PID...] BYTES WINDOW DURATION WORK=COUNT...\n"
    "PIDs are the servers. BYTES is 8 to 1MiB. Nobody else may use the queue `bench`.\n"
    "  bulk, publish, deliver, put, idle-put  end after COUNT messages or DURATION\n"
    "  wake            the same; all earlier messages must have been taken\n"
    "  take, take-one  take all that this run has published, which must be at most COUNT\n"
    "  read            reads the oldest COUNT messages, or all if there are fewer\n";

typedef struct {
    topic_bench_t *bench;
    topic_worker_t *worker;
    pthread_t thread;
} s_thread_t;

struct topic_bench {
    topic_setup_t setup;
    topic_driver_t *driver;
    clockid_t servers[NODES_MAX]; // Their processor time.
    uint64_t duration_ms;
    uint8_t *value; // Only its head changes, which workers do not read.
    uint64_t end;   // The number of the next message.
    uint64_t first; // Earlier workloads have taken the messages before it.

    // The rest belongs to the current workload.
    uint64_t count; // It handles at most so many messages.
    uint64_t deadline_ns;
    uint64_t latency_ns; // Of the last operation.
    dt_histogram_t latencies;
    s_thread_t threads[WORKERS_MAX];
    atomic_bool *is_received;           // For `count` messages from `first` on.
    atomic_uint_least64_t received_ns;  // When the first job arrived after this was set to 0.
    atomic_uint_least64_t acknowledged; // The number of jobs.
    atomic_uint_least64_t goal;         // `reached` is posted at so many acknowledged jobs.
    sem_t reached;
    atomic_bool is_over; // The workers end.
};

void topic_bench_fail (const char *why)
{
    fprintf (stderr, "topic_bench: %s\n", why);
    _Exit (1);
}

uint64_t topic_bench_verify (const topic_bench_t *self, const void *value, size_t bytes)
{
    uint64_t number;
    topic_bench_require (bytes == self->setup.bytes &&
                             memcmp ((const uint8_t *) value + HEAD_BYTES, self->value + HEAD_BYTES,
                                     bytes - HEAD_BYTES) == 0,
                         "a message has the wrong content");
    memcpy (&number, value, HEAD_BYTES);
    return number;
}

void topic_bench_received (topic_bench_t *self, const void *value, size_t bytes)
{
    if (self->received_ns == 0) {
        self->received_ns = dtbench_now_ns ();
    }
    const uint64_t index = topic_bench_verify (self, value, bytes) - self->first;
    topic_bench_require (index < self->goal, "a job has an unexpected number");
    topic_bench_require (!atomic_exchange (&self->is_received[index], true), "a job came twice");
}

void topic_bench_acknowledged (topic_bench_t *self, uint64_t count)
{
    if (count > 0 && atomic_fetch_add (&self->acknowledged, count) + count == self->goal) {
        sem_post (&self->reached);
    }
}

static void s_wait_for_goal (topic_bench_t *self)
{
    for (;;) {
        const uint64_t before = self->acknowledged;
        const struct timespec deadline = {.tv_sec = time (NULL) + TOPIC_BENCH_TIMEOUT_S};
        if (sem_timedwait (&self->reached, &deadline) == 0) {
            return;
        }
        topic_bench_require (self->acknowledged > before, "a message has not reached any worker");
    }
}

static const void *s_next_message (topic_bench_t *self)
{
    memcpy (self->value, &self->end, HEAD_BYTES);
    self->end++;
    return self->value;
}

// s_bulk, s_read and s_take return the number of messages.

static uint64_t s_bulk (topic_bench_t *self)
{
    uint64_t done = 0;
    do {
        topic_driver.add (self->driver, s_next_message (self));
    } while (++done < self->count && (done % 64 > 0 || dtbench_now_ns () < self->deadline_ns));
    topic_driver.flush (self->driver);
    return done;
}

static uint64_t s_read (topic_bench_t *self)
{
    const uint64_t count = self->count < self->end ? self->count : self->end;
    topic_bench_require (count > 0, "there is nothing to read");
    topic_driver.read (self->driver, count);
    return count;
}

static uint64_t s_take (topic_bench_t *self)
{
    topic_bench_require (self->goal > 0, "there is nothing to take");
    s_wait_for_goal (self);
    return self->goal;
}

// The functions from here to s_wake do one operation, and return how long it took.

static uint64_t s_time (topic_bench_t *self, void (*call) (topic_driver_t *, const void *),
                        const void *value)
{
    const uint64_t begun_ns = dtbench_now_ns ();
    call (self->driver, value);
    return dtbench_now_ns () - begun_ns;
}

static uint64_t s_put (topic_bench_t *self)
{
    return s_time (self, topic_driver.put, self->value);
}

static uint64_t s_publish (topic_bench_t *self)
{
    return s_time (self, topic_driver.publish, s_next_message (self));
}

static uint64_t s_deliver (topic_bench_t *self)
{
    return s_time (self, topic_driver.deliver, s_next_message (self));
}

// A worker needs up to two synced writes before it waits at the server again.
static void s_pause (const topic_bench_t *self)
{
    usleep (1000 + 2 * self->latency_ns / 1000);
}

// An idle machine responds more slowly, so this is the put to compare s_wake with.
static uint64_t s_idle_put (topic_bench_t *self)
{
    s_pause (self);
    return s_put (self);
}

static uint64_t s_wake (topic_bench_t *self)
{
    s_pause (self);
    self->received_ns = 0;
    self->goal++;
    const uint64_t begun_ns = dtbench_now_ns ();
    topic_driver.publish (self->driver, s_next_message (self));
    s_wait_for_goal (self);
    return self->received_ns - begun_ns;
}

typedef struct {
    const char *name;
    uint64_t (*all) (topic_bench_t *self); // A workload has either this,
    uint64_t (*one) (topic_bench_t *self); // or this, which is repeated.
    uint32_t workers;
    uint32_t batch;
    bool is_ours_only; // It needs the driver's optional calls.
} s_work_t;

// With two workers, the server has work while the driver checks a batch.
static const s_work_t s_works[] = {
    {"bulk", .all = s_bulk},
    {"publish", .one = s_publish},
    {"take", .all = s_take, .workers = WORKERS_MAX, .batch = BATCH},
    {"take-one", .all = s_take, .workers = 1, .batch = 1},
    {"wake", .one = s_wake, .workers = 1, .batch = 1},
    {"read", .all = s_read, .is_ours_only = true},
    {"deliver", .one = s_deliver, .is_ours_only = true},
    {"put", .one = s_put, .is_ours_only = true},
    {"idle-put", .one = s_idle_put, .is_ours_only = true},
};

static uint64_t s_repeat (topic_bench_t *self, const s_work_t *work)
{
    uint64_t done = 0;
    do {
        self->latency_ns = work->one (self);
        dt_histogram_add (&self->latencies, self->latency_ns);
    } while (++done < self->count && dtbench_now_ns () < self->deadline_ns);
    return done;
}

static void *s_worker_main (void *argument)
{
    const s_thread_t *thread = argument;
    while (!thread->bench->is_over) {
        topic_driver.work (thread->worker);
    }
    return NULL;
}

static void s_start_workers (topic_bench_t *self, const s_work_t *work)
{
    self->goal = self->end - self->first;
    topic_bench_require (self->goal <= (work->all ? self->count : 0),
                         "the queue has too many messages for this workload");
    self->is_received = dt_zalloc (self->count, sizeof *self->is_received);
    self->acknowledged = 0;
    self->is_over = false;
    for (uint32_t i = 0; i < work->workers; i++) {
        s_thread_t *thread = &self->threads[i];
        topic_bench_require (pthread_create (&thread->thread, NULL, s_worker_main, thread) == 0,
                             "cannot start a thread");
    }
}

static void s_end_workers (topic_bench_t *self, const s_work_t *work)
{
    self->is_over = true;
    for (uint32_t i = 0; i < work->workers; i++) {
        if (topic_driver.interrupt) {
            topic_driver.interrupt (self->threads[i].worker);
        }
        pthread_join (self->threads[i].thread, NULL);
        topic_driver.worker_close (self->threads[i].worker);
    }
    // Some servers store an acknowledgement after they have confirmed it.
    for (int tries = 0; !topic_driver.is_drained (self->driver); tries++) {
        topic_bench_require (tries < TOPIC_BENCH_TIMEOUT_S * 100,
                             "the server still has unacknowledged messages");
        usleep (10000);
    }
    free (self->is_received);
    self->first = self->end;
}

typedef struct {
    double elapsed_us;
    double driver_us;  // Processor time.
    double servers_us; // Likewise.
} s_times_t;

static double s_clock_us (clockid_t clock)
{
    struct timespec now;
    topic_bench_require (clock_gettime (clock, &now) == 0, "a server has ended");
    return (double) now.tv_sec * 1e6 + (double) now.tv_nsec / 1e3;
}

static s_times_t s_times (const topic_bench_t *self)
{
    s_times_t times = {s_clock_us (CLOCK_MONOTONIC), s_clock_us (CLOCK_PROCESS_CPUTIME_ID), 0};
    for (uint32_t i = 0; i < self->setup.nodes; i++) {
        times.servers_us += s_clock_us (self->servers[i]);
    }
    return times;
}

static void s_run (topic_bench_t *self, const s_work_t *work)
{
    memset (&self->latencies, 0, sizeof self->latencies);
    for (uint32_t i = 0; i < work->workers; i++) {
        self->threads[i].bench = self;
        self->threads[i].worker = topic_driver.worker_open (self->driver, work->batch);
    }
    self->deadline_ns = dtbench_now_ns () + self->duration_ms * 1000000;
    const s_times_t before = s_times (self);
    if (work->workers > 0) {
        s_start_workers (self, work);
    }
    const double done = (double) (work->all ? work->all (self) : s_repeat (self, work));
    const s_times_t after = s_times (self);
    if (work->workers > 0) {
        s_end_workers (self, work);
    }
    printf ("{\"work\": \"%s\", \"count\": %.0f, \"per_second\": %.1f, \"p50_us\": %.1f, "
            "\"p99_us\": %.1f, \"servers_us\": %.3f, \"driver_us\": %.3f}\n",
            work->name, done, done * 1e6 / (after.elapsed_us - before.elapsed_us),
            (double) dt_histogram_quantile (&self->latencies, 0.5) / 1e3,
            (double) dt_histogram_quantile (&self->latencies, 0.99) / 1e3,
            (after.servers_us - before.servers_us) / done,
            (after.driver_us - before.driver_us) / done);
    fflush (stdout);
}

// Parse WORK=COUNT. Returns NULL if it is malformed, or if the driver cannot do it.
static const s_work_t *s_parse_work (const char *text, uint64_t *count)
{
    for (size_t i = 0; i < sizeof s_works / sizeof *s_works; i++) {
        const s_work_t *work = &s_works[i];
        const size_t length = strlen (work->name);
        if (strncmp (text, work->name, length) == 0 && text[length] == '=' &&
            dt_quantity_size (text + length + 1, count) == 0 && *count > 0) {
            return work->is_ours_only && !topic_driver.put ? NULL : work;
        }
    }
    return NULL;
}

static bool s_parse_pids (topic_bench_t *self, const char *text)
{
    do {
        uint64_t pid;
        if (self->setup.nodes == NODES_MAX || dt_quantity_digits (&text, INT32_MAX, &pid) != 0 ||
            clock_getcpuclockid ((pid_t) pid, &self->servers[self->setup.nodes++]) != 0) {
            return false;
        }
    } while (*text++ == ',');
    return text[-1] == 0;
}

enum { ADDRESS = 1, PIDS, BYTES, WINDOW, DURATION, WORKS }; // The places of the arguments.

static bool s_parse (topic_bench_t *self, int argc, char **argv)
{
    uint64_t bytes, window;
    if (argc <= WORKS || dt_quantity_size (argv[BYTES], &bytes) != 0 || bytes < HEAD_BYTES ||
        bytes > 1 << 20 || dt_quantity_size (argv[WINDOW], &window) != 0 || window == 0 ||
        window > INT32_MAX || dt_quantity_duration (argv[DURATION], &self->duration_ms) != 0) {
        return false;
    }
    self->setup = (topic_setup_t){self, argv[ADDRESS], .window = (uint32_t) window, .bytes = bytes};
    for (int i = WORKS; i < argc; i++) {
        if (!s_parse_work (argv[i], &self->count)) {
            return false;
        }
    }
    return s_parse_pids (self, argv[PIDS]);
}

int main (int argc, char **argv)
{
    static topic_bench_t bench;
    if (!s_parse (&bench, argc, argv)) {
        fputs (s_usage, stderr);
        return 2;
    }
    sem_init (&bench.reached, 0, 0);
    bench.value = memset (dt_malloc (bench.setup.bytes), 'v', bench.setup.bytes);
    bench.driver = topic_driver.open (&bench.setup, &bench.end);
    bench.first = bench.end;
    for (int i = WORKS; i < argc; i++) {
        s_run (&bench, s_parse_work (argv[i], &bench.count));
    }
    topic_driver.close (bench.driver);
    return 0;
}
