#include "dtkv/service/etcd/mirror_revision.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/service/etcd/mirror_cursor.h"
#include "dtkv/service/etcd/proto/dongtingpb.pb-c.h"

// Ask through etcd's own API, so that an etcd whose revision was raised by hand counts too.
static int s_is_compacted (etcd_remote_t *to, int64_t revision, bool *is_compacted)
{
    const int code = mirror_get (to, MIRROR_ZERO, revision);
    // A future revision has the same code. etcd's own clients also tell the two apart by the text.
    *is_compacted = code == ETCD_REMOTE_OUT_OF_RANGE &&
                    strstr (etcd_remote_error (to), "has been compacted") != NULL;
    return code == ETCD_REMOTE_OUT_OF_RANGE ? 0 : code;
}

static int s_raise (etcd_remote_t *to, int64_t revision)
{
    Dongtingpb__RaiseRevisionRequest request = DONGTINGPB__RAISE_REVISION_REQUEST__INIT;
    request.revision = revision;
    return etcd_remote_call (to, &request.base);
}

static void s_write_remedy (const mirror_revisions_t *self, int64_t wanted, bool is_denied,
                            dt_buffer_t *out)
{
    if (is_denied) {
        dt_buffer_printf (out,
                          "The gateway's key lacks the permission admin, so have an administrator "
                          "run dtctl raise-index %" PRId64 " (with the gateway's --group, if it "
                          "has one)",
                          wanted);
    } else if (self->has_move) {
        dt_buffer_printf (out, "Upgrade all nodes");
    } else {
        dt_buffer_printf (out,
                          "Upgrade a Dongting destination, or restore an etcd destination with "
                          "etcdutl snapshot restore --bump-revision %" PRId64 " --mark-compacted",
                          wanted);
    }
}

int mirror_revisions_secure (mirror_revisions_t *self, etcd_remote_t *to, int64_t source,
                             char *refusal, size_t refusal_bytes)
{
    if (!mirror_revisions_are_due (self, source)) {
        return 0;
    }
    const int64_t wanted = source < INT64_MAX - MIRROR_MARGIN ? source + MIRROR_MARGIN : INT64_MAX;
    int64_t floor = wanted - MIRROR_MARGIN / 2; // This much is enough if no raise is needed for it.
    bool is_compacted;
    bool is_denied = false;
    int code = s_is_compacted (to, floor - 1, &is_compacted);
    if (code == 0 && !is_compacted && self->has_move) {
        floor = wanted;
        code = s_raise (to, wanted);
        is_denied = code == ETCD_REMOTE_DENIED;
        // The gateway raises its own group, which need not be the one that has the keys.
        code = code ? code : s_is_compacted (to, floor - 1, &is_compacted);
    }
    if (code != 0 && code != ETCD_REMOTE_UNIMPLEMENTED && !is_denied) {
        return code;
    }
    self->floor = is_compacted ? floor : self->floor;
    self->is_unable = !is_compacted && self->renumbers;
    if (is_compacted || self->renumbers) {
        return 0;
    }
    dt_buffer_t remedy = {0};
    s_write_remedy (self, wanted, is_denied, &remedy);
    snprintf (refusal, refusal_bytes,
              "the destination cannot raise its revision above the source's (%" PRId64 "), so "
              "programs that remember a revision would miss changes there. %.*s, and repeat this "
              "command. Or give --renumber, and restart all programs when you switch them over",
              source, (int) remedy.bytes, (const char *) remedy.data);
    dt_buffer_deinit (&remedy);
    return ETCD_REMOTE_PRECONDITION;
}
