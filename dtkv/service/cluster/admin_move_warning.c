// admin_move_warning - the consequences of a move, in words.

#include <inttypes.h>
#include <string.h>

#include "base/dt_quantity.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_group.h"
#include "dtkv/service/cluster/admin_move.h"

enum { S_KEY_MEMORY = 128 }; // About what a node needs for a key, beside its name and value.

// Append a warning if the target has fewer voters than the source.
static void s_warn_of_voters (const admin_move_t *self, dt_buffer_t *warning)
{
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    const cluster_group_t *source = cluster_catalog_group (catalog, subtree->source);
    const cluster_group_t *target = cluster_catalog_group (catalog, subtree->target);
    const uint32_t voters = target ? target->voters.count : self->voters.count;
    if (source && voters > 0 && voters < source->voters.count) {
        dt_buffer_printf (warning,
                          " The subtree will have %" PRIu32 " voter%s instead of %" PRIu32 ".",
                          voters, voters == 1 ? "" : "s", source->voters.count);
    }
}

// The groups are asked, because the catalog learns of a new member only after a while.
static void s_warn_of_observers (const admin_move_t *self, dt_buffer_t *warning)
{
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    const service_caller_t *caller = self->reconciler.caller;
    const dt_call_options_t from = {.group = subtree->source, .timeout_ms = ADMIN_ASK_MS};
    const dt_call_options_t to = {.group = subtree->target, .timeout_ms = ADMIN_ASK_MS};
    dt_group_t source, target = {.voters = self->voters};
    if (admin_read_config (caller->client, from, &source, NULL) != DT_SUCCESS) {
        return;
    }
    const bool is_known = self->destination == ADMIN_MOVE_TO_NEW ||
                          admin_read_config (caller->client, to, &target, NULL) == DT_SUCCESS;
    for (uint32_t i = 0; i < source.observers.count; i++) {
        const uint32_t node = source.observers.ids[i];
        if (!admin_change_has (&target.voters, node) &&
            !admin_change_has (&target.observers, node)) {
            dt_buffer_printf (warning,
                              " Node %" PRIu32 " is an observer of group %" PRIu32
                              ", and %s no longer have a copy of the subtree; to give it one, run "
                              "dtctl --group %" PRIu32 " member add %" PRIu32 " --observer.",
                              node, subtree->source, is_known ? "will" : "may", subtree->target,
                              node);
        }
    }
}

static void s_warn_of_read_only (const admin_move_t *self, uint32_t group, dt_buffer_t *warning)
{
    const dt_call_options_t options = {.group = group, .timeout_ms = ADMIN_ASK_MS};
    dt_group_t config;
    if (admin_read_config (self->reconciler.caller->client, options, &config, NULL) == DT_SUCCESS &&
        admin_group_is_read_only (&config)) {
        dt_buffer_printf (warning,
                          " Group %" PRIu32
                          " is read-only, so the move cannot proceed until you run "
                          "dtctl group set %" PRIu32 " read-only=default.",
                          group, group);
    }
}

// A new target gets the source's own settings, but an existing one keeps what it has.
static void s_warn_of_settings (const admin_move_t *self, dt_buffer_t *warning)
{
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    dt_client_t *client = self->reconciler.caller->client;
    const dt_call_options_t from = {.group = subtree->source, .timeout_ms = ADMIN_ASK_MS};
    const dt_call_options_t to = {.group = subtree->target, .timeout_ms = ADMIN_ASK_MS};
    dt_group_t source, target;
    if (admin_read_config (client, from, &source, NULL) != DT_SUCCESS ||
        admin_read_config (client, to, &target, NULL) != DT_SUCCESS) {
        return;
    }
    for (uint32_t i = 0; i < source.settings_count; i++) {
        const dt_group_setting_t *own = &source.settings[i];
        const bool counts = own->given && strcmp (own->name, "machine") != 0 &&
                            strcmp (own->name, "read-only") != 0;
        for (uint32_t j = 0; counts && j < target.settings_count; j++) {
            if (strcmp (own->name, target.settings[j].name) == 0 &&
                own->value != target.settings[j].value) {
                dt_buffer_printf (warning,
                                  " The setting %s of group %" PRIu32
                                  " does not move with the subtree; see dtctl group set.",
                                  own->name, subtree->source);
            }
        }
    }
}

static void s_warn_of_quota (const admin_move_t *self, dt_buffer_t *warning)
{
    const protocol_subtree_check_t *room = &self->room;
    const uint32_t target = self->plan.goal.subtree.target;
    const bool lacks_keys = self->check.keys >= room->keys_free; // The directory counts too.
    if (room->depth_max != 0 && (lacks_keys || self->check.bytes > room->bytes_free)) {
        dt_buffer_printf (warning,
                          " A quota of group %" PRIu32 " allows only %" PRIu64
                          " more %s, so writes "
                          "that add data will be refused after the move; see dtctl --group %" PRIu32
                          " quota show.",
                          target, lacks_keys ? room->keys_free : room->bytes_free,
                          lacks_keys ? "keys" : "bytes", target);
    }
}

static void s_warn_of_messages (const admin_move_t *self, dt_buffer_t *warning)
{
    if (self->check.disk_bytes == 0) {
        return;
    }
    dt_buffer_printf (warning, " Each node of the target needs ");
    dt_quantity_write_size (warning, self->check.disk_bytes);
    dt_buffer_printf (warning, " of disk space for messages.");
    if (self->room.depth_max != 0 && self->check.disk_bytes > self->room.disk_free) {
        dt_buffer_printf (warning,
                          " That exceeds a disk quota of group %" PRIu32
                          ", so publishes will be refused after the move.",
                          self->plan.goal.subtree.target);
    }
}

static void s_warn_of_memory (const admin_move_t *self, const cluster_node_t *node,
                              dt_buffer_t *warning)
{
    const uint64_t needed = self->check.bytes + self->check.keys * S_KEY_MEMORY;
    if (node->memory_bytes_max != 0 && node->memory_bytes + needed > node->memory_bytes_max) {
        dt_buffer_printf (warning, " Node %" PRIu32 " needs about ", node->id);
        dt_quantity_write_size (warning, needed);
        dt_buffer_printf (warning, " for the copy, which would exceed its memory-max: the move may "
                                   "stall, and the node's groups may refuse writes.");
    }
}

// Whether a node has a replica of the target, or will have one when the target is created.
static bool s_hosts_target (const admin_move_t *self, uint32_t node)
{
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    const bool is_new = self->destination == ADMIN_MOVE_TO_NEW;
    if (self->voters.count > 0) {
        return admin_change_has (&self->voters, node);
    }
    const cluster_group_t *group =
        cluster_catalog_group (catalog, is_new ? subtree->source : subtree->target);
    return group && (cluster_ids_has (&group->voters, node) ||
                     (!is_new && cluster_ids_has (&group->observers, node)));
}

void admin_move_write_warning (admin_move_t *self)
{
    dt_buffer_t *warning = &self->warning;
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    if (self->room.enclaves.bytes > 0) {
        dt_buffer_printf (warning,
                          " The target has parts of the subtree that keep versions. They first "
                          "move back to the source, and stay there if you cancel.");
    }
    s_warn_of_voters (self, warning);
    s_warn_of_observers (self, warning);
    s_warn_of_quota (self, warning);
    s_warn_of_messages (self, warning);
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        if (s_hosts_target (self, catalog->nodes[i].id)) {
            s_warn_of_memory (self, &catalog->nodes[i], warning);
        }
    }
    s_warn_of_read_only (self, subtree->source, warning);
    if (self->destination != ADMIN_MOVE_TO_NEW) {
        s_warn_of_settings (self, warning);
        s_warn_of_read_only (self, subtree->target, warning);
    }
}
