// log_tail - the entries of a group that are in the node's journal, and may be missing from its own log.
//
// The journal is a log of its own in the directory `journal`. Each of its entries is a *record* with
// consecutive entries of one group. The record's `session_ack` is the first index of the journal that was
// still needed. Its payload is little-endian:
//
//      0  u32 group_id
//      4  u32 salt        these two name the segment of the group's log in which the entries belong
//      8  u64 seq
//     16  u64 first       their indexes
//     24  u64 last
//     32  u64 prev_term   of the entry before them
//     40      the entries, as log_entry_encode writes them
//
// Every truncation, reset, repair and erasure of a log begins a new segment, and a new log has a new salt.
// That makes its earlier records void, without a write to the journal.
//
// Pure: all I/O goes through the vfs.

#ifndef LOG_TAIL_H
#define LOG_TAIL_H

#include "base/dt_buffer.h"
#include "base/dt_by_id.h"
#include "storage/log/log_store.h"
#include "storage/node/data_dir.h"

#define LOG_JOURNAL_DIRECTORY "journal"

enum { LOG_TAIL_HEAD_BYTES = 40 };

typedef struct {
    uint32_t group_id;
    log_place_t place;
    uint64_t first, last, prev_term;
} log_tail_head_t;

// A record is a batch of one entry. `entries` are encoded.
log_batch_t *log_tail_record_new (const log_tail_head_t *head, const dt_buffer_t *entries);
log_tail_head_t log_tail_record_head (const log_batch_t *record);

typedef struct {
    dt_buffer_t records; // Owned references, oldest first.
    bool is_damaged;     // The journal is, so records may be missing.
    void *writer;        // For log_journal_posix.c.
} log_tail_t;

// A new tail is zeroed. The second function takes a log_tail_t, and frees it.
log_tail_t *log_tail_of (dt_by_id_t *tails, uint32_t group_id);
void log_tail_destroy (void *tail);

// NULL past the end.
log_batch_t *log_tail_record (const log_tail_t *self, size_t at);

// Takes the reference. The records of an earlier segment are dropped.
void log_tail_add (log_tail_t *self, log_batch_t *record);

// Drop the records that end up to this entry.
void log_tail_drop (log_tail_t *self, uint64_t index);

// No later entry can have been acknowledged; UINT64_MAX if that is unknown. Both accept NULL.
uint64_t log_tail_last (const log_tail_t *self);

// The entries from `first` on are those of the batch. Returns 0 to go on.
typedef int (log_tail_fn) (void *argument, const log_batch_t *batch, uint64_t first);

// Pass on the entries that continue a log, in order. Returns what `take` does, or DT_ERR_CORRUPT if the
// log has lost entries before them.
int log_tail_replay (const log_tail_t *self, const log_store_t *log, log_tail_fn *take,
                     void *argument);

// Read the journal of a data directory into a tail for each of its groups that has one, by group id.
// Nothing is modified. If the journal is damaged or missing, that is logged, and all groups get a damaged tail.
int log_tails_read (vfs_t *vfs, const dt_env_t *env, const data_dir_identity_t *identity,
                    dt_by_id_t *tails);

// Whether its directory may be there, needed or not.
bool log_journal_exists (vfs_t *vfs);

// The options with which the journal is opened, except for the sizes of its files.
log_store_options_t log_journal_store_options (vfs_t *vfs, const dt_env_t *env,
                                               const data_dir_identity_t *identity);

#endif // LOG_TAIL_H
