// dtctl_transactions - the command transactions: list those across groups, or end one by force.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/cluster/admin_transactions.h"
#include "dtkv/service/service_retry.h"

enum { ID_DIGITS = 16 };

static uint64_t s_age_ms (const protocol_hold_t *hold)
{
    const uint64_t now_ms = service_wall_ms ();
    return now_ms > hold->began_ms ? now_ms - hold->began_ms : 0;
}

// Begins the line and the record.
static void s_show_head (dtctl_t *self, uint32_t group, const protocol_hold_t *hold,
                         const char *state)
{
    char id[ID_DIGITS + 1];
    snprintf (id, sizeof id, "%016" PRIx64, hold->id);
    dtctl_output_simple (self->out, "%s\tgroup %" PRIu32 "\thome %" PRIu32 "\t%s", id, group,
                         hold->home, state);
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "id", id);
    dtctl_output_number (self->out, "group", group);
    dtctl_output_number (self->out, "home", hold->home);
    dtctl_output_text (self->out, "state", state);
}

static void s_show_paths (dtctl_t *self, const protocol_hold_t *hold)
{
    dt_buffer_t json = {0};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, hold->paths.data, hold->paths.bytes);
    uint32_t shown = 0;
    dt_buffer_printf (&json, "[");
    for (; cursor.rc == 0 && msgpack_cursor_left (&cursor) > 0; shown++) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        const bool writes = msgpack_cursor_bool (&cursor);
        dtctl_output_simple (self->out, "\t%s %s", writes ? "writes" : "reads",
                             path.bytes > 0 ? "" : ".");
        dtctl_output_simple_shown (self->out, path.data, path.bytes);
        dt_buffer_printf (&json, "%s{\"path\":", shown > 0 ? "," : "");
        dtctl_output_json_bytes (&json, path.data, path.bytes, self->hex);
        dt_buffer_printf (&json, ",\"writes\":%s}", writes ? "true" : "false");
    }
    dt_buffer_printf (&json, "]");
    if (hold->paths_count > shown) {
        dtctl_output_simple (self->out, "\tand %" PRIu32 " more", hold->paths_count - shown);
    }
    dtctl_output_number (self->out, "path_count", hold->paths_count);
    dtctl_output_json (self->out, "paths", json.data, json.bytes);
    dt_buffer_deinit (&json);
}

static void s_show_groups (dtctl_t *self, const protocol_hold_t *hold)
{
    dt_buffer_t json = {0};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, hold->groups.data, hold->groups.bytes);
    dt_buffer_printf (&json, "[");
    while (cursor.rc == 0 && msgpack_cursor_left (&cursor) > 0) {
        const uint64_t group = msgpack_cursor_uint (&cursor);
        dtctl_output_simple (self->out, "\twrites in group %" PRIu64, group);
        dt_buffer_printf (&json, "%s%" PRIu64, json.bytes > 1 ? "," : "", group);
    }
    dt_buffer_printf (&json, "]");
    dtctl_output_json (self->out, "other_groups", json.data, json.bytes);
    dt_buffer_deinit (&json);
}

static void s_show (void *context, uint32_t group, const protocol_hold_t *hold)
{
    dtctl_t *self = context;
    const uint64_t age_ms = s_age_ms (hold);
    dt_buffer_t text = {0};
    s_show_head (self, group, hold, admin_transaction_state (hold));
    dtctl_text_duration (&text, age_ms);
    dtctl_output_simple (self->out, "\t%.*s\t", (int) text.bytes, (const char *) text.data);
    dtctl_output_duration (self->out, "age", age_ms);
    if (hold->principal.bytes > 0) {
        dt_buffer_clear (&text);
        dt_buffer_append (&text, hold->principal.data, hold->principal.bytes);
        dt_buffer_append (&text, "", 1);
        dtctl_output_simple_shown (self->out, hold->principal.data, hold->principal.bytes);
        dtctl_output_text (self->out, "principal", (const char *) text.data);
    } else {
        dtctl_output_simple (self->out, "-");
        dtctl_output_null (self->out, "principal");
    }
    s_show_paths (self, hold);
    s_show_groups (self, hold);
    dtctl_output_simple (self->out, "\n");
    dtctl_output_end (self->out);
    dt_buffer_deinit (&text);
}

static bool s_commits (const dtctl_t *self)
{
    return strcmp (self->args.arguments[0], "commit") == 0;
}

static void s_show_ended (void *context, uint32_t group, const protocol_hold_t *hold)
{
    dtctl_t *self = context;
    s_show_head (self, group, hold, s_commits (self) ? "committed" : "aborted");
    dtctl_output_simple (self->out, "\n");
    dtctl_output_end (self->out);
}

static int s_list (dtctl_t *self)
{
    const int rc = dtctl_connect (self);
    return rc ? rc : admin_transactions_list (DTCTL_CALLER (self), s_show, self);
}

static int s_end (dtctl_t *self)
{
    const char *text = self->args.arguments[1];
    if (strlen (text) != ID_DIGITS || strspn (text, "0123456789abcdef") != ID_DIGITS) {
        return dtctl_usage (self, "'%s' is not the id of a transaction, which has %d hex digits",
                            text, ID_DIGITS);
    }
    dtctl_complain ("warning: only the home group, which decides this transaction, knows whether "
                    "it has committed. If your choice differs, the transaction stays partly "
                    "applied, even if that group returns");
    if (!dtctl_args_has (&self->args, "yes") &&
        !dtctl_confirm ("is its home group permanently lost?")) {
        dtctl_complain ("nothing was changed; give --yes to confirm that the transaction's home "
                        "group is permanently lost");
        return DTCTL_EXIT_USAGE;
    }
    const int rc = dtctl_connect (self);
    return rc ? rc
              : admin_transactions_end (DTCTL_CALLER (self), strtoull (text, NULL, 16),
                                        s_commits (self), s_show_ended, self);
}

static int dtctl_transactions (dtctl_t *self)
{
    static const dtctl_verb_t verbs[] = {
        {"ls", "", 0, 0, s_list, {NULL}, true},
        {"commit", "ID", 1, 1, s_end, {"yes", NULL}, true},
        {"abort", "ID", 1, 1, s_end, {"yes", NULL}, true},
        {0},
    };
    if (self->args.arguments_count > 0) {
        return dtctl_verb_run (self, verbs);
    }
    return dtctl_args_has (&self->args, "yes")
               ? dtctl_usage (self, "--yes applies only to transactions commit and abort")
               : s_list (self);
}

// clang-format off
static const dtctl_flag_t s_flags[] = {
    {"yes", 'y', NULL, "commit, abort: do not ask for confirmation", false},
    {0},
};

const dtctl_command_t dtctl_command_transactions = {
    "transactions", DTCTL_SECTION_GROUPS, "[ls | commit ID | abort ID]",
    "show unfinished transactions across groups, or end one by force",
    "Prints one line for each unfinished transaction and group: the id, the group, the home group that\n"
    "decides, the state, the age, the principal, and the first 100 paths. The states are:\n"
    "\n"
    "  waiting    it waits for other transactions, and holds nothing in this group\n"
    "  prepared   it holds its paths until the home decides, normally for milliseconds\n"
    "  in doubt   the home does not answer, and requests for the paths are refused\n"
    "  committed  the home has decided, and other groups have yet to finish\n"
    "\n"
    "If a group cannot be asked, the command names it, prints the rest, and exits with code 6. It\n"
    "needs the permission `operate`.\n"
    "\n"
    "A transaction in doubt ends by itself when its home returns or is revived. Use commit or abort\n"
    "only if the home is lost for good. If the home had decided otherwise, the transaction stays\n"
    "partly applied. So first check whether its writes are in the other groups. Both need the\n"
    "permission `admin`, and are audited.\n"
    "\n"
    "  dtctl transactions -o json\n"
    "  dtctl transactions abort 3f2a9c0d5e7b1a44\n",
    s_flags, 0, 2, dtctl_transactions};
// clang-format on
