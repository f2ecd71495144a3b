// Any bytes as a connection, to either side: they come to the same however they are cut. The first two bytes
// say how; the third one is how much of a greeting stands before the rest.

#include <string.h>

#include "base/dt_assert.h"
#include "tests/transport/zmtp_replay.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static const uint8_t s_greeting[64] = "\xff\0\0\0\0\0\0\0\1\x7f\3\1NULL";

static void s_compare (zmtp_replay_side_t *side, const uint8_t *data, size_t bytes)
{
    dt_buffer_t all = {0}, said[2] = {{0}}, answers[2] = {{0}};
    dt_buffer_append (&all, s_greeting, data[2] % (sizeof s_greeting + 1));
    dt_buffer_append (&all, data + 3, bytes - 3);
    zmtp_replay (side, all.data, all.bytes, all.bytes, 1, &said[0], &answers[0]);
    zmtp_replay (side, all.data, all.bytes, data[0], data[1] + 1U, &said[1], &answers[1]);
    dt_assert (said[0].bytes == said[1].bytes);
    dt_assert (said[0].bytes == 0 || memcmp (said[0].data, said[1].data, said[0].bytes) == 0);
    dt_assert (answers[0].bytes == answers[1].bytes);
    dt_assert (memcmp (answers[0].data, answers[1].data, answers[0].bytes) == 0);
    dt_buffer_deinit (&all);
    for (int i = 0; i < 2; i++) {
        dt_buffer_deinit (&said[i]);
        dt_buffer_deinit (&answers[i]);
    }
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    if (bytes >= 3) {
        s_compare (zmtp_init, data, bytes);
        s_compare (zmtp_init_dealer, data, bytes);
    }
    return 0;
}
