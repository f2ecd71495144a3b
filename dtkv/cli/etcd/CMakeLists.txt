# import-etcd needs the API's messages. libcurl is loaded when the command runs, not linked.
pkg_check_modules (CURL QUIET libcurl)
if (CURL_FOUND AND TARGET dt_etcd_messages)
    dt_library (dt_ctl_etcd_db SOURCES dtctl_bolt.c dtctl_etcd_db.c LINK dt_etcd_messages dt_base PkgConfig::SODIUM)
    target_sources (dtctl PRIVATE dtctl_curl.c dtctl_etcd.c dtctl_etcd_file.c dtctl_import_etcd.c dtctl_mirror.c
                    dtctl_mirror_batch.c dtctl_mirror_cursor.c dtctl_mirror_lease.c dtctl_mirror_limits.c
                    dtctl_mirror_receipt.c dtctl_mirror_record.c dtctl_mirror_revision.c dtctl_etcd_tls.c)
    target_link_libraries (dtctl PRIVATE dt_ctl_etcd_db dt_etcd_messages PkgConfig::SODIUM ${CMAKE_DL_LIBS})
else ()
    message (STATUS "dongting: dtctl has no import-etcd: there is no libcurl or protobuf-c (scripts/deps installs them)")
    target_sources (dtctl PRIVATE dtctl_import_etcd_none.c)
endif ()
