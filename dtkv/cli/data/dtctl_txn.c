// dtctl_txn - the command txn: a transaction from lines, a file or JSON, and what became of it.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "dtkv/cli/data/dtctl_statement.h"
#include "dtkv/cli/data/dtctl_txn.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/service_retry.h"

enum { S_ITEM_OVERHEAD = 32 }; // msgpack around a path and a value, generously

// Reading ------------------------------------------------------------------------------------

static int s_refuse (dtctl_t *self, const dtctl_statement_problem_t *problem)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "txn");
    if (problem->line) {
        dt_buffer_printf (&text, ", line %" PRIu64 ", column %zu", problem->line, problem->column);
    }
    dt_buffer_printf (&text, ": ");
    // It may quote what was written.
    dtctl_text_escape (&text, problem->problem, strlen (problem->problem));
    int rc = dtctl_usage (self, "%.*s", (int) text.bytes, (char *) text.data);
    dt_buffer_deinit (&text);
    return rc;
}

uint64_t dtctl_txn_text_max (const dtctl_t *self)
{
    return 4 * self->limits.frame_bytes_max; // Every byte may be written with four.
}

static int s_read_input (dtctl_t *self, const char *file, dt_buffer_t *text)
{
    uint64_t limit = dtctl_txn_text_max (self);
    static const char allowed[] = "are allowed for the text of a transaction";
    return file ? dtctl_read_file (file, limit, allowed, text)
                : dtctl_read_all (STDIN_FILENO, "standard input", limit, allowed, text);
}

// Read the transaction from where the command line says.
static int s_read (dtctl_t *self, dtctl_statements_t *statements)
{
    const char *file = dtctl_args_value (&self->args, "file");
    const char *const *lines = self->args.arguments;
    size_t count = self->args.arguments_count;
    dtctl_statement_problem_t problem = {0};
    if (!file == (count == 0)) {
        return dtctl_usage (self, "%s",
                            file ? "the transaction is given twice, by --file and as "
                                   "arguments"
                                 : "the transaction is missing: give its lines as "
                                   "arguments, --file FILE, or - for standard input");
    }
    if (!file && !(count == 1 && (strcmp (lines[0], "-") == 0 || lines[0][0] == '{'))) {
        int rc = 0;
        for (size_t i = 0; i < count && rc == 0; i++) {
            if (!*lines[i]) { // An unset variable may have been meant as a condition.
                return dtctl_usage (self, "txn, line %zu: the argument is empty; leave it out", i + 1);
            }
            rc = dtctl_statements_line (statements, lines[i], strlen (lines[i]), i + 1, &problem);
        }
        return rc ? s_refuse (self, &problem) : 0;
    }
    dt_buffer_t text = {0};
    int rc = 0;
    if (!file && lines[0][0] == '{') {
        dt_buffer_append (&text, lines[0], strlen (lines[0]));
    } else {
        rc = s_read_input (self, file, &text);
    }
    if (rc == 0 && dtctl_statements_parse (statements, text.data, text.bytes, &problem) != 0) {
        rc = s_refuse (self, &problem);
    }
    dt_buffer_deinit (&text);
    return rc;
}

static void s_name (const txn_statement_t *item, char *name, size_t room)
{
    snprintf (name, room, "txn, %s, line %" PRIu64 ", %s", txn_sections[item->section], item->line,
              txn_verbs[item->verb].name);
}

// Hold the transaction against the node's limits.
static int s_check (dtctl_t *self, const txn_t *txn)
{
    const dt_limits_t *limits = &self->limits;
    uint64_t bytes = txn->words.bytes + txn->count * S_ITEM_OVERHEAD;
    if (txn->count == 0) {
        return dtctl_usage (self, "the transaction is empty");
    }
    if (txn->count > limits->batch_items_max) {
        dtctl_complain (
            "txn: the transaction has %zu conditions and operations, but the node allows %" PRIu64
            "; make it several transactions",
            txn->count, limits->batch_items_max);
        return DTCTL_EXIT_LIMIT;
    }
    if (bytes > limits->frame_bytes_max / 2) {
        dtctl_complain ("txn: the transaction has %" PRIu64 " bytes, but the limit is %" PRIu64
                        "; make it several transactions",
                        bytes, limits->frame_bytes_max / 2);
        return DTCTL_EXIT_LIMIT;
    }
    for (size_t i = 0; i < txn->count; i++) {
        const txn_statement_t *item = &txn->items[i];
        char where[64];
        s_name (item, where, sizeof where);
        int rc = dtctl_check_key (self, where, txn_bytes (txn, item, TXN_PATH), item->verb < TXN_PUT);
        if (rc == 0 && txn_has (item, TXN_NAME)) {
            rc = dtctl_check_name (self, where, txn_bytes (txn, item, TXN_NAME));
        }
        if (rc == 0 && txn_has (item, TXN_TO)) {
            rc = dtctl_check_key (self, where, txn_bytes (txn, item, TXN_TO), false);
        } else if (rc == 0 && txn_has (item, TXN_CONSUMER)) {
            rc = dtctl_check_consumer (self, where, txn_bytes (txn, item, TXN_CONSUMER));
        } else if (rc == 0) {
            rc = dtctl_check_value (self, where, txn_bytes (txn, item, TXN_VALUE));
        }
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

int dtctl_txn_read (dtctl_t *self, int fd, const char *name, dtctl_statements_t *statements, dt_txn_t **txn_p)
{
    dtctl_statement_problem_t problem = {0};
    dt_buffer_t text = {0};
    int rc = dtctl_read_all (fd, name, dtctl_txn_text_max (self),
                             "are allowed for the text of a transaction", &text);
    if (rc == 0 && text.bytes > 0 &&
        dtctl_statements_parse (statements, text.data, text.bytes, &problem) != 0) {
        rc = s_refuse (self, &problem);
    }
    const txn_t *txn = &statements->txn;
    if (rc == 0 && txn->count > 0) {
        rc = txn->items[txn->count - 1].section == TXN_ELSE
                 ? dtctl_usage (self, "%s must not have an else section", name)
                 : s_check (self, txn);
    }
    if (rc == 0) {
        txn_read_types (&statements->txn, DTCTL_CALLER (self));
        txn_keep_marks (txn, DTCTL_CALLER (self), NULL);
        *txn_p = txn_build (txn);
    }
    dt_buffer_deinit (&text);
    return rc;
}

static void s_report_lookup (const txn_t *txn)
{
    if (txn->lookup) {
        dtctl_partitioned_note (txn->lookup_code);
    }
    if (service_may_pass (txn->lookup_code)) {
        (void) dtctl_fail ("txn, looking for partitions of", txn_bytes (txn, txn->lookup, TXN_PATH),
                           txn->lookup_code, NULL);
    }
}

bool dtctl_txn_route (dtctl_t *self, txn_t *txn, const dt_result_t *result, dt_txn_t **txn_p)
{
    const bool has_changed = txn_route (txn, self->client, self->group, result);
    s_report_lookup (txn);
    if (has_changed) {
        dt_txn_destroy (txn_p);
        *txn_p = txn_build (txn);
    }
    return has_changed;
}

void dtctl_txn_blame (const txn_t *txn, const dt_result_t *result, char *name, size_t room)
{
    const txn_statement_t *item = txn_culprit (txn, result);
    if (item) {
        dt_buffer_t path = {0};
        dtctl_text_escape (&path, txn_bytes (txn, item, TXN_PATH).data, item->bytes[TXN_PATH]);
        (void) snprintf (name, room, "line %" PRIu64 ", %s %.*s", item->line,
                         txn_verbs[item->verb].name, (int) path.bytes, (char *) path.data);
        dt_buffer_deinit (&path);
    }
}

// Printing -----------------------------------------------------------------------------------

// The items of a list in a JSON array; each as a line in the simple form.
static void s_print_list (dtctl_t *self, size_t number, const dt_result_t *result)
{
    dt_bytes_t next;
    uint64_t count;
    dt_iterator_t iterator;
    dt_list_item_t item;
    dt_buffer_t json = {0};
    if (!dt_result_list (result, &iterator, &next, &count)) {
        return;
    }
    while (dt_list_item_next (&iterator, &item)) {
        bool directory = item.node.flags & DT_NODE_DIRECTORY;
        dtctl_output_simple (self->out, "\t");
        dtctl_output_simple_bytes (self->out, item.name.data, item.name.bytes);
        dtctl_output_simple (self->out, directory ? ".\n" : "\n");
        dt_buffer_printf (&json, "%s{\"name\":", json.bytes ? "," : "[");
        dtctl_output_json_bytes (&json, item.name.data, item.name.bytes, self->hex);
        dt_buffer_printf (&json, ",\"directory\":%s}", directory ? "true" : "false");
    }
    dt_buffer_printf (&json, json.bytes ? "]" : "[]");
    if (dtctl_output_format (self->out) == DTCTL_FORMAT_JSON) {
        dtctl_output_json (self->out, "items", json.data, json.bytes);
        dtctl_output_bool (self->out, "truncated", next.bytes > 0);
    }
    if (next.bytes > 0) {
        dtctl_complain ("txn: the list of operation %zu is truncated after item %" PRIu64
                        ", because a transaction returns only one page of keys and values; "
                        "use dtctl ls for the whole list",
                        number, count);
    }
    dt_buffer_deinit (&json);
}

// What became of one operation.
static void s_print (dtctl_t *self, const txn_t *txn, const txn_statement_t *item, size_t number,
                     dt_result_t *result)
{
    dtctl_output_t *out = self->out;
    dt_bytes_t path = txn_bytes (txn, item, TXN_PATH);
    bool json = dtctl_output_format (out) == DTCTL_FORMAT_JSON;
    bool success = dt_code_is_success (result->code);
    int64_t sum = 0;
    dt_node_t node = {0};
    bool counted = success && item->verb == TXN_INCREMENT && dt_result_number (result, &sum);
    uint64_t offset = 0;
    bool published = success && item->verb == TXN_PUBLISH && dt_result_offset (result, &offset);
    bool has_node = success && (item->verb == TXN_GET || txn_has (item, TXN_PREVIOUS)) &&
                    dt_result_node (result, &node);
    bool listed = success && item->verb == TXN_LIST;
    dt_bytes_t timer = {0};
    bool is_timer = success && item->given & TXN_TIMED && dt_result_timer_name (result, &timer);
    bool existed = false;
    bool cancels = success && item->verb == TXN_TIMER_CANCEL &&
                   dt_result_timer_existed (result, &existed);

    dtctl_output_simple (out, "%zu\t%s\t", number, txn_verbs[item->verb].name);
    dtctl_output_simple_bytes (out, path.data, path.bytes);
    dtctl_output_simple (out, "\t%s", dt_code_name (result->code));
    if (counted) {
        dtctl_output_simple (out, "\t%" PRId64, sum);
    } else if (is_timer) {
        dtctl_output_simple (out, "\t");
        dtctl_output_simple_bytes (out, timer.data, timer.bytes);
    } else if (cancels) {
        dtctl_output_simple (out, "\t%s", existed ? "cancelled" : "absent");
    } else if (published) {
        dtctl_output_simple (out, "\t%" PRIu64, offset);
    } else if (has_node && node.has_value) {
        dtctl_output_simple (out, "\t");
        dtctl_output_simple_bytes (out, node.value.data, node.value.bytes);
    }
    dtctl_output_simple (out, "\n");

    dtctl_output_begin (out);
    dtctl_output_number (out, "operation", number);
    dtctl_output_text (out, "verb", txn_verbs[item->verb].name);
    dtctl_output_bytes (out, "path", path.data, path.bytes);
    dtctl_output_text (out, "result", dt_code_name (result->code));
    if (json && has_node) {
        dtctl_record_node (self, dt_bytes (NULL, 0), path, &node, true);
    } else if (counted) {
        dtctl_output_signed (out, json ? "sum" : "value", sum);
    } else if (is_timer) {
        dtctl_output_bytes (out, json ? "timer" : "value", timer.data, timer.bytes);
    } else if (cancels) {
        dtctl_output_bool (out, json ? "existed" : "value", existed);
    } else if (published) {
        dtctl_output_number (out, json ? "offset" : "value", offset);
    } else if (has_node && node.has_value) {
        dtctl_output_bytes (out, "value", node.value.data, node.value.bytes);
    } else {
        dtctl_output_null (out, "value");
    }
    if (listed) {
        s_print_list (self, number, result);
    }
    dtctl_output_end (out);
}

static void s_print_head (dtctl_t *self, bool succeeded, uint64_t index)
{
    const char *branch = succeeded ? "then" : "else";
    dtctl_output_simple (self->out, "%s, index %" PRIu64 "\n", branch, index);
    if (dtctl_output_format (self->out) == DTCTL_FORMAT_JSON) {
        dtctl_output_begin (self->out);
        dtctl_output_text (self->out, "branch", branch);
        dtctl_output_bool (self->out, "succeeded", succeeded);
        dtctl_output_number (self->out, "index", index);
        dtctl_output_end (self->out);
    }
}

static int s_send (dtctl_t *self, txn_t *txn)
{
    dt_result_t *result = NULL;
    const uint64_t began_ms = dtctl_now_ms () - self->spent_ms;
    txn_read_types (txn, DTCTL_CALLER (self));
    self->spent_ms = (uint32_t) (dtctl_now_ms () - began_ms);
    dt_call_options_t options =
        txn_writes (txn) ? dtctl_write_options (self, 0) : dtctl_call_options (self, 0);
    int code = txn_send (txn, self->client, &options, &result);
    txn_keep_marks (txn, DTCTL_CALLER (self), result);
    s_report_lookup (txn);
    bool done = dt_code_is_success (code);
    txn_results_t results;
    bool readable = txn_results (&results, txn, result);
    if (readable && done) {
        s_print_head (self, results.holds, result->index);
    }
    const txn_statement_t *item;
    dt_result_t each;
    for (size_t number = 1; readable && (item = txn_results_next (&results, &each)); number++) {
        s_print (self, txn, item, number, &each);
    }
    readable = readable && !results.is_cut;
    const txn_statement_t *failed = txn_culprit (txn, result);
    int rc = results.holds ? DTCTL_EXIT_OK : DTCTL_EXIT_ELSE;
    if (failed) {
        char action[64];
        s_name (failed, action, sizeof action);
        // Neither a list of messages nor the `do` spelling goes with -k.
        const bool takes_key =
            txn_takes (failed, TXN_KEY) && !txn_has (failed, TXN_MESSAGES) && !txn->has_slashes;
        rc = dtctl_fail_topic (self, action, txn_bytes (txn, failed, TXN_PATH), takes_key, code,
                               result);
    } else if (!done) {
        rc = dtctl_fail ("txn", dt_bytes (NULL, 0), code, result);
    } else if (!readable) {
        rc = dtctl_fail_written ("txn");
    }
    dt_result_free (&result);
    return rc;
}

// Print the transaction as it was understood, in the text form.
static void s_print_back (dtctl_t *self, const txn_t *txn)
{
    dt_buffer_t text = {0};
    for (size_t i = 0; i < txn->count; i++) {
        const txn_statement_t *item = &txn->items[i];
        dt_buffer_clear (&text);
        dtctl_statement_write (txn, item, &text);
        dtctl_output_simple (self->out, "%s ", txn_sections[item->section]);
        dtctl_output_simple_raw (self->out, text.data, text.bytes);
        dtctl_output_simple (self->out, "\n");
        dtctl_output_begin (self->out);
        dtctl_output_text (self->out, "section", txn_sections[item->section]);
        dtctl_output_bytes (self->out, "statement", text.data, text.bytes);
        dtctl_output_end (self->out);
    }
    dt_buffer_deinit (&text);
}

static int dtctl_transaction (dtctl_t *self)
{
    dtctl_statements_t statements;
    dtctl_statements_init (&statements);
    statements.separator = dtctl_args_has (&self->args, "tabs") ? '\t' : 0;
    int rc = dtctl_connect (self);
    if (rc == 0) {
        rc = s_read (self, &statements);
    }
    if (rc == 0) {
        rc = s_check (self, &statements.txn);
    }
    if (rc == 0 && dtctl_args_has (&self->args, "dry-run")) {
        s_print_back (self, &statements.txn);
    } else if (rc == 0) {
        rc = s_send (self, &statements.txn);
    }
    dtctl_statements_deinit (&statements);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_txn_flags[] = {
    {"file", 'f', "FILE", "read the transaction from a file", false},
    {"dry-run", 'n', NULL, "only parse the transaction and print how it was understood", false},
    DTCTL_FLAG_TABS,
    {0},
};

const dtctl_command_t dtctl_command_txn = {
    "txn", DTCTL_SECTION_TRANSACTIONS, "LINE... | -",
    "run an atomic if/then/else transaction",
    "Each line is `if CONDITION`, `then OPERATION` or `else OPERATION`. A line without one of these\n"
    "words continues the current section. Quotes and comments work as in dtctl batch.\n"
    "\n"
    "Conditions:\n"
    "  exists KEY           absent KEY             value KEY VALUE\n"
    "  version KEY N        index KEY N            create-index KEY N\n"
    "  owner KEY SESSION    child-version KEY N    lock KEY TOKEN\n"
    "  topic-end TOPIC OFFSET                      position TOPIC CONSUMER OFFSET\n"
    "To compare, write =, !=, < or > before VALUE, N or SESSION. Values are compared as bytes, so\n"
    "9 < 10 is false. A missing key's N is 0 only with such a sign: `version KEY = 0` is true, but\n"
    "`version KEY 0` is false. Write --children before KEY to test all children of a directory.\n"
    "\n"
    "Operations:\n"
    "  get KEY              put [-p] [--previous] [--attach=ID|--ttl DURATION|--keep-ttl] KEY VALUE\n"
    "  ls [-r] KEY          rm [-r] [--previous] [--absent-ok] KEY\n"
    "  mkdir [-p] KEY       mv [-p] FROM TO        incr [-p] KEY [N]\n"
    "  renew --ttl DURATION KEY                    ack --token N [--count N] TOPIC QUEUE OFFSET\n"
    "  publish [DUE] [-k MESSAGE-KEY] TOPIC VALUE  position [--topic-id N] TOPIC CONSUMER OFFSET\n"
    "  timer-set DUE [-k MESSAGE-KEY] [--keep-existing] TOPIC NAME VALUE\n"
    "  timer-move DUE [-k MESSAGE-KEY] TOPIC NAME  timer-cancel [-k MESSAGE-KEY] TOPIC NAME\n"
    "In a partitioned topic, -k selects the partition.\n"
    "DUE is --delay DURATION or --at TIME. A missing timer fails timer-move, but not timer-cancel.\n"
    "For timer-set, DUE can also be --cron EXPRESSION [--zone ZONE].\n"
    "In place of -k and VALUE, --messages JSON gives several messages, as in the HTTP API. Their\n"
    "keys select the partition if all of them belong to the same one.\n"
    "\n"
    "`ls` returns one page: at most 10,000 keys, or 1 MiB with their values. If there are more,\n"
    "dtctl says so on standard error, and the JSON field `truncated` is true.\n"
    "\n"
    "The transaction may also be JSON: {\"if\": [...], \"then\": [...], \"else\": [...]}. An item looks\n"
    "like {\"verb\": \"put\", \"path\": \"a\", \"value\": {\"base64\": \"AA==\"}}. `path` is KEY, FROM or TOPIC;\n"
    "`consumer` is CONSUMER or QUEUE; `number` is N, OFFSET, SESSION or TOKEN. The other fields are to,\n"
    "name, relation, key (-k), parents (-p), recursive (-r), and the long flags, such as keep_ttl.\n"
    "The HTTP API's spelling works too: {\"do\": \"put\", \"path\": \"app/a\", \"value\": \"1\"}.\n"
    "\n"
    "The exit code is 0 if the conditions held, and 10 if they did not and the `else` section ran.\n"
    "\n"
    "  dtctl txn 'if version app.db 7' 'then put app.db new' 'else get app.db'\n"
    "  dtctl txn 'if absent app.old' 'then put -p app.a \"two words\"' 'incr app.count'\n"
    "  dtctl txn 'if version --children app.jobs < 2' 'then put app.state new'\n"
    "  dtctl txn -f change.txt\n"
    "  dtctl txn -o json - < change.json\n",
    s_txn_flags, 0, DTCTL_ARGUMENTS_MAX, dtctl_transaction};
// clang-format on
