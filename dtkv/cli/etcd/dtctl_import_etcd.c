// dtctl_import_etcd - the command import-etcd: a running etcd is copied and followed until one switches over.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/etcd/dtctl_etcd_file.h"
#include "dtkv/cli/etcd/dtctl_etcd_tls.h"
#include "dtkv/cli/etcd/dtctl_mirror.h"
#include "dtkv/cli/etcd/dtctl_mirror_cursor.h"
#include "dtkv/cli/etcd/dtctl_mirror_limits.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/etcd/proto/etcdserverpb.pb-c.h"
#include "dtkv/etcd/proto/healthpb.pb-c.h"

enum {
    S_WAIT_MS = 200,   // for changes, before other things are looked after
    S_EQUAL_MS = 500,  // how often both sides are compared
    S_AGAIN_MS = 500,  // after a failure
    S_DRAIN_MS = 3000, // After an interruption, for the changes that are still on their way.
    S_PROBE_TTL_S = 5,
    S_HEALTH_TRIES = 3,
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

#define S_NOT_COUNTED UINT64_MAX

// Say that the destination has every change of the source. `differing` counts the keys that others
// have changed there. Scripts rely on the field `state`, which therefore always says "equal".
static void s_report (s_import_t *self, bool has_ended, uint64_t differing)
{
    const mirror_t *mirror = &self->mirror;
    dtctl_output_t *out = self->dtctl->out;
    dt_buffer_t size = {0};
    dtctl_progress_clear (&self->progress);
    dtctl_text_size (&size, mirror->bytes);
    dtctl_output_simple (
        out,
        "%s%s at revision %" PRId64 ": copied %" PRIu64 " keys, %.*s; followed %" PRIu64 " changes",
        has_ended ? "ended, " : "", differing == 0 ? "equal" : "caught up", mirror->seen,
        mirror->keys, (int) size.bytes, (char *) size.data, mirror->changes);
    if (differing == S_NOT_COUNTED) {
        dtctl_output_simple (out, "; changes at the destination were not counted");
    } else if (differing > 0) {
        dtctl_output_simple (out, "; %" PRIu64 " keys differ at the destination", differing);
    }
    dtctl_output_simple (out, "\n");
    dtctl_output_begin (out);
    dtctl_output_text (out, "state", has_ended ? "ended, equal" : "equal");
    dtctl_output_number (out, "revision", (uint64_t) mirror->seen);
    dtctl_output_number (out, "keys", mirror->keys);
    dtctl_output_number (out, "bytes", mirror->bytes);
    dtctl_output_number (out, "changes", mirror->changes);
    if (differing == S_NOT_COUNTED) {
        dtctl_output_null (out, "differing");
    } else {
        dtctl_output_number (out, "differing", differing);
    }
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
    case DTCTL_ETCD_DENIED:
    case DTCTL_ETCD_UNAUTHENTICATED:
        return DTCTL_EXIT_DENIED;
    case DTCTL_ETCD_EXHAUSTED:
        return DTCTL_EXIT_LIMIT;
    default:
        return DTCTL_EXIT_ERROR;
    }
}

// Before anything is written
// ------------------------------------------------------------------------------------------

// Is the other side the same etcd, by whatever address? Then it would follow its own changes for ever. It is
// if it has a lease that the other one is given. Ids of clusters tell nothing: all that were started with the
// same names have the same.
static int s_check_apart (s_import_t *self)
{
    mirror_t *mirror = &self->mirror;
    struct timespec now;
    mirror_lease_t lease = {0};
    clock_gettime (CLOCK_REALTIME, &now);
    uint64_t chance =
        (uint64_t) now.tv_nsec << 33 ^ (uint64_t) now.tv_sec << 8 ^ (uint64_t) getpid ();
    int64_t id = (int64_t) (chance & INT64_MAX) | 1;
    int code = mirror_lease_grant (mirror->to, id, S_PROBE_TTL_S);
    if (code != 0) {
        return code;
    }
    code = mirror_lease_ask (mirror->from, id, &lease);
    int revoked = mirror_lease_revoke (mirror->to, id);
    if (lease.ttl_s > 0) {
        snprintf (mirror->refusal, sizeof mirror->refusal,
                  "the source (FROM) and the destination (--to) are the same etcd cluster");
        return DTCTL_ETCD_INVALID;
    }
    return code ? code : revoked;
}

// Ask gRPC's health service whether the destination has the service Move. Calling a method of Move
// would not do: etcd resets the stream of an unknown method so early that libcurl often loses the
// answer. For the same reason, a server that serves keys but never answers this question has no Move.
static int s_find_move (dtctl_etcd_t *to, bool *has_move)
{
    Grpc__Health__V1__HealthCheckRequest request = GRPC__HEALTH__V1__HEALTH_CHECK_REQUEST__INIT;
    request.service = "dongtingpb.Move";
    int code = 0;
    for (int tries = 0; tries < S_HEALTH_TRIES && code == 0; tries++) {
        ProtobufCMessage *answer = NULL;
        code = dtctl_etcd_call (to, "grpc.health.v1.Health/Check", &request.base,
                                &grpc__health__v1__health_check_response__descriptor, &answer);
        protobuf_c_message_free_unpacked (answer, NULL);
        *has_move = code == 0;
        if (code == 0 || code == DTCTL_ETCD_NOT_FOUND || code == DTCTL_ETCD_UNIMPLEMENTED) {
            return 0;
        }
        if (code == DTCTL_ETCD_UNAVAILABLE) {
            Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
            Etcdserverpb__RangeResponse *page = NULL;
            range.key = MIRROR_ZERO;
            code = mirror_range (to, &range, &page);
            mirror_range_free (&page);
        }
    }
    return code;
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
    if (count > 0 && !mirror->replaces) {
        snprintf (mirror->refusal, sizeof mirror->refusal,
                  "the destination has %" PRId64
                  " keys already; give --replace to overwrite them with the source's keys and to "
                  "remove any key that the source does not have",
                  count);
        return DTCTL_ETCD_PRECONDITION;
    }
    return 0;
}

// The number of the source's users. A source that denies the question has at least one.
static size_t s_count_users (dtctl_etcd_t *from)
{
    ProtobufCMessage *answer = NULL;
    Etcdserverpb__AuthUserListRequest request = ETCDSERVERPB__AUTH_USER_LIST_REQUEST__INIT;
    const int code = dtctl_etcd_call (from, "etcdserverpb.Auth/UserList", &request.base,
                                      &etcdserverpb__auth_user_list_response__descriptor, &answer);
    if (code != 0) {
        return code == DTCTL_ETCD_DENIED;
    }
    const size_t count = ((const Etcdserverpb__AuthUserListResponse *) answer)->n_users;
    protobuf_c_message_free_unpacked (answer, NULL);
    return count;
}

// etcd's API does not reveal passwords, so users cannot be copied.
static void s_mention_users (const mirror_t *mirror)
{
    if (mirror->db ? mirror->db->users + mirror->db->roles > 0 : s_count_users (mirror->from) > 0) {
        dtctl_complain ("import-etcd: warning: the source's users and roles are not copied. Create "
                        "them at the destination with etcdctl user and etcdctl role, and then run "
                        "etcdctl auth enable there");
    }
}

// Find out whether the destination takes the keys' versions, and warn if it does not.
static int s_check_versions (mirror_t *mirror)
{
    const char *why = mirror->revisions.has_move
                          ? "Its gateway runs an older version: upgrade the gateway and all nodes"
                          : "It is etcd or an old gateway, and etcd's API cannot set a version";
    if (mirror->has_import) {
        const int code = mirror_batch_ask_for_versions (&mirror->batch, mirror->to);
        if (code != DTCTL_ETCD_UNIMPLEMENTED) {
            return code;
        }
        why = dtctl_etcd_error (mirror->to);
    }
    dtctl_complain ("import-etcd: warning: the destination cannot keep the keys' versions, so they "
                    "may go back, and a program that draws ids from a version would repeat ids. %s",
                    why);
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
    if (mirror->receipt.revision != 0) { // It must not be compacted while the source is away.
        mirror_check_destination (mirror);
    }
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
        s_report (self, false, self->mirror.kept); // The copy has just compared all keys.
        self->told = true;
    }
    return code;
}

// Take the changes that the source made before the interruption. An operator stops the programs that
// write, and then this command, so their last writes may not have arrived yet.
static int s_drain (s_import_t *self, dtctl_etcd_watch_t *watch)
{
    mirror_t *mirror = &self->mirror;
    const uint64_t deadline_ms = dtctl_now_ms () + S_DRAIN_MS;
    int code = mirror_is_equal (mirror, true, &self->equal, &self->revision);
    while (code == 0 && !self->equal && mirror->seen != 0 && mirror->seen < self->revision &&
           dtctl_now_ms () < deadline_ms) {
        const int64_t seen = mirror->seen;
        code = mirror_follow (mirror, watch, 0);
        if (mirror->seen == seen) {
            usleep (1000);
        }
    }
    return code;
}

// Follow until something fails, the user interrupts, or --once is fulfilled.
static int s_follow (s_import_t *self)
{
    mirror_t *mirror = &self->mirror;
    int code = mirror_check_source (mirror);
    if (code != 0) {
        return code;
    }
    dtctl_etcd_watch_t *watch = mirror_watch (mirror);
    uint64_t next_ms = 0;
    while (code == 0 && mirror->seen != 0 && !dtctl_interrupted () &&
           !(self->once && self->equal)) {
        code = mirror_follow (mirror, watch, next_ms == 0 ? 0 : S_WAIT_MS);
        if (code == 0 && mirror->seen != 0 && dtctl_now_ms () >= next_ms) {
            code = s_compare (self);
            next_ms = dtctl_now_ms () + S_EQUAL_MS;
        }
    }
    if (code == 0 && dtctl_interrupted ()) {
        code = s_drain (self, watch);
    }
    dtctl_etcd_watch_destroy (&watch);
    return code;
}

static int s_copy (s_import_t *self)
{
    const int code = mirror_copy (&self->mirror);
    if (code == 0 && self->mirror.kept > 0) {
        dtctl_progress_clear (&self->progress);
        dtctl_complain ("import-etcd: copied the source, but left %" PRIu64
                        " keys as other programs have written or deleted them at the destination",
                        self->mirror.kept);
    }
    if (code == 0 && self->mirror.higher > 0) {
        dtctl_progress_clear (&self->progress);
        dtctl_complain ("import-etcd: warning: %" PRIu64 " keys have a higher version at the "
                        "destination than at the source, because a version never goes back",
                        self->mirror.higher);
    }
    return code;
}

// A snapshot has no changes to follow. It is copied again if a lease has ended during the copy.
static int s_end_snapshot (s_import_t *self)
{
    const int code = s_compare (self);
    if (code == 0 && !self->equal) {
        self->mirror.seen = 0;
    }
    return code;
}

// Take what has come until now, and let whoever renews leases have their whole time to come over.
static void s_finish (s_import_t *self)
{
    self->mirror.leases.next_ms = 0;
    if (mirror_check_source (&self->mirror) != 0 ||
        mirror_leases_renew (&self->mirror.leases) != 0 ||
        mirror_is_equal (&self->mirror, true, &self->equal, &self->revision) != 0) {
        self->equal = false;
    }
}

static int s_run (s_import_t *self)
{
    mirror_t *mirror = &self->mirror;
    int code = mirror->db ? 0 : s_check_apart (self);
    if (code == 0) {
        code = s_check_room (self);
    }
    if (code == 0) {
        code = s_find_move (mirror->to, &mirror->revisions.has_move);
    }
    if (code == 0 && mirror->revisions.has_move) {
        dtctl_progress_init (&self->progress, "checked");
        code = mirror_check_limits (mirror);
        dtctl_progress_clear (&self->progress);
    }
    if (code == 0) {
        code = s_check_versions (mirror);
    }
    if (code != 0) {
        dtctl_complain ("import-etcd: %s", mirror_error (mirror));
        return code == DTCTL_ETCD_PRECONDITION ? DTCTL_EXIT_PRECONDITION : s_exit_of (code);
    }
    s_mention_users (mirror);
    dtctl_progress_init (&self->progress, "copied");
    int rc = 0;
    dtctl_catch_signals ();
    while (rc == 0 && !dtctl_interrupted () && !(self->once && self->equal)) {
        code = mirror->seen == 0 ? s_copy (self)
               : mirror->db      ? s_end_snapshot (self)
                                 : s_follow (self);
        rc = code == 0 ? 0 : s_fail (self, code);
    }
    if (mirror->overwritten > 0) {
        dtctl_progress_clear (&self->progress);
        dtctl_complain ("import-etcd: warning: changes of the source have overwritten %" PRIu64
                        " changes that were made at the destination",
                        mirror->overwritten);
    }
    if (rc != 0) {
        return rc;
    }
    s_finish (self);
    if (*mirror->refusal) {
        return s_fail (self, DTCTL_ETCD_PRECONDITION);
    }
    if (!self->equal) {
        dtctl_complain (
            "import-etcd: stopped before every change of the source was copied; to continue, run "
            "the "
            "same command with --replace, unless programs already write to the destination");
        return DTCTL_EXIT_ERROR;
    }
    uint64_t differing;
    const bool is_counted = mirror_count_differing (mirror, &differing);
    s_report (self, true, is_counted ? differing : S_NOT_COUNTED);
    return DTCTL_EXIT_OK;
}

enum { S_CA, S_CERT, S_CERT_KEY, S_TLS_FILES };

// The flags that name the files for TLS.
typedef const char *const s_tls_flags_t[S_TLS_FILES];
static s_tls_flags_t s_shared_flags = {"ca", "cert", "cert-key"};
static s_tls_flags_t s_from_flags = {"from-ca", "from-cert", "from-cert-key"};
static s_tls_flags_t s_to_flags = {"to-ca", "to-cert", "to-cert-key"};

// Whether a side takes a file from its own flag. A certificate and its key belong together, so a side's
// own certificate never gets --cert-key.
static bool s_has_own (const dtctl_args_t *args, s_tls_flags_t flags, int file)
{
    return dtctl_args_has (args, flags[file == S_CERT_KEY ? S_CERT : file]);
}

static const char *s_tls_file (const dtctl_args_t *args, s_tls_flags_t flags, int file)
{
    return dtctl_args_value (args,
                             s_has_own (args, flags, file) ? flags[file] : s_shared_flags[file]);
}

// Warn of a side's own flags that it ignores. `client` is NULL if the side is a snapshot.
static void s_warn_of_own_flags (const dtctl_args_t *args, s_tls_flags_t flags,
                                 const dtctl_etcd_t *client)
{
    const char *plain_url = client ? dtctl_etcd_plain_url (client) : NULL;
    for (int file = 0; file < S_TLS_FILES; file++) {
        if (dtctl_args_has (args, flags[file]) && !client) {
            dtctl_complain (
                "import-etcd: warning: --%s does not apply, because the source is a file",
                flags[file]);
        } else if (dtctl_args_has (args, flags[file]) && plain_url) {
            dtctl_complain ("import-etcd: warning: --%s does not apply to %s, which is reached "
                            "without TLS; to use TLS, begin its address with https://",
                            flags[file], plain_url);
        }
    }
}

static void s_warn_of_unused_flags (const dtctl_args_t *args, const mirror_t *mirror)
{
    s_warn_of_own_flags (args, s_from_flags, mirror->from);
    s_warn_of_own_flags (args, s_to_flags, mirror->to);
    const bool from_has_tls = mirror->from && dtctl_etcd_uses_tls (mirror->from);
    const bool to_has_tls = dtctl_etcd_uses_tls (mirror->to);
    for (int file = 0; file < S_TLS_FILES; file++) {
        const char *why = NULL;
        if (!from_has_tls && !to_has_tls) {
            why = "no address begins with https://, so TLS is not used";
        } else if ((!from_has_tls || s_has_own (args, s_from_flags, file)) &&
                   (!to_has_tls || s_has_own (args, s_to_flags, file))) {
            why = "each side that uses TLS has its own flag instead";
        } else if (file == S_CERT_KEY && !dtctl_args_has (args, s_shared_flags[S_CERT])) {
            why = "--cert is not given";
        }
        if (why && dtctl_args_has (args, s_shared_flags[file])) {
            dtctl_complain ("import-etcd: warning: --%s does not apply, because %s",
                            s_shared_flags[file], why);
        }
    }
}

// Make the client for one side. Returns 0, or an exit code after complaining.
static int s_connect (dtctl_t *dtctl, const char *endpoints, s_tls_flags_t flags,
                      dtctl_etcd_t **client)
{
    const dtctl_args_t *args = &dtctl->args;
    if (!dtctl_args_has (args, flags[S_CERT]) && dtctl_args_has (args, flags[S_CERT_KEY])) {
        return dtctl_usage (dtctl, "--%s needs --%s", flags[S_CERT_KEY], flags[S_CERT]);
    }
    const dtctl_etcd_options_t options = {
        .endpoints = endpoints,
        .ca = s_tls_file (args, flags, S_CA),
        .cert = s_tls_file (args, flags, S_CERT),
        .cert_key = s_tls_file (args, flags, S_CERT_KEY),
        .timeout_ms = dtctl->timeout_ms,
    };
    *client = dtctl_etcd_new (&options);
    if (!*client) {
        dtctl_complain ("import-etcd needs libcurl, which is not installed (Debian: libcurl4)");
        return DTCTL_EXIT_ERROR;
    }
    return !dtctl_etcd_uses_tls (*client) || dtctl_etcd_check_tls (&options)
               ? 0
               : DTCTL_EXIT_UNAVAILABLE;
}

int dtctl_import_etcd (dtctl_t *dtctl)
{
    const char *from = dtctl->args.arguments[0];
    const char *to = dtctl_args_value (&dtctl->args, "to");
    s_import_t self = {.dtctl = dtctl, .once = dtctl_args_has (&dtctl->args, "once")};
    mirror_t *mirror = &self.mirror;
    etcd_file_t file = {0};
    int rc = s_connect (dtctl, to ? to : "http://127.0.0.1:2379", s_to_flags, &mirror->to);
    if (rc == 0 && etcd_file_is_meant (from)) {
        rc = etcd_file_open (&file, from);
        mirror->db = &file.db;
        self.once = true;
    } else if (rc == 0) {
        rc = s_connect (dtctl, from, s_from_flags, &mirror->from);
    }
    if (rc == 0) {
        s_warn_of_unused_flags (&dtctl->args, mirror);
    }
    mirror->leases = (mirror_leases_t){.from = mirror->from, .to = mirror->to, .db = mirror->db};
    mirror->progress = &self.progress;
    mirror->replaces = dtctl_args_has (&dtctl->args, "replace");
    rc = rc ? rc : s_run (&self);
    mirror_deinit (mirror);
    etcd_file_close (&file);
    dtctl_etcd_destroy (&mirror->from);
    dtctl_etcd_destroy (&mirror->to);
    return rc;
}
