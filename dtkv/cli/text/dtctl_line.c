#include "dtkv/cli/text/dtctl_line.h"

#include <stdbool.h>
#include <string.h>

#include "base/dt_error.h"
#include "dtkv/cli/text/dtctl_row.h"
#include "dtkv/cli/text/dtctl_words.h"

static bool s_read_word (dtctl_words_t *self, size_t *at, size_t *bytes)
{
    dtctl_word_t word;
    if (!dtctl_words_next (self, &word)) {
        return false;
    }
    *at = word.at;
    *bytes = word.bytes;
    return true;
}

static bool s_read_verb (dtctl_words_t *self, txn_verb_t *verb)
{
    size_t at;
    size_t bytes;
    if (!s_read_word (self, &at, &bytes)) {
        *verb = TXN_NOTHING;
        return !self->problem;
    }
    *verb = txn_find (dt_bytes (self->out->data + at, bytes), TXN_THEN);
    if (*verb == TXN_PUT || *verb == TXN_REMOVE || *verb == TXN_GET) {
        self->out->bytes = at;
        return true;
    }
    self->place = self->start;
    return dtctl_words_fail (self, "unknown verb; a line must begin with put, rm or get");
}

static bool s_read_line (dtctl_words_t *self, dtctl_line_t *line)
{
    if (!s_read_verb (self, &line->verb)) {
        return false;
    }
    if (line->verb == TXN_NOTHING) {
        return true;
    }
    if (!s_read_word (self, &line->key_at, &line->key_bytes)) {
        return self->problem ? false : dtctl_words_fail (self, "the key is missing");
    }
    dtctl_word_t value = {0};
    if (line->verb == TXN_PUT && !dtctl_words_next_value (self, &value)) {
        return self->problem
                   ? false
                   : dtctl_words_fail (self, "the value is missing; write '' for an empty value");
    }
    line->value_at = value.at;
    line->value_bytes = value.bytes;
    size_t at;
    size_t bytes;
    if (s_read_word (self, &at, &bytes)) {
        return dtctl_words_fail (self, "too many words; quote text that contains spaces");
    }
    return !self->problem;
}

static int s_parse (dtctl_words_t *reader, dtctl_line_t *line)
{
    dtctl_line_t result = {0};
    size_t before = reader->out->bytes;
    if (!s_read_line (reader, &result)) {
        reader->out->bytes = before;
        return DT_ERR_INVALID;
    }
    *line = result;
    return 0;
}

int dtctl_line_parse (const void *data, size_t bytes, char separator, dt_buffer_t *words,
                      dtctl_line_t *line, const char **problem, size_t *column)
{
    dtctl_words_t reader;
    dtctl_words_init (&reader, data, bytes, words);
    reader.row.separator = dtctl_row_separator (data, bytes, separator);
    int rc = s_parse (&reader, line);
    if (rc != 0) {
        *problem = dtctl_words_cause (&reader);
        *column = dtctl_words_column (&reader);
    }
    if (rc != 0 && !reader.row.separator && dtctl_row_may_have_tabs (data, bytes)) {
        dtctl_words_init (&reader, data, bytes, words);
        reader.row.separator = '\t';
        rc = s_parse (&reader, line);
    }
    return rc;
}

bool dtctl_line_is_doubtful (const void *data, size_t bytes)
{
    dt_buffer_t words = {0};
    dtctl_line_t line;
    dtctl_line_t row;
    const char *problem;
    size_t column;
    bool has_signs = bytes > 0 && memchr (data, '\t', bytes) &&
                     (memchr (data, '#', bytes) || memchr (data, '\'', bytes));
    bool doubtful =
        has_signs && dtctl_line_parse (data, bytes, 0, &words, &line, &problem, &column) == 0 &&
        dtctl_line_parse (data, bytes, '\t', &words, &row, &problem, &column) == 0 &&
        (line.value_bytes != row.value_bytes ||
         memcmp (words.data + line.value_at, words.data + row.value_at, row.value_bytes) != 0);
    dt_buffer_deinit (&words);
    return doubtful;
}
