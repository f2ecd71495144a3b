// put_imported: put_attached for a key that is copied from another store, and keeps its version (docs/design/etcd.md).

#include <string.h>

#include "base/dt_planted.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_owner.h"
#include "transport/protocol/protocol.h"

// JavaScript counts exactly up to 2^53. The other half is left for later writes.
#define VERSION_MAX (UINT64_C (1) << 52)

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_decoder_value (decoder, &request->value);
    request->key.session = msgpack_cursor_uint (&decoder->cursor);
    request->key.version = msgpack_cursor_uint_max (&decoder->cursor, VERSION_MAX);
    dtkv_require (&decoder->cursor, request->key.version > 0);
    request->flags = dtkv_decoder_flags (decoder);
}

// A version never falls, and never stands for two contents. A change that is sent twice counts once.
static uint64_t s_version (const dtkv_tree_t *tree, const dtkv_node_t *old,
                           const dtkv_request_t *request)
{
    if (!old || old->version < request->key.version) {
        return request->key.version;
    }
    const msgpack_slice_t value = request->value;
    const bool is_same =
        dtkv_owner_shown (tree, old) == request->key.session && old->value_bytes == value.bytes &&
        (value.bytes == 0 || memcmp (dtkv_node_value (old), value.data, value.bytes) == 0);
    return old->version + !is_same;
}

int dtkv_put_imported (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_tree_t *tree = self->tree;
    // With SEQUENTIAL, a key at the path is not the one that is written.
    const dtkv_node_t *old = request->flags & PROTOCOL_FLAG_SEQUENTIAL
                                 ? NULL
                                 : dtkv_tree_find (tree, request->path.data, request->path.bytes);
    tree->imported_version = s_version (tree, old, request);
    if (dt_planted (DT_PLANTED_IMPORTED_VERSION_LOST)) {
        tree->imported_version = 0;
    }
    const int code = dtkv_put_attached (self, request);
    tree->imported_version = 0;
    return code;
}

DTKV_WRITE (put_imported, 4, s_decode, .traits = DTKV_MAKES_PARENTS | DTKV_RETURNS_KEY);
