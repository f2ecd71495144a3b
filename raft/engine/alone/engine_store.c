// engine_store - node_store.h for a node without the store. It refuses what would need the store.

#include <stdio.h>

#include "base/dt_error.h"
#include "raft/engine/node_store.h"
#include "raft/session/machine/session_machine.h"

static const char s_part[] = "node"; // In log lines.

static void s_tell_time (dt_machine_t *machine, uint64_t cluster_ms)
{
    (void) session_machine_tell_time (machine, cluster_ms);
}

static void s_tell_who (dt_machine_t *machine, uint64_t who)
{
    (void) session_machine_tell_who (machine, who);
}

static snapshot_check_new_fn *s_snapshot_check (const dt_machine_t *machine)
{
    return session_machine_is (machine) ? session_machine_check_new : NULL;
}

static void s_tell_settings (dt_machine_t *machine, const group_settings_t *settings)
{
    if (machine->ops->keep_history) {
        machine->ops->keep_history (machine, settings->values[GROUP_SETTING_HISTORY_BYTES_MAX]);
    }
}

const raft_machine_talk_t node_machine_talk = {
    .tell_time = s_tell_time,
    .tell_settings = s_tell_settings,
    .tell_who = s_tell_who,
    .name = session_machine_name,
    .disk = &session_machine_disk_ops,
    .why = session_machine_why,
    .orphans = session_machine_orphans,
    .snapshot_check = s_snapshot_check,
    .tell_level = session_machine_tell_level,
    .index_offset = session_machine_index_offset,
};

int node_restore (const node_config_t *config, const char *backup, bool salvage,
                  const dt_env_t *env)
{
    (void) salvage;
    dt_log_error (env, s_part,
                  "libdongting-engine cannot restore %s; restore it with the same program linked "
                  "with libdongting-node, and then start the engine on %s",
                  backup, config->data_dir);
    return DT_ERR_USAGE;
}

static int s_create (node_store_t **self_p, const node_config_t *config, const dt_env_t *env)
{
    const struct {
        const char *name, *value, *remedy;
    } refused[] = {
        {"audit-file", config->audit_file, "remove the setting"},
        {"seed", config->seed, "use the settings `join` and `members`"},
        {"advertise-peer", config->advertise_peer, "put the address into `members`"},
        {"advertise-service", config->advertise_service, "put the address into `members`"},
    };
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        if (*refused[i].value) {
            dt_log_error (env, s_part,
                          "%s: libdongting-engine does not support this setting; %s, or link "
                          "libdongting-node",
                          refused[i].name, refused[i].remedy);
            return DT_ERR_USAGE;
        }
    }
    *self_p = NULL;
    return 0;
}

// The actor that makes node calls exists only with a service, and this one has no work of its own.
static void s_run (void *argument, raft_calls_t *calls)
{
    (void) argument;
    (void) calls;
}

static void s_refuse (void *argument, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    (void) argument;
    (void) asked;
    reply->code = DT_ERR_UNKNOWN_OPERATION;
    snprintf (reply->text, sizeof reply->text,
              "this node runs libdongting-engine, which has no catalog of the cluster; use dtctl "
              "status, member and group");
}

static void s_serve (node_store_t *self, const peer_address_t *listening,
                     raft_node_options_t *options)
{
    (void) self;
    (void) listening;
    options->cluster =
        (raft_calls_service_t){.run = s_run, .on_message = s_refuse, .on_client = s_refuse};
}

const node_store_ops_t node_store = {.create = s_create, .serve = s_serve};
