// dtctl_catalog - the command catalog: the settings of the whole cluster, and the catalog's rebuild.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/cluster/catalog/cluster_health.h"

enum { S_SETTINGS = 3, S_MOVES_DEFAULT = 2 };

static const dtctl_flag_t s_catalog_flags[] = {
    {"dry-run", 'n', NULL, "set, rebuild: only show the result", false},
    {0},
};

static void s_number (dtctl_t *self, const char *name, uint64_t value)
{
    dtctl_view_print (self, "%-12s %" PRIu64, name, value);
    dtctl_output_number (self->out, name, value);
}

static void s_voters (dtctl_t *self, const cluster_ids_t *voters)
{
    dtctl_output_simple (self->out, "%-12s ", "voters");
    for (uint32_t i = 0; i < voters->count; i++) {
        dtctl_output_simple (self->out, "%s%" PRIu32, i ? "," : "", voters->ids[i]);
    }
    dtctl_output_simple (self->out, "\n");
    dtctl_view_output_ids (self->out, "voters", voters);
}

static void s_settings (dtctl_t *self, const cluster_settings_t *settings)
{
    const uint32_t moves = settings->moves_max ? settings->moves_max : S_MOVES_DEFAULT;
    dtctl_view_print (self, "%-12s %s", "balance", settings->balances ? "yes" : "no");
    dtctl_view_print (self, "%-12s %" PRIu32, "moves-max", moves);
    dtctl_view_print (self, "%-12s %s", "leader-zone",
                      settings->leader_zone[0] ? settings->leader_zone : "-");
    dtctl_output_bool (self->out, "balance", settings->balances);
    dtctl_output_number (self->out, "moves_max", moves);
    dtctl_output_text (self->out, "leader_zone", settings->leader_zone);
}

static void s_rules (dtctl_t *self, const cluster_catalog_t *catalog)
{
    const cluster_access_t *rules = &catalog->rules;
    if (rules->index != 0) {
        dtctl_view_print (self, "%-12s %s, as of entry %" PRIu64 " of group %" PRIu32, "rules",
                          rules->in_force ? "in force" : "removed", rules->index, rules->group);
    } else {
        dtctl_view_print (self, "%-12s %s", "rules", catalog->rules_group ? "not listed" : "none");
    }
    dtctl_output_number (self->out, "rules_group",
                         rules->index ? rules->group : catalog->rules_group);
    dtctl_output_number (self->out, "rules_index", rules->index);
    dtctl_output_bool (self->out, "rules_in_force",
                       rules->index ? rules->in_force : catalog->rules_group != 0);
}

static void s_print (dtctl_t *self, const cluster_catalog_t *catalog)
{
    dt_buffer_t backup = {0};
    dtctl_text_time (&backup, catalog->backup.taken_ms);
    if (catalog->backup.node != 0) {
        dt_buffer_printf (&backup, " (scheduled on node %u)", catalog->backup.node);
    }
    dtctl_output_begin (self->out);
    s_settings (self, &catalog->settings);
    s_number (self, "generation", catalog->generation);
    s_number (self, "version", catalog->version);
    s_number (self, "reconciler", catalog->reconciler);
    s_voters (self, &catalog->group.voters);
    const int tolerates = catalog->reconciler ? cluster_health_tolerates (&catalog->group) : -1;
    dtctl_view_print (self, "%-12s %d", "tolerates", tolerates);
    dtctl_output_signed (self->out, "tolerates", tolerates);
    s_number (self, "groups", catalog->groups_count);
    s_number (self, "mounts", catalog->mounts_count);
    s_rules (self, catalog);
    dtctl_view_print (self, "%-12s %.*s", "last-backup", (int) backup.bytes,
                      (const char *) backup.data);
    dtctl_output_time (self->out, "last_backup", catalog->backup.taken_ms);
    dtctl_output_number (self->out, "last_backup_node", catalog->backup.node);
    dtctl_output_end (self->out);
    dt_buffer_deinit (&backup);
}

static int s_show (dtctl_t *self)
{
    dtctl_caller_t caller;
    admin_reconciler_t reconciler;
    int rc = dtctl_plan_connect (self, &caller, &reconciler);
    int code = rc == 0 ? admin_reconciler_read (&reconciler, ADMIN_CLUSTER_FRESH) : DT_SUCCESS;
    if (reconciler.catalog.generation != 0) {
        s_print (self, &reconciler.catalog);
    }
    rc = rc ? rc : admin_reconciler_fail (&reconciler, code);
    admin_reconciler_deinit (&reconciler);
    return rc;
}

// Change one setting as the reconciler would. Returns 0, or an exit code after complaining.
static int s_apply (dtctl_t *self, const admin_cluster_setting_t *change,
                    cluster_settings_t *settings)
{
    const char *value = change->value;
    if (strcmp (change->name, "balance") == 0) {
        settings->balances = value && strcmp (value, "yes") == 0;
        return !value || settings->balances || strcmp (value, "no") == 0
                   ? 0
                   : dtctl_usage (self, "balance '%s': give yes or no", value);
    }
    if (strcmp (change->name, "moves-max") == 0) {
        uint64_t moves = 0;
        if (value && (dtctl_parse_number (value, CLUSTER_STEPS_MAX, &moves) != 0 || moves == 0)) {
            return dtctl_usage (self, "moves-max '%s': give a number from 1 to %d", value,
                                CLUSTER_STEPS_MAX);
        }
        settings->moves_max = (uint32_t) moves;
        return 0;
    }
    if (strcmp (change->name, "leader-zone") != 0) {
        return dtctl_usage (self,
                            "the cluster has no setting %s; use balance, moves-max or leader-zone. "
                            "For the settings of a node, see dtctl node set",
                            change->name);
    }
    if (value && (!*value || strlen (value) >= sizeof settings->leader_zone)) {
        return dtctl_usage (self, "leader-zone: give a name of 1 to %d bytes, or default",
                            CLUSTER_NAME_BYTES - 1);
    }
    snprintf (settings->leader_zone, sizeof settings->leader_zone, "%s", value ? value : "");
    return 0;
}

typedef struct {
    admin_cluster_setting_t items[S_SETTINGS];
    size_t count;
} s_changes_t;

static int s_take_changes (dtctl_t *self, s_changes_t *changes)
{
    const char *const *words = self->args.arguments + 1;
    if (self->args.arguments_count % 2 == 0) {
        return dtctl_usage (self, "give pairs of names and values: catalog set NAME VALUE...");
    }
    changes->count = self->args.arguments_count / 2;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < changes->count; i++) {
        const char *value = words[2 * i + 1];
        changes->items[i] =
            (admin_cluster_setting_t){words[2 * i], strcmp (value, "default") == 0 ? NULL : value};
        rc = s_apply (self, &changes->items[i], &(cluster_settings_t){0});
        for (size_t j = 0; rc == 0 && j < i; j++) {
            if (strcmp (words[2 * j], words[2 * i]) == 0) {
                rc = dtctl_usage (self, "%s is given twice", words[2 * i]);
            }
        }
    }
    return rc;
}

// A zone may be set before its nodes exist, but more often its name is misspelt.
static void s_check_zone (const cluster_catalog_t *catalog)
{
    const char *zone = catalog->settings.leader_zone;
    bool exists = !*zone;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        exists |= catalog->nodes[i].state == CLUSTER_NODE_ACTIVE &&
                  strcmp (catalog->nodes[i].zone, zone) == 0;
    }
    if (!exists) {
        dtctl_complain ("warning: no active node is in the zone %s; dtctl node ls shows the zones",
                        zone);
    }
}

static int s_set (dtctl_t *self)
{
    s_changes_t changes = {0};
    dtctl_caller_t caller;
    admin_reconciler_t reconciler = {0};
    int rc = s_take_changes (self, &changes);
    rc = rc ? rc : dtctl_plan_connect (self, &caller, &reconciler);
    rc = rc ? rc : admin_reconciler_fail (&reconciler, admin_reconciler_read (&reconciler, 0));
    if (rc == 0 && !reconciler.is_dry_run) {
        rc = admin_reconciler_set (&reconciler, changes.items, changes.count);
    }
    for (size_t i = 0; rc == 0 && i < changes.count; i++) {
        rc = s_apply (self, &changes.items[i], &reconciler.catalog.settings);
    }
    if (rc == 0) {
        dtctl_output_begin (self->out);
        s_settings (self, &reconciler.catalog.settings);
        dtctl_output_end (self->out);
        s_check_zone (&reconciler.catalog);
    }
    if (rc == 0 && reconciler.is_dry_run) {
        dtctl_view_remark ("dry run: nothing was changed");
    }
    admin_reconciler_deinit (&reconciler);
    return rc;
}

static int s_rebuild (dtctl_t *self)
{
    dtctl_caller_t caller;
    admin_reconciler_t reconciler;
    uint32_t generation = 0;
    cluster_ids_t voters = {0};
    int rc = dtctl_plan_connect (self, &caller, &reconciler);
    rc = rc ? rc : admin_reconciler_rebuild (&reconciler, &generation, &voters);
    if (rc == 0) {
        dtctl_output_begin (self->out);
        s_number (self, "generation", generation);
        s_voters (self, &voters);
        dtctl_output_end (self->out);
        dtctl_view_remark (reconciler.is_dry_run
                               ? "dry run: nothing was changed"
                               : "the catalog was rebuilt. Check dtctl catalog show and dtctl plan "
                                 "ls, and remove or replace the lost nodes with dtctl node");
    }
    admin_reconciler_deinit (&reconciler);
    return rc;
}

static int dtctl_catalog (dtctl_t *self)
{
    static const dtctl_verb_t verbs[] = {
        {"show", "", 0, 0, s_show, {NULL}, false},
        {"set", "NAME VALUE...", 2, 2 * S_SETTINGS, s_set, {"dry-run"}, false},
        {"rebuild", "", 0, 0, s_rebuild, {"dry-run"}, false},
        {0},
    };
    return dtctl_verb_run (self, verbs);
}

// clang-format off
const dtctl_command_t dtctl_command_catalog = {
    "catalog", DTCTL_SECTION_CLUSTER, "show|set|rebuild [NAME VALUE...]",
    "show or change the settings of the whole cluster, or rebuild its catalog",
    "The catalog is the replicated list of the cluster's nodes, groups, plans and settings.\n"
    "\n"
    "show               show the settings, the catalog's voters, and the node that runs the plans\n"
    "set NAME VALUE...  change settings. The value `default` restores a setting's default\n"
    "rebuild            create a new catalog on the nodes that are left, if a majority of the\n"
    "                   catalog's voters is lost for good. It does not touch the data of any group\n"
    "\n"
    "Settings:\n"
    "  balance: yes or no (default). Whether the cluster balances itself continuously\n"
    "  moves-max: 1 to 16 (default: 2). How many replicas may move at a time\n"
    "  leader-zone: the zone in which balancing places the leaders (default: none)\n"
    "\n"
    "  dtctl catalog show\n"
    "  dtctl catalog set balance yes moves-max 4\n"
    "  dtctl catalog rebuild --dry-run\n",
    s_catalog_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_catalog};
// clang-format on
