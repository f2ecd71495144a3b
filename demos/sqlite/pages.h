// pages - a database file that changes only when it is synced, and in which every read is verified.
//
// SQLite needs no journal on disk for such a file. Other programs can read it, but must not write it.

#ifndef PAGES_H
#define PAGES_H

#include <sqlite3.h>
#include <stdbool.h>

// The last bytes of each page are its checksum, so SQLite must reserve them.
enum { PAGE_BYTES = 4096, PAGE_CHECKSUM_BYTES = 8 };

typedef struct pages pages_t;

// Have a copy of the default VFS open its database files in this way.
void pages_use (sqlite3_vfs *vfs);

pages_t *pages_of (sqlite3 *db);

// Store all that SQLite has written, atomically and durably. Returns SQLite's code.
int pages_commit (pages_t *self);

// Call this before you replace the database file. Returns SQLite's code.
int pages_forget (pages_t *self);

// A snapshot has the pages of the last commit, whatever is committed while it is read. `next` returns
// SQLITE_OK with a page, SQLITE_DONE after the last one, or an error.
void pages_snapshot_begin (pages_t *self);
int pages_snapshot_next (pages_t *self, unsigned char page[static PAGE_BYTES]);
void pages_snapshot_end (pages_t *self);

// Return and forget why a file has failed on this thread; or NULL. SQLite may have hidden that error.
const char *pages_fault (void);

#endif // PAGES_H
