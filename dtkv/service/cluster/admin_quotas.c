// Without the permission `read`, a listing does not show where a mount point leads. So the group that
// has the mount point is asked for the quotas at its path, and names the mounted group in its refusal.

#include "dtkv/service/cluster/admin_quotas.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/core/tree/dtkv_path.h"

enum {
    PAGE_ITEMS = 1000,
    REFERRALS_MAX = 64, // For one request. An interrupted mount refers in a circle.
};

// A subtree, and the group to ask about it.
typedef struct {
    dt_buffer_t path; // Owned.
    uint32_t group;
} s_place_t;

// The walk ends, because each place has a longer path than the one in which it was found.
typedef struct {
    const admin_quotas_query_t *query;
    admin_quotas_t *found;
    s_place_t *places; // Owned. Those that are still to be visited.
    size_t count;
} s_walk_t;

static dt_bytes_t s_path (const s_place_t *place)
{
    return dt_bytes (place->path.data, place->path.bytes);
}

static dt_call_options_t s_options (const s_walk_t *walk, uint32_t group, uint32_t flags)
{
    dt_call_options_t options = walk->query->options;
    options.group = group ? group : options.group;
    options.flags = flags;
    return options;
}

static void s_fail (const s_walk_t *walk, const s_place_t *place, int code,
                    const dt_result_t *result)
{
    const admin_quotas_query_t *query = walk->query;
    const admin_quotas_failure_t failure = {s_path (place), place->group,
                                            place->path.bytes > query->path.bytes, code, result};
    if (query->on_failure) {
        query->on_failure (query->context, &failure);
    }
}

// Ask for one page, and set the place's group to the one that was asked last.
static int s_ask (const s_walk_t *walk, s_place_t *place, const dt_bytes_t *after,
                  dt_result_t **result_p)
{
    const size_t rows_max = walk->query->rows_max;
    dt_buffer_t body = {0};
    admin_page_ask_quotas (&body, s_path (place),
                           rows_max > 0 && rows_max < PAGE_ITEMS ? rows_max : PAGE_ITEMS, after);
    int code;
    for (int referrals = 0;; referrals++) {
        const dt_call_options_t options = s_options (walk, place->group, 0);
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
static bool s_fetch (const s_walk_t *walk, s_place_t *place)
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

static void s_add_place (s_walk_t *walk, const s_place_t *parent, dt_bytes_t name)
{
    walk->places = dt_realloc (walk->places, (walk->count + 1) * sizeof *walk->places);
    s_place_t *place = &walk->places[walk->count++];
    *place = (s_place_t){.group = parent->group};
    if (parent->path.bytes > 0) {
        dt_buffer_append (&place->path, parent->path.data, parent->path.bytes);
        dt_buffer_append (&place->path, ".", 1);
    }
    dt_buffer_append (&place->path, name.data, name.bytes);
}

// Add a place for each mount point that the group of a place has below it.
static void s_explore (s_walk_t *walk, const s_place_t *place)
{
    if (place->group == 0) { // The client would follow the mount points by itself.
        s_fail (walk, place, DT_UNKNOWN_GROUP, NULL);
        return;
    }
    const dt_call_options_t options =
        s_options (walk, place->group, DT_RECURSIVE | DT_MOUNTS_ONLY | DT_KEYS_ONLY);
    dt_list_t *list = dt_list_open (walk->query->client, s_path (place), 0, &options);
    dt_list_item_t item;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        s_add_place (walk, place, item.name);
    }
    // A quota can be set on a path that does not exist.
    const bool is_no_directory =
        place->path.bytes > 0 && (code == DT_NOT_FOUND || code == DT_PARENT_NOT_DIR);
    if (!dt_list_done (list) && !is_no_directory) {
        s_fail (walk, place, code, dt_list_result (list));
    }
    dt_list_close (&list);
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

static void s_visit (s_walk_t *walk, s_place_t *place)
{
    admin_quotas_t *found = walk->found;
    const bool has_answered = s_fetch (walk, place);
    if (has_answered && !walk->query->skips_mounted) {
        s_explore (walk, place);
    }
    if (has_answered && place->path.bytes > walk->query->path.bytes) {
        found->mounts =
            dt_realloc (found->mounts, (found->mounts_count + 1) * sizeof *found->mounts);
        found->mounts[found->mounts_count++] = (admin_quota_mount_t){place->path, place->group};
    } else {
        dt_buffer_deinit (&place->path);
    }
}

void admin_quotas_collect (admin_quotas_t *self, const admin_quotas_query_t *query)
{
    admin_quotas_deinit (self);
    s_walk_t walk = {.query = query, .found = self};
    s_place_t place = {.group = query->group};
    if (query->path.bytes > 0) {
        dt_buffer_append (&place.path, query->path.data, query->path.bytes);
    }
    s_visit (&walk, &place);
    self->group = place.group;
    while (walk.count > 0) {
        place = walk.places[--walk.count];
        s_visit (&walk, &place);
    }
    free (walk.places);
    s_arrange (self, query->rows_max);
}

void admin_quotas_deinit (admin_quotas_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free ((void *) self->rows[i].quota.path.data);
    }
    for (size_t i = 0; i < self->mounts_count; i++) {
        dt_buffer_deinit (&self->mounts[i].path);
    }
    free (self->mounts);
    free (self->rows);
    *self = (admin_quotas_t){0};
}
