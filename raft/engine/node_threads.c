#include "raft/engine/node_threads.h"

#include "base/dt_limits.h"
#include "transport/net/net_actor.h"

enum {
    COMPACT_PROCESSORS_MAX = 4,
    LANES_AUTO_MAX = 32,
    LANES_FOR_FEW = 4,
    LANE_GROUPS = 8,
    IO_PROCESSORS = 4, // for each thread of libzmq that serves clients
    IO_AUTO_MAX = 8,
    LANE_DESCRIPTORS = 16, // its ring, and sockets to it; beside a pair for each front
    HOST_DESCRIPTORS = 5,  // Its ring, its inbox, its wake-up, and czmq's pipe.
    FRONT_DESCRIPTORS = 4, // Its port.
    BASE_DESCRIPTORS = 24, // The contexts of libzmq, and the listeners.
    SPREAD_HOSTS = 6,
    FILES_LEAST = 128, // a few groups of one lane that write and recover at a time need so many
};

static node_threads_t s_by_processors (size_t processors, size_t groups)
{
    if (processors <= COMPACT_PROCESSORS_MAX) {
        return (node_threads_t){.lanes = 1};
    }
    if (groups == 1) {
        return (node_threads_t){.spread = true, .lanes = 1};
    }
    // A lane with few groups wakes up for every batch, and the processors may be shared with others.
    size_t lanes = groups / LANE_GROUPS > LANES_FOR_FEW ? groups / LANE_GROUPS : LANES_FOR_FEW;
    lanes = lanes < processors / 2 ? lanes : processors / 2;
    return (node_threads_t){.lanes = lanes < LANES_AUTO_MAX ? lanes : LANES_AUTO_MAX};
}

static node_threads_t s_of_actors (const node_config_t *config, size_t processors, size_t groups)
{
    switch (config->placement) {
    case NODE_PLACEMENT_COMPACT:
        return (node_threads_t){.lanes = 1};
    case NODE_PLACEMENT_SPREAD:
        return (node_threads_t){.spread = true, .lanes = 1};
    case NODE_PLACEMENT_LANES:
        return (node_threads_t){.lanes = config->lanes};
    default:
        return s_by_processors (processors, groups);
    }
}

bool node_threads_has_apps (const node_config_t *config)
{
    return config->machines_count > 0 && !config->shares_machine_thread;
}

node_threads_t node_threads (const node_config_t *config, size_t processors, size_t groups)
{
    node_threads_t threads = s_of_actors (config, processors, groups);
    size_t more = processors / IO_PROCESSORS;
    more = more < IO_AUTO_MAX ? more : IO_AUTO_MAX;
    threads.clients = config->io_threads ? (int) config->io_threads : more ? (int) more : 1;
    threads.nodes = (threads.clients + 1) / 2;
    threads.fronts = threads.lanes > 1 ? (2 * threads.lanes + 2) / 3 : 1;
    threads.fronts = threads.fronts < NETS_MAX ? threads.fronts : NETS_MAX;
    // That takes half as much processor time, but all on the threads of the fronts.
    threads.own = config->io_threads == 0 && (threads.clients == 1 || threads.fronts > 1);
    threads.has_apps = node_threads_has_apps (config);
    return threads;
}

uint64_t node_threads_descriptors_least (const node_threads_t *self)
{
    // Each hub has a socket to and from every other thread. The first lane is a hub.
    const uint64_t fronts = self->fronts > 1 ? self->fronts : 0;
    const uint64_t hubs = self->spread ? SPREAD_HOSTS : self->lanes > 1 ? fronts + 2 : 1;
    const uint64_t apps = self->has_apps ? self->lanes : 0;
    const uint64_t others = self->lanes - 1 + apps;
    const uint64_t sockets = hubs * (hubs - 1 + 2 * others) + (apps ? 2 * (apps - 1) : 0);
    return BASE_DESCRIPTORS + sockets + (hubs + others) * HOST_DESCRIPTORS + self->lanes +
           fronts * FRONT_DESCRIPTORS + 2 * (uint64_t) (self->clients + self->nodes);
}

node_threads_t node_threads_within (const node_config_t *config, size_t processors, size_t groups,
                                    uint64_t descriptors)
{
    node_threads_t threads = node_threads (config, processors, groups);
    while (processors > 1 && node_threads_descriptors_least (&threads) > descriptors / 2) {
        processors /= 2;
        threads = node_threads (config, processors, groups);
    }
    return threads;
}

uint64_t node_threads_of_clients (const node_threads_t *self)
{
    return (UINT64_C (1) << self->clients) - 1;
}

uint64_t node_threads_of_nodes (const node_threads_t *self)
{
    return ((UINT64_C (1) << self->nodes) - 1) << self->clients;
}

unsigned node_threads_files (size_t lanes)
{
    unsigned part = DT_OPEN_FILES_MAX / (unsigned) lanes;
    return part < FILES_LEAST ? FILES_LEAST : part;
}

unsigned node_threads_idle_files (const node_threads_t *self)
{
    const unsigned files = node_threads_files (self->lanes);
    const unsigned usual = files - files / 3;
    const uint64_t share = self->spare_descriptors / 2 / DT_OPEN_FILE_DESCRIPTORS / self->lanes;
    return self->spare_descriptors > 0 && share < usual ? (unsigned) share + 1 : usual;
}

uint64_t node_threads_descriptors (const node_threads_t *self)
{
    uint64_t files = self->lanes * node_threads_files (self->lanes);
    uint64_t more = files > DT_OPEN_FILES_MAX ? files - DT_OPEN_FILES_MAX : 0;
    return more * DT_OPEN_FILE_DESCRIPTORS +
           (self->lanes - 1) * (self->has_apps ? 2 : 1) * (LANE_DESCRIPTORS + 2 * self->fronts);
}
