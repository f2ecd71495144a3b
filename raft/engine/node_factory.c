#include "raft/engine/node_factory.h"

#include "storage/node/data_dir.h"

typedef struct {
    const node_factory_t *factory;
    uint32_t group_id;
    const group_settings_t *settings;
    dt_machine_t *machine; // The result.
} s_order_t;

static void s_create (void *argument)
{
    s_order_t *order = argument;
    const node_factory_t *self = order->factory;
    char parent[DATA_DIR_PATH_BYTES];
    data_dir_group_path (parent, order->group_id);
    const session_location_t location = {
        .vfs = vfs_posix_vfs (self->vfs),
        .root = vfs_posix_root (self->vfs),
        .parent = parent,
        .env = self->env,
        .identity = {self->cluster_id, order->group_id, self->config->node_id},
    };
    order->machine =
        node_machine_new (self->config, order->group_id, order->settings, self->env, &self->shares);
    (void) node_machine_locate (order->machine, location);
}

dt_machine_t *node_factory_new_machine (void *factory, uint32_t group_id,
                                        const group_settings_t *settings)
{
    const node_factory_t *self = factory;
    s_order_t order = {self, group_id, settings, NULL};
    if (self->app && actor_host_running (self->app) &&
        !node_machine_is_tree (self->config, group_id, settings)) {
        // In a fiber, the library's calls that would wait for the node are refused.
        actor_host_call_in_fiber (self->app, s_create, &order);
    } else {
        s_create (&order);
    }
    return order.machine;
}

const char *node_factory_lacks_machine (void *factory, uint32_t group_id,
                                        const group_settings_t *settings)
{
    const node_factory_t *self = factory;
    const char *lack = node_machine_lack (self->config, settings);
    return lack ? lack : node_machine_lack_tree (self->config, group_id, settings);
}
