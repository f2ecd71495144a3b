// dtkv_piece - one group's share of a remove, move or patch that concerns several groups (docs/design/sharding.md).
//
// A piece is that operation with one more element, [ role, number, cargo ], right after its paths. Only
// dtkv_spread.h makes pieces. No node of any version accepts one from a client.
//
// A piece can report a *finding* under its number, which reaches the coordinator even if the part fails
// later: the keys that leave, a digest, or the position of the item that has failed.

#ifndef DTKV_PIECE_H
#define DTKV_PIECE_H

#include "dtkv/core/ops/dtkv_decoder.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/tree/dtkv_rows.h"

// Of the findings of a request. They travel in one log entry, beside the request and its replies.
enum { DTKV_FINDINGS_BYTES_MAX = 3 * 1024 * 1024 };

// The role of a decoded request, which may be NULL.
static inline dtkv_piece_role_t dtkv_piece_role (uint16_t operation, const dtkv_request_t *request)
{
    const bool may_be =
        operation == PROTOCOL_REMOVE || operation == PROTOCOL_MOVE || operation == PROTOCOL_PATCH;
    return may_be && request ? request->piece.role : DTKV_PIECE_NONE;
}

// Whether a move stays in its directory.
static inline bool dtkv_move_is_rename (const dtkv_request_t *move)
{
    return dtkv_bytes_compare (move->path.data, move->path.parent_bytes, move->to.data,
                               move->to.parent_bytes) == 0;
}

void dtkv_piece_write (const dtkv_piece_t *self, dt_buffer_t *body);

// Read the piece's element if it comes next. The request then counts as one with unknown elements.
void dtkv_piece_decode (dtkv_request_t *request, dtkv_decoder_t *decoder);

// Whether a valid request is a piece or contains one.
bool dtkv_piece_is_inside (uint16_t operation, msgpack_slice_t body);

// Append to the part's findings, which are a run of numbers, each followed by a bin.
void dtkv_piece_report (const dtkv_context_t *context, const dtkv_piece_t *self,
                        msgpack_slice_t finding);
void dtkv_piece_report_number (const dtkv_context_t *context, const dtkv_piece_t *self,
                               uint64_t finding);

// As dtkv_remove_node, for the roles OUTER and MOUNTED.
int dtkv_piece_remove (dtkv_context_t *context, dtkv_piece_role_t role, const dtkv_path_t *path,
                       uint32_t flags);

// Carry out a remove with the role MOUNTED and a cargo. It stands for topic_remove, whose topic id is the cargo.
int dtkv_piece_remove_topic (dtkv_context_t *context, const dtkv_request_t *request);

// Carry out a piece of a move.
int dtkv_piece_move (dtkv_context_t *context, const dtkv_request_t *request);

// A move between two mounted groups may leave a secret directory that only the home knows of. The home
// then has the coordinator mark the cargo. The first function says whether an arrival's cargo lacks the
// mark. The second appends findings to `out`, and marks the cargoes whose paths are keys of `sources`.
bool dtkv_piece_is_unmarked (const dtkv_request_t *arrival);
void dtkv_piece_mark (msgpack_slice_t findings, const dtkv_rows_t *sources, dt_buffer_t *out);

// What it shares with a move within one group: 0, or why a node cannot be moved; and why none can be
// moved to a path, apart from its parent.
int dtkv_move_judge_node (const dtkv_node_t *node);
int dtkv_move_judge_target (const dtkv_context_t *self, const dtkv_path_t *to);

#endif // DTKV_PIECE_H
