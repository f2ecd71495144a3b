dt_library (dt_http_metrics SOURCES http_metrics.c LINK dt_base)
if (DT_ENGINE_ONLY)
    return ()
endif ()

dt_need_plain (HTTP_PARSER http_parser http_parser.h)
dt_library (dt_http_reader SOURCES http_reader.c LINK dt_base ${DT_HTTP_PARSER_LIBRARY})
target_include_directories (dt_http_reader SYSTEM PUBLIC ${DT_HTTP_PARSER_INCLUDE})
dt_library (dt_http
    SOURCES http_connection.c http_fibers.c http_loop.c http_request.c http_server.c http_share.c http_threads.c
    LINK dt_http_reader dt_accounts dt_tcp_tls dt_tcp dt_fiber dt_base_posix dt_base Threads::Threads)
