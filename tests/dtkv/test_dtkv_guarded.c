// Random programs of several principals, while rules change, against the plain model and a replica.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_level.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "raft/session/dtkv_access.h"
#include "tests/dtkv/kv_program.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum {
    STEPS = 1500,
    SHARED_IDS = 6, // More than the group may hold in the test of shared sessions.
    SHARED_MAX = 4, // Its `sessions_max`.
    LOCAL = 3,      // The local administrator, after the three of s_names.
};

static const char *const s_names[] = {"anyone", "ann", "bob"}; // by number of the key: 0, 2, 3
static const char *const s_paths[] = {".", "a", "a.b", "b", "ab", "l", "zz", "a.l"};
static const char *const s_verbs[] = {"list", "read", "watch", "write", "lock", "all", "admin"};

typedef struct {
    dtkv_store_t *store;
    dtkv_store_t *replica; // the same entries, and now and then a snapshot of the store
    kv_model_t *model;
    access_model_t rules;
    kv_model_guard_t guard;
    kv_program_t program;
    uint64_t numbers[3]; // of the principals
    uint32_t level;
    unsigned denied;
    unsigned kept_open; // How often closing a session was denied.
} s_world_t;

#define PICK(random, array) ((array)[dt_random_below (random, sizeof (array) / sizeof *(array))])

// Returns the code.
static int s_apply (s_world_t *self, dt_entry_t *entry, uint64_t key, uint64_t number)
{
    dt_buffer_t body[3] = {0};
    dtkv_outcome_t outcome[2];
    uint64_t index;
    entry->principal = key;
    entry->proven = key != DTKV_ACCESS_NOBODY;
    int code = dtkv_store_apply (self->store, entry, &body[0], &outcome[0]);
    dtkv_store_apply (self->replica, entry, &body[1], &outcome[1]);
    entry->principal = number;
    int expected = kv_model_apply (self->model, entry, &body[2], &index);
    ck_assert_msg (code == expected, "operation %u at %llu: %d, the model says %d",
                   entry->operation, (unsigned long long) entry->index, code, expected);
    ck_assert_uint_eq (outcome[0].index, index);
    for (int i = 1; i < 3; i++) {
        ck_assert_uint_eq (body[0].bytes, body[i].bytes);
        ck_assert_mem_eq (body[0].data, body[i].data, body[0].bytes);
    }
    ck_assert_uint_eq (dtkv_store_digest (self->store), dtkv_store_digest (self->replica));
    self->denied += code == DTKV_DENIED;
    for (int i = 0; i < 3; i++) {
        dt_buffer_deinit (&body[i]);
    }
    return code;
}

static void s_put_rule (s_world_t *self, const char *name, const char *text)
{
    char path[40];
    dt_buffer_t body = {0};
    snprintf (path, sizeof path, "@access.who.%s", name);
    msgpack_write_array (&body, 3);
    msgpack_write_bin (&body, path, (uint32_t) strlen (path));
    msgpack_write_bin (&body, text, (uint32_t) strlen (text));
    msgpack_write_uint (&body, PROTOCOL_FLAG_PARENTS);
    dt_entry_t entry = {
        .index = ++self->program.index,
        .term = 1,
        .cluster_time_ms = self->program.time_ms,
        .type = DT_ENTRY_COMMAND,
        .operation = PROTOCOL_PUT,
        .payload = body.data,
        .payload_bytes = (uint32_t) body.bytes,
    };
    self->guard.who = NULL;
    s_apply (self, &entry, DTKV_ACCESS_LOCAL, DTKV_ACCESS_LOCAL);
    access_model_set (self->rules.who, name, text);
    dt_buffer_deinit (&body);
}

static void s_change_rules (s_world_t *self)
{
    dt_random_t *random = &self->program.random;
    size_t who = dt_random_below (random, 3);
    char text[300] = "";
    size_t bytes = 0;
    if (who) {
        bytes = (size_t) snprintf (text, sizeof text, "key %016zx%048d\n", who + 1, 0);
    }
    for (uint64_t lines = dt_random_below (random, 5); lines; lines--) {
        bytes += (size_t) snprintf (text + bytes, sizeof text - bytes, "%s %s\n",
                                    PICK (random, s_verbs), PICK (random, s_paths));
    }
    s_put_rule (self, s_names[who], text);
    if (who && !self->numbers[who]) {
        self->numbers[who] = self->program.index;
    }
}

static void s_restore_replica (s_world_t *self)
{
    dt_buffer_t stream = {0};
    dtkv_store_destroy (&self->replica);
    kv_snapshot (self->store, 200, &stream);
    ck_assert_int_eq (kv_restore (&stream, 999, dtkv_store_limits (self->store), &self->replica),
                      0);
    dtkv_store_tell_level (self->replica, self->level);
    dt_buffer_deinit (&stream);
}

// Rules have rules of their own (test_dtkv_permit_rules.c).
static bool s_is_about_rules (const dt_buffer_t *body)
{
    return body->bytes && memmem (body->data, body->bytes, "@access", 7);
}

// Tell the model who asks next. Returns the number of that client's key.
static uint64_t s_ask_as (s_world_t *self, size_t who)
{
    if (who == LOCAL) {
        self->guard.who = NULL;
        self->guard.number = DTKV_ACCESS_LOCAL;
        return DTKV_ACCESS_LOCAL;
    }
    self->guard.who = self->numbers[who] ? s_names[who] : s_names[0];
    self->guard.number = self->numbers[who];
    return who ? who + 1 : 0;
}

// Compare the answers to the read whose body the program has.
static void s_read (s_world_t *self, uint16_t operation, uint64_t key)
{
    const dt_buffer_t *body = &self->program.body;
    dt_buffer_t reply[2] = {0};
    int code =
        dtkv_store_read_for (self->store, key, operation, body->data, body->bytes, 0, &reply[0]);
    if (!kv_program_is_past (operation, self->program.body.data, self->program.body.bytes)) {
        ck_assert_int_eq (
            code, kv_model_read (self->model, operation, body->data, body->bytes, &reply[1]));
        ck_assert_uint_eq (reply[0].bytes, reply[1].bytes);
        ck_assert_mem_eq (reply[0].data, reply[1].data, reply[0].bytes);
    }
    dt_buffer_deinit (&reply[0]);
    dt_buffer_deinit (&reply[1]);
}

static void s_step (s_world_t *self)
{
    dt_entry_t entry;
    const uint64_t key = s_ask_as (self, dt_random_below (&self->program.random, 3));
    kv_program_entry (&self->program, &entry);
    if (!s_is_about_rules (&self->program.body)) {
        s_apply (self, &entry, key, self->guard.number);
    }
    s_read (self, kv_program_read (&self->program), key);
}

// Make the body of a request that opens, uses or closes a session, and fill in the entry.
static void s_use_session (kv_program_t *program, uint64_t id, dt_entry_t *entry)
{
    static const char *const paths[] = {"a.s", "a.b.s", "b.s", "ab.s", "zz.s"};
    static const uint16_t operations[] = {PROTOCOL_SESSION_OPEN_AS,   PROTOCOL_SESSION_OPEN_AS,
                                          PROTOCOL_SESSION_KEEPALIVE, PROTOCOL_SESSION_CLOSE,
                                          PROTOCOL_PUT_ATTACHED,      PROTOCOL_PUT_ATTACHED,
                                          PROTOCOL_PUT_ATTACHED,      PROTOCOL_PUT};
    dt_buffer_t *body = &program->body;
    dt_buffer_clear (body);
    entry->operation = PICK (&program->random, operations);
    if (entry->operation == PROTOCOL_SESSION_OPEN_AS) {
        msgpack_write_array (body, 3);
        msgpack_write_uint (body, id);
        msgpack_write_uint (body, 1000 + dt_random_below (&program->random, 9000));
        msgpack_write_bool (body, dt_random_below (&program->random, 6) > 0);
    } else if (entry->operation == PROTOCOL_PUT_ATTACHED || entry->operation == PROTOCOL_PUT) {
        const bool attaches = entry->operation == PROTOCOL_PUT_ATTACHED;
        const char *path = PICK (&program->random, paths);
        msgpack_write_array (body, attaches ? 4 : 3);
        msgpack_write_bin (body, path, (uint32_t) strlen (path));
        msgpack_write_bin (body, "v", 1);
        if (attaches) {
            msgpack_write_uint (body, id);
        } else {
            entry->session_id = id;
        }
        msgpack_write_uint (body, PROTOCOL_FLAG_PARENTS);
    } else {
        msgpack_write_array (body, 1);
        msgpack_write_uint (body, id);
    }
    entry->payload = body->data;
    entry->payload_bytes = (uint32_t) body->bytes;
}

// Anybody uses one of a few sessions, most of which are shared, and then asks for its keys.
static void s_step_with_shared (s_world_t *self)
{
    kv_program_t *program = &self->program;
    const uint64_t key = s_ask_as (self, dt_random_below (&program->random, LOCAL + 1));
    const uint64_t id = UINT64_C (1) << 63 | dt_random_below (&program->random, SHARED_IDS);
    dt_entry_t entry = {
        .index = ++program->index,
        .term = 1,
        .cluster_time_ms = program->time_ms,
        .type = DT_ENTRY_COMMAND,
    };
    s_use_session (program, id, &entry);
    const int code = s_apply (self, &entry, key, self->guard.number);
    self->kept_open += entry.operation == PROTOCOL_SESSION_CLOSE && code == DTKV_DENIED;
    dt_buffer_clear (&program->body);
    msgpack_write_array (&program->body, 1);
    msgpack_write_uint (&program->body, id);
    s_read (self, PROTOCOL_SESSION_GET, key);
}

static s_world_t *s_world_new (int run, uint32_t sessions_max, uint32_t level)
{
    const char *given = getenv ("DT_SEED");
    uint64_t seed = given ? strtoull (given, NULL, 0) : (uint64_t) run + 1;
    printf ("seed %llu\n", (unsigned long long) seed);
    fflush (stdout);
    dtkv_limits_t limits = kv_program_limits ();
    limits.sessions_max = sessions_max;
    dtkv_store_options_t options = {.limits = limits, .hash_seed = seed};
    s_world_t *self = calloc (1, sizeof *self);
    self->store = dtkv_store_new (&options);
    self->replica = dtkv_store_new (&options);
    self->model = kv_model_new (&limits);
    self->guard.rules = &self->rules;
    kv_program_init (&self->program, seed, self->model);
    self->program.with_sessions = true;
    self->program.with_mounts = seed % 2;
    kv_model_guard_by (self->model, &self->guard);
    self->level = level;
    const dtkv_agreed_t agreed = {.reply_shares = true,
                                  .has_level_11 = level >= DT_LEVEL_CORRECTIONS,
                                  .has_level_13 = level >= DT_LEVEL_SAFE_DEFAULTS,
                                  .has_level_14 = level >= DT_LEVEL_OWN_PAST};
    dtkv_store_agree (self->store, &agreed);
    dtkv_store_agree (self->replica, &agreed);
    kv_model_agree (self->model, &agreed);
    s_put_rule (self, "anyone", "all a");
    return self;
}

static void s_run (s_world_t *self, bool with_shared)
{
    for (int i = 0; i < STEPS; i++) {
        if (i % 40 == 0) {
            s_change_rules (self);
        }
        if (i % 100 == 50) {
            s_restore_replica (self);
        }
        s_step (self);
        if (with_shared) {
            s_step_with_shared (self);
        }
    }
    kv_program_compare (self->store, self->model);
    dtkv_store_check (self->store);
}

static void s_world_destroy (s_world_t *self)
{
    kv_program_deinit (&self->program);
    dtkv_store_destroy (&self->store);
    dtkv_store_destroy (&self->replica);
    kv_model_destroy (&self->model);
    free (self);
}

START_TEST (programs_with_principals_give_what_the_model_gives)
{
    s_world_t *self = s_world_new (_i, 20, DT_LEVEL);
    s_run (self, false);
    ck_assert_uint_gt (self->denied, STEPS / 10);
    ck_assert_uint_lt (self->denied, STEPS * 9 / 10);
    s_world_destroy (self);
}
END_TEST

// The model knows the one limit on shared sessions of level 10. test_dtkv_shares.c has the later shares.
START_TEST (programs_with_shared_sessions_give_what_the_model_gives)
{
    s_world_t *self = s_world_new (_i, SHARED_MAX, DT_LEVEL_REPLY_SHARES);
    s_run (self, true);
    ck_assert_uint_gt (self->kept_open, 0);
    s_world_destroy (self);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_guarded");
    TCase *tcase = tcase_create ("guarded");
    tcase_add_loop_test (tcase, programs_with_principals_give_what_the_model_gives, 0, 20);
    tcase_add_loop_test (tcase, programs_with_shared_sessions_give_what_the_model_gives, 0, 10);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
