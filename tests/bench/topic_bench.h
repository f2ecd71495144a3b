// topic_bench - the same workloads for Dongting and for other message queues.
//
// topic_bench.c has the workloads, the clocks and the checks. It is linked with one driver, which
// talks to one kind of server. Each message begins with its number. Any failure ends the program.

#ifndef TOPIC_BENCH_H
#define TOPIC_BENCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    TOPIC_BENCH_WAIT_MS = 100, // How long a worker that cannot be interrupted waits for a job.
    TOPIC_BENCH_TIMEOUT_S = 60,
};

typedef struct topic_bench topic_bench_t;
typedef struct topic_driver topic_driver_t; // The publisher's connection. The driver defines it.
typedef struct topic_worker topic_worker_t; // A worker's connection. Likewise.

typedef struct {
    topic_bench_t *bench;
    const char *address; // Dongting's endpoints, or another server's port on 127.0.0.1.
    uint32_t nodes;      // Each one keeps a replica.
    uint32_t window;     // Messages in flight while publishing in bulk.
    size_t bytes;        // Of a message.
} topic_setup_t;

typedef struct {
    // Connect, and provide the queue `bench`. *end becomes the number of the next message.
    topic_driver_t *(*open) (const topic_setup_t *setup, uint64_t *end);
    void (*close) (topic_driver_t *self);

    // `publish` waits for the server's confirmation. `add` waits only while the window is full, and
    // `flush` until all added messages are confirmed.
    void (*publish) (topic_driver_t *self, const void *value);
    void (*add) (topic_driver_t *self, const void *value);
    void (*flush) (topic_driver_t *self);

    // `work` takes and acknowledges up to `batch` jobs, and reports that with the functions below.
    // It returns when another thread calls `interrupt`, or if that is NULL, after a short wait.
    topic_worker_t *(*worker_open) (topic_driver_t *self, uint32_t batch);
    void (*work) (topic_worker_t *self);
    void (*interrupt) (topic_worker_t *self);
    void (*worker_close) (topic_worker_t *self);

    // Ask the server whether all messages are acknowledged. No worker is open.
    bool (*is_drained) (topic_driver_t *self);

    // These may be NULL. `put` writes a key, `deliver` publishes a message to a waiting reader, and
    // `read` reads the oldest messages.
    void (*put) (topic_driver_t *self, const void *value);
    void (*deliver) (topic_driver_t *self, const void *value);
    void (*read) (topic_driver_t *self, uint64_t count);
} topic_driver_calls_t;

extern const topic_driver_calls_t topic_driver;

// Print the reason and exit.
_Noreturn void topic_bench_fail (const char *why);

static inline void topic_bench_require (bool is_true, const char *otherwise)
{
    if (!is_true) {
        topic_bench_fail (otherwise);
    }
}

// Check every byte of a message, and return its number.
uint64_t topic_bench_verify (const topic_bench_t *self, const void *value, size_t bytes);

// A worker has got a job. This checks its bytes, and that no worker has got it before.
void topic_bench_received (topic_bench_t *self, const void *value, size_t bytes);

// A worker has acknowledged so many more jobs.
void topic_bench_acknowledged (topic_bench_t *self, uint64_t count);

#endif // TOPIC_BENCH_H
