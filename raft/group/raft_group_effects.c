// What a core wants done, one effect after the other.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/group/raft_group_internal.h"
#include "transport/protocol/protocol_operation.h"

static void s_persist (raft_group_t *self, const raft_effect_t *effect)
{
    log_writer_persist_t *persist = log_writer_message_new (LOG_WRITER_PERSIST);
    persist->value.term = effect->hard_state.term;
    persist->value.vote = effect->hard_state.vote;
    raft_status_t status;
    raft_core_status (self->core, &status);
    persist->begins_repair = status.repair_until > 0;
    actor_answer (self->actor, self->log_writer, &persist->message);
}

static void s_append (raft_group_t *self, raft_effect_t *effect)
{
    log_writer_append_t *append = log_writer_message_new (LOG_WRITER_APPEND);
    append->batch = effect->append.batch;
    append->first = effect->append.first;
    append->last = effect->append.last;
    self->last_wall_ms = log_batch_entry (append->batch, append->last)->wall_ms;
    effect->append.batch = NULL;
    actor_answer (self->actor, self->log_writer, &append->message);
}

static void s_to_log (raft_group_t *self, uint16_t type, uint64_t index)
{
    log_writer_index_t *message = log_writer_message_new (type);
    message->index = index;
    actor_answer (self->actor, self->log_writer, &message->message);
}

// Of a batch that clients of this node wait for.
static void s_measure_commit (raft_group_t *self, const log_batch_t *batch,
                              const net_passed_t *passed)
{
    const net_requests_t *requests = batch->origin;
    if (requests && passed->agreed_ns > requests->taken_ns && self->options.measures) {
        dt_histogram_add_shared (&self->options.measures->commits,
                                 (uint64_t) (passed->agreed_ns - requests->taken_ns));
    }
}

// How long requests that end their wait now have been without a working leader.
static int64_t s_leaderless_ns (const raft_group_t *self, const net_requests_t *requests)
{
    if (__builtin_expect (self->leader_found_ns <= requests->taken_ns, 1)) {
        return 0;
    }
    if (requests->read_mode == RAFT_READ_STALE && requests->age_ms_max == 0) {
        return 0; // Such a read needs no leader.
    }
    const int64_t from_ns =
        self->leader_lost_ns > requests->taken_ns ? self->leader_lost_ns : requests->taken_ns;
    const int64_t to_ns =
        self->leader_found_ns == INT64_MAX ? self->env->now_ns (self->env) : self->leader_found_ns;
    return to_ns - from_ns;
}

static void s_apply (raft_group_t *self, raft_effect_t *effect)
{
    log_batch_t *batch = effect->apply.batch;
    effect->apply.batch = NULL;
    if (batch) {
        net_passed_t passed = {
            .durable_ns = effect->apply.durable.ns,
            .agreed_ns = effect->apply.committed.ns,
            .agreed_by = effect->apply.committed.by,
            .is_link_full = effect->apply.committed.is_link_full,
        };
        s_measure_commit (self, batch, &passed);
        if (batch->origin) {
            passed.leaderless_ns = s_leaderless_ns (self, batch->origin);
            if (passed.agreed_ns ==
                0) { // This node lost the lead, and its successor committed them.
                passed.agreed_ns = self->env->now_ns (self->env);
            }
        }
        raft_group_apply (self, batch, effect->apply.first, effect->apply.last,
                          effect->apply.silent, &passed);
    } else {
        raft_group_replay (self, effect->apply.first, effect->apply.last);
    }
}

static void s_refuse_batch (raft_group_t *self, const raft_effect_t *effect)
{
    const net_requests_t *requests = effect->refuse.batch->origin;
    if (!requests) {
        return;
    }
    char text[128];
    raft_bound_t bound;
    raft_core_bound (self->core, &bound);
    bool named = bound.rc != 0 && bound.rc == effect->refuse.rc;
    if (named) {
        snprintf (text, sizeof text,
                  "the %s of node %" PRIu32
                  " is full; requests that remove data are still accepted",
                  bound.rc == DT_ERR_NO_MEMORY ? "memory" : "disk", bound.node);
    }
    net_passed_t passed = {0};
    if (effect->refuse.was_appended) {
        passed.durable_ns = effect->refuse.durable_ns;
        passed.is_unwritten = effect->refuse.durable_ns == 0;
        passed.leaderless_ns = s_leaderless_ns (self, requests);
        passed.abandoned_ns = self->env->now_ns (self->env);
    }
    raft_group_refuse_after (self, requests, effect->refuse.from, effect->refuse.to,
                             effect->refuse.rc, named ? text : NULL, &passed);
}

static void s_refuse_reads (raft_group_t *self, net_requests_t *requests, int rc)
{
    net_passed_t passed = {.leaderless_ns = s_leaderless_ns (self, requests)};
    passed.abandoned_ns = self->env->now_ns (self->env);
    // A follower notices only after an election time that its leader is gone. The reads that it gives
    // up then have waited for a leader from the start.
    if (self->leader != self->options.node_id &&
        (rc == DT_ERR_NOT_READY || rc == DT_ERR_NOT_LEADER || rc == DT_ERR_TOO_STALE)) {
        passed.leaderless_ns = passed.abandoned_ns - requests->taken_ns;
    }
    raft_group_refuse_after (self, requests, 0, requests->count, rc, NULL, &passed);
    net_requests_free (requests);
}

static void s_read (raft_group_t *self, const raft_effect_t *effect)
{
    if (raft_group_on_barrier (self, effect)) {
        return;
    }
    net_requests_t *requests = effect->read.request;
    if (requests->message.type == NET_ADMIN && requests->items[0].operation == PROTOCOL_LOG_READ) {
        raft_group_fetch_log_read (self, effect);
    } else if (requests->message.type == NET_ADMIN) { // snapshot_take
        raft_group_queue_snapshot (self, effect);
    } else if (effect->read.rc == 0) {
        requests->cluster_ms = raft_core_time_ms (self->core);
        requests->wall_shift_ms = raft_group_wall_shift_ms (self);
        requests->passed.leaderless_ns = s_leaderless_ns (self, requests);
        requests->passed.agreed_ns = self->env->now_ns (self->env);
        raft_group_to_machine (self, &requests->message);
    } else {
        s_refuse_reads (self, requests, effect->read.rc);
    }
}

static void s_snapshot (raft_group_t *self, const raft_effect_t *effect)
{
    machine_snapshot_t *snapshot = raft_machine_message_new (MACHINE_SNAPSHOT);
    snapshot->meta = (raft_snapshot_meta_t){
        .index = effect->snapshot.index,
        .term = effect->snapshot.term,
        .cluster_time_ms = effect->snapshot.cluster_time_ms,
        .origin = raft_core_origin (self->core),
        .config_index = effect->snapshot.config_index,
        .config = *effect->snapshot.config,
    };
    snapshot->is_held = self->backups.is_holding;
    self->backups.is_holding = false;
    raft_group_to_machine (self, &snapshot->message);
}

static void s_free_message (actor_message_t *message)
{
    free (message);
}

// Other nodes must not send clients here any more.
static void s_tell_keeper (raft_group_t *self, bool retired)
{
    if (atomic_exchange (&self->retired, retired) != retired && self->keeper) {
        actor_message_t *message = dt_zalloc (1, sizeof *message);
        message->type = RAFT_GROUP_PART_CHANGED;
        message->free_fn = s_free_message;
        actor_answer (self->actor, self->keeper, message);
    }
}

static void s_count_leaders (raft_group_t *self, const raft_effect_t *effect)
{
    raft_group_tally_t *tally = &self->tally;
    if (effect->status.leader != 0 && effect->status.term != tally->led_term) {
        tally->leader_changes += tally->led_term != 0;
        tally->led_term = effect->status.term;
    }
}

// A new leader works once it has committed an entry of its own term.
static void s_time_election (raft_group_t *self, const raft_effect_t *effect)
{
    const bool has_leader =
        effect->status.role == RAFT_LEADER ? effect->status.ready : effect->status.leader != 0;
    const bool had_leader = self->leader_found_ns != INT64_MAX;
    if (has_leader && !had_leader) {
        self->leader_found_ns = self->env->now_ns (self->env);
    } else if (!has_leader && had_leader) {
        self->leader_lost_ns = self->env->now_ns (self->env);
        self->leader_found_ns = INT64_MAX;
    }
}

void raft_group_tell_leadership (raft_group_t *self)
{
    const raft_leadership_t *listener = &self->options.leadership;
    if (!listener->changed || atomic_load (&self->ready) == self->has_told_leadership) {
        return;
    }
    raft_term_t term = 0;
    if (!self->has_told_leadership) {
        raft_status_t status;
        raft_core_status (self->core, &status);
        if (!status.caught_up && !dt_planted (DT_PLANTED_LEADERSHIP_TOLD_EARLY)) {
            return;
        }
        term = status.hard_state.term;
    }
    self->has_told_leadership = term != 0;
    listener->changed (listener->argument, self->options.group_id, term);
}

static void s_status (raft_group_t *self, const raft_effect_t *effect)
{
    s_count_leaders (self, effect);
    s_time_election (self, effect);
    bool led = effect->status.leader != 0;
    if (led == self->unled) { // at the start, too, when there is none yet
        self->unled = !led;
        machine_led_t *message = raft_machine_message_new (MACHINE_LED);
        message->led = led;
        actor_answer (self->actor, self->machine, &message->message);
    }
    if (effect->status.role == RAFT_LEADER && effect->status.ready && !atomic_load (&self->ready)) {
        actor_message_t *message = dt_zalloc (1, sizeof *message);
        message->type = RAFT_GROUP_RULES;
        message->free_fn = s_free_message;
        actor_answer (self->actor, self->actor, message);
    }
    self->leader = effect->status.leader;
    atomic_store (&self->ready, effect->status.ready);
    raft_group_tell_leadership (self);
    atomic_store (&self->settled, effect->status.ready || effect->status.retired ||
                                      (effect->status.role == RAFT_FOLLOWER && led));
    atomic_store (&self->superseded, effect->status.superseded);
    atomic_store (&self->term, effect->status.term);
    s_tell_keeper (self, effect->status.retired);
    int rc = effect->status.failed_rc;
    if (atomic_exchange (&self->disk_failure, rc) != rc && rc != 0 && self->options.is_hidden &&
        self->failed_rc == 0) {
        raft_group_warn_hidden (self, rc, "its files cannot be used");
    }
}

// What the core does not do itself of the group's settings.
static void s_follow_settings (raft_group_t *self, const group_settings_t *settings)
{
    group_settings_t now = group_settings_in_force (settings, &self->options.presets);
    now = group_settings_for (&now, GROUP_SETTING_FOR_MACHINE);
    if (!group_settings_equal (&now, &self->machine_settings)) {
        self->machine_settings = now;
        machine_settings_t *message = raft_machine_message_new (MACHINE_SETTINGS);
        message->settings = now;
        actor_answer (self->actor, self->machine, &message->message);
    }
}

static void s_carry_out (raft_group_t *self, raft_effect_t *effect)
{
    switch (effect->kind) {
    case RAFT_EFFECT_PERSIST:
        s_persist (self, effect);
        break;
    case RAFT_EFFECT_NOTE:
        s_to_log (self, LOG_WRITER_NOTE, effect->note.index);
        break;
    case RAFT_EFFECT_TRUNCATE:
        s_to_log (self, LOG_WRITER_TRUNCATE, effect->truncate.from);
        break;
    case RAFT_EFFECT_APPEND:
        s_append (self, effect);
        break;
    case RAFT_EFFECT_APPLY:
        s_apply (self, effect);
        break;
    case RAFT_EFFECT_REFUSE:
        s_refuse_batch (self, effect);
        break;
    case RAFT_EFFECT_READ:
        s_read (self, effect);
        break;
    case RAFT_EFFECT_SEND:
        raft_group_send (self, effect->message);
        break;
    case RAFT_EFFECT_FETCH:
        raft_group_fetch (self, effect);
        break;
    case RAFT_EFFECT_SNAPSHOT:
        s_snapshot (self, effect);
        break;
    case RAFT_EFFECT_SNAPSHOT_ANSWER:
        raft_group_answer_snapshot (self, effect);
        break;
    case RAFT_EFFECT_SNAPSHOT_SEND:
        raft_group_send_snapshot (self, effect);
        break;
    case RAFT_EFFECT_SNAPSHOT_CANCEL:
        raft_group_cancel_snapshot (self, effect->snapshot_cancel.node);
        break;
    case RAFT_EFFECT_INSTALL:
        raft_group_install (self, effect);
        break;
    case RAFT_EFFECT_REPAIRED:
        self->tally.repairs += !self->has_returned;
        actor_answer (self->actor, self->log_writer, log_writer_message_new (LOG_WRITER_REPAIRED));
        break;
    case RAFT_EFFECT_CONFIG:
        raft_group_new_config (self, effect);
        s_follow_settings (self, &effect->config.config->settings);
        break;
    case RAFT_EFFECT_CONFIG_ANSWER:
        raft_group_answer_change (self, effect);
        break;
    case RAFT_EFFECT_TRANSFER_ANSWER:
        raft_group_answer_transfer (self, effect);
        break;
    case RAFT_EFFECT_COMPACT:
        s_to_log (self, LOG_WRITER_COMPACT, effect->compact.index);
        break;
    case RAFT_EFFECT_STATUS:
        s_status (self, effect);
        break;
    case RAFT_EFFECT_ASLEEP:
        raft_wire_cache_deinit (&self->wire);
        break;
    case RAFT_EFFECT_DRAINED:
        self->drained = true;
        break;
    case RAFT_EFFECT_KINDS:
        dt_unreachable ();
    }
}

void raft_group_carry_out (raft_group_t *self)
{
    do {
        for (size_t i = 0; i < self->effects.count; i++) {
            s_carry_out (self, &self->effects.items[i]);
        }
        raft_effects_clear (&self->effects);
    } while (self->backups.queued && raft_group_take_queued_snapshots (self));
}
