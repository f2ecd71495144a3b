// dtd_gate - keeps descriptors for the disk and for other nodes, however many clients come.
//
// Connections are accepted until the process has no descriptor left [ZMQ-10]. So some are held
// back, by a lower limit. When the others are used up, the endpoint with most connections
// hears nobody who wants another one (the kernel drops it), and what was held back is there for
// files. Who is connected notices nothing; others come in once there is room again. One object in a
// process, used by one thread.

#ifndef DTD_GATE_H
#define DTD_GATE_H

#include "base/dt_env.h"

typedef struct dtd_gate dtd_gate_t;

// Watch over the endpoints that this process listens at: the last two may be "".
dtd_gate_t *dtd_gate_new (const dt_env_t *env, const char *service, const char *replicate,
                          const char *zmq_api);
void dtd_gate_destroy (dtd_gate_t **self_p);

// Look how many descriptors are left. To be called about once a second.
void dtd_gate_watch (dtd_gate_t *self);

#endif // DTD_GATE_H
