// raft_files_fetch - gets the files of a snapshot that is being received, several at a time.

#include <inttypes.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "raft/topic/raft_files_internal.h"

#define REPORT_NS (10 * FILES_SECOND_NS)

enum { FETCHERS = 4 };

typedef struct {
    raft_files_t *files;
    const raft_files_fetch_t *fetch;
    size_t next; // The position in the manifest that no fiber has taken yet.
    uint64_t total_blocks;
    uint64_t done_blocks;
    uint64_t fetched_blocks; // The part of those that came from other nodes.
    int rc;                  // The first error.
} s_transfer_t;

// The last trusted block is read again: the chain then shows whether the local part is the right one.
static int s_fetch_locked (s_transfer_t *self, raft_file_t *file, topic_extent_t extent)
{
    raft_files_t *files = self->files;
    uint32_t durable = file->fetched > file->written ? file->fetched : file->written;
    durable = durable < extent.blocks ? durable : extent.blocks;
    const uint32_t trusted = file->health == RAFT_FILE_SOUND && file->is_on_disk ? durable : 0;
    if (trusted < extent.blocks && raft_files_lack_space (files)) {
        return DT_ERR_NO_SPACE;
    }
    files_mend_t mend = {.extent = extent,
                         .from = trusted > 0 ? trusted - 1 : 0,
                         .sources = &self->fetch->sources,
                         .is_cancelled = self->fetch->is_cancelled,
                         .doubted = extent.blocks - durable};
    int rc = raft_files_mend (files, &mend);
    if (rc == 0 && mend.from > 0 && trusted + mend.fetched > extent.blocks) {
        mend.from = mend.doubted = 0; // That block was damaged, so those before it may be too.
        rc = raft_files_mend (files, &mend);
    }
    self->fetched_blocks += mend.fetched;
    if (rc == 0 && extent.blocks > file->fetched) {
        file->fetched = extent.blocks;
    }
    return rc;
}

static int s_fetch_file (s_transfer_t *self, topic_extent_t extent)
{
    raft_files_t *files = self->files;
    raft_file_t *file = raft_file_get (&files->table, extent.id);
    raft_file_name_in (file, self->fetch->index);
    file->users++;
    while (file->is_locked) {
        (void) fiber_condition_wait (files->changed, FIBER_FOREVER);
    }
    file->users--;
    file->is_locked = true;
    const int rc = s_fetch_locked (self, file, extent);
    raft_files_unlock (files, file);
    if (rc == DT_ERR_CORRUPT) {
        char name[TOPIC_FILE_NAME_BYTES];
        topic_file_name (extent.id, name);
        dt_log_warn (files->options.env, actor_name (files->options.actor),
                     "no member that answers has all blocks of message file %s. If this repeats, "
                     "the file is damaged "
                     "on every replica: trim topic %" PRIu64 " past it",
                     name, extent.id.topic);
    }
    return rc;
}

static void s_run (void *argument)
{
    s_transfer_t *self = argument;
    while (self->rc == 0 && self->next < self->fetch->manifest->count) {
        const topic_extent_t extent = topic_manifest_at (self->fetch->manifest, self->next++);
        const int rc = s_fetch_file (self, extent);
        self->rc = self->rc ? self->rc : rc;
        self->done_blocks += extent.blocks;
    }
    raft_files_end_task (self->files, FILES_FETCH);
}

// A file that an older snapshot names and the new one does not has been dropped by a committed entry. A
// node that was away for long may have no space for the new files beside those.
static void s_remove_obsolete (raft_files_t *self, uint64_t index)
{
    topic_file_id_t cursor = {0};
    for (raft_file_t *file; !self->ended_rc && (file = raft_file_next (&self->table, &cursor));) {
        if (file->is_on_disk && file->named_last > 0 && file->named_last < index &&
            raft_file_is_idle (file) && (file->named_first > 0 || !file->is_live)) {
            raft_files_unlink (self, file);
        }
    }
}

static void s_report (const s_transfer_t *self)
{
    const raft_files_options_t *options = &self->files->options;
    dt_log_info (options->env, actor_name (options->actor),
                 "message files of snapshot %" PRIu64 ": %" PRIu64 " of %" PRIu64
                 " bytes are here, of which %" PRIu64 " were fetched",
                 self->fetch->index, self->done_blocks * TOPIC_BLOCK_BYTES,
                 self->total_blocks * TOPIC_BLOCK_BYTES, self->fetched_blocks * TOPIC_BLOCK_BYTES);
}

int raft_files_fetch (raft_files_t *self, const raft_files_fetch_t *fetch)
{
    if (fetch->manifest->count == 0 || dt_planted (DT_PLANTED_TOPIC_NOT_FETCHED)) {
        return 0;
    }
    s_transfer_t transfer = {.files = self, .fetch = fetch};
    for (size_t i = 0; i < fetch->manifest->count; i++) {
        const topic_extent_t extent = topic_manifest_at (fetch->manifest, i);
        raft_file_name_in (raft_file_get (&self->table, extent.id), fetch->index);
        transfer.total_blocks += extent.blocks;
    }
    for (int i = 0; i < FETCHERS; i++) {
        raft_files_start_task (self, FILES_FETCH, s_run, &transfer);
    }
    for (int64_t report_ns = fiber_now_ns () + REPORT_NS; self->fibers[FILES_FETCH] > 0;) {
        (void) fiber_condition_wait (self->changed, report_ns);
        if (fiber_now_ns () >= report_ns) {
            report_ns = fiber_now_ns () + REPORT_NS;
            s_report (&transfer);
        }
    }
    if (transfer.rc == DT_ERR_NO_SPACE) {
        s_remove_obsolete (self, fetch->index);
    }
    if (transfer.rc != 0) {
        return transfer.rc;
    }
    s_report (&transfer);
    return raft_files_sync_directory (self);
}
