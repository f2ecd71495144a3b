// `%types` comes before most of its siblings in a write. So its names are collected, each key of the
// write takes its own, and those that remain at the end are keys whose value has stayed the same.

#include "dtkv/service/tree/document_typed_log.h"

#include <inttypes.h>
#include <stdio.h>

// False if the version is not of a `%types` key below the path, or if that cannot be read.
static bool s_collect (document_typed_log_t *self, const dt_version_t *version)
{
    if (version->path.bytes <= self->log.path.bytes || !document_is_types (version->path) ||
        !document_retypes_add (&self->retypes, version->path, version->before, version->after)) {
        return false;
    }
    dt_buffer_clear (&self->texts);
    dt_buffer_append (&self->texts, version->writer_name.data, version->writer_name.bytes);
    dt_buffer_append (&self->texts, version->message.data, version->message.bytes);
    dt_buffer_append (&self->texts, "", 1);
    self->write = *version;
    self->write.writer_name.data = self->texts.data;
    self->write.message.data = self->texts.data + version->writer_name.bytes;
    self->write.moved_from = dt_bytes (NULL, 0);
    return true;
}

// Show a key of the collected write, if it was a key before and after.
static bool s_show_retyped (document_typed_log_t *self, dt_bytes_t path)
{
    const document_retype_t retype = document_retypes_take (&self->retypes, path);
    dt_version_t version = self->write;
    dt_result_t *results[2] = {0};
    version.path = path;
    self->rc = document_type_log_states (self->log.caller, &version, results);
    const bool goes_on = self->rc == 0 && (version.before.kind != DT_STATE_KEY ||
                                           version.after.kind != DT_STATE_KEY ||
                                           self->each (self->user, &version, retype));
    dt_result_free (&results[0]);
    dt_result_free (&results[1]);
    return goes_on;
}

static bool s_finish_write (document_typed_log_t *self)
{
    bool goes_on = true;
    dt_bytes_t path;
    for (size_t count = 0; goes_on && document_retypes_next (&self->retypes, &path); count++) {
        if (count == DOCUMENT_RETYPED_MAX) {
            char text[128];
            (void) snprintf (text, sizeof text,
                             "index %" PRIu64 " changed more types than are shown",
                             self->write.index);
            self->log.caller->note (self->log.caller, text);
            break;
        }
        goes_on = s_show_retyped (self, path);
    }
    document_retypes_deinit (&self->retypes);
    return goes_on;
}

// Show the changes of the path's own type after an index.
static bool s_show_own (document_typed_log_t *self, uint64_t index)
{
    const document_type_change_t *change;
    do {
        self->rc = document_type_log_next (self->own, index, &change);
    } while (change &&
             self->each (self->user, &change->version,
                         (document_retype_t){.before = protocol_type_name (change->before),
                                             .after = protocol_type_name (change->after)}));
    return self->rc == 0 && !change;
}

static bool s_show (document_typed_log_t *self, const dt_version_t *version)
{
    const document_retype_t retype = document_retypes_take (&self->retypes, version->path);
    const bool stays_key =
        version->before.kind == DT_STATE_KEY && version->after.kind == DT_STATE_KEY;
    return self->each (self->user, version,
                       s_collect (self, version) ? (document_retype_t){.is_shown_on_keys = true}
                       : stays_key               ? retype
                                                 : (document_retype_t){0});
}

static bool s_take (void *user, const dt_version_t *version)
{
    document_typed_log_t *self = user;
    self->is_stopped = (version->index != self->write.index && !s_finish_write (self)) ||
                       !s_show_own (self, version->index) || !s_show (self, version);
    if (self->is_stopped) {
        document_retypes_deinit (&self->retypes);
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
    document_retypes_deinit (&self->retypes);
    document_type_log_destroy (&self->own);
    dt_buffer_deinit (&self->texts);
    dt_result_free (&self->log.result);
}
