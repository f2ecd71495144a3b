// Without the permission `read`, a listing does not show where a mount point leads. So the group that
// has the mount point is asked for the quotas at its path, and names the mounted group in its refusal.

#include "dtkv/service/cluster/admin_quotas.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/service/service_retry.h"
#include "raft/session/dtkv_path.h"

enum {
    PAGE_ITEMS = 1000,
    REFERRALS_MAX = 64, // For one request. An interrupted mount refers in a circle.
    // How long to wait for the usage of mounted groups, which is exchanged four times a second.
    MOUNTED_WAIT_MS = 600,
    MOUNTED_POLL_MS = 50,
};

// A subtree, and the group to ask about it.
typedef struct {
    dt_bytes_t path;
    uint32_t group;
} s_place_t;

typedef struct {
    const admin_quotas_query_t *query;
    admin_quotas_t *found;
    int rc; // Of the first failure.
} s_walk_t;

static dt_call_options_t s_options (const admin_quotas_query_t *query, uint32_t group,
                                    uint32_t flags)
{
    dt_call_options_t options = query->options;
    options.group = group ? group : options.group;
    options.flags = flags;
    return options;
}

static void s_fail (s_walk_t *walk, const s_place_t *place, int code, const dt_result_t *result)
{
    const admin_quotas_query_t *query = walk->query;
    const admin_quotas_failure_t failure = {place->path, place->group,
                                            place->path.bytes > query->path.bytes, code, result};
    const int rc = query->on_failure ? query->on_failure (query->context, &failure) : 0;
    walk->rc = walk->rc ? walk->rc : rc;
}

// Ask for one page, and set the place's group to the one that was asked last.
static int s_ask (const s_walk_t *walk, s_place_t *place, const dt_bytes_t *after,
                  dt_result_t **result_p)
{
    const size_t rows_max = walk->query->rows_max;
    dt_buffer_t body = {0};
    admin_page_ask_quotas (&body, place->path,
                           rows_max > 0 && rows_max < PAGE_ITEMS ? rows_max : PAGE_ITEMS, after);
    int code;
    for (int referrals = 0;; referrals++) {
        const dt_call_options_t options = s_options (walk->query, place->group, 0);
        code = dt_client_admin (walk->query->client, DT_ADMIN_QUOTA_LIST,
                                dt_bytes (body.data, body.bytes), &options, result_p);
        dt_bytes_t mount;
        if (code != DT_MOVED || !*result_p || referrals == REFERRALS_MAX ||
            !dt_result_moved (*result_p, &mount, &place->group)) {
            break;
        }
        dt_result_free (result_p);
    }
    dt_buffer_deinit (&body);
    if (code == DT_SUCCESS && (*result_p)->group != 0) {
        place->group = (*result_p)->group;
    }
    return code;
}

static void s_keep (admin_quotas_t *self, const admin_quota_t *quota, uint32_t group)
{
    if ((self->count & (self->count - 1)) == 0) {
        self->rows = dt_realloc (self->rows, (2 * self->count + 1) * sizeof *self->rows);
    }
    admin_quota_row_t *row = &self->rows[self->count++];
    *row = (admin_quota_row_t){*quota, group};
    row->quota.path.data = dt_memdup (quota->path.data, quota->path.bytes);
}

// Collect the quotas that one group has in a place. Returns false if that has failed.
static bool s_fetch (s_walk_t *walk, s_place_t *place)
{
    admin_quotas_t *found = walk->found;
    const size_t before = found->count, rows_max = walk->query->rows_max;
    admin_page_t page = {.more = true};
    int code = DT_SUCCESS;
    while (code == DT_SUCCESS && page.more && (!rows_max || found->count - before < rows_max)) {
        const dt_bytes_t *after =
            found->count > before ? &found->rows[found->count - 1].quota.path : walk->query->after;
        dt_result_t *result = NULL;
        code = s_ask (walk, place, after, &result);
        if (code == DT_SUCCESS) {
            admin_page_open (&page, result);
            for (admin_quota_t quota; admin_page_next_quota (&page, &quota);) {
                s_keep (found, &quota, place->group);
            }
            code = admin_page_close (&page) ? DT_SUCCESS : DT_MALFORMED;
        }
        if (code != DT_SUCCESS) {
            s_fail (walk, place, code, result);
        }
        dt_result_free (&result);
    }
    found->has_more = found->has_more || (code == DT_SUCCESS && page.more);
    return code == DT_SUCCESS;
}

// Without the id of a place's group, the client would follow the mount points by itself.
static bool s_may_explore (s_walk_t *walk, const s_place_t *place)
{
    if (place->group == 0) {
        s_fail (walk, place, DT_UNKNOWN_GROUP, NULL);
    }
    return place->group != 0;
}

// Collect the quotas of the groups that are mounted below a place.
static void s_explore (s_walk_t *walk, const s_place_t *top)
{
    client_walk_t mounts = client_walk (walk->query->client, top->path,
                                        s_options (walk->query, top->group, DT_KEYS_ONLY), 0);
    mounts.filter = walk->query->filter;
    mounts.user = walk->query->context;
    while (client_walk_next (&mounts) || mounts.code) {
        s_place_t place = {mounts.path, mounts.options.group};
        if (mounts.code != DT_SUCCESS) {
            s_fail (walk, &place, mounts.code, mounts.result);
        } else if (s_fetch (walk, &place) && s_may_explore (walk, &place)) {
            client_walk_enter (&mounts, place.group);
        }
    }
    (void) client_walk_end (&mounts);
}

static int s_compare_paths (const admin_quota_row_t *one, const admin_quota_row_t *other)
{
    return dtkv_path_compare (one->quota.path.data, one->quota.path.bytes, other->quota.path.data,
                              other->quota.path.bytes);
}

static int s_compare (const void *a, const void *b)
{
    const admin_quota_row_t *one = a;
    const admin_quota_row_t *other = b;
    const int order = s_compare_paths (one, other);
    return order ? order : (one->group > other->group) - (one->group < other->group);
}

// Sort the rows, and cut them off at the limit. A row is there twice if its subtree was unmounted
// during the walk.
static void s_arrange (admin_quotas_t *self, size_t rows_max)
{
    if (self->count > 1) {
        qsort (self->rows, self->count, sizeof *self->rows, s_compare);
    }
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++) {
        const admin_quota_row_t *row = &self->rows[i];
        const admin_quota_row_t *last = kept > 0 ? &self->rows[kept - 1] : NULL;
        const bool is_beyond =
            last && rows_max > 0 && kept >= rows_max && s_compare_paths (last, row) != 0;
        self->has_more = self->has_more || is_beyond;
        if (is_beyond || (last && s_compare (last, row) == 0)) {
            free ((void *) row->quota.path.data);
        } else {
            self->rows[kept++] = *row;
        }
    }
    self->count = kept;
}

int admin_quotas_collect (admin_quotas_t *self, const admin_quotas_query_t *query)
{
    admin_quotas_deinit (self);
    s_walk_t walk = {.query = query, .found = self};
    s_place_t place = {query->path, query->group};
    if (s_fetch (&walk, &place) && !query->skips_mounted && s_may_explore (&walk, &place)) {
        s_explore (&walk, &place);
    }
    self->group = place.group;
    s_arrange (self, query->rows_max);
    return walk.rc;
}

void admin_quotas_deinit (admin_quotas_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free ((void *) self->rows[i].quota.path.data);
    }
    free (self->rows);
    *self = (admin_quotas_t){0};
}

// The quota on the path itself, or NULL.
static const admin_quota_row_t *s_own_row (const admin_quotas_t *found, dt_bytes_t path)
{
    return found->count > 0 && found->rows[0].quota.path.bytes == path.bytes ? found->rows : NULL;
}

// A quota above the path limits the path too. One that the principal may not list is passed over.
static void s_note_quotas_above (service_caller_t *caller, dt_bytes_t path)
{
    admin_quotas_t found = {0};
    admin_quotas_query_t query = {.client = caller->client,
                                  .options = caller->options (caller, 0),
                                  .rows_max = 1,
                                  .skips_mounted = true};
    for (size_t bytes = 0; bytes < path.bytes; bytes++) {
        if (bytes > 0 && ((const char *) path.data)[bytes] != '.') {
            continue;
        }
        query.path = dt_bytes (path.data, bytes);
        query.group = admin_mounts_group_of (query.client, query.path, &query.options);
        (void) admin_quotas_collect (&found, &query);
        const char *state =
            s_own_row (&found, query.path) ? admin_quota_state (&found.rows->quota) : "ok";
        if (strcmp (state, "ok") != 0) {
            service_remark (caller,
                            "note: the quota on %.*s, which is above this path, is %s; "
                            "dtctl quota show prints its usage",
                            bytes ? (int) bytes : 1, bytes ? (const char *) path.data : ".",
                            strcmp (state, "full") == 0 ? "full" : "almost full");
        }
    }
    admin_quotas_deinit (&found);
}

int admin_quotas_show (admin_quotas_t *self, service_caller_t *caller,
                       const admin_quotas_query_t *query)
{
    const int rc = admin_quotas_collect (self, query);
    if (rc == 0) {
        s_note_quotas_above (caller, query->path);
    }
    return rc;
}

// Store the quota on a path in a group, or remove it if `limits` is NULL. Only that needs `name`.
static int s_write (service_caller_t *caller, dt_bytes_t path, uint32_t group,
                    const protocol_quota_t *limits, const char *name)
{
    dt_call_options_t options = caller->write_options (caller);
    options.group = group ? group : options.group;
    dt_buffer_t node = {0}, value = {0};
    dt_buffer_printf (&node, PROTOCOL_QUOTA_PATH ".");
    protocol_quota_name_write (path.data, path.bytes, &node);
    const dt_bytes_t key = dt_bytes (node.data, node.bytes);
    dt_result_t *result;
    int code;
    if (limits) {
        options.flags = DT_PARENTS;
        protocol_quota_write (limits, &value);
        code = dt_client_put (caller->client, key, dt_bytes (value.data, value.bytes), &options,
                              &result);
    } else {
        code = dt_client_remove (caller->client, key, &options, &result);
    }
    int rc = 0;
    if (code == DT_NOT_FOUND && !limits) {
        rc = service_complain (caller, code, "quota rm: no quota is set on %s", name);
    } else if (!dt_code_is_success (code)) {
        rc = service_fail_as (caller, limits ? "quota set" : "quota rm", path, code, result);
    }
    dt_result_free (&result);
    dt_buffer_deinit (&node);
    dt_buffer_deinit (&value);
    return rc;
}

int admin_quotas_remove (service_caller_t *caller, dt_bytes_t path, const char *name)
{
    const dt_call_options_t options = caller->options (caller, 0);
    return s_write (caller, path, admin_mounts_group_of (caller->client, path, &options), NULL,
                    name);
}

static bool s_has_mount_below (const admin_quotas_query_t *query)
{
    dt_call_options_t options = s_options (query, query->group, 0);
    options.read_mode = DT_READ_STALE;
    client_walk_t walk = client_walk (query->client, query->path, options, CLIENT_WALK_DEPARTED);
    const bool has_mount = client_walk_next (&walk);
    (void) client_walk_end (&walk);
    return has_mount;
}

// A group learns the usage of its mounted groups only once it has a quota above them. It does not say
// when the figures have arrived, so a change of the usage is taken for that.
static int s_await_mounted (admin_quotas_t *self, service_caller_t *caller,
                            const admin_quotas_query_t *query)
{
    const uint64_t keys = self->rows[0].quota.keys;
    const service_retry_t retry = service_retry (MOUNTED_WAIT_MS, MOUNTED_POLL_MS, NULL);
    int rc = 0;
    while (rc == 0 && s_own_row (self, query->path) && self->rows[0].quota.keys == keys &&
           service_retry_wait (&retry)) {
        rc = admin_quotas_collect (self, query);
    }
    service_remark (caller, "note: other groups are mounted below this path, and it can take a few "
                            "seconds until all of their usage is counted; see dtctl quota show");
    return rc;
}

int admin_quotas_set (admin_quotas_t *self, service_caller_t *caller, admin_quotas_query_t query,
                      const protocol_quota_t *limits)
{
    query.rows_max = 1;
    query.skips_mounted = true;
    int rc = admin_quotas_collect (self, &query);
    const bool is_new = !s_own_row (self, query.path);
    query.group = self->group;
    rc = rc ? rc : s_write (caller, query.path, query.group, limits, NULL);
    rc = rc ? rc : admin_quotas_collect (self, &query);
    const bool spans = rc == 0 && s_own_row (self, query.path) && s_has_mount_below (&query);
    rc = spans && is_new ? s_await_mounted (self, caller, &query) : rc;
    if (rc != 0) {
        admin_quotas_deinit (self);
    }
    return rc;
}
