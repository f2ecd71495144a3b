dt_library (dt_reconciler_plans
    SOURCES reconciler_plans.c reconciler_plans_life.c reconciler_plans_requests.c reconciler_plans_turn.c
            reconciler_plans_subtree.c reconciler_plans_targets.c reconciler_plans_upkeep.c reconciler_step.c
            reconciler_step_calls.c reconciler_step_config.c reconciler_step_rules.c reconciler_plans_rejoin.c
    LINK dt_cluster dt_fiber dt_protocol dt_base)

# What the cluster actor decides and sends; pure.
dt_library (dt_reconciler_rules
    SOURCES cluster_fold.c cluster_fold_nodes.c cluster_founding.c cluster_messages.c cluster_removal.c cluster_report.c
            cluster_trust.c
    LINK dt_addresses dt_cluster dt_dtkv_core dt_protocol dt_base)

dt_library (dt_reconciler
    SOURCES cluster_actor.c cluster_actor_answer.c cluster_actor_copy.c cluster_actor_found.c cluster_actor_greet.c
            cluster_actor_addresses.c cluster_actor_leave.c cluster_actor_veto.c cluster_actor_relay.c cluster_actor_revive.c cluster_actor_rules.c cluster_actor_scan.c
            reconciler.c reconciler_answer.c reconciler_polls.c reconciler_rules.c reconciler_store.c
    LINK dt_reconciler_rules dt_reconciler_plans dt_dtkv)
