dt_library (dt_cluster
    SOURCES cluster_catalog.c
    LINK dt_protocol dt_base)
