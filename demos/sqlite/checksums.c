// SQLite does not notice a changed byte in its file, and a snapshot would carry it to healthy nodes.
// So the last bytes of each page are a checksum. Other programs can read such a file, but not write it.

#include <pthread.h>
#include <string.h>

#include "sql.h"

enum { CONTENT_BYTES = SQL_PAGE_BYTES - SQL_CHECKSUM_BYTES };
enum { LOCK_PAGE_OFFSET = 1 << 30 }; // SQLite never writes this page.

static sqlite3_io_methods s_plain, s_checked;

static int s_read (sqlite3_file *file, void *page, int bytes, sqlite3_int64 offset)
{
    const int code = s_plain.xRead (file, page, bytes, offset);
    if (code != SQLITE_OK || bytes != SQL_PAGE_BYTES || offset == LOCK_PAGE_OFFSET) {
        return code;
    }
    const uint64_t sum = dt_digest (page, CONTENT_BYTES, (uint64_t) offset);
    return memcmp ((char *) page + CONTENT_BYTES, &sum, sizeof sum) == 0 ? SQLITE_OK
                                                                         : SQLITE_CORRUPT;
}

static int s_write (sqlite3_file *file, const void *content, int bytes, sqlite3_int64 offset)
{
    if (bytes != SQL_PAGE_BYTES) {
        return SQLITE_IOERR_WRITE;
    }
    char page[SQL_PAGE_BYTES];
    const uint64_t sum = dt_digest (content, CONTENT_BYTES, (uint64_t) offset);
    memcpy (page, content, CONTENT_BYTES);
    memcpy (page + CONTENT_BYTES, &sum, sizeof sum);
    return s_plain.xWrite (file, page, bytes, offset);
}

void sql_use_checksums (sqlite3 *db)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    sqlite3_file *file;
    sqlite3_file_control (db, "main", SQLITE_FCNTL_RESERVE_BYTES, &(int){SQL_CHECKSUM_BYTES});
    sqlite3_file_control (db, "main", SQLITE_FCNTL_FILE_POINTER, &file);
    pthread_mutex_lock (&lock);
    if (!s_plain.xRead) {
        s_plain = s_checked = *file->pMethods;
        s_checked.xRead = s_read;
        s_checked.xWrite = s_write;
    }
    pthread_mutex_unlock (&lock);
    file->pMethods = &s_checked;
}
