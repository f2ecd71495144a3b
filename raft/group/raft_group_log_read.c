// Committed entries that clients ask for, to keep them beside a backup.
//
// log_read first waits as a read does, which tells it how far the log is committed. The entries then come
// from the log writer, which also has those that the core has forgotten. It answers in order.

#include <string.h>
#include <sys/param.h>

#include "base/dt_error.h"
#include "base/dt_piece.h"
#include "raft/group/raft_group_internal.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_code.h"

typedef struct {
    net_requests_t *requests; // Owned.
    uint64_t last_index;      // The log is committed up to here,
    uint64_t durable_index;   // and this node's disk has it up to here.
} s_waiting_t;

typedef struct {
    uint64_t index, offset; // As in the request.
    size_t piece_bytes;
} s_asked_t;

static bool s_parse (const net_requests_t *requests, s_asked_t *asked)
{
    const msgpack_slice_t body = {requests->items[0].body, requests->items[0].body_bytes};
    *asked = (s_asked_t){.piece_bytes = MIN (protocol_piece_bytes (body), DT_PIECE_BYTES_MAX)};
    return protocol_piece_read (body, &asked->index, &asked->offset) == 0 && asked->index > 0;
}

void raft_group_on_log_read (raft_group_t *self, net_requests_t *requests)
{
    s_asked_t asked;
    if (!s_parse (requests, &asked)) {
        raft_group_refuse_all (self, requests, DT_ERR_MALFORMED, NULL);
        return;
    }
    raft_group_step (self, &(raft_event_t){
                               .kind = RAFT_EVENT_READ,
                               .read = {.request = requests,
                                        .mode = (raft_read_mode_t) requests->read_mode,
                                        .min_index = requests->min_index,
                                        .deadline_ns = requests->deadline_ns},
                           });
}

void raft_group_fetch_log_read (raft_group_t *self, const raft_effect_t *effect)
{
    net_requests_t *requests = effect->read.request;
    if (effect->read.rc != 0 || self->log_failed || self->lost) {
        const int rc = effect->read.rc != 0 ? effect->read.rc : DT_ERR_STOPPING;
        raft_group_refuse_all (self, requests, rc, NULL);
        return;
    }
    raft_status_t status;
    raft_core_status (self->core, &status);
    const s_waiting_t waiting = {requests, status.commit, MIN (status.commit, status.durable)};
    dt_buffer_append (&self->backups.log_reads, &waiting, sizeof waiting);
    s_asked_t asked;
    (void) s_parse (requests, &asked);
    log_writer_read_t *read = log_writer_message_new (LOG_WRITER_READ);
    read->first = asked.index;
    read->last = waiting.durable_index;
    read->bytes_max = asked.piece_bytes;
    read->cookie = RAFT_GROUP_COOKIE_LOG_READ;
    read->is_optional = true;
    actor_answer (self->actor, self->log_writer, &read->message);
}

static bool s_take_oldest (raft_group_t *self, s_waiting_t *oldest)
{
    dt_buffer_t *all = &self->backups.log_reads;
    if (all->bytes == 0) {
        return false;
    }
    memcpy (oldest, all->data, sizeof *oldest);
    all->bytes -= sizeof *oldest;
    memmove (all->data, all->data + sizeof *oldest, all->bytes);
    if (all->bytes == 0) {
        dt_buffer_deinit (all);
    }
    return true;
}

static void s_write_piece (dt_buffer_t *body, const log_batch_t *batch, const s_asked_t *asked)
{
    const size_t bytes =
        batch ? log_batch_payload_bytes (batch) + (size_t) batch->count * LOG_ENTRY_HEADER_BYTES
              : 0;
    dt_blob_t *blob = dt_blob_new (bytes);
    uint8_t *place = dt_blob_data (blob);
    for (uint32_t i = 0; batch && i < batch->count; i++) {
        place = log_entry_encode (place, &batch->entries[i]);
    }
    const size_t offset = MIN (asked->offset, bytes);
    msgpack_write_bin (body, dt_blob_data (blob) + offset,
                       (uint32_t) MIN (bytes - offset, asked->piece_bytes));
    dt_blob_unref (&blob);
}

void raft_group_answer_log_read (raft_group_t *self, const log_writer_read_done_t *done)
{
    s_waiting_t waiting;
    if (!s_take_oldest (self, &waiting)) {
        return; // It was refused when the log failed.
    }
    s_asked_t asked;
    (void) s_parse (waiting.requests, &asked);
    if (done->rc == DT_ERR_NOT_FOUND && asked.index <= waiting.durable_index) {
        raft_group_refuse_all (self, waiting.requests, PROTOCOL_REASON_BEFORE_PAST,
                               "this node's log no longer has that entry");
        return;
    }
    if (done->rc != 0 && done->rc != DT_ERR_NOT_FOUND) {
        raft_group_refuse_all (self, waiting.requests, DT_ERR_CORRUPT,
                               "this node cannot read that entry from its log");
        return;
    }
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    msgpack_write_uint (&body, waiting.last_index);
    msgpack_write_uint (&body, asked.index - 1 <= waiting.durable_index ? done->previous_term : 0);
    s_write_piece (&body, done->batch, &asked);
    raft_group_answer (self, waiting.requests, 0, 0, &body, NULL);
    dt_buffer_deinit (&body);
}

void raft_group_refuse_log_reads (raft_group_t *self, int rc)
{
    for (s_waiting_t waiting; s_take_oldest (self, &waiting);) {
        raft_group_refuse_all (self, waiting.requests, rc, NULL);
    }
}
