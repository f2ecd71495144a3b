#include "dtkv/cli/dtctl_omission.h"

#include <string.h>

static bool s_is_own_flag (const dtctl_t *self, char *word)
{
    // A text such as "-the old pool" is not meant as -t.
    if (word[strcspn (word, " =")] == ' ') {
        return false;
    }
    dtctl_args_t alone;
    dt_buffer_t problem = {0};
    dtctl_args_init (&alone);
    dtctl_args_allow (&alone, dtctl_global_flags);
    dtctl_args_allow (&alone, self->command->flags);
    char *words[] = {word, word}; // The second is its value, if it needs one.
    bool is_flag = dtctl_args_parse (&alone, dtctl_args_open_flag (&alone, word) ? 2 : 1, words,
                                     &problem) == 0 &&
                   alone.arguments_count == 0;
    dtctl_args_deinit (&alone);
    dt_buffer_deinit (&problem);
    return is_flag;
}

int dtctl_omission_check (const dtctl_t *self, int count, char *const *arguments)
{
    for (int i = 0; i + 1 < count && strcmp (arguments[i], "--") != 0; i++) {
        const dtctl_flag_t *flag = dtctl_args_open_flag (&self->args, arguments[i]);
        char *value = flag ? arguments[++i] : NULL;
        if (value && *value == '-' && s_is_own_flag (self, value)) {
            return dtctl_usage (
                self, "--%s needs a value, but %s follows it; if that is the value, write --%s=%s",
                flag->name, value, flag->name, value);
        }
    }
    return 0;
}
