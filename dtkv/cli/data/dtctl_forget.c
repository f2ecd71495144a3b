// dtctl_forget - the command forget: a group's history up to an index goes, on all nodes.

#include <inttypes.h>

#include "dtkv/cli/data/dtctl_erase.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/service/cluster/admin_index.h"

static int dtctl_forget (dtctl_t *self)
{
    if (dtctl_args_has (&self->args, "versions")) {
        return dtctl_erase (self);
    }
    if (dtctl_args_has (&self->args, "hide-only")) {
        return dtctl_usage (self, "--hide-only needs --versions and a path");
    }
    uint64_t index;
    const char *text = self->args.arguments[0];
    if (dtctl_parse_number (text, UINT64_MAX, &index) != 0 || index == 0) {
        return dtctl_usage (
            self, "'%s' is not an index: give a number printed by a write or by dtctl info", text);
    }
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    dt_call_options_t options = dtctl_write_options (self, 0);
    dtctl_caller_t caller = dtctl_caller (self);
    const uint32_t owner = self->group == 0 ? admin_index_find_group (&caller.base, index) : 0;
    options.group = owner ? owner : options.group;
    dt_result_t *result;
    int code = dt_client_forget (self->client, index, &options, &result);
    if (code == DT_CLIENT_REQ_ERROR) {
        dtctl_complain ("forget: index %" PRIu64 " is in the future", index);
        dt_result_free (&result);
        return DTCTL_EXIT_USAGE;
    }
    if (code != DT_SUCCESS && code != DT_COMPACTED) {
        return dtctl_fail_free ("forget", dt_bytes (NULL, 0), code, &result);
    }
    const char *what = code == DT_SUCCESS ? "forgotten" : "forgotten before";
    dtctl_output_simple (self->out, "%s, up to index %" PRIu64 "\n", what, index);
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "result", what);
    dtctl_output_number (self->out, "index", index);
    dtctl_output_end (self->out);
    dt_result_free (&result);
    return DTCTL_EXIT_OK;
}

// clang-format off
static const dtctl_flag_t s_forget_flags[] = {
    {"versions", 0, NULL, "take a path instead of INDEX, and erase its earlier values", false},
    {"hide-only", 0, NULL, "with --versions: leave the nodes' files, and so the past of other paths", false},
    {"yes", 'y', NULL, "with --versions: do not ask, and erase even if the path seems never to have existed", false},
    {0},
};

const dtctl_command_t dtctl_command_forget = {
    "forget", DTCTL_SECTION_HISTORY, "INDEX", "discard the history up to an index (etcd: compact)",
    "Applies to all nodes of the group that gave out the index. Afterwards, get --at, diff and watch\n"
    "fail if they ask that group for an older state. Current keys and values are not affected.\n"
    "Kept versions stay. To erase a secret, replace it and use --versions with its path. That\n"
    "hides all earlier values at and below the path, and under its other names, from every read.\n"
    "It needs `admin` there. If you also have `operate`, choose between --hide-only and --yes,\n"
    "which ends the whole past of all groups, so that the nodes can delete the files that held it.\n"
    "If the path does not exist and the past shows no write there, nothing is erased and the exit\n"
    "code is 3.\n"
    "\n"
    "  dtctl forget --versions app.db.password --hide-only\n"
    "  dtctl forget 123456\n",
    s_forget_flags, 1, 1, dtctl_forget};
// clang-format on
