// dtctl_put - the commands that write one node: put, secret, ttl, incr, mv, mkdir, cas.

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/cluster/admin_losses.h"
#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/tree/document_move.h"
#include "dtkv/service/tree/document_put.h"

// Begin to print what a write did; more fields may follow.
static void s_report (dtctl_t *self, dt_bytes_t path, const char *what, const dt_result_t *result)
{
    if (result->index) {
        dtctl_output_simple (self->out, "%s, index %" PRIu64 "\n", what, result->index);
    } else {
        dtctl_output_simple (self->out, "%s\n", what);
    }
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "key", path.data, path.bytes);
    dtctl_output_text (self->out, "result", what);
    dtctl_output_number (self->out, "index", result->index);
}

// Print what a write did that may show the previous node.
static int s_show_done (dtctl_t *self, dt_bytes_t path, const char *what, const dt_result_t *result)
{
    s_report (self, path, what, result);
    dt_node_t previous;
    if (dtctl_args_has (&self->args, "previous")) {
        if (dt_result_node (result, &previous) && previous.has_value) {
            dtctl_output_simple (self->out, "previous ");
            dtctl_output_simple_bytes (self->out, previous.value.data, previous.value.bytes);
            dtctl_output_simple (self->out, "\n");
            dtctl_output_bytes (self->out, "previous", previous.value.data, previous.value.bytes);
        } else {
            dtctl_output_null (self->out, "previous");
        }
    }
    dtctl_output_end (self->out);
    if (strcmp (what, "created") == 0) {
        dtctl_note_slashes (path);
    }
    return DTCTL_EXIT_OK;
}

// The same, and free the result.
static int s_done (dtctl_t *self, dt_bytes_t path, const char *what, dt_result_t **result_p)
{
    const int rc = s_show_done (self, path, what, *result_p);
    dt_result_free (result_p);
    return rc;
}

static uint32_t s_flags (const dtctl_t *self)
{
    return (dtctl_args_has (&self->args, "parents") ? DT_PARENTS : 0u) |
           (dtctl_args_has (&self->args, "previous") ? DT_PREVIOUS : 0u);
}

// How long a node of put and mkdir lives.
typedef struct {
    bool temporary;
    uint64_t attach; // session with which a value goes that is everybody's; 0: none
    uint64_t ttl_ms; // 0: as long as the session that owns it
    uint32_t flags;  // DT_OWNED, DT_TAKE_OVER, DT_CONVERT
} s_life_t;

static uint32_t s_parents (const dtctl_t *self)
{
    return dtctl_args_has (&self->args, "parents") ? DT_PARENTS : 0u;
}

// Print the key that put --sequential created.
static int s_done_sequential (dtctl_t *self, dt_result_t **result_p)
{
    dt_bytes_t path;
    if (!dt_result_path (*result_p, &path)) {
        dt_result_free (result_p);
        return dtctl_fail_written ("put");
    }
    dtctl_output_simple_bytes (self->out, path.data, path.bytes);
    dtctl_output_simple (self->out, "\n");
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "key", path.data, path.bytes);
    dtctl_output_text (self->out, "result", "created");
    dtctl_output_number (self->out, "index", (*result_p)->index);
    dtctl_output_end (self->out);
    dtctl_note_slashes (path);
    dt_result_free (result_p);
    return DTCTL_EXIT_OK;
}

// Read how long a node is to live; *ttl_ms 0: for ever.
static int s_take_ttl (dtctl_t *self, const char *text, uint64_t *ttl_ms)
{
    *ttl_ms = 0;
    if (text && (dt_quantity_duration (text, ttl_ms) != 0 || *ttl_ms == 0)) {
        return dtctl_usage (
            self, "%s is not a valid time to live: give a duration such as 500ms, 30s or 5m", text);
    }
    return 0;
}

static int s_take_life (dtctl_t *self, s_life_t *life)
{
    bool takes_over = dtctl_args_has (&self->args, "take-over");
    bool owned = takes_over || dtctl_args_has (&self->args, "owned");
    if (owned && !self->owner_session) {
        return dtctl_usage (self, "--%s needs --session ID; get an id from dtctl session open",
                            takes_over ? "take-over" : "owned");
    }
    life->attach = 0;
    int rc = s_take_ttl (self, dtctl_args_value (&self->args, "ttl"), &life->ttl_ms);
    life->temporary = owned || life->ttl_ms > 0;
    life->flags = (owned ? DT_OWNED : 0u) | (takes_over ? DT_TAKE_OVER : 0u) |
                  (dtctl_args_has (&self->args, "convert") ? (uint32_t) DT_CONVERT : 0u);
    return rc;
}

static bool s_ends_with_dot (const char *text)
{
    size_t bytes = strlen (text);
    return bytes > 0 && text[bytes - 1] == '.';
}

static int s_put (const dtctl_t *self, dt_bytes_t path, dt_bytes_t value, const s_life_t *life,
                  const dt_call_options_t *options, dt_result_t **result)
{
    if (life->attach) {
        return dt_client_put_attached (self->client, path, value, life->attach, options, result);
    }
    return life->temporary
               ? dt_client_put_temp (self->client, path, value, life->ttl_ms, options, result)
               : dt_client_put (self->client, path, value, options, result);
}

static int s_take_choice (dtctl_t *self, document_choice_t *choice)
{
    const char *type = dtctl_args_value (&self->args, "type");
    *choice = (document_choice_t){
        .sets_type = type != NULL,
        .sets_marks = dtctl_args_has (&self->args, "secret") ? PROTOCOL_MARK_SECRET : 0};
    if (type && !document_type_named (dt_text (type), &choice->type)) {
        return dtctl_usage (self, "%s is not a type: give " DOCUMENT_TYPE_NAMES, type);
    }
    return (type || choice->sets_marks) && dtctl_args_has (&self->args, "sequential")
               ? dtctl_usage (self, "--sequential cannot be combined with --type or --secret")
               : 0;
}

// Read the value as the chosen type, or as that of the key. The write gets the time that is left.
static int s_read_as_type (dtctl_t *self, const document_choice_t *choice, dt_bytes_t path,
                           dt_bytes_t *value, dt_buffer_t *buffer)
{
    const uint64_t began_ms = dtctl_now_ms () - self->spent_ms;
    const int rc = document_choice_value (choice, DTCTL_CALLER (self), path, value, buffer);
    self->spent_ms = (uint32_t) (dtctl_now_ms () - began_ms);
    return rc;
}

typedef struct {
    dt_bytes_t path, value;
    const s_life_t *life;
    uint32_t flags;
} s_chosen_t;

static int s_plan_chosen (void *user, dt_txn_t *txn)
{
    const s_chosen_t *put = user;
    if (put->life->attach) {
        dt_txn_put_attached (txn, put->path, put->value, put->life->attach, put->flags);
    } else if (put->life->temporary) {
        dt_txn_put_temp (txn, put->path, put->value, put->life->ttl_ms, put->flags);
    } else {
        dt_txn_put (txn, put->path, put->value, put->flags);
    }
    return 0;
}

// Write the value together with its type or mark.
static int s_put_chosen (dtctl_t *self, document_choice_t *choice, s_chosen_t put)
{
    dt_result_t *result = NULL, first;
    dt_iterator_t results;
    bool holds;
    int rc = document_choice_commit (choice, DTCTL_CALLER (self), put.path, s_plan_chosen, &put,
                                     &result);
    if (rc == 0 && dt_result_txn (result, &holds, &results) && dt_txn_result_next (&results, &first)) {
        first.index = result->index;
        rc = s_show_done (self, put.path, first.code == DT_SUCCESS ? "created" : "replaced", &first);
    } else if (rc == 0) {
        rc = dtctl_fail_written ("put");
    }
    dt_result_free (&result);
    return rc;
}

static int dtctl_put (dtctl_t *self)
{
    uint64_t connect_us = 0;
    dt_bytes_t path;
    dt_bytes_t value;
    dt_buffer_t buffer = {0}, typed = {0};
    s_life_t life = {0};
    document_choice_t choice;
    bool sequential = dtctl_args_has (&self->args, "sequential");
    bool keep_ttl = dtctl_args_has (&self->args, "keep-ttl");
    int rc = s_take_life (self, &life);
    rc = rc == 0 ? s_take_choice (self, &choice) : rc;
    rc = rc == 0 ? dtctl_take_number (self, "attach", UINT64_MAX, &life.attach) : rc;
    if (rc == 0 && (life.flags & DT_TAKE_OVER) && (life.attach || keep_ttl || sequential)) {
        rc = dtctl_usage (self,
                          "--take-over cannot be combined with --attach, --keep-ttl or --sequential");
    }
    if (rc == 0 && life.attach && life.temporary) {
        rc = dtctl_usage (self, "--attach cannot be combined with --ttl or --owned");
    }
    if (rc == 0 && keep_ttl && (life.attach || (life.flags & DT_CONVERT))) {
        rc = dtctl_usage (self, "--keep-ttl cannot be combined with --attach or --convert");
    }
    if (rc == 0 && sequential && s_ends_with_dot (self->args.arguments[0])) {
        rc = dtctl_usage (
            self,
            "--sequential needs the beginning of a name to append the number to, as in queue.job-");
    }
    rc = rc == 0 ? dtctl_trace_connect (self, &connect_us) : rc;
    if (rc == 0) {
        rc = dtctl_take_path (self, self->args.arguments[0], false, &path);
    }
    if (rc == 0) {
        rc = dtctl_take_value (self, 1, &buffer, &value);
    }
    rc = rc == 0 && !sequential ? s_read_as_type (self, &choice, path, &value, &typed) : rc;
    const uint32_t flags = s_flags (self) | life.flags | (sequential ? DT_SEQUENTIAL : 0u) |
                           (keep_ttl ? DT_KEEP_TTL : 0u);
    if (rc == 0 && (choice.sets_type || choice.sets_marks)) {
        rc = s_put_chosen (self, &choice, (s_chosen_t){path, value, &life, flags});
    } else if (rc == 0) {
        dt_call_options_t options = dtctl_write_options (self, flags);
        dt_result_t *result;
        dtctl_trace_begin (self, &options);
        int code = s_put (self, path, value, &life, &options, &result);
        dtctl_trace_end (self, connect_us, result);
        if (code == DT_NOT_FOUND && life.attach && result->message.bytes == 0) {
            dtctl_complain ("put: session %" PRIu64 " has ended or never existed. If you opened it "
                            "with --group, give that here too", life.attach);
            dt_result_free (&result);
            dt_buffer_deinit (&buffer);
            dt_buffer_deinit (&typed);
            return DTCTL_EXIT_NOT_FOUND;
        }
        rc = dt_code_is_success (code) && sequential ? s_done_sequential (self, &result)
             : dt_code_is_success (code)
                 ? s_done (self, path, code == DT_SUCCESS ? "created" : "replaced", &result)
                 : dtctl_fail_free ("put", path, code, &result);
    }
    dt_buffer_deinit (&buffer);
    dt_buffer_deinit (&typed);
    return rc;
}

static int dtctl_secret (dtctl_t *self)
{
    const bool is_secret = !dtctl_args_has (&self->args, "off");
    dt_bytes_t path;
    dt_result_t *result = NULL;
    int rc = dtctl_connect (self);
    rc = rc == 0 ? dtctl_take_scope (self, self->args.arguments[0], &path) : rc;
    rc = rc == 0 ? document_mark_secret (DTCTL_CALLER (self), path, is_secret, &result) : rc;
    if (rc == 0) {
        s_report (self, path, is_secret ? "marked" : "unmarked", result);
        dtctl_output_end (self->out);
    }
    dt_result_free (&result);
    return rc;
}

// ttl KEY: how long it still lives.
static int s_show_left (dtctl_t *self)
{
    dt_bytes_t path;
    int rc = dtctl_connect (self);
    rc = rc == 0 ? dtctl_take_path (self, self->args.arguments[0], false, &path) : rc;
    if (rc != 0) {
        return rc;
    }
    dt_call_options_t options = dtctl_call_options (self, DT_META);
    dt_result_t *result;
    dt_node_t node;
    int code = dt_client_get (self->client, path, &options, &result);
    if (code == DT_SUCCESS && !dt_result_node (result, &node)) {
        dt_result_free (&result);
        return dtctl_fail_answer ("ttl");
    }
    if (code == DT_SUCCESS && !(node.flags & DT_NODE_TEMPORARY)) {
        code = DT_NOT_TEMP_NODE;
    }
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("ttl", path, code, &result);
    }
    uint64_t left_ms = dt_result_left_ms (result);
    dt_result_free (&result);
    if (left_ms == DT_LEFT_UNKNOWN) {
        return dtctl_fail_answer ("ttl");
    }
    dt_buffer_t text = {0};
    dtctl_text_duration (&text, left_ms);
    dtctl_output_simple (self->out, "%.*s\n", (int) text.bytes, (char *) text.data);
    dt_buffer_deinit (&text);
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "key", path.data, path.bytes);
    dtctl_output_duration (self->out, "left", left_ms);
    dtctl_output_end (self->out);
    return DTCTL_EXIT_OK;
}

static int dtctl_ttl (dtctl_t *self)
{
    if (self->args.arguments_count == 1) {
        return s_show_left (self);
    }
    dt_bytes_t path;
    uint64_t ttl_ms;
    int rc = s_take_ttl (self, self->args.arguments[1], &ttl_ms);
    rc = rc == 0 ? dtctl_connect (self) : rc;
    if (rc == 0) {
        rc = dtctl_take_path (self, self->args.arguments[0], false, &path);
    }
    if (rc != 0) {
        return rc;
    }
    dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    int code = dt_client_update_ttl (self->client, path, ttl_ms, &options, &result);
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("ttl", path, code, &result);
    }
    s_report (self, path, "renewed", result);
    dtctl_output_end (self->out);
    dt_result_free (&result);
    return DTCTL_EXIT_OK;
}

// Read the number to add.
static int s_take_delta (dtctl_t *self, int64_t *delta)
{
    *delta = 1;
    if (self->args.arguments_count < 2) {
        return 0;
    }
    const char *text = self->args.arguments[1];
    char *end;
    errno = 0;
    *delta = strtoll (text, &end, 10);
    bool digits = strspn (text, "-0123456789") == strlen (text) && end > text && *end == 0;
    return digits && errno == 0 ? 0 : dtctl_usage (self, "%s is not a 64-bit integer", text);
}

static int dtctl_increment (dtctl_t *self)
{
    dt_bytes_t path;
    int64_t delta;
    int rc = s_take_delta (self, &delta);
    if (rc == 0) {
        rc = dtctl_connect (self);
    }
    if (rc == 0) {
        rc = dtctl_take_path (self, self->args.arguments[0], false, &path);
    }
    if (rc != 0) {
        return rc;
    }
    dt_call_options_t options = dtctl_write_options (self, s_parents (self));
    dt_result_t *result;
    int64_t number;
    int code = dt_client_increment (self->client, path, delta, &options, &result);
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("incr", path, code, &result);
    }
    if (!dt_result_number (result, &number)) {
        dt_result_free (&result);
        return dtctl_fail_written ("incr");
    }
    dtctl_output_simple (self->out, "%" PRId64 "\n", number);
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "key", path.data, path.bytes);
    dtctl_output_signed (self->out, "number", number);
    dtctl_output_number (self->out, "index", result->index);
    dtctl_output_end (self->out);
    dt_result_free (&result);
    return DTCTL_EXIT_OK;
}

// A group does not know where it is mounted, so it would rename a directory that a mount point leads
// to. Returns 0, or an exit code after complaining.
static int s_check_not_mounted (dtctl_t *self, dt_bytes_t from)
{
    const dt_call_options_t options = {.group = self->group, .timeout_ms = self->timeout_ms};
    dt_result_t *result = NULL;
    dt_node_t node;
    const bool is_directory = dt_client_get (self->client, from, &options, &result) == DT_SUCCESS &&
                              dt_result_node (result, &node) && node.flags & DT_NODE_DIRECTORY;
    dt_result_free (&result);
    dt_buffer_t path = {0};
    const uint32_t holder =
        is_directory ? admin_mounts_find (DTCTL_CALLER (self), self->group, from, &path) : 0;
    if (holder != 0) {
        dtctl_complain ("mv: the mount point %.*s in group %" PRIu32
                        " leads into this directory, and would lose its keys. Move the subtree "
                        "back first, with dtctl --group %" PRIu32 " move-subtree --to parent",
                        (int) path.bytes, (const char *) path.data, holder, holder);
    }
    dt_buffer_deinit (&path);
    return holder != 0 ? DTCTL_EXIT_PRECONDITION : 0;
}

// Quotas and kept versions stay at their path, so they can still be read after a rename.
static void s_tell_losses (service_caller_t *caller, const document_move_t *move, uint32_t source)
{
    admin_losses_t left = {.new_name = move->to};
    (void) admin_losses_collect (&left, caller, 0, move->from);
    admin_losses_tell (&left, caller, 0, move->to, "under its former name");
    admin_losses_deinit (&left);
    const uint32_t target = admin_losses_group (caller, move->to);
    if (target != source) {
        admin_losses_tell_voters (caller, target, move->to, admin_losses_voters (caller, source));
    }
}

static int dtctl_move (dtctl_t *self)
{
    dt_bytes_t from;
    dt_bytes_t to;
    int rc = dtctl_connect (self);
    if (rc == 0) {
        rc = dtctl_take_path (self, self->args.arguments[0], false, &from);
    }
    if (rc == 0) {
        rc = dtctl_take_path (self, self->args.arguments[1], false, &to);
    }
    if (rc == 0 && from.bytes > 0 && client_path_is_below (to, from)) {
        rc = dtctl_usage (self, "%s is inside %s: a directory cannot be moved into itself",
                          self->args.arguments[1], self->args.arguments[0]);
    }
    if (rc == 0 && self->group != 0) {
        rc = s_check_not_mounted (self, from);
    }
    if (rc != 0) {
        return rc;
    }
    dtctl_caller_t caller = dtctl_caller (self);
    document_move_t move = {.caller = &caller.base, .from = from, .to = to, .flags = s_parents (self)};
    const uint32_t group = admin_losses_group (&caller.base, from);
    int code = document_move (&move);
    dt_result_t *result = move.result;
    if (code == DT_IS_TEMP_NODE) {
        dtctl_complain ("mv %s: it is or contains a temporary key or directory, which cannot be "
                        "moved; dtctl ls -lR shows them, and put --convert makes a key permanent",
                        self->args.arguments[0]);
        dt_result_free (&result);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (!dt_code_is_success (code)) {
        bool source = code == DT_NOT_FOUND || code == DT_IS_LOCK_NODE;
        return dtctl_fail_free (source ? "mv" : "mv to", source ? from : to, code, &result);
    }
    s_tell_losses (&caller.base, &move, group);
    s_report (self, to, "moved", result);
    dtctl_output_end (self->out);
    dt_result_free (&result);
    return DTCTL_EXIT_OK;
}

static int dtctl_mkdir (dtctl_t *self)
{
    dt_bytes_t path;
    s_life_t life = {0};
    int rc = s_take_life (self, &life);
    rc = rc == 0 ? dtctl_connect (self) : rc;
    if (rc == 0) {
        rc = dtctl_take_path (self, self->args.arguments[0], false, &path);
    }
    if (rc != 0) {
        return rc;
    }
    bool parents = dtctl_args_has (&self->args, "parents");
    dt_call_options_t options = dtctl_write_options (self, s_parents (self) | life.flags);
    dt_result_t *result;
    int code = life.temporary
                   ? dt_client_mkdir_temp (self->client, path, life.ttl_ms, &options, &result)
                   : dt_client_mkdir (self->client, path, &options, &result);
    if ((code == DT_DIR_EXISTS && parents) ||
        (code == DT_SUCCESS_OVERWRITE && (life.flags & DT_TAKE_OVER))) {
        // As mkdir -p: what was asked for is so.
        return s_done (self, path, "exists", &result);
    }
    return dt_code_is_success (code) ? s_done (self, path, "created", &result)
                                     : dtctl_fail_free ("mkdir", path, code, &result);
}

// Read the one condition of cas.
static int s_take_condition (dtctl_t *self, dt_condition_t *condition)
{
    static const char *const names[] = {"value", "version", "index", "absent"};
    const char *given = NULL;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (dtctl_args_has (&self->args, names[i])) {
            if (given) {
                return dtctl_usage (self, "--%s and --%s cannot be combined: give one condition",
                                    given, names[i]);
            }
            given = names[i];
        }
    }
    if (!given) {
        return dtctl_usage (self, "the condition is missing: give --value, --version, --index or "
                                  "--absent");
    }
    *condition = (dt_condition_t){0};
    if (strcmp (given, "absent") == 0) {
        condition->absent = true;
    } else if (strcmp (given, "value") == 0) {
        condition->value = dt_text (dtctl_args_value (&self->args, "value"));
        if (condition->value.bytes == 0) {
            return dtctl_usage (self, "--value is empty; for a missing key, give --absent, and for "
                                      "an empty value, use --version or dtctl txn");
        }
    } else {
        condition->compare = strcmp (given, "version") == 0 ? DT_COMPARE_VERSION : DT_COMPARE_INDEX;
        int rc = dtctl_take_number (self, given, UINT64_MAX, &condition->number);
        if (rc == 0 && condition->number == 0) {
            condition->absent = true;
        }
        return rc;
    }
    return 0;
}

// Read the expected value as its key's type. The write gets the time that is left.
static void s_read_expected (dtctl_t *self, dt_bytes_t path, dt_bytes_t *value, dt_buffer_t *buffer)
{
    const uint64_t began_ms = dtctl_now_ms () - self->spent_ms;
    document_lookup_t lookup = {.caller = DTCTL_CALLER (self)};
    document_put_announce (&lookup, path);
    *value = document_put_expected (&lookup, path, *value, buffer);
    document_lookup_deinit (&lookup);
    self->spent_ms = (uint32_t) (dtctl_now_ms () - began_ms);
}

static int dtctl_cas (dtctl_t *self)
{
    dt_condition_t condition = {0};
    dt_bytes_t path;
    dt_bytes_t value = {0};
    dt_buffer_t buffer = {0}, typed = {0}, expected = {0};
    bool remove = dtctl_args_has (&self->args, "remove");
    int rc = s_take_condition (self, &condition);
    if (rc == 0 && remove &&
        (self->args.arguments_count > 1 || dtctl_args_has (&self->args, "file"))) {
        rc = dtctl_usage (self, "--remove takes no new value");
    }
    if (rc == 0) {
        rc = dtctl_connect (self);
    }
    if (rc == 0) {
        rc = dtctl_take_path (self, self->args.arguments[0], false, &path);
    }
    if (rc == 0 && !remove) {
        rc = dtctl_take_value (self, 1, &buffer, &value);
        rc = rc ? rc : s_read_as_type (self, &(document_choice_t){0}, path, &value, &typed);
    }
    if (rc == 0 && condition.value.bytes > 0) {
        s_read_expected (self, path, &condition.value, &expected);
    }
    if (rc == 0) {
        dt_call_options_t options = dtctl_write_options (self, s_flags (self));
        dt_result_t *result;
        int code = dt_client_compare_and_set (self->client, path, &condition,
                                              remove ? NULL : &value, &options, &result);
        rc = dt_code_is_success (code) ? s_done (self, path, remove ? "removed" : "set", &result)
                                       : dtctl_fail_free ("cas", path, code, &result);
    }
    dt_buffer_deinit (&expected);
    dt_buffer_deinit (&typed);
    dt_buffer_deinit (&buffer);
    return rc;
}

// clang-format off
#define S_FLAG_PREVIOUS {"previous", 0, NULL, "also show the previous value", false}
#define S_FLAG_TTL {"ttl", 0, "DURATION", "make the key expire after this time, such as 500ms, 30s or 5m", false}
#define S_FLAG_OWNED \
    {"owned", 0, NULL, "make the session in --session own the key; the key is removed when it ends", false}
#define S_FLAG_TAKE_OVER \
    {"take-over", 0, NULL, "like --owned, even if another session of the same principal owns the key", false}
#define S_FLAG_CONVERT \
    {"convert", 0, NULL, "allow a permanent key to become temporary (--ttl, --owned), or the reverse", false}

static const dtctl_flag_t s_put_flags[] = {
    DTCTL_FLAG_FILE,
    DTCTL_FLAG_PARENTS,
    S_FLAG_PREVIOUS,
    {"type", 0, "TYPE", "give the key this type: " DOCUMENT_TYPE_NAMES, false},
    {"secret", 0, NULL, "mark the key as secret in the same write (see dtctl secret)", false},
    S_FLAG_TTL,
    S_FLAG_OWNED,
    S_FLAG_TAKE_OVER,
    S_FLAG_CONVERT,
    {"keep-ttl", 0, NULL, "replace the value of a temporary key and keep its expiry", false},
    {"attach", 0, "ID",
     "remove the key when this session ends; other clients can still change the key", false},
    {"sequential", 's', NULL, "append an increasing 20-digit number to the key", false},
    DTCTL_FLAG_TRACE,
    {0},
};

const dtctl_command_t dtctl_command_put = {
    "put", DTCTL_SECTION_KEYS, "KEY VALUE | KEY - | KEY --file FILE", "set the value of a key",
    "A key is a path of names joined by dots, such as app.db.url. VALUE may be empty ('').\n"
    "Use - to read the value from standard input. Standard input and --file accept any bytes.\n"
    "\n"
    "A key that has a type keeps it. A boolean stores False or off as false, with a note. A value that\n"
    "does not fit the type, such as +49 in a number, is refused; --type changes the type.\n"
    "\n"
    "If a temporary key has expired, --keep-ttl fails. To create the key again instead,\n"
    "add --ttl or --owned, which then apply only to a new key.\n\n"
    "  dtctl put -p app.db.url postgres://db/app\n"
    "  dtctl put --type number app.db.pool 20\n"
    "  dtctl put app.logo --file logo.png\n"
    "  date | dtctl put app.started -\n"
    "  dtctl put -s queue.job- work       create queue.job-00000000000000000042 and print that key\n"
    "  dtctl put --ttl 30s services.web.10-0-0-7 up\n",
    s_put_flags, 1, 2, dtctl_put};

static const dtctl_flag_t s_secret_flags[] = {{"off", 0, NULL, "remove the mark", false}, {0}};

const dtctl_command_t dtctl_command_secret = {
    "secret", DTCTL_SECTION_KEYS, "PATH", "mask a value in logs, diffs and the console",
    "Marks a key, or a directory with all below it. Then log, diff and dry runs print (secret) in\n"
    "place of its values, also of earlier ones, unless you give --reveal.\n"
    "\n"
    "This protects from onlookers and from the logs of scripts. It is not a permission: get, ls, watch\n"
    "and export still give the value to every client that may read it.\n"
    "\n"
    "  dtctl secret shop.db.password\n"
    "  dtctl secret --off shop.db.password\n",
    s_secret_flags, 1, 1, dtctl_secret};

static const dtctl_flag_t s_mkdir_flags[] = {
    DTCTL_FLAG_PARENTS,   S_FLAG_PREVIOUS, S_FLAG_TTL, S_FLAG_OWNED,
    S_FLAG_TAKE_OVER, S_FLAG_CONVERT,  {0}};

const dtctl_command_t dtctl_command_mkdir = {
    "mkdir", DTCTL_SECTION_KEYS, "PATH", "create a directory",
    "With -p, it also creates missing parent directories, and succeeds if the directory exists.\n"
    "\n"
    "  dtctl mkdir -p app.db\n",
    s_mkdir_flags, 1, 1, dtctl_mkdir};

static const dtctl_flag_t s_parents_flags[] = {DTCTL_FLAG_PARENTS, {0}};

const dtctl_command_t dtctl_command_mv = {
    "mv", DTCTL_SECTION_KEYS, "KEY NEW-KEY", "move or rename a key or a directory",
    "The move is atomic: readers see either the old or the new state. NEW-KEY must not exist (exit\n"
    "code 4) and must not be inside KEY. A move of more than batch_items_max keys (see dtctl info)\n"
    "fails with exit code 8. Locks and temporary keys cannot be moved.\n"
    "\n"
    "  dtctl mv app.next app.current\n"
    "  dtctl mv -p app archive.2026.app\n",
    s_parents_flags, 2, 2, dtctl_move};

const dtctl_command_t dtctl_command_incr = {
    "incr", DTCTL_SECTION_KEYS, "KEY [NUMBER]", "add to a counter",
    "Adds NUMBER (default: 1; may be negative) to the decimal number stored in KEY, and prints the\n"
    "sum. A missing key counts as 0. The exit code is 4 if the stored value is not a number or the\n"
    "sum would overflow.\n"
    "\n"
    "  dtctl incr app.visits\n"
    "  dtctl incr -p app.stock.bolts 500\n"
    "  dtctl incr app.stock.bolts -12\n",
    s_parents_flags, 1, 2, dtctl_increment};

const dtctl_command_t dtctl_command_ttl = {
    "ttl", DTCTL_SECTION_KEYS, "KEY [DURATION]", "show or renew the time to live of a temporary key",
    "Without DURATION, it prints the time left until the key or directory expires. With DURATION,\n"
    "it sets the time left. A renewal does not change the key's version or index.\n"
    "\n"
    "  dtctl ttl services.web.10-0-0-7\n"
    "  dtctl ttl services.web.10-0-0-7 30s\n",
    NULL, 1, 2, dtctl_ttl};

static const dtctl_flag_t s_cas_flags[] = {
    {"value", 0, "VALUE", "condition: the key has this value", false},
    {"version", 0, "NUMBER", "condition: the key has this version", false},
    {"index", 0, "NUMBER", "condition: the key was last changed at this index", false},
    {"absent", 0, NULL, "condition: the key does not exist", false},
    {"remove", 0, NULL, "remove the key instead of setting it", false},
    DTCTL_FLAG_FILE,
    DTCTL_FLAG_PARENTS,
    S_FLAG_PREVIOUS,
    {0},
};

const dtctl_command_t dtctl_command_cas = {
    "cas", DTCTL_SECTION_TRANSACTIONS, "KEY CONDITION NEW | --remove",
    "compare and swap: set or remove a key if a condition holds",
    "Give exactly one CONDITION: --value V, --version N, --index N or --absent. If the condition\n"
    "does not hold, nothing is changed and the exit code is 4.\n"
    "\n"
    "  dtctl cas app.leader --absent node-1\n"
    "  dtctl cas app.leader --value node-1 node-2\n"
    "  dtctl cas app.leader --version 7 --remove\n",
    s_cas_flags, 1, 2, dtctl_cas};
// clang-format on
