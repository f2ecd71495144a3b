// dtsql - one node of a replicated SQLite database. It runs the SQL of its input, and serves until a signal.

#include <dt_replica.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "script.h"
#include "sql.h"

enum { SETTINGS_MAX = 64, TIMEOUT_MS = 60000 };

static void s_log (void *unused, dt_server_log_level_t level, const char *line)
{
    fprintf (stderr, "%s\n", line);
}

static void s_set_member (dt_replica_t *replica, const char *member, dt_replica_role_t role)
{
    char error[512];
    const int rc = dt_replica_set_member (replica, member, role, TIMEOUT_MS, error, sizeof error);
    printf ("%s%s\n", rc ? "error: " : "ok", rc ? error : "");
}

static void s_run_command (dt_replica_t *replica, const char *line)
{
    if (!strncmp (line, ".add ", 5)) {
        s_set_member (replica, line + 5, DT_REPLICA_VOTER);
    } else if (!strncmp (line, ".remove ", 8)) {
        s_set_member (replica, line + 8, DT_REPLICA_REMOVED);
    } else {
        puts ("error: the commands are `.add ID=PEER,SERVICE` and `.remove ID`");
    }
}

// All SQL is first tried as a query. So what fails, fills the disk or never ends stays out of the log.
static void s_run_sql (dt_replica_t *replica, const char *sql, size_t bytes)
{
    dt_replica_request_t request = {
        .kind = DT_REPLICA_READ, .payload = sql, .bytes = bytes, .timeout_ms = TIMEOUT_MS};
    dt_replica_reply_t reply;
    int rc = dt_replica_call (replica, &request, &reply);
    if (rc == 0 && reply.result == SQLITE_READONLY) {
        free (reply.data);
        request.kind = DT_REPLICA_COMMAND;
        rc = dt_replica_call (replica, &request, &reply);
    }
    if (rc != 0 || reply.result != SQLITE_OK) {
        printf ("error: %s\n", reply.data);
    } else {
        fwrite (reply.data, 1, reply.bytes, stdout);
        puts ("ok");
    }
    free (reply.data);
}

static void *s_read_input (void *replica)
{
    for (script_request_t next; (next = script_read (stdin)).kind != SCRIPT_END; fflush (stdout)) {
        if (next.kind == SCRIPT_SQL) {
            s_run_sql (replica, next.text, next.bytes);
        } else if (next.kind == SCRIPT_COMMAND) {
            s_run_command (replica, next.text);
        } else {
            printf ("error: %s\n", next.text);
        }
    }
    return NULL;
}

static int s_fail (const char *error)
{
    fprintf (stderr, "dtsql: %s\n", error);
    return 1;
}

int main (int count, char **words)
{
    const bool creates = count > 1 && strcmp (words[1], "--create") == 0;
    count -= creates;
    words += creates;
    if (count < 3 || count % 2 == 0 || count / 2 > SETTINGS_MAX) {
        fputs ("usage: dtsql [--create] --SETTING VALUE...   (the settings of dtd, such as "
               "--data-dir)\n"
               "It reads SQL with semicolons, `.add ID=PEER,SERVICE` or `.remove ID`.\n",
               stderr);
        return 2;
    }
    dt_server_setting_t settings[SETTINGS_MAX];
    const dt_server_machine_t machine = {.name = "sqlite", .create = sql_machine_new};
    dt_server_options_t options = {
        .settings = settings, .log = s_log, .machines = &machine, .machines_count = 1};
    for (int i = 1; i < count; i += 2) {
        settings[options.settings_count++] =
            (dt_server_setting_t){words[i] + strspn (words[i], "-"), words[i + 1]};
    }
    char error[512] = "cannot start";
    if (creates) {
        return dt_server_create (&options, error, sizeof error) ? s_fail (error) : 0;
    }
    setenv ("TZ", "UTC", 1);
    sigset_t signals;
    sigemptyset (&signals);
    sigaddset (&signals, SIGINT);
    sigaddset (&signals, SIGTERM);
    sigprocmask (SIG_BLOCK, &signals, NULL);

    dt_server_t *node;
    dt_replica_t *replica;
    pthread_t reader;
    if (dt_server_start (&node, &options, error, sizeof error) ||
        dt_replica_open (&replica, node, 1) ||
        pthread_create (&reader, NULL, s_read_input, replica)) {
        return s_fail (error);
    }
    int rc = 0;
    while (rc == 0 && sigtimedwait (&signals, NULL, &(struct timespec){.tv_sec = 1}) < 0) {
        rc = dt_server_check (node);
    }
    _exit (dt_server_stop (&node, TIMEOUT_MS) || rc); // The reader may still wait for a line.
}
