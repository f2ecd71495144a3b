# KV, Cluster, Maintenance and Auth.
dt_library (dt_etcd_kv SOURCES etcd_auth.c etcd_cluster.c etcd_hash.c etcd_kv.c etcd_maintenance.c etcd_txn.c
                               etcd_alarm.c etcd_download.c etcd_move.c etcd_range_stream.c etcd_snapshot.c
    LINK dt_etcd_auth dt_etcd_store dt_service dt_backup)

# The pages for probes and monitoring.
dt_library (dt_etcd_pages SOURCES etcd_metrics_page.c etcd_probes.c LINK dt_etcd_auth dt_etcd_store)

# Watch, Lease, Lock and Election.
dt_library (dt_etcd_live
    SOURCES etcd_contender.c etcd_election.c etcd_feed.c etcd_revision.c etcd_health.c etcd_lease.c etcd_lock.c etcd_watch.c
            etcd_watch_state.c
    LINK dt_etcd_store dt_etcd_messages dt_base)
