#include "raft/session/dtkv_access_text.h"

#include <string.h>

#include "base/dt_calendar.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/security/curve_key.h"

enum {
    KEY_BYTES = 32,
    LIST = PROTOCOL_RIGHT_LIST,
    READ = PROTOCOL_RIGHT_READ | LIST,
    WATCH = PROTOCOL_RIGHT_WATCH | READ,
    ALL = WATCH | PROTOCOL_RIGHT_WRITE | PROTOCOL_RIGHT_LOCK,
    ADMIN = PROTOCOL_RIGHT_ADMIN | PROTOCOL_RIGHT_OPERATE | ALL,
};

typedef struct {
    const char *name;
    uint32_t rights;
} s_verb_t;

static const s_verb_t s_verbs[] = {
    {"list", LIST},
    {"read", READ},
    {"watch", WATCH},
    {"write", PROTOCOL_RIGHT_WRITE},
    {"lock", PROTOCOL_RIGHT_LOCK},
    {"operate", PROTOCOL_RIGHT_OPERATE},
    {"admin", ADMIN},
    {"all", ALL},
    {"publish", PROTOCOL_RIGHT_PUBLISH},
    {"create", PROTOCOL_RIGHT_CREATE},
};

enum { VERBS = sizeof s_verbs / sizeof s_verbs[0] };

static bool s_is (msgpack_slice_t word, const char *text)
{
    return word.bytes == strlen (text) && memcmp (word.data, text, word.bytes) == 0;
}

// Cut off what stands before a byte, and the byte.
static msgpack_slice_t s_cut (msgpack_slice_t *from, uint8_t byte)
{
    const uint8_t *end = from->bytes ? memchr (from->data, byte, from->bytes) : NULL;
    const msgpack_slice_t cut = {from->data, end ? (size_t) (end - from->data) : from->bytes};
    size_t taken = cut.bytes + (end ? 1 : 0);
    from->data = from->data ? from->data + taken : NULL;
    from->bytes -= taken;
    return cut;
}

static int s_digit (uint8_t byte)
{
    if (byte >= '0' && byte <= '9') {
        return byte - '0';
    }
    return byte >= 'a' && byte <= 'f' ? byte - 'a' + 10 : -1;
}

static const char *s_read_key (msgpack_slice_t rest, dtkv_access_line_t *line)
{
    static const char *const why = "a client key must be 64 lower-case hex digits";
    uint8_t *key = line->key;
    if (rest.bytes != 2 * KEY_BYTES) {
        return why;
    }
    for (size_t i = 0; i < rest.bytes; i++) {
        int digit = s_digit (rest.data[i]);
        if (digit < 0) {
            return why;
        }
        key[i / 2] = (uint8_t) (key[i / 2] << 4 | digit);
    }
    line->kind = DTKV_ACCESS_KEY;
    line->number = curve_key_number (key);
    return line->number > 1 ? NULL
                            : "this client key cannot be used because it begins with too many "
                              "zeros; create another key";
}

static const char *s_read_role (msgpack_slice_t rest, dtkv_access_line_t *line)
{
    line->kind = DTKV_ACCESS_ROLE;
    line->text = rest;
    bool name = rest.bytes > 0 && !memchr (rest.data, '.', rest.bytes);
    return name ? NULL : "a role name must not be empty or contain a dot";
}

// 0 if the word is not a verb.
static uint32_t s_rights (msgpack_slice_t word)
{
    for (int i = 0; i < VERBS; i++) {
        if (s_is (word, s_verbs[i].name)) {
            return s_verbs[i].rights;
        }
    }
    return 0;
}

static const char *s_read_grant (msgpack_slice_t verb, msgpack_slice_t rest,
                                 const dtkv_limits_t *limits, dtkv_access_line_t *line)
{
    line->kind = DTKV_ACCESS_GRANT;
    line->rights = s_rights (verb);
    if (line->rights == 0) {
        return "a line must begin with list, read, watch, write, lock, all, publish, create, admin "
               "or operate; a principal's line may also begin with role or key";
    }
    if (line->rights & limits->unknown_rights) {
        return "the permissions publish and create need feature level 11; upgrade all nodes, and "
               "then run dtctl level raise";
    }
    if (line->rights == PROTOCOL_RIGHT_OPERATE) {
        return rest.bytes ? "the operate permission applies to nodes and groups and takes no path"
                          : NULL;
    }
    if (s_is (rest, ".")) {
        return NULL;
    }
    // Left out by mistake it must not mean everything.
    dtkv_path_t path;
    if (rest.bytes == 0 || dtkv_path_parse (&path, rest.data, rest.bytes, limits) != 0) {
        return "a permission must be followed by a path, or by a dot (.) for all paths";
    }
    line->rights &= ~(uint32_t) PROTOCOL_RIGHT_OPERATE;
    line->text = rest;
    return NULL;
}

static const char *s_read_number (msgpack_slice_t rest, dtkv_access_line_t *line)
{
    line->kind = DTKV_ACCESS_NUMBER;
    for (size_t i = 0; i < rest.bytes; i++) {
        if (rest.data[i] < '0' || rest.data[i] > '9') {
            return "a number must contain only digits";
        }
        line->number = line->number * 10 + (uint64_t) (rest.data[i] - '0');
    }
    return NULL;
}

static const char *s_read_since (msgpack_slice_t rest, const dtkv_limits_t *limits,
                                 dtkv_access_line_t *line)
{
    const msgpack_slice_t time = s_cut (&rest, ' ');
    line->is_since = true;
    line->kind = DTKV_ACCESS_ALL;
    if (!s_is (time, "0") && (time.bytes != DT_CALENDAR_BYTES ||
                              !dt_calendar_read ((const char *) time.data, &line->since_ms))) {
        return "since must be followed by 0, which gives the whole past; the node writes the times";
    }
    if (rest.bytes == 0) {
        return NULL;
    }
    const msgpack_slice_t word = s_cut (&rest, ' ');
    return s_is (word, "role") ? s_read_role (rest, line) : s_read_grant (word, rest, limits, line);
}

msgpack_slice_t dtkv_access_text_head (msgpack_slice_t value)
{
    static const char mark[] = "\nsince ";
    if (value.bytes < strlen (mark + 1)) {
        return value;
    }
    if (memcmp (value.data, mark + 1, strlen (mark + 1)) == 0) {
        return (msgpack_slice_t){value.data, 0};
    }
    const uint8_t *found = memmem (value.data, value.bytes, mark, strlen (mark));
    return (msgpack_slice_t){value.data, found ? (size_t) (found + 1 - value.data) : value.bytes};
}

bool dtkv_access_text_next (dtkv_access_text_t *self, const dtkv_limits_t *limits,
                            dtkv_access_line_t *line)
{
    msgpack_slice_t rest = {0};
    while (self->left.bytes > 0 && rest.bytes == 0) {
        rest = s_cut (&self->left, '\n');
        self->line++;
    }
    if (rest.bytes == 0 || self->why) {
        return false;
    }
    *line = (dtkv_access_line_t){0};
    const msgpack_slice_t word = s_cut (&rest, ' ');
    if (!self->of_role && s_is (word, "key")) {
        self->why = s_read_key (rest, line);
    } else if (self->of_copy && s_is (word, "number")) {
        self->why = s_read_number (rest, line);
    } else if (!self->of_role && s_is (word, "role")) {
        self->why = s_read_role (rest, line);
    } else if (s_is (word, "since")) {
        self->why = self->has_since ? s_read_since (rest, limits, line)
                                    : "below feature level 14, every permission shows the past";
    } else {
        self->why = s_read_grant (word, rest, limits, line);
    }
    return !self->why;
}

static bool s_mentions (msgpack_slice_t value, const char *word)
{
    return value.bytes > 0 && memmem (value.data, value.bytes, word, strlen (word)) != NULL;
}

void dtkv_access_text_order (msgpack_slice_t value, dt_buffer_t *out)
{
    if (!s_mentions (value, "publish") && !s_mentions (value, "create")) {
        dt_buffer_append (out, value.data, value.bytes);
        return;
    }
    const msgpack_slice_t head = dtkv_access_text_head (value);
    const size_t end = out->bytes + head.bytes;
    for (int narrow = 0; narrow < 2; narrow++) {
        for (msgpack_slice_t left = head; left.bytes > 0;) {
            const msgpack_slice_t line = s_cut (&left, '\n');
            msgpack_slice_t rest = line;
            if (((s_rights (s_cut (&rest, ' ')) & PROTOCOL_RIGHTS_NARROW) != 0) == narrow) {
                dt_buffer_append (out, line.data, line.bytes);
                dt_buffer_append (out, "\n", out->bytes < end);
            }
        }
    }
    dt_buffer_append (out, value.data + head.bytes, value.bytes - head.bytes);
}

const char *dtkv_access_verb (uint32_t right)
{
    for (int i = 0; i < VERBS; i++) {
        if (s_verbs[i].rights & right) {
            return s_verbs[i].name;
        }
    }
    return "do that to";
}
