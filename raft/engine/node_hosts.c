#include "raft/engine/node_hosts.h"

#include <stdio.h>
#include <string.h>

#include "actors/actor_host.h"
#include "actors/fiber/fiber_backend_real.h"

static const char s_part[] = "node"; // in log lines

static actor_host_t *s_add (node_hosts_t *self, const char *name)
{
    return actor_system_add_host (self->system, name, self->use_uring);
}

static void s_add_spread (node_hosts_t *self)
{
    self->fronts[0] = s_add (self, "net");
    // All that other nodes send is for the raft actors, so a thread between them would only pass it on.
    self->peers = self->lanes[0].raft = s_add (self, "raft");
    self->lanes[0].disk = s_add (self, "disk");
    self->lanes[0].machine = s_add (self, "machine");
    self->lanes[0].ttl = s_add (self, "ttl");
    self->lanes[0].watch = s_add (self, "watch");
}

static void s_add_lanes (node_hosts_t *self)
{
    self->peers = s_add (self, self->fronts_count > 1 ? "nodes" : "net");
    for (size_t i = 0; i < self->count; i++) {
        char name[32];
        snprintf (name, sizeof name, "lane-%zu", i + 1);
        // All groups talk with the network, and with the keeper of groups, which is in the first.
        actor_host_t *host = i == 0 ? s_add (self, name)
                                    : actor_system_add_lane (self->system, name, self->use_uring);
        self->lanes[i] = (raft_lane_t){host, host, host, NULL, host, host};
    }
}

// Where there are several, the thread that talks with other nodes has nothing else to do: a storm of
// clients delays no heartbeat.
static void s_add_fronts (node_hosts_t *self)
{
    self->fronts[0] = self->peers;
    for (size_t i = 0; self->fronts_count > 1 && i < self->fronts_count; i++) {
        char name[32];
        snprintf (name, sizeof name, "net-%zu", i + 1);
        self->fronts[i] = s_add (self, name);
    }
}

static void s_add_hosts (node_hosts_t *self, bool spread)
{
    if (spread) {
        s_add_spread (self);
        return;
    }
    if (self->count > 1) {
        s_add_lanes (self);
    } else {
        actor_host_t *host = self->peers = s_add (self, "node");
        self->lanes[0] = (raft_lane_t){host, host, host, NULL, host, host};
    }
    s_add_fronts (self);
}

_Static_assert (2 * RAFT_LANES_MAX + NETS_MAX + 1 <= ACTOR_HOSTS_MAX, "the largest placement fits");

static void s_add_apps (node_hosts_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        char name[32];
        snprintf (name, sizeof name, self->count > 1 ? "app-%zu" : "app", i + 1);
        self->apps[i] = actor_system_add_blocking (self->system, name, self->lanes[i].raft);
    }
}

// Each lane has its own way to the disk; mostly it is the same.
static void s_tell_disks (const node_hosts_t *self, const dt_env_t *env)
{
    const char *told = "";
    for (size_t i = 0; i < self->count; i++) {
        const fiber_backend_real_t *backend = actor_host_backend (self->lanes[i].disk);
        if (strcmp (fiber_backend_real_disk (backend), told) != 0) {
            fiber_backend_real_tell_disk (backend, env);
            told = fiber_backend_real_disk (backend);
        }
    }
}

int node_hosts_open (node_hosts_t *self, const node_config_t *config, const node_threads_t *threads,
                     const dt_env_t *env)
{
    *self = (node_hosts_t){
        .system = actor_system_new (env),
        .use_uring = config->disk != NODE_DISK_THREAD,
        .fronts_count = threads->fronts,
        .count = threads->lanes,
    };
    s_add_hosts (self, threads->spread);
    if (threads->has_apps) {
        s_add_apps (self);
    } else if (threads->spread && config->machines_count > 0) {
        self->apps[0] = self->lanes[0].machine;
    }
    if (self->count > 1) {
        dt_log_info (env, s_part, "placement %zu", self->count);
    } else {
        dt_log_info (env, s_part, "placement %s", threads->spread ? "spread" : "compact");
    }
    s_tell_disks (self, env);
    uint32_t files = node_threads_files (self->count);
    for (size_t i = 0; i < self->count; i++) {
        int rc = vfs_uring_new (config->data_dir, env, actor_host_backend (self->lanes[i].disk),
                                files, &self->disks[i]);
        if (rc != 0) {
            return rc;
        }
        // What is idle is closed before somebody has to wait for that.
        self->few[i] =
            vfs_bounded_new (vfs_uring_vfs (self->disks[i]), node_threads_idle_files (threads));
        vfs_bounded_share_progress (self->few[i], &self->progress_ns, fiber_now_ns);
        self->lanes[i].vfs = vfs_bounded_vfs (self->few[i]);
    }
    return 0;
}

vfs_t *node_hosts_disk (const node_hosts_t *self)
{
    return vfs_uring_vfs (self->disks[0]);
}

void node_hosts_on_full (node_hosts_t *self, vfs_make_room_fn *make_room, void *argument)
{
    for (size_t i = 0; i < self->count; i++) {
        vfs_bounded_on_full (self->few[i], make_room, argument);
    }
}

void node_hosts_close (node_hosts_t *self)
{
    actor_system_destroy (&self->system);
    for (size_t i = 0; i < self->count; i++) {
        vfs_bounded_destroy (&self->few[i]);
        vfs_uring_destroy (&self->disks[i]);
    }
}
