// The worst inputs of each parser that runs in a node take no more memory than config_cost.h says.

#include <malloc.h>

#include "base/dt_error.h"
#include "base/dt_random.h"
#include "dtkv/service/config/config_cost.h"
#include "dtkv/service/config/config_format.h"
#include "dtkv/service/service_json.h"
#include "dtkv/service/tree/document_changes.h"
#include "dtkv/service/tree/document_types.h"
#include "tests/run_suite.h"

#define COUNT(array) ((int) (sizeof (array) / sizeof *(array)))

enum {
    FIXED_BYTES = 128 << 10, // The parsers' own buffers.
    SEED = 48,
};

static ptrdiff_t s_used, s_peak; // Since s_begin.

static void *s_count (void *block, ptrdiff_t sign)
{
    s_used += block ? sign * (ptrdiff_t) (malloc_usable_size (block) + sizeof (size_t)) : 0;
    s_peak = s_used > s_peak ? s_used : s_peak;
    return block;
}

// NOLINTBEGIN: the names are those of glibc.
void *__libc_malloc (size_t bytes);
void *__libc_calloc (size_t count, size_t bytes);
void *__libc_realloc (void *block, size_t bytes);
void __libc_free (void *block);

#pragma GCC visibility push(default)
void *malloc (size_t bytes)
{
    return s_count (__libc_malloc (bytes), 1);
}

void *calloc (size_t count, size_t bytes)
{
    return s_count (__libc_calloc (count, bytes), 1);
}

void *realloc (void *block, size_t bytes)
{
    return s_count (__libc_realloc (s_count (block, -1), bytes), 1);
}

void free (void *block)
{
    __libc_free (s_count (block, -1));
}
#pragma GCC visibility pop
// NOLINTEND

static void s_begin (void)
{
    s_used = s_peak = 0;
}

// A text is `head`, many times `piece` with its number in place of `#`, and `tail`.
typedef struct {
    const char *format, *head, *piece, *tail;
} s_shape_t;

static void s_repeat (dt_buffer_t *text, const char *piece, size_t bytes)
{
    const size_t end = text->bytes + bytes;
    for (unsigned number = 0; text->bytes < end; number++) {
        for (const char *at = piece; *at; at++) {
            if (*at == '#') {
                dt_buffer_printf (text, "%x", number);
            } else {
                dt_buffer_append (text, at, 1);
            }
        }
    }
}

// The first round is just above a power of two, where buffers have doubled. The second has a random size.
static dt_buffer_t s_make (const s_shape_t *shape, int round)
{
    dt_random_t random;
    dt_random_init (&random, SEED + (uint64_t) round);
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "%s", shape->head);
    s_repeat (&text, shape->piece,
              (64 << 10) + (round % 2 ? dt_random_below (&random, 64 << 10) : 9));
    dt_buffer_printf (&text, "%s", shape->tail);
    return text;
}

static const s_shape_t FILES[] = {
    {"json", "[", "0,", "0]"},
    {"json", "[", "[[[[[[[[]]]]]]]],", "0]"},
    {"json", "[", "[\n\n[\n\n]\n\n]\n\n,\n\n", "?"},
    {"json", "{", "\"#\":0,", "\"\":0}"},
    {"json", "{\"", "x", "\":0}"},
    {"json", "[\"", "x", "\1"},
    {"json", "[", "1", "]"},
    {"yaml", "[", "a,", "]"},
    {"yaml", "[", "?,", "]"},
    {"yaml", "", "- - - - a\n", ""},
    {"yaml", "[", "&# a,", "]"},
    {"yaml", "{", "&# #,", "}"},
    {"yaml", "[&a [1,2,3,4,5,6,7,8,9],", "*a,    ", "]"},
    {"yaml", "{<<: {<<: {<<: {", "#,", "}}}}"},
    {"yaml", "- &a ", "x", "\n- [*a,*a,*a,*a,*a,*a,*a,*a,*a,*a,*a,*a,*a,*a,*a,*a,*a,*a,*a,*a]"},
    {"yaml", "? &a \"", "\\L", "\"\n: !!binary AAAA"},
    {"yaml", "[", "0xffffffffffffffffffffffffffffffff,", "]"},
    {"toml", "", "#.a.a.a.a.a.a.a=1\n", ""},
    {"toml", "", "[[a]]\n", ""},
    {"toml", "a=[", "{a={}},", "]"},
    {"env", "", "#=\n", ""},
    {"ini", "", "#\n", ""},
    {"mysql", "", "a\nb\n", ""},
    {"mysql", "", "a\na\nb\nb\n", ""},
    {"systemd", "", "[a]\n", ""},
    {"yaml", "", "--- a\n", ""},
    {"jsonc", "[", "0,/**/", "]"},
    {"properties", "", "#.a.a.a.a.a.a.a\n", ""},
    {"properties", "a=", "\xff", "\na.b"},
    {"consul", "[", "{\"key\":\"#/a/a/a/a/a/a\"},", "{\"key\":\"z\"}]"},
    {"etcd", "{\"kvs\":[{\"key\":\"YQ==\",\"value\":\"", "AAAA", "\"}]}"},
};

static bool s_reserve (void *reserved, size_t bytes)
{
    *(size_t *) reserved = bytes;
    return true;
}

static int s_read (const char *format, const dt_buffer_t *text, size_t *reserved,
                   config_error_t *error)
{
    const config_limits_t limits = {250000, 24, true, s_reserve, reserved};
    config_value_t *document = NULL;
    const int rc = config_read_within (&limits, config_format_named (format), NULL, text->data,
                                       text->bytes, &document, error);
    config_value_destroy (&document);
    return rc;
}

START_TEST (a_file_takes_no_more_than_it_reserves)
{
    const s_shape_t *shape = &FILES[_i / 2];
    dt_buffer_t text = s_make (shape, _i);
    size_t reserved = 0;
    config_error_t error;
    s_begin ();
    (void) s_read (shape->format, &text, &reserved, &error);
    const size_t peak = (size_t) s_peak;
    ck_assert_uint_gt (peak, text.bytes);
    ck_assert_msg (peak <= reserved + FIXED_BYTES, "%s %s, seed %d: took %zu, reserved %zu",
                   shape->format, shape->piece, SEED + _i, peak, reserved);
    dt_buffer_deinit (&text);
}
END_TEST

static bool s_reserve_little (void *user, size_t bytes)
{
    (void) user;
    return bytes <= 2 << 20;
}

START_TEST (reading_stops_when_memory_is_refused)
{
    const config_limits_t limits = {250000, 24, true, s_reserve_little, NULL};
    dt_buffer_t text = s_make (&FILES[0], 0);
    config_value_t *document = NULL;
    config_error_t error;
    s_begin ();
    const int rc = config_read_within (&limits, CONFIG_FORMAT_JSON, NULL, text.data, text.bytes,
                                       &document, &error);
    ck_assert_int_le (s_peak, 2 << 20);
    ck_assert_int_eq (rc, DT_ERR_TOO_BIG);
    dt_buffer_deinit (&text);
}
END_TEST

START_TEST (yaml_that_takes_quadratic_time_is_refused)
{
    static const struct {
        const char *head, *first;
        size_t bytes;
        const char *second, *tail, *cause; // No cause: the file is valid.
    } cases[] = {
        {"", "%TAG !t#! x\n", 1200, "", "---\na: 1", NULL},
        {"", "%TAG !t#! x\n", 2000, "", "---\na: 1", "%TAG directives"},
        {"", "%TAG !t#! x\xc2\x85", 2000, "", "---\na: 1", "%TAG directives"},
        {"a", " ", 4096, "b ", "", NULL},
        {"a", " ", 100000, "", "b", NULL},
        {"a", " ", 100000, "b ", "", "white space"},
        {"|\n a", "\n", 100000, " b\n", "", "white space"},
        {"\"a", "\xe2\x80\xa8", 100000, "b\n", "\"", "white space"},
    };
    for (int i = 0; i < COUNT (cases); i++) {
        dt_buffer_t text = {0};
        dt_buffer_printf (&text, "%s", cases[i].head);
        s_repeat (&text, cases[i].first, cases[i].bytes);
        s_repeat (&text, cases[i].second, *cases[i].second ? 50000 : 0);
        dt_buffer_printf (&text, "%s", cases[i].tail);
        size_t reserved;
        config_error_t error = {0};
        const int rc = s_read ("yaml", &text, &reserved, &error);
        ck_assert_msg (cases[i].cause ? rc == DT_ERR_TOO_BIG && strstr (error.text, cases[i].cause)
                                      : rc == 0,
                       "case %d: %s", i, error.text);
        dt_buffer_deinit (&text);
    }
}
END_TEST

// The format says whether a valid request can look like this.
static const s_shape_t BODIES[] = {
    {"valid", "[", "{\"value\":\"\"},", "0]"},
    {"valid", "[", "{\"value\":{\"text\":\"\"}},", "0]"},
    {"valid", "[", "{\"name\":{\"text\":\"\"},\"value\":{\"text\":\"\"}},", "0]"},
    {"valid", "[", "{\"do\":\"get\",\"path\":\"a\"},", "0]"},
    {"valid", "[\"", "\\\"{", "\"]"},
    {"", "[", "{},", "0]"},
    {"", "[", "[[[[]]]],", "0]"},
    {"", "[", "0,", "0]"},
    {"", "[", "\"\",", "0]"},
    {"", "{", "\"#\":0,", "\"\":0}"},
    {"", "{\"", "x", "\":0}"},
    {"", "[0.", "1", "]"},
};

static const char *const ODD_VALUES[] = {
    "null,true,false,-0,1.5,1e2,-9223372036854775808,9223372036854775807",
    "9223372036854775808",
    "18446744073709551616",
    "1e999",
    "1e-999",
    "01",
    "1.",
    "nul",
    "0,",
    "\"\\u0000\"",
    "{\"\\u0000\":0}",
    "{\"a\":0,\"a\":1}",
    "{\"b\":{},\"a\":[]}",
    "\"\\ud83d\\ude00\\n\\\\\"",
    "\"\\ud83d\"",
    "\"\\ude00\"",
    "\"\\ud83d\\u0041\"",
    "\"\xc0\x80\"",
    "\"\xed\xa0\x80\"",
    "\"\t\"",
    "\f0",
    "0] [0",
    "[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[0]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]",
};

START_TEST (a_long_body_is_read_as_jansson_reads_it)
{
    const size_t flags = JSON_REJECT_DUPLICATES | (_i % 2 ? JSON_ALLOW_NUL : 0);
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "[\"%0600d\",%s]", 0, ODD_VALUES[_i / 2]);
    json_t *wanted = json_loadb ((char *) text.data, text.bytes, flags, NULL);
    json_t *found = service_json_load (text.data, text.bytes, flags, NULL);
    ck_assert_msg (wanted ? json_equal (wanted, found) : !found, "%s", ODD_VALUES[_i / 2]);
    json_decref (wanted);
    json_decref (found);
    dt_buffer_deinit (&text);
}
END_TEST

START_TEST (a_body_takes_no_more_than_was_counted)
{
    const s_shape_t *shape = &BODIES[_i / 2];
    dt_buffer_t text = s_make (shape, _i);
    const size_t cost = service_json_cost (text.data, text.bytes);
    s_begin ();
    json_t *json = json_loadb ((char *) text.data, text.bytes, JSON_REJECT_DUPLICATES, NULL);
    const size_t peak = (size_t) s_peak;
    ck_assert_ptr_nonnull (json);
    ck_assert_uint_gt (peak, text.bytes);
    ck_assert_msg (peak <= cost, "%s: took %zu, counted %zu", shape->piece, peak, cost);
    ck_assert (!*shape->format || cost <= CONFIG_COST_BODY_BYTE * text.bytes);
    json_decref (json);
    dt_buffer_deinit (&text);
}
END_TEST

static const service_room_t ROOM = {100000, 8 << 20, ""};

static void s_store (document_entries_t *entries, const dt_buffer_t *path, const dt_buffer_t *value)
{
    const document_entry_t entry = {dt_bytes (path->data, path->bytes),
                                    value ? dt_bytes (value->data, value->bytes)
                                          : dt_bytes (NULL, 0),
                                    value ? CONFIG_TEXT : CONFIG_MAP, .is_directory = !value};
    (void) document_entries_add (entries, entry, &ROOM);
}

static const struct {
    int depth, count;
    const char *piece;
    size_t bytes;
} TREES[] = {{0, 4100, "", 0},
             {120, 520, "", 0},
             {120, 1, "a\n", 100000},
             {1, 1, "\1", 90000},
             {1, 9, "\\", 10000}};

START_TEST (stored_keys_take_no_more_than_their_cost)
{
    document_entries_t entries = {0};
    dt_buffer_t path = {0}, value = {0}, out = {0};
    s_repeat (&value, TREES[_i].piece, TREES[_i].bytes);
    s_begin ();
    s_store (&entries, &path, NULL);
    for (int level = 0; level < TREES[_i].depth; level++) {
        dt_buffer_printf (&path, level ? ".a" : "a");
        s_store (&entries, &path, NULL);
    }
    for (int i = 0, start = (int) path.bytes; i < TREES[_i].count; i++) {
        path.bytes = (size_t) start;
        dt_buffer_printf (&path, "%s%x", start ? "." : "", i);
        s_store (&entries, &path, &value);
    }
    document_entries_sort (&entries);
    config_value_t *document = NULL;
    config_error_t error;
    ck_assert_int_eq (document_entries_document (&entries, &document, &error), 0);
    for (config_format_t format = CONFIG_FORMAT_JSON; format <= CONFIG_FORMAT_ETCD; format++) {
        (void) config_write (format, document, &out, &error);
        dt_buffer_deinit (&out);
    }
    config_value_destroy (&document);
    document = config_value_new (CONFIG_MAP, NULL, 0);
    document_changes_t changes;
    ck_assert_int_eq (
        document_changes_init (&changes, &entries, document, false, false, &ROOM, &error), 0);
    ck_assert_uint_le ((size_t) s_peak,
                       document_entries_cost (entries.count, entries.bytes) + FIXED_BYTES);
    document_changes_deinit (&changes);
    config_value_destroy (&document);
    document_entries_deinit (&entries);
    dt_buffer_deinit (&path);
    dt_buffer_deinit (&value);
}
END_TEST

START_TEST (types_take_no_more_than_their_cost)
{
    dt_buffer_t text = s_make (&(s_shape_t){"", "{\"null\":[", "\"#\",", "\"z\"]}"}, _i),
                path = {0};
    protocol_types_t table = {0};
    s_begin ();
    ck_assert (protocol_types_add_part (&table, text.data, text.bytes));
    ck_assert_uint_le ((size_t) s_peak, CONFIG_COST_TYPES_BYTE * text.bytes);
    protocol_types_deinit (&table);

    const dt_state_t absent = {.kind = DT_STATE_ABSENT};
    const dt_state_t part = {DT_STATE_KEY, dt_bytes (text.data, text.bytes)};
    document_retypes_t retypes = {0};
    s_begin ();
    ck_assert (document_retypes_add (&retypes, &ROOM, dt_text ("a.%types"), absent, part));
    ck_assert_uint_le ((size_t) s_peak, retypes.cost + FIXED_BYTES);
    dt_buffer_printf (&path, "%8000s.%%types", "a");
    ck_assert (
        !document_retypes_add (&retypes, &ROOM, dt_bytes (path.data, path.bytes), absent, part));
    document_retypes_deinit (&retypes);
    dt_buffer_deinit (&path);
    dt_buffer_deinit (&text);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("config_cost");
    TCase *tests = tcase_create ("cost");
    tcase_add_loop_test (tests, a_file_takes_no_more_than_it_reserves, 0, 2 * COUNT (FILES));
    tcase_add_test (tests, reading_stops_when_memory_is_refused);
    tcase_add_test (tests, yaml_that_takes_quadratic_time_is_refused);
    tcase_add_loop_test (tests, a_body_takes_no_more_than_was_counted, 0, 2 * COUNT (BODIES));
    tcase_add_loop_test (tests, a_long_body_is_read_as_jansson_reads_it, 0, 2 * COUNT (ODD_VALUES));
    tcase_add_loop_test (tests, stored_keys_take_no_more_than_their_cost, 0, COUNT (TREES));
    tcase_add_loop_test (tests, types_take_no_more_than_their_cost, 0, 2);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
