#include "dtkv/cli/dtctl_revoked.h"

#include <inttypes.h>

#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/calls/client_named.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/client/wire/client_timer_body.h"
#include "dtkv/service/access/access_grants.h"
#include "dtkv/service/access/access_rule.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_revoked.h"

enum {
    PAUSE_MS = 10,
    TIMERS_MAX = 100000, // Of all topics together.
};

typedef struct {
    dtctl_t *dtctl;
    const char *rule;
    access_paths_t lost;
    service_retry_t retry;
    uint32_t current_group; // The last one that was found to have the rule.
    uint64_t timers;        // How many have been looked at.
    uint64_t held;          // Those of the present topic that lack their permission,
    uint64_t bits;          // and what they say.
    dt_buffer_t name;       // Of that topic, for people.
} s_survey_t;

// Append the text of the rule in a group, without the first line that a copy adds.
static bool s_read_rule (const s_survey_t *self, uint32_t group, dt_buffer_t *text)
{
    static const char number[] = "number ";
    dt_call_options_t options = dtctl_call_options (self->dtctl, 0);
    options.group = group;
    dt_result_t *result;
    dt_node_t node;
    const int code = dt_client_get (self->dtctl->client, dt_text (self->rule), &options, &result);
    if (code == DT_SUCCESS && dt_result_node (result, &node)) {
        if (node.value.bytes >= sizeof number &&
            memcmp (node.value.data, number, sizeof number - 1) == 0) {
            (void) access_next_line (&node.value, &(dt_bytes_t){0});
        }
        dt_buffer_append (text, "=", 1);
        dt_buffer_append (text, node.value.data, node.value.bytes);
    }
    dt_result_free (&result);
    return code == DT_SUCCESS || code == DT_NOT_FOUND;
}

// Also true if that cannot be found out.
static bool s_has_rule (const s_survey_t *self, uint32_t group)
{
    dt_buffer_t original = {0};
    dt_buffer_t copy = {0};
    const bool has = !s_read_rule (self, self->dtctl->group, &original) ||
                     !s_read_rule (self, group, &copy) ||
                     dtkv_bytes_compare (original.data, original.bytes, copy.data, copy.bytes) == 0;
    dt_buffer_deinit (&original);
    dt_buffer_deinit (&copy);
    return has;
}

static uint64_t s_read_feed (const s_survey_t *self, dt_bytes_t path, uint32_t *group)
{
    const dt_call_options_t options = dtctl_call_options (self->dtctl, 0);
    dt_result_t *result;
    const int code = dt_client_topic_get (self->dtctl->client, path, &options, &result);
    const uint64_t bits = code == DT_SUCCESS ? client_result_revoked (result) : 0;
    *group = code == DT_SUCCESS ? result->group : self->current_group;
    dt_result_free (&result);
    return bits;
}

static void s_note_feed (s_survey_t *self, dt_bytes_t path)
{
    const char *name = (const char *) self->name.data;
    uint32_t group;
    uint64_t bits = s_read_feed (self, path, &group);
    if (self->rule && group != self->current_group) {
        while (!s_has_rule (self, group)) {
            if (!service_retry_wait (&self->retry)) {
                dtctl_complain ("note: group %" PRIu32 " has not received the change yet", group);
                break;
            }
        }
        self->current_group = group;
        bits = s_read_feed (self, path, &group);
    }
    if (bits & PROTOCOL_REVOKED_STOPPED) {
        dtctl_complain ("note: the change feed %s is stopped, because %s; to continue it with your "
                        "own permissions, run dtctl topic set %s --source PATH",
                        name, protocol_revoked_text (bits), name);
    } else if (bits) {
        dtctl_complain ("warning: the change feed %s is not stopped yet, although %s; if that "
                        "lasts, run dtctl topic set %s --no-source",
                        name, protocol_revoked_text (bits), name);
    }
}

static bool s_count_timer (void *user, dt_iterator_t *items, dt_bytes_t *name)
{
    s_survey_t *self = user;
    dt_timer_t timer;
    client_timer_more_t more;
    if (!client_timer_next (items, &timer, &more)) {
        return false;
    }
    *name = timer.name;
    self->held += more.revoked != 0;
    self->bits |= more.revoked;
    return ++self->timers < TIMERS_MAX;
}

static void s_note_timers (s_survey_t *self, dt_bytes_t path)
{
    const char *name = (const char *) self->name.data;
    const dt_call_options_t options = dtctl_call_options (self->dtctl, 0);
    self->held = self->bits = 0;
    (void) client_named_list (self->dtctl->client, DT_OPERATION_TIMER_LIST, path, s_count_timer,
                              self, &options, NULL);
    if (self->bits & PROTOCOL_REVOKED_STOPPED) {
        dtctl_complain ("note: %" PRIu64 " timers of %s are held, because their principals may not "
                        "publish there; to take them over, run dtctl timer resume %s",
                        self->held, name, name);
    }
    if (self->timers >= TIMERS_MAX) {
        dtctl_complain ("note: only %d timers were checked; dtctl timer list shows which are held",
                        TIMERS_MAX);
    }
}

static bool s_is_concerned (const s_survey_t *self, dt_bytes_t path)
{
    size_t at = 0;
    while (at < self->lost.count && !client_path_is_within (path, self->lost.items[at]) &&
           !client_path_is_within (self->lost.items[at], path)) {
        at++;
    }
    return at < self->lost.count;
}

static bool s_visit (void *user, dt_bytes_t path, const dt_topic_t *topic)
{
    s_survey_t *self = user;
    if (!s_is_concerned (self, path) &&
        !(topic->source.data && s_is_concerned (self, topic->source))) {
        return true;
    }
    dt_buffer_clear (&self->name);
    dtctl_text_escape (&self->name, path.data, path.bytes);
    dt_buffer_append (&self->name, "", 1);
    if (topic->source.data) {
        s_note_feed (self, path);
    } else if (topic->timers > 0 && self->timers < TIMERS_MAX) {
        s_note_timers (self, path);
    }
    return true;
}

static void s_left_out (void *user, dt_bytes_t path, uint32_t group, int code)
{
    (void) user;
    (void) path;
    if (service_may_pass (code) || code == DT_UNKNOWN_GROUP) {
        dtctl_complain ("note: the change feeds and timers of group %" PRIu32
                        " were not checked: %s",
                        group, dt_code_text (code));
    }
}

// A client that may not list the topics is not told of them.
void dtctl_revoked_note (dtctl_t *self, const char *rule, dt_bytes_t lost)
{
    s_survey_t survey = {.dtctl = self,
                         .rule = rule,
                         .lost.rights = ~(uint32_t) PROTOCOL_RIGHT_OPERATE,
                         .retry = service_retry (self->timeout_ms, PAUSE_MS, NULL)};
    const dt_call_options_t options = dtctl_call_options (self, 0);
    (void) access_paths_find (&survey.lost, DTCTL_CALLER (self), lost);
    if (survey.lost.count > 0) {
        (void) client_topic_walk (self->client, dt_text (""), s_visit, s_left_out, NULL, &survey,
                                  &options, NULL);
    }
    access_paths_deinit (&survey.lost);
    dt_buffer_deinit (&survey.name);
}
