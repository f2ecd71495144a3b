// admin_members - changes who belongs to a group. Failures are reported as service_caller.h says.

#ifndef ADMIN_MEMBERS_H
#define ADMIN_MEMBERS_H

#include "base/dt_buffer.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_work.h"

// It is large, so allocate it.
typedef struct admin_members admin_members_t;
struct admin_members {
    admin_work_t *work;
    bool is_forced;     // As DT_GROUP_FORCE.
    bool only_prepares; // A change of voters stays in joint consensus.
    // `plan` is about to be sent, or would be. May be NULL.
    void (*on_plan) (const admin_members_t *self);
    // Show how far a new member is, or with an empty text, take that back. If this is NULL, nothing
    // waits for a node to catch up, and a change that the group cannot complete by itself fails.
    void (*on_wait) (const char *text);

    // The rest starts as zeros, and describes the last step.
    dt_group_t config;    // What it was made from.
    dt_group_plan_t plan; // What it has asked for.
    bool was_so;          // Nothing had to be changed.
    bool is_prepared;     // The group waits for a commit or an abort.
    bool was_absent;      // The node was a voter without a replica, so it leaves and joins again.
};

// Read `config`. Call this first.
int admin_members_read (admin_members_t *self);

// Make a change, in as many steps as it takes. A node that is to join is given the group first, if it
// runs. The kind is not SUCCEED, which is chosen here.
int admin_members_change (admin_members_t *self, const admin_change_t *wanted);

// How many more of `voters` may fail, given the members that do not answer the leader; less than 0 if they
// have no quorum. A node that is not a voter yet counts as alive, because it must catch up first.
int admin_members_spare (const dt_group_t *config, const dt_node_ids_t *voters);

// Append a warning, with a terminating zero, if some of `voters` do not answer. False: all answer.
bool admin_members_warn (const dt_group_t *config, const dt_node_ids_t *voters, dt_buffer_t *text);

// Commit or abort the change that is under way.
int admin_members_end (admin_work_t *work, bool commits);

// Have the voter *node lead, or any suitable one if that is 0. Sets *node to the new leader.
int admin_members_lead (admin_work_t *work, uint32_t *node);

#endif // ADMIN_MEMBERS_H
