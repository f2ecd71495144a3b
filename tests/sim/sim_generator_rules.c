// What a request of each operation looks like. An operation without a rule here does not compile.
//
// A rule has a feature, a weight and a text. The text describes the body, in words that are separated by
// spaces:
//
//     [ ]  nil  7  1..9  'text   an array, nil, a number, a number in a range, a text
//     a|b                        one of these words
//     4*word                     the word, 1 to 4 times; items*word may reach the limit of a batch
//     +PARENTS~META              flags: nearly always PARENTS, and sometimes META
//     key  value  $a             see sim_generator_words.c
//     message                    see sim_phrases below
//     step                       an operation that a transaction may contain, with its body
//     guardable                  the same for a guarded write, without the enclosing array
//
// Before the body, `?lock` recalls a fact of the kind "lock", and `?my-lock` one that the same user has
// learned. If there is none, a rule that teaches such a fact is used instead. `@` sends the request to
// the fact's group, and `@@` to its node too.
//
// After the body, `=> -` says that success ends the recalled fact. `=> lock [ a _ b` says that it teaches a
// fact of the kind "lock", and `=> - lock` says both. The rest describes the beginning of the reply: `_` skips an object, `a`, `b`
// and `name` are kept, and `A` and `B` teach nothing if they are 0.

#include "tests/sim/sim_generator_internal.h"

// clang-format off

#define RULE_PING              NODES, 1, "nil"
#define RULE_HELLO             NODES, 1, "[ 1 0 name ]"
#define RULE_SLOW              NODES, 1, "[ 1..20 ]"
#define RULE_USAGE             NODES, 1, "nil"
#define RULE_GROUP_LIST        NODES, 1, "[ 0|1|4 ]"
#define RULE_GROUP_RESTART     NODES, 1, "nil"
#define RULE_CLUSTER_GET       NODES, 1, "[ 0|1|2|4 ]"
#define RULE_BACKUP_NOTE       NODES, 1, "[ nil ]"
#define RULE_TRANSFER_LEADER   NODES, 1, "[ 0 ]"
#define RULE_STATUS            NODES, 1, "[ 0|1 ]"
#define RULE_CONFIG_GET        NODES, 1, "nil"
#define RULE_CONFIG_SET        NODES, 2, "[ group-setting ]"
#define RULE_SNAPSHOT_TAKE     NODES, 4, "nil => snapshot [ A"
#define RULE_SNAPSHOT_BEGIN    NODES, 1, "nil => snapshot [ A"
#define RULE_TRANSACTION_PAUSE NODES, 1, "[ 0..200 0|1 ]"
#define RULE_LOG_READ          NODES, 1, "[ 1..200 0..100 ]"
#define RULE_SNAPSHOT_READ     NODES, 1, "?snapshot @@ [ $a 0 ]"

// dtd serves the first three. The others need a group with an application's state machine.
#define RULE_REPORT            UNSERVED, 1, "nil"
#define RULE_NODE_SETTINGS     UNSERVED, 1, "nil"
#define RULE_NODE_SET          UNSERVED, 1, "[ [ [ 'log-level 'info|nil ] ] 0|1 ]"
#define RULE_COMMAND           UNSERVED, 1, "[ 0..65535 value ]"
#define RULE_QUERY             UNSERVED, 1, "[ 0..65535 value ]"
#define RULE_RPC               UNSERVED, 0, "[ 0..65535 value ]"

// Only nodes may send this one.
#define RULE_REPLICA_REVIVE    UNSERVED, 1, "[ 0..3 1 1 0 0 0 [ ] ]"

// Only the admin socket takes this one.
#define RULE_RELAY             UNSERVED, 0, "[ 0 5 value ]"

// These must fit the state of the whole cluster (sim_plans_operator.c, sim_plans_hand.c, sim_all_*.c).
#define RULE_GROUP_ADD         OPERATOR, 0, ""
#define RULE_GROUP_REMOVE      OPERATOR, 0, ""
#define RULE_PLAN_SUBMIT       OPERATOR, 0, ""
#define RULE_PLAN_CANCEL       OPERATOR, 0, ""
#define RULE_CLUSTER_SET       OPERATOR, 0, ""
#define RULE_CATALOG_REBUILD   OPERATOR, 0, ""
#define RULE_GROUP_REVIVE      OPERATOR, 0, ""
#define RULE_CONFIG_PREPARE    OPERATOR, 0, ""
#define RULE_CONFIG_COMMIT     OPERATOR, 0, ""
#define RULE_CONFIG_ABORT      OPERATOR, 0, ""
#define RULE_TRANSACTION_END   OPERATOR, 0, ""
#define RULE_TOPIC_FILE_READ   OPERATOR, 0, ""

#define RULE_SESSION_OPEN      TEMPORARY, 1, "[ 1000|3000..20000|3000..20000|86400000 ] => session [ A"
#define RULE_SESSION_OPEN_AS   TEMPORARY, 1, "[ chosen-id 1000..20000|3153600000000 boolean ] => session [ A"
#define RULE_SESSION_CLOSE     TEMPORARY, 1, "?my-session @ [ $a ] => -"
#define RULE_SESSION_KEEPALIVE TEMPORARY, 2, "?my-session @ [ $a ]"
#define RULE_SESSION_LIST      TEMPORARY, 1, "[ nil 1..20 ]"
#define RULE_SESSION_NODES     TEMPORARY, 1, "?session @ [ $a nil 1..20 ]"
#define RULE_SESSION_GET       TEMPORARY, 1, "?session @ [ $a nil 1..20 ]"
#define RULE_GROUP_USAGE       TEMPORARY, 1, "[ 0|0|1 ]"
#define RULE_PUT_TEMP          TEMPORARY, 6, "[ key value ttl +PARENTS~OWNED+CONVERT~TAKE_OVER~PREVIOUS ] => temporary"
#define RULE_MKDIR_TEMP        TEMPORARY, 2, "[ new-directory ttl +PARENTS~OWNED+CONVERT~TAKE_OVER ] => directory"
#define RULE_UPDATE_TTL        TEMPORARY, 2, "?temporary [ $ ttl ]"
#define RULE_PUT_ATTACHED      TEMPORARY, 3, "?my-session [ key value $a +PARENTS~CONVERT ] => temporary"
#define RULE_PUT_IMPORTED      TEMPORARY, 1, "?my-session [ key value 0|$a 1|1..1000|4503599627370496 +PARENTS~FORCE ] => key"

#define RULE_PUT               KEYS, 12, "[ key value +PARENTS~PREVIOUS~KEEP_TTL~CONVERT ] => key"
#define RULE_GET               KEYS, 3, "?key [ $ ~META~NO_VALUES ]"
#define RULE_REMOVE            KEYS, 3, "?key [ $ ~PREVIOUS~ABSENT_OK ] => -"
#define RULE_MKDIR             KEYS, 2, "[ new-directory +PARENTS~CONVERT ] => directory"
#define RULE_LIST              KEYS, 3, "[ directory ~RECURSIVE~KEYS_ONLY~META~DIRECTORIES_ONLY 1..100 1..100000 ] => directory"
#define RULE_BATCH_GET         KEYS, 1, "[ [ items*key ] ~META ]"
#define RULE_BATCH_PUT         KEYS, 3, "[ [ items*item ] +PARENTS~ATOMIC~PREVIOUS~SEQUENTIAL ] => key"
#define RULE_BATCH_REMOVE      KEYS, 1, "[ [ items*key ] ~ATOMIC+ABSENT_OK~RECURSIVE ]"
#define RULE_COMPARE_AND_SET   KEYS, 2, "?key [ $ comparison value|value|nil ~PREVIOUS~KEEP_TTL ] => - key"
#define RULE_MOVE              KEYS, 4, "?key [ $ key|new-key|'archive.port +PARENTS ] => - key"
#define RULE_INCREMENT         KEYS, 2, "[ counter 0..1000|9223372036854775807|1|1 +PARENTS~KEEP_TTL ] => key"
#define RULE_RANGE_LIST        KEYS, 1, "[ directory nil|name nil|name ~REVERSE+ABSENT_OK~META~COUNT_ONLY 1..100 ]"
#define RULE_RANGE_REMOVE      KEYS, 1, "[ directory nil|name nil|name +ABSENT_OK~PREVIOUS ]"
#define RULE_PATCH             KEYS, 3, "[ directory nil|note nil [ items*change ] ] => directory"

#define RULE_LOCK              LOCKS, 6, "[ lock 0|0|0|1|1|1|2 0|ttl 0|ttl|ttl value 2 +PARENTS ] => lock [ A"
#define RULE_UNLOCK            LOCKS, 3, "?my-lock [ $ $a ~FORCE ] => -"
#define RULE_LOCK_RENEW        LOCKS, 2, "?my-lock [ $ $a 0|ttl ]"
#define RULE_GUARDED           LOCKS, 4, "?lock [ [ [ $ $a ] ] guardable ]"

#define RULE_TRANSACTION       TRANSACTIONS, 12, "[ [ conditions ] [ 5*step ] [ 2*step ] ]"
#define RULE_TRANSACTION_LIST  TRANSACTIONS, 1, "[ 0..20 ]"

#define RULE_GET_AT            HISTORY, 2, "?key [ $ $index ~META ]"
#define RULE_DIFF              HISTORY, 2, "?key [ $parent $index 0 ~KEYS_ONLY 1..100 ]"
#define RULE_HISTORY_SEEK      HISTORY, 1, "?key [ $parent 0|0..5 0|0|9000000000000 0|$index ]"
#define RULE_FORGET            HISTORY, 1, "?key @ [ $index ]"
#define RULE_RAISE_INDEX       HISTORY, 1, "?key @ [ $index+ ]"
#define RULE_TRACK             HISTORY, 2, "[ directory 0|0|0|1 ]"

#define RULE_VERSIONS_SET      VERSIONS, 3, "[ directory 0|1|2..20|20|1000000 0|0|1000..20000|3153600000000 ] => versions"
#define RULE_VERSIONS_LIST     VERSIONS, 1, "[ directory ]"
#define RULE_VERSIONS_LOG      VERSIONS, 2, "?versions [ $ ] => version [ [ [ A"
#define RULE_VERSIONS_DIFF     VERSIONS, 2, "?version [ $ $a 0|1|2|4|5 ]"
#define RULE_VERSIONS_FORGET   VERSIONS, 1, "?versions [ $|$child ]"

#define RULE_QUOTA_LIST        QUOTAS, 1, "[ directory 1..20 ]"

#define RULE_MOUNT             MOUNTS, 1, "[ '" SIM_MOUNT_PATH " 2 +PARENTS+RECURSIVE ]"
#define RULE_UNMOUNT           MOUNTS, 1, "[ '" SIM_MOUNT_PATH " 2 ]"

#define RULE_SUBTREE_MOVE      MOVES, 2, "?directory @ [ $ other-group $holder token ] => move"
#define RULE_SUBTREE_CANCEL    MOVES, 1, "?move @ [ $a ] => -"
#define RULE_SUBTREE_STATUS    MOVES, 1, "[ ]"
#define RULE_SUBTREE_CHECK     MOVES, 1, "?directory @ [ $ $group other-group $holder ]"

#define RULE_TOPIC_SET         TOPICS, 3, "[ topic 0|0|3 [ retention ] +PARENTS ] => topic"
#define RULE_TOPIC_REMOVE      TOPICS, 1, "?topic [ $ ] => -"
#define RULE_TOPIC_TRIM        TOPICS, 1, "?message [ $ $a ]"
#define RULE_TOPIC_GET         TOPICS, 2, "?topic [ $ ]"
#define RULE_TOPIC_LIST        TOPICS, 1, "[ directory 1..20 ]"
#define RULE_PUBLISH           TOPICS, 14, "?topic [ $ [ items*message ] ] => message a"
#define RULE_TOPIC_READ        TOPICS, 3, "?message [ $ 0..3 $a 1..50 1..60000 0|200 ]"
#define RULE_POSITION_SET      TOPICS, 2, "?message [ $consumer $a|$a|nil ]"
#define RULE_PARTITIONS_SET    TOPICS, 1, "?directory [ $ 1|2|256|nil|nil ]"
#define RULE_TOPIC_BEGIN       TOPICS, 2, "[ topic 0 $b 0 ] => restore [ a"
#define RULE_TOPIC_FILL        TOPICS, 4, "?restore [ $ $a 1 [ $b nil|0..30000 0..30000 ] [ 5*saved-message ] ] => restore b"
#define RULE_TOPIC_FINISH      TOPICS, 2, "?restore [ $ nil|nil|nil|directory $a [ retention ] ] => - topic"

#define RULE_QUEUE_SET         QUEUES, 2, "?message [ $queue 0|0|3|4 [ queue-settings ] nil|nil|$a ] => queue"
#define RULE_QUEUE_REMOVE      QUEUES, 1, "?queue [ $ ] => -"
#define RULE_TAKE              QUEUES, 8, "?queue [ $ 1|1..5|1000 0|500 0|100..5000|604800000 ] => take [ _ A B"
#define RULE_TAKE_READ         QUEUES, 3, "?take [ $ $a ]"
#define RULE_TAKE_EXTEND       QUEUES, 1, "?take [ $ $a 0|100..5000 ]"
#define RULE_TAKE_END          QUEUES, 1, "?take [ $ $a ] => -"
#define RULE_JOB_LIST          QUEUES, 3, "?take [ $ 1|1|0..15 0 1..20 ] => job [ [ [ b _ _ A"
#define RULE_SETTLE            QUEUES, 8, "?job [ $ $a settlement ] => -"
#define RULE_JOB_CANCEL        QUEUES, 1, "?queue [ $ 0..30 nil|'k ]"
#define RULE_DEAD_SETTLE       QUEUES, 1, "?queue [ $ 0|1 0 nil|1..20 ]"

#define RULE_TIMER_SET         TIMERS, 6, "?topic [ $ name|name|nil [ 3*message ] 0|ttl|ttl 0|0|1700000010000 0|0|3 ] => timer name"
#define RULE_TIMER_CANCEL      TIMERS, 1, "?timer [ $ $name ] => -"
#define RULE_TIMER_GET         TIMERS, 1, "?timer [ $ $name ]"
#define RULE_TIMER_LIST        TIMERS, 1, "?topic [ $ 1..20 ]"

#define RULE_PRODUCER_OPEN     PRODUCERS, 2, "?topic [ $ name ] => producer [ name a b"
#define RULE_PRODUCER_REMOVE   PRODUCERS, 1, "?producer [ $ $name ] => -"
#define RULE_PRODUCER_LIST     PRODUCERS, 1, "?topic [ $ 1..20 ]"

#define RULE_TOPIC_SOURCE      FEEDS, 3, "?topic [ $ directory|directory|key|nil ]"

#define RULE_WATCH_OPEN        WATCHES, 1, "[ 65536..1000000 ] => stream [ _ A"
#define RULE_WATCH_ADD         WATCHES, 3, "?my-stream @@ [ $a [ 3*watch ] ]"
#define RULE_WATCH_ACK         WATCHES, 1, "?my-stream @@ [ $a 0|1 ]"
#define RULE_WATCH_REMOVE      WATCHES, 1, "?my-stream @@ [ $a nil ] => -"
#define RULE_WATCH_LIST        WATCHES, 1, "nil"

#define RULE_OF(NAME, feature, weight, text) {PROTOCOL_##NAME, SIM_FEATURE_##feature, weight, text},
#define RULE(...)                            RULE_OF (__VA_ARGS__)
#define RULE_OF_TABLE(NAME, ...)             RULE (NAME, RULE_##NAME)

const sim_rule_t sim_rules[] = {
    PROTOCOL_OPERATION_TABLE (RULE_OF_TABLE)

    // Further uses of the same operations.
    RULE (PUT,          KEYS,      1, "[ key value +PARENTS+SEQUENTIAL ]")
    RULE (PUT,          KEYS,      8, "[ types-key types +PARENTS ]")
    RULE (REMOVE,       KEYS,      1, "?directory [ $ +RECURSIVE ] => -")
    RULE (MOVE,         KEYS,      2, "?directory [ $ new-directory|'archive.2026 +PARENTS ] => -")
    RULE (RANGE_LIST,   HISTORY,   1, "?key [ $parent nil nil ~REVERSE~META 1..100 1..100000 $index ]")
    RULE (PUT,          VERSIONS,  6, "?versions [ $child value +PARENTS ] => key")
    RULE (PUT,          MOUNTS,    2, "[ '" SIM_MOUNT_PATH ".plan|'" SIM_MOUNT_PATH ".owner value 1 ]")
    RULE (PUT,          QUOTAS,    2, "?directory @ [ $quota quota +PARENTS ] => quota")
    RULE (REMOVE,       QUOTAS,    1, "?quota @ [ $ ] => -")
    RULE (PUT,          RULES,     4, "[ rule +PARENTS ] => rule")
    RULE (REMOVE,       RULES,     1, "?rule [ $ ] => -")
    RULE (PUBLISH,      PRODUCERS, 6, "?producer [ $ [ 4*message ] [ $name $a $b $b+ nil|name ] ] => producer")
    RULE (TIMER_SET,    TIMERS,    1, "?timer [ $ $name nil ttl 0|1700000010000 2 ]")
    RULE (SUBTREE_MOVE, MOVES,     1, "?topic @ [ $ other-group $holder token ] => move")
    RULE (TOPIC_GET,    TOPICS,    1, "?topic [ $ ] => topic-id [ A b")
    RULE (TOPIC_BEGIN,  TOPICS,    1, "?topic-id [ $ $a $b 0 ] => - restore [ a")
    RULE (TOPIC_FILL,   TOPICS,    3, "?restore [ $ $a saved-keys ] => restore b")
    RULE (TIMER_SET,    TIMERS,    3, "?topic [ $ name [ 2*message ] nil 0 0|0|3 cron 'UTC|'Any/Where ] => timer name")
    {0},
};

const sim_phrase_t sim_phrases[] = {
    {"ttl", "1..300 / 300..5000 / 300..5000 / 5000..60000 / 3153600000000"},
    {"item", "[ key value ]"},
    {"change", "[ 0 relative-key value ] / [ 0 relative-key value ] / [ 0 relative-key value ] / "
               "[ 0 relative-key value ] / [ 1 'replicas ] / [ 2|3 relative-key ]"},
    {"comparison", "2 $index / 2 $index / 1 1..3 / 0 value"},
    {"conditions", " /  / condition / condition condition"},
    {"condition", "[ 0|1 key ] / [ 0 directory ] / [ 2|6 key 1..3 ] / [ 4 key value ] / [ 10 topic 0..9 ] / "
                  "[ 8 key [ 0|1|2|4 0..3 0..50 ] ] / [ 9 directory [ 0|1|2|4 0..3 0..50 nil nil|name ] ]"},
    {"message", "[ value ] / [ value name ] / [ value|nil name|nil name value|nil ] / [ value name 3*header ]"},
    {"saved-message", "[ 0..2000000000000 [ bytes nil|name ] ] / [ 0..2000000000000 [ nil name 3*header ] ]"},
    {"saved-keys", "2 [ ] [ [ name 0|$b ] ] / 4 [ ] [ [ name 0..9 nil|name nil ] ] / 5 [ ] [ [ name ttl timer-value ] ] / "
                   "3 [ 'workers ] [ saved-job ] / "
                   "3 [ 'workers $b 0..9 0..9 0 [ 100..3000 1..3 0..500 500..2000 1..20 0 0|1 ] ] [ saved-job ]"},
    {"saved-job", " / [ 0..3 2|3 0..3 0 0 0..4 nil|name 0..3 nil|saved-message ] / [ 0..3 1 1 1..3000 0 1 nil 0..3 nil ]"},
    {"header", "name name|nil"},
    {"retention", " / 0|1000..20000 0|65536|200000 0|5..200 0|0|1 0|0|0|1"},
    {"queue-settings", " / 100..3000 1..3 0..500 500..2000 nil|1..20 0|0|0|0|1 nil|0|1 / nil nil nil nil nil nil nil|1 0|1 0..100 0|5..50 nil 0|1..10"},
    {"settlement", "0 $b / 0 $b / 1 $b 1 nil|0..2000 nil|name / 2 $b 1 nil nil|name / 3 $b 1 0..2000"},
    {"watch", "[ 1..1000000 directory|key watch-options ]"},
    {"group-setting", "[ 'sleep-after nil|0..3000 ] / [ 'read-lease 0..2 ] / [ 'snapshot-after 65536..200000 ] / "
                      "[ 'history-bytes-max nil|65536..1000000 ] / [ 'key-bytes-max nil|256|32768 ] / "
                      "[ 'value-bytes-max nil|1024|65536 ] / [ 'depth-max nil|8|1024 ] / "
                      "[ 'batch-items-max nil|100|100000 ] / [ 'transaction-work-max nil|1|100 ]"},
    {0},
};

// clang-format on

_Static_assert (sizeof sim_rules / sizeof *sim_rules <= SIM_RULES_MAX, "raise SIM_RULES_MAX");
