// dtctl_limit - the command limit: the limits of one principal (docs/operate/QUOTAS.md).

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_own.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/service/access/access_rule.h"
#include "raft/session/dtkv_access_limits.h"

#define KEEP UINT64_MAX // In a change: leave this limit as it is. 0 lifts it.

// Returns 0, or an exit code after complaining.
static int s_exists (dtctl_t *self, const char *directory, const char *name, bool *exists)
{
    access_rule_t rule = access_rule (DTCTL_CALLER (self), directory, dt_text (name));
    *exists = access_rule_read (&rule) && rule.exists;
    return access_rule_end (&rule);
}

static protocol_own_limits_t s_parse (const void *text, size_t bytes)
{
    protocol_own_limits_t limits;
    uint32_t line;
    (void) dtkv_access_limits_read (&limits, (msgpack_slice_t){text, bytes}, &line);
    return limits;
}

static int s_need_principal (dtctl_t *self, const char *name)
{
    // The principal `anyone` is built in, so it exists wherever there are access rules.
    const bool is_anyone = strcmp (name, DTKV_ACCESS_ANYONE) == 0;
    bool exists;
    int rc = s_exists (self, DTKV_ACCESS_PATH_WHO, is_anyone ? "" : name, &exists);
    if (rc == 0 && !exists && is_anyone) {
        dtctl_complain ("limit: there are no access rules; run dtctl access init first, or use the "
                        "node settings client-writes-max and client-in-flight-max");
        return DTCTL_EXIT_NOT_FOUND;
    }
    if (rc == 0 && !exists) {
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
    bool is_copy;
    int rc = s_exists (self, DTKV_ACCESS_PATH_COPY, "", &is_copy);
    if (is_copy) {
        dtctl_complain ("note: this group has only a copy of the limits, which may be out of date; "
                        "leave out --group to see the limits that are in force");
    }
    return rc;
}

static void s_show (void *user, dt_bytes_t principal, dt_bytes_t text)
{
    dtctl_t *self = user;
    const protocol_own_limits_t limits = s_parse (text.data, text.bytes);
    char name[2 * ACCESS_NAME_BYTES];
    (void) snprintf (name, sizeof name, "%.*s", (int) principal.bytes,
                     (const char *) principal.data);
    for (protocol_pool_t pool = 0; pool < PROTOCOL_POOLS_LIMITED; pool++) {
        if (limits.values[pool] == 0) {
            continue;
        }
        dtctl_output_simple_shown (self->out, name, strlen (name));
        dtctl_output_simple (self->out, "\t%s\t%" PRIu64 "\n", protocol_pool_name (pool),
                             limits.values[pool]);
        dtctl_output_begin (self->out);
        dtctl_output_text (self->out, "principal", name);
        dtctl_output_text (self->out, "pool", protocol_pool_name (pool));
        dtctl_output_number (self->out, "limit", limits.values[pool]);
        dtctl_output_end (self->out);
    }
}

static int s_change (dtctl_t *self, const char *name, const protocol_own_limits_t *change)
{
    access_rule_t rule = access_rule (DTCTL_CALLER (self), DTKV_ACCESS_PATH_LIMITS, dt_text (name));
    while (access_rule_change (&rule)) {
        protocol_own_limits_t limits = s_parse (rule.text.data, rule.text.bytes);
        for (int pool = 0; pool < PROTOCOL_POOLS_OF_PORTS; pool++) {
            limits.values[pool] =
                change->values[pool] == KEEP ? limits.values[pool] : change->values[pool];
        }
        dt_buffer_clear (&rule.text);
        dtkv_access_limits_write (&limits, &rule.text);
    }
    if (rule.rc == 0) {
        s_show (self, rule.name, dt_bytes (rule.text.data, rule.text.bytes));
    }
    return access_rule_end (&rule);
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
    for (int pool = 0; pool < PROTOCOL_POOLS_OF_PORTS; pool++) {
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

// Whether the client may read only its own limits, and `name` is its own or NULL.
static bool s_is_own (dtctl_t *self, const char *name, char own[ACCESS_NAME_BYTES])
{
    const dt_call_options_t probe = {.group = self->group, .read_mode = DT_READ_STALE};
    return dt_client_get (self->client, dt_text (DTKV_ACCESS_PATH_LIMITS), &probe, NULL) ==
               DT_DENIED &&
           dtctl_own_name (self, own) && (!name || strcmp (name, own) == 0);
}

static int s_run_own (dtctl_t *self, const char *name, bool shows)
{
    if (!shows) {
        dtctl_complain ("limit: %s may not change limits; that needs admin on .", name);
        return DTCTL_EXIT_DENIED;
    }
    access_rule_t rule = access_rule (DTCTL_CALLER (self), DTKV_ACCESS_PATH_LIMITS, dt_text (name));
    if (access_rule_read (&rule)) {
        s_show (self, rule.name, dt_bytes (rule.text.data, rule.text.bytes));
    }
    if (rule.rc == 0 && !rule.exists) {
        dtctl_complain ("note: no limits are set for %s; dtctl usage --own shows its shares", name);
    }
    return access_rule_end (&rule);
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
    int rc = name ? dtctl_check_principal (self, name) : 0;
    rc = rc || shows ? rc : s_take_change (self, sets, &limits);
    rc = rc ? rc : dtctl_connect (self);
    char own[ACCESS_NAME_BYTES];
    if (rc == 0 && s_is_own (self, name, own)) {
        return s_run_own (self, own, shows);
    }
    rc = rc || !shows ? rc : s_note_copy (self);
    if (rc != 0 || !name) {
        return rc ? rc
                  : access_each (DTCTL_CALLER (self), "limit show", DTKV_ACCESS_PATH_LIMITS, s_show,
                                 self);
    }
    // Limits that a removed principal has left behind can still be shown and lifted.
    access_rule_t rule = access_rule (DTCTL_CALLER (self), DTKV_ACCESS_PATH_LIMITS, dt_text (name));
    rc = !access_rule_read (&rule) || (rule.exists && !sets) ? rule.rc
                                                             : s_need_principal (self, name);
    if (rc == 0 && shows) {
        s_show (self, rule.name, dt_bytes (rule.text.data, rule.text.bytes));
    }
    (void) access_rule_end (&rule);
    return rc || shows ? rc : s_change (self, name, &limits);
}

// clang-format off
const dtctl_command_t dtctl_command_limit = {
    "limit", DTCTL_SECTION_SECURITY, "set|show|rm [NAME] [LIMIT VALUE]...",
    "limit the connections, memory and request rate of one principal",
    "set NAME LIMIT VALUE...  set limits, and keep the principal's other limits\n"
    "show [NAME]              print the limits of all principals, or those of NAME. Without permission\n"
    "                         to see all access rules, you see only your own limits\n"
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
    "work-ms                  estimated work of one transaction or dtctl apply, in milliseconds\n"
    "\n"
    "Renewals, acknowledgements and reads that wait have pools of their own; see dtctl usage --pools.\n"
    "\n"
    "  dtctl limit set alice connections 100 watch-bytes 16MiB\n"
    "  dtctl limit rm alice connections\n",
    NULL, 1, 2 + 2 * PROTOCOL_POOLS_LIMITED, dtctl_limit};
// clang-format on
