#include "dtkv/service/tree/document_put.h"

#include <stdio.h>

#include "dtkv/client/calls/client_types_cache.h"
#include "dtkv/service/config/config_format.h"
#include "dtkv/service/config/config_repeats.h"
#include "dtkv/service/tree/document_marks.h"
#include "dtkv/service/txn_marker.h"
#include "transport/protocol/protocol_scalar.h"

enum { TRIES_MAX = 16 };

static const char *const s_examples[] = {
    [PROTOCOL_TYPE_NUMBER] = "a number, such as 20 or -1.5",
    [PROTOCOL_TYPE_BOOLEAN] = "a boolean, such as true or false",
    [PROTOCOL_TYPE_NULL] = "null",
    [PROTOCOL_TYPE_DATETIME] = "a date or a time, such as 2025-01-31 or 2025-01-31T10:00:00Z",
};

bool document_type_named (dt_bytes_t name, protocol_type_t *type)
{
    for (protocol_type_t each = PROTOCOL_TYPE_TEXT; each <= PROTOCOL_TYPE_DATETIME; each++) {
        const char *text = protocol_type_name (each);
        if (name.bytes == strlen (text) && memcmp (name.data, text, name.bytes) == 0) {
            *type = each;
            return true;
        }
    }
    return false;
}

static bool s_can_have_type (dt_bytes_t path)
{
    return path.bytes > 0 && *(const char *) path.data != '@' && !document_is_types (path);
}

void document_put_announce (document_lookup_t *lookup, dt_bytes_t path)
{
    if (s_can_have_type (path)) {
        lookup->is_for_puts = true;
        document_lookup_want (lookup, document_prefix (path), document_segment (path));
    }
}

// Without data if the value is read as text.
static dt_bytes_t s_plain (protocol_type_t type, dt_bytes_t value)
{
    const protocol_scalar_t plain = protocol_scalar_read (type, value.data, value.bytes);
    return dt_bytes (plain.data, plain.bytes);
}

static bool s_is_same (dt_bytes_t one, dt_bytes_t other)
{
    return one.bytes == other.bytes &&
           (one.bytes == 0 || memcmp (one.data, other.data, one.bytes) == 0);
}

static dt_bytes_t s_keep (dt_buffer_t *buffer, dt_bytes_t value)
{
    dt_buffer_clear (buffer);
    dt_buffer_append (buffer, value.data, value.bytes);
    return dt_bytes (buffer->data, buffer->bytes);
}

static unsigned s_dialect (document_lookup_t *lookup, dt_bytes_t prefix)
{
    protocol_traits_t traits = 0;
    (void) document_lookup_get (lookup, prefix, dt_text (PROTOCOL_TYPES_SELF), &traits);
    return protocol_traits_marks (traits) & CONFIG_DIALECT_MARKS;
}

// The first name in a directory's order that repeats `name`, after `after` unless that is empty.
static dt_bytes_t s_next_repeat (document_lookup_t *lookup, unsigned dialect, dt_bytes_t prefix,
                                 dt_bytes_t name, dt_bytes_t after)
{
    (void) s_dialect (lookup, prefix); // Reads the directory.
    json_t *order = document_map_get (lookup->orders, prefix);
    bool has_begun = after.bytes == 0;
    for (void *at = json_object_iter (order); at; at = json_object_iter_next (order, at)) {
        const dt_bytes_t each = document_map_name (at);
        if (has_begun &&
            config_repeats_match (dialect, each.data, each.bytes, name.data, name.bytes)) {
            return each;
        }
        has_begun = has_begun ||
                    (each.bytes == after.bytes && memcmp (each.data, after.data, each.bytes) == 0);
    }
    return dt_bytes (NULL, 0);
}

// In a dialect of INI, a later line of this section or of its repeats may override the key. These files
// always have an order, so no other directory costs a further read.
static void s_note_repeat (document_lookup_t *lookup, dt_bytes_t path)
{
    const dt_bytes_t prefix = document_prefix (path), name = document_segment (path);
    const dt_bytes_t above = document_prefix (document_directory (prefix));
    if (!document_map_get (lookup->orders, prefix)) {
        return;
    }
    const unsigned dialect = s_dialect (lookup, prefix) | s_dialect (lookup, above);
    if (!dialect) {
        return;
    }
    dt_buffer_t other = {0};
    dt_buffer_append (&other, prefix.data, prefix.bytes);
    dt_bytes_t repeat = s_next_repeat (lookup, dialect, prefix, name, name);
    dt_bytes_t section = document_segment (document_directory (prefix));
    while (repeat.bytes == 0 && section.bytes > 0 &&
           (section = s_next_repeat (lookup, dialect, above, section, section)).bytes > 0) {
        other.bytes = above.bytes;
        dt_buffer_append (&other, section.data, section.bytes);
        dt_buffer_append (&other, ".", 1);
        repeat = s_next_repeat (lookup, dialect, dt_bytes (other.data, other.bytes), name,
                                dt_bytes (NULL, 0));
    }
    if (repeat.bytes > 0) {
        dt_buffer_append (&other, repeat.data, repeat.bytes);
        service_note_at (lookup->caller, dt_bytes (other.data, other.bytes),
                         "repeats this name later in the file, so it may override the new value; "
                         "change or remove it too");
    }
    dt_buffer_deinit (&other);
}

// No note shows the value, which may be secret.
dt_bytes_t document_put_value (document_lookup_t *lookup, dt_bytes_t path, dt_bytes_t value,
                               dt_buffer_t *buffer)
{
    protocol_traits_t traits = 0;
    if (s_can_have_type (path) &&
        !document_lookup_get (lookup, document_prefix (path), document_segment (path), &traits)) {
        service_note_at (lookup->caller, path,
                         "may have a type, which could not be read, so the value is sent as it is");
    }
    s_note_repeat (lookup, path);
    if (protocol_traits_marks (traits) & PROTOCOL_MARK_BARE && value.bytes > 0 &&
        memchr (value.data, '$', value.bytes)) {
        service_note_at (
            lookup->caller, path,
            "held a value that is exported without escaping, so a shell or PHP will expand the $ "
            "in the new value too; if it is text, use dtctl put --type text (HTTP: type)");
    }
    const protocol_type_t type = protocol_traits_type (traits);
    const dt_bytes_t plain = s_plain (type, value);
    if (plain.data && !s_is_same (plain, value)) {
        service_note_at (lookup->caller, path,
                         type == PROTOCOL_TYPE_BOOLEAN
                             ? "is a boolean, so the new value is stored as true or false"
                             : "is not text, so the new value is stored without its line end");
        return s_keep (buffer, plain);
    }
    return value;
}

// A library stores any spelling as it is given, and the node compares bytes. So the key is read first.
dt_bytes_t document_put_expected (document_lookup_t *lookup, dt_bytes_t path, dt_bytes_t value,
                                  dt_buffer_t *buffer)
{
    protocol_traits_t traits = 0;
    if (s_can_have_type (path)) {
        (void) document_lookup_get (lookup, document_prefix (path), document_segment (path),
                                    &traits);
    }
    const protocol_type_t type = protocol_traits_type (traits);
    const dt_bytes_t plain = s_plain (type, value);
    if (!plain.data || (type != PROTOCOL_TYPE_BOOLEAN && s_is_same (plain, value))) {
        return value;
    }
    dt_result_t *result = NULL;
    dt_node_t node;
    const bool is_found = document_lookup_ask (lookup, &path, 1, &result) == DT_SUCCESS &&
                          dt_result_node (result, &node) &&
                          s_is_same (s_plain (type, node.value), plain);
    value = s_keep (buffer, is_found ? node.value : plain);
    dt_result_free (&result);
    return value;
}

// The node has the same rule, but not for a write that also sets a mark.
static int s_put_one (service_caller_t *caller, dt_bytes_t path, dt_bytes_t *value,
                      dt_buffer_t *buffer)
{
    document_lookup_t lookup = {.caller = caller};
    protocol_traits_t traits = 0;
    document_put_announce (&lookup, path);
    *value = document_put_value (&lookup, path, *value, buffer);
    if (s_can_have_type (path)) {
        (void) document_lookup_get (&lookup, document_prefix (path), document_segment (path),
                                    &traits);
    }
    document_lookup_deinit (&lookup);
    const protocol_type_t type = protocol_traits_type (traits);
    if (type == PROTOCOL_TYPE_TEXT || type > PROTOCOL_TYPE_DATETIME ||
        s_plain (type, *value).data) {
        return 0;
    }
    char why[256];
    (void) snprintf (why, sizeof why,
                     "has the type %s, but the new value is not %s; to change the type, use dtctl "
                     "put --type (HTTP: type)",
                     protocol_type_name (type), s_examples[type]);
    return service_refuse_at (caller, SERVICE_INVALID, path, why);
}

int document_choice_value (const document_choice_t *self, service_caller_t *caller, dt_bytes_t path,
                           dt_bytes_t *value, dt_buffer_t *buffer)
{
    if (!self->sets_type) {
        return s_put_one (caller, path, value, buffer);
    }
    if (self->type != PROTOCOL_TYPE_TEXT) {
        if (!config_type_convert ((config_type_t) self->type, value->data, value->bytes, buffer)) {
            return service_refuse (caller, SERVICE_INVALID, "the value is not %s",
                                   s_examples[self->type]);
        }
        const dt_bytes_t converted = dt_bytes (buffer->data, buffer->bytes);
        if (!s_is_same (converted, *value)) {
            service_note_at (
                caller, path,
                "gets the value converted to the chosen type, so its spelling has changed");
        }
        *value = converted;
    }
    return 0;
}

static protocol_traits_t s_chosen (const document_choice_t *self, protocol_traits_t old)
{
    const unsigned cleared = self->clears_marks | (self->sets_type ? PROTOCOL_MARK_BARE : 0);
    return protocol_traits (self->sets_type ? self->type : protocol_traits_type (old),
                            (protocol_traits_marks (old) | self->sets_marks) & ~cleared);
}

// If the name is known to have the chosen traits already, only add the conditions.
static bool s_plan_unchanged (const document_choice_t *self, service_caller_t *caller,
                              dt_bytes_t prefix, dt_bytes_t name, dt_txn_t *txn)
{
    const dt_call_options_t options = caller->options (caller, 0);
    protocol_traits_t old;
    dt_buffer_t indexes = {0};
    const bool is_unchanged =
        client_types_confirm (caller->client, prefix, name, &options, &old, &indexes) &&
        s_chosen (self, old) == old;
    if (is_unchanged) {
        client_types_require (prefix, &indexes, txn);
    }
    dt_buffer_deinit (&indexes);
    return is_unchanged;
}

static int s_choose (const document_choice_t *self, service_caller_t *caller,
                     document_types_t *types, dt_bytes_t name)
{
    protocol_types_t *table = &types->table;
    const protocol_traits_t traits =
        s_chosen (self, protocol_types_traits (table, name.data, name.bytes));
    protocol_types_set_traits (table, name.data, name.bytes, traits);
    if (protocol_types_traits (table, name.data, name.bytes) != traits) {
        return service_refuse (caller, SERVICE_INVALID,
                               "a name that is not UTF-8 cannot have a type or a mark");
    }
    dt_buffer_t buffer = {0};
    const dt_bytes_t path = document_types_path (&buffer, types->prefix, 0);
    const int rc =
        types->is_denied
            ? service_refuse_at (caller, SERVICE_DENIED, path,
                                 "holds the types and marks, so you need read and write on it")
        : !protocol_types_is_editable (table, name.bytes, caller->limits.value_bytes_max)
            ? service_refuse_at (caller, SERVICE_BAD_TYPES, path,
                                 "is malformed or too large; correct or remove it")
            : 0;
    dt_buffer_deinit (&buffer);
    return rc;
}

int document_choice_plan (const document_choice_t *self, service_caller_t *caller, dt_bytes_t path,
                          dt_txn_t *txn)
{
    if (!self->sets_type && !self->sets_marks && !self->clears_marks) {
        return 0;
    }
    if (path.bytes > 0 && !s_can_have_type (path)) {
        return service_refuse_at (caller, SERVICE_INVALID, path, "cannot have a type or a mark");
    }
    dt_buffer_t own = {0};
    document_types_t types = {.prefix = self->is_directory ? document_own_prefix (&own, path)
                                                           : document_prefix (path)};
    const dt_bytes_t name =
        self->is_directory ? dt_text (PROTOCOL_TYPES_SELF) : document_segment (path);
    if (s_plan_unchanged (self, caller, types.prefix, name, txn)) {
        dt_buffer_deinit (&own);
        return 0;
    }
    dt_result_t *result = NULL;
    const int code = document_types_read (&types, caller, &result);
    const int rc =
        code ? caller->fail (caller, path, code, result) : s_choose (self, caller, &types, name);
    if (rc == 0) {
        document_types_require (&types, txn);
        document_types_put (&types, caller->limits.value_bytes_max, txn);
        client_types_keep (caller->client, types.prefix, &types.table, &types.indexes);
    }
    dt_result_free (&result);
    document_types_deinit (&types);
    dt_buffer_deinit (&own);
    return rc;
}

int document_choice_commit (document_choice_t *self, service_caller_t *caller, dt_bytes_t path,
                            int (*plan) (void *user, dt_txn_t *txn), void *user,
                            dt_result_t **result_p)
{
    for (int i = 0; i < TRIES_MAX; i++) {
        dt_txn_t *txn = dt_txn_new ();
        int rc = plan (user, txn);
        rc = rc ? rc : document_choice_plan (self, caller, path, txn);
        bool holds = true;
        if (rc == 0) {
            const dt_call_options_t options = caller->write_options (caller);
            dt_iterator_t results;
            dt_result_free (result_p);
            txn_marker_guard (caller->marker, TXN_MARK_DONE, txn);
            const int code = dt_client_transaction (caller->client, txn, &options, result_p);
            rc = !dt_code_is_success (code) ? caller->fail (caller, path, code, *result_p)
                 : dt_result_txn (*result_p, &holds, &results)
                     ? 0
                     : caller->refuse (caller, SERVICE_BAD_CONFIRMATION, "the reply is malformed");
        }
        dt_txn_destroy (&txn);
        if (rc == 0 && holds && (self->sets_marks | self->clears_marks) & PROTOCOL_MARK_SECRET) {
            document_marks_spread (caller, path, self->sets_marks & PROTOCOL_MARK_SECRET);
        }
        if (rc != 0 || holds) {
            return rc;
        }
    }
    return service_refuse_at (caller, SERVICE_UNSTEADY, path,
                              "or the types beside it kept changing; try again");
}

typedef struct {
    service_caller_t *caller;
    dt_bytes_t path;
    document_choice_t choice;
} s_marking_t;

static int s_plan_mark (void *user, dt_txn_t *txn)
{
    s_marking_t *self = user;
    service_caller_t *caller = self->caller;
    const dt_call_options_t options = caller->options (caller, DT_META);
    dt_result_t *result = NULL;
    dt_node_t node;
    const int code = dt_client_get (caller->client, self->path, &options, &result);
    if (code != DT_SUCCESS || !dt_result_node (result, &node)) {
        return service_fail_free (caller, self->path, code ? code : DT_MALFORMED, &result);
    }
    dt_result_free (&result);
    if (node.flags & (DT_NODE_TOPIC | DT_NODE_LOCK)) {
        return service_refuse_at (caller, SERVICE_IN_THE_WAY, self->path,
                                  "is a topic or a lock, and only keys can be masked");
    }
    self->choice.is_directory = node.flags & DT_NODE_DIRECTORY;
    if (self->path.bytes > 0) {
        dt_txn_if_create_index (txn, self->path, node.meta.create_index);
    }
    return 0;
}

int document_mark_secret (service_caller_t *caller, dt_bytes_t path, bool is_secret,
                          dt_result_t **result_p)
{
    s_marking_t self = {caller, path, {0}};
    *(is_secret ? &self.choice.sets_marks : &self.choice.clears_marks) = PROTOCOL_MARK_SECRET;
    const int rc =
        document_choice_commit (&self.choice, caller, path, s_plan_mark, &self, result_p);
    document_secrets_t secrets = {.lookup.caller = caller};
    dt_buffer_t own = {0};
    if (rc == 0 && !is_secret &&
        document_secrets_has (&secrets,
                              self.choice.is_directory ? document_own_prefix (&own, path) : path)) {
        const dt_bytes_t mark = dt_bytes (secrets.mark.data, secrets.mark.bytes);
        const bool is_key = document_segment (mark).bytes > 0;
        const dt_bytes_t marked = is_key       ? mark
                                  : mark.bytes ? document_directory (mark)
                                               : dt_text (".");
        dt_buffer_clear (&own);
        dt_buffer_printf (
            &own, "stays secret, because the %s %.*s is marked; remove the mark there",
            is_key ? "key" : "directory", (int) marked.bytes, (const char *) marked.data);
        dt_buffer_append (&own, "", 1);
        service_note_at (caller, path, (const char *) own.data);
    }
    dt_buffer_deinit (&own);
    document_secrets_deinit (&secrets);
    return rc;
}
