// node_cgroup - the limits that control groups (a container, a systemd unit) put on this process.
//
// Versions 1 and 2 are read. A limit of any ancestor counts too, so the result is the lowest one.
// `root` is "" for this machine; tests give a directory that stands for its /.

#ifndef NODE_CGROUP_H
#define NODE_CGROUP_H

#include <stdint.h>

#define NODE_CGROUP_UNLIMITED UINT64_MAX

// The bytes of memory at which the process is throttled (memory.high) or killed.
uint64_t node_cgroup_memory (const char *root);

// The CPU quota in processors, rounded up: at least 1.
uint64_t node_cgroup_processors (const char *root);

// The most threads and processes.
uint64_t node_cgroup_tasks (const char *root);

#endif // NODE_CGROUP_H
