// Any bytes as commands and queries to a machine of an application, and as its snapshot: answered
// or refused, never worse.
//
// First byte 0: requests, each with its operation, its length in one byte, its body. Else: the size
// of the pieces in which the rest is restored.

#include "base/dt_buffer.h"
#include "raft/session/machine/session_machine.h"
#include "tests/machine/tally.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_request (dt_machine_t *machine, uint8_t operation, const uint8_t *body, size_t bytes)
{
    dt_buffer_t reply = {0};
    bool writes = false;
    const char *text = NULL;
    (void) machine->ops->check (machine, operation, body, bytes, &writes, &text);
    // What check refuses must be stood all the same: another node may have let it pass.
    (void) machine->ops->query (machine, operation, body, bytes, &reply);
    (void) machine->ops->apply (machine,
                                &(dt_entry_t){.index = machine->ops->applied (machine) + 1,
                                              .type = DT_ENTRY_COMMAND,
                                              .operation = operation,
                                              .payload = body,
                                              .payload_bytes = (uint32_t) bytes},
                                &reply);
    dt_buffer_deinit (&reply);
}

static void s_requests (dt_machine_t *machine, const uint8_t *data, size_t bytes)
{
    while (bytes >= 2) {
        size_t body = data[1] < bytes - 2 ? data[1] : bytes - 2;
        s_request (machine, data[0], data + 2, body);
        data += 2 + body;
        bytes -= 2 + body;
    }
}

static void s_restore (dt_machine_t *machine, size_t piece, const uint8_t *data, size_t bytes)
{
    int rc = machine->ops->restore_begin (machine);
    for (size_t at = 0; rc == 0 && at < bytes; at += piece) {
        rc = machine->ops->restore_feed (machine, data + at,
                                         piece < bytes - at ? piece : bytes - at);
    }
    if (rc == 0) {
        (void) machine->ops->restore_finish (machine);
    }
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    session_options_t options = {.limits = DTKV_LIMITS_DEFAULT};
    dt_machine_t *machine = session_machine_new (tally_new (NULL), "tally", &options);
    if (bytes > 0 && data[0] == 0) {
        s_requests (machine, data + 1, bytes - 1);
    } else if (bytes > 0) {
        s_restore (machine, data[0], data + 1, bytes - 1);
    }
    machine->ops->destroy (machine);
    return 0;
}
