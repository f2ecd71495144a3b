// `%types` comes before most of its siblings in a write. So its names are collected, each key of the
// write takes its own, and those that remain at the end are keys whose value has stayed the same.

#include "dtkv/service/tree/document_typed_log.h"

#include "dtkv/client/mirror/client_types.h"
#include "dtkv/service/tree/document_revert_types.h"

typedef struct {
    json_t **map;
    dt_bytes_t prefix;
    dt_buffer_t path; // Scratch space.
} s_reading_t;

static const char *s_name (dt_value_type_t type)
{
    return type == DT_VALUE_NUMBER     ? "number"
           : type == DT_VALUE_BOOLEAN  ? "boolean"
           : type == DT_VALUE_NULL     ? "null"
           : type == DT_VALUE_DATETIME ? "datetime"
                                       : "text";
}

static void s_add (void *user, dt_value_type_t type, dt_bytes_t segment)
{
    s_reading_t *reading = user;
    if (reading->map && type != DT_VALUE_LIST && segment.bytes > 0 &&
        document_revert_prefix (segment).bytes == 0) {
        dt_buffer_t *path = &reading->path;
        dt_buffer_clear (path);
        dt_buffer_append (path, reading->prefix.data, reading->prefix.bytes);
        dt_buffer_append (path, segment.data, segment.bytes);
        document_revert_map_set (reading->map, dt_bytes (path->data, path->bytes),
                                 json_integer (type));
    }
}

// Add the types in a state of `%types` to a map, if there is one. False if they cannot be read.
static bool s_read (dt_bytes_t path, dt_state_t state, json_t **map)
{
    s_reading_t reading = {.map = map, .prefix = document_revert_prefix (path)};
    const bool is_known =
        state.kind == DT_STATE_ABSENT ||
        (state.kind == DT_STATE_KEY && client_types_read (state.value, s_add, &reading));
    dt_buffer_deinit (&reading.path);
    return is_known;
}

static void s_collect (document_typed_log_t *self, const dt_version_t *version)
{
    if (!s_read (version->path, version->before, NULL) ||
        !s_read (version->path, version->after, NULL)) {
        return;
    }
    (void) s_read (version->path, version->before, &self->before);
    (void) s_read (version->path, version->after, &self->after);
    dt_buffer_clear (&self->texts);
    dt_buffer_append (&self->texts, version->writer_name.data, version->writer_name.bytes);
    dt_buffer_append (&self->texts, version->message.data, version->message.bytes);
    dt_buffer_append (&self->texts, "", 1);
    self->write = *version;
    self->write.writer_name.data = self->texts.data;
    self->write.message.data = self->texts.data + version->writer_name.bytes;
    self->write.moved_from = dt_bytes (NULL, 0);
}

static dt_value_type_t s_type (const json_t *map, dt_bytes_t path)
{
    const json_t *type = json_object_getn (map, path.data, path.bytes);
    return type ? (dt_value_type_t) json_integer_value (type) : DT_VALUE_TEXT;
}

static void s_forget (document_typed_log_t *self)
{
    json_decref (self->before);
    json_decref (self->after);
    self->before = self->after = NULL;
}

static bool s_show (document_typed_log_t *self, const dt_version_t *version)
{
    const dt_value_type_t before = s_type (self->before, version->path);
    const dt_value_type_t after = s_type (self->after, version->path);
    const bool is_retyped = before != after && version->before.kind == DT_STATE_KEY &&
                            version->after.kind == DT_STATE_KEY;
    return self->each (self->user, version, is_retyped ? s_name (before) : NULL,
                       is_retyped ? s_name (after) : NULL);
}

// Show a key of the collected write, if it was a key before and after.
static bool s_show_retyped (document_typed_log_t *self, dt_bytes_t path)
{
    dt_version_t version = self->write;
    dt_result_t *results[2] = {0};
    version.path = path;
    self->rc = document_type_log_states (self->log.caller, &version, results);
    const bool goes_on =
        self->rc == 0 && (version.before.kind != DT_STATE_KEY ||
                          version.after.kind != DT_STATE_KEY || s_show (self, &version));
    dt_result_free (&results[0]);
    dt_result_free (&results[1]);
    return goes_on;
}

static bool s_finish_write (document_typed_log_t *self)
{
    if (!self->before && !self->after) {
        return true;
    }
    json_t *all = json_object ();
    (void) json_object_update (all, self->before);
    (void) json_object_update (all, self->after);
    bool goes_on = true;
    size_t left = DOCUMENT_RETYPED_MAX;
    for (void *at = json_object_iter (all); at && goes_on && left > 0;
         at = json_object_iter_next (all, at)) {
        const dt_bytes_t path = dt_bytes (json_object_iter_key (at), json_object_iter_key_len (at));
        if (s_type (self->before, path) != s_type (self->after, path)) {
            goes_on = s_show_retyped (self, path);
            left--;
        }
    }
    json_decref (all);
    s_forget (self);
    return goes_on;
}

// Show the changes of the path's own type after an index.
static bool s_show_own (document_typed_log_t *self, uint64_t index)
{
    const document_type_change_t *change;
    do {
        self->rc = document_type_log_next (self->own, index, &change);
    } while (change && self->each (self->user, &change->version, s_name (change->before),
                                   s_name (change->after)));
    return self->rc == 0 && !change;
}

static bool s_take (void *user, const dt_version_t *version)
{
    document_typed_log_t *self = user;
    const dt_bytes_t path = version->path;
    self->is_stopped = (version->index != self->write.index && !s_finish_write (self)) ||
                       !s_show_own (self, version->index) || !s_show (self, version);
    if (self->is_stopped) {
        s_forget (self);
    } else if (path.bytes > self->log.path.bytes && document_revert_is_types (path)) {
        s_collect (self, version);
    } else {
        (void) json_object_deln (self->before, path.data, path.bytes);
        (void) json_object_deln (self->after, path.data, path.bytes);
    }
    return !self->is_stopped;
}

int document_typed_log_page (document_typed_log_t *self)
{
    document_log_t *log = &self->log;
    log->each = s_take;
    log->user = self;
    self->is_stopped = false;
    int rc = self->own
                 ? 0
                 : document_type_log_open (log->caller, log->path, log->cursor.index, &self->own);
    rc = rc ? rc : document_log_page (log);
    if (rc == 0 && !log->has_more && !self->is_stopped && s_finish_write (self)) {
        (void) s_show_own (self, 0);
    }
    return rc ? rc : self->rc;
}

void document_typed_log_deinit (document_typed_log_t *self)
{
    s_forget (self);
    document_type_log_destroy (&self->own);
    dt_buffer_deinit (&self->texts);
    dt_result_free (&self->log.result);
}
