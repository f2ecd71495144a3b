#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_advice.h"
#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/cli/text/dtctl_path.h"
#include "dtkv/cli/text/dtctl_target.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/dt_client_watch.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"

static void s_complain (const char *format, va_list args)
{
    bool color = isatty (STDERR_FILENO) && !getenv ("NO_COLOR") && !getenv ("DTCTL_NO_COLOR");
    char *message;
    dt_buffer_t shown = {0};
    int bytes = vasprintf (&message, format, args);
    if (bytes >= 0) {
        // Words of the command line and of files stand in it: they must neither steer the terminal
        // nor begin a line.
        dtctl_text_controls (&shown, message, (size_t) bytes);
        free (message);
    }
    fprintf (stderr, "%s%.*s\n", color ? "\033[31mdtctl:\033[0m " : "dtctl: ", (int) shown.bytes,
             (const char *) shown.data);
    dt_buffer_deinit (&shown);
}

void dtctl_complain (const char *format, ...)
{
    va_list args;
    va_start (args, format);
    s_complain (format, args);
    va_end (args);
}

int dtctl_usage (const dtctl_t *self, const char *format, ...)
{
    va_list args;
    va_start (args, format);
    s_complain (format, args);
    va_end (args);
    if (self->command && !dtctl_is (self, "help")) {
        dtctl_complain ("see dtctl %s --help", self->command->name);
    } else {
        dtctl_complain ("see dtctl help");
    }
    return DTCTL_EXIT_USAGE;
}

int dtctl_exit_of (int code, dt_outcome_t outcome)
{
#define S_EXIT(NAME, number, text, exit, ...) [number] = DTCTL_EXIT_##exit,
    static const uint8_t exits[] = {DT_RESULT_TABLE (S_EXIT) DT_ANSWER_TABLE (S_EXIT)
                                        DT_LIBRARY_TABLE (S_EXIT)};
    if (outcome == DT_OUTCOME_UNCERTAIN) {
        return DTCTL_EXIT_UNKNOWN;
    }
    const bool is_known = (size_t) code < sizeof exits && protocol_code (code)->name;
    return is_known ? exits[code] : DTCTL_EXIT_ERROR;
}

static bool s_is_about_a_node (const dt_result_t *result)
{
    return result && protocol_is (result->operation, PROTOCOL_KIND_NODE);
}

// The client follows a reply that names another node. If such a reply is the last one, the time ran
// out before a host served the request. A node that knows that there is no such group names nobody.
static bool s_is_group_away (int code, const dt_result_t *result)
{
    return code == DT_UNKNOWN_GROUP && result && result->leader_address.bytes > 0 &&
           !s_is_about_a_node (result);
}

int dtctl_exit_of_result (int code, const dt_result_t *result)
{
    return dtctl_exit_of (s_is_group_away (code, result) ? DT_TIMEOUT : code,
                          result ? result->outcome : DT_OUTCOME_NOT_DONE);
}

static const dtctl_command_t *s_command; // The one that runs, or NULL.

// What a person can do about a failure; "" if there is nothing general to say.
static const char *s_advice (int code, int reason, const dt_result_t *result)
{
    if (result && result->outcome == DT_OUTCOME_UNCERTAIN) {
        return "read the key to check whether the write happened before you try again";
    }
    // The general advice is about the history, not about kept versions.
    if (result && result->operation == DT_OPERATION_VERSIONS_DIFF && code == DT_COMPACTED) {
        return "";
    }
    // The library refuses what exceeds a frame, so a node has met the limit of its log.
    if (code == DT_TOO_BIG && result && result->node_id != 0 &&
        protocol_is (result->operation, PROTOCOL_KIND_WRITE)) {
        return "one write must fit in one log segment; raise segment-size on the group's nodes, or "
               "write less at once";
    }
    if (reason && protocol_code (reason)->advice) {
        return protocol_code (reason)->advice;
    }
    if (code == DT_SESSION_UNKNOWN) {
        return "if you opened the session with --group, give that here too";
    }
    if (code == DT_NOT_TOPIC && dtctl_partitioned_was_denied ()) {
        return "if it is a partitioned topic, you must be allowed to read its key `partitions`";
    }
    return dtctl_advice_of_code (s_command, code);
}

// Append what was probably meant, if a path that is not there is written as elsewhere.
static void s_hint_dots (dt_buffer_t *text, dt_bytes_t path)
{
    dt_buffer_t dotted = {0};
    dtctl_path_from_slashes (&dotted, path.data, path.bytes);
    if (dotted.bytes) {
        dt_buffer_printf (text, "; names are joined by dots here, not by slashes: ");
        dtctl_text_escape (text, dotted.data, dotted.bytes);
    } else {
        dt_buffer_printf (text, "; the root is . here");
    }
    dt_buffer_deinit (&dotted);
}

void dtctl_note_slashes (dt_bytes_t path)
{
    dt_buffer_t text = {0};
    if (dtctl_path_has_slashes_only (path.data, path.bytes)) {
        dtctl_text_escape (&text, path.data, path.bytes);
        dt_buffer_printf (&text, " is a single name");
        s_hint_dots (&text, path);
        dtctl_complain ("note: %.*s", (int) text.bytes, (char *) text.data);
    }
    dt_buffer_deinit (&text);
}

static char s_guard[256]; // cut off if it is longer

void dtctl_fail_set_context (const dtctl_command_t *command, const char *text)
{
    s_command = command;
    (void) snprintf (s_guard, sizeof s_guard, "%s", text ? text : "");
}

// A guard usually comes from the environment, so the user may not know that there is one.
static void s_hint_guard (dt_buffer_t *text, int code)
{
    if (*s_guard && code == DT_FENCED) {
        dt_buffer_printf (text,
                          "; writes are guarded by the lock %s (DTCTL_GUARD or --guard), and are "
                          "refused once that lock is no longer held; to write without the guard, "
                          "unset DTCTL_GUARD or give --guard none",
                          s_guard);
    }
}

// No reply says that a quorum is lost, so this is a guess. NOT_LEADER names the leader if the node
// knows one. `has_cause`: the result's message gives another reason.
static void s_hint_quorum (dt_buffer_t *text, int code, const dt_result_t *result, bool has_cause)
{
    static const char how[] = "(dtctl cluster shows which nodes are down)";
    if (s_is_group_away (code, result)) {
        dt_buffer_printf (text,
                          "; no node that hosts the group has served the request, so it may "
                          "have lost its quorum %s",
                          how);
    } else if (has_cause) {
        return;
    } else if (code == DT_NOT_LEADER && result && result->leader_node_id == 0) {
        dt_buffer_printf (text, "; the group has no known leader and may have lost its quorum");
    } else if (code == DT_NOT_LEADER && result && !s_is_about_a_node (result)) {
        dt_buffer_printf (text,
                          "; the leader has not answered in time: a rate limit may be delaying "
                          "this client, or the group may have lost its quorum %s",
                          how);
    } else if (code == DT_NOT_READY) {
        dt_buffer_printf (text, "; the group may have no leader because it has lost its quorum %s",
                          how);
    } else if ((code == DT_TIMEOUT || code == DT_OUTCOME_UNKNOWN || code == DT_NOT_LEADER) &&
               !s_is_about_a_node (result)) {
        dt_buffer_printf (text, "; the group may have lost its quorum %s", how);
    }
}

int dtctl_fail (const char *action, dt_bytes_t path, int code, const dt_result_t *result)
{
    const int reason = dt_result_reason (result);
    const char *advice = s_advice (code, reason, result);
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "%s", action);
    if (path.bytes) {
        dt_buffer_append (&text, " ", 1);
        dtctl_text_escape (&text, path.data, path.bytes);
    }
    bool news = result && result->message.bytes > 0 &&
                (result->message.bytes != strlen (dt_code_text (code)) ||
                 memcmp (result->message.data, dt_code_text (code), result->message.bytes) != 0);
    bool refused = code == DT_BAD_CHANGE && news; // by a group, or of what is to become one
    refused |= reason == DT_REASON_BEING_MOVED;   // the code's text would name a mount point
    if (code == DT_COMPACTED && news) { // The code's text and advice would blame the history's size.
        refused = true;
        advice = "";
    }
    dt_buffer_printf (&text, ": %s", refused ? "this cannot be done" : dt_code_text (code));
    if (news) {
        dt_buffer_append (&text, " (", 2);
        dtctl_text_escape (&text, result->message.data, result->message.bytes);
        dt_buffer_append (&text, ")", 1);
    }
    s_hint_quorum (&text, code, result, news && reason != DT_REASON_UNREACHABLE);
    if (*advice) {
        dt_buffer_printf (&text, "; %s", advice);
    }
    s_hint_guard (&text, code);
    if (code == DT_NOT_FOUND && path.bytes && memchr (path.data, '\\', path.bytes)) {
        dt_buffer_printf (
            &text, "; if you copied this escaped name from ls, write it in the shell as $'%.*s'",
            (int) path.bytes, (const char *) path.data);
    }
    if (code == DT_NOT_FOUND && dtctl_path_has_slashes_only (path.data, path.bytes)) {
        s_hint_dots (&text, path);
    }
    if (code == DT_NOT_LEADER && result && result->leader_address.bytes &&
        reason != DT_REASON_UNREACHABLE) {
        dt_buffer_append (&text, "; the leader is at ", 19);
        dtctl_text_escape (&text, result->leader_address.data, result->leader_address.bytes);
    }
    dtctl_complain ("%.*s", (int) text.bytes, (char *) text.data);
    dt_buffer_deinit (&text);
    return dtctl_exit_of_result (code, result);
}

int dtctl_fail_free (const char *action, dt_bytes_t path, int code, dt_result_t **result_p)
{
    int exit_code = dtctl_fail (action, path, code, *result_p);
    dt_result_free (result_p);
    return exit_code;
}

int dtctl_fail_right (const char *action, dt_bytes_t path, int code, const char *right)
{
    char text[80];
    const char *where = strcmp (right, "operate") == 0 ? ""
                        : path.bytes                   ? " on it or above"
                                                       : " on .";
    (void) snprintf (text, sizeof text, "needs %s%s", right, where);
    const dt_result_t refused = {
        .code = code, .outcome = DT_OUTCOME_NOT_DONE, .message = dt_text (text)};
    return dtctl_fail (action, path, code, code == DT_DENIED ? &refused : NULL);
}

int dtctl_fail_watch (const char *action, dt_bytes_t path, dt_watch_t *watch, int code,
                      const char *right)
{
    if (code != DT_TOO_MANY_WATCHES) {
        return dtctl_fail_right (action, path, code, right);
    }
    char text[DT_WATCH_MESSAGE_BYTES];
    const dt_result_t refused = {.code = code,
                                 .outcome = DT_OUTCOME_NOT_DONE,
                                 .message = dt_text (dt_watch_message (watch, text, sizeof text))};
    return dtctl_fail (action, path, code, &refused);
}

static atomic_bool s_was_over_connections;

bool dtctl_is_over_connections (int code)
{
    return code == DT_TIMEOUT && dt_client_open_reason () == DT_REASON_CONNECTION_LIMIT;
}

void dtctl_note_connections (int code, const char *error)
{
    if (dtctl_is_over_connections (code) && !atomic_exchange (&s_was_over_connections, true)) {
        dtctl_complain ("%s; a node that refuses the connection is reported as down, although it "
                        "may be healthy; " DTCTL_CONNECTIONS_REMEDY,
                        error);
    }
}

bool dtctl_was_over_connections (void)
{
    return atomic_load (&s_was_over_connections);
}

int dtctl_fail_answer (const char *action)
{
    dtctl_complain ("%s: the node's answer could not be read; run dtctl version to compare the "
                    "versions of dtctl and the node",
                    action);
    return DTCTL_EXIT_ERROR;
}

int dtctl_fail_written (const char *action)
{
    dtctl_complain (
        "%s: the write was done, but the node's answer could not be read; run dtctl version to "
        "compare the versions of dtctl and the node",
        action);
    return DTCTL_EXIT_UNKNOWN;
}

void dtctl_note_parts (const char *action, uint32_t parts)
{
    if (parts > 1) {
        dtctl_complain ("%s: the result comes from %u groups, each read at a different moment",
                        action, parts);
    }
}

int dtctl_shield_output (void)
{
    const int error = dtctl_target_shield (STDOUT_FILENO);
    if (error != 0) {
        dtctl_complain ("nothing was written, because the output would have secrets, and all users "
                        "can read its file (chmod: %s); run chmod o-r on it, or use a pipe",
                        strerror (error));
    }
    return error ? DTCTL_EXIT_ERROR : 0;
}
