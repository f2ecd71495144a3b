#include "tests/sim/sim_ledger.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_hash.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "tests/sim/sim_pools.h"
#include "transport/protocol/protocol_operation.h"

// What the first replica that applied an entry saw.
typedef struct {
    uint64_t position;    // In the log.
    uint64_t index;       // In the store.
    uint64_t time_ms;     // Cluster time.
    uint64_t entry;       // A hash of the entry.
    uint64_t reply_index; // A repeated write has that of its first entry.
    uint64_t reply;       // A hash of the operation, the code and the body.
    uint64_t answer;      // The same for what a client is told; 0 if that may be anything.
    uint64_t digest;      // Of the state after it.
    uint64_t snapshot;    // A hash of the snapshot at this entry; 0 if none was saved.
} record_t;

// The node tells DtKV's machines from others, so a tap replaces a machine's functions, not the machine.
typedef struct {
    dt_machine_ops_t ops; // First: the machine points to it.
    const dt_machine_ops_t *inner;
    sim_ledger_t *ledger;
} tap_t;

typedef struct {
    const tap_t *tap;
    dt_machine_snapshot_t *inner;
    uint64_t position, digest; // Of the state when the snapshot began.
    dt_buffer_t bytes;
} saving_t;

static __attribute__ ((format (printf, 2, 3))) void s_fail (sim_ledger_t *self, const char *format,
                                                            ...)
{
    if (self->failure[0]) {
        return;
    }
    const int bytes = snprintf (self->failure, sizeof self->failure, "group %u: ", self->group_id);
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (self->failure + bytes, sizeof self->failure - (size_t) bytes, format, arguments);
    va_end (arguments);
}

static uint64_t s_hash (const uint8_t *data, size_t bytes, uint64_t seed)
{
    return dt_hash64 (bytes ? (const void *) data : "", bytes, seed) | 1;
}

// --- records -------------------------------------------------------------------------------------

static size_t s_count (const sim_ledger_t *self)
{
    return self->records.bytes / sizeof (record_t);
}

static record_t *s_record (const sim_ledger_t *self, size_t place)
{
    return (record_t *) self->records.data + place;
}

// NULL if no replica has applied that entry.
static record_t *s_find (const sim_ledger_t *self, uint64_t position)
{
    const uint64_t place = s_count (self) ? position - s_record (self, 0)->position : 0;
    return place < s_count (self) ? s_record (self, place) : NULL;
}

uint64_t sim_ledger_last (const sim_ledger_t *self)
{
    return s_count (self) ? s_record (self, s_count (self) - 1)->position : 0;
}

uint64_t sim_ledger_forget_after (sim_ledger_t *self, uint64_t position)
{
    const uint64_t index = s_count (self) ? s_record (self, s_count (self) - 1)->index : 0;
    while (sim_ledger_last (self) > position) {
        self->records.bytes -= sizeof (record_t);
    }
    return index;
}

static void s_append (sim_ledger_t *self, const record_t *seen)
{
    const record_t *last = s_find (self, sim_ledger_last (self));
    if (last && (seen->position != last->position + 1 || seen->index <= last->index ||
                 seen->time_ms < last->time_ms)) {
        s_fail (self,
                "entry %" PRIu64 " (index %" PRIu64 ", time %" PRIu64 ") follows entry %" PRIu64
                " (index %" PRIu64 ", time %" PRIu64 ")",
                seen->position, seen->index, seen->time_ms, last->position, last->index,
                last->time_ms);
    }
    dt_buffer_append (&self->records, seen, sizeof *seen);
}

static void s_compare (sim_ledger_t *self, const record_t *first, const record_t *seen,
                       const dt_entry_t *entry)
{
    const char *what = first->entry != seen->entry               ? "content"
                       : first->reply != seen->reply             ? "reply"
                       : first->reply_index != seen->reply_index ? "index"
                       : first->digest != seen->digest           ? "digest"
                                                                 : NULL;
    if (what) {
        const char *name = protocol_operation_name (entry->operation);
        s_fail (self, "replicas differ in the %s of entry %" PRIu64 " (type %u, operation %u, %s)",
                what, entry->index, entry->type, entry->operation, name ? name : "internal");
    }
}

// The decision of a transaction across groups has the client's reply in it, unless that is provisional.
static uint64_t s_hash_answer (const dt_entry_t *entry, int code, msgpack_slice_t reply)
{
    dtkv_cross_step_t step = {.operation = entry->operation};
    dtkv_verdict_t verdict = {.reply = reply};
    if (entry->operation == DTKV_CROSS &&
        dtkv_cross_step_read (&step, (msgpack_slice_t){entry->payload, entry->payload_bytes}) &&
        dtkv_verdict_read (&verdict, reply) && verdict.kind == DTKV_VERDICT_COMMITTED &&
        verdict.vote.bytes > 0) {
        return 0;
    }
    return s_hash (verdict.reply.data, verdict.reply.bytes, (uint64_t) code << 16 | step.operation);
}

static int s_apply (dt_machine_t *machine, const dt_entry_t *entry, dt_buffer_t *body)
{
    const tap_t *tap = (const tap_t *) machine->ops;
    sim_ledger_t *self = tap->ledger;
    const dtkv_store_t *store = dtkv_machine_store (machine);
    const record_t *first = s_find (self, entry->index);
    if (!first && self->on_entry) {
        self->on_entry (self->argument, store, entry, false);
    }
    const sim_pools_t before = first ? (sim_pools_t){0} : sim_pools_count (store);
    if (!first) {
        (void) sim_revoked_see_entry (&self->revoked, store, entry, false);
    }
    const size_t from = body->bytes;
    const int code = tap->inner->apply (machine, entry, body);
    const uint64_t words[] = {
        entry->term,       entry->cluster_time_ms, entry->wall_ms,   entry->principal,
        entry->session_id, entry->session_seq,     entry->operation, entry->type};
    const msgpack_slice_t reply = {body->bytes > from ? body->data + from : NULL,
                                   body->bytes - from};
    const record_t seen = {
        .position = entry->index,
        .index = dtkv_store_applied_index (store),
        .time_ms = entry->cluster_time_ms,
        .entry = s_hash (entry->payload, entry->payload_bytes, dt_hash64 (words, sizeof words, 0)),
        .reply_index = tap->inner->reply_index (machine),
        .reply = s_hash (reply.data, reply.bytes, (uint64_t) code << 16 | entry->operation),
        .answer = s_hash_answer (entry, code, reply),
        .digest = dtkv_store_digest (store),
    };
    if (first) {
        s_compare (self, first, &seen, entry);
        return code;
    }
    s_append (self, &seen);
    if (dtkv_store_broken_promises (store) > 0) {
        s_fail (self, "entry %" PRIu64 " fails to do what the group has voted for", entry->index);
    }
    const char *pool = sim_pools_judge (store, entry, &before);
    if (pool) {
        s_fail (self, "entry %" PRIu64 " (operation %u) is not charged correctly to the pool %s",
                entry->index, entry->operation, pool);
    }
    const char *wrong = sim_revoked_see_entry (&self->revoked, store, entry, true);
    if (wrong) {
        s_fail (self, "after entry %" PRIu64 ", %s", entry->index, wrong);
    }
    if (self->on_entry) {
        self->on_entry (self->argument, store, entry, true);
    }
    return code;
}

void sim_ledger_acknowledged (sim_ledger_t *self, uint32_t operation, const protocol_reply_t *reply)
{
    const uint64_t hash =
        s_hash (reply->body.data, reply->body.bytes, (uint64_t) reply->code << 16 | operation);
    for (size_t place = s_count (self); place-- > 0;) {
        const record_t *record = s_record (self, place);
        if (record->reply_index == reply->index &&
            (record->answer == hash || record->answer == 0)) {
            return;
        }
    }
    s_fail (self, "%s was answered with code %u at index %" PRIu64 ", but no entry had that reply",
            protocol_operation_name (operation), reply->code, reply->index);
}

// --- snapshots -----------------------------------------------------------------------------------

static bool s_saves_again (dtkv_store_t *store, const dt_buffer_t *bytes)
{
    dt_buffer_t again = {0};
    dtkv_snapshot_t *snapshot = dtkv_snapshot_new (store);
    for (bool done = false; !done;) {
        dtkv_snapshot_next (snapshot, bytes->bytes, &again, &done);
    }
    dtkv_snapshot_destroy (&snapshot);
    const bool is_same =
        again.bytes == bytes->bytes && memcmp (again.data, bytes->data, again.bytes) == 0;
    dt_buffer_deinit (&again);
    return is_same;
}

// NULL, or what is wrong with the snapshot.
static const char *s_load (const sim_ledger_t *self, const saving_t *saving)
{
    dtkv_store_t *store = NULL;
    dtkv_restore_t *restore = dtkv_restore_new (
        &(dtkv_store_options_t){.limits = self->limits, .group_id = self->group_id});
    int rc = dtkv_restore_feed (restore, saving->bytes.data, saving->bytes.bytes);
    rc = rc ? rc : dtkv_restore_finish (restore, &store);
    dtkv_restore_destroy (&restore);
    if (rc != 0) {
        return "cannot be loaded";
    }
    dtkv_store_tell_level (store, DT_LEVEL);
    dtkv_store_check (store);
    const char *wrong = dtkv_store_digest (store) != saving->digest ? "has another state"
                        : !s_saves_again (store, &saving->bytes) ? "changes when it is saved again"
                                                                 : NULL;
    dtkv_store_destroy (&store);
    return wrong;
}

static void s_check_snapshot (sim_ledger_t *self, const saving_t *saving)
{
    record_t *record = s_find (self, saving->position);
    const uint64_t hash = s_hash (saving->bytes.data, saving->bytes.bytes, 0);
    const char *wrong = NULL;
    if (!record || record->snapshot == 0) {
        wrong = s_load (self, saving);
    } else if (record->snapshot != hash) {
        wrong = "differs from an earlier one of the same entry";
    }
    if (wrong) {
        s_fail (self, "the snapshot at entry %" PRIu64 " %s", saving->position, wrong);
    }
    if (record) {
        record->snapshot = hash;
    }
    self->snapshots++;
}

static dt_machine_snapshot_t *s_snapshot_begin (dt_machine_t *machine)
{
    const tap_t *tap = (const tap_t *) machine->ops;
    saving_t *saving = dt_malloc (sizeof *saving);
    *saving = (saving_t){.tap = tap,
                         .position = tap->inner->applied (machine),
                         .digest = tap->inner->digest (machine)};
    saving->inner = tap->inner->snapshot_begin (machine);
    return (dt_machine_snapshot_t *) saving;
}

static void s_snapshot_next (dt_machine_snapshot_t *snapshot, size_t bytes_max, dt_buffer_t *out,
                             bool *done)
{
    saving_t *saving = (saving_t *) snapshot;
    const size_t from = out->bytes;
    saving->tap->inner->snapshot_next (saving->inner, bytes_max, out, done);
    if (out->bytes > from) {
        dt_buffer_append (&saving->bytes, out->data + from, out->bytes - from);
    }
    if (*done) {
        s_check_snapshot (saving->tap->ledger, saving);
    }
}

static void s_snapshot_end (dt_machine_snapshot_t **snapshot_p)
{
    saving_t *saving = (saving_t *) *snapshot_p;
    *snapshot_p = NULL;
    if (saving) {
        saving->tap->inner->snapshot_end (&saving->inner);
        dt_buffer_deinit (&saving->bytes);
        free (saving);
    }
}

static int s_restore_finish (dt_machine_t *machine)
{
    const tap_t *tap = (const tap_t *) machine->ops;
    const int rc = tap->inner->restore_finish (machine);
    const record_t *record = rc == 0 ? s_find (tap->ledger, tap->inner->applied (machine)) : NULL;
    if (record && record->digest != tap->inner->digest (machine)) {
        s_fail (tap->ledger, "a replica has loaded another state than that of entry %" PRIu64,
                record->position);
    }
    return rc;
}

// --- taps ----------------------------------------------------------------------------------------

static void s_destroy (dt_machine_t *machine)
{
    tap_t *tap = (tap_t *) machine->ops;
    machine->ops = tap->inner;
    machine->ops->destroy (machine);
    free (tap);
}

dt_machine_t *sim_ledger_tap (sim_ledger_t *self, dt_machine_t *machine)
{
    tap_t *tap = dt_malloc (sizeof *tap);
    *tap = (tap_t){*machine->ops, machine->ops, self};
    tap->ops.apply = s_apply;
    tap->ops.snapshot_begin = s_snapshot_begin;
    tap->ops.snapshot_next = s_snapshot_next;
    tap->ops.snapshot_end = s_snapshot_end;
    tap->ops.restore_finish = s_restore_finish;
    tap->ops.destroy = s_destroy;
    machine->ops = &tap->ops;
    return machine;
}

void sim_ledger_deinit (sim_ledger_t *self)
{
    dt_buffer_deinit (&self->records);
    dt_buffer_deinit (&self->revoked.watched);
    dtkv_access_deinit (&self->revoked.rules);
}
