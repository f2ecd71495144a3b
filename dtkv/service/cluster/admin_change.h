// admin_change - what a change of members would make of a configuration, and what it tolerates.
// Pure.

#ifndef ADMIN_CHANGE_H
#define ADMIN_CHANGE_H

#include "dtkv/client/dt_client_group.h"

typedef enum {
    ADMIN_CHANGE_ADD_OBSERVER, // a node, new or a voter so far
    ADMIN_CHANGE_ADD_VOTER,    // a node, new or an observer so far; of a voter, the address
    ADMIN_CHANGE_PROMOTE,      // an observer becomes voter
    ADMIN_CHANGE_DEMOTE,       // a voter becomes observer
    ADMIN_CHANGE_REMOVE,       // a node leaves
    ADMIN_CHANGE_SUCCEED, // a node becomes observer, and takes the place of another one once it
                          // has caught up: the group sees to that
    ADMIN_CHANGE_REPLACE, // a node becomes voter, or stays observer, in the place of one that
                          // leaves
} admin_change_kind_t;

// What is asked for.
typedef struct {
    admin_change_kind_t kind;
    uint32_t id;
    uint32_t replaced;   // REPLACE, SUCCEED: who leaves
    const char *peer;    // ADD_*, REPLACE: endpoints; NULL: as they are known
    const char *service; //
} admin_change_t;

// The target of a change from a plain configuration. 0; 1: it is so already, nothing has to be
// done; DT_ERR_BAD_CHANGE: it does not fit, *why (static text) says how.
int admin_change_target (const dt_group_t *now, const admin_change_t *change,
                         dt_group_plan_t *target, const char **why);

// Whether a REPLACE is about an observer that leaves for another one: better a SUCCEED, so that there is
// no time without.
bool admin_change_is_succession (const dt_group_t *now, const admin_change_t *change);

// The observers of a plan once it is carried out: without those whose places others take.
dt_node_ids_t admin_change_observers (const dt_group_plan_t *plan);

// Whether another configuration may still take the place, and the index, of this one, as the leader
// tells it: nobody who follows has applied it. What is made from it could then undo that other one.
bool admin_change_may_vanish (const dt_group_t *now);

// Whom a node succeeds once it has caught up, as dt_group_node_t has it; 0: it stays what it is.
uint32_t admin_change_succeeds (const dt_group_t *now, uint32_t id);

// How many voters may fail while the group goes on.
uint32_t admin_change_tolerates (const dt_node_ids_t *voters);

// How many more voters may fail than those that are not well: less than 0 if there is no quorum.
int admin_change_spare (const dt_node_ids_t *voters, const dt_node_ids_t *well);

// Whether an id is in a list.
bool admin_change_has (const dt_node_ids_t *ids, uint32_t id);

// Whether two lists have the same ids, in any order.
bool admin_change_equal (const dt_node_ids_t *one, const dt_node_ids_t *other);

// Whether a node is a voter or an observer of a group.
bool admin_change_belongs (const dt_group_t *group, uint32_t id);

#endif // ADMIN_CHANGE_H
