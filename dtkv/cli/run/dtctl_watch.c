// dtctl_watch - the command watch: changes as they happen, printed or handed to a command.

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_range.h"
#include "dtkv/cli/run/dtctl_child.h"
#include "dtkv/cli/text/dtctl_path.h"
#include "dtkv/client/coordination/client_watch_cursor.h"
#include "dtkv/client/coordination/client_watch_flow.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/service/tree/document_diff.h"
#include "transport/protocol/protocol_index.h"

enum {
    S_LOOK_MS = 200,               // at signals
    S_WINDOW_BYTES = 64 * 1024,    // so that --latest leaves out what a slow command missed
    S_VALUE_BYTES_MAX = 64 * 1024, // of a value in a command's environment
};

// One change, or the end of a state, as it is told.
typedef struct {
    uint64_t index;
    const char *kind;
    const dt_watch_change_t *change; // NULL: none
} s_news_t;

typedef struct {
    dtctl_t *ctl;
    dt_watch_t *watch;
    dt_watch_options_t options;
    dtctl_range_t names; // of children, if only some are watched
    uint64_t count_max;  // end once so many changes came; UINT64_MAX: never
    uint64_t count;      //
    bool in_state;       // the state is to come, or not complete
    uint64_t until_ms;   // end then
    bool has_begun;      // a node has served the watch
    bool runs;           // a command
    bool together;       // it runs once for all that has piled up
    uint64_t piled;      // changes it was not run for
    dt_buffer_t value;   // of the last of them
    bool shows_cursor;   // in the place of the index
    const char *from;    // the cursor to begin after; or NULL
    dt_buffer_t cursor;  // after the present event, with a terminating zero
    dt_buffer_t done;    // the same for what was dealt with, command included
    bool is_ready;  // By the last event that says so.
    bool is_trial;  // It resumes from a single index, so it stops at a gap even with --restart.
} s_run_t;

static void s_note_cursor (s_run_t *self, dt_buffer_t *cursor)
{
    dt_buffer_clear (cursor);
    client_watch_write_cursor (self->watch, cursor);
    dt_buffer_append (cursor, "", 1);
}

// --- the command ---------------------------------------------------------------------------------

static void s_set_environment (const char *name, const void *data, size_t bytes)
{
    if (bytes > S_VALUE_BYTES_MAX || memchr (data ? data : "", 0, bytes)) {
        unsetenv (name); // no variable can hold it; the value is on standard input too
        return;
    }
    char *text = strndup (data ? data : "", bytes);
    setenv (name, text, 1);
    free (text);
}

// The value as a file to read from.
static int s_open_value (const dt_buffer_t *value)
{
    int fd = memfd_create ("value", 0);
    size_t written = 0;
    while (fd >= 0 && written < value->bytes) {
        ssize_t bytes = write (fd, value->data + written, value->bytes - written);
        if (bytes < 0 && errno != EINTR) {
            close (fd);
            return -1;
        }
        written += bytes > 0 ? (size_t) bytes : 0;
    }
    return fd < 0 || lseek (fd, 0, SEEK_SET) < 0 ? -1 : fd;
}

// Run the command for what has piled up and wait for its end. Its environment was set.
static int s_run_command (s_run_t *self)
{
    char count[32];
    dtctl_child_t child;
    dtctl_supervisor_end_t end;
    if (self->piled == 0) {
        return 0;
    }
    snprintf (count, sizeof count, "%" PRIu64, self->piled);
    setenv ("DONGTING_WATCH_COUNT", count, 1);
    self->piled = 0;
    int input = s_open_value (&self->value);
    if (input < 0) {
        dtctl_complain ("cannot pass the value to the command: %s", strerror (errno));
        return DTCTL_EXIT_ERROR;
    }
    int rc = dtctl_child_start (
        &child, &(dtctl_child_options_t){.args = &self->ctl->args, .first = 1, .input = input});
    close (input);
    if (rc != 0) {
        return rc;
    }
    while (!dtctl_child_ended (&child, &end)) {
        poll (&(struct pollfd){child.supervisor.fd, POLLIN, 0}, 1, S_LOOK_MS);
    }
    if (child.ended_by) {
        raise (child.ended_by); // it was for dtctl, too
    }
    int code = dtctl_child_exit (&end);
    if (code && !dtctl_interrupted ()) {
        dtctl_complain ("the command ended with exit code %d; to retry the change that it failed "
                        "on, resume with --from %s",
                        code, *self->done.data ? (const char *) self->done.data : "0");
    }
    return code;
}

static int s_pile (s_run_t *self, const s_news_t *news)
{
    char index[32];
    const dt_watch_change_t *change = news->change;
    if (!change) {
        return 0;
    }
    snprintf (index, sizeof index, "%" PRIu64, news->index);
    setenv ("DONGTING_WATCH_INDEX", index, 1);
    s_set_environment ("DONGTING_WATCH_CURSOR", self->cursor.data, self->cursor.bytes - 1);
    setenv ("DONGTING_WATCH_CHANGE", news->kind, 1);
    s_set_environment ("DONGTING_WATCH_PATH", change->path.data, change->path.bytes);
    s_set_environment ("DONGTING_WATCH_VALUE", change->node.value.data, change->node.value.bytes);
    dt_buffer_clear (&self->value);
    dt_buffer_append (&self->value, change->node.value.data, change->node.value.bytes);
    self->piled++;
    return self->together ? 0 : s_run_command (self);
}

// --- printing ------------------------------------------------------------------------------------

static void s_field (dtctl_t *ctl, const char *name, const dt_node_t *node)
{
    if (node && node->has_value) {
        dtctl_output_bytes (ctl->out, name, node->value.data, node->value.bytes);
    } else {
        dtctl_output_null (ctl->out, name);
    }
}

static void s_simple_value (dtctl_t *ctl, const dt_node_t *node)
{
    dtctl_output_simple (ctl->out, "\t");
    dtctl_output_simple_bytes (ctl->out, node->value.data, node->value.bytes);
}

static void s_print (s_run_t *self, const s_news_t *news)
{
    static const dt_watch_change_t nothing;
    dtctl_t *ctl = self->ctl;
    const dt_watch_change_t *change = news->change ? news->change : &nothing;
    const dt_node_t *node = change->removed ? &change->previous : &change->node;
    bool previous = self->options.filters & DT_WATCH_PREVIOUS;
    bool directory = node->flags & DT_NODE_DIRECTORY;
    const char *cursor = (const char *) self->cursor.data;
    if (self->shows_cursor) {
        dtctl_output_simple (ctl->out, "%s %s", *cursor ? cursor : "-", news->kind);
    } else {
        dtctl_output_simple (ctl->out, "%" PRIu64 " %s", news->index, news->kind);
    }
    if (news->change) {
        dtctl_output_simple (ctl->out, " ");
        dtctl_output_simple_bytes (ctl->out, change->path.data, change->path.bytes);
        dtctl_output_simple (ctl->out, directory || change->path.bytes == 0 ? "." : "");
        if (change->node.has_value || previous) {
            s_simple_value (ctl, &change->node);
        }
        if (previous) {
            s_simple_value (ctl, &change->previous);
        }
    }
    dtctl_output_simple (ctl->out, "\n");

    dtctl_output_begin (ctl->out);
    dtctl_output_number (ctl->out, "index", news->index);
    if (self->shows_cursor && *cursor) {
        dtctl_output_text (ctl->out, "cursor", cursor);
    } else if (self->shows_cursor) {
        dtctl_output_null (ctl->out, "cursor");
    }
    dtctl_output_text (ctl->out, "change", news->kind);
    if (news->change) {
        dtctl_output_bytes (ctl->out, "path", change->path.data, change->path.bytes);
    } else {
        dtctl_output_null (ctl->out, "path");
    }
    dtctl_output_bool (ctl->out, "created", change->created);
    dtctl_output_bool (ctl->out, "directory", directory);
    dtctl_output_number (ctl->out, "version", change->node.meta.version);
    s_field (ctl, "value", &change->node);
    if (previous) {
        s_field (ctl, "previous", &change->previous);
    }
    dtctl_output_end (ctl->out);
}

// --- events --------------------------------------------------------------------------------------

static int s_tell (s_run_t *self, const s_news_t *news)
{
    if (self->runs) {
        return s_pile (self, news);
    }
    s_print (self, news);
    return 0;
}

// With --one-group, the node sends a move in full, so the filters are applied to it here. False: it is
// left out.
static bool s_filter (const s_run_t *self, dt_watch_change_t *change)
{
    if (self->options.filters & DT_WATCH_KEYS_ONLY) {
        change->node.has_value = change->previous.has_value = false;
        change->node.value = change->previous.value = dt_bytes (NULL, 0);
    }
    return change->removed || !(self->options.filters & DT_WATCH_NO_PUTS);
}

static int s_tell_changes (s_run_t *self, const dt_watch_event_t *event)
{
    bool state = event->kind == DT_WATCH_STATE;
    dt_iterator_t changes = event->changes;
    int rc = 0;
    for (dt_watch_change_t change; rc == 0 && dt_watch_change_next (&changes, &change);) {
        const char *kind = state ? "state" : change.removed ? "remove" : "put";
        if (state || s_filter (self, &change)) {
            rc = s_tell (self, &(s_news_t){event->index, kind, &change});
            self->count += !state;
        }
    }
    return rc;
}

static int s_fail_gap (const s_run_t *self, const dt_watch_event_t *event)
{
    dt_buffer_t why = {0};
    if (event->code == DT_MOVED) {
        dt_buffer_printf (&why, "the path or a subtree below it is in another group, and the "
                                "changes since then cannot be found");
    } else if (event->code == DT_CLIENT_REQ_ERROR && event->oldest_index == 0) {
        dt_buffer_printf (&why, "this is another cluster, which may have been rebuilt or restored");
    } else if (event->code == DT_CLIENT_REQ_ERROR) {
        dt_buffer_printf (&why,
                          "the group is only at index %" PRIu64
                          ", so either the group was restored from a backup, or the index belongs "
                          "to another group or cluster",
                          event->oldest_index);
    } else if (event->code == DT_LAGGED) {
        dt_buffer_printf (&why, "too many transactions across groups overlap to show each of them whole");
    } else if (protocol_index_may_be_lost (event->index, event->oldest_index)) {
        dt_buffer_printf (&why, "it is from before a restore, a revival or raise-index, or belongs "
                                "to another group");
    } else if (event->oldest_index == 0) {
        dt_buffer_printf (&why, "the nodes no longer have all changes since then (see history-bytes-max and past-age), or your permission is newer");
    } else {
        dt_buffer_printf (&why,
                          "the nodes only have the history after index %" PRIu64
                          " (see history-bytes-max and past-age), your permission is newer, or the path has changed groups since",
                          event->oldest_index);
    }
    dtctl_complain ("cannot resume from index %" PRIu64
                    ": %.*s; give --restart to watch from the current state instead%s",
                    event->index, (int) why.bytes, (const char *) why.data,
                    event->code == DT_MOVED && !self->from
                        ? ". To resume a watch over several groups, save what --cursor prints"
                        : "");
    dt_buffer_deinit (&why);
    return DTCTL_EXIT_GAP;
}

static int s_open (s_run_t *self, const char *cursor)
{
    dt_client_t *client = self->ctl->client;
    dt_watch_options_t options = self->options;
    options.restart &= !self->is_trial;
    dt_watch_destroy (&self->watch);
    const int code = client_watch_start (&self->watch, client, &options,
                                         self->names.given ? &self->names.range : NULL, cursor);
    return code ? dtctl_fail ("watch", options.path, code, NULL) : 0;
}

// The watch may have stopped at once only because its index leaves out mounted subtrees.
static int s_reopen (s_run_t *self, const dt_watch_event_t *gap)
{
    dtctl_caller_t caller = dtctl_caller (self->ctl);
    self->is_trial = false;
    s_note_cursor (self, &self->cursor);
    const bool is_completed =
        !self->has_begun && gap->code == DT_MOVED &&
        document_diff_complete_cursor (&caller.base, self->options.path, &self->cursor);
    return is_completed || self->options.restart ? s_open (self, (const char *) self->cursor.data)
                                                 : s_fail_gap (self, gap);
}

static int s_take_event (s_run_t *self, const dt_watch_event_t *event)
{
    switch (event->kind) {
    case DT_WATCH_CHANGES:
    case DT_WATCH_STATE:
        return s_tell_changes (self, event);
    case DT_WATCH_STATE_BEGIN:
        self->in_state = true;
        return s_tell (self, &(s_news_t){event->index, "state-begin", NULL});
    case DT_WATCH_STATE_END:
        self->in_state = false;
        return s_tell (self, &(s_news_t){event->index, "state-end", NULL});
    case DT_WATCH_PROGRESS:
        return s_tell (self, &(s_news_t){event->index, "progress", NULL});
    case DT_WATCH_AWAY:
        self->is_ready = false;
        if (event->code == DT_MOVED) {
            dtctl_complain ("note: the path, or a subtree below it, is changing groups; the watch "
                            "continues by itself");
            return 0;
        }
        if (event->code == DT_TOO_MANY_WATCHES) {
            const int rc =
                dtctl_fail_watch (self->has_begun ? "still trying to resume the watch on" : "watch",
                                  self->options.path, self->watch, event->code, "watch");
            return self->has_begun ? 0 : rc;
        }
        char text[DT_WATCH_MESSAGE_BYTES];
        if (event->code == DT_BUSY && *dt_watch_message (self->watch, text, sizeof text)) {
            dtctl_complain ("note: %s", text);
            return 0;
        }
        if (event->code == DT_DENIED) { // It ends as soon as the other nodes have refused it too.
            return 0;
        }
        dtctl_complain (
            "the watch was disconnected from its node: %s; looking for another node. "
            "The watch will resume where it stopped if the changes since then are still "
            "in the history",
            event->code == DT_LAGGED ? "it fell behind, or one write was too large for the history"
                                     : dt_code_text (event->code));
        return 0;
    case DT_WATCH_GAP:
        return self->is_trial ? s_reopen (self, event) : s_fail_gap (self, event);
    case DT_WATCH_ENDED:
        return dtctl_fail_watch ("watch", self->options.path, self->watch, event->code,
                                 self->options.filters & DT_WATCH_KEYS_ONLY ? "list" : "watch");
    case DT_WATCH_READY:
        self->has_begun = self->is_ready = true;
        break;
    }
    return 0;
}

// The time is over, and no node has ever served the watch.
static int s_fail_unserved (const s_run_t *self)
{
    dt_watch_status_t status;
    dt_watch_status (self->watch, &status);
    if (status.code == DT_MOVED) {
        dt_result_t late = {.code = DT_TIMEOUT, .outcome = DT_OUTCOME_NOT_DONE};
        client_result_set_switching (&late);
        return dtctl_fail ("could not begin to watch", self->options.path, late.code, &late);
    }
    return dtctl_fail_watch ("could not begin to watch", self->options.path, self->watch,
                             status.code == DT_TOO_MANY_WATCHES ? status.code : DT_TIMEOUT,
                             "watch");
}

static int s_follow (s_run_t *self)
{
    dt_watch_event_t event;
    self->in_state = self->options.initial;
    const uint64_t begin_ms = dtctl_now_ms () + self->ctl->timeout_ms; // however short --wait is
    for (;;) {
        uint64_t now_ms = dtctl_now_ms ();
        uint64_t end_ms = self->has_begun || self->until_ms > begin_ms ? self->until_ms : begin_ms;
        uint64_t left_ms = end_ms > now_ms ? end_ms - now_ms : 0;
        uint64_t wait_ms = self->piled ? 0 : left_ms < S_LOOK_MS ? left_ms : S_LOOK_MS;
        if (self->runs && !self->piled) {
            s_note_cursor (self, &self->done);
        }
        int code = dt_watch_next (self->watch, wait_ms, &event);
        if (self->runs || self->shows_cursor) {
            s_note_cursor (self, &self->cursor);
        }
        int rc = code == DT_SUCCESS ? s_take_event (self, &event) : s_run_command (self);
        if (rc || dtctl_interrupted ()) {
            return dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : rc;
        }
        dtctl_output_flush (self->ctl->out);
        if (!self->runs && dtctl_output_is_unread (self->ctl->out)) {
            return DTCTL_EXIT_OK;
        }
        if (self->count >= self->count_max && !self->in_state) {
            return s_run_command (self);
        }
        if (code != DT_SUCCESS && left_ms == 0 && !self->has_begun) {
            return s_fail_unserved (self);
        }
        if (code != DT_SUCCESS && left_ms == 0) {
            return self->count_max == UINT64_MAX ? DTCTL_EXIT_OK : DTCTL_EXIT_PRECONDITION;
        }
    }
}

// --- the command line ----------------------------------------------------------------------------

static int s_take_depth (dtctl_t *ctl, dt_watch_depth_t *depth)
{
    static const char *const words[] = {"subtree", "node", "children"};
    const char *text = dtctl_args_value (&ctl->args, "depth");
    for (unsigned i = 0; text && i < 3; i++) {
        if (strcmp (text, words[i]) == 0) {
            *depth = (dt_watch_depth_t) i;
            return 0;
        }
    }
    return text ? dtctl_usage (ctl, "--depth %s: give subtree, children or node", text) : 0;
}

static int s_take_filters (dtctl_t *ctl, uint32_t *filters)
{
    const char *only = dtctl_args_value (&ctl->args, "only");
    *filters = (dtctl_args_has (&ctl->args, "keys-only") ? DT_WATCH_KEYS_ONLY : 0u) |
               (dtctl_args_has (&ctl->args, "previous") ? DT_WATCH_PREVIOUS : 0u);
    if (only && strcmp (only, "put") != 0 && strcmp (only, "remove") != 0) {
        return dtctl_usage (ctl, "--only %s: give put or remove", only);
    }
    *filters |= !only ? 0u : *only == 'p' ? DT_WATCH_NO_REMOVES : DT_WATCH_NO_PUTS;
    return 0;
}

static int s_take_end (s_run_t *self)
{
    dtctl_t *ctl = self->ctl;
    const char *text = dtctl_args_value (&ctl->args, "wait");
    uint64_t wait_ms = 0;
    self->count_max = self->until_ms = UINT64_MAX;
    if (text && dt_quantity_duration (text, &wait_ms) != 0) {
        return dtctl_usage (ctl, "--wait %s: give a duration such as 500ms or 10s", text);
    }
    self->until_ms = text ? dtctl_now_ms () + wait_ms : UINT64_MAX;
    return dtctl_take_number (ctl, "count", UINT64_MAX - 1, &self->count_max);
}

static int s_take_from (s_run_t *self)
{
    const char *text = dtctl_args_value (&self->ctl->args, "from");
    client_parts_t parts = {0};
    if (text && strchr (text, '.') && client_cursor_read (&parts, dt_text (""), text)) {
        self->from = text;
        client_parts_deinit (&parts);
        return 0;
    }
    return dtctl_take_number (self->ctl, "from", UINT64_MAX, &self->options.after_index);
}

static int s_take_options (s_run_t *self)
{
    dtctl_t *ctl = self->ctl;
    dt_watch_options_t *options = &self->options;
    *options = (dt_watch_options_t){
        .latest = dtctl_args_has (&ctl->args, "latest"),
        .initial = dtctl_args_has (&ctl->args, "initial"),
        .resume = dtctl_args_has (&ctl->args, "from"),
        .restart = dtctl_args_has (&ctl->args, "restart"),
        .progress = dtctl_args_has (&ctl->args, "progress"),
        .window_bytes = S_WINDOW_BYTES,
    };
    self->runs = ctl->args.arguments_count > 1;
    self->shows_cursor = dtctl_args_has (&ctl->args, "cursor");
    self->together = dtctl_args_has (&ctl->args, "together");
    int rc = s_take_depth (ctl, &options->depth);
    rc = rc ? rc : s_take_filters (ctl, &options->filters);
    options->filters |= dtctl_args_has (&ctl->args, "one-group") ? DT_WATCH_MOVES : 0u;
    rc = rc ? rc : s_take_end (self);
    rc = rc ? rc : s_take_from (self);
    rc = rc ? rc : dtctl_range_take (&self->names, ctl, false);
    if (rc == 0 && self->names.given && options->depth == DT_WATCH_NODE) {
        rc = dtctl_usage (ctl,
                          "--prefix selects children, so it cannot be combined with --depth node");
    }
    if (rc == 0 && options->initial && options->resume) {
        rc = dtctl_usage (ctl, "--initial and --from cannot be combined");
    }
    if (rc == 0 && self->together && !self->runs) {
        rc = dtctl_usage (ctl, "--together needs a command after --");
    }
    if (rc == 0 && dtctl_output_format (ctl->out) == DTCTL_FORMAT_TABLE &&
        self->count_max == UINT64_MAX && self->until_ms == UINT64_MAX) {
        rc = dtctl_usage (ctl, "-o table prints only when the watch ends: give --count or --wait");
    }
    return rc;
}

// Who waits for changes of `/app/db` while everybody writes to app.db would wait for ever.
static void s_note_slashes (dtctl_t *self, dt_bytes_t path)
{
    dt_result_t *result = NULL;
    dt_call_options_t options = dtctl_call_options (self, 0);
    if (dtctl_path_has_slashes_only (path.data, path.bytes) &&
        dt_client_get (self->client, path, &options, &result) == DT_NOT_FOUND) {
        dtctl_note_slashes (path);
    }
    dt_result_free (&result);
}

static int dtctl_watch (dtctl_t *self)
{
    s_run_t run = {.ctl = self};
    if (dtctl_args_has (&self->args, "list")) {
        return dtctl_watch_list (self);
    }
    if (self->args.arguments_count == 0) {
        return dtctl_usage (self, "watch needs a PATH; . is the root");
    }
    int rc = s_take_options (&run);
    rc = rc ? rc : dtctl_connect (self);
    rc = rc ? rc : dtctl_take_path (self, self->args.arguments[0], true, &run.options.path);
    if (rc) {
        dtctl_range_deinit (&run.names);
        return rc;
    }
    s_note_slashes (self, run.options.path);
    dtctl_catch_signals ();
    run.is_trial = run.options.resume && !(run.options.filters & DT_WATCH_MOVES) &&
                   !(run.from && strchr (run.from, ':'));
    rc = s_open (&run, run.from);
    rc = rc ? rc : s_follow (&run);
    dt_watch_destroy (&run.watch);
    dt_buffer_deinit (&run.value);
    dt_buffer_deinit (&run.cursor);
    dt_buffer_deinit (&run.done);
    dtctl_range_deinit (&run.names);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_watch_flags[] = {
    {"initial", 'i', NULL,
     "print the existing keys first, then a line that marks their end, then changes", false},
    {"from", 0, "INDEX",
     "start after this index or cursor, which must be in the history (default: now)", false},
    {"cursor", 0, NULL, "print a cursor for --from in the place of the index", false},
    {"depth", 0, "WHAT",
     "what to watch: subtree (default), children (direct children) or node (only PATH)", false},
    DTCTL_FLAG_PREFIX ("include only children whose names begin with TEXT, and their subtrees"),
    {"only", 0, "CHANGE", "report only this kind of change: put or remove", false},
    {"keys-only", 'k', NULL, "show only names, without values", false},
    {"previous", 0, NULL, "also show the previous value", false},
    {"latest", 0, NULL, "skip a change if a newer change to the same key is already known", false},
    {"restart", 0, NULL, "if changes were missed, start again from the current state", false},
    {"progress", 0, NULL, "while nothing changes, print the current index every second", false},
    {"count", 'n', "NUMBER",
     "exit after this many changes; changes made by one write are all printed", false},
    {"wait", 'w', "DURATION",
     "exit after this time, with code 4 if fewer than --count changes have arrived", false},
    {"together", 0, NULL, "run the command once for all pending changes, not once per change",
     false},
    {"one-group", 0, NULL, "show mount points, and not the subtrees that are mounted there", false},
    {"list", 0, NULL, "list the watches on this node and their lag, instead of watching", false},
    {0},
};

const dtctl_command_t dtctl_command_watch = {
    "watch", DTCTL_SECTION_HISTORY, "PATH [-- COMMAND...]", "print changes as they happen",
    "Prints one line per change: the index, the kind of change (put or remove), the path, and the\n"
    "value. The path of a directory ends with a dot. PATH does not have to exist. The watch survives\n"
    "restarts and failovers, and reports each change exactly once. To resume later, pass the last\n"
    "printed index to --from. The exit code is 12 if no node's history reaches back that far.\n"
    "\n"
    "If you give a COMMAND, it runs once per change, one run at a time, with the value on its\n"
    "standard input. Its environment has DONGTING_WATCH_INDEX, DONGTING_WATCH_CHANGE,\n"
    "DONGTING_WATCH_PATH, DONGTING_WATCH_VALUE (at most 64 KiB), DONGTING_WATCH_COUNT and\n"
    "DONGTING_WATCH_CURSOR. If the command fails, dtctl exits with the command's exit code.\n"
    "\n"
    "The watch includes the subtrees that are mounted below PATH. Their changes show the index that\n"
    "the watch has reached in the group of PATH, which is not enough to resume (exit code 12). Give\n"
    "--cursor, and pass the last printed cursor to --from. That works with and without mount points.\n"
    "\n"
    "  dtctl watch app\n"
    "  dtctl watch -i app.db -o json | jq -r .path.text\n"
    "  dtctl watch app --from 1234 --only remove\n"
    "  dtctl watch app.users --prefix adm\n"
    "  dtctl watch app.flag -n 1 -w 30s             wait up to 30 seconds for one change\n"
    "  dtctl watch -i services.web --together -- ./reload.sh\n"
    "  dtctl watch --list -o table\n",
    s_watch_flags, 0, DTCTL_ARGUMENTS_MAX, dtctl_watch};
// clang-format on
