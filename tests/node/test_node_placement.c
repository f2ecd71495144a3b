// Which nodes of a restored cluster get which groups.

#include <check.h>

#include "base/dt_buffer.h"
#include "dtkv/server/restore/node_placement.h"
#include "tests/run_suite.h"

// Members are written as digits: the voters, and after a "+" the observers. Groups are separated by
// blanks, and "?" is one whose members are not known.
static const struct {
    const char *old;
    const char *cluster;
    const char *placed;
} s_cases[] = {
    {"123 345 15+2", "12345", "123 345 15+2"}, // The same ids.
    {"123 234", "5678", "567 678"},            // Other ids, in their order.
    {"123 234", "1249", "129 249"},            // One node has a new id.
    {"23+1", "78+9", "78+9"},                  // Observers are matched last.
    {"123 123", "12345", "123 123"},           // More nodes.
    {"123 345 145", "1234", "123 234 124"},    // Fewer nodes: the emptiest takes over.
    {"123 345+1", "12", "12 12"},              // Fewer nodes than replicas.
    {"123 456+1", "7", "7 7"},                 // One node gets everything.
    {"123", "12+3", "12+3"},                   // An observer of the new cluster never votes,
    {"3 12", "12+3", "1+3 12"},                // even if the group has no other member.
    {"1 1", "123+4", "123+4 123+4"},           // A single node has no placement to keep.
    {"12 ?", "123", "12 123"},
};

static const char *s_read (const char *text, raft_node_list_t *voters, raft_node_list_t *observers)
{
    raft_node_list_t *list = voters;
    for (; *text && *text != ' '; text++) {
        if (*text == '+') {
            list = observers;
        } else if (*text != '?') {
            ck_assert (raft_node_list_add (list, (uint32_t) (*text - '0')));
        }
    }
    return *text ? text + 1 : text;
}

static void s_write (dt_buffer_t *text, const char *prefix, const raft_node_list_t *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        dt_buffer_printf (text, "%s%u", i == 0 ? prefix : "", list->ids[i]);
    }
}

START_TEST (groups_are_placed_by_the_documented_rule)
{
    static raft_config_t cluster;
    cluster = (raft_config_t){0};
    s_read (s_cases[_i].cluster, &cluster.voters, &cluster.observers);
    node_placed_t groups[4] = {0};
    uint32_t count = 0;
    for (const char *text = s_cases[_i].old; *text; count++) {
        groups[count] = (node_placed_t){.group_id = count + 1, .bytes = 100};
        text = s_read (text, &groups[count].voters, &groups[count].observers);
    }
    node_placement_choose (groups, count, &cluster);
    dt_buffer_t placed = {0};
    for (uint32_t i = 0; i < count; i++) {
        s_write (&placed, i == 0 ? "" : " ", &groups[i].voters);
        s_write (&placed, "+", &groups[i].observers);
    }
    dt_buffer_append (&placed, "", 1);
    ck_assert_str_eq ((const char *) placed.data, s_cases[_i].placed);
    dt_buffer_deinit (&placed);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("placement");
    tcase_add_loop_test (tcase, groups_are_placed_by_the_documented_rule, 0,
                         sizeof s_cases / sizeof *s_cases);
    Suite *suite = suite_create ("node_placement");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
