// Pages of quotas and sessions, as groups answer them.

#include <check.h>

#include "dtkv/service/cluster/admin_page.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"

static dt_result_t s_result (const dt_buffer_t *body)
{
    return (dt_result_t){.body = dt_bytes (body->data, body->bytes)};
}

static void s_write_quota (dt_buffer_t *body, const char *path, uint64_t keys, uint64_t keys_max)
{
    msgpack_write_array (body, 7);
    msgpack_write_bin (body, path, (uint32_t) strlen (path));
    msgpack_write_uint (body, keys);
    msgpack_write_uint (body, keys_max);
    msgpack_write_uint (body, 100);
    msgpack_write_nil (body);
    msgpack_write_uint (body, 80);
    msgpack_write_uint (body, 1); // of a later version
}

START_TEST (quotas_come_in_pages)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, 3);
    s_write_quota (&body, "", 1, 100);
    s_write_quota (&body, "a", 90, 100);
    s_write_quota (&body, "b", 100, 100);
    msgpack_write_bin (&body, "b", 1);
    dt_result_t result = s_result (&body);
    admin_page_t page;
    admin_quota_t quota;
    static const char *const states[] = {"ok", "near", "full"};
    admin_page_open (&page, &result);
    for (size_t i = 0; i < 3; i++) {
        ck_assert (admin_page_next_quota (&page, &quota));
        ck_assert_str_eq (admin_quota_state (&quota), states[i]);
        ck_assert (quota.limits.bytes_max == PROTOCOL_QUOTA_NONE);
    }
    ck_assert (!admin_page_next_quota (&page, &quota));
    ck_assert (admin_page_close (&page));
    ck_assert (page.more && page.after_path.bytes == 1);
    // Cut short anywhere it is no page.
    for (size_t bytes = 0; bytes < body.bytes; bytes++) {
        result.body.bytes = bytes;
        admin_page_open (&page, &result);
        while (admin_page_next_quota (&page, &quota)) {
        }
        ck_assert (!admin_page_close (&page));
    }
    dt_buffer_deinit (&body);
}
END_TEST

START_TEST (sessions_come_in_pages)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, 1);
    msgpack_write_array (&body, 4);
    for (uint64_t i = 1; i <= 4; i++) {
        msgpack_write_uint (&body, i);
    }
    msgpack_write_uint (&body, 17);
    dt_result_t result = s_result (&body);
    admin_page_t page;
    admin_session_t session;
    admin_page_open (&page, &result);
    ck_assert (admin_page_next_session (&page, &session));
    ck_assert_uint_eq (session.id, 1);
    ck_assert_uint_eq (session.owned, 4);
    ck_assert (!admin_page_next_session (&page, &session));
    ck_assert (admin_page_close (&page));
    ck_assert (page.more && page.after_number == 17);
    dt_buffer_deinit (&body);
}
END_TEST

START_TEST (the_root_is_a_place_to_go_on_from)
{
    dt_buffer_t first = {0};
    dt_buffer_t next = {0};
    const dt_bytes_t root = {0};
    admin_page_ask_quotas (&first, root, 1, NULL);
    admin_page_ask_quotas (&next, root, 1, &root);
    ck_assert_uint_ne (first.bytes, next.bytes);
    dt_buffer_deinit (&first);
    dt_buffer_deinit (&next);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("admin_page");
    TCase *tcase = tcase_create ("pages");
    tcase_add_test (tcase, quotas_come_in_pages);
    tcase_add_test (tcase, sessions_come_in_pages);
    tcase_add_test (tcase, the_root_is_a_place_to_go_on_from);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
