#include "dtkv/cli/bench/dtbench_bystander.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <zmq.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_streams_posix.h"
#include "dtkv/cli/bench/dtbench_jobs.h"
#include "dtkv/cli/bench/dtbench_process.h"
#include "dtkv/client/dt_client.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/security/key_file_posix.h"

#define SMALL DTBENCH_JOBS_ROOT ".small"

static const char s_value[] = "a small value";

enum { PUT, GET, WATCH, PROBES };
enum { PAUSE_US = 1000, EXIT_FAILED = 1, EXIT_USAGE = 2, EXIT_NO_NODE = 3 };

static const char *const s_probe_names[PROBES] = {"put", "get", "watch"};

// One connection of the bystander.
typedef struct {
    int kind;
    dtbench_link_t link;
    pthread_t thread;
    atomic_bool stops;
    uint64_t session_id, session_seq; // Of the puts.
    uint64_t longest_ns;              // The longest wait during the current job.
    uint32_t failure;                 // The code of the first request that failed, or 0.
} s_probe_t;

typedef struct {
    const dtbench_options_t *options;
    dtbench_heavy_t heavy;
    s_probe_t probes[PROBES];
    int printed; // The number of results so far.
} s_bench_t;

static uint32_t s_put (s_probe_t *self)
{
    msgpack_write_array (&self->link.body, 3);
    msgpack_write_text (&self->link.body, SMALL);
    msgpack_write_bin (&self->link.body, s_value, sizeof s_value);
    msgpack_write_uint (&self->link.body, PROTOCOL_FLAG_PARENTS);
    self->link.session_id = self->session_id;
    self->link.session_seq = ++self->session_seq;
    const uint32_t code = dtbench_link_call (&self->link, PROTOCOL_PUT, NULL);
    return code == DT_SUCCESS_OVERWRITE ? 0 : code;
}

static uint32_t s_get (s_probe_t *self)
{
    msgpack_write_array (&self->link.body, 1);
    msgpack_write_text (&self->link.body, SMALL);
    const uint32_t code = dtbench_link_call (&self->link, PROTOCOL_GET, NULL);
    const dt_buffer_t *reply = &self->link.reply;
    if (code == 0 && !memmem (reply->data, reply->bytes, s_value, sizeof s_value)) {
        return -DT_ERR_MALFORMED;
    }
    return code;
}

// The request that closes the stream travels with the next one that opens a stream.
static uint32_t s_watch (s_probe_t *self)
{
    uint64_t stream;
    const uint32_t code = dtbench_link_open_stream (&self->link, &stream);
    if (code == 0) {
        dtbench_link_close_stream (&self->link, stream);
    }
    return code;
}

static void *s_probe_run (void *argument)
{
    static uint32_t (*const requests[PROBES]) (s_probe_t *self) = {s_put, s_get, s_watch};
    s_probe_t *self = argument;
    do {
        const uint64_t begun_ns = dtbench_now_ns ();
        const uint32_t code = requests[self->kind](self);
        const uint64_t waited_ns = dtbench_now_ns () - begun_ns;
        self->longest_ns = waited_ns > self->longest_ns ? waited_ns : self->longest_ns;
        self->failure = self->failure ? self->failure : code;
        usleep (PAUSE_US);
    } while (!atomic_load (&self->stops));
    return NULL;
}

// The group's term, or 0 if the node does not say.
static uint64_t s_term (dtbench_link_t *link)
{
    msgpack_cursor_t status;
    const uint32_t code = dtbench_link_call (link, PROTOCOL_STATUS, &status);
    for (uint32_t pairs = code ? 0 : msgpack_cursor_map (&status); pairs > 0; pairs--) {
        const msgpack_slice_t name = msgpack_cursor_bytes (&status);
        if (name.bytes == strlen ("term") && memcmp (name.data, "term", name.bytes) == 0) {
            return msgpack_cursor_uint (&status);
        }
        msgpack_cursor_skip (&status, PROTOCOL_DEPTH_MAX);
    }
    return 0;
}

static void s_print (s_bench_t *self, const char *name, double seconds, uint64_t elections)
{
    const dtbench_heavy_t *heavy = &self->heavy;
    const unsigned long long requests = heavy->requests, refused = heavy->refused;
    const char *refusal = refused ? dtbench_code_name (heavy->refusal) : "";
    double ms[PROBES];
    for (int i = 0; i < PROBES; i++) {
        ms[i] = (double) self->probes[i].longest_ns / 1e6;
    }
    if (self->options->json) {
        printf ("%s{\"job\": \"%s\", \"seconds\": %.3f, \"requests\": %llu, \"refused\": %llu, "
                "\"refusal\": \"%s\", \"put_ms\": %.1f, \"get_ms\": %.1f, \"watch_ms\": %.1f, "
                "\"elections\": %llu}",
                self->printed ? ", " : "", name, seconds, requests, refused, refusal, ms[PUT],
                ms[GET], ms[WATCH], (unsigned long long) elections);
    } else {
        printf ("%-10s %8.2f %9.1f %9.1f %9.1f %10llu %9llu", name, seconds, ms[PUT], ms[GET],
                ms[WATCH], (unsigned long long) elections, requests);
        if (refused) {
            printf (", %llu refused (%s)", refused, refusal);
        }
        putchar ('\n');
    }
    self->printed++;
    fflush (stdout);
}

// Returns whether all requests of the bystander succeeded and the job got correct replies.
static bool s_judge (const s_bench_t *self, const char *name)
{
    bool is_good = !self->heavy.is_wrong;
    if (!is_good) {
        fprintf (stderr, "dtbench: %s: a reply to the job was missing or wrong\n", name);
    }
    for (int i = 0; i < PROBES; i++) {
        if (self->probes[i].failure) {
            fprintf (stderr, "dtbench: %s: the bystander's %s failed: %s\n", name, s_probe_names[i],
                     dtbench_code_name (self->probes[i].failure));
            is_good = false;
        }
    }
    return is_good;
}

// The node may do part of a job's work after it has replied, so the measurement outlasts the job.
static bool s_measure (s_bench_t *self, const dtbench_job_t *job)
{
    dtbench_link_t *asker = &self->probes[GET].link;
    const uint64_t term = s_term (asker);
    for (s_probe_t *probe = self->probes; probe < self->probes + PROBES; probe++) {
        probe->longest_ns = probe->failure = 0;
        atomic_store (&probe->stops, false);
        const int rc = pthread_create (&probe->thread, NULL, s_probe_run, probe);
        dt_assert (rc == 0);
    }
    const uint64_t begun_ns = dtbench_now_ns ();
    job->run (&self->heavy);
    const uint64_t ended_ns = dtbench_now_ns ();
    for (int half = 1; half <= 2; half++) {
        while (dtbench_now_ns () < ended_ns + (uint64_t) (self->options->duration_s * half * 5e8)) {
            usleep (10 * PAUSE_US);
        }
        dtbench_heavy_release (&self->heavy);
    }
    for (s_probe_t *probe = self->probes; probe < self->probes + PROBES; probe++) {
        atomic_store (&probe->stops, true);
        pthread_join (probe->thread, NULL);
    }
    const uint64_t new_term = s_term (asker);
    const uint64_t elections = new_term > term ? new_term - term : 0;
    s_print (self, job->name, (double) (ended_ns - begun_ns) / 1e9, elections);
    return s_judge (self, job->name) && elections == 0;
}

static int s_fail (const char *what, uint32_t code)
{
    fprintf (stderr, "dtbench: %s: %s%s\n", what, dtbench_code_name (code),
             code == -DT_ERR_NOT_LEADER ? "; give the leader's address in --endpoint" : "");
    return code == -DT_ERR_TIMEOUT ? EXIT_NO_NODE : EXIT_FAILED;
}

static bool s_is_selected (const dtbench_options_t *options, const dtbench_job_t *job)
{
    return !options->job || strcmp (options->job, job->name) == 0;
}

static int s_run_jobs (s_bench_t *self)
{
    const dtbench_options_t *options = self->options;
    if (options->json) {
        printf ("{\"keys\": %u, \"jobs\": [", options->key_count);
    } else {
        printf ("longest wait of a bystander, with %u keys of %u bytes\n"
                "job         seconds    put ms    get ms  watch ms  elections  requests\n",
                options->key_count, options->value_bytes);
    }
    int exit_code = 0;
    for (const dtbench_job_t *job = dtbench_jobs; job->name; job++) {
        if (!s_is_selected (options, job)) {
            continue;
        }
        const uint32_t code = dtbench_heavy_prepare (&self->heavy, job);
        if (code != 0) {
            exit_code = s_fail ("cannot write the keys", code);
            break;
        }
        exit_code = s_measure (self, job) ? exit_code : EXIT_FAILED;
    }
    fputs (options->json ? "]}\n" : "", stdout);
    return exit_code;
}

static int s_run_connected (s_bench_t *self)
{
    s_probe_t *writer = &self->probes[PUT];
    uint32_t code = dtbench_link_open_session (&writer->link, &writer->session_id);
    if (code != 0) {
        return s_fail ("cannot open the bystander's session", code);
    }
    code = dtbench_heavy_clean (&self->heavy); // An interrupted run leaves its keys behind.
    code = code ? code : s_put (writer);
    if (code != 0) {
        return s_fail ("cannot write below " DTBENCH_JOBS_ROOT, code);
    }
    const int exit_code = s_run_jobs (self);
    dtbench_link_close_session (&writer->link, writer->session_id);
    for (int i = 0; i < PROBES; i++) {
        // If these requests are lost, the session and the stream expire.
        (void) dtbench_link_await (&self->probes[i].link, NULL, NULL);
    }
    code = exit_code == EXIT_NO_NODE ? 0 : dtbench_heavy_clean (&self->heavy);
    return code ? s_fail ("cannot remove " DTBENCH_JOBS_ROOT, code) : exit_code;
}

// A file that cannot be read is reported when it is used.
static bool s_are_same_key (const char *path, const char *other_path)
{
    key_file_t one = {0}, other = {0};
    key_file_complaint_t why;
    const bool are_same =
        key_file_load (&one, path, KEY_FILE_CLIENT, &why) == 0 &&
        key_file_load (&other, other_path, KEY_FILE_CLIENT, &why) == 0 &&
        curve_key_compare (&one.own.pairs[0].public_key, &other.own.pairs[0].public_key) == 0;
    key_file_wipe (&one);
    key_file_wipe (&other);
    return are_same;
}

// A bare socket whose key is refused only times out, whereas the client library says why.
static bool s_is_refused (const dtbench_options_t *options, const char *key)
{
    dt_client_options_t client_options;
    dt_client_options_init (&client_options);
    client_options.endpoints = options->endpoint;
    client_options.connect_timeout_ms = options->timeout_ms;
    dt_client_t *client = NULL;
    char error[400] = "";
    const int code =
        dt_client_open_with_key_file (&client, &client_options, key, error, sizeof error);
    dt_client_close (&client);
    if (code == DT_DENIED) {
        fprintf (stderr, "dtbench: %s: %s\n", key, error);
    }
    return code == DT_DENIED;
}

int dtbench_bystander_run (const dtbench_options_t *options)
{
    const dtbench_job_t *job = dtbench_jobs;
    while (job->name && !s_is_selected (options, job)) {
        job++;
    }
    if (!job->name) {
        fprintf (stderr, "dtbench: --job: unknown job \"%s\"; see --help\n", options->job);
        return EXIT_USAGE;
    }
    if (options->key && s_are_same_key (options->key, options->bystander_key)) {
        fprintf (stderr, "dtbench: --key and --bystander-key are the same client key; give the "
                         "keys of two different principals\n");
        return EXIT_USAGE;
    }
    if (options->key &&
        (s_is_refused (options, options->key) || s_is_refused (options, options->bystander_key))) {
        return EXIT_NO_NODE;
    }
    // In a shared context, the bystander's requests would wait for the job's in libzmq's I/O thread.
    void *heavy_context = zmq_ctx_new (), *context = zmq_ctx_new ();
    s_bench_t self = {.options = options};
    dtbench_heavy_init (&self.heavy, heavy_context, options);
    for (int i = 0; i < PROBES; i++) {
        self.probes[i].kind = i;
        dtbench_link_init (&self.probes[i].link, context, options, options->bystander_key);
    }
    const int exit_code = s_run_connected (&self);
    for (int i = 0; i < PROBES; i++) {
        dtbench_link_deinit (&self.probes[i].link);
    }
    dtbench_heavy_deinit (&self.heavy);
    zmq_ctx_term (context);
    zmq_ctx_term (heavy_context);
    return dt_streams_finish ("dtbench") ? exit_code : EXIT_NO_NODE;
}
