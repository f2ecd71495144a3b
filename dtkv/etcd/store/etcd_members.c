#include "dtkv/etcd/store/etcd_members.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"

enum {
    S_PATH_BYTES = 64, // of the number behind the directory's
};

// The directory where gateways write themselves down, or a member there. free () it.
static char *s_path (const etcd_store_t *store, uint32_t member)
{
    dt_bytes_t root = etcd_store_root (store);
    size_t bytes = root.bytes + S_PATH_BYTES;
    char *path = dt_malloc (bytes);
    int used = snprintf (path, bytes, "%.*s-members", (int) root.bytes, (const char *) root.data);
    if (member > 0) {
        snprintf (path + used, bytes - (size_t) used, ".%u", member);
    }
    return path;
}

// --- writing itself down ---------------------------------------------------------------------------

// Not being in the list until the next start is no reason to end: its own list has this gateway anyway.
static void s_on_written (void *user, const dt_result_t *result)
{
    (void) user;
    (void) result;
}

static void s_on_read (void *user, const dt_result_t *result)
{
    etcd_store_t *store = user;
    dt_bytes_t url = dt_text (etcd_store_client_url (store));
    dt_node_t node;
    bool same = dt_result_node (result, &node) && node.value.bytes == url.bytes &&
                (url.bytes == 0 || memcmp (node.value.data, url.data, url.bytes) == 0);
    if (same || !(dt_code_is_success (result->code) || result->code == DT_NOT_FOUND)) {
        return;
    }
    char *path = s_path (store, etcd_store_member (store));
    dt_call_options_t options = {.flags = DT_PARENTS};
    ETCD_STORE_ASK (store, s_on_written, store, dt_client_put_async, dt_text (path), url, &options);
    free (path);
}

static void s_on_home (void *user, const dt_result_t *result)
{
    etcd_store_t *store = user;
    if (result->code == DT_TIMEOUT) {
        etcd_members_announce (store); // the node is not up yet; the question took seconds
        return;
    }
    if (!dt_code_is_success (result->code) || etcd_store_member (store) == 0) {
        return;
    }
    char *path = s_path (store, etcd_store_member (store));
    ETCD_STORE_ASK (store, s_on_read, store, dt_client_get_async, dt_text (path), NULL);
    free (path);
}

void etcd_members_announce (etcd_store_t *store)
{
    // The store's own question about its node went out before, by the same way.
    ETCD_STORE_ASK (etcd_store_home (store), s_on_home, store, dt_client_status_async, NULL);
}

// --- the list --------------------------------------------------------------------------------------

typedef struct {
    etcd_store_t *store;
    etcd_members_done_t *done;
    void *user;
    etcd_members_t members;
} s_ask_t;

static char *s_text (dt_bytes_t bytes)
{
    char *text = dt_malloc (bytes.bytes + 1);
    if (bytes.bytes > 0) {
        memcpy (text, bytes.data, bytes.bytes);
    }
    text[bytes.bytes] = 0;
    return text;
}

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

static void s_set_url (etcd_members_t *self, uint64_t id, dt_bytes_t url)
{
    for (size_t i = 0; i < self->count; i++) {
        Etcdserverpb__Member *member = self->members[i];
        if (member->id == id && member->n_clienturls == 0 && url.bytes > 0) {
            member->clienturls = s_texts (s_text (url));
            member->n_clienturls = 1;
        }
    }
}

static void s_ask_destroy (s_ask_t *self)
{
    for (size_t i = 0; i < self->members.count; i++) {
        etcdserverpb__member__free_unpacked (self->members.members[i], NULL);
    }
    free (self->members.members);
    free (self);
}

static void s_on_urls (void *user, const dt_result_t *result)
{
    s_ask_t *self = user;
    etcd_members_t *members = &self->members;
    if (!dt_code_is_success (result->code) && result->code != DT_NOT_FOUND) {
        self->done (self->user, result, NULL);
        s_ask_destroy (self);
        return;
    }
    s_set_url (members, etcd_store_member (self->store),
               dt_text (etcd_store_client_url (self->store)));
    dt_iterator_t items;
    dt_list_item_t item;
    if (dt_result_list (result, &items, NULL, NULL)) {
        while (dt_list_item_next (&items, &item)) {
            char *name = s_text (item.name);
            s_set_url (members, strtoull (name, NULL, 10), item.node.value);
            free (name);
        }
    }
    self->done (self->user, result, members);
    s_ask_destroy (self);
}

static void s_on_group (void *user, const dt_result_t *result)
{
    s_ask_t *self = user;
    etcd_members_t *members = &self->members;
    if (!dt_code_is_success (result->code) || !dt_result_group (result, &members->group)) {
        self->done (self->user, result, NULL);
        s_ask_destroy (self);
        return;
    }
    uint32_t count = members->group.members_count;
    members->members = dt_zalloc (count + 1, sizeof *members->members);
    for (uint32_t i = 0; i < count; i++) {
        s_fill (members, &members->group.members[i]);
    }
    char *path = s_path (self->store, 0);
    ETCD_STORE_ASK (self->store, s_on_urls, self, dt_client_list_async, dt_text (path), NULL, NULL);
    free (path);
}

void etcd_members_ask (etcd_store_t *store, etcd_members_done_t *done, void *user)
{
    s_ask_t *self = dt_zalloc (1, sizeof *self);
    self->store = store;
    self->done = done;
    self->user = user;
    ETCD_STORE_ASK (store, s_on_group, self, dt_client_admin_async, DT_ADMIN_CONFIG_GET,
                    dt_bytes (NULL, 0), NULL);
}
