#include "tests/storage/log_writer_world.h"

#include <check.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "base/dt_hash.h"

writer_world_t writer_world;

int64_t writer_now_ns (const dt_env_t *env)
{
    (void) env;
    return fiber_backend_sim_now_ns (writer_world.backend);
}

static int64_t s_wall_ms (const dt_env_t *env)
{
    return writer_now_ns (env) / MS;
}

static uint64_t s_entropy (const dt_env_t *env)
{
    (void) env;
    return dt_hash_mix (++writer_world.entropy);
}

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    (void) env;
    (void) level;
    (void) line;
}

static void s_delay (void *context, vfs_sim_op_t op, uint64_t bytes, int64_t stall_ns)
{
    (void) context;
    (void) stall_ns;
    if (fiber_self () && writer_world.delay_ns[op] > 0) {
        (void) fiber_sleep_until (fiber_now_ns () + writer_world.delay_ns[op] +
                                  (int64_t) bytes * writer_world.byte_ns);
    }
}

// --- the owner -----------------------------------------------------------------------------------

static void s_take_opened (log_writer_opened_t *opened)
{
    writer_world.opened = *opened;
    free (writer_world.terms);
    writer_world.terms = opened->terms;
    opened->terms = NULL;
}

static void s_take (actor_message_t *message)
{
    ck_assert_uint_lt (writer_world.count, NOTES_MAX);
    writer_note_t *note = &writer_world.notes[writer_world.count++];
    *note = (writer_note_t){.type = message->type, .at_ns = fiber_now_ns ()};
    switch (message->type) {
    case LOG_WRITER_OPENED:
        s_take_opened ((log_writer_opened_t *) message);
        break;
    case LOG_WRITER_APPENDED:
        note->index = ((log_writer_appended_t *) message)->index;
        note->term = ((log_writer_appended_t *) message)->term;
        note->cuts = ((log_writer_appended_t *) message)->cuts;
        break;
    case LOG_WRITER_RESET_DONE:
        note->index = ((log_writer_reset_t *) message)->index;
        note->term = ((log_writer_reset_t *) message)->term;
        break;
    case LOG_WRITER_READ_DONE:
        note->rc = ((log_writer_read_done_t *) message)->rc;
        note->first = ((log_writer_read_done_t *) message)->first;
        note->cookie = ((log_writer_read_done_t *) message)->cookie;
        note->batch = ((log_writer_read_done_t *) message)->batch;
        ((log_writer_read_done_t *) message)->batch = NULL;
        break;
    case LOG_WRITER_FULL:
        note->on = ((log_writer_full_t *) message)->on;
        break;
    case LOG_WRITER_STALLED:
        note->on = ((log_writer_stalled_t *) message)->on;
        break;
    case LOG_WRITER_FAILED:
        note->rc = ((log_writer_failed_t *) message)->rc;
        break;
    default:
        break;
    }
}

static void s_run_owner (void *argument)
{
    (void) argument;
    actor_message_t *message;
    int rc;
    while ((rc = actor_receive (writer_world.owner, &message, FIBER_FOREVER)) != DT_ERR_CLOSED) {
        if (rc == 0) {
            s_take (message);
            actor_message_free (&message);
        }
    }
}

// How often the owner was told this, and the newest (or nth, from 0) time.
unsigned writer_count (uint16_t type)
{
    unsigned count = 0;
    for (unsigned i = 0; i < writer_world.count; i++) {
        count += writer_world.notes[i].type == type;
    }
    return count;
}

const writer_note_t *writer_nth (uint16_t type, unsigned n)
{
    for (unsigned i = 0; i < writer_world.count; i++) {
        if (writer_world.notes[i].type == type && n-- == 0) {
            return &writer_world.notes[i];
        }
    }
    ck_abort_msg ("the owner was not told %u", type);
    return NULL;
}

const writer_note_t *writer_last (uint16_t type)
{
    return writer_nth (type, writer_count (type) - 1);
}

// --- time ----------------------------------------------------------------------------------------

void writer_run_for (int64_t time_ns)
{
    int64_t end_ns = writer_now_ns (NULL) + time_ns;
    for (int turns = 0; writer_now_ns (NULL) < end_ns; turns++) {
        ck_assert_int_lt (turns, TURNS_MAX);
        fiber_dispatcher_turn (writer_world.dispatcher, end_ns);
    }
    // What became ready at the end itself.
    for (int turns = 0; fiber_dispatcher_ready (writer_world.dispatcher); turns++) {
        ck_assert_int_lt (turns, TURNS_MAX);
        fiber_dispatcher_turn (writer_world.dispatcher, 0);
    }
}

// Until the owner was told this so many times.
void writer_await (uint16_t type, unsigned count)
{
    for (int turns = 0; writer_count (type) < count; turns++) {
        ck_assert_int_lt (turns, TURNS_MAX);
        fiber_dispatcher_turn (writer_world.dispatcher, writer_now_ns (NULL) + SECOND);
    }
}

// --- asking --------------------------------------------------------------------------------------

void writer_tell (void *message)
{
    actor_answer (writer_world.owner, log_writer_actor (writer_world.writer), message);
}

void writer_append (uint64_t first, uint32_t count, uint64_t term)
{
    log_writer_append_t *append = log_writer_message_new (LOG_WRITER_APPEND);
    log_batch_t *batch = log_batch_new (count);
    batch->blob = dt_blob_new (PAYLOAD_BYTES);
    memset (dt_blob_data (batch->blob), (int) term, PAYLOAD_BYTES);
    for (uint32_t i = 0; i < count; i++) {
        batch->entries[batch->count++] = (log_entry_t){.index = first + i,
                                                       .term = term,
                                                       .payload = dt_blob_data (batch->blob),
                                                       .payload_bytes = PAYLOAD_BYTES,
                                                       .type = LOG_ENTRY_COMMAND};
    }
    append->batch = batch;
    append->first = first;
    append->last = first + count - 1;
    writer_tell (append);
}

void writer_index (uint16_t type, uint64_t index)
{
    log_writer_index_t *message = log_writer_message_new (type);
    message->index = index;
    writer_tell (message);
}

void writer_read (uint64_t first, uint64_t last, uint64_t cookie)
{
    log_writer_read_t *read = log_writer_message_new (LOG_WRITER_READ);
    read->first = first;
    read->last = last;
    read->bytes_max = 1024 * 1024;
    read->cookie = cookie;
    writer_tell (read);
}

void writer_reset (uint64_t index, uint64_t term)
{
    log_writer_reset_t *reset = log_writer_message_new (LOG_WRITER_RESET);
    reset->index = index;
    reset->term = term;
    writer_tell (reset);
}

void writer_persist (uint64_t term)
{
    log_writer_persist_t *persist = log_writer_message_new (LOG_WRITER_PERSIST);
    persist->value.term = term;
    writer_tell (persist);
}

void writer_append_durably (uint64_t first, uint32_t count, uint64_t term)
{
    uint64_t last = first + count - 1;
    unsigned appended = writer_count (LOG_WRITER_APPENDED);
    writer_append (first, count, term);
    do {
        writer_await (LOG_WRITER_APPENDED, ++appended);
    } while (writer_last (LOG_WRITER_APPENDED)->index < last);
    ck_assert_uint_eq (writer_last (LOG_WRITER_APPENDED)->index, last);
}

// --- lives ---------------------------------------------------------------------------------------

void writer_forget_notes (void)
{
    for (unsigned i = 0; i < writer_world.count; i++) {
        log_batch_unref (&writer_world.notes[i].batch);
    }
    writer_world.count = 0;
}

// The journal needs a data directory.
static void s_open_journal (vfs_t *vfs, bool is_new)
{
    data_dir_identity_t identity = {.cluster_id = 7, .node_id = 1, .version = DATA_DIR_VERSION, .id = 1};
    const char *why;
    if (is_new) {
        ck_assert_int_eq (vfs->ops->mkdir (vfs, "groups"), 0);
        ck_assert_int_eq (vfs->ops->mkdir (vfs, "groups/3"), 0);
        ck_assert_int_eq (vfs->ops->sync_directory (vfs, "groups"), 0);
        ck_assert_int_eq (data_dir_write_identity (vfs, &identity), 0);
    }
    ck_assert_int_eq (data_dir_read_identity (vfs, &identity, &why), 0);
    ck_assert_int_eq (log_journal_open (vfs, &writer_world.env, &identity, LOG_JOURNAL_ALWAYS,
                                        &writer_world.journal),
                      0);
}

void writer_start_behind (bool is_new, uint64_t snapshot_index, uint64_t snapshot_term)
{
    writer_forget_notes ();
    writer_world.mount = vfs_sim_mount (writer_world.disk, "", s_delay, NULL);
    vfs_t *vfs = vfs_sim_vfs (writer_world.mount);
    ck_assert_int_eq (vfs->ops->mkdir (vfs, "g"), 0);
    ck_assert_int_eq (vfs->ops->sync_directory (vfs, ""), 0);
    if (writer_world.has_journal) {
        s_open_journal (vfs, is_new);
    }
    if (writer_world.shares_progress) {
        writer_world.bounded = vfs_bounded_new (vfs, 100);
        vfs_bounded_share_progress (writer_world.bounded, &writer_world.progress_ns, fiber_now_ns);
        vfs = vfs_bounded_vfs (writer_world.bounded);
    }
    writer_world.dispatcher = fiber_dispatcher_new (&(fiber_dispatcher_options_t){
        .name = "node",
        .backend = fiber_backend_sim_base (writer_world.backend),
        .env = &writer_world.env,
    });
    writer_world.system = actor_system_new (&writer_world.env);
    actor_host_t *host = actor_system_add_local (writer_world.system, writer_world.dispatcher);
    writer_world.owner = actor_new (host, &(actor_options_t){.name = "owner", .run = s_run_owner});
    if (writer_world.journal) {
        (void) log_journal_start (writer_world.journal, host, &(log_journal_options_t){vfs, NULL, LOG_SEGMENT_BYTES_MIN, &writer_world.journal_is_on});
    }
    writer_world.writer = log_writer_new (host, &(log_writer_options_t){
                                                    .name = "log",
                                                    .vfs = vfs,
                                                    .directory = writer_world.journal ? "groups/3" : "g",
                                                    .journal = writer_world.journal,
                                                    .identity = {7, 3, 1},
                                                    .segment_bytes = LOG_SEGMENT_BYTES_MIN,
                                                    .stall_ms = writer_world.stall_ms,
                                                });
    actor_system_start (writer_world.system);
    log_writer_open_t *open = log_writer_message_new (LOG_WRITER_OPEN);
    open->owner = writer_world.owner;
    open->is_new = is_new;
    open->snapshot_index = snapshot_index;
    open->snapshot_term = snapshot_term;
    open->may_repair = writer_world.may_repair;
    writer_tell (open);
    writer_await (LOG_WRITER_OPENED, writer_count (LOG_WRITER_OPENED) + 1);
    if (writer_world.open_rc != ANY_RC) {
        ck_assert_int_eq (writer_world.opened.rc, writer_world.open_rc);
    }
}

void writer_stop (void)
{
    fiber_group_t *first = actor_group (log_writer_actor (writer_world.writer));
    for (int turns = 0; writer_world.journal && !fiber_group_finished (first); turns++) {
        ck_assert_int_lt (turns, TURNS_MAX);
        fiber_group_request_stop (first);
        fiber_dispatcher_turn (writer_world.dispatcher, writer_now_ns (NULL) + MS);
    }
    fiber_dispatcher_request_stop (writer_world.dispatcher);
    for (int turns = 0; fiber_dispatcher_turn (writer_world.dispatcher, FIBER_FOREVER); turns++) {
        ck_assert_int_lt (turns, TURNS_MAX);
    }
    actor_system_join (writer_world.system);
    log_writer_destroy (&writer_world.writer);
    log_journal_destroy (&writer_world.journal);
    actor_system_destroy (&writer_world.system);
    fiber_dispatcher_destroy (&writer_world.dispatcher);
    vfs_bounded_destroy (&writer_world.bounded);
    vfs_sim_unmount (&writer_world.mount);
}

void writer_restart_behind (uint64_t snapshot_index, uint64_t snapshot_term)
{
    writer_stop ();
    writer_start_behind (false, snapshot_index, snapshot_term);
}

static void s_init (uint64_t seed, bool has_journal)
{
    writer_world = (writer_world_t){.entropy = seed, .has_journal = has_journal};
    writer_world.env = (dt_env_t){
        .now_ns = writer_now_ns,
        .wall_ms = s_wall_ms,
        .entropy = s_entropy,
        .log = s_log,
        .log_level = DT_LOG_INFO,
    };
    writer_world.backend = fiber_backend_sim_new (seed, true);
    writer_world.disk = vfs_sim_disk_new (seed, &writer_world.env);
    vfs_sim_set_buffered (writer_world.disk, false);
    writer_start_behind (true, 0, 0);
}

void writer_init (uint64_t seed)
{
    s_init (seed, false);
}

void writer_init_with_journal (uint64_t seed)
{
    s_init (seed, true);
}

void writer_setup (void)
{
    writer_init (1);
}

void writer_teardown (void)
{
    writer_stop ();
    writer_forget_notes ();
    free (writer_world.terms);
    vfs_sim_disk_destroy (&writer_world.disk);
    fiber_backend_sim_destroy (&writer_world.backend);
}

void writer_check_terms (const log_writer_run_t *wanted, size_t count)
{
    ck_assert_uint_eq (writer_world.opened.terms_count, count);
    for (size_t i = 0; i < count; i++) {
        ck_assert_uint_eq (writer_world.terms[i].first, wanted[i].first);
        ck_assert_uint_eq (writer_world.terms[i].term, wanted[i].term);
    }
}

void writer_persist_durably (uint64_t term)
{
    writer_persist (term);
    writer_await (LOG_WRITER_PERSISTED, writer_count (LOG_WRITER_PERSISTED) + 1);
}
