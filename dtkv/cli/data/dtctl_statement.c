#include "dtkv/cli/data/dtctl_statement.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "dtkv/cli/text/dtctl_lines.h"
#include "dtkv/cli/text/dtctl_row.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/cli/text/dtctl_words.h"
#include "dtkv/service/service_json.h"
#include "dtkv/service/topic/topic_rules.h"
#include "dtkv/service/txn/txn_json.h"

#define S_UNKNOWN_FLAG                                                                             \
    "unknown flag for this statement; if this is a key that begins with a hyphen, put it in quotes"
#define S_ONE_DUE "give only one --delay or --at"
#define S_ONE_KEY "a message has only one key"
#define S_ONCE    "this flag is given twice"

// In the order in which they are written. A field's first name is its usual one.
static const struct {
    const char *name;
    txn_field_t field;
    const char *wrong; // What to say about an invalid value,
    const char *twice; // and about a second one. NULL: the last one counts.
} s_flags[] = {
    {"-p", TXN_PARENTS, NULL, NULL},
    {"-r", TXN_RECURSIVE, NULL, NULL},
    {"-R", TXN_RECURSIVE, NULL, NULL},
    {"--previous", TXN_PREVIOUS, NULL, NULL},
    {"--children", TXN_CHILDREN, NULL, NULL},
    {"--absent-ok", TXN_ABSENT_OK, NULL, NULL},
    {"--keep-ttl", TXN_KEEP_TTL, NULL, NULL},
    {"--attach", TXN_ATTACH, NULL, NULL},
    {"--ttl", TXN_TTL, "--ttl needs " TOPIC_DELAY_FORM ", and not 0", S_ONCE},
    {"--token", TXN_TOKEN, "--token needs the token of a take", S_ONCE},
    {"--count", TXN_COUNT, "--count needs a number from 1 to 1000", S_ONCE},
    {"--topic-id", TXN_TOPIC_ID, "--topic-id needs a topic's id", S_ONCE},
    {"--at", TXN_AT, "--at needs " TOPIC_AT_FORM, S_ONE_DUE},
    {"--delay", TXN_DELAY, "--delay needs " TOPIC_DELAY_FORM, S_ONE_DUE},
    {"--cron", TXN_CRON, NULL, S_ONCE},
    {"--zone", TXN_ZONE, NULL, S_ONCE},
    {"-k", TXN_KEY, NULL, S_ONE_KEY},
    {"--message-key", TXN_KEY, NULL, S_ONE_KEY},
    {"--messages", TXN_MESSAGES, NULL, S_ONCE},
    {"--keep-existing", TXN_KEEP_EXISTING, NULL, NULL},
};

void dtctl_statements_init (dtctl_statements_t *self)
{
    *self = (dtctl_statements_t){.txn.keeps_text = true, .section = TXN_THEN};
}

void dtctl_statements_deinit (dtctl_statements_t *self)
{
    txn_deinit (&self->txn);
    dtctl_statements_init (self);
}

static dt_bytes_t s_bytes (const dtctl_words_t *words, const dtctl_word_t *word)
{
    return dt_bytes (words->out->data + word->at, word->bytes);
}

static bool s_keep (const dtctl_word_t *word, txn_statement_t *item, txn_field_t field)
{
    txn_set (item, field, word->at);
    item->bytes[field] = word->bytes;
    return true;
}

static bool s_fail_at (dtctl_words_t *words, const dtctl_word_t *word, const char *problem)
{
    words->place = word->written;
    return dtctl_words_fail (words, problem);
}

// A word is missing, unless the words already have a problem.
static bool s_miss (dtctl_words_t *words, const char *problem)
{
    return !words->problem && dtctl_words_fail (words, problem);
}

// Begin a section if the word names one. False with a problem if it is out of order.
static bool s_take_section (dtctl_statements_t *self, dtctl_words_t *words,
                            const dtctl_word_t *word, bool *taken)
{
    *taken = false;
    for (txn_section_t section = TXN_IF; section < TXN_SECTIONS; section++) {
        if (word->bare && txn_is_name (s_bytes (words, word), txn_sections[section])) {
            *taken = true;
            bool begun = self->section == TXN_THEN && self->txn.count == 0;
            if (section < self->section && !(begun && section == TXN_IF)) {
                return s_fail_at (
                    words, word, "sections are out of order: write `if` first, then `then`, then `else`");
            }
            if (self->section == TXN_IF && section > TXN_IF && self->txn.count == 0) {
                return s_fail_at (words, word, "`if` has no condition; leave it out to do without one");
            }
            self->section = section;
            self->txn.has_else |= section == TXN_ELSE;
            return true;
        }
    }
    return true;
}

static bool s_take_verb (dtctl_statements_t *self, dtctl_words_t *words, const dtctl_word_t *word,
                         txn_statement_t *item)
{
    item->verb = txn_find (s_bytes (words, word), self->section);
    item->section = self->section;
    bool conditions = self->section == TXN_IF;
    const char *problem = NULL;
    if (item->verb == TXN_NOTHING) {
        problem = conditions ? "unknown condition; use exists, absent, value, version, index, "
                               "create-index, child-version, owner, lock, topic-end or position"
                             : "unknown operation; use get, ls, put, rm, mkdir, mv, incr, renew, "
                               "publish, position, ack, timer-set, timer-move or timer-cancel";
    } else if (conditions && !txn_suits (item->verb, TXN_IF)) {
        problem =
            "an operation is not allowed in the `if` section; write `then` before the operation";
    } else if (!txn_suits (item->verb, item->section)) {
        problem = "a condition is not allowed in a `then` or `else` section; write conditions "
                  "after `if` and before `then`";
    }
    return !problem || s_fail_at (words, word, problem);
}

// Whether the word is this flag. Its value follows = or is the next word. If it is missing, the
// words have a problem.
static bool s_is_flag (dtctl_words_t *words, const dtctl_word_t *word, const char *flag,
                       dtctl_word_t *value)
{
    const size_t bytes = strlen (flag);
    const uint8_t *text = words->out->data + word->at;
    if (word->bytes < bytes || memcmp (text, flag, bytes) != 0) {
        return false;
    }
    if (word->bytes > bytes) {
        *value = (dtctl_word_t){word->at + bytes + 1, word->bytes - bytes - 1, true, word->written};
        return text[bytes] == '=';
    }
    if (!dtctl_words_next_value (words, value)) {
        (void) s_miss (words, "the flag's value is missing");
    }
    return true;
}

// Take a flag. False with a problem if the verb has no such flag.
static bool s_take_flag (dtctl_words_t *words, const dtctl_word_t *word, txn_statement_t *item)
{
    for (size_t i = 0; i < sizeof s_flags / sizeof *s_flags; i++) {
        const txn_field_t field = s_flags[i].field;
        const uint32_t rivals = TXN_BIT (field) & TXN_DUE ? TXN_DUE : TXN_BIT (field);
        dtctl_word_t value = {0};
        if (!txn_takes (item, field) ||
            !(field >= TXN_PARENTS ? dtctl_words_is (words, word, s_flags[i].name)
                                   : s_is_flag (words, word, s_flags[i].name, &value))) {
            continue;
        }
        if (words->problem || (s_flags[i].twice && item->given & rivals)) {
            return s_miss (words, s_flags[i].twice);
        }
        if (field >= TXN_PARENTS) {
            txn_set (item, field, true);
            return true;
        }
        if (field < TXN_NUMBER ? s_keep (&value, item, field)
                               : txn_set_text (item, field, s_bytes (words, &value))) {
            return true;
        }
        if (s_flags[i].wrong) {
            return dtctl_words_fail (words, s_flags[i].wrong);
        }
    }
    return s_fail_at (words, word, S_UNKNOWN_FLAG);
}

// Take the flags and the path behind them.
static bool s_take_path (dtctl_words_t *words, txn_statement_t *item)
{
    dtctl_word_t word;
    while (dtctl_words_next (words, &word)) {
        if (!word.bare || word.bytes < 2 || words->out->data[word.at] != '-') {
            return word.bytes == 0 && item->section == TXN_IF
                       ? s_fail_at (words, &word, "the path is empty; for the root, write a dot")
                       : s_keep (&word, item, TXN_PATH);
        }
        if (!s_take_flag (words, &word, item)) {
            return false;
        }
    }
    return s_miss (words, "the path is missing");
}

// A relation has something behind it; alone the word is what is compared with.
static void s_take_relation (dtctl_words_t *words, txn_statement_t *item)
{
    const dtctl_words_t before = *words;
    const size_t bytes = words->out->bytes;
    dtctl_word_t word;
    if (dtctl_words_next (words, &word) && word.bare) {
        dtctl_words_t behind = *words;
        dtctl_word_t operand;
        if (dtctl_words_next_value (&behind, &operand) &&
            txn_set_text (item, TXN_RELATION, s_bytes (words, &word))) {
            words->out->bytes = bytes;
            return;
        }
    }
    *words = before;
    words->out->bytes = bytes;
}

static bool s_take_number (dtctl_words_t *words, txn_statement_t *item)
{
    const bool is_delta = txn_takes (item, TXN_DELTA);
    dtctl_word_t word;
    if (!dtctl_words_next (words, &word)) {
        return is_delta ? !words->problem : s_miss (words, "the number is missing");
    }
    if (!txn_set_text (item, is_delta ? TXN_DELTA : TXN_NUMBER, s_bytes (words, &word))) {
        return s_fail_at (words, &word,
                          is_delta ? "this is not a signed 64-bit integer"
                                   : "this is not an unsigned 64-bit integer");
    }
    words->out->bytes = word.at;
    return true;
}

// Take what stands behind the path.
static bool s_take_operands (dtctl_words_t *words, txn_statement_t *item)
{
    dtctl_word_t word;
    if (txn_takes (item, TXN_RELATION)) {
        s_take_relation (words, item);
    }
    if (txn_lacks (item, TXN_NAME) &&
        !(dtctl_words_next (words, &word) && s_keep (&word, item, TXN_NAME))) {
        return s_miss (words, "the timer's name is missing");
    }
    for (txn_field_t field = TXN_TO; field <= TXN_VALUE; field++) {
        if (txn_lacks (item, field) &&
            !(dtctl_words_next_value (words, &word) && s_keep (&word, item, field))) {
            return s_miss (words, field == TXN_TO
                                      ? "the destination path is missing"
                                      : "the value is missing; write '' for an empty value");
        }
    }
    if ((txn_takes (item, TXN_NUMBER) || txn_takes (item, TXN_DELTA)) &&
        !s_take_number (words, item)) {
        return false;
    }
    return dtctl_words_next (words, &word)
               ? s_fail_at (words, &word, "too many words; quote text that contains spaces")
               : !words->problem;
}

// Read a line. *is_item: it holds a condition or operation.
static bool s_read (dtctl_statements_t *self, dtctl_words_t *words, txn_statement_t *item,
                    bool *is_item)
{
    dtctl_word_t word;
    bool section;
    *is_item = dtctl_words_next (words, &word);
    if (!*is_item) {
        return !words->problem;
    }
    if (!s_take_section (self, words, &word, &section)) {
        return false;
    }
    if (section) {
        *is_item = dtctl_words_next (words, &word);
        if (!*is_item) {
            return !words->problem;
        }
    }
    if (!s_take_verb (self, words, &word, item) || !s_take_path (words, item)) {
        return false;
    }
    const char *problem =
        txn_lacks (item, TXN_DELAY)   ? "write --delay or --at before the topic's path"
        : txn_lacks (item, TXN_TTL)   ? "write --ttl before the path"
        : txn_lacks (item, TXN_TOKEN) ? "write --token before the topic's path"
                                      : txn_conflict (item);
    return problem ? dtctl_words_fail (words, problem) : s_take_operands (words, item);
}

// Add a statement that was read well, after reading the JSON of its --messages.
static bool s_add (txn_t *txn, txn_statement_t *item, service_problem_t *problem)
{
    if (txn->count == TXN_STATEMENTS_MAX) {
        return service_json_fail (problem, "too many conditions and operations");
    }
    const dt_bytes_t text = txn_bytes (txn, item, TXN_MESSAGES);
    bool good = true;
    if (text.data) {
        json_error_t error;
        json_t *json =
            json_loadb (text.data, text.bytes, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
        good = json ? topic_batch_read (&item->batch, json, problem)
                    : service_json_fail (problem, "--messages needs JSON: %s", service_json_error (&error));
        json_decref (json);
    }
    if (good) {
        txn_add (txn, item);
    } else {
        topic_batch_deinit (&item->batch);
    }
    return good;
}

int dtctl_statements_line (dtctl_statements_t *self, const void *data, size_t bytes, uint64_t line,
                           dtctl_statement_problem_t *problem)
{
    txn_statement_t item = {.line = line};
    dtctl_words_t words;
    bool is_item;
    size_t before = self->txn.words.bytes;
    dtctl_words_init (&words, data, bytes, &self->txn.words);
    words.row.separator = dtctl_row_separator (data, bytes, self->separator);
    bool good = s_read (self, &words, &item, &is_item);
    if (!good && !words.row.separator && dtctl_row_may_have_tabs (data, bytes)) {
        dtctl_words_t cells;
        self->txn.words.bytes = before;
        item = (txn_statement_t){.line = line};
        dtctl_words_init (&cells, data, bytes, &self->txn.words);
        cells.row.separator = '\t';
        good = s_read (self, &cells, &item, &is_item);
    }
    service_problem_t refusal;
    const char *cause = good ? refusal.text : dtctl_words_cause (&words);
    good = good && (!is_item || s_add (&self->txn, &item, &refusal));
    if (!good) {
        self->txn.words.bytes = before;
        problem->line = line;
        problem->column = dtctl_words_column (&words);
        snprintf (problem->problem, sizeof problem->problem, "%s", cause);
    }
    return good ? 0 : DT_ERR_INVALID;
}

static int s_parse_json (dtctl_statements_t *self, const dt_buffer_t *text,
                         dtctl_statement_problem_t *problem)
{
    json_error_t error;
    json_t *root = json_loadb ((const char *) text->data, text->bytes,
                               JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (!root) {
        problem->line = error.line > 0 ? (uint64_t) error.line : 1;
        problem->column = error.column > 0 ? (size_t) error.column : 1;
        snprintf (problem->problem, sizeof problem->problem, "%s", service_json_error (&error));
        return DT_ERR_INVALID;
    }
    txn_reader_t reader = {.txn = &self->txn, .native = TXN_SPELLING_VERB};
    const bool good = txn_json_read (&reader, root);
    json_decref (root);
    *problem = (dtctl_statement_problem_t){0};
    if (!good && reader.place) {
        snprintf (problem->problem, sizeof problem->problem, "%s, item %zu: %s",
                  txn_sections[reader.section], reader.place, reader.problem.text);
    } else if (!good) {
        snprintf (problem->problem, sizeof problem->problem, "%s", reader.problem.text);
    }
    return good ? 0 : DT_ERR_INVALID;
}

static int s_parse_lines (dtctl_statements_t *self, dtctl_lines_t *lines,
                          dtctl_statement_problem_t *problem)
{
    const char *first = (const char *) lines->text.data;
    const char *end = first ? first + lines->text.bytes : first;
    const char *line;
    size_t bytes;
    int rc = 0;
    while (first < end && *first && strchr (" \t\r\n", *first)) {
        first++;
    }
    if (first < end && *first == '{') {
        return s_parse_json (self, &lines->text, problem);
    }
    while (rc == 0 && dtctl_lines_next (lines, &line, &bytes) == 0 && line) {
        self->separator = lines->separator;
        rc = dtctl_statements_line (self, line, bytes, lines->number, problem);
    }
    return rc;
}

int dtctl_statements_parse (dtctl_statements_t *self, const void *data, size_t bytes,
                            dtctl_statement_problem_t *problem)
{
    dtctl_lines_t lines;
    dtctl_lines_init (&lines, SIZE_MAX, self->separator);
    int rc = dtctl_lines_add (&lines, data, bytes);
    rc = rc ? rc : dtctl_lines_end (&lines);
    if (rc == 0) {
        rc = s_parse_lines (self, &lines, problem);
    } else {
        *problem = (dtctl_statement_problem_t){.problem = DTCTL_LINES_ENCODING};
    }
    dtctl_lines_deinit (&lines);
    return rc;
}

static void s_write_field (const txn_t *txn, const txn_statement_t *item, txn_field_t field,
                           dt_buffer_t *out)
{
    const uint64_t value = item->values[field];
    dt_buffer_printf (out, field >= TXN_ATTACH ? "=" : " ");
    if (field < TXN_NUMBER) {
        dtctl_text_quote (out, txn->words.data + value, item->bytes[field]);
    } else if (field == TXN_RELATION) {
        dt_buffer_printf (out, "%s", txn_relations[value]);
    } else if (field == TXN_AT) {
        dtctl_text_time (out, value);
    } else if (field == TXN_DELTA) {
        dt_buffer_printf (out, "%" PRId64, (int64_t) value);
    } else {
        dt_buffer_printf (out, "%" PRIu64 "%s", value, field >= TXN_TTL ? "ms" : "");
    }
}

void dtctl_statement_write (const txn_t *txn, const txn_statement_t *item, dt_buffer_t *out)
{
    static const txn_field_t operands[] = {TXN_PATH,     TXN_NAME,  TXN_RELATION, TXN_TO,
                                           TXN_CONSUMER, TXN_VALUE, TXN_NUMBER,   TXN_DELTA};
    dt_buffer_printf (out, "%s", txn_verbs[item->verb].name);
    for (size_t i = 0; i < sizeof s_flags / sizeof *s_flags; i++) {
        const txn_field_t field = s_flags[i].field;
        if (txn_has (item, field) && (i == 0 || s_flags[i - 1].field != field)) {
            dt_buffer_printf (out, " %s", s_flags[i].name);
            if (field < TXN_PARENTS) {
                s_write_field (txn, item, field, out);
            }
        }
    }
    for (size_t i = 0; i < sizeof operands / sizeof *operands; i++) {
        if (txn_has (item, operands[i])) {
            s_write_field (txn, item, operands[i], out);
        }
    }
}
