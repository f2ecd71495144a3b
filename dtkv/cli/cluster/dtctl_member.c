// dtctl_member - the commands about a group's nodes and its leader: members, member, config,
// transfer-leader.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_others.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/service/cluster/admin_members.h"
#include "transport/protocol/protocol_endpoint_list.h"

// Of a node, without a NUL.
enum { ENDPOINT_BYTES_MAX = sizeof ((dt_group_node_t *) NULL)->peer - 1 };

static void s_show_member (dtctl_t *self, const dt_group_t *config, const dt_group_node_t *member,
                           uint64_t last)
{
    dtctl_output_t *out = self->out;
    const char *state = admin_group_state (config, member);
    uint64_t lag = member->followed && last > member->match ? last - member->match : 0;
    char behind[24] = "?"; // only a leader knows
    if (*state != '?') {
        snprintf (behind, sizeof behind, "%" PRIu64, lag);
    }
    char votes[64] = "";
    if (member->succeeds == member->id) {
        snprintf (votes, sizeof votes, "  votes once it has caught up");
    } else if (member->succeeds) {
        snprintf (votes, sizeof votes,
                  "  takes the place of node %" PRIu32 " once it has caught up", member->succeeds);
    }
    dtctl_output_simple (out, "%-4" PRIu32 " %-9s %-9s lag %-8s %s  %s%s%s\n", member->id,
                         admin_group_role (config, member->id), state, behind, member->peer,
                         member->service, member->reads ? "  reads by itself" : "", votes);
    dtctl_output_begin (out);
    dtctl_output_number (out, "id", member->id);
    dtctl_output_text (out, "role", admin_group_role (config, member->id));
    dtctl_output_text (out, "state", state);
    dtctl_output_number (out, "lag", lag);
    dtctl_output_number (out, "match", member->match);
    dtctl_output_bool (out, "reads", member->reads);
    dtctl_output_number (out, "succeeds", member->succeeds);
    dtctl_output_text (out, "peer", member->peer);
    dtctl_output_text (out, "service", member->service);
    dtctl_output_end (out);
}

static void s_print_ids (FILE *file, const char *what, const dt_node_ids_t *ids)
{
    fprintf (file, "%s", what);
    for (uint32_t i = 0; i < ids->count; i++) {
        fprintf (file, "%s%" PRIu32, i ? "," : "", ids->ids[i]);
    }
    fprintf (file, "%s", ids->count ? "" : "none");
}

static void s_print_lists (const char *title, const dt_node_ids_t *voters,
                           const dt_node_ids_t *observers)
{
    fprintf (stderr, "%-7s", title);
    s_print_ids (stderr, "voters ", voters);
    s_print_ids (stderr, "  observers ", observers);
    fprintf (stderr, "  tolerates %" PRIu32 " failed\n", admin_change_tolerates (voters));
}

// The lists as they are once a node votes.
static void s_print_promoted (const dt_group_t *config, uint32_t id)
{
    dt_node_ids_t voters = config->voters;
    dt_node_ids_t observers = {0};
    if (voters.count < DT_GROUP_NODES_MAX) {
        voters.ids[voters.count++] = id;
    }
    for (uint32_t i = 0; i < config->observers.count; i++) {
        if (config->observers.ids[i] != id) {
            observers.ids[observers.count++] = config->observers.ids[i];
        }
    }
    s_print_lists ("then", &voters, &observers);
}

static int dtctl_members (dtctl_t *self)
{
    int rc;
    dt_group_t *config = dtctl_group_config (self, &rc);
    uint64_t last = admin_group_last (config);
    for (uint32_t i = 0; rc == 0 && i < config->members_count; i++) {
        s_show_member (self, config, &config->members[i], last);
    }
    if (rc == 0 && config->joint) {
        fprintf (stderr,
                 "a membership change is under way (index %" PRIu64
                 "): finish it with dtctl config commit, or cancel it with dtctl config abort\n",
                 config->index);
        s_print_lists ("next", &config->next_voters, &config->next_observers);
    }
    free (config);
    return rc;
}

// --- changing ------------------------------------------------------------------------------------

static void s_on_plan (const admin_members_t *members)
{
    const dt_group_t *config = &members->config;
    const dt_node_ids_t observers = admin_change_observers (&members->plan);
    s_print_lists ("before", &config->voters, &config->observers);
    s_print_lists ("after", &members->plan.voters, &observers);
    dt_buffer_t warning = {0};
    if (members->work->is_dry_run && admin_members_warn (config, &members->plan.voters, &warning)) {
        fprintf (stderr, "%s\n", (const char *) warning.data);
    }
    dt_buffer_deinit (&warning);
    if ((members->is_forced || members->work->is_dry_run) &&
        !admin_group_lives (config, &members->plan.voters)) {
        fprintf (stderr,
                 "too few of the voters in the new membership are alive to form a quorum: %s\n",
                 members->is_forced ? "the group will not accept writes until a quorum is back"
                                    : "the change would be refused without --force");
    }
}

static void s_on_wait (const char *text)
{
    if (isatty (STDERR_FILENO)) {
        fputs (*text ? text : "\r\033[K", stderr);
    }
}

// Whether a command ends with the change carried out, and says so.
static bool s_carries_out (const admin_members_t *members)
{
    return !members->work->is_dry_run && !members->only_prepares;
}

static int s_change (dtctl_t *self, admin_members_t *members, const admin_change_t *change)
{
    const int rc = admin_members_change (members, change);
    if (rc == 0 && members->is_prepared) {
        dtctl_output_simple (
            self->out,
            "prepared: the group now needs a majority of both the old and the new voters. Finish "
            "the change with dtctl config commit, or cancel it with dtctl config abort\n");
    }
    return rc;
}

static int s_add (dtctl_t *self, admin_members_t *members, admin_change_t *change)
{
    const uint32_t id = change->id;
    const bool stays = dtctl_args_has (&self->args, "observer");
    const bool dry_run = members->work->is_dry_run;
    const bool voter = admin_change_has (&members->config.voters, id);
    dt_group_node_t member = admin_group_member (&members->config, id);
    bool moves = admin_change_belongs (&members->config, id) &&
                 ((change->peer && strcmp (change->peer, member.peer) != 0) ||
                  (change->service && strcmp (change->service, member.service) != 0));
    if (change->service) {
        snprintf (member.service, sizeof member.service, "%s", change->service);
    }
    // A dry run shows both steps that a new voter takes.
    change->kind = stays || (dry_run && !voter) ? ADMIN_CHANGE_ADD_OBSERVER : change->kind;
    const int rc = s_change (self, members, change);
    if (rc != 0 || (members->was_absent && dry_run)) {
        return rc;
    }
    if (voter && !members->was_absent) {
        if (members->was_so || s_carries_out (members)) {
            dtctl_output_simple (self->out, "node %" PRIu32 " is a voter%s\n", id,
                                 members->was_so ? " already" : ", and its address has been updated");
        }
    } else if (dry_run && !stays) {
        s_print_promoted (&members->config, id);
    } else if (s_carries_out (members) || (stays && !dry_run)) {
        dtctl_output_simple (self->out, "node %" PRIu32 " is %s\n", id,
                             stays ? "an observer" : "a voter");
    }
    if (moves) {
        dtctl_others_name_groups (self, DTCTL_OTHERS_MOVED, &member, 0);
    }
    return 0;
}

static int s_replace (dtctl_t *self, admin_members_t *members, admin_change_t *change)
{
    const dt_group_node_t member = admin_group_member (&members->config, change->replaced);
    const int rc = s_change (self, members, change);
    if (rc == 0 && s_carries_out (members)) {
        dtctl_output_simple (self->out, "node %" PRIu32 " has taken the place of node %" PRIu32 "\n",
                             change->id, change->replaced);
    }
    if (rc == 0) {
        dtctl_others_name_groups (self, DTCTL_OTHERS_REPLACED, &member, change->id);
    }
    return rc;
}

static int s_change_role (dtctl_t *self, admin_members_t *members, admin_change_t *change)
{
    const int rc = s_change (self, members, change);
    if (rc == 0 && (members->was_so || s_carries_out (members))) {
        dtctl_output_simple (self->out, "node %" PRIu32 " is %s%s\n", change->id,
                             change->kind == ADMIN_CHANGE_PROMOTE ? "a voter" : "an observer",
                             members->was_so ? " already" : "");
    }
    return rc;
}

static int s_remove (dtctl_t *self, admin_members_t *members, admin_change_t *change)
{
    const uint32_t id = change->id;
    const dt_group_node_t member = admin_group_member (&members->config, id);
    const int rc = s_change (self, members, change);
    if (rc != 0) {
        return rc;
    }
    if (members->was_so) {
        dtctl_output_simple (self->out, "node %" PRIu32 " does not belong to the group\n", id);
    } else if (s_carries_out (members)) {
        dtctl_output_simple (self->out, "node %" PRIu32 " is removed\n", id);
        if (self->group) {
            fprintf (stderr,
                     "the replica of group %" PRIu32
                     " stays on that node until you run dtctl group rm %" PRIu32 " --on %" PRIu32
                     "\n",
                     self->group, self->group, id);
        }
    }
    dtctl_others_name_groups (self, DTCTL_OTHERS_REMOVED, &member, 0);
    return 0;
}

typedef struct {
    const char *name;
    admin_change_kind_t kind;
    int (*run) (dtctl_t *self, admin_members_t *members, admin_change_t *change);
} s_verb_t;

static const s_verb_t s_verbs[] = {
    {"add", ADMIN_CHANGE_ADD_VOTER, s_add},
    {"replace", ADMIN_CHANGE_REPLACE, s_replace},
    {"remove", ADMIN_CHANGE_REMOVE, s_remove},
    {"promote", ADMIN_CHANGE_PROMOTE, s_change_role},
    {"demote", ADMIN_CHANGE_DEMOTE, s_change_role},
    {0},
};

static int s_run (dtctl_t *self, const s_verb_t *verb, admin_change_t *change)
{
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    admin_work_t work = dtctl_nodes_work (DTCTL_CALLER (self), self->group);
    work.is_dry_run = dtctl_args_has (&self->args, "dry-run");
    admin_members_t *members = dt_zalloc (1, sizeof *members);
    members->work = &work;
    members->is_forced = dtctl_args_has (&self->args, "force");
    members->only_prepares = dtctl_args_has (&self->args, "prepare");
    members->on_plan = s_on_plan;
    members->on_wait = s_on_wait;
    rc = admin_members_read (members);
    rc = rc ? rc : verb->run (self, members, change);
    free (members);
    return rc;
}

// Read the flags peer and service; what is given as HOST:PORT goes to the others as
// tcp://HOST:PORT.
static int s_take_endpoints (dtctl_t *self)
{
    for (int i = 0; i < 2; i++) {
        const char *flag = i == 0 ? "peer" : "service";
        const char *text = dtctl_args_value (&self->args, flag);
        dt_buffer_t endpoint = {0};
        if (text && strchr (text, ':')) {
            protocol_endpoint_list_read (
                &endpoint, text,
                &(protocol_endpoint_defaults_t){"127.0.0.1", i == 0 ? PROTOCOL_PEER_PORT
                                                                    : PROTOCOL_SERVICE_PORT});
            dt_buffer_append (&endpoint, "", 1);
            dtctl_args_replace (&self->args, flag, (char *) endpoint.data);
        }
        dt_buffer_deinit (&endpoint);
        text = dtctl_args_value (&self->args, flag);
        if (text && strlen (text) > ENDPOINT_BYTES_MAX) {
            return dtctl_usage (self, "--%s: an endpoint can have at most %d bytes", flag,
                                ENDPOINT_BYTES_MAX);
        }
    }
    return 0;
}

static int dtctl_member (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    uint64_t id = 0;
    if (strcmp (verb, "ls") == 0 || strcmp (verb, "list") == 0) {
        return dtctl_members (self);
    }
    if (self->args.arguments_count < 2) {
        return dtctl_usage (self, "member %s: give the id of a node", verb);
    }
    if (dtctl_parse_number (self->args.arguments[1], UINT32_MAX, &id) != 0 || id == 0) {
        return dtctl_usage (self, "member %s %s: a node id must be a number, 1 or higher", verb,
                            self->args.arguments[1]);
    }
    int rc = s_take_endpoints (self);
    if (rc != 0) {
        return rc;
    }
    const s_verb_t *found = s_verbs;
    while (found->name && strcmp (found->name, verb) != 0) {
        found++;
    }
    if (!found->name) {
        return dtctl_usage (
            self, "member %s: unknown subcommand; use ls, add, promote, demote, remove or replace",
            verb);
    }
    admin_change_t change = {.kind = found->kind, .id = (uint32_t) id};
    if (change.kind == ADMIN_CHANGE_REPLACE) {
        if (self->args.arguments_count < 3 ||
            dtctl_parse_number (self->args.arguments[2], UINT32_MAX, &id) != 0 || id == 0 ||
            id == change.id) {
            return dtctl_usage (self, "member replace OLD NEW: give two different node ids");
        }
        change.replaced = change.id;
        change.id = (uint32_t) id;
    }
    if (change.kind == ADMIN_CHANGE_REPLACE || change.kind == ADMIN_CHANGE_ADD_VOTER) {
        change.peer = dtctl_args_value (&self->args, "peer");
        change.service = dtctl_args_value (&self->args, "service");
    }
    return s_run (self, found, &change);
}

// What the end of a change would make of the group.
static int s_show_end (dtctl_t *self, admin_work_t *work, bool commit)
{
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    int rc = admin_work_config (work, ADMIN_WORK_LATEST, config);
    uint32_t waiting = 0;
    for (uint32_t i = 0; rc == 0 && i < config->members_count; i++) {
        waiting += config->members[i].succeeds != 0;
    }
    if (rc == 0 && !config->joint && waiting > 0 && !commit) {
        dtctl_output_simple (self->out,
                             "%" PRIu32 " pending promotions would be cancelled, so those "
                                        "observers would not become voters after catching up\n",
                             waiting);
    } else if (rc == 0 && !config->joint) {
        dtctl_output_simple (self->out, "no membership change is under way\n");
    } else if (rc == 0) {
        s_print_lists ("before", &config->voters, &config->observers);
        s_print_lists ("and", &config->next_voters, &config->next_observers);
        s_print_lists ("after", commit ? &config->next_voters : &config->voters,
                       commit ? &config->next_observers : &config->observers);
    }
    free (config);
    return rc;
}

static int dtctl_config (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    bool commit = strcmp (verb, "commit") == 0;
    if (!commit && strcmp (verb, "abort") != 0) {
        return dtctl_usage (self,
                            "config %s: unknown subcommand; use commit or abort (dtctl members "
                            "shows the configuration)",
                            verb);
    }
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    admin_work_t work = dtctl_nodes_work (DTCTL_CALLER (self), self->group);
    if (dtctl_args_has (&self->args, "dry-run")) {
        return s_show_end (self, &work, commit);
    }
    rc = admin_members_end (&work, commit);
    if (rc == 0) {
        dtctl_output_simple (self->out, "the membership change is no longer under way\n");
    }
    return rc;
}

static int dtctl_transfer (dtctl_t *self)
{
    uint64_t target = 0;
    if (self->args.arguments_count > 0 &&
        (dtctl_parse_number (self->args.arguments[0], UINT32_MAX, &target) != 0 || target == 0)) {
        return dtctl_usage (self, "transfer-leader %s: a node id must be a number, 1 or higher",
                            self->args.arguments[0]);
    }
    uint32_t leader = (uint32_t) target;
    int rc = dtctl_connect (self);
    admin_work_t work = dtctl_nodes_work (DTCTL_CALLER (self), self->group);
    rc = rc ? rc : admin_members_lead (&work, &leader);
    if (rc != 0) {
        return rc;
    }
    dtctl_output_simple (self->out, "node %" PRIu32 " leads\n", leader);
    dtctl_output_begin (self->out);
    dtctl_output_number (self->out, "leader", leader);
    dtctl_output_end (self->out);
    return 0;
}

// clang-format off
const dtctl_command_t dtctl_command_members = {
    "members", DTCTL_SECTION_CLUSTER, "",
    "list the members of the group, with their roles and replication lag",
    "The information comes from the leader. If no leader answers, dtctl shows only which nodes are\n"
    "members.\n"
    "\n"
    "  dtctl members -o table\n",
    NULL, 0, 0, dtctl_members};

static const dtctl_flag_t s_member_flags[] = {
    {"peer", 0, "ENDPOINT",
     "address at which other nodes reach the new node, such as tcp://HOST:9331", false},
    {"service", 0, "ENDPOINT",
     "address at which clients reach the new node, such as tcp://HOST:9332", false},
    {"observer", 0, NULL, "add: keep the node as an observer, which does not vote", false},
    {"force", 0, NULL,
     "proceed even if the node has not caught up or the group would lose its quorum", false},
    {"prepare", 0, NULL, "only start the change; then run `config commit` or `config abort`",
     false},
    {"dry-run", 'n', NULL, "only show the old and new membership", false},
    {0},
};

const dtctl_command_t dtctl_command_member = {
    "member", DTCTL_SECTION_CLUSTER, "ls | add|promote|demote|remove|replace ID",
    "add, remove, promote, demote or replace a member of the group",
    "ls                list the members, like dtctl members\n"
    "add ID            add a node. It is an observer (etcd: learner) until it has caught up, and then\n"
    "                  becomes a voter. With --observer, it stays an observer\n"
    "promote ID        make an observer a voter\n"
    "demote ID         make a voter an observer\n"
    "remove ID         remove a node from the group\n"
    "replace OLD NEW   add NEW and, once it has caught up, replace OLD with NEW in one change.\n"
    "                  OLD may be down\n"
    "\n"
    "This command changes one group. To change all groups of a node, use dtctl node.\n"
    "\n"
    "Start a new node with --join yes before you add it. A node that already hosts another group gets\n"
    "this group automatically, and needs no --peer or --service. A node announces a new address itself.\n"
    "For an existing member, --peer and --service record another address, such as that of a proxy.\n"
    "\n"
    "The group promotes a new node even if dtctl stops waiting. Use dtctl members to see the progress,\n"
    "and dtctl config abort to cancel the promotion.\n"
    "\n"
    "Each change prints the old and new membership and how many failures the group tolerates. A change\n"
    "that would leave no quorum of live nodes needs --force. Repeating a change is not an error.\n"
    "\n"
    "  dtctl member add 4 --peer tcp://10.0.0.4:9331 --service tcp://10.0.0.4:9332 -t 5m\n"
    "  dtctl member replace 2 4 --peer tcp://10.0.0.4:9331 --service tcp://10.0.0.4:9332 -t 5m\n"
    "  dtctl member remove 2 --dry-run\n",
    s_member_flags, 1, 3, dtctl_member};

static const dtctl_flag_t s_config_flags[] = {
    {"dry-run", 'n', NULL, "only show the old and new membership", false},
    {0},
};

const dtctl_command_t dtctl_command_config = {
    "config", DTCTL_SECTION_CLUSTER, "commit|abort", "commit or abort an unfinished membership change",
    "A membership change is left unfinished if you start it with `dtctl member --prepare`, or if the\n"
    "leader fails during the change. `config commit` completes the change, and `config abort` undoes\n"
    "it. `config abort` also cancels pending promotions, so observers that are catching up do not\n"
    "become voters.\n"
    "\n"
    "  dtctl member remove 3 --prepare\n"
    "  dtctl config commit --dry-run\n"
    "  dtctl config abort\n",
    s_config_flags, 1, 1, dtctl_config};

const dtctl_command_t dtctl_command_transfer_leader = {
    "transfer-leader", DTCTL_SECTION_CLUSTER, "[ID]",
    "transfer leadership to node ID, or to any suitable voter",
    "  dtctl transfer-leader 2\n",
    NULL, 0, 1, dtctl_transfer};
// clang-format on
