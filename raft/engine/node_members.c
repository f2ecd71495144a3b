#include "raft/engine/node_members.h"

#include <string.h>

#include "base/dt_error.h"
#include "base/dt_quantity.h"
#include "transport/protocol/protocol_endpoint.h"

static int s_fail (const char **why, const char *text)
{
    *why = text;
    return DT_ERR_USAGE;
}

// etcd's lists have commas between the nodes, ours one between the endpoints of each.
static const char s_separators[] = " \t\r\n,";

// A part of the list: what stands between separators.
typedef struct {
    const char *start;
    size_t bytes; // 0: the list is at its end
} s_part_t;

static s_part_t s_next (s_part_t part)
{
    const char *start = part.start + part.bytes;
    start += strspn (start, s_separators);
    return (s_part_t){start, strcspn (start, s_separators)};
}

// Read an endpoint that others can be told to go to.
static int s_read_endpoint (s_part_t part, char endpoint[RAFT_ENDPOINT_BYTES_MAX + 1],
                            const char **why)
{
    const char *reason =
        protocol_endpoint_read (part.start, part.bytes, endpoint, RAFT_ENDPOINT_BYTES_MAX + 1);
    if (reason) {
        return s_fail (why,
                       "a node needs two endpoints, one for other nodes and one for clients, like "
                       "tcp://host:port (or ipc://@name on one machine), each of at most 95 bytes");
    }
    if (!protocol_endpoint_is_address (endpoint, strlen (endpoint))) {
        return s_fail (why,
                       "other machines cannot connect to this address; use the machine's name or "
                       "address, like 1=tcp://10.0.0.1:9331,tcp://10.0.0.1:9332 (you need not "
                       "change the listen addresses in the settings `replicate` and `service`)");
    }
    return 0;
}

// Read "ID=PEER" and the part behind it, "SERVICE", to which *part moves.
static int s_read_node (s_part_t *part, raft_node_info_t *node, const char **why)
{
    const char *place = part->start;
    uint64_t id;
    if (dt_quantity_digits (&place, UINT32_MAX, &id) != 0 || *place != '=' || id == 0) {
        return s_fail (why,
                       "write a node as 1=tcp://host:9331,tcp://host:9332; node ids start at 1");
    }
    *node = (raft_node_info_t){.id = (raft_node_id_t) id};
    place++;
    int rc = s_read_endpoint ((s_part_t){place, part->bytes - (size_t) (place - part->start)},
                              node->peer, why);
    if (rc == 0) {
        *part = s_next (*part);
        rc = s_read_endpoint (*part, node->service, why);
    }
    return rc;
}

static int s_add (const raft_node_info_t *node, bool observer, raft_config_t *config,
                  const char **why)
{
    if (raft_config_is_member (config, node->id)) {
        return s_fail (why, "the same node is listed twice");
    }
    raft_node_list_t *list = observer ? &config->observers : &config->voters;
    if (!raft_node_list_add (list, node->id) || !raft_config_describe (config, node)) {
        return s_fail (why, "more than 32 nodes");
    }
    return 0;
}

int node_members_parse (const char *text, bool observers, raft_config_t *config, const char **at,
                        const char **why)
{
    for (s_part_t part = s_next ((s_part_t){text, 0}); part.bytes > 0; part = s_next (part)) {
        raft_node_info_t node;
        *at = part.start;
        int rc = s_read_node (&part, &node, why);
        if (rc == 0) {
            rc = s_add (&node, observers, config, why);
        }
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}
