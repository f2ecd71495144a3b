// dtctl_raise_index - the command raise-index.

#include <inttypes.h>

#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/client/dt_client_lease.h"

#define INDEX_MAX (UINT64_C (1) << 52) // The nodes refuse more.

// Add the group's present index to *index. Returns an exit code.
static int s_add_present (dtctl_t *self, uint64_t *index)
{
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_get (self->client, dt_bytes ("", 0), &options, &result);
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("raise-index", dt_bytes (NULL, 0), code, &result);
    }
    *index += result->index;
    dt_result_free (&result);
    return *index <= INDEX_MAX
               ? 0
               : dtctl_usage (self, "the new index would be %" PRIu64 ", but the limit is %" PRIu64,
                              *index, INDEX_MAX);
}

static int dtctl_raise_index (dtctl_t *self)
{
    uint64_t index;
    const char *text = self->args.arguments[0];
    if (dtctl_parse_number (text, INDEX_MAX, &index) != 0 || index == 0) {
        return dtctl_usage (self, "'%s' is not a number from 1 to %" PRIu64, text, INDEX_MAX);
    }
    int rc = dtctl_connect (self);
    if (rc == 0 && dtctl_args_has (&self->args, "by")) {
        rc = s_add_present (self, &index);
    }
    if (rc != 0) {
        return rc;
    }
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_raise_index (self->client, index, &options, &result);
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("raise-index", dt_bytes (NULL, 0), code, &result);
    }
    int64_t raised;
    const bool is_readable = dt_result_number (result, &raised);
    dt_result_free (&result);
    if (!is_readable) {
        return dtctl_fail_written ("raise-index");
    }
    dtctl_output_simple (self->out,
                         "the index is %" PRId64 "; the history before it is discarded\n", raised);
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "result", "raised");
    dtctl_output_number (self->out, "index", (uint64_t) raised);
    dtctl_output_end (self->out);
    return DTCTL_EXIT_OK;
}

// clang-format off
static const dtctl_flag_t s_raise_index_flags[] = {
    {"by", 0, NULL, "add NUMBER to the present index, instead of raising the index to NUMBER",
     false},
    {0},
};

const dtctl_command_t dtctl_command_raise_index = {
    "raise-index", DTCTL_SECTION_HISTORY, "NUMBER", "raise the index, and discard the history (etcd: bump revision)",
    "Raises the index of the group to at least NUMBER, and discards all history before the new index.\n"
    "A client that resumes a watch from an older index is told to read everything again. Use this\n"
    "when clients may remember higher indexes than the group has, for example after you have loaded\n"
    "older data under a running Kubernetes. Keys and values are not affected. An index can never be\n"
    "lowered again. The command needs the permission admin.\n"
    "\n"
    "  dtctl raise-index 5000000000\n"
    "  dtctl raise-index --by 1000000000\n",
    s_raise_index_flags, 1, 1, dtctl_raise_index};
// clang-format on
