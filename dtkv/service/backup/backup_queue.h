// backup_queue - a set of group ids, from which the one that was added last is taken first.

#ifndef BACKUP_QUEUE_H
#define BACKUP_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// All zero is empty.
typedef struct {
    uint32_t *ids; // Owned, in the order of their addition.
    size_t count;
} backup_queue_t;

void backup_queue_deinit (backup_queue_t *self);

bool backup_queue_has (const backup_queue_t *self, uint32_t id);

// Add an id, or make it the next to be taken if it is there already. The id 0 is ignored.
void backup_queue_push (backup_queue_t *self, uint32_t id);

// False if the set is empty.
bool backup_queue_pop (backup_queue_t *self, uint32_t *id);

#endif // BACKUP_QUEUE_H
