// The size of a bulk transfer's pieces, on pretended links.

#include <check.h>

#include "base/dt_piece.h"
#include "tests/run_suite.h"

enum { USUAL = 256 * 1024, MS = 1000000 };

// The size after ten pieces.
static uint32_t s_settle (dt_piece_t *piece, int64_t round_trip_ms, int64_t bytes_per_ms)
{
    for (int i = 0; i < 10; i++) {
        dt_piece_note (piece, piece->bytes, (round_trip_ms + piece->bytes / bytes_per_ms) * MS);
    }
    return piece->bytes;
}

START_TEST (pieces_follow_the_link)
{
    dt_piece_t piece = dt_piece (USUAL);
    ck_assert_uint_eq (s_settle (&piece, 0, 1000000), USUAL);
    ck_assert_uint_eq (s_settle (&piece, 700, 12500), USUAL);
    ck_assert_uint_eq (s_settle (&piece, 80, 12500), DT_PIECE_BYTES_MAX);
    dt_piece_note (&piece, 1, INT64_C (80) * MS);
    ck_assert_uint_eq (piece.bytes, DT_PIECE_BYTES_MAX);
    ck_assert_uint_le (s_settle (&piece, 80, 1000), 500000);
    ck_assert_uint_eq (s_settle (&piece, 80, 10), DT_PIECE_BYTES_MIN);
    ck_assert_uint_eq (s_settle (&piece, 0, 1000000), USUAL);
}
END_TEST

START_TEST (a_refused_size_is_not_tried_again)
{
    dt_piece_t piece = dt_piece (USUAL);
    ck_assert (!dt_piece_fall_back (&piece));
    s_settle (&piece, 80, 12500);
    ck_assert (dt_piece_fall_back (&piece));
    ck_assert_uint_eq (s_settle (&piece, 80, 12500), USUAL);
    ck_assert (!dt_piece_fall_back (&piece));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("piece");
    TCase *tcase = tcase_create ("size");
    tcase_add_test (tcase, pieces_follow_the_link);
    tcase_add_test (tcase, a_refused_size_is_not_tried_again);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
