// Transactions in their text and JSON forms: what is read is written and read again as the same.

#include <stdint.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/cli/data/dtctl_statement.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_check_same (const dtctl_statements_t *a, const dtctl_statement_t *one,
                          const dtctl_statements_t *b, const dtctl_statement_t *other)
{
    dt_assert (one->verb == other->verb);
    dt_assert (one->number == other->number || !dtctl_verb_needs (one->verb).number);
    dt_assert (one->parents == other->parents);
    dt_assert (one->recursive == other->recursive);
    dt_assert (one->previous == other->previous);
    dt_assert (one->due.is_given == other->due.is_given);
    dt_assert (one->due.delay_ms == other->due.delay_ms);
    dt_assert (one->due.at_ms == other->due.at_ms);
    dt_assert (one->keep_existing == other->keep_existing);
    dt_assert (one->has_key == other->has_key);
    dt_assert (one->key_bytes == other->key_bytes);
    dt_assert (one->name_bytes == other->name_bytes);
    dt_assert (one->path_bytes == other->path_bytes);
    dt_assert (one->value_bytes == other->value_bytes);
    dt_assert (memcmp (a->words.data + one->path_at, b->words.data + other->path_at,
                       one->path_bytes) == 0);
    dt_assert (memcmp (a->words.data + one->value_at, b->words.data + other->value_at,
                       one->value_bytes) == 0);
}

static void s_check_again (const dtctl_statements_t *self, const dtctl_statement_t *item)
{
    dtctl_statements_t again;
    dtctl_statement_problem_t problem;
    dt_buffer_t line = {0};
    dtctl_statements_init (&again);
    dt_buffer_printf (&line, "%s ", item->section == DTCTL_SECTION_IF ? "if" : "then");
    dtctl_statement_write (self, item, &line);
    int rc = dtctl_statements_line (&again, line.data, line.bytes, 1, &problem);
    dt_assert (rc == 0);
    dt_assert (again.count == 1);
    s_check_same (self, item, &again, &again.items[0]);
    dt_buffer_deinit (&line);
    dtctl_statements_deinit (&again);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    dtctl_statements_t statements;
    dtctl_statement_problem_t problem = {0};
    dtctl_statements_init (&statements);
    if (dtctl_statements_parse (&statements, data, bytes, &problem) != 0) {
        dt_assert (problem.problem[0] != 0);
    }
    for (size_t i = 0; i < statements.count; i++) {
        const dtctl_statement_t *item = &statements.items[i];
        dt_assert (item->path_at + item->path_bytes <= statements.words.bytes);
        dt_assert (item->value_at + item->value_bytes <= statements.words.bytes);
        dt_assert (i == 0 || item[-1].section <= item->section);
        dt_assert ((item->section == DTCTL_SECTION_IF) == dtctl_verb_is_condition (item->verb));
        s_check_again (&statements, item);
    }
    dtctl_statements_deinit (&statements);
    return 0;
}
