// console_quotas - how much may stand below a path, and what is used of it.

#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_span.h"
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
        self,
        json_pack ("{s:s, s:I, s:o, s:I, s:o, s:I}", "state", admin_quota_state (quota), "keys",
                   (json_int_t) quota->keys, "keys_max", s_show_max (quota->keys_max), "bytes",
                   (json_int_t) quota->bytes, "bytes_max", s_show_max (quota->limits.bytes_max),
                   "warn", (json_int_t) quota->limits.warn_percent));
    json_object_set_new (self, "group", json_integer (row->group));
    if (quota->limits.disk_max != PROTOCOL_QUOTA_NONE) {
        json_object_set_new (self, "disk", json_integer ((json_int_t) quota->disk));
        json_object_set_new (self, "disk_max", s_show_max (quota->limits.disk_max));
    }
    return self;
}

typedef struct {
    console_call_t *call;
    console_span_t span;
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

static int s_filter (void *context, dt_bytes_t mount)
{
    return console_span_filter (&((s_listing_t *) context)->span, mount);
}

static json_t *s_show_page (const admin_quotas_t *found, bool near_only, const s_listing_t *listing)
{
    json_t *items = json_array ();
    for (size_t i = 0; i < found->count; i++) {
        const admin_quota_t *quota = &found->rows[i].quota;
        if (!console_span_is_beyond (&listing->span, quota->path) &&
            (!near_only || strcmp (admin_quota_state (quota), "ok") != 0)) {
            json_array_append_new (items, s_show_quota (&found->rows[i]));
        }
    }
    const bool is_cut = found->has_more && found->count > 0;
    json_t *next = console_span_next (&listing->span,
                                      is_cut ? &found->rows[found->count - 1].quota.path : NULL);
    return console_json_with_params (
        json_pack ("{s:o, s:o, s:O}", "next", next, "items", items, "left_out", listing->left_out));
}

void console_quotas (console_call_t *call)
{
    s_listing_t listing = {.call = call};
    bool near_only;
    if (!console_call_flag (call, "near", &near_only) || !console_span_read (&listing.span, call)) {
        console_span_deinit (&listing.span);
        return;
    }
    const dt_bytes_t last = dt_bytes (listing.span.after.data, listing.span.after.bytes);
    listing.left_out = json_array ();
    const admin_quotas_query_t query = {
        .client = call->client,
        .path = console_call_path (call),
        .group = console_group_of (call->client, console_call_path (call)),
        .after = console_call_has (call, "after") ? &last : NULL,
        .rows_max = listing.span.limit,
        .filter = s_filter,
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
        console_answer_json (call, 200, s_show_page (&found, near_only, &listing));
    }
    admin_quotas_deinit (&found);
    json_decref (listing.left_out);
    console_span_deinit (&listing.span);
}
