#include "sql.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

// A command that never ends would stop every node for good. Its steps are the same everywhere.
enum { STEPS_MAX = 200 * 1000 * 1000, STEPS_AT_ONCE = 1000, QUERY_MS = 10000 };
enum { VALUE_BYTES_MAX = 16 * 1024 * 1024 };

static sqlite3_vfs s_vfs;                   // The default one, with our clock.
static _Thread_local int64_t s_now_ms = -1; // While a user's statement runs; otherwise -1.
static _Thread_local bool s_is_query;
static _Thread_local int64_t s_steps;
static _Thread_local const char *s_refusal; // Why we have refused it; or NULL.

static int64_t s_clock_ms (void)
{
    struct timespec now;
    clock_gettime (CLOCK_REALTIME, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int s_tell_time (sqlite3_vfs *vfs, sqlite3_int64 *julian_ms)
{
    *julian_ms = s_now_ms + INT64_C (210866760000000);
    return SQLITE_OK;
}

static void s_set_up (void)
{
    s_vfs = *sqlite3_vfs_find (NULL);
    s_vfs.zName = "replicated";
    s_vfs.xCurrentTimeInt64 = s_tell_time;
    sqlite3_vfs_register (&s_vfs, false);
}

// Replacing a function also catches it in defaults, views and triggers.
static void s_refuse_function (sqlite3_context *context, int count, sqlite3_value **values)
{
    char text[80];
    sqlite3_snprintf (sizeof text, text, "%s() is not deterministic", sqlite3_user_data (context));
    sqlite3_result_error (context, text, -1);
}

static bool s_is (const char *name, const char *other)
{
    return name && sqlite3_stricmp (name, other) == 0;
}

static int s_authorize (void *unused, int action, const char *first, const char *second,
                        const char *database, const char *trigger)
{
    if (s_now_ms < 0 || (action == SQLITE_PRAGMA && s_is (first, "quick_check"))) {
        return SQLITE_OK;
    }
    if (action == SQLITE_TRANSACTION || action == SQLITE_SAVEPOINT) {
        s_refusal = "each request is one transaction: leave out BEGIN, COMMIT and SAVEPOINT";
    } else if (action == SQLITE_PRAGMA || action == SQLITE_ATTACH || action == SQLITE_ANALYZE ||
               action == SQLITE_CREATE_VTABLE ||
               (action == SQLITE_INSERT && s_is (database, "temp"))) {
        s_refusal = "PRAGMA, ATTACH, ANALYZE, and virtual or temporary tables are not replicated";
    } else if (action == SQLITE_READ && s_is (first, "sqlite_master") &&
               s_is (second, "rootpage")) {
        return SQLITE_IGNORE; // Pages differ between nodes.
    }
    return s_refusal ? SQLITE_DENY : SQLITE_OK;
}

static void s_on_row (void *unused, int action, const char *database, const char *table,
                      sqlite3_int64 rowid)
{
    if (rowid == INT64_MAX) {
        s_refusal = "the largest rowid is refused, because SQLite chooses later ones at random";
    }
}

static int s_interrupt (void *unused)
{
    s_steps += STEPS_AT_ONCE;
    if (s_steps > STEPS_MAX || (s_is_query && s_clock_ms () - s_now_ms > QUERY_MS)) {
        s_refusal = "the statement needs more than ten seconds, or 200 million steps";
    }
    return s_now_ms >= 0 && s_refusal;
}

// These tables differ between nodes. Natural joins and copies read them without asking s_authorize,
// but nothing reaches them without their name.
static bool s_names_local_table (const char *sql)
{
    return sqlite3_strlike ("%dongting!_token%", sql, '!') == 0 ||
           sqlite3_strlike ("%sqlite!_master%", sql, '!') == 0 ||
           sqlite3_strlike ("%sqlite!_schema%", sql, '!') == 0;
}

// Remove extensions such as FTS, and first their functions, which use the modules' memory.
static int s_drop_extensions (sqlite3 *db)
{
    enum { NAME = 0, IS_BUILT_IN = 1, ARGUMENTS = 4 };
    char **cells;
    int rows, columns;
    int code = sqlite3_get_table (db, "PRAGMA function_list", &cells, &rows, &columns, NULL);
    for (size_t i = 1; code == SQLITE_OK && i <= (size_t) rows; i++) {
        char **row = cells + i * columns;
        if (s_is (row[IS_BUILT_IN], "0")) {
            code = sqlite3_create_function (db, row[NAME], (int) strtol (row[ARGUMENTS], NULL, 10),
                                            SQLITE_UTF8, NULL, NULL, NULL, NULL);
        }
    }
    sqlite3_free_table (cells);
    return code ? code
                : sqlite3_drop_modules (db, (const char *[]){"json_each", "json_tree", NULL});
}

int sql_open (const char *path, sqlite3 **db_p)
{
    static const char *const functions[] = {"random",
                                            "randomblob",
                                            "changes",
                                            "total_changes",
                                            "sqlite_version",
                                            "sqlite_source_id",
                                            "sqlite_compileoption_get",
                                            "sqlite_compileoption_used",
                                            "sqlite_offset",
                                            "load_extension"};
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once (&once, s_set_up);
    const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    int code = sqlite3_open_v2 (path, db_p, flags, s_vfs.zName);
    code = code ? code : s_drop_extensions (*db_p);
    for (size_t i = 0; code == SQLITE_OK && i < sizeof functions / sizeof *functions; i++) {
        code = sqlite3_create_function (*db_p, functions[i], -1, SQLITE_UTF8, (void *) functions[i],
                                        s_refuse_function, NULL, NULL);
    }
    if (code == SQLITE_OK) {
        sql_use_checksums (*db_p);
        sqlite3_set_authorizer (*db_p, s_authorize, NULL);
        sqlite3_update_hook (*db_p, s_on_row, NULL);
        sqlite3_progress_handler (*db_p, STEPS_AT_ONCE, s_interrupt, NULL);
    }
    return code;
}

// One line for each row, with a bar between columns, as the sqlite3 program prints them.
static void s_step (sqlite3_stmt *statement, sqlite3_str *rows)
{
    s_steps = 0;
    while (!s_refusal && sqlite3_step (statement) == SQLITE_ROW) {
        for (int i = 0, count = sqlite3_column_count (statement); i < count; i++) {
            const char *text = (const char *) sqlite3_column_text (statement, i);
            sqlite3_str_append (rows, text ? text : "", sqlite3_column_bytes (statement, i));
            sqlite3_str_appendall (rows, i + 1 < count ? "|" : "\n");
        }
        if (sqlite3_str_errcode (rows) || sqlite3_str_length (rows) > DT_MACHINE_REPLY_BYTES_MAX) {
            s_refusal = "the result is larger than 4 MiB";
        }
    }
}

int sql_run (sqlite3 *db, const void *text, size_t bytes, const dt_entry_t *entry,
             dt_buffer_t *reply)
{
    char *copy = strndup (bytes ? text : "", bytes);
    const char *sql = copy;
    if (!copy) {
        return SQLITE_NOMEM;
    }
    const int own_bytes_max = sqlite3_limit (db, SQLITE_LIMIT_LENGTH, VALUE_BYTES_MAX);
    sqlite3_str *rows = sqlite3_str_new (db);
    int code = SQLITE_OK;
    bool writes = false;
    errno = 0;
    s_now_ms = entry ? (int64_t) entry->wall_ms : s_clock_ms ();
    s_is_query = !entry;
    s_refusal = strlen (sql) < bytes ? "the SQL has a zero byte" : NULL;
    if (entry && s_names_local_table (sql)) {
        s_refusal =
            "the names dongting_token, sqlite_master and sqlite_schema are reserved for queries";
    }
    sqlite3_set_last_insert_rowid (db, 0); // A restart would forget that of an earlier request.
    while (code == SQLITE_OK && !s_refusal && *sql) {
        sqlite3_stmt *statement;
        s_steps = 0;
        code = sqlite3_prepare_v2 (db, sql, -1, &statement, &sql);
        if (statement) {
            const bool explains = sqlite3_stmt_isexplain (statement);
            writes = writes || !(explains || sqlite3_stmt_readonly (statement));
            s_refusal = entry && explains ? "EXPLAIN works only in a query" : s_refusal;
            s_step (statement, rows);
            code = sqlite3_finalize (statement);
        }
    }
    if (code == SQLITE_FULL && errno == 0) { // No system call has failed, so it is not the disk.
        s_refusal = "AUTOINCREMENT has reached the largest rowid";
    }
    s_now_ms = -1;
    sqlite3_limit (db, SQLITE_LIMIT_LENGTH, own_bytes_max);
    code = code ? code : sqlite3_str_errcode (rows);
    const char *why = s_refusal ? s_refusal : code ? sqlite3_errmsg (db) : NULL;
    if (!why && writes && !entry) {
        code = SQLITE_READONLY;
        why = "a query cannot write";
    }
    dt_buffer_write (reply, why ? why : sqlite3_str_value (rows),
                     why ? strlen (why) : (size_t) sqlite3_str_length (rows));
    sqlite3_free (sqlite3_str_finish (rows));
    free (copy);
    return s_refusal && code != SQLITE_NOMEM ? SQLITE_AUTH : code;
}

bool sql_is_refusal (int code)
{
    return code == SQLITE_ERROR || code == SQLITE_CONSTRAINT || code == SQLITE_MISMATCH ||
           code == SQLITE_TOOBIG || code == SQLITE_AUTH;
}
