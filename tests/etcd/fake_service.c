#include "tests/etcd/fake_service.h"

#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_env_posix.h"

const dt_env_t *fake_env (void)
{
    static dt_env_t env;
    if (!env.now_ns) {
        dt_env_posix_init (&env, STDERR_FILENO, DT_LOG_ERROR);
    }
    return &env;
}

static void s_on_more (void *owner)
{
    ((fake_service_t *) owner)->more = true;
}

void fake_service_init (fake_service_t *self,
                        etcd_session_t *(*begin) (etcd_service_t *, void (*) (void *), void *) )
{
    *self = (fake_service_t){0};
    etcd_shares_init (&self->shares, 0);
    self->service.shares = &self->shares;
    self->service.loop = tcp_loop_new (fake_env ());
    self->service.router = etcd_router_new (fake_tables);
    self->service.limits = ETCD_REQUEST_LIMITS_DEFAULT;
    (void) etcd_version_parse (&self->service.version, ETCD_VERSION);
    etcd_arena_init (&self->service.arena);
    self->session = begin (&self->service, s_on_more, self);
}

void fake_service_deinit (fake_service_t *self)
{
    self->session->type->destroy (self->session);
    dt_assert (fake_calls == 0);
    dt_assert (self->service.held_bytes == 0);
    for (size_t i = 0; i < ETCD_POOLS; i++) {
        dt_assert (self->shares.used[i] == 0);
    }
    tcp_loop_destroy (&self->service.loop);
    etcd_router_destroy ((etcd_router_t **) &self->service.router);
    etcd_arena_deinit (&self->service.arena);
    dt_buffer_deinit (&self->service.wire);
}

void fake_service_take (fake_service_t *self, const void *data, size_t bytes)
{
    if (!self->ends) {
        self->ends = !self->session->type->take (self->session, data, bytes);
        self->more = true;
    }
    tcp_loop_turn (self->service.loop, 0);
}

void fake_service_give (fake_service_t *self, dt_buffer_t *out, size_t most)
{
    size_t had = out->bytes;
    while (self->more && out->bytes - had < most) {
        size_t before = out->bytes;
        self->more = false;
        bool lasts = self->session->type->give (self->session, out, had + most);
        self->ends = self->ends || !lasts;
        self->more = self->more || (lasts && out->bytes > before);
    }
}
