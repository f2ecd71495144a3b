// console_revert - takes a subtree back to an earlier state, or undoes the writes of a period.

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/server/console/api/console_caller.h"
#include "dtkv/server/console/api/console_changes_json.h"
#include "dtkv/server/console/api/console_moment.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/tree/document_apply.h"
#include "dtkv/service/tree/document_revert.h"

static void s_add_change (void *user, const document_step_t *step)
{
    if (!step->is_type_only) {
        json_t *item = console_changes_add (user, step->path, step->before, step->after);
        console_changes_set_types (item, step->retype.before, step->retype.after);
    }
}

// `expected` is the token of a dry run. Its data is NULL if the request has none.
static void s_carry_out (console_caller_t *caller, document_revert_t *revert, bool is_dry_run,
                         dt_bytes_t expected)
{
    if (document_revert_plan (revert) != 0) {
        return;
    }
    char token[DOCUMENT_TOKEN_DIGITS + 1];
    (void) snprintf (token, sizeof token, "%016" PRIx64, document_revert_fingerprint (revert));
    if (expected.data && (expected.bytes != DOCUMENT_TOKEN_DIGITS ||
                          memcmp (expected.data, token, DOCUMENT_TOKEN_DIGITS) != 0)) {
        console_refuse (caller->call, 412, DT_CAS_MISMATCH,
                        "the changes differ from those of the dry run in `expect`, so nothing was "
                        "written; review a new dry run");
        return;
    }
    uint64_t index;
    if ((!is_dry_run && !console_once_claim (caller->call)) ||
        document_revert_send (revert, is_dry_run, &index) != 0) {
        return;
    }
    (void) document_revert_say_topics (revert);
    document_revert_say_temporary (revert);
    const bool has_lost = document_revert_say_lost (revert);
    const bool is_complete = document_revert_say_rest (revert) && !has_lost;
    console_changes_t changes = {0};
    document_revert_each (revert, s_add_change, &changes);
    json_t *answer = console_changes_answer (&changes, index);
    json_object_set_new (answer, "token", json_string (token));
    json_object_set_new (answer, "complete", json_boolean (is_complete));
    json_object_set_new (answer, "notes",
                         caller->notes ? json_incref (caller->notes) : json_array ());
    for (size_t i = 0; i < json_array_size (caller->notes); i++) {
        if (strcmp (json_string_value (json_array_get (caller->notes, i)), DOCUMENT_MOVE_NOTE) ==
            0) {
            json_object_set_new (answer, "move_note", console_json_number (i));
        }
    }
    console_answer_json (caller->call, 200, answer);
}

static bool s_take_moment (console_call_t *call, uint64_t *index)
{
    if (!json_object_get (call->body, "index") == !json_object_get (call->body, "time")) {
        return console_invalid (call, "give either the field index or the field time");
    }
    if (!console_fields_number (call, "index", 0, PROTOCOL_PAST_INDEX - 1, index) ||
        !console_moment_field (call, "time", index)) {
        return false;
    }
    console_moment_answer (call, *index);
    return true;
}

// The field `to` is a time or an index. Without it, an undo is of one write.
static bool s_take_end (console_call_t *call, document_revert_options_t *options)
{
    const json_t *to = json_object_get (call->body, "to");
    options->has_end = to && !json_is_null (to);
    if (!options->has_end) {
        return !options->is_undo || !protocol_past_time_ms (options->index) ||
               console_invalid (call, "an undo with the field time needs the field to");
    }
    return json_is_string (to)
               ? console_moment_field (call, "to", &options->end)
               : console_fields_number (call, "to", 1, PROTOCOL_PAST_INDEX - 1, &options->end);
}

static void s_revert (console_call_t *call)
{
    const bool is_undo = call->variant;
    document_revert_options_t options = {
        .path = console_call_path (call), .is_undo = is_undo, .keeps_values = true};
    uint64_t is_dry_run = 0, skips_lost = 0, removes_moved = 0, reveals = 0;
    dt_bytes_t expected = {0};
    console_caller_t caller = {0};
    if (s_take_moment (call, &options.index) && s_take_end (call, &options) &&
        ((is_undo && !options.has_end) || console_call_names_target (call, true)) &&
        console_fields_text (call, "message", &options.message) &&
        console_check_message (call, options.message) &&
        console_fields_text (call, "expect", &expected) &&
        console_fields_flag (call, "dry_run", &is_dry_run) &&
        console_fields_flag (call, "skip_lost", &skips_lost) &&
        console_fields_flag (call, "remove_moved", &removes_moved) &&
        console_fields_flag (call, "reveal", &reveals) && console_caller_init (&caller, call)) {
        caller.base.reveals = reveals;
        options.is_confirmed = expected.data != NULL;
        options.skips_lost = skips_lost;
        options.removes_moved = removes_moved;
        document_revert_t *revert = document_revert_new (&caller.base, options);
        s_carry_out (&caller, revert, is_dry_run, expected);
        document_revert_destroy (&revert);
    }
    console_caller_deinit (&caller);
}

void console_log_post (console_call_t *call)
{
    static const console_action_t actions[] = {
        {"revert",
         s_revert,
         false,
         1,
         {"do", "index", "time", "message", "dry_run", "skip_lost", "reveal", "expect"}},
        {"undo",
         s_revert,
         true,
         1,
         {"do", "index", "time", "to", "message", "dry_run", "skip_lost", "remove_moved", "reveal",
          "expect"}},
        {0},
    };
    console_fields_run (call, actions);
}
