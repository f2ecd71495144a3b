dt_library (dt_etcd_api SOURCES
    etcd_auth.c etcd_cluster.c etcd_contender.c etcd_download.c etcd_election.c etcd_feed.c etcd_hash.c etcd_health.c
    etcd_kv.c etcd_lease.c etcd_lock.c etcd_maintenance.c etcd_metrics_page.c etcd_move.c etcd_probes.c
    etcd_range_stream.c etcd_revision.c etcd_snapshot.c etcd_txn.c etcd_unary.c etcd_watch.c etcd_watch_state.c
    LINK dt_etcd_auth dt_etcd_store dt_service dt_backup dt_http_metrics)
