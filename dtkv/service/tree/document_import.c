#include "dtkv/service/tree/document_import.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_rows.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/tree/document_etcd_users.h"
#include "dtkv/service/tree/document_types.h"

enum { TRIES_MAX = 16 };

struct document_import {
    service_caller_t *caller;
    pthread_mutex_t lock; // For what follows.
    pthread_cond_t answered;
    size_t asked;        // Questions without an answer.
    int code;            // Of the first that has failed.
    bool is_denied;      // One about a directory that gets types was denied.
    bool is_rejected;    // The held keys of the directory that was merged last are not written.
    dtkv_rows_t mixed;   // The path of `%types` in each directory whose types are merged.
    dtkv_rows_t written; // The keys that were written there.
    dtkv_rows_t held;    // The source's `%types` keys there, with their values.
    dt_buffer_t path;    // Scratch space.
    int rc;              // A key of the source was refused, and that was reported.
};

static const dtkv_row_t *s_get (const dtkv_rows_t *rows, dt_bytes_t path)
{
    return dtkv_rows_get (rows, (msgpack_slice_t){path.data, path.bytes});
}

static void s_put (dtkv_rows_t *rows, dt_bytes_t path, dt_bytes_t value)
{
    dtkv_rows_put (rows, (msgpack_slice_t){path.data, path.bytes},
                   (dtkv_row_value_t){.data = {value.data, value.bytes}});
}

document_import_t *document_import_new (service_caller_t *caller)
{
    document_import_t *self = dt_zalloc (1, sizeof *self);
    self->caller = caller;
    pthread_mutex_init (&self->lock, NULL);
    pthread_cond_init (&self->answered, NULL);
    return self;
}

void document_import_destroy (document_import_t **self_p)
{
    document_import_t *self = *self_p;
    if (self) {
        dtkv_rows_deinit (&self->mixed);
        dtkv_rows_deinit (&self->written);
        dtkv_rows_deinit (&self->held);
        dt_buffer_deinit (&self->path);
        pthread_cond_destroy (&self->answered);
        pthread_mutex_destroy (&self->lock);
        free (self);
        *self_p = NULL;
    }
}

// --- before the writes ---------------------------------------------------------------------------

typedef struct {
    document_import_t *import;
    dt_buffer_t types;   // The path of the directory's `%types`.
    bool is_about_types; // Otherwise the directory itself is asked for.
} s_question_t;

// Where a path is refused for good, the writes are refused too, and say why.
static void s_answered (void *user, const dt_result_t *result)
{
    s_question_t *question = user;
    document_import_t *self = question->import;
    dt_node_t node;
    pthread_mutex_lock (&self->lock);
    if (result->code == DT_SUCCESS && dt_result_node (result, &node) &&
        (question->is_about_types || node.flags & DT_NODE_DIRECTORY)) {
        s_put (&self->mixed, dt_bytes (question->types.data, question->types.bytes), dt_text (""));
    } else if (self->code == DT_SUCCESS && service_may_pass (result->code)) {
        self->code = result->code;
    }
    self->is_denied |= result->code == DT_DENIED && !question->is_about_types;
    self->asked--;
    pthread_cond_signal (&self->answered);
    pthread_mutex_unlock (&self->lock);
    dt_buffer_deinit (&question->types);
    free (question);
}

static int s_check_etcd_users (service_caller_t *caller, dt_bytes_t path)
{
    const dt_call_options_t options = caller->options (caller, 0);
    dt_result_t *result;
    dt_node_t node;
    const int code = dt_client_get (caller->client, path, &options, &result);
    if (service_may_pass (code)) {
        return service_fail_free (caller, path, code, &result);
    }
    const bool holds =
        code == DT_SUCCESS && dt_result_node (result, &node) && document_is_etcd_users (node.value);
    dt_result_free (&result);
    return holds ? document_refuse_etcd_users (caller, path) : 0;
}

// Types are merged in a directory that exists and gets some. Either question may show that it exists.
bool document_import_look (document_import_t *self, dt_bytes_t path, bool is_directory)
{
    if (!is_directory && !document_is_types (path)) {
        self->rc =
            document_may_hold_etcd_users (path) ? s_check_etcd_users (self->caller, path) : 0;
        return self->rc == 0;
    }
    s_question_t *question = dt_zalloc (1, sizeof *question);
    const dt_bytes_t directory = is_directory ? path : document_directory (document_prefix (path));
    question->import = self;
    question->is_about_types = is_directory;
    dt_buffer_append (&question->types, directory.data, directory.bytes);
    dt_buffer_printf (&question->types, "%s%s", directory.bytes ? "." : "", PROTOCOL_TYPES_SEGMENT);
    dt_buffer_t asked = {0}; // The answer may free the question before the call returns.
    dt_buffer_append (&asked, question->types.data,
                      is_directory ? question->types.bytes : directory.bytes);
    pthread_mutex_lock (&self->lock);
    self->asked++;
    const bool goes_on = self->code == DT_SUCCESS;
    pthread_mutex_unlock (&self->lock);
    const dt_call_options_t options = self->caller->options (self->caller, 0);
    const int code = dt_client_get_async (self->caller->client, dt_bytes (asked.data, asked.bytes),
                                          &options, s_answered, question);
    if (code != DT_SUCCESS) {
        s_answered (question, &(dt_result_t){.code = code});
    }
    dt_buffer_deinit (&asked);
    return goes_on;
}

int document_import_begin (document_import_t *self)
{
    pthread_mutex_lock (&self->lock);
    while (self->asked > 0) {
        pthread_cond_wait (&self->answered, &self->lock);
    }
    pthread_mutex_unlock (&self->lock);
    if (self->rc != 0) {
        return self->rc;
    }
    if (self->is_denied) {
        service_note (self->caller, "keys may get other types, because you may not read %%types");
    }
    return self->code ? self->caller->fail (self->caller, dt_text (""), self->code, NULL) : 0;
}

// --- the writes ----------------------------------------------------------------------------------

static bool s_keep (document_import_t *self, dtkv_rows_t *rows, dt_bytes_t path, dt_bytes_t value)
{
    pthread_mutex_lock (&self->lock);
    const bool is_mixed =
        s_get (&self->mixed, document_types_path (&self->path, document_prefix (path), 0));
    if (is_mixed) {
        s_put (rows, path, value);
    }
    pthread_mutex_unlock (&self->lock);
    return is_mixed;
}

bool document_import_hold (document_import_t *self, dt_bytes_t path, dt_bytes_t value)
{
    return document_is_types (path) && s_keep (self, &self->held, path, value);
}

void document_import_wrote (document_import_t *self, dt_bytes_t path)
{
    (void) s_keep (self, &self->written, path, dt_text (""));
}

// --- after the writes ----------------------------------------------------------------------------

// One attempt at one directory.
typedef struct {
    document_import_t *import;
    document_types_t now;
    protocol_types_t source;
} s_merge_t;

// The held key of a directory that follows `row`, or the first if that is NULL.
static const dtkv_row_t *s_next_held (const document_import_t *self, msgpack_slice_t types,
                                      const dtkv_row_t *row)
{
    row = row ? dtkv_rows_after (&self->held, dtkv_row_key (row), types.bytes)
              : dtkv_rows_from (&self->held, types, types.bytes);
    while (row && memchr (dtkv_row_key (row).data + types.bytes, '.',
                          row->name_bytes - types.bytes)) { // It is below `%typesX`.
        row = dtkv_rows_after (&self->held, dtkv_row_key (row), types.bytes);
    }
    return row;
}

static dt_bytes_t s_bytes (msgpack_slice_t slice)
{
    return dt_bytes (slice.data, slice.bytes);
}

// As document_takes_fn.
static bool s_is_written (void *user, dt_bytes_t name)
{
    s_merge_t *merge = user;
    document_import_t *self = merge->import;
    const dt_bytes_t path = document_types_subject (&self->path, merge->now.prefix, name);
    return path.bytes <= merge->now.prefix.bytes || s_get (&self->written, path);
}

// Add the writes to `txn`. What cannot be merged is written as it is in the source, unless it is
// malformed and would replace good types.
static void s_plan (s_merge_t *merge, msgpack_slice_t types, dt_txn_t *txn)
{
    document_import_t *self = merge->import;
    const size_t bytes_max = self->caller->limits.value_bytes_max;
    const dtkv_row_t *row;
    while ((row = s_get (&self->held, document_types_path (&self->path, merge->now.prefix,
                                                           merge->source.parts.bytes)))) {
        const msgpack_slice_t value = dtkv_row_data (row, 0);
        (void) protocol_types_add_part (&merge->source, value.data, value.bytes);
    }
    size_t held = 0;
    for (row = NULL; (row = s_next_held (self, types, row));) {
        held++;
    }
    self->is_rejected = (merge->source.is_irregular || held != merge->source.parts.bytes) &&
                        merge->now.table.parts.bytes > 0 && !merge->now.table.is_irregular;
    if (self->is_rejected) {
        service_note_at (self->caller, s_bytes (types),
                         "is malformed in the source, so the present types are kept");
        return;
    }
    if (held == merge->source.parts.bytes && !merge->now.is_denied &&
        document_types_merge (&merge->now.table, &merge->source, bytes_max, s_is_written, merge)) {
        document_types_write (&merge->now, bytes_max, txn);
        return;
    }
    service_note_at (self->caller, s_bytes (types), DOCUMENT_TYPES_UNMERGED);
    while ((row = s_next_held (self, types, row))) {
        dt_txn_put (txn, s_bytes (dtkv_row_key (row)), s_bytes (dtkv_row_data (row, 0)), 0);
    }
}

// Returns a code of the client. DT_CAS_MISMATCH: the types kept changing.
static int s_merge (document_import_t *self, msgpack_slice_t types, dt_result_t **result_p)
{
    service_caller_t *caller = self->caller;
    for (int i = 0; i < TRIES_MAX; i++) {
        s_merge_t merge = {.import = self, .now.prefix = document_prefix (s_bytes (types))};
        dt_txn_t *txn = dt_txn_new ();
        bool holds = true;
        int code = document_types_read (&merge.now, caller, result_p);
        if (code == DT_SUCCESS) {
            s_plan (&merge, types, txn);
        }
        if (dt_txn_writes (txn)) {
            const dt_call_options_t options = caller->write_options (caller);
            dt_iterator_t results;
            dt_result_free (result_p);
            code = dt_client_transaction (caller->client, txn, &options, result_p);
            if (dt_code_is_success (code)) {
                code = dt_result_txn (*result_p, &holds, &results) ? DT_SUCCESS : DT_MALFORMED;
            }
        }
        dt_txn_destroy (&txn);
        document_types_deinit (&merge.now);
        protocol_types_deinit (&merge.source);
        if (holds) {
            return code;
        }
    }
    dt_result_free (result_p);
    return DT_CAS_MISMATCH;
}

int document_import_finish (document_import_t *self, document_import_done_fn *done, void *user)
{
    service_caller_t *caller = self->caller;
    int rc = 0, code = DT_SUCCESS;
    msgpack_slice_t types = {0};
    for (const dtkv_row_t *row; !service_may_pass (code) &&
                                !(caller->is_interrupted && caller->is_interrupted ()) &&
                                (row = dtkv_rows_after (&self->mixed, types, 0));) {
        dt_result_t *result = NULL;
        types = dtkv_row_key (row);
        if (!s_next_held (self, types, NULL)) {
            continue; // Plain files say nothing about types.
        }
        code = s_merge (self, types, &result);
        if (code != DT_SUCCESS) {
            rc = caller->fail (caller, s_bytes (types), code, result);
        }
        for (row = NULL;
             code == DT_SUCCESS && !self->is_rejected && (row = s_next_held (self, types, row));) {
            done (user, s_bytes (dtkv_row_key (row)), dtkv_row_data (row, 0).bytes);
        }
        dt_result_free (&result);
    }
    return rc;
}
