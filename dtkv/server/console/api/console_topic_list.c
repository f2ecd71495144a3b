// console_topic_list - one page of the topics below a path, in the order of their paths.
//
// Each mounted group is asked separately, so that a group that is down does not hide the others.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_span.h"
#include "dtkv/server/console/api/console_topic_json.h"
#include "raft/session/dtkv_path.h"

enum {
    OBJECT_BYTES = 1024,          // About the memory for a topic or consumer, without its path.
    PAGE_BYTES = 4 * 1024 * 1024, // A page of several topics takes no more memory than this.
};

typedef struct {
    dt_buffer_t path; // Owned.
    json_t *shown;    // Owned.
    size_t bytes;     // What it counts towards PAGE_BYTES.
} s_row_t;

typedef struct {
    console_span_t span;
    s_row_t *rows; // The first topics found so far, sorted. There is space for limit + 1.
    size_t count;
    size_t bytes;     // Of all rows.
    bool has_more;    // A topic after the last row has been left out.
    json_t *left_out; // The mounted subtrees that could not be listed.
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
    if (!s_is_after (path, &self->span.after)) {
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
    while (self->count > self->span.limit || (self->count > 1 && self->bytes > PAGE_BYTES)) {
        s_drop_last (self);
        self->has_more = true;
    }
    return true;
}

static void s_leave_out (void *user, dt_bytes_t path, uint32_t group, int code)
{
    json_array_append_new (((s_listing_t *) user)->left_out,
                           console_json_left_out (path, group, code));
}

static int s_filter (void *user, dt_bytes_t mount)
{
    return console_span_filter (&((s_listing_t *) user)->span, mount);
}

static json_t *s_show_page (const s_listing_t *self)
{
    json_t *items = json_array ();
    dt_bytes_t path = {0};
    for (size_t i = 0; i < self->count; i++) {
        path = dt_bytes (self->rows[i].path.data, self->rows[i].path.bytes);
        if (!console_span_is_beyond (&self->span, path)) {
            json_array_append (items, self->rows[i].shown);
        }
    }
    json_t *next = console_span_next (&self->span, self->has_more ? &path : NULL);
    return console_json_with_params (
        json_pack ("{s:o, s:o, s:O}", "next", next, "items", items, "left_out", self->left_out));
}

void console_topic_list (console_call_t *call)
{
    s_listing_t self = {0};
    if (!console_call_allows (call, CONSOLE_NAMES ("limit", "after", "past")) ||
        !console_span_read (&self.span, call) || !console_call_take_turn (call)) {
        console_span_deinit (&self.span);
        return;
    }
    self.rows = dt_zalloc (self.span.limit + 1, sizeof *self.rows);
    const dt_bytes_t path = console_call_path (call);
    const dt_call_options_t options = {.group = console_group_of (call->client, path)};
    self.left_out = json_array ();
    const int code = options.group
                         ? client_topic_walk (call->client, path, s_visit, s_leave_out, s_filter,
                                              &self, &options, console_reply (call))
                         : DT_UNKNOWN_GROUP;
    console_finish_json (call, code, 200,
                         code == DT_SUCCESS ? console_with_past (call, s_show_page (&self)) : NULL);
    json_decref (self.left_out);
    while (self.count > 0) {
        s_drop_last (&self);
    }
    free (self.rows);
    console_span_deinit (&self.span);
}
