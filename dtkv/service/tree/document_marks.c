#include "dtkv/service/tree/document_marks.h"

#include "dtkv/client/calls/client_walk.h"

enum { TRIES_MAX = 16 };

void document_marks_add (json_t **marks, dt_bytes_t path)
{
    const dt_bytes_t prefix = document_prefix (path), name = document_segment (path);
    if (!document_map_get (*marks, prefix)) {
        document_map_set (marks, prefix, json_object ());
    }
    json_t *names = document_map_get (*marks, prefix);
    document_map_set (&names, name.bytes ? name : dt_text (PROTOCOL_TYPES_SELF), json_true ());
}

int document_marks_add_borrowed (json_t **marks, document_secrets_t *secrets, dt_bytes_t prefix)
{
    service_caller_t *caller = secrets->lookup.caller;
    const dt_call_options_t options = caller->options (caller, DT_RECURSIVE);
    dt_page_t page = {0};
    dt_result_t *result = NULL;
    dt_buffer_t buffer = {0};
    int code;
    do {
        dt_result_t *previous = result; // The page's start points into it.
        dt_iterator_t items;
        result = NULL;
        code =
            dt_client_list (caller->client, document_directory (prefix), &page, &options, &result);
        dt_result_free (&previous);
        code = code || dt_result_list (result, &items, &page.after, NULL) ? code : DT_MALFORMED;
        for (dt_list_item_t item; code == DT_SUCCESS && dt_list_item_next (&items, &item);) {
            dt_buffer_clear (&buffer);
            dt_buffer_append (&buffer, prefix.data, prefix.bytes);
            dt_buffer_append (&buffer, item.name.data, item.name.bytes);
            dt_buffer_append (&buffer, ".", item.node.flags & DT_NODE_DIRECTORY ? 1 : 0);
            const dt_bytes_t path = dt_bytes (buffer.data, buffer.bytes);
            if (document_secrets_has (secrets, path) && !document_secrets_covers (secrets, path)) {
                document_marks_add (marks, path);
            }
        }
    } while (code == DT_SUCCESS && page.after.bytes > 0);
    dt_buffer_deinit (&buffer);
    dt_result_free (&result);
    return code == DT_DENIED ? DT_SUCCESS : code;
}

bool document_marks_set (document_types_t *types, json_t *names, bool is_secret)
{
    for (void *at = json_object_iter (names); at; at = json_object_iter_next (names, at)) {
        const dt_bytes_t name = document_map_name (at);
        if (types->is_denied || !protocol_types_is_editable (&types->table, name.bytes, SIZE_MAX)) {
            return false;
        }
        const protocol_traits_t old = protocol_types_traits (&types->table, name.data, name.bytes);
        const unsigned others = protocol_traits_marks (old) & ~(unsigned) PROTOCOL_MARK_SECRET;
        protocol_types_set_traits (
            &types->table, name.data, name.bytes,
            protocol_traits (protocol_traits_type (old),
                             others | (is_secret ? PROTOCOL_MARK_SECRET : 0)));
    }
    return true;
}

// One attempt to spread a mark.
typedef struct {
    service_caller_t *caller;
    bool is_secret;
    dt_txn_t *txn;
    dt_result_t *result;
    bool has_changes; // The transaction writes something.
    bool is_partial;  // An item is left out.
} s_spreading_t;

// The marks of the places that exist.
static json_t *s_find (s_spreading_t *self, json_t *places)
{
    const dt_call_options_t options = self->caller->options (self->caller, 0);
    json_t *marks = NULL;
    dt_buffer_t own = {0};
    for (void *at = json_object_iter (places); at; at = json_object_iter_next (places, at)) {
        const dt_bytes_t path = document_map_name (at);
        dt_node_t node;
        dt_result_free (&self->result);
        const int code = dt_client_get (self->caller->client, path, &options, &self->result);
        if (code != DT_SUCCESS || !dt_result_node (self->result, &node)) {
            self->is_partial |= code != DT_NOT_FOUND && code != DT_PARENT_NOT_DIR;
        } else if (!(node.flags & (DT_NODE_TOPIC | DT_NODE_LOCK))) {
            document_marks_add (
                &marks, node.flags & DT_NODE_DIRECTORY ? document_own_prefix (&own, path) : path);
        }
    }
    dt_buffer_deinit (&own);
    return marks;
}

// False if another write has changed the types first.
static bool s_try (s_spreading_t *self, json_t *places)
{
    service_caller_t *caller = self->caller;
    json_t *marks = s_find (self, places);
    for (void *at = json_object_iter (marks); at; at = json_object_iter_next (marks, at)) {
        document_types_t types = {.prefix = document_map_name (at)};
        if (document_types_read (&types, caller, &self->result) == DT_SUCCESS &&
            document_marks_set (&types, json_object_iter_value (at), self->is_secret)) {
            document_types_write (&types, caller->limits.value_bytes_max, self->txn);
            self->has_changes |= types.table.has_changed;
        } else {
            self->is_partial = true;
        }
        document_types_deinit (&types);
    }
    json_decref (marks);
    const dt_call_options_t options = caller->options (caller, 0);
    dt_iterator_t results;
    bool holds = true;
    dt_result_free (&self->result);
    self->is_partial |= self->has_changes &&
                        !(dt_code_is_success (dt_client_transaction (caller->client, self->txn,
                                                                     &options, &self->result)) &&
                          dt_result_txn (self->result, &holds, &results));
    return holds;
}

bool document_marks_write (service_caller_t *caller, json_t *paths, bool is_secret)
{
    bool is_done = false, is_partial = false;
    for (int i = 0; !is_done && i < TRIES_MAX; i++) {
        s_spreading_t attempt = {caller, is_secret, .txn = dt_txn_new ()};
        is_done = s_try (&attempt, paths);
        is_partial = attempt.is_partial;
        dt_txn_destroy (&attempt.txn);
        dt_result_free (&attempt.result);
    }
    return is_done && !is_partial;
}

// Whether a node says that the directory with this prefix has the mark itself.
static bool s_has_own (document_secrets_t *secrets, dt_bytes_t prefix)
{
    protocol_traits_t traits;
    return document_lookup_get (&secrets->lookup, prefix, dt_text (PROTOCOL_TYPES_SELF), &traits) &&
           protocol_traits_marks (traits) & PROTOCOL_MARK_SECRET;
}

void document_marks_check_mount (service_caller_t *caller, dt_bytes_t path)
{
    document_secrets_t secrets = {.lookup.caller = caller};
    dt_buffer_t own = {0};
    if (document_secrets_covers (&secrets, document_prefix (path)) &&
        s_has_own (&secrets, dt_bytes (secrets.mark.data, secrets.mark.bytes)) &&
        !s_has_own (&secrets, document_own_prefix (&own, path))) {
        service_note (caller,
                      "a mounted directory needs its own secret mark, or a value that a library "
                      "moves out of it can lose its mask; run dtctl secret %.*s",
                      (int) path.bytes, (const char *) path.data);
    }
    dt_buffer_deinit (&own);
    document_secrets_deinit (&secrets);
}

static void s_check_mounts_below (service_caller_t *caller, dt_bytes_t path)
{
    client_walk_t walk =
        client_walk (caller->client, path, caller->options (caller, DT_KEYS_ONLY), 0);
    while (client_walk_next (&walk) || walk.code) {
        if (walk.code == DT_SUCCESS) {
            document_marks_check_mount (caller, walk.path);
            client_walk_enter (&walk, caller->group);
        }
    }
    (void) client_walk_end (&walk);
}

void document_marks_spread (service_caller_t *caller, dt_bytes_t path, bool is_secret)
{
    document_secrets_t secrets = {.lookup.caller = caller};
    json_t *places = document_secrets_places (&secrets, path);
    if ((json_object_size (places) > 1 && !document_marks_write (caller, places, is_secret)) ||
        secrets.is_blind || json_object_size (places) >= DOCUMENT_SECRETS_ITEMS_MAX) {
        service_note_at (caller, path,
                         "is in a list, and the mark may not have been changed in all other items; "
                         "check your permissions there, or mark the whole list");
    }
    if (is_secret) {
        s_check_mounts_below (caller, path);
    }
    json_decref (places);
    document_secrets_deinit (&secrets);
}
