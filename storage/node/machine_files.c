#include "storage/node/machine_files.h"

#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "storage/vfs/vfs_tree.h"

enum { NAME_BYTES = 256 };

typedef struct {
    char text[DATA_DIR_PATH_BYTES + 2 * NAME_BYTES];
} s_path_t;

typedef struct {
    bool has_marker, is_moving;
    char name[NAME_BYTES]; // Of one of the machine's files; or empty.
} s_listing_t;

static const char s_marker[] = ".unfinished";
static const char *const s_not_of_machine[] = {s_marker, ".moving", ".old", "lost+found", NULL};

static s_path_t s_path (const machine_files_t *self, const char *folder, const char *name)
{
    s_path_t path;
    (void) snprintf (path.text, sizeof path.text, "%s/machine%s%s", self->parent, folder, name);
    return path;
}

static int s_sync (const machine_files_t *self, const char *folder)
{
    return self->vfs->ops->sync_directory (self->vfs, s_path (self, folder, "").text);
}

static void s_note (void *argument, const char *name, bool is_directory)
{
    s_listing_t *listing = argument;
    listing->has_marker |= strcmp (name, s_marker) == 0;
    listing->is_moving |= is_directory && strcmp (name, ".moving") == 0;
    for (const char *const *other = s_not_of_machine; *other; other++) {
        if (strcmp (name, *other) == 0) {
            return;
        }
    }
    (void) snprintf (listing->name, sizeof listing->name, "%s", name);
}

static int s_list (const machine_files_t *self, const char *folder, s_listing_t *listing)
{
    *listing = (s_listing_t){0};
    return self->vfs->ops->list (self->vfs, s_path (self, folder, "").text, s_note, listing);
}

static int s_move_aside (const machine_files_t *self, s_listing_t *listing)
{
    vfs_t *vfs = self->vfs;
    int rc = vfs->ops->mkdir (vfs, s_path (self, "/.old", "").text);
    rc = rc ? rc : s_sync (self, "");
    while (rc == 0 && listing->name[0]) {
        const s_path_t from = s_path (self, "/", listing->name);
        rc = vfs->ops->rename (vfs, from.text, s_path (self, "/.moving/", listing->name).text);
        if (rc == 0) { // A crash can leave a file with both names, and a rename then does nothing.
            rc = vfs->ops->unlink (vfs, from.text);
            rc = rc == DT_ERR_NOT_FOUND ? 0 : rc;
        }
        rc = rc ? rc : s_list (self, "", listing);
    }
    rc = rc ? rc : s_sync (self, "/.moving");
    rc = rc ? rc : s_sync (self, "");
    if (rc != 0) {
        return rc;
    }
    char unused[32];
    for (unsigned number = 1; rc == 0; number++) {
        (void) snprintf (unused, sizeof unused, "/.old/%u", number);
        rc = s_list (self, unused, &(s_listing_t){0});
    }
    if (rc == DT_ERR_NOT_FOUND) {
        rc = vfs->ops->rename (vfs, s_path (self, "/.moving", "").text,
                               s_path (self, unused, "").text);
    }
    return rc ? rc : s_sync (self, "/.old");
}

int machine_files_open (machine_files_t *self)
{
    vfs_t *vfs = self->vfs;
    s_listing_t listing = {0};
    int rc = vfs->ops->mkdir (vfs, s_path (self, "", "").text);
    rc = rc ? rc : s_list (self, "", &listing);
    if (rc == 0 && listing.is_moving) {
        rc = s_move_aside (self, &listing);
    }
    self->is_unfinished = listing.has_marker;
    if (rc != 0 || (listing.name[0] && !listing.has_marker)) {
        return rc;
    }
    rc = machine_files_abandon (self);
    rc = rc ? rc : vfs->ops->sync_directory (vfs, self->parent);
    rc = rc ? rc : s_sync (self, "");
    return rc ? rc : vfs_tree_clear (vfs, s_path (self, "", "").text, s_not_of_machine);
}

int machine_files_finish (machine_files_t *self)
{
    if (!self->is_unfinished) {
        return 0;
    }
    // The names of the machine's files must be durable before the marker goes.
    int rc = dt_planted (DT_PLANTED_MACHINE_MARKED_EARLY) ? 0 : s_sync (self, "");
    rc = rc ? rc : self->vfs->ops->unlink (self->vfs, s_path (self, "/", s_marker).text);
    self->is_unfinished = rc != 0;
    return rc ? rc : s_sync (self, "");
}

int machine_files_abandon (machine_files_t *self)
{
    if (self->is_unfinished) {
        return 0;
    }
    vfs_file_t *file;
    const int rc = self->vfs->ops->open (self->vfs, s_path (self, "/", s_marker).text,
                                         VFS_WRITE | VFS_CREATE, &file);
    self->is_unfinished = rc == 0;
    return rc ? rc : file->ops->close (file);
}

int machine_files_set_aside (machine_files_t *self)
{
    return self->vfs->ops->mkdir (self->vfs, s_path (self, "/.moving", "").text);
}
