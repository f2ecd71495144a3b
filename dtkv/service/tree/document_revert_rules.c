// document_revert_rules - keeps a revert of the access rules from bringing back what was revoked.
//
// Grants go back. A client key or token that a principal no longer has stays out, and so does the principal
// `anyone`, which needs none. The `since` lines are left to the node, which writes them for each new rule.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/access/access_rule.h"
#include "dtkv/service/backup/backup_revoked.h"
#include "dtkv/service/tree/document_revert_parts.h"

static bool s_equals (dt_bytes_t one, dt_bytes_t other)
{
    return dtkv_bytes_compare (one.data, one.bytes, other.data, other.bytes) == 0;
}

static msgpack_slice_t s_slice (dt_bytes_t bytes)
{
    return (msgpack_slice_t){bytes.data, (uint32_t) bytes.bytes};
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
    dt_buffer_t text = {};
    const dt_bytes_t present = access_without_times (change->present.value);
    const backup_revoked_t done = backup_drop_revoked (
        s_slice (access_without_times (change->earlier.value)), s_slice (present), true, &text);
    if (done != BACKUP_REVOKED_NONE) {
        document_skipped_add (done == BACKUP_REVOKED_REPLACED ? &self->rotated : &self->revoked,
                              change->path);
        text.bytes -= text.bytes > 0 && text.data[text.bytes - 1] == '\n';
    }
    free ((void *) change->earlier.value.data);
    change->earlier.value = dt_bytes (dt_memdup (text.data, text.bytes), text.bytes);
    dt_buffer_deinit (&text);
    return change->present.kind != DT_STATE_KEY || !s_equals (change->earlier.value, present);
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
