// The judge of strict serializability, against known anomalies and against a search of all orders.

#include <check.h>

#include "base/dt_random.h"
#include "tests/lin/lin_serial.h"
#include "tests/run_suite.h"

enum { X = 1, Y, KEYS, TRANSACTIONS_MAX = 5 };

// A history ends before the first of these whose `ret` is 0, and so do the accesses at key 0.
typedef struct {
    uint64_t call, ret;
    lin_access_t accesses[2];
} transaction_t;

static const struct {
    const char *name;
    const char *why; // A part of the reason; NULL if the history is sound.
    transaction_t history[TRANSACTIONS_MAX];
} s_cases[] = {
    {"nothing", NULL, {{0}}},
    {"a read during a write",
     NULL,
     {{1, 9, {{X, 0, 1}, {Y, 0, 1}}}, {2, 3, {{X, 1, 0}, {Y, 1, 0}}}}},
    {"a call at the moment of a reply", NULL, {{1, 2, {{X, 0, 1}}}, {2, 3, {{X, 0, 0}}}}},
    {"compare and set", NULL, {{1, 2, {{X, 0, 0}, {X, 0, 1}}}}},
    {"half a write", "circle", {{1, 9, {{X, 0, 1}, {Y, 0, 1}}}, {2, 3, {{X, 1, 0}, {Y, 0, 0}}}}},
    {"write skew", "circle", {{1, 9, {{X, 0, 0}, {Y, 0, 1}}}, {1, 9, {{Y, 0, 0}, {X, 0, 1}}}}},
    {"a stale read", "circle", {{1, 2, {{X, 0, 1}}}, {1, 3, {{Y, 0, 0}}}, {4, 5, {{X, 0, 0}}}}},
    {"a write that overtakes an earlier one",
     "circle",
     {{1, 2, {{X, 0, 1}}}, {3, 4, {{Y, 0, 1}}}, {1, 9, {{X, 0, 0}, {Y, 1, 0}}}}},
    {"a lost update", "both replaced", {{1, 9, {{X, 0, 1}}}, {1, 9, {{X, 0, 2}}}}},
    {"a lost increment", "both written", {{1, 2, {{X, 0, 1}}}, {3, 4, {{X, 0, 1}}}}},
    {"an increment that happens twice", "none has written", {{1, 2, {{X, 1, 2}}}}},
    {"a put that happens twice", "circle", {{1, 2, {{X, 7, 7}}}}},
    {"rising tokens",
     NULL,
     {{1, 2, {{X, LIN_SERIAL_LOWER, 5}}}, {3, 4, {{X, 5, 0}}}, {5, 6, {{X, LIN_SERIAL_LOWER, 8}}}}},
    {"an outdated token",
     "circle",
     {{1, 2, {{X, LIN_SERIAL_LOWER, 5}}}, {3, 4, {{X, LIN_SERIAL_LOWER, 8}}}, {5, 6, {{X, 5, 0}}}}},
};

static bool s_judge (const transaction_t *history, dt_buffer_t *why)
{
    lin_serial_t serial = {0};
    for (const transaction_t *one = history; one < history + TRANSACTIONS_MAX && one->ret; one++) {
        lin_serial_add (&serial, one->call, one->ret, one->accesses, one->accesses[1].key ? 2 : 1);
    }
    const bool is_sound = lin_serial_judge (&serial, why);
    dt_buffer_append (why, "", 1);
    lin_serial_deinit (&serial);
    return is_sound;
}

START_TEST (known_anomalies_are_named)
{
    dt_buffer_t why = {0};
    const bool is_sound = s_judge (s_cases[_i].history, &why);
    const char *text = (const char *) why.data;
    ck_assert_msg (s_cases[_i].why ? !is_sound && strstr (text, s_cases[_i].why) : is_sound,
                   "%s: '%s'", s_cases[_i].name, text);
    dt_buffer_deinit (&why);
}
END_TEST

// Whether the transactions with a bit in `left` can follow in some order.
static bool s_has_order (const transaction_t *history, unsigned left, const uint64_t values[KEYS])
{
    for (unsigned next = 0; next < TRANSACTIONS_MAX; next++) {
        bool fits = left >> next & 1;
        for (unsigned other = 0; other < TRANSACTIONS_MAX; other++) {
            fits &= !(left >> other & 1) || history[other].ret >= history[next].call;
        }
        uint64_t after[KEYS] = {0, values[X], values[Y]};
        for (size_t i = 0; i < 2; i++) {
            const lin_access_t *access = &history[next].accesses[i];
            fits &= access->seen == values[access->key];
            after[access->key] = access->written ? access->written : after[access->key];
        }
        if (fits && s_has_order (history, left & ~(1U << next), after)) {
            return true;
        }
    }
    return left == 0;
}

START_TEST (the_verdict_is_that_of_trying_all_orders)
{
    enum { HISTORIES = 5000 };
    dt_random_t random;
    dt_random_init_stream (&random, 1, "histories");
    unsigned sound = 0;
    for (unsigned round = 0; round < HISTORIES; round++) {
        transaction_t history[TRANSACTIONS_MAX];
        uint64_t values[KEYS] = {0};
        for (uint64_t i = 0; i < TRANSACTIONS_MAX; i++) {
            history[i].call = i + dt_random_below (&random, 4);
            history[i].ret = history[i].call + 1 + dt_random_below (&random, 3);
            for (uint64_t key = X; key < KEYS; key++) {
                const uint64_t seen =
                    dt_random_chance (&random, 1, 8) ? dt_random_below (&random, 4) : values[key];
                history[i].accesses[key - X] =
                    (lin_access_t){key, seen, dt_random_chance (&random, 1, 3) ? ++values[key] : 0};
            }
        }
        dt_buffer_t why = {0};
        const bool is_sound =
            s_has_order (history, (1U << TRANSACTIONS_MAX) - 1, (uint64_t[KEYS]){0});
        ck_assert_msg (s_judge (history, &why) == is_sound, "history %u", round);
        sound += is_sound;
        dt_buffer_deinit (&why);
    }
    ck_assert_uint_gt (sound, HISTORIES / 5);
    ck_assert_uint_lt (sound, HISTORIES * 4 / 5);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("lin_serial");
    TCase *tcase = tcase_create ("facts");
    tcase_add_loop_test (tcase, known_anomalies_are_named, 0, sizeof s_cases / sizeof *s_cases);
    tcase_add_test (tcase, the_verdict_is_that_of_trying_all_orders);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
