#include "transport/protocol/protocol_explain.h"

#include <ctype.h>
#include <string.h>

#include "transport/protocol/protocol_key.h"
#include "transport/protocol/protocol_operation.h"

#define REQUEST_FORM "[ id, operation, group, timeout-ms, body, options ? ]"

enum {
    NESTED_MAX = 3, // an operation in a transaction that is guarded
    TEXT_SHOWN = 40,
};

typedef enum {
    TERM_NUMBER, // not negative
    TERM_SIGNED,
    TERM_BYTES, // str or bin
    TERM_BOOL,
    TERM_ANY,
    TERM_BODY,      // of the operation named before it
    TERM_CONDITION, // of a transaction; of compare_and_set a number
    TERM_EXPECTED,  // bytes if the number before it is 0
    TERM_OPERAND,   // of a condition, whose kind is the number before it
    TERM_AFTER,     // a path; of session_list a session
    TERM_MAP,       // keys are numbers
    TERM_SETTINGS,  // of a group
} s_kind_t;

typedef struct s_term s_term_t;

struct s_term {
    const char *name;
    uint64_t limit;       // of a number; 0: 2^64 - 1
    const s_term_t *keys; // of a map
    uint64_t key;         // its own, in a map
    s_kind_t kind;
    protocol_map_t map; // which map it is
    bool added;         // version 0.1.0 ignored this place: only strict checking looks at its type
};

static const s_term_t s_header_keys[] = {
    {.name = "client-id", .key = PROTOCOL_HEADER_CLIENT_ID},
    {.name = "session-id", .key = PROTOCOL_HEADER_SESSION_ID},
    {.name = "session-ack", .key = PROTOCOL_HEADER_SESSION_ACK},
    {.name = NULL},
};

static const s_term_t s_header = {
    .name = "header", .kind = TERM_MAP, .keys = s_header_keys, .map = PROTOCOL_MAP_HEADER};

static const s_term_t s_option_keys[] = {
    {.name = "session-seq", .key = PROTOCOL_OPTION_SESSION_SEQ},
    {.name = "session-id", .key = PROTOCOL_OPTION_SESSION_ID},
    {.name = "session-ack", .key = PROTOCOL_OPTION_SESSION_ACK},
    {.name = "min-index", .key = PROTOCOL_OPTION_MIN_INDEX},
    {.name = "read-mode", .key = PROTOCOL_OPTION_READ_MODE, .limit = PROTOCOL_READ_STALE},
    {.name = "want-digest", .key = PROTOCOL_OPTION_WANT_DIGEST, .kind = TERM_BOOL},
    {.name = "trace", .key = PROTOCOL_OPTION_TRACE, .kind = TERM_BYTES},
    {.name = "max-age-ms", .key = PROTOCOL_OPTION_MAX_AGE_MS, .limit = UINT32_MAX},
    {.name = "want-stages", .key = PROTOCOL_OPTION_WANT_STAGES, .kind = TERM_BOOL, .added = true},
    {.name = "want-changed", .key = PROTOCOL_OPTION_WANT_CHANGED, .added = true},
    {.name = "sessions-here",
     .key = PROTOCOL_OPTION_SESSIONS_HERE,
     .kind = TERM_BOOL,
     .added = true},
    {.name = NULL},
};

static const s_term_t s_watch_keys[] = {
    {.name = "depth", .key = 1, .limit = 2},
    {.name = "mode", .key = 2, .limit = 1},
    {.name = "after-index", .key = 3},
    {.name = "initial", .key = 4, .kind = TERM_BOOL},
    {.name = "filters", .key = 5, .limit = 15},
    {.name = "overflow", .key = 6, .limit = 1},
    {.name = NULL},
};

// What stands in the forms. Other words are numbers.
static const s_term_t s_terms[] = {
    {.name = "operation", .limit = UINT32_MAX},
    {.name = "group", .limit = UINT32_MAX},
    {.name = "timeout-ms", .limit = UINT32_MAX},
    {.name = "body", .kind = TERM_BODY},
    {.name = "options", .kind = TERM_MAP, .keys = s_option_keys, .map = PROTOCOL_MAP_OPTIONS},
    {.name = "watch-options",
     .kind = TERM_MAP,
     .keys = s_watch_keys,
     .map = PROTOCOL_MAP_WATCH_OPTIONS},
    {.name = "condition", .kind = TERM_CONDITION},
    {.name = "delta", .kind = TERM_SIGNED},
    {.name = "path", .kind = TERM_BYTES},
    {.name = "value", .kind = TERM_BYTES},
    {.name = "from", .kind = TERM_BYTES},
    {.name = "to", .kind = TERM_BYTES},
    {.name = "bytes", .kind = TERM_BYTES},
    {.name = "name", .kind = TERM_BYTES},
    {.name = "reason", .kind = TERM_BYTES},
    {.name = "producer-name", .kind = TERM_BYTES},
    {.name = "cron", .kind = TERM_BYTES},
    {.name = "zone", .kind = TERM_BYTES},
    {.name = "checkpoint", .kind = TERM_BYTES},
    {.name = "digest", .kind = TERM_BYTES},
    {.name = "source-path", .kind = TERM_BYTES},
    {.name = "text", .kind = TERM_BYTES},
    {.name = "keep", .limit = 1},
    {.name = "peer", .kind = TERM_BYTES},
    {.name = "service", .kind = TERM_BYTES},
    {.name = "client-name", .kind = TERM_BYTES},
    {.name = "lock-path", .kind = TERM_BYTES},
    {.name = "flags", .limit = 2 * PROTOCOL_FLAG_REVERSE - 1},
    {.name = "expected", .kind = TERM_EXPECTED},
    {.name = "operand", .kind = TERM_OPERAND},
    {.name = "after", .kind = TERM_AFTER},
    {.name = "settings", .kind = TERM_SETTINGS},
    {.name = "succeeds", .added = true},
    {.name = "term", .added = true},
    {.name = "remove-flags", .limit = 1, .added = true},
    {.name = "config-index", .added = true},
    {.name = "piece-bytes", .added = true},
    {.name = "list-flags", .limit = 7, .added = true},
    {.name = "latencies", .limit = 1, .added = true},
    {.name = "shared", .kind = TERM_BOOL, .added = true},
    {.name = "across", .kind = TERM_BOOL, .added = true},
    {.name = "wanted", .kind = TERM_ANY},
    {.name = "goal", .kind = TERM_ANY},
    {.name = "message", .kind = TERM_ANY},
    {.name = "field", .kind = TERM_ANY},
    {.name = "item", .kind = TERM_ANY},
    {.name = "retention", .kind = TERM_ANY},
    {.name = "until-consumed", .limit = 1},
    {.name = "refuse-when-full", .limit = 1},
    {.name = "dry-run", .limit = 1},
    {.name = NULL},
};

typedef struct {
    dt_buffer_t *out;
    msgpack_cursor_t cursor;
    uint32_t operation;  // whose body is read; 0: the request itself
    uint64_t last;       // number that was read last
    unsigned nested;     // bodies inside each other
    unsigned depth;      // transactions inside each other, below the outermost
    bool strict;         // unknown elements and keys are wrong
    uint32_t *elements;  // Counts the elements read, up to PROTOCOL_EXPLAINED_MAX. May be NULL.
    bool has_given_up;   // That limit was reached.
    bool is_well_formed; // The refusal has another cause than the form, so that is not shown.
} s_reader_t;

// Refusals ----------------------------------------------------------------------------------------

static const char *s_what (const msgpack_cursor_t *cursor)
{
    switch (msgpack_cursor_kind (cursor)) {
    case MSGPACK_KIND_NIL:
        return "nil";
    case MSGPACK_KIND_BOOL:
        return "true or false";
    case MSGPACK_KIND_UINT:
        return "a number";
    case MSGPACK_KIND_NEGATIVE:
        return "negative";
    case MSGPACK_KIND_FLOAT:
        return "a float";
    case MSGPACK_KIND_BYTES:
        return "text or bytes";
    case MSGPACK_KIND_ARRAY:
        return "an array";
    case MSGPACK_KIND_MAP:
        return "a map";
    default:
        return "of an unsupported type";
    }
}

// The length of a word of a form.
static int s_word (const char *form)
{
    return (int) strcspn (form, " ,]");
}

// word NULL: an array that has no name.
static bool s_not (s_reader_t *self, const char *word, const char *wanted)
{
    const char *what = s_what (&self->cursor);
    if (word) {
        dt_buffer_printf (self->out, "`%.*s` is %s, but must be %s", s_word (word), word, what,
                          wanted);
    } else {
        dt_buffer_printf (self->out, "an element is %s, but must be %s", what, wanted);
    }
    return false;
}

// Elements ----------------------------------------------------------------------------------------

static bool s_array (s_reader_t *self, const char *name, const char *form);

static const s_term_t *s_term (const char *word)
{
    const s_term_t *term = s_terms;
    size_t bytes = (size_t) s_word (word);
    while (term->name &&
           (*term->name != *word || strncmp (term->name, word, bytes) != 0 || term->name[bytes])) {
        term++;
    }
    return term;
}

static bool s_number (s_reader_t *self, const char *word, const s_term_t *term)
{
    msgpack_kind_t kind = msgpack_cursor_kind (&self->cursor);
    if (kind == MSGPACK_KIND_NEGATIVE && term->kind == TERM_SIGNED) {
        msgpack_cursor_skip (&self->cursor, 0);
        return true;
    }
    if (kind != MSGPACK_KIND_UINT) {
        return s_not (self, word, "a whole number");
    }
    uint64_t number = msgpack_cursor_uint (&self->cursor);
    uint64_t limit = term->limit;
    const protocol_row_t *row = protocol_row (self->operation);
    if (limit && row && strcmp (term->name, "flags") == 0) {
        limit |= row->more_flags & (number | PROTOCOL_FLAG_TAKE_OVER);
    }
    if (limit && number > limit) {
        dt_buffer_printf (self->out, "`%.*s` is %llu, but must be at most %llu", s_word (word),
                          word, (unsigned long long) number, (unsigned long long) limit);
        return false;
    }
    self->last = number;
    return true;
}

static bool s_value (s_reader_t *self, const char *word, const s_term_t *term);

// A key that is no number, or comes twice.
static bool s_bad_key (s_reader_t *self, const char *word, const msgpack_cursor_t *at)
{
    msgpack_cursor_t cursor = *at;
    dt_buffer_printf (self->out, "`%.*s`: ", s_word (word), word);
    if (self->cursor.rc != 0) {
        dt_buffer_printf (self->out, "a map key appears twice");
        return false;
    }
    if (msgpack_cursor_kind (&cursor) == MSGPACK_KIND_BYTES) {
        msgpack_slice_t text = msgpack_cursor_bytes (&cursor);
        dt_buffer_printf (self->out, "a map key is the text '");
        for (size_t i = 0; i < text.bytes && i < TEXT_SHOWN; i++) {
            dt_buffer_printf (self->out, "%c", isprint (text.data[i]) ? text.data[i] : '?');
        }
        dt_buffer_printf (self->out, "'");
    } else {
        dt_buffer_printf (self->out, "a map key is %s", s_what (&cursor));
    }
    dt_buffer_printf (
        self->out,
        "; map keys are numbers, but you may also send a key as a string of digits or as its name");
    return false;
}

static bool s_map (s_reader_t *self, const char *word, const s_term_t *map)
{
    msgpack_cursor_t *cursor = &self->cursor;
    if (msgpack_cursor_kind (cursor) != MSGPACK_KIND_MAP) {
        return s_not (self, word, "a map whose keys are numbers");
    }
    uint64_t seen = 0;
    for (uint32_t pairs = msgpack_cursor_map (cursor); pairs > 0; pairs--) {
        const msgpack_cursor_t at = *cursor;
        uint64_t key = protocol_key_read (cursor, map->map, &seen);
        if ((key == MSGPACK_KEY_NO_NUMBER && self->strict) || cursor->rc != 0) {
            return s_bad_key (self, word, &at);
        }
        const s_term_t *term = map->keys;
        while (term->name && term->key != key) {
            term++;
        }
        if (!term->name) {
            msgpack_cursor_skip (cursor, MSGPACK_DEPTH_MAX);
        } else if (!s_value (self, term->name, term)) {
            return false;
        }
    }
    return true;
}

static bool s_bytes (s_reader_t *self, const char *word)
{
    if (msgpack_cursor_kind (&self->cursor) != MSGPACK_KIND_BYTES) {
        return s_not (self, word, "text or bytes");
    }
    msgpack_cursor_bytes (&self->cursor);
    return true;
}

static bool s_bool (s_reader_t *self, const char *word)
{
    if (msgpack_cursor_kind (&self->cursor) != MSGPACK_KIND_BOOL) {
        return s_not (self, word, "true or false");
    }
    msgpack_cursor_bool (&self->cursor);
    return true;
}

// A transaction in another one is packed into bytes.
static bool s_inner_transaction (s_reader_t *self, const char *word, const char *form)
{
    if (msgpack_cursor_kind (&self->cursor) != MSGPACK_KIND_BYTES) {
        return s_not (self, word, "text or bytes");
    }
    if (self->depth == PROTOCOL_TRANSACTION_NESTED_MAX) {
        dt_buffer_printf (self->out, PROTOCOL_TRANSACTION_TOO_DEEP);
        self->is_well_formed = true;
        return false;
    }
    const msgpack_slice_t packed = msgpack_cursor_bytes (&self->cursor);
    const msgpack_cursor_t rest = self->cursor;
    msgpack_cursor_init (&self->cursor, packed.data, packed.bytes);
    self->depth++;
    const bool good = s_array (self, word, form);
    self->depth--;
    self->cursor = rest;
    return good;
}

// What the operation before it takes. A request's own body is looked at by protocol_explain_body.
static bool s_body (s_reader_t *self, const char *word)
{
    const protocol_row_t *row =
        self->operation && self->last <= UINT32_MAX ? protocol_row ((uint32_t) self->last) : NULL;
    const char *form = row ? strchr (row->form, '[') : NULL;
    msgpack_kind_t kind = msgpack_cursor_kind (&self->cursor);
    if (self->operation == PROTOCOL_TRANSACTION && self->last == PROTOCOL_TRANSACTION) {
        return s_inner_transaction (self, word, form);
    }
    if (self->operation == PROTOCOL_TRANSACTION && row && self->last != PROTOCOL_PATCH &&
        !protocol_may_be_inside (self->last, PROTOCOL_INSIDE_TRANSACTION)) {
        dt_buffer_printf (self->out, "%s cannot be part of a transaction", row->name);
        self->is_well_formed = true;
        return false;
    }
    if (kind != MSGPACK_KIND_ARRAY && kind != MSGPACK_KIND_NIL) {
        return s_not (self, word, "an array");
    }
    if (!form || self->nested == NESTED_MAX || kind == MSGPACK_KIND_NIL) {
        msgpack_cursor_skip (&self->cursor, MSGPACK_DEPTH_MAX);
        return true;
    }
    uint32_t outer = self->operation;
    self->operation = (uint32_t) self->last;
    self->nested++;
    bool good = s_array (self, row->name, form);
    self->nested--;
    self->operation = outer;
    return good;
}

static bool s_operand (s_reader_t *self, const char *word, const s_term_t *term)
{
    enum { EXISTS, ABSENT, VALUE = 4, COMPARE = 8, ALL_COMPARE };
    if (self->last == EXISTS || self->last == ABSENT) {
        if (msgpack_cursor_take_unknown (&self->cursor, MSGPACK_DEPTH_MAX) && self->strict) {
            dt_buffer_printf (self->out,
                              "a condition of kind 0 (exists) or 1 (absent) takes no `operand`");
            return false;
        }
        return true;
    }
    if (self->last == COMPARE) {
        return s_array (self, word, "[ what, relation, wanted ]");
    }
    if (self->last == ALL_COMPARE) {
        return s_array (self, word, "[ what, relation, wanted, from or nil, to or nil ]");
    }
    return self->last == VALUE ? s_bytes (self, word) : s_number (self, word, term);
}

static bool s_value (s_reader_t *self, const char *word, const s_term_t *term)
{
    if (term->added && !self->strict) {
        msgpack_cursor_skip (&self->cursor, MSGPACK_DEPTH_MAX);
        return true;
    }
    switch (term->kind) {
    case TERM_BYTES:
        return s_bytes (self, word);
    case TERM_BOOL:
        return s_bool (self, word);
    case TERM_MAP:
        return s_map (self, word, term);
    case TERM_BODY:
        return s_body (self, word);
    case TERM_CONDITION:
        return self->operation == PROTOCOL_TRANSACTION
                   ? s_array (self, word, "[ kind, path, operand ? ]")
                   : s_number (self, word, term);
    case TERM_EXPECTED:
        return self->last == 0 ? s_bytes (self, word) : s_number (self, word, term);
    case TERM_OPERAND:
        return s_operand (self, word, term);
    case TERM_AFTER:
        return self->operation == PROTOCOL_SESSION_LIST || self->operation == PROTOCOL_GROUP_USAGE
                   ? s_number (self, word, term)
                   : s_bytes (self, word);
    case TERM_SETTINGS:
        if (self->strict) {
            return s_array (self, word, "[ [ name, number or nil ] ... ]");
        }
        // fallthrough
    case TERM_ANY:
        msgpack_cursor_skip (&self->cursor, MSGPACK_DEPTH_MAX);
        return true;
    default:
        return s_number (self, word, term);
    }
}

// Arrays ------------------------------------------------------------------------------------------

// An element of a form: a word or an array, and what stands behind it.
typedef struct {
    const char *form;
    bool optional; // " ?"
    bool repeats;  // " ..."
    bool nil;      // " or nil"
} s_element_t;

// Step over the next element of a form, which stands at *place.
static s_element_t s_next (const char **place)
{
    s_element_t element = {.form = *place};
    const char *end = *place;
    int open = 0;
    do {
        open += (*end == '[') - (*end == ']');
        end += *end == '[' || *end == ']' || open > 0 ? 1 : s_word (end);
    } while (open > 0);
    element.nil = strncmp (end, " or nil", 7) == 0;
    end += element.nil ? 7 : 0;
    element.optional = strncmp (end, " ?", 2) == 0;
    element.repeats = strncmp (end, " ...", 4) == 0;
    end += element.optional ? 2 : element.repeats ? 4 : 0;
    *place = end + strspn (end, " ,");
    return element;
}

static bool s_element (s_reader_t *self, const s_element_t *element)
{
    if (self->elements) {
        self->has_given_up = *self->elements == PROTOCOL_EXPLAINED_MAX;
        if (self->has_given_up) {
            return false;
        }
        ++*self->elements;
    }
    if ((element->optional || element->nil) && msgpack_cursor_take_nil (&self->cursor)) {
        return true;
    }
    if (!self->strict && strncmp (element->form, "[ ]", 3) == 0) { // a place that is not used
        msgpack_cursor_skip (&self->cursor, MSGPACK_DEPTH_MAX);
        return true;
    }
    return *element->form == '[' ? s_array (self, NULL, element->form)
                                 : s_value (self, element->form, s_term (element->form));
}

static bool s_array (s_reader_t *self, const char *name, const char *form)
{
    if (msgpack_cursor_kind (&self->cursor) != MSGPACK_KIND_ARRAY) {
        return s_not (self, name, "an array");
    }
    uint32_t left = msgpack_cursor_array (&self->cursor);
    form += 2; // "[ "
    // Elements after the options of a request are ignored even with strict checking.
    bool any = !self->strict || *form == ']' || self->operation == 0;
    while (*form != ']') {
        s_element_t element = s_next (&form);
        if (left == 0 && !element.optional && !element.repeats) {
            dt_buffer_printf (self->out, "`%.*s` is missing", s_word (element.form), element.form);
            return false;
        }
        for (; left > 0; left--) {
            if (!s_element (self, &element)) {
                return false;
            }
            if (!element.repeats) {
                left--;
                break;
            }
        }
    }
    for (; left > 0; left--) {
        if (msgpack_cursor_take_unknown (&self->cursor, MSGPACK_DEPTH_MAX) && !any) {
            dt_buffer_printf (self->out, "there are more elements than this node expects");
            return false;
        }
    }
    return true;
}

// Bodies and requests -----------------------------------------------------------------------------

// End the text with a 0 that does not count.
static void s_end (dt_buffer_t *out)
{
    *dt_buffer_reserve (out, 1) = 0;
}

// The body of an operation that has no arguments.
static bool s_nothing (s_reader_t *self)
{
    for (uint32_t left = msgpack_cursor_array (&self->cursor); left > 0; left--) {
        if (msgpack_cursor_take_unknown (&self->cursor, MSGPACK_DEPTH_MAX) && self->strict) {
            dt_buffer_printf (self->out, "this operation takes no arguments");
            return false;
        }
    }
    return true;
}

static bool s_explain (s_reader_t self, msgpack_slice_t body)
{
    static const uint8_t nothing[] = {0x90};
    const protocol_row_t *row = protocol_row (self.operation);
    if (!row) {
        return false;
    }
    self.nested = 1;
    msgpack_cursor_init (&self.cursor, body.data, body.bytes);
    if (msgpack_cursor_kind (&self.cursor) == MSGPACK_KIND_NIL) {
        msgpack_cursor_init (&self.cursor, nothing, sizeof nothing);
    }
    const char *form = strchr (row->form, '[');
    if ((form ? s_array (&self, "body", form) : s_nothing (&self)) || self.has_given_up) {
        return false;
    }
    if (!self.is_well_formed) {
        dt_buffer_printf (self.out, "; %s", row->form);
    }
    s_end (self.out);
    return true;
}

bool protocol_explain_body (dt_buffer_t *out, uint32_t operation, msgpack_slice_t body, bool strict)
{
    return s_explain ((s_reader_t){.out = out, .operation = operation, .strict = strict}, body);
}

bool protocol_explain_refusal (dt_buffer_t *out, const protocol_request_t *request, bool strict,
                               uint32_t *elements)
{
    return s_explain (
        (s_reader_t){
            .out = out, .operation = request->operation, .strict = strict, .elements = elements},
        request->body);
}

void protocol_explain_request (dt_buffer_t *out, const protocol_frame_t *frame)
{
    s_reader_t self = {.out = out, .strict = frame->strict};
    msgpack_cursor_init (&self.cursor, frame->refused.data, frame->refused.bytes);
    msgpack_cursor_t whole = self.cursor;
    msgpack_cursor_skip (&whole, MSGPACK_REQUEST_DEPTH_MAX);
    if (frame->refused.bytes == 0) {
        dt_buffer_printf (out, "there is no request in the message");
    } else if (whole.rc != 0) {
        dt_buffer_printf (out,
                          "a request is truncated, is nested more than %d deep, or contains an "
                          "unsupported msgpack type (ext)",
                          MSGPACK_REQUEST_DEPTH_MAX);
    } else if (frame->header_refused ? s_map (&self, "header", &s_header)
                                     : s_array (&self, "request", REQUEST_FORM)) {
        dt_buffer_printf (
            out,
            "session-seq needs a session-id: without it, a retry would apply this write again");
    }
    dt_buffer_printf (out, "; a request has the form " REQUEST_FORM "%s",
                      frame->failed ? "; the rest of the message was dropped" : "");
    s_end (out);
}
