#include "transport/peer/peer_vacancy_zmq.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <zmq.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/peer/peer_protocol.h"
#include "transport/peer/peer_seed_zmq.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/security/curve_zmq.h"
#include "transport/zmq_edge.h"

enum { FRAME_BYTES_MAX = 64 * 1024, FRAMES_MAX = 4 };

struct peer_vacancy {
    peer_vacancy_options_t options; // Its endpoint and pair are valid only at the start.
    void *context;
    void *socket; // A ROUTER. It belongs to the thread while that runs.
    pthread_t thread;
    bool has_thread;
};

static void s_on_frame (const peer_vacancy_t *self, zmq_msg_t *route, zmq_msg_t *body)
{
    const peer_vacancy_options_t *options = &self->options;
    peer_frame_t frame;
    uint64_t directory_id;
    if (peer_frame_read (&frame, zmq_msg_data (body), zmq_msg_size (body)) != 0) {
        return;
    }
    if (!peer_seed_read (&frame, &directory_id)) {
        if (frame.header.cluster_id == options->cluster_id) {
            options->on_caller (options->argument, frame.header.from);
        }
        return;
    }
    dt_buffer_t answer = {0};
    peer_header_write (
        &answer, &(peer_header_t){.from = options->node_id, .to = frame.header.from, .boot_id = 1});
    peer_part_write (&answer, 0, PEER_LINK_SEED_ANSWER, 0, PEER_SEED_NIL_BYTES);
    msgpack_write_nil (&answer);
    if (zmq_edge_send (self->socket, zmq_msg_data (route), zmq_msg_size (route), ZMQ_SNDMORE) >=
        0) {
        (void) zmq_edge_send (self->socket, answer.data, answer.bytes, 0); // The node asks again.
    }
    dt_buffer_deinit (&answer);
}

static void *s_run (void *argument)
{
    const peer_vacancy_t *self = argument;
    zmq_msg_t route, body;
    zmq_msg_init (&route);
    zmq_msg_init (&body);
    for (zmq_msg_t *next = &route;;) {
        if (zmq_msg_recv (next, self->socket, 0) < 0) {
            if (errno != EINTR) {
                break;
            }
        } else if (zmq_msg_more (next)) {
            next = &body;
        } else {
            s_on_frame (self, &route, &body);
            next = &route;
        }
    }
    zmq_msg_close (&body);
    zmq_msg_close (&route);
    return NULL;
}

static int s_configure (peer_vacancy_t *self)
{
    const zmq_edge_option_t integers[] = {
        {ZMQ_LINGER, 0},          {ZMQ_SNDTIMEO, 0},         {ZMQ_SNDHWM, FRAMES_MAX},
        {ZMQ_RCVHWM, FRAMES_MAX}, {ZMQ_HANDSHAKE_IVL, 3000},
    };
    const int zmq_errno = zmq_edge_configure (self->socket, integers,
                                              sizeof integers / sizeof *integers, FRAME_BYTES_MAX);
    return zmq_errno || !self->options.pair ? zmq_errno
                                            : curve_zmq_listen (self->socket, self->options.pair);
}

int peer_vacancy_new (peer_vacancy_t **self_p, const peer_vacancy_options_t *options,
                      const dt_env_t *env)
{
    peer_vacancy_t *self = dt_zalloc (1, sizeof *self);
    char bound[ZMQ_EDGE_ENDPOINT_BYTES_MAX];
    self->options = *options;
    self->context = zmq_ctx_new ();
    self->socket = self->context ? zmq_socket (self->context, ZMQ_ROUTER) : NULL;
    int rc = self->socket
                 ? zmq_edge_bind (self->socket, env, options->endpoint, s_configure (self), bound)
                 : zmq_edge_bind_failed (env, options->endpoint, errno);
    if (rc == 0) {
        self->has_thread = pthread_create (&self->thread, NULL, s_run, self) == 0;
        rc = self->has_thread ? 0 : DT_ERR_IO;
    }
    if (rc != 0) {
        peer_vacancy_destroy (&self);
        return rc;
    }
    *self_p = self;
    return 0;
}

void peer_vacancy_destroy (peer_vacancy_t **self_p)
{
    peer_vacancy_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    if (self->has_thread) {
        zmq_ctx_shutdown (self->context);
        pthread_join (self->thread, NULL);
    }
    if (self->socket) {
        zmq_close (self->socket);
    }
    if (self->context) {
        zmq_ctx_term (self->context);
    }
    free (self);
}
