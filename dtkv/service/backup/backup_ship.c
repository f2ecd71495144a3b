#include "dtkv/service/backup/backup_ship.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_env_muted.h"
#include "base/dt_error.h"
#include "base/dt_sorted.h"
#include "dtkv/cluster/catalog/cluster_wire.h"
#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_fetch.h"
#include "raft/core/raft_types.h"
#include "storage/log/log_entry.h"

enum {
    PIECE_BYTES = 8 * 1024 * 1024, // A piece is written when it has so much.
    DISK_LOOK_MS = 10,             // While a replica's disk lacks committed entries.
    DISK_LOOKS_MAX = 100,
};

typedef struct backup_ship_group {
    uint32_t id;      // First, for dt_sorted.h.
    uint32_t node;    // That has answered last, as in backup_replica_t.
    uint64_t index;   // Of the last entry that has been fetched; 0 for a new or a removed group.
    uint64_t term;    // Of that entry; 0 if it is in the base.
    uint64_t revival; // Of that entry.
} s_group_t;

typedef struct {
    backup_ship_t *ship;
    const backup_source_t *source;
    backup_why_t *why;
    cluster_catalog_t catalog; // From the last survey.
    uint64_t began_ms;
    backup_piece_t piece;     // That is being filled.
    backup_section_t section; // That is being filled. Its `first` is 0 while it has no entries.
    dt_buffer_t entries;      // Its content.
    dt_buffer_t partial;      // The beginning of the next entry.
    bool has_entries;         // The round has found some.
} s_round_t;

// --- the files -----------------------------------------------------------------------------------

static void s_piece_path (const backup_ship_t *self, uint64_t number, char path[PATH_MAX + 32])
{
    (void) snprintf (path, PATH_MAX + 32, "%s/" BACKUP_LOG_PIECE_NAME, self->path, number);
}

void backup_ship_close (backup_ship_t *self)
{
    free (self->groups);
    dt_buffer_deinit (&self->catalog);
    self->groups = NULL;
    self->groups_count = 0;
    self->is_open = self->is_revived = false;
}

static bool s_has_recipients (const backup_ship_t *self, const backup_manifest_t *base)
{
    bool has = base->recipients_count == self->recipients_count;
    for (size_t i = 0; has && i < self->recipients_count; i++) {
        has = memcmp (&base->recipients[i].public_key, &self->recipients[i],
                      sizeof *self->recipients) == 0;
    }
    return has;
}

static void s_adopt (backup_ship_t *self, const backup_log_t *log)
{
    self->is_open = true;
    self->cluster_id = log->base->cluster_id;
    self->base_ms = log->base->started_ms;
    self->count = log->count;
    self->is_last_empty = log->count > 0 && log->pieces[log->count - 1].head.sections.bytes == 0;
    for (size_t i = 0; i < log->groups_count; i++) {
        const backup_log_group_t *found = &log->groups[i];
        const backup_group_t *saved = backup_manifest_group (log->base, found->bounds.id);
        s_group_t *group =
            dt_sorted_put (&self->groups, &self->groups_count, sizeof *group, found->bounds.id);
        group->index = found->index;
        group->term = found->term;
        group->revival = saved && !found->term ? saved->revival : raft_term_revival (found->term);
    }
}

int backup_ship_open (backup_ship_t *self, const char *base_path, backup_why_t *why)
{
    char path[PATH_MAX + 32], last[PATH_MAX + 32];
    backup_log_path (base_path, path);
    s_piece_path (self, self->count, last);
    if (self->is_open && strcmp (path, self->path) == 0 && access (base_path, F_OK) == 0 &&
        (self->count == 0 || access (last, F_OK) == 0)) {
        return 0;
    }
    backup_ship_close (self);
    backup_log_path (base_path, self->path);
    dt_env_t muted;
    dt_env_muted_init (&muted, self->env);
    backup_dir_t dir;
    backup_manifest_t base = {0};
    backup_log_t log = {0};
    int rc = backup_dir_open (&dir, base_path, &muted);
    rc = rc ? rc : backup_dir_read_manifest (&dir, &base, why);
    backup_dir_close (&dir);
    if (rc != 0) {
        rc = backup_why (why, rc == DT_ERR_IO || rc == DT_ERR_IN_USE ? rc : DT_ERR_GAP,
                         "the backup %s cannot be read: %s", base_path, dt_error_text (rc));
    } else if (!s_has_recipients (self, &base)) {
        rc = backup_why (why, DT_ERR_GAP, "backup-encrypt-to has changed");
    } else {
        backup_log_open (&log, base_path, &base);
        rc = log.rc ? backup_why (why, DT_ERR_GAP, "%s", log.fault.text) : 0;
        if (rc == 0) {
            s_adopt (self, &log);
        }
    }
    backup_log_close (&log);
    backup_manifest_deinit (&base);
    return rc;
}

static bool s_sync_directory (int parent, const char *name)
{
    const int fd = openat (parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool is_synced = fd >= 0 && fsync (fd) == 0;
    if (fd >= 0) {
        (void) close (fd); // It is a directory, so nothing can be lost.
    }
    return is_synced;
}

// False: errno says why.
static bool s_store_piece (const backup_ship_t *self, backup_piece_t *piece)
{
    char path[PATH_MAX + 32];
    s_piece_path (self, piece->number, path);
    // If the directory of a later piece is missing, its disk may just have been unmounted.
    const bool is_new = self->count == 0 && mkdir (self->path, 0700) == 0;
    const int dir = open (self->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0) {
        return false;
    }
    dt_buffer_t head = {0};
    backup_piece_write (piece, &head);
    const int fd = openat (dir, BACKUP_LOG_DRAFT, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const bool is_stored = fd >= 0 && backup_file_write_all (fd, head.data, head.bytes) &&
                           backup_file_write_all (fd, piece->content.data, piece->content.bytes) &&
                           fsync (fd) == 0 &&
                           renameat (dir, BACKUP_LOG_DRAFT, AT_FDCWD, path) == 0 &&
                           fsync (dir) == 0 && (!is_new || s_sync_directory (dir, ".."));
    const int error = errno;
    (void) unlinkat (dir, BACKUP_LOG_DRAFT, 0);
    if (fd >= 0) {
        (void) close (fd); // It has been synced, or does not count.
    }
    (void) close (dir);
    dt_buffer_deinit (&head);
    errno = error;
    return is_stored;
}

// --- pieces --------------------------------------------------------------------------------------

static void s_add_section (s_round_t *self, backup_section_t section, const dt_buffer_t *content)
{
    if (self->piece.sections.bytes == 0) {
        backup_piece_lock (&self->piece, self->ship->recipients, self->ship->recipients_count);
    }
    backup_piece_add (&self->piece, section, content);
}

static void s_end_section (s_round_t *self)
{
    if (self->section.first != 0) {
        s_add_section (self, self->section, &self->entries);
    }
    self->section.first = 0;
    dt_buffer_clear (&self->entries);
}

static void s_add_catalog (s_round_t *self)
{
    dt_buffer_t *known = &self->ship->catalog, now = {0};
    cluster_wire_write (&self->catalog, CLUSTER_WIRE_STORED, &now);
    if (now.bytes != known->bytes || memcmp (now.data, known->data, now.bytes) != 0) {
        s_add_section (self, (backup_section_t){.kind = BACKUP_SECTION_CATALOG}, &now);
    }
    dt_buffer_deinit (known);
    *known = now;
}

// After a failure, the groups' positions are ahead of the files, so they are found again.
static int s_write_piece (s_round_t *self, bool completes)
{
    backup_ship_t *ship = self->ship;
    backup_piece_t *piece = &self->piece;
    const bool is_empty = piece->sections.bytes == 0;
    if (completes && !is_empty) {
        s_add_catalog (self);
    }
    piece->cluster_id = ship->cluster_id;
    piece->base_ms = ship->base_ms;
    piece->number = ship->count + (is_empty && ship->is_last_empty ? 0 : 1);
    piece->began_ms = self->began_ms;
    piece->ended_ms = completes ? (uint64_t) ship->env->wall_ms (ship->env) : 0;
    piece->sessions_max = ship->sessions_max;
    int rc = 0;
    if (s_store_piece (ship, piece)) {
        ship->count = piece->number;
        ship->is_last_empty = is_empty;
        ship->written_bytes += piece->content.bytes;
        ship->reach_ms = completes ? self->began_ms : ship->reach_ms;
    } else {
        rc = backup_why (self->why, DT_ERR_IO, "cannot write to %s: %s", ship->path,
                         strerror (errno));
        ship->is_open = false;
    }
    backup_piece_deinit (piece);
    return rc;
}

// --- one group -----------------------------------------------------------------------------------

// `term` is what a member has in the place of the group's.
static int s_refuse_history (s_round_t *self, const s_group_t *group, uint64_t term,
                             backup_why_t *why)
{
    self->ship->is_revived |= raft_term_revival (term) > group->revival;
    return backup_why (why, DT_ERR_GAP, "the group has been revived or replaced");
}

// Move the whole entries of a reply into the section.
static int s_take_entries (s_round_t *self, s_group_t *group, msgpack_slice_t piece,
                           backup_why_t *why)
{
    dt_buffer_t *partial = &self->partial;
    dt_buffer_append (partial, piece.data, piece.bytes);
    const uint8_t *place = partial->data;
    size_t left = partial->bytes, taken = 0;
    for (log_entry_t entry; log_entry_decode (&place, &left, &entry);) {
        if (group->index > 0 && raft_term_revival (entry.term) != group->revival) {
            return s_refuse_history (self, group, entry.term, why);
        }
        dt_buffer_append (&self->entries, partial->data + taken, partial->bytes - left - taken);
        taken = partial->bytes - left;
        group->revival = raft_term_revival (entry.term);
        self->section.term = group->term = entry.term;
        self->section.last = ++group->index;
        self->section.first = self->section.first ? self->section.first : group->index;
        self->has_entries = true;
    }
    if (taken > 0) {
        partial->bytes -= taken;
        memmove (partial->data, partial->data + taken, partial->bytes);
    }
    return partial->bytes > LOG_ENTRY_HEADER_BYTES + LOG_ENTRY_PAYLOAD_BYTES_MAX
               ? backup_why (why, DT_ERR_MALFORMED, "it has sent an entry that is too long")
               : 0;
}

// *last_index is what the replica has said first. *is_empty: the reply has brought nothing.
static int s_read_page (s_round_t *self, s_group_t *group, uint64_t *last_index, bool *is_empty,
                        backup_why_t *why)
{
    const backup_source_t *source = self->source;
    dt_buffer_t body = {0};
    int rc = source->ask_log (source->context, (backup_replica_t){group->id, group->node},
                              group->index + 1, self->partial.bytes, &body, why);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    (void) msgpack_cursor_array (&cursor);
    const uint64_t last = msgpack_cursor_uint (&cursor), term = msgpack_cursor_uint (&cursor);
    const msgpack_slice_t piece = msgpack_cursor_bytes (&cursor);
    const bool is_other_term =
        group->term ? term != group->term : raft_term_revival (term) != group->revival;
    if (rc == 0 && cursor.rc != 0) {
        rc = backup_why (why, DT_ERR_MALFORMED, "its answer cannot be read");
    } else if (rc == 0 && (last < group->index || (term != 0 && is_other_term))) {
        rc = s_refuse_history (self, group, term, why);
    }
    *last_index = *last_index == UINT64_MAX ? last : *last_index;
    *is_empty = piece.bytes == 0;
    rc = rc ? rc : s_take_entries (self, group, piece, why);
    dt_buffer_deinit (&body);
    return rc;
}

static int s_read_replica (s_round_t *self, s_group_t *group, backup_why_t *why)
{
    dt_buffer_clear (&self->partial);
    uint64_t last_index = UINT64_MAX;
    int rc = 0;
    for (unsigned looks = 0; rc == 0 && group->index < last_index;) {
        bool is_empty = false;
        rc = s_read_page (self, group, &last_index, &is_empty, why);
        const bool waits = is_empty && group->index < last_index;
        if (rc == 0 && !self->source->pause (self->source->context, waits ? DISK_LOOK_MS : 0)) {
            rc = backup_why (why, DT_ERR_INTERRUPTED, "interrupted");
        } else if (rc == 0 && waits && ++looks > DISK_LOOKS_MAX) {
            rc = backup_why (why, DT_ERR_TIMEOUT, "its disk is behind");
        } else if (rc == 0 && self->piece.content.bytes + self->entries.bytes >= PIECE_BYTES) {
            s_end_section (self);
            rc = s_write_piece (self, false);
        }
    }
    return rc;
}

static bool s_is_final (const s_round_t *self, int rc)
{
    return rc == DT_ERR_INTERRUPTED || !self->ship->is_open || self->ship->is_revived;
}

// DT_ERR_GAP if a member lacks the entries, and no other has given them.
static int s_read_group (s_round_t *self, s_group_t *group)
{
    uint32_t nodes[1 + BACKUP_MEMBERS_MAX] = {group->node};
    const size_t count =
        1 + backup_fetch_order (self->source, &self->catalog, group->id, nodes + 1);
    self->section.group = group->id;
    backup_why_t why, cause = {""};
    int rc = DT_ERR_NO_QUORUM;
    for (size_t i = 0; rc != 0 && !s_is_final (self, rc) && i < count; i++) {
        group->node = nodes[i];
        const int result = i == 0 || nodes[i] != nodes[0] ? s_read_replica (self, group, &why) : rc;
        if (result == 0 || result == DT_ERR_GAP || result == DT_ERR_INTERRUPTED) {
            rc = result;
        }
        cause = result == DT_ERR_GAP || !*cause.text ? why : cause;
    }
    s_end_section (self);
    return rc && self->ship->is_open
               ? backup_why (self->why, rc, "group %" PRIu32 ": %s", group->id, cause.text)
               : rc;
}

// --- a round -------------------------------------------------------------------------------------

// A group that is not listed may only be out of sight, so it is removed only if it cannot be read either.
// Other groups may still have needed it when the round began, so the round is not complete.
static int s_ship_group (s_round_t *self, s_group_t *group)
{
    const bool is_listed = cluster_catalog_group (&self->catalog, group->id) != NULL;
    const int rc = is_listed || group->index > 0 ? s_read_group (self, group) : 0;
    if (rc != DT_ERR_NO_QUORUM || is_listed || s_is_final (self, rc)) {
        return rc;
    }
    s_add_section (self, (backup_section_t){.kind = BACKUP_SECTION_REMOVAL, .group = group->id},
                   &(dt_buffer_t){0});
    *group = (s_group_t){.id = group->id};
    return backup_why (self->why, DT_ERR_AGAIN, "group %" PRIu32 " has been removed", group->id);
}

// The other groups are read even if one fails, before their entries are gone.
static int s_pass (s_round_t *self, backup_section_kind_t kind)
{
    backup_ship_t *ship = self->ship;
    cluster_catalog_deinit (&self->catalog);
    int rc = self->source->survey (self->source->context, &self->catalog, self->why);
    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < self->catalog.groups_count; i++) {
        (void) dt_sorted_put (&ship->groups, &ship->groups_count, sizeof *ship->groups,
                              self->catalog.groups[i].id);
    }
    self->section.kind = kind;
    for (size_t i = 0; rc != DT_ERR_GAP && !s_is_final (self, rc) && i < ship->groups_count; i++) {
        const int result = s_ship_group (self, &ship->groups[i]);
        rc = result ? result : rc;
    }
    return rc;
}

int backup_ship_round (backup_ship_t *self, const backup_source_t *source, backup_why_t *why)
{
    dt_assert (self->is_open);
    s_round_t round = {self, source, why, .began_ms = (uint64_t) self->env->wall_ms (self->env)};
    int rc = s_pass (&round, BACKUP_SECTION_ENTRIES);
    if (rc == 0 && round.has_entries && self->groups_count > 1) {
        rc = s_pass (&round, BACKUP_SECTION_LATE);
    }
    if (rc == 0 || round.piece.sections.bytes > 0) {
        const int written = s_write_piece (&round, rc == 0);
        rc = written ? written : rc;
    }
    backup_piece_deinit (&round.piece);
    cluster_catalog_deinit (&round.catalog);
    dt_buffer_deinit (&round.entries);
    dt_buffer_deinit (&round.partial);
    return rc;
}
