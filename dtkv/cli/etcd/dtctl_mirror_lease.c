#include "dtkv/cli/etcd/dtctl_mirror_lease.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/etcd/proto/etcdserverpb.pb-c.h"

enum {
    S_PERIOD_MS_MIN = 300,
    S_PERIOD_MS_MAX = 5000,
    S_LOOK_MS = 100, // The time in each round for asking the source how long its leases have left.
};

// How often a lease is renewed.
static uint64_t s_period_ms (int64_t ttl_s)
{
    return (uint64_t) ttl_s * 1000 / 3;
}

// Where a lease stands, or would stand.
static size_t s_place (const mirror_leases_t *self, int64_t id)
{
    size_t low = 0, high = self->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (self->items[middle].id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool s_has (const mirror_leases_t *self, int64_t id)
{
    size_t place = s_place (self, id);
    return place < self->count && self->items[place].id == id;
}

static void s_add (mirror_leases_t *self, mirror_lease_t lease)
{
    size_t place = s_place (self, lease.id);
    lease.grant = ++self->grants;
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 64;
        self->items = dt_realloc (self->items, self->capacity * sizeof *self->items);
    }
    memmove (&self->items[place + 1], &self->items[place],
             (self->count - place) * sizeof *self->items);
    self->items[place] = lease;
    self->count++;
}

static void s_remove (mirror_leases_t *self, size_t place)
{
    self->count--;
    memmove (&self->items[place], &self->items[place + 1],
             (self->count - place) * sizeof *self->items);
}

// Ask the source for a lease. Its ttl_s is 0 if it has ended.
static int s_ask (dtctl_etcd_t *from, int64_t id, mirror_lease_t *lease)
{
    const uint64_t now_ms = dtctl_now_ms ();
    ProtobufCMessage *answer = NULL;
    Etcdserverpb__LeaseTimeToLiveRequest question = ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
    question.id = id;
    int code = dtctl_etcd_call (from, "etcdserverpb.Lease/LeaseTimeToLive", &question.base,
                                &etcdserverpb__lease_time_to_live_response__descriptor, &answer);
    if (code == 0) {
        const Etcdserverpb__LeaseTimeToLiveResponse *left = (const void *) answer;
        // The time that is left has been rounded to seconds.
        *lease = (mirror_lease_t){
            .id = id,
            .ttl_s = left->ttl < 0 ? 0 : left->grantedttl,
            .safe_until_ms = now_ms + (left->ttl > 1 ? (uint64_t) (left->ttl - 1) * 1000 : 0),
        };
        protobuf_c_message_free_unpacked (answer, NULL);
    }
    return code;
}

// Ask the source what has become of a lease. One that has expired is removed.
static int s_look (mirror_leases_t *self, size_t place)
{
    mirror_lease_t *lease = &self->items[place], now;
    const int code = s_ask (self->from, lease->id, &now);
    if (code != 0) {
        return code;
    }
    if (now.ttl_s > 0) {
        now.grant = lease->grant;
        *lease = now;
    } else if (lease->is_revoked || dtctl_now_ms () < lease->safe_until_ms) {
        lease->is_revoked = true;
    } else {
        s_remove (self, place);
        self->has_expired = true;
    }
    return 0;
}

static int s_grant (mirror_leases_t *self, mirror_lease_t lease)
{
    ProtobufCMessage *answer = NULL;
    Etcdserverpb__LeaseGrantRequest grant = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
    grant.id = lease.id;
    grant.ttl = lease.ttl_s;
    int code = dtctl_etcd_call (self->to, "etcdserverpb.Lease/LeaseGrant", &grant.base,
                                &etcdserverpb__lease_grant_response__descriptor, &answer);
    if (code == 0) {
        protobuf_c_message_free_unpacked (answer, NULL);
    } else if (code != DTCTL_ETCD_PRECONDITION) { // it is there, from a mirror before this one
        return code;
    } else if (self->has_expired) {
        self->lost = true; // The source uses the id again, and the old lease's keys must go.
    }
    s_add (self, lease);
    return 0;
}

int mirror_lease_need (mirror_leases_t *self, int64_t *id)
{
    if (*id == 0 || s_has (self, *id)) {
        return 0;
    }
    mirror_lease_t lease = {0};
    int code = self->db ? 0 : s_ask (self->from, *id, &lease);
    if (code != 0) {
        return code;
    }
    if (lease.ttl_s == 0) {
        *id = 0;
        return 0;
    }
    self->next_ms = 0;
    return s_grant (self, lease);
}

int mirror_leases_take_snapshot (mirror_leases_t *self)
{
    int code = 0;
    for (size_t i = 0; i < self->db->lease_count && code == 0; i++) {
        const mirror_lease_t lease = {.id = self->db->leases[i].id,
                                      .ttl_s = self->db->leases[i].ttl_s};
        const uint64_t due_ms = dtctl_now_ms () + s_period_ms (lease.ttl_s);
        self->next_ms = due_ms < self->next_ms ? due_ms : self->next_ms;
        code = s_has (self, lease.id) ? 0 : s_grant (self, lease);
        code = code ? code : mirror_leases_renew (self);
    }
    return code;
}

int mirror_leases_of_source (const mirror_leases_t *self, int64_t **ids, size_t *count)
{
    if (self->db) {
        *count = self->db->lease_count;
        *ids = dt_zalloc (*count + 1, sizeof **ids);
        for (size_t i = 0; i < *count; i++) {
            (*ids)[i] = self->db->leases[i].id;
        }
        return 0;
    }
    ProtobufCMessage *answer = NULL;
    Etcdserverpb__LeaseLeasesRequest request = ETCDSERVERPB__LEASE_LEASES_REQUEST__INIT;
    int code = dtctl_etcd_call (self->from, "etcdserverpb.Lease/LeaseLeases", &request.base,
                                &etcdserverpb__lease_leases_response__descriptor, &answer);
    if (code != 0) {
        return code;
    }
    const Etcdserverpb__LeaseLeasesResponse *leases = (const void *) answer;
    *count = leases->n_leases;
    *ids = dt_zalloc (*count + 1, sizeof **ids);
    for (size_t i = 0; i < *count; i++) {
        (*ids)[i] = leases->leases[i]->id;
    }
    protobuf_c_message_free_unpacked (answer, NULL);
    return 0;
}

static int s_by_id (const void *one, const void *other)
{
    int64_t a = *(const int64_t *) one, b = *(const int64_t *) other;
    return (a > b) - (a < b);
}

// Take over what is new of these, and look at the leases that have ended or may expire soon.
static int s_compare_to (mirror_leases_t *self, int64_t *ids, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        int64_t id = ids[i];
        int code = mirror_lease_need (self, &id);
        if (code != 0) {
            return code;
        }
    }
    qsort (ids, count, sizeof *ids, s_by_id);
    const uint64_t now_ms = dtctl_now_ms ();
    int code = 0;
    for (size_t i = self->count; i > 0 && code == 0; i--) {
        const mirror_lease_t *lease = &self->items[i - 1];
        const bool is_listed = bsearch (&lease->id, ids, count, sizeof *ids, s_by_id) != NULL;
        const bool is_due = lease->safe_until_ms < now_ms + s_period_ms (lease->ttl_s);
        if (is_listed ? is_due && dtctl_now_ms () < now_ms + S_LOOK_MS : !lease->is_revoked) {
            code = s_look (self, i - 1);
        }
    }
    return code;
}

static int s_compare (mirror_leases_t *self)
{
    int64_t *ids;
    size_t count;
    int code = mirror_leases_of_source (self, &ids, &count);
    if (code == 0) {
        code = s_compare_to (self, ids, count);
        free (ids);
    }
    return code;
}

static void s_on_renewed (void *context, const ProtobufCMessage *message)
{
    mirror_leases_t *self = context;
    const Etcdserverpb__LeaseKeepAliveResponse *answer = (const void *) message;
    size_t place = s_place (self, answer->id);
    if (answer->ttl <= 0 && place < self->count && self->items[place].id == answer->id) {
        self->lost = true;
        s_remove (self, place);
    }
}

int mirror_leases_renew (mirror_leases_t *self)
{
    uint64_t now_ms = dtctl_now_ms ();
    if (now_ms < self->next_ms) {
        return 0;
    }
    // Those known stay alive while nobody can say which have ended.
    int code = self->db ? 0 : s_compare (self);
    uint64_t period_ms = S_PERIOD_MS_MAX;
    Etcdserverpb__LeaseKeepAliveRequest *requests = dt_zalloc (self->count + 1, sizeof *requests);
    const ProtobufCMessage **pointers = dt_zalloc (self->count + 1, sizeof *pointers);
    for (size_t i = 0; i < self->count; i++) {
        etcdserverpb__lease_keep_alive_request__init (&requests[i]);
        requests[i].id = self->items[i].id;
        pointers[i] = &requests[i].base;
        uint64_t third_ms = s_period_ms (self->items[i].ttl_s);
        period_ms = third_ms < period_ms ? third_ms : period_ms;
    }
    if (self->count > 0) {
        int renewed = dtctl_etcd_call_many (
            self->to, "etcdserverpb.Lease/LeaseKeepAlive", pointers, self->count,
            &etcdserverpb__lease_keep_alive_response__descriptor, s_on_renewed, self);
        code = code ? code : renewed;
    }
    free (requests);
    free (pointers);
    self->next_ms = now_ms + (period_ms > S_PERIOD_MS_MIN ? period_ms : S_PERIOD_MS_MIN);
    return code;
}

bool mirror_lease_is_kept_since (const mirror_leases_t *self, int64_t id, uint64_t grants)
{
    return s_has (self, id) && self->items[s_place (self, id)].grant <= grants;
}

int mirror_lease_has_expired (mirror_leases_t *self, int64_t id, bool *has_expired)
{
    int code = 0;
    if (!self->db && s_has (self, id)) {
        const size_t place = s_place (self, id);
        if (dtctl_now_ms () >= self->items[place].safe_until_ms) {
            code = s_look (self, place);
        }
    }
    *has_expired = !s_has (self, id);
    return code;
}

int mirror_lease_revoke (dtctl_etcd_t *etcd, int64_t id)
{
    ProtobufCMessage *answer = NULL;
    Etcdserverpb__LeaseRevokeRequest request = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
    request.id = id;
    int code = dtctl_etcd_call (etcd, "etcdserverpb.Lease/LeaseRevoke", &request.base,
                                &etcdserverpb__lease_revoke_response__descriptor, &answer);
    if (code == 0) {
        protobuf_c_message_free_unpacked (answer, NULL);
    }
    return code;
}

int mirror_leases_revoke (mirror_leases_t *self, int64_t revision, int64_t applied)
{
    int code = 0;
    for (size_t i = self->count; i > 0 && code == 0; i--) {
        mirror_lease_t *lease = &self->items[i - 1];
        if (lease->is_revoked && lease->revoked_by == 0) {
            lease->revoked_by = revision;
        }
        if (!lease->is_revoked || lease->revoked_by > applied) {
            continue;
        }
        code = s_look (self, i - 1); // The source may have granted the same id again.
        if (code == 0 && lease->is_revoked) {
            code = mirror_lease_revoke (self->to, lease->id);
            if (code == 0 || code == DTCTL_ETCD_NOT_FOUND) {
                s_remove (self, i - 1);
                code = 0;
            }
        }
    }
    return code;
}

void mirror_leases_deinit (mirror_leases_t *self)
{
    free (self->items);
    self->items = NULL;
}
