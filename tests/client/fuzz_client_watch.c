// fuzz_client_watch - a watch of the client that is answered with any bytes.
//
// The input is a row of [ what, code, length, bytes ]: a reply to what was sent, time that passes,
// or a user who takes what there is. Whatever comes, the watch stays sound, what it gives can be
// read, and memory stays near its windows.

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/client/coordination/client_watch_state.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

enum { WINDOW = 4096 };

static void s_take (client_watch_state_t *state)
{
    dt_watch_event_t event;
    while (client_watch_state_take (state, &event)) {
        dt_iterator_t changes = event.changes;
        uint32_t count = 0;
        for (dt_watch_change_t change; dt_watch_change_next (&changes, &change); count++) {
            dt_assert (change.path.data || change.path.bytes == 0);
        }
        dt_assert (count == event.count && !changes.malformed);
        if (event.kind == DT_WATCH_GAP) {
            client_watch_state_deinit (state);
            client_watch_state_init (
                state, &(dt_watch_options_t){.window_bytes = WINDOW, .initial = true}, 1);
        }
    }
}

// A reply of these bytes, in memory of just their size, so that reading behind them is noticed.
static void s_reply (client_watch_state_t *state, int64_t now_ms, client_watch_send_t sent,
                     int code, const uint8_t *data, size_t bytes)
{
    uint8_t *copy = malloc (bytes + !bytes);
    memcpy (copy, data, bytes);
    dt_result_t reply = {.code = code, .index = state->seq, .body = dt_bytes (copy, bytes)};
    client_watch_moved_t moved;
    if (code == 0 &&
        client_watch_read_moved (reply.body, sent == CLIENT_WATCH_SEND_OPEN, &moved)) {
        dt_assert (moved.mount.bytes < bytes);
        client_watch_state_moved (state, now_ms, &moved);
    } else {
        client_watch_state_reply (state, now_ms, 2, sent, &reply);
    }
    free (copy);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    client_watch_state_t state;
    dt_watch_options_t options = {.window_bytes = WINDOW, .initial = bytes % 2};
    int64_t now_ms = 1000;
    client_watch_state_init (&state, &options, 1);
    while (bytes >= 3) {
        size_t length = data[2] < bytes - 3 ? data[2] : bytes - 3;
        unsigned what = data[0] % 6;
        while (client_watch_state_next (&state, now_ms, true)) {
        }
        if (what < 4) {
            client_watch_send_t sent = what ? (client_watch_send_t) what : CLIENT_WATCH_SEND_OPEN;
            s_reply (&state, now_ms, sent, data[1], data + 3, length);
        } else if (what == 4) {
            now_ms += data[1] * 20;
        } else {
            s_take (&state);
        }
        client_watch_state_check (&state);
        dt_assert (state.waiting_bytes < 2 * (WINDOW + 1024 * sizeof state));
        data += 3 + length;
        bytes -= 3 + length;
    }
    s_take (&state);
    client_watch_state_deinit (&state);
    return 0;
}
