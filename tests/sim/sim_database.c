// Commits go to the files 0 and 1 in turn. Each has an s_head_t and the token.

#include "tests/sim/sim_database.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_buffer.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"

enum { TOKEN_BYTES_MAX = 8192, PIECE_BYTES = 40 * 1024 };

typedef struct {
    uint64_t hash; // Of all that follows.
    uint64_t commits, count, token_bytes;
} s_head_t;

typedef struct {
    s_head_t head;
    uint8_t token[TOKEN_BYTES_MAX];
} s_record_t;

typedef struct {
    dt_machine_t machine;
    sim_database_home_t home;
    const char *directory; // NULL while it is closed.
    uint64_t count, commits;
    uint64_t committed;          // The count of the last commit.
    uint64_t saved, saved_bytes; // The count that the snapshot shows, and how much of it was read.
    dt_buffer_t restored;
    bool is_restoring;
    bool is_commit_last; // Nothing was opened, applied or asked after the last commit.
} s_database_t;

sim_databases_t sim_databases;

static void s_expect (bool holds, const char *wrong)
{
    sim_databases.wrong = holds || sim_databases.wrong ? sim_databases.wrong : wrong;
}

static bool s_fails_at (const s_database_t *self, sim_database_event_t event)
{
    dt_random_t *random = &sim_databases.random;
    sim_databases.seen[event]++;
    if (dt_random_below (random, 100) < sim_databases.cut_percent[event] &&
        !vfs_sim_stopped (self->home.disk)) {
        vfs_sim_crash_at (self->home.disk, 1 + dt_random_below (random, 12));
    }
    const bool fails = dt_random_below (random, 100) < sim_databases.fail_percent[event];
    if (fails) {
        dt_machine_fail ("the volume is full");
    }
    return fails;
}

static const char *s_path (const s_database_t *self, const char *name, char path[static 128])
{
    snprintf (path, 128, "%s/%s", self->directory, name);
    return path;
}

// Read the file, or write it durably.
static int s_access (const s_database_t *self, const char *name, int flags, void *data,
                     size_t bytes)
{
    vfs_t *vfs = self->home.vfs;
    vfs_file_t *file;
    int rc = vfs->ops->open (vfs, s_path (self, name, (char[128]){0}), flags, &file);
    if (rc == 0) {
        rc = flags == VFS_READ ? file->ops->read (file, data, bytes, 0, &bytes)
                               : file->ops->write (file, data, bytes, 0);
        rc = rc || flags == VFS_READ ? rc : file->ops->sync (file);
        (void) file->ops->close (file);
    }
    return rc;
}

static uint64_t s_hash (const s_record_t *record)
{
    return dt_digest ((const uint8_t *) record + 8, sizeof *record - 8, 1);
}

static int s_open (dt_machine_t *machine, const char *directory, dt_buffer_t *token)
{
    s_database_t *self = (s_database_t *) machine;
    s_expect (!self->directory, "a machine is opened twice");
    self->directory = strstr (directory, strstr (directory, "groups/") ? "groups/" : "scratch/");
    self->count = self->commits = 0;
    self->is_commit_last = false;
    s_record_t *record = dt_zalloc (1, sizeof *record);
    s_expect (s_access (self, "half", VFS_READ, record, 1) != 0, "half of a restore is opened");
    int rc = s_fails_at (self, SIM_DATABASE_OPEN) ? -1 : 0;
    for (int i = 0; rc == 0 && i < 2; i++) {
        memset (record, 0, sizeof *record);
        rc = s_access (self, i ? "1" : "0", VFS_READ, record, sizeof *record);
        if (rc == DT_ERR_NOT_FOUND) {
            rc = s_access (self, i ? "1" : "0", VFS_WRITE | VFS_CREATE, record, 1);
        }
        if (record->head.hash == s_hash (record) && record->head.commits > self->commits) {
            self->commits = record->head.commits;
            self->count = record->head.count;
            dt_buffer_empty (token);
            dt_buffer_write (token, record->token, record->head.token_bytes);
        }
    }
    self->committed = self->count;
    free (record);
    return rc;
}

static s_database_t *s_usable (const dt_machine_t *machine)
{
    s_database_t *self = (s_database_t *) machine;
    s_expect (self->directory && !self->is_restoring, "a closed or half restored machine is used");
    return self;
}

static int s_commit (dt_machine_t *machine, const uint8_t *token, size_t bytes)
{
    s_database_t *self = s_usable (machine);
    dt_assert (bytes <= TOKEN_BYTES_MAX);
    s_record_t *record = dt_zalloc (1, sizeof *record);
    record->head = (s_head_t){0, ++self->commits, self->count, bytes};
    memcpy (record->token, token, bytes);
    record->head.hash = s_hash (record);
    if (self->commits == 1) {
        (void) s_fails_at (self, SIM_DATABASE_FIRST_COMMIT);
    }
    int rc = s_fails_at (self, SIM_DATABASE_COMMIT) ? -1 : 0;
    rc =
        rc ? rc : s_access (self, self->commits % 2 ? "1" : "0", VFS_WRITE, record, sizeof *record);
    free (record);
    self->is_commit_last = true;
    self->count = self->committed = rc == 0 ? self->count : self->committed;
    return rc;
}

static void s_close (dt_machine_t *machine)
{
    s_database_t *self = (s_database_t *) machine;
    s_expect (self->directory, "a machine is closed twice");
    (void) s_fails_at (self, SIM_DATABASE_CLOSE);
    self->directory = NULL;
    self->is_restoring = false;
}

static int s_query (const dt_machine_t *machine, uint16_t operation, const uint8_t *payload,
                    size_t bytes, dt_buffer_t *reply)
{
    (void) operation, (void) payload, (void) bytes;
    s_database_t *self = s_usable (machine);
    self->is_commit_last = false;
    dt_buffer_write (reply, &self->count, 8);
    return 0;
}

static int s_apply (dt_machine_t *machine, const dt_entry_t *entry, dt_buffer_t *reply)
{
    s_database_t *self = s_usable (machine);
    self->count++;
    s_expect (memcmp (entry->payload, &self->count, 8) == 0, "a command is repeated or left out");
    return s_fails_at (self, SIM_DATABASE_APPLY) ? DT_MACHINE_STOP
                                                 : s_query (machine, 0, NULL, 0, reply);
}

static uint64_t s_digest (const dt_machine_t *machine)
{
    return s_usable (machine)->count;
}

static dt_machine_snapshot_t *s_snapshot_begin (dt_machine_t *machine)
{
    s_database_t *self = s_usable (machine);
    s_expect (self->is_commit_last, "a snapshot begins without a commit");
    self->saved = self->count;
    self->saved_bytes = 0;
    (void) s_fails_at (self, SIM_DATABASE_SAVE);
    return (dt_machine_snapshot_t *) self;
}

static void s_snapshot_next (dt_machine_snapshot_t *snapshot, size_t bytes_max, dt_buffer_t *out,
                             bool *done)
{
    s_database_t *self = s_usable ((dt_machine_t *) snapshot);
    (void) bytes_max;
    *done = false;
    if (sim_databases.withholds) {
        sim_databases.empty_calls++;
        return;
    }
    for (size_t i = 0; i < PIECE_BYTES / 8; i++) {
        dt_buffer_write (out, &self->saved, 8);
    }
    self->saved_bytes += PIECE_BYTES;
    *done = self->saved_bytes == SIM_DATABASE_SNAPSHOT_BYTES ||
            (self->saved_bytes == SIM_DATABASE_SNAPSHOT_BYTES / 2 &&
             s_fails_at (self, SIM_DATABASE_SAVE));
}

static void s_snapshot_end (dt_machine_snapshot_t **snapshot_p)
{
    *snapshot_p = NULL;
}

static int s_restore_begin (dt_machine_t *machine)
{
    s_database_t *self = s_usable (machine);
    s_expect (self->commits == 0, "a restore begins among old files");
    self->is_restoring = true;
    dt_buffer_clear (&self->restored);
    return s_fails_at (self, SIM_DATABASE_RESTORE)
               ? -1
               : s_access (self, "half", VFS_WRITE | VFS_CREATE, &self->count, 8);
}

static int s_restore_feed (dt_machine_t *machine, const uint8_t *data, size_t bytes)
{
    dt_buffer_append (&((s_database_t *) machine)->restored, data, bytes);
    return 0;
}

static int s_restore_finish (dt_machine_t *machine)
{
    s_database_t *self = (s_database_t *) machine;
    s_expect (self->restored.bytes == SIM_DATABASE_SNAPSHOT_BYTES, "a failed snapshot is used");
    memcpy (&self->count, self->restored.data, 8);
    self->is_restoring = false;
    return self->home.vfs->ops->unlink (self->home.vfs, s_path (self, "half", (char[128]){0}));
}

static void s_destroy (dt_machine_t *machine)
{
    s_database_t *self = (s_database_t *) machine;
    s_expect (!self->directory, "an open machine is destroyed");
    dt_buffer_deinit (&self->restored);
    free (self);
}

dt_machine_t *sim_database_new (void *home)
{
    static const dt_machine_ops_t ops = {
        .apply = s_apply,
        .query = s_query,
        .digest = s_digest,
        .snapshot_begin = s_snapshot_begin,
        .snapshot_next = s_snapshot_next,
        .snapshot_end = s_snapshot_end,
        .restore_begin = s_restore_begin,
        .restore_feed = s_restore_feed,
        .restore_finish = s_restore_finish,
        .destroy = s_destroy,
    };
    s_expect (dt_machine_group () != 0, "a machine does not learn its group");
    dt_machine_use_disk (
        &(dt_machine_disk_t){sizeof (dt_machine_disk_t), s_open, s_commit, s_close});
    s_database_t *self = dt_zalloc (1, sizeof *self);
    self->machine.ops = &ops;
    self->home = *(sim_database_home_t *) home;
    return &self->machine;
}
