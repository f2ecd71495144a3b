// node_file - small files that a node writes into its data directory.

#ifndef NODE_FILE_H
#define NODE_FILE_H

#include "base/dt_buffer.h"

// Write DIRECTORY/NAME, for its owner alone: whole or not at all, and there after a power cut.
// DT_ERR_IO: errno says why.
int node_file_write (const char *directory, const char *name, const dt_buffer_t *text);

#endif // NODE_FILE_H
