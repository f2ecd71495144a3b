// raft_machine_reads - reads that wait for their owner's turn.
//
// A read reaches this actor only after all entries that it must see. It is therefore still
// linearizable if it runs later, on a newer state.

#include <stdlib.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/machine/raft_machine_internal.h"

enum {
    OWNER_BYTES_MAX = 32 * 1024 * 1024,
    BYTES_MAX = 128 * 1024 * 1024,
    EXPIRE_EVERY_NS = 20 * 1000 * 1000,
};

typedef struct s_batch s_batch_t;

// Consecutive requests of one client.
typedef struct {
    raft_job_t job;
    s_batch_t *batch;
    uint32_t from, to;        // The requests that have not been answered yet.
    raft_progress_t progress; // Of the first of them.
} s_run_t;

struct s_batch {
    net_requests_t *requests; // Owned.
    uint32_t references;      // One for each run that is queued.
    s_run_t runs[];
};

static void s_release (s_batch_t *batch)
{
    if (--batch->references == 0) {
        net_requests_free (batch->requests);
        free (batch);
    }
}

static void s_refuse (raft_machine_host_t *self, s_run_t *run, int rc, const char *text)
{
    raft_machine_drop_progress (self, &run->progress);
    const net_requests_t *requests = run->batch->requests;
    net_replies_refuse (raft_machine_replies_to (self, requests->net), requests, run->from, run->to,
                        rc, text, NULL);
}

void raft_machine_defer_reads (raft_machine_host_t *self, net_requests_t *requests, uint32_t from)
{
    if (!self->turns) {
        self->turns = raft_turns_new (
            &(raft_turns_options_t){RAFT_MACHINE_SLICE_NS, OWNER_BYTES_MAX, BYTES_MAX});
    }
    const net_request_t *items = requests->items;
    size_t runs = 1;
    for (uint32_t i = from + 1; i < requests->count; i++) {
        runs += items[i].client != items[i - 1].client;
    }
    s_batch_t *batch = dt_malloc (sizeof *batch + runs * sizeof *batch->runs);
    batch->requests = requests;
    batch->references = 1;
    for (s_run_t *run = batch->runs; from < requests->count; from = run++->to) {
        const uint32_t client = items[from].client;
        *run = (s_run_t){{.deadline_ns = requests->deadline_ns}, batch, from, from, self->progress};
        self->progress = (raft_progress_t){0};
        for (; run->to < requests->count && items[run->to].client == client; run->to++) {
            run->job.bytes += sizeof *items + items[run->to].body_bytes;
        }
        if (requests->clients[client].terms.of_class > NET_CLASS_WORK) {
            run->job.bytes = 0; // The net actor has limited these, and work must not keep them out.
        }
        if (raft_turns_add (self->turns, net_client_turn (&requests->clients[client]), &run->job)) {
            batch->references++;
        } else {
            s_refuse (self, run, DT_ERR_BUSY,
                      "this client has too many reads waiting for their turn; try again");
        }
    }
    s_release (batch);
}

static void s_refuse_until (raft_machine_host_t *self, int64_t until_ns, int rc, const char *text)
{
    raft_job_t *next = raft_turns_take_expired (self->turns, until_ns);
    while (next) {
        s_run_t *run = (s_run_t *) next;
        next = next->next;
        s_refuse (self, run, rc, text);
        s_release (run->batch);
    }
}

void raft_machine_refuse_reads (raft_machine_host_t *self, int rc, const char *text)
{
    if (self->turns) {
        s_refuse_until (self, INT64_MAX, rc, text);
        raft_turns_destroy (&self->turns);
    }
}

// Returns the work to charge to the run's owner.
static int64_t s_take_turn (raft_machine_host_t *self, s_run_t *run, int64_t allowance_ns)
{
    const bool is_long = run->progress.is_long;
    if (is_long && !run->progress.suspended &&
        self->suspended_count == RAFT_MACHINE_SUSPENDED_MAX) {
        return allowance_ns; // It could not keep its progress, so it waits for another to finish.
    }
    const int64_t before_ns = self->spent_ns;
    self->progress = run->progress;
    run->from = raft_machine_read (self, run->batch->requests, run->from,
                                   is_long ? run->from + 1 : run->to, before_ns + allowance_ns);
    run->progress = self->progress;
    self->progress = (raft_progress_t){0};
    // A long read ends its owner's turn, so that the place it leaves goes to the next owner.
    const int64_t work_ns = self->spent_ns - before_ns;
    return is_long && work_ns < allowance_ns ? allowance_ns : work_ns;
}

void raft_machine_serve_reads (raft_machine_host_t *self)
{
    const int64_t now_ns = self->env->now_ns (self->env);
    if (now_ns >= self->expire_at_ns) {
        self->expire_at_ns = now_ns + EXPIRE_EVERY_NS;
        s_refuse_until (self, now_ns, DT_ERR_TIMEOUT,
                        "the read timed out while it waited behind other reads");
    }
    bool served_newcomer = false;
    while (!raft_turns_is_empty (self->turns) && self->spent_ns < RAFT_MACHINE_SLICE_NS) {
        const raft_turn_t turn = raft_turns_next (self->turns);
        if (served_newcomer && !turn.is_newcomer) {
            break; // The newcomers' replies leave before a request that may be long begins.
        }
        served_newcomer = turn.is_newcomer;
        s_run_t *run = (s_run_t *) turn.job;
        const int64_t work_ns = s_take_turn (self, run, turn.allowance_ns);
        raft_turns_charge (self->turns, work_ns, run->from == run->to);
        if (run->from == run->to) {
            s_release (run->batch);
        }
    }
    if (raft_turns_is_empty (self->turns)) {
        raft_turns_destroy (&self->turns);
    }
}
