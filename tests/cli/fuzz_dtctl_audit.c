// Lines of an audit file that hold anything: nothing of them is believed.

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/cli/access/dtctl_audit_line.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_check_inside (dt_bytes_t text, const char *line, size_t bytes)
{
    const char *at = text.data;
    dt_assert (!at || at >= line);
    dt_assert (!at || at + text.bytes <= line + bytes);
}

static void s_check_deeds (dtctl_audit_line_t *line, const dtctl_audit_question_t *question,
                           const char *text, size_t bytes)
{
    dtctl_audit_deed_t deed;
    dt_buffer_t path = {0};
    while (dtctl_audit_next (line, &deed)) {
        s_check_inside (deed.path, text, bytes);
        s_check_inside (deed.operation, text, bytes);
        dt_buffer_clear (&path);
        dtctl_audit_text (deed.path, &path);
        dt_assert (path.bytes <= deed.path.bytes);
        (void) dtctl_audit_concerns (question, &deed);
    }
    dt_buffer_deinit (&path);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    char *text = malloc (bytes + 1); // of just that size, so that no read behind it goes unseen
    memcpy (text, data, bytes);
    dtctl_audit_question_t question = {0};
    dtctl_audit_ask_path (&question, "a.b", 3);
    dtctl_audit_line_t line;
    if (dtctl_audit_line_read (&line, text, bytes)) {
        s_check_inside (line.name, text, bytes);
        (void) dtctl_audit_in_time (&question, text, bytes);
        (void) dtctl_audit_is_wanted (&question, &line);
        s_check_deeds (&line, &question, text, bytes);
    }
    char moment[DT_CALENDAR_BYTES];
    text[bytes] = 0;
    dt_assert (dtctl_audit_moment (text, moment) < DT_CALENDAR_BYTES);
    dtctl_audit_question_deinit (&question);
    free (text);
    return 0;
}
