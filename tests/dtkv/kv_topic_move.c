#include "tests/dtkv/kv_topic_move.h"

#include <stdio.h>

#include "base/dt_assert.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "storage/topic/topic_scan.h"
#include "tests/dtkv/kv_readers.h"
#include "transport/protocol/protocol_operation.h"

static dtkv_store_options_t s_options (kv_group_t *self)
{
    return (dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT,
                                  .hash_seed = self->id,
                                  .history_bytes_max = 1 << 16,
                                  .group_id = self->id,
                                  .outbox = &self->disk};
}

static void s_agree (kv_group_t *self)
{
    dtkv_store_agree (self->kv.store, &(dtkv_agreed_t){.quotas = true,
                                                       .large_removals = true,
                                                       .has_level_11 = true,
                                                       .has_many_rates = true});
    dtkv_store_tell_sender (self->kv.store, 1);
}

void kv_group_init (kv_group_t *self, uint32_t id)
{
    *self = (kv_group_t){.id = id};
    const dtkv_store_options_t options = s_options (self);
    kv_fixture_init (&self->kv, &options.limits);
    dtkv_store_destroy (&self->kv.store);
    self->kv.store = dtkv_store_new (&options);
    s_agree (self);
}

void kv_group_deinit (kv_group_t *self)
{
    kv_group_restart (self);
    kv_fixture_deinit (&self->kv);
    raft_topic_outbox_deinit (&self->disk);
}

dtkv_topics_t *kv_group_topics (const kv_group_t *self)
{
    return dtkv_store_tree (self->kv.store)->topics;
}

void kv_group_load (kv_group_t *self, const dt_buffer_t *stream)
{
    const dtkv_store_options_t options = s_options (self);
    dtkv_store_destroy (&self->kv.store);
    dtkv_restore_t *restore = dtkv_restore_new (&options);
    int rc = dtkv_restore_feed (restore, stream->data, stream->bytes);
    rc = rc ? rc : dtkv_restore_finish (restore, &self->kv.store);
    dt_assert (rc == 0);
    s_agree (self);
    dtkv_store_check (self->kv.store);
    dtkv_restore_destroy (&restore);
}

void kv_group_restart (kv_group_t *self)
{
    dt_buffer_t stream = {0};
    dtkv_store_check (self->kv.store);
    kv_snapshot (self->kv.store, 4096, &stream);
    (void) kv_readers_compare_damaged (&stream, dtkv_store_digest (self->kv.store), 2);
    kv_group_load (self, &stream);
    dt_buffer_deinit (&stream);
}

// The block as it was last written; NULL if the file has been dropped since.
static const uint8_t *s_block (const kv_group_t *self, topic_file_id_t file, uint32_t number)
{
    size_t count;
    const raft_topic_change_t *changes = raft_topic_outbox_changes (&self->disk, &count);
    while (count-- > 0) {
        const raft_topic_change_t *change = &changes[count];
        if (change->kind != RAFT_TOPIC_WAKE && topic_file_id_compare (change->file, file) == 0 &&
            (change->kind == RAFT_TOPIC_DROP || change->number == number)) {
            return change->block;
        }
    }
    return NULL;
}

size_t kv_group_files (const kv_group_t *self)
{
    size_t count;
    size_t files = 0;
    const raft_topic_change_t *changes = raft_topic_outbox_changes (&self->disk, &count);
    for (size_t i = 0; i < count; i++) {
        if (changes[i].kind == RAFT_TOPIC_BLOCK && changes[i].number == 0) {
            const uint8_t *block = s_block (self, changes[i].file, 0);
            dt_assert (!block || block == changes[i].block);
            files += block != NULL;
        }
    }
    return files;
}

typedef struct {
    const kv_group_t *group;
    raft_topic_plan_t plan;
    uint8_t tail[TOPIC_BLOCK_BYTES];
} s_read_t;

static const uint8_t *s_load (void *context, uint32_t number, bool reads_on)
{
    (void) reads_on;
    const s_read_t *read = context;
    const topic_extent_t *file = &read->plan.file;
    return number == file->blocks ? read->tail : s_block (read->group, file->id, number);
}

int kv_group_follow_plan (kv_group_t *self, int code)
{
    if (code != RAFT_READ_PLANNED) {
        return code;
    }
    dt_buffer_t *reply = &self->kv.reply;
    s_read_t read = {.group = self};
    const raft_topic_plan_t *plan = memcpy (&read.plan, reply->data, sizeof *plan);
    memcpy (read.tail, reply->data + sizeof *plan, reply->bytes - sizeof *plan);
    topic_scan_t scan = {.load = s_load,
                         .context = &read,
                         .first = plan->file.id.first,
                         .end = plan->file_end,
                         .blocks = plan->file.blocks + (reply->bytes > sizeof *plan)};
    dt_buffer_t items = {0};
    uint32_t count = 0;
    int rc = topic_scan_seek (&scan, (topic_target_t){plan->page.offset, plan->time_ms}, 0);
    read.plan.page.offset = scan.offset;
    for (; rc == 0 && count < plan->items_max && items.bytes <= plan->bytes_max; count++) {
        msgpack_write_array (&items, 2);
        msgpack_write_uint (&items, scan.time_ms);
        rc = topic_scan_copy (&scan, &items);
        rc = rc ? rc : topic_scan_next (&scan);
    }
    dt_assert (rc != DT_ERR_CORRUPT);
    dt_buffer_clear (reply);
    protocol_topic_page_write (&plan->page, count, reply);
    dt_buffer_append (reply, items.data, items.bytes);
    dt_buffer_deinit (&items);
    if (plan->reduce) {
        plan->reduce (reply->data, reply->bytes, &items);
        dt_buffer_deinit (reply);
        *reply = items;
    }
    return 0;
}

int kv_group_read (kv_group_t *self, uint16_t operation, const char *body)
{
    return kv_group_follow_plan (self, kv_read_text (&self->kv, operation, body));
}

int kv_topic_move_step (kv_topic_move_t *self, dtkv_step_kind_t kind)
{
    const dtkv_store_t *source = self->source->kv.store;
    const dtkv_departure_t *departure = &dtkv_store_tree (source)->migration->departure;
    kv_fixture_t *group = kind < DTKV_STEP_OPEN ? &self->source->kv : &self->target->kv;
    dt_buffer_t quotas = {0};
    if (kind == DTKV_STEP_ATTACH) {
        dtkv_export_quotas (dtkv_store_tree (source), &quotas);
    }
    const dtkv_step_t step = {
        .kind = kind,
        .token = self->token,
        .attempt = self->token,
        .page = dtkv_store_tree (group->store)->migration->arrival.pages,
        .source_index = departure->switch_index,
        .frozen_index = self->progress.frozen_index,
        .source_ms = departure->thaw_ms - DTKV_FREEZE_MS,
        .groups = {self->source->id, departure->target, departure->holder},
        .path = {departure->path.data, departure->path.bytes},
        .data = {quotas.data, quotas.bytes},
    };
    dt_buffer_clear (&group->body);
    dtkv_step_write (&step, &group->body);
    dt_buffer_deinit (&quotas);
    return kv_apply (group, DTKV_STEP);
}

static void s_do (kv_topic_move_t *self, dtkv_step_kind_t kind)
{
    const int code = kv_topic_move_step (self, kind);
    dt_assert (code == 0);
}

int kv_topic_move_advance (kv_topic_move_t *self, size_t bytes_max)
{
    kv_fixture_t *source = &self->source->kv;
    dt_buffer_t *payload = &self->target->kv.body;
    dt_buffer_clear (payload);
    const bool has_export = dtkv_export_next (dtkv_store_mover (source->store), self->token, 0,
                                              bytes_max, payload, &self->progress);
    dt_assert (has_export);
    if (!self->progress.needs_read) {
        return self->progress.is_empty ? 0 : kv_apply (&self->target->kv, DTKV_STEP);
    }
    dt_buffer_clear (&source->reply);
    const int code = kv_group_follow_plan (
        self->source, dtkv_store_read (source->store, PROTOCOL_TOPIC_READ, payload->data,
                                       payload->bytes, &source->reply));
    dt_assert (code == 0);
    dtkv_export_add_messages (dtkv_store_mover (source->store), self->token,
                              (msgpack_slice_t){source->reply.data, source->reply.bytes});
    return 0;
}

void kv_topic_move_begin (kv_topic_move_t *self)
{
    char body[64];
    const int target = (int) self->target->id;
    snprintf (body, sizeof body, "['a' %d %d %d]", target, target == 1, (int) ++self->token);
    const int code = kv_apply_text (&self->source->kv, PROTOCOL_SUBTREE_MOVE, body);
    dt_assert (code == 0);
    s_do (self, DTKV_STEP_RESTART);
    s_do (self, DTKV_STEP_OPEN);
    dtkv_export_begin (dtkv_store_mover (self->source->kv.store), self->token);
}

void kv_topic_move_freeze (kv_topic_move_t *self)
{
    s_do (self, DTKV_STEP_FREEZE);
    for (self->progress.frozen_index = 0; self->progress.frozen_index == 0;) {
        const int code = kv_topic_move_advance (self, 8192);
        dt_assert (code == 0);
    }
}

void kv_topic_move_finish (kv_topic_move_t *self)
{
    s_do (self, DTKV_STEP_ATTACH);
    s_do (self, DTKV_STEP_FINISH);
    *self = (kv_topic_move_t){.source = self->target, .target = self->source, .token = self->token};
}
