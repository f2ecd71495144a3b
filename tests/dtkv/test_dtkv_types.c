// The store keeps `%types` right when keys are moved or removed (docs/design/store.md).

#include <check.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_types.h"

#define EXPECT(operation, code, body)                                                              \
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_##operation, body), DTKV_##code)
#define BOTH                 "{\"number\":[\"x\",\"y\"]}"
#define NUMBER(n)            "{\"number\":[\"" n "\"]}"
#define SECRET(n)            "{\"secret\":[\"" n "\"]}"
#define ORDER(first, second) "{\"order\":[\"" first "\",\"" second "\"]}"

static kv_fixture_t s_kv;

static const dtkv_node_t *s_find (const char *path)
{
    return dtkv_tree_find (dtkv_store_tree (s_kv.store), (const uint8_t *) path, strlen (path));
}

// The value of a key, or "-".
static const char *s_value (const char *path)
{
    static char text[2048];
    const dtkv_node_t *node = s_find (path);
    snprintf (text, sizeof text, "%.*s", node ? (int) node->value_bytes : 1,
              node ? (const char *) dtkv_node_value (node) : "-");
    return text;
}

static void s_put (const char *path, const char *value)
{
    const int code = kv_put (&s_kv, path, value, PROTOCOL_FLAG_PARENTS);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
}

static void s_agree (uint32_t value_bytes_max)
{
    dtkv_store_agree (s_kv.store,
                      &(dtkv_agreed_t){.quotas = true, .value_bytes_max = value_bytes_max});
    dtkv_store_tell_level (s_kv.store, DT_LEVEL);
}

static void s_setup (void)
{
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    s_agree (0);
    s_put ("a.x", "1");
    s_put ("a.y", "2");
    s_put ("a.t", "3");
    s_put ("a.%types", BOTH);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
}

// The types of `a` before, a request, its code, and the types of `a` and `b` afterwards.
static const struct {
    const char *before;
    uint16_t operation;
    int code;
    const char *body, *a, *b;
} s_cases[] = {
    // clang-format off
    {BOTH, PROTOCOL_MOVE, 0, "['a.x' 'a.z']", "{\"number\":[\"y\",\"z\"]}", "-"},
    {BOTH, PROTOCOL_MOVE, 0, "['a.x' 'b.k' 1]", NUMBER ("y"), NUMBER ("k")},
    {BOTH, PROTOCOL_MOVE, 0, "['a.t' 'b.k' 1]", BOTH, "-"},
    {BOTH, PROTOCOL_MOVE, 0, "['a' 'b']", "-", BOTH},
    {BOTH, PROTOCOL_MOVE, 0, "['a.x' 'b.\xff' 1]", NUMBER ("y"), "-"},
    {BOTH, PROTOCOL_MOVE, 0, "['a.x' 'b.\"\t\xe2\x80\xa8' 1]", NUMBER ("y"), NUMBER ("\\\"\\t\\u2028")},
    {BOTH, PROTOCOL_MOVE, DTKV_PARENT_DIR_NOT_EXISTS, "['a.x' 'b.k']", BOTH, "-"},
    {NUMBER ("gone"), PROTOCOL_MOVE, 0, "['a.t' 'a.gone']", "-", "-"},
    {"{\"number\":[\"x\",\"a-\"]}", PROTOCOL_MOVE, 0, "['a.x' 'a.a%2Eb']", "{\"number\":[\"a-\",\"a%2Eb\"]}", "-"},
    {BOTH, PROTOCOL_REMOVE, 0, "['a.x']", NUMBER ("y"), "-"},
    {BOTH, PROTOCOL_BATCH_REMOVE, 0, "[['a.x' 'a.none' 'a.y']]", "-", "-"},
    {BOTH, PROTOCOL_BATCH_REMOVE, DTKV_NOT_FOUND, "[['a.x' 'a.none'] 32]", BOTH, "-"},
    {BOTH, PROTOCOL_RANGE_REMOVE, 0, "['a' 'y' nil]", NUMBER ("x"), "-"},
    {BOTH, PROTOCOL_RANGE_REMOVE, 0, "['a' nil 'y']", NUMBER ("y"), "-"},
    {NUMBER ("gone"), PROTOCOL_RANGE_REMOVE, 0, "['a' nil nil]", "-", "-"},
    {BOTH, PROTOCOL_RANGE_REMOVE, 0, "['a' '%' '&']", BOTH, "-"},
    {BOTH, PROTOCOL_RANGE_REMOVE, 0, "['a' '%types' 'y']", NUMBER ("y"), "-"},
    {BOTH, PROTOCOL_RANGE_REMOVE, 0, "['a' '%types' '%typet']", "-", "-"},
    {"{\"list\":true}", PROTOCOL_RANGE_REMOVE, 0, "['a' nil nil]", "{\"list\":true}", "-"},
    {BOTH, PROTOCOL_COMPARE_AND_SET, 0, "['a.x' 0 '1' nil]", NUMBER ("y"), "-"},
    {BOTH, PROTOCOL_PATCH, 0, "['a' nil nil [[2 'x'] [0 'x' '5']]]", NUMBER ("y"), "-"},
    // Marks follow their key. Those of the directory stay.
    {"{\"number\":[\"x\"],\"secret\":[\".\",\"x\"],\"bare\":[\"x\"]}", PROTOCOL_MOVE, 0, "['a.x' 'b.k' 1]", "{\"secret\":[\".\"]}", "{\"number\":[\"k\"],\"secret\":[\"k\"],\"bare\":[\"k\"]}"},
    {"{\"quoted\":[\"t\"]}", PROTOCOL_REMOVE, 0, "['a.t']", "-", "-"},
    {"{\"secret\":[\".\",\"t\"]}", PROTOCOL_RANGE_REMOVE, 0, "['a' nil nil]", "{\"secret\":[\".\"]}", "-"},
    // What leaves a secret directory, or replaces a secret key, is marked.
    {SECRET ("."), PROTOCOL_MOVE, 0, "['a.t' 'b.k' 1]", SECRET ("."), SECRET ("k")},
    {SECRET ("."), PROTOCOL_MOVE, 0, "['a.t' 'a.k']", SECRET ("."), "-"},
    {SECRET ("."), PROTOCOL_TRANSACTION, 0, "[[] [[MOVE ['a.t' 'a.d.e.t' 1]] [MOVE ['a.d.e' 'b']]]]", SECRET ("."), SECRET (".")},
    {SECRET ("t"), PROTOCOL_TRANSACTION, 0, "[[] [[REMOVE ['a.t']] [MOVE ['a.x' 'a.t']]]]", SECRET ("t"), "-"},
    {SECRET ("t"), PROTOCOL_TRANSACTION, 0, "[[] [[MOVE ['a.t' 'b.k' 1]] [PUT ['a.t' '1']]]]", SECRET ("t"), SECRET ("k")},
    // A name keeps its place in the order while it is in the directory.
    {ORDER ("y", "x"), PROTOCOL_MOVE, 0, "['a.y' 'a.z']", ORDER ("z", "x"), "-"},
    {ORDER ("y", "x"), PROTOCOL_MOVE, 0, "['a.y' 'b.k' 1]", "{\"order\":[\"x\"]}", "-"},
    {ORDER ("y", "x"), PROTOCOL_RANGE_REMOVE, 0, "['a' nil nil]", "-", "-"},
    {ORDER ("y", "x"), PROTOCOL_PATCH, 0, "['a' nil nil [[2 'y'] [0 'y' '5']]]", ORDER ("y", "x"), "-"},
    // What the node does not know stays.
    {"{ \"null\": [\"x\"], \"later\": [1], \"list\": true }", PROTOCOL_REMOVE, 0, "['a.x']", "{ \"later\": [1],\"list\":true}", "-"},
    {"{\"number\":[\"x\"]", PROTOCOL_MOVE, 0, "['a.x' 'b.k' 1]", "{\"number\":[\"x\"]", "-"},
    {"{\"number\":[\"x\",\"y\"],\"null\":[\"y\"]}", PROTOCOL_REMOVE, 0, "['a.x']", "{\"number\":[\"x\",\"y\"],\"null\":[\"y\"]}", "-"},
    // Transactions.
    {BOTH, PROTOCOL_TRANSACTION, DTKV_NOT_FOUND, "[[] [[MOVE ['a.x' 'b.k' 1]] [REMOVE ['none']]]]", BOTH, "-"},
    {BOTH, PROTOCOL_TRANSACTION, 0, "[[] [[MOVE ['a.x' 'b.k' 1]] [REMOVE ['a' 4]]]]", "-", NUMBER ("k")},
    {BOTH, PROTOCOL_TRANSACTION, 0, "[[] [[MOVE ['a.x' 'a.z']] [MOVE ['a' 'b']] [REMOVE ['b.y']]]]", "-", NUMBER ("z")},
    {BOTH, PROTOCOL_TRANSACTION, 0, "[[] [[REMOVE ['a.x']] [REMOVE ['a.y']] [REMOVE ['a.t']] [REMOVE ['a']]]]", "-", "-"},
    // Released clients write the types themselves, after or before the move.
    {BOTH, PROTOCOL_TRANSACTION, 0, "[[] [[MOVE ['a.x' 'b.k' 1]] [PUT ['b.%types' '{ }']] [PUT ['a.%types' '{}']]]]", "{}", "{ }"},
    {BOTH, PROTOCOL_TRANSACTION, 0, "[[] [[PUT ['a.%types' '" NUMBER ("z") "']] [MOVE ['a.x' 'a.z']]]]", NUMBER ("z"), "-"},
    {NUMBER ("x"), PROTOCOL_TRANSACTION, 0, "[[] [[MOVE ['a.x' 'b.k' 1]] [REMOVE ['a.%types']]]]", "-", NUMBER ("k")},
    {BOTH, PROTOCOL_PATCH, 0, "['a' nil nil [[2 'x'] [0 'x' '5'] [0 '%types' '" BOTH "']]]", BOTH, "-"},
    // clang-format on
};

START_TEST (types_follow_their_keys)
{
    s_put ("a.%types", s_cases[_i].before);
    ck_assert_int_eq (kv_apply_text (&s_kv, s_cases[_i].operation, s_cases[_i].body),
                      s_cases[_i].code);
    s_put ("next", ""); // Nothing is left over for the next entry.
    ck_assert_str_eq (s_value ("a.%types"), s_cases[_i].a);
    ck_assert_str_eq (s_value ("b.%types"), s_cases[_i].b);
}
END_TEST

START_TEST (level_11_adds_no_marks)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_INHERITED_MARKS - 1);
    s_put ("a.%types", "{\"secret\":[\".\",\"x\"]}");
    EXPECT (TRANSACTION, SUCCESS,
            "[[] [[MOVE ['a.t' 'b.k' 1]] [REMOVE ['a.x']] [PUT ['a.x' '1']]]]");
    ck_assert_str_eq (s_value ("a.%types"), SECRET ("."));
    ck_assert_str_eq (s_value ("b.%types"), "-");
}
END_TEST

START_TEST (a_lower_level_and_a_tracked_directory_leave_types_alone)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_CORRECTIONS - 1);
    EXPECT (MOVE, SUCCESS, "['a.x' 'a.z']");
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_CORRECTIONS);
    EXPECT (TRACK, SUCCESS, "['a' 0]");
    EXPECT (REMOVE, SUCCESS, "['a.y']");
    ck_assert_str_eq (s_value ("a.%types"), BOTH);
}
END_TEST

START_TEST (a_key_that_ends_takes_its_type_along)
{
    EXPECT (PUT_TEMP, SUCCESS_OVERWRITE, "['a.x' '1' 100 512]");
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 5000), DTKV_SUCCESS);
    const uint64_t session = s_kv.context.session_id = s_kv.outcome.index;
    EXPECT (PUT_TEMP, SUCCESS_OVERWRITE, "['a.y' '2' 0 640]");
    s_kv.context.session_id = 0;
    kv_clock (&s_kv, dtkv_store_cluster_time_ms (s_kv.store) + 200);
    ck_assert_str_eq (s_value ("a.%types"), NUMBER ("y"));
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_CLOSE, session), DTKV_SUCCESS);
    ck_assert_str_eq (s_value ("a.%types"), "-");
}
END_TEST

START_TEST (a_directory_with_only_valid_types_is_empty)
{
    s_put ("l.%types", "[");
    EXPECT (REMOVE, HAS_CHILDREN, "['l']");
    EXPECT (REMOVE, HAS_CHILDREN, "['a']");
    s_put ("l.%types", "{\"list\":true}");
    EXPECT (REMOVE, SUCCESS, "['l']");
}
END_TEST

START_TEST (a_type_needs_space)
{
    // b.k and b.%types take 2 + 6 + 16 bytes.
    s_put ("@quota.b", "keys 1\n");
    EXPECT (MOVE, OVER_QUOTA, "['a.x' 'b.k' 1]");
    s_put ("@quota.b", "bytes 23\n");
    EXPECT (MOVE, OVER_QUOTA, "['a.x' 'b.k' 1]");
    s_put ("@quota.b", "keys 2\nbytes 24\n");
    EXPECT (MOVE, SUCCESS, "['a.x' 'b.k' 1]");
    EXPECT (MOVE, SUCCESS, "['b.k' 'b.l']");
    char body[9000];
    snprintf (body, sizeof body, "['a.y' '%0*d.k' 1]", (int) DTKV_LIMITS_DEFAULT.key_bytes_max - 2,
              0);
    EXPECT (MOVE, KEY_TOO_LONG, body);
    s_agree (1024);
    snprintf (body, sizeof body, "['a.y' 'a.%01024d']", 0);
    EXPECT (MOVE, VALUE_TOO_LONG, body);
}
END_TEST

START_TEST (one_write_reads_a_bounded_amount_of_types)
{
    enum { DIRECTORIES = 35, BYTES = 1000000 };
    dt_buffer_t text = {0}, paths = {0};
    dt_buffer_printf (&text, "%-*s%c", BYTES, NUMBER ("k"), 0);
    for (int i = 0; i < DIRECTORIES; i++) {
        char path[32];
        snprintf (path, sizeof path, "d%d.%%types", i);
        s_put (path, (const char *) text.data);
        snprintf (path, sizeof path, "d%d.k", i);
        s_put (path, "1");
        dt_buffer_printf (&paths, "%s%c", path, i + 1 < DIRECTORIES ? ' ' : 0);
    }
    ck_assert_int_eq (kv_batch_remove (&s_kv, (const char *) paths.data, 0), DTKV_SUCCESS);
    ck_assert (!s_find ("d33.k") && !s_find ("d33.%types") && s_find ("d34.k"));
    EXPECT (REMOVE, SUCCESS, "['d34.k']");
    dt_buffer_deinit (&text);
    dt_buffer_deinit (&paths);
}
END_TEST

// The names take far more memory than their text. A part has 90,000 of them. From level 12 on, a
// removal keeps none.
START_TEST (one_write_keeps_a_bounded_number_of_names)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_SPLICES - 1);
    dt_buffer_t text = {0};
    char path[32];
    for (int part = 0; part < 3; part++) {
        dt_buffer_clear (&text);
        dt_buffer_printf (&text, "{\"number\":[\"k%.0d\"", part);
        for (int i = 0; i < 90000; i++) {
            dt_buffer_printf (&text, ",\"%d\"", part * 90000 + i);
        }
        dt_buffer_printf (&text, "]}%c", 0);
        for (int directory = 0; directory < 2; directory++) {
            snprintf (path, sizeof path, "d%d.%%types%.0d", directory, part ? part + 1 : 0);
            s_put (path, (const char *) text.data);
        }
    }
    dt_buffer_deinit (&text);
    s_put ("d0.k", "1");
    s_put ("d1.k", "1");
    const uint64_t written = s_find ("d0.%types")->modify_index;
    ck_assert_int_eq (kv_batch_remove (&s_kv, "d0.k d1.k a.x", 0), DTKV_SUCCESS);
    ck_assert (!s_find ("d0.k") && !s_find ("d1.k") && s_find ("a.x"));
    ck_assert_uint_eq (s_find ("d0.%types")->modify_index, written);
}
END_TEST

enum { NAMES = 60, ABSENT = -1 };

static void s_check_directory (int directory, const int model[NAMES])
{
    protocol_types_t types = {0};
    char path[128];
    for (int part = 1; part < 9; part++) {
        snprintf (path, sizeof path, "d%d.%%types%.0d", directory, part > 1 ? part : 0);
        const dtkv_node_t *node = s_find (path);
        ck_assert (!node || types.parts.bytes == (size_t) part - 1);
        ck_assert (!node ||
                   protocol_types_add_part (&types, dtkv_node_value (node), node->value_bytes));
    }
    int wrong = types.is_irregular || (types.count == 0 && types.parts.bytes > 0);
    for (int name = 0; name < NAMES; name++) {
        const size_t bytes = (size_t) snprintf (path, sizeof path, "%060d", name);
        wrong += (int) protocol_types_get (&types, path, bytes) !=
                 (model[name] == ABSENT ? 0 : model[name]);
    }
    ck_assert_int_eq (wrong, 0);
    protocol_types_deinit (&types);
}

START_TEST (a_range_is_removed_around_the_types)
{
    static const char *const gone[] = {"a.!", "a.%types1", "a.%types2x", "a.t", "a.x"};
    for (size_t i = 0; i < sizeof gone / sizeof *gone; i++) {
        s_put (gone[i], "1");
    }
    s_put ("a.%types2", NUMBER ("z"));
    s_put ("a.z", "1");
    EXPECT (TRANSACTION, NOT_FOUND, "[[] [[RANGE_REMOVE ['a' nil 'y']] [REMOVE ['none']]]]");
    EXPECT (RANGE_REMOVE, SUCCESS, "['a' nil 'y' 2]");
    ck_assert_uint_eq (s_kv.reply.data[s_kv.reply.bytes - 1], 5);
    ck_assert_ptr_nonnull (memmem (s_kv.reply.data, s_kv.reply.bytes, "%types2x", 8));
    ck_assert_ptr_null (memmem (s_kv.reply.data, s_kv.reply.bytes, "number", 6));
    for (size_t i = 0; i < sizeof gone / sizeof *gone; i++) {
        ck_assert_ptr_null (s_find (gone[i]));
    }
    ck_assert_str_eq (s_value ("a.%types"), NUMBER ("y"));
    ck_assert_str_eq (s_value ("a.%types2"), NUMBER ("z"));
    EXPECT (TRACK, SUCCESS, "['a' 0]");
    EXPECT (RANGE_REMOVE, SUCCESS, "['a' nil 'y']");
    ck_assert_ptr_null (s_find ("a.%types"));
}
END_TEST

START_TEST (children_that_are_moved_one_by_one_keep_their_types)
{
    EXPECT (MOVE, SUCCESS, "['a.%types' 'b.%types' 1]");
    EXPECT (MOVE, SUCCESS, "['a.x' 'b.x']");
    ck_assert_str_eq (s_value ("b.%types"), BOTH);
}
END_TEST

// The restores of older releases write `%types` in a later step, on the condition that it is unchanged.
static const struct {
    int removals, first, step, flags; // Of the keys `a.kNN`.
    const char *conditions, *rest;    // What follows theirs.
    bool is_restore;
} s_steps[] = {
    {32, 41, -1, 0, "", "]", true},
    {31, 41, -1, 0, "", "]", false},
    {32, 10, 1, 0, "", "]", false},
    {32, 41, -1, PROTOCOL_FLAG_ABSENT_OK, "", "]", false},
    {32, 41, -1, 0, "[1 'b']", "]", false},
    {32, 41, -1, 0, "", "] [[REMOVE ['a.x']]]", false},
    {32, 41, -1, 0, "", "[REMOVE ['a.!']]]", false},
    {31, 41, -1, 0, "[1 'c']", "[PUT ['b' '']] [PUT ['c' '']]]", true},
    {31, 41, -1, 0, "[1 'c']", "[PUT ['c' '']] [PUT ['b' '']]]", false},
};

START_TEST (only_a_step_of_a_large_restore_leaves_types_alone)
{
    dt_buffer_t body = {0}, removals = {0};
    s_put ("a.!", "");
    s_put ("a.%types", NUMBER ("k20"));
    dt_buffer_printf (&body, "[[");
    for (int i = 0; i < s_steps[_i].removals; i++) {
        char path[16];
        snprintf (path, sizeof path, "a.k%d", s_steps[_i].first + i * s_steps[_i].step);
        s_put (path, "1");
        dt_buffer_printf (&body, "[%d '%s' %d]", DTKV_IF_MODIFY_INDEX, path,
                          (int) s_find (path)->modify_index);
        dt_buffer_printf (&removals, "[REMOVE ['%s' %d]]", path, s_steps[_i].flags);
    }
    dt_buffer_printf (&body, "%s] [%.*s %s]%c", s_steps[_i].conditions, (int) removals.bytes,
                      (const char *) removals.data, s_steps[_i].rest, 0);
    EXPECT (TRANSACTION, SUCCESS, (const char *) body.data);
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&removals);
    ck_assert_ptr_null (s_find ("a.k20"));
    ck_assert_str_eq (s_value ("a.%types"), s_steps[_i].is_restore ? NUMBER ("k20") : "-");
}
END_TEST

// Here a type is an attribute of its key. The values are small, so there are several parts.
START_TEST (random_transactions_agree_with_a_model)
{
    int model[2][NAMES];
    char text[1024];
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    s_agree (1024);
    EXPECT (MKDIR, SUCCESS, "['d1']");
    EXPECT (MKDIR, SUCCESS, "['d0']");
    for (int name = 0; name < NAMES; name++) {
        model[0][name] = name % 5;
        model[1][name] = ABSENT;
        snprintf (text, sizeof text, "{\"%s\":[\"k\"]}",
                  protocol_type_name ((protocol_type_t) (name % 5)));
        s_put ("new.%types", text);
        s_put ("new.k", "1");
        snprintf (text, sizeof text, "['new.k' 'd0.%060d']", name);
        EXPECT (MOVE, SUCCESS, text);
    }
    ck_assert_ptr_nonnull (s_find ("d0.%types3"));
    for (int step = 0; step < 400; step++) {
        dt_buffer_t body = {0};
        dt_buffer_printf (&body, "[[] [");
        for (int i = 0; i < 5; i++) {
            const int from = (int) dt_random_below (&random, 2),
                      old = (int) dt_random_below (&random, NAMES);
            const int to = (int) dt_random_below (&random, 2),
                      name = (int) dt_random_below (&random, NAMES);
            if (model[from][old] != ABSENT && model[to][name] == ABSENT) {
                dt_buffer_printf (&body, "[MOVE ['d%d.%060d' 'd%d.%060d']]", from, old, to, name);
                model[to][name] = model[from][old];
                model[from][old] = ABSENT;
            } else if (model[from][old] != ABSENT && step > 100) {
                dt_buffer_printf (&body, "[REMOVE ['d%d.%060d']] [PUT ['d%d.%060d' '1']]", from,
                                  old, from, old);
                model[from][old] = PROTOCOL_TYPE_TEXT;
            }
        }
        dt_buffer_printf (&body, "]]%c", 0);
        EXPECT (TRANSACTION, SUCCESS, (const char *) body.data);
        dt_buffer_deinit (&body);
        s_check_directory (0, model[0]);
        s_check_directory (1, model[1]);
    }
}
END_TEST

// A request, its code, and the value of the number a.x afterwards.
static const struct {
    uint16_t operation;
    int code;
    const char *body, *x;
} s_values[] = {
    // clang-format off
    {PROTOCOL_PUT, DTKV_SUCCESS_OVERWRITE, "['a.x' '-2.5']", "-2.5"},
    {PROTOCOL_PUT, DTKV_SUCCESS_OVERWRITE, "['a.t' 'text']", "1"},
    {PROTOCOL_PUT, DTKV_INVALID_VALUE, "['a.x' 'many']", "1"},
    {PROTOCOL_PUT, DTKV_INVALID_VALUE, "['a.x' '']", "1"},
    {PROTOCOL_COMPARE_AND_SET, DTKV_INVALID_VALUE, "['a.x' 0 '1' 'true']", "1"},
    {PROTOCOL_BATCH_PUT, DTKV_INVALID_VALUE, "[[['a.x' '5'] ['a.y' 'many']] 32]", "1"},
    {PROTOCOL_PATCH, DTKV_INVALID_VALUE, "['a' nil nil [[0 'x' '5'] [0 'y' 'many']]]", "1"},
    {PROTOCOL_TRANSACTION, DTKV_INVALID_VALUE, "[[] [[GET ['a.%types']] [PUT ['a.x' 'many']]]]", "1"},
    {PROTOCOL_TRANSACTION, DTKV_INVALID_VALUE, "[[] [[MOVE ['a.x' 'a.z']] [PUT ['a.z' 'many']]]]", "1"},
    // These change the type.
    {PROTOCOL_TRANSACTION, 0, "[[] [[PUT ['a.x' 'many']] [REMOVE ['a.%types']]]]", "many"},
    {PROTOCOL_TRANSACTION, 0, "[[] [[REMOVE ['a.x']] [PUT ['a.x' '1']] [PUT ['a.x' 'many']]]]", "many"},
    {PROTOCOL_PATCH, 0, "['a' nil nil [[0 'x' 'many'] [0 '%types' '{}']]]", "many"},
    // clang-format on
};

START_TEST (a_value_must_fit_the_type_of_its_key)
{
    ck_assert_int_eq (kv_apply_text (&s_kv, s_values[_i].operation, s_values[_i].body),
                      s_values[_i].code);
    ck_assert_str_eq (s_value ("a.x"), s_values[_i].x);
}
END_TEST

START_TEST (level_12_stores_any_value_and_that_can_be_replaced)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_SAFE_DEFAULTS - 1);
    s_put ("a.x", "many");
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_SAFE_DEFAULTS);
    s_put ("a.x", "more");
    s_put ("a.x", "3");
    EXPECT (PUT, INVALID_VALUE, "['a.x' 'many']");
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("types");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, types_follow_their_keys, 0, sizeof s_cases / sizeof *s_cases);
    tcase_add_test (tcase, a_lower_level_and_a_tracked_directory_leave_types_alone);
    tcase_add_test (tcase, a_key_that_ends_takes_its_type_along);
    tcase_add_test (tcase, a_directory_with_only_valid_types_is_empty);
    tcase_add_test (tcase, level_11_adds_no_marks);
    tcase_add_test (tcase, a_type_needs_space);
    tcase_add_test (tcase, a_range_is_removed_around_the_types);
    tcase_add_test (tcase, children_that_are_moved_one_by_one_keep_their_types);
    tcase_add_loop_test (tcase, only_a_step_of_a_large_restore_leaves_types_alone, 0,
                         sizeof s_steps / sizeof *s_steps);
    tcase_add_test (tcase, one_write_reads_a_bounded_amount_of_types);
    tcase_add_test (tcase, one_write_keeps_a_bounded_number_of_names);
    tcase_add_loop_test (tcase, random_transactions_agree_with_a_model, 0, 3);
    tcase_add_loop_test (tcase, a_value_must_fit_the_type_of_its_key, 0,
                         sizeof s_values / sizeof *s_values);
    tcase_add_test (tcase, level_12_stores_any_value_and_that_can_be_replaced);
    Suite *suite = suite_create ("dtkv_types");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
