// The view of a cluster, over node calls that three pretended nodes answer.

#include <check.h>
#include <stdio.h>

#include "dtkv/cluster/catalog/cluster_wire.h"
#include "dtkv/service/cluster/admin_alarms.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"

enum { NODES = 3, GROUP = 7 };

// The catalog has no reconciler, and lists GROUP on all nodes.
static const struct {
    const char *states[NODES]; // Of GROUP at each node. "": it is not there. NULL: no answer.
    bool has_group;
    uint32_t nodes_silent;
} s_cases[] = {
    {{"has failed", "", ""}, true, 0},   {{"", "was removed", "is left over"}, false, 0},
    {{"", "", NULL}, false, 1},          {{"", NULL, NULL}, true, 2},
    {{"closed", "closed", ""}, true, 0},
};

typedef struct {
    const char *const *states;
    dt_buffer_t reply;
} s_nodes_t;

static void s_write_catalog (dt_buffer_t *reply)
{
    cluster_catalog_t catalog = {.generation = 1, .first_group = GROUP};
    cluster_group_t *group = cluster_catalog_put_group (&catalog, GROUP);
    for (uint32_t id = 1; id <= NODES; id++) {
        cluster_catalog_put_node (&catalog, id)->state = CLUSTER_NODE_ACTIVE;
        ck_assert (cluster_ids_add (&group->voters, id));
    }
    dt_buffer_t encoded = {0};
    cluster_wire_write (&catalog, CLUSTER_WIRE_STORED, &encoded);
    msgpack_write_bin (reply, encoded.data, (uint32_t) encoded.bytes);
    dt_buffer_deinit (&encoded);
    cluster_catalog_deinit (&catalog);
}

static void s_send (void *context, uint32_t node_id, uint32_t operation, dt_bytes_t body,
                    uint32_t group, dt_result_t *result)
{
    (void) body;
    (void) group;
    s_nodes_t *self = context;
    *result = (dt_result_t){.node_id = node_id ? node_id : 1};
    const char *state = self->states[result->node_id - 1];
    dt_buffer_clear (&self->reply);
    if (operation == DT_ADMIN_CLUSTER_GET) {
        s_write_catalog (&self->reply);
    } else if (operation == DT_ADMIN_GROUP_LIST && state) {
        msgpack_write_array (&self->reply, *state ? 1 : 0);
        if (*state) {
            msgpack_write_array (&self->reply, 3);
            msgpack_write_uint (&self->reply, GROUP);
            msgpack_write_text (&self->reply, state);
            msgpack_write_text (&self->reply, "");
        }
    } else {
        result->code = DT_TIMEOUT;
    }
    result->body = dt_bytes (self->reply.data, self->reply.bytes);
}

START_TEST (a_group_is_gone_only_if_most_voters_say_so)
{
    s_nodes_t nodes = {.states = s_cases[_i].states};
    const admin_cluster_source_t source = {.send = s_send, .node_id = 1, .context = &nodes};
    admin_cluster_t view = {0};
    ck_assert_int_eq (admin_cluster_view (&view, &source), DT_SUCCESS);
    ck_assert (view.is_surveyed);
    ck_assert_int_eq (cluster_catalog_group (&view.catalog, GROUP) != NULL, s_cases[_i].has_group);
    ck_assert_uint_eq (view.nodes_silent, s_cases[_i].nodes_silent);
    ck_assert_int_eq (view.is_complete, s_cases[_i].nodes_silent == 0);
    admin_cluster_deinit (&view);
    dt_buffer_deinit (&nodes.reply);
}
END_TEST

static char s_advice[512];

static void s_note (service_caller_t *caller, const char *text)
{
    (void) caller;
    snprintf (s_advice, sizeof s_advice, "%s", text);
}

START_TEST (a_removed_node_is_not_to_be_added_again)
{
    s_nodes_t nodes = {.states = (const char *[]){"follows", "follows", ""}};
    const admin_cluster_source_t source = {.send = s_send, .node_id = 1, .context = &nodes};
    admin_cluster_t view = {0};
    ck_assert_int_eq (admin_cluster_view (&view, &source), DT_SUCCESS);
    service_caller_t caller = {.note = s_note};
    (void) admin_alarms_tell_absent (&caller, &view);
    ck_assert_ptr_nonnull (strstr (s_advice, "dtctl --group 7 member add 3"));
    cluster_catalog_node (&view.catalog, 3)->state = CLUSTER_NODE_REMOVED;
    (void) admin_alarms_tell_absent (&caller, &view);
    ck_assert_ptr_nonnull (strstr (s_advice, "dtctl --group 7 member remove 3"));
    admin_cluster_deinit (&view);
    dt_buffer_deinit (&nodes.reply);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("admin_view");
    tcase_add_loop_test (tcase, a_group_is_gone_only_if_most_voters_say_so, 0,
                         sizeof s_cases / sizeof *s_cases);
    tcase_add_test (tcase, a_removed_node_is_not_to_be_added_again);
    Suite *suite = suite_create ("admin_view");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
