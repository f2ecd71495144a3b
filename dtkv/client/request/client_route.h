// client_route - which group a request goes to, and over which link.

#ifndef CLIENT_ROUTE_H
#define CLIENT_ROUTE_H

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/request/client_submit.h"
#include "transport/protocol/protocol_operation.h"

// One more of the paths a request is about. `entry`: it is about the name in its directory.
void client_route_add (dt_client_t *self, client_route_t *route, dt_bytes_t path, bool entry);

// The only path of a request, or one of several of the same kind.
static inline void client_route_call (dt_client_t *self, client_call_t *call, dt_bytes_t path)
{
    uint32_t flags = call->options ? call->options->flags : 0;
    client_route_add (self, &call->route, path, protocol_names_entry (call->operation, flags));
}

// The group a request goes to, with the paths of its guards; *follow: whether it is to be sent on
// when that is not where its paths live.
uint32_t client_route_group (dt_client_t *self, const client_call_t *call,
                             const dt_call_options_t *options, bool *follow);

// Whether a write names a session by id, and so goes to that session's group instead (docs/design/sharding.md).
static inline bool client_route_stays (const dt_client_t *self, const client_call_t *call,
                                       const dt_call_options_t *options)
{
    return (options->session != 0 || call->route.attaches) && call->route.any &&
           (call->flags & SLOT_WRITE) && !self->has_sessions_elsewhere &&
           !(self->has_chosen_elsewhere && (options->session & DT_SESSION_WISHED));
}

// Call this when the program opens a session.
static inline void client_route_note_session (dt_client_t *self, const dt_call_options_t *options)
{
    self->names_sessions = true;
    if (options && options->group != 0 && options->group != self->options.group &&
        !self->has_chosen_elsewhere) {
        self->has_sessions_elsewhere = true;
    }
}

// Adapt the options of a read that continues in another group. Its min_index means nothing there, but a
// linearizable read includes that write too.
static inline void client_route_leave_group (dt_call_options_t *options)
{
    if (options->min_index != 0 && options->read_mode == DT_READ_STALE) {
        options->read_mode = DT_READ_LINEARIZABLE;
        options->max_age_ms = 0;
    }
    options->min_index = 0;
}

// A node answered that the request belongs elsewhere, or that there is no such group: send it on.
// False: the result is final; *result says more then.
bool client_route_answered (dt_client_t *self, uint32_t slot, dt_result_t *result);

// The slot's group does not serve it. If only a remembered mount point has led it there, forget that,
// because the subtree may have left the group.
void client_route_doubt (dt_client_t *self, const client_slot_t *slot);

// Call this before a retry that an unavailable group has caused. After several, it does the above. It also
// sends the request to the client's own group, unless an attempt may have been carried out. True: it has.
bool client_route_escapes (dt_client_t *self, uint32_t slot);

// Copy the slot's request to `place` for slot->group and, if it is not 0, under slot->sequence.
// Sets slot->timeout_offset; returns how many bytes it has, CLIENT_ROUTE_BYTES more at most.
enum { CLIENT_ROUTE_BYTES = 16 };
size_t client_route_rewrite (client_slot_t *slot, const uint8_t *from, uint8_t *place);

// The group where a path lives, as far as is known.
uint32_t client_route_of (dt_client_t *self, dt_bytes_t path);

// A node has reported the group of a mount point; 0: it is no longer a mount point.
void client_route_learn (dt_client_t *self, dt_bytes_t mount, uint32_t group);

// Forget the mount points that lead to a group.
void client_route_forget (dt_client_t *self, uint32_t group);

// Let the lanes of a key, first attempts and later ones, use a link.
void client_link_prefer (dt_client_t *self, const client_key_t *key, uint32_t link);

// Let the lanes of a key try another link than `link`, where they use that one.
void client_link_leave (dt_client_t *self, const client_key_t *key, uint32_t link);

// Whether a call covers the subtrees that are mounted below its path. One that names a group does not.
bool client_route_crosses (const dt_client_t *self, const dt_call_options_t *options);

#endif // CLIENT_ROUTE_H
