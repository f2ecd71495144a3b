// Structure: the table finds by id, the heap by deadline, the list holds all in the order in which
// they were opened. During a snapshot, a session that changes before the snapshot
// has passed it leaves its record behind first, and one that ends stays in the list, dead, until
// passed.
//
// A session that is used again and again would be hashed each time though nobody looks at the
// digest in between. So it only owes its digest, as overwritten nodes do (dtkv_tree_digest.h).

#include "raft/session/dtkv_session.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/session/dtkv_digest.h"
#include "raft/session/dtkv_record.h"
#include "raft/session/dtkv_result.h"
#include "raft/session/dtkv_session_shared.h"
#include "transport/protocol/protocol_ledger.h"

enum {
    SLOTS_MIN = 16,
    HEAP_MIN = 16,
    RING_MIN = 4,
    RING_KEEP = 16,   // slots an empty ring may hold on to
    REPLY_COST = 32,  // bytes a kept reply counts beside its body: part of the state machine
    OWING_MAX = 1024, // whoever asks for the digest waits for so many hashes
};

// Table.

static uint32_t s_home (const dtkv_sessions_t *self, uint64_t id)
{
    return (uint32_t) dt_hash_mix (id) & (self->slots_capacity - 1);
}

static uint32_t s_slot (const dtkv_sessions_t *self, uint64_t id)
{
    uint32_t slot = s_home (self, id);
    while (self->slots[slot] && self->slots[slot]->id != id) {
        slot = (slot + 1) & (self->slots_capacity - 1);
    }
    return slot;
}

static void s_table_grow (dtkv_sessions_t *self)
{
    dtkv_session_t **old = self->slots;
    uint32_t old_capacity = self->slots_capacity;
    self->slots_capacity = old_capacity * 2;
    self->slots = dt_zalloc (self->slots_capacity, sizeof self->slots[0]);
    for (uint32_t i = 0; i < old_capacity; i++) {
        if (old[i]) {
            self->slots[s_slot (self, old[i]->id)] = old[i];
        }
    }
    free (old);
}

static void s_table_remove (dtkv_sessions_t *self, uint64_t id)
{
    uint32_t mask = self->slots_capacity - 1;
    uint32_t hole = s_slot (self, id);
    dt_assert (self->slots[hole]);
    for (uint32_t slot = (hole + 1) & mask; self->slots[slot]; slot = (slot + 1) & mask) {
        uint32_t home = s_home (self, self->slots[slot]->id);
        if (((slot - home) & mask) >= ((slot - hole) & mask)) {
            self->slots[hole] = self->slots[slot];
            hole = slot;
        }
    }
    self->slots[hole] = NULL;
}

// Heap.

static bool s_earlier (const dtkv_session_t *a, const dtkv_session_t *b)
{
    return a->deadline_ms != b->deadline_ms ? a->deadline_ms < b->deadline_ms
                                            : a->opened < b->opened;
}

static void s_heap_set (dtkv_sessions_t *self, uint32_t slot, dtkv_session_t *session)
{
    self->heap[slot] = session;
    session->heap_slot = slot;
}

static void s_heap_up (dtkv_sessions_t *self, dtkv_session_t *session)
{
    uint32_t slot = session->heap_slot;
    while (slot && s_earlier (session, self->heap[(slot - 1) / 2])) {
        s_heap_set (self, slot, self->heap[(slot - 1) / 2]);
        slot = (slot - 1) / 2;
    }
    s_heap_set (self, slot, session);
}

// `count` is the size of the heap.
static void s_heap_down (dtkv_sessions_t *self, dtkv_session_t *session, uint32_t count)
{
    uint32_t slot = session->heap_slot;
    for (;;) {
        uint32_t child = 2 * slot + 1;
        if (child >= count) {
            break;
        }
        if (child + 1 < count && s_earlier (self->heap[child + 1], self->heap[child])) {
            child++;
        }
        if (!s_earlier (self->heap[child], session)) {
            break;
        }
        s_heap_set (self, slot, self->heap[child]);
        slot = child;
    }
    s_heap_set (self, slot, session);
}

static void s_heap_remove (dtkv_sessions_t *self, dtkv_session_t *session)
{
    uint32_t count = self->count - 1;
    dtkv_session_t *last = self->heap[count];
    if (last == session) {
        return;
    }
    s_heap_set (self, session->heap_slot, last);
    s_heap_down (self, last, count);
    s_heap_up (self, last);
}

// Digest.

static uint64_t s_reply_digest (const dtkv_session_t *session, const dtkv_kept_reply_t *reply)
{
    uint64_t words[] = {session->id, reply->seq, reply->index, reply->code, 0};
    return dtkv_digest_words (words, sizeof words / sizeof words[0], reply->body, reply->bytes);
}

static uint64_t s_identity_digest (const dtkv_session_t *session)
{
    const dtkv_identity_t *identity = session->identity;
    if (!identity) {
        return 0;
    }
    uint64_t words[] = {session->id,           identity->client_id,  identity->home_id,
                        identity->home_opened, identity->home_group, 0};
    return dtkv_digest_words (words, sizeof words / sizeof words[0], NULL, 0);
}

static uint64_t s_session_digest (const dtkv_session_t *session)
{
    uint64_t words[] = {session->id, session->ttl_ms, session->deadline_ms, session->ack, 0};
    // Nothing for 0: there were sessions before they had owners.
    uint64_t owner =
        session->principal ? dt_hash_mix (session->id ^ dt_hash_mix (session->principal)) : 0;
    uint64_t opened = dtkv_session_is_client_chosen (session) ? dt_hash_mix (session->opened) : 0;
    return dtkv_digest_words (words, sizeof words / sizeof words[0], NULL, 0) + owner + opened +
           s_identity_digest (session) + session->replies_digest;
}

static void s_digest_add (dtkv_sessions_t *self, dtkv_session_t *session)
{
    session->digest = s_session_digest (session);
    self->digest += session->digest;
}

// Take out of the sum what a session adds, or let it owe nothing.
static void s_digest_drop (dtkv_sessions_t *self, dtkv_session_t *session)
{
    if (!session->owes) {
        self->digest -= session->digest;
        return;
    }
    dtkv_session_t *last = self->owing[--self->owing_count];
    self->owing[session->digest] = last;
    last->digest = session->digest;
    session->owes = false;
}

// To be called after a session has changed.
static void s_digest_again (dtkv_sessions_t *self, dtkv_session_t *session)
{
    if (session->owes) {
        return;
    }
    self->digest -= session->digest;
    if (self->owing_count == OWING_MAX) {
        s_digest_add (self, session);
        return;
    }
    if (!self->owing) {
        self->owing = dt_malloc (OWING_MAX * sizeof self->owing[0]);
    }
    session->owes = true;
    session->digest = self->owing_count;
    self->owing[self->owing_count++] = session;
}

uint64_t dtkv_sessions_digest (dtkv_sessions_t *self)
{
    while (self->owing_count > 0) {
        dtkv_session_t *session = self->owing[--self->owing_count];
        session->owes = false;
        s_digest_add (self, session);
    }
    return self->digest;
}

// Snapshot.

static bool s_unpassed (const dtkv_sessions_t *self, const dtkv_session_t *session)
{
    return self->snapshot && session->opened <= self->snapshot_index &&
           session->opened > self->snapshot_passed;
}

// To be called before a session changes or ends.
static void s_capture (const dtkv_sessions_t *self, dtkv_session_t *session)
{
    if (s_unpassed (self, session) && !session->image) {
        dtkv_session_t *image = dt_memdup (session, sizeof *session);
        image->ring_capacity = session->replies ? session->ring_capacity : 0;
        image->ring = session->replies
                          ? dt_memdup (session->ring, session->ring_capacity * sizeof *image->ring)
                          : NULL;
        image->identity =
            session->identity ? dt_memdup (session->identity, sizeof *image->identity) : NULL;
        image->label = NULL;
        session->image = image;
    }
}

// The kept reply with a seq, or NULL.
static inline const dtkv_kept_reply_t *s_find_reply (const dtkv_session_t *session, uint64_t seq)
{
    if (session->replies == 0 || dtkv_session_reply (session, session->replies - 1)->seq < seq) {
        return NULL;
    }
    uint32_t low = 0;
    for (uint32_t high = session->replies - 1; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        if (dtkv_session_reply (session, middle)->seq < seq) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return dtkv_session_reply (session, low)->seq == seq ? dtkv_session_reply (session, low) : NULL;
}

// A session and its image share the bodies of their replies. The last one to have a body frees it.
static inline void s_release_body (const dtkv_kept_reply_t *reply, const dtkv_session_t *other)
{
    const dtkv_kept_reply_t *twin = other ? s_find_reply (other, reply->seq) : NULL;
    if (!twin || twin->body != reply->body) {
        free (reply->body);
    }
}

static void s_free_beside (dtkv_session_t *session, const dtkv_session_t *other)
{
    for (uint32_t i = 0; i < session->replies; i++) {
        s_release_body (dtkv_session_reply (session, i), other);
    }
    free (session->ring);
    free (session->identity);
    free (session->label);
    free (session);
}

static void s_free_image (dtkv_session_t *session)
{
    if (session->image) {
        s_free_beside (session->image, session);
        session->image = NULL;
    }
}

static void s_free (dtkv_session_t *session)
{
    s_free_image (session);
    s_free_beside (session, NULL);
}

static void s_unlink (dtkv_sessions_t *self, dtkv_session_t *session)
{
    if (self->cursor == session) {
        self->cursor = session->behind;
    }
    *(session->before ? &session->before->behind : &self->first) = session->behind;
    *(session->behind ? &session->behind->before : &self->last) = session->before;
}

void dtkv_sessions_snapshot_begin (dtkv_sessions_t *self, uint64_t index)
{
    dt_assert (!self->snapshot);
    self->snapshot = true;
    self->snapshot_index = index;
    self->snapshot_passed = 0;
    self->cursor = self->first;
}

// Step over the session the snapshot stands at.
static void s_pass (dtkv_sessions_t *self)
{
    dtkv_session_t *session = self->cursor;
    self->snapshot_passed = session->opened;
    self->cursor = session->behind;
    s_free_image (session);
    if (session->dead) {
        s_unlink (self, session);
        s_free (session);
    }
}

bool dtkv_sessions_snapshot_next (dtkv_sessions_t *self, dt_buffer_t *out)
{
    dtkv_session_t *session = self->cursor;
    if (!session || session->opened > self->snapshot_index) {
        return false;
    }
    dtkv_record_write_session (session->image ? session->image : session, out);
    s_pass (self);
    return true;
}

void dtkv_sessions_snapshot_end (dtkv_sessions_t *self)
{
    while (self->cursor && self->cursor->opened <= self->snapshot_index) {
        s_pass (self);
    }
    self->snapshot = false;
    self->cursor = NULL;
}

// Bytes.

// Count bytes that a session's replies have gained; or lost, if the number has wrapped around.
static void s_count (dtkv_sessions_t *self, const dtkv_session_t *session, uint64_t bytes)
{
    self->bytes += bytes;
    if (session->principal != 0) {
        self->owned_bytes += bytes;
        dtkv_session_owners_at (&self->owners, session->principal)->bytes += bytes;
    }
}

static uint64_t s_ring_bytes (const dtkv_session_t *session)
{
    return session->ring_capacity > RING_KEEP ? session->ring_capacity * sizeof *session->ring : 0;
}

uint64_t dtkv_sessions_kept_by_owner (const dtkv_sessions_t *self, const dtkv_session_t *session)
{
    return session->principal != 0
               ? dtkv_session_owners_at (&self->owners, session->principal)->bytes
               : self->bytes - self->owned_bytes;
}

bool dtkv_sessions_has_share (const dtkv_sessions_t *self, const dtkv_session_t *session,
                              bool by_principal, uint64_t ignored)
{
    const uint64_t held = by_principal ? dtkv_sessions_kept_by_owner (self, session) - ignored : 0;
    const uint64_t all = self->limits->session_all_bytes_max;
    return held < protocol_ledger_share (PROTOCOL_POOL_KEPT_BYTES, all - all / 4,
                                         self->bytes - ignored, held);
}

// Life.

void dtkv_sessions_init (dtkv_sessions_t *self, const dtkv_limits_t *limits)
{
    *self = (dtkv_sessions_t){.limits = limits, .slots_capacity = SLOTS_MIN};
    self->slots = dt_zalloc (SLOTS_MIN, sizeof self->slots[0]);
}

void dtkv_sessions_deinit (dtkv_sessions_t *self)
{
    dt_assert (!self->snapshot);
    for (dtkv_session_t *session = self->first; session;) {
        dtkv_session_t *behind = session->behind;
        s_free (session);
        session = behind;
    }
    free (self->slots);
    free (self->heap);
    dtkv_session_owners_deinit (&self->owners);
    free (self->owing);
    *self = (dtkv_sessions_t){0};
}

dtkv_session_t *dtkv_sessions_find (const dtkv_sessions_t *self, uint64_t id, uint64_t now_ms)
{
    dtkv_session_t *session = self->slots[s_slot (self, id)];
    return session && session->deadline_ms > now_ms ? session : NULL;
}

dtkv_session_t *dtkv_session_for (const dtkv_sessions_t *self, uint64_t id, uint64_t now_ms,
                                  const dtkv_principal_t *who)
{
    dtkv_session_t *session = dtkv_sessions_find (self, id, now_ms);
    bool his = !who || who->number == DTKV_ACCESS_LOCAL || dt_planted (DT_PLANTED_SESSION_OF_ALL);
    return session && (his || session->principal == who->number) ? session : NULL;
}

dtkv_session_t *dtkv_session_or_shared_for (const dtkv_sessions_t *self, uint64_t id, uint64_t now_ms,
                                            const dtkv_principal_t *who)
{
    dtkv_session_t *session = dtkv_session_for (self, id, now_ms, who);
    if (session || !who) {
        return session;
    }
    session = dtkv_sessions_find (self, id, now_ms);
    return session && dtkv_principal_is_shared (session->principal) && dtkv_access_may_anything (who)
               ? session
               : NULL;
}

dtkv_session_t *dtkv_sessions_add (dtkv_sessions_t *self, uint64_t id, uint64_t opened,
                                   uint64_t ttl_ms, uint64_t deadline_ms, uint64_t ack)
{
    dt_assert (!self->last || self->last->opened < opened);
    if ((self->count + 1) * 2 > self->slots_capacity) {
        s_table_grow (self);
    }
    if (self->count == self->heap_capacity) {
        self->heap_capacity = self->heap_capacity ? self->heap_capacity * 2 : HEAP_MIN;
        self->heap = dt_realloc (self->heap, self->heap_capacity * sizeof self->heap[0]);
    }
    dtkv_session_t *session = dt_malloc (sizeof *session);
    *session = (dtkv_session_t){
        .id = id,
        .opened = opened,
        .ttl_ms = ttl_ms,
        .deadline_ms = deadline_ms,
        .ack = ack,
        .changed_index = opened,
        .before = self->last,
        .heap_slot = self->count,
    };
    self->slots[s_slot (self, id)] = session;
    *(self->last ? &self->last->behind : &self->first) = session;
    self->last = session;
    self->count++;
    self->client_chosen += dtkv_session_is_client_chosen (session);
    dtkv_session_owners_add (&self->owners, session->principal);
    s_heap_up (self, session);
    s_digest_again (self, session);
    return session;
}

void dtkv_sessions_give (dtkv_sessions_t *self, dtkv_session_t *session, uint64_t principal)
{
    dt_assert (session->bytes == 0);
    s_capture (self, session);
    self->shared -= dtkv_principal_is_shared (session->principal);
    self->shared += dtkv_principal_is_shared (principal);
    dtkv_session_owners_remove (&self->owners, session->principal);
    session->principal = principal;
    dtkv_session_owners_add (&self->owners, principal);
    s_digest_again (self, session);
}

static bool s_is_renamed (const dtkv_session_t *session)
{
    return dtkv_session_is_guest (session) &&
           session->id != dtkv_guest_id (session->identity->home_group, session->identity->home_id);
}

static uint64_t s_label_bytes (const dtkv_session_t *session)
{
    enum { ALLOCATION_BYTES = 24 };
    return session->label ? ALLOCATION_BYTES + strlen (session->label) : 0;
}

void dtkv_sessions_label (dtkv_sessions_t *self, dtkv_session_t *session, const void *label,
                          size_t bytes)
{
    if (bytes == 0) {
        return;
    }
    bytes = strnlen (label, bytes);
    self->label_bytes -= s_label_bytes (session);
    free (session->label);
    session->label = memcpy (dt_zalloc (bytes + 1, 1), label, bytes);
    self->label_bytes += s_label_bytes (session);
}

void dtkv_sessions_identify (dtkv_sessions_t *self, dtkv_session_t *session,
                             const dtkv_identity_t *identity)
{
    s_capture (self, session);
    self->guests -= dtkv_session_is_guest (session);
    self->renamed -= s_is_renamed (session);
    free (session->identity);
    session->identity = dt_memdup (identity, sizeof *identity);
    self->guests += dtkv_session_is_guest (session);
    self->renamed += s_is_renamed (session);
    s_digest_again (self, session);
}

void dtkv_sessions_set_deadline (dtkv_sessions_t *self, dtkv_session_t *session,
                                 uint64_t deadline_ms)
{
    s_capture (self, session);
    session->deadline_ms = deadline_ms > 0 ? deadline_ms : 1; // It must be found at the time 0.
    s_heap_down (self, session, self->count);
    s_heap_up (self, session);
    s_digest_again (self, session);
}

const dtkv_session_t *dtkv_sessions_behind (const dtkv_sessions_t *self, uint64_t opened)
{
    const dtkv_session_t *session = opened ? self->slots[s_slot (self, opened)] : NULL;
    session = session ? session->behind : self->first;
    while (session && (session->opened <= opened || session->dead)) {
        session = session->behind;
    }
    return session;
}

const dtkv_session_t *dtkv_sessions_next (const dtkv_session_t *session)
{
    do {
        session = session->behind;
    } while (session && session->dead);
    return session;
}

static uint64_t s_first_deadline_ms (uint64_t ttl_ms, uint64_t now_ms)
{
    return now_ms > UINT64_MAX - ttl_ms ? UINT64_MAX : now_ms + ttl_ms;
}

int dtkv_sessions_open (dtkv_sessions_t *self, uint64_t id, uint64_t index, uint64_t ttl_ms,
                        uint64_t now_ms)
{
    if (self->count - self->shared >= self->limits->sessions_max) {
        return DTKV_TOO_MANY_SESSIONS;
    }
    dtkv_sessions_add (self, id, index, ttl_ms, s_first_deadline_ms (ttl_ms, now_ms), 1);
    return DTKV_SUCCESS;
}

dtkv_session_t *dtkv_sessions_open_shared (dtkv_sessions_t *self, uint64_t id, uint64_t index,
                                           uint64_t ttl_ms, uint64_t now_ms)
{
    dtkv_session_t *session =
        dtkv_sessions_add (self, id, index, ttl_ms, s_first_deadline_ms (ttl_ms, now_ms), 1);
    dtkv_sessions_give (self, session, DTKV_SESSION_UNHELD);
    return session;
}

void dtkv_sessions_close (dtkv_sessions_t *self, dtkv_session_t *session)
{
    s_capture (self, session);
    s_table_remove (self, session->id);
    s_heap_remove (self, session);
    self->count--;
    self->client_chosen -= dtkv_session_is_client_chosen (session);
    self->guests -= dtkv_session_is_guest (session);
    self->renamed -= s_is_renamed (session);
    self->shared -= dtkv_principal_is_shared (session->principal);
    s_count (self, session, -session->bytes);
    self->label_bytes -= s_label_bytes (session);
    self->ring_bytes -= s_ring_bytes (session);
    dtkv_session_owners_remove (&self->owners, session->principal);
    s_digest_drop (self, session);
    if (s_unpassed (self, session)) {
        session->dead = true;
    } else {
        s_unlink (self, session);
        s_free (session);
    }
}

dtkv_session_t *dtkv_sessions_first (const dtkv_sessions_t *self)
{
    return self->count ? self->heap[0] : NULL;
}

void dtkv_sessions_touch (dtkv_sessions_t *self, dtkv_session_t *session, uint64_t index,
                          uint64_t now_ms)
{
    uint64_t ttl_ms = session->ttl_ms;
    uint64_t deadline_ms = now_ms > UINT64_MAX - ttl_ms ? UINT64_MAX : now_ms + ttl_ms;
    if (deadline_ms == session->deadline_ms) {
        return;
    }
    s_capture (self, session);
    session->changed_index = index;
    session->deadline_ms = deadline_ms;
    s_heap_down (self, session, self->count);
    s_digest_again (self, session);
}

static void s_forget_first (dtkv_sessions_t *self, dtkv_session_t *session)
{
    const dtkv_kept_reply_t *reply = dtkv_session_reply (session, 0);
    session->replies_digest -= reply->digest;
    session->bytes -= reply->bytes + REPLY_COST;
    s_count (self, session, -(uint64_t) (reply->bytes + REPLY_COST));
    s_release_body (reply, session->image);
    session->ring_first++;
    session->replies--;
}

// Give the ring at least twice as many slots as it has replies.
static void s_ring_resize (dtkv_sessions_t *self, dtkv_session_t *session)
{
    uint32_t capacity = RING_MIN;
    while (capacity < 2 * session->replies) {
        capacity *= 2;
    }
    dtkv_kept_reply_t *ring = dt_malloc (capacity * sizeof *ring);
    for (uint32_t i = 0; i < session->replies; i++) {
        ring[i] = *dtkv_session_reply (session, i);
    }
    self->ring_bytes -= s_ring_bytes (session);
    free (session->ring);
    session->ring = ring;
    session->ring_capacity = capacity;
    session->ring_first = 0;
    self->ring_bytes += s_ring_bytes (session);
}

void dtkv_sessions_drop_replies (dtkv_sessions_t *self, dtkv_session_t *session)
{
    dt_assert (!self->snapshot);
    for (; session->replies > 0; session->replies--) {
        free (dtkv_session_reply (session, session->replies - 1)->body);
    }
    self->ring_bytes -= s_ring_bytes (session);
    free (session->ring);
    session->ring = NULL;
    session->ring_capacity = 0;
}

void dtkv_sessions_ack (dtkv_sessions_t *self, dtkv_session_t *session, uint64_t index,
                        uint64_t ack)
{
    if (ack <= session->ack) {
        return;
    }
    s_capture (self, session);
    session->changed_index = index;
    while (session->replies > 0 && dtkv_session_reply (session, 0)->seq < ack) {
        s_forget_first (self, session);
    }
    session->ack = ack;
    if (session->ring_capacity > RING_KEEP && session->ring_capacity > 8 * session->replies) {
        s_ring_resize (self, session);
    }
    s_digest_again (self, session);
}

int dtkv_sessions_admit (const dtkv_sessions_t *self, const dtkv_session_t *session, uint64_t seq,
                         uint64_t ignored, const dtkv_kept_reply_t **kept)
{
    *kept = NULL;
    if (seq < session->ack) {
        return DTKV_SESSION_SEQ_STALE;
    }
    if (seq - session->ack >= self->limits->session_replies_max) {
        return DTKV_SESSION_WINDOW_FULL;
    }
    *kept = s_find_reply (session, seq);
    if (*kept) {
        return 0;
    }
    if (session->bytes - ignored >= self->limits->session_bytes_max ||
        self->bytes >= self->limits->session_all_bytes_max) {
        return DTKV_SESSION_WINDOW_FULL;
    }
    return 0;
}

void dtkv_sessions_keep (dtkv_sessions_t *self, dtkv_session_t *session, uint64_t seq,
                         uint64_t index, int code, const uint8_t *body, size_t bytes)
{
    s_capture (self, session);
    session->changed_index = index > session->changed_index ? index : session->changed_index;
    if (session->replies == session->ring_capacity) {
        s_ring_resize (self, session);
    }
    uint32_t at = session->replies;
    for (; at > 0 && dtkv_session_reply (session, at - 1)->seq >= seq; at--) {
        dt_assert (dtkv_session_reply (session, at - 1)->seq != seq);
        *dtkv_session_reply (session, at) = *dtkv_session_reply (session, at - 1);
    }
    dtkv_kept_reply_t *reply = dtkv_session_reply (session, at);
    bool nil = bytes == 0 || (bytes == 1 && body[0] == 0xc0);
    *reply = (dtkv_kept_reply_t){.seq = seq, .index = index, .code = (uint32_t) code};
    if (!nil) {
        reply->bytes = (uint32_t) bytes;
        reply->body = dt_memdup (body, bytes);
    }
    session->replies++;
    session->bytes += reply->bytes + REPLY_COST;
    s_count (self, session, reply->bytes + REPLY_COST);
    reply->digest = s_reply_digest (session, reply);
    session->replies_digest += reply->digest;
    s_digest_again (self, session);
}

// Checks.

static uint64_t s_replies_digest_recompute (const dtkv_session_t *session)
{
    uint64_t digest = 0;
    for (uint32_t i = 0; i < session->replies; i++) {
        digest += s_reply_digest (session, dtkv_session_reply (session, i));
    }
    return digest;
}

uint64_t dtkv_sessions_digest_recompute (const dtkv_sessions_t *self)
{
    uint64_t digest = 0;
    for (const dtkv_session_t *session = self->first; session; session = session->behind) {
        if (!session->dead) {
            digest += s_session_digest (session) - session->replies_digest +
                      s_replies_digest_recompute (session);
        }
    }
    return digest;
}

static void s_check_session (const dtkv_sessions_t *self, const dtkv_session_t *session)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < session->replies; i++) {
        const dtkv_kept_reply_t *reply = dtkv_session_reply (session, i);
        dt_assert (i == 0 || dtkv_session_reply (session, i - 1)->seq < reply->seq);
        dt_assert (reply->seq >= session->ack);
        dt_assert (reply->seq - session->ack < DTKV_SESSION_REPLIES_CEILING);
        bytes += reply->bytes + REPLY_COST;
    }
    dt_assert (bytes == session->bytes);
    dt_assert (self->slots[s_slot (self, session->id)] == session);
    dt_assert (self->heap[session->heap_slot] == session);
    uint32_t slot = session->heap_slot;
    dt_assert (slot == 0 || s_earlier (self->heap[(slot - 1) / 2], session));
}

static void s_check_owners (const dtkv_sessions_t *self)
{
    const dtkv_session_owners_t *owners = &self->owners;
    uint64_t *bytes = dt_zalloc (owners->count + 1, sizeof *bytes);
    uint64_t owned_bytes = 0;
    uint64_t ring_bytes = 0;
    uint64_t label_bytes = 0;
    for (const dtkv_session_t *session = self->first; session; session = session->behind) {
        if (!session->dead && session->principal != 0) {
            bytes[dtkv_session_owners_at (owners, session->principal) - owners->items] +=
                session->bytes;
            owned_bytes += session->bytes;
        }
        ring_bytes += session->dead ? 0 : s_ring_bytes (session);
        label_bytes += session->dead ? 0 : s_label_bytes (session);
    }
    for (uint32_t i = 0; i < owners->count; i++) {
        dt_assert (owners->items[i].bytes == bytes[i]);
    }
    dt_assert (owned_bytes == self->owned_bytes);
    dt_assert (ring_bytes == self->ring_bytes);
    dt_assert (label_bytes == self->label_bytes);
    free (bytes);
}

void dtkv_sessions_check (const dtkv_sessions_t *self)
{
    s_check_owners (self);
    uint32_t count = 0;
    uint32_t client_chosen = 0;
    uint32_t guests = 0;
    uint32_t renamed = 0;
    uint32_t shared = 0;
    uint64_t bytes = 0;
    const dtkv_session_t *before = NULL;
    for (const dtkv_session_t *session = self->first; session; session = session->behind) {
        dt_assert (session->before == before);
        dt_assert (!before || before->opened < session->opened);
        dt_assert (self->snapshot || (!session->dead && !session->image));
        before = session;
        if (!session->dead) {
            s_check_session (self, session);
            bytes += session->bytes;
            client_chosen += dtkv_session_is_client_chosen (session);
            guests += dtkv_session_is_guest (session);
            renamed += s_is_renamed (session);
            shared += dtkv_principal_is_shared (session->principal);
            count++;
        }
    }
    dt_assert (before == self->last);
    dt_assert (count == self->count);
    dt_assert (client_chosen == self->client_chosen);
    dt_assert (guests == self->guests);
    dt_assert (renamed == self->renamed);
    dt_assert (shared == self->shared);
    dt_assert (bytes == self->bytes);
    uint64_t digest = self->digest;
    for (uint32_t i = 0; i < self->owing_count; i++) {
        dt_assert (self->owing[i]->owes);
        dt_assert (self->owing[i]->digest == i);
        digest += s_session_digest (self->owing[i]);
    }
    dt_assert (digest == dtkv_sessions_digest_recompute (self));
}
