#include "dtkv/cli/shell/dtctl_completion.h"

#include <ctype.h>
#include <string.h>

// Flags whose values are a choice of words.
static const char *const s_choices[][2] = {
    {"output", "simple|table|json"},
    {"consistency", "linearizable|readindex|stale"},
    {"format", "json|jsonc|yaml|toml|env|properties|ini|plain-ini|php|mysql|systemd|consul|etcd"},
    {"signal", "HUP|INT|QUIT|TERM|USR1|USR2"},
    {"links", "keep|follow|skip"},
    {"input", "text|raw|json"},
    {"order-by-key", "yes|no"},
    {"fair", "yes|no"},
    {"until-consumed", "yes|no"},
    {"refuse-when-full", "yes|no"},
    {"operation", "put|remove|mkdir|move|compare_and_set|increment|update_ttl|batch_put|"
                  "batch_remove|transaction|put_temp|mkdir_temp|expire|session_close|lock|unlock|"
                  "mount|unmount|put_attached|range_remove|session_open_as|forget|patch"},
};

// The words for a PLACE in a topic.
static const char s_places[] = "first|last|end";

// Append a word if it begins as `begun` does.
static void s_offer (dt_buffer_t *out, const char *begun, const char *before, const char *word,
                     size_t bytes)
{
    size_t at = out->bytes;
    dt_buffer_printf (out, "%s%.*s \n", before, (int) bytes, word);
    if (strlen (begun) > out->bytes - at - 2 ||
        memcmp (out->data + at, begun, strlen (begun)) != 0) {
        out->bytes = at;
    }
}

static void s_offer_choices (dt_buffer_t *out, const char *begun, const char *before,
                             const char *choices, size_t bytes)
{
    const char *end = choices + bytes;
    while (choices < end) {
        const char *bar = memchr (choices, '|', (size_t) (end - choices));
        size_t word = (size_t) ((bar ? bar : end) - choices);
        s_offer (out, begun, before, choices, word);
        choices += word + 1;
    }
}

static void s_offer_flags (dt_buffer_t *out, const char *begun, const dtctl_flag_t *flags)
{
    for (; flags && flags->name; flags++) {
        s_offer (out, begun, "--", flags->name, strlen (flags->name));
    }
}

static void s_offer_commands (dt_buffer_t *out, const char *begun, const dtctl_command_t *commands)
{
    for (; commands->name; commands++) {
        s_offer (out, begun, "", commands->name, strlen (commands->name));
    }
}

static bool s_is (dt_bytes_t word, const char *text)
{
    return word.bytes == strlen (text) && memcmp (word.data, text, word.bytes) == 0;
}

// What the help's word for a value or argument stands for.
static dtctl_complete_t s_kind (dt_bytes_t word)
{
    return s_is (word, "KEY") || s_is (word, "PATH") || s_is (word, "NEW-KEY") ? DTCTL_COMPLETE_KEYS
           : s_is (word, "FILE") || s_is (word, "TEMPLATE:FILE") || s_is (word, "DIR") ? DTCTL_COMPLETE_FILES
                                                       : DTCTL_COMPLETE_WORDS;
}

static dtctl_complete_t s_flag_value (const dtctl_flag_t *flag, const char *begun, dt_buffer_t *out)
{
    char before[64] = "";
    size_t written = dtctl_completion_value (begun);
    memcpy (before, begun, written < sizeof before ? written : 0);
    for (size_t i = 0; i < sizeof s_choices / sizeof *s_choices; i++) {
        if (strcmp (flag->name, s_choices[i][0]) == 0) {
            s_offer_choices (out, begun, before, s_choices[i][1], strlen (s_choices[i][1]));
        }
    }
    if (strcmp (flag->value, "PLACE") == 0) {
        s_offer_choices (out, begun, before, s_places, strlen (s_places));
    }
    const char *words = strchr (flag->value, '|'); // As in GROUP|new|parent.
    if (words && isupper ((unsigned char) *flag->value) && islower ((unsigned char) words[1])) {
        s_offer_choices (out, begun, before, words + 1, strlen (words + 1));
    }
    return s_kind (dt_text (flag->value));
}

// The help's word for an argument: of `KEY VALUE | KEY -` the one at this place before the bar,
// without brackets. One with dots behind it stands for all further ones too. Empty: there is none.
static dt_bytes_t s_placeholder (const char *word, size_t place)
{
    size_t bytes = strcspn (word, " ");
    for (; place > 0; place--) {
        const char *next = word + bytes + strspn (word + bytes, " ");
        if (!*next || *next == '|') {
            bytes = memmem (word, bytes, "...", 3) ? bytes : 0;
            break;
        }
        word = next;
        bytes = strcspn (word, " ");
    }
    size_t skip = bytes > 0 && *word == '[';
    while (bytes > 0 && strchr ("].", word[bytes - 1])) {
        bytes--;
    }
    return dt_bytes (word + skip, bytes - (bytes ? skip : 0));
}

static dtctl_complete_t s_argument (const dtctl_command_t *commands, const dtctl_command_t *command,
                                    size_t place, const char *begun, dt_buffer_t *out)
{
    dt_bytes_t word = s_placeholder (command->arguments, place);
    if (s_is (word, "COMMAND")) {
        s_offer_commands (out, begun, commands);
    } else if (s_is (word, "PLACE")) {
        s_offer_choices (out, begun, "", s_places, strlen (s_places));
    } else if (word.bytes > 0 && islower (*(const unsigned char *) word.data)) {
        s_offer_choices (out, begun, "", word.data, word.bytes);
    }
    return s_kind (word);
}

static const dtctl_command_t *s_find (const dtctl_command_t *commands, const char *name)
{
    while (commands->name && strcmp (commands->name, name) != 0) {
        commands++;
    }
    return commands->name ? commands : NULL;
}

size_t dtctl_completion_value (const char *word)
{
    const char *equal = strncmp (word, "--", 2) == 0 ? strchr (word, '=') : NULL;
    return equal ? (size_t) (equal - word) + 1 : 0;
}

// The flag that the word names with its value; NULL: none.
static const dtctl_flag_t *s_written_flag (const dtctl_args_t *args, const char *word)
{
    char name[64] = "";
    size_t bytes = dtctl_completion_value (word);
    memcpy (name, word, bytes > 0 && bytes <= sizeof name ? bytes - 1 : 0);
    return dtctl_args_open_flag (args, name);
}

dtctl_complete_t dtctl_completion (const dtctl_command_t *commands, const dtctl_flag_t *global,
                                   int count, char *const *words, dt_buffer_t *out)
{
    const char *begun = words[count - 1];
    dtctl_args_t args;
    dtctl_args_init (&args);
    dtctl_args_allow (&args, global);
    int place = dtctl_args_find_command (&args, count - 1, words);
    const dtctl_command_t *command = place < count - 1 ? s_find (commands, words[place]) : NULL;
    if (command) {
        dtctl_args_allow (&args, command->flags);
    }
    const dtctl_flag_t *open = NULL; // takes the next word as its value
    size_t arguments = 0;
    for (int i = 0; i < count - 1; i++) {
        if (strcmp (words[i], "--") == 0) {
            return DTCTL_COMPLETE_FILES; // a command of the system, or a value
        }
        bool value = open != NULL;
        open = value ? NULL : dtctl_args_open_flag (&args, words[i]);
        arguments += !value && i > place && (words[i][0] != '-' || !words[i][1]);
    }
    open = open ? open : s_written_flag (&args, begun);
    if (open) {
        return s_flag_value (open, begun, out);
    }
    if (begun[0] == '-') {
        s_offer_flags (out, begun, command ? command->flags : NULL);
        s_offer_flags (out, begun, global);
        return DTCTL_COMPLETE_WORDS;
    }
    if (place == count - 1) {
        s_offer_commands (out, begun, commands);
        return DTCTL_COMPLETE_WORDS;
    }
    return command ? s_argument (commands, command, arguments, begun, out) : DTCTL_COMPLETE_WORDS;
}
