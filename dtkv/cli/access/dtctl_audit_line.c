#include "dtkv/cli/access/dtctl_audit_line.h"

#include <string.h>

#include "base/dt_escape.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_words.h"
#include "raft/session/dtkv_path.h"

static const char s_begin[] = "{\"time\":\"";

enum { TIME_AT = sizeof s_begin - 1 };

// What is left of a line while it is read.
typedef struct {
    const char *at;
    const char *end;
    bool good;
} s_reader_t;

// --- reading -------------------------------------------------------------------------------------

static bool s_take (s_reader_t *self, const char *text)
{
    const size_t bytes = strlen (text), left = (size_t) (self->end - self->at);
    const bool found = self->good && left >= bytes && memcmp (self->at, text, bytes) == 0;
    self->at += found ? bytes : 0;
    return found;
}

static void s_expect (s_reader_t *self, const char *text)
{
    self->good = s_take (self, text);
}

// The number that follows the text `before`.
static uint64_t s_number (s_reader_t *self, const char *before)
{
    s_expect (self, before);
    uint64_t number = 0;
    const char *first = self->at;
    while (self->at < self->end && *self->at >= '0' && *self->at <= '9') {
        uint64_t digit = (uint64_t) (*self->at++ - '0');
        self->good = self->good && number <= (UINT64_MAX - digit) / 10;
        number = number * 10 + digit;
    }
    self->good = self->good && self->at > first;
    return number;
}

// The rest of a text behind its first quote.
static dt_bytes_t s_text (s_reader_t *self)
{
    const char *first = self->at;
    while (self->at < self->end && *self->at != '"') {
        self->at += *self->at == '\\' && self->at + 1 < self->end ? 2 : 1;
    }
    self->good = self->good && self->at < self->end;
    return self->good ? dt_bytes (first, (size_t) (self->at++ - first)) : dt_bytes (NULL, 0);
}

// The rest of a list behind its first bracket, without the last.
static dt_bytes_t s_list (s_reader_t *self)
{
    const char *first = self->at;
    while (self->good && self->at < self->end && *self->at != ']') {
        if (*self->at++ == '"') {
            (void) s_text (self);
        }
    }
    self->good = self->good && self->at < self->end;
    return self->good ? dt_bytes (first, (size_t) (self->at++ - first)) : dt_bytes (NULL, 0);
}

static dt_bytes_t s_text_or_null (s_reader_t *self, const char *before)
{
    s_expect (self, before);
    if (s_take (self, "\"")) {
        return s_text (self);
    }
    s_expect (self, "null");
    return dt_bytes (NULL, 0);
}

static void s_read_principal (dtctl_audit_line_t *self, s_reader_t *reader)
{
    self->principal = s_number (reader, ",\"principal\":\"");
    self->name = s_text_or_null (reader, "\",\"name\":");
}

static void s_read_act (dtctl_audit_line_t *self, s_reader_t *reader)
{
    self->is_act = true;
    self->operation = s_text (reader);
    self->group = s_number (reader, ",\"group\":");
    self->index = self->entry = s_number (reader, ",\"entry\":");
    s_read_principal (self, reader);
    self->key = s_text_or_null (reader, ",\"key\":");
    self->details = s_text_or_null (reader, ",\"details\":");
    self->code = s_number (reader, ",\"code\":");
}

static void s_read_entry (dtctl_audit_line_t *self, s_reader_t *reader)
{
    self->group = s_number (reader, "\",\"group\":");
    self->index = s_number (reader, ",\"index\":");
    self->entry = s_take (reader, ",\"entry\":") ? s_number (reader, "") : self->index;
    if (s_take (reader, ",\"missing_from\":")) {
        self->missing_from = s_number (reader, "");
        return;
    }
    s_read_principal (self, reader);
    self->session = s_number (reader, ",\"session\":");
    s_expect (reader, ",\"operation\":\"");
    self->operation = s_text (reader);
    s_expect (reader, ",\"paths\":[");
    self->paths = s_list (reader);
    if (s_take (reader, ",\"operations\":[")) {
        self->operations = s_list (reader);
    }
    if (s_take (reader, ",\"codes\":[")) {
        self->codes = s_list (reader);
    }
    if (s_take (reader, ",\"message\":\"")) {
        self->message = s_text (reader);
    }
    if (s_take (reader, ",\"repeats\":")) {
        self->repeats = s_number (reader, "");
    }
    self->code = s_number (reader, ",\"code\":");
}

bool dtctl_audit_line_read (dtctl_audit_line_t *self, const char *text, size_t bytes)
{
    *self = (dtctl_audit_line_t){0};
    if (bytes < TIME_AT + DT_CALENDAR_BYTES || memcmp (text, s_begin, TIME_AT) != 0) {
        return false;
    }
    self->time = text + TIME_AT;
    s_reader_t reader = {self->time + DT_CALENDAR_BYTES, text + bytes, true};
    if (s_take (&reader, "\",\"act\":\"")) {
        s_read_act (self, &reader);
    } else {
        s_read_entry (self, &reader);
    }
    s_expect (&reader, "}");
    return reader.good && reader.at == reader.end;
}

bool dtctl_audit_line_update (const char *text, size_t bytes, dt_buffer_t *out)
{
    const uint8_t *data = (const uint8_t *) text;
    if (!memchr (data, 0xe2, bytes) && !memchr (data, 0xd8, bytes)) { // they begin with these
        return false;
    }
    size_t copied = 0;
    for (size_t at = 0; at < bytes; at++) {
        size_t length = dt_layout_control_length (data + at, bytes - at);
        if (length > 0) {
            dt_buffer_append (out, data + copied, at - copied);
            for (copied = at; copied < at + length; copied++) {
                dt_buffer_printf (out, "\\\\x%02x", data[copied]);
            }
        }
    }
    dt_buffer_append (out, data + copied, copied > 0 ? bytes - copied : 0);
    return copied > 0;
}

// Read the next text of a list, and leave the rest.
static dt_bytes_t s_next (dt_bytes_t *list)
{
    if (list->bytes == 0) {
        return dt_bytes (NULL, 0);
    }
    s_reader_t reader = {list->data, (const char *) list->data + list->bytes, true};
    (void) s_take (&reader, ",");
    s_expect (&reader, "\"");
    dt_bytes_t text = s_text (&reader);
    *list =
        reader.good ? dt_bytes (reader.at, (size_t) (reader.end - reader.at)) : dt_bytes (NULL, 0);
    return text;
}

static uint64_t s_next_number (dt_bytes_t *list)
{
    s_reader_t reader = {list->data, (const char *) list->data + list->bytes, true};
    (void) s_take (&reader, ",");
    uint64_t number = s_number (&reader, "");
    *list = dt_bytes (reader.at, (size_t) (reader.end - reader.at));
    return number;
}

bool dtctl_audit_next (dtctl_audit_line_t *self, dtctl_audit_deed_t *deed)
{
    deed->request = self->operation;
    deed->path = s_next (&self->paths);
    deed->operation = self->operations.bytes > 0 ? s_next (&self->operations) : self->operation;
    deed->code = self->codes.bytes > 0 ? s_next_number (&self->codes) : self->code;
    return deed->path.data != NULL;
}

void dtctl_audit_text (dt_bytes_t text, dt_buffer_t *out)
{
    const char *at = text.data;
    dt_buffer_t quoted = {0};
    dt_buffer_append (&quoted, "\"", 1);
    for (size_t i = 0; i < text.bytes; i++) {
        i += at[i] == '\\' && i + 1 < text.bytes; // JSON's; what is left is between quotes of ours
        dt_buffer_append (&quoted, &at[i], 1);
    }
    dt_buffer_append (&quoted, "\"", 1);
    dtctl_words_t words;
    dtctl_word_t word;
    dtctl_words_init (&words, quoted.data, quoted.bytes, out);
    (void) dtctl_words_next (&words, &word);
    dt_buffer_deinit (&quoted);
}

// --- asking --------------------------------------------------------------------------------------

void dtctl_audit_question_deinit (dtctl_audit_question_t *self)
{
    dt_buffer_deinit (&self->name);
    dt_buffer_deinit (&self->path);
}

// As lines have it, without the quotes around.
static void s_write (dt_buffer_t *out, const void *data, size_t bytes)
{
    dt_buffer_clear (out);
    dt_escape_json_bytes (out, data, bytes);
    out->bytes -= 2;
    memmove (out->data, out->data + 1, out->bytes);
}

void dtctl_audit_ask_path (dtctl_audit_question_t *self, const void *path, size_t bytes)
{
    s_write (&self->path, path, bytes);
}

void dtctl_audit_ask_who (dtctl_audit_question_t *self, const char *who)
{
    self->by_number = dtctl_parse_number (who, UINT64_MAX, &self->number) == 0;
    s_write (&self->name, who, strlen (who));
}

size_t dtctl_audit_moment (const char *text, char moment[DT_CALENDAR_BYTES])
{
    char whole[DT_CALENDAR_BYTES + 1] = "1972-01-01T00:00:00.000Z";
    size_t bytes = strlen (text);
    uint64_t time_ms;
    bytes -= bytes > 0 && text[bytes - 1] == 'Z';
    if (bytes < 4 || bytes >= DT_CALENDAR_BYTES) {
        return 0;
    }
    memcpy (whole, text, bytes);
    if (bytes > 10 && whole[10] == ' ') {
        whole[10] = 'T';
    }
    if (strchr ("-T:.", whole[bytes]) == NULL && bytes != DT_CALENDAR_BYTES - 1) {
        return 0; // it ends inside a number
    }
    memcpy (moment, whole, DT_CALENDAR_BYTES);
    return dt_calendar_read (whole, &time_ms) ? bytes : 0;
}

bool dtctl_audit_in_time (const dtctl_audit_question_t *self, const char *text, size_t bytes)
{
    const char *time = text + TIME_AT;
    return bytes >= TIME_AT + DT_CALENDAR_BYTES &&
           memcmp (time, self->since, self->since_bytes) >= 0 &&
           memcmp (time, self->until, self->until_bytes) <= 0;
}

static bool s_is (dt_bytes_t text, const void *data, size_t bytes)
{
    return text.bytes == bytes && (bytes == 0 || memcmp (text.data, data, bytes) == 0);
}

bool dtctl_audit_is_wanted (const dtctl_audit_question_t *self, const dtctl_audit_line_t *line)
{
    bool anybody = self->name.bytes == 0;
    return (!self->of_group || line->group == self->group) &&
           (anybody || s_is (line->name, self->name.data, self->name.bytes) ||
            (self->by_number && line->principal == self->number));
}

// Does it take along all that is below its path?
static bool s_takes_along (dt_bytes_t operation)
{
    static const char *const names[] = {"remove", "batch_remove",  "move",
                                        "expire", "session_close", "range_remove"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (s_is (operation, names[i], strlen (names[i]))) {
            return true;
        }
    }
    return false;
}

bool dtctl_audit_concerns (const dtctl_audit_question_t *self, const dtctl_audit_deed_t *deed)
{
    const dt_buffer_t *asked = &self->path;
    const char *operation = self->operation;
    const dt_bytes_t path = deed->path;
    if (operation && !s_is (deed->operation, operation, strlen (operation)) &&
        !s_is (deed->request, operation, strlen (operation))) {
        return false;
    }
    if (!path.data) { // that is not the root, which would take every key along
        return asked->bytes == 0;
    }
    return dtkv_path_is_below (path.data, path.bytes, asked->data, asked->bytes) ||
           (s_takes_along (deed->operation) &&
            dtkv_path_is_below (asked->data, asked->bytes, path.data, path.bytes));
}
