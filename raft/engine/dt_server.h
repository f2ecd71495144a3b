// dt_server - nodes of Dongting inside an application.
//
// A node keeps its part of a replicated tree in a directory, takes part in its cluster, and serves
// clients: those of other processes, and the application's own (dt_client.h), which reach it
// without TCP if its `service` is an endpoint like ipc://@name. A process may have several nodes,
// each with a directory of its own.
//
// The library prints nothing, installs no signal handler, does not end the process for what a disk,
// a network or a peer does, and blocks all signals in its threads. A forked child has no node, and
// keeps none of its locks or ports. Stop nodes before the process ends; after exit () without that,
// all they acknowledged is on the disk.
//
// Of what is the process's it touches this: the soft limit of open files is raised if the setting
// max-clients needs more, and variables named ZSYS_* are taken out of the environment. In a program
// that uses czmq itself, the first start ends czmq's handling of SIGINT and SIGTERM and sets its
// default linger to 0. With the setting adjust-process = no, it does none of this.
//
//     const dt_server_setting_t settings[] = {{"data-dir", "/var/lib/app/tree"},
//                                             {"service", "ipc://@app-tree"}};
//     dt_server_options_t options = {.settings = settings, .settings_count = 2, .log = on_log};
//     dt_server_t *node;
//     char error[512];
//     if (dt_server_start (&node, &options, error, sizeof error) != DT_SERVER_OK) ...
//     dt_server_wait_ready (node, 10000);
//     ... dt_client_open with endpoints = dt_server_endpoint (node) ...
//     dt_server_stop (&node, 30000);
//
// Link with `pkg-config --libs dongting-node`, or find_package (dongting-node) and dongting::node.
// If every group has your own state machine, you can link the smaller dongting-engine instead. It has
// no tree, audit file or restore, and refuses them with DT_SERVER_USAGE (docs/reference/ENGINE.md).

#ifndef DT_SERVER_H
#define DT_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#ifndef DT_PUBLIC
#define DT_PUBLIC __attribute__ ((visibility ("default")))
#endif

typedef struct dt_server dt_server_t;

// One setting: {"election-time", "500ms"}. dt_server_setting lists them; they are those of the
// program dtd. log-file, log-format, pid-file, rejoin, metrics, console, zmq-api and stop-timeout have no effect in
// an embedded node, which logs a warning, and backup-dir is refused.
typedef struct {
    const char *name;
    const char *value;
} dt_server_setting_t;

typedef enum {
    DT_SERVER_LOG_DEBUG,
    DT_SERVER_LOG_INFO,
    DT_SERVER_LOG_WARN,
    DT_SERVER_LOG_ERROR,
} dt_server_log_level_t;

// Takes one line, without newline, of the level that the setting log-level lets through. Called
// from one of the node's threads, one line at a time, until dt_server_stop has returned. It must
// not call any function on the node. The node does not wait for it: while it blocks, the node
// buffers a few thousand lines, drops the rest, and later logs how many it dropped.
typedef void (dt_server_log_fn) (void *argument, dt_server_log_level_t level, const char *line);

// The state machine of groups that do not keep a tree (dt_machine.h). A group has the one it was
// added with by name, `dtctl group add 103 machine=queue` (names of at most 8 characters; `tree`:
// none of these), or else that of its id; those of the setting `groups` have
// that of their ids. Give all nodes the same machines.
//
// `create` is called each time the group starts on the node, by dt_server_group_restart, too: so a
// group gets a newer version of its machine, node after node, while the process goes on.
#define DT_SERVER_BY_NAME UINT32_MAX
typedef struct {
    uint32_t group;   // an id; 0: every group that no other one names; DT_SERVER_BY_NAME: none
                      // but those added with its name
    const char *name; // 1 .. 63 bytes; stands in snapshots, which another machine does not restore
    struct dt_machine *(*create) (void *argument); // makes an empty one; any thread; never NULL
    void *argument;                                // of create
    uint32_t last; // 0: for that group alone; else for all from `group` to this id
} dt_server_machine_t;

typedef struct {
    const dt_server_setting_t *settings; // borrowed for the call
    size_t settings_count;
    dt_server_log_fn *log; // NULL: nothing is logged
    void *log_argument;
    const dt_server_machine_t *machines; // borrowed until the node has stopped, with what it names
    size_t machines_count;               // 0: every group keeps a tree
} dt_server_options_t;

// Errors. Numbers never change.
enum {
    DT_SERVER_OK = 0,
    DT_SERVER_UNKNOWN_GROUP = -67, // the node does not have this group
    DT_SERVER_TIMEOUT = -71,       // not in time; the same can be asked again
    DT_SERVER_STOPPING = -73,      // the node is being stopped
    DT_SERVER_DISK_FAILED =
        -74, // a write or sync failed: the node is of no use until it is started on a good disk
    DT_SERVER_DENIED = -76,     // the group was removed from this node and cannot return in this way
    DT_SERVER_BAD_CHANGE = -84, // the group is here with other members, or these cannot be members
    DT_SERVER_CORRUPT = -78,    // what is on the disk is damaged
    DT_SERVER_IO = -128,        // input or output failed
    DT_SERVER_NOT_FOUND = -129, // there is no such backup
    DT_SERVER_INVALID = -134,   // nobody can listen at this endpoint; the backup does not fit
    DT_SERVER_IN_USE = -135,    // another node has the directory or an endpoint
    DT_SERVER_NEWER_FORMAT = -136, // a newer version wrote the directory
    DT_SERVER_FOREIGN = -137,      // the directory is another node's or cluster's
    DT_SERVER_PERMISSION = -139,   // the system refuses directory or endpoint
    DT_SERVER_USAGE = -141,        // a setting is unknown or wrong
};

// The settings there are: name, default and explanation of number `at`, from 0 on. False: there are
// no more. The texts are static.
DT_PUBLIC bool dt_server_setting (size_t at, dt_server_setting_t *setting, const char **help);

// Start a node. On success *node_p is the caller's until dt_server_stop; it recovers in the
// background. Otherwise a negative error, *node_p is NULL, and `error` (may be NULL) says in at
// most error_bytes - 1 bytes what is wrong. Any thread; the first start of a process should come
// before it has other threads that read the environment.
DT_PUBLIC int dt_server_start (dt_server_t **node_p, const dt_server_options_t *options,
                               char *error, size_t error_bytes);

// Prepare the data directory, which must be empty or missing, for a new cluster, as `dtd --create`
// does. Without this, dt_server_start refuses a node that has other `members` and no data. Call it
// once on each initial member, when the operator asks for a new cluster. Never call it because the
// directory is empty: its volume may be missing. Returns 0, or a negative error as above.
DT_PUBLIC int dt_server_create (const dt_server_options_t *options, char *error,
                                size_t error_bytes);

// Make the data directory of these settings, which must be empty or missing, out of a backup,
// before the first start of a node of a new cluster: give all its nodes the same backup, members
// and cluster-id, one that the old cluster did not have. backup: a file or directory that `dtctl
// snapshot save` made, or the data directory of a node that does not run. Indexes go on far above
// the old ones. If backup is a directory, every group in it is restored, even if the settings do
// not name it. Returns 0, or a negative error as above.
DT_PUBLIC int dt_server_restore (const dt_server_options_t *options, const char *backup,
                                 char *error, size_t error_bytes);

// Like dt_server_restore, but also for a directory from `dtctl backup save --encrypt-to`. key_file
// is the path of a key file with the secret key of one of the backup's recipients, or NULL if the
// backup is not encrypted. If the key does not open the backup, the call writes nothing
// and returns DT_SERVER_PERMISSION.
DT_PUBLIC int dt_server_restore_with_key (const dt_server_options_t *options, const char *backup,
                                          const char *key_file, char *error, size_t error_bytes);

// Every group that has not failed has a leader, here or on another node. Any thread.
DT_PUBLIC bool dt_server_is_ready (const dt_server_t *node);

// Wait until it is ready, at most timeout_ms. DT_SERVER_TIMEOUT, or the error of a part that
// failed, as dt_server_check.
DT_PUBLIC int dt_server_wait_ready (dt_server_t *node, uint32_t timeout_ms);

// 0, or the error of a part that has failed: then the node serves no more, and is to be stopped.
// Logs threads that hang. To be called about once a second, from one thread at a time.
DT_PUBLIC int dt_server_check (dt_server_t *node);

// Reread the file named by the setting cluster-key, as a step in rotating the cluster key
// (docs/operate/SECURITY.md). The node reconnects where necessary. Returns 0, or DT_SERVER_USAGE if the
// file is unusable; `error` (may be NULL) then says why, and the node keeps its current cluster
// key. Call it from one thread at a time.
DT_PUBLIC int dt_server_read_keys (dt_server_t *node, char *error, size_t error_bytes);

// Where clients reach the node, wildcards resolved. Belongs to the node.
DT_PUBLIC const char *dt_server_endpoint (const dt_server_t *node);

// Reopen the file named by the setting audit-file. Call it after you have moved the old file away,
// for example to rotate it. May be called from any thread.
DT_PUBLIC void dt_server_reopen_audit (dt_server_t *node);

// Raft groups come to a running node, leave it, or start again after a failure, while its others go
// on; `dtctl group` does the same from outside. A group is added on each of its nodes, with the
// same plan. Each can be called again and then does nothing. The data of a removed group stays in
// the data directory, in groups/removed-ID (with its last state in a snapshot, if one is taken as
// dt_client_group_remove says). Waits until it is done. 0,
// or a negative error with the reason in `error` (may be NULL). Any thread; not from the log
// function. A state machine or a fiber gets DT_SERVER_USAGE. A group loads its state
// after the call has returned; dt_server_groups shows whether that has failed.
//
// To bring an existing group to a node, add it with its present members, and call dt_replica_set_member
// at one of them (docs/use/SHARDS.md). If the group was removed from the node, that deletes its old data,
// and a plan that has the node as a voter gets DT_SERVER_DENIED.

// What a new group begins with.
typedef struct {
    const char *members;   // as in the setting of this name; NULL: the node's own, with observers
    const char *observers; // as in the setting of this name, beside members; NULL: none
    const char *settings;  // of the group, as `dtctl group set` takes them, with blanks between:
                           // "sleep-after=0s history-bytes-max=1MiB"; NULL: as each node is set
} dt_server_group_t;

// plan NULL: all of it NULL.
DT_PUBLIC int dt_server_group_add (dt_server_t *node, uint32_t group, const dt_server_group_t *plan,
                                   char *error, size_t error_bytes);
DT_PUBLIC int dt_server_group_remove (dt_server_t *node, uint32_t group, char *error,
                                      size_t error_bytes);
DT_PUBLIC int dt_server_group_restart (dt_server_t *node, uint32_t group, char *error,
                                       size_t error_bytes);

// Delete the files of a removed group. Only its term and vote stay, which it needs for a return.
// DT_SERVER_BAD_CHANGE: the node still hosts the group.
DT_PUBLIC int dt_server_group_discard (dt_server_t *node, uint32_t group, char *error,
                                       size_t error_bytes);

typedef enum {
    DT_SERVER_GROUP_WAITING, // It starts or stops, knows no leader, or has yet to be made a member.
    DT_SERVER_GROUP_LEADING,
    DT_SERVER_GROUP_FOLLOWING,
    DT_SERVER_GROUP_LEFT_OVER, // As far as the node knows, it is no longer a member.
    DT_SERVER_GROUP_FAILED,    // The node's log says why.
} dt_server_group_state_t;

typedef struct {
    uint32_t group;
    dt_server_group_state_t state;
} dt_server_hosted_t;

// List the groups that the node hosts, by rising id. On success you must free (*groups_p).
DT_PUBLIC int dt_server_groups (dt_server_t *node, dt_server_hosted_t **groups_p, size_t *count);

// Stop in order: what was accepted is answered, files are closed, threads end; nulls the pointer.
// Accepts a NULL node. Returns DT_SERVER_TIMEOUT if the node or the log function has not finished
// in time. The node then still exists, and you must call dt_server_stop again. All acknowledged
// writes are on disk. Commands that the node has passed to a leader get up to half of the time.
DT_PUBLIC int dt_server_stop (dt_server_t **node_p, uint32_t timeout_ms);

#ifdef __cplusplus
}
#endif

#endif // DT_SERVER_H
