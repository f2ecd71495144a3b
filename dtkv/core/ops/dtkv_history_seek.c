// history_seek: finds a past write by its age, or by the number of later writes (docs/design/etcd.md).
//
// Indexes cannot be subtracted to count writes, because most entries may change nothing at the path.
// So the history is read backwards, one page for each request.

#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_history_dates.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/msgpack_writer.h"

enum { PAGE_EVENTS = 20000 }; // A page ends with the entry that reaches this number.

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->scan.later_writes = msgpack_cursor_uint (&decoder->cursor);
    request->scan.time_ms = dtkv_decoder_optional (decoder, UINT64_MAX);
    request->scan.to_index = dtkv_decoder_optional (decoder, UINT64_MAX);
}

static bool s_was_made_by (const dtkv_event_t *event, uint64_t time_ms)
{
    const uint64_t made_ms = dtkv_event_time_ms (event);
    return made_ms > 0 && made_ms <= time_ms;
}

static int s_reply (dt_buffer_t *reply, uint64_t index, const uint64_t *writes_left)
{
    msgpack_write_array (reply, 2);
    msgpack_write_uint (reply, index);
    if (writes_left) {
        msgpack_write_uint (reply, *writes_left);
    } else {
        msgpack_write_nil (reply);
    }
    return DTKV_SUCCESS;
}

int dtkv_history_seek (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const dtkv_history_t *history = view->history;
    const uint64_t time_ms = request->scan.time_ms;
    // The entries up to this one are old enough. A put at any path may show that of a later one.
    uint64_t old = time_ms == 0 ? UINT64_MAX : dtkv_history_dates_find (view->dates, time_ms);
    const uint64_t first = dtkv_history_find (history, dtkv_history_oldest (history));
    const uint64_t end = request->scan.to_index
                             ? dtkv_history_find (history, request->scan.to_index)
                             : history->next;
    uint64_t left = request->scan.later_writes; // Writes that are still to be passed.
    uint64_t entry = 0, passed = 0; // The last entry that was seen, and the last one passed.
    for (uint64_t position = end; view->tree->history && position > first; position--) {
        const dtkv_event_t *event = dtkv_history_at (history, position - 1);
        if (event->index != entry && end - position >= PAGE_EVENTS) {
            return s_reply (reply, event->index, &left);
        }
        entry = event->index;
        raft_pacer_charge (view->tree->pacer, DTKV_COST_VISIT_NS);
        old = entry > old && s_was_made_by (event, time_ms) ? entry : old;
        if (entry == passed || !dtkv_path_is_below (event->path, event->path_bytes,
                                                    request->path.data, request->path.bytes)) {
            continue;
        }
        if (left > 0) {
            left--;
            passed = entry;
        } else if (entry <= old) {
            return s_reply (reply, entry, NULL);
        }
    }
    return dtkv_answer_nil (reply, DTKV_COMPACTED);
}

DTKV_READ (history_seek, 2, s_decode);
