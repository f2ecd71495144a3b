#include <check.h>
#include <sodium.h>

#include "dtkv/service/access/access_token.h"
#include "tests/run_suite.h"

// Both were made with libsodium directly, for the secret cluster key 1, 2 ... 32.
static const char s_version_1[] =
    "dtt_b9i72KkJcH6nkJeA80g-QZXZtsUXCWnHiQ6pZjTfdwAnFqEIhpkkvqUCv8stdlmwLyKJGjBkrmjXpU4NH6kWWlJPVX"
    "G-AZAvT1ImtSQwZhmOrbzStVhqfqU";
static const char s_version_2[] =
    "dtt_jVa3D6RRmptqZphEbena-KkDuMJ5XZvFJfyGrRA6dkMvqaQWuJGO84E0ew6veUWs5f-BXJkZNzMRJFUkOHEGtUL9Fe"
    "KtSdmiT-Sfq1RIk50Un-0gBDk0ecE";

static curve_pair_t s_pair (uint8_t first)
{
    curve_pair_t pair;
    for (int i = 0; i < CURVE_KEY_BYTES; i++) {
        pair.secret_key.bytes[i] = (uint8_t) (first + i);
    }
    ck_assert_int_eq (crypto_scalarmult_base (pair.public_key.bytes, pair.secret_key.bytes), 0);
    return pair;
}

START_TEST (a_token_of_version_1_opens_and_a_newer_one_does_not)
{
    const curve_keyring_t cluster = {{s_pair (1)}, 1};
    access_token_t token;
    ck_assert (access_token_open (&token, s_version_1, strlen (s_version_1), &cluster));
    ck_assert_uint_eq (token.expires_ms, 1900000000123);
    for (int i = 0; i < CURVE_KEY_BYTES; i++) {
        ck_assert_uint_eq (token.pair.secret_key.bytes[i], 7);
    }
    ck_assert (!access_token_open (&token, s_version_2, strlen (s_version_2), &cluster));
}
END_TEST

START_TEST (only_the_key_that_a_token_was_made_for_opens_it)
{
    curve_keyring_t cluster = {{s_pair (50), s_pair (100)}, 2};
    char text[ACCESS_TOKEN_TEXT_BYTES];
    curve_key_t key;
    access_token_t token;
    ck_assert (access_token_create (&cluster.pairs[1].public_key, UINT64_MAX - 1, &key, text));
    ck_assert (access_token_open (&token, text, strlen (text), &cluster));
    ck_assert_uint_eq (token.expires_ms, UINT64_MAX - 1);
    ck_assert_mem_eq (&token.pair.public_key, &key, sizeof key);
    for (size_t bytes = 0; bytes < strlen (text); bytes++) {
        ck_assert (!access_token_open (&token, text, bytes, &cluster));
    }
    cluster.count = 1;
    ck_assert (!access_token_open (&token, text, strlen (text), &cluster));
    ck_assert (!access_token_create (&(curve_key_t){0}, 1, &key, text));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("access_token");
    TCase *tcase = tcase_create ("access_token");
    tcase_add_test (tcase, a_token_of_version_1_opens_and_a_newer_one_does_not);
    tcase_add_test (tcase, only_the_key_that_a_token_was_made_for_opens_it);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
