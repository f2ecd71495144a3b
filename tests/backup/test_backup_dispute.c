// Which subtrees are in dispute after a group has gone back, and which repair is advised.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/service/backup/backup_dispute.h"
#include "tests/run_suite.h"

enum { GROUPS = 3, MOVED = 5 }; // MOVED is the index at which the moved directory was created.

static backup_outlines_t s_all;
static dt_buffer_t s_lines;
static dt_buffer_t s_trees[GROUPS];
static size_t s_reads; // Of the last search.

// Add the directory at the path, or those directly below it.
static bool s_read (size_t group, const dt_buffer_t *path, bool wants_children, dt_buffer_t *found)
{
    const backup_directory_t *items = (const backup_directory_t *) s_trees[group].data;
    for (size_t i = 0; i < s_trees[group].bytes / sizeof *items; i++) {
        size_t bytes = items[i].path.bytes;
        while (wants_children && bytes > 0 && items[i].path.data[--bytes] != '.') {
        }
        if (bytes == path->bytes && (!bytes || !memcmp (items[i].path.data, path->data, bytes))) {
            backup_directories_add (found, &items[i]);
        }
    }
    s_reads++;
    return true;
}

static bool s_find (void *context, size_t group, const dt_buffer_t *path, dt_buffer_t *found)
{
    (void) context;
    return s_read (group, path, false, found);
}

static bool s_list (void *context, size_t group, const dt_buffer_t *parent, dt_buffer_t *cursor,
                    dt_buffer_t *found)
{
    (void) context;
    (void) cursor;
    return s_read (group, parent, true, found);
}

static void s_setup (void)
{
    s_all.first_group = 1;
    for (uint32_t id = 1; id <= GROUPS; id++) {
        backup_outlines_add (&s_all, id)->is_known = true;
    }
}

static void s_teardown (void)
{
    backup_outlines_deinit (&s_all);
    dt_buffer_deinit (&s_lines);
    for (size_t i = 0; i < GROUPS; i++) {
        backup_directories_deinit (&s_trees[i]);
    }
}

static backup_outline_t *s_group (uint32_t id)
{
    return &s_all.groups[id - 1];
}

static void s_directory (uint32_t id, const char *path, uint64_t created)
{
    const backup_directory_t directory = {
        .path = {.data = (uint8_t *) path, .bytes = strlen (path)},
        .create_index = MOVED,
        .create_ms = created,
        .has_content = true};
    backup_directories_add (&s_trees[id - 1], &directory);
}

static void s_mount (uint32_t id, const char *path, uint32_t target)
{
    dtkv_mounts_add (&s_group (id)->mounts, (const uint8_t *) path, strlen (path), target);
}

// There is one dispute, whose line has these words; none if they are NULL.
static void s_expect (const char *words)
{
    dt_buffer_clear (&s_lines);
    dt_buffer_clear (&s_all.copies);
    s_reads = 0;
    const backup_tree_reader_t reader = {s_find, s_list, NULL, 0};
    ck_assert_uint_eq (backup_dispute_find (&s_all, &reader, &s_lines), words != NULL);
    ck_assert_msg (!words || strstr ((const char *) s_lines.data, words), "%s", s_lines.data);
}

static backup_copies_t s_copies (void)
{
    ck_assert_uint_eq (s_all.copies.bytes, sizeof (backup_copies_t));
    return *(const backup_copies_t *) s_all.copies.data;
}

START_TEST (a_source_that_missed_the_move_serves_an_older_copy)
{
    for (uint32_t id = 1; id <= 2; id++) {
        s_directory (id, "app", id);
        s_directory (id, "app.db", MOVED);
        s_directory (id, "app.db.inner", MOVED);
    }
    s_group (2)->switch_index = 20;
    s_expect ("Run `dtctl mount --repair app.db 2`");
    ck_assert (s_copies ().newer == 2 && s_copies ().switch_index == 20);
    s_group (2)->is_revived = true; // It may have lost writes that the older copy has.
    s_expect ("`dtctl --group 1 export app.db FOLDER --skip-ok`");
    ck_assert (s_copies ().newer == 2 && s_copies ().switch_index == 0);
    s_group (2)->is_revived = false;
    s_group (1)->switch_index = BACKUP_DISPUTE_LEAP + 9; // It has moved something else since.
    s_expect ("Compare them");
    ck_assert (s_copies ().newer == 0 && s_copies ().switch_index == 0);
    s_group (1)->is_known = false;
    s_expect (NULL);
}
END_TEST

START_TEST (a_mounted_source_that_missed_the_move_keeps_an_older_copy)
{
    s_mount (1, "db", 3);
    s_directory (2, "db", MOVED);
    s_directory (3, "db", MOVED);
    s_group (3)->switch_index = 20;
    s_expect ("`dtctl --group 2 export db FOLDER --skip-ok`");
    s_expect ("Run `dtctl mount --repair db 3`");
    s_expect ("First stop the clients");
    s_expect ("Finally start the clients again");
    ck_assert (s_copies ().newer == 3 && s_copies ().other == 2 && s_copies ().holder == 1);
}
END_TEST

// `mount -p` creates the parents in both groups, which may happen at the same index and time.
START_TEST (the_parents_of_a_mounted_subtree_are_no_copies)
{
    s_directory (1, "eu", MOVED);
    s_mount (1, "eu.orders", 2);
    s_directory (2, "eu", MOVED);
    s_directory (2, "eu.orders", MOVED);
    s_group (2)->switch_index = 20;
    s_expect (NULL);
}
END_TEST

START_TEST (a_mount_point_leads_to_a_group_that_lacks_the_subtree)
{
    s_mount (1, "db", 2);
    s_expect ("`dtctl backup restore BACKUP db`");
    s_mount (2, "db", 0);
    s_expect ("`dtctl backup restore BACKUP db`");
    s_directory (3, "db", MOVED);
    s_expect ("`dtctl mount db 3`");
    s_mount (3, "db.gone", 0); // The directory is only what an unmount has left.
    s_expect ("`dtctl backup restore BACKUP db`");
}
END_TEST

START_TEST (a_tree_of_its_own_is_no_dispute_but_a_forgotten_subtree_is)
{
    s_directory (2, "db", MOVED);
    s_expect (NULL);
    s_group (2)->switch_index = 20;
    s_expect ("`dtctl mount -p db 2`");
    s_mount (1, "other", 2);
    s_directory (2, "other", 1);
    s_expect (NULL);

    cluster_catalog_t before = {0};
    cluster_catalog_put_mount (&before, 1, "db", 2)->group = 2;
    s_all.before = &before;
    s_group (1)->is_revived = true;
    s_expect ("`dtctl mount -p db 2`");
    cluster_catalog_deinit (&before);
}
END_TEST

START_TEST (served_directories_are_not_read_and_others_within_a_limit)
{
    char path[32];
    s_directory (1, "eu", 1);
    s_mount (1, "eu.orders", 2);
    s_directory (2, "eu", 2);
    s_directory (2, "eu.orders", MOVED);
    for (int i = 0; i < 200; i++) {
        snprintf (path, sizeof path, "eu.orders.%d", i);
        s_directory (2, path, 1);
        s_directory (1, path + strlen ("eu.orders."), 1);
    }
    s_expect (NULL);
    ck_assert_uint_eq (s_reads, 1); // Without a move, only the mount point can be wrong.
    s_group (2)->switch_index = 20;
    s_expect (NULL);
    ck_assert_uint_eq (s_reads, 5);
    ck_assert (!s_group (2)->is_cut_short);

    for (int i = 0; i < 200; i++) {
        snprintf (path, sizeof path, "own%d", i);
        s_directory (3, path, 1);
    }
    s_expect (NULL);
    ck_assert_uint_lt (s_reads, 30);
    ck_assert (s_group (3)->is_cut_short && !s_group (2)->is_cut_short);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("dispute");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_source_that_missed_the_move_serves_an_older_copy);
    tcase_add_test (tcase, a_mounted_source_that_missed_the_move_keeps_an_older_copy);
    tcase_add_test (tcase, the_parents_of_a_mounted_subtree_are_no_copies);
    tcase_add_test (tcase, a_mount_point_leads_to_a_group_that_lacks_the_subtree);
    tcase_add_test (tcase, a_tree_of_its_own_is_no_dispute_but_a_forgotten_subtree_is);
    tcase_add_test (tcase, served_directories_are_not_read_and_others_within_a_limit);
    Suite *suite = suite_create ("backup_dispute");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
