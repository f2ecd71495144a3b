// Each line is a write to a mirror's tree: PATH=VALUE, PATH/ for a directory, or PATH to remove it.
// A view must not change when later writes come, and types must be the same after they are written.

#include "base/dt_assert.h"
#include "dtkv/client/mirror/client_view.h"
#include "transport/protocol/protocol_types.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_read_part (void *user, size_t part, const void *json, size_t bytes)
{
    protocol_types_t *types = user;
    dt_assert (bytes == 0 || part == types->parts.bytes);
    const bool is_valid = bytes == 0 || protocol_types_add_part (types, json, bytes);
    dt_assert (is_valid);
}

static void s_rewrite_types (dt_bytes_t text)
{
    protocol_types_t read = {0}, again = {0};
    if (protocol_types_add_part (&read, text.data, text.bytes)) {
        protocol_types_write (&read, 64, true, s_read_part, &again);
        for (size_t i = 0; i < read.count; i++) {
            const protocol_types_item_t *item = &read.items[i];
            dt_assert (item->type ==
                       protocol_types_get (&again, protocol_types_name (&read, i), item->bytes));
        }
    }
    protocol_types_deinit (&read);
    protocol_types_deinit (&again);
}

static void s_write (client_tree_t *tree, const uint8_t *line, size_t bytes)
{
    const uint8_t *equals = memchr (line, '=', bytes);
    if (equals) {
        size_t path_bytes = (size_t) (equals - line);
        dt_node_t key = {.value = dt_bytes (equals + 1, bytes - path_bytes - 1)};
        s_rewrite_types (key.value);
        client_tree_set (tree, dt_bytes (line, path_bytes), &key);
    } else if (bytes > 0 && line[bytes - 1] == '/') {
        client_tree_set (tree, dt_bytes (line, bytes - 1),
                         &(dt_node_t){.flags = DT_NODE_DIRECTORY});
    } else {
        client_tree_set (tree, dt_bytes (line, bytes), NULL);
    }
}

static void s_describe (dt_buffer_t *out, const dt_value_t *value)
{
    dt_buffer_printf (out, "%d %s=%s\n", (int) dt_value_type (value),
                      (const char *) dt_value_name (value).data,
                      (const char *) dt_value_bytes (value).data);
    for (size_t i = 0; i < dt_value_count (value); i++) {
        s_describe (out, dt_value_at (value, i));
    }
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    client_tree_t tree = {0};
    dt_mirror_status_t status;
    dt_view_t *view = NULL;
    for (size_t at = 0; at < bytes;) {
        const uint8_t *end = memchr (data + at, '\n', bytes - at);
        size_t line_bytes = end ? (size_t) (end - data) - at : bytes - at;
        dt_buffer_t before = {0}, after = {0};
        s_describe (&before, dt_view_get (view, dt_text ("")));
        s_write (&tree, data + at, line_bytes);
        dt_view_t *next = client_view_new (&tree, at, dt_text (""), &status);
        s_describe (&after, dt_view_get (view, dt_text ("")));
        dt_assert (client_tree_compare (dt_bytes (before.data, before.bytes),
                                        dt_bytes (after.data, after.bytes)) == 0);
        dt_buffer_deinit (&before);
        dt_buffer_deinit (&after);
        dt_view_release (&view);
        view = next;
        at += line_bytes + 1;
    }
    dt_view_release (&view);
    client_tree_set (&tree, dt_text (""), NULL);
    dt_assert (tree.bytes == 0);
    return 0;
}
