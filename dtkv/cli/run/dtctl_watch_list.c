// dtctl_watch_list - the command watch --list: who watches at a node.

#include <inttypes.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "transport/protocol/msgpack_cursor.h"

enum { S_FIELDS = 6, S_MEMORY_FIELDS = 3, S_DEPTH = 4 };

static const char *const s_names[S_FIELDS] = {
    "stream", "watches", "sent", "acknowledged", "unacknowledged_bytes", "lag"};

static void s_show_memory (dtctl_t *self, msgpack_cursor_t *cursor)
{
    const uint64_t bytes = msgpack_cursor_uint (cursor);
    const msgpack_slice_t name = msgpack_cursor_bytes (cursor);
    const uint64_t client_bytes = msgpack_cursor_uint (cursor);
    dt_buffer_t client = {0};
    dtctl_text_escape (&client, name.data, name.bytes);
    dt_buffer_append (&client, "", 1);
    dtctl_output_simple (self->out, " bytes=%" PRIu64 " client=%s client_bytes=%" PRIu64, bytes,
                         (const char *) client.data, client_bytes);
    dtctl_output_number (self->out, "bytes", bytes);
    dtctl_output_text (self->out, "client", (const char *) client.data);
    dtctl_output_number (self->out, "client_bytes", client_bytes);
    dt_buffer_deinit (&client);
}

// One stream: [ stream-id, watches, seq, acked, unacked-bytes, lag, bytes, client, client-bytes ].
static void s_show (dtctl_t *self, msgpack_cursor_t *cursor)
{
    uint32_t elements = msgpack_cursor_array (cursor);
    if (elements < S_FIELDS + S_MEMORY_FIELDS) {
        msgpack_cursor_fail (cursor);
        return;
    }
    dtctl_output_begin (self->out);
    for (int i = 0; i < S_FIELDS; i++) {
        uint64_t number = msgpack_cursor_uint (cursor);
        dtctl_output_simple (self->out, "%s%s=%" PRIu64, i ? " " : "", s_names[i], number);
        dtctl_output_number (self->out, s_names[i], number);
    }
    s_show_memory (self, cursor);
    dtctl_output_simple (self->out, "\n");
    dtctl_output_end (self->out);
    for (; elements > S_FIELDS + S_MEMORY_FIELDS && cursor->rc == 0; elements--) {
        msgpack_cursor_skip (cursor, S_DEPTH);
    }
}

int dtctl_watch_list (dtctl_t *self)
{
    if (self->args.arguments_count > 0) {
        return dtctl_usage (self, "--list shows all watches on the node, and takes no PATH");
    }
    int connected = dtctl_connect (self);
    if (connected != 0) {
        return connected;
    }
    dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result = NULL;
    options.read_mode = DT_READ_STALE; // it is about this node
    int code =
        dt_client_admin (self->client, DT_ADMIN_WATCH_LIST, dt_bytes (NULL, 0), &options, &result);
    if (code != DT_SUCCESS) {
        int rc = code == DT_DENIED
                     ? dtctl_fail_right ("watch --list", dt_bytes (NULL, 0), code, "operate")
                     : dtctl_fail ("watch --list", dt_bytes (NULL, 0), code, result);
        dt_result_free (&result);
        return rc;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left && cursor.rc == 0; left--) {
        s_show (self, &cursor);
    }
    dt_result_free (&result);
    return cursor.rc ? dtctl_fail_answer ("watch --list") : 0;
}
