// dtctl_program_commands - the part of the command table that brings configuration into programs.

#include "dtkv/cli/program/dtctl_program.h"
#include "dtkv/cli/shell/dtctl_commands.h"

static const char s_programs[] = "Configuration for programs";

// clang-format off
#define S_FLAG_CACHE \
    {"cache", 0, "DIR", "where to cache the last state, or `none` (default: ~/.cache/dongting)", false}

static const dtctl_flag_t s_render_flags[] = {
    {"from", 0, "PATH", "the subtree that the templates read (default: the whole tree)", false},
    {"watch", 'w', NULL, "keep running, and follow changes to the keys and templates", false},
    {"check", 0, "COMMAND", "shell command that must accept the new files, given as $1, $2 ...", false},
    {"mode", 0, "OCTAL", "mode of files that do not exist yet, less the umask (default: 666)", false},
    {"command-timeout", 0, "DURATION", "kill a check or reload after this time (default: 1m)", false},
    S_FLAG_CACHE,
    {0},
};

static const dtctl_flag_t s_exec_flags[] = {
    {"env", 0, "PATH", "the directory whose keys become environment variables", false},
    {"prefix", 0, "TEXT", "put this before each variable's name, such as SHOP_", false},
    {"allow", 0, "NAME", "let a key set this protected or inherited variable", true},
    {"grace", 0, "DURATION", "time between SIGTERM and SIGKILL in a restart (default: 10s)", false},
    {"signal", 0, "NAME", "on a change, send this signal instead of restarting", false},
    {"env-file", 0, "FILE", "also keep the variables in this file, in shell syntax", false},
    {"once", 0, NULL, "read the keys once, and ignore later changes", false},
    S_FLAG_CACHE,
    {0},
};

const dtctl_command_t dtctl_program_commands[] = {
    {"render", s_programs, "TEMPLATE:FILE... [-- COMMAND...]", "write files from templates and keys",
     "Fills Mustache templates, such as `port = {{db.port}}`, from one consistent state. Each file is\n"
     "replaced atomically, only if it changes, and keeps its owner and mode. COMMAND then runs once, to\n"
     "reload your program. If a template or --check fails, no file is changed.\n"
     "\n"
     "Without --watch, a failed template, check or COMMAND gives exit code 1. With --watch, it is\n"
     "reported and retried. If the cluster is unavailable at the start, render uses the cached state\n"
     "and says so.\n"
     "\n"
     "  dtctl render --from shop app.mustache:app.conf\n"
     "  dtctl render --from web site.mustache:site.conf --watch -- nginx -s reload\n",
     s_render_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_render},
    {"exec", s_programs, "--env PATH -- COMMAND...", "run a program with keys as its environment",
     "The key PATH.db.port becomes DB_PORT. When a variable changes, the program is restarted. Signals\n"
     "are passed to the program, and its exit code is dtctl's.\n"
     "\n"
     "Two keys may not set the same variable. Without --allow, a key may not set a variable that is\n"
     "already set, or one such as LD_PRELOAD that controls how programs run. At the start, this gives\n"
     "exit code 1; later, the program keeps running unchanged. If the cluster is unavailable at the\n"
     "start, exec uses the cached state and says so.\n"
     "\n"
     "  dtctl exec --env shop -- ./server\n"
     "  dtctl exec --env shop --prefix SHOP_ --once -- env\n"
     "  dtctl exec --env shop --env-file shop.env --signal HUP -- ./server\n",
     s_exec_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_exec},
    {0},
};
// clang-format on
