#include "dtkv/service/backup/backup_pipeline.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"

enum { NESTED_SHELLS_MAX = 4 };

// Copy a word without its quotes, and return its end. It is empty at a blank or an operator.
static const char *s_read_word (const char *at, char *word)
{
    for (char quote = 0; *at && (quote || !strchr (" \t\n;&|()<>", *at)); at++) {
        if (*at == quote) {
            quote = 0;
        } else if (!quote && strchr ("'\"", *at)) {
            quote = *at;
        } else {
            at += *at == '\\' && quote != '\'' && at[1];
            *word++ = *at;
        }
    }
    *word = 0;
    return at;
}

static bool s_is (const char *word, const char *pattern)
{
    return fnmatch (pattern, word, FNM_EXTMATCH) == 0;
}

// Quoted text counts only if it is given to another shell.
static bool s_hides_failure (const char *at, bool has_pipefail, int depth)
{
    char *word = dt_malloc (strlen (at) + 1);
    bool hides = false;
    struct {
        bool is_set, is_shell, takes_script, has_pipefail;
    } command = {0};
    while (*at && !hides) {
        const char *end = s_read_word (at, word);
        if (*at == '#') {
            end = strchrnul (at, '\n');
        } else if (end == at) {
            end += strchr ("|>", *at) && at[1] == '|' ? 2 : 1;
            hides = (*at == '|' && at[1] != '|' && !has_pipefail) ||
                    (strchr ("<>", *at) && at[1] == '(');
            if (strchr ("\n;&|", *at)) {
                memset (&command, 0, sizeof command);
            }
        } else {
            hides = command.takes_script && !command.has_pipefail && depth < NESTED_SHELLS_MAX &&
                    s_hides_failure (word, false, depth + 1);
            command.is_set |= s_is (word, "set");
            command.is_shell |= s_is (word, "?(*/)?(a|ba|da|k|z)sh");
            command.takes_script |= s_is (word, command.is_shell ? "-*c*" : "?(*/)@(ssh|eval)");
            command.has_pipefail |= s_is (word, "pipefail");
            has_pipefail |= command.is_set && command.has_pipefail;
        }
        at = end;
    }
    free (word);
    return hides;
}

bool backup_pipeline_hides_failure (const char *command, bool has_pipefail)
{
    return s_hides_failure (command, has_pipefail, 0);
}
