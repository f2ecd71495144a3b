target_sources (dt_ctl PRIVATE
    dtctl_audit_line.c dtctl_rules.c)
target_sources (dtctl PRIVATE
    dtctl_access.c dtctl_admin_socket.c dtctl_audit.c dtctl_key.c dtctl_limit.c dtctl_show_usage.c dtctl_token.c)
