#include "dtkv/etcd/auth/etcd_lease_permit.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/etcd/store/etcd_leases.h"

struct etcd_lease_permit {
    etcd_store_t *store;
    const etcd_users_cache_t *cache;
    char *name;                     // owned
    etcd_lease_needs_t needs;       // the last of the remaining ids is being read
    etcd_lease_permit_done_t *done; // NULL: cancelled
    void *user;
};

static void s_finish (etcd_lease_permit_t *self, bool passed, etcd_error_t error)
{
    if (self->done) {
        self->done (self->user, passed, error);
    }
    free (self->needs.ids);
    free (self->name);
    free (self);
}

// A path outside the gateway's directory belongs to another application, so no user has rights on it.
static bool s_permits (const etcd_lease_permit_t *self, dt_iterator_t *paths)
{
    const etcd_users_t *users = etcd_users_cache_table (self->cache);
    const etcd_user_t *user = users ? etcd_users_user (users, self->name) : NULL;
    dt_buffer_t key = {0};
    bool may = true;
    for (dt_bytes_t path; may && dt_session_path_next (paths, &path);) {
        dt_buffer_clear (&key);
        may = user && etcd_store_key (self->store, path, &key) &&
              etcd_permit_range (users, user, self->needs.rights,
                                 &(ProtobufCBinaryData){key.bytes, key.data},
                                 &(ProtobufCBinaryData){0});
    }
    dt_buffer_deinit (&key);
    return may;
}

static void s_ask (etcd_lease_permit_t *self, dt_bytes_t after);

static void s_on_page (void *user, const dt_result_t *result)
{
    etcd_lease_permit_t *self = user;
    dt_session_t session = {0};
    dt_iterator_t paths;
    const bool exists = dt_result_session_get (result, &session, &paths);
    if (!self->done || (exists && !s_permits (self, &paths))) {
        s_finish (self, false, ETCD_ERROR_PERMISSION_DENIED);
    } else if (!exists && result->code != DT_SESSION_UNKNOWN) {
        s_finish (self, false, etcd_error_of_result (result));
    } else if (session.next.bytes > 0 || --self->needs.count > 0) {
        s_ask (self, session.next);
    } else {
        s_finish (self, true, ETCD_ERROR_PERMISSION_DENIED);
    }
}

static void s_ask (etcd_lease_permit_t *self, dt_bytes_t after)
{
    ETCD_STORE_ASK (self->store, s_on_page, self, dt_client_session_get_async,
                    etcd_store_session (self->needs.ids[self->needs.count - 1]), after, 0, NULL);
}

static void s_on_listed (void *user, const dt_result_t *result, etcd_leases_t *leases)
{
    etcd_lease_permit_t *self = user;
    if (!leases) {
        s_finish (self, false, etcd_error_of_result (result));
    } else if (leases->count == 0) {
        s_finish (self, true, ETCD_ERROR_PERMISSION_DENIED);
    } else {
        self->needs.ids = leases->ids;
        self->needs.count = leases->count;
        leases->ids = NULL;
        s_ask (self, dt_bytes (NULL, 0));
    }
}

etcd_lease_permit_t *etcd_lease_permit_start (etcd_store_t *store, const etcd_users_cache_t *cache,
                                              const char *name, const etcd_lease_needs_t *needs,
                                              etcd_lease_permit_done_t *done, void *user)
{
    etcd_lease_permit_t *self = dt_malloc (sizeof *self);
    *self = (etcd_lease_permit_t){store, cache, dt_strdup (name), *needs, done, user};
    if (needs->count > 0) {
        s_ask (self, dt_bytes (NULL, 0));
    } else {
        etcd_leases_list (store, s_on_listed, self);
    }
    return self;
}

void etcd_lease_permit_cancel (etcd_lease_permit_t *self)
{
    self->done = NULL;
}
