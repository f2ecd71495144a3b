#include "dtkv/service/backup/backup_dispute.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_escape.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_path.h"

enum {
    HOPS_MAX = 64,  // More mount points on the way to one path form a circle.
    READS_MIN = 16, // For each group, however many there are.
};

typedef struct {
    backup_outlines_t *all;
    const backup_tree_reader_t *reader;
    dt_buffer_t *lines;
    dt_buffer_t shown; // The path of the line that is being written.
    size_t count;
    size_t reads_left; // For the group in hand.
    dt_buffer_t queue; // Its directories that are to be listed, as an array.
} s_search_t;

typedef enum { S_UNKNOWN, S_ABSENT, S_PRESENT } s_presence_t;

// Where a client ends up that asks for a path.
typedef struct {
    const backup_outline_t *group; // NULL if that is not known.
    const dtkv_mount_t *entry;     // The first mount point at the path itself; NULL if none is.
    uint32_t holder;               // The group that has `entry`, or 0.
    bool is_dead_end;              // The group says that the subtree has left it.
} s_route_t;

backup_outline_t *backup_outlines_add (backup_outlines_t *self, uint32_t id)
{
    self->groups = dt_realloc (self->groups, (self->count + 1) * sizeof *self->groups);
    self->groups[self->count] = (backup_outline_t){.id = id};
    return &self->groups[self->count++];
}

void backup_outlines_deinit (backup_outlines_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        dtkv_mounts_deinit (&self->groups[i].mounts);
        backup_directories_deinit (&self->groups[i].directories);
    }
    free (self->groups);
    backup_directories_deinit (&self->disputed);
    dt_buffer_deinit (&self->copies);
    *self = (backup_outlines_t){0};
}

void backup_directories_add (dt_buffer_t *self, const backup_directory_t *directory)
{
    backup_directory_t copy = *directory;
    copy.path = (dt_buffer_t){0};
    dt_buffer_append (&copy.path, directory->path.data, directory->path.bytes);
    dt_buffer_append (self, &copy, sizeof copy);
}

void backup_directories_deinit (dt_buffer_t *self)
{
    for (size_t i = 0; backup_directory_at (self, i); i++) {
        dt_buffer_deinit (&backup_directory_at (self, i)->path);
    }
    dt_buffer_deinit (self);
}

// *directory is set, without its path, if it is present.
static s_presence_t s_find (s_search_t *self, const backup_outline_t *group,
                            const dt_buffer_t *path, backup_directory_t *directory)
{
    const size_t at = (size_t) (group - self->all->groups);
    dt_buffer_t found = {0};
    const bool is_known = dtkv_mounts_above (&group->mounts, path->data, path->bytes) ||
                          self->reader->find (self->reader->context, at, path, &found);
    const s_presence_t presence = !is_known ? S_UNKNOWN : found.bytes > 0 ? S_PRESENT : S_ABSENT;
    self->all->groups[at].is_cut_short |= !is_known;
    if (presence == S_PRESENT) {
        *directory = *backup_directory_at (&found, 0);
        directory->path = (dt_buffer_t){0};
    }
    backup_directories_deinit (&found);
    return presence;
}

static const backup_outline_t *s_group (const backup_outlines_t *all, uint32_t id)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->groups[i].id == id) {
            return all->groups[i].is_known ? &all->groups[i] : NULL;
        }
    }
    return NULL;
}

static s_route_t s_route (const backup_outlines_t *all, const dt_buffer_t *path)
{
    s_route_t route = {.group = s_group (all, all->first_group)};
    for (int hops = 0; route.group; hops++) {
        const dtkv_mount_t *mount =
            dtkv_mounts_above (&route.group->mounts, path->data, path->bytes);
        if (!mount || mount->group == 0 || hops == HOPS_MAX) {
            route.is_dead_end = mount != NULL;
            break;
        }
        if (!route.entry && mount->path_bytes == path->bytes) {
            route.entry = mount;
            route.holder = route.group->id;
        }
        route.group = s_group (all, mount->group);
    }
    return route;
}

// Begin a line, and return its path as text.
static const char *s_begin (s_search_t *self, const dt_buffer_t *path)
{
    backup_directories_add (&self->all->disputed, &(backup_directory_t){.path = *path});
    dt_buffer_clear (&self->shown);
    dt_escape (&self->shown, path->data, path->bytes, "");
    dt_buffer_append (&self->shown, "", 1);
    dt_buffer_printf (self->lines, "the groups disagree about %s: ", self->shown.data);
    return (const char *) self->shown.data;
}

static void s_end (s_search_t *self)
{
    dt_buffer_append (self->lines, "", 1);
    self->count++;
}

// Whether `group` certainly has the newer of two copies. A target's switch has a higher index than all
// switches of the source before it. But a source that has gone back may have switched again since.
static bool s_is_newer (const backup_outline_t *group, const backup_outline_t *other)
{
    return group->switch_index > other->switch_index &&
           (group->switch_index < BACKUP_DISPUTE_LEAP || (other->is_revived && !group->is_revived));
}

static bool s_is_below (const void *path, size_t bytes, const dt_buffer_t *top)
{
    return dtkv_path_is_below (path, bytes, top->data, top->bytes);
}

// Whether the directory may exist only as the parent of a subtree that the group holds or has held.
static bool s_is_parent (const backup_outlines_t *all, const backup_outline_t *group,
                         const dt_buffer_t *path)
{
    for (size_t i = 0; i < all->count; i++) {
        const backup_outline_t *other = &all->groups[i];
        for (uint32_t j = 0; j < other->mounts.count; j++) {
            const dtkv_mount_t *mount = dtkv_mounts_at (&other->mounts, j);
            if (mount->group == (other == group ? 0 : group->id) &&
                mount->path_bytes > path->bytes &&
                s_is_below (mount->path, mount->path_bytes, path)) {
                return true;
            }
        }
    }
    return false;
}

// The group with the newest copy of a subtree that clients cannot reach; NULL if there is none.
static const backup_outline_t *s_holder (s_search_t *self, const dt_buffer_t *path)
{
    const backup_outlines_t *all = self->all;
    const backup_outline_t *best = NULL;
    for (size_t i = 0; i < all->count; i++) {
        const backup_outline_t *group = &all->groups[i];
        backup_directory_t found;
        if (group->is_known && s_find (self, group, path, &found) == S_PRESENT &&
            found.has_content && !s_is_parent (all, group, path) &&
            (!best || s_is_newer (group, best))) {
            best = group;
        }
    }
    return best;
}

static void s_check_mount (s_search_t *self, const dtkv_mount_t *mount)
{
    const dt_buffer_t path = {.data = mount->path, .bytes = mount->path_bytes};
    const s_route_t route = s_route (self->all, &path);
    backup_directory_t found;
    if (route.entry != mount || !route.group ||
        s_find (self, route.group, &path, &found) != S_ABSENT) {
        return;
    }
    const backup_outline_t *holder = s_holder (self, &path);
    const char *shown = s_begin (self, &path);
    dt_buffer_printf (self->lines,
                      "its mount point leads to group %" PRIu32 ", which does not hold it. ",
                      mount->group);
    if (holder) {
        dt_buffer_printf (self->lines,
                          "Group %" PRIu32 " does. Run `dtctl unmount --force %s`, then `dtctl "
                          "mount %s %" PRIu32 "`",
                          holder->id, shown, shown, holder->id);
    } else {
        dt_buffer_printf (self->lines,
                          "No group that could be read does. Run `dtctl unmount --force %s`, then "
                          "`dtctl backup restore BACKUP %s`",
                          shown, shown);
    }
    s_end (self);
}

// The length of a path at or below `top` at which a revived group used to mount the group; or 0.
static size_t s_former_mount (const backup_outlines_t *all, uint32_t id, const dt_buffer_t *top)
{
    for (size_t i = 0; all->before && i < all->before->mounts_count; i++) {
        const cluster_mount_t *mount = &all->before->mounts[i];
        if (mount->group == id && s_is_below (mount->path, mount->path_bytes, top)) {
            const backup_outline_t *parent = s_group (all, mount->parent);
            if (parent && parent->is_revived) {
                return mount->path_bytes;
            }
        }
    }
    return 0;
}

// Only a target has switched without having sent a subtree or holding a mount point.
static bool s_is_forgotten_target (const backup_outlines_t *all, const backup_outline_t *group)
{
    bool is_forgotten = group->switch_index != 0 && !group->has_sent && group->mounts.count == 0;
    for (size_t i = 0; is_forgotten && i < all->count; i++) {
        const backup_outline_t *other = &all->groups[i];
        is_forgotten = other->is_known;
        for (uint32_t j = 0; is_forgotten && j < other->mounts.count; j++) {
            is_forgotten = dtkv_mounts_at (&other->mounts, j)->group != group->id;
        }
    }
    return is_forgotten;
}

static void s_advise_repair (s_search_t *self, uint32_t kept, uint32_t dropped)
{
    const char *shown = (const char *) self->shown.data;
    dt_buffer_printf (
        self->lines,
        "First stop the clients that use this path. "
        "If they have written to the copy in group %" PRIu32 ", save it with `dtctl "
        "--group %" PRIu32 " export %s FOLDER --skip-ok`, and each topic with `dtctl --group "
        "%" PRIu32 " read TOPIC -o json`. Run `dtctl mount --repair %s %" PRIu32 "`, which removes "
        "that copy. Then keep only the saved files and lines that you want back, "
        "without the folders of locks, and pass them to "
        "`dtctl import FOLDER --to %s` and `dtctl publish TOPIC --input json`. "
        "Finally start the clients again, so that they also take their locks again",
        dropped, dropped, shown, dropped, shown, kept, shown);
}

// `newer` is NULL unless a move shows which copy that is.
static void s_add_copies (s_search_t *self, const backup_outline_t *group, s_route_t served,
                          const backup_outline_t *newer)
{
    const backup_copies_t copies = {
        .number = self->count,
        .served = served.group->id,
        .other = group->id,
        .holder = served.holder,
        .newer = newer ? newer->id : 0,
        .switch_index = newer && !newer->is_revived ? newer->switch_index : 0,
    };
    dt_buffer_append (&self->all->copies, &copies, sizeof copies);
}

// Clients reach `served`, although the subtree belongs in `group`.
static void s_tell_unreached (s_search_t *self, const backup_outline_t *group, s_route_t served,
                              const dt_buffer_t *path, bool has_copy)
{
    const char *shown = s_begin (self, path);
    dt_buffer_printf (
        self->lines, "its newest data is in group %" PRIu32 ", but clients %s group %" PRIu32 ". ",
        group->id, has_copy ? "reach an older copy in" : "look for it in", served.group->id);
    if (has_copy) {
        s_advise_repair (self, group->id, served.group->id);
    } else {
        dt_buffer_printf (self->lines, "Run `dtctl mount -p %s %" PRIu32 "`", shown, group->id);
    }
    s_end (self);
}

// Clients reach `served`, and `group` has a copy too, which is not known to be newer.
static void s_tell_second_copy (s_search_t *self, const backup_outline_t *group, s_route_t served,
                                const dt_buffer_t *path)
{
    const bool is_older = s_is_newer (served.group, group);
    s_add_copies (self, group, served, is_older ? served.group : NULL);
    (void) s_begin (self, path);
    dt_buffer_printf (self->lines,
                      "clients reach it in group %" PRIu32 ", but group %" PRIu32 " has %s. ",
                      served.group->id, group->id,
                      is_older ? "an older copy, which clients that remember it may use"
                               : "a copy too. Compare them. If the second is newer, swap the two "
                                 "groups in the following commands");
    s_advise_repair (self, served.group->id, group->id);
    s_end (self);
}

// False if the group has used up its reads.
static bool s_may_read (s_search_t *self, backup_outline_t *group)
{
    if (self->reads_left == 0) {
        group->is_cut_short = true;
        return false;
    }
    self->reads_left--;
    return true;
}

// Report the directory if it is in dispute. Otherwise returns whether one below it may be.
static bool s_check_directory (s_search_t *self, backup_outline_t *group,
                               const backup_directory_t *directory, bool is_forgotten)
{
    const dt_buffer_t *path = &directory->path;
    const s_route_t route = s_route (self->all, path);
    if (!route.group || route.group == group || route.is_dead_end) {
        return false; // Mount points of one group do not nest, so the same holds for all below.
    }
    const bool is_parent = s_is_parent (self->all, group, path);
    self->reads_left += is_parent ? 2 : 0; // To find it, and to list it.
    backup_directory_t other = {0};
    const s_presence_t presence =
        s_may_read (self, group) ? s_find (self, route.group, path, &other) : S_UNKNOWN;
    if (presence == S_UNKNOWN || (presence == S_ABSENT && route.entry)) {
        return false; // s_check_mount reports the latter.
    }
    const bool has_copy = presence == S_PRESENT;
    const bool is_same = has_copy && other.create_index == directory->create_index &&
                         other.create_ms == directory->create_ms &&
                         (group->switch_index != 0 || route.group->switch_index != 0) && !is_parent;
    if (is_same && !s_is_newer (group, route.group)) {
        s_tell_second_copy (self, group, route, path);
        return false;
    }
    const size_t former = s_former_mount (self->all, group->id, path);
    if (is_same || (former != 0 ? former == path->bytes && !route.entry
                                : is_forgotten && !has_copy && directory->has_content)) {
        if (has_copy) {
            s_add_copies (self, group, route, is_same ? group : NULL);
        }
        s_tell_unreached (self, group, route, path, has_copy);
        return false;
    }
    return directory->has_content && (has_copy || former != 0);
}

static void s_check_children (s_search_t *self, backup_outline_t *group, dt_buffer_t parent,
                              bool is_forgotten)
{
    const size_t at = (size_t) (group - self->all->groups);
    dt_buffer_t cursor = {0};
    for (bool has_more = true; has_more && s_may_read (self, group);) {
        dt_buffer_t page = {0};
        const bool is_read =
            self->reader->list (self->reader->context, at, &parent, &cursor, &page);
        group->is_cut_short |= !is_read;
        has_more = is_read && cursor.bytes > 0;
        for (size_t i = 0; backup_directory_at (&page, i); i++) {
            const backup_directory_t *directory = backup_directory_at (&page, i);
            // Each group has its own paths that begin with @.
            if (*directory->path.data != '@' &&
                s_check_directory (self, group, directory, is_forgotten)) {
                backup_directories_add (&self->queue, directory);
            }
        }
        backup_directories_deinit (&page);
    }
    dt_buffer_deinit (&cursor);
}

// Level by level, so that a search that is cut short has seen the largest subtrees.
static void s_check_tree (s_search_t *self, backup_outline_t *group)
{
    const bool is_forgotten = s_is_forgotten_target (self->all, group);
    self->reads_left = READS_MIN + self->reader->reads / self->all->count;
    s_check_children (self, group, (dt_buffer_t){0}, is_forgotten);
    for (size_t i = 0; backup_directory_at (&self->queue, i); i++) {
        s_check_children (self, group, backup_directory_at (&self->queue, i)->path, is_forgotten);
    }
    backup_directories_deinit (&self->queue);
}

size_t backup_dispute_find (backup_outlines_t *self, const backup_tree_reader_t *reader,
                            dt_buffer_t *lines)
{
    s_search_t search = {.all = self, .reader = reader, .lines = lines};
    bool may_have_strays = self->before != NULL;
    for (size_t i = 0; i < self->count; i++) {
        may_have_strays |= self->groups[i].switch_index != 0;
    }
    for (size_t i = 0; i < self->count; i++) {
        backup_outline_t *group = &self->groups[i];
        for (uint32_t j = 0; group->is_known && j < group->mounts.count; j++) {
            s_check_mount (&search, dtkv_mounts_at (&group->mounts, j));
        }
        // The first group serves all its directories.
        if (group->is_known && may_have_strays && group->id != self->first_group) {
            s_check_tree (&search, group);
        }
    }
    dt_buffer_deinit (&search.shown);
    return search.count;
}
