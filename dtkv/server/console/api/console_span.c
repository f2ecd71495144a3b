#include "dtkv/server/console/api/console_span.h"

#include "raft/session/dtkv_path.h"

enum { SPARE_VISITS = 200 };

bool console_span_read (console_span_t *self, console_call_t *call)
{
    return console_call_limit (call, &self->limit) &&
           console_call_place (call, "after", &self->after);
}

void console_span_deinit (console_span_t *self)
{
    dt_buffer_deinit (&self->after);
    dt_buffer_deinit (&self->until);
}

int console_span_filter (console_span_t *self, dt_bytes_t mount)
{
    const dt_buffer_t *after = &self->after;
    if (after->bytes > 0 &&
        dtkv_path_compare (mount.data, mount.bytes, after->data, after->bytes) <= 0) {
        return dtkv_path_is_below (after->data, after->bytes, mount.data, mount.bytes) ? 0 : -1;
    }
    if (console_span_is_beyond (self, mount)) {
        return 1;
    }
    // Nested mount points come later, and may end the page even earlier.
    if (++self->visits == self->limit + SPARE_VISITS) {
        self->visits = 0;
        dt_buffer_clear (&self->until);
        dt_buffer_append (&self->until, mount.data, mount.bytes);
    }
    return 0;
}

bool console_span_is_beyond (const console_span_t *self, dt_bytes_t path)
{
    return self->until.bytes > 0 &&
           dtkv_path_compare (path.data, path.bytes, self->until.data, self->until.bytes) > 0;
}

json_t *console_span_next (const console_span_t *self, const dt_bytes_t *last)
{
    if (last && !console_span_is_beyond (self, *last)) {
        return console_json_path (*last, false);
    }
    return self->until.bytes > 0
               ? console_json_path (dt_bytes (self->until.data, self->until.bytes), false)
               : json_null ();
}
