// dtctl_prepare - the command prepare: checks all its input, and then writes the folders of a new cluster.

#include <arpa/inet.h>
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_key_file.h"
#include "dtkv/cli/prepare/dtctl_blueprint.h"
#include "dtkv/cli/text/dtctl_target.h"
#include "dtkv/service/backup/backup_pipeline.h"
#include "raft/core/raft_config.h"

extern const char dtctl_install_script[]; // The file `install` in this folder.

#define HOST_MARK "{host}"

enum {
    HOST_BYTES_MAX = RAFT_ENDPOINT_BYTES_MAX - (sizeof "tcp://:65535" - 1),
    PEM_BYTES_MAX = 1024 * 1024,
    PEMS = 3,
};

static const struct {
    const char *flag, *file, *mark, *what;
} s_pems[PEMS] = {
    {"cert", "tls.crt", "BEGIN CERTIFICATE-----", "certificate"},
    {"cert-key", "tls.key", "PRIVATE KEY-----", "private key"},
    {"client-ca", "client-ca.crt", "BEGIN CERTIFICATE-----", "certificate"},
};

typedef struct {
    dtctl_t *ctl;
    const char *directory;
    dtctl_blueprint_t blueprint;
    key_file_t cluster, admin, gateway;
    dt_buffer_t pems[DTCTL_BLUEPRINT_HOSTS_MAX][PEMS];
    dt_buffer_t text; // Of the next file.
} s_work_t;

// --- the input -----------------------------------------------------------------------------------

// A host also names a folder. Returns NULL if it can be used.
static const char *s_fault_of_host (const char *host)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    struct in6_addr address = {0};
    if (inet_pton (AF_INET, host, &address) == 1 || inet_pton (AF_INET6, host, &address) == 1) {
        return IN6_IS_ADDR_UNSPECIFIED (&address) ? "other machines cannot connect to a wildcard"
                                                  : NULL;
    }
    if (host[strspn (host, allowed)] || strchr ("-.", *host) ||
        !host[strspn (host, "0123456789.")]) {
        return "give each host as a separate name or IP address, without a user, brackets or a "
               "port (see --port)";
    }
    if (strlen (host) > HOST_BYTES_MAX) {
        return "the name is too long; give a shorter one, or the IP address";
    }
    return strcmp (host, "admin") == 0
               ? "the administrator's folder has that name; give the host's full name"
               : NULL;
}

static int s_take_hosts (dtctl_t *self, dtctl_blueprint_t *blueprint)
{
    const size_t count = self->args.arguments_count;
    if (count > DTCTL_BLUEPRINT_HOSTS_MAX) {
        return dtctl_usage (self,
                            "begin with at most %d hosts, and add the others with dtctl node add",
                            DTCTL_BLUEPRINT_HOSTS_MAX);
    }
    for (size_t i = 0; i < count; i++) {
        const char *host = blueprint->hosts[i] = self->args.arguments[i];
        const char *fault = s_fault_of_host (host);
        for (size_t j = 0; !fault && j < i; j++) {
            if (strcasecmp (host, blueprint->hosts[j]) == 0) {
                fault = "it is given twice. For several nodes on one machine, use 127.0.0.1, "
                        "127.0.0.2 and so on";
            } else if (dtctl_blueprint_is_loopback (host) !=
                       dtctl_blueprint_is_loopback (blueprint->hosts[j])) {
                fault = "either all hosts or none must have loopback addresses";
            }
        }
        if (fault) {
            return dtctl_usage (self, "cannot use the host '%s': %s", host, fault);
        }
    }
    blueprint->hosts_count = count;
    return 0;
}

static int s_check_flags (dtctl_t *self)
{
    static const char *const needs[][2] = {
        {"cert", "cert-key"},
        {"cert-key", "cert"},
        {"client-ca", "cert"},
        {"client-ca", "etcd"},
        {"etcd-port", "etcd"},
        {"backup-every", "backup-dir"},
        {"backup-upload", "backup-dir"},
        {"backup-upload-log", "backup-upload"},
        {"backup-encrypt-to", "backup-dir"},
    };
    const dtctl_args_t *args = &self->args;
    for (size_t i = 0; i < sizeof needs / sizeof *needs; i++) {
        if (dtctl_args_has (args, needs[i][0]) && !dtctl_args_has (args, needs[i][1])) {
            return dtctl_usage (self, "--%s needs --%s", needs[i][0], needs[i][1]);
        }
    }
    if (!dtctl_args_has (args, "cert") || dtctl_args_has (args, "client-ca")) {
        return 0;
    }
    if (dtctl_args_has (args, "etcd")) {
        return dtctl_usage (self, "--etcd with --cert needs --client-ca, or anyone on the network "
                                  "could use the gateways");
    }
    return dtctl_args_has (args, "console")
               ? 0
               : dtctl_usage (self, "--cert needs --console or --etcd; all other connections are "
                                    "encrypted without certificates");
}

static int s_take_ports (dtctl_t *self, dtctl_blueprint_t *blueprint)
{
    uint64_t port = 9332, etcd = 2379;
    int rc = dtctl_take_number (self, "port", UINT16_MAX - 3, &port);
    rc = rc ? rc : dtctl_take_number (self, "etcd-port", UINT16_MAX, &etcd);
    blueprint->port = (unsigned) port;
    blueprint->gateway_port = dtctl_args_has (&self->args, "etcd") ? (unsigned) etcd : 0;
    if (rc == 0 && (port <= 1024 || etcd <= 1024)) {
        return dtctl_usage (self,
                            "choose ports above 1024, because the programs do not run as root");
    }
    if (rc == 0 && blueprint->gateway_port >= port - 1 && blueprint->gateway_port <= port + 3) {
        return dtctl_usage (self, "--etcd-port must not be one of the node's ports, %u to %u",
                            blueprint->port - 1, blueprint->port + 3);
    }
    return rc;
}

// The unit makes these folders read-only, or discards them when the service stops.
static bool s_suits_service (const char *path)
{
    static const char *const unfit[] = {"/tmp",  "/var/tmp", "/run",
                                        "/home", "/root",    "/usr",
                                        "/etc",  "/boot",    "/var/lib/dongting/node"};
    for (size_t i = 0; i < sizeof unfit / sizeof *unfit; i++) {
        const size_t bytes = strlen (unfit[i]);
        if (strncmp (path, unfit[i], bytes) == 0 && (path[bytes] == '/' || !path[bytes])) {
            return false;
        }
    }
    return *path == '/' && path[1];
}

static int s_take_backups (dtctl_t *self, dtctl_blueprint_t *blueprint)
{
    const char *path = blueprint->backup_dir = dtctl_args_value (&self->args, "backup-dir");
    const char *every = blueprint->backup_every = dtctl_args_value (&self->args, "backup-every");
    if (path && (!*path || strpbrk (path, "\"'#\r\n"))) {
        return dtctl_usage (self, "--backup-dir needs a path without quotes, # or line breaks");
    }
    if (path && !blueprint->is_in_place && !s_suits_service (path)) {
        return dtctl_usage (self,
                            "--backup-dir: the service cannot keep files in %s; give an absolute "
                            "path such as /var/backups/dongting",
                            path);
    }
    uint64_t every_ms = 0;
    if (every && (dt_quantity_duration (every, &every_ms) != 0 || every_ms < 1000 ||
                  !strpbrk (every, "smhd"))) {
        return dtctl_usage (self, "--backup-every needs a duration with a unit, such as 6h or 1d");
    }
    const char *upload = blueprint->upload_command =
        dtctl_args_value (&self->args, "backup-upload");
    if (upload &&
        (!*upload || strpbrk (upload, "\r\n") || (strchr (upload, '"') && strchr (upload, '\'')))) {
        return dtctl_usage (self, "--backup-upload needs a command of one line, with at most one "
                                  "kind of quotes; put a longer one into a script");
    }
    blueprint->uploads_log = dtctl_args_has (&self->args, "backup-upload-log");
    if (upload && backup_pipeline_hides_failure (upload, true)) {
        return dtctl_usage (self,
                            "--backup-upload: a stage of this command could fail unnoticed; "
                            "write a plain pipeline, without an inner shell, <(...) or >(...)");
    }
    if (upload && !strstr (upload, "DONGTING_BACKUP") && strpbrk (upload, " >")) {
        dtctl_complain ("note: --backup-upload does not mention $DONGTING_BACKUP, so each backup "
                        "may replace the last. Use single quotes, or your shell removes the name");
    }
    return dtctl_key_file_take_public (self, "backup-encrypt-to", blueprint->recipients,
                                       BACKUP_RECIPIENTS_MAX, &blueprint->recipients_count);
}

static bool s_contains (const dt_buffer_t *text, const char *part)
{
    return text->bytes > 0 && memmem (text->data, text->bytes, part, strlen (part));
}

static int s_check_pem (dtctl_t *self, size_t kind, const char *path, const dt_buffer_t *pem)
{
    const char *flag = s_pems[kind].flag;
    if (!s_contains (pem, s_pems[kind].mark)) {
        return dtctl_usage (self, "--%s: %s has no %s in the PEM format", flag, path,
                            s_pems[kind].what);
    }
    if (strcmp (flag, "cert-key") != 0 && s_contains (pem, "PRIVATE KEY-----")) {
        return dtctl_usage (self,
                            "--%s: %s also has a private key, which every user of the host could "
                            "then read; split the file",
                            flag, path);
    }
    if (s_contains (pem, "BEGIN ENCRYPTED") || s_contains (pem, ",ENCRYPTED")) {
        return dtctl_usage (self, "--%s: %s has a password; remove it with openssl pkey", flag,
                            path);
    }
    return 0;
}

static int s_read_pem (s_work_t *self, size_t host, size_t kind)
{
    const char *rest = dtctl_args_value (&self->ctl->args, s_pems[kind].flag);
    if (!rest) {
        return 0;
    }
    dt_buffer_t name = {0};
    for (const char *mark; (mark = strstr (rest, HOST_MARK)); rest = mark + strlen (HOST_MARK)) {
        dt_buffer_printf (&name, "%.*s%s", (int) (mark - rest), rest, self->blueprint.hosts[host]);
    }
    dt_buffer_append (&name, rest, strlen (rest) + 1);
    const char *path = (const char *) name.data;
    int rc = dtctl_read_file (path, PEM_BYTES_MAX, "a PEM file may have", &self->pems[host][kind]);
    rc = rc ? rc : s_check_pem (self->ctl, kind, path, &self->pems[host][kind]);
    dt_buffer_deinit (&name);
    return rc;
}

// --- the folders ---------------------------------------------------------------------------------

static int s_make_client_key (s_work_t *self, const char *name, key_file_t *file,
                              curve_key_t *public_key)
{
    *file = (key_file_t){.kind = KEY_FILE_CLIENT, .own.count = 1, .cluster_key_count = 1};
    file->cluster_keys[0] = self->cluster.own.pairs[0].public_key;
    (void) snprintf (file->name, sizeof file->name, "%s", name);
    dtctl_blueprint_write_endpoints (&self->blueprint, 0, &self->text);
    (void) snprintf (file->endpoints, sizeof file->endpoints, "%s", (const char *) self->text.data);
    dt_buffer_clear (&self->text);
    const int rc = dtctl_key_file_make_pair (&file->own.pairs[0]);
    *public_key = file->own.pairs[0].public_key;
    return rc;
}

// Write a file, unless `*error` is set already. It wipes and empties `text`.
static void s_write (const s_work_t *self, const char *folder, const char *name, dt_buffer_t *text,
                     int *error)
{
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, "%s/%s/%s", self->directory, folder, name);
    dtctl_target_t target;
    *error = *error ? *error : dtctl_key_file_make_folders ((const char *) path.data);
    *error = *error ? *error : dtctl_target_open_secret (&target, (const char *) path.data, false);
    if (*error == 0) {
        *error = dtctl_target_write (&target, text->data, text->bytes);
        *error = *error ? *error : dtctl_target_finish (&target);
        dtctl_target_abandon (&target);
    }
    curve_wipe (text->data, text->capacity);
    dt_buffer_clear (text);
    dt_buffer_deinit (&path);
}

static void s_write_host (s_work_t *self, size_t host, int *error)
{
    const dtctl_blueprint_t *blueprint = &self->blueprint;
    const char *folder = blueprint->hosts[host];
    dt_buffer_t *text = &self->text;
    dtctl_blueprint_write_node (blueprint, host, text);
    s_write (self, folder, "dtd.zpl", text, error);
    key_file_format (&self->cluster, text);
    s_write (self, folder, "cluster.key", text, error);
    if (blueprint->gateway_port != 0) {
        dtctl_blueprint_write_gateway (blueprint, host, text);
        s_write (self, folder, "dtetcd.zpl", text, error);
        key_file_format (&self->gateway, text);
        s_write (self, folder, "gateway.key", text, error);
    }
    for (size_t kind = 0; kind < PEMS; kind++) {
        if (self->pems[host][kind].bytes > 0) {
            s_write (self, folder, s_pems[kind].file, &self->pems[host][kind], error);
        }
    }
    if (!blueprint->is_in_place) {
        dt_buffer_printf (text, "%s", dtctl_install_script);
        s_write (self, folder, "install", text, error);
    }
}

static int s_write_all (s_work_t *self)
{
    int error = mkdir (self->directory, 0700) == 0 ? 0 : errno;
    if (error != 0) {
        dtctl_complain ("cannot create the folder %s: %s. Name a new one with --dir",
                        self->directory, strerror (error));
        return error == EEXIST ? DTCTL_EXIT_PRECONDITION : DTCTL_EXIT_ERROR;
    }
    key_file_format (&self->admin, &self->text);
    s_write (self, "admin", "admin.key", &self->text, &error);
    for (size_t host = 0; host < self->blueprint.hosts_count; host++) {
        s_write_host (self, host, &error);
    }
    if (error != 0) {
        dtctl_complain ("cannot write to %s: %s. The folder is incomplete, so delete it",
                        self->directory, strerror (error));
    }
    return error == 0 ? 0 : DTCTL_EXIT_ERROR;
}

static void s_report (const s_work_t *self)
{
    const dtctl_blueprint_t *blueprint = &self->blueprint;
    dtctl_output_t *out = self->ctl->out;
    for (size_t i = 0; i < blueprint->hosts_count; i++) {
        dtctl_output_simple (out, "node %zu: %s/%s\n", i + 1, self->directory, blueprint->hosts[i]);
        dtctl_output_begin (out);
        dtctl_output_number (out, "node", i + 1);
        dtctl_output_text (out, "host", blueprint->hosts[i]);
        dtctl_output_end (out);
    }
    dtctl_output_simple (out, "\nCopy each folder to its host, and run this there:\n");
    dtctl_output_simple (out,
                         blueprint->is_in_place
                             ? "    cd FOLDER && dtd --create --config dtd.zpl    # only once\n"
                               "    dtd --config dtd.zpl\n"
                             : "    sudo sh FOLDER/install --create FILES\nFILES are the "
                               "archive or the packages.\n");
    if (blueprint->is_in_place && blueprint->gateway_port != 0) {
        dtctl_output_simple (out,
                             "And for its gateway:\n    cd FOLDER && dtetcd --config dtetcd.zpl\n");
    }
    dtctl_output_simple (out,
                         "When all nodes run, check the cluster:\n    dtctl --key "
                         "%s/admin/admin.key --timeout 1m cluster\n",
                         self->directory);
    dtctl_output_flush (out);
    if (blueprint->hosts_count < 3) {
        dtctl_complain ("note: with fewer than three hosts, the cluster stops if one fails");
    }
    if (blueprint->has_console && !blueprint->has_certificates) {
        dtctl_complain ("note: without --cert, each console serves only its own machine");
    }
    if (blueprint->gateway_port != 0 && !blueprint->has_certificates) {
        dtctl_complain ("note: without --cert, each gateway serves only its own machine, where "
                        "every user can read and write etcd's keys");
    }
}

static int s_prepare (dtctl_t *self)
{
    dtctl_args_default (&self->args, "dir", "cluster");
    s_work_t work = {
        .ctl = self,
        .directory = dtctl_args_value (&self->args, "dir"),
        .cluster = {.kind = KEY_FILE_CLUSTER, .own.count = 1},
        .blueprint =
            {
                .cluster_id = 1 + (uint64_t) randombytes_random (),
                .has_console = dtctl_args_has (&self->args, "console"),
                .has_zmq_api = dtctl_args_has (&self->args, "zmq-api"),
                .has_certificates = dtctl_args_has (&self->args, "cert"),
                .has_audit = dtctl_args_has (&self->args, "audit"),
                .is_in_place = dtctl_args_has (&self->args, "in-place"),
            },
    };
    dtctl_blueprint_t *blueprint = &work.blueprint;
    int rc = s_take_hosts (self, blueprint);
    rc = rc ? rc : s_check_flags (self);
    rc = rc ? rc : s_take_ports (self, blueprint);
    rc = rc ? rc : s_take_backups (self, blueprint);
    for (size_t i = 0; rc == 0 && i < blueprint->hosts_count * PEMS; i++) {
        rc = s_read_pem (&work, i / PEMS, i % PEMS);
    }
    rc = rc ? rc : dtctl_key_file_make_pair (&work.cluster.own.pairs[0]);
    rc = rc ? rc : s_make_client_key (&work, "admin", &work.admin, &blueprint->admin);
    rc = rc ? rc : s_make_client_key (&work, "gateway", &work.gateway, &blueprint->gateway);
    rc = rc ? rc : s_write_all (&work);
    if (rc == 0) {
        s_report (&work);
    }
    for (size_t i = 0; i < blueprint->hosts_count * PEMS; i++) {
        dt_buffer_deinit (&work.pems[i / PEMS][i % PEMS]);
    }
    dt_buffer_deinit (&work.text);
    curve_wipe (&work, sizeof work);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_flags[] = {
    {"dir", 0, "DIR", "the folder to create, which must not exist (default: cluster)", false},
    {"etcd", 0, NULL, "add an etcd gateway on each host, with its key and permissions", false},
    {"console", 0, NULL, "add the web console and the HTTP API", false},
    {"zmq-api", 0, NULL, "add the simple ZeroMQ interface", false},
    {"cert", 0, "FILE", "TLS certificate for the console and the gateway; {host} stands for each host", false},
    {"cert-key", 0, "FILE", "private key of that certificate; {host} stands for each host", false},
    {"client-ca", 0, "FILE", "CA that signs the certificates of the gateway's clients", false},
    {"backup-dir", 0, "DIR", "have each node write scheduled backups to this directory on its host", false},
    {"backup-every", 0, "DURATION", "interval between those backups (default: 1d)", false},
    {"backup-encrypt-to", 0, "KEYS", "encrypt those backups to these public keys or key files, separated by commas", false},
    {"backup-upload", 0, "COMMAND", "shell command that gets each backup as a tar stream, and its name in $DONGTING_BACKUP", false},
    {"backup-upload-log", 0, NULL, "give that command the log between backups too; it must keep each name apart", false},
    {"audit", 0, NULL, "have each node write an audit log", false},
    {"port", 0, "NUMBER", "client port (default: 9332); a node also uses the port before it and three after it", false},
    {"etcd-port", 0, "NUMBER", "port of the gateway (default: 2379)", false},
    {"in-place", 0, NULL, "let each node run in its folder, as any user and without a service", false},
    {0},
};

const dtctl_command_t dtctl_command_prepare = {
    "prepare", DTCTL_SECTION_CLUSTER, "HOST...",
    "write the configuration and keys of a new cluster",
    "Writes a folder for each host, and the folder admin with the administrator's key. It contacts no\n"
    "host and overwrites nothing. A HOST is a name or IP address that all nodes and clients can reach.\n"
    "Copy each folder to its host, and run its script `install` there as the output says. The cluster is\n"
    "encrypted, has access rules from its first request on, and is created only once.\n"
    "\n"
    "  dtctl prepare db1 db2 db3\n"
    "  dtctl prepare db1 db2 db3 --etcd --cert '{host}.crt' --cert-key '{host}.key' --client-ca ca.crt\n",
    s_flags, 1, SIZE_MAX, s_prepare};
// clang-format on
