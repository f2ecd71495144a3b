// A plain publish to one topic uses the library's publisher. Timers, named producers and partitions
// collect messages in an outbox, and send one batch at a time.

#include "dtkv/cli/queue/dtctl_sink.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/cli/queue/dtctl_resume.h"

enum {
    S_SPLIT = -1, // Instead of an exit code: the messages do not fit into a log segment together.
    S_SAFE_BYTES = 48 * 1024, // A batch of this size fits into the smallest segment.
};

struct dtctl_sink {
    dtctl_t *dtctl;
    dt_call_options_t options;
    dtctl_partitions_t topics;
    dtctl_due_t due;
    dt_publisher_t *publisher; // NULL if the outbox is used.
    dtctl_resume_t *resume;    // NULL without --producer.
    dtctl_outbox_t outbox;
    dt_publisher_progress_t progress;
    uint64_t added;
    uint64_t sent;    // The messages that have left the outbox, whatever became of them.
    uint64_t skipped; // The messages that the topic already had from the producer.
    // The line numbers of the failed batch, with commas between them.
    dt_buffer_t refused_lines;
    dt_buffer_t uncertain_lines;
    bool has_lines;
};

static void s_destroy (dtctl_sink_t **self_p)
{
    dtctl_sink_t *self = *self_p;
    (void) dt_publisher_close (&self->publisher);
    dtctl_resume_destroy (&self->resume);
    dtctl_outbox_clear (&self->outbox);
    dtctl_partitions_close (&self->topics);
    dt_buffer_deinit (&self->refused_lines);
    dt_buffer_deinit (&self->uncertain_lines);
    free (self);
    *self_p = NULL;
}

static int s_open (dtctl_sink_t *self)
{
    dtctl_t *dtctl = self->dtctl;
    const dt_bytes_t producer = dt_text (dtctl_args_value (&dtctl->args, "producer"));
    int rc = dtctl_take_due (dtctl, &self->due);
    if (rc == 0 && producer.data) {
        rc = self->due.is_given
                 ? dtctl_usage (dtctl, "--producer cannot be used with --delay or --at")
                 : dtctl_check_name (dtctl, "--producer", producer);
    }
    if (rc == 0 && producer.data && *(const char *) producer.data == '@') {
        rc = dtctl_usage (dtctl, "--producer: the name cannot begin with @");
    }
    rc = rc ? rc : dtctl_connect (dtctl);
    rc = rc ? rc : dtctl_take_path (dtctl, dtctl->args.arguments[0], false, &self->topics.path);
    if (rc) {
        return rc;
    }
    self->options = dtctl_write_options (dtctl, 0);
    self->options.timeout_ms = dtctl->timeout_ms;
    if (!producer.data && !self->due.is_given) {
        self->publisher = dt_publisher_open (dtctl->client, self->topics.path, &self->options);
        return 0;
    }
    rc = dtctl_partitions_open (&self->topics, dtctl, self->topics.path);
    return rc || !producer.data ? rc
                                : dtctl_resume_open (&self->resume, dtctl, &self->topics, producer);
}

int dtctl_sink_open (dtctl_sink_t **self_p, dtctl_t *dtctl, bool has_lines)
{
    dtctl_sink_t *self = dt_zalloc (1, sizeof *self);
    self->dtctl = dtctl;
    self->has_lines = has_lines;
    const int rc = s_open (self);
    if (rc) {
        s_destroy (&self);
        return rc;
    }
    *self_p = self;
    return 0;
}

static int s_report_timer (dtctl_sink_t *self, dt_bytes_t path, size_t count,
                           const dt_result_t *result)
{
    dtctl_output_t *out = self->dtctl->out;
    dt_bytes_t name;
    if (!dt_result_timer_name (result, &name)) {
        return dtctl_fail_written ("publish");
    }
    dtctl_output_simple (out, "scheduled %zu, timer ", count);
    dtctl_output_simple_bytes (out, path.data, path.bytes);
    dtctl_output_simple (out, " ");
    dtctl_output_simple_bytes (out, name.data, name.bytes);
    dtctl_output_simple (out, "\n");
    dtctl_output_begin (out);
    dtctl_output_bytes (out, "topic", path.data, path.bytes);
    dtctl_output_bytes (out, "timer", name.data, name.bytes);
    dtctl_output_number (out, "messages", count);
    dtctl_output_end (out);
    dtctl_output_flush (out);
    return 0;
}

static int s_send_part (dtctl_sink_t *self, dt_bytes_t path, const dt_message_t *messages,
                        size_t count, dt_outcome_t *outcome)
{
    dt_client_t *client = self->dtctl->client;
    const dt_call_options_t *options = &self->options;
    const dt_due_t due = self->due.when;
    dt_result_t *result;
    const int code =
        self->due.is_given
            ? dt_client_publish_later (client, path, messages, count, due, options, &result)
            : dt_client_publish_many (client, path, messages, count, options, NULL, &result);
    *outcome = result ? result->outcome : DT_OUTCOME_NOT_DONE;
    const bool splits = code == DT_TOO_BIG && count > 1 && *outcome == DT_OUTCOME_NOT_DONE;
    const int rc = splits               ? S_SPLIT
                   : code               ? dtctl_fail ("publish", path, code, result)
                   : self->due.is_given ? s_report_timer (self, path, count, result)
                                        : 0;
    dt_result_free (&result);
    return rc;
}

// Send a partition its messages, in as many parts as it takes. Their offsets are not kept.
static int s_send_share (dtctl_sink_t *self, uint32_t partition, dt_published_t *published)
{
    const dt_bytes_t path = dtctl_partitions_path (&self->topics, partition);
    dt_message_t *share = dt_zalloc (self->outbox.count, sizeof *share);
    size_t *places = dt_zalloc (self->outbox.count, sizeof *places);
    size_t count = 0;
    for (size_t i = 0; i < self->outbox.count; i++) {
        if (published[i].partition == partition) {
            places[count] = i;
            share[count++] = self->outbox.messages[i];
        }
    }
    int rc = 0;
    for (size_t done = 0, part = count; done < count && (rc == 0 || rc == S_SPLIT);) {
        dt_outcome_t outcome;
        part = rc == S_SPLIT ? part / 2 : part;
        part = part < count - done ? part : count - done;
        rc = s_send_part (self, path, share + done, part, &outcome);
        for (size_t i = 0; rc != S_SPLIT && i < part; i++) {
            published[places[done++]] =
                (dt_published_t){.outcome = outcome, .partition = partition};
        }
    }
    free (places);
    free (share);
    return rc;
}

// At least one timer for each partition that gets messages.
static int s_send_later (dtctl_sink_t *self, dt_published_t *published)
{
    const dtctl_outbox_t *outbox = &self->outbox;
    const uint32_t any = (uint32_t) (dtctl_now_ms () % self->topics.count);
    for (size_t i = 0; i < outbox->count; i++) {
        const dt_bytes_t key = outbox->messages[i].key;
        published[i].partition = key.data ? dt_partition_of (key, self->topics.count) : any;
    }
    int rc = 0;
    for (uint32_t partition = 0; rc == 0 && partition < self->topics.count; partition++) {
        rc = s_send_share (self, partition, published);
    }
    return rc;
}

static int s_send_now (dtctl_sink_t *self, dt_published_t *published)
{
    dt_assert (self->topics.partitioned);
    dt_result_t *result;
    const int code =
        dt_partitioned_publish (self->topics.partitioned, self->outbox.messages, self->outbox.count,
                                &self->options, published, &result);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < self->outbox.count; i++) {
        const dt_published_t each = published[i];
        if (each.code == DT_TOO_BIG && each.outcome == DT_OUTCOME_NOT_DONE) {
            rc = s_send_share (self, each.partition, published);
        } else if (each.code != DT_SUCCESS) {
            rc = dtctl_fail ("publish", dtctl_partitions_path (&self->topics, each.partition),
                             each.code, each.code == code ? result : NULL);
        }
    }
    dt_result_free (&result);
    return rc;
}

static void s_count (dtctl_sink_t *self, const dt_published_t *message)
{
    dt_publisher_progress_t *progress = &self->progress;
    self->sent++;
    if (message->outcome != DT_OUTCOME_DONE) {
        const bool is_uncertain = message->outcome == DT_OUTCOME_UNCERTAIN;
        dt_buffer_t *lines = is_uncertain ? &self->uncertain_lines : &self->refused_lines;
        dt_buffer_printf (lines, "%s%" PRIu64, lines->bytes ? "," : "", self->sent);
        progress->uncertain += is_uncertain;
    } else if (message->offset == DT_NO_OFFSET) {
        self->skipped++;
    } else {
        progress->first = progress->published++ ? progress->first : message->offset;
        progress->last = message->offset;
    }
}

static bool s_is_checking (const dtctl_sink_t *self)
{
    return self->resume && !dtctl_resume_is_verified (self->resume);
}

static int s_send (dtctl_sink_t *self)
{
    const size_t count = self->outbox.count;
    if (count == 0 || s_is_checking (self)) {
        return 0;
    }
    dt_published_t *published = dt_zalloc (count, sizeof *published);
    for (size_t i = 0; i < count; i++) {
        published[i].outcome = DT_OUTCOME_NOT_DONE;
    }
    const int rc =
        self->resume ? dtctl_resume_publish (self->resume, self->outbox.messages, count, published)
        : self->due.is_given ? s_send_later (self, published)
                             : s_send_now (self, published);
    for (size_t i = 0; i < count; i++) {
        s_count (self, &published[i]);
    }
    free (published);
    dtctl_outbox_clear (&self->outbox);
    return self->progress.uncertain && !self->resume ? DTCTL_EXIT_UNKNOWN : rc;
}

// Whether a path that was taken for an ordinary topic has given this code because it has partitions.
// Asking first would cost each publish a request, which a client that may only write is denied.
static bool s_has_partitions (dtctl_sink_t *self, int code)
{
    return self->topics.partitioned ||
           ((code == DT_NOT_TOPIC || code == DT_DENIED) &&
            dtctl_partitions_open (&self->topics, self->dtctl, self->topics.path) == 0 &&
            self->topics.partitioned);
}

// A producer cannot split a batch that some partitions have taken, so it keeps its batches small.
static bool s_fits (const dtctl_sink_t *self, const dt_message_t *message)
{
    const size_t bytes_max = self->resume && self->topics.count > 1 ? S_SAFE_BYTES : SIZE_MAX;
    return dtctl_outbox_fits (&self->outbox, message, &self->dtctl->limits, bytes_max);
}

int dtctl_sink_add (dtctl_sink_t *self, const dt_message_t *message)
{
    const bool is_first = self->added++ == 0;
    if (self->publisher) {
        int code = dt_publisher_add (self->publisher, message);
        code = is_first ? dt_publisher_flush (self->publisher) : code;
        if (!is_first || !s_has_partitions (self, code)) {
            return code ? DTCTL_EXIT_ERROR : 0; // dtctl_sink_close reports it.
        }
        (void) dt_publisher_close (&self->publisher);
    }
    bool is_published = false;
    const bool is_checking = s_is_checking (self);
    int rc = is_checking              ? dtctl_resume_check (self->resume, message, &is_published)
             : s_fits (self, message) ? 0
                                      : s_send (self);
    self->skipped += is_published;
    if (rc == 0 && !is_published) {
        dtctl_outbox_add (&self->outbox, message);
        // An incomplete batch goes alone, so that the partitions are never more than one batch apart.
        rc = is_checking ? s_send (self) : 0;
    }
    return rc;
}

int dtctl_sink_idle (dtctl_sink_t *self)
{
    if (!self->publisher) {
        return s_send (self);
    }
    dt_publisher_progress (self->publisher, &self->progress);
    return self->progress.failure ? DTCTL_EXIT_ERROR : 0;
}

// Empty input sends nothing that would reveal a wrong path. A producer need not be allowed to look.
static int s_check_topic (dtctl_sink_t *self)
{
    const dt_call_options_t options = dtctl_call_options (self->dtctl, 0);
    const dt_bytes_t path = self->topics.path;
    dt_result_t *result;
    const int code = dt_client_topic_get (self->dtctl->client, path, &options, &result);
    const int rc = code && code != DT_DENIED && !s_has_partitions (self, code)
                       ? dtctl_fail ("publish", path, code, result)
                       : 0;
    dt_result_free (&result);
    return rc;
}

// Say where to resume after a failure.
static void s_explain (const dtctl_sink_t *self)
{
    const dt_publisher_progress_t *progress = &self->progress;
    const char *done = self->due.is_given ? "scheduled" : "published";
    const dt_buffer_t *refused = &self->refused_lines, *uncertain = &self->uncertain_lines;
    if (self->topics.partitioned && progress->published < self->sent) {
        dtctl_complain ("publish: stopped before line %" PRIu64
                        "; all earlier lines were %s, except the following",
                        self->sent + 1, done);
        if (refused->bytes) {
            dtctl_complain ("publish: not %s: %.*s", done, (int) refused->bytes,
                            (char *) refused->data);
        }
        if (uncertain->bytes) {
            dtctl_complain ("publish: perhaps %s: %.*s", done, (int) uncertain->bytes,
                            (char *) uncertain->data);
        }
    } else if (progress->uncertain) {
        dtctl_complain (
            "publish: lines %" PRIu64 " to %" PRIu64
            " may or may not have been %s; all earlier lines were, and no later line was",
            progress->published + 1, progress->published + progress->uncertain, done);
    } else if (progress->published) {
        dtctl_complain ("publish: stopped before line %" PRIu64 "; all earlier lines were %s",
                        progress->published + 1, done);
    }
}

static void s_record_lines (dtctl_output_t *out, const char *name, const dt_buffer_t *lines)
{
    dt_buffer_t json = {0};
    dt_buffer_printf (&json, "[%.*s]", (int) lines->bytes,
                      lines->bytes ? (char *) lines->data : "");
    dtctl_output_json (out, name, json.data, json.bytes);
    dt_buffer_deinit (&json);
}

static void s_print (const dtctl_sink_t *self)
{
    const dt_publisher_progress_t *progress = &self->progress;
    dtctl_output_t *out = self->dtctl->out;
    dtctl_output_simple (out, "published %" PRIu64, progress->published);
    dtctl_output_begin (out);
    dtctl_output_bytes (out, "topic", self->topics.path.data, self->topics.path.bytes);
    dtctl_output_number (out, "published", progress->published);
    dtctl_output_number (out, "uncertain", progress->uncertain);
    if (progress->published && !self->topics.partitioned) {
        if (progress->published == 1) {
            dtctl_output_simple (out, ", offset %" PRIu64, progress->first);
        } else {
            dtctl_output_simple (out, ", offsets %" PRIu64 " to %" PRIu64, progress->first,
                                 progress->last);
        }
        dtctl_output_number (out, "first", progress->first);
        dtctl_output_number (out, "last", progress->last);
    } else {
        dtctl_output_null (out, "first");
        dtctl_output_null (out, "last");
    }
    if (self->resume) {
        const uint64_t skipped = s_is_checking (self) ? 0 : self->skipped;
        if (skipped) {
            dtctl_output_simple (out, "; skipped %" PRIu64 " that the topic already had", skipped);
        }
        dtctl_output_number (out, "skipped", skipped);
    } else if (self->topics.partitioned) {
        dtctl_output_number (out, "next_line", self->sent + 1);
        s_record_lines (out, "refused_lines", &self->refused_lines);
        s_record_lines (out, "uncertain_lines", &self->uncertain_lines);
    }
    dtctl_output_simple (out, "\n");
    dtctl_output_end (out);
}

static int s_flush_publisher (dtctl_sink_t *self)
{
    const int code = dt_publisher_flush (self->publisher);
    dt_publisher_progress (self->publisher, &self->progress);
    return code ? dtctl_fail ("publish", self->topics.path, code, self->progress.failure) : 0;
}

int dtctl_sink_close (dtctl_sink_t **self_p, int rc)
{
    dtctl_sink_t *self = *self_p;
    const int last = self->publisher ? s_flush_publisher (self) : s_send (self);
    rc = last ? last : rc;
    if (rc == 0) {
        rc = self->resume  ? dtctl_resume_end (self->resume)
             : self->added ? 0
                           : s_check_topic (self);
    }
    if (rc && self->has_lines && !self->resume) {
        s_explain (self);
    }
    if ((rc == 0 || self->has_lines) && !self->due.is_given) {
        s_print (self);
    }
    s_destroy (self_p);
    return rc;
}
