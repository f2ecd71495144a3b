// console_quotas - how much may stand below a path, and what is used of it.

#include "dtkv/console/api/console_routes.h"
#include "dtkv/service/cluster/admin_quotas.h"

static json_t *s_show_max (uint64_t most)
{
    return most == PROTOCOL_QUOTA_NONE ? json_null () : json_integer ((json_int_t) most);
}

static json_t *s_show_quota (const admin_quota_row_t *row)
{
    const admin_quota_t *quota = &row->quota;
    json_t *self = console_json_key (quota->path, true);
    json_object_update_new (
        self, json_pack ("{s:s, s:I, s:o, s:I, s:o, s:I}", "state", admin_quota_state (quota),
                         "keys", (json_int_t) quota->keys, "keys_max",
                         s_show_max (quota->limits.keys_max), "bytes", (json_int_t) quota->bytes,
                         "bytes_max", s_show_max (quota->limits.bytes_max), "warn",
                         (json_int_t) quota->limits.warn_percent));
    json_object_set_new (self, "group", json_integer (row->group));
    if (quota->limits.disk_max != PROTOCOL_QUOTA_NONE) {
        json_object_set_new (self, "disk", json_integer ((json_int_t) quota->disk));
        json_object_set_new (self, "disk_max", s_show_max (quota->limits.disk_max));
    }
    return self;
}

typedef struct {
    console_call_t *call;
    json_t *left_out; // The mounted subtrees that could not be asked.
} s_listing_t;

// Returns 1 after answering the request.
static int s_on_failure (void *context, const admin_quotas_failure_t *failure)
{
    s_listing_t *listing = context;
    if (!failure->is_mounted) {
        console_fail (listing->call, failure->code, failure->result);
        return 1;
    }
    json_array_append_new (listing->left_out,
                           console_json_left_out (failure->path, failure->group, failure->code));
    return 0;
}

static json_t *s_show_page (const admin_quotas_t *found, bool near_only, json_t *left_out)
{
    json_t *items = json_array ();
    for (size_t i = 0; i < found->count; i++) {
        if (!near_only || strcmp (admin_quota_state (&found->rows[i].quota), "ok") != 0) {
            json_array_append_new (items, s_show_quota (&found->rows[i]));
        }
    }
    json_t *next = found->has_more && found->count > 0
                       ? console_json_path (found->rows[found->count - 1].quota.path, false)
                       : json_null ();
    return json_pack ("{s:o, s:o, s:O}", "next", next, "items", items, "left_out", left_out);
}

void console_quotas (console_call_t *call)
{
    uint64_t limit;
    dt_buffer_t after = {0};
    bool near_only;
    if (!console_call_flag (call, "near", &near_only) || !console_call_limit (call, &limit) ||
        !console_call_place (call, "after", &after)) {
        dt_buffer_deinit (&after);
        return;
    }
    const dt_bytes_t last = dt_bytes (after.data, after.bytes);
    s_listing_t listing = {.call = call, .left_out = json_array ()};
    const admin_quotas_query_t query = {
        .client = call->client,
        .path = console_call_path (call),
        .group = console_group_of (call->client, console_call_path (call)),
        .after = console_call_has (call, "after") ? &last : NULL,
        .rows_max = limit,
        .on_failure = s_on_failure,
        .context = &listing,
    };
    admin_quotas_t found = {0};
    const bool is_read = admin_quotas_collect (&found, &query) == 0;
    size_t bytes = 0;
    for (size_t i = 0; i < found.count; i++) {
        bytes += found.rows[i].quota.path.bytes;
    }
    if (is_read && console_call_charge_json (call, found.count, bytes)) {
        console_answer_json (call, 200, s_show_page (&found, near_only, listing.left_out));
    }
    admin_quotas_deinit (&found);
    json_decref (listing.left_out);
    dt_buffer_deinit (&after);
}
