#include "dtkv/cli/dtctl_writer.h"

#include <string.h>

#include "dtkv/cli/dtctl.h"

enum { LOCAL = 1 }; // the administrator on a node's admin socket

void dtctl_writers_deinit (dtctl_writers_t *self)
{
    dt_buffer_deinit (&self->names);
}

static void s_add (dtctl_writers_t *self, uint64_t number, dt_bytes_t name)
{
    const uint32_t bytes = (uint32_t) name.bytes;
    dt_buffer_append (&self->names, &number, sizeof number);
    dt_buffer_append (&self->names, &bytes, sizeof bytes);
    dt_buffer_append (&self->names, name.data, bytes);
}

// Whatever is wrong with this: numbers are shown.
static void s_ask (dtctl_t *self)
{
    dt_call_options_t options = dtctl_call_options (self, DT_META);
    dt_list_t *list = dt_list_open (self->client, dt_text ("@access.who"), 0, &options);
    dt_list_item_t item;
    s_add (&self->writers, LOCAL, dt_text ("the local administrator"));
    while (dt_list_next (list, &item) == DT_SUCCESS) {
        if (item.has_node && item.node.has_meta) {
            s_add (&self->writers, item.node.meta.create_index, item.name);
        }
    }
    dt_list_close (&list);
}

static dt_bytes_t s_find (const dtctl_writers_t *self, uint64_t number)
{
    const uint8_t *at = self->names.data;
    const uint8_t *end = at + self->names.bytes;
    while (at < end) {
        uint64_t known;
        uint32_t bytes;
        memcpy (&known, at, sizeof known);
        memcpy (&bytes, at + sizeof known, sizeof bytes);
        at += sizeof known + sizeof bytes;
        if (known == number) {
            return dt_bytes (at, bytes);
        }
        at += bytes;
    }
    return dt_bytes (NULL, 0);
}

void dtctl_record_writer (dtctl_t *self, uint64_t number)
{
    dtctl_output_id (self->out, "writer", number);
    if (!self->writers.wanted || dtctl_output_format (self->out) == DTCTL_FORMAT_SIMPLE) {
        return;
    }
    if (!self->writers.asked) {
        self->writers.asked = true;
        s_ask (self);
    }
    dt_bytes_t name = s_find (&self->writers, number);
    if (name.data) {
        dtctl_output_bytes (self->out, "writer_name", name.data, name.bytes);
    } else {
        dtctl_output_null (self->out, "writer_name");
    }
}
