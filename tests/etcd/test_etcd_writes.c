// Which moment a range within a transaction is read of, beside a store that keeps every moment.

#include <check.h>

#include "base/dt_random.h"
#include "dtkv/etcd/store/etcd_writes.h"
#include "tests/run_suite.h"

enum { NAMES = 8, WRITES_MAX = 5, ROUNDS = 20000 };

static const char s_names[NAMES + 1] = "abcdefgh";

// From one name to before another one; NAMES: to the end.
static dt_range_t s_range (size_t from, size_t to)
{
    return (dt_range_t){.from = dt_bytes (&s_names[from], 1),
                        .to = dt_bytes (&s_names[to], to < NAMES),
                        .to_end = to == NAMES};
}

static size_t s_place (dt_bytes_t name)
{
    return (size_t) (*(const char *) name.data - 'a');
}

// Read a range piece by piece, and note of each name whether that was before the transaction.
static void s_read (const etcd_writes_t *writes, size_t earlier, size_t from, size_t to,
                    bool reverse, bool before[NAMES])
{
    while (from < to) {
        dt_range_t piece = s_range (from, to);
        piece.reverse = reverse;
        bool is_before = etcd_writes_narrow (writes, earlier, &piece);
        size_t low = s_place (piece.from);
        size_t high = piece.to_end ? NAMES : s_place (piece.to);
        ck_assert (from <= low && low < high && high <= to);
        ck_assert (reverse ? high == to : low == from);
        for (size_t name = low; name < high; name++) {
            before[name] = is_before;
        }
        from = reverse ? from : high;
        to = reverse ? low : to;
    }
}

START_TEST (what_only_later_operations_wrote_is_read_as_it_was_before)
{
    dt_random_t random;
    dt_random_init (&random, 1);
    for (int round = 0; round < ROUNDS; round++) {
        etcd_writes_t writes = {0};
        bool written[2][NAMES] = {0}; // earlier, later
        size_t earlier = 0;
        for (int later = 0; later < 2; later++) {
            earlier = writes.count;
            for (uint64_t left = dt_random_below (&random, WRITES_MAX); left > 0; left--) {
                size_t from = dt_random_below (&random, NAMES);
                size_t to = dt_random_below (&random, NAMES + 1);
                dt_range_t range = s_range (from, to);
                etcd_writes_add (&writes, &range);
                for (; from < to; from++) {
                    written[later][from] = true;
                }
            }
        }
        size_t from = dt_random_below (&random, NAMES);
        size_t to = from + 1 + dt_random_below (&random, NAMES - from);
        bool before[NAMES] = {0};
        s_read (&writes, earlier, from, to, _i, before);
        for (size_t name = from; name < to; name++) {
            ck_assert_msg (before[name] == (written[1][name] && !written[0][name]),
                           "round %d, name %c", round, s_names[name]);
        }
        etcd_writes_deinit (&writes);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("etcd_writes");
    TCase *tcase = tcase_create ("moments");
    tcase_add_loop_test (tcase, what_only_later_operations_wrote_is_read_as_it_was_before, 0, 2);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
