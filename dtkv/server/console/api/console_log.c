// console_log - returns a page of the writes that a subtree has kept, or that the nodes have in their logs.

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/server/console/api/console_caller.h"
#include "dtkv/server/console/api/console_changes_json.h"
#include "dtkv/server/console/api/console_moment.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/tree/document_past_log.h"
#include "dtkv/service/tree/document_typed_log.h"
#include "transport/protocol/protocol_hello.h"

// A page takes no further write once it has this many changes, or CONSOLE_CHANGES_BYTES.
enum { PAGE_CHANGES = 5000 };

// What one write did to keys and directories.
typedef struct {
    uint64_t created, changed, removed, renamed;
    uint64_t renamed_within; // So many of the removals are the old names of those.
    dt_buffer_t from, to;    // The first rename.
    bool has_several;        // Another one is not below it.
} s_counts_t;

typedef struct {
    dt_bytes_t path;
    uint64_t limit;  // The most writes.
    uint64_t before; // Only the writes before this index are shown.
    uint64_t after;  // Likewise, after this one.
    const document_log_t *log;
    uint64_t stamp; // Of the write at which the reading has stopped, in order to skip it; or 0.
    json_t *items;  // The writes, newest first.
    json_t *write;  // The last item while it still takes changes, or else NULL.
    uint64_t index; // Of the last item.
    console_changes_t changes; // Of `write`.
    s_counts_t counts;         // Likewise.
    size_t count, bytes;       // Of the changes of all finished items.
    uint64_t moment;           // Just before the present write of the retained log.
    bool is_full;              // An older write did not fit.
} s_page_t;

static dt_bytes_t s_view (const dt_buffer_t *buffer)
{
    return dt_bytes (buffer->data, buffer->bytes);
}

// A dot stands for a path that the caller may not read.
static bool s_is_renamed (const dt_version_t *version)
{
    return version->moved_from.bytes > 0 && *(const char *) version->moved_from.data != '.';
}

static void s_count (s_counts_t *self, dt_bytes_t top, const dt_version_t *version)
{
    if (!s_is_renamed (version)) {
        ++*(version->before.kind == DT_STATE_ABSENT  ? &self->created
            : version->after.kind == DT_STATE_ABSENT ? &self->removed
                                                     : &self->changed);
        return;
    }
    if (self->renamed++ == 0) {
        dt_buffer_append (&self->from, version->moved_from.data, version->moved_from.bytes);
        dt_buffer_append (&self->to, version->path.data, version->path.bytes);
    }
    self->renamed_within += client_path_is_within (version->moved_from, top);
    self->has_several |= !client_path_is_within (version->path, s_view (&self->to));
}

static json_t *s_show_counts (const s_counts_t *self)
{
    json_t *rename =
        self->renamed == 0 || self->has_several
            ? nullptr
            : json_pack ("{s:o, s:o}", "from", console_json_path (s_view (&self->from), false),
                         "to", console_json_path (s_view (&self->to), false));
    const uint64_t removed =
        self->removed > self->renamed_within ? self->removed - self->renamed_within : 0;
    return json_pack ("{s:o, s:o, s:o, s:o, s:o*}", "created", console_json_number (self->created),
                      "changed", console_json_number (self->changed), "removed",
                      console_json_number (removed), "renamed", console_json_number (self->renamed),
                      "rename", rename);
}

static void s_finish_write (s_page_t *self)
{
    if (self->write) {
        self->count += json_array_size (self->changes.items);
        self->bytes += self->changes.bytes;
        if (!self->log || !self->changes.has_more) { // The rest of a kept write is not read.
            json_object_set_new (self->write, "counts", s_show_counts (&self->counts));
        }
        dt_buffer_deinit (&self->counts.from);
        dt_buffer_deinit (&self->counts.to);
        self->counts = (s_counts_t){};
        console_changes_move (&self->changes, self->write);
        self->write = NULL;
    }
}

static void s_begin_write (s_page_t *self, const dt_version_t *version)
{
    const dt_bytes_t name = version->writer_name;
    self->index = version->index;
    self->write =
        json_pack ("{s:o, s:o, s:o, s:o, s:b}", "index", console_json_number (version->index),
                   "time_ms", console_json_number (version->time_ms), "writer_name",
                   name.bytes ? console_json_text (name) : json_null (), "message",
                   console_json_text (version->message), "complete", version->is_complete);
    json_object_set_new (self->write, "writer", console_json_digits (version->writer));
    const uint64_t before = self->log ? document_log_before (self->log, version) : self->moment;
    const uint64_t before_ms = protocol_past_time_ms (before);
    json_object_set_new (self->write, "revert_to",
                         before_ms ? json_pack ("{s:o}", "time", console_moment_show (before_ms))
                         : before  ? json_pack ("{s:o}", "index", console_json_number (before))
                                   : json_null ());
    json_array_append_new (self->items, self->write);
}

// False if the write has as many changes as can be shown.
static bool s_add_change (s_page_t *self, const dt_version_t *version, document_retype_t retype)
{
    json_t *item =
        console_changes_add (&self->changes, version->path, version->before, version->after);
    console_changes_set_types (item, retype.before, retype.after);
    if (!document_is_types (version->path)) {
        s_count (&self->counts, self->path, version);
    }
    if (item && s_is_renamed (version)) {
        json_object_set_new (item, "moved_from", console_json_path (version->moved_from, false));
    }
    return item != NULL;
}

static bool s_take (void *user, const dt_version_t *version, document_retype_t retype)
{
    s_page_t *self = user;
    if (version->index == self->before) {
        self->stamp = self->log->stamp;
        return false;
    }
    if (version->index <= self->after) {
        return false;
    }
    if (version->index != self->index) {
        s_finish_write (self);
        self->is_full = json_array_size (self->items) == self->limit ||
                        self->count >= PAGE_CHANGES || self->bytes >= CONSOLE_CHANGES_BYTES;
        if (self->is_full) {
            return false;
        }
        s_begin_write (self, version);
    }
    const bool is_added = s_add_change (self, version, retype);
    self->stamp = is_added ? 0 : self->log->stamp;
    return is_added;
}

static void s_answer (s_page_t *self, console_caller_t *caller)
{
    document_typed_log_t typed = {
        {&caller->base, console_call_path (caller->call), .may_keep_none = true},
        s_take,
        .user = self};
    document_log_t *log = &typed.log;
    if (self->before != UINT64_MAX) { // An index of 0 would begin with the newest write.
        log->cursor.index = self->before > 1 ? self->before : 1;
    }
    self->log = log;
    int rc = 0;
    for (bool more = true; rc == 0 && more;) {
        rc = document_typed_log_page (&typed);
        more = log->has_more;
        if (self->stamp != 0) { // Skip the rest of this write without reading it.
            s_finish_write (self);
            log->cursor = (dt_versions_cursor_t){.index = self->stamp - 1};
            self->stamp = 0;
            more = log->cursor.index > 0;
        }
    }
    s_finish_write (self);
    document_typed_log_deinit (&typed);
    if (rc == 0) {
        console_answer_json (
            caller->call, 200,
            json_pack ("{s:b, s:o, s:O, s:O*}", "kept", log->is_kept || self->index > 0, "next",
                       self->is_full ? console_json_number (self->index) : json_null (), "items",
                       self->items, "notes", caller->notes));
    }
}

// The page numbers its writes with a marker of this name (page/write.js).
static bool s_is_page_marker (dt_bytes_t path)
{
    static const char start[] = "console-once-";
    constexpr size_t ID_DIGITS = 16;
    const dt_bytes_t name = document_segment (path);
    return name.bytes == strlen (start) + ID_DIGITS &&
           memcmp (name.data, start, strlen (start)) == 0;
}

static bool s_take_retained (void *user, const dt_version_t *version, document_retype_t retype)
{
    s_page_t *self = user;
    if (s_is_page_marker (version->path)) {
        return true;
    }
    if (version->index != self->index) {
        s_finish_write (self);
        s_begin_write (self, version);
    }
    (void) s_add_change (self, version, retype);
    return true;
}

static void s_answer_since (s_page_t *self, console_caller_t *caller, dt_diff_range_t range)
{
    const dt_bytes_t path = console_call_path (caller->call);
    console_moment_answer (caller->call, range.from_index);
    if (document_past_choose (&caller->base, path, DOCUMENT_PAST_LOG, &range.from_index,
                              &range.to_index) != 0) {
        return;
    }
    if (!protocol_past_is_marked (range.from_index)) { // The kept versions reach further back.
        self->after = range.from_index;
        self->before = range.to_index ? range.to_index + 1 : UINT64_MAX;
        s_answer (self, caller);
        return;
    }
    range.items_max = (uint32_t) self->limit;
    const int rc =
        document_past_log_page (&caller->base, path, &range, &self->moment, s_take_retained, self);
    s_finish_write (self);
    if (rc == 0) {
        const uint64_t until_ms = protocol_past_time_ms (range.to_index);
        console_answer_json (caller->call, 200,
                             json_pack ("{s:b, s:n, s:o, s:O}", "kept", true, "next", "next_until",
                                        until_ms ? console_moment_show (until_ms) : json_null (),
                                        "items", self->items));
    }
}

// How far back the past of the path's own group reaches, at one of its replicas.
static void s_answer_reach (console_call_t *call)
{
    const dt_call_options_t options = {
        .group = console_group_of (call->client, console_call_path (call))};
    const int code = client_group_status (call->client, &options, console_reply (call));
    if (code != DT_SUCCESS) {
        console_fail_reply (call, code);
        return;
    }
    const msgpack_slice_t status = {call->result->body.data, call->result->body.bytes};
    const uint64_t from_ms = protocol_status_find (status, "past_from_ms").number;
    console_answer_json (call, 200,
                         json_pack ("{s:b, s:n, s:[], s:I, s:o}", "kept", from_ms != 0, "next",
                                    "items", "now_ms", (json_int_t) call->env->wall_ms (call->env),
                                    "past_from_ms",
                                    from_ms ? console_json_number (from_ms) : json_null ()));
}

void console_log_get (console_call_t *call)
{
    s_page_t self = {console_call_path (call), .before = UINT64_MAX, .items = json_array ()};
    console_caller_t caller = {0};
    dt_diff_range_t range = {0};
    bool wants_reach;
    const bool has_since = console_call_has (call, "since");
    const bool is_read = console_call_limit (call, &self.limit) &&
                         console_call_number (call, "before", UINT64_MAX, &self.before) &&
                         console_moment_parameter (call, "since", &range.from_index) &&
                         console_moment_parameter (call, "until", &range.to_index) &&
                         (has_since || !console_call_has (call, "until") ||
                          console_invalid (call, "the parameter until needs since")) &&
                         console_call_flag (call, "reach", &wants_reach);
    if (is_read && wants_reach) {
        s_answer_reach (call);
    } else if (is_read && console_caller_init (&caller, call) &&
               console_call_flag (call, "reveal", &caller.base.reveals)) {
        if (has_since && self.before != UINT64_MAX) {
            range.to_index = self.before > 1 ? self.before - 1 : 1;
        }
        has_since ? s_answer_since (&self, &caller, range) : s_answer (&self, &caller);
    }
    console_caller_deinit (&caller);
    json_decref (self.items);
}
