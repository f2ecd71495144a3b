#include "dtkv/cli/access/dtctl_admin_socket.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/service/cluster/admin_link.h"

enum {
    PATH_BYTES = 300,
    ASK_MS = 1000, // a node on this machine that is stopped must not hold up the others
};

static const char s_scheme[] = "ipc://";

// Where nodes keep their data: by hand, by scripts/start, by the package.
static const char *const s_folders[] = {"data", "data/node", "data/*/node",
                                        "/var/lib/dongting/node"};

static bool s_answers (const char *endpoint)
{
    char error[DTCTL_ERROR_BYTES];
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = endpoint;
    options.name = "dtctl";
    options.timeout_ms = options.connect_timeout_ms = ASK_MS;
    dt_client_t *client;
    if (dt_client_open (&client, &options, error, sizeof error) != DT_SUCCESS) {
        return false;
    }
    dt_client_close (&client);
    return true;
}

void dtctl_admin_socket_find (dtctl_t *self)
{
    const char *given = getenv ("DTD_DATA_DIR");
    char pattern[PATH_BYTES];
    glob_t sockets = {0};
    if (dtctl_args_has (&self->args, "endpoint")) {
        return;
    }
    if (given && snprintf (pattern, sizeof pattern, "%s/admin.sock", given) < PATH_BYTES) {
        (void) glob (pattern, 0, NULL, &sockets);
    }
    for (size_t i = 0; sockets.gl_pathc == 0 && i < sizeof s_folders / sizeof *s_folders; i++) {
        (void) snprintf (pattern, sizeof pattern, "%s/admin.sock", s_folders[i]);
        (void) glob (pattern, 0, NULL, &sockets);
    }
    bool found = false;
    for (size_t i = sockets.gl_pathc; i-- > 0 && !found;) {
        size_t bytes = strlen (sockets.gl_pathv[i]) + sizeof s_scheme;
        char *endpoint = dt_malloc (bytes);
        (void) snprintf (endpoint, bytes, "%s%s", s_scheme, sockets.gl_pathv[i]);
        free (self->endpoints);
        self->endpoints = endpoint;
        found = sockets.gl_pathc > 1 && s_answers (endpoint);
    }
    globfree (&sockets);
}

bool dtctl_admin_socket_must_relay (dtctl_t *self, dt_group_node_t *leader)
{
    *leader = (dt_group_node_t){0};
    if (strncmp (self->endpoints, s_scheme, strlen (s_scheme)) != 0) {
        return false;
    }
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    const dt_call_options_t options = {.group = self->group, .timeout_ms = ASK_MS};
    const bool is_known = admin_read_config (self->client, options, config, NULL) == DT_SUCCESS;
    for (uint32_t i = 0; is_known && i < config->members_count; i++) {
        if (config->members[i].id == config->leader) {
            *leader = config->members[i];
        }
    }
    free (config);
    return leader->id != self->limits.node_id;
}

void dtctl_admin_socket_advise (void)
{
    dtctl_complain (
        "access init works only through a node's admin socket: run it on the node's machine, "
        "as root or as the node's user, with --endpoint ipc://DATA-DIR/admin.sock");
}
