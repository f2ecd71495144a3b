#include "dtkv/document/document_revert_types.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "dtkv/client/dt_client_versions.h"
#include "dtkv/client/mirror/client_types.h"
#include "dtkv/config/config_keys.h"

#define NOW  UINT64_MAX
#define LIST "." // Stands for the directory among its segments, which have no dots.

// The types of one directory. The maps lead from segments to a dt_value_type_t.
typedef struct {
    document_revert_types_t *filter;
    dt_bytes_t prefix;
    json_t *before, *after, *now; // `after` is the state that the write to undo left.
    json_t *parts;                // The modify index of each present `%types` key.
    json_t *part_values;          // The value of each of those keys.
    size_t written;               // The number of `%types` keys passed on.
    dt_buffer_t path;             // Scratch space.
    dt_result_t *result;          // Of the last request.
    bool is_malformed;
    bool is_trimmed; // The versions no longer have the node that was last asked for.
    int rc;          // The first failure in passing a key on.
} s_merge_t;

static json_int_t s_find (const json_t *map, dt_bytes_t name)
{
    return json_integer_value (json_object_getn (map, name.data, name.bytes));
}

void document_revert_map_set (json_t **map, dt_bytes_t name, json_t *value)
{
    *map = *map ? *map : json_object ();
    const int rc =
        json_object_setn_new_nocheck (*map, name.bytes ? name.data : "", name.bytes, value);
    dt_assert (rc == 0);
}

static dt_bytes_t s_name (void *at)
{
    return dt_bytes (json_object_iter_key (at), json_object_iter_key_len (at));
}

dt_bytes_t document_revert_prefix (dt_bytes_t path)
{
    while (path.bytes > 0 && ((const char *) path.data)[path.bytes - 1] != '.') {
        path.bytes--;
    }
    return path;
}

static dt_bytes_t s_segment (dt_bytes_t path)
{
    const size_t start = document_revert_prefix (path).bytes;
    return start ? dt_bytes ((const char *) path.data + start, path.bytes - start) : path;
}

bool document_revert_is_types (dt_bytes_t path)
{
    return client_types_is_segment (s_segment (path));
}

static bool s_goes_back_whole (const document_revert_types_t *self, dt_bytes_t prefix)
{
    return prefix.bytes > 0 && s_find (self->changes, dt_bytes (prefix.data, prefix.bytes - 1));
}

int document_revert_types_note (void *user, const dt_diff_item_t *item)
{
    document_revert_types_t *self = user;
    const dt_bytes_t prefix = document_revert_prefix (item->path);
    const bool is_top = item->path.bytes == self->path.bytes;
    if (!is_top && document_revert_is_types (item->path) &&
        document_revert_lost_is_in (self->lost, prefix)) {
        document_revert_map_set (&self->directories, prefix, json_true ());
        return 0;
    }
    if (self->is_undo && !is_top) {
        const bool is_whole = s_goes_back_whole (self, prefix);
        const bool is_newer = item->has_after && item->after.meta.modify_index > self->index;
        if (document_revert_is_types (item->path) && (!is_whole || is_newer)) {
            document_revert_map_set (&self->directories, prefix, json_true ());
            return 0;
        }
        if (!is_whole && !json_object_getn (self->directories, prefix.data, prefix.bytes)) {
            document_revert_map_set (&self->directories, prefix, json_false ());
        }
    }
    const bool stays_directory = item->has_before && item->has_after &&
                                 (item->before.flags & item->after.flags & DT_NODE_DIRECTORY);
    if ((self->is_undo || is_top) && !stays_directory) {
        document_revert_map_set (&self->changes, item->path, json_integer (item->kind));
    }
    self->needs_no_type |= is_top && (!item->has_before || item->before.flags & DT_NODE_DIRECTORY);
    return self->each (self->user, item);
}

// The path of a child. A number is appended to its segment unless it is negative.
static dt_bytes_t s_child (s_merge_t *self, dt_bytes_t segment, int64_t number)
{
    dt_buffer_clear (&self->path);
    dt_buffer_append (&self->path, self->prefix.data, self->prefix.bytes);
    dt_buffer_append (&self->path, segment.data, segment.bytes);
    if (number >= 0) {
        dt_buffer_printf (&self->path, "%" PRId64, number);
    }
    return dt_bytes (self->path.data, self->path.bytes);
}

static dt_bytes_t s_part (s_merge_t *self, size_t part)
{
    return s_child (self, dt_text ("%types"), part ? (int64_t) part + 1 : -1);
}

// Read a node at an index, from the versions or else the history. Returns a code of the client.
static int s_get (s_merge_t *self, dt_bytes_t path, uint64_t index, dt_node_t *node)
{
    dt_client_t *client = self->filter->caller->client;
    dt_call_options_t options = self->filter->caller->options (self->filter->caller, 0);
    dt_iterator_t items;
    dt_diff_item_t item;
    *node = (dt_node_t){0};
    dt_result_free (&self->result);
    const int kept =
        index == NOW ? DT_NOT_FOUND
                     : dt_client_versions_diff (client, path, (dt_versions_diff_t){.index = index},
                                                &options, &self->result);
    self->is_trimmed = kept == DT_COMPACTED;
    if (kept == DT_SUCCESS && dt_result_diff (self->result, &items, NULL)) {
        if (dt_diff_item_next (&items, &item)) {
            *node = item.before;
            return item.has_before ? DT_SUCCESS : DT_NOT_FOUND;
        }
        index = NOW;
    }
    dt_result_free (&self->result);
    options = self->filter->caller->options (self->filter->caller, DT_META);
    const int code = index == NOW ? dt_client_get (client, path, &options, &self->result)
                                  : dt_client_get_at (client, path, index, &options, &self->result);
    self->is_malformed |= code == DT_SUCCESS && !dt_result_node (self->result, node);
    return code == DT_PARENT_NOT_DIR ? DT_NOT_FOUND : code;
}

static void s_add_type (void *user, dt_value_type_t type, dt_bytes_t segment)
{
    document_revert_map_set (user, type == DT_VALUE_LIST ? dt_text (LIST) : segment,
                             json_integer (type));
}

static int s_read (s_merge_t *self, uint64_t index, json_t **types)
{
    for (size_t part = 0;; part++) {
        dt_node_t node;
        const dt_bytes_t path = s_part (self, part);
        const int code = s_get (self, path, index, &node);
        if (code != DT_SUCCESS) {
            return code == DT_NOT_FOUND ? DT_SUCCESS : code;
        }
        self->is_malformed |= !client_types_read (node.value, s_add_type, types);
        if (index == NOW) {
            document_revert_map_set (&self->parts, path,
                                     json_integer ((json_int_t) node.meta.modify_index));
            document_revert_map_set (
                &self->part_values, path,
                json_stringn_nocheck (node.value.bytes ? node.value.data : "", node.value.bytes));
        }
    }
}

// Pass on the next `%types` key. An empty value removes it.
static void s_pass (s_merge_t *self, dt_bytes_t value)
{
    dt_diff_item_t item = {.path = s_part (self, self->written++), .has_before = value.bytes > 0};
    item.before.value = value;
    item.after.meta.modify_index = (uint64_t) s_find (self->parts, item.path);
    const json_t *now = json_object_getn (self->part_values, item.path.data, item.path.bytes);
    item.after.value = dt_bytes (json_string_value (now), json_string_length (now));
    item.has_after = item.after.meta.modify_index > 0;
    self->rc = self->rc ? self->rc : self->filter->each (self->filter->user, &item);
}

static int s_pass_part (void *context, const config_key_t *key, const config_value_t *value)
{
    s_merge_t *self = context;
    if (!value) {
        const bool says_list = self->written == 0 && s_find (self->now, dt_text (LIST));
        dt_buffer_t text = {0};
        dt_buffer_printf (&text, "{%s", says_list ? "\"list\":true," : "");
        dt_buffer_append (&text, (const char *) key->value + 1, key->value_bytes - 1);
        s_pass (self, dt_bytes (text.data, text.bytes));
        dt_buffer_deinit (&text);
    }
    return 0;
}

// Add a key with a sample value for each name of a type, and return the names.
static json_t *s_add_samples (const s_merge_t *self, config_builder_t *builder,
                              dt_value_type_t type, const char *sample)
{
    json_t *names = json_array ();
    for (void *at = json_object_iter (self->now); at; at = json_object_iter_next (self->now, at)) {
        const dt_bytes_t name = s_name (at);
        if (s_find (self->now, name) == type && name.bytes > 0 &&
            document_revert_prefix (name).bytes == 0 && !client_types_is_segment (name)) {
            json_array_append_new (names, json_stringn (name.data, name.bytes));
            config_builder_add (
                builder, &(config_key_t){name.data, name.bytes, false, sample, strlen (sample)});
        }
    }
    return names;
}

// The types go through a document, so that they are spelled and split as apply does it.
static int s_write (s_merge_t *self)
{
    config_builder_t *builder = config_builder_new ();
    json_t *types =
        json_pack ("{sosososo}", "number", s_add_samples (self, builder, DT_VALUE_NUMBER, "0"),
                   "boolean", s_add_samples (self, builder, DT_VALUE_BOOLEAN, "true"), "null",
                   s_add_samples (self, builder, DT_VALUE_NULL, "null"), "datetime",
                   s_add_samples (self, builder, DT_VALUE_DATETIME, "00:00:00"));
    char *text = json_dumps (types, JSON_COMPACT);
    dt_assert (text);
    config_builder_add (builder,
                        &(config_key_t){"%types", strlen ("%types"), false, text, strlen (text)});
    free (text);
    json_decref (types);
    config_value_t *document = NULL;
    config_error_t error;
    if (config_builder_finish (&builder, &document, &error) != 0) {
        return document_refuse_at (self->filter->caller, DOCUMENT_BAD_TYPES, s_part (self, 0),
                                   error.text);
    }
    (void) config_flatten (document, NULL, s_pass_part, self);
    config_value_destroy (&document);
    if (self->written == 0 && s_find (self->now, dt_text (LIST))) {
        s_pass (self, dt_text ("{\"list\":true}"));
    }
    while (self->written < json_object_size (self->parts)) {
        s_pass (self, dt_bytes (NULL, 0));
    }
    return self->rc;
}

// Give one name its earlier type, if it takes part in the revert.
static int s_merge_name (s_merge_t *self, dt_bytes_t name, bool *has_changed)
{
    const document_revert_types_t *filter = self->filter;
    const bool is_key = document_revert_prefix (name).bytes == 0;
    const dt_bytes_t path = is_key ? s_child (self, name, -1) : self->prefix;
    const json_int_t before = s_find (self->before, name);
    const json_int_t after = s_find (self->after, name);
    const json_int_t now = s_find (self->now, name);
    const json_int_t change = s_find (filter->changes, path);
    const bool stays = is_key ? document_revert_lost_covers (filter->lost, path)
                              : !before && document_revert_lost_is_in (filter->lost, path);
    if (stays || before == now || (filter->is_undo && before == after && !change)) {
        return 0;
    }
    dt_node_t node = {0};
    const int code = filter->is_undo && is_key && !change ? s_get (self, path, NOW, &node) : 0;
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        return filter->caller->fail (filter->caller, path, code, self->result);
    }
    if (filter->is_undo &&
        ((now != after && change != DT_DIFF_REMOVED) || node.meta.modify_index > filter->index)) {
        return document_refuse_at (filter->caller, DOCUMENT_IN_THE_WAY, path,
                                   "was changed again; undo the later changes first");
    }
    document_revert_map_set (&self->now, name, json_integer (before));
    *has_changed = true;
    return 0;
}

static int s_merge_names (s_merge_t *self)
{
    bool has_changed = false;
    int rc = 0;
    if (self->prefix.bytes < self->filter->path.bytes) {
        rc = s_merge_name (self, s_segment (self->filter->path), &has_changed);
    } else {
        json_t *all = json_object ();
        (void) json_object_update (all, self->before);
        (void) json_object_update (all, self->now);
        for (void *at = json_object_iter (all); at && !rc; at = json_object_iter_next (all, at)) {
            rc = s_merge_name (self, s_name (at), &has_changed);
        }
        json_decref (all);
    }
    return rc == 0 && has_changed ? s_write (self) : rc;
}

static void s_deinit (s_merge_t *self)
{
    json_decref (self->before);
    json_decref (self->after);
    json_decref (self->now);
    json_decref (self->parts);
    json_decref (self->part_values);
    dt_buffer_deinit (&self->path);
    dt_result_free (&self->result);
}

// Whether a key is out of reach, so that trying again would not help.
static bool s_is_out_of_reach (int code)
{
    return code == DT_COMPACTED || code == DT_DENIED;
}

static int s_merge (document_revert_types_t *filter, dt_bytes_t prefix, bool is_needed)
{
    if (document_revert_lost_is_untyped (filter->lost, prefix)) {
        return 0;
    }
    s_merge_t self = {.filter = filter, .prefix = prefix};
    int code = s_read (&self, NOW, &self.now);
    code = code ? code : s_read (&self, filter->index - filter->is_undo, &self.before);
    code = code || !filter->is_undo ? code : s_read (&self, filter->index, &self.after);
    int rc = 0;
    if (code && (is_needed || !s_is_out_of_reach (code))) {
        rc = filter->caller->fail (filter->caller, s_part (&self, 0), code, self.result);
    } else if (self.is_malformed && is_needed) {
        rc = document_refuse_at (filter->caller, DOCUMENT_BAD_TYPES, s_part (&self, 0),
                                 "is or was malformed; revert that key by itself");
    } else if (code && self.is_trimmed && prefix.bytes < filter->path.bytes &&
               !filter->needs_no_type) {
        filter->has_lost_type = true;
    } else if (code || self.is_malformed) {
        document_note_at (filter->caller, s_part (&self, 0),
                          "cannot be read, so any types stay as they are now");
    } else {
        rc = s_merge_names (&self);
    }
    s_deinit (&self);
    return rc;
}

// The position that a segment has in a list, or -1.
static int64_t s_position (dt_bytes_t segment)
{
    const char *digits = segment.data;
    int64_t number = 0;
    for (size_t i = 0; i < segment.bytes; i++) {
        if (digits[i] < '0' || digits[i] > '9' || number > INT32_MAX) {
            return -1;
        }
        number = number * 10 + digits[i] - '0';
    }
    return number;
}

// An element can go only if the next is missing, and come back only if the one before it is there.
static int s_check_list (document_revert_types_t *filter, dt_bytes_t path)
{
    s_merge_t self = {.filter = filter, .prefix = document_revert_prefix (path)};
    const json_int_t change = s_find (filter->changes, path);
    const bool goes = change == DT_DIFF_CREATED;
    const int64_t position = s_position (s_segment (path));
    if (change == DT_DIFF_CHANGED || position < (goes ? 0 : 1) ||
        s_goes_back_whole (filter, self.prefix)) {
        return 0;
    }
    const dt_bytes_t neighbor = s_child (&self, dt_text (""), position + (goes ? 1 : -1));
    int code = DT_SUCCESS;
    if (!s_find (filter->changes, neighbor)) {
        dt_node_t node;
        code = s_get (&self, neighbor, NOW, &node);
        code = code == (goes ? DT_SUCCESS : DT_NOT_FOUND) ? s_read (&self, NOW, &self.now) : code;
    }
    int rc = 0;
    if (code && code != DT_NOT_FOUND && !s_is_out_of_reach (code)) {
        rc = filter->caller->fail (filter->caller, path, code, self.result);
    } else if (s_find (self.now, dt_text (LIST))) {
        rc = document_refuse_at (filter->caller, DOCUMENT_IN_THE_WAY, path,
                                 "cannot go back alone, because its list would have a gap; revert "
                                 "the whole list to an index, or apply a new one");
    }
    s_deinit (&self);
    return rc;
}

// If the path is or was an ordinary key, its type is in the directory above.
static int s_merge_top (document_revert_types_t *filter)
{
    s_merge_t self = {.filter = filter};
    dt_node_t node;
    const int code = s_get (&self, filter->path, NOW, &node);
    const bool goes_back = s_find (filter->changes, filter->path) != 0;
    int rc = 0;
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        rc = filter->caller->fail (filter->caller, filter->path, code, self.result);
    } else if (code || node.flags == DT_NODE_DIRECTORY ? goes_back : node.flags == 0) {
        rc = s_merge (filter, document_revert_prefix (filter->path), false);
    }
    s_deinit (&self);
    return rc;
}

int document_revert_types_finish (document_revert_types_t *self)
{
    if (self->path.bytes == 0 || document_revert_is_types (self->path)) {
        return 0;
    }
    int rc = 0;
    json_t *map = self->changes;
    for (void *at = json_object_iter (map); at && !rc; at = json_object_iter_next (map, at)) {
        rc = s_check_list (self, s_name (at));
    }
    map = self->directories;
    for (void *at = json_object_iter (map); at && !rc; at = json_object_iter_next (map, at)) {
        rc = s_merge (self, s_name (at), json_is_true (json_object_iter_value (at)));
    }
    return rc ? rc : s_merge_top (self);
}

void document_revert_types_clear (document_revert_types_t *self)
{
    json_decref (self->changes);
    json_decref (self->directories);
    self->changes = self->directories = NULL;
}
