#include "dtkv/core/modules/topics/dtkv_flow.h"

#include "base/dt_error.h"
#include "dtkv/core/modules/topics/dtkv_words.h"
#include "transport/protocol/protocol_queue.h"

enum { HEAD_WORDS = 11, HEAD_BYTES = 8 * HEAD_WORDS, ROW_BYTES = 24 };

void dtkv_flow_clear (dtkv_flow_t *self)
{
    dtkv_facts_clear (&self->parked);
    dtkv_key_rates_clear (&self->limited);
    dtkv_facts_clear (&self->cancelled);
    *self = (dtkv_flow_t){0};
}

dtkv_flow_t dtkv_flow_copy (const dtkv_flow_t *self)
{
    dtkv_flow_t copy = *self;
    copy.parked = dtkv_facts_copy (&self->parked);
    copy.limited = dtkv_key_rates_copy (&self->limited);
    copy.cancelled = dtkv_facts_copy (&self->cancelled);
    return copy;
}

uint64_t dtkv_flow_digest (const dtkv_flow_t *self)
{
    const uint64_t words[] = {self->turn,           self->starts.at,       self->starts.count,
                              self->wake_ms,        self->is_stalled,      self->reread_from,
                              self->reread_count,   self->reread_end,      self->parked.digest,
                              self->limited.digest, self->cancelled.digest};
    return dtkv_words_hash (0, words, sizeof words / sizeof *words);
}

static bool s_shift_row (void *shift_ns, dtkv_fact_t *row)
{
    row->at += *(uint64_t *) shift_ns;
    return true;
}

void dtkv_flow_shift (dtkv_flow_t *self, uint64_t shift_ms)
{
    uint64_t shift_ns = shift_ms * 1000000;
    self->starts.at += self->starts.count ? shift_ns : 0;
    self->wake_ms = 0; // No take waits here yet.
    dtkv_key_rates_revise (&self->limited, s_shift_row, &shift_ns);
}

bool dtkv_flow_is_sound (const dtkv_flow_t *self, uint64_t first, uint64_t next, uint64_t end)
{
    const dtkv_facts_t *cancelled = &self->cancelled;
    bool is_sound =
        self->is_stalled <= 1 && dtkv_facts_before (cancelled, end) == cancelled->count &&
        (self->reread_count == 0 || (first <= self->reread_from && self->reread_from < next &&
                                     self->reread_count <= next - self->reread_from));
    for (size_t i = 0; is_sound && i < self->parked.count; i++) {
        const dtkv_fact_t *row = &self->parked.items[i];
        is_sound =
            first <= row->at && row->at < next && row->count > 0 && row->count <= next - row->at;
    }
    return is_sound;
}

void dtkv_flow_write (const dtkv_flow_t *self, dt_buffer_t *out)
{
    const uint64_t head[HEAD_WORDS] = {
        self->turn,         self->wake_ms,       self->is_stalled,     self->reread_from,
        self->reread_count, self->reread_end,    self->starts.at,      self->starts.count,
        self->parked.count, self->limited.count, self->cancelled.count};
    dtkv_words_write (head, HEAD_WORDS, out);
    dtkv_facts_write (&self->parked, out);
    dtkv_key_rates_write (&self->limited, out);
    dtkv_facts_write (&self->cancelled, out);
}

int64_t dtkv_flow_read (dtkv_flow_t *self, const uint8_t *data, size_t bytes)
{
    if (bytes < HEAD_BYTES) {
        return 0;
    }
    uint64_t head[HEAD_WORDS];
    data = dtkv_words_read (data, head, HEAD_WORDS);
    const uint64_t parked = head[8], limited = head[9], cancelled = head[10];
    if (parked > PROTOCOL_PARKED_KEYS_MAX || limited > UINT32_MAX ||
        cancelled > PROTOCOL_CANCELLED_MAX) {
        return DT_ERR_CORRUPT;
    }
    const size_t whole = HEAD_BYTES + (parked + limited + cancelled) * ROW_BYTES;
    if (bytes < whole) {
        return 0;
    }
    dtkv_flow_t flow = {head[0], head[1], head[2], head[3],
                        head[4], head[5], {0},     {0, head[6], head[7]},
                        {0},     {0},     {0}};
    if (!dtkv_facts_read (&flow.parked, data, parked) ||
        !dtkv_key_rates_read (&flow.limited, data + parked * ROW_BYTES, limited) ||
        !dtkv_facts_read (&flow.cancelled, data + (parked + limited) * ROW_BYTES, cancelled)) {
        dtkv_flow_clear (&flow);
        return DT_ERR_CORRUPT;
    }
    *self = flow;
    return (int64_t) whole;
}
