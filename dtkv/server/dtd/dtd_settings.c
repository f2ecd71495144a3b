#include "dtkv/server/dtd/dtd_settings.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/engine/node_file.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

static const char s_file[] = "settings"; // in the data directory

struct dtd_settings {
    int argc; // what the process was started with, to read the sources again
    char **argv;
    raft_node_settings_t steered;
    pthread_mutex_t lock; // of what follows; held while a file is written
    dtd_config_t *config; // what holds
    node_texts_t given;   // what the sources say of settings that can change; as are the next two
    node_texts_t set[2];  // by operators: until the process ends, and for good
    node_t *node;         // NULL: it does not run yet
    dt_env_t *env;        // the same
};

enum { FOR_NOW, FOR_GOOD };

static void s_replace (node_texts_t *texts, int at, const char *value, node_source_t source)
{
    char *copy = value ? dt_strdup (value) : NULL;
    free (texts->values[at]);
    texts->values[at] = copy;
    texts->sources[at] = source;
}

// --- what holds ----------------------------------------------------------------------------------

// The strongest that says something of a setting.
static const node_texts_t *s_whose (const dtd_settings_t *self, int at)
{
    return self->set[FOR_NOW].values[at]    ? &self->set[FOR_NOW]
           : self->set[FOR_GOOD].values[at] ? &self->set[FOR_GOOD]
                                            : &self->given;
}

// Have the configuration, the node and the log take what is said now.
static void s_settle (dtd_settings_t *self)
{
    node_texts_t *running = &self->config->texts;
    for (int i = 0; i < node_settings_count; i++) {
        if (!node_setting_is_live (i)) {
            continue;
        }
        const node_texts_t *whose = s_whose (self, i);
        node_complaint_t why;
        if (self->env &&
            node_setting_check_change (i, running->values[i], whose->values[i], &why) != 0) {
            dt_log_warn (self->env, "dtd", "%s", why.text);
            running->sources[i] = NODE_SOURCE_SET; // The running value now ends with the process.
            continue;
        }
        if (self->env && strcmp (running->values[i], whose->values[i]) != 0) {
            dt_log_info (self->env, "dtd", "%s is %s, it was %s (%s)", node_setting_name (i),
                         whose->values[i], running->values[i],
                         dtd_config_source (whose->sources[i]));
        }
        s_replace (running, i, whose->values[i], whose->sources[i]);
    }
    node_config_adjust (&self->config->node, running);
    if (self->node) {
        dt_env_set_log_level (self->env, self->config->node.log_level);
        node_adjust (self->node);
    }
}

// --- what is kept --------------------------------------------------------------------------------

static void s_remark (dtd_settings_t *self, const char *path, const char *what)
{
    node_complaint_t remark;
    (void) node_complain (&remark, "%.200s is ignored: %s", path, what);
    dt_buffer_append (&self->config->remarks, remark.text, strlen (remark.text) + 1);
}

// A node must start whatever stands there: another version may have written it.
static void s_read_kept (dtd_settings_t *self)
{
    char path[PATH_MAX + 32];
    node_texts_t kept = {0};
    node_complaint_t why;
    snprintf (path, sizeof path, "%s/%s", self->config->node.data_dir, s_file);
    if (access (path, F_OK) != 0 && errno == ENOENT) {
        return;
    }
    if (dtd_config_read_file (&kept, path, &why) != 0) {
        s_remark (self, path, why.text);
    }
    for (int i = 0; i < node_settings_count; i++) {
        if (!kept.values[i]) {
            continue;
        }
        if (!node_setting_is_live (i)) {
            (void) node_complain (&why, "%s cannot be changed at run time", node_setting_name (i));
            s_remark (self, path, why.text);
        } else if (node_setting_read (i, &kept.values[i], &why) != 0) {
            s_remark (self, path, why.text);
        } else {
            s_replace (&self->set[FOR_GOOD], i, kept.values[i], NODE_SOURCE_KEPT);
        }
    }
    node_texts_deinit (&kept);
}

static int s_write_kept (const dtd_settings_t *self, const node_texts_t *kept)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "# written by the node: dtctl node set --keep\n");
    for (int i = 0; i < node_settings_count; i++) {
        if (kept->values[i]) {
            dt_buffer_printf (&text, "%s = \"%s\"\n", node_setting_name (i), kept->values[i]);
        }
    }
    int rc = node_file_write (node_config_data_dir (&self->config->node), s_file, &text);
    dt_buffer_deinit (&text);
    return rc;
}

// --- operators -----------------------------------------------------------------------------------

static void s_tell (const dtd_settings_t *self, dt_buffer_t *reply)
{
    const node_texts_t *texts = &self->config->texts;
    msgpack_write_array (reply, (uint32_t) node_settings_count);
    for (int i = 0; i < node_settings_count; i++) {
        msgpack_write_array (reply, 4);
        msgpack_write_text (reply, node_setting_name (i));
        msgpack_write_text (reply, texts->values[i]);
        msgpack_write_text (reply, dtd_config_source (texts->sources[i]));
        msgpack_write_bool (reply, node_setting_is_live (i));
    }
}

// Only a restart could let these nodes in again.
static int s_check_plain_peers (const dtd_settings_t *self, int at, const char *value,
                                node_complaint_t *why)
{
    const plain_access_t *plain = self->node ? node_measures (self->node)->plain : NULL;
    if (!plain || atomic_load (&plain->peers.open) == 0 ||
        strcmp (node_setting_name (at), "allow-plain") != 0 || strcmp (value, "all") == 0) {
        return 0;
    }
    return node_complain (why, "this value of allow-plain would cut off nodes that are still "
                               "connected without encryption: first give them the cluster key");
}

// One [ name, text or nil ], put into what is wanted.
static int s_read_change (const dtd_settings_t *self, msgpack_cursor_t *cursor,
                          node_texts_t wanted[2], bool keep, node_complaint_t *why)
{
    uint32_t elements = msgpack_cursor_array (cursor);
    const msgpack_slice_t name = msgpack_cursor_bytes (cursor);
    const bool back = msgpack_cursor_take_nil (cursor);
    const msgpack_slice_t text = back ? (msgpack_slice_t){0} : msgpack_cursor_bytes (cursor);
    for (uint32_t i = 2; i < elements && cursor->rc == 0; i++) {
        msgpack_cursor_skip (cursor, PROTOCOL_DEPTH_MAX);
    }
    if (elements < 2 || cursor->rc != 0) {
        return node_complain (why, "node_set expects pairs of a name and a text value");
    }
    int at = node_setting_find ((const char *) name.data, name.bytes);
    if (at < 0) {
        const char *near = node_setting_near ((const char *) name.data, name.bytes);
        return node_complain (
            why,
            near ? "there is no setting '%.*s'; did you mean %s?" : "there is no setting '%.*s'",
            name.bytes < 64 ? (int) name.bytes : 64, (const char *) name.data, near);
    }
    if (!node_setting_is_live (at)) {
        return node_complain (
            why,
            "%s cannot be changed at run time: set it with a flag, an environment variable or the "
            "configuration file, then restart the node",
            node_setting_name (at));
    }
    if (back) {
        s_replace (&wanted[FOR_NOW], at, NULL, NODE_SOURCE_SET);
        s_replace (&wanted[FOR_GOOD], at, NULL, NODE_SOURCE_KEPT);
        return 0;
    }
    char *value = dt_malloc (text.bytes + 1);
    memcpy (value, text.data, text.bytes);
    value[text.bytes] = 0;
    int rc =
        strlen (value) == text.bytes
            ? node_setting_read (at, &value, why)
            : node_complain (why, "%s: the value contains a zero byte", node_setting_name (at));
    rc = rc ? rc : node_setting_check_change (at, self->config->texts.values[at], value, why);
    rc = rc ? rc : s_check_plain_peers (self, at, value, why);
    if (rc == 0) {
        s_replace (&wanted[FOR_NOW], at, keep ? NULL : value, NODE_SOURCE_SET);
    }
    if (rc == 0 && keep) {
        s_replace (&wanted[FOR_GOOD], at, value, NODE_SOURCE_KEPT);
    }
    free (value);
    return rc;
}

static bool s_differ (const node_texts_t *one, const node_texts_t *other)
{
    bool same = true;
    for (int i = 0; same && i < node_settings_count; i++) {
        const char *a = one->values[i];
        const char *b = other->values[i];
        same = a && b ? strcmp (a, b) == 0 : a == b;
    }
    return !same;
}

// Apply all requested changes, or none.
static int s_set (dtd_settings_t *self, msgpack_slice_t body, node_complaint_t *why)
{
    node_texts_t wanted[2] = {0};
    for (int i = 0; i < node_settings_count; i++) {
        s_replace (&wanted[FOR_NOW], i, self->set[FOR_NOW].values[i], NODE_SOURCE_SET);
        s_replace (&wanted[FOR_GOOD], i, self->set[FOR_GOOD].values[i], NODE_SOURCE_KEPT);
    }
    // The flags after the list of changes apply to all of them.
    msgpack_cursor_t cursor, behind;
    msgpack_cursor_init (&behind, body.data, body.bytes);
    uint32_t elements = msgpack_cursor_array (&behind);
    cursor = behind;
    msgpack_cursor_skip (&behind, PROTOCOL_DEPTH_MAX);
    bool keep = elements > 1 && !msgpack_cursor_take_nil (&behind) && msgpack_cursor_uint (&behind);
    int rc = 0;
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && rc == 0; left--) {
        rc = s_read_change (self, &cursor, wanted, keep, why);
    }
    if (rc == 0 && s_differ (&wanted[FOR_GOOD], &self->set[FOR_GOOD]) &&
        s_write_kept (self, &wanted[FOR_GOOD]) != 0) {
        rc = errno == ENOSPC ? DT_ERR_NO_SPACE : DT_ERR_DISK_FAILED;
        (void) node_complain (why, "nothing was changed: %s/%s cannot be written: %s",
                              self->config->node.data_dir, s_file, strerror (errno));
    }
    for (int i = FOR_NOW; i <= FOR_GOOD; i++) {
        node_texts_t before = self->set[i];
        if (rc == 0) {
            self->set[i] = wanted[i];
            wanted[i] = before;
        }
        node_texts_deinit (&wanted[i]);
    }
    if (rc == 0) {
        s_settle (self);
    }
    return rc;
}

static int s_answer (void *argument, uint32_t operation, const uint8_t *body, size_t bytes,
                     dt_buffer_t *reply)
{
    dtd_settings_t *self = argument;
    node_complaint_t why;
    pthread_mutex_lock (&self->lock);
    int rc =
        operation == PROTOCOL_NODE_SET ? s_set (self, (msgpack_slice_t){body, bytes}, &why) : 0;
    if (rc == 0) {
        s_tell (self, reply);
    } else {
        dt_buffer_append (reply, why.text, strlen (why.text) + 1);
    }
    pthread_mutex_unlock (&self->lock);
    return rc == DT_ERR_USAGE ? DT_ERR_BAD_CHANGE : rc;
}

// --- the whole -----------------------------------------------------------------------------------

dtd_settings_t *dtd_settings_new (dtd_config_t *config, int argc, char **argv)
{
    dtd_settings_t *self = dt_zalloc (1, sizeof *self);
    self->config = config;
    self->argc = argc;
    self->argv = argv;
    self->steered = (raft_node_settings_t){s_answer, self};
    pthread_mutex_init (&self->lock, NULL);
    for (int i = 0; i < node_settings_count; i++) {
        if (node_setting_is_live (i)) {
            s_replace (&self->given, i, config->texts.values[i], config->texts.sources[i]);
        }
    }
    s_read_kept (self);
    s_settle (self);
    return self;
}

const raft_node_settings_t *dtd_settings_steered (const dtd_settings_t *self)
{
    return &self->steered;
}

void dtd_settings_run (dtd_settings_t *self, node_t *node, dt_env_t *env)
{
    pthread_mutex_lock (&self->lock);
    self->node = node;
    self->env = env;
    s_settle (self); // an operator may have been faster
    pthread_mutex_unlock (&self->lock);
}

// Take what the sources say by now.
static void s_take (dtd_settings_t *self, const node_texts_t *read)
{
    for (int i = 0; i < node_settings_count; i++) {
        const char *name = node_setting_name (i);
        const bool live = node_setting_is_live (i);
        const node_texts_t *before = live ? &self->given : &self->config->texts;
        bool differs = strcmp (before->values[i], read->values[i]) != 0;
        if (differs && !live) {
            dt_log_warn (self->env, "dtd",
                         "%s has changed in the configuration; restart the node to apply it", name);
        } else if (differs && s_whose (self, i) != &self->given) {
            dt_log_warn (
                self->env, "dtd",
                "%s has changed in the configuration, but a value set at run time overrides it; to "
                "apply the configured value, run `dtctl node set %s default`",
                name, name);
        }
        if (live) {
            s_replace (&self->given, i, read->values[i], read->sources[i]);
        }
    }
}

void dtd_settings_reload (dtd_settings_t *self)
{
    dtd_config_t read;
    node_complaint_t why;
    int rc = dtd_config_read (&read, self->argc, self->argv, &why);
    pthread_mutex_lock (&self->lock);
    if (rc != 0) {
        dt_log_error (self->env, "dtd", "%s; the node keeps its current settings", why.text);
    } else {
        s_take (self, &read.texts);
        s_settle (self);
    }
    pthread_mutex_unlock (&self->lock);
    dtd_config_deinit (&read);
}

void dtd_settings_write (dtd_settings_t *self, dt_buffer_t *text)
{
    pthread_mutex_lock (&self->lock);
    // The command may hold a password.
    dtd_config_t shown = *self->config;
    char **upload =
        &shown.texts.values[node_setting_find ("backup-upload", strlen ("backup-upload"))];
    *upload = **upload ? (char *) "(left out)" : *upload;
    dtd_config_write (&shown, text);
    pthread_mutex_unlock (&self->lock);
}

void dtd_settings_destroy (dtd_settings_t **self_p)
{
    dtd_settings_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        node_texts_deinit (&self->given);
        node_texts_deinit (&self->set[FOR_NOW]);
        node_texts_deinit (&self->set[FOR_GOOD]);
        pthread_mutex_destroy (&self->lock);
        free (self);
    }
}
