// dtctl_quota - how much may stand below a path: quota set, show, rm.
//
// Quotas are values below `@quota` (transport/protocol/protocol_quota.h), in the group where their
// subtree lives; what is used is asked of that group.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "base/dt_quantity.h"
#include "dtkv/admin/admin_page.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_mount.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "transport/protocol/protocol_quota.h"

enum { S_PAGE = 1000 };

static void s_simple_use (dtctl_t *self, const char *name, uint64_t used, uint64_t most)
{
    dtctl_output_simple (self->out, " %s=%llu", name, (unsigned long long) used);
    if (most != PROTOCOL_QUOTA_NONE) {
        dtctl_output_simple (self->out, "/%llu", (unsigned long long) most);
    }
}

static void s_record_max (dtctl_t *self, const char *name, uint64_t most)
{
    if (most == PROTOCOL_QUOTA_NONE) {
        dtctl_output_null (self->out, name);
    } else {
        dtctl_output_number (self->out, name, most);
    }
}

typedef struct {
    admin_quota_t quota; // Its path is owned.
    uint32_t group;      // The group that holds the quota.
} s_row_t;

// The quotas that are to be shown.
typedef struct {
    s_row_t *rows; // Owned.
    size_t count;
} s_rows_t;

static void s_show (dtctl_t *self, const s_row_t *row)
{
    const admin_quota_t *quota = &row->quota;
    const dt_bytes_t path = quota->path.bytes ? quota->path : dt_bytes (".", 1);
    dtctl_output_simple_bytes (self->out, path.data, path.bytes);
    dtctl_output_simple (self->out, "\t%s", admin_quota_state (quota));
    s_simple_use (self, "keys", quota->keys, quota->limits.keys_max);
    s_simple_use (self, "bytes", quota->bytes, quota->limits.bytes_max);
    dtctl_output_simple (self->out, " warn=%u%%\n", quota->limits.warn_percent);
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "path", path.data, path.bytes);
    dtctl_output_text (self->out, "state", admin_quota_state (quota));
    dtctl_output_number (self->out, "keys", quota->keys);
    s_record_max (self, "keys_max", quota->limits.keys_max);
    dtctl_output_number (self->out, "bytes", quota->bytes);
    s_record_max (self, "bytes_max", quota->limits.bytes_max);
    dtctl_output_number (self->out, "warn", quota->limits.warn_percent);
    dtctl_output_number (self->out, "group", row->group);
    dtctl_output_end (self->out);
}

static void s_keep (s_rows_t *self, const admin_quota_t *quota, uint32_t group)
{
    if ((self->count & (self->count - 1)) == 0) {
        self->rows = dt_realloc (self->rows, (2 * self->count + 1) * sizeof self->rows[0]);
    }
    s_row_t *row = &self->rows[self->count++];
    *row = (s_row_t){*quota, group};
    row->quota.path.data = dt_memdup (quota->path.data, quota->path.bytes);
}

static int s_compare (const void *a, const void *b)
{
    const s_row_t *one = a;
    const s_row_t *other = b;
    int order = dtkv_path_compare (one->quota.path.data, one->quota.path.bytes,
                                   other->quota.path.data, other->quota.path.bytes);
    return order ? order : (one->group > other->group) - (one->group < other->group);
}

// Show the rows in the order of their paths, and free them.
static void s_show_all (dtctl_t *self, s_rows_t *rows)
{
    const bool near_only = dtctl_args_has (&self->args, "near");
    if (rows->count > 1) {
        qsort (rows->rows, rows->count, sizeof rows->rows[0], s_compare);
    }
    for (size_t i = 0; i < rows->count; i++) {
        const s_row_t *row = &rows->rows[i];
        if (!near_only || strcmp (admin_quota_state (&row->quota), "ok") != 0) {
            s_show (self, row);
        }
        free ((void *) row->quota.path.data);
    }
    free (rows->rows);
}

// The group in which a path lives; 0: whatever the client asks anyway.
static uint32_t s_home (dtctl_t *self, dt_bytes_t path)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result = NULL;
    (void) dt_client_get (self->client, path, &options, &result);
    const uint32_t group = result ? result->group : 0;
    dt_result_free (&result);
    return group;
}

// What to ask for next.
typedef struct {
    const char *action; // Complaints begin with this.
    dt_bytes_t path;
    uint32_t group;
    uint64_t items_max;
    dt_buffer_t after; // owned: path given last
    bool more;         // there are some behind it
} s_page_t;

// Fetch a page of quotas, and add them to `rows` unless that is NULL. Returns 0, or an exit code
// after complaining.
static int s_fetch (dtctl_t *self, s_page_t *page, s_rows_t *rows)
{
    dt_buffer_t body = {0};
    dt_result_t *result;
    dt_call_options_t options = dtctl_call_options (self, 0);
    options.group = page->group ? page->group : options.group;
    const dt_bytes_t after = dt_bytes (page->after.data, page->after.bytes);
    admin_page_ask_quotas (&body, page->path, page->items_max, page->more ? &after : NULL);
    int code = dt_client_admin (self->client, DT_ADMIN_QUOTA_LIST, dt_bytes (body.data, body.bytes),
                                &options, &result);
    dt_buffer_deinit (&body);
    if (code == DT_UNKNOWN_OPERATION) {
        dt_result_free (&result);
        dtctl_complain ("%s: quotas are not available: the node runs an older version, or the "
                        "group is not a key-value store",
                        page->action);
        return DTCTL_EXIT_ERROR;
    }
    if (code != DT_SUCCESS) {
        // A group that a mount point names is out of reach. That is no mistake of the user.
        const bool is_down = code == DT_UNKNOWN_GROUP && page->group != self->group;
        const int rc = dtctl_fail_free (page->action, page->path, code, &result);
        return is_down ? DTCTL_EXIT_UNAVAILABLE : rc;
    }
    page->group = result->group ? result->group : dtctl_group_id (self);
    admin_page_t quotas;
    admin_quota_t quota;
    admin_page_open (&quotas, result);
    while (admin_page_next_quota (&quotas, &quota)) {
        if (rows) {
            s_keep (rows, &quota, page->group);
        }
    }
    bool good = admin_page_close (&quotas);
    page->more = quotas.more;
    dt_buffer_clear (&page->after);
    dt_buffer_append (&page->after, quotas.after_path.data, quotas.after_path.bytes);
    dt_result_free (&result);
    return good ? 0 : dtctl_fail_answer ("quota");
}

// Collect the quotas of one place, and find the places below it.
static int s_visit (dtctl_t *self, dtctl_places_t *places, size_t number, s_rows_t *rows)
{
    const dtctl_place_t *place = &places->places[number];
    char action[64] = "quota";
    if (number > 0) {
        snprintf (action, sizeof action, "quota: cannot ask group %" PRIu32 " about", place->group);
    }
    s_page_t page = {.action = action,
                     .path = dt_bytes (place->path.data, place->path.bytes),
                     .group = place->group,
                     .items_max = S_PAGE};
    int rc;
    do {
        rc = s_fetch (self, &page, rows);
    } while (rc == 0 && page.more);
    dt_buffer_deinit (&page.after);
    // The walk needs the group's number: without one, the client would follow the mount points.
    if (rc == 0 && page.group == 0) {
        dtctl_complain ("quota: mounted groups are left out, because no node told the number of "
                        "the first group; name it with --group");
        return DTCTL_EXIT_UNAVAILABLE;
    }
    places->places[number].group = page.group;
    return rc ? rc : dtctl_places_explore (self, places, number, DTCTL_EXPLORE_NAMES, action);
}

// A group that fails does not keep the quotas of the others from being shown.
static int s_list (dtctl_t *self, dt_bytes_t path)
{
    dtctl_places_t places = {0};
    s_rows_t rows = {0};
    int rc = 0;
    dtctl_places_add (&places, path, dt_bytes (NULL, 0), s_home (self, path));
    for (size_t i = 0; i < places.count; i++) {
        const int failure =
            i == 0 || places.places[i].group ? s_visit (self, &places, i, &rows) : 0;
        rc = rc ? rc : failure;
    }
    s_show_all (self, &rows);
    dtctl_places_deinit (&places);
    return rc;
}

// Read a flag that is a limit; what is not given is none.
static int s_take_limits (dtctl_t *self, protocol_quota_t *limits)
{
    const char *bytes = dtctl_args_value (&self->args, "bytes");
    uint64_t warn = PROTOCOL_QUOTA_WARN;
    *limits = (protocol_quota_t){.keys_max = PROTOCOL_QUOTA_NONE, .bytes_max = PROTOCOL_QUOTA_NONE};
    int rc = dtctl_take_number (self, "keys", INT64_MAX, &limits->keys_max);
    rc = rc ? rc : dtctl_take_number (self, "warn", 100, &warn);
    if (rc == 0 && bytes && dt_quantity_size (bytes, &limits->bytes_max) != 0) {
        rc = dtctl_usage (self, "--bytes %s: give a size such as 64MiB or 2GiB", bytes);
    }
    if (rc == 0 && warn == 0) {
        rc = dtctl_usage (self, "--warn must be a percentage from 1 to 100");
    }
    if (rc == 0 && (limits->keys_max & limits->bytes_max) == PROTOCOL_QUOTA_NONE) {
        rc = dtctl_usage (self, "quota set: give --keys, --bytes or both");
    }
    limits->warn_percent = (uint32_t) warn;
    return rc;
}

static void s_write_node (dt_bytes_t path, dt_buffer_t *node)
{
    dt_buffer_printf (node, PROTOCOL_QUOTA_PATH ".");
    protocol_quota_name_write (path.data, path.bytes, node);
}

static int s_set (dtctl_t *self, dt_bytes_t path, const protocol_quota_t *limits)
{
    s_page_t page = {.action = "quota", .path = path, .group = s_home (self, path), .items_max = 1};
    int rc = s_fetch (self, &page, NULL); // does the node know quotas?
    if (rc != 0) {
        dt_buffer_deinit (&page.after);
        return rc;
    }
    dt_buffer_t node = {0};
    dt_buffer_t value = {0};
    dt_result_t *result;
    dt_call_options_t options = dtctl_write_options (self, DT_PARENTS);
    options.group = page.group ? page.group : options.group;
    s_write_node (path, &node);
    protocol_quota_write (limits, &value);
    int code = dt_client_put (self->client, dt_bytes (node.data, node.bytes),
                              dt_bytes (value.data, value.bytes), &options, &result);
    if (dt_code_is_success (code)) {
        dt_result_free (&result);
        page.more = false;
        s_rows_t rows = {0};
        rc = s_fetch (self, &page, &rows);
        s_show_all (self, &rows);
    } else {
        rc = dtctl_fail_free ("quota set", path, code, &result);
    }
    dt_buffer_deinit (&node);
    dt_buffer_deinit (&value);
    dt_buffer_deinit (&page.after);
    return rc;
}

static int s_remove (dtctl_t *self, dt_bytes_t path)
{
    dt_buffer_t node = {0};
    dt_result_t *result;
    const uint32_t group = s_home (self, path);
    dt_call_options_t options = dtctl_write_options (self, 0);
    options.group = group ? group : options.group;
    s_write_node (path, &node);
    int code = dt_client_remove (self->client, dt_bytes (node.data, node.bytes), &options, &result);
    dt_buffer_deinit (&node);
    if (code == DT_NOT_FOUND) {
        dt_result_free (&result);
        dtctl_complain ("quota rm: no quota is set on %s", self->args.arguments[1]);
        return DTCTL_EXIT_NOT_FOUND;
    }
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("quota rm", path, code, &result);
    }
    dt_result_free (&result);
    return 0;
}

int dtctl_quota (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    const bool set = strcmp (verb, "set") == 0;
    const bool show = strcmp (verb, "show") == 0;
    const char *text = self->args.arguments_count > 1 ? self->args.arguments[1] : NULL;
    if (!set && !show && strcmp (verb, "rm") != 0) {
        return dtctl_usage (
            self, "quota %s: unknown subcommand; the subcommands are set, show and rm", verb);
    }
    if (!show && !text) {
        return dtctl_usage (
            self, "quota %s: specify which path the quota applies to; use . for the whole tree",
            verb);
    }
    if ((!set && (dtctl_args_has (&self->args, "keys") || dtctl_args_has (&self->args, "bytes") ||
                  dtctl_args_has (&self->args, "warn"))) ||
        (!show && dtctl_args_has (&self->args, "near"))) {
        return dtctl_usage (
            self,
            "--keys, --bytes and --warn are only for quota set, and --near is only for quota show");
    }
    protocol_quota_t limits;
    dt_bytes_t path;
    int rc = set ? s_take_limits (self, &limits) : 0;
    rc = rc ? rc : dtctl_connect (self);
    rc = rc ? rc : dtctl_take_path (self, text ? text : ".", true, &path);
    if (rc != 0) {
        return rc;
    }
    return set ? s_set (self, path, &limits) : show ? s_list (self, path) : s_remove (self, path);
}
