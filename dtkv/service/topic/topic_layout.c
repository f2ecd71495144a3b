#include "dtkv/service/topic/topic_layout.h"

#include "dtkv/client/dt_client_mount.h"

static dt_result_t **s_reply (dt_result_t **result_p)
{
    dt_result_free (result_p);
    return result_p;
}

static dt_call_options_t s_reading (const dt_call_options_t *options)
{
    return (dt_call_options_t){.group = options->group, .timeout_ms = options->timeout_ms};
}

// Make this the partition that a failure names. Returns its path.
static dt_bytes_t s_select (topic_layout_t *self, uint32_t number)
{
    dt_buffer_clear (&self->partition);
    dt_buffer_append (&self->partition, self->path.data, self->path.bytes);
    dt_buffer_printf (&self->partition, ".%u", number);
    return dt_bytes (self->partition.data, self->partition.bytes);
}

bool topic_layout_is_gone (int code, uint32_t group)
{
    return code == DT_NOT_FOUND || code == DT_NOT_TOPIC || (code == DT_MOVED && group == 0);
}

// DT_IS_TOPIC if no partition is missing.
static int s_find_missing (topic_layout_t *self, dt_result_t **result_p)
{
    const dt_call_options_t options = s_reading (&self->options);
    for (uint32_t i = 0; i < self->count; i++) {
        const dt_bytes_t path = s_select (self, i);
        const int code = dt_client_topic_get (self->client, path, &options, s_reply (result_p));
        if (code && !topic_layout_is_gone (code, options.group)) {
            return code;
        }
        if (code && self->note) {
            self->note (path, "is missing; it will get this command's settings, and no queues");
        }
        self->is_repair |= code != DT_SUCCESS;
    }
    dt_buffer_clear (&self->partition);
    self->existing = self->is_repair ? 0 : self->count;
    return self->is_repair ? DT_SUCCESS : DT_IS_TOPIC;
}

// Refuse a complete topic, another count or a mistyped group before anything is created.
static int s_check (topic_layout_t *self, dt_result_t **result_p)
{
    dt_call_options_t options = s_reading (&self->options);
    dt_partitioned_t *topic = NULL;
    int code = dt_partitioned_open (self->client, self->path, &options, &topic, result_p);
    if (topic && dt_partitioned_count (topic) != self->count) {
        self->existing = dt_partitioned_count (topic);
        code = DT_VALUE_EXISTS;
    } else if (topic) {
        code = s_find_missing (self, result_p);
    } else if (code == DT_NOT_FOUND || code == DT_INVALID_VALUE) {
        code = DT_SUCCESS;
    }
    dt_partitioned_close (&topic);
    for (uint32_t i = 0; code == DT_SUCCESS && i < self->group_count; i++) {
        options.group = self->groups[i];
        if (dt_client_get (self->client, self->path, &options, NULL) == DT_UNKNOWN_GROUP) {
            self->unknown_group = options.group;
            code = DT_UNKNOWN_GROUP;
        }
    }
    return code;
}

// Create a partition if it belongs in another group than the directory.
//
// The mount comes first. A failure then hides no topic in the other group, and only a mount clears
// what an earlier unmount has left there. The topic replaces the mount's empty directory.
static int s_place (topic_layout_t *self, uint32_t number, dt_result_t **result_p)
{
    const dt_bytes_t path = s_select (self, number);
    const uint32_t group =
        self->group_count ? self->groups[number % self->group_count] : self->home;
    dt_call_options_t options = s_reading (&self->options);
    int code = DT_SUCCESS;
    if (dt_client_topic_get (self->client, path, &options, NULL) == DT_SUCCESS) {
        if (self->note) {
            self->note (path, "already exists, and keeps its group and settings");
        }
    } else if (self->group_count > 0 && group != self->home) {
        options = self->options;
        options.group = self->home;
        code = dt_client_mount (self->client, path, group, &options, s_reply (result_p));
        options.group = group;
        code = code ? code
                    : dt_client_topic_ensure (self->client, path, self->settings, &options,
                                              s_reply (result_p));
    }
    return dt_code_is_success (code) ? DT_SUCCESS : code;
}

int topic_layout_add (topic_layout_t *self, dt_result_t **result_p)
{
    dt_call_options_t options = self->options;
    options.flags = DT_PARENTS;
    *result_p = NULL;
    int code = s_check (self, result_p);
    code = code ? code : dt_client_mkdir (self->client, self->path, &options, s_reply (result_p));
    if (!dt_code_is_success (code) && code != DT_DIR_EXISTS) {
        return code;
    }
    self->has_begun = true;
    self->home = *result_p && (*result_p)->group ? (*result_p)->group : self->home;
    for (uint32_t i = 0; i < self->count; i++) {
        code = s_place (self, i, result_p);
        if (code) {
            return code;
        }
    }
    dt_buffer_clear (&self->partition);
    code = dt_client_partitioned_add (self->client, self->path, self->count, self->settings,
                                      &options, s_reply (result_p));
    // Another client has been faster, so success would wrongly say that the settings are applied.
    if (code == DT_SUCCESS_OVERWRITE && !self->is_repair) {
        self->existing = self->count;
        return DT_IS_TOPIC;
    }
    return dt_code_is_success (code) ? DT_SUCCESS : code;
}

int topic_layout_unmount (dt_client_t *client, dt_bytes_t partition,
                          const dt_call_options_t *options, dt_result_t **result_p)
{
    const dt_call_options_t plain = s_reading (options);
    dt_node_t node;
    int code = dt_client_unmount (client, partition, &plain, result_p);
    code = code ? code : dt_client_get (client, partition, &plain, s_reply (result_p));
    // An unmount leaves an empty directory. A key at that path is not ours.
    if (code == DT_SUCCESS && dt_result_node (*result_p, &node) && node.flags & DT_NODE_DIRECTORY) {
        code = dt_client_remove (client, partition, options, s_reply (result_p));
    }
    return code == DT_NOT_FOUND || dt_code_is_success (code) ? DT_SUCCESS : code;
}
