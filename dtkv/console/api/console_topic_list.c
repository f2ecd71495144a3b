// console_topic_list - one page of the topics below a path, in the order of their paths.
//
// Each mounted group is asked separately, so that a group that is down does not hide the others.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/console/api/console_routes.h"
#include "dtkv/console/api/console_topic_json.h"
#include "dtkv/core/tree/dtkv_path.h"

enum {
    MOUNTED_MS = 3000,            // The timeout for a mounted group.
    OBJECT_BYTES = 1024,          // About the memory for a topic or consumer, without its path.
    PAGE_BYTES = 4 * 1024 * 1024, // A page of several topics takes no more memory than this.
};

typedef struct {
    dt_buffer_t path; // Owned.
    json_t *shown;    // Owned.
    size_t bytes;     // What it counts towards PAGE_BYTES.
} s_row_t;

typedef struct {
    dt_buffer_t path; // Owned.
    uint32_t group;   // The group that has the subtree.
} s_subtree_t;

typedef struct {
    dt_client_t *client;
    dt_buffer_t after; // The page begins after this path.
    uint64_t limit;
    s_row_t *rows; // The first topics found so far, sorted. There is space for limit + 1.
    size_t count;
    size_t bytes;        // Of all rows.
    bool has_more;       // A topic after the last row has been left out.
    dt_buffer_t pending; // The s_subtree_t that are still to be listed.
} s_listing_t;

static bool s_is_after (dt_bytes_t path, const dt_buffer_t *other)
{
    return other->bytes == 0 ||
           dtkv_path_compare (path.data, path.bytes, other->data, other->bytes) > 0;
}

static void s_drop_last (s_listing_t *self)
{
    s_row_t *row = &self->rows[--self->count];
    self->bytes -= row->bytes;
    dt_buffer_deinit (&row->path);
    json_decref (row->shown);
}

static bool s_visit (void *user, dt_bytes_t path, const dt_topic_t *topic)
{
    s_listing_t *self = user;
    if (!s_is_after (path, &self->after)) {
        return true;
    }
    size_t at = self->count;
    for (; at > 0 && !s_is_after (path, &self->rows[at - 1].path); at--) {
        self->rows[at] = self->rows[at - 1];
    }
    if (at == self->count && self->has_more) {
        return false; // The group's other topics come even later.
    }
    s_row_t *row = &self->rows[at];
    *row = (s_row_t){.shown = console_json_topic (path, topic),
                     .bytes = (OBJECT_BYTES + path.bytes) * (topic->consumers.left + 1)};
    dt_buffer_append (&row->path, path.data, path.bytes);
    self->bytes += row->bytes;
    self->count++;
    while (self->count > self->limit || (self->count > 1 && self->bytes > PAGE_BYTES)) {
        s_drop_last (self);
        self->has_more = true;
    }
    return true;
}

// Collect one group's topics and mount points. The walk ends, because their paths get longer.
static int s_list_group (s_listing_t *self, dt_bytes_t path, dt_call_options_t options,
                         dt_result_t **result_p)
{
    int code = dt_client_topic_list (self->client, path, s_visit, self, &options, result_p);
    if (code != DT_SUCCESS) {
        return code;
    }
    options.flags = DT_RECURSIVE | DT_MOUNTS_ONLY;
    dt_list_t *list = dt_list_open (self->client, path, 0, &options);
    for (dt_list_item_t item; (code = dt_list_next (list, &item)) == DT_SUCCESS;) {
        s_subtree_t mount = {0};
        if (dt_node_group (&item.node, &mount.group) && mount.group != 0) {
            dt_buffer_append (&mount.path, path.data, path.bytes);
            dt_buffer_append (&mount.path, ".", path.bytes > 0);
            dt_buffer_append (&mount.path, item.name.data, item.name.bytes);
            dt_buffer_append (&self->pending, &mount, sizeof mount);
        }
    }
    code = dt_list_done (list) ? DT_SUCCESS : code;
    dt_list_close (&list);
    return code;
}

// One group can have many partitions. If it is down, only the first of them waits for the timeout.
// `outages` maps the numbers of such groups to their codes.
static int s_list_mount (s_listing_t *self, dt_bytes_t path, uint32_t group, json_t *outages)
{
    char name[16];
    snprintf (name, sizeof name, "%" PRIu32, group);
    const json_t *known = json_object_get (outages, name);
    if (known) {
        return (int) json_integer_value (known);
    }
    const dt_call_options_t options = {.group = group, .timeout_ms = MOUNTED_MS};
    const int code = s_list_group (self, path, options, NULL);
    if (code == DT_UNKNOWN_GROUP || code == DT_TIMEOUT || code == DT_NOT_LEADER ||
        code == DT_NOT_READY) {
        json_object_set_new (outages, name, json_integer (code));
    }
    return code;
}

// Returns the subtrees that could not be listed.
static json_t *s_list_mounted (s_listing_t *self)
{
    json_t *left_out = json_array (), *outages = json_object ();
    for (s_subtree_t mount; self->pending.bytes > 0; dt_buffer_deinit (&mount.path)) {
        self->pending.bytes -= sizeof mount;
        memcpy (&mount, self->pending.data + self->pending.bytes, sizeof mount);
        const dt_bytes_t path = dt_bytes (mount.path.data, mount.path.bytes);
        const int code = s_list_mount (self, path, mount.group, outages);
        if (code != DT_SUCCESS) {
            json_array_append_new (left_out, json_pack ("{s:o, s:I, s:s}", "path",
                                                        console_json_path (path, true), "group",
                                                        (json_int_t) mount.group, "error",
                                                        dt_code_name (code)));
        }
    }
    json_decref (outages);
    return left_out;
}

static json_t *s_show_page (const s_listing_t *self, json_t *left_out)
{
    json_t *items = json_array ();
    for (size_t i = 0; i < self->count; i++) {
        json_array_append (items, self->rows[i].shown);
    }
    json_t *next = self->has_more
                       ? json_object_get (json_array_get (items, self->count - 1), "path")
                       : json_null ();
    return json_pack ("{s:O, s:o, s:O}", "next", next, "items", items, "left_out", left_out);
}

void console_topic_list (console_call_t *call)
{
    static const char *const parameters[] = {"limit", "after", NULL};
    s_listing_t self = {.client = call->client};
    if (!console_call_allows (call, parameters) || !console_call_limit (call, &self.limit) ||
        !console_call_place (call, "after", &self.after)) {
        dt_buffer_deinit (&self.after);
        return;
    }
    self.rows = dt_zalloc (self.limit + 1, sizeof *self.rows);
    const dt_bytes_t path = console_call_path (call);
    const dt_call_options_t options = {.group = console_group_of (call->client, path)};
    dt_result_t *result = NULL;
    const int code =
        options.group ? s_list_group (&self, path, options, &result) : DT_UNKNOWN_GROUP;
    json_t *left_out = s_list_mounted (&self);
    if (code == DT_SUCCESS) {
        console_answer_json (call, 200, s_show_page (&self, left_out));
    } else {
        console_fail_free (call, code, &result);
    }
    json_decref (left_out);
    while (self.count > 0) {
        s_drop_last (&self);
    }
    free (self.rows);
    dt_buffer_deinit (&self.pending);
    dt_buffer_deinit (&self.after);
}
