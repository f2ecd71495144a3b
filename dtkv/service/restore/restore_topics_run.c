// Carries out the plan for the topics of a restore.

#include <string.h>

#include "base/dt_error.h"
#include "base/dt_piece.h"
#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/dt_client_partition.h"
#include "dtkv/client/wire/client_topic_body.h"
#include "dtkv/service/backup/backup_topic.h"
#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/restore/restore_internal.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/protocol_fill.h"

enum { PAGES_MAX = 256, FIRST_PIECE_BYTES = 256 * 1024 };

// A page that is on its way.
typedef struct {
    dt_buffer_t body;
    client_waiter_t waiter;
    int submitted;       // What the library said when it got the request.
    dt_result_t *result; // Owned.
} s_page_t;

typedef struct {
    restore_files_t files; // First, because backup_topic_t has one context. Its group is in hand.
    restore_t *plan;
    service_caller_t *caller;
    restore_topic_t *item;     // The one that is being worked on.
    dt_buffer_t body;          // Of the next request, without the path.
    dt_result_t *result;       // Of the last one.
    dtkv_store_t *store;       // Loaded from that group, or NULL.
    int page_rc;               // What the caller made of a page that has failed.
    uint64_t bytes;            // Of the pages so far.
    restore_quotas_t *quotas;  // Only while the groups are asked.
    s_page_t pages[PAGES_MAX]; // Together they are one piece.
    size_t pages_count, pages_bytes;
    uint64_t sent_ms; // When the first of them was sent.
    dt_piece_t piece;
} s_run_t;

static void s_deinit (s_run_t *self)
{
    dt_buffer_deinit (&self->body);
    dt_result_free (&self->result);
    dtkv_store_destroy (&self->store);
}

static dt_bytes_t s_path (const s_run_t *self)
{
    return restore_bytes (&self->item->to);
}

static int s_wait (s_run_t *self, dt_operation_t operation, uint32_t elements, uint32_t group)
{
    const dt_call_options_t options = restore_write_options (self->plan, group);
    const dt_bytes_t source = restore_bytes (&self->item->source);
    const client_element_t path = client_as_path (s_path (self));
    const client_element_t rest = {CLIENT_AS_ENCODED, elements,
                                   dt_bytes (self->body.data, self->body.bytes)};
    // The source is a path too, and decides with the topic's where the request goes.
    const bool has_source = operation == DT_OPERATION_TOPIC_FINISH;
    const client_element_t body[] = {
        path, has_source ? client_nil_if (source.bytes == 0, client_as_path (source)) : rest, rest};
    WAIT_FOR (self->caller->client, &self->result, client_send, operation, body, 2 + has_source,
              &options);
}

// Send the body, which has so many elements. Returns the reply's code.
static int s_call (s_run_t *self, dt_operation_t operation, uint32_t elements, uint32_t group)
{
    dt_result_free (&self->result);
    const int code = s_wait (self, operation, elements, group);
    dt_buffer_clear (&self->body);
    return code;
}

static int s_judge (s_run_t *self, int code)
{
    if (dt_code_is_success (code)) {
        return 0;
    }
    const int reason = dt_result_reason (self->result);
    if (reason != DT_REASON_KEY_QUOTA && reason != DT_REASON_VERSIONS_QUOTA &&
        reason != DT_REASON_MESSAGE_QUOTA) {
        return self->caller->fail (self->caller, s_path (self), code, self->result);
    }
    const dt_bytes_t said = self->result->message;
    // The usual advice is to trim the topic, which an unfinished one refuses.
    return service_refuse (self->caller, SERVICE_TOO_BIG,
                           "%.*s: over a quota (%.*s); raise the quota with dtctl quota set",
                           (int) self->item->to.bytes, (const char *) self->item->to.data,
                           (int) said.bytes, (const char *) said.data);
}

static int s_for_each (s_run_t *self, int (*step) (s_run_t *))
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < self->plan->count; i++) {
        self->item = &self->plan->items[i];
        rc = restore_interruption (self->plan);
        rc = rc ? rc : step (self);
    }
    return rc;
}

// --- before anything is changed ------------------------------------------------------------------

static int s_check_group (s_run_t *self)
{
    const restore_topic_t *item = self->item;
    msgpack_write_uint (&self->body, 0);
    msgpack_write_uint (&self->body, PROTOCOL_FILL_NOTHING);
    msgpack_write_array (&self->body, 0);
    msgpack_write_array (&self->body, 0);
    const restore_load_t load = {s_path (self), item->holder ? item->holder : item->group,
                                 item->partitions == 0, item->below};
    const int code = s_call (self, DT_OPERATION_TOPIC_FILL, 4, load.group);
    const int rc = s_judge (self, code);
    if (rc == 0 && !restore_quotas_add (self->quotas, &load, self->result->body)) {
        return service_refuse_reply (self->caller);
    }
    if (code == DT_DENIED) {
        self->caller->note (self->caller,
                            "to restore the keys without the topics, give --keys-only");
    }
    return rc;
}

int restore_check_topics (restore_t *self)
{
    restore_quotas_t quotas = {0};
    s_run_t run = {.plan = self, .caller = self->caller, .quotas = &quotas};
    dt_buffer_t lines = {0};
    int rc = s_for_each (&run, s_check_group);
    if (rc == 0 && self->done == 0) {
        restore_keys_count (self, &quotas);
    }
    if (rc == 0) {
        restore_quotas_judge (&quotas, &lines);
    }
    for (size_t at = 0; at < lines.bytes; at += strlen ((const char *) lines.data + at) + 1) {
        rc = self->caller->refuse (self->caller, SERVICE_TOO_BIG, (const char *) lines.data + at);
    }
    if (rc != 0) {
        self->caller->note (self->caller, self->done
                                              ? "the keys were restored, but no topic was changed"
                                              : "nothing was done");
    }
    dt_buffer_deinit (&lines);
    restore_quotas_deinit (&quotas);
    s_deinit (&run);
    return rc;
}

int restore_verify_topics (restore_t *self)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < self->count; i++) {
        const restore_topic_t *item = &self->items[i];
        rc = item->partitions
                 ? 0
                 : backup_reader_verify_topic (self->reader, item->saved, item->file_index);
    }
    if (rc != 0) {
        self->caller->note (self->caller, "nothing was done");
    }
    return rc;
}

// --- beginning -----------------------------------------------------------------------------------

static int s_begin (s_run_t *self)
{
    restore_topic_t *item = self->item;
    msgpack_write_uint (&self->body, item->old_id);
    msgpack_write_uint (&self->body, item->first);
    msgpack_write_uint (&self->body, item->first == item->end ? item->time_ms : 0);
    const int rc = s_judge (self, s_call (self, DT_OPERATION_TOPIC_BEGIN, 3, item->group));
    if (rc != 0) {
        return rc;
    }
    msgpack_cursor_t reply;
    msgpack_cursor_init (&reply, self->result->body.data, self->result->body.bytes);
    (void) msgpack_cursor_array (&reply);
    item->id = msgpack_cursor_uint (&reply);
    const uint64_t old_end = msgpack_cursor_uint (&reply);
    if (old_end > item->old_end) {
        self->plan->warn (item, old_end - item->old_end);
        item->old_end = old_end;
    }
    return reply.rc == 0 ? 0
                         : service_refuse (self->caller, SERVICE_BAD_CONFIRMATION,
                                           "the node's answer could not be read");
}

static int s_mount (s_run_t *self)
{
    dt_call_options_t options = restore_write_options (self->plan, self->item->holder);
    options.flags = DT_PARENTS;
    dt_result_free (&self->result);
    const int rc = s_judge (self, dt_client_mount (self->caller->client, s_path (self),
                                                   self->item->group, &options, &self->result));
    admin_mounts_update_catalog (self->caller->client);
    return rc;
}

static int s_begin_new (s_run_t *self)
{
    if (self->item->partitions || self->item->old_id) {
        return 0;
    }
    const int rc = self->item->holder ? s_mount (self) : 0;
    return rc ? rc : s_begin (self);
}

static int s_begin_existing (s_run_t *self)
{
    return self->item->old_id ? s_begin (self) : 0;
}

static int s_count_partitions (s_run_t *self)
{
    if (self->item->partitions == 0) {
        return 0;
    }
    const dt_call_options_t options = restore_write_options (self->plan, self->item->group);
    dt_result_free (&self->result);
    return s_judge (self,
                    dt_client_partitions_set (self->caller->client, s_path (self),
                                              self->item->partitions, &options, &self->result));
}

// --- filling -------------------------------------------------------------------------------------

// Wait for all pages. One that has overtaken another was refused, and is now sent in its turn.
static void s_collect_pages (s_run_t *self)
{
    for (s_page_t *page = self->pages; page < self->pages + self->pages_count; page++) {
        int code = client_waiter_wait (&page->waiter, page->submitted);
        dt_result_free (&self->result);
        self->result = page->result;
        if (self->page_rc == 0 && code == DT_OUT_OF_SEQUENCE) {
            dt_buffer_append (&self->body, page->body.data, page->body.bytes);
            code = s_call (self, DT_OPERATION_TOPIC_FILL, 4, self->item->group);
        }
        self->page_rc = self->page_rc ? self->page_rc : s_judge (self, code);
        dt_buffer_deinit (&page->body);
    }
    if (self->pages_count > 0) {
        dt_piece_note (&self->piece, self->pages_bytes,
                       (int64_t) (service_now_ms () - self->sent_ms) * 1000000);
        self->bytes += self->pages_bytes;
        self->plan->progress (self->caller, 0, self->bytes);
    }
    self->pages_count = self->pages_bytes = 0;
}

static void s_submit_page (s_run_t *self, msgpack_slice_t content)
{
    self->sent_ms = self->pages_count == 0 ? service_now_ms () : self->sent_ms;
    self->pages_bytes += content.bytes;
    s_page_t *page = &self->pages[self->pages_count++];
    msgpack_write_uint (&page->body, self->item->id);
    dt_buffer_append (&page->body, content.data, content.bytes);
    const dt_call_options_t options = restore_write_options (self->plan, self->item->group);
    const client_element_t body[] = {client_as_path (s_path (self)),
                                     {CLIENT_AS_ENCODED, 4, restore_bytes (&page->body)}};
    dt_client_t *client = self->caller->client;
    const int rc = client_waiter_init (&page->waiter, client, &page->result);
    page->submitted = rc ? rc
                         : client_send (client, DT_OPERATION_TOPIC_FILL, body, 2, &options,
                                        client_waiter_done, &page->waiter);
}

// Pages are small, so many travel together. Only pages of messages may, because they name their offset.
static int s_send_page (void *context, msgpack_slice_t page)
{
    s_run_t *self = context;
    const bool has_messages = page.data[0] == PROTOCOL_FILL_MESSAGES;
    if (!has_messages || self->pages_count == PAGES_MAX ||
        self->pages_bytes + page.bytes > self->piece.bytes) {
        s_collect_pages (self);
    }
    if (self->page_rc != 0) {
        return DT_ERR_INTERRUPTED;
    }
    s_submit_page (self, page);
    return restore_interruption (self->plan);
}

// Fill the item if it is a topic of the group that is to be loaded.
static int s_fill (s_run_t *self)
{
    const restore_topic_t *item = self->item;
    if (item->partitions || item->saved != self->files.saved) {
        return 0;
    }
    int rc = self->store ? 0 : backup_reader_load (self->plan->reader, item->saved, &self->store);
    if (rc == 0) {
        const dtkv_topic_t *topic = dtkv_topics_find (dtkv_store_tree (self->store)->topics,
                                                      item->from.data, item->from.bytes);
        rc = backup_topic_send (
            &(backup_topic_t){self->store, topic, restore_files_read, s_send_page, self});
        s_collect_pages (self);
    }
    return self->page_rc ? self->page_rc : rc;
}

static int s_fill_all (s_run_t *self)
{
    const backup_manifest_t *manifest = backup_reader_manifest (self->plan->reader);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < manifest->groups_count; i++) {
        self->files = (restore_files_t){self->plan->reader, &manifest->groups[i]};
        rc = s_for_each (self, s_fill);
        dtkv_store_destroy (&self->store);
    }
    return rc;
}

// --- finishing -----------------------------------------------------------------------------------

static void s_note_stopped (const s_run_t *self)
{
    const dt_call_options_t options = restore_read_options (self->plan, self->item->group, 0);
    const dt_bytes_t path = s_path (self), source = restore_bytes (&self->item->source);
    dt_result_t *result = NULL;
    if (dt_client_topic_get (self->caller->client, path, &options, &result) == DT_SUCCESS &&
        client_result_revoked (result) != 0) {
        service_note (self->caller,
                      "note: the change feed %.*s is stopped, because its principal is gone or "
                      "lacks a permission, or you may not act for it. To run it with your own "
                      "permissions, use dtctl topic set %.*s --source %.*s",
                      (int) path.bytes, (const char *) path.data, (int) path.bytes,
                      (const char *) path.data, (int) source.bytes, (const char *) source.data);
    }
    dt_result_free (&result);
}

static int s_send_finish (s_run_t *self)
{
    restore_topic_t *item = self->item;
    msgpack_write_uint (&self->body, item->id);
    msgpack_write_array (&self->body, PROTOCOL_TOPIC_SETTINGS);
    for (size_t i = 0; i < PROTOCOL_TOPIC_SETTINGS; i++) {
        msgpack_write_uint (&self->body, item->settings[i]);
    }
    dt_buffer_append (&self->body, item->owner.data, item->owner.bytes);
    const uint32_t elements = item->owner.bytes > 0 ? 3 : 2;
    const uint32_t group = item->source.bytes > 0 && item->is_source_apart ? 0 : item->group;
    const int rc = s_judge (self, s_call (self, DT_OPERATION_TOPIC_FINISH, elements, group));
    item->id = rc ? item->id : 0;
    if (rc == 0 && item->source.bytes > 0) {
        s_note_stopped (self);
    }
    return rc;
}

// Whether the reply to topic_finish may be about the source.
static bool s_is_refusal (const dt_result_t *result)
{
    switch (result && result->outcome != DT_OUTCOME_UNCERTAIN ? result->code : DT_SUCCESS) {
    case DT_CLIENT_REQ_ERROR:
    case DT_DENIED:
    case DT_INVALID_KEY:
    case DT_IS_TOPIC:
    case DT_KEY_TOO_LONG:
    case DT_MOUNT_POINT:
    case DT_MOVED:
    case DT_OVER_QUOTA:
    case DT_SPANS_GROUPS:
    case DT_VALUE_TOO_LONG:
        return true;
    default:
        return false;
    }
}

// The messages of a feed are not held back by a source that it can no longer have.
static int s_finish (s_run_t *self)
{
    const restore_topic_t *item = self->item;
    const int rc = item->partitions ? 0 : s_send_finish (self);
    if (item->source.bytes == 0 || !s_is_refusal (self->result)) {
        return rc;
    }
    restore_topics_drop_source (self->plan, self->item, "it was refused");
    return s_send_finish (self);
}

// New topics come first, so that a path that is not free is found before a topic has been replaced.
int restore_write_topics (restore_t *self)
{
    s_run_t run = {.plan = self, .caller = self->caller, .piece = dt_piece (FIRST_PIECE_BYTES)};
    int rc = s_for_each (&run, s_begin_new);
    rc = rc ? rc : s_for_each (&run, s_count_partitions);
    rc = rc ? rc : s_for_each (&run, s_begin_existing);
    rc = rc ? rc : s_fill_all (&run);
    rc = rc ? rc : s_for_each (&run, s_finish);
    s_deinit (&run);
    return rc;
}
