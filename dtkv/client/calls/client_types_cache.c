#include "dtkv/client/calls/client_types_cache.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "base/dt_hash.h"

enum { ENTRIES = 4, BYTES_MIN = 32 << 10, BYTES_MAX = 4 << 20 };

typedef struct {
    const dt_client_t *client; // NULL: unused.
    dt_buffer_t prefix, indexes;
    protocol_types_t table;
} s_entry_t;

static pthread_mutex_t s_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_once_t s_once = PTHREAD_ONCE_INIT;
static s_entry_t s_entries[ENTRIES];
static size_t s_next; // The entry that is replaced next.

static void s_acquire (void)
{
    pthread_mutex_lock (&s_lock);
}

static void s_release (void)
{
    pthread_mutex_unlock (&s_lock);
}

static void s_guard_forks (void)
{
    (void) pthread_atfork (s_acquire, s_release, s_release);
}

static void s_enter (void)
{
    (void) pthread_once (&s_once, s_guard_forks);
    s_acquire ();
}

static s_entry_t *s_find (const dt_client_t *client, dt_bytes_t prefix)
{
    for (s_entry_t *entry = s_entries; entry < s_entries + ENTRIES; entry++) {
        if (entry->client == client && entry->prefix.bytes == prefix.bytes &&
            (prefix.bytes == 0 || memcmp (entry->prefix.data, prefix.data, prefix.bytes) == 0)) {
            return entry;
        }
    }
    return NULL;
}

static void s_clear (s_entry_t *entry)
{
    dt_buffer_deinit (&entry->prefix);
    dt_buffer_deinit (&entry->indexes);
    protocol_types_deinit (&entry->table);
    entry->client = NULL;
}

void client_types_keep (const dt_client_t *client, dt_bytes_t prefix, protocol_types_t *table,
                        dt_buffer_t *indexes)
{
    if (table->read_bytes < BYTES_MIN || table->read_bytes > BYTES_MAX || table->is_irregular ||
        table->has_changed) {
        return;
    }
    s_enter ();
    s_entry_t *entry = s_find (client, prefix);
    entry = entry ? entry : &s_entries[s_next++ % ENTRIES];
    s_clear (entry);
    *entry = (s_entry_t){.client = client, .indexes = *indexes, .table = *table};
    dt_buffer_append (&entry->prefix, prefix.data, prefix.bytes);
    s_release ();
    *table = (protocol_types_t){0};
    *indexes = (dt_buffer_t){0};
}

bool client_types_recall (const dt_client_t *client, dt_bytes_t prefix, dt_bytes_t name,
                          protocol_traits_t *traits, dt_buffer_t *indexes)
{
    s_enter ();
    const s_entry_t *entry = s_find (client, prefix);
    if (entry) {
        *traits = protocol_types_traits (&entry->table, name.data, name.bytes);
        dt_buffer_append (indexes, entry->indexes.data, entry->indexes.bytes);
    }
    s_release ();
    return entry != NULL;
}

bool client_types_hold (dt_client_t *client, dt_bytes_t prefix, const dt_buffer_t *indexes,
                        const dt_call_options_t *options)
{
    dt_txn_t *txn = dt_txn_new ();
    dt_result_t *result = NULL;
    dt_iterator_t results;
    bool holds = false;
    client_types_require (prefix, indexes, txn);
    holds = dt_client_transaction (client, txn, options, &result) == DT_SUCCESS &&
            dt_result_txn (result, &holds, &results) && holds;
    dt_result_free (&result);
    dt_txn_destroy (&txn);
    return holds;
}

bool client_types_confirm (dt_client_t *client, dt_bytes_t prefix, dt_bytes_t name,
                           const dt_call_options_t *options, protocol_traits_t *traits,
                           dt_buffer_t *indexes)
{
    if (!client_types_recall (client, prefix, name, traits, indexes)) {
        return false;
    }
    const bool holds = client_types_hold (client, prefix, indexes, options);
    if (!holds) {
        client_types_forget (client);
    }
    return holds;
}

static dt_bytes_t s_part_path (dt_buffer_t *path, dt_bytes_t prefix, size_t part)
{
    dt_buffer_clear (path);
    dt_buffer_append (path, prefix.data, prefix.bytes);
    protocol_types_append_segment (path, part);
    return dt_bytes (path->data, path->bytes);
}

int client_types_read (dt_client_t *client, dt_bytes_t prefix, dt_call_options_t options,
                       protocol_types_t *table, dt_buffer_t *indexes, dt_result_t **result_p)
{
    dt_buffer_t path = {0};
    int code = DT_SUCCESS;
    options.flags = DT_META;
    for (size_t part = 0; code == DT_SUCCESS && !protocol_types_is_too_large (table); part++) {
        dt_node_t node;
        dt_result_free (result_p);
        code = dt_client_get (client, s_part_path (&path, prefix, part), &options, result_p);
        code = code || dt_result_node (*result_p, &node) ? code : DT_MALFORMED;
        if (code == DT_SUCCESS) {
            dt_buffer_append (indexes, &node.meta.modify_index, sizeof (uint64_t));
            (void) protocol_types_add_part (table, node.value.data, node.value.bytes);
        }
    }
    dt_buffer_deinit (&path);
    return code == DT_NOT_FOUND ? DT_SUCCESS : code;
}

void client_types_note_read (dt_client_t *client, dt_bytes_t prefix, size_t bytes,
                             const dt_call_options_t *options)
{
    static _Atomic uint64_t seen[2 * ENTRIES];
    if (bytes < BYTES_MIN || bytes > BYTES_MAX) {
        return;
    }
    const uint64_t hash = dt_hash64 (prefix.data, prefix.bytes, bytes);
    if (atomic_exchange (&seen[hash % (sizeof seen / sizeof *seen)], hash) != hash) {
        return;
    }
    protocol_types_t table = {0};
    dt_buffer_t indexes = {0};
    dt_result_t *result = NULL;
    if (client_types_read (client, prefix, *options, &table, &indexes, &result) == DT_SUCCESS) {
        client_types_keep (client, prefix, &table, &indexes);
    }
    dt_result_free (&result);
    dt_buffer_deinit (&indexes);
    protocol_types_deinit (&table);
}

void client_types_forget (const dt_client_t *client)
{
    s_enter ();
    for (s_entry_t *entry = s_entries; entry < s_entries + ENTRIES; entry++) {
        if (entry->client == client) {
            s_clear (entry);
        }
    }
    s_release ();
}

void client_types_require (dt_bytes_t prefix, const dt_buffer_t *indexes, dt_txn_t *txn)
{
    const size_t count = indexes->bytes / sizeof (uint64_t);
    dt_buffer_t path = {0};
    for (size_t part = 0; part < count; part++) {
        uint64_t index;
        memcpy (&index, indexes->data + part * sizeof index, sizeof index);
        dt_txn_if_modify_index (txn, s_part_path (&path, prefix, part), index);
    }
    dt_txn_if_absent (txn, s_part_path (&path, prefix, count));
    dt_buffer_deinit (&path);
}
