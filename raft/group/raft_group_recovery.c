// How a group starts: the newest snapshot into the machine, then the log, then the core.

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "actors/actor_host.h"
#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "raft/group/raft_group_internal.h"

// One that takes longer, since its disk stands still or its state is large, gives up its place. So
// behind N groups of such a disk others wait for N / count_max times as long.
#define RECOVERY_SLOW_NS INT64_C (1000000000)

static void s_begin (raft_group_t *self)
{
    self->options.recoveries->count++;
    self->recovery_end_ns = self->env->now_ns (self->env) + RECOVERY_SLOW_NS;
    snapshot_load_t *load = raft_snapshots_message_new (SNAPSHOT_LOAD);
    actor_answer (self->actor, self->snapshot, &load->message);
}

void raft_group_recover (raft_group_t *self)
{
    raft_recoveries_t *all = self->options.recoveries;
    raft_group_tell_nodes (self);
    if (all->count < all->count_max) {
        s_begin (self);
        return;
    }
    *(all->first ? &all->last->next_recovery : &all->first) = self;
    all->last = self;
    self->recovery_waits = true;
}

static void s_take_from_queue (raft_group_t *self)
{
    raft_recoveries_t *all = self->options.recoveries;
    raft_group_t *before = NULL;
    for (raft_group_t *group = all->first; group != self; group = group->next_recovery) {
        before = group;
    }
    *(before ? &before->next_recovery : &all->first) = self->next_recovery;
    all->last = all->last == self ? before : all->last;
    self->recovery_waits = false;
}

void raft_group_leave_recovery (raft_group_t *self)
{
    raft_recoveries_t *all = self->options.recoveries;
    if (self->recovery_waits) { // it is to stop
        s_take_from_queue (self);
    } else if (self->recovery_end_ns != FIBER_FOREVER) {
        self->recovery_end_ns = FIBER_FOREVER;
        all->count--;
        raft_group_t *next = all->first;
        if (next) {
            s_take_from_queue (next);
            s_begin (next);
            actor_wake (next->actor); // it has a deadline now
        }
    }
}

static void s_trace (void *argument, dt_log_level_t level, const char *line)
{
    raft_group_t *self = argument;
    dt_log (self->env, level, actor_name (self->actor), "%s", line);
}

// Is there another voter that has what a damaged log here lost? By what is known before the log was
// read: the snapshot's configuration, or the one this node was started with. A sole voter's log is
// never cut: nobody could give back what is behind the damage.
static bool s_may_repair (const raft_group_t *self, const snapshot_loaded_t *loaded)
{
    const raft_config_t *config = self->options.contacts;
    if (loaded->found) {
        config = &loaded->meta.config;
    } else if (self->bootstrap) {
        config = self->bootstrap;
    }
    return self->peers && config && !raft_config_is_sole_voter (config, self->options.node_id);
}

// Snapshots of which none verifies are as good as none, if others can give back what was in them: a
// log that does not reach back to the first entry is dropped then, and counts as damaged [DISK-12].
// A sole voter does without them only if its log is complete.
static bool s_does_without (const raft_group_t *self, const snapshot_loaded_t *loaded)
{
    if (loaded->rc != DT_ERR_CORRUPT || loaded->found ||
        !(loaded->log_suffices || s_may_repair (self, loaded))) {
        return false;
    }
    dt_log_error (self->env, actor_name (self->actor),
                  "REPAIR: none of the group's snapshots verifies; the state will be rebuilt from "
                  "the log or from other nodes");
    return true;
}

void raft_group_on_loaded (raft_group_t *self, snapshot_loaded_t *loaded)
{
    if (loaded->rc != 0 && !s_does_without (self, loaded)) {
        raft_group_fail (self, loaded->rc,
                         loaded->is_on_disk
                             ? "the state machine's files or the group's snapshots cannot be used"
                             : "the group's snapshots cannot be used");
        return;
    }
    self->loaded = loaded;
    log_writer_open_t *open = log_writer_message_new (LOG_WRITER_OPEN);
    open->owner = self->actor;
    open->is_new = self->options.is_new;
    open->may_repair = s_may_repair (self, loaded);
    open->snapshot_index = loaded->found ? loaded->meta.index : 0;
    open->snapshot_term = loaded->found ? loaded->meta.term : 0;
    open->applied = (log_applied_t){loaded->resumed.index, loaded->resumed.config_index};
    actor_answer (self->actor, self->log_writer, &open->message);
}

static int s_decode_configs (const log_batch_t *batch, raft_config_at_t **configs, size_t *count)
{
    *count = batch ? batch->count : 0;
    *configs = dt_zalloc (*count, sizeof **configs);
    for (size_t i = 0; i < *count; i++) {
        const log_entry_t *entry = &batch->entries[i];
        (*configs)[i].index = entry->index;
        int rc = raft_config_decode (entry->payload, entry->payload_bytes, &(*configs)[i].config);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

static raft_term_run_t *s_copy_terms (const log_writer_opened_t *opened)
{
    raft_term_run_t *terms = dt_zalloc (opened->terms_count, sizeof *terms);
    for (size_t i = 0; i < opened->terms_count; i++) {
        terms[i] = (raft_term_run_t){opened->terms[i].first, opened->terms[i].term};
    }
    return terms;
}

static void s_fill_recovered (raft_recovered_t *recovered, const snapshot_loaded_t *loaded,
                              const log_writer_opened_t *opened)
{
    recovered->hard_state = (raft_hard_state_t){opened->hard_state.term, opened->hard_state.vote};
    recovered->noted = opened->hard_state.commit;
    recovered->repair_until = opened->hard_state.repair_until;
    recovered->has_returned = opened->hard_state.repair_until == HARD_STATE_RETURNED;
    recovered->log_first = opened->first;
    recovered->log_last = opened->last;
    recovered->log_last_term = opened->last_term;
    recovered->log_last_cluster_time_ms = opened->last_cluster_time_ms;
    recovered->damaged_index = loaded->damaged_index;
    recovered->applied = loaded->resumed.index;
    // A large state can see many restarts between two snapshots, so this log must count too.
    recovered->log_bytes = loaded->is_on_disk ? opened->bytes_after_snapshot : 0;
    if (loaded->found) {
        recovered->snapshot_index = loaded->meta.index;
        recovered->snapshot_term = loaded->meta.term;
        recovered->snapshot_cluster_time_ms = loaded->meta.cluster_time_ms;
        recovered->snapshot_bytes = loaded->bytes;
        recovered->snapshot_origin = loaded->meta.origin;
        recovered->snapshot_config_index = loaded->meta.config_index;
        recovered->snapshot_config = &loaded->meta.config;
    }
}

static raft_core_options_t s_options (raft_group_t *self, const log_writer_opened_t *opened)
{
    raft_core_options_t options = {0};
    options.group_id = self->options.group_id;
    options.node_id = self->options.node_id;
    options.directory_id = self->options.directory_id;
    options.node_key = self->options.node_key;
    // Without a term nobody was ever promised anything [LEASE-3].
    options.is_new = opened->hard_state.term == 0 && opened->last == 0 && !self->loaded->found;
    options.opened_ns = self->opened_ns;
    options.bootstrap = self->bootstrap;
    options.level_min = DT_LEVEL_MIN;
    options.node_level = self->options.node_level ? atomic_load (self->options.node_level) : 0;
    options.election_timeout_ms = self->options.election_timeout_ms;
    options.lease_max_ms = self->options.lease_max_ms;
    options.heartbeat_ms = self->options.heartbeat_ms;
    options.presets = self->options.presets;
    options.payload_bytes_max = opened->payload_bytes_max;
    options.uncommitted_bytes_max = self->options.uncommitted_bytes_max;
    options.unapplied_bytes_max = self->options.unapplied_bytes_max;
    options.snapshot_after_entries = self->options.snapshot_after_entries;
    options.log_keep_entries = self->options.log_keep_entries;
    options.log_keep_bytes = self->options.log_keep_bytes;
    options.log_retain_bytes = self->options.log_retain_bytes;
    options.catch_up_rate = raft_group_catch_up_rate (self);
    options.replica_reads_min = self->options.replica_reads_min;
    options.log_hold_times = self->options.log_hold_times;
    options.seed = self->env->entropy (self->env);
    options.trace = s_trace;
    options.trace_argument = self;
    options.trace_level = dt_env_log_level (self->env);
    s_fill_recovered (&options.recovered, self->loaded, opened);
    const time_record_t kept = raft_times_recall (self->options.times, self->options.group_id);
    options.recovered.time_position = kept.position;
    options.recovered.time_ms = kept.base_ms;
    return options;
}

static void s_write_ids (dt_buffer_t *text, const char *what, const raft_node_list_t *ids)
{
    dt_buffer_printf (text, "%s", what);
    for (uint32_t i = 0; i < ids->count; i++) {
        dt_buffer_printf (text, "%s%" PRIu32, i ? "," : " ", ids->ids[i]);
    }
    dt_buffer_printf (text, "%s", ids->count ? "" : " none");
}

static void s_write_members (dt_buffer_t *text, const raft_config_t *config)
{
    s_write_ids (text, "voters", &config->voters);
    s_write_ids (text, ", observers", &config->observers);
}

// The configuration given to this node is for the group's first start; then the log counts. Whoever
// still believes in what is given has to be told.
static void s_compare_with_given (const raft_group_t *self)
{
    const raft_config_at_t *at = raft_core_config (self->core);
    const raft_config_t *given = self->bootstrap;
    if (!given || !at || at->index == 0) {
        return;
    }
    dt_buffer_t before = {0};
    dt_buffer_t now = {0};
    s_write_members (&before, given);
    s_write_members (&now, &at->config);
    if (before.bytes != now.bytes || memcmp (before.data, now.data, now.bytes) != 0) {
        dt_log_warn (self->env, actor_name (self->actor),
                     "the members configured on this node differ from the group's members: this "
                     "node has %.*s, but log entry %" PRIu64
                     " has %.*s. The group uses the members in the log. Correct the settings "
                     "`members` and `observers`",
                     (int) before.bytes, (const char *) before.data, at->index, (int) now.bytes,
                     (const char *) now.data);
    }
    dt_buffer_deinit (&before);
    dt_buffer_deinit (&now);
}

static void s_start (raft_group_t *self, const log_writer_opened_t *opened)
{
    raft_core_options_t options = s_options (self, opened);
    raft_config_at_t *configs = NULL;
    raft_term_run_t *terms = s_copy_terms (opened);
    const char *reason = "a configuration entry in the log cannot be read";
    int rc = s_decode_configs (opened->configs, &configs, &options.recovered.configs_count);
    options.recovered.configs = configs;
    options.recovered.terms = terms;
    options.recovered.terms_count = opened->terms_count;
    self->applied =
        options.recovered.applied ? options.recovered.applied : options.recovered.snapshot_index;
    if (rc == 0) {
        rc = raft_core_options_check (&options, &reason);
    }
    if (rc == 0) {
        self->core = raft_core_new (&options);
        const raft_config_at_t *known = raft_core_config (self->core); // NULL: it is to be added
        atomic_store (&self->waits,
                      !known || !raft_config_is_sole_voter (&known->config, self->options.node_id));
        bool is_member = known && raft_config_is_member (&known->config, self->options.node_id);
        atomic_store (&self->member_term, raft_core_last_term (self->core));
        atomic_store (&self->member_index, is_member ? known->index : 0);
        raft_group_note_level (self);
        self->has_returned = options.recovered.has_returned;
        s_compare_with_given (self);
        free (self->bootstrap);
        self->bootstrap = NULL;
        raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_START});
        raft_group_on_rules (self);
    } else {
        raft_group_fail (self, rc, reason);
    }
    free (configs);
    free (terms);
}

// A sole voter that falls back on an older snapshot would serve old values if its log were too short.
static bool s_lacks_damaged_entries (const raft_group_t *self, const log_writer_opened_t *opened)
{
    const snapshot_loaded_t *loaded = self->loaded;
    const uint64_t reached = opened->last > loaded->meta.index ? opened->last : loaded->meta.index;
    return reached < loaded->damaged_index && !s_may_repair (self, loaded);
}

void raft_group_on_opened (raft_group_t *self, const log_writer_opened_t *opened)
{
    raft_group_leave_recovery (self);
    if (opened->rc != 0) {
        raft_group_fail (self, opened->rc, "the group's log or hard state cannot be used");
        return;
    }
    if (s_lacks_damaged_entries (self, opened)) {
        raft_group_fail (self, DT_ERR_CORRUPT,
                         "the newest snapshot is damaged, and the log ends before it; restore a "
                         "backup, or remove that snapshot to accept the loss");
        return;
    }
    s_start (self, opened);
    actor_message_t *message = &self->loaded->message;
    self->loaded = NULL;
    actor_message_free (&message);
}
