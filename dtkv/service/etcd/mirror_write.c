#include "dtkv/service/etcd/mirror_write.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/service/service_retry.h"
#include "raft/session/dtkv_path.h"

enum { S_NO_REVISION = 1 }; // No key has this one, because it is that of an empty store.

int64_t mirror_version (const mirror_t *self, const Mvccpb__KeyValue *kv)
{
    return !self->batch.has_versions ? 0 : kv->version > 0 ? kv->version : 1;
}

void mirror_remember (mirror_t *self, ProtobufCBinaryData key, mirror_entry_state_t state,
                      const Mvccpb__KeyValue *kv)
{
    mirror_entry_t *entry = mirror_record_entry (&self->record, key);
    entry->state = state;
    entry->value = kv ? mirror_record_hash (&self->record, kv->value) : 0;
    entry->version = kv ? mirror_version (self, kv) : 0;
    entry->mod_revision = kv ? kv->mod_revision : 0;
    entry->lease = kv ? kv->lease : 0;
    entry->grants = self->leases.grants;
}

static void s_name_once (mirror_t *self, ProtobufCBinaryData key)
{
    mirror_conflicts_t *conflicts = &self->withheld;
    const uint64_t hash = mirror_record_hash (&self->record, key);
    bool is_due = conflicts->named_count < MIRROR_NAMED_MAX;
    for (size_t i = 0; is_due && i < conflicts->named_count; i++) {
        is_due = conflicts->named[i] != hash;
    }
    conflicts->count++;
    if (is_due) {
        conflicts->named[conflicts->named_count++] = hash;
        service_note (
            self->caller,
            "the key %s was changed on both sides, and is kept as the destination has it%s",
            mirror_key_text (key).text,
            conflicts->named_count == MIRROR_NAMED_MAX ? "; further keys are only counted" : "");
    }
}

// Record a change as made at a revision of the destination.
static void s_settle (mirror_t *self, mirror_change_t *item, int64_t revision)
{
    const Mvccpb__KeyValue kv = {.value = item->value,
                                 .version = item->version,
                                 .mod_revision = revision,
                                 .lease = item->lease};
    mirror_remember (self, item->key, item->remove ? MIRROR_ENTRY_ABSENT : MIRROR_ENTRY_PRESENT,
                     item->remove ? NULL : &kv);
    item->state = MIRROR_CHANGE_SETTLED;
}

static bool s_has_content (const mirror_change_t *item, const Mvccpb__KeyValue *theirs)
{
    if (!theirs || item->remove) {
        return !theirs && item->remove;
    }
    return theirs->lease == item->lease &&
           dtkv_bytes_compare (item->value.data, item->value.len, theirs->value.data,
                               theirs->value.len) == 0;
}

static void s_judge (void *context, mirror_change_t *item, const Mvccpb__KeyValue *theirs)
{
    mirror_t *self = context;
    const mirror_entry_t *entry = mirror_record_entry (&self->record, item->key);
    const int64_t revision = theirs ? theirs->mod_revision : 0;
    const bool is_untouched =
        revision == item->guard ||
        (!theirs && entry->lease != 0 &&
         !mirror_lease_is_kept_since (&self->leases, entry->lease, entry->grants));
    const bool has_content = s_has_content (item, theirs);
    item->guard = revision;
    item->state = MIRROR_CHANGE_DUE;
    if (is_untouched) {
        return;
    }
    if (has_content && (!theirs || mirror_version (self, theirs) == item->version)) {
        s_settle (self, item, revision); // The reply to an earlier attempt was lost.
        self->receipt.needed = self->receipt.revision;
        return;
    }
    if (!has_content) {
        s_settle (self, item, S_NO_REVISION);
        s_name_once (self, item->key);
    }
}

// Write what is due, and get a receipt for it. The old receipt is checked after the write, which may have
// waited through a loss.
static int s_write_due (mirror_t *self, bool is_guarded)
{
    mirror_batch_t *batch = &self->batch;
    int64_t revision = 0;
    int code = mirror_receipt_is_strong (&self->receipt) ? 0 : mirror_check_destination (self);
    const uint64_t start_ms = service_now_ms ();
    code = code ? code : mirror_batch_send (batch, self->to, is_guarded, &revision);
    dt_piece_note (&batch->piece, batch->key_bytes + batch->value_bytes,
                   (int64_t) (service_now_ms () - start_ms) * 1000000);
    code = code ? code : mirror_check_destination (self);
    if (code != 0) {
        return code;
    }
    mirror_receipt_take (&self->receipt, batch, revision);
    for (size_t i = 0; i < batch->count; i++) {
        if (batch->items[i].state == MIRROR_CHANGE_WRITTEN) {
            s_settle (self, &batch->items[i], revision);
        }
    }
    return 0;
}

// Without guards, the keys are read just before they are written.
static int s_write_all (mirror_t *self, bool is_guarded)
{
    mirror_batch_t *batch = &self->batch;
    for (mirror_change_t *item = batch->items; item < batch->items + batch->count; item++) {
        const mirror_entry_t *entry = mirror_record_entry (&self->record, item->key);
        if (self->seen != 0) { // A copy has read the guard.
            item->guard = entry->state == MIRROR_ENTRY_ABSENT ? 0 : entry->mod_revision;
        }
        if (item->state != MIRROR_CHANGE_SETTLED) {
            item->state = is_guarded ? MIRROR_CHANGE_DUE : MIRROR_CHANGE_DISPUTED;
        }
    }
    batch->is_sent = true;
    int code = mirror_leases_grant (&self->leases);
    while (code == 0 && mirror_batch_count (batch, MIRROR_CHANGE_SETTLED) < batch->count) {
        code = mirror_batch_count (batch, MIRROR_CHANGE_DUE) > 0
                   ? s_write_due (self, is_guarded)
                   : mirror_batch_read (batch, self->to, s_judge, self);
    }
    return code;
}

// etcd does not reveal its limits, and has no code of its own for them.
static bool s_is_too_large (const mirror_t *self, int code)
{
    const char *error = etcd_remote_error (self->to);
    return (code == ETCD_REMOTE_INVALID || code == ETCD_REMOTE_EXHAUSTED) &&
           (strstr (error, "too many operations") || strstr (error, "large"));
}

static void s_name_largest (mirror_t *self)
{
    const mirror_batch_t *batch = &self->batch;
    const mirror_change_t *largest = &batch->items[0];
    for (size_t i = 1; i < batch->count; i++) {
        const mirror_change_t *item = &batch->items[i];
        if (item->key.len + item->value.len > largest->key.len + largest->value.len) {
            largest = item;
        }
    }
    snprintf (self->refusal, sizeof self->refusal,
              "%s; the largest of the %zu refused changes is to the key %s, with a value of %zu "
              "bytes and lease %016" PRIx64,
              etcd_remote_error (self->to), batch->count, mirror_key_text (largest->key).text,
              largest->value.len, (uint64_t) largest->lease);
}

int mirror_write (mirror_t *self)
{
    mirror_batch_t *batch = &self->batch;
    int code = batch->count > 0 ? s_write_all (self, true) : 0;
    if (s_is_too_large (self, code) && batch->count == 1) {
        code = s_write_all (self, false); // The value leaves no space for its guard.
    }
    if (s_is_too_large (self, code) && batch->count > 1) {
        // Half of a batch is no state that the source has had, so the changes are gathered again.
        mirror_batch_halve (batch, batch->has_versions ||
                                       strstr (etcd_remote_error (self->to), "too many"));
        batch->is_sent = false;
        mirror_abandon (self);
        return ETCD_REMOTE_ABORTED;
    }
    if (code == ETCD_REMOTE_INVALID || code == ETCD_REMOTE_EXHAUSTED) {
        s_name_largest (self);
    }
    if (code == 0) {
        self->seen = self->seen != 0 ? self->taken : 0;
        self->seen_changes = self->changes;
        mirror_batch_clear (batch);
    }
    return code;
}

void mirror_abandon (mirror_t *self)
{
    mirror_batch_t *batch = &self->batch;
    for (size_t i = 0; batch->is_sent && i < batch->count; i++) {
        const mirror_change_t *item = &batch->items[i];
        if (item->state <= MIRROR_CHANGE_WRITTEN) {
            const Mvccpb__KeyValue sent = {.value = item->value, .mod_revision = item->guard};
            mirror_remember (self, item->key, MIRROR_ENTRY_UNSURE, &sent);
            if (item->remove) {
                mirror_record_entry (&self->record, item->key)->value = MIRROR_GONE;
            }
        }
    }
    self->taken = self->seen;
    self->changes = self->seen_changes;
    mirror_batch_clear (batch);
}
