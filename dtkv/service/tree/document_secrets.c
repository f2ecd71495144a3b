#include "dtkv/service/tree/document_secrets.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_diff.h"
#include "dtkv/client/calls/client_past.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/service/config/config_cost.h"
#include "dtkv/service/config/config_repeats.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/protocol_past.h"

#define SELF dt_text (PROTOCOL_TYPES_SELF)

static const char s_mask[] = "(secret)";

void document_secrets_deinit (document_secrets_t *self)
{
    document_lookup_deinit (&self->lookup);
    json_decref (self->marked);
    json_decref (self->places);
    json_decref (self->removed);
    json_decref (self->watched);
    json_decref (self->unmarked);
    json_decref (self->changed);
    json_decref (self->renames);
    dt_buffer_deinit (&self->mark);
    for (size_t i = 0; i < json_object_size (self->scouted); i++) {
        dt_result_free (&self->scouts[i].result);
    }
    free (self->scouts);
    json_decref (self->scouted);
}

// Step from a prefix to that of the directory above. False at the root.
static bool s_ascend (dt_bytes_t *prefix)
{
    const bool has_parent = prefix->bytes > 0;
    *prefix = document_prefix (document_directory (*prefix));
    return has_parent;
}

void document_secrets_want (document_secrets_t *self, dt_bytes_t path)
{
    dt_bytes_t prefix = document_prefix (path);
    do {
        document_lookup_want (&self->lookup, prefix, dt_bytes (NULL, 0));
    } while (s_ascend (&prefix));
}

// `path` is the prefix and the name, or the prefix alone for a directory. `is_gone`: the key that is
// asked about was removed.
static bool s_is_marked (document_secrets_t *self, dt_bytes_t path, bool is_gone)
{
    const dt_bytes_t name = document_segment (path);
    protocol_traits_t traits;
    return !document_lookup_get (&self->lookup, document_prefix (path), name.bytes ? name : SELF,
                                 &traits) ||
           protocol_traits_marks (traits) & PROTOCOL_MARK_SECRET ||
           (document_map_get (self->marked, path) &&
            (is_gone || protocol_past_is_marked (self->since) ||
             (name.bytes == 0 && document_map_get (self->removed, document_directory (path)))));
}

bool document_secrets_covers (document_secrets_t *self, dt_bytes_t path)
{
    document_secrets_want (self, path);
    const bool is_gone = document_map_get (self->removed, path) != NULL;
    while (!self->is_blind && !s_is_marked (self, path, is_gone)) {
        if (document_segment (path).bytes > 0) {
            path = document_prefix (path);
        } else if (!s_ascend (&path)) {
            return false;
        }
    }
    dt_buffer_clear (&self->mark);
    dt_buffer_append (&self->mark, path.data, path.bytes);
    return true;
}

// Add the path with the index of each item between `head` and `tail` to a map. A list may have gaps.
static void s_add_items (document_secrets_t *self, dt_bytes_t head, dt_bytes_t tail, json_t **paths)
{
    service_caller_t *caller = self->lookup.caller;
    const dt_call_options_t options = caller->options (caller, DT_KEYS_ONLY);
    const dt_page_t page = {.items_max = DOCUMENT_SECRETS_ITEMS_MAX + 1}; // With `%types`.
    dt_result_t *result = NULL;
    dt_iterator_t items;
    dt_buffer_t path = {0};
    const int code = dt_client_list (caller->client, document_directory (document_prefix (head)),
                                     &page, &options, &result);
    const bool is_known = code == DT_SUCCESS && dt_result_list (result, &items, NULL, NULL);
    self->is_blind |= service_may_pass (code);
    for (dt_list_item_t item; is_known && dt_list_item_next (&items, &item);) {
        size_t digits;
        const size_t start = config_repeats_index (item.name.data, item.name.bytes, &digits);
        if (digits > 0) {
            dt_buffer_clear (&path);
            dt_buffer_append (&path, head.data, head.bytes);
            dt_buffer_append (&path, (const char *) item.name.data + start, digits);
            dt_buffer_append (&path, tail.data, tail.bytes);
            document_map_set (paths, dt_bytes (path.data, path.bytes), json_true ());
        }
    }
    dt_buffer_deinit (&path);
    dt_result_free (&result);
}

static bool s_is_covered_in_list (document_secrets_t *self, dt_bytes_t head, dt_bytes_t tail)
{
    json_t *paths = NULL;
    s_add_items (self, head, tail, &paths);
    for (void *at = json_object_iter (paths); at; at = json_object_iter_next (paths, at)) {
        document_secrets_want (self, document_map_name (at));
    }
    bool is_secret = self->is_blind;
    for (void *at = json_object_iter (paths); at && !is_secret;
         at = json_object_iter_next (paths, at)) {
        is_secret = document_secrets_covers (self, document_map_name (at));
    }
    json_decref (paths);
    return is_secret;
}

// `item` is the path, or that of a directory above it. If it is an item of a list, cut the path at its index.
static bool s_split (document_secrets_t *self, dt_bytes_t path, dt_bytes_t item, dt_bytes_t *head,
                     dt_bytes_t *tail)
{
    const dt_bytes_t prefix = document_prefix (item), name = document_segment (item);
    size_t digits;
    const size_t start = prefix.bytes + config_repeats_index (name.data, name.bytes, &digits);
    protocol_traits_t traits = 0;
    if (digits == 0) {
        return false;
    }
    (void) document_lookup_get (&self->lookup, prefix, SELF, &traits);
    *head = dt_bytes (path.data, start);
    *tail = dt_bytes ((const char *) path.data + start + digits, path.bytes - start - digits);
    return start > prefix.bytes || protocol_traits_type (traits) == PROTOCOL_TYPE_LIST;
}

static dt_bytes_t s_parent (dt_bytes_t path)
{
    return document_directory (document_prefix (path));
}

bool document_secrets_is_in_list (document_secrets_t *self, dt_bytes_t path)
{
    dt_bytes_t item = path, head, tail;
    while (item.bytes > 0 && !s_split (self, path, item, &head, &tail)) {
        item = s_parent (item);
    }
    return item.bytes > 0;
}

// The outer lists come first, because each of their items has inner lists of its own length.
json_t *document_secrets_places (document_secrets_t *self, dt_bytes_t path)
{
    json_t *places = NULL;
    document_map_set (&places, path, json_true ());
    size_t depth = 0;
    for (dt_bytes_t item = path; item.bytes > 0; item = s_parent (item)) {
        depth++;
    }
    while (depth-- > 0) {
        json_t *outer = json_copy (places);
        for (void *at = json_object_iter (outer);
             at && json_object_size (places) < DOCUMENT_SECRETS_ITEMS_MAX;
             at = json_object_iter_next (outer, at)) {
            dt_bytes_t item = document_map_name (at), head, tail;
            for (size_t i = 0; i < depth; i++) {
                item = s_parent (item);
            }
            if (s_split (self, document_map_name (at), item, &head, &tail)) {
                s_add_items (self, head, tail, &places);
            }
        }
        json_decref (outer);
    }
    return places;
}

static bool s_is_covered_beside (document_secrets_t *self, dt_bytes_t path, dt_bytes_t item)
{
    dt_bytes_t head, tail;
    if (!s_split (self, path, item, &head, &tail)) {
        return false;
    }
    dt_buffer_t buffer = {0};
    dt_buffer_append (&buffer, head.data, head.bytes);
    dt_buffer_append (&buffer, "%", 1);
    dt_buffer_append (&buffer, tail.data, tail.bytes);
    const dt_bytes_t place = dt_bytes (buffer.data, buffer.bytes);
    if (!document_map_get (self->places, place)) {
        const bool is_secret = s_is_covered_in_list (self, head, tail);
        document_map_set (&self->places, place, json_boolean (is_secret));
    }
    const bool is_secret = json_is_true (document_map_get (self->places, place));
    dt_buffer_deinit (&buffer);
    return is_secret;
}

bool document_secrets_has (document_secrets_t *self, dt_bytes_t path)
{
    if (document_is_types (path) || (path.bytes > 0 && *(const char *) path.data == '@')) {
        return false;
    }
    bool is_secret = document_secrets_covers (self, path);
    for (dt_bytes_t item = path; !is_secret && item.bytes > 0; item = s_parent (item)) {
        is_secret = s_is_covered_beside (self, path, item);
    }
    return is_secret;
}

void document_secrets_mask (document_secrets_t *self, dt_bytes_t path, dt_bytes_t *one,
                            dt_bytes_t *other)
{
    if ((one || other) && !self->lookup.caller->reveals &&
        (document_secrets_has (self, path) ||
         document_map_get (self->lookup.denied, document_prefix (path)))) {
        *(one ? one : other) = *(other ? other : one) = dt_text (s_mask);
    }
}

void document_secrets_mask_states (document_secrets_t *self, dt_bytes_t path, dt_state_t *one,
                                   dt_state_t *other)
{
    document_secrets_mask (self, path, one->kind == DT_STATE_KEY ? &one->value : NULL,
                           other->kind == DT_STATE_KEY ? &other->value : NULL);
}

bool document_is_masked (dt_bytes_t value)
{
    return value.data == s_mask;
}

// --- the past ------------------------------------------------------------------------------------

static bool s_affords (document_secrets_t *self, size_t cost)
{
    self->cost += cost;
    self->is_blind |= self->cost > document_retypes_cost_max (self->lookup.caller->room);
    return !self->is_blind;
}

static void s_remember (document_secrets_t *self, json_t **map, dt_bytes_t path)
{
    if (s_affords (self, document_map_get (*map, path) ? 0 : CONFIG_COST_TYPES_NAME + path.bytes)) {
        document_map_set (map, path, json_true ());
    }
}

typedef struct {
    json_t *paths;
    dt_bytes_t prefix;
    dt_buffer_t path; // Scratch space.
} s_part_t;

static void s_add_mark (void *user, protocol_type_t member, const void *name, size_t bytes)
{
    s_part_t *self = user;
    if (protocol_type_mark (member) == PROTOCOL_MARK_SECRET) {
        const dt_bytes_t path =
            document_types_subject (&self->path, self->prefix, dt_bytes (name, bytes));
        document_map_set (&self->paths, path.bytes > self->prefix.bytes ? path : self->prefix,
                          json_true ());
    }
}

// The paths that a value of a `%types` key marks, as a map that the caller frees.
static json_t *s_marks_of (dt_bytes_t path, dt_bytes_t value)
{
    s_part_t part = {.prefix = document_prefix (path)};
    if (value.bytes > 0) {
        (void) protocol_types_read (value.data, value.bytes, s_add_mark, &part);
    }
    dt_buffer_deinit (&part.path);
    return part.paths;
}

// The name in `unmarked` for a path and the present write.
static dt_bytes_t s_in_write (const document_secrets_t *self, dt_bytes_t path, dt_buffer_t *name)
{
    dt_buffer_clear (name);
    dt_buffer_append (name, &self->index, sizeof self->index);
    dt_buffer_append (name, path.data, path.bytes);
    return dt_bytes (name->data, name->bytes);
}

static void s_note_part (document_secrets_t *self, dt_bytes_t path, dt_bytes_t before,
                         dt_bytes_t after)
{
    json_t *had = s_marks_of (path, before), *has = had ? s_marks_of (path, after) : NULL;
    dt_buffer_t name = {0};
    for (void *at = json_object_iter (had); at; at = json_object_iter_next (had, at)) {
        s_remember (self, &self->marked, document_map_name (at));
        if (!document_map_get (has, document_map_name (at))) {
            s_remember (self, &self->unmarked, s_in_write (self, document_map_name (at), &name));
        }
    }
    dt_buffer_deinit (&name);
    json_decref (had);
    json_decref (has);
}

// Whether a map has a path, or a directory above it. The first `skipped` bytes are not a part of the path.
static bool s_has_above (const json_t *map, dt_bytes_t name, size_t skipped)
{
    for (size_t bytes = skipped + 1; bytes < name.bytes; bytes++) {
        if (((const char *) name.data)[bytes - 1] == '.' &&
            document_map_get (map, dt_bytes (name.data, bytes))) {
            return true;
        }
    }
    return document_map_get (map, name) != NULL;
}

// A key that has lost its mark and its value in one write was replaced, which counts as a removal.
static void s_end_write (document_secrets_t *self)
{
    dt_buffer_t name = {0};
    json_t *changed = self->changed;
    for (void *at = json_object_iter (changed); at; at = json_object_iter_next (changed, at)) {
        if (s_has_above (self->unmarked, s_in_write (self, document_map_name (at), &name),
                         sizeof self->index)) {
            s_remember (self, &self->removed, document_map_name (at));
        }
    }
    json_decref (changed); // Clearing it would visit all its buckets again at each call.
    self->changed = NULL;
    dt_buffer_deinit (&name);
}

void document_secrets_assume (document_secrets_t *self, dt_bytes_t path, bool is_certain)
{
    if (!self->is_blind && !json_is_true (document_map_get (self->marked, path))) {
        s_remember (self, &self->marked, path);
        document_map_set (&self->marked, path, json_boolean (is_certain));
    }
    s_remember (self, &self->removed, path);
}

bool document_secrets_is_certain (const document_secrets_t *self)
{
    const dt_bytes_t mark = dt_bytes (self->mark.data, self->mark.bytes);
    return !self->is_blind && !json_is_false (document_map_get (self->marked, mark));
}

// Note the marks that the `%types` keys of a directory had at an index. False if they are not known.
static bool s_note_parts_at (document_secrets_t *self, dt_bytes_t prefix, uint64_t index)
{
    service_caller_t *caller = self->lookup.caller;
    dt_buffer_t buffer = {0};
    int code = DT_SUCCESS;
    for (size_t part = 0; code == DT_SUCCESS; part++) {
        const dt_call_options_t options = caller->options (caller, 0);
        const dt_bytes_t path = document_types_path (&buffer, prefix, part);
        dt_result_t *result = NULL;
        dt_node_t node;
        code = dt_client_get_at (caller->client, path, index, &options, &result);
        if (code == DT_SUCCESS && dt_result_node (result, &node)) {
            s_note_part (self, path, node.value, node.value);
        }
        dt_result_free (&result);
    }
    self->is_blind |= service_may_pass (code);
    dt_buffer_deinit (&buffer);
    return code == DT_NOT_FOUND;
}

void document_secrets_recall_at (document_secrets_t *self, dt_bytes_t path, uint64_t index)
{
    dt_bytes_t prefix = document_prefix (path);
    s_remember (self, &self->removed, path);
    // A prefix among the removed paths says that its directory has been read.
    for (bool more = true; more && !document_map_get (self->removed, prefix);
         more = s_ascend (&prefix)) {
        (void) s_note_parts_at (self, prefix, index);
        s_remember (self, &self->removed, prefix);
    }
}

// The marks above the top of a subtree that keeps versions are only in the history.
static void s_note_removed_top (document_secrets_t *self, const dt_version_t *version)
{
    const bool are_kept_beside = self->scouts[0].is_kept;
    document_secrets_recall_at (self, self->top, version->index - 1);
    if (version->before.kind == DT_STATE_KEY && !are_kept_beside &&
        !s_note_parts_at (self, document_prefix (self->top), version->index - 1)) {
        document_secrets_assume (self, self->top, false);
    }
}

// The newest write comes first, so all that has become of a moved key is known by now.
static void s_note_rename (document_secrets_t *self, const dt_version_t *version)
{
    if (document_secrets_has (self, version->path)) {
        document_secrets_assume (self, version->moved_from, document_secrets_is_certain (self));
    } else if (!s_has_above (self->marked, version->path, 0) &&
               document_secrets_has (self, version->moved_from)) {
        document_secrets_assume (self, version->path, false); // The node has not carried the mark.
    }
}

static bool s_note_version (void *user, const dt_version_t *version)
{
    document_secrets_t *self = user;
    if (version->index != self->index) {
        s_end_write (self);
        self->index = version->index;
    }
    if (document_is_types (version->path)) {
        s_note_part (self, version->path, version->before.value, version->after.value);
    } else if (version->after.kind != version->before.kind &&
               version->before.kind != DT_STATE_ABSENT) {
        s_remember (self, &self->removed, version->path);
        if (version->after.kind == DT_STATE_ABSENT && version->path.bytes == self->top.bytes) {
            s_note_removed_top (self, version);
        }
    } else if (version->before.kind == DT_STATE_KEY) {
        document_map_set (&self->changed, version->path, json_true ());
    }
    if (version->moved_from.bytes > 0) {
        s_note_rename (self, version);
    }
    return !self->is_blind;
}

void document_secrets_recall_event (document_secrets_t *self, dt_iterator_t changes)
{
    const dt_bytes_t none = {0};
    for (dt_watch_change_t change; dt_watch_change_next (&changes, &change);) {
        if (document_is_types (change.path)) {
            s_note_part (self, change.path, change.has_previous ? change.previous.value : none,
                         change.has_node ? change.node.value : none);
        } else if (change.removed) {
            s_remember (self, &self->removed, change.path);
        } else if (change.has_previous) {
            document_map_set (&self->changed, change.path, json_true ());
        }
    }
    s_end_write (self);
}

// Read the node's history from *after to `until`. True if it begins later, at the new *after.
static bool s_watch (document_secrets_t *self, dt_bytes_t path, uint32_t filters, uint64_t *after,
                     uint64_t until)
{
    service_caller_t *caller = self->lookup.caller;
    const dt_watch_options_t options = {.path = path,
                                        .resume = true,
                                        .after_index = *after,
                                        .filters = DT_WATCH_PREVIOUS | filters,
                                        .progress = true,
                                        .group = caller->group};
    dt_watch_t *watch = NULL;
    dt_watch_event_t event = {0};
    int code = dt_watch_new (&watch, caller->client, &options);
    for (bool more = code == DT_SUCCESS; more;) {
        code = dt_watch_next (watch, caller->timeout_ms, &event);
        const bool tells = event.kind == DT_WATCH_CHANGES || event.kind == DT_WATCH_PROGRESS;
        if (code == DT_SUCCESS && event.kind == DT_WATCH_READY) {
            dt_watch_ask (watch);
        } else if (code == DT_SUCCESS && event.kind == DT_WATCH_CHANGES) {
            self->index = event.index;
            document_secrets_recall_event (self, event.changes);
        }
        more = code == DT_SUCCESS && (tells ? event.index < until : event.kind == DT_WATCH_READY);
    }
    dt_watch_destroy (&watch);
    self->is_blind |= code == DT_TIMEOUT;
    const bool begins_later =
        code == DT_SUCCESS && event.kind == DT_WATCH_GAP && event.oldest_index > *after;
    self->is_divided |= code == DT_SUCCESS && event.kind == DT_WATCH_GAP && !begins_later;
    *after = event.oldest_index;
    return begins_later;
}

typedef struct {
    int code;
    uint32_t flags; // Of the node, if it exists.
    uint32_t group; // That has the path.
    uint64_t index; // The present one of that group.
    size_t bytes;   // Of its value.
} s_found_t;

static s_found_t s_find (service_caller_t *caller, dt_bytes_t path)
{
    const dt_call_options_t options = caller->options (caller, 0);
    dt_result_t *result = NULL;
    dt_node_t node = {0};
    s_found_t found = {.code = dt_client_get (caller->client, path, &options, &result)};
    found.flags = found.code == DT_SUCCESS && dt_result_node (result, &node) ? node.flags : 0;
    found.bytes = node.value.bytes;
    found.group = result ? result->group : 0;
    found.index = result ? result->index : 0;
    dt_result_free (&result);
    return found;
}

static void s_read_history (document_secrets_t *self, dt_bytes_t path, uint32_t filters,
                            uint64_t after, uint64_t until)
{
    enum { WATCHES_MAX = 3 };
    for (int i = 0;
         i < WATCHES_MAX && after < until && s_watch (self, path, filters, &after, until);) {
        i++;
    }
}

typedef struct {
    document_secrets_t *secrets;
    bool has_reply;
    bool is_malformed;
} s_asking_t;

static void s_take_rename (document_secrets_t *self, const dt_diff_item_t *item)
{
    const dt_bytes_t to = item->before.value;
    if (s_affords (self, 3 * (size_t) CONFIG_COST_TYPES_NAME + item->path.bytes + to.bytes)) {
        json_t *sources = json_incref (document_map_get (self->renames, to));
        document_map_set (&sources, item->path, json_boolean (item->has_after));
        document_map_set (&self->renames, to, sources);
    }
}

static void s_take_marks (void *user, const dt_result_t *reply)
{
    s_asking_t *self = user;
    dt_iterator_t items = {0};
    self->has_reply = true;
    self->is_malformed |= !dt_result_diff (reply, &items, NULL);
    for (dt_diff_item_t item; !self->is_malformed && dt_diff_item_next (&items, &item);) {
        if (document_is_types (item.path)) {
            s_note_part (self->secrets, item.path, item.before.value, item.before.value);
        } else if (!(item.before.flags & DT_NODE_DIRECTORY)) {
            s_take_rename (self->secrets, &item);
        }
    }
    self->is_malformed |= items.malformed;
}

static uint64_t s_no_margin (void *user, uint32_t first_group, uint32_t group)
{
    (void) user, (void) first_group, (void) group;
    return 0;
}

// What was removed from a subtree whose marks are not known counts as secret.
static void s_leave_out (void *user, dt_bytes_t path, int code, dt_bytes_t why)
{
    (void) code, (void) why;
    const s_asking_t *self = user;
    dt_buffer_t buffer = {0};
    s_remember (self->secrets, &self->secrets->marked, document_own_prefix (&buffer, path));
    dt_buffer_deinit (&buffer);
}

// Note all marks since an index, and if that is marked also the renames. Unlike a watch, this reaches the
// groups that no longer have the path. False if they are not known.
static bool s_ask_for_marks (document_secrets_t *self, dt_bytes_t path, uint64_t since)
{
    service_caller_t *caller = self->lookup.caller;
    s_asking_t asking = {.secrets = self};
    const client_diff_hooks_t hooks = {s_no_margin, s_leave_out, &asking,
                                       .take_reply = s_take_marks};
    dt_diff_range_t range = {.from_index = since};
    dt_result_t *result = NULL;
    bool is_known;
    do {
        const dt_call_options_t options = caller->options (caller, DT_PREVIOUS | DT_NO_VALUES);
        dt_result_t *previous = result;
        dt_iterator_t items;
        is_known = client_diff (caller->client, path, &range, &options, &hooks, &result) == 0 &&
                   dt_result_diff (result, &items, &range.after) && asking.has_reply &&
                   !asking.is_malformed;
        dt_result_free (&previous);
    } while (is_known && range.after.bytes > 0);
    dt_result_free (&result);
    return is_known;
}

// For a key whose removal neither the kept versions nor a watch have shown.
static void s_note_unseen_removal (document_secrets_t *self, dt_bytes_t path)
{
    for (size_t i = 0; !self->has_asked && i < json_object_size (self->scouted); i++) {
        const dt_bytes_t asked = self->scouts[i].path;
        const bool is_types = document_is_types (asked);
        const bool is_needed =
            !is_types || document_prefix (asked).bytes == document_prefix (path).bytes;
        if (is_types || asked.bytes == self->top.bytes) {
            self->lacks_marks |= !s_ask_for_marks (self, asked, self->since) && is_needed;
        }
    }
    self->has_asked = true;
    s_remember (self, &self->removed, path);
    if (self->lacks_marks) {
        document_secrets_assume (self, path, false);
    }
}

bool document_secrets_is_kept (const document_secrets_t *self)
{
    return self->scouts[json_object_size (self->scouted) - 1].is_kept;
}

// A watch over several groups does not say when it has reached the present in the mounted ones.
void document_secrets_recall_key (document_secrets_t *self, dt_bytes_t path, bool is_gone)
{
    if (!self->scouts || document_is_types (path) || protocol_past_is_marked (self->since) ||
        (document_secrets_is_kept (self) && (!is_gone || document_map_get (self->removed, path)))) {
        return;
    }
    enum { DIRECTORIES_MAX = 1000 };
    if (!document_map_get (self->watched, s_parent (path)) &&
        json_object_size (self->watched) < DIRECTORIES_MAX) {
        document_map_set (&self->watched, s_parent (path), json_true ());
        const s_found_t found = s_find (self->lookup.caller, s_parent (path));
        if (self->is_divided || found.group != self->group || document_secrets_is_kept (self)) {
            s_read_history (self, s_parent (path), DT_WATCH_MOVES, 0, found.index);
        }
    }
    for (dt_bytes_t above = s_parent (path); above.bytes > 0; above = s_parent (above)) {
        is_gone |= document_map_get (self->removed, above) != NULL; // It may have come again.
    }
    if (is_gone && !document_map_get (self->removed, path)) {
        s_note_unseen_removal (self, path);
    }
}

// A short part is the last one. After a long one, there may have been another.
static void s_scout_parts (document_secrets_t *self, dt_bytes_t prefix)
{
    enum { LONG_BYTES = 512 };
    dt_buffer_t buffer = {0};
    s_found_t found = {.bytes = LONG_BYTES};
    for (size_t part = 0; found.bytes >= LONG_BYTES || found.bytes == strlen ("{}"); part++) {
        const dt_bytes_t path = document_types_path (&buffer, prefix, part);
        found = s_find (self->lookup.caller, path);
        if (found.code != DT_DENIED) {
            document_map_set (&self->scouted, path, json_boolean (found.group == self->group));
        }
    }
    dt_buffer_deinit (&buffer);
}

// The scouts read the `%types` keys beside and above the view, the nearest directory above it if it no
// longer exists, and then the view itself.
static void s_begin (document_secrets_t *self)
{
    service_caller_t *caller = self->lookup.caller;
    s_found_t found = s_find (caller, self->top);
    self->group = found.group;
    self->is_key = !(found.flags & DT_NODE_DIRECTORY);
    dt_bytes_t prefix = document_prefix (self->top);
    for (bool more = prefix.bytes > 0 || self->is_key; more;
         more = s_ascend (&prefix) && prefix.bytes > 0) {
        s_scout_parts (self, prefix);
    }
    dt_bytes_t nearest = self->top;
    while (found.code == DT_NOT_FOUND && nearest.bytes > 0) {
        nearest = s_parent (nearest);
        found = s_find (caller, nearest);
    }
    document_map_set (&self->scouted, nearest, json_true ());
    document_map_set (&self->scouted, self->top, json_true ());
    json_t *paths = self->scouted;
    document_log_t *scout = self->scouts = dt_zalloc (json_object_size (paths), sizeof *scout);
    for (void *at = json_object_iter (paths); at; at = json_object_iter_next (paths, at)) {
        *scout++ = (document_log_t){caller,
                                    document_map_name (at),
                                    s_note_version,
                                    self,
                                    .is_silent = true,
                                    .stamp = UINT64_MAX,
                                    .has_more = true};
    }
}

// The retained past has no watches, but knows every mark that has been there since. An index cannot be
// placed in a group above that of the view, so of those only the present marks count then.
static void s_ask_retained_past (document_secrets_t *self)
{
    for (size_t i = 0; i < json_object_size (self->scouted); i++) {
        const dt_bytes_t path = self->scouts[i].path;
        const bool is_placed = protocol_past_time_ms (self->since) != 0 ||
                               json_is_true (document_map_get (self->scouted, path));
        if (is_placed && (document_is_types (path) || path.bytes == self->top.bytes)) {
            self->is_blind |= !s_ask_for_marks (self, path, self->since);
        }
    }
    self->has_asked = true;
}

// A view from a plain index has only what the history has, so that limits what a replay may be needed for.
static void s_ask_for_renames (document_secrets_t *self)
{
    service_caller_t *caller = self->lookup.caller;
    const dt_call_options_t options = caller->options (caller, DT_NO_VALUES);
    if (self->since != 0 && !document_secrets_is_kept (self) &&
        dt_client_get_at (caller->client, self->top, self->since, &options, NULL) != DT_COMPACTED) {
        (void) s_ask_for_marks (self, self->top, client_past_mark (self->since));
    }
}

static void s_scout (document_secrets_t *self, uint64_t since, bool is_first)
{
    const size_t count = json_object_size (self->scouted);
    for (document_log_t *scout = self->scouts; scout < self->scouts + count; scout++) {
        // A key's page may reach far back, and the marks beside it must be known by then.
        const bool is_beside =
            document_is_types (scout->path) && self->is_key &&
            document_prefix (scout->path).bytes == document_prefix (self->top).bytes;
        const uint64_t until = is_beside ? 0 : since;
        while (scout->has_more && scout->stamp >= until) {
            self->is_blind |= service_may_pass (document_log_page (scout));
        }
        s_end_write (self);
    }
    for (size_t i = 0; i < count && !document_secrets_is_kept (self) && is_first; i++) {
        const dt_bytes_t path = self->scouts[i].path;
        if (json_is_true (document_map_get (self->scouted, path))) {
            s_read_history (self, path, 0, since, s_find (self->lookup.caller, path).index);
        }
    }
    if (is_first) {
        s_ask_for_renames (self);
    }
}

void document_secrets_recall (document_secrets_t *self, uint64_t since)
{
    if (self->lookup.caller->reveals) {
        return;
    }
    const bool is_first = !self->scouts;
    if (is_first) {
        s_begin (self);
        self->since = since;
    }
    if (!protocol_past_is_marked (self->since)) {
        if (is_first) {
            document_secrets_follow_departures (self);
        }
        s_scout (self, since, is_first);
    } else if (is_first) {
        s_ask_retained_past (self);
    }
    if (is_first) {
        document_secrets_follow_renames (self);
    }
}

bool document_secrets_had (document_secrets_t *self, dt_bytes_t path, uint64_t index)
{
    service_caller_t *caller = self->lookup.caller;
    const bool is_secret = document_secrets_has (self, path);
    if (is_secret || document_is_types (path) || document_exists_since (caller, path, index)) {
        return is_secret;
    }
    const dt_call_options_t options = caller->options (caller, 0);
    dt_result_t *result = NULL;
    const int code = dt_client_get_at (caller->client, path, index, &options, &result);
    document_secrets_t past = {.lookup.caller = caller, .top = path};
    past.is_blind = code == DT_COMPACTED;
    if (!past.is_blind) {
        document_secrets_recall_at (&past, path, index);
        document_secrets_recall (&past, index);
    }
    if (past.is_divided) {
        s_note_unseen_removal (&past, path);
    }
    const bool was_secret = document_secrets_has (&past, path);
    document_secrets_deinit (&past);
    dt_result_free (&result);
    return was_secret;
}
