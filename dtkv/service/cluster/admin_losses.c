#include "dtkv/service/cluster/admin_losses.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "base/dt_escape.h"
#include "dtkv/service/cluster/admin_link.h"
#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/cluster/admin_quotas.h"
#include "raft/session/dtkv_path.h"

static void s_set (json_t **map, dt_bytes_t path, json_t *command)
{
    *map = *map ? *map : json_object ();
    (void) json_object_setn_new_nocheck (*map, path.bytes ? path.data : "", path.bytes, command);
}

// Write a path as a C string that is safe to paste into a shell.
static const char *s_word (dt_buffer_t *out, dt_bytes_t path)
{
    const unsigned char *data = path.data;
    bool is_plain = true;
    for (size_t i = 0; i < path.bytes; i++) {
        is_plain &= isalnum (data[i]) || (data[i] != 0 && strchr ("._-", data[i]));
    }
    dt_buffer_clear (out);
    dt_buffer_printf (out, "%s", path.bytes == 0 ? "." : is_plain ? "" : "$'");
    dt_escape (out, data, path.bytes, "\\'");
    dt_buffer_printf (out, "%s%c", is_plain ? "" : "'", 0);
    return (const char *) out->data;
}

void admin_losses_deinit (admin_losses_t *self)
{
    json_decref (self->quotas);
    json_decref (self->versions);
    *self = (admin_losses_t){0};
}

void admin_losses_add_quota (admin_losses_t *self, dt_bytes_t path, const protocol_quota_t *limits)
{
    const struct {
        const char *name;
        uint64_t value, usual;
    } flags[] = {
        {"keys", limits->keys_max, PROTOCOL_QUOTA_NONE},
        {"bytes", limits->bytes_max, PROTOCOL_QUOTA_NONE},
        {"disk", limits->disk_max, PROTOCOL_QUOTA_NONE},
        {"warn", limits->warn_percent, PROTOCOL_QUOTA_WARN},
    };
    dt_buffer_t text = {0}, word = {0};
    dt_buffer_printf (&text, "dtctl quota set %s", s_word (&word, path));
    dt_buffer_deinit (&word);
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        if (flags[i].value != flags[i].usual) {
            dt_buffer_printf (&text, " --%s %" PRIu64, flags[i].name, flags[i].value);
        }
    }
    dt_buffer_append (&text, "", 1);
    s_set (&self->quotas, path, json_string ((const char *) text.data));
    dt_buffer_deinit (&text);
}

void admin_losses_add_versions (admin_losses_t *self, dt_bytes_t path, dt_versions_limits_t limits)
{
    if (limits.count > 0 || limits.keep_ms > 0) {
        dt_buffer_t word = {0};
        s_set (&self->versions, path,
               json_sprintf ("dtctl versions %s --count %" PRIu64 " --age %" PRIu64 "%s",
                             s_word (&word, path), limits.count, limits.keep_ms,
                             limits.keep_ms > 0 ? "ms" : ""));
        dt_buffer_deinit (&word);
    }
}

static dt_call_options_t s_options (service_caller_t *caller, uint32_t group)
{
    return (dt_call_options_t){.group = group ? group : caller->group,
                               .timeout_ms = admin_link_brief_ms (&caller->cluster)};
}

static int s_on_failure (void *context, const admin_quotas_failure_t *failure)
{
    (void) context;
    return failure->code != DT_NOT_FOUND;
}

// Where a setting of the subtree `top` belongs now. A setting above the subtree does not follow a rename.
static bool s_place (const admin_losses_t *self, dt_bytes_t top, dt_bytes_t *path,
                     dt_buffer_t *space)
{
    if (self->new_name.bytes == 0 || path->bytes < top.bytes) {
        return self->new_name.bytes == 0;
    }
    dt_buffer_clear (space);
    dt_buffer_append (space, self->new_name.data, self->new_name.bytes);
    dt_buffer_append (space, (const char *) path->data + top.bytes, path->bytes - top.bytes);
    *path = dt_bytes (space->data, space->bytes);
    return true;
}

bool admin_losses_collect (admin_losses_t *self, service_caller_t *caller, uint32_t group,
                           dt_bytes_t path)
{
    const admin_quotas_query_t query = {.client = caller->client,
                                        .options = s_options (caller, group),
                                        .path = path,
                                        .group = group,
                                        .skips_mounted = true,
                                        .on_failure = s_on_failure};
    admin_quotas_t quotas = {0};
    dt_buffer_t space = {0};
    bool is_read = admin_quotas_collect (&quotas, &query) == 0;
    for (size_t i = 0; i < quotas.count; i++) {
        dt_bytes_t place = quotas.rows[i].quota.path;
        if (s_place (self, path, &place, &space)) {
            admin_losses_add_quota (self, place, &quotas.rows[i].quota.limits);
        }
    }
    admin_quotas_deinit (&quotas);

    dt_result_t *result = NULL;
    dt_iterator_t items;
    bool has_mounts;
    is_read =
        is_read &&
        dt_client_versions_list (caller->client, path, &query.options, &result) == DT_SUCCESS &&
        dt_result_versions (result, &items, &has_mounts);
    for (dt_versions_info_t info; is_read && dt_versions_info_next (&items, &info);) {
        if (s_place (self, path, &info.path, &space)) {
            admin_losses_add_versions (self, info.path, info.limits);
        }
    }
    dt_buffer_deinit (&space);
    dt_result_free (&result);
    return is_read;
}

// Versions may also be kept for a directory above the path.
static bool s_keeps_versions (const admin_losses_t *self, const char *path, size_t bytes)
{
    for (size_t end = 0; end <= bytes; end++) {
        if ((end == 0 || end == bytes || path[end] == '.') &&
            json_object_getn (self->versions, path, end)) {
            return true;
        }
    }
    return false;
}

void admin_losses_tell (const admin_losses_t *self, service_caller_t *caller, uint32_t group,
                        dt_bytes_t path, const char *when)
{
    admin_losses_t now = {0};
    dt_buffer_t text = {0};
    const char *key;
    size_t bytes;
    json_t *command;
    if ((self->quotas || self->versions) && admin_losses_collect (&now, caller, group, path)) {
        json_object_keylen_foreach (self->quotas, key, bytes, command)
        {
            if (!json_object_getn (now.quotas, key, bytes)) {
                const char *word = s_word (&text, dt_bytes (key, bytes));
                service_warn (
                    caller,
                    "warning: %s had a quota %s, but has none now. To set it again, run: %s", word,
                    when, json_string_value (command));
            }
        }
        json_object_keylen_foreach (self->versions, key, bytes, command)
        {
            if (!s_keeps_versions (&now, key, bytes)) {
                const char *word = s_word (&text, dt_bytes (key, bytes));
                service_warn (caller,
                              "warning: %s kept versions %s, but keeps none now. To keep those of "
                              "future writes, run: %s",
                              word, when, json_string_value (command));
            }
        }
    }
    dt_buffer_deinit (&text);
    admin_losses_deinit (&now);
}

uint32_t admin_losses_group (service_caller_t *caller, dt_bytes_t path)
{
    const dt_call_options_t options = {.timeout_ms = admin_link_brief_ms (&caller->cluster)};
    return admin_mounts_group_of (caller->client, path, &options);
}

uint32_t admin_losses_voters (service_caller_t *caller, uint32_t group)
{
    dt_group_t config;
    const int code = admin_read_config (caller->client, s_options (caller, group), &config, NULL);
    return code == DT_SUCCESS ? config.voters.count : 0;
}

void admin_losses_tell_voters (service_caller_t *caller, uint32_t group, dt_bytes_t path,
                               uint32_t before)
{
    const uint32_t voters = before > 1 ? admin_losses_voters (caller, group) : 0;
    if (voters > 0 && voters < before) {
        dt_buffer_t text = {0};
        service_warn (caller,
                      "warning: %s is in a group with %" PRIu32 " voter%s instead of %" PRIu32
                      "; see dtctl member add and dtctl move-subtree",
                      s_word (&text, path), voters, voters == 1 ? "" : "s", before);
        dt_buffer_deinit (&text);
    }
}

// The catalog's order puts a mount point before those below it.
void admin_losses_tell_mounts (service_caller_t *caller, const cluster_catalog_t *before,
                               dt_bytes_t path)
{
    dt_buffer_t word = {0};
    uint32_t former = 0;
    for (size_t i = 0; i < before->mounts_count; i++) {
        const cluster_mount_t *mount = &before->mounts[i];
        if (!dtkv_path_is_below ((const uint8_t *) mount->path, mount->path_bytes, path.data,
                                 path.bytes)) {
            continue;
        }
        if (mount->path_bytes == path.bytes) {
            former = mount->group;
        } else if (mount->parent == former) {
            service_warn (caller,
                          "group %" PRIu32
                          " has left the tree too, but running clients may still write to it; "
                          "to keep its data in the tree, run: dtctl mount -p %s %" PRIu32,
                          mount->group, s_word (&word, dt_bytes (mount->path, mount->path_bytes)),
                          mount->group);
        }
    }
    dt_buffer_deinit (&word);
}
