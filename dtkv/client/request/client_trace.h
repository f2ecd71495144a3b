// client_trace - records where the time of one call goes, across all its attempts.
//
// It serves `dtctl --trace`, and is not part of the public API. A client traces one call at a time,
// and must make no other calls meanwhile. An attempt that fails is charged to a stage from when it
// was sent until the next one is sent, so pauses and new connections are included.

#ifndef CLIENT_TRACE_H
#define CLIENT_TRACE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "dtkv/client/dt_client.h"
#include "transport/protocol/protocol_latency.h"

// All fields but is_on are under the client's places_lock.
typedef struct {
    atomic_bool is_on;          // A call is being traced.
    protocol_latency_t latency; // The time until since_us.
    uint64_t since_us;          // When the current attempt began.
    bool has_failed;            // The current attempt has failed, and the next one is not yet sent.
    protocol_stage_t cause;     // The stage to which the failed attempt is charged.
    uint32_t slot;              // The slot of the failed attempt.
    uint32_t leader_id;         // The leader that its refusal named; 0 if it named none.
} client_trace_t;

// Start before a synchronous call that has the option want_stages.
void client_trace_begin (dt_client_t *self);

// Stop after the call, whose result may be NULL. The stages add up to the time since the start.
protocol_latency_t client_trace_end (dt_client_t *self, const dt_result_t *result);

// The rest is called by the I/O thread, and only while this is true.
static inline bool client_trace_is_on (const client_trace_t *self)
{
    return __builtin_expect (atomic_load_explicit (&self->is_on, memory_order_relaxed), 0);
}

// The attempt in a slot was answered with an error, or was lost if `result` is NULL.
void client_trace_note_failure (dt_client_t *self, uint32_t slot, const dt_result_t *result);

// A frame was sent to a node.
void client_trace_note_sent (dt_client_t *self, const void *frame, uint32_t node_id);

#endif // CLIENT_TRACE_H
