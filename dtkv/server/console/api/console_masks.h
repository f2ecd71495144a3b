// console_masks - hides secret values in answers and events.

#ifndef CONSOLE_MASKS_H
#define CONSOLE_MASKS_H

#include "dtkv/client/dt_client_watch.h"
#include "dtkv/server/console/api/console_caller.h"
#include "dtkv/service/tree/document_secrets.h"

// Decides which nodes of an answer or an event are masked. It never answers. It must not be copied.
typedef struct {
    console_caller_t caller;
    document_secrets_t secrets;
    bool is_on;
} console_masks_t;

// Whether the console's page has sent the request. Programs get present values without masks.
bool console_call_is_from_page (const console_call_t *call);

// Unless `is_on`, the functions below do nothing. With `reveals`, secret nodes keep their values.
void console_masks_init (console_masks_t *self, console_call_t *call, bool is_on, bool reveals);
void console_masks_deinit (console_masks_t *self);

// If an index is marked (protocol_past.h), also mask what has been secret since then.
void console_masks_recall (console_masks_t *self, uint64_t index);

// If the path is secret, give its JSON the field `secret` in place of `value`. Returns the JSON.
json_t *console_mask (console_masks_t *self, dt_bytes_t path, json_t *node);

// The same for a change of the watch event with this index, and for its field `previous`.
json_t *console_mask_change (console_masks_t *self, uint64_t index, const dt_watch_change_t *change,
                             json_t *shown);

// A message as JSON. If it is a change feed's, and has a secret value, it gets the field `secret`.
json_t *console_show_message (console_masks_t *self, const dt_message_t *message);

#endif // CONSOLE_MASKS_H
