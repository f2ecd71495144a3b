// document_revert_rules - keeps a revert of the access rules from bringing back what was revoked.
//
// Grants go back. A client key or token that a principal no longer has stays out, and so does the principal
// `anyone`, which needs none. The `since` lines are left to the node, which writes them for each new rule.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/access/access_rule.h"
#include "dtkv/service/tree/document_revert_parts.h"

static bool s_equals (dt_bytes_t one, dt_bytes_t other)
{
    return dtkv_bytes_compare (one.data, one.bytes, other.data, other.bytes) == 0;
}

static bool s_begins (dt_bytes_t line, const char *start)
{
    return line.bytes >= strlen (start) && memcmp (line.data, start, strlen (start)) == 0;
}

static bool s_has (dt_bytes_t rule, dt_bytes_t wanted)
{
    bool has = false;
    for (dt_bytes_t line; !has && access_next_line (&rule, &line);) {
        has = s_equals (line, wanted);
    }
    return has;
}

static bool s_is_credential (dt_bytes_t line)
{
    return s_begins (line, "key ") || s_begins (line, "role token:");
}

// Copy a rule without its `since` lines, and without the credentials that `present` lacks. Returns whether
// there were any of those.
static bool s_copy_rule (dt_bytes_t rule, dt_bytes_t present, dt_buffer_t *text)
{
    bool lacks = false;
    const char *start = rule.data;
    for (dt_bytes_t line; access_next_line (&rule, &line); start = rule.data) {
        const bool is_revoked = s_is_credential (line) && !s_has (present, line);
        lacks |= is_revoked;
        if (!is_revoked && !s_begins (line, "since ")) {
            dt_buffer_append (text, start, (size_t) ((const char *) rule.data - start));
        }
    }
    return lacks;
}

bool document_revert_is_rule (dt_bytes_t path)
{
    return client_path_is_within (path, dt_text (DTKV_ACCESS_PATH_WHO)) ||
           client_path_is_within (path, dt_text (DTKV_ACCESS_PATH_ROLES));
}

bool document_revert_rules_edit (document_revert_t *self, document_revert_change_t *change)
{
    if (change->earlier.kind != DT_STATE_KEY || !document_revert_is_rule (change->path)) {
        return true;
    }
    if (change->present.kind != DT_STATE_KEY &&
        s_equals (change->path, dt_text (DTKV_ACCESS_PATH_WHO "." DTKV_ACCESS_ANYONE))) {
        document_skipped_add (&self->revoked, change->path);
        return false;
    }
    dt_buffer_t text = {}, present = {};
    if (s_copy_rule (change->earlier.value, change->present.value, &text)) {
        document_skipped_add (&self->revoked, change->path);
    }
    (void) s_copy_rule (change->present.value, change->present.value, &present);
    free ((void *) change->earlier.value.data);
    change->earlier.value = dt_bytes (dt_memdup (text.data, text.bytes), text.bytes);
    const bool differs = change->present.kind != DT_STATE_KEY ||
                         !s_equals (change->earlier.value, dt_bytes (present.data, present.bytes));
    dt_buffer_deinit (&text);
    dt_buffer_deinit (&present);
    return differs;
}

int document_revert_rules_check (const document_revert_t *self)
{
    return document_map_get (self->created, dt_text (DTKV_ACCESS_PATH))
               ? service_refuse (self->caller, SERVICE_IN_THE_WAY,
                                 "nothing was written, because there were no access rules at that "
                                 "moment, and removing them would let every client in; name a "
                                 "later moment")
               : 0;
}
