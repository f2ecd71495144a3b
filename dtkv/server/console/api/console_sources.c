// console_sources - makes a topic a change feed, or an ordinary topic again.

#include "dtkv/server/console/api/console_routes.h"

static void s_set (console_call_t *call, dt_bytes_t source)
{
    const int code = dt_client_topic_source (call->client, console_call_path (call), source, NULL,
                                             console_reply (call));
    console_finish_number (call, code, "offset", dt_result_offset);
}

void console_sources_put (console_call_t *call)
{
    dt_bytes_t source;
    if (console_fields_read (call, 0, CONSOLE_NAMES ("source")) &&
        console_fields_path (call, "source", &source)) {
        s_set (call, source);
    }
}

void console_sources_delete (console_call_t *call)
{
    s_set (call, dt_bytes (NULL, 0));
}
