dt_need (ISAL libisal REQUIRED)
dt_need (XXHASH libxxhash REQUIRED)

dt_library (dt_base
    SOURCES dt_assert.c dt_blob.c dt_buffer.c dt_by_id.c dt_calendar.c dt_crc32c.c dt_env.c dt_env_muted.c dt_error.c dt_escape.c dt_hash.c dt_histogram.c dt_memory.c
            dt_piece.c dt_quantity.c dt_random.c dt_ranked.c dt_text.c dt_word.c dt_zpl.c
    LINK PkgConfig::ISAL PkgConfig::XXHASH)
if (CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    target_sources (dt_base PRIVATE dt_hash_avx2.c)
    set_source_files_properties (dt_hash_avx2.c PROPERTIES COMPILE_OPTIONS -mavx2)
    set_source_files_properties (dt_hash.c PROPERTIES COMPILE_DEFINITIONS DT_HASH_AVX2)
endif ()

# The edges of the pure part: files that talk to the operating system.
dt_library (dt_base_posix
    SOURCES dt_env_posix.c dt_heap_posix.c dt_log_line_posix.c dt_log_queue_posix.c dt_streams_posix.c
            dt_file_watch_posix.c dt_moment_posix.c dt_path_posix.c dt_pause_posix.c dt_resources_posix.c dt_settings_posix.c
    LINK dt_base)
target_link_libraries (dt_base_posix PRIVATE Threads::Threads) # for the queue of log lines, and dt_heap_grow

# Not every product needs these libraries. Without one, `dt_need` leaves this file, so they come last.
if (NOT DT_ENGINE_ONLY)
    dt_need (SODIUM libsodium)
    dt_library (dt_base64 SOURCES dt_base64.c LINK dt_base PkgConfig::SODIUM)
endif ()
if (NOT DT_ENGINE_ONLY AND NOT DT_CLIENT_ONLY)
    dt_need (URIPARSER liburiparser)
    dt_library (dt_url SOURCES dt_url.c LINK dt_base PkgConfig::URIPARSER)
endif ()
