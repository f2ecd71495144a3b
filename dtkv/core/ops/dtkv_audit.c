#include "dtkv/core/ops/dtkv_audit.h"

#include <string.h>

#include "base/dt_escape.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_patch.h"
#include "dtkv/core/ops/dtkv_transaction.h"
#include "dtkv/core/tree/dtkv_node.h"
#include "raft/session/dtkv_internal.h"
#include "raft/session/dtkv_result.h"
#include "raft/session/dtkv_rules.h"
#include "transport/protocol/protocol_topic.h"

enum { NUMBER_BYTES = 20 };

// An answer as it is read, element by element.
typedef struct {
    msgpack_cursor_t cursor;
    uint32_t left; // elements not read yet
} s_answers_t;

// What an operation did at its paths.
typedef struct {
    dtkv_audit_t *audit;
    const dtkv_limits_t *limits;
    int code;             // of the operation
    msgpack_slice_t body; // of its answer
    s_answers_t answers;  // of a batch: one for each item
    uint32_t item;        // that the next one is about
    bool many;            // it may end differently from path to path, or be several ones
    bool failed;          // some of it did
} s_deed_t;

// --- text ----------------------------------------------------------------------------------------

// In place, so that the lengths of literals are known: a line takes a third less.
static inline __attribute__ ((always_inline)) void s_text (dt_buffer_t *out, const char *text)
{
    dt_buffer_append (out, text, strlen (text));
}

// printf would take longer than all the rest.
static void s_number (dt_buffer_t *out, uint64_t number)
{
    char digits[NUMBER_BYTES];
    size_t at = sizeof digits;
    for (; number >= 100; number /= 100) {
        uint64_t pair = number % 100;
        digits[--at] = (char) ('0' + pair % 10);
        digits[--at] = (char) ('0' + pair / 10);
    }
    if (number >= 10) {
        digits[--at] = (char) ('0' + number % 10);
        number /= 10;
    }
    digits[--at] = (char) ('0' + number);
    dt_buffer_append (out, digits + at, sizeof digits - at);
}

static inline __attribute__ ((always_inline)) void s_field (dt_buffer_t *out, const char *name,
                                                            uint64_t number)
{
    s_text (out, name);
    s_number (out, number);
}

// The calendar is asked once a second.
static void s_time (dtkv_audit_t *self, uint64_t wall_ms)
{
    uint64_t second = wall_ms / 1000 + 1;
    if (second != self->second) {
        dt_calendar_write (wall_ms, self->time);
        self->second = second;
    }
    char *last = &self->time[DT_CALENDAR_BYTES - 2]; // digit
    for (uint64_t i = 0, part = wall_ms % 1000; i < 3; i++, part /= 10) {
        *last-- = (char) ('0' + part % 10);
    }
    dt_buffer_append (&self->line, self->time, sizeof self->time);
}

static void s_begin (dtkv_audit_t *self, const dtkv_applied_t *applied, const char *operation)
{
    dt_buffer_t *line = &self->line;
    dt_buffer_clear (line);
    dt_buffer_clear (&self->operations);
    dt_buffer_clear (&self->codes);
    dt_buffer_append (line, self->act.data, self->act.bytes);
    s_text (line, "{\"time\":\"");
    s_time (self, applied->entry->wall_ms);
    s_field (line, "\",\"group\":", self->group_id);
    const uint64_t position = applied->entry->index;
    s_field (line, ",\"index\":", applied->index ? applied->index : position);
    if (applied->index > position) {
        s_field (line, ",\"entry\":", position);
    }
    s_field (line, ",\"principal\":\"", applied->entry->principal);
    s_text (line, "\",\"name\":");
    if (applied->name.bytes > 0) {
        dt_escape_json_bytes (line, applied->name.data, applied->name.bytes);
    } else {
        s_text (line, "null");
    }
    s_field (line, ",\"session\":", applied->entry->session_id);
    s_text (line, ",\"operation\":\"");
    s_text (line, operation);
    s_text (line, "\",\"paths\":[");
}

static bool s_is_done (int code)
{
    return code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE;
}

static void s_add_path (dtkv_audit_t *self, const uint8_t *path, size_t bytes)
{
    bool first = self->line.data[self->line.bytes - 1] == '[';
    dt_buffer_append (&self->line, ",", first ? 0 : 1);
    dt_escape_json_bytes (&self->line, path, bytes);
    raft_pacer_charge (self->pacer, DTKV_COST_VISIT_NS + bytes);
}

// In lists of their own: what was done at a path, and how that ended.
static void s_add_deed (dtkv_audit_t *self, uint16_t operation, int code)
{
    bool first = self->codes.bytes == 0;
    s_text (&self->operations, first ? "\"" : ",\"");
    s_text (&self->operations, protocol_operation_name (operation));
    s_text (&self->operations, "\"");
    s_field (&self->codes, first ? "" : ",", (uint64_t) (uint32_t) code);
}

static void s_end (dtkv_audit_t *self, const dtkv_applied_t *applied, bool nested, bool failed)
{
    dt_buffer_t *line = &self->line;
    s_text (line, "]");
    if (nested && self->operations.bytes > 0) {
        s_text (line, ",\"operations\":[");
        dt_buffer_append (line, self->operations.data, self->operations.bytes);
        s_text (line, "]");
    }
    if (failed) {
        s_text (line, ",\"codes\":[");
        dt_buffer_append (line, self->codes.data, self->codes.bytes);
        s_text (line, "]");
    }
    const dt_entry_t *entry = applied->entry;
    const msgpack_slice_t message =
        nested ? dtkv_patch_message (entry->operation, entry->payload, entry->payload_bytes)
               : (msgpack_slice_t){0};
    if (message.bytes > 0) {
        s_text (line, ",\"message\":");
        dt_escape_json_bytes (line, message.data, message.bytes);
    }
    if (applied->first_index) {
        s_field (line, ",\"repeats\":", applied->first_index);
    }
    s_field (line, ",\"code\":", (uint64_t) (uint32_t) applied->code);
    s_text (line, "}\n");
    self->known = applied->entry->index;
    self->take (self, line->data, line->bytes);
}

static void s_note_path (dt_buffer_t *paths, const uint8_t *path, uint32_t bytes)
{
    dt_buffer_append (paths, &bytes, sizeof bytes);
    dt_buffer_append (paths, path, bytes);
}

// The path that was noted at *at, which moves on to the next.
static msgpack_slice_t s_next_path (const dt_buffer_t *paths, size_t *at)
{
    uint32_t bytes;
    memcpy (&bytes, paths->data + *at, sizeof bytes);
    *at += sizeof bytes + bytes;
    return (msgpack_slice_t){paths->data + *at - bytes, bytes};
}

// --- what an operation did -----------------------------------------------------------------------

static void s_open_answers (s_answers_t *self, msgpack_slice_t body)
{
    msgpack_cursor_init (&self->cursor, body.data, body.bytes);
    bool many = msgpack_cursor_kind (&self->cursor) == MSGPACK_KIND_ARRAY;
    self->left = many ? msgpack_cursor_array (&self->cursor) : 0;
}

// The next [ code, body ]. False: the answer does not tell.
static bool s_next_answer (s_answers_t *self, int *code, msgpack_slice_t *body)
{
    if (self->left == 0 || msgpack_cursor_array (&self->cursor) != 2) {
        return false;
    }
    self->left--;
    *code = (int) msgpack_cursor_uint_max (&self->cursor, DTKV_RESULT_COUNT);
    *body = msgpack_cursor_object (&self->cursor, MSGPACK_DEPTH_MAX - 2);
    return self->cursor.rc == 0;
}

// The content of an answer that is a str or bin.
static msgpack_slice_t s_bytes_or (msgpack_slice_t body, msgpack_slice_t otherwise)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (body.data, body.bytes);
    return msgpack_cursor_has_bytes (&cursor) ? msgpack_cursor_bytes (&cursor) : otherwise;
}

static void s_on_place (void *context, const dtkv_place_t *place)
{
    s_deed_t *self = context;
    int code = self->code;
    msgpack_slice_t body = self->body;
    while (self->item <= place->item && s_next_answer (&self->answers, &code, &body)) {
        self->item++;
    }
    msgpack_slice_t path = {place->path.data, place->path.bytes};
    if ((place->flags & PROTOCOL_FLAG_SEQUENTIAL) &&
        s_is_done (code)) { // the answer has the whole name
        path = s_bytes_or (body, path);
    }
    s_add_path (self->audit, path.data, path.bytes);
    if (self->many) {
        s_add_deed (self->audit, place->operation, code);
        self->failed |= !s_is_done (code);
    }
}

// The values that went with the next range. Its directory would not tell who removed a key: most of
// what is in there has stayed.
static void s_tell_range (const s_deed_t *self)
{
    dtkv_audit_t *audit = self->audit;
    for (msgpack_slice_t path; (path = s_next_path (&audit->ranges, &audit->ranges_told)).bytes;) {
        s_add_path (audit, path.data, path.bytes);
        if (self->many) {
            s_add_deed (audit, PROTOCOL_RANGE_REMOVE, self->code);
        }
    }
}

// A timer or a producer is told by the path of its key. The reply has a name that was made up.
static void s_tell_member (s_deed_t *self, uint16_t operation, const dtkv_request_t *request)
{
    const msgpack_slice_t name = s_bytes_or (self->body, request->publish.name);
    dt_buffer_t path = {0};
    dt_buffer_append (&path, request->path.data, request->path.bytes);
    if (name.bytes > 0 && name.bytes <= PROTOCOL_TIMER_NAME_BYTES_MAX) {
        dt_buffer_printf (&path, ".%s.", dtkv_definition (operation)->members);
        dt_buffer_append (&path, name.data, name.bytes);
    }
    s_on_place (self, &(dtkv_place_t){.operation = operation,
                                      .path = {.data = path.data, .bytes = (uint32_t) path.bytes}});
    dt_buffer_deinit (&path);
}

// An operation that is no transaction and has no guards.
static void s_tell_deed (s_deed_t *self, uint16_t operation, const dtkv_request_t *request)
{
    if (operation == PROTOCOL_RANGE_REMOVE &&
        self->audit->ranges_told < self->audit->ranges.bytes) {
        s_tell_range (self);
        return;
    }
    self->item = 0;
    self->answers = (s_answers_t){0};
    const dtkv_definition_t *definition = dtkv_definition (operation);
    if (definition->members) {
        s_tell_member (self, operation, request);
        return;
    }
    if (definition->list_changes && s_is_done (self->code)) {
        definition->list_changes (*request, s_on_place, self);
        return;
    }
    if (protocol_row (operation)->paths == PROTOCOL_PATHS_ITEMS) {
        s_open_answers (&self->answers, self->body);
    }
    dtkv_visit (operation, request, self->limits, s_on_place, self);
}

typedef struct {
    s_deed_t deed;
    s_answers_t answers; // of the operations
    int code;            // of the transaction
} s_transaction_t;

static void s_tell_transaction (s_deed_t *deed, const dtkv_request_t *request);

static void s_on_operation (void *context, uint16_t operation, msgpack_slice_t body)
{
    s_transaction_t *self = context;
    self->deed.code = self->code;
    self->deed.body = (msgpack_slice_t){0};
    (void) s_next_answer (&self->answers, &self->deed.code, &self->deed.body);
    dtkv_request_t request;
    if (protocol_is (operation, PROTOCOL_KIND_WRITE) &&
        !dtkv_request_decode (&request, operation, body.data, body.bytes, self->deed.limits)) {
        if (operation == PROTOCOL_TRANSACTION) { // nests no deeper than it was checked for
            self->deed.body = s_bytes_or (self->deed.body, (msgpack_slice_t){0}); // It is in a bin.
            s_tell_transaction (&self->deed, &request);
        } else {
            s_tell_deed (&self->deed, operation, &request);
        }
    }
}

// The branch that was carried out, or both if none was.
static void s_tell_transaction (s_deed_t *deed, const dtkv_request_t *request)
{
    s_transaction_t self = {.deed = *deed, .code = deed->code};
    s_answers_t answer;
    s_open_answers (&answer, deed->body);
    if (answer.left == 2) {
        bool hold = msgpack_cursor_bool (&answer.cursor);
        s_open_answers (&self.answers, msgpack_cursor_object (&answer.cursor, MSGPACK_DEPTH_MAX));
        dtkv_transaction_visit_branch (request->items, hold, s_on_operation, &self);
    } else {
        dtkv_transaction_visit (request->items, NULL, s_on_operation, &self);
    }
    deed->failed = self.deed.failed;
}

// Without its guards, in place. Returns 0, or what is wrong with it.
static int s_decode (const dt_entry_t *entry, const dtkv_limits_t *limits, uint16_t *operation,
                     dtkv_request_t *request)
{
    *operation = entry->operation;
    int code =
        dtkv_request_decode (request, *operation, entry->payload, entry->payload_bytes, limits);
    if (!code && *operation == PROTOCOL_GUARDED) {
        const msgpack_slice_t body = request->guarded.body;
        *operation = request->guarded.operation;
        code = dtkv_request_decode (request, *operation, body.data, body.bytes, limits);
    }
    return code;
}

static void s_tell_gone (dtkv_audit_t *self)
{
    for (size_t at = 0; at < self->gone.bytes;) {
        const msgpack_slice_t path = s_next_path (&self->gone, &at);
        s_add_path (self, path.data, path.bytes);
    }
}

static bool s_is_of_tree (uint16_t operation)
{
    return protocol_is (operation, PROTOCOL_KIND_WRITE) &&
           protocol_row (operation)->paths != PROTOCOL_PATHS_NONE;
}

static const char *s_name (uint16_t operation)
{
    const dtkv_internal_row_t *internal = dtkv_internal_row (operation);
    const char *name = internal ? internal->audit_name : protocol_operation_name (operation);
    return name ? name : "unknown";
}

static void s_tell_write (dtkv_audit_t *self, const dtkv_applied_t *applied,
                          const dtkv_limits_t *limits)
{
    uint16_t asked = applied->entry->operation;
    s_begin (self, applied, s_name (asked));
    s_tell_gone (self);
    if (asked == DTKV_RULES_COPY) {
        s_add_path (self, (const uint8_t *) DTKV_ACCESS_PATH, strlen (DTKV_ACCESS_PATH));
    }
    // What a transaction removed before it failed is there again.
    self->ranges_told = s_is_done (applied->code) ? 0 : self->ranges.bytes;
    s_deed_t deed = {
        .audit = self, .limits = limits, .code = applied->code, .body = applied->reply};
    dtkv_request_t request;
    uint16_t operation = asked;
    if (s_is_of_tree (asked) && !s_decode (applied->entry, limits, &operation, &request)) {
        deed.many =
            operation != asked || request.item_count > 0 || operation == PROTOCOL_TRANSACTION;
        if (operation == PROTOCOL_TRANSACTION) {
            s_tell_transaction (&deed, &request);
        } else {
            s_tell_deed (&deed, operation, &request);
        }
    }
    s_end (self, applied,
           operation != asked || operation == PROTOCOL_TRANSACTION ||
               dtkv_definition (operation)->list_changes,
           deed.failed && s_is_done (applied->code));
}

// --- from outside --------------------------------------------------------------------------------

void dtkv_audit_deinit (dtkv_audit_t *self)
{
    dt_buffer_deinit (&self->gone);
    dt_buffer_deinit (&self->ranges);
    dt_buffer_deinit (&self->act);
    dt_buffer_deinit (&self->line);
    dt_buffer_deinit (&self->operations);
    dt_buffer_deinit (&self->codes);
}

void dtkv_audit_note_gone (dtkv_audit_t *self, const uint8_t *path, uint32_t bytes)
{
    s_note_path (&self->gone, path, bytes);
}

// False: the paths do not all fit.
static bool s_note_values (dtkv_audit_t *self, const dtkv_path_t *directory,
                           const dtkv_order_t *children, dtkv_range_span_t span)
{
    if (self->ranges.bytes + span.values * directory->bytes > DTKV_AUDIT_RANGE_BYTES_MAX) {
        return false;
    }
    dt_buffer_t path = {0};
    dt_buffer_append (&path, directory->data, directory->bytes);
    dt_buffer_append (&path, ".", directory->bytes ? 1 : 0);
    const size_t name_at = path.bytes;
    while (span.values > 0 && self->ranges.bytes <= DTKV_AUDIT_RANGE_BYTES_MAX) {
        const dtkv_node_t *node = dtkv_range_span_take (&span, children);
        path.bytes = name_at;
        dt_buffer_append (&path, dtkv_node_name (node), node->name_bytes);
        s_note_path (&self->ranges, path.data, (uint32_t) path.bytes);
        raft_pacer_charge (self->pacer, DTKV_COST_VISIT_NS + path.bytes / DTKV_COST_BYTES_PER_NS);
    }
    dt_buffer_deinit (&path);
    return span.values == 0;
}

void dtkv_audit_note_range (dtkv_audit_t *self, const dtkv_path_t *directory,
                            const dtkv_order_t *children, const dtkv_range_span_t *spans,
                            size_t count, bool names_values)
{
    const size_t before = self->ranges.bytes;
    for (size_t i = 0; names_values && i < count; i++) {
        names_values = s_note_values (self, directory, children, spans[i]);
    }
    if (!names_values) {
        self->ranges.bytes = before;
        if (directory->bytes > 0) {
            s_note_path (&self->ranges, directory->data, directory->bytes);
        }
    }
    s_note_path (&self->ranges, (const uint8_t *) "", 0);
}

void dtkv_audit_note_act (dtkv_audit_t *self, const dtkv_act_t *act)
{
    dtkv_act_write (&self->act, act);
}

// Clients say all the time that they and their locks are still there.
static bool s_is_sign_of_life (const dtkv_applied_t *applied)
{
    const protocol_row_t *row = protocol_row (applied->entry->operation);
    return applied->code == DTKV_SUCCESS && row && row->audit == PROTOCOL_AUDIT_FAILED;
}

// Before a backup, dtctl renews the session INT64_MAX, which cannot exist. It wants only the rules
// that a leader puts in front of any write.
static bool s_is_empty_write (const dtkv_applied_t *applied)
{
    const dt_entry_t *entry = applied->entry;
    if (entry->operation != PROTOCOL_SESSION_KEEPALIVE || applied->code != DTKV_SESSION_UNKNOWN) {
        return false;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (entry->payload, entry->payload_bytes);
    return msgpack_cursor_array (&cursor) > 0 && msgpack_cursor_uint (&cursor) == INT64_MAX;
}

void dtkv_audit_tell (dtkv_audit_t *self, const dtkv_applied_t *applied,
                      const dtkv_limits_t *limits)
{
    const dt_entry_t *entry = applied->entry;
    const dtkv_internal_row_t *internal = dtkv_internal_row (entry->operation);
    if (entry->index <= self->known || applied->code < 0) {
        // Its line is there, or the machine stops before it.
    } else if (entry->type == DT_ENTRY_CLOCK && self->gone.bytes > 0) {
        s_begin (self, applied, "expire");
        s_tell_gone (self);
        s_end (self, applied, false, false);
    } else if (entry->type == DT_ENTRY_COMMAND && !s_is_sign_of_life (applied) &&
               !s_is_empty_write (applied) && (!internal || internal->audit_name)) {
        s_tell_write (self, applied, limits);
    }
    dt_buffer_clear (&self->gone);
    dt_buffer_clear (&self->ranges);
    dt_buffer_clear (&self->act);
}

void dtkv_audit_tell_applied (dtkv_audit_t *self, const session_applied_t *applied)
{
    const dtkv_outcome_t *outcome = applied->outcome;
    const dtkv_principal_t *who = applied->who;
    dt_entry_t logged = *applied->entry;
    logged.index = applied->log_index;
    // What nobody asked for is not what `anyone` did.
    const bool asked = logged.type == DT_ENTRY_COMMAND && logged.operation != DTKV_RULES_COPY;
    const dtkv_applied_t line = {
        .entry = &logged,
        .index = applied->index,
        .code = outcome->code,
        .first_index = outcome->repeated ? outcome->index : 0,
        .reply = applied->reply,
        .name = who && asked ? (msgpack_slice_t){who->name, who->name_bytes} : (msgpack_slice_t){0},
    };
    dtkv_audit_tell (self, &line, applied->limits);
}

static void s_write_place (dt_buffer_t *out, uint32_t group_id, uint64_t index, uint64_t wall_ms)
{
    char time[DT_CALENDAR_BYTES];
    dt_calendar_write (wall_ms, time);
    s_text (out, "{\"time\":\"");
    dt_buffer_append (out, time, sizeof time);
    s_field (out, "\",\"group\":", group_id);
    s_field (out, ",\"index\":", index);
}

void dtkv_audit_write_missing (dt_buffer_t *out, uint32_t group_id, uint64_t from, uint64_t to,
                               uint64_t wall_ms)
{
    s_write_place (out, group_id, to, wall_ms);
    s_field (out, ",\"missing_from\":", from);
    s_text (out, "}\n");
}

void dtkv_audit_write_complete (dt_buffer_t *out, uint32_t group_id, uint64_t index,
                                uint64_t wall_ms)
{
    s_write_place (out, group_id, index, wall_ms);
    s_text (out, ",\"complete\":true}\n");
}

// Read a name and the number behind it.
static bool s_take_field (const uint8_t **at, const uint8_t *end, const char *name,
                          uint64_t *number)
{
    size_t bytes = strlen (name);
    if ((size_t) (end - *at) <= bytes || memcmp (*at, name, bytes) != 0) {
        return false;
    }
    const uint8_t *first = *at += bytes;
    *number = 0;
    while (*at < end && **at >= '0' && **at <= '9') {
        uint64_t digit = (uint64_t) (*(*at)++ - '0');
        if (*number > (UINT64_MAX - digit) / 10) {
            return false;
        }
        *number = *number * 10 + digit;
    }
    return *at > first;
}

bool dtkv_audit_read_place (const uint8_t *line, size_t bytes, uint32_t *group_id, uint64_t *index)
{
    enum { TIME_AT = 9 }; // behind {"time":"
    const uint8_t *at = line + TIME_AT + DT_CALENDAR_BYTES;
    uint64_t group = 0;
    uint64_t entry = 0;
    if (bytes <= TIME_AT + DT_CALENDAR_BYTES || memcmp (line, "{\"time\":\"", TIME_AT) != 0 ||
        line[bytes - 1] != '}' || !s_take_field (&at, line + bytes, "\",\"group\":", &group) ||
        !s_take_field (&at, line + bytes, ",\"index\":", &entry) || group > UINT32_MAX) {
        return false;
    }
    uint64_t position;
    *group_id = (uint32_t) group;
    *index = s_take_field (&at, line + bytes, ",\"entry\":", &position) ? position : entry;
    return true;
}
