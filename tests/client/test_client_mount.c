// One tree over several groups, seen by clients that know of it only what nodes tell them. The node
// is inside the test.

#include <check.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/client/calls/client_mount.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_lock_object.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/client/request/client_places.h"
#include "raft/engine/dt_server.h"
#include "tests/client/client_fixture.h"
#include "tests/run_suite.h"
#include "tests/temporary_directory.h"

enum { WAIT_MS = 20000 };

static char place[64];
static dt_server_t *node;
static dt_client_t *client, *other;

static int s_unlink (const char *path, const struct stat *status, int kind, struct FTW *where)
{
    (void) status;
    (void) kind;
    (void) where;
    return remove (path);
}

static dt_client_t *s_open (void)
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = dt_server_endpoint (node);
    options.timeout_ms = options.connect_timeout_ms = WAIT_MS;
    options.session = true;
    return fixture_open (&options);
}

// Group 1 is the clients' own; m lives in 5.
static void s_set_up (void)
{
    char directory[128], service[160], error[200] = "";
    temporary_directory (place, sizeof place);
    snprintf (directory, sizeof directory, "%s/n", place);
    snprintf (service, sizeof service, "ipc://@%s", directory);
    const dt_server_setting_t settings[] = {
        {"data-dir", directory}, {"service", service}, {"groups", "1,5,6"}, {"disk-reserve", "1MiB"}};
    int rc =
        dt_server_start (&node, &(dt_server_options_t){.settings = settings, .settings_count = 4},
                         error, sizeof error);
    ck_assert_msg (rc == 0, "%s", error);
    ck_assert_int_eq (dt_server_wait_ready (node, WAIT_MS), 0);
    client = s_open ();
    other = s_open ();
    ck_assert_int_eq (dt_client_mount (other, dt_text ("m"), 5, NULL, NULL), DT_SUCCESS);
}

static void s_tear_down (void)
{
    dt_client_close (&client);
    dt_client_close (&other);
    dt_server_stop (&node, WAIT_MS);
    nftw (place, s_unlink, 16, FTW_DEPTH | FTW_PHYS);
}

static int s_put (const char *path, const char *value)
{
    return dt_client_put (client, dt_text (path), dt_text (value), NULL, NULL);
}

// What a group itself holds at a path, whoever lives there.
static bool s_holds (uint32_t group, const char *path, const char *value)
{
    dt_result_t *result;
    dt_node_t found;
    const dt_call_options_t options = {.group = group};
    int code = dt_client_get (other, dt_text (path), &options, &result);
    bool holds = code == DT_SUCCESS && dt_result_node (result, &found) &&
                 found.value.bytes == strlen (value) &&
                 memcmp (found.value.data, value, found.value.bytes) == 0;
    dt_result_free (&result);
    return holds;
}

static dt_client_stats_t s_stats (void)
{
    dt_client_stats_t stats;
    dt_client_stats (client, &stats);
    return stats;
}

START_TEST (keys_are_found_where_they_live_and_the_way_is_remembered)
{
    ck_assert_int_eq (s_put ("m.a", "1"), DT_SUCCESS);
    ck_assert (s_holds (5, "m.a", "1"));
    ck_assert_uint_eq (s_stats ().retries, 1); // sent on
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq (s_put ("m.a", "2"), DT_SUCCESS_OVERWRITE);
        ck_assert_int_eq (dt_client_get (client, dt_text ("m.a"), NULL, NULL), DT_SUCCESS);
    }
    ck_assert_int_eq (s_put ("a", "1"), DT_SUCCESS);
    ck_assert (s_holds (1, "a", "1"));
    ck_assert_uint_eq (s_stats ().retries, 1);
}
END_TEST

START_TEST (each_group_has_a_session_of_its_own)
{
    ck_assert_uint_eq (s_stats ().sessions_opened, 1);
    ck_assert_int_eq (s_put ("m.a", "1"), DT_SUCCESS);
    ck_assert_int_eq (s_put ("a", "1"), DT_SUCCESS);
    ck_assert_uint_eq (s_stats ().sessions_opened, 2);
    const dt_call_options_t owned = {.flags = DT_OWNED};
    ck_assert_int_eq (dt_client_put_temp (client, dt_text ("m.t"), dt_text ("1"), 0, &owned, NULL),
                      DT_SUCCESS);
    ck_assert (s_holds (5, "m.t", "1"));
    dt_client_close (&client);
    for (int i = 0; s_holds (5, "m.t", "1"); i++) { // it goes with its session
        ck_assert_int_lt (i, 10000);
    }
}
END_TEST

START_TEST (put_temp_with_keep_ttl_gives_its_ttl_only_to_a_new_key)
{
    const dt_call_options_t keeping = {.flags = DT_KEEP_TTL | DT_PREVIOUS};
    const dt_bytes_t path = dt_text ("m.t");
    dt_result_t *result;
    dt_node_t key;
    ck_assert_int_eq (dt_client_put_temp (client, path, dt_text ("1"), 100000, &keeping, NULL),
                      DT_SUCCESS);
    ck_assert_int_eq (dt_client_put_temp (client, path, dt_text ("2"), 900000, &keeping, &result),
                      DT_SUCCESS_OVERWRITE);
    ck_assert (dt_result_node (result, &key));
    ck_assert_mem_eq (key.value.data, "1", 1);
    dt_result_free (&result);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_put_temp (txn, path, dt_text ("2"), 900000, DT_KEEP_TTL);
    ck_assert_int_eq (dt_client_transaction (client, txn, NULL, NULL), DT_SUCCESS);
    dt_txn_destroy (&txn);
    ck_assert_int_eq (dt_client_get (client, path, &(dt_call_options_t){.flags = DT_META}, &result),
                      DT_SUCCESS);
    ck_assert (dt_result_node (result, &key));
    ck_assert_uint_eq (key.meta.ttl_ms, 100000);
    ck_assert (s_holds (5, "m.t", "2"));
    dt_result_free (&result);
}
END_TEST

START_TEST (a_request_of_several_groups_is_carried_out_in_each)
{
    for (int i = 0; i < 2; i++) { // the second time the client knows where m.a lives
        const char *value = i ? "2" : "1";
        const dt_pair_t pairs[] = {{dt_text ("m.a"), dt_text (value)},
                                   {dt_text ("b"), dt_text (value)}};
        ck_assert_int_eq (dt_client_batch_put (client, pairs, 2, NULL, NULL), DT_SUCCESS);
        ck_assert (s_holds (5, "m.a", value) && s_holds (1, "b", value));
        ck_assert (!s_holds (5, "b", value));
        ck_assert_int_eq (dt_client_get (client, dt_text ("m.a"), NULL, NULL), DT_SUCCESS);
    }
}
END_TEST

START_TEST (a_stale_read_of_several_groups_is_refused_and_names_them)
{
    dt_result_t *result;
    const dt_bytes_t paths[] = {dt_text ("m.a"), dt_text ("b")};
    const dt_call_options_t stale = {.read_mode = DT_READ_STALE};
    for (int i = 0; i < 2; i++) { // the second time the client knows where m.a lives
        ck_assert_int_eq (dt_client_batch_get (client, paths, 2, &stale, &result), DT_SPANS_GROUPS);
        ck_assert_int_eq (result->outcome, DT_OUTCOME_NOT_DONE);
        const char expected[] = "m.a lives in group 5, b lives in the client's group";
        ck_assert_uint_eq (result->message.bytes, strlen (expected));
        ck_assert_mem_eq (result->message.data, expected, strlen (expected));
        dt_iterator_t items;
        ck_assert (!dt_result_batch (result, &items));
        dt_result_free (&result);
        ck_assert_int_eq (dt_client_get (client, dt_text ("m.a"), NULL, NULL), DT_NOT_FOUND);
    }
}
END_TEST

START_TEST (a_request_of_many_paths_in_one_group_goes_there)
{
    const dt_pair_t pairs[] = {{dt_text ("m.a"), dt_text ("1")}, {dt_text ("m.b"), dt_text ("2")}};
    ck_assert_int_eq (dt_client_batch_put (client, pairs, 2, NULL, NULL), DT_SUCCESS);
    ck_assert (s_holds (5, "m.b", "2"));
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_value (txn, dt_text ("m.a"), dt_text ("1"));
    dt_txn_put (txn, dt_text ("m.c"), dt_text ("3"), 0);
    dt_txn_move (txn, dt_text ("m.b"), dt_text ("m.d"), 0);
    ck_assert_int_eq (dt_client_transaction (client, txn, NULL, NULL), DT_SUCCESS);
    dt_txn_destroy (&txn);
    ck_assert (s_holds (5, "m.c", "3"));
    ck_assert (s_holds (5, "m.d", "2"));
}
END_TEST

START_TEST (the_name_of_a_mount_point_belongs_to_its_directory)
{
    dt_result_t *result;
    dt_bytes_t path;
    ck_assert_int_eq (s_put ("m.a", "1"), DT_SUCCESS);
    ck_assert_int_eq (dt_client_remove (client, dt_text ("m"), NULL, NULL), DT_HAS_CHILDREN);
    const dt_call_options_t sequential = {.flags = DT_SEQUENTIAL};
    ck_assert_int_eq (dt_client_put (client, dt_text ("m"), dt_text ("1"), &sequential, &result),
                      DT_SUCCESS);
    ck_assert (dt_result_path (result, &path));
    char created[40];
    snprintf (created, sizeof created, "%.*s", (int) path.bytes, (const char *) path.data);
    dt_result_free (&result);
    ck_assert (s_holds (1, created, "1"));
}
END_TEST

// The client remembers group 5, then 1; each says that it is not there any more.
START_TEST (a_client_that_remembers_too_much_is_set_right)
{
    ck_assert_int_eq (s_put ("m.a", "1"), DT_SUCCESS);
    const dt_call_options_t remove = {.flags = DT_RECURSIVE};
    ck_assert_int_eq (dt_client_unmount (other, dt_text ("m"), &remove, NULL), DT_SUCCESS);
    ck_assert_int_eq (s_put ("m.a", "2"), DT_SUCCESS);
    ck_assert (s_holds (1, "m.a", "2"));
    ck_assert_int_eq (dt_client_mount (other, dt_text ("m"), 6, &remove, NULL), DT_SUCCESS);
    ck_assert_int_eq (s_put ("m.a", "3"), DT_SUCCESS);
    ck_assert (s_holds (6, "m.a", "3"));
    ck_assert_int_eq (dt_client_unmount (other, dt_text ("m"), &remove, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_server_group_remove (node, 6, NULL, 0), 0);
    ck_assert_int_eq (s_put ("m.a", "4"), DT_SUCCESS);
    ck_assert (s_holds (1, "m.a", "4"));
}
END_TEST

// The client has read there only: it has no session in the group that is gone.
START_TEST (a_write_does_not_wait_for_a_group_that_is_gone)
{
    const dt_call_options_t remove = {.flags = DT_RECURSIVE};
    ck_assert_int_eq (dt_client_get (client, dt_text ("m.a"), NULL, NULL), DT_NOT_FOUND);
    ck_assert_int_eq (dt_client_unmount (other, dt_text ("m"), &remove, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_server_group_remove (node, 5, NULL, 0), 0);
    ck_assert_int_eq (s_put ("m.a", "1"), DT_SUCCESS);
    ck_assert (s_holds (1, "m.a", "1"));
}
END_TEST

START_TEST (a_mount_left_half_way_is_told_in_time)
{
    dt_result_t *result;
    const dt_call_options_t soon = {.timeout_ms = 2000};
    ck_assert_int_eq (s_put ("m.a", "1"), DT_SUCCESS);
    ck_assert_int_eq (dt_client_remove (client, dt_text ("m.a"), NULL, NULL), DT_SUCCESS);
    // What an unmount does first: group 5 sends back to 1, which still sends to 5.
    const uint8_t leave[] = {0x92, 0xa1, 'm', 0};
    const dt_call_options_t five = {.group = 5};
    ck_assert_int_eq (dt_client_admin (other, (dt_admin_t) DT_OPERATION_MOUNT,
                                       dt_bytes (leave, sizeof leave), &five, NULL),
                      DT_SUCCESS);
    ck_assert_int_eq (dt_client_put (client, dt_text ("m.a"), dt_text ("2"), &soon, &result),
                      DT_MOVED);
    ck_assert_int_eq (result->outcome, DT_OUTCOME_NOT_DONE);
    ck_assert_uint_gt (result->message.bytes, 0);
    dt_result_free (&result);
    ck_assert_int_eq (dt_client_mount (other, dt_text ("m"), 5, NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (s_put ("m.a", "3"), DT_SUCCESS);
}
END_TEST

START_TEST (a_lock_lives_with_its_subtree_and_guards_everywhere)
{
    dt_lock_t *lock;
    dt_guard_t guard;
    const dt_lock_options_t options = {.path = dt_text ("m.lock")};
    ck_assert_int_eq (dt_lock_new (&lock, client, &options), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire (lock, WAIT_MS), DT_SUCCESS);
    ck_assert (dt_lock_guard (lock, &guard));
    const dt_call_options_t guarded = {.guards = &guard, .guard_count = 1};
    ck_assert_int_eq (dt_client_put (client, dt_text ("m.a"), dt_text ("1"), &guarded, NULL),
                      DT_SUCCESS);
    ck_assert_int_eq (dt_client_put (client, dt_text ("a"), dt_text ("1"), &guarded, NULL),
                      DT_SUCCESS);
    dt_lock_t *second;
    ck_assert_int_eq (dt_lock_new (&second, other, &options), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire (second, 0), DT_LOCK_BY_OTHER);
    ck_assert_int_eq (dt_lock_release (lock), DT_SUCCESS);
    ck_assert_int_eq (dt_lock_acquire (second, WAIT_MS), DT_SUCCESS);
    ck_assert_int_eq (dt_client_put (client, dt_text ("a"), dt_text ("2"), &guarded, NULL),
                      DT_FENCED);
    dt_lock_destroy (&lock);
    dt_lock_destroy (&second);
}
END_TEST

// The next event of a kind; others are read over.
static dt_watch_event_t s_await (dt_watch_t *watch, dt_watch_event_kind_t kind)
{
    dt_watch_event_t event;
    do {
        ck_assert_int_eq (dt_watch_next (watch, WAIT_MS, &event), DT_SUCCESS);
    } while (event.kind != kind);
    return event;
}

static void s_await_change (dt_watch_t *watch, const char *path)
{
    dt_watch_event_t event = s_await (watch, DT_WATCH_CHANGES);
    dt_watch_change_t change;
    ck_assert (dt_watch_change_next (&event.changes, &change));
    ck_assert_uint_eq (change.path.bytes, strlen (path));
    ck_assert_mem_eq (change.path.data, path, strlen (path));
}

START_TEST (a_watch_goes_where_its_path_lives)
{
    dt_watch_t *watch;
    const dt_watch_options_t options = {.path = dt_text ("m"), .restart = true};
    ck_assert_int_eq (dt_watch_new (&watch, client, &options), DT_SUCCESS);
    s_await (watch, DT_WATCH_READY);
    ck_assert_int_eq (s_put ("m.a", "1"), DT_SUCCESS);
    s_await_change (watch, "m.a");
    const dt_call_options_t remove = {.flags = DT_RECURSIVE};
    ck_assert_int_eq (dt_client_unmount (other, dt_text ("m"), &remove, NULL), DT_SUCCESS);
    s_await (watch, DT_WATCH_STATE_END); // indexes of another group: it begins anew
    ck_assert_int_eq (s_put ("m.b", "1"), DT_SUCCESS);
    s_await_change (watch, "m.b");
    dt_watch_destroy (&watch);
}
END_TEST

START_TEST (a_watch_that_may_not_begin_anew_is_told_that_it_moved)
{
    dt_watch_t *watch;
    const dt_watch_options_t options = {.path = dt_text ("w.x")};
    ck_assert_int_eq (dt_watch_new (&watch, client, &options), DT_SUCCESS);
    s_await (watch, DT_WATCH_READY);
    ck_assert_int_eq (dt_client_mount (other, dt_text ("w"), 6, NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (s_await (watch, DT_WATCH_GAP).code, DT_MOVED);
    ck_assert_int_eq (dt_watch_restart (watch), DT_SUCCESS);
    s_await (watch, DT_WATCH_STATE_END);
    ck_assert_int_eq (s_put ("w.x", "1"), DT_SUCCESS);
    s_await_change (watch, "w.x");
    dt_watch_destroy (&watch);
}
END_TEST

START_TEST (mount_points_below_each_other_are_followed)
{
    ck_assert_int_eq (dt_client_mount (other, dt_text ("m.n"), 6, NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (s_put ("m.n.a", "1"), DT_SUCCESS);
    ck_assert (s_holds (6, "m.n.a", "1"));
    ck_assert_int_eq (dt_client_unmount (other, dt_text ("m"), NULL, NULL), DT_HAS_CHILDREN);
}
END_TEST

START_TEST (a_request_that_spans_mount_points_below_each_other_finds_its_groups)
{
    ck_assert_int_eq (dt_client_mount (other, dt_text ("m.n"), 6, NULL, NULL), DT_SUCCESS);
    const dt_pair_t pairs[] = {{dt_text ("m.n.a"), dt_text ("1")},
                               {dt_text ("m.b"), dt_text ("1")}};
    const dt_call_options_t patient = {.timeout_ms = 600000}; // far more than the test may take
    for (int i = 0; i < 2; i++) { // the second time the client knows where m.b lives
        ck_assert_int_eq (dt_client_batch_put (client, pairs, 2, &patient, NULL), DT_SUCCESS);
        ck_assert (s_holds (6, "m.n.a", "1") && s_holds (5, "m.b", "1"));
        ck_assert_int_eq (s_put ("m.c", "1"), i ? DT_SUCCESS_OVERWRITE : DT_SUCCESS);
    }
}
END_TEST

// "a b c", as one cursor gives them.
static const char *s_names (const char *path, uint32_t flags, uint32_t parts)
{
    static char names[200];
    const dt_call_options_t options = {.flags = flags};
    dt_list_t *list = dt_list_open (client, dt_text (path), 2, &options);
    dt_list_item_t item;
    size_t bytes = 0;
    while (dt_list_next (list, &item) == DT_SUCCESS) {
        bytes += (size_t) snprintf (names + bytes, sizeof names - bytes, "%s%.*s", bytes ? " " : "",
                                    (int) item.name.bytes, (const char *) item.name.data);
    }
    ck_assert (dt_list_done (list));
    ck_assert_uint_eq (dt_list_parts (list), parts);
    dt_list_close (&list);
    return names;
}

START_TEST (a_listing_fails_at_a_mount_point_that_leads_to_a_key)
{
    const dt_call_options_t there = {.group = 5}, recursive = {.flags = DT_RECURSIVE};
    ck_assert_int_eq (dt_client_remove (other, dt_text ("m"), &there, NULL), DT_SUCCESS);
    ck_assert_int_eq (s_put ("m", "a key"), DT_SUCCESS);
    dt_list_t *list = dt_list_open (client, dt_text (""), 0, &recursive);
    dt_list_item_t item;
    ck_assert_int_eq (dt_list_next (list, &item), DT_SUCCESS);
    ck_assert_int_eq (dt_list_next (list, &item), DT_PARENT_NOT_DIR);
    ck_assert (!dt_list_done (list));
    dt_list_close (&list);
}
END_TEST

START_TEST (a_subtree_is_listed_through_its_mount_points)
{
    const char *const paths[] = {"a", "m.a", "m.b", "m.c.d", "m.n.a", "z"};
    const dt_call_options_t parents = {.flags = DT_PARENTS};
    ck_assert_int_eq (dt_client_mount (other, dt_text ("m.n"), 6, NULL, NULL), DT_SUCCESS);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        ck_assert_int_eq (dt_client_put (client, dt_text (paths[i]), dt_text ("1"), &parents, NULL),
                          DT_SUCCESS);
    }
    const char all[] = "a m m.a m.b m.c m.c.d m.n m.n.a z";
    ck_assert_str_eq (s_names ("", DT_RECURSIVE, 3), all);
    ck_assert_str_eq (s_names ("", DT_RECURSIVE | DT_KEYS_ONLY, 3), all);
    ck_assert_str_eq (s_names ("m", DT_RECURSIVE, 2), "a b c c.d n n.a");
    ck_assert_str_eq (s_names ("m.n", DT_RECURSIVE, 1), "a");
    ck_assert_str_eq (s_names ("", 0, 1), "a m z");
    ck_assert_str_eq (s_names ("", DT_RECURSIVE | DT_MOUNTS_ONLY, 1), "m");
    ck_assert_int_eq (dt_client_mount (other, dt_text ("p"), 6, NULL, NULL), DT_SUCCESS);
    ck_assert_str_eq (s_names ("", DT_RECURSIVE, 3), "a m m.a m.b m.c m.c.d m.n m.n.a p z");
}
END_TEST

// "name=group" for each mount point, nested ones too, and "name!group" for each subtree left out.
static const char *s_walk (const char *path, uint32_t how)
{
    static char text[200];
    size_t bytes = 0;
    text[0] = 0;
    client_walk_t walk = client_walk (client, dt_text (path), (dt_call_options_t){0}, how);
    while (client_walk_next (&walk) || walk.code) {
        bytes += (size_t) snprintf (text + bytes, sizeof text - bytes, "%.*s%c%u ",
                                    (int) walk.name.bytes, walk.name.bytes ? (const char *) walk.name.data : "",
                                    walk.code ? '!' : '=', walk.group);
        if (!walk.code && walk.group != 0) {
            client_walk_enter (&walk, walk.group);
        }
    }
    ck_assert_int_eq (client_walk_end (&walk), DT_SUCCESS);
    return text;
}

START_TEST (a_walk_enters_nested_mount_points_and_goes_on_after_one_that_fails)
{
    const dt_call_options_t in_6 = {.group = 6, .flags = DT_PARENTS};
    ck_assert_int_eq (dt_client_mount (other, dt_text ("m.n"), 6, NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_mount (other, dt_text ("b"), 6, NULL, NULL), DT_SUCCESS);
    ck_assert_str_eq (s_walk ("", 0), "b=6 m=5 m.n=6 ");
    ck_assert_str_eq (s_walk ("m", 0), "n=6 ");
    ck_assert_int_eq (client_mount_make (other, dt_text ("b"), 0, &in_6, NULL), DT_SUCCESS);
    ck_assert_int_eq (client_mount_make (other, dt_text ("m.n.x"), 0, &in_6, NULL), DT_SUCCESS);
    ck_assert_str_eq (s_walk ("", 0), "b=6 m=5 b!6 m.n=6 ");
    ck_assert_str_eq (s_walk ("m", CLIENT_WALK_DEPARTED), "n=6 n.x=0 ");
    ck_assert_str_eq (s_walk ("none", 0), "");
    ck_assert_str_eq (s_walk ("none", CLIENT_WALK_DIRECTORY), "!0 ");
}
END_TEST

START_TEST (a_listing_keeps_the_result_of_the_request_that_has_failed)
{
    const dt_call_options_t names = {.flags = DT_RECURSIVE | DT_KEYS_ONLY};
    const dt_call_options_t making = {.flags = DT_PARENTS}, whole = {.flags = DT_RECURSIVE};
    dt_list_item_t item;
    dt_list_t *list = dt_list_open (client, dt_text ("d"), 1, &names);
    ck_assert_int_eq (dt_list_next (list, &item), DT_NOT_FOUND); // The list of mount points fails.
    ck_assert_ptr_nonnull (dt_list_result (list));
    ck_assert_int_eq (dt_client_mkdir (other, dt_text ("d.a.b"), &making, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_list_next (list, &item), DT_SUCCESS);
    ck_assert_int_eq (dt_list_result (list)->code, DT_SUCCESS);
    ck_assert_int_eq (dt_client_remove (other, dt_text ("d"), &whole, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_list_next (list, &item), DT_SUCCESS); // It shows the first page's moment.
    dt_list_close (&list);

    ck_assert_int_eq (dt_client_mkdir (other, dt_text ("d.a.b"), &making, NULL), DT_SUCCESS);
    list = dt_list_open (client, dt_text ("d"), 1, &names);
    ck_assert_int_eq (dt_list_next (list, &item), DT_SUCCESS);
    dt_result_t *removed;
    ck_assert_int_eq (dt_client_remove (other, dt_text ("d"), &whole, &removed), DT_SUCCESS);
    ck_assert_int_eq (dt_client_forget (other, removed->index, NULL, NULL), DT_SUCCESS);
    dt_result_free (&removed);
    ck_assert_int_eq (dt_list_next (list, &item), DT_COMPACTED); // The second page fails.
    ck_assert_int_eq (dt_list_result (list)->code, DT_COMPACTED);
    dt_list_close (&list);
}
END_TEST

// Write the keys of the subtree p to a group.
static void s_fill (uint32_t group)
{
    const char *const paths[] = {"p.a", "p.b.x", "p.b.y", "p.c"};
    const dt_call_options_t options = {.flags = DT_PARENTS, .group = group};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        ck_assert_int_eq (dt_client_put (other, dt_text (paths[i]), dt_text ("1"), &options, NULL),
                          DT_SUCCESS);
    }
}

// Leave p as a move out of the first group, or back into it, would.
static void s_switch (bool out)
{
    const dt_call_options_t replace = {.flags = DT_RECURSIVE};
    ck_assert_int_eq (out ? dt_client_mount (other, dt_text ("p"), 6, &replace, NULL)
                          : dt_client_unmount (other, dt_text ("p"), &replace, NULL),
                      DT_SUCCESS);
    s_fill (0);
}

START_TEST (a_listing_is_whole_or_fails_if_a_subtree_changes_groups_between_its_pages)
{
    const char *const names[] = {"m", "p", "p.a", "p.b", "p.b.x", "p.b.y", "p.c", "z"};
    const size_t count = sizeof names / sizeof names[0];
    const dt_call_options_t options = {.flags = DT_RECURSIVE | (_i % 2 ? DT_KEYS_ONLY : 0)};
    s_fill (0);
    ck_assert_int_eq (s_put ("z", "1"), DT_SUCCESS);
    for (size_t round = 0; round < 2 * count; round++) {
        dt_list_t *list = dt_list_open (client, dt_text (""), 1 + (uint32_t) _i / 2, &options);
        dt_list_item_t item;
        size_t i = 0;
        int code;
        for (; (code = dt_list_next (list, &item)) == DT_SUCCESS; i++) {
            ck_assert_uint_lt (i, count);
            ck_assert_uint_eq (item.name.bytes, strlen (names[i]));
            ck_assert_mem_eq (item.name.data, names[i], item.name.bytes);
            if (i == round / 2) {
                s_switch (round % 2 == 0);
            }
        }
        ck_assert_uint_gt (i, round / 2);
        ck_assert_int_eq (code, i == count ? DT_NOT_FOUND : DT_COMPACTED);
        ck_assert (dt_list_done (list) == (i == count));
        dt_list_close (&list);
    }
}
END_TEST

// The values of a batch get, with a blank between them and "-" for what is not there.
static const char *s_values (const dt_result_t *result)
{
    static char values[200];
    dt_iterator_t items;
    size_t bytes = 0;
    ck_assert (dt_result_batch (result, &items));
    values[0] = 0;
    for (dt_batch_item_t item; dt_batch_item_next (&items, &item);) {
        dt_bytes_t value = item.has_node ? item.node.value : dt_text ("-");
        bytes += (size_t) snprintf (values + bytes, sizeof values - bytes, "%s%.*s",
                                    bytes ? " " : "", (int) value.bytes, (const char *) value.data);
    }
    ck_assert (!items.malformed);
    return values;
}

static const char *s_gather (const char *const *texts, size_t count, uint32_t parts_expected)
{
    dt_bytes_t paths[8];
    dt_result_t *result;
    uint32_t parts;
    for (size_t i = 0; i < count; i++) {
        paths[i] = dt_text (texts[i]);
    }
    const dt_call_options_t stale = {.read_mode = DT_READ_STALE}; // or the node would gather them
    ck_assert_int_eq (dt_client_gather (client, paths, count, &stale, &parts, &result), DT_SUCCESS);
    ck_assert_uint_eq (parts, parts_expected);
    ck_assert_int_eq (result->index > 0, parts == 1);
    const char *values = s_values (result);
    dt_result_free (&result);
    return values;
}

START_TEST (nodes_of_several_groups_are_read_together_in_their_order)
{
    const char *const paths[] = {"a", "m.a", "b", "m.none", "m.n.a", "m.b", "a"};
    ck_assert_int_eq (dt_client_mount (other, dt_text ("m.n"), 6, NULL, NULL), DT_SUCCESS);
    ck_assert_str_eq (s_gather (paths, 0, 1), "");
    ck_assert_str_eq (s_gather (paths, 1, 1), "-");
    for (size_t i = 0; i < 6; i++) {
        if (i != 3) {
            ck_assert_int_eq (s_put (paths[i], paths[i]), DT_SUCCESS);
        }
    }
    for (int i = 0; i < 3; i++) { // a client that knows nothing, and one that knows all
        ck_assert_str_eq (s_gather (paths, 7, 3), "a m.a b - m.n.a m.b a");
        ck_assert_str_eq (s_gather (paths + 3, 3, 2), "- m.n.a m.b");
        ck_assert_str_eq (s_gather (paths + 1, 1, 1), "m.a");
        if (i == 0) {
            dt_client_close (&client);
            client = s_open ();
        }
    }
}
END_TEST

START_TEST (a_group_behind_several_mount_points_is_read_at_one_index)
{
    const char *const paths[] = {"m.a", "q.a", "a"};
    ck_assert_int_eq (dt_client_mount (other, dt_text ("q"), 5, NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (s_put ("m.a", "1"), DT_SUCCESS); // the client knows m, not q
    ck_assert_str_eq (s_gather (paths, 2, 1), "1 -");
    ck_assert_str_eq (s_gather (paths, 3, 2), "1 - -");
}
END_TEST

START_TEST (an_index_of_the_clients_group_is_not_waited_for_in_others)
{
    dt_result_t *result;
    const uint64_t beyond_group_5 = UINT64_C (1) << 30;
    ck_assert_int_eq (dt_client_raise_index (client, beyond_group_5, NULL, NULL), DT_SUCCESS);
    ck_assert_int_le (s_put ("a", "1"), DT_SUCCESS_OVERWRITE);
    ck_assert_int_eq (dt_client_get (client, dt_text ("a"), NULL, &result), DT_SUCCESS);
    const dt_call_options_t options = {.min_index = result->index, .read_mode = DT_READ_STALE};
    dt_result_free (&result);
    const dt_bytes_t paths[] = {dt_text ("m.a"), dt_text ("a")};
    for (size_t count = 1; count <= 2; count++) {
        ck_assert_int_eq (dt_client_gather (client, paths, count, &options, NULL, &result),
                          DT_SUCCESS);
        ck_assert_uint_lt (result->index, options.min_index);
        dt_result_free (&result);
        dt_client_close (&client);
        client = s_open (); // one that does not know m
    }
}
END_TEST

START_TEST (a_group_that_is_named_is_read_alone_and_once)
{
    const dt_bytes_t paths[] = {dt_text ("m.a"), dt_text ("a")};
    const dt_call_options_t options = {.group = 5};
    dt_result_t *result;
    uint32_t parts;
    ck_assert_int_eq (s_put ("m.a", "1"), DT_SUCCESS); // the client knows that they live apart
    ck_assert_int_eq (dt_client_gather (client, paths, 2, &options, &parts, &result), DT_SUCCESS);
    ck_assert_uint_eq (parts, 1);
    ck_assert_uint_eq (result->group, 5);
    ck_assert_uint_gt (result->index, 0);
    ck_assert_str_eq (s_values (result), "1 -");
    dt_result_free (&result);
}
END_TEST

static uint64_t s_index_of_write (const char *path)
{
    dt_result_t *result;
    ck_assert_int_le (dt_client_put (other, dt_text (path), dt_text ("1"), NULL, &result),
                      DT_SUCCESS_OVERWRITE);
    const uint64_t index = result->index;
    dt_result_free (&result);
    return index;
}

START_TEST (indexes_keep_rising_when_a_path_changes_its_group_by_force)
{
    const dt_call_options_t in_5 = {.group = 5}, force = {.flags = DT_FORCE};
    const dt_call_options_t replace = {.flags = DT_RECURSIVE};
    const dt_bytes_t path = dt_text ("m");
    ck_assert_int_eq (dt_client_raise_index (other, UINT64_C (1) << 48, &in_5, NULL), DT_SUCCESS);
    uint64_t before = s_index_of_write ("m.a");
    dt_result_t *result;
    ck_assert_int_eq (dt_client_unmount (other, path, _i ? &replace : &force, &result), DT_SUCCESS);
    ck_assert_uint_eq (result->message.bytes, 0);
    dt_result_free (&result);
    dt_client_close (&other);
    other = s_open (); // A forced unmount does not tell the clients of the former group.
    ck_assert_uint_gt (s_index_of_write ("m.a"), before);
    before = s_index_of_write ("m.a");
    if (_i == 0) {
        ck_assert_int_eq (dt_client_remove (other, dt_text ("m.a"), NULL, NULL), DT_SUCCESS);
    }
    ck_assert_int_eq (dt_client_mount (other, path, 6, _i ? &replace : NULL, NULL), DT_SUCCESS);
    ck_assert_uint_gt (s_index_of_write ("m.a"), before);
    ck_assert (s_holds (6, "m.a", "1"));
}
END_TEST

START_TEST (without_a_revival_a_forced_mount_and_unmount_keep_the_history)
{
    const dt_call_options_t in_5 = {.group = 5}, replace = {.flags = DT_RECURSIVE};
    const uint64_t above = s_index_of_write ("k"), below = s_index_of_write ("m.a");
    ck_assert_int_eq (dt_client_mount (other, dt_text ("p"), 5, &replace, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_unmount (other, dt_text ("p"), &replace, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_get_at (other, dt_text ("m.a"), below, &in_5, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_get_at (other, dt_text ("k"), above, NULL, NULL), DT_SUCCESS);
}
END_TEST

START_TEST (a_group_that_is_far_ahead_keeps_its_history_and_tokens_do_not_fall_from_it)
{
    const dt_call_options_t in_5 = {.group = 5}, replace = {.flags = DT_RECURSIVE};
    ck_assert_int_eq (dt_client_raise_index (other, UINT64_C (1) << 52, &in_5, NULL), DT_SUCCESS);
    const uint64_t index = s_index_of_write ("m.a");
    ck_assert_int_eq (dt_client_mount (other, dt_text ("p"), 5, &replace, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_get_at (other, dt_text ("m.a"), index, &in_5, NULL), DT_SUCCESS);
    dt_result_t *result; // No index can be raised above that of group 5.
    ck_assert_int_eq (dt_client_unmount (other, dt_text ("p"), &replace, &result), DT_BAD_CHANGE);
    ck_assert (memmem (result->message.data, result->message.bytes, "raise-index", 11));
    dt_result_free (&result);
}
END_TEST

START_TEST (what_is_remembered_is_the_lowest_mount_point)
{
    client_places_t places = {0};
    client_places_learn (&places, dt_text ("a"), 5);
    client_places_learn (&places, dt_text ("a.b"), 6);
    client_places_learn (&places, dt_text ("a-b"), 7);
    ck_assert_uint_eq (client_places_find (&places, dt_text ("a.b.c")), 6);
    ck_assert_uint_eq (client_places_find (&places, dt_text ("a.b")), 6);
    ck_assert_uint_eq (client_places_find (&places, dt_text ("a.bc")), 5);
    ck_assert_uint_eq (client_places_find (&places, dt_text ("b")), 0);
    ck_assert_uint_eq (client_places_find (&places, dt_text ("")), 0);
    client_places_learn (&places, dt_text ("a"), 8); // what group 5 said does not hold there
    ck_assert_uint_eq (client_places_find (&places, dt_text ("a.b.c")), 8);
    client_places_forget (&places, dt_text ("a"));
    ck_assert_uint_eq (client_places_find (&places, dt_text ("a.b.c")), 0);
    client_places_forget_group (&places, 7);
    ck_assert_uint_eq (places.count, 0);
    client_places_deinit (&places);
}
END_TEST

START_TEST (several_paths_go_to_the_group_in_which_their_ways_part)
{
    static const struct {
        const char *path;
        uint32_t group;
    } mounts[] = {{"a", 2}, {"a.b", 3}, {"a.b.c", 4}, {"a.d", 5}, {"e", 2}, {"f", 6}, {"f.g", 3}};
    static const struct {
        const char *paths[4];
        uint32_t group;
    } cases[] = {{{"a.b.c.x", "a.b.x"}, 3}, {{"a.b.c.x", "a.b.x", "a.d"}, 2},
                 {{"a.bc", "a.b.c"}, 2},    {{"a.b.x", "e.x"}, 2},
                 {{"a.b.x", "f.g.x"}, 3},   {{"a.b.c", "f.g.x"}, 0},
                 {{"a.b", "", "a.b"}, 0},   {{"a.b", "a.d", "a.d"}, 2}};
    client_places_t places = {0};
    for (size_t i = 0; i < sizeof mounts / sizeof *mounts; i++) {
        client_places_learn (&places, dt_text (mounts[i].path), mounts[i].group);
    }
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        client_route_t route = {0};
        for (const char *const *path = cases[i].paths; *path; path++) {
            client_places_route (&places, &route, dt_text (*path));
        }
        ck_assert_msg (route.group == cases[i].group, "case %zu: group %u", i, route.group);
    }
    client_places_deinit (&places);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("client_mount");
    TCase *tcase = tcase_create ("client_mount");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, keys_are_found_where_they_live_and_the_way_is_remembered);
    tcase_add_test (tcase, each_group_has_a_session_of_its_own);
    tcase_add_test (tcase, put_temp_with_keep_ttl_gives_its_ttl_only_to_a_new_key);
    tcase_add_test (tcase, a_request_of_several_groups_is_carried_out_in_each);
    tcase_add_test (tcase, a_stale_read_of_several_groups_is_refused_and_names_them);
    tcase_add_test (tcase, a_request_of_many_paths_in_one_group_goes_there);
    tcase_add_test (tcase, the_name_of_a_mount_point_belongs_to_its_directory);
    tcase_add_test (tcase, a_client_that_remembers_too_much_is_set_right);
    tcase_add_test (tcase, a_write_does_not_wait_for_a_group_that_is_gone);
    tcase_add_test (tcase, a_mount_left_half_way_is_told_in_time);
    tcase_add_test (tcase, a_lock_lives_with_its_subtree_and_guards_everywhere);
    tcase_add_test (tcase, a_watch_goes_where_its_path_lives);
    tcase_add_test (tcase, a_watch_that_may_not_begin_anew_is_told_that_it_moved);
    tcase_add_test (tcase, mount_points_below_each_other_are_followed);
    tcase_add_test (tcase, a_request_that_spans_mount_points_below_each_other_finds_its_groups);
    tcase_add_test (tcase, a_subtree_is_listed_through_its_mount_points);
    tcase_add_test (tcase, a_listing_fails_at_a_mount_point_that_leads_to_a_key);
    tcase_add_test (tcase, a_listing_keeps_the_result_of_the_request_that_has_failed);
    tcase_add_test (tcase, a_walk_enters_nested_mount_points_and_goes_on_after_one_that_fails);
    tcase_add_loop_test (
        tcase, a_listing_is_whole_or_fails_if_a_subtree_changes_groups_between_its_pages, 0, 4);
    tcase_add_test (tcase, nodes_of_several_groups_are_read_together_in_their_order);
    tcase_add_test (tcase, a_group_behind_several_mount_points_is_read_at_one_index);
    tcase_add_test (tcase, a_group_that_is_named_is_read_alone_and_once);
    tcase_add_test (tcase, an_index_of_the_clients_group_is_not_waited_for_in_others);
    tcase_add_loop_test (tcase, indexes_keep_rising_when_a_path_changes_its_group_by_force, 0, 2);
    tcase_add_test (tcase, without_a_revival_a_forced_mount_and_unmount_keep_the_history);
    tcase_add_test (tcase,
                    a_group_that_is_far_ahead_keeps_its_history_and_tokens_do_not_fall_from_it);
    suite_add_tcase (suite, tcase);
    TCase *pure = tcase_create ("places");
    tcase_add_test (pure, what_is_remembered_is_the_lowest_mount_point);
    tcase_add_test (pure, several_paths_go_to_the_group_in_which_their_ways_part);
    suite_add_tcase (suite, pure);
    return run_suite (suite);
}
