#include "dtkv/cli/cluster/dtctl_nodes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/service/cluster/admin_change.h"
#include "transport/protocol/protocol_endpoint_list.h"

static void s_show (service_caller_t *caller, uint32_t group, uint32_t node, const char *state,
                    const char *detail)
{
    dtctl_output_t *out = ((dtctl_caller_t *) caller)->dtctl->out;
    char groups[sizeof "group 4294967295"] = "all groups";
    if (group != 0) {
        (void) snprintf (groups, sizeof groups, "group %" PRIu32, group);
    }
    dtctl_output_simple (out, "%-12s node %-4" PRIu32 " %s%s%s\n", groups, node, state,
                         *detail ? ": " : "", detail);
    dtctl_output_begin (out);
    dtctl_output_number (out, "group", group);
    dtctl_output_number (out, "node", node);
    dtctl_output_text (out, "state", state);
    dtctl_output_text (out, "detail", detail);
    dtctl_output_end (out);
}

admin_work_t dtctl_nodes_work (service_caller_t *caller, uint32_t group)
{
    return (admin_work_t){.caller = caller, .group = group, .show = s_show};
}

// Give HOST:PORT its scheme, if there is room for it.
static void s_complete (char endpoint[DT_GROUP_ENDPOINT_BYTES_MAX + 1])
{
    dt_buffer_t full = {0};
    if (strchr (endpoint, ':')) {
        protocol_endpoint_list_read (&full, endpoint,
                                     &(protocol_endpoint_defaults_t){"127.0.0.1", ""});
        dt_buffer_append (&full, "", 1);
    }
    if (full.bytes <= DT_GROUP_ENDPOINT_BYTES_MAX + 1) {
        memcpy (endpoint, full.bytes ? (char *) full.data : endpoint, full.bytes);
    }
    dt_buffer_deinit (&full);
}

// Read one "ID=PEER,SERVICE" of the flag node; values of several stand behind each other.
static int s_know_named (dtctl_nodes_t *self)
{
    const char *text = dtctl_args_value (&self->ctl->args, "node");
    while (text) {
        dt_group_node_t node = {0};
        int used = 0;
        if (sscanf (text, "%" SCNu32 "=%95[^,],%95[^,]%n", &node.id, node.peer, node.service,
                    &used) != 3 ||
            node.id == 0) {
            return dtctl_usage (
                self->ctl, "--node '%s': use the form 4=tcp://HOST:9331,tcp://HOST:9332", text);
        }
        s_complete (node.peer);
        s_complete (node.service);
        admin_roster_add (&self->roster, &node);
        text = text[used] ? text + used + (text[used] == ',') : NULL;
    }
    return 0;
}

static int s_connect (dtctl_nodes_t *self, dtctl_t *ctl, uint32_t group)
{
    const int rc = ctl->client ? 0 : dtctl_connect (ctl);
    self->ctl = ctl;
    self->caller = dtctl_caller (ctl);
    self->roster.work = dtctl_nodes_work (&self->caller.base, group);
    return rc;
}

int dtctl_nodes_begin (dtctl_nodes_t *self, dtctl_t *ctl, uint32_t group)
{
    int rc = s_connect (self, ctl, group);
    rc = rc ? rc : admin_roster_begin (&self->roster);
    return rc ? rc : s_know_named (self);
}

int dtctl_nodes_begin_with (dtctl_nodes_t *self, dtctl_t *ctl, uint32_t group, dt_group_t *config)
{
    int rc = s_connect (self, ctl, group);
    if (rc != 0) {
        return rc;
    }
    admin_work_t own = dtctl_nodes_work (&self->caller.base, ctl->group);
    dt_result_t *result = NULL;
    const int code = admin_work_read (&own, ADMIN_WORK_ANY, config, &result);
    // A node without groups refers the request to another node. If that one cannot be asked, the time
    // may run out before the refusal is repeated.
    const bool is_unknown = code == DT_UNKNOWN_GROUP ||
                            (code == DT_TIMEOUT && dt_client_groups (ctl->client, NULL, 0) == 0);
    const bool has_none = is_unknown && dtctl_args_has (&ctl->args, "node");
    rc = admin_work_finish (&own, "group get", has_none ? DT_SUCCESS : code, &result);
    if (rc == 0) {
        admin_roster_add_members (&self->roster, config);
    }
    return rc ? rc : s_know_named (self);
}

int dtctl_nodes_begin_all (dtctl_nodes_t *self, dtctl_t *ctl)
{
    const int rc = dtctl_nodes_begin (self, ctl, 0);
    if (rc == 0 && ctl->group == 0) {
        admin_cluster_t view = {0};
        admin_roster_add_admitted (&self->roster, &view);
        self->lacks_nodes = admin_roster_tell_left_out (&self->roster, &view) != 0;
        admin_cluster_deinit (&view);
    }
    return rc;
}

int dtctl_nodes_read_ids (dtctl_t *ctl, const char *flag, dt_node_ids_t *ids)
{
    const char *all = dtctl_args_value (&ctl->args, flag);
    for (const char *text = all; text;) {
        char *end;
        unsigned long long id = strtoull (text, &end, 10);
        // A script's variable that is not set must not mean all nodes.
        if (end == text || (*end && *end != ',') || id == 0 || id > UINT32_MAX) {
            return dtctl_usage (ctl, "--%s '%s': give node ids, such as 1,2,3", flag, all);
        }
        if (ids->count < DT_GROUP_NODES_MAX && !admin_change_has (ids, (uint32_t) id)) {
            ids->ids[ids->count++] = (uint32_t) id;
        }
        text = *end ? end + 1 : NULL;
    }
    return 0;
}

int dtctl_nodes_check_ids (dtctl_nodes_t *self, const dt_node_ids_t *ids)
{
    const uint32_t id = admin_roster_look_up (&self->roster, ids);
    return id == 0 ? 0
                   : dtctl_usage (self->ctl,
                                  "the address of node %" PRIu32
                                  " is not known: give it with --node %" PRIu32
                                  "=tcp://HOST:9331,tcp://HOST:9332",
                                  id, id);
}

int dtctl_nodes_take_ids (dtctl_nodes_t *self, const char *flag, dt_node_ids_t *ids)
{
    int rc = dtctl_nodes_read_ids (self->ctl, flag, ids);
    return rc ? rc : dtctl_nodes_check_ids (self, ids);
}
