// config_layer - documents that override each other. Pure.
//
// The name `server.port`, and the name `port` in the map `server`, are two spellings of one setting.

#ifndef CONFIG_LAYER_H
#define CONFIG_LAYER_H

#include "dtkv/service/config/config_value.h"

// Return the value whose names, joined by dots, give this text; or NULL. Shorter names win.
config_value_t *config_layer_seek (const config_value_t *self, const void *text, size_t bytes);

// Return what a layer has for a value of another document, in the same spelling if possible; or NULL.
const config_value_t *config_layer_find (const config_value_t *layer, const config_value_t *value);

// Merge one map into another. A setting keeps its position and spelling, and stays secret. Text takes
// the type of the value that it replaces; `misfits` gets the paths of booleans where it cannot, each after ", ".
// With `is_flat`, a scalar and a map of the same name both stay, the scalar under the empty name.
void config_layer_merge (config_value_t *self, const config_value_t *layer, bool is_flat,
                         dt_buffer_t *misfits);

#endif // CONFIG_LAYER_H
