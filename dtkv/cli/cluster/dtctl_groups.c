// dtctl_groups - the command group: groups that come to nodes and leave them. Each node is asked
// for itself, at its own endpoint; what is done already is done again without harm.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/cli/dtctl_command.h"
#include "transport/protocol/protocol_settings.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/text/dtctl_parse.h"

// The group may be on other nodes than the one of --group.
static void s_know_all (dtctl_nodes_t *work)
{
    const dt_node_ids_t nobody = {0};
    if (work->group) {
        dtctl_nodes_learn (work, &nobody);
    }
    if (work->group && work->voters.count == 0) { // It may have failed on all its nodes.
        dtctl_nodes_know_cluster (work);
    }
}

static int s_tell_absent (const dtctl_nodes_t *work)
{
    dtctl_complain ("group %" PRIu32 " is on none of the %" PRIu32 " nodes that dtctl contacted",
                    work->group, work->count);
    return DTCTL_EXIT_NOT_FOUND;
}

static int s_list (dtctl_nodes_t *work, const dt_group_t *config)
{
    (void) config;
    uint32_t silent = 0;
    bool here = work->group == 0;
    s_know_all (work);
    dtctl_hosted_t found;
    for (uint32_t i = 0; i < work->count; i++) {
        silent += !dtctl_nodes_list (work, &work->nodes[i], true, &found);
        here = here || found.state[0];
    }
    if (silent > 0) {
        return DTCTL_EXIT_UNAVAILABLE;
    }
    return here ? 0 : s_tell_absent (work);
}

// --- changing ------------------------------------------------------------------------------------

// What the group is to begin with. 0, or an exit code after complaining.
static int s_take_plan (dtctl_nodes_t *work, const dt_group_t *config, dt_group_plan_t *plan)
{
    int rc = dtctl_nodes_take_ids (work, "voters", &work->voters);
    rc = rc ? rc : dtctl_nodes_take_ids (work, "observers", &work->observers);
    rc = rc ? rc : dtctl_nodes_take_ids (work, "waiting", &work->waiting);
    rc = rc ? rc : dtctl_group_settings (work->ctl, 2, plan->settings, &plan->settings_count);
    if (work->voters.count == 0) {
        work->voters = config->voters;
        work->observers = work->observers.count ? work->observers : config->observers;
    }
    if (rc == 0 && work->voters.count == 0) {
        rc = dtctl_usage (work->ctl, "the new group needs voters: name them with --voters 1,2,3");
    }
    return rc;
}

int dtctl_group_create (dtctl_nodes_t *work, dt_group_plan_t *plan)
{
    dtctl_work_t job;
    const admin_replicas_t replicas = dtctl_group_replicas (work);
    return admin_replicas_create (dtctl_work_or_dry_run (&job, work->ctl, work->group), &replicas,
                                  plan);
}

bool dtctl_group_was_removed (const dtctl_nodes_t *work, const dt_group_plan_t *plan)
{
    dtctl_work_t job;
    const admin_replicas_t replicas = dtctl_group_replicas (work);
    return admin_replicas_were_removed (dtctl_work (&job, work->ctl, work->group), &replicas, plan);
}

static int s_add (dtctl_nodes_t *work, const dt_group_t *config)
{
    dt_group_plan_t *plan = dt_zalloc (1, sizeof *plan);
    int rc = s_take_plan (work, config, plan);
    rc = rc ? rc : dtctl_group_create (work, plan);
    free (plan);
    return rc;
}

// On the nodes that are named, else on those where it has failed.
static int s_restart (dtctl_nodes_t *work, const dt_group_t *config)
{
    (void) config;
    s_know_all (work);
    dt_node_ids_t ids = {0};
    int rc = dtctl_nodes_take_ids (work, "on", &ids);
    dtctl_work_t job;
    dtctl_work (&job, work->ctl, work->group);
    uint32_t done = 0;
    bool here = ids.count > 0;
    for (uint32_t i = 0; rc == 0 && i < work->count; i++) {
        const dt_group_node_t *node = &work->nodes[i];
        admin_found_t found = {0};
        bool wanted = ids.count ? admin_change_has (&ids, node->id)
                                : admin_work_probe (&job.work, node, &found) &&
                                      strcmp (found.state, "has failed") == 0;
        here = here || found.state[0];
        if (found.is_absent && (admin_change_has (&work->voters, node->id) ||
                                admin_change_has (&work->observers, node->id))) {
            dtctl_complain ("note: node %" PRIu32 " is a member of the group, but has no replica "
                            "to restart; dtctl cluster says what to do",
                            node->id);
        }
        if (wanted) {
            done++;
            admin_replicas_restart (&job.work, node);
        }
    }
    if (rc == 0 && !here) {
        return s_tell_absent (work);
    }
    if (rc == 0 && done == 0) {
        dtctl_output_simple (work->ctl->out,
                             "group %" PRIu32
                             " has not failed on any node, so nothing was restarted\n",
                             work->group);
    }
    return rc ? rc : admin_work_conclude (&job.work);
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
    {"rm", true, false, dtctl_group_remove, {"node", "on", "snapshot", "dry-run", "force", "yes"}},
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
    for (const dtctl_flag_t *flag = dtctl_group_flags; flag->name; flag++) {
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
    dtctl_nodes_t *work = dt_zalloc (1, sizeof *work);
    work->group = (uint32_t) id;
    dt_group_t *config = NULL;
    bool alone = verb->run == s_list || verb->run == s_restart;
    int rc = alone ? dtctl_nodes_begin_alone (work, self) : dtctl_nodes_begin (work, self, &config);
    // The other verbs look further only if they must. With --group, `group ls` keeps to its nodes.
    if (rc == 0 && (verb->run == dtctl_group_remove || (id == 0 && self->group == 0))) {
        dtctl_nodes_know_cluster (work);
    }
    if (rc == 0) {
        rc = verb->run (work, config);
    }
    free (config);
    free (work);
    return rc;
}

// clang-format off
#define SETTING_LINE(id, name, kind, low, high, preset, reader, level, rule)                       \
    "  " name ": " rule "\n"

const dtctl_flag_t dtctl_group_flags[] = {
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
    {"yes", 'y', NULL, "rm --force, revive: do not ask for confirmation", false},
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
    "add       create a group with the given settings, and wait until it has a leader. A group id\n"
    "          can never be reused. machine=NAME selects a state machine built into the node program\n"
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
    dtctl_group_flags, 1, 2 + GROUP_SETTINGS, dtctl_groups};
// clang-format on
