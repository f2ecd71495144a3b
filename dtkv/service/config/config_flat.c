// Keys such as a.b.c or a/b/c as nested maps, and back.
//
// A separator at the start of a name or at the end of the key belongs to the name. Splitting thus
// never gives an empty name, which is left for the value of `a` beside `a.b`.

#include "dtkv/service/config/config_private.h"

static const char *s_find_separator (config_span_t key, char separator)
{
    return key.bytes > 2 ? memchr (key.data + 1, separator, key.bytes - 2) : NULL;
}

// Return the map with this name. A text that is there becomes the map's own value.
static config_value_t *s_open (config_reader_t *reader, config_value_t *parent, config_span_t name)
{
    config_value_t *child = config_value_find (parent, name.data, name.bytes);
    if (!child || child->type == CONFIG_MAP) {
        return child ? child : config_reader_add (reader, parent, name, CONFIG_MAP, CONFIG_EMPTY);
    }
    config_value_t *map = config_value_new (CONFIG_MAP, NULL, 0);
    config_value_replace (child, map);
    config_value_t *own =
        config_reader_add (reader, map, CONFIG_EMPTY, CONFIG_TEXT, config_text (child));
    if (own) {
        own->line = map->line = child->line;
    }
    config_value_destroy (&child);
    return own ? map : NULL;
}

config_value_t *config_reader_add_flat (config_reader_t *self, config_span_t key, char separator,
                                        config_type_t type, config_span_t text)
{
    config_value_t *parent = self->root;
    for (const char *end; (end = s_find_separator (key, separator)) != NULL;) {
        size_t bytes = (size_t) (end - key.data);
        parent = s_open (self, parent, (config_span_t){key.data, bytes});
        if (!parent) {
            return NULL;
        }
        key = (config_span_t){end + 1, key.bytes - bytes - 1};
    }
    if (type == CONFIG_MAP) {
        return s_open (self, parent, key);
    }
    config_value_t *map = config_value_find (parent, key.data, key.bytes);
    bool is_own = map && map->type == CONFIG_MAP;
    return config_reader_add (self, is_own ? map : parent, is_own ? CONFIG_EMPTY : key, type, text);
}

// True if a map has no key below it from which a reader could infer it.
static bool s_needs_folder (const config_value_t *map)
{
    return map->count == 0 || (map->count == 1 && map->children[0]->name_bytes == 0);
}

static int s_check (const config_flat_t *flat, const config_value_t *value, config_error_t *error)
{
    bool is_map = value->type == CONFIG_MAP;
    if (value->name_bytes == 0) {
        return is_map ? CONFIG_REFUSE (error, value,
                                       "this format cannot hold a map with an empty name")
                      : 0;
    }
    bool ends_with_separator = value->name[value->name_bytes - 1] == flat->separator;
    bool may_end_so = is_map ? value->name_bytes == 1 && !flat->has_folders
                             : !flat->has_folders || value->bytes > 0;
    if (s_find_separator (config_name (value), flat->separator) ||
        (ends_with_separator && !may_end_so)) {
        return CONFIG_REFUSE (error, value, "this format cannot hold a name that contains '%c'",
                              flat->separator);
    }
    if (is_map && !flat->has_folders && s_needs_folder (value)) {
        return CONFIG_REFUSE (error, value, "this format cannot hold %s",
                              value->count ? "a map whose only name is empty" : "an empty map");
    }
    return 0;
}

static int s_write (const config_flat_t *flat, const config_value_t *map, dt_buffer_t *key,
                    dt_buffer_t *out, config_error_t *error)
{
    size_t start = key->bytes;
    if (start > 0 && s_needs_folder (map)) {
        dt_buffer_append (key, &flat->separator, 1);
        flat->entry (out, config_span (key), CONFIG_EMPTY);
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < map->count; i++) {
        const config_value_t *child = map->children[i];
        key->bytes = start;
        dt_buffer_append (key, &flat->separator, start > 0 && child->name_bytes > 0);
        dt_buffer_append (key, child->name, child->name_bytes);
        rc = s_check (flat, child, error);
        if (rc == 0 && child->type == CONFIG_MAP) {
            rc = s_write (flat, child, key, out, error);
        } else if (rc == 0) {
            flat->entry (out, config_span (key), config_text (child));
        }
    }
    return rc;
}

int config_write_flat (const config_flat_t *flat, const config_value_t *document, dt_buffer_t *out,
                       config_error_t *error)
{
    dt_buffer_t key = {0};
    int rc = s_write (flat, document, &key, out, error);
    dt_buffer_deinit (&key);
    return rc;
}
