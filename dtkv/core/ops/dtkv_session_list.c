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

static uint64_t s_count_keys (const void *tree, const dtkv_session_t *session)
{
    const dtkv_temporaries_t *temporaries = &((const dtkv_tree_t *) tree)->temporaries;
    return dtkv_temporaries_owned (temporaries, session->id) - s_count_hidden (tree, session->id);
}

static session_view_t s_view (const dtkv_view_t *view)
{
    return (session_view_t){view->sessions, view->own_access, view->now_ms, s_count_keys,
                            view->tree};
}

static void s_decode_list (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    session_ops_decode (PROTOCOL_SESSION_LIST, &request->session, decoder);
}

static int dtkv_session_list (const dtkv_view_t *view, const dtkv_request_t *request,
                              dt_buffer_t *reply)
{
    const session_view_t sessions = s_view (view);
    session_ops_list (&sessions, &request->session, reply);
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

static void s_decode_nodes (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    session_ops_decode (PROTOCOL_SESSION_NODES, &request->session, decoder);
}

// Append [ path ... ] and next.
static void s_write_nodes (const dtkv_view_t *view, const dtkv_request_t *request,
                           const dtkv_permit_t *permit, dt_buffer_t *reply)
{
    s_page_t page = {.permit = permit,
                     .items_max = (uint32_t) request->session.items_max,
                     .bytes_max = request->session.bytes_max};
    page.paths = dt_zalloc (2 * (size_t) page.items_max, sizeof *page.paths);
    const dtkv_temporary_t *owned =
        dtkv_temporaries_of (&view->tree->temporaries, request->session.id);
    for (; owned; owned = dtkv_temporaries_next (&view->tree->temporaries, owned)) {
        if (!dtkv_hidden_has (&view->tree->hidden, owned->node)) {
            s_add (&page, owned->node, request->session.after);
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
    const dtkv_principal_t *confined = session_ops_confined (permit);
    const dtkv_session_t *session =
        dtkv_session_or_shared_for (view->sessions, request->session.id, view->now_ms, confined);
    const int code = session ? s_check_switch (view, session->id) : DTKV_SESSION_UNKNOWN;
    if (code) {
        return dtkv_answer_nil (reply, code);
    }
    msgpack_write_array (reply, 3);
    const session_view_t sessions = s_view (view);
    session_ops_describe (&sessions, session, 0, reply);
    s_write_nodes (view, request,
                   confined && dtkv_principal_is_shared (session->principal) ? permit : NULL,
                   reply);
    return DTKV_SUCCESS;
}

DTKV_READ (session_list, 0, s_decode_list);
DTKV_READ (session_nodes, 1, s_decode_nodes);
DTKV_READ (session_get, 1, s_decode_nodes);
