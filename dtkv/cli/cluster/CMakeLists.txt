target_sources (dt_ctl PRIVATE
    dtctl_stages.c dtctl_trace.c)
target_sources (dtctl PRIVATE
    dtctl_bring.c dtctl_cluster.c dtctl_debug.c dtctl_group.c dtctl_group_remove.c dtctl_groups.c dtctl_level.c
    dtctl_member.c dtctl_mount.c dtctl_node.c dtctl_node_settings.c dtctl_nodes.c dtctl_settings.c dtctl_slow.c
    dtctl_catalog.c dtctl_node_list.c dtctl_others.c dtctl_plan.c dtctl_plan_follow.c dtctl_plan_submit.c
    dtctl_lineage.c dtctl_peers.c dtctl_plain.c dtctl_quota.c dtctl_reconciler.c dtctl_revive.c dtctl_view.c
    dtctl_absent.c dtctl_dispute.c dtctl_moved.c dtctl_move_subtree.c dtctl_repair.c dtctl_subtree.c dtctl_subtree_target.c)
