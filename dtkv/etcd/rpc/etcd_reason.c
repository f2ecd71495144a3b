#include "dtkv/etcd/rpc/etcd_reason.h"

#include <stdio.h>
#include <string.h>

etcd_reason_t etcd_reason (int code, dt_bytes_t message)
{
    etcd_reason_t reason;
    const char *text = dt_code_text (code);
    const char *more = message.bytes > 0 ? (const char *) message.data : "";
    const bool repeats = message.bytes >= strlen (text) && strncmp (more, text, strlen (text)) == 0;
    (void) snprintf (reason.text, sizeof reason.text, "%s%s%.*s", repeats ? "" : text,
                     repeats || message.bytes == 0 ? "" : ": ", (int) message.bytes, more);
    return reason;
}
