if (NOT TARGET dt_actors)
    message (STATUS "dongting: without the actors, there is only the client library: dongting::client")
    return ()
endif ()
include (library.cmake)

# The checker of state machines is static, because it replaces functions of the C library in the program itself.
add_library (dt_checker_objects OBJECT ${PROJECT_SOURCE_DIR}/raft/machine/dt_machine_check.c
                                       ${PROJECT_SOURCE_DIR}/raft/machine/dt_machine_place.c
                                       ${PROJECT_SOURCE_DIR}/raft/machine/dt_machine_scratch.c
                                       ${PROJECT_SOURCE_DIR}/raft/machine/dt_machine_world.c)
set_target_properties (dt_checker_objects PROPERTIES INTERPROCEDURAL_OPTIMIZATION OFF C_VISIBILITY_PRESET default)

# What every node has. It is compiled once, for all libraries.
set (links dt_dtkv dt_http_metrics dt_storage_fiber dt_storage_posix dt_transport_zmtp dt_transport_zmq dt_security dt_base_posix)
file (GLOB sources CONFIGURE_DEPENDS *.c)
add_library (dt_node_objects OBJECT ${sources})
target_compile_options (dt_node_objects PRIVATE -fvisibility=hidden)
target_link_libraries (dt_node_objects PRIVATE ${links})

file (GLOB sources CONFIGURE_DEPENDS engine/*.c)
dt_node_library (engine engine-check "Raft groups with an application's own state machines"
                 SOURCES ${sources} $<TARGET_OBJECTS:dt_node_objects> LINK ${links})

# A node with the store.
if (NOT TARGET dt_backup)
    return ()
endif ()
dt_need (JANSSON jansson)
dt_need (ZLIB zlib)
list (PREPEND links dt_crossing dt_backup PkgConfig::JANSSON PkgConfig::ZLIB)
file (GLOB sources CONFIGURE_DEPENDS ../audit/*.c ../restore/*.c ../store/*.c)
add_library (dt_node_store_objects OBJECT ${sources})
target_compile_options (dt_node_store_objects PRIVATE -fvisibility=hidden)
target_link_libraries (dt_node_store_objects PRIVATE ${links})

dt_library (dt_zones SOURCES ../zones/node_tzif.c ../zones/node_zones.c LINK dt_base)
list (APPEND links dt_zones)

set (objects $<TARGET_OBJECTS:dt_node_objects> $<TARGET_OBJECTS:dt_node_store_objects>)
dt_library (dt_node SOURCES ${objects} LINK ${links}) # For dtd and the tests.
dt_node_library (node machine-check "Nodes of the Dongting configuration store inside an application"
                 SOURCES ${objects} LINK ${links})
