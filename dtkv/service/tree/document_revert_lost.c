// document_revert_lost - the keys that a revert leaves as they are, because their versions are gone.

#include "dtkv/service/tree/document_revert_parts.h"

// The prefix above a prefix.
static dt_bytes_t s_above (dt_bytes_t prefix)
{
    return document_prefix (document_directory (prefix));
}

int document_revert_note_lost (void *user, const dt_diff_item_t *item)
{
    document_revert_t *self = user;
    if (!item->has_before || !(item->before.flags & DT_VERSION_LOST) ||
        (self->options.is_undo && !document_revert_undo_concerns (self, item))) {
        return 0;
    }
    const service_room_t *room = self->caller->room;
    self->lost_bytes += item->path.bytes;
    if (self->lost.count >= room->count_max || self->lost_bytes > room->bytes_max) {
        return service_refuse (
            self->caller, SERVICE_TOO_BIG,
            "the keys whose versions are gone exceed %s; revert smaller subtrees one by one",
            room->text);
    }
    const bool is_directory = item->has_after && item->after.flags & DT_NODE_DIRECTORY;
    dt_bytes_t prefix = document_prefix (item->path);
    document_map_set (&self->lost_paths, item->path, json_boolean (!is_directory));
    document_skipped_add (&self->lost, item->path);
    if (document_is_types (item->path)) {
        document_map_set (&self->untyped, prefix, json_true ());
    }
    if (!item->has_after && prefix.bytes > 0 && !document_map_get (self->lost_parents, prefix)) {
        document_map_set (&self->lost_parents, prefix, json_false ());
    }
    for (; item->has_after && prefix.bytes > 0; prefix = s_above (prefix)) {
        document_map_set (&self->lost_parents, prefix, json_true ());
    }
    return 0;
}

int document_revert_check_lost (const document_revert_t *self)
{
    if (self->lost.count == 0 || self->options.skips_lost) {
        return 0;
    }
    dt_buffer_t names = {};
    document_skipped_print (&self->lost, &names);
    const int rc = service_refuse (
        self->caller, DT_REASON_VERSION_LOST,
        "the earlier state of %.*s is no longer kept, or was erased; to leave such keys as they "
        "are, use dtctl revert --skip-lost (HTTP: skip_lost)",
        (int) names.bytes, (const char *) names.data);
    dt_buffer_deinit (&names);
    return rc;
}

bool document_revert_is_lost (const document_revert_t *self, dt_bytes_t path)
{
    bool is_lost = document_map_get (self->lost_paths, path) != NULL;
    for (dt_bytes_t at = document_prefix (path); !is_lost && at.bytes > 0; at = s_above (at)) {
        is_lost = json_is_true (document_map_get (self->lost_paths, document_directory (at)));
    }
    return is_lost;
}

bool document_revert_skips_lost (document_revert_t *self, const dt_diff_item_t *item)
{
    if (!self->lost_paths) {
        return false;
    }
    if (document_revert_is_lost (self, item->path) ||
        (document_is_types (item->path) &&
         document_map_get (self->untyped, document_prefix (item->path)))) {
        return true;
    }
    dt_buffer_t prefix = {0};
    dt_buffer_append (&prefix, item->path.data, item->path.bytes);
    dt_buffer_append (&prefix, ".", 1);
    const bool stays =
        json_is_true (document_map_get (self->lost_parents, dt_bytes (prefix.data, prefix.bytes)));
    dt_buffer_deinit (&prefix);
    if (stays && item->has_before) { // It was a key, which cannot come back.
        document_skipped_add (&self->lost, item->path);
    }
    return stays;
}
