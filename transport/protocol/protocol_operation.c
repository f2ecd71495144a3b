#include "transport/protocol/protocol_operation.h"

#include "base/dt_level.h"
#include "transport/protocol/protocol.h"

// Columns that must agree. The compiler checks them, so that no new operation escapes the audit.
#define CHECK(NAME, number, name, kind, right, entry, level, paths, inside, audit, space, ...)     \
    _Static_assert ((PROTOCOL_AUDIT_##audit != PROTOCOL_AUDIT_NO) ==                               \
                        (PROTOCOL_KIND_##kind == PROTOCOL_KIND_WRITE ||                            \
                         PROTOCOL_RIGHT_##right >= PROTOCOL_RIGHT_OPERATE),                        \
                    #name                                                                          \
                    ": writes and administrative operations must be audited, and no others");      \
    _Static_assert (PROTOCOL_KIND_##kind == PROTOCOL_KIND_WRITE ||                                 \
                        (PROTOCOL_SPACE_##space == PROTOCOL_SPACE_NONE &&                          \
                         !(PROTOCOL_INSIDE_##inside & PROTOCOL_INSIDE_GUARDED)),                   \
                    #name                                                                          \
                    ": only a write operation may require free space or be guarded by a lock");
PROTOCOL_OPERATION_TABLE (CHECK)
#undef CHECK

const protocol_row_t protocol_rows[PROTOCOL_ROWS] = {
#define ROW(NAME, number, word, KIND, RIGHT, ENTRY, LEVEL, PATHS, INSIDE, AUDIT, SPACE, CHARGE,    \
            ...)                                                                                   \
    [number] = {.name = #word,                                                                     \
                .kind = PROTOCOL_KIND_##KIND,                                                      \
                .right = PROTOCOL_RIGHT_##RIGHT,                                                   \
                .entry = PROTOCOL_ENTRY_##ENTRY,                                                   \
                .level = DT_LEVEL_##LEVEL,                                                         \
                .paths = PROTOCOL_PATHS_##PATHS,                                                   \
                .inside = PROTOCOL_INSIDE_##INSIDE,                                                \
                .audit = PROTOCOL_AUDIT_##AUDIT,                                                   \
                .space = PROTOCOL_SPACE_##SPACE,                                                   \
                .charge = PROTOCOL_CHARGE_##CHARGE,                                                \
                .form = #word " takes " __VA_ARGS__},
    PROTOCOL_OPERATION_TABLE (ROW)
#undef ROW
};

const char *protocol_operation_name (uint32_t operation)
{
    const protocol_row_t *row = protocol_row (operation);
    return row ? row->name : NULL;
}

bool protocol_names_entry (uint32_t operation, uint32_t flags)
{
    const protocol_row_t *row = protocol_row (operation);
    return row && (row->entry == PROTOCOL_ENTRY_YES ||
                   (row->entry == PROTOCOL_ENTRY_SEQUENTIAL && (flags & PROTOCOL_FLAG_SEQUENTIAL)));
}
