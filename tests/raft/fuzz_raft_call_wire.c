// fuzz_raft_call_wire - hostile bytes as a node call and as its reply. What is accepted must encode
// to something that is read back the same.

#include "base/dt_assert.h"
#include "raft/hosting/raft_call_wire.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    dt_buffer_t written = {0};
    raft_wire_call_t call, same_call;
    if (raft_wire_call_read (&call, data, bytes)) {
        raft_wire_call_write (&written, &call);
        dt_buffer_append (&written, call.call.body, call.call.bytes);
        dt_assert (raft_wire_call_read (&same_call, written.data, written.bytes));
        dt_assert (same_call.id == call.id);
        dt_assert (same_call.call.bytes == call.call.bytes);
    }
    dt_buffer_clear (&written);
    raft_wire_reply_t reply, same_reply;
    if (raft_wire_reply_read (&reply, data, bytes)) {
        raft_wire_reply_write (&written, &reply);
        dt_buffer_append (&written, reply.body.data, reply.body.bytes);
        dt_assert (raft_wire_reply_read (&same_reply, written.data, written.bytes));
        dt_assert (same_reply.code == reply.code);
        dt_assert (same_reply.body.bytes == reply.body.bytes);
    }
    dt_buffer_deinit (&written);
    return 0;
}
