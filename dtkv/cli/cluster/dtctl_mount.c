// dtctl_mount - subtrees that live in other groups: mount, unmount, mounts.

#include "dtkv/cli/cluster/dtctl_mount.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/cluster/dtctl_dispute.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_subtree.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/client/dt_client_mount.h"

enum { S_SWITCH_POLL_MS = 50, S_WALKS_MAX = 3, S_CATALOG_WAIT_MS = 1000 };

static int s_take (dtctl_t *self, dt_bytes_t *path)
{
    int rc = dtctl_connect (self);
    return rc ? rc : dtctl_take_path (self, self->args.arguments[0], false, path);
}

static void s_show (dtctl_t *self, dt_bytes_t path, const char *what, uint32_t group)
{
    dtctl_output_simple (self->out, "%s", what);
    if (group) {
        dtctl_output_simple (self->out, " %" PRIu32, group);
    }
    dtctl_output_simple (self->out, "\n");
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "key", path.data, path.bytes);
    dtctl_output_text (self->out, "result", what);
    dtctl_output_number (self->out, "group", group);
    dtctl_output_end (self->out);
}

static void s_warn (const dtctl_t *self, const dt_result_t *result)
{
    if (result && result->message.bytes > 0) {
        dtctl_complain ("warning: %s: %.*s", self->args.arguments[0], (int) result->message.bytes,
                        (const char *) result->message.data);
    }
}

// Commands rely on the catalog's mount points when the group that holds one is down. Without this
// request, the catalog would learn of the new one within seconds.
void dtctl_mount_update_catalog (dtctl_t *self)
{
    admin_cluster_call_t call = {.client = self->client, .timeout_ms = S_CATALOG_WAIT_MS};
    cluster_catalog_t catalog = {0};
    (void) admin_cluster_get (&call, ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_PLANS, &catalog);
    cluster_catalog_deinit (&catalog);
}

// A move would be refused for the same reason.
static bool s_is_about_feed (const dt_result_t *result)
{
    static const char words[] = "change feed";
    return result && result->message.bytes > 0 &&
           memmem (result->message.data, result->message.bytes, words, sizeof words - 1);
}

static int s_fail_lock (const dtctl_t *self, const char *action)
{
    dtctl_complain ("%s %s: a lock is held at or below this path. Wait until it is released, or end "
                    "it with dtctl unlock --force",
                    action, self->args.arguments[0]);
    return DTCTL_EXIT_PRECONDITION;
}

static int s_repair (dtctl_t *self, dt_bytes_t path, uint32_t group)
{
    if (self->group != 0 || dtctl_args_has (&self->args, "parents") ||
        dtctl_args_has (&self->args, "replace")) {
        return dtctl_usage (self, "--repair cannot be combined with --group, --parents or --replace");
    }
    const int rc = dtctl_dispute_repair (self, path, group);
    if (rc == 0) {
        dtctl_mount_update_catalog (self);
        s_show (self, path, "lives in group", group);
    }
    return rc;
}

static int dtctl_mount (dtctl_t *self)
{
    uint64_t group;
    dt_bytes_t path;
    const char *number = self->args.arguments[1];
    if (dtctl_parse_number (number, UINT32_MAX, &group) != 0 || group == 0) {
        return dtctl_usage (self, "%s: give the number of a group; dtctl group ls lists the groups",
                            number);
    }
    if (dtctl_args_has (&self->args, "force") && !dtctl_args_has (&self->args, "repair")) {
        return dtctl_usage (self, "--force needs --repair");
    }
    int rc = s_take (self, &path);
    if (rc != 0) {
        return rc;
    }
    if (dtctl_args_has (&self->args, "repair")) {
        return s_repair (self, path, (uint32_t) group);
    }
    uint32_t flags = (dtctl_args_has (&self->args, "parents") ? DT_PARENTS : 0u) |
                     (dtctl_args_has (&self->args, "replace") ? DT_RECURSIVE : 0u);
    dt_call_options_t options = dtctl_call_options (self, flags);
    dt_result_t *result;
    dt_bytes_t mount;
    uint32_t there;
    int code = dt_client_mount (self->client, path, (uint32_t) group, &options, &result);
    if (code == DT_MOVED && result && dt_result_moved (result, &mount, &there)) {
        dtctl_complain ("mount %s: the path is already mounted on group %" PRIu32
                        "; run dtctl unmount first",
                        self->args.arguments[0], there);
        rc = DTCTL_EXIT_PRECONDITION;
    } else if ((code == DT_HAS_CHILDREN || code == DT_IS_TOPIC || code == DT_IS_LOCK_NODE) &&
               dtctl_dispute_tell_path (self, path, (uint32_t) group)) {
        dtctl_complain ("mount %s: nothing was changed; use --repair as described above",
                        self->args.arguments[0]);
        rc = DTCTL_EXIT_PRECONDITION;
    } else if (code == DT_IS_LOCK_NODE) {
        rc = s_fail_lock (self, "mount");
    } else if (code == DT_HAS_CHILDREN) {
        dtctl_complain ("mount %s: the directory is not empty; export it, mount with --replace "
                        "(which removes its contents), then import it again. To move it with its "
                        "keys while it is in use, run dtctl move-subtree %s --to %s",
                        self->args.arguments[0], self->args.arguments[0], number);
        rc = DTCTL_EXIT_PRECONDITION;
    } else if (code == DT_IS_TOPIC && !s_is_about_feed (result)) {
        rc = dtctl_fail ("mount", path, code, result);
        dtctl_complain ("a mount point cannot replace a topic; "
                        "to move topics with their messages, run dtctl move-subtree %s --to %s",
                        self->args.arguments[0], number);
    } else if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("mount", path, code, &result);
    } else {
        s_warn (self, result);
        dtctl_mount_update_catalog (self);
        s_show (self, path, "lives in group", (uint32_t) group);
    }
    dt_result_free (&result);
    return rc;
}

static int dtctl_unmount (dtctl_t *self)
{
    dt_bytes_t path;
    int rc = s_take (self, &path);
    if (rc != 0) {
        return rc;
    }
    uint32_t flags = (dtctl_args_has (&self->args, "remove") ? DT_RECURSIVE : 0u) |
                     (dtctl_args_has (&self->args, "force") ? DT_FORCE : 0u);
    dt_call_options_t options = dtctl_call_options (self, flags);
    dt_result_t *result;
    int code = dt_client_unmount (self->client, path, &options, &result);
    if (code == DT_BATCH_TOO_LARGE) {
        dtctl_complain (
            "unmount %s: the subtree is too large to remove in one request; first run "
            "dtctl --group GROUP rm -r %s, where GROUP is the group listed by `dtctl mounts`",
            self->args.arguments[0], self->args.arguments[0]);
        dt_result_free (&result);
        return DTCTL_EXIT_LIMIT;
    }
    if (code == DT_HAS_CHILDREN) {
        dtctl_complain ("unmount %s: the subtree is not empty; export it, unmount with --remove "
                        "(which removes its contents), then import it again. To keep its keys "
                        "while it is in use, run dtctl move-subtree %s --to parent",
                        self->args.arguments[0], self->args.arguments[0]);
        dt_result_free (&result);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (code == DT_IS_TOPIC) {
        dtctl_complain ("unmount %s: the subtree has a topic, or the source of a change feed. To keep "
                        "the messages, run dtctl move-subtree %s --to parent; otherwise remove each "
                        "topic with dtctl topic rm first",
                        self->args.arguments[0], self->args.arguments[0]);
        dt_result_free (&result);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (code == DT_IS_LOCK_NODE) {
        dt_result_free (&result);
        return s_fail_lock (self, "unmount");
    }
    if (!dt_code_is_success (code)) {
        if (code == DT_UNKNOWN_GROUP) {
            dtctl_complain ("unmount %s: if a replica of the mounted group survives, see dtctl group "
                            "revive. If the group and all its data are permanently lost, give "
                            "--force to remove the mount point anyway",
                            self->args.arguments[0]);
        }
        return dtctl_fail_free ("unmount", path, code, &result);
    }
    s_warn (self, result);
    s_show (self, path, "no mount point any more", 0);
    dt_result_free (&result);
    return DTCTL_EXIT_OK;
}

void dtctl_places_add (dtctl_places_t *self, dt_bytes_t top, dt_bytes_t name, uint32_t group)
{
    self->places = dt_realloc (self->places, (self->count + 1) * sizeof self->places[0]);
    dtctl_place_t *place = &self->places[self->count++];
    *place = (dtctl_place_t){.group = group};
    if (top.bytes) {
        dt_buffer_append (&place->path, top.data, top.bytes);
    }
    if (top.bytes && name.bytes) {
        dt_buffer_append (&place->path, ".", 1);
    }
    if (name.bytes) {
        dt_buffer_append (&place->path, name.data, name.bytes);
    }
}

static void s_print_place (const dtctl_t *self, const dtctl_place_t *place)
{
    dtctl_output_simple_bytes (self->out, place->path.data, place->path.bytes);
    dtctl_output_simple (self->out, "\t%" PRIu32 "\n", place->group);
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "key", place->path.data, place->path.bytes);
    dtctl_output_number (self->out, "group", place->group);
    dtctl_output_end (self->out);
}

void dtctl_places_deinit (dtctl_places_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        dt_buffer_deinit (&self->places[i].path);
    }
    free (self->places);
}

// The group to ask next, after the group of a place has answered MOVED; 0 if there is none.
static uint32_t s_next_group (dtctl_t *ctl, const dtctl_place_t *place, const dt_result_t *result)
{
    dt_bytes_t mount;
    uint32_t group;
    if (!result || !dt_result_moved (result, &mount, &group) || mount.bytes != place->path.bytes) {
        return 0;
    }
    return group ? group : dtctl_subtree_next_group (ctl, place->group, mount, result->index);
}

// With `may_follow`, a subtree that is moving causes no complaint, and *next is the group to ask.
static int s_explore (dtctl_t *ctl, dtctl_places_t *self, size_t number, dtctl_explore_t mode,
                      const char *action, bool may_follow, uint32_t *next)
{
    dt_call_options_t options = dtctl_call_options (ctl, DT_RECURSIVE | DT_MOUNTS_ONLY);
    options.group = self->places[number].group;
    if (mode == DTCTL_EXPLORE_QUIET) {
        options.read_mode = DT_READ_STALE; // perhaps nobody leads
    }
    const dt_bytes_t top = {self->places[number].path.data, self->places[number].path.bytes};
    dt_list_t *list = dt_list_open (ctl->client, top, 0, &options);
    dt_list_item_t item;
    int code;
    int rc = 0;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        uint32_t group = 0;
        if (dt_node_group (&item.node, &group)) {
            dtctl_places_add (self, top, item.name, group);
        }
    }
    const bool is_no_directory = top.bytes && (code == DT_NOT_FOUND || code == DT_PARENT_NOT_DIR);
    if (mode == DTCTL_EXPLORE_QUIET) {
        rc = dt_list_done (list) ? 0 : DTCTL_EXIT_ERROR;
    } else if (number && code == DT_MOVED) {
        *next = may_follow ? s_next_group (ctl, &self->places[number], dt_list_result (list)) : 0;
        if (*next == 0) {
            dtctl_complain ("%.*s: group %" PRIu32
                            " does not have this subtree. If a mount or unmount was interrupted, "
                            "run that command again. If the subtree is being moved, try again "
                            "later. After a revival or a restore, dtctl cluster names the repair",
                            (int) top.bytes, (const char *) top.data, options.group);
        }
    } else if (!dt_list_done (list) && !is_no_directory) {
        rc = dtctl_fail (action, top, code, dt_list_result (list));
    }
    dt_list_close (&list);
    return rc;
}

// While a move switches over, its source forwards to the target, which may not serve the subtree yet.
int dtctl_places_explore (dtctl_t *ctl, dtctl_places_t *self, size_t number, dtctl_explore_t mode,
                          const char *action)
{
    const uint64_t deadline_ms = dtctl_now_ms () + ctl->timeout_ms;
    for (;;) {
        uint32_t next = 0;
        int rc = s_explore (ctl, self, number, mode, action, dtctl_now_ms () < deadline_ms, &next);
        if (next == 0) {
            return rc;
        }
        self->places[number].group = next;
        self->has_followed = true;
        dtctl_nap (S_SWITCH_POLL_MS);
    }
}

// Replace the places by those of the whole tree.
static int s_walk (dtctl_t *self, dtctl_places_t *places)
{
    dtctl_places_deinit (places);
    *places = (dtctl_places_t){0};
    dtctl_places_add (places, dt_bytes (NULL, 0), dt_bytes (NULL, 0), 0);
    int rc = 0;
    // What is mounted below a mount point is known to the group behind it. Paths grow, so it ends.
    for (size_t i = 0; rc == 0 && i < places->count; i++) {
        if (i == 0 || places->places[i].group) {
            rc = dtctl_places_explore (self, places, i, DTCTL_EXPLORE_TELL, "mounts");
        }
    }
    return rc;
}

// False if the principal lacks the permission to ask.
static bool s_tell_moves (dtctl_t *self, const dtctl_places_t *places)
{
    bool may_ask = dtctl_subtree_tell_move (self, self->group);
    for (size_t i = 1; may_ask && i < places->count; i++) {
        const uint32_t group = places->places[i].group;
        size_t first = 0;
        while (places->places[first].group != group) {
            first++;
        }
        may_ask = first < i || group == self->group || dtctl_subtree_tell_move (self, group);
    }
    return may_ask;
}

static int s_tell_disputes (dtctl_t *self)
{
    const admin_cluster_source_t source = dtctl_view_source (self, 0);
    admin_cluster_t view = {0};
    const bool has_any =
        admin_cluster_view (&view, &source) == DT_SUCCESS && dtctl_dispute_tell (self, &view);
    admin_cluster_deinit (&view);
    return has_any ? DTCTL_EXIT_UNAVAILABLE : 0;
}

static int dtctl_mounts (dtctl_t *self)
{
    dtctl_places_t places = {0};
    int rc = dtctl_connect (self);
    // A subtree that has returned to its parent's group during the walk has no mount point any more.
    for (int i = 0; rc == 0 && i < S_WALKS_MAX && (i == 0 || places.has_followed); i++) {
        rc = s_walk (self, &places);
    }
    for (size_t i = 1; i < places.count; i++) {
        s_print_place (self, &places.places[i]);
    }
    if (rc == 0 && s_tell_moves (self, &places) && self->group == 0) {
        rc = s_tell_disputes (self);
    }
    dtctl_places_deinit (&places);
    return rc;
}

bool dtctl_mount_leads_to (dtctl_t *self, uint32_t group, dt_buffer_t *path)
{
    dtctl_places_t places = {0};
    bool found = false;
    dtctl_places_add (&places, dt_bytes (NULL, 0), dt_bytes (NULL, 0), 0);
    for (size_t i = 0; !found && i < places.count; i++) {
        found = i > 0 && places.places[i].group == group;
        if (found) {
            dt_buffer_append (path, places.places[i].path.data, places.places[i].path.bytes);
        } else if (i == 0 || places.places[i].group) {
            (void) dtctl_places_explore (self, &places, i, DTCTL_EXPLORE_QUIET, "mounts");
        }
    }
    dtctl_places_deinit (&places);
    return found;
}

// clang-format off
static const dtctl_flag_t s_mount_flags[] = {
    DTCTL_FLAG_PARENTS,
    {"replace", 0, NULL, "if PATH is a directory that is not empty, remove everything in it",
     false},
    {"repair", 0, NULL, "if two groups have a copy of PATH, keep GROUP's and remove the other",
     false},
    {"force", 0, NULL, "with --repair: remove the other copy even if it is still in use", false},
    {0},
};

const dtctl_command_t dtctl_command_mount = {
    "mount", DTCTL_SECTION_GROUPS, "PATH GROUP", "store a subtree in another raft group (shard)",
    "The keys keep their paths, and clients find the right group automatically. PATH must not exist\n"
    "or must be an empty directory, unless you give --replace. Keys that GROUP already has under PATH\n"
    "become visible. If mount fails partway, run the same command again to finish it.\n"
    "One request cannot change keys in two groups. For a directory that has keys, use move-subtree.\n"
    "\n"
    "Use --repair when `dtctl mounts` advises it after a revival or a restore. It removes the other\n"
    "copy with its topics and locks, redirects running clients to GROUP, and keeps tokens rising.\n"
    "Stop the clients of PATH first: it refuses if that copy was written in the last 10 seconds.\n"
    "\n"
    "  dtctl mount sensors 102\n"
    "  dtctl mount -p eu.orders 103\n",
    s_mount_flags, 2, 2, dtctl_mount};

static const dtctl_flag_t s_unmount_flags[] = {
    {"remove", 0, NULL, "remove everything in the subtree", false},
    {"force", 0, NULL, "do not contact the mounted group; use this if the group no longer exists",
     false},
    {0},
};

const dtctl_command_t dtctl_command_unmount = {
    "unmount", DTCTL_SECTION_GROUPS, "PATH", "return a mounted subtree to the group of its parent directory",
    "The subtree must be empty, unless you give --remove. Afterwards, PATH is an empty directory.\n"
    "To keep the keys, use `dtctl move-subtree PATH --to parent` instead.\n"
    "\n"
    "  dtctl unmount sensors\n",
    s_unmount_flags, 1, 1, dtctl_unmount};

const dtctl_command_t dtctl_command_mounts = {
    "mounts", DTCTL_SECTION_GROUPS, "", "list the mount points and their groups",
    "Prints one line per mount point: the path, a tab, and the group. If a line shows group 0,\n"
    "that subtree is no longer stored in the group that dtctl queried (see --group).\n"
    "If you have the permission `operate`, moves that are running are listed on standard error.\n"
    "So are subtrees about which groups disagree after a revival or a restore; the exit code is then 6.\n"
    "\n"
    "  dtctl mounts\n"
    "  dtctl mounts -o table\n",
    NULL, 0, 0, dtctl_mounts};
// clang-format on
