#include "dtkv/server/dtd/dtd_notify.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/dt_quantity.h"

bool dtd_notify (const char *state)
{
    const char *path = getenv ("NOTIFY_SOCKET");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t bytes = path ? strlen (path) : 0;
    if (bytes < 2 || bytes >= sizeof address.sun_path || (*path != '/' && *path != '@')) {
        return true;
    }
    memcpy (address.sun_path, path, bytes);
    if (*path == '@') { // of the abstract kind
        address.sun_path[0] = 0;
    }
    int fd = socket (AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool told = true;
    if (fd >= 0) {
        // Whatever else fails, the manager gives up on a service it does not hear of, and says so.
        told = sendto (fd, state, strlen (state), MSG_NOSIGNAL | MSG_DONTWAIT,
                       (struct sockaddr *) &address,
                       (socklen_t) (offsetof (struct sockaddr_un, sun_path) + bytes)) >= 0 ||
               errno != EAGAIN;
        close (fd);
    }
    return told;
}

uint32_t dtd_notify_period_ms (void)
{
    const char *pid = getenv ("WATCHDOG_PID");
    const char *period = getenv ("WATCHDOG_USEC");
    uint64_t period_us = 0;
    bool is_ours = !pid || atoi (pid) == (int) getpid ();
    if (!is_ours || !period ||
        dt_quantity_digits (&period, UINT32_MAX * UINT64_C (1000), &period_us) || *period) {
        return 0;
    }
    return period_us < 1000 ? 1 : (uint32_t) (period_us / 1000);
}
