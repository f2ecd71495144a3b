// queue_core_bench - the processor time that the pure store needs for a job of a plain and of a fair queue.
//
// usage: queue_core_bench BACKLOG KEYS BATCH WORKERS
//
// The messages have their keys in turn. Each worker repeats settle, take and take_read. The time includes
// the entries that bring keys to a fair queue, but not the leader's reads of the messages.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "dtkv/core/modules/topics/dtkv_words.h"
#include "tests/bench/core_bench.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

typedef struct {
    uint64_t token, offset, count;
} s_worker_t;

typedef struct {
    core_bench_t core;
    uint64_t backlog, keys, batch, workers;
    uint64_t takes, keys_read;
} s_bench_t;

static dt_buffer_t *s_begin (core_bench_t *core, const char *path, uint32_t arguments)
{
    dt_buffer_clear (&core->request);
    msgpack_write_array (&core->request, 1 + arguments);
    msgpack_write_text (&core->request, path);
    return &core->request;
}

static void s_write_numbers (dt_buffer_t *out, const uint64_t *numbers, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        msgpack_write_uint (out, numbers[i]);
    }
}

static void s_apply (core_bench_t *core, uint16_t operation)
{
    const int code = core_bench_apply (core, operation);
    dt_assert (code == DTKV_SUCCESS);
}

static void s_fill (s_bench_t *self, bool is_fair)
{
    core_bench_t *core = &self->core;
    dt_buffer_t *body = s_begin (core, "a", 2);
    msgpack_write_uint (body, 1);
    msgpack_write_array (body, 0);
    s_apply (core, PROTOCOL_TOPIC_SET);
    for (uint64_t i = 0; i < self->backlog; i++) {
        msgpack_write_array (s_begin (core, "a", 1), 1);
        msgpack_write_array (body, 1);
        msgpack_write_nil (body);
        s_apply (core, PROTOCOL_PUBLISH);
    }
    msgpack_write_uint (s_begin (core, "a.q", 3), 1);
    msgpack_write_array (body, PROTOCOL_QUEUE_FAIR + 1);
    for (int i = 0; i < PROTOCOL_QUEUE_FAIR; i++) {
        msgpack_write_nil (body);
    }
    msgpack_write_uint (body, is_fair);
    msgpack_write_uint (body, 0);
    s_apply (core, PROTOCOL_QUEUE_SET);
}

// Answer the leader's reads with the hashes that the messages' keys would have.
static void s_lead (s_bench_t *self)
{
    core_bench_t *core = &self->core;
    dtkv_topics_t *topics = dtkv_store_tree (core->store)->topics;
    for (;;) {
        dt_buffer_clear (&core->request);
        dt_buffer_clear (&core->reply);
        if (!dtkv_job_copy_plan (topics, 0, true, &core->reply, &core->request)) {
            return;
        }
        const raft_topic_plan_t *plan = (const void *) core->reply.data;
        dt_buffer_t hashes = {0};
        for (uint64_t i = 0; i < plan->items_max; i++) {
            const uint64_t hash = dt_hash_mix ((plan->page.offset + i) % self->keys + 1);
            dtkv_words_write (&hash, 1, &hashes);
        }
        self->keys_read += plan->items_max;
        msgpack_write_array (&core->request, 3);
        s_write_numbers (&core->request, (uint64_t[]){plan->page.topic, plan->page.offset}, 2);
        msgpack_write_bin (&core->request, hashes.data, (uint32_t) hashes.bytes);
        dt_buffer_deinit (&hashes);
        s_apply (core, DTKV_JOB_COPY);
    }
}

// The take has a name, as that of a client without a session has.
static s_worker_t s_take (s_bench_t *self)
{
    core_bench_t *core = &self->core;
    s_write_numbers (s_begin (core, "a.q", 6), (uint64_t[]){self->batch, 0, 0, 0, 0, core->index},
                     6);
    s_apply (core, PROTOCOL_TAKE);
    msgpack_cursor_t reply;
    msgpack_cursor_init (&reply, core->reply.data, core->reply.bytes);
    (void) msgpack_cursor_array (&reply);
    (void) msgpack_cursor_uint (&reply);
    s_worker_t worker = {.token = msgpack_cursor_uint (&reply)};
    worker.count = msgpack_cursor_uint (&reply);
    if (worker.count > 0) {
        msgpack_write_uint (s_begin (core, "a.q", 1), worker.token);
        dt_buffer_clear (&core->reply);
        const int code = dtkv_store_read (core->store, PROTOCOL_TAKE_READ, core->request.data,
                                          core->request.bytes, &core->reply);
        dt_assert (code == RAFT_READ_PLANNED);
        worker.offset = ((const raft_topic_plan_t *) (const void *) core->reply.data)->page.offset;
        self->takes++;
    }
    return worker;
}

// Returns the nanoseconds for each job.
static double s_run (s_bench_t self, bool is_fair)
{
    core_bench_t *core = &self.core;
    core_bench_open (core, 0);
    dtkv_store_agree (core->store, &(dtkv_agreed_t){.has_level_11 = true, .has_level_13 = true});
    s_fill (&self, is_fair);
    s_worker_t *workers = dt_zalloc (self.workers, sizeof *workers);
    const clock_t start = clock ();
    for (uint64_t done = 0, turn = 0; done < self.backlog; turn++) {
        s_worker_t *worker = &workers[turn % self.workers];
        if (worker->count > 0) {
            const uint64_t ack[] = {worker->token, PROTOCOL_SETTLE_ACK, worker->offset,
                                    worker->count};
            s_write_numbers (s_begin (core, "a.q", 4), ack, 4);
            s_apply (core, PROTOCOL_SETTLE);
            done += worker->count;
        }
        s_lead (&self);
        *worker = s_take (&self);
    }
    const double jobs = (double) self.backlog;
    const double ns = (double) (clock () - start) * 1e9 / CLOCKS_PER_SEC / jobs;
    printf ("%-5s %7.0f ns/job %6.1f jobs/take %6.1f keys read/job  digest %016" PRIx64 "\n",
            is_fair ? "fair" : "plain", ns, jobs / (double) self.takes,
            (double) self.keys_read / jobs, dtkv_store_digest (core->store));
    free (workers);
    core_bench_close (core);
    dt_buffer_deinit (&core->request);
    dt_buffer_deinit (&core->reply);
    return ns;
}

int main (int argc, char **argv)
{
    if (argc != 5) {
        fprintf (stderr, "usage: queue_core_bench BACKLOG KEYS BATCH WORKERS\n");
        return 2;
    }
    const s_bench_t bench = {.backlog = core_bench_number (argv[0], argv[1]),
                             .keys = core_bench_number (argv[0], argv[2]),
                             .batch = core_bench_number (argv[0], argv[3]),
                             .workers = core_bench_number (argv[0], argv[4])};
    const double plain_ns = s_run (bench, false);
    printf ("ratio %7.1f\n", s_run (bench, true) / plain_ns);
    return 0;
}
