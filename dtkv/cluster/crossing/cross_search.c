#include "dtkv/cluster/crossing/cross_search.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/cross_orphans.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "raft/node/raft_node_inspect.h"
#include "raft/session/dtkv_helpers.h"

typedef struct {
    uint32_t group;
    dt_buffer_t holds; // As cross_orphans_suspect or cross_orphans_find has written them.
} s_found_t;

typedef struct {
    uint32_t node;
    dt_buffer_t ids;
} s_question_t;

typedef struct {
    cross_links_t *links;
    const cross_port_t *port;
    dt_by_id_t *open;
    dt_by_id_t questions; // Owned, by node.
    bool has_asked;
    dt_buffer_t running; // The ids that their coordinators have confirmed.
    dt_buffer_t found;   // A run of s_found_t.
} s_search_t;

// On the thread of the state machine.
static void s_visit_machine (void *argument, const raft_inspected_t *seen)
{
    s_search_t *self = argument;
    if (!dtkv_machine_is (seen->machine)) {
        return;
    }
    dtkv_holds_t *holds = dtkv_store_visit_holds (dtkv_machine_store (seen->machine));
    s_found_t one = {seen->group_id, {0}};
    if (self->has_asked) {
        cross_orphans_spare (holds, dtkv_slice_of (&self->running));
        cross_orphans_find (holds, &one.holds);
    } else {
        cross_orphans_suspect (holds, &one.holds);
    }
    dt_buffer_append (&self->found, &one, one.holds.bytes > 0 ? sizeof one : 0);
}

static void s_visit_core (void *leads, const raft_inspected_t *seen)
{
    raft_status_t status = {0};
    if (seen->core) {
        raft_core_status (seen->core, &status);
    }
    *(bool *) leads = status.caught_up;
}

// Calls `fn` for each group that has such holds, and that this node leads.
static void s_look (s_search_t *self, void (*fn) (s_search_t *, const s_found_t *))
{
    const group_service_t *service = self->links->service;
    raft_node_t *node = raft_calls_node (service->calls);
    if (service->is_stopping) {
        return;
    }
    raft_node_inspect (node, &(raft_inspection_t){RAFT_INSPECT_MACHINES, 0, s_visit_machine, self});
    s_found_t *found = (s_found_t *) (void *) self->found.data;
    for (size_t i = 0; i < self->found.bytes / sizeof *found; i++) {
        bool leads = false;
        if (!service->is_stopping) {
            raft_node_inspect (node, &(raft_inspection_t){RAFT_INSPECT_CORES, found[i].group,
                                                          s_visit_core, &leads});
        }
        if (leads) {
            fn (self, &found[i]);
        }
        dt_buffer_deinit (&found[i].holds);
    }
    dt_buffer_deinit (&self->found);
}

static void s_add_questions (s_search_t *self, const s_found_t *found)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (found->holds.data, found->holds.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        const uint32_t node = (uint32_t) msgpack_cursor_uint (&cursor);
        s_question_t *question = dt_by_id_find (&self->questions, node);
        if (!question) {
            question = dt_memdup (&(s_question_t){.node = node}, sizeof *question);
            dt_by_id_add (&self->questions, node, question);
        }
        msgpack_write_uint (&question->ids, msgpack_cursor_uint (&cursor));
    }
}

static void s_resolve (s_search_t *self, const s_found_t *found)
{
    cross_orphans_resolve (self->port, self->open, found->group, &found->holds);
}

void cross_search (cross_links_t *links, const cross_port_t *port, dt_by_id_t *open)
{
    s_search_t self = {.links = links, .port = port, .open = open};
    s_look (&self, s_add_questions);
    s_question_t *question;
    for (size_t at = 0; (question = dt_by_id_at (&self.questions, at)); at++) {
        cross_links_ask_running (links, question->node, &question->ids, &self.running);
        dt_buffer_deinit (&question->ids);
    }
    self.has_asked = true;
    s_look (&self, s_resolve); // Some holds may have ended meanwhile.
    dt_by_id_deinit (&self.questions, free);
    dt_buffer_deinit (&self.running);
}
