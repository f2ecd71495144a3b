// dtctl_versions - the command versions.

#include <inttypes.h>
#include <jansson.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_versions.h"

enum { COUNT_MAX = 1000000, AGE_MS_MIN = 1000 };
#define AGE_MS_MAX 3153600000000ull
#define NOT_GIVEN  UINT64_MAX

static void s_print (dtctl_t *self, const dt_versions_info_t *info)
{
    const dt_versions_limits_t limits = info->limits;
    dt_buffer_t text = {0};
    if (limits.count > 0) {
        dt_buffer_printf (&text, "count %" PRIu64 "%s", limits.count, limits.keep_ms ? ", " : "");
    }
    if (limits.keep_ms > 0) {
        dt_buffer_printf (&text, "age ");
        dtctl_text_duration (&text, limits.keep_ms);
    }
    dt_buffer_printf (&text, "%s\tversions: %" PRIu64 " (", text.bytes ? "" : "being deleted",
                      info->versions);
    dtctl_text_size (&text, info->bytes);
    dtctl_output_simple_bytes (self->out, info->path.data, info->path.bytes);
    dtctl_output_simple (self->out, "\t%.*s)\tsince index %" PRIu64 "\n", (int) text.bytes,
                         (const char *) text.data, info->oldest_index);
    dt_buffer_deinit (&text);
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "path", info->path.data, info->path.bytes);
    dtctl_output_number (self->out, "count", limits.count);
    dtctl_output_duration (self->out, "age", limits.keep_ms);
    dtctl_output_number (self->out, "versions", info->versions);
    dtctl_output_number (self->out, "bytes", info->bytes);
    dtctl_output_number (self->out, "oldest_index", info->oldest_index);
    dtctl_output_end (self->out);
}

typedef struct {
    json_t
        *paths; // Owned, or NULL if there is no walk. Each part of a subtree reports the same path.
    size_t count;
    bool has_mounts;
    bool has_warned;
} s_shown_t;

// Print the settings in the path's group, or only get those of the path itself if `own` is given.
static int s_list (dtctl_t *self, dt_bytes_t path, dt_versions_limits_t *own, s_shown_t *shown)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_versions_list (self->client, path, &options, &result);
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("versions", path, code, &result);
    }
    dt_iterator_t items;
    const bool is_readable = dt_result_versions (result, &items, &shown->has_mounts);
    for (dt_versions_info_t info; is_readable && dt_versions_info_next (&items, &info);) {
        if (own) {
            *own = info.path.bytes == path.bytes ? info.limits : *own;
        } else if (!json_object_getn (shown->paths, info.path.data, info.path.bytes)) {
            (void) json_object_setn_new_nocheck (shown->paths, info.path.data, info.path.bytes,
                                                 json_true ());
            s_print (self, &info);
            shown->count++;
        }
    }
    if (!own && result->message.bytes > 0 && !shown->has_warned) {
        dtctl_complain ("versions: %.*s", (int) result->message.bytes,
                        (const char *) result->message.data);
        shown->has_warned = true;
    }
    dt_result_free (&result);
    return is_readable && !items.malformed ? 0 : dtctl_fail_answer ("versions");
}

static int s_show (dtctl_t *self, dt_bytes_t path)
{
    s_shown_t shown = {.paths = json_object ()};
    const int rc = s_list (self, path, NULL, &shown);
    bool is_complete = !shown.has_mounts;
    if (rc == 0 && shown.has_mounts && self->group == 0) {
        client_walk_t walk =
            client_walk (self->client, path, dtctl_call_options (self, DT_KEYS_ONLY), 0);
        is_complete = true;
        while (client_walk_next (&walk) || walk.code) {
            if (walk.code == DT_SUCCESS && s_list (self, walk.path, NULL, &shown) == 0) {
                client_walk_enter (&walk, walk.group);
            } else {
                is_complete = false;
            }
        }
        (void) client_walk_end (&walk);
    }
    if (rc == 0 && !is_complete) {
        dtctl_complain ("versions: other groups are not shown; ask for each path of dtctl mounts");
    } else if (rc == 0 && shown.count == 0) {
        dtctl_complain ("versions: none are kept at this path");
    }
    json_decref (shown.paths);
    return rc == 0 && shown.has_warned ? DTCTL_EXIT_ERROR : rc;
}

static int s_set (dtctl_t *self, dt_bytes_t path, dt_versions_limits_t limits)
{
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_versions_set (self->client, path, limits, &options, &result);
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("versions", path, code, &result);
    }
    dt_result_free (&result);
    if (limits.count == 0 && limits.keep_ms == 0) {
        dtctl_complain ("versions: turned off, and the kept versions are deleted");
    }
    return s_list (self, path, NULL, &(s_shown_t){0});
}

static int s_change (dtctl_t *self, dt_bytes_t path, dt_versions_limits_t given)
{
    dt_versions_limits_t limits = {0};
    const int rc = s_list (self, path, &limits, &(s_shown_t){0});
    if (rc != 0) {
        return rc;
    }
    limits.count = given.count == NOT_GIVEN ? limits.count : given.count;
    limits.keep_ms = given.keep_ms == NOT_GIVEN ? limits.keep_ms : given.keep_ms;
    return limits.count == 0 && limits.keep_ms == 0
               ? dtctl_usage (self,
                              "--count and --age cannot both be unlimited; --off keeps no versions")
               : s_set (self, path, limits);
}

static int s_take_limits (dtctl_t *self, dt_versions_limits_t *given)
{
    const char *age = dtctl_args_value (&self->args, "age");
    if (age && strcmp (age, "0") == 0) {
        given->keep_ms = 0;
    } else if (age && age[strspn (age, "0123456789.")] == 0) {
        // Someone who means days would lose nearly all versions.
        return dtctl_usage (self, "--age needs a unit, as in 30d or 12h");
    } else if (age && (dt_quantity_duration (age, &given->keep_ms) != 0 ||
                       given->keep_ms < AGE_MS_MIN || given->keep_ms > AGE_MS_MAX)) {
        return dtctl_usage (self, "--age needs a duration from 1s to 36500d, or 0 for no limit");
    }
    return dtctl_take_number (self, "count", COUNT_MAX, &given->count);
}

static int dtctl_versions (dtctl_t *self)
{
    const bool is_off = dtctl_args_has (&self->args, "off");
    const bool changes =
        dtctl_args_has (&self->args, "count") || dtctl_args_has (&self->args, "age");
    if (is_off && changes) {
        return dtctl_usage (self, "--off cannot be combined with --count or --age");
    }
    dt_versions_limits_t given = {NOT_GIVEN, NOT_GIVEN};
    dt_bytes_t path = {0};
    int rc = s_take_limits (self, &given);
    rc = rc == 0 ? dtctl_connect (self) : rc;
    rc = rc == 0 ? dtctl_take_scope (self, self->args.arguments[0], &path) : rc;
    if (rc != 0) {
        return rc;
    }
    if (!is_off) {
        return changes ? s_change (self, path, given) : s_show (self, path);
    }
    if (!dtctl_args_has (&self->args, "yes") &&
        !dtctl_confirm ("Delete all kept versions of this path?")) {
        return dtctl_usage (self,
                            "--off deletes all kept versions of the path; confirm with --yes");
    }
    return s_set (self, path, (dt_versions_limits_t){0});
}

// clang-format off
static const dtctl_flag_t s_versions_flags[] = {
    {"count", 0, "NUMBER", "keep at most this many earlier versions of each key; 0: no limit",
     false},
    {"age", 0, "DURATION", "keep a version at most this long after it was replaced; 0: no limit",
     false},
    {"off", 0, NULL, "stop keeping versions, and delete them", false},
    {"yes", 'y', NULL, "do not ask for confirmation", false},
    {0},
};

const dtctl_command_t dtctl_command_versions = {
    "versions", DTCTL_SECTION_HISTORY, "PATH", "keep earlier versions of a subtree's keys, or show the setting",
    "Versions are replicated, survive restarts, and count towards quotas. A version is dropped when\n"
    "it exceeds either limit. A limit that you do not give stays as it is.\n"
    "\n"
    "  dtctl versions app --count 20 --age 30d\n"
    "  dtctl versions .                   show all subtrees that keep versions\n",
    s_versions_flags, 1, 1, dtctl_versions};
// clang-format on
