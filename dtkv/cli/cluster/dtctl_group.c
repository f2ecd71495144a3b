#include "dtkv/cli/cluster/dtctl_group.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"

enum { LEADER_POLL_MS = 100, LEADER_ASKS = 3 };

static int s_get_config (dtctl_t *self, dt_group_t *config)
{
    dt_result_t *result = NULL;
    dt_call_options_t options = dtctl_call_options (self, 0);
    int code = dt_client_group_get (self->client, &options, &result);
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("group get", dt_bytes (NULL, 0), code, &result);
    }
    bool sound = dt_result_group (result, config);
    dt_result_free (&result);
    return sound ? 0 : dtctl_fail_answer ("group get");
}

// Take the leader's own answer, if it is another node than the one that answered and is there. Who
// does not know it may have been taken out of the group; the others are asked then, or if it
// matters.
static void s_ask_leader (dtctl_t *self, dt_group_t *config, bool matters)
{
    const dt_node_ids_t asked = {1, {self->limits.node_id}};
    bool learns = config->leader == 0 && (matters || !admin_change_belongs (config, asked.ids[0]));
    if (!learns && (config->leader == 0 || config->leader == asked.ids[0])) {
        return;
    }
    dtctl_nodes_t *work = dt_zalloc (1, sizeof *work);
    work->ctl = self;
    work->group = self->group;
    dtctl_nodes_know (work, config);
    if (learns) {
        dtctl_nodes_learn (work, &asked);
    }
    const dt_group_node_t *leader = dtctl_nodes_find (work, learns ? work->leader : config->leader);
    if (leader) {
        const dtctl_question_t question = {.call = dt_client_group_get,
                                           .wait_ms = DTCTL_NODES_ASK_MS};
        dt_result_t *result = NULL;
        if (dt_code_is_success (dtctl_nodes_ask (work, leader, &question, &result))) {
            dt_result_group (result, config);
        }
        dt_result_free (&result);
    }
    free (work);
}

dt_group_t *dtctl_group_members (dtctl_t *self, int *rc)
{
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    *rc = self->client ? 0 : dtctl_connect (self);
    if (*rc == 0) {
        *rc = s_get_config (self, config);
    }
    return config;
}

static dt_group_t *s_config (dtctl_t *self, bool matters, int *rc)
{
    dt_group_t *config = dtctl_group_members (self, rc);
    if (*rc == 0) {
        s_ask_leader (self, config, matters);
    }
    return config;
}

dt_group_t *dtctl_group_config (dtctl_t *self, int *rc)
{
    return s_config (self, false, rc);
}

// Only who leads follows the others.
bool dtctl_group_is_from_leader (const dt_group_t *config)
{
    bool follows = config->leader != 0 && config->members_count <= 1;
    for (uint32_t i = 0; i < config->members_count; i++) {
        follows = follows || config->members[i].followed;
    }
    return follows;
}

dt_group_t *dtctl_group_latest (dtctl_t *self, int *rc)
{
    uint64_t deadline_ms = dtctl_now_ms () + self->timeout_ms;
    for (uint32_t silent = 0;;) {
        dt_group_t *config = s_config (self, true, rc);
        if (*rc != 0 || dtctl_group_is_from_leader (config)) {
            return config;
        }
        silent += config->leader != 0; // perhaps it cannot be reached from here
        if (silent >= LEADER_ASKS || dtctl_now_ms () >= deadline_ms) {
            if (config->index == 0 && !dtctl_args_has (&self->args, "dry-run")) {
                dtctl_complain ("nothing was changed: the group's current members are unknown, "
                                "because no leader answered");
                *rc = DTCTL_EXIT_UNAVAILABLE;
            }
            return config;
        }
        free (config);
        dtctl_nap (LEADER_POLL_MS);
    }
}
