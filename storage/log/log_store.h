// log_store - the durable log of one raft group: segment files in a directory of their own.
//
// Entries are encoded by append (memory only), made durable by flush, read back through a derived
// index. Pure: all I/O goes through the vfs, which may suspend the calling fiber.
//
// Who may call what, and when. flush, mark, truncate_*, reset and close are *writer calls*: one at
// a time (asserted), but for more flushes where log_store_can_flush allows them. While a writer
// call is suspended, other fibers may call append (the entries belong to the next flush),
// truncate_prefix, prepare, read, term and the getters; but neither append nor truncate_prefix
// during truncate_suffix or reset (asserted). prepare is called by one fiber at a time.
//
// Errors. A failed write, sync, rename, truncate, unlink or close is final [DISK-10]: that call and
// every later one that writes returns DT_ERR_DISK_FAILED, reads go on. The one exception is
// DT_ERR_NO_SPACE while a segment is prepared: the store stays usable, see log_store_room.

#ifndef LOG_STORE_H
#define LOG_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_env.h"
#include "storage/log/log_entry.h"
#include "storage/log/log_progress.h"
#include "storage/storage_identity.h"
#include "storage/vfs/vfs.h"

enum {
    LOG_SEGMENT_BYTES_DEFAULT = 64 * 1024 * 1024,
    LOG_SEGMENT_BYTES_MIN = 64 * 1024,
    LOG_SEGMENT_BYTES_MAX = 1024 * 1024 * 1024,
    LOG_SPARES_DEFAULT = 4,
    LOG_SPARES_LIMIT = 32, // highest spares_max
    LOG_FLIGHTS_MAX = 4,   // flushes at a time
};

typedef struct log_store log_store_t;

// What a state machine has in files of its own. Like those that a snapshot covers, these entries are
// not verified when the log is opened.
typedef struct {
    uint64_t index;        // The last of them; or 0.
    uint64_t config_index; // The last CONFIG entry among them, unless the snapshot covers it.
} log_applied_t;

typedef struct {
    vfs_t *vfs;                  // borrowed for the life of the store
    const dt_env_t *env;         // borrowed; log lines and the salt of a new log
    const char *directory;       // of this log only; created if missing; copied
    storage_identity_t identity; // every segment must name it
    uint32_t segment_bytes;      // at most, of new segments, a multiple of 4096; 0: the default
    uint32_t spares_max;         // files kept for recycling; 0: the default
    uint32_t piece_bytes;        // zeros written at a time, a power of two from 4096 on; 0: 1 MiB
    uint32_t large_bytes;        // A flush of this size is large (log_bulk.h); 0: 64 KiB.
    uint64_t snapshot_index;     // the log must be contiguous from here (durable snapshot); 0: none
    uint64_t snapshot_term;      // term of the entry at snapshot_index
    log_applied_t applied;       // All zero unless the state machine is on disk.
    uint64_t durable_hint;       // an index known to have been durable here: the hard state's
                                 // commit; 0: none. Entries missing up to it are damage [DISK-12]
    bool repair;                 // of a CORRUPT log keep what is sound: the rest is to be fetched
                                 // from others, up to the report's lost_until [DISK-12]
    bool sets_aside;             // A repair is not done: delete no segment (log_aside.h).
    bool discard;                // leave repair: drop whatever is there, start after the snapshot
    bool drops_past;             // Delete the segments that the snapshot covers, without reading them.
    bool salvage;                // log_store_open_readonly: of a CORRUPT log show what stands
                                 // before the damage, be that a whole segment
    bool has_no_snapshot;        // The log may begin anywhere, as the journal does.
    bool may_catch_up;           // If it ends before the snapshot, it is not restarted yet.
    log_progress_t progress;     // of long flushes
} log_store_options_t;

typedef enum {
    LOG_VERDICT_CLEAN,   // every record up to the end verified
    LOG_VERDICT_TORN,    // an unfinished last write was cut off; its bytes are kept in *.torn
    LOG_VERDICT_CORRUPT, // damage, or what cannot be told from it (SUSPECT): nothing was modified
} log_verdict_t;

typedef struct {
    log_verdict_t verdict;
    uint64_t first_index;   // first entry; last_index + 1 when there is none
    uint64_t last_index;    // last entry; the index before the first when there is none
    uint64_t proven_index;  // highest index known durable by evidence on disk ("D") [DISK-12]
    uint64_t entries;       // entries verified by this scan
    uint64_t bytes_scanned; // bytes read and verified
    uint32_t segments;      // live segment files
    uint32_t index_used;    // segments not scanned thanks to their index file
    uint64_t skipped_until; // The last entry of those segments; 0: there are none.
    uint32_t leftovers;     // dead segments, stale index files and temporary files removed
    bool has_aside;         // The directory holds segments that were set aside.
    bool created;           // there was no log: a new one was started
    bool restarted;         // the log was behind the snapshot: restarted after it
    uint64_t torn_bytes;    // TORN: bytes cut off, with the offset below
    bool suspect;           // CORRUPT: at the unproven end, might be a torn write with garbage
    char file[256];         // TORN, CORRUPT: where
    uint64_t offset;        // TORN, CORRUPT: in the file
    uint64_t index;         // TORN, CORRUPT: index of the entry expected there; 0: unknown
    char why[160];          // TORN, CORRUPT: what is wrong
    uint64_t lost_from;     // CORRUPT and repaired: entries from here on were given up; 0: none
    uint64_t lost_until;    // CORRUPT, GAP: no entry above this one was ever durable here, and so
                            // acknowledged; UINT64_MAX: unknown
    uint64_t lost_wall_ms;  // with lost_until: when the newest entry was proposed whose header can
                            // be read; 0: unknown
} log_report_t;

// Open the log and recover: verify all records (those the snapshot covers may be skipped by means
// of the index files), cut a torn tail, remove leftovers, rewrite and sync what was read but not
// proven durable [DISK-9], make the directory durable. Idempotent: a crash inside is recovered by
// the next open. A missing log is created, starting at snapshot_index + 1; a log that ends before
// the snapshot or contradicts its term is restarted there (an install was interrupted [DISK-18]).
//
// DT_ERR_CORRUPT: damage [DISK-12]; nothing was modified; the report says where. With `repair`, no
// error: the entries before the damage are kept if they continue the snapshot, else none.
// DT_ERR_GAP: the log begins after snapshot_index + 1; with `repair`, no error: it starts there.
// DT_ERR_FOREIGN, DT_ERR_NEWER_FORMAT: nothing was modified. DT_ERR_NO_SPACE: no room for a first
// segment. DT_ERR_INVALID: a bad option. DT_ERR_IO: the disk. *report (may be NULL) is filled in
// every case.
int log_store_open (const log_store_options_t *options, log_store_t **self, log_report_t *report);

// Open the log as it is, to read it: nothing on the disk changes, whatever is wrong with it. Only
// read, term, the getters and close may be called. DT_ERR_NOT_FOUND: it has nothing that continues
// the snapshot. Other errors as above, DT_ERR_CORRUPT and DT_ERR_GAP not with `salvage`; the report
// says in every case what may be lost.
int log_store_open_readonly (const log_store_options_t *options, log_store_t **self,
                             log_report_t *report);

// The same verdict without modifying anything (offline tools). A missing log: DT_ERR_NOT_FOUND.
int log_store_inspect (const log_store_options_t *options, log_report_t *report);

// Close the files and free the store. Entries appended but not flushed are lost. Accepts NULL.
// A writer call; no read or prepare may be in progress (asserted).
void log_store_close (log_store_t **self_p);

// --- writing -------------------------------------------------------------------------------------

// Encode entries first .. last of a batch into the write buffer. first must be the next index
// (asserted). No I/O, never suspends; the batch is not kept. All or nothing.
// DT_ERR_TOO_BIG: an entry is over LOG_ENTRY_PAYLOAD_BYTES_MAX. DT_ERR_DISK_FAILED.
int log_store_append (log_store_t *self, const log_batch_t *batch, uint64_t first, uint64_t last);

// The longest payload one entry may have in this store.
uint32_t log_store_payload_bytes_max (const log_store_t *self);

// Bytes append would write for one entry with this payload.
size_t log_store_entry_bytes (size_t payload_bytes);

// Bytes appended and not yet flushed.
size_t log_store_pending_bytes (const log_store_t *self);

// Write and sync everything appended before the call: one write_sync, and one more per segment
// boundary crossed. *durable_index is then the last index appended before the call, or, if another
// flush was faster or slower, what log_store_durable says.
// DT_ERR_NO_SPACE: the next segment could not be prepared; what fitted before it is durable (see
// log_store_durable), the rest stays buffered and a later flush tries again.
int log_store_flush (log_store_t *self, uint64_t *durable_index);

// May flush be called now? While another one is in progress: if it and this one write to one
// segment, on a disk that lets them overlap, and there is something to write.
bool log_store_can_flush (log_store_t *self);

// Write the sync marker: it proves to a later recovery that the last batch was durable. To be
// called when idle. Does nothing if entries are pending or the proof is on disk already.
int log_store_mark (log_store_t *self);

// Nothing is written for a while: give back the memory of empty write buffers. No I/O.
void log_store_rest (log_store_t *self);

// Whether a restart would not find the segment that is being written. It counts as a read.
bool log_store_is_lost (log_store_t *self);

// Do background work: make the next segment ready, at the pace at which the current one fills,
// write index files of sealed segments, remove what readers held. Writes in pieces of at most 1
// MiB. DT_ERR_NO_SPACE: the disk is too full; nothing is lost, call again later.
int log_store_prepare (log_store_t *self);

// The disk is short of space, or is not any more: from the next log_store_prepare on no files are
// kept for recycling, or as many as the options say.
void log_store_set_short (log_store_t *self, bool is_short);

// Is there work for log_store_prepare?
bool log_store_wants_prepare (const log_store_t *self);

// Bytes (as by log_store_entry_bytes, plus a sector and a record header per flush) that can be
// appended and flushed without asking the disk for space [DISK-11].
uint64_t log_store_room (const log_store_t *self);

// --- for the journal -----------------------------------------------------------------------------

// Names a segment of one log.
typedef struct {
    uint32_t salt;
    uint64_t seq;
} log_place_t;

static inline bool log_place_is_same (log_place_t one, log_place_t other)
{
    return one.salt == other.salt && one.seq == other.seq;
}

// The segment that is written to, and whether all pending entries fit into it.
log_place_t log_store_place (const log_store_t *self);
bool log_store_fits (const log_store_t *self);

// Whether the log has only grown since it was at this place: 0. DT_ERR_NOT_FOUND: it has been cut or
// begun anew. DT_ERR_CORRUPT: it has lost that segment. No I/O.
int log_store_judge_place (const log_store_t *self, log_place_t place);

// --- shortening ----------------------------------------------------------------------------------

// Drop the entries from from_index on, pending ones too; durable when it returns 0. From first to
// last + 1 (asserted). Starts a new segment. DT_ERR_NO_SPACE: no room for it; nothing was dropped,
// though what was pending may have been flushed.
int log_store_truncate_suffix (log_store_t *self, uint64_t from_index);

// Drop whole segments all of whose entries are <= upto_index; never the current one. No I/O: their
// files go, oldest first, with the next log_store_prepare, so that no flush has to wait for them.
// To be called only after the covering snapshot is durable [DISK-8]. Not a writer call.
int log_store_truncate_prefix (log_store_t *self, uint64_t upto_index);

// Drop every entry and go on at index + 1, after a snapshot at (index, term) was installed durably.
// DT_ERR_NO_SPACE: no room for a new segment; nothing was dropped.
int log_store_reset (log_store_t *self, uint64_t index, uint64_t term);

// --- erasing -------------------------------------------------------------------------------------

// Flush, delete the spares, and go on in a new file. The files so far are never recycled. It is a writer
// call like log_store_reset. DT_ERR_AGAIN, DT_ERR_NO_SPACE: try again later.
int log_store_begin_erasure (log_store_t *self);

// Once those files have been dropped and deleted: delete the torn tails too, and note the id durably.
// DT_ERR_AGAIN, DT_ERR_NO_SPACE: try again later.
int log_store_end_erasure (log_store_t *self, uint64_t id);

// The first step alone, so that the entries so far can go without the later ones. It also deletes the torn tails.
int log_store_seal (log_store_t *self);

// Whether the file that is being written has an entry up to this index.
bool log_store_is_unsealed (const log_store_t *self, uint64_t index);

// Recycle none of the files before the one that is being written.
void log_store_stop_recycling (log_store_t *self);

// Read the id that was noted last; 0 if there is none.
uint64_t log_store_last_erasure (const log_store_t *self);

// --- reading -------------------------------------------------------------------------------------

// Read durable entries from .. at most max_index into a new batch (one reference, the caller's):
// at least one, then as many as stay below bytes_max of payload, one run of about 1 MiB and
// LOG_BATCH_ENTRIES_MAX; a reader loops. The payloads are not copied: they lie in the run.
// DT_ERR_NOT_FOUND: `from` is not in first .. durable. DT_ERR_CORRUPT: a record failed its
// checks; logged. DT_ERR_IO.
int log_store_read (log_store_t *self, uint64_t from, uint64_t max_index, size_t bytes_max,
                    log_batch_t **batch);

// The term of an entry, pending ones included, or of the index before the first. No I/O.
// DT_ERR_NOT_FOUND: outside of first - 1 .. last.
int log_store_term (const log_store_t *self, uint64_t index, uint64_t *term);

// The last entry of the run of equal terms that entry `index` (in first .. last) belongs to. No I/O.
uint64_t log_store_term_end (const log_store_t *self, uint64_t index);

// The first CONFIG entry after `index` among those that were verified when the log was opened, or
// named in its options; 0: there is none. To be asked before the log is changed at its end. No I/O.
uint64_t log_store_config_after (const log_store_t *self, uint64_t index);

uint64_t log_store_first (const log_store_t *self);   // last + 1 when the log is empty
uint64_t log_store_last (const log_store_t *self);    // pending ones included
uint64_t log_store_durable (const log_store_t *self); // the last entry known to be on the disk

// Bytes of the sealed segments that begin after an entry.
uint64_t log_store_bytes_after (const log_store_t *self, uint64_t index);

// Bytes of the sealed segments that end with an entry from `first` to `last`.
uint64_t log_store_bytes_between (const log_store_t *self, uint64_t first, uint64_t last);

// What log_store_first would be if the segments that end up to an entry took at most so many bytes.
uint64_t log_store_first_within (const log_store_t *self, uint64_t index, uint64_t bytes_max);

// Bytes of disk the log takes: live segments and spares.
uint64_t log_store_bytes (const log_store_t *self);

// 0, or DT_ERR_DISK_FAILED after a final error.
int log_store_failed (const log_store_t *self);

// Assert every invariant of the store.
void log_store_check (const log_store_t *self);

#endif // LOG_STORE_H
