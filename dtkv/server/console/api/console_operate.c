// console_operate - who leads a group and who belongs to it, changed or only tried.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/server/console/api/console_caller.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/cluster/admin_group.h"
#include "dtkv/service/cluster/admin_members.h"
#include "transport/protocol/protocol_endpoint.h"

static const char s_no_quorum[] = "a quorum of the new voters is not reachable, so the change is "
                                  "refused unless you set \"force\"";

static const char s_later[] = "the group will make this change once the node has caught up; until "
                              "then the node is an observer";

// --- what comes of it ----------------------------------------------------------------------------

static json_t *s_show_ids (const dt_node_ids_t *ids)
{
    json_t *list = json_array ();
    for (uint32_t i = 0; i < ids->count; i++) {
        json_array_append_new (list, json_integer (ids->ids[i]));
    }
    return list;
}

// The members that a group with this configuration has, or would have.
static json_t *s_show_lists (const dt_group_t *config, uint32_t leader, const dt_node_ids_t *voters,
                             const dt_node_ids_t *observers)
{
    return json_pack ("{s:o, s:o, s:o, s:I, s:i}", "leader",
                      leader ? json_integer (leader) : json_null (), "voters", s_show_ids (voters),
                      "observers", s_show_ids (observers), "tolerates",
                      (json_int_t) admin_change_tolerates (voters), "spare",
                      admin_members_spare (config, voters));
}

// The arguments after `config` describe the group after the change.
static void s_answer (console_call_t *call, bool done, const dt_group_t *config, uint32_t leader,
                      const dt_node_ids_t *voters, const dt_node_ids_t *observers, const char *note)
{
    dt_buffer_t warning = {0};
    (void) admin_members_warn (config, voters, &warning);
    json_t *before = s_show_lists (config, config->leader, &config->voters, &config->observers);
    console_answer_json (call, 200,
                         json_pack ("{s:b, s:o, s:o, s:s?, s:s?}", "done", done, "before", before,
                                    "after", s_show_lists (config, leader, voters, observers),
                                    "note", note, "warning", (const char *) warning.data));
    dt_buffer_deinit (&warning);
}

// Read the body, in the one spelling that json_unpack takes.
static bool s_read_body (console_call_t *call, const char *const *kept, json_t **body)
{
    if (!console_call_json (call, 0, body)) {
        return false;
    }
    if (service_json_is_empty (*body)) {
        json_decref (*body);
        *body = json_object ();
    }
    service_json_drop_nulls (
        *body, CONSOLE_NAMES ("group", "node", "by", "peer", "service", "dry_run", "force"), kept);
    for (void *at = json_object_iter (*body); at; at = json_object_iter_next (*body, at)) {
        json_int_t number;
        if (service_json_integer (json_object_iter_value (at), &number)) {
            json_object_iter_set_new (*body, at, json_integer (number));
        }
    }
    return true;
}

// --- the leader ----------------------------------------------------------------------------------

static void s_lead (console_call_t *call, uint32_t group, uint32_t node, bool dry_run)
{
    console_caller_t caller;
    admin_work_t work = {.caller = &caller.base, .group = group};
    if (!console_caller_init_without_turn (&caller, call)) {
        return;
    }
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    uint32_t leader = node;
    if (admin_work_config (&work, ADMIN_WORK_LEADER, config) == 0 &&
        (dry_run || admin_members_lead (&work, &leader) == 0)) {
        bool votes = node == 0 || admin_change_has (&config->voters, node);
        const dt_node_ids_t alive = admin_group_alive (config);
        s_answer (call, !dry_run, config, leader, &config->voters, &config->observers,
                  !votes        ? "the node is not a voter, so it cannot become the leader"
                  : leader == 0 ? "the group will choose a suitable voter as its leader"
                  : dry_run && !admin_change_has (&alive, leader)
                      ? "the node does not answer, so it cannot become the leader"
                      : NULL);
    }
    free (config);
}

void console_lead (console_call_t *call)
{
    static const char *const parameters[] = {NULL};
    json_t *body = NULL;
    json_error_t error;
    json_int_t group = 0;
    json_int_t node = 0;
    int dry_run = 0;
    if (!console_call_allows (call, parameters) || !s_read_body (call, NULL, &body)) {
        return;
    }
    if (json_unpack_ex (body, &error, 0, "{s?I, s?I, s?b !}", "group", &group, "node", &node,
                        "dry_run", &dry_run) != 0 ||
        group < 0 || group > UINT32_MAX || node < 0 || node > UINT32_MAX) {
        console_refuse (call, 400, DT_INVALID, "%s",
                        *error.text ? error.text : "group and node must be numbers, starting at 1");
    } else {
        s_lead (call, (uint32_t) group, (uint32_t) node, dry_run);
    }
    json_decref (body);
}

// --- members -------------------------------------------------------------------------------------

typedef struct {
    uint32_t group;
    admin_change_t change;
    bool dry_run, force;
} s_request_t;

// Whether the group has yet to see a new voter catch up.
static bool s_is_awaited (admin_work_t *work, uint32_t id)
{
    dt_group_t config;
    return admin_work_read (work, ADMIN_WORK_LEADER, &config, NULL) == DT_SUCCESS &&
           admin_change_succeeds (&config, id) != 0;
}

// What should be known of a change that is made, or would be; NULL: nothing.
static const char *s_note (const admin_members_t *members, const s_request_t *request)
{
    const dt_group_t *config = &members->config;
    const dt_group_plan_t *plan = &members->plan;
    if (members->was_so) {
        return "nothing to change: the group already has this configuration";
    }
    if (plan->flags & DT_GROUP_SUCCEED) {
        return s_later;
    }
    bool joins = !admin_change_has (&config->voters, request->change.id) &&
                 admin_change_has (&plan->voters, request->change.id);
    if (!joins || request->force) {
        return admin_group_lives (config, &plan->voters) ? NULL : s_no_quorum;
    }
    return request->dry_run || s_is_awaited (members->work, request->change.id) ? s_later : NULL;
}

// Waiting for a new member to catch up, as dtctl does, would outlast a request.
static void s_change (console_call_t *call, const s_request_t *request)
{
    console_caller_t caller;
    admin_work_t work = {
        .caller = &caller.base, .group = request->group, .is_dry_run = request->dry_run};
    if (!console_caller_init_without_turn (&caller, call)) {
        return;
    }
    admin_members_t *members = dt_zalloc (1, sizeof *members);
    members->work = &work;
    members->is_forced = request->force;
    if (admin_members_read (members) == 0 &&
        admin_members_change (members, &request->change) == 0) {
        const dt_group_t *config = &members->config;
        const dt_node_ids_t observers = admin_change_observers (&members->plan);
        const char *note = s_note (members, request);
        s_answer (call, members->was_so || !request->dry_run, config, config->leader,
                  &members->plan.voters, &observers,
                  note ? note : json_string_value (json_array_get (caller.notes, 0)));
    }
    free (members);
    console_caller_deinit (&caller);
}

static bool s_read_kind (const char *text, admin_change_kind_t *kind)
{
    static const struct {
        const char *name;
        admin_change_kind_t kind;
    } kinds[] = {
        {"add", ADMIN_CHANGE_ADD_VOTER},   {"promote", ADMIN_CHANGE_PROMOTE},
        {"demote", ADMIN_CHANGE_DEMOTE},   {"remove", ADMIN_CHANGE_REMOVE},
        {"replace", ADMIN_CHANGE_REPLACE}, {"observe", ADMIN_CHANGE_ADD_OBSERVER},
    };
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (strcmp (text, kinds[i].name) == 0) {
            *kind = kinds[i].kind;
            return true;
        }
    }
    return false;
}

// Read where a node is, if that is said. NULL, or why it cannot be.
static const char *s_read_endpoint (const char *text,
                                    char endpoint[DT_GROUP_ENDPOINT_BYTES_MAX + 1],
                                    const char **place)
{
    *place = text ? endpoint : NULL;
    return text ? protocol_endpoint_read (text, strlen (text), endpoint,
                                          DT_GROUP_ENDPOINT_BYTES_MAX + 1)
                : NULL;
}

void console_members (console_call_t *call)
{
    static const char *const parameters[] = {NULL};
    json_t *body = NULL;
    json_error_t error;
    json_int_t group = 0, node = 0, by = 0;
    int dry_run = 0, force = 0;
    const char *what = "", *peer = NULL, *service = NULL, *why = NULL;
    char peer_endpoint[DT_GROUP_ENDPOINT_BYTES_MAX + 1];
    char service_endpoint[DT_GROUP_ENDPOINT_BYTES_MAX + 1];
    // A null group may be an unset variable, so it does not stand for the default group.
    if (!console_call_allows (call, parameters) ||
        !s_read_body (call, CONSOLE_NAMES ("group"), &body)) {
        return;
    }
    s_request_t request = {0};
    if (json_unpack_ex (body, &error, 0, "{s?I, s:s, s:I, s?I, s?s, s?s, s?b, s?b !}", "group",
                        &group, "do", &what, "node", &node, "by", &by, "peer", &peer, "service",
                        &service, "dry_run", &dry_run, "force", &force) != 0) {
        why = error.text;
    } else if (!s_read_kind (what, &request.change.kind)) {
        why = "\"do\" must be add, observe, promote, demote, remove or replace";
    } else if (group < 0 || group > UINT32_MAX || node < 1 || node > UINT32_MAX || by < 0 ||
               by > UINT32_MAX || (by > 0) != (request.change.kind == ADMIN_CHANGE_REPLACE)) {
        why = "\"group\", \"node\" and \"by\" must be numbers, starting at 1; \"by\" is required "
              "for replace and not allowed otherwise";
    }
    why = why ? why : s_read_endpoint (peer, peer_endpoint, &request.change.peer);
    why = why ? why : s_read_endpoint (service, service_endpoint, &request.change.service);
    if (why) {
        console_refuse (call, 400, DT_INVALID, "%s", why);
    } else {
        request.group = (uint32_t) group;
        request.dry_run = dry_run;
        request.force = force;
        request.change.id = (uint32_t) (by ? by : node);
        request.change.replaced = (uint32_t) (by ? node : 0);
        s_change (call, &request);
    }
    json_decref (body);
}
