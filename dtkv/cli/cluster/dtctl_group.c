#include "dtkv/cli/cluster/dtctl_group.h"

#include "base/dt_memory.h"

dt_group_t *dtctl_group_config (dtctl_t *self, int *rc)
{
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    *rc = self->client ? 0 : dtctl_connect (self);
    admin_work_t work = dtctl_nodes_work (DTCTL_CALLER (self), self->group);
    *rc = *rc ? *rc : admin_work_config (&work, ADMIN_WORK_LEADER, config);
    return config;
}

uint32_t dtctl_group_id (dtctl_t *self)
{
    admin_work_t work = dtctl_nodes_work (DTCTL_CALLER (self), self->group);
    return admin_work_group_id (&work);
}
