#include "raft/session/access_permit.h"

#include "base/dt_error.h"
#include "base/dt_text.h"
#include "raft/session/dtkv_access_text.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"

_Static_assert ((int) DTKV_DENIED == -(int) DT_ERR_DENIED, "one number");

enum { PATH_SHOWN = 200 }; // The most bytes of a path in a text.

size_t dtkv_permit_letter (const uint8_t *data, size_t left)
{
    return *data < 0x20 || *data == 0x7f ? 0 : dt_utf8_lenient_length (data, left);
}

void dtkv_permit_say (dt_buffer_t *why, const uint8_t *data, size_t bytes)
{
    size_t shown = bytes < PATH_SHOWN ? bytes : PATH_SHOWN;
    for (size_t at = 0; at < shown;) {
        size_t letter = dtkv_permit_letter (data + at, shown - at);
        dt_buffer_append (why, letter ? (const void *) (data + at) : "?", letter ? letter : 1);
        at += letter ? letter : 1;
    }
    if (shown < bytes) {
        dt_buffer_printf (why, "...");
    }
}

int dtkv_permit_deny (const dtkv_permit_t *self, uint32_t right, const uint8_t *path, size_t bytes)
{
    const dtkv_principal_t *who = self->who;
    const uint32_t narrow = right & PROTOCOL_RIGHTS_NARROW;
    const bool is_known = narrow && !(narrow & self->limits->unknown_rights);
    const char *wide = dtkv_access_verb (right);
    const char *verb = is_known ? dtkv_access_verb (narrow) : wide;
    dt_buffer_clear (self->why);
    dtkv_permit_say (self->why, who->name, who->name_bytes);
    if (!dtkv_access_may_anything (who)) {
        dt_buffer_printf (self->why, who->number == DTKV_ACCESS_NOBODY
                                         ? " has no permissions: the client has no key that is "
                                           "registered to a principal (see dtctl access add)"
                                         : " has no permissions (see dtctl access grant)");
        return protocol_why_end (self->why, PROTOCOL_REASON_NO_PERMISSION);
    }
    dt_buffer_printf (self->why, " may not %s",
                      is_known && narrow == PROTOCOL_RIGHT_CREATE ? "manage" : wide);
    if (right == PROTOCOL_RIGHT_OPERATE) {
        dt_buffer_printf (self->why, " this cluster; needs %s", verb);
    } else if (bytes == 0) {
        dt_buffer_printf (self->why, " everything; needs %s on .", verb);
    } else {
        dt_buffer_printf (self->why, " ");
        dtkv_permit_say (self->why, path, bytes);
        dt_buffer_printf (self->why, "; needs %s on it or above", verb);
    }
    if (is_known) {
        dt_buffer_printf (self->why, ", or %s", wide);
    } else if (narrow) {
        dt_buffer_printf (self->why, ", or only %s at feature level 11", dtkv_access_verb (narrow));
    }
    dt_buffer_printf (self->why, " (dtctl access show ");
    dtkv_permit_say (self->why, who->name, who->name_bytes);
    dt_buffer_printf (self->why, ")");
    return protocol_why_end (self->why, right == PROTOCOL_RIGHT_READ
                                            ? PROTOCOL_REASON_NO_READ_PERMISSION
                                            : PROTOCOL_REASON_NO_PERMISSION);
}

int dtkv_permit_path (const dtkv_permit_t *self, uint32_t rights, const uint8_t *path, size_t bytes)
{
    if (dtkv_access_may (self->access, self->who, rights, path, bytes)) {
        return 0;
    }
    // Name the least that is missing.
    uint32_t right = 1;
    while (!(rights & right) || dtkv_access_may (self->access, self->who, right, path, bytes)) {
        right <<= 1;
    }
    return dtkv_permit_deny (self, right, path, bytes);
}

int dtkv_permit_anything (const dtkv_permit_t *self)
{
    return dtkv_access_may_anything (self->who)
               ? 0
               : dtkv_permit_deny (self, PROTOCOL_RIGHT_LIST, NULL, 0);
}

static void s_find_backup (void *is_found, const dtkv_grant_t *grant)
{
    static const char path[] = DTKV_PERMIT_BACKUP_PATH;
    *(bool *) is_found |= (grant->rights & PROTOCOL_RIGHT_READ) &&
                          grant->path_bytes == sizeof path - 1 &&
                          memcmp (grant->path, path, sizeof path - 1) == 0;
}

bool dtkv_permit_may_back_up (const dtkv_permit_t *self)
{
    bool is_found = false;
    dtkv_access_each_grant (self->access, self->who, s_find_backup, &is_found);
    return is_found;
}

bool dtkv_permit_for_backup (const dtkv_permit_t *self, uint32_t operation)
{
    switch (operation) {
    case PROTOCOL_CLUSTER_GET:
    case PROTOCOL_SUBTREE_STATUS:
    case PROTOCOL_TRANSACTION_LIST:
    case PROTOCOL_TRANSACTION_PAUSE:
    case PROTOCOL_SNAPSHOT_BEGIN:
    case PROTOCOL_SNAPSHOT_TAKE:
    case PROTOCOL_SNAPSHOT_READ:
    case PROTOCOL_TOPIC_FILE_READ:
    case PROTOCOL_LOG_READ:
    case PROTOCOL_BACKUP_NOTE:
        return dtkv_permit_may_back_up (self);
    default:
        return false;
    }
}
