// dtctl_untrack - the command untrack.

#include "dtkv/cli/dtctl_command.h"
#include "dtkv/client/calls/client_track.h"

static int dtctl_untrack (dtctl_t *self)
{
    dt_bytes_t path;
    int rc = dtctl_take_path (self, self->args.arguments[0], false, &path);
    rc = rc ? rc : dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = client_untrack (self->client, path, &options, &result);
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("untrack", path, code, &result);
    }
    dt_result_free (&result);
    return DTCTL_EXIT_OK;
}

// clang-format off
static const dtctl_flag_t s_untrack_flags[] = {{0}};

const dtctl_command_t dtctl_command_untrack = {
    "untrack", DTCTL_SECTION_GROUPS, "PATH", "release the directory of an etcd gateway that is gone",
    "An etcd gateway has its group track the directory with its keys. That directory cannot be moved\n"
    "to another group, because the gateway's leases and users would stay behind. Once you have stopped\n"
    "its gateways for good, this command ends the tracking. A running gateway starts it again.\n"
    "\n"
    "  dtctl untrack etcd\n",
    s_untrack_flags, 1, 1, dtctl_untrack};
// clang-format on
