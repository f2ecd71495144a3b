dt_library (dt_cluster
    SOURCES cluster_catalog.c cluster_guard.c cluster_health.c cluster_lineage.c cluster_rejoin.c cluster_topology.c
            cluster_wire.c cluster_wire_parts.c
            cluster_goal.c cluster_model.c cluster_model_report.c cluster_phase_evacuate.c cluster_phase_place.c
            cluster_phase_spread.c cluster_planner.c cluster_rules.c cluster_score.c cluster_step.c cluster_tend.c
    LINK dt_protocol dt_base)
