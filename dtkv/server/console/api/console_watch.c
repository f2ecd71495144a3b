#include "dtkv/server/console/api/console_watch.h"

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/client/coordination/client_watch_cursor.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/server/console/api/console_caller.h"
#include "dtkv/server/console/api/console_path.h"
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
static bool s_decode_id (const char *text, dt_buffer_t *id, client_part_t *top, uint64_t *cluster)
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
    *cluster = parts.cluster;
    client_parts_deinit (&parts);
    return true;
}

// Where to go on. `id` stays empty if the request does not say.
static bool s_read_id (console_call_t *call, dt_buffer_t *id, client_part_t *top, uint64_t *cluster)
{
    const char *text = http_request_header (call->request, "Last-Event-ID");
    if (!text && !console_call_parameter (call, "after", &text)) {
        return false;
    }
    if (text && !s_decode_id (text, id, top, cluster)) {
        console_refuse (call, 400, DT_INVALID,
                        "the parameter after must be an event id, like 1.5021");
        return false;
    }
    return true;
}

// Find out whether the cursor comes from another cluster. Returns false after answering.
static bool s_check_cluster (console_call_t *call, console_watching_t *watching, uint64_t cluster)
{
    dt_limits_t limits;
    const int code = dt_client_limits (call->client, &limits);
    if (code != DT_SUCCESS) {
        return console_fail (call, code, NULL);
    }
    // The letter keeps a loosely typed client from rounding it as a number.
    (void) snprintf (watching->cluster, sizeof watching->cluster, "c%" PRIx64, limits.cluster_id);
    const char *named;
    if (!console_call_parameter (call, "cluster", &named)) {
        return false;
    }
    if (named && !*named) {
        return console_invalid (
            call, "cluster is empty; take it from the reply to a poll, or leave it out");
    }
    console_word_t word;
    watching->is_lost =
        (cluster != 0 && cluster != limits.cluster_id) ||
        (named && strcmp (console_path_word (&word, named), watching->cluster) != 0);
    return !watching->is_lost || !console_watch_is_poll (call) ||
           console_refuse (call, 410, DT_COMPACTED,
                           "the request names another cluster, so this one may have been rebuilt "
                           "or restored; poll again with initial and without after and cluster, "
                           "to get the current state");
}

static bool s_is_outage (int code)
{
    return console_status (code, DT_OUTCOME_NOT_DONE) >= 503;
}

// Find out whether the cursor names a group that neither holds the path nor has passed it on. A group does
// not know where it is mounted, so it would serve a path of the same name in its own tree. Returns false
// if the handler must return.
static bool s_check_group (console_call_t *call, console_watching_t *watching)
{
    const dt_bytes_t path = console_call_path (call);
    const uint32_t group = watching->group;
    if (watching->is_lost || group == 0 || group == client_open_group_of (call->client, path) ||
        group == console_default_group (call)) {
        return true;
    }
    if (call->run.is_on_loop) {
        console_run_again (call);
        return false;
    }
    dt_call_options_t options = console_wait_options (call);
    int code = dt_client_get (call->client, path, &options, console_reply (call));
    const bool is_home = call->result && call->result->group == group;
    const bool is_poll = console_watch_is_poll (call);
    if (!is_home && !(is_poll && s_is_outage (code))) {
        options = console_wait_options (call);
        options.group = group;
        code = dt_client_get (call->client, path, &options, NULL);
        watching->is_lost = code != DT_MOVED;
    }
    dt_result_free (&call->result);
    return !(is_poll && s_is_outage (code)) || console_fail (call, code, NULL);
}

bool console_watch_complete_cursor (console_call_t *call, console_watching_t *watching)
{
    if (watching->cursor.bytes == 0 || watching->options.depth == DT_WATCH_NODE) {
        return false;
    }
    call->reading = console_wait_options (call);
    console_caller_t caller;
    const bool is_completed =
        console_caller_init_without_turn (&caller, call) &&
        document_diff_complete_cursor (&caller.base, watching->options.path, &watching->cursor);
    console_caller_deinit (&caller);
    return is_completed;
}

bool console_watch_is_poll (const console_call_t *call)
{
    return console_call_has (call, "wait_ms") || !call->request->carrier->has_streams;
}

void console_watch (console_call_t *call)
{
    console_watching_t watching = {.options = {.path = console_call_path (call),
                                               .progress = true,
                                               .window_bytes = WINDOW_BYTES}};
    dt_watch_options_t *options = &watching.options;
    dt_buffer_t *id = &watching.cursor;
    client_part_t top = {0};
    uint64_t cluster = 0;
    bool names, initial, previous;
    if (console_call_allows (call, CONSOLE_NAMES ("after", "cluster", "initial", "depth", "names",
                                                  "previous", "wait_ms")) &&
        console_call_flag (call, "names", &names) &&
        console_call_flag (call, "initial", &initial) &&
        console_call_flag (call, "previous", &previous) && s_read_depth (call, &options->depth) &&
        console_call_number (call, "wait_ms", WAIT_MS_MAX, &(uint64_t){0}) &&
        s_read_id (call, id, &top, &cluster) && s_check_cluster (call, &watching, cluster)) {
        watching.index = top.index;
        watching.group = top.group;
        options->initial = initial && id->bytes == 0;
        options->filters = (names ? DT_WATCH_KEYS_ONLY : 0) | (previous ? DT_WATCH_PREVIOUS : 0U);
        if (s_check_group (call, &watching)) {
            (console_watch_is_poll (call) ? console_poll : console_stream) (call, &watching);
        }
    }
    dt_buffer_deinit (id);
}
