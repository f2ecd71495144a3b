#include "dtkv/server/audit/node_audit_progress.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_calendar.h"
#include "base/dt_sorted.h"
#include "dtkv/core/ops/dtkv_audit.h"

void node_audit_progress_deinit (node_audit_progress_t *self)
{
    free (self->places);
    dt_buffer_deinit (&self->begun);
    *self = (node_audit_progress_t){0};
}

void node_audit_progress_drop_partial (node_audit_progress_t *self)
{
    dt_buffer_clear (&self->begun);
    self->ended = false;
    self->unpaired = 0;
}

static void s_note (node_audit_progress_t *self, uint32_t group_id, uint64_t index)
{
    node_audit_place_t *place =
        dt_sorted_put (&self->places, &self->count, sizeof *place, group_id);
    place->index = index > place->index ? index : place->index;
}

// --- the first line ------------------------------------------------------------------------------

static const char s_first[] = NODE_AUDIT_FIRST;

// A line that starts a file replaces all earlier progress. A damaged one is ignored.
static void s_take_first (node_audit_progress_t *self, const uint8_t *line, size_t bytes)
{
    // The version is checked before parsing, because a later format may not parse here.
    char current[sizeof s_first + 12];
    size_t length =
        (size_t) snprintf (current, sizeof current, "%s%d,", s_first, NODE_AUDIT_VERSION);
    self->newer |= bytes < length || memcmp (line, current, length) != 0;

    json_t *first = json_loadb ((const char *) line, bytes, 0, NULL);
    const char *directory = json_string_value (json_object_get (first, "directory"));
    json_t *after = json_object_get (first, "after");
    if (directory && json_is_array (after)) {
        self->directory_id = strtoull (directory, NULL, 16);
        self->count = 0;
        for (size_t i = 0; i < json_array_size (after); i++) {
            json_int_t group_id, index;
            if (json_unpack (json_array_get (after, i), "[II!]", &group_id, &index) != 0 ||
                group_id < 0 || group_id > UINT32_MAX || index < 0) {
                break;
            }
            s_note (self, (uint32_t) group_id, (uint64_t) index);
        }
    }
    json_decref (first);
}

void node_audit_progress_begin (const node_audit_progress_t *self, uint32_t node_id,
                                uint64_t directory_id, uint64_t wall_ms, dt_buffer_t *out)
{
    char time[DT_CALENDAR_BYTES];
    dt_calendar_write (wall_ms, time);
    dt_buffer_printf (out, "%s%d,\"node\":%" PRIu32 ",\"directory\":\"%016" PRIx64 "\",\"time\":\"",
                      s_first, NODE_AUDIT_VERSION, node_id, directory_id);
    dt_buffer_append (out, time, sizeof time);
    dt_buffer_printf (out, "\",\"after\":[");
    for (size_t i = 0; i < self->count; i++) {
        dt_buffer_printf (out, "%s[%" PRIu32 ",%" PRIu64 "]", i > 0 ? "," : "",
                          self->places[i].group_id, self->places[i].index);
    }
    dt_buffer_printf (out, "]}\n");
}

// --- lines ---------------------------------------------------------------------------------------

// `line` ends with its newline. Every line that the node writes passes here, so lines other than
// the first are recognized by their fixed prefix and not parsed (docs/design/network.md).
static void s_take_line (node_audit_progress_t *self, const uint8_t *line, size_t bytes)
{
    uint32_t group_id;
    uint64_t index;
    bool of_entry = false;
    bool is_act = dtkv_act_is_line (line, bytes, &of_entry);
    if (of_entry) { // if a crash tore the next line, the replay writes both again
        self->unpaired += bytes;
        return;
    }
    self->sound += self->unpaired + bytes;
    self->unpaired = 0;
    if (is_act) {
        self->lines++;
    } else if (dtkv_audit_read_place (line, bytes - 1, &group_id, &index)) {
        self->lines++;
        if (index <= INT64_MAX) { // a larger one is damage, and jansson could not read it back
            s_note (self, group_id, index);
        }
    } else if (bytes > sizeof s_first && memcmp (line, s_first, strlen (s_first)) == 0) {
        self->lines++;
        s_take_first (self, line, bytes);
    }
}

void node_audit_progress_feed (node_audit_progress_t *self, const uint8_t *data, size_t bytes)
{
    while (bytes > 0 && !self->ended) {
        const uint8_t *end = memchr (data, '\n', bytes);
        size_t part = end ? (size_t) (end - data) + 1 : bytes;
        if (memchr (data, 0, part)) {
            self->ended = true;
        } else if (!end) {
            dt_buffer_append (&self->begun, data, part);
        } else if (self->begun.bytes > 0) {
            dt_buffer_append (&self->begun, data, part);
            s_take_line (self, self->begun.data, self->begun.bytes);
            dt_buffer_clear (&self->begun);
        } else {
            s_take_line (self, data, part);
        }
        data += part;
        bytes -= part;
    }
}
