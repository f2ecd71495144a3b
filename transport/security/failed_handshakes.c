#include "transport/security/failed_handshakes.h"

#include <inttypes.h>

#define QUIET_NS     (INT64_C (10000000000))
#define QUIET_MAX_NS (INT64_C (3600000000000))

// Count one, and return whether a line is due.
static bool s_count (failed_handshakes_t *self, const dt_env_t *env)
{
    int64_t now_ns = env->now_ns (env);
    self->untold++;
    if (self->quiet_ns != 0 && now_ns - self->told_ns < self->quiet_ns) {
        return false;
    }
    bool long_ago = self->quiet_ns == 0 || now_ns - self->told_ns > QUIET_MAX_NS;
    self->quiet_ns = long_ago                            ? QUIET_NS
                     : self->quiet_ns > QUIET_MAX_NS / 2 ? QUIET_MAX_NS
                                                         : 2 * self->quiet_ns;
    self->told_ns = now_ns;
    return true;
}

void failed_handshakes_add_broken (failed_handshakes_t *self, const dt_env_t *env,
                                   const char *endpoint)
{
    if (s_count (self, env)) {
        dt_log_warn (env, "transport",
                     "%" PRIu64
                     " connections timed out or were cut off during their handshake, most "
                     "recently on the endpoint %s. The network may be partitioned or slow",
                     self->untold, endpoint);
        self->untold = 0;
    }
}

void failed_handshakes_add (failed_handshakes_t *self, const dt_env_t *env, const char *endpoint,
                            bool encrypted)
{
    if (!s_count (self, env)) {
        return;
    }
    dt_log_warn (env, "transport",
                 "%" PRIu64 " connections ended before they %s, most recently on the endpoint %s. "
                 "A client of that endpoint %s",
                 self->untold, encrypted ? "were encrypted" : "completed the handshake", endpoint,
                 encrypted
                     ? "needs a client key and the public key of this cluster (see dtctl key)"
                     : "must speak ZeroMQ and needs no key, because the endpoint is not encrypted "
                       "(dtctl --key none)");
    self->untold = 0;
}
