// Snapshot: a backup of the gateway's group that etcd's clients accept.
//
// The stream is a snapshot file of Dongting, followed by the padding and the SHA-256 that
// storage/snapshot/snapshot_file.h describes. The nodes check the caller's permission, and that the
// snapshot has every write that was acknowledged before the call.
//
// The steps, each of which is one request to a node:
//
//     probe -> take -> read -> read ...
//               |  ^    ^
//               v  |    |      while the node is writing another snapshot
//               adopt --+
//
// The checksum is sent last, and only if the file can restore the keys. Without the checksum,
// etcdctl fails and keeps no file.

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_piece.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/etcd/api/etcd_download.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/auth/etcd_guard.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_store.h"
#include "dtkv/service/backup/backup_scan.h"
#include "transport/protocol/protocol_admin.h"

enum {
    S_TAKE_MS = 10 * 60 * 1000, // For writing the snapshot, and for waiting until the node is free.
    S_BUSY_PAUSE_MS = 100,
};

typedef enum { S_PROBE, S_TAKE, S_ADOPT, S_READ } s_step_t;

typedef struct {
    etcd_download_t download; // first
    s_step_t step;
    bool asks_home;       // The gateway's own node is asked, and no other.
    bool in_memory;       // The node's disk has no space for the snapshot.
    int64_t deadline_ms;  // The node is not asked to take a snapshot after this time.
    uint64_t index_min;   // The group's index at the start of the call.
    uint64_t commit_min;  // A snapshot from this log position on is current; 0: not known yet.
    uint32_t node;        // The node that has the snapshot.
    uint64_t index;       // Of the snapshot.
    uint64_t bytes;       // Of its file.
    uint64_t offset;      // So much of the file was sent.
    dt_piece_t piece;     // How much is asked for.
    int64_t asked_ms;     // When the last piece was asked for.
    backup_scan_t *scan;  // Owned; checks what is sent.
    EVP_MD_CTX *checksum; // Owned; of what was sent.
    dt_buffer_t who;      // The caller, for the log.
} s_snapshot_t;

static void s_destroy (etcd_download_t *download)
{
    s_snapshot_t *self = (s_snapshot_t *) download;
    backup_scan_destroy (&self->scan);
    EVP_MD_CTX_free (self->checksum);
    dt_buffer_deinit (&self->who);
    free (self);
}

// A backup job may drop the error, so it is logged too.
static void s_fail (s_snapshot_t *self, etcd_code_t code, const char *cause, const char *detail)
{
    char text[768];
    snprintf (text, sizeof text, "etcdserver: no snapshot was saved: %s%s", cause, detail);
    etcd_store_log_error (etcd_call_store (self->download.call), text);
    etcd_download_end (&self->download, code, text);
}

static void s_fail_with (s_snapshot_t *self, const dt_result_t *result)
{
    if (result->code == DT_DENIED) {
        etcd_error_end (self->download.call, ETCD_ERROR_PERMISSION_DENIED);
        s_destroy (&self->download);
        return;
    }
    const char *advice = self->step == S_PROBE
                             ? "; if the cluster has no quorum, use `dtctl snapshot save "
                               "--consistency stale`, with the gateway's --group if it has one"
                             : "";
    // After UNAVAILABLE, etcdctl would wait for a quorum a hundred more times.
    const etcd_code_t code = self->step == S_PROBE ? ETCD_FAILED_PRECONDITION : ETCD_UNAVAILABLE;
    s_fail (self, code, etcd_reason (result->code, result->message).text, advice);
}

static void s_log (const s_snapshot_t *self, const char *deed)
{
    etcd_audit_log (etcd_guard_audit (etcd_guard_of (self->download.call))->env, &self->who, deed);
}

static void s_go_to (s_snapshot_t *self, s_step_t step)
{
    self->step = step;
    etcd_download_continue (&self->download);
}

// --- sending -------------------------------------------------------------------------------------

static uint64_t s_padded (uint64_t bytes)
{
    return (bytes + SNAPSHOT_SUFFIX_ALIGN - 1) / SNAPSHOT_SUFFIX_ALIGN * SNAPSHOT_SUFFIX_ALIGN;
}

// False: the download is destroyed.
static bool s_send (s_snapshot_t *self, const void *data, size_t bytes, uint64_t remaining)
{
    Etcdserverpb__SnapshotResponse answer = ETCDSERVERPB__SNAPSHOT_RESPONSE__INIT;
    answer.remaining_bytes = remaining;
    answer.blob = (ProtobufCBinaryData){.len = bytes, .data = (uint8_t *) data};
    answer.version = (char *) etcd_call_version (self->download.call)->cluster;
    return etcd_download_send (&self->download, &answer.base);
}

static bool s_send_content (s_snapshot_t *self, const void *data, size_t bytes)
{
    const int added = EVP_DigestUpdate (self->checksum, data, bytes);
    dt_assert (added == 1);
    for (size_t at = 0; at < bytes; at += PROTOCOL_PIECE_BYTES) { // Clients limit a message's size.
        const size_t part = bytes - at < PROTOCOL_PIECE_BYTES ? bytes - at : PROTOCOL_PIECE_BYTES;
        self->offset += part;
        if (!s_send (self, (const uint8_t *) data + at, part,
                     s_padded (self->bytes) - self->offset)) {
            return false;
        }
    }
    return true;
}

// Whether the directory of the keys is at or below a mount point, and so in another group.
static bool s_lacks_keys (const backup_group_t *group, dt_bytes_t root)
{
    for (uint32_t i = 0; i < group->mounts.count; i++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (&group->mounts, i);
        if (mount->path_bytes <= root.bytes &&
            memcmp (mount->path, root.data, mount->path_bytes) == 0 &&
            (mount->path_bytes == root.bytes ||
             ((const char *) root.data)[mount->path_bytes] == '.')) {
            return true;
        }
    }
    return false;
}

static void s_fail_as_damaged (s_snapshot_t *self)
{
    s_fail (self, ETCD_DATA_LOSS, "the node's file is damaged: ", backup_scan_why (self->scan));
}

static void s_finish (s_snapshot_t *self)
{
    static const uint8_t zeros[SNAPSHOT_SUFFIX_ALIGN];
    backup_group_t group;
    if (backup_scan_finish (self->scan, &group) != 0) {
        s_fail_as_damaged (self);
        return;
    }
    const bool lacks_keys =
        s_lacks_keys (&group, etcd_store_root (etcd_call_store (self->download.call)));
    backup_group_deinit (&group);
    if (lacks_keys) {
        s_fail (self, ETCD_FAILED_PRECONDITION, "the keys are not in the gateway's group",
                "; use `dtctl backup save`");
        return;
    }
    const size_t padding = (size_t) (s_padded (self->bytes) - self->bytes);
    if (padding > 0 && !s_send_content (self, zeros, padding)) {
        return;
    }
    uint8_t checksum[SNAPSHOT_SUFFIX_HASH_BYTES];
    const int finished = EVP_DigestFinal_ex (self->checksum, checksum, NULL);
    dt_assert (finished == 1);
    if (s_send (self, checksum, sizeof checksum, 0)) {
        s_log (self, "has been sent a whole snapshot");
        etcd_download_end (&self->download, ETCD_OK, NULL);
    }
}

static void s_on_piece (s_snapshot_t *self, const dt_result_t *result)
{
    dt_bytes_t piece;
    uint64_t bytes;
    const bool has_failed = result->code != DT_NOT_FOUND && !dt_code_is_success (result->code);
    if (has_failed && dt_piece_fall_back (&self->piece)) {
        etcd_download_continue (&self->download);
    } else if (has_failed) {
        s_fail_with (self, result);
    } else if (result->node_id != self->node) {
        s_fail (self, ETCD_UNAVAILABLE, "the gateway has switched to another node", "; try again");
    } else if (result->code == DT_NOT_FOUND || !dt_result_piece (result, &piece, &bytes) ||
               bytes != self->bytes || piece.bytes > bytes - self->offset) {
        s_fail (self, ETCD_UNAVAILABLE, "the node replaced the snapshot during the download",
                "; try again");
    } else if (backup_scan_feed (self->scan, piece.data, piece.bytes) != 0) {
        s_fail_as_damaged (self);
    } else if (backup_scan_names_files (self->scan)) {
        s_fail (self, ETCD_FAILED_PRECONDITION,
                "the group has topics, and a snapshot cannot hold their messages",
                "; use `dtctl backup save`");
    } else if (!s_send_content (self, piece.data, piece.bytes)) {
        return;
    } else if (self->offset == self->bytes) {
        s_finish (self);
    } else {
        const int64_t now_ms = tcp_loop_now_ms (etcd_call_loop (self->download.call));
        dt_piece_note (&self->piece, piece.bytes, (now_ms - self->asked_ms) * 1000000);
        etcd_download_continue (&self->download);
    }
}

// --- taking --------------------------------------------------------------------------------------

static void s_begin_reading (s_snapshot_t *self, uint32_t node)
{
    self->node = node;
    self->scan = backup_scan_new (self->bytes, &(backup_consumer_t){.checks_state = true});
    self->checksum = EVP_MD_CTX_new ();
    if (!self->checksum || EVP_DigestInit_ex (self->checksum, EVP_sha256 (), NULL) != 1) {
        s_fail (self, ETCD_INTERNAL, "OpenSSL does not provide SHA-256", "");
        return;
    }
    s_log (self, "has begun to download a snapshot"); // Even a part of it may hold secrets.
    s_go_to (self, S_READ);
}

// Under heavy writes, a node begins each snapshot as soon as the last one ends, so a request would
// never get its turn. Any snapshot that reaches what was committed at the first refusal will do.
static void s_on_status (s_snapshot_t *self, const dt_result_t *result)
{
    if (!dt_code_is_success (result->code)) {
        s_fail_with (self, result);
        return;
    }
    if (self->commit_min == 0 || self->node != result->node_id) {
        self->node = result->node_id;
        self->commit_min = etcd_store_status_number (result, "commit_index");
    }
    self->index = etcd_store_status_number (result, "snapshot_index");
    self->bytes = etcd_store_status_number (result, "snapshot_bytes");
    // The second condition holds back a node that has been cut off since the probe.
    if (self->commit_min > 0 && self->index >= self->commit_min &&
        self->index + etcd_store_status_number (result, "index_offset") >= self->index_min) {
        s_begin_reading (self, result->node_id);
    } else if (tcp_loop_now_ms (etcd_call_loop (self->download.call)) >= self->deadline_ms) {
        s_fail (self, ETCD_UNAVAILABLE, "the node is still writing another snapshot", "");
    } else {
        self->step = S_TAKE;
        etcd_download_retry (&self->download, S_BUSY_PAUSE_MS);
    }
}

static void s_on_taken (s_snapshot_t *self, const dt_result_t *result)
{
    if (result->code == DT_SNAPSHOT_BUSY) {
        s_go_to (self, S_ADOPT);
    } else if (result->code == DT_NO_SPACE && !self->in_memory) {
        self->in_memory = true;
        s_go_to (self, S_TAKE);
    } else if (!dt_code_is_success (result->code)) {
        s_fail_with (self, result);
    } else if (!dt_result_snapshot (result, &self->index, &self->bytes)) {
        s_fail (self, ETCD_INTERNAL, "the node's reply is not valid", "");
    } else {
        s_begin_reading (self, result->node_id);
    }
}

// The probe is a linearizable read that needs no permission. Without it, a node that has no quorum
// would keep the client waiting for half of S_TAKE_MS.
static void s_on_probe (s_snapshot_t *self, const dt_result_t *result)
{
    if (result->code == DT_SESSION_UNKNOWN || dt_code_is_success (result->code)) {
        self->index_min = result->index;
        s_go_to (self, S_TAKE);
    } else if (self->asks_home) {
        self->asks_home = false;
        s_go_to (self, S_PROBE);
    } else {
        s_fail_with (self, result);
    }
}

static void s_on_answer (void *user, const dt_result_t *result)
{
    static void (*const handlers[]) (s_snapshot_t *, const dt_result_t *) = {
        [S_PROBE] = s_on_probe,
        [S_TAKE] = s_on_taken,
        [S_ADOPT] = s_on_status,
        [S_READ] = s_on_piece,
    };
    s_snapshot_t *self = user;
    if (etcd_download_is_wanted (&self->download)) {
        handlers[self->step](self, result);
    }
}

static void s_fetch (etcd_download_t *download, etcd_store_t *store)
{
    s_snapshot_t *self = (s_snapshot_t *) download;
    // The connection to the gateway's own node has the gateway's permissions, so a login must not
    // use it.
    self->asks_home = self->asks_home && store == etcd_call_store (download->call) &&
                      store != etcd_store_home (store);
    store = self->asks_home ? etcd_store_home (store) : store;
    if (self->step == S_PROBE) {
        ETCD_STORE_ASK (store, s_on_answer, self, dt_client_session_get_async, INT64_MAX,
                        dt_bytes (NULL, 0), 1, NULL);
    } else if (self->step == S_TAKE) {
        const dt_call_options_t options = {.timeout_ms = S_TAKE_MS};
        static const uint8_t in_memory[] = {0x91, 1};
        ETCD_STORE_ASK (store, s_on_answer, self, dt_client_admin_async,
                        (dt_admin_t) DT_OPERATION_SNAPSHOT_TAKE,
                        dt_bytes (in_memory, self->in_memory ? sizeof in_memory : 0), &options);
    } else if (self->step == S_ADOPT) {
        ETCD_STORE_ASK (store, s_on_answer, self, dt_client_status_async, NULL);
    } else {
        dt_buffer_t body = {0};
        protocol_piece_write_sized (&body, self->index, self->offset, self->piece.bytes);
        self->asked_ms = tcp_loop_now_ms (etcd_call_loop (download->call));
        ETCD_STORE_ASK (store, s_on_answer, self, dt_client_admin_async, DT_ADMIN_SNAPSHOT_READ,
                        dt_bytes (body.data, body.bytes), NULL);
        dt_buffer_deinit (&body);
    }
}

void etcd_snapshot (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    s_snapshot_t *self = dt_zalloc (1, sizeof *self);
    self->download = (etcd_download_t){.fetch = s_fetch, .destroy = s_destroy};
    etcd_guard_describe_caller (etcd_guard_of (call), call, &self->who);
    self->piece = dt_piece (PROTOCOL_PIECE_BYTES);
    self->asks_home = true;
    self->deadline_ms = tcp_loop_now_ms (etcd_call_loop (call)) + S_TAKE_MS;
    etcd_download_begin (&self->download, call);
}
