#include "dtkv/server/console/api/console_condition.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// One element of a list like `"17", W/"18", "19-gzip", 20, *`. A proxy that compresses an answer makes its
// tag weak or gives it a suffix, but it still names the same version of the key.
typedef struct {
    const char *text; // The tag without those and its quotes.
    size_t bytes;
    bool is_star;
} s_element_t;

static size_t s_suffix_bytes (const s_element_t *element)
{
    static const char *const suffixes[] = {"-gzip", "-br", "-zstd", "-deflate"};
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        const size_t bytes = strlen (suffixes[i]);
        if (element->bytes > bytes &&
            memcmp (element->text + element->bytes - bytes, suffixes[i], bytes) == 0) {
            return bytes;
        }
    }
    return 0;
}

// Read the next element. False: *list is at its end, or at something that is not an entity tag.
static bool s_next (const char **list, s_element_t *element)
{
    *list += strspn (*list, " \t,");
    const size_t digits = strspn (*list, "0123456789");
    if (digits > 0 && digits == strcspn (*list, " \t,")) {
        *element = (s_element_t){.text = *list, .bytes = digits};
        *list += digits;
        return true;
    }
    if (**list == '*') {
        *element = (s_element_t){.text = (*list)++, .is_star = true};
        return true;
    }
    const char *first = *list + (strncmp (*list, "W/", 2) == 0 ? 2 : 0);
    const char *last = *first == '"' ? strchr (first + 1, '"') : NULL;
    if (!last) {
        return false;
    }
    *list = last + 1;
    *element = (s_element_t){.text = first + 1, .bytes = (size_t) (last - first - 1)};
    element->bytes -= s_suffix_bytes (element);
    return true;
}

// Whether a list names a tag, or has a star.
static bool s_names (const char *list, const char *tag)
{
    s_element_t element;
    while (s_next (&list, &element)) {
        if (element.is_star || (*tag && element.bytes == strlen (tag) &&
                                memcmp (element.text, tag, element.bytes) == 0)) {
            return true;
        }
    }
    return false;
}

uint64_t console_condition_highest (const console_condition_t *self, uint64_t limit)
{
    uint64_t highest = 0;
    s_element_t element;
    for (const char *list = self->match ? self->match : ""; s_next (&list, &element);) {
        const uint64_t index = strtoull (element.text, NULL, 10);
        if (strspn (element.text, "0123456789") == element.bytes && element.bytes > 0 &&
            index <= limit && index > highest) {
            highest = index;
        }
    }
    return highest;
}

bool console_condition_is_list (const char *text)
{
    s_element_t element;
    bool found = false;
    while (s_next (&text, &element)) {
        found = true;
    }
    return found && *text == 0;
}

bool console_condition_mixes_star (const char *text)
{
    return s_names (text, "") && text[strspn (text, "* \t,")] != 0;
}

console_verdict_t console_condition_judge (const console_condition_t *self, uint64_t index,
                                           bool reads)
{
    char tag[32];
    snprintf (tag, sizeof tag, "%" PRIu64, index);
    if (self->match && (index == 0 || !s_names (self->match, tag))) {
        return CONSOLE_FAILS;
    }
    if (self->none_match && index > 0 && s_names (self->none_match, tag)) {
        return reads ? CONSOLE_SAME_AS_IS : CONSOLE_FAILS;
    }
    return CONSOLE_HOLDS;
}
