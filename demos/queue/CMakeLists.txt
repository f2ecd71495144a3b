# A state machine of an application, its client and its node: built against the public libraries and their
# headers, as an application would be.
set (headers ${PROJECT_SOURCE_DIR}/dtkv/client ${PROJECT_SOURCE_DIR}/raft/engine ${PROJECT_SOURCE_DIR}/raft/machine)

add_library (demo_queue_machine STATIC queue_machine.c queue_snapshot.c queue_topic.c)
target_include_directories (demo_queue_machine PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${headers})

add_executable (dtqueue dtqueue.c dtqueue_serve.c queue_client.c)
target_link_libraries (dtqueue PRIVATE demo_queue_machine dongting_node dongting_client)
