// A snapshot is a run of frames: a word (kind in the highest byte, length below) and its bytes. The
// kinds, in this order:
//
//     NAME      one              the machine's name
//     SESSIONS  one or more      the stream of the sessions (session_state.h)
//     MACHINE   any number       the machine's stream
//     END       one, no bytes
//
// A stream is cut into frames of FRAME_BYTES, the last one shorter, whatever pieces it is asked for
// in: equal states give equal bytes.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/session/machine/session_machine_private.h"
#include "storage/storage_bytes.h"

typedef enum {
    FRAME_NAME = 1,
    FRAME_SESSIONS,
    FRAME_MACHINE,
    FRAME_END,
} s_frame_t;

enum {
    WORD_BYTES = 8,
    KIND_SHIFT = 56,
    FRAME_BYTES = 64 * 1024,
};

typedef struct {
    session_machine_t *machine;
    session_saving_t *sessions;    // owned; NULL once they are written
    bool has_begun;               // The inner machine's snapshot_end is due.
    dt_machine_snapshot_t *inner; // owned
    s_frame_t kind;               // to be written next
    dt_buffer_t held;             // of its stream: read, and not written yet
} s_snapshot_t;

dt_machine_snapshot_t *session_machine_snapshot_begin (dt_machine_t *machine)
{
    session_machine_t *self = (session_machine_t *) machine;
    s_snapshot_t *snapshot = dt_zalloc (1, sizeof *snapshot);
    snapshot->machine = self;
    snapshot->kind = FRAME_NAME;
    if (self->disk && session_machine_disk_ops.commit (machine) != 0) {
        dt_machine_fail ("its commit has failed");
        return (dt_machine_snapshot_t *) snapshot;
    }
    snapshot->has_begun = true;
    snapshot->sessions = session_saving_new (self->sessions);
    snapshot->inner = self->inner->ops->snapshot_begin (self->inner);
    dt_assert (snapshot->sessions);
    return (dt_machine_snapshot_t *) snapshot;
}

static void s_write_frame (dt_buffer_t *out, s_frame_t kind, const void *data, size_t bytes)
{
    bytes_put_u64 (dt_buffer_reserve (out, WORD_BYTES), (uint64_t) kind << KIND_SHIFT | bytes);
    out->bytes += WORD_BYTES;
    dt_buffer_append (out, data, bytes);
}

// Read about bytes_max of the stream of this kind into `held`. True: that was its end.
static bool s_read (s_snapshot_t *snapshot, size_t bytes_max)
{
    bool end = true;
    const char *name = snapshot->machine->name;
    if (snapshot->kind == FRAME_NAME) {
        dt_buffer_append (&snapshot->held, name, strlen (name));
    } else if (snapshot->kind == FRAME_SESSIONS) {
        end = session_saving_next (snapshot->sessions, bytes_max, &snapshot->held);
        if (end) {
            session_saving_destroy (&snapshot->sessions); // Commits read them too.
        }
    } else if (snapshot->machine->disk && snapshot->machine->is_unusable) {
        dt_machine_fail ("it has stopped");
    } else {
        snapshot->machine->inner->ops->snapshot_next (snapshot->inner, bytes_max, &snapshot->held,
                                                      &end);
    }
    return end;
}

void session_machine_snapshot_next (dt_machine_snapshot_t *base, size_t bytes_max, dt_buffer_t *out,
                                    bool *done)
{
    s_snapshot_t *snapshot = (s_snapshot_t *) base;
    dt_buffer_t *held = &snapshot->held;
    bool end = false;
    while (!end && held->bytes < FRAME_BYTES) {
        const size_t before = held->bytes;
        end = s_read (snapshot, bytes_max);
        const char *why = dt_machine_failure ();
        if (why) {
            dt_machine_fail (why); // The caller asks for it.
            return;
        }
        if (!end && held->bytes == before) {
            *done = false;
            return;
        }
    }
    size_t at = 0;
    for (; held->bytes - at >= FRAME_BYTES; at += FRAME_BYTES) {
        s_write_frame (out, snapshot->kind, held->data + at, FRAME_BYTES);
    }
    if (end && held->bytes > at) {
        s_write_frame (out, snapshot->kind, held->data + at, held->bytes - at);
        at = held->bytes;
    }
    memmove (held->data, held->data + at, held->bytes - at);
    held->bytes -= at;
    snapshot->kind += end;
    *done = snapshot->kind == FRAME_END;
    if (*done) {
        s_write_frame (out, FRAME_END, NULL, 0);
    }
}

void session_machine_snapshot_end (dt_machine_snapshot_t **snapshot_p)
{
    s_snapshot_t *snapshot = (s_snapshot_t *) *snapshot_p;
    *snapshot_p = NULL;
    session_saving_destroy (&snapshot->sessions);
    if (snapshot->has_begun) {
        snapshot->machine->inner->ops->snapshot_end (&snapshot->inner);
    }
    dt_buffer_deinit (&snapshot->held);
    free (snapshot);
}

// --- restore -------------------------------------------------------------------------------------

void session_restore_deinit (session_restore_t *self)
{
    session_loading_destroy (&self->sessions);
    dt_buffer_deinit (&self->head);
}

int session_machine_restore_begin (dt_machine_t *machine)
{
    session_machine_t *self = (session_machine_t *) machine;
    session_restore_t *restore = &self->restore;
    session_loading_destroy (&restore->sessions);
    dt_buffer_clear (&restore->head);
    restore->sessions = session_loading_new (&self->options);
    restore->kind = 0;
    restore->left = 0;
    const int rc = self->disk ? session_disk_clear (self) : 0;
    self->is_unusable = self->disk != NULL;
    return rc ? rc : self->inner->ops->restore_begin (self->inner);
}

// Gather `wanted` bytes in head; false: not all of them are there yet.
static bool s_gather (session_restore_t *restore, size_t wanted, const uint8_t **data,
                      size_t *bytes)
{
    size_t missing = wanted - restore->head.bytes;
    size_t taken = missing < *bytes ? missing : *bytes;
    dt_buffer_append (&restore->head, *data, taken);
    *data += taken;
    *bytes -= taken;
    return taken == missing;
}

static bool s_may_follow (s_frame_t before, s_frame_t kind)
{
    switch (kind) {
    case FRAME_NAME:
        return before == 0;
    case FRAME_SESSIONS:
        return before == FRAME_NAME || before == FRAME_SESSIONS;
    case FRAME_MACHINE:
        return before == FRAME_SESSIONS || before == FRAME_MACHINE;
    case FRAME_END:
        return before == FRAME_SESSIONS || before == FRAME_MACHINE;
    default:
        return false;
    }
}

static int s_restore_word (session_restore_t *restore)
{
    uint64_t word = bytes_get_u64 (restore->head.data);
    s_frame_t kind = (s_frame_t) (word >> KIND_SHIFT);
    restore->left = word & ((UINT64_C (1) << KIND_SHIFT) - 1);
    dt_buffer_clear (&restore->head);
    if (!s_may_follow (restore->kind, kind) || (kind == FRAME_END && restore->left > 0) ||
        (kind == FRAME_NAME && restore->left - 1 >= SESSION_MACHINE_NAME_BYTES_MAX)) {
        return restore->kind == 0 ? DT_ERR_FOREIGN : DT_ERR_CORRUPT;
    }
    restore->kind = kind;
    return 0;
}

static int s_restore_name (session_machine_t *self)
{
    dt_buffer_t *head = &self->restore.head;
    bool same =
        head->bytes == strlen (self->name) && memcmp (head->data, self->name, head->bytes) == 0;
    dt_buffer_clear (head);
    self->restore.left = 0;
    return same || !self->inner ? 0 : DT_ERR_FOREIGN;
}

// Hand on what there is of the frame being read.
static int s_restore_content (session_machine_t *self, const uint8_t **data, size_t *bytes)
{
    session_restore_t *restore = &self->restore;
    if (restore->kind == FRAME_NAME) {
        return s_gather (restore, restore->left, data, bytes) ? s_restore_name (self) : 0;
    }
    size_t taken = restore->left < *bytes ? (size_t) restore->left : *bytes;
    int rc = restore->kind == FRAME_SESSIONS ? session_loading_feed (restore->sessions, *data, taken)
             : self->inner                   ? self->inner->ops->restore_feed (self->inner, *data, taken)
                                             : 0;
    *data += taken;
    *bytes -= taken;
    restore->left -= taken;
    return rc;
}

int session_machine_restore_feed (dt_machine_t *machine, const uint8_t *data, size_t bytes)
{
    session_machine_t *self = (session_machine_t *) machine;
    int rc = 0;
    while (rc == 0 && bytes > 0) {
        if (self->restore.left > 0) {
            rc = s_restore_content (self, &data, &bytes);
        } else if (s_gather (&self->restore, WORD_BYTES, &data, &bytes)) {
            rc = s_restore_word (&self->restore);
        }
    }
    return rc < 0 ? rc : rc > 0 ? DT_ERR_CORRUPT : 0;
}

static bool s_has_ended (const session_restore_t *restore)
{
    return restore->kind == FRAME_END && restore->left == 0 && restore->head.bytes == 0;
}

int session_machine_restore_finish (dt_machine_t *machine)
{
    session_machine_t *self = (session_machine_t *) machine;
    session_restore_t *restore = &self->restore;
    session_state_t *store;
    if (!s_has_ended (restore)) {
        return DT_ERR_CORRUPT;
    }
    int rc = self->inner->ops->restore_finish (self->inner);
    if (rc == 0) {
        rc = session_loading_finish (restore->sessions, &store);
    }
    session_loading_destroy (&restore->sessions);
    if (rc == 0) {
        session_machine_adopt (self, store);
        self->is_unusable = false;
    }
    return rc < 0 ? rc : rc > 0 ? DT_ERR_CORRUPT : 0;
}

// --- check ---------------------------------------------------------------------------------------

typedef struct {
    snapshot_check_t base;
    session_machine_t reader; // It has only its restore, and no inner machine.
    int rc;                   // The first error.
} s_check_t;

static void s_check_feed (snapshot_check_t *base, const uint8_t *data, size_t bytes)
{
    s_check_t *self = (s_check_t *) base;
    self->rc = self->rc ? self->rc : session_machine_restore_feed (&self->reader.machine, data, bytes);
}

static int s_check_finish (snapshot_check_t *base, uint64_t state_digest)
{
    (void) state_digest;
    const s_check_t *self = (s_check_t *) base;
    const session_restore_t *restore = &self->reader.restore;
    const int rc = self->rc                ? self->rc
                   : s_has_ended (restore) ? session_loading_finish (restore->sessions, NULL)
                                           : DT_ERR_CORRUPT;
    if (rc != 0) {
        snprintf (base->why, sizeof base->why,
                  "its checksums are correct, but its sessions cannot be loaded: %s",
                  dt_error_text (rc));
    }
    return rc;
}

static bool s_check_free_some (snapshot_check_t *base)
{
    session_restore_deinit (&((s_check_t *) base)->reader.restore);
    free (base);
    return false;
}

snapshot_check_t *session_machine_check_new (uint64_t seed)
{
    (void) seed;
    static const snapshot_check_ops_t ops = {s_check_feed, s_check_finish, s_check_free_some};
    s_check_t *self = dt_zalloc (1, sizeof *self);
    self->base.ops = &ops;
    self->reader.restore.sessions = session_loading_new (NULL);
    return &self->base;
}
