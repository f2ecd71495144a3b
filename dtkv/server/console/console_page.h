// console_page - the files of the browser's page, which stand in the program (page/).

#ifndef CONSOLE_PAGE_H
#define CONSOLE_PAGE_H

#include <stddef.h>

typedef struct {
    const char *name; // "index.html"
    const char *type; // "text/html; charset=utf-8"
    const char *tag;  // entity tag, in quotes: another one for other content
    const unsigned char *data;
    size_t bytes;
} console_page_t;

// All files, made when the program is built (page.cmake). The last one has no name.
extern const console_page_t console_pages[];

#endif // CONSOLE_PAGE_H
