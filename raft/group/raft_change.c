#include "raft/group/raft_change.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_endpoint.h"
#include "transport/protocol/protocol_hello.h"

_Static_assert((int) RAFT_CONFIG_NODES_MAX == (int) PROTOCOL_MEMBERS_MAX, "one list");
_Static_assert((int) RAFT_ENDPOINT_BYTES_MAX == (int) PROTOCOL_ENDPOINT_BYTES_MAX, "one text");

enum { SKIP_DEPTH = MSGPACK_REQUEST_DEPTH_MAX - 2 };

static void s_read_ids (msgpack_cursor_t *cursor, raft_node_list_t *list)
{
    uint32_t count = msgpack_cursor_array (cursor);
    for (uint32_t i = 0; i < count && cursor->rc == 0; i++) {
        uint64_t id = msgpack_cursor_uint_max (cursor, UINT32_MAX);
        if (!raft_node_list_add (list, (raft_node_id_t) id)) {
            msgpack_cursor_fail (cursor); // 0, twice, or one too many
        }
    }
}

static void s_read_nodes (msgpack_cursor_t *cursor, raft_plan_t *plan)
{
    uint32_t count = msgpack_cursor_array (cursor);
    for (uint32_t i = 0; i < count && cursor->rc == 0; i++) {
        raft_node_info_t node = {0};
        uint32_t elements = msgpack_cursor_array (cursor);
        node.id = (raft_node_id_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
        protocol_text_read (cursor, node.peer, sizeof node.peer);
        protocol_text_read (cursor, node.service, sizeof node.service);
        if (elements < 3 || !raft_config_describe (&plan->config, &node)) {
            msgpack_cursor_fail (cursor);
        }
        // Version 0.1.0 ignored the fourth element, so it counts only if it is the id of a node.
        msgpack_cursor_t ahead = *cursor;
        uint64_t succeeds = elements > 3 ? msgpack_cursor_uint_max (&ahead, UINT32_MAX) : 0;
        if (succeeds != 0) {
            plan->successor = node.id;
            plan->succeeds = (raft_node_id_t) succeeds;
        }
        for (; elements > 3 && cursor->rc == 0; elements--) {
            msgpack_cursor_skip (cursor, SKIP_DEPTH);
        }
    }
}

const char *raft_change_read (msgpack_slice_t body, raft_plan_t *plan)
{
    *plan = (raft_plan_t){0};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    s_read_ids (&cursor, &plan->config.voters);
    s_read_ids (&cursor, &plan->config.observers);
    s_read_nodes (&cursor, plan);
    if (elements > 3 && !msgpack_cursor_take_nil (&cursor)) {
        plan->flags = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    }
    if (elements > 4) {
        plan->settings = msgpack_cursor_object (&cursor, SKIP_DEPTH);
    }
    // Without RETURN, group_add lets this place hold anything. The form of config_prepare was
    // checked when the request arrived.
    if (elements > 5 && msgpack_cursor_kind (&cursor) == MSGPACK_KIND_UINT) {
        plan->index = msgpack_cursor_uint (&cursor);
        elements--;
    }
    for (; elements > 5 && cursor.rc == 0; elements--) {
        msgpack_cursor_skip (&cursor, SKIP_DEPTH);
    }
    raft_config_forget_strangers (&plan->config);
    return elements >= 3 && msgpack_cursor_finished (&cursor) &&
                   raft_config_validate (&plan->config) == 0
               ? NULL
               : "invalid configuration: it needs at least one voter, unique node ids of 1 or "
                 "more, and endpoints of at most 95 bytes";
}

void raft_change_write (dt_buffer_t *body, const raft_config_t *config, uint32_t flags,
                        uint64_t index)
{
    msgpack_write_array (body, index ? 6 : config->settings.given ? 5 : 4);
    protocol_ids_write (body, config->voters.ids, config->voters.count);
    protocol_ids_write (body, config->observers.ids, config->observers.count);
    msgpack_write_array (body, config->nodes_count);
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        const raft_node_info_t *node = &config->nodes[i];
        protocol_place_write (body, node->id, node->peer, node->service, 0);
    }
    msgpack_write_uint (body, flags);
    if (index || config->settings.given) {
        protocol_settings_write (body, &config->settings);
    }
    if (index) {
        msgpack_write_uint (body, index);
    }
}

// One that is alone needs no address; two may share one, when a machine gets a new id in the place
// of the one whose disk it lost. What the group has already is no reason to refuse something else.
const char *raft_change_judge (const raft_config_t *config, const raft_config_t *now)
{
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        const raft_node_info_t *node = &config->nodes[i];
        const raft_node_info_t *known = now ? raft_config_node (now, node->id) : NULL;
        const char *const endpoints[] = {node->peer, node->service};
        const char *const before[] = {known ? known->peer : "", known ? known->service : ""};
        for (int j = 0; j < 2; j++) {
            if (strcmp (endpoints[j], before[j]) != 0 && *endpoints[j] &&
                !protocol_endpoint_is_address (endpoints[j], strlen (endpoints[j]))) {
                return "invalid node address: an address looks like tcp://HOST:PORT and must be "
                       "reachable from the other nodes";
            }
        }
        if (!*node->peer && config->nodes_count > 1) {
            return "a member of the group has no address for peer traffic yet; set one with dtctl "
                   "member add ID --peer ENDPOINT --service ENDPOINT";
        }
    }
    return NULL;
}

static bool s_is_at (const raft_node_info_t *node, const char *endpoint)
{
    return *endpoint &&
           (strcmp (node->peer, endpoint) == 0 || strcmp (node->service, endpoint) == 0);
}

static bool s_lives (const raft_core_t *core, raft_node_id_t id)
{
    raft_peer_status_t peers[RAFT_CONFIG_NODES_MAX];
    uint32_t count = raft_core_peers (core, peers, RAFT_CONFIG_NODES_MAX);
    for (uint32_t i = 0; i < count && i < RAFT_CONFIG_NODES_MAX; i++) {
        if (peers[i].id == id) {
            return peers[i].active;
        }
    }
    raft_status_t status;
    raft_core_status (core, &status);
    return status.role == RAFT_LEADER && status.leader == id;
}

// Where a member is looked for. The book can know an address that the configuration does not record.
static raft_node_info_t s_resolve (const raft_node_info_t *member, peer_book_t *book)
{
    raft_node_info_t node = *member;
    if (node.directory_id != 0) {
        (void) peer_book_resolve (book, node.id, node.directory_id, node.peer, node.service);
    }
    return node;
}

// The others would look for the newcomer and find the member that is there, for good. A silent one
// may have lost its disk, and its machine comes back under a new id.
const char *raft_change_judge_places (const raft_config_t *config, const raft_core_t *core,
                                      peer_book_t *book)
{
    const raft_config_at_t *now = raft_core_config (core);
    for (uint32_t i = 0; now && i < config->nodes_count; i++) {
        const raft_node_info_t *node = &config->nodes[i];
        const raft_node_info_t *known = raft_config_node (&now->config, node->id);
        const raft_node_info_t before = known ? s_resolve (known, book) : (raft_node_info_t){0};
        const char *peer = strcmp (before.peer, node->peer) == 0 ? "" : node->peer;
        const char *service = strcmp (before.service, node->service) == 0 ? "" : node->service;
        for (uint32_t j = 0; j < config->nodes_count; j++) {
            const raft_node_info_t *other = &config->nodes[j];
            if (j != i && (s_is_at (other, peer) || s_is_at (other, service)) &&
                s_lives (core, other->id)) {
                return "another member is at that address and is running; run dtctl members to see "
                       "which addresses are in use";
            }
        }
    }
    return NULL;
}

// --- config_get ----------------------------------------------------------------------------------

// peer: what the leader knows of it; NULL: nothing.
static void s_tell_member (dt_buffer_t *body, const raft_node_info_t *node,
                           const raft_peer_status_t *peer)
{
    protocol_status_open (body, (peer ? 12 + peer->disk_full + peer->lacks_memory : 4) +
                                    (node->succeeds != 0));
    protocol_status_add_uint (body, "id", node->id);
    protocol_status_add_text (body, "peer", node->peer);
    protocol_status_add_text (body, "service", node->service);
    protocol_status_add_uint (body, "directory", node->directory_id);
    if (node->succeeds) {
        protocol_status_add_uint (body, "succeeds", node->succeeds);
    }
    if (peer) {
        protocol_status_add_text (body, "state",
                                  peer->outdated  ? "outdated"
                                  : peer->differs ? "differs"
                                                  : raft_peer_state_name (peer->state));
        protocol_status_add_bool (body, "active", peer->active);
        protocol_status_add_bool (body, "repairing", peer->repairing);
        protocol_status_add_uint (body, "match", peer->match);
        protocol_status_add_uint (body, "next", peer->next);
        protocol_status_add_uint (body, "last", peer->last);
        protocol_status_add_uint (body, "applied", peer->applied);
        protocol_status_add_uint (body, "in_flight", peer->in_flight_bytes);
        if (peer->disk_full) {
            protocol_status_add_bool (body, "disk_full", true);
        }
        if (peer->lacks_memory) {
            protocol_status_add_bool (body, "lacks_memory", true);
        }
    }
}

static void s_tell_members (dt_buffer_t *body, const raft_core_t *core, const raft_config_t *config)
{
    raft_peer_status_t peers[RAFT_CONFIG_NODES_MAX];
    uint32_t count = raft_core_peers (core, peers, RAFT_CONFIG_NODES_MAX);
    count = count < RAFT_CONFIG_NODES_MAX ? count : RAFT_CONFIG_NODES_MAX;
    msgpack_write_text (body, "members");
    msgpack_write_array (body, config->nodes_count);
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        uint32_t at = 0;
        while (at < count && peers[at].id != config->nodes[i].id) {
            at++;
        }
        s_tell_member (body, &config->nodes[i], at < count ? &peers[at] : NULL);
    }
}

// Who answers linearizable reads beside the leader, as that knows.
static void s_tell_readers (dt_buffer_t *body, const raft_core_t *core)
{
    raft_peer_status_t peers[RAFT_CONFIG_NODES_MAX];
    uint32_t count = raft_core_peers (core, peers, RAFT_CONFIG_NODES_MAX);
    uint32_t ids[RAFT_CONFIG_NODES_MAX];
    uint32_t readers = 0;
    for (uint32_t i = 0; i < count && i < RAFT_CONFIG_NODES_MAX; i++) {
        if (peers[i].reads) {
            ids[readers++] = peers[i].id;
        }
    }
    msgpack_write_text (body, "readers");
    protocol_ids_write (body, ids, readers);
}

void raft_change_tell (dt_buffer_t *body, const raft_core_t *core, const group_settings_t *presets,
                       peer_book_t *book)
{
    const raft_config_at_t *at = raft_core_config (core);
    raft_config_t *config = dt_memdup (&at->config, sizeof *config);
    for (raft_node_info_t *node = config->nodes; node < config->nodes + config->nodes_count; node++) {
        *node = s_resolve (node, book);
    }
    const struct {
        const char *name;
        const raft_node_list_t *list;
    } lists[] = {
        {"voters", &config->voters},
        {"observers", &config->observers},
        {"next_voters", &config->next_voters},
        {"next_observers", &config->next_observers},
    };
    raft_status_t status;
    raft_core_status (core, &status);
    protocol_status_open (body, 12);
    protocol_status_add_uint (body, "index", at->index);
    protocol_status_add_uint (body, "term", status.hard_state.term);
    protocol_status_add_uint (body, "leader", status.leader);
    protocol_status_add_bool (body, "joint", raft_config_is_joint (config));
    protocol_status_add_bool (body, "auto_commit", config->auto_commit);
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        msgpack_write_text (body, lists[i].name);
        protocol_ids_write (body, lists[i].list->ids, lists[i].list->count);
        for (uint32_t j = 0; j < lists[i].list->count;
             j++) { // who was never described is told, too
            raft_node_id_t id = lists[i].list->ids[j];
            if (!raft_config_node (config, id)) {
                raft_config_describe (config, &(raft_node_info_t){.id = id});
            }
        }
    }
    s_tell_members (body, core, config);
    s_tell_readers (body, core);
    group_settings_t settings = group_settings_in_force (&config->settings, presets);
    const group_setting_row_t *sessions = &group_settings_table[GROUP_SETTING_SESSIONS_MAX];
    if (config->level >= sessions->level && !group_settings_has (&settings, GROUP_SETTING_SESSIONS_MAX)) {
        settings.values[GROUP_SETTING_SESSIONS_MAX] = sessions->preset; // No node's value counts.
    }
    msgpack_write_text (body, "settings");
    protocol_settings_write_list (body, &settings);
    free (config);
}
