#include "dtkv/etcd/api/etcd_unary.h"

#include "base/dt_assert.h"
#include "base/dt_memory.h"

// An answer that has only a header. Every answer that has a header begins like this one.
typedef Etcdserverpb__CompactionResponse s_bare_t;

static void *s_new (etcd_call_t *call, etcd_store_t *store, size_t bytes)
{
    etcd_unary_t *self = dt_zalloc (1, bytes);
    *self = (etcd_unary_t){call, store};
    etcd_call_set_context (call, self);
    return self;
}

void *etcd_unary_begin (etcd_call_t *call, size_t bytes)
{
    etcd_store_t *store = etcd_store_of (call);
    return store ? s_new (call, store, bytes) : NULL;
}

void *etcd_unary_begin_page (etcd_call_t *call, size_t bytes)
{
    return s_new (call, etcd_call_store (call), bytes);
}

void etcd_unary_gone (etcd_call_t *call)
{
    etcd_unary_t *self = etcd_call_context (call);
    if (self) {
        self->call = NULL;
    }
}

void etcd_unary_fail (const etcd_unary_t *self, etcd_error_t error)
{
    if (self->call) {
        etcd_error_end (self->call, error);
    }
}

bool etcd_unary_check (const etcd_unary_t *self, const dt_result_t *result)
{
    if (!dt_code_is_success (result->code)) {
        etcd_unary_fail (self, etcd_error_of_result (result));
        return false;
    }
    return self->call != NULL;
}

void etcd_unary_reply (const etcd_unary_t *self, ProtobufCMessage *answer, uint64_t index)
{
    const ProtobufCMessageDescriptor *type = etcd_call_method (self->call)->answer;
    dt_assert (type->fields[0].descriptor == &etcdserverpb__response_header__descriptor);
    s_bare_t bare;
    if (!answer) {
        dt_assert (type->sizeof_message == sizeof bare);
        protobuf_c_message_init (type, &bare);
        answer = &bare.base;
    }
    Etcdserverpb__ResponseHeader header;
    etcd_store_header (self->store, &header, index);
    *(Etcdserverpb__ResponseHeader **) ((char *) answer + type->fields[0].offset) = &header;
    etcd_call_reply (self->call, answer);
}
