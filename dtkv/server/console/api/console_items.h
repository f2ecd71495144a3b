// console_items - the items of a page, as JSON or packed (docs/reference/HTTP.md, "Packed pages").
//
// Each item becomes text at once. A tree of a whole page would spend most of its time in the allocator.

#ifndef CONSOLE_ITEMS_H
#define CONSOLE_ITEMS_H

#include "dtkv/server/console/api/console_call.h"

// A zeroed one is an empty page of JSON.
typedef struct {
    bool is_packed;
    dt_buffer_t text;
} console_items_t;

// Read the parameter `packed`. Returns false after answering.
bool console_items_choose (console_items_t *self, console_call_t *call);

// Add an item to a page of JSON, and free it.
void console_items_add (console_items_t *self, json_t *item);

// Add an item to a packed page. `name` is relative to the listed directory.
void console_items_pack_node (console_items_t *self, dt_bytes_t name, dt_bytes_t path,
                              const dt_node_t *node, bool with_value);
void console_items_pack_message (console_items_t *self, const dt_message_t *message);

// Answer with the fields of `head`, which is not empty, and the items. It frees both.
void console_items_answer (console_items_t *self, console_call_t *call, json_t *head);

#endif // CONSOLE_ITEMS_H
