// client_thread - a worker's background thread, with the lock and the condition that it sleeps on.

#ifndef CLIENT_THREAD_H
#define CLIENT_THREAD_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

typedef struct {
    pthread_t id;
    pthread_mutex_t lock;
    pthread_cond_t changed;
} client_thread_t;

// Start a thread that gets no signals. After false, there is nothing to join.
bool client_thread_start (client_thread_t *self, void *(*run) (void *user), void *user);

// Wait for the thread's end, and free the lock and the condition.
void client_thread_join (client_thread_t *self);

// Wait for `changed`, for at most `ms`. Any thread that holds the lock may call this.
void client_thread_wait (client_thread_t *self, int64_t ms);

#endif // CLIENT_THREAD_H
