// time_file - how far the time of a node's groups had come, for the node's next start (docs/design/raft.md).
//
// The record of a group whose time runs is relative to the node's monotonic clock. One new reading of
// that clock therefore brings all records up to date, however many there are. Two files hold them:
//
//     group_times         two pages, which are overwritten in turn. Each has a reading of the clock,
//                         and the records that have changed since the table was written
//     group_times.table   all records (record_file.h). It is written only when a page is too small
//
// A page is "DTTIMES\0", u32 version, u32 CRC32C of the rest of the page, and a list. The table's
// record is a list. Numbers are little-endian:
//
//     list    u64 sequence, u64 table id, u64 clock ms, u32 count, the records
//     record  u32 group id, u8 1 if its time runs, u64 position, u64 base ms
//
// A page continues the table with the same id. If the ids differ, the one with the higher sequence is
// complete by itself. Ids are random, so that clocks of two processes are never mixed. The loss of
// either file only makes deadlines late.
//
// Pure: all I/O goes through the vfs, and may suspend the calling fiber. One call at a time.

#ifndef TIME_FILE_H
#define TIME_FILE_H

#include "base/dt_env.h"
#include "storage/vfs/vfs.h"

#define TIME_FILE_NAME "group_times"

enum {
    TIME_FILE_VERSION = 1,
    TIME_FILE_PAGE_RECORDS = 192,
};

typedef struct {
    uint32_t group_id;
    bool is_running;
    uint64_t
        position; // Names the last entry of the log for which the time holds; 0 if there is none.
    uint64_t base_ms; // The group's time. While it runs, the node's clock is added, modulo 2^64.
} time_record_t;

static inline uint64_t time_record_ms (const time_record_t *self, uint64_t clock_ms)
{
    return self->base_ms + (self->is_running ? clock_ms : 0);
}

static inline void time_record_stop (time_record_t *self, uint64_t clock_ms)
{
    self->base_ms = time_record_ms (self, clock_ms);
    self->is_running = false;
}

// The owner sets the first three fields, and leaves the others zero.
typedef struct {
    vfs_t *vfs;          // Borrowed. Its root is the data directory.
    const dt_env_t *env; // Borrowed.
    uint64_t cluster_id;
    uint64_t sequence; // Of the newest list.
    uint64_t table_id; // Of this process; 0 until something is saved.
    uint32_t page;     // The one to overwrite next.
    bool has_pages;    // Their file is known to be durable.
} time_file_t;

typedef void (time_file_visit_fn) (void *argument, const time_record_t *record);

// Visit the saved records, each stopped at the last saved reading of the clock. A later record of a
// group replaces an earlier one. Call it once, before anything is saved. Missing files are not an
// error. After DT_ERR_CORRUPT or an error of the disk, whatever was usable has been visited.
int time_file_load (time_file_t *self, time_file_visit_fn *visit, void *argument);

// Save the clock durably, with the records that have changed since this process last saved the table.
// These are all records if it never has, and at most TIME_FILE_PAGE_RECORDS.
int time_file_save_page (time_file_t *self, uint64_t clock_ms, const time_record_t *records,
                         size_t count);

// Save the clock and all records durably. After an error, save no page until this has succeeded.
int time_file_save_table (time_file_t *self, uint64_t clock_ms, const time_record_t *records,
                          size_t count);

#endif // TIME_FILE_H
