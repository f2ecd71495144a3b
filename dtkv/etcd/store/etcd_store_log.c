// What a store logs on behalf of clients. They may repeat a refused request without end.

#include "dtkv/etcd/store/etcd_store_internal.h"

enum { S_PAUSE_MS = 10000 }; // between two warnings of one kind

static void s_warn (const etcd_store_t *self, int64_t *next_ms, const char *what, dt_bytes_t why)
{
    const int64_t now_ms = tcp_loop_now_ms (self->loop);
    if (self->env && now_ms >= *next_ms) {
        *next_ms = now_ms + S_PAUSE_MS;
        dt_log_warn (self->env, "dtetcd", "%s: %.*s", what, (int) why.bytes,
                     (const char *) why.data);
    }
}

// The time is kept in the home, because each refused login has a store of its own.
void etcd_store_log_refused_connection (etcd_store_t *self, dt_bytes_t message)
{
    if (self->client) { // The home of a store that is being closed may be gone.
        s_warn (self, &self->home->connection_log_ms, "the cluster has refused a connection",
                message);
    }
}

void etcd_store_log_too_large (etcd_store_t *self, dt_bytes_t message)
{
    if (message.bytes > 0) {
        s_warn (self, &self->size_log_ms, "the cluster has refused a request", message);
    }
}

void etcd_store_log_refused_watch (etcd_store_t *self, const char *message)
{
    s_warn (self, &self->watch_log_ms, "the cluster has refused a watch", dt_text (message));
}

void etcd_store_log_refused_login (etcd_store_t *self, const char *why)
{
    s_warn (self, &self->login_log_ms, "cannot open a connection for a login", dt_text (why));
}

void etcd_store_log_error (etcd_store_t *self, const char *message)
{
    if (self->env) {
        dt_log_error (self->env, "dtetcd", "%s", message);
    }
}
