#include "dtkv/etcd/store/etcd_registry.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_lock.h"

static const char s_part[] = "gateway"; // in log lines

enum {
    ANSWER_MS = 2000,
    PAUSE_MS = 2000, // after the first refusal; it doubles with each further one
    PAUSE_MS_MAX = 600000,
    NAME_BYTES = 32,
    URL_BYTES = 512,
    ENTRIES_MAX = 1000,
};

typedef struct {
    char name[NAME_BYTES];
    char url[URL_BYTES];
} s_entry_t;

struct etcd_registry {
    etcd_store_t *store;
    const dt_env_t *env;
    const char *url;    // the gateway's; borrowed
    char *directory;    // owned
    s_entry_t *entries; // owned
    size_t count;
    bool is_foreign;     // ROOT-members is a key, or has something that is not an entry.
    uint32_t written;    // the node under which the gateway has its entry; 0 if it has none yet
    uint32_t advertised; // likewise for the permanent entry
    bool is_advertised;
    bool is_busy;     // etcd_registry_maintain has a request pending
    int64_t pause_ms; // after the last refusal; 0 if the last attempt was not refused
    int64_t next_ms;  // etcd_registry_maintain does nothing before this time.
};

// --- reading -------------------------------------------------------------------------------------

static void s_copy (char *to, size_t room, dt_bytes_t text)
{
    snprintf (to, room, "%.*s", (int) text.bytes, (const char *) text.data);
}

static bool s_is_missing (int code)
{
    return code == DT_NOT_FOUND || code == DT_PARENT_DIR_NOT_EXISTS;
}

static bool s_is_entry (const etcd_registry_t *self, const s_entry_t *entry)
{
    const size_t digits = strspn (entry->name, "0123456789");
    const char *rest = entry->name + digits;
    if (digits == 0 || !*entry->url || strpbrk (entry->url, " \n\"")) {
        return false;
    }
    if (*rest) {
        return *rest == '-' && strspn (rest + 1, "0123456789abcdef") == 16 && !rest[17];
    }
    return strchr (entry->url, ':') || strcmp (entry->url, self->url) == 0;
}

// False: the result has no entries, because the request failed.
static bool s_take (etcd_registry_t *self, const dt_result_t *result)
{
    dt_iterator_t items;
    dt_list_item_t item;
    const bool has_items =
        dt_code_is_success (result->code) && dt_result_list (result, &items, NULL, NULL);
    if (!has_items && !s_is_missing (result->code) && result->code != DT_PARENT_NOT_DIR) {
        return false;
    }
    self->count = 0;
    self->is_foreign = result->code == DT_PARENT_NOT_DIR;
    while (has_items && self->count < ENTRIES_MAX && dt_list_item_next (&items, &item)) {
        s_entry_t entry;
        s_copy (entry.name, sizeof entry.name, item.name);
        s_copy (entry.url, sizeof entry.url, item.node.value);
        if (item.node.value.bytes >= URL_BYTES || !s_is_entry (self, &entry)) {
            self->is_foreign = true;
            continue;
        }
        self->entries = dt_realloc (self->entries, (self->count + 1) * sizeof *self->entries);
        self->entries[self->count++] = entry;
    }
    return true;
}

static void s_list (etcd_registry_t *self, etcd_store_t *store, bool linearizable,
                    etcd_store_done_t *done, void *user)
{
    const dt_call_options_t options = {
        .timeout_ms = ANSWER_MS, .read_mode = linearizable ? DT_READ_LINEARIZABLE : DT_READ_STALE};
    ETCD_STORE_ASK (store, done, user, dt_client_list_async, dt_text (self->directory), NULL,
                    &options);
}

typedef struct {
    etcd_registry_t *registry;
    tcp_loop_function_t done;
    void *user;
} s_refresh_t;

static void s_on_refreshed (void *user, const dt_result_t *result)
{
    s_refresh_t *refresh = user;
    (void) s_take (refresh->registry, result);
    refresh->done (refresh->user);
    free (refresh);
}

void etcd_registry_refresh (etcd_registry_t *self, etcd_store_t *store, bool linearizable,
                            tcp_loop_function_t done, void *user)
{
    s_refresh_t *refresh = dt_malloc (sizeof *refresh);
    *refresh = (s_refresh_t){self, done, user};
    s_list (self, store, linearizable, s_on_refreshed, refresh);
}

static bool s_is_loopback (const char *url)
{
    const char *scheme = strstr (url, "://");
    const char *host = scheme ? scheme + 3 : url;
    return strncmp (host, "127.", 4) == 0 || strncmp (host, "[::1]", 5) == 0 ||
           strncmp (host, "localhost:", 10) == 0;
}

static void s_add_url (Etcdserverpb__Member *member, const char *url)
{
    for (size_t i = 0; i < member->n_clienturls; i++) {
        if (strcmp (member->clienturls[i], url) == 0) {
            return;
        }
    }
    member->clienturls =
        dt_realloc (member->clienturls, (member->n_clienturls + 1) * sizeof (char *));
    member->clienturls[member->n_clienturls++] = (char *) url;
}

void etcd_registry_fill (const etcd_registry_t *self, Etcdserverpb__Member *member)
{
    const char *permanent = NULL;
    if (member->id == etcd_store_member (self->store)) {
        s_add_url (member, self->url);
    }
    for (size_t i = 0; i < self->count; i++) {
        const s_entry_t *entry = &self->entries[i];
        char *end;
        if (strtoull (entry->name, &end, 10) != member->id) {
            continue;
        }
        if (!*end) {
            permanent = entry->url;
        } else if (s_is_loopback (self->url) || !s_is_loopback (entry->url)) {
            // This gateway's clients may be on other machines, where a loopback address is useless.
            s_add_url (member, entry->url);
        }
    }
    if (permanent && member->n_clienturls == 0) {
        s_add_url (member, permanent);
    }
}

// --- writing -------------------------------------------------------------------------------------

static void s_name (const etcd_registry_t *self, uint32_t node, char name[NAME_BYTES])
{
    snprintf (name, NAME_BYTES, "%" PRIu32 "-%016" PRIx64, node,
              dt_hash64 (self->url, strlen (self->url), 0));
}

static const s_entry_t *s_find (const etcd_registry_t *self, const char *name)
{
    for (size_t i = 0; i < self->count; i++) {
        if (strcmp (self->entries[i].name, name) == 0) {
            return &self->entries[i];
        }
    }
    return NULL;
}

static void s_fail (etcd_registry_t *self, const dt_result_t *result)
{
    const int code = result->code;
    self->is_busy = false;
    if (code == DT_TIMEOUT || code == DT_OUTCOME_UNKNOWN || code == DT_NOT_READY ||
        code == DT_NOT_LEADER || code == DT_STOPPING || code == DT_CLOSED ||
        code == DT_SESSION_UNKNOWN) {
        return;
    }
    if (self->pause_ms == 0 && self->is_foreign) {
        dt_log_warn (self->env, s_part,
                     "other gateways cannot list this one as a member, because gateways publish "
                     "their URLs in %s, which holds other data; rename it with dtctl mv",
                     self->directory);
    } else if (self->pause_ms == 0) {
        dt_log_warn (self->env, s_part,
                     "other gateways cannot list this one as a member, because it cannot read and "
                     "write the directory %s: %s",
                     self->directory, dt_code_text (code));
    }
    // A refused write is an entry in the Raft log too, so it must not be repeated steadily.
    self->pause_ms = self->pause_ms == 0 ? PAUSE_MS : self->pause_ms * 2;
    self->pause_ms = self->pause_ms < PAUSE_MS_MAX ? self->pause_ms : PAUSE_MS_MAX;
    self->next_ms = tcp_loop_now_ms (etcd_store_loop (self->store)) + self->pause_ms;
}

static void s_on_listed (void *user, const dt_result_t *result);

// Look at the entries again, since there may be more to do.
static void s_on_written (void *user, const dt_result_t *result)
{
    etcd_registry_t *self = user;
    if (dt_code_is_success (result->code) || result->code == DT_DIR_EXISTS) {
        s_list (self, self->store, true, s_on_listed, self);
    } else {
        s_fail (self, result);
    }
}

typedef enum { WRITE_OWNED, WRITE_PERMANENT, WRITE_REMOVAL } s_write_t;

// Put the gateway's URL into an entry, or remove the entry.
static void s_write (etcd_registry_t *self, const char *name, s_write_t kind)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "%s.%s", self->directory, name);
    const dt_bytes_t path = dt_bytes (text.data, text.bytes);
    const dt_bytes_t url = dt_text (self->url);
    if (kind == WRITE_REMOVAL) {
        ETCD_STORE_ASK (self->store, s_on_written, self, dt_client_remove_async, path,
                        &(dt_call_options_t){.flags = DT_ABSENT_OK});
    } else if (kind == WRITE_OWNED) {
        ETCD_STORE_ASK (self->store, s_on_written, self, dt_client_put_temp_async, path, url, 0,
                        &(dt_call_options_t){.flags = DT_OWNED});
    } else {
        ETCD_STORE_ASK (self->store, s_on_written, self, dt_client_put_async, path, url, NULL);
    }
    dt_buffer_deinit (&text);
}

// Start the next write that is needed. False: none is.
static bool s_repair (etcd_registry_t *self)
{
    const uint32_t node = etcd_store_member (self->store);
    char name[NAME_BYTES];
    s_name (self, self->written, name);
    if (self->written != node && s_find (self, name)) {
        self->written = node;
        s_write (self, name, WRITE_REMOVAL);
        return true;
    }
    self->written = node;
    s_name (self, node, name);
    if (!s_find (self, name)) {
        s_write (self, name, WRITE_OWNED);
        return true;
    }
    // The permanent entry is only for the gateway's own node, and is written once.
    if (self->is_advertised && self->advertised == 0 &&
        etcd_store_reporter (self->store) == etcd_store_home (self->store)) {
        snprintf (name, sizeof name, "%" PRIu32, node);
        const s_entry_t *entry = s_find (self, name);
        if (!entry || strcmp (entry->url, self->url) != 0) {
            s_write (self, name, WRITE_PERMANENT);
            return true;
        }
        self->advertised = node;
    }
    return false;
}

static void s_on_listed (void *user, const dt_result_t *result)
{
    etcd_registry_t *self = user;
    if (!etcd_store_client (self->store)) {
        return; // The store is closing.
    }
    if (!s_take (self, result) || self->is_foreign) {
        s_fail (self, result);
    } else if (s_is_missing (result->code)) {
        ETCD_STORE_ASK (self->store, s_on_written, self, dt_client_mkdir_async,
                        dt_text (self->directory), &(dt_call_options_t){.flags = DT_PARENTS});
    } else if (self->count == ENTRIES_MAX || !s_repair (self)) {
        self->is_busy = false;
        self->pause_ms = 0;
    }
}

void etcd_registry_maintain (etcd_registry_t *self, bool is_single_node)
{
    if (is_single_node && !self->is_advertised && s_is_loopback (self->url)) {
        return;
    }
    if (!self->is_busy && etcd_store_member (self->store) != 0 &&
        tcp_loop_now_ms (etcd_store_loop (self->store)) >= self->next_ms) {
        self->is_busy = true;
        s_list (self, self->store, true, s_on_listed, self);
    }
}

etcd_registry_t *etcd_registry_new (etcd_store_t *store)
{
    etcd_registry_t *self = dt_zalloc (1, sizeof *self);
    const etcd_store_options_t options = etcd_store_options (store);
    const dt_bytes_t root = etcd_store_root (store);
    const size_t bytes = root.bytes + sizeof "-members";
    self->store = store;
    self->env = options.env;
    self->url = options.client_url;
    self->is_advertised = options.is_advertised;
    self->directory = dt_malloc (bytes);
    snprintf (self->directory, bytes, "%.*s-members", (int) root.bytes, (const char *) root.data);
    return self;
}

void etcd_registry_destroy (etcd_registry_t **self_p)
{
    etcd_registry_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        free (self->directory);
        free (self->entries);
        free (self);
    }
}
