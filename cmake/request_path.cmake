# With DT_INLINE_REQUEST_PATH, dtd is linked with the files that every put and get passes through optimised as one
# unit (docs/design/build.md). A file that is missing here costs only speed. scripts/bench-instructions shows the effect.

file (GLOB module_rows RELATIVE ${PROJECT_SOURCE_DIR} dtkv/core/modules/*/*_module.c)
set (request_path
    base/dt_crc32c.c base/dt_hash.c
    storage/log/log_record.c storage/log/log_store.c
    transport/net/net_actor.c transport/net/net_batch.c transport/net/net_messages.c
    transport/protocol/msgpack_cursor.c transport/protocol/protocol_request.c
    raft/machine/raft_machine_actor.c raft/session/session_ops.c
    dtkv/core/dtkv_store.c dtkv/core/dtkv_store_level.c dtkv/core/dtkv_store_memory.c dtkv/core/dtkv_store_read.c
    dtkv/core/dtkv_store_history.c ${module_rows}
    dtkv/core/ops/dtkv_definitions.c dtkv/core/ops/dtkv_operation.c dtkv/core/ops/dtkv_put.c dtkv/core/modules/quotas/dtkv_quota.c dtkv/core/ops/dtkv_request.c
    raft/session/dtkv_digest.c dtkv/core/tree/dtkv_history.c dtkv/core/tree/dtkv_history_dates.c
    dtkv/core/tree/dtkv_node.c dtkv/core/tree/dtkv_node_record.c dtkv/core/tree/dtkv_pack.c raft/session/dtkv_path.c dtkv/core/tree/dtkv_recording.c
    dtkv/core/tree/dtkv_tree.c dtkv/core/tree/dtkv_tree_digest.c
    dtkv/core/machine/dtkv_machine.c dtkv/core/machine/machine_removals.c dtkv/core/machine/machine_warnings.c raft/session/machine/rules_board.c)

# The objects also have ordinary code, which all other programs and shared libraries link.
set_property (SOURCE ${request_path} DIRECTORY base storage transport raft dtkv/core
              APPEND PROPERTY COMPILE_OPTIONS -flto -ffat-lto-objects -fpeel-loops --param=max-inline-insns-auto=120
              --param=max-inline-insns-single=200 --param=inline-unit-growth=150)

# GCC does not see that the root of the tree is a directory, and warns of the branch that frees a value.
target_link_options (dtd PRIVATE -Wno-free-nonheap-object)
