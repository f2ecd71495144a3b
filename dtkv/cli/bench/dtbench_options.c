#include "dtkv/cli/bench/dtbench_options.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_version.h"

static const char s_help[] =
    "usage: dtbench [run] [options]     measure a node or cluster\n"
    "       dtbench probe [options]     measure the machine: raw echo and disk\n"
    "       dtbench bystander [options] measure how long small requests wait beside heavy jobs\n"
    "\n"
    "Defaults are shown in parentheses.\n"
    "\n"
    "  --endpoint LIST     nodes as tcp://host:port, separated by commas (tcp://127.0.0.1:9332)\n"
    "  --key FILE          client key file from `dtctl key new`, if the cluster requires one\n"
    "  --group N           raft group to use; 0 means the node's first group (0)\n"
    "  --groups N          with --plain: spread puts over N groups, starting at --group (1)\n"
    "  --op put|get        operation to measure (put). The other operations are:\n"
    "       mixed           with --plain or --connections: send both gets and puts\n"
    "       list            with --plain or --connections: read pages of keys and values\n"
    "       watch           with --connections: time a put until every watcher has seen it\n"
    "  --reads PERCENT     share of gets in --op mixed (90)\n"
    "  --list-items N      entries in a page of --op list (100)\n"
    "  --value-size N      size of each value in bytes (256)\n"
    "  --key-count N       number of keys, named benchmark.key0 and so on (10000)\n"
    "  --max-pending N     maximum number of requests in flight, for all clients together (2000)\n"
    "  --clients N         number of clients, each with its own connection and I/O thread (1)\n"
    "  --shared            let the clients share one connection and I/O thread, as they do by default in a program\n"
    "  --async | --sync    use callbacks, or use threads that each wait for one request (async)\n"
    "  --threads N         number of threads to use with --sync (1)\n"
    "  --rate R            send R requests per second without waiting for replies (open loop).\n"
    "                      Latency is measured from the time at which each request was due\n"
    "  --plain             bypass the client library and send one request per message.\n"
    "                      Give only the leader's address in --endpoint\n"
    "  --connections N     like --plain, but one thread opens N connections and keeps one\n"
    "                      request in flight on each\n"
    "  --session           use a session, so that each write is applied exactly once\n"
    "  --duration S        seconds to measure (10)\n"
    "  --warmup S          seconds to run before measuring (3)\n"
    "  --timeout MS        request timeout in milliseconds (5000)\n"
    "  --preload N         write N keys first. When measuring reads, N defaults to --key-count\n"
    "  --no-preload        write no keys first; read the keys of an earlier run\n"
    "  --seed N            seed for the random choice of keys (1)\n"
    "  --pid PID           process id of the node, to report its CPU and memory use\n"
    "  --probe             run `dtbench probe` first, and compare the results with the probe's\n"
    "  --probe-seconds S   seconds to run each part of the probe (3)\n"
    "  --dir DIR           directory for the probe's disk test (.)\n"
    "  --json              print the results as one JSON object on standard output\n"
    "  --want-rate R       exit with code 4 if fewer than R requests per second were answered\n"
    "  --want-p99 MS       exit with code 4 if the 99th percentile latency is above MS\n"
    "  --version           print the version\n"
    "\n"
    "`dtbench bystander` puts a heavy load on the leader that --endpoint names, so do not run it in\n"
    "production. It writes below benchmark-bystander, and removes that directory before and after.\n"
    "It takes --key, --group, --key-count (1000000), --value-size, --timeout, --json and:\n"
    "  --job NAME          run only this job. Below a million keys, the jobs are smaller:\n"
    "       idle            nothing, for comparison\n"
    "       load            write the keys, in batches\n"
    "       conditions      900 transactions at once, each with a condition on a million keys\n"
    "       lists           one transaction that lists the subdirectories of the keys 9999 times\n"
    "       writes          100 transactions at once, each with such a condition and a put\n"
    "       batches         50 batches of 10000 new keys, four at once\n"
    "       temporary       write a million keys with a time to live, and remove them as a range\n"
    "       watches         add 100000 watches on paths of 8000 bytes\n"
    "       streams         open 10000 watch streams\n"
    "       replies         leave 270 replies of 1 MB unacknowledged\n"
    "       range           remove the keys as a range\n"
    "       subtree         remove the keys with their directory\n"
    "  --bystander-key FILE\n"
    "                      client key of a second principal; required with --key\n"
    "  --duration S        seconds to keep measuring after each job (2)\n"
    "It exits with code 1 if a request of the bystander fails or an election takes place.\n"
    "\n"
    "Exit codes: 0 success, 1 a request failed, 2 invalid usage, 3 no node answers, 4 too slow.\n";

enum {
    OPTION_ENDPOINT = 256,
    OPTION_KEY,
    OPTION_GROUP,
    OPTION_GROUPS,
    OPTION_OP,
    OPTION_VALUE_SIZE,
    OPTION_KEY_COUNT,
    OPTION_MAX_PENDING,
    OPTION_CLIENTS,
    OPTION_SHARED,
    OPTION_ASYNC,
    OPTION_SYNC,
    OPTION_THREADS,
    OPTION_RATE,
    OPTION_PLAIN,
    OPTION_CONNECTIONS,
    OPTION_READS,
    OPTION_LIST_ITEMS,
    OPTION_SESSION,
    OPTION_DURATION,
    OPTION_WARMUP,
    OPTION_TIMEOUT,
    OPTION_PRELOAD,
    OPTION_NO_PRELOAD,
    OPTION_SEED,
    OPTION_PID,
    OPTION_PROBE,
    OPTION_PROBE_SECONDS,
    OPTION_DIR,
    OPTION_JSON,
    OPTION_WANT_RATE,
    OPTION_WANT_P99,
    OPTION_JOB,
    OPTION_BYSTANDER_KEY,
    OPTION_HELP,
    OPTION_VERSION,
};

static const struct option s_options[] = {
    {"endpoint", required_argument, NULL, OPTION_ENDPOINT},
    {"key", required_argument, NULL, OPTION_KEY},
    {"group", required_argument, NULL, OPTION_GROUP},
    {"groups", required_argument, NULL, OPTION_GROUPS},
    {"op", required_argument, NULL, OPTION_OP},
    {"value-size", required_argument, NULL, OPTION_VALUE_SIZE},
    {"key-count", required_argument, NULL, OPTION_KEY_COUNT},
    {"max-pending", required_argument, NULL, OPTION_MAX_PENDING},
    {"clients", required_argument, NULL, OPTION_CLIENTS},
    {"shared", no_argument, NULL, OPTION_SHARED},
    {"async", no_argument, NULL, OPTION_ASYNC},
    {"sync", no_argument, NULL, OPTION_SYNC},
    {"threads", required_argument, NULL, OPTION_THREADS},
    {"rate", required_argument, NULL, OPTION_RATE},
    {"plain", no_argument, NULL, OPTION_PLAIN},
    {"connections", required_argument, NULL, OPTION_CONNECTIONS},
    {"reads", required_argument, NULL, OPTION_READS},
    {"list-items", required_argument, NULL, OPTION_LIST_ITEMS},
    {"session", no_argument, NULL, OPTION_SESSION},
    {"duration", required_argument, NULL, OPTION_DURATION},
    {"warmup", required_argument, NULL, OPTION_WARMUP},
    {"timeout", required_argument, NULL, OPTION_TIMEOUT},
    {"preload", required_argument, NULL, OPTION_PRELOAD},
    {"no-preload", no_argument, NULL, OPTION_NO_PRELOAD},
    {"seed", required_argument, NULL, OPTION_SEED},
    {"pid", required_argument, NULL, OPTION_PID},
    {"probe", no_argument, NULL, OPTION_PROBE},
    {"probe-seconds", required_argument, NULL, OPTION_PROBE_SECONDS},
    {"dir", required_argument, NULL, OPTION_DIR},
    {"json", no_argument, NULL, OPTION_JSON},
    {"want-rate", required_argument, NULL, OPTION_WANT_RATE},
    {"want-p99", required_argument, NULL, OPTION_WANT_P99},
    {"job", required_argument, NULL, OPTION_JOB},
    {"bystander-key", required_argument, NULL, OPTION_BYSTANDER_KEY},
    {"help", no_argument, NULL, OPTION_HELP},
    {"version", no_argument, NULL, OPTION_VERSION},
    {NULL, 0, NULL, 0},
};

// Read a number between two bounds.
static bool s_number (const char *text, double low, double high, double *value)
{
    char *end;
    errno = 0;
    *value = strtod (text, &end);
    return !errno && end != text && *end == 0 && *value >= low && *value <= high;
}

static bool s_uint (const char *text, uint32_t low, uint32_t high, uint32_t *value)
{
    double number;
    if (!s_number (text, low, high, &number) || number != (double) (uint32_t) number) {
        return false;
    }
    *value = (uint32_t) number;
    return true;
}

static const char *const s_ops[] = {
    [DTBENCH_PUT] = "put",   [DTBENCH_GET] = "get",     [DTBENCH_MIXED] = "mixed",
    [DTBENCH_LIST] = "list", [DTBENCH_WATCH] = "watch",
};

const char *dtbench_op_name (dtbench_op_t op)
{
    return s_ops[op];
}

static bool s_op (const char *text, dtbench_op_t *op)
{
    for (size_t i = 0; i < sizeof s_ops / sizeof *s_ops; i++) {
        if (strcmp (text, s_ops[i]) == 0) {
            *op = (dtbench_op_t) i;
            return true;
        }
    }
    return false;
}

static bool s_seed (const char *text, uint64_t *value)
{
    char *end;
    errno = 0;
    *value = strtoull (text, &end, 0);
    return !errno && end != text && *end == 0;
}

static bool s_set_flag (dtbench_options_t *self, int option)
{
    switch (option) {
    case OPTION_ASYNC:
        self->sync = false;
        return true;
    case OPTION_SYNC:
        self->sync = true;
        return true;
    case OPTION_PLAIN:
        self->plain = true;
        return true;
    case OPTION_SHARED:
        self->shared = true;
        return true;
    case OPTION_SESSION:
        self->session = true;
        return true;
    case OPTION_NO_PRELOAD:
        self->no_preload = true;
        return true;
    case OPTION_PROBE:
        self->probe = true;
        return true;
    case OPTION_JSON:
        self->json = true;
        return true;
    default:
        return false;
    }
}

static bool s_set (dtbench_options_t *self, int option, const char *value)
{
    uint32_t number = 0;
    bool well;
    switch (option) {
    case OPTION_ENDPOINT:
        self->endpoint = value;
        return true;
    case OPTION_KEY:
        self->key = value;
        return true;
    case OPTION_JOB:
        self->job = value;
        return true;
    case OPTION_BYSTANDER_KEY:
        self->bystander_key = value;
        return true;
    case OPTION_DIR:
        self->directory = value;
        return true;
    case OPTION_OP:
        return s_op (value, &self->op);
    case OPTION_CONNECTIONS:
        self->plain = true;
        return s_uint (value, 1, 100000, &self->connections);
    case OPTION_READS:
        return s_uint (value, 0, 100, &self->reads);
    case OPTION_LIST_ITEMS:
        return s_uint (value, 1, 10000, &self->list_items);
    case OPTION_GROUP:
        return s_uint (value, 0, UINT32_MAX, &self->group);
    case OPTION_GROUPS:
        return s_uint (value, 1, 1000000, &self->groups);
    case OPTION_VALUE_SIZE:
        return s_uint (value, 0, 1 << 20, &self->value_bytes);
    case OPTION_KEY_COUNT:
        return s_uint (value, 1, 1000000000, &self->key_count);
    case OPTION_MAX_PENDING:
        return s_uint (value, 1, 1000000, &self->pending_max);
    case OPTION_CLIENTS:
        return s_uint (value, 1, 1000, &self->clients);
    case OPTION_THREADS:
        return s_uint (value, 1, 10000, &self->threads);
    case OPTION_RATE:
        return s_number (value, 1, 1e8, &self->rate);
    case OPTION_WANT_RATE:
        return s_number (value, 1, 1e9, &self->rate_wanted);
    case OPTION_WANT_P99:
        return s_number (value, 0.001, 1e6, &self->p99_ms_wanted);
    case OPTION_DURATION:
        return s_number (value, 0.1, 1e6, &self->duration_s);
    case OPTION_WARMUP:
        return s_number (value, 0, 1e6, &self->warmup_s);
    case OPTION_TIMEOUT:
        return s_uint (value, 1, 600000, &self->timeout_ms);
    case OPTION_PRELOAD:
        return s_uint (value, 1, 1000000000, &self->preload);
    case OPTION_SEED:
        return s_seed (value, &self->seed);
    case OPTION_PID:
        well = s_uint (value, 1, INT32_MAX, &number);
        self->pid = (int) number;
        return well;
    case OPTION_PROBE_SECONDS:
        return s_number (value, 0.1, 1000, &self->probe_s);
    default:
        return false;
    }
}

static int s_check (const dtbench_options_t *self)
{
    if (self->sync && (self->rate > 0 || self->plain)) {
        fprintf (stderr, "dtbench: --sync cannot be combined with --rate or --plain\n");
        return -1;
    }
    if (self->plain && (self->rate > 0 || self->session)) {
        fprintf (stderr, "dtbench: --plain cannot be combined with --rate or --session\n");
        return -1;
    }
    if (self->plain && strchr (self->endpoint, ',')) {
        fprintf (stderr,
                 "dtbench: --plain and --connections take only one endpoint; use the leader's\n");
        return -1;
    }
    if (self->connections && self->clients > 1) {
        fprintf (stderr, "dtbench: --connections cannot be combined with --clients\n");
        return -1;
    }
    if (self->op > DTBENCH_GET && !self->plain) {
        fprintf (stderr, "dtbench: --op %s needs --connections or --plain\n",
                 dtbench_op_name (self->op));
        return -1;
    }
    if (self->op == DTBENCH_WATCH && !self->connections) {
        fprintf (stderr, "dtbench: --op watch needs --connections\n");
        return -1;
    }
    if (self->groups > 1 && (!self->plain || self->op != DTBENCH_PUT || self->group == 0)) {
        fprintf (stderr, "dtbench: --groups needs --plain, --group and --op put\n");
        return -1;
    }
    if (self->pending_max < self->clients) {
        fprintf (stderr, "dtbench: --max-pending must be at least --clients\n");
        return -1;
    }
    return 0;
}

static uint64_t s_bit (int option)
{
    return UINT64_C (1) << (option - OPTION_ENDPOINT);
}

// `given` has a bit for each option on the command line.
static int s_check_bystander (dtbench_options_t *self, uint64_t given)
{
    const uint64_t own = s_bit (OPTION_JOB) | s_bit (OPTION_BYSTANDER_KEY);
    const uint64_t shared = s_bit (OPTION_ENDPOINT) | s_bit (OPTION_KEY) | s_bit (OPTION_GROUP) |
                            s_bit (OPTION_KEY_COUNT) | s_bit (OPTION_VALUE_SIZE) |
                            s_bit (OPTION_TIMEOUT) | s_bit (OPTION_DURATION) | s_bit (OPTION_JSON);
    const uint64_t misplaced = given & (self->bystander ? ~(own | shared) : own);
    for (const struct option *option = s_options; option->name; option++) {
        if (misplaced & s_bit (option->val)) {
            fprintf (stderr, "dtbench: --%s %s `dtbench bystander`\n", option->name,
                     self->bystander ? "does not apply to" : "applies only to");
            return -1;
        }
    }
    if (!self->bystander) {
        return 0;
    }
    if (self->probe_only || strchr (self->endpoint, ',')) {
        fprintf (stderr, "dtbench: bystander %s\n",
                 self->probe_only ? "cannot be combined with probe"
                                  : "takes only one endpoint; use the leader's");
        return -1;
    }
    if (!self->key != !self->bystander_key) {
        fprintf (stderr, "dtbench: bystander needs both --key and --bystander-key, or neither\n");
        return -1;
    }
    self->key_count = given & s_bit (OPTION_KEY_COUNT) ? self->key_count : 1000000;
    self->duration_s = given & s_bit (OPTION_DURATION) ? self->duration_s : 2;
    return 0;
}

int dtbench_options_parse (dtbench_options_t *self, int argc, char **argv)
{
    *self = (dtbench_options_t){.endpoint = "tcp://127.0.0.1:9332",
                                .groups = 1,
                                .reads = 90,
                                .list_items = 100,
                                .value_bytes = 256,
                                .key_count = 10000,
                                .pending_max = 2000,
                                .clients = 1,
                                .threads = 1,
                                .duration_s = 10,
                                .warmup_s = 3,
                                .timeout_ms = 5000,
                                .seed = 1,
                                .directory = ".",
                                .probe_s = 3};
    int option, place;
    uint64_t given = 0;
    while ((option = getopt_long (argc, argv, "hvV", s_options, &place)) != -1) {
        if (option == OPTION_HELP || option == 'h') {
            fputs (s_help, stdout);
            return 1;
        }
        if (option == OPTION_VERSION || option == 'v' || option == 'V') {
            puts ("dtbench " DT_VERSION);
            return 1;
        }
        if (option == '?') {
            return -1;
        }
        given |= s_bit (option);
        if (!s_set_flag (self, option) && !s_set (self, option, optarg)) {
            fprintf (stderr, "dtbench: --%s: invalid value \"%s\"\n", s_options[place].name,
                     optarg);
            return -1;
        }
    }
    for (; optind < argc; optind++) {
        if (strcmp (argv[optind], "probe") == 0) {
            self->probe = self->probe_only = true;
        } else if (strcmp (argv[optind], "bystander") == 0) {
            self->bystander = true;
        } else if (strcmp (argv[optind], "run")) {
            fprintf (stderr, "dtbench: unknown command \"%s\"; see --help\n", argv[optind]);
            return -1;
        }
    }
    if (self->connections) {
        self->pending_max = self->connections;
    }
    return s_check_bystander (self, given) ? -1 : s_check (self);
}
