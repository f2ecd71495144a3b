#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/store/etcd_txn_check.h"
#include "tests/run_suite.h"

// Transactions as texts: "pa" puts a, "da" deletes it, "da-c" from a to before c, "da-" to the end of all
// keys, "r" reads; "(...)" is a transaction whose other branch stands behind a "|".

typedef struct {
    const char *place;
} s_text_t;

static ProtobufCBinaryData s_key (s_text_t *text)
{
    size_t bytes = strcspn (text->place, " -()|");
    ProtobufCBinaryData key = {bytes, (uint8_t *) text->place};
    text->place += bytes;
    return key;
}

static Etcdserverpb__TxnRequest *s_txn (s_text_t *text);

static Etcdserverpb__RequestOp *s_operation (s_text_t *text)
{
    Etcdserverpb__RequestOp *operation = dt_malloc (sizeof *operation);
    etcdserverpb__request_op__init (operation);
    char kind = *text->place++;
    if (kind == '(') {
        operation->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
        operation->request_txn = s_txn (text);
        text->place++;
    } else if (kind == 'p') {
        operation->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
        operation->request_put = dt_malloc (sizeof *operation->request_put);
        etcdserverpb__put_request__init (operation->request_put);
        operation->request_put->key = s_key (text);
    } else if (kind == 'd') {
        Etcdserverpb__DeleteRangeRequest *request = dt_malloc (sizeof *request);
        etcdserverpb__delete_range_request__init (request);
        operation->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
        operation->request_delete_range = request;
        request->key = s_key (text);
        if (*text->place == '-') {
            text->place++;
            request->range_end = s_key (text);
            if (request->range_end.len == 0) {
                request->range_end = (ProtobufCBinaryData){1, (uint8_t *) "\0"};
            }
        }
    } else if (kind == 'r') {
        operation->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
        operation->request_range = dt_malloc (sizeof *operation->request_range);
        etcdserverpb__range_request__init (operation->request_range);
        operation->request_range->key = s_key (text);
    }
    return operation;
}

static Etcdserverpb__TxnRequest *s_txn (s_text_t *text)
{
    Etcdserverpb__TxnRequest *txn = dt_malloc (sizeof *txn);
    etcdserverpb__txn_request__init (txn);
    txn->success = dt_zalloc (300, sizeof *txn->success);
    txn->failure = dt_zalloc (300, sizeof *txn->failure);
    bool failure = false;
    while (*text->place && *text->place != ')') {
        if (*text->place == ' ') {
            text->place++;
        } else if (*text->place == '|') {
            failure = true;
            text->place++;
        } else if (failure) {
            txn->failure[txn->n_failure++] = s_operation (text);
        } else {
            txn->success[txn->n_success++] = s_operation (text);
        }
    }
    return txn;
}

static void s_free (Etcdserverpb__TxnRequest *txn)
{
    for (int branch = 0; branch < 2; branch++) {
        Etcdserverpb__RequestOp **operations = branch ? txn->failure : txn->success;
        for (size_t i = 0; i < (branch ? txn->n_failure : txn->n_success); i++) {
            if (operations[i]->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN) {
                s_free (operations[i]->request_txn);
            } else if (operations[i]->request_case) {
                free (operations[i]->request_put); // whichever it is
            }
            free (operations[i]);
        }
        free (operations);
    }
    free (txn);
}

// -1: it is let in.
static int s_check (const char *text)
{
    s_text_t from = {text};
    Etcdserverpb__TxnRequest *txn = s_txn (&from);
    etcd_error_t error = 0;
    int result = etcd_txn_check (txn, ETCD_TXN_OPERATIONS_DEFAULT, &error) ? -1 : (int) error;
    s_free (txn);
    return result;
}

START_TEST (a_key_is_written_once)
{
    static const char *const
        good[] =
            {
                "",           "pa pb",   "pa|pa",   "pa db",    "da da",
                "da-c pc",    "db-d pa", "(pa|pa)", "(pa)(pb)", "(pa|pb)(pc|pd)",
                "pa (db) pc", "da- pb", // etcd does not look at deletions to the end
                "(pb)(db)",             // nor for what a later transaction deletes
            };
    static const char *const bad[] = {
        "pa pa",        "|pa pa",   "pa da",     "da pa",          "da-c pb",
        "da-c da-b pb", "pa (pa)",  "(pa)(pa)",  "(pa|pb)(pc|pb)", "da (pa)",
        "(da) pa",      "(|da) pa", "((pa)) pa", "da-z db-c py",
    };
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        ck_assert_msg (s_check (good[i]) == -1, "%s", good[i]);
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        ck_assert_msg (s_check (bad[i]) == ETCD_ERROR_DUPLICATE_KEY, "%s", bad[i]);
    }
}
END_TEST

START_TEST (all_levels_together_have_128_operations)
{
    char text[1024] = "";
    for (int i = 0; i < 127; i++) {
        strcat (text, "ra ");
    }
    size_t bytes = strlen (text);
    ck_assert_int_eq (s_check (strcat (text, "ra")), -1);
    ck_assert_int_eq (s_check (strcat (text, " ra")), ETCD_ERROR_TOO_MANY_OPERATIONS);
    text[bytes] = 0;
    ck_assert_int_eq (s_check (strcat (text, "()")), -1);
    text[bytes] = 0;
    ck_assert_int_eq (s_check (strcat (text, "(ra)")), ETCD_ERROR_TOO_MANY_OPERATIONS);
}
END_TEST

START_TEST (a_request_without_a_key_is_refused)
{
    ck_assert_int_eq (s_check ("p"), ETCD_ERROR_EMPTY_KEY);
    ck_assert_int_eq (s_check ("|d"), ETCD_ERROR_EMPTY_KEY);
    ck_assert_int_eq (s_check ("(r)"), ETCD_ERROR_EMPTY_KEY);
    ck_assert_int_eq (s_check ("x"), ETCD_ERROR_KEY_NOT_FOUND); // no operation at all
}
END_TEST

int main (void)
{
    TCase *tests = tcase_create ("check");
    tcase_add_test (tests, a_key_is_written_once);
    tcase_add_test (tests, all_levels_together_have_128_operations);
    tcase_add_test (tests, a_request_without_a_key_is_refused);
    Suite *suite = suite_create ("etcd_txn_check");
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
