// console_quotas - how much may stand below a path, and what is used of it.

#include "dtkv/admin/admin_page.h"
#include "dtkv/console/console_routes.h"

static json_t *s_show_max (uint64_t most)
{
    return most == PROTOCOL_QUOTA_NONE ? json_null () : json_integer ((json_int_t) most);
}

static json_t *s_show_quota (const admin_quota_t *quota)
{
    json_t *self = console_json_key (quota->path, true);
    json_object_update_new (
        self, json_pack ("{s:s, s:I, s:o, s:I, s:o, s:I}", "state", admin_quota_state (quota),
                         "keys", (json_int_t) quota->keys, "keys_max",
                         s_show_max (quota->limits.keys_max), "bytes", (json_int_t) quota->bytes,
                         "bytes_max", s_show_max (quota->limits.bytes_max), "warn",
                         (json_int_t) quota->limits.warn_percent));
    return self;
}

void console_quotas (console_call_t *call)
{
    static const char *const parameters[] = {"limit", "after", "near", NULL};
    uint64_t limit;
    dt_buffer_t after = {0};
    dt_buffer_t body = {0};
    dt_result_t *result = NULL;
    bool near_only;
    if (!console_call_allows (call, parameters) || !console_call_flag (call, "near", &near_only) ||
        !console_call_limit (call, &limit) || !console_call_place (call, "after", &after)) {
        dt_buffer_deinit (&after);
        return;
    }
    const dt_bytes_t last = dt_bytes (after.data, after.bytes);
    admin_page_ask_quotas (&body, console_call_path (call), limit,
                           console_call_has (call, "after") ? &last : NULL);
    dt_buffer_deinit (&after);
    uint32_t group = console_group_of (call->client, console_call_path (call));
    if (!dt_code_is_success (console_ask_page (call, DT_ADMIN_QUOTA_LIST, &body, group, &result))) {
        return;
    }
    admin_page_t page;
    json_t *items = json_array ();
    admin_page_open (&page, result);
    for (admin_quota_t quota; admin_page_next_quota (&page, &quota);) {
        if (!near_only || strcmp (admin_quota_state (&quota), "ok") != 0) {
            json_array_append_new (items, s_show_quota (&quota));
        }
    }
    if (admin_page_close (&page)) {
        console_answer_page (call, items,
                             page.more ? console_json_path (page.after_path, false) : json_null ());
    } else {
        json_decref (items);
        console_fail (call, DT_MALFORMED, NULL);
    }
    dt_result_free (&result);
}
