// What is asked of a keeper: groups to add, remove or start again.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/group/raft_change.h"
#include "raft/hosting/raft_keeper_internal.h"
#include "raft/machine/raft_machine_calls.h"
#include "storage/log/log_return.h"
#include "storage/node/data_dir.h"
#include "storage/node/group_steps.h"
#include "storage/node/hidden_groups.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"

// --- answers -------------------------------------------------------------------------------------

static void s_accept (raft_keeper_t *self, const raft_keeper_request_t *request,
                      const dt_buffer_t *body)
{
    raft_keeper_reply (
        self, request,
        &(net_answer_t){.body = body ? body->data : NULL, .body_bytes = body ? body->bytes : 0});
}

static const char s_disk_text[] = "cannot update the node's catalog of groups or a group's "
                                  "directory; see the node's log for the cause";

static const char s_full_text[] = "this node already hosts the maximum number of groups";

// --- opening -------------------------------------------------------------------------------------

static group_catalog_t *s_catalog (const raft_keeper_t *self, uint32_t group_id)
{
    return raft_keeper_place (self, group_id).catalog;
}

static vfs_t *s_vfs (const raft_keeper_t *self, uint32_t group_id)
{
    return raft_keeper_place (self, group_id).vfs;
}

// What stands in the catalog, which may change whenever a disk is waited for: looked up anew or
// taken out before. 0: the group is not known.
static group_state_t s_state (const raft_keeper_t *self, uint32_t group_id)
{
    const group_entry_t *entry = group_catalog_find (s_catalog (self, group_id), group_id);
    return entry ? entry->state : (group_state_t) 0;
}

// Whether a group of the catalog has what it needs to start; *has: a hard state. 0, or what *text
// says.
static int s_may_start (const raft_keeper_t *self, uint32_t group_id, bool *has, const char **text)
{
    bool served = s_state (self, group_id) == GROUP_SERVING;
    *text = s_disk_text;
    int rc = group_steps_has_hard_state (s_vfs (self, group_id), group_id, has);
    if (rc == 0 && served && !*has) {
        rc = DT_ERR_CORRUPT; // [DISK-13]
        *text = "the group was on this node before, but its hard_state file is missing: its data "
                "is lost";
    }
    return rc;
}

// What the group began with here; *config, which the caller frees, is NULL if that is nothing.
static int s_read_definition (const raft_keeper_t *self, uint32_t group_id, raft_config_t **config)
{
    const group_entry_t *entry = group_catalog_find (s_catalog (self, group_id), group_id);
    *config = entry->bytes > 0 ? dt_zalloc (1, sizeof **config) : NULL;
    return *config ? raft_config_decode (entry->definition, entry->bytes, *config) : 0;
}

static int s_open_with (raft_keeper_t *self, uint32_t group_id, bool existed,
                        const raft_config_t *config, const char **text)
{
    const raft_node_options_t *options = self->options;
    bool begins = config && raft_config_is_member (config, options->node_id);
    bool is_hidden = raft_keeper_is_hidden (self, group_id);
    raft_node_group_t group = {
        .is_hidden = is_hidden,
        .group_id = group_id,
        .existed = existed,
        .bootstrap = begins ? config : NULL,
        .contacts = begins   ? NULL
                    : config ? config
                             : options->contacts,
        .machine = is_hidden ? options->new_hidden_machine (self->env, group_id)
                             : options->new_machine (options->machine_argument, group_id,
                                                     config ? &config->settings : NULL),
    };
    if (!group.machine) {
        *text = "the program's state machine for this group is incomplete; the node's log says what it lacks";
        return DT_ERR_BAD_CHANGE;
    }
    int rc = raft_node_open_group (self->node, &group);
    if (rc != 0) {
        *text = "the node is stopping; it will open the group when it next starts";
        raft_machine_destroy (group.machine);
    }
    return rc;
}

int raft_keeper_open (raft_keeper_t *self, uint32_t group_id, bool existed, const char **text)
{
    raft_config_t *config;
    *text = s_disk_text;
    int rc = s_read_definition (self, group_id, &config);
    if (rc == 0) {
        rc = s_open_with (self, group_id, existed, config, text);
    }
    free (config);
    return rc;
}

// Open a group of the catalog that is not open. *text: what is wrong.
static int s_open (raft_keeper_t *self, uint32_t group_id, const char **text)
{
    bool has = false;
    int rc = s_may_start (self, group_id, &has, text);
    if (rc == 0) {
        rc = raft_keeper_open (self, group_id, has, text);
    }
    self->unsettled = true;
    return rc;
}

// --- requests ------------------------------------------------------------------------------------

static bool s_is_open (const raft_keeper_t *self, uint32_t group_id)
{
    int failure;
    return raft_node_group_state (self->node, group_id, &failure) != RAFT_NODE_GROUP_CLOSED;
}

// A node that is to join a group or has left it does not lead it. If it does, its replica belongs to
// a different group with the same id, or has not yet heard that it was deposed.
static bool s_leads (const raft_keeper_t *self, uint32_t group_id)
{
    int failure;
    return raft_node_group_state (self->node, group_id, &failure) == RAFT_NODE_GROUP_LEADS;
}

static const char s_leads_text[] = "this node leads a group with this id, which may be a different "
                                   "group; check with dtctl group ls";

// Whether a group may come. 0, or what *text says.
static int s_judge (const raft_keeper_t *self, uint32_t group_id, const dt_buffer_t *definition,
                    const char **text)
{
    const group_entry_t *entry = group_catalog_find (s_catalog (self, group_id), group_id);
    if (entry && (entry->state == GROUP_REMOVING || entry->state == GROUP_REMOVED)) {
        *text = "a group with this id was removed from this node. Once an id has been removed, the "
                "node never takes it again; use another id or another node";
        return PROTOCOL_REASON_GROUP_ID_USED;
    }
    if (entry && (entry->bytes != definition->bytes ||
                  memcmp (entry->definition, definition->data, definition->bytes) != 0)) {
        *text = "the group already exists on this node and was created with different members, "
                "addresses or settings (change them with dtctl group set)";
        return DT_ERR_BAD_CHANGE;
    }
    *text = s_disk_text;
    return group_catalog_failure (s_catalog (self, group_id));
}

// The directory of the hidden groups is made for the first of them, and again if it was deleted.
static int s_make_place (const raft_keeper_t *self, uint32_t group_id)
{
    return raft_keeper_is_hidden (self, group_id) ? hidden_groups_make_directories (self->vfs) : 0;
}

// Enter it into the catalog and make its directory.
static int s_enter (raft_keeper_t *self, uint32_t group_id, const dt_buffer_t *definition)
{
    vfs_t *vfs = s_vfs (self, group_id);
    if (s_state (self, group_id) != 0) {
        return group_steps_make_directory (vfs, group_id);
    }
    int rc = s_make_place (self, group_id);
    if (rc != 0) {
        return rc;
    }
    raft_keeper_take_catalog (self);
    rc = group_steps_begin (s_catalog (self, group_id), vfs, group_id, definition->data,
                            definition->bytes);
    raft_keeper_leave_catalog (self);
    return rc;
}

// Enter it, if it is not known, and open it, if it is not open. A known one needs no definition.
static int s_let_in (raft_keeper_t *self, uint32_t group_id, const dt_buffer_t *definition,
                     const char **text)
{
    int rc = s_enter (self, group_id, definition);
    if (rc == DT_ERR_TOO_BIG) {
        *text = s_full_text;
    }
    if (rc == 0 && !s_is_open (self, group_id)) {
        rc = s_open (self, group_id, text);
    }
    if (rc == 0) {
        dt_log_info (raft_keeper_place (self, group_id).env, actor_name (self->actor),
                     "group %u is hosted on this node", group_id);
    }
    return rc;
}

// Its settings; what they do not give is as each node is set, anyway. 0, or what *text says.
static int s_read_settings (const raft_keeper_t *self, uint32_t group_id, raft_plan_t *plan,
                            const char **text)
{
    const raft_node_options_t *options = self->options;
    group_settings_t *settings = &plan->config.settings;
    int rc = plan->settings.bytes > 0 ? protocol_settings_read (plan->settings, settings, text) : 0;
    if (rc != 0) {
        return rc;
    }
    settings->taken = 0;
    raft_config_raise (&plan->config, group_settings_level (settings));
    *text = options->lacks_machine
                ? options->lacks_machine (options->machine_argument, group_id, settings)
                : NULL;
    return *text ? DT_ERR_BAD_CHANGE : 0;
}

// Whether this node can host a group of this configuration. NULL, or why not. Who is in none of its
// lists waits for those who are: their addresses are nothing new, and not judged.
static const char *s_judge_config (const raft_keeper_t *self, const raft_config_t *config)
{
    uint32_t me = self->options->node_id;
    const char *text =
        raft_change_judge (config, raft_config_is_member (config, me) ? NULL : config);
    if (!text && !self->options->peer_port && !raft_config_is_sole_voter (config, me)) {
        text = "this node has no endpoint for other nodes to connect to: configure the setting "
               "replicate and restart the node";
    }
    return text;
}

// Read what a group is to begin with. 0, or what *text says.
static int s_read_plan (const raft_keeper_t *self, const net_requests_t *requests,
                        raft_plan_t *plan, const char **text)
{
    const net_request_t *request = &requests->items[0];
    *text = raft_change_read ((msgpack_slice_t){request->body, request->body_bytes}, plan);
    *text = *text ? *text : s_judge_config (self, &plan->config);
    if (requests->group_id == 0 || requests->group_id == PEER_GROUP_OF_NODE) {
        *text = "a group id must be a number from 1 to 4294967294";
    }
    return *text ? DT_ERR_BAD_CHANGE : s_read_settings (self, requests->group_id, plan, text);
}

// Add a group without the flag RETURN. 0, or what *text says.
static int s_add_new (raft_keeper_t *self, const raft_keeper_request_t *request,
                      const raft_plan_t *plan, const char **text)
{
    uint32_t group_id = request->asked->group_id;
    dt_buffer_t definition = {0};
    raft_config_encode (&plan->config, &definition);
    int rc = s_judge (self, group_id, &definition, text);
    if (rc == PROTOCOL_REASON_GROUP_ID_USED && request->question) {
        *text = "a group with this id was removed from this node. To bring it back, list only its "
                "present members, without this node; for a new group, use another id";
    }
    if (rc == 0 && s_state (self, group_id) == 0 && !raft_keeper_is_hidden (self, group_id)) {
        rc = raft_keeper_may_found (self, request, &plan->config, text);
    }
    if (rc == 0 && !(plan->flags & PROTOCOL_GROUP_CHECK)) {
        rc = s_let_in (self, group_id, &definition, text);
    }
    dt_buffer_deinit (&definition);
    return rc;
}

// Give a group that is not hosted its files and its entry back. 0, or what *text says.
static int s_take_back (raft_keeper_t *self, uint32_t group_id, const raft_plan_t *plan,
                        const char **text)
{
    const raft_node_options_t *node = self->options;
    const log_return_options_t options = {
        .vfs = s_vfs (self, group_id),
        .env = &self->muted, // A hard state that is damaged is not an emergency here.
        .identity = {node->cluster_id, group_id, node->node_id},
        .term = plan->index,
        .segment_bytes = raft_keeper_is_hidden (self, group_id) ? RAFT_NODE_HIDDEN_SEGMENT_BYTES
                                                                : node->segment_bytes,
    };
    int rc = log_return_check (&options);
    if (rc != 0) {
        *text = "the term and vote that this node had in the group are lost, because the removed "
                "group's directory was deleted or is damaged; repeat the request with the term of "
                "the group's leader";
        return rc;
    }
    if (plan->flags & PROTOCOL_GROUP_CHECK) {
        return 0;
    }
    rc = s_make_place (self, group_id);
    rc = rc ? rc : log_return_prepare (&options);
    if (rc != 0) {
        return rc;
    }
    dt_buffer_t definition = {0};
    raft_config_encode (&plan->config, &definition);
    raft_keeper_take_catalog (self);
    rc = group_catalog_return (s_catalog (self, group_id), options.vfs, group_id, definition.data,
                               definition.bytes);
    raft_keeper_leave_catalog (self);
    dt_buffer_deinit (&definition);
    *text = rc == DT_ERR_TOO_BIG ? s_full_text : s_disk_text;
    return rc;
}

// Add a group with the flag RETURN: see to it that this node has a replica, which never begins
// the group but waits for its members. 0, or what *text says.
static int s_add_returning (raft_keeper_t *self, const raft_keeper_request_t *request,
                            raft_plan_t *plan, const char **text)
{
    uint32_t group_id = request->asked->group_id;
    group_state_t state = s_state (self, group_id);
    bool is_hosted = state == GROUP_CREATING || state == GROUP_SERVING;
    if (!is_hosted && raft_config_is_voter (&plan->config, self->options->node_id)) {
        *text = "a replica cannot return as a voter; remove this node from the group first, and "
                "then add it as an observer";
        return DT_ERR_BAD_CHANGE;
    }
    if (s_leads (self, group_id) && !raft_config_is_member (&plan->config, self->options->node_id)) {
        *text = s_leads_text;
        return DT_ERR_CHANGE_BUSY;
    }
    bool is_superseded;
    (void) raft_node_group_revival (self->node, group_id, &is_superseded);
    if (is_superseded) {
        *text = "this node still has a replica from before the group's revival; first remove it "
                "with dtctl group rm GROUP --on NODE";
        return DT_ERR_BAD_CHANGE;
    }
    if (state == GROUP_REMOVING) {
        *text = "the removal of this group from this node is not finished; repeat it first";
        return DT_ERR_CHANGE_BUSY;
    }
    (void) raft_node_list_remove (&plan->config.observers, self->options->node_id);
    raft_config_forget_strangers (&plan->config);
    // If the directory of the hidden groups was deleted, the node starts anyway and does not know
    // which of them it had.
    bool may_have_had = raft_keeper_is_hidden (self, group_id) && plan->index != 0;
    if (state == 0 && !may_have_had) {
        return s_add_new (self, request, plan, text);
    }
    *text = s_disk_text;
    int rc = group_catalog_failure (s_catalog (self, group_id));
    if (rc == 0 && !is_hosted) {
        rc = s_take_back (self, group_id, plan, text);
    }
    if (rc == 0 && !(plan->flags & PROTOCOL_GROUP_CHECK)) {
        rc = s_let_in (self, group_id, NULL, text);
    }
    return rc;
}

// The program around the node sets no flags. It asks for a return with a plan in which this node is no
// voter. It may also repeat that, or not have removed the replica that was left over.
static bool s_means_return (const raft_keeper_t *self, uint32_t group_id, const raft_plan_t *plan)
{
    const uint32_t me = self->options->node_id;
    const group_state_t state = s_state (self, group_id);
    if (state == 0 || raft_config_is_voter (&plan->config, me)) {
        return false;
    }
    if (state == GROUP_REMOVED ||
        raft_node_group_state (self->node, group_id, &(int){0}) == RAFT_NODE_GROUP_RETIRED) {
        return true;
    }
    raft_config_t *others = dt_memdup (&plan->config, sizeof *others);
    (void) raft_node_list_remove (&others->observers, me);
    raft_config_forget_strangers (others);
    dt_buffer_t definition = {0};
    raft_config_encode (others, &definition);
    const bool is_repeated = raft_config_is_member (&plan->config, me) &&
                             s_judge (self, group_id, &definition, &(const char *){NULL}) == 0;
    dt_buffer_deinit (&definition);
    free (others);
    return is_repeated;
}

static void s_add (raft_keeper_t *self, const raft_keeper_request_t *request)
{
    raft_plan_t *plan = dt_zalloc (1, sizeof *plan);
    const char *text;
    char why[RAFT_VETO_TEXT_BYTES];
    int rc = s_read_plan (self, request->asked, plan, &text);
    if (rc == 0 && request->question && s_means_return (self, request->asked->group_id, plan)) {
        plan->flags |= PROTOCOL_GROUP_RETURN;
    }
    if (rc == 0) {
        text = why;
        rc = raft_keeper_may_host (self, request, plan, why);
    }
    if (rc == 0) {
        rc = plan->flags & PROTOCOL_GROUP_RETURN ? s_add_returning (self, request, plan, &text)
                                                 : s_add_new (self, request, plan, &text);
    }
    if (rc == 0) {
        s_accept (self, request, NULL);
    } else {
        raft_keeper_refuse (self, request, rc, text);
    }
    free (plan);
}

static void s_tell_place (raft_keeper_t *self, const raft_keeper_request_t *request)
{
    char path[DATA_DIR_PATH_BYTES];
    char whole[1024];
    data_dir_removed_path (path, request->asked->group_id);
    snprintf (whole, sizeof whole, "%s/%s%s", self->options->data_name,
              raft_keeper_is_hidden (self, request->asked->group_id) ? HIDDEN_GROUPS_DIRECTORY "/"
                                                                     : "",
              path);
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_text (&body, whole);
    s_accept (self, request, &body);
    dt_buffer_deinit (&body);
}

// Take a group out that is known and has not gone yet. 0, or what *text says.
static int s_take_out (raft_keeper_t *self, uint32_t group_id, const char **text)
{
    vfs_t *vfs = s_vfs (self, group_id);
    int rc = s_make_place (self, group_id);
    *text = s_disk_text;
    if (rc == 0 && s_state (self, group_id) != GROUP_REMOVING) {
        raft_keeper_take_catalog (self);
        rc = group_catalog_move (s_catalog (self, group_id), vfs, group_id, GROUP_REMOVING);
        raft_keeper_leave_catalog (self);
    }
    if (rc != 0) {
        return rc;
    }
    rc = raft_node_close_group (self->node, group_id);
    if (rc != 0) {
        *text = "the node is stopping; it will finish removing the group when it next starts";
        return rc;
    }
    raft_keeper_take_catalog (self);
    rc = group_steps_put_away (s_catalog (self, group_id), vfs, group_id);
    raft_keeper_leave_catalog (self);
    return rc;
}

// A request that was delayed must not delete a replica that has joined the group again since. So the
// sender names a configuration that does not have this node. 0, or what *text says.
static int s_may_discard (raft_keeper_t *self, const raft_keeper_request_t *request,
                          const char **text)
{
    raft_term_t member_term;
    raft_index_t member_index =
        raft_node_member_index (self->node, request->asked->group_id, &member_term);
    if (member_index == UINT64_MAX) {
        *text = "the group is recovering; try again soon";
        return DT_ERR_NOT_READY;
    }
    // A deposed leader may have sent this node a configuration that was never committed. No later
    // leader talks to the node, so only the term shows that this configuration is void.
    if (member_index > raft_keeper_number (request, 1) &&
        member_term >= raft_keeper_number (request, 2)) {
        *text = "this node is a member of the group in a newer configuration than the one that the "
                "request names, so its replica is not discarded";
        return DT_ERR_BAD_CHANGE;
    }
    if (member_index != 0 && s_leads (self, request->asked->group_id)) {
        *text = s_leads_text;
        return DT_ERR_CHANGE_BUSY;
    }
    return 0;
}

static void s_remove (raft_keeper_t *self, const raft_keeper_request_t *request)
{
    uint32_t group_id = request->asked->group_id;
    group_state_t state = s_state (self, group_id);
    if (state == 0) {
        raft_keeper_refuse (self, request, DT_ERR_UNKNOWN_GROUP,
                            "this node has never hosted this group");
        return;
    }
    const char *text = s_disk_text;
    int rc = group_catalog_failure (s_catalog (self, group_id));
    bool discards = raft_keeper_number (request, 0) & PROTOCOL_GROUP_DISCARD;
    char why[RAFT_VETO_TEXT_BYTES];
    if (rc == 0 && discards && request->question && state != GROUP_REMOVED) {
        rc = DT_ERR_BAD_CHANGE;
        text = "this node still hosts the group; remove the group before you discard its files";
    }
    if (rc == 0) {
        rc = raft_keeper_may_drop (self, request, why);
        text = rc ? why : text;
    }
    if (rc == 0 && discards && state != GROUP_REMOVING) {
        rc = s_may_discard (self, request, &text);
    }
    if (rc == 0 && state != GROUP_REMOVED) {
        rc = s_take_out (self, group_id, &text);
    }
    // Nobody could make use of what a hidden group leaves.
    if (rc == 0 && (discards || raft_keeper_is_hidden (self, group_id))) {
        rc = data_dir_discard_removed (s_vfs (self, group_id), group_id);
    }
    if (rc == 0) {
        dt_log_info (raft_keeper_place (self, group_id).env, actor_name (self->actor),
                     "group %u has left this node", group_id);
        s_tell_place (self, request);
    } else {
        raft_keeper_refuse (self, request, rc, text);
    }
}

static void s_restart (raft_keeper_t *self, const raft_keeper_request_t *request)
{
    uint32_t group_id = request->asked->group_id;
    group_state_t state = s_state (self, group_id);
    if (state != GROUP_CREATING && state != GROUP_SERVING) {
        raft_keeper_refuse (self, request, DT_ERR_UNKNOWN_GROUP,
                            "this node does not host this group");
        return;
    }
    const char *text;
    bool has = false;
    int rc = s_may_start (self, group_id, &has, &text); // else it is left as it is, with its reason
    if (rc == 0) {
        text = "the node is stopping";
        rc = raft_node_close_group (self->node, group_id);
    }
    if (rc == 0) {
        rc = s_open (self, group_id, &text);
    }
    if (rc == 0) {
        dt_log_info (raft_keeper_place (self, group_id).env, actor_name (self->actor),
                     "group %u is restarting", group_id);
        s_accept (self, request, NULL);
    } else {
        raft_keeper_refuse (self, request, rc, text);
    }
}

void raft_keeper_handle (raft_keeper_t *self, const raft_keeper_request_t *request)
{
    switch (request->asked->items[0].operation) {
    case PROTOCOL_GROUP_ADD:
        s_add (self, request);
        raft_keeper_tell_all (self);
        break;
    case PROTOCOL_GROUP_REMOVE:
        s_remove (self, request);
        raft_keeper_tell_all (self);
        break;
    case PROTOCOL_GROUP_RESTART:
        s_restart (self, request);
        break;
    case PROTOCOL_GROUP_LIST:
        raft_keeper_list (self, request);
        break;
    case PROTOCOL_NODE_SETTINGS:
    case PROTOCOL_NODE_SET:
        raft_keeper_ask_settings (self, request);
        break;
    default:
        raft_keeper_refer (self, request);
    }
}
