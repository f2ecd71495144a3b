#include "dtkv/service/backup/backup_fetch.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_error.h"

enum { ATTEMPTS_MAX = 5 }; // At one replica whose snapshots keep disappearing.

// The attempts at one group.
typedef struct {
    backup_fetch_t *fetch;
    backup_replica_t replica; // The one that is being asked.
    backup_why_t why;         // Why the last attempt failed.
    uint64_t offset;          // So many bytes of the last attempt are in the sink.
    int sink_rc;              // A failure of the sink ends all attempts.
} s_attempts_t;

int backup_why (backup_why_t *self, int rc, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    (void) vsnprintf (self->text, sizeof self->text, format, arguments);
    va_end (arguments);
    return rc;
}

static int s_interruption (s_attempts_t *self)
{
    const backup_source_t *source = self->fetch->source;
    return source->pause (source->context, 0)
               ? 0
               : backup_why (&self->why, DT_ERR_INTERRUPTED, "interrupted");
}

static int s_copy_piece (s_attempts_t *self, dt_buffer_t *piece)
{
    const backup_fetch_t *fetch = self->fetch;
    dt_buffer_clear (piece);
    int rc = s_interruption (self);
    rc = rc ? rc
            : fetch->source->read (fetch->source->context, self->replica, &fetch->taken,
                                   self->offset, piece, &self->why);
    if (rc != 0) {
        return rc;
    }
    if (piece->bytes == 0 || piece->bytes > fetch->taken.bytes - self->offset) {
        return backup_why (&self->why, DT_ERR_AGAIN, "the snapshot's size has changed");
    }
    self->offset += piece->bytes;
    self->sink_rc = fetch->sink->write (fetch->sink->context, piece->data, piece->bytes);
    return self->sink_rc;
}

// A node offers a snapshot only after it has read it back. The survey stands in for its mount points.
static void s_note_unread (const backup_fetch_t *self, backup_group_t *found)
{
    for (size_t i = 0; self->catalog && i < self->catalog->mounts_count; i++) {
        const cluster_mount_t *mount = &self->catalog->mounts[i];
        if (mount->parent == found->id) {
            (void) backup_group_add_mount (found, (const uint8_t *) mount->path, mount->path_bytes,
                                           mount->group);
        }
    }
    dt_log_warn (self->env, BACKUP_LOG_PART,
                 "group %" PRIu32
                 " has a newer format: its node has verified the snapshot, and the copy "
                 "matches its checksums. Use a newer version to verify or restore the backup",
                 found->id);
}

// Whether the file is intact, and is the snapshot that was asked for. A caller that asks nothing
// about the file may copy one of a newer format.
static int s_judge (s_attempts_t *self, backup_scan_t *scan, backup_group_t *found)
{
    const backup_fetch_t *fetch = self->fetch;
    int rc = backup_scan_finish (scan, found);
    if (rc == DT_ERR_NEWER_FORMAT && !fetch->found) {
        return 0;
    }
    if (rc != 0) {
        return backup_why (&self->why, rc, "its snapshot cannot be used: %s",
                           backup_scan_why (scan));
    }
    uint64_t cluster_id = fetch->catalog ? fetch->catalog->cluster_id : 0;
    if ((fetch->group && found->id != fetch->group) || found->index != fetch->taken.index ||
        (cluster_id && found->cluster_id != cluster_id)) {
        rc = backup_why (&self->why, DT_ERR_FOREIGN,
                         "it sent a snapshot of group %" PRIu32 " of cluster %" PRIu64
                         " at index %" PRIu64 " instead",
                         found->id, found->cluster_id, found->index);
        backup_group_deinit (found);
    } else if (found->is_unread) {
        s_note_unread (fetch, found);
    } else {
        (void) backup_scan_note_unfinished (scan, found, fetch->env);
    }
    return rc;
}

static int s_copy_messages (s_attempts_t *self)
{
    const backup_fetch_t *fetch = self->fetch;
    const int rc = backup_messages_save (fetch->messages, self->replica, fetch->found, &self->why);
    self->sink_rc = fetch->messages->disk_rc;
    if (rc != 0) {
        backup_group_deinit (fetch->found);
    }
    return rc;
}

static int s_copy (s_attempts_t *self)
{
    const backup_fetch_t *fetch = self->fetch;
    backup_scan_t *scan = backup_scan_new (
        fetch->taken.bytes, &(backup_consumer_t){.checks_state = true, .passes_newer = true});
    dt_buffer_t piece = {0};
    self->offset = 0;
    self->sink_rc = fetch->sink->begin ? fetch->sink->begin (fetch->sink->context) : 0;
    int rc = self->sink_rc;
    bool is_intact = true;
    while (rc == 0 && is_intact && self->offset < fetch->taken.bytes) {
        rc = s_copy_piece (self, &piece);
        is_intact =
            rc != 0 || backup_scan_feed (scan, piece.data, piece.bytes) == 0 || !fetch->found;
        if (backup_scan_names_files (scan) && !fetch->messages && !fetch->is_keys_only) {
            rc = self->sink_rc = DT_ERR_UNSUPPORTED;
        }
    }
    backup_group_t unwanted = {0};
    backup_group_t *found = fetch->found ? fetch->found : &unwanted;
    rc = rc ? rc : s_judge (self, scan, found);
    for (uint32_t i = 0; rc == 0 && !fetch->mounted && i < found->mounts.count; i++) {
        self->fetch->mounted = dtkv_mounts_at (&found->mounts, i)->group;
    }
    rc = rc || !fetch->messages ? rc : s_copy_messages (self);
    backup_group_deinit (&unwanted);
    dt_buffer_deinit (&piece);
    backup_scan_destroy (&scan);
    return rc;
}

static bool s_may_start_over (const s_attempts_t *self, int rc)
{
    return rc != DT_ERR_DENIED && rc != DT_ERR_INTERRUPTED && self->sink_rc == 0 &&
           (self->offset == 0 || self->fetch->sink->begin);
}

static int s_try_replica (s_attempts_t *self)
{
    const backup_source_t *source = self->fetch->source;
    int rc;
    unsigned attempts = 0;
    do {
        rc = s_interruption (self);
        rc = rc ? rc
                : source->take (source->context, self->replica, &self->fetch->taken, &self->why);
        rc = rc ? rc : s_copy (self);
    } while (rc == DT_ERR_AGAIN && ++attempts < ATTEMPTS_MAX && s_may_start_over (self, rc));
    return rc;
}

size_t backup_fetch_order (const backup_source_t *source, const cluster_catalog_t *catalog,
                           uint32_t id, uint32_t nodes[BACKUP_MEMBERS_MAX])
{
    const cluster_group_t *group = catalog ? cluster_catalog_group (catalog, id) : NULL;
    const uint32_t nearest = source->nearest;
    const bool is_near = !group || cluster_group_has (group, nearest);
    size_t count = 0;
    if (is_near) {
        nodes[count++] = 0;
    }
    for (int pass = 0; group && pass < 4; pass++) {
        const cluster_ids_t *ids = pass % 2 == 0 ? &group->voters : &group->observers;
        for (uint32_t i = 0; i < ids->count; i++) {
            bool is_healthy = cluster_ids_has (&group->healthy, ids->ids[i]);
            if (ids->ids[i] != nearest && is_healthy == (pass < 2)) {
                nodes[count++] = ids->ids[i];
            }
        }
    }
    if (!is_near) {
        nodes[count++] = 0; // The members may have changed, and this node may know where they are.
    }
    return count;
}

static void s_add_reason (backup_fetch_t *self, const s_attempts_t *attempts)
{
    const backup_why_t before = self->why;
    const uint32_t node = attempts->replica.node ? attempts->replica.node : self->source->nearest;
    if (!self->catalog) {
        self->why = attempts->why;
    } else if (node == 0) {
        (void) backup_why (&self->why, 0, "%s%sthe node at the endpoint: %s", before.text,
                           *before.text ? ". " : "", attempts->why.text);
    } else {
        (void) backup_why (&self->why, 0, "%s%snode %" PRIu32 ": %s", before.text,
                           *before.text ? ". " : "", node, attempts->why.text);
    }
}

int backup_fetch (backup_fetch_t *self)
{
    s_attempts_t attempts = {.fetch = self, .replica.group = self->group};
    uint32_t nodes[BACKUP_MEMBERS_MAX];
    const size_t count = backup_fetch_order (self->source, self->catalog, self->group, nodes);
    int rc = DT_ERR_NO_QUORUM;
    self->why = (backup_why_t){""};
    if (self->begun) {
        attempts.replica = self->begun->replica;
        rc = self->source->await (self->source->context, self->begun, &self->taken, &attempts.why);
        rc = rc ? rc : s_copy (&attempts);
        self->why = rc == DT_ERR_DENIED ? attempts.why : self->why;
    }
    for (size_t i = 0; i < count && rc != 0 && s_may_start_over (&attempts, rc); i++) {
        attempts.replica.node = nodes[i];
        rc = s_try_replica (&attempts);
        if (rc != 0 && attempts.sink_rc == 0) {
            s_add_reason (self, &attempts);
        }
    }
    bool is_final = rc == 0 || rc == DT_ERR_DENIED || rc == DT_ERR_INTERRUPTED || attempts.sink_rc;
    return is_final ? rc : DT_ERR_NO_QUORUM;
}
