// failed_handshakes - tells in the log of connections that ended before anybody could be asked who they
// are. Whoever tries learns nothing, and may try for ever: a line, and then none for ten seconds, twenty
// and so on, up to an hour.

#ifndef FAILED_HANDSHAKES_H
#define FAILED_HANDSHAKES_H

#include "base/dt_env.h"

// All zero: none so far.
typedef struct {
    int64_t quiet_ns, told_ns; // between two lines, the last of which came then
    uint64_t untold;           // since then
} failed_handshakes_t;

// One more, at an endpoint that is encrypted or plain.
void failed_handshakes_add (failed_handshakes_t *self, const dt_env_t *env, const char *endpoint,
                            bool encrypted);

// One more that has timed out or was cut off, which says nothing about keys.
void failed_handshakes_add_broken (failed_handshakes_t *self, const dt_env_t *env,
                                   const char *endpoint);

#endif // FAILED_HANDSHAKES_H
