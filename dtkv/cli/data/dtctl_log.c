// dtctl_log - the command log: who changed what in a subtree that keeps versions.

#include <inttypes.h>

#include "dtkv/cli/data/dtctl_versions.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/document/document_log.h"
#include "dtkv/document/document_type_log.h"

static const char *const s_kinds[] = {"absent", "key", "directory", "erased", "unknown"};

typedef struct {
    dtctl_output_t *out;
    bool has_values;
    uint64_t writes_left;       // How many more writes may be shown.
    uint64_t index;             // Of the last write that was shown; 0 before the first.
    document_type_log_t *types; // Its changes are shown between the others.
    int rc;                     // The first failure in reading them.
} s_log_t;

static void s_print_write (const s_log_t *self, const dt_version_t *version)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "%sindex %" PRIu64 "  ", self->index ? "\n" : "", version->index);
    dtctl_text_time (&text, version->time_ms);
    if (version->writer_name.bytes > 0) {
        dt_buffer_printf (&text, "  by ");
        dtctl_text_escape (&text, version->writer_name.data, version->writer_name.bytes);
    } else if (version->writer != 0) {
        dt_buffer_printf (&text, "  by client %" PRIu64, version->writer);
    }
    if (!version->is_complete) {
        dt_buffer_printf (&text, "  (%s)",
                          version->before.kind == DT_STATE_UNKNOWN
                              ? "too large to keep"
                              : "some changes are no longer kept");
    }
    if (version->message.bytes > 0) {
        dt_buffer_printf (&text, "\n    ");
        dtctl_text_escape (&text, version->message.data, version->message.bytes);
    }
    dt_buffer_printf (&text, "\n");
    dtctl_output_simple_raw (self->out, text.data, text.bytes);
    dt_buffer_deinit (&text);
}

static void s_print_state (const s_log_t *self, const char *field, dt_state_t state)
{
    if (self->has_values && state.kind == DT_STATE_KEY) {
        dtctl_output_simple (self->out, "\t");
        dtctl_output_simple_bytes (self->out, state.value.data, state.value.bytes);
        dtctl_output_bytes (self->out, field, state.value.data, state.value.bytes);
        return;
    }
    if (self->has_values && state.kind != DT_STATE_ABSENT) {
        dtctl_output_simple (self->out, "\t(%s)", s_kinds[state.kind]);
    }
    dtctl_output_null (self->out, field);
}

static const char *s_type_name (dt_value_type_t type)
{
    return type == DT_VALUE_NUMBER     ? "number"
           : type == DT_VALUE_BOOLEAN  ? "boolean"
           : type == DT_VALUE_NULL     ? "null"
           : type == DT_VALUE_DATETIME ? "datetime"
                                       : "text";
}

// `types` is NULL unless only the type has changed. False if enough writes have been shown.
static bool s_print (s_log_t *self, const dt_version_t *version,
                     const document_type_change_t *types)
{
    dtctl_output_t *out = self->out;
    if (version->index != self->index) {
        if (self->writes_left == 0) {
            return false;
        }
        s_print_write (self, version);
        self->index = version->index;
        self->writes_left--;
    }
    dtctl_output_simple (out, "%s ",
                         version->before.kind == DT_STATE_ABSENT  ? "+"
                         : version->after.kind == DT_STATE_ABSENT ? "-"
                                                                  : "~");
    dtctl_output_simple_bytes (out, version->path.data, version->path.bytes);
    dtctl_output_begin (out);
    dtctl_output_number (out, "index", version->index);
    dtctl_output_time (out, "time", version->time_ms);
    dtctl_output_id (out, "writer", version->writer);
    dtctl_output_bytes (out, "name", version->writer_name.data, version->writer_name.bytes);
    dtctl_output_bytes (out, "message", version->message.data, version->message.bytes);
    dtctl_output_bool (out, "complete", version->is_complete);
    dtctl_output_bytes (out, "path", version->path.data, version->path.bytes);
    dtctl_output_text (out, "before_kind", s_kinds[version->before.kind]);
    s_print_state (self, "before", version->before);
    dtctl_output_text (out, "after_kind", s_kinds[version->after.kind]);
    s_print_state (self, "after", version->after);
    if (types) {
        const char *before = s_type_name (types->before), *after = s_type_name (types->after);
        dtctl_output_simple (out, "\t(%s -> %s)", before, after);
        dtctl_output_text (out, "before_type", before);
        dtctl_output_text (out, "after_type", after);
    } else {
        dtctl_output_null (out, "before_type");
        dtctl_output_null (out, "after_type");
    }
    dtctl_output_end (out);
    dtctl_output_simple (out, "\n");
    return true;
}

// Show the changes of type after an index.
static void s_print_types (s_log_t *self, uint64_t index)
{
    while (self->rc == 0 && self->writes_left > 0) {
        const document_type_change_t *change;
        self->rc = document_type_log_next (self->types, index, &change);
        if (!change) {
            return;
        }
        (void) s_print (self, &change->version, change);
    }
}

static bool s_take (void *user, const dt_version_t *version)
{
    s_log_t *self = user;
    s_print_types (self, version->index);
    return self->rc == 0 && s_print (self, version, NULL);
}

int dtctl_log (dtctl_t *self)
{
    s_log_t log = {.out = self->out,
                   .has_values = !dtctl_args_has (&self->args, "keys-only"),
                   .writes_left = UINT64_MAX};
    dt_versions_cursor_t cursor = {0};
    dt_bytes_t path = {0};
    int rc = dtctl_take_number (self, "count", UINT64_MAX, &log.writes_left);
    if (rc == 0 && self->args.arguments_count > 1) {
        rc = dtctl_take_index (self, 1, &cursor.index);
        log.writes_left = cursor.index > 0 ? log.writes_left : 0;
    }
    rc = rc == 0 ? dtctl_connect (self) : rc;
    rc = rc == 0 ? dtctl_take_path (self, self->args.arguments[0], true, &path) : rc;
    dtctl_caller_t caller = dtctl_caller (self);
    document_log_t pages = {&caller.base, path, s_take, &log, .cursor = cursor};
    rc = rc == 0 ? document_type_log_open (&caller.base, path, cursor.index, &log.types) : rc;
    for (bool more = true; rc == 0 && more;) {
        rc = document_log_page (&pages);
        more = pages.has_more && !dtctl_output_is_unread (self->out);
    }
    if (rc == 0 && !pages.has_more) {
        s_print_types (&log, 0);
    }
    rc = rc == 0 ? log.rc : rc;
    if (rc == 0 && log.index == 0 && log.writes_left > 0) {
        dtctl_complain ("log: no changes are kept at this path%s",
                        self->args.arguments_count > 1 ? " up to this index" : "");
    }
    document_type_log_destroy (&log.types);
    dt_result_free (&pages.result);
    return rc;
}
