#include <fcntl.h>
#include <liburing.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include <zmq.h>

#include "tests/bench/floor_bench.h"

enum { SECTOR_BYTES = 512, FILE_BYTES = 8 << 20, LINKS_MAX = 2, CLIENT_PORT = 3 };

// A file that is overwritten in a circle, with one write at a time.
typedef struct {
    int fd;
    struct io_uring ring;
    size_t offset;
    size_t waiting_bytes;                // Received, and not yet being written.
    uint64_t received, written, durable; // The number of the last message in each stage.
} floor_log_t;

static _Alignas (4096) char s_content[FILE_BYTES];

static void s_open_log (floor_log_t *self, const char *file)
{
    *self = (floor_log_t){.fd = open (file, O_WRONLY | O_CREAT | O_DSYNC, 0600)};
    floor_require (self->fd >= 0, "cannot create the file");
    (void) fcntl (self->fd, F_SETFL, O_DIRECT); // Not every file system has it.
    memset (s_content, 'v', FILE_BYTES);
    floor_require (write (self->fd, s_content, FILE_BYTES) == FILE_BYTES, "cannot fill the file");
    const unsigned flags = IORING_SETUP_COOP_TASKRUN | IORING_SETUP_TASKRUN_FLAG;
    floor_require (io_uring_queue_init (2, &self->ring, flags) == 0,
                   "io_uring of Linux 5.19 or later is not available");
}

// Note the end of the current write, and start the next one.
static void s_advance_log (floor_log_t *self)
{
    struct io_uring_cqe *completion;
    if (self->written > self->durable && io_uring_peek_cqe (&self->ring, &completion) == 0) {
        floor_require ((uint64_t) completion->res == completion->user_data, "a write has failed");
        io_uring_cqe_seen (&self->ring, completion);
        self->durable = self->written;
    }
    if (self->written > self->durable || self->waiting_bytes == 0) {
        return;
    }
    size_t bytes = (self->waiting_bytes + SECTOR_BYTES - 1) / SECTOR_BYTES * SECTOR_BYTES;
    if (self->offset + bytes > FILE_BYTES) {
        self->offset = 0;
    }
    struct io_uring_sqe *request = io_uring_get_sqe (&self->ring);
    io_uring_prep_write (request, self->fd, s_content, (unsigned) bytes, self->offset);
    request->user_data = bytes;
    floor_require (io_uring_submit (&self->ring) == 1, "cannot start a write");
    self->offset += bytes;
    self->waiting_bytes = 0;
    self->written = self->received;
}

// Sleep until the disk or a link has something to do.
static void s_wait (const floor_log_t *log, floor_link_t **links, size_t count)
{
    struct pollfd items[LINKS_MAX + 1];
    for (size_t i = 0; i < count; i++) {
        if (links[i]->may_have_input) {
            return;
        }
        items[i] = (struct pollfd){.fd = links[i]->signal_fd, .events = POLLIN};
    }
    items[count] = (struct pollfd){.fd = log->ring.ring_fd, .events = POLLIN};
    (void) poll (items, count + 1, -1);
    for (size_t i = 0; i < count; i++) {
        links[i]->may_have_input = items[i].revents != 0;
    }
}

static _Noreturn void s_follow (floor_log_t *log, floor_link_t *entries, const char *leader_port)
{
    floor_link_t leader = floor_link_open (ZMQ_DEALER, leader_port, FLOOR_PEER_THREAD);
    uint64_t acknowledged = 0;
    while (true) {
        floor_head_t head;
        size_t bytes;
        // A follower that lags must not collect more than fits into its file.
        while (log->waiting_bytes < FILE_BYTES / 2 &&
               (bytes = floor_link_receive (entries, &head, ZMQ_DONTWAIT))) {
            log->received++;
            log->waiting_bytes += bytes;
            floor_require (head.number == log->received, "an entry is missing");
        }
        s_advance_log (log);
        if (acknowledged < log->durable) {
            acknowledged = log->durable;
            floor_link_send (&leader, (floor_head_t){.number = acknowledged}, FLOOR_ACK_BYTES);
        }
        s_wait (log, &entries, log->waiting_bytes < FILE_BYTES / 2 ? 1 : 0);
    }
}

static _Noreturn void s_lead (floor_log_t *log, floor_link_t *acks, char **ports)
{
    static floor_head_t unanswered[FLOOR_IN_FLIGHT_MAX];
    floor_link_t first = floor_link_open (ZMQ_DEALER, ports[1], FLOOR_PEER_THREAD);
    floor_link_t second = floor_link_open (ZMQ_DEALER, ports[2], FLOOR_PEER_THREAD);
    floor_link_t client = floor_link_open (ZMQ_ROUTER, ports[CLIENT_PORT], FLOOR_CLIENT_THREAD);
    uint64_t replicated = 0, answered = 0;
    while (true) {
        floor_head_t head;
        size_t bytes;
        while ((bytes = floor_link_receive (&client, &head, ZMQ_DONTWAIT))) {
            if (head.is_get) {
                floor_link_send (&client, head, (size_t) head.batch * FLOOR_VALUE_BYTES);
                continue;
            }
            unanswered[log->received++ % FLOOR_IN_FLIGHT_MAX] = head;
            log->waiting_bytes += bytes;
            head.number = log->received;
            floor_link_send (&first, head, bytes);
            floor_link_send (&second, head, bytes);
        }
        s_advance_log (log);
        while (floor_link_receive (acks, &head, ZMQ_DONTWAIT)) {
            replicated = head.number > replicated ? head.number : replicated;
        }
        while (answered < replicated && answered < log->durable) {
            head = unanswered[answered++ % FLOOR_IN_FLIGHT_MAX];
            floor_link_send (&client, head, (size_t) head.batch * FLOOR_DONE_BYTES);
        }
        s_wait (log, (floor_link_t *[]){&client, acks}, 2);
    }
}

void floor_node_run (int id, const char *file, char **ports)
{
    floor_log_t log;
    s_open_log (&log, file);
    floor_link_t peers = floor_link_open (ZMQ_ROUTER, ports[id], FLOOR_PEER_THREAD);
    if (id == 0) {
        s_lead (&log, &peers, ports);
    }
    s_follow (&log, &peers, ports[0]);
}
