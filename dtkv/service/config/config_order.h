// config_order - decides which maps of a document are stored with the order of their names. Pure.
//
// A map without a stored order is read sorted by segment, as release 0.3.0 reads every map.

#ifndef CONFIG_ORDER_H
#define CONFIG_ORDER_H

#include "dtkv/service/config/config_value.h"

// Whether the order of a map's names is stored. Accepts NULL.
static inline bool config_order_is_kept (const config_value_t *map)
{
    return map && map->count > 0 && map->children[0]->is_placed;
}

// Keep the order of all maps, or only of those at and below a map that is not sorted, or that keeps its order
// already, here or in `stored`, which may be NULL.
void config_order_keep (config_value_t *document, const config_value_t *stored, bool keeps_all);

// The children of a map from `own_count` on are copies of those that only `stored` has, in its order.
// Put them back between the others, so that a file with some of the names does not move the rest.
void config_order_merge (config_value_t *map, size_t own_count, const config_value_t *stored);

// Whether a map keeps its order, and that differs from `stored` among the names that both have.
bool config_order_differs (const config_value_t *map, const config_value_t *stored);

// Append the segments of a map's names, separated by commas.
void config_order_print (const config_value_t *map, dt_buffer_t *out);

#endif // CONFIG_ORDER_H
