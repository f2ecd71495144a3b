// console_move - moves or copies a key or a directory in one write, and never overwrites.

#include "dtkv/server/console/api/console_caller.h"
#include "dtkv/server/console/api/console_rewrite.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/tree/document_move.h"

typedef struct {
    console_call_t *call;
    dt_bytes_t to;
    document_move_t *move;
    bool is_answered;
} s_move_t;

static bool s_check_free (console_call_t *call, dt_bytes_t to)
{
    dt_node_t node;
    return console_find (call, to, &node) &&
           (node.meta.modify_index == 0 ||
            console_refuse (call, 409,
                            console_is_directory (&node) ? DT_DIR_EXISTS : DT_VALUE_EXISTS,
                            "the destination exists; delete it first, or choose another name"));
}

static bool s_check (void *user, const dt_node_t *source)
{
    s_move_t *self = user;
    const uint64_t read_index = self->move->result->index;
    const bool was_false = self->move->known > 0; // An earlier attempt had that condition.
    self->move->known = console_matched_index (self->call, source, read_index);
    self->is_answered = !console_check_condition (self->call, source, read_index) ||
                        !console_check_target (self->call, source) ||
                        !s_check_free (self->call, self->to) ||
                        (was_false && !console_fail (self->call, DT_CAS_MISMATCH, NULL));
    return !self->is_answered;
}

void console_move (console_call_t *call)
{
    s_move_t self = {.call = call};
    console_caller_t caller = {0};
    if (console_fields_path (call, "to", &self.to) && console_caller_init (&caller, call)) {
        document_move_t move = {.caller = &caller.base,
                                .from = console_call_path (call),
                                .to = self.to,
                                .flags = DT_PARENTS,
                                .copies = call->variant == CONSOLE_COPY,
                                .check = s_check,
                                .user = &self};
        self.move = &move;
        const int code = document_move (&move);
        if (dt_code_is_success (code)) {
            console_answer_json (
                call, 200, json_pack ("{s:o}", "index", console_json_number (move.result->index)));
        } else if (move.why[0]) {
            const int status = code == DT_TOO_BIG ? 413 : code == DT_CAS_MISMATCH ? 412 : 409;
            console_refuse (call, status, code, "%s", move.why);
        } else if (!self.is_answered) {
            console_fail (call, code, move.result);
        }
        dt_result_free (&move.result);
    }
    console_caller_deinit (&caller);
}
