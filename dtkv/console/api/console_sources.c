// console_sources - makes a topic a change feed, or an ordinary topic again.

#include "dtkv/console/api/console_fields.h"
#include "dtkv/console/api/console_routes.h"

static const char *const s_no_parameters[] = {NULL};

static void s_set (console_call_t *call, dt_bytes_t source)
{
    dt_result_t *result = NULL;
    uint64_t offset;
    const int code =
        dt_client_topic_source (call->client, console_call_path (call), source, NULL, &result);
    const bool is_set = dt_code_is_success (code) && dt_result_offset (result, &offset);
    console_finish_json (call, code, &result, 200,
                         is_set ? json_pack ("{s:o}", "offset", console_json_number (offset))
                                : NULL);
}

void console_sources_put (console_call_t *call)
{
    static const char *const names[] = {"source", NULL};
    console_fields_t fields = {.call = call};
    dt_buffer_t source = {0};
    if (console_call_allows (call, s_no_parameters) && console_call_is_unconditional (call) &&
        console_call_json (call, 0, &fields.body) && console_fields_allow (&fields, names) &&
        console_fields_path (&fields, "source", &source)) {
        s_set (call, dt_bytes (source.data, source.bytes));
    }
    dt_buffer_deinit (&source);
    json_decref (fields.body);
}

void console_sources_delete (console_call_t *call)
{
    if (console_call_is_removal (call, s_no_parameters)) {
        s_set (call, dt_bytes (NULL, 0));
    }
}
