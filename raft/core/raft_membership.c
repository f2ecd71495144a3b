// Who belongs to the group: changes in two steps, in force from their append on [RAFT-24 to 29].
//
//     plain C --(PREPARE)--> joint C,N --(COMMIT, or by itself)--> plain N
//                                    \--(ABORT)--> plain C
//
// A change that leaves the voters as they are takes one step, one of the settings too. At most one
// configuration is not committed at any time, and none is appended before the leader has committed
// an entry of its term.

#include <string.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

// A leader that just began waits this long for all members to show their directories, so that one
// entry can note them all. In a new group that entry also sets the level, so clients wait for it.
enum { DIRECTORIES_AFTER_TIMEOUTS = 2 };

static const raft_config_at_t *s_latest (const raft_core_t *self)
{
    return raft_config_stack_latest (self->configs);
}

// --- what is in force ----------------------------------------------------------------------------

group_settings_t raft_membership_settings (const raft_core_t *self)
{
    const group_settings_t none = {0};
    return group_settings_in_force (self->configs ? &s_latest (self)->config.settings : &none,
                                    &self->options.presets);
}

static void s_tell (raft_core_t *self, raft_effects_t *effects)
{
    const raft_config_at_t *latest = s_latest (self);
    self->settings = raft_membership_settings (self);
    raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_CONFIG);
    effect->config.index = latest->index;
    effect->config.config = dt_memdup (&latest->config, sizeof latest->config);
    self->told_config = latest->index;
    self->told_any_config = true;
}

void raft_membership_foreign (raft_core_t *self, raft_effects_t *effects)
{
    raft_core_fail (self, DT_ERR_FOREIGN,
                    "the group knows this node by another data directory: start it with that one; "
                    "if that directory is lost, replace this node with one that has a new id",
                    effects);
}

// Another configuration is in force.
static void s_changed (raft_core_t *self, raft_effects_t *effects)
{
    s_tell (self, effects);
    if (self->role == RAFT_LEADER) {
        raft_peers_adjust (self);
        return;
    }
    raft_replica_note_config (self);
    const raft_node_info_t *me = raft_config_node (&s_latest (self)->config, self->options.node_id);
    if (me && me->directory_id != 0 && self->options.directory_id != 0 &&
        me->directory_id != self->options.directory_id) {
        raft_membership_foreign (self, effects);
    }
}

void raft_membership_push (raft_core_t *self, raft_index_t index, const raft_config_t *config,
                           raft_effects_t *effects)
{
    if (self->configs) {
        raft_config_stack_push (self->configs, index, config);
    } else {
        self->configs = raft_config_stack_new (index, config);
    }
    self->bootstrap_due = false;
    self->gone.count = 0; // A node that had let the group go may be returning.
    raft_trace (self, DT_LOG_INFO, "config index=%lu voters=%u observers=%u next_voters=%u", index,
                config->voters.count, config->observers.count, config->next_voters.count);
    s_changed (self, effects);
}

void raft_membership_truncate (raft_core_t *self, raft_index_t from, raft_effects_t *effects)
{
    if (!self->configs || s_latest (self)->index < from ||
        dt_planted (DT_PLANTED_CONFIG_NOT_ROLLED_BACK)) {
        return;
    }
    if (raft_config_stack_floor (self->configs) >= from) {
        raft_config_stack_destroy (&self->configs); // a joiner's first one: known no more
        return;
    }
    raft_config_stack_truncate (self->configs, from);
    self->bootstrap_due = s_latest (self)->index == 0;
    raft_trace (self, DT_LOG_INFO, "config rolled back to index=%lu", s_latest (self)->index);
    s_changed (self, effects);
}

// --- changes -------------------------------------------------------------------------------------

static void s_answer (void *request, int rc, raft_index_t index, const char *why,
                      raft_effects_t *effects)
{
    raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_CONFIG_ANSWER);
    effect->config_answer.request = request;
    effect->config_answer.rc = rc;
    effect->config_answer.index = rc == 0 ? index : 0;
    effect->config_answer.why = rc == 0 ? NULL : why;
}

void raft_membership_abandon (raft_core_t *self, int rc, raft_effects_t *effects)
{
    if (self->change.waits) {
        s_answer (self->change.request, rc, 0, "the leader changed before the change was committed",
                  effects);
    }
    self->change = (raft_change_wait_t){0};
}

// 0, or why no configuration may be appended now [RAFT-25].
static int s_may_change (const raft_core_t *self, const char **why)
{
    if (self->role == RAFT_FAILED) {
        *why = "the disk failed";
        return self->failed_rc;
    }
    if (self->stopping) {
        *why = "stopping";
        return DT_ERR_STOPPING;
    }
    if (self->role != RAFT_LEADER) {
        *why = "not leader";
        return DT_ERR_NOT_LEADER;
    }
    if (!self->ready || self->transfer.to != 0) {
        *why = "the leader was just elected, or is transferring leadership; try again";
        return DT_ERR_NOT_READY;
    }
    if (s_latest (self)->index > self->commit || self->change.waits) {
        *why = "the last configuration is not committed yet";
        return DT_ERR_CHANGE_BUSY;
    }
    return 0;
}

static bool s_is_live (raft_core_t *self, raft_node_id_t id)
{
    raft_peer_t *peer = raft_peers_find (self, id);
    return id == self->options.node_id ||
           (peer && !peer->repairing && raft_peer_is_active (self, peer));
}

bool raft_membership_lives (raft_core_t *self, const raft_node_list_t *voters)
{
    uint32_t live = 0;
    for (uint32_t i = 0; i < voters->count; i++) {
        live += s_is_live (self, voters->ids[i]);
    }
    return live > voters->count / 2;
}

bool raft_membership_is_caught_up (raft_core_t *self, raft_node_id_t id)
{
    raft_peer_t *peer = raft_peers_find (self, id);
    // However short the log is, a snapshot may take long to load, or fail to.
    const bool needs_snapshot = peer && peer->match + 1 < raft_log_first (self->log);
    return id == self->options.node_id ||
           (peer && s_is_live (self, id) && !needs_snapshot &&
            peer->match + self->options.catch_up_entries >= raft_log_last (self->log));
}

// 0, or why a target is refused, whatever the state of its nodes.
static int s_judge_target (const raft_core_t *self, const raft_config_t *target, const char **why)
{
    if (raft_config_is_joint (&s_latest (self)->config)) {
        *why = "a change is under way: commit or abort it first";
        return DT_ERR_CHANGE_BUSY;
    }
    if (raft_config_validate (target) != 0 || raft_config_is_joint (target)) {
        *why = "the requested configuration is invalid, or is a joint configuration";
        return DT_ERR_BAD_CHANGE;
    }
    return 0;
}

// 0, or why its voters are: what is merely unwise can be forced.
static int s_judge_voters (raft_core_t *self, const raft_change_t *change, const char **why)
{
    const raft_config_t *target = change->target;
    const raft_config_t *now = &s_latest (self)->config;
    for (uint32_t i = 0; !change->force && i < target->voters.count; i++) {
        raft_node_id_t id = target->voters.ids[i];
        if (raft_node_list_has (&now->voters, id)) {
            continue;
        }
        if (!raft_node_list_has (&now->observers, id)) {
            *why = "a new voter has to be an observer first, so that it can catch up";
            return DT_ERR_NOT_CAUGHT_UP;
        }
        if (!raft_membership_is_caught_up (self, id) ||
            (change->needs_ready && id != self->options.node_id &&
             !raft_succession_is_ready (self, id))) {
            *why = "an observer that is to become a voter has not caught up yet";
            return DT_ERR_NOT_CAUGHT_UP;
        }
    }
    if (change->force || raft_membership_lives (self, &target->voters)) {
        return 0;
    }
    // A distant or busy voter may not have answered a new leader yet.
    if (self->now_ns - self->lead.since_ns < raft_core_promise_ns (self)) {
        *why = "the new leader has not heard from a majority of the new voters yet; try again";
        return DT_ERR_NOT_READY;
    }
    *why = "a majority of the new voters is not reachable";
    return DT_ERR_NO_QUORUM;
}

// The target says where its nodes are; the rest of what is known of them is known here only.
static bool s_describe (raft_config_t *config, const raft_config_t *target)
{
    for (uint32_t i = 0; i < target->nodes_count; i++) {
        const raft_node_info_t *place = &target->nodes[i];
        const raft_node_info_t *known = raft_config_node (config, place->id);
        raft_node_info_t node = known ? *known : (raft_node_info_t){.id = place->id};
        memcpy (node.peer, place->peer, sizeof node.peer);
        memcpy (node.service, place->service, sizeof node.service);
        if (!raft_config_describe (config, &node)) {
            return false;
        }
    }
    raft_config_forget_strangers (config);
    return true;
}

// A node that was started alone appears in no configuration until it gets an address. Its
// directory is recorded in the same entry, or an old group would look like a new one and raise its
// level by itself (raft_level_is_founding).
static void s_note_own_directory (const raft_core_t *self, raft_config_t *next)
{
    for (uint32_t i = 0; s_latest (self)->config.nodes_count == 0 && i < next->nodes_count; i++) {
        if (next->nodes[i].id == self->options.node_id) {
            next->nodes[i].directory_id = self->options.directory_id;
        }
    }
}

// Whether a target was made from another configuration than the one in force: it would undo what
// came in between. One that is reached already does no harm.
static bool s_is_outdated (const raft_core_t *self, const raft_change_t *change)
{
    const raft_config_at_t *latest = s_latest (self);
    const raft_config_t *target = change->target;
    if (change->made_from == 0 || change->made_from == latest->index) {
        return false;
    }
    raft_config_t same = latest->config;
    same.observers = target->observers;
    return !raft_node_list_equal (&same.voters, &target->voters) || !s_describe (&same, target) ||
           !raft_config_equal (&same, &latest->config);
}

static void s_append_change (raft_core_t *self, const raft_config_t *config, void *request,
                             bool through, raft_effects_t *effects)
{
    self->change = (raft_change_wait_t){.request = request, .waits = true, .through = through};
    self->change.index = raft_propose_config (self, config, effects);
}

static void s_prepare (raft_core_t *self, void *request, const raft_change_t *change,
                       raft_effects_t *effects)
{
    const raft_config_t *now = &s_latest (self)->config;
    const raft_config_t *target = change->target;
    const char *why = "the configuration has changed since it was read";
    int rc =
        s_is_outdated (self, change) ? DT_ERR_CHANGE_BUSY : s_judge_target (self, target, &why);
    raft_config_t next = *now;
    bool waits = rc == 0 && change->patient && change->auto_commit && !change->force &&
                 raft_succession_begin (self, target, &next);
    rc = rc != 0 || waits ? rc : s_judge_voters (self, change, &why);
    if (rc != 0) {
        s_answer (request, rc, 0, why, effects);
        return;
    }
    bool one_step = waits || raft_node_list_equal (&now->voters, &target->voters);
    if (one_step) {
        next.observers = waits ? next.observers : target->observers;
    } else {
        next.next_voters = target->voters;
        next.next_observers = target->observers;
        next.auto_commit = change->auto_commit;
    }
    if (dt_planted (DT_PLANTED_SETTINGS_DROPPED)) {
        next.settings = target->settings;
    }
    raft_succession_release (now, &next);
    bool fits = s_describe (&next, target);
    s_note_own_directory (self, &next);
    if (fits && change->succeeds != 0) {
        raft_succession_plan (self, change, &next);
    }
    if (!fits) {
        s_answer (request, DT_ERR_BAD_CHANGE, 0, "the group would have too many nodes", effects);
    } else if (raft_config_equal (&next, now)) {
        s_answer (request, 0, s_latest (self)->index, NULL, effects);
    } else {
        s_append_change (self, &next, request, !one_step && change->auto_commit, effects);
    }
}

static void s_set (raft_core_t *self, void *request, const raft_change_t *change,
                   raft_effects_t *effects)
{
    const raft_config_at_t *latest = s_latest (self);
    if (raft_config_is_joint (&latest->config)) {
        s_answer (request, DT_ERR_CHANGE_BUSY, 0,
                  "a membership change is under way: commit or abort it first", effects);
        return;
    }
    raft_node_id_t node;
    int rc = raft_core_judge_level (self, change->level, &node);
    if (rc != 0) {
        s_answer (request, rc, 0,
                  "a member may run an older version that does not support this setting", effects);
        return;
    }
    raft_config_t next = latest->config;
    group_settings_change (&next.settings, &change->settings);
    raft_config_raise_at (&next, change->level, &self->options.presets);
    if (raft_config_equal (&next, &latest->config)) {
        s_answer (request, 0, latest->index, NULL, effects);
    } else {
        s_append_change (self, &next, request, false, effects);
    }
}

// The plain configuration a joint one ends in.
static raft_config_t s_half (const raft_config_t *joint, bool next)
{
    raft_config_t half = *joint;
    if (next) {
        half.voters = joint->next_voters;
        half.observers = joint->next_observers;
    }
    half.next_voters = (raft_node_list_t){0};
    half.next_observers = (raft_node_list_t){0};
    half.auto_commit = false;
    raft_succession_release (joint, &half);
    raft_config_forget_strangers (&half);
    return half;
}

static void s_leave (raft_core_t *self, void *request, const raft_change_t *change,
                     raft_effects_t *effects)
{
    const raft_config_at_t *latest = s_latest (self);
    if (!raft_config_is_joint (&latest->config)) {
        raft_config_t next = latest->config;
        bool cancels = change->kind == RAFT_CHANGE_ABORT && change->joint_index == 0;
        if (cancels && raft_succession_cancel (&next)) {
            s_append_change (self, &next, request, false, effects);
        } else {
            s_answer (request, 0, latest->index, NULL, effects); // it has been done already
        }
        return;
    }
    if (change->joint_index != 0 && change->joint_index != latest->index) {
        s_answer (request, DT_ERR_BAD_CHANGE, 0, "a different membership change is under way",
                  effects);
        return;
    }
    raft_config_t half = s_half (&latest->config, change->kind == RAFT_CHANGE_COMMIT);
    s_append_change (self, &half, request, false, effects);
}

// A joint configuration is left alone, because its index names the change that is under way.
static void s_move (raft_core_t *self, const raft_config_t *target, raft_effects_t *effects)
{
    const raft_config_t *now = &s_latest (self)->config;
    raft_config_t next = *now;
    if (!raft_config_is_joint (now) && s_describe (&next, target) &&
        !raft_config_equal (&next, now)) {
        raft_trace (self, DT_LOG_INFO, "note new addresses");
        raft_propose_config (self, &next, effects);
    }
}

void raft_membership_change (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    void *request = event->config_change.request;
    const raft_change_t *change = &event->config_change.change;
    const char *why = NULL;
    int rc = s_may_change (self, &why);
    if (change->kind == RAFT_CHANGE_MOVE) {
        if (rc == 0) {
            s_move (self, change->target, effects);
        }
    } else if (rc != 0) {
        raft_trace (self, DT_LOG_DEBUG, "refuse change rc=%s: %s", dt_error_name (rc), why);
        s_answer (request, rc, 0, why, effects);
    } else if (change->kind == RAFT_CHANGE_PREPARE) {
        s_prepare (self, request, change, effects);
    } else if (change->kind == RAFT_CHANGE_SET) {
        s_set (self, request, change, effects);
    } else {
        s_leave (self, request, change, effects);
    }
}

// --- what follows by itself ----------------------------------------------------------------------

static void s_settle_answer (raft_core_t *self, raft_effects_t *effects)
{
    if (!self->change.waits || self->commit < self->change.index) {
        return;
    }
    if (self->change.through) {
        return; // the joint one is committed; its second half follows
    }
    s_answer (self->change.request, 0, self->change.index, NULL, effects);
    self->change = (raft_change_wait_t){0};
}

// The directory a node showed in this leader's term; 0: not yet.
static uint64_t s_shown (raft_core_t *self, raft_node_id_t id)
{
    raft_peer_t *peer = raft_peers_find (self, id);
    return id == self->options.node_id ? self->options.directory_id : peer ? peer->directory_id : 0;
}

// Whether members showed directories that the configuration does not know yet, and it is time to
// note them, all at once if they come soon [RAFT-29]. The group stays awake until then, because a
// sleeping leader has no deadline.
static bool s_has_new_directories (raft_core_t *self, const raft_config_t *config)
{
    bool all = true;
    bool news = false;
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        if (config->nodes[i].directory_id == 0) {
            bool shown = s_shown (self, config->nodes[i].id) != 0;
            news = news || shown;
            all = all && shown;
        }
    }
    if (!news || all) {
        return news;
    }
    raft_sleep_wake (self, "the group has not yet recorded its members' data directories");
    return self->now_ns - self->lead.since_ns >
           DIRECTORIES_AFTER_TIMEOUTS * raft_core_promise_ns (self);
}

static void s_propose_level (raft_core_t *self, raft_config_t *next, uint32_t level,
                             raft_effects_t *effects)
{
    const bool was_too_low = raft_level_is_too_low (self);
    raft_config_raise_at (next, level, &self->options.presets);
    const raft_index_t index = raft_propose_config (self, next, effects);
    self->lead.risen = was_too_low ? index : self->lead.risen;
}

static void s_rise (raft_core_t *self, raft_effects_t *effects)
{
    raft_config_t next = s_latest (self)->config;
    raft_trace (self, DT_LOG_INFO, "raise level to %u, the minimum", self->options.level_min);
    s_propose_level (self, &next, self->options.level_min, effects);
}

static void s_note_directories (raft_core_t *self, raft_effects_t *effects)
{
    raft_config_t next = s_latest (self)->config;
    const uint32_t level = raft_level_is_founding (self) ? raft_level_of_founders (self) : 0;
    for (uint32_t i = 0; i < next.nodes_count; i++) {
        if (next.nodes[i].directory_id == 0) {
            next.nodes[i].directory_id = s_shown (self, next.nodes[i].id);
        }
    }
    s_propose_level (self, &next, level, effects);
}

void raft_membership_peer_renews (raft_core_t *self, const raft_event_t *event,
                                  raft_effects_t *effects)
{
    (void) effects;
    raft_node_id_t id = event->peer_renews.node;
    raft_peer_t *peer = self->role == RAFT_LEADER ? raft_peers_find (self, id) : NULL;
    if (id == self->options.node_id) {
        self->options.node_key = event->peer_renews.key;
    } else if (peer) {
        peer->new_key = event->peer_renews.key;
    }
}

// The key by which a node is to be known, if that is another than the configuration has; else NULL.
// A node without one is taken at its word in this leader's term, one that has a key must have proved
// that to change it.
static const curve_key_t *s_new_key (raft_core_t *self, const raft_node_info_t *node)
{
    const raft_peer_t *peer = raft_peers_find (self, node->id);
    const curve_key_t *key = node->id == self->options.node_id ? &self->options.node_key
                             : !peer                           ? NULL
                             : curve_key_is_set (&node->key)   ? &peer->new_key
                                                               : &peer->key;
    bool is_new = key && curve_key_is_set (key) && memcmp (key, &node->key, sizeof *key) != 0;
    return is_new ? key : NULL;
}

// Whether members showed keys that the configuration does not have, and all can read one that has.
static bool s_has_new_keys (raft_core_t *self, const raft_config_t *config)
{
    bool news = false;
    raft_node_id_t node;
    for (uint32_t i = 0; curve_key_is_set (&self->options.node_key) && i < config->nodes_count;
         i++) {
        news = news || s_new_key (self, &config->nodes[i]);
    }
    return news && raft_core_judge_level (self, DT_LEVEL_NODE_KEYS, &node) == 0;
}

// Whoever comes with another key from then on is not that node.
static void s_note_keys (raft_core_t *self, raft_effects_t *effects)
{
    raft_config_t next = s_latest (self)->config;
    for (uint32_t i = 0; i < next.nodes_count; i++) {
        const curve_key_t *key = s_new_key (self, &next.nodes[i]);
        if (key) {
            raft_trace (self, DT_LOG_INFO, "note key of node=%u", next.nodes[i].id);
            next.nodes[i].key = *key;
        }
    }
    raft_config_raise (&next, DT_LEVEL_NODE_KEYS);
    raft_propose_config (self, &next, effects);
}

// Leave a joint configuration that says so, also one that an earlier leader left behind [RAFT-26].
static void s_auto_commit (raft_core_t *self, raft_effects_t *effects)
{
    raft_config_t next = s_half (&s_latest (self)->config, true);
    self->change.index = raft_propose_config (self, &next, effects);
    self->change.through = false;
}

// The group goes on without this node: somebody else has to lead [RAFT-27].
static void s_retire (raft_core_t *self, raft_effects_t *effects)
{
    if (!raft_transfer_leave (self, effects)) {
        raft_trace (self, DT_LOG_INFO, "step down term=%lu: this node is no longer a voter",
                    self->hard_state.term);
        raft_election_follow (self, self->hard_state.term, 0, effects);
    }
}

void raft_membership_settle (raft_core_t *self, raft_effects_t *effects)
{
    if (self->configs && (!self->told_any_config || self->told_config != s_latest (self)->index)) {
        s_tell (self, effects);
    }
    if (self->role != RAFT_LEADER || !self->ready) {
        return;
    }
    s_settle_answer (self, effects);
    raft_peers_forget (self);
    const raft_config_at_t *latest = s_latest (self);
    bool ends = self->stopping && !self->change.through; // whoever waits for both halves gets them
    if (latest->index > self->commit || ends || self->transfer.to != 0) {
        return;
    }
    if (raft_level_must_rise (self)) {
        s_rise (self, effects);
    } else if (raft_config_is_joint (&latest->config)) {
        if (latest->config.auto_commit) {
            s_auto_commit (self, effects);
        }
    } else if (!raft_config_is_voter (&latest->config, self->options.node_id)) {
        s_retire (self, effects);
    } else if (s_has_new_directories (self, &latest->config)) {
        s_note_directories (self, effects);
    } else if (s_has_new_keys (self, &latest->config)) {
        s_note_keys (self, effects);
    } else {
        raft_succession_settle (self, effects);
    }
}
