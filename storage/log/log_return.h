// log_return - prepares the files of a replica that returns to a node from which it was removed.
//
// The replica begins with an empty log, but it is not a new member. Its earlier life has voted and
// has acknowledged entries, and a node that lags may still count it in an old configuration. So:
//
// - It keeps its term and vote, and therefore neither votes twice nor follows a deposed leader.
// - It begins like a replica whose log was damaged [DISK-12]. It does not vote, and counts in no
//   quorum, until its log reaches as far as that of a leader of its term or a later one.
//
// If the term and vote are lost, the caller must supply the term of a leader whose committed
// configuration does not have this node as a voter. Every leader that the earlier life helped to
// elect has that term at most. A later candidate that it voted for campaigned in a configuration
// that has been replaced, and cannot win. The replica takes that term with its vote already cast.
//
// All work is done in groups/removed-<group id>, which gets its old name last. A crash therefore
// leaves a group that is still removed, and the steps can be repeated. Releases 0.1.0 and 0.2.0 read
// the result as a log under repair. Pure: I/O through the vfs; it may suspend the calling fiber.

#ifndef LOG_RETURN_H
#define LOG_RETURN_H

#include "base/dt_env.h"
#include "storage/storage_identity.h"
#include "storage/vfs/vfs.h"

typedef struct {
    vfs_t *vfs;                  // Borrowed. Its root holds the directory `groups`.
    const dt_env_t *env;         // Borrowed.
    storage_identity_t identity; // Of the replica.
    uint64_t term;               // Of a leader, as described above; 0 if the caller knows none.
    uint32_t segment_bytes;      // See log_store_options_t.
} log_return_options_t;

// Whether the replica can return safely; nothing is modified. DT_ERR_DENIED: no term was supplied,
// and the replica's own cannot be read.
int log_return_check (const log_return_options_t *options);

// Give a group that the catalog does not list as hosted its directory back, durably. Its old log
// and snapshots are deleted. Errors of log_return_check and of the disk.
int log_return_prepare (const log_return_options_t *options);

#endif // LOG_RETURN_H
