#include "dtkv/etcd/api/etcd_download.h"

#include "dtkv/etcd/store/etcd_store.h"

static void s_fetch (void *argument)
{
    etcd_download_t *self = argument;
    self->is_paused = false;
    etcd_store_t *store = self->call ? etcd_store_of (self->call) : NULL;
    if (store) {
        self->fetch (self, store);
    } else {
        self->destroy (self);
    }
}

void etcd_download_begin (etcd_download_t *self, etcd_call_t *call)
{
    self->call = call;
    etcd_call_set_context (call, self);
    s_fetch (self);
}

bool etcd_download_is_wanted (etcd_download_t *self)
{
    if (!self->call) {
        self->destroy (self);
        return false;
    }
    return true;
}

bool etcd_download_send (etcd_download_t *self, const ProtobufCMessage *part)
{
    if (!etcd_call_offer (self->call, part)) {
        self->destroy (self);
        return false;
    }
    return true;
}

void etcd_download_continue (etcd_download_t *self)
{
    self->is_paused = etcd_call_is_full (self->call);
    if (!self->is_paused) {
        s_fetch (self);
    }
}

void etcd_download_retry (etcd_download_t *self, int64_t delay_ms)
{
    self->is_paused = true;
    tcp_timer_start (etcd_call_loop (self->call), &self->timer, delay_ms, s_fetch, self);
}

void etcd_download_end (etcd_download_t *self, etcd_code_t code, const char *text)
{
    etcd_call_end (self->call, code, text);
    self->destroy (self);
}

void etcd_download_gone (etcd_call_t *call)
{
    etcd_download_t *self = etcd_call_context (call);
    if (!self) {
        return;
    }
    self->call = NULL;
    if (self->is_paused) {
        tcp_timer_stop (&self->timer);
        self->destroy (self);
    }
}

// The carrier is in the middle of sending, so the call must not be ended before it has returned.
void etcd_download_room (etcd_call_t *call)
{
    etcd_download_t *self = etcd_call_context (call);
    if (self->is_paused && !tcp_timer_runs (&self->timer)) {
        self->is_paused = false;
        tcp_loop_defer (etcd_call_loop (call), s_fetch, self);
    }
}
