// document_revert_moves - takes keys back to where a write moved them from, outside the undo's path.

#ifndef DOCUMENT_REVERT_MOVES_H
#define DOCUMENT_REVERT_MOVES_H

#include "dtkv/service/tree/document_revert_types.h"

// Call the filter's `each` to create the source of each node that the undo removes. The filter must have
// all differences, and not be finished. The sources are added to the map *sources. Refuses if one is
// in use or cannot be read.
int document_revert_moves_restore (document_revert_types_t *filter, json_t **sources);

#endif // DOCUMENT_REVERT_MOVES_H
