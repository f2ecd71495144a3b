// From keys to a document. The keys are first collected in a tree whose names are the stored
// segments, because a `%types` key may arrive after the keys that it describes.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/service/config/config_keys.h"
#include "dtkv/service/config/config_private.h"
#include "transport/protocol/protocol_name.h"
#include "transport/protocol/protocol_scalar.h"

struct config_builder {
    config_value_t *stored; // the collected keys
    dt_buffer_t scratch;
    int rc; // the first failure, which `error` explains
    config_error_t error;
};

config_builder_t *config_builder_new (void)
{
    config_builder_t *self = dt_zalloc (1, sizeof *self);
    self->stored = config_value_new (CONFIG_MAP, NULL, 0);
    return self;
}

static int s_add (config_builder_t *self, const config_key_t *key)
{
    config_value_t *value = self->stored;
    int shown = config_shown (key->path_bytes);
    for (size_t at = 0, depth = 1; at < key->path_bytes; depth++) {
        const char *segment = key->path + at;
        const char *dot = memchr (segment, '.', key->path_bytes - at);
        size_t bytes = dot ? (size_t) (dot - segment) : key->path_bytes - at;
        bool is_map = dot || key->is_directory;
        if (depth > CONFIG_DEPTH_MAX && (is_map || !protocol_types_is_segment (segment, bytes))) {
            return CONFIG_REFUSE (&self->error, NULL, "%.*s: nested more than %d levels deep",
                                  shown, key->path, CONFIG_DEPTH_MAX);
        }
        config_value_t *child = config_value_find (value, segment, bytes);
        if (value->type != CONFIG_MAP || (child && (!is_map || child->type != CONFIG_MAP))) {
            return CONFIG_REFUSE (&self->error, NULL, "%.*s: conflicts with another key", shown,
                                  key->path);
        }
        if (!child) {
            child = is_map ? config_value_new (CONFIG_MAP, NULL, 0)
                           : config_value_new (CONFIG_TEXT, key->value, key->value_bytes);
            config_value_put (value, segment, bytes, child);
        }
        value = child;
        at += bytes + 1;
    }
    return 0;
}

void config_builder_add (config_builder_t *self, const config_key_t *key)
{
    if (key->path_bytes == 0 && !key->is_directory) {
        config_value_destroy (&self->stored);
        self->stored = config_value_new (CONFIG_TEXT, key->value, key->value_bytes);
    } else if (self->rc == 0) {
        self->rc = s_add (self, key);
    }
}

typedef struct {
    const config_value_t *stored;
    bool is_list;
    uint8_t marks;   // of the directory itself
    uint32_t placed; // how many keys the order has listed
} s_directory_t;

static void s_apply_type (void *user, protocol_type_t type, const void *name, size_t bytes)
{
    s_directory_t *directory = user;
    config_value_t *key = config_value_find (directory->stored, name, bytes);
    directory->is_list |= type == PROTOCOL_TYPE_LIST;
    if (key && type == PROTOCOL_TYPE_ORDER && !key->is_placed) {
        key->is_placed = true;
        key->line = ++directory->placed; // Collected keys have no other use for it.
    } else if (key) {
        key->marks |= (uint8_t) protocol_type_mark (type);
    } else if (bytes == 1 && memcmp (name, PROTOCOL_TYPES_SELF, 1) == 0) {
        directory->marks |= (uint8_t) protocol_type_mark (type);
    }
    if (key && protocol_scalar_read (type, key->text, key->bytes).data) {
        key->type = (config_type_t) type;
    }
}

static int s_apply_types (config_builder_t *self, const config_value_t *key,
                          const config_value_t *value, s_directory_t *directory)
{
    if (protocol_types_read (key->text, key->bytes, s_apply_type, directory)) {
        return 0;
    }
    dt_buffer_clear (&self->scratch);
    config_value_path (value, &self->scratch);
    config_span_t path = config_span (&self->scratch);
    return CONFIG_REFUSE (&self->error, NULL,
                          "%.*s%s%s is malformed: expected a JSON object such as "
                          "{\"number\":[\"port\"]}; correct or remove this key",
                          (int) path.bytes, path.data, path.bytes ? "." : "", key->name);
}

static bool s_is_index (const config_value_t *key)
{
    return strspn (key->name, CONFIG_DIGITS) == key->name_bytes &&
           (key->name[0] != '0' || key->name_bytes == 1);
}

static int s_by_index (const void *left, const void *right)
{
    size_t first = (*(config_value_t *const *) left)->name_bytes;
    size_t second = (*(config_value_t *const *) right)->name_bytes;
    return first == second ? config_compare_names (left, right)
                           : (first > second) - (first < second);
}

static int s_by_place (const void *left, const void *right)
{
    // A key without a place comes last.
    uint32_t first = (*(config_value_t *const *) left)->line - 1;
    uint32_t second = (*(config_value_t *const *) right)->line - 1;
    return first == second ? config_compare_names (left, right)
                           : (first > second) - (first < second);
}

static int s_fill (config_builder_t *self, config_value_t *value, const config_value_t *stored);

config_value_t *config_key_value (config_type_t type, const char *text, size_t bytes)
{
    const protocol_scalar_t plain = protocol_scalar_read ((protocol_type_t) type, text, bytes);
    dt_buffer_t form = {0};
    config_value_t *value = plain.data && config_type_convert (type, plain.data, plain.bytes, &form)
                                ? config_value_new (type, form.data, form.bytes)
                                : config_value_new (CONFIG_TEXT, text, bytes);
    dt_buffer_deinit (&form);
    return value;
}

static int s_add_child (config_builder_t *self, config_value_t *value, const config_value_t *key)
{
    dt_buffer_t *name = &self->scratch;
    dt_buffer_clear (name);
    protocol_name_unescape (name, key->name, key->name_bytes);
    bool is_map = value->type == CONFIG_MAP;
    const config_value_t *twin = is_map ? config_value_find (value, name->data, name->bytes) : NULL;
    if (twin) {
        return CONFIG_REFUSE (
            &self->error, twin,
            "has the same name as %.100s in the same directory; remove one of them", key->name);
    }
    config_value_t *child = config_value_is_container (key)
                                ? config_value_new (key->type, NULL, 0)
                                : config_key_value (key->type, key->text, key->bytes);
    child->marks = key->marks;
    child->is_placed = is_map && key->is_placed;
    if (is_map) {
        config_value_put (value, name->data, name->bytes, child);
    } else {
        config_value_append (value, child);
    }
    dt_buffer_clear (name);
    config_value_segment (child, name);
    if (config_span_compare (config_span (name), config_name (key)) != 0) {
        child->segment = dt_memdup (key->name, key->name_bytes + 1);
        child->segment_bytes = key->name_bytes;
    }
    return key->count > 0 ? s_fill (self, child, key) : 0;
}

static int s_fill (config_builder_t *self, config_value_t *value, const config_value_t *stored)
{
    const config_value_t **keys = dt_zalloc (stored->count + 1, sizeof *keys);
    size_t count = 0;
    s_directory_t directory = {.stored = stored};
    bool has_names = false;
    int rc = 0;
    size_t first_part = stored->count; // The `%types` keys are put after the others.
    for (size_t i = 0; i < stored->count; i++) {
        const config_value_t *key = stored->children[i];
        if (protocol_types_is_segment (key->name, key->name_bytes)) {
            keys[--first_part] = key;
        } else {
            keys[count++] = key;
            has_names |= !s_is_index (key);
        }
    }
    qsort (keys + count, stored->count - count, sizeof *keys, s_by_index);
    for (size_t i = count; rc == 0 && i < stored->count; i++) {
        rc = s_apply_types (self, keys[i], value, &directory);
    }
    value->marks |= directory.marks;
    if (directory.is_list && !has_names) {
        value->type = CONFIG_LIST;
    }
    qsort (keys, count, sizeof *keys, value->type == CONFIG_LIST ? s_by_index : s_by_place);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        rc = s_add_child (self, value, keys[i]);
    }
    free (keys);
    return rc;
}

int config_builder_finish (config_builder_t **self_p, config_value_t **document,
                           config_error_t *error)
{
    config_builder_t *self = *self_p;
    const config_value_t *stored = self->stored;
    config_value_t *root = config_value_new (stored->type, stored->text, stored->bytes);
    int rc = self->rc ? self->rc : s_fill (self, root, stored);
    if (rc == 0) {
        *document = root;
    } else {
        *error = self->error;
        config_value_destroy (&root);
    }
    config_value_destroy (&self->stored);
    dt_buffer_deinit (&self->scratch);
    free (self);
    *self_p = NULL;
    return rc;
}
