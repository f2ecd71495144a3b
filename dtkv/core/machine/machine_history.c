#include "dtkv/core/machine/machine_history.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/dtkv_history_stream.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_hello.h"

enum { DATED_ENTRIES_MAX = 64 }; // How many entries are searched for one that has a time.

struct machine_history {
    const dt_env_t *env;           // Borrowed.
    dtkv_history_writer_t *writer; // Owned, or NULL.
    dtkv_history_loader_t *loader; // Owned, or NULL.
    uint64_t seen_oldest;          // The oldest index at the last status request,
    uint64_t seen_ms; // and the wall time when it was first seen. 0 before any request.
};

machine_history_t *machine_history_new (const dt_env_t *env)
{
    machine_history_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    return self;
}

void machine_history_abandon (machine_history_t *self)
{
    dtkv_history_writer_destroy (&self->writer);
    dtkv_history_loader_destroy (&self->loader);
}

void machine_history_destroy (machine_history_t **self_p)
{
    machine_history_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        machine_history_abandon (self);
        free (self);
    }
}

bool machine_history_save (machine_history_t *self, const dtkv_store_t *store,
                           const raft_history_span_t *begin, size_t bytes_max, dt_buffer_t *out)
{
    if (begin) {
        dtkv_history_writer_destroy (&self->writer);
        self->writer = dtkv_history_writer_new (store, begin->after, begin->last);
    }
    dt_assert (self->writer);
    const bool is_complete = dtkv_history_writer_next (self->writer, bytes_max, out);
    if (is_complete) {
        dtkv_history_writer_destroy (&self->writer);
    }
    return is_complete;
}

int machine_history_load (machine_history_t *self, dtkv_store_t *store, const dt_buffer_t *piece,
                          bool is_first, bool is_last)
{
    if (is_first) {
        dtkv_history_loader_destroy (&self->loader);
        self->loader = dtkv_history_loader_new (store);
    }
    dt_assert (self->loader);
    int rc = dtkv_history_loader_feed (self->loader, piece->data, piece->bytes);
    if (is_last) {
        rc = dtkv_history_loader_finish (self->loader);
        dtkv_history_loader_destroy (&self->loader);
    }
    return rc;
}

// The wall time of an event's entry; 0 if the event does not show it, as for a removal.
static uint64_t s_event_ms (const dtkv_event_t *event)
{
    if (event->after_bytes == 0) {
        return 0;
    }
    enum { MODIFY_INDEX = 1, MODIFY_MS = 5 };
    uint64_t meta[MODIFY_MS + 1];
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, dtkv_event_after (event), event->after_bytes);
    msgpack_cursor_array (&cursor);
    msgpack_cursor_skip (&cursor, 0);
    msgpack_cursor_skip (&cursor, 0);
    msgpack_cursor_array (&cursor);
    for (int i = 0; i <= MODIFY_MS; i++) {
        meta[i] = msgpack_cursor_uint (&cursor);
    }
    return meta[MODIFY_INDEX] == event->index ? meta[MODIFY_MS] : 0;
}

// How far back reads can go. The oldest index was the current state until the next change, and the first
// put after it tells the time of that change or a later one. Reads also go back at least to the moment when
// the index was first seen to be the oldest. The result is therefore never too high.
static uint64_t s_age_ms (machine_history_t *self, const dtkv_history_t *history)
{
    const uint64_t now_ms = (uint64_t) self->env->wall_ms (self->env);
    const uint64_t oldest = dtkv_history_oldest (history);
    if (self->seen_ms == 0 || self->seen_oldest != oldest) {
        self->seen_oldest = oldest;
        self->seen_ms = now_ms;
    }
    uint64_t since_ms = self->seen_ms;
    uint64_t position = dtkv_history_find (history, oldest);
    for (int i = 0; i < DATED_ENTRIES_MAX && position < history->next; i++) {
        const dtkv_event_t *event = dtkv_history_at (history, position);
        const uint64_t event_ms = s_event_ms (event);
        if (event_ms > 0) {
            since_ms = event_ms < since_ms ? event_ms : since_ms;
            break;
        }
        position = dtkv_history_find (history, event->index);
    }
    return now_ms > since_ms ? now_ms - since_ms : 0;
}

uint32_t machine_history_status (machine_history_t *self, const dtkv_store_t *store,
                                 dt_buffer_t *map)
{
    protocol_status_add_uint (map, "history_age_ms", s_age_ms (self, dtkv_store_history (store)));
    protocol_status_add_bool (map, "history_full", dtkv_store_history_is_full (store));
    protocol_status_add_bool (map, "history_saved", dtkv_store_saves_history (store));
    return 3;
}
