// dtctl - what the commands of the program share: the context of a run, commands, failures.
//
// A command is a function that does its work and returns the exit code; results go to self->out,
// everything else to standard error.

#ifndef DTCTL_H
#define DTCTL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/dt_buffer.h"
#include "base/dt_version.h"
#include "dtkv/cli/dtctl_open.h"
#include "dtkv/cli/text/dtctl_args.h"
#include "dtkv/cli/text/dtctl_lines.h"
#include "dtkv/cli/text/dtctl_output.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/client/dt_client_past.h"

#define DTCTL_VERSION DT_VERSION

// Exit codes; part of the program's contract.
typedef enum {
    DTCTL_EXIT_OK = 0,
    DTCTL_EXIT_ERROR = 1,        // anything else
    DTCTL_EXIT_USAGE = 2,        // wrong command line or input; nothing was sent
    DTCTL_EXIT_NOT_FOUND = 3,    // no such key or directory
    DTCTL_EXIT_PRECONDITION = 4, // the condition does not hold, or what is there is in the way
    DTCTL_EXIT_DENIED = 5,
    DTCTL_EXIT_UNAVAILABLE = 6, // no node answered or could serve; nothing was changed
    DTCTL_EXIT_UNKNOWN = 7,     // a write may or may not have happened
    DTCTL_EXIT_LIMIT = 8,       // over a limit, or no space
    DTCTL_EXIT_CORRUPT = 9,
    DTCTL_EXIT_ELSE = 10, // txn: the conditions did not hold, `else` was carried out
    DTCTL_EXIT_LOST = 11, // lock: it was lost while the command ran
    DTCTL_EXIT_GAP = 12,  // watch, read: changes or messages were missed that no node has
    DTCTL_EXIT_SIGNAL = 130,
} dtctl_exit_t;

enum {
    DTCTL_COMMANDS_MAX = 80,
    DTCTL_GUARDS_MAX = 16,   // the protocol's limit
    DTCTL_ERROR_BYTES = 400, // of what dt_client_open says
};

typedef struct dtctl dtctl_t;
typedef int (dtctl_run_fn) (dtctl_t *self);

typedef struct {
    const char *name;
    const char *section;   // heading it stands under in the help
    const char *arguments; // for the help
    const char *summary;   // one line
    const char *details;   // rest of its help: what it does, then examples
    const dtctl_flag_t *flags;
    size_t arguments_min;
    size_t arguments_max;
    dtctl_run_fn *run;
} dtctl_command_t;

struct dtctl {
    dtctl_t *shell; // borrowed: whose line this is; NULL outside of dtctl shell
    const dtctl_command_t *command;
    dtctl_args_t args;
    dtctl_output_t *out;
    dt_client_t *client; // NULL until dtctl_connect
    dt_limits_t limits;  // of the node, after dtctl_connect
    char *endpoints;     // owned
    dtctl_secret_t secret;
    uint32_t group;
    uint32_t timeout_ms;
    uint32_t spent_ms;       // of it, on connecting: the first request has what is left
    uint32_t session_ttl_ms; // of the client's session; 0: it has none
    uint64_t owner_session;  // writes are on behalf of it; 0: of none
    uint32_t read_mode;      // dt_read_mode_t
    uint64_t min_index;
    uint32_t max_age_ms;                 // of stale reads; 0: any
    dt_guard_t guards[DTCTL_GUARDS_MAX]; // of writes; the paths belong to args
    size_t guard_count;
    bool names_writers;              // records have the names of writers
    struct json_t *writers;          // owned: from access_find_writer; NULL until one is needed
    bool hex;
    bool read_failed; // of a batch, whose writes were answered line by line
    bool offline;     // --version: no node is asked
    bool color_out;   // standard output is a terminal and colours are welcome
};

// The commands, ending at one without a name, and the flags that all of them take.
const dtctl_command_t *dtctl_commands (void);
extern const dtctl_flag_t dtctl_global_flags[];

// Whether this is the command that runs.
bool dtctl_is (const dtctl_t *self, const char *name);

// The command of a name, NULL if there is none.
const dtctl_command_t *dtctl_command_find (const char *name);

// The same; complains if there is none, and says what was perhaps meant. It also knows other
// programs' names for our commands, which may include the word `next`. That may be NULL.
const dtctl_command_t *dtctl_take_command (dtctl_t *self, const char *word, const char *next);

// Complain that no command was given, and list the everyday ones. Returns DTCTL_EXIT_USAGE.
int dtctl_help_everyday (void);

// Messages
// -----------------------------------------------------------------------------------------

// Print "dtctl: ..." on standard error.
void dtctl_complain (const char *format, ...) __attribute__ ((format (printf, 1, 2)));

// As dtctl_target_shield, for standard output. Reports a failure, and returns an exit code.
int dtctl_shield_output (void);

// Complain about the command line and name the help. Returns DTCTL_EXIT_USAGE.
int dtctl_usage (const dtctl_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// The exit code for a result's code.
int dtctl_exit_of (int code, dt_outcome_t outcome);

// The same with the result, which may be NULL. It tells a group whose nodes do not serve it
// (DTCTL_EXIT_UNAVAILABLE) from a group that does not exist (DTCTL_EXIT_USAGE).
int dtctl_exit_of_result (int code, const dt_result_t *result);

// Complain that `action` ("put") on `path` failed: what, why, what to do. result may be NULL: the
// request was not accepted. Returns the exit code.
int dtctl_fail (const char *action, dt_bytes_t path, int code, const dt_result_t *result);

// Give dtctl_fail the value of --guard, to name it when a guard may be why a write failed. The text
// is copied. NULL or empty: writes have no guard. Its advice is fitted to `command`.
void dtctl_fail_set_context (const dtctl_command_t *command, const char *text);

// The same as dtctl_fail, and free the result.
int dtctl_fail_free (const char *action, dt_bytes_t path, int code, dt_result_t **result_p);

// Say so if a path just created, or that nothing is at, is one name written as a path of elsewhere,
// `/app/url`.
void dtctl_note_slashes (dt_bytes_t path);

// Say so if what was read came from several groups.
void dtctl_note_parts (const char *action, uint32_t parts);

// The same for what comes without the node's own words: `right` is what it takes.
int dtctl_fail_right (const char *action, dt_bytes_t path, int code, const char *right);

// The same for a watch that has reported this code. A refusal for a limit names the limit.
struct dt_watch;
int dtctl_fail_watch (const char *action, dt_bytes_t path, struct dt_watch *watch, int code,
                      const char *right);

// Complain that a node's answer could not be read. Returns DTCTL_EXIT_ERROR.
int dtctl_fail_answer (const char *action);

// The same of a write, which was carried out all the same. Returns DTCTL_EXIT_UNKNOWN.
int dtctl_fail_written (const char *action);

// Running
// ------------------------------------------------------------------------------------------

// Run one command line, without the program's name. `arguments` are reordered. `shell` is whose
// line it is, NULL for the program's own. Returns the exit code.
int dtctl_run (dtctl_t *shell, int count, char **arguments);

// Was the same key named, or none?
bool dtctl_has_key_of (const dtctl_t *self, const dtctl_t *other);

// Open the client, or take the shell's. Returns 0, or an exit code after complaining.
int dtctl_connect (dtctl_t *self);

// The same, but wait for as long as a read-only group refuses the session.
int dtctl_connect_when_writable (dtctl_t *self);

// Did this thread's last dt_client_open say more than that nobody answers: that a host is unknown, or
// that nodes turn us away?
bool dtctl_is_telling (int code);

#define DTCTL_CONNECTIONS_REMEDY                                                                   \
    "close other connections, or raise the limit with dtctl limit set, which always works at a "   \
    "node's admin socket"

// Whether that call has failed because the client's principal has too many connections.
bool dtctl_is_over_connections (int code);

// For commands that report nodes as down: if that is why a further client could not be opened, say
// so, once. Any thread. dtctl_was_over_connections returns whether it was said.
void dtctl_note_connections (int code, const char *error);
bool dtctl_was_over_connections (void);

// Options for a call with these request flags; for a write, with the guards of the command line.
// What connecting took of the time limit is taken off the first ones.
dt_call_options_t dtctl_call_options (dtctl_t *self, uint32_t flags);
dt_call_options_t dtctl_write_options (dtctl_t *self, uint32_t flags);

// Read a path of the command line and hold it against the limits (after dtctl_connect). `.` is the
// root, and so is `/` unless there is such a key, allowed with root_allowed; a dot may stand behind
// a directory's path, as ls prints it. Returns 0, or an exit code after complaining.
int dtctl_take_path (dtctl_t *self, const char *text, bool root_allowed, dt_bytes_t *path);

// The same for a subtree that the command changes or acts on. It may be the root, but not the empty text
// that an unset variable leaves.
int dtctl_take_scope (dtctl_t *self, const char *text, dt_bytes_t *path);

// Call this with a path that was taken from `text`, if the command may remove the keys below it.
// `apps.$UNSET` must not mean `apps` there.
int dtctl_check_target (dtctl_t *self, const char *text, dt_bytes_t path);

// Take a value from where the command line says: --file F, `-` (standard input), or the argument at
// this place (missing: usage error). buffer holds what was read and is the caller's. Needs
// dtctl_connect, for the limit.
int dtctl_take_value (dtctl_t *self, size_t argument, dt_buffer_t *buffer, dt_bytes_t *value);

// Hold a key, or a value, that came from a file against the limits; `where` ("line 3") begins the
// message. Return 0, or an exit code after complaining.
int dtctl_check_key (dtctl_t *self, const char *where, dt_bytes_t key, bool root_allowed);
int dtctl_check_value (dtctl_t *self, const char *where, dt_bytes_t value);

// Append all that comes from a descriptor, or from a file. `allowed` ends the message about a
// limit: "the node allows a value". Return 0, or an exit code after complaining.
int dtctl_read_all (int fd, const char *name, uint64_t limit, const char *allowed,
                    dt_buffer_t *buffer);
int dtctl_read_file (const char *name, uint64_t limit, const char *allowed, dt_buffer_t *buffer);

// Read the next line of an open file that a person, a script or a spreadsheet has made (see
// dtctl_lines.h). *line is NULL at its end. Returns 0, or an exit code after complaining.
int dtctl_read_line (int fd, const char *name, dtctl_lines_t *lines, const char **line,
                     size_t *bytes);

// Read a number or duration flag; *number stays as it is if the flag was not given. Returns 0, or
// an exit code after complaining.
int dtctl_take_number (dtctl_t *self, const char *flag, uint64_t max, uint64_t *number);

// Ask on the terminal; true if the answer is yes. False without a terminal.
bool dtctl_confirm (const char *question);

// Append the words that may end a command line, each with a newline behind it; one that ends a word
// has a blank before that. `raw`: names as they are, else only those that need no quotes. False:
// names of files may stand there too.
bool dtctl_complete_line (dtctl_t *self, int count, char *const *words, bool raw, dt_buffer_t *out);

// For a line of `self` that is being written: a context with the line's own flags, endpoint and
// group among them. What cannot be read yet is left out. Returns 0, or an exit code after
// complaining; end it in any case.
int dtctl_begin_line (dtctl_t *line, dtctl_t *self, int count, char *const *words);
void dtctl_end_line (dtctl_t *line);

// The fields of a node in a record: what it is, its value (if asked), and its meta data.
// Its path is `top` followed by `name`. Either may be empty.
void dtctl_record_node (dtctl_t *self, dt_bytes_t top, dt_bytes_t name, const dt_node_t *node,
                        bool with_value);

// Say how long something still lives, at the end of its line, to people on a terminal: scripts find
// names and values at the end of lines. DT_LEFT_UNKNOWN: nothing.
void dtctl_simple_left (dtctl_t *self, uint64_t left_ms);

// `timeout` sends each signal twice, to its child and to the group; who sends another one after
// this time means it.
enum { DTCTL_AGAIN_MS = 1000 };

// SIGINT or SIGTERM came since the last dtctl_catch_signals. Before the first, and when one comes
// again, they end the program.
bool dtctl_interrupted (void);
void dtctl_catch_signals (void);

// A signal came that somebody else caught.
void dtctl_note_signal (int number);

// If SIGTERM is why the program ends with this code, end by that signal: systemd takes it for an end
// in order, as it does with any program that was stopped, and for shells it is 143.
void dtctl_end_as_asked (int exit_code);

// Make the key of a client in a file, as `key new` does. Returns the exit code.
int dtctl_key_make (dtctl_t *self, const char *path);

// Check the name of a principal or role. Returns 0, or an exit code after complaining.
int dtctl_check_principal (dtctl_t *self, const char *name);

// Write a rule's line for a public key that is given as text or as a file. Returns as above.
int dtctl_key_line (const char *from, char *line, size_t bytes);

// watch --list: who watches at the node that is asked.
int dtctl_watch_list (dtctl_t *self);

// apply, diff --file and export --format.
dtctl_run_fn dtctl_diff_file, dtctl_export_document;

// Show what becomes of a node: "+", "create".
// `group` is the one whose own tree holds the node. 0: no group is shown.
void dtctl_show_change_in (dtctl_t *self, const char *mark, const char *action, dt_bytes_t path,
                           bool directory, uint32_t group);

// For commands with the flag --trace. Connect with the first, which is dtctl_connect and also sets
// *connect_us to the time that it took. Call the others around one call; without the flag they do
// nothing. The end draws where the time went, on standard error. `result` may be NULL.
int dtctl_trace_connect (dtctl_t *self, uint64_t *connect_us);
void dtctl_trace_begin (const dtctl_t *self, dt_call_options_t *options);
void dtctl_trace_end (const dtctl_t *self, uint64_t connect_us, const dt_result_t *result);

// session ls: the group's sessions and what they own.
int dtctl_session_list (dtctl_t *self);

// Milliseconds that only go forward.
uint64_t dtctl_now_ms (void);
int64_t dtctl_now_ns (void);

// The commands that other files run. dtctl_command.h says how a command is defined.
dtctl_run_fn dtctl_help, dtctl_import_etcd;

#endif // DTCTL_H
