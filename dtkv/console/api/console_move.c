#include "dtkv/console/api/console_move.h"

#include "dtkv/console/api/console_caller.h"
#include "dtkv/console/api/console_rewrite.h"
#include "dtkv/service/tree/document_move.h"

typedef struct {
    console_call_t *call;
    dt_buffer_t to;
    bool is_answered;
} s_move_t;

static bool s_check_free (console_call_t *call, dt_bytes_t to)
{
    console_found_t found;
    const int code = console_find (call, to, &found);
    const bool is_free = code == DT_SUCCESS && found.node.meta.modify_index == 0;
    if (code != DT_SUCCESS) {
        console_fail (call, code, found.result);
    } else if (!is_free) {
        console_refuse (call, 409,
                        console_is_directory (&found.node) ? DT_DIR_EXISTS : DT_VALUE_EXISTS,
                        "the destination exists; delete it first, or choose another name");
    }
    dt_result_free (&found.result);
    return is_free;
}

static bool s_check (void *user, const dt_node_t *source)
{
    s_move_t *self = user;
    self->is_answered = !console_check_condition (self->call, source) ||
                        !console_check_target (self->call, source) ||
                        !s_check_free (self->call, dt_bytes (self->to.data, self->to.bytes));
    return !self->is_answered;
}

void console_move (const console_fields_t *fields, int variant)
{
    console_call_t *call = fields->call;
    s_move_t self = {.call = call};
    console_caller_t caller = {0};
    if (console_fields_path (fields, "to", &self.to) && console_caller_init (&caller, call)) {
        document_move_t move = {.caller = &caller.base,
                                .from = console_call_path (call),
                                .to = dt_bytes (self.to.data, self.to.bytes),
                                .flags = DT_PARENTS,
                                .copies = variant == CONSOLE_COPY,
                                .check = s_check,
                                .user = &self};
        const int code = document_move (&move);
        if (dt_code_is_success (code)) {
            console_answer_json (
                call, 200, json_pack ("{s:o}", "index", console_json_number (move.result->index)));
        } else if (move.why[0]) {
            console_refuse (call, code == DT_TOO_BIG ? 413 : 409, code, "%s", move.why);
        } else if (!self.is_answered) {
            console_fail (call, code, move.result);
        }
        dt_result_free (&move.result);
    }
    console_caller_deinit (&caller);
    dt_buffer_deinit (&self.to);
}
