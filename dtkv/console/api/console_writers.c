#include "dtkv/console/api/console_writers.h"

enum { LOCAL = 1 }; // the administrator on a node's admin socket

static void s_add (json_t *names, uint64_t number, dt_bytes_t name)
{
    json_t *digits = console_json_digits (number);
    json_object_set_new (names, json_string_value (digits), console_json_text (name));
    json_decref (digits);
}

json_t *console_writers_ask (const console_call_t *call)
{
    const dt_call_options_t options = {.flags = DT_META};
    json_t *names = json_object ();
    s_add (names, LOCAL, dt_text ("the local administrator"));
    dt_list_t *list = dt_list_open (call->client, dt_text ("@access.who"), 0, &options);
    for (dt_list_item_t item; dt_list_next (list, &item) == DT_SUCCESS;) {
        if (item.has_node && item.node.has_meta) {
            s_add (names, item.node.meta.create_index, item.name);
        }
    }
    dt_list_close (&list);
    return names;
}

void console_writers_name (const json_t *names, json_t *node)
{
    const char *writer = json_string_value (json_object_get (node, "writer"));
    if (writer) {
        json_t *name = json_object_get (names, writer);
        json_object_set (node, "writer_name", name ? name : json_null ());
    }
}
