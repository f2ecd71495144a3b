// Keeps a restore of `@access`, or of a part of it, from bringing back what was revoked. Permissions come
// back. Client keys and tokens do not, and neither does the principal `anyone`, which needs none.

#include "dtkv/service/backup/backup_revoked.h"
#include "dtkv/service/restore/restore_internal.h"

static msgpack_slice_t s_slice (dt_bytes_t bytes)
{
    return (msgpack_slice_t){bytes.data, (uint32_t) bytes.bytes};
}

static bool s_equals (dt_bytes_t one, dt_bytes_t other)
{
    return dtkv_bytes_compare (one.data, one.bytes, other.data, other.bytes) == 0;
}

// The step is conditional on the rule that the plan has seen, so a later revocation makes it fail.
static int s_correct (restore_t *self, const restore_part_t *part, restore_step_t *step,
                      dt_bytes_t path)
{
    const dt_call_options_t options = restore_read_options (self, part->group, 0);
    dt_result_t *result = nullptr;
    dt_node_t present = {};
    const int code = dt_client_get (self->caller->client, path, &options, &result);
    if (code != DT_NOT_FOUND && !(dt_code_is_success (code) && dt_result_node (result, &present))) {
        return service_fail_free (self->caller, path, code, &result);
    }
    dt_buffer_t text = {};
    const backup_revoked_t done =
        backup_drop_revoked (s_slice (step->value), s_slice (present.value), true, &text);
    if (code == DT_NOT_FOUND &&
        s_equals (path, dt_text (DTKV_ACCESS_PATH_WHO "." DTKV_ACCESS_ANYONE))) {
        step->kind = RESTORE_NOTHING;
        service_note_at (self->caller, path,
                         "is not restored, because it would let every client in");
    } else if (done != BACKUP_REVOKED_NONE) {
        step->value = restore_bytes (&text);
        step->owned = text.data;
        text = (dt_buffer_t){};
        if (step->kind == RESTORE_SET && s_equals (step->value, present.value)) {
            step->kind = RESTORE_NOTHING;
        }
        service_note_at (
            self->caller, path,
            done == BACKUP_REVOKED_REPLACED
                ? "keeps its present client keys and tokens, because all those of "
                  "the backup stay revoked"
                : "is restored without the client keys and tokens that it does not have "
                  "now; dtctl access add registers a key again");
    }
    dt_buffer_deinit (&text);
    dt_result_free (&result);
    return 0;
}

int restore_rules_plan (restore_t *self, restore_part_t *part)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < part->plan.count; i++) {
        restore_step_t *step = &part->plan.steps[i];
        const dt_bytes_t path = restore_step_path (self, part, step);
        dtkv_rule_t named;
        if (step->kind > RESTORE_REMOVE && !step->directory && !step->owned &&
            dtkv_access_name_rule (s_slice (path), &named) && named.kind == DTKV_RULE_PRINCIPAL) {
            rc = s_correct (self, part, step, path);
        }
    }
    return rc;
}
