#include "raft/engine/node_console.h"

#include <string.h>

#include "raft/engine/node_listen.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"

static bool s_is_prefix (const char *text)
{
    const bool hides_api = strncmp (text, "/v1", 3) == 0 && (!text[3] || text[3] == '/');
    return *text == '/' && !text[strspn (text, NAME_CHARACTERS "/")] && !strstr (text, "//") &&
           !hides_api;
}

static int s_check_key (const node_config_t *config, const char *setting, const char *endpoint,
                        node_complaint_t *why)
{
    if (node_listen_is_near (endpoint) || *config->cluster_key ||
        config->insecure == NODE_INSECURE_YES) {
        return 0;
    }
    return node_complain (why,
                          "%s: everyone who reaches %s would have full access. Set "
                          "cluster-key, or set insecure = yes if that is intended",
                          setting, endpoint);
}

int node_console_check (node_config_t *config, node_complaint_t *why)
{
    char *prefix = config->console_prefix;
    for (size_t bytes = strlen (prefix); bytes > 0 && prefix[bytes - 1] == '/'; bytes--) {
        prefix[bytes - 1] = 0;
    }
    if (*prefix && !s_is_prefix (prefix)) {
        return node_complain (why, "console-prefix: give a path such as /dongting, of letters, "
                                   "digits, '-' and '_', that does not begin with /v1");
    }
    if (config->console_hosts[strspn (config->console_hosts, NAME_CHARACTERS "., ")]) {
        return node_complain (why, "console-hosts: give host names without a scheme, port or "
                                   "wildcard, such as config.example.com,backend");
    }
    if (!*config->console_cert != !*config->console_key) {
        return node_complain (why, "console-cert and console-key must be given together");
    }
    const int rc = s_check_key (config, "zmq-api", config->zmq_api, why);
    if (rc != 0 || node_listen_is_near (config->console)) {
        return rc;
    }
    if (!*config->console_cert) {
        return node_complain (
            why,
            "console: other machines can reach %s, and HTTP does not encrypt. Set console-cert and "
            "console-key, or listen on tcp://127.0.0.1:9334 and use ssh -L 9334:127.0.0.1:9334",
            config->console);
    }
    return s_check_key (config, "console", config->console, why);
}
