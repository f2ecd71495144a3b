// Writes that change a directory's `%types`: read its parts, and commit only if all are unchanged.

#include <sodium.h>

#include "base/dt_pause_posix.h"
#include "base/dt_text.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_types_cache.h"
#include "dtkv/client/dt_client_typed.h"
#include "dtkv/client/request/client_internal.h"
#include "dtkv/client/request/client_refuse.h"
#include "transport/protocol/protocol_scalar.h"

enum { PAUSE_MS_MAX = 50 };

typedef struct {
    dt_bytes_t path;
    const dt_bytes_t *value; // NULL: the path must exist, and keeps its value.
    bool sets_type;
    protocol_type_t type;
    unsigned marks; // To add.
} s_change_t;

typedef struct {
    dt_client_t *client;
    dt_call_options_t options;
    int64_t deadline_ms;
    dt_txn_t *txn;
    dt_result_t *result; // Of the last request.
    dt_buffer_t path;    // Of a part.
    size_t prefix_bytes; // Of that path: the directory and its dot.
    protocol_types_t table;
    dt_buffer_t indexes; // Of the parts.
    bool is_recalled;    // The parts were not read.
} s_attempt_t;

static uint32_t s_left_ms (const s_attempt_t *self)
{
    const int64_t left_ms = self->deadline_ms - client_now_ms ();
    return left_ms > 0 ? (uint32_t) left_ms : 1;
}

static int s_get (s_attempt_t *self, dt_bytes_t path, dt_node_t *node)
{
    const dt_call_options_t options = {
        .group = self->options.group, .timeout_ms = s_left_ms (self), .flags = DT_META};
    dt_result_free (&self->result);
    const int code = dt_client_get (self->client, path, &options, &self->result);
    return code || dt_result_node (self->result, node) ? code : DT_MALFORMED;
}

static dt_bytes_t s_part_path (s_attempt_t *self, size_t part)
{
    self->path.bytes = self->prefix_bytes;
    protocol_types_append_segment (&self->path, part);
    return dt_bytes (self->path.data, self->path.bytes);
}

// Find the directory that describes the path, and the name under which it does.
static int s_locate (s_attempt_t *self, const s_change_t *change, dt_bytes_t *name)
{
    const dt_bytes_t path = change->path;
    dt_node_t node = {0};
    const int code = change->value ? DT_SUCCESS : s_get (self, path, &node);
    if (code) {
        return code;
    }
    if (!change->value && path.bytes > 0) {
        dt_txn_if_create_index (self->txn, path, node.meta.create_index);
    }
    const char *text = path.bytes > 0 ? path.data : "";
    const char *dot = memrchr (text, '.', path.bytes);
    dt_buffer_append (&self->path, text, path.bytes);
    if (node.flags & DT_NODE_DIRECTORY) {
        dt_buffer_append (&self->path, ".", path.bytes > 0);
        self->prefix_bytes = self->path.bytes;
        *name = dt_text (PROTOCOL_TYPES_SELF);
    } else {
        self->prefix_bytes = dot ? (size_t) (dot + 1 - text) : 0;
        *name = dt_bytes (text + self->prefix_bytes, path.bytes - self->prefix_bytes);
    }
    if (*text == '@' || node.flags & (DT_NODE_TOPIC | DT_NODE_LOCK) ||
        protocol_types_is_path (text, path.bytes) || !dt_utf8_is_valid (name->data, name->bytes)) {
        return client_refuse (DT_INVALID, "this path cannot have a type or a mark");
    }
    return DT_SUCCESS;
}

static dt_bytes_t s_prefix (const s_attempt_t *self)
{
    return dt_bytes (self->path.data, self->prefix_bytes);
}

static protocol_traits_t s_changed (const s_change_t *change, protocol_traits_t old)
{
    const unsigned marks = protocol_traits_marks (old) | change->marks;
    return change->sets_type
               ? protocol_traits (change->type, marks & ~(unsigned) PROTOCOL_MARK_BARE)
               : protocol_traits (protocol_traits_type (old), marks);
}

// The parts are needed only to change them.
static int s_find_parts (s_attempt_t *self, const s_change_t *change, dt_bytes_t name)
{
    protocol_traits_t old;
    self->is_recalled =
        client_types_recall (self->client, s_prefix (self), name, &old, &self->indexes) &&
        s_changed (change, old) == old;
    if (self->is_recalled) {
        return DT_SUCCESS;
    }
    dt_buffer_clear (&self->indexes);
    const dt_call_options_t options = {.group = self->options.group,
                                       .timeout_ms = s_left_ms (self)};
    return client_types_read (self->client, s_prefix (self), options, &self->table, &self->indexes,
                              &self->result);
}

static void s_write_part (void *user, size_t part, const void *json, size_t bytes)
{
    s_attempt_t *self = user;
    if (bytes > 0) {
        dt_txn_put (self->txn, s_part_path (self, part), dt_bytes (json, bytes), 0);
    } else {
        dt_txn_remove (self->txn, s_part_path (self, part), 0);
    }
}

static void s_add_writes (s_attempt_t *self, const s_change_t *change, dt_bytes_t name,
                          size_t bytes_max)
{
    const protocol_traits_t old = protocol_types_traits (&self->table, name.data, name.bytes);
    const protocol_traits_t traits = s_changed (change, old);
    if (change->value) {
        dt_txn_put (self->txn, change->path, *change->value, self->options.flags);
    }
    if (traits != old && !self->is_recalled) {
        protocol_types_set_traits (&self->table, name.data, name.bytes, traits);
        protocol_types_write (&self->table, bytes_max, false, s_write_part, self);
    }
}

// Parts that were read at different moments may only seem malformed, so the conditions are sent even then.
static int s_try (s_attempt_t *self, const s_change_t *change, bool *holds)
{
    dt_bytes_t name;
    dt_limits_t limits;
    int code = s_locate (self, change, &name);
    code = code ? code : s_find_parts (self, change, name);
    code = code ? code : dt_client_limits (self->client, &limits);
    if (code) {
        return code;
    }
    if (!protocol_types_is_too_large (&self->table)) {
        client_types_require (s_prefix (self), &self->indexes, self->txn);
    }
    const bool is_editable =
        protocol_types_is_editable (&self->table, name.bytes, limits.value_bytes_max);
    if (is_editable) {
        s_add_writes (self, change, name, limits.value_bytes_max);
    }
    dt_call_options_t options = dt_txn_writes (self->txn)
                                    ? self->options
                                    : (dt_call_options_t){.group = self->options.group};
    options.flags = 0;
    options.timeout_ms = s_left_ms (self);
    dt_iterator_t results;
    dt_result_free (&self->result);
    code = dt_client_transaction (self->client, self->txn, &options, &self->result);
    if (!dt_code_is_success (code)) {
        return code;
    }
    return dt_result_txn (self->result, holds, &results) && is_editable ? DT_SUCCESS : DT_MALFORMED;
}

static int s_refuse (const char *why, dt_result_t **result_p)
{
    return client_return_failure (client_refuse (DT_INVALID, why), NULL, result_p);
}

static int s_commit (dt_client_t *client, const s_change_t *change, const dt_call_options_t *given,
                     dt_result_t **result_p)
{
    const dt_call_options_t options = given ? *given : (dt_call_options_t){0};
    if (!client || (!change->path.data && change->path.bytes > 0)) {
        return s_refuse (CLIENT_NO_BYTES, result_p);
    }
    if (options.flags & DT_SEQUENTIAL) {
        return s_refuse ("DT_SEQUENTIAL cannot be combined with a type or a mark", result_p);
    }
    const int64_t deadline_ms =
        client_now_ms () + (options.timeout_ms ? options.timeout_ms : client->options.timeout_ms);
    do {
        s_attempt_t attempt = {client, options, deadline_ms, .txn = dt_txn_new ()};
        bool holds = true;
        const int code = s_try (&attempt, change, &holds);
        if (!holds) {
            client_types_forget (client);
        } else if (dt_code_is_success (code)) {
            client_types_keep (client, s_prefix (&attempt), &attempt.table, &attempt.indexes);
        }
        dt_txn_destroy (&attempt.txn);
        dt_buffer_deinit (&attempt.indexes);
        dt_buffer_deinit (&attempt.path);
        protocol_types_deinit (&attempt.table);
        if (holds) {
            return client_return_result (code, &attempt.result, result_p);
        }
        dt_result_free (&attempt.result);
        dt_pause_ms (attempt.is_recalled ? 0 : randombytes_uniform (PAUSE_MS_MAX));
    } while (client_now_ms () < deadline_ms);
    return client_return_failure (DT_BUSY, NULL, result_p);
}

int dt_client_put_typed (dt_client_t *self, dt_bytes_t path, dt_bytes_t value, dt_value_type_t type,
                         bool is_secret, const dt_call_options_t *options, dt_result_t **result_p)
{
    static const protocol_type_t types[] = {
        [DT_VALUE_NUMBER] = PROTOCOL_TYPE_NUMBER,
        [DT_VALUE_BOOLEAN] = PROTOCOL_TYPE_BOOLEAN,
        [DT_VALUE_NULL] = PROTOCOL_TYPE_NULL,
        [DT_VALUE_DATETIME] = PROTOCOL_TYPE_DATETIME,
    };
    if ((unsigned) type > DT_VALUE_DATETIME || (!value.data && value.bytes > 0)) {
        return s_refuse (CLIENT_NO_BYTES, result_p);
    }
    if (types[type] != PROTOCOL_TYPE_TEXT &&
        !protocol_scalar_read (types[type], value.data, value.bytes).data) {
        return s_refuse ("the value does not fit the type", result_p);
    }
    const s_change_t change = {path, &value, type != DT_VALUE_ABSENT, types[type],
                               is_secret ? PROTOCOL_MARK_SECRET : 0};
    return s_commit (self, &change, options, result_p);
}

int dt_client_mark_secret (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                           dt_result_t **result_p)
{
    return s_commit (self, &(s_change_t){.path = path, .marks = PROTOCOL_MARK_SECRET}, options,
                     result_p);
}
