#include "dtkv/console/api/console_retype.h"

#include <stdlib.h>

#include "dtkv/console/api/console_rewrite.h"

enum { PARTS_MAX = 32 }; // Of 256 KiB each: as much as one request can write.

// One `%types` key.
typedef struct {
    uint64_t index;  // Its modify index, or 0 if it does not exist.
    json_t *lists;   // Owned. For each type, the names that have it.
    bool is_changed; // The lists differ from the stored ones.
} s_part_t;

// The `%types` keys of the directory that holds a key.
typedef struct {
    dt_bytes_t prefix;         // The directory's path with a final dot; empty for the root.
    s_part_t parts[PARTS_MAX]; // The last one that is used does not exist.
    size_t count;              // 0 if the caller may not read them.
} s_types_t;

static dt_bytes_t s_prefix (dt_bytes_t path)
{
    const char *dot = memrchr (path.data, '.', path.bytes);
    return dt_bytes (path.data, dot ? (size_t) (dot + 1 - (const char *) path.data) : 0);
}

// Returns NULL unless the name is text. Only such a name can be listed.
static json_t *s_name (dt_bytes_t path)
{
    const size_t skipped = s_prefix (path).bytes;
    return json_stringn ((const char *) path.data + skipped, path.bytes - skipped);
}

static dt_bytes_t s_part_path (const s_types_t *self, size_t part, dt_buffer_t *path)
{
    dt_buffer_clear (path);
    dt_buffer_append (path, self->prefix.data, self->prefix.bytes);
    dt_buffer_printf (path, "%%types");
    if (part > 0) {
        dt_buffer_printf (path, "%zu", part + 1);
    }
    return dt_bytes (path->data, path->bytes);
}

// Sets *is_last if no further part follows.
static bool s_load_part (s_types_t *self, console_call_t *call, dt_bytes_t path, bool *is_last)
{
    console_found_t found;
    const int code = console_find (call, path, &found);
    const uint64_t index = found.node.meta.modify_index;
    bool is_valid = code == DT_SUCCESS || code == DT_DENIED;
    *is_last = index == 0;
    if (code == DT_SUCCESS) {
        const dt_bytes_t text = found.node.value;
        json_t *lists =
            index ? json_loadb (text.data, text.bytes, JSON_ALLOW_NUL, NULL) : json_object ();
        self->parts[self->count++] = (s_part_t){.index = index, .lists = lists};
        is_valid = json_is_object (lists) && (*is_last || self->count < PARTS_MAX);
        if (!is_valid) {
            console_refuse (call, 409, DT_INVALID_VALUE,
                            "the key %.*s is malformed, or has too many parts; repair or delete it",
                            (int) path.bytes, (const char *) path.data);
        }
    } else if (!is_valid) {
        console_fail (call, code, found.result);
    }
    dt_result_free (&found.result);
    return is_valid;
}

static bool s_load (s_types_t *self, console_call_t *call)
{
    dt_buffer_t path = {0};
    bool is_valid = true;
    for (bool is_last = false; is_valid && !is_last;) {
        is_valid = s_load_part (self, call, s_part_path (self, self->count, &path), &is_last);
    }
    dt_buffer_deinit (&path);
    return is_valid;
}

// The type of a name as a new JSON string, or NULL if it is text. `removes` makes it text.
static json_t *s_find (s_types_t *self, const json_t *name, bool removes)
{
    for (s_part_t *part = self->parts; part < self->parts + self->count; part++) {
        for (void *at = json_object_iter (part->lists); at;
             at = json_object_iter_next (part->lists, at)) {
            json_t *names = json_object_iter_value (at);
            size_t i = 0;
            while (i < json_array_size (names) && !json_equal (json_array_get (names, i), name)) {
                i++;
            }
            if (i == json_array_size (names)) {
                continue;
            }
            json_t *type = json_string (json_object_iter_key (at));
            part->is_changed |= removes;
            if (removes && json_array_remove (names, i) == 0 && json_array_size (names) == 0) {
                json_object_del (part->lists, json_string_value (type));
            }
            return type;
        }
    }
    return NULL;
}

// The names stay sorted, as `dtctl apply` writes them.
static void s_add (s_part_t *part, const char *type, json_t *name)
{
    if (!json_is_array (json_object_get (part->lists, type))) {
        json_object_set_new (part->lists, type, json_array ());
    }
    json_t *names = json_object_get (part->lists, type);
    size_t i = 0;
    while (json_is_string (json_array_get (names, i)) &&
           strcmp (json_string_value (json_array_get (names, i)), json_string_value (name)) < 0) {
        i++;
    }
    json_array_insert (names, i, name);
    part->is_changed = true;
}

static void s_store (const s_types_t *self, dt_txn_t *txn)
{
    dt_buffer_t buffer = {0};
    for (size_t i = 0; i < self->count; i++) {
        const s_part_t *part = &self->parts[i];
        const dt_bytes_t path = s_part_path (self, i, &buffer);
        console_expect (txn, path, part->index);
        if (part->is_changed && json_object_size (part->lists) == 0 && i + 2 == self->count) {
            dt_txn_remove (txn, path, 0); // Removing an earlier part would leave a gap.
        } else if (part->is_changed) {
            char *text = json_dumps (part->lists, JSON_COMPACT);
            dt_txn_put (txn, path, dt_text (text), 0);
            free (text);
        }
    }
    dt_buffer_deinit (&buffer);
}

static void s_deinit (s_types_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        json_decref (self->parts[i].lists);
    }
}

bool console_retype (console_call_t *call, dt_bytes_t to, bool moves, dt_txn_t *txn)
{
    const dt_bytes_t from = console_call_path (call);
    s_types_t source = {.prefix = s_prefix (from)}, other = {.prefix = s_prefix (to)};
    const bool is_same = source.prefix.bytes == other.prefix.bytes &&
                         memcmp (from.data, to.data, source.prefix.bytes) == 0;
    s_types_t *target = is_same ? &source : &other;
    const bool is_valid = s_load (&source, call) && (is_same || s_load (&other, call));
    if (is_valid) {
        json_t *old_name = s_name (from), *new_name = s_name (to);
        json_t *type = s_find (&source, old_name, moves);
        json_decref (s_find (target, new_name, true)); // A deleted key may have left its type.
        if (type && new_name && target->count > 0) {
            s_add (&target->parts[0], json_string_value (type), new_name);
        }
        s_store (target, txn);
        if (moves && !is_same) { // The source of a copy may be in another group.
            s_store (&source, txn);
        }
        json_decref (type);
        json_decref (old_name);
        json_decref (new_name);
    }
    s_deinit (&source);
    s_deinit (&other);
    return is_valid;
}
