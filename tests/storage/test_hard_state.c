#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_crc32c.h"
#include "base/dt_error.h"
#include "storage/log/log_return.h"
#include "storage/node/data_dir.h"
#include "storage/node/hard_state_slots.h"
#include "storage/storage_bytes.h"
#include "tests/run_suite.h"
#include "tests/storage/log_harness.h"

enum { SLOT_BYTES = 4096, SLOTS = 4, OLD_FILE_BYTES = 2 * SLOT_BYTES };

static log_harness_t h; // for its disk only
static hard_state_options_t options;
static hard_state_t *state;

static void s_setup (void)
{
    log_harness_init (&h, 1);
    options = (hard_state_options_t){
        .vfs = h.options.vfs,
        .env = &h.env,
        .path = "hard_state",
        .identity = h.options.identity,
    };
}

static void s_teardown (void)
{
    hard_state_close (&state);
    log_harness_deinit (&h);
}

static void s_create (uint64_t term, uint32_t vote, uint64_t commit)
{
    hard_state_value_t value = {.term = term, .vote = vote, .commit = commit};
    ck_assert_int_eq (hard_state_create (&options, &value, &state), 0);
}

static int s_put (uint64_t term, uint32_t vote, uint64_t commit)
{
    hard_state_value_t value = {.term = term, .vote = vote, .commit = commit};
    return hard_state_put (state, &value);
}

static int s_reopen (hard_state_value_t *value)
{
    hard_state_close (&state);
    return hard_state_open (&options, &state, value);
}

static void s_expect (uint64_t term, uint32_t vote, uint64_t commit)
{
    hard_state_value_t value;
    ck_assert_int_eq (s_reopen (&value), 0);
    ck_assert_uint_eq (value.term, term);
    ck_assert_uint_eq (value.vote, vote);
    ck_assert_uint_eq (value.commit, commit);
    ck_assert_uint_eq (hard_state_get (state).term, term);
}

START_TEST (values_come_back_after_reopening)
{
    s_create (0, 0, 0);
    s_expect (0, 0, 0);
    ck_assert_int_eq (s_put (3, 2, 77), 0);
    s_expect (3, 2, 77);
    ck_assert_int_eq (s_put (3, 2, 78), 0);
    ck_assert_int_eq (s_put (4, 0, 78), 0);
    s_expect (4, 0, 78);
}
END_TEST

START_TEST (repair_until_comes_back_until_it_is_zero_again)
{
    s_create (1, 0, 0);
    hard_state_value_t value = {.term = 2, .vote = 1, .repair_until = UINT64_MAX};
    ck_assert_int_eq (hard_state_put (state, &value), 0);
    value = (hard_state_value_t){0};
    ck_assert_int_eq (s_reopen (&value), 0);
    ck_assert_uint_eq (value.repair_until, UINT64_MAX);
    ck_assert_uint_eq (value.vote, 1);
    value.repair_until = 0;
    ck_assert_int_eq (hard_state_put (state, &value), 0);
    ck_assert_int_eq (s_reopen (&value), 0);
    ck_assert_uint_eq (value.repair_until, 0);
}
END_TEST

START_TEST (only_a_log_under_repair_makes_older_versions_refuse)
{
    s_create (1, 0, 0);
    dt_buffer_t content = {0};
    log_harness_read_file (&h, "hard_state", &content);
    ck_assert_uint_eq (content.data[SLOT_BYTES + 8], 1);
    hard_state_value_t value = {.term = 2, .repair_until = 9};
    ck_assert_int_eq (hard_state_put (state, &value), 0);
    log_harness_read_file (&h, "hard_state", &content);
    ck_assert_uint_eq (content.data[8], 2);
    dt_buffer_deinit (&content);
}
END_TEST

START_TEST (put_writes_two_blocks_and_is_durable)
{
    s_create (1, 0, 0);
    uint64_t before = h.fault.total;
    ck_assert_int_eq (s_put (2, 1, 5), 0);
    ck_assert_uint_eq (h.fault.total - before, 2);
    hard_state_close (&state);
    log_harness_crash (&h);
    options.vfs = h.options.vfs;
    s_expect (2, 1, 5);
}
END_TEST

START_TEST (created_file_survives_a_crash)
{
    s_create (9, 0, 0);
    hard_state_close (&state);
    log_harness_crash (&h);
    options.vfs = h.options.vfs;
    s_expect (9, 0, 0);
}
END_TEST

// The seed decides whether a name that was not synced survives a crash.
static void s_begin_with_groups (int seed)
{
    log_harness_deinit (&h);
    log_harness_init (&h, (uint64_t) seed);
    options.vfs = h.options.vfs;
    ck_assert_int_eq (options.vfs->ops->mkdir (options.vfs, "groups"), 0);
    ck_assert_int_eq (options.vfs->ops->sync_directory (options.vfs, ""), 0);
}

START_TEST (created_file_in_a_directory_survives_a_crash)
{
    s_begin_with_groups (_i);
    options.path = "groups/hard_state";
    s_create (9, 0, 0);
    hard_state_close (&state);
    log_harness_crash (&h);
    options.vfs = h.options.vfs;
    s_expect (9, 0, 0);
}
END_TEST

START_TEST (missing_file_is_not_found)
{
    hard_state_value_t value;
    ck_assert_int_eq (hard_state_open (&options, &state, &value), DT_ERR_NOT_FOUND);
}
END_TEST

START_TEST (existing_file_is_not_created_again)
{
    s_create (1, 2, 3);
    hard_state_value_t zero = {0};
    hard_state_t *other = NULL;
    ck_assert_int_eq (hard_state_create (&options, &zero, &other), DT_ERR_EXISTS);
    s_expect (1, 2, 3);
}
END_TEST

// A disk as it is now, with its own mount.
typedef struct {
    vfs_sim_disk_t *disk;
    vfs_sim_t *mount;
    hard_state_options_t options;
} copy_t;

static copy_t s_copy (uint64_t seed)
{
    copy_t copy = {.disk = vfs_sim_disk_clone (h.disk, seed), .options = options};
    copy.mount = vfs_sim_mount (copy.disk, "", NULL, NULL);
    copy.options.vfs = vfs_sim_vfs (copy.mount);
    return copy;
}

static void s_copy_end (copy_t *copy)
{
    hard_state_close (&state);
    vfs_sim_unmount (&copy->mount);
    vfs_sim_disk_destroy (&copy->disk);
}

START_TEST (one_rotten_bit_anywhere_never_loses_the_newest_value)
{
    s_create (1, 0, 0);
    for (int i = 0; i < 4; i++) {
        ck_assert_int_eq (s_put (2 + i, 1 + i, 9 * i), 0);
    }
    hard_state_close (&state);
    for (uint64_t offset = 0; offset < SLOTS * SLOT_BYTES; offset += offset % 2048 < 96 ? 1 : 488) {
        copy_t copy = s_copy (offset);
        vfs_sim_rot (copy.disk, "hard_state", offset, (uint8_t) (1 << offset % 8));
        hard_state_value_t value;
        ck_assert_int_eq (hard_state_open (&copy.options, &state, &value), 0);
        ck_assert_uint_eq (value.term, 5);
        ck_assert_uint_eq (value.vote, 4);
        s_copy_end (&copy);
    }
}
END_TEST

START_TEST (one_unreadable_block_anywhere_never_loses_the_newest_value)
{
    s_create (1, 0, 0);
    hard_state_close (&state);
    for (uint64_t term = 1; term < 6; term++) {
        for (uint64_t slot = 0; slot < SLOTS; slot++) {
            copy_t copy = s_copy (slot);
            hard_state_value_t value;
            ck_assert_int_eq (vfs_sim_spoil (copy.disk, "hard_state", slot * SLOT_BYTES), 0);
            ck_assert_int_eq (hard_state_open (&copy.options, &state, &value), 0);
            ck_assert_uint_eq (value.term, term);
            hard_state_close (&state);
            // It was written anew: the next one that is lost takes nothing with it either.
            uint64_t next = (slot + 1) % SLOTS;
            ck_assert_int_eq (vfs_sim_spoil (copy.disk, "hard_state", next * SLOT_BYTES), 0);
            ck_assert_int_eq (hard_state_open (&copy.options, &state, &value), 0);
            ck_assert_uint_eq (value.term, term);
            s_copy_end (&copy);
        }
        ck_assert_int_eq (hard_state_open (&options, &state, &(hard_state_value_t){0}), 0);
        ck_assert_int_eq (s_put (term + 1, 1, 0), 0);
        hard_state_close (&state);
    }
}
END_TEST

START_TEST (notes_write_one_block_and_no_lost_block_takes_the_vote)
{
    s_create (1, 0, 0);
    ck_assert_int_eq (s_put (2, 3, 0), 0);
    for (uint64_t notes = 1; notes < 5; notes++) {
        ck_assert_int_eq (hard_state_note (state, 10 * notes - 5), 0);
        uint64_t before = h.fault.total;
        ck_assert_int_eq (hard_state_note (state, 10 * notes), 0);
        ck_assert_uint_eq (h.fault.total - before, 1);
        hard_state_close (&state);
        for (uint64_t slot = 0; slot < SLOTS; slot++) {
            copy_t copy = s_copy (slot);
            hard_state_value_t value;
            ck_assert_int_eq (vfs_sim_spoil (copy.disk, "hard_state", slot * SLOT_BYTES), 0);
            ck_assert_int_eq (hard_state_open (&copy.options, &state, &value), 0);
            ck_assert_uint_eq (value.term, 2);
            ck_assert_uint_eq (value.vote, 3);
            ck_assert_uint_ge (value.commit, 10 * notes - 5);
            s_copy_end (&copy);
        }
        s_expect (2, 3, 10 * notes);
    }
}
END_TEST

// What the first release does with the file: it knows the first two slots. It repeats the newest
// value when it opens, then writes its votes.
static void s_first_release_votes (vfs_t *vfs, uint64_t generation, uint64_t term, int votes)
{
    uint8_t data[SLOT_BYTES];
    vfs_file_t *file;
    ck_assert_int_eq (vfs->ops->open (vfs, "hard_state", VFS_WRITE, &file), 0);
    for (int i = 0; i <= votes; i++) {
        uint64_t next = generation + 1 + (uint64_t) i;
        hard_state_slot_t slot = {.generation = next,
                                  .value = {.term = term + (uint64_t) i, .vote = 1}};
        hard_state_slot_encode (&options.identity, &slot, data);
        ck_assert_int_eq (file->ops->write_sync (file, data, sizeof data, next % 2 * SLOT_BYTES),
                          0);
    }
    ck_assert_int_eq (file->ops->close (file), 0);
}

START_TEST (older_twins_never_win_over_votes_of_the_first_release)
{
    s_create (1, 0, 0);
    ck_assert_int_eq (s_put (2, 1, 0), 0);
    ck_assert_int_eq (s_put (3, 1, 0), 0);
    uint64_t generation = hard_state_generation (state);
    hard_state_close (&state);
    for (int votes = 0; votes < 5; votes++) {
        for (uint64_t lost = 0; lost <= 3; lost++) { // none, one of the first two slots, both
            copy_t copy = s_copy (lost);
            hard_state_value_t value = {0};
            s_first_release_votes (copy.options.vfs, generation, 3, votes);
            for (uint64_t slot = 0; slot < 2; slot++) {
                if (lost & 1 << slot) {
                    ck_assert_int_eq (vfs_sim_spoil (copy.disk, "hard_state", slot * SLOT_BYTES),
                                      0);
                }
            }
            int rc = hard_state_open (&copy.options, &state, &value);
            bool repeated = votes == 0 && lost == UINT64_C (1) << (generation + 1) % 2;
            if (lost == 0 || repeated) {
                ck_assert_int_eq (rc, 0);
            }
            if (rc == 0) {
                ck_assert_uint_eq (value.term, 3 + votes);
            } else {
                ck_assert_int_eq (rc, DT_ERR_CORRUPT);
            }
            s_copy_end (&copy);
        }
    }
}
END_TEST

START_TEST (file_of_the_first_release_gets_twins)
{
    s_create (1, 0, 0);
    ck_assert_int_eq (s_put (2, 1, 0), 0);
    hard_state_close (&state);
    vfs_file_t *file;
    ck_assert_int_eq (options.vfs->ops->open (options.vfs, "hard_state", VFS_WRITE, &file), 0);
    ck_assert_int_eq (file->ops->truncate (file, OLD_FILE_BYTES), 0);
    ck_assert_int_eq (file->ops->close (file), 0);
    s_expect (2, 1, 0);
    hard_state_close (&state);
    ck_assert_int_eq (vfs_sim_spoil (h.disk, "hard_state", 0), 0);
    s_expect (2, 1, 0);
    hard_state_close (&state);
    ck_assert_int_eq (vfs_sim_spoil (h.disk, "hard_state", SLOT_BYTES), 0);
    s_expect (2, 1, 0);
}
END_TEST

START_TEST (full_disk_keeps_no_file_of_the_first_release_from_opening)
{
    s_create (1, 0, 0);
    ck_assert_int_eq (s_put (2, 1, 0), 0);
    hard_state_close (&state);
    vfs_file_t *file;
    ck_assert_int_eq (options.vfs->ops->open (options.vfs, "hard_state", VFS_WRITE, &file), 0);
    ck_assert_int_eq (file->ops->truncate (file, OLD_FILE_BYTES), 0);
    ck_assert_int_eq (file->ops->close (file), 0);
    vfs_sim_faults_t full = {.capacity_bytes = vfs_sim_used_bytes (h.disk)};
    vfs_sim_set_faults (h.disk, &full);
    s_expect (2, 1, 0);
    ck_assert_int_eq (s_put (3, 2, 0), 0);
    s_expect (3, 2, 0);
}
END_TEST

static void s_spoil (uint64_t slot)
{
    vfs_sim_rot (h.disk, "hard_state", slot * SLOT_BYTES + 40, 1);
    vfs_sim_rot (h.disk, "hard_state", slot * SLOT_BYTES + 2048 + 40, 1);
}

START_TEST (unfinished_write_leaves_the_value_before_it)
{
    s_create (1, 0, 0);
    ck_assert_int_eq (s_put (2, 1, 0), 0);
    uint64_t next = (hard_state_generation (state) + 1) % 2;
    hard_state_close (&state);
    s_spoil (next); // as a crash may leave the main slot; its twin was not begun
    s_expect (2, 1, 0);
}
END_TEST

// A power cut in a put, at each of its writes, and a block that is lost with it.
START_TEST (crash_in_a_put_and_one_unreadable_block_lose_no_acknowledged_value)
{
    s_create (1, 0, 0);
    ck_assert_int_eq (s_put (2, 1, 0), 0);
    hard_state_close (&state);
    for (uint64_t seed = 0; seed < 200; seed++) {
        copy_t copy = s_copy (seed);
        hard_state_value_t value;
        ck_assert_int_eq (hard_state_open (&copy.options, &state, &value), 0);
        vfs_sim_crash_at (copy.disk, 1 + seed % 4); // two writes, two syncs
        ck_assert_int_ne (s_put (3, 1, 0), 0);
        hard_state_close (&state);
        vfs_sim_crash (copy.disk);
        vfs_sim_unmount (&copy.mount);
        copy.mount = vfs_sim_mount (copy.disk, "", NULL, NULL);
        copy.options.vfs = vfs_sim_vfs (copy.mount);
        vfs_sim_spoil (copy.disk, "hard_state", seed / 4 % SLOTS * SLOT_BYTES);
        ck_assert_int_eq (hard_state_open (&copy.options, &state, &value), 0);
        ck_assert_uint_ge (value.term, 2);
        ck_assert_uint_le (value.term, 3);
        s_copy_end (&copy);
    }
}
END_TEST

START_TEST (two_bad_slots_are_corrupt_and_stay_as_they_are)
{
    s_create (1, 0, 0);
    ck_assert_int_eq (s_put (2, 1, 0), 0);
    hard_state_close (&state);
    s_spoil (0);
    s_spoil (1);
    uint64_t digest = vfs_sim_digest (h.disk);
    hard_state_value_t value;
    ck_assert_int_eq (hard_state_open (&options, &state, &value), DT_ERR_CORRUPT);
    ck_assert_uint_eq (vfs_sim_digest (h.disk), digest);
    ck_assert_ptr_nonnull (strstr (h.last_log, "new id"));
}
END_TEST

START_TEST (short_file_is_corrupt)
{
    s_create (1, 0, 0);
    hard_state_close (&state);
    vfs_file_t *file;
    ck_assert_int_eq (options.vfs->ops->open (options.vfs, "hard_state", VFS_WRITE, &file), 0);
    file->ops->truncate (file, 5000);
    file->ops->close (file);
    hard_state_value_t value;
    ck_assert_int_eq (hard_state_open (&options, &state, &value), DT_ERR_CORRUPT);
    ck_assert_ptr_nonnull (strstr (h.last_log, "replace the node"));
}
END_TEST

START_TEST (other_identity_is_foreign)
{
    hard_state_value_t value;
    s_create (1, 0, 0);
    storage_identity_t own = options.identity;
    options.identity.cluster_id++;
    ck_assert_int_eq (s_reopen (&value), DT_ERR_FOREIGN);
    options.identity = own;
    options.identity.group_id++;
    ck_assert_int_eq (s_reopen (&value), DT_ERR_FOREIGN);
    options.identity = own;
    options.identity.node_id++;
    ck_assert_int_eq (s_reopen (&value), DT_ERR_FOREIGN);
    options.identity = own;
    s_expect (1, 0, 0);
}
END_TEST

// The other slots still hold an older term, which must not be taken instead.
START_TEST (slot_of_a_newer_format_is_refused)
{
    enum { VERSION_AT = 8, CRC_AT = 12, COPY_BYTES = 96 };
    uint8_t copy[COPY_BYTES];
    size_t got;
    vfs_file_t *file;
    s_create (1, 0, 0);
    ck_assert_int_eq (s_put (2, 3, 0), 0);
    ck_assert_int_eq (options.vfs->ops->open (options.vfs, "hard_state", VFS_WRITE, &file), 0);
    ck_assert_int_eq (file->ops->read (file, copy, sizeof copy, 0, &got), 0);
    bytes_put_u32 (copy + VERSION_AT, 3);
    bytes_put_u32 (copy + CRC_AT, 0);
    bytes_put_u32 (copy + CRC_AT, dt_crc32c (0, copy, sizeof copy));
    ck_assert_int_eq (file->ops->write (file, copy, sizeof copy, 0), 0);
    ck_assert_int_eq (file->ops->close (file), 0);
    hard_state_value_t value;
    ck_assert_int_eq (s_reopen (&value), DT_ERR_NEWER_FORMAT);
}
END_TEST

START_TEST (removed_replica_returns_only_with_its_own_term_or_a_given_one)
{
    s_begin_with_groups (_i);
    log_return_options_t back = {.vfs = options.vfs,
                                 .env = &h.env,
                                 .identity = options.identity,
                                 .segment_bytes = LOG_SEGMENT_BYTES_MIN};
    ck_assert_int_eq (log_return_check (&back), DT_ERR_DENIED);
    ck_assert_int_eq (log_return_prepare (&back), DT_ERR_DENIED);
    static char path[DATA_DIR_PATH_BYTES];
    data_dir_hard_state_path (path, options.identity.group_id);
    options.path = path;
    // First a leader supplies its term, and then the replica remembers it.
    for (int known = 0; known < 2; known++) {
        hard_state_value_t value;
        back.term = known ? 0 : 7;
        ck_assert_int_eq (log_return_prepare (&back), 0);
        log_harness_crash (&h);
        back.vfs = options.vfs = h.options.vfs;
        ck_assert_int_eq (hard_state_inspect (&options, &value, NULL), 0);
        ck_assert (value.term == 7 && value.vote == options.identity.node_id);
        ck_assert_uint_eq (value.repair_until, HARD_STATE_RETURNED);
    }
}
END_TEST

START_TEST (every_failed_call_of_put_is_final)
{
    s_create (1, 0, 0);
    h.fault.fail_at = h.fault.total + 1;
    h.fault.fail_rc = DT_ERR_IO;
    ck_assert_int_eq (s_put (2, 1, 0), DT_ERR_DISK_FAILED);
    ck_assert_int_eq (s_put (2, 1, 0), DT_ERR_DISK_FAILED);
    ck_assert_int_eq (hard_state_failed (state), DT_ERR_DISK_FAILED);
    ck_assert_uint_eq (hard_state_get (state).term, 1);
    ck_assert_uint_eq (h.fault.failures, 1);
}
END_TEST

START_TEST (crash_at_any_change_leaves_the_old_or_the_new_value)
{
    for (uint64_t seed = 0; seed < 300; seed++) {
        log_harness_deinit (&h);
        log_harness_init (&h, seed);
        options.vfs = h.options.vfs;
        vfs_sim_faults_t faults = {.garbage_ppm = seed % 2 ? 300000 : 0};
        vfs_sim_set_faults (h.disk, &faults);
        s_create (1, 0, 0);
        vfs_sim_crash_at (h.disk, 1 + seed % 23);
        uint64_t acked = 1;
        uint64_t tried = 1;
        while (tried < 40 && s_put (tried + 1, 1, 0) == 0) {
            acked = ++tried;
        }
        hard_state_close (&state);
        log_harness_crash (&h);
        options.vfs = h.options.vfs;
        hard_state_value_t value;
        ck_assert_int_eq (hard_state_open (&options, &state, &value), 0);
        ck_assert_uint_ge (value.term, acked);
        ck_assert_uint_le (value.term, acked + 1);
        hard_state_close (&state);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("hard_state");
    TCase *tcase = tcase_create ("hard_state");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, values_come_back_after_reopening);
    tcase_add_test (tcase, repair_until_comes_back_until_it_is_zero_again);
    tcase_add_test (tcase, only_a_log_under_repair_makes_older_versions_refuse);
    tcase_add_test (tcase, put_writes_two_blocks_and_is_durable);
    tcase_add_test (tcase, created_file_survives_a_crash);
    tcase_add_loop_test (tcase, created_file_in_a_directory_survives_a_crash, 0, 12);
    tcase_add_test (tcase, missing_file_is_not_found);
    tcase_add_test (tcase, existing_file_is_not_created_again);
    tcase_add_test (tcase, one_rotten_bit_anywhere_never_loses_the_newest_value);
    tcase_add_test (tcase, one_unreadable_block_anywhere_never_loses_the_newest_value);
    tcase_add_test (tcase, notes_write_one_block_and_no_lost_block_takes_the_vote);
    tcase_add_test (tcase, older_twins_never_win_over_votes_of_the_first_release);
    tcase_add_test (tcase, file_of_the_first_release_gets_twins);
    tcase_add_test (tcase, full_disk_keeps_no_file_of_the_first_release_from_opening);
    tcase_add_test (tcase, unfinished_write_leaves_the_value_before_it);
    tcase_add_test (tcase, crash_in_a_put_and_one_unreadable_block_lose_no_acknowledged_value);
    tcase_add_test (tcase, two_bad_slots_are_corrupt_and_stay_as_they_are);
    tcase_add_test (tcase, short_file_is_corrupt);
    tcase_add_test (tcase, slot_of_a_newer_format_is_refused);
    tcase_add_loop_test (tcase, removed_replica_returns_only_with_its_own_term_or_a_given_one, 0,
                         8);
    tcase_add_test (tcase, other_identity_is_foreign);
    tcase_add_test (tcase, every_failed_call_of_put_is_final);
    tcase_add_test (tcase, crash_at_any_change_leaves_the_old_or_the_new_value);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
