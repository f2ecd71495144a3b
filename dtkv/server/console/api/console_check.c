// console_check - says whether a text is valid in a format, or can be read as a type.

#include "dtkv/server/console/api/console_file.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/tree/document_put.h"

static void s_check (console_call_t *call, config_format_t format, dt_bytes_t text)
{
    console_caller_t caller;
    config_value_t *document = NULL;
    config_error_t error;
    if (console_caller_init (&caller, call) &&
        console_file_read (&caller, format, &(config_options_t){0}, text, &document, &error)) {
        json_t *answer = json_pack ("{s:b}", "valid", document != NULL);
        if (!document) {
            json_object_set_new (answer, "line",
                                 error.line ? json_integer (error.line) : json_null ());
            json_object_set_new (answer, "cause", console_json_text (dt_text (error.text)));
        }
        console_answer_json (call, 200, answer);
    }
    config_value_destroy (&document);
    console_caller_deinit (&caller);
}

static void s_check_type (console_call_t *call, protocol_type_t type, dt_bytes_t text)
{
    dt_buffer_t stored = {0};
    const bool is_valid =
        config_type_convert ((config_type_t) type, text.data, text.bytes, &stored);
    console_answer_json (
        call, 200,
        json_pack ("{s:b, s:o*}", "valid", is_valid, "stored",
                   is_valid ? console_json_text (dt_bytes (stored.data, stored.bytes)) : NULL));
    dt_buffer_deinit (&stored);
}

void console_check (console_call_t *call)
{
    dt_bytes_t name = {0}, text = {0};
    config_format_t format;
    protocol_type_t type;
    if (!console_fields_read (call, JSON_ALLOW_NUL, CONSOLE_NAMES ("format", "text")) ||
        !console_fields_text (call, "format", &name) ||
        !console_fields_text (call, "text", &text)) {
        return;
    }
    if (!name.data || !text.data) {
        console_invalid (call, "give the fields format and text");
    } else if (document_type_named (name, &type) && type != PROTOCOL_TYPE_TEXT) {
        s_check_type (call, type, text);
    } else if (console_file_format (call, name, &format)) {
        s_check (call, format, text);
    }
}
