#include "dtkv/cli/bench/dtbench_jobs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client.h"
#include "transport/protocol/protocol_operation.h"

#define KEYS  DTBENCH_JOBS_ROOT ".keys"
#define LARGE DTBENCH_JOBS_ROOT ".large"
#define OTHER DTBENCH_JOBS_ROOT ".other"

enum {
    FULL_KEYS = 1000000, // Also the most keys that a node compares in one request.
    BATCH_KEYS = 1000,
    BATCH_BYTES = 1000000,
    BATCHES_IN_FLIGHT = 4,
    LARGEST_BATCH_KEYS = 10000, // The default of batch-items-max.
    STRIDE = 7368787,           // A prime: its multiples give names in an order that jumps about.
    TTL_MS = 3600000,
    NAME_BYTES = 64,
    WATCHES_A_REQUEST = 500,
    LONG_PATH_BYTES = 8000,
    LARGE_BYTES = 1000000,
    CONDITION_RANGE = 9, // These three numbers are from "Conditions" in docs/internals/PROTOCOL.md.
    COMPARE_VERSION = 0,
    RELATION_GREATER = 3,
};

static uint32_t s_scaled (const dtbench_heavy_t *self, uint32_t full)
{
    const uint64_t keys = self->options->key_count;
    return keys >= FULL_KEYS ? full : (uint32_t) (full * keys / FULL_KEYS + 1);
}

// Returns whether the request was carried out.
static bool s_count (dtbench_heavy_t *self, uint32_t code)
{
    self->requests++;
    if (code != DT_SUCCESS && code != DT_SUCCESS_OVERWRITE) {
        self->refused++;
        self->refusal = code;
        return false;
    }
    return true;
}

static void s_await (dtbench_heavy_t *self, dtbench_link_reply_fn *fn)
{
    self->is_wrong |= !dtbench_link_await (&self->link, fn, self);
}

static void s_write_name (dt_buffer_t *body, const char *prefix, uint32_t key)
{
    char name[NAME_BYTES];
    snprintf (name, sizeof name, "%s%010u", prefix, key);
    msgpack_write_text (body, name);
}

// The body of a reply to a batch or to watch_add: items, each with a code at `code_at`.
static uint32_t s_first_refusal (const protocol_reply_t *reply, uint32_t code_at)
{
    msgpack_cursor_t body;
    msgpack_cursor_init (&body, reply->body.data, reply->body.bytes);
    uint32_t code = reply->code;
    for (uint32_t items = code ? 0 : msgpack_cursor_array (&body); items > 0 && !code; items--) {
        const uint32_t fields = msgpack_cursor_array (&body);
        for (uint32_t i = 0; i < fields; i++) {
            if (i == code_at) {
                code = (uint32_t) msgpack_cursor_uint (&body);
            } else {
                msgpack_cursor_skip (&body, PROTOCOL_DEPTH_MAX);
            }
        }
        code = code == DT_SUCCESS_OVERWRITE ? 0 : code;
    }
    return code;
}

static void s_on_batch (void *argument, const protocol_reply_t *reply)
{
    (void) s_count (argument, s_first_refusal (reply, 0));
}

static void s_on_watches (void *argument, const protocol_reply_t *reply)
{
    (void) s_count (argument, s_first_refusal (reply, 1));
}

// Every transaction of the jobs has conditions that hold, or none.
static void s_on_transaction (void *argument, const protocol_reply_t *reply)
{
    dtbench_heavy_t *self = argument;
    if (s_count (self, reply->code)) {
        msgpack_cursor_t body;
        msgpack_cursor_init (&body, reply->body.data, reply->body.bytes);
        (void) msgpack_cursor_array (&body);
        self->is_wrong |= !msgpack_cursor_bool (&body);
    }
}

static void s_on_stream (void *argument, const protocol_reply_t *reply)
{
    dtbench_heavy_t *self = argument;
    if (s_count (self, reply->code)) {
        msgpack_cursor_t body;
        msgpack_cursor_init (&body, reply->body.data, reply->body.bytes);
        (void) msgpack_cursor_array (&body);
        (void) msgpack_cursor_uint (&body);
        const uint64_t id = msgpack_cursor_uint (&body);
        dt_buffer_append (&self->streams, &id, sizeof id);
    }
}

static void s_idle (dtbench_heavy_t *self)
{
    (void) self;
}

static void s_load (dtbench_heavy_t *self)
{
    const dtbench_options_t *options = self->options;
    const uint32_t fitting = BATCH_BYTES / (options->value_bytes + 1) + 1;
    const uint32_t batch_keys = fitting < BATCH_KEYS ? fitting : BATCH_KEYS;
    uint8_t *value = dt_zalloc (options->value_bytes + 1, 1);
    dt_buffer_t *body = &self->link.body;
    for (uint32_t key = 0; key < options->key_count && !self->refused && !self->is_wrong;) {
        for (int i = 0; i < BATCHES_IN_FLIGHT && key < options->key_count; i++) {
            const uint32_t left = options->key_count - key;
            const uint32_t end = key + (left < batch_keys ? left : batch_keys);
            msgpack_write_array (body, 2);
            msgpack_write_array (body, end - key);
            for (; key < end; key++) {
                msgpack_write_array (body, 2);
                s_write_name (body, KEYS ".", key);
                msgpack_write_bin (body, value, options->value_bytes);
            }
            msgpack_write_uint (body, PROTOCOL_FLAG_PARENTS);
            dtbench_link_queue (&self->link, PROTOCOL_BATCH_PUT);
        }
        s_await (self, s_on_batch);
    }
    self->has_keys = !self->refused && !self->is_wrong;
    free (value);
}

// Send transactions that each have a condition on a million keys.
static void s_compare_ranges (dtbench_heavy_t *self, uint32_t count, bool writes)
{
    dt_buffer_t *body = &self->link.body;
    for (uint32_t i = s_scaled (self, count); i > 0; i--) {
        msgpack_write_array (body, 2);
        msgpack_write_array (body, 1);
        msgpack_write_array (body, 3);
        msgpack_write_uint (body, CONDITION_RANGE);
        msgpack_write_text (body, KEYS);
        msgpack_write_array (body, 5);
        msgpack_write_uint (body, COMPARE_VERSION);
        msgpack_write_uint (body, RELATION_GREATER);
        msgpack_write_uint (body, 0);
        msgpack_write_nil (body);
        s_write_name (body, "", FULL_KEYS);
        msgpack_write_array (body, writes);
        if (writes) {
            msgpack_write_array (body, 2);
            msgpack_write_uint (body, PROTOCOL_PUT);
            msgpack_write_array (body, 2);
            msgpack_write_text (body, LARGE);
            msgpack_write_text (body, "");
        }
        dtbench_link_queue (&self->link, PROTOCOL_TRANSACTION);
    }
    s_await (self, s_on_transaction);
}

static void s_conditions (dtbench_heavy_t *self)
{
    s_compare_ranges (self, 900, false);
}

static void s_writes (dtbench_heavy_t *self)
{
    s_compare_ranges (self, 100, true);
}

static void s_lists (dtbench_heavy_t *self)
{
    dt_buffer_t *body = &self->link.body;
    const uint32_t lists = s_scaled (self, 9999);
    msgpack_write_array (body, 2);
    msgpack_write_array (body, 0);
    msgpack_write_array (body, lists);
    for (uint32_t i = 0; i < lists; i++) {
        msgpack_write_array (body, 2);
        msgpack_write_uint (body, PROTOCOL_LIST);
        msgpack_write_array (body, 2);
        msgpack_write_text (body, KEYS);
        msgpack_write_uint (body, PROTOCOL_FLAG_DIRECTORIES_ONLY);
    }
    dtbench_link_queue (&self->link, PROTOCOL_TRANSACTION);
    s_await (self, s_on_transaction);
}

static void s_watches (dtbench_heavy_t *self)
{
    uint64_t stream;
    if (!s_count (self, dtbench_link_open_stream (&self->link, &stream))) {
        return;
    }
    dt_buffer_append (&self->streams, &stream, sizeof stream);
    dt_buffer_t *body = &self->link.body;
    char path[LONG_PATH_BYTES + 1];
    for (uint32_t watch = 0;
         watch < s_scaled (self, 100000) && !self->refused && !self->is_wrong;) {
        msgpack_write_array (body, 2);
        msgpack_write_uint (body, stream);
        msgpack_write_array (body, WATCHES_A_REQUEST);
        for (int i = 0; i < WATCHES_A_REQUEST; i++) {
            const int digits = LONG_PATH_BYTES - (int) sizeof DTBENCH_JOBS_ROOT;
            snprintf (path, sizeof path, DTBENCH_JOBS_ROOT ".%0*u", digits, ++watch);
            msgpack_write_array (body, 2);
            msgpack_write_uint (body, watch);
            msgpack_write_text (body, path);
        }
        dtbench_link_queue (&self->link, PROTOCOL_WATCH_ADD);
        s_await (self, s_on_watches);
    }
}

static void s_streams (dtbench_heavy_t *self)
{
    for (uint32_t i = s_scaled (self, 10000); i > 0; i--) {
        dtbench_link_queue (&self->link, PROTOCOL_WATCH_OPEN);
    }
    s_await (self, s_on_stream);
}

// Each session keeps one reply with the large value, which it never acknowledges.
static void s_replies (dtbench_heavy_t *self)
{
    dt_buffer_t *body = &self->link.body;
    uint8_t *value = dt_zalloc (LARGE_BYTES, 1);
    for (uint32_t i = s_scaled (self, 270) + 1; i > 0; i--) {
        uint64_t session;
        if (!s_count (self, dtbench_link_open_session (&self->link, &session))) {
            break;
        }
        dt_buffer_append (&self->sessions, &session, sizeof session);
        msgpack_write_array (body, 3);
        msgpack_write_text (body, LARGE);
        msgpack_write_bin (body, value, LARGE_BYTES);
        msgpack_write_uint (body, PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_PREVIOUS);
        self->link.session_id = session;
        self->link.session_seq = 1;
        (void) s_count (self, dtbench_link_call (&self->link, PROTOCOL_PUT, NULL));
    }
    free (value);
}

// Remove a directory's keys below a number. Returns the code, and adds their count to *removed.
static uint32_t s_remove_below (dtbench_heavy_t *self, const char *directory, uint32_t end,
                                uint64_t *removed)
{
    dt_buffer_t *body = &self->link.body;
    msgpack_write_array (body, 4);
    msgpack_write_text (body, directory);
    msgpack_write_nil (body);
    s_write_name (body, "", end);
    msgpack_write_uint (body, PROTOCOL_FLAG_ABSENT_OK);
    msgpack_cursor_t reply;
    const uint32_t code = dtbench_link_call (&self->link, PROTOCOL_RANGE_REMOVE, &reply);
    if (code == DT_SUCCESS) {
        (void) msgpack_cursor_array (&reply);
        msgpack_cursor_skip (&reply, PROTOCOL_DEPTH_MAX);
        msgpack_cursor_skip (&reply, PROTOCOL_DEPTH_MAX);
        *removed += msgpack_cursor_uint (&reply);
    }
    return code;
}

static uint32_t s_remove_keys (dtbench_heavy_t *self, uint64_t *removed)
{
    const uint32_t code = s_remove_below (self, KEYS, UINT32_MAX, removed);
    self->has_keys = self->has_keys && code != DT_SUCCESS;
    return code;
}

static void s_range (dtbench_heavy_t *self)
{
    uint64_t removed = 0;
    if (s_count (self, s_remove_keys (self, &removed))) {
        self->is_wrong = removed != self->options->key_count;
    }
}

static void s_remove_others (dtbench_heavy_t *self, uint32_t expected)
{
    uint64_t removed = 0;
    if (s_count (self, s_remove_below (self, OTHER, UINT32_MAX, &removed)) && !self->refused) {
        self->is_wrong |= removed != expected;
    }
}

static void s_batches (dtbench_heavy_t *self)
{
    dt_buffer_t *body = &self->link.body;
    const uint32_t keys = s_scaled (self, 50) * LARGEST_BATCH_KEYS;
    for (uint32_t key = 0; key < keys;) {
        msgpack_write_array (body, 2);
        msgpack_write_array (body, LARGEST_BATCH_KEYS);
        for (const uint32_t end = key + LARGEST_BATCH_KEYS; key < end; key++) {
            msgpack_write_array (body, 2);
            s_write_name (body, OTHER ".", (uint32_t) ((uint64_t) key * STRIDE % keys));
            msgpack_write_text (body, "");
        }
        msgpack_write_uint (body, PROTOCOL_FLAG_PARENTS);
        dtbench_link_queue (&self->link, PROTOCOL_BATCH_PUT);
        if (key == keys || key % (BATCHES_IN_FLIGHT * LARGEST_BATCH_KEYS) == 0) {
            s_await (self, s_on_batch);
        }
    }
    s_remove_others (self, keys);
}

static void s_temporary (dtbench_heavy_t *self)
{
    dt_buffer_t *body = &self->link.body;
    const uint32_t keys = s_scaled (self, FULL_KEYS / BATCH_KEYS) * BATCH_KEYS;
    for (uint32_t key = 0; key < keys && !self->refused && !self->is_wrong;) {
        msgpack_write_array (body, 2);
        msgpack_write_array (body, 0);
        msgpack_write_array (body, BATCH_KEYS);
        for (const uint32_t end = key + BATCH_KEYS; key < end; key++) {
            msgpack_write_array (body, 2);
            msgpack_write_uint (body, PROTOCOL_PUT_TEMP);
            msgpack_write_array (body, 4);
            s_write_name (body, OTHER ".", key);
            msgpack_write_text (body, "");
            msgpack_write_uint (body, TTL_MS);
            msgpack_write_uint (body, PROTOCOL_FLAG_PARENTS);
        }
        dtbench_link_queue (&self->link, PROTOCOL_TRANSACTION);
        s_await (self, s_on_transaction);
    }
    s_remove_others (self, keys);
}

static uint32_t s_remove_subtree (dtbench_heavy_t *self, const char *path)
{
    msgpack_write_array (&self->link.body, 2);
    msgpack_write_text (&self->link.body, path);
    msgpack_write_uint (&self->link.body, PROTOCOL_FLAG_RECURSIVE);
    return dtbench_link_call (&self->link, PROTOCOL_REMOVE, NULL);
}

static void s_subtree (dtbench_heavy_t *self)
{
    self->has_keys = !s_count (self, s_remove_subtree (self, KEYS));
}

const dtbench_job_t dtbench_jobs[] = {
    {"idle", false, s_idle},
    {"load", false, s_load},
    {"conditions", true, s_conditions},
    {"lists", true, s_lists},
    {"writes", true, s_writes},
    {"batches", true, s_batches},
    {"temporary", true, s_temporary},
    {"watches", true, s_watches},
    {"streams", true, s_streams},
    {"replies", true, s_replies},
    {"range", true, s_range},
    {"subtree", true, s_subtree},
    {NULL, false, NULL},
};

void dtbench_heavy_init (dtbench_heavy_t *self, void *context, const dtbench_options_t *options)
{
    *self = (dtbench_heavy_t){.options = options};
    dtbench_link_init (&self->link, context, options, options->key);
    self->link.timeout_ms = PROTOCOL_TIMEOUT_MS_MAX; // The job may wait for its own requests.
}

void dtbench_heavy_deinit (dtbench_heavy_t *self)
{
    dtbench_link_deinit (&self->link);
    dt_buffer_deinit (&self->sessions);
    dt_buffer_deinit (&self->streams);
}

static void s_reset (dtbench_heavy_t *self)
{
    self->requests = self->refused = self->refusal = 0;
    self->is_wrong = false;
}

uint32_t dtbench_heavy_prepare (dtbench_heavy_t *self, const dtbench_job_t *job)
{
    s_reset (self);
    if (job->needs_keys && !self->has_keys) {
        s_load (self);
        if (!self->has_keys) {
            return self->refusal ? self->refusal : -DT_ERR_TIMEOUT;
        }
        s_reset (self);
    }
    return 0;
}

static void s_close_all (dtbench_heavy_t *self, dt_buffer_t *ids,
                         void (*close_fn) (dtbench_link_t *link, uint64_t id))
{
    for (size_t at = 0; at < ids->bytes; at += sizeof (uint64_t)) {
        uint64_t id;
        memcpy (&id, ids->data + at, sizeof id);
        close_fn (&self->link, id);
    }
    dt_buffer_clear (ids);
    s_await (self, NULL);
}

void dtbench_heavy_release (dtbench_heavy_t *self)
{
    s_close_all (self, &self->sessions, dtbench_link_close_session);
    s_close_all (self, &self->streams, dtbench_link_close_stream);
}

uint32_t dtbench_heavy_clean (dtbench_heavy_t *self)
{
    uint64_t removed = 0;
    uint32_t code = s_remove_keys (self, &removed);
    code = code ? code : s_remove_subtree (self, DTBENCH_JOBS_ROOT);
    return code == DT_NOT_FOUND ? 0 : code;
}
