#include "dtkv/service/config/config_layer.h"

#include "dtkv/service/config/config_keys.h"
#include "dtkv/service/config/config_private.h"

enum { S_TEXT_BYTES_MAX = 4096 }; // A search takes quadratic time.

typedef struct {
    config_value_t *root;
    const config_value_t *layer;
    dt_buffer_t *misfits;
    bool is_flat;
} s_merge_t;

config_value_t *config_layer_seek (const config_value_t *self, const void *text, size_t bytes)
{
    const char *name = text;
    config_value_t *found = NULL;
    for (size_t i = 0; self && !found && i < bytes && bytes <= S_TEXT_BYTES_MAX; i++) {
        if (name[i] == '.') {
            found =
                config_layer_seek (config_value_find (self, name, i), name + i + 1, bytes - i - 1);
        }
    }
    return found ? found : config_value_find (self, name, bytes);
}

// Append a dot and a name for each level below `top`, or below the root.
static void s_spell (const config_value_t *value, const config_value_t *top, dt_buffer_t *out)
{
    if (value != top && value->parent) {
        s_spell (value->parent, top, out);
        config_print (out, ".");
        dt_buffer_append (out, value->name, value->name_bytes);
    }
}

static config_value_t *s_find_any (const config_value_t *document, const config_value_t *value,
                                   const config_value_t *top)
{
    dt_buffer_t text = {0};
    s_spell (value, top, &text);
    config_value_t *found = config_layer_seek (document, text.data + 1, text.bytes - 1);
    dt_buffer_deinit (&text);
    return found;
}

static const config_value_t *s_find_same (const config_value_t *layer, const config_value_t *value)
{
    return value->parent ? config_value_find (s_find_same (layer, value->parent), value->name,
                                              value->name_bytes)
                         : layer;
}

static bool s_has_text (const config_value_t *value)
{
    return value && !config_value_is_container (value) && value->type != CONFIG_NULL;
}

const config_value_t *config_layer_find (const config_value_t *layer, const config_value_t *value)
{
    const config_value_t *same = s_find_same (layer, value);
    if (!same && value->name_bytes == 0 && value->parent && value->parent->parent) {
        const config_value_t *own = config_layer_find (layer, value->parent);
        same = s_has_text (own) ? own : NULL;
    }
    return same || !layer ? same : s_find_any (layer, value, NULL);
}

static config_value_t *s_copy (s_merge_t *self, const config_value_t *value,
                               const config_value_t *old)
{
    if (value->type != CONFIG_TEXT || !old ||
        (old->type != CONFIG_NUMBER && old->type != CONFIG_BOOLEAN)) {
        return config_value_copy (value);
    }
    config_value_t *typed = config_key_value (old->type, value->text, value->bytes);
    if (typed->type == CONFIG_TEXT) {
        typed->marks = value->marks;
    }
    if (typed->type == CONFIG_TEXT && old->type == CONFIG_BOOLEAN) {
        config_print (self->misfits, ", ");
        config_value_path (old, self->misfits);
    }
    return typed;
}

static void s_merge (s_merge_t *self, config_value_t *map, const config_value_t *above,
                     uint8_t secret)
{
    for (size_t i = 0; i < above->count; i++) {
        const config_value_t *value = above->children[i];
        const uint8_t mark = secret | (value->marks & PROTOCOL_MARK_SECRET);
        config_value_t *old = config_value_find (map, value->name, value->name_bytes);
        if (!old) {
            old = s_find_any (self->root, value, self->layer);
            // Two spellings within one layer remain two values.
            old = old && !s_find_same (self->layer, old) ? old : NULL;
        }
        if (self->is_flat && old && old->type == CONFIG_MAP && old->count > 0 &&
            s_has_text (value)) {
            config_value_t *own = config_value_get (old, ""), *fresh = s_copy (self, value, own);
            fresh->marks |= mark | (own ? own->marks & PROTOCOL_MARK_SECRET : 0);
            if (own) {
                config_value_replace (own, fresh);
                config_value_destroy (&own);
            } else {
                config_value_put (old, "", 0, fresh);
            }
            continue;
        }
        const bool is_map = value->type == CONFIG_MAP;
        config_value_t *fresh = !is_map ? s_copy (self, value, old)
                                : old && old->type == CONFIG_MAP
                                    ? old
                                    : config_value_new (CONFIG_MAP, NULL, 0);
        fresh->marks |= mark | (old ? old->marks & PROTOCOL_MARK_SECRET : 0);
        if (self->is_flat && is_map && s_has_text (old)) {
            config_value_put (fresh, "", 0, config_value_copy (old));
        }
        if (is_map) {
            s_merge (self, fresh, value, mark);
        }
        if (old && fresh != old) {
            config_value_replace (old, fresh);
            config_value_destroy (&old);
        } else if (!old && value->count > 0 && fresh->count == 0) {
            config_value_destroy (&fresh); // All its values have gone to other spellings.
        } else if (!old) {
            config_value_put (map, value->name, value->name_bytes, fresh);
        }
    }
}

void config_layer_merge (config_value_t *self, const config_value_t *layer, bool is_flat,
                         dt_buffer_t *misfits)
{
    self->marks |= layer->marks & PROTOCOL_MARK_SECRET;
    s_merge (&(s_merge_t){self, layer, misfits, is_flat}, self, layer, 0);
}
