#include "dtkv/etcd/store/etcd_leases.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_lease.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

enum { S_PAGE = 10000 };

typedef struct {
    etcd_store_t *store;
    etcd_leases_t leases;
    size_t capacity;
    etcd_leases_done_t *done;
    void *user;
} s_list_t;

// [ [ [ session-id, ttl-ms, left-ms, owned ] ... ], next ]; next: 0 at the end.
static bool s_take_sessions (s_list_t *self, const dt_result_t *result, uint64_t *next)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    if (msgpack_cursor_array (&cursor) < 2) {
        return false;
    }
    uint32_t count = msgpack_cursor_array (&cursor);
    for (; count && !cursor.rc; count--) {
        uint32_t fields = msgpack_cursor_array (&cursor);
        uint64_t id = msgpack_cursor_uint (&cursor);
        for (; fields > 1 && !cursor.rc; fields--) {
            msgpack_cursor_skip (&cursor, 2);
        }
        if (!(id & DT_SESSION_WISHED)) {
            continue; // a client's of the store; no lease
        }
        if (self->leases.count == self->capacity) {
            self->capacity = self->capacity ? 2 * self->capacity : 64;
            self->leases.ids =
                dt_realloc (self->leases.ids, self->capacity * sizeof *self->leases.ids);
        }
        self->leases.ids[self->leases.count++] = (int64_t) (id & ~DT_SESSION_WISHED);
    }
    *next = msgpack_cursor_take_nil (&cursor) ? 0 : msgpack_cursor_uint (&cursor);
    return !cursor.rc;
}

static void s_ask (s_list_t *self, uint64_t after);

static void s_on_page (void *user, const dt_result_t *result)
{
    s_list_t *self = user;
    uint64_t next = 0;
    const bool is_read = dt_code_is_success (result->code) && s_take_sessions (self, result, &next);
    if (is_read && next) {
        s_ask (self, next);
        return;
    }
    self->done (self->user, result, is_read ? &self->leases : NULL);
    free (self->leases.ids);
    free (self);
}

static void s_ask (s_list_t *self, uint64_t after)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, after);
    msgpack_write_uint (&body, S_PAGE);
    ETCD_STORE_ASK (self->store, s_on_page, self, dt_client_admin_async, DT_ADMIN_SESSION_LIST,
                    dt_bytes (body.data, body.bytes), NULL);
    dt_buffer_deinit (&body);
}

void etcd_leases_list (etcd_store_t *store, etcd_leases_done_t *done, void *user)
{
    s_list_t *self = dt_malloc (sizeof *self);
    *self = (s_list_t){.store = store, .done = done, .user = user};
    s_ask (self, 0);
}
