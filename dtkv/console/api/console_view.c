#include "dtkv/console/api/console_view.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"

enum { ASK_MS = 1000 };

// --- configurations ------------------------------------------------------------------------------

static int s_get_config (dt_client_t *client, uint32_t group, uint32_t wait_ms, dt_group_t *config,
                         dt_result_t **result)
{
    const dt_call_options_t options = {.group = group, .timeout_ms = wait_ms};
    int code = dt_client_group_get (client, &options, result);
    if (dt_code_is_success (code)) {
        code = dt_result_group (*result, config) ? DT_SUCCESS : DT_MALFORMED;
        dt_result_free (result);
    }
    return code;
}

static uint32_t s_find_member (const dt_group_t *config, uint32_t id)
{
    uint32_t i = 0;
    while (i < config->members_count && config->members[i].id != id) {
        i++;
    }
    return i;
}

// Take the leader's own answer, if it has one. False: it has not.
static bool s_ask_leader (const console_asker_t *asker, uint32_t group, dt_group_t *config)
{
    uint32_t leader = s_find_member (config, config->leader);
    char error[CONSOLE_ERROR_BYTES];
    dt_client_t *client;
    if (leader == config->members_count || !*config->members[leader].service ||
        console_clients_take (asker->clients, asker->authorization, config->members[leader].service,
                              &client, error) != DT_SUCCESS) {
        return false;
    }
    dt_group_t *known = dt_zalloc (1, sizeof *known);
    dt_result_t *result = NULL;
    bool answers = s_get_config (client, group, ASK_MS, known, &result) == DT_SUCCESS;
    if (answers) {
        *config = *known;
    }
    dt_result_free (&result);
    free (known);
    console_clients_give_back (asker->clients, client);
    return answers;
}

int console_view_config (const console_asker_t *asker, uint32_t group, dt_group_t *config,
                         dt_result_t **result)
{
    int code = s_get_config (asker->client, group, 0, config, result);
    if (dt_code_is_success (code)) {
        (void) s_ask_leader (asker, group, config);
    }
    return code;
}

// --- one node ------------------------------------------------------------------------------------

// The part of one thread, which writes to what concerns its node alone.
typedef struct {
    console_view_t *view;
    const console_asker_t *asker;
    console_node_t *node;
    pthread_t thread;
} s_part_t;

// What the node says of itself in a group. False: nothing, and so it would be of the others.
static bool s_ask_status (s_part_t *self, dt_client_t *client, uint32_t group, admin_node_t *state)
{
    const dt_call_options_t options = {.group = group, .timeout_ms = ASK_MS};
    dt_result_t *result = NULL;
    int code = dt_client_status (client, &options, &result);
    // A client that lost its node turns to others, who speak for themselves.
    if (dt_code_is_success (code) && result->node_id == self->node->place.id) {
        admin_node_read (state, result);
    }
    dt_result_free (&result);
    return code != DT_TIMEOUT;
}

static void s_ask_node (s_part_t *self, dt_client_t *client)
{
    dt_limits_t limits;
    bool speaks = true;
    for (uint32_t i = 0; speaks && i < self->view->groups_count; i++) {
        console_group_t *group = &self->view->groups[i];
        uint32_t member = s_find_member (&group->config, self->node->place.id);
        if (member < group->config.members_count) {
            admin_node_t *state = &group->nodes[member];
            speaks = s_ask_status (self, client, group->id, state);
            self->node->answers |= state->answers;
            self->node->insecure |= state->insecure;
        }
    }
    if (self->node->answers && dt_client_limits (client, &limits) == DT_SUCCESS) {
        snprintf (self->node->version, sizeof self->node->version, "%s", limits.server_version);
    }
}

// Why it is not asked, where that is known.
static void s_note_why (s_part_t *self, const char *error)
{
    for (uint32_t i = 0; i < self->view->groups_count; i++) {
        console_group_t *group = &self->view->groups[i];
        uint32_t member = s_find_member (&group->config, self->node->place.id);
        if (member < group->config.members_count) {
            snprintf (group->nodes[member].why, sizeof group->nodes[member].why, "%s", error);
        }
    }
}

static void *s_run (void *argument)
{
    s_part_t *self = argument;
    const console_asker_t *asker = self->asker;
    const char *endpoint = self->node->place.service;
    char error[CONSOLE_ERROR_BYTES] = "";
    dt_client_t *client;
    // A node that is alone may never have said where it is.
    int code = console_clients_take (asker->clients, asker->authorization,
                                     *endpoint ? endpoint : NULL, &client, error);
    if (code == DT_SUCCESS) {
        s_ask_node (self, client);
        console_clients_give_back (asker->clients, client);
    } else if (code == DT_DENIED) {
        s_note_why (self, error);
    }
    return NULL;
}

// --- all -----------------------------------------------------------------------------------------

static void s_note_nodes (console_view_t *self, const dt_group_t *config)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        uint32_t place = 0;
        while (place < self->nodes_count && self->nodes[place].place.id != config->members[i].id) {
            place++;
        }
        if (place == self->nodes_count && place < DT_GROUP_NODES_MAX) {
            self->nodes[self->nodes_count++].place = config->members[i];
        }
    }
}

static void s_ask_nodes (console_view_t *self, const console_asker_t *asker)
{
    s_part_t parts[DT_GROUP_NODES_MAX];
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        parts[i] = (s_part_t){.view = self, .asker = asker, .node = &self->nodes[i]};
        if (pthread_create (&parts[i].thread, NULL, s_run, &parts[i]) != 0) {
            parts[i].node = NULL; // it counts as one that does not answer
        }
    }
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        if (parts[i].node) {
            pthread_join (parts[i].thread, NULL);
        }
    }
}

static void s_compare (console_group_t *group)
{
    admin_nodes_compare (group->nodes, group->config.members_count);
    for (uint32_t i = 0; i < group->config.members_count; i++) {
        uint64_t applied = group->nodes[i].applied_index;
        group->reach = applied > group->reach ? applied : group->reach;
    }
}

int console_view_ask (console_view_t *self, const console_asker_t *asker, const uint32_t *groups,
                      uint32_t count, dt_result_t **result)
{
    bool led = true; // once a leader does not answer, no other one is waited for
    for (uint32_t i = 0; i < count && i < CONSOLE_GROUPS_MAX; i++) {
        console_group_t *group = &self->groups[i];
        group->id = groups[i];
        int code = s_get_config (asker->client, groups[i], 0, &group->config, result);
        if (!dt_code_is_success (code)) {
            return code;
        }
        led = led && (group->config.leader == 0 || s_ask_leader (asker, groups[i], &group->config));
        self->groups_count++;
        s_note_nodes (self, &group->config);
    }
    s_ask_nodes (self, asker);
    for (uint32_t i = 0; i < self->groups_count; i++) {
        s_compare (&self->groups[i]);
    }
    return DT_SUCCESS;
}
