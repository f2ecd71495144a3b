// console_writers - who wrote a node, by name.
//
// A principal's number is the index at which its key below @access.who was created. That is read
// with the caller's client key, so the caller learns no name that it could not read itself.

#ifndef CONSOLE_WRITERS_H
#define CONSOLE_WRITERS_H

#include "dtkv/console/api/console_call.h"

// The names that who asks may know, by their numbers; the caller's. What cannot be read is missing.
json_t *console_writers_ask (const console_call_t *call);

// Add "writer_name", a text or null, to a node of console_json_node that says its writer.
void console_writers_name (const json_t *names, json_t *node);

#endif // CONSOLE_WRITERS_H
