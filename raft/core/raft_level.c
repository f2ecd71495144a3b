// What the members of a group can apply, and what its log may therefore ask of them.
//
// The configuration in force says which level (base/dt_level.h) the entries behind it may have.
// A leader raises it by a CONFIG entry of its own right before the first entry that needs it, once
// every member has told in this term that it knows that level. An older version cannot read such a
// configuration: it takes nothing from there on, so it neither applies what it does not understand
// nor leads. Until then a node may go back to the older version. A setting of the group that older
// versions do not know raises the level by the configuration it stands in.
//
// A group below the minimum level serves only stale reads. Its leader raises it as soon as a quorum
// knows that level. No supported version is that old, so a silent member has no way back to lose.
//
// A new group does not wait for such an entry, because it could not raise its level once a member
// is down. It begins at its founders' level:
//
// - A node that founds a group alone writes its own level into the first entry.
// - Several founders must agree on the first entry before they know each other's versions. Their
//   level comes with the entry that first records their data directories (raft_membership.c).
//   Until then the group is "being founded". Every release writes that entry within seconds, so an
//   upgraded group is never taken for a new one. If the first leader fails before it has written
//   the entry, the next leader writes it.
// - A founder that is down from the start is left out after a short wait. It has no data that
//   could become unreadable. If it arrives later with an older version, it is outdated: it gets no
//   entries until it is upgraded.
// - A group that is added beside others does not begin above the highest of them, so that it does
//   not end their node's way back. It may always begin at the minimum.

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_quorum.h"
#include "raft/core/raft_trace.h"

// A new leader gives its peers this many election timeouts to report their levels.
enum { REPORT_TIMEOUTS = 2 };

uint32_t raft_level_in_force (const raft_core_t *self)
{
    const raft_config_t *config = raft_core_config_now (self);
    return config && config->level ? config->level : DT_LEVEL_FIRST;
}

bool raft_level_knows (const raft_core_t *self, const raft_config_t *config)
{
    return config->level <= self->options.level;
}

bool raft_level_is_outdated (const raft_core_t *self, const raft_peer_t *peer)
{
    return peer->level > 0 && peer->level < raft_level_in_force (self);
}

uint32_t raft_level_of_members (const raft_core_t *self)
{
    uint32_t level = self->options.level;
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (!peer->leaving && peer->level < level) {
            level = peer->level;
        }
    }
    return level;
}

uint32_t raft_core_newest_level (const raft_core_t *self)
{
    uint32_t level = self->options.level;
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (!peer->leaving && peer->level > level) {
            level = peer->level;
        }
    }
    return level;
}

bool raft_level_is_founding (const raft_core_t *self)
{
    const raft_config_t *config = raft_core_config_now (self);
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        if (config->nodes[i].directory_id != 0) {
            return false;
        }
    }
    return config->nodes_count > 0;
}

uint32_t raft_core_founded_level (const raft_core_t *self)
{
    const raft_config_at_t *latest = raft_core_config (self);
    const bool is_founded = latest && latest->index > 0 && !raft_level_is_founding (self);
    return is_founded ? raft_level_in_force (self) : 0;
}

uint32_t raft_level_of_founders (const raft_core_t *self)
{
    const uint32_t beside = self->options.node_level;
    const uint32_t allowed = beside > DT_LEVEL_MIN ? beside : DT_LEVEL_MIN;
    uint32_t level = beside > 0 && allowed < self->options.level ? allowed : self->options.level;
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (!peer->leaving && peer->level > 0 && peer->level < level) {
            level = peer->level;
        }
    }
    return level;
}

bool raft_level_is_too_low (const raft_core_t *self)
{
    return raft_level_in_force (self) < self->options.level_min &&
           !dt_planted (DT_PLANTED_LEVEL_TOO_LOW);
}

// Whether a quorum has reported that it knows the minimum level.
static bool s_can_rise (const raft_core_t *self)
{
    raft_match_t levels[2 * RAFT_CONFIG_NODES_MAX + 1];
    uint32_t count = 0;
    levels[count++] = (raft_match_t){self->options.node_id, self->options.level};
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        levels[count++] = (raft_match_t){self->lead.peers[i].id, self->lead.peers[i].level};
    }
    return raft_quorum_match (raft_core_config_now (self), levels, count) >=
           self->options.level_min;
}

bool raft_level_must_rise (const raft_core_t *self)
{
    return raft_level_is_too_low (self) && !raft_level_is_founding (self) && s_can_rise (self);
}

static bool s_awaits_reports (const raft_core_t *self)
{
    return self->now_ns - self->lead.since_ns < REPORT_TIMEOUTS * raft_core_promise_ns (self);
}

// Why the group is still below the minimum level.
static int s_judge_low_level (const raft_core_t *self, raft_node_id_t *node)
{
    if (s_awaits_reports (self) || s_can_rise (self)) {
        return DT_ERR_NOT_READY;
    }
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (peer->level > 0 && peer->level < self->options.level_min) {
            *node = peer->id;
            return DT_ERR_UNKNOWN_OPERATION;
        }
    }
    return DT_ERR_NOT_READY;
}

int raft_core_judge_level (const raft_core_t *self, uint32_t level, raft_node_id_t *node)
{
    if (self->role != RAFT_LEADER || level <= raft_level_in_force (self) ||
        dt_planted (DT_PLANTED_LEVEL_NOT_ASKED)) {
        return 0;
    }
    *node = self->options.node_id;
    if (level > self->options.level) {
        return DT_ERR_UNKNOWN_OPERATION;
    }
    if (raft_level_is_too_low (self)) {
        return s_judge_low_level (self, node);
    }
    int rc = 0;
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (peer->leaving || peer->level >= level) {
            continue;
        }
        *node = peer->id;
        if (peer->level > 0) {
            return DT_ERR_UNKNOWN_OPERATION;
        }
        // A silent member may run an older version, or its operator may want to go back to one.
        rc = s_awaits_reports (self) ? DT_ERR_NOT_READY : DT_ERR_NO_QUORUM;
    }
    return rc;
}

int raft_level_raise (raft_core_t *self, uint32_t level, const char **why, raft_effects_t *effects)
{
    if (level <= raft_level_in_force (self) || dt_planted (DT_PLANTED_LEVEL_NOT_ASKED)) {
        return 0;
    }
    raft_node_id_t node = 0;
    int rc = raft_core_judge_level (self, level, &node);
    if (rc != 0) {
        *why = "a member may run an older version that does not support this request";
        return rc;
    }
    const raft_config_at_t *latest = raft_config_stack_latest (self->configs);
    if (!self->ready || self->change.waits || latest->index > self->commit) {
        *why = "the configuration is changing";
        return DT_ERR_NOT_READY;
    }
    raft_config_t next = latest->config;
    raft_config_raise_at (&next, level, &self->options.presets);
    raft_trace (self, DT_LOG_INFO, "raise level to %u", level);
    raft_propose_config (self, &next, effects);
    return 0;
}
