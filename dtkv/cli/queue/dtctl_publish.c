// dtctl_publish - the command publish: one message, or one for each line of standard input.
//
// Every line is a message, so the number of published messages tells a script where to resume.

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <unistd.h>

#include "dtkv/cli/queue/dtctl_message.h"
#include "dtkv/cli/queue/dtctl_queue.h"

enum {
    S_READ_BYTES = 256 * 1024,
    S_IDLE_MS = 100,   // While no input arrives, look for a failed request this often.
    S_JSON_FACTOR = 8, // In JSON, a byte may take six characters as text, and two more as hex.
};

typedef enum { S_TEXT, S_RAW, S_JSON, S_INPUTS } s_input_t;

typedef struct {
    dtctl_t *dtctl;
    dt_bytes_t path;
    dt_publisher_t *publisher;
    dtctl_message_t draft; // It has the key and headers of the flags, unless the input is JSON.
    dt_buffer_t pending;   // Input that has not become a message yet.
    uint64_t lines;        // So many have been handed to the publisher.
    s_input_t input;
    bool has_lines; // The messages are the lines of standard input.
} s_publish_t;

static int s_take_headers (s_publish_t *self)
{
    dt_message_t *message = &self->draft.message;
    message->headers = self->draft.headers;
    for (const char *text = NULL; (text = dtctl_args_next (&self->dtctl->args, "header", text));) {
        const size_t bytes = strlen (text);
        const size_t name = strcspn (text, "=");
        if (name == 0 || name == bytes || message->header_count == DT_HEADERS_MAX) {
            return dtctl_usage (self->dtctl, "--header: give NAME=VALUE, at most %d times",
                                DT_HEADERS_MAX);
        }
        self->draft.headers[message->header_count++] = (dt_header_t){
            .name = dt_bytes (text, name), .value = dt_bytes (text + name + 1, bytes - name - 1)};
    }
    return 0;
}

static int s_take_flags (s_publish_t *self)
{
    static const char *const inputs[] = {"text", "raw", "json"};
    const dtctl_args_t *args = &self->dtctl->args;
    const char *input = dtctl_args_value (args, "input");
    self->draft.message.key = dt_text (dtctl_args_value (args, "message-key"));
    self->draft.message.is_nil = dtctl_args_has (args, "nil");
    const int values =
        (args->arguments_count > 1) + dtctl_args_has (args, "file") + self->draft.message.is_nil;
    if (values + (input != NULL) > 1) {
        return dtctl_usage (self->dtctl, "give only one of VALUE, --file, --nil and --input");
    }
    self->has_lines = values == 0;
    while (input && self->input < S_INPUTS && strcmp (input, inputs[self->input]) != 0) {
        self->input++;
    }
    if (self->input == S_INPUTS) {
        return dtctl_usage (self->dtctl, "--input %s: give text, raw or json", input);
    }
    // The shell's own lines would be published.
    if (self->has_lines && self->dtctl->shell) {
        return dtctl_usage (self->dtctl, "in dtctl shell, publish needs VALUE, --file or --nil");
    }
    return s_take_headers (self);
}

static bool s_begins (dt_bytes_t line, const char *start)
{
    return line.bytes >= strlen (start) && memcmp (line.data, start, strlen (start)) == 0;
}

// The first line may have a byte order mark.
static int s_begin_text (s_publish_t *self, dt_bytes_t *line)
{
    if (s_begins (*line, "\xff\xfe") || s_begins (*line, "\xfe\xff")) {
        return dtctl_usage (
            self->dtctl, "publish: the input is UTF-16; convert it to UTF-8, or give --input raw");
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
    dtctl_complain ("publish: line %" PRIu64 " is too long; the node allows at most %" PRIu64
                    " bytes for a value",
                    self->lines + 1, self->dtctl->limits.value_bytes_max);
    return DTCTL_EXIT_LIMIT;
}

// s_finish reports a failure of the publisher.
static int s_add (s_publish_t *self)
{
    return dt_publisher_add (self->publisher, &self->draft.message) ? DTCTL_EXIT_ERROR : 0;
}

static int s_add_line (s_publish_t *self, dt_bytes_t line)
{
    const int rc = self->lines == 0 && self->input != S_RAW ? s_begin_text (self, &line) : 0;
    if (rc) {
        return rc;
    }
    if (self->input != S_JSON) {
        self->draft.message.value = line;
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
    for (bool is_ready = false; !is_ready;) {
        is_ready = poll (&input, 1, S_IDLE_MS) > 0;
        dt_publisher_progress_t progress;
        dt_publisher_progress (self->publisher, &progress);
        if (progress.failure || dtctl_interrupted ()) {
            return progress.failure ? DTCTL_EXIT_ERROR : DTCTL_EXIT_SIGNAL;
        }
    }
    return 0;
}

// Empty input sends nothing that would reveal a wrong path. A producer need not be allowed to look.
static int s_check_topic (s_publish_t *self)
{
    dt_call_options_t options = dtctl_call_options (self->dtctl, 0);
    options.timeout_ms = self->dtctl->timeout_ms;
    dt_result_t *result;
    const int code = dt_client_topic_get (self->dtctl->client, self->path, &options, &result);
    const int rc = code && code != DT_DENIED ? dtctl_fail ("publish", self->path, code, result) : 0;
    dt_result_free (&result);
    return rc;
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
            return self->lines ? 0 : s_check_topic (self);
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
    const int rc =
        message->is_nil ? 0 : dtctl_take_value (self->dtctl, 1, &self->pending, &message->value);
    return rc ? rc : s_add (self);
}

static void s_print (const s_publish_t *self, const dt_publisher_progress_t *progress)
{
    dtctl_output_t *out = self->dtctl->out;
    dtctl_output_simple (out, "published %" PRIu64, progress->published);
    if (progress->published == 1) {
        dtctl_output_simple (out, ", offset %" PRIu64, progress->first);
    } else if (progress->published > 1) {
        dtctl_output_simple (out, ", offsets %" PRIu64 " to %" PRIu64, progress->first,
                             progress->last);
    }
    dtctl_output_simple (out, "\n");
    dtctl_output_begin (out);
    dtctl_output_bytes (out, "topic", self->path.data, self->path.bytes);
    dtctl_output_number (out, "published", progress->published);
    dtctl_output_number (out, "uncertain", progress->uncertain);
    if (progress->published) {
        dtctl_output_number (out, "first", progress->first);
        dtctl_output_number (out, "last", progress->last);
    } else {
        dtctl_output_null (out, "first");
        dtctl_output_null (out, "last");
    }
    dtctl_output_end (out);
}

// Wait for the messages that were added before `rc` ended the input, and say how far they got.
static int s_finish (s_publish_t *self, int rc)
{
    const int code = dt_publisher_flush (self->publisher);
    dt_publisher_progress_t progress;
    dt_publisher_progress (self->publisher, &progress);
    rc = code ? dtctl_fail ("publish", self->path, code, progress.failure) : rc;
    const uint64_t next = progress.published + 1;
    if (self->has_lines && progress.uncertain) {
        dtctl_complain (
            "publish: lines %" PRIu64 " to %" PRIu64
            " may or may not have been published; all earlier lines were, and no later line was",
            next, progress.published + progress.uncertain);
    } else if (self->has_lines && rc && progress.published) {
        dtctl_complain (
            "publish: stopped before line %" PRIu64 "; all earlier lines were published", next);
    }
    if (rc == 0 || self->has_lines) {
        s_print (self, &progress);
    }
    return rc;
}

int dtctl_publish (dtctl_t *dtctl)
{
    s_publish_t self = {.dtctl = dtctl};
    dtctl->session_ttl_ms = dtctl->owner_session ? 0 : DTCTL_QUEUE_SESSION_MS;
    int rc = s_take_flags (&self);
    rc = rc ? rc : dtctl_connect (dtctl);
    rc = rc ? rc : dtctl_take_path (dtctl, dtctl->args.arguments[0], false, &self.path);
    if (rc) {
        return rc;
    }
    dt_call_options_t options = dtctl_write_options (dtctl, 0);
    options.timeout_ms = dtctl->timeout_ms;
    self.publisher = dt_publisher_open (dtctl->client, self.path, &options);
    rc = s_finish (&self, self.has_lines ? s_stream (&self) : s_add_one (&self));
    (void) dt_publisher_close (&self.publisher);
    dt_buffer_deinit (&self.pending);
    dt_buffer_deinit (&self.draft.bytes);
    return rc;
}
