#include "raft/engine/node_own_key.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "raft/engine/node_file.h"
#include "transport/security/curve_zmq.h"
#include "transport/security/key_file_posix.h"

static const char s_part[] = "node"; // in log lines

enum { PATH_BYTES = PATH_MAX + 16 };

static void s_path (const node_config_t *config, const char *name, char path[PATH_BYTES])
{
    snprintf (path, PATH_BYTES, "%s/%s", node_config_data_dir (config), name);
}

// Put a new pair before the newest one, if there is one.
static int s_make (const node_config_t *config, curve_keyring_t *own)
{
    key_file_t file = {.own.count = own->count > 0 ? 2 : 1};
    dt_buffer_t text = {0};
    snprintf (file.name, sizeof file.name, "node %u", config->node_id);
    dt_buffer_reserve (&text, KEY_FILE_BYTES_MAX); // it must not grow: secrets would stay behind
    file.own.pairs[1] = own->pairs[0];
    int rc = curve_zmq_make_pair (&file.own.pairs[0]);
    if (rc == 0) {
        key_file_format (&file, &text);
        // others note it: it must last
        rc = node_file_write (node_config_data_dir (config), "node.key", &text);
    }
    if (rc == 0) {
        *own = file.own;
    }
    key_file_wipe (&file);
    curve_wipe (text.data, text.bytes);
    dt_buffer_deinit (&text);
    return rc;
}

static int s_load (const node_config_t *config, curve_keyring_t *own, key_file_complaint_t *why)
{
    char path[PATH_BYTES];
    key_file_t file;
    s_path (config, "node.key", path);
    int rc = key_file_load (&file, path, KEY_FILE_UNKNOWN, why);
    if (rc == 0) {
        *own = file.own;
        key_file_wipe (&file);
    }
    return rc;
}

int node_own_key_load (const node_config_t *config, const dt_env_t *env, curve_keyring_t *own)
{
    key_file_complaint_t why;
    *own = (curve_keyring_t){0};
    int rc = s_load (config, own, &why);
    if (rc == DT_ERR_NOT_FOUND) {
        rc = s_make (config, own);
        (void) key_file_complain (&why, "cannot create %s/node.key: %s", config->data_dir,
                                  strerror (errno));
    }
    if (rc != 0) {
        dt_log_error (env, s_part, "%s", why.text);
    }
    return rc;
}

int node_own_key_renew (const node_config_t *config, const dt_env_t *env, bool is_known,
                        curve_keyring_t *own, node_complaint_t *why)
{
    char trigger[PATH_BYTES], text[CURVE_KEY_TEXT_BYTES];
    key_file_complaint_t reason;
    s_path (config, "new-key", trigger);
    if (access (trigger, F_OK) != 0) {
        return 0;
    }
    if (s_load (config, own, &reason) != 0) {
        return node_complain (why, "new-key: %s", reason.text);
    }
    if (own->count > 1 && !is_known) {
        curve_wipe (own, sizeof *own);
        return node_complain (why, "new-key: the previous change of the node key has not reached "
                                   "all nodes yet; reload again when all nodes are running");
    }
    if (s_make (config, own) != 0) {
        int error = errno;
        curve_wipe (own, sizeof *own);
        return node_complain (why, "new-key: cannot write node.key: %s", strerror (error));
    }
    (void) unlink (trigger);
    dt_log_info (env, s_part,
                 "this node has a new key, %s; the node will start using this node key once all of "
                 "its groups have recorded it",
                 curve_key_text (&own->pairs[0].public_key, text));
    return 0;
}
