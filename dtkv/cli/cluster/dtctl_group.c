#include "dtkv/cli/cluster/dtctl_group.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"

static int s_fail (service_caller_t *base, dt_bytes_t path, int code, const dt_result_t *result)
{
    return dtctl_fail (((dtctl_work_t *) base)->work.action, path, code, result);
}

// These messages name their subject themselves, so the command's name does not precede them.
static int s_refuse (service_caller_t *base, service_fault_t fault, const char *why)
{
    const dtctl_work_t *self = (dtctl_work_t *) base;
    if (fault == SERVICE_BAD_REPLY) {
        return dtctl_fail_answer (self->work.action);
    }
    if (fault == SERVICE_INVALID) {
        return dtctl_usage (self->caller.dtctl, "%s", why);
    }
    dtctl_complain ("%s", why);
    return dtctl_caller_exit (fault);
}

static void s_note (service_caller_t *base, const char *text)
{
    (void) base;
    dtctl_complain ("%s", text);
}

static void s_show (const admin_work_t *work, uint32_t node, const char *state, const char *detail)
{
    dtctl_nodes_t *nodes = dt_zalloc (1, sizeof *nodes);
    nodes->ctl = ((dtctl_caller_t *) work->caller)->dtctl;
    dtctl_nodes_show (nodes, work->group, node, state, detail);
    free (nodes);
}

// The service finds out for itself which node, and which cluster, has answered.
static dt_client_t *s_open (service_caller_t *base, const char *endpoint)
{
    dtctl_nodes_t *nodes = dt_zalloc (1, sizeof *nodes);
    dt_group_node_t node = {0};
    dt_client_t *client = NULL;
    nodes->ctl = ((dtctl_caller_t *) base)->dtctl;
    (void) snprintf (node.service, sizeof node.service, "%s", endpoint);
    (void) dtctl_nodes_open (nodes, &node, nodes->ctl->timeout_ms, &client);
    free (nodes);
    return client;
}

admin_work_t *dtctl_work (dtctl_work_t *self, dtctl_t *ctl, uint32_t group)
{
    self->caller = dtctl_caller (ctl);
    self->caller.base.fail = s_fail;
    self->caller.base.refuse = s_refuse;
    self->caller.base.note = s_note;
    self->caller.base.open = s_open;
    self->work = (admin_work_t){.caller = &self->caller.base,
                                .group = group,
                                .timeout_ms = ctl->timeout_ms,
                                .unreached = ctl->unknown,
                                .show = s_show};
    return &self->work;
}

admin_work_t *dtctl_work_or_dry_run (dtctl_work_t *self, dtctl_t *ctl, uint32_t group)
{
    dtctl_work (self, ctl, group)->is_dry_run = dtctl_args_has (&ctl->args, "dry-run");
    return &self->work;
}

admin_replicas_t dtctl_group_replicas (const dtctl_nodes_t *nodes)
{
    return (admin_replicas_t){.nodes = nodes->nodes,
                              .count = nodes->count,
                              .voters = nodes->voters,
                              .observers = nodes->observers,
                              .waiting = nodes->waiting,
                              .leader = nodes->leader,
                              .read_only = nodes->read_only};
}

static dt_group_t *s_config (dtctl_t *self, admin_work_source_t source, int *rc)
{
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dtctl_work_t work;
    *rc = self->client ? 0 : dtctl_connect (self);
    if (*rc == 0) {
        *rc = admin_work_config (dtctl_work (&work, self, self->group), source, config);
    }
    return config;
}

dt_group_t *dtctl_group_members (dtctl_t *self, int *rc)
{
    return s_config (self, ADMIN_WORK_ANY, rc);
}

dt_group_t *dtctl_group_config (dtctl_t *self, int *rc)
{
    return s_config (self, ADMIN_WORK_LEADER, rc);
}

uint32_t dtctl_group_id (dtctl_t *self)
{
    dtctl_work_t work;
    return admin_work_group_id (dtctl_work (&work, self, self->group));
}
