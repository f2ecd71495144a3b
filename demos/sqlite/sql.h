// sql - a connection to SQLite on which equal statements give equal results on every node.

#ifndef SQL_H
#define SQL_H

#include <dt_machine.h>
#include <sqlite3.h>

// As sqlite3_open, for a file of pages.h. All nodes must have the same time zone.
int sql_open (const char *path, sqlite3 **db_p);

// Run a user's statements, and append their rows, or the reason for a failure. The caller begins and ends
// the transaction. `entry` gives them the time. Without one they are a query, which ends in
// SQLITE_READONLY if it has written without an error. The rows that change are hashed into *digest.
// Returns SQLite's code. SQLITE_NOMEM is this node's failure; what is over a limit gets SQLITE_AUTH.
int sql_run (sqlite3 *db, const void *text, size_t bytes, const dt_entry_t *entry,
             dt_buffer_t *reply, uint64_t *digest);

// The state machine (machine.c). Commands and queries have SQL as their payload, and return SQLite's code.
dt_machine_t *sql_machine_new (void *unused);

#endif // SQL_H
