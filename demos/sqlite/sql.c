#define SQLITE_ENABLE_PREUPDATE_HOOK // The library must have been built with it.

#include "sql.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "budget.h"
#include "pages.h"

enum { STEPS_AT_ONCE = 100, VALUE_BYTES_MAX = 16 * 1024 * 1024, EXPRESSION_DEPTH_MAX = 1000 };

static sqlite3_vfs s_vfs; // The default one, with our clock and our files.
static int s_set_up_code;
static _Thread_local int64_t s_now_ms = -1; // While a user's statement runs; otherwise -1.
static _Thread_local const char *s_refusal; // Why we have refused it; or NULL.
static _Thread_local uint64_t s_digest;
static _Thread_local char *s_created; // Owned: a query for the table that it creates; or NULL.
static _Thread_local bool s_selects;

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
    s_set_up_code = budget_set_up ();
    s_vfs = *sqlite3_vfs_find (NULL);
    s_vfs.zName = "replicated";
    s_vfs.xCurrentTimeInt64 = s_tell_time;
    pages_use (&s_vfs);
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
    if (action == SQLITE_PRAGMA && s_is (first, "foreign_keys") && s_is (second, "OFF")) {
        return SQLITE_IGNORE; // They are off. Each dump of the sqlite3 program begins with this.
    }
    if (action == SQLITE_TRANSACTION || action == SQLITE_SAVEPOINT) {
        s_refusal =
            "each request is one transaction, so it cannot have a savepoint or another transaction";
    } else if (action == SQLITE_PRAGMA || action == SQLITE_ATTACH || action == SQLITE_ANALYZE ||
               action == SQLITE_CREATE_VTABLE ||
               (action == SQLITE_INSERT && s_is (database, "temp"))) {
        s_refusal = "PRAGMA, ATTACH, ANALYZE, and virtual or temporary tables are not replicated";
    } else if (action == SQLITE_READ && s_is (first, "sqlite_master") &&
               s_is (second, "rootpage")) {
        return SQLITE_IGNORE; // Pages differ between nodes.
    } else if (action == SQLITE_CREATE_TABLE && !s_created) {
        s_created = sqlite3_mprintf ("SELECT * FROM \"%w\"", first);
    }
    s_selects = s_selects || action == SQLITE_SELECT;
    return s_refusal ? SQLITE_DENY : SQLITE_OK;
}

static void s_hash (sqlite3_value *value)
{
    const int type = sqlite3_value_type (value);
    if (type == SQLITE_INTEGER) {
        s_digest = dt_digest (&(int64_t){sqlite3_value_int64 (value)}, 8, s_digest + type);
    } else if (type == SQLITE_FLOAT) {
        s_digest = dt_digest (&(double){sqlite3_value_double (value)}, 8, s_digest + type);
    } else {
        const void *data = sqlite3_value_blob (value);
        const size_t bytes = data ? (size_t) sqlite3_value_bytes (value) : 0;
        s_digest = dt_digest (data ? data : "", bytes, s_digest + type);
    }
}

static void s_on_row (void *unused, sqlite3 *db, int action, const char *database,
                      const char *table, sqlite3_int64 old_rowid, sqlite3_int64 rowid)
{
    if (rowid == INT64_MAX) {
        s_refusal = "the largest rowid is refused, because SQLite chooses later ones at random";
    }
    s_digest = dt_digest ((int64_t[]){action, old_rowid, rowid}, 3 * sizeof rowid, s_digest);
    for (int i = 0, count = sqlite3_preupdate_count (db); i < count; i++) {
        sqlite3_value *value;
        if (action != SQLITE_INSERT && sqlite3_preupdate_old (db, i, &value) == SQLITE_OK) {
            s_hash (value);
        }
        if (action != SQLITE_DELETE && sqlite3_preupdate_new (db, i, &value) == SQLITE_OK) {
            s_hash (value);
        }
    }
}

// The hook does not see the rows of CREATE TABLE ... AS SELECT.
static int s_hash_created (sqlite3 *db)
{
    sqlite3_stmt *select;
    const int code = sqlite3_prepare_v2 (db, s_created, -1, &select, NULL);
    while (select && sqlite3_step (select) == SQLITE_ROW) {
        for (int i = 0; i < sqlite3_column_count (select); i++) {
            s_hash (sqlite3_column_value (select, i));
        }
    }
    return code ? code : sqlite3_finalize (select);
}

static int s_interrupt (void *unused)
{
    return s_now_ms >= 0 && (s_refusal || !budget_spend (STEPS_AT_ONCE));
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

// These depend on chance, on the connection, on how SQLite was built, or on the C library's mathematics.
static int s_refuse_functions (sqlite3 *db)
{
    static const char names[] =
        "random randomblob changes total_changes sqlite_version sqlite_source_id sqlite_offset "
        "sqlite_compileoption_get sqlite_compileoption_used load_extension soundex exp ln log log2 "
        "log10 pow power sin cos tan asin acos atan atan2 sinh cosh tanh asinh acosh atanh ";
    int code = SQLITE_OK;
    for (const char *at = names; code == SQLITE_OK && *at; at = strchr (at, ' ') + 1) {
        char *name = sqlite3_mprintf ("%.*s", (int) strcspn (at, " "), at);
        code = sqlite3_create_function_v2 (db, name, -1, SQLITE_UTF8, name, s_refuse_function, NULL,
                                           NULL, sqlite3_free);
    }
    return code;
}

int sql_open (const char *path, sqlite3 **db_p)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once (&once, s_set_up);
    const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    int code = s_set_up_code ? s_set_up_code : sqlite3_open_v2 (path, db_p, flags, s_vfs.zName);
    code = code ? code : s_drop_extensions (*db_p);
    code = code ? code : s_refuse_functions (*db_p);
    if (code == SQLITE_OK) {
        int reserved = PAGE_CHECKSUM_BYTES;
        sqlite3_file_control (*db_p, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved);
        sqlite3_limit (*db_p, SQLITE_LIMIT_EXPR_DEPTH, EXPRESSION_DEPTH_MAX);
        sqlite3_set_authorizer (*db_p, s_authorize, NULL);
        sqlite3_preupdate_hook (*db_p, s_on_row, NULL);
        sqlite3_progress_handler (*db_p, STEPS_AT_ONCE, s_interrupt, NULL);
    }
    return code;
}

// One line for each row, with a bar between columns, as the sqlite3 program prints them.
static void s_step (sqlite3_stmt *statement, sqlite3_str *rows)
{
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

// Run the first statement, and move past it.
static int s_run_statement (sqlite3 *db, const char **sql, bool is_command, sqlite3_str *rows,
                            bool *writes)
{
    sqlite3_stmt *statement;
    int code = sqlite3_prepare_v2 (db, *sql, -1, &statement, sql);
    if (statement) {
        const bool explains = sqlite3_stmt_isexplain (statement);
        *writes = *writes || !(explains || sqlite3_stmt_readonly (statement));
        s_refusal = is_command && explains ? "EXPLAIN works only in a query" : s_refusal;
        s_step (statement, rows);
        code = sqlite3_finalize (statement);
    }
    if (code == SQLITE_OK && !s_refusal && is_command && s_created && s_selects) {
        code = s_hash_created (db);
    }
    sqlite3_free (s_created);
    s_created = NULL;
    s_selects = false;
    return code;
}

int sql_run (sqlite3 *db, const void *text, size_t bytes, const dt_entry_t *entry,
             dt_buffer_t *reply, uint64_t *digest)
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
    s_now_ms = entry ? (int64_t) entry->wall_ms : s_clock_ms ();
    s_digest = dt_digest (sql, strlen (sql), *digest);
    s_refusal = strlen (sql) < bytes ? "the SQL has a zero byte" : NULL;
    if (entry && s_names_local_table (sql)) {
        s_refusal =
            "the names dongting_token, sqlite_master and sqlite_schema are reserved for queries";
    }
    sqlite3_set_last_insert_rowid (db, 0); // A restart would forget that of an earlier request.
    budget_begin (!entry);
    while (code == SQLITE_OK && !s_refusal && *sql) {
        code = s_run_statement (db, &sql, entry, rows, &writes);
    }
    const char *exceeded = budget_end ();
    s_now_ms = -1;
    *digest = s_digest;
    sqlite3_limit (db, SQLITE_LIMIT_LENGTH, own_bytes_max);
    code = code ? code : sqlite3_str_errcode (rows);
    if (code == SQLITE_FULL) { // A full disk is a fault of pages.h.
        s_refusal = "AUTOINCREMENT has reached the largest rowid";
    }
    const char *why = exceeded ? exceeded : s_refusal;
    if (why && (exceeded || code != SQLITE_NOMEM)) {
        code = SQLITE_AUTH;
    } else if (code != SQLITE_OK) {
        why = sqlite3_errmsg (db);
    } else if (writes && !entry) {
        code = SQLITE_READONLY;
        why = "a query cannot write";
    }
    dt_buffer_write (reply, why ? why : sqlite3_str_value (rows),
                     why ? strlen (why) : (size_t) sqlite3_str_length (rows));
    sqlite3_free (sqlite3_str_finish (rows));
    free (copy);
    return code;
}
