// Who belongs to a group, as the client library writes and reads it.

#include <check.h>
#include <string.h>

#include "dtkv/client/wire/client_plan.h"
#include "raft/group/raft_change.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_hello.h"

static dt_buffer_t s_bytes; // of the test

static msgpack_slice_t s_body (void)
{
    return (msgpack_slice_t){s_bytes.data, s_bytes.bytes};
}

static const dt_group_plan_t s_plan = {
    .voters = {2, {1, 2}},
    .observers = {1, {9}},
    .members_count = 1,
    .members = {{.id = 9, .peer = "tcp://10.0.0.9:9331", .service = "tcp://10.0.0.9:9332"}},
    .flags = DT_GROUP_FORCE,
};

START_TEST (plan_is_read_by_nodes_as_they_write_it_themselves)
{
    static raft_plan_t read;
    dt_buffer_t again = {0};
    for (int variant = 0; variant < 4; variant++) {
        dt_group_plan_t plan = s_plan;
        plan.index = variant & 1 ? 900 : 0;
        plan.settings_count = variant >> 1;
        plan.settings[0] = (dt_group_setting_t){"sleep-after", 5000, true};
        dt_buffer_clear (&s_bytes);
        client_plan_write (&s_bytes, &plan);
        ck_assert_ptr_null (raft_change_read (s_body (), &read));
        ck_assert_uint_eq (read.index, plan.index);
        ck_assert_uint_eq (read.flags, PROTOCOL_CHANGE_FORCE);
        ck_assert_str_eq (raft_config_node (&read.config, 9)->service, "tcp://10.0.0.9:9332");
        const char *why;
        if (read.settings.bytes > 0) {
            ck_assert_int_eq (protocol_settings_read (read.settings, &read.config.settings, &why),
                              0);
        }
        ck_assert_uint_eq (read.config.settings.given, plan.settings_count);
        dt_buffer_clear (&again);
        raft_change_write (&again, &read.config, read.flags, read.index);
        ck_assert_uint_eq (again.bytes, s_bytes.bytes);
        ck_assert_mem_eq (again.data, s_bytes.data, again.bytes);
    }
    dt_buffer_deinit (&again);
    dt_buffer_deinit (&s_bytes);
}
END_TEST

static void s_write_list (const char *name, uint32_t count)
{
    static const uint32_t ids[DT_GROUP_NODES_MAX + 1] = {1, 2};
    msgpack_write_text (&s_bytes, name);
    protocol_ids_write (&s_bytes, ids, count);
}

START_TEST (group_is_read_and_unknown_names_are_skipped)
{
    static dt_group_t group;
    protocol_status_open (&s_bytes, 6);
    protocol_status_add_uint (&s_bytes, "leader", 2);
    protocol_status_add_bool (&s_bytes, "joint", true);
    s_write_list ("later", 1);
    s_write_list ("next_voters", 2);
    msgpack_write_text (&s_bytes, "members");
    msgpack_write_array (&s_bytes, 2);
    protocol_status_open (&s_bytes, 2);
    protocol_status_add_uint (&s_bytes, "id", 1);
    protocol_status_add_text (&s_bytes, "service", "tcp://a:1");
    protocol_status_open (&s_bytes, 4);
    protocol_status_add_uint (&s_bytes, "id", 2);
    protocol_status_add_uint (&s_bytes, "match", 69);
    protocol_status_add_text (&s_bytes, "later", "x");
    protocol_status_add_text (&s_bytes, "state", "pipeline");
    group_settings_t settings = group_settings_one (GROUP_SETTING_READ_ONLY, 1);
    msgpack_write_text (&s_bytes, "settings");
    protocol_settings_write_list (&s_bytes, &settings);
    ck_assert (client_plan_read (s_body (), &group));
    ck_assert_uint_eq (group.leader, 2);
    ck_assert (group.joint && !group.auto_commit);
    ck_assert_uint_eq (group.next_voters.count, 2);
    ck_assert_uint_eq (group.next_voters.ids[1], 2);
    ck_assert_uint_eq (group.members_count, 2);
    ck_assert_str_eq (group.members[0].service, "tcp://a:1");
    ck_assert (!group.members[0].followed && group.members[1].followed);
    ck_assert_uint_eq (group.members[1].match, 69);
    ck_assert_uint_eq (group.settings_count, GROUP_SETTINGS);
    ck_assert (group.settings[GROUP_SETTING_READ_ONLY].given);
    ck_assert_str_eq (group.settings[GROUP_SETTING_READ_ONLY].name, "read-only");
    for (; s_bytes.bytes > 0; s_bytes.bytes--) {
        ck_assert (!client_plan_read ((msgpack_slice_t){s_bytes.data, s_bytes.bytes - 1}, &group));
    }
    dt_buffer_deinit (&s_bytes);
}
END_TEST

START_TEST (settings_that_a_node_does_not_have_are_left_out)
{
    static dt_group_t group;
    static const char *const names[] = {"read-lease", "later", "read-only"};
    protocol_status_open (&s_bytes, 1);
    msgpack_write_text (&s_bytes, "settings");
    msgpack_write_array (&s_bytes, 3);
    for (size_t i = 0; i < 3; i++) {
        msgpack_write_array (&s_bytes, 3);
        msgpack_write_text (&s_bytes, names[i]);
        msgpack_write_uint (&s_bytes, 1);
        msgpack_write_bool (&s_bytes, i == 2);
    }
    ck_assert (client_plan_read (s_body (), &group));
    ck_assert_uint_eq (group.settings_count, 2);
    ck_assert_str_eq (group.settings[0].name, "read-lease");
    ck_assert (!group.settings[0].given);
    ck_assert_str_eq (group.settings[1].name, "read-only");
    ck_assert (group.settings[1].given && group.settings[1].value == 1);
    dt_buffer_deinit (&s_bytes);
}
END_TEST

START_TEST (list_of_33_is_refused)
{
    static dt_group_t group;
    for (uint32_t count = DT_GROUP_NODES_MAX; count <= DT_GROUP_NODES_MAX + 1; count++) {
        dt_buffer_clear (&s_bytes);
        protocol_status_open (&s_bytes, 1);
        s_write_list ("voters", count);
        ck_assert (client_plan_read (s_body (), &group) == (count == DT_GROUP_NODES_MAX));
    }
    dt_buffer_deinit (&s_bytes);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("client_plan");
    TCase *tcase = tcase_create ("bodies");
    tcase_add_test (tcase, plan_is_read_by_nodes_as_they_write_it_themselves);
    tcase_add_test (tcase, group_is_read_and_unknown_names_are_skipped);
    tcase_add_test (tcase, settings_that_a_node_does_not_have_are_left_out);
    tcase_add_test (tcase, list_of_33_is_refused);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
