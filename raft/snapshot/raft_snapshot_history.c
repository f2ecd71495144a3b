// In the place of a snapshot's configuration, a history file has the msgpack array
// [the machine's last index, the previous file's index, the previous file's state digest].
// The first file of a chain has 0 for the last two.

#include "raft/snapshot/raft_snapshot_history.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/protocol/msgpack_codec.h"

enum {
    CHAIN_MAX = 128, // A longer chain is replaced by one file with the whole history.
    LISTED_MAX = 2 * CHAIN_MAX,
};

typedef struct {
    uint64_t index, term; // Of the snapshot that it was written with.
    uint64_t digest;      // Of that snapshot's state.
    uint64_t last;        // The machine's index at that snapshot.
} s_file_t;

struct snapshot_history {
    raft_snapshots_t *owner; // Borrowed.
    snapshot_store_t *store; // Owned.
    s_file_t *chain;         // Owned, oldest first. NULL until it is needed.
    uint32_t count;          // The files in the chain.
    bool has_strays;         // There may be files that are not in the chain.
    uint64_t expired;        // The machine's index up to which the changes are too old.
    // Saving.
    snapshot_writer_t *writer; // Owned. NULL unless chunks are expected.
    s_file_t fresh;            // The file of the snapshot that is being saved.
    bool is_written;           // That file is durable.
    bool continues;            // It continues the chain. Otherwise it replaces the chain.
    uint64_t floor; // Files that end at or before this index of the machine are not needed.
    // Loading.
    snapshot_reader_t *reader; // Owned. NULL between files.
    uint32_t loaded;           // The files of the chain that have been read to their end.
    uint64_t loaded_bytes;     // What the machine has been sent since it began anew.
    bool is_finishing;         // The machine has been sent the last piece.
};

snapshot_history_t *raft_snapshot_history_new (raft_snapshots_t *owner)
{
    snapshot_history_t *self = dt_zalloc (1, sizeof *self);
    self->owner = owner;
    self->store = snapshot_store_open_beside (owner->store, ".history", "history files");
    return self;
}

void raft_snapshot_history_destroy (snapshot_history_t **self_p)
{
    snapshot_history_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        snapshot_writer_abort (&self->writer);
        snapshot_reader_close (&self->reader);
        snapshot_store_close (&self->store);
        free (self->chain);
        free (self);
    }
}

// --- the chain -----------------------------------------------------------------------------------

static void s_insert (snapshot_history_t *self, uint32_t place, s_file_t file)
{
    self->chain = dt_realloc (self->chain, (self->count + 1) * sizeof file);
    memmove (self->chain + place + 1, self->chain + place, (self->count++ - place) * sizeof file);
    self->chain[place] = file;
}

static void s_drop_oldest (snapshot_history_t *self, uint32_t count)
{
    if (count > 0) {
        self->count -= count;
        memmove (self->chain, self->chain + count, self->count * sizeof *self->chain);
        self->has_strays = true;
    }
}

static bool s_is_in_chain (const snapshot_history_t *self, const snapshot_info_t *file)
{
    for (uint32_t i = 0; i < self->count; i++) {
        if (self->chain[i].index == file->index && self->chain[i].term == file->term) {
            return true;
        }
    }
    return false;
}

// The newest files, newest first. The caller frees them. None if the directory cannot be read.
static snapshot_info_t *s_list (snapshot_history_t *self, uint32_t *count)
{
    snapshot_info_t *files = dt_malloc (LISTED_MAX * sizeof *files);
    const int found = snapshot_store_list (self->store, files, LISTED_MAX);
    *count = found < 0 ? 0 : found < LISTED_MAX ? (uint32_t) found : LISTED_MAX;
    return files;
}

// The store logs why a file cannot be removed.
static void s_remove_strays (snapshot_history_t *self)
{
    if (!self->has_strays) {
        return;
    }
    uint32_t count;
    snapshot_info_t *files = s_list (self, &count);
    int rc = 0;
    for (uint32_t i = count; rc == 0 && i-- > 0;) {
        rc = s_is_in_chain (self, &files[i]) ? 0 : snapshot_store_remove (self->store, &files[i]);
    }
    self->has_strays = rc != 0 || count == LISTED_MAX;
    free (files);
}

void raft_snapshot_history_discard (snapshot_history_t *self)
{
    self->count = 0;
    self->expired = 0;
    self->has_strays = true;
    s_remove_strays (self);
}

void raft_snapshot_history_expire (snapshot_history_t *self, uint64_t index)
{
    uint32_t count = 0;
    while (count < self->count && self->chain[count].index <= index) {
        self->expired = self->chain[count++].last;
    }
    s_drop_oldest (self, count);
    if (!self->writer && !self->is_written) { // Otherwise the fresh file would count as a stray.
        s_remove_strays (self);
    }
}

// --- saving --------------------------------------------------------------------------------------

static void s_ask (snapshot_history_t *self, const raft_history_span_t *begin)
{
    machine_history_next_t *next = raft_machine_message_new (MACHINE_HISTORY_NEXT);
    next->is_first = begin != NULL;
    next->span = begin ? *begin : (raft_history_span_t){0};
    actor_answer (self->owner->actor, self->owner->machine, &next->message);
}

static void s_give_up_saving (snapshot_history_t *self, const char *why)
{
    snapshot_writer_abort (&self->writer);
    dt_log (self->owner->env, DT_LOG_WARN, actor_name (self->owner->actor),
            "the history is not saved with snapshot %llu: %s. If the node restarts before the next "
            "snapshot, it will report earlier indexes as compacted",
            (unsigned long long) self->fresh.index, why);
}

// The log and the snapshot need the space more, and a large file would use up the disk's reserve at once.
static bool s_yield_space (snapshot_history_t *self)
{
    if (!raft_snapshots_lack_room (self->owner)) {
        return false;
    }
    if (self->count > 0 || self->writer) { // Otherwise there is nothing to give up.
        s_give_up_saving (self, "the disk is almost full");
        raft_snapshot_history_discard (self);
    }
    return true;
}

static int s_link (msgpack_codec_t codec, s_file_t *file, s_file_t *previous)
{
    msgpack_codec_exactly (codec, 3);
    msgpack_codec_u64 (codec, &file->last);
    msgpack_codec_u64 (codec, &previous->index);
    msgpack_codec_u64 (codec, &previous->digest);
    return msgpack_codec_finish (codec, 0);
}

static int s_begin_file (snapshot_history_t *self, const s_file_t *previous)
{
    dt_buffer_t link = {0};
    (void) s_link (msgpack_writing (&link), &self->fresh, (s_file_t *) previous);
    const snapshot_meta_t meta = {
        .index = self->fresh.index,
        .term = self->fresh.term,
        .config = link.data,
        .config_bytes = (uint32_t) link.bytes,
    };
    const int rc = snapshot_writer_begin (self->store, &meta, &self->writer);
    dt_buffer_deinit (&link);
    return rc;
}

bool raft_snapshot_history_save (snapshot_history_t *self, const machine_snapshot_t *snapshot)
{
    dt_assert (!self->writer);
    const raft_history_span_t *span = &snapshot->history;
    self->fresh =
        (s_file_t){snapshot->meta.index, snapshot->meta.term, snapshot->digest, span->last};
    self->floor = span->after;
    self->is_written = false;
    if (!snapshot->has_history || s_yield_space (self)) {
        return false;
    }
    const s_file_t newest = self->count > 0 ? self->chain[self->count - 1] : (s_file_t){0};
    self->continues =
        self->count > 0 && self->count < CHAIN_MAX && newest.index < self->fresh.index;
    const s_file_t previous = self->continues ? newest : (s_file_t){0};
    const int rc = s_begin_file (self, &previous);
    if (rc != 0) {
        s_give_up_saving (self, dt_error_text (rc));
        return false;
    }
    s_ask (self,
           &(raft_history_span_t){self->continues ? previous.last : self->expired, span->last});
    return true;
}

bool raft_snapshot_history_take_chunk (snapshot_history_t *self, const machine_chunk_t *chunk)
{
    if (s_yield_space (self)) {
        return false;
    }
    int rc = snapshot_writer_add (self->writer, chunk->bytes.data, chunk->bytes.bytes);
    if (rc == 0 && !chunk->done) {
        s_ask (self, NULL);
        return true;
    }
    rc = rc ? rc : snapshot_writer_finish (&self->writer, self->fresh.digest, NULL);
    self->is_written = rc == 0;
    if (rc != 0) {
        s_give_up_saving (self, dt_error_text (rc));
    }
    return false;
}

void raft_snapshot_history_end_saving (snapshot_history_t *self, bool is_durable)
{
    snapshot_writer_abort (&self->writer);
    if (!is_durable) {
        self->has_strays = self->has_strays || self->is_written;
    } else if (!self->is_written || !self->continues) {
        s_drop_oldest (self, self->count);
        // A crash during the group's first snapshot leaves a file that no load has seen.
        self->has_strays = self->has_strays || self->is_written;
    }
    if (is_durable && self->is_written) {
        uint32_t unneeded = 0;
        while (unneeded < self->count && self->chain[unneeded].last <= self->floor) {
            unneeded++;
        }
        s_drop_oldest (self, unneeded);
        s_insert (self, self->count, self->fresh);
    }
    self->is_written = false;
    s_remove_strays (self);
}

// --- loading -------------------------------------------------------------------------------------

static void s_log_unusable (const snapshot_history_t *self, uint64_t index, int rc)
{
    dt_log (self->owner->env, DT_LOG_WARN, actor_name (self->owner->actor),
            "the history file of snapshot %llu cannot be used: %s. No keys are lost, but this node "
            "will report earlier indexes as compacted",
            (unsigned long long) index, dt_error_text (rc));
}

// Put a file in front of the chain, and set `wanted` to the one that it continues.
static int s_add_older (snapshot_history_t *self, const snapshot_info_t *name, s_file_t *wanted)
{
    snapshot_reader_t *reader;
    snapshot_info_t info;
    int rc = snapshot_reader_open (self->store, name->index, name->term, &reader, &info);
    if (rc != 0) {
        return rc;
    }
    const snapshot_meta_t *meta = snapshot_reader_meta (reader);
    s_file_t file = {info.index, info.term, info.state_digest, 0}, previous = {0};
    if (s_link (MSGPACK_READING (meta->config, meta->config_bytes), &file, &previous) != 0 ||
        previous.index >= file.index) {
        rc = DT_ERR_CORRUPT;
    } else if (file.digest != wanted->digest) {
        rc = DT_ERR_FOREIGN; // It describes how another state came about.
    } else {
        s_insert (self, 0, file);
        *wanted = previous;
    }
    snapshot_reader_close (&reader);
    return rc;
}

static void s_find_chain (snapshot_history_t *self, const snapshot_info_t *snapshot)
{
    uint32_t count;
    snapshot_info_t *files = s_list (self, &count);
    s_file_t wanted = {.index = snapshot->index, .digest = snapshot->state_digest};
    for (uint32_t i = 0; i < count; i++) {
        const int rc = files[i].index == wanted.index ? s_add_older (self, &files[i], &wanted) : 0;
        if (rc != 0) {
            s_log_unusable (self, files[i].index, rc);
        }
    }
    // The oldest file usually names one that was deleted because it was no longer needed.
    if (count > 0 && self->count == 0) {
        s_log_unusable (self, snapshot->index, DT_ERR_NOT_FOUND);
    }
    self->has_strays = count != self->count;
    free (files);
}

static void s_send (snapshot_history_t *self, const uint8_t *data, size_t bytes)
{
    machine_restore_t *piece = raft_machine_message_new (MACHINE_HISTORY_LOAD);
    piece->first = self->loaded_bytes == 0;
    piece->last = self->is_finishing = bytes == 0;
    dt_buffer_append (&piece->bytes, data, bytes);
    self->loaded_bytes += bytes;
    actor_answer (self->owner->actor, self->owner->machine, &piece->message);
}

// The file that is being read is unusable, and so the older ones are too.
static void s_begin_after (snapshot_history_t *self, int rc)
{
    s_log_unusable (self, self->chain[self->loaded].index, rc);
    snapshot_reader_close (&self->reader);
    s_drop_oldest (self, self->loaded + 1);
    self->loaded = 0;
    self->loaded_bytes = 0;
}

// The last piece is empty. It is sent even if no file is left, so that the machine frees what it has got.
static void s_send_next (snapshot_history_t *self)
{
    const uint8_t *data = NULL;
    size_t bytes = 0;
    while (bytes == 0 && self->loaded < self->count) {
        const s_file_t *file = &self->chain[self->loaded];
        int rc = self->reader ? 0
                              : snapshot_reader_open (self->store, file->index, file->term,
                                                      &self->reader, NULL);
        rc = rc ? rc : snapshot_reader_next (self->reader, &data, &bytes);
        if (rc != 0) {
            s_begin_after (self, rc);
        } else if (bytes == 0) {
            snapshot_reader_close (&self->reader);
            self->loaded++;
        }
    }
    s_send (self, data, bytes);
    if (self->reader) {
        snapshot_reader_prefetch (self->reader);
    }
}

bool raft_snapshot_history_load (snapshot_history_t *self, const snapshot_info_t *snapshot)
{
    self->count = self->loaded = 0;
    self->loaded_bytes = 0;
    s_find_chain (self, snapshot);
    if (self->count == 0) {
        s_remove_strays (self);
        return false;
    }
    s_send_next (self);
    return true;
}

bool raft_snapshot_history_go_on (snapshot_history_t *self, int rc)
{
    if (!self->is_finishing) {
        if (rc != 0) {
            s_begin_after (self, rc);
        }
        s_send_next (self);
        return true;
    }
    if (self->count > 0 && rc != 0) {
        s_log_unusable (self, self->chain[self->count - 1].index, rc);
        s_drop_oldest (self, self->count);
    } else if (self->count > 0) {
        dt_log_info (self->owner->env, actor_name (self->owner->actor),
                     "history loaded from %u files, %llu bytes", self->count,
                     (unsigned long long) self->loaded_bytes);
    }
    s_remove_strays (self);
    return false;
}
