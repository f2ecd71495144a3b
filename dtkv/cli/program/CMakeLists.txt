target_sources (dtctl PRIVATE
    dtctl_cache.c dtctl_document.c dtctl_draft.c dtctl_environment.c dtctl_exec.c dtctl_feed.c dtctl_notice.c dtctl_render.c)
target_link_libraries (dtctl PRIVATE dt_config)
