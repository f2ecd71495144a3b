// cluster_wire_parts - the records that a catalog consists of. Only nodes use them directly.
//
//     head      [ cluster-id, generation, version, created-ms, first-group, rules-group, group,
//                 [ balances, moves-max, leader-zone ], [ backup-ms, backup-node ], tending-step,
//                 founding-id, [ abandoned-group ... ] ?, [ [ orphan-group, orphan-node ] ... ] ? ]
//     node      [ id, state, peer, service, zone, version, directory-id, key, is-embedded,
//                 was-added,
//                 nil or [ is-up, memory-bytes, memory-bytes-max, is-disk-full, groups-unlisted ] ]
//     group     [ id, config-index, voters, observers, is-tree, leftovers,
//                 nil or [ leader, is-changing, next-voters, healthy, bytes, load ],
//                 [ founders, rivals, revival ?, superseded ? ] ? ]
//     mount     [ path, parent, group ]
//     rules     [ group, index, in-force, content ]
//     plan      [ id, token, goal, state, steps-done, steps-total, [ step ... ], created-ms,
//                 ended-ms, asked-by, message, has-failed ]
//     goal      [ kind, flags, node, successor, replicas, [ path, source, target, holder ] ? ]
//     step      [ kind, group, from, to, marks ]
//
// The observed fields are nil in the stored form. A set of nodes is an array of ascending ids, and
// `healthy` is nil if it equals `voters`. A key is empty if the node has none. Kinds, states and
// flags are not checked here, so that a catalog with one that is new stays readable.

#ifndef CLUSTER_WIRE_PARTS_H
#define CLUSTER_WIRE_PARTS_H

#include "dtkv/cluster/catalog/cluster_wire.h"
#include "transport/protocol/msgpack_codec.h"

// Write a part in a form, or read it in whichever form it has. A reader keeps the observed fields if
// the record has none. The path of a mount and the content of the rules then point into the input.
typedef void (cluster_wire_part_fn) (msgpack_codec_t codec, void *item, cluster_wire_form_t form);

cluster_wire_part_fn cluster_wire_head; // A catalog's replicated fields but the arrays and rules.
cluster_wire_part_fn cluster_wire_rules;
cluster_wire_part_fn cluster_wire_node;
cluster_wire_part_fn cluster_wire_group;
cluster_wire_part_fn cluster_wire_mount;
cluster_wire_part_fn cluster_wire_plan;

void cluster_wire_key (msgpack_codec_t codec, uint8_t key[CLUSTER_KEY_BYTES]);

// A set of nodes whose reader takes the ids in any order, and adds them to the set.
void cluster_wire_unordered_ids (msgpack_codec_t codec, cluster_ids_t *ids);

#endif // CLUSTER_WIRE_PARTS_H
