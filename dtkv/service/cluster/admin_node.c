#include "dtkv/service/cluster/admin_node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/client/dt_client_group.h"
#include "raft/core/raft_origin.h"

bool admin_says (dt_bytes_t text, const char *expected)
{
    return text.bytes == strlen (expected) && memcmp (text.data, expected, text.bytes) == 0;
}

void admin_take_text (char *place, size_t room, dt_bytes_t text)
{
    snprintf (place, room, "%.*s", (int) text.bytes, text.bytes ? (const char *) text.data : "");
}

admin_hosted_t admin_node_hosted (dt_bytes_t state)
{
    static const char *const names[] = {
        [ADMIN_HOSTED_FAILED] = "has failed",
        [ADMIN_HOSTED_STARTS] = "starts",
        [ADMIN_HOSTED_LEADS] = "leads",
        [ADMIN_HOSTED_FOLLOWS] = "follows",
        [ADMIN_HOSTED_LEFT_OVER] = "is left over",
        [ADMIN_HOSTED_CLOSED] = "closed",
        [ADMIN_HOSTED_REMOVED] = "was removed",
    };
    admin_hosted_t found = ADMIN_HOSTED_REMOVED;
    while (found != ADMIN_HOSTED_OTHER && !admin_says (state, names[found])) {
        found--;
    }
    return found;
}

static void s_take_item (admin_node_t *self, const dt_status_item_t *item)
{
    const struct {
        const char *name;
        uint64_t *place;
    } numbers[] = {
        {"term", &self->term},
        {"commit_index", &self->commit_index},
        {"applied_index", &self->applied_index},
        {"digest", &self->digest},
        {"bytes", &self->bytes},
        {"memory_bytes", &self->memory_bytes},
        {"snapshot_index", &self->snapshot_index},
        {"index_offset", &self->index_offset},
        {"snapshot_bytes", &self->snapshot_bytes},
        {"leader", &self->leader},
        {"node", &self->id},
        {"origin_conflict", &self->origin_conflict},
        {"level", &self->level},
        {"level_known", &self->level_known},
        {"plain_peers", &self->plain_peers},
        {"topic_damaged_files", &self->damaged_files},
        {"topic_low_disk_node", &self->low_disk_node},
        {"snapshot_alarms", &self->snapshot_alarms},
        {"clock_jump_ms", &self->clock_jump_ms},
        {"clock_ahead_node", &self->clock_ahead_node},
        {"holds_in_doubt", &self->holds_in_doubt},
        {"broken_promises", &self->broken_promises},
        {"compared_index", &self->compared.index},
        {"compared_digest", &self->compared.digest},
    };
    const struct {
        const char *name;
        bool *place;
    } truths[] = {
        {"disk_full", &self->disk_full},
        {"repairing", &self->repairing},
        {"behind", &self->is_behind},
        {"superseded", &self->superseded},
        {"insecure", &self->insecure},
        {"astray", &self->diverged},
        {"ready", &self->ready},
        {"rules_stale", &self->rules_stale},
        {"snapshot_rejected", &self->snapshot_rejected},
        {"taking_snapshot", &self->is_taking_snapshot},
    };
    const struct {
        const char *name;
        char *place;
        size_t room;
    } texts[] = {
        {"role", self->role, sizeof self->role},
        {"disk", self->disk, sizeof self->disk},
        {"writes", self->sickness, sizeof self->sickness},
        {"voters_behind", self->voters_behind, sizeof self->voters_behind},
        {"setting_alarms", self->setting_alarms, sizeof self->setting_alarms},
        {"zmq_api", self->zmq_api, sizeof self->zmq_api},
        {"snapshot_alarm_groups", self->alarm_groups, sizeof self->alarm_groups},
    };
    char name[32];
    admin_take_text (name, sizeof name, item->name);
    self->started_plain |= strcmp (name, "plain_peers") == 0;
    self->is_tree |= strcmp (name, "nodes") == 0; // Only a tree counts its keys.
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        if (item->kind == DT_STATUS_UNSIGNED && strcmp (name, numbers[i].name) == 0) {
            *numbers[i].place = item->number;
        }
    }
    for (size_t i = 0; i < sizeof truths / sizeof *truths; i++) {
        if (item->kind == DT_STATUS_BOOL && strcmp (name, truths[i].name) == 0) {
            *truths[i].place = item->number != 0;
        }
    }
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (item->kind == DT_STATUS_TEXT && strcmp (name, texts[i].name) == 0) {
            admin_take_text (texts[i].place, texts[i].room, item->text);
        }
    }
}

void admin_node_read (admin_node_t *self, const dt_result_t *result)
{
    dt_iterator_t items;
    dt_status_item_t item;
    if (dt_result_status (result, &items)) {
        while (dt_status_item_next (&items, &item)) {
            s_take_item (self, &item);
        }
        self->answers = !items.malformed;
        if (strcmp (self->sickness, "ok") == 0) {
            self->sickness[0] = 0;
        }
    }
}

// Whether the node follows a leader whose log is not its own.
static bool s_has_other_log (const admin_node_t *self, const admin_node_t *nodes, uint32_t count)
{
    for (const admin_node_t *leader = nodes; self->leader != 0 && leader < nodes + count;
         leader++) {
        if (leader->answers && leader->id == self->leader) {
            return leader->origin_conflict == self->id ||
                   raft_origin_are_apart (leader->commit_index, self->commit_index);
        }
    }
    return false;
}

// Only a node whose clock is behind notices a difference. If most nodes do, the fault is with the node
// that they name, so the alarm moves there, with that node's own id in `clock_ahead_node`.
static void s_blame_clocks (admin_node_t *nodes, uint32_t count)
{
    bool is_behind[DT_GROUP_NODES_MAX];
    uint32_t behind_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        is_behind[i] = nodes[i].clock_ahead_node != 0;
        behind_count += is_behind[i];
    }
    for (uint32_t i = 0; i < count && behind_count > count / 2; i++) {
        for (uint32_t j = 0; j < count && is_behind[i]; j++) {
            if (nodes[j].answers && !is_behind[j] && nodes[j].id == nodes[i].clock_ahead_node) {
                nodes[j].clock_ahead_node = nodes[j].id;
                nodes[j].clock_jump_ms = nodes[i].clock_jump_ms;
                nodes[i].clock_ahead_node = nodes[i].clock_jump_ms = 0;
            }
        }
    }
}

bool admin_states_differ (const admin_state_t *states, size_t count, size_t node)
{
    size_t agree = 0;
    size_t differ = 0;
    for (size_t i = 0; i < count; i++) {
        if (states[i].index == states[node].index) {
            agree += states[i].digest == states[node].digest;
            differ += states[i].digest != states[node].digest;
        }
    }
    return states[node].index > 0 && differ >= agree;
}

bool admin_node_finds_behind (const admin_node_t *self, uint64_t id)
{
    char *rest;
    uint64_t listed = strtoull (self->voters_behind, &rest, 10);
    while (listed != 0 && listed != id) {
        listed = strtoull (rest, &rest, 10);
    }
    return listed != 0;
}

void admin_nodes_compare (admin_node_t *nodes, uint32_t count)
{
    s_blame_clocks (nodes, count);
    admin_state_t compared[DT_GROUP_NODES_MAX];
    for (uint32_t i = 0; i < count; i++) {
        compared[i] = nodes[i].compared;
        for (uint32_t j = 0; j < count; j++) {
            nodes[i].is_behind |= admin_node_finds_behind (&nodes[j], nodes[i].id);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        nodes[i].differs =
            admin_states_differ (compared, count, i) || s_has_other_log (&nodes[i], nodes, count);
    }
}

const char *admin_node_health (const admin_node_t *self)
{
    if (!self->answers) {
        return self->why && self->why[0] ? self->why : "does not answer";
    }
    if (self->superseded) {
        return "superseded";
    }
    if (self->origin_conflict != 0 && !self->ready) {
        return "other origin";
    }
    if (self->disk_full && !self->diverged && !self->differs) {
        return "disk full";
    }
    if (strcmp (self->disk, "ok") != 0) {
        return self->disk;
    }
    return self->diverged || self->differs ? "state differs"
           : self->repairing               ? "repairing"
           : self->ready                   ? (self->is_behind ? "far behind" : "ok")
           : self->leader == 0             ? "knows no leader"
                                           : "begins";
}

const char *admin_node_condition (const admin_node_t *self)
{
    const char *health = admin_node_health (self);
    return strcmp (health, "ok") != 0    ? health
           : self->rules_stale           ? "stale rules"
           : self->snapshot_rejected     ? "snapshot rejected"
           : self->damaged_files > 0     ? "damaged messages"
           : self->low_disk_node != 0    ? "publishes refused"
           : self->sickness[0]           ? self->sickness
           : self->clock_ahead_node != 0 ? "clocks differ"
           : self->clock_jump_ms > 0     ? "clock jumped"
           : self->setting_alarms[0]     ? "setting alarm"
                                         : health;
}
