// etcd_mirror - keeps one etcd equal to another one.
//
// It copies what is there, as it was at one revision, and follows the changes from then on. Both sides are
// asked by etcd's API, so either may be a gateway of ours. The revisions that wait become one transaction
// over there, as far as a batch allows. Everything may be done again: after a failure it begins at
// `seen`, or with a new copy, which changes only what differs. Programs may already write to the
// destination by then, so a new copy applies only what the source has changed.

#ifndef ETCD_MIRROR_H
#define ETCD_MIRROR_H

#include <stdbool.h>
#include <stdint.h>

#include "dtkv/service/etcd/etcd_remote.h"
#include "dtkv/service/etcd/mirror_batch.h"
#include "dtkv/service/etcd/mirror_lease.h"
#include "dtkv/service/etcd/mirror_receipt.h"
#include "dtkv/service/etcd/mirror_record.h"
#include "dtkv/service/etcd/mirror_revision.h"

enum { MIRROR_NAMED_MAX = 20 }; // Keys that get a warning.

// Changes that were not made, because others had changed their keys at the destination.
typedef struct {
    uint64_t count;
    uint64_t named[MIRROR_NAMED_MAX]; // Hashes of the keys that were reported.
    size_t named_count;
} mirror_conflicts_t;

// The latest known change of the source. A source that does not have it has lost a part of its history.
typedef struct {
    int64_t revision;     // The source had reached this revision; 0 before the first copy.
    dt_buffer_t key;      // Empty if the source had no key.
    int64_t mod_revision; // Of the key at that revision; 0 if it was deleted.
    uint64_t value;       // A hash.
} mirror_witness_t;

typedef struct {
    service_caller_t *caller; // Borrowed. Only `note` and `is_interrupted` are used.
    // Shows the progress, after each key.
    void (*show) (service_caller_t *caller, uint64_t keys, uint64_t bytes);
    etcd_remote_t *from, *to; // borrowed
    const etcd_db_t *db; // Borrowed. If the source is a snapshot, this is set and `from` is NULL.
    mirror_revisions_t revisions;
    mirror_leases_t leases;
    mirror_batch_t batch;
    mirror_record_t record;
    mirror_witness_t witness;
    mirror_receipt_t receipt;
    bool is_in_doubt; // The receipt has failed, and no copy has been completed since.
    bool replaces;    // The next copy overwrites what was there at the start, and then clears this.
    bool opens;       // The destination may lack the authentication that the source has.
    int64_t replaced; // The destination's revision at the start. Later writes are never replaced.
    bool has_orphan; // A key was taken without its lease, which had ended. Its removal comes later.
    mirror_conflicts_t withheld;
    Etcdserverpb__WatchResponse *answer; // Owned: the one that is being taken, or NULL.
    size_t answer_at;                    // Its next event.
    int64_t taken;                       // All up to this revision is over there or in the batch.
    uint64_t seen_changes;               // `changes` at `seen`.
    uint64_t higher;    // The keys that the last copy left with a higher version than the source's.
    uint64_t kept;      // The keys that the last copy left as others had written them.
    int64_t seen;       // all up to this revision is over there; 0: it has to be copied
    uint64_t keys;      // of the last copy
    uint64_t bytes;     // of these keys' values
    uint64_t changes;   // that were followed
    char refusal[1024]; // Why the mirror cannot continue; empty if it can.
} mirror_t;

// Before anything is copied, find out what the destination can do, and note what it would refuse. Fails
// with ETCD_REMOTE_EXHAUSTED if something is over a limit there, and with ETCD_REMOTE_PRECONDITION if it has
// keys that may not be replaced, or would lose the versions or the authentication. As mirror_copy.
int mirror_prepare (mirror_t *self);

// Make the other side as this one is. Returns 0, or gRPC's code, and mirror_error says why. Ends early, with 0 and
// `seen` 0, when the user interrupts it.
int mirror_copy (mirror_t *self);

// Fail if the destination does not answer. If it may have lost changes, set `seen` to 0 and fail with
// ETCD_REMOTE_OUT_OF_RANGE. The new copy then fails at any key that may be one of them. As mirror_copy.
int mirror_check_destination (mirror_t *self);

// Fail if the source has lost changes that were mirrored, as after a restore. As mirror_copy.
int mirror_check_source (mirror_t *self);

// The changes since then, one watch of them. mirror_follow returns after a batch or after wait_ms; as
// mirror_copy. Whatever it fails with, open a new watch; a new copy is needed if `seen` is 0.
etcd_remote_watch_t *mirror_watch (mirror_t *self);
int mirror_follow (mirror_t *self, etcd_remote_watch_t *watch, uint32_t wait_ms);

// Is everything over there that was here when this was called? *revision is that of this moment.
// thorough: if the revision has risen, look at all keys to see whether one has changed.
// It sets `seen` to 0 if the destination's revision is no longer far enough ahead.
// It also checks the destination, and passes on the revocations of leases.
int mirror_is_equal (mirror_t *self, bool thorough, bool *equal, int64_t *revision);

// Count the keys that the destination does not have as the mirror wrote them, or has in addition.
// False: it does not answer, or has too many keys to read them in about two seconds.
bool mirror_count_differing (mirror_t *self, uint64_t *count);

// A key for a message: bytes that are not printable are escaped, and a long key is cut.
typedef struct {
    char text[200];
} mirror_key_text_t;
mirror_key_text_t mirror_key_text (ProtobufCBinaryData key);

// Which side failed, and why.
const char *mirror_error (const mirror_t *self);

void mirror_deinit (mirror_t *self);

#endif // ETCD_MIRROR_H
