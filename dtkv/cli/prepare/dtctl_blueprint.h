// dtctl_blueprint - the configuration files of a new cluster, as text. Pure.

#ifndef DTCTL_BLUEPRINT_H
#define DTCTL_BLUEPRINT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "dtkv/service/backup/backup_cipher.h"
#include "transport/security/curve_key.h"

enum { DTCTL_BLUEPRINT_HOSTS_MAX = 9 };

// The texts are borrowed, and none contains a line break. Only upload_command has quotes, of one kind.
typedef struct {
    const char *hosts[DTCTL_BLUEPRINT_HOSTS_MAX]; // Names or addresses, without brackets.
    size_t hosts_count;
    uint64_t cluster_id;
    unsigned port;         // For clients. The other ports of a node lie around it.
    unsigned gateway_port; // 0: there are no gateways.
    curve_key_t admin, gateway;
    bool has_console, has_zmq_api, has_certificates, has_audit;
    bool is_in_place; // Paths are relative to a host's folder.
    const char *backup_dir, *backup_every, *upload_command; // May be NULL.
    bool uploads_log;
    curve_key_t recipients[BACKUP_RECIPIENTS_MAX]; // Of the backups.
    size_t recipients_count;
} dtctl_blueprint_t;

// Whether only the machine itself reaches this host.
bool dtctl_blueprint_is_loopback (const char *host);

// These append the text for the host with this position, from 0.
void dtctl_blueprint_write_node (const dtctl_blueprint_t *self, size_t host, dt_buffer_t *out);
void dtctl_blueprint_write_gateway (const dtctl_blueprint_t *self, size_t host, dt_buffer_t *out);

// Append the client endpoints of all nodes, beginning with that host's.
void dtctl_blueprint_write_endpoints (const dtctl_blueprint_t *self, size_t host, dt_buffer_t *out);

#endif // DTCTL_BLUEPRINT_H
