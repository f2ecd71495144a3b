// Messages from nodes: replies, each looked up by its id.

#include "dtkv/client/request/client_complete.h"
#include "dtkv/client/request/client_direct.h"
#include "dtkv/client/request/client_internal.h"
#include "dtkv/client/request/client_io.h"
#include "dtkv/client/request/client_silence.h"
#include "transport/protocol/protocol_reply.h"

// Requests of callbacks that are worth a frame of their own before more replies are read.
#define SEND_EARLY 512

static dt_bytes_t s_bytes (msgpack_slice_t slice)
{
    return dt_bytes (slice.data, slice.bytes);
}

// True if the id belongs to an attempt that is under way.
static bool s_find (dt_client_t *self, uint64_t id, uint32_t link, uint32_t *number)
{
    *number = (uint32_t) id % CLIENT_ID_SLOTS;
    if (*number >= self->slot_count) {
        return false;
    }
    const client_slot_t *slot = &self->slots[*number];
    // Only what was sent is ours to look at: a wrong id must not meet a slot that is being filled.
    const client_frame_t *frame = atomic_load_explicit (&slot->frame, memory_order_acquire);
    return frame && client_frame_state (frame) == FRAME_SENT && frame->link == link &&
           slot->generation == (uint32_t) (id >> 32);
}

// Whose a reply is; NULL: nobody's who is still there.
static dt_client_t *s_whose (const client_loop_t *self, uint64_t id)
{
    uint32_t number = id & CLIENT_ID_IS_WATCH ? (uint32_t) (id >> 32) / CLIENT_WATCH_TAGS
                                              : (uint32_t) id / CLIENT_ID_SLOTS;
    return number < CLIENT_LOOP_CLIENTS_MAX ? client_of_task (self->clients[number]) : NULL;
}

static void s_read (const client_loop_t *self, uint32_t link, const protocol_reply_t *reply,
                    dt_result_t *result)
{
    result->code = reply->code <= INT32_MAX ? (int) reply->code : DT_ERROR;
    result->node_id = self->links[link].node_id;
    result->leader_node_id =
        reply->leader_node_id <= UINT32_MAX ? (uint32_t) reply->leader_node_id : 0;
    result->index = reply->index;
    result->has_digest = reply->has_digest;
    result->digest = reply->digest;
    result->message = s_bytes (reply->message);
    result->leader_address = s_bytes (reply->leader_address);
    result->body = s_bytes (reply->body);
    // Extras stand behind the body; client_result_extra reads them again.
    const bool is_read_again = reply->changed.data || reply->stages.data || reply->reason;
    result->tail_bytes = is_read_again ? reply->extras_bytes : 0;
}

// What the loop asked by itself. False: it did not.
static bool s_is_of_loop (client_loop_t *self, uint32_t link, uint64_t id,
                          const dt_result_t *result)
{
    uint32_t upper = (uint32_t) (id >> 32);
    if (id == CLIENT_HELLO_ID && self->links[link].state == LINK_HELLO) {
        client_hello_answered (self, link, result);
    } else if (id == CLIENT_PING_ID) {
        client_silence_note_pong (self, link);
    } else if ((uint32_t) id == CLIENT_MEMBERS_ID) {
        client_members_answered (self, link, upper, result);
    } else if ((uint32_t) id == (uint32_t) CLIENT_HELLO_ID && upper < CLIENT_LOOP_CLIENTS_MAX &&
               self->clients[upper]) {
        client_hello_joined (self, self->clients[upper], result);
    } else {
        return id == CLIENT_GOODBYE_ID;
    }
    return true;
}

// Nobody knows whose it was: each client is told.
static void s_count_stale (client_loop_t *self)
{
    for (uint32_t i = 0; i < self->clients_end; i++) {
        if (self->clients[i]) {
            client_of_task (self->clients[i])->counters.stale_replies++;
            client_loop_activate (self, self->clients[i]);
        }
    }
}

static void s_reply (client_loop_t *self, uint32_t link, const protocol_reply_t *reply,
                     size_t bytes)
{
    dt_result_t result;
    s_read (self, link, reply, &result);
    dt_client_t *client = s_whose (self, reply->id);
    if (s_is_of_loop (self, link, reply->id, &result)) {
        return;
    }
    if (!client) {
        s_count_stale (self);
        return;
    }
    // These are the answers to a key that was revoked: its principal's sessions are hidden from it.
    if ((result.code == DT_DENIED || result.code == DT_SESSION_UNKNOWN) &&
        client_links_denied (self)) {
        return; // the request counts as lost, and may be repeated with the new key
    }
    uint32_t number;
    client->counters.frames_received += client->frame != self->frames;
    client->counters.bytes_received += bytes;
    client->frame = self->frames;
    client->moved = true;
    if (client->own.submitted - client->sent_mark >= SEND_EARLY) {
        client_io_send (client);
    }
    client_loop_activate (self, &client->task);
    if (s_find (client, reply->id, link, &number)) {
        if (dt_code_is_success (result.code)) {
            client_complete (client, number, &result);
        } else {
            client_answered (client, number, &result, link);
        }
    } else if (!client->object_hooks->reply (client, link, reply->id, &result)) {
        client->counters.stale_replies++;
    }
}

// False: the message cannot be read to its end.
static bool s_message (client_loop_t *self, uint32_t link, const client_message_t *message)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, message->data, message->bytes);
    protocol_reply_t reply;
    const uint8_t *place = cursor.place;
    int rc = protocol_reply_next (&cursor, &reply);
    while (rc == 1) {
        s_reply (self, link, &reply, (size_t) (cursor.place - place));
        if (!self->links[link].wire) {
            return true; // a refused hello or a new client key ended the connection
        }
        place = cursor.place;
        rc = protocol_reply_next (&cursor, &reply);
    }
    return rc == 0 && message->bytes > 0;
}

static void s_fail (client_loop_t *self, uint32_t link)
{
    for (uint32_t i = 0; i < self->clients_end; i++) {
        if (self->clients[i]) {
            client_of_task (self->clients[i])->counters.malformed_frames++;
        }
    }
    client_link_fail (self, link, DT_MALFORMED, CLIENT_NO_NODE);
}

// Read a reply to a request of this client, with a code that never leads to another attempt.
static bool s_read_final (dt_client_t *self, uint32_t link, msgpack_cursor_t *cursor,
                          uint32_t *slot, dt_result_t *result)
{
    protocol_reply_t reply;
    if (protocol_reply_next (cursor, &reply) != 1 || !s_find (self, reply.id, link, slot) ||
        reply.id != client_slot_id (self, *slot)) {
        return false;
    }
    s_read (self->loop, link, &reply, result);
    return dt_code_is_success (result->code) || result->code == DT_NOT_FOUND;
}

// Complete the request in `slot`, and the earlier one of its batch, if the message holds exactly
// their replies.
static bool s_complete_own (dt_client_t *self, uint32_t link, uint32_t slot,
                            const client_message_t *message)
{
    const client_slot_t *own = &self->slots[slot];
    const void *earlier =
        own->callback == client_direct_done ? ((const client_direct_t *) own->user)->earlier : NULL;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, message->data, message->bytes);
    uint32_t first = 0, last;
    dt_result_t first_result, result;
    if (earlier && (!s_read_final (self, link, &cursor, &first, &first_result) ||
                    self->slots[first].user != earlier)) {
        return false;
    }
    if (!s_read_final (self, link, &cursor, &last, &result) || last != slot ||
        cursor.place != cursor.end) {
        return false;
    }
    self->counters.frames_received++;
    self->counters.bytes_received += message->bytes;
    if (earlier) {
        client_complete (self, first, &first_result);
    }
    client_complete (self, slot, &result);
    return true;
}

bool client_receive_own (dt_client_t *self, uint32_t number, uint32_t slot)
{
    client_link_t *link = &self->loop->links[number];
    link->unread_status = link->wire->receive (link->wire, &link->unread);
    if (link->unread_status != CLIENT_WIRE_MESSAGE ||
        !s_complete_own (self, number, slot, &link->unread)) {
        return false;
    }
    client_message_release (&link->unread);
    link->unread_status = link->wire->receive (link->wire, &link->unread);
    return true;
}

static client_wire_status_t s_next (client_link_t *link, client_message_t *message)
{
    const client_wire_status_t unread = link->unread_status;
    link->unread_status = CLIENT_WIRE_QUIET;
    if (unread == CLIENT_WIRE_MESSAGE) {
        client_message_move (message, &link->unread);
    }
    return unread == CLIENT_WIRE_QUIET ? link->wire->receive (link->wire, message) : unread;
}

int client_receive (client_loop_t *self, uint32_t number, int messages_max)
{
    client_link_t *link = &self->links[number];
    int count = 0;
    while (count < messages_max && (link->state == LINK_READY || link->state == LINK_HELLO)) {
        client_message_t message;
        client_wire_status_t news = s_next (link, &message);
        if (news == CLIENT_WIRE_QUIET) {
            break;
        }
        count++;
        self->frames++;
        bool well = news == CLIENT_WIRE_MESSAGE && s_message (self, number, &message);
        if (news == CLIENT_WIRE_MESSAGE) {
            client_message_release (&message);
        }
        if (!well) {
            s_fail (self, number);
        }
    }
    return count;
}
