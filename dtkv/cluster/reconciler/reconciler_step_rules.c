#include "dtkv/cluster/reconciler/reconciler_step_rules.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"

// Under load no replica is ever level with the leader. This is the lag that a leader accepts, too.
enum { LAG_ENTRIES_MAX = 5000 };

typedef enum { ROLE_NONE, ROLE_OBSERVER, ROLE_VOTER } s_role_t;

static s_role_t s_role (const reconciler_config_t *config, uint32_t id)
{
    return cluster_ids_has (&config->voters, id)      ? ROLE_VOTER
           : cluster_ids_has (&config->observers, id) ? ROLE_OBSERVER
                                                      : ROLE_NONE;
}

// The role that `from` gives up and `to` takes.
static s_role_t s_step_role (const cluster_step_t *step)
{
    return step->marks & RECONCILER_MARK_OBSERVER ? ROLE_OBSERVER : ROLE_VOTER;
}

__attribute__ ((format (printf, 2, 3))) static reconciler_decision_t
s_because (reconciler_action_t action, const char *format, ...)
{
    reconciler_decision_t decision = {.action = action};
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (decision.why, sizeof decision.why, format, arguments);
    va_end (arguments);
    return decision;
}

static reconciler_decision_t s_mark (uint32_t marks)
{
    return (reconciler_decision_t){.action = RECONCILER_ACTION_MARK, .marks = marks};
}

static reconciler_decision_t s_change_without (const reconciler_config_t *config, uint32_t id)
{
    reconciler_decision_t decision = {.action = RECONCILER_ACTION_CHANGE,
                                      .lists = {config->voters, config->observers}};
    cluster_ids_remove (&decision.lists.voters, id);
    cluster_ids_remove (&decision.lists.observers, id);
    return decision;
}

// A configuration that is not committed may be replaced by another with the same index. A change
// made from the first would then pass the leader's check, and undo the second.
static bool s_is_committed (const reconciler_config_t *config)
{
    bool is_committed = config->voters.count == 1 && config->voters.ids[0] == config->leader;
    for (uint32_t i = 0; i < config->members_count; i++) {
        is_committed = is_committed || config->members[i].applied >= config->index;
    }
    return is_committed;
}

static bool s_is_live (const reconciler_config_t *config, uint32_t id)
{
    const reconciler_member_t *member = reconciler_config_member (config, id);
    return id == config->leader ||
           (member && member->is_active && !member->is_repairing && !member->is_damaged);
}

static bool s_has_caught_up (const reconciler_config_t *config, const reconciler_member_t *member)
{
    uint64_t last = 0;
    for (uint32_t i = 0; i < config->members_count; i++) {
        last = config->members[i].match > last ? config->members[i].match : last;
    }
    // In a short log even an empty replica is within the lag. One that has applied the latest
    // configuration has everything that was written before it joined.
    return !member->receives_snapshot && member->applied >= config->index &&
           last - member->match <= LAG_ENTRIES_MAX;
}

// How many more of these voters may fail.
static int s_spare (const reconciler_config_t *config, const cluster_ids_t *voters)
{
    int live = 0;
    for (uint32_t i = 0; i < voters->count; i++) {
        live += s_is_live (config, voters->ids[i]);
    }
    return live - (int) (voters->count / 2 + 1);
}

// Whether the group is about to promote or replace one of the step's nodes at an operator's request.
static bool s_meets_succession (const cluster_step_t *step, const reconciler_config_t *config)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        const reconciler_member_t *member = &config->members[i];
        bool succeeds_one = member->succeeds == step->from || member->succeeds == step->to;
        bool is_one = member->id == step->from || member->id == step->to;
        if (member->succeeds != 0 && (succeeds_one || is_one)) {
            return true;
        }
    }
    return false;
}

static reconciler_decision_t s_overtaken (const cluster_step_t *step)
{
    return s_because (RECONCILER_ACTION_GIVE_UP, "group %u has changed since the step was planned",
                      step->group);
}

static reconciler_decision_t s_wait_for_target (const cluster_step_t *step,
                                                const reconciler_config_t *config)
{
    const reconciler_member_t *target = reconciler_config_member (config, step->to);
    if (!target->is_active) {
        return s_because (RECONCILER_ACTION_WAIT, "node %u does not answer the leader of group %u",
                          step->to, step->group);
    }
    if (target->is_damaged) {
        return s_because (RECONCILER_ACTION_WAIT,
                          "the replica of group %u on node %u is damaged, or the node is too old",
                          step->group, step->to);
    }
    return s_because (RECONCILER_ACTION_CATCH_UP, "node %u is catching up with group %u", step->to,
                      step->group);
}

static bool s_target_is_ready (const cluster_step_t *step, const reconciler_config_t *config)
{
    return s_is_live (config, step->to) &&
           s_has_caught_up (config, reconciler_config_member (config, step->to));
}

static reconciler_decision_t s_lead (const cluster_step_t *step, const reconciler_config_t *config)
{
    if (config->leader == step->to) {
        return (reconciler_decision_t){.action = RECONCILER_ACTION_DONE};
    }
    if (step->marks & RECONCILER_MARK_UNDO) {
        return (reconciler_decision_t){.action = RECONCILER_ACTION_UNDONE};
    }
    // The leader need not be `from`: a leader that an earlier step removed chose its own successor.
    if (config->is_joint || s_role (config, step->to) != ROLE_VOTER) {
        return s_overtaken (step);
    }
    // Writes wait during a transfer, for as long as the new leader needs to catch up.
    return s_target_is_ready (step, config)
               ? (reconciler_decision_t){.action = RECONCILER_ACTION_TRANSFER}
               : s_wait_for_target (step, config);
}

// The planner saw the group through reports, which may be old. Compare the step with the real group.
static reconciler_decision_t s_check (const cluster_step_t *step, const reconciler_config_t *config)
{
    s_role_t source = s_role (config, step->from);
    s_role_t target = s_role (config, step->to);
    // `member add` or `member replace` is waiting for a node that is down and is to leave. That
    // change would never end by itself, so it is called off, and the plan then looks again.
    const reconciler_member_t *leaver = reconciler_config_member (config, step->from);
    if (source == ROLE_OBSERVER && leaver->succeeds != 0 && !leaver->is_active) {
        return s_change_without (config, step->from);
    }
    if (s_meets_succession (step, config)) {
        return s_because (RECONCILER_ACTION_GIVE_UP,
                          "group %u is waiting to promote an observer; let that finish, or cancel "
                          "it with dtctl config abort",
                          step->group);
    }
    if ((step->from != 0 && source == ROLE_NONE) || target == ROLE_VOTER) {
        return s_overtaken (step);
    }
    return s_mark (RECONCILER_MARK_CHECKED |
                   (source == ROLE_OBSERVER ? RECONCILER_MARK_OBSERVER : 0) |
                   (target == ROLE_OBSERVER ? RECONCILER_MARK_KEEPS_TARGET : 0) |
                   (target == ROLE_OBSERVER || step->to == 0 ? RECONCILER_MARK_JOINED : 0));
}

static bool s_is_reached (const cluster_step_t *step, const reconciler_config_t *config)
{
    // Without the mark, an operator has made the same change, and the old replica is theirs to keep.
    return step->marks & RECONCILER_MARK_JOINED && s_role (config, step->from) == ROLE_NONE &&
           (step->to == 0 || s_role (config, step->to) == s_step_role (step));
}

static reconciler_decision_t s_finish (const cluster_step_t *step,
                                       const reconciler_config_t *config)
{
    // A leader that has been removed hands over by itself. Deleting its replica first would leave
    // the group without a leader for an election timeout.
    if (config->leader == step->from) {
        return s_because (RECONCILER_ACTION_WAIT, "node %u is handing over the lead of group %u",
                          step->from, step->group);
    }
    return (reconciler_decision_t){.action = RECONCILER_ACTION_DONE, .leftover = step->from};
}

// The mark that says what has become of the swap of a move that has not reached its goal; 0 if there
// is nothing new to record. If both nodes have left the group, an operator has removed the target
// before the step saw that its swap had gone through. Undoing removes the target too, so it first
// records that there was no swap.
static uint32_t s_judge_swap (const cluster_step_t *step, const reconciler_config_t *config)
{
    if (step->kind != CLUSTER_STEP_MOVE || !(step->marks & RECONCILER_MARK_JOINED) ||
        step->marks & (RECONCILER_MARK_STRANDED | RECONCILER_MARK_UNSWAPPED)) {
        return 0;
    }
    if (s_role (config, step->from) == ROLE_NONE && s_role (config, step->to) == ROLE_NONE) {
        return RECONCILER_MARK_STRANDED;
    }
    return step->marks & RECONCILER_MARK_UNDO ? RECONCILER_MARK_UNSWAPPED : 0;
}

static reconciler_decision_t s_undo (const cluster_step_t *step, const reconciler_config_t *config)
{
    reconciler_decision_t undone = {.action = RECONCILER_ACTION_UNDONE};
    if (step->to == 0 || step->marks & RECONCILER_MARK_KEEPS_TARGET ||
        dt_planted (DT_PLANTED_STEP_NOT_UNDONE)) {
        return undone;
    }
    s_role_t role = s_role (config, step->to);
    // An operator who has promoted the target, or has asked for that, wants it to stay.
    if (role == ROLE_OBSERVER && reconciler_config_member (config, step->to)->succeeds == 0) {
        return s_change_without (config, step->to);
    }
    undone.leftover = role == ROLE_NONE ? step->to : 0;
    return undone;
}

static reconciler_decision_t s_join (const cluster_step_t *step, const reconciler_config_t *config)
{
    // Planning again would add the node again, and so undo what the operator did.
    if (step->marks & RECONCILER_MARK_JOINED) {
        return s_because (RECONCILER_ACTION_FAIL,
                          "another client removed node %u from group %u while it was catching up",
                          step->to, step->group);
    }
    reconciler_decision_t decision = {.action = RECONCILER_ACTION_JOIN,
                                      .lists = {config->voters, config->observers}};
    if (config->members_count == CLUSTER_MEMBERS_MAX ||
        !cluster_ids_add (&decision.lists.observers, step->to)) {
        return s_because (RECONCILER_ACTION_FAIL, "group %u has %d members, which is the limit",
                          step->group, CLUSTER_MEMBERS_MAX);
    }
    return decision;
}

static reconciler_decision_t s_remove (const cluster_step_t *step,
                                       const reconciler_config_t *config)
{
    reconciler_decision_t decision = s_change_without (config, step->from);
    const cluster_ids_t *rest = &decision.lists.voters;
    if (rest->count == 0) {
        return s_because (RECONCILER_ACTION_GIVE_UP, "node %u is the only voter of group %u",
                          step->from, step->group);
    }
    // The operator has accepted a smaller group, but not one whose remaining voters are down.
    bool is_rest_live = s_spare (config, rest) == (int) (rest->count - 1) / 2;
    if (!is_rest_live && s_spare (config, rest) < s_spare (config, &config->voters)) {
        return s_because (RECONCILER_ACTION_WAIT,
                          "group %u needs the replica on node %u while another voter is down",
                          step->group, step->from);
    }
    return decision;
}

// The target takes the source's place in one change, so the group is never short of a replica.
static reconciler_decision_t s_swap (const cluster_step_t *step, const reconciler_config_t *config)
{
    // Even a target that has caught up could not store the group's next entries.
    const reconciler_member_t *target = reconciler_config_member (config, step->to);
    if (target->is_active && target->is_disk_full) {
        return s_because (RECONCILER_ACTION_BACK_OFF,
                          "the disk of node %u is too full for a replica of group %u; free some "
                          "space on it, or use another node",
                          step->to, step->group);
    }
    if (target->is_active && target->lacks_memory && s_step_role (step) == ROLE_VOTER) {
        return s_because (
            RECONCILER_ACTION_HOLD,
            "node %u has too little memory for group %u, and as a voter it would stop "
            "the group's writes; restart it with more memory or a higher memory-max",
            step->to, step->group);
    }
    if (!s_target_is_ready (step, config)) {
        return s_wait_for_target (step, config);
    }
    reconciler_decision_t decision = s_change_without (config, step->from);
    if (s_step_role (step) == ROLE_VOTER) {
        cluster_ids_remove (&decision.lists.observers, step->to);
        if (!cluster_ids_add (&decision.lists.voters, step->to)) {
            return s_overtaken (step);
        }
    }
    dt_assert (s_spare (config, &decision.lists.voters) >= s_spare (config, &config->voters));
    return decision;
}

static reconciler_decision_t s_advance (const cluster_step_t *step,
                                        const reconciler_config_t *config)
{
    if (dt_planted (DT_PLANTED_SOURCE_REMOVED_EARLY) && step->kind == CLUSTER_STEP_MOVE &&
        step->marks & RECONCILER_MARK_JOINED && s_role (config, step->to) == ROLE_OBSERVER &&
        config->voters.count > 1) {
        return s_role (config, step->from) == ROLE_NONE ? s_swap (step, config)
                                                        : s_change_without (config, step->from);
    }
    bool has_source_changed = step->from != 0 && s_role (config, step->from) != s_step_role (step);
    if (has_source_changed || s_role (config, step->to) == ROLE_VOTER ||
        s_meets_succession (step, config)) {
        return s_overtaken (step);
    }
    if (step->to == 0) {
        return s_remove (step, config);
    }
    if (s_role (config, step->to) == ROLE_NONE) {
        return s_join (step, config);
    }
    return step->marks & RECONCILER_MARK_JOINED ? s_swap (step, config)
                                                : s_mark (RECONCILER_MARK_JOINED);
}

static bool s_is_well_formed (const cluster_step_t *step)
{
    switch (step->kind) {
    case CLUSTER_STEP_MOVE:
        return step->from != 0 && step->to != 0 && step->from != step->to;
    case CLUSTER_STEP_ADD:
        return step->from == 0 && step->to != 0 && !(step->marks & RECONCILER_MARK_OBSERVER);
    case CLUSTER_STEP_REMOVE:
        return step->from != 0 && step->to == 0;
    default:
        return step->kind == CLUSTER_STEP_LEAD && step->to != 0;
    }
}

static reconciler_decision_t s_decide (const cluster_step_t *step,
                                       const reconciler_config_t *config)
{
    bool is_undone = step->marks & RECONCILER_MARK_UNDO;
    if (!s_is_well_formed (step)) {
        return s_because (is_undone ? RECONCILER_ACTION_UNDONE : RECONCILER_ACTION_FAIL,
                          "this version does not know the step for group %u", step->group);
    }
    if (step->kind == CLUSTER_STEP_LEAD) {
        return s_lead (step, config);
    }
    bool is_checked = step->marks & RECONCILER_MARK_CHECKED;
    if (is_undone && !is_checked) {
        return (reconciler_decision_t){.action = RECONCILER_ACTION_UNDONE};
    }
    // A step's own joint configuration commits itself, so this one is an operator's.
    if (config->is_joint && !config->commits_itself) {
        return s_because (
            RECONCILER_ACTION_WAIT,
            "group %u has a prepared change; end it with dtctl config commit or abort",
            step->group);
    }
    if (config->is_joint || !s_is_committed (config)) {
        return s_because (RECONCILER_ACTION_WAIT, "group %u is committing a change of its members",
                          step->group);
    }
    if (!is_checked) {
        return s_check (step, config);
    }
    if (s_is_reached (step, config)) {
        return s_finish (step, config);
    }
    const uint32_t swap_mark = s_judge_swap (step, config);
    if (swap_mark != 0) {
        return s_mark (swap_mark);
    }
    return is_undone ? s_undo (step, config) : s_advance (step, config);
}

static void s_check_change (const cluster_step_t *step, const reconciler_config_t *config,
                            const cluster_ids_t *voters)
{
    dt_assert (!config->is_joint);
    dt_assert (s_is_committed (config));
    dt_assert (voters->count + (step->kind == CLUSTER_STEP_REMOVE) >= config->voters.count);
    for (uint32_t i = 0; i < config->voters.count; i++) {
        if (!cluster_ids_has (voters, config->voters.ids[i])) {
            dt_assert (config->voters.ids[i] == step->from);
            dt_assert (step->marks & RECONCILER_MARK_CHECKED);
            dt_assert (!(step->marks & RECONCILER_MARK_UNDO));
        }
    }
}

reconciler_decision_t reconciler_step_decide (const cluster_step_t *step,
                                              const reconciler_config_t *config)
{
    const reconciler_decision_t decision = s_decide (step, config);
    dt_assert (s_role (config, decision.leftover) == ROLE_NONE);
    dt_assert (decision.action != RECONCILER_ACTION_MARK || (decision.marks & ~step->marks));
    if (decision.action == RECONCILER_ACTION_JOIN || decision.action == RECONCILER_ACTION_CHANGE) {
        s_check_change (step, config, &decision.lists.voters);
    }
    return decision;
}
