#include "dtkv/service/backup/backup_cut.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "base/dt_sorted.h"
#include "dtkv/service/backup/backup_fetch.h"

enum {
    BUSY_MS = 3600 * 1000, // A group counts as busy for so long after a transaction.
    LEASE_MS = 2000, // Of the pause, in case the backup dies. Busy groups and failures add to it.
    GROUP_LEASE_MS = 2,
    FAILURES_MAX = 5,
    RETRY_MS = 250, // Times the failures. Groups end a dead node's transactions within a second.
    POLLS_MAX = 10, // An aborted transaction releases its paths just after its coordinator is done.
    POLL_MS = 2,
};

void backup_cut_deinit (backup_cut_t *self)
{
    free (self->groups);
    *self = (backup_cut_t){0};
}

static backup_cut_group_t *s_find (const backup_cut_t *self, uint32_t id)
{
    return dt_sorted_find (self->groups, self->groups_count, sizeof *self->groups, id);
}

static backup_cut_group_t *s_put (backup_cut_t *self, uint32_t id)
{
    return dt_sorted_put (&self->groups, &self->groups_count, sizeof *self->groups, id);
}

static bool s_is_final (int rc)
{
    return rc == DT_ERR_DENIED || rc == DT_ERR_INTERRUPTED;
}

static int s_sleep (const backup_cut_t *self, uint32_t duration_ms)
{
    return self->source->pause (self->source->context, duration_ms) ? 0 : DT_ERR_INTERRUPTED;
}

// Name the group in `cause`, which has what the source said.
static int s_blame (backup_cut_t *self, int rc, uint32_t group, const char *problem)
{
    const backup_why_t said = self->cause;
    return rc == 0 ? 0
                   : backup_why (&self->cause, rc, "group %" PRIu32 " %s: %.400s", group, problem,
                                 said.text);
}

// A node that does not know the request, or a group without a tree, has no such transactions.
static int s_ask (backup_cut_t *self, backup_replica_t replica, bool is_stale,
                  protocol_holds_t *holds)
{
    const backup_source_t *source = self->source;
    *holds = (protocol_holds_t){0};
    const int rc = source->ask_holds (source->context, replica, is_stale, holds, &self->cause);
    return s_blame (self, rc == DT_ERR_UNKNOWN_OPERATION ? 0 : rc, replica.group,
                    "cannot be asked about its transactions");
}

static bool s_is_quiet (const protocol_holds_t *holds, uint64_t since)
{
    return (holds->promises == 0 && holds->written_position <= since) ||
           dt_planted (DT_PLANTED_BACKUP_CUT_UNCHECKED);
}

// --- making a cut ----------------------------------------------------------------------------------

// This is only a guess, which the check corrects. So one replica is asked, and it needs no quorum.
static int s_find_busy (backup_cut_t *self, uint64_t wall_ms)
{
    for (size_t i = 0; i < self->catalog->groups_count; i++) {
        const uint32_t id = self->catalog->groups[i].id;
        uint32_t nodes[BACKUP_MEMBERS_MAX];
        protocol_holds_t holds;
        (void) backup_fetch_order (self->source, self->catalog, id, nodes);
        const int rc = s_ask (self, (backup_replica_t){id, nodes[0]}, true, &holds);
        if (rc == DT_ERR_INTERRUPTED) {
            return rc;
        }
        backup_cut_group_t *group = s_put (self, id);
        group->position = holds.position;
        group->is_busy =
            holds.promises > 0 || (holds.written_ms > 0 && holds.written_ms + BUSY_MS > wall_ms);
    }
    self->cause = (backup_why_t){""};
    return 0;
}

// Choose a replica that is current, so that the pause does not wait for one that is down or behind.
static int s_prepare (backup_cut_t *self, backup_cut_group_t *group)
{
    const backup_source_t *source = self->source;
    uint32_t nodes[BACKUP_MEMBERS_MAX];
    const size_t count = backup_fetch_order (source, self->catalog, group->id, nodes);
    int rc = DT_ERR_NO_QUORUM;
    for (size_t i = 0; i < count && rc != 0 && !s_is_final (rc); i++) {
        group->begun.replica = (backup_replica_t){group->id, nodes[i]};
        rc = source->prepare (source->context, group->begun.replica, &self->cause);
    }
    return s_blame (self, rc, group->id, "is not ready for a snapshot");
}

// Replicas write their own snapshots at different times, so another one may be free.
static int s_begin (backup_cut_t *self, backup_cut_group_t *group)
{
    const backup_source_t *source = self->source;
    backup_begun_t *begun = &group->begun;
    uint32_t nodes[BACKUP_MEMBERS_MAX];
    const size_t count = backup_fetch_order (source, self->catalog, group->id, nodes);
    const uint32_t chosen = begun->replica.node;
    int rc = source->begin (source->context, begun, &self->cause);
    for (size_t i = 0; i < count && rc == DT_ERR_SNAPSHOT_BUSY; i++) {
        begun->replica.node = nodes[i];
        rc = nodes[i] == chosen ? rc : source->begin (source->context, begun, &self->cause);
    }
    return s_blame (self, rc, group->id, "did not begin a snapshot");
}

static int s_prove (backup_cut_t *self, backup_cut_group_t *group)
{
    const backup_begun_t *begun = &group->begun;
    protocol_holds_t holds;
    int rc = s_ask (self, begun->replica, false, &holds);
    for (int polls = 0; rc == 0 && holds.promises > 0 && polls < POLLS_MAX; polls++) {
        rc = s_sleep (self, POLL_MS);
        rc = rc ? rc : s_ask (self, begun->replica, false, &holds);
    }
    if (rc == 0 && !s_is_quiet (&holds, begun->taken.index)) {
        return backup_why (&self->cause, DT_ERR_AGAIN,
                           "transactions in group %" PRIu32 " continued during the pause",
                           group->id);
    }
    self->doubt_group = holds.in_doubt > 0 ? group->id : self->doubt_group;
    return rc;
}

static int s_accept (backup_cut_t *self, backup_cut_group_t *group)
{
    group->position = group->begun.taken.index;
    group->is_proven = self->is_made = true;
    return 0;
}

static int s_each_busy (backup_cut_t *self, int (*step) (backup_cut_t *, backup_cut_group_t *))
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < self->groups_count; i++) {
        rc = self->groups[i].is_busy ? step (self, &self->groups[i]) : 0;
    }
    return rc;
}

static int s_attempt (backup_cut_t *self, size_t busy)
{
    const backup_source_t *source = self->source;
    const size_t wanted_ms = (size_t) LEASE_MS * (1 + self->failures) + GROUP_LEASE_MS * busy;
    const size_t lease_ms = wanted_ms < PROTOCOL_PAUSE_MS_MAX ? wanted_ms : PROTOCOL_PAUSE_MS_MAX;
    int rc = s_each_busy (self, s_prepare);
    if (rc != 0) {
        self->failures = FAILURES_MAX; // Every member has been tried, and has had its time.
        return rc;
    }
    self->doubt_group = 0;
    source->hold_back (source->context, (uint32_t) lease_ms);
    rc = s_each_busy (self, s_begin);
    rc = rc ? rc : s_each_busy (self, s_prove);
    source->hold_back (source->context, 0);
    return rc ? rc : s_each_busy (self, s_accept);
}

static void s_discard_all (backup_cut_t *self)
{
    for (size_t i = 0; i < self->groups_count; i++) {
        self->groups[i].begun = (backup_begun_t){0};
    }
}

// The number of busy groups, if any of them is due; otherwise 0.
static size_t s_count_busy (backup_cut_t *self, const backup_queue_t *due)
{
    size_t busy = 0;
    bool is_due = false;
    for (size_t i = 0; i < self->groups_count; i++) {
        backup_cut_group_t *group = &self->groups[i];
        group->is_busy &= cluster_catalog_group (self->catalog, group->id) != NULL;
        busy += group->is_busy;
        is_due |= group->is_busy && backup_queue_has (due, group->id);
    }
    return is_due ? busy : 0;
}

int backup_cut_make (backup_cut_t *self, backup_queue_t *due, uint64_t wall_ms)
{
    s_discard_all (self);
    if (!self->source->ask_holds || self->catalog->groups_count < 2 ||
        dt_planted (DT_PLANTED_BACKUP_WITHOUT_PAUSE)) {
        return 0;
    }
    int rc = self->groups_count == 0 ? s_find_busy (self, wall_ms) : 0;
    const size_t busy = rc == 0 ? s_count_busy (self, due) : 0;
    if (busy == 0) {
        return rc;
    }
    rc = DT_ERR_AGAIN;
    for (uint32_t tries = 0; rc != 0 && !s_is_final (rc) && self->failures < FAILURES_MAX;
         tries++) {
        rc = s_sleep (self, tries * RETRY_MS);
        rc = rc ? rc : s_attempt (self, busy);
        self->failures += rc != 0;
    }
    if (rc != 0) {
        s_discard_all (self);
        return s_is_final (rc) ? rc : 0;
    }
    self->cause = (backup_why_t){""};
    for (size_t i = self->groups_count; i-- > 0;) {
        if (self->groups[i].is_busy && !backup_queue_has (due, self->groups[i].id)) {
            backup_queue_push (due, self->groups[i].id);
        }
    }
    return 0;
}

const backup_begun_t *backup_cut_snapshot (const backup_cut_t *self, uint32_t group)
{
    const backup_cut_group_t *found = s_find (self, group);
    return found && found->begun.taken.index > 0 ? &found->begun : NULL;
}

void backup_cut_discard (backup_cut_t *self, uint32_t group)
{
    backup_cut_group_t *found = s_find (self, group);
    if (found) {
        found->begun = (backup_begun_t){0};
    }
}

// --- the proof for the other snapshots -------------------------------------------------------------

static int s_ask_any (backup_cut_t *self, uint32_t group, protocol_holds_t *holds)
{
    uint32_t nodes[BACKUP_MEMBERS_MAX];
    const size_t count = backup_fetch_order (self->source, self->catalog, group, nodes);
    int rc = DT_ERR_NO_QUORUM;
    for (size_t i = 0; i < count && rc != 0 && !s_is_final (rc); i++) {
        rc = s_ask (self, (backup_replica_t){group, nodes[i]}, false, holds);
    }
    return rc;
}

static int s_check_group (backup_cut_t *self, const backup_group_t *saved, backup_queue_t *due)
{
    backup_cut_group_t *group = s_put (self, saved->id);
    if (group->is_proven && group->position == saved->index) {
        return 0;
    }
    const uint64_t since =
        self->is_made && group->position < saved->index ? group->position : saved->index;
    protocol_holds_t holds = {0};
    const int rc = s_ask_any (self, saved->id, &holds);
    self->doubt_group = holds.in_doubt > 0 ? saved->id : self->doubt_group;
    if (s_is_final (rc) || (rc == 0 && s_is_quiet (&holds, since))) {
        return rc;
    }
    if (rc != 0 || self->failures >= FAILURES_MAX) {
        self->why = self->cause;
    } else {
        (void) backup_why (&self->why, 0,
                           "group %" PRIu32 " had transactions after the moment of the backup",
                           saved->id);
    }
    group->is_busy |= rc == 0;
    if (due && self->failures < FAILURES_MAX) {
        backup_queue_push (due, saved->id);
    }
    return 0;
}

int backup_cut_check (backup_cut_t *self, const backup_manifest_t *saved, backup_queue_t *due)
{
    self->why = (backup_why_t){""};
    if (!self->source->ask_holds || saved->groups_count < 2 ||
        dt_planted (DT_PLANTED_BACKUP_WITHOUT_PAUSE)) {
        return 0;
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < saved->groups_count; i++) {
        rc = saved->groups[i].is_tree ? s_check_group (self, &saved->groups[i], due) : 0;
    }
    if (self->doubt_group != 0) {
        (void) backup_why (&self->why, 0,
                           "a transaction is in doubt in group %" PRIu32
                           "; dtctl transactions shows it",
                           self->doubt_group);
    }
    return rc;
}
