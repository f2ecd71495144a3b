// dtctl_complete - the commands complete and completion: command lines completed by shells.

#include <string.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/shell/dtctl_bash.h"
#include "dtkv/cli/shell/dtctl_completion.h"

enum {
    S_WAIT_MS = 500,    // somebody waits at a prompt
    S_NAMES_MAX = 1000, // more than anybody reads
};

// May the name stand in a shell's line without quotes, and on a line of its own?
static bool s_is_plain (dt_bytes_t name)
{
    const unsigned char *bytes = name.data;
    for (size_t i = 0; i < name.bytes; i++) {
        if (bytes[i] <= ' ' || strchr ("\\\"'`$&|;<>()*?[]{}#!~\x7f", bytes[i])) {
            return false;
        }
    }
    return true;
}

// May it stand on a line of its own?
static bool s_is_line (dt_bytes_t name)
{
    const unsigned char *bytes = name.data;
    for (size_t i = 0; i < name.bytes; i++) {
        if (bytes[i] < ' ' || bytes[i] == 0x7f) {
            return false;
        }
    }
    return true;
}

// What is completed, and where that goes.
typedef struct {
    dtctl_t *line; // whose flags say which node to ask
    bool raw;      // names need not be plain
    int before;    // bytes of the word that stand before the name: --to=
    const char *word;
    dt_buffer_t *out;
} s_offer_t;

// A name that stands before all that begin so and behind few others; `place` holds it.
static dt_bytes_t s_before (dt_bytes_t begun, uint8_t *place)
{
    if (begun.bytes == 0) {
        return begun;
    }
    memcpy (place, begun.data, begun.bytes);
    uint8_t *last = &place[begun.bytes - 1];
    size_t bytes = *last > 1 ? begun.bytes : begun.bytes - 1;
    *last = *last == '.' + 1 ? '.' - 1 : (uint8_t) (*last - 1);
    return dt_bytes (place, bytes);
}

// Append the keys of a directory whose names begin so, with a blank behind those that lead no
// further. Returns how many there are; *opens: the last one is a directory.
static size_t s_offer_names (const s_offer_t *self, dt_bytes_t parent, dt_bytes_t begun,
                             bool *opens)
{
    uint8_t place[4096];
    if (begun.bytes > sizeof place) {
        return 0;
    }
    size_t count = 0;
    dt_iterator_t iterator;
    dt_list_item_t item;
    dt_result_t *result;
    dt_page_t page = {.items_max = S_NAMES_MAX, .after = s_before (begun, place)};
    dt_call_options_t options = dtctl_call_options (self->line, 0);
    options.timeout_ms = S_WAIT_MS;
    int code = dt_client_list (self->line->client, parent, &page, &options, &result);
    if (code == DT_SUCCESS && dt_result_list (result, &iterator, NULL, NULL)) {
        while (dt_list_item_next (&iterator, &item)) {
            if (item.name.bytes >= begun.bytes &&
                (self->raw ? s_is_line : s_is_plain) (item.name) &&
                memcmp (item.name.data, begun.bytes ? begun.data : "", begun.bytes) == 0) {
                *opens = item.has_node && item.node.flags & DT_NODE_DIRECTORY;
                dt_buffer_printf (
                    self->out, "%.*s%.*s%s%.*s%s\n", self->before, self->word, (int) parent.bytes,
                    parent.bytes ? (const char *) parent.data : "", parent.bytes ? "." : "",
                    (int) item.name.bytes, (const char *) item.name.data, *opens ? "" : " ");
                count++;
            }
        }
    }
    dt_result_free (&result);
    return count;
}

static void s_offer_keys (const s_offer_t *self)
{
    const char *begun = self->word + self->before;
    dt_buffer_t *out = self->out;
    const char *dot = strrchr (begun, '.');
    dt_bytes_t parent = dt_bytes (begun, dot ? (size_t) (dot - begun) : 0);
    dt_bytes_t name = dt_text (dot ? dot + 1 : begun);
    size_t at = out->bytes;
    bool opens = false;
    if (s_offer_names (self, parent, name, &opens) == 1 && opens &&
        out->bytes - at == strlen (self->word) + 1) {
        // The directory is written out already: go on below it.
        out->bytes = at;
        s_offer_names (self, dt_text (begun), dt_bytes (NULL, 0), &opens);
    }
}

bool dtctl_complete_line (dtctl_t *self, int count, char *const *words, bool raw, dt_buffer_t *out)
{
    const char *word = words[count - 1];
    dtctl_complete_t kind =
        dtctl_completion (dtctl_commands (), dtctl_global_flags, count, words, out);
    if (kind == DTCTL_COMPLETE_KEYS) {
        dtctl_t line;
        int rc = dtctl_begin_line (&line, self, count - 1, words);
        line.timeout_ms = line.timeout_ms < S_WAIT_MS ? line.timeout_ms : S_WAIT_MS;
        if (rc == 0 && dtctl_connect (&line) == 0) {
            s_offer_keys (&(s_offer_t){&line, raw, (int) dtctl_completion_value (word), word, out});
        }
        dtctl_end_line (&line);
    }
    return kind != DTCTL_COMPLETE_FILES;
}

// Turn words into what bash is to write, line by line.
static void s_offer_to_bash (const dtctl_bash_line_t *line, const dt_buffer_t *found,
                             dt_buffer_t *out)
{
    const char *word = (const char *) found->data;
    const char *end = word + found->bytes;
    while (word < end) {
        const char *newline = memchr (word, '\n', (size_t) (end - word));
        bool whole = newline[-1] == ' ';
        dtctl_bash_offer (line, word, (size_t) (newline - word) - whole, whole, out);
        word = newline + 1;
    }
}

// complete --line: bash gives the line as it stands, and takes words as they are to be written.
static int s_complete_for_bash (dtctl_t *self, const char *text)
{
    const char *breaks = dtctl_args_value (&self->args, "breaks");
    dtctl_bash_line_t line;
    dt_buffer_t found = {0};
    dt_buffer_t out = {0};
    dtctl_bash_split (&line, text, breaks ? breaks : "");
    if (line.count > 1 && line.count <= DTCTL_ARGUMENTS_MAX) {
        dtctl_complete_line (self, line.count - 1, line.words + 1, true, &found);
        s_offer_to_bash (&line, &found, &out);
    }
    dtctl_output_simple_raw (self->out, out.data, out.bytes);
    dt_buffer_deinit (&found);
    dt_buffer_deinit (&out);
    dtctl_bash_deinit (&line);
    return DTCTL_EXIT_OK;
}

static int dtctl_complete (dtctl_t *self)
{
    char *words[DTCTL_ARGUMENTS_MAX];
    size_t count = self->args.arguments_count;
    const char *line = dtctl_args_value (&self->args, "line");
    self->timeout_ms = self->timeout_ms < S_WAIT_MS ? self->timeout_ms : S_WAIT_MS;
    if (line) {
        return s_complete_for_bash (self, line);
    }
    if (count == 0) {
        return dtctl_usage (self, "complete needs -- WORDS, or --line");
    }
    memcpy (words, self->args.arguments, count * sizeof *words);
    dt_buffer_t out = {0};
    dtctl_complete_line (self, (int) count, words, dtctl_args_has (&self->args, "raw"), &out);
    dtctl_output_simple_raw (self->out, out.data, out.bytes);
    dt_buffer_deinit (&out);
    return DTCTL_EXIT_OK;
}

// Where nothing is offered, the shells complete names of files.
static const char s_bash[] =
    "# source <(dtctl completion bash)\n"
    "_dtctl () {\n"
    "    local line=${COMP_LINE:0:COMP_POINT}\n"
    "    mapfile -t COMPREPLY < <(dtctl complete --breaks \"$COMP_WORDBREAKS\" \\\n"
    "        --line \"${line:-${COMP_WORDS[*]:0:COMP_CWORD+1}}\" 2> /dev/null)\n"
    "}\n"
    "complete -o nospace -o default -F _dtctl dtctl\n";

static const char s_zsh[] =
    "# source <(dtctl completion zsh), after compinit\n"
    "_dtctl () {\n"
    "    local -a found whole\n"
    "    found=(\"${(@f)$(dtctl complete --raw -- \"${(Q@)words[2,CURRENT-1]}\" \\\n"
    "        \"${(Q)PREFIX}\" 2> /dev/null)}\")\n"
    "    found=(${found:#})\n"
    "    whole=(${${(M)found:#* }% })\n"
    "    if (( $#found == 0 )); then compset -P '--*='; _files; return; fi\n"
    "    compadd -- $whole\n"
    "    compadd -S '' -- ${found:#* }\n"
    "}\n"
    "compdef _dtctl dtctl\n";

// Fish puts a blank behind every word but those that end with a dot and the like.
static const char s_fish[] =
    "# dtctl completion fish | source\n"
    "function __dtctl_complete\n"
    "    set -l words (commandline -opc)\n"
    "    set -l typed (commandline -ct)\n"
    "    set -l begun (string unescape -- $typed; or string unescape -- $typed\\\"\n"
    "                  or string unescape -- $typed\\')\n"
    "    set -l found (dtctl complete --raw -- $words[2..] $begun 2> /dev/null)\n"
    "    if count $found > /dev/null\n"
    "        string replace -r '([^ ])$' '$1.' -- $found | string replace -r ' $' ''\n"
    "    else\n"
    "        set -l flag (string match -r -- '^--[^=]*=' $begun)\n"
    "        string replace -r -- '^' \"$flag\" (__fish_complete_path (string replace -- \"$flag\" "
    "'' $begun))\n"
    "    end\n"
    "end\n"
    "complete -c dtctl -f -a '(__dtctl_complete)'\n";

static int dtctl_completion_script (dtctl_t *self)
{
    const char *shell = self->args.arguments[0];
    const char *script = strcmp (shell, "bash") == 0   ? s_bash
                         : strcmp (shell, "zsh") == 0  ? s_zsh
                         : strcmp (shell, "fish") == 0 ? s_fish
                                                       : NULL;
    if (!script) {
        return dtctl_usage (self, "completion %s: unknown shell; use bash, zsh or fish", shell);
    }
    dtctl_output_simple_raw (self->out, script, strlen (script));
    return DTCTL_EXIT_OK;
}

// clang-format off
const dtctl_command_t dtctl_command_completion = {
    "completion", DTCTL_SECTION_SELF, "bash|zsh|fish", "print a Tab completion script for bash, zsh or fish",
    "  source <(dtctl completion bash)\n"
    "  source <(dtctl completion zsh)     run this after compinit\n"
    "  dtctl completion fish | source\n",
    NULL, 1, 1, dtctl_completion_script};

static const dtctl_flag_t s_complete_flags[] = {
    {"raw", 0, NULL, "also print names that contain spaces or quotes; the shell must escape them",
     false},
    {"line", 0, "LINE",
     "print completions for LINE, the text of a bash command line up to the cursor", false},
    {"breaks", 0, "CHARACTERS",
     "with --line: the characters at which bash splits words (COMP_WORDBREAKS)", false},
    {0},
};

const dtctl_command_t dtctl_command_complete = {
    "complete", DTCTL_SECTION_SELF, "-- WORDS... | --line LINE",
    "print the completions of a command line (used by the completion scripts)",
    "Prints one candidate per line. A trailing space means that the word is complete. The last of\n"
    "WORDS is the word being typed, and may be empty ('').\n"
    "\n"
    "  dtctl complete -- get app.\n",
    s_complete_flags, 0, DTCTL_ARGUMENTS_MAX, dtctl_complete};
// clang-format on
