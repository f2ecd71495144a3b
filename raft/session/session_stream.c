// The snapshot of a session_state_t. Its format is at the top of dtkv_record.c.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "raft/session/session_load.h"
#include "raft/session/session_state_private.h"

enum { OFFSET_BYTES_MAX = 64 };

// It has the form of the store's record of moves (dtkv_migration.c), in which all else is empty.
void session_stream_write_offset (const session_state_t *state, dt_buffer_t *out)
{
    static const char fields[] = "onnfnnnnnnnnnrnfbbbb"; // Offset, number, flag, revivals, bytes.
    if (state->index_offset == 0) {
        return;
    }
    msgpack_write_array (out, (uint32_t) strlen (fields));
    for (const char *field = fields; *field; field++) {
        if (*field == 'f') {
            msgpack_write_bool (out, false);
        } else if (*field == 'b') {
            msgpack_write_bin (out, "", 0);
        } else {
            msgpack_write_uint (out, *field == 'o'   ? state->index_offset
                                     : *field == 'r' ? state->revivals << DTKV_REVIVALS_SHIFT
                                                     : 0);
        }
    }
}

// The caller checks the other fields, by writing them again.
static void s_read_offset (session_state_t *state, msgpack_slice_t bytes)
{
    enum { BETWEEN = 12 };
    msgpack_cursor_t cursor = dtkv_cursor_of (bytes.data, bytes.bytes);
    (void) msgpack_cursor_array (&cursor);
    state->index_offset = msgpack_cursor_uint (&cursor);
    for (int i = 0; i < BETWEEN; i++) {
        msgpack_cursor_skip (&cursor, 1);
    }
    state->revivals = msgpack_cursor_uint (&cursor) >> DTKV_REVIVALS_SHIFT;
}

// Append the header and the index offset.
static void s_write_head (const session_state_t *state, dt_buffer_t *out)
{
    dt_buffer_t offset = {0};
    session_stream_write_offset (state, &offset);
    const dtkv_header_t header = {
        .guarded = dtkv_sessions_are_guarded (&state->sessions, &state->access),
        .agreed = state->agreed,
        .attached = state->sessions.client_chosen > 0,
        .forgotten = state->revived_index,
        .applied_index = state->index,
        .cluster_time_ms = state->cluster_time_ms,
        .nodes = dt_ranked_count (&state->rules.rows) - 1,
        .sessions = state->sessions.count,
        .required = state->agreed.sessions_max > 0 ? DTKV_SNAPSHOT_LEVEL_13 : 0,
        .migration_bytes = offset.bytes,
    };
    dtkv_record_write_header (&header, out);
    dt_buffer_append (out, offset.data, offset.bytes);
    dt_buffer_deinit (&offset);
}

// --- writing -------------------------------------------------------------------------------------

struct session_saving {
    dtkv_sessions_t *sessions; // Borrowed. They keep their own images.
    dt_buffer_t head;          // All that comes before them, until it has been handed out.
    uint64_t digest;
};

session_saving_t *session_saving_new (session_state_t *state)
{
    if (state->sessions.snapshot) {
        return NULL;
    }
    session_saving_t *self = dt_zalloc (1, sizeof *self);
    self->sessions = &state->sessions;
    self->digest = session_state_digest (state);
    s_write_head (state, &self->head);
    session_rules_save (&state->rules, &self->head);
    dtkv_sessions_snapshot_begin (self->sessions, state->index);
    return self;
}

bool session_saving_next (session_saving_t *self, size_t bytes_max, dt_buffer_t *out)
{
    const size_t start = out->bytes;
    dt_buffer_append (out, self->head.data, self->head.bytes);
    dt_buffer_deinit (&self->head);
    while (out->bytes == start || out->bytes - start < bytes_max) {
        if (!dtkv_sessions_snapshot_next (self->sessions, out)) {
            dtkv_record_write_end (self->digest, out);
            return true;
        }
    }
    return false;
}

void session_saving_destroy (session_saving_t **self_p)
{
    session_saving_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dtkv_sessions_snapshot_end (self->sessions);
        dt_buffer_deinit (&self->head);
        free (self);
    }
}

// --- reading -------------------------------------------------------------------------------------

struct session_loading {
    session_state_t *state; // Owned until it is handed over.
    dtkv_header_t header;
    dt_buffer_t head;    // The header and the index offset, as they have come.
    dt_buffer_t pending; // The bytes of a record that is not complete.
    session_load_t load;
    bool is_complete;
    int rc; // The first error.
};

session_loading_t *session_loading_new (const session_options_t *options)
{
    session_loading_t *self = dt_zalloc (1, sizeof *self);
    self->state =
        session_state_new (options ? options : &(session_options_t){.limits = DTKV_LIMITS_DEFAULT});
    self->load = (session_load_t){&self->state->sessions, &self->header, .is_checking = !options};
    return self;
}

void session_loading_destroy (session_loading_t **self_p)
{
    session_loading_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        session_state_destroy (&self->state);
        dt_buffer_deinit (&self->head);
        dt_buffer_deinit (&self->pending);
        free (self);
    }
}

// This and the next three return as session_load_take does.
static int64_t s_take_head (session_loading_t *self, const uint8_t *data, size_t bytes)
{
    const dtkv_header_t *header = &self->header;
    const int taken =
        bytes < DTKV_HEADER_BYTES ? 0 : dtkv_record_read_header (data, bytes, &self->header);
    if (taken <= 0) {
        return taken;
    }
    if (header->migration_bytes > OFFSET_BYTES_MAX || header->forgotten > header->applied_index) {
        return DT_ERR_CORRUPT;
    }
    const size_t whole = (size_t) taken + header->migration_bytes;
    if (bytes < whole) {
        return 0;
    }
    session_state_t *state = self->state;
    s_read_offset (state, (msgpack_slice_t){data + taken, header->migration_bytes});
    state->index = header->applied_index;
    state->revived_index = header->forgotten;
    state->cluster_time_ms = header->cluster_time_ms;
    state->agreed = header->agreed;
    session_state_tell_sessions_max (state, header->agreed.sessions_max);
    dt_buffer_append (&self->head, data, whole);
    return state->index_offset <= state->index ? (int64_t) whole : DT_ERR_CORRUPT;
}

static int64_t s_take_row (session_loading_t *self, const uint8_t *data, size_t bytes)
{
    if (bytes < DTKV_NODE_BYTES) {
        return 0;
    }
    dtkv_node_record_t record;
    dtkv_record_read_node (data, &record);
    if (self->load.count > 0 || record.value_bytes > DTKV_VALUE_BYTES_CEILING) {
        return DT_ERR_CORRUPT;
    }
    const size_t whole = DTKV_NODE_BYTES + (size_t) record.name_bytes + record.value_bytes;
    if (bytes < whole) {
        return 0;
    }
    return session_rules_load (&self->state->rules, &record, data + DTKV_NODE_BYTES)
               ? (int64_t) whole
               : DT_ERR_CORRUPT;
}

// The header must be the one that this state would write, which also rules out all that only a store has.
static int64_t s_take_end (session_loading_t *self, const uint8_t *data, size_t bytes)
{
    if (bytes < DTKV_END_BYTES) {
        return 0;
    }
    session_state_t *state = self->state;
    session_rules_publish (&state->rules, &state->access);
    dt_buffer_t head = {0};
    s_write_head (state, &head);
    uint64_t digest;
    self->is_complete =
        dtkv_record_read_end (data, &digest) == 0 && digest == session_state_digest (state) &&
        dtkv_slice_compare (dtkv_slice_of (&head), dtkv_slice_of (&self->head)) == 0;
    dt_buffer_deinit (&head);
    return self->is_complete ? DTKV_END_BYTES : DT_ERR_CORRUPT;
}

static int64_t s_take (session_loading_t *self, const uint8_t *data, size_t bytes)
{
    const bool has_root = self->state->rules.changes > 0;
    if (self->is_complete) {
        return DT_ERR_CORRUPT;
    }
    if (self->head.bytes == 0) {
        return s_take_head (self, data, bytes);
    }
    if (self->load.replies_left > 0 || (has_root && *data == DTKV_RECORD_SESSION)) {
        return session_load_take (&self->load, data, bytes);
    }
    return *data == DTKV_RECORD_NODE              ? s_take_row (self, data, bytes)
           : has_root && *data == DTKV_RECORD_END ? s_take_end (self, data, bytes)
                                                  : DT_ERR_CORRUPT;
}

int session_loading_feed (session_loading_t *self, const void *data, size_t bytes)
{
    dt_buffer_t *pending = &self->pending;
    dt_buffer_append (pending, data, self->rc ? 0 : bytes);
    size_t at = 0;
    for (int64_t taken = 1; self->rc == 0 && taken > 0 && at < pending->bytes;) {
        taken = s_take (self, pending->data + at, pending->bytes - at);
        self->rc = taken < 0 ? (int) taken : 0;
        at += taken > 0 ? (size_t) taken : 0;
    }
    if (at > 0) {
        pending->bytes -= at;
        memmove (pending->data, pending->data + at, pending->bytes);
    }
    return self->rc;
}

int session_loading_finish (session_loading_t *self, session_state_t **state_p)
{
    if (self->rc || !self->is_complete) {
        return self->rc ? self->rc : DT_ERR_CORRUPT;
    }
    if (state_p) {
        dt_assert (!self->load.is_checking);
        const session_witness_t *witness = &self->state->options.witness;
        if (witness->loaded) {
            witness->loaded (witness, session_state_log_index (self->state));
        }
        *state_p = self->state;
        self->state = NULL;
    }
    return 0;
}
