#include "dtkv/client/request/client_ack.h"

#include "dtkv/client/request/client_submit.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum { LARGE_BYTES = 4096, IDLE_MS = 100, REQUEST_BYTES = 5 + 2 * MSGPACK_HEADER_BYTES_MAX };

static void s_wait (client_session_t *session)
{
    session->idle_ack.due_ms = session->client->loop->now_ms + IDLE_MS;
    session->idle_ack.sequence = atomic_load (&session->sequence);
}

static void s_add (client_session_t *session, uint64_t bytes)
{
    const bool was_large = session->idle_ack.bytes >= LARGE_BYTES;
    session->idle_ack.bytes += bytes;
    if (!was_large && session->idle_ack.bytes >= LARGE_BYTES) {
        s_wait (session);
        client_check_soon (session->client);
    }
}

void client_ack_note (client_session_t *session, const dt_result_t *result)
{
    if (result->operation != PROTOCOL_COMMAND && !session->client->stop) {
        s_add (session, result->outcome == DT_OUTCOME_UNCERTAIN ? LARGE_BYTES : result->body.bytes);
    }
}

static void s_answered (void *user, const dt_result_t *result)
{
    client_session_t *session = user;
    session->idle_ack.is_in_flight = false;
    switch (result->code) {
    case DT_NOT_LEADER:
    case DT_NOT_READY:
    case DT_BUSY:
    case DT_TIMEOUT:
    case DT_STOPPING:
    case DT_DISK_FAILED:
    case DT_OUTCOME_UNKNOWN:
        s_add (session, LARGE_BYTES); // The cluster may recover.
        break;
    default:
        break;
    }
}

static void s_send (client_session_t *session)
{
    const dt_call_options_t options = {.group = session->group};
    const client_call_t call = {
        PROTOCOL_BATCH_REMOVE, SLOT_SAFE | SLOT_INTERNAL, &options, s_answered, session, {0}};
    client_request_t request;
    uint8_t *place;
    // Acknowledgements that a rate limit delays must leave slots for renewing the sessions.
    if (session->client->reserved.count <= CLIENT_RESERVED_SLOTS / 2 ||
        client_request_begin (&request, session->client, &call, REQUEST_BYTES, &place)) {
        return;
    }
    place = msgpack_put_array (msgpack_put_array (place, 1), 0);
    // Call options have no field for session-ack, so the request's sixth element is written here.
    msgpack_put_array (request.start, 6);
    place = msgpack_put_map (place, 2);
    place = msgpack_put_uint (place, PROTOCOL_OPTION_SESSION_ID);
    place = msgpack_put_uint (place, atomic_load (&session->id));
    place = msgpack_put_uint (place, PROTOCOL_OPTION_SESSION_ACK);
    place = msgpack_put_uint (place, atomic_load (&session->ack));
    client_request_end (&request, &call, place);
    session->idle_ack.bytes = 0;
    session->idle_ack.is_in_flight = true;
}

int64_t client_ack_run (client_session_t *session)
{
    const client_ack_t *self = &session->idle_ack;
    if (self->bytes < LARGE_BYTES) {
        return CLIENT_NEVER;
    }
    if (session->client->loop->now_ms >= self->due_ms) {
        const uint64_t next = atomic_load (&session->sequence);
        if (next == self->sequence && next == atomic_load (&session->ack) && !self->is_in_flight) {
            s_send (session);
        }
        s_wait (session);
    }
    return self->due_ms;
}
