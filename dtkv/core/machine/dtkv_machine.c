#include "dtkv/core/machine/dtkv_machine.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_escape.h"
#include "base/dt_memory.h"
#include "dtkv/core/dtkv_history_stream.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "dtkv/core/modules/topics/dtkv_schedule_ops.h"
#include "dtkv/core/modules/topics/dtkv_takes_gone.h"
#include "dtkv/core/modules/topics/dtkv_timer.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/ops/dtkv_refusal.h"
#include "dtkv/core/ops/dtkv_review.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "raft/session/dtkv_config.h"
#include "dtkv/core/machine/machine_history.h"
#include "dtkv/core/machine/machine_past.h"
#include "dtkv/core/machine/machine_removals.h"
#include "dtkv/core/machine/machine_warnings.h"
#include "raft/session/machine/session_machine.h"
#include "dtkv/core/machine/watch_feed.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { MEMORY_STEP = 16 * 1024 };

// The group's settings change them, and other threads look at them: each stays as it is.
typedef struct s_limits s_limits_t;

struct s_limits {
    dtkv_limits_t limits;
    s_limits_t *older; // owned
};

typedef struct {
    dt_machine_t machine;          // first: what raft sees
    _Atomic (s_limits_t *) limits; // owned: what requests are held against
    dtkv_store_options_t options;  // of every store made here
    dtkv_store_t *store;           // owned
    dtkv_restore_t *restore;       // owned; NULL: none going on
    raft_feed_t *watches;          // owned; NULL: nobody may watch
    machine_history_t *history;    // Owned. NULL if the history is never saved.
    bool is_history_inherited;     // Kept for a store that is restored.
    uint64_t reply_index;          // of the entry applied last
    uint64_t cluster_ms;           // the group's time, told before reads; 0: never
    bool reads_stale;              // See dtkv_store_tell_stale.
    uint64_t who;                  // asks what is read next
    uint64_t sender;               // see dtkv_store_tell_sender
    rules_reader_t rules;          // of the node
    raft_memory_t *memory;         // borrowed: of the node; NULL: nobody counts
    uint64_t memory_told;          // bytes that are counted there for this state
    atomic_bool is_full_of_copies; // See s_copies_fit. It follows `memory_told`, for other threads.
    raft_topic_outbox_t outbox;    // Every store made here writes to it.
    machine_warnings_t warnings;   // Its env is NULL if nothing is to be logged.
    dtkv_zones_t zones;            // Every store made here gets them.
    uint64_t latest_wall_ms;       // Of the entries since the last DTKV_REWIND.
    bool may_be_ahead;             // A schedule may be ahead of the clock.
    machine_removals_t removals;   // Other threads read it.
    machine_past_t past;
} s_machine_t;

static s_machine_t *s_of (dt_machine_t *machine)
{
    return (s_machine_t *) machine;
}

static const s_machine_t *s_of_const (const dt_machine_t *machine)
{
    return (const s_machine_t *) machine;
}

static const dtkv_limits_t *s_limits_now (const dt_machine_t *self)
{
    const s_machine_t *machine = s_of_const (self);
    return &atomic_load_explicit (&machine->limits, memory_order_acquire)->limits;
}

static void s_follow_limits (s_machine_t *machine)
{
    const dtkv_limits_t *now = dtkv_store_limits (machine->store);
    s_limits_t *older = atomic_load_explicit (&machine->limits, memory_order_relaxed);
    if (older && memcmp (&older->limits, now, sizeof *now) == 0) {
        return;
    }
    s_limits_t *limits = dt_zalloc (1, sizeof *limits);
    *limits = (s_limits_t){*now, older};
    atomic_store_explicit (&machine->limits, limits, memory_order_release);
}

// Returns NULL, or a text that is valid until this thread checks its next request.
static const char *s_check_zones (const s_machine_t *machine, uint16_t operation,
                                  msgpack_slice_t body)
{
    static _Thread_local char text[256];
    const msgpack_slice_t zone = dtkv_schedule_unknown_zone (&machine->zones, operation, body);
    if (!zone.data) {
        return NULL;
    }
    dt_buffer_t name = {0};
    dt_escape (&name, zone.data, dtkv_least (zone.bytes, 40), "");
    snprintf (text, sizeof text,
              "unknown time zone %.*s; give a name such as Europe/Berlin, and make sure that the "
              "nodes have the package tzdata",
              (int) dtkv_least (name.bytes, 80), (const char *) name.data);
    dt_buffer_deinit (&name);
    return text;
}

static int s_check (const dt_machine_t *self, uint32_t operation, const uint8_t *body, size_t bytes,
                    bool *writes, const char **text)
{
    if (!dtkv_operation_known (operation)) {
        return DT_ERR_UNKNOWN_OPERATION;
    }
    bool watch = protocol_is (operation, PROTOCOL_KIND_STREAM);
    *writes = dtkv_operation_writes ((uint16_t) operation, body, bytes);
    int code = watch
                   ? dtkv_watch_validate (operation, body, bytes)
                   : dtkv_operation_admit ((uint16_t) operation, body, bytes, s_limits_now (self));
    if (code != 0) {
        static _Thread_local char why[DTKV_REFUSAL_BYTES];
        const dtkv_refused_t refused = {operation, {body, bytes}, s_limits_now (self), code};
        *text = dtkv_refusal_text (refused, why);
    } else if (atomic_load_explicit (&s_of_const (self)->is_full_of_copies, memory_order_relaxed) &&
               dtkv_room_adds_copies ((uint16_t) operation, body, bytes)) {
        *text = "the queues' copies of messages already take a quarter of memory-max; discard dead "
                "letters in this group, or raise memory-max";
        code = DT_ERR_NO_MEMORY;
    }
    if ((operation == PROTOCOL_TIMER_SET || operation == PROTOCOL_TRANSACTION ||
         operation == PROTOCOL_GUARDED) &&
        (code == 0 || code == PROTOCOL_HAS_UNKNOWN)) {
        const char *refusal =
            s_check_zones (s_of_const (self), (uint16_t) operation, (msgpack_slice_t){body, bytes});
        *text = refusal ? refusal : *text;
        code = refusal ? DTKV_INVALID_VALUE : code;
    }
    return code;
}

// A queue need not have a quota, so copies of messages may take only a part of the memory.
static bool s_copies_fit (const s_machine_t *machine)
{
    const uint64_t bytes_max = machine->memory->bytes_max;
    return bytes_max == 0 ||
           dtkv_store_tree (machine->store)->topics->sums.copied_bytes < bytes_max / 4;
}

// Tell the node how much the state takes, whenever it has changed by so much.
static void s_count_memory (s_machine_t *machine, uint64_t bytes, uint64_t step)
{
    uint64_t told = machine->memory_told;
    if (machine->memory && (bytes > told ? bytes - told : told - bytes) >= step) {
        atomic_fetch_add_explicit (&machine->memory->bytes, bytes - told, memory_order_relaxed);
        machine->memory_told = bytes;
        atomic_store_explicit (&machine->is_full_of_copies, bytes > 0 && !s_copies_fit (machine),
                               memory_order_relaxed);
    }
}

// A new leader does not know what the clock has done, and a restore brings schedules from another time.
static void s_follow_clock (s_machine_t *machine, const dt_entry_t *entry, int code)
{
    enum { BACK_MS = 60000 };
    if (entry->operation == DTKV_REWIND && code == DTKV_SUCCESS) {
        machine->latest_wall_ms = 0;
        machine->may_be_ahead = false;
    }
    machine->latest_wall_ms = dtkv_most (machine->latest_wall_ms, entry->wall_ms);
    machine->may_be_ahead |= entry->type == DT_ENTRY_NOOP ||
                             entry->operation == PROTOCOL_TOPIC_FINISH ||
                             entry->wall_ms + BACK_MS < machine->latest_wall_ms;
}

// No timer has a deadline by the wall clock during a freeze, or below feature level 11.
static bool s_wants_rewind (const s_machine_t *machine)
{
    return machine->may_be_ahead && dtkv_store_wall_due_ms (machine->store) != UINT64_MAX;
}

static int s_apply (dt_machine_t *self, const dt_entry_t *entry, dt_buffer_t *body)
{
    if (entry->operation == PROTOCOL_COMMAND && entry->type == DT_ENTRY_COMMAND) {
        return DT_MACHINE_STOP; // the group is that of another machine
    }
    dtkv_agreed_t agreed; // First, so that the entry which raises the level already has its review.
    if (__builtin_expect (entry->type == DT_ENTRY_CONFIG, 0) && dtkv_config_read (entry, &agreed)) {
        dtkv_store_agree (s_of (self)->store, &agreed);
        s_follow_limits (s_of (self));
    }
    dtkv_outcome_t outcome;
    int code = dtkv_store_apply (s_of (self)->store, entry, body, &outcome);
    s_of (self)->reply_index = outcome.index;
    if (__builtin_expect (dtkv_store_tree (s_of (self)->store)->temporaries.had_schedule, 0)) {
        s_follow_clock (s_of (self), entry, code);
    }
    if (s_of (self)->warnings.env) {
        machine_warnings_see (&s_of (self)->warnings, s_of (self)->store, entry);
    }
    rules_reader_note (&s_of (self)->rules, dtkv_store_rules (s_of (self)->store), entry);
    s_count_memory (s_of (self), dtkv_store_memory (s_of (self)->store), MEMORY_STEP);
    machine_removals_follow (&s_of (self)->removals, dtkv_store_tree (s_of (self)->store));
    machine_past_follow (&s_of (self)->past, dtkv_store_tree (s_of (self)->store), entry);
    return code;
}

static uint64_t s_reply_index (const dt_machine_t *self)
{
    return s_of_const (self)->reply_index;
}

static int s_query (const dt_machine_t *self, uint16_t operation, const uint8_t *body, size_t bytes,
                    dt_buffer_t *reply)
{
    const s_machine_t *machine = s_of_const (self);
    return dtkv_store_read_for (machine->store, machine->who, operation, body, bytes,
                                machine->cluster_ms, reply);
}

static void s_foresee (const dt_machine_t *self, const dt_coming_t *coming, size_t count)
{
    dtkv_store_foresee (s_of_const (self)->store, coming, count);
}

static uint64_t s_applied (const dt_machine_t *self)
{
    return dtkv_store_log_index (s_of_const (self)->store);
}

static uint64_t s_digest (const dt_machine_t *self)
{
    return dtkv_store_digest (s_of_const (self)->store);
}

static uint64_t s_due_ms (const dt_machine_t *self)
{
    return dtkv_store_due_ms (s_of_const (self)->store);
}

static uint32_t s_status (const dt_machine_t *self, dt_buffer_t *map)
{
    const dtkv_store_t *store = s_of_const (self)->store;
    protocol_status_add_uint (map, "nodes", dtkv_store_nodes (store));
    protocol_status_add_uint (map, "bytes", dtkv_store_bytes (store));
    protocol_status_add_uint (map, "sessions", dtkv_store_sessions (store));
    protocol_status_add_uint (map, "kept_reply_bytes", dtkv_store_session_table (store)->bytes);
    protocol_status_add_uint (map, "digest", dtkv_store_digest (store));
    protocol_status_add_uint (map, "memory_bytes", dtkv_store_memory (store));
    const raft_memory_t *memory = s_of_const (self)->memory;
    protocol_status_add_uint (map, "memory_max_bytes", memory ? memory->bytes_max : 0);
    protocol_status_add_uint (map, "quotas", dtkv_store_tree (store)->quotas->own_count);
    protocol_status_add_uint (map, "quotas_near", dtkv_store_quotas_near (store));
    const dtkv_tree_t *tree = dtkv_store_tree (store);
    protocol_status_add_uint (map, "quota_use_percent",
                              dtkv_quotas_use_percent (tree->quotas, tree));
    protocol_status_add_uint (map, "lock_contenders", tree->temporaries.contenders);
    protocol_status_add_uint (map, "topics", tree->topics->count);
    protocol_status_add_uint (map, "topic_messages", tree->topics->sums.messages);
    protocol_status_add_uint (map, "topic_bytes", tree->topics->sums.bytes);
    protocol_status_add_uint (map, "topic_published", tree->topics->published);
    protocol_status_add_uint (map, "topic_timers", tree->topics->sums.timers);
    protocol_status_add_uint (map, "topic_timers_fired", tree->topics->fired);
    protocol_status_add_uint (map, "topic_feed_reloads", tree->topics->feeds.reloads);
    protocol_status_add_uint (map, "topic_feed_outbox_bytes", tree->topics->taps.bytes);
    protocol_status_add_uint (map, "topic_feeds_stopped", dtkv_feeds_count_stopped (tree));
    protocol_status_add_uint (map, "topic_timers_held",
                              dtkv_timers_count_held (tree, dtkv_store_cluster_time_ms (store)));
    protocol_status_add_uint (map, "topic_schedule_waits", tree->topics->schedule_waits);
    protocol_status_add_uint (map, "queues", tree->topics->sums.queues);
    protocol_status_add_uint (map, "queue_jobs", tree->topics->sums.open_jobs);
    protocol_status_add_uint (map, "queue_dead_letters", tree->topics->sums.dead_letters);
    protocol_status_add_uint (map, "queue_copied_bytes", tree->topics->sums.copied_bytes);
    protocol_status_add_uint (map, "queue_missed_messages", tree->topics->sums.missed);
    protocol_status_add_uint (map, "holds", tree->cross->holds.items.count);
    protocol_status_add_uint (map, "holds_in_doubt", tree->cross->holds.doubtful);
    protocol_status_add_uint (map, "hold_bytes", tree->cross->holds.memory);
    protocol_status_add_uint (map, "broken_promises", dtkv_store_broken_promises (store));
    protocol_status_add_text (map, "downgrade_obstacle", "");
    const bool has_offset = tree->index_offset > 0;
    if (has_offset) {
        protocol_status_add_uint (map, "index_offset", tree->index_offset);
    }
    if (!s_of_const (self)->watches) {
        return 32 + has_offset;
    }
    protocol_status_add_uint (map, "history_bytes",
                              dtkv_history_bytes (dtkv_store_history (store)));
    protocol_status_add_uint (map, "history_from",
                              dtkv_history_oldest (dtkv_store_history (store)));
    machine_history_t *history = s_of_const (self)->history;
    return 34 + has_offset + (history ? machine_history_status (history, store, map) : 0);
}

static dt_machine_snapshot_t *s_snapshot_begin (dt_machine_t *self)
{
    dtkv_snapshot_t *snapshot = dtkv_snapshot_new (s_of (self)->store);
    dt_assert (snapshot);
    return (dt_machine_snapshot_t *) snapshot;
}

static void s_snapshot_next (dt_machine_snapshot_t *snapshot, size_t bytes_max, dt_buffer_t *out,
                             bool *done)
{
    dtkv_snapshot_next ((dtkv_snapshot_t *) snapshot, bytes_max, out, done);
}

static void s_snapshot_end (dt_machine_snapshot_t **snapshot_p)
{
    dtkv_snapshot_destroy ((dtkv_snapshot_t **) snapshot_p);
}

static int s_restore_begin (dt_machine_t *self)
{
    s_machine_t *machine = s_of (self);
    dtkv_restore_destroy (&machine->restore);
    machine->restore = dtkv_restore_new (&machine->options);
    return 0;
}

static int s_restore_error (const dtkv_restore_t *restore, int rc)
{
    return rc == 0 || dtkv_restore_is_of_store (restore) ? rc : DT_ERR_FOREIGN;
}

static int s_restore_feed (dt_machine_t *self, const uint8_t *data, size_t bytes)
{
    dtkv_restore_t *restore = s_of (self)->restore;
    return s_restore_error (restore, dtkv_restore_feed (restore, data, bytes));
}

static int s_restore_finish (dt_machine_t *self)
{
    s_machine_t *machine = s_of (self);
    dtkv_store_t *store;
    int rc = s_restore_error (machine->restore, dtkv_restore_finish (machine->restore, &store));
    dtkv_restore_destroy (&machine->restore);
    if (rc == 0) {
        if (machine->watches) {
            watch_feed_rebase (machine->watches, store);
        }
        if (machine->history) {
            machine_history_abandon (machine->history);
        }
        dtkv_store_retire (store, &machine->store);
        machine->store = store;
        machine->past.whole_ms = 0;
        dtkv_store_tree (store)->topics->zones = machine->zones;
        dtkv_store_tell_sender (store, machine->sender);
        dtkv_store_tell_stale (store, machine->reads_stale);
        dtkv_store_tell_history_inherited (store, machine->is_history_inherited);
        s_follow_limits (machine);
        rules_reader_note (&machine->rules, dtkv_store_rules (store), NULL);
        s_count_memory (machine, dtkv_store_memory (store), 1);
        machine_removals_follow (&machine->removals, dtkv_store_tree (store));
    }
    return rc;
}

// A node that was to keep no history has no watches either, whatever the group says.
static void s_keep_history (dt_machine_t *self, uint64_t bytes_max)
{
    s_machine_t *machine = s_of (self);
    if (machine->options.history_bytes_max > 0 && bytes_max > 0) {
        machine->options.history_bytes_max = bytes_max; // for a state that is restored, too
        dtkv_store_keep_history (machine->store, bytes_max);
    }
}

static bool s_can_save_history (const dt_machine_t *self)
{
    return dtkv_machine_is (self) && s_of_const (self)->history;
}

static bool s_history_span (const dt_machine_t *self, raft_history_span_t *span)
{
    const dtkv_store_t *store = s_of_const (self)->store;
    *span = (raft_history_span_t){dtkv_history_stream_floor (store), dtkv_store_applied_index (store)};
    return dtkv_store_saves_history (store);
}

static bool s_save_history (dt_machine_t *self, const raft_history_span_t *begin, size_t bytes_max,
                            dt_buffer_t *out)
{
    return machine_history_save (s_of (self)->history, s_of (self)->store, begin, bytes_max, out);
}

static int s_load_history (dt_machine_t *self, const dt_buffer_t *piece, bool is_first, bool is_last)
{
    s_machine_t *machine = s_of (self);
    const int rc = machine_history_load (machine->history, machine->store, piece, is_first, is_last);
    if (rc == 0 && is_last && machine->watches) {
        watch_feed_rebase (machine->watches, machine->store);
    }
    return rc;
}

const raft_history_ops_t dtkv_machine_history_ops = {
    .can_save = s_can_save_history,
    .span = s_history_span,
    .save = s_save_history,
    .load = s_load_history,
};

// --- streams -------------------------------------------------------------------------------------

static bool s_is_stream (const dt_machine_t *self, uint16_t operation)
{
    (void) self;
    return protocol_is (operation, PROTOCOL_KIND_STREAM);
}

// Requests come here only if nobody may watch. Otherwise they go to the watch actor.
static int s_stream_request (dt_machine_t *self, const uint8_t *client, size_t client_bytes,
                             uint64_t request_id, uint16_t operation, const uint8_t *body,
                             size_t bytes, uint64_t now_ms, dt_buffer_t *reply)
{
    (void) client;
    (void) client_bytes;
    (void) request_id;
    (void) operation;
    (void) body;
    (void) bytes;
    (void) now_ms;
    dtkv_store_forget_why (s_of (self)->store);
    msgpack_write_nil (reply);
    return DTKV_TOO_MANY_WATCHES;
}

// It sends nothing, but this is the machine's only turn for work in the background.
static bool s_stream_push (dt_machine_t *self, uint64_t now_ms, dt_machine_send_fn *send,
                           void *context, uint64_t *deadline_ms)
{
    (void) now_ms;
    (void) send;
    (void) context;
    *deadline_ms = UINT64_MAX;
    s_machine_t *machine = s_of (self);
    if (machine->watches) {
        dtkv_store_let_history_rest (machine->store, !watch_feed_is_running (machine->watches));
    }
    return dtkv_store_sweep (machine->store);
}

static void s_destroy (dt_machine_t *self)
{
    s_machine_t *machine = s_of (self);
    s_count_memory (machine, 0, 1);
    rules_reader_deinit (&machine->rules);
    dtkv_restore_destroy (&machine->restore);
    machine_history_destroy (&machine->history);
    watch_feed_destroy (&machine->watches);
    dtkv_store_destroy (&machine->store);
    raft_topic_outbox_deinit (&machine->outbox);
    dtkv_focus_deinit (&machine->past.focus);
    for (s_limits_t *limits = machine->limits; limits;) {
        s_limits_t *older = limits->older;
        free (limits);
        limits = older;
    }
    free (machine);
}

static const dt_machine_ops_t s_ops = {
    .speaks_protocol = true,
    .check = s_check,
    .apply = s_apply,
    .reply_index = s_reply_index,
    .query = s_query,
    .foresee = s_foresee,
    .applied = s_applied,
    .digest = s_digest,
    .due_ms = s_due_ms,
    .status = s_status,
    .snapshot_begin = s_snapshot_begin,
    .snapshot_next = s_snapshot_next,
    .snapshot_end = s_snapshot_end,
    .restore_begin = s_restore_begin,
    .restore_feed = s_restore_feed,
    .restore_finish = s_restore_finish,
    .keep_history = s_keep_history,
    .is_stream = s_is_stream,
    .stream_request = s_stream_request,
    .stream_push = s_stream_push,
    .destroy = s_destroy,
};

static dt_machine_t *s_new (const dtkv_store_options_t *options, bool is_replay)
{
    s_machine_t *self = dt_zalloc (1, sizeof *self);
    self->machine.ops = &s_ops;
    self->options = *options;
    self->options.outbox = is_replay ? NULL : &self->outbox;
    self->options.focus = is_replay ? &self->past.focus : NULL;
    self->store = dtkv_store_new (&self->options);
    s_follow_limits (self);
    return &self->machine;
}

dt_machine_t *dtkv_machine_new (const dtkv_store_options_t *options)
{
    return s_new (options, false);
}

dt_machine_t *dtkv_machine_new_replay (const dt_machine_t *self, uint64_t history_bytes_max)
{
    const dtkv_store_options_t *own = &s_of_const (self)->options;
    const dtkv_store_options_t options = {.limits = own->limits,
                                          .node_sessions_max = own->node_sessions_max,
                                          .hash_seed = own->hash_seed,
                                          .history_bytes_max = history_bytes_max,
                                          .group_id = own->group_id};
    return s_new (&options, true);
}

void dtkv_machine_retire_replay (dt_machine_t *self, dt_machine_t **replay_p)
{
    dtkv_store_retire (s_of (self)->store, &s_of (*replay_p)->store);
    s_destroy (*replay_p);
    *replay_p = NULL;
}

machine_past_t *dtkv_machine_past (const dt_machine_t *self)
{
    return &s_of ((dt_machine_t *) self)->past;
}

uint64_t dtkv_machine_who (const dt_machine_t *self)
{
    return s_of_const (self)->who;
}

void dtkv_machine_let_watch (dt_machine_t *self, const dtkv_watches_options_t *options)
{
    s_machine_t *machine = s_of (self);
    dt_assert (!machine->watches);
    machine->watches = watch_feed_new (options, machine->store, &machine->rules);
}

void dtkv_machine_let_save_history (dt_machine_t *self, const dt_env_t *env)
{
    dt_assert (!s_of (self)->history);
    s_of (self)->history = machine_history_new (env);
}

void dtkv_machine_let_warn (dt_machine_t *self, const dt_env_t *env)
{
    machine_warnings_init (&s_of (self)->warnings, env, s_of (self)->options.group_id);
}

void dtkv_machine_use_zones (dt_machine_t *self, dtkv_zones_t zones)
{
    dtkv_store_tree (s_of (self)->store)->topics->zones = s_of (self)->zones = zones;
}

raft_topic_outbox_t *dtkv_machine_outbox (dt_machine_t *self)
{
    return dtkv_machine_is (self) ? &s_of (self)->outbox : NULL;
}

raft_copies_wanted_t dtkv_machine_wants_copies (const dt_machine_t *self)
{
    const dtkv_topics_t *topics = dtkv_store_tree (s_of_const (self)->store)->topics;
    const dtkv_topic_sums_t *sums = &topics->sums;
    if (sums->queues_low > 0 || topics->zones_to_check.bytes > 0 || topics->pauses.bytes > 0 ||
        s_wants_rewind (s_of_const (self))) {
        return RAFT_COPIES_URGENT;
    }
    return sums->open_jobs + sums->dead_letters + sums->queues_behind > 0 ? RAFT_COPIES_MAYBE
                                                                          : RAFT_COPIES_NONE;
}

// Copies must never be the reason why workers cannot commit their results.
static bool s_has_memory_for_copies (const s_machine_t *machine)
{
    const uint64_t bytes_max = machine->memory ? machine->memory->bytes_max : 0;
    return bytes_max == 0 ||
           (s_copies_fit (machine) && atomic_load (&machine->memory->bytes) < bytes_max / 4 * 3);
}

uint16_t dtkv_machine_plan_copy (dt_machine_t *self, dt_buffer_t *plan, dt_buffer_t *payload)
{
    const bool has_memory = s_has_memory_for_copies (s_of (self));
    const dtkv_store_t *store = s_of (self)->store;
    const uint64_t now_ms = dtkv_store_cluster_time_ms (store);
    dtkv_topics_t *topics = dtkv_store_tree (store)->topics;
    if (s_wants_rewind (s_of (self))) {
        msgpack_write_nil (payload);
        return DTKV_REWIND;
    }
    machine_warnings_of_pauses (&s_of (self)->warnings, &topics->pauses, now_ms);
    dt_buffer_t warning = {0};
    dtkv_schedule_plan_zones (dtkv_store_tree (store), payload, &warning);
    if (warning.bytes > 0 && s_of (self)->warnings.env) {
        machine_warnings_of_schedule (&s_of (self)->warnings, &warning, now_ms);
    }
    dt_buffer_deinit (&warning);
    if (payload->bytes > 0) {
        return DTKV_ZONE_SET;
    }
    topics->copied_bytes_max = s_of (self)->memory ? s_of (self)->memory->bytes_max / 4 : 0;
    return dtkv_job_copy_plan (topics, now_ms, has_memory, plan, payload)
               ? DTKV_JOB_COPY
               : 0;
}

uint16_t dtkv_machine_review_takes (dt_machine_t *self, raft_take_judge_fn *judge, void *argument,
                                    dt_buffer_t *payload)
{
    const dtkv_tree_t *tree = dtkv_store_tree (s_of (self)->store);
    if (tree->rules) { // It has them from feature level 11 on.
        dtkv_takes_gone_plan (tree->topics, judge, argument, payload);
    }
    return payload->bytes > 0 ? DTKV_TAKES_GONE : 0;
}

raft_feed_t *dtkv_machine_feed (dt_machine_t *self)
{
    return dtkv_machine_is (self) ? s_of (self)->watches : NULL;
}

bool dtkv_machine_tell_time (dt_machine_t *self, uint64_t cluster_ms)
{
    if (!dtkv_machine_is (self)) {
        return false;
    }
    s_of (self)->cluster_ms = cluster_ms;
    return true;
}

void dtkv_machine_tell_wall_time (dt_machine_t *self, uint64_t wall_ms)
{
    if (dtkv_machine_is (self)) {
        dtkv_store_tell_wall_time (s_of (self)->store, wall_ms);
    }
}

uint64_t dtkv_machine_wall_due_ms (const dt_machine_t *self)
{
    return dtkv_machine_is (self) ? dtkv_store_wall_due_ms (s_of_const (self)->store) : UINT64_MAX;
}

bool dtkv_machine_tell_who (dt_machine_t *self, uint64_t who)
{
    if (!dtkv_machine_is (self)) {
        return false;
    }
    s_of (self)->who = who;
    rules_reader_renew (&s_of (self)->rules, dtkv_store_rules (s_of (self)->store));
    return true;
}

void dtkv_machine_tell_sender (dt_machine_t *self, uint64_t client_id)
{
    if (dtkv_machine_is (self)) {
        s_of (self)->sender = client_id;
        dtkv_store_tell_sender (s_of (self)->store, client_id);
    }
}

raft_obstacle_t dtkv_machine_obstacle (const dt_machine_t *self)
{
    return dtkv_machine_is (self) ? dtkv_store_obstacle (s_of_const (self)->store)
                                  : RAFT_OBSTACLE_NONE;
}

uint64_t dtkv_machine_releases (const dt_machine_t *self)
{
    return dtkv_store_releases (s_of_const (self)->store);
}

void dtkv_machine_tell_stale (dt_machine_t *self, bool is_stale)
{
    if (dtkv_machine_is (self)) {
        s_of (self)->reads_stale = is_stale;
        dtkv_store_tell_stale (s_of (self)->store, is_stale);
    }
}

void dtkv_machine_tell_sessions_max (dt_machine_t *self, uint32_t sessions_max)
{
    if (dtkv_machine_is (self)) {
        dtkv_store_agree_on_sessions (s_of (self)->store, sessions_max);
    } else {
        session_machine_tell_sessions_max (self, sessions_max);
    }
}

void dtkv_machine_tell_level (dt_machine_t *self, uint32_t level)
{
    if (dtkv_machine_is (self)) {
        dtkv_store_tell_level (s_of (self)->store, level);
        s_follow_limits (s_of (self));
    } else {
        session_machine_tell_level (self, level);
    }
}

void dtkv_machine_tell_history_inherited (dt_machine_t *self, bool is_inherited)
{
    if (dtkv_machine_is (self)) {
        s_of (self)->is_history_inherited = is_inherited;
        dtkv_store_tell_history_inherited (s_of (self)->store, is_inherited);
    }
}

bool dtkv_machine_restores_other_digest (const dt_machine_t *self, uint64_t digest)
{
    const dtkv_restore_t *restore = dtkv_machine_is (self) ? s_of_const (self)->restore : NULL;
    return restore && dtkv_restore_verdict (restore) == 0 && dtkv_restore_digest (restore) != digest;
}

uint64_t dtkv_machine_index_offset (const dt_machine_t *self)
{
    return dtkv_machine_is (self)
               ? dtkv_store_tree (s_of_const (self)->store)->index_offset
               : 0;
}

uint64_t dtkv_machine_erasure (const dt_machine_t *self)
{
    return dtkv_machine_is (self) ? dtkv_store_tree (s_of_const (self)->store)->erased : 0;
}

bool dtkv_machine_is_sharded (const dt_machine_t *self)
{
    const dtkv_tree_t *tree =
        dtkv_machine_is (self) ? dtkv_store_tree (s_of_const (self)->store) : NULL;
    return tree && (tree->mounts.count > 0 || tree->index_offset > 0);
}

protocol_changed_t dtkv_machine_changed (const dt_machine_t *self, uint64_t tracked_id)
{
    return dtkv_machine_is (self) ? dtkv_store_changed (s_of_const (self)->store, tracked_id)
                                  : (protocol_changed_t){0};
}

uint32_t dtkv_machine_orphans (dt_machine_t *self, uint64_t *session_ids, uint32_t count_max)
{
    if (!dtkv_machine_is (self)) {
        return 0;
    }
    rules_reader_renew (&s_of (self)->rules, dtkv_store_rules (s_of (self)->store));
    return dtkv_store_orphans (s_of (self)->store, session_ids, count_max);
}

bool dtkv_machine_wants_rules (const dt_machine_t *self)
{
    return dtkv_machine_is (self) &&
           dtkv_review_is_useful (dtkv_store_tree (s_of_const (self)->store));
}

const dt_buffer_t *dtkv_machine_why (const dt_machine_t *self)
{
    return dtkv_machine_is (self) ? dtkv_store_refusal (s_of_const (self)->store) : NULL;
}

void dtkv_machine_heed (dt_machine_t *self, rules_board_t *board)
{
    s_of (self)->rules =
        (rules_reader_t){.board = board, .group_id = s_of (self)->options.group_id};
}

void dtkv_machine_count_memory (dt_machine_t *self, raft_memory_t *memory)
{
    s_machine_t *machine = s_of (self);
    dt_assert (!machine->memory);
    machine->memory = memory;
    s_count_memory (machine, dtkv_store_memory (machine->store), 1);
}

bool dtkv_machine_is (const dt_machine_t *self)
{
    // The simulator watches a machine through a changed copy of s_ops, which keeps this function.
    return self->ops->check == s_check;
}

dtkv_store_t *dtkv_machine_store (dt_machine_t *self)
{
    return s_of (self)->store;
}

void dtkv_machine_tell_limits (const dt_machine_t *self, protocol_limits_t *told)
{
    if (dtkv_machine_is (self)) {
        dtkv_machine_limits (s_limits_now (self), told);
    }
}

uint64_t dtkv_machine_transaction_ms_max (const dt_machine_t *self)
{
    return dtkv_machine_is (self) ? s_limits_now (self)->transaction_ms_max : 0;
}

const machine_removals_t *dtkv_machine_removals (const dt_machine_t *self)
{
    static const machine_removals_t none;
    return dtkv_machine_is (self) ? &s_of_const (self)->removals : &none;
}
