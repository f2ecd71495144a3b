// The state machine of demos/sqlite, and what dt_machine_check finds in machines on disk.

#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "demos/sqlite/pages.h"
#include "demos/sqlite/script.h"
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

// It keeps a text in one file, after its token and without a checksum, and has no digest.
typedef struct {
    dt_machine_t machine;
    char path[4096];
    struct {
        char text[20000];
    } head;
    char saved[20000];
    size_t restored;
    bool repeats; // Its `open` applies the last command again.
} s_plain_t;

static int s_plain_open (dt_machine_t *machine, const char *directory, dt_buffer_t *token)
{
    s_plain_t *self = (s_plain_t *) machine;
    snprintf (self->path, sizeof self->path, "%s/file", directory);
    memset (&self->head, 0, sizeof self->head);
    self->restored = 0;
    FILE *file = fopen (self->path, "r");
    if (file) {
        ck_assert (fread (&self->head, 1, sizeof self->head, file) <= sizeof self->head);
        for (int byte; (byte = getc (file)) != EOF;) {
            dt_buffer_write (token, &(char){(char) byte}, 1);
        }
        fclose (file);
        self->head.text[0] = (char) (self->head.text[0] + self->repeats);
    }
    return 0;
}

static int s_plain_commit (dt_machine_t *machine, const uint8_t *token, size_t bytes)
{
    s_plain_t *self = (s_plain_t *) machine;
    FILE *file = fopen (self->path, "w");
    fwrite (&self->head, sizeof self->head, 1, file);
    fwrite (token, 1, bytes, file);
    return fclose (file);
}

static void s_plain_close (dt_machine_t *machine)
{
    (void) machine;
}

static int s_plain_apply (dt_machine_t *machine, const dt_entry_t *entry, dt_buffer_t *reply)
{
    (void) entry, (void) reply;
    ((s_plain_t *) machine)->head.text[0]++;
    return 0;
}

static int s_plain_query (const dt_machine_t *machine, uint16_t operation, const uint8_t *payload,
                          size_t bytes, dt_buffer_t *reply)
{
    (void) operation, (void) payload, (void) bytes;
    const s_plain_t *self = (const s_plain_t *) machine;
    dt_buffer_write (reply, self->head.text, sizeof self->head.text);
    return 0;
}

static dt_machine_snapshot_t *s_plain_begin (dt_machine_t *machine)
{
    s_plain_t *self = (s_plain_t *) machine;
    memcpy (self->saved, self->head.text, sizeof self->saved);
    return (dt_machine_snapshot_t *) self;
}

static void s_plain_next (dt_machine_snapshot_t *snapshot, size_t bytes_max, dt_buffer_t *out,
                          bool *done)
{
    (void) bytes_max;
    const s_plain_t *self = (s_plain_t *) snapshot;
    dt_buffer_write (out, self->saved, sizeof self->saved);
    *done = true;
}

static void s_plain_end (dt_machine_snapshot_t **snapshot_p)
{
    *snapshot_p = NULL;
}

static int s_plain_nothing (dt_machine_t *machine)
{
    (void) machine;
    return 0;
}

static int s_plain_feed (dt_machine_t *machine, const uint8_t *data, size_t bytes)
{
    s_plain_t *self = (s_plain_t *) machine;
    memcpy (self->head.text + self->restored, data, bytes);
    self->restored += bytes;
    return 0;
}

static void s_plain_destroy (dt_machine_t *machine)
{
    free (machine);
}

static dt_machine_t *s_create_plain (void *repeats)
{
    static const dt_machine_ops_t ops = {.apply = s_plain_apply,
                                         .query = s_plain_query,
                                         .snapshot_begin = s_plain_begin,
                                         .snapshot_next = s_plain_next,
                                         .snapshot_end = s_plain_end,
                                         .restore_begin = s_plain_nothing,
                                         .restore_feed = s_plain_feed,
                                         .restore_finish = s_plain_nothing,
                                         .destroy = s_plain_destroy};
    const dt_machine_disk_t disk = {sizeof disk, s_plain_open, s_plain_commit, s_plain_close};
    dt_machine_use_disk (&disk);
    s_plain_t *self = calloc (1, sizeof *self);
    self->machine.ops = &ops;
    self->repeats = *(bool *) repeats;
    return &self->machine;
}

START_TEST (the_check_finds_data_that_is_wrong_after_a_restart)
{
    ck_assert_int_eq (s_check (s_create_plain, &(bool){true}, 1), 1);
    ck_assert_msg (strstr (s_error, "the replies to a query differ"), "%s", s_error);
}
END_TEST

START_TEST (the_check_finds_a_snapshot_that_copies_damage)
{
    ck_assert_int_eq (s_check (s_create_plain, &(bool){false}, 1), 1);
    ck_assert_msg (strstr (s_error, "has copied a damaged file"), "%s", s_error);
}
END_TEST

static dt_machine_t *s_machine;
static char *s_directory;
static char s_path[4096]; // Of the database.

static int s_open (void)
{
    s_directory = s_directory ? s_directory : machine_scratch_new ();
    snprintf (s_path, sizeof s_path, "%s/data.sqlite", s_directory);
    s_disk.size = sizeof s_disk;
    s_machine = dt_machine_create (sql_machine_new, NULL, 1, &s_disk);
    return s_disk.open (s_machine, s_directory, NULL);
}

static void s_close (void)
{
    s_disk.close (s_machine);
    s_machine->ops->destroy (s_machine);
}

static void s_finish (void)
{
    s_close ();
    machine_scratch_destroy (&s_directory);
}

static void s_commit (void)
{
    ck_assert_int_eq (s_disk.commit (s_machine, (const uint8_t *) "t", 1), 0);
}

static const char *s_text (dt_buffer_t *reply)
{
    dt_buffer_write (reply, "", 1);
    snprintf (s_error, sizeof s_error, "%s", dt_buffer_bytes (reply, &(size_t){0}));
    dt_buffer_destroy (&reply);
    return s_error;
}

static const char *s_ask (const char *sql)
{
    dt_buffer_t *reply = dt_buffer_new ();
    s_machine->ops->query (s_machine, 0, (const uint8_t *) sql, strlen (sql), reply);
    return s_text (reply);
}

static uint64_t s_wall_ms = 1700000000000;

static const char *s_apply (const char *sql)
{
    dt_buffer_t *reply = dt_buffer_new ();
    const dt_entry_t entry = {.payload = (const uint8_t *) sql,
                              .payload_bytes = (uint32_t) strlen (sql),
                              .wall_ms = s_wall_ms};
    ck_assert_msg (s_machine->ops->apply (s_machine, &entry, reply) != DT_MACHINE_STOP, "%s", sql);
    return s_text (reply);
}

#define ROWS(count)                                                                                \
    "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT " #count ") "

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
    {"INSERT INTO t VALUES (2 + pow(2, 3))", "pow() is not deterministic"},
    {"CREATE TABLE c AS SELECT log(2)", "log() is not deterministic"},
    {"PRAGMA foreign_keys=OFF; SELECT 'loaded'", "loaded"},
    {"PRAGMA foreign_keys=ON", "not replicated"},
    {"SELECT sqrt(4), floor(2.5)", "2.0|2.0"},
    {"CREATE TABLE c (a); INSERT INTO c " ROWS (1e5) "SELECT zeroblob(9000) FROM n", "512 MiB"},
    {"DELETE FROM t; " ROWS (99) "SELECT length(max(z)) FROM (SELECT zeroblob(9e6) || i z FROM n "
                                 "ORDER BY -i LIMIT 99)",
     "512 MiB"},
    {"CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT); CREATE TABLE IF NOT EXISTS t (a); "
     "SELECT 'made'",
     "made"},
    {"CREATE TABLE a (b, c AS (b + 1), d AS (c) STORED, PRIMARY KEY (b)) WITHOUT ROWID; "
     "INSERT INTO a VALUES (1); UPDATE a SET b = 2; DELETE FROM a RETURNING d",
     "3\n"},
};

START_TEST (sql_gets_its_answer_and_earlier_commands_stay)
{
    ck_assert_int_eq (s_open (), 0);
    s_apply ("CREATE TABLE t (id INTEGER PRIMARY KEY); INSERT INTO t VALUES (1)");
    ck_assert_msg (strstr (s_apply (s_answers[_i][0]), s_answers[_i][1]), "%s", s_error);
    ck_assert_str_eq (s_apply ("SELECT id FROM t"), "1\n");
    s_commit ();
    ck_assert_str_eq (s_ask ("PRAGMA quick_check"), "ok\n");
    s_finish ();
}
END_TEST

// Each statement is cheap in steps.
START_TEST (the_limits_hold_for_the_whole_request)
{
    ck_assert_int_eq (s_open (), 0);
    sqlite3_str *sql = sqlite3_str_new (NULL);
    for (int i = 0; i < 20000; i++) {
        sqlite3_str_appendall (sql, "SELECT typeof(zeroblob(1000000) || 'x');");
    }
    ck_assert_msg (strstr (s_apply (sqlite3_str_value (sql)), "400 million steps"), "%s", s_error);
    sqlite3_free (sqlite3_str_finish (sql));
    s_finish ();
}
END_TEST

START_TEST (a_long_chain_of_subqueries_does_not_overflow_the_stack)
{
    ck_assert_int_eq (s_open (), 0);
    sqlite3_str *sql = sqlite3_str_new (NULL);
    sqlite3_str_appendall (sql, "WITH a0 AS (SELECT * FROM a1)");
    for (int i = 1; i < 20000; i++) {
        sqlite3_str_appendf (sql, ", a%d AS (SELECT * FROM a%d)", i, i + 1);
    }
    sqlite3_str_appendall (sql, ", a20000 AS (SELECT 1) SELECT * FROM a0");
    s_apply (sqlite3_str_value (sql));
    ck_assert_msg (strstr (s_error, "nested too deep"), "%s", s_error);
    ck_assert_str_eq (s_apply ("SELECT 1"), "1\n");
    sqlite3_free (sqlite3_str_finish (sql));
    s_finish ();
}
END_TEST

// The time is the only thing that this test can make differ between two replicas.
static const char *const s_timed[] = {
    "INSERT INTO t VALUES (CURRENT_TIME)",        "UPDATE t SET a = julianday()",
    "DELETE FROM t WHERE a = strftime('%s') % 2", "DELETE FROM w WHERE a = strftime('%s') % 2",
    "CREATE TABLE c AS SELECT CURRENT_TIME",
};

START_TEST (replicas_that_compute_other_rows_get_other_digests)
{
    uint64_t digests[3];
    for (int i = 0; i < 3; i++) {
        s_wall_ms += i == 2 ? 1000 : 0;
        ck_assert_int_eq (s_open (), 0);
        s_apply ("CREATE TABLE t (a); CREATE TABLE w (a PRIMARY KEY) WITHOUT ROWID;"
                 "INSERT INTO t VALUES (0), (1); INSERT INTO w VALUES (0), (1)");
        ck_assert_str_eq (s_apply (s_timed[_i]), "");
        digests[i] = s_machine->ops->digest (s_machine);
        s_finish ();
    }
    ck_assert_uint_eq (digests[0], digests[1]);
    ck_assert_uint_ne (digests[1], digests[2]);
}
END_TEST

static void s_change_byte (const char *path, long from_end)
{
    FILE *file = fopen (path, "r+");
    ck_assert (fseek (file, -from_end, SEEK_END) == 0 && fputc ('X', file) == 'X');
    ck_assert_int_eq (fclose (file), 0);
}

static const char *s_snapshot_failure (void)
{
    dt_machine_snapshot_t *snapshot = s_machine->ops->snapshot_begin (s_machine);
    dt_buffer_t *out = dt_buffer_new ();
    const char *why = NULL;
    for (bool done = false; !done && !why; why = dt_machine_failure ()) {
        s_machine->ops->snapshot_next (snapshot, 1, out, &done);
    }
    dt_buffer_destroy (&out);
    s_machine->ops->snapshot_end (&snapshot);
    return why;
}

static void s_store_large_value (void)
{
    ck_assert_int_eq (s_open (), 0);
    s_apply ("CREATE TABLE t (v); INSERT INTO t VALUES (hex(zeroblob(2000000)))");
}

START_TEST (a_changed_byte_gets_into_no_answer_and_no_snapshot)
{
    s_store_large_value ();
    s_commit ();
    s_change_byte (s_path, 3000000);
    ck_assert_pstr_eq (s_snapshot_failure (), "a page of the database is damaged");
    s_close ();
    ck_assert_int_eq (s_open (), 0);
    ck_assert_str_eq (s_ask ("SELECT count(*) FROM t"), "1\n");
    const char sql[] = "UPDATE t SET v = v || 1";
    const dt_entry_t entry = {.payload = (const uint8_t *) sql, .payload_bytes = sizeof sql - 1};
    dt_buffer_t *reply = dt_buffer_new ();
    ck_assert_int_eq (s_machine->ops->apply (s_machine, &entry, reply), DT_MACHINE_STOP);
    const uint8_t query[] = "SELECT length(v) FROM t";
    ck_assert_int_eq (s_machine->ops->query (s_machine, 0, query, sizeof query - 1, reply),
                      DT_MACHINE_STOP);
    ck_assert_pstr_eq (dt_machine_failure (), "a page of the database is damaged");
    dt_buffer_destroy (&reply);
    s_finish ();
}
END_TEST

START_TEST (a_page_whose_write_was_lost_gets_into_no_answer_and_no_snapshot)
{
    enum { ROW_OFFSET = 2 * PAGE_BYTES };
    char old[PAGE_BYTES];
    ck_assert_int_eq (s_open (), 0);
    s_apply ("CREATE TABLE t (v); INSERT INTO t VALUES ('old')");
    s_commit ();
    const int fd = open (s_path, O_RDWR);
    ck_assert_int_eq (pread (fd, old, sizeof old, ROW_OFFSET), sizeof old);
    s_apply ("UPDATE t SET v = 'new'");
    s_commit ();
    s_close ();
    ck_assert_int_eq (pwrite (fd, old, sizeof old, ROW_OFFSET), sizeof old);
    close (fd);
    ck_assert_int_eq (s_open (), 0);
    ck_assert_ptr_null (strstr (s_ask ("SELECT v FROM t"), "old"));
    ck_assert_ptr_nonnull (strstr (dt_machine_failure (), "not the one last written"));
    ck_assert_ptr_nonnull (strstr (s_snapshot_failure (), "not the one last written"));
    s_finish ();
}
END_TEST

START_TEST (pages_that_were_freed_before_their_first_write_have_checksums)
{
    ck_assert_int_eq (s_open (), 0);
    s_apply ("CREATE TABLE t (v); INSERT INTO t VALUES (zeroblob(900000)), (zeroblob(9000));"
             "DELETE FROM t WHERE rowid = 1");
    s_commit ();
    ck_assert_pstr_eq (s_snapshot_failure (), NULL);
    s_finish ();
}
END_TEST

START_TEST (a_truncated_file_does_not_open)
{
    s_store_large_value ();
    s_commit ();
    s_close ();
    struct stat status;
    ck_assert_int_eq (stat (s_path, &status), 0);
    ck_assert_int_eq (truncate (s_path, status.st_size - (_i ? 2000 : 4096)), 0);
    ck_assert_int_ne (s_open (), 0);
    s_finish ();
}
END_TEST

// A second name keeps the file that the commit deletes.
START_TEST (a_commit_that_a_crash_has_cut_is_finished_unless_its_file_is_damaged)
{
    s_store_large_value ();
    ck_assert_int_eq (chdir (s_directory), 0);
    ck_assert_int_eq (link ("changes.new", "kept"), 0);
    s_commit ();
    s_close ();
    ck_assert (rename ("kept", "changes") == 0 && truncate (s_path, 10000) == 0);
    if (_i == 1) {
        s_change_byte ("changes", 100000);
    }
    ck_assert (_i != 2 || truncate ("changes", 500L * 4104) == 0);
    ck_assert_int_eq (s_open (), _i ? -1 : 0);
    if (_i == 0) {
        ck_assert_str_eq (s_ask ("SELECT length(v) FROM t"), "4000000\n");
    }
    ck_assert_int_eq (chdir ("/"), 0);
    s_finish ();
}
END_TEST

// An input, and its requests. Each has a bar after it.
static const char *const s_scripts[][2] = {
    {"A; B;\nC\n; -- ;\n/* only;\n*/ -- comments", "A; B;\n|C\n; -- ;\n|"},
    {"A ';\n', \";\", `;`, [;'] /** ; **/ - / 'it''s';",
     "A ';\n', \";\", `;`, [;'] /** ; **/ - / 'it''s';|"},
    {"\xef\xbb\xbf-- gone\r\n /**/ .remove 9 \r\nA;\r\n", ".remove 9|A;\r\n|"},
    {"begin immediate;\nA;\nB;\nCommit;\nC;", "\nA;\nB;\n\n|C;|"},
    {"A; BEGIN;\nB;\nROLLBACK /* to */;\nBEGIN;END TRANSACTION;", "A; \n||"},
    {"BEGIN;\nA;\nROLLBACK TO s;\n.remove 9\nCOMMIT;", "\nA;\nROLLBACK TO s;\n.remove 9\n|"},
    {"BEGIN\nA;\nB;\nCOMMIT;\nC;", "BEGIN\nA;\nB;\n\n|C;|"},
    {"BEGIN;\nA;\nCOMMIT\nB;\nC;", "\nA;\nCOMMIT\nB;\n|C;|"},
    {"BEGIN;\nA;\nROLLBACK TRANSACTION\nB;\nC;", "\nA;\nROLLBACK TRANSACTION\nB;\n|C;|"},
    {"SAVEPOINT s;\nA;\nRELEASE s;\nB;", "SAVEPOINT s;\nA;\nRELEASE s;\n|B;|"},
    {"create\ntrigger t BEGIN\nA CASE END;\nB;\nend ;\nC;",
     "create\ntrigger t BEGIN\nA CASE END;\nB;\nend ;\n|C;|"},
    {"A;\nBEGIN;\nB;\n", "A;\n|the last transaction was not run, because it lacks COMMIT|"},
    {"BEGIN; A; COMMIT", "the end of the input was not run, because it lacks a semicolon|"},
};

START_TEST (a_script_is_divided_into_whole_transactions)
{
    FILE *input = fmemopen ((char *) s_scripts[_i][0], strlen (s_scripts[_i][0]), "r");
    dt_buffer_t *all = dt_buffer_new ();
    for (script_request_t next; (next = script_read (input)).kind != SCRIPT_END;) {
        dt_buffer_write (all, next.text, next.bytes);
        dt_buffer_write (all, "|", 1);
    }
    ck_assert_str_eq (s_text (all), s_scripts[_i][1]);
    fclose (input);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("sqlite_demo");
    tcase_add_loop_test (tcase, the_demo_passes_the_check, 1, 4);
    tcase_add_loop_test (tcase, the_check_finds_a_faulty_commit, 0,
                         sizeof s_faults / sizeof *s_faults);
    tcase_add_loop_test (tcase, sql_gets_its_answer_and_earlier_commands_stay, 0,
                         sizeof s_answers / sizeof *s_answers);
    tcase_add_test (tcase, the_check_finds_data_that_is_wrong_after_a_restart);
    tcase_add_test (tcase, the_check_finds_a_snapshot_that_copies_damage);
    tcase_add_test (tcase, the_limits_hold_for_the_whole_request);
    tcase_add_test (tcase, a_long_chain_of_subqueries_does_not_overflow_the_stack);
    tcase_add_loop_test (tcase, replicas_that_compute_other_rows_get_other_digests, 0,
                         sizeof s_timed / sizeof *s_timed);
    tcase_add_test (tcase, a_changed_byte_gets_into_no_answer_and_no_snapshot);
    tcase_add_test (tcase, a_page_whose_write_was_lost_gets_into_no_answer_and_no_snapshot);
    tcase_add_test (tcase, pages_that_were_freed_before_their_first_write_have_checksums);
    tcase_add_loop_test (tcase, a_truncated_file_does_not_open, 0, 2);
    tcase_add_loop_test (
        tcase, a_commit_that_a_crash_has_cut_is_finished_unless_its_file_is_damaged, 0, 3);
    tcase_add_loop_test (tcase, a_script_is_divided_into_whole_transactions, 0,
                         sizeof s_scripts / sizeof *s_scripts);
    Suite *suite = suite_create ("sqlite_demo");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
