// peer_moves - follows nodes to their new addresses. Used by the peer actor only, on its thread.
//
// It exchanges `addresses` parts with other nodes, and decides whose word counts. It leads each link to
// the address that its search chooses (peer_search.h), and tells groups which of their records are
// outdated. Without a book, links only choose among the recorded addresses.

#ifndef PEER_MOVES_H
#define PEER_MOVES_H

#include "transport/peer/peer_table.h"

// Open a link, or lead it elsewhere if its address no longer counts. Call it when the records change.
void peer_moves_review (peer_link_t *peer, int64_t now_ns);

// Lead a link to a recorded address, even if it works at another.
void peer_moves_prefer (peer_link_t *peer, uint32_t place, int64_t now_ns);

// Append an `addresses` part to a frame, and plan the next one. The book must be open.
void peer_moves_pack (peer_link_t *peer, dt_buffer_t *frame, int64_t now_ns);

// Take an `addresses` part in two steps: its offers before the rest of the frame, from an incarnation
// that need not be verified, and its news afterwards, from one that is.
void peer_moves_take_offers (peer_link_t *peer, const peer_part_t *part, uint64_t boot_id,
                             int64_t now_ns);
void peer_moves_take_news (peer_table_t *table, peer_link_t *peer, const peer_part_t *part,
                           int64_t now_ns);

// Write the body of the part that answers a node to which there is no link. False: there is no news.
bool peer_moves_write_answer (const peer_links_t *links, dt_buffer_t *body);

// Take such an answer. It proves no node key, so its addresses are only tried.
void peer_moves_take_answer (peer_table_t *table, const peer_part_t *part);

// A link has been refused. If another node has answered there, that is a lead to this other node.
void peer_moves_take_refusal (peer_table_t *table, const peer_link_t *peer, const uint8_t *data,
                              size_t bytes);

// Whether the link has been led, on trial, to a process that has the id but not the data directory.
bool peer_moves_is_impostor (const peer_link_t *peer, uint64_t directory_id);

// Once per tick, before the links have theirs.
void peer_moves_tick (peer_table_t *table, int64_t now_ns);

#endif // PEER_MOVES_H
