// dtctl_member - the commands about a group's nodes and its leader: members, member, config,
// transfer-leader.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/cli/cluster/dtctl_absent.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_others.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "transport/protocol/protocol_endpoint_list.h"

enum { CATCH_UP_POLL_MS = 300, RETRY_MS = 200, CATCH_UP_ENTRIES = 1000 };

// Of a node, without a NUL.
enum { ENDPOINT_BYTES_MAX = sizeof ((dt_group_node_t *) NULL)->peer - 1 };

static void s_show_member (dtctl_t *self, const dt_group_t *config, const dt_group_node_t *member,
                           uint64_t last)
{
    dtctl_output_t *out = self->out;
    const char *state = member->id == config->leader ? "-"
                        : !member->followed          ? "?"
                        : member->repairing          ? "repairing"
                        : !member->active            ? "silent"
                                                     : member->state;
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

// The lists of a plan, as they are once it is carried out.
static void s_print_plan (const dt_group_plan_t *plan)
{
    const dt_node_ids_t observers = admin_change_observers (plan);
    s_print_lists ("after", &plan->voters, &observers);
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

static uint64_t s_deadline_ms (const dtctl_t *self)
{
    return dtctl_now_ms () + self->timeout_ms;
}

// Among exit codes.
enum {
    AGAIN = -1,    // the configuration has to be read again, since it may have changed
    BY_STEPS = -2, // the group makes nobody a voter by itself: a member is of an older version
};

// What is asked of the group: to belong to these, or to end the change under way.
typedef struct {
    const char *action; // for messages
    const dt_group_plan_t *plan;
    bool commits;
    uint64_t deadline_ms; // for trying again
} s_wish_t;

static int s_ask (dtctl_t *self, const s_wish_t *wish, dt_result_t **result)
{
    dt_call_options_t options = dtctl_call_options (self, 0);
    return wish->plan      ? dt_client_group_change (self->client, wish->plan, &options, result)
           : wish->commits ? dt_client_group_commit (self->client, 0, &options, result)
                           : dt_client_group_abort (self->client, 0, &options, result);
}

// Ask until it is answered for good: another change may be on its way, or the leader just
// beginning. A plan is asked for once, AGAIN: it may not fit any more.
static int s_ask_patiently (dtctl_t *self, const s_wish_t *wish)
{
    for (;;) {
        dt_result_t *result = NULL;
        int code = s_ask (self, wish, &result);
        bool busy = code == DT_CHANGE_BUSY || code == DT_NOT_READY;
        if (busy && dtctl_now_ms () < wish->deadline_ms) {
            dt_result_free (&result);
            dtctl_nap (RETRY_MS);
            if (wish->plan) {
                return AGAIN;
            }
            continue;
        }
        if (code == DT_NOT_CAUGHT_UP && wish->plan && wish->plan->flags & DT_GROUP_PATIENT) {
            dt_result_free (&result);
            return BY_STEPS;
        }
        if (!dt_code_is_success (code)) {
            return dtctl_fail_free (wish->action, dt_bytes (NULL, 0), code, &result);
        }
        dt_result_free (&result);
        return 0;
    }
}

// Then a change takes one step, and there is nothing to wait for in between.
static bool s_same_voters (const dt_group_t *config, const dt_group_plan_t *target)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < target->voters.count; i++) {
        kept += admin_change_has (&config->voters, target->voters.ids[i]);
    }
    return kept == target->voters.count && kept == config->voters.count;
}

// Whether a command ends with the change carried out, and says so.
static bool s_carries_out (const dtctl_t *self)
{
    return !dtctl_args_has (&self->args, "dry-run") && !dtctl_args_has (&self->args, "prepare");
}

// How one change is tried, until it is carried out or refused for good.
typedef struct {
    uint64_t deadline_ms;
    uint64_t shown; // index of the configuration that was printed last
    bool patient;   // a new voter may have to catch up first: the group sees to it
} s_tries_t;

static int s_prepare (dtctl_t *self, const dt_group_t *config, dt_group_plan_t *target,
                      s_tries_t *tries)
{
    if (tries->shown != config->index) {
        s_print_lists ("before", &config->voters, &config->observers);
        s_print_plan (target);
        tries->shown = config->index;
    }
    bool forced = dtctl_args_has (&self->args, "force");
    if ((forced || dtctl_args_has (&self->args, "dry-run")) &&
        !admin_group_lives (config, &target->voters)) {
        fprintf (stderr,
                 "too few of the voters in the new membership are alive to form a quorum: %s\n",
                 forced ? "the group will not accept writes until a quorum is back"
                        : "the change would be refused without --force");
    }
    if (dtctl_args_has (&self->args, "dry-run")) {
        return 0;
    }
    bool waits = dtctl_args_has (&self->args, "prepare") && !s_same_voters (config, target);
    target->flags |= waits ? 0 : DT_GROUP_AUTO_COMMIT;
    target->flags |= forced ? DT_GROUP_FORCE : tries->patient ? DT_GROUP_PATIENT : 0;
    int rc = s_ask_patiently (
        self, &(s_wish_t){.action = "change", .plan = target, .deadline_ms = tries->deadline_ms});
    if (rc == 0 && waits) {
        dtctl_output_simple (
            self->out,
            "prepared: the group now needs a majority of both the old and the new voters. Finish "
            "the change with dtctl config commit, or cancel it with dtctl config abort\n");
    }
    return rc;
}

static int s_try_change (dtctl_t *self, const admin_change_t *change, s_tries_t *tries, bool *done)
{
    int rc;
    dt_group_t *config = dtctl_group_latest (self, &rc);
    dt_group_plan_t *target = dt_zalloc (1, sizeof *target);
    const char *why = NULL;
    *done = false;
    bool changes = (config->joint && config->auto_commit) || admin_change_may_vanish (config);
    if (rc == 0 && changes && dtctl_now_ms () < tries->deadline_ms) {
        dtctl_nap (RETRY_MS); // another change, which ends by itself
        rc = AGAIN;
    }
    if (rc == 0) {
        int fits = admin_change_target (config, change, target, &why);
        if (fits < 0) {
            dtctl_complain ("node %" PRIu32 ": %s", change->id, why);
            rc = DTCTL_EXIT_PRECONDITION;
        } else if (fits == 1) {
            *done = true;
        } else {
            rc = s_prepare (self, config, target, tries);
        }
    }
    free (target);
    free (config);
    return rc;
}

static int s_request (dtctl_t *self, const admin_change_t *change, bool patient, bool *done)
{
    s_tries_t tries = {.deadline_ms = s_deadline_ms (self), .patient = patient};
    int rc;
    do {
        rc = s_try_change (self, change, &tries, done);
    } while (rc == AGAIN);
    return rc;
}

// One step; done: nothing had to be changed.
static int s_change (dtctl_t *self, const admin_change_t *change, bool *done)
{
    return s_request (self, change, false, done);
}

// How far a node is that is to vote.
typedef enum {
    STEP_OBSERVES,  //
    STEP_NEAR,      // near enough to become voter
    STEP_JOINS,     // the change of voters is under way
    STEP_DONE,      // it votes, or has taken the place of an observer
    STEP_CANCELLED, // the group was to make it a voter, and is not any more
} s_step_t;

static s_step_t s_find_step (const dt_group_t *config, const dt_group_node_t *node,
                             const admin_change_t *change, bool by_group)
{
    const uint32_t id = change->id;
    if (change->kind == ADMIN_CHANGE_SUCCEED) {
        return !admin_change_belongs (config, change->replaced) ? STEP_DONE
               : node && node->succeeds                         ? STEP_OBSERVES
                                                                : STEP_CANCELLED;
    }
    if (config->joint && admin_change_has (&config->next_voters, id)) {
        return STEP_JOINS;
    }
    if (admin_change_has (&config->voters, id)) {
        return STEP_DONE;
    }
    if (by_group) {
        return node && node->succeeds ? STEP_OBSERVES : STEP_CANCELLED;
    }
    bool near = node && node->active && node->match > 0 &&
                node->match + CATCH_UP_ENTRIES >= admin_group_last (config);
    return near ? STEP_NEAR : STEP_OBSERVES;
}

// Wait until a node is what it was to become, by_group, or else near enough to be made that.
static int s_wait (dtctl_t *self, const admin_change_t *change, bool by_group)
{
    const uint32_t id = change->id;
    const bool observes = change->kind == ADMIN_CHANGE_SUCCEED;
    uint64_t deadline_ms = s_deadline_ms (self);
    bool terminal = isatty (STDERR_FILENO);
    for (;;) {
        int rc;
        dt_group_t *config =
            by_group ? dtctl_group_latest (self, &rc) : dtctl_group_config (self, &rc);
        uint64_t last = admin_group_last (config);
        const dt_group_node_t *node = NULL;
        for (uint32_t i = 0; i < config->members_count; i++) {
            node = config->members[i].id == id ? &config->members[i] : node;
        }
        s_step_t step = s_find_step (config, node, change, by_group);
        uint64_t lag = node && node->match < last ? last - node->match : 0;
        bool active = node && node->active;
        free (config);
        if (terminal) {
            fputs ("\r\033[K", stderr);
        }
        if (rc != 0 || step == STEP_DONE || step == STEP_NEAR) {
            return rc;
        }
        if (step == STEP_CANCELLED) {
            dtctl_complain ("node %" PRIu32
                            " will not %s: another client has cancelled or changed the request",
                            id, observes ? "replace the old node" : "become a voter");
            return DTCTL_EXIT_PRECONDITION;
        }
        if (dtctl_now_ms () >= deadline_ms) {
            dtctl_complain (
                "node %" PRIu32 " is an observer and did not catch up in time (%s%" PRIu64
                " entries behind): %s",
                id, active ? "" : "not answering, ", lag,
                observes   ? "the group will complete the replacement once the node has caught up"
                : by_group ? "the group makes it a voter once it has caught up"
                           : "run the same command again to continue");
            return DTCTL_EXIT_ERROR;
        }
        if (terminal) {
            fprintf (stderr, "node %" PRIu32 " is catching up: %s%" PRIu64 " entries behind", id,
                     active ? "" : "no answer yet, ", lag);
        }
        dtctl_nap (CATCH_UP_POLL_MS);
    }
}

// Have a node vote once it has caught up, and wait for it; change: to what it is then. The group sees
// to it, whether this program waits or not; where it cannot, this program takes the steps.
static int s_join (dtctl_t *self, const admin_change_t *change, bool by_group)
{
    bool done = false;
    int rc = by_group ? s_request (self, change, true, &done) : BY_STEPS;
    if (rc != BY_STEPS) {
        return rc != 0 || done ? rc : s_wait (self, change, true);
    }
    admin_change_t observe = *change;
    observe.kind = ADMIN_CHANGE_ADD_OBSERVER;
    rc = s_change (self, &observe, &done);
    rc = rc == 0 ? s_wait (self, change, false) : rc;
    return rc == 0 ? s_change (self, change, &done) : rc;
}

// Whether the group is asked to see to a change of voters.
static bool s_leaves_it_to_group (const dtctl_t *self)
{
    return s_carries_out (self) && !dtctl_args_has (&self->args, "force");
}

// A node to be added votes: that is what was wanted, or more. It may be somewhere else by now.
static int s_votes_already (dtctl_t *self, admin_change_t *change)
{
    uint32_t id = change->id;
    bool done = true;
    if (dtctl_args_has (&self->args, "observer")) {
        dtctl_complain ("node %" PRIu32 " is a voter: dtctl member demote %" PRIu32
                        " makes it an observer",
                        id, id);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (change->peer || change->service) {
        change->kind = ADMIN_CHANGE_ADDRESS;
        int rc = s_change (self, change, &done);
        if (rc != 0 || (!done && !s_carries_out (self))) {
            return rc;
        }
    }
    dtctl_output_simple (self->out, "node %" PRIu32 " is a voter%s\n", id,
                         done ? " already" : ", and its address has been updated");
    return 0;
}

// Add a node that does not vote yet; a dry run says which steps that takes.
static int s_add (dtctl_t *self, const dt_group_t *config, admin_change_t *change)
{
    bool done;
    bool stays = dtctl_args_has (&self->args, "observer");
    bool dry_run = dtctl_args_has (&self->args, "dry-run");
    dt_group_node_t place = {0};
    int rc = dtctl_group_bring (self, config, change, &place);
    if (rc == 0 && !stays && !dry_run) {
        change->kind = ADMIN_CHANGE_ADD_VOTER;
        return s_join (self, change, s_leaves_it_to_group (self));
    }
    rc = rc == 0 ? s_change (self, change, &done) : rc;
    if (rc == 0 && !stays) {
        s_print_promoted (config, change->id);
    }
    return rc;
}

// A member with its addresses. They are empty if the node is not a member.
static dt_group_node_t s_find_member (const dt_group_t *config, uint32_t id)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (config->members[i].id == id) {
            return config->members[i];
        }
    }
    return (dt_group_node_t){.id = id};
}

// A voter without a replica may have voted and acknowledged writes with an earlier data directory.
// So it leaves the group, and does not count again until it has caught up like any new member.
static int s_remove_absent (dtctl_t *self, const dt_group_t *config, uint32_t id,
                            dtctl_absent_t absence)
{
    if (absence == DTCTL_ABSENT_REMOVED) {
        dtctl_complain ("node %" PRIu32 " is a voter, but has given up its replica of the group; "
                        "dtctl cluster says what to do",
                        id);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (!dtctl_group_is_from_leader (config)) {
        dtctl_complain ("node %" PRIu32 " is a voter without a replica, and cannot get one while "
                        "the group has no leader; dtctl cluster says what to do",
                        id);
        return DTCTL_EXIT_UNAVAILABLE;
    }
    const bool dry_run = dtctl_args_has (&self->args, "dry-run");
    if (!dry_run && !s_leaves_it_to_group (self)) {
        dtctl_complain ("node %" PRIu32 " is a voter without a replica; to give it one, run this "
                        "command without --force and --prepare",
                        id);
        return DTCTL_EXIT_PRECONDITION;
    }
    fprintf (stderr, "node %" PRIu32 " is a voter without a replica, so it %s removed and added again\n",
             id, dry_run ? "would be" : "is");
    bool done;
    const admin_change_t removal = {.kind = ADMIN_CHANGE_REMOVE, .id = id};
    return dry_run ? 0 : s_change (self, &removal, &done);
}

static int s_member_add (dtctl_t *self, uint32_t id)
{
    admin_change_t change = {.kind = ADMIN_CHANGE_ADD_OBSERVER,
                             .id = id,
                             .peer = dtctl_args_value (&self->args, "peer"),
                             .service = dtctl_args_value (&self->args, "service")};
    int rc = 0;
    dt_group_t *config = dtctl_group_latest (self, &rc);
    bool voter = rc == 0 && admin_change_has (&config->voters, id);
    dt_group_node_t member = s_find_member (config, id);
    bool moves = admin_change_belongs (config, id) &&
                 ((change.peer && strcmp (change.peer, member.peer) != 0) ||
                  (change.service && strcmp (change.service, member.service) != 0));
    if (change.service) {
        snprintf (member.service, sizeof member.service, "%s", change.service);
    }
    const dtctl_absent_t absence = voter && !dtctl_args_has (&self->args, "observer")
                                       ? dtctl_absent_ask (self, &member, self->group)
                                       : DTCTL_ABSENT_NO;
    if (absence != DTCTL_ABSENT_NO) {
        rc = s_remove_absent (self, config, id, absence);
        free (config);
        if (rc != 0 || !s_carries_out (self)) {
            return rc;
        }
        change.peer = change.peer ? change.peer : member.peer; // The group has forgotten them.
        change.service = member.service;
        config = dtctl_group_latest (self, &rc);
        voter = false;
    }
    if (rc == 0 && !voter) {
        rc = s_add (self, config, &change);
    }
    free (config);
    if (voter) {
        rc = s_votes_already (self, &change);
    }
    bool dry_run = dtctl_args_has (&self->args, "dry-run");
    bool stays = dtctl_args_has (&self->args, "observer") || dry_run;
    if (rc == 0 && !voter && (s_carries_out (self) || (stays && !dry_run))) {
        dtctl_output_simple (self->out, "node %" PRIu32 " is %s\n", id,
                             stays ? "an observer" : "a voter");
    }
    if (rc == 0 && moves) {
        dtctl_others_name_groups (self, DTCTL_OTHERS_MOVED, &member, 0);
    }
    return rc;
}

// Have a node take the place of an observer once it has caught up. Here, too, the group sees to it.
static int s_relieve (dtctl_t *self, const admin_change_t *replace)
{
    admin_change_t change = *replace;
    change.kind = ADMIN_CHANGE_SUCCEED;
    bool done;
    int rc = s_change (self, &change, &done);
    dt_group_t *config = rc == 0 ? dtctl_group_latest (self, &rc) : NULL;
    bool awaits = rc == 0 && admin_change_succeeds (config, change.id) == change.replaced;
    bool taken = rc == 0 && !admin_change_belongs (config, change.replaced);
    free (config);
    return rc != 0  ? rc
           : taken  ? 0
           : awaits ? s_wait (self, &change, true)
                    : s_join (self, replace, false); // a member is of an older version
}

// Take a node's place by another, in one change once the new one has caught up.
static int s_member_replace (dtctl_t *self, uint32_t old)
{
    uint64_t id = 0;
    if (self->args.arguments_count < 3 ||
        dtctl_parse_number (self->args.arguments[2], UINT32_MAX, &id) != 0 || id == 0 ||
        id == old) {
        return dtctl_usage (self, "member replace OLD NEW: give two different node ids");
    }
    bool dry_run = dtctl_args_has (&self->args, "dry-run");
    admin_change_t replace = {.kind = ADMIN_CHANGE_REPLACE,
                              .id = (uint32_t) id,
                              .replaced = old,
                              .peer = dtctl_args_value (&self->args, "peer"),
                              .service = dtctl_args_value (&self->args, "service")};
    int rc;
    bool done;
    dt_group_t *config = dtctl_group_latest (self, &rc);
    bool joined = rc == 0 && admin_change_has (&config->voters, (uint32_t) id);
    const dt_group_node_t member = s_find_member (config, old);
    bool relieves = rc == 0 && admin_change_is_succession (config, &replace);
    dt_group_node_t place = {0};
    if (rc == 0 && !admin_change_belongs (config, old) &&
        !admin_change_belongs (config, (uint32_t) id)) {
        dtctl_complain ("node %" PRIu32 " does not belong to the group: nothing was changed", old);
        rc = DTCTL_EXIT_PRECONDITION;
    }
    if (rc == 0 && !joined) {
        rc = dtctl_group_bring (self, config, &replace, &place);
    }
    free (config);
    if (rc == 0) {
        bool by_group = s_leaves_it_to_group (self);
        rc = joined || dry_run      ? s_change (self, &replace, &done)
             : relieves && by_group ? s_relieve (self, &replace)
                                    : s_join (self, &replace, by_group);
    }
    if (rc == 0 && s_carries_out (self)) {
        dtctl_output_simple (self->out,
                             "node %" PRIu64 " has taken the place of node %" PRIu32 "\n", id, old);
    }
    if (rc == 0) {
        dtctl_others_name_groups (self, DTCTL_OTHERS_REPLACED, &member, (uint32_t) id);
    }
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
    if (strcmp (verb, "add") == 0) {
        return s_member_add (self, (uint32_t) id);
    }
    if (strcmp (verb, "replace") == 0) {
        return s_member_replace (self, (uint32_t) id);
    }
    admin_change_t change = {.id = (uint32_t) id};
    const char *past;
    if (strcmp (verb, "remove") == 0) {
        change.kind = ADMIN_CHANGE_REMOVE;
        past = "removed";
    } else if (strcmp (verb, "promote") == 0) {
        change.kind = ADMIN_CHANGE_PROMOTE;
        past = "a voter";
    } else if (strcmp (verb, "demote") == 0) {
        change.kind = ADMIN_CHANGE_ADD_OBSERVER;
        past = "an observer";
    } else {
        return dtctl_usage (
            self, "member %s: unknown subcommand; use ls, add, promote, demote, remove or replace",
            verb);
    }
    dt_group_node_t member = {0};
    if (change.kind == ADMIN_CHANGE_REMOVE) { // Afterwards the group no longer has its address.
        dt_group_t *config = dtctl_group_members (self, &rc);
        member = s_find_member (config, change.id);
        free (config);
    }
    if (rc != 0) {
        return rc;
    }
    bool done;
    bool patient = change.kind == ADMIN_CHANGE_PROMOTE && s_leaves_it_to_group (self);
    rc = s_request (self, &change, patient, &done);
    if (rc == BY_STEPS) {
        rc = s_change (self, &change, &done);
    } else if (rc == 0 && patient && !done) {
        rc = s_wait (self, &change, true);
    }
    if (rc == 0 && done && change.kind == ADMIN_CHANGE_REMOVE) {
        dtctl_output_simple (self->out, "node %" PRIu64 " does not belong to the group\n", id);
    } else if (rc == 0 && (done || s_carries_out (self))) {
        dtctl_output_simple (self->out, "node %" PRIu64 " is %s%s\n", id, past,
                             done ? " already" : "");
        if (change.kind == ADMIN_CHANGE_REMOVE && self->group) {
            fprintf (stderr,
                     "the replica of group %" PRIu32
                     " stays on that node until you run dtctl group rm %" PRIu32 " --on %" PRIu64
                     "\n",
                     self->group, self->group, id);
        }
    }
    if (rc == 0 && change.kind == ADMIN_CHANGE_REMOVE) {
        dtctl_others_name_groups (self, DTCTL_OTHERS_REMOVED, &member, 0);
    }
    return rc;
}

// What the end of a change would make of the group.
static int s_show_end (dtctl_t *self, bool commit)
{
    int rc;
    dt_group_t *config = dtctl_group_latest (self, &rc);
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
    if (dtctl_args_has (&self->args, "dry-run")) {
        return s_show_end (self, commit);
    }
    int rc = dtctl_connect (self);
    if (rc == 0) {
        rc = s_ask_patiently (
            self,
            &(s_wish_t){.action = verb, .commits = commit, .deadline_ms = s_deadline_ms (self)});
    }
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
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    uint32_t leader = 0;
    dt_result_t *result = NULL;
    dt_call_options_t options = dtctl_call_options (self, 0);
    int code =
        dt_client_group_transfer (self->client, (uint32_t) target, &options, &leader, &result);
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("transfer-leader", dt_bytes (NULL, 0), code, &result);
    }
    dt_result_free (&result);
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
