// dt_env_muted - an env that passes everything on to another one, but logs at the level debug.
//
// It is for parts that work out of an operator's sight. Their ordinary lines would look like those
// of the operator's own groups, and would give advice that does not apply.

#ifndef DT_ENV_MUTED_H
#define DT_ENV_MUTED_H

#include "base/dt_env.h"

// Fill in `self`. `outer` must outlive it. Lines that are at the level debug anyway are passed on
// only if `outer` logs that level now, so that they cost nothing otherwise.
void dt_env_muted_init (dt_env_t *self, const dt_env_t *outer);

#endif // DT_ENV_MUTED_H
