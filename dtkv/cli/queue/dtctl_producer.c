// dtctl_producer - the command producer: list and rm.

#include <inttypes.h>

#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/queue/dtctl_message.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/cli/text/dtctl_text.h"

typedef struct {
    dtctl_t *dtctl;
    dt_bytes_t path; // The topic or partition that is being listed.
    dt_bytes_t name; // The producer to remove.
    bool has_removed;
} s_producer_t;

static bool s_print (void *user, const dt_producer_info_t *producer)
{
    const s_producer_t *self = user;
    dtctl_output_t *out = self->dtctl->out;
    dt_buffer_t time = {0};
    dtctl_text_time (&time, producer->time_ms);
    dtctl_partitions_label (self->dtctl, self->path, "\t");
    dtctl_output_simple_bytes (out, producer->name.data, producer->name.bytes);
    dtctl_output_simple (out, "\t%" PRIu64 " messages\t%.*s\t", producer->sequence,
                         (int) time.bytes, (char *) time.data);
    dtctl_output_simple_bytes (out, producer->checkpoint.data, producer->checkpoint.bytes);
    dtctl_output_simple (out, "\n");
    dt_buffer_deinit (&time);
    dtctl_output_begin (out);
    dtctl_output_bytes (out, "topic", self->path.data, self->path.bytes);
    dtctl_output_bytes (out, "producer", producer->name.data, producer->name.bytes);
    dtctl_output_number (out, "epoch", producer->epoch);
    dtctl_output_number (out, "sequence", producer->sequence);
    dtctl_output_time (out, "modify_time", producer->time_ms);
    dtctl_message_field (out, "checkpoint", producer->checkpoint, !producer->checkpoint.data);
    dtctl_output_end (out);
    return !dtctl_output_is_unread (out);
}

static int s_list (dtctl_t *dtctl, dt_bytes_t path, uint32_t number, void *user)
{
    (void) number;
    s_producer_t *self = user;
    self->path = path;
    const dt_call_options_t options = dtctl_call_options (dtctl, 0);
    dt_result_t *result;
    const int code =
        dt_client_producer_list (dtctl->client, path, s_print, self, &options, &result);
    return code ? dtctl_fail_free ("producer list", path, code, &result) : 0;
}

static int s_remove (dtctl_t *dtctl, dt_bytes_t path, uint32_t number, void *user)
{
    (void) number;
    s_producer_t *self = user;
    const dt_call_options_t options = dtctl_write_options (dtctl, 0);
    dt_result_t *result;
    const int code = dt_client_producer_remove (dtctl->client, path, self->name, &options, &result);
    if (code == DT_SUCCESS) {
        self->has_removed = true;
        dtctl_partitions_label (dtctl, path, ": ");
        return dtctl_report (
            dtctl, &(dtctl_report_t){path, "producer", self->name, "removed", NULL, 0}, &result);
    }
    if (code != DT_NOT_FOUND) {
        return dtctl_fail_free ("producer rm", path, code, &result);
    }
    dt_result_free (&result);
    return 0;
}

static int dtctl_producer (dtctl_t *dtctl)
{
    const char *const *words = dtctl->args.arguments;
    const bool removes = dtctl->args.arguments_count == 3;
    if (removes ? strcmp (words[0], "rm") != 0
                : strcmp (words[0], "list") != 0 && strcmp (words[0], "ls") != 0) {
        return dtctl_usage (dtctl, "give producer list PATH, or producer rm PATH NAME");
    }
    s_producer_t self = {.dtctl = dtctl, .name = dt_text (removes ? words[2] : NULL)};
    dtctl_partitions_t topics = {0};
    int rc = removes ? dtctl_check_name (dtctl, "producer", self.name) : 0;
    rc = rc ? rc : dtctl_connect (dtctl);
    rc = rc ? rc : dtctl_take_path (dtctl, words[1], false, &self.path);
    rc = rc ? rc : dtctl_partitions_open (&topics, dtctl, self.path);
    rc = rc ? rc : dtctl_partitions_each (&topics, dtctl, removes ? s_remove : s_list, &self);
    dtctl_partitions_close (&topics);
    if (rc == 0 && removes && !self.has_removed) {
        dtctl_complain ("producer rm: there is no producer %s of a topic %s", words[2], words[1]);
        return DTCTL_EXIT_NOT_FOUND;
    }
    return rc;
}

// clang-format off
const dtctl_command_t dtctl_command_producer = {
    "producer", DTCTL_SECTION_TOPICS, "list|rm PATH [NAME]",
    "list or remove a topic's named producers",
    "list    print each producer's name, number of messages, time of last use and checkpoint\n"
    "rm      forget the producer NAME. Its messages stay, so the same input would be published again\n"
    "\n"
    "Both act on all partitions of a partitioned topic. There, each counts the messages of all.\n"
    "\n"
    "  dtctl producer list jobs.mail\n"
    "  dtctl producer rm jobs.mail import-may\n",
    NULL, 2, 3, dtctl_producer};
// clang-format on
