#include "raft/ttl/raft_times.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "actors/actor_host.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "base/dt_sorted.h"

#define MS INT64_C (1000000)

enum {
    QUIET_MS = 500, // A group whose last entry is younger than this is no reason to save.
    WAKE = 810,     // The actor's only message, which has no fields.
};

typedef struct {
    time_record_t record; // First, because it begins with the id for dt_sorted.
    uint64_t entry_ms;    // The time that the group's log has.
    uint64_t change;      // The number of the change that made the record; 0 if there is no record.
} s_group_t;

struct raft_times {
    actor_t *actor; // Owned by its host.
    time_file_t file;
    uint64_t table_change; // The saved table has the changes up to this one.
    uint64_t saved_change; // The same for the table and the pages together.
    bool is_failing;       // The last attempt to save has failed.
    atomic_bool is_loaded;
    pthread_mutex_t lock; // For the fields below.
    s_group_t *groups;    // Owned, and sorted by id.
    size_t count;
    uint64_t change; // The number of the latest one. Loading the file is the first.
    bool is_awake;   // The actor will look at the groups again without being woken.
};

// What the actor has copied from the groups, to save it without the lock.
typedef struct {
    time_record_t *records; // Owned. NULL if there is nothing to save.
    size_t count;
    bool is_table;
    uint64_t clock_ms;
    uint64_t change;
    bool looks_again;
} s_copy_t;

static s_group_t *s_find (const raft_times_t *self, uint32_t group_id)
{
    return dt_sorted_find (self->groups, self->count, sizeof *self->groups, group_id);
}

static void s_take_saved (void *argument, const time_record_t *record)
{
    raft_times_t *self = argument;
    pthread_mutex_lock (&self->lock);
    s_group_t *group = s_find (self, record->group_id);
    if (group && group->change <= 1 && !dt_planted (DT_PLANTED_TIME_FORGOTTEN)) {
        *group = (s_group_t){.record = *record, .change = 1};
    }
    pthread_mutex_unlock (&self->lock);
}

static void s_load (raft_times_t *self)
{
    const int rc = time_file_load (&self->file, s_take_saved, self);
    if (rc != 0) {
        dt_log_warn (self->file.env, actor_name (self->actor),
                     "cannot read the file " TIME_FILE_NAME " (%s); timers and times to live may "
                     "be late by the time between their group's last write and this node's stop",
                     dt_error_text (rc));
    }
    atomic_store (&self->is_loaded, true);
}

static bool s_needs_saving (const raft_times_t *self, const s_group_t *group, uint64_t clock_ms)
{
    return (group->record.is_running || group->change > self->saved_change) &&
           time_record_ms (&group->record, clock_ms) >= group->entry_ms + QUIET_MS;
}

static void s_copy_records (const raft_times_t *self, size_t changed, s_copy_t *copy)
{
    copy->is_table = changed > TIME_FILE_PAGE_RECORDS;
    copy->records = dt_zalloc (copy->is_table ? self->count : changed + 1, sizeof *copy->records);
    for (size_t i = 0; i < self->count; i++) {
        if (self->groups[i].change > (copy->is_table ? 0 : self->table_change)) {
            copy->records[copy->count++] = self->groups[i].record;
        }
    }
}

static s_copy_t s_look (raft_times_t *self)
{
    const dt_env_t *env = self->file.env;
    pthread_mutex_lock (&self->lock);
    s_copy_t copy = {.clock_ms = (uint64_t) (env->now_ns (env) / MS), .change = self->change};
    bool saves = false;
    size_t changed = 0;
    for (size_t i = 0; i < self->count; i++) {
        saves = saves || s_needs_saving (self, &self->groups[i], copy.clock_ms);
        changed += self->groups[i].change > self->table_change;
        copy.looks_again = copy.looks_again || saves || self->groups[i].record.is_running;
    }
    if (saves) {
        s_copy_records (self, changed, &copy);
    }
    self->is_awake = copy.looks_again;
    pthread_mutex_unlock (&self->lock);
    return copy;
}

static void s_report (raft_times_t *self, int rc)
{
    if (rc != 0 && !self->is_failing) {
        dt_log_warn (self->file.env, actor_name (self->actor),
                     "cannot write the file " TIME_FILE_NAME " (%s); until that works again, a "
                     "restart makes the timers and times to live of quiet groups late",
                     dt_error_text (rc));
    } else if (rc == 0 && self->is_failing) {
        dt_log_info (self->file.env, actor_name (self->actor),
                     "the file " TIME_FILE_NAME " can be written again");
    }
    self->is_failing = rc != 0;
}

// Save if there is a reason. Returns when to do so again.
static int64_t s_save (raft_times_t *self)
{
    const s_copy_t copy = s_look (self);
    if (copy.records) {
        const int rc = (copy.is_table ? time_file_save_table : time_file_save_page) (
            &self->file, copy.clock_ms, copy.records, copy.count);
        self->saved_change = rc == 0 ? copy.change : self->saved_change;
        self->table_change = rc == 0 && copy.is_table ? copy.change : self->table_change;
        s_report (self, rc);
        free (copy.records);
    }
    return copy.looks_again ? fiber_now_ns () + RAFT_TIMES_SAVE_MS * MS : FIBER_FOREVER;
}

static void s_run (void *argument)
{
    raft_times_t *self = argument;
    s_load (self);
    int64_t save_ns = FIBER_FOREVER;
    for (int rc = 0; rc != DT_ERR_CLOSED;) {
        actor_message_t *message;
        rc = actor_receive (self->actor, &message, save_ns);
        if (rc == 0) {
            actor_message_free (&message);
            save_ns = fiber_now_ns () + RAFT_TIMES_SAVE_MS * MS;
        } else {
            save_ns = s_save (self);
        }
    }
}

raft_times_t *raft_times_new (actor_host_t *host, vfs_t *vfs, uint64_t cluster_id)
{
    raft_times_t *self = dt_zalloc (1, sizeof *self);
    self->file = (time_file_t){.vfs = vfs, .env = actor_host_env (host), .cluster_id = cluster_id};
    self->change = self->saved_change = 1;
    pthread_mutex_init (&self->lock, NULL);
    self->actor =
        actor_new (host, &(actor_options_t){.name = "times", .run = s_run, .argument = self});
    return self;
}

void raft_times_destroy (raft_times_t **self_p)
{
    raft_times_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        pthread_mutex_destroy (&self->lock);
        free (self->groups);
        free (self);
    }
}

actor_t *raft_times_actor (raft_times_t *self)
{
    return self->actor;
}

void raft_times_add_group (raft_times_t *self, uint32_t group_id)
{
    pthread_mutex_lock (&self->lock);
    (void) dt_sorted_put (&self->groups, &self->count, sizeof *self->groups, group_id);
    pthread_mutex_unlock (&self->lock);
}

time_record_t raft_times_recall (raft_times_t *self, uint32_t group_id)
{
    // A group rarely has to wait, because it has read its own files from the same disk by now.
    for (int rc = 0; rc == 0 && !atomic_load (&self->is_loaded);) {
        rc = fiber_sleep_unless_stopping (fiber_now_ns () + MS);
    }
    pthread_mutex_lock (&self->lock);
    const s_group_t *group = s_find (self, group_id);
    dt_assert (group);
    const time_record_t record = group->record;
    pthread_mutex_unlock (&self->lock);
    dt_assert (!record.is_running);
    return record;
}

static void s_free_message (actor_message_t *message)
{
    free (message);
}

void raft_times_tell (raft_times_t *self, actor_t *group, const time_record_t *record,
                      uint64_t entry_ms)
{
    pthread_mutex_lock (&self->lock);
    s_group_t *known = s_find (self, record->group_id);
    dt_assert (known);
    *known = (s_group_t){*record, entry_ms, ++self->change};
    const bool was_awake = self->is_awake;
    self->is_awake = true;
    pthread_mutex_unlock (&self->lock);
    if (!was_awake) {
        actor_message_t *message = dt_zalloc (1, sizeof *message);
        message->type = WAKE;
        message->free_fn = s_free_message;
        actor_answer (group, self->actor, message);
    }
}
