#include "dtkv/server/console/api/console_masks.h"

#include <stdlib.h>

#include "dtkv/server/console/api/console_topic_json.h"
#include "transport/protocol/protocol_past.h"

bool console_call_is_from_page (const console_call_t *call)
{
    const char *sender = http_request_header (call->request, "X-Requested-With");
    return sender && strcmp (sender, "console") == 0;
}

void console_masks_init (console_masks_t *self, console_call_t *call, bool is_on, bool reveals)
{
    *self = (console_masks_t){.is_on = is_on};
    if (is_on) {
        console_caller_init_for_lookups (&self->caller, call);
        self->caller.base.reveals = reveals;
        self->secrets.lookup.caller = &self->caller.base;
        self->secrets.top = console_call_path (call);
    }
}

void console_masks_deinit (console_masks_t *self)
{
    document_secrets_deinit (&self->secrets);
}

void console_masks_recall (console_masks_t *self, uint64_t index)
{
    if (self->is_on && protocol_past_is_marked (index)) {
        document_secrets_recall (&self->secrets, index);
    }
}

json_t *console_mask (console_masks_t *self, dt_bytes_t path, json_t *node)
{
    if (self->is_on && json_object_get (node, "value") &&
        document_secrets_has (&self->secrets, path)) {
        json_object_set_new (node, "secret", json_true ());
        if (!self->caller.base.reveals) {
            json_object_del (node, "value");
        }
    }
    return node;
}

// A key loses its mark when it is removed, so the state at the time of the change is asked too.
json_t *console_mask_change (console_masks_t *self, uint64_t index, const dt_watch_change_t *change,
                             json_t *shown)
{
    json_t *previous = json_object_get (shown, "previous");
    if (self->is_on && (json_object_get (shown, "value") || json_object_get (previous, "value"))) {
        document_secrets_recall_at (&self->secrets, change->path, index - change->removed);
    }
    if (json_object_get (console_mask (self, change->path, previous), "secret")) {
        json_object_set_new (shown, "secret", json_true ());
    }
    return console_mask (self, change->path, shown);
}

// The headers identify it, also among dead letters and in a topic that is no longer a feed.
json_t *console_show_message (console_masks_t *self, const dt_message_t *message)
{
    static const char *const names[] = {"change", "kind", "index"};
    json_t *shown = console_json_message (message);
    bool is_change =
        self->is_on && !message->is_nil && message->key.bytes > 0 && message->header_count >= 3;
    for (size_t i = 0; is_change && i < 3; i++) {
        const dt_bytes_t name = message->headers[i].name;
        is_change =
            name.bytes == strlen (names[i]) && memcmp (name.data, names[i], name.bytes) == 0;
    }
    char index[24] = "";
    if (is_change && message->headers[2].value.bytes > 0 &&
        message->headers[2].value.bytes < sizeof index) {
        memcpy (index, message->headers[2].value.data, message->headers[2].value.bytes);
    }
    if (*index && document_secrets_had (&self->secrets, message->key, strtoull (index, NULL, 10))) {
        json_object_set_new (shown, "secret", json_true ());
    }
    return shown;
}
