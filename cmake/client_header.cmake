# dt_client_types.h is installed and stands alone, so it has numbers, names and texts of the protocol in itself. They are
# put into dt_client_types.h.in, from the protocol's tables, when the build is configured.

set (tables ${PROJECT_SOURCE_DIR}/transport/protocol/protocol_operation.h ${PROJECT_SOURCE_DIR}/base/dt_code_table.h)
set_property (DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${tables})
set (rows "")
foreach (table IN LISTS tables)
    file (READ ${table} text)
    string (APPEND rows "${text}")
endforeach ()

# Operations by number: X (GET, 5, get, ...)
string (REGEX MATCHALL "X \\([A-Z_]+, +[0-9]+, [a-z]" DT_OPERATIONS "${rows}")
list (TRANSFORM DT_OPERATIONS REPLACE "X \\(([A-Z_]+), +([0-9]+).*" "\\2 \\1")
list (SORT DT_OPERATIONS COMPARE NATURAL)
list (TRANSFORM DT_OPERATIONS REPLACE "([0-9]+) ([A-Z_]+)" "    DT_OPERATION_\\2 = \\1,")
list (JOIN DT_OPERATIONS "\n" DT_OPERATIONS)

# Codes: X (NOT_FOUND, 2, "not found", ...)
string (REGEX MATCHALL "X \\([A-Z_]+, [0-9]+, \"[^\"]*\"" DT_CODES "${rows}")
list (TRANSFORM DT_CODES APPEND ")")
list (JOIN DT_CODES " \\\n    " DT_CODES)

# Reasons: X (FIXED_LIMIT, 269, OVER_QUOTA, ...)
string (REGEX MATCHALL "X \\([A-Z_]+, [0-9]+, [A-Z_]+," DT_REASONS "${text}")
list (TRANSFORM DT_REASONS REPLACE "X \\(([A-Z_]+), ([0-9]+), ([A-Z_]+)," "    DT_REASON_\\1 = \\2, // refines DT_\\3")
list (JOIN DT_REASONS "\n" DT_REASONS)

# Others find it by its path, and as applications do by its name.
configure_file (${PROJECT_SOURCE_DIR}/dtkv/client/dt_client_types.h.in
                ${PROJECT_BINARY_DIR}/include/dtkv/client/dt_client_types.h @ONLY)
if (NOT CMAKE_SCRIPT_MODE_FILE) # scripts/make-site needs only the header.
    include_directories (${PROJECT_BINARY_DIR}/include ${PROJECT_BINARY_DIR}/include/dtkv/client)
endif ()
