#include "dtkv/server/console/api/console_body.h"

#include <inttypes.h>

#include "dtkv/client/dt_client_group.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "dtkv/service/config/config_cost.h"
#include "dtkv/service/service_json.h"

enum {
    ASK_MS = 1000,
    SLACK_BYTES = 1 << 20, // What any body may take beyond its factor.
};

typedef enum {
    NEEDS_CHANGE,   // A permission to change something at the path.
    NEEDS_READ,     // The permission to read the path.
    NEEDS_ANYTHING, // A permission to read or change something, anywhere.
} s_need_t;

static s_need_t s_need (const console_call_t *call)
{
    static const struct {
        const char *address;
        s_need_t need;
    } routes[] = {
        {"/v1/documents", NEEDS_READ},      // A dry run only reads,
        {"/v1/log", NEEDS_READ},            // also that of a revert,
        {"/v1/keys", NEEDS_READ},           // and so does a copy at its source.
        {"/v1/partitions", NEEDS_ANYTHING}, // The permissions may be on the single partitions.
    };
    for (size_t i = 0; i < sizeof routes / sizeof *routes; i++) {
        if (strncmp (call->request->target, routes[i].address, strlen (routes[i].address)) == 0) {
            return routes[i].need;
        }
    }
    return call->path.bytes > 0 ? NEEDS_CHANGE : NEEDS_ANYTHING;
}

// Returns the code of the get whose refusal means that the permission is missing.
static int s_ask (console_call_t *call, s_need_t need, const dt_call_options_t *options)
{
    dt_buffer_t path = {0};
    if (need != NEEDS_READ) {
        dt_buffer_printf (&path, DTKV_OWN_MAY_PATH "%s", need == NEEDS_CHANGE ? "." : "");
    }
    dt_buffer_append (&path, call->path.data, need == NEEDS_ANYTHING ? 0 : call->path.bytes);
    const int code = dt_client_get (call->client, dt_bytes (path.data, path.bytes), options,
                                    console_reply (call));
    dt_buffer_deinit (&path);
    return code;
}

static bool s_permit (console_call_t *call, s_need_t need, bool names_path)
{
    dt_call_options_t options = {
        .flags = DT_NO_VALUES, .timeout_ms = ASK_MS, .read_mode = DT_READ_STALE};
    int code = s_ask (call, need, &options);
    if (code == DT_INVALID_KEY || code == DT_KEY_TOO_LONG) {
        need = NEEDS_ANYTHING;
        code = s_ask (call, need, &options);
    }
    if (code == DT_DENIED) { // That node may not have heard of a new permission yet.
        options = (dt_call_options_t){.flags = DT_NO_VALUES, .timeout_ms = ASK_MS};
        code = s_ask (call, need, &options);
    }
    if (code == DT_DENIED && names_path) {
        console_error_field (call, "path", console_json_path (console_call_path (call), false));
    }
    return code != DT_DENIED || console_fail_reply (call, code);
}

bool console_body_permit (console_call_t *call)
{
    const s_need_t need = s_need (call);
    const bool is_document = need == NEEDS_READ && strcmp (call->request->method, "PUT") == 0;
    return s_permit (call, need, is_document) &&
           (!is_document || console_call_has (call, "dry_run") ||
            s_permit (call, NEEDS_CHANGE, true));
}

bool console_body_fits_value (console_call_t *call)
{
    dt_call_options_t options = {.flags = DT_NO_VALUES, .timeout_ms = ASK_MS};
    const int code =
        dt_client_get (call->client, console_call_path (call), &options, console_reply (call));
    const bool is_home = call->result && (code == DT_SUCCESS || code == DT_NOT_FOUND);
    options = (dt_call_options_t){.group = is_home ? call->result->group : 0, .timeout_ms = ASK_MS};
    dt_group_t group;
    const bool is_known =
        is_home &&
        dt_client_group_get (call->client, &options, console_reply (call)) == DT_SUCCESS &&
        dt_result_group (call->result, &group);
    dt_result_free (&call->result);
    for (uint32_t i = 0; is_known && i < group.settings_count; i++) {
        const dt_group_setting_t *setting = &group.settings[i];
        if (strcmp (setting->name, "value-bytes-max") == 0 &&
            call->request->reader.left > setting->value) {
            return console_refuse (call, 413, DT_VALUE_TOO_LONG,
                                   "a value can have at most %" PRIu64 " bytes (value-bytes-max)",
                                   setting->value);
        }
    }
    return true;
}

bool console_body_admit_json (console_call_t *call)
{
    const dt_buffer_t *body = &call->request->body;
    if (body->bytes <= CONSOLE_UNASKED_BYTES) {
        return true;
    }
    if (!console_body_permit (call)) {
        return false;
    }
    const size_t cost = service_json_cost (body->data, body->bytes);
    return cost <= SLACK_BYTES + CONFIG_COST_BODY_BYTE * body->bytes
               ? console_call_charge (call, cost)
               : console_invalid (call, "the body has more JSON values than any valid request of "
                                        "its size; look for empty objects or arrays");
}
