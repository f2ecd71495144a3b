#include "dtkv/service/tree/document_type_log.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"

// What one write did to the key's type in one `%types` key. Where it is not listed, it is text.
typedef struct {
    document_type_change_t change;
    uint8_t *texts; // Owns the writer's name and the message.
} s_entry_t;

struct document_type_log {
    service_caller_t *caller;
    dt_bytes_t path, segment;
    s_entry_t *entries; // Newest first, once all are read.
    size_t count, capacity, taken;
    dt_result_t *results[2]; // They hold the values of the last change.
};

typedef struct {
    dt_bytes_t segment;
    protocol_type_t type;
} s_search_t;

static bool s_equals (dt_bytes_t one, dt_bytes_t other)
{
    return one.bytes == other.bytes &&
           (one.bytes == 0 || memcmp (one.data, other.data, one.bytes) == 0);
}

static void s_match (void *user, protocol_type_t type, const void *name, size_t bytes)
{
    s_search_t *search = user;
    if (type != PROTOCOL_TYPE_OTHER && s_equals (dt_bytes (name, bytes), search->segment)) {
        search->type = type;
    }
}

// The key's type in a state of `%types`, or PROTOCOL_TYPE_OTHER if that cannot be read.
static protocol_type_t s_type (const document_type_log_t *self, dt_state_t types)
{
    s_search_t search = {self->segment, PROTOCOL_TYPE_TEXT};
    const bool is_known =
        types.kind == DT_STATE_ABSENT ||
        (types.kind == DT_STATE_KEY &&
         protocol_types_read (types.value.data, types.value.bytes, s_match, &search));
    return is_known ? search.type : PROTOCOL_TYPE_OTHER;
}

static void s_add (document_type_log_t *self, const dt_version_t *version)
{
    s_entry_t entry = {
        .change = {*version, s_type (self, version->before), s_type (self, version->after)}};
    document_type_change_t *change = &entry.change;
    if (change->before == change->after || change->before == PROTOCOL_TYPE_OTHER ||
        change->after == PROTOCOL_TYPE_OTHER) {
        return;
    }
    dt_buffer_t texts = {0};
    dt_buffer_append (&texts, version->writer_name.data, version->writer_name.bytes);
    dt_buffer_append (&texts, version->message.data, version->message.bytes);
    dt_buffer_append (&texts, "", 1);
    entry.texts = texts.data;
    change->version.writer_name.data = entry.texts;
    change->version.message.data = entry.texts + version->writer_name.bytes;
    change->version.path = self->path;
    change->version.moved_from = dt_bytes (NULL, 0);
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 8;
        self->entries = dt_realloc (self->entries, self->capacity * sizeof *self->entries);
    }
    self->entries[self->count++] = entry;
}

// Read the log of one `%types` key. *is_used says whether it exists or has versions.
static int s_read_part (document_type_log_t *self, dt_bytes_t path, uint64_t index, bool *is_used)
{
    service_caller_t *caller = self->caller;
    dt_call_options_t options = caller->options (caller, 0);
    dt_versions_cursor_t cursor = {.index = index};
    dt_result_t *result = NULL;
    int rc = 0;
    *is_used = dt_client_get (caller->client, path, &options, NULL) == DT_SUCCESS;
    do {
        dt_result_t *previous = result;
        options = caller->options (caller, 0);
        const int code = dt_client_versions_log (caller->client, path, cursor, &options, &result);
        dt_result_free (&previous);
        if (code != DT_SUCCESS) {
            const bool has_none =
                code == DT_NOT_FOUND || code == DT_DENIED || code == DT_INVALID_KEY;
            rc = has_none ? 0 : caller->fail (caller, self->path, code, result);
            *is_used = false;
            break;
        }
        dt_iterator_t items;
        const bool is_readable = dt_result_versions_log (result, &items, &cursor);
        for (dt_version_t version; is_readable && dt_version_next (&items, &version);) {
            *is_used |= version.before.kind != DT_STATE_UNKNOWN;
            s_add (self, &version);
        }
        rc = is_readable && !items.malformed ? 0 : service_refuse_reply (caller);
    } while (rc == 0 && cursor.index > 0);
    dt_result_free (&result);
    return rc;
}

static int s_newest_first (const void *one, const void *other)
{
    const uint64_t a = ((const s_entry_t *) one)->change.version.index;
    const uint64_t b = ((const s_entry_t *) other)->change.version.index;
    return (a < b) - (a > b);
}

// Get the present node. Its result is put in *result_p.
static int s_get (service_caller_t *caller, dt_bytes_t path, dt_result_t **result_p,
                  dt_node_t *node)
{
    const dt_call_options_t options = caller->options (caller, 0);
    dt_result_free (result_p);
    const int code = dt_client_get (caller->client, path, &options, result_p);
    return code == DT_SUCCESS && !dt_result_node (*result_p, node) ? DT_NOT_FOUND : code;
}

int document_type_log_open (service_caller_t *caller, dt_bytes_t path, uint64_t index,
                            document_type_log_t **self_p)
{
    document_type_log_t *self = *self_p = dt_zalloc (1, sizeof *self);
    const dt_bytes_t prefix = document_prefix (path);
    self->caller = caller;
    self->path = path;
    if (prefix.bytes == 0 || document_is_types (path)) {
        return 0;
    }
    self->segment = document_segment (path);
    dt_node_t node = {0};
    const int code = s_get (caller, path, self->results, &node);
    bool more = code == DT_SUCCESS ? node.flags == 0 : code == DT_NOT_FOUND;
    int rc = 0;
    dt_buffer_t buffer = {0};
    for (size_t part = 0; rc == 0 && more; part++) {
        rc = s_read_part (self, document_types_path (&buffer, prefix, part), index, &more);
    }
    dt_buffer_deinit (&buffer);
    if (self->count > 0) {
        qsort (self->entries, self->count, sizeof *self->entries, s_newest_first);
    }
    return rc;
}

void document_type_log_destroy (document_type_log_t **self_p)
{
    document_type_log_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        for (size_t i = 0; i < self->count; i++) {
            free (self->entries[i].texts);
        }
        free (self->entries);
        dt_result_free (&self->results[0]);
        dt_result_free (&self->results[1]);
        free (self);
    }
}

// The state of the key at an index. It is unknown unless it was a key and is kept.
static int s_state_at (service_caller_t *caller, dt_bytes_t path, uint64_t index,
                       dt_result_t **result_p, dt_state_t *state)
{
    const dt_call_options_t options = caller->options (caller, 0);
    dt_iterator_t items;
    dt_diff_item_t item = {0};
    *state = (dt_state_t){.kind = DT_STATE_UNKNOWN};
    dt_result_free (result_p);
    int code = dt_client_versions_diff (caller->client, path, (dt_versions_diff_t){.index = index},
                                        &options, result_p);
    if (code == DT_SUCCESS && !dt_result_diff (*result_p, &items, NULL)) {
        return service_refuse_reply (caller);
    }
    if (code == DT_SUCCESS && !dt_diff_item_next (&items, &item)) {
        code = s_get (caller, path, result_p, &item.before);
        item.has_before = true;
        item.path = path;
    }
    if (code == DT_SUCCESS && item.has_before && item.before.flags == 0 &&
        item.path.bytes == path.bytes) {
        *state = (dt_state_t){DT_STATE_KEY, item.before.value};
    }
    return code == DT_SUCCESS || code == DT_COMPACTED || code == DT_NOT_FOUND ||
                   code == DT_PARENT_NOT_DIR
               ? 0
               : caller->fail (caller, path, code, *result_p);
}

int document_type_log_states (service_caller_t *caller, dt_version_t *version,
                              dt_result_t *results[2])
{
    const int rc =
        s_state_at (caller, version->path, version->index - 1, &results[0], &version->before);
    return rc ? rc
              : s_state_at (caller, version->path, version->index, &results[1], &version->after);
}

int document_type_log_next (document_type_log_t *self, uint64_t index,
                            const document_type_change_t **change_p)
{
    int rc = 0;
    *change_p = NULL;
    while (rc == 0 && !*change_p && self->taken < self->count &&
           self->entries[self->taken].change.version.index > index) {
        document_type_change_t *change = &self->entries[self->taken++].change;
        dt_version_t *version = &change->version;
        // The key may have gone from one `%types` key to another.
        while (self->taken < self->count &&
               self->entries[self->taken].change.version.index == version->index) {
            const document_type_change_t *other = &self->entries[self->taken++].change;
            change->before = other->before == PROTOCOL_TYPE_TEXT ? change->before : other->before;
            change->after = other->after == PROTOCOL_TYPE_TEXT ? change->after : other->after;
        }
        if (change->before == change->after) {
            continue;
        }
        rc = document_type_log_states (self->caller, version, self->results);
        if (rc == 0 && version->before.kind == DT_STATE_KEY &&
            version->after.kind == DT_STATE_KEY &&
            s_equals (version->before.value, version->after.value)) {
            *change_p = change;
        }
    }
    return rc;
}
