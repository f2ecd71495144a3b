#include "dtkv/server/console/api/console_moment.h"

#include "base/dt_calendar.h"
#include "base/dt_moment_posix.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/server/console/api/console_caller.h"
#include "dtkv/server/console/api/console_fields.h"

static bool s_parse (console_call_t *call, const char *name, dt_bytes_t given, uint64_t *index)
{
    char text[DT_MOMENT_TEXT_BYTES] = "";
    if (given.bytes > 0 && given.bytes < sizeof text && !memchr (given.data, 0, given.bytes)) {
        memcpy (text, given.data, given.bytes);
    }
    char *space = strstr (text, "+ago"); // As forms encode it.
    if (space) {
        *space = ' ';
    }
    dt_moment_t moment;
    if (!dt_moment_parse (text, (uint64_t) call->env->wall_ms (call->env), true, &moment)) {
        return console_invalid (call, "%s: %s", name, moment.text);
    }
    *index = DT_AT_TIME (moment.time_ms);
    return true;
}

bool console_moment_parameter (console_call_t *call, const char *name, uint64_t *index)
{
    dt_bytes_t text = {0};
    if (!console_call_text (call, name, &text)) {
        return false;
    }
    // A time has a colon, or the letters of `ago`.
    if (text.bytes > 0 &&
        (memchr (text.data, ':', text.bytes) || memchr (text.data, 'g', text.bytes))) {
        return s_parse (call, name, text, index);
    }
    return console_call_number (call, name, UINT64_MAX, index) &&
           (!protocol_past_is_marked (*index) ||
            console_refuse (call, 400, DT_CLIENT_REQ_ERROR,
                            "the requested index is in the future"));
}

bool console_moment_field (console_call_t *call, const char *name, uint64_t *index)
{
    dt_bytes_t text = {0};
    return console_fields_text (call, name, &text) &&
           (!text.data || s_parse (call, name, text, index));
}

json_t *console_moment_show (uint64_t time_ms)
{
    char text[DT_CALENDAR_BYTES];
    dt_calendar_write (time_ms, text);
    return json_stringn (text, sizeof text);
}

void console_moment_answer (console_call_t *call, uint64_t index)
{
    char text[DT_CALENDAR_BYTES + 1] = "";
    if (protocol_past_time_ms (index)) {
        dt_calendar_write (protocol_past_time_ms (index), text);
        http_answer_header (call->answer, "Dongting-Moment", text);
    }
}

bool console_moment_at (console_call_t *call, document_past_use_t use, uint64_t *index)
{
    if (!console_call_has (call, "at")) {
        return true;
    }
    console_caller_t caller = {0};
    bool is_chosen =
        console_moment_parameter (call, "at", index) && console_caller_init (&caller, call);
    if (is_chosen) {
        call->at = *index;
        console_moment_answer (call, *index);
        is_chosen =
            document_past_choose (&caller.base, console_call_path (call), use, index, NULL) == 0;
        console_caller_warn (&caller);
    }
    console_caller_deinit (&caller);
    return is_chosen;
}
