#include "tests/client/node_fixture.h"
#include "tests/temporary_directory.h"

#include <check.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char s_place[64];

static int s_unlink (const char *path, const struct stat *status, int kind, struct FTW *where)
{
    (void) status;
    (void) kind;
    (void) where;
    return remove (path);
}

dt_server_t *node_fixture_start (const char *name, const char *value)
{
    char directory[128], service[160], error[200] = "";
    if (!s_place[0]) {
        temporary_directory (s_place, sizeof s_place);
    }
    snprintf (directory, sizeof directory, "%s/n", s_place);
    snprintf (service, sizeof service, "ipc://@%s", directory);
    const dt_server_setting_t settings[] = {
        {"data-dir", directory}, {"service", service}, {"disk-reserve", "1MiB"}, {name, value}};
    dt_server_t *node;
    int rc = dt_server_start (
        &node, &(dt_server_options_t){.settings = settings, .settings_count = value ? 4 : 3}, error,
        sizeof error);
    ck_assert_msg (rc == 0, "%s", error);
    ck_assert_int_eq (dt_server_wait_ready (node, NODE_FIXTURE_WAIT_MS), 0);
    return node;
}

dt_client_options_t node_fixture_options (const dt_server_t *node)
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = dt_server_endpoint (node);
    options.timeout_ms = options.connect_timeout_ms = NODE_FIXTURE_WAIT_MS;
    return options;
}

void node_fixture_end (dt_server_t **node_p)
{
    dt_server_stop (node_p, NODE_FIXTURE_WAIT_MS);
    nftw (s_place, s_unlink, 16, FTW_DEPTH | FTW_PHYS);
    s_place[0] = 0;
}
