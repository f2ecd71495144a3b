#include "dtkv/service/cluster/admin_dispute.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_escape.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/service/backup/backup_dispute.h"
#include "dtkv/service/cluster/admin_repair.h"
#include "dtkv/service/cluster/admin_subtree.h"
#include "dtkv/service/service_ids.h"

enum {
    S_READINGS_MAX = 3,
    S_PAGE_ITEMS = 1000,
    S_ROUTINE_READS = 500, // Monitoring scripts run those commands all the time.
    S_REVIVAL_READS = 100000,
};

typedef struct {
    service_caller_t *caller;
    const cluster_catalog_t *catalog;
    const admin_revivals_t *revivals; // NULL unless some are being tried or carried out.
    bool is_thorough;                 // It is not a routine check.
    backup_outlines_t all;            // What the last search has found,
    dt_buffer_t lines;                // its lines,
    bool is_sure;                     // and whether the search before it has found the same.
} s_check_t;

// How one group is read.
typedef struct {
    dt_client_t *client; // NULL if the group cannot be reached, or a read has failed.
    dt_call_options_t options;
} s_reader_t;

static void s_check_end (s_check_t *self)
{
    backup_outlines_deinit (&self->all);
    dt_buffer_deinit (&self->lines);
}

static const admin_revival_t *s_revival (const s_check_t *self, uint32_t group)
{
    for (size_t i = 0; self->revivals && i < self->revivals->count; i++) {
        if (self->revivals->items[i].request.group == group) {
            return &self->revivals->items[i];
        }
    }
    return NULL;
}

// A group that is revived is read at the replica that it is revived from.
static s_reader_t s_open (const s_check_t *self, const cluster_group_t *group, bool is_stale)
{
    const admin_revival_t *item = s_revival (self, group->id);
    s_reader_t reader = {group->leader != 0 ? self->caller->client : NULL,
                         {.group = group->id, .timeout_ms = ADMIN_ASK_MS}};
    if (item) {
        reader.client = admin_revivals_peer (self->revivals, item->revived.source);
        is_stale = item->request.is_dry_run;
        reader.options.timeout_ms = is_stale ? ADMIN_ASK_MS : self->caller->timeout_ms;
    }
    reader.options.read_mode = is_stale ? DT_READ_STALE : DT_READ_LINEARIZABLE;
    return reader;
}

// False also if the mount points have changed between two pages.
static bool s_read_mounts (const s_reader_t *reader, dtkv_mounts_t *mounts)
{
    client_walk_t walk =
        client_walk (reader->client, dt_bytes (NULL, 0), reader->options, CLIENT_WALK_DEPARTED);
    bool fits = true;
    while (fits && client_walk_next (&walk)) {
        fits = !dtkv_mounts_above (mounts, walk.path.data, walk.path.bytes) &&
               !dtkv_mounts_below (mounts, walk.path.data, walk.path.bytes);
        if (fits) {
            dtkv_mounts_add (mounts, walk.path.data, walk.path.bytes, walk.group);
        }
    }
    return client_walk_end (&walk) == DT_SUCCESS && fits;
}

static void s_take (dt_buffer_t *found, const dt_buffer_t *path, const dt_node_t *node)
{
    uint32_t group;
    if (node->flags & DT_NODE_DIRECTORY && !dt_node_group (node, &group)) {
        const backup_directory_t directory = {
            .path = *path,
            .create_index = node->meta.create_index,
            .create_ms = node->meta.create_time_ms,
            .has_content = node->meta.child_version > 0 || node->flags & DT_NODE_TOPIC,
        };
        backup_directories_add (found, &directory);
    }
}

// A group that fails is not asked again, so it costs one timeout at most.
static bool s_goes_on (s_reader_t *reader, int code)
{
    if (code != DT_SUCCESS && code != DT_NOT_FOUND && code != DT_PARENT_NOT_DIR) {
        reader->client = NULL;
    }
    return reader->client != NULL;
}

static bool s_find_directory (void *readers, size_t group, const dt_buffer_t *path,
                              dt_buffer_t *found)
{
    s_reader_t *reader = (s_reader_t *) readers + group;
    if (!reader->client) {
        return false;
    }
    dt_call_options_t options = reader->options;
    options.flags = DT_META;
    dt_result_t *result = NULL;
    dt_node_t node;
    int code =
        dt_client_get (reader->client, dt_bytes (path->data, path->bytes), &options, &result);
    code = code == DT_SUCCESS && !dt_result_node (result, &node) ? DT_MALFORMED : code;
    if (code == DT_SUCCESS) {
        s_take (found, path, &node);
    }
    dt_result_free (&result);
    return s_goes_on (reader, code);
}

static bool s_list_directories (void *readers, size_t group, const dt_buffer_t *parent,
                                dt_buffer_t *cursor, dt_buffer_t *found)
{
    s_reader_t *reader = (s_reader_t *) readers + group;
    if (!reader->client) {
        return false;
    }
    dt_call_options_t options = reader->options;
    options.flags = DT_DIRECTORIES_ONLY | DT_META;
    const dt_page_t page = {S_PAGE_ITEMS, 0, dt_bytes (cursor->data, cursor->bytes)};
    dt_result_t *result = NULL;
    dt_iterator_t items;
    dt_bytes_t next = {0};
    int code = dt_client_list (reader->client, dt_bytes (parent->data, parent->bytes), &page,
                               &options, &result);
    code =
        code == DT_SUCCESS && !dt_result_list (result, &items, &next, NULL) ? DT_MALFORMED : code;
    dt_buffer_t path = {0};
    for (dt_list_item_t item; code == DT_SUCCESS && dt_list_item_next (&items, &item);) {
        dt_buffer_clear (&path);
        dt_buffer_append (&path, parent->data, parent->bytes);
        dt_buffer_append (&path, ".", parent->bytes > 0);
        dt_buffer_append (&path, item.name.data, item.name.bytes);
        s_take (found, &path, &item.node);
    }
    dt_buffer_clear (cursor);
    dt_buffer_append (cursor, next.data, next.bytes);
    dt_buffer_deinit (&path);
    dt_result_free (&result);
    // A group does not list a directory of which it serves only parts.
    return code == DT_MOVED || s_goes_on (reader, code);
}

static void s_read_outline (const s_reader_t *reader, backup_outline_t *outline)
{
    protocol_subtree_status_t status = {0};
    outline->is_known =
        reader->client &&
        admin_subtree_status (reader->client, reader->options, &status, NULL) == DT_SUCCESS &&
        status.departure.phase != PROTOCOL_SUBTREE_SWITCHED &&
        s_read_mounts (reader, &outline->mounts);
    outline->has_sent = status.departure.token != 0;
    outline->switch_index = status.switch_index;
}

// Returns the groups that could not be searched in full.
static service_ids_t s_find (s_check_t *self, bool is_stale)
{
    const cluster_catalog_t *catalog = self->catalog;
    backup_outlines_t all = {.first_group = catalog->first_group,
                             .before = self->revivals ? catalog : NULL};
    s_reader_t *readers = dt_zalloc (catalog->groups_count, sizeof *readers);
    for (size_t i = 0; i < catalog->groups_count; i++) {
        const cluster_group_t *group = &catalog->groups[i];
        if (group->is_tree) {
            s_reader_t *reader = &readers[all.count];
            *reader = s_open (self, group, is_stale);
            backup_outline_t *outline = backup_outlines_add (&all, group->id);
            outline->is_revived = group->revival != 0 || s_revival (self, group->id);
            s_read_outline (reader, outline);
        }
    }
    const backup_tree_reader_t trees = {s_find_directory, s_list_directories, readers,
                                        self->is_thorough ? S_REVIVAL_READS : S_ROUTINE_READS};
    (void) backup_dispute_find (&all, &trees, &self->lines);
    service_ids_t unread = {0};
    for (size_t i = 0; i < all.count; i++) {
        if (!all.groups[i].is_known || all.groups[i].is_cut_short) {
            service_ids_add (&unread, all.groups[i].id);
        }
    }
    free (readers);
    backup_outlines_deinit (&self->all);
    self->all = all;
    return unread;
}

// The groups are read one after another, so a move can fake a dispute. It must be seen twice.
// A routine check begins with stale reads, which let idle groups sleep.
static void s_search (s_check_t *self)
{
    const dt_buffer_t *lines = &self->lines;
    service_ids_t unread = {0};
    self->is_sure = self->catalog->groups_count < 2;
    for (int i = 0; !self->is_sure && i < S_READINGS_MAX; i++) {
        dt_buffer_t earlier = self->lines;
        self->lines = (dt_buffer_t){0};
        unread = s_find (self, i == 0 && !self->is_thorough);
        self->is_sure =
            lines->bytes == 0 || (lines->bytes == earlier.bytes &&
                                  memcmp (lines->data, earlier.data, lines->bytes) == 0);
        dt_buffer_deinit (&earlier);
    }
    if (unread.count > 0 && self->revivals) {
        service_warn (self->caller,
                      "warning: %s could not be fully checked. If a subtree was moved there, a "
                      "revived group may serve an old copy of it and accept writes to that copy. "
                      "%s dtctl mounts as soon as it is back",
                      service_ids_text (&unread, "group"),
                      self->revivals->items[0].request.is_dry_run
                          ? "If a group is down, start it before the revival. If you cannot, run"
                          : "If a group is down, start it, and run");
    } else if (unread.count > 0) {
        service_remark (self->caller,
                        "note: %s could not be fully checked for subtrees that a revival or "
                        "restore has left in two groups or in none",
                        service_ids_text (&unread, "group"));
    }
}

// The line after `line`, or the first one after NULL. NULL at the end.
static const char *s_next_line (const s_check_t *self, const char *line)
{
    const char *first = (const char *) self->lines.data;
    const size_t at = line ? (size_t) (line - first) + strlen (line) + 1 : 0;
    return at < self->lines.bytes ? first + at : NULL;
}

// NULL unless the line with this number is certainly about two copies.
static const backup_copies_t *s_copies (const s_check_t *self, size_t number)
{
    const backup_copies_t *items = (const backup_copies_t *) self->all.copies.data;
    for (size_t i = 0; self->is_sure && i < self->all.copies.bytes / sizeof *items; i++) {
        if (items[i].number == number) {
            return &items[i];
        }
    }
    return NULL;
}

static admin_repair_t s_repair_of (const s_check_t *self, const backup_copies_t *copies,
                                   uint32_t kept)
{
    const backup_directory_t *top =
        (const backup_directory_t *) self->all.disputed.data + copies->number;
    return (admin_repair_t){.client = self->caller->client,
                            .path = dt_bytes (top->path.data, top->path.bytes),
                            .kept = kept,
                            .dropped = kept == copies->served ? copies->other : copies->served,
                            .is_reached = kept != copies->served,
                            .holder = copies->holder};
}

static bool s_has_gone_back (const admin_cluster_t *view)
{
    bool has_gone_back = false;
    for (size_t i = 0; i < view->catalog.groups_count; i++) {
        const cluster_group_t *group = &view->catalog.groups[i];
        has_gone_back |= group->revival != 0 || group->config_index >= BACKUP_DISPUTE_LEAP;
    }
    return has_gone_back && view->code != DT_DENIED;
}

bool admin_dispute_tell (service_caller_t *caller, const admin_cluster_t *view)
{
    if (!s_has_gone_back (view)) {
        return false;
    }
    s_check_t check = {.caller = caller, .catalog = &view->catalog};
    s_search (&check);
    for (const char *line = NULL; (line = s_next_line (&check, line));) {
        service_warn (caller, "%s", line);
    }
    const bool has_any = check.lines.bytes > 0;
    s_check_end (&check);
    return has_any;
}

// --- one path ------------------------------------------------------------------------------------

// Search, and return the two copies at the path of which `group` has one, with their line; or NULL.
static const backup_copies_t *s_search_path (s_check_t *self, dt_bytes_t path, uint32_t group,
                                             const char **line)
{
    self->is_thorough = true;
    s_search (self);
    *line = NULL;
    for (size_t i = 0; (*line = s_next_line (self, *line)); i++) {
        const backup_copies_t *copies = s_copies (self, i);
        if (copies && (copies->served == group || copies->other == group)) {
            const dt_bytes_t found = s_repair_of (self, copies, group).path;
            if (found.bytes == path.bytes && memcmp (found.data, path.data, path.bytes) == 0) {
                return copies;
            }
        }
    }
    return NULL;
}

bool admin_dispute_tell_path (service_caller_t *caller, const admin_cluster_t *view,
                              dt_bytes_t path, uint32_t group)
{
    s_check_t check = {.caller = caller, .catalog = &view->catalog};
    const char *line;
    const bool is_disputed = s_has_gone_back (view) && s_search_path (&check, path, group, &line);
    if (is_disputed) {
        service_warn (caller, "%s", line);
    }
    s_check_end (&check);
    return is_disputed;
}

int admin_dispute_repair (service_caller_t *caller, const admin_cluster_t *view, dt_bytes_t path,
                          uint32_t group, bool is_forced)
{
    s_check_t check = {.caller = caller, .catalog = &view->catalog};
    const char *line;
    const backup_copies_t *copies = s_search_path (&check, path, group, &line);
    int rc;
    if (copies && (copies->newer == 0 || copies->newer == group)) {
        admin_repair_t repair = s_repair_of (&check, copies, group);
        repair.is_forced = is_forced;
        rc = admin_repair (caller, &repair);
    } else if (copies) {
        rc =
            service_complain (caller, DT_BAD_CHANGE,
                              "mount --repair: nothing was changed, because group %" PRIu32
                              " has the older copy. Give the group whose copy is to stay: %" PRIu32,
                              group, copies->newer);
    } else {
        rc = service_complain (
            caller, DT_BAD_CHANGE,
            "mount --repair: nothing was changed, because group %" PRIu32
            " is not known to have one of two copies of %.*s. dtctl mounts names the "
            "subtrees that need a repair",
            group, (int) path.bytes, (const char *) path.data);
    }
    s_check_end (&check);
    return rc;
}

// --- at a revival --------------------------------------------------------------------------------

// The older copy holds nothing of its own if the move came after all that the survivor had.
static bool s_settle (const s_check_t *self, const backup_copies_t *copies)
{
    admin_repair_t repair = s_repair_of (self, copies, copies->newer);
    const admin_revival_t *item = s_revival (self, repair.dropped);
    if (!item || copies->switch_index <= item->revived.last_index) {
        return false;
    }
    const admin_repair_since_t since = {item->position, item->revived.last_wall_ms,
                                        item->revived.last_index >= BACKUP_DISPUTE_LEAP};
    repair.since = &since;
    repair.client = admin_revivals_peer (self->revivals, item->revived.source);
    if (since.position == 0 || !repair.client ||
        (!item->request.is_dry_run && admin_repair (self->caller, &repair) != 0)) {
        return false;
    }
    dt_buffer_t shown = {0};
    dt_escape (&shown, repair.path.data, repair.path.bytes, "");
    service_remark (self->caller,
                    "group %" PRIu32 " has missed the move of %.*s to group %" PRIu32 ". %s",
                    repair.dropped, (int) shown.bytes, (const char *) shown.data, repair.kept,
                    item->request.is_dry_run
                        ? "The revival will remove its older copy and redirect its clients, "
                          "unless they change that copy first"
                        : "Its older copy was removed, and its clients are redirected");
    dt_buffer_deinit (&shown);
    return true;
}

bool admin_dispute_settle (const admin_revivals_t *revivals)
{
    if (revivals->count == 0) {
        return false;
    }
    s_check_t check = {.caller = revivals->caller,
                       .catalog = &revivals->view.catalog,
                       .revivals = revivals,
                       .is_thorough = true};
    s_search (&check);
    bool has_any = false;
    const char *line = NULL;
    for (size_t i = 0; (line = s_next_line (&check, line)); i++) {
        const backup_copies_t *copies = s_copies (&check, i);
        if (!copies || !s_settle (&check, copies)) {
            service_warn (check.caller, "%s", line);
            has_any = true;
        }
    }
    s_check_end (&check);
    return has_any;
}
