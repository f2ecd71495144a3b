// dtctl_node_settings - node settings, node set: what nodes are set to, and what of it changes while
// they run.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_plan.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

static const char s_back[] = "default"; // what is said to take a value back

typedef struct {
    dtctl_t *ctl;
    dt_admin_t operation;
    dt_buffer_t body;
    const char *const *names; // borrowed: those to show, `step` places from one to the next
    size_t count;             // of the places; 0: show all
    size_t step;
} s_work_t;

// --- what nodes say ------------------------------------------------------------------------------

typedef struct {
    msgpack_slice_t name, value, source;
    bool live;
} s_setting_t;

// As dtd takes names: DATA_DIR is data-dir.
static bool s_is_named (msgpack_slice_t name, const char *word)
{
    size_t i = 0;
    while (i < name.bytes && word[i] &&
           (name.data[i] == (uint8_t) word[i] || (name.data[i] == '-' && word[i] == '_') ||
            name.data[i] == ((uint8_t) word[i] | 0x20))) {
        i++;
    }
    return i == name.bytes && !word[i];
}

// Notes in `found` the places that name it.
static bool s_is_wanted (const s_work_t *self, msgpack_slice_t name, bool *found)
{
    bool wanted = self->count == 0;
    for (size_t i = 0; i < self->count; i += self->step) {
        if (s_is_named (name, self->names[i])) {
            wanted = found[i] = true;
        }
    }
    return wanted;
}

static void s_show (const s_work_t *self, uint32_t node, const s_setting_t *setting)
{
    dtctl_output_t *out = self->ctl->out;
    if (dtctl_args_has (&self->ctl->args, "all")) {
        dtctl_output_simple (out, "node %-4" PRIu32 " ", node);
    }
    dtctl_output_simple (out, "%-20.*s ", (int) setting->name.bytes,
                         (const char *) setting->name.data);
    dtctl_output_simple_bytes (out, setting->value.data, setting->value.bytes);
    dtctl_output_simple (out, "%*s %.*s%s\n",
                         setting->value.bytes < 12 ? (int) (12 - setting->value.bytes) : 0, "",
                         (int) setting->source.bytes, (const char *) setting->source.data,
                         setting->live ? ", live" : "");
    dtctl_output_begin (out);
    dtctl_output_number (out, "node", node);
    dtctl_output_bytes (out, "setting", setting->name.data, setting->name.bytes);
    dtctl_output_bytes (out, "value", setting->value.data, setting->value.bytes);
    dtctl_output_bytes (out, "source", setting->source.data, setting->source.bytes);
    dtctl_output_bool (out, "live", setting->live);
    dtctl_output_end (out);
}

static int s_show_all (const s_work_t *self, uint32_t node, const dt_result_t *result)
{
    msgpack_cursor_t cursor;
    bool found[DTCTL_ARGUMENTS_MAX] = {false};
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        const bool whole = msgpack_cursor_array (&cursor) == 4;
        const s_setting_t setting = {
            .name = msgpack_cursor_bytes (&cursor),
            .value = msgpack_cursor_bytes (&cursor),
            .source = msgpack_cursor_bytes (&cursor),
            .live = msgpack_cursor_bool (&cursor),
        };
        if (whole && cursor.rc == 0 && s_is_wanted (self, setting.name, found)) {
            s_show (self, node, &setting);
        }
    }
    if (cursor.rc != 0) {
        return dtctl_fail_answer ("node");
    }
    for (size_t i = 0; i < self->count; i += self->step) {
        if (!found[i]) {
            return dtctl_usage (self->ctl, "there is no setting %s", self->names[i]);
        }
    }
    return 0;
}

static int s_ask (const s_work_t *self, dt_client_t *client, uint32_t node)
{
    dt_result_t *result = NULL;
    const dt_call_options_t options = dtctl_call_options (self->ctl, 0);
    int code = dt_client_admin (client, self->operation,
                                dt_bytes (self->body.data, self->body.bytes), &options, &result);
    if (!dt_code_is_success (code)) {
        char action[40];
        snprintf (action, sizeof action, "node %" PRIu32, node);
        return dtctl_fail_free (action, dt_bytes (NULL, 0), code, &result);
    }
    int rc = s_show_all (self, node, result);
    dt_result_free (&result);
    return rc;
}

// Every node of the group; the exit code of the first that fails.
static int s_ask_each (const s_work_t *self)
{
    dtctl_nodes_t *nodes = dt_zalloc (1, sizeof *nodes);
    int rc = dtctl_nodes_begin_alone (nodes, self->ctl);
    for (uint32_t i = 0; i < nodes->count; i++) {
        dt_client_t *client;
        int code = DTCTL_EXIT_UNAVAILABLE;
        if (dtctl_nodes_open (nodes, &nodes->nodes[i], DTCTL_NODES_ASK_MS, &client)) {
            code = s_ask (self, client, nodes->nodes[i].id);
            dt_client_close (&client);
        } else {
            dtctl_complain ("node %" PRIu32 " does not answer at %s", nodes->nodes[i].id,
                            nodes->nodes[i].service);
        }
        rc = rc ? rc : code;
    }
    free (nodes);
    return rc;
}

// --- the command ---------------------------------------------------------------------------------

static int s_write_changes (s_work_t *self)
{
    if (self->count == 0 || self->count % 2 != 0) {
        return dtctl_usage (self->ctl,
                            "give pairs of names and values: node set NAME VALUE [NAME VALUE...]");
    }
    msgpack_write_array (&self->body, 2);
    msgpack_write_array (&self->body, (uint32_t) (self->count / 2));
    for (size_t i = 0; i < self->count; i += 2) {
        msgpack_write_array (&self->body, 2);
        msgpack_write_text (&self->body, self->names[i]);
        if (strcmp (self->names[i + 1], s_back) == 0) {
            msgpack_write_nil (&self->body);
        } else {
            msgpack_write_text (&self->body, self->names[i + 1]);
        }
    }
    msgpack_write_uint (&self->body, dtctl_args_has (&self->ctl->args, "keep"));
    return 0;
}

int dtctl_node_settings (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    bool sets = strcmp (verb, "set") == 0;
    s_work_t work = {
        .ctl = self,
        .operation = sets ? DT_ADMIN_NODE_SET : DT_ADMIN_NODE_SETTINGS,
        .names = self->args.arguments + 1,
        .count = self->args.arguments_count - 1,
        .step = sets ? 2 : 1,
    };
    int rc = sets ? s_write_changes (&work) : 0;
    rc = rc ? rc : dtctl_connect (self);
    if (rc == 0 && dtctl_args_has (&self->args, "all")) {
        rc = s_ask_each (&work);
    } else if (rc == 0) {
        rc = s_ask (&work, self->client, self->limits.node_id);
    }
    dt_buffer_deinit (&work.body);
    return rc;
}
