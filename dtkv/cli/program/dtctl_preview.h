// dtctl_preview - shows how render would change a file, without showing secret values.
//
// An expression can turn a secret into anything, so searching for it is not enough. The template is
// filled a second time with other secrets, and a new line is public if that output has it too. An old
// line may hold a former secret. It is public only if the new lines with its first word are all public,
// it quotes no present secret, and no secret is known to have been removed.

#ifndef DTCTL_PREVIEW_H
#define DTCTL_PREVIEW_H

#include "dtkv/cli/program/dtctl_layers.h"
#include "dtkv/cli/program/dtctl_template.h"

typedef struct {
    dtctl_template_t *template;
    const config_value_t *document;
    dtctl_secrecy_t secrecy;
    bool reveals;              // Nothing is masked.
    const char *path;          // Of the file.
    const dt_buffer_t *before; // Its content. NULL: it does not exist.
    const dt_buffer_t *after;  // The filled template.
} dtctl_preview_t;

// Append a unified diff without context lines. True if it contains the mask.
bool dtctl_preview (const dtctl_preview_t *self, dt_buffer_t *out);

#endif // DTCTL_PREVIEW_H
