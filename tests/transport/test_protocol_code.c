// The table of codes and reasons, and how a reason travels.

#include <check.h>
#include <string.h>

#include "tests/run_suite.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_reply.h"

// A value of one column, and the codes that have it, each between spaces.
typedef struct {
    const char *value, *codes;
} s_group_t;

// What release 0.3.0 answered. The last group is for all other codes.
static const s_group_t s_exits[] = {
    {"OK", " SUCCESS SUCCESS_OVERWRITE "},
    {"NOT_FOUND", " NOT_FOUND PARENT_DIR_NOT_EXISTS "},
    {"PRECONDITION",
     " DIR_EXISTS VALUE_EXISTS PARENT_NOT_DIR HAS_CHILDREN CAS_MISMATCH NOT_A_COUNTER "
     "BATCH_ABORTED FENCED NOT_OWNER NOT_TEMP_NODE IS_TEMP_NODE UNDER_TEMP_DIR PARENT_IS_LOCK "
     "NOT_LOCK_NODE IS_LOCK_NODE LOCK_BY_OTHER NOT_CAUGHT_UP NO_QUORUM BAD_CHANGE MOVED "
     "MOUNT_POINT SPANS_GROUPS SESSION_EXISTS IS_TOPIC NOT_TOPIC BEYOND_END NOT_HELD "
     "WRONG_CONSUMER DUPLICATE OUT_OF_SEQUENCE "},
    {"USAGE", " INVALID_KEY INVALID_VALUE INVALID_TTL CLIENT_REQ_ERROR INVALID UNKNOWN_GROUP "},
    {"LIMIT", " KEY_TOO_LONG VALUE_TOO_LONG BATCH_TOO_LARGE TOO_MANY_SESSIONS TOO_MANY_OWNED "
              "TOO_MANY_WATCHES TOO_BIG NO_SPACE NO_MEMORY OVER_QUOTA TOPIC_FULL "},
    {"GAP", " TRIMMED "},
    {"DENIED", " DENIED READ_ONLY "},
    {"UNAVAILABLE", " INSTALL_SNAPSHOT NOT_LEADER NOT_READY BUSY TIMEOUT STOPPING DISK_FAILED "
                    "SNAPSHOT_BUSY TOO_STALE CHANGE_BUSY CLOSED "},
    {"CORRUPT", " CORRUPT "},
    {"UNKNOWN", " OUTCOME_UNKNOWN "},
    {"ERROR", NULL},
};

static const s_group_t s_statuses[] = {
    {"400", " INVALID_KEY INVALID_VALUE INVALID_TTL INVALID_CURSOR CLIENT_REQ_ERROR INVALID "},
    {"403", " DENIED READ_ONLY "},
    {"404", " NOT_FOUND PARENT_DIR_NOT_EXISTS UNKNOWN_GROUP SESSION_UNKNOWN "},
    {"410", " COMPACTED TRIMMED "},
    {"412", " CAS_MISMATCH "},
    {"413", " VALUE_TOO_LONG TOO_BIG "},
    {"414", " KEY_TOO_LONG "},
    {"409",
     " DIR_EXISTS VALUE_EXISTS PARENT_NOT_DIR HAS_CHILDREN NOT_OWNER NOT_TEMP_NODE IS_TEMP_NODE "
     "UNDER_TEMP_DIR PARENT_IS_LOCK NOT_LOCK_NODE IS_LOCK_NODE LOCK_BY_OTHER IS_TOPIC NOT_TOPIC "
     "BEYOND_END NOT_HELD WRONG_CONSUMER FENCED DUPLICATE OUT_OF_SEQUENCE NOT_A_COUNTER "
     "BATCH_TOO_LARGE MOVED MOUNT_POINT SPANS_GROUPS NOT_CAUGHT_UP NO_QUORUM BAD_CHANGE "},
    {"503", " NOT_LEADER NOT_READY BUSY STOPPING DISK_FAILED INSTALL_SNAPSHOT CHANGE_BUSY "
            "TOO_STALE TOO_MANY_WATCHES CLOSED "},
    {"507", " OVER_QUOTA TOPIC_FULL NO_SPACE NO_MEMORY "},
    {"504", " TIMEOUT OUTCOME_UNKNOWN "},
    {"200", " SUCCESS SUCCESS_OVERWRITE "},
    // The release answered 500 for these three groups.
    {"409", " SESSION_EXISTS BATCH_ABORTED "},
    {"503", " TOO_MANY_SESSIONS SNAPSHOT_BUSY "},
    {"507", " TOO_MANY_OWNED "},
    {"500", NULL},
};

static const s_group_t s_etcd_errors[] = {
    {"KEY_NOT_FOUND", " PARENT_DIR_NOT_EXISTS "},
    {"REQUEST_TOO_LARGE", " KEY_TOO_LONG VALUE_TOO_LONG BATCH_TOO_LARGE TOO_BIG "},
    {"LEASE_NOT_FOUND", " NOT_FOUND SESSION_UNKNOWN "},
    {"TOO_MANY_LEASES", " TOO_MANY_SESSIONS "},
    {"TOO_MANY_LEASED", " TOO_MANY_OWNED "},
    {"TOO_MANY_WATCHES", " TOO_MANY_WATCHES "},
    {"LEASE_TTL_TOO_LARGE", " INVALID_TTL "},
    {"COMPACTED", " COMPACTED "},
    {"NO_SPACE", " OVER_QUOTA NO_SPACE NO_MEMORY "},
    {"TOO_MANY_REQUESTS", " BUSY SESSION_WINDOW_FULL "},
    {"NO_LEADER", " NOT_LEADER NOT_READY "},
    {"TIMEOUT", " TIMEOUT OUTCOME_UNKNOWN "},
    {"STOPPED", " STOPPING CLOSED "},
    {"UNHEALTHY", " DISK_FAILED "},
    {"PERMISSION_DENIED", " DENIED "},
    {"CORRUPT", " CORRUPT "},
    {"READ_ONLY", " READ_ONLY "},
    {"IS_TOPIC", " IS_TOPIC "},
    {"OLD_NODES", " UNKNOWN_OPERATION "},
    {"REFUSED", NULL},
};

static void s_expect (const s_group_t *group, const char *name, const char *value)
{
    while (group->codes && !strstr (group->codes, name)) {
        group++;
    }
    ck_assert_msg (strcmp (group->value, value) == 0, "%shas %s, but had %s", name, value,
                   group->value);
}

START_TEST (released_codes_keep_their_exit_codes_statuses_and_etcd_errors)
{
#define S_ROW(NAME, number, text, exit, status, etcd, ...)                                         \
    {" " #NAME " ", #exit, #status, #etcd, number},
    static const struct {
        const char *name, *exit, *status, *etcd;
        int number;
    } rows[] = {PROTOCOL_CODE_TABLE (S_ROW) DT_LIBRARY_TABLE (S_ROW)};
    int released = 0;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const int number = rows[i].number;
        if (number <= 56 || (number >= 64 && number <= 86) || number == 131 || number == 134) {
            s_expect (s_exits, rows[i].name, rows[i].exit);
            s_expect (s_statuses, rows[i].name, rows[i].status);
            s_expect (s_etcd_errors, rows[i].name, rows[i].etcd);
            released++;
        }
    }
    ck_assert_int_eq (released, 82);
}
END_TEST

START_TEST (an_unknown_number_has_an_empty_row)
{
    const int numbers[] = {-76, 63, 255, 65535, INT32_MAX};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        int code = numbers[i];
        ck_assert_ptr_null (protocol_code (code)->name);
        ck_assert_uint_eq (protocol_take_reason (&code), 0);
        ck_assert_int_eq (code, numbers[i]);
    }
}
END_TEST

START_TEST (a_reason_is_kept_with_its_text_and_only_for_its_code)
{
    enum { OVER_QUOTA = 46 };
    dt_buffer_t why = {0};
    ck_assert_uint_eq (protocol_why_reason (&why, OVER_QUOTA), 0);
    dt_buffer_printf (&why, "full");
    ck_assert_int_eq (protocol_why_end (&why, PROTOCOL_REASON_FIXED_LIMIT), OVER_QUOTA);
    ck_assert_str_eq ((const char *) why.data, "full");
    ck_assert_uint_eq (protocol_why_reason (&why, OVER_QUOTA), PROTOCOL_REASON_FIXED_LIMIT);
    ck_assert_uint_eq (protocol_why_reason (&why, -DT_ERR_BAD_CHANGE), 0);
    dt_buffer_clear (&why);
    dt_buffer_printf (&why, "full");
    ck_assert_int_eq (protocol_why_end (&why, OVER_QUOTA), OVER_QUOTA);
    ck_assert_uint_eq (protocol_why_reason (&why, OVER_QUOTA), 0);
    ck_assert_int_eq (protocol_why_end (NULL, PROTOCOL_REASON_FIXED_LIMIT), OVER_QUOTA);
    dt_buffer_deinit (&why);
}
END_TEST

START_TEST (a_reason_is_extra_8)
{
    static const uint8_t expected[] = {0x95, 1, 46, 0, 0xc0, 0x81, 8, 0xcd, 0x01, 0x0d};
    dt_buffer_t frame = {0};
    protocol_reply_t reply = {.id = 1, .code = 46, .reason = PROTOCOL_REASON_FIXED_LIMIT};
    protocol_reply_write (&frame, &reply);
    ck_assert_uint_eq (frame.bytes, sizeof expected);
    ck_assert_mem_eq (frame.data, expected, sizeof expected);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, expected, sizeof expected);
    reply.reason = 0;
    ck_assert_int_eq (protocol_reply_next (&cursor, &reply), 1);
    ck_assert_uint_eq (reply.reason, PROTOCOL_REASON_FIXED_LIMIT);
    dt_buffer_deinit (&frame);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("codes");
    tcase_add_test (tcase, released_codes_keep_their_exit_codes_statuses_and_etcd_errors);
    tcase_add_test (tcase, an_unknown_number_has_an_empty_row);
    tcase_add_test (tcase, a_reason_is_kept_with_its_text_and_only_for_its_code);
    tcase_add_test (tcase, a_reason_is_extra_8);
    Suite *suite = suite_create ("protocol_code");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
