#include "storage/node/time_file.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_crc32c.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/node/record_file.h"
#include "storage/storage_bytes.h"

enum {
    PAGE_BYTES = 4096,
    PAGES = 2,
    FILE_BYTES = PAGES * PAGE_BYTES,
    VERSION_AT = 8,
    CRC_AT = 12,
    LIST_AT = 16,
    HEAD_BYTES = 28, // Of a list, before its records.
    RECORD_BYTES = 21,
    TABLE_BYTES_MAX = 64 * 1024 * 1024,
};

_Static_assert (LIST_AT + HEAD_BYTES + TIME_FILE_PAGE_RECORDS * RECORD_BYTES <= PAGE_BYTES,
                "the records fit into a page");

static const char s_page_magic[8] = "DTTIMES";

static const record_file_t s_table = {
    .name = TIME_FILE_NAME ".table",
    .draft = TIME_FILE_NAME ".tmp",
    .magic = "DTTIMET",
    .version = TIME_FILE_VERSION,
    .bytes_max = TABLE_BYTES_MAX,
};

// All zero if there is none.
typedef struct {
    uint64_t sequence;
    uint64_t table_id;
    uint64_t clock_ms;
    size_t count;
    const uint8_t *records; // Borrowed, and still encoded.
} s_list_t;

static bool s_read_list (s_list_t *list, const uint8_t *data, size_t bytes)
{
    if (bytes < HEAD_BYTES || bytes_get_u32 (data + 24) > (bytes - HEAD_BYTES) / RECORD_BYTES) {
        return false;
    }
    *list = (s_list_t){bytes_get_u64 (data), bytes_get_u64 (data + 8), bytes_get_u64 (data + 16),
                       bytes_get_u32 (data + 24), data + HEAD_BYTES};
    return true;
}

static void s_write_list (const s_list_t *list, const time_record_t *records, uint8_t *data)
{
    bytes_put_u64 (data, list->sequence);
    bytes_put_u64 (data + 8, list->table_id);
    bytes_put_u64 (data + 16, list->clock_ms);
    bytes_put_u32 (data + 24, (uint32_t) list->count);
    for (size_t i = 0; i < list->count; i++) {
        uint8_t *at = data + HEAD_BYTES + i * RECORD_BYTES;
        bytes_put_u32 (at, records[i].group_id);
        at[4] = records[i].is_running;
        bytes_put_u64 (at + 5, records[i].position);
        bytes_put_u64 (at + 13, records[i].base_ms);
    }
}

static void s_visit (const s_list_t *list, uint64_t clock_ms, time_file_visit_fn *visit,
                     void *argument)
{
    for (size_t i = 0; i < list->count; i++) {
        const uint8_t *at = list->records + i * RECORD_BYTES;
        time_record_t record = {bytes_get_u32 (at), at[4] != 0, bytes_get_u64 (at + 5),
                                bytes_get_u64 (at + 13)};
        time_record_stop (&record, clock_ms);
        visit (argument, &record);
    }
}

static uint32_t s_crc (const uint8_t *page)
{
    return dt_crc32c (0, page + LIST_AT, PAGE_BYTES - LIST_AT);
}

static bool s_read_page (s_list_t *list, const uint8_t *page)
{
    return memcmp (page, s_page_magic, sizeof s_page_magic) == 0 &&
           bytes_get_u32 (page + VERSION_AT) == TIME_FILE_VERSION &&
           bytes_get_u32 (page + CRC_AT) == s_crc (page) &&
           s_read_list (list, page + LIST_AT, PAGE_BYTES - LIST_AT);
}

// `pages` is zeroed, and has FILE_BYTES. One bad page is what a power cut may leave.
static int s_load_pages (time_file_t *self, uint8_t *pages, s_list_t *newest)
{
    vfs_file_t *file = NULL;
    int rc = self->vfs->ops->open (self->vfs, TIME_FILE_NAME, VFS_READ, &file);
    if (rc != 0) {
        return rc == DT_ERR_NOT_FOUND ? 0 : rc;
    }
    size_t bytes = 0;
    rc = file->ops->read (file, pages, FILE_BYTES, 0, &bytes);
    (void) file->ops->close (file); // It was only read, so nothing can be lost.
    for (uint32_t i = 0; rc == 0 && i < PAGES; i++) {
        s_list_t list;
        if (s_read_page (&list, pages + (size_t) i * PAGE_BYTES) &&
            list.sequence > newest->sequence) {
            *newest = list;
            self->page = (i + 1) % PAGES;
        }
    }
    return rc == 0 && !newest->records ? DT_ERR_CORRUPT : rc;
}

static int s_load_table (const time_file_t *self, dt_buffer_t *content, s_list_t *table)
{
    const int rc = record_file_load (&s_table, self->vfs, self->cluster_id, content);
    if (rc != 0) {
        return rc == DT_ERR_NOT_FOUND ? 0 : rc;
    }
    return s_read_list (table, content->data, content->bytes) ? 0 : DT_ERR_CORRUPT;
}

int time_file_load (time_file_t *self, time_file_visit_fn *visit, void *argument)
{
    dt_assert (self->table_id == 0);
    uint8_t *pages = dt_zalloc (1, FILE_BYTES);
    dt_buffer_t content = {0};
    s_list_t page = {0};
    s_list_t table = {0};
    const int pages_rc = s_load_pages (self, pages, &page);
    const int table_rc = s_load_table (self, &content, &table);
    const s_list_t *newest = page.sequence > table.sequence ? &page : &table;
    if (table.table_id == newest->table_id) {
        s_visit (&table, newest->clock_ms, visit, argument);
    }
    if (newest == &page) {
        s_visit (&page, page.clock_ms, visit, argument);
    }
    self->sequence = newest->sequence;
    dt_buffer_deinit (&content);
    free (pages);
    return pages_rc ? pages_rc : table_rc;
}

static uint64_t s_new_id (const time_file_t *self)
{
    return self->env->entropy (self->env) | 1;
}

// Both pages get their space at once, so that they can still be written when the disk is full.
static int s_write_page (const time_file_t *self, const uint8_t *page)
{
    vfs_t *vfs = self->vfs;
    vfs_file_t *file = NULL;
    int rc = vfs->ops->open (vfs, TIME_FILE_NAME, VFS_WRITE, &file);
    if (rc == DT_ERR_NOT_FOUND && !self->has_pages) {
        rc = vfs->ops->open (vfs, TIME_FILE_NAME, VFS_WRITE | VFS_CREATE, &file);
    }
    if (rc != 0) {
        return rc;
    }
    rc = self->has_pages ? 0 : file->ops->allocate (file, FILE_BYTES);
    rc = rc ? rc
            : file->ops->write_sync (file, page, PAGE_BYTES, (uint64_t) self->page * PAGE_BYTES);
    const int closed = file->ops->close (file);
    rc = rc ? rc : closed;
    return rc || self->has_pages ? rc : vfs->ops->sync_directory (vfs, "");
}

int time_file_save_page (time_file_t *self, uint64_t clock_ms, const time_record_t *records,
                         size_t count)
{
    dt_assert (count <= TIME_FILE_PAGE_RECORDS);
    self->table_id = self->table_id ? self->table_id : s_new_id (self);
    const s_list_t list = {++self->sequence, self->table_id, clock_ms, count, NULL};
    uint8_t *page = dt_zalloc (1, PAGE_BYTES);
    memcpy (page, s_page_magic, sizeof s_page_magic);
    bytes_put_u32 (page + VERSION_AT, TIME_FILE_VERSION);
    s_write_list (&list, records, page + LIST_AT);
    bytes_put_u32 (page + CRC_AT, s_crc (page));
    const int rc = s_write_page (self, page);
    free (page);
    self->has_pages = rc == 0;
    self->page = rc == 0 ? (self->page + 1) % PAGES : self->page; // The other one is still good.
    return rc;
}

int time_file_save_table (time_file_t *self, uint64_t clock_ms, const time_record_t *records,
                          size_t count)
{
    self->table_id = s_new_id (self);
    const s_list_t list = {++self->sequence, self->table_id, clock_ms, count, NULL};
    const size_t bytes = HEAD_BYTES + count * RECORD_BYTES;
    dt_buffer_t content = {0};
    s_write_list (&list, records, dt_buffer_reserve (&content, bytes));
    content.bytes = bytes;
    const int rc = record_file_save (&s_table, self->vfs, self->cluster_id, &content);
    dt_buffer_deinit (&content);
    return rc;
}
