// put_attached: a value that ends with a session, while everybody may change it or remove it.

#include <inttypes.h>

#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_caller.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "raft/session/dtkv_session_shared.h"
#include "transport/protocol/protocol.h"

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_decoder_value (decoder, &request->value);
    request->key.session = msgpack_cursor_uint (&decoder->cursor);
    request->flags = dtkv_decoder_flags (decoder);
}

// Does a session own the node at the request's path already? Then it gets none more.
static bool s_owns (const dtkv_context_t *self, const dtkv_request_t *request, uint64_t session)
{
    const dtkv_node_t *node =
        request->flags & PROTOCOL_FLAG_SEQUENTIAL
            ? NULL
            : dtkv_tree_find (self->tree, request->path.data, request->path.bytes);
    return node && dtkv_node_lifetime (node).owner == session;
}

// A program whose subtree has moved would otherwise take NOT_FOUND to be about its key.
static void s_blame_session (const dtkv_context_t *self, uint64_t session)
{
    const dtkv_migration_t *migration = self->tree->migration;
    if (migration->switch_index != 0 && !dtkv_caller_of (self)) {
        dtkv_refuse (self->why, DTKV_NOT_FOUND,
                     "session %" PRIu64 " is not open in group %" PRIu32
                     ", which holds this path: it has ended, or it stayed in another "
                     "group when the subtree was moved",
                     session, self->tree->group_id);
    }
}

// The id that the session has in this group; 0 if it has ended. The home has checked those of a caller.
static uint64_t s_find_session (const dtkv_context_t *self, uint64_t id)
{
    if (dtkv_caller_of (self)) {
        const dtkv_guest_t *guest = dtkv_caller_guest (dtkv_caller_of (self), id);
        return guest ? guest->id : 0;
    }
    return dtkv_session_or_shared_for (self->sessions, id, self->now_ms, self->who) ? id : 0;
}

int dtkv_put_attached (dtkv_context_t *self, const dtkv_request_t *request)
{
    if (request->key.session) {
        const uint64_t session = s_find_session (self, request->key.session);
        if (!session) {
            s_blame_session (self, request->key.session);
            // Not SESSION_UNKNOWN: that is about the session under which the write is done.
            return dtkv_reply_nil (self, DTKV_NOT_FOUND);
        }
        if (dtkv_temporaries_owns_at_least (&self->tree->temporaries, session,
                                            self->limits->session_nodes_max) &&
            !s_owns (self, request, session)) {
            return dtkv_reply_nil (self, DTKV_TOO_MANY_OWNED);
        }
        self->lifetime =
            (dtkv_lifetime_t){.owner = session, .deadline_ms = UINT64_MAX, .attached = true};
    }
    int code = dtkv_put_value (self, &request->path, request->value, request->flags);
    self->lifetime = (dtkv_lifetime_t){0};
    return code;
}

DTKV_WRITE (put_attached, 3, s_decode, .traits = DTKV_MAKES_PARENTS | DTKV_RETURNS_KEY);
