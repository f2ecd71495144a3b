// dtctl_import_etcd - the command import-etcd: a running etcd is copied and followed until one switches over.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_pause_posix.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/etcd/etcd_mirror.h"
#include "dtkv/service/service_retry.h"

enum {
    S_WAIT_MS = 200,   // for changes, before other things are looked after
    S_EQUAL_MS = 500,  // how often both sides are compared
    S_AGAIN_MS = 500,  // after a failure
    S_DRAIN_MS = 3000, // After an interruption, it waits so long beyond --timeout for progress.
    S_KEEPS_UP_MS = 3 * S_EQUAL_MS,
    S_BEHIND_MS = 3000, // The lag is reported when the sides have not been equal for so long,
    S_REMIND_MS = 5000, // and so often again.
};

typedef struct {
    dtctl_caller_t caller;
    mirror_t mirror;
    dtctl_progress_t progress;
    bool once;           // end when both are equal
    bool equal;          // they were when it was looked at last
    bool told;           // that they are
    bool waiting;        // a side does not answer, which was said
    int64_t revision;    // of FROM, at that time
    uint64_t changes;    // that were followed by then
    int64_t goal;        // The revision of FROM at the interruption.
    uint64_t give_up_ms; // 0 before the interruption.
    bool is_drained;     // All up to there is copied.
    int64_t mark;        // A revision of FROM that measures the lag.
    uint64_t mark_ms;    // When FROM had it.
    uint64_t current_ms; // All that FROM had at this time is copied.
    uint64_t idle_ms;    // When there was last nothing to copy.
    uint64_t remind_ms;  // When the lag may be reported again; 0 if it has not been.
} s_import_t;

#define S_NOT_COUNTED UINT64_MAX

// Say that the destination has every change of the source up to a revision. `differing` counts the keys
// that others have changed there. Scripts rely on the field `state`, which therefore always says "equal".
static void s_report (s_import_t *self, bool has_ended, uint64_t differing)
{
    const mirror_t *mirror = &self->mirror;
    dtctl_output_t *out = self->caller.dtctl->out;
    const uint64_t behind = self->equal ? 0 : (uint64_t) (self->revision - mirror->seen);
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
    if (behind > 0) {
        dtctl_output_simple (out, "; behind the busy source by %" PRIu64 " revisions", behind);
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
    dtctl_output_number (out, "behind", behind);
    dtctl_output_end (out);
    dtctl_output_flush (out);
    dt_buffer_deinit (&size);
}

static int s_exit_of (int code)
{
    switch (code) {
    case 4: // time ran out
    case ETCD_REMOTE_UNAVAILABLE:
        return DTCTL_EXIT_UNAVAILABLE;
    case ETCD_REMOTE_DENIED:
    case ETCD_REMOTE_UNAUTHENTICATED:
        return DTCTL_EXIT_DENIED;
    case ETCD_REMOTE_EXHAUSTED:
        return DTCTL_EXIT_LIMIT;
    default:
        return DTCTL_EXIT_ERROR;
    }
}

// A failure that may pass is waited for, once both sides have answered. Returns an exit code, 0: go on.
static int s_fail (s_import_t *self, int code)
{
    mirror_t *mirror = &self->mirror;
    if (code == ETCD_REMOTE_ABORTED) {
        return 0;
    }
    if (code == ETCD_REMOTE_OUT_OF_RANGE || code == ETCD_REMOTE_NOT_FOUND) {
        mirror->seen =
            0; // a revision was compacted, a lease has ended: what differs is found by a new copy
        return 0;
    }
    if (s_exit_of (code) != DTCTL_EXIT_UNAVAILABLE) {
        service_note (&self->caller.base, "%s", mirror_error (mirror));
        const bool is_refused = code == ETCD_REMOTE_PRECONDITION && mirror->witness.revision == 0;
        return is_refused ? DTCTL_EXIT_PRECONDITION : s_exit_of (code);
    }
    if (!self->waiting) {
        service_note (&self->caller.base, "%s; trying again until the server answers",
                      mirror_error (mirror));
    }
    self->waiting = true;
    self->equal = false;
    mirror_leases_renew (&mirror->leases);
    if (mirror->receipt.revision != 0) { // It must not be compacted while the source is away.
        mirror_check_destination (mirror);
    }
    dt_pause_ms (S_AGAIN_MS);
    return 0;
}

// Report how far the destination is behind `revision`. is_idle: no change has come since the last call.
static void s_show_lag (s_import_t *self, bool is_idle)
{
    const uint64_t now_ms = dtctl_now_ms ();
    const int64_t seen = self->mirror.seen;
    // A gateway's revision also rises without changes.
    const bool is_current = self->equal || (is_idle && self->remind_ms == 0);
    if (is_current || seen >= self->mark) {
        self->current_ms = is_current ? now_ms : self->mark_ms;
        self->mark = self->revision;
        self->mark_ms = now_ms;
    }
    const uint64_t lag_ms = now_ms - self->current_ms;
    if (self->equal && self->remind_ms != 0) {
        service_note (&self->caller.base, "caught up at revision %" PRId64, seen);
        self->remind_ms = 0;
    } else if (!is_current && now_ms >= self->remind_ms && seen != 0 &&
               now_ms >= self->idle_ms + S_BEHIND_MS) {
        dtctl_progress_clear (&self->progress);
        service_note (&self->caller.base,
                      "behind by %" PRId64 " revisions, a lag of at most %.1f s",
                      self->revision - seen, (double) lag_ms / 1000);
        self->remind_ms = now_ms + S_REMIND_MS;
    }
    self->idle_ms = is_current ? now_ms : self->idle_ms;
}

// Compare both sides, and say so when they have become equal.
static int s_compare (s_import_t *self)
{
    const bool is_ending = dtctl_interrupted ();
    const bool is_idle = self->changes == self->mirror.changes;
    const bool thorough = is_idle && (!self->told || self->remind_ms != 0 || is_ending);
    const int64_t revision_before = self->revision;
    self->changes = self->mirror.changes;
    int code = mirror_is_equal (&self->mirror, thorough, &self->equal, &self->revision);
    if (code == 0 && self->waiting) {
        dtctl_complain ("import-etcd: the server is reachable again");
        self->waiting = false;
    }
    if (code == 0) {
        s_show_lag (self, is_idle && !thorough);
    }
    if (code == 0 && is_ending) {
        // The removal of a key whose lease has ended must not be cut off.
        self->goal = self->goal == 0 || self->mirror.has_orphan ? self->revision : self->goal;
        self->mirror.has_orphan = false;
        self->is_drained = self->equal || self->mirror.seen >= self->goal;
        return 0;
    }
    // A busy source is always a little ahead. One that has become quiet is copied to its end first.
    const bool is_busy = self->revision > revision_before;
    const bool keeps_up = is_busy && self->remind_ms != 0 && self->mirror.seen != 0 &&
                          dtctl_now_ms () < self->current_ms + S_KEEPS_UP_MS;
    if (code == 0 && (self->equal || keeps_up) && !self->told) {
        s_report (self, false, self->mirror.kept + self->mirror.withheld.count);
        self->told = true;
    }
    return code;
}

static void s_renew_patience (s_import_t *self)
{
    self->give_up_ms = dtctl_now_ms () + S_DRAIN_MS + self->caller.base.timeout_ms;
}

// An operator stops the programs that write, and then this command, so their last writes may not have
// arrived yet. It therefore goes on after an interruption, for as long as it makes progress.
static bool s_goes_on (s_import_t *self)
{
    if (!dtctl_interrupted ()) {
        return !(self->once && self->equal);
    }
    if (self->give_up_ms == 0) {
        s_renew_patience (self);
    }
    return self->mirror.seen != 0 && !self->is_drained && dtctl_now_ms () < self->give_up_ms;
}

// Follow until something fails, the user interrupts, or --once is fulfilled.
static int s_follow (s_import_t *self)
{
    mirror_t *mirror = &self->mirror;
    int code = mirror_check_source (mirror);
    if (code != 0) {
        return code;
    }
    etcd_remote_watch_t *watch = mirror_watch (mirror);
    uint64_t next_ms = 0;
    while (code == 0 && mirror->seen != 0 && s_goes_on (self)) {
        const int64_t seen = mirror->seen;
        code = mirror_follow (mirror, watch,
                              next_ms == 0           ? 0
                              : dtctl_interrupted () ? 1
                                                     : S_WAIT_MS);
        // A busy source answers slowly, so it is asked less often while changes wait.
        const uint64_t due_ms = next_ms + (mirror->answer ? 3 * S_EQUAL_MS : 0);
        const bool may_end = dtctl_interrupted () && mirror->seen >= self->goal;
        if (code == 0 && mirror->seen != 0 && (may_end || dtctl_now_ms () >= due_ms)) {
            code = s_compare (self);
            next_ms = dtctl_now_ms () + S_EQUAL_MS;
        }
        if (dtctl_interrupted () && (mirror->seen > seen || code == ETCD_REMOTE_ABORTED)) {
            s_renew_patience (self);
        }
    }
    etcd_remote_watch_destroy (&watch);
    return code;
}

static int s_copy (s_import_t *self)
{
    const int code = mirror_copy (&self->mirror);
    if (code == 0 && self->mirror.kept > 0) {
        service_note (&self->caller.base,
                      "copied the source, but left %" PRIu64
                      " keys as other programs have written or deleted them at the destination",
                      self->mirror.kept);
    }
    if (code == 0 && self->mirror.higher > 0) {
        service_note (&self->caller.base,
                      "warning: %" PRIu64 " keys have a higher version at the "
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
        self->equal = self->is_drained = false;
    }
}

static int s_run (s_import_t *self)
{
    mirror_t *mirror = &self->mirror;
    dtctl_progress_init (&self->progress, "checked");
    int code = mirror_prepare (mirror);
    dtctl_progress_clear (&self->progress);
    if (code != 0) {
        dtctl_complain ("import-etcd: %s", mirror_error (mirror));
        return code == ETCD_REMOTE_PRECONDITION ? DTCTL_EXIT_PRECONDITION : s_exit_of (code);
    }
    dtctl_progress_init (&self->progress, "copied");
    int rc = 0;
    dtctl_catch_signals ();
    self->mark_ms = self->idle_ms = dtctl_now_ms ();
    while (rc == 0 && s_goes_on (self)) {
        code = mirror->seen == 0 ? s_copy (self)
               : mirror->db      ? s_end_snapshot (self)
                                 : s_follow (self);
        rc = code == 0 ? 0 : s_fail (self, code);
    }
    if (mirror->withheld.count > 0) {
        service_note (&self->caller.base,
                      "%" PRIu64 " changes of the source were not copied, because their "
                      "keys were changed at the destination",
                      mirror->withheld.count);
    }
    if (rc != 0) {
        return rc;
    }
    s_finish (self);
    if (*mirror->refusal) {
        return s_fail (self, ETCD_REMOTE_PRECONDITION);
    }
    if (!self->equal && self->is_drained && mirror->seen != 0) {
        service_note (&self->caller.base,
                      "warning: the source is still being written to; its changes after "
                      "revision %" PRId64 " were not copied",
                      mirror->seen);
    }
    if (!self->equal) {
        dtctl_complain (
            "import-etcd: stopped before every change of the source was copied; to continue, run "
            "the "
            "same command with --replace, unless programs already write to the destination");
        return DTCTL_EXIT_ERROR;
    }
    if (mirror->withheld.count > 0) {
        dtctl_complain ("import-etcd: all other changes were copied; compare those keys on both "
                        "sides, and put the right values to the destination");
        return DTCTL_EXIT_ERROR;
    }
    uint64_t differing;
    const bool is_counted = mirror_count_differing (mirror, &differing);
    s_report (self, true, is_counted ? differing : S_NOT_COUNTED);
    return DTCTL_EXIT_OK;
}

static bool s_is_file (const char *argument)
{
    struct stat status;
    if (stat (argument, &status) == 0 && S_ISREG (status.st_mode)) {
        return true;
    }
    // A mistyped file name should not be reported as an unknown host.
    const char *dot = strrchr (argument, '.');
    return !strchr (argument, ':') && (strchr (argument, '/') || (dot && strcmp (dot, ".db") == 0));
}

// Returns NULL, or the reason why the file cannot be read.
static const char *s_map (bolt_slice_t *mapped, int fd)
{
    struct stat status;
    if (fd < 0 || fstat (fd, &status) != 0) {
        return strerror (errno);
    }
    if (!S_ISREG (status.st_mode)) {
        return "it is not a regular file; in a data directory of etcd, give member/snap/db";
    }
    if (status.st_size == 0) {
        return "the file is empty";
    }
    const void *data = mmap (NULL, (size_t) status.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (data == MAP_FAILED) {
        return strerror (errno);
    }
    *mapped = (bolt_slice_t){data, (size_t) status.st_size};
    return NULL;
}

// Map a snapshot into memory, and index it. Returns 0, or an exit code after complaining.
static int s_open_file (const char *path, bolt_slice_t *mapped, etcd_db_t *db)
{
    const int fd = open (path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const char *why = s_map (mapped, fd);
    if (fd >= 0) {
        close (fd);
    }
    if (why) {
        dtctl_complain ("import-etcd: cannot read %s: %s", path, why);
        return DTCTL_EXIT_ERROR;
    }
    if (!bolt_has_magic (*mapped)) {
        dtctl_complain ("import-etcd: %s is not a snapshot of etcd. If it was saved from Dongting "
                        "or its gateway, restore it with dtd --restore",
                        path);
        return DTCTL_EXIT_USAGE;
    }
    why = etcd_db_init (db, *mapped);
    if (why) {
        dtctl_complain ("import-etcd: %s is not an intact snapshot of etcd: %s", path, why);
        return DTCTL_EXIT_CORRUPT;
    }
    return 0;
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

// Whoever gives a file for TLS believes that the connection is encrypted. `client` is NULL for a snapshot.
static int s_check_own_flags (dtctl_t *dtctl, s_tls_flags_t flags, const etcd_remote_t *client)
{
    const char *plain_url = client ? etcd_remote_plain_url (client) : NULL;
    for (int file = 0; plain_url && file < S_TLS_FILES; file++) {
        if (dtctl_args_has (&dtctl->args, flags[file])) {
            return dtctl_usage (dtctl,
                                "--%s does not apply to %s, which is reached without TLS; begin "
                                "its address with https://, or leave the flag out",
                                flags[file], plain_url);
        }
    }
    return 0;
}

static int s_check_tls_flags (dtctl_t *dtctl, const mirror_t *mirror)
{
    const bool has_tls =
        (mirror->from && etcd_remote_uses_tls (mirror->from)) || etcd_remote_uses_tls (mirror->to);
    int rc = s_check_own_flags (dtctl, s_from_flags, mirror->from);
    rc = rc ? rc : s_check_own_flags (dtctl, s_to_flags, mirror->to);
    return rc || has_tls ? rc : s_check_own_flags (dtctl, s_shared_flags, mirror->to);
}

// Make the client for one side. Returns 0, or an exit code after complaining.
static int s_connect (dtctl_caller_t *caller, const char *endpoints, s_tls_flags_t flags,
                      etcd_remote_t **client)
{
    dtctl_t *dtctl = caller->dtctl;
    const dtctl_args_t *args = &dtctl->args;
    if (!dtctl_args_has (args, flags[S_CERT]) && dtctl_args_has (args, flags[S_CERT_KEY])) {
        return dtctl_usage (dtctl, "--%s needs --%s", flags[S_CERT_KEY], flags[S_CERT]);
    }
    const etcd_remote_options_t options = {
        .caller = &caller->base,
        .endpoints = endpoints,
        .ca = s_tls_file (args, flags, S_CA),
        .cert = s_tls_file (args, flags, S_CERT),
        .cert_key = s_tls_file (args, flags, S_CERT_KEY),
        .timeout_ms = dtctl->timeout_ms,
    };
    *client = etcd_remote_new (&options);
    if (!*client) {
        dtctl_complain ("import-etcd needs libcurl, which is not installed (Debian: libcurl4)");
        return DTCTL_EXIT_ERROR;
    }
    return !etcd_remote_uses_tls (*client) || etcd_remote_check_tls (&options)
               ? 0
               : DTCTL_EXIT_UNAVAILABLE;
}

static void s_show (service_caller_t *caller, uint64_t keys, uint64_t bytes)
{
    dtctl_progress_show (((dtctl_caller_t *) caller)->progress, keys, bytes);
}

int dtctl_import_etcd (dtctl_t *dtctl)
{
    const char *from = dtctl->args.arguments[0];
    const char *to = dtctl_args_value (&dtctl->args, "to");
    s_import_t self = {.caller = dtctl_caller (dtctl),
                       .once = dtctl_args_has (&dtctl->args, "once")};
    mirror_t *mirror = &self.mirror;
    bolt_slice_t mapped = {0};
    etcd_db_t db = {0};
    self.caller.progress = &self.progress;
    int rc = s_connect (&self.caller, to ? to : "http://127.0.0.1:2379", s_to_flags, &mirror->to);
    if (rc == 0 && s_is_file (from)) {
        rc = s_open_file (from, &mapped, &db);
        mirror->db = &db;
        self.once = true;
    } else if (rc == 0) {
        rc = s_connect (&self.caller, from, s_from_flags, &mirror->from);
    }
    rc = rc ? rc : s_check_tls_flags (dtctl, mirror);
    mirror->leases = (mirror_leases_t){.from = mirror->from, .to = mirror->to, .db = mirror->db};
    mirror->caller = &self.caller.base;
    mirror->show = s_show;
    mirror->replaces = dtctl_args_has (&dtctl->args, "replace");
    mirror->opens = dtctl_args_has (&dtctl->args, "without-auth");
    mirror->revisions.renumbers = dtctl_args_has (&dtctl->args, "renumber");
    rc = rc ? rc : s_run (&self);
    mirror_deinit (mirror);
    etcd_db_deinit (&db);
    if (mapped.data) {
        munmap ((void *) mapped.data, mapped.bytes);
    }
    etcd_remote_destroy (&mirror->from);
    etcd_remote_destroy (&mirror->to);
    return rc;
}
