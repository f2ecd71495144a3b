#include "dtkv/service/config/config_order.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/service/config/config_private.h"

static const config_value_t *s_twin (const config_value_t *map, const config_value_t *child)
{
    return config_value_find (map, child->name, child->name_bytes);
}

static bool s_is_sorted (const config_value_t *map)
{
    dt_buffer_t segments[2] = {0};
    bool is_sorted = true;
    for (size_t i = 0; is_sorted && i < map->count; i++) {
        dt_buffer_t *next = &segments[i % 2];
        dt_buffer_clear (next);
        config_value_segment (map->children[i], next);
        is_sorted = config_span_compare (config_span (&segments[!(i % 2)]), config_span (next)) < 0;
    }
    dt_buffer_deinit (&segments[0]);
    dt_buffer_deinit (&segments[1]);
    return is_sorted;
}

void config_order_keep (config_value_t *document, const config_value_t *stored, bool keeps_all)
{
    const bool is_map = document->type == CONFIG_MAP;
    const bool keeps = keeps_all || config_order_is_kept (document) ||
                       config_order_is_kept (stored) || (is_map && !s_is_sorted (document));
    for (size_t i = 0; i < document->count; i++) {
        config_value_t *child = document->children[i];
        config_order_keep (child, s_twin (stored, child), keeps);
        child->is_placed = is_map && keeps;
    }
}

// The own names take the places that own names had. A new name goes with the next one that is stored.
void config_order_merge (config_value_t *map, size_t own_count, const config_value_t *stored)
{
    config_value_t **own = map->children, **merged = dt_zalloc (map->count + 1, sizeof *merged);
    size_t count = 0, next_own = 0, next_copy = own_count;
    for (size_t i = 0; i < stored->count && stored->children[i]->is_placed; i++) {
        if (next_copy < map->count && s_twin (stored, own[next_copy]) == stored->children[i]) {
            merged[count++] = own[next_copy++];
            continue;
        }
        do {
            dt_assert (next_own < own_count);
            merged[count++] = own[next_own];
        } while (!s_twin (stored, own[next_own++]));
    }
    while (count < map->count) {
        merged[count++] = own[next_own < own_count ? next_own++ : next_copy++];
    }
    config_value_reorder (map, merged);
    free (merged);
}

bool config_order_differs (const config_value_t *map, const config_value_t *stored)
{
    if (!config_order_is_kept (map) || stored->type != CONFIG_MAP) {
        return false;
    }
    for (size_t i = 0, at = 0; i < map->count; i++) {
        const config_value_t *twin = s_twin (stored, map->children[i]);
        while (twin && at < stored->count && stored->children[at] != twin) {
            at++;
        }
        if (twin && at == stored->count) {
            return true;
        }
    }
    return false;
}

void config_order_print (const config_value_t *map, dt_buffer_t *out)
{
    for (size_t i = 0; i < map->count; i++) {
        config_print (out, i > 0 ? ", " : "");
        config_value_segment (map->children[i], out);
    }
}
