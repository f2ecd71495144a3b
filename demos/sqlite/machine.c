// SQLite as a state machine on disk. Each request is a transaction of SQLite, with its journal in memory.
// The database file changes only when the node commits (pages.h). A snapshot is a copy of that file.

#include <dt_machine_disk.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pages.h"
#include "sql.h"

typedef struct {
    dt_machine_t machine;
    char path[4096];
    sqlite3 *db;
    uint64_t
        digest; // Of all commands and the rows that they changed. It is committed with the token.
    FILE *restored; // The database file, while a restore writes it.
} database_t;

// The file's own reason is better than what SQLite makes of it.
static int s_fail (const char *why)
{
    const char *fault = pages_fault ();
    dt_machine_fail (fault ? fault : why);
    return -1;
}

static int s_exec (database_t *self, const char *sql)
{
    return sqlite3_exec (self->db, sql, NULL, NULL, NULL) ? s_fail (sqlite3_errmsg (self->db)) : 0;
}

static int s_connect (database_t *self, dt_buffer_t *token)
{
    // The first line also takes in the write-ahead log of version 0.6.0, with syncs. After it, SQLite
    // writes only to commit a transaction, and has no files of its own.
    static const char set_up[] =
        "PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = FULL; PRAGMA journal_mode = MEMORY;"
        "PRAGMA synchronous = OFF; PRAGMA cache_spill = OFF; PRAGMA temp_store = MEMORY;"
        "PRAGMA secure_delete = FAST; CREATE TABLE IF NOT EXISTS dongting_token (token, digest)";
    sqlite3_stmt *select;
    if (sql_open (self->path, &self->db) || sqlite3_exec (self->db, set_up, NULL, NULL, NULL) ||
        sqlite3_prepare_v2 (self->db, "SELECT token, digest FROM dongting_token", -1, &select,
                            NULL)) {
        return s_fail (sqlite3_errmsg (self->db));
    }
    if (sqlite3_step (select) == SQLITE_ROW && token) {
        dt_buffer_write (token, sqlite3_column_blob (select, 0), sqlite3_column_bytes (select, 0));
    }
    self->digest = sqlite3_column_int64 (select, 1);
    return sqlite3_finalize (select) ? s_fail (sqlite3_errmsg (self->db)) : 0;
}

static int s_open (dt_machine_t *machine, const char *directory, dt_buffer_t *token)
{
    database_t *self = (database_t *) machine;
    snprintf (self->path, sizeof self->path, "%s/data.sqlite", directory);
    return s_connect (self, token);
}

static int s_commit (dt_machine_t *machine, const uint8_t *token, size_t bytes)
{
    database_t *self = (database_t *) machine;
    sqlite3_stmt *replace;
    const char *sql = "REPLACE INTO dongting_token (rowid, token, digest) VALUES (1, ?, ?)";
    const bool is_stored = !sqlite3_prepare_v2 (self->db, sql, -1, &replace, NULL) &&
                           sqlite3_get_autocommit (self->db) && // Unless a rollback has failed.
                           !sqlite3_bind_blob64 (replace, 1, token, bytes, SQLITE_STATIC) &&
                           !sqlite3_bind_int64 (replace, 2, (int64_t) self->digest) &&
                           sqlite3_step (replace) == SQLITE_DONE;
    sqlite3_finalize (replace);
    return is_stored && !pages_commit (pages_of (self->db)) ? 0
                                                            : s_fail (sqlite3_errmsg (self->db));
}

static void s_close (dt_machine_t *machine)
{
    database_t *self = (database_t *) machine;
    sqlite3_close (self->db);
    if (self->restored) {
        fclose (self->restored);
    }
    self->db = NULL;
    self->restored = NULL;
}

// Run a command, or without an entry a query. Returns DT_MACHINE_STOP if this node's disk has failed, or
// a command lacks memory. Any other error is that of the SQL, so every node gets it.
static int s_run (database_t *self, const uint8_t *sql, size_t bytes, const dt_entry_t *entry,
                  dt_buffer_t *reply)
{
    uint64_t digest = self->digest;
    if (s_exec (self, "BEGIN")) {
        return DT_MACHINE_STOP;
    }
    const int code = sql_run (self->db, sql, bytes, entry, reply, &digest);
    const char *fault = entry && code == SQLITE_NOMEM ? sqlite3_errstr (code) : pages_fault ();
    const bool is_kept = entry && code == SQLITE_OK && !fault;
    // Some failures, such as that of INSERT OR ROLLBACK, have ended the transaction.
    if ((!sqlite3_get_autocommit (self->db) && s_exec (self, is_kept ? "COMMIT" : "ROLLBACK")) ||
        (fault && s_fail (fault))) {
        return DT_MACHINE_STOP;
    }
    self->digest = is_kept ? digest : self->digest;
    return code;
}

static int s_apply (dt_machine_t *machine, const dt_entry_t *entry, dt_buffer_t *reply)
{
    return s_run ((database_t *) machine, entry->payload, entry->payload_bytes, entry, reply);
}

static int s_query (const dt_machine_t *machine, uint16_t operation, const uint8_t *payload,
                    size_t bytes, dt_buffer_t *reply)
{
    return s_run ((database_t *) machine, payload, bytes, NULL, reply);
}

static uint64_t s_digest (const dt_machine_t *machine)
{
    return ((const database_t *) machine)->digest;
}

static dt_machine_snapshot_t *s_snapshot_begin (dt_machine_t *machine)
{
    pages_t *pages = pages_of (((database_t *) machine)->db);
    pages_snapshot_begin (pages);
    return (dt_machine_snapshot_t *) pages;
}

static void s_snapshot_next (dt_machine_snapshot_t *snapshot, size_t bytes_max, dt_buffer_t *out,
                             bool *done)
{
    unsigned char page[PAGE_BYTES];
    const int code = pages_snapshot_next ((pages_t *) snapshot, page);
    *done = code == SQLITE_DONE;
    if (code == SQLITE_OK) {
        dt_buffer_write (out, page, sizeof page);
    } else if (!*done) {
        s_fail (sqlite3_errstr (code));
    }
}

static void s_snapshot_end (dt_machine_snapshot_t **snapshot_p)
{
    pages_snapshot_end ((pages_t *) *snapshot_p);
    *snapshot_p = NULL;
}

static int s_restore_begin (dt_machine_t *machine)
{
    database_t *self = (database_t *) machine;
    const int code = pages_forget (pages_of (self->db));
    s_close (machine);
    self->restored = code ? NULL : fopen (self->path, "we");
    return self->restored ? 0 : s_fail (strerror (errno));
}

static int s_restore_feed (dt_machine_t *machine, const uint8_t *data, size_t bytes)
{
    database_t *self = (database_t *) machine;
    return fwrite (data, 1, bytes, self->restored) == bytes ? 0 : s_fail (strerror (errno));
}

static int s_restore_finish (dt_machine_t *machine)
{
    database_t *self = (database_t *) machine;
    if (fflush (self->restored) || fsync (fileno (self->restored))) {
        return s_fail (strerror (errno));
    }
    s_close (machine);
    return s_connect (self, NULL);
}

static void s_destroy (dt_machine_t *machine)
{
    free (machine);
}

dt_machine_t *sql_machine_new (void *unused)
{
    static const dt_machine_ops_t ops = {
        .apply = s_apply,
        .query = s_query,
        .digest = s_digest,
        .snapshot_begin = s_snapshot_begin,
        .snapshot_next = s_snapshot_next,
        .snapshot_end = s_snapshot_end,
        .restore_begin = s_restore_begin,
        .restore_feed = s_restore_feed,
        .restore_finish = s_restore_finish,
        .destroy = s_destroy,
    };
    static const dt_machine_disk_t disk = {sizeof disk, s_open, s_commit, s_close};
    dt_machine_use_disk (&disk);
    database_t *self = malloc (sizeof *self);
    if (self) {
        *self = (database_t){.machine = {&ops}};
    }
    return (dt_machine_t *) self;
}
