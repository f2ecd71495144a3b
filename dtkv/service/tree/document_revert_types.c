#include "dtkv/service/tree/document_revert_types.h"

#include "base/dt_assert.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/service/tree/document_revert_lists.h"

#define NOW  UINT64_MAX
#define LIST dt_text (PROTOCOL_TYPES_SELF)

// The types of one directory.
typedef struct {
    document_revert_types_t *filter;
    dt_bytes_t prefix;
    protocol_types_t before, after, now; // `after` is the state that the write to undo left.
    json_t *parts;                       // The modify index of each present `%types` key.
    json_t *part_values;                 // The value of each of those keys.
    dt_buffer_t path;                    // Scratch space.
    dt_result_t *result;                 // Of the last request.
    bool is_malformed;
    bool is_trimmed; // The versions no longer have the node that was last asked for.
    int rc;          // The first failure in passing a key on.
} s_merge_t;

static protocol_type_t s_type (const protocol_types_t *types, dt_bytes_t name)
{
    return protocol_types_get (types, name.data, name.bytes);
}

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

static bool s_goes_back_whole (const document_revert_types_t *self, dt_bytes_t prefix)
{
    return prefix.bytes > 0 && s_find (self->changes, dt_bytes (prefix.data, prefix.bytes - 1));
}

static json_t *s_at (const json_t *map, dt_bytes_t name)
{
    return json_object_getn (map, name.bytes ? name.data : "", name.bytes);
}

// Put a value, which is consumed, into the map that `maps` has for a directory.
static void s_set_in (json_t **maps, dt_bytes_t prefix, dt_bytes_t name, json_t *value)
{
    json_t *map = json_incref (s_at (*maps, prefix));
    document_revert_map_set (&map, name, value);
    document_revert_map_set (maps, prefix, map);
}

// Note that a path is written although its directory does not go back as a whole. `is_named` says
// that the user has asked for it, and so must be told if its type cannot be read.
static void s_add_child (document_revert_types_t *self, dt_bytes_t path, bool will_exist,
                         bool is_named)
{
    const dt_bytes_t prefix = document_prefix (path);
    const json_t *known = s_at (self->directories, prefix);
    if (!known || (is_named && json_is_null (known))) {
        document_revert_map_set (&self->directories, prefix,
                                 is_named ? json_false () : json_null ());
    }
    s_set_in (&self->children, prefix, document_segment (path), json_boolean (will_exist));
}

int document_revert_types_note (void *user, const dt_diff_item_t *item)
{
    document_revert_types_t *self = user;
    const dt_bytes_t prefix = document_prefix (item->path);
    const bool is_top = item->path.bytes == self->path.bytes;
    if (!is_top && document_is_types (item->path) &&
        document_revert_lost_is_in (self->lost, prefix)) {
        document_revert_map_set (&self->directories, prefix, json_true ());
        return 0;
    }
    if (self->is_undo && !is_top) {
        const bool is_whole = s_goes_back_whole (self, prefix);
        const bool is_newer = item->has_after && item->after.meta.modify_index > self->index;
        if (document_is_types (item->path) && (!is_whole || is_newer)) {
            document_revert_map_set (&self->directories, prefix, json_true ());
            return 0;
        }
    }
    const bool stays_directory = item->has_before && item->has_after &&
                                 (item->before.flags & item->after.flags & DT_NODE_DIRECTORY);
    const bool is_part = is_top || (self->is_undo && !s_goes_back_whole (self, prefix)) ||
                         document_revert_lost_is_in (self->lost, prefix);
    if (is_part && !stays_directory) {
        s_add_child (self, item->path, item->has_before, true);
    }
    if ((self->is_undo || is_top || self->lost->paths) && !stays_directory) {
        document_revert_map_set (&self->changes, item->path, json_integer (item->kind));
    }
    self->needs_no_type |= is_top && (!item->has_before || item->before.flags & DT_NODE_DIRECTORY);
    return self->each (self->user, item);
}

static dt_bytes_t s_child (s_merge_t *self, dt_bytes_t segment)
{
    dt_buffer_clear (&self->path);
    dt_buffer_append (&self->path, self->prefix.data, self->prefix.bytes);
    dt_buffer_append (&self->path, segment.data, segment.bytes);
    return dt_bytes (self->path.data, self->path.bytes);
}

static dt_bytes_t s_part (s_merge_t *self, size_t part)
{
    return document_types_path (&self->path, self->prefix, part);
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
        if (dt_diff_item_next (&items, &item) && item.path.bytes == path.bytes) {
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

static int s_read (s_merge_t *self, uint64_t index, protocol_types_t *types)
{
    for (size_t part = 0;; part++) {
        dt_node_t node;
        const dt_bytes_t path = s_part (self, part);
        const int code = s_get (self, path, index, &node);
        if (code != DT_SUCCESS) {
            return code == DT_NOT_FOUND ? DT_SUCCESS : code;
        }
        self->is_malformed |= !protocol_types_add_part (types, node.value.data, node.value.bytes);
        if (index == NOW) {
            document_revert_map_set (&self->parts, path,
                                     json_integer ((json_int_t) node.meta.modify_index));
            document_revert_map_set (
                &self->part_values, path,
                json_stringn_nocheck (node.value.bytes ? node.value.data : "", node.value.bytes));
        }
    }
}

// Pass on a `%types` key. An empty value removes it.
static void s_pass (void *user, size_t part, const void *json, size_t bytes)
{
    s_merge_t *self = user;
    dt_diff_item_t item = {.path = s_part (self, part), .has_before = bytes > 0};
    item.before.value = dt_bytes (json, bytes);
    item.after.meta.modify_index = (uint64_t) s_find (self->parts, item.path);
    const json_t *now = json_object_getn (self->part_values, item.path.data, item.path.bytes);
    item.after.value = dt_bytes (json_string_value (now), json_string_length (now));
    item.has_after = item.after.meta.modify_index > 0;
    self->rc = self->rc ? self->rc : self->filter->each (self->filter->user, &item);
}

// Give one name its earlier type, if it takes part in the revert.
static int s_merge_name (s_merge_t *self, dt_bytes_t name)
{
    const document_revert_types_t *filter = self->filter;
    const bool is_key = document_prefix (name).bytes == 0;
    const dt_bytes_t path = is_key ? s_child (self, name) : self->prefix;
    const protocol_type_t before = s_type (&self->before, name);
    const protocol_type_t after = s_type (&self->after, name);
    const protocol_type_t now = s_type (&self->now, name);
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
        return service_refuse_at (filter->caller, SERVICE_IN_THE_WAY, path,
                                  "was changed again; undo the later changes first");
    }
    protocol_types_set (&self->now, name.data, name.bytes, before);
    return 0;
}

static bool s_is_parent (const document_revert_types_t *filter, dt_bytes_t prefix)
{
    const dt_bytes_t parent = document_prefix (filter->path);
    return dtkv_bytes_compare (parent.data, parent.bytes, prefix.data, prefix.bytes) == 0;
}

static int s_merge_listed (s_merge_t *self, const protocol_types_t *types)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < types->count; i++) {
        rc = s_merge_name (self, dt_bytes (protocol_types_name (types, i), types->items[i].bytes));
    }
    return rc;
}

static int s_merge_names (s_merge_t *self)
{
    if (s_is_parent (self->filter, self->prefix)) {
        return s_merge_name (self, document_segment (self->filter->path));
    }
    const dt_bytes_t path = self->filter->path;
    if (!dtkv_path_is_below (self->prefix.data, self->prefix.bytes, path.data, path.bytes)) {
        return 0;
    }
    const int rc = s_merge_listed (self, &self->before);
    return rc ? rc : s_merge_listed (self, &self->now);
}

// The earlier type of a name. If the earlier types could not be read, `moved` has what is known.
static protocol_type_t s_earlier (const s_merge_t *self, dt_bytes_t name, bool is_read)
{
    return is_read ? s_type (&self->before, name)
                   : (protocol_type_t) s_find (s_at (self->filter->moved, self->prefix), name);
}

static void s_restore (s_merge_t *self, dt_bytes_t name, bool is_read)
{
    const protocol_type_t type = s_earlier (self, name, is_read);
    if (is_read || type) {
        protocol_types_set (&self->now, name.data, name.bytes, type);
    }
}

// Restore the kind of a directory that is created on the way, and the types of keys that move back.
static void s_restore_rest (s_merge_t *self, bool is_read)
{
    if (s_at (self->filter->missing, self->prefix)) {
        s_restore (self, LIST, is_read);
    }
    json_t *moved = s_at (self->filter->moved, self->prefix);
    for (void *at = json_object_iter (moved); at; at = json_object_iter_next (moved, at)) {
        if (document_prefix (s_name (at)).bytes == 0) {
            s_restore (self, s_name (at), is_read);
        }
    }
}

// Whether the directory existed at the target index.
static bool s_existed (s_merge_t *self)
{
    json_t *map = s_at (self->filter->children, self->prefix);
    bool existed = self->prefix.bytes == 0;
    for (void *at = json_object_iter (map); at; at = json_object_iter_next (map, at)) {
        existed |= json_is_true (json_object_iter_value (at));
    }
    dt_node_t node;
    return existed || (s_get (self, dt_bytes (self->prefix.data, self->prefix.bytes - 1),
                              self->filter->index - self->filter->is_undo, &node) == DT_SUCCESS &&
                       node.flags & DT_NODE_DIRECTORY);
}

// Merge the types, check the result, and pass it on. `is_read`: the earlier types are known.
static int s_settle (s_merge_t *self, bool is_read)
{
    const document_revert_types_t *filter = self->filter;
    document_revert_directory_t directory = {.prefix = self->prefix,
                                             .children = s_at (filter->children, self->prefix),
                                             .was_list = s_earlier (self, LIST, is_read) != 0,
                                             .is_list = s_type (&self->now, LIST) != 0};
    s_restore_rest (self, is_read);
    int rc = is_read ? s_merge_names (self) : 0;
    if (rc != 0 || (!self->now.has_changed && !directory.children)) {
        return rc;
    }
    directory.will_be_list = s_type (&self->now, LIST) != 0;
    directory.is_known =
        directory.was_list || (is_read && directory.will_be_list && s_existed (self));
    rc = document_revert_lists_check (filter->caller, &directory);
    if (rc == 0 && self->now.has_changed) {
        protocol_types_write (&self->now, SIZE_MAX, true, s_pass, self);
    }
    return rc ? rc : self->rc;
}

static void s_deinit (s_merge_t *self)
{
    protocol_types_deinit (&self->before);
    protocol_types_deinit (&self->after);
    protocol_types_deinit (&self->now);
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

// `need` is the directory's value in the filter's `directories`.
static int s_merge (document_revert_types_t *filter, dt_bytes_t prefix, const json_t *need)
{
    if (document_revert_lost_is_untyped (filter->lost, prefix)) {
        return 0;
    }
    const bool is_needed = json_is_true (need);
    s_merge_t self = {.filter = filter, .prefix = prefix};
    int code = s_read (&self, NOW, &self.now);
    const bool has_present = code == DT_SUCCESS && !self.is_malformed;
    code = code ? code : s_read (&self, filter->index - filter->is_undo, &self.before);
    code = code || !filter->is_undo ? code : s_read (&self, filter->index, &self.after);
    const bool is_read = code == DT_SUCCESS && !self.is_malformed;
    // A directory that is only on the way needs no earlier types, unless it is created.
    const bool is_missed =
        !json_is_null (need) ||
        (s_at (filter->moved, prefix) ? !has_present : s_at (filter->missing, prefix) != NULL);
    int rc = 0;
    if (code && (is_needed || !s_is_out_of_reach (code))) {
        rc = filter->caller->fail (filter->caller, s_part (&self, 0), code, self.result);
    } else if (self.is_malformed && is_needed) {
        rc = service_refuse_at (filter->caller, SERVICE_BAD_TYPES, s_part (&self, 0),
                                "is or was malformed; revert that key by itself");
    } else if (code && self.is_trimmed && s_is_parent (filter, prefix) && !filter->needs_no_type) {
        filter->has_lost_type = true;
    } else if (!is_read && is_missed) {
        service_note_at (filter->caller, s_part (&self, 0),
                         "cannot be read, so any types stay as they are now");
    }
    rc = rc == 0 && has_present ? s_settle (&self, is_read) : rc;
    s_deinit (&self);
    return rc;
}

// Note the types that a move took from `source` to the directory of `target`, and likewise for the
// directories above them. The source may have no versions, so this is all that is sure to be known.
static int s_note_moved (document_revert_types_t *filter, dt_bytes_t source, dt_bytes_t target)
{
    const dt_bytes_t name = document_segment (source);
    int rc = 0;
    for (bool is_first = true; rc == 0 && source.bytes > 0 && target.bytes > 0; is_first = false) {
        const dt_bytes_t prefix = document_prefix (source);
        s_merge_t self = {.filter = filter, .prefix = document_prefix (target)};
        int code = s_read (&self, filter->index - 1, &self.before);
        code = code ? code : s_read (&self, filter->index, &self.after);
        // What the write has added to the target's types came with the key.
        const bool is_read = code == DT_SUCCESS && !self.is_malformed;
        if (is_first) {
            const dt_bytes_t key = document_segment (target);
            s_set_in (&filter->moved, prefix, name,
                      json_integer (
                          is_read && !s_type (&self.before, key) ? s_type (&self.after, key) : 0));
        }
        s_set_in (&filter->moved, prefix, LIST,
                  json_integer (is_read && !self.before.count ? s_type (&self.after, LIST) : 0));
        if (code && !s_is_out_of_reach (code)) {
            rc = filter->caller->fail (filter->caller, s_part (&self, 0), code, self.result);
        }
        source.bytes = prefix.bytes - (prefix.bytes > 0);
        target.bytes = self.prefix.bytes - (self.prefix.bytes > 0);
        s_deinit (&self);
    }
    return rc;
}

int document_revert_types_move_back (document_revert_types_t *self, const dt_diff_item_t *item,
                                     dt_bytes_t target, bool is_outermost)
{
    int rc = 0;
    if (is_outermost && !document_is_types (item->path)) {
        s_add_child (self, item->path, true, false);
        rc = s_note_moved (self, item->path, target);
    }
    return rc ? rc : self->each (self->user, item);
}

// If a directory is gone, writing into it creates it, which is a write into the directory above.
static int s_note_missing (document_revert_types_t *filter, dt_bytes_t prefix)
{
    if (prefix.bytes == 0 || s_goes_back_whole (filter, prefix)) {
        return 0;
    }
    const dt_bytes_t path = dt_bytes (prefix.data, prefix.bytes - 1);
    s_merge_t self = {.filter = filter};
    dt_node_t node;
    const int code = s_get (&self, path, NOW, &node);
    int rc = 0;
    if (code == DT_NOT_FOUND) {
        document_revert_map_set (&filter->missing, prefix, json_true ());
        s_add_child (filter, path, true, false);
    } else if (code != DT_SUCCESS && !s_is_out_of_reach (code)) {
        rc = filter->caller->fail (filter->caller, path, code, self.result);
    }
    s_deinit (&self);
    return rc;
}

// If the path is an ordinary key, its type in the directory above may differ although its value does not.
static int s_note_top (document_revert_types_t *filter)
{
    s_merge_t self = {.filter = filter};
    dt_node_t node;
    const int code = s_get (&self, filter->path, NOW, &node);
    int rc = 0;
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        rc = filter->caller->fail (filter->caller, filter->path, code, self.result);
    } else if (code == DT_SUCCESS && node.flags == 0) {
        document_revert_map_set (&filter->directories, document_prefix (filter->path),
                                 json_false ());
    }
    s_deinit (&self);
    return rc;
}

int document_revert_types_finish (document_revert_types_t *self)
{
    if (self->path.bytes == 0 || document_is_types (self->path)) {
        return 0;
    }
    int rc = s_note_top (self);
    json_t *map = self->children; // It grows at its end meanwhile, so the loop reaches each parent.
    for (void *at = json_object_iter (map); at && !rc; at = json_object_iter_next (map, at)) {
        rc = s_note_missing (self, s_name (at));
    }
    map = self->directories;
    for (void *at = json_object_iter (map); at && !rc; at = json_object_iter_next (map, at)) {
        rc = s_merge (self, s_name (at), json_object_iter_value (at));
    }
    return rc;
}

void document_revert_types_clear (document_revert_types_t *self)
{
    json_decref (self->changes);
    json_decref (self->directories);
    json_decref (self->children);
    json_decref (self->missing);
    json_decref (self->moved);
    self->changes = self->directories = self->children = self->missing = self->moved = NULL;
}
