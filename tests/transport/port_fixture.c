#include "tests/transport/port_fixture.h"

#include <check.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <zmq.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "transport/transport_context.h"
#include "transport/zmtp/port_zmtp.h"

#ifdef PORT_ZMTP
const bool port_fixture_own = true;
#else
const bool port_fixture_own = false;
#endif

// libzmq is not built with the sanitizer and hands memory over by ways it does not see; what our
// own code does is still watched.
const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

dt_env_t port_fixture_env;
void *port_fixture_context;
transport_port_t *port_fixture_port;
char port_fixture_log[4096]; // what was logged in this test

static void s_take_log (const dt_env_t *self, dt_log_level_t level, const char *line)
{
    (void) self;
    (void) level;
    size_t used = strlen (port_fixture_log);
    snprintf (port_fixture_log + used, sizeof port_fixture_log - used, "%s\n", line);
}

int port_fixture_new (transport_port_t **port, const char *endpoint, port_zmq_options_t options)
{
    const port_zmq_listener_t listener = {.endpoint = endpoint};
    options.listeners = &listener;
    options.listeners_count = 1;
    return port_fixture_own
               ? port_zmtp_new (port, &port_fixture_env, &options)
               : port_zmq_new (port, port_fixture_context, &port_fixture_env, &options);
}

const char *port_fixture_endpoint (void)
{
    return port_fixture_own ? port_zmtp_endpoint (port_fixture_port, 0)
                            : port_zmq_endpoint (port_fixture_port, 0);
}

void port_fixture_open (const char *endpoint, port_zmq_options_t options)
{
    ck_assert_int_eq (port_fixture_new (&port_fixture_port, endpoint, options), 0);
}

void port_fixture_setup (void)
{
    port_fixture_log[0] = 0;
    dt_env_posix_init (&port_fixture_env, STDERR_FILENO, DT_LOG_INFO);
    port_fixture_env.log = s_take_log;
    port_fixture_context = transport_zmq_context_new (&port_fixture_env, 1, 64);
    ck_assert_ptr_nonnull (port_fixture_context);
    port_fixture_open ("tcp://127.0.0.1:*", (port_zmq_options_t){0});
}

void port_fixture_teardown (void)
{
    if (port_fixture_port) {
        port_fixture_port->close (&port_fixture_port);
        ck_assert_ptr_null (port_fixture_port);
    }
    zmq_ctx_term (port_fixture_context);
}

void *port_fixture_client_at (const char *endpoint, int type)
{
    void *client = zmq_socket (port_fixture_context, type);
    int zero = 0, wait = WAIT_MS;
    zmq_setsockopt (client, ZMQ_LINGER, &zero, sizeof zero);
    zmq_setsockopt (client, ZMQ_RCVTIMEO, &wait, sizeof wait);
    zmq_setsockopt (client, ZMQ_SNDTIMEO, &wait, sizeof wait);
    ck_assert_int_eq (zmq_connect (client, endpoint), 0);
    return client;
}

void *port_fixture_client (int type)
{
    return port_fixture_client_at (port_fixture_endpoint (), type);
}

int port_fixture_receive (transport_message_t *message)
{
    for (;;) {
        int rc = port_fixture_port->receive (port_fixture_port, message);
        if (rc != DT_ERR_AGAIN) {
            return rc;
        }
        zmq_pollitem_t item = {
            .socket = port_fixture_port->poll_socket (port_fixture_port, 0),
            .fd = port_fixture_own ? port_fixture_port->poll_fd (port_fixture_port) : -1,
            .events = ZMQ_POLLIN,
        };
        ck_assert_int_eq (zmq_poll (&item, 1, WAIT_MS), 1);
    }
}

int port_fixture_client_receive (void *client, void *data, size_t bytes)
{
    transport_message_t message;
    int rc, tries = 0;
    while ((rc = zmq_recv (client, data, bytes, ZMQ_DONTWAIT)) < 0 && ++tries < WAIT_MS) {
        ck_assert_int_eq (port_fixture_port->receive (port_fixture_port, &message), DT_ERR_AGAIN);
        zmq_poll (&(zmq_pollitem_t){.socket = client, .events = ZMQ_POLLIN}, 1, 1);
    }
    return rc;
}

int port_fixture_send (const transport_route_t *route, bool delimiter, const void *data,
                       size_t bytes)
{
    dt_buffer_t body = {0};
    dt_buffer_append (&body, data, bytes);
    int rc = port_fixture_port->send (port_fixture_port, route, delimiter, &body);
    ck_assert_uint_eq (body.bytes, rc == 0 ? 0 : bytes);
    dt_buffer_deinit (&body);
    return rc;
}
