#include "storage/node/data_dir.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/node/data_dir_restore.h"
#include "storage/node/group_catalog.h"
#include "storage/node/time_file.h"
#include "storage/vfs/vfs_tree.h"

static const char s_identity_tmp[] = "identity.tmp";
static const char s_groups[] = "groups";
static const char s_removed[] = ".removed"; // end of the name of a group that is being removed

struct data_dir {
    vfs_t *vfs;
    const dt_env_t *env;
    char *name; // owned
    data_dir_identity_t identity;
};

int data_dir_write_identity (vfs_t *vfs, const data_dir_identity_t *identity)
{
    vfs_file_t *file = NULL;
    uint8_t *data = dt_malloc (DATA_DIR_IDENTITY_BYTES);
    data_dir_identity_encode (identity, data);
    int rc = vfs->ops->open (vfs, s_identity_tmp, VFS_WRITE | VFS_CREATE | VFS_TRUNCATE, &file);
    if (rc == 0) {
        rc = file->ops->write_sync (file, data, DATA_DIR_IDENTITY_BYTES, 0);
        int closed = file->ops->close (file);
        rc = rc ? rc : closed;
    }
    if (rc == 0) {
        rc = vfs->ops->rename (vfs, s_identity_tmp, DATA_DIR_IDENTITY_NAME);
    }
    if (rc == 0) {
        rc = vfs->ops->sync_directory (vfs, "");
    }
    free (data);
    return rc;
}

// --- opening -------------------------------------------------------------------------------------

bool data_dir_is_no_data (const char *name)
{
    return strcmp (name, VFS_LOCK_NAME) == 0 || strcmp (name, "lost+found") == 0 ||
           strcmp (name, DATA_DIR_PERMIT_NAME) == 0;
}

typedef struct {
    bool identity;  // the file that says whose it is
    bool draft;     // of the identity file
    bool groups;    // the directory of the groups
    bool restored;  // it was made of a backup, so it may have a catalog and saved times
    char other[64]; // one of the other names; "" if there is none
} content_t;

static void s_note_name (void *argument, const char *name, bool is_directory)
{
    content_t *content = argument;
    if (is_directory && strcmp (name, s_groups) == 0) {
        content->groups = true;
    } else if (strcmp (name, DATA_DIR_IDENTITY_NAME) == 0) {
        content->identity = true;
    } else if (strcmp (name, s_identity_tmp) == 0) {
        content->draft = true;
    } else if (!data_dir_is_no_data (name) &&
               !(content->restored && (strcmp (name, GROUP_CATALOG_NAME) == 0 ||
                                       strcmp (name, TIME_FILE_NAME ".table") == 0))) {
        snprintf (content->other, sizeof content->other, "%s", name);
    }
}

typedef struct {
    uint32_t count;
} entries_t;

static void s_count_entry (void *argument, const char *name, bool is_directory)
{
    (void) name;
    (void) is_directory;
    ((entries_t *) argument)->count++;
}

int data_dir_begin_restore (vfs_t *vfs)
{
    vfs_file_t *file = NULL;
    int rc = vfs->ops->open (vfs, s_identity_tmp, VFS_WRITE | VFS_CREATE | VFS_TRUNCATE, &file);
    rc = rc ? rc : file->ops->close (file);
    rc = rc ? rc : vfs->ops->mkdir (vfs, s_groups);
    return rc ? rc : vfs->ops->sync_directory (vfs, "");
}

bool data_dir_is_half_restored (vfs_t *vfs)
{
    content_t content = {0};
    entries_t groups = {0};
    return vfs->ops->list (vfs, "", s_note_name, &content) == 0 && content.draft &&
           !content.identity && content.groups &&
           vfs->ops->list (vfs, s_groups, s_count_entry, &groups) == 0 && groups.count > 0;
}

static int s_refuse_content (data_dir_t *self, const char *name)
{
    if (data_dir_is_half_restored (self->vfs)) {
        dt_log_error (self->env, "data",
                      "the restore into %s was not finished, so no node can start from it; remove "
                      "the directory, and run dtd --restore again",
                      self->name);
        return DT_ERR_FOREIGN;
    }
    dt_log_error (self->env, "data",
                  "%s is not empty (it contains '%s') but has no identity file: either it is not a "
                  "data directory, or the identity file was lost; choose another directory",
                  self->name, name);
    return DT_ERR_FOREIGN;
}

// A lock makes a file. A directory that is none of ours must not get one, so this looks before.
static int s_refuse_foreign (data_dir_t *self, bool restored)
{
    content_t content = {.restored = restored};
    int rc = self->vfs->ops->list (self->vfs, "", s_note_name, &content);
    return rc || content.identity || !content.other[0] ? 0 : s_refuse_content (self, content.other);
}

// There is no identity: is that a fresh directory, or one that lost or never had it?
static int s_initialise (data_dir_t *self, bool is_new, bool restored)
{
    content_t content = {.restored = restored};
    entries_t groups = {0};
    vfs_t *vfs = self->vfs;
    int rc = vfs->ops->list (vfs, "", s_note_name, &content);
    if (rc == 0 && content.groups) {
        rc = vfs->ops->list (vfs, s_groups, s_count_entry, &groups);
    }
    if (rc) {
        return rc;
    }
    if (content.other[0] || (groups.count && !restored)) {
        return s_refuse_content (self, content.other[0] ? content.other : s_groups);
    }
    if (!is_new) {
        dt_log_error (self->env, "data",
                      "%s is empty, but it should contain the data of node %u of cluster %llu: if "
                      "the node's disk was lost, remove the node from its groups and add it under "
                      "a new id; if the node has never run, start it as a new node",
                      self->name, self->identity.node_id,
                      (unsigned long long) self->identity.cluster_id);
        return DT_ERR_NOT_FOUND;
    }
    rc = vfs->ops->mkdir (vfs, s_groups);
    if (rc == 0) {
        rc = vfs->ops->sync_directory (vfs, ""); // the identity says that it is there
    }
    if (rc == 0) {
        self->identity.id = self->env->entropy (self->env) | 1;
        rc = data_dir_write_identity (vfs, &self->identity);
    }
    if (rc) {
        dt_log_error (self->env, "data", "%s cannot be initialised: %s", self->name,
                      dt_error_text (rc));
        return rc;
    }
    dt_log_info (self->env, "data", "%s initialised for node %u of cluster %llu", self->name,
                 self->identity.node_id, (unsigned long long) self->identity.cluster_id);
    return 0;
}

static int s_check_owner (data_dir_t *self, const data_dir_identity_t *found)
{
    const data_dir_identity_t *wanted = &self->identity;
    if (found->cluster_id == wanted->cluster_id && found->node_id == wanted->node_id) {
        return 0;
    }
    dt_log_error (self->env, "data",
                  "%s belongs to node %u of cluster %llu, but this is node %u of cluster %llu: "
                  "correct the configured node id, cluster id or directory",
                  self->name, found->node_id, (unsigned long long) found->cluster_id,
                  wanted->node_id, (unsigned long long) wanted->cluster_id);
    return DT_ERR_FOREIGN;
}

static int s_open_existing (data_dir_t *self, const data_dir_identity_t *found)
{
    int rc = s_check_owner (self, found);
    if (rc) {
        return rc;
    }
    self->identity = *found;
    entries_t groups = {0};
    rc = self->vfs->ops->list (self->vfs, s_groups, s_count_entry, &groups);
    if (rc == DT_ERR_NOT_FOUND) {
        // The identity is written last: what it stands beside was there.
        dt_log_error (self->env, "data",
                      "%s has an identity file, but its directory '%s' is missing: the votes and "
                      "log of node %u are lost, so the node must not vote; restore the directory, "
                      "or replace the node with one that has a new id (dtctl member replace)",
                      self->name, s_groups, self->identity.node_id);
        return DT_ERR_CORRUPT;
    }
    // Names that a killed process left in the cache only may be relied on from now [DISK-9].
    if (rc == 0) {
        rc = self->vfs->ops->sync_directory (self->vfs, "");
    }
    if (rc == 0) {
        rc = self->vfs->ops->sync_directory (self->vfs, s_groups);
    }
    if (rc) {
        dt_log_error (self->env, "data", "%s: %s", self->name, dt_error_text (rc));
    }
    return rc;
}

static int s_refuse (data_dir_t *self, int rc, const char *why)
{
    const char *remedy = "check the disk";
    if (rc == DT_ERR_NEWER_FORMAT) {
        remedy = "run the version that wrote the directory, or a later one";
    } else if (rc == DT_ERR_CORRUPT) {
        remedy = "restore the file, or replace the node under a new id";
    } else if (rc == DT_ERR_PERMISSION) {
        remedy = "give the node's user access to the directory";
    }
    dt_log_error (self->env, "data",
                  "%s: %s (%s), so node %u of cluster %llu cannot use the directory: %s",
                  self->name, why, dt_error_text (rc), self->identity.node_id,
                  (unsigned long long) self->identity.cluster_id, remedy);
    return rc;
}

static int s_finish_removals (data_dir_t *self);

static int s_open_locked (data_dir_t *self, const data_dir_options_t *options)
{
    data_dir_identity_t found;
    const char *why;
    int rc = data_dir_read_identity (self->vfs, &found, &why);
    if (rc == DT_ERR_NOT_FOUND) {
        return s_initialise (self, options->is_new, options->restored);
    }
    if (rc) {
        return s_refuse (self, rc, why);
    }
    rc = s_open_existing (self, &found);
    return rc ? rc : s_finish_removals (self);
}

int data_dir_open (const data_dir_options_t *options, data_dir_t **self_p)
{
    data_dir_t *self = dt_zalloc (1, sizeof *self);
    self->vfs = options->vfs;
    self->env = options->env;
    self->name = dt_strdup (options->name);
    self->identity = (data_dir_identity_t){
        .cluster_id = options->cluster_id,
        .node_id = options->node_id,
        .version = DATA_DIR_VERSION,
        .created_ms = (uint64_t) options->env->wall_ms (options->env),
        .has_joined = options->has_joined,
    };
    int rc = s_refuse_foreign (self, options->restored);
    if (rc) {
        data_dir_close (&self);
        return rc;
    }
    rc = self->vfs->ops->lock (self->vfs, "", VFS_WRITE);
    if (rc == DT_ERR_IN_USE) {
        dt_log_error (
            self->env, "data",
            "%s is in use by another process, on this machine or on one that shares the directory, "
            "so node %u cannot use it: stop the other process or choose another directory",
            self->name, options->node_id);
    } else if (rc) {
        s_refuse (self, rc, "the directory cannot be locked");
    } else {
        rc = s_open_locked (self, options);
    }
    if (rc) {
        data_dir_close (&self);
        return rc;
    }
    *self_p = self;
    return 0;
}

void data_dir_close (data_dir_t **self_p)
{
    data_dir_t *self = *self_p;
    if (!self) {
        return;
    }
    free (self->name);
    free (self);
    *self_p = NULL;
}

const data_dir_identity_t *data_dir_identity (const data_dir_t *self)
{
    return &self->identity;
}

// --- groups --------------------------------------------------------------------------------------

static void s_path (char *path, uint32_t group_id, const char *rest)
{
    int bytes = snprintf (path, DATA_DIR_PATH_BYTES, "%s/%u%s", s_groups, group_id, rest);
    dt_assert (bytes < DATA_DIR_PATH_BYTES);
}

void data_dir_group_path (char *path, uint32_t group_id)
{
    s_path (path, group_id, "");
}

void data_dir_log_path (char *path, uint32_t group_id)
{
    s_path (path, group_id, "/log");
}

void data_dir_snapshots_path (char *path, uint32_t group_id)
{
    s_path (path, group_id, "/snapshots");
}

void data_dir_topics_path (char *path, uint32_t group_id)
{
    s_path (path, group_id, "/topics");
}

void data_dir_hard_state_path (char *path, uint32_t group_id)
{
    s_path (path, group_id, "/hard_state");
}

// Is `name` a group's id, without leading zeros, and then exactly `suffix`?
static bool s_parse_group (const char *name, const char *suffix, uint32_t *group_id)
{
    uint64_t value = 0;
    size_t digits = strspn (name, "0123456789");
    if (digits == 0 || digits > 10 || (name[0] == '0' && digits > 1) ||
        strcmp (name + digits, suffix) != 0) {
        return false;
    }
    for (size_t i = 0; i < digits; i++) {
        value = value * 10 + (uint64_t) (name[i] - '0');
    }
    *group_id = (uint32_t) value;
    return value <= UINT32_MAX;
}

bool data_dir_parse_group (const char *name, uint32_t *group_id)
{
    return s_parse_group (name, "", group_id);
}

typedef struct {
    const char *suffix;
    uint32_t *ids; // owned
    uint32_t count;
} group_list_t;

static void s_note_group (void *argument, const char *name, bool is_directory)
{
    group_list_t *list = argument;
    uint32_t id;
    if (is_directory && s_parse_group (name, list->suffix, &id)) {
        list->ids = dt_realloc (list->ids, (list->count + 1) * sizeof *list->ids);
        list->ids[list->count++] = id;
    }
}

static int s_ascending (const void *a, const void *b)
{
    uint32_t left = *(const uint32_t *) a;
    uint32_t right = *(const uint32_t *) b;
    return (left > right) - (left < right);
}

static int s_list_groups (vfs_t *vfs, group_list_t *list)
{
    int rc = vfs->ops->list (vfs, s_groups, s_note_group, list);
    if (rc == 0 && list->count) {
        qsort (list->ids, list->count, sizeof *list->ids, s_ascending);
    }
    return rc;
}

int data_dir_groups (vfs_t *vfs, uint32_t *ids, uint32_t max)
{
    group_list_t list = {.suffix = ""};
    int rc = s_list_groups (vfs, &list);
    for (uint32_t i = 0; rc == 0 && i < list.count && i < max; i++) {
        ids[i] = list.ids[i];
    }
    free (list.ids);
    return rc ? rc : (int) list.count;
}

int data_dir_has_group (data_dir_t *self, uint32_t group_id, bool *has)
{
    group_list_t list = {.suffix = ""};
    int rc = s_list_groups (self->vfs, &list);
    if (rc == 0) {
        *has = false;
        for (uint32_t i = 0; i < list.count; i++) {
            *has = *has || list.ids[i] == group_id;
        }
    }
    free (list.ids);
    return rc;
}

static int s_group_error (const data_dir_t *self, int rc, const char *what, uint32_t group_id)
{
    if (rc && rc != DT_ERR_NOT_FOUND) {
        dt_log_error (self->env, "data", "%s: cannot %s group %u: %s", self->name, what, group_id,
                      dt_error_text (rc));
    }
    return rc;
}

int data_dir_add_group (data_dir_t *self, uint32_t group_id)
{
    char path[DATA_DIR_PATH_BYTES];
    data_dir_group_path (path, group_id);
    int rc = self->vfs->ops->mkdir (self->vfs, path);
    if (rc == 0) {
        rc = self->vfs->ops->sync_directory (self->vfs, s_groups);
    }
    return s_group_error (self, rc, "add", group_id);
}

// A group of the name `<id>.removed` is not there any more: take its files away.
static int s_delete_removed (data_dir_t *self, uint32_t group_id)
{
    static const char *const rests[] = {".removed/log", ".removed/snapshots", ".removed/topics",
                                        ".removed"};
    char path[DATA_DIR_PATH_BYTES];
    char mark[DATA_DIR_PATH_BYTES];
    data_dir_group_path (path, group_id);
    data_dir_mark_path (mark, sizeof mark, path);
    int rc = self->vfs->ops->unlink (self->vfs, mark); // the group may come back as a new one
    rc = rc == DT_ERR_NOT_FOUND ? 0 : rc;
    if (rc == 0) {
        rc = self->vfs->ops->sync_directory (self->vfs, s_groups); // before what leads to it goes
    }
    for (size_t i = 0; rc == 0 && i < sizeof rests / sizeof rests[0]; i++) {
        s_path (path, group_id, rests[i]);
        rc = vfs_tree_clear (self->vfs, path, NULL);
    }
    if (rc == 0) {
        rc = self->vfs->ops->rmdir (self->vfs, path);
    }
    if (rc == 0) {
        rc = self->vfs->ops->sync_directory (self->vfs, s_groups);
    }
    return rc;
}

static int s_finish_removals (data_dir_t *self)
{
    group_list_t list = {.suffix = s_removed};
    int rc = s_list_groups (self->vfs, &list);
    for (uint32_t i = 0; rc == 0 && i < list.count; i++) {
        rc = s_delete_removed (self, list.ids[i]);
        s_group_error (self, rc, "finish the removal of", list.ids[i]);
    }
    free (list.ids);
    return rc;
}

int data_dir_remove_group (data_dir_t *self, uint32_t group_id)
{
    char from[DATA_DIR_PATH_BYTES];
    char to[DATA_DIR_PATH_BYTES];
    vfs_t *vfs = self->vfs;
    data_dir_group_path (from, group_id);
    s_path (to, group_id, s_removed);
    int rc = vfs->ops->rename (vfs, from, to);
    if (rc == 0) {
        rc = vfs->ops->sync_directory (vfs, s_groups);
    }
    if (rc == 0) {
        rc = s_delete_removed (self, group_id);
    }
    return s_group_error (self, rc, "remove", group_id);
}

void data_dir_removed_path (char *path, uint32_t group_id)
{
    int bytes = snprintf (path, DATA_DIR_PATH_BYTES, "%s/removed-%u", s_groups, group_id);
    dt_assert (bytes < DATA_DIR_PATH_BYTES);
}

static int s_clear_durably (vfs_t *vfs, const char *path, const char *const *spared)
{
    int rc = vfs_tree_clear (vfs, path, spared);
    rc = rc ? rc : vfs->ops->sync_directory (vfs, path);
    return rc == DT_ERR_NOT_FOUND ? 0 : rc;
}

int data_dir_discard_removed (vfs_t *vfs, uint32_t group_id)
{
    // These directories stay too: each may be a link to another disk.
    static const char *const spared[] = {"hard_state", "snapshots", "log", "topics", NULL};
    char path[DATA_DIR_PATH_BYTES];
    data_dir_removed_path (path, group_id);
    const size_t used = strlen (path);
    int rc = s_clear_durably (vfs, path, spared);
    for (const char *const *part = spared + 1; rc == 0 && *part; part++) {
        snprintf (path + used, sizeof path - used, "/%s", *part);
        rc = s_clear_durably (vfs, path, NULL);
    }
    return rc;
}

int data_dir_put_group_away (vfs_t *vfs, uint32_t group_id)
{
    char from[DATA_DIR_PATH_BYTES];
    char to[DATA_DIR_PATH_BYTES];
    data_dir_group_path (from, group_id);
    data_dir_removed_path (to, group_id);
    int rc = vfs->ops->rename (vfs, from, to);
    // Not there: a killed process may have got as far, in the cache only.
    if (rc == 0 || rc == DT_ERR_NOT_FOUND) {
        rc = vfs->ops->sync_directory (vfs, s_groups);
    }
    if (rc == 0) {
        data_dir_mark_path (to, sizeof to, from);
        rc = vfs->ops->unlink (vfs, to); // the group may come back as a new one
    }
    return rc == 0 || rc == DT_ERR_NOT_FOUND ? vfs->ops->sync_directory (vfs, s_groups) : rc;
}
