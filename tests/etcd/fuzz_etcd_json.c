// fuzz_etcd_json - hostile text where a message is expected as JSON, and hostile protobuf.
//
// What can be read comes back from JSON as it was: the second writing says what the first said.

#include <stdint.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/etcd/rpc/etcd_arena.h"
#include "dtkv/etcd/rpc/etcd_json.h"
#include "dtkv/etcd/rpc/etcd_shape.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static const ProtobufCMessageDescriptor *const s_types[] = {
    &etcdserverpb__txn_request__descriptor,
    &etcdserverpb__watch_response__descriptor,
    &etcdserverpb__range_request__descriptor,
    &etcdserverpb__member_list_response__descriptor,
};

static void s_check (const ProtobufCMessageDescriptor *type, const ProtobufCMessage *message,
                     etcd_arena_t *arena)
{
    dt_buffer_t first = {0}, second = {0}, wire = {0};
    etcd_json_write (&first, message);
    etcd_json_t json = {.at = (char *) first.data, .end = (char *) first.data + first.bytes};
    dt_assert (etcd_json_read (&json, type, &wire));
    dt_assert (!etcd_json_has_more (&json));
    ProtobufCMessage *back =
        protobuf_c_message_unpack (type, &arena->allocator, wire.bytes, wire.data);
    dt_assert (back);
    etcd_json_write (&second, back);
    dt_assert (first.bytes == second.bytes);
    dt_assert (memcmp (first.data, second.data, first.bytes) == 0);
    dt_buffer_deinit (&first);
    dt_buffer_deinit (&second);
    dt_buffer_deinit (&wire);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    if (bytes == 0) {
        return 0;
    }
    const ProtobufCMessageDescriptor *type = s_types[data[0] >> 1 & 3];
    const uint8_t *wire = data + 1;
    size_t wire_bytes = bytes - 1;
    dt_buffer_t read = {0};
    if (data[0] & 1) {
        etcd_json_t json = {.at = (const char *) data + 1, .end = (const char *) data + bytes};
        if (!etcd_json_read (&json, type, &read)) {
            dt_assert (*json.why);
            dt_buffer_deinit (&read);
            return 0;
        }
        wire = read.data;
        wire_bytes = read.bytes;
    }
    etcd_arena_t arena;
    etcd_arena_init (&arena);
    if (etcd_shape_of (type, wire, wire_bytes) == ETCD_SHAPE_GOOD) {
        ProtobufCMessage *message =
            protobuf_c_message_unpack (type, &arena.allocator, wire_bytes, wire);
        dt_assert (message || !(data[0] & 1));
        if (message) {
            s_check (type, message, &arena);
        }
    }
    etcd_arena_deinit (&arena);
    dt_buffer_deinit (&read);
    return 0;
}
