#include "dtkv/service/restore/restore_revival.h"

#include <stdio.h>
#include <sys/param.h>

#include "dtkv/client/calls/client_list.h"
#include "dtkv/service/access/access_rule.h"
#include "dtkv/service/backup/backup_revoked.h"
#include "dtkv/service/restore/restore_internal.h"
#include "transport/protocol/protocol_stamp.h"

static const admin_revival_t *s_revival_of (const admin_revivals_t *work, uint32_t group)
{
    for (size_t i = 0; i < work->count; i++) {
        if (work->items[i].request.group == group) {
            return &work->items[i];
        }
    }
    return nullptr;
}

// --- the rules -----------------------------------------------------------------------------------

// NULL if they cannot all be read.
static json_t *s_list_principals (dt_client_t *client, uint32_t group)
{
    const dt_call_options_t options = {.group = group};
    dt_list_t *list = client_list_open (client, dt_text (DTKV_ACCESS_PATH_WHO), 0, &options);
    json_t *rules = json_object ();
    for (dt_list_item_t item; dt_list_next (list, &item) == DT_SUCCESS;) {
        const dt_bytes_t text = item.node.value;
        (void) json_object_setn_new_nocheck (
            rules, item.name.data, item.name.bytes,
            json_stringn_nocheck (text.bytes ? text.data : "", text.bytes));
    }
    if (!dt_list_done (list)) {
        json_decref (rules);
        rules = nullptr;
    }
    dt_list_close (&list);
    return rules;
}

// A write that changes nothing makes the group's leader renew the copy first. 0: it has no whole copy.
static uint64_t s_renew_copy (dt_client_t *client, uint32_t group, uint32_t source)
{
    const dt_call_options_t options = {.group = group};
    (void) dt_client_session_keepalive (client, INT64_MAX, &options, nullptr);
    dt_result_t *result = nullptr;
    dt_node_t node;
    dtkv_access_t copy = {};
    if (dt_client_get (client, dt_text (DTKV_ACCESS_PATH_COPY), &options, &result) == DT_SUCCESS &&
        dt_result_node (result, &node)) {
        dtkv_access_read_origin (
            &copy, (msgpack_slice_t){node.value.data, (uint32_t) node.value.bytes}, 0);
    }
    dt_result_free (&result);
    return copy.source == source && !copy.is_partial ? copy.source_index : 0;
}

json_t *restore_revival_find_rules (const admin_revivals_t *work)
{
    const cluster_catalog_t *catalog = &work->view.catalog;
    const uint32_t source = admin_revivals_rules_group (work);
    uint64_t newest = work->kept_rules;
    json_t *rules = nullptr;
    // One copy is enough if it has the latest rules that the catalog knows.
    for (size_t i = 0;
         newest != 0 && i < catalog->groups_count && !(rules && newest >= catalog->rules.index);
         i++) {
        const cluster_group_t *group = &catalog->groups[i];
        // The nearest node may have been away, and not know where the group is.
        dt_client_t *client = group->is_tree && group->leader != 0
                                  ? admin_revivals_peer (work, group->leader)
                                  : nullptr;
        const uint64_t index = client ? s_renew_copy (client, group->id, source) : 0;
        json_t *later = index > newest ? s_list_principals (client, group->id) : nullptr;
        if (later) {
            json_decref (rules);
            rules = later;
            newest = index;
        }
    }
    return rules;
}

static msgpack_slice_t s_text (const json_t *rule)
{
    return (msgpack_slice_t){(const uint8_t *) json_string_value (rule),
                             (uint32_t) json_string_length (rule)};
}

static int s_remove_principal (service_caller_t *caller, const char *name)
{
    dt_buffer_t path = {};
    dt_buffer_printf (&path, DTKV_ACCESS_PATH_WHO ".%s", name);
    const dt_call_options_t options = caller->write_options (caller);
    dt_result_t *result = nullptr;
    const int code = dt_client_remove (caller->client, restore_bytes (&path), &options, &result);
    const int rc = code == DT_SUCCESS || code == DT_NOT_FOUND
                       ? 0
                       : caller->fail (caller, restore_bytes (&path), code, result);
    dt_result_free (&result);
    dt_buffer_deinit (&path);
    return rc;
}

static int s_revoke_keys (service_caller_t *caller, const char *name, const json_t *later)
{
    access_rule_t rule = access_rule (caller, DTKV_ACCESS_PATH_WHO, dt_text (name));
    for (bool changes = true; changes && access_rule_change (&rule);) {
        dt_buffer_t old = rule.text;
        rule.text = (dt_buffer_t){};
        changes = backup_drop_revoked ((msgpack_slice_t){old.data, (uint32_t) old.bytes},
                                       s_text (later), false, &rule.text);
        dt_buffer_deinit (&old);
    }
    return access_rule_end (&rule);
}

typedef struct {
    service_caller_t *caller;
    const json_t *later;
    int rc;
} s_revoking_t;

static void s_revoke (void *context, dt_bytes_t name, dt_bytes_t text)
{
    s_revoking_t *self = context;
    const json_t *later = json_object_getn (self->later, name.data, name.bytes);
    char own[ACCESS_NAME_BYTES];
    (void) snprintf (own, sizeof own, "%.*s", (int) name.bytes, (const char *) name.data);
    dt_buffer_t rest = {};
    if (!later || backup_drop_revoked ((msgpack_slice_t){text.data, (uint32_t) text.bytes},
                                       s_text (later), false, &rest)) {
        const int rc = later ? s_revoke_keys (self->caller, own, later)
                             : s_remove_principal (self->caller, own);
        self->rc = self->rc ? self->rc : rc;
        service_remark (self->caller, "the lost revocation %s %s %s",
                        later ? "of client keys or tokens of" : "of the principal", own,
                        rc ? "could not be repeated; repeat it yourself" : "has been repeated");
    }
    dt_buffer_deinit (&rest);
}

// --- the whole -----------------------------------------------------------------------------------

// Markers from this time on may belong to a lost write. UINT64_MAX: no transaction can span groups.
static uint64_t s_loss_ms (const admin_revivals_t *work)
{
    const cluster_catalog_t *catalog = &work->view.catalog;
    uint64_t loss_ms = UINT64_MAX;
    size_t trees = 0;
    for (size_t i = 0; i < catalog->groups_count; i++) {
        const admin_revival_t *item = s_revival_of (work, catalog->groups[i].id);
        trees += catalog->groups[i].is_tree;
        if (item && catalog->groups[i].is_tree) {
            loss_ms = MIN (loss_ms, dtkv_left (item->revived.last_wall_ms, PROTOCOL_SKEW_MS));
        }
    }
    return trees > 1 ? loss_ms : UINT64_MAX;
}

int restore_revival_mend (const admin_revivals_t *work, const json_t *rules)
{
    s_revoking_t revoking = {work->caller, .later = rules};
    const bool has_rules = rules && s_revival_of (work, admin_revivals_rules_group (work));
    int rc = has_rules ? access_each (work->caller, "group revive", DTKV_ACCESS_PATH_WHO, s_revoke,
                                      &revoking)
                       : 0;
    rc = rc ? rc : revoking.rc;
    const uint64_t loss_ms = s_loss_ms (work);
    const int voided =
        loss_ms != UINT64_MAX ? restore_markers_void_since (work->caller, loss_ms) : 0;
    return rc ? rc : voided;
}
