// dtctl_help - the commands about this program: help, version.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_text.h"

enum { S_VERSION_WAIT_MS = 1000 };

// Help goes through the output as everything does, so that a full disk is noticed. Long texts are
// written raw: they are not bounded by a line.
static void s_text (dtctl_t *self, const char *text)
{
    dtctl_output_simple_raw (self->out, text, strlen (text));
}

static void s_flag (dtctl_t *self, const dtctl_flag_t *flag)
{
    char name[64];
    char letter[8] = "";
    if (flag->letter) {
        snprintf (letter, sizeof letter, "-%c,", flag->letter);
    }
    snprintf (name, sizeof name, "--%s%s%s", flag->name, flag->value ? " " : "",
              flag->value ? flag->value : "");
    dtctl_output_simple (self->out, "  %-3s %-24s %s\n", letter, name, flag->help);
}

static void s_flags (dtctl_t *self, const char *title, const dtctl_flag_t *flags)
{
    if (flags && flags->name) {
        dtctl_output_simple (self->out, "\n%s\n", title);
    }
    for (; flags && flags->name; flags++) {
        s_flag (self, flags);
    }
}

static void s_help_command (dtctl_t *self, const dtctl_command_t *command)
{
    dtctl_output_simple (self->out, "dtctl %s - %s\n\nusage: dtctl %s%s%s%s\n\n", command->name,
                         command->summary, command->name, *command->arguments ? " " : "",
                         command->arguments, command->flags ? " [flags]" : "");
    s_text (self, command->details);
    s_flags (self, "Flags", command->flags);
    s_text (self, "\nRun dtctl help for the global flags and exit codes.\n");
}

static void s_help_all (dtctl_t *self)
{
    s_text (self, "dtctl - the command line client of Dongting\n\nusage: dtctl [flags] COMMAND "
                  "[arguments]\n");
    const char *section = "";
    for (const dtctl_command_t *command = dtctl_commands (); command->name; command++) {
        if (strcmp (command->section, section) != 0) {
            section = command->section;
            dtctl_output_simple (self->out, "\n%s\n", section);
        }
        dtctl_output_simple (self->out, "  %-15s %s\n", command->name, command->summary);
    }
    s_flags (self, "Global flags", dtctl_global_flags);
    s_text (self,
            "\n"
            "Each global flag can also be set in the environment: DTCTL_ENDPOINT, DTCTL_TIMEOUT,\n"
            "DTCTL_MIN_INDEX and so on. A flag overrides its variable. Separate several endpoints "
            "with commas\n"
            "or spaces. Write durations as 500ms, 5s, 2m or 1m30s; a plain number means seconds.\n"
            "An index is the position of a write in the group's log, like a revision in etcd.\n"
            "\n"
            "Exit codes\n"
            "  0    success\n"
            "  1    a failure that is not listed below, or import or export skipped some files\n"
            "  2    invalid command line or input\n"
            "  3    not found: the key or its parent directory does not exist\n"
            "  4    a condition does not hold, or the request conflicts with the current state\n"
            "  5    permission denied, or the group is read-only\n"
            "  6    unavailable: no node could serve the request, and nothing was changed\n"
            "  7    outcome unknown: a write may or may not have happened\n"
            "  8    a limit or quota was exceeded, or there is no space\n"
            "  9    data is corrupt\n"
            "  10   txn: the conditions did not hold, and the `else` section ran\n"
            "  11   lock: the lock was lost, and the command was stopped\n"
            "  12   watch, read, work: changes or messages were missed and are no longer stored\n"
            "       audit: entries are missing from the audit files\n"
            "  130  interrupted by SIGINT (after SIGTERM, the shell reports 143)\n"
            "\n"
            "Run dtctl COMMAND --help for the details of a command, with examples.\n");
}

int dtctl_help_everyday (void)
{
    static const char *const examples[][2] = {
        {"put", "-p app.color blue"},
        {"get", "app.color"},
        {"ls", "app"},
        {"tree", ""},
        {"watch", "app"},
        {"rm", "app.color"},
        {"lock", "nightly -- date"},
        {"topic", "add events"},
        {"publish", "events hello"},
        {"read", "events"},
        {"cluster", ""},
        {"backup", "save ./backup"},
    };
    dtctl_complain ("no command was given; these are the everyday ones:");
    fputs ("\n", stderr);
    for (size_t i = 0; i < sizeof examples / sizeof *examples; i++) {
        const char *name = examples[i][0];
        fprintf (stderr, "  dtctl %s %-*s %s\n", name, 22 - (int) strlen (name), examples[i][1],
                 dtctl_command_find (name)->summary);
    }
    fputs ("\nFor all commands, see dtctl help. For one, run dtctl COMMAND --help.\n", stderr);
    return DTCTL_EXIT_USAGE;
}

int dtctl_help (dtctl_t *self)
{
    if (self->command && strcmp (self->command->name, "help") != 0) {
        s_help_command (self, self->command);
        return DTCTL_EXIT_OK;
    }
    if (self->args.arguments_count == 0) {
        s_help_all (self);
        return DTCTL_EXIT_OK;
    }
    const char *next = self->args.arguments_count > 1 ? self->args.arguments[1] : NULL;
    const dtctl_command_t *command = dtctl_take_command (self, self->args.arguments[0], next);
    if (!command) {
        return DTCTL_EXIT_USAGE;
    }
    s_help_command (self, command);
    return DTCTL_EXIT_OK;
}

static int dtctl_version (dtctl_t *self)
{
    dtctl_output_simple (self->out, "dtctl %s, protocol 1\n", DTCTL_VERSION);
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "client", DTCTL_VERSION);
    dtctl_output_number (self->out, "protocol", 1);
    if (self->offline) {
        dtctl_output_end (self->out);
        return DTCTL_EXIT_OK;
    }
    // Whoever asks for the version does not want to wait long for a node.
    if (!dtctl_args_has (&self->args, "timeout") && self->timeout_ms > S_VERSION_WAIT_MS) {
        self->timeout_ms = S_VERSION_WAIT_MS;
    }
    int rc = dtctl_connect (self);
    if (rc == 0) {
        dtctl_output_simple (self->out, "node  %s, protocol %" PRIu32 "\n",
                             self->limits.server_version, self->limits.protocol_version);
        dtctl_output_text (self->out, "node", self->limits.server_version);
        dtctl_output_number (self->out, "node_protocol", self->limits.protocol_version);
    } else {
        // No node is no failure of this question; the message is on standard error.
        dtctl_output_null (self->out, "node");
        dtctl_output_null (self->out, "node_protocol");
    }
    dtctl_output_end (self->out);
    return DTCTL_EXIT_OK;
}

// clang-format off
const dtctl_command_t dtctl_command_help = {
    "help", DTCTL_SECTION_SELF, "[COMMAND]", "show the list of commands, or the help of one command",
    "  dtctl help\n"
    "  dtctl help import\n",
    NULL, 0, DTCTL_ARGUMENTS_MAX, dtctl_help};

const dtctl_command_t dtctl_command_version = {
    "version", DTCTL_SECTION_SELF, "", "show the version of dtctl, and of the node if one answers",
    "`dtctl --version` does not contact a node.\n"
    "\n"
    "  dtctl version\n",
    NULL, 0, 0, dtctl_version};
// clang-format on
