#include "dtkv/service/access/access_writer.h"

#include <inttypes.h>
#include <stdio.h>

#include "raft/session/dtkv_access.h"

enum { SINGLE_WRITERS_MAX = 200 }; // For more names, it is faster to list them all.

static void s_add_writer (json_t *names, uint64_t number, dt_bytes_t name)
{
    char digits[24];
    (void) snprintf (digits, sizeof digits, "%" PRIu64, number);
    json_object_set_new (names, digits, json_stringn_nocheck (name.data, name.bytes));
}

// A principal's number is the index at which its rule was created.
static void s_add_all_writers (json_t *names, dt_client_t *client, dt_call_options_t options)
{
    options.flags = DT_META;
    dt_list_t *list = dt_list_open (client, dt_text (DTKV_ACCESS_PATH_WHO), 0, &options);
    for (dt_list_item_t item; dt_list_next (list, &item) == DT_SUCCESS;) {
        if (item.has_node && item.node.has_meta) {
            s_add_writer (names, item.node.meta.create_index, item.name);
        }
    }
    dt_list_close (&list);
    json_object_set_new (names, "has all", json_null ());
}

void access_find_writer (json_t *names, const char *digits, dt_client_t *client,
                         dt_call_options_t options)
{
    s_add_writer (names, DTKV_ACCESS_LOCAL, dt_text ("the local administrator"));
    if (!digits || json_object_get (names, digits) || json_object_get (names, "has all")) {
        return;
    }
    char path[64];
    (void) snprintf (path, sizeof path, DTKV_ACCESS_PATH_WRITER ".%s", digits);
    dt_result_t *result = NULL;
    dt_node_t node;
    if (json_object_size (names) <= SINGLE_WRITERS_MAX &&
        dt_client_get (client, dt_text (path), &options, &result) == DT_SUCCESS &&
        dt_result_node (result, &node)) {
        const dt_bytes_t name = node.value;
        json_object_set_new (names, digits,
                             name.bytes ? json_stringn_nocheck (name.data, name.bytes)
                                        : json_null ());
    } else {
        s_add_all_writers (names, client, options);
    }
    dt_result_free (&result);
}
