// access_team - sets up a team: its directory, quota, limits and principal.
//
// The principal comes last, with its key and permissions in one write, so an interrupted setup never
// leaves a team without its quota. Repeating the call completes the setup, but never gives back a
// directory whose permissions were revoked.

#ifndef ACCESS_TEAM_H
#define ACCESS_TEAM_H

#include "dtkv/service/access/access_rule.h"
#include "raft/session/dtkv_access_limits.h"
#include "transport/protocol/protocol_quota.h"

// The quota of a new team, unless another is given.
#define ACCESS_TEAM_QUOTA                                                                          \
    ((protocol_quota_t) {.keys_max = 100000,                                                       \
                         .bytes_max = 256 << 20,                                                   \
                         .disk_max = 1 << 30,                                                      \
                         .warn_percent = PROTOCOL_QUOTA_WARN})

enum { ACCESS_TEAM_WORK_MS = 20 }; // The limit work-ms of a new team, unless it has another.

// Everything is borrowed.
typedef struct access_team {
    const char *name;
    const char *key_line;   // "key " and the digits of a public key. NULL if the principal exists.
    dt_bytes_t directory;   // Without data: the one that the team has, or else teams.NAME.
    protocol_quota_t quota; // PROTOCOL_QUOTA_NONE keeps an amount, or takes the default.
    protocol_own_limits_t limits; // 0 keeps a limit as it is.
    uint32_t group;               // The caller's, which has the rules and the root of the tree.
    bool has_past;                // It may read what the directory was before it got it.
    bool is_dry_run;
    // Called for each part, such as "quota", with the lines that it has now or would have.
    void (*report) (const struct access_team *team, const char *part, dt_bytes_t lines,
                    bool is_changed);
    void *user;
} access_team_t;

// Check everything, and then change what differs.
int access_team_add (const access_team_t *team, service_caller_t *caller);

// Refuse the grant `line` if it makes the principal a team, with `all` and `create` on a directory that has
// a quota, inside or around another team. `group` is the caller's, or 0.
int access_team_check_grant (service_caller_t *caller, uint32_t group, const char *name,
                             const char *line);

// Report the parts of the team `name`, or of all teams if that is NULL. Nothing is changed.
int access_team_show (const access_team_t *team, service_caller_t *caller);

// Append the directories for the markers of the teams at or below `top` and in its group, each with a NUL.
// They may be missing. A caller that may not read the rules finds only a team whose directory is teams.NAME.
void access_team_list_markers (service_caller_t *caller, dt_bytes_t top, dt_buffer_t *paths);

#endif // ACCESS_TEAM_H
