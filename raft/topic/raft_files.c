// raft_files - keeps the table of files in step with the state machine and its snapshots.

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/core/raft_message.h"
#include "raft/topic/raft_files_internal.h"
#include "transport/protocol/protocol_operation.h"

enum { CREDIT_BLOCKS_MAX = 16 * 1024, FIBER_BUDGET = 16 };

raft_files_t *raft_files_new (const raft_files_options_t *options)
{
    raft_files_t *self = dt_zalloc (1, sizeof *self);
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, "%s/" TOPIC_DIRECTORY "%c", options->directory, 0);
    self->directory = dt_strdup ((const char *) path.data);
    dt_buffer_deinit (&path);
    self->options = *options;
    self->table.gate = options->gate;
    self->changed = fiber_condition_new ("topic files");
    self->alarm = fiber_condition_new ("topic timers");
    return self;
}

void raft_files_destroy (raft_files_t **self_p)
{
    raft_files_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        raft_file_table_deinit (&self->table);
        fiber_condition_destroy (&self->changed);
        fiber_condition_destroy (&self->alarm);
        free (self->pins);
        free (self->directory);
        free (self);
    }
}

void raft_files_start_task (raft_files_t *self, files_task_t task, fiber_fn *fn, void *argument)
{
    static const char *const names[FILES_TASKS] = {
        "topic write", "topic hot read", "topic cold read", "topic serve",
        "topic fetch", "topic scrub",    "topic tidy"};
    const fiber_t *fiber = fiber_start (actor_group (self->options.actor), names[task], fn,
                                        argument, &(fiber_options_t){.budget = FIBER_BUDGET});
    dt_assert (fiber);
    self->fibers[task]++;
}

void raft_files_end_task (raft_files_t *self, files_task_t task)
{
    self->fibers[task]--;
    fiber_condition_signal_all (self->changed);
}

void raft_files_sleep (raft_files_t *self, int64_t until_ns)
{
    while (!self->ended_rc && fiber_now_ns () < until_ns) {
        (void) fiber_condition_wait (self->alarm, until_ns);
    }
}

void raft_files_stop (raft_files_t *self)
{
    self->ended_rc = self->ended_rc ? self->ended_rc : DT_ERR_STOPPING;
    atomic_store (&self->options.gate->is_closed, true);
    fiber_condition_signal_all (self->changed);
    fiber_condition_signal_all (self->alarm);
}

void raft_files_join (raft_files_t *self)
{
    for (size_t task = 0; task < FILES_TASKS; task++) {
        while (self->fibers[task] > 0) {
            (void) fiber_condition_wait (self->changed, FIBER_FOREVER);
        }
    }
}

static void s_free_message (actor_message_t *message)
{
    free (message);
}

void raft_files_tell_group (raft_files_t *self, uint16_t type, size_t bytes)
{
    actor_message_t *message = dt_zalloc (1, bytes);
    message->type = type;
    message->free_fn = s_free_message;
    actor_answer (self->options.actor, self->options.group, message);
}

static void s_append (raft_files_t *self, raft_topic_change_t *change, int64_t now_ns)
{
    raft_file_t *file = raft_file_get (&self->table, change->file);
    dt_assert (change->number == raft_file_blocks (file));
    raft_file_append (&self->table, file, change->block);
    change->block = NULL;
    file->is_live = true;
    file->used_ns = now_ns;
    // A lagging node has to get blocks faster than they are added, or it would never catch up.
    self->credit_blocks += self->credit_blocks < CREDIT_BLOCKS_MAX ? 2 : 0;
    if (raft_file_blocks (file) - file->written >= FILES_WRITE_BLOCKS) {
        raft_files_write (self, file);
    }
}

// Messages that are deleted before a snapshot names them are never written to a file.
static void s_drop (raft_files_t *self, topic_file_id_t id)
{
    raft_file_t *file = raft_file_find (&self->table, id);
    dt_assert (file);
    file->is_live = false;
    raft_file_set_health (&self->table, file, RAFT_FILE_SOUND);
    if (file->needed > file->written) {
        return;
    }
    raft_file_discard (&self->table, file);
    if (!file->is_on_disk && file->named_last == 0 && raft_file_is_idle (file)) {
        raft_file_forget (&self->table, file);
    }
}

static void s_take_changes (raft_files_t *self, const raft_topic_outbox_t *outbox)
{
    const int64_t now_ns = fiber_now_ns ();
    size_t count;
    raft_topic_change_t *changes = raft_topic_outbox_changes (outbox, &count);
    for (size_t i = 0; i < count; i++) {
        if (changes[i].kind == RAFT_TOPIC_BLOCK) {
            s_append (self, &changes[i], now_ns);
        } else if (changes[i].kind == RAFT_TOPIC_DROP) {
            s_drop (self, changes[i].file);
        }
    }
    raft_files_relieve (self);
    raft_files_tidy (self, false);
}

bool raft_files_take (raft_files_t *self, actor_message_t *message)
{
    if (message->type == MACHINE_TOPIC_CHANGES) {
        s_take_changes (self, &((raft_topic_changes_t *) message)->outbox);
        actor_message_free (&message);
    } else if (message->type == MACHINE_TOPIC_READ) {
        raft_files_take_read (self, (raft_topic_read_t *) message);
    } else if (message->type == FILES_MEMBERS) {
        self->others = ((files_members_t *) message)->others;
        self->has_leader = ((files_members_t *) message)->has_leader;
        self->members_answered += ((files_members_t *) message)->is_known;
        fiber_condition_signal_all (self->changed);
        actor_message_free (&message);
    } else if (message->type == PEER_MESSAGE &&
               raft_message_is_of_files (((peer_message_t *) message)->kind)) {
        raft_files_take_peer (self, (peer_message_t *) message);
    } else if (message->type == NET_ADMIN &&
               ((net_requests_t *) message)->items->operation == PROTOCOL_TOPIC_FILE_READ) {
        raft_files_take_backup (self, (net_requests_t *) message);
    } else {
        return false;
    }
    return true;
}

// What lies beyond the named blocks is not trusted: a power cut may have torn it. Replaying the log writes
// it again.
void raft_files_load (raft_files_t *self, uint64_t index, const topic_manifest_t *manifest)
{
    self->base = index;
    self->is_base_incomplete = false;
    if (!self->is_listed) {
        self->is_listed = true;
        raft_files_list (self);
    }
    for (size_t i = 0; i < self->table.count; i++) {
        raft_file_t *file = self->table.items[i];
        raft_file_discard (&self->table, file);
        raft_file_set_health (&self->table, file, RAFT_FILE_SOUND);
        file->memory_from = file->written = 0;
        file->is_live = false;
    }
    for (size_t i = 0; i < manifest->count; i++) {
        const topic_extent_t extent = topic_manifest_at (manifest, i);
        raft_file_t *file = raft_file_get (&self->table, extent.id);
        file->memory_from = file->written = extent.blocks;
        file->checksum = extent.checksum;
        file->is_live = true;
        raft_file_name_in (file, index);
        raft_file_set_health (&self->table, file,
                              file->fetched >= extent.blocks ? RAFT_FILE_SOUND
                                                             : RAFT_FILE_UNCHECKED);
    }
    if (self->table.count > 0) {
        raft_files_tidy (self, true);
        raft_files_scrub (self);
    }
}

void raft_files_begin_snapshot (raft_files_t *self, uint64_t index)
{
    self->saving = index;
    for (size_t i = 0; i < self->table.count; i++) {
        raft_file_t *file = self->table.items[i];
        if (file->is_live) {
            file->needed = raft_file_blocks (file);
            raft_file_name_in (file, index);
        }
    }
}

void raft_files_end_snapshot (raft_files_t *self, uint64_t bytes)
{
    if (bytes > 0 && self->saving > self->base) {
        self->base = self->saving;
        self->base_bytes = bytes;
        self->is_base_incomplete = false;
    }
    self->saving = 0;
    for (size_t i = 0; i < self->table.count; i++) {
        raft_file_t *file = self->table.items[i];
        if (!file->is_live && file->needed > 0) {
            raft_file_discard (&self->table, file);
        }
        file->needed = 0;
    }
    if (self->table.count > 0) {
        raft_files_tidy (self, true);
    }
}

bool raft_files_are_named (const raft_files_t *self, uint64_t index)
{
    for (size_t i = 0; i < self->table.count; i++) {
        const raft_file_t *file = self->table.items[i];
        if (file->named_first > 0 && file->named_first <= index && index <= file->named_last) {
            return true;
        }
    }
    return false;
}
