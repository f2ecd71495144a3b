#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/cli/text/dtctl_path.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/dt_client_watch.h"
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
    if (outcome == DT_OUTCOME_UNCERTAIN || code == DT_OUTCOME_UNKNOWN) {
        return DTCTL_EXIT_UNKNOWN;
    }
    switch (code) {
    case DT_SUCCESS:
    case DT_SUCCESS_OVERWRITE:
        return DTCTL_EXIT_OK;
    case DT_NOT_FOUND:
    case DT_PARENT_DIR_NOT_EXISTS:
        return DTCTL_EXIT_NOT_FOUND;
    case DT_DIR_EXISTS:
    case DT_VALUE_EXISTS:
    case DT_PARENT_NOT_DIR:
    case DT_HAS_CHILDREN:
    case DT_CAS_MISMATCH:
    case DT_NOT_A_COUNTER:
    case DT_BATCH_ABORTED:
    case DT_FENCED:
    case DT_NOT_OWNER:
    case DT_NOT_TEMP_NODE:
    case DT_IS_TEMP_NODE:
    case DT_UNDER_TEMP_DIR:
    case DT_PARENT_IS_LOCK:
    case DT_NOT_LOCK_NODE:
    case DT_IS_LOCK_NODE:
    case DT_LOCK_BY_OTHER:
    case DT_NOT_CAUGHT_UP:
    case DT_NO_QUORUM:
    case DT_BAD_CHANGE:
    case DT_MOVED:
    case DT_MOUNT_POINT:
    case DT_SPANS_GROUPS:
    case DT_SESSION_EXISTS:
    case DT_IS_TOPIC:
    case DT_NOT_TOPIC:
    case DT_BEYOND_END:
    case DT_NOT_HELD:
    case DT_WRONG_CONSUMER:
    case DT_DUPLICATE:
    case DT_OUT_OF_SEQUENCE:
        return DTCTL_EXIT_PRECONDITION;
    case DT_INVALID_KEY:
    case DT_INVALID_VALUE:
    case DT_INVALID_TTL:
    case DT_CLIENT_REQ_ERROR:
    case DT_INVALID:
    case DT_UNKNOWN_GROUP:
        return DTCTL_EXIT_USAGE;
    case DT_KEY_TOO_LONG:
    case DT_VALUE_TOO_LONG:
    case DT_BATCH_TOO_LARGE:
    case DT_TOO_MANY_SESSIONS:
    case DT_TOO_MANY_OWNED:
    case DT_TOO_MANY_WATCHES:
    case DT_TOO_BIG:
    case DT_NO_SPACE:
    case DT_NO_MEMORY:
    case DT_OVER_QUOTA:
    case DT_TOPIC_FULL:
        return DTCTL_EXIT_LIMIT;
    case DT_TRIMMED:
        return DTCTL_EXIT_GAP;
    case DT_DENIED:
    case DT_READ_ONLY:
        return DTCTL_EXIT_DENIED;
    case DT_INSTALL_SNAPSHOT:
    case DT_NOT_LEADER:
    case DT_NOT_READY:
    case DT_BUSY:
    case DT_TIMEOUT:
    case DT_STOPPING:
    case DT_DISK_FAILED:
    case DT_SNAPSHOT_BUSY:
    case DT_TOO_STALE:
    case DT_CHANGE_BUSY:
    case DT_CLOSED:
        return DTCTL_EXIT_UNAVAILABLE;
    case DT_CORRUPT:
        return DTCTL_EXIT_CORRUPT;
    default:
        return DTCTL_EXIT_ERROR;
    }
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

// What a person can do about a code; NULL if there is nothing general to say.
static const char *s_remedy (int code, dt_outcome_t outcome)
{
    if (outcome == DT_OUTCOME_UNCERTAIN) {
        return "read the key to check whether the write happened before you try again";
    }
    switch (code) {
    case DT_DIR_EXISTS:
        return "remove the directory first, or use another key";
    case DT_VALUE_EXISTS:
        return "remove the key first, or use another path";
    case DT_PARENT_NOT_DIR:
        return "part of the path is a key, not a directory; check the parent path with dtctl ls";
    case DT_PARENT_DIR_NOT_EXISTS:
        return "give -p to create the parent directory, or run dtctl mkdir -p";
    case DT_HAS_CHILDREN:
        return "dtctl rm -r removes the directory with all its contents";
    case DT_IS_TEMP_NODE:
        return "the key is temporary: put --ttl writes and renews it, --keep-ttl replaces only its "
               "value, and --convert makes it permanent";
    case DT_NOT_TEMP_NODE:
        return "the key is permanent: add --convert to make it temporary, and leave out any "
               "--keep-ttl";
    case DT_NOT_OWNER:
        return "give --session with the owner's id, or take the key over for your own session with "
               "put or mkdir --take-over --session ID, which works only if both sessions belong to "
               "the same principal";
    case DT_UNDER_TEMP_DIR:
        return "leave out --ttl, --owned, --take-over and --attach: everything in a temporary "
               "directory ends with the directory";
    case DT_MOUNT_POINT:
        return "dtctl mounts lists the mount points; run dtctl unmount first";
    case DT_MOVED:
    case DT_SPANS_GROUPS:
        return "dtctl mounts shows which group stores each subtree";
    case DT_IS_TOPIC:
        return "use dtctl topic to list, change or remove topics, dtctl position or dtctl "
               "queue for consumers, and dtctl timer or dtctl producer for the rest";
    case DT_WRONG_CONSUMER:
        return "dtctl work and dtctl queue are for queues; dtctl read and dtctl position are for "
               "positions";
    case DT_NOT_TOPIC:
        return dtctl_partitioned_was_denied () ? "if it is a partitioned topic, you must be "
                                                 "allowed to read its key `partitions`"
                                               : "dtctl topic list shows the topics";
    case DT_TRIMMED:
        return "to continue after the gap, move a consumer with dtctl position set PATH NAME "
               "first; without a consumer, read with --from first";
    case DT_COMPACTED:
        return "the node settings history-bytes-max and history-bytes-total limit how much history "
               "is kept, and a moved subtree does not bring its history along";
    case DT_UNKNOWN_GROUP:
        return "dtctl group ls shows which nodes host each group";
    case DT_NOT_LEADER: // asked everywhere, and waited
        return "check the nodes with dtctl cluster, or wait longer with --timeout";
    case DT_TIMEOUT:
    case DT_NOT_READY:
        return "try again; check the node with dtctl status, or wait longer with --timeout";
    case DT_BUSY:
        return "try again in a moment";
    case DT_NO_SPACE:
        return "free space on the node's disk, or remove keys; reads still work";
    case DT_NO_MEMORY:
        return "remove keys, or raise the nodes' memory-max setting; reads still work";
    case DT_DISK_FAILED:
        return "repair the node's disk, then run dtctl group restart";
    case DT_STOPPING:
        return "try again, or name another node with --endpoint";
    case DT_KEY_TOO_LONG:
    case DT_VALUE_TOO_LONG:
    case DT_BATCH_TOO_LARGE:
    case DT_TOO_MANY_OWNED:
    case DT_TOO_BIG:
        return "dtctl info lists the limits";
    case DT_OVER_QUOTA:
        return "remove keys or raise the quota; dtctl quota show prints the usage, dtctl quota set "
               "changes the limit";
    case DT_TOO_MANY_SESSIONS:
        return "raise the nodes' sessions-max setting to allow more sessions";
    case DT_TOO_MANY_WATCHES:
        return "close some watches, or raise the limit with dtctl limit set or in the node's "
               "settings; dtctl watch --list shows who uses what";
    case DT_UNKNOWN_OPERATION:
        return "the group is not a key-value store, or the node is older than this dtctl";
    default:
        return NULL;
    }
}

static bool s_says (const dt_result_t *result, const char *words)
{
    return result && result->message.bytes > 0 &&
           memmem (result->message.data, result->message.bytes, words, strlen (words));
}

// OVER_QUOTA also stands for the limits of topics, where removing keys does not help.
static const char *s_quota_remedy (const dt_result_t *result)
{
    if (s_says (result, "bytes for messages")) {
        return "delete messages with dtctl topic trim, or raise the quota with dtctl quota set";
    }
    if (s_says (result, "which is the limit")) {
        return "this limit is fixed, so remove one that is no longer needed";
    }
    return s_says (result, "workers can wait") ? "run fewer workers"
                                               : s_remedy (DT_OVER_QUOTA, DT_OUTCOME_NOT_DONE);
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

void dtctl_fail_set_guard (const char *text)
{
    (void) snprintf (s_guard, sizeof s_guard, "%s", text ? text : "");
}

// A guard usually comes from the environment, so the user may not know that there is one.
static void s_hint_guard (dt_buffer_t *text, int code)
{
    if (*s_guard && (code == DT_FENCED || code == DT_SPANS_GROUPS)) {
        dt_buffer_printf (text,
                          "; writes are guarded by the lock %s (DTCTL_GUARD or --guard), %s; to "
                          "write without the guard, unset DTCTL_GUARD or give --guard ''",
                          s_guard,
                          code == DT_FENCED ? "and are refused once that lock is no longer held"
                                            : "which must be in the same group as the keys");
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
    dt_outcome_t outcome = result ? result->outcome : DT_OUTCOME_NOT_DONE;
    // The library's text about an unreachable leader has its address, and says what to do.
    static const char unreachable[] = "cannot be reached from here";
    bool explained =
        result && result->message.bytes > 0 && outcome != DT_OUTCOME_UNCERTAIN &&
        memmem (result->message.data, result->message.bytes, unreachable, sizeof unreachable - 1);
    // So do the texts about transaction-work-max and the reply limit, which info does not list.
    explained |= code == DT_BATCH_TOO_LARGE && result && result->message.bytes > 0 &&
                 (memmem (result->message.data, result->message.bytes, "-work-max", 9) ||
                  memmem (result->message.data, result->message.bytes, "the reply would", 15));
    // The general advice about topics and mount points does not fit change feeds.
    explained |= s_says (result, "change feed");
    explained |= s_says (result, "being restored");
    explained |= s_says (result, "without a message");
    // The same goes for kept versions.
    explained |= s_says (result, "keeps versions") || s_says (result, "kept versions") ||
                 (result && result->operation == DT_OPERATION_VERSIONS_DIFF &&
                  (code == DT_COMPACTED || code == DT_CAS_MISMATCH));
    // A move also causes MOUNT_POINT, and then there is nothing to unmount.
    static const char moving[] = "is being moved";
    bool is_moving =
        code == DT_MOUNT_POINT && result && result->message.bytes > 0 &&
        memmem (result->message.data, result->message.bytes, moving, sizeof moving - 1);
    const char *remedy = explained               ? NULL
                         : is_moving             ? "dtctl mounts lists the running moves"
                         : code == DT_OVER_QUOTA ? s_quota_remedy (result)
                                                 : s_remedy (code, outcome);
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
    dt_buffer_printf (&text, ": %s",
                      refused || is_moving ? "this cannot be done" : dt_code_text (code));
    if (news) {
        dt_buffer_append (&text, " (", 2);
        dtctl_text_escape (&text, result->message.data, result->message.bytes);
        dt_buffer_append (&text, ")", 1);
    }
    s_hint_quorum (&text, code, result, news && !s_says (result, unreachable));
    if (remedy) {
        dt_buffer_printf (&text, "; %s", remedy);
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
    if (code == DT_NOT_LEADER && result && result->leader_address.bytes && !explained) {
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

bool dtctl_is_over_connections (int code, const char *error)
{
    return code == DT_TIMEOUT && strstr (error, "`connections`");
}

void dtctl_note_connections (int code, const char *error)
{
    if (dtctl_is_over_connections (code, error) &&
        !atomic_exchange (&s_was_over_connections, true)) {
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
