dt_library (dt_http SOURCES http_server.c LINK dt_tcp dt_base PkgConfig::MICROHTTPD Threads::Threads)
dt_library (dt_http_metrics SOURCES http_metrics.c LINK dt_base)
