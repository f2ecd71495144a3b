// dtctl_limit - the command limit: the limits of one principal (docs/QUOTAS.md).
//
// They are the value of `@access.limits.NAME`, which is changed only if nobody else has changed it
// since it was read.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/core/tree/dtkv_access.h"
#include "dtkv/core/tree/dtkv_access_limits.h"

enum { NAME_BYTES = 150, PATH_BYTES = 200, TRIES = 10 };

#define KEEP UINT64_MAX // In a change: leave this limit as it is. 0 lifts it.

static int s_check_name (dtctl_t *self, const char *name)
{
    bool is_sound = *name && strlen (name) < NAME_BYTES;
    for (const char *at = name; *at; at++) {
        is_sound = is_sound && (unsigned char) *at > ' ' && *at != '.' && *at != 0x7f;
    }
    return is_sound ? 0
                    : dtctl_usage (
                          self, "invalid name '%s': a name must not contain dots or spaces", name);
}

// Read the value of a name in a directory. *version is 0 if there is none. `limits` may be NULL.
static int s_read (dtctl_t *self, const char *directory, const char *name, uint64_t *version,
                   protocol_own_limits_t *limits)
{
    char path[PATH_BYTES];
    (void) snprintf (path, sizeof path, "%s%s%s", directory, *name ? "." : "", name);
    dt_result_t *result;
    dt_node_t node = {0};
    dt_call_options_t options = dtctl_call_options (self, DT_META);
    int code = dt_client_get (self->client, dt_text (path), &options, &result);
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        return dtctl_fail_free ("limit", dt_text (path), code, &result);
    }
    *version = code == DT_SUCCESS && dt_result_node (result, &node) ? node.meta.version : 0;
    if (limits) {
        uint32_t line;
        (void) dtkv_access_limits_read (
            limits, (msgpack_slice_t){node.value.data, node.value.bytes}, &line);
    }
    dt_result_free (&result);
    return 0;
}

static int s_check_principal (dtctl_t *self, const char *name)
{
    // The principal `anyone` is built in, so it exists wherever there are access rules.
    const bool is_anyone = strcmp (name, DTKV_ACCESS_ANYONE) == 0;
    uint64_t version = 0;
    int rc = s_read (self, DTKV_ACCESS_PATH_WHO, is_anyone ? "" : name, &version, NULL);
    if (rc == 0 && version == 0 && is_anyone) {
        dtctl_complain ("limit: there are no access rules; run dtctl access init first, or use the "
                        "node settings client-writes-max and client-in-flight-max");
        return DTCTL_EXIT_NOT_FOUND;
    }
    if (rc == 0 && version == 0) {
        dtctl_complain ("limit: there is no principal %s; dtctl access show lists all principals, "
                        "and dtctl access add creates one",
                        name);
        return DTCTL_EXIT_NOT_FOUND;
    }
    return rc;
}

// A group's copy of the rules is brought up to date only by the next write to that group.
static int s_note_copy (dtctl_t *self)
{
    uint64_t version = 0;
    int rc = s_read (self, DTKV_ACCESS_PATH_COPY, "", &version, NULL);
    if (rc == 0 && version != 0) {
        dtctl_complain ("note: this group has only a copy of the limits, which may be out of date; "
                        "leave out --group to see the limits that are in force");
    }
    return rc;
}

static void s_show (dtctl_t *self, const char *name, const protocol_own_limits_t *limits)
{
    for (protocol_pool_t pool = 0; pool < PROTOCOL_POOLS_LIMITED; pool++) {
        if (limits->values[pool] == 0) {
            continue;
        }
        dtctl_output_simple_shown (self->out, name, strlen (name));
        dtctl_output_simple (self->out, "\t%s\t%" PRIu64 "\n", protocol_pool_name (pool),
                             limits->values[pool]);
        dtctl_output_begin (self->out);
        dtctl_output_text (self->out, "principal", name);
        dtctl_output_text (self->out, "pool", protocol_pool_name (pool));
        dtctl_output_number (self->out, "limit", limits->values[pool]);
        dtctl_output_end (self->out);
    }
}

static int s_show_all (dtctl_t *self)
{
    const dt_bytes_t path = dt_text (DTKV_ACCESS_PATH_LIMITS);
    dt_call_options_t options = dtctl_call_options (self, 0);
    dt_list_t *list = dt_list_open (self->client, path, 0, &options);
    dt_list_item_t item;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        char name[PATH_BYTES];
        (void) snprintf (name, sizeof name, "%.*s", (int) item.name.bytes,
                         (const char *) item.name.data);
        protocol_own_limits_t limits;
        uint32_t line;
        (void) dtkv_access_limits_read (
            &limits, (msgpack_slice_t){item.node.value.data, item.node.value.bytes}, &line);
        s_show (self, name, &limits);
    }
    int rc = dt_list_done (list) || code == DT_NOT_FOUND
                 ? 0
                 : dtctl_fail ("limit show", path, code, dt_list_result (list));
    dt_list_close (&list);
    return rc;
}

// Write the limits, or remove the key if none is left. *again: it is no longer at `version`.
static int s_write (dtctl_t *self, const char *name, uint64_t version,
                    const protocol_own_limits_t *limits, bool *again)
{
    char path[PATH_BYTES];
    (void) snprintf (path, sizeof path, DTKV_ACCESS_PATH_LIMITS ".%s", name);
    dt_buffer_t text = {0};
    dtkv_access_limits_write (limits, &text);
    const dt_bytes_t value = dt_bytes (text.data, text.bytes);
    const dt_condition_t condition = {
        .compare = DT_COMPARE_VERSION, .absent = version == 0, .number = version};
    dt_call_options_t options = dtctl_call_options (self, value.bytes ? DT_PARENTS : 0);
    dt_result_t *result = NULL;
    int code = value.bytes == 0 && version == 0
                   ? DT_SUCCESS
                   : dt_client_compare_and_set (self->client, dt_text (path), &condition,
                                                value.bytes ? &value : NULL, &options, &result);
    dt_buffer_deinit (&text);
    *again = code == DT_CAS_MISMATCH;
    if (!*again && !dt_code_is_success (code)) {
        return dtctl_fail_free ("limit", dt_text (path), code, &result);
    }
    dt_result_free (&result);
    return 0;
}

static int s_change (dtctl_t *self, const char *name, const protocol_own_limits_t *change)
{
    for (int i = 0; i < TRIES; i++) {
        protocol_own_limits_t limits = {0};
        uint64_t version = 0;
        bool again = false;
        int rc = s_read (self, DTKV_ACCESS_PATH_LIMITS, name, &version, &limits);
        for (int pool = 0; pool < PROTOCOL_POOLS; pool++) {
            limits.values[pool] =
                change->values[pool] == KEEP ? limits.values[pool] : change->values[pool];
        }
        rc = rc ? rc : s_write (self, name, version, &limits, &again);
        if (rc == 0 && !again) {
            s_show (self, name, &limits);
        }
        if (rc != 0 || !again) {
            return rc;
        }
    }
    dtctl_complain ("limit: other clients keep changing the limits of %s; try again", name);
    return DTCTL_EXIT_PRECONDITION;
}

static int s_take_value (dtctl_t *self, protocol_pool_t pool, const char *text, uint64_t *value)
{
    const bool is_size = protocol_pool_counts_bytes (pool);
    const bool is_read = is_size ? dt_quantity_size (text, value) == 0
                                 : dtctl_parse_number (text, DTKV_ACCESS_LIMIT_MAX, value) == 0;
    if (is_read && *value > 0 && *value <= DTKV_ACCESS_LIMIT_MAX) {
        return 0;
    }
    return dtctl_usage (self, "%s '%s': give %s from 1 to 2^50; dtctl limit rm lifts a limit",
                        protocol_pool_name (pool), text,
                        is_size ? "a size, such as 64MiB," : "a whole number");
}

// Read the words after the name: pools, each followed by a value if `sets`.
static int s_take_change (dtctl_t *self, bool sets, protocol_own_limits_t *change)
{
    const size_t count = self->args.arguments_count;
    if (sets && (count < 4 || count % 2 != 0)) {
        return dtctl_usage (self, "limit set: give a NAME, and then each LIMIT with its VALUE");
    }
    for (int pool = 0; pool < PROTOCOL_POOLS; pool++) {
        change->values[pool] = count > 2 ? KEEP : 0;
    }
    int rc = 0;
    for (size_t at = 2; at < count && rc == 0; at += sets ? 2 : 1) {
        const char *word = self->args.arguments[at];
        const protocol_pool_t pool = protocol_pool_find (word, strlen (word));
        if (pool >= PROTOCOL_POOLS_LIMITED) {
            return dtctl_usage (self, "'%s' is not a limit; use " PROTOCOL_POOLS_LIMITED_TEXT,
                                word);
        }
        if (sets && change->values[pool] != KEEP) {
            return dtctl_usage (self, "limit set: %s is given twice", word);
        }
        change->values[pool] = 0;
        rc = sets ? s_take_value (self, pool, self->args.arguments[at + 1], &change->values[pool])
                  : 0;
    }
    return rc;
}

static int dtctl_limit (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    const char *name = self->args.arguments_count > 1 ? self->args.arguments[1] : NULL;
    const bool sets = strcmp (verb, "set") == 0;
    const bool shows = strcmp (verb, "show") == 0;
    if (!sets && !shows && strcmp (verb, "rm") != 0) {
        return dtctl_usage (self, "limit %s: unknown subcommand; use set, show or rm", verb);
    }
    if (shows ? self->args.arguments_count > 2 : !name) {
        return dtctl_usage (self, "limit %s: give the NAME of one principal", verb);
    }
    protocol_own_limits_t limits = {0};
    int rc = name ? s_check_name (self, name) : 0;
    rc = rc || shows ? rc : s_take_change (self, sets, &limits);
    rc = rc ? rc : dtctl_connect (self);
    rc = rc || !shows ? rc : s_note_copy (self);
    if (rc != 0 || !name) {
        return rc ? rc : s_show_all (self);
    }
    // Limits that a removed principal has left behind can still be shown and lifted.
    protocol_own_limits_t present = {0};
    uint64_t version = 0;
    rc = s_read (self, DTKV_ACCESS_PATH_LIMITS, name, &version, &present);
    rc = rc || (version != 0 && !sets) ? rc : s_check_principal (self, name);
    if (rc == 0 && shows) {
        s_show (self, name, &present);
    }
    return rc || shows ? rc : s_change (self, name, &limits);
}

// clang-format off
const dtctl_command_t dtctl_command_limit = {
    "limit", DTCTL_SECTION_SECURITY, "set|show|rm [NAME] [LIMIT VALUE]...",
    "limit the connections, memory and request rate of one principal",
    "set NAME LIMIT VALUE...  set limits, and keep the principal's other limits\n"
    "show [NAME]              print the limits of all principals, or those of NAME\n"
    "rm NAME [LIMIT]...       lift these limits, or all limits of NAME\n"
    "\n"
    "The limits are stored with the access rules, and apply on each node of the cluster:\n"
    "\n"
    "connections              open connections\n"
    "request-bytes            size of the large requests that wait for an answer\n"
    "reply-bytes              size of the replies that the principal has not read\n"
    "watch-bytes              memory for its watches\n"
    "kept-bytes               unacknowledged replies that its sessions keep, in each group\n"
    "in-flight                number of unanswered requests\n"
    "writes                   writes per second\n"
    "\n"
    "  dtctl limit set alice connections 100 watch-bytes 16MiB\n"
    "  dtctl limit rm alice connections\n",
    NULL, 1, 16, dtctl_limit};
// clang-format on
