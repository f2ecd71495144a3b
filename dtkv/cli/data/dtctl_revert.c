// dtctl_revert - the command revert, which takes a subtree back to an earlier state.

#include <inttypes.h>
#include <unistd.h>

#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_moment.h"
#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/service/tree/document_revert.h"

static void s_show_line (dtctl_output_t *out, const char *mark, dt_bytes_t path, bool directory)
{
    dtctl_output_simple (out, "%s ", mark);
    dtctl_output_simple_bytes (out, path.data, path.bytes);
    dtctl_output_simple (out, "%s", directory ? "." : "");
}

static void s_begin_record (dtctl_output_t *out, const char *action, dt_bytes_t path, bool directory)
{
    dtctl_output_begin (out);
    dtctl_output_text (out, "action", action);
    dtctl_output_bytes (out, "path", path.data, path.bytes);
    dtctl_output_bool (out, "directory", directory);
}

void dtctl_show_change_in (dtctl_t *self, const char *mark, const char *action, dt_bytes_t path,
                           bool directory, uint32_t group)
{
    s_show_line (self->out, mark, path, directory);
    if (group) {
        dtctl_output_simple (self->out, "\t(group %" PRIu32 ")", group);
    }
    dtctl_output_simple (self->out, "\n");
    s_begin_record (self->out, action, path, directory);
    if (group) {
        dtctl_output_number (self->out, "group", group);
    }
    dtctl_output_end (self->out);
}

static void s_show (void *user, const document_step_t *step)
{
    const bool removes = step->after.kind == DT_STATE_ABSENT;
    const bool creates = step->before.kind == DT_STATE_ABSENT;
    const bool directory = (removes ? step->before : step->after).kind == DT_STATE_DIRECTORY;
    dtctl_output_t *out = ((dtctl_t *) user)->out;
    // A terminal shows a change of type on its key. Scripts rely on the released line for `%types`.
    const bool is_terminal = isatty (STDOUT_FILENO);
    if (is_terminal ? !step->retype.is_shown_on_keys : !step->is_type_only) {
        s_show_line (out, removes ? "-" : creates ? "+" : "~", step->path, directory);
        if (is_terminal && step->retype.before) {
            dtctl_output_simple (out, "\t(%s -> %s)", step->retype.before, step->retype.after);
        }
        dtctl_output_simple (out, "\n");
    }
    if (!step->is_type_only) {
        s_begin_record (out, removes ? "remove" : creates ? "create" : "set", step->path, directory);
        dtctl_output_end (out);
    }
}

static int s_carry_out (dtctl_t *self, document_revert_t *revert, dt_bytes_t path)
{
    const bool is_dry_run = dtctl_args_has (&self->args, "dry-run");
    if (is_dry_run) {
        document_revert_each (revert, s_show, self);
    }
    if (!document_revert_say_topics (revert)) {
        (void) dtctl_note_topic (self, path, "topics are not rolled back");
    }
    document_revert_say_temporary (revert);
    (void) document_revert_say_lost (revert);
    uint64_t index;
    const int rc = document_revert_send (revert, is_dry_run, &index);
    if (rc == DTCTL_EXIT_LIMIT && !dtctl_args_has (&self->args, "in-parts")) {
        dtctl_complain ("revert: if the write is too large, add --in-parts to make several. If a "
                        "limit of your principal is the cause, ask an administrator to run this "
                        "command");
    }
    if (rc != 0) {
        return rc;
    }
    if (index > 0) {
        document_revert_each (revert, s_show, self);
        dtctl_output_simple (self->out, "reverted, index %" PRIu64 "\n", index);
    }
    return document_revert_say_rest (revert) ? DTCTL_EXIT_OK : DTCTL_EXIT_ERROR;
}

static int dtctl_revert (dtctl_t *self)
{
    document_revert_options_t options = {
        .message = dt_text (dtctl_args_value (&self->args, "message")),
        .is_in_parts = dtctl_args_has (&self->args, "in-parts"),
        .is_undo = dtctl_args_has (&self->args, "undo"),
        .has_end = dtctl_args_has (&self->args, "to"),
        .skips_lost = dtctl_args_has (&self->args, "skip-lost"),
        .removes_moved = dtctl_args_has (&self->args, "remove-moved")};
    if ((options.removes_moved || options.has_end) && !options.is_undo) {
        return dtctl_usage (self, "--%s needs --undo", options.has_end ? "to" : "remove-moved");
    }
    if (options.message.bytes > DT_PATCH_MESSAGE_BYTES_MAX) {
        return dtctl_usage (self, "--message must not exceed %d bytes", DT_PATCH_MESSAGE_BYTES_MAX);
    }
    int rc = dtctl_take_moment (self, self->args.arguments[1], &options.index);
    if (rc == 0 && options.is_undo && !options.has_end && protocol_past_time_ms (options.index)) {
        return dtctl_usage (self, "--undo needs the index of one write, as dtctl log shows it, or "
                                  "--to with the end of the period");
    }
    rc = rc == 0 ? dtctl_take_moment (self, dtctl_args_value (&self->args, "to"), &options.end) : rc;
    rc = rc == 0 ? dtctl_connect (self) : rc;
    rc = rc == 0 ? dtctl_take_scope (self, self->args.arguments[0], &options.path) : rc;
    rc = rc == 0 ? dtctl_check_target (self, self->args.arguments[0], options.path) : rc;
    if (rc != 0) {
        return rc;
    }
    dtctl_await_replays (self);
    dtctl_caller_t caller = dtctl_caller (self);
    document_revert_t *revert = document_revert_new (&caller.base, options);
    rc = document_revert_plan (revert);
    rc = rc == 0 ? s_carry_out (self, revert, options.path) : rc;
    document_revert_destroy (&revert);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_revert_flags[] = {
    {"undo", 0, NULL, "take back only the write with the index WHEN, and keep later ones", false},
    {"to", 0, "END", "with --undo: take back the writes after WHEN and up to this time or index", false},
    {"skip-lost", 0, NULL, "leave keys as they are if their version is no longer kept", false},
    {"remove-moved", 0, NULL, "with --undo: remove keys that were moved in; do not move them back",
     false},
    {"in-parts", 0, NULL, "make several writes, for a rollback that is too large for one", false},
    {"message", 'm', "TEXT", "the reason for the change, which dtctl log shows", false},
    {"dry-run", 'n', NULL, "only show what would be done", false},
    {0},
};

const dtctl_command_t dtctl_command_revert = {
    "revert", DTCTL_SECTION_HISTORY, "PATH WHEN", "roll a subtree back to its state at an earlier time or index",
    DTCTL_MOMENT_HELP
    "\n"
    "The rollback is atomic. If the subtree changes while revert runs, nothing is written and the\n"
    "exit code is 4. A rollback of more than 200000 keys or 8 MiB fails with exit code 8, unless you\n"
    "give --in-parts. That is not atomic, and without --undo it also takes back writes made meanwhile.\n"
    "Locks and temporary keys are not touched. You can undo a revert with another revert.\n"
    "Subtrees mounted below PATH are reverted too. The exit code is 1 if one is left out.\n"
    "If newer keys may have been moved out of that one, nothing is written and the exit code is 4.\n"
    "In a subtree that keeps versions, WHEN can be as old as those.\n"
    "Revoked client keys and tokens stay revoked.\n"
    "--undo keeps all later writes. If one of them has changed the same key again, it names that key,\n"
    "writes nothing and exits with code 4.\n"
    "Topics, their consumers, timers and producers, and the directories above them stay as they are.\n"
    "\n"
    "  dtctl log app --since '20m ago'    find the mistake\n"
    "  dtctl revert -n app 14:02          show what would change\n"
    "  dtctl revert app 14:02\n"
    "  dtctl revert app 14:02 --undo --to 14:05\n"
    "  dtctl revert app 1240 --undo       take back one write that dtctl log shows\n"
    "  dtctl revert app 1234\n",
    s_revert_flags, 2, 2, dtctl_revert};
// clang-format on
