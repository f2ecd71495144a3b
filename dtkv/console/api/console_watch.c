#include "dtkv/console/api/console_watch.h"

#include "dtkv/client/coordination/client_watch_cursor.h"
#include "dtkv/console/api/console_caller.h"
#include "dtkv/console/api/console_path.h"
#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/service_json.h"
#include "dtkv/service/tree/document_diff.h"

enum {
    WINDOW_BYTES = 256 * 1024,
    LOOP_BYTES = 32 * 1024, // Longer changes are turned into JSON on a thread.
    CHANGE_BYTES = 64,      // What a change counts as, besides its path and values.
    WAIT_MS_MAX = 60000,
};

const http_kind_t console_encoding = {2, false};

json_t *console_watch_change (const dt_watch_change_t *change, bool has_values)
{
    const dt_node_t *node = change->has_node ? &change->node : NULL;
    json_t *shown = node ? console_json_node (change->path, node, has_values, UINT64_MAX)
                         : console_json_key (change->path, false);
    if (change->removed) {
        json_object_set_new (shown, "removed", json_true ());
    } else if (change->created) {
        json_object_set_new (shown, "created", json_true ());
    }
    if (change->has_previous) {
        json_object_set_new (
            shown, "previous",
            console_json_node (change->path, &change->previous, has_values, UINT64_MAX));
    }
    return shown;
}

size_t console_watch_change_bytes (const dt_watch_change_t *change)
{
    return CHANGE_BYTES + change->path.bytes + (change->has_node ? change->node.value.bytes : 0) +
           (change->has_previous ? change->previous.value.bytes : 0);
}

bool console_watch_are_short (dt_iterator_t changes)
{
    size_t bytes = 0;
    for (dt_watch_change_t change;
         bytes <= LOOP_BYTES && dt_watch_change_next (&changes, &change);) {
        bytes += console_watch_change_bytes (&change);
    }
    return bytes <= LOOP_BYTES;
}

// A watch has only a code, unless it is over a limit or waits for a transaction in doubt.
json_t *console_watch_error (const console_call_t *call, dt_watch_t *watch, int code,
                             bool has_values)
{
    if (code == DT_TOO_MANY_WATCHES || code == DT_BUSY) {
        char text[DT_WATCH_MESSAGE_BYTES];
        return console_json_error (code, 0, DT_OUTCOME_NOT_DONE,
                                   dt_text (dt_watch_message (watch, text, sizeof text)));
    }
    const char *needs = has_values ? "needs watch on it or above" : "needs list on it or above";
    const bool is_denied = code == DT_DENIED;
    const char *why =
        console_clients_why_ended (call->clients, call->client, call->request->owner.account);
    if (is_denied && why) {
        return console_json_error (code, 0, DT_OUTCOME_NOT_DONE, dt_text (why));
    }
    return console_json_error (code, is_denied ? DT_REASON_NO_PERMISSION : 0, DT_OUTCOME_NOT_DONE,
                               dt_text (is_denied ? needs : ""));
}

// --- the request ---------------------------------------------------------------------------------

static bool s_read_depth (console_call_t *call, dt_watch_depth_t *depth)
{
    const char *text;
    if (!console_call_parameter (call, "depth", &text)) {
        return false;
    }
    console_word_t word;
    text = console_path_word (&word, text);
    if (!text || strcmp (text, "subtree") == 0) {
        *depth = DT_WATCH_SUBTREE;
    } else if (strcmp (text, "node") == 0) {
        *depth = DT_WATCH_NODE;
    } else if (strcmp (text, "children") == 0) {
        *depth = DT_WATCH_CHILDREN;
    } else {
        console_refuse (call, 400, DT_INVALID, "depth must be node, children or subtree");
        return false;
    }
    return true;
}

// Append the id of the event that was heard last, with a terminating zero, and say where it has the watched
// path. False: the text is not an id.
static bool s_decode_id (const char *text, dt_buffer_t *id, client_part_t *top)
{
    client_parts_t parts = {0};
    if (!service_path_decode (id, text)) {
        return false;
    }
    dt_buffer_append (id, "", 1);
    const char *cursor = (const char *) id->data;
    if (strlen (cursor) + 1 < id->bytes || !strchr (cursor, '.') ||
        !client_cursor_read (&parts, dt_text (""), cursor)) {
        return false;
    }
    *top = *parts.items;
    client_parts_deinit (&parts);
    return true;
}

// Where to go on. `id` stays empty if the request does not say.
static bool s_read_id (console_call_t *call, dt_buffer_t *id, client_part_t *top)
{
    const char *text = http_request_header (call->request, "Last-Event-ID");
    if (!text && !console_call_parameter (call, "after", &text)) {
        return false;
    }
    if (text && !s_decode_id (text, id, top)) {
        console_refuse (call, 400, DT_INVALID,
                        "the parameter after must be an event id, like 1.5021");
        return false;
    }
    return true;
}

// Whether an id names a group that neither holds the path nor has passed it on. A group does not know
// where it is mounted, so it would serve a path of the same name in its own tree.
static bool s_is_elsewhere (console_call_t *call, uint32_t group)
{
    const dt_bytes_t path = console_call_path (call);
    const uint32_t mounted = admin_mounts_group_of (call->client, path, NULL);
    const uint32_t home = mounted ? mounted : console_default_group (call);
    return group != 0 && home != 0 && group != home && group != console_default_group (call) &&
           dt_client_get (call->client, path, &(dt_call_options_t){.group = group}, NULL) !=
               DT_MOVED;
}

// An id of 0.3.0 leaves out the mounted subtrees. Returns false after answering.
static bool s_complete_id (console_call_t *call, const dt_watch_options_t *options, dt_buffer_t *id)
{
    if (id->bytes == 0 || options->depth == DT_WATCH_NODE) {
        return true;
    }
    console_caller_t caller;
    const bool is_ready = console_caller_init_without_turn (&caller, call);
    if (is_ready) {
        (void) document_diff_complete_cursor (&caller.base, options->path, id);
    }
    console_caller_deinit (&caller);
    return is_ready;
}

void console_watch (console_call_t *call)
{
    console_watching_t watching = {.options = {.path = console_call_path (call),
                                               .progress = true,
                                               .window_bytes = WINDOW_BYTES}};
    dt_watch_options_t *options = &watching.options;
    dt_buffer_t *id = &watching.cursor;
    client_part_t top = {0};
    bool names, initial, previous;
    if (console_call_allows (
            call, CONSOLE_NAMES ("after", "initial", "depth", "names", "previous", "wait_ms")) &&
        console_call_flag (call, "names", &names) &&
        console_call_flag (call, "initial", &initial) &&
        console_call_flag (call, "previous", &previous) && s_read_depth (call, &options->depth) &&
        console_call_number (call, "wait_ms", WAIT_MS_MAX, &watching.wait_ms) &&
        s_read_id (call, id, &top) && s_complete_id (call, options, id)) {
        watching.index = top.index;
        watching.is_lost = id->bytes > 0 && s_is_elsewhere (call, top.group);
        options->initial = initial && id->bytes == 0;
        options->filters = (names ? DT_WATCH_KEYS_ONLY : 0) | (previous ? DT_WATCH_PREVIOUS : 0U);
        const bool polls =
            console_call_has (call, "wait_ms") || !call->request->carrier->has_streams;
        (polls ? console_poll : console_stream) (call, &watching);
    }
    dt_buffer_deinit (id);
}
