// dtctl_publish - the command publish: one message, or one for each line of standard input.
//
// Every line is a message, so the number of published messages tells a script where to resume.

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <unistd.h>

#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/queue/dtctl_message.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/cli/queue/dtctl_sink.h"

enum {
    S_READ_BYTES = 256 * 1024,
    S_IDLE_MS = 100,   // While no input arrives, look for a failed request this often.
    S_JSON_FACTOR = 8, // In JSON, a byte may take six characters as text, and two more as hex.
};

typedef enum { S_TEXT, S_RAW, S_JSON, S_INPUTS } s_input_t;

typedef struct {
    dtctl_t *dtctl;
    dtctl_sink_t *sink;
    dtctl_outbox_t *outbox; // It gets the messages if there is no sink.
    size_t argument;        // The place of VALUE.
    dtctl_message_t draft;  // It has the key and headers of the flags, unless the input is JSON.
    dt_buffer_t pending;    // Input that has not become a message yet.
    uint64_t lines;         // So many have been handed to the sink.
    s_input_t input;
    bool has_blank; // A blank line has followed the last JSON message.
    bool has_lines; // The messages are the lines of standard input.
} s_publish_t;

static int s_take_flags (s_publish_t *self)
{
    static const char *const inputs[] = {"text", "raw", "json"};
    const dtctl_args_t *args = &self->dtctl->args;
    const char *input = dtctl_args_value (args, "input");
    const int values = (args->arguments_count > self->argument) + dtctl_args_has (args, "file") +
                       dtctl_args_has (args, "nil");
    if (values + (input != NULL) > 1) {
        return dtctl_usage (self->dtctl, "give only one of VALUE, --file, --nil and --input");
    }
    self->has_lines = values == 0;
    while (input && self->input < S_INPUTS && strcmp (input, inputs[self->input]) != 0) {
        self->input++;
    }
    if (self->outbox && self->input >= S_JSON) {
        return dtctl_usage (self->dtctl, "--input %s: give text or raw", input);
    }
    if (self->input == S_INPUTS) {
        return dtctl_usage (self->dtctl, "--input %s: give text, raw or json", input);
    }
    // The shell's own lines would be published.
    if (self->has_lines && self->dtctl->shell) {
        return dtctl_usage (self->dtctl, "in dtctl shell, %s needs VALUE, --file or --nil",
                            self->dtctl->command->name);
    }
    return dtctl_message_take_flags (&self->draft, self->dtctl);
}

static bool s_begins (dt_bytes_t line, const char *start)
{
    return line.bytes >= strlen (start) && memcmp (line.data, start, strlen (start)) == 0;
}

// The first line may have a byte order mark.
static int s_begin_text (s_publish_t *self, dt_bytes_t *line)
{
    if (s_begins (*line, "\xff\xfe") || s_begins (*line, "\xfe\xff")) {
        return dtctl_usage (self->dtctl,
                            "%s: the input is UTF-16; convert it to UTF-8, or give --input raw",
                            self->dtctl->command->name);
    }
    if (s_begins (*line, "\xef\xbb\xbf")) {
        *line = dt_bytes ((const char *) line->data + 3, line->bytes - 3);
    }
    if (self->input == S_JSON &&
        (self->draft.message.key.data || self->draft.message.header_count)) {
        return dtctl_usage (
            self->dtctl,
            "JSON input has its own keys and headers: leave out --message-key and --header");
    }
    return 0;
}

static int s_refuse_length (const s_publish_t *self)
{
    dtctl_complain (
        "%s: line %" PRIu64 " is too long; the node allows at most %" PRIu64 " bytes for a value",
        self->dtctl->command->name, self->lines + 1, self->dtctl->limits.value_bytes_max);
    return DTCTL_EXIT_LIMIT;
}

static int s_add (s_publish_t *self)
{
    if (!self->outbox) {
        return dtctl_sink_add (self->sink, &self->draft.message);
    }
    const dt_limits_t *limits = &self->dtctl->limits;
    if (self->outbox->count >= limits->batch_items_max ||
        self->outbox->bytes > limits->frame_bytes_max) {
        dtctl_complain (
            "timer set: the input is too long for one timer; use dtctl publish --delay");
        return DTCTL_EXIT_LIMIT;
    }
    dtctl_outbox_add (self->outbox, &self->draft.message);
    return 0;
}

static bool s_is_blank (dt_bytes_t line)
{
    const char *text = line.data;
    while (line.bytes > 0 && (text[line.bytes - 1] == ' ' || text[line.bytes - 1] == '\t')) {
        line.bytes--;
    }
    return line.bytes == 0;
}

static int s_add_line (s_publish_t *self, dt_bytes_t line)
{
    const int rc = self->lines == 0 && self->input != S_RAW ? s_begin_text (self, &line) : 0;
    if (rc) {
        return rc;
    }
    if (self->input != S_JSON) {
        self->draft.message.value = line;
    } else if (s_is_blank (line)) {
        self->has_blank = true;
        return 0;
    } else if (self->has_blank) {
        dtctl_complain ("publish: line %" PRIu64 " is blank, but each line must be a message; "
                        "remove blank lines, for example with awk NF",
                        self->lines + 1);
        return DTCTL_EXIT_USAGE;
    } else if (!dtctl_message_parse (&self->draft, line)) {
        dtctl_complain ("publish: line %" PRIu64 ": %s", self->lines + 1, self->draft.problem);
        return DTCTL_EXIT_USAGE;
    }
    if (self->draft.message.value.bytes > self->dtctl->limits.value_bytes_max) {
        return s_refuse_length (self);
    }
    self->lines++;
    return s_add (self);
}

// Publish the lines that the last `fresh` bytes have completed, and keep the rest.
static int s_add_lines (s_publish_t *self, size_t fresh)
{
    const uint8_t *line = self->pending.data;
    const uint8_t *end = line + self->pending.bytes;
    for (const uint8_t *stop = end - fresh; (stop = memchr (stop, '\n', (size_t) (end - stop)));
         line = ++stop) {
        const bool has_return = self->input != S_RAW && stop > line && stop[-1] == '\r';
        const int rc =
            dtctl_interrupted ()
                ? DTCTL_EXIT_SIGNAL
                : s_add_line (self, dt_bytes (line, (size_t) (stop - line) - has_return));
        if (rc) {
            return rc;
        }
    }
    self->pending.bytes = (size_t) (end - line);
    memmove (self->pending.data, line, self->pending.bytes);
    const uint64_t line_bytes_max =
        S_JSON_FACTOR * (self->dtctl->limits.value_bytes_max + S_READ_BYTES);
    return self->pending.bytes > line_bytes_max ? s_refuse_length (self) : 0;
}

// Wait for input. A signal comes first: Ctrl-C also ends the producer, perhaps within a line.
static int s_wait (s_publish_t *self)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    for (int wait_ms = 0;; wait_ms = S_IDLE_MS) {
        const bool is_ready = poll (&input, 1, wait_ms) > 0;
        const int rc = dtctl_interrupted ()      ? DTCTL_EXIT_SIGNAL
                       : is_ready || !self->sink ? 0
                                                 : dtctl_sink_idle (self->sink);
        if (rc || is_ready) {
            return rc;
        }
    }
}

static int s_stream (s_publish_t *self)
{
    if (isatty (STDIN_FILENO)) {
        dtctl_complain ("type one message on each line, and end with Ctrl-D");
    }
    dtctl_catch_signals ();
    dt_buffer_t *pending = &self->pending;
    int rc = s_wait (self);
    while (rc == 0) {
        const ssize_t got =
            read (STDIN_FILENO, dt_buffer_reserve (pending, S_READ_BYTES), S_READ_BYTES);
        if (got == 0 && pending->bytes == 0) {
            return 0;
        }
        if (got == 0) {
            return s_add_line (self, dt_bytes (pending->data, pending->bytes));
        }
        if (got > 0) {
            pending->bytes += (size_t) got;
            rc = s_add_lines (self, (size_t) got);
        } else if (errno != EINTR && errno != EAGAIN) {
            dtctl_complain ("cannot read standard input: %s", strerror (errno));
            rc = DTCTL_EXIT_ERROR;
        }
        rc = rc ? rc : s_wait (self);
    }
    return rc;
}

static int s_add_one (s_publish_t *self)
{
    dt_message_t *message = &self->draft.message;
    const int rc = message->is_nil ? 0
                                   : dtctl_take_value (self->dtctl, self->argument, &self->pending,
                                                       &message->value);
    return rc ? rc : s_add (self);
}

static int s_add_all (s_publish_t *self)
{
    const int rc = self->has_lines ? s_stream (self) : s_add_one (self);
    dt_buffer_deinit (&self->pending);
    dt_buffer_deinit (&self->draft.bytes);
    return rc;
}

int dtctl_publish_collect (dtctl_t *dtctl, size_t argument, dtctl_outbox_t *outbox)
{
    s_publish_t self = {.dtctl = dtctl, .outbox = outbox, .argument = argument};
    const int rc = s_take_flags (&self);
    return rc ? rc : s_add_all (&self);
}

static int dtctl_publish (dtctl_t *dtctl)
{
    s_publish_t self = {.dtctl = dtctl, .argument = 1};
    dtctl->session_ttl_ms = dtctl->owner_session ? 0 : DTCTL_QUEUE_SESSION_MS;
    int rc = s_take_flags (&self);
    rc = rc ? rc : dtctl_sink_open (&self.sink, dtctl, self.has_lines);
    return rc ? rc : dtctl_sink_close (&self.sink, s_add_all (&self));
}

// clang-format off
static const dtctl_flag_t s_publish_flags[] = {
    DTCTL_FLAG_FILE,
    {"nil", 0, NULL, "publish one message that has no value", false},
    {"message-key", 'k', "TEXT", "the key of each message", false},
    {"header", 'H', "NAME=VALUE", "a header of each message; repeat the flag for more", true},
    {"input", 0, "FORMAT", "format of the lines: text, raw or json", false},
    {"delay", 0, "DURATION", "publish the messages after this time", false},
    {"at", 0, "TIME", "publish the messages at this time, such as 2031-05-01T09:00:00Z", false},
    {"producer", 0, "NAME", "skip what was published under this name, and continue there", false},
    {0},
};

const dtctl_command_t dtctl_command_publish = {
    "publish", DTCTL_SECTION_TOPICS, "PATH [VALUE]",
    "append messages to a topic",
    "Publishes each line of standard input as one message, in order and as soon as it arrives. An\n"
    "empty line is an empty message. With VALUE, --file or --nil, it publishes one message instead.\n"
    "The VALUE - stands for all of standard input, byte for byte.\n"
    "\n"
    "text    lines end with LF or CRLF, and a byte order mark before the first line is dropped\n"
    "raw     lines end with LF, and every other byte is kept\n"
    "json    each line is like {\"value\": \"v\", \"key\": \"k\", \"headers\": [{\"name\": \"n\", \"value\": \"v\"}]}.\n"
    "        Only \"value\" is required. Write nil as null, and binary data as {\"base64\": \"AA==\"}\n"
    "Choose the format with --input. The default is text. JSON can have blank lines only at its end.\n"
    "\n"
    "A change of leader neither repeats nor reorders messages. At the first failure, publish stops and\n"
    "reports how many lines were published.\n"
    "\n"
    "With --producer, run the same command again after a failure: it skips the messages that the topic\n"
    "already has. If the input does not begin with those, nothing is published and the exit code is 4.\n"
    "\n"
    "With --delay or --at, lines that arrive together share a timer (see dtctl timer --help), and dtctl\n"
    "prints each timer's name. Timers that are due at the same time can fire in any order.\n"
    "\n"
    "In a partitioned topic, a message's key selects its partition. If only some partitions fail, dtctl\n"
    "lists the lines that are missing.\n"
    "\n"
    "  seq 1000 | dtctl publish jobs.resize\n"
    "  dtctl publish jobs.resize --file photo.jpg -k user-17 -H type=image/jpeg\n"
    "  dtctl publish jobs.mail --delay 10m 'send the survey'\n"
    "  dtctl publish jobs.mail --producer import-may < addresses.txt\n"
    "  dtctl read -o json jobs.resize | dtctl publish jobs.copy --input json\n",
    s_publish_flags, 1, 2, dtctl_publish};
// clang-format on
