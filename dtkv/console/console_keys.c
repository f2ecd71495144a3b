// console_keys - one key: read, written, removed, on conditions.

#include <stdlib.h>

#include "dtkv/client/dt_client_past.h"
#include "dtkv/console/console_condition.h"
#include "dtkv/console/console_path.h"
#include "dtkv/console/console_routes.h"
#include "dtkv/console/console_writers.h"

enum { TRIES_MAX = 16 }; // of a write whose key changes between look and write

// --- reading -------------------------------------------------------------------------------------

// A program that wants a value must not take a list for one.
static void s_lead_to_directory (console_call_t *self)
{
    dt_buffer_t place = {0};
    dt_buffer_printf (&place, "%s/v1/keys/", console_clients_options (self->clients)->prefix);
    console_path_write (&place, self->path.data, self->path.bytes);
    dt_buffer_append (&place, "/", 2);
    http_answer_header (self->answer, "Location", (char *) place.data);
    console_refuse (self, 307, DT_DIR_EXISTS,
                    "this is a directory; request it with a slash at the end");
    dt_buffer_deinit (&place);
}

static void s_show_value (console_call_t *self, const dt_node_t *node)
{
    // Text of users: no browser may take it for a page, nor run what stands in it.
    json_t *text = json_stringn (node->value.bytes ? node->value.data : "", node->value.bytes);
    self->answer->type = text ? "text/plain; charset=utf-8" : "application/octet-stream";
    json_decref (text);
    self->answer->status = 200;
    dt_buffer_append (&self->answer->body, node->value.data, node->value.bytes);
}

static void s_show (console_call_t *self, const dt_result_t *result, bool meta)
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
    console_answer_tag (self, node.meta.modify_index);
    switch (console_condition_judge (&self->condition, node.meta.modify_index, true)) {
    case CONSOLE_SAME_AS_IS:
        console_answer_empty (self, 304);
        return;
    case CONSOLE_FAILS:
        console_fail (self, DT_CAS_MISMATCH, NULL);
        return;
    case CONSOLE_HOLDS:
        break;
    }
    if (meta) {
        json_t *shown = console_json_node (console_call_path (self), &node, true,
                                           past ? UINT64_MAX : dt_result_left_ms (result));
        json_t *names = console_writers_ask (self);
        console_writers_name (names, shown);
        json_decref (names);
        console_answer_json (self, 200, shown);
    } else {
        s_show_value (self, &node);
    }
}

void console_keys_get (console_call_t *self)
{
    static const char *const parameters[] = {"at", "meta", NULL};
    uint64_t at = 0;
    bool meta;
    if (!console_call_flag (self, "meta", &meta)) {
        return;
    }
    if (self->directory && !meta) {
        console_list (self);
        return;
    }
    if (!console_call_allows (self, parameters) ||
        !console_call_number (self, "at", UINT64_MAX, &at)) {
        return;
    }
    bool past = console_call_has (self, "at");
    const dt_call_options_t options = {.flags = DT_META};
    dt_result_t *result = NULL;
    int code =
        past ? dt_client_get_at (self->client, console_call_path (self), at, &options, &result)
             : dt_client_get (self->client, console_call_path (self), &options, &result);
    if (dt_code_is_success (code)) {
        s_show (self, result, meta);
    } else if (code == DT_CLIENT_REQ_ERROR && past) {
        console_refuse (self, 400, code, "the requested index is in the future");
    } else {
        console_fail (self, code, result);
    }
    dt_result_free (&result);
}

// --- writing -------------------------------------------------------------------------------------

// What is to become of a key.
typedef enum { S_PUT, S_MKDIR, S_REMOVE } s_what_t;

typedef struct {
    s_what_t what;
    dt_bytes_t value;
    uint32_t flags;
} s_write_t;

static int s_write (console_call_t *self, const s_write_t *write, dt_result_t **result)
{
    const dt_call_options_t options = {.flags = write->flags};
    dt_bytes_t path = console_call_path (self);
    return write->what == S_PUT ? dt_client_put (self->client, path, write->value, &options, result)
           : write->what == S_MKDIR ? dt_client_mkdir (self->client, path, &options, result)
                                    : dt_client_remove (self->client, path, &options, result);
}

// The index of the key's last change, 0 if it is not there, and whether it is a value. Returns a
// code; *result says more about one that is no success.
static int s_look (console_call_t *self, uint64_t *index, bool *value, dt_result_t **result)
{
    const dt_call_options_t options = {.flags = DT_META};
    dt_node_t node;
    *index = 0;
    *value = false;
    int code = dt_client_get (self->client, console_call_path (self), &options, result);
    if (dt_code_is_success (code) && dt_result_node (*result, &node)) {
        *index = node.meta.modify_index;
        *value = node.has_value && !console_is_directory (&node);
    }
    if (dt_code_is_success (code) || code == DT_NOT_FOUND) {
        dt_result_free (result);
        return DT_SUCCESS;
    }
    return code;
}

// Write if the key is still as it was at an index. *held: it was.
static int s_write_at (console_call_t *self, const s_write_t *write, uint64_t index, bool *held,
                       dt_result_t **result)
{
    dt_bytes_t path = console_call_path (self);
    dt_txn_t *txn = dt_txn_new ();
    if (index > 0) {
        dt_txn_if_modify_index (txn, path, index);
    } else {
        dt_txn_if_absent (txn, path);
    }
    if (write->what == S_PUT) {
        dt_txn_put (txn, path, write->value, write->flags);
    } else if (write->what == S_MKDIR) {
        dt_txn_mkdir (txn, path, write->flags);
    } else {
        dt_txn_remove (txn, path, write->flags);
    }
    int code = dt_client_transaction (self->client, txn, NULL, result);
    dt_txn_destroy (&txn);
    dt_iterator_t results;
    dt_result_t inner;
    *held = true;
    if (dt_code_is_success (code) && dt_result_txn (*result, held, &results) && *held &&
        dt_txn_result_next (&results, &inner)) {
        code = inner.code; // replaced, or new
    }
    return code;
}

// Look, judge, and write only if nobody was quicker. Returns a code; DT_CAS_MISMATCH: the condition
// does not hold; DT_PARENT_NOT_DIR: a value would go where a directory was meant.
static int s_write_if (console_call_t *self, const s_write_t *write,
                       const console_condition_t *condition, dt_result_t **result)
{
    for (int i = 0; i < TRIES_MAX; i++) {
        uint64_t index;
        bool held, value;
        int code = s_look (self, &index, &value, result);
        if (!dt_code_is_success (code)) {
            return code;
        }
        if (console_condition_judge (condition, index, false) != CONSOLE_HOLDS) {
            return DT_CAS_MISMATCH;
        }
        if (value && self->directory && write->what == S_REMOVE) {
            return DT_PARENT_NOT_DIR;
        }
        code = s_write_at (self, write, index, &held, result);
        if (held) {
            return code;
        }
        dt_result_free (result);
    }
    return DT_BUSY;
}

static void s_carry_out (console_call_t *self, const s_write_t *write)
{
    const console_condition_t condition = self->condition;
    dt_result_t *result = NULL;
    // Not the root, which has no index: the store says that it stays.
    bool of_directory =
        write->what == S_REMOVE && self->directory && console_call_path (self).bytes > 0;
    bool looks = condition.match || condition.none_match || of_directory;
    int code =
        looks ? s_write_if (self, write, &condition, &result) : s_write (self, write, &result);
    bool there = write->what == S_MKDIR && code == DT_DIR_EXISTS;
    if (dt_code_is_success (code) || there) {
        if (write->what == S_PUT) {
            console_answer_tag (self, result->index);
        }
        bool created = write->what != S_REMOVE && code == DT_SUCCESS;
        console_answer_empty (self, created ? 201 : 204);
    } else {
        console_fail (self, code, result);
    }
    dt_result_free (&result);
}

void console_keys_put (console_call_t *self)
{
    static const char *const of_keys[] = {"keep_ttl", NULL};
    static const char *const of_directories[] = {NULL};
    const dt_buffer_t *body = &self->request->body;
    bool keep_ttl;
    if (!console_call_allows (self, self->directory ? of_directories : of_keys) ||
        !console_call_flag (self, "keep_ttl", &keep_ttl)) {
        return;
    }
    if (self->directory && body->bytes > 0) {
        console_refuse (self, 400, DT_INVALID,
                        "a directory has no value; remove the slash at the end to write a key");
        return;
    }
    s_carry_out (self, &(s_write_t){.what = self->directory ? S_MKDIR : S_PUT,
                                    .value = dt_bytes (body->data, body->bytes),
                                    .flags = DT_PARENTS | (keep_ttl ? DT_KEEP_TTL : 0U)});
}

void console_keys_delete (console_call_t *self)
{
    static const char *const parameters[] = {"recursive", NULL};
    bool recursive;
    if (console_call_allows (self, parameters) &&
        console_call_flag (self, "recursive", &recursive)) {
        s_carry_out (self, &(s_write_t){.what = S_REMOVE, .flags = recursive ? DT_RECURSIVE : 0U});
    }
}
