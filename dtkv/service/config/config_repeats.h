// config_repeats - values that belong together although they have different paths. Pure.
//
// These are the lines that repeat a name in a dialect of INI (`a`, `a~2`), and the items of a list, which
// .properties spell as names (`a[0]`, `a[1]`).

#ifndef CONFIG_REPEATS_H
#define CONFIG_REPEATS_H

#include "dtkv/service/config/config_value.h"

// Whether two names set the same thing in the dialect with one of CONFIG_DIALECT_MARKS.
bool config_repeats_match (unsigned dialect, const void *one, size_t one_bytes, const void *other,
                           size_t other_bytes);

// The position of the index in a name such as `a[12]` or `12`, and its length, which is 0 if there is none.
size_t config_repeats_index (const void *name, size_t bytes, size_t *digits);

// Before a document is merged into `below`, remove the repeats and items that it replaces as a whole.
void config_repeats_drop (config_value_t *below, const config_value_t *document);

// Mark the values of a document as secret that are secret in `stored`, and the new or changed ones whose
// place is secret there in any item or repeat. `stored` may be NULL. If it is the document, all count as new.
void config_repeats_share_secrets (config_value_t *document, const config_value_t *stored);

#endif // CONFIG_REPEATS_H
