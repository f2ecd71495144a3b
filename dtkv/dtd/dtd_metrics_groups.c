#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/dtd/dtd_metrics_names.h"
#include "dtkv/dtd/dtd_metrics_parts.h"

static bool s_is (dt_bytes_t text, const char *other)
{
    return text.bytes == strlen (other) && memcmp (text.data, other, text.bytes) == 0;
}

// --- status --------------------------------------------------------------------------------------

// Of texts those are metrics that tell whether all is well. False: this one is none.
static bool s_judge (const dt_status_item_t *item, const char **suffix, double *value)
{
    if (s_is (item->name, "role")) {
        *suffix = "_leader";
        *value = s_is (item->text, "leader");
        return true;
    }
    *suffix = "_ok";
    *value = s_is (item->text, "ok");
    return s_is (item->name, "disk") || s_is (item->name, "clocks");
}

static bool s_is_name (const dt_status_item_t *item)
{
    return s_is (item->name, "digest") || s_is (item->name, "compared_digest") ||
           s_is (item->name, "group") || s_is (item->name, "node");
}

static void s_add_item (metrics_text_t *text, const char *labels, const dt_status_item_t *item)
{
    double value =
        item->kind == DT_STATUS_SIGNED ? (double) (int64_t) item->number : (double) item->number;
    const char *suffix = "";
    if (item->kind == DT_STATUS_OTHER || item->kind == DT_STATUS_NIL || s_is_name (item) ||
        s_is (item->name, "snapshot_alarms") || // It is a metric of the node.
        s_is (item->name, "clock_jump_ms") ||   // So is this.
        s_is (item->name, "clock_ahead_node") || s_is (item->name, "wall_ms") ||
        (item->kind == DT_STATUS_TEXT && !s_judge (item, &suffix, &value))) {
        return;
    }
    const metrics_item_t *known = metrics_item (item->name.data, item->name.bytes);
    if (known && (value != 0 || !known->may_lack)) {
        metrics_add_labelled (text, known->metric, labels, value * known->scale);
    }
    if (!known || known->plainly) {
        char name[METRICS_NAME_BYTES];
        snprintf (name, sizeof name, "group_%.*s%s", (int) item->name.bytes,
                  (const char *) item->name.data, suffix);
        metrics_add_labelled (text, name, labels, value);
    }
}

static const char *s_complaint (const dt_status_item_t *item)
{
    if (s_is (item->name, "leader") && item->number == 0) {
        return "no leader is known";
    }
    if (s_is (item->name, "disk_full") && item->number != 0) {
        return "the disk is full";
    }
    if (s_is (item->name, "repairing") && item->number != 0) {
        return "the replica is repairing its log";
    }
    if (s_is (item->name, "astray") && item->number != 0) {
        return "the replica has diverged and is waiting for a snapshot";
    }
    return NULL;
}

// Whether a field of the status is true, or a number other than 0.
static bool s_has (const dt_result_t *result, const char *name)
{
    dt_iterator_t items;
    dt_status_item_t item;
    dt_result_status (result, &items);
    while (dt_status_item_next (&items, &item)) {
        if (s_is (item.name, name) && item.number != 0) {
            return true;
        }
    }
    return false;
}

// The last committed entry if this node leads the group, else 0.
static uint64_t s_add_status (metrics_text_t *text, uint32_t group, const char *labels,
                              const dt_result_t *result, dt_buffer_t *complaints)
{
    bool leads = false;
    uint64_t commit = 0;
    dt_iterator_t items;
    dt_status_item_t item;
    dt_result_status (result, &items);
    while (dt_status_item_next (&items, &item)) {
        s_add_item (text, labels, &item);
        leads = leads || (s_is (item.name, "role") && s_is (item.text, "leader"));
        commit = s_is (item.name, "commit_index") ? item.number : commit;
        const char *complaint = s_complaint (&item);
        if (complaint) {
            dt_buffer_printf (complaints, "group %" PRIu32 ": %s\n", group, complaint);
        }
    }
    return leads ? commit : 0;
}

// --- members -------------------------------------------------------------------------------------

// What a leader knows of the others. One that is down, or cut off, does not tell itself how far it
// is behind.
static void s_add_members (metrics_text_t *text, uint32_t group_id, uint64_t commit,
                           const dt_group_t *group)
{
    for (uint32_t i = 0; i < group->members_count; i++) {
        const dt_group_node_t *member = &group->members[i];
        if (member->followed) {
            char labels[64];
            snprintf (labels, sizeof labels, "group=\"%" PRIu32 "\",member=\"%" PRIu32 "\"",
                      group_id, member->id);
            metrics_add_labelled (text, "group_member_active", labels, member->active);
            metrics_add_labelled (text, "group_member_behind_entries", labels,
                                  commit > member->match ? (double) (commit - member->match) : 0);
        }
    }
}

// Returns whether this node is the only member.
static bool s_ask_members (metrics_text_t *text, const metrics_groups_t *groups,
                           const dt_call_options_t *options, uint64_t commit)
{
    dt_result_t *result = NULL;
    dt_group_t *group = dt_malloc (sizeof *group);
    int code = dt_client_group_get (groups->client, options, &result);
    bool is_alone = false;
    if (dt_code_is_success (code) && dt_result_group (result, group)) {
        s_add_members (text, options->group, commit, group);
        is_alone = group->members_count <= 1;
    }
    free (group);
    dt_result_free (&result);
    return is_alone;
}

// --- groups --------------------------------------------------------------------------------------

// Returns whether the replica is in transit. Its complaints then go to `excused`.
static bool s_add_group (metrics_text_t *text, const metrics_groups_t *groups, uint32_t group,
                         metrics_hosted_t *sum, dt_buffer_t *excused)
{
    char labels[32];
    snprintf (labels, sizeof labels, "group=\"%" PRIu32 "\"", group);
    dt_call_options_t options = {.group = group};
    dt_result_t *result = NULL;
    bool late = groups->env->now_ns (groups->env) >= groups->deadline_ns;
    int code = late ? DT_TIMEOUT : dt_client_status (groups->client, &options, &result);
    bool good = dt_code_is_success (code);
    metrics_add_labelled (text, "group_up", labels, good);
    if (!good) {
        sum->silent++;
        dt_buffer_printf (groups->complaints, "group %" PRIu32 ": %s\n", group,
                          dt_code_text (code));
    }
    bool is_in_transit = good && (s_has (result, "joining") || s_has (result, "retired"));
    dt_buffer_t *complaints = is_in_transit ? excused : groups->complaints;
    uint64_t commit = good ? s_add_status (text, group, labels, result, complaints) : 0;
    if (commit > 0) {
        sum->led++;
        sum->led_alone += s_ask_members (text, groups, &options, commit);
        if (s_has (result, "topics")) {
            dt_buffer_append (groups->topic_groups, &group, sizeof group);
        }
    }
    dt_result_free (&result);
    return is_in_transit;
}

metrics_hosted_t metrics_add_groups (metrics_text_t *text, const metrics_groups_t *groups)
{
    dt_result_t *result = NULL;
    dt_iterator_t items;
    dt_hosted_t hosted;
    metrics_hosted_t sum = {0};
    uint32_t in_transit = 0;
    dt_buffer_t excused = {0};
    int code = dt_client_group_list (groups->client, NULL, &result);
    if (dt_code_is_success (code) && dt_result_hosted (result, &items)) {
        sum.is_listed = true;
        for (; dt_hosted_next (&items, &hosted); sum.count++) {
            in_transit += s_add_group (text, groups, hosted.group, &sum, &excused);
        }
    } else {
        dt_buffer_printf (groups->complaints, "node: %s\n", dt_code_text (code));
    }
    // A move must not take a serving node out of a load balancer. But a node that was started for
    // certain groups, and is a member of none, has nothing to offer.
    if (groups->needs_group && in_transit == sum.count && excused.bytes > 0) {
        dt_buffer_append (groups->complaints, excused.data, excused.bytes);
    }
    dt_buffer_deinit (&excused);
    metrics_add (text, "groups", sum.count);
    dt_result_free (&result);
    return sum;
}
