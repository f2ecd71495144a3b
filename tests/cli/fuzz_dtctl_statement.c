// Transactions in their text and JSON forms: what is read is written and read again as the same.

#include <stdint.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/cli/data/dtctl_statement.h"
#include "dtkv/service/topic/topic_rules.h"
#include "dtkv/service/txn/txn_json.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_check_same (const txn_t *a, const txn_statement_t *one, const txn_t *b,
                          const txn_statement_t *other)
{
    dt_assert (one->verb == other->verb);
    dt_assert (one->given == other->given);
    dt_assert (one->batch.count == other->batch.count);
    for (txn_field_t field = TXN_PATH; field < TXN_NUMBER; field++) {
        dt_assert (one->bytes[field] == other->bytes[field]);
        dt_assert (memcmp (a->words.data + one->values[field], b->words.data + other->values[field],
                           one->bytes[field]) == 0);
    }
    for (txn_field_t field = TXN_NUMBER; field < TXN_PARENTS; field++) {
        dt_assert (one->values[field] == other->values[field]);
    }
}

static void s_check_again (const txn_t *self, const txn_statement_t *item)
{
    dtctl_statements_t again;
    dtctl_statement_problem_t problem;
    dt_buffer_t line = {0};
    dtctl_statements_init (&again);
    dt_buffer_printf (&line, "%s ", item->section == TXN_IF ? "if" : "then");
    dtctl_statement_write (self, item, &line);
    int rc = dtctl_statements_line (&again, line.data, line.bytes, 1, &problem);
    dt_assert (rc == 0);
    dt_assert (again.txn.count == 1);
    s_check_same (self, item, &again.txn, &again.txn.items[0]);
    dt_buffer_deinit (&line);
    dtctl_statements_deinit (&again);
}

static void s_check (const txn_t *txn)
{
    for (size_t i = 0; i < txn->count; i++) {
        const txn_statement_t *item = &txn->items[i];
        for (txn_field_t field = TXN_PATH; field < TXN_FIELDS; field++) {
            dt_assert (field >= TXN_NUMBER ||
                       item->values[field] + item->bytes[field] <= txn->words.bytes);
            dt_assert (txn_takes (item, field) || !txn_has (item, field));
            dt_assert (!txn_lacks (item, field));
        }
        dt_assert (i == 0 || item[-1].section <= item->section);
        dt_assert (txn_suits (item->verb, item->section));
        // The `do` spelling leaves it to the node to refuse times that text cannot say.
        if (item->values[TXN_DELAY] <= TOPIC_DELAY_MS_MAX && item->values[TXN_AT] < TOPIC_AT_MS_END) {
            s_check_again (txn, item);
        }
    }
    dt_txn_t *built = txn_build (txn);
    dt_txn_destroy (&built);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    dtctl_statements_t statements;
    dtctl_statement_problem_t problem = {0};
    dtctl_statements_init (&statements);
    if (dtctl_statements_parse (&statements, data, bytes, &problem) != 0) {
        dt_assert (problem.problem[0] != 0);
    }
    s_check (&statements.txn);
    dtctl_statements_deinit (&statements);

    // As the console reads it.
    txn_reader_t reader = {.txn = &statements.txn, .native = TXN_SPELLING_DO};
    json_t *root = json_loadb ((const char *) data, bytes, JSON_ALLOW_NUL, NULL);
    if (root && !txn_json_read (&reader, root)) {
        dt_assert (reader.problem.text[0] != 0);
    }
    json_decref (root);
    s_check (&statements.txn);
    dtctl_statements_deinit (&statements);
    return 0;
}
