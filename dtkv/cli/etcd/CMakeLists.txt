# import-etcd needs the API's messages. libcurl is loaded when the command runs, not linked.
pkg_check_modules (CURL QUIET libcurl)
if (CURL_FOUND AND TARGET dt_etcd_messages)
    target_sources (dtctl PRIVATE dtctl_curl.c dtctl_etcd.c dtctl_import_etcd.c dtctl_mirror.c
                    dtctl_mirror_batch.c dtctl_mirror_lease.c)
    target_link_libraries (dtctl PRIVATE dt_etcd_messages ${CMAKE_DL_LIBS})
else ()
    message (STATUS "dongting: dtctl has no import-etcd: there is no libcurl or protobuf-c (scripts/deps installs them)")
    target_sources (dtctl PRIVATE dtctl_import_etcd_none.c)
endif ()
