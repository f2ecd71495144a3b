# The browser's page stands in the program.
set (page ${CMAKE_CURRENT_SOURCE_DIR}/page)
set (pages ${CMAKE_CURRENT_BINARY_DIR}/console_pages.c)
file (GLOB page_files CONFIGURE_DEPENDS ${page}/*)
add_custom_command (OUTPUT ${pages} DEPENDS ${page_files} ${CMAKE_CURRENT_SOURCE_DIR}/page.cmake VERBATIM
    COMMAND ${CMAKE_COMMAND} -DFOLDER=${page} -DOUT=${pages} -P ${CMAKE_CURRENT_SOURCE_DIR}/page.cmake)

# The pure parts, which are tested by themselves.
dt_library (dt_console_pure
    SOURCES console_condition.c console_guard.c console_json.c console_overview_json.c console_path.c console_status.c console_topic_json.c
    LINK dt_cluster dt_client dt_base PkgConfig::JANSSON)

dt_library (dt_console
    SOURCES console.c console_call.c console_clients.c console_cluster.c console_history.c console_keys.c console_list.c console_locks.c console_operate.c console_quotas.c console_sessions.c console_slow.c console_view.c console_watch.c console_writers.c ${pages}
            console_overview.c console_seen.c console_usage.c console_write_headers.c
            console_messages.c console_publish.c console_topic_list.c console_topics.c
            console_fields.c console_jobs.c console_queues.c console_take.c
            console_batch.c console_partitions.c console_producers.c console_sources.c console_timers.c console_transaction.c
    LINK dt_console_pure dt_admin dt_client dt_http dt_base PkgConfig::JANSSON Threads::Threads)
