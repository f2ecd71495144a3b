#include "dtkv/core/modules/dtkv_module.h"

#define ROW(name, ...) &dtkv_##name##_module,
#define BIT(name, ...) (1U << DTKV_MODULE_##name) + // NOLINT(bugprone-macro-parentheses)

_Static_assert ((DTKV_SAVING_ORDER (BIT, ) 1) == 1U << DTKV_MODULES, "both lists have each module");

const dtkv_module_t *const dtkv_modules[DTKV_MODULES] = {DTKV_SAVING_ORDER (ROW, )};
