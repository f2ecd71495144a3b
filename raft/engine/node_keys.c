#include "raft/engine/node_keys.h"

#include <string.h>

#include "base/dt_error.h"
#include "raft/engine/node_listen.h"
#include "transport/security/key_file_posix.h"

// Whether a node presents the old pair of a file that has two.
static bool s_presents_old (const key_file_t *file, const curve_keyring_t *before)
{
    if (file->step != KEY_FILE_NO_STEP) {
        return file->step == KEY_FILE_ANNOUNCED;
    }
    // Version 0.2.0 wrote this file. Its procedure switches with the second reading, or a restart.
    return before && !curve_keyring_has (before, &file->own.pairs[0].public_key) &&
           curve_keyring_has (&file->own, &before->pairs[0].public_key);
}

static int s_read (const char *path, const curve_keyring_t *before, curve_keyring_t *keys,
                   const char **state, node_complaint_t *why)
{
    key_file_t file;
    key_file_complaint_t reason;
    int rc = key_file_load (&file, path, KEY_FILE_CLUSTER, &reason);
    if (rc != 0) {
        return node_complain (why, "cluster-key: %s", reason.text);
    }
    *keys = file.own;
    if (keys->count > 1 && s_presents_old (&file, before)) {
        keys->pairs[0] = file.own.pairs[1];
        keys->pairs[1] = file.own.pairs[0];
        *state = file.step == KEY_FILE_ANNOUNCED
                     ? " (the old key) and also accepts the new key; the next step is dtctl key "
                       "rotate --switch"
                     : " (the old key); the key file has no rotation-step line, so the node will "
                       "switch to the new key at its next reload or restart";
    } else if (keys->count > 1) {
        *state = " (the new key) and still accepts the old key; the next step is dtctl key rotate "
                 "--finish";
    }
    key_file_wipe (&file);
    return 0;
}

// The first endpoint that other machines can reach, or NULL.
static const char *s_reachable (const node_config_t *config, bool counts_peers)
{
    if (!node_listen_is_near (config->service)) {
        return config->service;
    }
    return counts_peers && *config->replicate && !node_listen_is_near (config->replicate)
               ? config->replicate
               : NULL;
}

// The endpoint by which other machines reach a node without a cluster key, or NULL.
static const char *s_exposed (const node_config_t *config)
{
    return *config->cluster_key ? NULL : s_reachable (config, true);
}

bool node_keys_need_rules (const node_config_t *config)
{
    return *config->initial_admin ||
           (*config->cluster_key && config->insecure != NODE_INSECURE_YES);
}

static int s_check_plain (const node_config_t *config, node_complaint_t *why)
{
    if (config->allow_plain == NODE_PLAIN_NONE) {
        return 0;
    }
    if (!*config->cluster_key) {
        return node_complain (why, "allow-plain needs the setting cluster-key, because without a "
                                   "cluster key no connection is encrypted. Set cluster-key, or "
                                   "remove allow-plain");
    }
    const char *reachable = s_reachable (config, config->allow_plain == NODE_PLAIN_ALL);
    if (reachable && config->insecure != NODE_INSECURE_YES) {
        return node_complain (why,
                              "insecure is no, but allow-plain lets other machines connect to %s "
                              "without a key. Set insecure to yes until allow-plain is none",
                              reachable);
    }
    return 0;
}

// *state is set while the key is being changed: static text that follows the key in a log line.
static int s_load (const node_config_t *config, const curve_keyring_t *before,
                   curve_keyring_t *keys, const char **state, node_complaint_t *why)
{
    *keys = (curve_keyring_t){0};
    *state = "";
    int rc = before ? 0 : s_check_plain (config, why); // A running node has passed this check.
    if (rc != 0) {
        return rc;
    }
    const char *exposed = s_exposed (config);
    if (exposed && config->insecure != NODE_INSECURE_YES) {
        return node_complain (
            why,
            "insecure: other machines can reach %s, and any client could read and change all data. "
            "Create a cluster key (dtctl key new-cluster FILE) and start every node with "
            "--cluster-key FILE. If you trust the whole network, use --insecure yes",
            exposed);
    }
    return *config->cluster_key ? s_read (config->cluster_key, before, keys, state, why) : 0;
}

int node_keys_load (const node_config_t *config, curve_keyring_t *keys, node_complaint_t *why)
{
    const char *state;
    return s_load (config, NULL, keys, &state, why);
}

int node_keys_reload (const node_config_t *config, const dt_env_t *env,
                      const curve_keyring_t *before, curve_keyring_t *keys, node_complaint_t *why)
{
    const char *state;
    char text[CURVE_KEY_TEXT_BYTES];
    int rc = s_load (config, before, keys, &state, why);
    if (rc == 0) {
        dt_log_info (env, "node", "cluster-key was read again: this node presents %s%s",
                     curve_key_text (&keys->pairs[0].public_key, text), state);
    }
    return rc;
}

int node_keys_begin (const node_config_t *config, const dt_env_t *env, curve_keyring_t *keys)
{
    node_complaint_t why;
    const char *state;
    char text[CURVE_KEY_TEXT_BYTES];
    int rc = s_load (config, NULL, keys, &state, &why);
    const char *exposed = s_exposed (config);
    if (rc != 0) {
        dt_log_error (env, "node", "%s", why.text);
    } else if (*state) {
        dt_log_info (env, "node", "cluster-key is being rotated: this node presents %s%s",
                     curve_key_text (&keys->pairs[0].public_key, text), state);
    } else if (exposed) {
        dt_log_info (env, "node",
                     "whoever reaches %s has full access, because the setting `insecure` is yes",
                     exposed);
    }
    return rc;
}
