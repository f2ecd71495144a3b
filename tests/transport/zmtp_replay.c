#include "tests/transport/zmtp_replay.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"

static void s_say (const zmtp_t *zmtp, const zmtp_item_t *item, const uint8_t *data, size_t bytes,
                   dt_buffer_t *said)
{
    if (item->kind == ZMTP_MESSAGE) {
        dt_assert (item->bytes <= ZMTP_REPLAY_FRAME_BYTES_MAX);
        dt_assert (item->data >= data && item->data + item->bytes <= data + bytes);
        const uint8_t *envelope = zmtp->envelope.data;
        for (size_t at = 0; at < item->envelope_bytes; at += 1 + (size_t) envelope[at]) {
            dt_buffer_append (said, envelope + at + 1, envelope[at]);
            dt_buffer_printf (said, ",");
        }
        dt_buffer_printf (said, "%s%zu:", item->delimiter ? "/" : "", item->bytes);
        dt_buffer_append (said, item->data, item->bytes);
        dt_buffer_printf (said, "\n");
    } else if (item->kind == ZMTP_DROPPED) {
        dt_buffer_printf (said, "dropped\n");
    }
}

void zmtp_replay (zmtp_replay_side_t *side, const uint8_t *data, size_t bytes, size_t first,
                  size_t step, dt_buffer_t *said, dt_buffer_t *answer)
{
    static const char *const faults[] = {[ZMTP_STRANGE] = "end",
                                         [ZMTP_ENCRYPTED] = "encrypted",
                                         [ZMTP_REFUSED] = "refused",
                                         [ZMTP_FAILED] = "failed"};
    zmtp_t zmtp;
    zmtp_item_t item;
    size_t at = 0, come = first < bytes ? first : bytes, wanted = 0;
    side (&zmtp, ZMTP_REPLAY_FRAME_BYTES_MAX, answer);
    for (;;) {
        // A copy of just these, so that a look behind them is found.
        uint8_t *copy = malloc (come - at + 1);
        if (come > at) {
            memcpy (copy, data + at, come - at);
        }
        int rc = come - at < wanted ? 0 : zmtp_next (&zmtp, copy, come - at, &item, answer);
        if (rc == 1) {
            dt_assert (item.taken <= come - at);
            s_say (&zmtp, &item, copy, come - at, said);
            at += item.taken;
            wanted = 0;
        } else if (rc == 0 && come - at >= wanted) {
            dt_assert (item.wanted > come - at);
            dt_assert (item.wanted <= ZMTP_COMMAND_BYTES_MAX + ZMTP_HEADER_BYTES_MAX);
            wanted = item.wanted;
        }
        free (copy);
        if (rc < 0) {
            dt_assert (rc == DT_ERR_MALFORMED);
            dt_buffer_printf (said, "%s: %s\n", faults[item.fault], item.why);
            return;
        }
        if (rc == 0 && come == bytes) {
            return;
        }
        come = rc == 1 ? come : come + step < bytes ? come + step : bytes;
    }
}
