#include "raft/session/machine/session_machine.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_config.h"
#include "raft/session/machine/session_machine_private.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_command.h"
#include "transport/protocol/protocol_hello.h"
#include "transport/protocol/protocol_operation.h"

enum { ANSWER_BYTES = 11 }; // of an answer's head: array, number and length at their full width

static session_machine_t *s_of (dt_machine_t *machine)
{
    return (session_machine_t *) machine;
}

static const session_machine_t *s_of_const (const dt_machine_t *machine)
{
    return (const session_machine_t *) machine;
}

// --- commands and queries ------------------------------------------------------------------------

// An answer is [ number, bytes ]. Its head is written last, over room left for it, so that the
// machine writes the bytes where they are sent from.
static size_t s_answer_begin (dt_buffer_t *body)
{
    size_t at = body->bytes;
    dt_buffer_reserve (body, ANSWER_BYTES);
    body->bytes += ANSWER_BYTES;
    return at;
}

static int s_answer_end (dt_buffer_t *body, size_t at, int number)
{
    size_t bytes = body->bytes - at - ANSWER_BYTES;
    if (bytes > DT_MACHINE_REPLY_BYTES_MAX) {
        number = DT_MACHINE_TOO_BIG;
        bytes = 0;
        body->bytes = at + ANSWER_BYTES;
    }
    uint8_t *head = body->data + at;
    head = msgpack_put_array (head, 2);
    head = msgpack_put_fix_int32 (head, number);
    msgpack_put_fix_bin (head, (uint32_t) bytes);
    return DTKV_SUCCESS;
}

// What is done with a command that its session admits.
static int s_command (void *argument, const dt_entry_t *entry, dt_buffer_t *body)
{
    session_machine_t *self = argument;
    dt_entry_t inner = *entry;
    msgpack_slice_t payload;
    if (entry->operation != PROTOCOL_COMMAND) {
        return DT_MACHINE_STOP; // the group is that of another machine
    }
    if (!protocol_command_read (entry->payload, entry->payload_bytes, &inner.operation, &payload,
                                &(bool){false})) {
        msgpack_write_nil (body);
        return DTKV_CLIENT_REQ_ERROR;
    }
    inner.payload = payload.data;
    inner.payload_bytes = (uint32_t) payload.bytes;
    size_t at = s_answer_begin (body);
    int number = self->inner->ops->apply (self->inner, &inner, body);
    int code = s_answer_end (body, at, number);
    return number == DT_MACHINE_STOP ? DT_MACHINE_STOP : code;
}

static int s_check_inner (const session_machine_t *self, uint32_t operation, const uint8_t *body,
                          size_t bytes, const char **text)
{
    uint16_t number;
    msgpack_slice_t payload;
    bool unknown = false;
    if (!protocol_command_read (body, bytes, &number, &payload, &unknown)) {
        *text = "the request body must be an array [ number, bytes ], where number is below 65536";
        return DTKV_CLIENT_REQ_ERROR;
    }
    const dt_machine_ops_t *ops = self->inner->ops;
    bool writes = operation == PROTOCOL_COMMAND;
    if (ops->check &&
        ops->check (self->inner, number, payload.data, payload.bytes, &writes, text) != 0) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    return unknown ? PROTOCOL_HAS_UNKNOWN : 0;
}

static int s_check (const dt_machine_t *machine, uint32_t operation, const uint8_t *body,
                    size_t bytes, bool *writes, const char **text)
{
    const session_machine_t *self = s_of_const (machine);
    *writes = operation != PROTOCOL_QUERY && !protocol_reads_sessions (operation);
    if (operation == PROTOCOL_COMMAND || operation == PROTOCOL_QUERY) {
        return s_check_inner (self, operation, body, bytes, text);
    }
    if (protocol_is_of_sessions (operation) || protocol_reads_sessions (operation)) {
        return session_state_check (&self->options.limits, (uint16_t) operation,
                                    (msgpack_slice_t){body, bytes});
    }
    *text = "this group runs a custom state machine, which accepts only the operations command "
            "and query";
    return DT_ERR_UNKNOWN_OPERATION;
}

// Its time has come for something; whatever it appends to the reply is for nobody.
static int s_tick (session_machine_t *self, const dt_entry_t *entry, dt_buffer_t *body)
{
    const dt_machine_ops_t *ops = self->inner->ops;
    int number = 0;
    if (ops->due_ms && ops->due_ms (self->inner) <= entry->cluster_time_ms) {
        size_t before = body->bytes;
        dt_entry_t inner = *entry;
        inner.index = session_state_index (self->sessions); // as for commands
        number = ops->apply (self->inner, &inner, body);
        body->bytes = before;
    }
    return number;
}

static int s_apply (dt_machine_t *machine, const dt_entry_t *entry, dt_buffer_t *body)
{
    session_machine_t *self = s_of (machine);
    if (self->is_unusable) {
        return DT_MACHINE_STOP;
    }
    const dtkv_outcome_t outcome = session_state_apply (self->sessions, entry, body);
    int code = outcome.code;
    self->reply_index = outcome.index;
    rules_reader_note (&self->rules, session_state_rules (self->sessions), entry);
    dtkv_agreed_t agreed;
    if (entry->type == DT_ENTRY_CONFIG && dtkv_config_read (entry, &agreed)) {
        session_machine_tell_level (machine, agreed.has_level_13   ? DT_LEVEL_SAFE_DEFAULTS
                                             : agreed.has_level_11 ? DT_LEVEL_CORRECTIONS
                                                                   : 0);
        session_state_tell_sessions_max (self->sessions, agreed.sessions_max);
    }
    if (entry->type == DT_ENTRY_CLOCK && s_tick (self, entry, body) == DT_MACHINE_STOP) {
        code = DT_MACHINE_STOP;
    }
    self->term = entry->term;
    self->config_index = entry->type == DT_ENTRY_CONFIG ? entry->index : self->config_index;
    self->is_unusable = code == DT_MACHINE_STOP;
    return code;
}

static int s_query (const dt_machine_t *machine, uint16_t operation, const uint8_t *body,
                    size_t bytes, dt_buffer_t *reply)
{
    const session_machine_t *self = s_of_const (machine);
    uint16_t number;
    msgpack_slice_t payload;
    if (protocol_reads_sessions (operation)) {
        return session_state_read (self->sessions, self->who, operation, (msgpack_slice_t){body, bytes},
                                   self->cluster_ms, reply);
    }
    if (operation != PROTOCOL_QUERY ||
        !protocol_command_read (body, bytes, &number, &payload, &(bool){false})) {
        msgpack_write_nil (reply);
        return DTKV_CLIENT_REQ_ERROR;
    }
    int refusal =
        self->is_unusable ? DT_ERR_NOT_READY : session_state_may_query (self->sessions, self->who);
    if (refusal) {
        msgpack_write_nil (reply);
        return refusal;
    }
    if (self->disk) {
        session_disk_note_query (self->disk);
    }
    size_t at = s_answer_begin (reply);
    int answer = self->inner->ops->query (self->inner, number, payload.data, payload.bytes, reply);
    if (answer == DT_MACHINE_STOP && self->disk) {
        reply->bytes = at;
        msgpack_write_nil (reply);
        session_disk_fail_query ((session_machine_t *) self);
        return DT_MACHINE_STOP;
    }
    int code = s_answer_end (reply, at, answer);
    return answer == DT_MACHINE_LATER ? DT_MACHINE_LATER : code;
}

// --- what raft asks ------------------------------------------------------------------------------

static uint64_t s_reply_index (const dt_machine_t *machine)
{
    return s_of_const (machine)->reply_index;
}

static uint64_t s_applied (const dt_machine_t *machine)
{
    return session_state_log_index (s_of_const (machine)->sessions);
}

// A machine on disk is asked nothing while it is unusable.
static const dt_machine_ops_t *s_optional_ops (const session_machine_t *self)
{
    static const dt_machine_ops_t none;
    return self->disk && self->is_unusable ? &none : self->inner->ops;
}

static uint64_t s_digest (const dt_machine_t *machine)
{
    const session_machine_t *self = s_of_const (machine);
    const dt_machine_ops_t *ops = s_optional_ops (self);
    return session_state_digest (self->sessions) +
           dt_hash_mix (ops->digest ? ops->digest (self->inner) : 0);
}

static uint64_t s_due_ms (const dt_machine_t *machine)
{
    const session_machine_t *self = s_of_const (machine);
    const dt_machine_ops_t *ops = s_optional_ops (self);
    uint64_t sessions_ms = session_state_due_ms (self->sessions);
    uint64_t inner_ms = ops->due_ms ? ops->due_ms (self->inner) : UINT64_MAX;
    return sessions_ms < inner_ms ? sessions_ms : inner_ms;
}

static uint32_t s_status (const dt_machine_t *machine, dt_buffer_t *map)
{
    const session_machine_t *self = s_of_const (machine);
    const dt_machine_ops_t *ops = s_optional_ops (self);
    protocol_status_add_text (map, "machine", self->name);
    protocol_status_add_uint (map, "sessions", session_state_count (self->sessions));
    protocol_status_add_uint (map, "digest", s_digest (machine));
    return 3 + (ops->status ? ops->status (self->inner, map) : 0);
}

static void s_destroy (dt_machine_t *machine)
{
    session_machine_t *self = s_of (machine);
    session_restore_deinit (&self->restore);
    rules_reader_deinit (&self->rules);
    session_disk_destroy (self);
    self->inner->ops->destroy (self->inner);
    session_state_destroy (&self->sessions);
    free (self);
}

static const dt_machine_ops_t s_ops = {
    .speaks_protocol = true,
    .check = s_check,
    .apply = s_apply,
    .reply_index = s_reply_index,
    .query = s_query,
    .applied = s_applied,
    .digest = s_digest,
    .due_ms = s_due_ms,
    .status = s_status,
    .snapshot_begin = session_machine_snapshot_begin,
    .snapshot_next = session_machine_snapshot_next,
    .snapshot_end = session_machine_snapshot_end,
    .restore_begin = session_machine_restore_begin,
    .restore_feed = session_machine_restore_feed,
    .restore_finish = session_machine_restore_finish,
    .destroy = s_destroy,
};

void session_machine_adopt (session_machine_t *self, session_state_t *store)
{
    session_state_destroy (&self->sessions);
    self->sessions = store;
    self->term = 0;
    self->config_index = session_state_log_index (store);
    rules_reader_note (&self->rules, session_state_rules (store), NULL);
}

bool session_machine_is (const dt_machine_t *machine)
{
    return machine->ops == &s_ops;
}

const char *session_machine_name (const dt_machine_t *machine)
{
    return machine->ops == &s_ops ? s_of_const (machine)->name : NULL;
}

uint64_t session_machine_index_offset (const dt_machine_t *machine)
{
    const session_state_t *store = machine->ops == &s_ops ? s_of_const (machine)->sessions : NULL;
    return store ? session_state_index (store) - session_state_log_index (store) : 0;
}

bool session_machine_tell_time (dt_machine_t *machine, uint64_t cluster_ms)
{
    if (machine->ops != &s_ops) {
        return false;
    }
    s_of (machine)->cluster_ms = cluster_ms;
    return true;
}

void session_machine_heed (dt_machine_t *machine, rules_board_t *board)
{
    session_machine_t *self = s_of (machine);
    self->rules = (rules_reader_t){.board = board, .group_id = self->options.group_id};
}

bool session_machine_tell_who (dt_machine_t *machine, uint64_t who)
{
    if (machine->ops != &s_ops) {
        return false;
    }
    s_of (machine)->who = who;
    rules_reader_renew (&s_of (machine)->rules, session_state_rules (s_of (machine)->sessions));
    return true;
}

void session_machine_tell_level (dt_machine_t *machine, uint32_t level)
{
    if (machine->ops == &s_ops) {
        s_of (machine)->level = level;
        session_state_tell_level (s_of (machine)->sessions, level);
    }
}

void session_machine_tell_sessions_max (dt_machine_t *machine, uint32_t sessions_max)
{
    if (machine->ops == &s_ops) {
        session_state_tell_sessions_max (s_of (machine)->sessions, sessions_max);
    }
}

uint32_t session_machine_orphans (dt_machine_t *machine, uint64_t *session_ids, uint32_t count_max)
{
    if (machine->ops != &s_ops) {
        return 0;
    }
    rules_reader_renew (&s_of (machine)->rules, session_state_rules (s_of (machine)->sessions));
    return session_state_orphans (s_of (machine)->sessions, session_ids, count_max);
}

const dt_buffer_t *session_machine_why (const dt_machine_t *machine)
{
    return machine->ops == &s_ops ? session_state_refusal (s_of_const (machine)->sessions) : NULL;
}

dt_machine_t *session_machine_new (dt_machine_t *inner, const char *name,
                                   const session_options_t *options)
{
    dt_assert (!inner->ops->speaks_protocol);
    dt_assert (*name);
    dt_assert (strlen (name) <= SESSION_MACHINE_NAME_BYTES_MAX);
    session_machine_t *self = dt_zalloc (1, sizeof *self);
    self->machine.ops = &s_ops;
    self->inner = inner;
    self->options = *options;
    self->options.command = s_command;
    self->options.argument = self;
    self->sessions = session_state_new (&self->options);
    strcpy (self->name, name);
    return &self->machine;
}
