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
//
// Readers report failure in the cursor.

#ifndef CLUSTER_WIRE_PARTS_H
#define CLUSTER_WIRE_PARTS_H

#include "dtkv/cluster/cluster_wire.h"

// Enter an array of at least `known` elements. Returns how many more it has, to pass to `leave`.
uint32_t cluster_wire_enter (msgpack_cursor_t *cursor, uint32_t known);
void cluster_wire_leave (msgpack_cursor_t *cursor, uint32_t unknown);

// The head is every replicated field but the arrays and the rules. Its reader touches no other
// field. Like the readers of nodes and groups, it keeps the observed fields if the record has none.
void cluster_wire_write_head (const cluster_catalog_t *self, cluster_wire_form_t form,
                              dt_buffer_t *out);
void cluster_wire_read_head (cluster_catalog_t *self, msgpack_cursor_t *cursor);

void cluster_wire_write_node (const cluster_node_t *self, cluster_wire_form_t form,
                              dt_buffer_t *out);
void cluster_wire_read_node (cluster_node_t *self, msgpack_cursor_t *cursor);

void cluster_wire_write_group (const cluster_group_t *self, cluster_wire_form_t form,
                               dt_buffer_t *out);
void cluster_wire_read_group (cluster_group_t *self, msgpack_cursor_t *cursor);

// The path that is read points into the cursor's input, and no NUL follows it.
void cluster_wire_write_mount (const cluster_mount_t *self, dt_buffer_t *out);
void cluster_wire_read_mount (cluster_mount_t *self, msgpack_cursor_t *cursor);

// The content that is read points into the cursor's input, and must not be freed.
void cluster_wire_write_rules (const cluster_access_t *self, bool with_content, dt_buffer_t *out);
void cluster_wire_read_rules (cluster_access_t *self, msgpack_cursor_t *cursor);

// Read the number of a format. Returns 0, DT_ERR_MALFORMED or DT_ERR_NEWER_FORMAT.
int cluster_wire_read_format (msgpack_cursor_t *cursor);

#endif // CLUSTER_WIRE_PARTS_H
