// quota_list: the quotas at and below a path, and what is used of each.

#include "dtkv/core/ops/dtkv_decoder.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "transport/protocol/msgpack_writer.h"

int dtkv_decode_quota_list (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_decoder_open (decoder, 1);
    dtkv_decoder_path (decoder, &request->path);
    request->items_max = dtkv_decoder_page (decoder, decoder->limits->list_items_max);
    dtkv_decoder_after (decoder, request);
    return dtkv_decoder_close (decoder);
}

static void s_write_max (uint64_t most, dt_buffer_t *reply)
{
    if (most == PROTOCOL_QUOTA_NONE) {
        msgpack_write_nil (reply);
    } else {
        msgpack_write_uint (reply, most);
    }
}

// [ path, keys, keys-max, bytes, bytes-max, warn ]
static void s_write (const dtkv_view_t *view, const dtkv_quota_t *quota, dt_buffer_t *reply)
{
    const dtkv_used_t used = dtkv_tree_used (view->tree, quota->path, quota->path_bytes);
    msgpack_write_array (reply, 6);
    msgpack_write_bin (reply, quota->path, quota->path_bytes);
    msgpack_write_uint (reply, used.keys);
    s_write_max (quota->limits.keys_max, reply);
    msgpack_write_uint (reply, used.bytes);
    s_write_max (quota->limits.bytes_max, reply);
    msgpack_write_uint (reply, quota->limits.warn_percent);
}

int dtkv_quota_list (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const dtkv_quotas_t *quotas = &view->tree->quotas;
    const dtkv_path_t *path = &request->path;
    const msgpack_slice_t after = request->after;
    uint32_t first = dtkv_quotas_from (quotas, path->data, path->bytes, false);
    if (after.data) { // the root's path has no bytes
        const uint32_t behind = dtkv_quotas_from (quotas, after.data, after.bytes, true);
        first = behind > first ? behind : first;
    }
    uint32_t end = first;
    size_t bytes = 0;
    while (end < quotas->count && end - first < request->items_max &&
           bytes < view->limits->list_bytes_max &&
           dtkv_path_is_below (quotas->items[end].path, quotas->items[end].path_bytes, path->data,
                               path->bytes)) {
        bytes += quotas->items[end++].path_bytes;
    }
    msgpack_write_array (reply, 2);
    msgpack_write_array (reply, end - first);
    for (uint32_t i = first; i < end; i++) {
        s_write (view, &quotas->items[i], reply);
    }
    const dtkv_quota_t *next = end < quotas->count ? &quotas->items[end] : NULL;
    if (end > first && next &&
        dtkv_path_is_below (next->path, next->path_bytes, path->data, path->bytes)) {
        msgpack_write_bin (reply, next[-1].path, next[-1].path_bytes);
    } else {
        msgpack_write_nil (reply);
    }
    return DTKV_SUCCESS;
}
