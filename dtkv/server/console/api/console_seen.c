// console_seen - shares one recent answer among the requests that ask the same.

#include "dtkv/server/console/api/console_call.h"

#define FRESH_NS INT64_C (1000000000)

void console_answer_seen (console_call_t *self, console_seen_t *seen, uint64_t question,
                          void (*look) (console_call_t *self, uint64_t question))
{
    uint64_t who = console_clients_number (self->clients, self->client);
    pthread_mutex_lock (&seen->lock);
    bool fresh = seen->who == who && seen->question == question &&
                 self->env->now_ns (self->env) - seen->at_ns < FRESH_NS;
    if (fresh) {
        self->answer->status = 200;
        self->answer->type = "application/json";
        dt_buffer_append (&self->answer->body, seen->text.data, seen->text.bytes);
    } else {
        pthread_mutex_unlock (&seen->lock); // Nobody waits for another caller's query.
        look (self, question);
        pthread_mutex_lock (&seen->lock);
        seen->who = self->answer->status == 200 ? who : 0;
        seen->question = question;
        seen->at_ns = self->env->now_ns (self->env);
        dt_buffer_clear (&seen->text);
        dt_buffer_append (&seen->text, self->answer->body.data, self->answer->body.bytes);
    }
    pthread_mutex_unlock (&seen->lock);
}
