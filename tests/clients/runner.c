// Lines in, calls, lines out. Each call has a thread, since the plain calls wait.

#include "tests/clients/runner.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "dtkv/client/dt_client_path.h"

static pthread_mutex_t s_mutex = PTHREAD_MUTEX_INITIALIZER; // of the output
static pthread_cond_t s_ended = PTHREAD_COND_INITIALIZER;   // a call has
static size_t s_calls;                                      // under way

// The bytes that a JSON text stands for; the caller's, ended by a 0 that does not count.
dt_bytes_t runner_bytes (const json_t *text)
{
    const uint8_t *from = (const uint8_t *) json_string_value (text);
    size_t length = json_string_length (text), bytes = 0;
    uint8_t *result = malloc (length + 1);
    for (size_t i = 0; i < length; i++) {
        bool wide = from[i] >= 0x80 && i + 1 < length;
        result[bytes++] = wide ? (uint8_t) (from[i] << 6 | (from[i + 1] & 0x3f)) : from[i];
        i += wide;
    }
    result[bytes] = 0;
    return dt_bytes (result, bytes);
}

void runner_free (dt_bytes_t bytes)
{
    void *data;
    memcpy (&data, &bytes.data, sizeof data); // it is const for all others
    free (data);
}

json_t *runner_text (dt_bytes_t bytes)
{
    const uint8_t *from = bytes.data;
    char *text = malloc (2 * bytes.bytes + 1);
    size_t length = 0;
    for (size_t i = 0; i < bytes.bytes; i++) {
        if (from[i] >= 0x80) {
            text[length++] = (char) (0xc0 | from[i] >> 6);
            text[length++] = (char) (0x80 | (from[i] & 0x3f));
        } else {
            text[length++] = (char) from[i];
        }
    }
    json_t *result = json_stringn (text, length);
    free (text);
    return result;
}

json_t *runner_digits (uint64_t number)
{
    return json_sprintf ("%llu", (unsigned long long) number);
}

uint64_t runner_number (const json_t *digits)
{
    return strtoull (json_string_value (digits), NULL, 10);
}

dt_range_t runner_removal (const dt_range_t *range)
{
    dt_range_t removal = *range;
    removal.from = range->from.bytes > 0 ? range->from : dt_range_all ().from;
    return removal;
}

dt_range_t runner_range (const json_t *ends)
{
    return (dt_range_t){.from = runner_bytes (json_object_get (ends, "from")),
                        .to = runner_bytes (json_object_get (ends, "to")),
                        .to_end = !json_object_get (ends, "to")};
}

void runner_range_free (dt_range_t *range)
{
    runner_free (range->from);
    runner_free (range->to);
}

json_t *runner_value (const dt_node_t *node)
{
    return node->has_value ? runner_text (node->value) : json_null ();
}

// Arguments and answers ------------------------------------------------------------------------------

const json_t *runner_argument (const call_t *self, const char *name)
{
    return json_object_get (self->request, name);
}

uint64_t runner_integer (const call_t *self, const char *name)
{
    return (uint64_t) json_integer_value (runner_argument (self, name));
}

const char *runner_word (const call_t *self, const char *name)
{
    const char *word = json_string_value (runner_argument (self, name));
    return word ? word : "";
}

void runner_give (call_t *self, const char *name, json_t *value)
{
    json_object_set_new (self->gives, name, value);
}

static void s_read_options (call_t *self)
{
    const json_t *guard = runner_argument (self, "guard");
    self->options.flags = (json_is_true (runner_argument (self, "recursive")) ? DT_RECURSIVE : 0) |
                          (json_is_true (runner_argument (self, "atomic")) ? DT_ATOMIC : 0) |
                          (json_is_true (runner_argument (self, "absent_ok")) ? DT_ABSENT_OK : 0);
    self->options.timeout_ms = (uint32_t) runner_integer (self, "timeout_ms");
    if (guard) {
        self->guard.path = runner_bytes (json_array_get (guard, 0));
        self->guard.token = runner_number (json_array_get (guard, 1));
        self->options.guards = &self->guard;
        self->options.guard_count = 1;
    }
}

// Note what a result says, free it, and return its code.
int runner_end (call_t *self, dt_result_t **result, int code)
{
    if (*result && (*result)->message.bytes) {
        snprintf (self->says, sizeof self->says, "%.*s", (int) (*result)->message.bytes,
                  (const char *) (*result)->message.data);
    }
    dt_result_free (result);
    return code;
}

// Lines ----------------------------------------------------------------------------------------------

// What `do` may be, with a path or without.
static const struct {
    const char *name;
    int (*plain) (call_t *self);
    int (*with_path) (call_t *self, dt_bytes_t path);
} s_table[] = {
    {"open", call_open, NULL},
    {"close", call_close, NULL},
    {"get", NULL, call_get},
    {"get_at", NULL, call_get_at},
    {"log", NULL, call_log},
    {"describe", NULL, call_describe},
    {"put", NULL, call_put},
    {"put_temp", NULL, call_put_temp},
    {"mkdir", NULL, call_mkdir},
    {"remove", NULL, call_remove},
    {"move", NULL, call_move},
    {"list", NULL, call_list},
    {"count", NULL, call_count},
    {"remove_range", NULL, call_remove_range},
    {"forget", call_forget, NULL},
    {"increment", NULL, call_increment},
    {"compare_and_set", NULL, call_compare_and_set},
    {"batch_get", call_batch_paths, NULL},
    {"batch_put", call_batch_put, NULL},
    {"batch_remove", call_batch_paths, NULL},
    {"transaction", call_transaction, NULL},
    {"open_session", call_open_session, NULL},
    {"keep_session", call_keep_session, NULL},
    {"close_session", call_close_session, NULL},
    {"session_info", call_session_info, NULL},
    {"lock", NULL, call_lock},
    {"held", call_held, NULL},
    {"lost", call_lost, NULL},
    {"unlock", call_unlock, NULL},
    {"watch", NULL, call_watch},
    {"changes", call_changes, NULL},
    {"cursor", call_position, NULL},
    {"unwatch", call_unwatch, NULL},
    {"topic_add", NULL, call_topic_set},
    {"topic_set", NULL, call_topic_set},
    {"topic_get", NULL, call_topic_get},
    {"topic_list", NULL, call_topic_list},
    {"topic_trim", NULL, call_topic_trim},
    {"topic_remove", NULL, call_topic_remove},
    {"position_set", NULL, call_position_set},
    {"position_remove", NULL, call_position_set},
    {"publish", NULL, call_publish},
    {"publisher", NULL, call_publisher},
    {"read", NULL, call_read},
    {"queue_add", NULL, call_queue_change},
    {"queue_set", NULL, call_queue_change},
    {"queue_seek", NULL, call_queue_change},
    {"queue_remove", NULL, call_queue_change},
    {"queue_get", NULL, call_queue_get},
    {"job_list", NULL, call_job_list},
    {"job_read", NULL, call_job_read},
    {"job_cancel", NULL, call_job_cancel},
    {"redrive", NULL, call_dead_settle},
    {"discard", NULL, call_dead_settle},
    {"job", call_job, NULL},
    {"settle", call_settle, NULL},
    {"stop_work", call_stop_work, NULL},
    {"timer_set", NULL, call_timer_set},
    {"timer_move", NULL, call_timer_move},
    {"timer_cancel", NULL, call_timer_cancel},
    {"timer_get", NULL, call_timer_get},
    {"timer_list", NULL, call_timer_list},
    {"topic_source", NULL, call_topic_source},
    {"producer", NULL, call_producer},
    {"produce", call_produce, NULL},
    {"producer_list", NULL, call_producer_list},
    {"producer_remove", NULL, call_producer_remove},
    {"partitioned_add", NULL, call_partitioned_add},
    {"partitioned", NULL, call_partitioned},
    {"partitioned_publish", NULL, call_partitioned_publish},
};

// Make a call whose path is a list of names.
static int s_call_with_names (call_t *self, int (*call) (call_t *self, dt_bytes_t path))
{
    const json_t *list = runner_argument (self, "path");
    const size_t count = json_array_size (list);
    dt_bytes_t *names = calloc (count + 1, sizeof *names);
    for (size_t i = 0; i < count; i++) {
        names[i] = runner_bytes (json_array_get (list, i));
    }
    dt_path_t *path;
    int code = dt_path_join (dt_text (""), names, count, &path);
    code = code ? code : call (self, path->path);
    dt_path_free (&path);
    for (size_t i = 0; i < count; i++) {
        runner_free (names[i]);
    }
    free (names);
    return code;
}

static int s_call (call_t *self)
{
    const char *name = runner_word (self, "do");
    self->client = runner_client (self);
    if (!self->client && strcmp (name, "open") != 0 && strcmp (name, "close") != 0) {
        return DT_CLOSED;
    }
    s_read_options (self);
    for (size_t i = 0; i < sizeof s_table / sizeof *s_table; i++) {
        if (strcmp (s_table[i].name, name) != 0) {
            continue;
        }
        if (s_table[i].plain) {
            return s_table[i].plain (self);
        }
        if (json_is_array (runner_argument (self, "path"))) {
            return s_call_with_names (self, s_table[i].with_path);
        }
        dt_bytes_t path = runner_bytes (runner_argument (self, "path"));
        int code = s_table[i].with_path (self, path);
        runner_free (path);
        return code;
    }
    snprintf (self->says, sizeof self->says, "this runner does not know `%s`", name);
    return DT_INVALID;
}

static void *s_on_line (void *line)
{
    pthread_detach (pthread_self ()); // In glibc, detaching a thread while it ends can crash.
    call_t self = {.request = line, .gives = json_object ()};
    int code = s_call (&self);
    json_t *answer = json_object ();
    json_object_set (answer, "id", json_object_get (line, "id"));
    if (dt_code_is_success (code)) {
        json_object_set (answer, "gives", self.gives);
    } else {
        json_object_set_new (answer, "fails", json_string (dt_code_name (code)));
        json_object_set_new (answer, "says",
                             json_string (self.says[0] ? self.says : dt_code_text (code)));
    }
    char *text = json_dumps (answer, JSON_COMPACT);
    pthread_mutex_lock (&s_mutex);
    puts (text);
    fflush (stdout);
    s_calls--;
    pthread_cond_broadcast (&s_ended);
    pthread_mutex_unlock (&s_mutex);
    free (text);
    runner_free (self.guard.path);
    json_decref (answer);
    json_decref (self.gives);
    json_decref (line);
    return NULL;
}

int main (void)
{
    char *line = NULL;
    size_t room = 0;
    while (getline (&line, &room, stdin) > 0) {
        json_error_t error;
        json_t *request = json_loads (line, JSON_ALLOW_NUL, &error);
        if (!request) {
            fprintf (stderr, "runner: %s: %s\n", error.text, line);
            free (line);
            return 2;
        }
        pthread_t thread;
        pthread_mutex_lock (&s_mutex);
        s_calls++;
        pthread_mutex_unlock (&s_mutex);
        if (pthread_create (&thread, NULL, s_on_line, request)) {
            perror ("runner: no thread for a call");
            free (line);
            return 1;
        }
    }
    pthread_mutex_lock (&s_mutex);
    while (s_calls) {
        pthread_cond_wait (&s_ended, &s_mutex);
    }
    pthread_mutex_unlock (&s_mutex);
    free (line);
    return 0;
}
