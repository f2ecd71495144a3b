#include "dtkv/server/dtd/dtd_first_rules.h"

#include <string.h>

#include "dtkv/client/dt_client.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_access.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/security/curve_key_read.h"

#define MS(n) (INT64_C (1000000) * (n))

#define ADMIN          DTKV_ACCESS_PATH_WHO ".admin"
#define GATEWAY        DTKV_ACCESS_PATH_WHO ".gateway"
#define GATEWAY_GRANTS "all etcd\nall etcd-auth\nall etcd-members\noperate\n"

enum { ASK_MS = 5000, RETRY_MS = 100, PATIENCE_MS = 10000, REMIND_MS = 60000 };

static int s_read_key (const char *setting, const char *text, curve_key_t *key,
                       node_complaint_t *why)
{
    if (*text && curve_key_read (key, text) != NULL) {
        return node_complain (
            why, "%s: give the public_key that dtctl key show prints for a client key file",
            setting);
    }
    return 0;
}

int dtd_first_rules_check (const node_config_t *config, node_complaint_t *why)
{
    if (!*config->initial_admin) {
        return *config->initial_gateway
                   ? node_complain (why, "initial-gateway: also set initial-admin")
                   : 0;
    }
    if (!*config->cluster_key) {
        return node_complain (why, "initial-admin: also set cluster-key, because a node without it "
                                   "cannot identify clients");
    }
    curve_key_t admin = {0}, gateway = {0};
    int rc = s_read_key ("initial-admin", config->initial_admin, &admin, why);
    rc = rc ? rc : s_read_key ("initial-gateway", config->initial_gateway, &gateway, why);
    if (rc == 0 && memcmp (&admin, &gateway, sizeof admin) == 0) {
        return node_complain (
            why, "initial-gateway: the gateway and the administrator need different client keys");
    }
    return rc;
}

void dtd_first_rules_warn_of_restore (const node_config_t *config, const dt_env_t *env)
{
    if (*config->initial_admin) {
        dt_log_warn (env, "dtd",
                     "if the backup has access rules, initial-admin and initial-gateway are "
                     "ignored. If their keys are new, register them after the start, with dtctl "
                     "access init and dtctl access add");
    }
}

// `key_text` may be NULL.
static void s_write_put (dt_buffer_t *body, const char *path, const char *key_text,
                         const char *grants)
{
    curve_key_t key;
    char digits[CURVE_KEY_TEXT_BYTES];
    dt_buffer_t rule = {0};
    if (key_text && curve_key_read (&key, key_text) == NULL) {
        dt_buffer_printf (&rule, "key %s\n", curve_key_text (&key, digits));
    }
    dt_buffer_printf (&rule, "%s", grants);
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, PROTOCOL_PUT);
    msgpack_write_array (body, 3);
    msgpack_write_text (body, path);
    msgpack_write_text (body, (const char *) rule.data);
    msgpack_write_uint (body, DT_PARENTS);
    dt_buffer_deinit (&rule);
}

// A request can create only one principal, so the gateway comes first, and gets its key with the
// administrator. The conditions keep a late attempt from bringing back a key that has been revoked.
static void s_write_transaction (dt_buffer_t *body, const node_config_t *config, bool is_second)
{
    const bool has_gateway = *config->initial_gateway;
    const bool has_admin = is_second || !has_gateway;
    msgpack_write_array (body, 3);
    msgpack_write_array (body, is_second ? 2 : 1);
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, DTKV_IF_ABSENT);
    msgpack_write_text (body, is_second ? ADMIN : DTKV_ACCESS_PATH);
    if (is_second) {
        msgpack_write_array (body, 3);
        msgpack_write_uint (body, DTKV_IF_VERSION);
        msgpack_write_text (body, GATEWAY);
        msgpack_write_uint (body, 1);
    }
    msgpack_write_array (body, has_gateway && has_admin ? 2 : 1);
    if (has_gateway) {
        s_write_put (body, GATEWAY, is_second ? config->initial_gateway : NULL, GATEWAY_GRANTS);
    }
    if (has_admin) {
        s_write_put (body, ADMIN, config->initial_admin, "admin .\n");
    }
    msgpack_write_array (body, 0);
}

static int s_submit (const node_config_t *config, node_t *node, bool is_second)
{
    dt_buffer_t body = {0};
    s_write_transaction (&body, config, is_second);
    const atomic_bool is_abandoned = false;
    const raft_call_t call = {.node_id = config->node_id,
                              .group_id = config->groups_count > 0 ? config->groups[0] : 0,
                              .operation = PROTOCOL_TRANSACTION,
                              .body = body.data,
                              .bytes = body.bytes};
    raft_call_reply_t reply = {0};
    const int rc = node_ask (node, &(raft_calls_question_t){call, ASK_MS, &is_abandoned}, &reply);
    dt_buffer_deinit (&reply.body);
    dt_buffer_deinit (&body);
    return rc ? rc : reply.code;
}

void dtd_first_rules_watch (dtd_first_rules_t *self, const node_config_t *config, node_t *node,
                            const dt_env_t *env)
{
    if (!node_needs_first_rules (node)) {
        *self = (dtd_first_rules_t){0};
        return;
    }
    const int64_t now_ns = env->now_ns (env);
    if (now_ns < self->try_ns) {
        return;
    }
    if (!*config->initial_admin) {
        self->try_ns = now_ns + MS (REMIND_MS);
        dt_log_warn (env, "dtd",
                     "this node serves only its admin socket, because its encrypted cluster has no "
                     "access rules. Run: dtctl --endpoint %s access init FILE --cluster %s. To "
                     "serve everyone who has the cluster's public key, set insecure = yes instead",
                     node_admin_socket (node), config->cluster_key);
        return;
    }
    int rc = s_submit (config, node, false);
    rc = rc || !*config->initial_gateway ? rc : s_submit (config, node, true);
    self->try_ns =
        now_ns + MS (rc >= 0 ? PATIENCE_MS : RETRY_MS); // The store has answered, or not.
    self->warn_ns = self->warn_ns ? self->warn_ns : now_ns + MS (PATIENCE_MS);
    if (now_ns >= self->warn_ns) {
        self->warn_ns = now_ns + MS (REMIND_MS);
        dt_log_warn (env, "dtd",
                     "this node serves no clients, because initial-admin is set and no client key "
                     "is registered. If the first group has a leader, run dtctl access init FILE");
    }
}
