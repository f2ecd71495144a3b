#include "tests/sim/sim_coverage.h"

#include <inttypes.h>
#include <stdio.h>

typedef struct {
    const char *path; // Empty if there is none.
    size_t bytes;
    uint32_t group;
    sim_operations_t operations;
} place_t;

static bool s_has (const sim_operations_t *set, uint32_t operation)
{
    return set->bits[operation / 64] >> operation % 64 & 1;
}

static void s_add_all (sim_operations_t *set, const sim_operations_t *more)
{
    for (size_t i = 0; i < PROTOCOL_ROWS / 64; i++) {
        set->bits[i] |= more->bits[i];
    }
}

void sim_coverage_count (sim_coverage_t *self, uint32_t operation, bool is_success, uint32_t group,
                         const char *path)
{
    self->answered[operation]++;
    if (!is_success) {
        return;
    }
    self->succeeded[operation]++;
    const place_t news = {
        .path = path ? path : "", .bytes = path ? strlen (path) : 0, .group = group};
    size_t at = 0;
    for (; at < self->places.bytes; at += sizeof news) {
        const place_t *place = (const place_t *) (self->places.data + at);
        if (place->bytes == news.bytes && place->group == group &&
            memcmp (place->path, news.path, news.bytes) == 0) {
            break;
        }
    }
    if (at == self->places.bytes) {
        dt_buffer_append (&self->places, &news, sizeof news);
    }
    place_t *place = (place_t *) (self->places.data + at);
    place->operations.bits[operation / 64] |= UINT64_C (1) << operation % 64;
}

static bool s_are_related (const place_t *one, const place_t *other)
{
    const place_t *upper = one->bytes < other->bytes ? one : other;
    const place_t *lower = upper == one ? other : one;
    if (upper->bytes == 0) {
        return one->group == other->group || one->group == 0 || other->group == 0;
    }
    return (lower->path[upper->bytes] == '.' || lower->bytes == upper->bytes) &&
           memcmp (upper->path, lower->path, upper->bytes) == 0;
}

void sim_coverage_end_run (sim_coverage_t *self)
{
    const place_t *places = (const place_t *) self->places.data;
    const size_t count = self->places.bytes / sizeof *places;
    for (size_t i = 0; i < count; i++) {
        sim_operations_t near = {0};
        for (size_t k = 0; k < count; k++) {
            if (s_are_related (&places[i], &places[k])) {
                s_add_all (&near, &places[k].operations);
            }
        }
        for (uint32_t operation = 0; operation < PROTOCOL_ROWS; operation++) {
            if (s_has (&places[i].operations, operation)) {
                s_add_all (&self->met[operation], &near);
            }
        }
    }
    dt_buffer_deinit (&self->places);
}

static void s_print_pairs (const sim_coverage_t *self, const uint32_t *operations, size_t count,
                           bool lists_pairs)
{
    size_t apart = 0;
    for (size_t i = 0; i < count; i++) {
        const size_t before = apart;
        for (size_t k = i + 1; k < count; k++) {
            if (s_has (&self->met[operations[i]], operations[k])) {
                continue;
            }
            if (lists_pairs && apart == before) {
                printf ("%s has not met:", protocol_operation_name (operations[i]));
            }
            if (lists_pairs) {
                printf (" %s", protocol_operation_name (operations[k]));
            }
            apart++;
        }
        printf ("%s", lists_pairs && apart > before ? "\n" : "");
    }
    printf ("%zu of %zu pairs of operations have not met%s\n", apart, count * (count - 1) / 2,
            apart && !lists_pairs ? " (--pairs lists them)" : "");
}

bool sim_coverage_print (const sim_coverage_t *self, bool (*is_expected) (uint32_t operation),
                         bool lists_pairs)
{
    uint32_t operations[PROTOCOL_ROWS];
    size_t count = 0;
    uint64_t answered = 0;
    uint64_t succeeded = 0;
    printf ("succeeded/answered:");
    for (uint32_t operation = 0; operation < PROTOCOL_ROWS; operation++) {
        if (protocol_row (operation) && is_expected (operation)) {
            printf ("%s%s %" PRIu64 "/%" PRIu64, count % 4 ? ", " : "\n  ",
                    protocol_operation_name (operation), self->succeeded[operation],
                    self->answered[operation]);
            answered += self->answered[operation];
            succeeded += self->succeeded[operation];
            operations[count++] = operation;
        }
    }
    printf ("\n  in all %" PRIu64 "/%" PRIu64 "\n", succeeded, answered);
    bool is_complete = true;
    for (size_t i = 0; i < count; i++) {
        if (self->succeeded[operations[i]] == 0) {
            printf ("%s has never succeeded\n", protocol_operation_name (operations[i]));
            is_complete = false;
        }
    }
    s_print_pairs (self, operations, count, lists_pairs);
    return is_complete;
}
