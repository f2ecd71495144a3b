#include "dtkv/cli/dtctl_advice.h"

#include <ctype.h>
#include <string.h>

#include "transport/protocol/protocol_code.h"

// The codes whose advice names flags that only some commands have.
static const struct {
    int code;
    const char *flag;      // A command with this flag can follow that advice.
    const char *otherwise; // The advice for the other commands.
} s_flagged[] = {
    {DT_PARENT_DIR_NOT_EXISTS, "parents", "create it with dtctl mkdir -p PATH"},
    {DT_NOT_TEMP_NODE, "keep-ttl",
     "it is permanent: make it temporary with dtctl put --convert --ttl DURATION KEY VALUE, or "
     "dtctl mkdir --convert --ttl DURATION PATH"},
    {DT_IS_TEMP_NODE, "keep-ttl",
     "it is temporary: replace its value with dtctl put --keep-ttl KEY VALUE, or make it permanent "
     "with dtctl put --convert KEY VALUE or dtctl mkdir --convert PATH"},
    {DT_UNDER_TEMP_DIR, "take-over",
     "a temporary directory holds only plain keys and directories, which end with it; use a path "
     "outside it"},
};

bool dtctl_takes (const dtctl_command_t *command, const char *flag)
{
    for (const dtctl_flag_t *own = command ? command->flags : NULL; own && own->name; own++) {
        if (strcmp (own->name, flag) == 0) {
            return true;
        }
    }
    return false;
}

const char *dtctl_advice_of_code (const dtctl_command_t *command, int code)
{
    // A flag of such a command may belong to another subcommand than the one that runs.
    const bool has_subcommands = command && islower ((unsigned char) *command->arguments);
    for (size_t i = 0; i < sizeof s_flagged / sizeof *s_flagged; i++) {
        if (s_flagged[i].code == code &&
            (has_subcommands || !dtctl_takes (command, s_flagged[i].flag))) {
            return s_flagged[i].otherwise;
        }
    }
    return protocol_code (code)->advice ? protocol_code (code)->advice : "";
}

static bool s_may_exist (dtctl_t *self, dt_bytes_t path)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result = NULL;
    const int code = dt_client_get (self->client, path, &options, &result);
    dt_result_free (&result);
    return code != DT_NOT_FOUND && code != DT_PARENT_NOT_DIR && code != DT_DENIED;
}

// Append the command that covers DIRECTORY.* or DIRECTORY.TEXT*, or its general form.
static void s_append_command (dt_buffer_t *text, const char *command, const char *pattern)
{
    const char *star = pattern;
    while (isalnum ((unsigned char) *star) || (*star && strchr ("._-/:%@", *star))) {
        star++;
    }
    if (strcmp (star, "*") != 0 || *pattern == '-') {
        dt_buffer_printf (text, "dtctl %s PATH --prefix TEXT", command);
        return;
    }
    const char *dot = strrchr (pattern, '.');
    const char *name = dot ? dot + 1 : pattern;
    const bool removes_all = name == star && strcmp (command, "rm") == 0;
    dt_buffer_printf (text, "%s%s %.*s", removes_all ? "dtctl rm --all" : "dtctl ",
                      removes_all ? "" : command, dot ? (int) (dot - pattern) : 1,
                      dot ? pattern : ".");
    if (name < star) {
        dt_buffer_printf (text, " --prefix '%.*s'", (int) (star - name), name);
    }
    if (name == star && dot && strcmp (command, "rm") == 0) {
        dt_buffer_printf (text,
                          "; to remove the directory with its subdirectories, run dtctl rm -r %.*s",
                          (int) (dot - pattern), pattern);
    }
}

void dtctl_note_pattern (dtctl_t *self, dt_bytes_t path)
{
    dt_buffer_t copy = {0};
    dt_buffer_append (&copy, path.data, path.bytes);
    dt_buffer_append (&copy, "", 1);
    const char *name = (const char *) copy.data;
    // New names often have the other signs, as URLs and IPv6 addresses do.
    const char *signs = dtctl_takes (self->command, "parents") ? "*" : "*?[";
    if (strpbrk (name, signs) && !(self->client && s_may_exist (self, path))) {
        const bool selects = dtctl_is (self, "watch") || dtctl_is (self, "rm");
        dt_buffer_t text = {0};
        s_append_command (&text, selects ? self->command->name : "ls", name);
        dtctl_complain ("note: %s is taken literally, because paths have no wildcards; to %s "
                        "several keys, run %.*s",
                        name,
                        !selects                ? "list"
                        : dtctl_is (self, "rm") ? "remove"
                                                : "watch",
                        (int) text.bytes, (const char *) text.data);
        dt_buffer_deinit (&text);
    }
    dt_buffer_deinit (&copy);
}
