// dtctl_read - the command read: print a topic's messages, and save a consumer's position after them.

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_pause_posix.h"
#include "base/dt_streams_posix.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/queue/dtctl_message.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/service/service_retry.h"

enum {
    S_WAIT_MS = 500,     // An idle reader notices a signal or a closed pipe after this long.
    S_RETRY_MS = 200,    // The pause after a failed request.
    S_REMIND_MS = 60000, // An outage is reported this often.
    S_DRAIN_MS = 32,     // The longest pause between two looks at a pipe.
    S_PAGE_ITEMS = 10000,
    S_UNWRITTEN = -1, // In place of an exit code: the output has failed, which dtctl_run judges.
};

typedef struct {
    dtctl_t *dtctl;
    dt_reader_options_t what;
    dt_reader_t *reader;
    dt_position_t position; // As last saved. Its topic_id is 0 until the reader has started.
    uint64_t left;          // So many more messages are wanted.
    uint64_t reported_ms;   // When the present outage was last reported, or 0 if there is none.
    dtctl_message_form_t form;
} s_read_t;

static int s_take_flags (s_read_t *self)
{
    dtctl_t *dtctl = self->dtctl;
    const char *from = dtctl_args_value (&dtctl->args, "from");
    const dt_bytes_t consumer = dt_text (dtctl_args_value (&dtctl->args, "consumer"));
    self->position.consumer = self->what.consumer = consumer;
    self->what.follow = dtctl_args_has (&dtctl->args, "follow");
    self->form = dtctl_args_has (&dtctl->args, "long")  ? DTCTL_MESSAGE_LONG
                 : dtctl->hex || isatty (STDOUT_FILENO) ? DTCTL_MESSAGE_ESCAPED
                                                        : DTCTL_MESSAGE_RAW;
    if ((self->what.follow || consumer.data) &&
        dtctl_output_format (dtctl->out) == DTCTL_FORMAT_TABLE) {
        return dtctl_usage (dtctl, "a table is printed only at the end: with --follow or "
                                   "--consumer, use --long or -o json");
    }
    int rc = dtctl_take_number (dtctl, "count", UINT64_MAX, &self->left);
    if (rc == 0 && self->left == 0) {
        rc = dtctl_usage (dtctl, "--count must be at least 1");
    }
    self->what.read.items_max = self->left < S_PAGE_ITEMS ? (uint32_t) self->left : 0;
    rc = rc || !from ? rc : dtctl_start_parse (dtctl, from, &self->what.read);
    return rc || !consumer.data ? rc : dtctl_check_consumer (dtctl, "--consumer", consumer);
}

// Judge a failed request. 0: try again, because a follower outlasts an outage once it has started,
// or has met the switch of a move.
static int s_fail (s_read_t *self, const char *action, int code, const dt_result_t *result)
{
    const int rc = dtctl_exit_of (code, result ? result->outcome : DT_OUTCOME_NOT_DONE);
    const bool is_outage = rc == DTCTL_EXIT_UNAVAILABLE || rc == DTCTL_EXIT_UNKNOWN ||
                           client_result_is_hidden_outage (result);
    const bool has_begun =
        self->position.topic_id || client_result_is_switching (result) || self->reported_ms;
    if (!self->what.follow || !has_begun || !is_outage) {
        return dtctl_fail_topic (self->dtctl, action, self->position.topic, false, code, result);
    }
    if (self->reported_ms == 0 || dtctl_now_ms () - self->reported_ms >= S_REMIND_MS) {
        const dt_bytes_t why = client_result_cause (code, result);
        dtctl_complain ("%s %s: %.*s; still trying", action, self->dtctl->args.arguments[0],
                        (int) why.bytes, (const char *) why.data);
        self->reported_ms = dtctl_now_ms ();
    }
    dt_pause_ms (S_RETRY_MS);
    return dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : 0;
}

// Say so if the consumer's position overrides --from.
static int s_note_override (s_read_t *self)
{
    const dt_bytes_t name = self->what.consumer;
    if (!name.data || !dtctl_args_has (&self->dtctl->args, "from")) {
        return 0;
    }
    dt_topic_t topic = {0};
    dt_result_t *result = NULL;
    int code, rc;
    do {
        const dt_call_options_t options = dtctl_call_options (self->dtctl, 0);
        dt_result_free (&result);
        code = dt_client_topic_get (self->dtctl->client, self->position.topic, &options, &result);
        rc = code ? s_fail (self, "read", code, result) : 0;
    } while (code && rc == 0);
    rc = rc || dt_result_topic (result, &topic) ? rc : dtctl_fail_answer ("read");
    for (dt_consumer_t consumer; rc == 0 && dt_consumer_next (&topic.consumers, &consumer);) {
        if (!consumer.is_queue && consumer.name.bytes == name.bytes &&
            memcmp (consumer.name.data, name.data, name.bytes) == 0) {
            dtctl_complain (
                "note: the consumer continues at offset %" PRIu64
                ", because --from applies only to a new one; dtctl position set moves it",
                consumer.position);
        }
    }
    dt_result_free (&result);
    return rc;
}

static int s_save (s_read_t *self, const dt_position_t *position)
{
    // The position must not outlive the output in a crash. Pipes and terminals cannot be synced.
    if (fdatasync (STDOUT_FILENO) != 0 && errno != EINVAL && errno != EROFS) {
        dtctl_complain ("cannot flush the output to disk: %s", strerror (errno));
        return DTCTL_EXIT_ERROR;
    }
    int code, rc;
    do {
        const dt_call_options_t options = dtctl_write_options (self->dtctl, 0);
        dt_result_t *result;
        code = dt_client_position_set (self->dtctl->client, position, &options, &result);
        rc = code ? s_fail (self, "save the position in", code, result) : 0;
        dt_result_free (&result);
    } while (code && rc == 0);
    return rc;
}

// Wait until the reader of a pipe or socket has taken all output. False: it has gone without that, or has not
// done so soon after a signal.
static bool s_await_delivery (void)
{
    struct stat status;
    if (fstat (STDOUT_FILENO, &status) != 0 ||
        !(S_ISFIFO (status.st_mode) || S_ISSOCK (status.st_mode))) {
        return true;
    }
    const bool is_pipe = S_ISFIFO (status.st_mode);
    struct pollfd reader = {.fd = STDOUT_FILENO};
    for (int pause_ms = 1, late_ms = 0; late_ms < S_WAIT_MS;) {
        int bytes = 0;
        if (ioctl (STDOUT_FILENO, is_pipe ? FIONREAD : TIOCOUTQ, &bytes) != 0) {
            return false;
        }
        if (bytes == 0) { // A socket drops what its reader has left, and has an error then.
            return is_pipe || poll (&reader, 1, 0) != 1 || !(reader.revents & POLLERR);
        }
        if (reader.revents & (POLLERR | POLLHUP)) {
            return false;
        }
        (void) poll (&reader, 1, pause_ms);
        late_ms += dtctl_interrupted () ? pause_ms : 0;
        pause_ms *= pause_ms < S_DRAIN_MS ? 2 : 1;
    }
    return false;
}

// Write out what has been printed, and only then move the consumer to the reader's position.
static int s_commit (s_read_t *self, const dt_reader_progress_t *progress)
{
    dtctl_output_flush (self->dtctl->out);
    if (dtctl_output_has_failed (self->dtctl->out)) {
        return S_UNWRITTEN;
    }
    dt_position_t position = self->position;
    const bool has_moved = position.topic_id == 0 || position.offset != progress->position;
    if (position.consumer.data && has_moved && position.topic_id && !s_await_delivery ()) {
        return dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : S_UNWRITTEN;
    }
    position.topic_id = progress->topic_id;
    position.offset = progress->position;
    const int rc = position.consumer.data && has_moved ? s_save (self, &position) : 0;
    self->position = position;
    return rc == 0 && dtctl_output_is_unread (self->dtctl->out) ? S_UNWRITTEN : rc;
}

static int s_deliver (s_read_t *self, const dt_message_t *message,
                      const dt_reader_progress_t *progress)
{
    // Saving the start shows, before anything is printed, whether positions can be saved at all.
    const dt_reader_progress_t start = {.topic_id = progress->topic_id,
                                        .position = message->offset};
    const int rc = self->position.topic_id ? 0 : s_commit (self, &start);
    if (rc) {
        return rc;
    }
    dtctl_message_print (self->dtctl, message, self->form);
    self->left--;
    return progress->buffered == 0 || self->left == 0 ? s_commit (self, progress) : 0;
}

static int s_run (s_read_t *self)
{
    dt_reader_progress_t progress = {0};
    int rc = 0;
    while (rc == 0 && self->left > 0) {
        if (dtctl_interrupted ()) {
            rc = progress.topic_id ? s_commit (self, &progress) : 0;
            return rc > 0 ? rc : DTCTL_EXIT_SIGNAL;
        }
        dt_message_t message;
        const int code = dt_reader_next (self->reader, &message);
        dt_reader_progress (self->reader, &progress);
        if (code != DT_SUCCESS && code != DT_NO_MESSAGE) {
            rc = s_fail (self, "read", code, progress.result);
            continue;
        }
        if (self->reported_ms) {
            dtctl_complain ("read: the topic is available again");
            self->reported_ms = 0;
        }
        rc =
            code == DT_SUCCESS ? s_deliver (self, &message, &progress) : s_commit (self, &progress);
        if (code == DT_NO_MESSAGE && !self->what.follow) {
            break;
        }
    }
    return rc == S_UNWRITTEN ? 0 : rc;
}

static int dtctl_read (dtctl_t *dtctl)
{
    if (dt_streams_output_was_closed ()) {
        dtctl_complain ("read: standard output is closed");
        return DTCTL_EXIT_ERROR;
    }
    s_read_t self = {.dtctl = dtctl, .what.read.wait_ms = S_WAIT_MS, .left = UINT64_MAX};
    int rc = s_take_flags (&self);
    dtctl->session_ttl_ms =
        self.what.consumer.data && !dtctl->owner_session ? DTCTL_QUEUE_SESSION_MS : 0;
    rc = rc ? rc : dtctl_connect (dtctl);
    rc = rc ? rc : dtctl_take_path (dtctl, dtctl->args.arguments[0], false, &self.position.topic);
    rc = rc ? rc : s_note_override (&self);
    if (rc) {
        return rc;
    }
    dt_call_options_t options = dtctl_call_options (dtctl, 0);
    options.timeout_ms = dtctl->timeout_ms;
    dtctl_catch_signals ();
    self.reader = dt_reader_open (dtctl->client, self.position.topic, &self.what, &options);
    rc = s_run (&self);
    dt_reader_close (&self.reader);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_read_flags[] = {
    {"from", 0, "PLACE", "where to start (default: first)", false},
    {"follow", 'f', NULL, "wait for new messages", false},
    {"consumer", 0, "NAME", "start at this consumer's position, and save the new position", false},
    {"count", 'n', "NUMBER", "stop after this many messages", false},
    {"long", 'l', NULL, "show offset, time, key, headers and value, separated by tabs", false},
    {0},
};

const dtctl_command_t dtctl_command_read = {
    "read", DTCTL_SECTION_TOPICS, "PATH",
    "print the messages of a topic",
    "Prints each value and a newline. Control characters are escaped on a terminal and with --long.\n"
    "Use -o json if values may be nil or contain newlines. Without --follow, read stops at the end\n"
    "that the topic had when it began. With --follow, it keeps trying while the cluster is down.\n"
    "\n"
    "A PLACE is first, last (the newest message), end (after the newest message), an offset, an age\n"
    "such as 90s or 2h, or a time such as 2026-01-31 or 2026-01-31T12:00:00+01:00 (default zone: UTC).\n"
    "\n"
    "With --consumer, the position is saved after the messages have reached a file, or the reader of\n"
    "a pipe has taken them, so a crash can repeat messages. --from applies only if the consumer is\n"
    "new. To have each message processed, or to share them among several readers, use dtctl work.\n"
    "\n"
    "In a partitioned topic, read one partition, such as events.3.\n"
    "If messages were deleted before they were read, read reports their number and exits with 12.\n"
    "\n"
    "  dtctl read jobs.resize --from first --follow\n"
    "  dtctl read jobs.resize --from 2h -l\n"
    "  dtctl read jobs.resize --consumer archive --count 100 >> archive.txt\n",
    s_read_flags, 1, 1, dtctl_read};
// clang-format on
