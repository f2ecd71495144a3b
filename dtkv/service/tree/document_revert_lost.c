#include "dtkv/service/tree/document_revert_lost.h"

#include "dtkv/service/tree/document_revert_types.h"

typedef struct {
    document_revert_lost_t *lost;
    service_caller_t *caller;
    size_t bytes; // Of the paths found.
} s_search_t;

static json_t *s_get (const json_t *map, dt_bytes_t path)
{
    return json_object_getn (map, path.data, path.bytes);
}

// The directory above a directory. Both have a final dot.
static dt_bytes_t s_above (dt_bytes_t prefix)
{
    return document_prefix (dt_bytes (prefix.data, prefix.bytes - 1));
}

void document_revert_lost_deinit (document_revert_lost_t *self)
{
    json_decref (self->paths);
    json_decref (self->parents);
    json_decref (self->untyped);
    dt_buffer_deinit (&self->names.names);
    *self = (document_revert_lost_t){0};
}

static int s_add (void *user, const dt_diff_item_t *item)
{
    s_search_t *search = user;
    document_revert_lost_t *self = search->lost;
    if (!item->has_before || !(item->before.flags & DT_VERSION_LOST)) {
        return 0;
    }
    const service_room_t *room = search->caller->room;
    search->bytes += item->path.bytes;
    if (self->names.count >= room->count_max || search->bytes > room->bytes_max) {
        return service_refuse (
            search->caller, SERVICE_TOO_BIG,
            "the keys whose versions are gone exceed %s; revert smaller subtrees one by one",
            room->text);
    }
    const bool is_directory = item->has_after && item->after.flags & DT_NODE_DIRECTORY;
    dt_bytes_t prefix = document_prefix (item->path);
    document_revert_map_set (&self->paths, item->path, json_boolean (!is_directory));
    document_skipped_add (&self->names, item->path);
    if (document_is_types (item->path)) {
        document_revert_map_set (&self->untyped, prefix, json_true ());
    }
    if (!item->has_after && prefix.bytes > 0 && !s_get (self->parents, prefix)) {
        document_revert_map_set (&self->parents, prefix, json_false ());
    }
    for (; item->has_after && prefix.bytes > 0; prefix = s_above (prefix)) {
        document_revert_map_set (&self->parents, prefix, json_true ());
    }
    return 0;
}

int document_revert_lost_find (document_revert_lost_t *self, service_caller_t *caller,
                               dt_bytes_t path, dt_versions_diff_t diff)
{
    diff.reports_lost = true;
    return document_diff_each_kept (caller, path, diff, false, s_add,
                                    &(s_search_t){self, caller, 0});
}

bool document_revert_lost_covers (const document_revert_lost_t *self, dt_bytes_t path)
{
    if (!self->paths) {
        return false;
    }
    bool covers = s_get (self->paths, path) != NULL;
    for (dt_bytes_t at = document_prefix (path); !covers && at.bytes > 0; at = s_above (at)) {
        covers = json_is_true (s_get (self->paths, dt_bytes (at.data, at.bytes - 1)));
    }
    return covers;
}

bool document_revert_lost_is_in (const document_revert_lost_t *self, dt_bytes_t prefix)
{
    return s_get (self->parents, prefix) != NULL;
}

bool document_revert_lost_is_untyped (const document_revert_lost_t *self, dt_bytes_t prefix)
{
    return s_get (self->untyped, prefix) != NULL;
}

bool document_revert_lost_skips (document_revert_lost_t *self, const dt_diff_item_t *item)
{
    if (!self->paths) {
        return false;
    }
    if (document_revert_lost_covers (self, item->path) ||
        (document_is_types (item->path) &&
         document_revert_lost_is_untyped (self, document_prefix (item->path)))) {
        return true;
    }
    dt_buffer_t prefix = {0};
    dt_buffer_append (&prefix, item->path.data, item->path.bytes);
    dt_buffer_append (&prefix, ".", 1);
    const bool stays = json_is_true (s_get (self->parents, dt_bytes (prefix.data, prefix.bytes)));
    dt_buffer_deinit (&prefix);
    if (stays && item->has_before) { // It was a key, which cannot come back.
        document_skipped_add (&self->names, item->path);
    }
    return stays;
}
