// cross_transaction - a request that the coordinator works on. Only for cross_coordinator.c and cross_read.c.

#ifndef CROSS_TRANSACTION_H
#define CROSS_TRANSACTION_H

#include "base/dt_by_id.h"
#include "dtkv/core/ops/dtkv_spread.h"
#include "dtkv/core/tree/dtkv_rows.h"
#include "dtkv/crossing/cross_coordinator.h"
#include "dtkv/crossing/cross_listing.h"
#include "dtkv/crossing/cross_survey.h"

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

// The position of a group's part; `count` if it has none.
size_t cross_transaction_part_in (const cross_transaction_t *transaction, uint32_t group);

// A step with the whole request as its body.
dtkv_cross_step_t cross_transaction_step (const cross_coordinator_t *self,
                                          const cross_transaction_t *transaction,
                                          dtkv_cross_kind_t kind);

// Copy a vote. False if it is malformed.
bool cross_transaction_take_vote (cross_transaction_t *transaction, size_t at,
                                  msgpack_slice_t encoded);

// Copy the message and the reason of a reply.
void cross_part_keep_text (cross_part_t *part, const protocol_reply_t *reply);

// Whether the conditions have chosen other operations for a part than those that it has tried.
bool cross_transaction_has_tried_others (const cross_transaction_t *transaction, size_t at);

// Answer from the votes of all parts.
void cross_transaction_answer_joined (cross_coordinator_t *self, cross_transaction_t *transaction,
                                      uint64_t index);

// The verdicts after which the request has still to be carried out. Returns false for the others.
bool cross_transaction_follow (cross_coordinator_t *self, cross_transaction_t *transaction,
                               const cross_heard_t *heard);

// A group has not applied a step, or nobody knows whether it has.
void cross_transaction_on_trouble (cross_coordinator_t *self, cross_transaction_t *transaction,
                                   size_t at, const protocol_reply_t *reply);

// Release the holds, and begin another attempt unless there have been too many.
void cross_transaction_begin_again (cross_coordinator_t *self, cross_transaction_t *transaction);

// Answer, unless that has been done, and free the transaction.
void cross_transaction_end (cross_coordinator_t *self, cross_transaction_t *transaction,
                            const net_answer_t *answer);

// Release the holds, and hand the request back to the port, because its reply is long.
void cross_transaction_postpone (cross_coordinator_t *self, cross_transaction_t *transaction);

// Begin an attempt of a read that has been divided, without holds.
void cross_read_begin (cross_coordinator_t *self, cross_transaction_t *read);

#endif // CROSS_TRANSACTION_H
