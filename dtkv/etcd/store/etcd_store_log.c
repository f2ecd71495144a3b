// What a store logs on behalf of clients. They may repeat a refused request without end.

#include "dtkv/etcd/store/etcd_store_internal.h"

enum { S_PAUSE_MS = 10000 }; // between two warnings of one kind

void etcd_store_log_refused (etcd_store_t *self, etcd_refused_t kind, dt_bytes_t why)
{
    static const char *const texts[ETCD_REFUSED_KINDS] = {
        [ETCD_REFUSED_CONNECTION] = "the cluster has refused a connection",
        [ETCD_REFUSED_REQUEST] = "the cluster has refused a request",
        [ETCD_REFUSED_WATCH] = "the cluster has refused a watch",
        [ETCD_REFUSED_LOGIN] = "cannot open a connection for a login",
    };
    if (kind == ETCD_REFUSED_CONNECTION && !self->client) {
        return; // The home of a store that is being closed may be gone.
    }
    // For connections the time is kept in the home, because each refused login has a store of its own.
    int64_t *next_ms = &(kind == ETCD_REFUSED_CONNECTION ? self->home : self)->log_ms[kind];
    const int64_t now_ms = tcp_loop_now_ms (self->loop);
    if (now_ms >= *next_ms) {
        *next_ms = now_ms + S_PAUSE_MS;
        dt_log_warn (self->env, "dtetcd", "%s: %.*s", texts[kind], (int) why.bytes,
                     (const char *) why.data);
    }
}

void etcd_store_log_error (etcd_store_t *self, const char *message)
{
    dt_log_error (self->env, "dtetcd", "%s", message);
}
