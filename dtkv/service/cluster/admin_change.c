#include "dtkv/service/cluster/admin_change.h"

#include <string.h>

#include "base/dt_error.h"

bool admin_change_has (const dt_node_ids_t *ids, uint32_t id)
{
    for (uint32_t i = 0; i < ids->count; i++) {
        if (ids->ids[i] == id) {
            return true;
        }
    }
    return false;
}

bool admin_change_equal (const dt_node_ids_t *one, const dt_node_ids_t *other)
{
    bool is_equal = one->count == other->count;
    for (uint32_t i = 0; is_equal && i < one->count; i++) {
        is_equal = admin_change_has (other, one->ids[i]);
    }
    return is_equal;
}

bool admin_change_belongs (const dt_group_t *group, uint32_t id)
{
    return admin_change_has (&group->voters, id) || admin_change_has (&group->observers, id);
}

uint32_t admin_change_succeeds (const dt_group_t *now, uint32_t id)
{
    uint32_t succeeds = 0;
    for (uint32_t i = 0; i < now->members_count; i++) {
        succeeds = now->members[i].id == id ? now->members[i].succeeds : succeeds;
    }
    return succeeds;
}

bool admin_change_is_succession (const dt_group_t *now, const admin_change_t *change)
{
    return change->kind == ADMIN_CHANGE_REPLACE &&
           admin_change_has (&now->observers, change->replaced) &&
           !admin_change_has (&now->voters, change->id);
}

dt_node_ids_t admin_change_observers (const dt_group_plan_t *plan)
{
    dt_node_ids_t observers = {0};
    for (uint32_t i = 0; i < plan->observers.count; i++) {
        bool leaves = false;
        for (uint32_t j = 0; j < plan->members_count; j++) {
            leaves = leaves || plan->members[j].succeeds == plan->observers.ids[i];
        }
        if (!leaves) {
            observers.ids[observers.count++] = plan->observers.ids[i];
        }
    }
    return observers;
}

bool admin_change_may_vanish (const dt_group_t *now)
{
    bool followed = false;
    bool applied = !now->joint && now->voters.count == 1 && now->voters.ids[0] == now->leader;
    for (uint32_t i = 0; i < now->members_count; i++) {
        followed = followed || now->members[i].followed;
        applied = applied || now->members[i].applied >= now->index;
    }
    return followed && !applied;
}

uint32_t admin_change_tolerates (const dt_node_ids_t *voters)
{
    return voters->count > 0 ? (voters->count - 1) / 2 : 0;
}

int admin_change_spare (const dt_node_ids_t *voters, const dt_node_ids_t *well)
{
    int count = 0;
    for (uint32_t i = 0; i < voters->count; i++) {
        count += admin_change_has (well, voters->ids[i]);
    }
    return count - (int) (voters->count / 2 + 1);
}

static void s_take_out (dt_node_ids_t *ids, uint32_t id)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < ids->count; i++) {
        if (ids->ids[i] != id) {
            ids->ids[kept++] = ids->ids[i];
        }
    }
    ids->count = kept;
}

static bool s_put_in (dt_node_ids_t *ids, uint32_t id)
{
    if (ids->count == DT_GROUP_NODES_MAX) {
        return false;
    }
    ids->ids[ids->count++] = id;
    return true;
}

static void s_copy_members (const dt_group_t *now, dt_group_plan_t *target)
{
    target->members_count = now->members_count;
    for (uint32_t i = 0; i < now->members_count; i++) {
        target->members[i].id = now->members[i].id;
        memcpy (target->members[i].peer, now->members[i].peer, sizeof target->members[i].peer);
        memcpy (target->members[i].service, now->members[i].service,
                sizeof target->members[i].service);
    }
}

static dt_group_node_t *s_member (dt_group_plan_t *target, uint32_t id)
{
    for (uint32_t i = 0; i < target->members_count; i++) {
        if (target->members[i].id == id) {
            return &target->members[i];
        }
    }
    if (target->members_count == DT_GROUP_NODES_MAX) {
        return NULL;
    }
    dt_group_node_t *member = &target->members[target->members_count++];
    memset (member, 0, sizeof *member);
    member->id = id;
    return member;
}

static int s_fail (const char **why, const char *text)
{
    *why = text;
    return DT_ERR_BAD_CHANGE;
}

// Write down where a node is. True: it was known so.
static bool s_locate (const admin_change_t *change, dt_group_node_t *member)
{
    bool same = (!change->peer || strcmp (change->peer, member->peer) == 0) &&
                (!change->service || strcmp (change->service, member->service) == 0);
    if (change->peer) {
        strncpy (member->peer, change->peer, sizeof member->peer - 1);
    }
    if (change->service) {
        strncpy (member->service, change->service, sizeof member->service - 1);
    }
    return same;
}

static int s_add (const dt_group_t *now, const admin_change_t *change, dt_group_plan_t *target,
                  const char **why)
{
    bool known = admin_change_belongs (now, change->id);
    dt_group_node_t *member = s_member (target, change->id);
    if (!member) {
        return s_fail (why, "the group already has 32 nodes, which is the limit");
    }
    if (!known && (!change->peer || !change->service)) {
        return s_fail (why, "a new node needs --peer (its endpoint for other nodes) and --service "
                            "(its endpoint for clients)");
    }
    if ((change->kind == ADMIN_CHANGE_ADD_OBSERVER || change->kind == ADMIN_CHANGE_DEMOTE) &&
        admin_change_succeeds (now, change->id)) {
        return s_fail (why, "the node will become a voter once it has caught up; to keep it an "
                            "observer, run dtctl config abort");
    }
    bool same = s_locate (change, member) && admin_change_has (&now->observers, change->id);
    if (admin_change_has (&target->voters, change->id)) {
        s_take_out (&target->voters, change->id);
        if (target->voters.count == 0) {
            return s_fail (why, "the node is the only voter, and a group needs at least one");
        }
    }
    if (!admin_change_has (&target->observers, change->id) &&
        !s_put_in (&target->observers, change->id)) {
        return s_fail (why, "the group already has 32 observers, which is the limit");
    }
    return same ? 1 : 0;
}

static int s_give_vote (dt_group_plan_t *target, uint32_t id, const char **why)
{
    s_take_out (&target->observers, id);
    return s_put_in (&target->voters, id)
               ? 0
               : s_fail (why, "the group already has 32 voters, which is the limit");
}

static int s_add_voter (const dt_group_t *now, const admin_change_t *change,
                        dt_group_plan_t *target, const char **why)
{
    if (admin_change_has (&now->voters, change->id)) {
        return s_locate (change, s_member (target, change->id));
    }
    int rc = s_add (now, change, target, why);
    return rc < 0 ? rc : s_give_vote (target, change->id, why);
}

static int s_promote (const dt_group_t *now, const admin_change_t *change, dt_group_plan_t *target,
                      const char **why)
{
    if (admin_change_has (&now->voters, change->id)) {
        return 1;
    }
    if (!admin_change_has (&now->observers, change->id)) {
        return s_fail (why, "the node is not an observer: first add it with dtctl member add, so "
                            "that it can catch up");
    }
    return s_give_vote (target, change->id, why);
}

static int s_remove (const dt_group_t *now, const admin_change_t *change, dt_group_plan_t *target,
                     const char **why)
{
    bool votes = admin_change_has (&now->voters, change->id);
    if (!admin_change_belongs (now, change->id)) {
        return 1;
    }
    if (votes && now->voters.count == 1) {
        return s_fail (why, "the node is the only voter: add and promote another node first");
    }
    s_take_out (&target->voters, change->id);
    s_take_out (&target->observers, change->id);
    return 0;
}

static int s_succeed (const dt_group_t *now, const admin_change_t *change, dt_group_plan_t *target,
                      const char **why)
{
    if (!admin_change_has (&now->observers, change->replaced)) {
        return admin_change_has (&now->observers, change->id)
                   ? 1
                   : s_fail (why, "the node to be replaced is not an observer of the group");
    }
    if (admin_change_succeeds (now, change->id)) {
        return admin_change_succeeds (now, change->id) == change->replaced
                   ? 1
                   : s_fail (why, "the node is about to replace another node; to cancel the "
                                  "replacement, run dtctl config abort");
    }
    int rc = s_add (now, change, target, why);
    if (rc >= 0) {
        s_member (target, change->id)->succeeds = change->replaced;
        target->flags = DT_GROUP_SUCCEED;
    }
    return rc < 0 ? rc : 0;
}

static int s_replace (const dt_group_t *now, const admin_change_t *change, dt_group_plan_t *target,
                      const char **why)
{
    bool votes = admin_change_has (&now->voters, change->replaced);
    bool leaves = votes || admin_change_has (&now->observers, change->replaced);
    bool is_voter = admin_change_has (&now->voters, change->id);
    if (!leaves) {
        return is_voter || admin_change_has (&now->observers, change->id)
                   ? 1
                   : s_fail (why, "the node to be replaced does not belong to the group");
    }
    int rc = is_voter ? 0 : s_add (now, change, target, why);
    if (rc < 0) {
        return rc;
    }
    s_take_out (&target->voters, change->replaced);
    s_take_out (&target->observers, change->replaced);
    if (votes && !is_voter) {
        s_take_out (&target->observers, change->id);
        (void) s_put_in (&target->voters, change->id); // there is room: one has left
    }
    return 0;
}

int admin_change_target (const dt_group_t *now, const admin_change_t *change,
                         dt_group_plan_t *target, const char **why)
{
    memset (target, 0, sizeof *target);
    *why = NULL;
    if (now->joint) {
        return s_fail (why, "another membership change is under way; finish it with dtctl config "
                            "commit, or cancel it with dtctl config abort");
    }
    if (change->id == 0) {
        return s_fail (why, "node ids start at 1");
    }
    target->index = now->index;
    target->voters = now->voters;
    target->observers = now->observers;
    s_copy_members (now, target);
    switch (change->kind) {
    case ADMIN_CHANGE_ADD_OBSERVER:
    case ADMIN_CHANGE_DEMOTE:
        return s_add (now, change, target, why);
    case ADMIN_CHANGE_ADD_VOTER:
        return s_add_voter (now, change, target, why);
    case ADMIN_CHANGE_PROMOTE:
        return s_promote (now, change, target, why);
    case ADMIN_CHANGE_REMOVE:
        return s_remove (now, change, target, why);
    case ADMIN_CHANGE_SUCCEED:
        return s_succeed (now, change, target, why);
    case ADMIN_CHANGE_REPLACE:
        return s_replace (now, change, target, why);
    }
    return s_fail (why, "unknown kind of change");
}
