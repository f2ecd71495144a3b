// protocol_admin - bodies of the requests about a group's members and leader, and their replies.
//
//     prepare        = [ voters, observers, [ [ id, peer, service ] ... ], flags ? ]  ; node ids
//     group_add      = [ voters, observers, [ [ id, peer, service ] ... ], flags ?, settings ?, term ? ]
//     commit, abort  = [ joint-index ? ]
//     transfer       = [ node ? ]               ; 0: whoever is fit
//     snapshot_read  = [ index, offset, piece-bytes ? ]
//     index          = [ index ]                ; reply to prepare, commit and abort
//     leader         = [ node ]                 ; reply to transfer
//     config         = { "index", "term", "leader", "joint", "auto_commit",
//                        "voters", "observers", "next_voters", "next_observers",
//                        "members": [ { "id", "peer", "service", "directory", ... } ... ],
//                        "settings": see protocol_settings.h }
//
// What a leader knows of a member it adds to the member's map: "state", "active", "repairing",
// "match", "next", "last", "applied", "in_flight". Unknown names are ignored. Pure.

#ifndef PROTOCOL_ADMIN_H
#define PROTOCOL_ADMIN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_settings.h"

enum {
    PROTOCOL_MEMBERS_MAX = 32,        // in one list
    PROTOCOL_ENDPOINT_BYTES_MAX = 95, // without a NUL
    PROTOCOL_CHANGE_AUTO_COMMIT = 1,  // flags of prepare
    PROTOCOL_CHANGE_FORCE = 2,
    PROTOCOL_CHANGE_PATIENT = 4,
    PROTOCOL_CHANGE_SUCCEED = 8,
    PROTOCOL_CHANGE_READY = 16,
    PROTOCOL_GROUP_CHECK = 1, // flag of group_add: only say what is in the way
    PROTOCOL_GROUP_RETURN = 2,       // Flag of group_add: wait to be added, even after a removal.
    PROTOCOL_GROUP_DISCARD = 1,      // Flag of group_remove: delete the log and the snapshots.
    PROTOCOL_GROUP_LIST_REMOVED = 1, // Flags of group_list: include the groups that were removed,
    PROTOCOL_GROUP_LIST_CATALOG = 2, // or list the hidden groups instead (only in node calls).
};

// Parts of prepare and group_add: a list of node ids, and where a node is; succeeds: whose place it is to
// take, 0: nobody's.
void protocol_ids_write (dt_buffer_t *body, const uint32_t *ids, uint32_t count);
void protocol_place_write (dt_buffer_t *body, uint32_t id, const char *peer, const char *service,
                           uint32_t succeeds);

// Read a text without a NUL into room for it and one. The cursor fails if it is none.
void protocol_text_read (msgpack_cursor_t *cursor, char *text, size_t room);

// Bodies of one optional number.
void protocol_number_write (dt_buffer_t *body, uint64_t number);
// 0 if the array is empty or the body nil. DT_ERR_MALFORMED.
int protocol_number_read (msgpack_slice_t body, uint64_t *number);

// The body of snapshot_read: which snapshot, and from where on in its file.
void protocol_piece_write (dt_buffer_t *body, uint64_t index, uint64_t offset);
int protocol_piece_read (msgpack_slice_t body, uint64_t *index, uint64_t *offset);

// The same with the size of the piece. The usual size is left out, because older nodes may refuse one.
enum { PROTOCOL_PIECE_BYTES = 256 * 1024 };
void protocol_piece_write_sized (dt_buffer_t *body, uint64_t index, uint64_t offset, uint32_t bytes);
uint64_t protocol_piece_bytes (msgpack_slice_t body);

#endif // PROTOCOL_ADMIN_H
