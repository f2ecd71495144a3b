#include "dtkv/server/dtd/dtd_gate.h"

#include <dirent.h>
#include <errno.h>
#include <linux/filter.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "base/dt_memory.h"
#include "raft/engine/node_connections.h"
#include "raft/engine/node_descriptors.h"
#include "transport/transport_context.h"

enum { ENDPOINTS = 3 };

struct dtd_gate {
    const dt_env_t *env;
    int wanted[ENDPOINTS];    // their TCP ports, clients' first; 0: none
    int listeners[ENDPOINTS]; // sockets of the process; -1: none over TCP
    bool deaf[ENDPOINTS];     // who connects there is not heard
    rlim_t lowered;           // by so much the limit is lower than it could be
};

static void s_note_listener (void *argument, int fd)
{
    dtd_gate_t *self = argument;
    for (int i = 0; i < ENDPOINTS; i++) {
        if (self->wanted[i] != 0 && self->listeners[i] < 0 &&
            node_port_of (fd) == self->wanted[i] && node_listens (fd)) {
            self->listeners[i] = fd;
        }
    }
}

// libzmq does not tell which descriptor it listens with. It is another one after the cluster's key
// was changed.
static void s_find_listeners (dtd_gate_t *self)
{
    for (int i = 0; i < ENDPOINTS; i++) {
        int fd = self->listeners[i];
        if (self->wanted[i] == 0 ||
            (fd >= 0 && node_port_of (fd) == self->wanted[i] && node_listens (fd))) {
            continue;
        }
        self->listeners[i] = -1;
        self->deaf[i] = false;
        node_descriptors_each (s_note_listener, self);
    }
}

// How many descriptors may still be opened. Where that is not told, for want of /proc, all.
static rlim_t s_room (const struct rlimit *limit)
{
    DIR *directory = opendir ("/proc/self/fd");
    if (!directory) {
        return errno == EMFILE ? 0 : limit->rlim_cur;
    }
    rlim_t used = 0;
    while (readdir (directory)) {
        used++;
    }
    closedir (directory);
    return used < limit->rlim_cur ? limit->rlim_cur - used : 0;
}

// Have the limit lower than it could be, by so much.
static void s_hold_back (dtd_gate_t *self, struct rlimit *limit, rlim_t count)
{
    rlim_t whole = limit->rlim_cur + self->lowered;
    whole = whole < limit->rlim_max ? whole : limit->rlim_max; // somebody may have changed it
    limit->rlim_cur = whole - count;
    self->lowered = setrlimit (RLIMIT_NOFILE, limit) == 0 ? count : 0;
}

// Have the kernel drop what comes for a socket, or no longer.
static void s_hear (int listener, bool hears)
{
    struct sock_filter nothing = BPF_STMT (BPF_RET | BPF_K, 0);
    struct sock_fprog filter = {.len = 1, .filter = &nothing};
    if (listener >= 0) {
        (void) setsockopt (listener, SOL_SOCKET, hears ? SO_DETACH_FILTER : SO_ATTACH_FILTER,
                           &filter, sizeof filter);
    }
}

dtd_gate_t *dtd_gate_new (const dt_env_t *env, const char *service, const char *replicate,
                          const char *zmq_api)
{
    dtd_gate_t *self = dt_zalloc (1, sizeof *self);
    struct rlimit limit;
    self->env = env;
    self->wanted[0] = node_port_of_endpoint (service);
    self->wanted[1] = node_port_of_endpoint (replicate);
    self->wanted[2] = node_port_of_endpoint (zmq_api);
    self->listeners[0] = self->listeners[1] = self->listeners[2] = -1;
    if (getrlimit (RLIMIT_NOFILE, &limit) == 0) {
        s_find_listeners (self);
        s_hold_back (self, &limit, transport_files_held_back (limit.rlim_cur));
    }
    return self;
}

void dtd_gate_destroy (dtd_gate_t **self_p)
{
    free (*self_p);
    *self_p = NULL;
}

// The endpoint with most connections of those where more may come; ENDPOINTS: none.
static int s_crowded (const dtd_gate_t *self)
{
    int connections[ENDPOINTS] = {0};
    int ports[ENDPOINTS];
    for (int i = 0; i < ENDPOINTS; i++) {
        ports[i] = self->listeners[i] >= 0 ? node_port_of (self->listeners[i]) : 0;
    }
    node_count_connections (ports, connections, ENDPOINTS);
    int most = ENDPOINTS;
    for (int i = 0; i < ENDPOINTS; i++) {
        if (ports[i] > 0 && !self->deaf[i] &&
            (most == ENDPOINTS || connections[i] > connections[most])) {
            most = i;
        }
    }
    return most;
}

static void s_close (dtd_gate_t *self, struct rlimit *limit)
{
    int crowded = s_crowded (self);
    if (crowded < ENDPOINTS) {
        s_hear (self->listeners[crowded], false);
        self->deaf[crowded] = true;
        s_hold_back (self, limit, 0);
        dt_log_error (self->env, "dtd",
                      "%s have all descriptors in use except the %llu reserved ones, so the node "
                      "is at its limit on open files. New connections wait until others close. "
                      "Raise the open file limit (ulimit -n, LimitNOFILE=)",
                      crowded != 1 ? "clients" : "connections to the peer endpoint",
                      (unsigned long long) s_room (limit));
    }
}

static void s_open (dtd_gate_t *self, struct rlimit *limit, rlim_t held_back)
{
    s_hold_back (self, limit, held_back);
    for (int i = 0; i < ENDPOINTS; i++) {
        if (self->deaf[i]) {
            s_hear (self->listeners[i], true);
            self->deaf[i] = false;
        }
    }
    dt_log_info (self->env, "dtd", "accepting new connections again");
}

void dtd_gate_watch (dtd_gate_t *self)
{
    struct rlimit limit;
    if (getrlimit (RLIMIT_NOFILE, &limit) != 0) {
        return;
    }
    s_find_listeners (self);
    bool closed = self->deaf[0] || self->deaf[1] || self->deaf[2];
    rlim_t held_back = transport_files_held_back (limit.rlim_cur + self->lowered);
    rlim_t room = s_room (&limit);
    if (room < held_back / 8) {
        s_close (self, &limit);
    } else if (room > 2 * held_back && closed) {
        s_open (self, &limit, held_back);
    } else if (limit.rlim_cur + self->lowered > limit.rlim_max && !closed) {
        s_hold_back (self, &limit, transport_files_held_back (limit.rlim_max)); // it was changed
    }
}
