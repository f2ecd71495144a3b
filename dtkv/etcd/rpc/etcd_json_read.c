#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_base64.h"
#include "base/dt_quantity.h"
#include "dtkv/etcd/rpc/etcd_json.h"

enum { LENGTH_BYTES = 4 }; // of a message within a message

// What is shared by the functions that read one object.
typedef struct {
    etcd_json_t *json;
    dt_buffer_t text; // of the string read last, without its quotes and escapes
    int level;
} s_reader_t;

__attribute__ ((format (printf, 2, 3))) static bool s_fail (s_reader_t *self, const char *format,
                                                            ...)
{
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (self->json->why, sizeof self->json->why, format, arguments);
    va_end (arguments);
    return false;
}

// --- text ----------------------------------------------------------------------------------------

bool etcd_json_has_more (etcd_json_t *self)
{
    while (self->at < self->end &&
           (*self->at == ' ' || *self->at == '\t' || *self->at == '\n' || *self->at == '\r')) {
        self->at++;
    }
    return self->at < self->end;
}

// The next character that is no blank; 0: there is none, or one that is as good as none.
static char s_peek (s_reader_t *self)
{
    return etcd_json_has_more (self->json) ? *self->json->at : 0;
}

static bool s_fail_here (s_reader_t *self, const char *wanted)
{
    char found = s_peek (self);
    if (self->json->at == self->json->end) {
        return s_fail (self, "unexpected EOF");
    }
    return found > ' ' && found <= '~'
               ? s_fail (self, "invalid character '%c' looking for %s", found, wanted)
               : s_fail (self, "invalid character looking for %s", wanted);
}

static bool s_skip (s_reader_t *self, char wanted, const char *name)
{
    if (s_peek (self) != wanted) {
        return s_fail_here (self, name);
    }
    self->json->at++;
    return true;
}

static bool s_read_hex (s_reader_t *self, uint32_t *number)
{
    *number = 0;
    if (self->json->end - self->json->at < 4) {
        return s_fail (self, "unexpected EOF");
    }
    for (int i = 0; i < 4; i++) {
        char digit = *self->json->at++;
        char low = (char) (digit | 0x20);
        if (digit >= '0' && digit <= '9') {
            *number = *number << 4 | (uint32_t) (digit - '0');
        } else if (low >= 'a' && low <= 'f') {
            *number = *number << 4 | (uint32_t) (low - 'a' + 10);
        } else {
            return s_fail (self, "invalid character in \\u hexadecimal character escape");
        }
    }
    return true;
}

// Append a character as UTF-8 [RFC 3629 3].
static void s_add_character (dt_buffer_t *text, uint32_t code)
{
    static const uint8_t marks[] = {0, 0xc0, 0xe0, 0xf0}; // of the first byte
    const int following = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    uint8_t bytes[4] = {(uint8_t) (marks[following] | code >> (6 * following))};
    for (int i = 1; i <= following; i++) {
        bytes[i] = (uint8_t) (0x80 | (code >> (6 * (following - i)) & 63));
    }
    dt_buffer_append (text, bytes, (size_t) following + 1);
}

// \u and what is behind it: a character, or half of one whose other half follows.
static bool s_read_code (s_reader_t *self)
{
    uint32_t code = 0, low = 0;
    if (!s_read_hex (self, &code)) {
        return false;
    }
    const char *at = self->json->at;
    if (code >= 0xd800 && code < 0xdc00 && self->json->end - at >= 6 && at[0] == '\\' &&
        at[1] == 'u') {
        self->json->at += 2;
        if (!s_read_hex (self, &low)) {
            return false;
        }
        if (low >= 0xdc00 && low < 0xe000) {
            code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
        } else {
            self->json->at = at;
        }
    }
    s_add_character (&self->text, code >= 0xd800 && code < 0xe000 ? 0xfffd : code);
    return true;
}

static bool s_read_escape (s_reader_t *self)
{
    static const char names[] = "\"\\/bfnrt", codes[] = "\"\\/\b\f\n\r\t";
    if (self->json->at == self->json->end) {
        return s_fail (self, "unexpected EOF");
    }
    char name = *self->json->at++;
    if (name == 'u') {
        return s_read_code (self);
    }
    const char *found = name ? strchr (names, name) : NULL;
    if (!found) {
        return s_fail (self, "invalid character in string escape code");
    }
    dt_buffer_append (&self->text, &codes[found - names], 1);
    return true;
}

// Read a string into `text`.
static bool s_read_string (s_reader_t *self)
{
    dt_buffer_clear (&self->text);
    if (!s_skip (self, '"', "beginning of a string")) {
        return false;
    }
    while (self->json->at < self->json->end) {
        const char *start = self->json->at;
        const char *at = start;
        while (at < self->json->end && *at != '"' && *at != '\\' && (uint8_t) *at >= ' ') {
            at++;
        }
        dt_buffer_append (&self->text, start, (size_t) (at - start));
        self->json->at = at;
        if (at == self->json->end) {
            break;
        }
        self->json->at++;
        if (*at == '"') {
            return true;
        }
        if (*at != '\\') {
            return s_fail (self, "invalid character in string literal");
        }
        if (!s_read_escape (self)) {
            return false;
        }
    }
    return s_fail (self, "unexpected EOF");
}

// A number, true, false or null, as it stands.
static void s_read_word (s_reader_t *self)
{
    dt_buffer_clear (&self->text);
    const char *at = self->json->at;
    while (at < self->json->end && ((*at >= '0' && *at <= '9') || (*at >= 'a' && *at <= 'z') ||
                                    *at == 'E' || *at == '+' || *at == '-' || *at == '.')) {
        at++;
    }
    dt_buffer_append (&self->text, self->json->at, (size_t) (at - self->json->at));
    self->json->at = at;
}

static bool s_text_is (const s_reader_t *self, const char *text)
{
    return self->text.bytes == strlen (text) && memcmp (self->text.data, text, strlen (text)) == 0;
}

static bool s_is_word (const s_reader_t *self)
{
    return s_text_is (self, "null") || s_text_is (self, "true") || s_text_is (self, "false") ||
           (self->text.bytes > 0 && (self->text.data[0] == '-' || self->text.data[0] <= '9'));
}

// --- values that nobody wants --------------------------------------------------------------------

// Leave an object or a list if its end comes next.
static bool s_leave (s_reader_t *self, char end)
{
    const bool ends = s_peek (self) == end;
    self->json->at += ends;
    self->level -= ends;
    return ends;
}

// Go on to the next member: over a comma, or the end. *ends says which.
static bool s_read_comma (s_reader_t *self, char end, bool *ends)
{
    *ends = s_leave (self, end);
    return *ends || s_skip (self, ',', end == '}' ? "',' or '}'" : "',' or ']'");
}

// Pass over "{}" or "[]" if it comes next. Lua and PHP write each of them for the other.
static bool s_skip_empty (s_reader_t *self, const char *pair)
{
    if (s_peek (self) != pair[0]) {
        return false;
    }
    const char *start = self->json->at++;
    const bool is_empty = s_peek (self) == pair[1];
    self->json->at = is_empty ? self->json->at + 1 : start;
    return is_empty;
}

static bool s_deepen (s_reader_t *self)
{
    return ++self->level <= ETCD_JSON_LEVELS_MAX || s_fail (self, "exceeded max depth");
}

static bool s_pass_over (s_reader_t *self)
{
    char first = s_peek (self);
    if (first == '"') {
        return s_read_string (self);
    }
    if (first != '{' && first != '[') {
        s_read_word (self);
        return s_is_word (self) || s_fail_here (self, "beginning of value");
    }
    char end = first == '{' ? '}' : ']';
    self->json->at++;
    if (!s_deepen (self)) {
        return false;
    }
    for (bool ends = s_leave (self, end); !ends;) {
        if ((first == '{' && (!s_read_string (self) || !s_skip (self, ':', "':'"))) ||
            !s_pass_over (self) || !s_read_comma (self, end, &ends)) {
            return false;
        }
    }
    return true;
}

// --- values --------------------------------------------------------------------------------------

static void s_write_varint (dt_buffer_t *out, uint64_t number)
{
    uint8_t *to = dt_buffer_reserve (out, 10);
    size_t bytes = 0;
    for (; number >= 128; number >>= 7) {
        to[bytes++] = (uint8_t) (number | 128);
    }
    to[bytes++] = (uint8_t) number;
    out->bytes += bytes;
}

static void s_write_tag (dt_buffer_t *out, const ProtobufCFieldDescriptor *field, unsigned kind)
{
    s_write_varint (out, (uint64_t) field->id << 3 | kind);
}

// If `text` is a float that is exactly an integer, such as 5.0 or 1e3, replace it with the digits.
static void s_respell_float (dt_buffer_t *text)
{
    dt_buffer_append (text, "", 1);
    text->bytes--;
    const char *start = (const char *) text->data;
    if (strspn (start, "-0123456789") == 0 || !strpbrk (start, ".eE") || strpbrk (start, "xX")) {
        return;
    }
    char *end;
    const double number = strtod (start, &end);
    if (end == start + text->bytes && dt_quantity_is_whole (number)) {
        dt_buffer_clear (text);
        dt_buffer_printf (text, "%.0f", number);
    }
}

// An integer within bounds, in quotes or not; negative ones as protobuf has them.
static bool s_read_integer (s_reader_t *self, int64_t least, uint64_t most, uint64_t *number)
{
    if (s_peek (self) == '"') {
        if (!s_read_string (self)) {
            return false;
        }
    } else {
        s_read_word (self);
    }
    s_respell_float (&self->text);
    const char *text = (const char *) self->text.data;
    size_t bytes = self->text.bytes;
    if (bytes == 0) {
        return s_fail_here (self, "beginning of value");
    }
    bool negative = *text == '-';
    size_t at = negative;
    uint64_t value = 0;
    bool good = bytes > at && bytes < 24;
    for (; good && at < bytes; at++) {
        uint64_t digit = (uint64_t) (text[at] - '0');
        good = text[at] >= '0' && text[at] <= '9' && value <= (UINT64_MAX - digit) / 10;
        value = value * 10 + digit;
    }
    good = good && (negative ? value <= -(uint64_t) least : value <= most);
    *number = negative ? -value : value;
    return good ||
           s_fail (self, "cannot read '%.*s' as an integer", (int) (bytes < 40 ? bytes : 40), text);
}

static bool s_read_enum (s_reader_t *self, const ProtobufCEnumDescriptor *type, uint64_t *number)
{
    if (s_peek (self) != '"') {
        return s_read_integer (self, INT32_MIN, INT32_MAX, number);
    }
    if (!s_read_string (self)) {
        return false;
    }
    dt_buffer_append (&self->text, "", 1);
    const char *name = (const char *) self->text.data;
    const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value_by_name (type, name);
    *number = value ? (uint64_t) (int64_t) value->value : 0;
    return value || s_fail (self, "unknown value \"%.40s\" for enum %s", name, type->name);
}

static bool s_read_bool (s_reader_t *self, uint64_t *number)
{
    (void) s_peek (self);
    s_read_word (self);
    *number = s_text_is (self, "true");
    return *number || s_text_is (self, "false") ||
           s_fail (self, "cannot read a value as a boolean");
}

static bool s_read_number (s_reader_t *self, const ProtobufCFieldDescriptor *field,
                           uint64_t *number)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_INT32:
        return s_read_integer (self, INT32_MIN, INT32_MAX, number);
    case PROTOBUF_C_TYPE_UINT32:
        return s_read_integer (self, 0, UINT32_MAX, number);
    case PROTOBUF_C_TYPE_INT64:
        return s_read_integer (self, INT64_MIN, INT64_MAX, number);
    case PROTOBUF_C_TYPE_UINT64:
        return s_read_integer (self, 0, UINT64_MAX, number);
    case PROTOBUF_C_TYPE_BOOL:
        return s_read_bool (self, number);
    case PROTOBUF_C_TYPE_ENUM:
        return s_read_enum (self, field->descriptor, number);
    default: // the API has no other types
        return s_fail (self, "field %s has an unsupported type", field->name);
    }
}

// Append what base64 stands for, in every form that etcd takes: in lines, with the alphabet for URLs,
// without padding, or with unused bits that are set. `text` is changed to the canonical form.
static bool s_read_base64 (dt_buffer_t *text, dt_buffer_t *data)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    if (dt_base64_read (data, (const char *) text->data, text->bytes) == 0) {
        return true;
    }
    size_t count = 0;
    for (size_t i = 0; i < text->bytes; i++) {
        const uint8_t letter = text->data[i];
        if (letter != '\r' && letter != '\n') {
            text->data[count++] = letter == '-' ? '+' : letter == '_' ? '/' : letter;
        }
    }
    text->bytes = count;
    while (count > 0 && text->data[count - 1] == '=') {
        count--;
    }
    if (count % 4 >= 2) {
        const char *last = memchr (digits, text->data[count - 1], sizeof digits - 1);
        if (last) {
            text->data[count - 1] = (uint8_t) digits[(last - digits) & (count % 4 == 2 ? 48 : 60)];
        }
        dt_buffer_append (text, "==", count == text->bytes ? 4 - count % 4 : 0);
    }
    return dt_base64_read (data, (const char *) text->data, text->bytes) == 0;
}

static bool s_read_bytes (s_reader_t *self, const ProtobufCFieldDescriptor *field, dt_buffer_t *out)
{
    if (!s_read_string (self)) {
        return false;
    }
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        s_write_tag (out, field, 2);
        s_write_varint (out, self->text.bytes);
        dt_buffer_append (out, self->text.data, self->text.bytes);
        return true;
    }
    dt_buffer_t data = {0};
    bool good = s_read_base64 (&self->text, &data);
    if (good) {
        s_write_tag (out, field, 2);
        s_write_varint (out, data.bytes);
        dt_buffer_append (out, data.data, data.bytes);
    }
    dt_buffer_deinit (&data);
    return good || s_fail (self, "illegal base64 data in %s", field->name);
}

static bool s_read_object (s_reader_t *self, const ProtobufCMessageDescriptor *type,
                           dt_buffer_t *out);

// A message within a message has its length in front, which is known when it ends: as many bytes are
// kept free as the longest takes, which protobuf allows.
static bool s_read_message (s_reader_t *self, const ProtobufCFieldDescriptor *field,
                            dt_buffer_t *out)
{
    s_write_tag (out, field, 2);
    size_t start = out->bytes + LENGTH_BYTES;
    dt_buffer_append (out, "\x80\x80\x80\x00", LENGTH_BYTES);
    if (!s_read_object (self, field->descriptor, out)) {
        return false;
    }
    size_t bytes = out->bytes - start;
    if (bytes >= 1u << 28) {
        return s_fail (self, "a nested message is larger than 256 MiB");
    }
    for (int i = 0; i < LENGTH_BYTES; i++) {
        out->data[start - LENGTH_BYTES + (size_t) i] |= (uint8_t) (bytes >> (7 * i) & 127);
    }
    return true;
}

static bool s_read_value (s_reader_t *self, const ProtobufCFieldDescriptor *field, dt_buffer_t *out)
{
    uint64_t number = 0;
    switch (field->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        return s_read_message (self, field, out);
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_BYTES:
        return s_read_bytes (self, field, out);
    default:
        if (!s_read_number (self, field, &number)) {
            return false;
        }
        s_write_tag (out, field, 0);
        s_write_varint (out, number);
        return true;
    }
}

static bool s_read_list (s_reader_t *self, const ProtobufCFieldDescriptor *field, dt_buffer_t *out)
{
    if (s_skip_empty (self, "{}")) {
        return true;
    }
    if (!s_skip (self, '[', "beginning of a list") || !s_deepen (self)) {
        return false;
    }
    for (bool ends = s_leave (self, ']'); !ends;) {
        if (!s_read_value (self, field, out) || !s_read_comma (self, ']', &ends)) {
            return false;
        }
    }
    return true;
}

// --- objects -------------------------------------------------------------------------------------

// Whether a name means a field: mod_revision, or modRevision.
static bool s_is_name (const char *field, const char *name, size_t bytes)
{
    if (strlen (field) == bytes && memcmp (field, name, bytes) == 0) {
        return true;
    }
    size_t at = 0;
    for (; *field && at < bytes; field++, at++) {
        bool raised = *field == '_' && field[1] >= 'a' && field[1] <= 'z';
        field += raised;
        if (name[at] != (raised ? (char) (*field - 'a' + 'A') : *field)) {
            return false;
        }
    }
    return !*field && at == bytes;
}

static const ProtobufCFieldDescriptor *s_find (const ProtobufCMessageDescriptor *type,
                                               const dt_buffer_t *name)
{
    for (unsigned i = 0; i < type->n_fields; i++) {
        if (s_is_name (type->fields[i].name, (const char *) name->data, name->bytes)) {
            return &type->fields[i];
        }
    }
    return NULL;
}

static bool s_read_member (s_reader_t *self, const ProtobufCMessageDescriptor *type,
                           dt_buffer_t *out)
{
    if (!s_read_string (self)) {
        return false;
    }
    const ProtobufCFieldDescriptor *field = s_find (type, &self->text);
    if (!s_skip (self, ':', "':' after a name")) {
        return false;
    }
    if (!field || s_peek (self) == 'n') { // null: as if it were not there
        return s_pass_over (self);
    }
    return field->label == PROTOBUF_C_LABEL_REPEATED ? s_read_list (self, field, out)
                                                     : s_read_value (self, field, out);
}

static bool s_read_object (s_reader_t *self, const ProtobufCMessageDescriptor *type,
                           dt_buffer_t *out)
{
    if (s_skip_empty (self, "[]")) {
        return true;
    }
    if (!s_skip (self, '{', "beginning of an object") || !s_deepen (self)) {
        return false;
    }
    for (bool ends = s_leave (self, '}'); !ends;) {
        if (!s_read_member (self, type, out) || !s_read_comma (self, '}', &ends)) {
            return false;
        }
    }
    return true;
}

bool etcd_json_read (etcd_json_t *self, const ProtobufCMessageDescriptor *type, dt_buffer_t *out)
{
    s_reader_t reader = {.json = self};
    bool good = s_read_object (&reader, type, out);
    dt_buffer_deinit (&reader.text);
    return good;
}
