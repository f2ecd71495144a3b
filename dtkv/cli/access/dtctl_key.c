// dtctl_key - the command key: files with keys for clusters and clients. It asks no node.

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_key_file.h"
#include "transport/security/curve_key_read.h"
#include "transport/security/key_file_posix.h"

// Read a file of any kind. Returns 0, or an exit code after complaining.
static int s_load (key_file_t *file, const char *path, key_file_kind_t wanted)
{
    key_file_complaint_t why;
    int rc = key_file_load (file, path, wanted, &why);
    if (rc == 0) {
        return 0;
    }
    dtctl_complain ("%s", why.text);
    return rc == DT_ERR_NOT_FOUND ? DTCTL_EXIT_NOT_FOUND : DTCTL_EXIT_USAGE;
}

// --- what is shown -------------------------------------------------------------------------------

static void s_show_text (dtctl_t *self, const char *name, const char *value)
{
    if (*value) {
        dtctl_output_simple (self->out, "%-14s ", name);
        dtctl_output_simple_bytes (self->out, value, strlen (value));
        dtctl_output_simple (self->out, "\n");
    }
    dtctl_output_text (self->out, name, value);
}

static void s_show_key (dtctl_t *self, const char *name, const curve_key_t *key, bool is_there)
{
    char text[CURVE_KEY_TEXT_BYTES] = "";
    s_show_text (self, name, is_there ? curve_key_text (key, text) : text);
}

// Public parts only.
static void s_show (dtctl_t *self, const key_file_t *file, const char *path)
{
    static const char *const kinds[] = {"", "cluster", "client"};
    const curve_keyring_t *own = &file->own;
    dtctl_output_begin (self->out);
    s_show_text (self, "file", path);
    s_show_text (self, "kind", kinds[file->kind]);
    s_show_text (self, "name", file->name);
    s_show_key (self, "public_key", &own->pairs[0].public_key, true);
    s_show_key (self, "old_key", &own->pairs[1].public_key, own->count > 1);
    s_show_key (self, "cluster_key", &file->cluster_keys[0], file->cluster_key_count > 0);
    s_show_key (self, "cluster_key_2", &file->cluster_keys[1], file->cluster_key_count > 1);
    s_show_text (self, "endpoints", file->endpoints);
    s_show_text (self, "rotation_step", key_file_step_name (file->step));
    dtctl_output_end (self->out);
}

// Write a file and show it; wipes it.
static int s_save (dtctl_t *self, key_file_t *file, const char *path, bool replace)
{
    int rc = dtctl_key_file_save (file, path, replace);
    if (rc == 0) {
        s_show (self, file, path);
    }
    key_file_wipe (file);
    return rc;
}

// --- whom a client trusts ------------------------------------------------------------------------

// Public keys as they are: KEY or KEY,KEY. False: it is none.
static bool s_read_keys (key_file_t *file, const char *text)
{
    curve_key_t keys[CURVE_KEYRING_PAIRS];
    size_t count = 0;
    for (size_t bytes; text; text = text[bytes] ? text + bytes + 1 : NULL) {
        char key[CURVE_KEY_TEXT_BYTES + 1];
        bytes = strcspn (text, ",");
        (void) snprintf (key, sizeof key, "%.*s", (int) bytes, text);
        if (count == CURVE_KEYRING_PAIRS || curve_key_read (&keys[count++], key) != NULL) {
            return false;
        }
    }
    memcpy (file->cluster_keys, keys, count * sizeof *keys);
    file->cluster_key_count = count;
    return true;
}

// Take the cluster's public keys, and where its nodes are if that is told, from its own file, its
// public half, or the file of another client.
static int s_read_cluster_file (key_file_t *file, const char *path)
{
    key_file_t from;
    int rc = s_load (&from, path, KEY_FILE_UNKNOWN);
    if (rc != 0) {
        return rc;
    }
    if (from.kind == KEY_FILE_CLIENT && from.cluster_key_count == 0) {
        dtctl_complain ("the client key file %s does not contain the cluster's public key; give "
                        "the cluster key file or its public key instead",
                        path);
        rc = DTCTL_EXIT_USAGE;
    } else if (from.kind == KEY_FILE_CLIENT) {
        file->cluster_key_count = from.cluster_key_count;
        memcpy (file->cluster_keys, from.cluster_keys, sizeof from.cluster_keys);
        if (!*file->endpoints) {
            memcpy (file->endpoints, from.endpoints, sizeof file->endpoints);
        }
    } else {
        file->cluster_key_count = from.own.count;
        for (size_t i = 0; i < from.own.count; i++) {
            file->cluster_keys[i] = from.own.pairs[i].public_key;
        }
    }
    key_file_wipe (&from);
    return rc;
}

static int s_take_cluster (dtctl_t *self, key_file_t *file, const char *text)
{
    if (!dtctl_key_file_is_meant (text) && s_read_keys (file, text)) {
        return 0;
    }
    if (access (text, F_OK) != 0) {
        return dtctl_usage (self,
                            "%s is neither a file nor a cluster's public key (64 digits, as "
                            "printed by dtctl key show)",
                            text);
    }
    return s_read_cluster_file (file, text);
}

// Where the nodes are, if --endpoint says it.
static int s_take_endpoints (dtctl_t *self, key_file_t *file)
{
    // A socket of this machine says nothing to others.
    if (!dtctl_args_value (&self->args, "endpoint") || strncmp (self->endpoints, "ipc:", 4) == 0) {
        return 0;
    }
    if (strlen (self->endpoints) >= sizeof file->endpoints || strchr (self->endpoints, '"')) {
        return dtctl_usage (self, "--endpoint is too long to be stored in a key file");
    }
    strcpy (file->endpoints, self->endpoints);
    return 0;
}

// --- the verbs -----------------------------------------------------------------------------------

static int s_new_cluster (dtctl_t *self, const char *path)
{
    key_file_t file = {.kind = KEY_FILE_CLUSTER, .own.count = 1};
    int rc = dtctl_key_file_make_pair (&file.own.pairs[0]);
    return rc ? rc : s_save (self, &file, path, dtctl_args_has (&self->args, "force"));
}

static int s_take_name (dtctl_t *self, key_file_t *file)
{
    const char *name = dtctl_args_value (&self->args, "name");
    size_t bytes = name ? strlen (name) : 0;
    for (size_t i = 0; i < bytes; i++) {
        if ((unsigned char) name[i] < ' ' || name[i] == '"' || bytes >= sizeof file->name) {
            return dtctl_usage (self,
                                "--name must be at most %zu bytes long and must not contain quotes",
                                sizeof file->name - 1);
        }
        file->name[i] = name[i];
    }
    return 0;
}

static int s_new (dtctl_t *self, const char *path)
{
    key_file_t file = {.kind = KEY_FILE_CLIENT, .own.count = 1};
    const char *cluster = dtctl_args_value (&self->args, "cluster");
    int rc = s_take_name (self, &file);
    rc = rc ? rc : s_take_endpoints (self, &file);
    rc = rc || !cluster ? rc : s_take_cluster (self, &file, cluster);
    rc = rc ? rc : dtctl_key_file_make_pair (&file.own.pairs[0]);
    rc = rc ? rc : s_save (self, &file, path, dtctl_args_has (&self->args, "force"));
    if (rc == 0 && !cluster) {
        dtctl_complain ("note: before you use this client key, add the cluster's public key to it "
                        "with dtctl key trust");
    }
    return rc;
}

int dtctl_key_make (dtctl_t *self, const char *path)
{
    int error = dtctl_key_file_make_folders (path);
    if (error) {
        dtctl_complain ("cannot create the directory for %s: %s", path, strerror (error));
        return DTCTL_EXIT_ERROR;
    }
    return s_new (self, path);
}

static int s_show_file (dtctl_t *self, const char *path)
{
    key_file_t file;
    int rc = s_load (&file, path, KEY_FILE_UNKNOWN);
    if (rc == 0) {
        s_show (self, &file, path);
        key_file_wipe (&file);
    }
    return rc;
}

static int s_trust (dtctl_t *self, const char *path)
{
    key_file_t file;
    int rc = s_load (&file, path, KEY_FILE_UNKNOWN);
    if (rc != 0) {
        return rc;
    }
    if (file.kind == KEY_FILE_CLUSTER || file.is_public) {
        dtctl_complain ("%s is not the key of a client; give a client key file", path);
        rc = DTCTL_EXIT_USAGE;
    }
    file.kind = KEY_FILE_CLIENT;
    rc = rc ? rc : s_take_endpoints (self, &file);
    rc = rc ? rc : s_take_cluster (self, &file, self->args.arguments[2]);
    rc = rc ? rc : s_save (self, &file, path, true);
    key_file_wipe (&file);
    return rc;
}

static int s_rotate_announce (dtctl_t *self, key_file_t *file, const char *path)
{
    curve_keyring_t *own = &file->own;
    if (own->count == CURVE_KEYRING_PAIRS) {
        dtctl_complain ("%s already has a new key and an old key: complete that rotation first, "
                        "with %s--finish",
                        path, file->step == KEY_FILE_ANNOUNCED ? "--switch and then " : "");
        return DTCTL_EXIT_PRECONDITION;
    }
    own->pairs[1] = own->pairs[0];
    own->count = 2;
    file->step = KEY_FILE_ANNOUNCED;
    int rc = dtctl_key_file_make_pair (&own->pairs[0]);
    return rc ? rc : s_save (self, file, path, true);
}

static int s_rotate_switch (dtctl_t *self, key_file_t *file, const char *path)
{
    if (file->own.count == 1) {
        dtctl_complain ("%s has no new key to switch to: add one with dtctl key rotate %s", path,
                        path);
        return DTCTL_EXIT_PRECONDITION;
    }
    file->step = KEY_FILE_SWITCHED;
    return s_save (self, file, path, true);
}

static int s_rotate_finish (dtctl_t *self, key_file_t *file, const char *path)
{
    curve_keyring_t *own = &file->own;
    if (own->count == 1) {
        dtctl_complain ("%s has only one key pair: there is no rotation to finish", path);
        return 0;
    }
    if (file->step == KEY_FILE_ANNOUNCED) {
        dtctl_complain (
            "%s still presents its old key, so removing that key would split the cluster: "
            "run dtctl key rotate --switch %s and reload all nodes first",
            path, path);
        return DTCTL_EXIT_PRECONDITION;
    }
    curve_wipe (&own->pairs[1], sizeof own->pairs[1]);
    own->count = 1;
    file->step = KEY_FILE_NO_STEP;
    return s_save (self, file, path, true);
}

static int s_rotate (dtctl_t *self, const char *path)
{
    bool switches = dtctl_args_has (&self->args, "switch");
    bool finishes = dtctl_args_has (&self->args, "finish");
    if (switches && finishes) {
        return dtctl_usage (self, "key rotate: --switch and --finish are separate steps; reload "
                                  "all nodes between them");
    }
    key_file_t file;
    int rc = s_load (&file, path, KEY_FILE_CLUSTER);
    if (rc != 0) {
        return rc;
    }
    rc = switches   ? s_rotate_switch (self, &file, path)
         : finishes ? s_rotate_finish (self, &file, path)
                    : s_rotate_announce (self, &file, path);
    key_file_wipe (&file);
    return rc;
}

typedef struct {
    dtctl_action_t base;
    int (*run) (dtctl_t *self, const char *path);
    // For the user's own file. NULL: it needs a file.
    int (*run_own) (dtctl_t *self, const char *path);
} s_verb_t;

static int s_run_own (dtctl_t *self, const s_verb_t *verb)
{
    char *path = dtctl_key_file_own ();
    if (!path) {
        return dtctl_usage (
            self, "key %s: there is no home directory for the default key file; give a FILE",
            verb->base.name);
    }
    int rc = verb->run_own (self, path);
    free (path);
    return rc;
}

static int dtctl_key (dtctl_t *self)
{
    static const s_verb_t verbs[] = {
        {{"new-cluster", "force"}, s_new_cluster, NULL},
        {{"new", "cluster name force"}, s_new, dtctl_key_make},
        {{"show", ""}, s_show_file, s_show_file},
        {{"trust", ""}, s_trust, NULL},
        {{"rotate", "switch finish"}, s_rotate, NULL},
        {.base.name = NULL},
    };
    const s_verb_t *verb = dtctl_take_action (
        self, verbs, sizeof *verbs,
        "unknown subcommand; use new-cluster, new, show, trust or rotate", "does not accept");
    if (!verb) {
        return DTCTL_EXIT_USAGE;
    }
    const size_t files = self->args.arguments_count - 1;
    const bool has_cluster = verb->run == s_trust;
    if (files == 0 && verb->run_own) {
        return s_run_own (self, verb);
    }
    if (files != (has_cluster ? 2 : 1)) {
        return dtctl_usage (self, "key %s needs %s", verb->base.name,
                            has_cluster ? "two arguments: a client key file, and either the "
                                          "cluster key file or the cluster's public key"
                                        : "one file");
    }
    return verb->run (self, self->args.arguments[1]);
}

// clang-format off
static const dtctl_flag_t s_key_flags[] = {
    {"cluster", 0, "FILE",
     "new: the cluster key that the client will trust (a key file or a public key)", false},
    {"name", 0, "TEXT", "new: the name of the key's owner", false},
    {"force", 0, NULL, "new, new-cluster: overwrite an existing file; the key in it is lost",
     false},
    {"switch", 0, NULL, "rotate: make the nodes start using the new key", false},
    {"finish", 0, NULL, "rotate: remove the old key", false},
    {0},
};

const dtctl_command_t dtctl_command_key = {
    "key", DTCTL_SECTION_SECURITY, "new-cluster|new|show|trust|rotate [FILE...]",
    "create and rotate the client keys and cluster keys that encrypt connections",
    "Works on local files and does not contact a node. It prints only public keys. Secret keys stay\n"
    "in files that only their owner can read.\n"
    "\n"
    "new-cluster FILE    create the cluster key. Copy the file to every node, and nowhere else\n"
    "new [FILE]          create a client key (default: ~/.config/dongting/key)\n"
    "show [FILE]         print the contents of a key file, without the secrets\n"
    "trust FILE CLUSTER  make the client key file FILE trust a cluster key. CLUSTER is the cluster key\n"
    "                    file, its public key, or two public keys as NEW,OLD during a rotation\n"
    "rotate FILE         change the cluster key in three steps. After each step, copy the file\n"
    "                    to all nodes and reload them. First, run it without a flag to add a new key.\n"
    "                    Once all clients trust the new key, run it with --switch to start using that\n"
    "                    key. Finally, run it with --finish to remove the old key\n"
    "\n"
    "  dtctl key new-cluster cluster.key\n"
    "  dtctl key new alice.key --name alice --cluster cluster.key -e db1,db2,db3\n"
    "  dtctl --key alice.key ls\n",
    s_key_flags, 1, 3, dtctl_key};
// clang-format on
