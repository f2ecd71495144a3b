#include "dtkv/client/request/client_pacer.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/request/client_complete.h"
#include "dtkv/client/request/client_session.h"
#include "dtkv/client/request/client_submit.h"

enum { ANSWER_MS = 100 };

struct client_pacer {
    uint64_t start;  // The first number of the round; 0 before the first round.
    uint64_t end;    // Writes from this number on wait for a later round.
    uint64_t probed; // Writes below this number have had their attempt during a stall.
    bool is_cut;     // A refusal has shortened the round.
    bool is_stalled; // The first write of the round has been refused.
    uint32_t held[]; // A ring by number: the slot of a held write plus 1, or 0.
};

static uint32_t *s_held (const client_session_t *session, uint64_t sequence)
{
    return &session->pacer->held[sequence & (session->client->session_bits - 1)];
}

// An attempt that the deadline cuts off would turn a refusal into an unknown outcome. So a held write
// is given up a little earlier.
static void s_hold (client_session_t *session, uint32_t number)
{
    dt_client_t *client = session->client;
    const client_slot_t *slot = &client->slots[number];
    const int64_t half_ms = (slot->deadline_ms - client->loop->now_ms) / 2;
    *s_held (session, slot->sequence) = number + 1;
    client_postpone (client, number,
                     slot->deadline_ms - (half_ms < ANSWER_MS ? half_ms : ANSWER_MS));
}

// Send the held writes with numbers from `first` to before `end`, in that order.
static void s_release (client_session_t *session, uint64_t first, uint64_t end)
{
    for (uint64_t sequence = first; sequence < end; sequence++) {
        const uint32_t held = *s_held (session, sequence);
        if (held) {
            *s_held (session, sequence) = 0;
            client_resend (session->client, held - 1);
        }
    }
}

// The session of a numbered write; NULL for other requests.
static client_session_t *s_session (dt_client_t *client, uint32_t slot)
{
    const client_slot_t *write = &client->slots[slot];
    return write->sequence ? client_session_of (client, write->group) : NULL;
}

void client_pacer_note_limit (dt_client_t *client, uint32_t slot, const dt_result_t *refusal)
{
    client_session_t *session = s_session (client, slot);
    if (session) {
        session->renewed = 0;
    }
    if (!session || refusal->message.bytes == 0) {
        return;
    }
    session->limit.end = atomic_load (&session->sequence);
    session->limit.code = refusal->code;
    (void) snprintf (session->limit.message, sizeof session->limit.message, "%.*s",
                     (int) refusal->message.bytes, (const char *) refusal->message.data);
}

const client_limit_t *client_pacer_limit (dt_client_t *client, uint32_t slot)
{
    static const client_limit_t own = {
        .code = DT_SESSION_WINDOW_FULL,
        .message = "a session may have 1 MiB of unacknowledged replies; send fewer writes at once, "
                   "or raise the timeout",
    };
    const client_session_t *session = s_session (client, slot);
    if (session && atomic_load (&session->ack) < session->limit.end) {
        return &session->limit;
    }
    return session && session->pacer ? &own : NULL;
}

bool client_pacer_refused (dt_client_t *client, uint32_t slot)
{
    client_session_t *session = client_session_of (client, client->slots[slot].group);
    const uint64_t sequence = client->slots[slot].sequence;
    if (!session->pacer) {
        session->pacer =
            dt_zalloc (1, sizeof (client_pacer_t) + client->session_bits * sizeof (uint32_t));
        session->pacer->end = UINT64_MAX;
    }
    client_pacer_t *self = session->pacer;
    if (sequence == self->start) {
        const uint64_t first = self->probed > sequence ? self->probed : sequence;
        self->end = sequence + 1;
        self->is_cut = self->is_stalled = true;
        self->probed = atomic_load (&session->sequence);
        s_release (session, first, self->probed);
        return false;
    }
    if (sequence < self->end) {
        self->end = sequence;
        self->is_cut = true;
        client_check_soon (client);
    }
    s_hold (session, slot);
    return true;
}

bool client_pacer_due (dt_client_t *client, uint32_t slot)
{
    const client_slot_t *write = &client->slots[slot];
    client_session_t *session = s_session (client, slot);
    if (!session || !session->pacer) {
        return true;
    }
    if (*s_held (session, write->sequence)) {
        const client_limit_t *limit = client_pacer_limit (client, slot);
        dt_assert (limit);
        const int code = write->flags & SLOT_MAYBE ? DT_OUTCOME_UNKNOWN : limit->code;
        client_complete_code (client, slot, code, limit->message);
        return false;
    }
    if (client_pacer_admits (session, write->sequence)) {
        return true;
    }
    s_hold (session, slot);
    return false;
}

bool client_pacer_admits (const client_session_t *session, uint64_t sequence)
{
    return sequence < session->pacer->end || session->pacer->is_stalled;
}

void client_pacer_completed (client_session_t *session, uint64_t sequence)
{
    *s_held (session, sequence) = 0;
    if (atomic_load (&session->ack) >= session->pacer->end) {
        client_check_soon (session->client);
    }
}

void client_pacer_run (client_session_t *session)
{
    client_pacer_t *self = session->pacer;
    const uint64_t ack = atomic_load (&session->ack);
    const uint64_t next = atomic_load (&session->sequence);
    if (ack < self->end) {
        return;
    }
    uint64_t size = self->start ? self->end - self->start : 1;
    size += self->is_cut ? 0 : size / 4 + 1;
    if (ack == next || size > atomic_load (&session->client->session_window)) {
        s_release (session, ack, next);
        free (self);
        session->pacer = NULL;
        return;
    }
    self->start = ack;
    self->end = ack + size;
    self->is_cut = self->is_stalled = false;
    s_release (session, ack, self->end < next ? self->end : next);
}
