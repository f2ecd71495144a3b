// document_census - counts a subtree for the precondition of a patch.

#ifndef DOCUMENT_CENSUS_H
#define DOCUMENT_CENSUS_H

#include "dtkv/client/dt_client_patch.h"
#include "dtkv/service/service_caller.h"

// Make a patch fail if the subtree changes from now on.
int document_census (service_caller_t *caller, dt_bytes_t path, dt_patch_t *patch);

#endif // DOCUMENT_CENSUS_H
