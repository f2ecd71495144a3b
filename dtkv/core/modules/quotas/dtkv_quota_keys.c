#include "dtkv/core/modules/quotas/dtkv_quota_keys.h"

#include <inttypes.h>

#include "base/dt_escape.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "raft/session/dtkv_access.h"
#include "transport/protocol/protocol_operation.h"

enum { SHOWN_MAX = 200, NAME_AT = sizeof PROTOCOL_QUOTA_PATH };

static int s_refuse (const dtkv_context_t *self, msgpack_slice_t top, const dtkv_used_t *used)
{
    dt_buffer_t *why = self->why;
    if (why) {
        dt_buffer_clear (why);
        dt_buffer_printf (why, "the quota of %s", top.bytes > 0 ? "" : "the root");
        dt_escape (why, top.data, top.bytes < SHOWN_MAX ? top.bytes : SHOWN_MAX, "");
        if (used) {
            dt_buffer_printf (why,
                              " has no space for another quota below it: those take %" PRIu64
                              " keys and %" PRIu64 " bytes; remove one, or have it raised",
                              used->keys, used->bytes);
        } else {
            dt_buffer_printf (why, " allows nothing but quotas below " PROTOCOL_QUOTA_PATH);
        }
    }
    return protocol_why_end (why, PROTOCOL_REASON_KEY_QUOTA);
}

// The index knows the keys from before this entry, so the quota counts those that the entry adds.
static int s_admit (const dtkv_context_t *self, dtkv_quota_t *quota, msgpack_slice_t top,
                    size_t name_bytes)
{
    if (quota->added_index != self->change.index) {
        quota->added_index = self->change.index;
        quota->added = (dtkv_used_t){0};
    }
    const dtkv_used_t key = {1, name_bytes + PROTOCOL_QUOTA_TEXT_MAX, 0};
    const dtkv_used_t used = dtkv_used_add (
        dtkv_quotas_keys_below (self->tree->quotas, top.data, top.bytes), quota->added);
    if (used.keys + key.keys > quota->limits.keys_max ||
        used.bytes + key.bytes > quota->limits.bytes_max) {
        return s_refuse (self, top, &used);
    }
    quota->added = dtkv_used_add (quota->added, key);
    return 0;
}

int dtkv_quota_judge_key (const dtkv_context_t *self, const dtkv_path_t *path,
                          const dtkv_load_t *load)
{
    if (!self->has_level_11 || !self->who || !self->access->in_force || path->bytes <= NAME_AT ||
        memcmp (path->data, PROTOCOL_QUOTA_PATH ".", NAME_AT) != 0) {
        return 0;
    }
    const uint8_t *name = path->data + NAME_AT;
    const uint8_t *dot = memchr (name, '.', path->bytes - NAME_AT);
    const size_t name_bytes = dot ? (size_t) (dot - name) : path->bytes - NAME_AT;
    const bool is_too_much = dot || load->nodes > 1 || load->bytes > PROTOCOL_QUOTA_TEXT_MAX;
    // A name that stands for no path needs `admin` on the root, and is taken for the root here too.
    dt_buffer_t of = {0};
    (void) protocol_quota_name_read (name, name_bytes, &of);
    int code = 0;
    for (const dtkv_quota_t *quota = dtkv_quotas_above (self->tree->quotas, of.data, of.bytes);
         quota && !code; quota = quota->above) {
        const msgpack_slice_t top = quota->bound
                                        ? quota->bound->quota_path
                                        : (msgpack_slice_t){quota->path, quota->path_bytes};
        if (dtkv_access_may (self->access, self->who, PROTOCOL_RIGHT_ADMIN, top.data, top.bytes)) {
            continue;
        }
        if (is_too_much) {
            code = s_refuse (self, top, NULL);
        } else if (load->nodes > 0) {
            code = s_admit (self, (dtkv_quota_t *) quota, top, name_bytes);
        }
    }
    dt_buffer_deinit (&of);
    return code;
}
