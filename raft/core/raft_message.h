// raft_message - what the cores of one group say to each other.
//
// Values only; raft/group/raft_wire.h turns them into bytes. Every message carries the sender's term,
// which is durable at the sender [RAFT-1]. All of it stays correct under loss, duplication,
// reordering and any delay [RAFT-19].

#ifndef RAFT_MESSAGE_H
#define RAFT_MESSAGE_H

#include "raft/core/raft_config.h"
#include "raft/core/raft_room.h"
#include "raft/core/raft_types.h"
#include "storage/log/log_entry.h"

// Numbers belong to the peer protocol: append-only.
typedef enum {
    RAFT_MESSAGE_VOTE = 1,         // may I lead?
    RAFT_MESSAGE_VOTE_REPLY = 2,   //
    RAFT_MESSAGE_APPEND = 3,       // entries, or none: heartbeat
    RAFT_MESSAGE_APPEND_REPLY = 4, //
    RAFT_MESSAGE_READ = 5,         // a follower asks for a read index
    RAFT_MESSAGE_READ_REPLY = 6,   //
    RAFT_MESSAGE_TRANSFER = 7,     // campaign now, in a new term [RAFT-30]
    RAFT_MESSAGE_WAKE = 8, // say something, leader! Or of a leader: I give up (raft_sleep.c)
    RAFT_MESSAGE_GONE = 9, // you have no part in the group any more (raft_retire.c)
    // Snapshots, between the snapshot actors (raft/snapshot/raft_snapshot_wire.h).
    RAFT_MESSAGE_SNAPSHOT_CHUNK = 16,
    RAFT_MESSAGE_SNAPSHOT_REPLY = 17,
    RAFT_MESSAGE_FILE_ASK = 18, // This and the next two: raft/topic/raft_files_peers.c.
    RAFT_MESSAGE_FILE_BLOCKS = 19,
    RAFT_MESSAGE_LOW_ON_SPACE = 20,
    RAFT_MESSAGE_WALL_TIME = 21, // raft/group/raft_group_wall.c
} raft_message_kind_t;

enum {
    RAFT_TERM_RUNS_MAX = 64, // of one append reply
};

typedef struct {
    raft_term_t campaign_term; // of the election; pre-vote: the one it would be. The message's term
                               // is below it in a pre-vote, else the same
    raft_index_t last_index;   // durable at the candidate [RAFT-3]
    raft_term_t last_term;     // of that entry
    uint64_t bootstrap_hash;   // while the log is empty: of the configuration the group starts
                               // with; later what it was restored from, 0: not known
    bool pre;                  // changes nothing [RAFT-7]
    bool transfer;             // the leader renounced its lease and asked for it [RAFT-8]
} raft_vote_t;

typedef struct {
    raft_term_t campaign_term; // the request's
    uint64_t directory_id;     // of the voter's data directory [RAFT-29]
    bool pre;                  // the request's
    bool granted;
    uint64_t cluster_time_ms; // The group's time as the voter has heard it (raft_time.c), or 0.
    uint64_t time_position;   // Names the last entry of the log that it was heard with.
} raft_vote_reply_t;

typedef struct {
    raft_index_t prev_index; // the entry before the first one
    raft_term_t prev_term;   // of that entry
    raft_index_t commit;     // the leader's; the follower caps it by what this message verifies
    uint64_t round;          // of the term: an ack of it confirms what was asked before it began
    uint64_t directory_id; // of the data directory the group knows the follower by; 0: of none yet
    bool sleep;            // no entries: sleep, if nothing is missing
    bool no_reads;         // answer no reads without asking (raft_replica.c)
    bool is_express;       // A heartbeat that may overtake entries, and so may its answer.
    bool is_behind;        // The follower is far behind `commit` (raft_lag.c).
    bool is_rolled_back;   // It has lost entries that it had acknowledged (raft_rollback.c).
    uint64_t cluster_time_ms; // the leader's (raft_time.c); 0: not said
    uint64_t origin;          // what the group was restored from (raft_origin.c); 0: not known
    raft_index_t astray;      // the follower's state was wrong after this entry; 0: it is not
    log_batch_t *batch;       // owned reference; NULL: no entries
    raft_index_t first, last; // part of the batch; first == prev_index + 1
} raft_append_t;

typedef struct {
    uint64_t round;        // highest heard in this term
    uint64_t directory_id; // of the follower's data directory [RAFT-29]
    curve_key_t key;      // of the follower's, if the configuration does not have it; else all zero
    raft_index_t match;   // verified against this leader and durable [RAFT-15]
    raft_index_t last;    // of the follower's log, for those who watch
    raft_index_t applied; // for those who watch
    bool rejected;        // prev was not found; the rest is set:
    raft_index_t prev_index;                  // the request's
    uint32_t runs_count;                      // of runs
    raft_term_run_t runs[RAFT_TERM_RUNS_MAX]; // the follower's log up to prev_index, ascending,
                                              // from its commit index (which no leader disagrees
                                              // with) on, or the last of it; runs[0].first may be 0
    raft_index_t runs_last;                   // where the last run ends
    bool repairing;                           // its match does not count in any quorum [DISK-12]
    bool stalled; // its disk has not answered for an election timeout: it confirms nothing
    raft_room_t memory_room; // what its memory has room for
    raft_room_t disk_room;   // and its disk; NONE: it takes no entries
    uint64_t clock_ns;       // what its clock shows [LEASE-5]; 0: not said
    uint16_t promise_ms;     // A lease may rest on this answer for so long [LEASE-7].
    bool is_express;         // It answers an express heartbeat.
    bool asleep;             // it sleeps
    uint32_t level;          // what it can apply (base/dt_level.h)
    raft_state_mark_t mark;  // what its state was lately
    raft_index_t astray;     // its state was wrong after this entry, and waits for a snapshot
} raft_append_reply_t;

typedef struct {
    uint64_t sequence; // chosen by the follower, ascending in its life
    bool no_lease;     // ask a quorum though the leader has a lease
    bool wants_lease;  // so that reads need no questions (raft_replica.c)
    bool repairs;      // say at once how far the log reaches, and nothing else [DISK-12]
    bool wants_time;   // For a backup: name an entry that has the group's present time.
} raft_read_message_t;

typedef struct {
    uint64_t sequence;  // the request's
    raft_index_t index; // to have applied; 0 when rc is not 0
    raft_index_t last;  // of the leader's log; 0: from somebody else
    int rc;             // 0, or why not: NOT_LEADER, NOT_READY, BUSY
    uint32_t lease_ms;  // from the question on no write is committed without the asker; 0: none
} raft_read_reply_t;

typedef struct {
    uint64_t cluster_time_ms; // as in appends
} raft_transfer_message_t;

typedef struct {
    raft_index_t config_index; // of the committed configuration without the receiver; 0: the
                               // sender's node has let the group go for good
    uint64_t revival;          // not 0: the group has been revived so often (raft_revival.c)
} raft_gone_t;

typedef struct raft_message {
    raft_message_kind_t kind;
    raft_node_id_t from, to;
    raft_term_t term; // the sender's
    bool stranger;    // nobody knows the sender as a member: it may only be turned away
    // Where the sender is, in votes and in appends to a follower that was not heard lately: it may
    // know no configuration with the sender, and so have nowhere to answer. "": not said.
    char from_peer[RAFT_ENDPOINT_BYTES_MAX + 1];
    union {
        raft_vote_t vote;
        raft_vote_reply_t vote_reply;
        raft_append_t append;
        raft_append_reply_t append_reply;
        raft_read_message_t read;
        raft_read_reply_t read_reply;
        raft_transfer_message_t transfer;
        raft_gone_t gone;
    };
} raft_message_t;

// Allocate a zeroed message.
raft_message_t *raft_message_new (raft_message_kind_t kind);

// Free a message and its reference to a batch. Accepts NULL.
void raft_message_destroy (raft_message_t **self_p);

// The name of a kind in lower case.
const char *raft_message_name (raft_message_kind_t kind);

static inline bool raft_message_is_of_files (uint8_t kind)
{
    return kind >= RAFT_MESSAGE_FILE_ASK && kind <= RAFT_MESSAGE_LOW_ON_SPACE;
}

#endif // RAFT_MESSAGE_H
