// node_console - checks the settings of the console against each other.

#ifndef NODE_CONSOLE_H
#define NODE_CONSOLE_H

#include "raft/engine/node_config.h"

// Also removes slashes from the end of console_prefix. DT_ERR_USAGE: a setting is malformed, or the
// console would be open to other machines; *why says so.
int node_console_check (node_config_t *config, node_complaint_t *why);

#endif // NODE_CONSOLE_H
