#include "dtkv/service/etcd/etcd_mirror.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_buffer.h"
#include "dtkv/service/etcd/mirror_cursor.h"
#include "dtkv/service/etcd/mirror_write.h"
#include "dtkv/service/service_retry.h"
#include "raft/session/dtkv_path.h"

enum {
    S_CHECK_MS = 500,  // How often a copy checks the destination, even if it writes nothing.
    S_COUNT_MS = 2000, // The time for counting differences. An operator is waiting to switch over.
    S_GATHER_MS = 300, // The longest time for filling a batch with changes that have arrived.
};

mirror_key_text_t mirror_key_text (ProtobufCBinaryData key)
{
    mirror_key_text_t out;
    size_t used = 0, i = 0;
    for (; i < key.len && used + sizeof "\\xff..." <= sizeof out.text; i++) {
        const bool is_plain = key.data[i] >= ' ' && key.data[i] <= '~' && key.data[i] != '\\';
        used += (size_t) snprintf (out.text + used, sizeof out.text - used,
                                   is_plain ? "%c" : "\\x%02x", key.data[i]);
    }
    snprintf (out.text + used, sizeof out.text - used, "%s", i < key.len ? "..." : "");
    return out;
}

// The history of both sides
// ------------------------------------------------------------------------------------------

static void s_witness (mirror_t *self, mirror_witness_t *witness, const Mvccpb__KeyValue *kv,
                       bool is_deleted)
{
    dt_buffer_clear (&witness->key);
    dt_buffer_append (&witness->key, kv->key.data, kv->key.len);
    witness->mod_revision = is_deleted ? 0 : kv->mod_revision;
    witness->value = mirror_record_hash (&self->record, kv->value);
}

static int s_refuse_source (mirror_t *self, int64_t revision)
{
    snprintf (
        self->refusal, sizeof self->refusal,
        "the source has lost changes that were already copied: it had reached revision %" PRId64
        ", and is now at revision %" PRId64 " without them. It was probably restored from a "
        "snapshot, or replaced. To discard what the destination has and copy the source as it "
        "is now, run the command again with --replace",
        self->witness.revision, revision);
    return ETCD_REMOTE_PRECONDITION;
}

// Get the source's revision, which may never fall.
static int s_source_revision (mirror_t *self, int64_t *revision)
{
    const int code = mirror_get (self->from, MIRROR_ZERO, 0);
    if (code != 0) {
        return code;
    }
    const Etcdserverpb__RangeResponse *answer = etcd_remote_answer (self->from);
    *revision = answer->header->revision;
    return *revision < self->witness.revision ? s_refuse_source (self, *revision) : 0;
}

int mirror_check_destination (mirror_t *self)
{
    bool holds = false;
    const int code = mirror_receipt_check (&self->receipt, self->to, &holds);
    if (code != 0 || holds) {
        return code;
    }
    service_note (self->caller, "warning: the destination may have lost changes that were already "
                                "copied, so all keys must be compared again");
    mirror_receipt_deinit (&self->receipt);
    self->is_in_doubt = true;
    self->seen = 0;
    return ETCD_REMOTE_OUT_OF_RANGE;
}

int mirror_check_source (mirror_t *self)
{
    const mirror_witness_t *witness = &self->witness;
    if (self->db || witness->revision == 0) {
        return 0;
    }
    // New writes may have taken a restored source past the old revision, so that alone proves nothing.
    bool differs = false;
    if (witness->key.bytes > 0) {
        const ProtobufCBinaryData key = {witness->key.bytes, witness->key.data};
        const int code = mirror_get (self->from, key, witness->revision);
        if (code == 0) {
            const Etcdserverpb__RangeResponse *answer = etcd_remote_answer (self->from);
            const Mvccpb__KeyValue *kv = answer->n_kvs > 0 ? answer->kvs[0] : NULL;
            differs = (kv ? kv->mod_revision : 0) != witness->mod_revision ||
                      (kv && mirror_record_hash (&self->record, kv->value) != witness->value);
        } else if (code != ETCD_REMOTE_OUT_OF_RANGE) {
            return code;
        }
    }
    int64_t revision = 0;
    const int code = s_source_revision (self, &revision);
    return code == 0 && differs ? s_refuse_source (self, revision) : code;
}

// Copying
// ------------------------------------------------------------------------------------------

// Have a key changed or removed over there. In a copy, `theirs` is what the destination has, or NULL.
static int s_change (mirror_t *self, const Mvccpb__KeyValue *kv, bool remove, int64_t lease,
                     const Mvccpb__KeyValue *theirs)
{
    mirror_growth_t growth = {0};
    mirror_batch_measure (&self->batch, kv, remove, &growth);
    const bool is_full = !mirror_batch_takes (&self->batch, growth) ||
                         (self->seen == 0 && mirror_batch_is_ripe (&self->batch));
    const int code = is_full ? mirror_write (self) : 0;
    if (code != 0) {
        return code;
    }
    mirror_change_t *item = mirror_batch_add (&self->batch, kv->key, remove ? NULL : &kv->value);
    item->guard = theirs ? theirs->mod_revision : 0;
    item->lease = remove ? 0 : lease;
    item->version = remove ? 0 : mirror_version (self, kv);
    return 0;
}

// Whether a key that is gone from the source is left to its lease, which has expired there.
static int s_is_left_to_lease (mirror_t *self, ProtobufCBinaryData key, bool *is_left)
{
    mirror_entry_t *entry = mirror_record_entry (&self->record, key);
    *is_left = false;
    const int code =
        entry->lease == 0 ? 0 : mirror_lease_has_expired (&self->leases, entry->lease, is_left);
    if (code == 0 && *is_left) {
        entry->state = MIRROR_ENTRY_LEFT;
    }
    return code;
}

// Forget the keys whose leases have now ended on both sides. Until then the destination has such a key,
// and a new copy must know that the mirror wrote it, in case the source has created it again.
static int s_forget_expired (mirror_t *self)
{
    bool has_ended;
    const int code = mirror_leases_check_left (&self->leases, &has_ended);
    if (has_ended) {
        mirror_record_forget_left (&self->record, &self->leases);
    }
    return code;
}

// Whether a side has a key as the mirror last wrote it. kv is NULL if the side lacks the key.
static bool s_is_as_recorded (mirror_t *self, const mirror_entry_t *entry,
                              const Mvccpb__KeyValue *kv, bool is_destination)
{
    if (!kv) {
        return entry->state == MIRROR_ENTRY_ABSENT;
    }
    const bool is_written =
        entry->state == MIRROR_ENTRY_PRESENT || entry->state == MIRROR_ENTRY_LEFT;
    // A put of the same value changes only the version, and programs draw ids in that way.
    const bool is_same_put = entry->version == mirror_version (self, kv) ||
                             (is_destination && entry->mod_revision == kv->mod_revision);
    return is_written && is_same_put && entry->lease == kv->lease &&
           entry->value == mirror_record_hash (&self->record, kv->value);
}

// Decide whether the source's state of a key replaces a different one at the destination.
static int s_may_overwrite (mirror_t *self, ProtobufCBinaryData key, const Mvccpb__KeyValue *ours,
                            const Mvccpb__KeyValue *theirs, bool *may)
{
    const mirror_entry_t *entry = mirror_record_entry (&self->record, key);
    const bool went_with_lease =
        !theirs && entry->lease != 0 &&
        !mirror_lease_is_kept_since (&self->leases, entry->lease, entry->grants);
    const int64_t revision = theirs ? theirs->mod_revision : 0;
    const bool is_either =
        entry->state == MIRROR_ENTRY_UNSURE &&
        (revision == entry->mod_revision ||
         entry->value ==
             (theirs ? mirror_record_hash (&self->record, theirs->value) : MIRROR_GONE));
    *may = (self->replaces && revision <= self->replaced) || is_either || went_with_lease ||
           s_is_as_recorded (self, entry, theirs, true);
    if (*may) {
        return 0;
    }
    if (self->is_in_doubt) {
        snprintf (
            self->refusal, sizeof self->refusal,
            "the key %s is not as it was copied, and the destination cannot show that a "
            "program has changed it. The destination has probably lost changes, because it was "
            "revived, restored or created again. To copy the source again, run the command "
            "with --replace, which discards what programs have written to the destination",
            mirror_key_text (key).text);
        return ETCD_REMOTE_PRECONDITION;
    }
    if (s_is_as_recorded (self, entry, ours, false)) {
        self->kept++;
        return 0;
    }
    snprintf (self->refusal, sizeof self->refusal,
              "the source must be copied again, but the key %s has been changed both there and at "
              "the destination. Nothing that programs wrote to the destination was overwritten by "
              "this copy, and the source's latest changes may be missing there",
              mirror_key_text (key).text);
    return ETCD_REMOTE_PRECONDITION;
}

// Copy a key that the source has at `revision`. theirs is NULL if the destination lacks it.
static int s_copy_key (mirror_t *self, const Mvccpb__KeyValue *ours, const Mvccpb__KeyValue *theirs,
                       int64_t revision)
{
    int64_t lease = ours->lease;
    bool writes = false;
    int code = mirror_lease_need (&self->leases, &lease);
    if (code != 0) {
        return code;
    }
    if (theirs && (theirs->lease == lease || theirs->lease == ours->lease) &&
        mirror_version (self, ours) <= mirror_version (self, theirs) &&
        dtkv_bytes_compare (ours->value.data, ours->value.len, theirs->value.data,
                            theirs->value.len) == 0) {
        mirror_remember (self, ours->key, MIRROR_ENTRY_PRESENT, theirs);
        mirror_record_entry (&self->record, ours->key)->version = mirror_version (self, ours);
        self->higher += mirror_version (self, theirs) > mirror_version (self, ours);
        writes = mirror_revisions_is_low (&self->revisions, revision, theirs->mod_revision);
    } else {
        code = s_may_overwrite (self, ours->key, ours, theirs, &writes);
        self->higher +=
            writes && theirs && self->batch.has_versions && theirs->version >= ours->version;
    }
    return code == 0 && writes ? s_change (self, ours, false, lease, theirs) : code;
}

// Deal with a key that only the destination has.
static int s_copy_absence (mirror_t *self, const Mvccpb__KeyValue *theirs)
{
    bool is_left, removes = false;
    int code = s_is_left_to_lease (self, theirs->key, &is_left);
    if (code == 0 && !is_left) {
        code = s_may_overwrite (self, theirs->key, NULL, theirs, &removes);
    }
    return code == 0 && removes ? s_change (self, theirs, true, 0, theirs) : code;
}

// Take the next key of either side, or of both if it is the same. *more is false at the end.
static int s_merge (mirror_t *self, mirror_cursor_t *here, mirror_cursor_t *there,
                    mirror_witness_t *latest, bool *more)
{
    const Mvccpb__KeyValue *ours, *theirs;
    int code = mirror_cursor_peek (here, &ours);
    code = code ? code : mirror_cursor_peek (there, &theirs);
    *more = code == 0 && (ours || theirs);
    if (!*more) {
        return code;
    }
    int order = !ours     ? 1
                : !theirs ? -1
                          : dtkv_bytes_compare (ours->key.data, ours->key.len, theirs->key.data,
                                                theirs->key.len);
    here->at += order <= 0;
    there->at += order >= 0;
    if (order > 0) {
        return s_copy_absence (self, theirs);
    }
    self->keys++;
    self->bytes += ours->value.len;
    if (ours->mod_revision > latest->mod_revision) {
        s_witness (self, latest, ours, false);
    }
    return s_copy_key (self, ours, order == 0 ? theirs : NULL, here->revision);
}

// Go through all keys of both sides.
static int s_merge_all (mirror_t *self, mirror_cursor_t *here, mirror_cursor_t *there,
                        mirror_witness_t *latest)
{
    int code = mirror_check_destination (self);
    self->receipt.needed = self->receipt.revision; // What is there already is not written again.
    uint64_t check_ms = service_now_ms () + S_CHECK_MS;
    for (bool more = true; code == 0 && more && !self->caller->is_interrupted ();) {
        code = s_merge (self, here, there, latest, &more);
        self->show (self->caller, self->keys, self->bytes);
        code = code ? code : mirror_leases_renew (&self->leases);
        if (code == 0 && service_now_ms () >= check_ms) {
            code = mirror_check_destination (self);
            check_ms = service_now_ms () + S_CHECK_MS;
        }
    }
    return code;
}

int mirror_copy (mirror_t *self)
{
    mirror_cursor_t here = {.etcd = self->from, .db = self->db, .is_consistent = true};
    mirror_cursor_t there = {.etcd = self->to};
    const Mvccpb__KeyValue *first;
    mirror_witness_t latest = {0};
    self->keys = self->bytes = self->kept = self->higher = 0;
    mirror_abandon (self);
    self->record.sweeps++;
    if (self->receipt.revision == 0) {
        self->revisions.floor = 0; // Nothing shows that an earlier raise has lasted.
    }
    int code = mirror_check_source (self);
    if (code == 0 && self->leases.kept.count > 0) {
        self->leases.next_ms = 0; // Find the leases that have ended at the destination.
        code = mirror_leases_renew (&self->leases);
    }
    self->leases.lost = false;
    code = code ? code : mirror_cursor_peek (&here, &first);
    code = code ? code
                : mirror_revisions_secure (&self->revisions, self->to, here.revision, self->refusal,
                                           sizeof self->refusal);
    if (code == 0 && self->db) {
        code = mirror_leases_take_snapshot (&self->leases);
    }
    code = code ? code : s_merge_all (self, &here, &there, &latest);
    if (code == 0 && !self->caller->is_interrupted ()) {
        code = mirror_write (self);
        self->seen = self->taken = code == 0 ? here.revision : 0;
    }
    if (self->seen != 0) {
        mirror_record_end_sweep (&self->record);
        self->replaces = self->is_in_doubt = false;
        dt_buffer_deinit (&self->witness.key);
        self->witness = latest;
        self->witness.revision = self->seen;
    } else {
        dt_buffer_deinit (&latest.key);
    }
    mirror_cursor_deinit (&here);
    mirror_cursor_deinit (&there);
    return code;
}

// Following
// ------------------------------------------------------------------------------------------

static bool s_has_events (const mirror_t *self)
{
    return self->answer && self->answer_at < self->answer->n_events;
}

static void s_drop_answer (mirror_t *self)
{
    etcdserverpb__watch_response__free_unpacked (self->answer, NULL);
    self->answer = NULL;
    self->answer_at = 0;
}

etcd_remote_watch_t *mirror_watch (mirror_t *self)
{
    Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
    s_drop_answer (self); // what a watch before this one left comes again
    create.key = create.range_end = MIRROR_ZERO;
    create.start_revision = self->taken + 1;
    create.progress_notify = true;
    request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    request.create_request = &create;
    return etcd_remote_watch_new (self->from, &request.base);
}

static bool s_is_removal (const Mvccpb__Event *event)
{
    return event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE;
}

static int s_take_event (mirror_t *self, const Mvccpb__Event *event)
{
    int64_t lease = event->kv->lease;
    bool is_left = false;
    int code = 0;
    if (!s_is_removal (event)) {
        code = mirror_lease_need (&self->leases, &lease);
        self->has_orphan |= lease != event->kv->lease;
    } else if (!mirror_batch_find (&self->batch, event->kv->key)) {
        code = s_is_left_to_lease (self, event->kv->key, &is_left);
    }
    return code != 0 || is_left ? code
                                : s_change (self, event->kv, s_is_removal (event), lease, NULL);
}

// Add the answer's next revision to the batch, unless *is_full becomes true.
static int s_take_revision (mirror_t *self, bool *is_full)
{
    Mvccpb__Event *const *events = self->answer->events + self->answer_at;
    const int64_t revision = events[0]->kv->mod_revision;
    const size_t left = self->answer->n_events - self->answer_at;
    mirror_growth_t growth = {0};
    size_t count = 0;
    for (; count < left && events[count]->kv->mod_revision == revision; count++) {
        mirror_batch_measure (&self->batch, events[count]->kv, s_is_removal (events[count]),
                              &growth);
    }
    *is_full = !mirror_batch_takes (&self->batch, growth) ||
               (growth.count > 0 && mirror_batch_is_ripe (&self->batch));
    int code = 0;
    for (size_t i = 0; !*is_full && i < count && code == 0; i++) {
        code = s_take_event (self, events[i]);
    }
    if (code == 0 && !*is_full) {
        self->changes += count;
        self->answer_at += count;
        self->taken = self->witness.revision = revision;
        s_witness (self, &self->witness, events[0]->kv, s_is_removal (events[0]));
    }
    return code;
}

// Take what an answer says apart from its events.
static int s_take_notice (mirror_t *self, const Etcdserverpb__WatchResponse *answer)
{
    if (answer->canceled && answer->compact_revision == 0) {
        snprintf (self->refusal, sizeof self->refusal, "the watch was cancelled: %s",
                  answer->cancel_reason);
        return ETCD_REMOTE_PRECONDITION;
    }
    if (answer->canceled) {
        self->seen = 0; // what it needs was compacted
        return 0;
    }
    if (answer->n_events == 0 && !answer->created && answer->header->revision > self->taken) {
        self->taken = answer->header->revision; // a progress answer: nothing happened up to there
    }
    return 0;
}

// Fill the batch with all that has arrived. Only the first answer is waited for.
static int s_gather (mirror_t *self, etcd_remote_watch_t *watch, uint32_t wait_ms)
{
    const uint64_t end_ms = service_now_ms () + S_GATHER_MS;
    bool is_full = false;
    int code = 0;
    for (; code == 0 && self->seen != 0 && !is_full; wait_ms = 0) {
        if (s_has_events (self)) {
            code = s_take_revision (self, &is_full);
            is_full |= service_now_ms () >= end_ms;
            continue;
        }
        ProtobufCMessage *answer = NULL;
        s_drop_answer (self);
        code = etcd_remote_watch_next (watch, wait_ms, &answer);
        if (!answer) {
            break;
        }
        self->answer = (Etcdserverpb__WatchResponse *) answer;
        code = s_take_notice (self, self->answer);
    }
    return code;
}

int mirror_follow (mirror_t *self, etcd_remote_watch_t *watch, uint32_t wait_ms)
{
    int code = self->batch.is_sent ? 0 : s_gather (self, watch, wait_ms);
    if (code != 0 && !self->batch.is_sent) {
        mirror_abandon (self); // It may end in the middle of a revision.
    }
    code = code || self->seen == 0 ? code : mirror_write (self);
    code = code ? code : mirror_leases_renew (&self->leases);
    code = code ? code : s_forget_expired (self);
    if (self->leases.lost) {
        self->seen = 0; // keys went with it
    }
    if (mirror_revisions_are_due (&self->revisions, self->seen)) {
        self->seen = 0; // A new copy raises the revision, and that of every key.
    }
    return code;
}

// Revisions of a gateway also rise when leases are renewed. Nothing is missing if no key is newer than
// what was seen, and there are as many as then.
static int s_is_unchanged (mirror_t *self, int64_t revision, bool *unchanged)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    request.key = request.range_end = MIRROR_ZERO;
    request.revision = self->seen;
    request.count_only = true;
    int code = etcd_remote_call (self->from, &request.base);
    Etcdserverpb__RangeResponse *then = etcd_remote_take_answer (self->from);
    if (code == 0) {
        request.revision = revision;
        request.count_only = false;
        request.keys_only = true;
        request.min_mod_revision = self->seen + 1;
        request.limit = 1;
        code = etcd_remote_call (self->from, &request.base);
    }
    const Etcdserverpb__RangeResponse *now = code ? NULL : etcd_remote_answer (self->from);
    *unchanged = code == 0 && now->n_kvs == 0 && now->count == then->count;
    etcdserverpb__range_response__free_unpacked (then, NULL);
    return code == ETCD_REMOTE_OUT_OF_RANGE ? 0 : code; // compacted: nobody can tell
}

int mirror_is_equal (mirror_t *self, bool thorough, bool *equal, int64_t *revision)
{
    *equal = false;
    // With a backlog, each write checks the destination.
    int code = s_has_events (self) && !thorough ? 0 : mirror_check_destination (self);
    if (code != 0) {
        return code;
    }
    if (self->db) {
        *revision = self->db->revision;
        *equal = self->seen != 0 && !self->leases.lost;
        return 0;
    }
    code = s_source_revision (self, revision);
    if (code == 0) {
        *equal = self->seen >= *revision;
        if (mirror_revisions_are_due (&self->revisions, *revision)) {
            *equal = false;
            self->seen = 0;
        } else if (!*equal && thorough && self->seen != 0) {
            code = s_is_unchanged (self, *revision, equal);
        }
    }
    return code ? code
                : mirror_leases_revoke (&self->leases, *revision, *equal ? *revision : self->seen);
}

bool mirror_count_differing (mirror_t *self, uint64_t *count)
{
    mirror_cursor_t there = {.etcd = self->to, .keys_only = true};
    const uint64_t deadline_ms = service_now_ms () + S_COUNT_MS;
    uint64_t changed = 0, missing = mirror_record_count (&self->record);
    const Mvccpb__KeyValue *kv;
    int code;
    while ((code = mirror_cursor_peek (&there, &kv)) == 0 && kv &&
           (!there.page->more || service_now_ms () < deadline_ms)) {
        const mirror_entry_t *entry = mirror_record_entry (&self->record, kv->key);
        const bool is_copied = entry->state == MIRROR_ENTRY_PRESENT;
        missing -= is_copied;
        changed += !is_copied || entry->mod_revision != kv->mod_revision;
        there.at++;
    }
    const bool is_complete = code == 0 && !kv;
    if (is_complete) {
        *count = changed + missing;
    }
    mirror_cursor_deinit (&there);
    return is_complete;
}

const char *mirror_error (const mirror_t *self)
{
    const char *here = self->from ? etcd_remote_error (self->from) : "";
    return *self->refusal ? self->refusal : *here ? here : etcd_remote_error (self->to);
}

void mirror_deinit (mirror_t *self)
{
    mirror_batch_clear (&self->batch);
    s_drop_answer (self);
    mirror_record_deinit (&self->record);
    mirror_receipt_deinit (&self->receipt);
    dt_buffer_deinit (&self->witness.key);
    mirror_leases_deinit (&self->leases);
}
