// The words of rules that need code: paths, names, values, and the parts of the recalled fact.
//
// Paths come from a few directories and names, so that features meet at them. Now and then a path, a
// name or a value has any length, or a length at its limit or just beyond it.

#include <stdio.h>

#include "raft/session/dtkv_access.h"
#include "tests/sim/sim_generator_internal.h"
#include "transport/protocol/protocol_index.h"

#define PICK(self, array) ((array)[sim_generator_below (self, sizeof (array) / sizeof *(array))])

enum { NAME_BYTES_MAX = 255, SHORT_PATH_BYTES_MAX = 1024, NOTE_BYTES_MAX = 1024 };

static const char *const s_keys[] = {
    "hostname", "host", "port", "password", "connection_timeout_ms", "url", "x", "%types"};
static const char *const s_topics[] = {"events", "payments-received", "0"};
static const char *const s_locks[] = {"leader", "schema-migration", "nightly-report"};
static const char *const s_subdirectories[] = {"primary", "replicas", "eu-central-1"};

void sim_generator_draw_directories (sim_generator_t *self)
{
    static const char *const all[] = {
        "shop",
        "shop.database",
        "shop.database.primary",
        "shop.database.primary",
        "shop.orders",
        "teams.red",
        "teams.red.services.checkout-frontend.production",
    };
    self->directories_count = 1 + (uint32_t) sim_generator_below (self, SIM_DIRECTORIES_MAX);
    for (uint32_t i = 0; i < self->directories_count; i++) {
        self->directories[i] = PICK (self, all);
    }
}

static void s_fill (dt_buffer_t *out, const char *pattern, size_t bytes)
{
    const size_t period = strlen (pattern);
    for (; bytes > period; bytes -= period) {
        dt_buffer_append (out, pattern, period);
    }
    dt_buffer_append (out, pattern, bytes);
}

static size_t s_around (sim_generator_t *self, size_t limit)
{
    static const int steps[] = {-1, 0, 0, 0, 1};
    return (size_t) ((int64_t) limit + PICK (self, steps));
}

// --- paths ---------------------------------------------------------------------------------------

static const char *s_directory (sim_generator_t *self)
{
    if (self->focus && sim_generator_below (self, 8) > 0) {
        return self->focus;
    }
    const sim_fact_t *known = sim_generator_recall (self, (sim_word_t){"directory", 9}, false);
    const char *path = known && sim_generator_below (self, 4) == 0
                           ? known->path
                           : self->directories[sim_generator_below (self, self->directories_count)];
    self->focus = self->focus ? self->focus : path;
    return path;
}

static const char *s_below (sim_generator_t *self, const char *directory, const char *name)
{
    const dtkv_limits_t *limits = &self->options.limits;
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, "%s.", directory);
    if (sim_generator_is_extreme (self) && sim_generator_below (self, 3) == 0) {
        size_t depth = 1;
        for (size_t i = 0; i < path.bytes; i++) {
            depth += path.data[i] == '.';
        }
        const size_t wanted = s_around (self, limits->depth_max);
        s_fill (&path, "d.", wanted > depth ? 2 * (wanted - depth) : 0);
        dt_buffer_append (&path, "e", 1);
    } else if (sim_generator_is_extreme (self)) {
        const size_t limits_bytes[] = {limits->key_bytes_max, SHORT_PATH_BYTES_MAX, NAME_BYTES_MAX};
        const size_t wanted = s_around (self, PICK (self, limits_bytes));
        s_fill (&path, name, wanted > path.bytes ? wanted - path.bytes : 1);
    } else if (sim_generator_below (self, 10) == 0) {
        s_fill (&path, name, 1 + sim_generator_below (self, 70));
    } else {
        const char *others[] = {PICK (self, s_keys), PICK (self, s_topics), "leader", "primary"};
        dt_buffer_printf (&path, "%s", sim_generator_below (self, 25) ? name : PICK (self, others));
    }
    const char *text =
        sim_generator_text (self, "%.*s", (int) path.bytes, (const char *) path.data);
    dt_buffer_deinit (&path);
    return text;
}

static const char *s_new_name (sim_generator_t *self)
{
    const char *name = PICK (self, s_keys);
    return sim_generator_text (self, "%s-%u", name, (unsigned) sim_generator_below (self, 1000));
}

static const char *s_parent (sim_generator_t *self, const char *path)
{
    const char *dot = strrchr (path, '.');
    return dot ? sim_generator_text (self, "%.*s", (int) (dot - path), path) : path;
}

static const char *s_quota_key (sim_generator_t *self, const char *path)
{
    char *key = (char *) sim_generator_text (self, "@quota.%s", path);
    for (char *dot = strchr (key + strlen ("@quota."), '.'); dot; dot = strchr (dot, '.')) {
        *dot = '/';
    }
    return key;
}

// NULL if the word does not stand for a path.
static const char *s_path (sim_generator_t *self, sim_word_t word)
{
    const char *known = self->request->about.path;
    if (sim_word_is (word, "$")) {
        self->focus = self->focus ? self->focus : s_parent (self, known);
        return known;
    }
    static const char *const queues[] = {"workers", "invoice-mailers"};
    // clang-format off
    return sim_word_is (word, "key")           ? s_below (self, s_directory (self), PICK (self, s_keys))
         : sim_word_is (word, "new-key")       ? s_below (self, s_directory (self), s_new_name (self))
         : sim_word_is (word, "types-key")     ? s_below (self, s_directory (self), "%types")
         : sim_word_is (word, "directory")     ? s_directory (self)
         : sim_word_is (word, "new-directory") ? s_below (self, s_directory (self), PICK (self, s_subdirectories))
         : sim_word_is (word, "topic")         ? s_below (self, s_directory (self), PICK (self, s_topics))
         : sim_word_is (word, "lock")          ? s_below (self, s_directory (self), PICK (self, s_locks))
         : sim_word_is (word, "counter")       ? s_below (self, s_directory (self), "visits")
         : sim_word_is (word, "$child")        ? s_below (self, known, PICK (self, s_keys))
         : sim_word_is (word, "$consumer")     ? s_below (self, known, "search-indexer")
         : sim_word_is (word, "$queue")        ? s_below (self, known, PICK (self, queues))
         : sim_word_is (word, "$parent")       ? s_parent (self, known)
         : sim_word_is (word, "$quota")        ? s_quota_key (self, known)
         : NULL;
    // clang-format on
}

static void s_write_path (sim_generator_t *self, const char *path)
{
    sim_request_t *request = self->request;
    request->first_path = request->first_path ? request->first_path : path;
    request->about.path = path;
    msgpack_write_text (&request->body, path);
}

// --- texts ---------------------------------------------------------------------------------------

static void s_write_filled (sim_generator_t *self, const char *pattern, size_t bytes)
{
    dt_buffer_t *body = &self->request->body;
    uint8_t *header = dt_buffer_reserve (body, MSGPACK_HEADER_BYTES_MAX);
    body->bytes += (size_t) (msgpack_put_bin (header, bytes) - header);
    s_fill (body, pattern, bytes);
}

static void s_write_value (sim_generator_t *self)
{
    static const char *const usual[] = {"", "1", "5432", "true", "db1.eu-central-1.example.com"};
    if (sim_generator_below (self, 2) == 0) {
        msgpack_write_text (&self->request->body, PICK (self, usual));
        return;
    }
    // A request with many values at the limit would not fit into a frame.
    const size_t limit = self->options.limits.value_bytes_max;
    const bool is_large = self->request->body.bytes < limit && sim_generator_is_extreme (self);
    const bool is_small = self->request->body.bytes > limit || sim_generator_below (self, 8) > 0;
    char pattern[64];
    snprintf (pattern, sizeof pattern, "{\"order\": %u, \"state\": \"paid\"}\n",
              (unsigned) sim_generator_below (self, 1000000));
    s_write_filled (self, pattern,
                    is_large ? s_around (self, limit)
                             : sim_generator_below (self, is_small       ? 200
                                                          : limit < 5000 ? limit
                                                                         : 5000));
}

static void s_write_name (sim_generator_t *self)
{
    static const char *const usual[] = {"customer-1047", "reminder", "billing-export", "k"};
    const char *name = PICK (self, usual);
    s_write_filled (self, name,
                    sim_generator_is_extreme (self) ? s_around (self, NAME_BYTES_MAX)
                                                    : strlen (name));
}

static void s_write_quota (sim_generator_t *self)
{
    static const char *const texts[] = {"keys 10\n", "keys 200\nwarn 50\n", "bytes 20000\n",
                                        "keys 1000\nbytes 1000000\ndisk 300000\n", "disk 70000\n"};
    msgpack_write_text (&self->request->body, PICK (self, texts));
}

// The path and the text of a rule of access. Most of them allow everything.
static void s_write_rule (sim_generator_t *self)
{
    static const char *const names[] = {"checkout-service", "ann", DTKV_ACCESS_ANYONE};
    static const char *const grants[] = {"admin .\noperate\n", "admin .\noperate\n",
                                         "role operators\n",
                                         "publish .\nall shop\ncreate shop\nread teams\n"};
    uint32_t user = self->request->about.user; // The administrator writes the rule for this user.
    user = user ? user : 1 + (uint32_t) sim_generator_below (self, 3);
    const uint64_t kind = sim_generator_below (self, 6);
    const char *path = DTKV_ACCESS_PATH_ROLES ".operators";
    const char *text = grants[0];
    if (kind == 1) {
        path = sim_generator_text (self, DTKV_ACCESS_PATH_LIMITS ".%s", names[user - 1]);
        text = "watch-bytes 1048576\n";
    } else if (kind > 1) {
        const uint64_t key = sim_generator_who (user);
        path = sim_generator_text (self, DTKV_ACCESS_PATH_WHO ".%s", names[user - 1]);
        text = PICK (self, grants);
        text =
            key ? sim_generator_text (self, "key %016x%048d\n%s", (unsigned) key, 0, text) : text;
    }
    self->request->about.user = 0;
    s_write_path (self, path);
    msgpack_write_text (&self->request->body, text);
}

static void s_write_watch_options (sim_generator_t *self)
{
    enum { DEPTH = 1, MODE, INITIAL = 4, FILTERS };
    dt_buffer_t *body = &self->request->body;
    msgpack_write_map (body, 4);
    msgpack_write_uint (body, DEPTH);
    msgpack_write_uint (body, sim_generator_below (self, 3));
    msgpack_write_uint (body, MODE);
    msgpack_write_uint (body, sim_generator_below (self, 2));
    msgpack_write_uint (body, INITIAL);
    msgpack_write_bool (body, sim_generator_below (self, 2));
    msgpack_write_uint (body, FILTERS);
    msgpack_write_uint (body, sim_generator_below (self, 4) * 4);
}

// --- numbers -------------------------------------------------------------------------------------

static bool s_number (sim_generator_t *self, sim_word_t word, uint64_t *number)
{
    enum { MESSAGES_MAX = 4 }; // In a producer's batch.
    sim_fact_t *about = &self->request->about;
    const uint32_t groups = self->options.groups;
    if (sim_word_is (word, "$a")) {
        *number = about->a;
    } else if (sim_word_is (word, "$b")) {
        *number = about->b;
    } else if (sim_word_is (word, "$b+")) {
        *number = about->b += MESSAGES_MAX;
    } else if (sim_word_is (word, "$index")) {
        *number = about->index;
    } else if (sim_word_is (word, "$index+")) {
        // Once the index is ahead of the clock, a revival covers only lost raises below its leap.
        const uint64_t bits = sim_generator_below (self, 44);
        *number = about->index +
                  (UINT64_C (1) << (about->index >= PROTOCOL_INDEX_LEAPT ? bits % 36 : bits));
    } else if (sim_word_is (word, "$group")) {
        *number = about->group;
    } else if (sim_word_is (word, "$holder")) {
        *number = about->holder;
    } else if (sim_word_is (word, "other-group")) {
        *number =
            (about->group + sim_generator_below (self, groups > 1 ? groups - 1 : 1)) % groups + 1;
    } else if (sim_word_is (word, "token")) {
        *number = about->a = dt_random_next (&self->random) | 1;
    } else if (sim_word_is (word, "chosen-id")) {
        *number = UINT64_MAX - sim_generator_below (self, 8);
    } else {
        return false;
    }
    return true;
}

bool sim_generator_write_word (sim_generator_t *self, sim_word_t word)
{
    dt_buffer_t *body = &self->request->body;
    const char *path = s_path (self, word);
    uint64_t number;
    if (path) {
        s_write_path (self, path);
    } else if (s_number (self, word, &number)) {
        msgpack_write_uint (body, number);
    } else if (sim_word_is (word, "value")) {
        s_write_value (self);
    } else if (sim_word_is (word, "types")) {
        static const char *const types[] = {
            "{\"number\":[\"connection_timeout_ms\",\"port\",\"x\"],\"null\":[\"password\",\"url\"]"
            "}",
            "{\"list\":true,\"boolean\":[\"host\",\"hostname\",\"port\"],\"later\":{},\"secret\":["
            "\".\"]}"};
        msgpack_write_text (body, PICK (self, types));
    } else if (sim_word_is (word, "bytes")) {
        s_write_filled (self, "restored ", sim_generator_below (self, 3000));
    } else if (sim_word_is (word, "timer-value")) {
        msgpack_write_bin (body,
                           "\x91\x91\xc4\x03"
                           "due",
                           7);
    } else if (sim_word_is (word, "cron")) {
        // Their times are the same at all offsets that nodes have for a zone.
        static const char *const crons[] = {"* * * * * *", "*/3 * * * * *", "*/20 * * * * *",
                                            "@hourly"};
        msgpack_write_text (body, PICK (self, crons));
    } else if (sim_word_is (word, "name")) {
        s_write_name (self);
    } else if (sim_word_is (word, "$name")) {
        msgpack_write_text (body, self->request->about.name);
    } else if (sim_word_is (word, "relative-key")) {
        const char *directory = self->request->about.path;
        msgpack_write_text (body, s_below (self, directory, PICK (self, s_keys)) +
                                      strlen (directory) + 1);
    } else if (sim_word_is (word, "note")) {
        s_write_filled (self, "Raise the timeout after the incident of last night. ",
                        sim_generator_is_extreme (self) ? NOTE_BYTES_MAX : 51);
    } else if (sim_word_is (word, "boolean")) {
        msgpack_write_bool (body, sim_generator_below (self, 2));
    } else if (sim_word_is (word, "quota")) {
        s_write_quota (self);
    } else if (sim_word_is (word, "rule")) {
        s_write_rule (self);
    } else if (sim_word_is (word, "watch-options")) {
        s_write_watch_options (self);
    } else {
        return false;
    }
    return true;
}
