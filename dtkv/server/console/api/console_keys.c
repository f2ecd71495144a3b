// console_keys - one key: read, written, removed, on conditions.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_text.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/client/dt_client_txn.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/server/console/api/console_caller.h"
#include "dtkv/server/console/api/console_masks.h"
#include "dtkv/server/console/api/console_moment.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_path.h"
#include "dtkv/server/console/api/console_rewrite.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/access/access_writer.h"
#include "dtkv/service/tree/document_marks.h"
#include "dtkv/service/tree/document_put.h"
#include "dtkv/service/txn/txn_json.h"

// --- reading -------------------------------------------------------------------------------------

// A program that wants a value must not take a list for one.
static void s_lead_to_directory (console_call_t *self)
{
    dt_buffer_t place = {0};
    dt_buffer_printf (&place, "%s/v1/keys/", console_clients_options (self->clients)->prefix);
    console_path_write (&place, self->path.data, self->path.bytes);
    dt_buffer_printf (&place, "/%s", console_call_is_stale (self) ? "?stale" : "");
    if (self->reading.max_age_ms > 0) {
        dt_buffer_printf (&place, "&max_age_ms=%" PRIu32, self->reading.max_age_ms);
    }
    dt_buffer_append (&place, "", 1);
    http_answer_header (self->answer, "Location", (char *) place.data);
    console_refuse (self, 307, DT_DIR_EXISTS,
                    "this is a directory; request it with a slash at the end");
    dt_buffer_deinit (&place);
}

static void s_show_value (console_call_t *self, const dt_node_t *node)
{
    // Text of users: no browser may take it for a page, nor run what stands in it.
    const bool is_text = dt_utf8_is_valid (node->value.data, node->value.bytes);
    self->answer->type = is_text ? "text/plain; charset=utf-8" : "application/octet-stream";
    self->answer->status = 200;
    dt_buffer_append (&self->answer->body, node->value.data, node->value.bytes);
}

// The page also learns whether a directory is secret.
static void s_mask (console_call_t *self, const dt_node_t *node, uint64_t at, bool reveals,
                    json_t *shown)
{
    console_masks_t masks;
    dt_buffer_t prefix = {0};
    console_masks_init (&masks, self, console_call_is_from_page (self), reveals);
    console_masks_recall (&masks, at);
    if (!console_is_directory (node)) {
        (void) console_mask (&masks, console_call_path (self), shown);
    } else if (masks.is_on &&
               document_secrets_has (&masks.secrets,
                                     document_own_prefix (&prefix, console_call_path (self)))) {
        json_object_set_new (shown, "secret", json_true ());
    }
    dt_buffer_deinit (&prefix);
    console_masks_deinit (&masks);
}

static void s_show (console_call_t *self, const dt_result_t *result, uint64_t at, bool meta,
                    bool reveals)
{
    dt_node_t node;
    bool past = console_call_has (self, "at");
    if (!dt_result_node (result, &node)) {
        console_fail (self, DT_MALFORMED, NULL);
        return;
    }
    if (!meta && !node.has_value && past) {
        console_refuse (self, 409, DT_DIR_EXISTS,
                        "the path was a directory at the requested index, so it had no value");
        return;
    }
    if (!meta && (!node.has_value || console_is_directory (&node))) {
        s_lead_to_directory (self);
        return;
    }
    const uint64_t tag =
        console_is_directory (&node) && !past ? result->index : node.meta.modify_index;
    if (!past || tag != 0) { // A kept version has no metadata.
        console_answer_tag (self, tag);
    }
    console_condition_t condition = self->condition;
    condition.match = console_matched_index (self, &node, tag) ? NULL : condition.match;
    switch (console_condition_judge (&condition, tag, true)) {
    case CONSOLE_SAME_AS_IS:
        console_answer_empty (self, 304);
        return;
    case CONSOLE_FAILS:
        console_fail (self, DT_CAS_MISMATCH, NULL);
        return;
    case CONSOLE_HOLDS:
        break;
    }
    if (meta && !console_call_charge_json (self, 1, node.value.bytes)) {
        return;
    }
    if (meta) {
        json_t *shown = console_json_node (console_call_path (self), &node, true,
                                           past ? UINT64_MAX : dt_result_left_ms (result));
        json_t *names = json_object ();
        if (!console_call_is_stale (self)) { // Looking up the name needs a quorum.
            access_find_writer (names, json_string_value (json_object_get (shown, "writer")),
                                self->client, (dt_call_options_t){0});
        }
        console_json_name_writer (shown, names);
        json_decref (names);
        s_mask (self, &node, at, reveals, shown);
        console_answer_json (self, 200, shown);
    } else {
        s_show_value (self, &node);
    }
}

static void s_get (console_call_t *self)
{
    static const char *const parameters[] = {"at", "meta", "stale", "max_age_ms", "reveal", NULL};
    uint64_t at = 0;
    bool meta, types, reveals;
    if (!console_call_flag (self, "meta", &meta) || !console_call_flag (self, "types", &types)) {
        return;
    }
    if (self->directory && types) {
        console_documents_get_types (self);
        return;
    }
    if (self->directory && !meta) {
        console_list (self);
        return;
    }
    const bool needs_meta = meta || self->condition.match || self->condition.none_match;
    if (!console_call_allows (self, parameters) || !console_call_flag (self, "reveal", &reveals) ||
        !console_moment_at (self, needs_meta ? DOCUMENT_PAST_NODE : DOCUMENT_PAST_VALUE, &at)) {
        return;
    }
    bool past = console_call_has (self, "at");
    const dt_call_options_t options = console_call_reading (self, DT_META);
    const dt_bytes_t path = console_call_path (self);
    int code = past ? dt_client_get_at (self->client, path, at, &options, console_reply (self))
                    : dt_client_get (self->client, path, &options, console_reply (self));
    if (past && !needs_meta && (code == DT_COMPACTED || code == DT_CLIENT_REQ_ERROR)) {
        // In a sharded tree, kept versions may have the value.
        const dt_call_options_t plain = console_call_reading (self, 0);
        code = dt_client_get_at (self->client, path, at, &plain, console_reply (self));
    }
    console_answer_index (self, self->result ? self->result->index : 0);
    if (dt_code_is_success (code)) {
        s_show (self, self->result, at, meta, reveals);
    } else if (code == DT_CLIENT_REQ_ERROR && past) {
        console_refuse (self, 400, code, "the requested index is in the future");
    } else {
        console_fail_reply (self, code);
    }
}

void console_keys_get (console_call_t *self)
{
    console_stale_run (self, s_get);
}

// --- writing -------------------------------------------------------------------------------------

// What is to become of a key.
typedef enum { S_PUT, S_MKDIR, S_REMOVE } s_what_t;

typedef struct {
    s_what_t what;
    dt_bytes_t value;
    uint32_t flags;
    uint64_t ttl_ms;  // Of a put, or 0.
    uint64_t session; // Likewise.
    document_choice_t choice;
    service_caller_t *caller; // Of a put.
    bool *has_tried;          // Of a removal.
} s_write_t;

static void s_add (dt_txn_t *txn, dt_bytes_t path, const s_write_t *write)
{
    if (write->session != 0) {
        dt_txn_put_attached (txn, path, write->value, write->session, write->flags);
    } else if (write->ttl_ms > 0) {
        dt_txn_put_temp (txn, path, write->value, write->ttl_ms, write->flags);
    } else if (write->what == S_PUT) {
        dt_txn_put (txn, path, write->value, write->flags);
    } else if (write->what == S_MKDIR) {
        dt_txn_mkdir (txn, path, write->flags);
    } else {
        dt_txn_remove (txn, path, write->flags);
    }
}

static int s_write (console_call_t *self, const s_write_t *write)
{
    const dt_call_options_t options = {.flags = write->flags};
    dt_bytes_t path = console_call_path (self);
    if (console_once_marker (self)) {
        dt_txn_t *txn = dt_txn_new ();
        s_add (txn, path, write);
        return console_once_write (self, txn);
    }
    dt_result_t **result = console_reply (self);
    if (write->session != 0) {
        return dt_client_put_attached (self->client, path, write->value, write->session, &options,
                                       result);
    }
    if (write->ttl_ms > 0) {
        return dt_client_put_temp (self->client, path, write->value, write->ttl_ms, &options,
                                   result);
    }
    return write->what == S_PUT ? dt_client_put (self->client, path, write->value, &options, result)
           : write->what == S_MKDIR ? dt_client_mkdir (self->client, path, &options, result)
                                    : dt_client_remove (self->client, path, &options, result);
}

static bool s_plan (console_call_t *self, const dt_node_t *node, const void *wanted, dt_txn_t *txn)
{
    const s_write_t *write = wanted;
    const dt_bytes_t path = console_call_path (self);
    const uint64_t known = console_matched_index (self, node, self->result->index);
    if (known > 0 && (write->flags & DT_RECURSIVE)) {
        if (*write->has_tried) { // Its conditions were false.
            return console_fail (self, DT_CAS_MISMATCH, NULL);
        }
        *write->has_tried = true;
        // The node makes this cover all that is below the directory (dtkv_tested.h).
        dt_txn_compare_range (
            txn, path, &(dt_range_t){.to_end = true},
            &(dt_comparison_t){DT_TXN_MODIFY_INDEX, DT_TXN_LESS, .number = known + 1});
    }
    s_add (txn, path, write);
    return document_choice_plan (&write->choice, write->caller, path, txn) == 0;
}

// Give the answer the key's ETag, if the key still has the value that was put.
static void s_find_tag (console_call_t *self, dt_bytes_t value)
{
    dt_result_t *result = NULL;
    dt_node_t node;
    if (dt_client_get (self->client, console_call_path (self),
                       &(dt_call_options_t){.flags = DT_META}, &result) == DT_SUCCESS &&
        dt_result_node (result, &node) && node.value.bytes == value.bytes &&
        (value.bytes == 0 || memcmp (node.value.data, value.data, value.bytes) == 0)) {
        console_answer_tag (self, node.meta.modify_index);
    }
    dt_result_free (&result);
}

static void s_answer_written (console_call_t *self, const s_write_t *write,
                              const dt_result_t *result)
{
    // With a marker in another group, the reply may have the index of that group.
    if (write->what == S_PUT && console_once_marker (self) &&
        result->group != client_open_group_of (self->client, console_call_path (self))) {
        s_find_tag (self, write->value);
    } else if (write->what == S_PUT) {
        console_answer_tag (self, result->index);
    }
    const bool created = write->what != S_REMOVE && result->code == DT_SUCCESS;
    console_answer_empty (self, created ? 201 : 204);
}

static void s_carry_out (console_call_t *self, const s_write_t *write)
{
    if (self->condition.match || self->condition.none_match || write->choice.sets_type ||
        write->choice.sets_marks) {
        dt_result_t written;
        if (console_rewrite (self, s_plan, write, &written)) {
            if (write->choice.sets_marks) {
                document_marks_spread (write->caller, console_call_path (self), true);
            }
            s_answer_written (self, write, &written);
        }
        return;
    }
    const int code = s_write (self, write);
    const bool existed =
        write->what == S_MKDIR && code == DT_DIR_EXISTS &&
        !dt_result_txn (self->result, NULL, &(dt_iterator_t){0}); // Not the marker.
    if (dt_code_is_success (code) || existed) {
        s_answer_written (self, write, self->result);
    } else {
        console_fail_reply (self, code);
    }
}

static bool s_take_choice (console_call_t *self, document_choice_t *choice)
{
    dt_bytes_t type;
    bool is_secret;
    if (!console_call_text (self, "type", &type) ||
        !console_call_flag (self, "secret", &is_secret)) {
        return false;
    }
    choice->sets_type = console_call_has (self, "type");
    choice->sets_marks = is_secret ? PROTOCOL_MARK_SECRET : 0;
    return !choice->sets_type || document_type_named (type, &choice->type) ||
           console_invalid (self, "type must be " DOCUMENT_TYPE_NAMES);
}

static void s_put_value (console_call_t *self, s_write_t write)
{
    console_caller_t caller = {0};
    dt_buffer_t buffer = {0};
    write.caller = &caller.base;
    if (s_take_choice (self, &write.choice) && console_caller_init_without_turn (&caller, self) &&
        document_choice_value (&write.choice, write.caller, console_call_path (self), &write.value,
                               &buffer) == 0) {
        s_carry_out (self, &write);
        console_once_end (self);
        if (self->once.mark.kind == TXN_MARK_DONE) { // It is a repetition.
            s_find_tag (self, write.value);
        }
        console_caller_warn (&caller);
    }
    dt_buffer_deinit (&buffer);
    console_caller_deinit (&caller);
}

void console_keys_put (console_call_t *self)
{
    const dt_buffer_t *body = &self->request->body;
    s_write_t write = {.what = self->directory ? S_MKDIR : S_PUT,
                       .value = dt_bytes (body->data, body->bytes)};
    bool keep_ttl;
    if (!console_call_allows (
            self, self->directory
                      ? CONSOLE_NAMES (NULL)
                      : CONSOLE_NAMES ("keep_ttl", "ttl_ms", "session", "type", "secret")) ||
        !console_call_flag (self, "keep_ttl", &keep_ttl) ||
        !console_call_id (self, "session", &write.session) ||
        !console_call_number (self, "ttl_ms", TXN_TTL_MS_MAX, &write.ttl_ms)) {
        return;
    }
    if (write.session != 0 && (write.ttl_ms > 0 || keep_ttl)) {
        console_invalid (self, TXN_SESSION_CONFLICT);
    } else if (write.ttl_ms > 0 && keep_ttl) {
        console_invalid (self, TXN_TTL_CONFLICT);
    } else if (write.ttl_ms == 0 && console_call_has (self, "ttl_ms")) {
        console_refuse (self, 400, DT_INVALID_TTL,
                        "ttl_ms must not be 0; leave it out to write a permanent key");
    } else if (self->directory && body->bytes > 0) {
        console_invalid (self,
                         "a directory has no value; remove the slash at the end to write a key");
    } else {
        write.flags = DT_PARENTS | (keep_ttl ? DT_KEEP_TTL : 0U);
        if (self->directory) {
            s_carry_out (self, &write);
        } else {
            s_put_value (self, write);
        }
    }
}

static void s_set_secret (console_call_t *self)
{
    console_caller_t caller = {0};
    uint64_t is_secret = 0;
    if (console_call_is_unconditional (self) && console_fields_flag (self, "secret", &is_secret) &&
        console_caller_init_without_turn (&caller, self) &&
        document_mark_secret (&caller.base, console_call_path (self), is_secret,
                              console_reply (self)) == 0) {
        console_caller_warn (&caller);
        console_answer_json (
            self, 200, json_pack ("{s:o}", "index", console_json_number (self->result->index)));
    }
    console_caller_deinit (&caller);
}

void console_keys_post (console_call_t *self)
{
    static const console_action_t actions[] = {
        {"renew", console_ttl, CONSOLE_RENEW, 1, {"do", "ttl_ms"}},
        {"set_ttl", console_ttl, CONSOLE_SET_TTL, 2, {"do", "ttl_ms"}},
        {"set_secret", s_set_secret, 0, 2, {"do", "secret"}},
        {"move", console_move, CONSOLE_MOVE, 2, {"do", "to"}},
        {"copy", console_move, CONSOLE_COPY, 2, {"do", "to"}},
        {0}};
    if (console_call_has_path (self)) {
        console_fields_run (self, actions);
    }
}

void console_keys_delete (console_call_t *self)
{
    bool recursive, has_tried = false;
    if (console_call_removal_flag (self, "recursive", &recursive)) {
        s_carry_out (self, &(s_write_t){.what = S_REMOVE,
                                        .flags = recursive ? DT_RECURSIVE : 0U,
                                        .has_tried = &has_tried});
    }
}
