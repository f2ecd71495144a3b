// dtd_console - starts the console from the node's settings, and gives it the keys that open tokens.

#ifndef DTD_CONSOLE_H
#define DTD_CONSOLE_H

#include "dtkv/server/console/console.h"
#include "raft/engine/node.h"

// Check what the settings alone do not show: that the certificate and its key can be used.
// DT_ERR_USAGE: *why says what is wrong.
int dtd_console_check (const node_config_t *config, node_complaint_t *why);

typedef struct {
    // The caller sets these, which are borrowed, and leaves the rest zero.
    const node_config_t *config;
    const dt_env_t *env;
    node_t *node;
    console_trends_t *trends;

    console_t *console;    // NULL until a port is opened.
    bool has_http;         // That port is open.
    transport_port_t *zmq; // NULL unless it is open.
    int zmq_fd;            // Its listening socket.
} dtd_console_t;

// Open the port of the setting `console`, or that of `zmq-api`. Each works without the other. A failure is
// logged.
int dtd_console_open_http (dtd_console_t *self);
int dtd_console_open_zmq (dtd_console_t *self, bool is_retry);

// Read the cluster key file again. This and the next function accept a zeroed struct.
void dtd_console_read_keys (dtd_console_t *self);

void dtd_console_stop (dtd_console_t *self);

#endif // DTD_CONSOLE_H
