// What a keeper does in fibers of their own, since it may have to wait for a disk: changes of
// groups, and noting which ones have begun. Meanwhile its main fiber goes on listing and referring.
//
// Changes of one group are carried out in the order in which they came, those of different groups
// side by side. Only writes of the catalog, which is one file, wait for each other.

#include <stdlib.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/hosting/raft_keeper_internal.h"
#include "storage/node/group_steps.h"

enum {
    CHANGES_MAX = 256,
    CHANGES_OF_GROUP_MAX = 4, // so that one whose disk hangs leaves room for the others
};

struct raft_keeper_change {
    raft_keeper_t *keeper;
    raft_keeper_request_t request;
    raft_keeper_change_t *next; // came later
};

// --- changes -------------------------------------------------------------------------------------

// The oldest change of a group; NULL: there is none.
static const raft_keeper_change_t *s_first (const raft_keeper_t *self, uint32_t group_id)
{
    const raft_keeper_change_t *change = self->changes;
    while (change && change->request.asked->group_id != group_id) {
        change = change->next;
    }
    return change;
}

bool raft_keeper_is_changing (const raft_keeper_t *self, uint32_t group_id)
{
    return s_first (self, group_id) != NULL;
}

static void s_end (raft_keeper_change_t *change)
{
    raft_keeper_t *self = change->keeper;
    raft_keeper_change_t **place = &self->changes;
    while (*place != change) {
        place = &(*place)->next;
    }
    *place = change->next;
    actor_message_free (&change->request.message);
    free (change);
    fiber_condition_signal_all (self->change_ended);
    actor_wake (self->actor); // there may be something to tidy up
}

static void s_carry_out (void *argument)
{
    raft_keeper_change_t *change = argument;
    raft_keeper_t *self = change->keeper;
    while (s_first (self, change->request.asked->group_id) != change) {
        (void) fiber_condition_wait (self->change_ended, FIBER_FOREVER);
    }
    raft_keeper_handle (self, &change->request);
    s_end (change);
}

// Whether one more may wait; else *text says why not.
static bool s_has_room (const raft_keeper_t *self, uint32_t group_id, const char **text)
{
    uint32_t all = 0;
    uint32_t of_group = 0;
    for (const raft_keeper_change_t *change = self->changes; change; change = change->next) {
        all++;
        of_group += change->request.asked->group_id == group_id;
    }
    *text = of_group >= CHANGES_OF_GROUP_MAX
                ? "earlier changes to this group have not finished; check whether its disk hangs"
                : "too many changes to groups are still in progress; check for a stalled disk";
    return all < CHANGES_MAX && of_group < CHANGES_OF_GROUP_MAX;
}

void raft_keeper_begin (raft_keeper_t *self, raft_keeper_request_t *request)
{
    const char *text;
    if (!s_has_room (self, request->asked->group_id, &text)) {
        raft_keeper_refuse (self, request, DT_ERR_BUSY, text);
        actor_message_free (&request->message);
        return;
    }
    raft_keeper_change_t *change = dt_zalloc (1, sizeof *change);
    change->keeper = self;
    change->request = *request;
    request->message = NULL;
    raft_keeper_change_t **place = &self->changes;
    while (*place) {
        place = &(*place)->next;
    }
    *place = change;
    if (!fiber_start (actor_group (self->actor), "change", s_carry_out, change, NULL)) {
        raft_keeper_refuse (self, &change->request, DT_ERR_BUSY,
                            "not enough memory for another change to this node's groups");
        s_end (change);
    }
}

// --- the catalog ---------------------------------------------------------------------------------

void raft_keeper_take_catalog (raft_keeper_t *self)
{
    while (self->catalog_taken) {
        (void) fiber_condition_wait (self->catalog_free, FIBER_FOREVER);
    }
    self->catalog_taken = true;
}

void raft_keeper_leave_catalog (raft_keeper_t *self)
{
    self->catalog_taken = false;
    fiber_condition_signal (self->catalog_free);
}

// A group that has recovered once has promised something, and is never begun anew [DISK-13].
static void s_settle_catalog (raft_keeper_t *self, const raft_keeper_place_t *place)
{
    uint32_t *ids = NULL;
    size_t count = 0;
    size_t left = 0;
    int rc = group_catalog_failure (place->catalog);
    if (rc == 0) {
        rc = group_steps_find_settled (place->catalog, place->vfs, &ids, &count, &left);
        if (rc == 0) {
            raft_keeper_take_catalog (self);
            rc = group_steps_note_settled (place->catalog, place->vfs, ids, count);
            raft_keeper_leave_catalog (self);
        }
        if (rc != 0) {
            dt_log_error (place->env, actor_name (self->actor),
                          "cannot record in the catalog that groups have started (%s)",
                          dt_error_text (rc));
        }
    }
    free (ids);
    self->full = self->full || rc == DT_ERR_NO_SPACE;
    self->unsettled = self->unsettled || self->full || (rc == 0 && left > 0);
}

static void s_settle (void *argument)
{
    raft_keeper_t *self = argument;
    self->full = false;
    s_settle_catalog (self, &(raft_keeper_place_t){self->catalog, self->vfs, self->env});
    if (self->options->hidden) {
        s_settle_catalog (
            self, &(raft_keeper_place_t){self->options->hidden, self->hidden_vfs, &self->muted});
    }
    self->settles = false;
    actor_wake (self->actor);
}

void raft_keeper_settle (raft_keeper_t *self)
{
    self->settles = fiber_start (actor_group (self->actor), "settle", s_settle, self, NULL) != NULL;
    self->unsettled = !self->settles; // true again once another group comes
}
