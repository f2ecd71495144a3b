#include "base/dt_env_muted.h"

static const dt_env_t *s_outer (const dt_env_t *self)
{
    return self->context;
}

static int64_t s_now_ns (const dt_env_t *self)
{
    return s_outer (self)->now_ns (s_outer (self));
}

static int64_t s_suspended_ns (const dt_env_t *self)
{
    return dt_env_suspended_ns (s_outer (self));
}

static int64_t s_wall_ms (const dt_env_t *self)
{
    return s_outer (self)->wall_ms (s_outer (self));
}

static uint64_t s_entropy (const dt_env_t *self)
{
    return s_outer (self)->entropy (s_outer (self));
}

static void s_log (const dt_env_t *self, dt_log_level_t level, const char *line)
{
    (void) level;
    if (dt_env_log_level (s_outer (self)) == DT_LOG_DEBUG) {
        s_outer (self)->log (s_outer (self), DT_LOG_DEBUG, line);
    }
}

void dt_env_muted_init (dt_env_t *self, const dt_env_t *outer)
{
    *self = (dt_env_t){
        .now_ns = s_now_ns,
        .suspended_ns = s_suspended_ns,
        .wall_ms = s_wall_ms,
        .entropy = s_entropy,
        .log = s_log,
        .log_level = dt_env_log_level (outer) == DT_LOG_DEBUG ? DT_LOG_DEBUG : DT_LOG_INFO,
        .context = (void *) outer, // It is only read.
    };
}
