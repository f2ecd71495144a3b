// Which markers follow a directory, if its move ends between any two reads of a pretended client.

#include <check.h>
#include <stdlib.h>

#include "dtkv/service/access/access_team.h"
#include "dtkv/service/cluster/admin_node.h"
#include "tests/run_suite.h"

enum { SOURCE = 1, TARGET = 3, ELSEWHERE = 5, READS_MAX = 7 };

// The directory eu moves. The team bank is mounted below it, and stays where it is.
static const struct {
    const char *name, *rule;
} s_teams[] = {
    {"bank", "all eu.bank\ncreate eu.bank\n"},
    {"mail", "all eu.post\ncreate eu.post\n"},
    {"shop", "all us.shop\ncreate us.shop\n"},
};

static size_t s_listed;
static int s_reads_before_move;

// NOLINTBEGIN(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp)
__typeof__ (dt_list_open) __wrap_dt_list_open;
__typeof__ (dt_list_next) __wrap_dt_list_next;
__typeof__ (dt_client_get) __wrap_dt_client_get;

dt_list_t *__wrap_dt_list_open (dt_client_t *, dt_bytes_t, uint32_t, const dt_call_options_t *)
{
    s_listed = 0;
    return NULL;
}

int __wrap_dt_list_next (dt_list_t *, dt_list_item_t *item)
{
    if (s_listed == sizeof s_teams / sizeof *s_teams) {
        return DT_NOT_FOUND;
    }
    *item = (dt_list_item_t){.name = dt_text (s_teams[s_listed].name),
                             .node.value = dt_text (s_teams[s_listed].rule)};
    s_listed++;
    return DT_SUCCESS;
}

int __wrap_dt_client_get (dt_client_t *, dt_bytes_t path, const dt_call_options_t *,
                          dt_result_t **result_p)
{
    const uint32_t group = s_reads_before_move-- > 0 ? SOURCE : TARGET;
    *result_p = calloc (1, sizeof **result_p);
    ck_assert_ptr_nonnull (*result_p);
    (*result_p)->group = admin_says (path, "eu.bank") ? ELSEWHERE : group;
    return DT_SUCCESS;
}
// NOLINTEND(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp)

static dt_call_options_t s_options (service_caller_t *, uint32_t)
{
    return (dt_call_options_t){0};
}

START_TEST (markers_follow_whenever_the_move_ends)
{
    service_caller_t caller = {.options = s_options};
    dt_buffer_t paths = {0};
    s_reads_before_move = _i;
    access_team_list_markers (&caller, dt_text ("eu"), &paths);
    ck_assert_uint_eq (paths.bytes, sizeof "once.mail");
    ck_assert_str_eq ((const char *) paths.data, "once.mail");
    dt_buffer_deinit (&paths);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("team_markers");
    tcase_add_loop_test (tcase, markers_follow_whenever_the_move_ends, 0, READS_MAX);
    Suite *suite = suite_create ("team_markers");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
