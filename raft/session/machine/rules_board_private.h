// rules_board_private - the board's insides, for rules_board.c and rules_transfer.c.

#ifndef RULES_BOARD_PRIVATE_H
#define RULES_BOARD_PRIVATE_H

#include <pthread.h>

#include "raft/session/machine/rules_board.h"

enum { RULES_ANSWERED_MAX = 32 };

// What a group's own state says.
typedef struct {
    uint32_t group_id;         // first, for dt_sorted.h
    bool own;                  // rules that were made here
    uint64_t offset;           // As in dtkv_rules_state_t.
    const void *store;         // Only compared: the store that has said so.
    dtkv_access_t access;      // Owned: a copy of its index.
    rules_edition_t *proposed; // Held, or NULL: what its log has been given last,
    uint64_t term;             // in which term,
    bool is_base;              // and whether the group is sure to take it.
} rules_group_t;

struct rules_board {
    rules_board_options_t options;
    size_t whole_bytes; // Rules up to this dtkv_access_size travel whole.
    size_t page_bytes;
    pthread_mutex_t lock;
    atomic_uint_least64_t editions; // Counts editions that are in force or remove the rules.
    atomic_uint_least64_t losses;   // Counts those that took something away.
    atomic_bool has_users;          // The latest rules are in force, and let some client in.
    rules_edition_t *latest;        // NULL: nothing is known, so the board is not sure.
    rules_edition_t *told;          // Held, or NULL: what the linked nodes were told last.
    rules_edition_t *draft;         // Held, or NULL: a newer edition that is not complete yet.
    rules_edition_t *answered[RULES_ANSWERED_MAX]; // Held, or NULL: what answers have had lately.
    size_t answered_last;                          // The position of the newest of them.
    atomic_int knowledge;                          // A net_rules_t. It only grows.
    bool has_recalled;                             // The node's file was read, or found missing.
    bool has_remembered;                           // The file had an edition.
    bool has_caught_up;    // Some group has, though perhaps not the one with the rules.
    bool is_confirmed;     // By a group or by another node; implies NET_RULES_SURE.
    rules_group_t *groups; // owned, ascending by id
    size_t groups_count;
    rules_board_fn *news;
    void *argument;
};

// For these two, the lock is held.
rules_version_t rules_board_version (const rules_board_t *self);
rules_group_t *rules_board_group (rules_board_t *self, uint32_t group_id);

// Take over an edition from another node, which may be NULL. `confirms`: that node is sure.
void rules_board_hear (rules_board_t *self, rules_edition_t *edition, bool confirms);

// Set the guard's functions by which the rules reach other groups, other nodes and the disk.
void rules_transfer_connect (net_guard_t *guard);

#endif // RULES_BOARD_PRIVATE_H
