// dtctl_shell - the command shell: command lines one after the other, over one connection.
//
// On a terminal with editing, history and completion (libedit). From a file or a pipe it stops at
// the first line that fails.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <locale.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#include <editline/readline.h>

#include "base/dt_memory.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/shell/dtctl_completion.h"
#include "dtkv/cli/text/dtctl_path.h"
#include "dtkv/cli/text/dtctl_words.h"
#include "dtkv/service/tree/document_secrets.h"

enum {
    S_HISTORY_LINES = 1000,
    S_LINE_BYTES_MAX = 64 * 1024 * 1024, // the largest value that a node may allow, escaped, fits
};

static dtctl_t *s_shell; // whose line is being edited: libedit's callbacks take no argument

// --- lines into words ----------------------------------------------------------------------------

typedef struct {
    dt_buffer_t text; // the words, each with a NUL behind it
    char *words[DTCTL_ARGUMENTS_MAX];
    int count;
} s_line_t;

// Split a line. False after complaining.
static bool s_split (s_line_t *self, const char *line, size_t bytes)
{
    dtctl_words_t words;
    dtctl_word_t word;
    size_t places[DTCTL_ARGUMENTS_MAX];
    dtctl_words_init (&words, line, bytes, &self->text);
    while (dtctl_words_next (&words, &word)) {
        if (self->count == DTCTL_ARGUMENTS_MAX ||
            (word.bytes && memchr (self->text.data + word.at, 0, word.bytes))) {
            dtctl_words_fail (
                &words,
                self->count == DTCTL_ARGUMENTS_MAX
                    ? "the command has too many arguments; to work on many keys, use dtctl batch"
                    : "a zero byte (\\0) is not allowed in the shell; use dtctl batch");
            break;
        }
        places[self->count++] = word.at;
        dt_buffer_append (&self->text, "", 1);
    }
    if (words.problem) {
        dtctl_complain ("column %zu: %s", dtctl_words_column (&words), dtctl_words_cause (&words));
        return false;
    }
    for (int i = 0; i < self->count; i++) {
        self->words[i] = (char *) self->text.data + places[i];
    }
    return true;
}

// Run a line. Returns its exit code; *end: it was `exit`.
static int s_run_line (dtctl_t *self, const char *text, size_t bytes, bool *end)
{
    s_line_t line = {0};
    int rc = s_split (&line, text, bytes) ? DTCTL_EXIT_OK : DTCTL_EXIT_USAGE;
    if (rc == 0 && line.count > 0) {
        if (strcmp (line.words[0], "exit") == 0 || strcmp (line.words[0], "quit") == 0) {
            *end = true;
        } else if (strcmp (line.words[0], "shell") == 0) {
            dtctl_complain ("you are already in the shell; `exit` leaves it");
            rc = DTCTL_EXIT_USAGE;
        } else {
            dtctl_catch_signals ();
            rc = dtctl_run (self, line.count, line.words);
        }
    }
    dt_buffer_deinit (&line.text);
    return rc;
}

// --- on a terminal -------------------------------------------------------------------------------

// What libedit's readline asks for: NULL, or the longest common beginning followed by all matches.
static char **s_matches (const dt_buffer_t *found)
{
    size_t count = 0;
    size_t common = SIZE_MAX;
    const char *text = (const char *) found->data;
    const char *end = text + found->bytes;
    char **matches = dt_zalloc (2, sizeof *matches);
    while (text < end) {
        const char *newline = memchr (text, '\n', (size_t) (end - text));
        size_t bytes = (size_t) (newline - text);
        matches = dt_realloc (matches, (count + 3) * sizeof *matches);
        matches[++count] = strndup (text, bytes);
        size_t same = 0;
        while (same < bytes && same < common && matches[1][same] == text[same]) {
            same++;
        }
        common = same;
        text = newline + 1;
    }
    if (count == 0) {
        free (matches);
        return NULL;
    }
    matches[0] = strndup (matches[1], common);
    matches[count + 1] = NULL;
    return matches;
}

static char **s_complete (const char *begun, int start, int end)
{
    (void) end;
    s_line_t line = {0};
    dt_buffer_t found = {0};
    char **matches = NULL;
    if (s_split (&line, rl_line_buffer, (size_t) start) && line.count < DTCTL_ARGUMENTS_MAX) {
        char *last = dt_strdup (begun);
        line.words[line.count++] = last;
        rl_attempted_completion_over =
            dtctl_complete_line (s_shell, line.count, line.words, false, &found);
        matches = s_matches (&found);
        free (last);
    }
    rl_completion_append_character = '\0'; // the words bring their blanks
    dt_buffer_deinit (&found);
    dt_buffer_deinit (&line.text);
    return matches;
}

// Where the lines of earlier runs stand; NULL: nowhere. The caller frees it.
static char *s_history_file (void)
{
    const char *file = getenv ("DTCTL_HISTORY");
    const char *home = getenv ("HOME");
    if (file) {
        return *file ? dt_strdup (file) : NULL;
    }
    dt_buffer_t path = {0};
    size_t bytes;
    if (!home || !*home) {
        return NULL;
    }
    dt_buffer_printf (&path, "%s/.dtctl_history%c", home, 0);
    return (char *) dt_buffer_detach (&path, &bytes);
}

// Whether a word is a secret key, or has one among its own words, as a statement of txn does.
static bool s_names_secret (document_secrets_t *secrets, const char *word, size_t bytes)
{
    bool found = false;
    for (const char *at = word, *end = word + bytes; !found && at < end;) {
        const char *blank = memchr (at, ' ', (size_t) (end - at)), *path = at;
        size_t length = (size_t) ((blank ? blank : end) - at);
        at += length + 1;
        dtctl_path_trim (&path, &length);
        found = length > 0 && document_secrets_has (secrets, dt_bytes (path, length));
    }
    return found || (memchr (word, ' ', bytes) && document_secrets_has (secrets, dt_bytes (word, bytes)));
}

// Whether a line may hold a secret: it has --secret, an address with a password or a private key, or it writes a
// key that is marked. A mistyped line counts too, so any of its words may be the key.
static bool s_may_hold_secret (document_secrets_t *secrets, const char *text)
{
    static const char *const readers[] = {"get", "ls", "secret", "rm", "log", "diff", "watch",
                                          "mv",  "export", "revert", "versions", "mkdir"};
    const char *colon = strchr (text, ':');
    bool may = strstr (text, "--sec") || strstr (text, "PRIVATE KEY") || (colon && strchr (colon, '@'));
    dt_buffer_t buffer = {0};
    dtctl_words_t words;
    dtctl_word_t word;
    bool is_read = false;
    dtctl_words_init (&words, text, strlen (text), &buffer);
    for (size_t i = 0; !may && !is_read && dtctl_words_next (&words, &word); i++) {
        for (size_t j = 0; i == 0 && j < sizeof readers / sizeof *readers; j++) {
            is_read |= dtctl_words_is (&words, &word, readers[j]);
        }
        may = i > 0 && word.bytes > 0 &&
              s_names_secret (secrets, (const char *) buffer.data + word.at, word.bytes);
    }
    dt_buffer_deinit (&buffer);
    return may;
}

// Take the lines that may hold a secret out of the history, beginning at a position.
static void s_purge_history (dtctl_t *self, int first)
{
    dtctl_caller_t caller = dtctl_caller (self);
    document_secrets_t secrets = {.lookup.caller = &caller.base};
    dt_buffer_t kept = {0};
    for (int i = 0; i < history_length; i++) {
        const HIST_ENTRY *entry = history_get (history_base + i);
        if (entry && (i < first || !s_may_hold_secret (&secrets, entry->line))) {
            dt_buffer_append (&kept, entry->line, strlen (entry->line) + 1);
        }
    }
    clear_history ();
    for (size_t at = 0; at < kept.bytes; at += strlen ((char *) kept.data + at) + 1) {
        add_history ((char *) kept.data + at);
    }
    dt_buffer_deinit (&kept);
    document_secrets_deinit (&secrets);
}

static volatile sig_atomic_t s_interrupted;

// libedit reads on after the first signal that interrupts it, so more have to follow.
static void s_on_interrupt (int number)
{
    static const struct itimerval soon = {.it_interval.tv_usec = 10000, .it_value.tv_usec = 10000};
    if (number == SIGINT) {
        s_interrupted = 1;
        setitimer (ITIMER_REAL, &soon, NULL);
    }
}

// Have a line edited; NULL at the end of input. Ctrl-C begins a new one.
static char *s_read_line (void)
{
    static const struct itimerval never;
    struct sigaction action = {.sa_handler = s_on_interrupt};
    sigemptyset (&action.sa_mask);
    sigaction (SIGALRM, &action, NULL);
    for (;;) {
        s_interrupted = 0;
        sigaction (SIGINT, &action, NULL);
        char *line = readline ("dongting> ");
        dtctl_catch_signals (); // before the timer ends: a late Ctrl-C must not start it again
        setitimer (ITIMER_REAL, &never, NULL);
        if (line || !s_interrupted) {
            return line;
        }
        fputc ('\n', stderr);
    }
}

static int s_talk (dtctl_t *self)
{
    char *file = s_history_file ();
    char *line;
    bool end = false;
    int rc = dtctl_connect (self);
    if (rc != 0) {
        free (file);
        return rc;
    }
    setlocale (LC_CTYPE, "");
    s_shell = self;
    rl_readline_name = "dtctl";
    rl_completer_word_break_characters = " \t";
    rl_attempted_completion_function = s_complete;
    using_history ();
    stifle_history (S_HISTORY_LINES);
    if (file) {
        read_history (file);
    }
    fprintf (stderr, "connected to %s; `help` lists the commands, Tab completes, `exit` leaves\n",
             self->endpoints);
    while (!end && ((line = s_read_line ()))) {
        if (*line && *line != ' ') {
            add_history (line); // as in shells, a blank before it keeps a line out
        }
        if (file && *line) {
            s_purge_history (self, history_length - 1); // The line may remove its key.
        }
        s_run_line (self, line, strlen (line), &end);
        if (file && strstr (line, "secret")) {
            s_purge_history (self, 0); // A new mark covers earlier values too.
        }
        free (line);
        if (dtctl_interrupted ()) {
            fputc ('\n', stderr); // behind the terminal's ^C
        }
    }
    if (!end) {
        fputc ('\n', stderr);
    }
    umask (077); // values may be secrets
    if (file && write_history (file) != 0) {
        dtctl_complain (
            "cannot write %s: %s; set DTCTL_HISTORY to another file, or to '' for no history", file,
            strerror (errno));
    }
    free (file);
    return DTCTL_EXIT_OK;
}

// --- from a file or a pipe -----------------------------------------------------------------------

static int s_read_script (dtctl_t *self)
{
    // The commands must not read the lines that follow: they find no standard input.
    int fd = fcntl (STDIN_FILENO, F_DUPFD_CLOEXEC, 3);
    int none = open ("/dev/null", O_WRONLY | O_CLOEXEC);
    if (fd < 0 || none < 0 || dup2 (none, STDIN_FILENO) < 0) {
        dtctl_complain ("cannot read standard input: %s", strerror (errno));
        return DTCTL_EXIT_ERROR;
    }
    close (none);
    dtctl_lines_t lines;
    const char *line = "";
    size_t bytes;
    bool end = false;
    int rc = 0;
    dtctl_lines_init (&lines, S_LINE_BYTES_MAX, 0);
    while (rc == 0 && !end &&
           (rc = dtctl_read_line (fd, "standard input", &lines, &line, &bytes)) == 0 && line) {
        rc = s_run_line (self, line, bytes, &end);
        if (rc != 0) {
            dtctl_complain ("line %" PRIu64
                            " ended with exit code %d; the remaining lines were not run",
                            lines.number, rc);
        }
    }
    dtctl_lines_deinit (&lines);
    close (fd);
    return rc;
}

static int dtctl_shell (dtctl_t *self)
{
    return isatty (STDIN_FILENO) ? s_talk (self) : s_read_script (self);
}

// clang-format off
const dtctl_command_t dtctl_command_shell = {
    "shell", DTCTL_SECTION_SELF, "", "run commands interactively or from a script",
    "Type commands without the leading `dtctl`. Quotes and comments work as in dtctl batch. Global\n"
    "flags given to the shell apply to every line, unless the line overrides them.\n"
    "\n"
    "On a terminal you get line editing, history, and Tab completion of commands and keys. The history\n"
    "is saved in ~/.dtctl_history, or in the file named by DTCTL_HISTORY. Lines that begin with a\n"
    "space are not saved, nor are those that write a key that is marked as secret. When it reads a\n"
    "file or a pipe, the shell stops at the first line that fails, and exits with its exit code.\n"
    "\n"
    "  dtctl shell\n"
    "  dtctl shell -o json < commands.txt\n",
    NULL, 0, 0, dtctl_shell};
// clang-format on
