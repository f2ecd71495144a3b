// Large `%types` keys and their versions (docs/design/store.md): a store at level 12 against one at level 11.

#include <check.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/machine/machine_removals.h"
#include "dtkv/core/modules/versions/dtkv_splices.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_types.h"

#define WRITE(operation, ...) s_write (PROTOCOL_##operation, __VA_ARGS__)
#define TYPES                 ((msgpack_slice_t){(const uint8_t *) "s.%types", 8})

enum { OLD, NEW, NAMES = 1200 };

static kv_fixture_t s_kv[2];

static const dtkv_tree_t *s_tree (int which)
{
    return dtkv_store_tree (s_kv[which].store);
}

static __attribute__ ((format (printf, 2, 3))) void s_write (uint16_t operation, const char *format,
                                                             ...)
{
    char body[256];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    const int code = kv_apply_text (&s_kv[OLD], operation, body);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
    ck_assert_int_eq (kv_apply_text (&s_kv[NEW], operation, body), code);
}

static void s_put_part (void *user, size_t part, const void *json, size_t bytes)
{
    (void) user;
    char path[32];
    dt_buffer_t value = {0};
    snprintf (path, sizeof path, "s.%%types%.0zu", part ? part + 1 : 0);
    dt_buffer_printf (&value, "%.*s%c", (int) bytes, (const char *) json, 0);
    (void) kv_put (&s_kv[OLD], path, (const char *) value.data, 0);
    (void) kv_put (&s_kv[NEW], path, (const char *) value.data, 0);
    dt_buffer_deinit (&value);
}

// Every tenth key is secret. The odd ones are temporary, so that no kept change needs their types.
static void s_fill (size_t part_bytes)
{
    protocol_types_t table = {0};
    for (int i = 0; i < NAMES; i++) {
        char name[16];
        const size_t bytes = (size_t) snprintf (name, sizeof name, "key-%d", i);
        s_write (i % 2 ? PROTOCOL_PUT_TEMP : PROTOCOL_PUT, "['s.%s' '1' %s]", name,
                 i % 2 ? "9000000" : "1");
        protocol_types_set_traits (&table, name, bytes, protocol_traits (i % 3, i % 10 == 0));
        protocol_types_append (&table, name, bytes);
    }
    protocol_types_write (&table, part_bytes, true, s_put_part, NULL);
    protocol_types_deinit (&table);
}

static void s_setup (void)
{
    for (int which = OLD; which <= NEW; which++) {
        kv_fixture_init (&s_kv[which], &DTKV_LIMITS_DEFAULT);
        dtkv_store_agree (s_kv[which].store, &(dtkv_agreed_t){.quotas = true});
        dtkv_store_tell_level (s_kv[which].store, DT_LEVEL_SPLICES - (which == OLD));
    }
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv[NEW].store);
    kv_fixture_deinit (&s_kv[OLD]);
    kv_fixture_deinit (&s_kv[NEW]);
}

static void s_append (void *user, size_t part, const void *json, size_t bytes)
{
    (void) part;
    dt_buffer_append (user, json, bytes);
}

// All parts as one text. Returns their number.
static size_t s_join (int which, dt_buffer_t *out)
{
    protocol_types_t table = {0};
    for (size_t part = 0;; part++) {
        char path[32];
        snprintf (path, sizeof path, "s.%%types%.0zu", part ? part + 1 : 0);
        const dtkv_node_t *node = dtkv_tree_find (s_tree (which), (uint8_t *) path, strlen (path));
        if (!node) {
            dt_buffer_clear (out);
            protocol_types_write (&table, SIZE_MAX, true, s_append, out);
            dt_buffer_append (out, "", 1);
            protocol_types_deinit (&table);
            return part;
        }
        ck_assert (protocol_types_add_part (&table, dtkv_node_value (node), node->value_bytes));
    }
}

START_TEST (cutting_names_out_agrees_with_rewriting_all_parts)
{
    dt_buffer_t old = {0}, cut = {0};
    s_fill (2000);
    const size_t parts = s_join (NEW, &cut);
    WRITE (REMOVE, "['s.key-1']");
    ck_assert_uint_eq (s_join (OLD, &old), 1);
    ck_assert_uint_eq (s_join (NEW, &cut), parts);
    for (int i = NAMES - 10; i > 0; i -= 10) {
        WRITE (REMOVE, "['s.key-%d']", i);
        WRITE (TRANSACTION, "[[] [[REMOVE ['s.key-%d']] [PUT ['s.key-%d' '2']]]]", i + 2, i + 2);
        WRITE (BATCH_REMOVE, "[['s.key-%d' 's.key-%d' 's.key-%d' 's.key-%d' 's.key-%d']]", i + 1,
               i + 3, i + 5, i + 7, i + 9);
        if (i < NAMES / 4) { // A move reads the types after all.
            WRITE (TRANSACTION, "[[] [[REMOVE ['s.key-%d']] [MOVE ['s.key-%d' 's.moved-%d']]]]",
                   i + 4, i + 6, i);
        }
        (void) s_join (OLD, &old);
        (void) s_join (NEW, &cut);
        ck_assert (strcmp ((char *) old.data, (char *) cut.data) == 0);
    }
    WRITE (TRANSACTION, "[[] [[REMOVE ['s.key-0']] [PUT ['s.key-0' '2']]]]");
    (void) s_join (NEW, &cut);
    ck_assert_ptr_nonnull (strstr ((char *) cut.data, "\"secret\":[\"key-0\"]"));
    dt_buffer_deinit (&old);
    dt_buffer_deinit (&cut);
}
END_TEST

// Returns the number of versions of `%types`.
static unsigned s_compare_versions (void)
{
    const dtkv_versions_t *old = s_tree (OLD)->versions, *spliced = s_tree (NEW)->versions;
    dt_buffer_t value = {0};
    unsigned count = 0;
    uint64_t index = 0;
    for (const dtkv_row_t *row; (row = dtkv_versions_seek (old, 8, TYPES, index, true)); count++) {
        const dtkv_state_t state =
            dtkv_state_of_row (dtkv_versions_seek (spliced, 8, TYPES, index, true));
        ck_assert (dtkv_state_equals (dtkv_state_of_row (row),
                                      dtkv_splices_resolve (spliced, TYPES, state, &value)));
        index = dtkv_versions_row_index (row) + 1;
    }
    dt_buffer_deinit (&value);
    return count;
}

START_TEST (spliced_versions_are_small_and_outlive_their_bases)
{
    s_fill (SIZE_MAX);
    WRITE (VERSIONS_SET, "['s' %d 0]", _i ? 2 : 5000);
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    for (int next[] = {0, 1}; next[0] < NAMES && next[1] < NAMES;) {
        int *name = &next[dt_random_below (&random, 2)];
        WRITE (REMOVE, "['s.key-%d']", *name * 7 % NAMES);
        *name += 2;
    }
    ck_assert_uint_gt (s_compare_versions (), NAMES / 2);
    ck_assert_uint_lt (s_tree (NEW)->versions->rows.bytes, 400 * NAMES);
    ck_assert_uint_gt (s_tree (OLD)->versions->rows.bytes, 4000 * NAMES);
    WRITE (VERSIONS_SET, "['s' 1 0]");
    for (uint64_t now_ms = 1; now_ms < 100; now_ms++) {
        kv_clock (&s_kv[OLD], dtkv_store_cluster_time_ms (s_kv[OLD].store) + 1);
        kv_clock (&s_kv[NEW], dtkv_store_cluster_time_ms (s_kv[OLD].store));
    }
    ck_assert_uint_lt (s_compare_versions (), 1000);
    WRITE (VERSIONS_FORGET, "['s.%%types']");
    ck_assert_uint_gt (s_compare_versions (), 0);
}
END_TEST

// Judge the removal of a path of three bytes.
static int s_judge (machine_removals_t *removals, const char *path, bool is_memory_full)
{
    const uint8_t body[] = {0x91, 0xa3, path[0], path[1], path[2]};
    const char *text;
    machine_removals_follow (removals, s_tree (OLD));
    ck_assert (machine_removals_may_be_slow (removals, PROTOCOL_REMOVE,
                                             (msgpack_slice_t){body, sizeof body}));
    return machine_removals_judge (removals, PROTOCOL_REMOVE, (msgpack_slice_t){body, sizeof body},
                                   is_memory_full, &text);
}

START_TEST (only_costly_removals_need_space)
{
    machine_removals_t removals = {0};
    s_fill (SIZE_MAX);
    WRITE (VERSIONS_SET, "['s' 5 0]");
    WRITE (REMOVE, "['s.key-0']");
    ck_assert_int_eq (s_judge (&removals, "s.k", false), 0);
    ck_assert_int_eq (s_judge (&removals, "s.k", true), DT_ERR_NO_MEMORY);
    ck_assert_int_eq (s_judge (&removals, "t.k", true), 0);
    WRITE (VERSIONS_SET, "['s' 0 0]");
    ck_assert_int_eq (s_judge (&removals, "s.k", true), 0);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("splices");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, cutting_names_out_agrees_with_rewriting_all_parts);
    tcase_add_loop_test (tcase, spliced_versions_are_small_and_outlive_their_bases, 0, 2);
    tcase_add_test (tcase, only_costly_removals_need_space);
    Suite *suite = suite_create ("dtkv_splices");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
