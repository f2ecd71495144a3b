// dt_zpl - the lines of a file with settings or keys, as people type them and editors save them.
// Pure.
//
//     line  = [ name [ "=" value ] ] [ "#" comment ]    with blanks and tabs between them, or none
//     value = '"' any but '"' '"' / "'" any but "'" "'" / any but "#", without blanks at its ends
//
// This is ZPL without its levels: a name that others belong to is a line without a value. Lines end
// as on any system.

#ifndef DT_ZPL_H
#define DT_ZPL_H

#include <stdbool.h>
#include <stddef.h>

typedef struct {
    char *place;       // what is still to be read
    unsigned line;     // number of the line read last, from 1
    const char *name;  // what stands there,
    const char *value; // "": nothing does
    // Set after dt_zpl_begin, or NULL: whether all of `text`, which has no quotes, is the value of
    // `name`, so that a "#" in it begins no comment.
    bool (*is_whole_value) (const char *name, const char *text);
} dt_zpl_t;

// Begin with the text of a file (base/dt_text.h), which are written to and need room for a zero
// behind them. NULL, or why they are no text, in static words.
const char *dt_zpl_begin (dt_zpl_t *self, char *text, size_t bytes);

// Go on to the next line with a setting. False: there is none, or *why, static text, says what is
// wrong with the line; else that is NULL.
bool dt_zpl_next (dt_zpl_t *self, const char **why);

// Is the line read last a name to which others belong, without "="?
bool dt_zpl_is_part (const dt_zpl_t *self);

#endif // DT_ZPL_H
