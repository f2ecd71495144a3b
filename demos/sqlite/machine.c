// SQLite as a state machine on disk. One transaction is always open, and the node decides when it
// commits. Each command is a savepoint in it. A snapshot is a copy of the database file.

#include <dt_machine_disk.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "sql.h"

typedef struct {
    dt_machine_t machine;
    char path[4096];
    sqlite3 *db;
    uint64_t digest;      // Of the results of all commands. It is committed with the token.
    dt_buffer_t *pending; // The commands since the last commit: each an entry and its SQL.
    sqlite3_int64 saved;  // The bytes that the open snapshot has.
    FILE *restored;       // The database file, while a restore writes it.
    bool is_broken;       // A query could not be undone.
} database_t;

static int s_fail (const char *why)
{
    dt_machine_fail (why);
    return -1;
}

static int s_exec (database_t *self, const char *sql)
{
    return sqlite3_exec (self->db, sql, NULL, NULL, NULL) ? s_fail (sqlite3_errmsg (self->db)) : 0;
}

static int s_connect (database_t *self, dt_buffer_t *token)
{
    sqlite3_stmt *select;
    if (sql_open (self->path, &self->db) ||
        s_exec (self, "PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL;"
                      "PRAGMA synchronous = FULL; PRAGMA journal_size_limit = 16000000;"
                      "CREATE TABLE IF NOT EXISTS dongting_token (token, digest); BEGIN") ||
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
                           !self->is_broken &&
                           !sqlite3_bind_blob64 (replace, 1, token, bytes, SQLITE_STATIC) &&
                           !sqlite3_bind_int64 (replace, 2, (int64_t) self->digest) &&
                           sqlite3_step (replace) == SQLITE_DONE;
    sqlite3_finalize (replace);
    dt_buffer_empty (self->pending);
    return is_stored ? s_exec (self, "COMMIT; BEGIN") : s_fail (sqlite3_errmsg (self->db));
}

static void s_close (dt_machine_t *machine)
{
    database_t *self = (database_t *) machine;
    sqlite3_close (self->db); // This rolls back.
    if (self->restored) {
        fclose (self->restored);
    }
    self->db = NULL;
    self->restored = NULL;
    dt_buffer_empty (self->pending);
}

// Undo a request. Some failures, such as that of INSERT OR ROLLBACK, take the earlier commands with them.
static int s_undo (database_t *self)
{
    if (!sqlite3_get_autocommit (self->db)) {
        return s_exec (self, "ROLLBACK TO request; RELEASE request");
    }
    size_t bytes;
    const char *pending = (const char *) dt_buffer_bytes (self->pending, &bytes);
    dt_buffer_t *ignored = dt_buffer_new ();
    dt_entry_t entry;
    int code = s_exec (self, "BEGIN");
    for (size_t at = 0; code == 0 && at < bytes; at += sizeof entry + entry.payload_bytes) {
        memcpy (&entry, pending + at, sizeof entry);
        code =
            sql_run (self->db, pending + at + sizeof entry, entry.payload_bytes, &entry, ignored);
    }
    dt_buffer_destroy (&ignored);
    return code;
}

static int s_apply (dt_machine_t *machine, const dt_entry_t *entry, dt_buffer_t *reply)
{
    database_t *self = (database_t *) machine;
    if (self->is_broken || s_exec (self, "SAVEPOINT request")) {
        return DT_MACHINE_STOP;
    }
    int64_t changes = sqlite3_total_changes64 (self->db);
    const int code = sql_run (self->db, entry->payload, entry->payload_bytes, entry, reply);
    if (code == SQLITE_OK) {
        changes = sqlite3_total_changes64 (self->db) - changes;
        self->digest = dt_digest (entry->payload, entry->payload_bytes, self->digest + changes);
        dt_buffer_write (self->pending, entry, sizeof *entry);
        dt_buffer_write (self->pending, entry->payload, entry->payload_bytes);
        return s_exec (self, "RELEASE request") ? DT_MACHINE_STOP : SQLITE_OK;
    }
    const int rc = sql_is_refusal (code) ? s_undo (self) : s_fail (sqlite3_errstr (code));
    return rc ? DT_MACHINE_STOP : code;
}

static int s_query (const dt_machine_t *machine, uint16_t operation, const uint8_t *payload,
                    size_t bytes, dt_buffer_t *reply)
{
    database_t *self = (database_t *) machine;
    if (self->is_broken || s_exec (self, "SAVEPOINT request")) {
        return SQLITE_IOERR;
    }
    const int code = sql_run (self->db, payload, bytes, NULL, reply);
    self->is_broken = code == SQLITE_OK ? s_exec (self, "RELEASE request") : s_undo (self);
    return code;
}

static uint64_t s_digest (const dt_machine_t *machine)
{
    return ((const database_t *) machine)->digest;
}

// Without checkpoints, later commits stay in the write-ahead log, and the file stands still.
static dt_machine_snapshot_t *s_snapshot_begin (dt_machine_t *machine)
{
    database_t *self = (database_t *) machine;
    if (sqlite3_wal_checkpoint_v2 (self->db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL)) {
        s_fail (sqlite3_errmsg (self->db));
    }
    sqlite3_wal_autocheckpoint (self->db, 0);
    self->saved = 0;
    return (dt_machine_snapshot_t *) self;
}

// This reads through SQLite's descriptor, because closing another one would release SQLite's lock.
static void s_snapshot_next (dt_machine_snapshot_t *snapshot, size_t bytes_max, dt_buffer_t *out,
                             bool *done)
{
    database_t *self = (database_t *) snapshot;
    char page[SQL_PAGE_BYTES];
    sqlite3_file *file;
    sqlite3_file_control (self->db, "main", SQLITE_FCNTL_FILE_POINTER, &file);
    const int code = file->pMethods->xRead (file, page, sizeof page, self->saved);
    *done = code == SQLITE_IOERR_SHORT_READ;
    if (code == SQLITE_OK) {
        dt_buffer_write (out, page, sizeof page);
        self->saved += sizeof page;
    } else if (!*done) {
        s_fail (sqlite3_errstr (code));
    }
}

static void s_snapshot_end (dt_machine_snapshot_t **snapshot_p)
{
    sqlite3_wal_autocheckpoint (((database_t *) *snapshot_p)->db, 1000);
    *snapshot_p = NULL;
}

static int s_restore_begin (dt_machine_t *machine)
{
    database_t *self = (database_t *) machine;
    if (s_exec (self, "COMMIT; PRAGMA journal_mode = OFF")) { // No write-ahead log may stay behind.
        return -1;
    }
    s_close (machine);
    self->restored = fopen (self->path, "we");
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
    dt_buffer_destroy (&((database_t *) machine)->pending);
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
        *self = (database_t){.machine = {&ops}, .pending = dt_buffer_new ()};
    }
    return (dt_machine_t *) self;
}
