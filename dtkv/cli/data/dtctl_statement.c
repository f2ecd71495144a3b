#include "dtkv/cli/data/dtctl_statement.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/cli/text/dtctl_lines.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_row.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/cli/text/dtctl_words.h"

static const struct {
    const char *name;
    dtctl_verb_needs_t needs;
} s_verbs[DTCTL_VERBS] = {
    [DTCTL_IF_EXISTS] = {"exists", {0}},
    [DTCTL_IF_ABSENT] = {"absent", {0}},
    [DTCTL_IF_VALUE] = {"value", {.value = true, .compares = true}},
    [DTCTL_IF_VERSION] = {"version", {.number = true, .compares = true}},
    [DTCTL_IF_INDEX] = {"index", {.number = true, .compares = true}},
    [DTCTL_IF_CREATE_INDEX] = {"create-index", {.number = true, .compares = true}},
    [DTCTL_IF_CHILD_VERSION] = {"child-version", {.number = true}},
    [DTCTL_IF_OWNER] = {"owner", {.number = true, .compares = true}},
    [DTCTL_IF_TOPIC_END] = {"topic-end", {.number = true}},
    [DTCTL_IF_POSITION] = {"position", {.value = true, .number = true, .consumer = true}},
    [DTCTL_IF_LOCK] = {"lock", {.number = true}},
    [DTCTL_DO_GET] = {"get", {0}},
    [DTCTL_DO_LIST] = {"ls", {.recursive = true}},
    [DTCTL_DO_PUT] = {"put", {.value = true, .parents = true, .previous = true, .attach = true}},
    [DTCTL_DO_REMOVE] = {"rm", {.recursive = true, .previous = true}},
    [DTCTL_DO_MKDIR] = {"mkdir", {.parents = true}},
    [DTCTL_DO_MOVE] = {"mv", {.value = true, .parents = true}},
    [DTCTL_DO_INCREMENT] = {"incr", {.number = true, .number_optional = true, .parents = true}},
    [DTCTL_DO_PUBLISH] = {"publish", {.value = true, .due = true, .key = true}},
    [DTCTL_DO_TIMER_SET] =
        {"timer-set",
         {.value = true, .timer = true, .due = true, .key = true, .keep_existing = true}},
    [DTCTL_DO_TIMER_MOVE] = {"timer-move", {.timer = true, .due = true, .key = true}},
    [DTCTL_DO_TIMER_CANCEL] = {"timer-cancel", {.timer = true, .key = true}},
    [DTCTL_DO_POSITION] = {"position", {.value = true, .number = true, .consumer = true}},
};

const char *dtctl_verb_name (dtctl_verb_t verb)
{
    return s_verbs[verb].name;
}

dtctl_verb_needs_t dtctl_verb_needs (dtctl_verb_t verb)
{
    return s_verbs[verb].needs;
}

dtctl_verb_t dtctl_verb_find (const char *name, size_t bytes, dtctl_section_t section)
{
    size_t verb = 0;
    while (verb < DTCTL_VERBS && !dtctl_text_is_name (name, bytes, s_verbs[verb].name)) {
        verb++;
    }
    const bool sets_position = verb == DTCTL_IF_POSITION && section != DTCTL_SECTION_IF;
    return sets_position ? DTCTL_DO_POSITION : (dtctl_verb_t) verb;
}

static const char *const s_relations[DTCTL_RELATIONS] = {"", "=", "!=", "<", ">"};

const char *dtctl_relation_name (dtctl_relation_t relation)
{
    return s_relations[relation];
}

dtctl_relation_t dtctl_relation_find (const char *name, size_t bytes)
{
    size_t relation = DTCTL_EQUAL;
    while (relation < DTCTL_RELATIONS && !(strlen (s_relations[relation]) == bytes &&
                                           memcmp (s_relations[relation], name, bytes) == 0)) {
        relation++;
    }
    return (dtctl_relation_t) relation;
}

void dtctl_statements_init (dtctl_statements_t *self)
{
    *self = (dtctl_statements_t){.section = DTCTL_SECTION_THEN};
}

void dtctl_statements_deinit (dtctl_statements_t *self)
{
    free (self->items);
    dt_buffer_deinit (&self->words);
    dtctl_statements_init (self);
}

bool dtctl_statements_add (dtctl_statements_t *self, const dtctl_statement_t *item)
{
    if (self->count == DTCTL_STATEMENTS_MAX) {
        return false;
    }
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 16;
        self->items = dt_realloc (self->items, self->capacity * sizeof *self->items);
    }
    self->items[self->count++] = *item;
    return true;
}

// Begin a section if the word names one. False with a problem if it is out of order.
static bool s_take_section (dtctl_statements_t *self, dtctl_words_t *words,
                            const dtctl_word_t *word, bool *taken)
{
    static const char *const names[] = {"if", "then", "else"};
    *taken = false;
    for (unsigned i = 0; i < 3; i++) {
        if (word->bare && dtctl_text_is_name (words->out->data + word->at, word->bytes, names[i])) {
            *taken = true;
            dtctl_section_t section = (dtctl_section_t) i;
            bool begun = self->section == DTCTL_SECTION_THEN && self->count == 0;
            if (section < self->section && !(begun && section == DTCTL_SECTION_IF)) {
                words->place = word->written;
                return dtctl_words_fail (
                    words, "sections are out of order: write `if` first, then `then`, then `else`");
            }
            self->section = section;
            self->has_else |= section == DTCTL_SECTION_ELSE;
            return true;
        }
    }
    return true;
}

static bool s_take_verb (dtctl_statements_t *self, dtctl_words_t *words, const dtctl_word_t *word,
                         dtctl_statement_t *item)
{
    item->verb = dtctl_verb_find ((char *) words->out->data + word->at, word->bytes, self->section);
    item->section = self->section;
    bool conditions = self->section == DTCTL_SECTION_IF;
    const char *problem = NULL;
    if (word->bytes == 0 || item->verb == DTCTL_VERBS) {
        problem = conditions ? "unknown condition; use exists, absent, value, version, index, "
                               "create-index, child-version, owner, lock, topic-end or position"
                             : "unknown operation; use get, ls, put, rm, mkdir, mv, incr, publish, "
                               "position, timer-set, timer-move or timer-cancel";
    } else if (conditions && !dtctl_verb_is_condition (item->verb)) {
        problem =
            "an operation is not allowed in the `if` section; write `then` before the operation";
    } else if (!conditions && dtctl_verb_is_condition (item->verb)) {
        problem = "a condition is not allowed in a `then` or `else` section; write conditions "
                  "after `if` and before `then`";
    }
    if (problem) {
        words->place = word->written;
        return dtctl_words_fail (words, problem);
    }
    return true;
}

// --attach=SESSION
static bool s_take_attach (dtctl_words_t *words, const dtctl_word_t *word, dtctl_statement_t *item)
{
    static const char name[] = "--attach=";
    const size_t begun = sizeof name - 1;
    char text[32] = "";
    if (word->bytes <= begun || word->bytes - begun >= sizeof text ||
        memcmp (words->out->data + word->at, name, begun) != 0) {
        return false;
    }
    memcpy (text, words->out->data + word->at + begun, word->bytes - begun);
    return dtctl_parse_number (text, UINT64_MAX, &item->attach) == 0 && item->attach > 0;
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
    if (!dtctl_words_next_value (words, value) && !words->problem) {
        (void) dtctl_words_fail (words, "the flag's value is missing");
    }
    return true;
}

static bool s_take_due (dtctl_words_t *words, const dtctl_word_t *value, bool is_time,
                        dtctl_statement_t *item)
{
    if (item->due.is_given) {
        return dtctl_words_fail (words, "give only one --delay or --at");
    }
    return dtctl_parse_due (dt_bytes (words->out->data + value->at, value->bytes), is_time,
                            &item->due) == 0 ||
           dtctl_words_fail (words, is_time ? "--at needs " DTCTL_AT_FORM
                                            : "--delay needs " DTCTL_DELAY_FORM);
}

static bool s_take_key (dtctl_words_t *words, const dtctl_word_t *value, dtctl_statement_t *item)
{
    if (item->has_key) {
        return dtctl_words_fail (words, "a message has only one key");
    }
    item->has_key = true;
    item->key_at = value->at;
    item->key_bytes = value->bytes;
    return true;
}

// Take a flag. False with a problem if the verb has no such flag.
static bool s_take_flag (dtctl_words_t *words, const dtctl_word_t *word, dtctl_statement_t *item)
{
    dtctl_verb_needs_t needs = dtctl_verb_needs (item->verb);
    dtctl_word_t value = {0};
    const bool is_time = needs.due && s_is_flag (words, word, "--at", &value);
    if (is_time || (needs.due && s_is_flag (words, word, "--delay", &value))) {
        return !words->problem && s_take_due (words, &value, is_time, item);
    }
    if (needs.key && (s_is_flag (words, word, "-k", &value) ||
                      s_is_flag (words, word, "--message-key", &value))) {
        return !words->problem && s_take_key (words, &value, item);
    }
    if (needs.keep_existing && dtctl_words_is (words, word, "--keep-existing")) {
        item->keep_existing = true;
    } else if (needs.parents && dtctl_words_is (words, word, "-p")) {
        item->parents = true;
    } else if (needs.recursive &&
               (dtctl_words_is (words, word, "-r") || dtctl_words_is (words, word, "-R"))) {
        item->recursive = true;
    } else if (needs.previous && dtctl_words_is (words, word, "--previous")) {
        item->previous = true;
    } else if (needs.compares && dtctl_words_is (words, word, "--children")) {
        item->children = true;
    } else if (!needs.attach || !s_take_attach (words, word, item)) {
        words->place = word->written;
        return dtctl_words_fail (words, "unknown flag for this statement; if this is a key that "
                                        "begins with a hyphen, put it in quotes");
    }
    return true;
}

// Take the flags and the path behind them.
static bool s_take_path (dtctl_words_t *words, dtctl_statement_t *item)
{
    dtctl_word_t word;
    while (dtctl_words_next (words, &word)) {
        if (!word.bare || word.bytes < 2 || words->out->data[word.at] != '-') {
            item->path_at = word.at;
            item->path_bytes = word.bytes;
            return true;
        }
        if (!s_take_flag (words, &word, item)) {
            return false;
        }
    }
    return words->problem ? false : dtctl_words_fail (words, "the path is missing");
}

// Read a decimal number with a sign.
static bool s_signed (const char *text, uint64_t *number)
{
    bool negative = text[0] == '-';
    uint64_t size;
    if (dtctl_parse_number (text + (negative || text[0] == '+'), (uint64_t) INT64_MAX + negative,
                            &size) != 0) {
        return false;
    }
    *number = negative ? 0 - size : size;
    return true;
}

// A relation has something behind it; alone the word is what is compared with.
static void s_take_relation (dtctl_words_t *words, dtctl_statement_t *item)
{
    const dtctl_words_t before = *words;
    const size_t bytes = words->out->bytes;
    dtctl_word_t word;
    if (dtctl_words_next (words, &word) && word.bare) {
        const dtctl_relation_t relation =
            dtctl_relation_find ((const char *) words->out->data + word.at, word.bytes);
        dtctl_words_t behind = *words;
        if (relation < DTCTL_RELATIONS && dtctl_words_next_value (&behind, &word)) {
            item->relation = relation;
            words->out->bytes = bytes;
            return;
        }
    }
    *words = before;
    words->out->bytes = bytes;
}

static bool s_take_number (dtctl_words_t *words, dtctl_statement_t *item)
{
    dtctl_verb_needs_t needs = dtctl_verb_needs (item->verb);
    dtctl_word_t word;
    if (!dtctl_words_next (words, &word)) {
        if (words->problem) {
            return false;
        }
        item->number = 1;
        return needs.number_optional || dtctl_words_fail (words, "the number is missing");
    }
    char text[32] = "";
    bool good = word.bytes > 0 && word.bytes < sizeof text &&
                !memchr (words->out->data + word.at, 0, word.bytes);
    if (good) {
        memcpy (text, words->out->data + word.at, word.bytes);
        good = needs.number_optional ? s_signed (text, &item->number)
                                     : dtctl_parse_number (text, UINT64_MAX, &item->number) == 0;
    }
    if (!good) {
        words->place = word.written;
        return dtctl_words_fail (words, needs.number_optional
                                            ? "this is not a signed 64-bit integer"
                                            : "this is not an unsigned 64-bit integer");
    }
    words->out->bytes = word.at;
    return true;
}

static bool s_take_value (dtctl_words_t *words, dtctl_statement_t *item)
{
    dtctl_word_t word;
    if (!dtctl_words_next_value (words, &word)) {
        return words->problem
                   ? false
                   : dtctl_words_fail (words,
                                       item->verb == DTCTL_DO_MOVE
                                           ? "the destination path is missing"
                                           : "the value is missing; write '' for an empty value");
    }
    item->value_at = word.at;
    item->value_bytes = word.bytes;
    return true;
}

static bool s_take_timer (dtctl_words_t *words, dtctl_statement_t *item)
{
    dtctl_word_t word;
    if (dtctl_verb_needs (item->verb).due && !item->due.is_given) {
        return dtctl_words_fail (words, "write --delay or --at before the topic's path");
    }
    if (!dtctl_words_next (words, &word)) {
        return !words->problem && dtctl_words_fail (words, "the timer's name is missing");
    }
    item->name_at = word.at;
    item->name_bytes = word.bytes;
    return true;
}

static bool s_take_end (dtctl_words_t *words)
{
    dtctl_word_t word;
    if (dtctl_words_next (words, &word)) {
        words->place = word.written;
        return dtctl_words_fail (words, "too many words; quote text that contains spaces");
    }
    return !words->problem;
}

// Read a line. *is_item: it holds a condition or operation.
static bool s_read (dtctl_statements_t *self, dtctl_words_t *words, dtctl_statement_t *item,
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
    dtctl_verb_needs_t needs = dtctl_verb_needs (item->verb);
    if (needs.compares) {
        s_take_relation (words, item);
    }
    return (!needs.timer || s_take_timer (words, item)) &&
           (!needs.value || s_take_value (words, item)) &&
           (!needs.number || s_take_number (words, item)) && s_take_end (words);
}

int dtctl_statements_line (dtctl_statements_t *self, const void *data, size_t bytes, uint64_t line,
                           dtctl_statement_problem_t *problem)
{
    dtctl_statement_t item = {.line = line};
    dtctl_words_t words;
    bool is_item;
    size_t before = self->words.bytes;
    dtctl_words_init (&words, data, bytes, &self->words);
    words.row.separator = dtctl_row_separator (data, bytes, self->separator);
    bool good = s_read (self, &words, &item, &is_item);
    if (!good && !words.row.separator && dtctl_row_may_have_tabs (data, bytes)) {
        dtctl_words_t cells;
        self->words.bytes = before;
        item = (dtctl_statement_t){.line = line};
        dtctl_words_init (&cells, data, bytes, &self->words);
        cells.row.separator = '\t';
        good = s_read (self, &cells, &item, &is_item);
    }
    const char *cause = good ? "too many conditions and operations" : dtctl_words_cause (&words);
    good = good && (!is_item || dtctl_statements_add (self, &item));
    if (!good) {
        self->words.bytes = before;
        problem->line = line;
        problem->column = dtctl_words_column (&words);
        snprintf (problem->problem, sizeof problem->problem, "%s", cause);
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
        return dtctl_statements_json (self, lines->text.data, lines->text.bytes, problem);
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

void dtctl_statement_write (const dtctl_statements_t *self, const dtctl_statement_t *item,
                            dt_buffer_t *out)
{
    dtctl_verb_needs_t needs = dtctl_verb_needs (item->verb);
    dt_buffer_printf (out, "%s%s%s%s%s", dtctl_verb_name (item->verb), item->parents ? " -p" : "",
                      item->recursive ? " -r" : "", item->previous ? " --previous" : "",
                      item->children ? " --children" : "");
    if (item->attach) {
        dt_buffer_printf (out, " --attach=%" PRIu64, item->attach);
    }
    if (item->due.at_ms) {
        dt_buffer_printf (out, " --at=");
        dtctl_text_time (out, item->due.at_ms);
    } else if (item->due.is_given) {
        dt_buffer_printf (out, " --delay=%" PRIu64 "ms", item->due.delay_ms);
    }
    if (item->has_key) {
        dt_buffer_printf (out, " -k ");
        dtctl_text_quote (out, self->words.data + item->key_at, item->key_bytes);
    }
    dt_buffer_printf (out, "%s ", item->keep_existing ? " --keep-existing" : "");
    dtctl_text_quote (out, self->words.data + item->path_at, item->path_bytes);
    if (needs.timer) {
        dt_buffer_printf (out, " ");
        dtctl_text_quote (out, self->words.data + item->name_at, item->name_bytes);
    }
    if (item->relation) {
        dt_buffer_printf (out, " %s", dtctl_relation_name (item->relation));
    }
    if (needs.value) {
        dt_buffer_printf (out, " ");
        dtctl_text_quote (out, self->words.data + item->value_at, item->value_bytes);
    }
    if (needs.number_optional) {
        dt_buffer_printf (out, " %" PRId64, (int64_t) item->number);
    } else if (needs.number) {
        dt_buffer_printf (out, " %" PRIu64, item->number);
    }
}
