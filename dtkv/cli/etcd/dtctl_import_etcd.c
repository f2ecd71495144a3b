// dtctl_import_etcd - the command import-etcd: a running etcd is copied and followed until one switches over.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/etcd/dtctl_mirror.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/etcd/proto/etcdserverpb.pb-c.h"

enum {
    S_WAIT_MS = 200,  // for changes, before other things are looked after
    S_EQUAL_MS = 500, // how often both sides are compared
    S_AGAIN_MS = 500, // after a failure
    S_PROBE_TTL_S = 5,
};

typedef struct {
    dtctl_t *dtctl;
    mirror_t mirror;
    dtctl_progress_t progress;
    bool once;        // end when both are equal
    bool equal;       // they were when it was looked at last
    bool told;        // that they are
    bool waiting;     // a side does not answer, which was said
    int64_t revision; // of FROM, at that time
    uint64_t changes; // that were followed by then
} s_import_t;

static void s_report (s_import_t *self, const char *state)
{
    const mirror_t *mirror = &self->mirror;
    dtctl_output_t *out = self->dtctl->out;
    dt_buffer_t size = {0};
    dtctl_progress_clear (&self->progress);
    dtctl_text_size (&size, mirror->bytes);
    dtctl_output_simple (
        out,
        "%s at revision %" PRId64 ": copied %" PRIu64 " keys, %.*s; followed %" PRIu64 " changes\n",
        state, mirror->seen, mirror->keys, (int) size.bytes, (char *) size.data, mirror->changes);
    dtctl_output_begin (out);
    dtctl_output_text (out, "state", state);
    dtctl_output_number (out, "revision", (uint64_t) mirror->seen);
    dtctl_output_number (out, "keys", mirror->keys);
    dtctl_output_number (out, "bytes", mirror->bytes);
    dtctl_output_number (out, "changes", mirror->changes);
    dtctl_output_end (out);
    dtctl_output_flush (out);
    dt_buffer_deinit (&size);
}

static int s_exit_of (int code)
{
    switch (code) {
    case 4: // time ran out
    case DTCTL_ETCD_UNAVAILABLE:
        return DTCTL_EXIT_UNAVAILABLE;
    case 7:
    case DTCTL_ETCD_UNAUTHENTICATED:
        return DTCTL_EXIT_DENIED;
    case 8:
        return DTCTL_EXIT_LIMIT;
    default:
        return DTCTL_EXIT_ERROR;
    }
}

// Before anything is written
// ------------------------------------------------------------------------------------------

static int s_grant (dtctl_etcd_t *to, int64_t id)
{
    ProtobufCMessage *answer = NULL;
    Etcdserverpb__LeaseGrantRequest request = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
    request.id = id;
    request.ttl = S_PROBE_TTL_S;
    int code = dtctl_etcd_call (to, "etcdserverpb.Lease/LeaseGrant", &request.base,
                                &etcdserverpb__lease_grant_response__descriptor, &answer);
    if (code == 0) {
        protobuf_c_message_free_unpacked (answer, NULL);
    }
    return code;
}

static int s_revoke (dtctl_etcd_t *to, int64_t id)
{
    ProtobufCMessage *answer = NULL;
    Etcdserverpb__LeaseRevokeRequest request = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
    request.id = id;
    int code = dtctl_etcd_call (to, "etcdserverpb.Lease/LeaseRevoke", &request.base,
                                &etcdserverpb__lease_revoke_response__descriptor, &answer);
    if (code == 0) {
        protobuf_c_message_free_unpacked (answer, NULL);
    }
    return code;
}

static int s_has_lease (dtctl_etcd_t *from, int64_t id, bool *has)
{
    ProtobufCMessage *answer = NULL;
    Etcdserverpb__LeaseTimeToLiveRequest request = ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
    request.id = id;
    int code = dtctl_etcd_call (from, "etcdserverpb.Lease/LeaseTimeToLive", &request.base,
                                &etcdserverpb__lease_time_to_live_response__descriptor, &answer);
    if (code == 0) {
        *has = ((const Etcdserverpb__LeaseTimeToLiveResponse *) answer)->ttl >= 0;
        protobuf_c_message_free_unpacked (answer, NULL);
    }
    return code;
}

// Is the other side the same etcd, by whatever address? Then it would follow its own changes for ever. It is
// if it has a lease that the other one is given. Ids of clusters tell nothing: all that were started with the
// same names have the same.
static int s_check_apart (s_import_t *self)
{
    mirror_t *mirror = &self->mirror;
    struct timespec now;
    bool same = false;
    clock_gettime (CLOCK_REALTIME, &now);
    uint64_t chance =
        (uint64_t) now.tv_nsec << 33 ^ (uint64_t) now.tv_sec << 8 ^ (uint64_t) getpid ();
    int64_t id = (int64_t) (chance & INT64_MAX) | 1;
    int code = s_grant (mirror->to, id);
    if (code != 0) {
        return code;
    }
    code = s_has_lease (mirror->from, id, &same);
    int revoked = s_revoke (mirror->to, id);
    if (same) {
        snprintf (mirror->refusal, sizeof mirror->refusal,
                  "the source (FROM) and the destination (--to) are the same etcd cluster");
        return DTCTL_ETCD_INVALID;
    }
    return code ? code : revoked;
}

// What is over there and not here would go.
static int s_check_room (s_import_t *self)
{
    mirror_t *mirror = &self->mirror;
    ProtobufCMessage *answer = NULL;
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    request.key = request.range_end = (ProtobufCBinaryData){1, (uint8_t *) ""};
    request.count_only = true;
    int code = dtctl_etcd_call (mirror->to, "etcdserverpb.KV/Range", &request.base,
                                &etcdserverpb__range_response__descriptor, &answer);
    if (code != 0) {
        return code;
    }
    int64_t count = ((const Etcdserverpb__RangeResponse *) answer)->count;
    protobuf_c_message_free_unpacked (answer, NULL);
    if (count > 0 && !dtctl_args_has (&self->dtctl->args, "replace")) {
        snprintf (mirror->refusal, sizeof mirror->refusal,
                  "the destination has %" PRId64
                  " keys already; give --replace to overwrite them with the source's keys and to "
                  "remove any key that the source does not have",
                  count);
        return DTCTL_ETCD_PRECONDITION;
    }
    return 0;
}

// Copying and following
// ------------------------------------------------------------------------------------------

// A failure that may pass is waited for, once both sides have answered. Returns an exit code, 0: go on.
static int s_fail (s_import_t *self, int code)
{
    mirror_t *mirror = &self->mirror;
    if (code == DTCTL_ETCD_OUT_OF_RANGE || code == DTCTL_ETCD_NOT_FOUND) {
        mirror->seen =
            0; // a revision was compacted, a lease has ended: what differs is found by a new copy
        return 0;
    }
    if (s_exit_of (code) != DTCTL_EXIT_UNAVAILABLE) {
        dtctl_progress_clear (&self->progress);
        dtctl_complain ("import-etcd: %s", mirror_error (mirror));
        return s_exit_of (code);
    }
    if (!self->waiting) {
        dtctl_progress_clear (&self->progress);
        dtctl_complain ("import-etcd: %s; trying again until the server answers",
                        mirror_error (mirror));
    }
    self->waiting = true;
    self->equal = false;
    mirror_leases_renew (&mirror->leases);
    usleep (S_AGAIN_MS * 1000);
    return 0;
}

// Compare both sides, and say so when they have become equal.
static int s_compare (s_import_t *self)
{
    bool thorough = !self->told && self->changes == self->mirror.changes;
    self->changes = self->mirror.changes;
    int code = mirror_is_equal (&self->mirror, thorough, &self->equal, &self->revision);
    if (code == 0 && self->waiting) {
        dtctl_complain ("import-etcd: the server is reachable again");
        self->waiting = false;
    }
    if (code == 0 && self->equal && !self->told) {
        s_report (self, "equal");
        self->told = true;
    }
    return code;
}

// Follow until something fails, the user interrupts, or --once is fulfilled.
static int s_follow (s_import_t *self)
{
    mirror_t *mirror = &self->mirror;
    dtctl_etcd_watch_t *watch = mirror_watch (mirror);
    uint64_t next_ms = 0;
    int code = 0;
    while (code == 0 && mirror->seen != 0 && !dtctl_interrupted () &&
           !(self->once && self->equal)) {
        code = mirror_follow (mirror, watch, next_ms == 0 ? 0 : S_WAIT_MS);
        if (code == 0 && mirror->seen != 0 && dtctl_now_ms () >= next_ms) {
            code = s_compare (self);
            next_ms = dtctl_now_ms () + S_EQUAL_MS;
        }
    }
    dtctl_etcd_watch_destroy (&watch);
    return code;
}

// Take what has come until now, and let whoever renews leases have their whole time to come over.
static void s_finish (s_import_t *self)
{
    self->mirror.leases.next_ms = 0;
    if (mirror_leases_renew (&self->mirror.leases) != 0 ||
        mirror_is_equal (&self->mirror, true, &self->equal, &self->revision) != 0) {
        self->equal = false;
    }
}

static int s_run (s_import_t *self)
{
    mirror_t *mirror = &self->mirror;
    int code = s_check_apart (self);
    if (code == 0) {
        code = s_check_room (self);
    }
    if (code != 0) {
        dtctl_complain ("import-etcd: %s", mirror_error (mirror));
        return code == DTCTL_ETCD_PRECONDITION ? DTCTL_EXIT_PRECONDITION : s_exit_of (code);
    }
    int rc = 0;
    dtctl_catch_signals ();
    while (rc == 0 && !dtctl_interrupted () && !(self->once && self->equal)) {
        code = mirror->seen == 0 ? mirror_copy (mirror) : s_follow (self);
        rc = code == 0 ? 0 : s_fail (self, code);
    }
    if (rc != 0) {
        return rc;
    }
    s_finish (self);
    if (!self->equal) {
        dtctl_complain ("import-etcd: stopped before both sides were in sync; to continue, run the "
                        "same command with --replace");
        return DTCTL_EXIT_ERROR;
    }
    s_report (self, "ended, equal");
    return DTCTL_EXIT_OK;
}

int dtctl_import_etcd (dtctl_t *dtctl)
{
    const char *to = dtctl_args_value (&dtctl->args, "to");
    dtctl_etcd_options_t options = {
        .endpoints = dtctl->args.arguments[0],
        .ca = dtctl_args_value (&dtctl->args, "ca"),
        .cert = dtctl_args_value (&dtctl->args, "cert"),
        .cert_key = dtctl_args_value (&dtctl->args, "cert-key"),
        .timeout_ms = dtctl->timeout_ms,
    };
    s_import_t self = {.dtctl = dtctl, .once = dtctl_args_has (&dtctl->args, "once")};
    mirror_t *mirror = &self.mirror;
    mirror->from = dtctl_etcd_new (&options);
    options.endpoints = to ? to : "http://127.0.0.1:2379";
    mirror->to = dtctl_etcd_new (&options);
    if (!mirror->from || !mirror->to) {
        dtctl_complain ("import-etcd needs libcurl, which is not installed (Debian: libcurl4)");
        return DTCTL_EXIT_ERROR;
    }
    mirror->leases.from = mirror->from;
    mirror->leases.to = mirror->to;
    mirror->progress = &self.progress;
    dtctl_progress_init (&self.progress, "copied");
    int rc = s_run (&self);
    mirror_deinit (mirror);
    dtctl_etcd_destroy (&mirror->from);
    dtctl_etcd_destroy (&mirror->to);
    return rc;
}
