// raft_topic_messages - what a machine's actor sends to the actor that has the group's message files.

#ifndef RAFT_TOPIC_MESSAGES_H
#define RAFT_TOPIC_MESSAGES_H

#include "raft/machine/raft_machine_actor.h"
#include "raft/machine/raft_topic_outbox.h"
#include "raft/machine/raft_turns.h"
#include "transport/net/net_messages.h"

enum {
    MACHINE_TOPIC_CHANGES = 390, // raft_topic_changes_t
    MACHINE_TOPIC_READ,          // raft_topic_read_t: answered to the client
};

typedef struct {
    actor_message_t message;
    raft_topic_outbox_t outbox; // Owned.
} raft_topic_changes_t;

enum { RAFT_TAKEN_ELEMENTS = 7 }; // Of the reply to a take, without a page.

// The reply to a take, which leaves with its job's message if that is at hand (docs/design/topics.md).
typedef struct {
    int64_t work_ns; // How long its entry took to apply.
    size_t bytes;    // 0 in any other read.
    uint8_t elements[RAFT_TAKEN_ELEMENTS * MSGPACK_HEADER_BYTES_MAX];
} raft_taken_t;

typedef struct {
    actor_message_t message;
    raft_job_t job;           // For the receiver's queues.
    net_requests_t *requests; // Owned: one request. NULL if the read is for a copy.
    machine_copy_t *copy;     // Owned; or NULL. It goes to the group's actor.
    uint64_t index;           // For the reply.
    uint64_t digest;          // Likewise, if the request asks for it.
    raft_taken_t taken;
    raft_topic_plan_t plan;
    size_t tail_bytes; // Of the file's unfinished block; 0 if it has none.
    uint8_t tail[];
} raft_topic_read_t;

#endif // RAFT_TOPIC_MESSAGES_H
