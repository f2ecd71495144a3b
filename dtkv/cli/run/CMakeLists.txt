target_sources (dt_ctl PRIVATE
    dtctl_family.c dtctl_supervisor.c)
target_sources (dtctl PRIVATE
    dtctl_child.c dtctl_lock.c dtctl_session.c dtctl_session_list.c dtctl_watch.c dtctl_watch_list.c)
