dt_library (dt_reconciler_plans
    SOURCES reconciler_plans.c reconciler_plans_life.c reconciler_plans_requests.c reconciler_plans_turn.c
            reconciler_plans_upkeep.c reconciler_step.c reconciler_step_calls.c reconciler_step_config.c
            reconciler_step_rules.c
    LINK dt_cluster dt_fiber dt_protocol dt_base)
