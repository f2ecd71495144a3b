#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_level.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "dtkv/core/tree/dtkv_access_tree.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_access_text.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/access_model.h"
#include "tests/dtkv/kv_program.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

#define KEY_A "00000000000000aa000000000000000000000000000000000000000000000000"
#define KEY_B "00000000000000bb000000000000000000000000000000000000000000000000"

static kv_fixture_t s_kv;
static dtkv_access_t s_access;

// The next entries are of somebody who proved who he is; DTKV_ACCESS_NOBODY: who did not.
static void s_ask_as (uint64_t who)
{
    s_kv.context.principal = who;
    s_kv.context.proven = who != DTKV_ACCESS_NOBODY;
}

static void s_begin (void)
{
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    s_ask_as (DTKV_ACCESS_LOCAL);
    s_access = (dtkv_access_t){0};
}

static void s_end (void)
{
    dtkv_access_deinit (&s_access);
    kv_fixture_deinit (&s_kv);
}

static void s_put (const char *path, const char *value)
{
    int code = kv_put (&s_kv, path, value, PROTOCOL_FLAG_PARENTS);
    ck_assert_msg (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE, "%s: %d", path, code);
}

static void s_build (void)
{
    dtkv_access_build (&s_access, dtkv_store_tree (s_kv.store), &DTKV_LIMITS_DEFAULT);
}

static bool s_may (uint64_t key, uint32_t rights, const char *path)
{
    return dtkv_access_may (&s_access, dtkv_access_who (&s_access, key), rights,
                            (const uint8_t *) path, strlen (path));
}

// --- lines ---------------------------------------------------------------------------------------

// What is wrong with a principal's or a role's value, with its line; "" if nothing is.
static const char *s_wrong (const char *value, bool of_role)
{
    static char wrong[200];
    dtkv_access_line_t line;
    dtkv_access_text_t text = {
        .left = {(const uint8_t *) value, strlen (value)},
        .of_role = of_role,
    };
    while (dtkv_access_text_next (&text, &DTKV_LIMITS_DEFAULT, &line)) {
    }
    wrong[0] = 0;
    if (text.why) {
        snprintf (wrong, sizeof wrong, "%u %s", text.line, text.why);
    }
    return wrong;
}

START_TEST (what_is_wrong_is_said_with_its_line)
{
    ck_assert_str_eq (s_wrong ("", false), "");
    ck_assert_str_eq (s_wrong ("read a.b\n\nall .\nrole x\noperate\nkey " KEY_A "\n", false), "");
    ck_assert_str_eq (s_wrong ("read a\n\nread a..b", false),
                      "3 a permission must be followed by a path, or by a dot (.) for all paths");
    ck_assert_str_eq (s_wrong ("read", false),
                      "1 a permission must be followed by a path, or by a dot (.) for all paths");
    ck_assert_str_eq (s_wrong ("operate x", true),
                      "1 the operate permission applies to nodes and groups and takes no path");
    ck_assert_str_eq (s_wrong ("key 12", false), "1 a client key must be 64 lower-case hex digits");
    ck_assert_str_eq (s_wrong ("role a.b", false),
                      "1 a role name must not be empty or contain a dot");
    ck_assert_int_eq (s_wrong ("role a", true)[0], '1');
    ck_assert_int_eq (s_wrong ("key " KEY_A, true)[0], '1');
    ck_assert_int_eq (s_wrong (" read a", true)[0], '1');
    ck_assert_int_eq (s_wrong ("write a\nReads a", true)[0], '2');
}
END_TEST

START_TEST (no_key_has_a_number_that_means_somebody_else)
{
    char text[] = "key " KEY_A;
    text[4 + 14] = '0';
    text[4 + 15] = '1';
    ck_assert_int_eq (s_wrong (text, false)[0], '1');
}
END_TEST

// --- the index -----------------------------------------------------------------------------------

START_TEST (rules_are_in_force_when_the_local_administrator_made_them)
{
    s_build ();
    ck_assert (!s_access.in_force);
    s_ask_as (DTKV_ACCESS_NOBODY);
    s_kv.context.principal = 7;
    ck_assert_int_eq (kv_mkdir (&s_kv, "@access", 0), DTKV_SUCCESS);
    s_build ();
    ck_assert (!s_access.in_force);
    s_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (kv_remove (&s_kv, "@access", 0), DTKV_SUCCESS);
    s_build ();
    ck_assert (!s_access.in_force);
    ck_assert_int_eq (kv_mkdir (&s_kv, "@access", 0), DTKV_SUCCESS);
    s_build ();
    ck_assert (s_access.in_force);
}
END_TEST

START_TEST (a_grant_covers_its_subtree_and_nothing_beside_it)
{
    s_put ("@access.who.alice", "key " KEY_A "\nwrite app.db\nread app");
    s_build ();
    ck_assert (s_may (0xaa, PROTOCOL_RIGHT_WRITE, "app.db"));
    ck_assert (s_may (0xaa, PROTOCOL_RIGHT_WRITE, "app.db.host"));
    ck_assert (!s_may (0xaa, PROTOCOL_RIGHT_WRITE, "app.dbx"));
    ck_assert (!s_may (0xaa, PROTOCOL_RIGHT_WRITE, "app"));
    ck_assert (!s_may (0xaa, PROTOCOL_RIGHT_WRITE, ""));
    ck_assert (s_may (0xaa, PROTOCOL_RIGHT_WRITE | PROTOCOL_RIGHT_READ, "app.db"));
    ck_assert (s_may (0xaa, PROTOCOL_RIGHT_LIST, "app.x"));
    ck_assert (!s_may (0xaa, PROTOCOL_RIGHT_WATCH, "app.x"));
}
END_TEST

START_TEST (who_has_no_key_or_lost_his_is_anyone)
{
    s_put ("@access.who.anyone", "read public");
    s_put ("@access.who.alice", "key " KEY_A "\nadmin .");
    s_build ();
    ck_assert (s_may (DTKV_ACCESS_NOBODY, PROTOCOL_RIGHT_READ, "public.x"));
    ck_assert (!s_may (DTKV_ACCESS_NOBODY, PROTOCOL_RIGHT_READ, "x"));
    ck_assert (s_may (0xbb, PROTOCOL_RIGHT_READ, "public.x"));
    ck_assert (s_may (0xaa, PROTOCOL_RIGHT_OPERATE, ""));
    ck_assert (s_may (DTKV_ACCESS_LOCAL, PROTOCOL_RIGHT_ADMIN, "@access"));
    s_put ("@access.who.alice", "key " KEY_B "\nadmin app");
    s_build ();
    ck_assert (!s_may (0xaa, PROTOCOL_RIGHT_READ, "app"));
    ck_assert (s_may (0xbb, PROTOCOL_RIGHT_ADMIN, "app"));
    ck_assert (!s_may (0xbb, PROTOCOL_RIGHT_OPERATE, ""));
}
END_TEST

// --- against the naive twin ----------------------------------------------------------------------

static const char *const s_names[] = {"anyone", "ann", "bob", "cy", "x-1"};
static const char *const s_paths[] = {".", "a", "a.b", "a.bc", "a.b.c", "b", "b.a"};
static const char *const s_verbs[] = {"list", "read",  "watch",   "write",
                                      "lock", "admin", "operate", "all"};

static const struct {
    const char *verb;
    uint32_t right;
} s_rights[] = {
    {"list", PROTOCOL_RIGHT_LIST},       {"read", PROTOCOL_RIGHT_READ},
    {"watch", PROTOCOL_RIGHT_WATCH},     {"write", PROTOCOL_RIGHT_WRITE},
    {"lock", PROTOCOL_RIGHT_LOCK},       {"admin", PROTOCOL_RIGHT_ADMIN},
    {"operate", PROTOCOL_RIGHT_OPERATE},
};

#define COUNT(array)        (sizeof (array) / sizeof (array)[0])
#define PICK(random, array) ((array)[dt_random_below (random, COUNT (array))])

static void s_random_text (dt_random_t *random, bool of_role, char *text, size_t room)
{
    size_t bytes = 0;
    text[0] = 0;
    for (uint64_t lines = dt_random_below (random, 5); lines > 0; lines--) {
        char line[100];
        uint64_t kind = of_role ? 9 : dt_random_below (random, 10);
        const char *verb = PICK (random, s_verbs);
        if (kind < 2) {
            snprintf (line, sizeof line, "role %s", PICK (random, s_names));
        } else if (kind < 4) {
            snprintf (line, sizeof line, "key 00000000000000%02x%048d",
                      2 + (unsigned) dt_random_below (random, 6), 0);
        } else if (strcmp (verb, "operate") == 0) {
            snprintf (line, sizeof line, "operate");
        } else {
            snprintf (line, sizeof line, "%s %s", verb, PICK (random, s_paths));
        }
        bytes += (size_t) snprintf (text + bytes, room - bytes, "%s\n", line);
    }
}

// Is one of its keys somebody else's already?
static bool s_clashes (const access_model_t *model, const char *name, const char *text)
{
    for (const char *at = text; (at = strstr (at, "key ")); at += 4) {
        char key[65];
        snprintf (key, sizeof key, "%s", at + 4);
        const char *owner = access_model_owner (model, key);
        if (owner && strcmp (owner, name) != 0) {
            return true;
        }
    }
    return false;
}

static void s_compare (const access_model_t *model)
{
    for (unsigned number = 0; number < 10; number++) {
        char key[65];
        snprintf (key, sizeof key, "00000000000000%02x%048d", number, 0);
        const char *owner = number == 0   ? DTKV_ACCESS_ANYONE
                            : number == 1 ? NULL
                                          : access_model_owner (model, key);
        owner = owner || number == 1 ? owner : DTKV_ACCESS_ANYONE;
        for (size_t i = 0; i < COUNT (s_paths); i++) {
            const char *path = i ? s_paths[i] : "";
            for (size_t j = 0; j < COUNT (s_rights); j++) {
                bool operate = s_rights[j].right == PROTOCOL_RIGHT_OPERATE;
                bool expected = number == 1 ||
                                (owner && access_model_may (model, owner, s_rights[j].verb, path));
                if (operate && *path) {
                    continue; // it has no path
                }
                ck_assert_msg (s_may (number, s_rights[j].right, path) == expected,
                               "key %u %s '%s': %d expected", number, s_rights[j].verb, path,
                               expected);
            }
        }
    }
}

START_TEST (random_rules_say_what_the_naive_twin_says)
{
    const char *given = getenv ("DT_SEED");
    uint64_t seed = given ? strtoull (given, NULL, 0) : (uint64_t) _i + 1;
    printf ("seed %llu\n", (unsigned long long) seed);
    fflush (stdout);
    dt_random_t random;
    dt_random_init (&random, seed);
    access_model_t *model = calloc (1, sizeof *model);
    ck_assert_int_eq (kv_mkdir (&s_kv, "@access", 0), DTKV_SUCCESS);
    for (int step = 0; step < 200; step++) {
        char text[ACCESS_MODEL_TEXT];
        char path[64];
        bool of_role = dt_random_below (&random, 2) == 0;
        const char *name = PICK (&random, s_names);
        snprintf (path, sizeof path, "@access.%s.%s", of_role ? "roles" : "who", name);
        s_random_text (&random, of_role, text, sizeof text);
        bool removed = dt_random_below (&random, 4) == 0;
        if (removed) {
            kv_remove (&s_kv, path, 0);
        } else if (!of_role && s_clashes (model, name, text)) {
            ck_assert_int_eq (kv_put (&s_kv, path, text, PROTOCOL_FLAG_PARENTS),
                              DTKV_CLIENT_REQ_ERROR);
            continue;
        } else {
            s_put (path, text);
        }
        access_model_set (of_role ? model->roles : model->who, name, removed ? NULL : text);
        s_build ();
        s_compare (model);
    }
    free (model);
}
END_TEST

// --- against an index that is built afresh -------------------------------------------------------

static void s_assert_same (const dtkv_access_t *one, const dtkv_access_t *other)
{
    const dtkv_access_map_t *const maps[][2] = {{one->rules, other->rules},
                                                {one->keys, other->keys},
                                                {one->numbers, other->numbers},
                                                {one->holders, other->holders}};
    for (size_t i = 0; i < COUNT (maps); i++) {
        dtkv_access_map_check (maps[i][0]);
        ck_assert_uint_eq (dtkv_access_map_digest (maps[i][0], DTKV_NUMBERS_ALL),
                           dtkv_access_map_digest (maps[i][1], DTKV_NUMBERS_ALL));
    }
    ck_assert (one->in_force == other->in_force && one->has_anyone == other->has_anyone);
    ck_assert (one->count == other->count && one->memory_bytes == other->memory_bytes);
    ck_assert (one->bytes == other->bytes && one->limits_bytes == other->limits_bytes);
    ck_assert_uint_eq (one->limits_rates, other->limits_rates);
    for (uint64_t key = 0; key < 8; key++) {
        const dtkv_principal_t *a = dtkv_access_who (one, key);
        const dtkv_principal_t *b = dtkv_access_who (other, key);
        ck_assert (a->number == b->number && a->roles_count == b->roles_count);
        ck_assert (a->limits && b->limits ? memcmp (a->limits, b->limits, sizeof *a->limits) == 0
                                          : a->limits == b->limits);
    }
}

// A bit for each key and path on which it has a right.
static uint64_t s_allowed (const dtkv_access_t *access, uint32_t right)
{
    uint64_t allowed = 0;
    for (uint64_t key = 0; key < 8; key++) {
        for (size_t i = 0; i < COUNT (s_paths); i++) {
            allowed = allowed << 1 | dtkv_access_may (access, dtkv_access_who (access, key), right,
                                                      (const uint8_t *) s_paths[i],
                                                      i ? strlen (s_paths[i]) : 0);
        }
    }
    return allowed;
}

// The result does not matter: refused and undone changes must leave the index right too.
static void s_change_at_random (dt_random_t *random)
{
    char text[ACCESS_MODEL_TEXT];
    char path[64];
    char body[2 * ACCESS_MODEL_TEXT];
    const dtkv_rule_kind_t kind = (dtkv_rule_kind_t) dt_random_below (random, DTKV_RULE_KINDS);
    snprintf (path, sizeof path, "%s.%s", dtkv_access_directory (kind), PICK (random, s_names));
    s_random_text (random, kind == DTKV_RULE_ROLE, text, sizeof text);
    if (kind == DTKV_RULE_LIMITS) {
        snprintf (text, sizeof text, "writes %u", 1 + (unsigned) dt_random_below (random, 3));
    }
    const uint64_t choice = dt_random_below (random, 100);
    if (choice < 55) {
        kv_put (&s_kv, path, text, PROTOCOL_FLAG_PARENTS);
    } else if (choice < 75) {
        kv_remove (&s_kv, path, 0);
    } else if (choice < 90) { // Its last step fails.
        snprintf (body, sizeof body, "[[] [[%d ['%s']] [%d ['%s' '']] [%d ['no.parent' '']]] []]",
                  PROTOCOL_REMOVE, path, PROTOCOL_PUT, path, PROTOCOL_PUT);
        const uint64_t changes = dtkv_store_tree (s_kv.store)->access_changes;
        const bool exists = kv_get (&s_kv, path, 0) == DTKV_SUCCESS;
        ck_assert_int_ne (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, body), DTKV_SUCCESS);
        ck_assert (!exists || dtkv_store_tree (s_kv.store)->access_changes > changes);
    } else if (choice < 98) {
        kv_remove (&s_kv, dtkv_access_directory (kind), PROTOCOL_FLAG_RECURSIVE);
    } else {
        kv_remove (&s_kv, DTKV_ACCESS_PATH, PROTOCOL_FLAG_RECURSIVE);
    }
}

START_TEST (the_index_follows_random_changes_and_its_copies_do_not)
{
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i + 1);
    dtkv_store_tell_level (s_kv.store, DT_LEVEL);
    const dtkv_access_t *own = dtkv_store_own_access (s_kv.store);
    s_build ();
    for (int step = 0; step < 300; step++) {
        dtkv_access_t before;
        dtkv_access_copy (&before, own);
        s_change_at_random (&random);
        s_assert_same (&before, &s_access);
        s_build ();
        s_assert_same (own, &s_access);
        const bool has_lost = dtkv_access_has_lost (&before, &s_access);
        for (size_t i = 0; i < COUNT (s_rights); i++) {
            const uint64_t allowed = s_allowed (own, s_rights[i].right);
            ck_assert_uint_eq (allowed, s_allowed (&s_access, s_rights[i].right));
            ck_assert (has_lost || (s_allowed (&before, s_rights[i].right) & ~allowed) == 0);
        }
        dtkv_access_deinit (&before);
    }
}
END_TEST

static void s_count_grant (void *count, const dtkv_grant_t *grant)
{
    (void) grant;
    ++*(unsigned *) count;
}

START_TEST (many_grants_of_a_role_are_searched_by_path)
{
    dt_buffer_t text = {0};
    for (int i = 0; i < 1000; i++) {
        dt_buffer_printf (&text, "read t.c%d\nwrite t.c%d\n", i, i);
    }
    dt_buffer_append (&text, "list .", sizeof "list .");
    s_put ("@access.who.alice", "key " KEY_A "\nrole many\nlock x");
    s_put ("@access.roles.many", (const char *) text.data);
    dt_buffer_deinit (&text);
    s_build ();
    ck_assert (s_may (0xaa, PROTOCOL_RIGHT_READ | PROTOCOL_RIGHT_WRITE, "t.c999"));
    ck_assert (s_may (0xaa, PROTOCOL_RIGHT_WRITE, "t.c5.a.b"));
    ck_assert (!s_may (0xaa, PROTOCOL_RIGHT_WRITE, "t.c5x"));
    ck_assert (!s_may (0xaa, PROTOCOL_RIGHT_READ, "t"));
    ck_assert (s_may (0xaa, PROTOCOL_RIGHT_LIST, ""));
    unsigned count = 0;
    dtkv_access_each_grant (&s_access, dtkv_access_who (&s_access, 0xaa), s_count_grant, &count);
    ck_assert_uint_eq (count, 1002);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_access");
    TCase *tcase = tcase_create ("access");
    tcase_add_checked_fixture (tcase, s_begin, s_end);
    tcase_add_test (tcase, what_is_wrong_is_said_with_its_line);
    tcase_add_test (tcase, no_key_has_a_number_that_means_somebody_else);
    tcase_add_test (tcase, rules_are_in_force_when_the_local_administrator_made_them);
    tcase_add_test (tcase, a_grant_covers_its_subtree_and_nothing_beside_it);
    tcase_add_test (tcase, who_has_no_key_or_lost_his_is_anyone);
    tcase_add_loop_test (tcase, random_rules_say_what_the_naive_twin_says, 0, 10);
    tcase_add_loop_test (tcase, the_index_follows_random_changes_and_its_copies_do_not, 0, 3);
    tcase_add_test (tcase, many_grants_of_a_role_are_searched_by_path);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
