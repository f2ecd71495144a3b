#include "dtkv/service/etcd/mirror_lease.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"
#include "dtkv/service/service_retry.h"

enum {
    S_PERIOD_MS_MIN = 300,
    S_PERIOD_MS_MAX = 5000,
    S_ROUNDING_MS = 2000, // A lease that nobody renews has ended this long after `safe_until_ms`.
    S_LOOK_MS = 100,      // The time in each round for asking a side how long its leases have left.
};

// How often a lease is renewed.
static uint64_t s_period_ms (int64_t ttl_s)
{
    return (uint64_t) ttl_s * 1000 / 3;
}

// Where a lease stands, or would stand.
static size_t s_place (const mirror_lease_set_t *self, int64_t id)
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

// NULL if the set lacks the lease.
static mirror_lease_t *s_find (const mirror_lease_set_t *self, int64_t id)
{
    size_t place = s_place (self, id);
    return place < self->count && self->items[place].id == id ? &self->items[place] : NULL;
}

static void s_add (mirror_lease_set_t *self, mirror_lease_t lease)
{
    size_t place = s_place (self, lease.id);
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 64;
        self->items = dt_realloc (self->items, self->capacity * sizeof *self->items);
    }
    memmove (&self->items[place + 1], &self->items[place],
             (self->count - place) * sizeof *self->items);
    self->items[place] = lease;
    self->count++;
}

static void s_remove (mirror_lease_set_t *self, mirror_lease_t *lease)
{
    self->count--;
    memmove (lease, lease + 1, (size_t) (self->items + self->count - lease) * sizeof *lease);
}

int mirror_lease_ask (etcd_remote_t *etcd, int64_t id, mirror_lease_t *lease)
{
    const uint64_t now_ms = service_now_ms ();
    Etcdserverpb__LeaseTimeToLiveRequest question = ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
    question.id = id;
    int code = etcd_remote_call (etcd, &question.base);
    if (code == 0) {
        const Etcdserverpb__LeaseTimeToLiveResponse *left = etcd_remote_answer (etcd);
        // The time that is left has been rounded to seconds.
        *lease = (mirror_lease_t){
            .id = id,
            .ttl_s = left->ttl < 0 ? 0 : left->grantedttl,
            .safe_until_ms = now_ms + (left->ttl > 1 ? (uint64_t) (left->ttl - 1) * 1000 : 0),
        };
    }
    return code;
}

// Ask the source what has become of a lease. One that has expired is left to the destination.
static int s_look (mirror_leases_t *self, mirror_lease_t *lease)
{
    mirror_lease_t now;
    const int code = mirror_lease_ask (self->from, lease->id, &now);
    if (code != 0) {
        return code;
    }
    if (now.ttl_s > 0) {
        now.grant = lease->grant;
        *lease = now;
    } else if (lease->is_revoked || service_now_ms () < lease->safe_until_ms) {
        lease->is_revoked = true;
    } else {
        if (!s_find (&self->left, lease->id)) {
            const uint64_t end_ms = service_now_ms () + (uint64_t) lease->ttl_s * 1000;
            s_add (&self->left, (mirror_lease_t){.id = lease->id, .safe_until_ms = end_ms});
        }
        s_remove (&self->kept, lease);
    }
    return 0;
}

int mirror_lease_grant (etcd_remote_t *etcd, int64_t id, int64_t ttl_s)
{
    Etcdserverpb__LeaseGrantRequest grant = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
    grant.id = id;
    grant.ttl = ttl_s;
    return etcd_remote_call (etcd, &grant.base);
}

int mirror_leases_grant (mirror_leases_t *self)
{
    Etcdserverpb__LeaseGrantRequest requests[ETCD_REMOTE_CALLS_MAX];
    const ProtobufCMessage *pointers[ETCD_REMOTE_CALLS_MAX] = {0};
    int codes[ETCD_REMOTE_CALLS_MAX];
    for (size_t i = 0; i < self->due_count; i++) {
        etcdserverpb__lease_grant_request__init (&requests[i]);
        requests[i].id = self->due[i].id;
        requests[i].ttl = self->due[i].ttl_s;
        pointers[i] = &requests[i].base;
    }
    const int code = etcd_remote_call_together (self->to, pointers, self->due_count, codes,
                                                ETCD_REMOTE_PRECONDITION);
    for (; code == 0 && self->due_count > 0; self->due_count--) {
        if (codes[self->due_count - 1] != 0) { // It is there, from a mirror before this one.
            self->next_ms = 0;
            // Or the source uses the id again, and the old lease's keys must go.
            self->lost |= s_find (&self->left, self->due[self->due_count - 1].id) != NULL;
        }
    }
    return code;
}

static int s_keep (mirror_leases_t *self, mirror_lease_t lease)
{
    const int code = self->due_count == ETCD_REMOTE_CALLS_MAX ? mirror_leases_grant (self) : 0;
    if (code == 0) {
        const uint64_t due_ms = service_now_ms () + s_period_ms (lease.ttl_s);
        self->next_ms = due_ms < self->next_ms ? due_ms : self->next_ms;
        lease.grant = ++self->grants;
        self->due[self->due_count++] = lease;
        s_add (&self->kept, lease);
    }
    return code;
}

int mirror_lease_need (mirror_leases_t *self, int64_t *id)
{
    if (*id == 0 || s_find (&self->kept, *id)) {
        return 0;
    }
    mirror_lease_t lease = {0};
    int code = self->db ? 0 : mirror_lease_ask (self->from, *id, &lease);
    if (code != 0) {
        return code;
    }
    if (lease.ttl_s == 0) {
        *id = 0;
        return 0;
    }
    return s_keep (self, lease);
}

int mirror_leases_take_snapshot (mirror_leases_t *self)
{
    int code = 0;
    for (size_t i = 0; i < self->db->lease_count && code == 0; i++) {
        const mirror_lease_t lease = {.id = self->db->leases[i].id,
                                      .ttl_s = self->db->leases[i].ttl_s};
        code = s_find (&self->kept, lease.id) ? 0 : s_keep (self, lease);
        code = code ? code : mirror_leases_renew (self);
    }
    return code ? code : mirror_leases_grant (self);
}

int mirror_leases_of_source (const mirror_leases_t *self, int64_t **ids, size_t *count)
{
    Etcdserverpb__LeaseLeasesRequest request = ETCDSERVERPB__LEASE_LEASES_REQUEST__INIT;
    const int code = self->db ? 0 : etcd_remote_call (self->from, &request.base);
    if (code != 0) {
        return code;
    }
    const Etcdserverpb__LeaseLeasesResponse *answer =
        self->db ? NULL : etcd_remote_answer (self->from);
    *count = self->db ? self->db->lease_count : answer->n_leases;
    *ids = dt_zalloc (*count + 1, sizeof **ids);
    for (size_t i = 0; i < *count; i++) {
        (*ids)[i] = self->db ? self->db->leases[i].id : answer->leases[i]->id;
    }
    return 0;
}

int mirror_lease_compare_ids (const void *one, const void *other)
{
    int64_t a = *(const int64_t *) one, b = *(const int64_t *) other;
    return (a > b) - (a < b);
}

// Take over the source's new leases, and look at those that have ended or may expire soon.
static int s_compare (mirror_leases_t *self)
{
    int64_t *ids;
    size_t count;
    int code = mirror_leases_of_source (self, &ids, &count);
    if (code != 0) {
        return code;
    }
    for (size_t i = 0; i < count && code == 0; i++) {
        code = mirror_lease_need (self, &(int64_t){ids[i]});
    }
    qsort (ids, count, sizeof *ids, mirror_lease_compare_ids);
    const uint64_t now_ms = service_now_ms ();
    for (size_t i = self->kept.count; i > 0 && code == 0; i--) {
        mirror_lease_t *lease = &self->kept.items[i - 1];
        const bool is_listed =
            bsearch (&lease->id, ids, count, sizeof *ids, mirror_lease_compare_ids) != NULL;
        const bool is_due = lease->safe_until_ms < now_ms + s_period_ms (lease->ttl_s);
        if (is_listed ? is_due && service_now_ms () < now_ms + S_LOOK_MS : !lease->is_revoked) {
            code = s_look (self, lease);
        }
    }
    free (ids);
    return code;
}

static void s_on_renewed (void *context, const ProtobufCMessage *message)
{
    mirror_leases_t *self = context;
    const Etcdserverpb__LeaseKeepAliveResponse *answer = (const void *) message;
    mirror_lease_t *lease = s_find (&self->kept, answer->id);
    if (answer->ttl <= 0 && lease) {
        self->lost = true;
        s_remove (&self->kept, lease);
    }
}

int mirror_leases_renew (mirror_leases_t *self)
{
    uint64_t now_ms = service_now_ms ();
    if (now_ms < self->next_ms) {
        return 0;
    }
    // Those known stay alive while nobody can say which have ended.
    int code = self->db ? 0 : s_compare (self);
    const int granted = mirror_leases_grant (self);
    if (granted != 0) {
        return granted;
    }
    uint64_t period_ms = S_PERIOD_MS_MAX;
    Etcdserverpb__LeaseKeepAliveRequest *requests =
        dt_zalloc (self->kept.count + 1, sizeof *requests);
    const ProtobufCMessage **pointers = dt_zalloc (self->kept.count + 1, sizeof *pointers);
    for (size_t i = 0; i < self->kept.count; i++) {
        etcdserverpb__lease_keep_alive_request__init (&requests[i]);
        requests[i].id = self->kept.items[i].id;
        pointers[i] = &requests[i].base;
        uint64_t third_ms = s_period_ms (self->kept.items[i].ttl_s);
        period_ms = third_ms < period_ms ? third_ms : period_ms;
    }
    if (self->kept.count > 0) {
        int renewed =
            etcd_remote_call_many (self->to, pointers, self->kept.count, s_on_renewed, self);
        code = code ? code : renewed;
    }
    free (requests);
    free (pointers);
    self->next_ms = now_ms + (period_ms > S_PERIOD_MS_MIN ? period_ms : S_PERIOD_MS_MIN);
    return code;
}

bool mirror_lease_is_kept_since (const mirror_leases_t *self, int64_t id, uint64_t grants)
{
    const mirror_lease_t *lease = s_find (&self->kept, id);
    return lease && lease->grant <= grants;
}

int mirror_lease_has_expired (mirror_leases_t *self, int64_t id, bool *has_expired)
{
    mirror_lease_t *lease = self->db ? NULL : s_find (&self->kept, id);
    const int code = lease && service_now_ms () >= lease->safe_until_ms ? s_look (self, lease) : 0;
    *has_expired = !s_find (&self->kept, id);
    return code;
}

int mirror_leases_check_left (mirror_leases_t *self, bool *has_ended)
{
    const uint64_t now_ms = service_now_ms ();
    *has_ended = false;
    if (now_ms < self->next_left_ms) {
        return 0;
    }
    int code = 0;
    size_t i = self->left.count;
    for (; i > 0 && code == 0; i--) {
        mirror_lease_t *lease = &self->left.items[i - 1], there;
        if (now_ms < lease->safe_until_ms) {
            continue;
        }
        if (service_now_ms () >= now_ms + S_LOOK_MS) {
            break;
        }
        code = mirror_lease_ask (self->to, lease->id, &there);
        if (code == 0 && there.ttl_s > 0) {
            lease->safe_until_ms = there.safe_until_ms + S_ROUNDING_MS;
        } else if (code == 0) {
            s_remove (&self->left, lease);
            *has_ended = true;
        }
    }
    // With a backlog, it takes up to half of the time.
    self->next_left_ms = service_now_ms () + (i > 0 ? S_LOOK_MS : S_PERIOD_MS_MAX);
    return code;
}

bool mirror_lease_may_live (const mirror_leases_t *self, int64_t id)
{
    return s_find (&self->kept, id) || s_find (&self->left, id);
}

int mirror_lease_revoke (etcd_remote_t *etcd, int64_t id)
{
    Etcdserverpb__LeaseRevokeRequest request = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
    request.id = id;
    return etcd_remote_call (etcd, &request.base);
}

static int s_revoke_all (mirror_leases_t *self, const int64_t *ids, size_t count)
{
    Etcdserverpb__LeaseRevokeRequest requests[ETCD_REMOTE_CALLS_MAX];
    const ProtobufCMessage *pointers[ETCD_REMOTE_CALLS_MAX] = {0};
    int codes[ETCD_REMOTE_CALLS_MAX];
    for (size_t i = 0; i < count; i++) {
        etcdserverpb__lease_revoke_request__init (&requests[i]);
        requests[i].id = ids[i];
        pointers[i] = &requests[i].base;
    }
    const int code =
        etcd_remote_call_together (self->to, pointers, count, codes, ETCD_REMOTE_NOT_FOUND);
    for (size_t i = 0; code == 0 && i < count; i++) {
        s_remove (&self->kept, s_find (&self->kept, ids[i]));
    }
    return code;
}

int mirror_leases_revoke (mirror_leases_t *self, int64_t revision, int64_t applied)
{
    int64_t ids[ETCD_REMOTE_CALLS_MAX] = {0};
    size_t count = 0;
    int code = 0;
    for (size_t i = self->kept.count; i > 0 && code == 0; i--) {
        mirror_lease_t *lease = &self->kept.items[i - 1];
        if (lease->is_revoked && lease->revoked_by == 0) {
            lease->revoked_by = revision;
        }
        if (!lease->is_revoked || lease->revoked_by > applied) {
            continue;
        }
        code = s_look (self, lease); // The source may have granted the same id again.
        if (code == 0 && lease->is_revoked) {
            ids[count++] = lease->id;
        }
        if (count == ETCD_REMOTE_CALLS_MAX) {
            code = s_revoke_all (self, ids, count);
            count = 0;
        }
    }
    return code ? code : s_revoke_all (self, ids, count);
}

void mirror_leases_deinit (mirror_leases_t *self)
{
    free (self->kept.items);
    free (self->left.items);
    self->kept = self->left = (mirror_lease_set_t){0};
}
