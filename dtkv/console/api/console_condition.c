#include "dtkv/console/api/console_condition.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// One element of a list like `"17", W/"18", 19, *`.
typedef struct {
    const char *text; // The tag with its quotes if it has any, or the star.
    size_t bytes;
    bool weak;
} s_element_t;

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
    element->weak = strncmp (*list, "W/", 2) == 0;
    element->text = *list + (element->weak ? 2 : 0);
    const char *last = **list == '*'           ? *list
                       : *element->text == '"' ? strchr (element->text + 1, '"')
                                               : NULL;
    if (!last) {
        return false;
    }
    *list = last + 1;
    element->bytes = (size_t) (*list - element->text);
    return true;
}

// Whether a list names a tag, or has a star. Weak tags count only where `weak` says so.
static bool s_names (const char *list, const char *tag, bool weak)
{
    s_element_t element;
    while (s_next (&list, &element)) {
        const size_t quote = *element.text == '"';
        if (*element.text == '*' ||
            (*tag && (weak || !element.weak) && element.bytes == strlen (tag) + 2 * quote &&
             memcmp (element.text + quote, tag, strlen (tag)) == 0)) {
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
        const size_t quote = *element.text == '"';
        const char *digits = element.text + quote;
        const uint64_t index = strtoull (digits, NULL, 10);
        if (!element.weak && strspn (digits, "0123456789") + 2 * quote == element.bytes &&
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
    return s_names (text, "", false) && text[strspn (text, "* \t,")] != 0;
}

console_verdict_t console_condition_judge (const console_condition_t *self, uint64_t index,
                                           bool reads)
{
    char tag[32];
    snprintf (tag, sizeof tag, "%" PRIu64, index);
    if (self->match && (index == 0 || !s_names (self->match, tag, false))) {
        return CONSOLE_FAILS;
    }
    if (self->none_match && index > 0 && s_names (self->none_match, tag, true)) {
        return reads ? CONSOLE_SAME_AS_IS : CONSOLE_FAILS;
    }
    return CONSOLE_HOLDS;
}
