// sqlite_bench - the writers of scripts/bench-sqlite, and dqlite's nodes.
//
//     sqlite_bench dongting|dqlite ADDRESS WRITERS SECONDS     prints the inserts and their rate
//     sqlite_bench serve ID DIRECTORY ADDRESS FIRST_ADDRESS    runs a voter of dqlite
//
// Each writer is a thread with a connection of its own, and inserts one row at a time.

#if __has_include(<dqlite.h>) // The linters also read this file where it is not built.

#include <arpa/inet.h>
#include <dqlite.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "dtkv/client/dt_client_command.h"

enum { WRITERS_MAX = 256, BUSY = 5, BUSY_PAUSE_US = 10000 };
enum {
    FAILURE = 0,
    OPEN = 3,
    RESULT = 6,
    EXEC_SQL = 8,
    ADD = 12,
    ASSIGN = 13
}; // dqlite's messages.

static const char s_create[] = "CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, v TEXT)";
static char s_insert[200];
static const char *s_address;
static pthread_barrier_t s_ready;
static atomic_bool s_has_ended;
static atomic_long s_inserts;

static void s_require (bool holds, const char *what)
{
    if (!holds) {
        fprintf (stderr, "sqlite_bench: %s\n", what);
        _exit (1);
    }
}

typedef struct {
    uint32_t words;
    uint8_t type, unused[3];
    uint64_t body[64];
} s_message_t;

static int s_dial (const char *address)
{
    const struct sockaddr_in to = {
        .sin_family = AF_INET,
        .sin_port = htons ((uint16_t) strtol (strrchr (address, ':') + 1, NULL, 10)),
        .sin_addr.s_addr = htonl (INADDR_LOOPBACK)};
    const int fd = socket (AF_INET, SOCK_STREAM, 0);
    s_require (connect (fd, (const void *) &to, sizeof to) == 0 &&
                   write (fd, &(uint64_t){1}, 8) == 8,
               "cannot connect");
    return fd;
}

// A body of one word and a text. dqlite has one writer at a time, and refuses the others as busy.
static s_message_t s_ask (int fd, uint8_t type, uint64_t word, const char *text)
{
    s_message_t request = {
        .words = 2 + (uint32_t) strlen (text) / 8 + (type == OPEN), .type = type, .body = {word}};
    memcpy (request.body + 1, text, strlen (text) + 1);
    for (;;) {
        s_message_t reply = {0};
        s_require (write (fd, &request, 8 + 8 * (size_t) request.words) > 0 &&
                       recv (fd, &reply, 8, MSG_WAITALL) == 8 && reply.words < 64 &&
                       recv (fd, reply.body, 8 * (size_t) reply.words, MSG_WAITALL) > 0,
                   "dqlite has closed the connection");
        if (reply.type != FAILURE || (reply.body[0] & 0xff) != BUSY) {
            s_require (reply.type != FAILURE, (const char *) (reply.body + 1));
            return reply;
        }
        usleep (BUSY_PAUSE_US);
    }
}

static void *s_write_dqlite (void *unused)
{
    static pthread_mutex_t opening = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock (&opening);
    const int fd = s_dial (s_address);
    s_ask (fd, OPEN, 'd', ""); // The word is the database's name.
    s_ask (fd, EXEC_SQL, 0, s_create);
    pthread_mutex_unlock (&opening);
    pthread_barrier_wait (&s_ready);
    for (; !s_has_ended; s_inserts++) {
        const s_message_t reply = s_ask (fd, EXEC_SQL, 0, s_insert);
        s_require (reply.type == RESULT && reply.body[1] == 1, "no row was inserted");
    }
    close (fd);
    return unused;
}

static void s_command (dt_client_t *client, const char *sql)
{
    dt_result_t *result = NULL;
    int32_t code;
    dt_bytes_t rows;
    s_require (dt_client_command (client, 0, (dt_bytes_t){sql, strlen (sql)}, NULL, &result) ==
                       DT_SUCCESS &&
                   dt_result_answer (result, &code, &rows) && code == 0,
               "a command has failed");
    dt_result_free (&result);
}

static void *s_write_dongting (void *unused)
{
    dt_client_t *client;
    char error[256];
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = s_address;
    options.session = true;
    s_require (dt_client_open (&client, &options, error, sizeof error) == DT_SUCCESS, error);
    s_command (client, s_create);
    pthread_barrier_wait (&s_ready);
    for (; !s_has_ended; s_inserts++) {
        s_command (client, s_insert);
    }
    dt_client_close (&client);
    return unused;
}

static int s_serve (uint64_t id, const char *directory, const char *address, const char *first)
{
    dqlite_node *node;
    s_require (dqlite_node_create (id, address, directory, &node) == 0 &&
                   dqlite_node_set_bind_address (node, address) == 0 &&
                   dqlite_node_start (node) == 0,
               "dqlite does not start");
    if (id > 1) {
        const int fd = s_dial (first);
        s_ask (fd, ADD, id, address);
        s_ask (fd, ASSIGN, id, ""); // The role 0 is that of a voter.
    }
    puts ("ready");
    fflush (stdout);
    return pause ();
}

static double s_now (void)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    return (double) now.tv_sec + (double) now.tv_nsec / 1e9;
}

int main (int count, char **words)
{
    if (count == 6) {
        return s_serve (strtoull (words[2], NULL, 10), words[3], words[4], words[5]);
    }
    const long writers = count == 5 ? strtol (words[3], NULL, 10) : 0;
    s_require (writers >= 1 && writers <= WRITERS_MAX, "run scripts/bench-sqlite instead");
    s_address = words[2];
    snprintf (s_insert, sizeof s_insert, "INSERT INTO t (v) VALUES ('%0100d')", 0);
    pthread_t threads[WRITERS_MAX];
    pthread_barrier_init (&s_ready, NULL, (unsigned) writers + 1);
    for (long i = 0; i < writers; i++) {
        void *(*write_on) (void *) =
            strcmp (words[1], "dqlite") == 0 ? s_write_dqlite : s_write_dongting;
        s_require (pthread_create (&threads[i], NULL, write_on, NULL) == 0,
                   "cannot start a writer");
    }
    pthread_barrier_wait (&s_ready);
    const double begun = s_now ();
    usleep ((useconds_t) (strtod (words[4], NULL) * 1e6));
    const double rate = (double) s_inserts / (s_now () - begun);
    s_has_ended = true;
    for (long i = 0; i < writers; i++) {
        pthread_join (threads[i], NULL);
    }
    printf ("%ld %.0f\n", (long) s_inserts, rate);
    return 0;
}

#endif
