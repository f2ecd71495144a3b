#include "tests/dtkv/permit_fixture.h"

#include <check.h>
#include <stdio.h>

#include "dtkv/core/ops/dtkv_operation.h"

kv_fixture_t permit_kv;

void permit_ask_as (uint64_t who)
{
    permit_kv.context.principal = who;
    permit_kv.context.proven = who != DTKV_ACCESS_NOBODY;
    permit_kv.context.session_id = 0;
    permit_kv.context.session_seq = 0;
}

void permit_rules (const char *path, const char *value)
{
    dt_entry_t before = permit_kv.context;
    permit_ask_as (DTKV_ACCESS_LOCAL);
    int code = value ? kv_put (&permit_kv, path, value, PROTOCOL_FLAG_PARENTS)
                     : kv_remove (&permit_kv, path, 0);
    ck_assert_msg (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE, "%s", path);
    before.index = permit_kv.context.index;
    permit_kv.context = before;
}

void permit_begin (void)
{
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    limits.sessions_max = 30;
    kv_fixture_init (&permit_kv, &limits);
    permit_kv.context.cluster_time_ms = 1000;
    ck_assert_int_eq (kv_put (&permit_kv, "app.a", "1", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&permit_kv, "app.b.c", "2", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&permit_kv, "secret.x", "3", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    permit_rules ("@access.who.alice", KEY ("aa") "\nall app");
    permit_rules ("@access.who.bob", KEY ("bb") "\nwrite app.b\nlock app.l\nlist app");
}

void permit_end (void)
{
    dtkv_store_check (permit_kv.store);
    kv_fixture_deinit (&permit_kv);
}

const char *permit_why (void)
{
    const char *why = dtkv_store_why (permit_kv.store);
    return why ? why : "";
}

int permit_do (uint16_t operation, const char *body)
{
    return dtkv_operation_writes (operation, NULL, 0) ? kv_apply_text (&permit_kv, operation, body)
                                                      : kv_read_text (&permit_kv, operation, body);
}

bool permit_is_denied (const char *lines, uint16_t operation, const char *body)
{
    char rule[256];
    snprintf (rule, sizeof rule, KEY ("aa") "\n%s", lines);
    permit_rules ("@access.who.alice", rule);
    permit_ask_as (ALICE);
    const uint64_t before = dtkv_store_content_digest (permit_kv.store);
    const bool is_denied = permit_do (operation, body) == DTKV_DENIED;
    ck_assert (!is_denied || dtkv_store_content_digest (permit_kv.store) == before);
    return is_denied;
}
