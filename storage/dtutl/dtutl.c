// dtutl - offline inspection of a stopped node's data directory. Never modifies anything.

#include "storage/dtutl/dtutl.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_streams_posix.h"
#include "base/dt_version.h"
#include "storage/vfs/vfs_posix.h"

static const char s_help[] =
    "dtutl - inspect the data directory of a stopped node. dtutl never modifies anything.\n"
    "\n"
    "usage: dtutl dump|verify WHAT --data-dir DIR [--group G] [-o simple|json]\n"
    "       dtutl verify snapshot FILE        verify a file written by dtctl snapshot save\n"
    "       dtutl dump log --data-dir DIR [--from INDEX] [--to INDEX] ...\n"
    "       dtutl help\n"
    "\n"
    "  dump      print the contents, one line per object\n"
    "  verify    read and check the contents, and print one line per object. On a terminal,\n"
    "            it also shows its progress\n"
    "\n"
    "WHAT is one of\n"
    "  identity     the cluster and node that the directory belongs to\n"
    "  hard-state   term, vote and commit index of each group\n"
    "  snapshot     each group's snapshots (dump also verifies them)\n"
    "  log          each group's log: dump prints its segments and entries, and verify reports\n"
    "               what the node would find at startup\n"
    "  index        the index files of the logs (you can delete a bad one; the node rebuilds it)\n"
    "  messages     the message files that each group's newest snapshot names (dump also verifies\n"
    "               them); for damage, it prints the file, the blocks and the offsets\n"
    "  all          all of the above\n"
    "\n"
    "options\n"
    "  --data-dir DIR        the node's data directory\n"
    "  --group G             read only this Raft group (default: all groups)\n"
    "  -o, --output FORMAT   simple prints lines like `kind name=value ...`, and json prints one\n"
    "                        object per line, with the field \"schema\": 1\n"
    "  --from I, --to I      the first and last index that dump log prints\n"
    "  -h, --help            show this help\n"
    "  -v, --version         show the version\n"
    "\n"
    "Payloads and configurations are printed as text, with \\xNN for unprintable bytes. In JSON\n"
    "output, the field NAME_base64 holds such a value in base64. If the value is valid UTF-8, the\n"
    "field NAME also holds it as text. Digests and identifiers, except the cluster id, are\n"
    "printed as 16 hexadecimal digits. In JSON, numbers above 2^53 are strings.\n"
    "\n"
    "exit codes\n"
    "  0  no damage (an incomplete last write is not damage: the node discards it at startup)\n"
    "  1  disk error, permission denied, or a file format too new for this version of dtutl\n"
    "  2  invalid command line\n"
    "  3  no such directory, group or file\n"
    "  9  something is damaged or missing, or belongs to another node or cluster\n"
    " 10  the directory is in use: stop the node first\n"
    "\n"
    "examples\n"
    "  dtutl verify all --data-dir /var/lib/dongting/node\n"
    "  dtutl dump hard-state --data-dir /var/lib/dongting/node -o json\n"
    "  dtutl dump log --data-dir /var/lib/dongting/node --group 1 --from 1000 --to 1010\n";

// --- command line --------------------------------------------------------------------------------

static int s_usage (const char *what, const char *value)
{
    fprintf (stderr, "dtutl: %s%s%s; see dtutl --help\n", what, value ? ": " : "",
             value ? value : "");
    return DTUTL_USAGE;
}

static bool s_parse_number (const char *text, uint64_t max, uint64_t *number)
{
    char *end;
    errno = 0;
    if (text[0] < '0' || text[0] > '9') {
        return false;
    }
    unsigned long long value = strtoull (text, &end, 10);
    *number = value;
    return errno == 0 && *end == 0 && value <= max;
}

static int s_set_output (dtutl_t *self, const char *value)
{
    self->json = strcmp (value, "json") == 0;
    if (!self->json && strcmp (value, "simple") != 0) {
        return s_usage ("--output must be simple or json, not", value);
    }
    return 0;
}

static int s_set_data_dir (dtutl_t *self, const char *value)
{
    self->data_dir = value;
    return *value ? 0 : s_usage ("--data-dir is empty", NULL);
}

static int s_set_group (dtutl_t *self, const char *value)
{
    uint64_t number;
    if (!s_parse_number (value, UINT32_MAX, &number)) {
        return s_usage ("--group must be a number up to 4294967295, not", value);
    }
    self->one_group = true;
    self->group = (uint32_t) number;
    return 0;
}

static int s_set_from (dtutl_t *self, const char *value)
{
    return s_parse_number (value, UINT64_MAX, &self->from)
               ? 0
               : s_usage ("--from must be the index of a log entry, not", value);
}

static int s_set_to (dtutl_t *self, const char *value)
{
    return s_parse_number (value, UINT64_MAX, &self->to)
               ? 0
               : s_usage ("--to must be the index of a log entry, not", value);
}

static const struct {
    const char *name;
    int (*set) (dtutl_t *self, const char *value);
} s_options[] = {
    {"--data-dir", s_set_data_dir}, {"--group", s_set_group}, {"--output", s_set_output},
    {"-o", s_set_output},           {"--from", s_set_from},   {"--to", s_set_to},
};

enum { OPTIONS = sizeof s_options / sizeof s_options[0] };

// Take the option at *at, with its value behind '=' or in the next argument.
static int s_take_option (dtutl_t *self, int argc, char **argv, int *at)
{
    const char *argument = argv[*at];
    const char *equals = strchr (argument, '=');
    size_t bytes = equals ? (size_t) (equals - argument) : strlen (argument);
    for (size_t i = 0; i < OPTIONS; i++) {
        if (strlen (s_options[i].name) != bytes ||
            strncmp (s_options[i].name, argument, bytes) != 0) {
            continue;
        }
        if (!equals && *at + 1 == argc) {
            return s_usage ("a value is missing after", argument);
        }
        return s_options[i].set (self, equals ? equals + 1 : argv[++*at]);
    }
    return s_usage ("unknown option", argument);
}

static bool s_wants_help (int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp (argv[i], "--help") == 0 || strcmp (argv[i], "-h") == 0) {
            return true;
        }
    }
    return argc > 1 && strcmp (argv[1], "help") == 0;
}

static bool s_wants_version (int argc, char **argv)
{
    return argc == 2 && (strcmp (argv[1], "--version") == 0 || strcmp (argv[1], "-v") == 0 ||
                         strcmp (argv[1], "-V") == 0);
}

static int s_parse (dtutl_t *self, int argc, char **argv)
{
    const char *verb = NULL;
    for (int i = 1; i < argc; i++) {
        int rc = 0;
        if (argv[i][0] == '-') {
            rc = s_take_option (self, argc, argv, &i);
        } else if (!verb) {
            verb = argv[i];
        } else if (!self->what) {
            self->what = argv[i];
        } else if (!self->file && strcmp (self->what, "snapshot") == 0) {
            self->file = argv[i];
        } else {
            rc = s_usage ("too many arguments", argv[i]);
        }
        if (rc) {
            return rc;
        }
    }
    if (!verb || (strcmp (verb, "dump") != 0 && strcmp (verb, "verify") != 0)) {
        return s_usage ("expected the command dump or verify", verb);
    }
    self->verify = strcmp (verb, "verify") == 0;
    if (!self->what) {
        return s_usage ("specify what to read: identity, hard-state, snapshot, log, index, "
                        "messages or all",
                        NULL);
    }
    if (self->data_dir && self->file) {
        return s_usage ("specify either --data-dir or a file, not both", self->file);
    }
    return self->data_dir || self->file ? 0 : s_usage ("--data-dir is missing", NULL);
}

// --- work ----------------------------------------------------------------------------------------

static void s_show_log (dtutl_t *self, uint32_t group)
{
    if (self->verify) {
        dtutl_verify_log (self, group);
    } else {
        dtutl_dump_log (self, group);
    }
}

static const struct {
    const char *name;
    void (*show) (dtutl_t *self, uint32_t group);
} s_parts[] = {
    {"hard-state", dtutl_show_hard_state},
    {"snapshot", dtutl_show_snapshots},
    {"log", s_show_log},
    {"index", dtutl_show_index},
    {"messages", dtutl_show_messages},
};

enum { PARTS = sizeof s_parts / sizeof s_parts[0] };

static bool s_asked (const dtutl_t *self, const char *name)
{
    return strcmp (self->what, name) == 0 || strcmp (self->what, "all") == 0;
}

static bool s_known (const dtutl_t *self)
{
    bool known = s_asked (self, "identity");
    for (size_t i = 0; i < PARTS; i++) {
        known = known || s_asked (self, s_parts[i].name);
    }
    return known;
}

static void s_show_group (dtutl_t *self, uint32_t group)
{
    for (size_t i = 0; i < PARTS; i++) {
        if (s_asked (self, s_parts[i].name)) {
            self->vfs.doing = s_parts[i].name;
            s_parts[i].show (self, group);
            dtutl_vfs_end_progress (&self->vfs);
        }
    }
}

static void s_complain (dtutl_t *self, int rc, const char *what)
{
    fprintf (stderr, "dtutl: %s: %s: %s\n", self->data_dir, what, dt_error_text (rc));
    dtutl_note (self, rc);
}

static void s_show_groups (dtutl_t *self)
{
    vfs_t *vfs = &self->vfs.base;
    bool shown = false;
    int count = data_dir_groups (vfs, NULL, 0);
    uint32_t *groups = dt_zalloc (count > 0 ? (size_t) count : 1, sizeof *groups);
    if (count > 0) {
        count = data_dir_groups (vfs, groups, (uint32_t) count);
    }
    if (count < 0) {
        s_complain (self, count, "groups");
    }
    for (int i = 0; i < count; i++) {
        if (!self->one_group || groups[i] == self->group) {
            s_show_group (self, groups[i]);
            shown = true;
        }
    }
    if (self->one_group && !shown && count >= 0) {
        fprintf (stderr, "dtutl: %s has no group %u\n", self->data_dir, self->group);
        dtutl_note (self, DT_ERR_NOT_FOUND);
    }
    free (groups);
}

static void s_run (dtutl_t *self)
{
    int rc = self->vfs.base.ops->lock (&self->vfs.base, "", VFS_READ);
    if (rc == DT_ERR_IN_USE) {
        fprintf (stderr, "dtutl: %s is in use: stop the node first\n", self->data_dir);
        dtutl_note (self, rc);
        return;
    }
    if (rc) {
        s_complain (self, rc, "the directory cannot be locked");
        return;
    }
    self->identity_why = NULL;
    self->identity_rc =
        data_dir_read_identity (&self->vfs.base, &self->identity, &self->identity_why);
    if (s_asked (self, "identity")) {
        dtutl_show_identity (self);
    }
    if (strcmp (self->what, "identity") == 0) {
        return;
    }
    if (self->identity_rc) {
        // Whose the files must be is not known; printing them needs no such knowledge.
        s_complain (self, self->identity_rc, self->identity_why);
        if (self->verify || strcmp (self->what, "log") != 0) {
            return;
        }
    }
    rc = self->identity_rc ? 0 : log_tails_read (&self->vfs.base, &self->env, &self->identity, &self->tails);
    if (rc) {
        s_complain (self, rc, LOG_JOURNAL_DIRECTORY);
    }
    s_show_groups (self);
    dt_by_id_deinit (&self->tails, log_tail_destroy);
}

int dtutl_main (int argc, char **argv, snapshot_check_new_fn *new_check)
{
    dt_streams_open ();
    dtutl_t self = {.to = UINT64_MAX, .new_check = new_check};
    vfs_posix_t *posix = NULL;
    if (s_wants_help (argc, argv)) {
        fputs (s_help, stdout);
        return dt_streams_finish ("dtutl") ? DTUTL_OK : DTUTL_FAILED;
    }
    if (s_wants_version (argc, argv)) {
        puts ("dtutl " DT_VERSION);
        return 0;
    }
    int rc = s_parse (&self, argc, argv);
    if (rc) {
        return rc;
    }
    if (!s_known (&self)) {
        return s_usage ("expected identity, hard-state, snapshot, log, index, messages or all, not",
                        self.what);
    }
    dt_env_posix_init (&self.env, STDERR_FILENO, DT_LOG_ERROR);
    rc = vfs_posix_new (self.file ? "." : self.data_dir, &self.env, &posix);
    if (rc) {
        dtutl_note (&self, rc);
        return self.result;
    }
    dtutl_vfs_init (&self.vfs, vfs_posix_vfs (posix));
    self.vfs.progress = self.verify && isatty (STDERR_FILENO);
    self.vfs.doing = self.what;
    if (self.file) {
        dtutl_show_saved (&self);
        dtutl_vfs_end_progress (&self.vfs);
    } else {
        s_run (&self);
    }
    vfs_posix_destroy (&posix);
    return dt_streams_finish ("dtutl") || self.result ? self.result : DTUTL_FAILED;
}
