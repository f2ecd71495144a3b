#include "dtkv/service/cluster/admin_transactions.h"

#include <inttypes.h>

#include "dtkv/client/calls/client_walk.h"
#include "dtkv/service/cluster/admin_subtree.h"
#include "dtkv/service/service_ids.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    POLL_MS = 50,
    SETTLE_MS = 2000, // Groups finish the transactions of a dead node within a second.
};

const char *admin_transaction_state (const protocol_hold_t *hold)
{
    static const char *const names[] = {"waiting", "prepared", "in doubt", "committed"};
    return hold->state < sizeof names / sizeof *names ? names[hold->state] : "unknown";
}

static int s_ask (service_caller_t *caller, dt_call_options_t options, dt_operation_t operation,
                  const uint64_t arguments[2], dt_result_t **result)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, arguments[0]);
    msgpack_write_uint (&body, arguments[1]);
    return admin_subtree_ask (caller->client, options, (dt_admin_t) operation, &body, result);
}

// Returns a code. A group without a tree has no such transactions.
static int s_list_group (service_caller_t *caller, uint32_t group, uint32_t read_mode,
                         admin_transaction_fn *fn, void *context)
{
    const dt_call_options_t options = {.group = group,
                                       .timeout_ms = admin_link_brief_ms (&caller->cluster),
                                       .read_mode = read_mode};
    protocol_holds_t page = {0};
    dt_result_t *result = NULL;
    int code;
    do {
        code = s_ask (caller, options, DT_OPERATION_TRANSACTION_LIST,
                      (uint64_t[]){PROTOCOL_HOLDS_PAGE_MAX, page.next_id}, &result);
        if (code == DT_SUCCESS &&
            !protocol_holds_read (&page,
                                  (msgpack_slice_t){result->body.data, result->body.bytes})) {
            code = DT_MALFORMED;
        }
        while (code == DT_SUCCESS && page.items.bytes > 0) {
            protocol_hold_t hold;
            code = protocol_hold_next (&hold, &page.items) ? DT_SUCCESS : DT_MALFORMED;
            if (code == DT_SUCCESS) {
                fn (context, group, &hold);
            }
        }
    } while (code == DT_SUCCESS && page.next_id != 0);
    dt_result_free (&result);
    return code == DT_UNKNOWN_OPERATION ? DT_SUCCESS : code;
}

// --- all groups ------------------------------------------------------------------------------------

typedef struct {
    service_caller_t *caller;
    admin_transaction_fn *fn;
    void *context;
    uint64_t told; // Of the present group.
    service_ids_t silent, stale;
    bool is_complete; // No group is missing from the view.
} s_listing_t;

static void s_pass_on (void *context, uint32_t group, const protocol_hold_t *hold)
{
    s_listing_t *self = context;
    self->told++;
    self->fn (self->context, group, hold);
}

static int s_visit (s_listing_t *self, uint32_t group)
{
    self->told = 0;
    int code = s_list_group (self->caller, group, DT_READ_LINEARIZABLE, s_pass_on, self);
    if (code == DT_DENIED) {
        return service_refuse (self->caller, SERVICE_DENIED, "this needs the permission `operate`");
    }
    if (code != DT_SUCCESS) {
        code = self->told > 0 ? code
                              : s_list_group (self->caller, group, DT_READ_STALE, s_pass_on, self);
        service_ids_add (code == DT_SUCCESS ? &self->stale : &self->silent, group);
    }
    return 0;
}

static int s_visit_all (s_listing_t *self)
{
    service_caller_t *caller = self->caller;
    if (caller->group != 0) {
        self->is_complete = true;
        return s_visit (self, caller->group);
    }
    admin_cluster_t view = {0};
    int rc = admin_cluster_see (&view, caller, 0);
    for (size_t i = 0; rc == 0 && i < view.catalog.groups_count; i++) {
        rc = s_visit (self, view.catalog.groups[i].id);
    }
    self->is_complete = view.is_complete;
    admin_cluster_deinit (&view);
    return rc;
}

// Returns whether there are any.
static bool s_tell_gaps (s_listing_t *self)
{
    if (self->stale.count > 0) {
        service_note (self->caller, "%s did not reach a quorum, so one replica was asked",
                      service_ids_text (&self->stale, "group"));
    }
    if (self->silent.count > 0) {
        service_note (self->caller, "%s could not be asked",
                      service_ids_text (&self->silent, "group"));
    }
    if (!self->is_complete) {
        service_note (self->caller, "some nodes did not answer, so groups may have been left out");
    }
    return self->stale.count + self->silent.count > 0 || !self->is_complete;
}

int admin_transactions_list (service_caller_t *caller, admin_transaction_fn *fn, void *context)
{
    s_listing_t listing = {.caller = caller, .fn = fn, .context = context};
    const int rc = s_visit_all (&listing);
    return rc == 0 && s_tell_gaps (&listing)
               ? service_refuse (caller, SERVICE_UNSTEADY, "the list may be incomplete")
               : rc;
}

// --- ending one by force ---------------------------------------------------------------------------

typedef struct {
    uint32_t group, home;
} s_place_t;

typedef struct {
    uint64_t id;
    dt_buffer_t places;  // An s_place_t for each group in which it holds paths.
    uint32_t decided_in; // Its home, if a replica of that has a record of the commit.
    uint32_t working_in; // A group in which it is not in doubt.
} s_search_t;

static void s_note_place (void *context, uint32_t group, const protocol_hold_t *hold)
{
    s_search_t *self = context;
    if (hold->id == self->id && hold->state == PROTOCOL_HOLD_COMMITTED) {
        self->decided_in = group;
    } else if (hold->id == self->id && group != hold->home) {
        self->working_in = hold->state == PROTOCOL_HOLD_IN_DOUBT ? self->working_in : group;
        dt_buffer_append (&self->places, &(s_place_t){group, hold->home}, sizeof (s_place_t));
    }
}

static int s_judge_end (service_caller_t *caller, const s_search_t *search, bool commits)
{
    if (search->decided_in != 0 && (!commits || search->places.bytes == 0)) {
        return service_refuse (caller, SERVICE_IN_THE_WAY,
                               "transaction %016" PRIx64 " has already committed in its home, "
                               "group %" PRIu32,
                               search->id, search->decided_in);
    }
    if (search->working_in != 0) {
        return service_refuse (caller, SERVICE_IN_THE_WAY,
                               "transaction %016" PRIx64 " is not in doubt in group %" PRIu32
                               ", so nothing was changed",
                               search->id, search->working_in);
    }
    return search->places.bytes > 0
               ? 0
               : service_refuse (caller, SERVICE_NOT_FOUND,
                                 "no group that answers has transaction %016" PRIx64, search->id);
}

static int s_end_in (service_caller_t *caller, uint32_t group, uint64_t id, bool commits)
{
    dt_result_t *result = NULL;
    const dt_call_options_t options = {.group = group, .timeout_ms = caller->timeout_ms};
    const int code =
        s_ask (caller, options, DT_OPERATION_TRANSACTION_END, (uint64_t[]){id, commits}, &result);
    if (code != DT_SUCCESS) {
        return service_fail_free (caller, dt_bytes (NULL, 0), code, &result);
    }
    dt_result_free (&result);
    const service_retry_t retry = service_retry (caller->timeout_ms, POLL_MS, NULL);
    bool is_done;
    do {
        s_search_t search = {.id = id};
        is_done = s_list_group (caller, group, DT_READ_LINEARIZABLE, s_note_place, &search) ==
                      DT_SUCCESS &&
                  search.places.bytes == 0;
        dt_buffer_deinit (&search.places);
    } while (!is_done && service_retry_wait (&retry));
    return is_done ? 0
                   : service_refuse (caller, DT_OUTCOME_UNKNOWN,
                                     "group %" PRIu32 " has recorded the decision, but has not "
                                     "carried it out yet; run the command again",
                                     group);
}

int admin_transactions_end (service_caller_t *caller, uint64_t id, bool commits,
                            admin_transaction_fn *fn, void *context)
{
    s_search_t search = {.id = id};
    s_listing_t listing = {.caller = caller, .fn = s_note_place, .context = &search};
    int rc = s_visit_all (&listing);
    if (rc == 0) {
        (void) s_tell_gaps (&listing); // The home is one of them.
        rc = s_judge_end (caller, &search, commits);
    }
    const s_place_t *places = (const void *) search.places.data;
    for (size_t i = 0; rc == 0 && i < search.places.bytes / sizeof *places; i++) {
        rc = s_end_in (caller, places[i].group, id, commits);
        if (rc == 0) {
            fn (context, places[i].group, &(protocol_hold_t){.id = id, .home = places[i].home});
        }
    }
    dt_buffer_deinit (&search.places);
    return rc;
}

// --- other commands --------------------------------------------------------------------------------

bool admin_transactions_tell (service_caller_t *caller, const admin_cluster_t *view)
{
    service_ids_t doubtful = {0}, broken = {0};
    for (size_t i = 0; i < view->catalog.groups_count; i++) {
        const uint32_t group = view->catalog.groups[i].id;
        bool is_doubtful = false, is_broken = false;
        for (size_t j = 0; j < view->probes.count; j++) {
            const admin_replica_t *replica = admin_probe_replica (&view->probes.items[j], group);
            is_doubtful |=
                replica && replica->state == ADMIN_HOSTED_LEADS && replica->status.holds_in_doubt;
            is_broken |= replica && replica->status.broken_promises > 0;
        }
        if (is_doubtful) {
            service_ids_add (&doubtful, group);
        }
        if (is_broken) {
            service_ids_add (&broken, group);
        }
    }
    if (doubtful.count > 0) {
        service_warn (caller,
                      "unhealthy: transactions are in doubt in %s, and requests for their paths "
                      "are refused. dtctl transactions shows the paths, and the home group that "
                      "must decide. Restore that group's quorum, or revive it",
                      service_ids_text (&doubtful, "group"));
    }
    if (broken.count > 0) {
        service_warn (caller,
                      "unhealthy: a part of a committed transaction has failed in %s. The logs of "
                      "its nodes name the entry",
                      service_ids_text (&broken, "group"));
    }
    return doubtful.count + broken.count > 0;
}

typedef struct {
    uint32_t group; // That is to be removed.
    uint64_t id;    // Of a transaction that needs it; 0 if there is none.
} s_removal_t;

static void s_note_need (void *context, uint32_t group, const protocol_hold_t *hold)
{
    s_removal_t *self = context;
    self->id = group == self->group || hold->home == self->group ? hold->id : self->id;
}

// A home has no record of an undecided transaction. Only the groups that are mounted below it have.
static uint64_t s_find_need (service_caller_t *caller, uint32_t group)
{
    s_removal_t removal = {.group = group};
    if (s_list_group (caller, group, DT_READ_LINEARIZABLE, s_note_need, &removal) != DT_SUCCESS &&
        s_list_group (caller, group, DT_READ_STALE, s_note_need, &removal) != DT_SUCCESS) {
        return removal.id;
    }
    const dt_call_options_t options = {.group = group,
                                       .timeout_ms = admin_link_brief_ms (&caller->cluster),
                                       .read_mode = DT_READ_STALE};
    client_walk_t walk = client_walk (caller->client, dt_bytes (NULL, 0), options, 0);
    while (removal.id == 0 && (client_walk_next (&walk) || walk.code)) {
        if (!walk.code && walk.group != 0) {
            (void) s_list_group (caller, walk.group, DT_READ_STALE, s_note_need, &removal);
            client_walk_enter (&walk, walk.group);
        }
    }
    (void) client_walk_end (&walk);
    return removal.id;
}

int admin_transactions_check_removal (service_caller_t *caller, uint32_t group)
{
    const service_retry_t retry = service_retry (SETTLE_MS, POLL_MS, NULL);
    uint64_t id = s_find_need (caller, group);
    while (id != 0 && service_retry_wait (&retry)) {
        id = s_find_need (caller, group);
    }
    return id == 0 ? 0
                   : service_complain (caller, SERVICE_IN_THE_WAY,
                                       "group %" PRIu32 " was not removed from any node: "
                                       "transaction %016" PRIx64 " still needs it. dtctl "
                                       "transactions shows what that waits for",
                                       group, id);
}
