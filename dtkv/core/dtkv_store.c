#include "dtkv/core/dtkv_store.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/dtkv_store_past.h"
#include "dtkv/core/dtkv_store_read.h"
#include "dtkv/core/dtkv_store_sessions.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/modules/topics/dtkv_feed_span.h"
#include "dtkv/core/modules/topics/dtkv_timers_due.h"
#include "dtkv/core/ops/dtkv_audit.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_expire.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/ops/dtkv_rules_copy.h"
#include "dtkv/core/tree/dtkv_past.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_index.h"
#include "transport/protocol/protocol_operation.h"

enum {
    FORESEEN_MAX = 32, // requests at once
};

static void s_announce (const dtkv_tree_t *tree, const dtkv_notice_t *notice)
{
#define TELL(name, ...)                                                                            \
    if (tree->listeners & 1U << DTKV_MODULE_##name) {                                              \
        dtkv_##name##_module.listen (tree, notice);                                                \
    }
    DTKV_ENTRY_ORDER (TELL, )
#undef TELL
    if (dtkv_teams_exist (tree->teams)) {
        dtkv_teams_listen (tree->teams, notice);
    }
}

static void s_check_limits (const dtkv_limits_t *limits)
{
    dt_assert (limits->key_bytes_max > 0);
    dt_assert (limits->key_bytes_max <= DTKV_KEY_BYTES_CEILING);
    dt_assert (limits->value_bytes_max <= DTKV_VALUE_BYTES_CEILING);
    dt_assert (limits->depth_max > 0);
    dt_assert (limits->depth_max <= DTKV_DEPTH_CEILING);
    dt_assert (limits->batch_items_max > 0);
    dt_assert (limits->list_items_max > 0);
    dt_assert (limits->session_replies_max > 0);
    dt_assert (limits->session_replies_max <= DTKV_SESSION_REPLIES_CEILING);
}

dtkv_store_t *dtkv_store_new (const dtkv_store_options_t *options)
{
    s_check_limits (&options->limits);
    dtkv_store_t *self = dt_zalloc (1, sizeof *self);
    self->limits = self->usual = options->limits;
    self->node_sessions_max = options->node_sessions_max;
    dtkv_store_agree_on_sessions (self, 0);
    self->limits.unknown_rights = self->usual.unknown_rights = PROTOCOL_RIGHTS_NARROW;
    dtkv_tree_init (&self->tree, options->hash_seed);
    self->tree.listener = s_announce;
    self->tree.access = &self->access;
    self->tree.sessions = &self->sessions;
    self->types = (dtkv_types_t){.tree = &self->tree, .limits = &self->limits};
    dtkv_sessions_init (&self->sessions, &self->limits);
    dtkv_history_init (&self->history, options->history_bytes_max, options->history_share);
    self->history.focus = options->focus;
    self->history_saved_above = options->history_saved_above;
    self->tree.group_id = options->group_id;
    self->tree.history = options->history_bytes_max ? &self->history : NULL;
    if (options->teams_budget) {
        self->past_age_ms = options->teams_budget->age_ms;
        (void) dtkv_teams_new (&self->tree, options->teams_budget, options->memory);
    }
    self->tree.audit = options->audit;
    self->on_act = options->on_act;
    self->act_argument = options->act_argument;
    self->why = dt_zalloc (1, sizeof *self->why);
    self->pasts = dt_zalloc (1, sizeof *self->pasts);
    DTKV_CALL (DTKV_ENTRY_ORDER, init, self, options);
    dtkv_access_build (&self->access, &self->tree, &self->usual);
    return self;
}

void dtkv_store_destroy (dtkv_store_t **self_p)
{
    dtkv_store_t *self = *self_p;
    if (!self) {
        return;
    }
    *self_p = NULL;
    dt_assert (!self->snapshot);
    DTKV_CALL (DTKV_ENTRY_ORDER, deinit, self);
    dtkv_teams_destroy (&self->tree.teams);
    dtkv_switches_deinit (&self->switches);
    dtkv_sessions_deinit (&self->sessions);
    dtkv_history_deinit (&self->history);
    dtkv_history_dates_deinit (&self->dates);
    dtkv_history_dates_deinit (&self->decisions);
    dtkv_access_deinit (&self->access);
    dt_buffer_deinit (self->why);
    free (self->why);
    dtkv_pasts_deinit (self->pasts);
    free (self->pasts);
    dtkv_tree_deinit (&self->tree);
    free (self);
}

// --- who may ---------------------------------------------------------------------------------------

void dtkv_store_renew_access (dtkv_store_t *self)
{
    if (__builtin_expect (self->access.built_from != self->tree.access_changes, 0)) {
        dtkv_access_renew (&self->access, &self->tree, &self->usual);
        dt_buffer_deinit (&self->tree.access_paths);
        self->tree.has_new_access = false;
        self->rules_index = self->applied_index;
    }
}

bool dtkv_store_is_guarded (const dtkv_store_t *self)
{
    return dtkv_sessions_are_guarded (&self->sessions, &self->access);
}

bool dtkv_store_attaches (const dtkv_store_t *self)
{
    return self->tree.temporaries.attached > 0 || self->sessions.client_chosen > 0;
}

int dtkv_store_permit_anything (const dtkv_store_t *self)
{
    const dtkv_permit_t permit = dtkv_store_permit (self, &self->access, self->who);
    return dtkv_permit_anything (&permit);
}

// The entry as it is carried out: by a principal whose number means the same for ever, instead of
// by a key or by whom the client says he is.
static void s_resolve (dtkv_store_t *self, dt_entry_t *entry)
{
    self->who =
        dtkv_access_who (&self->access, entry->proven ? entry->principal : DTKV_ACCESS_NOBODY);
    entry->principal = self->who->number;
}

const char *dtkv_store_why (const dtkv_store_t *self)
{
    return self->why->bytes > 0 ? (const char *) self->why->data : NULL;
}

const dt_buffer_t *dtkv_store_refusal (const dtkv_store_t *self)
{
    return self->why;
}

void dtkv_store_forget_why (const dtkv_store_t *self)
{
    dt_buffer_clear (self->why);
}

void dtkv_store_set_why (const dtkv_store_t *self, const char *text)
{
    dt_buffer_clear (self->why);
    dt_buffer_append (self->why, text, strlen (text) + 1);
}

const dtkv_access_t *dtkv_store_own_access (const dtkv_store_t *self)
{
    return &self->access;
}

dtkv_rules_state_t dtkv_store_rules (dtkv_store_t *self)
{
    return (dtkv_rules_state_t){&self->access, &self->newer, &self->usual, dtkv_store_log_index (self),
                                self->tree.revivals * PROTOCOL_INDEX_LEAP};
}

void dtkv_store_guard_by (dtkv_store_t *self, const dtkv_access_t *newer)
{
    self->newer = newer;
}

const dtkv_access_t *dtkv_store_access (const dtkv_store_t *self)
{
    return self->newer ? self->newer : &self->access;
}

uint64_t dtkv_store_rules_index (const dtkv_store_t *self)
{
    return dtkv_since_rules_index (&self->access, dtkv_store_access (self), self->rules_index);
}

// --- writes --------------------------------------------------------------------------------------

// Put there by the group's leader, on behalf of nobody.
static int s_take_rules (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body)
{
    dtkv_context_t context = {
        .tree = &self->tree,
        .limits = &self->limits,
        .change = {entry->index, entry->wall_ms, DTKV_ACCESS_LOCAL},
        .body = body,
        .body_bytes_max = SIZE_MAX,
        .parents_left = self->limits.batch_items_max,
        .now_ms = self->cluster_time_ms,
        .sessions = &self->sessions,
    };
    int code = dtkv_rules_copy (&context, &self->access, entry->payload, entry->payload_bytes);
    msgpack_write_nil (body);
    return code;
}

int dtkv_store_write (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body)
{
    if (__builtin_expect (self->wrapped_write != NULL, 0)) {
        return self->wrapped_write (self, entry, body);
    }
    dtkv_request_t request;
    uint16_t operation = entry->operation;
    int code = dtkv_request_decode (&request, operation, entry->payload, entry->payload_bytes,
                                    &self->limits);
    if (!code && self->who) {
        const dtkv_permit_t permit = dtkv_store_permit (self, &self->access, self->who);
        code = dtkv_permit (&permit, operation, &request);
    }
    if (__builtin_expect (operation == PROTOCOL_TOPIC_SOURCE || operation == PROTOCOL_TOPIC_FINISH, 0) &&
        !code && self->agreed.has_level_11 && dtkv_feed_spans (&self->tree, &request)) {
        dtkv_context_t context = dtkv_store_context (self, entry, body);
        return dtkv_feed_open (&context, operation, (msgpack_slice_t){entry->payload, entry->payload_bytes}, &request);
    }
    if (!code && !dt_planted (DT_PLANTED_MOUNT_NOT_CHECKED)) {
        int elsewhere = dtkv_store_route (self, operation, &request, body);
        if (elsewhere) {
            if (elsewhere == DTKV_MOVED && dtkv_store_is_home_of (self, entry, &request)) {
                self->obstacle = RAFT_OBSTACLE_SESSION;
            }
            return elsewhere;
        }
    }
    code = code ? code : dtkv_store_admit (self, entry, &request);
    if (code) {
        msgpack_write_nil (body);
        return code;
    }
    dtkv_context_t context = dtkv_store_context (self, entry, body);
    bool needs_figures = false;
    if (__builtin_expect (self->tree.quotas->spans, 0) && self->agreed.has_level_11 &&
        !self->has_new_figures) {
        context.needs_figures = &needs_figures;
    }
    code = dtkv_run_write (&context, operation, &request);
    if (code == DTKV_OVER_QUOTA && needs_figures) {
        self->obstacle = RAFT_OBSTACLE_FIGURES;
    }
    if (code == DTKV_BATCH_TOO_LARGE) {
        dtkv_explain_full_reply (&context);
    }
    if (code != DTKV_SUCCESS && code != DTKV_SUCCESS_OVERWRITE && self->types.work > 0) {
        dtkv_types_discard (&self->types);
    }
    return code;
}

static __attribute__ ((noinline)) void s_report (const dtkv_store_t *self, const dt_entry_t *sent,
                                                 const dt_entry_t *entry,
                                                 const dtkv_outcome_t *outcome,
                                                 msgpack_slice_t reply, bool may_be_act)
{
    const session_applied_t applied = {
        .entry = entry,
        .key = sent->proven ? sent->principal : DTKV_ACCESS_NOBODY,
        .index = self->applied_index,
        .log_index = dtkv_store_log_index (self),
        .group_id = self->tree.group_id,
        .outcome = outcome,
        .reply = reply,
        .access = &self->access,
        .who = self->who,
        .closing = &self->closing,
        .limits = &self->limits,
    };
    if (may_be_act) {
        dtkv_store_tell_act (self, &applied);
    }
    if (self->tree.audit) {
        dtkv_audit_tell_applied (self->tree.audit, &applied);
    }
}

// Rules out most entries without a look at their payload. An operation that needs only the right to
// write is administrative only if it fails, or if it changes rules or quotas.
static bool s_may_be_act (const dtkv_store_t *self, uint16_t operation, int code)
{
    bool usual = protocol_rows[operation % PROTOCOL_ROWS].right == PROTOCOL_RIGHT_WRITE;
    return !usual || (code != DTKV_SUCCESS && code != DTKV_SUCCESS_OVERWRITE) ||
           self->access.built_from != self->tree.access_changes ||
           self->tree.quotas->built_from != self->tree.quota_changes;
}

// An operation that no client can send.
static int s_apply_internal (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body)
{
    if (self->wrapped_write) {
        return self->wrapped_write (self, entry, body);
    }
    if (entry->operation == DTKV_RULES_COPY) {
        return s_take_rules (self, entry, body);
    }
    int code = 0;
    return DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->apply, self, entry, body, &code)
               ? code
               : dtkv_answer_nil (body, DTKV_CLIENT_REQ_ERROR);
}

// Advance the index and the time. Returns the entry with the store's own index and principal.
static const dt_entry_t *s_begin (dtkv_store_t *self, const dt_entry_t *entry, dt_entry_t *resolved)
{
    self->obstacle = RAFT_OBSTACLE_NONE;
    dt_buffer_clear (self->why);
    if (__builtin_expect (self->restored_ms > 0, 0)) {
        dtkv_store_leap (self, entry);
    }
    if (__builtin_expect (entry->operation == PROTOCOL_GROUP_REVIVE, 0) &&
        entry->type == DT_ENTRY_CONFIG) {
        dtkv_store_revive (self, entry);
    }
    bool local = entry->proven && entry->principal == DTKV_ACCESS_LOCAL;
    if (__builtin_expect (self->access.in_force || local || self->tree.index_offset, 0)) {
        *resolved = *entry;
        resolved->index += self->tree.index_offset;
        if (self->access.in_force || local) {
            s_resolve (self, resolved);
        }
        entry = resolved;
    }
    dt_assert (entry->index > self->applied_index);
    self->applied_index = entry->index;
    if (entry->cluster_time_ms > self->cluster_time_ms) {
        self->cluster_time_ms = entry->cluster_time_ms;
    }
    return entry;
}

// An entry that is not a command.
static void s_pass (dtkv_store_t *self, const dt_entry_t *entry)
{
    // A CONFIG entry may raise the feature level, and a NOOP entry is the first one after a restore.
    self->tree.needs_review = entry->type == DT_ENTRY_CONFIG || entry->type == DT_ENTRY_NOOP;
    // Nothing expires during a freeze, because that could change the subtree after its last page.
    if (entry->type == DT_ENTRY_CLOCK && !dtkv_migration_is_frozen (self->tree.migration)) {
        const dtkv_change_t change = {entry->index, entry->wall_ms, entry->principal};
        dtkv_timers_fire_due (&self->tree, entry, self->cluster_time_ms);
        dtkv_expire (&self->tree, &self->sessions, &change, self->cluster_time_ms,
                     dtkv_store_types (self));
        DTKV_CALL (DTKV_ENTRY_ORDER, expire, self, entry);
    }
}

static void s_carry_out (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body,
                         dtkv_outcome_t *outcome)
{
    *outcome = (dtkv_outcome_t){.code = DTKV_SUCCESS, .index = entry->index};
    if (entry->type != DT_ENTRY_COMMAND) {
        s_pass (self, entry);
        msgpack_write_nil (body);
    } else if (entry->operation >= PROTOCOL_ROWS) {
        outcome->code = s_apply_internal (self, entry, body);
        outcome->index = self->applied_index;
    } else if (protocol_is_of_sessions (entry->operation)) {
        outcome->code = dtkv_store_apply_session (self, entry, body);
    } else if (entry->session_id) {
        dtkv_store_write_once (self, entry, body, outcome);
    } else {
        outcome->code = dtkv_store_write (self, entry, body);
    }
    if (__builtin_expect (self->types.work > 0, 0)) {
        dtkv_types_settle (&self->types,
                           &(dtkv_change_t){entry->index, entry->wall_ms, entry->principal});
    }
}

// A request that has met an obstacle comes again, and is recorded then.
static bool s_comes_again (const dtkv_store_t *self)
{
    return self->obstacle != RAFT_OBSTACLE_NONE && self->obstacle != RAFT_OBSTACLE_SESSION;
}

int dtkv_store_apply_entry (dtkv_store_t *self, const dt_entry_t *sent, dt_buffer_t *body,
                            dtkv_outcome_t *outcome)
{
    const size_t start = body->bytes;
    dt_entry_t resolved;
    const dt_entry_t *entry = s_begin (self, sent, &resolved);
    if (self->history.bytes_max) {
        dtkv_store_pace_history (self, entry);
    }
    s_carry_out (self, entry, body, outcome);
    if (__builtin_expect (self->tree.skips_to > 0, 0)) {
        dtkv_store_skip (self, self->applied_index, self->tree.skips_to);
        self->tree.skips_to = 0;
    }
    self->applied_index = sent->index + self->tree.index_offset; // The entry may have raised it.
    DTKV_CALL_HOT (end_entry, self, entry);
    const bool may_be_act = s_may_be_act (self, entry->operation, outcome->code);
    if (__builtin_expect (may_be_act || self->tree.audit, 0) && !s_comes_again (self)) {
        s_report (self, sent, entry, outcome,
                  (msgpack_slice_t){body->data + start, body->bytes - start}, may_be_act);
    }
    if (__builtin_expect (self->tree.remains != NULL, 0)) {
        dtkv_temporaries_purge_earliest (&self->tree.temporaries);
    }
    if (__builtin_expect (self->history.focus || dtkv_teams_exist (self->tree.teams), 0)) {
        dtkv_store_note_writer (self, entry);
    }
    self->who = NULL;
    if (__builtin_expect (dtkv_store_will_review (self), 0)) {
        dtkv_store_review (self, entry);
    }
    self->tree.needs_review = false;
    dtkv_store_renew_access (self);
    if (entry->wall_ms != self->setbacks.wall_ms) {
        dtkv_setbacks_observe (&self->setbacks, self->applied_index, entry->wall_ms);
    }
    if (self->history.bytes_max) {
        dtkv_store_finish_history (self, entry);
    }
    if (self->tree.teams && (self->access.rules || dtkv_teams_exist (self->tree.teams))) {
        dtkv_teams_finish (self->tree.teams, (dtkv_dated_t){self->applied_index, entry->wall_ms},
                           &self->switches);
    }
    DTKV_CALL_HOT (after_entry, self);
    return entry->operation == PROTOCOL_TRANSACTION
               ? dtkv_store_expect_page (self, body, outcome->code)
               : outcome->code;
}

static __attribute__ ((noinline)) int s_offer (dtkv_store_t *self, const dt_entry_t *entry,
                                               dt_buffer_t *body, dtkv_outcome_t *outcome)
{
    return DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->wrap, self, entry, body, outcome)
               ? outcome->code
               : dtkv_store_apply_entry (self, entry, body, outcome);
}

int dtkv_store_apply (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body,
                      dtkv_outcome_t *outcome)
{
    return __builtin_expect (entry->operation >= PROTOCOL_ROWS, 0) && entry->type == DT_ENTRY_COMMAND
               ? s_offer (self, entry, body, outcome)
               : dtkv_store_apply_entry (self, entry, body, outcome);
}

void dtkv_store_skip (dtkv_store_t *self, uint64_t last, uint64_t next)
{
    dt_assert (next > last);
    dtkv_switches_skip (&self->switches, (dtkv_skip_t){last, next});
    if (dtkv_teams_exist (self->tree.teams)) {
        dtkv_switches_skip (&self->tree.teams->switches, (dtkv_skip_t){last, next});
    }
    DTKV_CALL (DTKV_ENTRY_ORDER, hooks->skip, &self->tree, last, next);
    self->tree.index_offset += next - last;
    self->tree.migration->is_used |= self->agreed.has_level_13; // That saves the offset.
}

void dtkv_store_foresee (const dtkv_store_t *self, const dt_coming_t *coming, size_t count)
{
    uint32_t hashes[FORESEEN_MAX];
    size_t paths = 0;
    count = count < FORESEEN_MAX ? count : FORESEEN_MAX;
    for (size_t i = 0; i < count; i++) {
        // Most bodies begin with the path.
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, coming[i].payload, coming[i].payload_bytes);
        msgpack_cursor_array (&cursor);
        bool begins = coming[i].operation != DTKV_CROSS && msgpack_cursor_has_bytes (&cursor);
        msgpack_slice_t path = begins ? msgpack_cursor_bytes (&cursor) : (msgpack_slice_t){0};
        if (path.bytes) {
            hashes[paths++] = dtkv_tree_hash (&self->tree, path.data, path.bytes);
        }
    }
    if (paths > 0) {
        dtkv_tree_foresee (&self->tree, hashes, paths);
    }
}

uint64_t dtkv_store_applied_index (const dtkv_store_t *self)
{
    return self->applied_index;
}

uint64_t dtkv_store_log_index (const dtkv_store_t *self)
{
    return self->applied_index - self->tree.index_offset;
}

void dtkv_store_set_pacer (dtkv_store_t *self, struct raft_pacer *pacer)
{
    self->tree.pacer = pacer;
    if (self->tree.audit) {
        self->tree.audit->pacer = pacer;
    }
}

void dtkv_store_tell_sender (dtkv_store_t *self, uint64_t client_id)
{
    self->sender = client_id;
}

uint64_t dtkv_store_cluster_time_ms (const dtkv_store_t *self)
{
    return self->cluster_time_ms;
}

uint64_t dtkv_store_due_ms (const dtkv_store_t *self)
{
    const dtkv_migration_t *migration = self->tree.migration;
    if (dtkv_migration_is_frozen (migration)) {
        return migration->departure.thaw_ms;
    }
    uint64_t due_ms =
        dtkv_most (dtkv_expire_due_ms (&self->tree, &self->sessions), self->tree.expiry_retry_ms);
    DTKV_CALL (DTKV_ENTRY_ORDER, next_deadline, self, &due_ms);
    return due_ms;
}

uint64_t dtkv_store_wall_due_ms (const dtkv_store_t *self)
{
    return dtkv_migration_is_frozen (self->tree.migration)
               ? UINT64_MAX
               : dtkv_temporaries_wall_due_ms (&self->tree.temporaries);
}

void dtkv_store_tell_wall_time (dtkv_store_t *self, uint64_t wall_ms)
{
    self->read_wall_ms = wall_ms;
}

uint64_t dtkv_store_nodes (const dtkv_store_t *self)
{
    return self->tree.root->descendants;
}

const dtkv_history_t *dtkv_store_history (const dtkv_store_t *self)
{
    return &self->history;
}

const dtkv_tree_t *dtkv_store_tree (const dtkv_store_t *self)
{
    return &self->tree;
}

const dtkv_switches_t *dtkv_store_switches (const dtkv_store_t *self)
{
    return &self->switches;
}

const dtkv_sessions_t *dtkv_store_session_table (const dtkv_store_t *self)
{
    return &self->sessions;
}

void dtkv_store_retire (dtkv_store_t *self, dtkv_store_t **old_p)
{
    dtkv_sweep_adopt (&self->tree, &(*old_p)->tree);
    dtkv_store_destroy (old_p);
}

bool dtkv_store_sweep (dtkv_store_t *self)
{
    enum { SLICE_NODES = 1024, SLICE_EVENTS = 256 }; // Either takes about half a millisecond.
    if (!self->tree.remains) {
        return false;
    }
    bool more = true;
    if (self->history.backlog.count > 0) { // Watches wait for this.
        (void) dtkv_history_catch_up (&self->history, SLICE_EVENTS);
        dtkv_history_trim (&self->history);
    } else {
        more = dtkv_sweep (&self->tree, SLICE_NODES);
    }
    // glibc merges small free blocks only at the next large allocation, and then all of them at once.
    // After a million keys that takes 200 ms, so each slice makes such an allocation.
    void *volatile large = dt_malloc (4096);
    free (large);
    return more;
}

uint64_t dtkv_store_bytes (const dtkv_store_t *self)
{
    return self->tree.root->below_bytes;
}

uint32_t dtkv_store_sessions (const dtkv_store_t *self)
{
    return self->sessions.count;
}

const dtkv_limits_t *dtkv_store_limits (const dtkv_store_t *self)
{
    return &self->limits;
}

void dtkv_store_check (const dtkv_store_t *self)
{
    dtkv_tree_check (&self->tree);
    dtkv_sessions_check (&self->sessions);
    DTKV_CALL (DTKV_ENTRY_ORDER, check, self);
    dt_assert ((self->snapshot != NULL) == (self->tree.capture != NULL));
    dt_assert ((self->snapshot != NULL) == self->sessions.snapshot);
    dtkv_history_check (&self->history);
    dtkv_teams_check (self->tree.teams);
    dt_assert (dtkv_store_digest (self) == dtkv_store_digest_recompute (self));
}
