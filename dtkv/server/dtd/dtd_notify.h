// dtd_notify - tells the service manager how far the process is, as systemd's Type=notify wants it.

#ifndef DTD_NOTIFY_H
#define DTD_NOTIFY_H

#include <stdbool.h>
#include <stdint.h>

// Send a state like "READY=1" to the socket that the environment names; does nothing if it names
// none. Never waits. False: the manager has no room for it, try again.
bool dtd_notify (const char *state);

// How often at least the manager wants to hear "WATCHDOG=1", in milliseconds; 0: it does not.
uint32_t dtd_notify_period_ms (void);

#endif // DTD_NOTIFY_H
