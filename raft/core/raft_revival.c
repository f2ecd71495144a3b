// Revival: one replica takes over a group that has lost its quorum (docs/design/backups.md).
//
// The high bits of a term count the revivals (raft_types.h). A replica never handles a message of an
// earlier revival, so the lost nodes cannot depose the revived group, however high their terms are.
// It follows a later revival only if its log is empty or it was invited, because it may have
// committed entries that the revived group lacks.
//
// All that must survive a crash is in the hard state. With `base` the lowest term of a revival:
//
//     term base, and a log                          superseded: the replica has been left out
//     term base + 1, own vote, and an earlier log   the source, which has yet to write its entry
//
// That entry is a configuration in which the source is the only voter. The invited replicas are its
// observers, and those that voted before are promoted when they have caught up (raft_succession.c).

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

#define INVITATION_NS INT64_C (60000000000)

// Version 0.3.0 knows no revivals. It retires when a configuration this late has left it out.
#define LATEST_CONFIG_INDEX (UINT64_C (1) << 52)

static raft_term_t s_base (uint64_t revival)
{
    return revival << RAFT_REVIVAL_SHIFT;
}

static uint64_t s_own (const raft_core_t *self)
{
    return raft_term_revival (self->hard_state.term);
}

bool raft_revival_is_pending (const raft_core_t *self)
{
    return raft_term_revival (raft_log_last_term (self->log)) < s_own (self);
}

static bool s_is_busy (const raft_core_t *self)
{
    return self->disk_full || self->install.index > 0 || self->stopping ||
           self->durable != raft_log_last (self->log) || raft_lease_disk_stalls (self);
}

void raft_core_survivor (const raft_core_t *self, raft_survivor_t *survivor)
{
    const bool is_superseded = self->revival.is_superseded;
    *survivor = (raft_survivor_t){
        .node = self->options.node_id,
        .flags = (self->ready ? RAFT_SURVIVOR_SERVES : 0) |
                 (self->repair_until > 0 ? RAFT_SURVIVOR_REPAIRING : 0) |
                 (self->astray.at > 0 ? RAFT_SURVIVOR_ASTRAY : 0) |
                 (raft_retire_is_left (self) && !is_superseded ? RAFT_SURVIVOR_RETIRED : 0) |
                 (is_superseded ? RAFT_SURVIVOR_SUPERSEDED : 0) |
                 (s_is_busy (self) ? RAFT_SURVIVOR_BUSY : 0) |
                 (self->role == RAFT_FAILED ? RAFT_SURVIVOR_FAILED : 0),
        .directory_id = self->options.directory_id,
        .term = self->hard_state.term,
        .leader = self->leader,
        .commit = self->commit,
        .last = raft_log_last (self->log),
        .last_term = raft_log_last_term (self->log),
        .index_offset = self->reads.index_offset,
    };
    (void) raft_log_term (self->log, self->commit, &survivor->commit_term);
    survivor->runs_count =
        raft_log_runs (self->log, self->commit, survivor->last, survivor->runs, RAFT_TERM_RUNS_MAX);
    if (self->configs) {
        survivor->config = *raft_core_config_now (self);
    }
}

// A notice has the term 0. It reveals nothing that must be durable, and every version accepts it.
static void s_notify (raft_core_t *self, raft_node_id_t to, uint64_t revival,
                      raft_effects_t *effects)
{
    raft_message_t *message = raft_message_new (RAFT_MESSAGE_GONE);
    message->from = self->options.node_id;
    message->to = to;
    message->gone = (raft_gone_t){LATEST_CONFIG_INDEX, revival};
    raft_effects_add (effects, RAFT_EFFECT_SEND)->message = message;
}

static void s_say_superseded (raft_core_t *self)
{
    raft_trace (self, DT_LOG_WARN,
                "the group was revived without this replica, which serves nothing any more. Its "
                "files are kept and may have lost writes. Remove it with dtctl group rm %u --on %u",
                self->options.group_id, self->options.node_id);
}

static bool s_is_unchanged (const raft_core_t *self, const raft_revival_step_t *step)
{
    return self->commit == step->commit && raft_log_last (self->log) == step->last &&
           raft_log_last_term (self->log) == step->last_term;
}

static bool s_is_invited (const raft_core_t *self, uint64_t revival)
{
    const raft_revival_step_t *step = &self->revival.step;
    return step->kind == RAFT_REVIVAL_INVITE && step->revival == revival &&
           self->now_ns < self->revival.invited_until_ns && s_is_unchanged (self, step);
}

static void s_supersede (raft_core_t *self, uint64_t revival, raft_effects_t *effects)
{
    if (revival <= s_own (self) || revival > RAFT_REVIVALS_MAX || s_is_invited (self, revival) ||
        dt_planted (DT_PLANTED_REVIVED_TAKES_OLD)) {
        return;
    }
    raft_election_follow (self, s_base (revival), 0, effects);
    self->retired = true;
    if (raft_log_last (self->log) == 0) {
        return; // It has nothing that could differ from the revived group.
    }
    self->revival.is_superseded = true;
    raft_read_fail (self, 0, DT_ERR_NOT_LEADER, effects);
    s_say_superseded (self);
    const raft_config_t *config = raft_core_config_now (self);
    for (uint32_t i = 0; config && i < config->nodes_count; i++) {
        if (config->nodes[i].id != self->options.node_id) {
            s_notify (self, config->nodes[i].id, revival, effects);
        }
    }
}

// Whether a message of a later revival makes this replica a part of it.
static bool s_may_enter (const raft_core_t *self, const raft_message_t *message)
{
    const uint64_t revival = raft_term_revival (message->term);
    const bool is_append = message->kind == RAFT_MESSAGE_APPEND;
    if (revival > RAFT_REVIVALS_MAX || message->term == s_base (revival) ||
        message->term - s_base (revival) > RAFT_TERM_LEAP_MAX || message->stranger) {
        return false;
    }
    if (raft_log_last (self->log) == 0 || dt_planted (DT_PLANTED_REVIVED_TAKES_OLD)) {
        return is_append || message->kind == RAFT_MESSAGE_VOTE;
    }
    return is_append && s_is_invited (self, revival) && message->from == self->revival.step.source;
}

bool raft_revival_hear (raft_core_t *self, const raft_message_t *message, raft_effects_t *effects)
{
    const uint64_t revival = raft_term_revival (message->term);
    const bool is_gone = message->kind == RAFT_MESSAGE_GONE;
    if (is_gone && message->gone.revival != 0) {
        if (!message->stranger) {
            s_supersede (self, message->gone.revival, effects);
        }
        return false;
    }
    if (revival < s_own (self)) {
        // A replica with an earlier log cannot tell whether the source has gone through with it.
        if (!is_gone && (self->revival.is_superseded || !raft_revival_is_pending (self))) {
            s_notify (self, message->from, s_own (self), effects);
        }
        return false;
    }
    if (revival > s_own (self) && s_may_enter (self, message)) {
        self->revival.is_superseded = false;
        raft_election_follow (self, message->term, 0, effects);
    }
    return !self->revival.is_superseded;
}

static void s_campaign (raft_core_t *self, uint64_t revival, raft_effects_t *effects)
{
    self->revival.is_superseded = false;
    self->retired = false;
    self->hard_state.term = s_base (revival);
    raft_election_campaign (self, effects);
}

bool raft_revival_start (raft_core_t *self, raft_effects_t *effects)
{
    if (!raft_revival_is_pending (self) || raft_log_last (self->log) == 0 || !self->configs) {
        return false;
    }
    const raft_term_t base = s_base (s_own (self));
    if (self->hard_state.term == base) {
        self->revival.is_superseded = true;
        self->retired = true;
        s_say_superseded (self);
        return true;
    }
    // A damaged log may have had the entry and more, so writing it again could split the group.
    if (self->hard_state.term != base + 1 || self->hard_state.vote != self->options.node_id ||
        self->repair_until > 0) {
        return false;
    }
    raft_trace (self, DT_LOG_WARN, "finishing a revival that a restart has interrupted");
    s_campaign (self, s_own (self), effects);
    return true;
}

// This node, as the latest configuration that has it describes it.
static raft_node_info_t s_myself (const raft_core_t *self)
{
    const raft_node_id_t id = self->options.node_id;
    const raft_config_at_t *at = raft_config_stack_latest (self->configs);
    while (!raft_config_node (&at->config, id) &&
           at->index > raft_config_stack_floor (self->configs)) {
        at = raft_config_stack_at (self->configs, at->index - 1);
    }
    const raft_node_info_t *known = raft_config_node (&at->config, id);
    raft_node_info_t node = known ? *known : (raft_node_info_t){.id = id};
    node.directory_id = self->options.directory_id;
    node.succeeds = 0;
    return node;
}

void raft_revival_begin (raft_core_t *self, raft_effects_t *effects)
{
    dt_assert (self->role == RAFT_LEADER);
    const raft_node_info_t myself = s_myself (self);
    const raft_config_t *before = raft_core_config_now (self);
    const raft_node_list_t *invited = &self->revival.step.invited;
    raft_config_t *config = dt_zalloc (1, sizeof *config);
    config->settings = before->settings;
    config->level = before->level;
    raft_config_raise (config, DT_LEVEL_REVIVAL);
    (void) raft_node_list_add (&config->voters, myself.id);
    (void) raft_config_describe (config, &myself);
    for (uint32_t i = 0; i < before->nodes_count; i++) {
        raft_node_info_t node = before->nodes[i];
        node.succeeds = raft_config_is_voter (before, node.id) ? node.id : 0;
        const bool stays =
            raft_node_list_has (invited, node.id) || dt_planted (DT_PLANTED_REVIVED_TAKES_OLD);
        if (node.id != myself.id && stays && raft_config_describe (config, &node)) {
            (void) raft_node_list_add (&config->observers, node.id);
        }
    }
    raft_trace (self, DT_LOG_WARN, "revival %lu: the group goes on from this node's entry %lu",
                s_own (self), raft_log_last (self->log));
    if (self->repair_until > 0) { // Nobody is left who could give back what the log has lost.
        self->repair_until = 0;
        raft_effects_add (effects, RAFT_EFFECT_REPAIRED);
    }
    raft_propose_revival (self, config, effects);
    raft_peers_begin (self);
    free (config);
}

// Why an invitation or the lead is refused; NULL if it is not.
static const char *s_objection (const raft_core_t *self, const raft_revival_step_t *step)
{
    if (step->revival <= s_own (self) || step->revival > RAFT_REVIVALS_MAX) {
        return "the replica is already a part of this revival or of a later one";
    }
    if (self->leader != 0 && raft_term_revival (self->hard_state.term) + 1 == step->revival) {
        return "the group has a leader again";
    }
    if (!s_is_unchanged (self, step)) {
        return "the replica's log has changed";
    }
    if (step->kind == RAFT_REVIVAL_LEAD &&
        (step->last == 0 || !self->configs || self->astray.at > 0 || s_is_busy (self))) {
        return "the replica cannot lead now";
    }
    return NULL;
}

// The source of an earlier invitation may have gone through with it, even long ago. If another source
// took the same number, the two would write different entries with the same index and term.
static bool s_is_taken (const raft_core_t *self, const raft_revival_step_t *step)
{
    const raft_revival_step_t *held = &self->revival.step;
    return step->revival < held->revival ||
           (step->revival == held->revival && step->source != held->source);
}

void raft_revival_step (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    const raft_revival_step_t *step = event->revive.step;
    const bool supersedes = step->kind == RAFT_REVIVAL_SUPERSEDE;
    const char *why = self->role == RAFT_FAILED ? "the replica has failed"
                      : supersedes              ? NULL
                                                : s_objection (self, step);
    int rc = why ? DT_ERR_CHANGE_BUSY : 0;
    if (!why && !supersedes && s_is_taken (self, step)) {
        rc = DT_ERR_BAD_CHANGE;
        why = "another replica may have begun a revival with this number";
    }
    raft_effect_t *answer = raft_effects_add (effects, RAFT_EFFECT_CONFIG_ANSWER);
    answer->config_answer.request = event->revive.request;
    answer->config_answer.rc = rc;
    answer->config_answer.why = why;
    if (why) {
        return;
    }
    if (supersedes) {
        s_supersede (self, step->revival, effects);
        return;
    }
    self->revival.step = *step;
    self->revival.invited_until_ns = self->now_ns + INVITATION_NS;
    if (step->kind == RAFT_REVIVAL_LEAD) {
        raft_election_follow (self, self->hard_state.term, 0, effects);
        s_campaign (self, step->revival, effects);
    }
}
