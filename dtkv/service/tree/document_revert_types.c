// document_revert_types - makes revert treat a key's type as a part of that key, and keep lists whole.
//
// One `%types` key describes a whole directory. If only some keys of the directory go back, it must
// be merged name by name.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/service/config/config_cost.h"
#include "dtkv/service/tree/document_entries.h"
#include "dtkv/service/tree/document_revert_parts.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/protocol_past.h"

#define NOW  UINT64_MAX
#define LIST dt_text (PROTOCOL_TYPES_SELF)

// The types of one directory.
typedef struct {
    document_revert_t *revert;
    dt_bytes_t prefix;
    protocol_types_t before, after, now; // `after` is the state that the writes to undo left.
    json_t *parts;                       // The modify index of each present `%types` key.
    json_t *part_values;                 // The value of each of those keys.
    dt_buffer_t path;                    // Scratch space.
    dt_result_t *result;                 // Of the last request.
    bool is_malformed;
    bool is_reordered; // The whole order of the names goes back.
    bool is_trimmed;   // The versions no longer have the node that was last asked for.
} s_merge_t;

static protocol_traits_t s_traits (const protocol_types_t *types, dt_bytes_t name)
{
    return protocol_types_traits (types, name.data, name.bytes);
}

static bool s_is_list (protocol_traits_t traits)
{
    return protocol_traits_type (traits) == PROTOCOL_TYPE_LIST;
}

static json_int_t s_find (const json_t *map, dt_bytes_t name)
{
    return json_integer_value (document_map_get (map, name));
}

static bool s_goes_back_whole (const document_revert_t *self, dt_bytes_t prefix)
{
    return prefix.bytes > 0 && s_find (self->kinds, document_directory (prefix));
}

// Put a value, which is consumed, into the map that `maps` has for a directory.
static void s_set_in (json_t **maps, dt_bytes_t prefix, dt_bytes_t name, json_t *value)
{
    json_t *map = json_incref (document_map_get (*maps, prefix));
    document_map_set (&map, name, value);
    document_map_set (maps, prefix, map);
}

// Note that a path is written although its directory does not go back as a whole. `is_named` says
// that the user has asked for it, and so must be told if its type cannot be read.
static void s_add_child (document_revert_t *self, dt_bytes_t path, bool will_exist, bool is_named)
{
    const dt_bytes_t prefix = document_prefix (path);
    const json_t *known = document_map_get (self->directories, prefix);
    if (!known || (is_named && json_is_null (known))) {
        document_map_set (&self->directories, prefix, is_named ? json_false () : json_null ());
    }
    s_set_in (&self->children, prefix, document_segment (path), json_boolean (will_exist));
}

void document_revert_types_note (document_revert_t *self, const dt_diff_item_t *item)
{
    const dt_bytes_t prefix = document_prefix (item->path);
    const bool is_top = item->path.bytes == self->options.path.bytes;
    const bool has_lost = document_map_get (self->lost_parents, prefix);
    const bool is_partly_undone = self->options.is_undo && !s_goes_back_whole (self, prefix);
    const bool is_newer = self->options.is_undo && document_revert_undo_is_newer (self, item);
    if (!is_top && document_is_types (item->path) && (has_lost || is_partly_undone || is_newer)) {
        document_map_set (&self->directories, prefix, json_true ());
        return;
    }
    const bool stays_directory = item->has_before && item->has_after &&
                                 (item->before.flags & item->after.flags & DT_NODE_DIRECTORY);
    if ((is_top || is_partly_undone || has_lost) && !stays_directory) {
        s_add_child (self, item->path, item->has_before, true);
    }
    if (!stays_directory) {
        document_map_set (&self->kinds, item->path, json_integer (item->kind));
    }
    self->needs_no_type |= is_top && (!item->has_before || item->before.flags & DT_NODE_DIRECTORY);
    document_revert_add (self, item);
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
    dt_client_t *client = self->revert->caller->client;
    dt_call_options_t options = self->revert->caller->options (self->revert->caller, 0);
    dt_iterator_t items;
    dt_diff_item_t item;
    *node = (dt_node_t){0};
    dt_result_free (&self->result);
    const dt_versions_diff_t since = {.index = document_period_kept (&self->revert->period, index)};
    const int kept = index == NOW || protocol_past_is_marked (index)
                         ? DT_NOT_FOUND
                         : dt_client_versions_diff (client, path, since, &options, &self->result);
    self->is_trimmed = kept == DT_COMPACTED;
    if (kept == DT_SUCCESS && dt_result_diff (self->result, &items, NULL)) {
        if (dt_diff_item_next (&items, &item) && item.path.bytes == path.bytes) {
            *node = item.before;
            return item.has_before ? DT_SUCCESS : DT_NOT_FOUND;
        }
        index = NOW;
    }
    dt_result_free (&self->result);
    options = self->revert->caller->options (self->revert->caller, DT_META);
    const int code = index == NOW ? dt_client_get (client, path, &options, &self->result)
                                  : dt_client_get_at (client, path, index, &options, &self->result);
    self->is_malformed |= code == DT_SUCCESS && !dt_result_node (self->result, node);
    if (code == DT_CLIENT_REQ_ERROR && index != NOW) {
        return DT_COMPACTED; // The index is one of another group.
    }
    return code == DT_PARENT_NOT_DIR ? DT_NOT_FOUND : code;
}

// A caller that counts memory is charged for the tables, and reads a bounded amount into them.
static int s_reserve (const s_merge_t *self, size_t more)
{
    enum { BYTES_MAX = 8 << 20 };
    const document_revert_t *revert = self->revert;
    const size_t bytes =
        self->now.read_bytes + self->before.read_bytes + self->after.read_bytes + more;
    if (revert->caller->reserve && bytes > BYTES_MAX) {
        return DT_TOO_BIG;
    }
    const size_t cost =
        document_entries_cost (revert->seen, revert->seen_bytes) + revert->undo.cost;
    return service_reserve (revert->caller, cost + bytes * CONFIG_COST_TYPES_BYTE) ? DT_BUSY : 0;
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
        const int refusal = s_reserve (self, node.value.bytes);
        if (refusal) {
            return refusal;
        }
        self->is_malformed |= !protocol_types_add_part (types, node.value.data, node.value.bytes);
        if (index == NOW) {
            document_map_set (&self->parts, path,
                              json_integer ((json_int_t) node.meta.modify_index));
            document_map_set (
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
    const json_t *now = document_map_get (self->part_values, item.path);
    item.after.value = dt_bytes (json_string_value (now), json_string_length (now));
    item.has_after = item.after.meta.modify_index > 0;
    document_revert_add (self->revert, &item);
}

// Whether a key has got another value since the writes to undo. Returns a code of the client.
static int s_is_newer (s_merge_t *self, dt_bytes_t path, bool *is_newer)
{
    dt_node_t then, now;
    const int was = s_get (self, path, self->revert->period.to, &then);
    if (was != DT_SUCCESS && was != DT_NOT_FOUND) {
        return was;
    }
    dt_result_t *first = self->result;
    self->result = NULL;
    const int code = s_get (self, path, NOW, &now);
    *is_newer = code == DT_SUCCESS &&
                (was != code || dtkv_bytes_compare (then.value.data, then.value.bytes,
                                                    now.value.data, now.value.bytes) != 0);
    dt_result_free (&first);
    return code;
}

// The mark that makes a name secret, as traits.
static protocol_traits_t s_secret (protocol_traits_t traits)
{
    return traits & protocol_traits (PROTOCOL_TYPE_TEXT, PROTOCOL_MARK_SECRET);
}

// Whether the revert removes the key, or the directory itself, that a name stands for.
static bool s_goes (s_merge_t *self, dt_bytes_t name)
{
    const document_revert_t *revert = self->revert;
    if (document_prefix (name).bytes == 0) {
        return s_find (revert->kinds, s_child (self, name)) == DT_DIFF_CREATED;
    }
    const dt_bytes_t path = document_directory (self->prefix);
    return document_map_get (revert->created, path) ||
           s_find (revert->kinds, path) == DT_DIFF_CHANGED;
}

// Give one name its earlier type, if it takes part in the revert. What is secret stays so.
static int s_merge_name (s_merge_t *self, dt_bytes_t name)
{
    const document_revert_t *revert = self->revert;
    const bool is_key = document_prefix (name).bytes == 0, goes = s_goes (self, name);
    const dt_bytes_t path = is_key ? s_child (self, name) : self->prefix;
    const protocol_traits_t now = s_traits (&self->now, name);
    const protocol_traits_t before = s_traits (&self->before, name) | (goes ? 0 : s_secret (now));
    const protocol_traits_t after = s_traits (&self->after, name) | s_secret (now);
    const json_int_t change = s_find (revert->kinds, path);
    const bool stays =
        is_key ? document_revert_is_lost (revert, path) || document_map_get (revert->skipped, path)
               : !before && document_map_get (revert->lost_parents, path);
    const bool is_retyped = revert->options.is_undo && change && change != DT_DIFF_REMOVED &&
                            protocol_traits_type (now) != protocol_traits_type (after);
    if (stays || (before == now && !is_retyped) ||
        (revert->options.is_undo && before == after && !change)) {
        return 0;
    }
    bool is_newer = false;
    const int code =
        revert->options.is_undo && is_key && !change ? s_is_newer (self, path, &is_newer) : 0;
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        return revert->caller->fail (revert->caller, path, code, self->result);
    }
    if (revert->options.is_undo && ((now != after && change != DT_DIFF_REMOVED) || is_newer)) {
        return service_refuse_at (revert->caller, SERVICE_IN_THE_WAY, path,
                                  "was changed again; undo the later changes first");
    }
    protocol_types_set_traits (&self->now, name.data, name.bytes, before);
    return 0;
}

static bool s_is_in (dt_bytes_t path, dt_bytes_t prefix)
{
    const dt_bytes_t parent = document_prefix (path);
    return dtkv_bytes_compare (parent.data, parent.bytes, prefix.data, prefix.bytes) == 0;
}

// Each name is merged once, although up to three tables list it.
static int s_merge_listed (s_merge_t *self)
{
    const protocol_types_t *tables[] = {&self->before, &self->after, &self->now};
    int rc = 0;
    for (size_t table = 0; table < 3; table++) {
        const protocol_types_t *types = tables[table];
        for (size_t i = 0; rc == 0 && i < types->count; i++) {
            const dt_bytes_t name =
                dt_bytes (protocol_types_name (types, i), types->items[i].bytes);
            const bool is_done =
                (table > 0 && protocol_types_find (tables[0], name.data, name.bytes)) ||
                (table > 1 && protocol_types_find (tables[1], name.data, name.bytes));
            rc = is_done ? 0 : s_merge_name (self, name);
        }
    }
    return rc;
}

// As document_takes_fn: whether a name goes back to its earlier place in the order.
static bool s_takes_place (void *user, dt_bytes_t name)
{
    s_merge_t *self = user;
    const document_revert_t *revert = self->revert;
    const dt_bytes_t path = s_child (self, name);
    if (s_find (revert->kinds, path) == DT_DIFF_CHANGED && !self->is_reordered) {
        return false;
    }
    if (s_find (revert->kinds, path) ||
        document_map_get (document_map_get (revert->moved, self->prefix), name)) {
        return !document_map_get (revert->skipped, path);
    }
    return self->is_reordered && !document_revert_is_lost (revert, path) &&
           (!revert->options.is_undo ||
            protocol_types_rank (&self->before, name.data, name.bytes) ||
            protocol_types_rank (&self->after, name.data, name.bytes));
}

// An undo takes back a new order only if that write made it, and no later one.
static int s_merge_order (s_merge_t *self)
{
    const bool is_undo = self->revert->options.is_undo;
    self->is_reordered = !is_undo || document_types_are_reordered (&self->before, &self->after) ||
                         (self->before.ranked == 0 && self->after.ranked > 0);
    if (is_undo && self->is_reordered && document_types_are_reordered (&self->after, &self->now)) {
        return service_refuse_at (self->revert->caller, SERVICE_IN_THE_WAY,
                                  document_directory (self->prefix),
                                  "was reordered by a later write; undo the later changes first");
    }
    document_types_merge_order (&self->now, &self->before, s_takes_place, self);
    return 0;
}

static int s_merge_names (s_merge_t *self)
{
    if (self->revert->options.path.bytes > 0 &&
        s_is_in (self->revert->options.path, self->prefix)) {
        document_types_merge_order (&self->now, &self->before, s_takes_place, self);
        return s_merge_name (self, document_segment (self->revert->options.path));
    }
    const dt_bytes_t path = self->revert->options.path;
    if (!dtkv_path_is_below (self->prefix.data, self->prefix.bytes, path.data, path.bytes)) {
        return 0;
    }
    const int rc = s_merge_listed (self);
    return rc ? rc : s_merge_order (self);
}

// The earlier type of a name. If the earlier types could not be read, `moved` has what is known.
static protocol_traits_t s_earlier (const s_merge_t *self, dt_bytes_t name, bool is_read)
{
    return is_read ? s_traits (&self->before, name)
                   : (protocol_traits_t) s_find (
                         document_map_get (self->revert->moved, self->prefix), name);
}

static void s_restore (s_merge_t *self, dt_bytes_t name, bool is_read)
{
    const protocol_traits_t type = s_earlier (self, name, is_read);
    if (is_read || type) {
        protocol_types_set_traits (&self->now, name.data, name.bytes,
                                   type | s_secret (s_traits (&self->now, name)));
    }
}

// Restore the kind of a directory that is created on the way, and the types of keys that move back.
static void s_restore_rest (s_merge_t *self, bool is_read)
{
    if (document_map_get (self->revert->missing, self->prefix)) {
        s_restore (self, LIST, is_read);
    }
    json_t *moved = document_map_get (self->revert->moved, self->prefix);
    for (void *at = json_object_iter (moved); at; at = json_object_iter_next (moved, at)) {
        if (document_prefix (document_map_name (at)).bytes == 0) {
            s_restore (self, document_map_name (at), is_read);
        }
    }
}

// Whether the directory existed at the target index.
static bool s_existed (s_merge_t *self)
{
    json_t *map = document_map_get (self->revert->children, self->prefix);
    bool existed = self->prefix.bytes == 0;
    for (void *at = json_object_iter (map); at; at = json_object_iter_next (map, at)) {
        existed |= json_is_true (json_object_iter_value (at));
    }
    dt_node_t node;
    return existed || (s_get (self, document_directory (self->prefix), self->revert->period.from,
                              &node) == DT_SUCCESS &&
                       node.flags & DT_NODE_DIRECTORY);
}

// Merge the types, check the result, and pass it on. `is_read`: the earlier types are known.
static int s_settle (s_merge_t *self, bool is_read)
{
    const document_revert_t *revert = self->revert;
    document_revert_directory_t directory = {
        .prefix = self->prefix,
        .children = document_map_get (revert->children, self->prefix),
        .was_list = s_is_list (s_earlier (self, LIST, is_read)),
        .is_list = s_is_list (s_traits (&self->now, LIST))};
    s_restore_rest (self, is_read);
    int rc = is_read ? s_merge_names (self) : 0;
    if (rc != 0 || (!self->now.has_changed && !directory.children)) {
        return rc;
    }
    directory.will_be_list = s_is_list (s_traits (&self->now, LIST));
    directory.is_known =
        directory.was_list || (is_read && directory.will_be_list && s_existed (self));
    rc = document_revert_lists_check (revert->caller, &directory);
    if (rc == 0 && self->now.has_changed) {
        protocol_types_write (&self->now, SIZE_MAX, true, s_pass, self);
    }
    return rc;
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

// Note the keys that come back into a directory. The node dropped their types when they went. Returns
// false if there are none.
static bool s_note_recreated (document_revert_t *revert, dt_bytes_t prefix)
{
    const size_t count = revert->recreated.count;
    for (size_t i = 0; i < revert->count; i++) {
        const document_revert_change_t *change = &revert->changes[i];
        if (change->earlier.kind == DT_STATE_KEY && change->present.kind != DT_STATE_KEY &&
            !document_is_types (change->path) && s_is_in (change->path, prefix)) {
            document_skipped_add (&revert->recreated, change->path);
        }
    }
    return revert->recreated.count > count;
}

// `need` is the directory's value in the revert's `directories`.
static int s_merge (document_revert_t *revert, dt_bytes_t prefix, const json_t *need)
{
    if (document_map_get (revert->untyped, prefix)) {
        return 0;
    }
    const bool is_needed = json_is_true (need);
    s_merge_t self = {.revert = revert, .prefix = prefix};
    int code = s_read (&self, NOW, &self.now);
    const bool has_present = code == DT_SUCCESS && !self.is_malformed;
    code = code ? code : s_read (&self, revert->period.from, &self.before);
    code = code || !revert->options.is_undo ? code : s_read (&self, revert->period.to, &self.after);
    const bool is_read = code == DT_SUCCESS && !self.is_malformed;
    // A directory that is only on the way needs no earlier types, unless it is created.
    const bool is_missed =
        !json_is_null (need) || (document_map_get (revert->moved, prefix)
                                     ? !has_present
                                     : document_map_get (revert->missing, prefix) != NULL);
    int rc = 0;
    if (code && (is_needed || !s_is_out_of_reach (code))) {
        rc = revert->caller->fail (revert->caller, s_part (&self, 0), code, self.result);
    } else if (self.is_malformed && is_needed) {
        rc = service_refuse_at (revert->caller, SERVICE_BAD_TYPES, s_part (&self, 0),
                                "is or was malformed; revert that key by itself");
    } else if (code && self.is_trimmed && s_is_in (revert->options.path, prefix) &&
               !revert->needs_no_type) {
        revert->has_lost_type = true;
    } else if (!is_read && is_missed && !(code && s_note_recreated (revert, prefix))) {
        service_note_at (revert->caller, s_part (&self, 0),
                         "cannot be read, so any types stay as they are now");
    }
    rc = rc == 0 && has_present ? s_settle (&self, is_read) : rc;
    s_deinit (&self);
    return rc;
}

// Note the types that a move took from `source` to the directory of `target`, and likewise for the
// directories above them. The source may have no versions, so this is all that is sure to be known.
int document_revert_types_move_back (document_revert_t *revert, dt_bytes_t source,
                                     dt_bytes_t target)
{
    s_add_child (revert, source, true, false);
    const dt_bytes_t name = document_segment (source);
    int rc = 0;
    for (bool is_first = true; rc == 0 && source.bytes > 0 && target.bytes > 0; is_first = false) {
        const dt_bytes_t prefix = document_prefix (source);
        s_merge_t self = {.revert = revert, .prefix = document_prefix (target)};
        int code = s_read (&self, revert->period.from, &self.before);
        code = code ? code : s_read (&self, revert->period.to, &self.after);
        // What the write has added to the target's types came with the key.
        const bool is_read = code == DT_SUCCESS && !self.is_malformed;
        if (is_first) {
            const dt_bytes_t key = document_segment (target);
            s_set_in (&revert->moved, prefix, name,
                      json_integer (is_read && !s_traits (&self.before, key)
                                        ? s_traits (&self.after, key)
                                        : 0));
        }
        s_set_in (&revert->moved, prefix, LIST,
                  json_integer (is_read && !self.before.count ? s_traits (&self.after, LIST) : 0));
        if (code && !s_is_out_of_reach (code)) {
            rc = revert->caller->fail (revert->caller, s_part (&self, 0), code, self.result);
        }
        source = document_directory (prefix);
        target = document_directory (self.prefix);
        s_deinit (&self);
    }
    return rc;
}

// If a directory is gone, writing into it creates it, which is a write into the directory above.
static int s_note_missing (document_revert_t *revert, dt_bytes_t prefix)
{
    if (prefix.bytes == 0 || s_goes_back_whole (revert, prefix)) {
        return 0;
    }
    const dt_bytes_t path = document_directory (prefix);
    s_merge_t self = {.revert = revert};
    dt_node_t node;
    const int code = s_get (&self, path, NOW, &node);
    int rc = 0;
    if (code == DT_NOT_FOUND) {
        document_map_set (&revert->missing, prefix, json_true ());
        s_add_child (revert, path, true, false);
    } else if (code == DT_SUCCESS && revert->options.is_undo && !(node.flags & DT_NODE_DIRECTORY)) {
        rc = service_refuse_at (
            revert->caller, SERVICE_IN_THE_WAY, path,
            "is a key now, so nothing was written; undo the later changes first");
    } else if (code != DT_SUCCESS && !s_is_out_of_reach (code)) {
        rc = revert->caller->fail (revert->caller, path, code, self.result);
    }
    s_deinit (&self);
    return rc;
}

// If the path is an ordinary key, its type in the directory above may differ although its value does not.
static int s_note_top (document_revert_t *revert)
{
    s_merge_t self = {.revert = revert};
    dt_node_t node;
    const int code = s_get (&self, revert->options.path, NOW, &node);
    int rc = 0;
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        rc = revert->caller->fail (revert->caller, revert->options.path, code, self.result);
    } else if (code == DT_SUCCESS && node.flags == 0) {
        document_map_set (&revert->directories, document_prefix (revert->options.path),
                          json_false ());
    }
    s_deinit (&self);
    return rc;
}

// As document_takes_fn.
static bool s_is_skipped (void *user, dt_bytes_t name)
{
    s_merge_t *self = user;
    return document_map_get (self->revert->skipped, s_child (self, name));
}

// As protocol_types_part_fn. `user` is the earlier state of the only part.
static void s_replace (void *user, size_t part, const void *json, size_t bytes)
{
    dt_state_t *state = user;
    if (part == 0) {
        free ((void *) state->value.data);
        *state = (dt_state_t){bytes ? DT_STATE_KEY : DT_STATE_ABSENT,
                              dt_bytes (dt_memdup (json, bytes), bytes)};
    }
}

static void s_keep_secrets (s_merge_t *self)
{
    for (size_t i = 0; i < self->now.count; i++) {
        const dt_bytes_t name =
            dt_bytes (protocol_types_name (&self->now, i), self->now.items[i].bytes);
        const protocol_traits_t secret = s_secret (s_traits (&self->now, name));
        if (secret && !s_goes (self, name)) {
            protocol_types_set_traits (&self->before, name.data, name.bytes,
                                       s_traits (&self->before, name) | secret);
        }
    }
}

// Where `%types` goes back whole, keep the secret marks, and the present types of the keys that are
// skipped. Returns false if nothing is left of the change. Types that may need several parts go back as
// they were, and *drops_mark says whether that would lose a secret mark.
static bool s_spare (document_revert_t *revert, document_revert_change_t *change, bool *drops_mark)
{
    const dt_bytes_t now = change->present.value, before = change->earlier.value;
    const bool may_have_secrets = now.bytes > 0 && !document_is_types (revert->options.path) &&
                                  memmem (now.data, now.bytes, "secret", strlen ("secret"));
    if (!document_is_types (change->path) || !(revert->skipped || may_have_secrets)) {
        return true;
    }
    const bool fits = document_segment (change->path).bytes == strlen (PROTOCOL_TYPES_SEGMENT) &&
                      now.bytes + before.bytes <= PROTOCOL_TYPES_PART_BYTES / 2;
    s_merge_t self = {.revert = revert, .prefix = document_prefix (change->path)};
    const bool is_read =
        (change->present.kind == DT_STATE_ABSENT ||
         protocol_types_add_part (&self.now, now.data, now.bytes)) &&
        (change->earlier.kind == DT_STATE_ABSENT ||
         protocol_types_add_part (&self.before, before.data, before.bytes)) &&
        (!fits || document_types_merge (&self.before, &self.now, SIZE_MAX, s_is_skipped, &self));
    if (is_read && may_have_secrets) {
        s_keep_secrets (&self);
    }
    const bool is_edited = is_read && fits && self.before.has_changed;
    *drops_mark = !fits && self.before.has_changed;
    if (is_edited) {
        protocol_types_write (&self.before, SIZE_MAX, true, s_replace, &change->earlier);
    }
    s_deinit (&self);
    const dt_bytes_t after = change->earlier.value;
    return !is_edited || dtkv_bytes_compare (now.data, now.bytes, after.data, after.bytes) != 0;
}

// A directory that an undo removes may have lost all its types since. That is not a conflict.
static void s_note_untyped (document_revert_t *self)
{
    json_t *states = self->undo.states;
    for (void *at = json_object_iter (states); at; at = json_object_iter_next (states, at)) {
        const dt_bytes_t path = document_map_name (at), prefix = document_prefix (path);
        if (document_is_types (path) && json_is_string (json_object_iter_value (at)) &&
            !s_find (self->kinds, path) &&
            s_find (self->kinds, document_directory (prefix)) == DT_DIFF_CREATED) {
            document_map_set (&self->directories, prefix, json_true ());
        }
    }
}

int document_revert_types_finish (document_revert_t *self)
{
    size_t count = 0;
    int rc = 0;
    for (size_t i = 0; i < self->count; i++) {
        bool drops_mark = false;
        const bool stays = s_spare (self, &self->changes[i], &drops_mark);
        if (drops_mark && rc == 0) {
            rc = service_refuse_at (self->caller, SERVICE_TOO_BIG, self->changes[i].path,
                                    "is too large to revert without losing a secret mark; revert "
                                    "the keys one by one, or remove the mark first");
        }
        if (stays) {
            self->changes[count++] = self->changes[i];
        } else {
            document_revert_change_free (&self->changes[i]);
        }
    }
    self->count = count;
    if (rc != 0 || document_is_types (self->options.path)) {
        return rc;
    }
    s_note_untyped (self);
    rc = self->options.path.bytes > 0 ? s_note_top (self) : 0;
    json_t *map = self->children; // It grows at its end meanwhile, so the loop reaches each parent.
    for (void *at = json_object_iter (map); at && !rc; at = json_object_iter_next (map, at)) {
        rc = s_note_missing (self, document_map_name (at));
    }
    map = self->directories;
    for (void *at = json_object_iter (map); at && !rc; at = json_object_iter_next (map, at)) {
        rc = s_merge (self, document_map_name (at), json_object_iter_value (at));
    }
    return rc;
}
