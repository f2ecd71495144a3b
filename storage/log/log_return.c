#include "storage/log/log_return.h"

#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "storage/log/log_store.h"
#include "storage/node/data_dir.h"
#include "storage/node/hard_state.h"

enum { PATH_BYTES = DATA_DIR_PATH_BYTES + sizeof "/hard_state" };

static void s_removed_path (const log_return_options_t *options, const char *rest, char *path)
{
    char directory[DATA_DIR_PATH_BYTES];
    data_dir_removed_path (directory, options->identity.group_id);
    snprintf (path, PATH_BYTES, "%s%s", directory, rest);
}

static hard_state_options_t s_hard_state_at (const log_return_options_t *options, const char *path)
{
    return (hard_state_options_t){
        .vfs = options->vfs, .env = options->env, .path = path, .identity = options->identity};
}

int log_return_check (const log_return_options_t *options)
{
    if (options->term != 0) {
        return 0;
    }
    char path[PATH_BYTES];
    hard_state_value_t value;
    const hard_state_options_t file = s_hard_state_at (options, path);
    s_removed_path (options, "/hard_state", path);
    int rc = hard_state_inspect (&file, &value, NULL);
    if (rc == DT_ERR_NOT_FOUND) { // A crash may have interrupted an earlier return at its end.
        data_dir_hard_state_path (path, options->identity.group_id);
        rc = hard_state_inspect (&file, &value, NULL);
    }
    return rc == 0 ? 0 : DT_ERR_DENIED;
}

// The hard state to return with. `old` is all zero if it is lost.
static hard_state_value_t s_value (const log_return_options_t *options,
                                   const hard_state_value_t *old)
{
    bool is_raised = options->term > old->term;
    const hard_state_value_t value = {
        .term = is_raised ? options->term : old->term,
        .vote = is_raised ? options->identity.node_id : old->vote,
        .repair_until = HARD_STATE_RETURNED,
    };
    dt_assert (value.term >= old->term);
    dt_assert (value.term >= options->term);
    return value;
}

static int s_write_hard_state (const log_return_options_t *options)
{
    char path[PATH_BYTES];
    s_removed_path (options, "/hard_state", path);
    const hard_state_options_t file = s_hard_state_at (options, path);
    hard_state_t *hard_state = NULL;
    hard_state_value_t value = {0};
    int rc = hard_state_open (&file, &hard_state, &value);
    if (rc == 0) {
        value = s_value (options, &value);
        rc = hard_state_put (hard_state, &value);
    } else if (options->term != 0) {
        value = s_value (options, &(hard_state_value_t){0});
        rc = options->vfs->ops->unlink (options->vfs, path);
        if (rc == 0 || rc == DT_ERR_NOT_FOUND) {
            rc = hard_state_create (&file, &value, &hard_state);
        }
    }
    hard_state_close (&hard_state);
    return rc;
}

// A group that has a term but no log does not start: it would take the log for lost [DISK-13].
static int s_create_log (const log_return_options_t *options)
{
    char path[PATH_BYTES];
    s_removed_path (options, "/log", path);
    log_store_t *store = NULL;
    int rc = log_store_open (
        &(log_store_options_t){
            .vfs = options->vfs,
            .env = options->env,
            .directory = path,
            .identity = options->identity,
            .segment_bytes = options->segment_bytes,
        },
        &store, NULL);
    log_store_close (&store);
    return rc;
}

int log_return_prepare (const log_return_options_t *options)
{
    vfs_t *vfs = options->vfs;
    uint32_t group_id = options->identity.group_id;
    char removed[DATA_DIR_PATH_BYTES];
    char hosted[DATA_DIR_PATH_BYTES];
    data_dir_removed_path (removed, group_id);
    data_dir_group_path (hosted, group_id);
    int rc = log_return_check (options);
    rc = rc ? rc : data_dir_put_group_away (vfs, group_id); // Undo an interrupted return.
    rc = rc ? rc : vfs->ops->mkdir (vfs, removed);
    // The hard state says that the log is incomplete before the log is touched.
    rc = rc ? rc : s_write_hard_state (options);
    rc = rc ? rc : data_dir_discard_removed (vfs, group_id);
    rc = rc ? rc : s_create_log (options);
    rc = rc ? rc : vfs->ops->sync_directory (vfs, removed);
    rc = rc ? rc : vfs->ops->rename (vfs, removed, hosted);
    return rc ? rc : vfs->ops->sync_directory (vfs, "groups");
}
