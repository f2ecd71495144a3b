#include "dtkv/etcd/store/etcd_members.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/store/etcd_monitor.h"

enum { ATTEMPTS = 5 }; // to get the members from a node that is known to be up to date

typedef struct {
    etcd_store_t *store;
    etcd_members_done_t *done;
    void *user;
    etcd_monitor_t *monitor;
    bool linearizable;
    int attempts;
    uint32_t current_node; // It has just served a linearizable read.
    etcd_members_t members;
} s_ask_t;

static char **s_texts (char *text)
{
    char **texts = dt_malloc (sizeof *texts);
    texts[0] = text;
    return texts;
}

static bool s_contains (const dt_node_ids_t *ids, uint32_t id)
{
    for (uint32_t i = 0; i < ids->count; i++) {
        if (ids->ids[i] == id) {
            return true;
        }
    }
    return false;
}

// As etcd has them: with a name, else clients pass over them; peers are reached by a URL, too.
static void s_fill (etcd_members_t *self, const dt_group_node_t *node)
{
    Etcdserverpb__Member *member = dt_malloc (sizeof *member);
    self->members[self->count++] = member;
    const char *host = strstr (node->peer, "://");
    char name[32];
    char peer[DT_GROUP_ENDPOINT_BYTES_MAX + 16];
    snprintf (name, sizeof name, "node%u", node->id);
    snprintf (peer, sizeof peer, "http://%s", host ? host + 3 : node->peer);
    etcdserverpb__member__init (member);
    member->id = node->id;
    member->name = dt_strdup (name);
    if (*node->peer) {
        member->peerurls = s_texts (dt_strdup (peer));
        member->n_peerurls = 1;
    }
    member->islearner = !s_contains (&self->group.voters, node->id);
}

static void s_finish (s_ask_t *self, const dt_result_t *result, bool has_members)
{
    self->done (self->user, result, has_members ? &self->members : NULL);
    for (size_t i = 0; i < self->members.count; i++) {
        etcdserverpb__member__free_unpacked (self->members.members[i], NULL);
    }
    free (self->members.members);
    free (self);
}

static void s_begin (void *user);

static void s_on_group (void *user, const dt_result_t *result)
{
    s_ask_t *self = user;
    etcd_members_t *members = &self->members;
    if (!etcd_store_client (self->store)) {
        s_finish (self, &(dt_result_t){.code = DT_CLOSED}, false);
    } else if (!dt_code_is_success (result->code)) {
        s_finish (self, result, false);
    } else if (!dt_result_group (result, &members->group)) {
        s_finish (self, &(dt_result_t){.code = DT_MALFORMED}, false);
    } else if (self->linearizable && result->node_id != self->current_node &&
               result->node_id != members->group.leader) {
        s_begin (self);
    } else {
        etcd_monitor_note_group (self->monitor, &members->group, result->node_id);
        const uint32_t count = members->group.members_count;
        members->members = dt_zalloc (count + 1, sizeof *members->members);
        for (uint32_t i = 0; i < count; i++) {
            s_fill (members, &members->group.members[i]);
            etcd_registry_fill (etcd_monitor_registry (self->monitor), members->members[i]);
        }
        s_finish (self, result, true);
    }
}

static void s_ask_group (s_ask_t *self)
{
    ETCD_STORE_ASK (self->store, s_on_group, self, dt_client_admin_async, DT_ADMIN_CONFIG_GET,
                    dt_bytes (NULL, 0), NULL);
}

static void s_on_read (void *user, const dt_result_t *result)
{
    s_ask_t *self = user;
    if (etcd_monitor_was_served (result)) {
        self->current_node = result->node_id;
        s_ask_group (self);
    } else {
        s_finish (self, result, false);
    }
}

static void s_begin (void *user)
{
    s_ask_t *self = user;
    if (!self->linearizable) {
        s_ask_group (self);
    } else if (self->attempts++ < ATTEMPTS) {
        ETCD_STORE_ASK (self->store, s_on_read, self, dt_client_get_async,
                        dt_text (ETCD_MONITOR_READABLE), NULL);
    } else {
        s_finish (self, &(dt_result_t){.code = DT_NOT_LEADER}, false);
    }
}

void etcd_members_ask (etcd_store_t *store, bool linearizable, etcd_members_done_t *done,
                       void *user)
{
    s_ask_t *self = dt_zalloc (1, sizeof *self);
    self->store = linearizable ? store : etcd_store_nearest (store);
    self->done = done;
    self->user = user;
    self->monitor = etcd_store_monitor (store);
    self->linearizable = linearizable;
    etcd_registry_refresh (etcd_monitor_registry (self->monitor), self->store, linearizable,
                           s_begin, self);
}
