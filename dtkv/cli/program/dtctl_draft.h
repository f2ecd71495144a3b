// dtctl_draft - new content for a file, written beside it and then renamed over it.
//
// Functions that return a text give NULL on success, and otherwise the cause of the failure.

#ifndef DTCTL_DRAFT_H
#define DTCTL_DRAFT_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

#include "base/dt_buffer.h"

typedef struct {
    char target[PATH_MAX];    // The absolute path of the file, without symbolic links.
    char temporary[PATH_MAX]; // The draft. Empty if there is none.
} dtctl_draft_t;

// Find the target, which must be a regular file or a free name in an existing directory.
const char *dtctl_draft_init (dtctl_draft_t *self, const char *path);

// Whether the target exists, and its mode lets all users read it.
bool dtctl_draft_is_public (const dtctl_draft_t *self);

// Write the draft, unless the target has this content already. The draft gets the target's owner,
// mode, ACL and SELinux label, or `mode` less the umask if there is no target yet.
const char *dtctl_draft_write (dtctl_draft_t *self, const dt_buffer_t *content, mode_t mode);

typedef enum { DTCTL_LABEL_NONE, DTCTL_LABEL_PUBLIC, DTCTL_LABEL_SECRET } dtctl_label_t;

// Record on the draft, or else on the target, whether its content was made without any secret. A file
// that cannot get an extended attribute has no label.
void dtctl_draft_label (const dtctl_draft_t *self, const dt_buffer_t *content, bool is_public);

// The label of the target, which has this content. A public file that has been edited has none.
dtctl_label_t dtctl_draft_target_label (const dtctl_draft_t *self, const dt_buffer_t *content);

// Put the draft, if there is one, in the target's place, durably.
const char *dtctl_draft_commit (dtctl_draft_t *self);

// Remove the draft, if there is one.
void dtctl_draft_discard (dtctl_draft_t *self);

// All of the above in one step.
const char *dtctl_draft_replace (const char *path, const dt_buffer_t *content, mode_t mode);

// Make the path of the hidden file `.NAME.SUFFIX` beside the target.
const char *dtctl_draft_sibling (const dtctl_draft_t *self, const char *suffix,
                                 char path[PATH_MAX]);

// Replace `content` by what a descriptor holds, and close it. `fd` may be the result of a failed open.
const char *dtctl_draft_read (int fd, size_t bytes_max, dt_buffer_t *content);

static inline bool dtctl_draft_equals (const dt_buffer_t *one, const dt_buffer_t *other)
{
    return one->bytes == other->bytes &&
           (!one->bytes || memcmp (one->data, other->data, one->bytes) == 0);
}

#endif // DTCTL_DRAFT_H
