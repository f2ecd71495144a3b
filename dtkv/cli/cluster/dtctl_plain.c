#include "dtkv/cli/cluster/dtctl_plain.h"

#include <string.h>

#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "transport/protocol/msgpack_cursor.h"

static bool s_says (msgpack_slice_t text, const char *expected)
{
    return text.bytes == strlen (expected) && memcmp (text.data, expected, text.bytes) == 0;
}

// `settings` is the reply to node_settings.
static bool s_allows_plain (const dt_result_t *settings)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, settings->body.data, settings->body.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        (void) msgpack_cursor_array (&cursor);
        const msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
        const msgpack_slice_t value = msgpack_cursor_bytes (&cursor);
        (void) msgpack_cursor_bytes (&cursor);
        (void) msgpack_cursor_bool (&cursor);
        if (cursor.rc == 0 && s_says (name, "allow-plain")) {
            return !s_says (value, "none");
        }
    }
    return false;
}

admin_node_t dtctl_plain_ask (dtctl_t *ctl, dt_client_t *client, uint32_t id)
{
    admin_node_t state = {0};
    dt_call_options_t options = dtctl_call_options (ctl, 0);
    options.timeout_ms =
        ctl->timeout_ms < DTCTL_NODES_ASK_MS ? ctl->timeout_ms : DTCTL_NODES_ASK_MS;
    dt_result_t *result = NULL;
    if (dt_code_is_success (dt_client_status (client, &options, &result)) &&
        result->node_id == id) {
        admin_node_read (&state, result);
    }
    dt_result_free (&result);
    if (!state.answers &&
        dt_code_is_success (dt_client_admin (client, DT_ADMIN_NODE_SETTINGS, dt_bytes (NULL, 0),
                                             &options, &result))) {
        state.insecure = state.started_plain = s_allows_plain (result);
    }
    dt_result_free (&result);
    return state;
}
