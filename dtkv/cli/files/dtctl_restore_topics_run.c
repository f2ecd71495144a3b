// Carries out the plan of dtctl_restore_topics.h.

#include <inttypes.h>

#include "base/dt_error.h"
#include "dtkv/backup/backup_topic.h"
#include "dtkv/cli/cluster/dtctl_mount.h"
#include "dtkv/cli/dtctl_progress.h"
#include "dtkv/cli/files/dtctl_backup.h"
#include "dtkv/cli/files/dtctl_restore_topics.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/dt_client_partition.h"
#include "transport/protocol/protocol_fill.h"

enum { SESSION_MS = 60000 };

typedef struct {
    dtctl_restore_topics_t *plan;
    dtctl_restored_topic_t *item; // The one that is being worked on.
    dt_buffer_t body;             // Of the next request, without the path.
    dt_result_t *result;          // Of the last one.
    dtkv_store_t *store;          // Loaded from `loaded`, or NULL.
    const backup_group_t *loaded;
    int page_rc;    // The exit code for a page that has failed.
    uint64_t bytes; // Of the pages so far.
    dtctl_progress_t progress;
    dtctl_restore_quotas_t *quotas; // Only while the groups are asked.
} s_run_t;

static void s_deinit (s_run_t *self)
{
    dtctl_progress_clear (&self->progress);
    dt_buffer_deinit (&self->body);
    dt_result_free (&self->result);
    dtkv_store_destroy (&self->store);
}

static dt_bytes_t s_path (const s_run_t *self)
{
    return dt_bytes (self->item->to.data, self->item->to.bytes);
}

static dt_call_options_t s_options (const s_run_t *self, uint32_t group)
{
    dt_call_options_t options = dtctl_write_options (self->plan->ctl, 0);
    options.group = group;
    return options;
}

static int s_wait (s_run_t *self, dt_operation_t operation, uint32_t elements, uint32_t group)
{
    const dt_call_options_t options = s_options (self, group);
    WAIT_FOR (self->plan->ctl->client, &self->result, client_topic_send, operation, s_path (self),
              dt_bytes (self->body.data, self->body.bytes), elements, &options);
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
    dtctl_progress_clear (&self->progress);
    static const char words[] = "the quota of ";
    const dt_bytes_t said = self->result ? self->result->message : dt_text ("");
    if (code != DT_OVER_QUOTA || said.bytes < sizeof words ||
        memcmp (said.data, words, sizeof words - 1) != 0) {
        return dtctl_fail (self->plan->action, s_path (self), code, self->result);
    }
    // The usual advice is to trim the topic, which an unfinished one refuses.
    dtctl_complain ("%s %.*s: over a quota (%.*s); raise the quota with dtctl quota set",
                    self->plan->action, (int) self->item->to.bytes,
                    (const char *) self->item->to.data, (int) said.bytes, (const char *) said.data);
    return DTCTL_EXIT_LIMIT;
}

static int s_for_each (s_run_t *self, int (*step) (s_run_t *))
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < self->plan->count; i++) {
        self->item = &self->plan->items[i];
        rc = dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : step (self);
    }
    return rc;
}

// --- before anything is changed ------------------------------------------------------------------

static int s_check_group (s_run_t *self)
{
    const dtctl_restored_topic_t *item = self->item;
    msgpack_write_uint (&self->body, 0);
    msgpack_write_uint (&self->body, PROTOCOL_FILL_NOTHING);
    msgpack_write_array (&self->body, 0);
    msgpack_write_array (&self->body, 0);
    const dtctl_restore_load_t load = {s_path (self), item->holder ? item->holder : item->group,
                                       item->partitions == 0, item->below};
    const int code = s_call (self, DT_OPERATION_TOPIC_FILL, 4, load.group);
    const int rc = s_judge (self, code);
    if (rc == 0 && !dtctl_restore_quotas_add (self->quotas, &load, self->result->body)) {
        return dtctl_fail_answer (self->plan->action);
    }
    if (code != DT_UNKNOWN_OPERATION) {
        return rc;
    }
    dtctl_complain ("%s: topics can be restored only into a group whose nodes all support feature "
                    "level 11 (see dtctl level); upgrade them, or give --keys-only",
                    self->plan->action);
    return DTCTL_EXIT_PRECONDITION;
}

static int s_check_files (s_run_t *self)
{
    const dtctl_restored_topic_t *item = self->item;
    return dtctl_backup_exit_of (
        item->partitions
            ? 0
            : backup_reader_verify_topic (self->plan->reader, item->saved, item->file_index));
}

int dtctl_restore_topics_ask (dtctl_restore_topics_t *self, dtctl_restore_quotas_t *quotas)
{
    s_run_t run = {.plan = self, .quotas = quotas};
    const int rc = s_for_each (&run, s_check_group);
    s_deinit (&run);
    return rc;
}

int dtctl_restore_topics_check (dtctl_restore_topics_t *self)
{
    s_run_t run = {.plan = self};
    const int rc = s_for_each (&run, s_check_files);
    if (rc != 0) {
        dtctl_complain ("%s: nothing was done", self->action);
    }
    s_deinit (&run);
    return rc;
}

// --- beginning -----------------------------------------------------------------------------------

static int s_begin (s_run_t *self)
{
    dtctl_restored_topic_t *item = self->item;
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
        dtctl_complain ("warning: %" PRIu64 " more messages of %.*s are gone, which were "
                        "published after this command had started",
                        old_end - item->old_end, (int) item->to.bytes,
                        (const char *) item->to.data);
        item->old_end = old_end;
    }
    return reply.rc == 0 ? 0 : dtctl_fail_written (self->plan->action);
}

static int s_mount (s_run_t *self)
{
    dtctl_t *ctl = self->plan->ctl;
    dt_call_options_t options = s_options (self, self->item->holder);
    options.flags = DT_PARENTS;
    dt_result_free (&self->result);
    const int rc = s_judge (self, dt_client_mount (ctl->client, s_path (self), self->item->group,
                                                   &options, &self->result));
    dtctl_mount_update_catalog (ctl);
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
    const dt_call_options_t options = s_options (self, self->item->group);
    dt_result_free (&self->result);
    return s_judge (self,
                    dt_client_partitions_set (self->plan->ctl->client, s_path (self),
                                              self->item->partitions, &options, &self->result));
}

// --- filling -------------------------------------------------------------------------------------

static int s_read_file (void *context, const topic_extent_t *extent, backup_bytes_fn *take,
                        void *taker)
{
    const s_run_t *self = context;
    return dtctl_restore_topics_read_file (self->plan->reader, self->loaded, extent, take, taker);
}

static int s_send_page (void *context, msgpack_slice_t page)
{
    s_run_t *self = context;
    msgpack_write_uint (&self->body, self->item->id);
    dt_buffer_append (&self->body, page.data, page.bytes);
    self->page_rc = s_judge (self, s_call (self, DT_OPERATION_TOPIC_FILL, 4, self->item->group));
    self->bytes += page.bytes;
    dtctl_progress_show (&self->progress, 0, self->bytes);
    return self->page_rc || dtctl_interrupted () ? DT_ERR_INTERRUPTED : 0;
}

// Fill the item if it is a topic of the group that is to be loaded.
static int s_fill (s_run_t *self)
{
    const dtctl_restored_topic_t *item = self->item;
    if (item->partitions || item->saved != self->loaded) {
        return 0;
    }
    int rc = self->store ? 0 : backup_reader_load (self->plan->reader, item->saved, &self->store);
    if (rc == 0) {
        const dtkv_topic_t *topic = dtkv_topics_find (dtkv_store_tree (self->store)->topics,
                                                      item->from.data, item->from.bytes);
        rc = backup_topic_send (
            &(backup_topic_t){self->store, topic, s_read_file, s_send_page, self});
    }
    return self->page_rc ? self->page_rc : dtctl_backup_exit_of (rc);
}

static int s_fill_all (s_run_t *self)
{
    const backup_manifest_t *manifest = backup_reader_manifest (self->plan->reader);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < manifest->groups_count; i++) {
        self->loaded = &manifest->groups[i];
        rc = s_for_each (self, s_fill);
        dtkv_store_destroy (&self->store);
    }
    return rc;
}

// --- finishing -----------------------------------------------------------------------------------

static int s_send_finish (s_run_t *self)
{
    const dtctl_restored_topic_t *item = self->item;
    if (item->source.bytes > 0) {
        msgpack_write_bin (&self->body, item->source.data, (uint32_t) item->source.bytes);
    } else {
        msgpack_write_nil (&self->body);
    }
    msgpack_write_uint (&self->body, item->id);
    msgpack_write_array (&self->body, PROTOCOL_TOPIC_SETTINGS);
    for (size_t i = 0; i < PROTOCOL_TOPIC_SETTINGS; i++) {
        msgpack_write_uint (&self->body, item->settings[i]);
    }
    return s_judge (self, s_call (self, DT_OPERATION_TOPIC_FINISH, 3, item->group));
}

// The messages of a feed are not held back by a source that it can no longer have.
static int s_finish (s_run_t *self)
{
    const dtctl_restored_topic_t *item = self->item;
    const int rc = item->partitions ? 0 : s_send_finish (self);
    const bool is_refused = rc == DTCTL_EXIT_PRECONDITION || rc == DTCTL_EXIT_DENIED ||
                            rc == DTCTL_EXIT_LIMIT || rc == DTCTL_EXIT_USAGE;
    if (!is_refused || item->source.bytes == 0) {
        return rc;
    }
    dtctl_restore_topics_drop_source (self->plan, self->item, "it was refused");
    return s_send_finish (self);
}

// New topics come first, so that a path that is not free is found before a topic has been replaced.
static int s_run (s_run_t *self)
{
    int rc = s_for_each (self, s_begin_new);
    rc = rc ? rc : s_for_each (self, s_count_partitions);
    rc = rc ? rc : s_for_each (self, s_begin_existing);
    rc = rc ? rc : s_fill_all (self);
    return rc ? rc : s_for_each (self, s_finish);
}

// A second client is used, whose session carries a long restore over changes of leader.
int dtctl_restore_topics_run (dtctl_restore_topics_t *self)
{
    if (self->count == 0) {
        return 0;
    }
    dtctl_t *ctl = self->ctl;
    dt_client_t *usual = ctl->client;
    s_run_t run = {.plan = self};
    ctl->client = NULL;
    ctl->session_ttl_ms = SESSION_MS;
    ctl->group = self->items->group;
    dtctl_progress_init (&run.progress, "restored");
    int rc = dtctl_connect (ctl);
    rc = rc ? rc : s_run (&run);
    s_deinit (&run);
    dt_client_close (&ctl->client);
    ctl->client = usual;
    ctl->session_ttl_ms = 0;
    if (rc != 0) {
        dtctl_complain ("%s: the topics are not all restored. Those that were begun cannot be used "
                        "until you remove the cause and run the same command again. To give one "
                        "up, use dtctl topic rm",
                        self->action);
    }
    return rc;
}
