#include "dtkv/server/console/api/console_caller.h"

#include <stdio.h>

#include "dtkv/server/console/api/console_once.h"
#include "transport/protocol/protocol_code.h"

enum { ANSWERED = 1, PATIENCE_MS = 5000 };

// Far less than dtctl allows, because the memory is the node's and several requests run at once.
static const service_room_t s_room = {100000, 8 << 20, "100000 keys and directories or 8 MiB"};

static dt_call_options_t s_options (service_caller_t *base, uint32_t flags)
{
    return console_call_reading (((console_caller_t *) base)->call, flags);
}

static dt_call_options_t s_write_options (service_caller_t *base)
{
    (void) base;
    return (dt_call_options_t){0};
}

// The charge grows by at least a half, so a request is charged only a few times. The costs of the steps
// of a request are added although the steps do not overlap; s_room keeps their peak below CHARGE_MAX.
bool console_caller_reserve (console_caller_t *self, size_t bytes)
{
    enum { CHARGE_MIN = 1 << 20, CHARGE_MAX = 150 << 20 };
    if (!self->is_refused && bytes > self->charged && self->charged < CHARGE_MAX) {
        const size_t least = self->charged ? self->charged + self->charged / 2 : CHARGE_MIN;
        bytes = bytes > least ? bytes : least;
        bytes = bytes < CHARGE_MAX ? bytes : CHARGE_MAX;
        self->is_refused = !console_call_charge (self->call, bytes - self->charged);
        self->charged = bytes;
    }
    return !self->is_refused;
}

static int s_reserve (service_caller_t *base, size_t bytes)
{
    console_caller_t *self = (console_caller_t *) base;
    return console_caller_reserve (self, self->document_bytes + bytes) ? 0 : ANSWERED;
}

static int s_fail (service_caller_t *base, dt_bytes_t path, int code, const dt_result_t *result)
{
    console_call_t *call = ((console_caller_t *) base)->call;
    if (((console_caller_t *) base)->is_refused) {
        return ANSWERED;
    }
    if (path.bytes > 0 || !base->action) { // An action on a whole group has no path.
        console_error_field (call, "path", console_json_path (path, false));
    }
    if (code == DT_CAS_MISMATCH && result) { // A conflict, since no header's condition has failed.
        console_refuse (call, 409, code, "%.*s", (int) result->message.bytes,
                        result->message.bytes ? (const char *) result->message.data : "");
    } else {
        console_fail (call, code, result);
    }
    return ANSWERED;
}

static int s_refuse (service_caller_t *base, service_fault_t fault, const char *why)
{
    console_call_t *call = ((console_caller_t *) base)->call;
    if (fault == SERVICE_BAD_CONFIRMATION) {
        console_fail (call, DT_MALFORMED,
                      &(dt_result_t){.outcome = DT_OUTCOME_UNCERTAIN, .message = dt_text (why)});
        return ANSWERED;
    }
    const int code = fault == SERVICE_BAD_RANGE   ? DT_INVALID
                     : fault == SERVICE_BAD_TYPES ? DT_BAD_CHANGE
                     : fault == SERVICE_DENIED    ? DT_REASON_NO_PERMISSION
                                                  : fault;
    int refined = code;
    (void) protocol_take_reason (&refined);
    const bool is_conflict =
        fault == SERVICE_CHANGED && !call->condition.match && !call->condition.none_match;
    console_refuse (call, is_conflict ? 409 : protocol_code (refined)->status, code, "%s", why);
    return ANSWERED;
}

static void s_note (service_caller_t *base, const char *text)
{
    enum { NOTES_MAX = 100 };
    console_caller_t *self = (console_caller_t *) base;
    self->notes = self->notes ? self->notes : json_array ();
    const size_t count = json_array_size (self->notes);
    if (count <= NOTES_MAX) {
        text = count < NOTES_MAX ? text : "further notes are left out";
        json_array_append_new (self->notes, console_json_text (dt_text (text)));
    }
}

void console_caller_init_for_lookups (console_caller_t *self, console_call_t *call)
{
    *self = (console_caller_t){.base = {.client = call->client,
                                        .room = &s_room,
                                        .marker = console_once_marker (call),
                                        .options = s_options,
                                        .write_options = s_write_options,
                                        .fail = s_fail,
                                        .refuse = s_refuse,
                                        .note = s_note,
                                        .remark = s_note,
                                        .reserve = s_reserve,
                                        .timeout_ms = PATIENCE_MS},
                               .call = call,
                               .asker = console_call_asker (call)};
}

bool console_caller_init_without_turn (console_caller_t *self, console_call_t *call)
{
    console_caller_init_for_lookups (self, call);
    self->base.cluster = console_view_shared_source (&self->asker);
    const int code = dt_client_limits (call->client, &self->base.limits);
    if (code != DT_SUCCESS) {
        console_fail (call, code, NULL);
    }
    return code == DT_SUCCESS;
}

bool console_caller_init (console_caller_t *self, console_call_t *call)
{
    // A short request can make the library read a large subtree.
    return console_caller_init_without_turn (self, call) &&
           (call->has_turn || console_call_take_turn (call));
}

void console_caller_deinit (console_caller_t *self)
{
    json_decref (self->notes);
}

void console_caller_warn (console_caller_t *self)
{
    enum { WARNINGS_MAX = 4, WARNING_BYTES = 600 };
    for (size_t i = 0; i < json_array_size (self->notes) && i < WARNINGS_MAX; i++) {
        char text[WARNING_BYTES];
        (void) snprintf (text, sizeof text, "%s",
                         json_string_value (json_array_get (self->notes, i)));
        http_answer_header (self->call->answer, "Dongting-Warning", text);
    }
}
