// The stored record is a msgpack str with the seed's address, followed by the members (raft_seeds.h).

#include "raft/engine/node_seed.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "raft/engine/node_keys.h"
#include "raft/hosting/raft_seeds.h"
#include "storage/node/data_dir.h"
#include "storage/node/record_file.h"
#include "storage/vfs/vfs_posix.h"
#include "transport/peer/peer_seed_zmq.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

enum { WAIT_SECONDS = 10 };

static const char s_part[] = "seed"; // in log lines

typedef struct {
    node_config_t *config;
    const dt_env_t *env;
    node_complaint_t *why;
    data_dir_identity_t identity; // All zero while the data directory has none.
    uint64_t cluster_id;          // As the data directory or the seed says.
    raft_seeds_t members;         // As the file or the seed says; none if neither has.
    bool is_current;              // The file was written for the seed that the settings name.
} s_work_t;

// --- the file ------------------------------------------------------------------------------------

static bool s_has_file (const node_config_t *config, const char *name)
{
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, "%s/%s", config->data_dir, name);
    bool has = access ((const char *) path.data, F_OK) == 0;
    dt_buffer_deinit (&path);
    return has;
}

static int s_read_record (s_work_t *self, const dt_buffer_t *record)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, record->data, record->bytes);
    const msgpack_slice_t seed = msgpack_cursor_bytes (&cursor);
    if (cursor.rc != 0 ||
        !raft_seeds_read (&self->members, cursor.place, msgpack_cursor_left (&cursor))) {
        self->members.count = 0;
        return DT_ERR_CORRUPT;
    }
    self->is_current = seed.bytes == strlen (self->config->seed) &&
                       memcmp (seed.data, self->config->seed, seed.bytes) == 0;
    return 0;
}

static int s_load (s_work_t *self)
{
    const char *folder = self->config->data_dir;
    const char *reason = "it cannot be opened";
    vfs_posix_t *vfs = NULL;
    int rc = vfs_posix_new (folder, self->env, &vfs);
    rc = rc ? rc : data_dir_read_identity (vfs_posix_vfs (vfs), &self->identity, &reason);
    if (rc != 0) {
        vfs_posix_destroy (&vfs);
        node_complain (self->why, "cannot read the identity of the data directory %s: %s", folder,
                       reason);
        return rc;
    }
    self->cluster_id = self->identity.cluster_id;
    dt_buffer_t record = {0};
    rc = record_file_load (&seed_file, vfs_posix_vfs (vfs), self->cluster_id, &record);
    rc = rc ? rc : s_read_record (self, &record);
    dt_buffer_deinit (&record);
    vfs_posix_destroy (&vfs);
    if (rc != 0 && (!*self->config->seed || rc == DT_ERR_NEWER_FORMAT)) {
        return node_complain (self->why,
                              "%s/" SEED_FILE_NAME " cannot be used (%s). If it is damaged, start "
                              "the node once with the setting `seed` to write it again",
                              folder, dt_error_text (rc));
    }
    return 0;
}

// The identity is written first. After a crash in between, the node has never run, so it still has
// its setting and asks again.
static int s_save (const s_work_t *self)
{
    const node_config_t *config = self->config;
    vfs_posix_t *vfs = NULL;
    data_dir_t *data_dir = NULL;
    dt_buffer_t record = {0};
    msgpack_write_text (&record, config->seed);
    raft_seeds_write (&self->members, &record);
    int rc = vfs_posix_make_root (config->data_dir, self->env);
    rc = rc ? rc : vfs_posix_new (config->data_dir, self->env, &vfs);
    if (rc == 0) {
        const data_dir_options_t options = {
            .vfs = vfs_posix_vfs (vfs),
            .env = self->env,
            .name = config->data_dir,
            .cluster_id = self->cluster_id,
            .node_id = config->node_id,
            .is_new = true,
            .has_joined = true,
        };
        rc = data_dir_open (&options, &data_dir);
    }
    rc = rc ? rc : record_file_save (&seed_file, vfs_posix_vfs (vfs), self->cluster_id, &record);
    if (rc != 0) {
        node_complain (self->why, "cannot store the cluster's members in %s: %s", config->data_dir,
                       dt_error_text (rc));
    }
    dt_buffer_deinit (&record);
    data_dir_close (&data_dir);
    vfs_posix_destroy (&vfs);
    return rc;
}

// --- the seed ------------------------------------------------------------------------------------

static int s_explain (const s_work_t *self, peer_seed_outcome_t outcome)
{
    const char *seed = self->config->seed;
    node_complaint_t *why = self->why;
    if (outcome == PEER_SEED_UNREACHABLE) {
        node_complain (why,
                       "seed: cannot connect to %s within %d s. Check the address, and that a node "
                       "of the cluster runs there; the address is that node's setting `replicate`",
                       seed, WAIT_SECONDS);
        return DT_ERR_TIMEOUT;
    }
    if (outcome == PEER_SEED_SILENT) {
        node_complain (why,
                       "seed: %s accepted the connection, but did not name the cluster's members "
                       "within %d s. Check that node's log, or use another node as the seed",
                       seed, WAIT_SECONDS);
        return DT_ERR_TIMEOUT;
    }
    if (outcome == PEER_SEED_CLIENT_PORT) {
        return node_complain (why,
                              "seed: %s is a node's endpoint for clients. Use its endpoint for "
                              "other nodes (its setting `replicate`, usually port 9331)",
                              seed);
    }
    if (outcome == PEER_SEED_TOO_OLD) {
        return node_complain (why, "seed: the node at %s " DT_TOO_OLD, seed);
    }
    if (*self->config->cluster_key) {
        return node_complain (
            why,
            "seed: the handshake with %s failed. Either %s is not that cluster's "
            "key, or the cluster does not encrypt, or the address is not a node's",
            seed, self->config->cluster_key);
    }
    return node_complain (why,
                          "seed: the handshake with %s failed. If the cluster encrypts, give this "
                          "node the setting `cluster-key`; otherwise check the address",
                          seed);
}

// A node that listens on all interfaces and began alone knows no address of its own.
static bool s_complete_addresses (raft_seeds_t *members, uint32_t seed_id, const char *seed)
{
    bool has_address = false;
    for (uint32_t i = 0; i < members->count; i++) {
        raft_node_info_t *node = &members->nodes[i];
        if (node->id == seed_id && !node->peer[0]) {
            snprintf (node->peer, sizeof node->peer, "%s", seed);
        }
        has_address = has_address || node->peer[0];
    }
    return has_address;
}

static int s_take_answer (s_work_t *self, const peer_seed_answer_t *answer, raft_seeds_t *members)
{
    const node_config_t *config = self->config;
    uint64_t expected = self->cluster_id ? self->cluster_id : config->cluster_id;
    if (expected != 0 && expected != answer->cluster_id) {
        return node_complain (
            self->why,
            "seed: the node at %s belongs to cluster %" PRIu64 ", but %s cluster %" PRIu64 "; %s",
            config->seed, answer->cluster_id,
            self->cluster_id ? "the data directory belongs to" : "the setting `cluster-id` names",
            expected,
            self->cluster_id ? "a new node needs an empty data directory" : "remove that setting");
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, answer->body.data, answer->body.bytes);
    if (msgpack_cursor_bool (&cursor)) {
        return node_complain (self->why,
                              "node-id: cluster %" PRIu64 " already has, or once had, a node with "
                              "id %" PRIu32 ". Give this node an id that was never used",
                              answer->cluster_id, config->node_id);
    }
    if (cursor.rc != 0 || answer->cluster_id == 0 ||
        !raft_seeds_read (members, cursor.place, msgpack_cursor_left (&cursor)) ||
        !s_complete_addresses (members, answer->node_id, config->seed)) {
        return s_explain (self, PEER_SEED_SILENT);
    }
    self->cluster_id = answer->cluster_id;
    self->members = *members;
    return 0;
}

static int s_ask (s_work_t *self)
{
    const node_config_t *config = self->config;
    curve_keyring_t keys = {0};
    int rc = node_keys_load (config, &keys, self->why);
    if (rc != 0) {
        return rc;
    }
    dt_log_info (self->env, s_part, "asking %s for the cluster's id and members", config->seed);
    const peer_seed_question_t question = {
        .endpoint = config->seed,
        .keys = &keys,
        .node_id = config->node_id,
        .directory_id = self->identity.id,
        .deadline_ns = self->env->now_ns (self->env) + WAIT_SECONDS * INT64_C (1000000000),
    };
    peer_seed_answer_t answer = {0};
    peer_seed_outcome_t outcome = peer_seed_ask (&question, self->env, &answer);
    curve_wipe (&keys, sizeof keys);
    raft_seeds_t *members = dt_malloc (sizeof *members);
    rc = outcome == PEER_SEED_ANSWERED ? s_take_answer (self, &answer, members)
                                       : s_explain (self, outcome);
    free (members);
    dt_buffer_deinit (&answer.body);
    return rc;
}

// --- the settings --------------------------------------------------------------------------------

// Without `seed`, the settings may describe a founder, by intent or by their defaults.
static int s_check_settings (const s_work_t *self)
{
    const node_config_t *config = self->config;
    if (config->names_members && !config->join) {
        return node_complain (self->why,
                              "members: the node in %s has joined cluster %" PRIu64
                              ", so it cannot "
                              "be an initial member. Remove the setting, or set `join` to yes",
                              config->data_dir, self->cluster_id);
    }
    if (!*config->replicate) {
        return node_complain (self->why,
                              "replicate: the node in %s has joined cluster %" PRIu64 ", so it "
                              "needs its endpoint for other nodes",
                              config->data_dir, self->cluster_id);
    }
    return 0;
}

// The members are only whom to talk to, so their roles do not matter here.
static void s_apply (const s_work_t *self)
{
    node_config_t *config = self->config;
    config->join = true;
    config->cluster_id = config->cluster_id ? config->cluster_id : self->cluster_id;
    config->groups_count = config->names_groups ? config->groups_count : 0;
    if (config->names_members) {
        return;
    }
    *config->members = (raft_config_t){0};
    for (uint32_t i = 0; i < self->members.count; i++) {
        raft_node_info_t node = self->members.nodes[i];
        node.directory_id = 0;
        if (node.id != config->node_id && node.peer[0] &&
            raft_node_list_add (&config->members->voters, node.id)) {
            (void) raft_config_describe (config->members, &node);
        }
    }
}

static int s_resolve (s_work_t *self)
{
    const node_config_t *config = self->config;
    int rc = s_has_file (config, DATA_DIR_IDENTITY_NAME) || !*config->seed ? s_load (self) : 0;
    rc = rc ? rc : s_check_settings (self);
    if (rc != 0 || !*config->seed || self->is_current) {
        return rc;
    }
    rc = s_ask (self);
    if (rc != 0 && self->members.count > 0) {
        // A node that has joined must be able to start while any other node is down.
        dt_log_warn (self->env, s_part, "%s. Using the members that this node has stored",
                     self->why->text);
        *self->why->text = 0;
        return 0;
    }
    rc = rc ? rc : s_save (self);
    if (rc == 0 && !config->has_rejoined) {
        dt_log_info (self->env, s_part,
                     "this node belongs to cluster %" PRIu64 " now, and needs no seed to restart. "
                     "To give it replicas, run: dtctl node add %" PRIu32,
                     self->cluster_id, config->node_id);
    }
    return rc;
}

// Without its file, a node that has joined would take its default settings for those of a founder, and
// start a second group 1. An identity that cannot be read is reported when the node opens it.
static int s_check_file_lost (const node_config_t *config, const dt_env_t *env,
                              node_complaint_t *why)
{
    if (config->join || !s_has_file (config, DATA_DIR_IDENTITY_NAME)) {
        return 0;
    }
    vfs_posix_t *vfs = NULL;
    data_dir_identity_t identity;
    const char *reason;
    int rc = vfs_posix_new (config->data_dir, env, &vfs);
    rc = rc ? rc : data_dir_read_identity (vfs_posix_vfs (vfs), &identity, &reason);
    vfs_posix_destroy (&vfs);
    if (rc != 0 || !identity.has_joined) {
        return 0;
    }
    return node_complain (why,
                          "this node joined cluster %" PRIu64 " through a seed, but the file "
                          "%s/" SEED_FILE_NAME ", which lists that cluster's members, is missing. "
                          "Start the node once with the setting `seed` to write it again",
                          identity.cluster_id, config->data_dir);
}

int node_seed_resolve (node_config_t *config, const dt_env_t *env, node_complaint_t *why)
{
    if (!*config->seed && !s_has_file (config, SEED_FILE_NAME)) {
        return s_check_file_lost (config, env, why);
    }
    s_work_t *self = dt_zalloc (1, sizeof *self);
    self->config = config;
    self->env = env;
    self->why = why;
    int rc = s_resolve (self);
    if (rc == 0) {
        s_apply (self);
    }
    free (self);
    return rc;
}
