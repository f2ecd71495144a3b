// dtd_settings - settings that change while the node runs: since their sources say something else by
// now, or since an operator says so (`dtctl node set`).
//
// A value set by an operator overrides all sources until it is reset or the process ends. With
// --keep it is also stored in DATA-DIR/settings, which the next start reads.

#ifndef DTD_SETTINGS_H
#define DTD_SETTINGS_H

#include "dtkv/server/dtd/dtd_config.h"
#include "raft/engine/node.h"
#include "raft/node/raft_node.h"

typedef struct dtd_settings dtd_settings_t;

// Begin with a configuration that was loaded from these arguments, and put into it what an operator
// wanted kept. It is borrowed, and from now on read and changed here alone.
dtd_settings_t *dtd_settings_new (dtd_config_t *config, int argc, char **argv);

// Lets operators ask and set, for node_config_t.
const raft_node_settings_t *dtd_settings_steered (const dtd_settings_t *self);

// The node runs: from now on changes hold there and for the log. Both are borrowed.
void dtd_settings_run (dtd_settings_t *self, node_t *node, dt_env_t *env);

// Read all sources again, and have those settings hold that can change. What else has changed is
// logged, and waits for a start; so does everything if something is wrong.
void dtd_settings_reload (dtd_settings_t *self);

// Append all of them, as dtd_config_write does. Any thread.
void dtd_settings_write (dtd_settings_t *self, dt_buffer_t *text);

// After the node has stopped. Accepts NULL.
void dtd_settings_destroy (dtd_settings_t **self_p);

#endif // DTD_SETTINGS_H
