#include "transport/peer/peer_refusal.h"

#include <inttypes.h>

#include "base/dt_error.h"
#include "base/dt_rejoin.h"
#include "transport/security/zap_rules.h"

#define MS(n) (INT64_C (1000000) * (n))

#define REFUSAL_EVERY_NS MS (100)
#define LOG_EVERY_NS     MS (10000)

enum { LASTING_PERIODS = 3 };

// Whether a limit permits one more now.
static bool s_permits (int64_t *next_ns, int64_t every_ns, int64_t now_ns)
{
    if (now_ns < *next_ns) {
        return false;
    }
    *next_ns = now_ns + every_ns;
    return true;
}

static void s_tell (const peer_links_t *links, const transport_route_t *route,
                    peer_refusal_code_t code, const char *text, uint64_t expected)
{
    dt_buffer_t frame = {0};
    peer_refusal_write (&frame, code, text, expected);
    links->port->send_refusal (links->port, route, frame.data, frame.bytes);
    dt_buffer_deinit (&frame);
}

// Unchanged settings keep naming the id that a node had before it rejoined, and a node that is back on
// its old disk is called by its newer id. Neither is a wrong address.
static bool s_has_rejoined (uint32_t called_id, uint64_t found_id)
{
    return found_id % DT_REJOIN_STEP == called_id % DT_REJOIN_STEP;
}

// --- senders that are no peers -------------------------------------------------------------------

static void s_log_foreign (const peer_links_t *links, peer_refusal_code_t code,
                           const peer_frame_t *frame)
{
    const peer_header_t *header = &frame->header;
    switch (code) {
    case PEER_REFUSAL_VERSION:
        dt_log_error (links->env, "peers",
                      "refused a node that speaks version %" PRIu64
                      " of the peer protocol: this node speaks version %d; run compatible versions",
                      frame->version, PEER_PROTOCOL_VERSION);
        break;
    case PEER_REFUSAL_CLUSTER:
        dt_log_error (links->env, "peers",
                      "refused node %" PRIu32 " of cluster %" PRIu64
                      ": this node belongs to cluster %" PRIu64
                      "; check the cluster ids and addresses in both configurations",
                      header->from, header->cluster_id, links->cluster_id);
        break;
    case PEER_REFUSAL_ADDRESSEE:
        if (header->from == links->node_id) {
            break; // This node has called itself, and reports that when the refusal arrives.
        }
        if (s_has_rejoined (header->to, links->node_id)) {
            break;
        }
        dt_log_error (links->env, "peers",
                      "refused node %" PRIu32 " because it mistook this node (node %" PRIu32
                      ") for node %" PRIu32 ". If this node replaces that one, run `dtctl node "
                      "replace %" PRIu32 " %" PRIu32 "`. Otherwise check the addresses in the "
                      "configuration of node %" PRIu32 ", unless addresses have just changed",
                      header->from, links->node_id, header->to, header->to, links->node_id,
                      header->from);
        break;
    case PEER_REFUSAL_CLAIMED:
        dt_log_error (links->env, "peers",
                      "node %" PRIu32
                      " is claimed by two processes: another process uses the same node id as this "
                      "one, and its messages are refused. Stop one of the two processes",
                      links->node_id);
        break;
    default:
        dt_log_error (links->env, "peers",
                      "received data that is not in the peer protocol; check what else connects to "
                      "the replicate endpoint");
        break;
    }
}

static peer_refusal_code_t s_judge_foreign (const peer_links_t *links, const peer_frame_t *frame,
                                            int rc, uint64_t *expected)
{
    const peer_header_t *header = &frame->header;
    *expected = 0;
    if (rc == DT_ERR_PROTOCOL_VERSION) {
        *expected = PEER_PROTOCOL_VERSION;
        return PEER_REFUSAL_VERSION;
    }
    if (rc != 0) {
        return PEER_REFUSAL_MALFORMED;
    }
    if (header->cluster_id != links->cluster_id) {
        *expected = links->cluster_id;
        return PEER_REFUSAL_CLUSTER;
    }
    if (header->to != links->node_id) {
        *expected = links->node_id;
        return PEER_REFUSAL_ADDRESSEE;
    }
    if (header->from == links->node_id) {
        *expected = links->boot_id;
        return PEER_REFUSAL_CLAIMED;
    }
    return 0;
}

bool peer_refuse_foreign (peer_refuser_t *self, const peer_links_t *links,
                          const transport_route_t *route, const peer_frame_t *frame, int rc,
                          int64_t now_ns)
{
    uint64_t expected;
    peer_refusal_code_t code = s_judge_foreign (links, frame, rc, &expected);
    if (code == 0) {
        return false;
    }
    if (s_permits (&self->refusal_ns[code], REFUSAL_EVERY_NS, now_ns)) {
        s_tell (links, route, code,
                "the message was refused; see the log of the node that refused it", expected);
    }
    if (s_permits (&self->log_ns[code], LOG_EVERY_NS, now_ns)) {
        s_log_foreign (links, code, frame);
    }
    return true;
}

// Count a refusal, and return whether the series has lasted too long to settle by itself. The time
// since its first refusal would not show that: a peer that restarts twice refuses briefly each time,
// and the second time may be before its new incarnation is known.
static bool s_lasts (const peer_links_t *links, peer_refusals_t *series, int64_t now_ns)
{
    if (series->periods == 0 || now_ns - series->last_ns > LOG_EVERY_NS) {
        *series = (peer_refusals_t){.period_ns = now_ns, .periods = 1};
    } else if (series->periods < LASTING_PERIODS &&
               now_ns - series->period_ns > links->dead_after_ns) {
        series->period_ns = now_ns;
        series->periods++;
    }
    series->last_ns = now_ns;
    return series->periods == LASTING_PERIODS;
}

// --- peers ---------------------------------------------------------------------------------------

void peer_refuse_life (peer_link_t *peer, const transport_route_t *route,
                       const peer_header_t *header, peer_life_t life, int64_t now_ns)
{
    if (life != PEER_LIFE_CLAIMED && life != PEER_LIFE_UNPROVEN) {
        return;
    }
    const peer_links_t *links = peer->links;
    bool claimed = life == PEER_LIFE_CLAIMED;
    if (s_permits (&peer->refusal_ns, REFUSAL_EVERY_NS, now_ns)) {
        s_tell (links, route, claimed ? PEER_REFUSAL_CLAIMED : PEER_REFUSAL_UNPROVEN,
                claimed ? "another process is already running with this node id"
                        : "no process answers at the address recorded for this node id",
                claimed ? peer->identity.boot_id : 0);
    }
    if (claimed && !peer_identity_insists (&peer->identity, header->boot_id, now_ns)) {
        return; // perhaps late frames of a life that is over: no reason to alarm anybody
    }
    if (!s_permits (&peer->refuse_log_ns, LOG_EVERY_NS, now_ns)) {
        return;
    }
    if (claimed) {
        dt_log_error (links->env, "peers",
                      "node %" PRIu32
                      " is claimed by two processes: one process (incarnation %016" PRIx64
                      ") answers at %s, and the other (incarnation %016" PRIx64
                      ") does not. Messages from the second process are refused; stop that process",
                      peer->node_id, peer->identity.boot_id,
                      peer->endpoint[0] ? peer->endpoint : "an unknown address", header->boot_id);
    } else {
        dt_log_error (links->env, "peers",
                      "refused messages from node %" PRIu32
                      " because it does not answer at %s; check that this is the node's address",
                      peer->node_id, peer->endpoint);
    }
}

// Mostly it has just not heard that it is known by its own key.
void peer_refuse_key (peer_link_t *peer, const transport_route_t *route, int64_t now_ns)
{
    if (s_permits (&peer->refusal_ns, REFUSAL_EVERY_NS, now_ns)) {
        s_tell (peer->links, route, PEER_REFUSAL_KEY,
                "a node with this id must authenticate with its own node key", 0);
    }
    if (s_lasts (peer->links, &peer->strange, now_ns) &&
        s_permits (&peer->refuse_log_ns, LOG_EVERY_NS, now_ns)) {
        dt_log_error (peer->links->env, "peers",
                      "refused a peer that claims to be node %" PRIu32
                      ": %s",
                      peer->node_id,
                      peer->who == ZAP_PLAIN_NODE
                          ? "its connection is not encrypted, but that node uses its own key"
                          : "it has the cluster key, but not that node's own key");
    }
}

void peer_advise_key (peer_link_t *peer, const transport_route_t *route, int64_t now_ns)
{
    if (s_permits (&peer->refusal_ns, LOG_EVERY_NS, now_ns)) {
        s_tell (peer->links, route, PEER_REFUSAL_KEY,
                "a newer node key is recorded for this node id", 0);
    }
}

void peer_disbelieve (peer_link_t *peer, int64_t now_ns)
{
    if (s_permits (&peer->refuse_log_ns, LOG_EVERY_NS, now_ns)) {
        dt_log_warn (peer->links->env, "peers",
                     "ignoring node %" PRIu32 ": it is not a member of any of this node's groups, "
                                              "and no other member reports that it is",
                     peer->node_id);
    }
}

void peer_refused_us (peer_link_t *peer, const uint8_t *data, size_t bytes, int64_t now_ns)
{
    peer_refusal_t refusal;
    if (peer_refusal_read (data, bytes, &refusal) != 0) {
        return;
    }
    peer->astray |= refusal.code == PEER_REFUSAL_CLUSTER || refusal.code == PEER_REFUSAL_ADDRESSEE;
    if (refusal.code == PEER_REFUSAL_KEY && peer->links->port->prove) {
        peer->may_know_our_key = true;
        peer->links->port->prove (peer->links->port, peer->node_id);
    }
    // A claim may be of this node's last life, which others still believe in.
    bool settles = refusal.code == PEER_REFUSAL_CLAIMED || refusal.code == PEER_REFUSAL_KEY;
    if ((settles && !s_lasts (peer->links, &peer->claimed, now_ns)) ||
        !s_permits (&peer->refused_log_ns, LOG_EVERY_NS, now_ns)) {
        return;
    }
    const peer_links_t *links = peer->links;
    switch (refusal.code) {
    case PEER_REFUSAL_CLUSTER:
        dt_log_error (links->env, "peers",
                      "node %" PRIu32 " at %s refuses this node: it belongs to cluster %" PRIu64
                      ", but this node belongs to cluster %" PRIu64 "; check both configurations",
                      peer->node_id, peer->endpoint, refusal.expected, links->cluster_id);
        break;
    case PEER_REFUSAL_ADDRESSEE:
        if (s_has_rejoined (peer->node_id, refusal.expected)) {
            break;
        }
        if (refusal.expected == links->node_id) {
            dt_log_warn (links->env, "peers",
                         "this node has the address of node %" PRIu32 ", %s. If it replaces that "
                         "node, run `dtctl node replace %" PRIu32 " %" PRIu32 "`. Otherwise check "
                         "the addresses in the configuration",
                         peer->node_id, peer->endpoint, peer->node_id, links->node_id);
            break;
        }
        dt_log_error (links->env, "peers",
                      "the node at %s refuses this node: that address belongs to node %" PRIu64
                      ", not node %" PRIu32 "; check the addresses in the configuration",
                      peer->endpoint, refusal.expected, peer->node_id);
        break;
    case PEER_REFUSAL_CLAIMED:
        dt_log_error (links->env, "peers",
                      "node %" PRIu32 " refuses this node: node %" PRIu32
                      " is claimed by two processes, and the other process (incarnation %016" PRIx64
                      ") answers at the address recorded for that node id; stop one of the two",
                      peer->node_id, links->node_id, refusal.expected);
        break;
    case PEER_REFUSAL_UNPROVEN:
        dt_log_error (links->env, "peers",
                      "node %" PRIu32 " refuses this node: nobody answers at the address that the "
                                      "cluster has recorded for node %" PRIu32
                      ", or at any that this node has offered; check the firewall, and the settings "
                      "members, replicate and advertise-peer",
                      peer->node_id, links->node_id);
        break;
    case PEER_REFUSAL_KEY:
        dt_log_error (links->env, "peers",
                      "node %" PRIu32 " refuses this node: the group knows node %" PRIu32
                      " by another key than that in node.key in this node's data directory. "
                      "If this node was removed from the cluster, stop it. If its node.key file "
                      "was lost, restore the file, or replace the node with one that has a new id "
                      "(dtctl member replace)",
                      peer->node_id, links->node_id);
        break;
    case PEER_REFUSAL_VERSION:
        dt_log_error (
            links->env, "peers",
            "node %" PRIu32 " at %s refuses this node: it speaks version %" PRIu64
            " of the peer protocol, and this node speaks version %d; run compatible versions",
            peer->node_id, peer->endpoint, refusal.expected, PEER_PROTOCOL_VERSION);
        break;
    default:
        dt_log_error (
            links->env, "peers", "node %" PRIu32 " at %s refuses this node (%s, code %" PRIu64 ")",
            peer->node_id, peer->endpoint, peer_refusal_name (refusal.code), refusal.code);
        break;
    }
}
