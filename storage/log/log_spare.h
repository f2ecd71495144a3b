// log_spare - segment files made ready ahead of use, and used ones kept for recycling.
//
// A spare is `<number>.tmp` in the log's directory. It is *ready* once it has its full size in real
// blocks and is synced, and each of its sectors is zeros or tells that it is of a former life
// [DISK-4]; only a ready spare ever becomes a segment, by rename. A segment file that goes out of
// use is filled with zeros only where it has mute sectors (log_sector.h). Whatever a *.tmp file
// contains at start, it is zeroed wholly before use.
//
// Zeros take the disk from the log. So a file is used at the length it has, and one that the log
// needs before it is done ends where it is filled to. While the log asks for it, a spare is cleared
// instead of filled (log_bulk.h), which writes nothing and is done in one step.

#ifndef LOG_SPARE_H
#define LOG_SPARE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_env.h"
#include "storage/log/log_progress.h"
#include "storage/log/log_sector.h"
#include "storage/vfs/vfs.h"

enum {
    LOG_SPARES_MAX = 64,
};

typedef struct {
    uint64_t number;  // for log_spare_path
    vfs_file_t *file; // open for writing; NULL: not opened yet
    uint32_t bytes;   // that it is to have; ready: that it has
    log_parts_t mute; // to be filled with zeros
    uint64_t filled;  // bytes from its beginning on where that is done, or not needed
    bool is_cleared;  // Some of its zeros were not written, but made by clearing.
} log_spare_t;

typedef struct {
    vfs_t *vfs;             // borrowed
    const dt_env_t *env;    // borrowed
    const char *directory;  // borrowed
    uint32_t least_bytes;   // a shorter one is of no use
    uint32_t segment_bytes; // of new ones; a longer one takes too much
    uint32_t piece_bytes;   // filled at a time, a power of two
    uint32_t max;           // spares kept, ready or not; at most LOG_SPARES_MAX
    uint64_t next_number;   // above every number in use
    uint32_t used_count;
    log_spare_t *used; // owned: files that nothing was done with yet
    bool begun;        // `next` is being made
    bool stepping;     // log_spares_step is at it
    bool told_full;    // that there is no space was logged, and there was none since
    bool clears;       // Set by the owner: clear spares instead of filling them, if the disk can.
    bool cannot_clear; // The disk has said that it cannot.
    log_spare_t next;
    uint32_t ready_count;
    log_spare_t *ready; // owned; the first is taken first
    log_progress_t progress; // Set by the owner.
} log_spares_t;

void log_spares_init (log_spares_t *self, vfs_t *vfs, const dt_env_t *env, const char *directory,
                      uint32_t segment_bytes, uint32_t piece_bytes, uint32_t max);

// Close the ready files. They stay on the disk and are found at the next start.
void log_spares_deinit (log_spares_t *self);

// Name a file of this number as a used spare, with the parts that have mute sectors.
// False: there are enough; the caller removes it.
bool log_spares_found (log_spares_t *self, uint64_t number, log_parts_t mute);

// Take the file at `path` out of use: rename it to a used spare if one more is wanted, else unlink
// it. A renamed file is added by log_spares_found (*number) after the caller made the directory
// durable: zeroing a file that a crash gives back its old name would look like damage. *number is 0
// when it was unlinked.
int log_spares_retire (log_spares_t *self, const char *path, uint64_t *number);

// Spares are to have from least_bytes to segment_bytes from now on: others that are ready are made
// anew before use. 0, or the error of a close.
int log_spares_resize (log_spares_t *self, uint32_t least_bytes, uint32_t segment_bytes);

// Keep so many spares at most from now on; used ones above that are removed. 0, or the error of it.
int log_spares_limit (log_spares_t *self, uint32_t max);

// Delete all spares. No step may be in progress. The directory is not synced.
int log_spares_delete (log_spares_t *self);

// Go on making the next spare, from a used file if there is one, by a piece. It is ready
// once it is done; if it is needed `soon`, once least_bytes are, and ends there. Suspends;
// every other call may come in between. DT_ERR_NO_SPACE leaves no half-made file.
int log_spares_step (log_spares_t *self, bool soon);

// How far log_spares_step has come with the next spare, bytes.
uint64_t log_spares_filled (const log_spares_t *self);

// Have a spare of at least so many bytes ready now, and hardly more: the begun one, unless a step
// is at it. Errors as log_spares_step.
int log_spares_make (log_spares_t *self, uint32_t bytes);

// Files there are, of whatever state.
uint32_t log_spares_count (const log_spares_t *self);

// How long the ready spare is that is taken after `before` others; 0: there are not so many.
uint32_t log_spares_length (const log_spares_t *self, size_t before);

// Take the first ready spare of at least so many bytes; its open file is the caller's. False: there
// is none.
bool log_spares_take (log_spares_t *self, uint32_t bytes, log_spare_t *spare);

#endif // LOG_SPARE_H
