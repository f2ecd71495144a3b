// dtctl_name - names of files for every segment that a path of the tree may have, and back. Pure.
//
// Most segments are a file's name as dtctl_path.h encodes it, and get that name. The others come
// from people and programs that name keys, not files: `/app/host`, `http%3A%2F%2Fhost`, names
// longer than a file's. Their file is named
//
//     1*( byte / "%2F" / "%00" / "%25" ) ".dtkey"
//
// that is the segment with `/`, NUL and `%` URL-encoded. If that is over DTCTL_NAME_PART_BYTES, all
// but the last bytes are directories around it, PART.dtpart with just so many bytes each. A file of
// any other name that ends alike is a file as others, so each name still stands for one segment.

#ifndef DTCTL_NAME_H
#define DTCTL_NAME_H

#include <stdbool.h>
#include <stddef.h>

#include "base/dt_buffer.h"

enum { DTCTL_NAME_PART_BYTES = 240 };

// Append the name of the file for a segment, without a NUL; `/` stands between its parts.
// link_allowed: a segment that ends with `%@` may be a symbolic link. *is_link: it is.
void dtctl_name_write (dt_buffer_t *out, const void *segment, size_t bytes, bool link_allowed,
                       bool *is_link);

// Is this directory a part of longer names?
bool dtctl_name_is_part (const char *name);

// Append the segment for a file's name. parts: what the directories around it said, without their
// endings; "" for most. False: the parts do not go on with this name; nothing is appended then.
bool dtctl_name_read (dt_buffer_t *out, const char *parts, const char *name, bool is_link);

#endif // DTCTL_NAME_H
