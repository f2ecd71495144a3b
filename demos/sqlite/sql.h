// sql - a connection to SQLite on which equal statements give equal results on every node.

#ifndef SQL_H
#define SQL_H

#include <dt_machine.h>
#include <sqlite3.h>

enum { SQL_PAGE_BYTES = 4096, SQL_CHECKSUM_BYTES = 8 };

// Verify each page that a new connection reads from the database file (checksums.c).
void sql_use_checksums (sqlite3 *db);

// As sqlite3_open, with checksums. All nodes must have the same time zone.
int sql_open (const char *path, sqlite3 **db_p);

// Run a user's statements, and append their rows, or the reason for a failure. `entry` gives them the
// time. Without one they are a query, which has ten seconds, and ends in SQLITE_READONLY if it has
// written without an error. Returns SQLite's code. After a failure the caller rolls back.
int sql_run (sqlite3 *db, const void *text, size_t bytes, const dt_entry_t *entry,
             dt_buffer_t *reply);

// Whether a code is caused by the statement, so that every node gets it, and not by a disk or memory.
bool sql_is_refusal (int code);

// The state machine (machine.c). Commands and queries have SQL as their payload, and return SQLite's code.
dt_machine_t *sql_machine_new (void *unused);

#endif // SQL_H
