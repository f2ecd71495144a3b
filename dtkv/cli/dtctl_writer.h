// dtctl_writer - who wrote a node, by name.
//
// A node says the number of its writer: with access control that of a principal, which is the index
// at which its key below @access.who was created. Only administrators can read that; for everybody
// else, and of those who are gone, there is the number.

#ifndef DTCTL_WRITER_H
#define DTCTL_WRITER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"

typedef struct dtctl dtctl_t;

// The names of a run. Zeroed: nobody wants them.
typedef struct {
    bool wanted;       // records have them
    bool asked;        // the node was asked for them
    dt_buffer_t names; // number (8 bytes), length (4 bytes), name
} dtctl_writers_t;

void dtctl_writers_deinit (dtctl_writers_t *self);

// Add the fields of a writer to a record.
void dtctl_record_writer (dtctl_t *self, uint64_t number);

#endif // DTCTL_WRITER_H
