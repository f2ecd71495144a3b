// net_witness - who is told of administrative requests and of how they ended.
//
// Whether an operation is administrative follows from its row in the table of operations: it needs
// the right `operate` or `admin`. Every reply passes the check here, whoever made it, so a new
// operation is witnessed without further code. The same check counts denied requests.

#ifndef NET_WITNESS_H
#define NET_WITNESS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "base/dt_error.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_operation.h"

// An administrative request that was answered.
typedef struct {
    uint64_t who;         // what its connection proved (transport_message_t.who)
    uint32_t operation;   // has a row
    uint32_t group_id;    // that it is about; 0: none
    uint32_t code;        // of the reply, without a sign
    uint64_t index;       // of the reply; 0: none
    msgpack_slice_t body; // of the request
    uint64_t plan_id;     // The plan that a plan_submit has started; otherwise 0.
    uint32_t by_node;     // The node whose call it was; 0 for a client's request.
} net_act_t;

typedef struct {
    void *argument;
    // Called on the thread of a net actor, so it must not wait. NULL: nobody is told.
    void (*tell) (void *argument, const net_act_t *act);
} net_witness_t;

// What was noted beside a set of replies, on its way to the net actor. All zero: nothing.
typedef struct {
    uint64_t denied;  // requests that were refused for lack of a permission
    dt_buffer_t acts; // owned: each net_act_t, followed by its body
} net_witnessed_t;

static inline bool net_is_administrative (uint32_t operation)
{
    return operation < PROTOCOL_ROWS &&
           (protocol_rows[operation].right & (PROTOCOL_RIGHT_OPERATE | PROTOCOL_RIGHT_ADMIN));
}

// Whether net_witnessed_add has anything to note about a reply. Cheap enough for every reply.
static inline bool net_is_worth_witnessing (uint32_t operation, uint32_t code)
{
    return code == (uint32_t) -DT_ERR_DENIED || operation == PROTOCOL_WATCH_ADD ||
           net_is_administrative (operation);
}

// Whether nothing was noted. That is the usual case, and then no memory is held either.
static inline bool net_witnessed_is_empty (const net_witnessed_t *self)
{
    return self->denied == 0 && !self->acts.data;
}

// Note a request of any kind, with the body of its reply.
void net_witnessed_add (net_witnessed_t *self, const net_act_t *request, msgpack_slice_t reply);

// Tell the witness of the acts that were noted.
void net_witnessed_tell (const net_witnessed_t *self, const net_witness_t *witness);

void net_witnessed_deinit (net_witnessed_t *self);

#endif // NET_WITNESS_H
