#include "dtkv/etcd/store/etcd_limits.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/service/cluster/admin_node.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

#define S_KIB UINT64_C (1024)
#define S_MIB (1024 * S_KIB)

// The history gets this part of memory-max, up to a ceiling (docs/design/history.md).
#define S_HISTORY_DIVISOR   4
#define S_HISTORY_BYTES_MAX (1024 * S_MIB)

enum {
    S_RETRY_MS_MIN = 20,
    S_RETRY_MS_MAX = 1000,
    S_NODE_TIMEOUT_MS = 2000, // A node that does not answer within this time is left out.
};

// Messages that are logged only once.
enum {
    S_LOGGED_SMALL_VALUES = 1,
    S_LOGGED_CHOSEN_HISTORY = 2,
    S_LOGGED_DENIED = 4,
    S_LOGGED_FAILED = 8,
    S_LOGGED_FEW_ITEMS = 16,
};

static const char s_part[] = "dtetcd";
static const char s_value_name[] = "value-bytes-max";
static const char s_items_name[] = "batch-items-max";
static const char s_history_name[] = "history-bytes-max";
static const char s_separators[] = ", \t";

static void s_begin_round (void *user);

static bool s_is_first_time (etcd_limits_t *self, uint32_t message)
{
    const bool is_first = !(self->logged & message);
    self->logged |= message;
    return is_first;
}

static void s_retry (etcd_limits_t *self)
{
    tcp_timer_start (etcd_store_loop (self->store), &self->timer, self->retry_ms, s_begin_round,
                     self);
    self->retry_ms = 2 * self->retry_ms < S_RETRY_MS_MAX ? 2 * self->retry_ms : S_RETRY_MS_MAX;
}

static uint64_t s_connects (const etcd_limits_t *self)
{
    dt_client_stats_t stats;
    dt_client_stats (etcd_store_client (self->store), &stats);
    return stats.connects;
}

// Looking at the counter sends nothing, so an idle group can sleep.
static void s_await_new_connection (void *user)
{
    etcd_limits_t *self = user;
    if (s_connects (self) == self->connects) {
        tcp_timer_start (etcd_store_loop (self->store), &self->timer, S_RETRY_MS_MAX,
                         s_await_new_connection, self);
        return;
    }
    self->is_settled = false;
    self->retry_ms = S_RETRY_MS_MIN;
    self->survey = (etcd_limits_survey_t){0};
    s_begin_round (self);
}

static void s_settle (etcd_limits_t *self)
{
    self->is_settled = true;
    self->connects = s_connects (self);
    s_await_new_connection (self);
}

static uint64_t s_history_bytes (uint64_t memory_max)
{
    const uint64_t bytes = memory_max / S_HISTORY_DIVISOR / S_MIB * S_MIB;
    return bytes < S_HISTORY_BYTES_MAX ? bytes : S_HISTORY_BYTES_MAX;
}

// --- the group's settings --------------------------------------------------------------------------

// NULL: the node does not know such a setting.
static const dt_group_setting_t *s_setting (const dt_group_t *group, const char *name)
{
    for (uint32_t i = 0; i < group->settings_count; i++) {
        if (strcmp (group->settings[i].name, name) == 0) {
            return &group->settings[i];
        }
    }
    return NULL;
}

static bool s_may_raise (const dt_group_setting_t *setting, uint64_t value)
{
    // A node whose limit is 0 keeps no history, whatever the group says.
    return setting && !setting->given && setting->value > 0 && setting->value < value;
}

typedef struct {
    char text[64];
} s_text_t;

// A setting as `dtctl group set` takes it.
static s_text_t s_text (const char *name, uint64_t value)
{
    const uint64_t unit = name == s_items_name ? 1 : value % S_MIB == 0 ? S_MIB : S_KIB;
    s_text_t out;
    snprintf (out.text, sizeof out.text, "%s=%" PRIu64 "%s", name, value / unit,
              unit == S_MIB   ? "MiB"
              : unit == S_KIB ? "KiB"
                              : "");
    return out;
}

// The advice names only limits that nobody has chosen, as far as this key can know.
static void s_give_up (etcd_limits_t *self)
{
    if (s_is_first_time (self, S_LOGGED_DENIED)) {
        char history[64];
        snprintf (history, sizeof history, " %s=%" PRIu64 "MiB", s_history_name,
                  self->history_bytes / S_MIB);
        dt_log_warn (
            self->options.env, s_part,
            "cannot raise the limits that programs for etcd rely on, because the gateway's "
            "key lacks the permission `operate`; as an administrator, run: dtctl group "
            "set %" PRIu32 "%s%s",
            self->group, self->advice, self->history_bytes ? history : "");
    }
    s_settle (self);
}

static void s_on_set (void *user, const dt_result_t *result)
{
    etcd_limits_t *self = user;
    if (!self->store) {
        return;
    }
    const s_text_t text = s_text (self->name, self->value);
    const char *setting = text.text;
    if (dt_code_is_success (result->code)) {
        dt_log_info (self->options.env, s_part,
                     "raised a limit of group %" PRIu32 " for programs written for etcd: %s",
                     self->group, setting);
        if (self->replaced > 0) {
            dt_log_info (self->options.env, s_part,
                         "--%s overrides %s=%" PRIu64
                         ", which an operator or a gateway had set for group %" PRIu32,
                         self->name == s_items_name ? "max-txn-ops" : "max-request-bytes",
                         self->name, self->replaced, self->group);
        }
        s_begin_round (self);
    } else if (result->code == DT_DENIED) {
        s_give_up (self);
    } else {
        // Gateways that start together are in each other's way for a moment.
        if (self->retry_ms == S_RETRY_MS_MAX && s_is_first_time (self, S_LOGGED_FAILED)) {
            dt_log_warn (self->options.env, s_part,
                         "cannot set %s for group %" PRIu32 " yet, and keeps trying: %s%s%.*s",
                         setting, self->group, dt_code_name (result->code),
                         result->message.bytes ? ": " : "", (int) result->message.bytes,
                         result->message.bytes ? (const char *) result->message.data : "");
        }
        s_retry (self);
    }
}

static void s_set (etcd_limits_t *self, const char *name, uint64_t value,
                   const dt_group_setting_t *before)
{
    self->replaced = before->given ? before->value : 0;
    self->name = name;
    self->value = value;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_array (&body, 2);
    msgpack_write_text (&body, name);
    msgpack_write_uint (&body, value);
    ETCD_STORE_ASK (self->store, s_on_set, self, dt_client_admin_async, DT_ADMIN_CONFIG_SET,
                    dt_bytes (body.data, body.bytes), NULL);
    dt_buffer_deinit (&body);
}

// --- the nodes' settings ---------------------------------------------------------------------------

static void s_ask_next_node (void *user);

// Whether a node's settings have a limit for the history that is not a default. A limit for the group
// would override both. True also if the settings cannot be read.
static bool s_has_chosen_history (const dt_result_t *result)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        uint32_t elements = msgpack_cursor_array (&cursor);
        const msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
        msgpack_cursor_skip (&cursor, 0);
        const msgpack_slice_t source = msgpack_cursor_bytes (&cursor);
        for (; elements > 3 && cursor.rc == 0; elements--) {
            msgpack_cursor_skip (&cursor, 1);
        }
        if ((admin_says (dt_bytes (name.data, name.bytes), s_history_name) ||
             admin_says (dt_bytes (name.data, name.bytes), "history-bytes-total")) &&
            !admin_says (dt_bytes (source.data, source.bytes), "default")) {
            return true;
        }
    }
    return cursor.rc != 0;
}

static etcd_store_t *s_surveyed_store (const etcd_limits_t *self)
{
    return self->survey.store ? self->survey.store : self->store;
}

// A store cannot be closed while it hands out an answer.
static void s_leave_node (etcd_limits_t *self)
{
    tcp_timer_start (etcd_store_loop (self->store), &self->timer, 0, s_ask_next_node, self);
}

static void s_on_node_settings (void *user, const dt_result_t *result)
{
    etcd_limits_t *self = user;
    if (!self->store) {
        return;
    }
    if (dt_code_is_success (result->code)) {
        self->survey.answers++;
        self->survey.chooser =
            s_has_chosen_history (result) ? result->node_id : self->survey.chooser;
    }
    self->survey.is_denied |= result->code == DT_DENIED;
    s_leave_node (self);
}

static void s_on_node_status (void *user, const dt_result_t *result)
{
    etcd_limits_t *self = user;
    if (!self->store) {
        return;
    }
    if (!dt_code_is_success (result->code)) {
        s_leave_node (self);
        return;
    }
    const uint64_t bytes = etcd_store_status_number (result, "memory_max_bytes");
    if (bytes > 0 && (self->survey.memory_max == 0 || bytes < self->survey.memory_max)) {
        self->survey.memory_max = bytes;
    }
    const dt_call_options_t options = {.timeout_ms = S_NODE_TIMEOUT_MS};
    ETCD_STORE_ASK (s_surveyed_store (self), s_on_node_settings, self, dt_client_admin_async,
                    DT_ADMIN_NODE_SETTINGS, dt_bytes (NULL, 0), &options);
}

// Connect to one endpoint alone.
static bool s_open_node (etcd_limits_t *self, const char *start, size_t bytes)
{
    char *endpoint = dt_memdup (start, bytes + 1);
    endpoint[bytes] = 0;
    etcd_store_options_t options = self->options;
    options.endpoints = endpoint;
    char why[256];
    const int rc = etcd_store_open (&self->survey.store, etcd_store_loop (self->store), &options,
                                    why, sizeof why);
    free (endpoint);
    return rc == 0;
}

static void s_ask_next_node (void *user)
{
    etcd_limits_t *self = user;
    etcd_limits_survey_t *survey = &self->survey;
    etcd_store_close (&survey->store);
    const char *all = self->options.endpoints ? self->options.endpoints : "";
    const char *start = survey->next ? survey->next + strspn (survey->next, s_separators) : all;
    if (survey->next && *start == 0) {
        survey->is_done = survey->answers > 0 || survey->is_denied;
        survey->next = NULL;
        s_retry (self);
        return;
    }
    const size_t bytes = strcspn (start, s_separators);
    survey->next = start + bytes;
    if (bytes < strlen (all) && (bytes == 0 || !s_open_node (self, start, bytes))) {
        s_leave_node (self);
        return;
    }
    const dt_call_options_t options = {.timeout_ms = S_NODE_TIMEOUT_MS};
    ETCD_STORE_ASK (s_surveyed_store (self), s_on_node_status, self, dt_client_status_async,
                    &options);
}

// --- a round ---------------------------------------------------------------------------------------

static void s_raise_history (etcd_limits_t *self, const dt_group_setting_t *history)
{
    const uint64_t bytes = s_history_bytes (self->survey.memory_max);
    if (!self->survey.is_done) {
        s_ask_next_node (self);
    } else if (self->survey.is_denied) {
        s_give_up (self);
    } else if (self->survey.chooser) {
        if (s_is_first_time (self, S_LOGGED_CHOSEN_HISTORY)) {
            dt_log_info (self->options.env, s_part,
                         "leaves history-bytes-max of group %" PRIu32
                         " as it is, because node %" PRIu32 " has its own limit for the history",
                         self->group, self->survey.chooser);
        }
        s_settle (self);
    } else if (s_may_raise (history, bytes)) {
        s_set (self, s_history_name, bytes, history);
    } else {
        s_settle (self);
    }
}

// Begin to raise one of the limits on requests. False: none can be raised.
static bool s_raise_for_requests (etcd_limits_t *self, const dt_group_setting_t *value,
                                  const dt_group_setting_t *items)
{
    // The group does not know whether an operator or a gateway has set a limit, so a flag wins.
    const bool raises_value = self->has_bytes_flag ? value && value->value < self->value_bytes
                                                   : s_may_raise (value, self->value_bytes);
    const bool raises_items = self->has_operations_flag ? items && items->value < self->items
                                                        : s_may_raise (items, self->items);
    snprintf (self->advice, sizeof self->advice, "%.*s%.38s%.*s%.38s", raises_value, " ",
              raises_value ? s_text (s_value_name, self->value_bytes).text : "", raises_items, " ",
              raises_items ? s_text (s_items_name, self->items).text : "");
    if (raises_value) {
        s_set (self, s_value_name, self->value_bytes, value);
    } else if (raises_items) {
        s_set (self, s_items_name, self->items, items);
    }
    return raises_value || raises_items;
}

static void s_warn_of_chosen_limits (etcd_limits_t *self, const dt_group_setting_t *value,
                                     const dt_group_setting_t *items)
{
    if (value && value->value < self->value_bytes &&
        s_is_first_time (self, S_LOGGED_SMALL_VALUES)) {
        dt_log_warn (self->options.env, s_part,
                     "the cluster refuses values above %" PRIu64
                     " bytes, which etcd accepts, because that limit was set for the group; to "
                     "allow such values, run: dtctl group set %" PRIu32 " %s",
                     value->value, self->group, s_text (s_value_name, self->value_bytes).text);
    }
    if (items && items->value < self->items && s_is_first_time (self, S_LOGGED_FEW_ITEMS)) {
        dt_log_warn (
            self->options.env, s_part,
            "the cluster refuses transactions with more than %" PRIu64
            " comparisons and operations, which max-txn-ops allows, because that limit was "
            "set for the group; to allow them, run: dtctl group set %" PRIu32 " %s",
            items->value, self->group, s_text (s_items_name, self->items).text);
    }
}

static void s_on_group (void *user, const dt_result_t *result)
{
    etcd_limits_t *self = user;
    dt_group_t group;
    if (!self->store) {
        return;
    }
    if (!dt_code_is_success (result->code) || result->index < self->read_index ||
        !dt_result_group (result, &group)) {
        s_retry (self);
        return;
    }
    const dt_group_setting_t *value = s_setting (&group, s_value_name);
    const dt_group_setting_t *items = s_setting (&group, s_items_name);
    const dt_group_setting_t *history = s_setting (&group, s_history_name);
    if (!s_may_raise (history, self->history_bytes)) {
        self->history_bytes = 0;
    }
    if (s_raise_for_requests (self, value, items)) {
        return;
    }
    s_warn_of_chosen_limits (self, value, items);
    if (self->history_bytes > 0) {
        s_raise_history (self, history);
    } else {
        s_settle (self);
    }
}

static void s_on_status (void *user, const dt_result_t *result)
{
    etcd_limits_t *self = user;
    if (!self->store) {
        return;
    }
    self->group = (uint32_t) etcd_store_status_number (result, "group");
    if (!dt_code_is_success (result->code) || self->group == 0) {
        s_retry (self);
        return;
    }
    // The index of a read includes this offset. The index that comes with the settings does not.
    const uint64_t offset = etcd_store_status_number (result, "index_offset");
    self->read_index -= offset < self->read_index ? offset : self->read_index;
    self->history_bytes = s_history_bytes (etcd_store_status_number (result, "memory_max_bytes"));
    ETCD_STORE_ASK (self->store, s_on_group, self, dt_client_admin_async, DT_ADMIN_CONFIG_GET,
                    dt_bytes (NULL, 0), NULL);
}

static void s_on_read (void *user, const dt_result_t *result)
{
    etcd_limits_t *self = user;
    if (!self->store) {
        return;
    }
    if (!dt_code_is_success (result->code) && result->code != DT_NOT_FOUND &&
        result->code != DT_DENIED) {
        s_retry (self);
        return;
    }
    self->read_index = result->group == 0 ? result->index : 0;
    ETCD_STORE_ASK (self->store, s_on_status, self, dt_client_status_async, NULL);
}

static void s_begin_round (void *user)
{
    etcd_limits_t *self = user;
    ETCD_STORE_ASK (self->store, s_on_read, self, dt_client_get_async,
                    etcd_store_root (self->store), NULL);
}

void etcd_limits_start (etcd_limits_t *self, etcd_store_t *store,
                        const etcd_request_limits_t *requests)
{
    *self = (etcd_limits_t){
        .store = store, .options = etcd_store_options (store), .retry_ms = S_RETRY_MS_MIN};
    self->value_bytes = (requests->value_bytes + S_KIB - 1) / S_KIB * S_KIB;
    self->items = ETCD_TXN_LISTS * (uint64_t) requests->txn_operations;
    self->has_bytes_flag = requests->asked_bytes != ETCD_REQUEST_BYTES_DEFAULT;
    self->has_operations_flag = requests->txn_operations != ETCD_TXN_OPERATIONS_DEFAULT;
    s_begin_round (self);
}

void etcd_limits_stop (etcd_limits_t *self)
{
    self->store = NULL;
    tcp_timer_stop (&self->timer);
    etcd_store_close (&self->survey.store);
}
