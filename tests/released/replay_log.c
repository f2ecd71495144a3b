// replay_log - applies the log of one group in a stopped node's directory to an empty store.
//
//     replay_log DATA-DIR GROUP [FLAG]
//
// Prints the index and the digest after each entry. FLAG names a member of dtkv_agreed_t that is set at every
// feature level, as if the store had lost its branches for the levels below.

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_env_posix.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "raft/session/dtkv_config.h"
#include "storage/log/log_store.h"
#include "storage/node/data_dir.h"
#include "storage/vfs/vfs_posix.h"

enum { READ_BYTES = 1024 * 1024, HISTORY_BYTES = 16 * 1024 * 1024 };

#define FLAG(name) {#name, offsetof (dtkv_agreed_t, name)}

static const struct {
    const char *name;
    size_t offset;
} s_flags[] = {FLAG (quotas),        FLAG (reply_shares),    FLAG (large_removals),
               FLAG (wall_timers),   FLAG (has_level_11),    FLAG (voids_sessions),
               FLAG (splices_types), FLAG (has_timer_turns), FLAG (has_many_rates),
               FLAG (carries_marks), FLAG (has_level_13),    FLAG (has_level_14)};

static const char *s_forced;

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the names of the linker's --wrap
bool __real_dtkv_config_read (const dt_entry_t *entry, dtkv_agreed_t *agreed);
bool __wrap_dtkv_config_read (const dt_entry_t *entry, dtkv_agreed_t *agreed);

bool __wrap_dtkv_config_read (const dt_entry_t *entry, dtkv_agreed_t *agreed)
{
    const bool is_read = __real_dtkv_config_read (entry, agreed);
    for (size_t at = 0; s_forced && at < sizeof s_flags / sizeof *s_flags; at++) {
        *((bool *) ((char *) agreed + s_flags[at].offset)) |= !strcmp (s_flags[at].name, s_forced);
    }
    return is_read;
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

static int s_replay (log_store_t *log, dt_machine_t *machine)
{
    dt_buffer_t reply = {0};
    int rc = 0;
    for (uint64_t next = 1; rc == 0 && next <= log_store_last (log);) {
        log_batch_t *batch = NULL;
        rc = log_store_read (log, next, log_store_last (log), READ_BYTES, &batch);
        for (uint32_t i = 0; rc == 0 && i < batch->count; i++, next++) {
            dt_entry_t entry;
            memcpy (&entry, &batch->entries[i], sizeof entry);
            dt_buffer_clear (&reply);
            rc = machine->ops->apply (machine, &entry, &reply) == DT_MACHINE_STOP;
            printf ("%" PRIu64 " %" PRIu64 "\n", entry.index, machine->ops->digest (machine));
        }
        log_batch_unref (&batch);
    }
    dt_buffer_deinit (&reply);
    return rc;
}

int main (int argc, char **argv)
{
    dt_assert (argc == 3 || argc == 4);
    s_forced = argv[3];
    const uint32_t group = (uint32_t) strtoul (argv[2], NULL, 10);
    dt_env_t env;
    dt_env_posix_init (&env, STDERR_FILENO, DT_LOG_WARN);
    vfs_posix_t *vfs = NULL;
    log_store_t *log = NULL;
    data_dir_identity_t owner = {0};
    const char *why = NULL;
    char path[DATA_DIR_PATH_BYTES];
    data_dir_log_path (path, group);
    int rc = vfs_posix_new (argv[1], &env, &vfs);
    rc = rc ? rc : data_dir_read_identity (vfs_posix_vfs (vfs), &owner, &why);
    if (rc == 0) {
        const log_store_options_t options = {.vfs = vfs_posix_vfs (vfs),
                                             .env = &env,
                                             .directory = path,
                                             .identity = {owner.cluster_id, group, owner.node_id}};
        rc = log_store_open_readonly (&options, &log, &(log_report_t){0});
    }
    dt_machine_t *machine = dtkv_machine_new (&(dtkv_store_options_t){
        .limits = DTKV_LIMITS_DEFAULT, .group_id = group, .history_bytes_max = HISTORY_BYTES});
    rc = rc ? rc : s_replay (log, machine);
    machine->ops->destroy (machine);
    log_store_close (&log);
    vfs_posix_destroy (&vfs);
    return rc != 0;
}
