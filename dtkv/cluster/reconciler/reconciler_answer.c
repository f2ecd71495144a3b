// The reconciler's answers to the requests of clients.

#include <stdio.h>

#include "dtkv/cluster/catalog/cluster_lineage.h"
#include "dtkv/cluster/reconciler/reconciler.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_operation.h"

static int s_get (reconciler_t *self, const cluster_forward_t *request, int64_t deadline_ns,
                  raft_call_reply_t *reply)
{
    uint64_t flags;
    int rc = protocol_number_read (request->body, &flags);
    if (rc == 0 && (flags & PROTOCOL_CLUSTER_FRESH)) {
        rc = reconciler_refresh (self, deadline_ns);
        rc = rc ? rc : reconciler_confirm (self, deadline_ns);
    }
    if (rc == 0) {
        cluster_actor_write_catalog (&self->view, flags, &reply->body);
    }
    return rc;
}

typedef struct {
    msgpack_slice_t body;
    raft_call_reply_t *reply;
} s_setting_t;

static bool s_edit_settings (void *argument, cluster_catalog_t *draft)
{
    s_setting_t *setting = argument;
    _Static_assert (sizeof setting->reply->text >= CLUSTER_TEXT_BYTES, "the reason fits");
    setting->reply->code =
        cluster_settings_apply (&draft->settings, setting->body, setting->reply->text);
    return setting->reply->code == 0;
}

static bool s_edit_abandon (void *argument, cluster_catalog_t *draft)
{
    s_setting_t *setting = argument;
    const uint32_t group = cluster_abandon_read (setting->body);
    bool is_done = cluster_lineage_abandon (draft, group, setting->reply->text);
    setting->reply->code = is_done ? 0 : DT_ERR_BAD_CHANGE;
    return is_done;
}

static int s_set (reconciler_t *self, const cluster_forward_t *request, int64_t deadline_ns,
                  raft_call_reply_t *reply)
{
    s_setting_t setting = {request->body, reply};
    const uint32_t group = cluster_abandon_read (request->body);
    if (group == 0) {
        return reconciler_edit (self, s_edit_settings, &setting);
    }
    int rc = reconciler_refresh (self, deadline_ns);
    rc = rc ? rc : reconciler_edit (self, s_edit_abandon, &setting);
    if (rc == 0 && reply->code == 0) {
        self->is_dirty = true; // The group's mount points go with it.
        dt_log_warn (self->actor->env, CLUSTER_LOG_PART, "group %u was given up by %s", group,
                     request->asked_by);
    }
    return rc;
}

static bool s_edit_backup (void *backup, cluster_catalog_t *draft)
{
    draft->backup = *(const cluster_backup_t *) backup;
    return true;
}

static int s_note_backup (reconciler_t *self, const cluster_forward_t *request)
{
    const dt_env_t *env = self->actor->env;
    uint64_t node;
    if (protocol_number_read (request->body, &node) != 0 || node > UINT32_MAX) {
        return DT_ERR_MALFORMED;
    }
    cluster_backup_t backup = {.taken_ms = (uint64_t) env->wall_ms (env), .node = (uint32_t) node};
    return reconciler_edit (self, s_edit_backup, &backup);
}

static int s_ask_plans (reconciler_t *self, const cluster_forward_t *request,
                        raft_call_reply_t *reply)
{
    int code = reconciler_plans_answer (self->plans, request->operation, request->body.data,
                                        request->body.bytes, request->asked_by, &reply->body);
    if (code <= 0) {
        return code;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->body.data, reply->body.bytes);
    msgpack_slice_t why = msgpack_cursor_bytes (&cursor);
    cluster_actor_refuse (reply, code, "%.*s", (int) why.bytes,
                          why.bytes ? (const char *) why.data : "");
    return 0;
}

// Returns 0 if `reply` is complete, also if it is a refusal.
static int s_carry_out (reconciler_t *self, const cluster_forward_t *request, int64_t deadline_ns,
                        raft_call_reply_t *reply)
{
    switch (request->operation) {
    case PROTOCOL_CLUSTER_GET:
        return s_get (self, request, deadline_ns, reply);
    case PROTOCOL_PLAN_SUBMIT:
    case PROTOCOL_PLAN_CANCEL:
        return s_ask_plans (self, request, reply);
    case PROTOCOL_CLUSTER_SET:
        return s_set (self, request, deadline_ns, reply);
    case PROTOCOL_BACKUP_NOTE:
        return s_note_backup (self, request);
    default:
        reply->code = DT_ERR_UNKNOWN_OPERATION;
        return 0;
    }
}

void reconciler_answer (reconciler_t *self, const cluster_forward_t *request,
                        const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    if (request->operation == PROTOCOL_PING) {
        return;
    }
    self->users++;
    int rc = 0;
    while (rc == 0 && !self->is_ready) {
        rc = reconciler_wait (self, asked->deadline_ns);
    }
    if (rc != 0) {
        reply->code = DT_ERR_NOT_LEADER;
    } else {
        rc = s_carry_out (self, request, asked->deadline_ns, reply);
        if (rc != 0) {
            // The term may have ended after the change was written.
            cluster_actor_refuse (reply, rc == DT_ERR_MALFORMED ? rc : DT_ERR_OUTCOME_UNKNOWN, "%s",
                                  dt_error_text (rc));
        }
    }
    reconciler_leave (self);
}
