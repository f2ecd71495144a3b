// The types and the secret marks of the keys that a transaction puts or moves.

#include "dtkv/service/tree/document_marks.h"
#include "dtkv/service/tree/document_put.h"
#include "dtkv/service/txn/txn.h"

enum { REACH = 1000 }; // A path is followed over so many statements, which bounds the time.

typedef struct {
    txn_t *txn;
    service_caller_t *caller;
    bool has_moves;
    dt_buffer_t path; // For s_follow.
} s_reading_t;

static bool s_is_within (dt_bytes_t path, dt_bytes_t top)
{
    return top.bytes > 0 && path.bytes >= top.bytes &&
           memcmp (path.data, top.data, top.bytes) == 0 &&
           (path.bytes == top.bytes || ((const char *) path.data)[top.bytes] == '.');
}

// Where the key that has a path at a statement was before the transaction, or will be after it. Empty if
// it is nowhere then. The result is valid until the next call.
static dt_bytes_t s_follow (s_reading_t *self, size_t at, dt_bytes_t path, bool goes_back)
{
    const txn_t *txn = self->txn;
    const size_t count = !self->has_moves ? 0 : goes_back ? at : txn->count - at - 1;
    for (size_t i = 1; i <= count && i <= REACH; i++) {
        const txn_statement_t *item = &txn->items[goes_back ? at - i : at + i];
        if (item->verb != TXN_MOVE || item->section != txn->items[at].section) {
            continue;
        }
        const dt_bytes_t from = txn_bytes (txn, item, goes_back ? TXN_TO : TXN_PATH);
        const dt_bytes_t to = txn_bytes (txn, item, goes_back ? TXN_PATH : TXN_TO);
        if (s_is_within (path, from) &&
            path.bytes - from.bytes + to.bytes <= self->caller->limits.key_bytes_max) {
            dt_buffer_t moved = {0};
            dt_buffer_append (&moved, to.data, to.bytes);
            dt_buffer_append (&moved, (const char *) path.data + from.bytes,
                              path.bytes - from.bytes);
            dt_buffer_deinit (&self->path);
            self->path = moved;
            path = dt_bytes (moved.data, moved.bytes);
        } else if (s_is_within (path, to)) {
            return dt_text ("");
        }
    }
    return path;
}

static dt_bytes_t s_origin (s_reading_t *self, size_t at)
{
    return s_follow (self, at, txn_bytes (self->txn, &self->txn->items[at], TXN_PATH), true);
}

// `rest` follows the destination of a move. It is empty, or begins with a dot.
static void s_add_secret (s_reading_t *self, size_t at, dt_bytes_t rest)
{
    const txn_statement_t *item = &self->txn->items[at];
    dt_buffer_t to = {0};
    dt_buffer_append (&to, txn_bytes (self->txn, item, TXN_TO).data, item->bytes[TXN_TO]);
    dt_buffer_append (&to, rest.data, rest.bytes);
    const dt_bytes_t path = s_follow (self, at, dt_bytes (to.data, to.bytes), false);
    if (path.bytes > 0) {
        document_map_set (&self->txn->secrets[item->section], path, json_true ());
    }
    dt_buffer_deinit (&to);
}

static void s_read_move (s_reading_t *self, document_secrets_t *secrets, size_t at)
{
    dt_buffer_t own = {0}, buffer = {0};
    const dt_bytes_t prefix = document_own_prefix (&own, s_origin (self, at));
    const dt_bytes_t from = document_directory (prefix);
    json_t *marks = NULL;
    if (from.bytes > 0 && document_secrets_has (secrets, from)) {
        s_add_secret (self, at, dt_text (""));
    } else if (document_secrets_is_in_list (secrets, from)) {
        (void) document_marks_add_borrowed (&marks, secrets, prefix); // It fails for a key.
    }
    for (void *each = json_object_iter (marks); each; each = json_object_iter_next (marks, each)) {
        json_t *names = json_object_iter_value (each);
        for (void *name = json_object_iter (names); name;
             name = json_object_iter_next (names, name)) {
            const dt_bytes_t path = document_types_subject (&buffer, document_map_name (each),
                                                            document_map_name (name));
            s_add_secret (
                self, at,
                dt_bytes ((const char *) path.data + from.bytes, path.bytes - from.bytes));
        }
    }
    json_decref (marks);
    dt_buffer_deinit (&own);
    dt_buffer_deinit (&buffer);
}

// Whether a statement asks if one key has a value, or does not have it.
static bool s_expects_value (const txn_statement_t *item)
{
    return item->verb == TXN_IF_VALUE && !txn_has (item, TXN_CHILDREN) &&
           item->values[TXN_RELATION] <= DT_TXN_NOT_EQUAL;
}

void txn_read_types (txn_t *self, service_caller_t *caller)
{
    s_reading_t reading = {.txn = self, .caller = caller};
    document_lookup_t lookup = {.caller = caller};
    document_secrets_t secrets = {.lookup.caller = caller};
    dt_buffer_t buffer = {0};
    const bool fits = self->count <= caller->limits.batch_items_max;
    for (size_t i = 0; i < self->count; i++) {
        const txn_statement_t *item = &self->items[i];
        const dt_bytes_t path = txn_bytes (self, item, TXN_PATH);
        if (item->verb >= TXN_PUT && document_is_types (path)) {
            document_lookup_give (&lookup, document_prefix (path), dt_bytes (NULL, 0));
        } else if (item->verb == TXN_PUT || s_expects_value (item)) {
            document_put_announce (&lookup, s_origin (&reading, i));
        } else if (item->verb == TXN_MOVE && fits) {
            reading.has_moves = true;
            document_secrets_want (&secrets, s_origin (&reading, i));
        }
    }
    for (size_t i = 0; i < self->count; i++) {
        txn_statement_t *item = &self->items[i];
        if (item->verb == TXN_PUT || s_expects_value (item)) {
            const dt_bytes_t given = txn_bytes (self, item, TXN_VALUE);
            const dt_bytes_t path = s_origin (&reading, i);
            const dt_bytes_t value = item->verb == TXN_PUT
                                         ? document_put_value (&lookup, path, given, &buffer)
                                         : document_put_expected (&lookup, path, given, &buffer);
            if (value.data != given.data) {
                txn_set_bytes (self, item, TXN_VALUE, value);
            }
        } else if (item->verb == TXN_MOVE && fits) {
            s_read_move (&reading, &secrets, i);
        }
    }
    dt_buffer_deinit (&buffer);
    dt_buffer_deinit (&reading.path);
    document_secrets_deinit (&secrets);
    document_lookup_deinit (&lookup);
}

static void s_keep_marks (service_caller_t *caller, json_t *paths, bool is_done)
{
    document_secrets_t secrets = {.lookup.caller = caller};
    json_t *lost = NULL;
    for (void *at = json_object_iter (paths); at; at = json_object_iter_next (paths, at)) {
        if (!document_secrets_covers (&secrets, document_map_name (at)) ||
            secrets.lookup.is_stale) {
            document_map_set (&lost, document_map_name (at), json_true ());
        }
    }
    if (lost && !(is_done && document_marks_write (caller, lost, true))) {
        for (void *at = json_object_iter (lost); at; at = json_object_iter_next (lost, at)) {
            service_note_at (caller, document_map_name (at),
                             "may get a secret value without its mark; mark it with dtctl secret "
                             "(HTTP: set_secret)");
        }
    }
    json_decref (lost);
    document_secrets_deinit (&secrets);
}

void txn_keep_marks (const txn_t *self, service_caller_t *caller, const dt_result_t *result)
{
    txn_results_t results;
    if (!result || result->outcome == DT_OUTCOME_UNCERTAIN) {
        s_keep_marks (caller, self->secrets[TXN_THEN], false);
        s_keep_marks (caller, self->secrets[TXN_ELSE], false);
    } else if (dt_code_is_success (result->code) && txn_results (&results, self, result)) {
        s_keep_marks (caller, self->secrets[results.holds ? TXN_THEN : TXN_ELSE], true);
    }
}
