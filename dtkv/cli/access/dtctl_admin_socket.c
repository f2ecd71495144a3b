#include "dtkv/cli/access/dtctl_admin_socket.h"

#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_group.h"

enum {
    PATH_BYTES = 300,
    ASK_MS = 1000, // a node on this machine that is stopped must not hold up the others
};

static const char s_scheme[] = "ipc://";

// Where nodes keep their data: by hand, by scripts/start, by the package.
static const char *const s_folders[] = {"data", "data/node", "data/*/node",
                                        "/var/lib/dongting/node"};

// Who leads, as a client's node knows it. False: it does not know.
static bool s_find_leader (dtctl_t *self, dt_client_t *client, dt_group_node_t *leader)
{
    const dt_call_options_t options = {.group = self->group, .timeout_ms = ASK_MS};
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    *leader = (dt_group_node_t){0};
    if (dt_code_is_success (dt_client_group_get (client, &options, &result)) &&
        dt_result_group (result, config)) {
        leader->id = config->leader;
        for (uint32_t i = 0; i < config->members_count; i++) {
            if (config->members[i].id == config->leader) {
                *leader = config->members[i];
            }
        }
    }
    dt_result_free (&result);
    free (config);
    return leader->id != 0;
}

static int s_open (dtctl_secret_t *secret, const char *endpoint, dt_client_t **client)
{
    char error[DTCTL_ERROR_BYTES];
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = endpoint;
    options.name = "dtctl";
    options.timeout_ms = options.connect_timeout_ms = ASK_MS;
    return dtctl_open (secret, client, &options, error, sizeof error);
}

static bool s_leads (dtctl_t *self, const char *endpoint)
{
    dtctl_secret_t plain = {.is_plain = true};
    dt_client_t *client;
    dt_limits_t limits = {0};
    dt_group_node_t leader;
    if (s_open (&plain, endpoint, &client) != DT_SUCCESS) {
        return false;
    }
    bool leads = s_find_leader (self, client, &leader) &&
                 dt_client_limits (client, &limits) == DT_SUCCESS && limits.node_id == leader.id;
    dt_client_close (&client);
    return leads;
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
        found = sockets.gl_pathc > 1 && s_leads (self, endpoint);
    }
    globfree (&sockets);
}

void dtctl_admin_socket_lead (dtctl_t *self, const char *key)
{
    dt_group_node_t leader;
    const uint32_t me = self->limits.node_id;
    if (strncmp (self->endpoints, s_scheme, strlen (s_scheme)) != 0 ||
        !s_find_leader (self, self->client, &leader) || leader.id == me || !*leader.service) {
        return;
    }
    key_file_complaint_t why;
    dtctl_secret_t secret;
    dt_client_t *client;
    if (dtctl_secret_init (&secret, key, &why) != 0) {
        dtctl_secret_deinit (&secret);
        secret.is_plain = true; // it knows no cluster: this one does not encrypt
    }
    if (s_open (&secret, leader.service, &client) == DT_SUCCESS) {
        const dt_call_options_t options = {.group = self->group, .timeout_ms = self->timeout_ms};
        if (dt_code_is_success (dt_client_group_transfer (client, me, &options, NULL, NULL))) {
            dtctl_complain ("note: node %" PRIu32
                            " leads now; dtctl transferred the leadership to it from node %" PRIu32,
                            me, leader.id);
        }
        dt_client_close (&client);
    }
    dtctl_secret_deinit (&secret);
}

void dtctl_admin_socket_advise (void)
{
    dtctl_complain (
        "access init works only through a node's admin socket: run it on the node's machine, "
        "as root or as the node's user, with --endpoint ipc://DATA-DIR/admin.sock");
}

void dtctl_admin_socket_complain (dtctl_t *self)
{
    dt_group_node_t leader;
    if (!self->client || !s_find_leader (self, self->client, &leader) ||
        leader.id == self->limits.node_id) {
        return;
    }
    dtctl_complain ("note: this command must run on the leader, because an admin socket reaches "
                    "only its own node; node %" PRIu32 " leads: do it on its machine, %s",
                    leader.id, *leader.service ? leader.service : "whose address is not known");
}
