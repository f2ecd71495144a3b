// Warns of the markers of `once`. They are temporary keys, so a restore neither removes them nor lowers
// their numbers, and they go on saying that a write has happened.

#include "dtkv/client/calls/client_list.h"
#include "dtkv/service/backup/restore_internal.h"
#include "dtkv/service/txn_marker.h"

void restore_markers_see (restore_t *self, dt_bytes_t directory, const dt_list_item_t *item)
{
    if (self->marker.bytes == 0 && item->node.flags & DT_NODE_TEMPORARY &&
        txn_marker_is_value (item->node.value)) {
        restore_join (&self->marker, directory, item->name);
    }
}

// The manual keeps markers in directories that are named `once`.
static void s_look_in (restore_t *self, dt_bytes_t parent)
{
    enum { SAMPLE = 16 };
    dt_buffer_t path = {0};
    restore_join (&path, parent, dt_text ("once"));
    const dt_call_options_t options = self->caller->options (self->caller, DT_RECURSIVE);
    dt_list_t *list =
        client_list_open (self->caller->client, restore_bytes (&path), SAMPLE, &options);
    dt_list_item_t item;
    for (int i = 0; i < SAMPLE && dt_list_next (list, &item) == DT_SUCCESS; i++) {
        restore_markers_see (self, restore_bytes (&path), &item);
    }
    dt_list_close (&list);
    dt_buffer_deinit (&path);
}

void restore_markers_tell (restore_t *self)
{
    if (self->created + self->set + self->removed + self->replaced == 0) {
        return;
    }
    for (size_t end = 0; end < self->to.bytes && self->marker.bytes == 0; end++) {
        if (end == 0 || ((const char *) self->to.data)[end] == '.') {
            s_look_in (self, dt_bytes (self->to.data, end));
        }
    }
    if (self->marker.bytes > 0) {
        service_note_at (
            self->caller, restore_bytes (&self->marker),
            "and other markers of `once` stay as they are. If a program repeats a write "
            "that this restore undoes, it is told that the write has happened. To make "
            "that write again, give it a new marker or sequence number");
    }
}
