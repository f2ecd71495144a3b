#include "dtkv/server/dtd/dtd_backup.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/dt_env_muted.h"
#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_moment_posix.h"
#include "dtkv/server/dtd/dtd_backup_source.h"
#include "dtkv/server/restore/node_restore.h"
#include "dtkv/server/store/node_tree.h"
#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_disk.h"
#include "dtkv/service/backup/backup_series.h"
#include "dtkv/service/backup/backup_store.h"
#include "dtkv/service/backup/backup_until.h"
#include "transport/net/net_common.h"
#include "transport/security/curve_key_read.h"

enum { LAST_WRITES_MS = 200 }; // For the requests in flight. Some of them wait on purpose.

struct dtd_backup {
    const node_config_t *config;        // Borrowed. The settings of backups never change.
    const dt_env_t *env;                // Borrowed.
    dtd_backup_recipients_t recipients; // As checked at the start.
    dtd_backup_port_t port;             // For the source of each backup.
    dtd_backup_source_t source;         // Of the backup that is in progress.
    dt_env_t muted;                     // A round of shipping must not repeat warnings.
    dtd_backup_source_t round;          // The source of the round that is in progress.
    backup_schedule_t *schedule;

    atomic_bool is_stopping;
    pthread_mutex_t node_lock; // The schedule's thread holds it while it uses the node.
    node_t *node;              // NULL once the schedule has been stopped.
};

// --- the settings --------------------------------------------------------------------------------

// The complaint does not repeat the text, which could be a secret key with a typing error.
static int s_add_recipient (dtd_backup_recipients_t *self, const char *text, node_complaint_t *why)
{
    if (self->count == BACKUP_RECIPIENTS_MAX) {
        return node_complain (why, "backup-encrypt-to: give at most %d keys",
                              BACKUP_RECIPIENTS_MAX);
    }
    curve_key_t *key = &self->keys[self->count++];
    backup_recipient_t trial;
    if (curve_key_read (key, text) || backup_key_seal (&(backup_key_t){0}, key, &trial) != 0) {
        return node_complain (why,
                              "backup-encrypt-to: key %zu is not a valid public key; give the 64 "
                              "hex digits that `dtctl key show FILE` prints",
                              self->count);
    }
    return 0;
}

int dtd_backup_config_read_keys (const node_config_t *config, dtd_backup_recipients_t *recipients,
                                 node_complaint_t *why)
{
    *recipients = (dtd_backup_recipients_t){0};
    if (!*config->backup_dir) {
        return 0;
    }
    backup_cipher_init ();
    char *list = dt_strdup (config->backup_encrypt_to);
    int rc = 0;
    for (char *rest = *list ? list : NULL; rc == 0 && rest;) {
        rc = s_add_recipient (recipients, strsep (&rest, ","), why);
        rest = rest ? rest + strspn (rest, " ") : NULL;
    }
    free (list);
    return rc;
}

int dtd_backup_config_check_directory (const node_config_t *config, node_complaint_t *why)
{
    backup_why_t cause;
    dt_env_t env;
    dt_env_posix_init (&env, STDERR_FILENO, DT_LOG_ERROR);
    backup_disk_t disk = {config->backup_dir, config->data_dir, .env = &env};
    return *config->backup_dir &&
                   (backup_disk_check (&disk, config->backup_dir, &cause) ||
                    backup_store_check_path (config->backup_dir, config->data_dir, &cause))
               ? node_complain (why, "%s", cause.text)
               : 0;
}

// --- the node ------------------------------------------------------------------------------------

// Clients must not wait for a round of shipping while a backup holds their transactions back.
static bool s_pause (void *context, uint32_t duration_ms)
{
    const dtd_backup_t *self = context;
    return backup_schedule_pause (self->schedule, duration_ms, self->source.save.held_ms == 0);
}

static int s_ask (void *context, raft_calls_question_t *question, raft_call_reply_t *reply)
{
    dtd_backup_t *self = context;
    question->is_abandoned = &self->is_stopping;
    pthread_mutex_lock (&self->node_lock);
    int rc = self->is_stopping ? DT_ERR_INTERRUPTED : node_ask (self->node, question, reply);
    pthread_mutex_unlock (&self->node_lock);
    return rc;
}

static void s_hold_links (dtd_backup_t *self, bool holds)
{
    pthread_mutex_lock (&self->node_lock);
    if (self->node) {
        node_hold_links (self->node, holds);
    }
    pthread_mutex_unlock (&self->node_lock);
}

static bool s_has_settled (void *context)
{
    dtd_backup_t *self = context;
    pthread_mutex_lock (&self->node_lock);
    bool has_settled = self->node && node_ready (self->node);
    if (has_settled) {
        const cluster_summary_t summary = node_cluster_summary (self->node);
        const bool is_alone = summary.generation == 0 && !self->config->join &&
                              self->config->members->nodes_count <= 1;
        has_settled = is_alone || (summary.reconciler != 0 && !summary.rejoin_wait);
    }
    pthread_mutex_unlock (&self->node_lock);
    return has_settled;
}

static const backup_source_t *s_begin (void *context)
{
    dtd_backup_t *self = context;
    dtd_backup_source_init (&self->source, &self->port);
    s_hold_links (self, true);
    return &self->source.save.source;
}

static void s_end (void *context, bool is_complete)
{
    dtd_backup_t *self = context;
    s_hold_links (self, self->config->backup_log_every_ms > 0);
    backup_why_t why;
    if (is_complete && save_source_record (&self->source.save, &why) != 0 && !self->is_stopping) {
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "the backup is complete, but the catalog could not record it: %s", why.text);
    }
    dtd_backup_source_deinit (&self->source);
}

// The next round comes soon, so the links stay.
static const backup_source_t *s_begin_round (void *context)
{
    dtd_backup_t *self = context;
    dtd_backup_port_t port = self->port;
    dt_env_muted_init (&self->muted, self->env);
    port.env = &self->muted;
    dtd_backup_source_init (&self->round, &port);
    s_hold_links (self, true);
    return &self->round.save.source;
}

static void s_end_round (void *context)
{
    dtd_backup_source_deinit (&((dtd_backup_t *) context)->round);
}

// Other nodes go on taking writes in any case, and their clients should not have to wait for this one.
static void s_end_writes (void *context)
{
    dtd_backup_t *self = context;
    self->port.is_in_haste = true;
    pthread_mutex_lock (&self->node_lock);
    if (self->node && node_cluster_summary (self->node).nodes <= 1) {
        net_common_t *net = node_net (self->node);
        net->is_leaving = true;
        int waited_ms = 0;
        do {
            usleep (1000);
        } while (net->in_flight > 0 && ++waited_ms < LAST_WRITES_MS);
    }
    pthread_mutex_unlock (&self->node_lock);
}

// --- the schedule --------------------------------------------------------------------------------

int dtd_backup_start (dtd_backup_t **self_p, const node_config_t *config,
                      const dtd_backup_recipients_t *recipients, node_t *node, const dt_env_t *env)
{
    const data_dir_identity_t *identity = node_identity (node);
    dtd_backup_t *self = *self_p = dt_zalloc (1, sizeof *self);
    self->config = config;
    self->env = env;
    self->recipients = *recipients;
    self->node = node;
    self->port = (dtd_backup_port_t){self,
                                     env,
                                     config->node_id,
                                     identity->cluster_id,
                                     config->groups[0],
                                     s_ask,
                                     .pause = s_pause};
    pthread_mutex_init (&self->node_lock, NULL);
    const backup_schedule_options_t options = {
        .directory = config->backup_dir,
        .every_ms = config->backup_every_ms,
        .log_every_ms = config->backup_log_every_ms,
        .upload = config->backup_upload,
        .uploads_log = config->backup_upload_log,
        .keep = config->backup_keep,
        .recipients = self->recipients.keys,
        .recipients_count = self->recipients.count,
        .env = env,
        .is_stopping = &self->is_stopping,
        .data_dir = config->data_dir,
        .node_id = config->node_id,
        .directory_id = identity->id,
        .sessions_max = (uint32_t) config->sessions_max,
        .context = self,
        .has_settled = s_has_settled,
        .begin = s_begin,
        .end = s_end,
        .begin_round = s_begin_round,
        .end_round = s_end_round,
        .end_writes = s_end_writes,
    };
    const int rc = backup_schedule_start (&self->schedule, &options);
    if (rc != 0) {
        (void) dtd_backup_stop (self_p);
    }
    return rc;
}

backup_schedule_state_t dtd_backup_state (const dtd_backup_t *self)
{
    return backup_schedule_state (self->schedule);
}

int dtd_backup_stop (dtd_backup_t **self_p)
{
    dtd_backup_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return 0;
    }
    if (self->schedule && backup_schedule_stop (self->schedule) != 0) {
        pthread_mutex_lock (&self->node_lock);
        self->node = NULL;
        pthread_mutex_unlock (&self->node_lock);
        return DT_ERR_TIMEOUT;
    }
    pthread_mutex_destroy (&self->node_lock);
    free (self);
    return 0;
}

// --- restoring -----------------------------------------------------------------------------------

int dtd_backup_restore (const node_config_t *config, const char *backup, bool salvage,
                        const dt_env_t *env)
{
    if (config->restore_until_ms == 0 && !backup_series_is (backup)) {
        backup_series_warn_of_log (backup, env);
        return node_restore (config, backup, salvage, env);
    }
    const backup_reader_options_t options = {
        .directory = backup, .key_file = config->restore_key_file, .env = env, .shares_key = true};
    backup_until_t until;
    int rc = backup_until_open (&until, &options, config->restore_until_ms);
    if (rc == 0 && until.left_out != 0 && !config->restores_named_only) {
        dt_log_error (env, "restore",
                      "group %" PRIu32 " runs an application's state machine; restore %s with that "
                      "application, or list only the other groups in --groups",
                      until.left_out, until.base);
        rc = DT_ERR_INVALID;
    }
    if (rc == 0) {
        char time[DT_MOMENT_TEXT_BYTES];
        dt_moment_write (until.time_ms, time);
        dt_log_info (env, "restore",
                     "restoring the moment %s, from %s and its log. Other nodes need the same: "
                     "--until %s",
                     time, until.base, time);
        node_config_t of_moment = *config;
        of_moment.restore_base = until.base;
        rc = node_restore (&of_moment, backup_until_path (&until), salvage, env);
    }
    backup_until_close (&until);
    return rc;
}
