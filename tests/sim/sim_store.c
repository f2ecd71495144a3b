#include "tests/sim/sim_store.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "base/dt_random.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/ops/dtkv_level.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/core/raft_config.h"
#include "tests/sim/sim_fingerprint.h"
#include "tests/sim/sim_generator.h"
#include "tests/sim/sim_ledger.h"
#include "transport/protocol/protocol_holds.h"

enum { USERS = 4, CLOCK_ENTRIES_MAX = 4, HISTORY_BYTES = 200000 };

typedef struct {
    dt_random_t random;
    sim_generator_t *generator;
    sim_ledger_t ledger;
    dt_machine_t *steady, *restarted;
    dt_machine_snapshot_t *snapshot; // The one that `steady` is saving; or NULL.
    dt_buffer_t saved;               // Its bytes so far.
    dt_buffer_t log;                 // The entries since it began. Each owns its payload.
    uint64_t index, time_ms;
    uint64_t compared_index; // The histories agree up to this entry.
    dt_buffer_t reply, other_reply;
} run_t;

bool sim_store_serves (uint32_t operation)
{
    // The node reads messages from its files, so a store alone has none to return.
    return sim_generator_feature (operation) < SIM_FEATURE_MOVES &&
           operation != PROTOCOL_TOPIC_READ && operation != PROTOCOL_TAKE_READ;
}

static dt_machine_t *s_new_machine (run_t *self)
{
    const dtkv_store_options_t options = {.limits = self->ledger.limits,
                                          .hash_seed = dt_random_next (&self->random),
                                          .history_bytes_max = HISTORY_BYTES,
                                          .group_id = 1};
    return sim_ledger_tap (&self->ledger, sim_fingerprint_tap (dtkv_machine_new (&options)));
}

static int s_apply (run_t *self, dt_entry_t entry)
{
    entry.index = ++self->index;
    entry.term = 1;
    entry.cluster_time_ms = self->time_ms;
    entry.wall_ms = UINT64_C (1700000000000) + self->time_ms;
    dt_buffer_clear (&self->reply);
    dt_buffer_clear (&self->other_reply);
    const int code = self->steady->ops->apply (self->steady, &entry, &self->reply);
    self->restarted->ops->apply (self->restarted, &entry, &self->other_reply);
    if (self->snapshot) {
        entry.payload = entry.payload_bytes ? dt_memdup (entry.payload, entry.payload_bytes) : NULL;
        dt_buffer_append (&self->log, &entry, sizeof entry);
    }
    return code;
}

static void s_found_group (run_t *self)
{
    dt_buffer_t payload = {0};
    raft_config_t *config = dt_zalloc (1, sizeof *config);
    raft_node_list_add (&config->voters, 1);
    raft_config_describe (config, &(raft_node_info_t){.id = 1, .peer = "tcp://node-1:9331"});
    raft_config_raise (config, sim_level ());
    raft_config_encode (config, &payload);
    s_apply (self, (dt_entry_t){.type = DT_ENTRY_CONFIG,
                                .payload = payload.data,
                                .payload_bytes = (uint32_t) payload.bytes});
    free (config);
    dt_buffer_deinit (&payload);
}

// --- snapshots -----------------------------------------------------------------------------------

static void s_restart (run_t *self)
{
    self->restarted->ops->destroy (self->restarted);
    dt_machine_t *machine = self->restarted = s_new_machine (self);
    int rc = machine->ops->restore_begin (machine);
    rc = rc ? rc : machine->ops->restore_feed (machine, self->saved.data, self->saved.bytes);
    rc = rc ? rc : machine->ops->restore_finish (machine);
    dtkv_machine_tell_level (machine, sim_level ());
    for (size_t at = 0; at < self->log.bytes; at += sizeof (dt_entry_t)) {
        const dt_entry_t *entry = (const dt_entry_t *) (self->log.data + at);
        if (rc == 0) { // Otherwise the ledger has failed to load it too.
            machine->ops->apply (machine, entry, &self->other_reply);
        }
        free ((void *) entry->payload);
    }
    dt_buffer_clear (&self->log);
    dt_buffer_clear (&self->saved);
}

// Begin a snapshot unless one is being saved, and save a piece of it.
static void s_save (run_t *self, size_t bytes_max)
{
    const dt_machine_ops_t *ops = self->steady->ops;
    bool done = false;
    self->snapshot = self->snapshot ? self->snapshot : ops->snapshot_begin (self->steady);
    ops->snapshot_next (self->snapshot, bytes_max, &self->saved, &done);
    if (done) {
        ops->snapshot_end (&self->snapshot);
        s_restart (self);
    }
}

static void s_save_all (run_t *self)
{
    do {
        s_save (self, UINT32_MAX);
    } while (self->snapshot);
}

// --- requests ------------------------------------------------------------------------------------

static int s_query (const run_t *self, dt_machine_t *machine, const sim_request_t *request,
                    dt_buffer_t *reply)
{
    dt_buffer_clear (reply);
    dtkv_machine_tell_time (machine, self->time_ms);
    dtkv_machine_tell_who (machine, sim_generator_who (request->about.user));
    return machine->ops->query (machine, (uint16_t) request->operation, request->body.data,
                                request->body.bytes, reply);
}

// A replica that has loaded a snapshot assumes that a transaction across groups has written just before it.
static void s_forget_last_part (dt_buffer_t *reply)
{
    protocol_holds_t holds;
    if (protocol_holds_read (&holds, (msgpack_slice_t){reply->data, reply->bytes})) {
        dt_buffer_t without = {0};
        holds.written_position = holds.written_ms = 0;
        protocol_holds_write (&holds, &without);
        dt_buffer_deinit (reply);
        *reply = without;
    }
}

// A replica that has restarted lacks the history before its snapshot, and answers all else alike.
static int s_read (run_t *self, const sim_request_t *request)
{
    const int code = s_query (self, self->steady, request, &self->reply);
    const int other = s_query (self, self->restarted, request, &self->other_reply);
    if (request->operation == PROTOCOL_TRANSACTION_LIST) {
        s_forget_last_part (&self->reply);
        s_forget_last_part (&self->other_reply);
    }
    const bool is_same = code == other && self->reply.bytes == self->other_reply.bytes &&
                         memcmp (self->reply.data, self->other_reply.data, self->reply.bytes) == 0;
    if (!is_same && code != DTKV_COMPACTED && other != DTKV_COMPACTED && !self->ledger.failure[0]) {
        snprintf (self->ledger.failure, sizeof self->ledger.failure,
                  "after a restart, %s at entry %" PRIu64 " has another reply (codes %d and %d)",
                  protocol_operation_name (request->operation), self->index, code, other);
    }
    return code;
}

// A node would not propose such a write.
static bool s_needs_higher_level (const protocol_request_t *sent)
{
    return dtkv_operation_level ((uint16_t) sent->operation, sent->body.data, sent->body.bytes) >
           sim_level ();
}

static protocol_reply_t s_answer (run_t *self, const sim_request_t *request)
{
    const protocol_request_t sent = sim_generator_address (self->generator, request);
    const uint64_t who = sim_generator_who (request->about.user);
    const char *why = NULL;
    bool writes = false;
    dt_buffer_clear (&self->reply);
    int code = self->steady->ops->check (self->steady, sent.operation, sent.body.data,
                                         sent.body.bytes, &writes, &why);
    if (code == 0 && writes && s_needs_higher_level (&sent)) {
        code = DTKV_DENIED;
    } else if (code == 0 && writes) {
        code = s_apply (self, (dt_entry_t){.type = DT_ENTRY_COMMAND,
                                           .operation = (uint16_t) sent.operation,
                                           .principal = who ? who : sent.client_id,
                                           .proven = who != 0,
                                           .session_id = sent.session_id,
                                           .session_seq = sent.session_seq,
                                           .session_ack = sent.session_ack,
                                           .payload = sent.body.data,
                                           .payload_bytes = (uint32_t) sent.body.bytes});
    } else if (code == 0) {
        code = s_read (self, request);
    }
    return (protocol_reply_t){.code = (uint32_t) abs (code),
                              .index = dtkv_store_applied_index (dtkv_machine_store (self->steady)),
                              .body = {self->reply.data, self->reply.bytes}};
}

static void s_pass_time (run_t *self, uint64_t pause_ms)
{
    self->time_ms += dt_random_below (&self->random, pause_ms);
    for (int i = 0; i < CLOCK_ENTRIES_MAX; i++) {
        if (self->steady->ops->due_ms (self->steady) <= self->time_ms) {
            s_apply (self, (dt_entry_t){.type = DT_ENTRY_CLOCK});
        }
    }
    dtkv_store_sweep (dtkv_machine_store (
        dt_random_chance (&self->random, 1, 2) ? self->steady : self->restarted));
}

// --- histories -----------------------------------------------------------------------------------

static uint64_t s_hash_events (const dtkv_history_t *history, uint64_t after_index)
{
    uint64_t hash = 0;
    for (uint64_t i = dtkv_history_find (history, after_index); i < history->next; i++) {
        const dtkv_event_t *event = dtkv_history_at (history, i);
        hash = dt_hash64 (event->path, event->path_bytes, hash + event->index);
        hash = dt_hash64 (dtkv_event_before (event), event->before_bytes, hash);
        hash = dt_hash64 (dtkv_event_after (event), event->after_bytes, hash);
    }
    return hash;
}

// Reading a backlog would end it, so this waits until the store has done that by itself.
static void s_compare_histories (run_t *self)
{
    const dtkv_history_t *both[] = {dtkv_store_history (dtkv_machine_store (self->steady)),
                                    dtkv_store_history (dtkv_machine_store (self->restarted))};
    if (both[0]->backlog.count > 0 || self->ledger.failure[0]) {
        return;
    }
    uint64_t index = self->compared_index;
    for (int i = 0; i < 2; i++) {
        const uint64_t complete = dtkv_history_complete_after (both[i]);
        index = complete > index ? complete : index;
    }
    if (s_hash_events (both[0], index) != s_hash_events (both[1], index)) {
        snprintf (self->ledger.failure, sizeof self->ledger.failure,
                  "the replicas have different events after entry %" PRIu64, index);
    }
    self->compared_index = self->index;
}

// --- a run ---------------------------------------------------------------------------------------

static void s_init (run_t *self, uint64_t seed)
{
    dt_random_init_stream (&self->random, seed, "store");
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    if (!dt_random_chance (&self->random, 1, 20)) {
        limits.value_bytes_max = 1024U << dt_random_below (&self->random, 6);
        limits.key_bytes_max = 256U << dt_random_below (&self->random, 6);
        limits.depth_max = 8U << dt_random_below (&self->random, 5);
        limits.batch_items_max = 100;
        limits.sessions_max = seed % 4 == 0 ? 8 : limits.sessions_max;
    }
    self->ledger = (sim_ledger_t){.group_id = 1, .limits = limits};
    self->generator = sim_generator_new (&(sim_generator_options_t){
        .seed = seed, .limits = limits, .groups = 1, .is_store_only = true});
    self->steady = s_new_machine (self);
    self->restarted = s_new_machine (self);
    dtkv_tree_t *tree = (dtkv_tree_t *) dtkv_store_tree (dtkv_machine_store (self->steady));
    tree->large_removal = 1;
    tree->deferred_removal = 3;
    s_found_group (self);
}

static void s_deinit (run_t *self)
{
    self->steady->ops->destroy (self->steady);
    self->restarted->ops->destroy (self->restarted);
    sim_generator_destroy (&self->generator);
    sim_ledger_deinit (&self->ledger);
    dt_buffer_deinit (&self->saved);
    dt_buffer_deinit (&self->log);
    dt_buffer_deinit (&self->reply);
    dt_buffer_deinit (&self->other_reply);
}

void sim_store_run (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                    sim_result_t *result)
{
    sim_store_totals_t *sums = totals;
    run_t self = {0};
    sim_request_t request = {0};
    s_init (&self, seed);
    *result = (sim_result_t){0};
    const uint64_t pause_ms = 4U << dt_random_below (&self.random, 8);
    for (uint64_t left = dt_random_between (&self.random, 100, 800);
         left > 0 && !self.ledger.failure[0]; left--) {
        s_pass_time (&self, pause_ms);
        s_compare_histories (&self);
        sim_generator_draw (self.generator, (uint32_t) dt_random_below (&self.random, USERS),
                            &request);
        if (verbose) {
            fprintf (stderr, "after entry %" PRIu64 ", user %u: %s %.100s ... %.100s", self.index,
                     request.about.user, protocol_operation_name (request.operation),
                     request.first_path ? request.first_path : "",
                     request.about.path ? request.about.path : "");
        }
        const protocol_reply_t reply = s_answer (&self, &request);
        if (verbose) {
            fprintf (stderr, ": code %u\n", reply.code);
            dtkv_store_check (dtkv_machine_store (self.steady));
        }
        sim_coverage_count (&sums->coverage, request.operation,
                            sim_generator_learn (self.generator, &request, &reply), 1,
                            request.first_path);
        result->trace = dt_hash_mix (result->trace + reply.code + reply.body.bytes * 256);
        dt_buffer_append (events, &result->trace, sizeof result->trace);
        if (self.snapshot || dt_random_chance (&self.random, 1, 60)) {
            s_save (&self, 1 + dt_random_below (&self.random, 100 + self.saved.bytes));
        }
    }
    s_save_all (&self);
    s_save_all (&self);
    dtkv_store_check (dtkv_machine_store (self.steady));
    snprintf (result->failure, sizeof result->failure, "%s", self.ledger.failure);
    result->trace += dtkv_store_digest (dtkv_machine_store (self.steady));
    result->virtual_ns = (int64_t) self.time_ms * 1000000;
    sums->entries += self.index;
    sums->snapshots += self.ledger.snapshots;
    sim_coverage_end_run (&sums->coverage);
    dt_buffer_deinit (&request.body);
    s_deinit (&self);
}
