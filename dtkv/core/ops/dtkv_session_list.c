// session_list, session_nodes, session_get: which sessions there are, and what one of them owns.

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_session_shared.h"
#include "transport/protocol/msgpack_writer.h"

// How many of a session's nodes are only the copies that a move has made or left behind.
static uint64_t s_count_hidden (const dtkv_tree_t *tree, uint64_t session_id)
{
    uint64_t count = 0;
    const dtkv_temporary_t *owned =
        tree->hidden.top ? dtkv_temporaries_of (&tree->temporaries, session_id) : NULL;
    for (; owned; owned = dtkv_temporaries_next (&tree->temporaries, owned)) {
        count += dtkv_hidden_has (&tree->hidden, owned->node);
        raft_pacer_charge (tree->pacer, DTKV_COST_VISIT_NS);
    }
    return count;
}

// Until a move has ended, its target may not show the nodes that the source has given up.
static int s_check_switch (const dtkv_view_t *view, uint64_t session_id)
{
    return view->tree->migration->departure.phase == PROTOCOL_SUBTREE_SWITCHED &&
                   s_count_hidden (view->tree, session_id) > 0
               ? dtkv_refuse (view->why, DTKV_BUSY, "keys of the session are switching groups")
               : 0;
}

// [ session-id, ttl-ms, left-ms, owned ], with space for `more` elements.
static void s_write_session (const dtkv_view_t *view, const dtkv_session_t *session, uint32_t more,
                             dt_buffer_t *reply)
{
    uint64_t end_ms = dtkv_session_end_ms (session, view->now_ms);
    msgpack_write_array (reply, 4 + more);
    msgpack_write_uint (reply, session->id);
    msgpack_write_uint (reply, session->ttl_ms);
    msgpack_write_uint (reply, end_ms > view->now_ms ? end_ms - view->now_ms : 0);
    msgpack_write_uint (reply, dtkv_temporaries_owned (&view->tree->temporaries, session->id) -
                                   s_count_hidden (view->tree, session->id));
}

// A session that keeps replies or belongs to a principal has two more elements: the size of the
// replies, and the name of the principal or nil. One with a label has those and the label.
static void s_write_listed (const dtkv_view_t *view, const dtkv_session_t *session,
                            dt_buffer_t *reply)
{
    const bool has_more =
        session->bytes > 0 || session->principal > DTKV_ACCESS_LOCAL || session->label;
    s_write_session (view, session, session->label ? 3 : has_more ? 2 : 0, reply);
    if (!has_more) {
        return;
    }
    msgpack_write_uint (reply, session->bytes);
    const dtkv_principal_t *principal =
        session->principal > DTKV_ACCESS_LOCAL
            ? dtkv_access_numbered (view->own_access, session->principal)
            : NULL;
    if (principal) {
        msgpack_write_bin (reply, principal->name, principal->name_bytes);
    } else {
        msgpack_write_nil (reply);
    }
    if (session->label) {
        msgpack_write_bin (reply, session->label, (uint32_t) strlen (session->label));
    }
}

// [ after ?, items-max ? ]
static void s_decode_list (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->session.opened_after = dtkv_decoder_optional (decoder, UINT64_MAX);
    request->items_max = dtkv_decoder_page (decoder, decoder->limits->list_items_max);
}

static int dtkv_session_list (const dtkv_view_t *view, const dtkv_request_t *request,
                              dt_buffer_t *reply)
{
    const dtkv_session_t *first =
        dtkv_sessions_behind (view->sessions, request->session.opened_after);
    const dtkv_session_t *session = first;
    uint32_t count = 0;
    uint64_t last = 0;
    for (; session && count < request->items_max; count++) {
        last = session->opened;
        session = dtkv_sessions_next (session);
    }
    msgpack_write_array (reply, 2);
    msgpack_write_array (reply, count);
    for (const dtkv_session_t *at = first; count > 0; count--) {
        s_write_listed (view, at, reply);
        at = dtkv_sessions_next (at);
    }
    if (session) {
        msgpack_write_uint (reply, last);
    } else {
        msgpack_write_nil (reply);
    }
    return DTKV_SUCCESS;
}

// The lowest paths of those that were added: a page. A session may own 10 000 nodes whose paths
// have 8 KiB each, so no more than two pages are held at a time.
typedef struct {
    dt_buffer_t *paths; // owned, and so is each
    uint32_t count;
    size_t bytes;       // of all of them
    dt_buffer_t beyond; // The lowest path that was left out. Empty if none was.
    dt_buffer_t path;   // The one that is being added.
    uint32_t items_max;
    size_t bytes_max;
    const dtkv_permit_t *permit; // Paths that it may not list are left out. NULL: none are.
} s_page_t;

static int s_compare (const void *a, const void *b)
{
    const dt_buffer_t *one = a;
    const dt_buffer_t *other = b;
    return dtkv_bytes_compare (one->data, one->bytes, other->data, other->bytes);
}

// Leave out what is behind the page. It holds one path at least.
static void s_cut (s_page_t *self)
{
    uint32_t keep = 0;
    size_t bytes = 0;
    qsort (self->paths, self->count, sizeof *self->paths, s_compare);
    while (keep < self->count && keep < self->items_max &&
           (keep == 0 || bytes + self->paths[keep].bytes <= self->bytes_max)) {
        bytes += self->paths[keep++].bytes;
    }
    if (keep < self->count) {
        dtkv_buffer_set (&self->beyond, self->paths[keep].data, self->paths[keep].bytes);
    }
    for (uint32_t i = keep; i < self->count; i++) {
        dt_buffer_deinit (&self->paths[i]);
    }
    self->count = keep;
    self->bytes = bytes;
}

static void s_add (s_page_t *self, const dtkv_node_t *node, msgpack_slice_t after)
{
    dt_buffer_t *path = &self->path;
    dt_buffer_clear (path);
    dtkv_node_path (node, path);
    if (dtkv_bytes_compare (path->data, path->bytes, after.data, after.bytes) <= 0 ||
        (self->beyond.bytes > 0 && s_compare (path, &self->beyond) > 0) ||
        (self->permit && !dtkv_access_may (self->permit->access, self->permit->who,
                                           PROTOCOL_RIGHT_LIST, path->data, path->bytes))) {
        return;
    }
    self->paths[self->count] = (dt_buffer_t){0};
    dt_buffer_append (&self->paths[self->count++], path->data, path->bytes);
    self->bytes += path->bytes;
    if (self->count == 2 * self->items_max || self->bytes > 2 * self->bytes_max) {
        s_cut (self);
    }
}

// [ session-id, after ?, items-max ? ]
static void s_decode_nodes (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->session.id = msgpack_cursor_uint (&decoder->cursor);
    dtkv_decoder_after (decoder, request);
    request->items_max = dtkv_decoder_page (decoder, decoder->limits->list_items_max);
    request->bytes_max = decoder->limits->list_bytes_max;
}

// Append [ path ... ] and next.
static void s_write_nodes (const dtkv_view_t *view, const dtkv_request_t *request,
                           const dtkv_permit_t *permit, dt_buffer_t *reply)
{
    s_page_t page = {.permit = permit,
                     .items_max = (uint32_t) request->items_max,
                     .bytes_max = request->bytes_max};
    page.paths = dt_zalloc (2 * (size_t) page.items_max, sizeof *page.paths);
    const dtkv_temporary_t *owned =
        dtkv_temporaries_of (&view->tree->temporaries, request->session.id);
    for (; owned; owned = dtkv_temporaries_next (&view->tree->temporaries, owned)) {
        if (!dtkv_hidden_has (&view->tree->hidden, owned->node)) {
            s_add (&page, owned->node, request->after);
        }
        raft_pacer_charge (view->tree->pacer, dtkv_cost_of_item (page.path.bytes));
    }
    s_cut (&page);
    msgpack_write_array (reply, page.count);
    for (uint32_t i = 0; i < page.count; i++) {
        msgpack_write_bin (reply, page.paths[i].data, (uint32_t) page.paths[i].bytes);
    }
    if (page.beyond.bytes > 0) {
        const dt_buffer_t *last = &page.paths[page.count - 1];
        msgpack_write_bin (reply, last->data, (uint32_t) last->bytes);
    } else {
        msgpack_write_nil (reply);
    }
    for (uint32_t i = 0; i < page.count; i++) {
        dt_buffer_deinit (&page.paths[i]);
    }
    free (page.paths);
    dt_buffer_deinit (&page.beyond);
    dt_buffer_deinit (&page.path);
}

static int dtkv_session_nodes (const dtkv_view_t *view, const dtkv_request_t *request,
                               dt_buffer_t *reply)
{
    if (!dtkv_sessions_find (view->sessions, request->session.id, view->now_ms)) {
        return dtkv_answer_nil (reply, DTKV_SESSION_UNKNOWN);
    }
    const int code = s_check_switch (view, request->session.id);
    if (code) {
        return dtkv_answer_nil (reply, code);
    }
    msgpack_write_array (reply, 2);
    s_write_nodes (view, request, NULL, reply);
    return DTKV_SUCCESS;
}

// Whose session it is may ask about it, and who operates the cluster about all.
static int dtkv_session_get (const dtkv_view_t *view, const dtkv_request_t *request,
                             dt_buffer_t *reply)
{
    const dtkv_permit_t *permit = view->permit;
    bool all =
        !permit || dtkv_access_may (permit->access, permit->who, PROTOCOL_RIGHT_OPERATE, NULL, 0);
    const dtkv_session_t *session = dtkv_session_or_shared_for (
        view->sessions, request->session.id, view->now_ms, all ? NULL : permit->who);
    const int code = session ? s_check_switch (view, session->id) : DTKV_SESSION_UNKNOWN;
    if (code) {
        return dtkv_answer_nil (reply, code);
    }
    msgpack_write_array (reply, 3);
    s_write_session (view, session, 0, reply);
    s_write_nodes (view, request,
                   !all && dtkv_principal_is_shared (session->principal) ? permit : NULL, reply);
    return DTKV_SUCCESS;
}

DTKV_READ (session_list, 0, s_decode_list);
DTKV_READ (session_nodes, 1, s_decode_nodes);
DTKV_READ (session_get, 1, s_decode_nodes);
