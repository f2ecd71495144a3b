target_sources (dt_ctl PRIVATE
    dtctl_args.c dtctl_line.c dtctl_lines.c dtctl_msgpack.c dtctl_output.c dtctl_parse.c dtctl_path.c dtctl_row.c
    dtctl_target.c dtctl_text.c dtctl_words.c)
