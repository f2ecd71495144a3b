// Backups, by the code of dtd's scheduled backup and of `dtd --restore`. That code writes and reads real
// files, so a backup passes through a temporary directory. Its requests go to the nodes' client ports.

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/server/dtd/dtd_backup_source.h"
#include "dtkv/server/restore/node_restore.h"
#include "dtkv/service/backup/backup_save.h"
#include "tests/sim/sim_all_internal.h"

#define MS SIM_CLUSTER_MS

enum { PATIENCE_S = 10, WAIT_MS_MAX = 5000, OPEN_DIRECTORIES_MAX = 8 };

typedef struct {
    sim_all_t *all;
    dt_env_t env;
    int64_t give_up_ns;
    char error[300]; // The first that was logged.
    char path[PATH_MAX];
} job_t;

static int64_t s_now_ns (const dt_env_t *env)
{
    return sim_cluster_now_ns (((const job_t *) env->context)->all->cluster);
}

static int64_t s_wall_ms (const dt_env_t *env)
{
    return INT64_C (1700000000000) + s_now_ns (env) / 1000000;
}

static uint64_t s_entropy (const dt_env_t *env)
{
    return dt_random_next (&((job_t *) env->context)->all->random);
}

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    job_t *self = env->context;
    sim_cluster_say (self->all->cluster, "%s %s", dt_log_level_name (level), line);
    if (level == DT_LOG_ERROR && !self->error[0]) {
        snprintf (self->error, sizeof self->error, "%s", line);
    }
}

static void s_init (job_t *self, sim_all_t *all)
{
    *self = (job_t){.all = all,
                    .env = {.now_ns = s_now_ns,
                            .wall_ms = s_wall_ms,
                            .entropy = s_entropy,
                            .log = s_log,
                            .log_level = DT_LOG_INFO,
                            .context = self}};
    if (!all->directory[0]) { // Nothing there has to survive, so prefer memory to a disk.
        const char *temporary = access ("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp";
        snprintf (all->directory, sizeof all->directory, "%s/dtsim-backup-XXXXXX",
                  getenv ("TMPDIR") ? getenv ("TMPDIR") : temporary);
        const char *made = mkdtemp (all->directory);
        dt_assert (made);
    }
    snprintf (self->path, sizeof self->path, "%s/backup", all->directory);
}

static bool s_pause (void *context, uint32_t duration_ms)
{
    const job_t *self = context;
    sim_cluster_pass (self->all->cluster, MS (duration_ms));
    return sim_is_fine (self->all) && s_now_ns (&self->env) < self->give_up_ns;
}

static int s_ask (void *context, raft_calls_question_t *question, raft_call_reply_t *reply)
{
    sim_all_t *all = ((job_t *) context)->all;
    if (!s_pause (context, 0)) {
        return DT_ERR_INTERRUPTED;
    }
    const raft_call_t *call = &question->call;
    sim_request_t *request = &all->users[SIM_ALL_ADMIN].request;
    sim_generator_compose (all->generator, call->operation,
                           (sim_fact_t){.group = call->group_id, .node = call->node_id}, "nil",
                           request);
    if (call->bytes > 0) {
        dt_buffer_clear (&request->body);
        dt_buffer_append (&request->body, call->body, call->bytes);
    }
    const int code = (int) sim_all_call_once (
        all, question->timeout_ms < WAIT_MS_MAX ? question->timeout_ms : WAIT_MS_MAX);
    *reply = (raft_call_reply_t){.code = code < -DT_ERR_MALFORMED ? code : -code,
                                 .index = all->reply.index,
                                 .leader_id = (uint32_t) all->reply.leader_node_id,
                                 .body = reply->body};
    dt_buffer_clear (&reply->body);
    dt_buffer_append (&reply->body, all->reply.body.data, all->reply.body.bytes);
    return 0;
}

bool sim_all_backup_save (sim_all_t *self)
{
    const uint32_t node_id =
        sim_cluster_any (&self->random, sim_plans_in_state (self->plans, CLUSTER_NODE_ACTIVE));
    if (node_id == 0 && !self->cluster->calm) { // The catalog lists no active node yet.
        return false;
    }
    job_t job;
    s_init (&job, self);
    const bool is_calm = self->cluster->calm;
    job.give_up_ns = s_now_ns (&job.env) + MS (1000) * (is_calm ? SIM_ALL_WITHIN_S : PATIENCE_S);
    sim_cluster_say (self->cluster, "node %u saves a backup", node_id);
    dtd_backup_source_t source;
    dtd_backup_source_init (&source,
                            &(dtd_backup_port_t){&job, &job.env, node_id, SIM_NODE_CLUSTER_ID, 1,
                                                 s_ask, .pause = s_pause});
    backup_manifest_t manifest;
    const int rc = backup_save (&(backup_save_options_t){.directory = job.path,
                                                         .source = &source.save.source,
                                                         .env = &job.env},
                                &manifest);
    if (rc == 0) {
        backup_manifest_deinit (&manifest);
        self->totals->backups++;
    } else if (is_calm) {
        sim_fail (self, "a backup fails although there are no faults: %s: %s", dt_error_text (rc),
                  job.error);
    }
    dtd_backup_source_deinit (&source);
    return rc == 0;
}

void sim_all_backup_restore (sim_all_t *self, vfs_sim_disk_t *disk, raft_config_t *members,
                             uint32_t node_id)
{
    job_t job;
    s_init (&job, self);
    char name[] = "sim";
    node_config_t *config = dt_zalloc (1, sizeof *config);
    config->data_dir = name;
    config->members = members;
    config->node_id = node_id;
    config->cluster_id = SIM_ALL_RESTORED_CLUSTER_ID;
    config->segment_bytes = self->cluster->options.segment_bytes;
    config->sessions_max = self->cluster->options.store.limits.sessions_max;
    config->groups[config->groups_count++] = 1;
    vfs_sim_t *mount = vfs_sim_mount (disk, "", NULL, NULL);
    const int rc = node_restore_into (vfs_sim_vfs (mount), config, job.path, false, &job.env);
    // A backup that was saved during faults may be doubtful. The directory is then complete too.
    if (rc != 0 && !strstr (job.error, "is restored, but the backup is doubtful")) {
        sim_fail (self, "a backup cannot be restored: %s: %s", dt_error_text (rc), job.error);
    }
    vfs_sim_unmount (&mount);
    free (config);
}

void sim_all_backup_restore_topics (sim_all_t *self)
{
    job_t job;
    s_init (&job, self);
    backup_reader_t *reader = NULL;
    if (backup_reader_open (&(backup_reader_options_t){.directory = job.path, .env = &job.env},
                            &reader) != 0) {
        sim_fail (self, "the backup cannot be opened: %s", job.error);
        return;
    }
    const backup_manifest_t *manifest = backup_reader_manifest (reader);
    for (size_t i = 0; i < manifest->groups_count && sim_is_fine (self); i++) {
        if (manifest->groups[i].id <= self->groups_count) {
            sim_all_restore_topics (self, reader, &manifest->groups[i]);
        }
    }
    backup_reader_close (&reader);
}

static int s_delete (const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void) status;
    (void) kind;
    (void) place;
    return remove (path);
}

void sim_all_backup_delete (sim_all_t *self)
{
    if (self->directory[0]) {
        const int rc = nftw (self->directory, s_delete, OPEN_DIRECTORIES_MAX, FTW_DEPTH | FTW_PHYS);
        dt_assert (rc == 0);
    }
}
