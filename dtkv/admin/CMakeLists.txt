dt_library (dt_admin
    SOURCES admin_change.c admin_cluster.c admin_cluster_probe.c admin_cluster_view.c admin_group.c admin_hosts.c
            admin_level.c admin_node.c admin_page.c admin_quotas.c admin_revival.c admin_states.c admin_token.c admin_usage.c
    LINK dt_cluster dt_dtkv_core dt_client dt_protocol dt_base PkgConfig::SODIUM Threads::Threads)
