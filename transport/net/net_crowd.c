#include "transport/net/net_crowd.h"

#include "base/dt_assert.h"

#define MOMENT_NS (2 * INT64_C (1000000))
#define STUCK_NS  (1000 * INT64_C (1000000))

void net_crowd_leave (net_crowd_t *self, net_writer_t *writer)
{
    if (writer->since_ns == 0) {
        return;
    }
    *(writer->older ? &writer->older->younger : &self->oldest) = writer->younger;
    *(writer->younger ? &writer->younger->older : &self->youngest) = writer->older;
    writer->since_ns = 0;
    self->count--;
}

// Put it where it belongs, at the young end or nowhere.
static void s_renew (net_crowd_t *self, net_writer_t *writer, int64_t now_ns)
{
    net_crowd_leave (self, writer);
    if (writer->writes > 0) {
        writer->since_ns = now_ns > 0 ? now_ns : 1;
        writer->older = self->youngest;
        writer->younger = NULL;
        *(self->youngest ? &self->youngest->younger : &self->oldest) = writer;
        self->youngest = writer;
        self->count++;
    }
}

void net_crowd_sent (net_crowd_t *self, net_writer_t *writer, uint32_t count, int64_t now_ns)
{
    writer->last_count = count;
    writer->writes += count;
    if (writer->writes == count) {
        s_renew (self, writer, now_ns);
    }
}

void net_crowd_answered (net_crowd_t *self, net_writer_t *writer, size_t count, int64_t now_ns)
{
    dt_assert (writer->writes >= count);
    writer->writes -= count;
    writer->answered_ns = now_ns;
    s_renew (self, writer, now_ns);
}

void net_crowd_pass_stuck (net_crowd_t *self, int64_t now_ns)
{
    while (self->oldest && now_ns - self->oldest->since_ns > STUCK_NS) {
        net_crowd_leave (self, self->oldest);
    }
}

bool net_crowd_waits (const net_crowd_t *self, const net_writer_t *writer, const net_offer_t *offer)
{
    if (offer->count == 0 || (self->count <= NET_CROWD_FEW && !self->always) ||
        offer->bytes >= NET_BATCH_FULL_BYTES || (offer->shares_syncs && offer->idle)) {
        return false;
    }
    return writer->writes > 0 || (!offer->idle && offer->count < writer->last_count &&
                                  offer->now_ns < writer->answered_ns + MOMENT_NS);
}
