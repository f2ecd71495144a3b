// service_ids - names nodes or groups in a sentence.

#ifndef SERVICE_IDS_H
#define SERVICE_IDS_H

#include <stdint.h>

// A list of ids for a sentence, such as "3, 5 and 8". All zero is empty.
typedef struct {
    uint32_t count;   // Of all that were added.
    uint32_t ids[12]; // The first ones. The others are only counted.
    char text[200];   // Holds the result of service_ids_text.
} service_ids_t;

void service_ids_add (service_ids_t *self, uint32_t id);

// The list after its noun: "node 3", "nodes 3 and 5", "groups 1, 2, ... and 988 more".
const char *service_ids_text (service_ids_t *self, const char *noun);

#endif // SERVICE_IDS_H
