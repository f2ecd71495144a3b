#include <check.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_random.h"
#include "dtkv/cli/files/dtctl_name.h"
#include "dtkv/cli/text/dtctl_path.h"
#include "tests/run_suite.h"

// The name of the file for a segment, as a string in `out`.
static bool s_write (dt_buffer_t *out, const void *segment, size_t bytes)
{
    bool is_link;
    dt_buffer_clear (out);
    dtctl_name_write (out, segment, bytes, true, &is_link);
    dt_buffer_append (out, "", 1);
    return is_link;
}

// Read a name as a walk does, part after part. False: it is no name for a key.
static bool s_read (dt_buffer_t *out, char *name, bool is_link)
{
    dt_buffer_t parts = {0};
    char *slash;
    while ((slash = strchr (name, '/'))) {
        *slash = 0;
        ck_assert_uint_le (strlen (name), NAME_MAX);
        ck_assert (dtctl_name_is_part (name));
        dt_buffer_append (&parts, name, DTCTL_NAME_PART_BYTES);
        name = slash + 1;
    }
    ck_assert_uint_le (strlen (name), NAME_MAX);
    ck_assert (!dtctl_name_is_part (name));
    dt_buffer_append (&parts, "", 1);
    dt_buffer_clear (out);
    bool good = dtctl_name_read (out, (char *) parts.data, name, is_link);
    dt_buffer_deinit (&parts);
    return good;
}

static void s_expect (const char *segment, const char *expected)
{
    dt_buffer_t name = {0};
    s_write (&name, segment, strlen (segment));
    ck_assert_str_eq ((char *) name.data, expected);
    dt_buffer_deinit (&name);
}

START_TEST (keys_that_are_no_files_names_are_url_encoded)
{
    s_expect ("plain", "plain");
    s_expect ("a%2Econf", "a.conf");
    s_expect ("link%@", "link");
    s_expect ("/app/host", "%2Fapp%2Fhost.dtkey");
    s_expect ("http%3A%2F%2Fhost", "http%253A%252F%252Fhost.dtkey");
    s_expect ("%2E%2E", "%252E%252E.dtkey");
    s_expect ("100%", "100%25.dtkey");
    s_expect ("notes%2Edtkey", "notes.dtkey");
}
END_TEST

// Names that look like a key's belong to files as long as export would not have written them.
START_TEST (files_of_other_programs_keep_their_names)
{
    static const char *const names[] = {"notes.dtkey", ".dtkey",        "a.b%2F.dtkey",
                                        "%41.dtkey",   "a%252Eb.dtkey", "x.dtpart",
                                        "100%",        "%2F",           "%2F.dtkeys"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        dt_buffer_t segment = {0};
        dt_buffer_t expected = {0};
        dt_buffer_t back = {0};
        dtctl_path_encode (&expected, names[i], strlen (names[i]), false);
        ck_assert (dtctl_name_read (&segment, "", names[i], false));
        ck_assert_uint_eq (segment.bytes, expected.bytes);
        ck_assert_mem_eq (segment.data, expected.data, segment.bytes);
        s_write (&back, segment.data, segment.bytes);
        ck_assert_str_eq ((char *) back.data, names[i]);
        dt_buffer_deinit (&segment);
        dt_buffer_deinit (&expected);
        dt_buffer_deinit (&back);
    }
}
END_TEST

// A segment out of what matters to names: escapes, endings, what they are made of, and lengths.
static size_t s_make_segment (dt_random_t *random, char *segment)
{
    static const char *const pieces[] = {"%",     "%2E",    "%25",      "%2F",       "%00",
                                         "/",     "%@",     "2E",       "25",        "@",
                                         "dtkey", "dtpart", "%2Edtkey", "a",         "\n",
                                         "\xff",  "%252E",  "%2525",    "%2Edtpart", "\xc3\xa9"};
    size_t count = 1 + dt_random_below (random, dt_random_chance (random, 1, 8) ? 150 : 6);
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        const char *piece = pieces[dt_random_below (random, 20)];
        size_t repeat = dt_random_chance (random, 1, 20) ? dt_random_below (random, 300) : 1;
        for (size_t j = 0; j < repeat && bytes < 4000; j++) {
            memcpy (segment + bytes, piece, strlen (piece));
            bytes += strlen (piece);
        }
        if (dt_random_chance (random, 1, 20)) {
            segment[bytes++] = 0;
        }
    }
    return bytes;
}

START_TEST (every_segment_has_a_name_that_reads_back)
{
    dt_random_t random;
    uint64_t seed = 20261222;
    dt_random_init (&random, seed);
    dt_buffer_t name = {0};
    dt_buffer_t back = {0};
    static char segment[5000];
    for (int round = 0; round < 20000; round++) {
        size_t bytes = s_make_segment (&random, segment);
        if (bytes == 0) {
            continue;
        }
        bool is_link = s_write (&name, segment, bytes);
        bool good = s_read (&back, (char *) name.data, is_link);
        ck_assert_msg (good && back.bytes == bytes && memcmp (back.data, segment, bytes) == 0,
                       "seed %llu, round %d: %.*s", (unsigned long long) seed, round, (int) bytes,
                       segment);
    }
    dt_buffer_deinit (&name);
    dt_buffer_deinit (&back);
}
END_TEST

START_TEST (every_file_name_has_a_segment_that_gives_it_back)
{
    static const char *const pieces[] = {"%2F", "%25", "%00", "%",  ".dtkey", ".dtpart",
                                         ".",   "%2E", "a",   "2E", "%252F",  "%2525"};
    dt_random_t random;
    uint64_t seed = 7;
    dt_random_init (&random, seed);
    dt_buffer_t segment = {0};
    dt_buffer_t back = {0};
    for (int round = 0; round < 20000; round++) {
        char name[128] = "";
        for (size_t i = dt_random_below (&random, 8); i <= 8; i++) {
            strcat (name, pieces[dt_random_below (&random, 12)]);
        }
        if (strcmp (name, ".") == 0 || strcmp (name, "..") == 0) {
            continue;
        }
        dt_buffer_clear (&segment);
        ck_assert (dtctl_name_read (&segment, "", name, false));
        s_write (&back, segment.data, segment.bytes);
        ck_assert_msg (strcmp ((char *) back.data, name) == 0, "seed %llu, round %d: %s became %s",
                       (unsigned long long) seed, round, name, (char *) back.data);
    }
    dt_buffer_deinit (&segment);
    dt_buffer_deinit (&back);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("name");
    tcase_add_test (tcase, keys_that_are_no_files_names_are_url_encoded);
    tcase_add_test (tcase, files_of_other_programs_keep_their_names);
    tcase_add_test (tcase, every_segment_has_a_name_that_reads_back);
    tcase_add_test (tcase, every_file_name_has_a_segment_that_gives_it_back);
    Suite *suite = suite_create ("dtctl_name");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
