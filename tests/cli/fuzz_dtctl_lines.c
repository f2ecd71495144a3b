// The lines of any text: they are the same however it comes in, and hold no more than it had.

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/cli/text/dtctl_line.h"
#include "dtkv/cli/text/dtctl_lines.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

// Append all lines, each with its length and number before it.
static int s_read (const uint8_t *data, size_t bytes, size_t piece, char separator,
                   dt_buffer_t *out)
{
    dtctl_lines_t lines;
    size_t done = 0;
    int rc = 0;
    dtctl_lines_init (&lines, 1000, separator);
    for (;;) {
        const char *line;
        size_t line_bytes;
        rc = rc ? rc : dtctl_lines_next (&lines, &line, &line_bytes);
        if (rc != 0 || (!line && lines.is_complete)) {
            break;
        }
        if (line) {
            dt_assert (line_bytes > 0);
            dt_buffer_append (out, &line_bytes, sizeof line_bytes);
            dt_buffer_append (out, &lines.number, sizeof lines.number);
            dt_buffer_append (out, line, line_bytes);
        } else if (done == bytes) {
            rc = dtctl_lines_end (&lines);
        } else {
            size_t next = bytes - done < piece ? bytes - done : piece;
            rc = dtctl_lines_add (&lines, data + done, next);
            done += next;
        }
    }
    dtctl_lines_deinit (&lines);
    return rc;
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    static const char separators[] = {0, '\t'};
    for (size_t i = 0; i < sizeof separators; i++) {
        dt_buffer_t whole = {0};
        dt_buffer_t pieces = {0};
        int rc = s_read (data, bytes, SIZE_MAX, separators[i], &whole);
        int again = s_read (data, bytes, 1, separators[i], &pieces);
        if (rc == 0) {
            dt_assert (again == 0);
            dt_assert (whole.bytes == pieces.bytes);
            dt_assert (whole.bytes == 0 || memcmp (whole.data, pieces.data, whole.bytes) == 0);
        }
        dt_buffer_deinit (&whole);
        dt_buffer_deinit (&pieces);
    }
    dtctl_line_is_doubtful (data, bytes);
    return 0;
}
