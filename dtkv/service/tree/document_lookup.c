#include "dtkv/service/tree/document_lookup.h"

#include "dtkv/client/calls/client_types_cache.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/service/config/config_cost.h"
#include "dtkv/service/config/config_format.h"
#include "dtkv/service/service_retry.h"

enum {
    DIRECTORIES_MAX = 128, // In one request.
    PARTS_AHEAD = 2,       // Asking for the second part usually shows that the first is the last.
    PARTS_MAX = 1024,
    ORDER_MAX = 1000,
    PATIENCE_MS = 1000,
};

typedef struct {
    document_lookup_t *lookup;
    dt_bytes_t prefix;
    json_t *names;
} s_reading_t;

void document_lookup_deinit (document_lookup_t *self)
{
    json_decref (self->directories);
    json_decref (self->waiting);
    json_decref (self->orders);
    json_decref (self->denied);
}

static json_t *s_names (document_lookup_t *self, dt_bytes_t prefix)
{
    if (!document_map_get (self->directories, prefix)) {
        document_map_set (&self->directories, prefix, json_object ());
        document_map_set (&self->waiting, prefix, json_true ());
    }
    return document_map_get (self->directories, prefix);
}

void document_lookup_want (document_lookup_t *self, dt_bytes_t prefix, dt_bytes_t name)
{
    json_t *names = s_names (self, prefix);
    if (name.bytes > 0 && json_is_object (names) && !document_map_get (names, name)) {
        document_map_set (&names, name, json_integer (0));
    }
}

static void s_note_order (s_reading_t *self, dt_bytes_t name)
{
    if (!document_map_get (self->lookup->orders, self->prefix)) {
        document_map_set (&self->lookup->orders, self->prefix, json_object ());
    }
    json_t *order = document_map_get (self->lookup->orders, self->prefix);
    if (json_object_size (order) < ORDER_MAX) {
        document_map_set (&order, name, json_true ());
    }
}

static void s_note (void *user, protocol_type_t member, const void *name, size_t bytes)
{
    s_reading_t *self = user;
    const json_t *known = document_map_get (self->names, dt_bytes (name, bytes));
    const protocol_traits_t traits = (protocol_traits_t) json_integer_value (known);
    const unsigned mark = protocol_type_mark (member);
    if (member == PROTOCOL_TYPE_ORDER && self->lookup->is_for_puts) {
        s_note_order (self, dt_bytes (name, bytes));
    }
    const bool is_always_kept =
        member == PROTOCOL_TYPE_LIST || mark & (PROTOCOL_MARK_SECRET | CONFIG_DIALECT_MARKS);
    if (member == PROTOCOL_TYPE_OTHER || (!known && !is_always_kept)) {
        return;
    }
    self->lookup->cost += known ? 0 : CONFIG_COST_TYPES_NAME + bytes;
    if (self->lookup->cost <= self->lookup->caller->room->bytes_max) {
        document_map_set (&self->names, dt_bytes (name, bytes),
                          json_integer (protocol_traits (
                              member <= PROTOCOL_TYPE_LIST ? member : protocol_traits_type (traits),
                              protocol_traits_marks (traits) | mark)));
    }
}

void document_lookup_give (document_lookup_t *self, dt_bytes_t prefix, dt_bytes_t part)
{
    s_reading_t reading = {self, prefix, s_names (self, prefix)};
    self->read_bytes += part.bytes;
    if (part.bytes > 0 && json_is_object (reading.names) &&
        !protocol_types_read (part.data, part.bytes, s_note, &reading) &&
        memmem (part.data, part.bytes, "\"secret\"", strlen ("\"secret\""))) {
        s_note (&reading, PROTOCOL_TYPE_MARK, PROTOCOL_TYPES_SELF, 1); // Any key may be meant.
    }
    (void) json_object_deln (self->waiting, prefix.bytes ? prefix.data : "", prefix.bytes);
}

static dt_call_options_t s_options (const document_lookup_t *self)
{
    service_caller_t *caller = self->caller;
    const uint32_t share_ms = caller->timeout_ms / 4;
    dt_call_options_t options = caller->options (caller, 0);
    options.timeout_ms = share_ms && share_ms < PATIENCE_MS ? share_ms : PATIENCE_MS;
    return options;
}

int document_lookup_ask (document_lookup_t *self, const dt_bytes_t *paths, size_t count,
                         dt_result_t **result_p)
{
    service_caller_t *caller = self->caller;
    dt_call_options_t options = s_options (self);
    for (;;) {
        options.read_mode = self->is_stale ? DT_READ_STALE : options.read_mode;
        dt_result_free (result_p);
        const int code =
            count == 1 ? dt_client_get (caller->client, *paths, &options, result_p)
                       : dt_client_gather (caller->client, paths, count, &options, NULL, result_p);
        if (options.read_mode == DT_READ_STALE || !service_may_pass (code)) {
            return code;
        }
        self->is_stale = true;
    }
}

// Read the parts of one directory one by one.
static void s_read (document_lookup_t *self, dt_bytes_t prefix)
{
    dt_buffer_t buffer = {0};
    dt_result_t *result = NULL;
    int code = DT_SUCCESS;
    for (size_t part = 0; code == DT_SUCCESS && part <= PARTS_MAX; part++) {
        const dt_bytes_t path = document_types_path (&buffer, prefix, part);
        dt_node_t node;
        code = document_lookup_ask (self, &path, 1, &result);
        const bool exists = code == DT_SUCCESS && dt_result_node (result, &node);
        document_lookup_give (self, prefix, exists ? node.value : dt_bytes (NULL, 0));
        if (code == DT_DENIED && part == 0) {
            document_map_set (&self->denied, prefix, json_true ());
        }
    }
    if (service_may_pass (code)) {
        document_map_set (&self->directories, prefix, json_null ());
    }
    dt_result_free (&result);
    dt_buffer_deinit (&buffer);
}

// Read some of the waiting directories.
static void s_read_some (document_lookup_t *self)
{
    dt_buffer_t buffers[DIRECTORIES_MAX * PARTS_AHEAD] = {0};
    dt_bytes_t paths[DIRECTORIES_MAX * PARTS_AHEAD];
    size_t count = 0;
    for (void *at = json_object_iter (self->waiting); at && count < DIRECTORIES_MAX * PARTS_AHEAD;
         at = json_object_iter_next (self->waiting, at)) {
        for (size_t part = 0; part < PARTS_AHEAD; part++, count++) {
            paths[count] = document_types_path (&buffers[count], document_map_name (at), part);
        }
    }
    dt_result_t *result = NULL;
    dt_iterator_t items;
    const int code = document_lookup_ask (self, paths, count, &result);
    const bool has_items = code == DT_SUCCESS && dt_result_batch (result, &items);
    for (size_t i = 0; i < count; i += PARTS_AHEAD) {
        const dt_bytes_t prefix = document_prefix (paths[i]);
        dt_batch_item_t first, second;
        if (has_items && dt_batch_item_next (&items, &first) &&
            dt_batch_item_next (&items, &second) && second.code == DT_NOT_FOUND &&
            (first.has_node || first.code == DT_NOT_FOUND)) {
            document_lookup_give (self, prefix,
                                  first.has_node ? first.node.value : dt_bytes (NULL, 0));
        } else if (service_may_pass (code)) {
            document_lookup_give (self, prefix, dt_bytes (NULL, 0));
            document_map_set (&self->directories, prefix, json_null ());
        } else {
            s_read (self, prefix);
        }
    }
    for (size_t i = 0; i < count; i++) {
        dt_buffer_deinit (&buffers[i]);
    }
    dt_result_free (&result);
}

// Take the wanted names of a large directory from the cache, if that is up to date.
static bool s_recall (document_lookup_t *self, dt_bytes_t prefix)
{
    dt_client_t *client = self->caller->client;
    const dt_call_options_t options = s_options (self);
    json_t *names = s_names (self, prefix), *found = NULL;
    dt_buffer_t confirmed = {0}, indexes = {0};
    protocol_traits_t traits;
    bool holds = client_types_confirm (client, prefix, dt_text (""), &options, &traits, &confirmed);
    for (void *at = json_object_iter (names); holds && at; at = json_object_iter_next (names, at)) {
        dt_buffer_clear (&indexes);
        holds = client_types_recall (client, prefix, document_map_name (at), &traits, &indexes) &&
                indexes.bytes == confirmed.bytes &&
                memcmp (indexes.data, confirmed.data, indexes.bytes) == 0;
        document_map_set (&found, document_map_name (at), json_integer (traits));
    }
    if (holds) {
        (void) json_object_update (names, found);
        document_lookup_give (self, prefix, dt_bytes (NULL, 0));
    }
    json_decref (found);
    dt_buffer_deinit (&confirmed);
    dt_buffer_deinit (&indexes);
    return holds;
}

bool document_lookup_get (document_lookup_t *self, dt_bytes_t prefix, dt_bytes_t name,
                          protocol_traits_t *traits)
{
    (void) s_names (self, prefix);
    if (document_map_get (self->waiting, prefix) &&
        !(self->is_for_puts && s_recall (self, prefix))) {
        const size_t before = self->read_bytes;
        while (document_map_get (self->waiting, prefix)) {
            s_read_some (self);
        }
        if (self->is_for_puts && !self->is_stale) {
            const dt_call_options_t options = s_options (self);
            client_types_note_read (self->caller->client, prefix, self->read_bytes - before,
                                    &options);
        }
    }
    const json_t *names = s_names (self, prefix);
    *traits = (protocol_traits_t) json_integer_value (document_map_get (names, name));
    return json_is_object (names) && self->cost <= self->caller->room->bytes_max;
}
