// What clients do with locks, owned keys and keys with a TTL. Each reply that grants one makes a
// claim, which is compared with the real state of the subtree's group whenever that state changes.

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/core/ops/dtkv_lock.h"
#include "tests/sim/sim_moves_internal.h"

#define MS SIM_CLUSTER_MS

enum { TTL_MS_STEP = 700 };

// Each client has another TTL, and always the same one, so a renewal never shortens a key's life.
static uint32_t s_ttl_ms (const sim_moves_client_t *client)
{
    return TTL_MS_STEP * (client->number + 1);
}

// Every other client behaves like one of version 0.2.0, which cannot claim a grant without its token.
static bool s_claims_grants (const sim_moves_client_t *client)
{
    return client->number % 2 == 0;
}

// Whether the key must exist now.
static bool s_binds (const sim_moves_t *self, const sim_moves_claim_t *claim)
{
    if (!claim->path[0] || claim->is_released) {
        return false;
    }
    if (claim->until_ns != 0) {
        return sim_cluster_now_ns (self->cluster) < claim->until_ns;
    }
    for (size_t group = 1; group <= SIM_MOVES_GROUPS_MAX; group++) {
        if (claim->owners[group] && claim->owners[group]->has_ended) {
            return false;
        }
    }
    return true;
}

bool sim_moves_claims_need (const sim_moves_client_t *client, const sim_moves_session_t *session)
{
    for (size_t tree = 0; tree < SIM_MOVES_TREES; tree++) {
        for (size_t kind = SIM_MOVES_CLAIM_OWNED; kind < SIM_MOVES_CLAIM_KINDS; kind++) {
            const sim_moves_claim_t *claim = &client->claims[tree][kind];
            if (session ? claim->owners[session->group] == session : claim->path[0] != 0) {
                return true;
            }
        }
    }
    return false;
}

// --- the real state ------------------------------------------------------------------------------

static void s_look_at (sim_moves_t *self, const sim_moves_tree_t *tree, sim_moves_claim_t *claim,
                       const dtkv_store_t *store)
{
    char lock[SIM_MOVES_PATH_BYTES];
    sim_moves_path (tree, "lock", lock);
    const dtkv_tree_t *nodes = dtkv_store_tree (store);
    const dtkv_node_t *node =
        dtkv_tree_find (nodes, (const uint8_t *) claim->path, strlen (claim->path));
    bool exists = node != NULL;
    claim->is_granted = node && dtkv_node_is_lock (node) && dtkv_lock_place (node).token != 0;
    if (exists && claim->token != 0) {
        exists = dtkv_lock_holds (nodes, (const uint8_t *) lock, strlen (lock), claim->token);
    }
    if (exists) {
        self->totals->claims_moved += claim->group != tree->home;
        claim->group = tree->home;
    } else if (s_binds (self, claim)) {
        sim_fail (self, "group %u has lost %s, %s", tree->home, claim->path,
                  claim->until_ns ? "whose TTL has not run out" : "whose session is alive");
    } else {
        claim->path[0] = 0;
    }
}

void sim_moves_claims_look (sim_moves_t *self, const sim_moves_tree_t *tree,
                            const dtkv_store_t *store)
{
    uint32_t holders = 0;
    for (uint32_t i = 0; i < self->clients_count; i++) {
        sim_moves_claim_t *claims = self->clients[i].claims[tree - self->trees];
        for (sim_moves_claim_t *claim = claims; claim < claims + SIM_MOVES_CLAIM_KINDS; claim++) {
            if (claim->path[0] && claim->index <= dtkv_store_applied_index (store)) {
                s_look_at (self, tree, claim, store);
                holders += claim->is_granted && s_binds (self, claim);
            }
        }
    }
    if (holders > 1) {
        sim_fail (self, "%u clients hold the lock in %s", holders, tree->path);
    }
}

// --- replies -------------------------------------------------------------------------------------

// The session under which a write has succeeded is the key's only owner from then on.
static void s_grant (sim_moves_t *self, sim_moves_client_t *client, const char *path,
                     uint64_t index)
{
    sim_moves_claim_t *claim = client->call.claim;
    uint32_t group = client->call.group;
    if (s_binds (self, claim) && strcmp (claim->path, path) != 0) {
        sim_fail (self, "client %u has %s, and group %u gives it %s too", client->number,
                  claim->path, group, path);
    }
    self->totals->takeovers += claim->path[0] && !claim->until_ns && claim->owner_group != group;
    *claim = (sim_moves_claim_t){.index = index, .group = group, .owner_group = group};
    snprintf (claim->path, sizeof claim->path, "%s", path);
    claim->owners[group] = client->sessions[group];
}

// A key may be missing, or belong to an earlier process, unless the client has a claim to it.
static void s_refused (sim_moves_t *self, sim_moves_client_t *client, const protocol_reply_t *reply)
{
    sim_moves_claim_t *claim = client->call.claim;
    claim->is_released = false;
    bool is_possible = reply->code == DTKV_NOT_FOUND || reply->code == DTKV_NOT_OWNER ||
                       reply->code == DTKV_FENCED;
    if (!is_possible || s_binds (self, claim)) {
        sim_moves_unexpected (self, client, reply);
    }
    *claim = (sim_moves_claim_t){0};
}

static const char *s_key_path (const sim_moves_client_t *client, const sim_moves_tree_t *tree,
                               bool is_owned, char path[SIM_MOVES_PATH_BYTES])
{
    snprintf (path, SIM_MOVES_PATH_BYTES, "%s.%s%u", tree->path, is_owned ? "owned" : "ttl",
              client->number);
    return path;
}

static void s_on_key (sim_moves_t *self, sim_moves_client_t *client, const protocol_reply_t *reply)
{
    const sim_moves_call_t *call = &client->call;
    if (!reply) {
        return;
    }
    if (reply->code != DTKV_SUCCESS && reply->code != DTKV_SUCCESS_OVERWRITE) {
        s_refused (self, client, reply);
        return;
    }
    char path[SIM_MOVES_PATH_BYTES];
    bool is_owned = call->key == SIM_MOVES_CLAIM_OWNED;
    s_grant (self, client, s_key_path (client, call->tree, is_owned, path), reply->index);
    if (!is_owned) {
        // Clocks may be fast by one per cent, and each group rounds to whole milliseconds.
        call->claim->until_ns = call->began_ns + MS (s_ttl_ms (client)) / 100 * 99 - MS (2);
    }
}

static void s_check_token (sim_moves_t *self, const sim_moves_call_t *call, uint64_t token,
                           bool is_new)
{
    sim_moves_tree_t *tree = call->tree;
    if (token < call->floor + is_new) {
        sim_fail (self, "the fencing token in %s goes from %" PRIu64 " to %" PRIu64, tree->path,
                  call->floor, token);
    }
    tree->token = token > tree->token ? token : tree->token;
}

static void s_on_lock (sim_moves_t *self, sim_moves_client_t *client, const protocol_reply_t *reply)
{
    const sim_moves_call_t *call = &client->call;
    if (!reply) {
        return;
    }
    msgpack_cursor_t cursor = sim_wire_fields (reply);
    uint64_t token = msgpack_cursor_uint (&cursor);
    msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
    if (cursor.rc != 0) {
        sim_moves_unexpected (self, client, reply);
        return;
    }
    if (token != 0) {
        s_check_token (self, call, token, reply->code == DTKV_SUCCESS);
    }
    char path[SIM_MOVES_PATH_BYTES];
    snprintf (path, sizeof path, "%s.lock.%.*s", call->tree->path, (int) name.bytes,
              (const char *) name.data);
    // A reply about the client's own contender may be older than its grant.
    const bool is_second = strcmp (path, call->claim->path) != 0;
    if (is_second && call->claim->is_granted && token == 0 &&
        call->claim->owner_group != call->group) {
        // A source that was restored from a snapshot assumes that a holder knows its token.
        // The client now waits behind itself, and gives up.
        if (s_claims_grants (client) && s_binds (self, call->claim)) {
            sim_fail (self, "client %u waits in group %u behind its own grant %s", client->number,
                      call->group, call->claim->path);
        }
        self->totals->self_waits++;
        sim_moves_restart_client (self, client);
        return;
    }
    s_grant (self, client, path, reply->index);
    call->claim->token = token;
}

static void s_on_renewed (sim_moves_t *self, sim_moves_client_t *client,
                          const protocol_reply_t *reply)
{
    const sim_moves_claim_t before = *client->call.claim;
    if (reply && reply->code != DTKV_SUCCESS) {
        s_refused (self, client, reply);
    } else if (reply) {
        s_grant (self, client, before.path, reply->index);
        client->call.claim->token = before.token;
    }
}

static void s_on_release (sim_moves_t *self, sim_moves_client_t *client,
                          const protocol_reply_t *reply)
{
    if (reply && reply->code != DTKV_SUCCESS) {
        s_refused (self, client, reply);
    }
    *client->call.claim = (sim_moves_claim_t){0};
}

// --- requests ------------------------------------------------------------------------------------

static void s_use_lock (sim_moves_t *self, sim_moves_client_t *client, sim_moves_call_t call)
{
    char path[SIM_MOVES_PATH_BYTES];
    sim_moves_path (call.tree, "lock", path);
    if (call.claim->path[0] && call.claim->token != 0) {
        call.claim->is_released = !sim_moves_chance (self, 3);
        call.operation = call.claim->is_released ? PROTOCOL_UNLOCK : PROTOCOL_LOCK_RENEW;
        call.done = call.claim->is_released ? s_on_release : s_on_renewed;
        dt_buffer_t *body = sim_moves_call (self, client, call, 2);
        msgpack_write_text (body, path);
        msgpack_write_uint (body, call.claim->token);
        return;
    }
    // A waiter learns that its turn has come by repeating the request.
    call.operation = PROTOCOL_LOCK;
    call.done = s_on_lock;
    call.floor = call.tree->token;
    dt_buffer_t *body = sim_moves_call (self, client, call, 7);
    msgpack_write_text (body, path);
    msgpack_write_uint (body, DTKV_LOCK_EXCLUSIVE);
    msgpack_write_uint (body, DTKV_LOCK_WAIT_FOR_EVER);
    msgpack_write_uint (body, 0);
    msgpack_write_text (body, "");
    msgpack_write_uint (body, 0);
    msgpack_write_uint (body, s_claims_grants (client) ? PROTOCOL_FLAG_CONVERT : 0);
}

static void s_use_key (sim_moves_t *self, sim_moves_client_t *client, sim_moves_call_t call)
{
    char path[SIM_MOVES_PATH_BYTES];
    bool is_owned = call.key == SIM_MOVES_CLAIM_OWNED;
    s_key_path (client, call.tree, is_owned, path);
    if (!call.claim->path[0] || sim_moves_chance (self, 2)) {
        call.operation = PROTOCOL_PUT_TEMP;
        call.done = s_on_key;
        dt_buffer_t *body = sim_moves_call (self, client, call, 4);
        msgpack_write_text (body, path);
        msgpack_write_text (body, "alive");
        msgpack_write_uint (body, is_owned ? 0 : s_ttl_ms (client));
        msgpack_write_uint (body, is_owned ? PROTOCOL_FLAG_OWNED : 0);
        return;
    }
    call.operation = is_owned ? PROTOCOL_REMOVE : PROTOCOL_UPDATE_TTL;
    call.done = is_owned ? s_on_release : s_on_key;
    call.claim->is_released = is_owned;
    dt_buffer_t *body = sim_moves_call (self, client, call, 2);
    msgpack_write_text (body, path);
    msgpack_write_uint (body, is_owned ? 0 : s_ttl_ms (client));
}

void sim_moves_claim_work (sim_moves_t *self, sim_moves_client_t *client, sim_moves_tree_t *tree)
{
    uint32_t kind = (uint32_t) dt_random_below (&self->random, SIM_MOVES_CLAIM_KINDS + 1);
    kind = kind < SIM_MOVES_CLAIM_KINDS ? kind : SIM_MOVES_CLAIM_LOCK;
    sim_moves_call_t call = {
        .tree = tree, .claim = &client->claims[tree - self->trees][kind], .key = kind};
    if (kind == SIM_MOVES_CLAIM_LOCK) {
        s_use_lock (self, client, call);
    } else {
        s_use_key (self, client, call);
    }
}
