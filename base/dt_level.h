// dt_level - what the versions of this program can apply, as one number.
//
// Nodes of two versions must not come to different states. Whatever makes an entry of a log mean
// something that older versions do not know (an operation, a flag of one, an entry type, a setting
// of a group) therefore belongs to a level here, and is proposed only once every member of the
// group has told that it knows that level (raft/core/raft_level.c).
//
// A new group begins at the level of its founders. One with older data rises to DT_LEVEL_MIN before it
// serves clients, so lower levels matter only to the replay of old logs.
//
//     1  what the first release knows
//     2  remove and batch_remove with the flag ABSENT_OK
//     3  rules of who may do what (raft/session/dtkv_access.h)
//     4  quotas (dtkv/core/modules/quotas/dtkv_quotas.h)
//     5  limits as settings of a group
//     6  keys of nodes in a group's configuration
//     7  observers that are to vote, in a group's configuration
//     8  range_remove, and range_list in transactions
//     9  keys attached to a session, sessions with a client-chosen id, forget; transactions in
//        transactions, and conditions that compare or are about children
//    10  usage of quotas in other groups (dtkv/core/modules/quotas/dtkv_remote.h), moves of subtrees, patch,
//        put_temp and mkdir_temp with the flag TAKE_OVER, get and range_list with the flag NO_VALUES
//        in transactions that write,
//        shares of the replies that sessions keep, removals of any size, limits for one principal,
//        the setting transaction-work-max, kept versions, tracked paths, and topics
//    11  timers for a time of day, revived groups, restored topics, imported versions of keys,
//        the permissions publish and create, queues that workers declare,
//        revocations that end feeds, timers, takes, locks and owned keys,
//        more topics and mount points, a budget for the quotas that a team sets,
//        access rules of more than 1 MiB, which are copied as changes,
//        types that follow their keys, refused locks that leave nothing behind, and put_temp with the flag KEEP_TTL;
//        queues with parked keys, turns, rates and jitter, and job_cancel;
//        change feeds that span groups;
//        shares of what a group stores (dtkv/core/ops/dtkv_share.h)
//    12  splices of `%types` in removals and kept versions, and moves that carry an inherited secret mark
//        timers that take turns, schedules that count as writes, and rates for millions of keys
//        sessions that a restore or a revival has made void
//    13  refusals of writes that would lose data or protection unnoticed
//    14  a past for each team, grants that begin at a time, and counters that never go back (docs/reference/LEVELS.md)
//
// The numbers stand in logs and snapshots. Whoever needs a new one adds a line and raises DT_LEVEL.

#ifndef DT_LEVEL_H
#define DT_LEVEL_H

enum {
    DT_LEVEL_FIRST = 1,
    DT_LEVEL_ABSENT_OK = 2,
    DT_LEVEL_ACCESS = 3,
    DT_LEVEL_QUOTA = 4,
    DT_LEVEL_LIMITS = 5,
    DT_LEVEL_NODE_KEYS = 6,
    DT_LEVEL_SUCCESSORS = 7,
    DT_LEVEL_RANGES = 8,
    DT_LEVEL_ATTACHED = 9,
    DT_LEVEL_REMOTE_USAGE = 10,
    DT_LEVEL_SUBTREES = 10,
    DT_LEVEL_TAKE_OVER = 10,
    DT_LEVEL_NO_VALUES = 10,
    DT_LEVEL_REPLY_SHARES = 10,
    DT_LEVEL_PATCH = 10,
    DT_LEVEL_LARGE_REMOVALS = 10,
    DT_LEVEL_VERSIONS = 10,
    DT_LEVEL_TRANSACTION_WORK = 10,
    DT_LEVEL_TOPICS = 10,
    DT_LEVEL_TRACKS = 10,
    DT_LEVEL_WALL_TIME = 11,
    DT_LEVEL_REVIVAL = 11,
    DT_LEVEL_NARROW_RIGHTS = 11,
    DT_LEVEL_TOPIC_RESTORE = 11,
    DT_LEVEL_IMPORTED_VERSIONS = 11,
    DT_LEVEL_CORRECTIONS = 11,
    DT_LEVEL_LARGE_RULES = 11,
    DT_LEVEL_VOID_SESSIONS = 12,
    DT_LEVEL_SPLICES = 12,
    DT_LEVEL_TIMER_TURNS = 12,
    DT_LEVEL_MANY_RATES = 12,
    DT_LEVEL_INHERITED_MARKS = 12,
    DT_LEVEL_SAFE_DEFAULTS = 13,
    DT_LEVEL_OWN_PAST = 14,
    DT_LEVEL_ONLY_FORWARD = 14,
    DT_LEVEL_MIN = 13, // The lowest at which a group serves clients.
    DT_LEVEL = 14,     // of this version
};

// How every refusal of an old node or client goes on after it has named that.
#define DT_TOO_OLD "is older than 0.7.0, the oldest supported version: upgrade it"

#endif // DT_LEVEL_H
