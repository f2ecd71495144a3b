#include "transport/protocol/protocol_types.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_escape.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "base/dt_text.h"
#include "transport/protocol/protocol_name.h"

enum {
    S_DEPTH_MAX = 128,
    S_PARTS_MAX = 1024,
    S_READ_BYTES_MAX = 8 << 20,
    S_FRAME_BYTES = sizeof "],'datetime':[]}", // The most that a name needs around it.
    S_ESCAPE_BYTES = sizeof "\\u0000" - 1,     // The most that one byte of a name becomes.
};

static const char *const s_names[] = {
    "text",      "number", "boolean", "null", "datetime", "map", "list", "order",
    "secret",    // PROTOCOL_MARK_SECRET
    "quoted",    // PROTOCOL_MARK_QUOTED
    "bare",      // PROTOCOL_MARK_BARE
    "single",    // PROTOCOL_MARK_SINGLE
    "bare_name", // PROTOCOL_MARK_BARE_NAME
    "php",       // PROTOCOL_MARK_PHP
    "mysql",     // PROTOCOL_MARK_MYSQL
    "systemd",   // PROTOCOL_MARK_SYSTEMD
};

enum { S_MEMBERS_COUNT = sizeof s_names / sizeof *s_names };
_Static_assert (S_MEMBERS_COUNT == PROTOCOL_TYPE_MARK + PROTOCOL_MARKS_COUNT, "a mark has a row");
_Static_assert (PROTOCOL_MARKS_COUNT <= 8, "marks are kept in a uint8_t");

const char *protocol_type_name (protocol_type_t type)
{
    return s_names[type];
}

// Each function that takes this consumes what it recognizes.
typedef struct {
    const uint8_t *place; // The next byte.
    size_t left;          // The number of bytes from there on.
} s_input_t;

static uint8_t s_next (s_input_t *in)
{
    in->left--;
    return *in->place++;
}

static bool s_one_of (s_input_t *in, const char *set)
{
    return in->left > 0 && *in->place && strchr (set, *in->place) && s_next (in);
}

static inline bool s_word (s_input_t *in, const char *word)
{
    size_t bytes = 0;
    for (; word[bytes]; bytes++) {
        if (bytes == in->left || in->place[bytes] != (uint8_t) word[bytes]) {
            return false;
        }
    }
    in->place += bytes;
    in->left -= bytes;
    return true;
}

static bool s_digits (s_input_t *in)
{
    size_t before = in->left;
    while (s_one_of (in, "0123456789")) {
    }
    return in->left < before;
}

static bool s_finite (s_input_t *in)
{
    s_word (in, "-");
    if (!(s_word (in, "0") || s_digits (in)) || (s_word (in, ".") && !s_digits (in))) {
        return false;
    }
    if (!s_one_of (in, "eE")) {
        return true;
    }
    s_one_of (in, "+-");
    return s_digits (in);
}

static bool s_number (s_input_t *in)
{
    return s_word (in, "nan") || s_word (in, "inf") || s_word (in, "-inf") || s_finite (in);
}

// Two digits, or -1.
static int s_pair (s_input_t *in, int max)
{
    int number = 0;
    for (int i = 0; i < 2; i++) {
        if (in->left == 0 || *in->place < '0' || *in->place > '9') {
            return -1;
        }
        number = number * 10 + s_next (in) - '0';
    }
    return number <= max ? number : -1;
}

static bool s_date (s_input_t *in)
{
    static const int days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    int century = s_pair (in, 99);
    int year = s_pair (in, 99);
    int month = s_word (in, "-") ? s_pair (in, 12) : -1;
    bool leap_day = month == 2 && (year ? year : century) % 4 == 0;
    return century >= 0 && year >= 0 && month > 0 && s_word (in, "-") &&
           s_pair (in, days[month - 1] + leap_day) > 0;
}

static bool s_hour_and_minute (s_input_t *in)
{
    return s_pair (in, 23) >= 0 && s_word (in, ":") && s_pair (in, 59) >= 0;
}

static bool s_time (s_input_t *in)
{
    return s_hour_and_minute (in) && s_word (in, ":") && s_pair (in, 60) >= 0 &&
           (!s_word (in, ".") || s_digits (in));
}

static bool s_zone (s_input_t *in)
{
    return in->left == 0 || s_one_of (in, "Zz") || (s_one_of (in, "+-") && s_hour_and_minute (in));
}

static bool s_datetime (s_input_t *in)
{
    if (in->left > 2 && in->place[2] == ':') {
        return s_time (in);
    }
    return s_date (in) && (in->left == 0 || (s_one_of (in, "Tt ") && s_time (in) && s_zone (in)));
}

bool protocol_type_accepts (protocol_type_t type, const void *value, size_t bytes)
{
    s_input_t in = {value, bytes};
    bool begins = type == PROTOCOL_TYPE_NUMBER    ? s_number (&in)
                  : type == PROTOCOL_TYPE_BOOLEAN ? s_word (&in, "true") || s_word (&in, "false")
                  : type == PROTOCOL_TYPE_NULL ? s_word (&in, "null")
                                               : type == PROTOCOL_TYPE_DATETIME && s_datetime (&in);
    return type == PROTOCOL_TYPE_TEXT || (begins && in.left == 0);
}

bool protocol_types_is_segment (const void *segment, size_t bytes)
{
    s_input_t in = {segment, bytes};
    if (!s_word (&in, PROTOCOL_TYPES_SEGMENT) || s_one_of (&in, in.left == 1 ? "01" : "0")) {
        return false;
    }
    s_digits (&in);
    return in.left == 0;
}

bool protocol_types_is_path (const void *path, size_t bytes)
{
    const char *dot = bytes > 0 ? memrchr (path, '.', bytes) : NULL;
    return dot ? protocol_types_is_segment (dot + 1,
                                            bytes - (size_t) (dot + 1 - (const char *) path))
               : protocol_types_is_segment (path, bytes);
}

void protocol_types_append_segment (dt_buffer_t *path, size_t part)
{
    dt_buffer_printf (path, "%s%.0zu", PROTOCOL_TYPES_SEGMENT, part ? part + 1 : 0);
}

static inline void s_blanks (s_input_t *in)
{
    while (in->left > 0 && *in->place <= ' ' && s_one_of (in, " \t\r\n")) {
    }
}

static inline bool s_token (s_input_t *in, const char *word)
{
    s_blanks (in);
    return s_word (in, word);
}

static bool s_unit (s_input_t *in, uint32_t *unit)
{
    *unit = 0;
    for (int i = 0; i < 4; i++) {
        if (!s_one_of (in, "0123456789abcdefABCDEF")) {
            return false;
        }
        const uint8_t digit = in->place[-1];
        *unit = *unit * 16 + (digit & 15) + (digit > '9' ? 9 : 0);
    }
    return true;
}

// A \uXXXX, or a surrogate pair of them. The first \u has been read. All replicas must get the same
// result, so this does not use iconv, which needs files of the machine.
static bool s_unicode (s_input_t *in, dt_buffer_t *out)
{
    uint32_t code, low;
    if (!s_unit (in, &code)) {
        return false;
    }
    if (code >= 0xd800 && code < 0xe000) {
        if (code >= 0xdc00 || !s_word (in, "\\u") || !s_unit (in, &low) || low < 0xdc00 ||
            low >= 0xe000) {
            return false;
        }
        code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
    }
    static const uint8_t first[] = {0x00, 0xc0, 0xe0, 0xf0};
    const int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    for (int i = more; i >= 0; i--) {
        const uint32_t bits = code >> 6 * i;
        dt_buffer_append (out, &(uint8_t){i == more ? first[more] | bits : 0x80 | (bits & 0x3f)},
                          1);
    }
    return true;
}

// An escape, or a run of other characters.
static bool s_characters (s_input_t *in, dt_buffer_t *out)
{
    static const char escapes[] = "\"\\/bfnrt";
    static const char meanings[] = "\"\\/\b\f\n\r\t";
    if (s_word (in, "\\u")) {
        return s_unicode (in, out);
    }
    if (!s_word (in, "\\")) {
        const uint8_t *start = in->place, *end = start + in->left, *at = start;
        while (at < end && *at >= ' ' && *at != '"' && *at != '\\') {
            at++;
        }
        *in = (s_input_t){at, (size_t) (end - at)};
        dt_buffer_append (out, start, (size_t) (in->place - start));
        return in->place > start;
    }
    if (!s_one_of (in, escapes)) {
        return false;
    }
    dt_buffer_append (out, &meanings[strchr (escapes, in->place[-1]) - escapes], 1);
    return true;
}

static bool s_string (s_input_t *in, dt_buffer_t *out)
{
    dt_buffer_clear (out);
    bool valid = s_token (in, "\"");
    while (valid && !s_word (in, "\"")) {
        valid = s_characters (in, out);
    }
    return valid;
}

static protocol_type_t s_type_named (const dt_buffer_t *name)
{
    for (int type = PROTOCOL_TYPE_NUMBER; type < S_MEMBERS_COUNT; type++) {
        s_input_t in = {name->data, name->bytes};
        if (s_word (&in, s_names[type]) && in.left == 0) {
            return (protocol_type_t) type;
        }
    }
    return PROTOCOL_TYPE_OTHER;
}

// Any JSON value. `text` is scratch space.
static bool s_skip (s_input_t *in, dt_buffer_t *text, int depth)
{
    bool is_object = s_token (in, "{");
    if (!is_object && !s_word (in, "[")) {
        return in->left > 0 && *in->place == '"' ? s_string (in, text)
                                                 : s_word (in, "true") || s_word (in, "false") ||
                                                       s_word (in, "null") || s_finite (in);
    }
    bool valid = depth < S_DEPTH_MAX;
    for (bool first = true; valid && !s_token (in, is_object ? "}" : "]"); first = false) {
        valid = (first || s_token (in, ",")) &&
                (!is_object || (s_string (in, text) && s_token (in, ":"))) &&
                s_skip (in, text, depth + 1);
    }
    return valid;
}

static bool s_member (s_input_t *in, dt_buffer_t *text, protocol_types_fn *each, void *user)
{
    const uint8_t *start = in->place;
    if (!s_string (in, text) || !s_token (in, ":")) {
        return false;
    }
    protocol_type_t type = s_type_named (text);
    if (type == PROTOCOL_TYPE_LIST) {
        if (!s_token (in, "true")) {
            return s_token (in, "false");
        }
        each (user, type, PROTOCOL_TYPES_SELF, 1);
        return true;
    }
    // Release 0.3.0 accepts any value in the members that it does not know.
    s_input_t ahead = *in;
    if (type == PROTOCOL_TYPE_OTHER || (type > PROTOCOL_TYPE_LIST && !s_token (&ahead, "["))) {
        const bool valid = s_skip (in, text, 1);
        each (user, PROTOCOL_TYPE_OTHER, start, (size_t) (in->place - start));
        return valid;
    }
    if (!s_token (in, "[")) {
        return false;
    }
    for (bool first = true; !s_token (in, "]"); first = false) {
        if (!(first || s_token (in, ",")) || !s_string (in, text)) {
            return false;
        }
        each (user, type, text->data, text->bytes);
    }
    return true;
}

bool protocol_types_read (const void *json, size_t bytes, protocol_types_fn *each, void *user)
{
    s_input_t in = {json, bytes};
    dt_buffer_t text = {0};
    bool valid = dt_utf8_is_valid (json, bytes) && s_token (&in, "{");
    for (bool first = true; valid && !s_token (&in, "}"); first = false) {
        valid = (first || s_token (&in, ",")) && s_member (&in, &text, each, user);
    }
    s_blanks (&in);
    dt_buffer_deinit (&text);
    return valid && in.left == 0;
}

void protocol_types_deinit (protocol_types_t *self)
{
    free (self->items);
    free (self->slots);
    dt_buffer_deinit (&self->names);
    dt_buffer_deinit (&self->others);
    dt_buffer_deinit (&self->parts);
    *self = (protocol_types_t){0};
}

// The slot that has a name, or else a free one. Clients choose the names, but cannot know the seed.
static uint32_t *s_slot (const protocol_types_t *self, const void *name, size_t bytes)
{
    for (uint64_t at = dt_hash64 (name, bytes, (uintptr_t) self->slots);; at++) {
        uint32_t *slot = &self->slots[at & (self->slots_count - 1)];
        if (*slot == 0 ||
            (self->items[*slot - 1].bytes == bytes &&
             (bytes == 0 || memcmp (protocol_types_name (self, *slot - 1), name, bytes) == 0))) {
            return slot;
        }
    }
}

// The item of a name, which is text if it is new.
static protocol_types_item_t *s_item (protocol_types_t *self, const void *name, size_t bytes)
{
    if (2 * self->count == self->slots_count) {
        free (self->slots);
        self->slots_count = self->count ? 2 * self->slots_count : 16;
        self->slots = dt_zalloc (self->slots_count, sizeof *self->slots);
        self->items = dt_realloc (self->items, self->slots_count / 2 * sizeof *self->items);
        dt_buffer_reserve (&self->names, 0);
        for (uint32_t i = 0; i < self->count; i++) {
            *s_slot (self, protocol_types_name (self, i), self->items[i].bytes) = i + 1;
        }
    }
    uint32_t *slot = s_slot (self, name, bytes);
    if (*slot == 0) {
        self->items[self->count] =
            (protocol_types_item_t){.at = self->names.bytes, .bytes = (uint32_t) bytes};
        *slot = (uint32_t) ++self->count;
        dt_buffer_append (&self->names, name, bytes);
        self->longest = bytes > self->longest ? bytes : self->longest;
    }
    return &self->items[*slot - 1];
}

static void s_add (void *user, protocol_type_t type, const void *name, size_t bytes)
{
    protocol_types_t *self = user;
    if (type == PROTOCOL_TYPE_OTHER) {
        dt_buffer_append (&self->others, ",", 1);
        dt_buffer_append (&self->others, name, bytes);
        return;
    }
    if (self->count_max > 0 && self->count == self->count_max) {
        self->is_irregular = true;
        return;
    }
    protocol_types_item_t *item = s_item (self, name, bytes);
    if (type > PROTOCOL_TYPE_LIST) {
        item->marks |= (uint8_t) protocol_type_mark (type);
        if (type == PROTOCOL_TYPE_ORDER && item->rank == 0) {
            item->rank = (uint64_t) ++self->ranked << 32;
        }
        self->is_spread = true;
        return;
    }
    self->is_irregular |= item->type != PROTOCOL_TYPE_TEXT;
    item->type = type;
    item->part = (uint32_t) self->parts.bytes;
}

bool protocol_types_add_part (protocol_types_t *self, const void *json, size_t bytes)
{
    const size_t count = self->count;
    const bool is_valid = protocol_types_read (json, bytes, s_add, self);
    const uint8_t is_empty = self->count == count; // It is filled or removed with the next change.
    dt_buffer_append (&self->parts, &is_empty, 1);
    self->read_bytes += bytes;
    self->is_irregular |= !is_valid;
    return is_valid;
}

bool protocol_types_is_too_large (const protocol_types_t *self)
{
    return self->read_bytes > S_READ_BYTES_MAX || self->parts.bytes > S_PARTS_MAX;
}

bool protocol_types_is_editable (const protocol_types_t *self, size_t name_bytes, size_t bytes_max)
{
    const size_t longest = name_bytes > self->longest ? name_bytes : self->longest;
    return !self->is_irregular && !protocol_types_is_too_large (self) &&
           (self->others.bytes == 0 || self->parts.bytes == 1) &&
           self->others.bytes + longest * S_ESCAPE_BYTES + S_FRAME_BYTES <= bytes_max;
}

protocol_types_item_t *protocol_types_find (const protocol_types_t *self, const void *name,
                                            size_t bytes)
{
    const uint32_t position = self->count ? *s_slot (self, name, bytes) : 0;
    return position ? &self->items[position - 1] : NULL;
}

static bool s_can_be_listed (const void *name, size_t bytes)
{
    return dt_utf8_is_valid (name, bytes) && !protocol_types_is_segment (name, bytes);
}

uint64_t protocol_types_rank (const protocol_types_t *self, const void *name, size_t bytes)
{
    const protocol_types_item_t *item = protocol_types_find (self, name, bytes);
    return item ? item->rank : 0;
}

void protocol_types_set_rank (protocol_types_t *self, const void *name, size_t bytes, uint64_t rank)
{
    if (rank != protocol_types_rank (self, name, bytes) &&
        (!rank || s_can_be_listed (name, bytes))) {
        s_item (self, name, bytes)->rank = rank;
        self->is_spread = self->has_changed = true;
    }
}

void protocol_types_append (protocol_types_t *self, const void *name, size_t bytes)
{
    protocol_types_set_rank (self, name, bytes, (uint64_t) ++self->ranked << 32);
}

protocol_traits_t protocol_types_traits (const protocol_types_t *self, const void *name,
                                         size_t bytes)
{
    const protocol_types_item_t *item = protocol_types_find (self, name, bytes);
    return item ? protocol_traits (item->type, item->marks) : 0;
}

protocol_type_t protocol_types_get (const protocol_types_t *self, const void *name, size_t bytes)
{
    return protocol_traits_type (protocol_types_traits (self, name, bytes));
}

void protocol_types_set (protocol_types_t *self, const void *name, size_t bytes,
                         protocol_type_t type)
{
    const unsigned marks = protocol_traits_marks (protocol_types_traits (self, name, bytes));
    protocol_types_set_traits (self, name, bytes, protocol_traits (type, marks));
}

// A name that gets a type goes into the last part.
void protocol_types_set_traits (protocol_types_t *self, const void *name, size_t bytes,
                                protocol_traits_t traits)
{
    if (traits == protocol_types_traits (self, name, bytes) ||
        (traits && !s_can_be_listed (name, bytes))) {
        return;
    }
    protocol_types_item_t *item = s_item (self, name, bytes);
    if (self->parts.bytes > 0) {
        item->part = item->type ? item->part : (uint32_t) self->parts.bytes - 1;
        self->parts.data[item->part] = true;
    }
    item->type = protocol_traits_type (traits);
    item->marks = (uint8_t) protocol_traits_marks (traits);
    self->is_spread |= item->marks != 0;
    self->has_changed = true;
}

int32_t protocol_types_control (const uint8_t *text, size_t length)
{
    int32_t code = text[0] & (0xFF >> (length > 1 ? length : 0));
    for (size_t i = 1; i < length; i++) {
        code = code << 6 | (text[i] & 0x3F);
    }
    const bool is_control = code < 0x20 || (code >= 0x7F && code < 0xA0) || code == 0xFEFF ||
                            code == 0xFFFE || code == 0xFFFF ||
                            (length > 1 && dt_layout_control_length (text, length) > 0);
    return is_control ? code : -1;
}

void protocol_types_quote (dt_buffer_t *out, const void *text, size_t bytes)
{
    static const char special[] = "\"\\\n\r\t";
    const uint8_t *plain = text; // The bytes from here to `at` stand for themselves.
    const uint8_t *at = text;
    dt_buffer_append (out, "\"", 1);
    for (size_t length; bytes > 0; at += length, bytes -= length) {
        length = *at < 0x80 ? 1 : dt_utf8_length (at, bytes);
        dt_assert (length > 0);
        if (*at > '"' && *at < 0x7F && *at != '\\') {
            continue;
        }
        const int32_t code = *at == '"' || *at == '\\' ? *at : protocol_types_control (at, length);
        if (code < 0) {
            continue;
        }
        const char *found = memchr (special, *at, sizeof special - 1);
        dt_buffer_append (out, plain, (size_t) (at - plain));
        if (found) {
            dt_buffer_printf (out, "\\%c", "\"\\nrt"[found - special]);
        } else {
            dt_buffer_printf (out, "\\u%04X", (unsigned) code);
        }
        plain = at + length;
    }
    dt_buffer_append (out, plain, (size_t) (at - plain));
    dt_buffer_append (out, "\"", 1);
}

// An item with its name as users see it, by which the items of one member are sorted.
typedef struct {
    const protocol_types_item_t *item;
    protocol_type_t member;
    const uint8_t *name;
    size_t bytes;
} s_sorted_t;

static int s_compare (const void *one, const void *other)
{
    const s_sorted_t *a = one, *b = other;
    int order = (a->member == PROTOCOL_TYPE_LIST ? 0 : (int) a->member) -
                (b->member == PROTOCOL_TYPE_LIST ? 0 : (int) b->member);
    if (order == 0 && a->member == PROTOCOL_TYPE_ORDER) {
        order = (a->item->rank > b->item->rank) - (a->item->rank < b->item->rank);
    }
    order = order ? order : memcmp (a->name, b->name, a->bytes < b->bytes ? a->bytes : b->bytes);
    order = order ? order : (a->bytes > b->bytes) - (a->bytes < b->bytes);
    return order ? order : (a->item > b->item) - (a->item < b->item);
}

typedef struct {
    const protocol_types_t *table;
    bool is_whole;
    protocol_types_part_fn *each;
    void *user;
    size_t part;          // The one that is being filled.
    dt_buffer_t text;     // Its members so far, each after a comma.
    protocol_type_t open; // The type whose array is not closed yet, or text.
} s_writer_t;

// The first part from this one on that is written.
static size_t s_written_from (const s_writer_t *self, size_t part)
{
    while (!self->is_whole && part < self->table->parts.bytes && !self->table->parts.data[part]) {
        part++;
    }
    return part;
}

// Append an s_sorted_t for each name of each member to write. `names` holds some of their names.
static void s_collect (const s_writer_t *self, dt_buffer_t *out, dt_buffer_t *names)
{
    const protocol_types_t *table = self->table;
    dt_buffer_reserve (names, table->names.bytes + 1); // So the buffer does not move.
    for (size_t i = 0; i < table->count; i++) {
        const protocol_types_item_t *item = &table->items[i];
        if (!(self->is_whole || !table->parts.bytes || table->parts.data[item->part])) {
            continue;
        }
        s_sorted_t next = {item, item->type, protocol_types_name (table, i), item->bytes};
        if (memchr (next.name, '%', next.bytes)) {
            const size_t at = names->bytes;
            protocol_name_unescape (names, next.name, next.bytes);
            next = (s_sorted_t){item, item->type, names->data + at, names->bytes - at};
        }
        dt_buffer_append (out, &next, item->type ? sizeof next : 0);
        next.member = PROTOCOL_TYPE_ORDER;
        dt_buffer_append (out, &next, item->rank ? sizeof next : 0);
        for (next.member = PROTOCOL_TYPE_MARK; protocol_type_mark (next.member) <= item->marks;
             next.member++) {
            dt_buffer_append (out, &next,
                              item->marks & protocol_type_mark (next.member) ? sizeof next : 0);
        }
    }
}

static void s_sort (s_sorted_t *sorted, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        if (s_compare (&sorted[i - 1], &sorted[i]) > 0) {
            qsort (sorted, count, sizeof *sorted, s_compare);
            return;
        }
    }
}

static void s_finish_part (s_writer_t *self)
{
    dt_buffer_printf (&self->text, "%s}", self->open ? "]" : "");
    self->text.data[0] = '{';
    self->each (self->user, self->part, self->text.data, self->text.bytes);
    dt_buffer_clear (&self->text);
    self->open = PROTOCOL_TYPE_TEXT;
    self->part = s_written_from (self, self->part + 1);
}

static void s_write_name (s_writer_t *self, protocol_type_t type, const dt_buffer_t *quoted)
{
    if (type == self->open) {
        dt_buffer_append (&self->text, ",", 1);
    } else {
        dt_buffer_printf (&self->text, "%s,\"%s\":[", self->open ? "]" : "", s_names[type]);
    }
    self->open = type;
    dt_buffer_append (&self->text, quoted->data, quoted->bytes);
}

void protocol_types_write (const protocol_types_t *table, size_t bytes_max, bool is_whole,
                           protocol_types_part_fn *each, void *user)
{
    is_whole |= table->is_spread;
    s_writer_t self = {.table = table, .is_whole = is_whole, .each = each, .user = user};
    dt_buffer_t collected = {0}, names = {0}, quoted = {0};
    dt_buffer_reserve (&collected, table->count * sizeof (s_sorted_t));
    s_collect (&self, &collected, &names);
    s_sorted_t *sorted = (void *) collected.data;
    const size_t count = collected.bytes / sizeof *sorted;
    s_sort (sorted, count);
    bytes_max = bytes_max < PROTOCOL_TYPES_PART_BYTES ? bytes_max : PROTOCOL_TYPES_PART_BYTES;
    self.part = s_written_from (&self, 0);
    if (table->parts.bytes == 1) {
        dt_buffer_append (&self.text, table->others.data, table->others.bytes);
    }
    for (size_t i = 0; i < count; i++) {
        const protocol_types_item_t *item = sorted[i].item;
        dt_buffer_clear (&quoted);
        protocol_types_quote (&quoted, table->names.data + item->at, item->bytes);
        if (self.text.bytes > 0 && self.text.bytes + quoted.bytes + S_FRAME_BYTES > bytes_max) {
            s_finish_part (&self);
        }
        if (sorted[i].member == PROTOCOL_TYPE_LIST) {
            dt_buffer_printf (&self.text, ",\"list\":true");
        } else {
            s_write_name (&self, sorted[i].member, &quoted);
        }
    }
    if (self.text.bytes > 0) {
        s_finish_part (&self);
    }
    // Readers stop at the first part that is missing, so only the last ones can be removed.
    size_t kept = is_whole ? 0 : table->parts.bytes;
    while (kept > 0 && table->parts.data[kept - 1]) {
        kept--;
    }
    for (; self.part < table->parts.bytes; self.part = s_written_from (&self, self.part + 1)) {
        each (user, self.part, "{}", self.part < kept ? 2 : 0);
    }
    dt_buffer_deinit (&collected);
    dt_buffer_deinit (&names);
    dt_buffer_deinit (&quoted);
    dt_buffer_deinit (&self.text);
}

typedef struct {
    s_writer_t writer; // Only its `text` and `open` are used.
    protocol_types_drops_fn *drops;
    void *user;
    bool has_dropped;
} s_cutter_t;

static void s_copy_name (void *user, protocol_type_t member, const void *name, size_t bytes)
{
    s_cutter_t *self = user;
    s_writer_t *writer = &self->writer;
    if (member == PROTOCOL_TYPE_OTHER || member == PROTOCOL_TYPE_LIST) {
        const bool is_list = member == PROTOCOL_TYPE_LIST;
        dt_buffer_printf (&writer->text, "%s,%s", writer->open ? "]" : "",
                          is_list ? "\"list\":true" : "");
        dt_buffer_append (&writer->text, name, is_list ? 0 : bytes);
        writer->open = PROTOCOL_TYPE_TEXT;
    } else if (self->drops (self->user, member, name, bytes)) {
        self->has_dropped = true;
    } else {
        s_write_name (writer, member, &(dt_buffer_t){0});
        protocol_types_quote (&writer->text, name, bytes);
    }
}

bool protocol_types_cut (const void *json, size_t bytes, protocol_types_drops_fn *drops, void *user,
                         dt_buffer_t *out)
{
    dt_assert (out->bytes == 0);
    (void) dt_buffer_reserve (out, bytes);
    s_cutter_t self = {.writer.text = *out, .drops = drops, .user = user};
    const bool is_valid = protocol_types_read (json, bytes, s_copy_name, &self);
    *out = self.writer.text;
    dt_buffer_printf (out, "%s}", self.writer.open ? "]" : out->bytes ? "" : "{");
    out->data[0] = '{';
    return is_valid && self.has_dropped;
}
