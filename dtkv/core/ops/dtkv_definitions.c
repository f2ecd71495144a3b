// The table of the store's operations, from the rows of protocol_operation.h.

#include "dtkv/core/ops/dtkv_definition.h"

#define TABLES(X)                        PROTOCOL_TREE_TABLE (X) PROTOCOL_SESSION_TABLE (X)
#define DECLARE(NAME, number, name, ...) extern const dtkv_definition_t dtkv_definition_of_##name;
#define ENTRY(NAME, number, name, ...)   [number] = &dtkv_definition_of_##name,

TABLES (DECLARE)

const dtkv_definition_t *const dtkv_definitions[PROTOCOL_ROWS] = {TABLES (ENTRY)};
