// The rules of the guard. An inquiry follows the mount points from the first group, as a client does.

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_escape.h"
#include "dtkv/cluster/crossing/home_internal.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"

#define SEARCH_NS CLUSTER_MS (1000) // For the leader of one group.
#define SETTLE_NS CLUSTER_MS (2000) // For a change that is under way.
#define PAUSE_NS  CLUSTER_MS (25)

enum {
    HOPS_MAX = 32,    // Mount points below each other.
    STRAYS_MAX = 256, // Directories and mount points that mounts and unmounts may leave in a group.
    SHOWN_BYTES = 150,
};

typedef struct {
    home_guard_t *guard;
    const home_question_t *question;
    home_verdict_t *verdict;
    bool insists;      // It asks the first group even if that has been silent.
    bool is_patient;   // It may wait for a change that is under way,
    bool is_unsettled; // and has met one.
    home_sight_t here; // Of the group that got the write.

    // Where the mount points lead.
    uint32_t home;        // The last group that was asked. It is 0 if they lead nowhere.
    home_sight_t there;   // Of that group, unless it is the one that got the write.
    uint32_t entry_bytes; // The last mount point, or 0.
    uint32_t quota_bytes; // The highest quota on the way.
    bool is_changing;     // A group on the way may be unmounting the path.
    uint32_t silent;      // The first group, if it has not answered.
} s_case_t;

static void s_refuse (const s_case_t *self, int rc, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

// The text begins with the path.
static void s_refuse (const s_case_t *self, int rc, const char *format, ...)
{
    const msgpack_slice_t path = self->question->path;
    dt_buffer_t shown = {0};
    dt_escape (&shown, path.data, path.bytes, "");
    *self->verdict = (home_verdict_t){.refusal.rc = rc, .quota_bytes = HOME_NONE};
    char *text = self->verdict->refusal.text;
    const int at = snprintf (text, RAFT_ADMISSION_TEXT_BYTES, "%.*s%s ",
                             (int) (shown.bytes < SHOWN_BYTES ? shown.bytes : SHOWN_BYTES),
                             shown.bytes ? (const char *) shown.data : "",
                             shown.bytes > SHOWN_BYTES ? "..." : "");
    dt_buffer_deinit (&shown);
    va_list arguments;
    va_start (arguments, format);
    (void) vsnprintf (text + at, RAFT_ADMISSION_TEXT_BYTES - (size_t) at, format, arguments);
    va_end (arguments);
}

static void s_admit_below (const s_case_t *self, uint64_t bytes)
{
    *self->verdict = (home_verdict_t){.quota_bytes = HOME_NONE,
                                      .lasts = self->question->kind == HOME_WRITE ||
                                               bytes < home_question_reach (self->question),
                                      .subtree_bytes = (uint32_t) bytes};
}

static void s_refuse_unanswered (const s_case_t *self, uint32_t group)
{
    s_refuse (self, DT_ERR_NOT_READY,
              "cannot be checked against its quotas and mount points, because group %" PRIu32
              " does not answer; try again",
              group);
}

// A group that cannot be asked decides the verdict. During an upgrade, writes work as they did before.
static int s_ask (const s_case_t *self, uint32_t group, home_sight_t *sight)
{
    const int rc =
        home_sight_ask (self->guard, group, self->question, sight, fiber_now_ns () + SEARCH_NS);
    if (rc == DT_ERR_UNKNOWN_OPERATION) {
        s_admit_below (self, 0);
    } else if (rc == DT_ERR_NOT_READY) {
        s_refuse_unanswered (self, group);
    }
    return rc;
}

static uint32_t s_first_group (home_guard_t *guard)
{
    const cluster_actor_t *cluster = guard->service.cluster;
    if (cluster && cluster->is_loaded) {
        const uint32_t listed = cluster->copy.first_group;
        atomic_store (&guard->first_group, listed ? listed : cluster_actor_first_group (cluster));
    }
    return atomic_load (&guard->first_group);
}

static int s_ask_first (s_case_t *self)
{
    home_guard_t *guard = self->guard;
    int rc = DT_ERR_NOT_READY;
    if (guard->is_first_silent && !self->insists && home_question_reach (self->question) > 0) {
        s_refuse_unanswered (self, self->home);
    } else {
        rc = s_ask (self, self->home, &self->there);
    }
    const bool is_silent = rc == DT_ERR_NOT_READY && !guard->service.is_stopping;
    if (is_silent && !guard->is_first_silent) {
        dt_log_warn (guard->service.env, CLUSTER_LOG_PART,
                     "group %" PRIu32 " does not answer; until it does, this node checks writes to "
                     "other groups only against the quotas that it already knows",
                     self->home);
    }
    guard->is_first_silent = is_silent;
    self->silent = is_silent ? self->home : 0;
    return rc;
}

// False if a group cannot be asked.
static bool s_walk (s_case_t *self)
{
    self->home = s_first_group (self->guard);
    if (self->home == 0) {
        s_refuse (self, DT_ERR_NOT_READY,
                  "cannot be checked against its quotas until this node knows the first group");
        return false;
    }
    for (int hops = 0; self->home != 0 && self->home != self->question->group; hops++) {
        const int rc = hops == 0         ? s_ask_first (self)
                       : hops < HOPS_MAX ? s_ask (self, self->home, &self->there)
                                         : 0;
        if (rc != 0 || hops == HOPS_MAX) {
            self->home = 0;
            return rc == 0 || rc == DT_ERR_UNKNOWN_GROUP;
        }
        const home_sight_t *there = &self->there;
        self->is_changing |= there->is_changing != 0;
        if (there->quota_bytes < self->quota_bytes) {
            self->quota_bytes = (uint32_t) there->quota_bytes;
        }
        if (there->mount_bytes == HOME_NONE) {
            break;
        }
        self->entry_bytes = (uint32_t) there->mount_bytes;
        self->home = (uint32_t) there->mount_group;
    }
    return true;
}

// A quota in the group itself takes the place of those at the path's home, unless the principal that
// has set it is itself subject to them.
static bool s_has_own_quota (const s_case_t *self, uint32_t quota_bytes)
{
    if (self->here.quota_bytes == HOME_NONE) {
        return false;
    }
    const uint8_t *path = self->question->path.data;
    rules_edition_t *rules = NULL;
    rules_board_take (self->guard->rules, &rules);
    const dtkv_access_t *access = &rules->access;
    const dtkv_principal_t *setter = dtkv_access_numbered (access, self->here.setter);
    const bool is_subject =
        setter &&
        dtkv_access_may (access, setter, PROTOCOL_RIGHT_ADMIN, path, self->here.quota_bytes) &&
        !dtkv_access_may (access, setter, PROTOCOL_RIGHT_ADMIN, path, quota_bytes);
    rules_edition_release (&rules);
    return !is_subject;
}

static uint64_t s_lower (uint64_t one_bytes, uint64_t other_bytes)
{
    return one_bytes > other_bytes ? one_bytes : other_bytes;
}

// Whether the group may hold data at the path, after a walk.
static bool s_judge_place (const s_case_t *self)
{
    const uint32_t group = self->question->group;
    if (self->home == group) {
        s_admit_below (self, self->entry_bytes);
    } else if (self->quota_bytes == HOME_NONE) {
        s_admit_below (self, s_lower (self->entry_bytes, self->home ? self->there.clear_bytes : 0));
    } else if (s_has_own_quota (self, self->quota_bytes)) {
        s_admit_below (self, s_lower (self->here.quota_bytes, self->quota_bytes));
    } else {
        char home[32] = "another group";
        if (self->home != 0) {
            (void) snprintf (home, sizeof home, "group %" PRIu32, self->home);
        }
        s_refuse (self, DT_ERR_DENIED,
                  "belongs in %s and is under a quota, which would not count it in group %" PRIu32
                  "; write it without naming a group, or ask an administrator to set a quota on it "
                  "in group %" PRIu32,
                  home, group, group);
        self->verdict->quota_bytes = self->quota_bytes;
    }
    return self->verdict->refusal.rc == 0;
}

// Where the catalog says that the group is mounted, at or above the path; or HOME_NONE.
static uint64_t s_listed_bytes (const s_case_t *self)
{
    const cluster_actor_t *cluster = self->guard->service.cluster;
    const msgpack_slice_t path = self->question->path;
    for (size_t i = 0; cluster && i < cluster->copy.mounts_count; i++) {
        const cluster_mount_t *mount = &cluster->copy.mounts[i];
        if (mount->group == self->question->group &&
            dtkv_path_is_below (path.data, path.bytes, (const uint8_t *) mount->path,
                                mount->path_bytes)) {
            return mount->path_bytes;
        }
    }
    return HOME_NONE;
}

// A group that is down must not stop the groups that it mounts, or those with a quota of their own. The
// first group must not stop any. The others may be a team's own, which it could keep from answering.
static void s_judge_alone (const s_case_t *self)
{
    const uint64_t listed_bytes = s_listed_bytes (self);
    if (listed_bytes != HOME_NONE) {
        s_admit_below (self, listed_bytes);
        return;
    }
    home_sight_t known = {.quota_bytes = self->quota_bytes};
    if (self->silent) {
        home_sight_recall (self->guard, self->silent, self->question->path, &known);
    }
    if (s_has_own_quota (self, 0)) {
        s_admit_below (self, self->here.quota_bytes);
    } else if (self->silent && known.quota_bytes == HOME_NONE) {
        s_admit_below (self, known.clear_bytes);
        self->verdict->is_blind = true;
    } else {
        self->verdict->quota_bytes = (uint32_t) known.quota_bytes;
    }
}

static void s_judge_write (s_case_t *self)
{
    if (self->here.mount_bytes != HOME_NONE) {
        return; // The group sends the client elsewhere.
    }
    if (self->here.bound_bytes != HOME_NONE) {
        s_admit_below (self, self->here.bound_bytes);
        return;
    }
    const bool has_arrived = s_walk (self);
    if (has_arrived || self->quota_bytes != HOME_NONE) {
        home_sight_learn (self->guard, self->question->path, self->quota_bytes);
    }
    if (!has_arrived) {
        if (self->verdict->refusal.rc != 0) {
            s_judge_alone (self);
        }
        self->verdict->is_recalled = self->silent && !self->insists;
    } else if (s_judge_place (self)) {
        // After a mount or a move, the limits of the quotas above have yet to arrive.
        self->is_unsettled = self->home == self->question->group && self->quota_bytes != HOME_NONE;
    } else {
        self->is_unsettled = self->home == 0; // A move may be switching the mount points.
    }
}

// A mount point whose directory has gone looks like a subtree that a restore or a revival has lost.
static void s_judge_uproot (s_case_t *self)
{
    const home_sight_t *here = &self->here;
    const size_t reach = home_question_reach (self->question);
    const uint64_t known_bytes =
        here->bound_bytes < reach ? here->bound_bytes : s_listed_bytes (self);
    if (known_bytes < reach) {
        s_admit_below (self, known_bytes);
        return;
    }
    const bool has_arrived = s_walk (self) && self->home != 0;
    const bool is_home = has_arrived && self->home == self->question->group;
    if (is_home && self->entry_bytes < reach) {
        s_admit_below (self, self->entry_bytes);
    } else if (is_home && (here->is_directory || here->mount_bytes != HOME_NONE)) {
        // The target of a move still has a mount point there just before it switches.
        s_refuse (
            self, DT_ERR_DENIED,
            "is mounted, and this request would leave its mount point behind; use remove or move "
            "without naming a group, and put any condition into a transaction");
        self->verdict->is_mounted = true;
    } else if (has_arrived && !is_home && self->there.unmounted_bytes != HOME_NONE) {
        // A move may bring a subtree here at any time, so this lasts only in a separate tree.
        s_admit_below (self, s_lower (s_lower (self->entry_bytes, self->there.unmounted_bytes),
                                      here->quota_bytes));
    } else if (!here->is_directory) {
        s_admit_below (self, HOME_NONE);
    } else if (has_arrived) {
        s_refuse (self, DT_ERR_DENIED,
                  "belongs in group %" PRIu32 " and has mount points below it, so a team cannot "
                  "change it in group %" PRIu32 "; do that without naming a group",
                  self->home, self->question->group);
    }
    self->verdict->is_recalled = self->silent && !self->insists;
}

static void s_judge_strays (const s_case_t *self, uint32_t group, const home_sight_t *sight)
{
    if (sight->strays >= STRAYS_MAX) {
        s_refuse (self, DT_ERR_DENIED,
                  "is under a quota, and group %" PRIu32 " already has %" PRIu64
                  " keys and directories near it that the quota does not count; remove them, or "
                  "ask an administrator to mount the group",
                  group, sight->strays);
    }
}

static void s_judge_mount (s_case_t *self)
{
    if (self->question->scope_bytes <= self->quota_bytes) {
        self->quota_bytes = HOME_NONE; // The principal could remove it.
    }
    const uint32_t target = self->question->target;
    const size_t bytes = self->question->path.bytes;
    if (!s_judge_place (self) || target == 0) {
        return;
    }
    if (target == self->question->group ||
        (self->home == self->question->group && self->entry_bytes == bytes)) {
        s_refuse (self, DT_ERR_BAD_CHANGE, "already lives in group %" PRIu32 "%s",
                  self->question->group,
                  target == self->question->group ? "" : "; unmount that group first");
        return;
    }
    home_sight_t sight;
    const int rc = s_ask (self, target, &sight);
    if (rc == DT_ERR_UNKNOWN_GROUP || (rc == 0 && !sight.is_tree)) {
        s_refuse (self, DT_ERR_BAD_CHANGE, "cannot be mounted, because group %" PRIu32 " %s",
                  target, rc ? "does not exist" : "runs the state machine of an application");
    } else if (rc == 0 && sight.mount_bytes != HOME_NONE &&
               (sight.mount_bytes != bytes || sight.mount_group != 0)) {
        s_refuse (self, DT_ERR_BAD_CHANGE,
                  "cannot be mounted, because group %" PRIu32 " has a mount point at or above it",
                  target);
    } else if (rc == 0 && self->quota_bytes != HOME_NONE) {
        s_judge_strays (self, target, &sight);
    }
}

// A group that was emptied marks the path with a mount point that leads to group 0. Under a quota, the
// parent's mount point may go only while the mark is there, and the mark only while the mount point is.
static void s_judge_unmount (s_case_t *self)
{
    const uint32_t target = (uint32_t) self->here.mount_group;
    if (self->here.mount_bytes == HOME_NONE || self->quota_bytes == HOME_NONE) {
        return;
    }
    home_sight_t sight;
    if (target == 0) {
        self->is_unsettled = s_judge_place (self) && self->is_changing;
    } else if (s_ask (self, target, &sight) == 0 && sight.is_tree) {
        if (sight.mount_bytes != HOME_NONE && sight.mount_group == 0) {
            self->is_unsettled = sight.is_changing;
        } else {
            s_refuse (self, DT_ERR_DENIED,
                      "is under a quota, which would no longer count what group %" PRIu32
                      " holds there; empty the subtree, and unmount it without --force",
                      target);
        }
    }
    if (self->is_unsettled && !self->is_patient) {
        s_refuse (self, DT_ERR_NOT_READY, "is being mounted or unmounted; try again");
    }
    self->verdict->quota_bytes = self->quota_bytes;
}

static void s_judge (s_case_t *self)
{
    const home_question_t *question = self->question;
    if (s_ask (self, question->group, &self->here) != 0 || !self->here.is_tree) {
        return;
    }
    // The group itself refuses or ignores a change below one of its mount points.
    const bool is_void = self->here.mount_bytes < question->path.bytes ||
                         (question->kind == HOME_MOUNT && self->here.mount_bytes != HOME_NONE);
    if (question->kind == HOME_WRITE) {
        s_judge_write (self);
    } else if (question->kind == HOME_PREPARE) {
        s_judge_strays (self, question->group, &self->here);
    } else if (!is_void && (question->kind == HOME_UPROOT || question->kind == HOME_PRUNE)) {
        s_judge_uproot (self);
    } else if (!is_void && s_walk (self)) {
        if (self->quota_bytes == HOME_NONE && self->home == question->group) {
            self->quota_bytes = (uint32_t) self->here.quota_bytes;
        }
        if (question->kind == HOME_MOUNT) {
            s_judge_mount (self);
        } else {
            s_judge_unmount (self);
        }
    }
}

void home_inquire (home_guard_t *self, const home_question_t *question, bool insists,
                   home_verdict_t *verdict)
{
    const int64_t until_ns = fiber_now_ns () + SETTLE_NS;
    for (;;) {
        *verdict = (home_verdict_t){.quota_bytes = HOME_NONE};
        s_case_t inquiry = {.guard = self,
                            .question = question,
                            .verdict = verdict,
                            .insists = insists,
                            .is_patient = fiber_now_ns () < until_ns && !self->service.is_stopping,
                            .quota_bytes = HOME_NONE};
        s_judge (&inquiry);
        if (!inquiry.is_unsettled || !inquiry.is_patient) {
            return;
        }
        (void) fiber_sleep_until (fiber_now_ns () + PAUSE_NS);
    }
}
