// dtctl_txn - the command txn: a transaction from lines, a file or JSON, and what became of it.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "dtkv/cli/data/dtctl_statement.h"
#include "dtkv/cli/data/dtctl_txn.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_reach.h"
#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_timer.h"
#include "dtkv/client/dt_client_txn.h"

enum { S_ITEM_OVERHEAD = 32 }; // msgpack around a path and a value, generously

static dt_bytes_t s_path (const dtctl_statements_t *self, const dtctl_statement_t *item)
{
    return dt_bytes (self->words.data + item->path_at, item->path_bytes);
}

static dt_bytes_t s_value (const dtctl_statements_t *self, const dtctl_statement_t *item)
{
    return dt_bytes (self->words.data + item->value_at, item->value_bytes);
}

static dt_bytes_t s_timer (const dtctl_statements_t *self, const dtctl_statement_t *item)
{
    return dt_bytes (self->words.data + item->name_at, item->name_bytes);
}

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

static void s_name (const dtctl_statement_t *item, char *name, size_t room)
{
    static const char *const sections[] = {"if", "then", "else"};
    snprintf (name, room, "txn, %s, line %" PRIu64 ", %s", sections[item->section], item->line,
              dtctl_verb_name (item->verb));
}

// Hold the transaction against the node's limits.
static int s_check (dtctl_t *self, const dtctl_statements_t *statements)
{
    const dt_limits_t *limits = &self->limits;
    uint64_t bytes = statements->words.bytes + statements->count * S_ITEM_OVERHEAD;
    if (statements->count == 0) {
        return dtctl_usage (self, "the transaction is empty");
    }
    if (statements->count > limits->batch_items_max) {
        dtctl_complain (
            "txn: the transaction has %zu conditions and operations, but the node allows %" PRIu64
            "; make it several transactions",
            statements->count, limits->batch_items_max);
        return DTCTL_EXIT_LIMIT;
    }
    if (bytes > limits->frame_bytes_max / 2) {
        dtctl_complain ("txn: the transaction has %" PRIu64 " bytes, but the limit is %" PRIu64
                        "; make it several transactions",
                        bytes, limits->frame_bytes_max / 2);
        return DTCTL_EXIT_LIMIT;
    }
    for (size_t i = 0; i < statements->count; i++) {
        const dtctl_statement_t *item = &statements->items[i];
        bool reads = dtctl_verb_is_condition (item->verb) || item->verb == DTCTL_DO_GET ||
                     item->verb == DTCTL_DO_LIST;
        char where[64];
        s_name (item, where, sizeof where);
        int rc = dtctl_check_key (self, where, s_path (statements, item), reads);
        if (rc == 0 && dtctl_verb_needs (item->verb).timer) {
            rc = dtctl_check_name (self, where, s_timer (statements, item));
        }
        if (rc == 0 && item->verb == DTCTL_DO_MOVE) {
            rc = dtctl_check_key (self, where, s_value (statements, item), false);
        } else if (rc == 0 && dtctl_verb_needs (item->verb).consumer) {
            rc = dtctl_check_consumer (self, where, s_value (statements, item));
        } else if (rc == 0) {
            rc = dtctl_check_value (self, where, s_value (statements, item));
        }
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

// Sending ------------------------------------------------------------------------------------

// A path as the node wants it: the root has no bytes.
static dt_bytes_t s_sent_path (const dtctl_statements_t *self, const dtctl_statement_t *item)
{
    dt_bytes_t path = s_path (self, item);
    bool root = path.bytes == 1 && *(const char *) path.data == '.';
    return root ? dt_bytes (NULL, 0) : path;
}

// One that is more than equality with what is there.
static void s_add_comparison (dt_txn_t *txn, const dtctl_statements_t *statements,
                              const dtctl_statement_t *item)
{
    static const dt_txn_what_t whats[DTCTL_VERBS] = {
        [DTCTL_IF_VALUE] = DT_TXN_VALUE,        [DTCTL_IF_VERSION] = DT_TXN_VERSION,
        [DTCTL_IF_INDEX] = DT_TXN_MODIFY_INDEX, [DTCTL_IF_CREATE_INDEX] = DT_TXN_CREATE_INDEX,
        [DTCTL_IF_OWNER] = DT_TXN_OWNER,
    };
    static const dt_txn_relation_t relations[DTCTL_RELATIONS] = {
        DT_TXN_EQUAL, DT_TXN_EQUAL, DT_TXN_NOT_EQUAL, DT_TXN_LESS, DT_TXN_GREATER};
    const dt_range_t all = {.to_end = true};
    const dt_comparison_t comparison = {
        .what = whats[item->verb],
        .relation = relations[item->relation],
        .number = item->number,
        .value = s_value (statements, item),
    };
    if (item->children) {
        dt_txn_compare_range (txn, s_sent_path (statements, item), &all, &comparison);
    } else {
        dt_txn_compare (txn, s_sent_path (statements, item), &comparison);
    }
}

static void s_add_condition (dt_txn_t *txn, const dtctl_statements_t *statements,
                             const dtctl_statement_t *item)
{
    dt_bytes_t path = s_sent_path (statements, item);
    if (item->relation || item->children || item->verb == DTCTL_IF_OWNER) {
        s_add_comparison (txn, statements, item);
        return;
    }
    switch (item->verb) {
    case DTCTL_IF_EXISTS:
        dt_txn_if_exists (txn, path);
        break;
    case DTCTL_IF_ABSENT:
        dt_txn_if_absent (txn, path);
        break;
    case DTCTL_IF_VALUE:
        dt_txn_if_value (txn, path, s_value (statements, item));
        break;
    case DTCTL_IF_VERSION:
        dt_txn_if_version (txn, path, item->number);
        break;
    case DTCTL_IF_INDEX:
        dt_txn_if_modify_index (txn, path, item->number);
        break;
    case DTCTL_IF_CREATE_INDEX:
        dt_txn_if_create_index (txn, path, item->number);
        break;
    case DTCTL_IF_CHILD_VERSION:
        dt_txn_if_child_version (txn, path, item->number);
        break;
    case DTCTL_IF_TOPIC_END:
        dt_txn_if_topic_end (txn, path, item->number);
        break;
    case DTCTL_IF_POSITION:
        dt_txn_if_position (txn, path, s_value (statements, item), item->number);
        break;
    default:
        dt_txn_if_lock (txn, path, item->number);
    }
}

static void s_add_message (dt_txn_t *txn, const dtctl_statements_t *statements,
                           const dtctl_statement_t *item)
{
    const dt_bytes_t path = s_path (statements, item);
    const dt_due_t due = {item->due.delay_ms, item->due.at_ms};
    dt_message_t message = {.value = s_value (statements, item)};
    if (item->has_key) {
        message.key = dt_bytes (statements->words.data + item->key_at, item->key_bytes);
    }
    if (item->verb == DTCTL_DO_TIMER_SET) {
        const dt_timer_set_t timer = {s_timer (statements, item), &message, 1, due,
                                      item->keep_existing};
        dt_txn_timer_set (txn, path, &timer);
    } else if (item->due.is_given) {
        dt_txn_publish_later (txn, path, &message, 1, due);
    } else {
        dt_txn_publish (txn, path, &message, 1);
    }
}

static void s_add_operation (dt_txn_t *txn, const dtctl_statements_t *statements,
                             const dtctl_statement_t *item)
{
    dt_bytes_t path = s_sent_path (statements, item);
    dt_bytes_t value = s_value (statements, item);
    uint32_t flags = (item->parents ? DT_PARENTS : 0u) | (item->recursive ? DT_RECURSIVE : 0u) |
                     (item->previous ? DT_PREVIOUS : 0u);
    switch (item->verb) {
    case DTCTL_DO_GET:
        dt_txn_get (txn, path, flags | DT_META);
        break;
    case DTCTL_DO_LIST:
        dt_txn_list (txn, path, flags);
        break;
    case DTCTL_DO_PUT:
        if (item->attach) {
            dt_txn_put_attached (txn, path, value, item->attach, flags);
        } else {
            dt_txn_put (txn, path, value, flags);
        }
        break;
    case DTCTL_DO_REMOVE:
        dt_txn_remove (txn, path, flags);
        break;
    case DTCTL_DO_MKDIR:
        dt_txn_mkdir (txn, path, flags);
        break;
    case DTCTL_DO_MOVE:
        dt_txn_move (txn, path, value, flags);
        break;
    case DTCTL_DO_PUBLISH:
    case DTCTL_DO_TIMER_SET:
        s_add_message (txn, statements, item);
        break;
    case DTCTL_DO_TIMER_MOVE:
        dt_txn_timer_move (txn, path, s_timer (statements, item),
                           (dt_due_t){item->due.delay_ms, item->due.at_ms});
        break;
    case DTCTL_DO_TIMER_CANCEL:
        dt_txn_timer_cancel (txn, path, s_timer (statements, item));
        break;
    case DTCTL_DO_POSITION:
        dt_txn_position_set (txn, &(dt_position_t){path, value, item->number, 0});
        break;
    default:
        dt_txn_increment (txn, path, (int64_t) item->number, flags);
    }
}

static dt_txn_t *s_build (const dtctl_statements_t *statements)
{
    dt_txn_t *txn = dt_txn_new ();
    bool in_else = false;
    for (size_t i = 0; i < statements->count; i++) {
        const dtctl_statement_t *item = &statements->items[i];
        if (item->section == DTCTL_SECTION_IF) {
            s_add_condition (txn, statements, item);
            continue;
        }
        if (item->section == DTCTL_SECTION_ELSE && !in_else) {
            in_else = true;
            dt_txn_else (txn);
        }
        s_add_operation (txn, statements, item);
    }
    return txn;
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
    if (rc == 0 && statements->count > 0) {
        rc = statements->items[statements->count - 1].section == DTCTL_SECTION_ELSE
                 ? dtctl_usage (self, "%s must not have an else section", name)
                 : s_check (self, statements);
    }
    if (rc == 0) {
        *txn_p = s_build (statements);
    }
    dt_buffer_deinit (&text);
    return rc;
}

static bool s_route (dtctl_t *self, dtctl_statements_t *statements)
{
    const dt_call_options_t options = {.group = self->group};
    dt_partitioned_t *topic = NULL;
    dtctl_statement_t opened = {0}; // It has the path of `topic`.
    bool has_changed = false;
    for (size_t i = 0; i < statements->count; i++) {
        dtctl_statement_t *item = &statements->items[i];
        const dt_bytes_t path = s_path (statements, item);
        if (item->has_key && (path.bytes != opened.path_bytes ||
                              memcmp (path.data, s_path (statements, &opened).data, path.bytes) != 0)) {
            opened = *item;
            dt_partitioned_close (&topic);
            const int code = dtctl_partitioned_open (self, path, &options, &topic, NULL);
            if (dtctl_exit_of (code, DT_OUTCOME_NOT_DONE) == DTCTL_EXIT_UNAVAILABLE) {
                (void) dtctl_fail ("txn, looking for partitions of", path, code, NULL);
                break;
            }
        }
        if (item->has_key && topic) {
            const dt_bytes_t partition = dt_partitioned_path_for (
                topic, dt_bytes (statements->words.data + item->key_at, item->key_bytes));
            item->path_at = statements->words.bytes;
            item->path_bytes = partition.bytes;
            dt_buffer_append (&statements->words, partition.data, partition.bytes);
            has_changed = true;
        }
    }
    dt_partitioned_close (&topic);
    return has_changed;
}

bool dtctl_txn_route (dtctl_t *self, dtctl_statements_t *statements, const dt_result_t *result,
                      dt_txn_t **txn_p)
{
    // A partition can have another group and other permissions than its directory.
    const int code = result && result->outcome == DT_OUTCOME_NOT_DONE ? result->code : DT_SUCCESS;
    const bool may_help = code == DT_NOT_TOPIC || code == DT_SPANS_GROUPS || code == DT_MOVED ||
                          code == DT_DENIED || code == DT_READ_ONLY || code == DT_NOT_FOUND;
    if (!may_help || !s_route (self, statements)) {
        return false;
    }
    dt_txn_destroy (txn_p);
    *txn_p = s_build (statements);
    return true;
}

void dtctl_txn_blame (const dtctl_statements_t *statements, const dt_result_t *result, char *name,
                      size_t room)
{
    bool has_held;
    dt_iterator_t results;
    if (!result || !dt_result_txn (result, &has_held, &results)) {
        return;
    }
    for (size_t i = 0; i < statements->count; i++) {
        const dtctl_statement_t *item = &statements->items[i];
        dt_result_t each;
        // The last match counts, because a transaction goes on after a read that finds nothing.
        if (item->section == DTCTL_SECTION_THEN && dt_txn_result_next (&results, &each) &&
            each.code == result->code) {
            dt_buffer_t path = {0};
            dtctl_text_escape (&path, s_path (statements, item).data, item->path_bytes);
            (void) snprintf (name, room, "line %" PRIu64 ", %s %.*s", item->line,
                             dtctl_verb_name (item->verb), (int) path.bytes, (char *) path.data);
            dt_buffer_deinit (&path);
        }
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
static void s_print (dtctl_t *self, const dtctl_statements_t *statements,
                     const dtctl_statement_t *item, size_t number, dt_result_t *result)
{
    dtctl_output_t *out = self->out;
    dt_bytes_t path = s_path (statements, item);
    bool json = dtctl_output_format (out) == DTCTL_FORMAT_JSON;
    bool success = dt_code_is_success (result->code);
    int64_t sum = 0;
    dt_node_t node = {0};
    bool counted = success && item->verb == DTCTL_DO_INCREMENT && dt_result_number (result, &sum);
    uint64_t offset = 0;
    bool published = success && item->verb == DTCTL_DO_PUBLISH && dt_result_offset (result, &offset);
    bool has_node =
        success && (item->verb == DTCTL_DO_GET || item->previous) && dt_result_node (result, &node);
    bool listed = success && item->verb == DTCTL_DO_LIST;
    dt_bytes_t timer = {0};
    bool is_timer = success && item->due.is_given && dt_result_timer_name (result, &timer);
    bool existed = false;
    bool cancels = success && item->verb == DTCTL_DO_TIMER_CANCEL &&
                   dt_result_timer_existed (result, &existed);

    dtctl_output_simple (out, "%zu\t%s\t", number, dtctl_verb_name (item->verb));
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
    dtctl_output_text (out, "verb", dtctl_verb_name (item->verb));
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

// Print every operation of the branch taken. *failed is the place of the one that failed.
// False: the answer could not be read.
static bool s_print_branch (dtctl_t *self, const dtctl_statements_t *statements,
                            dtctl_section_t section, dt_iterator_t *iterator,
                            const dtctl_statement_t **failed)
{
    size_t number = 0;
    dt_result_t result;
    for (size_t i = 0; i < statements->count; i++) {
        const dtctl_statement_t *item = &statements->items[i];
        if (item->section != section) {
            continue;
        }
        if (!dt_txn_result_next (iterator, &result)) {
            return false;
        }
        bool tolerated = result.code == DT_NOT_FOUND || result.code == DT_DIR_EXISTS;
        if (!dt_code_is_success (result.code) && result.code != DT_BATCH_ABORTED &&
            (!tolerated || !*failed)) {
            *failed = item;
        }
        s_print (self, statements, item, ++number, &result);
    }
    return true;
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

static bool s_sets_time_of_day (const dtctl_statements_t *statements, bool succeeded)
{
    bool sets = false;
    for (size_t i = 0; i < statements->count; i++) {
        const dtctl_statement_t *item = &statements->items[i];
        sets |= item->due.at_ms != 0 && (item->section == DTCTL_SECTION_THEN) == succeeded;
    }
    return sets;
}

static int s_send (dtctl_t *self, dtctl_statements_t *statements)
{
    dt_result_t *result = NULL;
    dt_iterator_t iterator;
    bool succeeded = false;
    dt_txn_t *txn = s_build (statements);
    dt_call_options_t options =
        dt_txn_writes (txn) ? dtctl_write_options (self, 0) : dtctl_call_options (self, 0);
    int code = dt_client_transaction (self->client, txn, &options, &result);
    if (dtctl_txn_route (self, statements, result, &txn)) {
        dt_result_free (&result);
        code = dt_client_transaction (self->client, txn, &options, &result);
    }
    bool done = dt_code_is_success (code);
    dt_txn_destroy (&txn);
    char action[64] = "txn";
    bool readable = result && dt_result_txn (result, &succeeded, &iterator);
    const dtctl_statement_t *failed = NULL;
    if (readable) {
        if (done) {
            s_print_head (self, succeeded, result->index);
        }
        readable =
            s_print_branch (self, statements, succeeded ? DTCTL_SECTION_THEN : DTCTL_SECTION_ELSE,
                            &iterator, &failed);
    }
    if (done && readable && s_sets_time_of_day (statements, succeeded)) {
        (void) dtctl_level_warn_of_delay (self, result->group);
    }
    int rc;
    if (!done) {
        if (failed) {
            s_name (failed, action, sizeof action);
        }
        rc = failed ? dtctl_fail_topic (self, action, s_path (statements, failed),
                                        dtctl_verb_needs (failed->verb).key, code, result)
                    : dtctl_fail (action, dt_bytes (NULL, 0), code, result);
    } else {
        rc = !readable ? dtctl_fail_written ("txn") : succeeded ? DTCTL_EXIT_OK : DTCTL_EXIT_ELSE;
    }
    dt_result_free (&result);
    return rc;
}

// Print the transaction as it was understood, in the text form.
static void s_print_back (dtctl_t *self, const dtctl_statements_t *statements)
{
    static const char *const sections[] = {"if", "then", "else"};
    dt_buffer_t text = {0};
    for (size_t i = 0; i < statements->count; i++) {
        const dtctl_statement_t *item = &statements->items[i];
        dt_buffer_clear (&text);
        dtctl_statement_write (statements, item, &text);
        dtctl_output_simple (self->out, "%s ", sections[item->section]);
        dtctl_output_simple_raw (self->out, text.data, text.bytes);
        dtctl_output_simple (self->out, "\n");
        dtctl_output_begin (self->out);
        dtctl_output_text (self->out, "section", sections[item->section]);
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
        rc = s_check (self, &statements);
    }
    if (rc == 0 && dtctl_args_has (&self->args, "dry-run")) {
        s_print_back (self, &statements);
    } else if (rc == 0) {
        rc = s_send (self, &statements);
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
    "To compare, write =, !=, < or > before VALUE, N or SESSION. In a comparison with N, a missing\n"
    "key counts as 0. Write --children before KEY to test all children of a directory.\n"
    "\n"
    "Operations:\n"
    "  get KEY              put [-p] [--previous] [--attach=ID] KEY VALUE\n"
    "  ls [-r] KEY          rm [-r] [--previous] KEY\n"
    "  mkdir [-p] KEY       mv [-p] FROM TO        incr [-p] KEY [N]\n"
    "  publish [DUE] [-k MESSAGE-KEY] TOPIC VALUE  position TOPIC CONSUMER OFFSET\n"
    "  timer-set DUE [-k MESSAGE-KEY] [--keep-existing] TOPIC NAME VALUE\n"
    "  timer-move DUE [-k MESSAGE-KEY] TOPIC NAME  timer-cancel [-k MESSAGE-KEY] TOPIC NAME\n"
    "In a partitioned topic, -k selects the partition, which must be in the group of the other paths.\n"
    "DUE is --delay DURATION or --at TIME. A missing timer fails timer-move, but not timer-cancel.\n"
    "\n"
    "`ls` returns one page: at most 10,000 keys, or 1 MiB with their values. If there are more,\n"
    "dtctl says so on standard error, and the JSON field `truncated` is true.\n"
    "\n"
    "The transaction may also be JSON: {\"if\": [...], \"then\": [...], \"else\": [...]}. An item looks\n"
    "like {\"verb\": \"put\", \"path\": \"a\", \"value\": {\"base64\": \"AA==\"}}. Other fields of an item include\n"
    "\"number\", \"to\", \"consumer\", \"parents\", \"name\", \"key\", \"delay\", \"at\" and \"keep_existing\".\n"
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
