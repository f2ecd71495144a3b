// peer_table - the groups of this node, the nodes they name, and the nodes that were heard. Used by
// the peer actor only, on its thread.
//
// A node's link is open while some group names it, or while it is listed with an endpoint. Other
// nodes are remembered, in bounded number, for whose life they are.

#ifndef PEER_TABLE_H
#define PEER_TABLE_H

#include "actors/actor.h"
#include "transport/peer/peer_link.h"

typedef struct {
    uint32_t node_id;
    uint8_t key;        // its place in peer_link_t.known
    bool has_directory; // The group counts in peer_link_t.directory_groups.
    uint32_t record;    // The place of its address in peer_link_t.search.
} peer_named_t;

typedef struct {
    uint32_t group_id;
    actor_t *actor;
    peer_named_t *nodes; // owned: whom it names, members first
    uint32_t count;      //
    uint32_t members;    // of them
    curve_key_t me;      // by which it knows this node; all zero: by none
    uint64_t config_index; // As in peer_nodes_t.
    uint32_t own_record;   // The place of this node's address in peer_table_t.own_records.
    bool is_hidden;
} peer_group_t;

typedef struct {
    actor_t *actor;       // the peer actor, which PEER_REACHED comes from
    peer_links_t *links;  // borrowed
    peer_group_t *groups; // owned, ascending by group_id
    size_t groups_count;  //
    peer_link_t **peers;  // owned, each too
    size_t peers_count;   //
    size_t outdated;      // groups that know this node by another key than its newest
    bool has_renewed;     // this node has changed its key since it started
    int64_t remind_ns;    // when they are to be told again
    peer_link_t *last;    // found last by find_again
    peer_records_t own_records; // The addresses that the groups have for this node.
    bool may_have_moves;        // A group may have an outdated address.
    int64_t tell_moves_ns;      // Groups are not told of that again before this time.
} peer_table_t;

void peer_table_deinit (peer_table_t *self);

// Add a group that is not there yet (asserted).
void peer_table_add_group (peer_table_t *self, uint32_t group_id, actor_t *actor);

// Forget one that is there (asserted), and whom it named.
void peer_table_remove_group (peer_table_t *self, uint32_t group_id, int64_t now_ns);

// NULL: not there. find_again is quicker if it is the same as the last time.
peer_group_t *peer_table_group (peer_table_t *self, uint32_t group_id);
peer_link_t *peer_table_find (const peer_table_t *self, uint32_t node_id);
peer_link_t *peer_table_find_again (peer_table_t *self, uint32_t node_id);

// Find a peer, or add one that no group names. May forget the one of those heard longest ago.
peer_link_t *peer_table_add (peer_table_t *self, uint32_t node_id);

// The nodes a group names from now on: open and close links. What a group that was removed said
// last is ignored.
void peer_table_name (peer_table_t *self, const peer_nodes_t *nodes, int64_t now_ns);

// The nodes that are known apart from any group, from now on.
void peer_table_list (peer_table_t *self, const peer_listed_t *listed, int64_t now_ns);

// Whether what a peer says to groups counts. Always, unless the port is closed: then a node that was
// taken out is not heard any more, though it has the cluster's key. A node may not know who was added
// while it was away: so one that a member calls a member is believed, too; and while it knows no
// member at all, everybody is.
bool peer_table_believes (const peer_table_t *self, const peer_link_t *peer, int64_t now_ns);

// A peer came, or came back, perhaps in a new life: tell the groups that name it.
void peer_table_reached (peer_table_t *self, peer_link_t *peer, bool new_life);

// This node has another key. Each of its groups is told at once, so that none puts the old key back
// when it comes to lead. Groups and nodes are then reminded until all groups have the new key.
void peer_table_renew (peer_table_t *self, const curve_key_t *own);

// Tell this node's groups of its key, as long as some have another.
void peer_table_remind (peer_table_t *self, int64_t now_ns);

// A peer has another key: tell the groups that know it by one that is not this. Ignored if the peer
// said so with a key that has been replaced in every group.
void peer_table_renews (peer_table_t *self, const peer_link_t *peer, const curve_key_t *key);

// Tell the groups that name a peer if it has fallen silent.
void peer_table_watch (peer_table_t *self, peer_link_t *peer, int64_t now_ns);

#endif // PEER_TABLE_H
