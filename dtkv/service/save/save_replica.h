// save_replica - asks one replica for its snapshot and its messages. Private to save_source.c.

#ifndef SAVE_REPLICA_H
#define SAVE_REPLICA_H

#include "dtkv/service/save/save_source.h"

// Set the callbacks of `source` that concern one replica.
void save_replica_connect (backup_source_t *source);

// Give the port's `note` a formatted text.
void save_note (const save_source_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

#endif // SAVE_REPLICA_H
