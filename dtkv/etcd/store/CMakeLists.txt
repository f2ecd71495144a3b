dt_library (dt_etcd_key SOURCES etcd_key.c LINK dt_base)
dt_library (dt_etcd_store SOURCES
    etcd_head.c etcd_lease_shares.c etcd_leases.c
    etcd_login.c etcd_login_pool.c etcd_monitor.c etcd_registry.c etcd_space.c etcd_survey.c
    etcd_range.c etcd_rows.c etcd_txn_check.c etcd_txn_plan.c etcd_txn_prune.c etcd_writes.c
    etcd_store.c etcd_store_ask.c etcd_store_hear.c etcd_store_keys.c etcd_store_log.c
    etcd_compactor.c etcd_limits.c etcd_retention.c etcd_timeline.c
    LINK dt_etcd_key dt_etcd_rpc dt_etcd_messages dt_service dt_client dt_transport_zmq dt_security dt_protocol dt_base_posix
         PkgConfig::OPENSSL)
