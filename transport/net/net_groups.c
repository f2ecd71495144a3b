// net_groups - the groups that a net actor serves: how they come and go.

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "transport/net/net_internal.h"

net_served_t *net_find_any_group (const net_t *self, uint32_t group_id)
{
    for (net_served_t *group = self->hidden; group; group = group->next_hidden) {
        if (group->group.group_id == group_id) {
            return group;
        }
    }
    return net_find_group (self, group_id);
}

void net_add_group (net_t *self, const net_group_t *group)
{
    dt_assert (group->group_id != 0);
    net_served_t *served = dt_malloc (sizeof *served);
    *served = (net_served_t){.group = *group, .incarnation = ++self->incarnations};
    if (group->is_hidden) {
        served->next_hidden = self->hidden;
        self->hidden = served;
        return;
    }
    if (self->options.default_group == 0) {
        self->options.default_group = group->group_id;
    }
    size_t place = net_group_place (self, group->group_id);
    size_t after = self->groups_count++ - place;
    self->groups = dt_realloc (self->groups, self->groups_count * sizeof *self->groups);
    self->ids = dt_realloc (self->ids, self->groups_count * sizeof *self->ids);
    memmove (&self->groups[place + 1], &self->groups[place], after * sizeof *self->groups);
    memmove (&self->ids[place + 1], &self->ids[place], after * sizeof *self->ids);
    self->groups[place] = served;
    self->ids[place] = group->group_id;
}

static int s_check_for_keeper (void *argument, uint32_t operation, const uint8_t *body,
                               size_t bytes, uint16_t *kind, const char **text)
{
    (void) argument;
    (void) operation;
    (void) body;
    (void) bytes;
    (void) text;
    *kind = NET_ADMIN;
    return 0;
}

void net_set_keeper (net_t *self, actor_t *keeper)
{
    self->keeper = (net_served_t){
        .group = {.actor = keeper, .check = s_check_for_keeper},
        .incarnation = ++self->incarnations,
    };
}

void net_close_group (net_t *self, uint32_t group_id)
{
    net_served_t *group = net_find_any_group (self, group_id);
    dt_assert (group);
    group->closing = true;
}

size_t net_group_in_flight (const net_t *self, uint32_t group_id)
{
    const net_served_t *group = net_find_any_group (self, group_id);
    dt_assert (group);
    return group->in_flight;
}

static void s_empty_group (net_served_t *group)
{
    for (int kind = 0; kind < NET_KINDS; kind++) {
        net_batch_deinit (&group->batches[kind]);
    }
}

static void s_unlist (net_t *self, net_served_t *group)
{
    net_served_t **place = &self->filling;
    while (*place && *place != group) {
        place = &(*place)->next_filling;
    }
    if (*place) {
        *place = group->next_filling;
        group->filling = false;
        self->filling_count--;
    }
}

static void s_free_hidden (net_t *self, net_served_t *group)
{
    net_served_t **place = &self->hidden;
    while (*place != group) {
        place = &(*place)->next_hidden;
    }
    *place = group->next_hidden;
    free (group);
}

void net_remove_group (net_t *self, uint32_t group_id)
{
    net_served_t *group = net_find_any_group (self, group_id);
    dt_assert (group);
    if (group->in_flight > 0) {
        net_common_forget_shares (self->common);
    }
    net_count_in_flight (self, group, -(int64_t) group->in_flight);
    self->aside -= group->aside;
    net_crowd_leave (&self->write_batching, &group->writer);
    net_windows_forget (&self->windows, group->incarnation);
    s_unlist (self, group);
    s_empty_group (group);
    if (group->group.is_hidden) {
        s_free_hidden (self, group);
        return;
    }
    free (group);
    size_t place = net_group_place (self, group_id);
    size_t after = --self->groups_count - place;
    memmove (&self->groups[place], &self->groups[place + 1], after * sizeof *self->groups);
    memmove (&self->ids[place], &self->ids[place + 1], after * sizeof *self->ids);
}

void net_free_groups (net_t *self)
{
    net_windows_deinit (&self->windows);
    s_empty_group (&self->keeper);
    for (size_t i = 0; i < self->groups_count; i++) {
        s_empty_group (self->groups[i]);
        free (self->groups[i]);
    }
    while (self->hidden) {
        s_free_hidden (self, self->hidden); // Calls are handed on at once, so it has no batches.
    }
    free (self->groups);
    free (self->ids);
}
