// config_secrets - finds the secret values that a file has under other names, and masks those of a document. Pure.

#ifndef CONFIG_SECRETS_H
#define CONFIG_SECRETS_H

#include "dtkv/service/config/config_value.h"

// The reader's note (config_value_t.mark) on a value in which it has expanded a reference.
#define CONFIG_MARK_EXPANDED 0x80

// Mark each new or changed value that equals a stored secret whose key the document lacks, or that was
// expanded and contains a secret. `stored` may be NULL.
void config_secrets_follow (config_value_t *document, const config_value_t *stored);

// How many values at and below this one have the mark.
size_t config_secrets_count (const config_value_t *value);

// Return a copy in which each secret scalar is the text `mask`.
config_value_t *config_secrets_mask (const config_value_t *document, const char *mask);

#endif // CONFIG_SECRETS_H
