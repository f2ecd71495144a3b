#include "raft/snapshot/raft_snapshot_actor.h"

#include <stdlib.h>
#include <sys/param.h>

#include "actors/actor_host.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/core/raft_message.h"
#include "raft/snapshot/raft_snapshot_internal.h"
#include "raft/snapshot/raft_snapshot_wire.h"

enum {
    KEEP_DEFAULT = 2,
    WINDOW_BYTES_DEFAULT = 2 * 1024 * 1024,
    RESEND_MS_DEFAULT = 500,
    RESEND_MAX_DEFAULT = 8,
    IDLE_MS_DEFAULT = 60000,
    LISTED_MAX = 64, // snapshots looked at when old ones are removed
    FIBER_BUDGET = 16,
};

// --- messages ------------------------------------------------------------------------------------

static void s_message_free (actor_message_t *message)
{
    if (message->type == SNAPSHOT_REUSE || message->type == SNAPSHOT_UNUSABLE) {
        net_requests_t *requests = ((snapshot_reuse_t *) message)->requests;
        if (requests) {
            net_requests_free (requests);
        }
    }
    free (message);
}

static size_t s_message_bytes (uint16_t type)
{
    switch (type) {
    case SNAPSHOT_LOAD:
        return sizeof (snapshot_load_t);
    case SNAPSHOT_SEND:
        return sizeof (snapshot_send_t);
    case SNAPSHOT_CANCEL:
        return sizeof (snapshot_cancel_t);
    case SNAPSHOT_REUSE:
        return sizeof (snapshot_reuse_t);
    case SNAPSHOT_ORIGIN:
        return sizeof (snapshot_origin_t);
    case SNAPSHOT_KEEP:
        return sizeof (snapshot_keep_t);
    case SNAPSHOT_ERASE:
    case SNAPSHOT_EXPIRE:
    case SNAPSHOT_STALE:
    case SNAPSHOT_ERASED:
        return sizeof (snapshot_erase_t);
    case SNAPSHOT_TRIM:
        return sizeof (snapshot_trim_t);
    case SNAPSHOT_LOADED:
        return sizeof (snapshot_loaded_t);
    case SNAPSHOT_SAVED:
        return sizeof (snapshot_saved_t);
    case SNAPSHOT_SENT:
        return sizeof (snapshot_sent_t);
    case SNAPSHOT_RECEIVED:
        return sizeof (snapshot_received_t);
    case SNAPSHOT_BACKED_UP:
        return sizeof (snapshot_backed_up_t);
    case SNAPSHOT_DISK_FAILED:
    case SNAPSHOT_REJECTED:
        return sizeof (actor_message_t);
    default:
        dt_unreachable ();
    }
}

void *raft_snapshots_message_new (uint16_t type)
{
    actor_message_t *message = dt_zalloc (1, s_message_bytes (type));
    message->type = type;
    message->free_fn = s_message_free;
    return message;
}

void raft_snapshots_send (raft_snapshots_t *self, uint32_t node_id, uint64_t term, uint8_t kind,
                          dt_buffer_t *head, dt_blob_t *blob)
{
    peer_message_t *message = peer_message_new ();
    message->node_id = node_id;
    message->group_id = self->options.identity.group_id;
    message->term = term;
    message->kind = self->options.is_hidden ? kind | PEER_KIND_HIDDEN : kind;
    message->channel = PEER_BULK;
    message->head = *head;
    *head = (dt_buffer_t){0};
    if (blob) {
        message->blob = blob;
        message->data = dt_blob_data (blob);
        message->bytes = dt_blob_bytes (blob);
    }
    // Bounded by the windows of those who send, and by what they send of those who answer.
    actor_answer (self->actor, self->peers, &message->message);
}

// --- removing old ones ---------------------------------------------------------------------------

bool raft_snapshots_lack_room (const raft_snapshots_t *self)
{
    return !self->is_elsewhere && self->options.reserve && disk_reserve_is_short (self->options.reserve);
}

static int s_prune_once (raft_snapshots_t *self)
{
    snapshot_info_t infos[LISTED_MAX];
    int count = snapshot_store_list (self->store, infos, LISTED_MAX);
    if (count < 0) {
        return count;
    }
    // What was received and not installed yet is newer than what the group stands on.
    unsigned needed = 0;
    while (needed < (unsigned) count && needed < LISTED_MAX && infos[needed].index >= self->base) {
        needed++;
    }
    if (needed == LISTED_MAX) {
        return 0; // how many more are needed is not known
    }
    const uint64_t gone = MAX (self->base >= self->erased ? self->erased : 0, self->past.expired);
    const bool erases = count > 0 && infos[MIN (count, LISTED_MAX) - 1].index < gone;
    if (self->base >= self->erased) {
        raft_snapshot_past_end (self, self->erased);
    }
    unsigned keep = erases || raft_snapshots_lack_room (self) ? 1 : self->options.keep;
    keep = needed > keep ? needed : keep;
    raft_snapshot_past_review (self);
    uint64_t spared[LOG_BASES_MAX + 1] = {self->kept.index};
    size_t spared_count = fiber_now_ns () < self->kept.until_ns && self->kept.index >= self->erased &&
                          !raft_snapshots_lack_room (self);
    for (uint32_t i = 0; i < self->past.count; i++) {
        spared[spared_count++] = self->past.bases[i].log.index;
    }
    return snapshot_store_prune_except (self->store, keep, spared, spared_count, NULL);
}

// The backup may have many other groups to fetch first.
static void s_keep (raft_snapshots_t *self, uint64_t index)
{
    if (self->files && fiber_now_ns () < self->kept.until_ns) {
        raft_files_pin (self->files, self->kept.index); // That snapshot is no longer kept.
    }
    self->kept.index = index;
    self->kept.until_ns = fiber_now_ns () + 3600 * INT64_C (1000000000);
    if (self->files) {
        raft_files_pin_until (self->files, index, self->kept.until_ns);
    }
}

void raft_snapshots_see_error (raft_snapshots_t *self, int rc)
{
    if (rc == DT_ERR_DISK_FAILED && !self->disk_failed) {
        self->disk_failed = true;
        actor_answer (self->actor, self->group, raft_snapshots_message_new (SNAPSHOT_DISK_FAILED));
    }
}

int raft_snapshots_prune (raft_snapshots_t *self)
{
    self->prune_again = true;
    int rc = 0;
    // One at a time: a second one would remove what the first one is removing.
    while (rc == 0 && self->prune_again && !self->pruning) {
        self->prune_again = false;
        self->pruning = true;
        rc = s_prune_once (self);
        self->pruning = false;
    }
    return rc;
}

// --- the fibers ----------------------------------------------------------------------------------

void raft_snapshots_fiber_start (raft_snapshots_t *self, const char *name, fiber_fn *fn,
                                 void *argument)
{
    fiber_options_t options = {.budget = FIBER_BUDGET};
    fiber_t *fiber = fiber_start (actor_group (self->actor), name, fn, argument, &options);
    dt_assert (fiber);
    self->fibers++;
}

void raft_snapshots_fiber_ended (raft_snapshots_t *self)
{
    self->fibers--;
    fiber_condition_signal (self->ended);
}

// Messages of other nodes: which kinds there are is up to them.
static void s_on_peer_message (raft_snapshots_t *self, peer_message_t *message)
{
    actor_message_t *whole = &message->message;
    if (message->kind == RAFT_MESSAGE_SNAPSHOT_CHUNK && self->peers && self->store) {
        raft_snapshot_receiver_take (self->receiver, message);
        return;
    }
    if (message->kind == RAFT_MESSAGE_SNAPSHOT_REPLY) {
        raft_snapshot_send_on_reply (self, message);
    }
    actor_message_free (&whole);
}

static void s_handle (raft_snapshots_t *self, actor_message_t *message)
{
    if (self->files && raft_files_take (self->files, message)) {
        return;
    }
    // This is done here, because the machine's later blocks overtake the disk fiber's messages.
    if (self->files && message->type == MACHINE_SNAPSHOT_BEGUN) {
        raft_files_begin_snapshot (self->files, ((machine_snapshot_t *) message)->meta.index);
    }
    switch (message->type) {
    case SNAPSHOT_LOAD:
    case SNAPSHOT_ERASE:
    case MACHINE_OPENED:
    case MACHINE_RESTORED:
    case MACHINE_SNAPSHOT_BEGUN:
    case MACHINE_SNAPSHOT_CHUNK:
        raft_snapshot_disk_take (self->disk, message);
        return;
    case NET_ADMIN:
    case SNAPSHOT_REUSE:
        raft_snapshot_serving_take (self->serving, message);
        return;
    case PEER_MESSAGE:
        s_on_peer_message (self, (peer_message_t *) message);
        return;
    case SNAPSHOT_SEND:
        raft_snapshot_send_begin (self, (snapshot_send_t *) message);
        break;
    case SNAPSHOT_ORIGIN:
        self->origin = ((snapshot_origin_t *) message)->origin;
        break;
    case SNAPSHOT_KEEP:
        s_keep (self, ((snapshot_keep_t *) message)->index);
        break;
    case MACHINE_BASE:
        raft_snapshot_past_read (self, (machine_base_t *) message);
        return;
    case SNAPSHOT_TRIM:
        raft_snapshot_past_trim (self, (snapshot_trim_t *) message);
        break;
    case LOG_WRITER_RETAINED:
        raft_snapshot_past_on_retained (self, (log_writer_retained_t *) message);
        break;
    case LOG_WRITER_READ_DONE:
        raft_snapshot_past_on_read (self, (log_writer_read_done_t *) message);
        break;
    case SNAPSHOT_CANCEL:
        raft_snapshot_send_cancel (self, ((snapshot_cancel_t *) message)->node_id);
        break;
    default:
        dt_unreachable ();
    }
    actor_message_free (&message);
}

static void s_run (void *argument)
{
    raft_snapshots_t *self = argument;
    for (;;) {
        actor_message_t *message;
        int rc = actor_receive (self->actor, &message, raft_snapshot_serving_expire (self->serving));
        if (rc == DT_ERR_CLOSED) {
            break;
        }
        if (rc == 0) {
            s_handle (self, message);
        }
    }
    if (self->files) {
        raft_files_stop (self->files);
    }
    raft_snapshot_send_cancel (self, 0);
    raft_snapshot_receiver_stop (self->receiver);
    raft_snapshot_disk_stop (self->disk);
    while (self->fibers > 0) {
        (void) fiber_condition_wait (self->ended, FIBER_FOREVER);
    }
    if (self->files) {
        raft_files_join (self->files);
    }
    raft_snapshot_serving_release (self->serving);
    snapshot_store_close (&self->store);
}

// --- the object ----------------------------------------------------------------------------------

static void s_set_default (uint32_t *option, uint32_t value)
{
    *option = *option ? *option : value;
}

static void s_set_options (raft_snapshots_t *self, const raft_snapshots_options_t *options)
{
    self->options = *options;
    self->options.name = NULL;
    self->options.keep = options->keep ? options->keep : KEEP_DEFAULT;
    s_set_default (&self->options.piece_bytes, SNAPSHOT_PIECE_BYTES_MAX);
    s_set_default (&self->options.window_bytes, WINDOW_BYTES_DEFAULT);
    s_set_default (&self->options.resend_ms, RESEND_MS_DEFAULT);
    s_set_default (&self->options.resend_max, RESEND_MAX_DEFAULT);
    s_set_default (&self->options.idle_ms, IDLE_MS_DEFAULT);
    dt_assert (self->options.piece_bytes <= SNAPSHOT_PIECE_BYTES_MAX);
    dt_assert (self->options.piece_bytes <= self->options.window_bytes);
    self->directory = dt_strdup (options->directory);
    self->options.directory = self->directory;
}

raft_snapshots_t *raft_snapshots_new (actor_host_t *host, const raft_snapshots_options_t *options)
{
    raft_snapshots_t *self = dt_zalloc (1, sizeof *self);
    self->env = options->env ? options->env : actor_host_env (host);
    self->alarm_env = options->is_hidden ? actor_host_env (host) : self->env;
    s_set_options (self, options);
    self->ended = fiber_condition_new ("ended");
    self->disk = raft_snapshot_disk_new (self);
    self->receiver = raft_snapshot_receiver_new (self);
    self->serving = raft_snapshot_serving_new (self);
    self->actor = actor_new (host, &(actor_options_t){
                                       .name = options->name,
                                       .run = s_run,
                                       .argument = self,
                                   });
    return self;
}

static void s_on_files_failed (void *self)
{
    raft_snapshots_see_error (self, DT_ERR_DISK_FAILED);
}

void raft_snapshots_connect (raft_snapshots_t *self, actor_t *group, actor_t *machine,
                             actor_t *peers, actor_t *net)
{
    self->net = net;
    self->group = group;
    self->machine = machine;
    self->peers = peers;
    if (self->options.topic_gate) {
        self->files = raft_files_new (&(raft_files_options_t){
            .actor = self->actor,
            .group = group,
            .peers = peers,
            .env = self->env,
            .vfs = self->options.vfs,
            .directory = self->directory,
            .group_id = self->options.identity.group_id,
            .node_id = self->options.identity.node_id,
            .gate = self->options.topic_gate,
            .reserve = self->options.reserve,
            .pace = self->options.pace,
            .on_disk_failed = s_on_files_failed,
            .context = self,
        });
    }
}

void raft_snapshots_destroy (raft_snapshots_t **self_p)
{
    raft_snapshots_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    raft_files_destroy (&self->files);
    raft_snapshot_disk_destroy (&self->disk);
    raft_snapshot_receiver_destroy (&self->receiver);
    raft_snapshot_serving_destroy (&self->serving);
    fiber_condition_destroy (&self->ended);
    free (self->directory);
    free (self);
}

actor_t *raft_snapshots_actor (raft_snapshots_t *self)
{
    return self->actor;
}
