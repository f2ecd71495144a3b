// document_marks - writes the secret mark to many paths, so that each item of a list has its own.
//
// A set of marks is a map from the prefix of a directory to a map of names in its `%types`.

#ifndef DOCUMENT_MARKS_H
#define DOCUMENT_MARKS_H

#include "dtkv/service/tree/document_secrets.h"

// Add a path to a set, which may be NULL. A directory is given with a final dot.
void document_marks_add (json_t **marks, dt_bytes_t path);

// Add the paths below a directory that are secret only through another item of a list. Returns a code.
int document_marks_add_borrowed (json_t **marks, document_secrets_t *secrets, dt_bytes_t prefix);

// Set or clear the mark of the names of one directory. False if its types cannot be changed.
bool document_marks_set (document_types_t *types, json_t *names, bool is_secret);

// Set or clear the mark of the paths in a map, as far as they exist, in one write. False if one is left out.
bool document_marks_write (service_caller_t *caller, json_t *paths, bool is_secret);

// Warn if a directory that is or will be mounted is secret only through one above it, which its group
// cannot see.
void document_marks_check_mount (service_caller_t *caller, dt_bytes_t path);

// After a path has got or lost its mark, do the same at its place in the other items of its lists. This is
// a write of its own, because the caller may lack permissions there. A failure is only noted, and so is
// each mounted directory below the path that needs its own mark.
void document_marks_spread (service_caller_t *caller, dt_bytes_t path, bool is_secret);

#endif // DOCUMENT_MARKS_H
