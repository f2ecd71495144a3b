#include "tests/sim/sim_check.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "raft/session/dtkv_config.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "tests/dtkv/kv_model.h"
#include "transport/protocol/protocol_operation.h"

enum {
    SENT_SLOTS = 1 << 16,
    READ_SLOTS = 1 << 12,
    HISTORY_BYTES = 32 << 20, // more than one entry can change
};

// What the first life that applied an entry saw.
typedef struct {
    uint64_t entry;   // hash of everything the entry says
    uint64_t request; // hash of what the client sent; 0: no command
    uint64_t body;    // hash of the reply's body
    uint64_t digest;  // of the state after it
    uint64_t index;   // the reply's
    uint64_t term;    // the entry's
    int64_t asked_ns; // when a client first sent it
    int code;         //
} s_record_t;

typedef struct {
    uint64_t key; // of index and request; 0: free
    uint64_t body;
    int code;
} s_read_t;

struct sim_check {
    uint32_t replicas;      // that may apply; one alone never lags behind what was applied
    dtkv_store_t *twin;     // applied everything, once
    kv_model_t *model;      // the same
    access_model_t rules;   // of who may do what, as the twin has them
    uint64_t rules_read;    // changes of them
    kv_model_guard_t guard; // for the model, if any are in force
    char who[16];           // who asks
    watch_truth_t truth;    // what the twin's entries changed
    s_record_t *records;    // [0] is the empty state
    uint64_t last;          // records
    uint64_t capacity;      //
    uint64_t acknowledged;
    sim_check_now_fn *now_ns; //
    const void *argument;     // of now_ns
    int64_t began_ns;         //
    int64_t *sent_ns;         // when the requests of `sent` were sent first
    uint64_t *sent;           // hashes of requests, open addressing
    uint64_t sents;           //
    s_read_t *reads;          // newest read of a slot
    dt_buffer_t one, two;     // scratch
    sim_check_entry_fn *tell; // of new entries; NULL: nobody
    void *tell_argument;      //
    char failure[400];
};

typedef struct {
    dt_machine_t machine; // first: what raft sees
    dt_machine_t *inner;  // owned
    sim_check_t *check;   // borrowed
    uint64_t who;         // asks the next query
} s_tap_t;

void sim_check_fail (sim_check_t *self, const char *format, ...)
{
    if (self->failure[0]) {
        return;
    }
    va_list list;
    va_start (list, format);
    vsnprintf (self->failure, sizeof self->failure, format, list);
    va_end (list);
}

const char *sim_check_failure (const sim_check_t *self)
{
    return self->failure[0] ? self->failure : NULL;
}

static uint64_t s_mix (uint64_t hash, uint64_t word)
{
    return dt_hash_mix (hash * 0x9e3779b97f4a7c15ULL + word + 1);
}

static uint64_t s_hash_request (uint32_t operation, uint64_t session, uint64_t seq,
                                const void *body, size_t bytes)
{
    uint64_t hash = dt_hash64 (bytes ? body : "", bytes, operation);
    return s_mix (s_mix (hash, seq ? session : 0), session ? seq : 0) | 1;
}

static uint64_t s_hash_entry (const dt_entry_t *entry)
{
    uint64_t hash = dt_hash64 (entry->payload_bytes ? (const void *) entry->payload : "",
                               entry->payload_bytes, entry->type);
    const uint64_t words[] = {entry->index,       entry->term,        entry->cluster_time_ms,
                              entry->wall_ms,     entry->principal,   entry->session_id,
                              entry->session_seq, entry->session_ack, entry->operation};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        hash = s_mix (hash, words[i]);
    }
    return hash;
}

// --- requests that were sent ---------------------------------------------------------------------

static bool s_find_sent (const sim_check_t *self, uint64_t hash, size_t *slot)
{
    size_t at = hash % SENT_SLOTS;
    while (self->sent[at] && self->sent[at] != hash) {
        at = (at + 1) % SENT_SLOTS;
    }
    *slot = at;
    return self->sent[at] == hash;
}

static uint64_t s_hash_sent (const protocol_request_t *request)
{
    return s_hash_request (request->operation, request->session_id, request->session_seq,
                           request->body.data, request->body.bytes);
}

void sim_check_sent (sim_check_t *self, const protocol_request_t *request)
{
    size_t slot;
    uint64_t hash = s_hash_sent (request);
    if (!s_find_sent (self, hash, &slot)) {
        dt_assert (self->sents++ < SENT_SLOTS / 2);
        self->sent[slot] = hash;
        self->sent_ns[slot] = self->now_ns (self->argument);
    }
}

// --- who may -------------------------------------------------------------------------------------

static void s_read_rules (sim_check_t *self, const char *folder, access_model_text_t *texts)
{
    const dtkv_node_t *node =
        dtkv_tree_find (dtkv_store_tree (self->twin), (const uint8_t *) folder, strlen (folder));
    dtkv_position_t position = {0};
    const dtkv_order_t *order = node ? &dtkv_node_directory (node)->children : NULL;
    while (order && (node = dtkv_order_at (order, position))) {
        char name[16];
        char text[ACCESS_MODEL_TEXT];
        snprintf (name, sizeof name, "%.*s", (int) node->name_bytes,
                  (const char *) dtkv_node_name (node));
        snprintf (text, sizeof text, "%.*s", (int) node->value_bytes,
                  (const char *) dtkv_node_value (node));
        access_model_set (texts, name, text);
        position = dtkv_order_next (order, position);
    }
}

// Have the model judge for somebody, by the rules as they are. Returns his number.
static uint64_t s_ask_as (sim_check_t *self, uint64_t who)
{
    const dtkv_access_t *access = dtkv_store_own_access (self->twin);
    const dtkv_principal_t *principal = dtkv_access_who (access, who);
    if (self->rules_read != access->built_from) {
        self->rules_read = access->built_from;
        memset (&self->rules, 0, sizeof self->rules);
        s_read_rules (self, DTKV_ACCESS_PATH_ROLES, self->rules.roles);
        s_read_rules (self, DTKV_ACCESS_PATH_WHO, self->rules.who);
    }
    snprintf (self->who, sizeof self->who, "%.*s", (int) principal->name_bytes,
              (const char *) principal->name);
    self->guard = (kv_model_guard_t){
        .rules = &self->rules,
        .who = who == DTKV_ACCESS_LOCAL ? NULL : self->who,
        .number = principal->number,
        .access = access,
    };
    kv_model_guard_by (self->model, access->in_force ? &self->guard : NULL);
    return principal->number;
}

bool sim_check_may (sim_check_t *self, uint64_t who, const char *verb, const char *path)
{
    s_ask_as (self, who);
    return !dtkv_store_own_access (self->twin)->in_force ||
           access_model_may (&self->rules, self->who, verb, path);
}

void sim_check_tell_entries (sim_check_t *self, sim_check_entry_fn *tell, void *argument)
{
    self->tell = tell;
    self->tell_argument = argument;
}

void sim_check_tell_who (dt_machine_t *machine, uint64_t who)
{
    s_tap_t *self = (s_tap_t *) machine;
    self->who = who;
    dtkv_machine_tell_who (self->inner, who);
}

// --- the tap -------------------------------------------------------------------------------------

static void s_apply_twins (sim_check_t *self, const dt_entry_t *entry, const s_record_t *seen,
                           const dt_buffer_t *body, size_t from)
{
    dt_buffer_clear (&self->one);
    dt_buffer_clear (&self->two);
    dtkv_outcome_t outcome;
    uint64_t index = entry->index;
    dt_entry_t asked = *entry;
    uint64_t number = s_ask_as (self, entry->proven ? entry->principal : DTKV_ACCESS_NOBODY);
    bool judged = dtkv_store_own_access (self->twin)->in_force;
    asked.principal = judged || number == DTKV_ACCESS_LOCAL ? number : entry->principal;
    dtkv_agreed_t agreed;
    if (entry->type == DT_ENTRY_CONFIG && dtkv_config_read (entry, &agreed)) {
        dtkv_store_agree (self->twin, &agreed);
        kv_model_agree (self->model, &agreed);
    }
    int plain = kv_model_apply (self->model, &asked, &self->two, &index);
    int code = dtkv_store_apply (self->twin, entry, &self->one, &outcome);
    watch_truth_take (&self->truth, self->twin);
    if (entry->type != DT_ENTRY_COMMAND) {
        return;
    }
    size_t bytes = body->bytes - from;
    if (code != seen->code || outcome.index != seen->index || self->one.bytes != bytes ||
        (bytes && memcmp (self->one.data, body->data + from, bytes) != 0)) {
        sim_check_fail (self, "entry %llu: code %d, the twin's %d; or the reply differs",
                        (unsigned long long) entry->index, seen->code, code);
    }
    if (plain != seen->code || index != seen->index || self->two.bytes != bytes ||
        (bytes && memcmp (self->two.data, body->data + from, bytes) != 0)) {
        sim_check_fail (self, "entry %llu: code %d, the model's %d; or the reply differs",
                        (unsigned long long) entry->index, seen->code, plain);
    }
}

// The time to live of a node without an owner, from its image; 0: it has none.
static uint64_t s_read_ttl_ms (const uint8_t *image, size_t bytes, uint64_t *create_index)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, image, bytes);
    msgpack_cursor_array (&cursor);
    msgpack_cursor_skip (&cursor, 0); // flags
    msgpack_cursor_skip (&cursor, 0); // value
    msgpack_cursor_array (&cursor);
    *create_index = msgpack_cursor_uint (&cursor);
    for (int i = 0; i < 6; i++) {
        msgpack_cursor_uint (&cursor);
    }
    uint64_t owner = msgpack_cursor_uint (&cursor);
    uint64_t ttl_ms = msgpack_cursor_uint (&cursor);
    return owner ? 0 : ttl_ms;
}

// The most whole milliseconds that clocks may have counted meanwhile: they may be fast by what raft
// allows, and a millisecond that had begun counts.
static uint64_t s_clock_ms_max (int64_t passed_ns)
{
    return (uint64_t) (passed_ns + passed_ns / 100) / 1000000 + 1;
}

// Nothing ends early, by the world's time [TTL-3].
static void s_check_time (sim_check_t *self, const dt_entry_t *entry)
{
    const watch_truth_t *truth = &self->truth;
    int64_t now_ns = self->now_ns (self->argument);
    int64_t passed_ns = now_ns - self->began_ns;
    if (entry->cluster_time_ms > s_clock_ms_max (passed_ns)) {
        sim_check_fail (self, "entry %llu: cluster time is %llu ms, %.3f have passed",
                        (unsigned long long) entry->index,
                        (unsigned long long) entry->cluster_time_ms, (double) passed_ns / 1e6);
    }
    for (size_t i = truth->count; entry->type == DT_ENTRY_CLOCK && i-- > 0;) {
        const watch_change_t *change = &truth->changes[i];
        uint64_t created;
        if (change->index != entry->index) {
            break;
        }
        uint64_t ttl_ms =
            s_read_ttl_ms (watch_truth_before (truth, change), change->before_bytes, &created);
        int64_t lived_ns = now_ns - self->records[created].asked_ns;
        if (ttl_ms > s_clock_ms_max (lived_ns)) {
            sim_check_fail (self, "entry %llu: a node with %llu ms to live ends after %.3f",
                            (unsigned long long) entry->index, (unsigned long long) ttl_ms,
                            (double) lived_ns / 1e6);
        }
    }
}

static void s_note_new (sim_check_t *self, const dt_entry_t *entry, s_record_t *seen,
                        const dt_buffer_t *body, size_t from)
{
    size_t slot;
    if (entry->type == DT_ENTRY_COMMAND && !s_find_sent (self, seen->request, &slot)) {
        sim_check_fail (self, "entry %llu (operation %u) was never sent by a client",
                        (unsigned long long) entry->index, entry->operation);
    }
    seen->asked_ns = entry->type == DT_ENTRY_COMMAND ? self->sent_ns[slot] : 0;
    s_apply_twins (self, entry, seen, body, from);
    s_check_time (self, entry);
    if (self->tell) {
        self->tell (self->tell_argument, entry->index);
    }
    if (dtkv_store_digest (self->twin) != seen->digest) {
        sim_check_fail (self, "digest after entry %llu differs from the twin's",
                        (unsigned long long) entry->index);
    }
    if (self->last + 1 >= self->capacity) {
        self->capacity *= 2;
        self->records = dt_realloc (self->records, self->capacity * sizeof *self->records);
    }
    self->records[++self->last] = *seen;
}

static void s_note (sim_check_t *self, const dt_entry_t *entry, s_record_t *seen,
                    const dt_buffer_t *body, size_t from)
{
    if (entry->index > self->last + 1) {
        sim_check_fail (self, "entry %llu was applied, after %llu",
                        (unsigned long long) entry->index, (unsigned long long) self->last);
    } else if (entry->index == self->last + 1) {
        s_note_new (self, entry, seen, body, from);
    } else {
        const s_record_t *old = &self->records[entry->index];
        if (old->entry != seen->entry) {
            sim_check_fail (self, "entry %llu was applied before with other content",
                            (unsigned long long) entry->index);
        } else if (old->code != seen->code || old->index != seen->index ||
                   old->body != seen->body || old->digest != seen->digest) {
            sim_check_fail (self, "entry %llu: replay gave another result",
                            (unsigned long long) entry->index);
        }
    }
}

static int s_apply (dt_machine_t *machine, const dt_entry_t *entry, dt_buffer_t *body)
{
    s_tap_t *self = (s_tap_t *) machine;
    size_t from = body->bytes;
    int code = self->inner->ops->apply (self->inner, entry, body);
    s_record_t seen = {
        .entry = s_hash_entry (entry),
        .request = entry->type == DT_ENTRY_COMMAND
                       ? s_hash_request (entry->operation, entry->session_id, entry->session_seq,
                                         entry->payload, entry->payload_bytes)
                       : 0,
        .body = dt_hash64 (body->bytes > from ? (const void *) (body->data + from) : "",
                           body->bytes - from, 0),
        .digest = self->inner->ops->digest (self->inner),
        .index = self->inner->ops->reply_index (self->inner),
        .term = entry->term,
        .code = code,
    };
    s_note (self->check, entry, &seen, body, from);
    return code;
}

static uint64_t s_read_key (uint64_t index, uint32_t operation, const void *body, size_t bytes)
{
    return s_mix (s_hash_request (operation, 0, 0, body, bytes), index) | 1;
}

// The model stands where the newest replica stands.
static void s_compare_read (sim_check_t *self, uint64_t who, uint16_t operation,
                            const uint8_t *body, size_t bytes, int code, const uint8_t *data,
                            size_t got)
{
    dt_buffer_clear (&self->two);
    s_ask_as (self, who);
    int plain = kv_model_read (self->model, operation, body, bytes, &self->two);
    if (plain != code || self->two.bytes != got || (got && memcmp (self->two.data, data, got))) {
        sim_check_fail (self, "a read (%u) at %llu differs from the model's", operation,
                        (unsigned long long) self->last);
    }
}

// Replicas read the same at the same index.
static void s_remember_read (sim_check_t *self, uint64_t key, int code, const uint8_t *data,
                             size_t got)
{
    s_read_t *read = &self->reads[key / 2 % READ_SLOTS];
    uint64_t hash = dt_hash64 (got ? (const void *) data : "", got, 0);
    if (read->key == key && (read->code != code || read->body != hash)) {
        sim_check_fail (self, "two replicas answer the same read differently");
    }
    *read = (s_read_t){.key = key, .body = hash, .code = code};
}

static uint64_t s_reply_index (const dt_machine_t *machine)
{
    const s_tap_t *self = (const s_tap_t *) machine;
    return self->inner->ops->reply_index (self->inner);
}

static int s_query (const dt_machine_t *machine, uint16_t operation, const uint8_t *body,
                    size_t bytes, dt_buffer_t *reply)
{
    const s_tap_t *self = (const s_tap_t *) machine;
    sim_check_t *check = self->check;
    size_t from = reply->bytes;
    int code = self->inner->ops->query (self->inner, operation, body, bytes, reply);
    uint64_t index = self->inner->ops->applied (self->inner);
    const uint8_t *data = reply->data + from;
    size_t got = reply->bytes - from;
    if (index == check->last) {
        s_compare_read (check, self->who, operation, body, bytes, code, data, got);
    } else if (check->replicas == 1) {
        sim_check_fail (check, "a read was answered at %llu; entries were applied up to %llu",
                        (unsigned long long) index, (unsigned long long) check->last);
    }
    if (code != DTKV_DENIED) { // the others are answered the same
        s_remember_read (check, s_read_key (index, operation, body, bytes), code, data, got);
    }
    return code;
}

static int s_check (const dt_machine_t *machine, uint32_t operation, const uint8_t *body,
                    size_t bytes, bool *writes, const char **text)
{
    const s_tap_t *self = (const s_tap_t *) machine;
    return self->inner->ops->check (self->inner, operation, body, bytes, writes, text);
}

static uint64_t s_applied (const dt_machine_t *machine)
{
    const s_tap_t *self = (const s_tap_t *) machine;
    return self->inner->ops->applied (self->inner);
}

static uint64_t s_digest (const dt_machine_t *machine)
{
    const s_tap_t *self = (const s_tap_t *) machine;
    return self->inner->ops->digest (self->inner);
}

static uint64_t s_due_ms (const dt_machine_t *machine)
{
    const s_tap_t *self = (const s_tap_t *) machine;
    return self->inner->ops->due_ms (self->inner);
}

static uint32_t s_status (const dt_machine_t *machine, dt_buffer_t *map)
{
    const s_tap_t *self = (const s_tap_t *) machine;
    return self->inner->ops->status (self->inner, map);
}

static dt_machine_snapshot_t *s_snapshot_begin (dt_machine_t *machine)
{
    s_tap_t *self = (s_tap_t *) machine;
    return self->inner->ops->snapshot_begin (self->inner);
}

static int s_restore_begin (dt_machine_t *machine)
{
    s_tap_t *self = (s_tap_t *) machine;
    return self->inner->ops->restore_begin (self->inner);
}

static int s_restore_feed (dt_machine_t *machine, const uint8_t *data, size_t bytes)
{
    s_tap_t *self = (s_tap_t *) machine;
    return self->inner->ops->restore_feed (self->inner, data, bytes);
}

static int s_restore_finish (dt_machine_t *machine)
{
    s_tap_t *self = (s_tap_t *) machine;
    int rc = self->inner->ops->restore_finish (self->inner);
    if (rc == 0) {
        uint64_t index = self->inner->ops->applied (self->inner);
        if (index > self->check->last) {
            sim_check_fail (self->check, "a snapshot restored entry %llu, never applied",
                            (unsigned long long) index);
        } else if (self->inner->ops->digest (self->inner) != self->check->records[index].digest) {
            sim_check_fail (self->check, "the snapshot at %llu restored another state",
                            (unsigned long long) index);
        }
    }
    return rc;
}

static bool s_is_stream (const dt_machine_t *machine, uint16_t operation)
{
    const s_tap_t *self = (const s_tap_t *) machine;
    return self->inner->ops->is_stream (self->inner, operation);
}

static int s_stream_request (dt_machine_t *machine, const uint8_t *client, size_t client_bytes,
                             uint64_t request_id, uint16_t operation, const uint8_t *body,
                             size_t bytes, uint64_t now_ms, dt_buffer_t *reply)
{
    s_tap_t *self = (s_tap_t *) machine;
    return self->inner->ops->stream_request (self->inner, client, client_bytes, request_id,
                                             operation, body, bytes, now_ms, reply);
}

static bool s_stream_push (dt_machine_t *machine, uint64_t now_ms, dt_machine_send_fn *send,
                           void *context, uint64_t *deadline_ms)
{
    s_tap_t *self = (s_tap_t *) machine;
    return self->inner->ops->stream_push (self->inner, now_ms, send, context, deadline_ms);
}

static void s_keep_history (dt_machine_t *machine, uint64_t bytes_max)
{
    s_tap_t *self = (s_tap_t *) machine;
    self->inner->ops->keep_history (self->inner, bytes_max);
}

static void s_destroy (dt_machine_t *machine)
{
    s_tap_t *self = (s_tap_t *) machine;
    self->inner->ops->destroy (self->inner);
    free (self);
}

static dt_machine_ops_t s_ops = {
    .check = s_check,
    .speaks_protocol = true,
    .apply = s_apply,
    .reply_index = s_reply_index,
    .query = s_query,
    .applied = s_applied,
    .digest = s_digest,
    .due_ms = s_due_ms,
    .status = s_status,
    .snapshot_begin = s_snapshot_begin,
    .restore_begin = s_restore_begin,
    .restore_feed = s_restore_feed,
    .restore_finish = s_restore_finish,
    .keep_history = s_keep_history,
    .is_stream = s_is_stream,
    .stream_request = s_stream_request,
    .stream_push = s_stream_push,
    .destroy = s_destroy,
};

dt_machine_t *sim_check_wrap (void *argument, dt_machine_t *inner)
{
    s_tap_t *self = dt_zalloc (1, sizeof *self);
    // A snapshot, once begun, is the inner machine's own.
    s_ops.snapshot_next = inner->ops->snapshot_next;
    s_ops.snapshot_end = inner->ops->snapshot_end;
    self->machine.ops = &s_ops;
    self->inner = inner;
    self->check = argument;
    return &self->machine;
}

dt_machine_t *sim_check_unwrap (dt_machine_t *machine)
{
    return machine->ops == &s_ops ? ((s_tap_t *) machine)->inner : machine;
}

raft_feed_t *sim_check_feed (dt_machine_t *machine)
{
    return dtkv_machine_feed (sim_check_unwrap (machine));
}

void sim_check_tell_level (dt_machine_t *machine, uint32_t level)
{
    dtkv_machine_tell_level (sim_check_unwrap (machine), level);
}

// --- replies -------------------------------------------------------------------------------------

static void s_check_read (sim_check_t *self, const protocol_request_t *request,
                          const protocol_reply_t *reply, uint64_t acknowledged)
{
    if (reply->index < acknowledged && request->read_mode != PROTOCOL_READ_STALE) {
        sim_check_fail (self, "a read saw %llu; %llu was acknowledged before it was sent",
                        (unsigned long long) reply->index, (unsigned long long) acknowledged);
    }
    uint64_t key =
        s_read_key (reply->index, request->operation, request->body.data, request->body.bytes);
    const s_read_t *read = &self->reads[key / 2 % READ_SLOTS];
    if (read->key == key && (read->code != (int) reply->code ||
                             read->body != dt_hash64 (reply->body.data, reply->body.bytes, 0))) {
        sim_check_fail (self, "a read's reply is not what was read at %llu",
                        (unsigned long long) reply->index);
    }
}

static void s_check_write (sim_check_t *self, const protocol_request_t *request,
                           const protocol_reply_t *reply)
{
    if (reply->index == 0) {
        return; // not carried out: the model agreed when it was applied, or it never was
    }
    if (reply->index > self->last) {
        sim_check_fail (self, "a reply names entry %llu, never applied",
                        (unsigned long long) reply->index);
        return;
    }
    const s_record_t *record = &self->records[reply->index];
    if (record->request != s_hash_sent (request) || record->code != (int) reply->code ||
        record->body != dt_hash64 (reply->body.data, reply->body.bytes, 0)) {
        sim_check_fail (self, "the reply for entry %llu is not what was answered there",
                        (unsigned long long) reply->index);
    }
}

void sim_check_reply (sim_check_t *self, const protocol_request_t *request,
                      const protocol_reply_t *reply, uint64_t acknowledged)
{
    if (reply->code >= 64 || !dtkv_operation_known (request->operation)) {
        return;
    }
    if (dtkv_operation_writes ((uint16_t) request->operation, request->body.data,
                               request->body.bytes)) {
        s_check_write (self, request, reply);
    } else if (reply->index) {
        s_check_read (self, request, reply, acknowledged);
    }
    if (reply->index > self->acknowledged) {
        self->acknowledged = reply->index;
    }
}

// --- whole states --------------------------------------------------------------------------------

uint64_t sim_check_acknowledged (const sim_check_t *self)
{
    return self->acknowledged;
}

uint64_t sim_check_applied (const sim_check_t *self)
{
    return self->last;
}

const watch_truth_t *sim_check_truth (const sim_check_t *self)
{
    return &self->truth;
}

static void s_check_complete (sim_check_t *self, const dtkv_store_t *store)
{
    if (dtkv_store_applied_index (store) < self->last) {
        sim_check_fail (self, "a node serves with entries up to %llu; %llu had been applied",
                        (unsigned long long) dtkv_store_applied_index (store),
                        (unsigned long long) self->last);
    }
}

void sim_check_whole (sim_check_t *self, const dtkv_store_t *store)
{
    s_check_complete (self, store);
    if (dtkv_store_digest (store) != dtkv_store_digest_recompute (store) ||
        dtkv_store_digest (store) != dtkv_store_digest (self->twin)) {
        sim_check_fail (self, "the final digest is not the twin's");
    }
    dt_buffer_clear (&self->one);
    dt_buffer_clear (&self->two);
    // list of the root: [ path, flags RECURSIVE and META ]
    const uint8_t all[] = {0x92, 0xc4, 0x00, 0x14};
    int code = dtkv_store_read (store, PROTOCOL_LIST, all, sizeof all, &self->one);
    s_ask_as (self, DTKV_ACCESS_LOCAL);
    int plain = kv_model_read (self->model, PROTOCOL_LIST, all, sizeof all, &self->two);
    if (code != plain || self->one.bytes != self->two.bytes ||
        memcmp (self->one.data, self->two.data, self->one.bytes) != 0) {
        sim_check_fail (self, "the final tree is not the model's");
    }
}

sim_check_t *sim_check_new (const dtkv_store_options_t *options, uint32_t replicas,
                            sim_check_now_fn *now_ns, const void *argument)
{
    sim_check_t *self = dt_zalloc (1, sizeof *self);
    self->now_ns = now_ns;
    self->argument = argument;
    self->began_ns = now_ns (argument);
    self->sent_ns = dt_zalloc (SENT_SLOTS, sizeof *self->sent_ns);
    self->replicas = replicas;
    dtkv_store_options_t twin = *options;
    twin.history_bytes_max = options->history_bytes_max ? HISTORY_BYTES : 0;
    self->twin = dtkv_store_new (&twin);
    watch_truth_init (&self->truth);
    self->model = kv_model_new (&options->limits);
    self->capacity = 1024;
    self->records = dt_zalloc (self->capacity, sizeof *self->records);
    self->records[0].digest = dtkv_store_digest (self->twin);
    self->sent = dt_zalloc (SENT_SLOTS, sizeof *self->sent);
    self->reads = dt_zalloc (READ_SLOTS, sizeof *self->reads);
    return self;
}

void sim_check_destroy (sim_check_t **self_p)
{
    sim_check_t *self = *self_p;
    *self_p = NULL;
    dtkv_store_destroy (&self->twin);
    kv_model_destroy (&self->model);
    watch_truth_deinit (&self->truth);
    dt_buffer_deinit (&self->one);
    dt_buffer_deinit (&self->two);
    free (self->records);
    free (self->sent);
    free (self->sent_ns);
    free (self->reads);
    free (self);
}
