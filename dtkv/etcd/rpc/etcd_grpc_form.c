// A call in gRPC's form: messages with a prefix, and how it ended in trailers.

#include <string.h>

#include "dtkv/etcd/rpc/etcd_call_internal.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/rpc/etcd_grpc.h"

// --- answers -------------------------------------------------------------------------------------

static void s_answer (etcd_call_t *call, const ProtobufCMessage *answer)
{
    size_t bytes = protobuf_c_message_get_packed_size (answer);
    uint8_t *to = dt_buffer_reserve (&call->out, ETCD_GRPC_PREFIX_BYTES + bytes);
    etcd_grpc_write_prefix (to, (uint32_t) bytes);
    protobuf_c_message_pack (answer, to + ETCD_GRPC_PREFIX_BYTES);
    call->out.bytes += ETCD_GRPC_PREFIX_BYTES + bytes;
    call->link->service->grpc_sent_bytes += bytes;
    if (call->route->method->streams) { // else it leaves with the end
        call->send (call);
    }
}

static void s_end (etcd_call_t *call)
{
    call->send (call);
}

// --- requests ------------------------------------------------------------------------------------

// Length of the message behind a prefix. False: it is refused.
static bool s_read_prefix (etcd_call_t *call, const uint8_t *prefix, size_t *length)
{
    bool compressed = false;
    *length = etcd_grpc_read_prefix (prefix, &compressed);
    if (compressed) {
        etcd_call_refuse (call, ETCD_INTERNAL,
                          "grpc: compressed flag set with identity or empty encoding");
        return false;
    }
    const etcd_request_limits_t *limits = etcd_call_limits (call);
    const size_t length_max = limits->asked_bytes + ETCD_GRPC_OVERHEAD_BYTES;
    if (*length > length_max) {
        etcd_call_refuse (call, ETCD_RESOURCE_EXHAUSTED,
                          "grpc: received message larger than max (%zu vs. %zu)", *length,
                          length_max);
        return false;
    }
    if (*length > etcd_request_limits_message_bytes (limits)) {
        etcd_error_refuse (call, ETCD_ERROR_REQUEST_TOO_LARGE);
        return false;
    }
    return true;
}

// Hear whole messages where they are; returns how many bytes they had.
static size_t s_hear_whole (etcd_call_t *call, const uint8_t *data, size_t bytes)
{
    size_t heard = 0;
    while (!call->ended && bytes - heard >= ETCD_GRPC_PREFIX_BYTES) {
        size_t length = 0;
        if (!s_read_prefix (call, data + heard, &length) ||
            bytes - heard - ETCD_GRPC_PREFIX_BYTES < length) {
            break;
        }
        call->link->service->grpc_received_bytes += length;
        etcd_call_hear (call, data + heard + ETCD_GRPC_PREFIX_BYTES, length);
        heard += ETCD_GRPC_PREFIX_BYTES + length;
    }
    return heard;
}

// How many bytes the message lacks that has begun in `in`; at least 1.
static size_t s_missing (const etcd_call_t *call)
{
    if (call->in.bytes < ETCD_GRPC_PREFIX_BYTES) {
        return ETCD_GRPC_PREFIX_BYTES - call->in.bytes;
    }
    bool compressed = false;
    return ETCD_GRPC_PREFIX_BYTES + etcd_grpc_read_prefix (call->in.data, &compressed) -
           call->in.bytes;
}

static void s_hear (etcd_call_t *call, const uint8_t *data, size_t bytes)
{
    // Complete what has begun, and no more than that: the rest is heard where it is.
    while (!call->ended && call->in.bytes > 0 && bytes > 0) {
        size_t missing = s_missing (call);
        size_t part = missing < bytes ? missing : bytes;
        if (!etcd_call_keep (call, data, part)) {
            return;
        }
        data += part;
        bytes -= part;
        if (part == missing) {
            etcd_call_drop (call, s_hear_whole (call, call->in.data, call->in.bytes));
        }
    }
    if (!call->ended) {
        size_t heard = s_hear_whole (call, data, bytes);
        if (!call->ended && heard < bytes) {
            (void) etcd_call_keep (call, data + heard, bytes - heard);
        }
    }
}

static void s_hear_end (etcd_call_t *call)
{
    if (call->in.bytes > 0) {
        etcd_call_refuse (call, ETCD_INTERNAL, "the request ends in the middle of a message");
    }
    etcd_call_hear_end (call);
}

static const etcd_form_t s_form = {
    .hear = s_hear,
    .hear_end = s_hear_end,
    .type = "application/grpc",
    .trailers = true,
    .answer = s_answer,
    .end = s_end,
};

void etcd_grpc_begin (etcd_call_t *call, const char *path, size_t bytes)
{
    call->form = &s_form;
    const etcd_router_t *router = call->link->service->router;
    const etcd_route_t *route = etcd_router_find (router, path, bytes);
    if (route) {
        (void) etcd_call_admit (call, route);
        return;
    }
    int shown = bytes < 100 ? (int) bytes : 100;
    const char *method = memrchr (path, '/', bytes);
    if (bytes < 2 || *path != '/' || method == path) {
        etcd_call_refuse (call, ETCD_UNIMPLEMENTED, "malformed method name: \"%.*s\"", shown, path);
        return;
    }
    int service = (int) (method - path) - 1;
    if (service > 100 || !etcd_router_has_service (router, path, bytes)) {
        etcd_call_refuse (call, ETCD_UNIMPLEMENTED, "unknown service %.*s",
                          service < 100 ? service : 100, path + 1);
    } else {
        etcd_call_refuse (
            call, ETCD_UNIMPLEMENTED, "unknown method %.*s for service %.*s",
            (int) (path + bytes - method) - 1 < 100 ? (int) (path + bytes - method) - 1 : 100,
            method + 1, service, path + 1);
    }
}
