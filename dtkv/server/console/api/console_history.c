// console_history - what a key was, as far as the node remembers.
//
// A watch that begins with the oldest change kept tells it, removals included.

#include "dtkv/client/dt_client_past.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/server/console/api/console_masks.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/access/access_writer.h"

enum {
    ITEMS_MAX = 1000,
    ITEMS_PRESET = 100,
    WAIT_MS = 5000,
    BYTES_MAX = 8 << 20, // Of the paths and values in an answer.
};

typedef struct {
    console_call_t *call;
    json_t *items;         // the oldest first
    size_t bytes, charged; // Of the items now, and at most so far.
    bool is_refused;       // A charge has failed, and has answered the request.
    uint64_t limit;
    uint64_t until;    // index up to which it is to be read
    uint64_t earliest; // Of the state before the first change that was read; or 0.
    uint32_t filters;
    bool reveals;
    bool complete;                        // there was nothing before
    char refusal[DT_WATCH_MESSAGE_BYTES]; // names the limit for which the watch was refused
} s_history_t;

static size_t s_bytes (const s_history_t *self, const json_t *item)
{
    enum { FIELDS_BYTES = 320 };
    return FIELDS_BYTES + self->call->path.bytes +
           (size_t) json_integer_value (json_object_get (item, "bytes"));
}

static void s_add (s_history_t *self, json_t *item, size_t place)
{
    json_array_insert_new (self->items, place, item);
    self->bytes += s_bytes (self, item);
    while (json_array_size (self->items) > self->limit ||
           (self->bytes > BYTES_MAX && json_array_size (self->items) > 1)) {
        self->bytes -= s_bytes (self, json_array_get (self->items, 0));
        json_array_remove (self->items, 0);
        self->complete = false;
    }
    if (self->bytes > self->charged && !self->is_refused) {
        self->is_refused = !console_call_charge_json (self->call, 0, self->bytes - self->charged);
        self->charged = self->bytes;
    }
}

static json_t *s_show_removed (dt_bytes_t path, uint64_t index)
{
    json_t *self = console_json_key (path, false);
    json_object_set_new (self, "removed", json_true ());
    json_object_set_new (self, "index", json_integer ((json_int_t) index));
    return self;
}

static void s_take_changes (s_history_t *self, const dt_watch_event_t *event)
{
    dt_iterator_t changes = event->changes;
    for (dt_watch_change_t change; dt_watch_change_next (&changes, &change);) {
        // What it was before the oldest change kept is known by that change.
        if (json_array_size (self->items) == 0 && change.has_previous) {
            self->earliest = change.previous.meta.modify_index;
            s_add (self, console_json_node (change.path, &change.previous, true, UINT64_MAX), 0);
        }
        s_add (self,
               change.removed ? s_show_removed (change.path, event->index)
                              : console_json_node (change.path, &change.node, true, UINT64_MAX),
               json_array_size (self->items));
    }
}

// Take the next event. Returns a code; DT_NOT_FOUND: everything was read.
static int s_take (s_history_t *self, dt_watch_t *watch, uint64_t wait_ms, uint64_t *oldest)
{
    dt_watch_event_t event;
    int code = dt_watch_next (watch, wait_ms, &event);
    if (code != DT_SUCCESS) {
        return code;
    }
    if (event.kind == DT_WATCH_CHANGES) {
        s_take_changes (self, &event);
    } else if (event.kind == DT_WATCH_GAP) {
        *oldest = event.oldest_index;
        return DT_COMPACTED;
    } else if (event.kind == DT_WATCH_ENDED || event.code == DT_TOO_MANY_WATCHES) {
        dt_watch_message (watch, self->refusal, sizeof self->refusal);
        return event.code;
    }
    bool tells = event.kind == DT_WATCH_CHANGES || event.kind == DT_WATCH_PROGRESS;
    return tells && event.index >= self->until ? DT_NOT_FOUND : DT_SUCCESS;
}

// Read all changes after an index. Returns a code; DT_COMPACTED: *oldest is where they begin.
static int s_read (console_call_t *call, s_history_t *self, uint64_t after, uint64_t *oldest)
{
    const dt_watch_options_t options = {.path = console_call_path (call),
                                        .depth = DT_WATCH_NODE,
                                        .resume = true,
                                        .after_index = after,
                                        .filters = DT_WATCH_PREVIOUS | self->filters,
                                        .progress = true};
    int64_t deadline_ns = call->env->now_ns (call->env) + WAIT_MS * INT64_C (1000000);
    dt_watch_t *watch;
    int code = dt_watch_new (&watch, call->client, &options);
    while (code == DT_SUCCESS && !self->is_refused) {
        int64_t left_ns = deadline_ns - call->env->now_ns (call->env);
        code =
            left_ns > 0 ? s_take (self, watch, (uint64_t) left_ns / 1000000, oldest) : DT_TIMEOUT;
    }
    dt_watch_destroy (&watch);
    return code == DT_NOT_FOUND ? DT_SUCCESS : code;
}

// A watch cannot begin before the key came from another group, but a read of the past follows it back.
// Add the states before an index. This ends at the key's creation, or where no history reaches.
static void s_read_backwards (console_call_t *call, s_history_t *self, uint64_t index)
{
    const dt_call_options_t options = {.flags = DT_META};
    const dt_bytes_t path = console_call_path (call);
    const int64_t deadline_ns = call->env->now_ns (call->env) + WAIT_MS * INT64_C (1000000);
    dt_result_t *result = NULL;
    dt_node_t node;
    while (index > 0 && json_array_size (self->items) < self->limit && !self->is_refused &&
           call->env->now_ns (call->env) < deadline_ns &&
           dt_client_get_at (call->client, path, index - 1, &options, &result) == DT_SUCCESS &&
           dt_result_node (result, &node) && node.meta.modify_index < index &&
           self->bytes + node.value.bytes < BYTES_MAX) {
        index = node.meta.modify_index;
        s_add (self, console_json_node (path, &node, true, UINT64_MAX), 0);
        dt_result_free (&result);
    }
    dt_result_free (&result);
}

// Read what the key's present group has. `node` is NULL if the key does not exist.
static int s_read_since_move (console_call_t *call, s_history_t *self, const dt_node_t *node)
{
    json_array_clear (self->items);
    self->bytes = 0;
    self->earliest = node ? node->meta.modify_index : 0;
    if (node) {
        s_add (self, console_json_node (console_call_path (call), node, true, UINT64_MAX), 0);
        return DT_SUCCESS;
    }
    self->filters = DT_WATCH_MOVES; // Such a watch is told where it can begin in that group.
    uint64_t oldest = 0;
    const int code = s_read (call, self, 0, &oldest);
    return code == DT_COMPACTED ? s_read (call, self, oldest, &oldest) : code;
}

static void s_answer (console_call_t *call, const s_history_t *self)
{
    json_t *newest_first = json_array ();
    json_t *names = json_object ();
    console_masks_t masks;
    console_masks_init (&masks, call, true, self->reveals);
    for (size_t i = json_array_size (self->items); i-- > 0;) {
        const bool is_gone = json_object_get (json_array_get (self->items, i), "removed");
        document_secrets_recall (&masks.secrets, 0);
        document_secrets_recall_key (&masks.secrets, console_call_path (call), is_gone);
        (void) console_mask (&masks, console_call_path (call), json_array_get (self->items, i));
        const json_t *writer = json_object_get (json_array_get (self->items, i), "writer");
        access_find_writer (names, json_string_value (writer), call->client,
                            (dt_call_options_t){0});
        console_json_name_writer (json_array_get (self->items, i), names);
        json_array_append (newest_first, json_array_get (self->items, i));
    }
    console_masks_deinit (&masks);
    json_decref (names);
    console_answer_json (
        call, 200, json_pack ("{s:b, s:o}", "complete", self->complete, "items", newest_first));
}

void console_history (console_call_t *call)
{
    static const char *const parameters[] = {"limit", "reveal", NULL};
    s_history_t self = {.call = call, .limit = ITEMS_PRESET, .complete = true};
    if (!console_call_allows (call, parameters) ||
        !console_call_flag (call, "reveal", &self.reveals) ||
        !console_call_limit_to (call, ITEMS_MAX, &self.limit)) {
        return;
    }
    const dt_call_options_t options = {.flags = DT_META};
    dt_result_t *result = NULL;
    dt_node_t node = {0};
    int code = dt_client_get (call->client, console_call_path (call), &options, &result);
    bool there = dt_code_is_success (code) && dt_result_node (result, &node);
    if (!there && code != DT_NOT_FOUND) {
        console_fail_free (call, code, &result);
        return;
    }
    // The last change of a key that is there is known, and the last that can be of one that is not.
    self.until = there ? node.meta.modify_index : result->index;
    self.items = json_array ();
    uint64_t oldest = 0;
    code = s_read (call, &self, 0, &oldest);
    if (code == DT_COMPACTED) {
        self.complete = false;
        code = there && node.meta.modify_index <= oldest ? DT_SUCCESS
                                                         : s_read (call, &self, oldest, &oldest);
    }
    if (code == DT_COMPACTED) {
        code = s_read_since_move (call, &self, there ? &node : NULL);
        s_read_backwards (call, &self, code == DT_SUCCESS ? self.earliest : 0);
    }
    if (there && dt_code_is_success (code) && json_array_size (self.items) == 0) {
        s_add (&self, console_json_node (console_call_path (call), &node, true, UINT64_MAX), 0);
    }
    if (!self.is_refused && dt_code_is_success (code)) {
        s_answer (call, &self);
    } else if (!self.is_refused) {
        console_fail (
            call, code,
            &(dt_result_t){.outcome = DT_OUTCOME_NOT_DONE, .message = dt_text (self.refusal)});
    }
    json_decref (self.items);
    dt_result_free (&result);
}
