// The state machine of demos/sqlite, and what dt_machine_check finds in machines on disk.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "demos/sqlite/sql.h"
#include "raft/machine/dt_machine_check.h"
#include "raft/machine/dt_machine_disk.h"
#include "raft/machine/dt_machine_scratch.h"
#include "tests/run_suite.h"

// Each has a number in the place of the question mark. The first three are queries.
static const char *const s_statements[] = {
    "SELECT count(*), total(id), max(v), ? FROM t",
    "SELECT *, ? FROM sqlite_master",
    "INSERT OR ROLLBACK INTO t VALUES (?, 2)",
    "CREATE TABLE t (id INTEGER PRIMARY KEY, v DEFAULT CURRENT_TIMESTAMP) -- ?",
    "INSERT INTO t VALUES (?, hex(zeroblob(900)))",
    "INSERT INTO t DEFAULT VALUES RETURNING *, ?",
    "INSERT OR ROLLBACK INTO t VALUES (?, 1)",
    "INSERT INTO t (v) VALUES (last_insert_rowid() + ?) RETURNING *",
    "UPDATE t SET v = random() WHERE id = ?",
    "DELETE FROM t WHERE id = ?",
    "DELETE FROM t; nonsense ?",
    "CREATE INDEX i ON t (v) WHERE id > ?",
    "DROP INDEX i -- ?",
};

static bool s_make (void *argument, uint64_t chance, uint16_t *operation, dt_buffer_t *payload)
{
    (void) argument;
    *operation = chance % (sizeof s_statements / sizeof *s_statements);
    char sql[128];
    snprintf (sql, sizeof sql, "%s", s_statements[*operation]);
    *strchr (sql, '?') = (char) ('0' + (chance >> 32) % 10);
    dt_buffer_write (payload, sql, strlen (sql));
    return *operation >= 3;
}

static char s_error[500];

static int s_check (dt_machine_t *(*create) (void *), void *argument, uint64_t seed)
{
    const dt_machine_check_t check = {create, s_make, argument, seed, 300};
    return dt_machine_check (&check, s_error, sizeof s_error);
}

START_TEST (the_demo_passes_the_check)
{
    ck_assert_msg (s_check (sql_machine_new, NULL, (uint64_t) _i) == 0, "%s", s_error);
}
END_TEST

static dt_machine_disk_t s_disk; // The demo's own.

static int s_commit_nothing (dt_machine_t *machine, const uint8_t *token, size_t bytes)
{
    static unsigned calls;
    return ++calls % 2 ? 0 : s_disk.commit (machine, token, bytes);
}

static int s_commit_text (dt_machine_t *machine, const uint8_t *token, size_t bytes)
{
    return s_disk.commit (machine, token, strnlen ((const char *) token, bytes));
}

static int s_commit_fails (dt_machine_t *machine, const uint8_t *token, size_t bytes)
{
    (void) machine, (void) token, (void) bytes;
    dt_machine_fail ("no space");
    return -1;
}

typedef struct {
    int (*commit) (dt_machine_t *, const uint8_t *, size_t);
    const char *finding;
} s_fault_t;

static s_fault_t s_faults[] = {
    {s_commit_nothing, ", step "},
    {s_commit_text, "the token of the last commit and the one from `open` differ"},
    {s_commit_fails, "commit has failed: no space"},
    {NULL, "needs `size`, `open`, `commit` and `close`"},
};

static dt_machine_t *s_create_faulty (void *fault)
{
    s_disk.size = sizeof s_disk;
    dt_machine_t *machine = dt_machine_create (sql_machine_new, NULL, 1, &s_disk);
    dt_machine_disk_t disk = s_disk;
    disk.commit = ((s_fault_t *) fault)->commit;
    dt_machine_use_disk (&disk);
    return machine;
}

START_TEST (the_check_finds_a_faulty_commit)
{
    ck_assert_int_eq (s_check (s_create_faulty, &s_faults[_i], 1), 1);
    ck_assert_msg (strstr (s_error, s_faults[_i].finding), "%s", s_error);
}
END_TEST

static dt_machine_t *s_machine;

static const char *s_apply (const char *sql)
{
    dt_buffer_t *reply = dt_buffer_new ();
    const dt_entry_t entry = {.payload = (const uint8_t *) sql,
                              .payload_bytes = (uint32_t) strlen (sql),
                              .wall_ms = 1700000000000};
    ck_assert_msg (s_machine->ops->apply (s_machine, &entry, reply) != DT_MACHINE_STOP, "%s", sql);
    dt_buffer_write (reply, "", 1);
    snprintf (s_error, sizeof s_error, "%s", dt_buffer_bytes (reply, &(size_t){0}));
    dt_buffer_destroy (&reply);
    return s_error;
}

static const char *const s_answers[][2] = {
    {"SELECT datetime('now', 'utc', 'localtime'), CURRENT_DATE", "2023-11-14 22:13:20|2023-11-14"},
    {"SELECT value FROM json_each('[7]')", "7\n"},
    {"CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT, c); ALTER TABLE a RENAME TO b; ALTER "
     "TABLE b "
     "DROP COLUMN c; INSERT INTO b DEFAULT VALUES RETURNING id; DROP TABLE b",
     "1\n"},
    {"CREATE TABLE d (a DEFAULT (randomblob(4))); INSERT INTO d DEFAULT VALUES",
     "not deterministic"},
    {"INSERT INTO t VALUES (total_changes())", "not deterministic"},
    {"DELETE FROM t; COMMIT", "one transaction"},
    {"INSERT OR FAIL INTO t VALUES (2), (1)", "UNIQUE constraint failed"},
    {"INSERT OR ROLLBACK INTO t VALUES (2), (1)", "UNIQUE constraint failed"},
    {"INSERT INTO t VALUES (9223372036854775807)", "largest rowid"},
    {"CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO a VALUES "
     "(9223372036854775807), (NULL)",
     "largest rowid"},
    {"CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT, b NOT NULL); INSERT OR IGNORE INTO a "
     "VALUES "
     "(9223372036854775807, NULL), (NULL, 1)",
     "largest rowid"},
    {"CREATE TEMP TABLE x (a)", "not replicated"},
    {"CREATE TABLE temp.x (a)", "not replicated"},
    {"CREATE TEMP TRIGGER x AFTER INSERT ON t BEGIN SELECT 1; END", "not replicated"},
    {"ATTACH ':memory:' AS other", "not replicated"},
    {"SELECT * FROM pragma_page_count", "not replicated"},
    {"SELECT * FROM dbstat", "no such table"},
    {"VACUUM", "cannot VACUUM"},
    {"CREATE TABLE c (token, digest); INSERT INTO c SELECT * FROM dongting_token", "reserved"},
    {"CREATE TABLE c AS SELECT * FROM (SELECT 1 token) NATURAL FULL JOIN 'dongting_token'",
     "reserved"},
    {"CREATE VIEW v AS SELECT * FROM (SELECT 1 rootpage) NATURAL FULL JOIN sqlite_schema",
     "reserved"},
    {"CREATE TABLE c (a); INSERT INTO c SELECT * FROM t WHERE id <> 'dongting' RETURNING a", "1\n"},
    {"SELECT fts3_tokenizer('simple')", "no such function"},
    {"INSERT INTO t VALUES (length(fts5_source_id()))", "no such function"},
    {"ALTER TABLE t ADD COLUMN c CHECK (c > 0); SELECT 'added'", "added"},
    {"DROP TABLE dongting_token", "reserved"},
    {"CREATE TRIGGER x AFTER INSERT ON Dongting_Token BEGIN DELETE FROM t; END", "reserved"},
    {"INSERT INTO t VALUES (2) RETURNING zeroblob(5000000)", "larger than 4 MiB"},
    {"SELECT hex(zeroblob(900000000))", "too big"},
};

START_TEST (sql_gets_its_answer_and_earlier_commands_stay)
{
    char *directory = machine_scratch_new ();
    s_disk.size = sizeof s_disk;
    s_machine = dt_machine_create (sql_machine_new, NULL, 1, &s_disk);
    ck_assert_int_eq (s_disk.open (s_machine, directory, NULL), 0);
    s_apply ("CREATE TABLE t (id INTEGER PRIMARY KEY); INSERT INTO t VALUES (1)");
    ck_assert_msg (strstr (s_apply (s_answers[_i][0]), s_answers[_i][1]), "%s", s_error);
    ck_assert_str_eq (s_apply ("SELECT id FROM t"), "1\n");
    ck_assert_int_eq (s_disk.commit (s_machine, (const uint8_t *) "t", 1), 0);
    s_disk.close (s_machine);
    s_machine->ops->destroy (s_machine);
    machine_scratch_destroy (&directory);
}
END_TEST

START_TEST (a_changed_byte_gets_into_no_snapshot)
{
    char *directory = machine_scratch_new ();
    s_disk.size = sizeof s_disk;
    s_machine = dt_machine_create (sql_machine_new, NULL, 1, &s_disk);
    ck_assert_int_eq (s_disk.open (s_machine, directory, NULL), 0);
    s_apply ("CREATE TABLE t (v); INSERT INTO t VALUES (hex(zeroblob(9000)))");
    ck_assert_int_eq (s_disk.commit (s_machine, (const uint8_t *) "t", 1), 0);
    dt_machine_snapshot_t *snapshot = s_machine->ops->snapshot_begin (s_machine);
    snprintf (s_error, sizeof s_error, "%s/data.sqlite", directory);
    FILE *file = fopen (s_error, "r+");
    ck_assert (fseek (file, -5000, SEEK_END) == 0 && fputc ('X', file) == 'X' &&
               fclose (file) == 0);
    dt_buffer_t *out = dt_buffer_new ();
    const char *why = NULL;
    for (bool done = false; !done && !why; why = dt_machine_failure ()) {
        s_machine->ops->snapshot_next (snapshot, 1, out, &done);
    }
    ck_assert_pstr_eq (why, "database disk image is malformed");
    dt_buffer_destroy (&out);
    s_machine->ops->snapshot_end (&snapshot);
    s_disk.close (s_machine);
    s_machine->ops->destroy (s_machine);
    machine_scratch_destroy (&directory);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("sqlite_demo");
    tcase_set_timeout (tcase, 60);
    tcase_add_loop_test (tcase, the_demo_passes_the_check, 1, 4);
    tcase_add_loop_test (tcase, the_check_finds_a_faulty_commit, 0,
                         sizeof s_faults / sizeof *s_faults);
    tcase_add_loop_test (tcase, sql_gets_its_answer_and_earlier_commands_stay, 0,
                         sizeof s_answers / sizeof *s_answers);
    tcase_add_test (tcase, a_changed_byte_gets_into_no_snapshot);
    Suite *suite = suite_create ("sqlite_demo");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
