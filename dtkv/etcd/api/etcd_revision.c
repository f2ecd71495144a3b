#include "dtkv/etcd/api/etcd_revision.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_message.h"

static void s_add_event (etcd_revision_t *self, int64_t revision, const dt_watch_change_t *change,
                         dt_bytes_t key)
{
    Mvccpb__Event *event = &self->storage[self->count];
    Mvccpb__KeyValue *values = &self->values[2 * self->count];
    mvccpb__event__init (event);
    event->kv = &values[0];
    if (change->removed) {
        event->type = MVCCPB__EVENT__EVENT_TYPE__DELETE;
        mvccpb__key_value__init (&values[0]);
        values[0].key = etcd_binary (key);
        values[0].mod_revision = revision;
    } else {
        etcd_store_key_value (&values[0], key, &change->node);
    }
    if (change->has_previous) {
        etcd_store_key_value (&values[1], key, &change->previous);
        event->prev_kv = &values[1];
    }
    self->events[self->count++] = event;
}

// A directory is not a key of etcd.
static bool s_is_key (const dt_watch_change_t *change)
{
    return (!change->has_node || change->node.has_value) &&
           (!change->has_previous || change->previous.has_value);
}

static size_t s_path_bytes (dt_iterator_t changes)
{
    size_t bytes = 0;
    for (dt_watch_change_t change; dt_watch_change_next (&changes, &change);) {
        bytes += change.path.bytes;
    }
    return bytes;
}

void etcd_revision_init (etcd_revision_t *self, etcd_store_t *store, const dt_watch_event_t *event)
{
    dt_iterator_t changes = event->changes;
    size_t bytes = (size_t) (changes.end - changes.place);
    *self = (etcd_revision_t){0};
    self->changes = dt_malloc (bytes);
    if (bytes) {
        memcpy (self->changes, changes.place, bytes);
    }
    changes.place = self->changes;
    changes.end = self->changes + bytes;
    self->events = dt_malloc (event->count * sizeof (Mvccpb__Event *));
    self->storage = dt_malloc (event->count * sizeof *self->storage);
    self->values = dt_malloc (event->count * (2 * sizeof *self->values));
    // A key is not longer than its path, so the buffer never moves.
    dt_buffer_reserve (&self->keys, s_path_bytes (changes));
    self->bytes = bytes + self->keys.capacity +
                  event->count *
                      (sizeof (Mvccpb__Event *) + sizeof *self->storage + 2 * sizeof *self->values);
    for (dt_watch_change_t change; dt_watch_change_next (&changes, &change);) {
        size_t start = self->keys.bytes;
        if (s_is_key (&change) && etcd_store_key (store, change.path, &self->keys)) {
            s_add_event (self, (int64_t) event->index, &change,
                         dt_bytes (self->keys.data + start, self->keys.bytes - start));
        }
    }
}

void etcd_revision_deinit (etcd_revision_t *self)
{
    free (self->changes);
    free (self->events);
    free (self->storage);
    free (self->values);
    dt_buffer_deinit (&self->keys);
    *self = (etcd_revision_t){0};
}
