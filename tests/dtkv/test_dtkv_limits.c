// Every limit holds exactly: what reaches it is taken, one more is not.

#include <check.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

// Whose the two requests are, and whether they have numbers.
typedef enum { NOBODY, ONE_SESSION, ONE_NUMBERED, TWO_NUMBERED } s_who_t;

typedef struct {
    const char *name;
    size_t place; // of the limit
    size_t bytes; // "
    uint64_t limit;
    uint16_t operation;
    const char *fits;   // body of a request that reaches the limit
    const char *beyond; // of the next one
    int code;           // of that
    s_who_t who;
    const char *before; // values that are there, with the directories above them
    const char *answer; // to what goes beyond; NULL: nil
} s_row_t;

#define LIMIT(member)                                                                              \
    #member, offsetof (dtkv_limits_t, member), sizeof ((dtkv_limits_t *) 0)->member

#define FIVE(text)         text text text text text
#define HUNDRED_CONDITIONS FIVE (FIVE ("[1 'a'] [1 'a'] [1 'a'] [1 'a']"))

static const s_row_t s_rows[] = {
    {LIMIT (key_bytes_max), 3, PROTOCOL_PUT, "['abc' '']", "['abcd' '']",
     .code = DTKV_KEY_TOO_LONG},
    {LIMIT (key_bytes_max), 3, PROTOCOL_MKDIR, "['abc']", "['abcd']", .code = DTKV_KEY_TOO_LONG},
    {LIMIT (key_bytes_max), 3, PROTOCOL_MOVE, "['a' 'abc']", "['abc' 'abcd']",
     .code = DTKV_KEY_TOO_LONG, .before = "a"},
    // A lock has room for its contenders below it.
    {LIMIT (key_bytes_max), 20, PROTOCOL_LOCK, "['abc' 0 0]", "['abcd' 0 0]",
     .code = DTKV_KEY_TOO_LONG, .who = ONE_SESSION},
    {LIMIT (value_bytes_max), 3, PROTOCOL_PUT, "['a' '123']", "['b' '1234']",
     .code = DTKV_VALUE_TOO_LONG},
    {LIMIT (value_bytes_max), 3, PROTOCOL_PUT_TEMP, "['a' '123' 500]", "['b' '1234' 500]",
     .code = DTKV_VALUE_TOO_LONG},
    {LIMIT (value_bytes_max), 3, PROTOCOL_COMPARE_AND_SET, "['a' 0 nil '123']",
     "['b' 0 nil '1234']", .code = DTKV_VALUE_TOO_LONG},
    {LIMIT (value_bytes_max), 3, PROTOCOL_INCREMENT, "['a' 999]", "['a' 1]",
     .code = DTKV_VALUE_TOO_LONG},
    {LIMIT (value_bytes_max), 67, PROTOCOL_LOCK, "['a' 0 0 0 '123']", "['b' 0 0 0 '1234']",
     .code = DTKV_VALUE_TOO_LONG, .who = ONE_SESSION},
    {LIMIT (depth_max), 2, PROTOCOL_PUT, "['a.b' '' 1]", "['a.c.d' '' 1]",
     .code = DTKV_KEY_TOO_LONG},
    {LIMIT (depth_max), 2, PROTOCOL_LOCK, "['a' 0 0]", "['b.c' 0 0]", .code = DTKV_KEY_TOO_LONG,
     .who = ONE_SESSION, .before = "b.d"},
    {LIMIT (batch_items_max), 2, PROTOCOL_BATCH_PUT, "[[['a' ''] ['b' '']]]",
     "[[['c' ''] ['d' ''] ['e' '']]]", .code = DTKV_BATCH_TOO_LARGE},
    {LIMIT (batch_items_max), 2, PROTOCOL_BATCH_REMOVE, "[['a' 'b']]", "[['c' 'd' 'e']]",
     .code = DTKV_BATCH_TOO_LARGE, .before = "a b c d e"},
    {LIMIT (batch_items_max), 2, PROTOCOL_BATCH_GET, "[['a' 'b']]", "[['a' 'b' 'a']]",
     .code = DTKV_BATCH_TOO_LARGE, .before = "a b"},
    {LIMIT (batch_items_max), 2, PROTOCOL_REMOVE, "['d' 4]", "['e' 4]",
     .code = DTKV_BATCH_TOO_LARGE, .before = "d.a e.a e.b"},
    {LIMIT (batch_items_max), 2, PROTOCOL_PUT, "['a.b.c' '' 1]", "['d.e.f.g' '' 1]",
     .code = DTKV_BATCH_TOO_LARGE},
    {LIMIT (range_items_max), 2, PROTOCOL_RANGE_REMOVE, "['d' nil nil]", "['e' nil nil]",
     .code = DTKV_BATCH_TOO_LARGE, .before = "d.a d.b e.a e.b e.c"},
    {LIMIT (list_items_max), 2, PROTOCOL_LIST, "['d']", "['e']", .code = DTKV_SUCCESS,
     .before = "d.a d.b e.a e.b e.c", .answer = "[[[\"a\" [0 \"\"]] [\"b\" [0 \"\"]]] \"b\" 2]"},
    {LIMIT (list_bytes_max), 20, PROTOCOL_LIST, "['d']", "['e']", .code = DTKV_SUCCESS,
     .before = "d.a e.a e.b e.c e.d e.e",
     .answer = "[[[\"a\" [0 \"\"]] [\"b\" [0 \"\"]]] \"b\" 2]"},
    {LIMIT (reply_bytes_max), 10, PROTOCOL_BATCH_GET, "[['a']]", "[['a' 'b' 'c' 'd' 'e' 'f']]",
     .code = DTKV_SUCCESS, .before = "a b c d e f",
     .answer = "[[0 [0 \"\"]] [0 [0 \"\"]] [30 nil] [30 nil] [30 nil] [30 nil]]"},
    {LIMIT (sessions_max), 3, PROTOCOL_SESSION_OPEN, "[5000]", "[5000]",
     .code = DTKV_TOO_MANY_SESSIONS},
    {LIMIT (session_replies_max), 1, PROTOCOL_PUT, "['a' '']", "['b' '']",
     .code = DTKV_SESSION_WINDOW_FULL, .who = ONE_NUMBERED},
    {LIMIT (session_nodes_max), 1, PROTOCOL_PUT_TEMP, "['a' '' 0 128]", "['b' '' 0 128]",
     .code = DTKV_TOO_MANY_OWNED, .who = ONE_SESSION},
    {LIMIT (session_nodes_max), 1, PROTOCOL_MKDIR_TEMP, "['a' 0 128]", "['b' 0 128]",
     .code = DTKV_TOO_MANY_OWNED, .who = ONE_SESSION},
    {LIMIT (session_nodes_max), 1, PROTOCOL_LOCK, "['a' 0 0]", "['b' 0 0]",
     .code = DTKV_TOO_MANY_OWNED, .who = ONE_SESSION},
    // A kept reply without a body counts 32 bytes.
    {LIMIT (session_bytes_max), 32, PROTOCOL_PUT, "['a' '']", "['b' '']",
     .code = DTKV_SESSION_WINDOW_FULL, .who = ONE_NUMBERED},
    {LIMIT (session_all_bytes_max), 32, PROTOCOL_PUT, "['a' '']", "['b' '']",
     .code = DTKV_SESSION_WINDOW_FULL, .who = TWO_NUMBERED},
    // A condition counts 2 us.
    {LIMIT (transaction_ms_max), 1, PROTOCOL_TRANSACTION, "[[" FIVE (HUNDRED_CONDITIONS) "] []]",
     "[[" FIVE (HUNDRED_CONDITIONS) "[1 'a']] []]", .code = DTKV_BATCH_TOO_LARGE},
};

enum { ROWS = sizeof s_rows / sizeof s_rows[0] };

static dtkv_limits_t s_limits_of (const s_row_t *row)
{
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    uint32_t narrow = (uint32_t) row->limit;
    memcpy ((char *) &limits + row->place,
            row->bytes == sizeof narrow ? &narrow : (void *) &row->limit, row->bytes);
    return limits;
}

static int s_ask (kv_fixture_t *kv, const s_row_t *row, const char *body, unsigned number)
{
    kv->context.session_id = row->who == NOBODY ? 0 : row->who == TWO_NUMBERED ? number : 1;
    kv->context.session_seq = row->who == ONE_NUMBERED ? number : row->who == TWO_NUMBERED;
    kv->context.session_ack = 1;
    return dtkv_operation_writes (row->operation, NULL, 0)
               ? kv_apply_text (kv, row->operation, body)
               : kv_read_text (kv, row->operation, body);
}

START_TEST (what_reaches_a_limit_is_taken_and_one_more_is_not)
{
    const s_row_t *row = &s_rows[_i];
    dtkv_limits_t limits = s_limits_of (row);
    kv_fixture_t kv;
    char names[64];
    printf ("%s, operation %u\n", row->name, row->operation);
    kv_fixture_init (&kv, &limits);
    ck_assert_int_eq (kv_session (&kv, PROTOCOL_SESSION_OPEN, 50000), DTKV_SUCCESS); // 1
    ck_assert_int_eq (kv_session (&kv, PROTOCOL_SESSION_OPEN, 50000), DTKV_SUCCESS); // 2
    snprintf (names, sizeof names, "%s", row->before ? row->before : "");
    for (char *name = strtok (names, " "); name; name = strtok (NULL, " ")) {
        ck_assert_int_eq (kv_put (&kv, name, "", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    }
    ck_assert_int_eq (s_ask (&kv, row, row->fits, 1), DTKV_SUCCESS);
    uint64_t nodes = dtkv_store_nodes (kv.store);
    ck_assert_int_eq (s_ask (&kv, row, row->beyond, 2), row->code);
    ck_assert_str_eq (kv_reply (&kv), row->answer ? row->answer : "nil");
    ck_assert_uint_eq (dtkv_store_nodes (kv.store), nodes);
    dtkv_store_check (kv.store);
    kv_fixture_deinit (&kv);
}
END_TEST

START_TEST (every_limit_stands_in_the_table)
{
    for (size_t place = 0; place < offsetof (dtkv_limits_t, unknown_rights);) {
        const s_row_t *row = s_rows;
        while (row < s_rows + ROWS && row->place != place) {
            row++;
        }
        ck_assert_msg (row < s_rows + ROWS, "no test of the limit at byte %zu", place);
        place += row->bytes;
    }
    // The last field is not a size. test_dtkv_permit_narrow.c tests it.
    ck_assert_uint_eq (offsetof (dtkv_limits_t, unknown_rights) + 8, sizeof (dtkv_limits_t));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_limits");
    TCase *tcase = tcase_create ("limits");
    tcase_add_loop_test (tcase, what_reaches_a_limit_is_taken_and_one_more_is_not, 0, ROWS);
    tcase_add_test (tcase, every_limit_stands_in_the_table);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
