#include "dtkv/service/backup/backup_log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_moment_posix.h"
#include "base/dt_quantity.h"
#include "base/dt_sorted.h"
#include "dtkv/service/backup/backup_dir.h"
#include "storage/vfs/unlink_posix.h"
#include "transport/security/key_file_posix.h"

// --- finding the pieces --------------------------------------------------------------------------

void backup_log_path (const char *base_path, char path[PATH_MAX])
{
    static const char kept[] = ".kept";
    size_t bytes = strlen (base_path);
    while (bytes > 1 && base_path[bytes - 1] == '/') {
        bytes--;
    }
    if (bytes > strlen (kept) &&
        strncmp (base_path + bytes - strlen (kept), kept, strlen (kept)) == 0) {
        bytes -= strlen (kept);
    }
    (void) snprintf (path, PATH_MAX, "%.*s" BACKUP_LOG_SUFFIX, (int) bytes, base_path);
}

// 0 if the file is not named like a piece.
static uint64_t s_number_of (const char *file)
{
    uint64_t number = 0;
    return dt_quantity_digits (&file, UINT32_MAX, &number) == 0 && strcmp (file, ".piece") == 0
               ? number
               : 0;
}

typedef struct {
    uint32_t number; // First, for dt_sorted.h.
    char *path;      // Owned.
} s_file_t;

typedef struct {
    const char *parent, *name; // The log's own directory.
    const char *directory;     // The one that is being listed.
    s_file_t *files;
    size_t count;
} s_search_t;

static char *s_join (const char *directory, const char *file)
{
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, "%s/%s%c", directory, file, 0);
    return (char *) path.data;
}

// An upload that was repeated brings the same piece twice.
static int s_take_file (void *context, const char *file, const backup_name_t *name)
{
    (void) name;
    s_search_t *self = context;
    const uint32_t number = (uint32_t) s_number_of (file);
    s_file_t *found =
        number ? dt_sorted_put (&self->files, &self->count, sizeof *found, number) : NULL;
    if (found && !found->path) {
        found->path = s_join (self->directory, file);
    }
    return 0;
}

static int s_take_directory (void *context, const char *file, const backup_name_t *name)
{
    (void) name;
    s_search_t *self = context;
    if (strncmp (file, self->name, strlen (self->name)) != 0) {
        return 0;
    }
    char *directory = s_join (self->parent, file);
    self->directory = directory;
    const int error = access (directory, R_OK) == 0 ? 0 : errno;
    (void) backup_dir_each (directory, s_take_file, self);
    free (directory);
    return error;
}

// Replace the buffer's content by a part of a file, or by as much of that as there is.
static int s_read_part (const char *path, uint64_t offset, size_t bytes, dt_buffer_t *part)
{
    const int fd = open (path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    dt_buffer_clear (part);
    const ssize_t got =
        fd < 0 ? -1 : pread (fd, dt_buffer_reserve (part, bytes + 1), bytes, (off_t) offset);
    const int error = errno;
    if (fd >= 0) {
        (void) close (fd); // It was only read.
    }
    part->bytes = got > 0 ? (size_t) got : 0;
    errno = error;
    return got < 0 ? DT_ERR_IO : 0;
}

static int s_read_head (const char *path, backup_piece_t *head)
{
    enum { USUAL_BYTES = 4096 };
    dt_buffer_t data = {0};
    struct stat status;
    int rc = stat (path, &status) == 0 ? s_read_part (path, 0, USUAL_BYTES, &data) : DT_ERR_IO;
    if (rc == 0 && data.bytes == USUAL_BYTES && backup_piece_head_bytes (data.data) > USUAL_BYTES) {
        rc = s_read_part (path, 0, backup_piece_head_bytes (data.data), &data);
    }
    rc = rc ? rc : backup_piece_read (head, data.data, data.bytes);
    dt_buffer_deinit (&data);
    // The newest piece may just have been replaced, but only if it has no sections.
    return rc == 0 && head->sections.bytes > 0 && head->file_bytes != (uint64_t) status.st_size
               ? DT_ERR_CORRUPT
               : rc;
}

// --- the groups ----------------------------------------------------------------------------------

static backup_log_group_t *s_put_group (backup_log_t *self, uint32_t id)
{
    return dt_sorted_put (&self->groups, &self->groups_count, sizeof *self->groups, id);
}

static void s_begin_groups (backup_log_t *self)
{
    self->groups_count = 0;
    for (size_t i = 0; i < self->base->groups_count; i++) {
        s_put_group (self, self->base->groups[i].id)->index = self->base->groups[i].index;
    }
}

// False if a section does not continue its group.
static bool s_advance_groups (backup_log_t *self, const backup_piece_t *head)
{
    size_t count;
    const backup_section_t *sections = backup_piece_sections (head, &count);
    for (size_t i = 0; i < count; i++) {
        const backup_section_t *section = &sections[i];
        backup_log_group_t *group = section->group ? s_put_group (self, section->group) : NULL;
        if (group && section->kind == BACKUP_SECTION_REMOVAL) {
            *group = (backup_log_group_t){.bounds.id = section->group, .removed_by = head->number};
        } else if (group && section->first == group->index + 1) {
            group->index = section->last;
            group->term = section->term;
        } else if (group) {
            return false;
        }
    }
    return true;
}

// Where the first pass of the round that a piece completes has left a group.
static uint64_t s_first_pass_index (const backup_log_t *self, size_t last,
                                    const backup_log_group_t *group)
{
    uint64_t index = group->index;
    const uint64_t began_ms = self->pieces[last].head.began_ms;
    for (size_t at = last + 1; at-- > 0 && self->pieces[at].head.began_ms == began_ms;) {
        size_t count;
        const backup_section_t *sections = backup_piece_sections (&self->pieces[at].head, &count);
        for (size_t i = 0; i < count; i++) {
            if (sections[i].group == group->bounds.id && sections[i].kind == BACKUP_SECTION_LATE) {
                index = MIN (index, sections[i].first - 1);
            }
        }
    }
    return index;
}

// --- opening -------------------------------------------------------------------------------------

static bool s_has_removal (const backup_piece_t *head)
{
    size_t count;
    const backup_section_t *sections = backup_piece_sections (head, &count);
    bool has = false;
    for (size_t i = 0; i < count; i++) {
        has |= sections[i].kind == BACKUP_SECTION_REMOVAL;
    }
    return has;
}

// A round serves the moments since the one before, unless entries of that time may be missing, or the
// clock has gone back.
static void s_set_spans (backup_log_t *self)
{
    uint64_t next_ms = self->base->finished_ms;
    for (size_t i = 0; i < self->count; i++) {
        const backup_piece_t *head = &self->pieces[i].head;
        next_ms = s_has_removal (head) ? UINT64_MAX : next_ms;
        if (head->ended_ms != 0) {
            self->pieces[i].span = (backup_span_t){MIN (next_ms, head->began_ms), head->began_ms};
            next_ms = head->began_ms + 1;
        }
    }
}

static int s_take_piece (backup_log_t *self, const s_file_t *file, backup_piece_t *head)
{
    const backup_manifest_t *base = self->base;
    if (file->number != self->count + 1) {
        return backup_why (&self->fault, DT_ERR_CORRUPT,
                           "the log has a gap: " BACKUP_LOG_PIECE_NAME " is missing before %s",
                           (uint64_t) self->count + 1, file->path);
    }
    const int rc = s_read_head (file->path, head);
    if (rc != 0) {
        return backup_why (&self->fault, rc, "%s: %s", file->path,
                           rc == DT_ERR_IO        ? strerror (errno)
                           : rc == DT_ERR_CORRUPT ? "it is damaged or truncated"
                                                  : dt_error_text (rc));
    }
    const bool belongs =
        head->cluster_id == base->cluster_id && head->base_ms == base->started_ms &&
        head->number == file->number &&
        (head->sections.bytes == 0 || (head->recipients.bytes > 0) == (base->recipients_count > 0));
    return belongs && s_advance_groups (self, head)
               ? 0
               : backup_why (&self->fault, DT_ERR_CORRUPT,
                             "%s: it does not continue this backup's log", file->path);
}

void backup_log_open (backup_log_t *self, const char *base_path, const backup_manifest_t *base)
{
    *self = (backup_log_t){.base = base};
    char path[PATH_MAX];
    backup_log_path (base_path, path);
    char *slash = strrchr (path, '/');
    s_search_t search = {.parent = !slash          ? "."
                                   : slash == path ? "/"
                                                   : path,
                         .name = slash ? slash + 1 : path};
    if (slash) {
        *slash = 0;
    }
    const int error = backup_dir_each (search.parent, s_take_directory, &search);
    if (error != 0) {
        self->rc = backup_why (&self->fault, DT_ERR_IO, "cannot read %s/%s: %s", search.parent,
                               search.name, strerror (error));
    }
    self->pieces = dt_zalloc (search.count + 1, sizeof *self->pieces);
    s_begin_groups (self);
    for (size_t i = 0; i < search.count; i++) {
        backup_log_piece_t *piece = &self->pieces[self->count];
        self->rc = self->rc ? self->rc : s_take_piece (self, &search.files[i], &piece->head);
        if (self->rc == 0) {
            piece->path = search.files[i].path;
            self->count++;
        } else {
            backup_piece_deinit (&piece->head);
            free (search.files[i].path);
        }
    }
    free (search.files);
    s_set_spans (self);
}

static void s_keep_pieces (backup_log_t *self, size_t count)
{
    while (self->count > count) {
        backup_log_piece_t *piece = &self->pieces[--self->count];
        backup_piece_deinit (&piece->head);
        free (piece->path);
    }
}

void backup_log_close (backup_log_t *self)
{
    s_keep_pieces (self, 0);
    free (self->pieces);
    free (self->groups);
    *self = (backup_log_t){0};
}

// --- moments -------------------------------------------------------------------------------------

void backup_log_list_spans (const backup_log_t *self, dt_buffer_t *spans)
{
    backup_span_t run = {self->base->finished_ms, self->base->finished_ms};
    for (size_t i = 0; i < self->count; i++) {
        const backup_span_t span = self->pieces[i].span;
        if (span.to_ms != 0 && (span.from_ms > run.to_ms + 1 || span.to_ms < run.to_ms)) {
            dt_buffer_append (spans, &run, sizeof run);
            run = span;
        } else if (span.to_ms != 0) {
            run.to_ms = span.to_ms;
        }
    }
    dt_buffer_append (spans, &run, sizeof run);
}

// The number of the last piece, but for the very last, that completes a round and has no later entries.
static size_t s_count_certain (const backup_log_t *self, uint64_t time_ms)
{
    for (size_t count = self->count - 1; count > 0; count--) {
        const backup_piece_t *head = &self->pieces[count - 1].head;
        if (head->ended_ms != 0 && (head->began_ms > time_ms || head->ended_ms <= time_ms)) {
            return count;
        }
    }
    return 0;
}

uint64_t backup_log_certain_ms (const backup_log_t *self, uint64_t time_ms)
{
    const size_t count = s_count_certain (self, time_ms);
    return count > 0 ? self->pieces[count - 1].head.ended_ms : 0;
}

bool backup_log_narrow (backup_log_t *self, uint64_t time_ms)
{
    size_t count = self->count;
    while (count > 0 && (time_ms < self->pieces[count - 1].span.from_ms ||
                         time_ms > self->pieces[count - 1].span.to_ms)) {
        count--;
    }
    if (count == 0) {
        return false;
    }
    s_keep_pieces (self, count);
    const size_t certain = s_count_certain (self, time_ms);
    s_begin_groups (self);
    for (size_t at = 0; at < count; at++) {
        for (size_t i = 0; at == certain && i < self->groups_count; i++) {
            backup_log_group_t *group = &self->groups[i];
            group->bounds.floor = at > 0 ? s_first_pass_index (self, at - 1, group) : group->index;
            group->bounds.least = group->index;
        }
        (void) s_advance_groups (self, &self->pieces[at].head);
    }
    for (size_t i = 0; i < self->groups_count; i++) {
        self->groups[i].bounds.most = s_first_pass_index (self, count - 1, &self->groups[i]);
    }
    return true;
}

// --- the content ---------------------------------------------------------------------------------

static int s_report (const backup_log_t *self, size_t count, int rc, const char *fault,
                     const dt_env_t *env)
{
    while (count > 0 && self->pieces[count - 1].span.to_ms == 0) {
        count--;
    }
    char time[DT_MOMENT_TEXT_BYTES];
    dt_moment_write (count > 0 ? self->pieces[count - 1].span.to_ms : self->base->finished_ms,
                     time);
    dt_log_error (env, BACKUP_LOG_PART, "%s. The latest moment before that is --until %s", fault,
                  time);
    return rc;
}

static int s_read_section (const backup_log_t *self, size_t at, size_t number, bool decrypts,
                           const dt_env_t *env, dt_buffer_t *content)
{
    const backup_log_piece_t *piece = &self->pieces[at];
    size_t count;
    const backup_section_t *section = &backup_piece_sections (&piece->head, &count)[number];
    int rc = s_read_part (piece->path, section->offset, section->stored.bytes, content);
    rc = rc ? rc : backup_piece_open (&piece->head, number, decrypts, content);
    if (rc == 0) {
        return 0;
    }
    backup_why_t why;
    (void) backup_why (&why, rc, "%s: %s", piece->path,
                       rc == DT_ERR_IO ? strerror (errno) : "it is damaged");
    return s_report (self, at, rc, why.text, env);
}

int backup_log_read (const backup_log_t *self, uint32_t group, const dt_env_t *env,
                     backup_section_fn *fn, void *context)
{
    const backup_log_group_t *known =
        dt_sorted_find (self->groups, self->groups_count, sizeof *known, group);
    dt_buffer_t content = {0};
    int rc = 0;
    for (size_t at = known ? known->removed_by : 0; rc == 0 && at < self->count; at++) {
        size_t count;
        const backup_section_t *sections = backup_piece_sections (&self->pieces[at].head, &count);
        for (size_t i = 0; rc == 0 && i < count; i++) {
            if (sections[i].group == group) {
                rc = s_read_section (self, at, i, true, env, &content);
                rc = rc ? rc : fn (context, &sections[i], &content);
            }
        }
    }
    dt_buffer_deinit (&content);
    return rc;
}

int backup_log_unlock (backup_log_t *self, const char *key_file, const dt_env_t *env)
{
    if (self->base->recipients_count == 0) {
        return 0;
    }
    key_file_t file;
    key_file_complaint_t complaint;
    if (key_file_load (&file, key_file, KEY_FILE_UNKNOWN, &complaint) != 0) {
        dt_log_error (env, BACKUP_LOG_PART, "%s", complaint.text);
        return DT_ERR_PERMISSION;
    }
    int rc = 0;
    for (size_t at = 0; rc == 0 && at < self->count; at++) {
        rc = backup_piece_unlock (&self->pieces[at].head, &file.own);
        if (rc != 0) {
            dt_log_error (env, BACKUP_LOG_PART, "%s: the key file that you gave does not open it",
                          self->pieces[at].path);
        }
    }
    key_file_wipe (&file);
    return rc;
}

int backup_log_verify (const backup_log_t *self, bool is_unlocked, const dt_env_t *env,
                       bool (*is_interrupted) (void))
{
    dt_buffer_t content = {0};
    int rc = 0;
    for (size_t at = 0; rc == 0 && at < self->count; at++) {
        size_t count;
        (void) backup_piece_sections (&self->pieces[at].head, &count);
        rc = is_interrupted && is_interrupted () ? DT_ERR_INTERRUPTED : 0;
        for (size_t i = 0; rc == 0 && i < count; i++) {
            rc = s_read_section (self, at, i, is_unlocked, env, &content);
        }
    }
    dt_buffer_deinit (&content);
    return rc || !self->rc ? rc : s_report (self, self->count, self->rc, self->fault.text, env);
}

// --- space ---------------------------------------------------------------------------------------

typedef struct {
    const char *directory;
    uint64_t bytes;
} s_sum_t;

static int s_add_size (void *context, const char *file, const backup_name_t *name)
{
    (void) name;
    s_sum_t *sum = context;
    char *path = s_join (sum->directory, file);
    struct stat status;
    sum->bytes += s_number_of (file) && stat (path, &status) == 0 ? (uint64_t) status.st_size : 0;
    free (path);
    return 0;
}

uint64_t backup_log_bytes (const char *base_path)
{
    char path[PATH_MAX];
    backup_log_path (base_path, path);
    s_sum_t sum = {path, 0};
    (void) backup_dir_each (path, s_add_size, &sum);
    return sum.bytes;
}

static int s_unlink (void *fd, const char *file, const backup_name_t *name)
{
    (void) name;
    if (s_number_of (file) != 0 || strcmp (file, BACKUP_LOG_DRAFT) == 0 ||
        strcmp (file, BACKUP_LOG_UPLOADED) == 0 ||
        strcmp (file, BACKUP_LOG_UPLOADED BACKUP_LOG_NEXT) == 0) {
        (void) unlink_posix (*(int *) fd, file);
    }
    return 0;
}

void backup_log_remove (const char *base_path)
{
    char path[PATH_MAX];
    backup_log_path (base_path, path);
    int fd = open (path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0) {
        (void) backup_dir_each (path, s_unlink, &fd);
        (void) close (fd); // It is a directory, so nothing can be lost.
        (void) rmdir (path);
    }
}
