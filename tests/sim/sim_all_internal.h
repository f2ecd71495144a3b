// sim_all_internal - what the files of sim_all share.
//
//     sim_all.c            a run and its phases
//     sim_all_calls.c      how a user gets a request answered, and what must hold for each reply
//     sim_all_deadlines.c  timers, keys and leases whose end is timed by the world's clock
//     sim_all_members.c    changes of members by hand
//     sim_all_addresses.c  nodes that come back at other addresses
//     sim_all_backup.c     saves and restores backups
//     sim_all_dump.c       reads all data through the protocol
//     sim_all_revive.c     loses a majority of the nodes, revives the groups, and brings it back
//     sim_all_topics.c     restores topics of the backup into the running cluster
//     sim_all_imports.c    checks the versions of imported keys
//     sim_all_types.c      checks that types move and go with their keys

#ifndef SIM_ALL_INTERNAL_H
#define SIM_ALL_INTERNAL_H

#include <limits.h>

#include "dtkv/service/backup/backup_reader.h"
#include "tests/sim/sim_all.h"
#include "tests/sim/sim_generator.h"
#include "tests/sim/sim_ledger.h"
#include "tests/sim/sim_plans_internal.h"

enum {
    SIM_ALL_DRAWING = 4,                  // The users below this number draw their requests.
    SIM_ALL_TIMEKEEPER = SIM_ALL_DRAWING, // This one sets the deadlines.
    SIM_ALL_ADMIN,                        // This one sends the requests of sim_all_call.
    SIM_ALL_USERS,
    SIM_ALL_FIRST_CLIENT = 800, // A user's number as a client of the world is this much higher.
    SIM_ALL_CROSS_CLIENT = 850, // That of the clients of sim_cross.
    SIM_ALL_DEADLINES_MAX = 16,
    SIM_ALL_WITHIN_S = 90, // For everything that is awaited while there are no faults.
    SIM_ALL_RESTORED_CLUSTER_ID = 78,
};

// The subtree of the deadlines. It moves between groups, and no other user writes there.
#define SIM_ALL_DEADLINES_PATH "deadlines"

typedef struct {
    sim_request_t request;
    protocol_request_t sent; // Its operation is 0 unless a request is open.
    uint32_t attempts_left;
    uint32_t redirects;
    uint32_t node;          // Where the latest attempt has gone.
    uint32_t wait_ms;       // For the reply to one attempt.
    uint64_t first_attempt; // The id of the request when it was first sent.
    int64_t next_ns;        // Of the next attempt or request.
} sim_all_user_t;

typedef struct {
    char path[64]; // Of what disappears when the deadline passes.
    int64_t length_ns;
    int64_t wall_ms;  // The time of day of a timer whose length is 0. Otherwise 0.
    bool was_due;     // A group that had such a timer has applied an entry of that wall time.
    int64_t asked_ns; // When it was first asked for.
    int64_t
        served_ns;   // For how long its group has worked without faults since it was acknowledged.
    uint32_t group;  // The group that was last seen to have it.
    bool is_pending; // It was acknowledged, and has not passed.
    bool has_passed;
    bool is_present; // Before the entry that is being applied.
} sim_all_deadline_t;

// What a node's settings say about addresses, and what its book has held in this life.
typedef struct {
    raft_config_t members;   // Empty until the operator has corrected them.
    raft_node_info_t seed;   // Its peer address is empty if there is none.
    raft_node_info_t former; // An address that the node has left; its id is 0 if there is none.
    uint64_t book_version;
    uint64_t serials[SIM_CLUSTER_NODES_MAX + 1];
} sim_all_settings_t;

typedef struct sim_all sim_all_t;

typedef struct {
    sim_all_t *all;
    sim_ledger_t ledger;
    uint64_t switch_index; // Of the latest move out of the group.
    sim_nodes_t left_out;  // The nodes whose replicas a revival has left out.
    uint64_t old_version;  // Of the key that the present entry imports; 0 if there was none.
    uint64_t old_content;  // A hash of that key's value and session.
    dt_buffer_t typed;     // What sim_all_types.c has seen before the present entry.
} sim_all_group_t;

struct sim_all {
    sim_plans_t *plans;     // Owned. NULL once the backup is restored.
    sim_cluster_t *cluster; // That of `plans`, and then the restored one, which is owned.
    sim_cluster_director_t director;
    sim_port_reply_fn *world_reply; // Takes the replies to the world's own clients.
    sim_all_totals_t *totals;
    dt_random_t random;
    sim_generator_t *generator; // Owned.

    uint32_t groups_count; // The groups with data. The operator may add and remove one more.
    sim_all_group_t groups[SIM_CLUSTER_GROUPS_MAX]; // By id - 1.

    sim_cross_t *cross; // Owned. NULL once its history is judged.
    sim_all_user_t users[SIM_ALL_USERS];
    bool is_busy;           // Users begin new requests.
    int64_t pause_ns;       // The longest time between two requests of a user.
    uint64_t attempts;      // Of all users so far.
    protocol_reply_t reply; // The last one to SIM_ALL_ADMIN. Its body is in `reply_body`.
    dt_buffer_t reply_body;
    dt_buffer_t floors; // Numbers that must not fall (sim_all_calls.c).
    dt_buffer_t hashes; // Of the messages of each topic in the last dump (sim_all_dump.c).

    sim_all_deadline_t deadlines[SIM_ALL_DEADLINES_MAX];
    uint32_t deadlines_count;
    uint32_t deadlines_wanted; // The timekeeper sets deadlines until there are so many.
    int64_t timed_ns;          // When their `served_ns` was last brought up to date.

    sim_all_settings_t settings[SIM_CLUSTER_NODES_MAX + 1]; // By id.
    uint32_t moves_count;                                   // Times that addresses were changed.

    char directory[PATH_MAX / 2]; // A real one, for backups. Empty until it is made.
};

static inline uint64_t sim_all_below (sim_all_t *self, uint64_t bound)
{
    return dt_random_below (&self->random, bound);
}

// sim_all.c
// Let time pass until `lacks` returns NULL instead of what is not yet as it should be.
void sim_all_await (sim_all_t *self, const char *(*lacks) (sim_all_t *) );

// sim_all_calls.c
// Send the attempts and the new requests that are due, and return when the next will be.
int64_t sim_all_users_act (sim_all_t *self);
void sim_all_user_take (sim_all_t *self, sim_all_user_t *user, const protocol_reply_t *reply);
// Open the user's request. It is repeated until it has a final reply or no attempts are left.
void sim_all_user_begin (sim_all_t *self, sim_all_user_t *user, uint32_t attempts);
// Send the request of SIM_ALL_ADMIN, and let time pass until it has ended. Returns the code of `reply`.
uint32_t sim_all_call_once (sim_all_t *self, uint32_t wait_ms);
// The same for a request that follows a rule of the generator, and is repeated until it succeeds or is
// refused by the store. It does not follow MOVED. Returns a cursor on the body of the reply.
msgpack_cursor_t sim_all_call (sim_all_t *self, uint32_t operation, sim_fact_t about,
                               const char *rule);
// The same for a request with this body.
msgpack_cursor_t sim_all_call_with (sim_all_t *self, uint32_t operation, uint32_t group,
                                    const dt_buffer_t *body);

// sim_all_deadlines.c
// Have the timekeeper begin its next request, if there is one.
void sim_all_deadlines_draw (sim_all_t *self, sim_all_user_t *user);
void sim_all_deadlines_take (sim_all_t *self, sim_all_user_t *user, const protocol_reply_t *reply);
// A sim_ledger_entry_fn, whose argument is a sim_all_group_t.
void sim_all_deadlines_see_entry (void *argument, const dtkv_store_t *store,
                                  const dt_entry_t *entry, bool is_applied);
// Set all wall clocks so far ahead of the world's.
void sim_all_deadlines_set_clocks (sim_all_t *self, int64_t ahead_ms);
// Check that none is late, and return when to do so again.
int64_t sim_all_deadlines_act (sim_all_t *self);

// sim_all_members.c
// These need a cluster that is in order and has no faults.
void sim_all_remove_spare_group (sim_all_t *self);
void sim_all_change_members (sim_all_t *self);

// sim_all_addresses.c
// Restart one node, two or all at other addresses. It may be called during faults.
void sim_all_change_addresses (sim_all_t *self, bool is_in_order);
void sim_all_configure_addresses (sim_all_t *self, uint32_t id, sim_node_options_t *options);
// Check that the node has not gone back to an older announcement.
void sim_all_check_book (sim_all_t *self, const sim_cluster_node_t *node);
// For sim_all_await: all groups and the catalog record the real addresses.
const char *sim_all_lacks_addresses (sim_all_t *self);

// sim_all_backup.c
// Save a backup as a node does on its schedule. It may fail only while there are faults.
bool sim_all_backup_save (sim_all_t *self);
// Restore the last backup onto an empty disk, for one of the members.
void sim_all_backup_restore (sim_all_t *self, vfs_sim_disk_t *disk, raft_config_t *members,
                             uint32_t node_id);
// Restore some topics of the last backup into the running cluster, which must have no faults.
void sim_all_backup_restore_topics (sim_all_t *self);
void sim_all_backup_delete (sim_all_t *self);

// sim_all_revive.c
// These are called in this order, in a cluster of three nodes without faults.
// Cut off a node that has every group while the others go on, and return its id; 0 if there is none.
uint32_t sim_all_revive_cut_off (sim_all_t *self);
// Once the users have stopped, lose the other nodes and revive the groups that needed them.
void sim_all_revive (sim_all_t *self, uint32_t survivor);
// The lost nodes return while no user is busy.
void sim_all_revive_return (sim_all_t *self, uint32_t survivor);

// sim_all_topics.c
// Restore some topics of one saved group in place, and compare them with the backup.
void sim_all_restore_topics (sim_all_t *self, backup_reader_t *reader, const backup_group_t *group);

// sim_all_imports.c
// A sim_ledger_entry_fn, whose argument is a sim_all_group_t.
void sim_all_imports_see_entry (void *argument, const dtkv_store_t *store, const dt_entry_t *entry,
                                bool is_applied);

// sim_all_types.c
// A sim_ledger_entry_fn, whose argument is a sim_all_group_t.
void sim_all_types_see_entry (void *argument, const dtkv_store_t *store, const dt_entry_t *entry,
                              bool is_applied);

// sim_all_dump.c
// Whether a topic has the messages that it had in the last dump. `first` and `end` are as they were then.
bool sim_all_has_dumped_messages (sim_all_t *self, sim_fact_t topic, uint64_t first, uint64_t end);
// Append what all groups answer about their data, as lines of text. They must be read-only.
void sim_all_dump (sim_all_t *self, dt_buffer_t *text);
// Read everything again, and compare it with an earlier dump.
void sim_all_compare (sim_all_t *self, const dt_buffer_t *before, const char *event);
// The same after a restore, whose void sessions must have no replies.
void sim_all_compare_restored (sim_all_t *self, const dt_buffer_t *before);

#endif // SIM_ALL_INTERNAL_H
