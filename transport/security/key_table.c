#include "transport/security/key_table.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"

void key_table_deinit (key_table_t *self)
{
    free (self->entries);
    *self = (key_table_t){0};
}

// Where a key stands, or would.
static size_t s_place (const key_table_t *self, const curve_key_t *key, bool *found)
{
    size_t low = 0, high = self->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (curve_key_compare (&self->entries[middle].key, key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *found = low < self->count && curve_key_compare (&self->entries[low].key, key) == 0;
    return low;
}

void key_table_put (key_table_t *self, const curve_key_t *key, uint64_t number)
{
    bool found;
    size_t place = s_place (self, key, &found);
    if (!found) {
        if (self->count == self->capacity) {
            self->capacity = self->capacity ? 2 * self->capacity : 8;
            self->entries = dt_realloc (self->entries, self->capacity * sizeof *self->entries);
        }
        memmove (&self->entries[place + 1], &self->entries[place],
                 (self->count - place) * sizeof *self->entries);
        self->count++;
    }
    self->entries[place] = (key_entry_t){*key, number};
}

// Whoever makes keys until one has somebody else's number, is not let in as him.
static bool s_is_taken (const key_table_t *self, size_t place, uint64_t number)
{
    return number <= 1 ||
           (place < self->count && curve_key_number (self->entries[place].key.bytes) == number) ||
           (place > 0 && curve_key_number (self->entries[place - 1].key.bytes) == number);
}

key_verdict_t key_table_judge (const key_table_t *self, const curve_key_t *key, uint64_t *number)
{
    if (self->admits) {
        const bool admits = self->admits (self->argument, key);
        *number = admits ? curve_key_number (key->bytes) : *number;
        return admits ? KEY_LET_IN : KEY_REFUSED;
    }
    bool found;
    size_t place = s_place (self, key, &found);
    if (!found && self->others != KEY_LET_IN) {
        return self->others;
    }
    uint64_t own = found ? self->entries[place].number : curve_key_number (key->bytes);
    if (!found && s_is_taken (self, place, own)) {
        return KEY_REFUSED;
    }
    *number = own;
    return KEY_LET_IN;
}
