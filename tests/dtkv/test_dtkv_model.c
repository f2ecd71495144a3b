#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "dtkv/core/tree/dtkv_tree.h"
#include "tests/dtkv/kv_program.h"
#include "tests/run_suite.h"

typedef struct {
    uint64_t seed;
    unsigned steps;
    unsigned names;
    unsigned compare_every;
    bool hostile;
    bool sessions;
    bool mounts;
    bool quotas;
    bool wide; // limits of real size
} s_options_t;

// Returns how many requests a quota refused.
static unsigned s_run (const s_options_t *options)
{
    unsigned refused = 0;
    dtkv_store_options_t store_options = {
        .limits = options->wide ? DTKV_LIMITS_DEFAULT : kv_program_limits (),
        .hash_seed = options->seed * 77,
    };
    kv_model_t *model = kv_model_new (&store_options.limits);
    dtkv_store_t *store = dtkv_store_new (&store_options);
    if (options->seed % 3 != 0) { // Even the smallest removal takes the path of a large one.
        ((dtkv_tree_t *) dtkv_store_tree (store))->large_removal = 1;
        ((dtkv_tree_t *) dtkv_store_tree (store))->deferred_removal = 3;
    }
    kv_program_t program;
    kv_program_init (&program, options->seed, model);
    program.names = options->names;
    program.hostile = options->hostile;
    program.with_sessions = options->sessions;
    program.with_mounts = options->mounts;
    program.with_quotas = options->quotas;
    const dtkv_agreed_t agreed = {.quotas = options->quotas,
                                  .reply_shares = options->seed % 2,
                                  .large_removals = options->seed % 4 < 2,
                                  .has_level_13 = options->seed % 5 < 3,
                                  .has_level_14 = options->seed % 5 < 2};
    dtkv_store_agree (store, &agreed);
    kv_model_agree (model, &agreed);
    for (unsigned i = 0; i < options->steps; i++) {
        dt_entry_t entry;
        if (options->quotas && i % 200 == 199) { // other settings of the group
            const dtkv_agreed_t other = {
                .reply_shares = agreed.reply_shares,
                .large_removals = agreed.large_removals,
                .has_level_13 = agreed.has_level_13,
                .has_level_14 = agreed.has_level_14,
                .value_bytes_max = (i * 7) % 500,
                .key_bytes_max = i % 400 == 199 ? 60 : 0,
                .depth_max = i % 600 == 199 ? 9 : 0,
                .batch_items_max = i % 3 * 9,
            };
            dtkv_store_agree (store, &other);
            kv_model_agree (model, &other);
        }
        kv_program_entry (&program, &entry);
        refused += kv_program_apply_both (store, model, &entry) == DTKV_OVER_QUOTA;
        uint16_t operation = kv_program_read (&program);
        kv_program_read_both (store, model, operation, program.body.data, program.body.bytes);
        if (i % options->compare_every == 0) {
            kv_program_compare (store, model);
            dtkv_store_check (store);
        }
    }
    kv_program_compare (store, model);
    dtkv_store_check (store);
    kv_program_deinit (&program);
    dtkv_store_destroy (&store);
    kv_model_destroy (&model);
    return refused;
}

static void s_run_seeds (s_options_t options, unsigned seeds)
{
    const char *given = getenv ("DT_SEED");
    uint64_t first = given ? strtoull (given, NULL, 0) : 1;
    unsigned refused = 0;
    for (uint64_t seed = first; seed < first + (given ? 1 : seeds); seed++) {
        printf ("seed %llu\n", (unsigned long long) seed);
        fflush (stdout);
        options.seed = seed;
        refused += s_run (&options);
    }
    ck_assert (given || (refused > 0) == options.quotas);
}

START_TEST (random_programs_give_what_the_model_gives)
{
    s_run_seeds ((s_options_t){.steps = 1500, .names = 7, .compare_every = 10}, 20);
}
END_TEST

START_TEST (random_programs_with_sessions_give_what_the_model_gives)
{
    s_run_seeds ((s_options_t){.steps = 1500, .names = 6, .compare_every = 10, .sessions = true},
                 20);
}
END_TEST

START_TEST (random_programs_with_mounts_give_what_the_model_gives)
{
    s_run_seeds (
        (s_options_t){
            .steps = 1500, .names = 6, .compare_every = 10, .sessions = true, .mounts = true},
        20);
}
END_TEST

START_TEST (random_programs_with_quotas_give_what_the_model_gives)
{
    s_options_t options = {
        .steps = 1500, .names = 6, .compare_every = 10, .sessions = true, .quotas = true};
    s_run_seeds (options, 20);
    options.mounts = true;
    s_run_seeds (options, 10);
}
END_TEST

START_TEST (broken_requests_give_what_the_model_gives)
{
    s_run_seeds ((s_options_t){.steps = 2500,
                               .names = 7,
                               .compare_every = 50,
                               .sessions = true,
                               .mounts = true,
                               .hostile = true},
                 20);
}
END_TEST

START_TEST (wide_directories_give_what_the_model_gives)
{
    s_run_seeds ((s_options_t){.steps = 6000, .names = 1500, .compare_every = 1000, .wide = true},
                 2);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_model");
    TCase *tcase = tcase_create ("model");
    tcase_add_test (tcase, random_programs_give_what_the_model_gives);
    tcase_add_test (tcase, random_programs_with_sessions_give_what_the_model_gives);
    tcase_add_test (tcase, random_programs_with_mounts_give_what_the_model_gives);
    tcase_add_test (tcase, random_programs_with_quotas_give_what_the_model_gives);
    tcase_add_test (tcase, broken_requests_give_what_the_model_gives);
    tcase_add_test (tcase, wide_directories_give_what_the_model_gives);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
