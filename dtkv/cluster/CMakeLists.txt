dt_library (dt_cluster
    SOURCES cluster_catalog.c cluster_health.c cluster_topology.c
            cluster_wire.c cluster_wire_parts.c cluster_wire_records.c
    LINK dt_protocol dt_base)
