// cross_transaction - a request that the coordinator works on. Only for the coordinator's own files.
//
// cross_attempt.c begins an attempt, and cross_divide.c gives it its parts. It then goes through these phases:
//
//     READING --> CHECKING                     cross_read.c
//     PREPARING --> DECIDING --> COMMITTING    cross_prepare.c, then cross_decide.c
//
// Before COMMITTING, an attempt can be refused or replaced by another. So a function that takes a step, or an
// answer, may free the transaction.

#ifndef CROSS_TRANSACTION_H
#define CROSS_TRANSACTION_H

#include "base/dt_by_id.h"
#include "dtkv/cluster/crossing/cross_coordinator.h"
#include "dtkv/cluster/crossing/cross_listing.h"
#include "dtkv/cluster/crossing/cross_survey.h"
#include "dtkv/core/modules/cross/dtkv_spread.h"
#include "dtkv/core/tree/dtkv_rows.h"

typedef enum { READING, CHECKING, PREPARING, DECIDING, COMMITTING } cross_phase_t;
typedef enum { NEW, ASKED, QUEUED, VOTED } cross_state_t;

typedef struct {
    uint32_t group;
    cross_state_t state;
    uint32_t round;
    uint16_t reason;     // Of its refusal,
    dt_buffer_t text;    // and the message, with a NUL.
    dt_buffer_t outcome; // The vote points into these two.
    dt_buffer_t vote;
    dt_buffer_t findings;        // Of its latest vote,
    uint64_t first_index, index; // and the entries of its first and its latest one.
    bool is_stale;               // The request has been rewritten since.
    bool is_nudged;              // Its turn has come before the answer that it has to wait.
    dt_buffer_t seen;            // From its verdict on READ.
    dt_buffer_t renames;         // From its latest verdict on PREPARE (dtkv_return_note_rename).
    bool is_touching;            // A touch has not been answered yet.
    bool asks_first;             // The group's leader asks this node before it gives the hold up.
} cross_part_t;

typedef struct {
    uint64_t id;
    net_requests_t *request; // Owned.
    struct cross_home *home;
    uint32_t attempts;
    bool only_makes_way, is_read, is_ordered;
    bool is_strict;       // See dtkv_meters.h. If it has parts, it is then ordered too.
    bool needs_figures;   // Its groups renew them before the next attempt.
    bool has_exceeded;    // Its parts have seemed to exceed a quota before.
    bool is_spanning;     // The home has said so.
    bool is_unsupported;  // A group cannot take part.
    const char *obstacle; // The limit that has kept it from being divided; or NULL.
    bool has_asked_again; // After a group's refusal.
    bool is_described;    // The home has told its sessions,
    dt_buffer_t sessions; // which are these.
    bool is_long;         // It has been admitted with a long reply.
    uint32_t conflicts;   // That a read has had.

    // Of the attempt.
    cross_phase_t phase;
    bool is_whole; // The home gets the request undivided.
    bool gives_up; // It cannot be divided.
    bool is_answered;
    uint32_t ticks;
    uint32_t unanswered;            // Parts that have not answered their READ, CHECK or COMMIT.
    bool has_conflict, is_too_long; // Of the present round of a read.
    dtkv_rows_t secret_sources;     // For dtkv_piece_mark, as the home has listed them.
    dt_buffer_t mounted;            // Of a read: a run of the paths that are given to other groups.
    bool has_lost_commit;
    uint64_t since, mounts;
    dtkv_spread_t spread; // If it is used, `split` divides its result.
    dtkv_split_t split;
    dt_buffer_t outcome;
    size_t count;        // Of the parts. The first is the home's.
    cross_part_t *parts; // Owned.
    dtkv_vote_t *votes;  // Owned.
    net_answer_t kept;   // What the home has recorded, while the true reply is awaited.
    dt_buffer_t kept_body;
} cross_transaction_t;

typedef struct cross_home {
    uint64_t group;
    uint64_t index;        // The latest that this node has heard of.
    uint64_t mounts;       // The digest under which the routes were learnt.
    dt_buffer_t forgotten; // The ids of finished transactions that it still has records of.
    bool is_deciding; // It has been sent a DECIDE since the last tick, which has taken those along.
} cross_home_t;

struct cross_coordinator {
    cross_port_t port;
    cross_routes_t *routes;
    uint32_t node_id;
    uint64_t next_id;
    dt_by_id_t transactions; // Owned.
    dt_by_id_t homes;        // Owned, by group.
    cross_surveys_t surveys;
    cross_listings_t listings;
    bool has_forgotten;
    dt_buffer_t body, votes; // Scratch.
};

// cross_transaction.c

// The position of a group's part; `count` if it has none.
size_t cross_transaction_part_in (const cross_transaction_t *transaction, uint32_t group);

// Free all parts except the first `kept`.
void cross_transaction_drop_parts (cross_transaction_t *transaction, size_t kept);

// Free a transaction that is not in the coordinator's table, and its request.
void cross_transaction_free (void *argument);

// Take the attempt out of the coordinator's table, so that late answers do not find it.
void cross_transaction_unlist (cross_coordinator_t *self, const cross_transaction_t *transaction);

// A step with the whole request as its body.
dtkv_cross_step_t cross_transaction_step (const cross_coordinator_t *self,
                                          const cross_transaction_t *transaction,
                                          dtkv_cross_kind_t kind);

// Note in a step which space a group needs for this write.
void cross_step_set_needs (dtkv_cross_step_t *step, uint16_t operation, msgpack_slice_t body);

// Copy a vote. False if it is malformed.
bool cross_transaction_take_vote (cross_transaction_t *transaction, size_t at,
                                  msgpack_slice_t encoded);

// Whether the conditions have chosen other operations for a part than those that it has tried.
bool cross_transaction_has_tried_others (const cross_transaction_t *transaction, size_t at);

// Copy the message and the reason of a reply.
void cross_part_keep_text (cross_part_t *part, const protocol_reply_t *reply);

// The answer with a part's message and reason. It borrows the message.
net_answer_t cross_answer_with_text (net_answer_t answer, const cross_part_t *part);

// Whether a part's group holds paths for it, or has queued it.
bool cross_transaction_has_hold (const cross_transaction_t *transaction, size_t at);

// Tell the groups to give up their holds.
void cross_transaction_release (cross_coordinator_t *self, cross_transaction_t *transaction);

// Answer the client, unless that has been done.
void cross_transaction_answer (cross_coordinator_t *self, cross_transaction_t *transaction,
                               const net_answer_t *answer);

// Answer from the votes of all parts.
void cross_transaction_answer_joined (cross_coordinator_t *self, cross_transaction_t *transaction,
                                      uint64_t index);

// Answer, unless that has been done, and free the transaction.
void cross_transaction_end (cross_coordinator_t *self, cross_transaction_t *transaction,
                            const net_answer_t *answer);

// Release the holds, answer, and free the transaction.
void cross_transaction_refuse (cross_coordinator_t *self, cross_transaction_t *transaction,
                               net_answer_t answer);

// Release the holds, and hand the request back to the port, because its reply is long.
void cross_transaction_postpone (cross_coordinator_t *self, cross_transaction_t *transaction);

// cross_attempt.c

// Begin an attempt under a new id.
void cross_transaction_begin (cross_coordinator_t *self, cross_transaction_t *transaction);

// Take the home's answer to DESCRIBE.
void cross_transaction_on_described (cross_coordinator_t *self, cross_transaction_t *transaction,
                                     const cross_heard_t *heard);

// Release the holds, and begin another attempt unless there have been too many.
void cross_transaction_begin_again (cross_coordinator_t *self, cross_transaction_t *transaction);

// The verdicts after which the request has still to be carried out. Returns false for the others.
bool cross_transaction_follow (cross_coordinator_t *self, cross_transaction_t *transaction,
                               const cross_heard_t *heard);

// A group has not applied a step, or nobody knows whether it has.
void cross_transaction_on_trouble (cross_coordinator_t *self, cross_transaction_t *transaction,
                                   size_t at, const protocol_reply_t *reply);

// cross_divide.c

// Give a new attempt its parts, or set `is_whole`.
void cross_divide (cross_coordinator_t *self, cross_transaction_t *transaction);

// The index that a part's group must exceed if it loses a mount point; otherwise 0. No other part has
// given out a higher one for its paths, because it has held them since its first vote. The margin
// also puts the others' commits below it, which a watch needs in order to continue in this group.
uint64_t cross_divide_least_index (const cross_transaction_t *transaction, size_t at);

// Rewrite the request with what the parts have found. If that changes it, all votes are out of date.
void cross_divide_again (cross_coordinator_t *self, cross_transaction_t *transaction);

// Write a part as an ordinary request into self->body, and return its operation.
uint16_t cross_divide_write_part (cross_coordinator_t *self, const cross_transaction_t *transaction,
                                  size_t at);

// cross_prepare.c

// Ask a part's group to hold its paths and to vote.
void cross_prepare_part (cross_coordinator_t *self, cross_transaction_t *transaction, size_t at);

// Take the next step, unless an answer is awaited.
void cross_prepare_advance (cross_coordinator_t *self, cross_transaction_t *transaction);

// Take a group's answer to PREPARE.
void cross_prepare_on_heard (cross_coordinator_t *self, cross_transaction_t *transaction, size_t at,
                             const cross_heard_t *heard);

// cross_decide.c

// Send the votes to the home. All other parts must have voted on the request as it is now.
void cross_decide (cross_coordinator_t *self, cross_transaction_t *transaction);

// Take the home's answer to DECIDE.
void cross_decide_on_heard (cross_coordinator_t *self, cross_transaction_t *transaction,
                            const cross_heard_t *heard);

// Take a group's answer to COMMIT.
void cross_decide_on_committed (cross_coordinator_t *self, cross_transaction_t *transaction,
                                size_t at, const cross_heard_t *heard);

// cross_coordinator.c

// Send a step that has no body. Only the answers to COMMIT and TOUCH are heard.
void cross_coordinator_send_short (cross_coordinator_t *self, uint32_t group,
                                   dtkv_cross_step_t step);

// The cross_heard_fn of all steps except those of cross_read.c. Its argument is the coordinator.
void cross_coordinator_on_heard (void *argument, const cross_heard_t *heard);

// cross_read.c

// Begin an attempt of a read that has been divided, without holds.
void cross_read_begin (cross_coordinator_t *self, cross_transaction_t *read);

#endif // CROSS_TRANSACTION_H
