// What operators ask of the process around the node: its settings.

#include "actors/actor_host.h"
#include "actors/fiber/fiber_backend_real.h"
#include "base/dt_error.h"
#include "raft/hosting/raft_keeper_internal.h"

typedef struct {
    const raft_node_settings_t *settings;
    const net_request_t *asked;
    dt_buffer_t answer;
    int rc;
} s_question_t;

static void s_ask (void *argument)
{
    s_question_t *self = argument;
    const net_request_t *asked = self->asked;
    self->rc = self->settings->answer (self->settings->argument, asked->operation, asked->body,
                                       asked->body_bytes, &self->answer);
}

void raft_keeper_ask_settings (raft_keeper_t *self, const raft_keeper_request_t *request)
{
    s_question_t question = {
        .settings = &self->options->settings,
        .asked = &request->asked->items[0],
    };
    fiber_backend_real_t *backend = actor_host_backend (actor_host_of (self->actor));
    if (!question.settings->answer) {
        raft_keeper_reply (
            self, request,
            &(net_answer_t){
                .code = DT_ERR_UNKNOWN_OPERATION,
                .text = "the settings of this node are managed by the application that embeds it"});
        return;
    }
    if (backend) {
        fiber_disk_call (backend, 0, s_ask, &question); // what is to last is written to a file
    } else {
        s_ask (&question);
    }
    net_answer_t answer = {.code = question.rc};
    if (question.rc == 0) {
        answer.body = question.answer.data;
        answer.body_bytes = question.answer.bytes;
    } else {
        answer.text = (const char *) question.answer.data;
    }
    raft_keeper_reply (self, request, &answer);
    dt_buffer_deinit (&question.answer);
}
