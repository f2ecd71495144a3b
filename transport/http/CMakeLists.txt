dt_library (dt_http SOURCES http_server.c http_tls.c LINK dt_tcp dt_base PkgConfig::MICROHTTPD PkgConfig::GNUTLS Threads::Threads)
dt_library (dt_http_metrics SOURCES http_metrics.c LINK dt_base)
