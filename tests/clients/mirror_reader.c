// mirror_reader - reads a mirror on demand. mirror_readers.py describes its arguments and lines.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "dtkv/client/dt_client_mirror.h"

static double s_now_ns (void)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    return (double) now.tv_sec * 1e9 + (double) now.tv_nsec;
}

static void s_print_key (const dt_value_t *value)
{
    const dt_value_type_t type = dt_value_type (value);
    const char *text = dt_value_text (value);
    bool flag;
    int64_t integer;
    double number;
    if (type == DT_VALUE_BOOLEAN && dt_value_boolean (value, &flag)) {
        fputs (flag ? "true" : "false", stdout);
    } else if (type == DT_VALUE_NUMBER && dt_value_integer (value, &integer)) {
        printf ("%lld", (long long) integer);
    } else if (type == DT_VALUE_NUMBER && dt_value_double (value, &number)) {
        printf ("%#.17g", number);
    } else if (type == DT_VALUE_NULL) {
        fputs ("null", stdout);
    } else {
        printf ("\"%.*s\"", (int) strcspn (text, type == DT_VALUE_DATETIME ? "\r\n" : ""), text);
    }
}

// As JSON, if nothing needs to be escaped.
static void s_print (const dt_value_t *value)
{
    if (dt_value_text (value)) {
        s_print_key (value);
        return;
    }
    putchar ('{');
    for (size_t i = 0; i < dt_value_count (value); i++) {
        const dt_value_t *item = dt_value_at (value, i);
        printf ("%s\"%s\": ", i > 0 ? ", " : "", (const char *) dt_value_name (item).data);
        s_print (item);
    }
    putchar ('}');
}

static void s_read (dt_mirror_t *mirror, long count, dt_bytes_t name)
{
    double began_ns = s_now_ns ();
    for (long i = 1; i <= count; i++) {
        dt_view_t *view = dt_mirror_view (mirror);
        const dt_value_t *value = dt_view_get (view, name);
        if (i == count) {
            printf ("[%f, ", (s_now_ns () - began_ns) / (double) count);
            s_print (value);
            puts ("]");
        }
        dt_view_release (&view);
    }
    fflush (stdout);
}

int main (int count, char **arguments)
{
    dt_client_options_t options;
    dt_client_t *client;
    dt_mirror_t *mirror;
    char line[200] = "";
    dt_client_options_init (&options);
    options.endpoints = arguments[1];
    options.connect_timeout_ms = 60000;
    int code = count > 3 ? dt_client_open_with_key_file (&client, &options, arguments[3], line,
                                                         sizeof line)
                         : dt_client_open (&client, &options, line, sizeof line);
    if (code) {
        fprintf (stderr, "mirror_reader: %s\n", line);
        return 1;
    }
    code = dt_mirror_new (&mirror, client, &(dt_mirror_options_t){.path = dt_text (arguments[2])});
    code = code ? code : dt_mirror_wait (mirror, 0, 60000);
    while (code == DT_SUCCESS && fgets (line, sizeof line, stdin)) {
        char *name;
        long reads = strtol (line, &name, 10);
        s_read (mirror, reads, dt_bytes (name + 1, strcspn (name + 1, "\n")));
    }
    dt_mirror_destroy (&mirror);
    dt_client_close (&client);
    return code != DT_SUCCESS;
}
