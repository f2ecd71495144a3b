#include "dtkv/service/backup/backup_uploader.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_log.h"
#include "dtkv/service/backup/backup_schedule.h"

#define UPLOADED     ".uploaded"
#define NOT_UPLOADED ".not-uploaded"

enum {
    PAUSE_MIN_MS = 5000,
    PAUSE_MAX_MS = 600000,
    LOG_PATIENCE_MS = 60000,
    TEXT_BYTES = BACKUP_STORE_NAME_BYTES + 32,
};

// --- the links -----------------------------------------------------------------------------------

typedef struct {
    char path[BACKUP_STORE_PATH_BYTES];
    char text[TEXT_BYTES]; // Empty if the link does not exist.
} s_link_t;

static s_link_t s_read_link (const char *directory, const char *name, const char *owner)
{
    s_link_t link = {};
    (void) snprintf (link.path, sizeof link.path, "%s/%s%s%s", directory, name, *owner ? "-" : "",
                     owner);
    const ssize_t bytes = readlink (link.path, link.text, sizeof link.text - 1);
    link.text[MAX (bytes, 0)] = 0;
    return link;
}

// A full disk must not cost the old link.
static int s_write_link (const backup_uploader_t *self, const s_link_t *link, const char *text)
{
    char draft[sizeof link->path + sizeof BACKUP_LOG_NEXT];
    (void) snprintf (draft, sizeof draft, "%s" BACKUP_LOG_NEXT, link->path);
    (void) unlink (draft);
    if (symlink (text, draft) == 0 && rename (draft, link->path) == 0) {
        return 0;
    }
    dt_log_error (self->store->env, BACKUP_LOG_PART,
                  "cannot record how far the uploads have come in %s: %s", link->path,
                  strerror (errno));
    return DT_ERR_IO;
}

// --- what is due ---------------------------------------------------------------------------------

static const char *s_name (const char *path)
{
    return strrchr (path, '/') + 1;
}

static uint64_t s_sequence (const char *name)
{
    const char *dash = strrchr (name, '-');
    return dash ? strtoull (dash + 1, nullptr, 10) : 0;
}

// Uploads begin with the newest backup. They do so again if the backups were removed, and the link was not.
static bool s_must_begin (const s_link_t *link, const char *newest)
{
    return !*link->text || (s_sequence (link->text) >= s_sequence (newest) &&
                            strncmp (newest, link->text, strlen (link->text)) != 0);
}

static bool s_has_piece (const char *directory, uint64_t number)
{
    char path[PATH_MAX + 32];
    (void) snprintf (path, sizeof path, "%s/" BACKUP_LOG_PIECE_NAME, directory, number);
    return access (path, F_OK) == 0;
}

// The number of the first piece that is due, or 0.
static uint64_t s_first_due (const backup_uploader_t *self, const char *directory)
{
    const s_link_t link = s_read_link (directory, BACKUP_LOG_UPLOADED, "");
    const uint64_t first = strtoull (link.text, nullptr, 10) + 1;
    return self->takes_log && *link.text && s_has_piece (directory, first) ? first : 0;
}

void backup_uploader_add_log (const backup_uploader_t *self, const char *directory)
{
    const s_link_t link = s_read_link (directory, BACKUP_LOG_UPLOADED, "");
    if (self->takes_log && !*link.text) {
        (void) s_write_link (self, &link, "0"); // The next round tries again.
    }
}

bool backup_uploader_owes_log (const backup_uploader_t *self, const char *base_path)
{
    char directory[PATH_MAX];
    backup_log_path (base_path, directory);
    return s_first_due (self, directory) != 0;
}

size_t backup_uploader_count_due (const backup_uploader_t *self)
{
    const s_link_t link = s_read_link (self->store->path, UPLOADED, self->store->owner);
    char path[BACKUP_STORE_PATH_BYTES];
    size_t count = 0;
    for (size_t at = 0; *self->command.command && backup_store_at (self->store, at, path); at++) {
        count += *link.text && s_sequence (s_name (path)) > s_sequence (link.text);
        count += backup_uploader_owes_log (self, path);
    }
    return count;
}

// --- gaps ----------------------------------------------------------------------------------------

static void s_look_for_gap (backup_uploader_t *self)
{
    const s_link_t link = s_read_link (self->store->path, NOT_UPLOADED, self->store->owner);
    if (*link.text && !self->has_gap) {
        dt_log_error (self->store->env, BACKUP_LOG_PART,
                      "the uploads have a gap, because a backup or a log was removed from "
                      "backup-dir before it could be uploaded. To end the alarm, remove %s",
                      link.path);
    }
    self->has_gap = *link.text != 0;
}

void backup_uploader_note_gap (backup_uploader_t *self)
{
    const s_link_t link = s_read_link (self->store->path, NOT_UPLOADED, self->store->owner);
    (void) s_write_link (self, &link, "gap"); // The removal has just freed space.
    s_look_for_gap (self);
}

// --- uploading -----------------------------------------------------------------------------------

static int s_upload_backup (const backup_uploader_t *self, const char *path)
{
    const s_link_t link = s_read_link (self->store->path, UPLOADED, self->store->owner);
    const char *name = s_name (path);
    if (s_sequence (name) <= s_sequence (link.text)) {
        return 0;
    }
    const int rc = backup_upload (&self->command, &(backup_stream_t){.path = path, .name = name},
                                  self->store->env);
    if (rc == 0) {
        dt_log_info (self->store->env, BACKUP_LOG_PART, "%s is uploaded", name);
    }
    return rc ? rc : s_write_link (self, &link, name);
}

static int s_upload_log (const backup_uploader_t *self, const char *base_path)
{
    char directory[PATH_MAX], text[TEXT_BYTES];
    backup_log_path (base_path, directory);
    backup_stream_t stream = {directory, text, .first = s_first_due (self, directory)};
    if (stream.first == 0) {
        return 0;
    }
    for (stream.last = stream.first; s_has_piece (directory, stream.last + 1);) {
        stream.last++;
    }
    backup_upload_t command = self->command;
    command.patience_ms = LOG_PATIENCE_MS;
    (void) snprintf (text, sizeof text, "%s.%08" PRIu64, s_name (directory), stream.first);
    const int rc = backup_upload (&command, &stream, self->store->env);
    const s_link_t link = s_read_link (directory, BACKUP_LOG_UPLOADED, "");
    (void) snprintf (text, sizeof text, "%" PRIu64, stream.last);
    return rc ? rc : s_write_link (self, &link, text);
}

static int s_upload_all (const backup_uploader_t *self, const char *newest, bool spares_newest)
{
    const s_link_t link = s_read_link (self->store->path, UPLOADED, self->store->owner);
    char path[BACKUP_STORE_PATH_BYTES], text[TEXT_BYTES];
    (void) snprintf (text, sizeof text, "after-%" PRIu64, s_sequence (s_name (newest)) - 1);
    int rc = s_must_begin (&link, s_name (newest)) ? s_write_link (self, &link, text) : 0;
    for (size_t at = 0; rc == 0 && backup_store_at (self->store, at, path); at++) {
        if (!spares_newest || strcmp (path, newest) != 0) {
            rc = s_upload_backup (self, path);
            rc = rc ? rc : s_upload_log (self, path);
        }
    }
    return rc;
}

void backup_uploader_run (backup_uploader_t *self, bool spares_newest)
{
    char newest[BACKUP_STORE_PATH_BYTES];
    if (!*self->command.command || !backup_store_newest (self->store, newest)) {
        return;
    }
    s_look_for_gap (self);
    const dt_env_t *env = self->store->env;
    if (backup_schedule_now_ms (env) < self->retry_ms) {
        return;
    }
    const int rc = s_upload_all (self, newest, spares_newest);
    if (rc == DT_ERR_INTERRUPTED || (rc == 0 && spares_newest)) {
        return;
    }
    self->has_failed = rc != 0;
    self->failures += rc != 0;
    self->pause_ms = rc ? MIN (MAX (2 * self->pause_ms, PAUSE_MIN_MS), PAUSE_MAX_MS) : 0;
    self->retry_ms = rc ? backup_schedule_now_ms (env) + self->pause_ms : 0;
}
