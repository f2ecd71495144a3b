// Backups of a pretended cluster into real directories.

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "dtkv/backup/backup_dir.h"
#include "dtkv/backup/backup_moves.h"
#include "dtkv/backup/backup_reader.h"
#include "dtkv/backup/backup_save.h"
#include "tests/backup/fake_cluster.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

static fake_cluster_t cluster;
static backup_manifest_t saved; // By the last backup that succeeded.
static dt_env_t env;
static char logged[16384];
static char root[64];
static int calls_left; // The call to the disk that takes this to 0 goes wrong.
static bool crashes;   // That call ends the process. Otherwise it fails.

enum { SYNCED_MAX = 64 };
static ino_t synced[SYNCED_MAX]; // The files and directories that were synced last.

// --- faults of the disk --------------------------------------------------------------------------

static bool s_goes_wrong (void)
{
    if (calls_left == 0 || --calls_left > 0) {
        return false;
    }
    if (crashes) {
        _exit (3);
    }
    errno = ENOSPC;
    return true;
}

#define WRAP(name, parameters, arguments)                                                          \
    int __real_##name parameters;                                                                  \
    int __wrap_##name parameters;                                                                  \
    int __wrap_##name parameters                                                                   \
    {                                                                                              \
        return s_goes_wrong () ? -1 : __real_##name arguments;                                     \
    }

// NOLINTBEGIN
WRAP (renameat, (int a, const char *b, int c, const char *d), (a, b, c, d))
WRAP (linkat, (int a, const char *b, int c, const char *d, int e), (a, b, c, d, e))
WRAP (unlinkat, (int a, const char *b, int c), (a, b, c))
WRAP (mkdirat, (int a, const char *b, mode_t c), (a, b, c))

int __wrap_fsync (int fd);

// The tests cut no power, so they need not wait for the disk.
int __wrap_fsync (int fd)
{
    static size_t count;
    struct stat status;
    synced[count++ % SYNCED_MAX] = fstat (fd, &status) == 0 ? status.st_ino : 0;
    return s_goes_wrong () ? -1 : 0;
}
// NOLINTEND

// --- helpers -------------------------------------------------------------------------------------

static void s_log (const dt_env_t *self, dt_log_level_t level, const char *line)
{
    (void) self;
    (void) level;
    size_t used = strlen (logged);
    snprintf (logged + used, sizeof logged - used, "%s\n", line);
}

#define assert_logged(text) ck_assert_msg (strstr (logged, text), "the log is: %.900s", logged)

static int s_remove_one (const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void) status;
    (void) kind;
    (void) walk;
    return remove (path);
}

static void s_remove (const char *path)
{
    ck_assert_int_eq (nftw (path, s_remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static void s_setup (void)
{
    strcpy (root, "/tmp/dt-backup-XXXXXX");
    ck_assert (mkdtemp (root) && chdir (root) == 0);
    dt_env_posix_init (&env, -1, DT_LOG_WARN);
    env.log = s_log;
    logged[0] = 0;
    fake_cluster_init (&cluster, 3);
}

static void s_teardown (void)
{
    fake_cluster_deinit (&cluster);
    backup_manifest_deinit (&saved);
    s_remove (root);
}

static int s_save (void)
{
    backup_manifest_deinit (&saved);
    return backup_save (&(backup_save_options_t){"b", &cluster.source, &env, NULL, 0, NULL},
                        &saved);
}

// *index: that of group 1. It may be NULL.
static int s_verify (const char *directory, uint64_t *index)
{
    backup_reader_t *reader = NULL;
    int rc = backup_reader_open (&(backup_reader_options_t){.directory = directory, .env = &env},
                                 &reader);
    rc = rc ? rc : backup_reader_check_layout (reader);
    for (size_t i = 0; rc == 0 && i < backup_reader_manifest (reader)->groups_count; i++) {
        rc = backup_reader_verify (reader, &backup_reader_manifest (reader)->groups[i]);
    }
    if (rc == 0 && index) {
        ck_assert (backup_reader_has_manifest (reader));
        *index = backup_reader_manifest (reader)->groups[0].index;
    }
    backup_reader_close (&reader);
    return rc;
}

// The backup is intact, and has each group as it is now.
static void s_assert_current (void)
{
    ck_assert_msg (s_verify ("b", NULL) == 0, "%.900s", logged);
    for (uint32_t id = 1; id < FAKE_GROUPS_MAX; id++) {
        const backup_group_t *group = backup_manifest_group (&saved, id);
        ck_assert_int_eq (group != NULL, cluster.stores[id] != NULL);
        ck_assert (!group || group->digest == dtkv_store_digest (cluster.stores[id]));
    }
}

static void s_flip (const char *path, off_t offset)
{
    uint8_t byte = 0;
    int fd = open (path, O_RDWR);
    ck_assert_int_eq (pread (fd, &byte, 1, offset), 1);
    byte ^= 1;
    ck_assert_int_eq (pwrite (fd, &byte, 1, offset), 1);
    close (fd);
}

// --- groups and mount points ---------------------------------------------------------------------

START_TEST (a_quiet_cluster_is_read_once)
{
    fake_cluster_put (&cluster, 1, "a", 900000); // The mount point comes in the second chunk.
    fake_cluster_put (&cluster, 1, "b", 900000);
    fake_cluster_mount (&cluster, 1, "m", 3);
    fake_cluster_mount (&cluster, 3, "n", 2);
    ck_assert_int_eq (s_save (), 0);
    s_assert_current ();
    ck_assert_int_eq (cluster.takes[1] + cluster.takes[2] + cluster.takes[3], 3);
    ck_assert (backup_group_has_mount (&saved.groups[0], &(dtkv_mount_t){(uint8_t *) "m", 1, 3}));
    ck_assert_str_eq (logged, "");
}

START_TEST (a_group_that_only_a_mount_point_names_is_saved)
{
    cluster.is_unlisted[3] = true;
    fake_cluster_mount (&cluster, 2, "m", 3);
    ck_assert_int_eq (s_save (), 0);
    s_assert_current ();
}

static void s_mount (fake_cluster_t *self)
{
    fake_cluster_mount (self, 1, "m", 3);
    fake_cluster_put (self, 3, "moved", 1);
}

static void s_unmount (fake_cluster_t *self)
{
    fake_cluster_mount (self, 3, "m", 0);
    fake_cluster_unmount (self, 1, "m");
}

START_TEST (a_mount_during_the_backup_is_in_both_groups)
{
    cluster.trigger = (uint32_t) _i;
    cluster.meanwhile = s_mount;
    ck_assert_int_eq (s_save (), 0);
    s_assert_current ();
}

START_TEST (an_unmount_during_the_backup_is_in_both_groups)
{
    fake_cluster_mount (&cluster, 1, "m", 3);
    cluster.trigger = (uint32_t) _i;
    cluster.meanwhile = s_unmount;
    ck_assert_int_eq (s_save (), 0);
    s_assert_current ();
}

START_TEST (a_half_done_unmount_fails_the_backup)
{
    fake_cluster_mount (&cluster, 1, "m", 3);
    fake_cluster_mount (&cluster, 3, "m", 0);
    ck_assert_int_eq (s_save (), DT_ERR_CHANGE_BUSY);
    assert_logged ("the mount point m leads to group 3, which does not hold that subtree");
    ck_assert_int_ne (access ("b", F_OK), 0);
}

static void s_add_rules (void)
{
    fake_cluster_mkdir (&cluster, 1, "@access");
}

START_TEST (among_teams_a_half_done_unmount_is_named_but_stops_no_backup)
{
    s_add_rules ();
    fake_cluster_mount (&cluster, 1, "m", 3);
    fake_cluster_mount (&cluster, 3, "m", 0);
    ck_assert_int_eq (s_save (), 0);
    assert_logged ("the mount point m leads to group 3, which does not hold that subtree");
    ck_assert_int_eq (s_verify ("b", NULL), 0);
}

static bool s_has_listed_all (void *context)
{
    (void) context;
    return true;
}

START_TEST (a_mount_point_of_a_group_that_cannot_exist_is_named_but_stops_no_backup)
{
    s_add_rules ();
    cluster.source.has_listed_all = s_has_listed_all;
    fake_cluster_mount (&cluster, 1, "m", 6);
    ck_assert_int_eq (s_save (), 0);
    assert_logged ("the mount point m leads to group 6, which is not in the backup");
    ck_assert_int_eq (s_verify ("b", NULL), 0);
}

static void s_keep_mounting (fake_cluster_t *self)
{
    static unsigned count;
    char path[16];
    snprintf (path, sizeof path, "m%u", count++);
    fake_cluster_mount (self, 1, path, 3);
    self->takes[1] = 0;
}

START_TEST (mounts_without_end_stop_no_backup)
{
    s_add_rules ();
    cluster.trigger = 1;
    cluster.meanwhile = s_keep_mounting;
    ck_assert_int_eq (s_save (), 0);
    ck_assert_int_eq (s_verify ("b", NULL), 0);
}

START_TEST (a_mount_point_of_a_lost_group_fails_the_backup)
{
    fake_cluster_mount (&cluster, 1, "m", 6);
    ck_assert_int_eq (s_save (), DT_ERR_CHANGE_BUSY);
    assert_logged ("the mount point m leads to group 6, which is not in the backup");
}

static void s_swap_groups (fake_cluster_t *self)
{
    dtkv_store_destroy (&self->stores[3]);
    fake_cluster_reset (self, 4);
}

START_TEST (groups_may_come_and_go_during_the_backup)
{
    cluster.trigger = 1;
    cluster.meanwhile = s_swap_groups;
    ck_assert_int_eq (s_save (), 0);
    s_assert_current ();
}

START_TEST (other_members_stand_in_for_those_that_fail)
{
    fake_cluster_deinit (&cluster);
    fake_cluster_init (&cluster, 1);
    cluster.read_rc[1] = DT_ERR_TIMEOUT;
    cluster.damages[2] = true;
    cluster.read_rc[3] = DT_ERR_AGAIN;
    ck_assert_int_eq (s_save (), 0);
    ck_assert_int_eq (cluster.last_node, 3);
    ck_assert_int_eq (cluster.takes[1], 4);
    s_assert_current ();
}

START_TEST (a_snapshot_that_no_node_can_load_is_not_saved)
{
    memset (cluster.misstates, true, sizeof cluster.misstates);
    ck_assert_int_ne (s_save (), 0);
    ck_assert_ptr_nonnull (strstr (logged, "no node can load it"));
}

START_TEST (a_denial_is_not_tried_at_other_members)
{
    cluster.take_rc[1] = DT_ERR_DENIED;
    ck_assert_int_eq (s_save (), DT_ERR_DENIED);
    ck_assert_int_eq (cluster.takes[1], 0);
}

START_TEST (each_group_without_a_quorum_is_named_and_the_old_backup_stays)
{
    uint64_t index = 0;
    ck_assert_int_eq (s_save (), 0);
    fake_cluster_put (&cluster, 1, "new", 1);
    cluster.lacks_quorum[2] = cluster.lacks_quorum[3] = true;
    ck_assert_int_eq (s_save (), DT_ERR_NO_QUORUM);
    assert_logged ("group 2 cannot be saved: node 1: no leader. node 2: no leader. node 3");
    assert_logged ("group 3 cannot be saved");
    ck_assert_int_eq (s_verify ("b", &index), 0);
    ck_assert_uint_eq (index, 1);
}

// --- subtrees that move --------------------------------------------------------------------------

// Away from the parent's group, on to a third group, and back.
static const fake_move_t round_trip[] = {{.source = 1, .target = 2},
                                         {.source = 2, .target = 3, .holder = 1},
                                         {.source = 3, .target = 1, .holder = 1}};

// Make the directory "s", with a key and a mount point in it, and plan a leg of its round trip.
static void s_plan_move (int leg)
{
    fake_cluster_deinit (&cluster);
    fake_cluster_init (&cluster, 4);
    fake_cluster_mkdir (&cluster, 1, "s");
    fake_cluster_put (&cluster, 1, "s.key", 5000);
    fake_cluster_mount (&cluster, 1, "s.mount", 4);
    fake_cluster_mount (&cluster, 1, "t", 4); // Its record follows those of a hidden subtree.
    for (int i = 0; i <= leg; i++) {
        cluster.move = round_trip[i];
        fake_cluster_advance_move (&cluster, i < leg ? FAKE_MOVE_DONE : FAKE_MOVE_PLANNED);
    }
}

// The backup's group 1 leads to this group, and no other group serves the directory's content.
static void s_assert_home (uint32_t home)
{
    const dtkv_mount_t inner = {(uint8_t *) "s.mount", 7, 4};
    ck_assert_msg (s_verify ("b", NULL) == 0, "%.900s", logged);
    ck_assert (backup_group_has_mount (&saved.groups[0], &(dtkv_mount_t){(uint8_t *) "t", 1, 4}));
    ck_assert (home == 1 || backup_group_has_mount (&saved.groups[0],
                                                    &(dtkv_mount_t){(uint8_t *) "s", 1, home}));
    backup_reader_t *reader = NULL;
    const backup_reader_options_t options = {.directory = "b", .env = &env};
    ck_assert_int_eq (backup_reader_open (&options, &reader), 0);
    for (size_t i = 0; i < saved.groups_count; i++) {
        const backup_group_t *group = &backup_reader_manifest (reader)->groups[i];
        dtkv_store_t *store = NULL;
        dt_buffer_t reply = {0};
        ck_assert_int_eq (backup_reader_load (reader, group, &store), 0);
        const int code = dtkv_store_read (store, PROTOCOL_GET, "\x91\xc4\x05s.key", 8, &reply);
        ck_assert_int_eq (code == DTKV_SUCCESS, group->id == home);
        ck_assert_int_eq (backup_group_has_mount (group, &inner), group->id == home);
        ck_assert_uint_eq (group->index + group->index_offset, dtkv_store_applied_index (store));
        dt_buffer_deinit (&reply);
        dtkv_store_destroy (&store);
    }
    backup_reader_close (&reader);
}

static uint32_t later_stage; // Where s_advance takes the move.

static void s_advance (fake_cluster_t *self)
{
    fake_cluster_advance_move (self, later_stage);
}

// The move goes from any stage to any later one after the snapshot of any group.
START_TEST (a_subtree_that_moves_during_the_backup_is_saved_once)
{
    const fake_move_t *move = &round_trip[_i / 3];
    for (uint32_t stage = FAKE_MOVE_PLANNED; stage <= FAKE_MOVE_DONE; stage++) {
        for (later_stage = stage; later_stage <= FAKE_MOVE_DONE; later_stage++) {
            s_plan_move (_i / 3);
            fake_cluster_advance_move (&cluster, stage);
            cluster.trigger = 1 + (uint32_t) _i % 3;
            cluster.meanwhile = s_advance;
            ck_assert_msg (s_save () == 0, "%.900s", logged);
            s_assert_home (later_stage < FAKE_MOVE_SWITCHED ? move->source : move->target);
            ck_assert_str_eq (logged, "");
            s_remove ("b");
        }
    }
}

// 0: the target has missed the move. 1: the source has, so clients reach its old copy.
START_TEST (a_backup_in_dispute_says_so_and_keeps_the_last_good_one)
{
    const uint32_t revived = _i ? 1 : 2;
    s_plan_move (0);
    fake_cluster_advance_move (&cluster, FAKE_MOVE_DONE);
    fake_cluster_mkdir (&cluster, 4, "s");
    fake_cluster_mkdir (&cluster, 4, "s.mount");
    fake_cluster_mkdir (&cluster, 4, "t");
    ck_assert_int_eq (s_save (), 0);

    cluster.revivals[revived] = 1;
    ck_assert_int_eq (s_save (), 0);
    ck_assert (saved.is_searched && saved.disputes == 0);
    assert_logged ("kept-1, because group");

    fake_cluster_reset (&cluster, revived);
    if (revived == 1) {
        fake_cluster_mkdir (&cluster, 1, "s");
    }
    for (int i = 0; i < 50; i++) {
        const char name[] = {(char) ('a' + i % 26), (char) ('a' + i / 26), 0};
        fake_cluster_put (&cluster, revived, name, 1); // The index gives nothing away.
    }
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq (s_save (), 0);
        ck_assert_uint_eq (backup_manifest_defects (&saved).disputes, 1);
    }
    assert_logged ("kept-2, because the groups of the next backup disagree");
    ck_assert_int_ne (access ("b/kept-3", F_OK), 0);

    backup_reader_t *reader = NULL;
    logged[0] = 0;
    ck_assert_int_eq (
        backup_reader_open (&(backup_reader_options_t){.directory = "b", .env = &env}, &reader), 0);
    ck_assert_uint_eq (backup_reader_find_disputes (reader), 1);
    assert_logged (_i ? "about s: its newest data is in group 2" : "about s: its mount point");
    ck_assert (backup_reader_is_disputed (reader, "s.key", 5));
    ck_assert (!backup_reader_is_disputed (reader, "t", 1));
    backup_reader_close (&reader);
}

START_TEST (a_move_that_is_copying_costs_no_second_snapshot)
{
    s_plan_move (0);
    fake_cluster_advance_move (&cluster, FAKE_MOVE_FROZEN);
    ck_assert_int_eq (s_save (), 0);
    ck_assert_int_eq (cluster.takes[1] + cluster.takes[2] + cluster.takes[3], 3);
}

START_TEST (a_switch_that_does_not_end_fails_the_backup_and_is_named)
{
    s_plan_move (1);
    cluster.move.is_stuck = true;
    fake_cluster_advance_move (&cluster, (uint32_t) _i);
    ck_assert_int_eq (s_save (), DT_ERR_CHANGE_BUSY);
    assert_logged ("the move of s from group 2 to group 3 is stuck");
    ck_assert_int_ne (access ("b", F_OK), 0);
}

// The directory makes a whole round trip after each snapshot of group 1.
static void s_keep_moving (fake_cluster_t *self)
{
    for (size_t i = 0; i < sizeof round_trip / sizeof *round_trip; i++) {
        self->move = round_trip[i];
        fake_cluster_advance_move (self, FAKE_MOVE_DONE);
    }
    self->takes[1] = 0;
}

START_TEST (moves_without_end_fail_the_backup_and_are_named)
{
    s_plan_move (0);
    cluster.trigger = 1;
    cluster.meanwhile = s_keep_moving;
    ck_assert_int_eq (s_save (), DT_ERR_CHANGE_BUSY);
    assert_logged ("in 8 attempts: the move of s from group ");
}

START_TEST (any_member_says_whether_a_subtree_has_moved)
{
    cluster.moves_rc[1] = cluster.moves_rc[2] = DT_ERR_TIMEOUT;
    ck_assert_int_eq (s_save (), 0);
    cluster.moves_rc[3] = DT_ERR_UNKNOWN_OPERATION;
    ck_assert_int_eq (s_save (), 0);
    cluster.moves_rc[3] = DT_ERR_NOT_READY;
    ck_assert_int_eq (s_save (), DT_ERR_CHANGE_BUSY);
    assert_logged ("cannot be asked whether a subtree has moved: planned failure");
}

START_TEST (a_snapshot_must_reach_the_index_less_the_offset)
{
    dt_buffer_t body = {0};
    protocol_subtree_status_write (&(protocol_subtree_status_t){.index_offset = 1000}, &body);
    const msgpack_slice_t status = {body.data, body.bytes};
    ck_assert_uint_eq (backup_moves_position (1050, status, 1020), 50);
    // Before position 20 the offset may have been lower, so position 10 need not have index 1010.
    ck_assert_uint_eq (backup_moves_position (1010, status, 1020), 20);
    ck_assert_uint_eq (backup_moves_position (1050, (msgpack_slice_t){body.data, 1}, 1020), 1050);
    dt_buffer_deinit (&body);
}

// --- replacing -----------------------------------------------------------------------------------

START_TEST (a_cluster_that_lost_writes_does_not_replace_its_backup)
{
    fake_cluster_put (&cluster, 2, "lost", 1);
    ck_assert_int_eq (s_save (), 0);
    fake_cluster_reset (&cluster, 2);
    ck_assert_int_eq (s_save (), DT_ERR_EXISTS);
    assert_logged ("holds group 2 at index 2, but the group is now only at index 1");
    ck_assert_int_eq (s_verify ("b", NULL), 0);
}

// The second backup lacks a group, so it also has to preserve the first. Returns whether the fault
// came before the second backup had finished.
static bool s_replace_with_fault (int call)
{
    uint64_t index = 0;
    int status = 0;
    fake_cluster_reset (&cluster, 1);
    fake_cluster_reset (&cluster, 3);
    ck_assert_int_eq (s_save (), 0);
    fake_cluster_put (&cluster, 1, "new", 1);
    dtkv_store_destroy (&cluster.stores[3]);
    pid_t child = fork ();
    if (child == 0) {
        calls_left = call;
        _exit (s_save () != 0 ? 2 : calls_left == 0);
    }
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert (WIFEXITED (status));
    ck_assert_msg (s_verify ("b", &index) == 0, "after call %d: %.900s", call, logged);
    ck_assert (index == 2 || WEXITSTATUS (status) >= 2); // Success means that the new one counts.
    if (index == 2) {
        ck_assert_int_eq (s_verify ("b/kept-1", &index), 0);
        ck_assert_uint_eq (index, 1);
    }
    ck_assert_int_eq (s_save (), 0);
    s_assert_current ();
    ck_assert (access ("b/.draft", F_OK) && access ("b/.ready", F_OK) &&
               access ("b/.moving", F_OK));
    s_remove ("b");
    return WEXITSTATUS (status) != 0;
}

START_TEST (a_crash_or_a_full_disk_at_any_step_leaves_one_whole_backup)
{
    int call = 1;
    crashes = _i;
    while (s_replace_with_fault (call)) {
        logged[0] = 0;
        call++;
    }
    ck_assert_int_gt (call, 25);
}

START_TEST (every_file_and_directory_of_a_backup_is_synced)
{
    static const char *const paths[] = {".", "b", "b/manifest.json", "b/cluster.catalog",
                                        "b/group-2.snapshot"};
    ck_assert_int_eq (s_save (), 0);
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        struct stat status;
        ck_assert_int_eq (stat (paths[i], &status), 0);
        bool found = false;
        for (size_t j = 0; j < SYNCED_MAX; j++) {
            found |= synced[j] == status.st_ino;
        }
        ck_assert_msg (found, "%s", paths[i]);
    }
}

START_TEST (files_are_private_unless_the_old_backup_was_shared)
{
    struct stat status;
    ck_assert_int_eq (s_save (), 0);
    ck_assert (stat ("b", &status) == 0 && (status.st_mode & 0777) == 0700);
    ck_assert (stat ("b/group-2.snapshot", &status) == 0 && (status.st_mode & 0777) == 0600);
    ck_assert_int_eq (chmod ("b/manifest.json", 0644), 0);
    ck_assert_int_eq (s_save (), 0);
    ck_assert (stat ("b/group-2.snapshot", &status) == 0 && (status.st_mode & 0777) == 0640);
}

START_TEST (a_directory_in_use_or_of_something_else_is_refused)
{
    backup_dir_t other;
    ck_assert_int_eq (backup_dir_open_draft (&other, "b", &env), 0);
    ck_assert_int_eq (s_save (), DT_ERR_IN_USE);
    ck_assert_int_eq (close (creat ("b/manifest.json", 0600)), 0);
    backup_dir_close (&other);
    ck_assert_int_eq (s_save (), DT_ERR_EXISTS);
    assert_logged ("manifest.json of something else");
}

// --- verifying -----------------------------------------------------------------------------------

START_TEST (every_changed_file_is_noticed)
{
    static const char *const files[] = {"b/manifest.json", "b/cluster.catalog",
                                        "b/group-2.snapshot"};
    struct stat status;
    fake_cluster_mount (&cluster, 2, "m", 3);
    ck_assert_int_eq (s_save (), 0);
    ck_assert_int_eq (stat (files[_i], &status), 0);
    for (off_t offset = 0; offset < status.st_size; offset += 1 + status.st_size / 200) {
        s_flip (files[_i], offset);
        ck_assert_msg (s_verify ("b", NULL) != 0, "byte %d of %s", (int) offset, files[_i]);
        s_flip (files[_i], offset);
    }
    ck_assert_int_eq (s_verify ("b", NULL), 0);
    ck_assert_int_eq (truncate (files[_i], status.st_size - 2), 0);
    ck_assert_int_eq (s_verify ("b", NULL), DT_ERR_CORRUPT);
    ck_assert_int_eq (unlink (files[_i]), 0);
    ck_assert_int_eq (s_verify ("b", NULL), DT_ERR_CORRUPT);
}

START_TEST (swapped_and_extra_files_are_noticed)
{
    ck_assert_int_eq (s_save (), 0);
    ck_assert_int_eq (link ("b/group-2.snapshot", "b/group-7.snapshot"), 0);
    ck_assert_int_eq (s_verify ("b", NULL), DT_ERR_CORRUPT);
    assert_logged ("group-7.snapshot: the manifest does not list this file");
    ck_assert_int_eq (rename ("b/group-3.snapshot", "b/group-2.snapshot"), 0);
    ck_assert_int_eq (rename ("b/group-7.snapshot", "b/group-3.snapshot"), 0);
    ck_assert_int_eq (s_verify ("b", NULL), DT_ERR_CORRUPT);
    assert_logged ("group-2.snapshot: its checksum differs");
}

// The files have their listed checksums, but the manifest says something else about their content.
START_TEST (a_snapshot_must_be_the_one_that_the_manifest_describes)
{
    dt_buffer_t text = {0};
    fake_cluster_mount (&cluster, 1, "m", 3);
    ck_assert_int_eq (s_save (), 0);
    saved.groups[0].index += _i == 1;
    saved.groups[0].index_offset += _i == 2;
    saved.groups[0].digest += _i == 3;
    ((dtkv_mount_t *) dtkv_mounts_at (&saved.groups[0].mounts, 0))->group -= _i == 4;
    backup_manifest_write (&saved, NULL, &text);
    const int fd = open ("b/manifest.json", O_WRONLY | O_TRUNC);
    ck_assert_int_eq (write (fd, text.data, text.bytes), (ssize_t) text.bytes);
    close (fd);
    dt_buffer_deinit (&text);
    backup_reader_t *reader = NULL;
    const backup_reader_options_t options = {.directory = "b", .env = &env};
    ck_assert_int_eq (backup_reader_open (&options, &reader), 0);
    ck_assert_int_eq (backup_reader_read (reader, backup_reader_manifest (reader)->groups, NULL),
                      _i ? DT_ERR_CORRUPT : 0);
    backup_reader_close (&reader);
}

START_TEST (snapshots_without_a_manifest_must_match_their_names_and_mount_points)
{
    fake_cluster_mount (&cluster, 1, "m", 3);
    ck_assert_int_eq (s_save (), 0);
    ck_assert (unlink ("b/manifest.json") == 0 && unlink ("b/cluster.catalog") == 0);
    ck_assert_int_eq (s_verify ("b", NULL), 0);
    ck_assert_int_eq (rename ("b/group-3.snapshot", "b/group-4.snapshot"), 0);
    ck_assert_int_eq (s_verify ("b", NULL), DT_ERR_CORRUPT);
    assert_logged ("does not match its name");
    ck_assert_int_eq (unlink ("b/group-4.snapshot"), 0);
    ck_assert_int_eq (s_verify ("b", NULL), DT_ERR_CORRUPT);
    assert_logged ("leads to group 3, which is not in the backup");
    ck_assert (unlink ("b/group-1.snapshot") == 0 && unlink ("b/group-2.snapshot") == 0);
    ck_assert_int_eq (s_verify ("b", NULL), DT_ERR_NOT_FOUND);
}

START_TEST (an_encrypted_backup_is_neither_read_without_its_key_nor_replaced_by_a_plain_one)
{
    curve_pair_t pair;
    backup_cipher_init ();
    crypto_box_keypair (pair.public_key.bytes, pair.secret_key.bytes);
    const backup_save_options_t encrypted = {"b", &cluster.source, &env, &pair.public_key, 1, NULL};
    ck_assert_int_eq (backup_save (&encrypted, &saved), 0);
    ck_assert_int_eq (s_save (), DT_ERR_EXISTS);
    ck_assert_int_eq (s_verify ("b", NULL), 0);
    backup_reader_t *reader = NULL;
    const backup_reader_options_t options = {.directory = "b", .env = &env};
    ck_assert_int_eq (backup_reader_open (&options, &reader), 0);
    ck_assert_int_eq (backup_reader_read (reader, backup_reader_manifest (reader)->groups, NULL),
                      DT_ERR_PERMISSION);
    backup_reader_close (&reader);
}

START_TEST (a_manifest_of_a_newer_version_is_not_called_damaged)
{
    static const char text[] = "{\"format\": \"dongting-backup\", \"version\": 3}";
    backup_why_t why;
    ck_assert_int_eq (backup_manifest_read (&saved, text, strlen (text), &why),
                      DT_ERR_NEWER_FORMAT);
}

// --- encryption ----------------------------------------------------------------------------------

static int s_gather (void *context, const void *data, size_t bytes)
{
    dt_buffer_append (context, data, bytes);
    return 0;
}

static int s_decrypt (const char *name, const backup_key_t *key, dt_buffer_t *content)
{
    backup_why_t why;
    backup_file_t *file = backup_file_new (open ("f", O_RDONLY), name, key, &why);
    int rc = backup_file_read (file, NULL, s_gather, content);
    backup_file_destroy (&file);
    return rc;
}

START_TEST (an_encrypted_file_is_whole_or_refused)
{
    static const size_t sizes[] = {0, 1, 65535, 65536, 65537, 131072};
    static uint8_t data[131072];
    const backup_key_t key = {{1}};
    backup_why_t why;
    backup_stored_t stored;
    dt_buffer_t content = {0};
    memset (data, 'x', sizeof data);
    backup_file_t *file = backup_file_new (creat ("f", 0600), "one", &key, &why);
    ck_assert_int_eq (backup_file_write (file, data, sizes[_i]), 0);
    ck_assert_int_eq (backup_file_finish (file, &stored), 0);
    backup_file_destroy (&file);
    ck_assert_int_eq (s_decrypt ("one", &key, &content), 0);
    ck_assert_uint_eq (content.bytes, sizes[_i]);
    ck_assert (sizes[_i] == 0 || memcmp (content.data, data, sizes[_i]) == 0);
    ck_assert_int_eq (s_decrypt ("other", &key, &content), DT_ERR_CORRUPT);
    // With a size of whole blocks, this removes exactly the last message.
    ck_assert_int_eq (truncate ("f", (off_t) stored.bytes - 17), 0);
    ck_assert_int_eq (s_decrypt ("one", &key, &content), DT_ERR_CORRUPT);
    dt_buffer_deinit (&content);
}

START_TEST (the_secret_part_of_a_manifest_vouches_for_the_rest)
{
    curve_keyring_t keyring = {.count = 1};
    curve_pair_t *pair = &keyring.pairs[0];
    backup_manifest_t locked = {0};
    backup_dir_t dir;
    backup_key_t key;
    backup_why_t why;
    backup_cipher_init ();
    crypto_box_keypair (pair->public_key.bytes, pair->secret_key.bytes);
    fake_cluster_mount (&cluster, 1, "m", 3);
    const backup_save_options_t options = {"b", &cluster.source, &env, &pair->public_key, 1, NULL};
    ck_assert_int_eq (backup_save (&options, &saved), 0);
    ck_assert_int_eq (backup_dir_open (&dir, "b", &env), 0);
    ck_assert_int_eq (backup_dir_read_manifest (&dir, &locked, &why), 0);
    backup_dir_close (&dir);
    ck_assert (locked.groups[0].mounts.count == 0 && locked.groups[0].digest == 0);
    ck_assert_int_eq (backup_key_unseal (&key, locked.recipients, 1, &keyring), 0);
    locked.groups[1].index++;
    ck_assert_int_eq (backup_manifest_unlock (&locked, &key, &why), DT_ERR_CORRUPT);
    locked.groups[1].index--;
    ck_assert_int_eq (backup_manifest_unlock (&locked, &key, &why), 0);
    ck_assert_int_eq (locked.groups[0].mounts.count, 1);
    backup_manifest_deinit (&locked);
}

int main (void)
{
    Suite *suite = suite_create ("backup");
    TCase *tests = tcase_create ("backup");
    tcase_set_timeout (tests, 100);
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, a_quiet_cluster_is_read_once);
    tcase_add_test (tests, a_group_that_only_a_mount_point_names_is_saved);
    tcase_add_loop_test (tests, a_mount_during_the_backup_is_in_both_groups, 1, 4);
    tcase_add_loop_test (tests, an_unmount_during_the_backup_is_in_both_groups, 1, 4);
    tcase_add_test (tests, a_half_done_unmount_fails_the_backup);
    tcase_add_test (tests, among_teams_a_half_done_unmount_is_named_but_stops_no_backup);
    tcase_add_test (tests, a_mount_point_of_a_group_that_cannot_exist_is_named_but_stops_no_backup);
    tcase_add_test (tests, mounts_without_end_stop_no_backup);
    tcase_add_test (tests, a_mount_point_of_a_lost_group_fails_the_backup);
    tcase_add_test (tests, groups_may_come_and_go_during_the_backup);
    tcase_add_loop_test (tests, a_subtree_that_moves_during_the_backup_is_saved_once, 0, 9);
    tcase_add_loop_test (tests, a_backup_in_dispute_says_so_and_keeps_the_last_good_one, 0, 2);
    tcase_add_test (tests, a_move_that_is_copying_costs_no_second_snapshot);
    tcase_add_loop_test (tests, a_switch_that_does_not_end_fails_the_backup_and_is_named,
                         FAKE_MOVE_SWITCHED, FAKE_MOVE_DONE);
    tcase_add_test (tests, moves_without_end_fail_the_backup_and_are_named);
    tcase_add_test (tests, any_member_says_whether_a_subtree_has_moved);
    tcase_add_test (tests, a_snapshot_must_reach_the_index_less_the_offset);
    tcase_add_test (tests, other_members_stand_in_for_those_that_fail);
    tcase_add_test (tests, a_snapshot_that_no_node_can_load_is_not_saved);
    tcase_add_test (tests, a_denial_is_not_tried_at_other_members);
    tcase_add_test (tests, each_group_without_a_quorum_is_named_and_the_old_backup_stays);
    tcase_add_test (tests, a_cluster_that_lost_writes_does_not_replace_its_backup);
    tcase_add_loop_test (tests, a_crash_or_a_full_disk_at_any_step_leaves_one_whole_backup, 0, 2);
    tcase_add_test (tests, every_file_and_directory_of_a_backup_is_synced);
    tcase_add_test (tests, files_are_private_unless_the_old_backup_was_shared);
    tcase_add_test (tests, a_directory_in_use_or_of_something_else_is_refused);
    tcase_add_loop_test (tests, every_changed_file_is_noticed, 0, 3);
    tcase_add_test (tests, swapped_and_extra_files_are_noticed);
    tcase_add_loop_test (tests, a_snapshot_must_be_the_one_that_the_manifest_describes, 0, 5);
    tcase_add_test (tests, snapshots_without_a_manifest_must_match_their_names_and_mount_points);
    tcase_add_test (
        tests, an_encrypted_backup_is_neither_read_without_its_key_nor_replaced_by_a_plain_one);
    tcase_add_test (tests, a_manifest_of_a_newer_version_is_not_called_damaged);
    tcase_add_loop_test (tests, an_encrypted_file_is_whole_or_refused, 0, 6);
    tcase_add_test (tests, the_secret_part_of_a_manifest_vouches_for_the_rest);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
