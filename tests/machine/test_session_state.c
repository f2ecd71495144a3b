// An application's group has the same replies, digests and snapshots in every release.
//
// Each seed is a random series of entries and reads, of which all results go into one hash.

#include <check.h>
#include <stdlib.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "base/dt_random.h"
#include "raft/core/raft_config.h"
#include "raft/session/dtkv_internal.h"
#include "raft/session/machine/session_machine.h"
#include "tests/machine/tally.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_label.h"

enum { GROUP = 103, NAMES = 4, FIRST_KEY = 0xa0, SESSIONS = 8, STEPS = 3000 };

typedef struct {
    dt_random_t random;
    dt_machine_t *machine;
    dt_machine_snapshot_t *snapshot; // It is read while further entries are applied.
    dt_buffer_t body, reply, stream;
    uint64_t hash, index, term, now_ms, rules_index;
    uint64_t sessions[SESSIONS], owners[SESSIONS], seqs[SESSIONS];
    uint32_t level_max;
} s_run_t;

static uint64_t s_below (s_run_t *self, uint64_t bound)
{
    return dt_random_below (&self->random, bound);
}

static void s_note (s_run_t *self, uint64_t number, const dt_buffer_t *bytes)
{
    self->hash = dt_hash_mix (self->hash ^ number);
    if (bytes && bytes->bytes > 0) {
        self->hash = dt_hash64 (bytes->data, bytes->bytes, self->hash);
    }
}

static dt_machine_t *s_new (void)
{
    session_options_t options = {.limits = DTKV_LIMITS_DEFAULT, .group_id = GROUP};
    options.limits.sessions_max = 30;
    options.limits.session_replies_max = 6;
    return session_machine_new (tally_new (NULL), "tally", &options);
}

// Nobody, the local administrator, or a key that may have a principal.
static uint64_t s_who (s_run_t *self)
{
    const uint64_t choice = s_below (self, NAMES + 3);
    return choice < 2 ? choice : FIRST_KEY + choice - 2;
}

static int s_apply (s_run_t *self, dt_entry_t entry)
{
    entry.index = self->index += 1 + s_below (self, 2);
    entry.type = entry.type ? entry.type : DT_ENTRY_COMMAND;
    entry.term = self->term;
    entry.cluster_time_ms = self->now_ms += s_below (self, 60);
    entry.wall_ms = UINT64_C (1800000000000) + self->now_ms;
    entry.proven = entry.principal != 0;
    entry.payload = self->body.data;
    entry.payload_bytes = (uint32_t) self->body.bytes;
    const dt_machine_ops_t *ops = self->machine->ops;
    const int code = ops->apply (self->machine, &entry, &self->reply);
    s_note (self, (uint64_t) code, &self->reply);
    s_note (self, ops->reply_index (self->machine), NULL);
    s_note (self, ops->digest (self->machine), NULL);
    s_note (self, ops->due_ms (self->machine), NULL);
    s_note (self, ops->applied (self->machine), NULL);
    return code;
}

// It is now and then malformed, or has a label.
static void s_write_numbers (s_run_t *self, uint32_t count, uint64_t first, uint64_t second)
{
    dt_buffer_t plain = {0};
    count = s_below (self, 20) == 0 ? (uint32_t) s_below (self, 4) : count;
    msgpack_write_array (&plain, count);
    for (uint32_t i = 0; i < count; i++) {
        msgpack_write_uint (&plain, i == 0 ? first : second);
    }
    if (s_below (self, 10) == 0) {
        protocol_label_append (&self->body, (msgpack_slice_t){plain.data, plain.bytes},
                               (msgpack_slice_t){(const uint8_t *) "label", 5});
    } else {
        dt_buffer_append (&self->body, plain.data, plain.bytes);
    }
    dt_buffer_deinit (&plain);
}

static void s_open (s_run_t *self)
{
    const uint64_t at = s_below (self, SESSIONS), who = s_who (self);
    const uint64_t ttl_ms = 900 + s_below (self, 8000);
    const uint64_t chosen = s_below (self, 4) == 0 ? (UINT64_C (1) << 63) + s_below (self, 3) : 0;
    s_write_numbers (self, chosen ? 2 : 1, chosen ? chosen : ttl_ms, ttl_ms);
    const uint16_t operation = chosen ? PROTOCOL_SESSION_OPEN_AS : PROTOCOL_SESSION_OPEN;
    if (s_apply (self, (dt_entry_t){.operation = operation, .principal = who}) == 0) {
        self->sessions[at] = chosen ? chosen : self->machine->ops->reply_index (self->machine);
        self->owners[at] = who;
        self->seqs[at] = 0;
    }
}

static void s_use (s_run_t *self)
{
    const uint64_t at = s_below (self, SESSIONS), kind = s_below (self, 12);
    dt_entry_t entry = {.principal = s_below (self, 5) ? self->owners[at] : s_who (self)};
    if (kind < 3) {
        entry.operation = kind == 0 ? PROTOCOL_SESSION_CLOSE : PROTOCOL_SESSION_KEEPALIVE;
        s_write_numbers (self, 1, self->sessions[at], 0);
    } else {
        entry.operation = PROTOCOL_COMMAND;
        entry.session_id = kind == 3 ? 0 : self->sessions[at];
        self->seqs[at] += s_below (self, 3) > 0;
        entry.session_seq = kind == 4 ? 0 : self->seqs[at];
        entry.session_ack = s_below (self, 4) ? 0 : s_below (self, self->seqs[at] + 2);
        msgpack_write_array (&self->body, 2);
        msgpack_write_uint (&self->body, TALLY_ADD);
        msgpack_write_bin (&self->body, (uint8_t[]){(uint8_t) at, 5}, 2);
    }
    s_apply (self, entry);
}

static void s_write_rule (s_run_t *self, uint64_t number, bool may_remove)
{
    static const char *const directories[] = {"limits", "roles", "who"};
    static const char *const lines[] = {
        "",          "write group:103\n",  "read group:103\noperate\n",
        "role n1\n", "publish a\nall .\n", "all .\n"};
    const uint64_t kind = number / (NAMES + 1), name = number % (NAMES + 1);
    dt_buffer_t path = {0}, text = {0};
    dt_buffer_printf (&path, name ? "@access.%s.n%d" : "@access.%s.anyone", directories[kind],
                      (int) name);
    if (kind == 2 && name > 0) {
        dt_buffer_printf (&text, "key %016x%048x\n", (unsigned) (FIRST_KEY + name - 1), 0);
    }
    dt_buffer_printf (&text, "%s", kind == 0 ? "kept-bytes 100\n" : lines[s_below (self, 6)]);
    msgpack_write_array (&self->body, 3);
    msgpack_write_bin (&self->body, path.data, (uint32_t) path.bytes);
    if (may_remove && s_below (self, 3) == 0) {
        msgpack_write_nil (&self->body);
    } else {
        msgpack_write_bin (&self->body, text.data, (uint32_t) text.bytes);
    }
    msgpack_write_uint (&self->body, kind == 2 ? 10 + name + 10 * (s_below (self, 8) == 0) : 0);
    dt_buffer_deinit (&path);
    dt_buffer_deinit (&text);
}

// Whole rules, changes that may not be the last, or none at all. Some are old news.
static void s_copy_rules (s_run_t *self)
{
    enum { RULES = 3 * (NAMES + 1) };
    const uint64_t kind = s_below (self, 10);
    const bool is_whole = kind < 5;
    const uint64_t chosen = s_below (self, 1 << RULES);
    msgpack_write_array (&self->body, is_whole ? 3 : 5);
    msgpack_write_uint (&self->body, 1 + (s_below (self, 20) == 0));
    msgpack_write_uint (&self->body, self->rules_index += s_below (self, 4));
    if (kind == 0) {
        msgpack_write_nil (&self->body);
    } else {
        msgpack_write_array (&self->body, (uint32_t) __builtin_popcountll (chosen));
    }
    for (uint64_t i = 0; kind != 0 && i < RULES; i++) {
        if (chosen >> i & 1) {
            s_write_rule (self, i, !is_whole);
        }
    }
    if (!is_whole) {
        kind == 9 ? msgpack_write_nil (&self->body) : msgpack_write_uint (&self->body, 1);
        msgpack_write_bin (&self->body, "", 0);
    }
    s_apply (self, (dt_entry_t){.operation = DTKV_RULES_COPY});
}

static void s_configure (s_run_t *self)
{
    const bool revives = s_below (self, 6) == 0;
    raft_config_t *config = dt_zalloc (1, sizeof *config);
    raft_node_list_add (&config->voters, 1);
    raft_config_describe (config, &(raft_node_info_t){.id = 1, .peer = "tcp://node-1:9331"});
    raft_config_raise (config, self->level_max - (uint32_t) s_below (self, 3));
    raft_config_encode (config, &self->body);
    free (config);
    self->term += revives ? (1 + s_below (self, 2)) << RAFT_REVIVAL_SHIFT : 1;
    s_apply (self, (dt_entry_t){.type = DT_ENTRY_CONFIG,
                                .operation = revives ? PROTOCOL_GROUP_REVIVE : 0});
    if (self->level_max >= DT_LEVEL_SAFE_DEFAULTS && s_below (self, 2) == 0) {
        session_machine_tell_sessions_max (self->machine, 5 + (uint32_t) s_below (self, 40));
    }
}

static void s_read (s_run_t *self)
{
    static const uint16_t operations[] = {PROTOCOL_SESSION_LIST, PROTOCOL_SESSION_NODES,
                                          PROTOCOL_SESSION_GET, PROTOCOL_GROUP_USAGE,
                                          PROTOCOL_QUERY};
    const uint16_t operation = operations[s_below (self, 5)];
    const uint64_t at = s_below (self, SESSIONS);
    if (operation == PROTOCOL_QUERY) {
        msgpack_write_array (&self->body, 2);
        msgpack_write_uint (&self->body, TALLY_TOTAL);
        msgpack_write_bin (&self->body, "", 0);
    } else if (operation == PROTOCOL_GROUP_USAGE) {
        s_write_numbers (self, 1, at == 1 ? UINT64_MAX : at == 2 ? 12 : 0, 0);
    } else {
        s_write_numbers (self, operation == PROTOCOL_SESSION_LIST ? 2 : 1, self->sessions[at], 3);
    }
    dt_machine_t *machine = self->machine;
    const dt_buffer_t *body = &self->body;
    const char *text = NULL;
    session_machine_tell_who (machine, s_below (self, 2) ? self->owners[at] : s_who (self));
    session_machine_tell_time (machine, self->now_ms + s_below (self, 500));
    const int refusal =
        machine->ops->check (machine, operation, body->data, body->bytes, &(bool){false}, &text);
    const int code =
        machine->ops->query (machine, operation, body->data, body->bytes, &self->reply);
    s_note (self, (uint64_t) refusal << 32 | (uint32_t) code, &self->reply);
    uint64_t orphans[4];
    for (uint32_t left = session_machine_orphans (machine, orphans, 4); left > 0; left--) {
        s_note (self, orphans[left - 1], NULL);
    }
}

static void s_finish_snapshot (s_run_t *self)
{
    dt_buffer_clear (&self->stream);
    for (bool is_done = false; !is_done;) {
        self->machine->ops->snapshot_next (self->snapshot, 100, &self->stream, &is_done);
    }
    self->machine->ops->snapshot_end (&self->snapshot);
    s_note (self, 0, &self->stream);
}

// End the snapshot that is under way. Then perhaps go on with a machine that has loaded a new one.
static void s_save (s_run_t *self)
{
    const dt_machine_ops_t *ops = self->machine->ops;
    s_finish_snapshot (self);
    self->snapshot = ops->snapshot_begin (self->machine);
    if (s_below (self, 2) == 0) {
        return;
    }
    s_finish_snapshot (self);
    ops->destroy (self->machine);
    self->machine = s_new ();
    ck_assert_int_eq (ops->restore_begin (self->machine), 0);
    for (size_t at = 0, bytes; at < self->stream.bytes; at += bytes) {
        bytes = 1 + s_below (self, self->stream.bytes - at);
        ck_assert_int_eq (ops->restore_feed (self->machine, self->stream.data + at, bytes), 0);
    }
    ck_assert_int_eq (ops->restore_finish (self->machine), 0);
    self->snapshot = ops->snapshot_begin (self->machine);
}

static void s_tick (s_run_t *self)
{
    s_apply (self, (dt_entry_t){.type = DT_ENTRY_CLOCK});
}

static uint64_t s_hash_of (uint64_t seed, uint32_t level_max)
{
    static const struct {
        void (*step) (s_run_t *self);
        uint64_t percent;
    } steps[] = {{s_open, 20},      {s_use, 50},      {s_read, 18}, {s_tick, 5},
                 {s_copy_rules, 3}, {s_configure, 2}, {s_save, 2}};
    s_run_t self = {.machine = s_new (), .index = 1, .term = 1, .level_max = level_max};
    dt_random_init (&self.random, seed);
    self.snapshot = self.machine->ops->snapshot_begin (self.machine);
    for (int i = 0; i < STEPS; i++) {
        size_t at = 0;
        for (uint64_t left = s_below (&self, 100); left >= steps[at].percent; at++) {
            left -= steps[at].percent;
        }
        dt_buffer_clear (&self.body);
        dt_buffer_clear (&self.reply);
        steps[at].step (&self);
    }
    s_finish_snapshot (&self);
    self.machine->ops->destroy (self.machine);
    dt_buffer_deinit (&self.body);
    dt_buffer_deinit (&self.reply);
    dt_buffer_deinit (&self.stream);
    return self.hash;
}

// Never renew these hashes. Release 0.6.0 gives the first, and a store without keys gives both.
START_TEST (replies_digests_and_snapshots_stay_as_they_were_released)
{
    static const struct {
        uint32_t level;
        uint64_t sum;
    } expected[] = {{12, UINT64_C (6717165383405254871)}, {13, UINT64_C (5603265407105115859)}};
    uint64_t sum = 0;
    for (uint64_t seed = 1; seed <= 30; seed++) {
        sum += s_hash_of (seed, expected[_i].level);
    }
    ck_assert_uint_eq (sum, expected[_i].sum);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("session_state");
    TCase *tests = tcase_create ("session_state");
    tcase_add_loop_test (tests, replies_digests_and_snapshots_stay_as_they_were_released, 0, 2);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
