// home_internal - the state of home_guard, shared by its files.
//
// A group's thread turns a write into questions (home_writes.c), and looks up their verdicts
// (home_guard.c). If one is missing, a fiber of the service makes an inquiry (home_inquiry.c), for
// which the leaders of groups describe what they have at the path (home_sight.c).
//
// The message CLUSTER_HOME is [ group, path, scope-bytes ]. Its reply is the numbers of a
// home_sight_t, back to back. The paths of mount points and quotas are given as the lengths of
// prefixes of the path that was asked about, and HOME_NONE means that there is none.

#ifndef HOME_INTERNAL_H
#define HOME_INTERNAL_H

#include "base/dt_ranked.h"
#include "dtkv/cluster/crossing/group_service.h"
#include "dtkv/cluster/crossing/home_guard.h"

#define HOME_NONE UINT32_MAX

enum { HOME_INQUIRIES_MAX = 256 };

typedef enum {
    HOME_WRITE,   // May data be added at the path?
    HOME_PREPARE, // May its directory be made, so that the group can be mounted there?
    HOME_MOUNT,
    HOME_UNMOUNT,
    HOME_UPROOT, // May a team remove the path, rename it or make it temporary?
    HOME_PRUNE,  // May it do that to the paths below?
} home_kind_t;

typedef struct {
    home_kind_t kind;
    uint32_t group;       // The one that got the write.
    uint32_t target;      // Of a mount.
    uint32_t scope_bytes; // PREPARE and MOUNT: the highest path that the principal administers.
    msgpack_slice_t path;
} home_question_t;

// A lasting verdict answers the question if it is about a prefix of the path that is shorter than this.
static inline size_t home_question_reach (const home_question_t *self)
{
    if (self->kind == HOME_WRITE || self->kind == HOME_PRUNE) {
        return self->path.bytes + 1;
    }
    return self->kind == HOME_UPROOT ? self->path.bytes : 0;
}

typedef struct {
    raft_refusal_t refusal; // Its rc is 0 if the write is admitted.
    uint32_t quota_bytes;   // The highest quota that the refusal protects; or HOME_NONE.
    bool is_recalled;       // The first group was not asked, because it has been silent.
    bool is_blind;          // It admits the write without knowing the quotas, so not a team's.
    bool is_mounted;        // It refuses the write because a mount point leads to the path.
    bool lasts;             // It admits later writes too, of any principal:
    uint32_t subtree_bytes; // those at and below this path, or only at the path if HOME_NONE.
} home_verdict_t;

// What a group has at a path.
typedef struct {
    uint64_t leader;          // As far as the node knows; or 0.
    uint64_t is_led;          // The node leads the group, so the rest is set.
    uint64_t is_tree;         // False if it runs the state machine of an application.
    uint64_t unused;          // It keeps the others in their places on the wire.
    uint64_t mount_bytes;     // The mount point at or above the path,
    uint64_t mount_group;     // and where it leads.
    uint64_t quota_bytes;     // The highest quota that is set in the group and counts the path,
    uint64_t setter;          // and the principal that has set it.
    uint64_t bound_bytes;     // The lowest path at which other groups' quotas limit this one.
    uint64_t clear_bytes;     // The highest path with no quota and no mount point at or below it.
    uint64_t strays;          // Keys below the scope that no other group's quota counts.
    uint64_t is_changing;     // An unmount of the path may be on its way into the log.
    uint64_t is_directory;    // The group has a directory or a topic at the path.
    uint64_t unmounted_bytes; // The highest path with no mount point at or below it.
    uint64_t can_skip;        // It is at feature level 13. Only nodes of 0.7.0 read this.
} home_sight_t;

typedef struct {
    home_guard_t *guard;
    home_question_t question; // Its path is owned.
    uint64_t principal;       // Whose write has caused it.
    int64_t begun_ns;
    bool is_used;
    bool is_running;
} home_inquiry_t;

struct home_guard {
    group_service_t service;
    rules_board_t *rules;
    atomic_uint first_group; // 0 until it is known.
    atomic_uint news;        // Counts the inquiries that have ended.

    // Only the fibers of the service use these.
    bool is_first_silent; // The first group has not answered the last question.
    bool is_probing;      // An inquiry is asking it again.
    dt_ranked_t quotas;   // Owned dtkv_pathed_t: the quotas that inquiries have met.
    size_t quotas_bytes;

    pthread_mutex_t lock; // Guards the rest.
    dt_ranked_t verdicts; // Owned, in the order of their questions.
    size_t verdicts_bytes;
    bool has_stopped; // No inquiry begins any more.
    home_inquiry_t inquiries[HOME_INQUIRIES_MAX];
};

// home_guard.c
// Give the verdict for a write that came at `since_ns`. Unless it lasts, it is from an inquiry that
// began after that. If there is none yet, one is started and the rc is DT_ERR_AGAIN. A write that
// cannot wait comes again as a new one, so it gets the verdict of its recent predecessor. Any thread.
void home_guard_consult (home_guard_t *self, const home_question_t *question, uint64_t principal,
                         int64_t since_ns, bool can_wait, home_verdict_t *verdict);
// See home_sight_t.is_changing.
bool home_guard_is_unmounting (home_guard_t *self, uint32_t group, msgpack_slice_t path);

// home_writes.c
// As raft_admission_t.judge.
uint32_t home_writes_judge (void *argument, const net_requests_t *writes, uint32_t from,
                            raft_refusal_t *refusal);

// home_inquiry.c
// The calling fiber must never be cancelled. Unless it `insists`, a write does not wait for a first
// group that has been silent.
void home_inquire (home_guard_t *self, const home_question_t *question, bool insists,
                   home_verdict_t *verdict);

// home_sight.c
raft_call_handler_fn home_sight_answer;
// Ask the leader of a group until the deadline. Returns 0; DT_ERR_UNKNOWN_GROUP if the cluster has no
// such group; DT_ERR_UNKNOWN_OPERATION if its node runs an older version; or DT_ERR_NOT_READY.
int home_sight_ask (home_guard_t *self, uint32_t group, const home_question_t *question,
                    home_sight_t *sight, int64_t deadline_ns);
// Remember the highest quota above a path, or that there is none (HOME_NONE).
void home_sight_learn (home_guard_t *self, msgpack_slice_t path, uint32_t quota_bytes);
// Set quota_bytes and clear_bytes from what was learned, and from this node's replica of the group.
void home_sight_recall (home_guard_t *self, uint32_t group, msgpack_slice_t path,
                        home_sight_t *sight);

#endif // HOME_INTERNAL_H
