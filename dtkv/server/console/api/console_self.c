// console_self - who the caller is, and which subtrees it may see. Every principal may read its own rules.

#include "dtkv/core/ops/dtkv_own.h"
#include "dtkv/server/console/api/console_caller.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/access/access_grants.h"
#include "dtkv/service/access/access_rule.h"
#include "transport/protocol/protocol_operation.h"

enum { PROBES_MAX = 100 }; // Further paths are taken for directories.

// A path that does not exist yet counts as a directory.
static json_t *s_show_path (console_call_t *call, dt_bytes_t path, bool probes)
{
    dt_node_t node;
    const dt_call_options_t options = {.read_mode = DT_READ_STALE, .timeout_ms = 500};
    const bool is_key =
        probes && path.bytes > 0 &&
        dt_client_get (call->client, path, &options, console_reply (call)) == DT_SUCCESS &&
        dt_result_node (call->result, &node) && !(node.flags & DT_NODE_DIRECTORY);
    return console_json_path (path, !is_key);
}

// Add the subtrees of each permission. Without a rule, `is_open` says whether all is allowed or nothing.
// Returns false after answering.
static bool s_add_grants (console_call_t *call, const access_rule_t *rule, bool is_open,
                          bool with_write, json_t *answer)
{
    static const uint32_t rights[] = {PROTOCOL_RIGHT_LIST, PROTOCOL_RIGHT_READ,
                                      PROTOCOL_RIGHT_WATCH, PROTOCOL_RIGHT_OPERATE,
                                      PROTOCOL_RIGHT_WRITE};
    const size_t count = sizeof rights / sizeof *rights - !with_write;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        access_paths_t paths = {.rights = rights[i]};
        rc = access_paths_find (&paths, rule->caller, dt_bytes (rule->text.data, rule->text.bytes));
        json_t *shown = is_open ? json_pack ("[s]", "") : json_array ();
        for (size_t at = 0; at < paths.count; at++) {
            json_array_append_new (shown, s_show_path (call, paths.items[at], at < PROBES_MAX));
        }
        json_object_set (
            answer, dtkv_access_verb (rights[i]),
            rights[i] == PROTOCOL_RIGHT_OPERATE ? json_boolean (json_array_size (shown)) : shown);
        json_decref (shown);
        access_paths_deinit (&paths);
    }
    return rc == 0;
}

// A principal's number is the index at which its rule was created.
static json_t *s_show_writer (console_call_t *call, dt_bytes_t name)
{
    const dt_call_options_t options = console_call_reading (call, DT_META);
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, DTKV_ACCESS_PATH_WHO ".");
    dt_buffer_append (&path, name.data, name.bytes);
    dt_node_t node;
    const bool is_found = name.bytes > 0 &&
                          dt_client_get (call->client, dt_bytes (path.data, path.bytes), &options,
                                         console_reply (call)) == DT_SUCCESS &&
                          dt_result_node (call->result, &node);
    dt_buffer_deinit (&path);
    return is_found ? console_json_digits (node.meta.create_index) : json_null ();
}

void console_self (console_call_t *call)
{
    bool with_write;
    if (!console_call_flag (call, "write", &with_write)) {
        return;
    }
    call->reading.read_mode = DT_READ_STALE; // The page needs this also without a quorum.
    const dt_call_options_t options = console_call_reading (call, DT_KEYS_ONLY);
    dt_node_t node = {0};
    const int code =
        dt_client_get (call->client, dt_text (DTKV_OWN_PATH), &call->reading, console_reply (call));
    if (code != DT_NOT_FOUND && (code != DT_SUCCESS || !dt_result_node (call->result, &node))) {
        console_fail_reply (call, code);
        return;
    }
    const dt_bytes_t name = console_call_keep (call, node.value);
    json_t *answer = json_pack ("{s:o, s:o}", "writer", s_show_writer (call, name), "principal",
                                name.bytes ? console_json_text (name) : json_null ());
    const int64_t expires_ms = (int64_t) console_clients_expiry (call->clients, call->client);
    if (expires_ms != 0) {
        json_object_set_new (answer, "expires_in_ms",
                             json_integer (expires_ms - call->env->wall_ms (call->env)));
    }
    console_caller_t caller;
    access_rule_t rule = access_rule (&caller.base, DTKV_ACCESS_PATH_WHO, name);
    if (console_caller_init_without_turn (&caller, call) &&
        (name.bytes == 0 || access_rule_read (&rule)) &&
        s_add_grants (call, &rule,
                      !rule.exists &&
                          dt_client_list (call->client, dt_text (""), &(dt_page_t){.items_max = 1},
                                          &options, NULL) != DT_DENIED,
                      with_write, answer)) {
        console_answer_json (call, 200, json_incref (answer));
    }
    (void) access_rule_end (&rule);
    console_caller_deinit (&caller);
    json_decref (answer);
}
