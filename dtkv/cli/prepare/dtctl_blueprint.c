#include "dtkv/cli/prepare/dtctl_blueprint.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

typedef struct {
    char text[128];
} s_address_t;

static s_address_t s_address (const char *host, unsigned port)
{
    s_address_t address;
    (void) snprintf (address.text, sizeof address.text, strchr (host, ':') ? "[%s]:%u" : "%s:%u",
                     host, port);
    return address;
}

bool dtctl_blueprint_is_loopback (const char *host)
{
    return strncmp (host, "127.", 4) == 0 || strcmp (host, "::1") == 0 ||
           strcmp (host, "localhost") == 0;
}

// A host's own name may resolve to a loopback address there, and its address may be that of a NAT.
static s_address_t s_listener (const char *host, bool is_public, unsigned port)
{
    const char *usual = is_public ? "*" : "127.0.0.1";
    return s_address (dtctl_blueprint_is_loopback (host) ? host : usual, port);
}

static const char *s_etc (const dtctl_blueprint_t *self)
{
    return self->is_in_place ? "." : "/etc/dongting";
}

static void s_write_extras (const dtctl_blueprint_t *self, const char *host, dt_buffer_t *out)
{
    dt_buffer_printf (out, "\nmetrics = tcp://%s\n", s_listener (host, false, self->port + 1).text);
    if (self->has_console) {
        dt_buffer_printf (out, "console = tcp://%s\n",
                          s_listener (host, self->has_certificates, self->port + 2).text);
    }
    if (self->has_console && self->has_certificates) {
        dt_buffer_printf (out, "console-cert = %s/tls.crt\n", s_etc (self));
        dt_buffer_printf (out, "console-key = %s/tls.key\n", s_etc (self));
    }
    if (self->has_zmq_api) {
        dt_buffer_printf (out, "zmq-api = tcp://%s\n",
                          s_listener (host, true, self->port + 3).text);
    }
    if (self->has_audit) {
        dt_buffer_printf (out, "audit-file = %s/audit.log\n",
                          self->is_in_place ? "." : "/var/log/dongting");
    }
}

static void s_write_backups (const dtctl_blueprint_t *self, dt_buffer_t *out)
{
    dt_buffer_printf (out, "\nbackup-dir = \"%s\"\n", self->backup_dir);
    if (self->backup_every) {
        dt_buffer_printf (out, "backup-every = %s\n", self->backup_every);
    }
    if (self->upload_command) {
        const char quote = strchr (self->upload_command, '"') ? '\'' : '"';
        dt_buffer_printf (out, "backup-upload = %c%s%c\n", quote, self->upload_command, quote);
        dt_buffer_printf (out, "backup-upload-log = %s\n", self->uploads_log ? "yes" : "no");
    }
    for (size_t i = 0; i < self->recipients_count; i++) {
        char key[CURVE_KEY_TEXT_BYTES];
        dt_buffer_printf (out, "%s%s%s", i == 0 ? "backup-encrypt-to = " : "",
                          curve_key_text (&self->recipients[i], key),
                          i + 1 < self->recipients_count ? "," : "\n");
    }
}

void dtctl_blueprint_write_node (const dtctl_blueprint_t *self, size_t host, dt_buffer_t *out)
{
    const char *name = self->hosts[host];
    const char *state = self->is_in_place ? "." : "/var/lib/dongting";
    char key[CURVE_KEY_TEXT_BYTES];
    dt_buffer_printf (out, "# The node on %s. dtd --help explains all settings.\n", name);
    dt_buffer_printf (out, "node-id = %zu\n", host + 1);
    dt_buffer_printf (out, "cluster-id = %" PRIu64 "\n", self->cluster_id);
    dt_buffer_printf (out, "data-dir = %s/node\n", state);
    dt_buffer_printf (out, "replicate = tcp://%s\n", s_listener (name, true, self->port - 1).text);
    dt_buffer_printf (out, "service = tcp://%s\n", s_listener (name, true, self->port).text);
    dt_buffer_printf (out, "members = \"");
    for (size_t i = 0; i < self->hosts_count; i++) {
        dt_buffer_printf (out, "%s%zu=tcp://%s,tcp://%s", i > 0 ? " " : "", i + 1,
                          s_address (self->hosts[i], self->port - 1).text,
                          s_address (self->hosts[i], self->port).text);
    }
    dt_buffer_printf (out, "\"\nrejoin = yes\n");
    dt_buffer_printf (out, "\ncluster-key = %s/cluster.key\n", s_etc (self));
    dt_buffer_printf (out, "initial-admin = %s\n", curve_key_text (&self->admin, key));
    if (self->gateway_port != 0) {
        dt_buffer_printf (out, "initial-gateway = %s\n", curve_key_text (&self->gateway, key));
    }
    s_write_extras (self, name, out);
    if (self->backup_dir) {
        s_write_backups (self, out);
    }
}

void dtctl_blueprint_write_endpoints (const dtctl_blueprint_t *self, size_t host, dt_buffer_t *out)
{
    for (size_t i = 0; i < self->hosts_count; i++) {
        const char *name = self->hosts[(host + i) % self->hosts_count];
        dt_buffer_printf (out, "%stcp://%s", i > 0 ? "," : "", s_address (name, self->port).text);
    }
}

void dtctl_blueprint_write_gateway (const dtctl_blueprint_t *self, size_t host, dt_buffer_t *out)
{
    const char *name = self->hosts[host];
    dt_buffer_printf (out, "# The etcd gateway on %s. dtetcd --help explains all settings.\n",
                      name);
    dt_buffer_printf (out, "endpoint = ");
    dtctl_blueprint_write_endpoints (self, host, out);
    dt_buffer_printf (out, "\nkey = %s/gateway.key\n", s_etc (self));
    dt_buffer_printf (out, "listen = %s://%s\n", self->has_certificates ? "https" : "http",
                      s_listener (name, self->has_certificates, self->gateway_port).text);
    if (self->has_certificates) {
        dt_buffer_printf (out, "advertise = https://%s\n",
                          s_address (name, self->gateway_port).text);
        dt_buffer_printf (out, "cert = %s/tls.crt\n", s_etc (self));
        dt_buffer_printf (out, "cert-key = %s/tls.key\n", s_etc (self));
        dt_buffer_printf (out, "client-ca = %s/client-ca.crt\n", s_etc (self));
    }
}
