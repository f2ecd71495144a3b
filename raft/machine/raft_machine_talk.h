// raft_machine_talk - what machines that know the protocol are told, and asked, beside
// dt_machine_ops_t.

#ifndef RAFT_MACHINE_TALK_H
#define RAFT_MACHINE_TALK_H

#include <stdint.h>

#include "raft/core/raft_config.h"
#include "raft/machine/dt_machine.h"
#include "raft/machine/raft_disk.h"
#include "raft/machine/raft_feed.h"
#include "raft/machine/raft_history.h"
#include "raft/machine/raft_judge.h"
#include "raft/machine/raft_pacer.h"
#include "raft/machine/raft_past.h"
#include "raft/machine/raft_relay.h"
#include "raft/machine/raft_takes.h"
#include "storage/snapshot/snapshot_check.h"
#include "transport/net/net_actor.h"

typedef enum {
    RAFT_COPIES_NONE,
    RAFT_COPIES_MAYBE,
    RAFT_COPIES_URGENT, // Clients may be waiting for them.
} raft_copies_wanted_t;

// Any may be NULL, and each is called with machines of every kind.
typedef struct {
    // The group's time, before reads.
    void (*tell_time) (dt_machine_t *machine, uint64_t cluster_ms);
    // The group's time of day, before reads.
    void (*tell_wall_time) (dt_machine_t *machine, uint64_t wall_ms);
    // As dt_machine_ops_t.due_ms, but by the leader's wall clock. It is never 0.
    uint64_t (*wall_due_ms) (const dt_machine_t *machine);
    // The group's settings for it, at the start and when they have changed.
    void (*tell_settings) (dt_machine_t *machine, const group_settings_t *settings);
    // Who asks what is read or asked of streams next: transport_message_t.who.
    void (*tell_who) (dt_machine_t *machine, uint64_t who);
    // Why the request answered last was refused (see protocol_why_end); NULL or empty: its code says
    // it all.
    const dt_buffer_t *(*why) (const dt_machine_t *machine);
    // The name of an application's machine, whose slow entries are logged. NULL for other machines.
    const char *(*name) (const dt_machine_t *machine);
    // The limits that requests to a machine have, for hello.
    net_limits_fn *limits;
    // What the machine charges long work to, at the start and after each restored snapshot.
    void (*tell_pacer) (dt_machine_t *machine, raft_pacer_t *pacer);
    // Let the time pass that the machine has charged. Only a simulator has this function.
    void (*take_time) (dt_machine_t *machine, uint64_t work_ns);
    // The work that a write is expected to cause.
    net_weigh_fn *weigh;
    // Whether a write may enter the log.
    raft_judge_fn *judge;
    // Find open sessions whose principal was removed. Writes at most count_max ids, returns how many.
    uint32_t (*orphans) (dt_machine_t *machine, uint64_t *session_ids, uint32_t count_max);
    // Whether a change of the access rules could end something now, so that it cannot wait for a write.
    bool (*wants_rules) (const dt_machine_t *machine);
    // The client id with which the next entries were sent: net_request_t.client_id, or 0 if this node
    // did not receive them from a client. It must not change any result.
    void (*tell_sender) (dt_machine_t *machine, uint64_t client_id);
    // Why the request answered last got BUSY or SPANS_GROUPS. The next two are set if this is.
    raft_obstacle_t (*obstacle) (const dt_machine_t *machine);
    // A number that changes when such a read may get another answer. Asked only after an obstacle.
    uint64_t (*releases) (const dt_machine_t *machine);
    // Whether the next reads may be stale. At first they may not.
    void (*tell_stale) (dt_machine_t *machine, bool is_stale);
    // Whether the machine's state stays as it is until restore_finish, and restore_begin forgets a
    // restore that was not finished. Asked once, before the machine is used.
    bool (*restores_aside) (const dt_machine_t *machine);
    // Whether restore_finish would now give the machine a state with another digest than this. False if
    // the machine cannot tell beforehand.
    bool (*restores_other_digest) (const dt_machine_t *machine, uint64_t digest);
    // What checks the machine's snapshots, or NULL. Asked once, before the machine is used.
    snapshot_check_new_fn *(*snapshot_check) (const dt_machine_t *machine);
    // The group's feature level at the index of the snapshot that was just restored. Later levels
    // come with CONFIG entries.
    void (*tell_level) (dt_machine_t *machine, uint32_t level);
    // What the machine adds to positions in the log when it gives indexes to clients. It only grows.
    uint64_t (*index_offset) (const dt_machine_t *machine);
    // Whether clients may come with the indexes of other groups (protocol_index.h).
    bool (*is_sharded) (const dt_machine_t *machine);
    // The id of the last entry that has asked for all earlier states to leave the files; 0: none has.
    uint64_t (*erasure) (const dt_machine_t *machine);
    // What the reply to a request with this net_request_t.tracked_id says about the present state.
    protocol_changed_t (*changed) (const dt_machine_t *machine, uint64_t tracked_id);
    // How a machine keeps its state in files of its own.
    const raft_disk_ops_t *disk;
    // How the machine's history survives a restart.
    const raft_history_ops_t *history;
    // How the machine answers queries about its distant past.
    const raft_past_ops_t *past;
    // The feed by which the watch actor serves the machine's streams. If there is none, the machine's
    // own actor serves them, through the stream_* functions.
    raft_feed_t *(*feed) (dt_machine_t *machine);
    // The outbox of a machine that can have topics (raft_topic_outbox.h), or NULL.
    struct raft_topic_outbox *(*outbox) (dt_machine_t *machine);
    // Whether a write to such a machine may append messages. Set if `outbox` is.
    bool (*publishes) (uint16_t operation, const uint8_t *body, size_t bytes);
    // Such a machine can get messages from its files through the log (raft_group_copies.h). plan_copy
    // appends the plan of a read and the start of an entry's payload, and returns the entry's operation,
    // or 0 if it needs nothing. Without a plan, the payload is complete. Both are set if `outbox` is.
    raft_copies_wanted_t (*may_want_copies) (const dt_machine_t *machine);
    uint16_t (*plan_copy) (dt_machine_t *machine, dt_buffer_t *plan, dt_buffer_t *payload);
    // Have each take of such a machine judged. If some are to end, append the payload of the entry that ends
    // them, and return its operation; otherwise return 0. Set if `outbox` is.
    uint16_t (*review_takes) (dt_machine_t *machine, raft_take_judge_fn *judge, void *argument,
                              dt_buffer_t *payload);
} raft_machine_talk_t;

static inline bool raft_machine_is_on_disk (const raft_machine_talk_t *talk,
                                            const dt_machine_t *machine)
{
    return talk->disk && talk->disk->is_on_disk (machine);
}

#endif // RAFT_MACHINE_TALK_H
