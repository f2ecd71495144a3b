#include "dtkv/etcd/store/etcd_leases.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/service/cluster/admin_page.h"

enum { S_PAGE = 10000 };

typedef struct {
    etcd_store_t *store;
    dt_buffer_t ids; // int64_t
    etcd_leases_done_t *done;
    void *user;
} s_list_t;

static void s_ask (s_list_t *self, uint64_t after);

static void s_on_page (void *user, const dt_result_t *result)
{
    s_list_t *self = user;
    admin_page_t page;
    admin_page_open (&page, result);
    for (admin_session_t session; admin_page_next_session (&page, &session);) {
        if (session.id & DT_SESSION_WISHED) { // The others are those of the store's own clients.
            const int64_t id = (int64_t) (session.id & ~DT_SESSION_WISHED);
            dt_buffer_append (&self->ids, &id, sizeof id);
        }
    }
    const bool is_read = dt_code_is_success (result->code) && admin_page_close (&page);
    if (is_read && page.after_number != 0) {
        s_ask (self, page.after_number);
        return;
    }
    etcd_leases_t leases = {(int64_t *) self->ids.data, self->ids.bytes / sizeof (int64_t)};
    self->done (self->user, result, is_read ? &leases : NULL);
    free (leases.ids);
    free (self);
}

static void s_ask (s_list_t *self, uint64_t after)
{
    dt_buffer_t body = {0};
    admin_page_ask_sessions (&body, after, S_PAGE);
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
