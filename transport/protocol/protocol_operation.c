#include "transport/protocol/protocol_operation.h"

#include "transport/protocol/protocol.h"

// Columns that must agree. The compiler checks them, so that no new operation escapes the audit.
#define CHECK(NAME, number, name, kind, right, entry, level, paths, inside, audit, space, body)    \
    _Static_assert((PROTOCOL_AUDIT_##audit != PROTOCOL_AUDIT_NO) ==                                \
                       (PROTOCOL_KIND_##kind == PROTOCOL_KIND_WRITE ||                             \
                        PROTOCOL_RIGHT_##right >= PROTOCOL_RIGHT_OPERATE),                         \
                   #name ": writes and administrative operations must be audited, and no others"); \
    _Static_assert(PROTOCOL_KIND_##kind == PROTOCOL_KIND_WRITE ||                                  \
                       (PROTOCOL_SPACE_##space == PROTOCOL_SPACE_NONE &&                           \
                        !(PROTOCOL_INSIDE_##inside & PROTOCOL_INSIDE_GUARDED)),                    \
                   #name                                                                           \
                   ": only a write operation may require free space or be guarded by a lock");
PROTOCOL_OPERATION_TABLE (CHECK)
#undef CHECK

const protocol_row_t protocol_rows[PROTOCOL_ROWS] = {
#define ROW(NAME, number, name, kind, right, entry, level, paths, inside, audit, space, body)      \
    [number] = {                                                                                   \
        #name,                                                                                     \
        #name " takes " body,                                                                      \
        PROTOCOL_KIND_##kind,                                                                      \
        PROTOCOL_RIGHT_##right,                                                                    \
        PROTOCOL_ENTRY_##entry,                                                                    \
        PROTOCOL_PATHS_##paths,                                                                    \
        PROTOCOL_INSIDE_##inside,                                                                  \
        PROTOCOL_AUDIT_##audit,                                                                    \
        PROTOCOL_SPACE_##space,                                                                    \
    },
    PROTOCOL_OPERATION_TABLE (ROW)
#undef ROW
};

const char *protocol_operation_name (uint32_t operation)
{
    const protocol_row_t *row = protocol_row (operation);
    return row ? row->name : NULL;
}

bool protocol_is_of_sessions (uint32_t operation)
{
    switch (operation) {
#define OF_SESSIONS(NAME, ...) case PROTOCOL_##NAME:
        PROTOCOL_SESSION_TABLE (OF_SESSIONS)
#undef OF_SESSIONS
        return protocol_is (operation, PROTOCOL_KIND_WRITE);
    default:
        return false;
    }
}

bool protocol_names_entry (uint32_t operation, uint32_t flags)
{
    const protocol_row_t *row = protocol_row (operation);
    return row && (row->entry == PROTOCOL_ENTRY_YES ||
                   (row->entry == PROTOCOL_ENTRY_SEQUENTIAL && (flags & PROTOCOL_FLAG_SEQUENTIAL)));
}
