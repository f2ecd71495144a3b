// config_ini - what differs between the dialects of INI. config_ini.c has what they share.

#ifndef CONFIG_INI_H
#define CONFIG_INI_H

#include "dtkv/service/config/config_private.h"

#define CONFIG_INI_BLANK " \t\f"

// In a value without quotes, these are operators, quotes or errors for PHP.
#define CONFIG_PHP_SPECIAL "=&|!()^~$\"'"

typedef struct {
    const char *equals;   // as it is written between a name and a value
    const char *ends;     // the bytes that end a name
    const char *controls; // the control characters that a value can have
    // Append the value that follows the equals sign to the reader's text, and add to its marks.
    int (*read) (config_reader_t *reader, uint8_t *marks);
    // Whether the consumer could misread this text without quotes. NULL: there are no quotes.
    bool (*needs_quotes) (const char *text);
    // Append a text between two quotes, or without if `quote` is "". It need not read back.
    void (*write) (const char *text, const char *quote, dt_buffer_t *out);
} config_dialect_t;

// The dialect of CONFIG_FORMAT_INI, _PHP, _MYSQL or _SYSTEMD.
const config_dialect_t *config_dialect (config_format_t format);

// In plain INI, read up to one of `ends` or a comment.
config_span_t config_ini_read_until (config_reader_t *reader, const char *ends);

// True if only blanks and a comment are left on the line.
static inline bool config_ini_is_finished (const char *at)
{
    return strchr (";#\n", at[strspn (at, CONFIG_INI_BLANK)]) != NULL;
}

#endif // CONFIG_INI_H
