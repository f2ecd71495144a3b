#include "tests/sim/sim_main.h"

#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "tests/sim/sim_fingerprint.h"
#include "tests/sim/sim_shrink.h"

typedef struct {
    const sim_preset_t *presets;
    const sim_preset_t *preset;
    uint64_t from;
    uint64_t count;
    uint64_t seconds; // of real time; 0: no limit
    int once;      // no second run of each seed
    int verbose;
    int helps;
    bool expect; // a planted bug is to be found
    int covers; // every operation must succeed
    int pairs;  // list the pairs of operations that have not met
    const char *known;
    const char *planted;
    const char *only; // faults that happen; NULL: all
    int shrink;      // find out which of them it takes
    int fingerprints; // print one for each seed
    uint64_t level;   // of --level, or 0
    uint64_t runs;
    uint64_t failed;
    uint64_t traces; // of all runs, as one hash
    int64_t virtual_ns;
    uint64_t seed; // that runs now
    void *totals;
    double began;
} s_session_t;

static const s_session_t *s_session; // for the handler of signals

#define S_KNOWN(NAME, name, what) {name, what},
static const struct {
    const char *name;
    const char *what;
} s_known[] = {SIM_KNOWN_TABLE (S_KNOWN){NULL, NULL}};

bool sim_excuses (sim_known_t fault)
{
    return !s_session->known || strcmp (s_session->known, s_known[fault].name) != 0;
}

uint32_t sim_level (void)
{
    return s_session->level ? (uint32_t) s_session->level : DT_LEVEL;
}

static bool s_is_known (const char *name)
{
    for (sim_known_t fault = 0; s_known[fault].name; fault++) {
        if (strcmp (name, s_known[fault].name) == 0) {
            return true;
        }
    }
    fprintf (stderr, "no known fault '%s'; there are:\n", name);
    for (sim_known_t fault = 0; s_known[fault].name; fault++) {
        fprintf (stderr, "  %-26s %s\n", s_known[fault].name, s_known[fault].what);
    }
    return false;
}

static double s_real_seconds (void)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    return (double) now.tv_sec + (double) now.tv_nsec / 1e9;
}

// Memory is handed out at other places and with other content than in the run before.
static void *s_disturb (int pattern)
{
#ifdef M_PERTURB
    mallopt (M_PERTURB, pattern);
#endif
    return dt_malloc ((size_t) pattern * 1000 + 17);
}

static void s_print_difference (const dt_buffer_t *first, const dt_buffer_t *second)
{
    size_t count = (first->bytes < second->bytes ? first->bytes : second->bytes) / 8;
    size_t at = 0;
    while (at < count && memcmp (first->data + at * 8, second->data + at * 8, 8) == 0) {
        at++;
    }
    printf ("  first difference: event %zu of %zu and %zu\n", at, first->bytes / 8,
            second->bytes / 8);
}

static void s_print_failure (const s_session_t *self, const char *failure)
{
    printf ("seed %" PRIu64 ": %s\n  replay: %s --preset %s --seed %" PRIu64
            "%s%s%s%s%s%s --verbose",
            self->seed, failure, self->planted ? "dtsim_planted" : "dtsim", self->preset->name,
            self->seed, self->planted ? " --planted " : "",
            self->planted ? self->planted : "", self->known ? " --known " : "",
            self->known ? self->known : "", self->only ? " --only " : "",
            self->only ? self->only : "");
    if (self->level) {
        printf (" --level %" PRIu64, self->level);
    }
    printf ("\n");
    fflush (stdout);
}

// An assertion ends the process, but not without the line that replays it.
static void s_on_abort (int number)
{
    (void) number;
    s_print_failure (s_session, "an assertion failed, or memory was misused");
    if (s_session->expect) {
        printf ("planted bug %s found after %" PRIu64 " seeds\n", s_session->planted,
                s_session->runs + 1);
        fflush (stdout);
    }
    _exit (s_session->expect ? 0 : 1);
}

// A second run of the seed must be the same in everything.
static void s_run_again (s_session_t *self, uint64_t seed, const dt_buffer_t *first,
                         sim_result_t *result)
{
    dt_buffer_t second = {0};
    void *unused = dt_zalloc (1, self->preset->totals_bytes);
    sim_result_t again;
    void *hole = s_disturb (0xaa);
    self->preset->run (seed, false, &second, unused, &again);
    free (hole);
    if (again.trace != result->trace) {
        snprintf (result->failure, sizeof result->failure, "two runs differ");
        s_print_difference (first, &second);
    }
    free (unused);
    dt_buffer_deinit (&second);
}

// True: nothing was found wrong.
static bool s_run_seed (s_session_t *self, uint64_t seed)
{
    dt_buffer_t events = {0};
    sim_result_t result;
    self->seed = seed;
    void *hole = self->once ? NULL : s_disturb (0x55);
    if (self->fingerprints) {
        sim_fingerprint_begin ();
    }
    self->preset->run (seed, self->verbose, &events, self->totals, &result);
    if (self->fingerprints) {
        printf ("fingerprint of seed %" PRIu64 ": stores %016" PRIx64 ", trace %016" PRIx64 "\n",
                seed, sim_fingerprint (), result.trace);
    }
    if (!self->once && !result.failure[0]) {
        s_run_again (self, seed, &events, &result);
    }
    free (hole);
    dt_buffer_deinit (&events);
    self->runs++;
    self->traces = (self->traces ^ result.trace) * UINT64_C (0x100000001b3);
    self->virtual_ns += result.virtual_ns;
    if (result.failure[0]) {
        self->failed++;
        s_print_failure (self, result.failure);
    }
    return !result.failure[0];
}

static void s_print_summary (const s_session_t *self)
{
    double cpu = (double) clock () / CLOCKS_PER_SEC;
    double simulated = (double) self->virtual_ns / 1e9;
    printf ("seeds %" PRIu64 ", failed %" PRIu64
            "; %.0f virtual s in %.1f s of a processor: %.0f x "
            "(runs of each seed: %d)\ntraces %016" PRIx64 "\n",
            self->runs, self->failed, simulated, cpu, simulated / cpu, self->once ? 1 : 2,
            self->traces);
    self->preset->print_totals (self->totals);
}

static const char s_usage[] =
    "usage: dtsim [OPTION...]\n\n"
    "  --preset NAME  what to simulate (default: all)\n"
    "  --seed N       run this seed only\n"
    "  --from N       the first seed (default: 1)\n"
    "  --seeds N      how many seeds to run (default: 100)\n"
    "  --seconds T    start no more seeds after this much real time\n"
    "  --once         do not run each seed a second time to compare the traces\n"
    "  --verbose      print the nodes' logs, the faults and the requests\n"
    "  --shrink       find the faults that a failing seed needs; exits with 1 if the seed passes\n"
    "  --only FAULTS  let only these faults happen, as --shrink prints them\n"
    "  --known FAULT  treat this known fault of the product as a failure\n"
    "  --cover        fail if an operation never succeeds (presets all and store), or if a\n"
    "                 step of a transaction across groups is never hit by a crash (moves)\n"
    "  --pairs        list the pairs of operations that have not met (presets all and store)\n"
    "  --fingerprints print a hash of each seed's entries, replies, digests and snapshots\n"
    "  --level N      begin at this feature level (presets store, moves and watches)\n"
    "  --planted BUG  turn this bug on, and fail unless it is found (dtsim_planted only)\n\n"
    "See docs/internals/SIMULATOR.md. The presets are:";

static void s_print_presets (const s_session_t *self, FILE *out)
{
    for (const sim_preset_t *preset = self->presets; preset->name; preset++) {
        fprintf (out, " %s", preset->name);
    }
    fputc ('\n', out);
}

static bool s_choose_preset (s_session_t *self, const char *name)
{
    self->preset = self->presets;
    while (self->preset->name && strcmp (self->preset->name, name) != 0) {
        self->preset++;
    }
    if (!self->preset->name) {
        fprintf (stderr, "no preset '%s'; there are:", name);
        s_print_presets (self, stderr);
    }
    return self->preset->name != NULL;
}

static bool s_read_number (const char *text, uint64_t least, uint64_t *number)
{
    char *end;
    errno = 0;
    *number = strtoull (text, &end, 0);
    if (*text < '0' || *text > '9' || *end || errno || *number < least) {
        fprintf (stderr, "'%s' is not a whole number of at least %" PRIu64 "\n", text, least);
        return false;
    }
    return true;
}

// False after a message that names the mistake.
static bool s_take_option (s_session_t *self, int letter, const char *value)
{
    switch (letter) {
    case 'p':
        return s_choose_preset (self, value);
    case 's':
        self->count = 1;
        return s_read_number (value, 0, &self->from);
    case 'f':
        return s_read_number (value, 0, &self->from);
    case 'n':
        return s_read_number (value, 1, &self->count);
    case 't':
        return s_read_number (value, 0, &self->seconds);
    case 'l':
        return s_read_number (value, DT_LEVEL_MIN, &self->level);
    case 'o':
        self->only = value;
        self->once = true;
        return true;
    case 'k':
        self->known = value;
        return s_is_known (value);
    case 'b':
        self->planted = value;
        self->expect = dt_planted_select (value);
        if (!self->expect) {
            fprintf (stderr, "--planted needs dtsim_planted, and one of the bugs that it lists\n");
        }
        return self->expect;
    default:
        return letter == 0; // getopt_long has set a flag, or has complained.
    }
}

static bool s_parse (s_session_t *self, int argc, char **argv)
{
    const struct option options[] = {
        {"preset", required_argument, NULL, 'p'},
        {"seed", required_argument, NULL, 's'},
        {"from", required_argument, NULL, 'f'},
        {"seeds", required_argument, NULL, 'n'},
        {"seconds", required_argument, NULL, 't'},
        {"level", required_argument, NULL, 'l'},
        {"only", required_argument, NULL, 'o'},
        {"known", required_argument, NULL, 'k'},
        {"planted", required_argument, NULL, 'b'},
        {"once", no_argument, &self->once, 1},
        {"verbose", no_argument, &self->verbose, 1},
        {"shrink", no_argument, &self->shrink, 1},
        {"cover", no_argument, &self->covers, 1},
        {"pairs", no_argument, &self->pairs, 1},
        {"fingerprints", no_argument, &self->fingerprints, 1},
        {"help", no_argument, &self->helps, 1},
        {0},
    };
    for (int letter; (letter = getopt_long (argc, argv, "", options, NULL)) != -1;) {
        if (!s_take_option (self, letter, optarg)) {
            return false;
        }
    }
    if (optind < argc) {
        fprintf (stderr, "unexpected argument '%s'\n", argv[optind]);
        return false;
    }
    if (self->level > DT_LEVEL) {
        fprintf (stderr, "the highest feature level is %d\n", DT_LEVEL);
        return false;
    }
    if ((self->covers || self->pairs) && !self->preset->print_coverage) {
        fprintf (stderr, "the preset %s has no --cover and no --pairs\n", self->preset->name);
        return false;
    }
    return true;
}

// Run the first seed, silently. True: something was found wrong.
static bool s_try (void *argument)
{
    const s_session_t *self = argument;
    dt_buffer_t events = {0};
    sim_result_t result;
    self->preset->run (self->from, false, &events, self->totals, &result);
    dt_buffer_deinit (&events);
    return result.failure[0] != 0;
}

static int s_shrink (s_session_t *self)
{
    printf ("seed %" PRIu64 ": ", self->from);
    if (sim_shrink (s_try, self)) {
        return 0;
    }
    printf ("nothing is wrong with it\n");
    return 1;
}

// Run the seeds. The exit code.
static int s_run (s_session_t *self)
{
    double told = self->began;
    for (uint64_t i = 0; i < self->count; i++) {
        bool fine = s_run_seed (self, self->from + i);
        if (!fine && self->expect) {
            printf ("planted bug %s found after %" PRIu64 " seeds\n", self->planted, i + 1);
            return 0;
        }
        if (!fine && self->known) {
            return 1;
        }
        double now = s_real_seconds ();
        if (now - told > 5) {
            told = now;
            fprintf (stderr, "%" PRIu64 " seeds, %" PRIu64 " failed\n", self->runs, self->failed);
        }
        if (self->seconds > 0 && now - self->began > (double) self->seconds) {
            break;
        }
    }
    s_print_summary (self);
    const bool is_covered =
        !(self->covers || self->pairs) || self->preset->print_coverage (self->totals, self->pairs);
    if (self->expect) {
        printf ("planted bug %s was NOT found\n", self->planted);
        return 1;
    }
    return self->failed || (self->covers && !is_covered) ? 1 : 0;
}

int sim_main (const sim_preset_t *presets, int argc, char **argv)
{
    s_session_t self = {
        .presets = presets, .preset = presets, .from = 1, .count = 100, .began = s_real_seconds ()};
    if (!s_parse (&self, argc, argv)) {
        fprintf (stderr, "see dtsim --help\n");
        return 2;
    }
    if (self.helps) {
        fputs (s_usage, stdout);
        s_print_presets (&self, stdout);
        return 0;
    }
    self.totals = dt_zalloc (1, self.preset->totals_bytes);
    s_session = &self;
    int rc = 0;
    if (self.shrink) {
        rc = s_shrink (&self);
    } else if (self.only && !sim_shrink_only (s_try, &self, self.only)) {
        fprintf (stderr, "--only '%s': numbers of faults, like 3,17,18\n", self.only);
        rc = 2;
    } else {
        signal (SIGABRT, s_on_abort);
        signal (SIGSEGV, s_on_abort);
        rc = s_run (&self);
    }
    free (self.totals);
    return rc;
}
