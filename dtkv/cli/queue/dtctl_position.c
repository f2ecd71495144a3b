// dtctl_position - the command position: create, move or remove a consumer.

#include <inttypes.h>

#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/queue/dtctl_queue.h"

static void s_print (dtctl_output_t *out, const dt_position_t *position, bool sets, uint64_t index)
{
    dtctl_output_begin (out);
    dtctl_output_bytes (out, "topic", position->topic.data, position->topic.bytes);
    dtctl_output_bytes (out, "consumer", position->consumer.data, position->consumer.bytes);
    if (sets) {
        dtctl_output_simple (out, "position %" PRIu64 ", index %" PRIu64 "\n", position->offset,
                             index);
        dtctl_output_number (out, "position", position->offset);
    } else {
        dtctl_output_simple (out, "removed, index %" PRIu64 "\n", index);
        dtctl_output_null (out, "position");
    }
    dtctl_output_number (out, "index", index);
    dtctl_output_end (out);
}

static int dtctl_position (dtctl_t *self)
{
    const char *const *words = self->args.arguments;
    const bool sets = self->args.arguments_count == 4;
    if (strcmp (words[0], sets ? "set" : "rm") != 0) {
        return dtctl_usage (self, "give position set PATH NAME PLACE, or position rm PATH NAME");
    }
    dt_position_t position = {.consumer = dt_text (words[2])};
    int rc = dtctl_check_consumer (self, "position", position.consumer);
    rc = rc ? rc : dtctl_connect (self);
    rc = rc ? rc : dtctl_take_path (self, words[1], false, &position.topic);
    rc = rc || !sets ? rc : dtctl_start_find (self, words[3], &position);
    if (rc) {
        return rc;
    }
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = sets ? dt_client_position_set (self->client, &position, &options, &result)
                          : dt_client_position_remove (self->client, &position, &options, &result);
    if (code) {
        rc = dtctl_fail_topic (self, "position", position.topic, false, code, result);
    } else {
        s_print (self->out, &position, sets, result->index);
    }
    dt_result_free (&result);
    return rc;
}

// clang-format off
const dtctl_command_t dtctl_command_position = {
    "position", DTCTL_SECTION_TOPICS, "set|rm PATH NAME [PLACE]",
    "move or remove a topic's consumer",
    "set     create the consumer NAME or move it. It reads the message at PLACE next (see dtctl read\n"
    "        --help). Stop its reader first, because a running reader saves its own position\n"
    "rm      remove the consumer\n"
    "\n"
    "dtctl topic show lists the consumers with their positions and lag.\n"
    "\n"
    "  dtctl position set jobs.resize archive first\n"
    "  dtctl position rm jobs.resize archive\n",
    NULL, 3, 4, dtctl_position};
// clang-format on
