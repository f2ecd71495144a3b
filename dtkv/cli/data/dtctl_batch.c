// dtctl_batch - the command batch: operations from a file, many to a request.
//
// Lines with the same verb that follow each other travel together; the next run is sent when the
// one before is answered, so the lines take effect in their order.
//
// Puts and removals that alternate are tried as one transaction. If that is refused, it has changed
// nothing, and the lines are sent run by run, so that each succeeds or fails separately.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_line.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/service/tree/document_put.h"

enum {
    S_ITEM_OVERHEAD = 32,          // msgpack around a path and a value, generously
    S_LINE_OVERHEAD = 64 * 1024,   // of a line, beside its key and value
    S_RUN_ITEMS_MAX = 1000,        // items sent together
    S_RUN_BYTES_MAX = 1024 * 1024, // bytes sent together
    S_STREAK_MIN = 8, // So many lines must succeed before another transaction is tried.
};

typedef struct {
    dtctl_t *dtctl;
    dtctl_line_t *lines; // being collected: gets, or writes
    uint64_t *numbers;   // their line numbers
    size_t count;
    size_t capacity;
    dt_buffer_t words; // what the lines point into
    bool atomic;
    size_t due;      // The collected lines before the last change of verb.
    uint64_t streak; // The lines since the last failure. No transaction has more.
    uint64_t items_max;
    uint64_t bytes_max;
    uint64_t done;     // operations that succeeded
    uint64_t failed;   // and that did not
    int first_failure; // exit code of the first that failed, 0: none
    uint32_t parts;    // groups that a run of gets was put together from, at most
    char separator;    // of all lines' cells; 0: each tells
    bool doubted;      // it was said that a line could be read in another way
} s_batch_t;

static dt_bytes_t s_key (const s_batch_t *self, const dtctl_line_t *line)
{
    return dt_bytes (self->words.data + line->key_at, line->key_bytes);
}

static dt_bytes_t s_value (const s_batch_t *self, const dtctl_line_t *line)
{
    return dt_bytes (self->words.data + line->value_at, line->value_bytes);
}

// Print what became of one line.
static void s_print (s_batch_t *self, size_t i, const dt_batch_item_t *item)
{
    dtctl_output_t *out = self->dtctl->out;
    dt_bytes_t key = s_key (self, &self->lines[i]);
    bool success = dt_code_is_success (item->code);
    bool value = success && item->has_node && item->node.has_value;
    dtctl_output_simple (out, "%" PRIu64 "\t%s\t", self->numbers[i],
                         txn_verbs[self->lines[i].verb].name);
    dtctl_output_simple_bytes (out, key.data, key.bytes);
    dtctl_output_simple (out, "\t%s", dt_code_name (item->code));
    if (value) {
        dtctl_output_simple (out, "\t");
        dtctl_output_simple_bytes (out, item->node.value.data, item->node.value.bytes);
    }
    dtctl_output_simple (out, "\n");

    dtctl_output_begin (out);
    dtctl_output_number (out, "line", self->numbers[i]);
    dtctl_output_text (out, "verb", txn_verbs[self->lines[i].verb].name);
    dtctl_output_bytes (out, "key", key.data, key.bytes);
    dtctl_output_text (out, "result", dt_code_name (item->code));
    if (value) {
        dtctl_output_bytes (out, "value", item->node.value.data, item->node.value.bytes);
    } else {
        dtctl_output_null (out, "value");
    }
    dtctl_output_end (out);
    self->done += success;
    self->failed += !success;
    self->streak = success ? self->streak + 1 : 0;
    // The item that made an atomic batch fail says more than those it took along.
    bool aborted = item->code == DT_BATCH_ABORTED;
    if (!success && !self->first_failure && !aborted) {
        self->first_failure = dtctl_exit_of (item->code, DT_OUTCOME_NOT_DONE);
    }
}

static uint32_t s_parents (const s_batch_t *self)
{
    return dtctl_args_has (&self->dtctl->args, "parents") ? DT_PARENTS : 0u;
}

static void s_name_lines (const s_batch_t *self, size_t first, size_t count, char action[static 64])
{
    snprintf (action, 64, "batch, lines %" PRIu64 " to %" PRIu64, self->numbers[first],
              self->numbers[first + count - 1]);
}

// Send a part of the collected run.
static int s_call (s_batch_t *self, size_t first, size_t count, dt_result_t **result_p)
{
    uint32_t parts = 1;
    dtctl_t *dtctl = self->dtctl;
    uint32_t flags = (self->atomic ? DT_ATOMIC : 0u) | s_parents (self);
    const dtctl_line_t *lines = self->lines + first;
    txn_verb_t verb = lines[0].verb;
    dt_call_options_t options = verb == TXN_GET ? dtctl_call_options (dtctl, flags)
                                                       : dtctl_write_options (dtctl, flags);
    int code;
    if (verb == TXN_PUT) {
        dt_pair_t *pairs = dt_malloc (count * sizeof *pairs);
        for (size_t i = 0; i < count; i++) {
            pairs[i] = (dt_pair_t){s_key (self, &lines[i]), s_value (self, &lines[i])};
        }
        code = dt_client_batch_put (dtctl->client, pairs, count, &options, result_p);
        free (pairs);
        return code;
    }
    dt_bytes_t *paths = dt_malloc (count * sizeof *paths);
    for (size_t i = 0; i < count; i++) {
        paths[i] = s_key (self, &lines[i]);
    }
    options.flags &= verb == TXN_GET ? 0u : (uint32_t) DT_ATOMIC;
    code = verb == TXN_GET
               ? dt_client_gather (dtctl->client, paths, count, &options, &parts, result_p)
               : dt_client_batch_remove (dtctl->client, paths, count, &options, result_p);
    free (paths);
    self->parts = parts > self->parts ? parts : self->parts;
    return code;
}

static int s_fail_answer (const s_batch_t *self, size_t first, const char *action)
{
    return self->lines[first].verb == TXN_GET ? dtctl_fail_answer (action)
                                                     : dtctl_fail_written (action);
}

// Carry out a part of the collected run. Returns 0 or an exit code after complaining.
static int s_send (s_batch_t *self, size_t first, size_t count)
{
    dt_result_t *result = NULL;
    dt_iterator_t iterator;
    dt_batch_item_t item;
    char action[64];
    int rc = 0;
    s_name_lines (self, first, count, action);
    int code = s_call (self, first, count, &result);
    if (code == DT_SPANS_GROUPS && !self->atomic && count > 1) {
        // A stale read cannot span groups. Nothing was done, and the lines are independent.
        dt_result_free (&result);
        rc = s_send (self, first, count / 2);
        return rc ? rc : s_send (self, first + count / 2, count - count / 2);
    }
    // A refused atomic batch has a failing code and tells of every item all the same.
    bool items = result && dt_result_batch (result, &iterator);
    if (items && (dt_code_is_success (code) || self->atomic)) {
        size_t i = 0;
        while (i < count && dt_batch_item_next (&iterator, &item)) {
            s_print (self, first + i++, &item);
        }
        rc = i == count ? 0 : s_fail_answer (self, first, action);
    } else if (dt_code_is_success (code)) {
        rc = s_fail_answer (self, first, action);
    } else {
        rc = dtctl_fail (action, dt_bytes (NULL, 0), code, result);
        self->dtctl->read_failed = self->lines[first].verb == TXN_GET;
    }
    dt_result_free (&result);
    return rc;
}

// Read the values of a run of puts as the types of their keys.
static void s_read_types (s_batch_t *self, size_t first, size_t count)
{
    document_lookup_t lookup = {.caller = DTCTL_CALLER (self->dtctl)};
    dt_buffer_t buffer = {0};
    for (size_t i = first; i < first + count; i++) {
        const dt_bytes_t key = s_key (self, &self->lines[i]);
        if (document_is_types (key)) { // The run sets this directory's types itself.
            document_lookup_give (&lookup, document_prefix (key), dt_bytes (NULL, 0));
        }
        document_put_announce (&lookup, key);
    }
    for (dtctl_line_t *line = self->lines + first; line < self->lines + first + count; line++) {
        const dt_bytes_t given = s_value (self, line);
        const dt_bytes_t value = document_put_value (&lookup, s_key (self, line), given, &buffer);
        if (value.data != given.data) {
            line->value_at = self->words.bytes;
            line->value_bytes = value.bytes;
            dt_buffer_append (&self->words, value.data, value.bytes);
        }
    }
    dt_buffer_deinit (&buffer);
    document_lookup_deinit (&lookup);
}

// How many of these writes have nothing to do with types, counted from the first. A removal may
// change the type that a later put must have.
static size_t s_count_untyped (const s_batch_t *self, size_t first, size_t count,
                               document_lookup_t *lookup)
{
    const dtctl_line_t *lines = self->lines + first;
    for (size_t i = 0; i < count; i++) {
        if (lines[i].verb == TXN_PUT) {
            document_put_announce (lookup, s_key (self, &lines[i]));
        }
    }
    for (size_t i = 0; i < count; i++) {
        const dt_bytes_t key = s_key (self, &lines[i]);
        protocol_traits_t traits = 0;
        if (document_is_types (key) ||
            (lines[i].verb == TXN_PUT &&
             (!document_lookup_get (lookup, document_prefix (key), document_segment (key), &traits) ||
              traits != 0))) {
            return i;
        }
    }
    return count;
}

static int s_call_mixed (const s_batch_t *self, size_t first, size_t count, dt_result_t **result_p)
{
    dt_txn_t *txn = dt_txn_new ();
    for (const dtctl_line_t *line = self->lines + first; line < self->lines + first + count; line++) {
        if (line->verb == TXN_PUT) {
            dt_txn_put (txn, s_key (self, line), s_value (self, line), s_parents (self));
        } else {
            dt_txn_remove (txn, s_key (self, line), 0);
        }
    }
    const dt_call_options_t options = dtctl_write_options (self->dtctl, 0);
    const int code = dt_client_transaction (self->dtctl->client, txn, &options, result_p);
    dt_txn_destroy (&txn);
    return code;
}

// Try up to *count writes as one transaction, and set *count to the number that it has carried out.
// Returns 0 or an exit code after complaining.
static int s_send_mixed (s_batch_t *self, size_t first, size_t *count)
{
    document_lookup_t lookup = {.caller = DTCTL_CALLER (self->dtctl)};
    const size_t tried = s_count_untyped (self, first, *count, &lookup);
    dt_result_t *result = NULL;
    char action[64];
    s_name_lines (self, first, tried ? tried : 1, action);
    const int code = tried < S_STREAK_MIN ? DT_BATCH_ABORTED : s_call_mixed (self, first, tried, &result);
    const int exit_code = dtctl_exit_of (code, result ? result->outcome : DT_OUTCOME_NOT_DONE);
    dt_iterator_t results;
    dt_result_t each;
    int rc = 0;
    *count = 0;
    if (code == DT_SUCCESS) {
        const bool has_results = dt_result_txn (result, NULL, &results);
        for (; has_results && *count < tried && dt_txn_result_next (&results, &each); ++*count) {
            const dtctl_line_t *line = &self->lines[first + *count];
            if (line->verb == TXN_PUT) { // Only for the notes: without a type, the value stays.
                (void) document_put_value (&lookup, s_key (self, line), s_value (self, line), NULL);
            }
            s_print (self, first + *count, &(dt_batch_item_t){.code = each.code});
        }
        rc = *count == tried ? 0 : dtctl_fail_written (action);
    } else if (exit_code == DTCTL_EXIT_UNKNOWN || exit_code == DTCTL_EXIT_UNAVAILABLE ||
               exit_code == DTCTL_EXIT_SIGNAL) {
        rc = dtctl_fail (action, dt_bytes (NULL, 0), code, result);
    } else {
        self->streak = 0;
    }
    dt_result_free (&result);
    document_lookup_deinit (&lookup);
    return rc;
}

// Carry out up to *count lines from `first` on, and set *count to their number, which may be 0.
// Returns 0 or an exit code after complaining.
static int s_send_next (s_batch_t *self, size_t first, size_t *count)
{
    const dtctl_line_t *lines = self->lines + first;
    const size_t left = *count;
    size_t run = 1;
    while (run < left && lines[run].verb == lines[0].verb) {
        run++;
    }
    *count = self->streak < left ? self->streak : left;
    if (*count > run && *count >= S_STREAK_MIN) {
        return s_send_mixed (self, first, count);
    }
    *count = run;
    if (lines[0].verb == TXN_PUT) {
        s_read_types (self, first, run);
    }
    return s_send (self, first, run);
}

// Carry out the collected lines before `end`. Returns 0, or an exit code after complaining and
// dropping all lines.
static int s_flush (s_batch_t *self, size_t end)
{
    int rc = 0;
    for (size_t first = 0, count = 0; rc == 0 && first < end; first += count) {
        count = end - first;
        rc = first > 0 && dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : s_send_next (self, first, &count);
    }
    self->due = 0;
    self->count = rc ? 0 : self->count - end;
    if (self->count == 0) {
        dt_buffer_clear (&self->words);
    } else {
        memmove (self->lines, self->lines + end, self->count * sizeof *self->lines);
        memmove (self->numbers, self->numbers + end, self->count * sizeof *self->numbers);
    }
    dtctl_output_flush (self->dtctl->out);
    return rc;
}

// Hold a line against the limits before it is sent.
static int s_check (s_batch_t *self, const dtctl_line_t *line, uint64_t number)
{
    char where[32];
    snprintf (where, sizeof where, "line %" PRIu64, number);
    bool get = line->verb == TXN_GET;
    int rc = dtctl_check_key (self->dtctl, where, s_key (self, line), get);
    return rc ? rc : dtctl_check_value (self->dtctl, where, s_value (self, line));
}

// True if another line still fits into the run.
static bool s_fits (const s_batch_t *self, txn_verb_t verb, size_t bytes)
{
    if (self->count == 0) {
        return true;
    }
    const txn_verb_t first = self->lines[0].verb;
    const bool may_mix = !self->atomic && first != TXN_GET && verb != TXN_GET;
    return (first == verb || may_mix) && self->count < self->items_max &&
            self->words.bytes + bytes + (self->count + 1) * S_ITEM_OVERHEAD <= self->bytes_max;
}

static int s_refuse_atomic (s_batch_t *self, txn_verb_t verb, uint64_t number)
{
    if (self->lines[0].verb != verb) {
        return dtctl_usage (self->dtctl,
                            "line %" PRIu64 ": an atomic batch must contain only puts or only "
                            "removals, and this batch began with %s",
                            number, txn_verbs[self->lines[0].verb].name);
    }
    dtctl_complain ("line %" PRIu64 ": an atomic batch can contain at most %" PRIu64
                    " operations and %" PRIu64 " bytes",
                    number, self->items_max, self->bytes_max);
    return DTCTL_EXIT_LIMIT;
}

// Tabs may be blanks, as they always were, or a spreadsheet's: that must not stay unsaid.
static void s_doubt (s_batch_t *self, const char *text, size_t bytes, uint64_t number)
{
    if (!self->doubted && !self->separator && dtctl_line_is_doubtful (text, bytes)) {
        self->doubted = true;
        dtctl_complain ("line %" PRIu64
                        ": as a row of a table, this line would have a different meaning. Its tabs "
                        "were read as spaces; give --tabs to read them as column separators",
                        number);
    }
}

// Take one line of the file. Returns 0 or an exit code after complaining.
static int s_take (s_batch_t *self, const char *text, size_t bytes, uint64_t number)
{
    dtctl_line_t line;
    dt_buffer_t words = {0};
    const char *problem;
    size_t column;
    int rc = 0;
    s_doubt (self, text, bytes, number);
    if (dtctl_line_parse (text, bytes, self->separator, &words, &line, &problem, &column) != 0) {
        dt_buffer_deinit (&words);
        return dtctl_usage (self->dtctl, "line %" PRIu64 ", column %zu: %s", number, column,
                            problem);
    }
    if (line.verb != TXN_NOTHING && !s_fits (self, line.verb, words.bytes)) {
        rc = self->atomic ? s_refuse_atomic (self, line.verb, number) : s_flush (self, self->count);
    }
    if (rc == 0 && line.verb == TXN_GET && self->atomic) {
        rc = dtctl_usage (self->dtctl, "line %" PRIu64 ": an atomic batch cannot contain get",
                          number);
    }
    if (rc == 0 && line.verb != TXN_NOTHING) {
        size_t at = self->words.bytes;
        dt_buffer_append (&self->words, words.data, words.bytes);
        line.key_at += at;
        line.value_at += at;
        if (self->count > 0 && self->lines[self->count - 1].verb != line.verb) {
            self->due = self->count;
        }
        rc = s_check (self, &line, number);
        if (self->count == self->capacity) {
            self->capacity = self->capacity ? 2 * self->capacity : 64;
            self->lines = dt_realloc (self->lines, self->capacity * sizeof *self->lines);
            self->numbers = dt_realloc (self->numbers, self->capacity * sizeof *self->numbers);
        }
        if (rc == 0) {
            self->lines[self->count] = line;
            self->numbers[self->count++] = number;
        }
    }
    dt_buffer_deinit (&words);
    return rc;
}

static int s_run (s_batch_t *self, int fd, const char *name)
{
    const dt_limits_t *limits = &self->dtctl->limits;
    const char *text = "";
    size_t bytes;
    int rc = 0;
    dtctl_lines_t lines;
    // A byte is written with four at most.
    dtctl_lines_init (&lines,
                      4 * (limits->key_bytes_max + limits->value_bytes_max) + S_LINE_OVERHEAD,
                      self->separator);
    dtctl_catch_signals ();
    while (rc == 0 && text) {
        rc = dtctl_read_line (fd, name, &lines, &text, &bytes);
        if (rc == 0 && dtctl_interrupted ()) {
            rc = DTCTL_EXIT_SIGNAL;
        } else if (rc == 0 && text) {
            self->separator = lines.separator;
            rc = s_take (self, text, bytes, lines.number);
        }
        // A change of verb makes the lines before it due, so they must not wait for a slow writer.
        if (rc == 0 && self->due > 0 && dtctl_lines_is_empty (&lines) &&
            poll (&(struct pollfd){fd, POLLIN, 0}, 1, 0) == 0) {
            rc = s_flush (self, self->due);
        }
    }
    if (rc != 0 && rc != DTCTL_EXIT_SIGNAL) {
        const int earlier = s_flush (self, self->due);
        rc = earlier ? earlier : rc;
    }
    // What stands before a wrong line is carried out, unless all or nothing was asked for.
    int sent = rc == 0 || (!self->atomic && rc == DTCTL_EXIT_USAGE) ? s_flush (self, self->count) : 0;
    dtctl_lines_deinit (&lines);
    return rc ? rc : sent;
}

static int dtctl_batch (dtctl_t *self)
{
    const char *name = self->args.arguments[0];
    bool standard = strcmp (name, "-") == 0;
    s_batch_t batch = {.dtctl = self,
                       .streak = S_RUN_ITEMS_MAX,
                       .atomic = dtctl_args_has (&self->args, "atomic"),
                       .separator = dtctl_args_has (&self->args, "tabs") ? '\t' : 0};
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    int fd = standard ? STDIN_FILENO : open (name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        dtctl_complain ("cannot open %s: %s", name, strerror (errno));
        return DTCTL_EXIT_ERROR;
    }
    const dt_limits_t *limits = &self->limits;
    batch.items_max = batch.atomic || limits->batch_items_max < S_RUN_ITEMS_MAX
                          ? limits->batch_items_max
                          : S_RUN_ITEMS_MAX;
    batch.bytes_max = batch.atomic ? limits->frame_bytes_max / 2 : S_RUN_BYTES_MAX;
    rc = s_run (&batch, fd, standard ? "standard input" : name);
    if (!standard) {
        close (fd);
    }
    if (batch.failed > 0 || rc != 0) {
        dtctl_complain ("batch: %" PRIu64 " done, %" PRIu64 " failed%s", batch.done, batch.failed,
                        rc ? ", stopped before the end" : "");
    }
    dtctl_note_parts ("batch", batch.parts);
    free (batch.lines);
    free (batch.numbers);
    dt_buffer_deinit (&batch.words);
    return rc ? rc : batch.first_failure;
}

// clang-format off
static const dtctl_flag_t s_batch_flags[] = {
    {"atomic", 0, NULL,
     "apply all lines or none; the file must have only put lines or only rm lines", false},
    DTCTL_FLAG_TABS,
    DTCTL_FLAG_PARENTS,
    {0},
};

const dtctl_command_t dtctl_command_batch = {
    "batch", DTCTL_SECTION_TRANSACTIONS, "FILE | -", "run many put, rm and get operations from a file",
    "Each line is `put KEY VALUE`, `rm KEY` or `get KEY`. A # starts a comment. Quote words that\n"
    "contain spaces: '...' is taken literally, and \"...\" allows the escapes \\\\ \\\" \\n \\r \\t \\0 \\xNN.\n"
    "The file may also be a table saved by a spreadsheet, with the columns put, KEY and VALUE.\n"
    "The file's encoding must be UTF-8, or UTF-16 with a byte order mark.\n"
    "\n"
    "Each line succeeds or fails separately. The exit code is that of the first failure.\n"
    "\n"
    "  printf 'put app.a 1\\nput app.b \"two words\"\\nget app.a\\n' | dtctl batch -p -\n"
    "  dtctl batch --atomic changes.txt\n",
    s_batch_flags, 1, 1, dtctl_batch};
// clang-format on
