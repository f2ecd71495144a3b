// dt_planted - bugs planted on purpose, to see that the simulator finds them.
//
// Without DT_PLANTED_BUGS, which only a program of tests/sim is compiled with, every dt_planted ()
// is the constant false and leaves no trace in the code.

#ifndef DT_PLANTED_H
#define DT_PLANTED_H

#include <stdbool.h>

// X (NAME, "name", "what is wrong")
#define DT_PLANTED_TABLE(X)                                                                        \
    X (READS_UNSLICED, "reads-unsliced", "a batch of reads runs to its end at once")               \
    X (REQUEST_UNSLICED, "request-unsliced", "a long request is never interrupted")                \
    X (READ_RESUMED_BLINDLY, "read-resumed-blindly",                                               \
       "a suspended read continues although what it has read has changed")                         \
    X (APPLY_UNSLICED, "apply-unsliced", "a log batch is applied without a pause")                 \
    X (PATCH_MISSES_REMOVAL, "patch-misses-removal", "a patch's precondition ignores the count")   \
    X (WORK_NOT_SUMMED, "work-not-summed", "transaction-work-max limits each step by itself")      \
    X (WINDOW_UNBOUNDED, "window-unbounded", "one client may fill the log with any work")          \
    X (ACK_BEFORE_SYNC, "ack-before-sync", "log writes count as durable without a sync")           \
    X (JOURNAL_ACK_BEFORE_SYNC, "journal-ack-before-sync", "the journal answers before its sync") \
    X (JOURNAL_PAST_FLUSH, "journal-past-flush", "a record overtakes a flush of its own log") \
    X (JOURNAL_TRIMMED_EARLY, "journal-trimmed-early", "the journal waits for no checkpoint") \
    X (JOURNAL_NOT_VOIDED, "journal-not-voided", "truncated entries return from the journal") \
    X (JOURNAL_UNDECLARED, "journal-undeclared", "the directory's version hides its journal") \
    X (JOURNAL_DAMAGE_IGNORED, "journal-damage-ignored", "a damaged journal counts as complete") \
    X (SKIP_DIRECTORY_SYNC, "skip-directory-sync", "a new segment's name is not synced")           \
    X (NO_CRC_CHAIN, "no-crc-chain",                                                               \
       "a record that does not continue the checksum chain is accepted")                           \
    X (RETRY_SYNC, "retry-sync", "a failed sync is tried again and believed")                      \
    X (DURABLE_PAST_HOLE, "durable-past-hole",                                                     \
       "a write that is faster than the one before it counts at once")                             \
    X (FORMER_LIFE_COUNTS, "former-life-counts",                                                   \
       "what a recycled log file held before counts as written")                                   \
    X (MUTE_SECTORS_LEFT, "mute-sectors-left",                                                     \
       "parts of a log file that do not tell their life are recycled as they are")                 \
    X (ROT_CUT_OFF, "rot-cut-off",                                                                 \
       "whatever cannot be read at the end of the log is taken for a torn write")                  \
    X (OLDER_VOTE_BELIEVED, "older-vote-believed",                                                 \
       "a vote whose block cannot be read is forgotten for the one before it")                     \
    X (SNAPSHOT_WITHOUT_SESSIONS, "snapshot-without-sessions",                                     \
       "the session table is left out of snapshots")                                               \
    X (SNAPSHOT_UNLOADABLE, "snapshot-unloadable", "a snapshot miscounts its keys")                \
    X (SNAPSHOT_CHECK_IGNORED, "snapshot-check-ignored",                                           \
       "a snapshot miscounts its keys, and counts although its check has failed")                  \
    X (SNAPSHOT_NO_FALLBACK, "snapshot-no-fallback",                                               \
       "a start does not try the older snapshot when the newest one is rejected")                  \
    X (SNAPSHOT_WITHOUT_CONFIG, "snapshot-without-config",                                         \
       "a snapshot has the configuration of the one before it")                                    \
    X (VOTE_BEFORE_DURABLE, "vote-before-durable",                                                 \
       "votes are asked for and told before the disk has them")                                    \
    X (NO_STICKINESS, "no-stickiness",                                                             \
       "votes and pre-votes are granted beside a live leader; either alone would hide it")         \
    X (RESTART_FORGETS_PROMISE, "restart-forgets-promise",                                         \
       "a restarted voter does not wait out its promise")                                          \
    X (LEASE_WITHOUT_DRIFT, "lease-without-drift",                                                 \
       "a lease lasts a full timeout, whatever the clocks")                                        \
    X (CLOCK_OF_THE_TIMER, "clock-of-the-timer",                                                   \
       "the group takes the time at which it was to wake up for the present")                      \
    X (LEASE_THROUGH_SUSPEND, "lease-through-suspend",                                             \
       "a lease outlives a suspension of the machine")                                             \
    X (CLOCKS_NOT_COMPARED, "clocks-not-compared", "a clock that is far off supports leases")      \
    X (REPLICA_FROM_RECEIPT, "replica-from-receipt",                                               \
       "a replica's lease is counted from the answer that brings it")                              \
    X (REPLICA_NO_VOTER, "replica-no-voter",                                                       \
       "writes do not wait for observers that answer reads by themselves")                         \
    X (REPLICA_OVER_TERM, "replica-over-term",                                                     \
       "a leader hands over, or votes, while others may answer reads by themselves")               \
    X (REPLICA_REMOVED_EARLY, "replica-removed-early",                                             \
       "writes do not wait for a replica that is being removed and does not know it")              \
    X (LEASE_WHILE_ASLEEP, "lease-while-asleep",                                                   \
       "a leader that sleeps, or has just woken up, answers reads by a lease")                     \
    X (PROMISE_SHARED, "promise-shared",                                                           \
       "a node that is heard in any group confirms the rounds of all")                             \
    X (WAKE_UP_LOST, "wake-up-lost",                                                               \
       "a sleeping follower does not hear that its leader's process is gone")                      \
    X (SINGLE_QUORUM_IN_JOINT, "single-quorum-in-joint",                                           \
       "votes and commits count in the old half only")                                             \
    X (COMMIT_OLD_TERM, "commit-old-term", "entries of older terms are committed by counting")     \
    X (NO_NOOP, "no-noop", "a new leader appends nothing and reads at the commit index it had")    \
    X (TRUNCATE_ON_STALE_APPEND, "truncate-on-stale-append",                                       \
       "a message without entries cuts off what follows it")                                       \
    X (ACK_LAST_INDEX, "ack-last-index",                                                           \
       "a follower acknowledges its last entry, not what was verified")                            \
    X (COMMIT_UNCAPPED, "commit-uncapped",                                                         \
       "a follower commits past what the leader's message verified")                               \
    X (READ_ROUND_REUSED, "read-round-reused",                                                     \
       "a read is confirmed by the round begun for the reads before it")                           \
    X (STALE_GOES_BACK, "stale-goes-back",                                                         \
       "a restarted node answers stale reads before it has again what it had")                     \
    X (HANDOVER_TRIED_ONCE, "handover-tried-once",                                                 \
       "a leader that stops asks one node to take over, which refuses if it has just started")     \
    X (STALL_KEEPS_CLIENTS, "stall-keeps-clients",                                                 \
       "who waits for a disk that stands still waits on when others lead")                         \
    X (REPAIRING_VOTES, "repairing-votes", "a node whose log is under repair votes")               \
    X (REPAIRING_COUNTS, "repairing-counts",                                                       \
       "what a node under repair acknowledges is committed with its help")                         \
    X (STRANGERS_DISK_VOTES, "strangers-disk-votes",                                               \
       "the vote of a node that came with an empty directory counts")                              \
    X (REJOINS_AS_ITSELF, "rejoins-as-itself", "a node that lost its disk keeps its id")           \
    X (LEASE_WITHOUT_GUARD, "lease-without-guard", "a lease lasts as long as a promise")           \
    X (LEASE_OF_OWN_TIMEOUT, "lease-of-own-timeout",                                               \
       "a leader assumes that its followers have its election timeout")                            \
    X (REMOVED_FORGOTTEN, "removed-forgotten",                                                     \
       "the catalog of groups forgets those that were removed")                                    \
    X (CONFIG_NOT_ROLLED_BACK, "config-not-rolled-back",                                           \
       "a configuration stays in force when its entry is cut off")                                 \
    X (SETTINGS_DROPPED, "settings-dropped", "a change of members drops the group's settings")     \
    X (STRANGER_NOT_TOLD, "stranger-not-told",                                                     \
       "a node that was taken out while it was away is not told so, and asks for votes for ever")  \
    X (INSTALL_ACKED_EARLY, "install-acked-early",                                                 \
       "a snapshot counts as received before it is durable")                                       \
    X (RETRY_HAPPENS_AGAIN, "retry-happens-again",                                                 \
       "a write repeated under its session is carried out again")                                  \
    X (LOCK_GRANTED_TWICE, "lock-granted-twice", "a lock that is held is granted again")           \
    X (RELEASE_WITHOUT_TOKEN, "release-without-token", "a release does not look at its token")     \
    X (GUARD_NOT_CHECKED, "guard-not-checked", "a guarded write does not look at the lock")        \
    X (TTL_EARLY, "ttl-early", "a temporary node goes before its time")                            \
    X (SESSION_NODES_LEFT, "session-nodes-left", "the last node of a session that ends stays")     \
    X (CLUSTER_TIME_FROM_BOOT, "cluster-time-from-boot",                                           \
       "a new leader adds all the time since its machine started")                                 \
    X (TIME_STANDS_STILL, "time-stands-still",                                                     \
       "a new leader goes on from the time of its last entry")                                     \
    X (TIME_OF_ANOTHER_LOG, "time-of-another-log",                                                 \
       "a new leader goes on from a time that it heard with another log")                          \
    X (EXPIRY_FORGOTTEN, "expiry-forgotten", "a leader ends what is due only once")                \
    X (ONE_CLOCK_BELIEVED, "one-clock-believed", "a leader follows a jump of its own wall clock")  \
    X (TTL_KEEPS_LATER, "ttl-keeps-later", "the ttl actor ignores a deadline that comes earlier")  \
    X (WATCH_SLOW_LOSES, "watch-slow-loses",                                                       \
       "a change is not kept for a watcher whose window is full")                                  \
    X (WATCH_ENTRY_SPLIT, "watch-entry-split",                                                     \
       "an entry's changes come in several pushes that say they are whole")                        \
    X (WATCH_RESUME_REPEATS, "watch-resume-repeats", "a watch goes on with the entry it had last") \
    X (WATCH_INITIAL_GAP, "watch-initial-gap",                                                     \
       "changes between two pages of initial state are left out")                                  \
    X (WATCH_PROGRESS_EARLY, "watch-progress-early",                                               \
       "a push says that all applied entries were sent")                                           \
    X (MOUNT_NOT_CHECKED, "mount-not-checked",                                                     \
       "a write at a mount point is taken by the group that the subtree has left")                 \
    X (NEEDED_NODE_WAITS, "needed-node-waits",                                                     \
       "a node without which no quorum stands is sent the log at a pace, too")                     \
    X (CATCH_UP_TOO_SLOW, "catch-up-too-slow",                                                     \
       "a node that is behind is sent the log more slowly than it grows")                          \
    X (LEVEL_TOO_LOW, "level-too-low",                                                             \
       "a leader serves clients before its group has the minimum level")                           \
    X (LEVEL_NOT_ASKED, "level-not-asked",                                                         \
       "a leader appends what a member's version does not know")                                   \
    X (MEMORY_OF_OTHERS, "memory-of-others", "a leader looks at its own memory only")              \
    X (STATES_NOT_COMPARED, "states-not-compared", "nobody compares the replicas' states")         \
    X (DISKS_OF_OTHERS, "disks-of-others",                                                         \
       "a leader does not look whether a quorum's disks have room")                                \
    X (RANGE_UNDO_NOT_COUNTED, "range-undo-not-counted",                                           \
       "a range that a failed transaction puts back is missing from its directory's counts")       \
    X (REMOVED_NOT_IN_SNAPSHOT, "removed-not-in-snapshot",                                         \
       "a snapshot loses the keys of a large removal that comes after its start")                  \
    X (MOVE_NOT_COUNTED, "move-not-counted",                                                       \
       "what a directory that is moved holds is not counted where it comes to")                    \
    X (ACCESS_NOT_NESTED, "access-not-nested",                                                     \
       "operations in transactions and behind guards are not judged")                              \
    X (PUBLISHER_SETTLES, "publisher-settles",                                                     \
       "the permission publish is enough to acknowledge a job")                                    \
    X (ACCESS_OF_THE_PAST, "access-of-the-past",                                                   \
       "a watch goes on when its client may not watch any more")                                   \
    X (SNAPSHOT_WITHOUT_RULES, "snapshot-without-rules",                                           \
       "who may do what is not read again when a snapshot was restored")                           \
    X (SESSION_OF_ALL, "session-of-all", "a session can be used by whoever knows its number")      \
    X (REPLY_SHARES_FORGOTTEN, "reply-shares-forgotten",                                           \
       "a replica that is restored from a snapshot keeps replies without regard to shares")        \
    X (UNKNOWN_RULES_ARE_NONE, "unknown-rules-are-none",                                           \
       "a node serves clients before it knows the access rules")                                   \
    X (RULES_FORGOTTEN, "rules-forgotten", "a node does not read its file of access rules")        \
    X (RULE_CHANGES_UNCHECKED, "rule-changes-unchecked",                                           \
       "a node takes changes of the access rules although it has missed earlier ones")             \
    X (RULES_ASKED_ONCE, "rules-asked-once",                                                       \
       "a node that knows the access rules does not ask for newer ones")                           \
    X (SEEDS_NOT_ASKED, "seeds-not-asked",                                                         \
       "a node asks only the nodes of its settings for the access rules")                          \
    X (STRANGERS_BELIEVED, "strangers-believed",                                                   \
       "a node that was taken out is heard as if it were still a member")                          \
    X (SUCCESSOR_FORGOTTEN, "successor-forgotten",                                                 \
       "a leader makes nobody a voter who was to become one before it led")                        \
    X (SOURCE_REMOVED_EARLY, "source-removed-early",                                               \
       "a move removes the old replica before the new one has caught up")                          \
    X (STEPS_FORGOTTEN, "steps-forgotten", "a new reconciler forgets the steps in progress")       \
    X (PLAN_FORGOTTEN, "plan-forgotten", "a new reconciler does not continue the running plan")    \
    X (DONE_WITH_GROUP_LEFT, "done-with-group-left", "a plan is done while one step is left")      \
    X (TOKEN_IGNORED, "token-ignored", "a request that is repeated starts a second plan")          \
    X (STEP_NOT_UNDONE, "step-not-undone", "a step that is given up leaves its observer behind")   \
    X (OLD_COPY_TAKEN, "old-copy-taken", "a node takes a copy of the catalog that is older")       \
    X (COPY_NOT_SAVED, "copy-not-saved", "a node saves only its first copy of the catalog")        \
    X (COPY_SAVED_AT_REST, "copy-saved-at-rest", "a node saves its copy after each poll")          \
    X (CATALOG_RULES_IGNORED, "catalog-rules-ignored",                                             \
       "a node does not take the access rules from its copy of the catalog")                       \
    X (CATALOG_RULES_KEPT, "catalog-rules-kept", "the catalog keeps its first access rules")       \
    X (MOUNTS_KEPT, "mounts-kept", "the catalog keeps mount points that were removed")             \
    X (UNTRUSTED_OBEYED, "untrusted-obeyed", "a node carries out the calls of any other node")     \
    X (CATALOG_IS_VITAL, "catalog-is-vital", "a node exits when its replica of the catalog fails") \
    X (LEFTOVER_FORGOTTEN, "leftover-forgotten",                                                   \
       "the replica of a node that was down when it was moved is never deleted")                   \
    X (SUBTREE_ATTACHED_EARLY, "subtree-attached-early",                                           \
       "the target of a move serves the subtree before the source has switched")                   \
    X (SUBTREE_FREEZE_LEAKS, "subtree-freeze-leaks", "a frozen subtree accepts writes")            \
    X (SUBTREE_CHANGES_UNTRACKED, "subtree-changes-untracked",                                     \
       "keys that change during the copy are not sent again")                                      \
    X (SUBTREE_RETRY_REDIRECTED, "subtree-retry-redirected",                                       \
       "a write that is repeated after a switch is sent on to the target")                         \
    X (SUBTREE_OFFSET_KEPT, "subtree-offset-kept",                                                 \
       "the target does not raise its indexes above the source's")                                 \
    X (SUBTREE_GUEST_EXPIRES, "subtree-guest-expires",                                             \
       "a guest session expires although its original is renewed")                                 \
    X (SUBTREE_DEADLINE_KEPT, "subtree-deadline-kept",                                             \
       "a key keeps the deadline that it had by the source's clock")                               \
    X (SUBTREE_WATCH_SKIPS, "subtree-watch-skips",                                                 \
       "a watch continues in the target at the present index")                                     \
    X (WATCH_SETTLES_EARLY, "watch-settles-early",                                                 \
       "a watch with parts is told that no prepared transaction is to come")                       \
    X (WATCH_DEPARTURE_SKIPS, "watch-departure-skips",                                             \
       "a part that has moved continues too late in its new group")                                \
    X (SUBTREE_CANCELLED_LATE, "subtree-cancelled-late",                                           \
       "a move that has switched is reported as cancelled")                                        \
    X (SUBTREE_SENDER_BELIEVED, "subtree-sender-believed",                                         \
       "a key is taken over by a client id that only the leader knows")                            \
    X (SUBTREE_TOPIC_UNFROZEN, "subtree-topic-unfrozen",                                           \
       "a subtree switches although a topic has changed after the last page")                      \
    X (SUBTREE_FILE_NAME_KEPT, "subtree-file-name-kept",                                           \
       "a moved topic names its files as it did in the source")                                    \
    X (SUBTREE_TOPIC_TIME_KEPT, "subtree-topic-time-kept",                                         \
       "moved messages and jobs keep the cluster times of the source")                             \
    X (SUBTREE_NOT_RESUMED, "subtree-not-resumed", "a new leader does not continue a move")        \
    X (SUBTREE_COPY_KEPT, "subtree-copy-kept",                                                     \
       "the target keeps the copy of a move that was given up")                                    \
    X (SUBTREE_HOLDER_FORGOTTEN, "subtree-holder-forgotten",                                       \
       "the mount point in a third group keeps naming the source")                                 \
    X (SUBTREE_GUEST_STAYS, "subtree-guest-stays", "a guest session outlives its original")        \
    X (TOPIC_ABORT_PUBLISHES, "topic-abort-publishes",                                             \
       "a transaction that fails still publishes its messages")                                    \
    X (QUEUE_TOKEN_UNCHECKED, "queue-token-unchecked",                                             \
       "a worker can settle a job that another worker holds")                                      \
    X (QUEUE_ABORT_SETTLES, "queue-abort-settles",                                                 \
       "a transaction that fails still settles its jobs")                                          \
    X (QUEUE_SESSION_KEEPS_JOBS, "queue-session-keeps-jobs",                                       \
       "the jobs of a session stay held when it ends")                                             \
    X (QUEUE_DEAD_NOT_KEPT, "queue-dead-not-kept",                                                 \
       "a topic deletes a dead letter before the queue has a copy")                                \
    X (QUEUE_COPY_MISPLACED, "queue-copy-misplaced",                                               \
       "the copy of a message is given to the next job")                                           \
    X (QUEUE_RETRY_FREES_KEY, "queue-retry-frees-key",                                             \
       "a job that waits for its retry does not hold up its key")                                  \
    X (QUEUE_RETRY_UNLIMITED, "queue-retry-unlimited",                                             \
       "a retry does not count towards the rate of its queue or key")                              \
    X (TIMER_FIRES_TWICE, "timer-fires-twice",                                                     \
       "a timer publishes its messages twice")                                                     \
    X (SCHEDULE_SET_SKIPS, "schedule-set-skips",                                                   \
       "setting a schedule again skips an occurrence that is due")                                 \
    X (PRODUCER_SEQUENCE_UNCHECKED, "producer-sequence-unchecked",                                 \
       "a named producer can publish under an old sequence number")                                \
    X (FEED_KEEPS_ABORTED, "feed-keeps-aborted",                                                   \
       "a change feed gets the changes of a transaction that has failed")                          \
    X (FEED_PARCEL_REPEATED, "feed-parcel-repeated",                                               \
       "a change feed appends what another group has already delivered")                           \
    X (FEED_OVERTAKEN, "feed-overtaken", "a subtree switches groups before its changes are in")    \
    X (FEED_OUTLIVES_RIGHT, "feed-outlives-right", "a revocation stops no change feed")            \
    X (TIMER_OUTLIVES_RIGHT, "timer-outlives-right", "a timer fires without its permission")       \
    X (TAKE_OUTLIVES_RIGHT, "take-outlives-right", "a take waits on without its permission")       \
    X (JOB_OUTLIVES_RIGHT, "job-outlives-right", "a job stays held without its permission")        \
    X (LOCK_OUTLIVES_RIGHT, "lock-outlives-right",                                                 \
       "locks and owned keys stay without their permission")                                       \
    X (TRACK_KEEPS_ABORTED, "track-keeps-aborted",                                                 \
       "a transaction that has failed counts as a change of a tracked path")                       \
    X (VERSION_NOT_IN_SNAPSHOT, "version-not-in-snapshot",                                         \
       "a snapshot loses the versions that are trimmed after its start")                           \
    X (VERSION_RENAME_MISREAD, "version-rename-misread",                                           \
       "a snapshot is refused if its versions record the rename of a long path")                   \
    X (VERSION_LOSS_UNNOTICED, "version-loss-unnoticed",                                           \
       "the oldest kept version is taken for one that was trimmed")                                \
    X (RAISE_KEEPS_PAST, "raise-keeps-past",                                                       \
       "indexes from before raise_index do not count as compacted")                                \
    X (SEQUENCE_RESTARTS, "sequence-restarts",                                                     \
       "a directory that is made again gives out its sequential names again")                      \
    X (HISTORY_LOSS_UNNOTICED, "history-loss-unnoticed",                                           \
       "a saved history claims changes that were dropped while it was written")                    \
    X (TOPIC_SNAPSHOT_EARLY, "topic-snapshot-early",                                               \
       "a snapshot is saved before its message files are written")                                 \
    X (TOPIC_DIRECTORY_UNSYNCED, "topic-directory-unsynced",                                       \
       "the directory of the message files is not synced")                                         \
    X (TOPIC_REMOVED_EARLY, "topic-removed-early",                                                 \
       "a dropped message file is removed although the snapshot names it")                         \
    X (TOPIC_NOT_FETCHED, "topic-not-fetched",                                                     \
       "a snapshot counts as received without its message files")                                  \
    X (TOPIC_BLOCK_UNVERIFIED, "topic-block-unverified",                                           \
       "blocks of a message file are read without their checksums")                                \
    X (TIME_FORGOTTEN, "time-forgotten",                                                           \
       "a restart forgets the time since the last entry")                                          \
    X (OLD_ADDRESS_WINS, "old-address-wins",                                                       \
       "an older announcement of an address replaces a newer one")                                 \
    X (RESTORED_FOLLOWS_EMPTY, "restored-follows-empty",                                           \
       "a restored replica follows a leader that was founded without the backup")                  \
    X (REVIVED_TAKES_OLD, "revived-takes-old",                                                     \
       "a revived group accepts a replica from before its revival")                                \
    X (REMOVED_NODE_JOINS, "removed-node-joins", "a leader adds a node that it knows was removed") \
    X (FULL_IS_STALLED, "full-is-stalled",                                                         \
       "a leader whose entries wait for room gives up, as if its disk did not answer")             \
    X (TOPIC_RESTORE_LOSES_JOBS, "topic-restore-loses-jobs",                                       \
       "a restored queue lacks its unfinished jobs and its dead letters")                          \
    X (JOBS_NOT_CHARGED, "jobs-not-charged", "the directories above a topic miss its jobs")        \
    X (TYPE_OUTLIVES_KEY, "type-outlives-key", "a removed key leaves its type behind")             \
    X (BACKLOG_STARTS_OVER, "backlog-starts-over", "a deferred removal repeats its first key")     \
    X (PROBE_REPEATED, "probe-repeated", "a large probe is sent again with every heartbeat")       \
    X (HEARTBEATS_QUEUE, "heartbeats-queue", "heartbeats wait behind the entries on a full link")  \
    X (TYPE_STAYS_BEHIND, "type-stays-behind", "a moved key becomes text")                         \
    X (MARK_STAYS_BEHIND, "mark-stays-behind", "a key leaves a secret directory without a mark")   \
    X (IMPORTED_VERSION_LOST, "imported-version-lost", "an imported key starts at version 1")       \
    X (LEADERSHIP_TOLD_EARLY, "leadership-told-early",                                             \
       "a program hears that it leads before earlier entries are applied")                         \
    X (BACKUP_WITHOUT_PAUSE, "backup-without-pause",                                               \
       "a backup saves each group at its own moment, although transactions span them")             \
    X (BACKUP_CUT_UNCHECKED, "backup-cut-unchecked",                                               \
       "a backup does not notice that its pause has ended too early")                              \
    X (MOMENT_SPLITS_TRANSACTION, "moment-splits-transaction",                                     \
       "a restore to a moment keeps a decision without the parts that were prepared for it")       \
    X (MOMENT_SPLITS_MOVE, "moment-splits-move", "a restore to a moment keeps half of a move")     \
    X (PAST_CUT_LATE, "past-cut-late", "a read of the past has the first write after its time")    \
    X (GRANT_REACHES_BACK, "grant-reaches-back", "a new reader sees values from before its grant") \
    X (TEAM_KEEPS_UNDONE, "team-keeps-undone", "a team's past has a write that was taken back")    \
    X (PAST_CUT_GUESSED, "past-cut-guessed",                                                       \
       "a read of the past trusts the time of a write although the clock was set back")            \
    X (CROSS_READS_UNCLAIMED, "cross-reads-unclaimed",                                             \
       "conditions and reads ignore the holds of transactions across groups")                      \
    X (CROSS_READ_UNCHECKED, "cross-read-unchecked",                                               \
       "a read across groups does not notice that a part has changed")                             \
    X (CROSS_GRANTS_TWICE, "cross-grants-twice", "two transactions hold one path")                 \
    X (CROSS_WRITES_PASS, "cross-writes-pass", "a write in one group ignores a hold")              \
    X (CROSS_HELD_EXPIRES, "cross-held-expires", "a key or a lock expires while it is held")       \
    X (CROSS_FENCE_IGNORED, "cross-fence-ignored",                                                 \
       "a transaction commits although a group was told that it is aborted")                       \
    X (CROSS_DECISION_UNRECORDED, "cross-decision-unrecorded",                                     \
       "the home keeps no record of a commit")                                                     \
    X (CROSS_ANY_TICKET, "cross-any-ticket", "a part that was prepared late is committed again")   \
    X (CROSS_HOLDS_UNSAVED, "cross-holds-unsaved", "a loaded snapshot loses the holds")            \
    X (CROSS_SWITCH_IGNORES, "cross-switch-ignores", "a subtree moves away while it is held")      \
    X (MACHINE_MARKED_EARLY, "machine-marked-early",                                               \
       "a machine's files count before their names are durable")                                   \
    X (TOKEN_WITHOUT_CONFIG, "token-without-config",                                               \
       "a machine on disk resumes without the last change of members")

#ifdef DT_PLANTED_BUGS

#define DT_PLANTED_ENUM(NAME, name, what) DT_PLANTED_##NAME,
enum { DT_PLANTED_NONE, DT_PLANTED_TABLE (DT_PLANTED_ENUM) DT_PLANTED_COUNT };
#undef DT_PLANTED_ENUM

extern unsigned dt_planted_bug; // the one that is active

#define dt_planted(bug) (dt_planted_bug == (bug))

// Activate the bug of this name. False: there is none, and all that there are were listed on stderr.
bool dt_planted_select (const char *name);

#else

#define dt_planted(bug)         false
#define dt_planted_select(name) ((void) (name), false)

#endif

#endif // DT_PLANTED_H
