// The graph has a vertex for each transaction, and one for each moment at which one has ended. The moments
// form a chain, so the order in real time needs only three edges for each transaction.

#include "tests/lin/lin_serial.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

typedef struct {
    uint64_t call, ret;
} s_span_t;

typedef struct {
    lin_access_t access;
    uint32_t transaction;
} s_access_t;

// All tables consist of these, and are sorted by their first two fields.
typedef struct {
    uint64_t major, minor;
    uint32_t transaction;
} s_row_t;

typedef struct {
    dt_buffer_t writers;   // A key, a value, and who has written it.
    dt_buffer_t replacers; // A key, a value, and who has replaced it.
    dt_buffer_t edges;     // The later vertex, and the earlier one.
    uint32_t count;        // Of transactions. The moments are the vertices from this number on.
} s_graph_t;

// --- tables ----------------------------------------------------------------------------------------

static void s_add (dt_buffer_t *table, uint64_t major, uint64_t minor, uint32_t transaction)
{
    dt_buffer_append (table, &(s_row_t){major, minor, transaction}, sizeof (s_row_t));
}

// NULL behind the last row.
static const s_row_t *s_at (const dt_buffer_t *table, size_t at)
{
    return at < table->bytes / sizeof (s_row_t) ? (const s_row_t *) table->data + at : NULL;
}

static int s_compare (const void *first, const void *second)
{
    const s_row_t *one = first, *other = second;
    return one->major != other->major ? (one->major > other->major ? 1 : -1)
                                      : (one->minor > other->minor) - (one->minor < other->minor);
}

static void s_sort (dt_buffer_t *table)
{
    if (table->bytes > 0) {
        qsort (table->data, table->bytes / sizeof (s_row_t), sizeof (s_row_t), s_compare);
    }
}

// How many rows come before this one.
static size_t s_rank (const dt_buffer_t *table, uint64_t major, uint64_t minor)
{
    size_t low = 0, high = table->bytes / sizeof (s_row_t);
    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (s_compare (s_at (table, middle), &(s_row_t){major, minor, 0}) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static const s_row_t *s_find (const dt_buffer_t *table, uint64_t key, uint64_t value)
{
    const s_row_t *row = s_at (table, s_rank (table, key, value));
    return row && row->major == key && row->minor == value ? row : NULL;
}

// --- the graph -------------------------------------------------------------------------------------

static bool s_sort_unique (dt_buffer_t *table, const char *verb, dt_buffer_t *why)
{
    s_sort (table);
    const s_row_t *row;
    for (size_t at = 1; (row = s_at (table, at)); at++) {
        if (s_compare (row - 1, row) == 0) {
            dt_buffer_printf (why,
                              "transactions %" PRIu32 " and %" PRIu32
                              " have both %s the value %" PRIu64 " of key %" PRIu64,
                              row[-1].transaction, row->transaction, verb, row->minor, row->major);
            return false;
        }
    }
    return true;
}

static uint64_t s_seen (const s_graph_t *graph, const lin_access_t *access)
{
    if (access->seen != LIN_SERIAL_LOWER) {
        return access->seen;
    }
    const s_row_t *lower =
        s_at (&graph->writers, s_rank (&graph->writers, access->key, access->written) - 1);
    return lower && lower->major == access->key ? lower->minor : 0;
}

static bool s_order_by_values (s_graph_t *graph, const dt_buffer_t *accesses, dt_buffer_t *why)
{
    const s_access_t *all = (const s_access_t *) accesses->data;
    const size_t count = accesses->bytes / sizeof *all;
    for (size_t i = 0; i < count; i++) {
        if (all[i].access.written != 0) {
            s_add (&graph->writers, all[i].access.key, all[i].access.written, all[i].transaction);
        }
    }
    if (!s_sort_unique (&graph->writers, "written", why)) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i].access.written != 0) {
            s_add (&graph->replacers, all[i].access.key, s_seen (graph, &all[i].access),
                   all[i].transaction);
        }
    }
    if (!s_sort_unique (&graph->replacers, "replaced", why)) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        const uint64_t key = all[i].access.key, seen = s_seen (graph, &all[i].access);
        const s_row_t *writer = s_find (&graph->writers, key, seen);
        const s_row_t *replacer = s_find (&graph->replacers, key, seen);
        if (!writer && seen != 0) {
            dt_buffer_printf (why,
                              "transaction %" PRIu32 " has seen the value %" PRIu64
                              " of key %" PRIu64 ", which none has written",
                              all[i].transaction, seen, key);
            return false;
        }
        if (writer) {
            s_add (&graph->edges, all[i].transaction, writer->transaction, 0);
        }
        if (replacer && replacer->transaction != all[i].transaction) {
            s_add (&graph->edges, replacer->transaction, all[i].transaction, 0);
        }
    }
    return true;
}

static void s_order_by_time (s_graph_t *graph, const s_span_t *spans)
{
    dt_buffer_t ends = {0};
    for (uint32_t i = 0; i < graph->count; i++) {
        s_add (&ends, spans[i].ret, i, i);
    }
    s_sort (&ends);
    for (uint32_t i = 0; i < graph->count; i++) {
        const size_t ended = s_rank (&ends, spans[i].call, 0);
        s_add (&graph->edges, graph->count + i, s_at (&ends, i)->transaction, 0);
        if (i > 0) {
            s_add (&graph->edges, graph->count + i, graph->count + i - 1, 0);
        }
        if (ended > 0) {
            s_add (&graph->edges, i, graph->count + ended - 1, 0);
        }
    }
    dt_buffer_deinit (&ends);
}

typedef struct {
    enum { UNSEEN, ON_PATH, CLEARED } state;
    size_t edge;   // The next one to follow.
    uint64_t from; // The vertex before it on the path; itself for the first.
} s_vertex_t;

static void s_tell_cycle (const s_graph_t *graph, const s_vertex_t *vertices, uint64_t from,
                          uint64_t to, dt_buffer_t *why)
{
    dt_buffer_printf (why, "each of these transactions must precede the next, in a circle:");
    for (uint64_t at = from;; at = vertices[at].from) {
        if (at < graph->count) {
            dt_buffer_printf (why, " %" PRIu64, at);
        }
        if (at == to) {
            return;
        }
    }
}

// A depth-first search, from later vertices to earlier ones.
static bool s_has_no_cycle_from (const s_graph_t *graph, s_vertex_t *vertices, uint64_t at,
                                 dt_buffer_t *why)
{
    vertices[at] = (s_vertex_t){ON_PATH, s_rank (&graph->edges, at, 0), at};
    while (vertices[at].state == ON_PATH) {
        const s_row_t *edge = s_at (&graph->edges, vertices[at].edge++);
        if (!edge || edge->major != at) {
            vertices[at].state = CLEARED;
            at = vertices[at].from;
        } else if (vertices[edge->minor].state == ON_PATH) {
            s_tell_cycle (graph, vertices, at, edge->minor, why);
            return false;
        } else if (vertices[edge->minor].state == UNSEEN) {
            vertices[edge->minor] =
                (s_vertex_t){ON_PATH, s_rank (&graph->edges, edge->minor, 0), at};
            at = edge->minor;
        }
    }
    return true;
}

// --- the history -----------------------------------------------------------------------------------

bool lin_serial_judge (const lin_serial_t *self, dt_buffer_t *why)
{
    s_graph_t graph = {.count = (uint32_t) (self->spans.bytes / sizeof (s_span_t))};
    s_vertex_t *vertices = dt_zalloc (2 * (size_t) graph.count + 1, sizeof *vertices);
    bool is_sound = s_order_by_values (&graph, &self->accesses, why);
    s_order_by_time (&graph, (const s_span_t *) self->spans.data);
    s_sort (&graph.edges);
    for (uint32_t at = 0; is_sound && at < graph.count; at++) {
        is_sound = vertices[at].state == CLEARED || s_has_no_cycle_from (&graph, vertices, at, why);
    }
    free (vertices);
    dt_buffer_deinit (&graph.writers);
    dt_buffer_deinit (&graph.replacers);
    dt_buffer_deinit (&graph.edges);
    return is_sound;
}

uint32_t lin_serial_add (lin_serial_t *self, uint64_t call, uint64_t ret,
                         const lin_access_t *accesses, size_t count)
{
    dt_assert (call <= ret);
    const uint32_t number = (uint32_t) (self->spans.bytes / sizeof (s_span_t));
    dt_buffer_append (&self->spans, &(s_span_t){call, ret}, sizeof (s_span_t));
    for (size_t i = 0; i < count; i++) {
        dt_buffer_append (&self->accesses, &(s_access_t){accesses[i], number}, sizeof (s_access_t));
    }
    return number;
}

void lin_serial_deinit (lin_serial_t *self)
{
    dt_buffer_deinit (&self->spans);
    dt_buffer_deinit (&self->accesses);
}
