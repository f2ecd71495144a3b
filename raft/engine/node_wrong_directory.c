#include "raft/engine/node_wrong_directory.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "raft/engine/node_file.h"
#include "transport/peer/peer_port_zmq.h"
#include "transport/peer/peer_protocol.h"

#define MARK_NAME "wrong-directory"
#define LISTEN_NS INT64_C (1200000000) // Peers redial once a second at least (peer_port_zmq.c).
#define POLL_NS   10000000

static const char s_part[] = "node"; // in log lines

static void s_log_remedy (const dt_env_t *env)
{
    dt_log_error (
        env, s_part,
        "if the original data directory is lost, replace this node with one that has a new id "
        "(dtctl member replace). If a majority of the nodes lost their data directories, restore a "
        "new cluster from an intact node's directory (dtd --restore DIR). If this node is new, "
        "empty its data directory, and give it `seed` to join that cluster, or another `replicate` "
        "endpoint to stay apart");
}

void node_wrong_directory_mark (const node_config_t *config, const dt_env_t *env,
                                uint32_t witness_id)
{
    dt_log_error (
        env, s_part,
        "node %u reports that the group knows this node by another data directory: start it with "
        "that one. The current data directory, %s, was created later than the original and does "
        "not have the cluster's data or access rules, so this node is stopping",
        witness_id, config->data_dir);
    s_log_remedy (env);
    dt_buffer_t text = {0};
    dt_buffer_printf (&text,
                      "Node %u reported that this is not the original data directory of node %u.\n",
                      witness_id, config->node_id);
    if (node_file_write (node_config_data_dir (config), MARK_NAME, &text) != 0) {
        dt_log_error (env, s_part, "cannot write %s/" MARK_NAME ": %s; do not restart this node",
                      config->data_dir, strerror (errno));
    }
    dt_buffer_deinit (&text);
}

int node_wrong_directory_listen (const node_config_t *config, const dt_env_t *env,
                                 peer_port_t *port)
{
    for (const int64_t end_ns = env->now_ns (env) + LISTEN_NS;;) {
        const bool is_late = env->now_ns (env) >= end_ns;
        transport_message_t message;
        if (port->receive (port, &message) == 0) {
            peer_frame_t frame;
            const bool is_called = peer_frame_read (&frame, message.data, message.bytes) == 0 &&
                                   peer_header_calls (&frame.header, config->node_id);
            transport_message_release (&message);
            if (is_called) {
                node_wrong_directory_mark (config, env, frame.header.from);
                return DT_ERR_FOREIGN;
            }
        } else {
            (void) nanosleep (&(struct timespec){.tv_nsec = POLL_NS}, NULL);
        }
        if (is_late) {
            peer_port_zmq_hand_over (port);
            return 0;
        }
    }
}

int node_wrong_directory_check (const node_config_t *config, const dt_env_t *env)
{
    char path[PATH_MAX + sizeof MARK_NAME];
    snprintf (path, sizeof path, "%s/" MARK_NAME, config->data_dir);
    if (access (path, F_OK) != 0) {
        return 0;
    }
    dt_log_error (
        env, s_part,
        "cannot start because this is not the node's original data directory. The file %s records "
        "that the group knows this node by another data directory: start it with that one",
        path);
    s_log_remedy (env);
    return DT_ERR_FOREIGN;
}
