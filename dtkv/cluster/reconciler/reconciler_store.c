// The catalog in its raft group. Each record is a key of the group's tree, with the record's name
// as its path.

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/cluster/reconciler/reconciler.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_operation.h"

#define REQUEST_NS CLUSTER_MS (5000)
#define HEAD       "head"

enum {
    WRITE_RECORDS_MAX = 500, // In one transaction.
    WRITE_BYTES_MAX = 256 * 1024,
    PAGE_RECORDS_MAX = 1000,
    HISTORY_BYTES_MAX = 128 * 1024, // Of one version.

    // From docs/internals/PROTOCOL.md.
    FLAG_PARENTS = 1,
    FLAG_RECURSIVE = 4,
    CONDITION_ABSENT = 1,
    CONDITION_VALUE = 4,
};

// Send a request to this node's replica. A result code of the store counts as DT_ERR_CORRUPT, because
// nothing but the reconciler writes to the group.
static int s_request (reconciler_t *self, raft_call_t call, const dt_buffer_t *body,
                      raft_call_reply_t *reply)
{
    if (self->is_over) {
        return DT_ERR_NOT_LEADER;
    }
    call.node_id = self->actor->facts.id;
    call.group_id = protocol_catalog_group (self->generation);
    call.deadline_ns = call.deadline_ns ? call.deadline_ns : fiber_now_ns () + REQUEST_NS;
    int rc = cluster_actor_request (self->actor, call, body, reply);
    rc = rc > 0 ? DT_ERR_CORRUPT : rc;
    return rc == 0 && self->is_over ? DT_ERR_NOT_LEADER : rc;
}

static int s_take_item (reconciler_t *self, msgpack_codec_t codec)
{
    char name[CLUSTER_NAME_BYTES];
    const uint32_t rest = msgpack_codec_enter (codec, 2, 0);
    msgpack_codec_text (codec, name, sizeof name);
    const uint32_t rest_of_key = msgpack_codec_enter (codec, 2, 0);
    (void) msgpack_cursor_uint (codec.in);
    bool is_directory = msgpack_cursor_take_nil (codec.in);
    msgpack_slice_t value = is_directory ? (msgpack_slice_t){0} : msgpack_cursor_bytes (codec.in);
    msgpack_codec_leave (codec, rest_of_key);
    msgpack_codec_leave (codec, rest);
    if (codec.in->rc != 0 || is_directory) {
        return codec.in->rc;
    }
    if (strcmp (name, HEAD) == 0) {
        dt_buffer_append (&self->head, value.data, value.bytes);
    }
    return cluster_wire_apply (&self->view, name, value.data, value.bytes);
}

// `after` is empty for the first page, and is left empty after the last.
static int s_load_page (reconciler_t *self, dt_buffer_t *after)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, after->bytes ? 5 : 3);
    msgpack_write_bin (&body, NULL, 0);
    msgpack_write_uint (&body, FLAG_RECURSIVE);
    msgpack_write_uint (&body, PAGE_RECORDS_MAX);
    if (after->bytes) {
        msgpack_write_uint (&body, WRITE_BYTES_MAX);
        msgpack_write_bin (&body, after->data, (uint32_t) after->bytes);
    }
    raft_call_reply_t reply = {0};
    int rc = s_request (self, (raft_call_t){.operation = PROTOCOL_LIST}, &body, &reply);
    msgpack_cursor_t cursor;
    const msgpack_codec_t codec = msgpack_reading (&cursor, reply.body.data, reply.body.bytes);
    (void) msgpack_codec_enter (codec, 2, 0);
    for (uint32_t left = msgpack_cursor_array (&cursor); rc == 0 && left > 0; left--) {
        rc = s_take_item (self, codec);
    }
    dt_buffer_clear (after);
    if (!msgpack_cursor_take_nil (&cursor)) {
        msgpack_slice_t next = msgpack_cursor_bytes (&cursor);
        dt_buffer_append (after, next.data, next.bytes);
    }
    dt_buffer_deinit (&reply.body);
    dt_buffer_deinit (&body);
    return rc ? rc : cursor.rc;
}

int reconciler_load (reconciler_t *self)
{
    dt_buffer_t after = {0};
    int rc;
    do {
        rc = s_load_page (self, &after);
    } while (rc == 0 && after.bytes > 0);
    dt_buffer_deinit (&after);
    return rc;
}

static void s_write_operation (const cluster_record_t *record, dt_buffer_t *out)
{
    msgpack_write_array (out, 2);
    msgpack_write_uint (out, record->value.data ? PROTOCOL_PUT : PROTOCOL_REMOVE);
    msgpack_write_array (out, record->value.data ? 3 : 1);
    msgpack_write_text (out, record->name);
    if (record->value.data) {
        msgpack_write_bin (out, record->value.data, (uint32_t) record->value.bytes);
        msgpack_write_uint (out, FLAG_PARENTS);
    }
}

// Write as many of the records as fit into one transaction.
static int s_write_some (reconciler_t *self, msgpack_cursor_t *news)
{
    dt_buffer_t operations = {0}, body = {0};
    uint32_t count = 0;
    cluster_record_t record;
    while (count < WRITE_RECORDS_MAX && operations.bytes < WRITE_BYTES_MAX &&
           cluster_news_next (news, &record)) {
        s_write_operation (&record, &operations);
        count++;
    }
    dt_assert (news->rc == 0);
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, 1);
    msgpack_write_array (&body, self->head.bytes ? 3 : 2);
    msgpack_write_uint (&body, self->head.bytes ? CONDITION_VALUE : CONDITION_ABSENT);
    msgpack_write_text (&body, HEAD);
    if (self->head.bytes) {
        msgpack_write_bin (&body, self->head.data, (uint32_t) self->head.bytes);
    }
    msgpack_write_array (&body, count);
    dt_buffer_append (&body, operations.data, operations.bytes);
    raft_call_reply_t reply = {0};
    int rc = s_request (self, (raft_call_t){.operation = PROTOCOL_TRANSACTION}, &body, &reply);
    msgpack_cursor_t cursor;
    const msgpack_codec_t codec = msgpack_reading (&cursor, reply.body.data, reply.body.bytes);
    (void) msgpack_codec_enter (codec, 2, 0);
    if (rc == 0 && !msgpack_cursor_bool (&cursor)) {
        rc = DT_ERR_NOT_LEADER;
    }
    dt_buffer_deinit (&reply.body);
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&operations);
    return rc;
}

typedef struct {
    dt_buffer_t news; // All records but the head.
    dt_buffer_t head; // The value of the head, if it has changed.
} s_changes_t;

static void s_collect (void *argument, const char *name, const void *value, size_t bytes)
{
    s_changes_t *changes = argument;
    if (strcmp (name, HEAD) == 0) {
        dt_buffer_clear (&changes->head);
        dt_buffer_append (&changes->head, value, bytes);
    } else {
        cluster_news_add (&changes->news, name, value, bytes);
    }
}

// The head goes last, so the version changes only when all other records have been written.
static int s_write (reconciler_t *self, cluster_catalog_t *draft, s_changes_t *changes)
{
    draft->version = self->view.version + 1;
    cluster_catalog_t head = *draft;
    head.nodes_count = head.groups_count = head.mounts_count = head.plans_count = 0;
    head.rules = (cluster_access_t){0};
    cluster_wire_diff (&(cluster_catalog_t){0}, &head, s_collect, changes);
    cluster_news_add (&changes->news, HEAD, changes->head.data, changes->head.bytes);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, changes->news.data, changes->news.bytes);
    int rc = 0;
    while (rc == 0 && msgpack_cursor_left (&cursor) > 0) {
        rc = s_write_some (self, &cursor);
    }
    return rc;
}

static void s_remember (reconciler_t *self, s_changes_t *changes)
{
    uint64_t version = self->view.version;
    dt_buffer_t *slot = &self->history[version % RECONCILER_HISTORY_MAX];
    dt_buffer_deinit (slot);
    if (changes->news.bytes > HISTORY_BYTES_MAX) {
        self->history_base = version;
    } else {
        dt_buffer_append (slot, changes->news.data, changes->news.bytes);
    }
    if (version - self->history_base > RECONCILER_HISTORY_MAX) {
        self->history_base = version - RECONCILER_HISTORY_MAX;
    }
    dt_buffer_clear (&self->head);
    dt_buffer_append (&self->head, changes->head.data, changes->head.bytes);
    // The node's own copy comes first, because its links to new nodes follow from it.
    const cluster_stamp_t written = cluster_stamp_of (&self->view);
    const cluster_stamp_t own = cluster_stamp_of (&self->actor->copy);
    if (cluster_stamp_write_replaces (&written, &own)) {
        cluster_catalog_t copy = {0};
        cluster_catalog_copy (&copy, &self->view);
        copy.reconciler = 0;
        cluster_actor_adopt (self->actor, &copy);
    }
    self->is_dirty = true;
    fiber_condition_signal_all (self->actor->poll_wanted);
}

int reconciler_commit (reconciler_t *self, cluster_catalog_t *draft, bool is_forced)
{
    s_changes_t changes = {0};
    cluster_wire_diff (&self->view, draft, s_collect, &changes);
    bool writes = is_forced || changes.news.bytes > 0 || changes.head.bytes > 0;
    int rc = writes ? s_write (self, draft, &changes) : 0;
    if (rc == 0) {
        cluster_catalog_deinit (&self->view);
        self->view = *draft;
        *draft = (cluster_catalog_t){0};
        self->views++;
    } else {
        dt_log_debug (self->actor->env, CLUSTER_LOG_PART, "cannot write the catalog: %s",
                      dt_error_text (rc));
        reconciler_end (self);
    }
    if (rc == 0 && writes) {
        s_remember (self, &changes);
    }
    cluster_catalog_deinit (draft);
    dt_buffer_deinit (&changes.news);
    dt_buffer_deinit (&changes.head);
    return rc == 0 || is_forced ? rc : DT_ERR_NOT_LEADER;
}

int reconciler_confirm (reconciler_t *self, int64_t deadline_ns)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_text (&body, HEAD);
    int rc = s_request (self, (raft_call_t){.operation = PROTOCOL_GET, .deadline_ns = deadline_ns},
                        &body, NULL);
    dt_buffer_deinit (&body);
    return rc;
}
