// rules_board - the access rules, as far as a node knows them.
//
// Rules are made in one group (raft/session/dtkv_access.h). The board holds the newest edition that
// this node has seen. Reads in other groups are judged by it, and so are requests about nodes and
// groups. A leader copies it into its group's log before the next write. The cluster's catalog
// brings it to other nodes, and so do keepers.
//
// An empty board does not mean that there are no rules, so a node serves clients only once its
// board is sure (docs/design/access.md):
//
//     UNKNOWN --the node's file, or a new cluster--> RECALLED
//        |                                              |
//        +----------------------+-----------------------+
//                               |  the group where rules are made has caught up here,
//                               |  or a node that is sure has answered,
//                               v  or nobody can be asked and the node has something to go by
//                             SURE
//
// Large rules travel as changes (docs/design/access.md).
//
// One for a node; any thread.

#ifndef RULES_BOARD_H
#define RULES_BOARD_H

#include "raft/machine/dt_machine.h"
#include "raft/session/machine/rules_edition.h"
#include "transport/net/net_guard.h"

typedef struct rules_board rules_board_t;

typedef struct {
    uint32_t first_group; // The first group of a node that founded the cluster; 0: it joined.
    bool is_founder;      // It did not join, so there may be nobody who could tell it.
    bool is_new;          // None of its groups has existed before this start.
} rules_board_options_t;

// The board has newer rules, or has become sure. On the thread that caused it, with nothing locked.
typedef void (rules_board_fn) (void *argument);

rules_board_t *rules_board_new (const rules_board_options_t *options);
void rules_board_destroy (rules_board_t **self_p); // accepts NULL

// For tests, before there are groups: rules up to whole_bytes travel whole, others in pages of this size.
void rules_board_set_sizes (rules_board_t *self, size_t whole_bytes, size_t page_bytes);

// Tell it whom to call; before there are groups.
void rules_board_on_news (rules_board_t *self, rules_board_fn *news, void *argument);

// The rules in a group's state have changed, or it was restored.
void rules_board_note (rules_board_t *self, uint32_t group_id, dtkv_rules_state_t state);

// Put the newest edition in the place of *held, if that is another one. *held stays NULL as long as
// there have never been any rules. The caller releases it in the end.
void rules_board_take (rules_board_t *self, rules_edition_t **held);

// The board as the engine sees it.
net_guard_t rules_board_guard (rules_board_t *self);

// May a client do what is about nodes and groups? right: PROTOCOL_RIGHT_OPERATE or _ADMIN; 0: any
// permission is enough. 0 or DT_ERR_DENIED, with a text in *why.
int rules_board_judge (rules_board_t *self, uint64_t who, uint32_t right, dt_buffer_t *why);

// As dtkv_access_admits, by the newest rules.
bool rules_board_admits (rules_board_t *self, const uint8_t key[DTKV_ACCESS_KEY_BYTES]);

// Whether it knows of no rules that let a client in. For net_guard_t.is_closed.
bool rules_board_is_empty (void *self);

// For net_guard_t.shuts_out, on a node whose handshakes ask rules_board_admits.
bool rules_board_shuts_out (void *self, uint64_t who);

// A group's machine, in front of the board.
typedef struct {
    rules_board_t *board; // borrowed; NULL: the machine is alone
    uint32_t group_id;
    uint64_t noted;        // changes of its own rules that the board knows
    const void *store;     // by which the board knows this replica; NULL: it does not
    bool has_copy;         // its state had a copy of another group's rules then
    rules_edition_t *held; // owned: what reads are judged by; NULL: by its own
} rules_reader_t;

void rules_reader_deinit (rules_reader_t *self);

// An entry was applied, or another state taken (entry NULL): tell the board if its rules changed.
void rules_reader_note (rules_reader_t *self, dtkv_rules_state_t state, const dt_entry_t *entry);

// Before reads, and before watches are served: judge them by the newest rules.
void rules_reader_renew (rules_reader_t *self, dtkv_rules_state_t state);

#endif // RULES_BOARD_H
