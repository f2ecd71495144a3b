// `%types` comes before most of its siblings in a write. So its names are collected, each key of the
// write takes its own, and those that remain at the end are keys whose value has stayed the same.
//
// The log of a single key lacks the `%types` beside it. Their logs are read first, and merged in.

#include "dtkv/service/tree/document_typed_log.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "raft/session/dtkv_path.h"

// What one write did to the path's own type in one `%types` key.
struct document_own_type {
    dt_version_t write;
    uint64_t stamp;
    dt_buffer_t texts; // Its writer's name and its message.
    protocol_type_t before, after;
};

// A copy of a version's write, whose texts replace the buffer's content.
static dt_version_t s_keep_write (const dt_version_t *version, dt_buffer_t *texts)
{
    dt_buffer_clear (texts);
    dt_buffer_append (texts, version->writer_name.data, version->writer_name.bytes);
    dt_buffer_append (texts, version->message.data, version->message.bytes);
    dt_buffer_append (texts, "", 1);
    dt_version_t write = *version;
    write.writer_name.data = texts->data;
    write.message.data = texts->data + version->writer_name.bytes;
    write.moved_from = dt_bytes (NULL, 0);
    return write;
}

// Get the present node. *result_p is replaced.
static int s_get (service_caller_t *caller, dt_bytes_t path, dt_result_t **result_p,
                  dt_node_t *node)
{
    const dt_call_options_t options = caller->options (caller, 0);
    dt_result_free (result_p);
    const int code = dt_client_get (caller->client, path, &options, result_p);
    return code == DT_SUCCESS && !dt_result_node (*result_p, node) ? DT_NOT_FOUND : code;
}

// The state of a key at an index. It is unknown unless it was a key and is kept.
static int s_state_at (service_caller_t *caller, dt_bytes_t path, uint64_t index,
                       dt_result_t **result_p, dt_state_t *state)
{
    const dt_call_options_t options = caller->options (caller, 0);
    dt_iterator_t items;
    dt_diff_item_t item = {0};
    *state = (dt_state_t){.kind = DT_STATE_UNKNOWN};
    int code = dt_client_versions_diff (caller->client, path, (dt_versions_diff_t){.index = index},
                                        &options, result_p);
    if (code == DT_SUCCESS && !dt_result_diff (*result_p, &items, NULL)) {
        return service_refuse_reply (caller);
    }
    if (code == DT_SUCCESS && !dt_diff_item_next (&items, &item)) {
        code = s_get (caller, path, result_p, &item.before);
        item.has_before = true;
        item.path = path;
    }
    if (code == DT_SUCCESS && item.has_before && item.before.flags == 0 &&
        item.path.bytes == path.bytes) {
        *state = (dt_state_t){DT_STATE_KEY, item.before.value};
    }
    return code == DT_SUCCESS || code == DT_COMPACTED || code == DT_NOT_FOUND ||
                   code == DT_PARENT_NOT_DIR
               ? 0
               : caller->fail (caller, path, code, *result_p);
}

static bool s_pass_on (document_typed_log_t *self, dt_version_t version, uint64_t stamp,
                       document_retype_t retype)
{
    document_secrets_recall (&self->secrets, stamp);
    document_secrets_mask_states (&self->secrets, version.path, &version.before, &version.after);
    return self->each (self->user, &version, retype);
}

// Show a key in a write, if it was a key before and after. If it is the log's own path and has a new value,
// the log has that write already. Returns false to stop.
static bool s_show_retyped (document_typed_log_t *self, dt_version_t write, uint64_t stamp,
                            dt_bytes_t path, document_retype_t retype)
{
    service_caller_t *caller = self->log.caller;
    dt_result_t *results[2] = {0};
    const dt_state_t *before = &write.before, *after = &write.after;
    write.path = path;
    self->rc = s_state_at (caller, path, stamp - 1, &results[0], &write.before);
    self->rc = self->rc ? self->rc : s_state_at (caller, path, stamp, &results[1], &write.after);
    const bool stays = self->rc == 0 && before->kind == DT_STATE_KEY &&
                       after->kind == DT_STATE_KEY &&
                       (path.bytes > self->log.path.bytes ||
                        dtkv_bytes_compare (before->value.data, before->value.bytes,
                                            after->value.data, after->value.bytes) == 0);
    const bool goes_on = stays ? s_pass_on (self, write, stamp, retype) : self->rc == 0;
    dt_result_free (&results[0]);
    dt_result_free (&results[1]);
    return goes_on;
}

// Reads the log of one `%types` key.
typedef struct {
    document_log_t log;
    document_typed_log_t *typed;
} s_own_log_t;

static bool s_add_own (void *user, const dt_version_t *version)
{
    const s_own_log_t *reading = user;
    document_typed_log_t *self = reading->typed;
    const dt_bytes_t name = document_segment (self->log.path);
    document_own_type_t own = {.stamp = reading->log.stamp};
    if (document_types_find (version->before, name, &own.before) &&
        document_types_find (version->after, name, &own.after) && own.before != own.after) {
        own.write = s_keep_write (version, &own.texts);
        self->own = dt_realloc (self->own, (self->own_count + 1) * sizeof own);
        self->own[self->own_count++] = own;
    }
    self->has_part |= version->before.kind != DT_STATE_UNKNOWN;
    return true;
}

static int s_newest_first (const void *one, const void *other)
{
    const uint64_t a = ((const document_own_type_t *) one)->stamp;
    const uint64_t b = ((const document_own_type_t *) other)->stamp;
    return (a < b) - (a > b);
}

// There are no changes if the path is a directory, or if its `%types` keep no versions or may not be read.
static int s_read_own (document_typed_log_t *self)
{
    service_caller_t *caller = self->log.caller;
    const dt_bytes_t prefix = document_prefix (self->log.path);
    if (prefix.bytes == 0 || document_is_types (self->log.path)) {
        return 0;
    }
    dt_result_t *result = NULL;
    dt_node_t node = {0};
    dt_buffer_t path = {0};
    const int code = s_get (caller, self->log.path, &result, &node);
    self->has_part = code == DT_SUCCESS ? node.flags == 0 : code == DT_NOT_FOUND;
    int rc = 0;
    for (size_t part = 0; rc == 0 && self->has_part; part++) {
        s_own_log_t own = {{caller, document_types_path (&path, prefix, part), s_add_own, &own,
                            .may_be_hidden = true, .cursor.index = self->log.cursor.index},
                           self};
        self->has_part = s_get (caller, own.log.path, &result, &node) == DT_SUCCESS;
        do {
            rc = document_log_page (&own.log);
        } while (rc == 0 && own.log.has_more);
        self->has_part &= own.log.is_kept;
        dt_result_free (&own.log.result);
    }
    if (self->own_count > 0) {
        qsort (self->own, self->own_count, sizeof *self->own, s_newest_first);
    }
    dt_result_free (&result);
    dt_buffer_deinit (&path);
    return rc;
}

// Show the changes of the path's own type after a stamp.
static bool s_show_own (document_typed_log_t *self, uint64_t after_stamp)
{
    bool goes_on = true;
    while (goes_on && self->own_next < self->own_count &&
           self->own[self->own_next].stamp > after_stamp) {
        const uint64_t stamp = self->own[self->own_next].stamp;
        const dt_version_t write = self->own[self->own_next].write;
        protocol_type_t before = PROTOCOL_TYPE_TEXT, after = PROTOCOL_TYPE_TEXT;
        // The key may have gone from one `%types` key to another.
        while (self->own_next < self->own_count && self->own[self->own_next].stamp == stamp) {
            const document_own_type_t *own = &self->own[self->own_next++];
            before = own->before ? own->before : before;
            after = own->after ? own->after : after;
        }
        goes_on = before == after || s_show_retyped (self, write, stamp, self->log.path,
                                                     document_retype (before, after));
    }
    return goes_on;
}

static bool s_finish_write (document_typed_log_t *self)
{
    bool goes_on = true;
    dt_bytes_t path;
    for (size_t count = 0; goes_on && document_retypes_next (&self->retypes, &path); count++) {
        if (count == DOCUMENT_RETYPED_MAX) {
            service_note (self->log.caller, "index %" PRIu64 " changed more types than are shown",
                          self->write.index);
            break;
        }
        goes_on = s_show_retyped (self, self->write, self->stamp, path,
                                  document_retypes_take (&self->retypes, path));
    }
    document_retypes_deinit (&self->retypes);
    return goes_on;
}

typedef struct {
    uint64_t index;
    bool has_keys; // That write has changed more than `%types` keys.
} s_extent_t;

static bool s_note_extent (void *user, const dt_version_t *version)
{
    s_extent_t *self = user;
    self->has_keys |= version->index == self->index && !document_is_types (version->path);
    return version->index == self->index && !self->has_keys;
}

// Find a key that a change of `%types` no longer lists, because it has gone without leaving a version.
static bool s_find_ended (document_typed_log_t *self, const dt_version_t *version,
                          dt_buffer_t *path)
{
    service_caller_t *caller = self->log.caller;
    protocol_types_t before = {0}, after = {0};
    (void) protocol_types_add_part (&before, version->before.value.data,
                                    version->before.value.bytes);
    (void) protocol_types_add_part (&after, version->after.value.data, version->after.value.bytes);
    for (size_t i = 0; i < before.count && path->bytes == 0; i++) {
        const dt_bytes_t name = dt_bytes (protocol_types_name (&before, i), before.items[i].bytes);
        if (!protocol_types_find (&after, name.data, name.bytes)) {
            (void) document_types_subject (path, document_prefix (version->path), name);
        }
    }
    protocol_types_deinit (&before);
    protocol_types_deinit (&after);
    const dt_bytes_t key = dt_bytes (path->data, path->bytes);
    if (key.bytes == 0 || document_exists_since (caller, key, version->index)) {
        return false;
    }
    s_extent_t extent = {.index = version->index};
    document_log_t log = {caller,  self->log.path,    s_note_extent,
                          &extent, .is_silent = true, .cursor.index = version->index};
    dt_result_t *result = NULL;
    dt_state_t state;
    bool has_ended = document_log_page (&log) == 0 && !extent.has_keys;
    if (has_ended) {
        self->rc = s_state_at (caller, key, self->log.stamp - 1, &result, &state);
        has_ended = self->rc == 0 && state.kind != DT_STATE_KEY;
    }
    dt_result_free (&result);
    dt_result_free (&log.result);
    return has_ended;
}

// The node records an expiry as a write of `anyone`. A temporary key keeps no versions, so only the
// change of `%types` shows.
static void s_explain_expiry (document_typed_log_t *self, dt_version_t *version, dt_buffer_t *text)
{
    if (version->writer == 0 && version->message.bytes == 0 && version->is_complete &&
        s_find_ended (self, version, text)) {
        dt_buffer_printf (text, " was temporary and has ended, so its type or mark was removed");
        version->message = dt_bytes (text->data, text->bytes);
        version->writer_name.bytes = 0;
    }
}

static bool s_show (document_typed_log_t *self, const dt_version_t *version)
{
    document_retype_t retype = document_retypes_take (&self->retypes, version->path);
    if (version->before.kind != DT_STATE_KEY || version->after.kind != DT_STATE_KEY) {
        retype = (document_retype_t){0};
    }
    if (version->path.bytes > self->log.path.bytes && document_is_types (version->path) &&
        document_retypes_add (&self->retypes, self->log.caller->room, version->path,
                              version->before, version->after)) {
        self->rc = service_reserve (self->log.caller, self->retypes.cost);
        self->write = s_keep_write (version, &self->texts);
        self->stamp = self->log.stamp;
        retype.is_shown_on_keys = true;
    }
    dt_version_t shown = *version;
    dt_buffer_t text = {0};
    if (self->rc == 0 && retype.is_shown_on_keys) {
        s_explain_expiry (self, &shown, &text);
    }
    const bool goes_on = self->rc == 0 && s_pass_on (self, shown, self->log.stamp, retype);
    dt_buffer_deinit (&text);
    return goes_on;
}

static bool s_take (void *user, const dt_version_t *version)
{
    document_typed_log_t *self = user;
    document_order_follow (&self->order, &self->log, version);
    self->is_stopped = (self->log.stamp != self->stamp && !s_finish_write (self)) ||
                       !s_show_own (self, self->log.stamp) || !s_show (self, version);
    if (self->is_stopped) {
        document_retypes_deinit (&self->retypes);
    }
    return !self->is_stopped;
}

int document_typed_log_page (document_typed_log_t *self)
{
    document_log_t *log = &self->log;
    if (!log->each) {
        document_order_note_start (log);
    }
    int rc = log->each ? 0 : s_read_own (self);
    log->each = s_take;
    log->user = self;
    self->secrets.lookup.caller = log->caller;
    self->secrets.top = log->path;
    self->is_stopped = false;
    rc = rc ? rc : document_log_page (log);
    if (rc == 0 && log->is_kept && log->result->message.bytes > 0 && !log->has_noted) {
        const dt_bytes_t text = log->result->message;
        service_note (log->caller, "%.*s", (int) text.bytes, (const char *) text.data);
        log->has_noted = true;
    }
    if (rc == 0 && !log->has_more && !self->is_stopped && s_finish_write (self)) {
        (void) s_show_own (self, 0);
    }
    return rc ? rc : self->rc;
}

void document_typed_log_deinit (document_typed_log_t *self)
{
    for (size_t i = 0; i < self->own_count; i++) {
        dt_buffer_deinit (&self->own[i].texts);
    }
    free (self->own);
    document_secrets_deinit (&self->secrets);
    document_retypes_deinit (&self->retypes);
    dt_buffer_deinit (&self->texts);
    dt_result_free (&self->log.result);
}
