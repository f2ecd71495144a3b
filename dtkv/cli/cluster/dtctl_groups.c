// dtctl_groups - the command group: groups that come to nodes and leave them. Each node is asked
// for itself, at its own endpoint; what is done already is done again without harm.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "dtkv/cli/dtctl_command.h"
#include "transport/protocol/protocol_settings.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/text/dtctl_parse.h"

static int s_list (dtctl_nodes_t *nodes, const dt_group_t *config)
{
    (void) config;
    int rc;
    if (nodes->roster.work.group != 0) {
        admin_roster_add_hosts (&nodes->roster);
    } else if (nodes->ctl->group == 0) { // With --group, `group ls` keeps to its nodes.
        admin_roster_add_involved (&nodes->roster);
    }
    return admin_replicas_list (&nodes->roster, &rc) ? rc : DTCTL_EXIT_UNAVAILABLE;
}

static int s_add (dtctl_nodes_t *nodes, const dt_group_t *config)
{
    admin_roster_t *roster = &nodes->roster;
    dt_group_plan_t plan = {0};
    int rc = dtctl_nodes_take_ids (nodes, "voters", &roster->voters);
    rc = rc ? rc : dtctl_nodes_take_ids (nodes, "observers", &roster->observers);
    rc = rc ? rc : dtctl_nodes_take_ids (nodes, "waiting", &roster->waiting);
    rc = rc ? rc : dtctl_group_settings (nodes->ctl, 2, plan.settings, &plan.settings_count);
    if (roster->voters.count == 0) {
        roster->voters = config->voters;
        roster->observers = roster->observers.count ? roster->observers : config->observers;
    }
    if (rc == 0 && roster->voters.count == 0) {
        rc = dtctl_usage (nodes->ctl, "the new group needs voters: name them with --voters 1,2,3");
    }
    return rc ? rc : admin_replicas_create (roster, &plan);
}

static int s_remove (dtctl_nodes_t *nodes, const dt_group_t *config)
{
    (void) config;
    admin_roster_add_involved (&nodes->roster);
    return dtctl_group_remove (nodes);
}

// On the nodes that are named, else on those where it has failed.
static int s_restart (dtctl_nodes_t *nodes, const dt_group_t *config)
{
    (void) config;
    admin_roster_add_hosts (&nodes->roster);
    dt_node_ids_t ids = {0};
    uint32_t done = 0;
    int rc = dtctl_nodes_take_ids (nodes, "on", &ids);
    rc = rc ? rc : admin_replicas_restart (&nodes->roster, &ids, &done);
    if (rc == 0 && done == 0) {
        dtctl_output_simple (nodes->ctl->out,
                             "group %" PRIu32
                             " has not failed on any node, so nothing was restarted\n",
                             nodes->roster.work.group);
    }
    return rc;
}

// --- the command ---------------------------------------------------------------------------------

typedef struct {
    const char *name;
    bool about_one;                                             // takes an id
    bool takes_settings;                                        // behind it
    int (*run) (dtctl_nodes_t *work, const dt_group_t *config); // NULL: it asks the group itself
    const char *flags[7];                                       // of the command's; up to a NULL
} s_verb_t;

static const s_verb_t s_verbs[] = {
    {"ls", false, false, s_list, {"node"}},
    {"status", true, false, s_list, {"node"}},
    {"add", true, true, s_add, {"node", "voters", "observers", "waiting", "dry-run"}},
    {"rm", true, false, s_remove, {"node", "on", "snapshot", "dry-run", "force", "yes"}},
    {"restart", true, false, s_restart, {"node", "on"}},
    {"revive", true, false, NULL, {"all", "dry-run", "yes"}},
    {"set", true, true, NULL, {NULL}},
    {"show", true, false, NULL, {NULL}},
};

static bool s_takes_flag (const s_verb_t *verb, const char *name)
{
    for (size_t i = 0; verb->flags[i]; i++) {
        if (strcmp (verb->flags[i], name) == 0) {
            return true;
        }
    }
    return false;
}

// The verb of the command line, with what it needs and without what means nothing to it: a
// --dry-run that is passed over does harm. NULL after complaining.
static const s_verb_t *s_find_verb (dtctl_t *self, uint64_t *id)
{
    const s_verb_t *verb = NULL;
    size_t count = self->args.arguments_count;
    for (size_t i = 0; i < sizeof s_verbs / sizeof s_verbs[0]; i++) {
        verb = strcmp (s_verbs[i].name, self->args.arguments[0]) == 0 ? &s_verbs[i] : verb;
    }
    const bool about_one = verb && verb->about_one &&
                           !(dtctl_args_has (&self->args, "all") && s_takes_flag (verb, "all"));
    if (!verb || count < 1u + about_one || (count > 1u + about_one && !verb->takes_settings) ||
        (about_one &&
         (dtctl_parse_number (self->args.arguments[1], UINT32_MAX, id) != 0 || *id == 0))) {
        dtctl_usage (self, "use group ls, group rm|status|restart|show ID, group add ID "
                           "[KEY=VALUE...], group set ID KEY=VALUE... or group revive ID|--all; "
                           "ids start at 1");
        return NULL;
    }
    for (const dtctl_flag_t *flag = self->command->flags; flag->name; flag++) {
        if (dtctl_args_has (&self->args, flag->name) && !s_takes_flag (verb, flag->name)) {
            dtctl_usage (self, "group %s takes no --%s", verb->name, flag->name);
            return NULL;
        }
    }
    return verb;
}

static int dtctl_groups (dtctl_t *self)
{
    uint64_t id = 0;
    const s_verb_t *verb = s_find_verb (self, &id);
    if (!verb) {
        return DTCTL_EXIT_USAGE;
    }
    if (strcmp (verb->name, "revive") == 0) {
        return dtctl_revive (self, (uint32_t) id);
    }
    if (!verb->run) { // about the group, not about nodes
        self->group = (uint32_t) id;
        return verb->takes_settings ? dtctl_group_set (self) : dtctl_group_show (self);
    }
    dtctl_nodes_t nodes = {0};
    dt_group_t config = {0};
    bool alone = verb->run == s_list || verb->run == s_restart;
    int rc = alone ? dtctl_nodes_begin (&nodes, self, (uint32_t) id)
                   : dtctl_nodes_begin_with (&nodes, self, (uint32_t) id, &config);
    nodes.roster.work.is_dry_run = dtctl_args_has (&self->args, "dry-run");
    rc = rc ? rc : verb->run (&nodes, &config);
    admin_roster_deinit (&nodes.roster);
    return rc;
}

// clang-format off
#define SETTING_LINE(id, name, kind, low, high, preset, reader, level, rule)                       \
    "  " name ": " rule "\n"

static const dtctl_flag_t s_group_flags[] = {
    {"voters", 0, "IDS",
     "add: ids of the voting nodes, such as 1,2,3 (default: the same as in --group)", false},
    {"observers", 0, "IDS",
     "add: the nodes that are observers (non-voting replicas) of the new group", false},
    {"waiting", 0, "IDS",
     "add: nodes that host the group but become members only after `member add`", false},
    {"node", 0, "NODE",
     "a node that the cluster does not know, such as 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {"snapshot", 0, NULL, "with rm, make the group read-only and take a last snapshot on each node",
     false},
    {"on", 0, "IDS",
     "restart, rm: act only on these nodes (restart default: where the group failed)", false},
    {"force", 0, NULL, "rm: give up a lost group and its data; try revive first", false},
    {"all", 0, NULL, "revive: every group that has lost its quorum", false},
    {"yes", 'y', NULL, "rm --force, revive: do not ask; rm: end sessions that a move left behind",
     false},
    {"dry-run", 'n', NULL, "only show what would be done on each node", false},
    {0},
};

const dtctl_command_t dtctl_command_group = {
    "group", DTCTL_SECTION_GROUPS,
    "ls | rm|status|restart|show|revive ID | add ID [KEY=VALUE...] | set ID KEY=VALUE...",
    "add, remove, inspect or configure raft groups",
    "ls        list all groups: the nodes that host them, their leaders, and any failures\n"
    "status    show the nodes, the leader and any failures of one group\n"
    "show      show a group's current settings\n"
    "add       create a group with the given settings, and wait until it has a leader. The id must\n"
    "          not be in use, and a node refuses the id of a group that was removed from it.\n"
    "          machine=NAME selects a state machine built into the node program\n"
    "set       change a group's settings on all its nodes at run time. The setting `machine` cannot\n"
    "          be changed. The value `default` makes each node use its own setting\n"
    "rm        remove a group from all its nodes. The group refuses new requests and finishes those\n"
    "          it has accepted, and dtctl prints where the data is kept. With --on 3, remove only\n"
    "          the replica that is left on node 3 after that node has left the group. With --force,\n"
    "          give up a group that has lost its quorum for good, and its data\n"
    "restart   restart a group on the nodes where it has failed, once you have repaired the disk.\n"
    "          With --on 3, restart the group on node 3 even if it has not failed there\n"
    "revive    continue a group that has lost its quorum for good from its best surviving replica.\n"
    "          The latest writes may be lost; --dry-run says which. It needs the permission `admin`.\n"
    "          With --all in place of ID, revive every group that has no quorum. The exit code is 6\n"
    "          also if the group was revived, but a subtree still needs the repair that is printed\n"
    "\n"
    "dtctl contacts each node directly, and learns the addresses from the cluster. Use --node for a\n"
    "node that the cluster does not know. With --group, `group ls` lists only that group's nodes. If a\n"
    "node does not answer, run the same command again to finish the job.\n"
    "\n"
    "Settings:\n"
    GROUP_SETTINGS_TABLE (SETTING_LINE)
    "\n"
    "  dtctl group add 103 --voters 1,2,3 history-bytes-max=1MiB\n"
    "  dtctl --group 103 put greeting hello\n"
    "  dtctl group set 103 sleep-after=0s history-bytes-max=default\n"
    "  dtctl group revive --all --dry-run\n"
    "  dtctl group rm 103 --dry-run\n",
    s_group_flags, 1, 2 + GROUP_SETTINGS, dtctl_groups};
// clang-format on
