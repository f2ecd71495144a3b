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
set (links dt_session_machine dt_http_metrics dt_storage_fiber dt_storage_posix dt_transport_zmtp dt_transport_zmq
           dt_security dt_base_posix)
file (GLOB sources CONFIGURE_DEPENDS *.c)
add_library (dt_node_objects OBJECT ${sources})
target_compile_options (dt_node_objects PRIVATE -fvisibility=hidden)
target_link_libraries (dt_node_objects PUBLIC ${links})

file (GLOB sources CONFIGURE_DEPENDS alone/*.c)
dt_node_library (engine engine-check "Raft groups with an application's own state machines"
                 SOURCES ${sources} LINK dt_node_objects)
