// dtctl_mount - subtrees that live in other groups: mount, unmount, mounts.

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/client/dt_client_mount.h"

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

int dtctl_mount (dtctl_t *self)
{
    uint64_t group;
    dt_bytes_t path;
    const char *number = self->args.arguments[1];
    if (dtctl_parse_number (number, UINT32_MAX, &group) != 0 || group == 0) {
        return dtctl_usage (self, "%s: give the number of a group; dtctl group ls lists the groups",
                            number);
    }
    int rc = s_take (self, &path);
    if (rc != 0) {
        return rc;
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
    } else if (code == DT_HAS_CHILDREN) {
        dtctl_complain ("mount %s: the directory is not empty; export it, mount with --replace "
                        "(which removes its contents), then import it again",
                        self->args.arguments[0]);
        rc = DTCTL_EXIT_PRECONDITION;
    } else if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("mount", path, code, &result);
    } else {
        s_show (self, path, "lives in group", (uint32_t) group);
    }
    dt_result_free (&result);
    return rc;
}

int dtctl_unmount (dtctl_t *self)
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
                        "(which removes its contents), then import it again",
                        self->args.arguments[0]);
        dt_result_free (&result);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (!dt_code_is_success (code)) {
        if (code == DT_UNKNOWN_GROUP) {
            dtctl_complain ("unmount %s: if the mounted group and all its data are permanently "
                            "lost, give --force to remove the mount point anyway",
                            self->args.arguments[0]);
        }
        return dtctl_fail_free ("unmount", path, code, &result);
    }
    s_show (self, path, "no mount point any more", 0);
    dt_result_free (&result);
    return DTCTL_EXIT_OK;
}

// A subtree whose mount points are still to be listed: where, and in which group.
typedef struct {
    dt_buffer_t path;
    uint32_t group;
} s_place_t;

typedef struct {
    s_place_t *places;
    size_t count;
} s_places_t;

static void s_add_place (s_places_t *self, const void *top, size_t top_bytes, dt_bytes_t name,
                         uint32_t group)
{
    self->places = dt_realloc (self->places, (self->count + 1) * sizeof self->places[0]);
    s_place_t *place = &self->places[self->count++];
    *place = (s_place_t){.group = group};
    if (top_bytes) {
        dt_buffer_append (&place->path, top, top_bytes);
        dt_buffer_append (&place->path, ".", 1);
    }
    if (name.bytes) {
        dt_buffer_append (&place->path, name.data, name.bytes);
    }
}

static void s_print_place (const dtctl_t *self, const s_place_t *place)
{
    dtctl_output_simple_bytes (self->out, place->path.data, place->path.bytes);
    dtctl_output_simple (self->out, "\t%" PRIu32 "\n", place->group);
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "key", place->path.data, place->path.bytes);
    dtctl_output_number (self->out, "group", place->group);
    dtctl_output_end (self->out);
}

static void s_free_places (s_places_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        dt_buffer_deinit (&self->places[i].path);
    }
    free (self->places);
}

// List one group's mount points below a place, and remember those as places to look at. `show`:
// them, and what goes wrong.
static int s_list (dtctl_t *self, s_places_t *places, size_t number, bool show)
{
    const uint32_t flags = DT_RECURSIVE | DT_MOUNTS_ONLY;
    dt_call_options_t options = dtctl_call_options (self, flags);
    options.group = places->places[number].group;
    options.read_mode = show ? options.read_mode : DT_READ_STALE; // perhaps nobody leads
    const dt_bytes_t top = {places->places[number].path.data, places->places[number].path.bytes};
    dt_list_t *list = dt_list_open (self->client, top, 0, &options);
    dt_list_item_t item;
    uint32_t group;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        if (!dt_node_group (&item.node, &group)) {
            continue;
        }
        s_add_place (places, top.data, top.bytes, item.name, group);
        if (show) {
            s_print_place (self, &places->places[places->count - 1]);
        }
    }
    int rc = 0;
    if (!show) {
        rc = dt_list_done (list) ? 0 : DTCTL_EXIT_ERROR;
    } else if (number && code == DT_MOVED) {
        dtctl_complain ("%.*s: group %" PRIu32 " does not have this subtree, because a mount or "
                        "unmount was interrupted; run that command again",
                        (int) top.bytes, (const char *) top.data, options.group);
    } else if (!dt_list_done (list) && !(number && code == DT_NOT_FOUND)) {
        rc = dtctl_fail ("mounts", top, code, dt_list_result (list));
    }
    dt_list_close (&list);
    return rc;
}

int dtctl_mounts (dtctl_t *self)
{
    s_places_t places = {0};
    int rc = dtctl_connect (self);
    s_add_place (&places, NULL, 0, dt_bytes (NULL, 0), 0);
    // What is mounted below a mount point is known to the group behind it. Paths grow, so it ends.
    for (size_t i = 0; rc == 0 && i < places.count; i++) {
        if (i == 0 || places.places[i].group) {
            rc = s_list (self, &places, i, true);
        }
    }
    s_free_places (&places);
    return rc;
}

bool dtctl_mount_leads_to (dtctl_t *self, uint32_t group, dt_buffer_t *path)
{
    s_places_t places = {0};
    bool found = false;
    s_add_place (&places, NULL, 0, dt_bytes (NULL, 0), 0);
    for (size_t i = 0; !found && i < places.count; i++) {
        found = i > 0 && places.places[i].group == group;
        if (found) {
            dt_buffer_append (path, places.places[i].path.data, places.places[i].path.bytes);
        } else if (i == 0 || places.places[i].group) {
            (void) s_list (self, &places, i, false); // who does not answer says nothing of it
        }
    }
    s_free_places (&places);
    return found;
}
