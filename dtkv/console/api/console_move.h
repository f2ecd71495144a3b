// console_move - moves or copies a key or a directory in one write, and never overwrites.

#ifndef CONSOLE_MOVE_H
#define CONSOLE_MOVE_H

#include "dtkv/console/api/console_fields.h"

enum { CONSOLE_COPY, CONSOLE_MOVE };

// Move or copy the call's path to the path in the field "to", and answer.
void console_move (const console_fields_t *fields, int variant);

#endif // CONSOLE_MOVE_H
