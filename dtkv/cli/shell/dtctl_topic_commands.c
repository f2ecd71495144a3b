// dtctl_topic_commands - the part of the command table for topics and work queues.

#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/cli/shell/dtctl_commands.h"
#include "dtkv/cli/shell/dtctl_flags.h"

static const char s_topics[] = "Topics and messages";

// clang-format off
const dtctl_command_t dtctl_topic_commands[] = {
    {"topic", s_topics, "add|set|show|list|partition|trim|rm [PATH]",
     "create, inspect or remove a topic",
     "add     create a topic and its parent directories. Without limits, it keeps every message\n"
     "set     change the settings that you give. The value `none` removes a limit\n"
     "show    print the offsets, the settings and the consumers. A consumer's lag is the number of\n"
     "        messages that it can still read; `missed` counts those that were deleted unread\n"
     "list    print the topics at or below PATH, group by group. It follows mount points\n"
     "trim    delete the messages before a PLACE (see dtctl read --help)\n"
     "rm      remove a topic and its consumers. If it has messages, timers, jobs or dead letters,\n"
     "        confirm on the terminal or with -y\n"
     "\n"
     "With --source, the topic gets a message for each change at or below that path, and nobody can\n"
     "publish to it. Give it a retention. If the source is refused, add removes the new topic again.\n"
     "\n"
     "--partitions N creates the topics PATH.0 to PATH.N-1, each with the given settings. set, show and rm\n"
     "then act on all of them, and trim needs one. If add or rm fails partway, run it again.\n"
     "`topic partition PATH -k KEY` prints the path of a key's partition, or PATH for an ordinary topic.\n"
     "\n"
     "  dtctl topic add jobs.resize --keep 7d --max-bytes 100GiB\n"
     "  dtctl topic add feeds.orders --source shop.orders --keep 7d\n"
     "  dtctl topic add events --partitions 6 --groups 2,3,4 --keep 7d\n"
     "  dtctl topic set jobs.resize --keep none --until-consumed yes\n"
     "  dtctl topic show jobs.resize\n"
     "  dtctl topic trim jobs.resize --before 2d\n",
     dtctl_topic_flags, 1, 2, dtctl_topic},
    {"publish", s_topics, "PATH [VALUE]",
     "append messages to a topic",
     "Publishes each line of standard input as one message, in order and as soon as it arrives. An\n"
     "empty line is an empty message. With VALUE, --file or --nil, it publishes one message instead.\n"
     "The VALUE - stands for all of standard input, byte for byte.\n"
     "\n"
     "text    lines end with LF or CRLF, and a byte order mark before the first line is dropped\n"
     "raw     lines end with LF, and every other byte is kept\n"
     "json    each line is like {\"value\": \"v\", \"key\": \"k\", \"headers\": [{\"name\": \"n\", \"value\": \"v\"}]}.\n"
     "        Only \"value\" is required. Write nil as null, and binary data as {\"base64\": \"AA==\"}\n"
     "Choose the format with --input. The default is text. JSON can have blank lines only at its end.\n"
     "\n"
     "A change of leader neither repeats nor reorders messages. At the first failure, publish stops and\n"
     "reports how many lines were published.\n"
     "\n"
     "With --producer, run the same command again after a failure: it skips the messages that the topic\n"
     "already has. If the input does not begin with those, nothing is published and the exit code is 4.\n"
     "\n"
     "With --delay or --at, lines that arrive together share a timer (see dtctl timer --help), and dtctl\n"
     "prints each timer's name. Timers that are due at the same time can fire in any order.\n"
     "\n"
     "In a partitioned topic, a message's key selects its partition. If only some partitions fail, dtctl\n"
     "lists the lines that are missing.\n"
     "\n"
     "  seq 1000 | dtctl publish jobs.resize\n"
     "  dtctl publish jobs.resize --file photo.jpg -k user-17 -H type=image/jpeg\n"
     "  dtctl publish jobs.mail --delay 10m 'send the survey'\n"
     "  dtctl publish jobs.mail --producer import-may < addresses.txt\n"
     "  dtctl read -o json jobs.resize | dtctl publish jobs.copy --input json\n",
     dtctl_publish_flags, 1, 2, dtctl_publish},
    {"timer", s_topics, "set|move|cancel|list|show PATH [NAME] [VALUE]",
     "publish a message later, or move or cancel it",
     "set     create or replace the timer NAME, which publishes VALUE to the topic PATH once. As with\n"
     "        publish, the VALUE - stands for all of standard input, and without VALUE, --file or --nil,\n"
     "        each line of standard input is a message\n"
     "move    change when a timer is due, and keep its messages\n"
     "cancel  remove a timer. The exit code is 3 if it does not exist, for example because it has fired\n"
     "list    print each timer's name, time left, number of messages and size. A terminal and JSON also\n"
     "        get its due time, and whether it is a delay or a time of day\n"
     "show    print that line, and then each message's key, headers and value. With -o json, print one\n"
     "        record for each message\n"
     "\n"
     "The default zone of --at is UTC, and a time in the past fires at once. In a partitioned topic, list\n"
     "covers all partitions, and the other actions need -k or the path of one partition.\n"
     "dtctl txn changes timers together with keys.\n"
     "\n"
     "  dtctl timer set jobs.mail order-17 --delay 2d 'remind the customer'\n"
     "  dtctl timer move jobs.mail order-17 --at 2031-05-01T09:00:00Z\n"
     "  dtctl timer cancel jobs.mail order-17\n",
     dtctl_timer_flags, 2, 4, dtctl_timer},
    {"producer", s_topics, "list|rm PATH [NAME]",
     "list or remove a topic's named producers",
     "list    print each producer's name, number of messages, time of last use and checkpoint\n"
     "rm      forget the producer NAME. Its messages stay, so the same input would be published again\n"
     "\n"
     "Both act on all partitions of a partitioned topic. There, each counts the messages of all.\n"
     "\n"
     "  dtctl producer list jobs.mail\n"
     "  dtctl producer rm jobs.mail import-may\n",
     NULL, 2, 3, dtctl_producer},
    {"read", s_topics, "PATH",
     "print the messages of a topic",
     "Prints each value and a newline. Control characters are escaped on a terminal and with --long.\n"
     "Use -o json if values may be nil or contain newlines. Without --follow, read stops at the end\n"
     "that the topic had when it began. With --follow, it keeps trying while the cluster is down.\n"
     "\n"
     "A PLACE is first, last (the newest message), end (after the newest message), an offset, an age\n"
     "such as 90s or 2h, or a time such as 2026-01-31 or 2026-01-31T12:00:00+01:00 (default zone: UTC).\n"
     "\n"
     "With --consumer, the position is saved after the messages have been written, so a crash can\n"
     "repeat messages. A message in a pipe counts as written: use --count rather than head. --from\n"
     "applies only if the consumer is new. To share messages among several readers, use dtctl work.\n"
     "\n"
     "In a partitioned topic, read one partition, such as events.3.\n"
     "If messages were deleted before they were read, read reports their number and exits with 12.\n"
     "\n"
     "  dtctl read jobs.resize --from first --follow\n"
     "  dtctl read jobs.resize --from 2h -l\n"
     "  dtctl read jobs.resize --consumer archive --count 100 >> archive.txt\n",
     dtctl_read_flags, 1, 1, dtctl_read},
    {"position", s_topics, "set|rm PATH NAME [PLACE]",
     "move or remove a topic's consumer",
     "set     create the consumer NAME or move it. It reads the message at PLACE next (see dtctl read\n"
     "        --help). Stop its reader first, because a running reader saves its own position\n"
     "rm      remove the consumer\n"
     "\n"
     "dtctl topic show lists the consumers with their positions and lag.\n"
     "\n"
     "  dtctl position set jobs.resize archive first\n"
     "  dtctl position rm jobs.resize archive\n",
     NULL, 3, 4, dtctl_position},
    {"work", s_topics, "PATH -- COMMAND...",
     "run a command for each job of a work queue",
     "Workers with the same --consumer share the topic's messages. The first one creates the queue. The\n"
     "command gets the value on standard input. Its environment has DONGTING_JOB_TOPIC, _CONSUMER,\n"
     "_OFFSET, _ATTEMPT and _TIME_MS, and DONGTING_JOB_KEY if the message has a key without NUL bytes.\n"
     "\n"
     "Exit code 0 acknowledges the job, and 65 makes it a dead letter at once. Any other code fails it,\n"
     "so that it is retried. If the command cannot be started, the job is given back without losing an\n"
     "attempt, and dtctl exits with 126 or 127.\n"
     "\n"
     "With --txn, the command prints a transaction (see dtctl txn --help) without an else section. It\n"
     "takes effect exactly once. If it is invalid or fails, or a condition does not hold, the job fails.\n"
     "So does a command that prints more than a transaction may have (32 MiB by default). If a topic,\n"
     "quota, disk or memory is full, dtctl keeps the job and retries the transaction. It fails that job\n"
     "at --job-timeout, and gives it back after a signal.\n"
     "\n"
     "dtctl extends the lease while the command runs, and keeps trying while the cluster is down. After\n"
     "SIGINT or SIGTERM, it finishes the running jobs. Another signal, at least a second later, stops\n"
     "the commands and fails their jobs. A command is also stopped if its job is lost or dtctl is\n"
     "killed. It and its child processes then get SIGTERM, and SIGKILL after 5 seconds.\n"
     "\n"
     "dtctl exits with 1 if --drain ends with dead letters in the queue, or if --count is reached and\n"
     "one of the jobs was not acknowledged. --drain exits with 12 if unfinished messages were deleted\n"
     "while it ran. Earlier losses are reported, but do not change the exit code.\n"
     "\n"
     "In a partitioned topic, jobs come from all partitions, and DONGTING_JOB_TOPIC is the partition. A\n"
     "transaction can use only paths in that partition's group.\n"
     "\n"
     "With -o json, dtctl prints a record for each job, and the command's output goes to standard error.\n"
     "\n"
     "  dtctl work jobs.resize --consumer thumbnails --parallel 8 -- ./resize.sh\n"
     "  dtctl work jobs.resize --consumer counter --drain --txn -- echo incr jobs.count\n",
     dtctl_work_flags, 2, DTCTL_ARGUMENTS_MAX, dtctl_work},
    {"queue", s_topics,
     "add|set|show|ls|rm|pause|resume|seek|jobs|dead|redrive|discard PATH NAME [PLACE]",
     "manage a work queue and its dead letters",
     "add      create the queue NAME of the topic PATH\n"
     "set      change the given settings\n"
     "show     print the state, the numbers of jobs and the settings\n"
     "ls       print the queues of the topics at or below PATH (default: all). It takes no NAME\n"
     "rm       remove the queue with its jobs and dead letters\n"
     "pause    hand out no more jobs. Workers can finish those that they hold\n"
     "resume   hand out jobs again\n"
     "seek     continue at PLACE (see dtctl read --help). The queue forgets all open jobs, and the dead\n"
     "         letters from there on. A seek to the topic's oldest offset keeps the open jobs before it,\n"
     "         because they exist only as the queue's copies. dtctl says how many stay\n"
     "jobs     print the open jobs: offset, state, attempts, and the cause and reason of the last failure.\n"
     "         With an offset after NAME, print only that job\n"
     "dead     the same for dead letters\n"
     "redrive  retry the dead letter at an offset, or --all. Its attempts start again\n"
     "discard  delete the dead letter at an offset, or --all\n"
     "\n"
     "In a partitioned topic, seek, jobs, dead, redrive and discard need one partition. The other actions\n"
     "cover all partitions.\n"
     "\n"
     "If rm, seek or discard --all could drop messages, confirm on the terminal or with -y.\n"
     "\n"
     "  dtctl queue add jobs.resize thumbnails --from end --lease 2m --max-attempts 10\n"
     "  dtctl queue show jobs.resize thumbnails\n"
     "  dtctl queue dead jobs.resize thumbnails --values\n"
     "  dtctl queue redrive jobs.resize thumbnails --all\n"
     "  dtctl queue discard jobs.resize thumbnails 17\n",
     dtctl_queue_flags, 1, 4, dtctl_queue},
    {0},
};
// clang-format on
