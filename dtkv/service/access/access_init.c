#include "dtkv/service/access/access_init.h"

#include "dtkv/service/access/access_rule.h"
#include "transport/protocol/msgpack_writer.h"

#define ADMIN_LINE "admin ."

typedef struct {
    access_init_t *init;
    service_caller_t *caller;
    dt_buffer_t path;    // Of the current request.
    dt_buffer_t body;    // The same.
    dt_result_t *result; // Of the last request; owned.
} s_work_t;

// Begin a body of `count` arguments with its path. `name` is that of a principal, or NULL for @access.
static void s_begin (s_work_t *self, const char *name, uint32_t count)
{
    dt_buffer_clear (&self->path);
    dt_buffer_printf (&self->path, "%s%s", name ? DTKV_ACCESS_PATH_WHO "." : DTKV_ACCESS_PATH,
                      name ? name : "");
    dt_buffer_clear (&self->body);
    msgpack_write_array (&self->body, count);
    msgpack_write_bin (&self->body, self->path.data, (uint32_t) self->path.bytes);
}

static int s_send (s_work_t *self, dt_operation_t operation, const dt_buffer_t *body)
{
    const dt_call_options_t options = self->caller->options (self->caller, 0);
    dt_result_free (&self->result);
    return dt_client_admin (self->caller->client, (dt_admin_t) operation,
                            dt_bytes (body->data, body->bytes), &options, &self->result);
}

// End the body with its flags, and send it. A missing key is a failure only for a write.
static int s_ask (s_work_t *self, dt_operation_t operation, uint32_t flags)
{
    msgpack_write_uint (&self->body, flags);
    int code =
        DT_UNKNOWN_OPERATION; // Also from a node without peers, which leads as soon as it can.
    if (self->init->relays) {
        dt_buffer_t relay = {0};
        msgpack_write_array (&relay, 3);
        msgpack_write_uint (&relay, self->caller->group);
        msgpack_write_uint (&relay, operation);
        msgpack_write_bin (&relay, self->body.data, (uint32_t) self->body.bytes);
        code = s_send (self, DT_OPERATION_RELAY, &relay);
        dt_buffer_deinit (&relay);
    }
    code = code == DT_UNKNOWN_OPERATION ? s_send (self, operation, &self->body) : code;
    return dt_code_is_success (code) || (code == DT_NOT_FOUND && operation == DT_OPERATION_GET)
               ? 0
               : service_fail_as (self->caller, "access init",
                                  dt_bytes (self->path.data, self->path.bytes), code, self->result);
}

static int s_read (s_work_t *self, const char *name, access_rule_t *rule)
{
    s_begin (self, name, 2);
    const int rc = s_ask (self, DT_OPERATION_GET, DT_META);
    dt_node_t node = {0};
    rule->exists =
        rc == 0 && self->result->code == DT_SUCCESS && dt_result_node (self->result, &node);
    rule->modify_index = node.meta.modify_index;
    rule->writer = node.meta.writer;
    dt_buffer_clear (&rule->text);
    dt_buffer_append (&rule->text, node.value.data, node.value.bytes);
    return rc;
}

static int s_write (s_work_t *self, const char *name, const access_rule_t *rule)
{
    s_begin (self, name, 5);
    msgpack_write_uint (&self->body, DT_COMPARE_INDEX);
    msgpack_write_uint (&self->body, rule->modify_index);
    msgpack_write_bin (&self->body, rule->text.data, (uint32_t) rule->text.bytes);
    return s_ask (self, DT_OPERATION_COMPARE_AND_SET, rule->exists ? 0 : DT_PARENTS);
}

// A directory @access counts only if the local administrator has made it. Remove any other.
static int s_look (s_work_t *self, bool *in_force)
{
    access_rule_t top = {0};
    top.rc = s_read (self, NULL, &top);
    *in_force = top.exists && top.writer == DTKV_ACCESS_LOCAL;
    if (top.exists && !*in_force) {
        s_begin (self, NULL, 2);
        top.rc = s_ask (self, DT_OPERATION_REMOVE, DT_RECURSIVE | DT_ABSENT_OK);
    }
    return access_rule_end (&top);
}

static int s_open (s_work_t *self)
{
    access_rule_t anyone = {0};
    anyone.rc = s_read (self, DTKV_ACCESS_ANYONE, &anyone);
    if (anyone.rc == 0 && access_rule_add (&anyone, "all .")) {
        anyone.rc = s_write (self, DTKV_ACCESS_ANYONE, &anyone);
    }
    return access_rule_end (&anyone);
}

static bool s_has_other_key (const access_rule_t *rule, const char *key_line)
{
    for (dt_bytes_t rest = dt_bytes (rule->text.data, rule->text.bytes), line;
         access_next_line (&rest, &line);) {
        if (line.bytes == strlen (key_line) && memcmp (line.data, "key ", 4) == 0 &&
            memcmp (line.data, key_line, line.bytes) != 0) {
            return true;
        }
    }
    return false;
}

// Add the key and the permission to the text, unless that would promote a key that was not given.
static int s_promote (s_work_t *self, access_rule_t *rule, bool *is_changed)
{
    const access_init_t *init = self->init;
    const bool adds_key = access_rule_add (rule, init->key_line);
    const bool adds_right = access_rule_add (rule, ADMIN_LINE);
    *is_changed = adds_key || adds_right;
    if (init->found_in && *is_changed) {
        return service_refuse (self->caller, SERVICE_IN_THE_WAY,
                               "%s already has a client key, which would become an "
                               "administrator's. Run dtctl access init FILE with a new file name, "
                               "or with this one if you mean that key",
                               init->found_in);
    }
    if (strcmp (init->name, DTKV_ACCESS_ANYONE) == 0 ||
        (adds_right && s_has_other_key (rule, init->key_line))) {
        return service_refuse (self->caller, SERVICE_IN_THE_WAY,
                               "the other client keys of %s would become an administrator's too; "
                               "choose another principal with --name",
                               init->name);
    }
    return 0;
}

int access_init (access_init_t *init, service_caller_t *caller)
{
    s_work_t self = {.init = init, .caller = caller};
    access_rule_t rule = {0};
    bool in_force, is_changed = false;
    int rc = s_look (&self, &in_force);
    rc = rc ? rc : s_read (&self, init->name, &rule);
    rc = rc ? rc : s_promote (&self, &rule, &is_changed);
    // The first rule creates the directory. With `opens`, nobody is thus shut out for a moment.
    rc = rc || !init->opens ? rc : s_open (&self);
    rc = rc || !is_changed ? rc : s_write (&self, init->name, &rule);
    rc = rc || in_force ? rc : s_look (&self, &in_force);
    if (rc == 0 && !in_force) {
        rc = service_refuse (caller, SERVICE_DENIED,
                             "only the local administrator can create the access rules");
    }
    init->rule = rule.text;
    dt_result_free (&self.result);
    dt_buffer_deinit (&self.body);
    dt_buffer_deinit (&self.path);
    return rc;
}
