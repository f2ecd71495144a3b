# The pure store: no clock, no sockets, no files, no chance. A new operation is a new file, and no line here.
file (GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list (FILTER sources EXCLUDE REGEX "/core/machine/[^/]*$") # It is not pure.
dt_library (dt_dtkv_core SOURCES ${sources} LINK dt_session dt_storage_topic dt_base dt_protocol)

# The store as a state machine of raft.
file (GLOB sources CONFIGURE_DEPENDS machine/*.c)
dt_library (dt_dtkv SOURCES ${sources} LINK dt_dtkv_core dt_session_machine dt_raft dt_protocol)
