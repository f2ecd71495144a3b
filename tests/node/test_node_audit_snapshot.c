// A whole node: no snapshot is complete before the audit file is on the disk.
//
// The log may forget the entries that a snapshot stands for, and nobody could write their lines again.
// This program has an fdatasync of its own, which makes the audit file slow and notes how much of it
// a power cut would leave.

#include <check.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "dtkv/client/dt_client.h"
#include "raft/engine/dt_server.h"
#include "tests/run_suite.h"
#include "tests/temporary_directory.h"

enum { WAIT_MS = 30000, SYNC_US = 500000 };

// libzmq is not built with the sanitizer, which does not see how it hands messages over.
const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

static char s_place[32];
static char s_audit[64];
static atomic_long s_durable_bytes; // of the audit file

int fdatasync (int fd)
{
    struct stat file, audit;
    if (fstat (fd, &file) != 0 || stat (s_audit, &audit) != 0 || file.st_ino != audit.st_ino ||
        file.st_dev != audit.st_dev) {
        return (int) syscall (SYS_fdatasync, fd);
    }
    usleep (SYNC_US);
    atomic_store (&s_durable_bytes, (long) file.st_size);
    return 0;
}

static bool s_is_durable (const char *wanted)
{
    static char text[16384];
    size_t bytes = (size_t) atomic_load (&s_durable_bytes);
    ck_assert_uint_lt (bytes, sizeof text);
    FILE *file = fopen (s_audit, "r");
    ck_assert_ptr_nonnull (file);
    text[fread (text, 1, bytes, file)] = 0;
    fclose (file);
    return strstr (text, wanted) != NULL;
}

static void s_begin (void)
{
    temporary_directory (s_place, sizeof s_place);
    snprintf (s_audit, sizeof s_audit, "%s/audit", s_place);
}

static void s_end (void)
{
    char command[64];
    snprintf (command, sizeof command, "rm -r %s", s_place);
    ck_assert_int_eq (system (command), 0);
}

START_TEST (a_snapshot_waits_for_the_audit_file)
{
    char directory[64], service[80], error[200] = "";
    snprintf (directory, sizeof directory, "%s/data", s_place);
    snprintf (service, sizeof service, "ipc://@%s", directory);
    const dt_server_setting_t settings[] = {
        {"data-dir", directory}, {"service", service}, {"audit-file", s_audit}};
    const dt_server_options_t node_options = {.settings = settings, .settings_count = 3};
    dt_server_t *node;
    ck_assert_msg (dt_server_start (&node, &node_options, error, sizeof error) == 0, "%s", error);
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = service;
    options.timeout_ms = options.connect_timeout_ms = WAIT_MS;
    dt_client_t *client;
    ck_assert_int_eq (dt_client_open (&client, &options, error, sizeof error), DT_SUCCESS);

    // The second snapshot must not take the sync of the first for its own.
    static const char *const keys[] = {"one-key", "another-key"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        ck_assert_int_eq (dt_client_put (client, dt_text (keys[i]), dt_text ("1"), NULL, NULL),
                          DT_SUCCESS);
        ck_assert_int_eq (dt_client_snapshot_take (client, NULL, NULL), DT_SUCCESS);
        ck_assert_msg (s_is_durable (keys[i]), "a power cut now would lose the line of %s",
                       keys[i]);
    }
    dt_client_close (&client);
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("node_audit_snapshot");
    tcase_add_checked_fixture (tcase, s_begin, s_end);
    tcase_add_test (tcase, a_snapshot_waits_for_the_audit_file);
    Suite *suite = suite_create ("node_audit_snapshot");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
