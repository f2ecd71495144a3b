target_sources (dt_ctl PRIVATE
    dtctl_bash.c dtctl_completion.c)
target_sources (dtctl PRIVATE
    dtctl_commands.c dtctl_complete.c dtctl_flags.c dtctl_help.c dtctl_shell.c
    dtctl_data_commands.c dtctl_program_commands.c dtctl_topic_commands.c)
