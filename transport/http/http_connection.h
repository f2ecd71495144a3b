// http_connection - one socket of an HTTP server. Private to transport/http; only on the loop's thread.

#ifndef HTTP_CONNECTION_H
#define HTTP_CONNECTION_H

#include "transport/http/http_server.h"
#include "transport/tcp/tcp_listen.h"

//     HEAD -> HELD <-> BODY        The handler holds the request in HELD, BODY and STREAM.
//      ^       |
//      |       +----> STREAM
//      |       v        |
//      +--- SENDING <---+
//              v
//           LINGER                 What still arrives is discarded, so that no reset overtakes the answer.
typedef enum {
    HTTP_AT_HEAD,
    HTTP_AT_HELD,
    HTTP_AT_BODY,
    HTTP_AT_STREAM,
    HTTP_AT_SENDING,
    HTTP_AT_LINGER,
} http_stage_t;

typedef struct http_connection {
    http_request_t request; // It comes first, so that a request is also its connection.
    tcp_source_t source;    // Its fd is -1 once the socket has been closed.
    http_server_t *server;
    tcp_tls_link_t *tls; // NULL: plain.
    http_stage_t stage;
    uint32_t events;              // That the loop waits for.
    tcp_timer_t timer;            // It closes the socket.
    bool is_due;                  // It will advance at the end of this turn.
    bool has_spoken;              // A byte of a request has arrived.
    bool has_ended;               // The client will send nothing more.
    bool closes;                  // After this answer.
    bool owes_gone, owes_drained; // Events that the handler has yet to get.

    dt_buffer_t in;         // It has arrived, and has not been read.
    size_t seen;            // So much of `in` holds no complete head.
    size_t head_bytes;      // Of the request.
    size_t handshake_bytes; // Received before has_spoken.
    http_claim_t claim;     // For the head and body.
    dt_buffer_t out;        // To be sent, from `sent` on.
    size_t sent;
    dt_buffer_t sealed; // Encrypted, and to be sent before `out`.

    http_owner_t owner; // Of the connection and its unsent bytes. A stranger's is all zeros.
    uint64_t unsent;    // What counts as the owner's answers.
    size_t weight;      // A stranger counts as so many connections.
    int64_t since_ms;   // When it became a stranger.
    TAILQ_ENTRY (http_connection) link, stranger;
} http_connection_t;

struct http_server {
    tcp_source_t listener; // It comes first, so that its handler finds the server.
    http_options_t options;
    tcp_tls_t *tls; // Borrowed. NULL: plain.
    const dt_env_t *env;
    char address[TCP_ADDRESS_BYTES];
    http_loop_t *loop;
    tcp_timer_t pause; // It runs while no connections are accepted.
    bool stops;
    TAILQ_HEAD (, http_connection) connections, strangers; // The oldest come first.
    size_t strangers_weight;
    int64_t handshake_ms; // The last turn that has made a step of a handshake.
    http_line_t bodies;
    dt_buffer_t plain;      // Scratch space for what has been decrypted.
    uint8_t raw[64 * 1024]; // Scratch space for what has been received.
};

// Serve an accepted socket, which the connection owns.
void http_connection_open (http_server_t *server, int fd);

// Close the socket. The connection is freed later, once no handler holds its request.
void http_connection_close (http_connection_t *self);

// The server stops.
void http_connection_stop (http_connection_t *self);

// Set what a connection counts as among the strangers; 0: it is not one. If they now have more than their
// part, the oldest others are closed.
void http_server_weigh (http_server_t *self, http_connection_t *connection, size_t weight);

#endif // HTTP_CONNECTION_H
