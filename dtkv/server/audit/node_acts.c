#include "dtkv/server/audit/node_acts.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_escape.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_wire.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_code.h"

enum {
    DOWNLOADS = 32,    // snapshots that are remembered as being fetched
    NAME_BYTES = 200,  // of a principal in a line of the log
    PIECE_BYTES = 600, // of details in a line of the log
};

// A client that fetches a snapshot, piece by piece.
typedef struct {
    uint64_t who;
    uint64_t index;
    uint32_t group_id;
} s_download_t;

// The kinds of acts whose lines are limited.
typedef enum { S_REFUSALS, S_CHANGES, S_KINDS } s_kind_t;

typedef struct {
    uint64_t owner; // A client key for refusals, and a principal for changes.
    uint64_t key;   // What the first connection proved.
    uint64_t acts;  // With a line or without.
} s_allowance_t;

// The acts of one kind in one period. A zeroed one has seen none.
typedef struct {
    int64_t from_ns; // when the period began: with its first act
    uint32_t count;  // allowances in use; number NODE_ACTS_KEYS_MAX is the shared one
    s_allowance_t allowances[NODE_ACTS_KEYS_MAX + 1];
} s_limit_t;

struct node_acts {
    const dt_env_t *env;  // borrowed
    node_audit_t *audit;  // borrowed; NULL: acts go to the log
    rules_board_t *rules; // borrowed
    uint64_t started_ms;  // wall clock
    pthread_mutex_t lock; // of what follows
    s_limit_t limits[S_KINDS];
    s_download_t downloads[DOWNLOADS];
    uint32_t next_download; // the one to be replaced next
};

// --- where lines go ------------------------------------------------------------------------------

static void s_write_heading (dt_buffer_t *out, const dtkv_act_t *act)
{
    const char *result = protocol_code ((int) act->code)->name;
    dt_escape (out, act->name.data, act->name.bytes, "");
    out->bytes = out->bytes < NAME_BYTES ? out->bytes : NAME_BYTES;
    if (act->key > DTKV_ACCESS_LOCAL) {
        dt_buffer_printf (out, " (key %016" PRIx64 ")", act->key);
    }
    dt_buffer_printf (out, "%s%s", out->bytes > 0 ? ": " : "", act->operation);
    if (act->group_id) {
        dt_buffer_printf (out, ", group %" PRIu32, act->group_id);
    }
    if (dtkv_act_is_done (act->code)) {
        dt_buffer_printf (out, ": done");
    } else {
        dt_buffer_printf (out, ": failed with %s", result ? result : "an unknown code");
    }
}

// Refusals have another level than acts. The log thins each level by itself, so they cannot crowd
// acts out. A change of settings passes any log-level, or silencing the log would leave no trace.
static dt_log_level_t s_level (const node_acts_t *self, const dtkv_act_t *act)
{
    if (!dtkv_act_is_done (act->code)) {
        return DT_LOG_WARN;
    }
    dt_log_level_t least = dt_env_log_level (self->env);
    bool sets = strcmp (act->operation, protocol_operation_name (PROTOCOL_NODE_SET)) == 0;
    return sets && least > DT_LOG_INFO ? least : DT_LOG_INFO;
}

// Long details take several lines, but those of a team are cut off after the first.
static void s_log (const node_acts_t *self, const dtkv_act_t *act)
{
    dt_buffer_t heading = {0};
    dt_buffer_t details = {0}; // Escaped, and not yet logged.
    s_write_heading (&heading, act);
    size_t offset = 0; // In the act's details.
    bool is_first = true;
    do {
        while (details.bytes <= PIECE_BYTES && offset < act->details.bytes) {
            const msgpack_slice_t piece = dtkv_act_next_piece (act, offset);
            dt_escape (&details, piece.data, piece.bytes, "");
            offset += piece.bytes;
        }
        size_t bytes = details.bytes < PIECE_BYTES ? details.bytes : PIECE_BYTES;
        while (bytes < details.bytes && (details.data[bytes] & 0xc0) == 0x80) {
            bytes--; // not in the middle of a character
        }
        dt_log (self->env, s_level (self, act), "audit", "%.*s%s%.*s%s", (int) heading.bytes,
                (const char *) heading.data,
                !is_first   ? " (continued): "
                : bytes > 0 ? ": "
                            : "",
                (int) bytes, bytes > 0 ? (const char *) details.data : "",
                act->is_of_team && bytes < details.bytes ? "..." : "");
        is_first = false;
        details.bytes -= bytes;
        if (details.bytes > 0) {
            memmove (details.data, details.data + bytes, details.bytes);
        }
    } while (details.bytes > 0 && !act->is_of_team);
    dt_buffer_deinit (&heading);
    dt_buffer_deinit (&details);
}

// While the audit file fails, its lines exist in memory only. No replay could bring this one back,
// so the log gets it too.
static void s_record (const node_acts_t *self, const dtkv_act_t *act)
{
    if (!self->audit || !node_audit_take_act (self->audit, act)) {
        s_log (self, act);
    }
}

// Record an act of the client in act->key, under the name that the rules have for it now, unless
// the act has a name already.
static void s_record_by_key (const node_acts_t *self, dtkv_act_t *act)
{
    static const dtkv_access_t no_rules = {
        .anyone = {.name = (const uint8_t *) DTKV_ACCESS_ANYONE,
                   .name_bytes = sizeof DTKV_ACCESS_ANYONE - 1},
    };
    rules_edition_t *edition = NULL;
    rules_board_take (self->rules, &edition);
    const dtkv_principal_t *who =
        dtkv_access_who (edition ? &edition->access : &no_rules, act->key);
    act->wall_ms = (uint64_t) self->env->wall_ms (self->env);
    act->principal = who->number;
    if (!act->name.data) {
        act->name = (msgpack_slice_t){who->name, who->name_bytes};
    }
    s_record (self, act);
    rules_edition_release (&edition);
}

// --- floods --------------------------------------------------------------------------------------

static void s_record_left_out (const node_acts_t *self, s_kind_t kind, const s_limit_t *limit)
{
    for (uint32_t i = 0; i < limit->count; i++) {
        const uint64_t acts = limit->allowances[i].acts;
        if (acts <= NODE_ACTS_LINES_MAX) {
            continue;
        }
        bool shared = i == NODE_ACTS_KEYS_MAX;
        dt_buffer_t details = {0};
        dt_buffer_printf (&details, "%" PRIu64 " more %s%s were not recorded individually%s",
                          acts - NODE_ACTS_LINES_MAX,
                          kind == S_REFUSALS ? "refused requests" : "changes",
                          shared ? " from various client keys" : "",
                          kind == S_REFUSALS ? "" : "; set audit-file to record them all");
        dtkv_act_t act = {
            .operation = kind == S_REFUSALS ? "refusals_left_out" : "changes_left_out",
            .key = shared ? DTKV_ACCESS_NOBODY : limit->allowances[i].key,
            .details = {details.data, details.bytes},
        };
        s_record_by_key (self, &act);
        dt_buffer_deinit (&details);
    }
}

void node_acts_watch (node_acts_t *self)
{
    for (s_kind_t kind = 0; kind < S_KINDS; kind++) {
        s_limit_t ended, *limit = &self->limits[kind];
        pthread_mutex_lock (&self->lock);
        const int64_t now_ns = self->env->now_ns (self->env);
        bool is_over = limit->count > 0 && now_ns - limit->from_ns >= NODE_ACTS_PERIOD_NS;
        if (is_over) {
            ended = *limit;
            *limit = (s_limit_t){0};
        }
        pthread_mutex_unlock (&self->lock);
        if (is_over) {
            s_record_left_out (self, kind, &ended);
        }
    }
}

static bool s_is_within_limit (node_acts_t *self, const dtkv_act_t *act)
{
    const bool is_done = dtkv_act_is_done (act->code);
    if (is_done && !act->is_of_team) {
        return true;
    }
    const uint64_t owner = is_done ? act->principal : act->key;
    node_acts_watch (self);
    pthread_mutex_lock (&self->lock);
    s_limit_t *limit = &self->limits[is_done ? S_CHANGES : S_REFUSALS];
    limit->from_ns = limit->count > 0 ? limit->from_ns : self->env->now_ns (self->env);
    uint32_t at = 0;
    while (at < limit->count && at < NODE_ACTS_KEYS_MAX && limit->allowances[at].owner != owner) {
        at++;
    }
    if (at == limit->count) {
        limit->allowances[limit->count++] = (s_allowance_t){.owner = owner, .key = act->key};
    }
    const bool within = ++limit->allowances[at].acts <= NODE_ACTS_LINES_MAX;
    pthread_mutex_unlock (&self->lock);
    return within;
}

// --- which requests are acts ---------------------------------------------------------------------

// Whether a request that was answered with this code gets a line. All administrative operations do,
// except for those that only look at the node: they get a line only when they are denied.
static bool s_is_act (uint32_t operation, uint32_t code)
{
    // After NOT_LEADER the client asks the leader, which records the outcome.
    return net_is_administrative (operation) && code != (uint32_t) -DT_ERR_NOT_LEADER &&
           (protocol_row (operation)->audit != PROTOCOL_AUDIT_DENIED ||
            code == (uint32_t) -DT_ERR_DENIED);
}

// A backup gets one line, not one for each piece. A client that skips the first piece gets one too.
static bool s_continues_download (node_acts_t *self, const net_act_t *request)
{
    uint64_t index;
    uint64_t offset;
    const bool is_messages = request->operation == PROTOCOL_TOPIC_FILE_READ;
    if ((request->operation != PROTOCOL_SNAPSHOT_READ && !is_messages) ||
        !dtkv_act_is_done (request->code) ||
        protocol_piece_read (request->body, &index, &offset) != 0) {
        return false;
    }
    bool known = false;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < DOWNLOADS && !known; i++) {
        const s_download_t *download = &self->downloads[i];
        known = download->who == request->who && download->index == index &&
                download->group_id == request->group_id;
    }
    if (!known) {
        self->downloads[self->next_download++ % DOWNLOADS] =
            (s_download_t){request->who, index, request->group_id};
    }
    pthread_mutex_unlock (&self->lock);
    return known && (is_messages || offset > 0);
}

// A node with backup-dir reads the log of every group every few seconds, and logs what comes of that.
static bool s_is_shipping (const net_act_t *request)
{
    return request->operation == PROTOCOL_LOG_READ && request->by_node != 0 &&
           request->code != (uint32_t) -DT_ERR_DENIED;
}

// `dtctl group add` first asks each node whether anything is in the way.
static bool s_is_passed_check (const net_act_t *request)
{
    enum { FLAGS_AT = 3 };
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, request->body.data, request->body.bytes);
    if (request->operation != PROTOCOL_GROUP_ADD || !dtkv_act_is_done (request->code) ||
        msgpack_cursor_array (&cursor) <= FLAGS_AT) {
        return false;
    }
    for (int i = 0; i < FLAGS_AT; i++) {
        msgpack_cursor_skip (&cursor, MSGPACK_REQUEST_DEPTH_MAX);
    }
    return (msgpack_cursor_uint (&cursor) & PROTOCOL_GROUP_CHECK) != 0;
}

// The details of plan_submit. False if the request is another one, or is malformed.
static bool s_describe_plan (dt_buffer_t *details, const net_act_t *request)
{
    if (request->operation != PROTOCOL_PLAN_SUBMIT) {
        return false;
    }
    cluster_goal_t goal = {0};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, request->body.data, request->body.bytes);
    msgpack_cursor_array (&cursor);
    cluster_wire_read_goal (&goal, &cursor);
    msgpack_cursor_uint (&cursor);
    const bool is_dry_run =
        msgpack_cursor_kind (&cursor) == MSGPACK_KIND_BOOL
            ? msgpack_cursor_bool (&cursor)
            : !msgpack_cursor_take_nil (&cursor) && msgpack_cursor_uint (&cursor) == 1;
    if (cursor.rc != 0) {
        return false;
    }
    if (is_dry_run) {
        dt_buffer_printf (details, "dry run: ");
    } else if (request->plan_id != 0) {
        dt_buffer_printf (details, "plan %" PRIu64 ": ", request->plan_id);
    }
    cluster_goal_describe (&goal, details);
    return true;
}

void node_acts_take_request (void *argument, const net_act_t *request)
{
    node_acts_t *self = argument;
    bool was_entry = protocol_is (request->operation, PROTOCOL_KIND_WRITE) && request->index > 0;
    if (!s_is_act (request->operation, request->code) || was_entry || s_is_passed_check (request) ||
        s_is_shipping (request) || s_continues_download (self, request) ||
        !s_is_within_limit (self, &(dtkv_act_t){.key = request->who, .code = request->code})) {
        return;
    }
    dt_buffer_t details = {0};
    if (!s_describe_plan (&details, request)) {
        dtkv_act_describe (&details, request->operation, request->body);
    }
    if (!dtkv_act_is_done (request->code)) {
        dtkv_act_shorten (&details);
    }
    dtkv_act_t act = {
        .operation = protocol_operation_name (request->operation),
        .group_id = request->group_id,
        .key = request->who,
        .details = {details.data, details.bytes},
        .code = request->code,
    };
    char node[sizeof "node 4294967295"];
    if (request->by_node != 0) {
        snprintf (node, sizeof node, "node %" PRIu32, request->by_node);
        act.name = (msgpack_slice_t){(const uint8_t *) node, strlen (node)};
    }
    s_record_by_key (self, &act);
    dt_buffer_deinit (&details);
}

void node_acts_take_entry (void *argument, const dtkv_act_t *act)
{
    node_acts_t *self = argument;
    if (act->wall_ms >= self->started_ms && s_is_within_limit (self, act)) {
        s_log (self, act);
    }
}

// --- the whole -----------------------------------------------------------------------------------

node_acts_t *node_acts_new (const dt_env_t *env, node_audit_t *audit, rules_board_t *rules)
{
    node_acts_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->audit = audit;
    self->rules = rules;
    self->started_ms = (uint64_t) env->wall_ms (env);
    pthread_mutex_init (&self->lock, NULL);
    return self;
}

void node_acts_destroy (node_acts_t **self_p)
{
    node_acts_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        for (s_kind_t kind = 0; kind < S_KINDS; kind++) {
            s_record_left_out (self, kind, &self->limits[kind]);
        }
        pthread_mutex_destroy (&self->lock);
        free (self);
    }
}
