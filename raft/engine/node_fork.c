// libzmq does not tell its descriptors, and binds again when keys change. So the child looks through its
// own descriptors for the node's addresses. It may make only calls that are safe in a signal handler.

#include "raft/engine/node_fork.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "raft/engine/node_descriptors.h"

enum { ADDRESSES = 3 };

typedef struct {
    char path[NODE_ENDPOINT_BYTES]; // Of a Unix socket; or empty.
    uint16_t port;                  // In network order; or 0.
    struct in_addr host;            // 0 unless it is a numeric IPv4 address.
} s_address_t;

struct node_fork {
    node_fork_t *next;
    const vfs_posix_t *vfs;
    const char *audit_file;
    s_address_t addresses[ADDRESSES];
};

static pthread_mutex_t s_mutex = PTHREAD_MUTEX_INITIALIZER;
static node_fork_t *s_nodes;
static unsigned s_generation;

static s_address_t s_parse (const char *endpoint)
{
    s_address_t self = {0};
    const char *scheme_end = strstr (endpoint, "://");
    strcpy (self.path, scheme_end ? scheme_end + 3 : endpoint);
    char *colon = strncmp (endpoint, "tcp://", 6) == 0 ? strrchr (self.path, ':') : NULL;
    if (colon) {
        *colon = 0;
        self.port = htons ((uint16_t) atoi (colon + 1));
        (void) inet_pton (AF_INET, self.path, &self.host);
        *self.path = 0;
    }
    return self;
}

// The connections that a listener has accepted have its address too.
static bool s_is_bound_to (int fd, const s_address_t *address)
{
    union {
        struct sockaddr_storage any;
        struct sockaddr_in ip; // IPv6 has its port in the same place.
        struct sockaddr_un local;
    } name = {0};
    socklen_t bytes = sizeof name;
    if (getsockname (fd, (struct sockaddr *) &name, &bytes) != 0) {
        return false;
    }
    if (name.any.ss_family == AF_UNIX) {
        *name.local.sun_path = *name.local.sun_path ? *name.local.sun_path : '@';
        return strcmp (name.local.sun_path, address->path) == 0;
    }
    int type = 0;
    (void) getsockopt (fd, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof type});
    const bool is_host =
        name.any.ss_family == AF_INET
            ? !address->host.s_addr || name.ip.sin_addr.s_addr == address->host.s_addr
            : name.any.ss_family == AF_INET6;
    return type == SOCK_STREAM && is_host && address->port != 0 &&
           name.ip.sin_port == address->port;
}

static bool s_is_audit_file (int fd, const char *path)
{
    struct stat opened, named;
    return *path && (fcntl (fd, F_GETFL) & O_APPEND) && fstat (fd, &opened) == 0 &&
           stat (path, &named) == 0 && opened.st_dev == named.st_dev &&
           opened.st_ino == named.st_ino;
}

static bool s_is_of_node (int fd)
{
    bool is_ours = false;
    for (const node_fork_t *self = s_nodes; self && !is_ours; self = self->next) {
        is_ours = vfs_posix_is_lock (self->vfs, fd) || s_is_audit_file (fd, self->audit_file);
        for (size_t i = 0; i < ADDRESSES && !is_ours; i++) {
            is_ours = s_is_bound_to (fd, &self->addresses[i]);
        }
    }
    return is_ours;
}

static void s_close_if_ours (void *unused, int fd)
{
    (void) unused;
    if (fd > STDERR_FILENO && s_is_of_node (fd)) {
        close (fd);
    }
}

static void s_lock (void)
{
    pthread_mutex_lock (&s_mutex);
}

static void s_unlock (void)
{
    pthread_mutex_unlock (&s_mutex);
}

static void s_in_child (void)
{
    if (s_nodes) {
        node_descriptors_each (s_close_if_ours, NULL);
    }
    s_nodes = NULL;
    s_generation++;
    s_unlock ();
}

static void s_install (void)
{
    (void) pthread_atfork (s_lock, s_unlock, s_in_child);
}

node_fork_t *node_fork_new (const vfs_posix_t *vfs, const char *audit_file,
                            const node_ports_t *ports)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once (&once, s_install);
    node_fork_t *self = dt_malloc (sizeof *self);
    s_lock ();
    *self = (node_fork_t){
        .next = s_nodes,
        .vfs = vfs,
        .audit_file = audit_file,
        .addresses = {s_parse (ports->service), s_parse (ports->listens[1]),
                      s_parse (ports->admin_socket)},
    };
    s_nodes = self;
    s_unlock ();
    return self;
}

void node_fork_destroy (node_fork_t **self_p)
{
    s_lock ();
    for (node_fork_t **link = &s_nodes; *link; link = &(*link)->next) {
        if (*link == *self_p) {
            *link = (*self_p)->next;
            break;
        }
    }
    s_unlock ();
    free (*self_p);
    *self_p = NULL;
}

unsigned node_fork_generation (void)
{
    return s_generation;
}
