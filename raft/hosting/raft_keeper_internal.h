// raft_keeper_internal - the state of a keeper, shared by raft_keeper_*.c and nobody else.

#ifndef RAFT_KEEPER_INTERNAL_H
#define RAFT_KEEPER_INTERNAL_H

#include <pthread.h>

#include "raft/group/raft_change.h"
#include "raft/group/raft_group_actor.h"
#include "raft/hosting/raft_hosts.h"
#include "raft/hosting/raft_keeper_actor.h"
#include "raft/hosting/raft_seeds.h"
#include "storage/vfs/vfs_below.h"
#include "transport/net/net_messages.h"
#include "transport/peer/peer_message.h"

enum { KEEPER_CALL = 600 }; // raft_keeper_call_t

// Kinds of messages between keepers.
enum {
    RAFT_KEEPER_TELLS_HOSTED = 1, // raft_hosts.h
    RAFT_KEEPER_TELLS_RULES = 2,  // net_guard_t.tell
    RAFT_KEEPER_ANSWERS = 3,      // net_guard_t.write_answer
    RAFT_KEEPER_TELLS_SEEDS = 4,  // raft_seeds.h
};

// What a keeper does so that its node knows the access rules: raft_keeper_rules.c.
typedef struct {
    int64_t ask_near_ns; // When the nodes that have a link to this one are asked next.
    int64_t asked_near_ns; // When they were asked last.
    int64_t ask_hubs_ns; // When the hubs are asked next.
    int64_t replayed_ns; // When all groups were seen to have replayed their logs; 0: not yet.
    int64_t answered_ns; // When a hub answered last, or the catalog was current.
    int64_t warn_ns;     // The log does not say again before this time that none does.
    int64_t warn_directory_ns; // Nor before this time that a node has the wrong directory.
    int64_t save_ns;     // When the file is looked at next; FIBER_FOREVER: it is up to date.
    int64_t rest_ns;     // It is not written again before this time.
    uint64_t saved;      // A hash of what the file holds; 0: not known.
    uint32_t ahead;      // This node has newer rules and is yet to be asked; 0: none.
    int64_t ask_ahead_ns; // It is not asked before this time.
    bool is_recalled;    // The file was read.
    bool is_saving;      // A fiber writes it.
    bool has_warned;     // The log says that the node still waits.
} raft_keeper_rules_t;

// A question on its way; stands on the stack of who waits for the answer.
typedef struct {
    actor_message_t message; // KEEPER_CALL; freeing it ends the wait
    raft_keeper_t *keeper;
    raft_keeper_question_t *question;
    net_requests_t asked; // the same as a client would ask it
    net_request_t item;   // of asked
    pthread_mutex_t lock;
    pthread_cond_t ended;
    bool done; // lock
} raft_keeper_call_t;

// What somebody asked, until it is answered.
typedef struct {
    actor_message_t *message;         // owned
    const net_requests_t *asked;      // one request; in the message
    raft_keeper_question_t *question; // takes the answer; NULL: a client asks
} raft_keeper_request_t;

typedef struct raft_keeper_change raft_keeper_change_t;

// A node that is there.
typedef struct {
    uint32_t node_id;
    bool answered; // it has told what it hosts since it was reached, and was told again
} raft_keeper_near_t;

// Where a group is stored: with the node's own groups, or with the hidden ones. All is borrowed.
typedef struct {
    group_catalog_t *catalog; // Lists the group. NULL if it is hidden and the node hosts no such.
    vfs_t *vfs;               // Its root holds that catalog.
    const dt_env_t *env;      // Takes the log lines about the group.
} raft_keeper_place_t;

struct raft_keeper {
    actor_t *actor;                     // owned by its host
    const dt_env_t *env;                // borrowed
    raft_node_t *node;                  // borrowed: opens and closes groups
    const raft_node_options_t *options; // the node's
    vfs_t *vfs;                         // borrowed: of the first lane
    group_catalog_t *catalog;           // borrowed; of options
    vfs_below_t hidden_directory;       // Implements hidden_vfs.
    vfs_t *hidden_vfs;                  // Its root is the directory of the hidden groups.
    dt_env_t muted;                     // Takes the log lines about hidden groups.
    uint32_t id_taken;                  // The log has said that an ordinary group has this id.
    actor_t *net;                       // takes the answers
    actor_t *peers;                     // reaches other keepers; NULL: there are none
    actor_t *calls;                     // the cluster actor; NULL: there is none
    int64_t begun_ns;                   // when this node began
    raft_hosts_t hosts;                 // what other nodes host
    raft_keeper_near_t *near;           // owned: nodes that are there
    uint32_t near_count;                //
    uint32_t named;                     // a link is kept to this node for its sake; 0: none
    uint32_t referred;                  // clients were sent to so many nodes that may know more
    uint32_t listed_turn;               // chooses among the hosts that the cluster's catalog lists
    raft_keeper_change_t *changes;      // owned, each too: not finished, oldest first
    fiber_condition_t *change_ended;    // signalled when one has
    fiber_condition_t *catalog_free;    // signalled when catalog_taken ends
    bool catalog_taken;                 // a fiber writes it
    bool unsettled;                     // a group may still have to be noted as SERVING
    bool settles;                       // a fiber sees to that
    bool full;                          // the disk had no room to note that
    bool untold;                        // others think that a group is here that is left over
    raft_keeper_rules_t rules;          // how it finds out about the access rules
    raft_seeds_t seeds;                 // the members of the group where the rules are made
    raft_node_info_t *hubs;             // owned; this node is not among them
    uint32_t hubs_count;                // of hubs
    int64_t warn_unrestored_ns;         // No node without the backup is logged before this time.
    int64_t warn_old_ns;                // Nor is a node that is too old.
    bool uses_seeds;                    // the seeds are among the hubs
};

// raft_keeper_actor.c
// Answer a request, of a client or of the program around the node.
void raft_keeper_reply (raft_keeper_t *self, const raft_keeper_request_t *request,
                        const net_answer_t *answer);
// The same with an error or a reason, which is logged.
void raft_keeper_refuse (raft_keeper_t *self, const raft_keeper_request_t *request, int rc,
                         const char *text);
// An element of a request's body, counted from 0. It is 0 if it is missing or is not a number,
// because earlier releases ignored the bodies of group_remove and group_list.
uint64_t raft_keeper_number (const raft_keeper_request_t *request, uint32_t position);

// raft_keeper_groups.c: carry out a request and answer it. A change of a group may wait for disks.
void raft_keeper_handle (raft_keeper_t *self, const raft_keeper_request_t *request);

// Open a group that is in its catalog and is not open. `existed`: it had a hard state. It waits for
// no disk. Returns 0, or an error with the reason in *text.
int raft_keeper_open (raft_keeper_t *self, uint32_t group_id, bool existed, const char **text);

// raft_keeper_veto.c: ask the veto about a group_add or a group_remove. Returns 0, or an error with
// its reason in `why`. May wait for a few seconds.
int raft_keeper_may_host (const raft_keeper_t *self, const raft_keeper_request_t *request,
                          const raft_plan_t *plan, char why[RAFT_VETO_TEXT_BYTES]);
int raft_keeper_may_drop (const raft_keeper_t *self, const raft_keeper_request_t *request,
                          char why[RAFT_VETO_TEXT_BYTES]);

// raft_keeper_list.c: answer group_list.
void raft_keeper_list (raft_keeper_t *self, const raft_keeper_request_t *request);

// raft_keeper_hidden.c
// Whether an id stands for a hidden group on this node, which need not host that group.
bool raft_keeper_is_hidden (const raft_keeper_t *self, uint32_t group_id);
raft_keeper_place_t raft_keeper_place (const raft_keeper_t *self, uint32_t group_id);
// Whether the sender of a request may use its group id. If not, the request has been refused.
bool raft_keeper_admits (raft_keeper_t *self, const raft_keeper_request_t *request);

// raft_keeper_settings.c: have the program around the node answer what is about its settings.
void raft_keeper_ask_settings (raft_keeper_t *self, const raft_keeper_request_t *request);

// raft_keeper_changes.c
// Have a change carried out by a fiber of its own, after earlier ones of the same group. Takes the
// request's message.
void raft_keeper_begin (raft_keeper_t *self, raft_keeper_request_t *request);
// Whether a change of this group is not finished.
bool raft_keeper_is_changing (const raft_keeper_t *self, uint32_t group_id);
// Write the catalog between these two. What it says meanwhile may not be durable yet.
void raft_keeper_take_catalog (raft_keeper_t *self);
void raft_keeper_leave_catalog (raft_keeper_t *self);
// Begin to note which groups have a hard state by now.
void raft_keeper_settle (raft_keeper_t *self);

// raft_keeper_rules.c
// Read the node's file of access rules. Waits for the disk.
void raft_keeper_recall_rules (raft_keeper_t *self);
// Do what is due: ask other nodes, stop waiting for them, save the file. Returns when to call again.
int64_t raft_keeper_follow_rules (raft_keeper_t *self);
// Whether this node may begin a new group with this configuration: 0, or DT_ERR_NOT_READY with a
// reason in *text. May wait for a few seconds.
int raft_keeper_may_found (raft_keeper_t *self, const raft_keeper_request_t *request,
                           const raft_config_t *config, const char **text);
// The guard has news.
void raft_keeper_on_rules (raft_keeper_t *self);
// Append the question that goes with what this node hosts.
void raft_keeper_write_question (const raft_keeper_t *self, dt_buffer_t *question);
// Tell a node this one's rules unasked, if there are any.
void raft_keeper_tell_rules (raft_keeper_t *self, uint32_t node_id);
// Take the part of another keeper's message that is about rules.
void raft_keeper_hear_rules (raft_keeper_t *self, const peer_message_t *told);

// raft_keeper_hubs.c
// Choose the hubs by the settings and the seeds, and have links made to them.
void raft_keeper_choose_hubs (raft_keeper_t *self);
// Choose again if this node has entered or left the group where the rules are made.
void raft_keeper_review_hubs (raft_keeper_t *self);
bool raft_keeper_is_hub (const raft_keeper_t *self, uint32_t node_id);
// Whether this node has a working replica of a group.
bool raft_keeper_hosts (const raft_keeper_t *self, uint32_t group_id);
// Have links made to the hubs, and to one more node (id 0: none).
void raft_keeper_name (raft_keeper_t *self, uint32_t node_id, const char *endpoint);
// Send the seeds to a node that has told what it hosts.
void raft_keeper_tell_seeds (raft_keeper_t *self, uint32_t node_id);
// Tell a new node, which has this one as its setting `seed`, whom it can join.
void raft_keeper_answer_seed (raft_keeper_t *self, const peer_call_t *asked);
// Take seeds from another node, or from a group of this one.
void raft_keeper_hear_seeds (raft_keeper_t *self, const peer_message_t *told);
void raft_keeper_on_members (raft_keeper_t *self, const raft_group_members_t *members);

// raft_keeper_hosts.c
// A node is there, or not any more.
void raft_keeper_on_reached (raft_keeper_t *self, uint32_t node_id, bool there);
// A new message to another keeper.
peer_message_t *raft_keeper_message (uint32_t node_id, uint8_t kind);
// Tell a node what this one hosts, which also asks it for the access rules.
void raft_keeper_tell_hosted (raft_keeper_t *self, uint32_t node_id);
// A node has told what it hosts.
void raft_keeper_on_told (raft_keeper_t *self, uint32_t node_id);
// Tell the hubs what this node hosts, as far as they are not near.
void raft_keeper_tell_hubs (raft_keeper_t *self);
// Whether the nodes of the settings, and those that are there, have all told what they host.
bool raft_keeper_all_have_told (const raft_keeper_t *self);
// What this node hosts has changed.
void raft_keeper_tell_all (raft_keeper_t *self);
// Somebody wants to lead a group that is not here: say so if it has gone for good.
void raft_keeper_turn_away (raft_keeper_t *self, const peer_message_t *vote);
// Refuse a request for a group that is not here, and say who has it.
void raft_keeper_refer (raft_keeper_t *self, const raft_keeper_request_t *request);

#endif // RAFT_KEEPER_INTERNAL_H
