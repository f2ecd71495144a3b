#include "raft/ttl/raft_ttl_actor.h"

#include <stdlib.h>
#include <string.h>

#include "actors/actor_host.h"
#include "actors/fiber/fiber_timer.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "base/dt_sorted.h"

#define LOOK_NS INT64_C (1000000000) // Between two looks at the wall clock.

enum { SHIFT_MS = 250 }; // The wall clock may move so much against the monotonic one unnoticed.

typedef struct {
    fiber_timer_t timer; // First, so that a timer that is due leads to its group.
    actor_t *actor;      // Borrowed.
} s_group_t;

typedef struct {
    uint32_t group_id;
    s_group_t *group; // Owned. An armed timer must not move.
} s_entry_t;

typedef struct {
    actor_message_t message;
    uint32_t group_id;
    int64_t due_ns;
} s_deadline_t;

struct raft_ttl {
    actor_t *actor;           // Owned by its host.
    const dt_env_t *env;      // Borrowed.
    s_entry_t *groups;        // Owned, and sorted by id.
    size_t count;             // The number of groups.
    fiber_timers_t deadlines; // The timers of the groups that have a deadline.
    int64_t wall_lead_ms;     // The wall clock minus the monotonic one, when all were last asked.
    int64_t look_ns;          // When that is next compared, if there is a deadline.
};

static void s_free_message (actor_message_t *message)
{
    free (message);
}

static void *s_new_message (uint16_t type, size_t bytes)
{
    actor_message_t *message = dt_zalloc (1, bytes);
    message->type = type;
    message->free_fn = s_free_message;
    return message;
}

static s_entry_t *s_find (const raft_ttl_t *self, uint32_t group_id)
{
    return dt_sorted_find (self->groups, self->count, sizeof *self->groups, group_id);
}

static void s_on_deadline (raft_ttl_t *self, const s_deadline_t *deadline)
{
    const s_entry_t *entry = s_find (self, deadline->group_id);
    if (!entry) {
        return;
    }
    s_group_t *group = entry->group;
    if (fiber_timer_armed (&group->timer) &&
        (fiber_timers_deadline_ns (&self->deadlines, &group->timer) <= deadline->due_ns ||
         dt_planted (DT_PLANTED_TTL_KEEPS_LATER))) {
        return;
    }
    fiber_timers_disarm (&self->deadlines, &group->timer);
    fiber_timers_arm (&self->deadlines, &group->timer, deadline->due_ns);
}

static bool s_has_wall_clock_shifted (raft_ttl_t *self, int64_t now_ns)
{
    if (now_ns < self->look_ns) {
        return false;
    }
    self->look_ns = now_ns + LOOK_NS;
    const int64_t lead_ms = self->env->wall_ms (self->env) - now_ns / 1000000;
    const bool has_shifted = llabs (lead_ms - self->wall_lead_ms) > SHIFT_MS;
    self->wall_lead_ms = has_shifted ? lead_ms : self->wall_lead_ms;
    return has_shifted;
}

static int64_t s_next_ns (const raft_ttl_t *self)
{
    const int64_t due_ns = fiber_timers_next_ns (&self->deadlines);
    return due_ns != FIBER_FOREVER && self->look_ns < due_ns ? self->look_ns : due_ns;
}

static void s_ask_due_groups (raft_ttl_t *self)
{
    const int64_t now_ns = self->env->now_ns (self->env);
    const int64_t until_ns = s_has_wall_clock_shifted (self, now_ns) ? FIBER_FOREVER : now_ns;
    for (fiber_timer_t *timer; (timer = fiber_timers_due (&self->deadlines, until_ns));) {
        actor_answer (self->actor, ((s_group_t *) timer)->actor,
                      s_new_message (RAFT_TTL_DUE, sizeof (actor_message_t)));
    }
}

static void s_run (void *argument)
{
    raft_ttl_t *self = argument;
    for (;;) {
        actor_message_t *message;
        const int rc = actor_receive (self->actor, &message, s_next_ns (self));
        if (rc == DT_ERR_CLOSED) {
            return;
        }
        if (rc == 0) {
            dt_assert (message->type == RAFT_TTL_DEADLINE);
            s_on_deadline (self, (s_deadline_t *) message);
            actor_message_free (&message);
        }
        s_ask_due_groups (self);
    }
}

raft_ttl_t *raft_ttl_new (actor_host_t *host, const char *name)
{
    raft_ttl_t *self = dt_zalloc (1, sizeof *self);
    self->env = actor_host_env (host);
    self->wall_lead_ms = self->env->wall_ms (self->env) - self->env->now_ns (self->env) / 1000000;
    self->actor =
        actor_new (host, &(actor_options_t){.name = name, .run = s_run, .argument = self});
    return self;
}

void raft_ttl_destroy (raft_ttl_t **self_p)
{
    raft_ttl_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    for (size_t i = 0; i < self->count; i++) {
        fiber_timers_disarm (&self->deadlines, &self->groups[i].group->timer);
        free (self->groups[i].group);
    }
    fiber_timers_deinit (&self->deadlines);
    free (self->groups);
    free (self);
}

actor_t *raft_ttl_actor (raft_ttl_t *self)
{
    return self->actor;
}

void raft_ttl_add_group (raft_ttl_t *self, uint32_t group_id, actor_t *group)
{
    dt_assert (!s_find (self, group_id));
    s_entry_t *entry = dt_sorted_put (&self->groups, &self->count, sizeof *entry, group_id);
    entry->group = dt_memdup (&(s_group_t){.actor = group}, sizeof (s_group_t));
}

void raft_ttl_remove_group (raft_ttl_t *self, uint32_t group_id)
{
    s_entry_t *entry = s_find (self, group_id);
    dt_assert (entry);
    fiber_timers_disarm (&self->deadlines, &entry->group->timer);
    free (entry->group);
    self->count--;
    memmove (entry, entry + 1, (size_t) (self->groups + self->count - entry) * sizeof *entry);
}

void raft_ttl_send_deadline (actor_t *group, actor_t *ttl, uint32_t group_id, int64_t due_ns)
{
    s_deadline_t *deadline = s_new_message (RAFT_TTL_DEADLINE, sizeof *deadline);
    deadline->group_id = group_id;
    deadline->due_ns = due_ns;
    // A group sends only deadlines that are earlier than its last, which bounds their number.
    actor_answer (group, ttl, &deadline->message);
}
