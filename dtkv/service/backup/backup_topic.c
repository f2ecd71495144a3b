#include "dtkv/service/backup/backup_topic.h"

#include <inttypes.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_producer.h"
#include "dtkv/core/modules/topics/dtkv_timer.h"
#include "dtkv/core/modules/topics/dtkv_topic_admin.h"
#include "dtkv/core/tree/dtkv_behalf.h"
#include "dtkv/service/backup/backup_dir.h"
#include "storage/storage_bytes.h"
#include "transport/protocol/protocol_fill.h"

// A page must fit into the smallest log segment, which has 64 KiB. Only a single item makes it longer.
enum { PAGE_BYTES = 48 * 1024 };

typedef struct {
    const backup_topic_t *source;
    const dtkv_topic_t *topic;
    uint64_t then_ms; // The cluster time of the backup.
    int rc;           // The first failure. Nothing is sent after it.

    protocol_fill_t kind; // Of the page that is being filled.
    dt_buffer_t fields;   // Its array of fields, unless it has messages.
    dt_buffer_t items;
    uint32_t count;
    dt_buffer_t item; // The next one.

    const dtkv_topic_file_t *file; // The one that is being read.
    dt_buffer_t unread;            // Its bytes from the next message on.
    uint64_t offset;               // Of that message.
    uint64_t sent;                 // The offset after the last page of messages.
    uint64_t deleted_bytes;        // Of the messages that were passed over.
} s_pager_t;

static uint64_t s_clamp (uint64_t difference_ms, uint64_t min_ms, uint64_t max_ms)
{
    if ((int64_t) difference_ms < (int64_t) min_ms) {
        return min_ms;
    }
    return difference_ms < max_ms ? difference_ms : max_ms;
}

static void s_write_bytes_or_nil (dt_buffer_t *out, msgpack_slice_t bytes)
{
    if (bytes.data) {
        msgpack_write_bin (out, bytes.data, (uint32_t) bytes.bytes);
    } else {
        msgpack_write_nil (out);
    }
}

// --- pages ---------------------------------------------------------------------------------------

// The files end where they did, so that retention deletes what it would have deleted.
static void s_write_message_fields (s_pager_t *self, dt_buffer_t *page)
{
    const dtkv_topic_file_t *file = self->file;
    msgpack_write_array (page, 3);
    msgpack_write_uint (page, self->sent);
    if (self->sent == file->extent.id.first || self->sent == self->topic->first) {
        msgpack_write_uint (page, s_clamp (self->then_ms - file->opened_ms, 0, DTKV_TTL_MS_MAX));
    } else {
        msgpack_write_nil (page);
    }
    msgpack_write_uint (page, s_clamp (self->then_ms - file->last_ms, 0, DTKV_TTL_MS_MAX));
    self->sent += self->count;
}

static void s_send (s_pager_t *self)
{
    dt_buffer_t page = {0};
    msgpack_write_uint (&page, self->kind);
    if (self->kind == PROTOCOL_FILL_MESSAGES) {
        s_write_message_fields (self, &page);
    } else {
        dt_buffer_append (&page, self->fields.data, self->fields.bytes);
    }
    msgpack_write_array (&page, self->count);
    dt_buffer_append (&page, self->items.data, self->items.bytes);
    if (self->rc == 0 && self->source->send) {
        self->rc =
            self->source->send (self->source->context, (msgpack_slice_t){page.data, page.bytes});
    }
    dt_buffer_deinit (&page);
    dt_buffer_clear (&self->items);
    self->count = 0;
}

static void s_flush (s_pager_t *self)
{
    if (self->count > 0) {
        s_send (self);
    }
}

// Go on to pages of this kind, with so many fields. The caller appends those.
static void s_begin (s_pager_t *self, protocol_fill_t kind, uint32_t fields)
{
    self->kind = kind;
    dt_buffer_clear (&self->fields);
    msgpack_write_array (&self->fields, fields);
}

// Move self->item to a page.
static void s_add (s_pager_t *self)
{
    if (self->count == PROTOCOL_FILL_ITEMS_MAX ||
        self->items.bytes + self->item.bytes > PAGE_BYTES) {
        s_flush (self);
    }
    dt_buffer_append (&self->items, self->item.data, self->item.bytes);
    dt_buffer_clear (&self->item);
    self->count++;
}

// --- messages ------------------------------------------------------------------------------------

static void s_take_payload (s_pager_t *self, const uint8_t *payload, size_t payload_bytes)
{
    dt_buffer_t *unread = &self->unread;
    dt_buffer_append (unread, payload, payload_bytes);
    size_t at = 0;
    while (self->offset < self->file->end && unread->bytes - at >= TOPIC_MESSAGE_HEADER_BYTES) {
        const uint8_t *header = unread->data + at;
        const size_t bytes = bytes_get_u32 (header);
        if (unread->bytes - at - TOPIC_MESSAGE_HEADER_BYTES < bytes) {
            break;
        }
        if (self->offset++ >= self->topic->first) {
            msgpack_write_array (&self->item, 2);
            msgpack_write_uint (&self->item, bytes_get_u64 (header + 4));
            dt_buffer_append (&self->item, header + TOPIC_MESSAGE_HEADER_BYTES, bytes);
            s_add (self);
        } else {
            self->deleted_bytes += TOPIC_MESSAGE_HEADER_BYTES + bytes;
        }
        at += TOPIC_MESSAGE_HEADER_BYTES + bytes;
    }
    if (at > 0) {
        unread->bytes -= at;
        memmove (unread->data, unread->data + at, unread->bytes);
    }
}

static int s_take_blocks (void *context, const void *data, size_t bytes)
{
    s_pager_t *self = context;
    for (size_t at = 0; self->rc == 0 && at < bytes; at += TOPIC_BLOCK_BYTES) {
        s_take_payload (self, (const uint8_t *) data + at + TOPIC_BLOCK_HEADER_BYTES,
                        TOPIC_BLOCK_PAYLOAD_BYTES);
    }
    return self->rc;
}

static void s_send_file (s_pager_t *self, const dtkv_topic_file_t *file)
{
    const topic_tail_t *tail = &self->topic->tail;
    s_begin (self, PROTOCOL_FILL_MESSAGES, 0);
    self->file = file;
    self->offset = file->extent.id.first;
    dt_buffer_clear (&self->unread);
    if (file->extent.blocks > 0) {
        self->rc = self->source->read (self->source->context, &file->extent, s_take_blocks, self);
    }
    if (file->end == self->topic->end && tail->block) {
        s_take_payload (self, tail->block + TOPIC_BLOCK_HEADER_BYTES, tail->used);
    }
    if (self->rc == 0 && self->offset != file->end) {
        self->rc = DT_ERR_CORRUPT;
    }
    s_flush (self);
}

// --- queues --------------------------------------------------------------------------------------

static void s_add_job (s_pager_t *self, const dtkv_job_t *job)
{
    dt_buffer_t *item = &self->item;
    const bool is_held = job->state == PROTOCOL_JOB_HELD;
    msgpack_write_array (item, 9);
    msgpack_write_uint (item, job->offset);
    msgpack_write_uint (item, is_held ? PROTOCOL_JOB_READY : job->state);
    msgpack_write_uint (item, job->attempts - is_held);
    msgpack_write_uint (item, job->state == PROTOCOL_JOB_DELAYED
                                  ? s_clamp (job->due_ms - self->then_ms, 1, PROTOCOL_QUEUE_MS_MAX)
                                  : 0);
    msgpack_write_uint (item, job->time_ms);
    msgpack_write_uint (item, job->cause);
    s_write_bytes_or_nil (item, job->reason ? (msgpack_slice_t){dt_blob_data (job->reason),
                                                                dt_blob_bytes (job->reason)}
                                            : (msgpack_slice_t){0});
    msgpack_write_uint (item, job->key);
    if (job->copy) {
        dt_buffer_append (item, dt_blob_data (job->copy), dt_blob_bytes (job->copy));
    } else {
        msgpack_write_nil (item);
    }
    s_add (self);
}

static void s_send_rates (s_pager_t *self, const dtkv_node_t *node, const dtkv_key_rates_t *rates)
{
    s_begin (self, PROTOCOL_FILL_QUEUE, 2);
    msgpack_write_bin (&self->fields, dtkv_node_name (node), node->name_bytes);
    msgpack_write_uint (&self->fields, self->then_ms);
    for (size_t part = 0; self->rc == 0 && part < DTKV_KEY_RATES_PARTS; part++) {
        const dtkv_facts_t rows = dtkv_key_rates_part (rates, part);
        for (size_t i = 0; i < rows.count; i++) {
            msgpack_write_array (&self->item, 3);
            msgpack_write_uint (&self->item, rows.items[i].id);
            msgpack_write_uint (&self->item, rows.items[i].at);
            msgpack_write_uint (&self->item, rows.items[i].count);
            s_add (self);
        }
    }
    s_flush (self);
}

// The settings come with the last jobs, because a keyed queue begins at once to add jobs of its own.
static void s_send_queue (s_pager_t *self, const dtkv_node_t *node)
{
    const dtkv_topic_t *topic = self->topic;
    const dtkv_queue_t *queue = topic->queues[dtkv_topic_find_queue (topic, node->create_index)];
    uint64_t missed = queue->missed;
    s_begin (self, PROTOCOL_FILL_QUEUE, 1);
    msgpack_write_bin (&self->fields, dtkv_node_name (node), node->name_bytes);
    for (size_t i = queue->jobs.begin; self->rc == 0 && i < queue->jobs.end; i++) {
        const dtkv_job_t *job = &queue->jobs.items[i];
        if ((job->copy || job->offset >= topic->first) &&
            !dt_planted (DT_PLANTED_TOPIC_RESTORE_LOSES_JOBS)) {
            s_add_job (self, job);
        } else {
            missed++; // Only its worker still had the message.
        }
    }
    const bool has_flow = dtkv_queue_has_flow (queue);
    const uint32_t settings = has_flow ? PROTOCOL_QUEUE_SETTINGS : PROTOCOL_QUEUE_BASIC_SETTINGS;
    s_begin (self, PROTOCOL_FILL_QUEUE, has_flow ? 8 : 6);
    msgpack_write_bin (&self->fields, dtkv_node_name (node), node->name_bytes);
    msgpack_write_uint (&self->fields, queue->next);
    msgpack_write_uint (&self->fields, queue->acknowledged);
    msgpack_write_uint (&self->fields, queue->failures);
    msgpack_write_uint (&self->fields, missed);
    msgpack_write_array (&self->fields, settings);
    for (size_t i = 0; i < settings; i++) {
        msgpack_write_uint (&self->fields, queue->settings[i]);
    }
    const bool is_large = dtkv_key_rates_is_large (&queue->flow.limited);
    if (has_flow) {
        dtkv_flow_t sent = queue->flow; // It owns nothing.
        sent.limited = is_large ? (dtkv_key_rates_t){0} : sent.limited;
        dt_buffer_t flow = {0};
        dtkv_flow_write (&sent, &flow);
        msgpack_write_bin (&self->fields, flow.data, (uint32_t) flow.bytes);
        msgpack_write_uint (&self->fields, self->then_ms);
        dt_buffer_deinit (&flow);
    }
    s_send (self);
    if (is_large) {
        s_send_rates (self, node, &queue->flow.limited);
    }
}

// --- keys ----------------------------------------------------------------------------------------

static void s_begin_item (s_pager_t *self, const dtkv_node_t *node, uint32_t elements)
{
    msgpack_write_array (&self->item, elements);
    msgpack_write_bin (&self->item, dtkv_node_name (node), node->name_bytes);
}

static void s_add_position (s_pager_t *self, const dtkv_node_t *node)
{
    if (dtkv_consumer_position (node) != UINT64_MAX) {
        s_begin_item (self, node, 2);
        msgpack_write_uint (&self->item, dtkv_consumer_position (node));
        s_add (self);
    }
}

static void s_add_queue (s_pager_t *self, const dtkv_node_t *node)
{
    if (dtkv_consumer_is_queue (node)) {
        s_send_queue (self, node);
    }
}

static void s_add_producer (s_pager_t *self, const dtkv_node_t *node)
{
    const dtkv_producer_t producer = dtkv_producer_read (node);
    s_begin_item (self, node, 4);
    msgpack_write_uint (&self->item, producer.sequence);
    s_write_bytes_or_nil (&self->item, producer.checkpoint);
    s_write_bytes_or_nil (&self->item, producer.digest);
    s_add (self);
}

// A principal goes by its name, because its number differs in a new cluster, or once it is added again.
void backup_topic_write_owner (const dtkv_store_t *store, const dtkv_node_t *key, dt_buffer_t *out)
{
    const dtkv_access_t *rules = dtkv_store_own_access (store);
    const dtkv_principal_t *who = rules->in_force ? dtkv_behalf_of (rules, key->writer) : NULL;
    if (who && who->number != DTKV_ACCESS_NOBODY && who->number != DTKV_ACCESS_LOCAL) {
        msgpack_write_bin (out, who->name, who->name_bytes);
    } else {
        msgpack_write_uint (out, who ? who->number : key->writer);
    }
}

static void s_add_timer (s_pager_t *self, const dtkv_node_t *node)
{
    const dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    const uint64_t due_ms =
        dtkv_timer_is_held (&lifetime, self->then_ms) ? self->then_ms + 1 : lifetime.deadline_ms;
    s_begin_item (self, node, 4);
    msgpack_write_uint (&self->item, due_ms >= PROTOCOL_FILL_TIME_OF_DAY
                                         ? due_ms
                                         : s_clamp (due_ms - self->then_ms, 1, DTKV_TTL_MS_MAX));
    msgpack_write_bin (&self->item, dtkv_node_value (node), node->value_bytes);
    backup_topic_write_owner (self->source->store, node, &self->item);
    s_add (self);
}

static int s_compare_deadlines (const void *one, const void *other)
{
    const dtkv_node_t *a = *(const dtkv_node_t *const *) one;
    const dtkv_node_t *b = *(const dtkv_node_t *const *) other;
    const uint64_t a_ms = dtkv_node_lifetime (a).deadline_ms;
    const uint64_t b_ms = dtkv_node_lifetime (b).deadline_ms;
    return a_ms != b_ms ? (a_ms > b_ms) - (a_ms < b_ms) : dtkv_deadlines_compare_created (a, b);
}

// Timers run from the moment that they arrive, so they are sent in the order in which they are due.
static void s_send_keys (s_pager_t *self, protocol_fill_t kind, const dtkv_order_t *keys,
                         void (*add) (s_pager_t *, const dtkv_node_t *))
{
    const dtkv_node_t **nodes = dt_zalloc (keys->nodes + 1, sizeof *nodes);
    dtkv_position_t at = {0};
    for (size_t i = 0; i < keys->nodes; i++, at = dtkv_order_next (keys, at)) {
        nodes[i] = dtkv_order_at (keys, at);
    }
    if (kind == PROTOCOL_FILL_TIMERS) {
        qsort (nodes, keys->nodes, sizeof *nodes, s_compare_deadlines);
    }
    s_begin (self, kind, 0);
    for (size_t i = 0; self->rc == 0 && i < keys->nodes; i++) {
        add (self, nodes[i]);
    }
    s_flush (self);
    free (nodes);
}

static int s_end (s_pager_t *self)
{
    dt_buffer_deinit (&self->fields);
    dt_buffer_deinit (&self->items);
    dt_buffer_deinit (&self->item);
    dt_buffer_deinit (&self->unread);
    return self->rc;
}

// A restored producer has no recent batches, and an epoch that is not known yet.
static uint64_t s_below_bytes (const dtkv_directory_t *directory)
{
    const dtkv_order_t *producers = dtkv_topic_members (directory, PROTOCOL_TOPIC_PRODUCERS);
    uint64_t bytes = directory->below_bytes + directory->topic_use.copied_bytes;
    dt_buffer_t value = {0};
    dtkv_position_t at = {0};
    for (size_t i = 0; i < producers->nodes; i++, at = dtkv_order_next (producers, at)) {
        const dtkv_node_t *node = dtkv_order_at (producers, at);
        dtkv_producer_t producer = dtkv_producer_read (node);
        producer.epoch = INT64_MAX;
        producer.batch_count = 0;
        dt_buffer_clear (&value);
        dtkv_producer_write (&producer, &value);
        bytes = bytes - node->value_bytes + value.bytes;
    }
    dt_buffer_deinit (&value);
    return bytes;
}

int backup_topic_measure (const backup_topic_t *self, dtkv_used_t *used)
{
    const dtkv_topic_t *topic = self->topic;
    backup_topic_t silent = *self;
    silent.send = NULL;
    s_pager_t pager = {.source = &silent, .topic = topic, .sent = topic->first};
    if (topic->file_count > 0 && topic->files[0].extent.id.first < topic->first) {
        s_send_file (&pager, &topic->files[0]);
    }
    if (pager.rc == 0) {
        const dtkv_directory_t *top = dtkv_topic_directory (topic, dtkv_store_tree (self->store));
        *used = (dtkv_used_t){top->descendants, s_below_bytes (top),
                              topic->bytes - pager.deleted_bytes};
    }
    return s_end (&pager);
}

int backup_topic_send (const backup_topic_t *self)
{
    const dtkv_topic_t *topic = self->topic;
    const dtkv_directory_t *directory = dtkv_topic_directory (topic, dtkv_store_tree (self->store));
    s_pager_t pager = {self, topic, dtkv_store_cluster_time_ms (self->store), .sent = topic->first};
    for (size_t i = 0; pager.rc == 0 && i < topic->file_count; i++) {
        s_send_file (&pager, &topic->files[i]);
    }
    s_send_keys (&pager, PROTOCOL_FILL_POSITIONS, &directory->children, s_add_position);
    s_send_keys (&pager, PROTOCOL_FILL_QUEUE, &directory->children, s_add_queue);
    s_send_keys (&pager, PROTOCOL_FILL_PRODUCERS,
                 dtkv_topic_members (directory, PROTOCOL_TOPIC_PRODUCERS), s_add_producer);
    // These come last, because one that fires takes the next offset.
    s_send_keys (&pager, PROTOCOL_FILL_TIMERS,
                 dtkv_topic_members (directory, PROTOCOL_TOPIC_TIMERS), s_add_timer);
    return s_end (&pager);
}

size_t backup_topic_warn_unfinished (const dtkv_topics_t *topics, uint32_t group,
                                     const dt_env_t *env, dt_buffer_t *ids)
{
    size_t count = 0;
    for (size_t i = 0; i < topics->count; i++) {
        const dtkv_topic_t *topic = dtkv_topics_at (topics, i);
        if (dtkv_topic_is_unfinished (topic)) {
            dt_log_warn (env, BACKUP_LOG_PART,
                         "the topic %.*s cannot be restored from this backup of group %" PRIu32
                         ", because its own restore was not finished. Keep the backup that it was "
                         "being restored from",
                         (int) topic->path_bytes, (const char *) topic->path, group);
            // One team must not be able to make everybody's backups doubtful.
            const bool counts = !topic->settings[DTKV_TOPIC_BEGUN_BY_TEAM];
            if (ids && counts) {
                dt_buffer_append (ids, &topic->file_index, sizeof topic->file_index);
            }
            count += counts;
        }
    }
    return count;
}
