#include "dtkv/server/console/api/console_items.h"

#include <endian.h>

#include "base/dt_assert.h"
#include "dtkv/server/console/api/console_masks.h"

bool console_items_choose (console_items_t *self, console_call_t *call)
{
    // A packed item cannot say that it is secret, which the console's page relies on.
    return console_call_flag (call, "packed", &self->is_packed) &&
           (!self->is_packed || !console_call_is_from_page (call) ||
            console_invalid (call, "the console's page cannot use the parameter packed"));
}

void console_items_add (console_items_t *self, json_t *item)
{
    dt_assert (!self->is_packed);
    dt_buffer_append (&self->text, ", ", self->text.bytes > 0 ? 2 : 0);
    console_json_append (&self->text, item);
}

static void s_pack_number (console_items_t *self, uint64_t number)
{
    number = htobe64 (number);
    dt_buffer_append (&self->text, &number, sizeof number);
}

static void s_pack_bytes (console_items_t *self, dt_bytes_t bytes, bool is_null)
{
    const uint32_t length = htobe32 (is_null ? UINT32_MAX : (uint32_t) bytes.bytes);
    dt_buffer_append (&self->text, &length, sizeof length);
    dt_buffer_append (&self->text, bytes.data, is_null ? 0 : bytes.bytes);
}

void console_items_pack_node (console_items_t *self, dt_bytes_t name, dt_bytes_t path,
                              const dt_node_t *node, bool with_value)
{
    dt_assert (self->is_packed);
    s_pack_bytes (self, name, false);
    s_pack_bytes (self, dt_text (console_json_kind (path, node)), false);
    s_pack_bytes (self, node->value, !with_value || !console_json_has_value (node));
    s_pack_number (self, node->meta.version);
    s_pack_number (self, node->meta.modify_index);
}

void console_items_pack_message (console_items_t *self, const dt_message_t *message)
{
    dt_assert (self->is_packed);
    s_pack_number (self, message->offset);
    s_pack_number (self, message->time_ms);
    s_pack_bytes (self, message->key, !message->key.data);
    s_pack_bytes (self, message->value, message->is_nil);
    s_pack_number (self, message->header_count);
    for (uint32_t i = 0; i < message->header_count; i++) {
        s_pack_bytes (self, message->headers[i].name, false);
        s_pack_bytes (self, message->headers[i].value, message->headers[i].is_nil);
    }
}

void console_items_answer (console_items_t *self, console_call_t *call, json_t *head)
{
    dt_assert (json_object_size (head) > 0);
    console_answer_json (call, 200, head);
    dt_buffer_t *body = &call->answer->body;
    if (self->is_packed) {
        call->answer->type = "application/octet-stream";
        dt_buffer_append (body, self->text.data, self->text.bytes);
    } else {
        body->bytes -= strlen ("}\n");
        dt_buffer_printf (body, ", \"items\": [");
        dt_buffer_append (body, self->text.data, self->text.bytes);
        dt_buffer_printf (body, "]}\n");
    }
    dt_buffer_deinit (&self->text);
}
