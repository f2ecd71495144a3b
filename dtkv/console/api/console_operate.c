// console_operate - who leads a group and who belongs to it, changed or only tried.

#include <stdlib.h>
#include <time.h>

#include "base/dt_memory.h"
#include "dtkv/console/api/console_routes.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_group.h"
#include "transport/protocol/protocol_endpoint.h"

enum {
    PATIENCE_MS = 5000, // with changes of others that are under way
    NAP_MS = 200,
};

static const char s_no_quorum[] = "a quorum of the new voters is not reachable, so the change is "
                                  "refused unless you set \"force\"";

static const char s_later[] = "the group will make this change once the node has caught up; until "
                              "then the node is an observer";

static const char s_later_if_known[] = "the group will make this change once the node has caught "
                                       "up, unless a member runs an older version";

// --- what comes of it ----------------------------------------------------------------------------

static json_t *s_show_ids (const dt_node_ids_t *ids)
{
    json_t *list = json_array ();
    for (uint32_t i = 0; i < ids->count; i++) {
        json_array_append_new (list, json_integer (ids->ids[i]));
    }
    return list;
}

static json_t *s_show_lists (uint32_t leader, const dt_node_ids_t *voters,
                             const dt_node_ids_t *observers)
{
    return json_pack ("{s:o, s:o, s:o, s:I}", "leader",
                      leader ? json_integer (leader) : json_null (), "voters", s_show_ids (voters),
                      "observers", s_show_ids (observers), "tolerates",
                      (json_int_t) admin_change_tolerates (voters));
}

static void s_answer (console_call_t *call, bool done, json_t *before, json_t *after,
                      const char *note)
{
    console_answer_json (call, 200,
                         json_pack ("{s:b, s:o, s:o, s:o}", "done", done, "before", before, "after",
                                    after, "note", note ? json_string (note) : json_null ()));
}

// --- the leader ----------------------------------------------------------------------------------

static void s_lead (console_call_t *call, uint32_t group, uint32_t node, bool dry_run)
{
    const console_asker_t asker = console_call_asker (call);
    const dt_call_options_t options = {.group = group};
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    uint32_t leader = node;
    int code = console_view_config (&asker, group, config, &result);
    if (dt_code_is_success (code) && !dry_run) {
        code = dt_client_group_transfer (call->client, node, &options, &leader, &result);
    }
    bool votes = node == 0 || admin_change_has (&config->voters, node);
    if (dt_code_is_success (code)) {
        s_answer (call, !dry_run,
                  s_show_lists (config->leader, &config->voters, &config->observers),
                  s_show_lists (leader, &config->voters, &config->observers),
                  !votes        ? "the node is not a voter, so it cannot become the leader"
                  : leader == 0 ? "the group will choose a suitable voter as its leader"
                                : NULL);
    } else {
        console_fail (call, code, result);
    }
    dt_result_free (&result);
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
    if (!console_call_allows (call, parameters) || !console_call_json (call, 0, &body)) {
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
static bool s_is_awaited (const console_asker_t *asker, const s_request_t *request)
{
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    int code = console_view_config (asker, request->group, config, &result);
    bool awaited =
        dt_code_is_success (code) && admin_change_succeeds (config, request->change.id) != 0;
    dt_result_free (&result);
    free (config);
    return awaited;
}

// What should be known of a change that is made, or would be; NULL: nothing.
static const char *s_note (const console_asker_t *asker, const s_request_t *request,
                           const dt_group_t *config, const dt_group_plan_t *plan)
{
    if (plan->flags & DT_GROUP_SUCCEED) {
        return request->dry_run ? s_later_if_known : s_later;
    }
    bool joins = !admin_change_has (&config->voters, request->change.id) &&
                 admin_change_has (&plan->voters, request->change.id);
    if (!joins || request->force) {
        return admin_group_lives (config, &plan->voters) ? NULL : s_no_quorum;
    }
    return request->dry_run || s_is_awaited (asker, request) ? s_later : NULL;
}

// A group with a member of an older version takes the new observer, and notes nothing of the one
// that is to leave. Waiting for the new one here, as dtctl does, would outlast a request. Returns a
// code, after answering if it is no success.
static int s_confirm_succession (console_call_t *call, const s_request_t *request)
{
    const console_asker_t asker = console_call_asker (call);
    const admin_change_t *change = &request->change;
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    int code = console_view_config (&asker, request->group, config, &result);
    if (!dt_code_is_success (code)) {
        console_refuse (call, 503, code,
                        "node %u is now an observer, but the console could not confirm that it "
                        "will replace node %u; repeat the request",
                        change->id, change->replaced);
    } else if (admin_change_belongs (config, change->replaced) &&
               admin_change_succeeds (config, change->id) != change->replaced) {
        code = DT_BAD_CHANGE;
        console_refuse (
            call, 409, code,
            "node %u is now an observer, but node %u stays a member, because a "
            "member runs an older version. Remove the old node once the new one has caught up",
            change->id, change->replaced);
    }
    dt_result_free (&result);
    free (config);
    return code;
}

static void s_nap (void)
{
    struct timespec nap = {0, NAP_MS * 1000000L};
    nanosleep (&nap, NULL);
}

// Change the configuration as it is now. DT_CHANGE_BUSY: another one may have come in between, or is
// still under way. Other codes are answered.
static int s_try (console_call_t *call, const s_request_t *request, dt_group_t *config,
                  dt_group_plan_t *plan)
{
    const console_asker_t asker = console_call_asker (call);
    const dt_call_options_t options = {.group = request->group};
    dt_result_t *result = NULL;
    const char *why = NULL;
    int code = console_view_config (&asker, request->group, config, &result);
    if (!dt_code_is_success (code)) {
        console_fail_free (call, code, &result);
        return code;
    }
    if ((config->joint && config->auto_commit) || admin_change_may_vanish (config)) {
        return DT_CHANGE_BUSY;
    }
    admin_change_t change = request->change;
    if (!request->force && admin_change_is_succession (config, &change)) {
        change.kind = ADMIN_CHANGE_SUCCEED;
    }
    int fits = admin_change_target (config, &change, plan, &why);
    if (fits < 0) {
        console_refuse (call, 409, DT_BAD_CHANGE, "node %u: %s", request->change.id, why);
        return DT_BAD_CHANGE;
    }
    if (fits == 0 && !request->dry_run) {
        plan->flags |= DT_GROUP_AUTO_COMMIT | (request->force ? DT_GROUP_FORCE : DT_GROUP_PATIENT);
        code = dt_client_group_change (call->client, plan, &options, &result);
        if (dt_code_is_success (code) && (plan->flags & DT_GROUP_SUCCEED) &&
            !dt_code_is_success (s_confirm_succession (call, request))) {
            dt_result_free (&result);
            return DT_BAD_CHANGE;
        }
    }
    if (dt_code_is_success (code)) {
        const dt_node_ids_t observers = admin_change_observers (plan);
        s_answer (call, fits == 1 || !request->dry_run,
                  s_show_lists (config->leader, &config->voters, &config->observers),
                  s_show_lists (config->leader, &plan->voters, &observers),
                  fits == 1 ? "nothing to change: the group already has this configuration"
                            : s_note (&asker, request, config, plan));
    } else if (code != DT_CHANGE_BUSY && code != DT_NOT_READY) {
        console_fail (call, code, result);
    }
    dt_result_free (&result);
    return code == DT_NOT_READY ? DT_CHANGE_BUSY : code;
}

static void s_change (console_call_t *call, const s_request_t *request)
{
    int64_t start_ns = call->env->now_ns (call->env);
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_group_plan_t *plan = dt_zalloc (1, sizeof *plan);
    int code = s_try (call, request, config, plan);
    while (code == DT_CHANGE_BUSY &&
           call->env->now_ns (call->env) - start_ns < PATIENCE_MS * INT64_C (1000000)) {
        s_nap ();
        code = s_try (call, request, config, plan);
    }
    if (code == DT_CHANGE_BUSY) {
        console_fail (call, code, NULL);
    }
    free (plan);
    free (config);
}

static bool s_read_kind (const char *text, admin_change_kind_t *kind)
{
    static const struct {
        const char *name;
        admin_change_kind_t kind;
    } kinds[] = {
        {"add", ADMIN_CHANGE_ADD_VOTER},       {"promote", ADMIN_CHANGE_PROMOTE},
        {"demote", ADMIN_CHANGE_ADD_OBSERVER}, {"remove", ADMIN_CHANGE_REMOVE},
        {"replace", ADMIN_CHANGE_REPLACE},     {"observe", ADMIN_CHANGE_ADD_OBSERVER},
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
    if (!console_call_allows (call, parameters) || !console_call_json (call, 0, &body)) {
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
